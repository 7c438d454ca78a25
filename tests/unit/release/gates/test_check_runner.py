"""When checks run, and how long their results count, in virtual time."""

import asyncio
import dataclasses
import datetime
from collections.abc import Callable, Coroutine, Iterator
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from daemon.model.canary import CanaryRef
from daemon.model.gate import CheckResult, CheckState, CheckStatus, CheckTarget
from daemon.release.gates import check_runner
from daemon.release.gates.check_runner import CheckRunner, CheckTiming
from daemon.release.gates.protocols import Check
from daemon.util import errors
from tests.support.builders import revision_samples, samples
from tests.support.simulation.virtual_time import VirtualLoop, VirtualTime

PASSED, FAILED, UNDECIDED = (CheckResult(state, state.value) for state in CheckState)
TARGET = CheckTarget(revision_samples.staged(), "t2", ("v2",), weight=5.0)


@dataclasses.dataclass
class FakeCheck:
    """A check that takes ``duration`` seconds, and counts how many of its runs are active at the same time."""

    once: bool = True
    timeout: float = 10.0
    duration: float = 0.0
    result: Callable[[], CheckResult] = lambda: PASSED
    runs: int = 0
    running: int = 0
    max_running: int = 0

    async def run(self, _subject: CheckTarget) -> CheckResult:
        self.runs += 1
        self.running += 1
        self.max_running = max(self.max_running, self.running)
        try:
            await asyncio.sleep(self.duration)
            return self.result()
        finally:
            self.running -= 1


@dataclasses.dataclass
class RecordingObserver:
    """Remembers unexpected errors."""

    errors: list[Exception] = dataclasses.field(default_factory=list)
    results: list[tuple[str, CheckStatus]] = dataclasses.field(default_factory=list)

    def check_finished(self, gate: str, _target: object, status: CheckStatus) -> None:
        self.results.append((gate, status))

    def reconcile_failed(self, _canary: CanaryRef, error: Exception) -> None:
        self.errors.append(error)


class Simulation:
    """A check runner whose clock and event loop use virtual time."""

    def __init__(self, **fakes: FakeCheck) -> None:
        self.time = VirtualTime()
        self.loop: VirtualLoop = self.time.loop()
        self.observer = RecordingObserver()
        self.reported = self.observer.results
        checks: dict[str, Check] = dict(fakes)
        observer: Any = self.observer
        self.runner = CheckRunner(checks=checks, clock=self, observer=observer, timing=CheckTiming(retry=30, recheck=5))

    def now(self) -> datetime.datetime:
        return samples.after(self.time.now - 1000.0)

    def run_work(self, work: Coroutine[Any, Any, Any], seconds: float = 60.0) -> Any:
        task = self.loop.start(work)
        self.time.run(seconds)
        assert self.loop.unhandled == []
        return task.result()

    async def _timed(self, work: Coroutine[Any, Any, Any]) -> tuple[float, Any]:
        began = self.time.now
        result = await work
        return round(self.time.now - began, 6), result

    def run_checks(
        self,
        *names: str,
        timeout: float = 0.8,
        passed: dict[str, CheckResult] | None = None,
        gate: str = "pre-rollout",
        target: CheckTarget = TARGET,
        wait: float = 60.0,
    ) -> tuple[float, dict[str, CheckState | None]]:
        """Returns the seconds until the answer, and the results. Then ``wait`` seconds pass."""
        run = self.runner.run(gate, names, target, timeout=timeout, passed=passed or {})
        took, results = self.run_work(self._timed(run), wait)
        return took, {one.name: one.result.state if one.result else None for one in results}


def return_in_turn(*results: CheckResult | Exception) -> Callable[[], CheckResult]:
    """An exception is raised."""
    remaining: Iterator[CheckResult | Exception] = iter(results)

    def next_result() -> CheckResult:
        result = next(remaining)
        if isinstance(result, Exception):
            raise result
        return result

    return next_result


# -- acceptance


def test_a_passed_check_does_not_run_again() -> None:
    check = FakeCheck(duration=0.5)
    simulation = Simulation(smoke=check)
    assert simulation.run_checks("smoke") == (0.5, {"smoke": CheckState.PASSED})
    assert simulation.run_checks("smoke", wait=100_000) == (0.0, {"smoke": CheckState.PASSED})
    assert simulation.run_checks("smoke", gate="confirm-rollout") == (0.0, {"smoke": CheckState.PASSED})
    assert check.runs == 1


