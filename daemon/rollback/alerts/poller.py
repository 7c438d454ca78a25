"""Polls Alertmanager for firing alerts in case a webhook was lost, and removes the pauses of ended alerts.

The alerts are evaluated like those of a webhook. Alerts that Pullback has handled already change nothing.
"""

import asyncio
import dataclasses
import datetime
from collections.abc import Awaitable, Callable, Collection, Mapping
from typing import Any

from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.model.alert import Alert, AlertGroup, AlertSource
from daemon.model.canary import Canary, CanaryRef
from daemon.model.decision import GroupAnswer, Reason, Verdict
from daemon.monitoring.alertmanager.alert_delivery import PollSelection
from daemon.rollback.alerts.alert_starts import AlertStarts
from daemon.rollback.alerts.intake import AlertIntake
from daemon.rollback.alerts.keep_firing import KeepFiring
from daemon.rollback.alerts.missed_alert_ends import MissedAlertEnds
from daemon.rollback.alerts.polled_watchdog import PolledWatchdog
from daemon.util import errors, system
from daemon.util.concurrency import backoff
from daemon.util.concurrency.time_slices import iterate_in_slices

_RETRY_SECONDS = 2.0
"""The time until the next poll after the first error, or when a decision could not be stored."""
_STARTUP_SECONDS = 0.2
"""The pause between two checks whether the daemon is ready to evaluate alerts."""
_MIN_INTERVAL_SECONDS = 0.5
"""The minimum time between two polls, even if many webhooks are truncated."""


class AlertPoller:
    """Polls Alertmanager at an interval, and after a truncated webhook."""

    def __init__(
        self,
        *,
        alerts: protocols.AlertQuery,
        read_starts: Callable[[], Awaitable[tuple[str, ...] | None]],
        intake: AlertIntake,
        alert_starts: AlertStarts,
        stale_pauses: StalePauseRemover,
        cache: protocols.CacheStatus,
        clock: system.Clock,
        observer: protocols.Observer,
        random_source: system.Random,
        interval: float,
        routing: RoutingFilter | None,
        keep_firing: KeepFiring | None,
        watchdog: PolledWatchdog | None,
        missed_ends: MissedAlertEnds,
    ) -> None:
        """``interval`` is the seconds between two polls. Without ``routing``, all alerts count.

        ``read_starts`` returns another result after each restart of Alertmanager, and ``None`` if that is unknown.
        """
        self._alerts = alerts
        self._read_starts = read_starts
        self._routing = routing
        self._keep_firing = keep_firing
        self._watchdog = watchdog
        self._missed_ends = missed_ends
        self._intake = intake
        self._alert_starts = alert_starts
        self._stale_pauses = stale_pauses
        self._cache = cache
        self._clock = clock
        self._observer = observer
        self._random_source = random_source
        self._interval = interval
        self._failures = 0

    async def run(self) -> None:
        """Polls until cancelled."""
        while True:
            self._intake.alerts_missing.clear()
            await self._wait(await self._poll())

    async def _poll(self) -> float:
        """Polls once, and returns the seconds until the next poll."""
        if not self._cache.has_synced:
            return _STARTUP_SECONDS
        try:
            requested_at = self._clock.now()
            group = await self._alerts.read_firing_alerts()
            if self._watchdog is not None:
                group = self._watchdog.take_from(group, self._intake.senders)

            routed = group
            if self._routing is not None:
                routed = await self._routing.select(group, self._intake.senders, self._clock.now())
            if self._keep_firing is not None:
                routed = self._keep_firing.add_to(routed)
            answer = await self._intake.receive(routed, self._clock.now(), AlertSource.POLL)

            starts = await self._read_starts()
            self._alert_starts.remember_list(group, starts, requested_at)
            await self._stale_pauses.update(_keep_effective(group, answer), starts)
            if self._routing is not None:
                await self._report_left_out(group, routed, self._routing.selection)
            await self._missed_ends.update(group, starts, self._clock.now())
            if self._keep_firing is not None:
                await self._keep_firing.refresh(answer, self._clock.now())
        except errors.ExternalError as error:
            return self._record_failure(error)
        except Exception as error:  # noqa: BLE001 - reported and retried: one bad alert must not end the polling
            return self._record_failure(errors.Unavailable(f"unexpected error: {type(error).__name__}: {error}"))

        self._failures = 0
        self._observer.alerts_polled(len(group.alerts), None)
        return _RETRY_SECONDS if answer.retry else self._jittered_interval()

    async def _report_left_out(self, group: AlertGroup, routed: AlertGroup, selection: PollSelection) -> None:
        selected = {alert.fingerprint for alert in routed.alerts}
        async for alert in iterate_in_slices(group.alerts):
            if isinstance(alert, Alert) and alert.fingerprint not in selected and selection.is_left_out_by_name(alert):
                self._intake.report_left_out(alert, selection.describe_remedy(alert), self._clock.now())

    def _record_failure(self, error: errors.ExternalError) -> float:
        self._observer.alerts_polled(0, error)
        self._failures += 1
        return min(_RETRY_SECONDS * 2.0 ** min(self._failures - 1, 20), self._jittered_interval())

    def _jittered_interval(self) -> float:
        return self._random_source.between(0.8 * self._interval, self._interval)

    async def _wait(self, seconds: float) -> None:
        if await backoff.sleep(seconds, self._intake.alerts_missing):
            await asyncio.sleep(min(seconds, _MIN_INTERVAL_SECONDS))


