"""What the counters of pods mean, while pods restart, join, end, and cannot be read."""

import pytest

from daemon.detection.sampling import request_readers
from daemon.detection.sampling.request_readers import Measurement, PodReader
from daemon.model.canary import Canary, Workload
from daemon.model.measurements import MeasuredPod, RequestCounters
from daemon.util import errors
from tests.support.builders import samples

_SIDECAR, _APPLICATION = "istio_requests_total", "http_requests_total"


class _Cluster:
    """Implements ``PodClient`` and ``PodMetrics``. ``counters`` are those of the pods that run."""

    def __init__(self) -> None:
        self.counters: dict[str, RequestCounters | None] = {}
        """None: the pod cannot be read."""
        self.lists = 0
        self.problem_of_lists: errors.ExternalError | None = None
        self._reader = PodReader(self, self, gateways=None)

    def serve(self, pod: str, requests: int, failed: int = 0, source: str = _SIDECAR) -> None:
        before = self.counters.get(pod) or RequestCounters()
        self.counters[pod] = RequestCounters(before.requests + requests, before.failed + failed, source=source)

    async def find_pods(self, canary: Canary, workload: Workload | None, *, stable: bool) -> tuple[MeasuredPod, ...]:
        self.lists += 1
        if self.problem_of_lists is not None:
            raise self.problem_of_lists
        return tuple(MeasuredPod(name, ()) for name in self.counters if name.startswith("stable") is stable)

    async def read(self, pod: MeasuredPod) -> RequestCounters:
        found = self.counters.get(pod.name)
        if found is None:
            raise errors.Unavailable("no answer")
        return found

    async def measure(self) -> dict[str, tuple[float, float]] | None:
        """By pod, the requests and failures since the last measurement."""
        found: Measurement | None = await self._reader.measure(samples.canary(), (None, None), 10)
        if found is None:
            return None
        return {pod.pod: (pod.counters.requests, pod.counters.failed) for pod in (*found.canary, *found.stable)}

    def problem(self) -> str:
        return self._reader.problem()


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> _Cluster:
    monkeypatch.setattr(request_readers, "_LIST_AFTER_CHANGE_SECONDS", 0.0)
    monkeypatch.setattr(request_readers, "_LIST_AGAIN_SECONDS", 0.0)
    return _Cluster()


async def _begin(cluster: _Cluster) -> None:
    for pod in ("canary-0", "canary-1", "stable-0", "stable-1", "stable-2", "stable-3"):
        cluster.serve(pod, 1000, 10)
    await _update_pods(cluster)


async def _update_pods(cluster: _Cluster) -> None:
    """Pods are listed beside a measurement, read by the next one, and compared after that."""
    for _ in range(4):
        assert await cluster.measure() is None


def _serve_all(cluster: _Cluster) -> None:
    for pod, counters in cluster.counters.items():
        if counters is not None:
            cluster.serve(pod, 10, 1, counters.source)


async def test_an_interval_has_the_requests_since_the_last_measurement(cluster: _Cluster) -> None:
    await _begin(cluster)
    _serve_all(cluster)
    assert await cluster.measure() == dict.fromkeys(cluster.counters, (10, 1))
    _serve_all(cluster)
    assert await cluster.measure() == dict.fromkeys(cluster.counters, (10, 1))


async def test_requests_before_a_pod_was_first_read_do_not_count(cluster: _Cluster) -> None:
    await _begin(cluster)
    cluster.serve("canary-2", 5000, 5000)
    await _update_pods(cluster)
    _serve_all(cluster)
    assert await cluster.measure() == dict.fromkeys(cluster.counters, (10, 1))


async def test_the_counters_of_a_restarted_pod_begin_at_zero(cluster: _Cluster) -> None:
    await _begin(cluster)
    _serve_all(cluster)
    cluster.counters["canary-0"] = RequestCounters(4, 2, source=_SIDECAR)
    found = await cluster.measure()
    assert found is not None
    assert found["canary-0"] == (4, 2)


async def test_a_pod_that_could_not_be_read_begins_anew(cluster: _Cluster) -> None:
    await _begin(cluster)
    known, cluster.counters["canary-0"] = cluster.counters["canary-0"], None
    _serve_all(cluster)
    found = await cluster.measure()
    assert found is not None
    assert "canary-0" not in found
    cluster.counters["canary-0"] = known
    cluster.serve("canary-0", 500, 500)
    _serve_all(cluster)
    found = await cluster.measure()
    assert found is not None
    assert "canary-0" not in found
    _serve_all(cluster)
    assert await cluster.measure() == dict.fromkeys(cluster.counters, (10, 1))


async def test_an_interval_in_which_much_of_stable_cannot_be_read_does_not_count(cluster: _Cluster) -> None:
    await _begin(cluster)
    cluster.counters |= {"stable-0": None, "stable-1": None}
    _serve_all(cluster)
    assert await cluster.measure() is None


async def test_counters_of_another_source_are_no_difference(cluster: _Cluster) -> None:
    """If the sidecar does not answer, the application's own metrics are read. They count other requests."""
    await _begin(cluster)
    _serve_all(cluster)
    sidecar = cluster.counters["canary-0"]
    cluster.counters["canary-0"] = RequestCounters(9000, 900, source=_APPLICATION)
    found = await cluster.measure()
    assert found is not None
    assert "canary-0" not in found
    _serve_all(cluster)
    found = await cluster.measure()
    assert found is not None
    assert "canary-0" not in found, "its metrics are not those of stable"
    cluster.counters["canary-0"] = sidecar
    _serve_all(cluster)
    found = await cluster.measure()
    assert found is not None
    assert found["canary-0"] == (0.0, 0.0)
    _serve_all(cluster)
    assert await cluster.measure() == dict.fromkeys(cluster.counters, (10, 1))


async def test_versions_without_a_common_source_are_not_compared(cluster: _Cluster) -> None:
    for pod, source in (("canary-0", _APPLICATION), ("stable-0", _SIDECAR)):
        cluster.serve(pod, 1000, 10, source)
    await _update_pods(cluster)
    _serve_all(cluster)
    assert await cluster.measure() is None
    assert cluster.problem() == "different metrics: http_requests_total on canary, istio_requests_total on stable"


async def test_known_pods_are_measured_while_they_cannot_be_listed(
    cluster: _Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    await _begin(cluster)
    cluster.problem_of_lists = errors.Unavailable("the API server is overloaded")
    problems = 0
    for _ in range(4):
        try:
            await cluster.measure()
        except errors.Unavailable:
            problems += 1
    lists = cluster.lists
    assert problems == 1
    _serve_all(cluster)
    assert await cluster.measure() == dict.fromkeys(cluster.counters, (10, 1))
    assert cluster.lists == lists, "the list is repeated after some seconds"
    monkeypatch.setattr(request_readers, "_LIST_AFTER_ERROR_SECONDS", 0.0)
    _serve_all(cluster)
    cluster.problem_of_lists = None
    await cluster.measure()
    assert cluster.lists > lists
