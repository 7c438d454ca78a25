"""Plans a short progress deadline for a Flagger ``Canary``, and its restoration.

Flagger does not call its rollback webhook while pods are not ready. After the deadline, it fails the canary itself.
"""

import dataclasses
import datetime
from collections.abc import Iterable

from daemon.model.canary import Canary, CanaryPhase
from daemon.model.rollback import Rollback
from daemon.model.rollback_status import Cleanup, DeadlineOverride

SHORT_DEADLINE_SECONDS = 1
"""With this deadline, Flagger fails a canary without ready pods at its next reconcile."""


@dataclasses.dataclass(frozen=True, slots=True)
class ShortenDeadline:
    """Shorten the deadline if it is still ``original``, and store ``original`` on the canary. ``None``: not set."""

    original: int | None


@dataclasses.dataclass(frozen=True, slots=True)
class RestoreDeadline:
    """Remove the stored value, and set the deadline to ``original`` if it is still ``found``. ``None``: not set."""

    found: int | None
    original: int | None


DeadlineStep = ShortenDeadline | RestoreDeadline | DeadlineOverride
"""A write to the canary, or the new state of the override for the record."""


def has_shortened_deadline(cleanup: Cleanup | None) -> bool:
    """Whether the deadline is or can be shortened."""
    return cleanup is not None and cleanup.has_shortened_deadline


def plan_orphan_restore(canary: Canary | None, records: Iterable[Rollback]) -> RestoreDeadline | None:
    """Restores a deadline whose record was deleted. To delete the record ends the rollback."""
    if canary is None or canary.saved_progress_deadline is None:
        return None
    if any(has_shortened_deadline(record.cleanup) for record in records):
        return None
    found = canary.progress_deadline
    return RestoreDeadline(found, canary.saved_progress_deadline.original if found == SHORT_DEADLINE_SECONDS else found)


def plan_deadline(
    canary: Canary, override: DeadlineOverride, now: datetime.datetime, *, finished: bool, patience: float
) -> DeadlineStep | None:
    """The next step for an active override. ``None`` to wait.

    If another client restores the deadline, it is shortened again for up to ``patience`` seconds.
    """
    if canary.phase is CanaryPhase.FAILED or finished:
        return plan_deadline_restore(canary, override, now)
    if override.set_at is None and canary.saved_progress_deadline is not None:
        return dataclasses.replace(override, set_at=now)
    if canary.progress_deadline == SHORT_DEADLINE_SECONDS:
        return None
    # Either the leader stopped before the write, or another client (GitOps, a person) has restored the deadline.
    is_recent = override.set_at is None or (now - override.set_at).total_seconds() < patience
    if canary.progress_deadline == override.original and is_recent:
        return ShortenDeadline(override.original)
    return plan_deadline_restore(canary, override, now)


def plan_deadline_restore(
    canary: Canary | None, override: DeadlineOverride, now: datetime.datetime
) -> RestoreDeadline | DeadlineOverride:
    """Restores the original deadline, unless another client has changed it."""
    if canary is not None:
        found = canary.progress_deadline
        if found == SHORT_DEADLINE_SECONDS != override.original:
            return RestoreDeadline(found, override.original)
        if canary.saved_progress_deadline is not None:
            return RestoreDeadline(found, found)
    return dataclasses.replace(override, restored_at=now)
