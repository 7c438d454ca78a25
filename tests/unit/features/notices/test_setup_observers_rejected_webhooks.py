"""Which rejected webhooks are reported: those of existing canaries, at an interval, with limited memory."""

from __future__ import annotations

import dataclasses
import datetime
from collections.abc import Callable
from dataclasses import dataclass, field

import pytest

from daemon.errors import Unavailable
from daemon.features.notices.setup_observers import RejectedWebhookObserver
from daemon.model.canary import Canary, CanaryRef
from daemon.model.gate import RejectedWebhook, WebhookType
from daemon.model.rollback import Rollback, RollbackPhase, StatusPatch
from tests.support.builders import samples
from tests.support.simulation.virtual_time import VirtualTime


@dataclass
class Cluster:
    """Implements the clock, the store, the recorder and the reporter."""

    known: frozenset[str]
    reported: list[str] = field(default_factory=list)
    is_unavailable: bool = False
    at: datetime.datetime = samples.ANALYSIS_START
    active: tuple[Rollback, ...] = ()

    def now(self) -> datetime.datetime:
        return self.at

    def canary(self, ref: CanaryRef) -> Canary | None:
        return samples.canary(ref=ref) if ref.name in self.known else None

    def records(self, ref: CanaryRef) -> tuple[Rollback, ...]:
        return self.active

    async def update(self, _ref: CanaryRef, name: str, change: Callable[[Rollback], StatusPatch]) -> None:
        record = next(one for one in self.active if one.name == name)
        follow_ups = change(record).follow_ups
        if follow_ups is not None:
            self.active = (dataclasses.replace(record, follow_ups=follow_ups),)

    async def report_rejection(self, rejected: RejectedWebhook, canary: Canary, at: datetime.datetime) -> None:
        if self.is_unavailable:
            raise Unavailable("down")
        self.reported.append(canary.ref.name)


def rejected_webhook(name: str | None) -> RejectedWebhook:
    return RejectedWebhook(WebhookType.ROLLBACK, CanaryRef("shop", name) if name else None, "10.0.0.1", 401)


@pytest.fixture
def time() -> VirtualTime:
    return VirtualTime()


def start_observer(cluster: Cluster, time: VirtualTime) -> RejectedWebhookObserver:
    observer = RejectedWebhookObserver(cluster, cluster, cluster, cluster)  # type: ignore[arg-type]
    time.loop().start(observer.run())
    return observer


def test_each_existing_canary_is_reported_once_in_ten_minutes(time: VirtualTime) -> None:
    cluster = Cluster(frozenset({"podinfo", "cart"}))
    observer = start_observer(cluster, time)
    for name in ("podinfo", None, "nobody", "podinfo", "cart", "podinfo"):
        observer.webhook_rejected(rejected_webhook(name))
    time.run(10)
    assert cluster.reported == ["podinfo", "cart"]

    cluster.at += datetime.timedelta(minutes=11)
    observer.webhook_rejected(rejected_webhook("podinfo"))
    time.run(10)
    assert cluster.reported == ["podinfo", "cart", "podinfo"]


def test_the_number_of_reports_is_limited_and_a_failed_report_is_repeated(time: VirtualTime) -> None:
    names = [f"canary-{number}" for number in range(5000)]
    cluster = Cluster(frozenset(names), is_unavailable=True)
    observer = start_observer(cluster, time)
    for name in names:
        observer.webhook_rejected(rejected_webhook(name))
    time.run(60)
    assert cluster.reported == []

    cluster.is_unavailable = False
    observer.webhook_rejected(rejected_webhook(names[0]))
    time.run(10)
    assert cluster.reported == [names[0]]


def test_an_active_rollback_mentions_the_rejected_webhook_once(time: VirtualTime) -> None:
    """Without its rollback webhook, Flagger raises the canary again."""
    cluster = Cluster(frozenset({"podinfo"}), active=(samples.record(RollbackPhase.PROVED),))
    observer = start_observer(cluster, time)
    for _ in range(2):
        observer.webhook_rejected(rejected_webhook("podinfo"))
        time.run(10)
        cluster.at += datetime.timedelta(minutes=11)
    (record,) = cluster.active
    (entry,) = record.follow_ups
    assert "rejected with status 401" in entry.detail
    assert "`pullback hooks -n shop`" in entry.detail
