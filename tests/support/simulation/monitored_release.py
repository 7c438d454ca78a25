"""A release without a gateway around the daemon's monitor, with models of the pods, the kubelet and a controller."""

import asyncio
import dataclasses
import math

from daemon.detection.clients.pod_client import read_pod
from daemon.detection.clients.request_counters import read_counters
from daemon.detection.protocols import CallResult
from daemon.model import protocols
from daemon.model.cause import Cause
from daemon.model.hold import Hold
from daemon.util import errors
from tests.support.builders import samples
from tests.support.builders.monitors import build_monitor
from tests.support.simulation.virtual_time import run_in_virtual_time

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
