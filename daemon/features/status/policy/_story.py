"""What is known of a release although nothing restricts it now: its past, and the controller's analysis. Pure."""

import dataclasses
import datetime
from typing import NamedTuple

from daemon.features.notices.policy.accounts.words import sentence, without_statistics
from daemon.features.status.policy.canary_health import (
    NO_ANALYSIS,
    NO_PROBLEM,
    CanaryHealth,
    HealthState,
)
from daemon.model.canary import Canary
from daemon.model.revision import CanaryRevision, CheckRecord, EntryKind
from daemon.model.verdict import VerdictState

_NO_TRAFFIC = "no route sends requests"
_RUNNING = frozenset({HealthState.PROGRESSING, HealthState.WAITING_FOR_APPROVAL, HealthState.PAUSED})


class Interruption(NamedTuple):
    """A strike or a hold. A hold that was repeated at one weight has the evidence of the last of its ``times``."""

    at: datetime.datetime
    evidence: str
    times: int = 1


def list_strikes(record: CanaryRevision | None) -> list[Interruption]:
    strikes = record.detection.verdict.strikes if record is not None and record.detection is not None else ()
    return [Interruption(strike.at, without_statistics(strike.evidence)) for strike in strikes]


def list_holds(record: CanaryRevision | None) -> list[Interruption]:
    entries = (entry for entry in (record.timeline if record else ()) if entry.kind is EntryKind.CHECK)
    return [
        Interruption(entry.at, without_statistics(entry.text.partition(": ")[2]), entry.count)
        for entry in entries
        if entry.key == "hold"
    ]


def add_story(health: CanaryHealth, canary: Canary, record: CanaryRevision | None) -> CanaryHealth:
    if not canary.is_under_analysis or health.state not in {*_RUNNING, HealthState.BLOCKED}:
        return health
    problems, analysis = [], canary.analysis
    if analysis is not None and analysis.has_failures:
        problems.append(analysis.text)
    if health.state in _RUNNING:
        problems += _describe_detection(record, health.why)
    if not problems:
        return dataclasses.replace(health, why=f"{health.why} {sentence(analysis.text)}") if analysis else health
    why = " ".join((health.why.removeprefix(NO_PROBLEM), *map(sentence, problems))).strip()
    if (
        analysis is not None
        and analysis.has_failures
        and health.state is HealthState.PROGRESSING
        and not health.command
    ):
        step = f"Find out why the checks of {canary.controller} fail. See the events of the {canary.object_kind.kind}."
        return dataclasses.replace(health, why=why, next_step=step)
    return dataclasses.replace(health, why=why)


def _describe_detection(record: CanaryRevision | None, said: str) -> list[str]:
    if record is None or record.detection is None:
        return []
    problems, verdict = [], record.detection.verdict
    if strikes := list_strikes(record):
        count = "a strike" if len(strikes) == 1 else f"{len(strikes)} strikes, the last"
        problems.append(f"it has had {count} at {strikes[-1].at:%H:%M:%SZ}: {strikes[-1].evidence}")
    evidence = without_statistics(verdict.evidence)
    if verdict.is_lasting and evidence not in said:
        problems.append(f"the detection reports, without a hold: {evidence}")
    elif verdict.awaits_evidence and evidence not in said:
        problems.append("the detection needs more requests for a decision")
    return problems


def add_bake(health: CanaryHealth, ends_at: datetime.datetime | None, record: CanaryRevision | None) -> CanaryHealth:
    if ends_at is None or health.why != NO_ANALYSIS:
        return health
    end = f"{ends_at:%Y-%m-%d %H:%M:%SZ}"
    if record is not None and record.detection is not None and record.detection.verdict.memory.baselines:
        bake = f"Pullback watches it until {end}."
    else:
        bake = f"Its bake lasts until {end}. Pullback does not compare its requests, so only an alert shows errors."
    why = f"The new version has all requests. {bake}"
    return dataclasses.replace(health, why=why, bake_ends_at=ends_at)


def is_verdict_current(check: CheckRecord, canary: Canary, weight: float, *, is_rolled_back: bool) -> bool:
    """The leader records no verdict after the analysis, and a new one only some seconds after the first weight."""
    if check.verdict.state is VerdictState.FAILING:
        return True
    return canary.is_under_analysis and not is_rolled_back and not (weight and _NO_TRAFFIC in check.verdict.evidence)
