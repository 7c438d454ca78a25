"""Fixtures for all tests. Every test fails if it leaves a running task."""

import asyncio
import gc
import itertools
import os
from collections.abc import AsyncIterator
from pathlib import Path

import hypothesis
import pytest

pytest_plugins = ["tests.support.cluster.api", "tests.support.cluster.cli_runner", "tests.support.cluster.canary_setup"]
# These need programs that no test installs. `make test-controllers` and `make test-cluster` name the directories.
collect_ignore = ["cluster", "controllers"]

# Every client of the Kubernetes API loads the CA certificates of the machine, which takes longer than many tests. The
# tests need none of them.
os.environ["SSL_CERT_FILE"] = os.devnull

# kube-apiserver, Helm and promtool then collect their garbage less often, which saves CPU time.
os.environ.setdefault("GOGC", "400")

# The tests set no deadline for an example, because its duration depends on the machine. `make bench` measures
# performance. The examples are seeded, so that a commit does not pass or fail by chance.
hypothesis.settings.register_profile(
    "pullback", derandomize=True, deadline=None, suppress_health_check=[hypothesis.HealthCheck.too_slow]
)  # fmt: skip
hypothesis.settings.load_profile("pullback")

# A full garbage collection blocks a test process for up to a second, which exceeds the short timeouts of some tests.
# It therefore runs between tests. Both thresholds count the collections of the middle generation.
_GC_THRESHOLD_BETWEEN_TESTS, _GC_THRESHOLD_DURING_TEST = 10, 100
_GC_THRESHOLD_YOUNG = 7000
"""With the default of 700 new objects, collections take about 5% of the CPU time."""

# Imports and the collection create millions of objects, and hardly any garbage. This saves a fifth of the start.
gc.set_threshold(1_000_000)

# The timeout counts real time, and only has to end a test that hangs. `make test-slow-computing` has the lowest
# priority, so its tests can wait for the CPU until all other tests have ended. On a slow machine, that takes an hour.
_LOWEST_PRIORITY = 19
_SLOW_TEST_TIMEOUT_SECONDS = 5400 if os.nice(0) == _LOWEST_PRIORITY else 1500


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    long = set(Path(__file__).with_name("long.txt").read_text("utf-8").splitlines())
    for item in items:
        function = item.nodeid.removeprefix("tests/").partition("[")[0]
        if not long.isdisjoint(itertools.accumulate(function.split("::"), "{}::{}".format)):  # its file, class or name
            item.add_marker(pytest.mark.long)
        if item.get_closest_marker("slow") or item.get_closest_marker("long"):
            item.add_marker(pytest.mark.timeout(_SLOW_TEST_TIMEOUT_SECONDS))


def pytest_collection_finish() -> None:
    gc.freeze()
    _, middle, _ = gc.get_threshold()
    gc.set_threshold(_GC_THRESHOLD_YOUNG, middle, _GC_THRESHOLD_DURING_TEST)


def pytest_runtest_logfinish() -> None:
    if gc.get_count()[2] > _GC_THRESHOLD_BETWEEN_TESTS:
        gc.collect()


@pytest.fixture(autouse=True)
async def check_for_leaked_tasks() -> AsyncIterator[None]:
    yield
    remaining = other_tasks()
    if remaining:
        # A closed connection needs some iterations of the event loop until its task ends.
        await asyncio.wait(remaining, timeout=1)
    assert not other_tasks()


def other_tasks() -> list[asyncio.Task[object]]:
    return [task for task in asyncio.all_tasks() if task is not asyncio.current_task() and not task.done()]
