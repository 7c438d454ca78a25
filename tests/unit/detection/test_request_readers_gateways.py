"""When the counters of gateways are used for a canary, and what they mean."""

import pytest

from daemon.detection.sampling import request_readers
from daemon.detection.sampling.gateway_reader import GatewayReader, is_undivided, separate_services
from daemon.detection.sampling.request_readers import Measurement, PodReader
from daemon.detection.sampling.route_coverage import Coverage
from daemon.model.canary import Canary, ReportedTraffic, Workload
from daemon.model.measurements import MeasuredPod, RequestCounters
from daemon.model.route import Backend, CanaryBackends, Service
from daemon.traffic.routing import routes
from daemon.util import errors
from tests.support.builders import samples

_SERVICES = {"canary": ("shop", "podinfo-canary"), "stable": ("shop", "podinfo-primary")}


class _Cluster:
    """One pod of each version, and gateways that send requests to them."""

    def __init__(self, *gateways: str, reads_pods: bool = True) -> None:
        self.pods: dict[str, RequestCounters | None] = {"canary": RequestCounters(), "stable": RequestCounters()}
        """None: the pod cannot be read."""
        self.gateways: dict[str, dict[Service, RequestCounters]] = {name: {} for name in gateways}
        self._gateways = GatewayReader(self._find_gateways, self._read_gateway)
        self.reader = PodReader(self if reads_pods else None, self, self._gateways)

    async def find_pods(self, canary: Canary, workload: Workload | None, *, stable: bool) -> tuple[MeasuredPod, ...]:
        return (MeasuredPod("stable" if stable else "canary", ()),)

    async def read(self, pod: MeasuredPod) -> RequestCounters:
        found = self.pods[pod.name]
        if found is None:
            raise errors.Unavailable("connection refused")
        return found

    async def _find_gateways(self) -> tuple[MeasuredPod, ...]:
        return tuple(MeasuredPod(name, ()) for name in self.gateways)

    async def _read_gateway(self, pod: MeasuredPod) -> dict[Service, RequestCounters]:
        return dict(self.gateways[pod.name])

    def serve(self, version: str, requests: int, failed: int = 0, *, gateway: str = "") -> None:
        """Requests to a pod. With ``gateway``, they come through it."""
        pod = self.pods[version]
        if pod is not None:
            self.pods[version] = RequestCounters(pod.requests + requests, pod.failed + failed)
        if gateway:
            service = _SERVICES[version]
            before = self.gateways[gateway].get(service, RequestCounters())
            self.gateways[gateway][service] = RequestCounters(before.requests + requests, before.failed + failed)

    async def measure(self) -> Measurement | None:
        await self._gateways.find()
        await self._gateways.read()
        return await self.reader.measure(samples.canary(), (None, None), 10)


def _numbers(found: Measurement | None) -> tuple[float, float, float, float] | None:
    """Requests and failures of canary and stable at the gateways."""
    if found is None or found.gateway is None:
        return None
    canary, stable = found.gateway.canary, found.gateway.stable
    return canary.requests, canary.failed, stable.requests, stable.failed


