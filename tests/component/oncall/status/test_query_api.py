"""Read-only HTTP endpoints of the daemon, and its queries to Prometheus."""

import asyncio
import dataclasses
import json
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from aiohttp import web
from prometheus_client.parser import text_string_to_metric_families

from daemon.model.canary import CanaryRef
from daemon.monitoring.prometheus.queries import PrometheusTrafficMetrics
from daemon.util import errors
from tests.support.builders import objects as builders
from tests.support.builders import samples
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually, running
from tests.support.servers.handler_server import HandlerServer


async def read_list(daemon: Daemon, path: str) -> list[Any]:
    status, text = await daemon.get(path)
    assert status == 200, text
    items: list[Any] = json.loads(text)[path.partition("?")[0].rpartition("/")[2]]
    return items


async def test_the_api_returns_canaries_with_phase_weight_and_gates(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path) as daemon:
        (canary,) = await read_list(daemon, f"/api/v1/canaries?namespace={setup.namespace}")
        assert {key: canary[key] for key in ("name", "phase", "revision", "weight", "rollback", "paused")} == {
            "name": "podinfo", "phase": "Progressing", "revision": "7b8cb8dc5d", "weight": 10, "rollback": None,
            "paused": False,
        }  # fmt: skip
        assert canary["gates"]["confirm-traffic-increase"]["reason"] == "open"
        assert canary["routes"][0]["route"] == f"VirtualService {setup.namespace}/podinfo"

        await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
        await setup.record("Proved")
        (canary,) = await read_list(daemon, f"/api/v1/canaries?namespace={setup.namespace}")
        assert (canary["weight"], canary["rollback"]) == (0, "podinfo-7b8cb8dc5d")
        gate = canary["gates"]["confirm-traffic-increase"]
        assert (gate["open"], gate["reason"]) == (False, "rollback-active")
        assert await read_list(daemon, "/api/v1/canaries?namespace=elsewhere") == []


async def test_the_api_returns_rollbacks_with_all_their_times(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path) as daemon:
        await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
        await setup.record("Proved")

        async def proved_rollback() -> Any:
            found = await read_list(daemon, f"/api/v1/rollbacks?namespace={setup.namespace}")
            return found[0] if found and found[0]["phase"] == "Proved" else None

        rollback = await eventually(proved_rollback)
    times = [rollback[name] for name in ("onset", "received", "decided", "zeroed", "proved")]
    assert times == sorted(times)
    assert 0 <= rollback["secondsToZero"] <= rollback["secondsToProof"] < 10
    assert (rollback["canary"], rollback["trigger"], rollback["completed"], rollback["driftCorrections"]) == (
        "podinfo",
        "Alert",
        None,
        0,
    )
    assert [(one["before"], one["after"]) for one in rollback["weights"]] == [(10, 0)]
    assert rollback["proof"]


async def test_metrics_contain_the_rollback_and_no_labels_of_alerts(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path) as daemon:
        await daemon.alert(builders.webhook(builders.alert(setup.namespace, pod="evil-label-value")))
        await daemon.alert(builders.webhook(builders.alert("no-such-namespace", "no-such-canary")))
        await daemon.hook("rollback", builders.hook("no-such-namespace", "no-such-canary"))
        await setup.record("Proved")
        status, text = await daemon.get("/metrics")
    samples = [sample for family in text_string_to_metric_families(text) for sample in family.samples]
    values = {value for sample in samples for value in sample.labels.values()}

    assert status == 200
    assert not {"evil-label-value", "no-such-namespace", "no-such-canary"} & values
    weight = next(sample for sample in samples if sample.name == "pullback_canary_weight"
                  and sample.labels["namespace"] == setup.namespace)  # fmt: skip
    zeroed = next(sample for sample in samples if sample.name == "pullback_rollback_seconds_count"
                  and sample.labels["until"] == "zeroed")  # fmt: skip
    assert (weight.value, zeroed.value) == (0, 1)


async def test_healthz_and_readyz_return_ok(cluster: Cluster, tmp_path: Path) -> None:
    async with running(cluster, tmp_path) as daemon:
        for path in ("/healthz", "/readyz"):

            async def is_ok(path: str = path) -> bool:
                return await daemon.get(path) == (200, "ok\n")

            await eventually(is_ok)  # on a slow machine, a watch or a loop can be late


