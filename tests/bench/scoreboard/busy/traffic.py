"""Draws the requests of a case as sums, because there are too many for single ones."""

import collections
import functools
import math
import random
import statistics

from daemon.model.measurements import EndpointCounters, Harm, RequestCounters, Status
from tests.bench.scoreboard.busy.cases import APP, PAST, WEIGHTS

ENDPOINTS = {"/": (0.895, 1), "/cart": (0.1, 1), "/export": (0.005, 5)}
"""The share of each, and its duration as a multiple of the usual one."""
BUCKETS = (0.025, 0.1, 0.25, 0.5, 1, 2.5, 5, math.inf)
FAILED = Status("500", Harm.FAILED)


@functools.cache
def shares_within(mean):
    return [statistics.NormalDist(math.log(mean) - 0.125, 0.5).cdf(math.log(limit)) for limit in BUCKETS]


class Traffic:
    """The canary has its share of stable's pods. A slow request is counted when it begins."""

    def __init__(self, case):
        self.case, self.random, self.at = case, random.Random(f"{case} {case.seed}"), {}
        self.weight, self.harmed, self.has_canary, self.is_promoted = 0, 0.0, False, False
        self.sums = collections.defaultdict(lambda: ({name: [0, 0, 0.0] for name in ENDPOINTS}, [0] * len(BUCKETS)))

    def pods(self, service, version, at):
        size = 1 if service != APP else 4 if self.case.rate < 1000 else 8 if self.case.rate < 10_000 else 20
        size *= getattr(self.case.usual, "scale", lambda _: 1)(at)
        if version == "canary":
            size *= max(self.weight, WEIGHTS[0]) / 100 * (self.has_canary and service == APP)
        return [f"{service}-{version}-{number:02}" for number in range(math.ceil(size))]

    def draw(self, mean):
        """Poisson."""
        if mean > 30:
            return round(self.random.gauss(mean, math.sqrt(mean)))
        count = 0
        while (mean := mean - self.random.expovariate(1)) > 0:
            count += 1
        return count

    def choose(self, requests, share):
        return (
            min(requests, self.draw(requests * share)) if share <= 0.5 else requests - self.choose(requests, 1 - share)
        )

    def serve(self, service, now):
        began, self.at[service] = self.at.get(service, -2 * PAST), now
        if now <= began:
            return
        events = [
            (event, overlap / (now - began) * ((self.is_promoted or self.weight / 100) if event.by_weight else 1))
            for event in self.case.events
            if (overlap := min(now, event.start + event.seconds) - max(began, event.start)) > 0
        ]
        share = self.weight / 100 * (service == APP)
        for version, part in (("canary", share), ("primary", 1 - share)):
            for pod in (pods := self.pods(service, version, now) if part else ()):
                names = (pod, f"{service}-canary") if self.is_promoted else (pod,)
                own = [
                    (event, overlap) for event, overlap in events if any(name.startswith(event.pods) for name in names)
                ]
                load, errors, mean = self.case.usual(service, (began + now) / 2, pod)
                self._answer(pod, self.case.rate * load * (now - began) * part / len(pods), errors, mean, own)

    def _answer(self, pod, expected, errors, mean, events):
        endpoints, buckets = self.sums[pod]
        for name, (share, times) in ENDPOINTS.items():
            requests, more, slow, delay = self.draw(expected * share), 0.0, 0.0, 0.0
            for event, part in events:
                if event.endpoint in ("", name):
                    more, slow, delay = more + part * event.errors, slow + part * event.slow, max(delay, event.delay)
            self.harmed += requests * min(1, more + slow)
            late, sums = self.choose(requests, slow) if slow else 0, endpoints[name]
            sums[0] += requests
            sums[1] += self.choose(requests, errors + more)
            for count, seconds in ((requests - late, mean * times), (late, mean * times + delay)):
                if count:
                    sums[2] += seconds * self.random.gammavariate(3.5 * count, 1 / 3.5)
                    luck = self.random.random()
                    for place, within in enumerate(shares_within(round(seconds, 3))):
                        buckets[place] += int(count * within + luck)

    def count(self, prefix, *, by_endpoint=False):
        pods = (
            [self.sums[prefix]] if by_endpoint else [sums for pod, sums in self.sums.items() if pod.startswith(prefix)]
        )
        rows = [(name, *sums) for endpoints, _ in pods for name, sums in endpoints.items()]
        requests, failed, seconds = (sum(row[place] for row in rows) for place in (1, 2, 3))
        endpoints = (EndpointCounters(*row[:3], ((FAILED, row[2]),) * bool(row[2]), row[3]) for row in rows)
        return RequestCounters(
            requests,
            failed,
            tuple(zip(BUCKETS, map(sum, zip(*(buckets for _, buckets in pods), strict=True)), strict=False)),
            "http_requests_total",
            duration=seconds,
            statuses=((FAILED, failed),) * bool(failed),
            endpoints=tuple(endpoints) if by_endpoint else (),
        )
