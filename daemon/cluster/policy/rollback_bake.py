"""Reads what the requests have shown since a rollback (invariant 27). Pure.

One record of a service has the present result: the one that was written last. It can belong to an earlier release,
because only recovered requests end the harm, and no later commit does.
"""

import datetime
from collections.abc import Sequence
from typing import NamedTuple

from daemon.cluster.policy.revisions import read_verdict
from daemon.model.release_memory import Outage, OutagePhase, ReleaseMemory
from daemon.model.revision import CanaryRevision

UNSEEN = datetime.timedelta(hours=1)
"""Harm that no request has shown for so long ends without a recovery. Perhaps nothing counts them any more."""
_OPEN = frozenset({OutagePhase.ROLLED_BACK, OutagePhase.UNRECOVERED})


class Harm(NamedTuple):
    """An outage that is open after a rollback. ``record`` is that of the release that was rolled back."""

    record: CanaryRevision
    outage: Outage

    @property
    def is_lasting(self) -> bool:
        return self.outage.phase is OutagePhase.UNRECOVERED


def find_last(records: Sequence[CanaryRevision]) -> tuple[CanaryRevision, ReleaseMemory] | None:
    whole = (record for record in records if not record.is_summary)
    checks = ((check, record) for record in whole for check in record.checks_after_rollback)
    last = max(checks, key=lambda pair: pair[0].at, default=None)
    if last is None:
        return None
    check, record = last
    return record, check.verdict.memory


def find_harm(records: Sequence[CanaryRevision], revision: str, now: datetime.datetime) -> Harm | None:
    """The harm that is open since a rollback, or None if the service is well.

    If no record has a result from after a rollback, the outage of the canary's ``revision`` stands for it.
    """
    own = ((record, read_verdict(record).memory) for record in records if record.revision == revision)
    record, memory = find_last(records) or next(own, (None, ReleaseMemory()))
    outage = read_open(memory, now)
    return Harm(record, outage) if record and outage else None


def read_open(memory: ReleaseMemory, now: datetime.datetime) -> Outage | None:
    """The outage, if it has outlasted a rollback or begun after it, and has not ended."""
    outage = memory.outage
    return outage if outage and outage.phase in _OPEN and now - outage.harmed_at < UNSEEN else None


def has_lasting_harm(records: Sequence[CanaryRevision], revision: str, now: datetime.datetime) -> bool:
    """Whether the incident about harm after a rollback is open. No release opens a second one for the same harm."""
    harm = find_harm(records, revision, now)
    return harm is not None and harm.is_lasting
