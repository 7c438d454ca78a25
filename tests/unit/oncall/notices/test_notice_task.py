"""When the delivery queue sends a notice, and what it writes into the record before and afterwards."""

import asyncio
import dataclasses
from collections.abc import Callable

import pytest

from daemon.model.canary import CanaryRef
from daemon.model.channel_selector import EVERYTHING
from daemon.model.notice import ChannelStyle, DeliveryState, Notice, NoticeAction
from daemon.model.protocols import Observer
from daemon.oncall.accounts.rollbacks import CanaryFacts
from daemon.oncall.notices.notice_task import DeliveryQueue
from daemon.oncall.notices.policy import notice_plan, rollback_summary
from daemon.util import errors
from tests.support.builders import samples

CHANNEL = "team"


class ValidLeadership:
    """A leadership that does not end."""

    def check(self) -> None:
        return


@dataclasses.dataclass
class Channel:
    """Accepts every notice, unless ``problem`` is set."""

    style: ChannelStyle = ChannelStyle.CHAT
    closes_incidents: bool = False
    received: list[tuple[str, str, bool]] = dataclasses.field(default_factory=list)
    problem: errors.ExternalError | None = None

    async def deliver(self, notice: Notice, reference: str, *, uncertain: bool) -> str:
        self.received.append((notice.key, reference, uncertain))
        if self.problem is not None:
            raise self.problem
        return "C1:17"


class Clock:
    def now(self) -> object:
        return samples.after(100)


@dataclasses.dataclass
class Record:
    """A record without conflicts."""

    notice: DeliveryState
    writes: int = 0

    async def update(self, change: Callable[[DeliveryState], DeliveryState]) -> DeliveryState:
        after = change(self.notice)
        self.writes += after != self.notice
        self.notice = after
        return after


def build_notice(key: str = "zeroed", covers: tuple[str, ...] = ("decided", "zeroed")) -> Notice:
    summary = rollback_summary.build_summary(
        samples.record(), samples.canary(), (), "", rollback_summary.SummaryOptions(), CanaryFacts()
    )
    return Notice(key, NoticeAction.POST, summary, samples.after(62), "at 0%", covers)


async def send(record: Record, channel: Channel, notice: Notice) -> None:
    delivery_queue = DeliveryQueue(CHANNEL, channel, observer=Observer(), clock=Clock(), selector=EVERYTHING)  # type: ignore[arg-type]
    await delivery_queue.send(
        samples.REF, notice, plan=lambda: (notice,), update=record.update, leadership=ValidLeadership(),  # type: ignore[arg-type]
    )  # fmt: skip


async def test_the_record_changes_before_and_after_the_delivery() -> None:
    record, channel = Record(DeliveryState(CHANNEL, "key")), Channel()
    await send(record, channel, build_notice())
    assert channel.received == [("zeroed", "", False)]
    assert record.writes == 2
    assert (record.notice.delivered, record.notice.in_flight, record.notice.reference) == (
        ("zeroed", "decided"),
        (),
        "C1:17",
    )


async def test_a_notice_that_another_leader_has_delivered_is_not_sent_again() -> None:
    """The store was not up to date. Only the version that the write replaces shows the delivery."""
    record, channel = (
        Record(DeliveryState(CHANNEL, "key", delivered=("decided", "zeroed"), reference="C1:17")),
        Channel(),
    )
    await send(record, channel, build_notice())
    assert channel.received == []
    assert record.writes == 0


async def test_a_notice_that_another_leader_has_begun_is_sent_as_uncertain() -> None:
    record, channel = Record(DeliveryState(CHANNEL, "key", in_flight=("decided",))), Channel()
    await send(record, channel, build_notice())
    assert channel.received == [("zeroed", "", True)]


@pytest.mark.parametrize("problem", [errors.Unavailable("down"), errors.RateLimited("slow", 0.0)])
async def test_a_notice_is_still_due_after_a_failed_attempt(problem: errors.ExternalError) -> None:
    record, channel = Record(DeliveryState(CHANNEL, "key")), Channel(problem=problem)
    with pytest.raises(type(problem)):
        await send(record, channel, build_notice())
    assert record.notice.pending == ("zeroed",)
    assert record.notice.error
    assert notice_plan.is_possibly_delivered(record.notice, build_notice())


async def test_the_longest_requested_pause_counts_for_all_notices_of_the_channel(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Two notices are sent at the same time. The channel answers the one with the shorter pause last."""
    channel, pauses = Channel(), []
    delivery_queue = DeliveryQueue(CHANNEL, channel, observer=Observer(), clock=Clock(), selector=EVERYTHING)  # type: ignore[arg-type]

    async def send_one() -> None:
        notice = build_notice()
        await delivery_queue.send(
            samples.REF, notice, plan=lambda: (notice,), update=Record(DeliveryState(CHANNEL, "key")).update,
            leadership=ValidLeadership(),  # type: ignore[arg-type]
        )  # fmt: skip

    async def sleep(seconds: float) -> None:
        pauses.append(seconds)

    monkeypatch.setattr(asyncio, "sleep", sleep)
    for pause in (60.0, 1.0):
        channel.problem = errors.RateLimited("slow", pause)
        with pytest.raises(errors.RateLimited):
            await send_one()
    channel.problem = None
    await send_one()
    assert pauses[-1] == pytest.approx(60, abs=1)


async def test_a_rejected_notice_is_not_due_any_more() -> None:
    record, channel = Record(DeliveryState(CHANNEL, "key")), Channel(problem=errors.Rejected("no"))
    await send(record, channel, build_notice())
    assert (record.notice.pending, set(record.notice.rejected)) == ((), {"zeroed", "decided"})


async def test_many_notices_of_one_namespace_do_not_delay_those_of_another() -> None:
    """A user can create hundreds of rollbacks in the own namespace, and a chat accepts one message per second."""
    delivered = []

    class SlowChannel(Channel):
        async def deliver(self, notice: Notice, reference: str, *, uncertain: bool) -> str:
            await asyncio.sleep(0)
            delivered.append(notice.key)
            return "C1:17"

    queue = DeliveryQueue(CHANNEL, SlowChannel(), observer=Observer(), clock=Clock(), selector=EVERYTHING)  # type: ignore[arg-type]

    async def deliver(namespace: str, key: str) -> None:
        notice, record = build_notice(key, (key,)), Record(DeliveryState(CHANNEL, key))
        await queue.send(
            CanaryRef(namespace, "web"), notice, plan=lambda: (notice,), update=record.update,
            leadership=ValidLeadership(),  # type: ignore[arg-type]
        )  # fmt: skip

    await asyncio.gather(*(deliver("intruder", f"flood-{one}") for one in range(100)), deliver("shop", "urgent"))
    assert delivered.index("urgent") < 5
