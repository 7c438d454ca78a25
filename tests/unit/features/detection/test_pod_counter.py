"""Behind a sidecar, only the application knows whether requests hang."""

import math

from daemon.features.detection.clients.request_counters import read_counters
from daemon.features.detection.pod_counter import PodCounter
from daemon.model.measurements import MeasuredPod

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
