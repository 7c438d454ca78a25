"""How a process stops: in reverse order, with a timeout for each cleanup."""

import asyncio
import contextlib
import os
import signal
from collections.abc import Awaitable, Callable

import pytest

from daemon.app import lifecycle
from daemon.app.lifecycle import Lifecycle
from tests.support.simulation import network as simulation


def build_lifecycle() -> tuple[Lifecycle, list[str]]:
    """Also returns the list of its reports."""
    reports: list[str] = []
    return Lifecycle(lambda name, problem: reports.append(f"{name}: {problem}")), reports


def record_cleanup(stopped: list[str], name: str, error: Exception | None = None) -> Callable[[], Awaitable[None]]:
    async def cleanup() -> None:
        stopped.append(name)
        if error is not None:
            raise error

    return cleanup


async def run_forever() -> None:
    await asyncio.Event().wait()


async def test_cleanups_run_in_reverse_order_and_a_failed_one_does_not_stop_the_others() -> None:
    process, reports = build_lifecycle()
    stopped: list[str] = []
    process.on_stop("server", record_cleanup(stopped, "server"))
    process.on_stop("writes", record_cleanup(stopped, "writes", ValueError("no")))
    process.on_stop("readiness", record_cleanup(stopped, "readiness"))
    process.start("informers", run_forever())
    process.stop()
    await process.run()

    assert stopped == ["readiness", "writes", "server"]
    assert (reports, process.failed) == (["writes: failed to stop: ValueError('no')"], False)


async def test_a_cleanup_is_cancelled_after_its_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(lifecycle, "_CLEANUP_SECONDS", 0.01)
    process, reports = build_lifecycle()
    stopped: list[str] = []
    process.on_stop("server", record_cleanup(stopped, "server"))
    process.on_stop("stuck", run_forever)
    process.stop()
    await process.run()

    assert stopped == ["server"]
    assert reports == ["stuck: not stopped within 0 s"]


async def test_a_cleanup_can_have_a_longer_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(lifecycle, "_CLEANUP_SECONDS", 0.01)
    process, reports = build_lifecycle()
    process.on_stop("slow", lambda: asyncio.sleep(0.1), timeout=10)
    process.stop()
    await process.run()

    assert reports == []


async def end(error: Exception | None) -> None:
    await asyncio.sleep(0)
    if error is not None:
        raise error


@pytest.mark.parametrize(
    ("error", "report"), [(None, "informers: ended"), (ValueError("lost"), "informers: ended: ValueError('lost')")]
)
async def test_the_end_of_one_background_task_stops_the_process(error: Exception | None, report: str) -> None:
    process, reports = build_lifecycle()
    stopped: list[str] = []
    process.on_stop("server", record_cleanup(stopped, "server"))
    process.start("other", run_forever())
    process.start("informers", end(error))
    assert process.problem() == ""
    await process.run()

    assert (stopped, reports, process.failed) == (["server"], [report], True)
    assert process.problem() == "other has ended"


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
async def test_a_signal_stops_the_process(number: signal.Signals) -> None:
    process, reports = build_lifecycle()
    stopped: list[str] = []
    process.handle_signals()
    process.on_stop("server", record_cleanup(stopped, "server"))
    process.start("informers", run_forever())
    try:
        running = asyncio.create_task(process.run())
        await asyncio.sleep(0)
        os.kill(os.getpid(), number)
        await asyncio.wait_for(running, 5)
    finally:
        for each in (signal.SIGTERM, signal.SIGINT):
            asyncio.get_running_loop().remove_signal_handler(each)

    assert (stopped, reports, process.failed) == (["server"], [], False)


@pytest.mark.parametrize(("lost", "expected"), [(1, []), (2, ["election: not stopped within 10 s"])])
def test_a_task_that_loses_its_cancellation_does_not_block_the_shutdown(lost, expected):
    async def ignore_cancellations():
        for _ in range(lost):
            with contextlib.suppress(asyncio.CancelledError):
                await run_forever()
        await run_forever()

    async def main(loop):
        process, reports = build_lifecycle()
        process.start("election", ignore_cancellations())
        process.stop()
        await process.run()
        assert (reports, process.failed) == (expected, bool(expected))
        assert loop.time() <= 10

    simulation.run(main, seed=0)
