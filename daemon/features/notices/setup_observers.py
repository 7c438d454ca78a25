"""Observers that report a faulty setup as Kubernetes Events: failed drills and rejected webhooks."""

import asyncio
import datetime
from collections import OrderedDict
from collections.abc import Iterable
from typing import Protocol

from daemon import errors, protocols
from daemon.core.cluster.record_updater import RecordUpdater
from daemon.core.cluster.store import Store
from daemon.model.alert import Alert, AlertSource
from daemon.model.canary import Canary, CanaryRef
from daemon.model.decision import Decision, Reason, Verdict
from daemon.model.gate import RejectedWebhook
from daemon.model.rollback import Rollback, RollbackPhase, StatusPatch
from daemon.model.rollback_status import DrillOutcome, FollowUp, FollowUpKind, FollowUpState
from daemon.protocols import Observer

# -- drill alerts without effect, and the time of the latest drills

_MAX_PENDING_DRILLS = 32
"""Reports that wait. A drill sends one alert, so more can only come from misuse and are dropped."""
_FAILED_PHASES = frozenset({RollbackPhase.FAILED, RollbackPhase.ESCALATED})


class DrillReporter(Protocol):
    """Writes where ``pullback drill`` reads why its alert has created no record."""

    async def report_ignored(self, alert: Alert, decision: Decision, at: datetime.datetime) -> None:
        """Raises ExternalError."""
        ...


class DrillObserver(Observer):
    """Collects ignored drill alerts. ``run`` reports them in the background (invariant 2)."""

    def __init__(self, reporter: DrillReporter, clock: protocols.Clock) -> None:
        self._reporter = reporter
        self._clock = clock
        self._pending: asyncio.Queue[tuple[Alert, Decision]] = asyncio.Queue(_MAX_PENDING_DRILLS)

    def alert_evaluated(
        self,
        source: AlertSource,  # noqa: ARG002 - defined by Observer
        decision: Decision,
        canary: CanaryRef | None,  # noqa: ARG002
        alert: Alert,
    ) -> None:
        ignored = decision.verdict is Verdict.IGNORE and decision.reason is not Reason.ALREADY_HANDLED
        if alert.is_drill and alert.firing and ignored and not self._pending.full():
            self._pending.put_nowait((alert, decision))

    async def run(self) -> None:
        """Runs until cancelled."""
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
            outcome, at = result.outcome, result.at
        elif record.phase in _FAILED_PHASES:
            timeline = record.timeline
            outcome, at = DrillOutcome.FAILED, timeline.completed_at or timeline.escalated_at or record.created_at
        else:
            continue
        key = outcome.value.lower()
        latest[key] = max(latest.get(key, 0.0), at.timestamp())
    return latest


# -- Flagger webhooks with invalid credentials

_REPORT_INTERVAL = datetime.timedelta(minutes=10)
"""Between two reports about the same canary."""
_MAX_PENDING, _MAX_REPORTED = 32, 1000
"""Numbers of canaries. Any client that can reach the port can send a webhook for any canary."""
_PAUSE_SECONDS = 1.0
"""Between two reports, so that they do not delay other requests to the API server."""


class RejectionReporter(Protocol):
    """Writes where people look for problems of a canary."""

    async def report_rejection(self, rejected: RejectedWebhook, canary: Canary, at: datetime.datetime) -> None:
        """Raises ExternalError."""
        ...


class RejectedWebhookObserver(Observer):
    """Collects rejected webhooks. ``run`` reports them in the background."""

    def __init__(
        self, reporter: RejectionReporter, recorder: RecordUpdater, store: Store, clock: protocols.Clock
    ) -> None:
        self._reporter = reporter
        self._recorder = recorder
        self._store = store
        self._clock = clock
        self._pending: asyncio.Queue[tuple[CanaryRef, RejectedWebhook]] = asyncio.Queue(_MAX_PENDING)
        self._reported: OrderedDict[CanaryRef, datetime.datetime] = OrderedDict()

    def webhook_rejected(self, rejected: RejectedWebhook) -> None:
        ref, now = rejected.canary, self._clock.now()
        if ref is None or self._store.canary(ref) is None or self._pending.full():
            return
        last = self._reported.get(ref)
        if last is not None and now - last < _REPORT_INTERVAL:
            return
        self._reported[ref] = now
        self._reported.move_to_end(ref)
        if len(self._reported) > _MAX_REPORTED:
            self._reported.popitem(last=False)
        self._pending.put_nowait((ref, rejected))

    def find_last_report(self, ref: CanaryRef) -> datetime.datetime | None:
        return self._reported.get(ref)

    async def run(self) -> None:
        """Runs until cancelled."""
        while True:
            ref, rejected = await self._pending.get()
            canary = self._store.canary(ref)
            if canary is None:
                continue
            try:
                await self._reporter.report_rejection(rejected, canary, self._clock.now())
                await self._add_to_record(rejected, canary)
            except errors.ExternalError:
                self._reported.pop(canary.ref, None)  # the next rejected webhook is reported instead
            await asyncio.sleep(_PAUSE_SECONDS)

    async def _add_to_record(self, rejected: RejectedWebhook, canary: Canary) -> None:
        """Adds the problem to the active rollback once, so that its notices mention it.

        If the rollback webhook is rejected, Flagger raises the weight again and again.
        """
        records = reversed(self._store.records(canary.ref))
        record = next((one for one in records if one.is_active), None)
        if record is None:
            return
        namespace = canary.ref.namespace
        entry = FollowUp(
            FollowUpKind.FLAGGER_HOOKS,
            str(canary.ref),
            FollowUpState.FAILED,
            f"Flagger's {rejected.type} webhook was rejected with status {rejected.status}, so Flagger can raise the "
            f"canary again; `pullback hooks -n {namespace}` prints webhooks with valid credentials",
            self._clock.now(),
        )

        def change(latest: Rollback) -> StatusPatch:
            exists = any(one.kind is FollowUpKind.FLAGGER_HOOKS for one in latest.follow_ups)
            return StatusPatch() if exists else StatusPatch(follow_ups=(*latest.follow_ups, entry))

        await self._recorder.update(canary.ref, record.name, change)