@pytest.fixture(autouse=True)
def _list_pods_always(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(request_readers, "_LIST_AFTER_CHANGE_SECONDS", 0.0)


@pytest.mark.parametrize(
    ("kind", "spec", "has_stable_rule", "applies"),
    [
        ("TraefikService", {}, False, True),
        ("TraefikService", {}, True, False),
        ("TraefikService", {"weighted": {"sticky": {"cookie": {}}}}, False, False),
        ("HTTPRoute", {}, False, False),
    ],
)
async def test_only_traefik_certainly_applies_the_weight_itself(kind, spec, has_stable_rule, applies):
    cluster, document = _Cluster("gateway-0"), {"metadata": {"namespace": "shop", "name": "podinfo"}, "spec": spec}
    cluster.reader.gateways.routes = [routes.parse(kind, document, "cluster.local")]
    cluster.reader.gateways.coverage = Coverage(has_stable_rule=has_stable_rule)
    await cluster.measure()
    cluster.serve("canary", 10)
    cluster.serve("stable", 90, gateway="gateway-0")
    assert (await cluster.measure()).gateway.applies_weight is applies


async def test_requests_to_a_crashed_pod_count_as_failures_of_the_canary() -> None:
    cluster = _Cluster("gateway-0")
    await cluster.measure()
    cluster.serve("canary", 10, gateway="gateway-0")
    cluster.serve("stable", 90, 1, gateway="gateway-0")
    assert _numbers(await cluster.measure()) == (10, 0, 90, 1)
    cluster.pods["canary"] = None
    cluster.serve("canary", 8, 8, gateway="gateway-0")
    cluster.serve("stable", 80, gateway="gateway-0")
    assert _numbers(await cluster.measure()) == (8, 8, 80, 0)
    assert cluster.reader.problem() == ""


async def test_pods_without_metrics_are_compared_by_the_gateways() -> None:
    for reads_pods in (True, False):
        cluster = _Cluster("gateway-0", reads_pods=reads_pods)
        cluster.pods = {"canary": None, "stable": None}
        await cluster.measure()
        assert cluster.reader.problem()
        cluster.serve("canary", 10, 2, gateway="gateway-0")
        cluster.serve("stable", 90, gateway="gateway-0")
        assert _numbers(await cluster.measure()) == (10, 2, 90, 0)


async def test_both_sources_are_used_if_most_requests_do_not_come_through_a_gateway() -> None:
    cluster = _Cluster("gateway-0")
    await cluster.measure()
    for version in ("canary", "stable"):
        cluster.serve(version, 10, gateway="gateway-0")
        cluster.serve(version, 90)
    found = await cluster.measure()
    assert found is not None
    assert _numbers(found) == (10, 0, 10, 0)
    assert found.requests == (100, 100)


async def test_gateways_are_not_used_while_other_namespaces_can_cause_failures_there() -> None:
    cluster = _Cluster("gateway-0")
    cluster.reader.trusts_gateways = False
    await cluster.measure()
    for version in ("canary", "stable"):
        cluster.serve(version, 10, gateway="gateway-0")
    found = await cluster.measure()
    assert found is not None
    assert found.gateway is None


async def test_a_restarted_or_new_gateway_counts_from_its_first_read() -> None:
    cluster = _Cluster("gateway-0", "gateway-1")
    for gateway in cluster.gateways:
        cluster.serve("canary", 1000, 1000, gateway=gateway)
        cluster.serve("stable", 1000, gateway=gateway)
    await cluster.measure()
    cluster.gateways["gateway-0"] = {
        _SERVICES["canary"]: RequestCounters(50, 50),
        _SERVICES["stable"]: RequestCounters(50),
    }
    cluster.gateways["gateway-2"] = dict(cluster.gateways["gateway-1"])
    for version in ("canary", "stable"):
        cluster.serve(version, 10, gateway="gateway-1")
    assert _numbers(await cluster.measure()) == (10, 0, 10, 0)
    for gateway in cluster.gateways:
        for version in ("canary", "stable"):
            cluster.serve(version, 10, gateway=gateway)
    assert _numbers(await cluster.measure()) == (30, 0, 30, 0)


def test_versions_with_one_service_cannot_be_told_apart() -> None:
    assert separate_services(samples.canary()) == (
        frozenset({("shop", "podinfo-canary")}), frozenset({("shop", "podinfo-primary"), ("shop", "podinfo")}),
    )  # fmt: skip
    canary, stable = (frozenset({Backend("shop", "podinfo", subset)}) for subset in ("v2", "v1"))
    backends = CanaryBackends("shop", canary, stable, frozenset({("shop", "podinfo")}))
    assert separate_services(samples.canary(explicit_backends=backends)) is None


@pytest.mark.parametrize("is_routed", [False, True])
def test_without_a_router_the_gateway_cannot_tell_the_versions_apart(is_routed):
    assert is_undivided(samples.canary(traffic=ReportedTraffic(25, is_routed=is_routed))) is not is_routed