def test_each_revision_and_canary_is_checked_separately() -> None:
    check = FakeCheck()
    simulation = Simulation(smoke=check)
    other = samples.canary(ref=CanaryRef("shop", "other"))
    for target in (TARGET, dataclasses.replace(TARGET, template_hash="t3"), dataclasses.replace(TARGET, canary=other)):
        simulation.run_checks("smoke", target=target)
    assert check.runs == 3


def test_after_a_restart_a_check_that_has_passed_according_to_the_record_does_not_run() -> None:
    check = FakeCheck()
    assert Simulation(smoke=check).run_checks("smoke", passed={"smoke": PASSED}) == (0.0, {"smoke": CheckState.PASSED})
    assert check.runs == 0


def test_a_success_criterion_runs_again_whatever_the_record_shows() -> None:
    check = FakeCheck(once=False, result=lambda: FAILED)
    assert Simulation(errors=check).run_checks("errors", passed={"errors": PASSED})[1] == {"errors": CheckState.FAILED}


def test_an_old_result_of_a_criterion_does_not_open_a_traffic_increase() -> None:
    """Prometheus is often slow during an incident, and the last result shows nothing about the current state."""
    check = FakeCheck(once=False)
    simulation = Simulation(errors=check)
    assert simulation.run_checks("errors", wait=60)[1] == {"errors": CheckState.PASSED}
    check.duration = 5.0
    asked = simulation.runner.run("pre-rollout", ["errors"], TARGET, timeout=0.8, passed={}, max_age=10.0)
    (known,) = simulation.run_work(asked)
    assert known.result is None
    assert known.started_at is not None


def increase(simulation: Simulation, wait: float) -> CheckStatus:
    """Returns the result that a traffic increase uses. Then ``wait`` seconds pass."""
    (known,) = simulation.run_work(
        simulation.runner.run("increase", ["errors"], TARGET, timeout=0.8, passed={}, max_age=10.0), wait
    )
    assert isinstance(known, CheckStatus)
    return known


def test_a_result_that_comes_after_the_answer_counts_for_the_next_webhook() -> None:
    """Otherwise a check that takes longer than the timeout would never have a result."""
    simulation = Simulation(
        errors=FakeCheck(once=False, duration=1.0, result=return_in_turn(PASSED, FAILED, PASSED, PASSED))
    )
    assert increase(simulation, wait=30).result is None
    assert increase(simulation, wait=30) == CheckStatus("errors", PASSED, samples.after(1), samples.after(30))
    assert increase(simulation, wait=900).result == FAILED
    assert increase(simulation, wait=5).result is None  # the late result is 15 minutes old


def test_a_late_result_counts_once() -> None:
    check = FakeCheck(once=False, duration=1.0)
    simulation = Simulation(errors=check)
    increase(simulation, wait=30)
    check.duration, check.timeout = 100.0, 200.0
    assert increase(simulation, wait=30).result == PASSED
    assert increase(simulation, wait=100).result is None


@pytest.mark.parametrize("finding", [FAILED, UNDECIDED])
def test_a_check_that_has_not_passed_runs_again_after_the_retry_interval(finding: CheckResult) -> None:
    check = FakeCheck(result=return_in_turn(finding, PASSED))
    simulation = Simulation(smoke=check)
    assert simulation.run_checks("smoke", wait=29)[1] == {"smoke": finding.state}
    assert simulation.run_checks("smoke", wait=1)[1] == {"smoke": finding.state}
    assert check.runs == 1
    assert simulation.run_checks("smoke")[1] == {"smoke": CheckState.PASSED}


# -- criteria


def test_a_criterion_does_not_run_again_before_the_recheck_interval() -> None:
    check = FakeCheck(once=False, result=return_in_turn(PASSED, FAILED))
    simulation = Simulation(errors=check)
    assert simulation.run_checks("errors", wait=4)[1] == {"errors": CheckState.PASSED}
    assert simulation.run_checks("errors", wait=1)[1] == {"errors": CheckState.PASSED}
    assert simulation.run_checks("errors")[1] == {"errors": CheckState.FAILED}


def test_a_criterion_runs_for_each_gate_and_weight() -> None:
    check = FakeCheck(once=False)
    simulation = Simulation(errors=check)
    for gate, weight in (("rollout", 5.0), ("rollout", 25.0), ("confirm-traffic-increase", 25.0)):
        simulation.run_checks("errors", gate=gate, target=dataclasses.replace(TARGET, weight=weight), wait=0)
    assert check.runs == 3


