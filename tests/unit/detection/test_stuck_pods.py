"""Generated releases without a gateway, under the daemon's monitor in virtual time.

A seed chooses the pods, their metrics, and what happens to them when. Models of the kubelet and of a controller act on
the pods and on the verdict. The observers know only the event: a deadlock must lose its users within six seconds and
be rolled back, and a version that answers again must be promoted.
"""

import asyncio
import dataclasses
import itertools
import math
import random

import pytest

from daemon.detection.clients.pod_client import read_pod
from daemon.detection.clients.request_counters import read_counters
from daemon.detection.policy.pods import stuck
from daemon.detection.protocols import CallResult
from daemon.model import protocols
from daemon.model.cause import Cause
from daemon.model.hold import Hold
from daemon.model.rollout_steps import RolloutProgress
from daemon.util import errors
from tests.support.builders import samples
from tests.support.builders.monitors import build_monitor
from tests.support.simulation.virtual_time import run_in_virtual_time

METRICS = ("by path", "without paths", "own thread", "none")
READ_SECONDS, CALL_SECONDS = 1, 15
PROBE_PERIOD_SECONDS = 10
STEPS_SECONDS = 90
TICK_SECONDS = 0.2


def now():
    return asyncio.get_running_loop().time()


@dataclasses.dataclass
class Pod:
    """A process that works from ``stalled_until`` on, and then needs ``delay`` seconds for each answer."""

    name: str
    metrics: str
    rate: float
    stalled_until: float = 0.0
    delay: float = 0.0
    page_delay: float = 0.0
    network: str = "open"
    is_listed: bool = True
    requests: float = 0.0
    waiting: float = 0.0
    counted_at: float = 0.0
    calls: int = 0
    is_ready: bool = True
    has_users: bool = True
    restarts: int = 0

    def document(self, number):
        probe = {"httpGet": {"path": "/readyz", "port": "http"}}
        container = {"ports": [{"name": "http", "containerPort": 8000 + number}], "readinessProbe": probe}
        ready = {"type": "Ready", "status": str(self.is_ready)}
        status = {"phase": "Running", "podIP": "127.0.0.1", "conditions": [ready]}
        status["containerStatuses"] = [{"restartCount": self.restarts}]
        return {"metadata": {"name": self.name}, "spec": {"containers": [container]}, "status": status}

    def stall(self, seconds):
        self.count()
        self.stalled_until = now() + seconds

    def count(self):
        """The requests that have arrived in a stall are completed after it."""
        self.waiting += self.has_users * self.rate * (now() - self.counted_at)
        self.counted_at = now()
        if now() >= self.stalled_until:
            self.requests += self.waiting
            self.waiting = 0.0
        return int(self.requests)

    async def take_turn(self):
        await asyncio.sleep(min(max(0.0, self.stalled_until - now()), 1e6) + self.delay)

    async def serve_metrics(self):
        if self.metrics != "own thread":
            await self.take_turn()
        await asyncio.sleep(self.page_delay + (1e6 if self.network == "drops" else 0))
        path = "" if self.metrics == "without paths" else ',path="/cart"'
        lines = [f'http_requests_total{{code="200"{path}}} {self.count()}']
        return read_counters("\n".join(lines), ["/readyz", "/metrics"])


