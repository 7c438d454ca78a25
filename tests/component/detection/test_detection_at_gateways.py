"""Gateways count requests that reach no pod. The daemon reads them in the namespace that the administrator names."""

import contextlib
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from pathlib import Path

from aiohttp import web

from daemon.kubernetes.client import KubernetesClient
from daemon.setup.doctor import analysis
from daemon.setup.doctor.examination import FindingSeverity
from tests.support.cluster.api import Cluster, new_namespace
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.daemon_runner import configuration, eventually, running
from tests.support.servers.request_pods import PODS, RequestPod, add_pods, served

_LABELS = {"istio": "ingressgateway"}
_GATEWAY, _PRETENDER = "127.0.0.1", "::ffff:127.0.0.1"


@dataclass
class _Gateway:
    """Serves the metrics of an Istio gateway under two forms of the loopback address. Under the form that the
    pretender uses, it reports that every request to the canary fails."""

    canary: RequestPod
    stable: RequestPod
    namespace: str
    port: int = 0
    readers: set[str] = field(default_factory=set)

    async def answer(self, request: web.Request) -> web.Response:
        self.readers.add(str(request.url.host))
        lines = []
        for name, pod in (("podinfo-canary", self.canary), ("podinfo-primary", self.stable)):
            requests, failed = pod.count()
            if request.url.host != _GATEWAY and pod is self.canary:
                requests, failed = requests * 10, requests * 10
            for code, count in (("200", requests - failed), ("503", failed)):
                lines.append(
                    f'istio_requests_total{{reporter="source",destination_service="{name}.{self.namespace}.svc.cluster'
                    f'.local",destination_service_name="{name}",response_code="{code}"}} {count}'
                )
        return web.Response(text="\n".join(lines))


@contextlib.asynccontextmanager
async def _served(gateway: _Gateway) -> AsyncIterator[None]:
    application = web.Application()
    application.router.add_get("/stats/prometheus", gateway.answer)
    runner = web.AppRunner(application, access_log=None)
    await runner.setup()
    try:
        await web.TCPSite(runner, _GATEWAY, 0).start()
        gateway.port = runner.addresses[0][1]
        yield
    finally:
        await runner.cleanup()


async def _add_gateway_pod(setup: CanarySetup, namespace: str, address: str) -> None:
    other = CanarySetup(setup.http, namespace)
    # An ingress controller often has the network of its node.
    spec = {"hostNetwork": True, "containers": [{"name": "istio-proxy", "image": "proxy"}]}
    await other.create(PODS, {"metadata": {"name": "gateway", "labels": _LABELS}, "spec": spec})
    await other.merge(PODS, "gateway/status", {"status": {"phase": "Running", "podIP": address}})


async def test_requests_to_a_crashed_canary_are_failures_and_pods_that_pretend_to_be_a_gateway_do_not_count(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    canary, stable = RequestPod(50), RequestPod(200)
    gateway = _Gateway(RequestPod(50), RequestPod(200), setup.namespace)
    async with served(canary, stable), _served(gateway), new_namespace(cluster) as infrastructure:
        await setup.add_canary()
        await add_pods(setup, [canary], [stable])
        await _add_gateway_pod(setup, infrastructure, _GATEWAY)
        await _add_gateway_pod(setup, setup.namespace, _PRETENDER)
        configured = {
            "warm_up": 0.1, "interval": 0.2, "mode": "act", "strike_duration": 0,
            "gateways": [{"namespace": infrastructure, "labels": _LABELS, "port": gateway.port}],
        }  # fmt: skip
        async with running(cluster, tmp_path, detection=configured) as daemon:

            async def measured() -> bool:
                _, body = await daemon.get(f"/api/v1/canaries/{setup.namespace}/podinfo")
                return "no finding" in body

            await eventually(measured)
            assert await setup.records() == []
            canary.status = 503
            gateway.canary.set_errors(1.0)
            record = await setup.record("Proved")
            assert record["spec"]["trigger"] == "Detection"
            assert await setup.weights() == [100, 0]
            assert gateway.readers == {_GATEWAY}


async def test_doctor_says_whether_the_gateways_can_be_read(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    gateway = _Gateway(RequestPod(50), RequestPod(450), setup.namespace)
    async with _served(gateway), new_namespace(cluster) as infrastructure:
        await setup.add_canary()
        await add_pods(setup, [], [])
        configured = configuration(
            cluster.kubeconfig, tmp_path, kubernetes={"namespaces": [setup.namespace]},
            detection={"gateways": [{"namespace": infrastructure, "labels": _LABELS, "port": gateway.port}]},
        )  # fmt: skip
        async with await KubernetesClient.connect(kubeconfig=cluster.kubeconfig, context=None, timeout=10.0) as client:
            missing, pods = await analysis.examine_detection(configured, client)
            assert (missing.id, missing.severity) == ("detection/gateways", FindingSeverity.WARN)
            assert missing.observed == "no running pod has these labels"
            assert (pods.id, pods.severity) == ("detection/pods", FindingSeverity.WARN)
            await _add_gateway_pod(setup, infrastructure, _GATEWAY)
            found, speed = await analysis.examine_detection(configured, client)
            assert (found.id, found.severity) == ("detection/gateways", FindingSeverity.OK)
            assert found.observed == "pods that can be read: 1; Services that got requests: 2"
            assert (speed.id, speed.severity) == ("detection/speed", FindingSeverity.OK)
            assert speed.observed.startswith("the gateways can be read; ")
