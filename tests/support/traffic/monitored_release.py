"""A release under the daemon's own monitor, request by request in virtual time.

The controller obeys only the stored verdict, as the gates of any replica do. Its steps are 20, 30 and 50% for 30
seconds each. The times of events count from the first weight.
"""

import asyncio
import collections
import dataclasses
import heapq
import json
import math
import random

from daemon.detection.request_monitor import MonitorTiming
from daemon.detection.sampling.gateway_reader import GatewayReader
from daemon.kubernetes.records import verdict_fields
from daemon.model import protocols
from daemon.model.canary import CanaryPhase, Controller
from daemon.model.measurements import NO_COUNTERS, MeasuredPod, add_up
from daemon.model.revision import DETECTION_GATE, CheckRecord
from daemon.model.rollback import OLDER_TROUBLE
from daemon.model.route import Backend, CanaryBackends
from daemon.traffic.routing import routes
from daemon.util import errors
from tests.support.builders import revision_samples, samples
from tests.support.builders.monitors import build_monitor
from tests.support.simulation.virtual_time import run_in_virtual_time
from tests.support.traffic.small_service import GATEWAY_BUCKETS, POD_BUCKETS, Request, count_requests, ordinary

WEIGHTS, STEP_SECONDS, BAKE_SECONDS = (20, 30, 50), 30, 600
_TICK, _ROUTE_SECONDS, _START_SECONDS, _ELECTION_SECONDS, _TIMEOUT = 0.5, 1.0, 5, 3, 5
REMOVAL_SECONDS = 15
"""From a rollback until the pods of the canary are gone."""
_EVIDENCE_SECONDS = 300
_PATHS = {"/cart": 0.1, "/": 0.9}
_PODS = "canary", "stable-0", "stable-1"
_NO_ANSWER = {502, 503}
_SERVICES = "podinfo-canary", "podinfo-primary"
_RULE = "", "httproute/shop/podinfo/rule/0"


def _parse_route():
    backends = [{"name": name, "port": 80, "weight": 50} for name in _SERVICES]
    metadata = {"name": "podinfo", "namespace": "shop", "resourceVersion": "1"}
    document = {"apiVersion": "gateway.networking.k8s.io/v1", "kind": "HTTPRoute", "metadata": metadata}
    return routes.parse("HTTPRoute", document | {"spec": {"rules": [{"backendRefs": backends}]}}, "cluster.local")


