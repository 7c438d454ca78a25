"""Many releases under the daemon's own monitor in virtual time. Reads cost time and CPU, and requests are only sums."""

import asyncio
import collections
import dataclasses
import datetime
import math

from daemon.detection.request_monitor import MonitorTiming
from daemon.detection.sampling.gateway_reader import GatewayReader
from daemon.model import protocols
from daemon.model.canary import CanaryPhase, CanaryRef
from daemon.model.measurements import MeasuredPod, RequestCounters
from daemon.model.rollout_steps import RolloutProgress, RolloutStep
from daemon.model.route import Backend, CanaryBackends
from tests.support.builders import samples
from tests.support.builders.monitors import build_monitor

_VERSIONS = "canary", "primary"
_CHECK_CPU_SECONDS = 0.05


def _now():
    return asyncio.get_running_loop().time()


def _build_canary(name, pause_seconds):
    new, old = (frozenset({Backend("shop", f"{name}-{version}")}) for version in _VERSIONS)
    sample = samples.canary(webhook_types=frozenset({"confirm-traffic-increase"}))
    if pause_seconds:
        pause = RolloutStep(20, is_pause=True, duration=datetime.timedelta(seconds=pause_seconds))
        sample = dataclasses.replace(sample, progress=RolloutProgress((RolloutStep(20), pause), index=1))
    return dataclasses.replace(sample, ref=CanaryRef("shop", name), explicit_backends=CanaryBackends("shop", new, old))


def _build_resting(name):
    return dataclasses.replace(_build_canary(name, 0), phase=CanaryPhase.SUCCEEDED, promoted_revision="rev2")


@dataclasses.dataclass
class MonitoredFleet(protocols.Observer):
    """All releases have the same weight. Each gateway replica and each pod gets an equal part of the requests."""

    releases: int = 1
    pods: int = 2
    replicas: int = 0
    rate: float = 50.0
    page_seconds: float = 0.15
    page_cpu_seconds: float = 0.0
    pod_cpu_seconds: float = 0.0
    broken_pod: str = ""
    """It fails every request."""
    failing_release: str = ""
    """The gateways see that one of 25 requests to its canary fails."""
    pause_seconds: int = 0
    """The releases have pause steps of this length, and so no gates."""
    resting: int = 0
    """Further services, between their releases."""
    parse_seconds: float = 0.0
    """The pages of all pods wait for one parser, which takes so long for each."""
    check_demand: float = 0.0
    """The part of a core that the checks of the protection would use, from the first weight on."""
    is_leading = True

    async def __aenter__(self):
        self.released = [_build_canary(f"app{number}", self.pause_seconds) for number in range(self.releases)]
        canaries = (*self.released, *(_build_resting(f"resting{number}") for number in range(self.resting)))
        self._canaries, self._weights = {canary.ref: canary for canary in canaries}, [(_now() - 1000, 0)]
        self.canaries, self.canary = self._canaries.values, self._canaries.get
        self.reads, self.verdicts, self._errors = collections.Counter(), collections.defaultdict(list), []
        self.cpu_seconds = self.check_cpu_seconds = 0.0
        self._parser = asyncio.Lock()
        self.longest_queue_seconds = 0.0
        """For a page of a release, behind those of services without one."""
        self._resting_pages = 0
        self.read_times = collections.defaultdict(list)
        """By pod."""
        self.openings = collections.defaultdict(list)
        """By release: the start of each step, and when a stored verdict first opened its gate."""
        self.gateways = GatewayReader(self._find_gateways, self._read_gateway) if self.replicas else None
        self.monitor = build_monitor(
            self,
            gateways=self.gateways,
            cpu_time=lambda: self.cpu_seconds,
            timing=MonitorTiming(interval=1.0, cpu_share=0.5),
            now=lambda: samples.after(_now()),
        )
        self._tasks = [asyncio.create_task(self.monitor.run()), asyncio.create_task(self._check_all())]
        return self

    async def __aexit__(self, *_):
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        if self._errors:
            raise self._errors[0]

    async def serve(self, weight, seconds):
        self._weights.append((_now(), weight))
        for ref in self._canaries:
            self.monitor.enqueue(ref)
        await asyncio.sleep(seconds)

    async def _check_all(self):
        while self.check_demand:
            await asyncio.sleep(_CHECK_CPU_SECONDS / self.check_demand)
            if self.weight(None):
                await self.monitor.read_in_turn(self._check)

    async def _check(self):
        self.cpu_seconds += _CHECK_CPU_SECONDS
        self.check_cpu_seconds += _CHECK_CPU_SECONDS

    @property
    def states(self):
        """Of all verdicts that were ever stored."""
        return {verdict.state for stored in self.verdicts.values() for verdict in stored}

    # -- the cluster, as the monitor sees it

    def weight(self, _):
        return self._weights[-1][1]

    def services(self, _):
        return {}

    def records(self, _):
        return ()

    def workload(self, *_):
        return None

    routes = own_routes = routes_to = route_statuses = revisions = records
    stable_workload = is_finishing = active_rollback = bake_ends_at = notify = workload

    def requests_compared(self, canary, result):
        self.verdicts[canary.name].append(result.verdict)
        since, weight = self._weights[-1]
        if weight and (result.verdict.sampled_weight or 0) >= weight and since not in dict(self.openings[canary.name]):
            self.openings[canary.name].append((since, _now()))

    def reconcile_failed(self, canary, error):
        self._errors.append(error)

    def _count(self, version, parts):
        ends = [*(since for since, _ in self._weights[1:]), _now()]
        percent_seconds = sum(
            (end - since) * (weight if version == "canary" else 100 - weight)
            for (since, weight), end in zip(self._weights, ends, strict=True)
        )
        return math.floor(percent_seconds / 100 * self.rate / parts)

    async def find_pods(self, canary, workload, *, stable):
        return tuple(MeasuredPod(f"{canary.ref.name}-{_VERSIONS[stable]}-{number}", ()) for number in range(self.pods))

    async def _parse(self, *, is_resting):
        if not is_resting:
            self.longest_queue_seconds = max(self.longest_queue_seconds, self._resting_pages * self.parse_seconds)
        self._resting_pages += is_resting
        try:
            async with self._parser:
                await asyncio.sleep(self.parse_seconds)
        finally:
            self._resting_pages -= is_resting

    async def read(self, pod):
        if self.parse_seconds:
            await self._parse(is_resting=pod.name.startswith("resting"))
        self.reads[pod.name] += 1
        self.read_times[pod.name].append(_now())
        self.cpu_seconds += self.pod_cpu_seconds
        requests = self._count(pod.name.split("-")[1], self.pods)
        failed = requests if pod.name == self.broken_pod else 0
        return RequestCounters(requests, failed, source="http_requests_total", answer_seconds=0.001)

    async def _find_gateways(self):
        return tuple(MeasuredPod(f"gateway-{number}", ()) for number in range(self.replicas))

    async def _read_gateway(self, pod):
        self.reads[pod.name] += 1
        self.cpu_seconds += self.page_cpu_seconds
        sent = {version: RequestCounters(self._count(version, self.replicas)) for version in _VERSIONS}
        await asyncio.sleep(self.page_seconds)
        page = {("shop", f"{ref.name}-{version}"): sent[version] for ref in self._canaries for version in _VERSIONS}
        requests = sent["canary"].requests
        return page | {("shop", f"{self.failing_release}-canary"): RequestCounters(requests, requests // 25)}
