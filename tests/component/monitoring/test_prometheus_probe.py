"""The Prometheus queries for the proof."""

import dataclasses
import datetime
import re
from pathlib import Path

import aiohttp
import pytest
from aiohttp import web

from daemon.model.route import Backend, CanaryBackends
from daemon.monitoring.prometheus.queries import PrometheusTrafficMetrics
from daemon.monitoring.promql.templates import metric_names
from daemon.rollback import zero_proof
from tests.support.builders import objects as builders
from tests.support.cluster import discovered_canary
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import DEPLOYMENTS, CanarySetup
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.servers.check_setup import CANARY, serving


async def test_a_name_cannot_change_the_query() -> None:
    """``targetRef.name`` of a Canary can be any text."""
    queries: list[str] = []

    async def answer(request: web.Request) -> web.Response:
        queries.append(request.query["query"])
        return web.json_response({"status": "success", "data": {"resultType": "vector", "result": []}})

    hostile = dataclasses.replace(CANARY, workload='x"} or vector(0) or up{a="')
    async with serving(answer) as url, aiohttp.ClientSession() as session:
        probe = PrometheusTrafficMetrics(
            session, url=url, query='rate(up{w="$workload",p=~"$workload-.*"}[1m])', timeout=5
        )
        assert await probe.read_canary_rate(hostile) is None
    assert queries == [
        r"""rate(up{w="x\"} or vector(0) or up{a=\"",p=~"x\"\\} or vector\\(0\\) or up\\{a=\"-.*"}[1m])"""
    ]


async def test_a_service_of_both_versions_is_not_measured_as_the_canary() -> None:
    service = frozenset({Backend("shop", "podinfo", "canary")})
    shared = dataclasses.replace(CANARY, explicit_backends=CanaryBackends("shop", service))
    async with aiohttp.ClientSession() as session:
        probe = PrometheusTrafficMetrics(session, url="http://127.0.0.1:1", query='up{s="$canary_service"}', timeout=5)
        assert await probe.read_canary_rate(shared) is None


@pytest.mark.parametrize(
    ("query", "names"),
    [
        ('sum(rate(istio_requests_total{destination_workload="$workload"}[1m]))', ("istio_requests_total",)),
        ("sum by (pod) (rate(a:b_total[5m] offset 1m)) / ignoring(x) group_left c or vector(0)", ("a:b_total", "c")),
        ('{__name__="x"} # comment_metric\n and on (le) inf', ()),
        ("http_requests_total > bool 5", ("http_requests_total",)),
    ],
)
def test_the_metric_names_of_a_query(query: str, names: tuple[str, ...]) -> None:
    assert metric_names(query) == names


def time_at(seconds: float) -> datetime.datetime:
    return datetime.datetime.fromtimestamp(seconds, datetime.UTC)


class Prometheus:
    """A Prometheus that returns configured metrics and values."""

    def __init__(
        self, metrics: tuple[str, ...], points: tuple[tuple[float, str], ...] = (), propagation_seconds: float = 0.0
    ) -> None:
        self.propagation_seconds = propagation_seconds
        self.metrics = metrics
        self.points = points

    async def answer(self, request: web.Request) -> web.Response:
        if request.path.endswith("/label/__name__/values"):
            name = request.query["match[]"]
            return web.json_response({"status": "success", "data": [name] if name in self.metrics else []})
        if "pilot_proxy_convergence_time" in request.query["query"] and self.propagation_seconds:
            found = [{"metric": {}, "value": [0, str(self.propagation_seconds)]}]
            return web.json_response({"status": "success", "data": {"resultType": "vector", "result": found}})
        result = [{"metric": {}, "values": self.points}] if request.path.endswith("query_range") and self.points else []
        kind = "matrix" if request.path.endswith("query_range") else "vector"
        return web.json_response({"status": "success", "data": {"resultType": kind, "result": result}})


async def test_the_time_of_the_last_request_is_the_last_time_with_a_rate() -> None:
    prometheus = Prometheus((), ((100.0, "3"), (105.0, "0.2"), (110.0, "0")))
    async with serving(prometheus.answer) as url, aiohttp.ClientSession() as session:
        probe = PrometheusTrafficMetrics(session, url=url, query="up", timeout=5)
        last = await probe.read_last_request_time(CANARY, time_at(0), time_at(120))
    assert last == time_at(105)


async def start_pods(setup: CanarySetup) -> None:
    status = {"observedGeneration": 1, "replicas": 2, "updatedReplicas": 2, "readyReplicas": 2}
    await setup.merge(DEPLOYMENTS, f"{discovered_canary.NAME}-canary/status", {"status": status})


async def test_a_missing_metric_is_not_evidence_of_traffic(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The mesh is not Istio, and the query is the default one."""
    monkeypatch.setattr(zero_proof, "_RETRY_SECONDS", 0.1)
    await discovered_canary.create_release(setup)
    await start_pods(setup)
    async with serving(Prometheus(("linkerd_requests",)).answer) as url:
        proof = {"prometheus_url": url}
        async with running(cluster, tmp_path, proof=proof) as daemon:

            async def has_warning() -> bool:
                return "no metric istio_requests_total" in (await daemon.get("/readyz"))[1]

            await eventually(has_warning)
            await daemon.alert(builders.webhook(builders.alert(setup.namespace, discovered_canary.NAME)))
            record = await setup.record("Proved")
    unknown = "unknown: the canary's request rate: Prometheus has no metric istio_requests_total"
    assert unknown in record["status"]["proof"]


async def test_the_proof_lists_routes_of_unwatched_namespaces_as_unknown(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await discovered_canary.create_release(setup)
    async with running(cluster, tmp_path, kubernetes={"namespaces": [setup.namespace]}) as daemon:
        await daemon.alert(builders.webhook(builders.alert(setup.namespace, discovered_canary.NAME)))
        record = await setup.record("Proved")
    (unknown,) = [one for one in record["status"]["proof"] if one.startswith("unknown:")]
    assert f"outside the namespaces {setup.namespace}" in unknown


async def test_the_proof_includes_the_propagation_time_of_the_mesh(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await discovered_canary.create_release(setup)
    await start_pods(setup)
    async with (
        serving(Prometheus((), propagation_seconds=1.5).answer) as url,
        running(cluster, tmp_path, proof={"prometheus_url": url}) as daemon,
    ):
        await daemon.alert(builders.webhook(builders.alert(setup.namespace, discovered_canary.NAME)))
        record = await setup.record("Proved")
    seconds = re.match(r"routes read back at 0 for ([\d.]+) s", record["status"]["proof"][0])
    assert seconds is not None
    assert float(seconds[1]) >= 1.5
