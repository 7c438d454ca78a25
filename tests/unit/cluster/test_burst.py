"""Other work waits while alerts of many canaries wait for their answer."""

import asyncio
from types import SimpleNamespace

from daemon.cluster.burst import AlertBurst
from daemon.kubernetes.transport.write_queue import Rank, WriteQueue
from daemon.model.canary import CanaryRef
from daemon.rollback.event_handlers import EventHandlers
from tests.support.cluster.observed_cluster import ObservedCluster
from tests.support.simulation import network as simulation

CART = CanaryRef("shop", "cart")


def add_alerts(burst, names):
    answers = [asyncio.get_running_loop().create_future() for _ in names]
    for name, answer in zip(names, answers, strict=True):
        burst.add(CanaryRef("shop", str(name)), answer)
    return answers


async def test_few_canaries_delay_nothing_however_many_alerts_they_have():
    burst = AlertBurst()
    add_alerts(burst, [*range(7)] * 50)
    assert not burst.is_active


def test_deferred_work_runs_once_after_the_last_answer():
    async def main(loop):
        burst, calls = AlertBurst(), []
        for second, answer in enumerate(add_alerts(burst, range(8))):
            loop.call_later(second / 4, answer.cancel)
        for _ in range(3):
            burst.defer(CART, lambda: calls.append(loop.time()))
        await burst.wait()
        return calls

    assert simulation.run(main, seed=0) == [1.85]


def test_guards_hear_of_a_change_at_once_and_background_work_after_the_burst():
    async def main(loop):
        view, calls = ObservedCluster().view, []
        guard, task = (
            SimpleNamespace(enqueue=lambda _, name=name: calls.append((name, loop.time())))
            for name in ("guard", "task")
        )
        EventHandlers(
            store=view.store, states=view.states, reconcile_queue=None, task_queues=[guard], background_queues=[task],
            observer=None,
        ).handle_sync()  # fmt: skip
        for answer in add_alerts(view.store.burst, range(8)):
            loop.call_later(1, answer.cancel)
        view.store.notify(CART)
        await view.store.burst.wait()
        return calls

    assert simulation.run(main, seed=0) == [("guard", 0), ("guard", 1.1), ("task", 1.1)]


def test_alerts_without_an_end_hold_other_work_back_for_ten_seconds():
    async def main(loop):
        burst = AlertBurst()
        add_alerts(burst, range(8))
        await burst.wait()
        add_alerts(burst, range(8, 16))
        return loop.time(), burst.is_active

    assert simulation.run(main, seed=0) == (10, False)


def test_a_record_is_sent_after_the_answer_to_a_route_write_unless_that_hangs():
    async def main(loop):
        queue, sent_at = WriteQueue(), []

        async def write(rank, seconds):
            async with queue.turn(rank, "shop"):
                sent_at.append(round(loop.time(), 2))
                await asyncio.sleep(seconds)

        for seconds in (0.1, 30):
            await asyncio.gather(write(Rank.TRAFFIC, seconds), write(Rank.INTENT, 0))
        return sent_at

    assert simulation.run(main, seed=0) == [0, 0.1, 0.1, 0.35]


def test_writes_keep_their_places_while_the_daemon_is_too_busy_to_read_their_answers():
    async def main(loop):
        queue, open_writes, most = WriteQueue(), set(), 0

        async def write(number):
            nonlocal most
            async with queue.turn(Rank.TRAFFIC, "shop"):
                open_writes.add(number)
                most = max(most, len(open_writes))
                for _ in range(6):
                    await asyncio.sleep(0)
                    loop.select(0.01)  # work that blocks the loop
                open_writes.remove(number)

        await asyncio.gather(*map(write, range(200)))
        return most

    assert simulation.run(main, seed=0) == 40