def test_an_answer_comes_in_time_while_the_check_continues() -> None:
    check = FakeCheck(duration=3.0)
    simulation = Simulation(slow=check, quick=FakeCheck())
    results = {"slow": None, "quick": CheckState.PASSED}
    assert simulation.run_checks("slow", "quick", timeout=0.8, wait=2) == (0.8, results)
    (running,) = simulation.runner.known_results("pre-rollout", ("slow",), TARGET)
    assert running.started_at == samples.after(0)
    assert simulation.run_checks("slow", timeout=5.0) == (1.0, {"slow": CheckState.PASSED})
    assert check.runs == 1


def test_a_check_without_an_answer_is_undecided_after_its_timeout() -> None:
    simulation = Simulation(stuck=FakeCheck(duration=10_000, timeout=10))
    assert simulation.run_checks("stuck", wait=20)[1] == {"stuck": None}
    (status,) = simulation.runner.known_results("pre-rollout", ("stuck",), TARGET)
    assert status.result == CheckResult(CheckState.UNDECIDED, "no result: no answer within 10 s")


def test_an_external_error_makes_a_check_undecided_and_is_not_reported_as_a_bug() -> None:
    simulation = Simulation(asks=FakeCheck(result=return_in_turn(errors.Unavailable("prometheus: refused"))))
    assert simulation.run_checks("asks")[1] == {"asks": CheckState.UNDECIDED}
    assert simulation.observer.errors == []


@pytest.mark.parametrize("once", [True, False])
def test_a_check_waits_as_long_as_a_rate_limit_requires(once: bool) -> None:
    """GitHub blocks clients that ignore its rate limit."""
    check = FakeCheck(once=once, result=return_in_turn(errors.RateLimited("registry: HTTP 429", 300.0), PASSED, FAILED))
    simulation = Simulation(asks=check)
    simulation.run_checks("asks", wait=299)
    assert simulation.run_checks("asks", wait=1)[1] == {"asks": CheckState.UNDECIDED}
    assert check.runs == 1
    (status,) = simulation.runner.known_results("pre-rollout", ("asks",), TARGET)
    assert status.result is not None
    assert status.result.detail == "no result: registry: HTTP 429; asked for a pause of 5 min"
    assert simulation.run_checks("asks", wait=30)[1] == {"asks": CheckState.PASSED}
    assert simulation.run_checks("asks")[1] == {"asks": CheckState.PASSED if once else CheckState.FAILED}


def test_a_bug_in_a_check_makes_it_undecided_and_is_reported() -> None:
    bug = KeyError("x")
    simulation = Simulation(buggy=FakeCheck(result=return_in_turn(bug, PASSED)), fine=FakeCheck())
    assert simulation.run_checks("buggy", "fine")[1] == {"buggy": CheckState.UNDECIDED, "fine": CheckState.PASSED}
    assert simulation.observer.errors == [bug]
    (status,) = simulation.runner.known_results("pre-rollout", ("buggy",), TARGET)
    assert status.result is not None
    assert status.result.detail == "no result: KeyError in the check itself"
    assert simulation.run_checks("buggy")[1] == {"buggy": CheckState.PASSED}


def test_each_finished_run_is_reported_once() -> None:
    simulation = Simulation(slow=FakeCheck(duration=3.0))
    simulation.run_checks("slow", wait=2)
    assert simulation.reported == []
    simulation.run_checks("slow", wait=2)
    simulation.run_checks("slow")
    assert [(gate, one.name, one.result, one.started_at) for gate, one in simulation.reported] == [
        ("pre-rollout", "slow", PASSED, None)
    ]


def test_known_results_runs_no_check() -> None:
    check = FakeCheck()
    simulation = Simulation(smoke=check)
    assert simulation.runner.known_results("pre-rollout", ("smoke",), TARGET) == (CheckStatus("smoke", None, None),)
    assert check.runs == 0


def test_stop_cancels_running_checks() -> None:
    check = FakeCheck(duration=1000, timeout=2000)
    simulation = Simulation(slow=check)
    simulation.run_checks("slow", wait=2)
    simulation.run_work(simulation.runner.stop(), 1)
    assert check.running == 0


def begin(simulation: Simulation, weight: float = 5.0, wait: float = 60.0) -> CheckStatus:
    async def start() -> CheckStatus:
        return simulation.runner.start_load("rollout", "load", dataclasses.replace(TARGET, weight=weight))

    result: CheckStatus = simulation.run_work(start(), wait)
    return result


