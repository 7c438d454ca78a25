"""The past of a release: its strikes, its holds, and whether its verdict is outdated. Pure."""

import datetime
from typing import NamedTuple

from daemon.cluster.policy.revisions import read_verdict
from daemon.model.canary import Canary
from daemon.model.revision import CanaryRevision, CheckRecord, EntryKind
from daemon.model.verdict import VerdictState


class Interruption(NamedTuple):
    """A strike or a hold. A hold that was repeated at one weight has the evidence of the last of its ``times``."""

    at: datetime.datetime
    evidence: str
    times: int = 1


def list_strikes(record: CanaryRevision | None) -> list[Interruption]:
    strikes = read_verdict(record).strikes
    return [Interruption(strike.at, strike.evidence) for strike in strikes]


def list_holds(record: CanaryRevision | None) -> list[Interruption]:
    entries = (entry for entry in (record.timeline if record else ()) if entry.kind is EntryKind.CHECK)
    return [Interruption(entry.at, entry.subject, entry.count) for entry in entries if entry.key == "hold"]


def is_verdict_current(check: CheckRecord, canary: Canary, weight: float, *, is_rolled_back: bool) -> bool:
    """Whether the recorded verdict still describes the canary.

    The leader records no verdict after the analysis, and a new one only some seconds after the first weight.
    """
    if check.verdict.state is VerdictState.FAILING:
        return True
    is_before_traffic = check.verdict.state is VerdictState.UNKNOWN and not check.verdict.memory.has_traffic
    return canary.is_under_analysis and not is_rolled_back and not (weight and is_before_traffic)
