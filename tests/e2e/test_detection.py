"""Pullback finds a failing canary by the counters of its pods and gateways, without Prometheus and Alertmanager."""

import contextlib
import re
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
import yaml
from aiohttp import web

from daemon.sandbox.demo.shop import CANARY, NAMESPACE, NEW
from daemon.sandbox.demo.stack import LoadProfile, Stack, start_stack
from daemon.sandbox.programs.processes import stop
from tests.bench.detection_times import measure_run

pytestmark = pytest.mark.e2e

_MAX_SECONDS = 30.0
"""Alerts take at least so long. ``tests/bench/detection_times.py`` measures the time on an idle machine."""


async def test_a_failing_canary_is_at_zero_before_an_alert_could_fire(tmp_path: Path) -> None:
    async with start_stack(tmp_path, None, print, LoadProfile(detection="act")) as stack:
        took = await measure_run(stack, 0.2)
        print(f"{took:.2f} s from the first failed request to the last request of the canary")
        assert took < _MAX_SECONDS
        (record,) = stack.records()
        assert "requests failed on the canary" in record["spec"]["reason"]
        stack.load.tally.responses.clear()
        await stack.until(lambda: len(stack.load.tally.responses) > 50, "answers of stable")
        assert stack.load.tally.last_response_at(NEW) is None


_CLUSTER_CODE = re.compile(r"envoy_cluster_upstream_rq\{(.*)\} (\d+)")
_LABEL = re.compile(r'(\w+)="([^"]*)"')


@contextlib.asynccontextmanager
async def _istio_metrics(stack: Stack) -> AsyncIterator[int]:
    """The port of a server that returns the counters of Envoy with the name and the labels of an Istio gateway."""

    async def answer(_: web.Request) -> web.Response:
        url = f"{stack.envoy.admin_url}/stats/prometheus?filter=upstream_rq_"
        async with stack.session.get(url) as response:
            found = _CLUSTER_CODE.findall(await response.text())
        lines = []
        for text, count in found:
            labels = dict(_LABEL.findall(text))
            name = labels["envoy_cluster_name"]
            lines.append(
                f'istio_requests_total{{reporter="source",destination_service="{name}.{NAMESPACE}.svc.cluster.local",'
                f'destination_service_name="{name}",response_code="{labels["envoy_response_code"]}"}} {count}'
            )
        return web.Response(text="\n".join(lines))

    application = web.Application()
    application.router.add_get("/stats/prometheus", answer)
    runner = web.AppRunner(application, access_log=None)
    await runner.setup()
    try:
        await web.TCPSite(runner, "127.0.0.1", 0).start()
        yield runner.addresses[0][1]
    finally:
        await runner.cleanup()


async def _add_gateway(stack: Stack, port: int) -> None:
    """The pod of the gateway, and the setting that names it."""
    labels = {"istio": "ingressgateway"}
    stack.api.create(
        {
            "apiVersion": "v1", "kind": "Pod",
            "metadata": {"namespace": "default", "name": "gateway-0", "labels": labels},
            "spec": {"containers": [{"name": "istio-proxy", "image": "registry.example/proxy"}]},
            "status": {"phase": "Running", "podIP": "127.0.0.1"},
        },
        manager="kubelet",
    )  # fmt: skip
    configured = yaml.safe_load(stack.configuration.read_text("utf-8"))
    configured["detection"]["gateways"] = [{"namespace": "default", "labels": labels, "port": port}]
    stack.configuration.write_text(yaml.safe_dump(configured), "utf-8")
    await stack.end_daemon()
    await stack.start_daemon()


async def test_a_canary_whose_only_pod_has_crashed_is_set_to_zero(tmp_path: Path) -> None:
    """Its requests reach no pod, so only the gateway counts them."""
    async with start_stack(tmp_path, None, print, LoadProfile(detection="act")) as stack, _istio_metrics(stack) as port:
        await _add_gateway(stack, port)
        await stack.until(lambda: "no finding" in _measured(stack), "a measurement", within=90.0)
        assert stack.records() == []
        stack.load.tally.responses.clear()
        application = next(child for child in stack.children.running if child.name == f"app-{NEW}")
        stack.children.forget(application)
        await stop(application)
        await stack.until(stack.records, "a rollback")
        await stack.until(lambda: stack.weight() == 0, "weight 0")
        await stack.until(lambda: CANARY not in list(stack.mesh.applied.values())[-1].reachable, "weight 0 in Envoy")
        (record,) = stack.records()
        assert record["spec"]["trigger"] == "Detection"
        assert "requests failed on the canary" in record["spec"]["reason"]


def _measured(stack: Stack) -> str:
    """What the record of the revision says about the measurement."""
    return str(stack.api.list("canaryrevisions", NAMESPACE))
