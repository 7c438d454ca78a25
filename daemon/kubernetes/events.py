"""Reads the Events of one object."""

from collections.abc import Mapping
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.model.event import Event
from daemon.model.resources import EVENTS
from daemon.util.parsing import formats
from daemon.util.parsing.lenient import at, text

_MAX_EVENTS = 500
_MAX_MESSAGE_LENGTH = 4096
_COMBINED = "(combined from similar events): "
"""The prefix that Kubernetes clients add to an Event's message after ten different messages with the same reason."""
_TIME_FIELDS = (("series", "lastObservedTime"), ("lastTimestamp",), ("eventTime",), ("metadata", "creationTimestamp"))


async def list_events(client: KubernetesClient, kind: str, namespace: str, name: str) -> list[Event]:
    """Lists the Events of one object, the oldest first. Raises ExternalError."""
    fields = f"involvedObject.kind={kind},involvedObject.name={name}"
    documents, _ = await client.list(EVENTS, namespace, fields=fields, limit=_MAX_EVENTS)
    return sorted(filter(None, map(read_event, documents)), key=lambda event: event.at)


def read_event(document: Mapping[str, Any]) -> Event | None:
    """Parses an Event. Returns None if it has no time."""
    times = (formats.parse_time(at(document, *path)) for path in _TIME_FIELDS)
    last_seen = next(filter(None, times), None)
    if last_seen is None:
        return None
    message = text(document.get("message"))[:_MAX_MESSAGE_LENGTH].removeprefix(_COMBINED)
    event = Event(last_seen, text(document.get("reason")), message)
    _, _, container = text(at(document, "involvedObject", "fieldPath")).partition("{")  # spec.containers{app}
    event.container = container.removesuffix("}")
    return event
