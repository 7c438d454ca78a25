"""Runs a scenario under the daemon's own monitor, with a controller that obeys only the stored verdict."""

import asyncio
import dataclasses

from daemon.detection import request_monitor
from daemon.detection.request_monitor import MonitorTiming
from daemon.detection.sampling.gateway_reader import GatewayReader
from daemon.model.canary import CanaryPhase, Controller
from daemon.model.release_memory import OutagePhase
from daemon.model.verdict import VerdictState
from daemon.util import errors
from tests.bench.scoreboard.hours import contract, scenarios, twin
from tests.bench.scoreboard.hours.contract import Outcome
from tests.bench.scoreboard.hours.scenarios import Scenario
from tests.bench.scoreboard.hours.service import Service
from tests.support.builders import samples
from tests.support.builders.monitors import build_monitor
from tests.support.simulation.virtual_time import VirtualTime
from tests.support.traffic.monitored_release import BAKE_SECONDS, MonitoredRelease

INTERVAL = 2.0
"""``detection.interval``. The daemon's default of 0.33 reacts sooner, and needs several times the CPU time."""
_CALM_INTERVAL = 10.0
_FIND_CANARIES_SECONDS = request_monitor._FIND_CANARIES_SECONDS
_BEFORE_EVENT_SECONDS, _AFTER_EVENT_SECONDS, _AFTER_STEP_SECONDS = 60, 420, 30
"""The times that are not calm. They cover the longest job."""
_CONTROLLERS = {
    scenarios.FLAGGER: Controller.FLAGGER,
    scenarios.ARGO: Controller.ARGO,
    scenarios.STAGE_DRIVER: Controller.NONE,
}
_EVIDENCE_SECONDS, _REPEATED_STEP_SECONDS = 300, 60
_STABLE_PAGE_SECONDS = 20
"""As in the notices of the daemon."""
_LONGEST_DELAY_SECONDS, _OVERDUE_SECONDS = 3600, 300
"""A simulation ends so long after the planned promotion, or after the bound of an outage that has made it late."""
_WORKLOADS = [samples.workload(replicas=pods, ready_replicas=pods, resource_version=str(pods)) for pods in (0, 1)]