class Release(protocols.Observer):
    """Everything around a monitor. The canary has 20% of 25 requests per second for each of its pods."""

    is_leading = True
    failure_threshold = 3
    restart_seconds = math.inf
    """After so long without readiness, the liveness probe has restarted a pod."""
    is_struck = False
    strikes = 0
    soaked = 0.0
    """The seconds of its steps that the release has passed."""
    lost = 0.0
    """The requests that have reached a deadlocked pod."""

    def __init__(self, metrics, canary_pods=1, *, progress=None, rate=5, has_router=True):
        """Without a router, the weight is the share of the pods, also in a strike."""
        self.new = [Pod(f"new-{number}", metrics, rate) for number in range(canary_pods)]
        self.old = [Pod(f"old-{number}", metrics, 2 * canary_pods * rate) for number in range(2)]
        self.subject, self.errors = samples.canary(progress=progress), []
        self.canaries, self.canary = lambda: [self.subject], lambda _: self.subject
        self.weight = lambda _: 0 if has_router and self.is_struck else 20
        self.workload = self.stable_workload = self.active_rollback = self.notify = lambda *_: None
        self.is_finishing = self.bake_ends_at = lambda *_: None
        self.route_statuses = self.routes_to = self.own_routes = self.revisions = self.records = lambda _: ()
        self.services = lambda _: {}
        self.monitor = build_monitor(self, calls=self)

    def reconcile_failed(self, canary, error):
        self.errors.append(error)

    async def find_pods(self, canary, workload, *, stable):
        wanted = self.old if stable else self.new
        documents = (pod.document(number) for number, pod in enumerate(self.new + self.old) if pod in wanted)
        pods = (read_pod(document, port=0, path="/metrics", scraped=None) for document in documents)
        return tuple(pod for pod, own in zip(pods, wanted, strict=True) if own.is_listed)

    async def read(self, measured):
        pod = next(pod for pod in self.new + self.old if pod.name == measured.name)
        if pod.metrics == "none":
            raise errors.Rejected("no metrics of requests")
        if pod.network == "refuses":
            raise errors.Unavailable("connection refused")
        try:
            return await asyncio.wait_for(pod.serve_metrics(), READ_SECONDS)
        except TimeoutError:
            raise errors.Unavailable("no answer") from None

    async def call(self, url, note_accepted):
        port, _, path = url.rpartition(":")[2].partition("/")
        assert path == "readyz"
        pod = (self.new + self.old)[int(port) - 8000]
        pod.calls += 1
        if pod.network == "refuses":
            return CallResult.REFUSED
        if pod.network == "drops":
            await asyncio.sleep(1)
            return CallResult.NO_ANSWER
        note_accepted()
        try:
            await asyncio.wait_for(pod.take_turn(), CALL_SECONDS)
        except TimeoutError:
            return CallResult.NO_ANSWER
        return CallResult.ANSWERED

    async def probe(self, pod):
        """The kubelet, which allows each answer a second."""
        failures = 0
        while True:
            await asyncio.sleep(PROBE_PERIOD_SECONDS)
            failures = failures + 1 if pod.stalled_until > now() + 1 else 0
            pod.is_ready = failures < self.failure_threshold
            if not pod.is_ready and self.restart_seconds < math.inf:
                await self.restart(pod)
                failures = 0

    async def restart(self, pod):
        """The new process deadlocks again soon after its first user."""
        await asyncio.sleep(self.restart_seconds)
        pod.restarts += 1
        pod.stalled_until = pod.requests = pod.waiting = 0.0
        pod.is_ready = True
        await asyncio.sleep(3)
        if pod.has_users:
            pod.stall(math.inf)

    def follow_verdict(self):
        """The controller. A strike takes the users and repeats the steps, and a hold stops their clock."""
        verdict = self.monitor.verdict(self.subject)
        is_struck = verdict is not None and verdict.is_struck
        self.strikes += is_struck and not self.is_struck
        self.is_struck = is_struck
        hold = Hold(self.subject.release, samples.after(0), "", cause=Cause.STRIKE) if is_struck else None
        self.subject = dataclasses.replace(self.subject, hold=hold)
        for pod in self.new:
            pod.count()
            pod.has_users = pod.is_ready and not is_struck
            self.lost += pod.rate * TICK_SECONDS * (pod.has_users and pod.stalled_until == math.inf)
        if is_struck:
            self.soaked = 0.0
        elif verdict is None or verdict.state != "suspect":
            self.soaked += TICK_SECONDS

    def play(self, event, begins_at, seconds):
        """Returns how the release has ended within so many seconds from the start of the event. None if it has not."""

        async def observe():
            async with asyncio.TaskGroup() as group:
                tasks = [group.create_task(work) for work in (self.monitor.run(), *map(self.probe, self.new))]
                await asyncio.sleep(begins_at)
                tasks.append(group.create_task(event(self)))
                for _ in range(round(seconds / TICK_SECONDS)):
                    await asyncio.sleep(TICK_SECONDS)
                    self.follow_verdict()
                    self.finding = self.monitor.finding(self.subject)
                    self.verdict = self.monitor.verdict(self.subject)
                    self.lost_share = self.monitor.lost_share(self.subject)
                    if self.finding or self.soaked >= STEPS_SECONDS:
                        break
                for task in tasks:
                    task.cancel()

        run_in_virtual_time(observe())
        assert self.errors == []
        return "rollback" if self.finding else "promotion" if self.soaked >= STEPS_SECONDS else None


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