async def test_the_api_is_not_available_without_configured_credentials(cluster: Cluster, tmp_path: Path) -> None:
    async with (
        running(cluster, tmp_path, web={"dashboard": {}}) as daemon,
        daemon.http.get("/api/v1/canaries") as response,
    ):
        assert response.status == 401
        assert "web.dashboard" in (await response.json())["error"]


# -- traffic in Prometheus

VECTOR = '{"status":"success","data":{"resultType":"vector","result":[%s]}}'

RESPONSES: dict[str, tuple[int, str, float | type[Exception] | None]] = {
    "a rate": (200, VECTOR % '{"metric":{},"value":[1,"2.5"]}', 2.5),
    "two series": (200, VECTOR % '{"value":[1,"2"]},{"value":[1,"0.5"]}', 2.5),
    "zero": (200, VECTOR % '{"value":[1,"0"]}', 0.0),
    "a scalar": (200, '{"status":"success","data":{"resultType":"scalar","result":[1,"3"]}}', 3.0),
    "no series, which is not zero": (200, VECTOR % "", None),
    "an error": (400, '{"status":"error","error":"parse error"}', errors.Rejected),
    "an error with status 200": (200, '{"status":"error","error":"no"}', errors.Rejected),
    "unavailable": (503, "<html>", errors.Unavailable),
    "no JSON": (200, "ok", errors.Unavailable),
    "a list": (200, "[]", errors.Rejected),
    "no data": (200, '{"status":"success"}', errors.Rejected),
    "a matrix": (200, '{"status":"success","data":{"resultType":"matrix","result":[{"values":[]}]}}', errors.Rejected),
    "a word": (200, '{"status":"success","data":{"resultType":"string","result":[1,"x"]}}', errors.Rejected),
    "no number": (200, VECTOR % '{"value":[1,"many"]}', errors.Rejected),
}


@pytest.mark.parametrize("response", RESPONSES)
async def test_a_response_of_prometheus_is_a_rate_no_data_or_an_error(response: str) -> None:
    status, text, expected = RESPONSES[response]
    queries: list[str] = []

    async def answer(request: web.BaseRequest) -> web.Response:
        queries.append(request.query["query"])
        return web.Response(status=status, text=text)

    async with HandlerServer(answer) as server, aiohttp.ClientSession() as session:
        url = server.make_url("/")
        probe = PrometheusTrafficMetrics(session, url=url, query='up{w="$workload",ns="$namespace"}$$', timeout=2)
        if isinstance(expected, type):
            with pytest.raises(expected):
                await probe.read_canary_rate(samples.canary())
        else:
            assert await probe.read_canary_rate(samples.canary()) == expected
    assert queries == ['up{w="podinfo",ns="shop"}$']


async def test_the_query_has_the_namespace_of_the_pods_and_needs_a_workload() -> None:
    """A VirtualService can be in another namespace than its canary.

    Without a workload, the query would match other requests.
    """
    queries: list[str] = []

    async def answer(request: web.BaseRequest) -> web.Response:
        queries.append(request.query["query"])
        return web.Response(text='{"status":"success","data":{"resultType":"scalar","result":[1,"0"]}}')

    canary = samples.discovered(ref=CanaryRef("istio-ingress", "shop"))
    async with HandlerServer(answer) as server, aiohttp.ClientSession() as session:
        probe = PrometheusTrafficMetrics(session, url=server.make_url("/"), query="$workload $namespace", timeout=2)
        assert await probe.read_canary_rate(canary) == 0
        assert await probe.read_canary_rate(dataclasses.replace(canary, workload="")) is None
        probe = PrometheusTrafficMetrics(session, url=server.make_url("/"), query="$service $namespace", timeout=2)
        assert await probe.read_canary_rate(dataclasses.replace(canary, workload="")) == 0
    assert queries == ["podinfo shop", "podinfo shop"]


async def test_an_unreachable_or_slow_prometheus_is_unavailable() -> None:
    async def sleep(_: web.BaseRequest) -> web.Response:
        await asyncio.sleep(5)
        return web.Response()

    async with HandlerServer(sleep) as server, aiohttp.ClientSession() as session:
        for url in (server.make_url(""), "http://127.0.0.1:1"):
            probe = PrometheusTrafficMetrics(session, url=url, query="up", timeout=0.1)
            with pytest.raises(errors.Unavailable):
                await probe.read_canary_rate(samples.canary())
