"""Plans a short progress deadline for a Flagger ``Canary``, and its restoration.

Flagger does not call its rollback webhook while pods are not ready. After the deadline, it fails the canary itself.
"""

import dataclasses
import datetime
from collections.abc import Iterable

from daemon.model.canary import Canary, CanaryPhase
from daemon.model.loans import DEADLINE
from daemon.model.rollback import Rollback
from daemon.model.rollback_status import DeadlineOverride
from daemon.model.steps import Borrow, GiveBack

SHORT_DEADLINE_SECONDS = DEADLINE.value
"""The progress deadline with which Flagger fails a canary without ready pods at its next reconcile."""

type DeadlineStep = Borrow | GiveBack | DeadlineOverride
"""A write to the canary, or the new state of the override for the record."""


def has_orphaned_deadline(canary: Canary, records: Iterable[Rollback]) -> bool:
    """Whether the record of a short deadline was deleted. To delete the record ends the rollback."""
    is_needed = any(record.cleanup and record.cleanup.has_shortened_deadline for record in records)
    return DEADLINE in canary.borrowed and not is_needed


def plan_deadline(
    canary: Canary, override: DeadlineOverride, now: datetime.datetime, *, finished: bool, patience: float
) -> DeadlineStep | None:
    """The next step for an active override of the progress deadline. ``None`` to wait.

    If another client restores the deadline, it is shortened again for up to ``patience`` seconds.
    """
    if canary.phase is CanaryPhase.FAILED or finished:
        return plan_deadline_restore(canary, override, now)
    if override.set_at is None and DEADLINE in canary.borrowed:
        return dataclasses.replace(override, set_at=now)
    if canary.progress_deadline == SHORT_DEADLINE_SECONDS:
        return None
    # Either the leader stopped before the write, or another client (GitOps, a person) has restored the deadline.
    is_recent = override.set_at is None or (now - override.set_at).total_seconds() < patience
    if canary.progress_deadline == override.original and is_recent:
        return Borrow(DEADLINE)
    return plan_deadline_restore(canary, override, now)


def plan_deadline_restore(
    canary: Canary | None, override: DeadlineOverride, now: datetime.datetime
) -> GiveBack | DeadlineOverride:
    """Restores the original deadline, unless another client has changed it."""
    if canary is not None and DEADLINE in canary.borrowed:
        return GiveBack(DEADLINE)
    return dataclasses.replace(override, restored_at=now)
