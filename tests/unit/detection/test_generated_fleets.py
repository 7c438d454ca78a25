"""Generated fleets behind gateways, under the daemon's own monitor. Observers check who is read (invariant 23)."""

import asyncio
import collections
import dataclasses
import math
import random

import pytest

from daemon.detection.policy import sample_time
from daemon.detection.policy.pacing import budget, pace
from daemon.detection.sampling import scheduler
from daemon.model.rollout_steps import RolloutProgress
from tests.support.simulation.network import in_virtual_time
from tests.support.traffic.monitored_fleet import MonitoredFleet

WEIGHTS = (20, 30, 50)
CPU_SHARE = 0.5
"""That of ``MonitoredFleet``."""
HOLD_SECONDS = 1
"""From a verdict until a Rollout is held."""


@dataclasses.dataclass
class History:
    fleet: MonitoredFleet
    seconds: float = 0.0
    oldest_sample: float = 0.0
    """The highest age of the gateways' counts that a verdict has had."""
    behind: set[str] = dataclasses.field(default_factory=set)
    unread: set[str] = dataclasses.field(default_factory=set)
    """The releases that were neither read nor held just before a pause ended."""


def play(fleet, step_seconds):
    history = History(fleet)
    release_all(history, step_seconds)
    return history


@in_virtual_time
async def release_all(history, step_seconds):
    fleet = history.fleet
    async with fleet:
        await fleet.serve(0, 10)
        for weight in WEIGHTS:
            await fleet.serve(weight, 0)
            since = asyncio.get_running_loop().time()
            for second in range(1, step_seconds + 1):
                await asyncio.sleep(1)
                states = fleet.monitor.measurements()
                history.oldest_sample = max(history.oldest_sample, *(state.age for state in states))
                history.behind |= {state.canary.name for state in states if state.is_behind}
                if second == step_seconds - HOLD_SECONDS and fleet.pause_seconds:
                    history.unread |= {one.ref.name for one in fleet.released if is_unread(fleet, one, since)}
    history.seconds = 10 + len(WEIGHTS) * step_seconds


def is_unread(fleet, canary, since):
    verdict, times = fleet.monitor.verdict(canary), fleet.read_times[f"{canary.ref.name}-canary-0"]
    return not (verdict and verdict.awaits_sample) and not any(at >= since + 1 for at in times[1:])


def generate(seed):
    """The reads that the gates need take between a tenth of the CPU share and ten times that share."""
    source = random.Random(seed)
    releases, pods, step_seconds = source.randint(1, 16), source.randint(1, 6), source.choice((8, 15, 30))
    load = 10 ** source.uniform(-1, 1)
    fleet = MonitoredFleet(
        releases=releases,
        pods=pods,
        replicas=source.randint(1, 3),
        page_cpu_seconds=source.uniform(0, 0.05),
        pod_cpu_seconds=min(0.2, load * CPU_SHARE * step_seconds / (2 * pods * releases)),
        pause_seconds=source.choice((0, step_seconds)),
        resting=source.choice((0, 60)),
        parse_seconds=source.choice((0, 0.02)),
        check_demand=source.choice((0, 0.15, 1)),
    )
    return play(fleet, step_seconds)


def check_gates_follow_reads(history):
    """A gate opens only after a read at its weight that has an earlier one to compare with."""
    for release, openings in history.fleet.openings.items():
        times = history.fleet.read_times[f"{release}-canary-0"]
        for since, opened_at in openings:
            assert any(since + 1 <= at <= opened_at for at in times[1:]), f"{release} goes on with unread pods"


def check_pauses_outlast_reads(history):
    assert not history.unread, "a Rollout leaves a weight at which its pods were not read"


def check_pods_do_not_delay_the_gateways(history):
    assert history.oldest_sample <= 15, "counts of the gateways have waited for the reads of pods"


def check_resting_services_leave_room(history):
    assert history.fleet.longest_queue_seconds <= 2, "a release has queued behind the services without one"


def check_protection_uses_what_is_left(history):
    """Checks that do not fit into the share get their own part of it, which is 7.5% of a core here."""
    fleet = history.fleet
    others = (fleet.cpu_seconds - fleet.check_cpu_seconds) / history.seconds
    least = 0.8 * fleet.check_demand if others + fleet.check_demand < 0.6 * CPU_SHARE else min(0.06, fleet.check_demand)
    assert fleet.check_cpu_seconds >= least * (history.seconds - 10), "checks of the protection wait for too long"


def check_share(history):
    assert history.fleet.cpu_seconds <= CPU_SHARE * history.seconds + 5, "the detection exceeds its share"


def check_size_changes_no_verdict(history):
    assert history.fleet.states <= {"unknown", "healthy"}


OBSERVERS = (
    check_gates_follow_reads,
    check_pauses_outlast_reads,
    check_pods_do_not_delay_the_gateways,
    check_resting_services_leave_room,
    check_protection_uses_what_is_left,
    check_share,
    check_size_changes_no_verdict,
)


