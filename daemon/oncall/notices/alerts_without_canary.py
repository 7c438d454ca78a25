"""Tells people of an alert that has no canary, and so no record that stores a delivery.

Such an alert is about a canary Deployment that has no route, a route object that Pullback cannot read, or a Rollout
with the name of a Flagger ``Canary``.
"""

import asyncio
import dataclasses
from collections.abc import Callable, Mapping
from typing import NamedTuple

from daemon.cluster.policy.replica_canaries import ReplicaCanary
from daemon.model import protocols
from daemon.model.account import Account
from daemon.model.alert import Alert, PolicyRule, find_rule
from daemon.model.canary import CanaryRef
from daemon.model.notice import ChannelStyle, Notice, NoticeSummary, RollbackState, Severity
from daemon.model.resources import DEPLOYMENTS, ROLLOUTS, ObjectKind
from daemon.model.route import RouteRef
from daemon.oncall.accounts import alerts
from daemon.oncall.notices.policy.revision_notices import build_page
from daemon.oncall.notices.protocols import Notifier
from daemon.rollback.policy.evaluation import would_roll_back
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util import errors
from daemon.util.parsing.text import truncate_line

_MAX_WAITING = 100
_MAX_REMEMBERED = 1_000


class Subject(NamedTuple):
    """What an alert is about. ``key`` is the key of its notice, and ``ref`` selects the channels."""

    key: str
    ref: CanaryRef
    kind: ObjectKind
    account: Account
    uid: str = ""


def about_replicas(canary: ReplicaCanary, alert: Alert) -> Subject:
    ref = CanaryRef(canary.namespace, canary.name)
    kind = ObjectKind(DEPLOYMENTS.api_version, DEPLOYMENTS.kind)
    return Subject(
        key="canary-without-route",
        ref=ref,
        kind=kind,
        account=alerts.describe_without_route(_name(alert), canary),
        uid=canary.uid,
    )


def about_unread_route(route: RouteRef, namespace: str, detail: str, alert: Alert) -> Subject:
    """The subject of an alert that can be about a route object that Pullback cannot read.

    The team of the alert's ``namespace`` is told, also if the route object is in the namespace of a gateway.
    """
    ref = CanaryRef(namespace, route.name)
    kind = ObjectKind(ROUTE_KINDS[route.kind].resources[0].api_version, route.kind)
    return Subject("route-unreadable", ref, kind, alerts.describe_unread_route(_name(alert), ref, route, detail))


def about_hidden_rollout(ref: CanaryRef, alert: Alert) -> Subject:
    kind = ObjectKind(ROLLOUTS.api_version, ROLLOUTS.kind)
    return Subject("rollout-without-canary", ref, kind, alerts.describe_hidden_rollout(_name(alert), ref))


def _name(alert: Alert) -> str:
    return truncate_line(alert.name or "An alert", 100)


def build_notice(subject: Subject, alert: Alert, style: ChannelStyle, severity: Severity, *, is_page: bool) -> Notice:
    key = subject.key
    ref = subject.ref
    account = subject.account
    summary = NoticeSummary(
        dedup_key=f"pullback/{ref}/{key}/{alert.starts_at:%Y%m%dT%H%M%S}" + ("" if is_page else "/warning"),
        namespace=ref.namespace,
        canary=ref.name,
        revision="",
        record="",
        canary_uid=subject.uid,
        record_uid="",
        state=RollbackState.ACTION_REQUIRED,
        severity=severity,
        title=account.title,
        description=account.body,
        account=account,
        facts=(),
        links=(),
        commands=account.commands,
        received_at=alert.starts_at,
        canary_kind=subject.kind,
    )
    notice = build_page(key, summary, style, alert.starts_at)
    return dataclasses.replace(notice, text=summary.description, is_page=is_page)


class AlertNotices:
    """Sends one notice for each alert. If a delivery fails, the next repetition of the alert sends it again."""

    def __init__(
        self,
        channels: Mapping[str, Notifier],
        observer: protocols.Observer,
        severity: Severity,
        selects: Callable[[str, CanaryRef, Severity], bool],
        rules: tuple[PolicyRule, ...] = (),
    ) -> None:
        """An alert pages if it would roll back by the ``rules``."""
        self._rules = rules
        self._selects = selects
        self._channels = channels
        self._observer = observer
        self._severity = severity
        self._waiting = asyncio.Queue[tuple[Subject, Alert]](_MAX_WAITING)
        self._sent: dict[tuple[str, str], None] = {}
        """The channel and the ``dedup_key`` of each delivered notice, oldest first."""

    def add(self, subject: Subject, alert: Alert) -> None:
        if not self._waiting.full():
            self._waiting.put_nowait((subject, alert))

    async def run(self) -> None:
        """Sends the notices of the added alerts until it is cancelled. A person closes an incident, because no record
        could."""
        while True:
            subject, alert = await self._waiting.get()
            is_page = would_roll_back(alert, find_rule(self._rules, alert.labels))
            for name, channel in self._channels.items():
                if is_page or channel.style is not ChannelStyle.INCIDENT:
                    notice = build_notice(subject, alert, channel.style, self._severity, is_page=is_page)
                    await self._deliver(name, notice)

    async def _deliver(self, channel: str, notice: Notice) -> None:
        ref = CanaryRef(notice.summary.namespace, notice.summary.canary)
        key = (channel, notice.summary.dedup_key)
        if key in self._sent or not self._selects(channel, ref, self._severity):
            return
        try:
            await self._channels[channel].deliver(notice, "", uncertain=True)
        except errors.ExternalError as error:
            self._observer.notice_sent(ref, channel, notice.key, error)
        except Exception as error:  # noqa: BLE001 - reported; a notifier must not stop the daemon
            self._observer.reconcile_failed(ref, error)
        else:
            self._observer.notice_sent(ref, channel, notice.key, None)
            self._sent[key] = None
            if len(self._sent) > _MAX_REMEMBERED:
                del self._sent[next(iter(self._sent))]
