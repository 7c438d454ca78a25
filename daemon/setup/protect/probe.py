"""Tests the way from Alertmanager to the canary with an alert that notifies nobody and changes nothing."""

import asyncio
import contextlib
import datetime
import secrets
from collections.abc import Mapping

from daemon.kubernetes import event_recorder
from daemon.model import alert
from daemon.model.canary import CanaryRef
from daemon.model.decision import Reason
from daemon.model.resources import EVENTS
from daemon.setup.drill.runner import build_alert_labels, build_silence
from daemon.setup.protect.changes import MissingError
from daemon.setup.protect.installation import Installation
from daemon.setup.protect.monitoring import Endpoint
from daemon.util import errors, system
from daemon.util.parsing import formats

_POLL_SECONDS = 0.5
_GOSSIP_SECONDS = 2.0
"""The time until all replicas of Alertmanager have a silence."""
_MARGIN = datetime.timedelta(minutes=10)
"""A margin around the times of the test alert, because the clock of the user's computer can be wrong."""


def build_labels(ref: CanaryRef, names: alert.LabelNames) -> dict[str, str]:
    labels = build_alert_labels(ref.namespace, ref.name, secrets.token_hex(8), names, dry_run=True)
    return labels | {alert.DRILL_MODE_LABEL: alert.DRILL_PROBE_MODE}


class Probe:
    """Sends the alert of a drill about a real canary, and waits for the Event with which the daemon answers it."""

    def __init__(
        self, installation: Installation, alertmanager: Endpoint, ref: CanaryRef, clock: system.Clock, timeout: float
    ) -> None:
        self._installation = installation
        self._alertmanager = alertmanager
        self._ref = ref
        self._clock = clock
        self._timeout = timeout

    async def run(self, labels: Mapping[str, str], *, is_silenced: bool) -> None:
        """Sends the test alert, and waits for the answer. Raises ``MissingError`` if it is missing or wrong.

        Polling also finds a silenced alert, but a webhook needs one without a silence.
        """
        identity = labels[alert.DRILL_ID_LABEL]
        now = self._clock.now()
        replicas = await self._alertmanager.find_replicas(self._installation.client)

        async def call(method: str, path: str, body: object) -> None:
            for result in await asyncio.gather(
                *(one.call(method, path, body) for one in replicas), return_exceptions=True
            ):
                if isinstance(result, BaseException):
                    raise result

        start = now - _MARGIN
        end = now + datetime.timedelta(seconds=self._timeout) + _MARGIN
        if is_silenced:
            # It expires after the alert, so that nobody is notified if this command is killed.
            await call("POST", "/api/v2/silences", build_silence(labels, start, end + _MARGIN))
            await asyncio.sleep(_GOSSIP_SECONDS)

        await call("POST", "/api/v2/alerts", [{"labels": labels, **_span(start, end)}])
        try:
            await self._wait_for_answer(identity)
        finally:
            with contextlib.suppress(errors.ExternalError):  # it also ends by itself
                await call("POST", "/api/v2/alerts", [{"labels": labels, **_span(start, now)}])

    async def _wait_for_answer(self, identity: str) -> None:
        installation = self._installation
        loop = asyncio.get_running_loop()
        deadline = loop.time() + self._timeout
        while loop.time() < deadline:
            events, _ = await installation.client.list(
                EVENTS, self._ref.namespace, fields=f"reason={event_recorder.IGNORED_DRILL}"
            )
            for answer in filter(None, (event_recorder.read_ignored_drill(one, identity) for one in events)):
                if not answer.startswith(Reason.DRILL_ON_REAL_CANARY):
                    raise MissingError(f"the daemon would not roll back for a critical alert: {answer}")
                return
            await asyncio.sleep(_POLL_SECONDS)
        raise MissingError(
            f"a test alert in {self._alertmanager} has not reached the daemon within {self._timeout:g} s; check that "
            f"the pods of Deployment {installation} are ready, and read their log"
        )


def _span(start: datetime.datetime, end: datetime.datetime) -> Mapping[str, str]:
    return {"startsAt": formats.format_time(start), "endsAt": formats.format_time(end)}