@pytest.mark.parametrize("seed", range(8))
def test_a_generated_fleet(seed):
    history = generate(seed)
    for observe in OBSERVERS:
        observe(history)


def crowded_fleet():
    """The reads of one step need more than the usual share, and less than the whole one."""
    return MonitoredFleet(releases=30, pods=3, replicas=2, page_cpu_seconds=0.05, pod_cpu_seconds=0.03)


def test_each_gate_of_a_crowded_fleet_opens_within_its_step():
    history = play(crowded_fleet(), step_seconds=40)
    assert [len(history.fleet.openings[f"app{number}"]) for number in range(30)] == [len(WEIGHTS)] * 30
    assert not history.behind


def test_the_observer_sees_a_gate_that_opens_without_the_pods(monkeypatch):
    monkeypatch.setattr(sample_time.SourceProgress, "covers", lambda *_: True)
    with pytest.raises(AssertionError, match="unread pods"):
        check_gates_follow_reads(play(crowded_fleet(), step_seconds=20))


@pytest.mark.parametrize("seconds", [5, 10, 20])
@pytest.mark.parametrize("replicas", [0, 2])
def test_an_idle_daemon_holds_no_rollout_with_short_pauses(replicas, seconds):
    history = play(MonitoredFleet(releases=3, replicas=replicas, page_seconds=0.02, pause_seconds=seconds), seconds)
    assert (history.behind, history.unread) == (set(), set())


@pytest.mark.parametrize("replicas", [0, 2])
def test_a_crowded_fleet_holds_each_rollout_whose_pause_ends_before_its_read(replicas):
    fleet = MonitoredFleet(releases=80, pods=2, replicas=replicas, pod_cpu_seconds=0.1, pause_seconds=10)
    history = play(fleet, step_seconds=10)
    assert history.behind
    check_pauses_outlast_reads(history)


def test_the_observer_sees_a_pause_that_ends_without_a_read(monkeypatch):
    monkeypatch.setattr(RolloutProgress, "seconds_at_weight", math.inf)
    with pytest.raises(AssertionError, match="were not read"):
        check_pauses_outlast_reads(play(dataclasses.replace(crowded_fleet(), pause_seconds=8), step_seconds=8))


def overloaded_fleet():
    return MonitoredFleet(releases=24, pods=3, replicas=2, pod_cpu_seconds=0.4)


def test_a_fleet_whose_pods_cannot_be_read_in_time_says_so_and_still_judges_the_gateways():
    history = play(overloaded_fleet(), step_seconds=40)
    assert history.behind
    for observe in OBSERVERS:
        observe(history)


def test_the_observer_sees_counts_that_wait_for_pods(monkeypatch):
    monkeypatch.setattr(budget.Budget, "_find_available", lambda accounts, _: accounts.whole)
    with pytest.raises(AssertionError, match="have waited"):
        check_pods_do_not_delay_the_gateways(play(overloaded_fleet(), step_seconds=40))


def resting_fleet():
    return MonitoredFleet(releases=2, resting=150, pod_cpu_seconds=0.002, parse_seconds=0.03, check_demand=0.15)


def test_many_resting_services_and_their_checks_delay_no_release():
    history = play(resting_fleet(), step_seconds=8)
    assert not history.behind
    for observe in OBSERVERS:
        observe(history)


def test_the_observer_sees_a_release_behind_resting_services(monkeypatch):
    monkeypatch.setattr(scheduler, "_MOST_UNHURRIED_ROUNDS", 1000)
    with pytest.raises(AssertionError, match="has queued"):
        check_resting_services_leave_room(play(resting_fleet(), step_seconds=8))


@pytest.mark.parametrize(
    ("pause", "demand", "observe", "message"),
    [(0, 1, check_share, "exceeds its share"), (0.3, 0.15, check_protection_uses_what_is_left, "wait for too long")],
)
def test_the_observers_see_checks_at_a_fixed_pace(monkeypatch, pause, demand, observe, message):
    async def run_guest(_, read):
        await asyncio.sleep(pause)
        await read()

    monkeypatch.setattr(scheduler.Scheduler, "run_guest", run_guest)
    with pytest.raises(AssertionError, match=message):
        observe(play(MonitoredFleet(check_demand=demand), step_seconds=8))


def test_among_many_releases_all_pods_are_read_only_where_the_gateways_see_failures(monkeypatch):
    monkeypatch.setattr(pace, "_PODS_OF_ALL_CANARIES", 80)
    fleet = play(MonitoredFleet(releases=20, pods=12, replicas=1, failing_release="app7"), step_seconds=10).fleet
    first_opening = max(openings[0][1] for openings in fleet.openings.values())
    recent = (pod for pod, times in fleet.read_times.items() if "canary" in pod and times[-1] > first_opening)
    read = collections.Counter(pod.partition("-")[0] for pod in recent)
    assert read == {f"app{number}": 4 for number in range(20)} | {"app7": 12}
