"""Answers the requests of a scenario, applies its faults, and counts as pods and a gateway do."""

import collections
import heapq
import math
import random

from daemon.model.measurements import NO_COUNTERS, RequestCounters, add_up
from tests.bench.scoreboard.hours import scenarios
from tests.bench.scoreboard.hours.contract import Outcome
from tests.bench.scoreboard.hours.scenarios import Fault, Scenario
from tests.bench.scoreboard.hours.traffic import Call, Traffic
from tests.support.traffic.small_service import GATEWAY_BUCKETS, POD_BUCKETS, Request, count_requests

Counter = str | tuple[str, str]
"""The name of a pod, or what a gateway counts by."""

_CANARY_POD, _STABLE_PODS = "canary", ("stable-0", "stable-1")
_CANARY_SERVICE, _STABLE_SERVICE = ("shop", "podinfo-canary"), ("shop", "podinfo-primary")
_RULE = "", "httproute/shop/podinfo/rule/0"
_NO_ANSWER, _GIVEN_UP, _TIMEOUT, _SLOW_SECONDS = 502, 499, 5.0, 2.0
_SYMPTOMS = {"500": {"status": 500}, "502": {"status": _NO_ANSWER}, "timeout": {"seconds": 8.0}}
_AFTERMATH_SECONDS = 10
"""Harm by the canary's requests, such as a lock in the database, outlasts its last request by this time."""


class Service:
    """Requests are generated and counted only when somebody asks, which is much cheaper than at every tick."""

    def __init__(self, scenario: Scenario, outcome: Outcome, since: int) -> None:
        self._scenario, self._outcome, self._second = scenario, outcome, since
        self._traffic, self._random = Traffic(scenario.mix, scenario.seed), random.Random(f"faults {scenario.seed}")
        self._running: list[tuple[float, int, Counter, Request]] = []
        self._ended: dict[Counter, list[Request]] = collections.defaultdict(list)
        self._counters: dict[Counter, RequestCounters] = {}
        self._number, self._canary_served_at, self._was_active = 0, -math.inf, False
        self._weight = 0

    def route(self, weight: int, now: float) -> None:
        """The new weight applies from the next second on."""
        self.serve(now)
        self._weight = weight

    def serve(self, now: float) -> None:
        while self._second <= now:
            for call in self._traffic.list_calls(self._second):
                self._answer(call)
            self._second += 1
        while self._running and self._running[0][0] <= now:
            _, _, counter, request = heapq.heappop(self._running)
            self._ended[counter].append(request)

    def read_pod(self, name: str, now: float) -> RequestCounters:
        self.serve(now)
        return self._count(name, POD_BUCKETS)

    def read_gateway(self, now: float) -> dict[Counter, RequestCounters]:
        self.serve(now)
        used = [key for key in (_CANARY_SERVICE, _STABLE_SERVICE, _RULE) if key in self._ended or key in self._counters]
        return {key: self._count(key, GATEWAY_BUCKETS) for key in used}

    def _count(self, counter: Counter, buckets: tuple[float, ...]) -> RequestCounters:
        if requests := self._ended.pop(counter, None):
            known = self._counters.get(counter, NO_COUNTERS)
            self._counters[counter] = add_up((known, count_requests(requests, buckets)))
        return self._counters.get(counter, NO_COUNTERS)

    def _find_active_fault(self, at: float) -> Fault | None:
        cause = self._scenario.cause
        if cause == scenarios.CANARY_REQUESTS and at - self._canary_served_at > _AFTERMATH_SECONDS:
            return None
        if cause == scenarios.CANARY_ANSWERS and not self._weight:
            return None
        return next((fault for fault in self._scenario.faults if 0 <= at - fault.start < fault.seconds), None)

    def _answer(self, call: Call) -> None:
        is_canary, chance = call.place < self._weight, self._random.random()
        stable_pod = self._random.choice(_STABLE_PODS)
        request = Request(
            call.at, _CANARY_POD if is_canary else stable_pod, call.path, chance, call.seconds, call.status
        )
        self._canary_served_at = call.at if is_canary else self._canary_served_at
        fault = self._find_active_fault(call.at)
        if fault is not None and not self._was_active:
            self._outcome.spells.append([])
        self._was_active = fault is not None
        is_exposed = is_canary or self._scenario.cause != scenarios.CANARY_ANSWERS
        if call.status >= 500 or call.seconds > _SLOW_SECONDS:
            self._outcome.usual_harm.append(call.at)
        elif fault is not None and is_exposed and call.status == 200 and chance < fault.share:
            request = request._replace(**_SYMPTOMS[fault.symptom])
            self._outcome.spells[-1].append(call.at + min(request.seconds, _TIMEOUT))
        self._start(request)

    def _start(self, request: Request) -> None:
        counters = self._scenario.counters
        if counters.has_pod_metrics and request.status != _NO_ANSWER:
            self._expect(request.pod, request)
        if request.seconds > _TIMEOUT:
            request = request._replace(seconds=_TIMEOUT, status=_GIVEN_UP)
        if counters.gateway == "undivided":
            self._expect(_RULE, request)
        elif counters.gateway:
            self._expect(_CANARY_SERVICE if request.pod == _CANARY_POD else _STABLE_SERVICE, request)

    def _expect(self, counter: Counter, request: Request) -> None:
        self._number += 1
        heapq.heappush(self._running, (request.at + request.seconds, self._number, counter, request))
