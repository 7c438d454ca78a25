"""Generated releases without a gateway, under the daemon's monitor in virtual time.

A seed chooses the pods, their metrics, and what happens to them when. Models of the kubelet and of a controller act on
the pods and on the verdict. The observers know only the event: a deadlock must lose its users within six seconds and
be rolled back, and a version that answers again must be promoted.
"""

import asyncio
import itertools
import math
import random

import pytest

from daemon.detection.policy.pods import stuck
from daemon.model.rollout_steps import RolloutProgress
from tests.support.simulation.monitored_release import (
    Release,
)

METRICS = ("by path", "without paths", "own thread", "none")


async def deadlock(release):
    for pod in release.new:
        pod.stall(math.inf)


async def nothing(_release):
    """The release is healthy."""


async def pauses_of_two_seconds(release):
    for _ in range(10):
        for pod in release.new:
            pod.stall(2)
        await asyncio.sleep(4.3)


async def slow_metrics_page(release):
    for pod in release.new:
        pod.page_delay = 30


async def throttled_cpu(release):
    """The pods work at half the speed of their requests for eight seconds, and then catch up."""
    for delay in (*range(80), *range(80, -1, -2)):
        for pod in release.new:
            pod.delay = delay / 10
        await asyncio.sleep(0.1)


async def outage_of_both_versions(release):
    """Stable notices it a second later, and recovers ten seconds sooner."""
    for pod in release.new:
        pod.stall(23)
    await asyncio.sleep(1)
    for pod in release.old:
        pod.stall(12)


async def busy_pullback(release):
    """All answers wait for the daemon."""
    for pod in release.new + release.old:
        pod.stall(12)


async def policy_drops(release):
    for pod in release.new:
        pod.network = "drops"


async def policy_refuses(release):
    for pod in release.new:
        pod.network = "refuses"


async def pods_shut_down(release):
    """They keep their socket open for their grace period. The API server shows that a moment later."""
    await deadlock(release)
    await asyncio.sleep(1)
    for pod in release.new:
        pod.is_listed = False


NEVER_STUCK = (
    nothing,
    pauses_of_two_seconds,
    slow_metrics_page,
    busy_pullback,
    policy_drops,
    policy_refuses,
    pods_shut_down,
)


def generate(metrics, seed):
    source = random.Random(f"{metrics} {seed}")
    release = Release(metrics, source.choice([1, 1, 2, 6]), has_router=source.random() < 0.5)
    return release, source.uniform(6, 20)


def send_long_requests(seed):
    """Returns the event, and a ``failureThreshold`` with which the team's own probe lets such a version pass.

    Stable gets none of these requests, and all pods of the canary get theirs together, which is the hardest case.
    """
    source = random.Random(seed)
    is_frequent = seed % 3 > 0
    longest = source.uniform(5, 60 if is_frequent else 45)
    longest_gap = source.choice([5, 20, 50])

    async def long_requests(release):
        for _ in range(100 if is_frequent else 2):
            seconds = source.uniform(longest / 3, longest)
            for pod in release.new:
                pod.stall(seconds)
            await asyncio.sleep(seconds + source.uniform(2, longest_gap))

    return long_requests, 30 if is_frequent else 3


def observe_busy_version(metrics, seed):
    """Yields what is wrong with the release of a healthy version whose pods have one worker."""
    release, begins_at = generate(metrics, seed)
    event, release.failure_threshold = send_long_requests(seed)
    if (end := release.play(event, begins_at, 600)) != "promotion":
        yield f"it ends with {end}: {release.verdict.evidence}"
    if release.strikes > 5:
        yield f"it has had {release.strikes} strikes"


def observe_deadlock(metrics, seed):
    """Yields what is wrong with the release of a version that deadlocks, under the default readiness probe."""
    release, begins_at = generate(metrics, seed)
    release.restart_seconds = (math.inf, 5, 9)[seed % 3]
    if (end := release.play(deadlock, begins_at, 70)) != "rollback":
        yield f"it ends with {end}"
    if (lost := release.lost / len(release.new)) > 30:
        yield f"each pod has lost {lost:.0f} requests"


