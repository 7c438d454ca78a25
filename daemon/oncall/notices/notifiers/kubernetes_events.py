"""Kubernetes Events about the canary and the ``Rollback``, for ``kubectl describe``.

``kubectl describe`` searches events by ``involvedObject``, so they are core/v1 Events. The name of an event is computed
from its content, so that a repetition does not create a second event.
"""

import datetime
import hashlib
import re
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.model.notice import ChannelStyle, Notice, RollbackState
from daemon.model.resources import EVENTS, ROLLBACKS, ObjectKind
from daemon.oncall.notices.notifiers import NotifierDependencies, NotifierOptions, delivery
from daemon.traffic.ownership import DAEMON
from daemon.util import errors
from daemon.util.parsing import text

KIND = "kubernetes-events"

COMPONENT = "pullback"

_MAX_NAME_LENGTH = 253
"""The API server's limit for the name of an Event."""
_MAX_REASON_LENGTH = 128
"""The API server's limit for the reason of an Event."""
_MAX_MESSAGE_BYTES = 1024
"""The API server's limit for the message of an Event."""
_ROLLBACK_KIND = ObjectKind(ROLLBACKS.api_version, ROLLBACKS.kind)


class Options(NotifierOptions):
    """``kind: kubernetes-events``. It has no options."""


def build(options: Options, dependencies: NotifierDependencies) -> EventsNotifier:  # noqa: ARG001 - there are none
    return EventsNotifier(dependencies.client)


class EventsNotifier:
    """Implements ``Notifier``. A reference is the name of the last event."""

    style = ChannelStyle.EVENTS
    closes_incidents = False
    is_idempotent = True
    """Says that a repeated notice has no effect, so that the start of a notice needs no entry in the record."""

    def __init__(self, client: KubernetesClient) -> None:
        self._client = client

    async def deliver(
        self,
        notice: Notice,
        reference: str,
        *,
        uncertain: bool,  # noqa: ARG002 - a repetition has the same name
    ) -> str:
        summary = notice.summary
        # The first event of a rollback is a warning in every state. A notice about a revision has no Rollback.
        has_caveat = summary.account.is_warning
        is_good_news = summary.state is RollbackState.COMPLETED and not (summary.record_uid or has_caveat)
        is_warning = summary.state is RollbackState.ACTION_REQUIRED or not (reference or is_good_news)

        objects = (
            (summary.canary_kind, summary.canary_object or summary.canary, summary.canary_uid),
            (_ROLLBACK_KIND, summary.record, summary.record_uid),
        )
        # Without a uid the object does not exist, and no command would show the event.
        events = [_build_event(notice, *one, is_warning=is_warning) for one in objects if one[-1]]
        for event in events:
            await self._create(event)
        return str(events[-1]["metadata"]["name"]) if events else ""

    async def _create(self, event: dict[str, Any]) -> None:
        try:
            await self._client.create(DAEMON, EVENTS, event["metadata"]["namespace"], event)
        except errors.AlreadyExists:
            return
        except (errors.NotFound, errors.Expired) as error:  # the namespace is deleted
            raise errors.Rejected(str(error)) from error
        except errors.Conflict as error:
            raise errors.Unavailable(str(error)) from error


def _build_event(notice: Notice, kind: ObjectKind, name: str, uid: str, *, is_warning: bool) -> dict[str, Any]:
    summary = notice.summary
    at = notice.at.astimezone(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    message = delivery.mark_dry_run(text.to_single_line(notice.text) or delivery.format_title(summary), summary)
    # The key of the rollback distinguishes several rollbacks of one canary.
    digest = hashlib.sha256(f"{summary.dedup_key} {uid} {notice.key}".encode()).hexdigest()[:16]
    return {
        "apiVersion": EVENTS.api_version,
        "kind": EVENTS.kind,
        "metadata": {
            "name": f"{name[: _MAX_NAME_LENGTH - 17].rstrip('-.')}.{digest}",
            "namespace": summary.namespace,
        },
        "involvedObject": {
            "apiVersion": kind.api_version,
            "kind": kind.kind,
            "namespace": summary.namespace,
            "name": name,
            "uid": uid,
        },
        "reason": _build_reason(notice.key),
        "message": text.truncate_bytes(message, _MAX_MESSAGE_BYTES),
        "type": "Warning" if is_warning else "Normal",
        "source": {"component": COMPONENT},
        "reportingComponent": COMPONENT,
        "reportingInstance": COMPONENT,
        "firstTimestamp": at,
        "lastTimestamp": at,
        "count": 1,
    }


def _build_reason(key: str) -> str:
    """The reason of an Event: the key in CamelCase, as ``kubectl`` shows reasons.

    The counters of the key are left out, so that a selector finds each event.
    """
    words = [word for word in re.findall(r"[A-Za-z0-9]+", key) if not word.isdigit()]
    return "".join(word[:1].upper() + word[1:] for word in words)[:_MAX_REASON_LENGTH] or "Rollback"