def test_a_load_test_starts_once_for_each_weight_and_its_result_is_read_later() -> None:
    check = FakeCheck(once=False, duration=20, timeout=60, result=return_in_turn(FAILED, PASSED))
    simulation = Simulation(load=check)
    assert begin(simulation, wait=10).result is None
    assert begin(simulation, wait=100).result is None
    assert [begin(simulation, wait=1000).result for _ in range(3)] == [FAILED] * 3
    assert check.runs == 1
    assert begin(simulation, 25.0).result is None
    assert begin(simulation, 25.0).result == PASSED
    assert (check.runs, check.max_running) == (2, 1)


def test_an_undecided_load_test_starts_again_after_the_retry_interval() -> None:
    check = FakeCheck(once=False, result=return_in_turn(UNDECIDED, PASSED))
    simulation = Simulation(load=check)
    begin(simulation, wait=20)
    assert begin(simulation, wait=20).result == UNDECIDED
    assert check.runs == 1
    begin(simulation, wait=1)
    assert begin(simulation).result == PASSED


def test_the_number_of_results_is_limited_and_the_newest_are_kept(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(check_runner, "_MAX_RESULTS", 50)
    check = FakeCheck()
    simulation = Simulation(smoke=check)
    targets = [dataclasses.replace(TARGET, template_hash=f"t{number}") for number in range(200)]
    for target in targets:
        simulation.run_checks("smoke", target=target, wait=0)
    assert len(simulation.runner._entries) <= 50
    simulation.run_checks("smoke", target=targets[-1])
    assert check.runs == 200


@settings(max_examples=60)
@given(
    st.lists(st.tuples(st.floats(0, 12), st.sampled_from(["a", "b", "ab"]), st.sampled_from([5.0, 25.0])), max_size=25),
    st.floats(0, 15),
    st.sampled_from([PASSED, FAILED, UNDECIDED]),
)
def test_no_check_runs_twice_at_the_same_time_and_every_answer_is_in_time(
    calls: list[tuple[float, str, float]], duration: float, finding: CheckResult
) -> None:
    # No run exceeds its timeout. Otherwise it would be undecided and run again.
    a, b = (
        FakeCheck(duration=duration, timeout=20, result=lambda: finding),
        FakeCheck(duration=duration / 2, timeout=20),
    )
    simulation = Simulation(a=a, b=b)
    at, tasks = simulation.time.now, []
    for pause, names, weight in calls:
        at += pause
        target = dataclasses.replace(TARGET, weight=weight)
        run = simulation.runner.run("pre-rollout", tuple(names), target, timeout=0.8, passed={})
        simulation.time.at(at, lambda work=run: tasks.append(simulation.loop.start(simulation._timed(work))))  # type: ignore[misc]
    simulation.time.run(1000)
    assert [took for took, _ in (task.result() for task in tasks) if took > 0.8] == []
    assert len(tasks) == len(calls)
    assert max(a.max_running, b.max_running) <= 1
    assert b.runs <= 1
    assert a.runs <= 1 + (sum(pause for pause, _, _ in calls) / 30 if finding is not PASSED else 0)


def test_slow_checks_of_one_namespace_do_not_delay_those_of_another() -> None:
    """The users of a namespace decide how long its Services take to answer."""
    slow, fast = FakeCheck(timeout=60, duration=60), FakeCheck()
    simulation = Simulation(slow=slow, fast=fast)
    for number in range(40):
        canary = dataclasses.replace(TARGET.canary, ref=CanaryRef("intruder", f"app-{number}"))
        simulation.run_checks("slow", target=dataclasses.replace(TARGET, canary=canary), timeout=0.01, wait=0.1)
    _, results = simulation.run_checks("fast", wait=1)
    assert results == {"fast": CheckState.PASSED}
    simulation.run_work(simulation.runner.stop())


@pytest.mark.parametrize(("seconds", "failures"), [(75, 1), (105, 4)])
def test_failures_whose_windows_overlap_count_once(seconds, failures):
    results = [dataclasses.replace(FAILED, window=80) if at < seconds else PASSED for at in range(0, 120, 10)]
    simulation = Simulation(errors=FakeCheck(once=False, result=return_in_turn(*results)))
    states = [simulation.run_checks("errors", gate="rollout", wait=10)[1]["errors"] for _ in results]
    assert states.count(CheckState.FAILED) == failures
    assert states.index(CheckState.PASSED) == results.index(PASSED)
