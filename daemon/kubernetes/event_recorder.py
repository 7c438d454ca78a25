"""Writes and reads Kubernetes Events about canaries, for problems that the status of an object does not show."""

import dataclasses
import datetime
import hashlib
from collections.abc import Iterable, Mapping
from typing import Any

from daemon import errors
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.listing import Lister
from daemon.kubernetes.status_fields import read_text
from daemon.model.alert import DRILL_ID_LABEL, Alert
from daemon.model.canary import Canary, CanaryRef
from daemon.model.decision import Decision
from daemon.model.gate import RejectedWebhook
from daemon.model.resources import CANARIES, EVENTS
from daemon.ownership import DAEMON
from daemon.parsing import text
from daemon.parsing.lenient import mapping

COMPONENT = "pullback"
IGNORED_DRILL = "DrillIgnored"
REJECTED_WEBHOOK = "HookRefused"
DRILL_ID = "pullback.dev/drill-id"
DRILL_REASON = "pullback.dev/drill-reason"

_MAX_NAME_LENGTH = 200
_MAX_MESSAGE_LENGTH = 1000
_MAX_ANNOTATION_LENGTH = 63
_MAX_EVENTS = 500
"""Events that are read in one namespace."""


class EventRecorder:
    """Implements ``setup_observers.DrillReporter`` and ``setup_observers.RejectionReporter``."""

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
            is_warning=False,
            annotations={
                DRILL_ID: alert.labels.get(DRILL_ID_LABEL, "")[:_MAX_ANNOTATION_LENGTH],
                DRILL_REASON: decision.reason.value,
            },
        )

    async def report_rejection(self, webhook: RejectedWebhook, canary: Canary, at: datetime.datetime) -> None:
        """Reports a Flagger webhook with invalid credentials. Flagger does not show the cause to its users."""
        namespace = canary.ref.namespace
        cause = "" if webhook.status == 401 else " (its credentials are for another namespace)"
        await self._create(
            canary.ref,
            reason=REJECTED_WEBHOOK,
            message=f"Flagger's {webhook.type} webhook from {webhook.address} was rejected with status "
            f"{webhook.status}{cause}; `pullback hooks -n {namespace}` prints webhooks with valid credentials",
            # Several replicas write one Event per minute.
            key=f"{REJECTED_WEBHOOK} {canary.uid} {at:%Y%m%d%H%M}",
            at=at,
            is_warning=True,
            uid=canary.uid,
        )

    async def _create(
        self,
        canary: CanaryRef,
        *,
        reason: str,
        message: str,
        key: str,
        at: datetime.datetime,
        is_warning: bool,
        uid: str = "",
        annotations: Mapping[str, str] | None = None,
    ) -> None:
        """Creates one Event, unless an Event with the same ``key`` exists."""
        time = at.astimezone(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        event = {
            "apiVersion": EVENTS.api_version,
            "kind": EVENTS.kind,
            "metadata": {
                "name": f"{canary.name[:_MAX_NAME_LENGTH]}.{hashlib.sha256(key.encode()).hexdigest()[:16]}",
                "namespace": canary.namespace,
                "annotations": dict(annotations or {}),
            },
            "involvedObject": {
                "apiVersion": CANARIES.api_version, "kind": CANARIES.kind, "namespace": canary.namespace,
                "name": canary.name, **({"uid": uid} if uid else {}),
            },
            "reason": reason,
            "message": text.truncate_line(message, _MAX_MESSAGE_LENGTH),
            "type": "Warning" if is_warning else "Normal",
            "source": {"component": COMPONENT},
            "reportingComponent": COMPONENT,
            "reportingInstance": COMPONENT,
            "firstTimestamp": time,
            "lastTimestamp": time,
            "count": 1,
        }  # fmt: skip
        try:
            await self._client.create(DAEMON, EVENTS, canary.namespace, event)
        except errors.AlreadyExists:
            return


def read_ignored_drill(event: Mapping[str, Any], drill_id: str) -> str:
    """Why the alert of this drill was ignored. Empty if the Event is about something else."""
    annotations = mapping(mapping(event.get("metadata")).get("annotations"))
    return read_text(event, "message") if annotations.get(DRILL_ID) == drill_id else ""


@dataclasses.dataclass(frozen=True, slots=True)
class WebhookRejection:
    """The newest rejected webhook of a canary."""

    canary: CanaryRef
    at: str
    message: str

    def __str__(self) -> str:
        return f"{self.canary} at {self.at}: {self.message}"


async def list_rejections(client: KubernetesClient, namespaces: Iterable[str | None]) -> list[WebhookRejection]:
    """The newest rejection of each canary that the API server still has (by default for one hour).

    A namespace of None means all namespaces.
    """
    newest: dict[CanaryRef, WebhookRejection] = {}
    for rejection in map(read_rejection, await _list_rejection_events(client, list(namespaces))):
        known = newest.get(rejection.canary)
        if known is None or known.at < rejection.at:
            newest[rejection.canary] = rejection
    return sorted(newest.values(), key=lambda rejection: rejection.canary)


async def _list_rejection_events(client: KubernetesClient, scopes: list[str | None]) -> Iterable[Mapping[str, Any]]:
    if not scopes:
        return ()
    lister = Lister(client, () if None in scopes else list(filter(None, scopes)), limit=_MAX_EVENTS)
    _, events, refusal = await lister.list_kind((EVENTS,), fields=f"reason={REJECTED_WEBHOOK}")
    if refusal is not None:
        raise refusal
    return [event.document for event in events if not event.problem]


def read_rejection(event: Mapping[str, Any]) -> WebhookRejection:
    """Missing and invalid fields are empty."""
    involved = event.get("involvedObject")
    return WebhookRejection(
        canary=CanaryRef(read_text(involved, "namespace"), read_text(involved, "name")),
        at=text.to_single_line(read_text(event, "lastTimestamp")),
        message=text.to_single_line(read_text(event, "message")),
    )