def _keep_effective(group: AlertGroup, answer: GroupAnswer) -> AlertGroup:
    """The group without the suppressed alerts that have neither a pause nor a note. These count as ended, so a silence
    ends the pause of a warning."""
    holding = {
        given.fingerprint
        for given in answer.alerts
        if given.retry
        or given.decision.verdict is Verdict.PAUSE
        or given.decision.reason is Reason.ALERT_OLDER_THAN_REVISION
    }
    suppressed = {alert.fingerprint for alert in group.alerts if isinstance(alert, Alert) and alert.suppression}
    ended = suppressed - holding
    return dataclasses.replace(group, alerts=tuple(alert for alert in group.alerts if alert.fingerprint not in ended))


@dataclasses.dataclass(frozen=True, slots=True)
class RoutingFilter:
    """Keeps the alerts that Alertmanager sends to this Pullback. It marks those that only the settings select."""

    selection: PollSelection
    read_configuration: Callable[[], Awaitable[Mapping[str, Any]]]

    async def select(self, group: AlertGroup, senders: Collection[str], now: datetime.datetime) -> AlertGroup:
        """The group with only the selected alerts. Raises ExternalError."""
        if not group.alerts:
            return group
        config = await self.read_configuration()
        is_selected = self.selection.build_filter(config, senders, now)
        is_own = self.selection.build_receiver_filter(config, senders)
        alerts = [
            dataclasses.replace(one, is_unrouted=not any(map(is_own, one.receivers))) if isinstance(one, Alert) else one
            async for one in iterate_in_slices(group.alerts)
            if not isinstance(one, Alert) or is_selected(one)
        ]
        return dataclasses.replace(group, alerts=tuple(alerts))


_STALE_AFTER_SECONDS = 180.0
"""A pause is removed once the lists have lacked its alert for this long. A restarted Alertmanager knows a firing alert
again when Prometheus repeats it, after about a minute."""
_ENDED_AFTER_SECONDS = 15.0
"""The shorter wait for an alert that polling has shown, if Alertmanager has not restarted."""


class StalePauseRemover:
    """Resumes canaries whose alert no longer fires, although no resolved webhook has arrived.

    The webhook can be lost. Alertmanager sends none for a silenced alert, or without a route to Pullback.
    """

    def __init__(
        self,
        *,
        store: Store,
        canaries: protocols.CanaryClient,
        clock: system.Clock,
        observer: protocols.Observer,
    ) -> None:
        self._starts: tuple[str, ...] | None = None
        self._polled: set[str] = set()
        """The alerts that fire, and the missing ones that a list has had since the last start of Alertmanager."""
        self._store = store
        self._canaries = canaries
        self._clock = clock
        self._observer = observer
        self._missing_since: dict[CanaryRef, dict[str, datetime.datetime]] = {}
        """Since when the lists lack the alert of each pause, by the canary and the fingerprint of the alert."""

    async def update(self, group: AlertGroup, starts: tuple[str, ...] | None) -> None:
        """Removes the pauses whose alerts have left the list. Must be called with every complete list of firing alerts,
        and the starts of Alertmanager after that list."""
        if starts is None or starts != self._starts:
            self._polled.clear()
        self._starts = starts

        now = self._clock.now()
        firing = {alert.fingerprint for alert in group.alerts}
        missing_since: dict[CanaryRef, dict[str, datetime.datetime]] = {}
        ended = self._polled - firing
        async for canary in iterate_in_slices(one for one in self._store.canaries() if one.alert_pauses):
            known = self._missing_since.get(canary.ref, {})
            fingerprints = (pause.fingerprint for pause in canary.alert_pauses if pause.fingerprint not in firing)
            missing = missing_since[canary.ref] = {one: known.get(one, now) for one in fingerprints}
            stale = tuple(
                one
                for one, since in missing.items()
                if (now - since).total_seconds() >= (_ENDED_AFTER_SECONDS if one in ended else _STALE_AFTER_SECONDS)
            )
            if stale:
                await self._remove(canary, stale)

        self._missing_since = missing_since
        self._polled = firing | {one for missing in missing_since.values() for one in missing if one in self._polled}

    async def _remove(self, canary: Canary, fingerprints: tuple[str, ...]) -> None:
        try:
            await self._store.put_answer(self._canaries.remove_alert_pauses(canary.ref, fingerprints))
        except errors.ExternalError as error:
            self._observer.task_failed(canary.ref, "stale-alert-pauses", error)  # retried with the next list
