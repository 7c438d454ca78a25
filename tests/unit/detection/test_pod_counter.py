"""What a pod counts beside the completed requests of users."""

import asyncio
import math

import pytest

from daemon.detection.clients.request_counters import read_counters
from daemon.detection.sampling.pod_counter import PodCounter
from daemon.detection.sampling.version_reader import VersionReader
from daemon.model.measurements import MeasuredPod, RequestCounters
from tests.support.simulation.network import in_virtual_time

POD = MeasuredPod("web", ("sidecar", "merged"), has_sidecar=True)


class Metrics:
    def __init__(self):
        self.requests, self.asked = 0, []

    async def read(self, pod):
        self.asked.append(pod.endpoints[0])
        gauge = "" if pod.has_sidecar else "http_requests_in_flight 40\n"
        return read_counters(
            f'{gauge}istio_requests_total{{reporter="destination",response_code="200"}} {self.requests}'
        )


async def test_the_application_is_asked_only_while_no_request_completes():
    metrics, found = Metrics(), []
    counter = PodCounter(metrics)
    for second in range(10):
        metrics.requests += 10 * (second < 4 or second == 9)
        found.append((await counter.read(POD, second)).in_progress)
    assert found == [math.inf] * 5 + [40] * 4 + [math.inf]
    assert metrics.asked.count("merged") == 2


@pytest.mark.parametrize("counts_probes", [True, False])
async def test_failures_at_low_traffic_are_not_taken_for_probes(counts_probes):
    class WithoutPaths(dict):
        async def read(self, _):
            return read_counters("\n".join(f'http_requests_total{{code="{code}"}} {n}' for code, n in self.items()))

    metrics, pod = WithoutPaths({200: 1, 500: 0}), MeasuredPod("web", (), probe_periods=(10.0, 10.0))
    counter = PodCounter(metrics)
    for second in range(230):
        metrics[200] += counts_probes and second % 10 in {7, 9}
        metrics[500] += second >= 30 and second % 4 == 0
        found = await counter.read(pod, second)
    assert (found.requests, found.failed) == (50, 50)


@pytest.mark.parametrize("seconds", [0.004, 0.3])
@in_virtual_time
async def test_a_second_worker_is_found_although_the_first_accepts_connections_that_arrive_together(seconds):
    class TwoWorkers:
        accepted_at = -math.inf

        async def read(self, _):
            now = asyncio.get_running_loop().time()
            is_first_busy = 0.1 < (now - self.accepted_at) / seconds < 0.9
            if not is_first_busy:
                self.accepted_at = now
            await asyncio.sleep(seconds)
            return RequestCounters(requests=10 if is_first_busy else 30, is_from_application=True)

    pod, counter = MeasuredPod("web", ()), PodCounter(TwoWorkers())
    await counter.read(pod, 0)
    await counter.look_for_workers(pod)
    assert counter.has_workers


@pytest.mark.parametrize(("labels", "requests"), [('code="200",path="/cart"', 900), ('code="200"', 0)])
async def test_earlier_requests_are_those_of_users_only_if_a_label_tells_probes_apart(labels, requests):
    class Idle:
        async def read(self, _):
            return read_counters(f"http_requests_total{{{labels}}} 900")

    reader = VersionReader(Idle())
    reader.set_pods((MeasuredPod("web", ()),))
    reader.counters = await reader.read(1, 1.0)
    assert [one.requests for one in reader.history] == [requests]