# A pod whose metrics are blocked for most of the time is held for lost sight, so those get only a few long requests.
@pytest.mark.parametrize(("metrics", "seed"), [("by path", 0), ("without paths", 3), *(("none", n) for n in range(9))])
def test_long_requests_of_a_single_worker_cause_no_rollback_and_the_release_ends(metrics, seed):
    assert list(observe_busy_version(metrics, seed)) == []


@pytest.mark.parametrize(("metrics", "seed"), list(itertools.product(METRICS, range(3))))
def test_a_deadlock_loses_its_users_at_once_and_is_rolled_back(metrics, seed):
    assert list(observe_deadlock(metrics, seed)) == []


@pytest.mark.parametrize(
    ("name", "value", "observe", "problem"),
    [
        ("_DEAD_SECONDS", 6, observe_busy_version, "it ends with rollback"),
        ("_TIMES_BUSY", 0, observe_busy_version, "it ends with None"),
        ("_PAUSE_SECONDS", 12, observe_deadlock, "each pod has lost"),
        ("prolong", lambda verdict, *_: verdict, observe_deadlock, "each pod has lost"),
    ],
)
def test_the_observers_notice_a_broken_rule(monkeypatch, name, value, observe, problem):
    monkeypatch.setattr(stuck, name, value)
    assert any(found.startswith(problem) for seed in range(6) for found in observe("none", seed))


@pytest.mark.parametrize("metrics", METRICS)
@pytest.mark.parametrize("event", NEVER_STUCK)
def test_no_other_trouble_makes_a_pod_stuck(event, metrics):
    release, begins_at = generate(metrics, event.__name__)
    release.failure_threshold = 30
    assert release.play(event, begins_at, 30) is None, release.finding
    assert metrics == "own thread" or release.strikes == 0


@pytest.mark.parametrize("metrics", METRICS)
@pytest.mark.parametrize("event", [throttled_cpu, outage_of_both_versions])
def test_a_version_that_recovers_is_not_rolled_back(event, metrics):
    release, begins_at = generate(metrics, event.__name__)
    assert release.play(event, begins_at, 40) is None, release.finding
    assert not release.verdict.has_stuck_pods


def test_a_pause_of_both_versions_costs_no_time_in_a_later_deadlock():
    async def pause_and_deadlock(release):
        await busy_pullback(release)
        await asyncio.sleep(20)
        await deadlock(release)

    release = Release("none")
    assert release.play(pause_and_deadlock, 8, 100) == "rollback"
    assert release.lost <= 30


def test_a_deadlock_ends_the_release_although_the_readiness_probe_waits_for_an_hour():
    release = Release("none")
    release.failure_threshold = 360
    assert release.play(deadlock, 8, 330) == "rollback"
    assert (release.finding.rule, release.lost_share) == ("stuck-pods", 1)
    assert release.new[0].calls < 100


def test_one_stuck_pod_of_several_only_holds_the_release():
    async def one_deadlock(release):
        release.new[0].stall(math.inf)

    release = Release("none", 3)
    assert release.play(one_deadlock, 8, 15) is None
    assert (release.verdict.state, release.strikes) == ("suspect", 0)
    assert "1 of 3 canary pods accept connections" in release.verdict.evidence


@pytest.mark.parametrize(
    ("metrics", "rate", "progress", "most_calls"),
    [
        ("by path", 5, None, 1),
        ("by path", 0.1, None, 1),
        ("without paths", 0.1, None, 1),
        ("none", 5, None, 65),
        ("none", 5, RolloutProgress(has_background_analysis=True), 7),
    ],
)
def test_a_healthy_pod_gets_few_calls_in_a_minute_and_stable_no_more(metrics, rate, progress, most_calls):
    release = Release(metrics, progress=progress, rate=rate)
    release.play(nothing, 0, 60)
    assert release.new[0].calls <= most_calls
    assert sum(pod.calls for pod in release.old) <= release.new[0].calls