class LongRelease(MonitoredRelease):
    """The base class stands in for the cluster."""

    def __init__(
        self, scenario: Scenario, interval: float, *, has_calm_pace: bool = False, has_check: bool = False
    ) -> None:
        counters = scenario.counters
        super().__init__(None, gateway=counters.gateway, has_pod_metrics=counters.has_pod_metrics)
        self.outcome, self._scenario, self._interval = Outcome(), scenario, interval
        self._began, self._errors = scenarios.PAST_SECONDS + scenario.pod_lead, []
        self._service = Service(scenario, self.outcome, since=-self._began)
        controller = _CONTROLLERS[scenario.controller]
        steps = scenario.weights if controller is Controller.NONE else ()
        self._canary = dataclasses.replace(self._canary, controller=controller, weight_steps=steps)
        self._canary = dataclasses.replace(self._canary, revision="rev1")
        self._place, self._soak_left = 0, [scenario.step_seconds] * len(scenario.weights)
        self._stable_fails_for, self._paged_outage = 0, None
        self._has_calm_pace = has_calm_pace
        self._has_check, self._success_check, self._unchecked_seconds = has_check, twin.Check(self._service), 0
        self.has_check_acted = False

    async def _run(self):
        """The constructor of the base class would run a release of at most one hour. ``play`` replaces that."""

    def play(self) -> Outcome:
        time = VirtualTime()
        time.now = 0.0
        loop = time.loop()
        task = loop.start(self._follow_release())
        try:
            time.run(self._began + self._scenario.planned_seconds + _LONGEST_DELAY_SECONDS + 2 * BAKE_SECONDS)
        finally:
            request_monitor._FIND_CANARIES_SECONDS = _FIND_CANARIES_SECONDS
        task.result()
        assert not loop.unhandled, loop.unhandled
        self._service.is_read = False
        self._service.serve(twin.find_horizon(self._scenario, self.outcome))
        return self.outcome

    @property
    def has_pods(self):
        return self.now >= -self._scenario.pod_lead and self.outcome.end == contract.RUNNING

    def workload(self, _):
        return _WORKLOADS[self.has_pods]

    # -- the counters, as the monitor reads them

    async def read(self, pod):
        if not self._scenario.counters.has_pod_metrics:
            raise errors.Rejected("no request metrics")
        return dataclasses.replace(self._service.read_pod(pod.name, self.now), source="http_requests_total")

    async def _read_gateway(self, _):
        return self._service.read_gateway(self.now)

    def _start_monitor(self):
        self._monitor = build_monitor(
            self,
            gateways=GatewayReader(self._find_gateways, self._read_gateway) if self._gateway else None,
            timing=MonitorTiming(interval=self._interval),
            now=self._at,
        )
        return asyncio.create_task(self._monitor.run())

    def _choose_pace(self) -> None:
        """Most of the CPU time of a long release goes into samples in which nothing happens."""
        if self._has_calm_pace:
            is_calm = self._is_calm()
            self._monitor._scheduler._interval = _CALM_INTERVAL if is_calm else self._interval
            request_monitor._FIND_CANARIES_SECONDS = _CALM_INTERVAL if is_calm else _FIND_CANARIES_SECONDS

    def _is_calm(self) -> bool:
        now, verdict, (stepped_at, _) = self.now, self.verdict, self.weights[-1]
        if verdict is None or verdict.state is VerdictState.SUSPECT or now - stepped_at < _AFTER_STEP_SECONDS:
            return False
        peak = self._scenario.mix.peak
        events = [(peak, peak), *((fault.start, fault.start + fault.seconds) for fault in self._scenario.faults)]
        return not any(start - _BEFORE_EVENT_SECONDS <= now < end + _AFTER_EVENT_SECONDS for start, end in events)

    # -- the controller, which acts once per second

    async def _follow_release(self) -> None:
        monitor, outcome = self._start_monitor(), self.outcome
        await asyncio.sleep(scenarios.PAST_SECONDS + self._scenario.unreported_seconds)
        self._canary = dataclasses.replace(self._canary, phase=CanaryPhase.PROGRESSING, revision="rev2")
        self._monitor.enqueue(self._canary.ref)
        while outcome.end == contract.RUNNING and not (self._errors or self._is_hopeless()):
            await asyncio.sleep(1)
            self._advance()
            self._page_for_outage()
            self._choose_pace()
        self._service.serve(self.now)
        outcome.ended_at, outcome.evidence = self.now, self.verdict.evidence if self.verdict else ""
        if outcome.end == contract.PROMOTED:
            await self._bake()
        monitor.cancel()
        await asyncio.gather(monitor, return_exceptions=True)
        if self._errors:
            raise self._errors[0]

    def _is_hopeless(self) -> bool:
        if self.now % 60:
            return False
        bound = contract.find_bound(self.outcome)
        is_late = self.now >= self._scenario.last_start + 2 * self._scenario.planned_seconds
        is_overdue = is_late and bound is not None and self.now >= bound.deadline + _OVERDUE_SECONDS
        return is_overdue or self.now >= self._scenario.planned_seconds + _LONGEST_DELAY_SECONDS

    def _advance(self) -> None:
        verdict, weights = self.verdict, self._scenario.weights
        self._run_check()
        if self._success_check.ends_release or (verdict and verdict.state is VerdictState.FAILING):
            self.outcome.end = contract.ROLLED_BACK
            self._service.roll_back(self.now)
        elif self.now == self._scenario.second_commit_at:
            self._canary, self._check = dataclasses.replace(self._canary, revision="rev3"), None
            self._place, self._soak_left = 0, [self._scenario.step_seconds] * len(weights)
            self._route(0)
            self._service.take_success_rate(self.now)  # these requests do not count for the next commit
            self._success_check, self._unchecked_seconds = twin.Check(self._service), 0
        elif self.now < 0 or self._scenario.second_commit_at < self.now < self._scenario.last_start:
            return
        elif verdict and verdict.is_struck:
            self._place, self._soak_left = 0, [max(left, _REPEATED_STEP_SECONDS) for left in self._soak_left]
            self._route(min(self.percent, weights[0]) if self._scenario.controller == scenarios.ARGO else 0)
        else:
            self._soak_left[self._place] -= self.percent > 0
            if not verdict or verdict.state is not VerdictState.SUSPECT:
                self._rise(awaits_evidence=bool(verdict and verdict.awaits_evidence))

    def _run_check(self) -> None:
        """As under Flagger, the check rests at 0%, goes on during a hold, and delays the next step if it fails."""
        self._unchecked_seconds += self._has_check and self.percent > 0
        if self._unchecked_seconds < twin.CHECK_SECONDS:
            return
        self._unchecked_seconds = 0
        if not self._success_check.passes(self.now):
            self._soak_left[self._place] = max(1, self._soak_left[self._place]) + twin.CHECK_SECONDS
            self.has_check_acted = True

    def _rise(self, *, awaits_evidence: bool) -> None:
        weights, overdue = self._scenario.weights, -self._soak_left[self._place]
        if overdue >= 0 and self._place + 1 < len(weights):
            self._place += 1
        elif overdue >= (_EVIDENCE_SECONDS if awaits_evidence else 0):
            self.outcome.end = contract.PROMOTED
        self._route(weights[self._place])

    def _route(self, weight: int) -> None:
        if weight != self.percent:
            self._service.route(weight, self.now)
            self._set_weight(weight)

    def _page_for_outage(self) -> None:
        outage = self.verdict and self.verdict.memory.outage
        self._stable_fails_for = self._stable_fails_for + 1 if outage and outage.phase is OutagePhase.ONLY_STABLE else 0
        if self._stable_fails_for == _STABLE_PAGE_SECONDS:
            self.outcome.pages.append((self.now, f"stable fails: {outage.evidence}"))
        if outage and outage.needs_person and outage.since != self._paged_outage:
            self._paged_outage = outage.since
            self.outcome.pages.append((self.now, f"an outage lasts: {outage.evidence}"))

    async def _bake(self) -> None:
        self._promoted_at = self.now
        self._canary = dataclasses.replace(self._canary, phase=CanaryPhase.SUCCEEDED)
        self._route(0)
        self._service.promote(self.now)
        for _ in range(BAKE_SECONDS):
            await asyncio.sleep(1)
            self._choose_pace()
            if finding := self._monitor.bake.finding(self._canary):
                self.outcome.pages.append((self.now, f"in the bake: {finding.text}"))
                return


def run(scenario: Scenario, interval: float = INTERVAL, *, has_calm_pace: bool = False) -> Outcome:
    return LongRelease(scenario, interval, has_calm_pace=has_calm_pace).play()


def run_both(scenario: Scenario, interval: float, *, has_calm_pace: bool) -> tuple[Outcome, Outcome]:
    """Without the controller's check, and with it. A check that always passes changes nothing, which saves one run."""
    checked = LongRelease(scenario, interval, has_calm_pace=has_calm_pace, has_check=True)
    checked.play()
    unchecked = run(scenario, interval, has_calm_pace=has_calm_pace) if checked.has_check_acted else checked.outcome
    return unchecked, checked.outcome
