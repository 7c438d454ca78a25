"""Long work does not block the event loop."""

import asyncio
import time
from collections.abc import Iterator

import pytest

from daemon.util.concurrency.time_slices import END_SLICE, UpdatePriority, UpdateQueue, iterate_in_slices
from tests.support.simulation.stepped_loop import SteppedLoop


async def test_other_tasks_run_during_a_long_iteration() -> None:
    iterations = 0

    async def count_iterations() -> None:
        nonlocal iterations
        while True:
            iterations += 1
            await asyncio.sleep(0)

    other = asyncio.create_task(count_iterations())
    found = []
    async for item in iterate_in_slices(range(40)):
        found.append(item)
        time.sleep(0.001)  # noqa: ASYNC251 - stands for work that blocks the event loop
    other.cancel()

    assert found == list(range(40))
    assert iterations >= 10  # in 40 ms of work, at least one after every second time slice


async def test_changes_of_the_collection_do_not_affect_the_iteration() -> None:
    items = {1: "a", 2: "b", 3: "c"}
    found = []
    async for item in iterate_in_slices(items.values()):
        found.append(item)
        items.pop(2, None)
        items[len(items) + 10] = "d"
    assert found == ["a", "b", "c"]


class Updates:
    """A queue that runs one step in each time slice, and the keys of its finished updates."""

    def __init__(self) -> None:
        self.loop, self.queue = SteppedLoop(), UpdateQueue()
        self.loop.drive(self.queue)
        self.done: list[str] = []

    def change(self, namespace: str, keys: str, priority: UpdatePriority = UpdatePriority.INDEX) -> None:
        with self.queue.change(namespace):
            self.queue.add(self._update, keys, priority)

    def _update(self, key: str) -> None:
        if key == "!":
            raise ValueError(key)
        self.done.append(key)

    def finish(self) -> str:
        self.loop.run()
        assert not self.queue.has_backlog
        return "".join(self.done)


def test_the_backlogs_of_namespaces_alternate() -> None:
    updates = Updates()
    updates.change("intruder", "abcde")
    updates.change("shop", "123")
    assert updates.done == ["a", "1"]
    assert updates.finish() == "a1b2c3de"


def test_repeated_changes_do_not_lengthen_a_backlog() -> None:
    updates = Updates()
    for _ in range(100):
        updates.change("intruder", "abc")
    assert updates.finish() == "abca"


def test_an_update_does_not_wait_for_those_of_lower_priority() -> None:
    updates = Updates()
    updates.change("shop", "abc", UpdatePriority.OTHER)
    updates.change("shop", "12", UpdatePriority.OPEN_ROLLBACK)
    assert updates.done == ["a", "1"]
    assert updates.finish() == "a12bc"


def test_a_failed_update_is_raised_and_the_others_still_run() -> None:
    updates = Updates()
    with pytest.raises(ValueError, match="!"):
        updates.change("shop", "!ab")
    assert updates.finish() == "ab"


@pytest.mark.parametrize(("has_time_slices", "immediately"), [(True, "a"), (False, "ab")])
async def test_an_update_can_end_its_time_slice(has_time_slices: bool, immediately: str) -> None:
    queue, done = UpdateQueue(), []

    def update(key: str) -> Iterator[object]:
        done.append(key)
        yield END_SLICE

    if has_time_slices:
        queue.use_time_slices(asyncio.get_running_loop())
    with queue.change("shop"):
        queue.add(update, "ab")
    assert done == list(immediately)
    await queue.wait_until(lambda: not queue.has_backlog)
    assert done == ["a", "b"]
