"""Reports a drill alert without effect as a Kubernetes Event, and finds the time of the latest drills."""

import asyncio
import datetime
from collections.abc import Iterable
from typing import Protocol, override

from daemon.model.alert import Alert, AlertSource
from daemon.model.canary import CanaryRef
from daemon.model.decision import Decision, Reason, Verdict
from daemon.model.protocols import Observer
from daemon.model.rollback import Rollback, RollbackPhase
from daemon.model.rollback_status import DrillOutcome
from daemon.util import errors, system

_MAX_PENDING_DRILLS = 32
"""The most reports that can wait. A drill sends one alert, so more can only come from misuse and are dropped."""
_FAILED_PHASES = frozenset({RollbackPhase.FAILED, RollbackPhase.ESCALATED})


class DrillReporter(Protocol):
    """Writes where ``pullback drill`` reads why its alert has created no record."""

    async def report_ignored(self, alert: Alert, decision: Decision, at: datetime.datetime) -> None:
        """Reports why the alert of a drill was ignored. Raises ExternalError."""
        ...


class DrillObserver(Observer):
    """Collects ignored drill alerts. ``run`` reports them in the background (invariant 2)."""

    def __init__(self, reporter: DrillReporter, clock: system.Clock) -> None:
        self._reporter = reporter
        self._clock = clock
        self._pending: asyncio.Queue[tuple[Alert, Decision]] = asyncio.Queue(_MAX_PENDING_DRILLS)

    @override
    def alert_evaluated(
        self,
        source: AlertSource,
        decision: Decision,
        canary: CanaryRef | None,
        alert: Alert,
    ) -> None:
        ignored = decision.verdict is Verdict.IGNORE and decision.reason is not Reason.ALREADY_HANDLED
        if alert.is_drill and alert.firing and ignored and not self._pending.full():
            self._pending.put_nowait((alert, decision))

    async def run(self) -> None:
        """Reports the collected alerts until it is cancelled."""
        while True:
            alert, decision = await self._pending.get()
            try:
                await self._reporter.report_ignored(alert, decision, self._clock.now())
            except errors.ExternalError:
                continue  # the drill then reports that its alert had no visible effect


def last_drills(records: Iterable[Rollback]) -> dict[str, float]:
    """Returns the Unix time of the last drill with each result, ``passed`` and ``failed``.

    A drill that was interrupted has no result in its record. It counts only if its rollback has failed, because only
    the drill itself measures whether the rollback was fast enough.
    """
    latest: dict[str, float] = {}
    for record in records:
        if not record.is_drill:
            continue
        result = record.drill_result
        if result is not None:
            outcome = result.outcome
            at = result.at
        elif record.phase in _FAILED_PHASES:
            timeline = record.timeline
            outcome = DrillOutcome.FAILED
            at = timeline.completed_at or timeline.escalated_at or record.created_at
        else:
            continue
        key = outcome.value.lower()
        latest[key] = max(latest.get(key, 0.0), at.timestamp())
    return latest