class MonitoredRelease(protocols.Observer):
    """Stands in for everything around the monitor.

    ``event`` gets the release and a request, and returns the changed fields. ``gateway`` is ``divided``, ``undivided``
    as Envoy Gateway with its default settings, or None. ``quiet_before``: how long Pullback runs before the release.
    ``rate_before``: the requests per second until the first weight. ``start_seconds``: from the canary's first pod to
    that weight.
    ``leader_changes`` are times. ``after``: how long the simulation goes on after the end of the release.
    """

    is_leading = True
    steps, step_seconds = None, None
    """In place of ``WEIGHTS`` and ``STEP_SECONDS``."""

    def __init__(
        self,
        event,
        *,
        can_cut=True,
        gateway="divided",
        has_pod_metrics=True,
        rate=25,
        rate_before=None,
        seed=0,
        quiet_before=30,
        start_seconds=_START_SECONDS,
        leader_changes=(),
        after=0,
        longest=900,
        **fields,
    ):
        self._event, self._can_cut, self._gateway, self._has_pod_metrics = event, can_cut, gateway, has_pod_metrics
        self._rate, self._source, self._after, self._longest = rate, random.Random(seed), after, longest
        self._rate_before = rate_before or rate
        self._began, self._leader_changes = quiet_before + start_seconds, collections.deque(leader_changes)
        self._start_seconds = start_seconds
        new, old = (frozenset({Backend("shop", name)}) for name in _SERVICES)
        self._canary = samples.canary(
            controller=Controller.FLAGGER if can_cut else Controller.ARGO,
            webhook_types=frozenset({"confirm-traffic-increase"}),
            explicit_backends=CanaryBackends("shop", new, old),
            phase=CanaryPhase.INITIALIZED,
            **fields,
        )
        self._routes, self._check, self._promoted_at = (_parse_route(),), None, None
        self._counters, self._due = collections.defaultdict(lambda: NO_COUNTERS), []
        self._step = self._step_at = self._routed = self._next_at = 0
        self.canary_served_at, self.harmed, self.weights = -math.inf, [], [(-math.inf, 0)]
        self.end, self.ended_at, self.page, self.verdicts = "stuck", math.inf, "", []
        self.outage_paged_at = math.inf
        run_in_virtual_time(self._run())

    @property
    def now(self):
        return asyncio.get_running_loop().time() - self._began

    @property
    def has_pods(self):
        """Of the canary."""
        is_removed = self.end == "rolled back" and self.now >= self.ended_at + REMOVAL_SECONDS
        return self.now >= -self._start_seconds and self.end != "promoted" and not is_removed

    @property
    def percent(self):
        return self.weights[-1][1]

    @property
    def verdict(self):
        return self._check and self._check.verdict

    @property
    def phases(self):
        """Those of the outages, in their order."""
        phases = [verdict.memory.outage and verdict.memory.outage.phase for verdict in self.verdicts]
        return [phase for before, phase in zip([None, *phases], phases, strict=False) if phase and phase != before]

    # -- the cluster, as the monitor sees it

    def canaries(self):
        return [self._canary]

    def canary(self, _):
        return self._canary

    def weight(self, _):
        return self.percent

    def revisions(self, _):
        checks = (self._check,) if self._check else ()
        return [revision_samples.record(revision=self._canary.revision, checks=checks, weights=())]

    def active_rollback(self, *_):
        return "rollback" if self.end == "rolled back" else None

    def bake_ends_at(self, _):
        return None if self._promoted_at is None else samples.after(self._promoted_at + BAKE_SECONDS)

    def routes(self, _):
        return self._routes

    def services(self, _):
        return {}

    def records(self, _):
        return ()

    def workload(self, _):
        return None

    own_routes = routes
    routes_to = route_statuses = records
    stable_workload = is_finishing = notify = workload

    async def find_pods(self, canary, workload, *, stable):
        names = _PODS[1:] if stable else _PODS[:1] * self.has_pods
        return tuple(MeasuredPod(name, ()) for name in names)

    async def read(self, pod):
        if not self._has_pod_metrics:
            raise errors.Rejected("no request metrics")
        return dataclasses.replace(self._counters[pod.name], source="http_requests_total")

    async def _find_gateways(self):
        return (MeasuredPod("gateway", ()),)

    async def _read_gateway(self, _):
        return {key: counters for key, counters in self._counters.items() if isinstance(key, tuple)}

    def requests_compared(self, canary, result):
        stored = verdict_fields.read(json.loads(json.dumps(verdict_fields.write(result.verdict))))
        self._check = CheckRecord(DETECTION_GATE, "requests", result.state, result.detail, self._at(), stored)
        self.verdicts.append(stored)
        if stored.memory.outage and stored.memory.outage.needs_person:
            self.outage_paged_at = min(self.outage_paged_at, self.now)

    def reconcile_failed(self, canary, error):
        self._errors.append(error)

    def _at(self):
        return samples.after(self.now)

    # -- the simulation

    def _start_monitor(self):
        self._monitor = build_monitor(
            self,
            gateways=GatewayReader(self._find_gateways, self._read_gateway) if self._gateway else None,
            timing=MonitorTiming(interval=1.0),
            now=self._at,
        )
        return asyncio.create_task(self._monitor.run())

    async def _run(self):
        self._errors, self._next_at = [], self.now
        task, elected_at = self._start_monitor(), math.inf
        while self.now < min(self._longest, self.ended_at + self._after) and not self._errors:
            await asyncio.sleep(_TICK)
            if self._leader_changes and self.now >= self._leader_changes[0]:
                task.cancel()
                elected_at = self._leader_changes.popleft() + _ELECTION_SECONDS
            if self.now >= elected_at:
                task, elected_at = self._start_monitor(), math.inf
            self._serve()
            self._control()
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
        if self._errors:
            raise self._errors[0]

    def _control(self):
        verdict, now, steps = self.verdict, self.now, self.steps or WEIGHTS
        if self.end != "stuck":
            finding = self._monitor.bake.finding(self._canary)
            assert finding is None or finding.is_older_trouble is (OLDER_TROUBLE in finding.text)
            self.page = self.page or (finding.text if finding else "")
        elif verdict and verdict.state == "failing":
            self._end("rolled back", CanaryPhase.FAILED)
        elif now < 0:
            phase = CanaryPhase.PROGRESSING if now >= -self._start_seconds else CanaryPhase.INITIALIZED
            self._canary = dataclasses.replace(self._canary, phase=phase)
        elif verdict and verdict.is_struck:
            self._step, self._step_at = 0, now
            self._set_weight(0 if self._can_cut else steps[0])
        elif not verdict or verdict.state != "suspect":
            overdue = now - self._step_at - (self.step_seconds or STEP_SECONDS)
            if overdue >= 0 and self._step + 1 < len(steps):
                self._step, self._step_at = self._step + 1, now
            elif overdue >= (_EVIDENCE_SECONDS if verdict and verdict.awaits_evidence else 0):
                self._promoted_at = now
                self._end("promoted", CanaryPhase.SUCCEEDED)
                return
            self._set_weight(steps[self._step])

    def _end(self, end, phase):
        self.end, self.ended_at, self._canary = end, self.now, dataclasses.replace(self._canary, phase=phase)
        self._set_weight(0)

    def _set_weight(self, weight):
        if weight != self.percent:
            self.weights.append((self.now, weight))
            self._monitor.enqueue(self._canary.ref)

    def _serve(self):
        now = self.now
        changed_at, weight = self.weights[-1]
        self._routed = weight if now - changed_at >= _ROUTE_SECONDS else self._routed
        while self._next_at < now:
            self._send(self._next_at)
            self._next_at += self._source.expovariate(self._rate if self._next_at >= 0 else self._rate_before)
        done = collections.defaultdict(list)
        while self._due and self._due[0][0] <= now:
            _, _, key, request = heapq.heappop(self._due)
            done[key].append(request)
        for key, requests in done.items():
            new = count_requests(requests, GATEWAY_BUCKETS if isinstance(key, tuple) else POD_BUCKETS)
            self._counters[key] = add_up((self._counters[key], new))

    def _send(self, at):
        source = self._source
        is_canary = source.random() * 100 < self._routed
        self.canary_served_at = at if is_canary else self.canary_served_at
        path = source.choices(list(_PATHS), _PATHS.values())[0]
        request = Request(
            at, _PODS[0] if is_canary else source.choice(_PODS[1:]), path, source.random(), *ordinary(source)
        )
        if changes := self._event(self, request):
            request = request._replace(**changes)
            self.harmed.append(at)
        if request.status not in _NO_ANSWER:
            heapq.heappush(self._due, (at + request.seconds, source.random(), request.pod, request))
        if request.seconds > _TIMEOUT:
            request = request._replace(seconds=_TIMEOUT, status=499)
        key = _RULE if self._gateway == "undivided" else ("shop", _SERVICES[not is_canary])
        heapq.heappush(self._due, (at + request.seconds, source.random(), key, request))
