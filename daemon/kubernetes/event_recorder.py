"""Writes and reads Kubernetes Events about canaries, for problems that the status of an object does not show."""

import datetime
import hashlib
from collections.abc import Mapping
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.model.alert import DRILL_ID_LABEL, Alert
from daemon.model.canary import CanaryRef
from daemon.model.decision import Decision
from daemon.model.resources import CANARIES, EVENTS
from daemon.traffic.ownership import DAEMON
from daemon.util import errors
from daemon.util.parsing import text
from daemon.util.parsing.fields import read_text
from daemon.util.parsing.lenient import mapping

COMPONENT = "pullback"
IGNORED_DRILL = "DrillIgnored"
DRILL_ID = "pullback.dev/drill-id"
DRILL_REASON = "pullback.dev/drill-reason"

_MAX_NAME_LENGTH = 200
_MAX_MESSAGE_LENGTH = 1000
_MAX_ANNOTATION_LENGTH = 63


class EventRecorder:
    """Implements ``setup_observers.DrillReporter``."""

    def __init__(self, client: KubernetesClient) -> None:
        self._client = client

    async def report_ignored(self, alert: Alert, decision: Decision, at: datetime.datetime) -> None:
        """Reports a drill alert that caused no rollback.

        ``pullback drill`` only reads the API server. The Event distinguishes an ignored webhook from a lost one.
        """
        await self._create(
            CanaryRef(alert.labels.get("namespace", ""), alert.labels.get("canary", "")),
            reason=IGNORED_DRILL,
            message=f"{decision.reason}: {decision.detail}",
            key=f"{alert.key} {decision.reason}",
            at=at,
            annotations={
                DRILL_ID: alert.labels.get(DRILL_ID_LABEL, "")[:_MAX_ANNOTATION_LENGTH],
                DRILL_REASON: decision.reason.value,
            },
        )

    async def _create(
        self,
        canary: CanaryRef,
        *,
        reason: str,
        message: str,
        key: str,
        at: datetime.datetime,
        annotations: Mapping[str, str],
    ) -> None:
        """Creates one Event, unless an Event with the same ``key`` exists."""
        time = at.astimezone(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        event = {
            "apiVersion": EVENTS.api_version,
            "kind": EVENTS.kind,
            "metadata": {
                "name": f"{canary.name[:_MAX_NAME_LENGTH]}.{hashlib.sha256(key.encode()).hexdigest()[:16]}",
                "namespace": canary.namespace,
                "annotations": dict(annotations),
            },
            "involvedObject": {
                "apiVersion": CANARIES.api_version,
                "kind": CANARIES.kind,
                "namespace": canary.namespace,
                "name": canary.name,
            },
            "reason": reason,
            "message": text.truncate_line(message, _MAX_MESSAGE_LENGTH),
            "type": "Normal",
            "source": {"component": COMPONENT},
            "reportingComponent": COMPONENT,
            "reportingInstance": COMPONENT,
            "firstTimestamp": time,
            "lastTimestamp": time,
            "count": 1,
        }

        try:
            await self._client.create(DAEMON, EVENTS, canary.namespace, event)
        except errors.AlreadyExists:
            return


def read_ignored_drill(event: Mapping[str, Any], drill_id: str) -> str:
    """Why the alert of this drill was ignored. Empty if the Event is about something else."""
    annotations = mapping(mapping(event.get("metadata")).get("annotations"))
    return read_text(event, "message") if annotations.get(DRILL_ID) == drill_id else ""
