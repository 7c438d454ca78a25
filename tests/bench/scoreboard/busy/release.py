"""Runs a case under the daemon's own monitor, in virtual time."""

import asyncio
import dataclasses
from unittest import mock

from daemon.detection import request_monitor
from daemon.detection.sampling.gateway_reader import GatewayReader
from daemon.model import protocols
from daemon.model.canary import CanaryPhase, CanaryRef, Controller
from daemon.model.measurements import MeasuredPod
from daemon.model.release_memory import OutagePhase
from daemon.model.revision import DETECTION_GATE, CheckRecord
from daemon.model.route import Backend, CanaryBackends
from tests.bench.scoreboard.busy.cases import APP, BAKE, PAST, POD_LEAD, WEIGHTS, Result
from tests.bench.scoreboard.busy.traffic import Traffic
from tests.support.builders import revision_samples, samples
from tests.support.builders.monitors import build_monitor
from tests.support.simulation.virtual_time import VirtualTime

DAEMON_PACE, CALM_PACE = 1 / 3, 10.0


class Release(protocols.Observer):
    """Stands in for the cluster and the controller. Pods stay ready, and every read succeeds."""

    is_leading = True

    def __init__(self, case, *, is_exact=False):
        self.case, self.traffic, self.result, self.is_exact = case, Traffic(case), Result(), is_exact
        self.check, self.promoted_at, self.error, self.watched_until, self.percent = None, None, None, 0, 0
        self.all = {name: self._build(name) for name in case.services}
        time = VirtualTime()
        time.now = 0.0
        task = time.loop().start(self._run())
        # `_tick` changes this pause, and other tests must not inherit it.
        with mock.patch.object(request_monitor, "_FIND_CANARIES_SECONDS", 1.0):
            time.run(30_000)
        task.result()

    def _build(self, name):
        new, old = (frozenset({Backend("shop", f"{name}-{version}")}) for version in ("canary", "primary"))
        canary = samples.canary(
            controller=Controller.FLAGGER if self.case.controller == "flagger" else Controller.ARGO,
            webhook_types=frozenset({"confirm-traffic-increase"}),
            explicit_backends=CanaryBackends("shop", new, old),
            phase=CanaryPhase.INITIALIZED,
        )
        return dataclasses.replace(canary, ref=CanaryRef("shop", name))

    @property
    def now(self):
        return asyncio.get_running_loop().time() - PAST

    # -- the cluster, as the monitor sees it

    def canaries(self):
        return list(self.all.values())

    def canary(self, ref):
        return self.all[ref.name]

    def weight(self, canary):
        return self.percent * (canary.ref.name == APP)

    def revisions(self, ref):
        checks = (self.check,) if self.check and ref.name == APP else ()
        return [revision_samples.record(revision=self.canary(ref).revision, checks=checks, weights=())]

    def bake_ends_at(self, canary):
        return samples.after(self.promoted_at + BAKE) if self.promoted_at and canary.ref.name == APP else None

    def services(self, _):
        return {}

    def records(self, _):
        return ()

    def workload(self, *_):
        return None

    routes = own_routes = routes_to = route_statuses = records
    stable_workload = is_finishing = active_rollback = notify = workload

    async def find_pods(self, canary, workload, *, stable):
        names = self.traffic.pods(canary.ref.name, "primary" if stable else "canary", self.now)
        return tuple(MeasuredPod(name, (), node=f"node-{name}") for name in names)

    async def read(self, pod):
        self.traffic.serve(pod.name.partition("-")[0], self.now)
        return self.traffic.count(pod.name, by_endpoint=True)

    async def _find_gateways(self):
        return (MeasuredPod("gateway", ()),)

    async def _read_gateway(self, _):
        self._serve_all()
        names = (f"{name}-{version}" for name in self.all for version in ("canary", "primary"))
        return {("shop", name): self.traffic.count(name) for name in names}

    def requests_compared(self, canary, result):
        if canary.name == APP:
            at = samples.after(self.now)
            self.check = CheckRecord(DETECTION_GATE, "requests", result.state, result.detail, at, result.verdict)

    def reconcile_failed(self, canary, error):
        self.error = error

    # -- the controller

    async def _run(self):
        self.monitor = build_monitor(
            self,
            pods=None if self.case.source == "gateway" else self,
            gateways=None if self.case.source == "pods" else GatewayReader(self._find_gateways, self._read_gateway),
            timing=request_monitor.MonitorTiming(DAEMON_PACE if self.is_exact else CALM_PACE),
            now=lambda: samples.after(self.now),
        )
        task = asyncio.create_task(self.monitor.run())
        while self.now < -POD_LEAD:
            await self._tick()
        self._enter(CanaryPhase.PROGRESSING)
        while self.now < 0:
            await self._tick()
        await self._analyse()
        while self.promoted_at and self.now < self.promoted_at + BAKE and "bake" not in self.result.pages:
            await self._tick()
            if finding := self.monitor.bake.finding(self.all[APP]):
                self.result.pages["bake"] = self.now, finding.text
        self.result.harmed = self.traffic.harmed
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)

    async def _tick(self):
        """To save CPU time, the monitor has the daemon's pace only around the start of an event."""
        now, verdict, pace = self.now, self.check and self.check.verdict, CALM_PACE
        starts = [now - event.start for event in self.case.events if now < event.start + event.seconds + 10]
        is_suspected = verdict and verdict.state == "suspect" and not verdict.memory.neighbor
        if self.is_exact or any(-10 <= age < 20 for age in starts):
            pace = DAEMON_PACE
        elif is_suspected or -10 <= now < self.watched_until or any(0 <= age < 120 for age in starts):
            pace = DAEMON_PACE if self.case.right == "stopped" and min(map(abs, starts), default=0) < 90 else 1.0
        self.monitor._scheduler._interval, request_monitor._FIND_CANARIES_SECONDS = pace, max(1.0, pace)
        await asyncio.sleep(0.25 if pace < 1 else 1)
        if self.error:
            raise self.error
        return self.now - now

    async def _analyse(self):
        """After a strike, Flagger repeats each served step for a minute, and a Rollout each pause but the first."""
        case, result, place, was_struck = self.case, self.result, 0, False
        left, planned = [case.step] * len(WEIGHTS), case.step * len(WEIGHTS)
        await self._route(WEIGHTS[0])
        while result.end == "held" and self.now < (planned + 900 if case.right == "held" else 3 * planned + 900):
            left[place] -= await self._tick() * bool(self.percent)
            if not (verdict := self.check and self.check.verdict):
                continue
            self._note_pages(verdict.memory)
            if verdict.state == "failing":
                result.end, result.text = "rolled back", verdict.evidence
            elif verdict.is_struck:
                result.strikes, result.text, place = result.strikes + (not was_struck), verdict.evidence, 0
                left = (
                    [max(seconds, 60) for seconds in left]
                    if case.controller == "flagger"
                    else [left[0], case.step, case.step]
                )
                await self._route(0 if case.controller == "flagger" else WEIGHTS[0])
            elif verdict.state != "suspect":
                if left[place] <= 0 and place + 1 < len(WEIGHTS):
                    place += 1
                elif left[place] <= -300 * verdict.awaits_evidence:
                    result.end, result.text = "promoted", result.text or verdict.evidence
                await self._route(WEIGHTS[place])
            was_struck = verdict.is_struck
        result.at, result.late = self.now, max(0.0, self.now - planned - len(WEIGHTS))
        if result.end == "promoted":
            self._serve_all()
            self.promoted_at, self.traffic.is_promoted, self.percent, self.traffic.weight = self.now, True, 0, 0
            self._enter(CanaryPhase.SUCCEEDED)
        await self._route(0)

    def _note_pages(self, memory):
        outage, neighbor = memory.outage, memory.neighbor
        if outage and outage.phase is OutagePhase.ONLY_STABLE and outage.changed_at <= samples.after(self.now - 20):
            self.result.pages.setdefault("stable fails", (self.now, outage.evidence))
        if outage and outage.needs_person:
            self.result.pages.setdefault("an outage lasts", (self.now, outage.evidence))
        if neighbor and neighbor.releases:
            key = f"{neighbor.name} fails since {(neighbor.outage.since - samples.after(0)).total_seconds():.0f} s"
            self.result.pages.setdefault(key, (self.now, neighbor.outage.evidence))

    def _enter(self, phase):
        self.all[APP] = dataclasses.replace(self.all[APP], phase=phase)
        self.traffic.has_canary = phase is CanaryPhase.PROGRESSING
        self.monitor.enqueue(self.all[APP].ref)

    async def _route(self, weight):
        """The proxies follow after a second."""
        if weight != self.percent:
            self.percent, self.watched_until = weight, self.now + 15
            self.monitor.enqueue(self.all[APP].ref)
            await asyncio.sleep(1)
            self._serve_all()
            self.traffic.weight = weight

    def _serve_all(self):
        for name in self.all:
            self.traffic.serve(name, self.now)
