"""Informers: missing kinds, older API versions, and a limited set of namespaces."""

import copy
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import yaml

from daemon.sandbox.kubernetes_api import KubernetesApi
from tests.support.builders import objects as builders
from tests.support.cluster.api import CRDS, Cluster
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, ROLLBACKS, CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually, running

NAMESPACE = "shop"
ISTIO = CRDS[0] / "virtualservices.networking.istio.io.yaml"
FLAGGER = CRDS[0] / "canaries.flagger.app.yaml"
V1BETA1 = "/apis/networking.istio.io/v1beta1/namespaces/{}/virtualservices"
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"


def only_v1beta1(folder: Path) -> Path:
    """Return the definition of an older Istio."""
    definition = copy.deepcopy(yaml.safe_load(ISTIO.read_text("utf-8")))
    versions: list[dict[str, Any]] = definition["spec"]["versions"]
    definition["spec"]["versions"] = [one | {"storage": True} for one in versions if one["name"] == "v1beta1"]
    path = folder / "virtualservices.yaml"
    path.write_text(yaml.safe_dump(definition), "utf-8")
    return path


async def weights(setup: CanarySetup) -> list[int]:
    route = await setup.get(V1BETA1, "podinfo")
    return [one["weight"] for one in route["spec"]["http"][0]["route"]]


async def test_a_canary_is_rolled_back_with_an_istio_that_serves_only_v1beta1(tmp_path: Path) -> None:
    async with (
        KubernetesApi([only_v1beta1(tmp_path), FLAGGER, CRDS[1]], [NAMESPACE]) as api,
        aiohttp.ClientSession(api.url) as http,
    ):
        setup = CanarySetup(http, NAMESPACE)
        await setup.create(DEPLOYMENTS, builders.deployment(NAMESPACE))
        route = builders.virtual_service(NAMESPACE) | {"apiVersion": "networking.istio.io/v1beta1"}
        await setup.create(V1BETA1, route)
        await setup.create(CANARIES, builders.canary(NAMESPACE))
        await setup.set_status()
        cluster = Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api)
        async with running(cluster, tmp_path) as daemon:
            status, answer = await daemon.alert(builders.webhook(builders.alert(NAMESPACE)))

            assert (status, answer["alerts"][0]["verdict"]) == (200, "ROLL_BACK")
            assert await weights(setup) == [100, 0]
            await setup.record("Proved")


async def test_a_missing_kind_is_logged_once_and_watched_after_its_installation(
    tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    async with KubernetesApi([ISTIO, CRDS[1]], [NAMESPACE]) as api, aiohttp.ClientSession(api.url) as http:
        cluster = Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api)
        log = {"level": "info", "format": "json"}
        # The daemon is ready without the kind, because there are no canaries.
        async with running(cluster, tmp_path, log=log) as daemon:
            alert = builders.webhook(builders.alert(NAMESPACE))
            assert (await daemon.alert(alert))[1]["alerts"][0]["reason"] == "unmatched"
            api.requests.clear()
            definition = yaml.safe_load(FLAGGER.read_text("utf-8"))
            async with http.post(DEFINITIONS, json=definition) as response:
                assert response.status == 201
            await CanarySetup(http, NAMESPACE).add_canary()

            async def is_rolled_back() -> bool:
                return bool((await daemon.alert(alert))[1]["alerts"][0]["verdict"] == "ROLL_BACK")

            await eventually(is_rolled_back)
        absent = [line for line in capfd.readouterr().err.splitlines() if "absent" in line and "canaries" in line]
        assert len(absent) == 1
        # The daemon retries, but not too often.
        assert len(api.requests.matching(verb="list", resource="canaries")) < 40


async def test_only_the_configured_namespaces_are_watched(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    await setup.add_canary()
    alert = builders.webhook(builders.alert(setup.namespace))
    async with running(cluster, tmp_path, kubernetes={"namespaces": ["test"]}) as daemon:
        assert (await evaluate(daemon, alert)) == "unmatched"
    async with running(cluster, tmp_path, kubernetes={"namespaces": ["test", setup.namespace]}) as daemon:
        assert (await evaluate(daemon, alert)) == "alert-fires"
        await setup.record("Proved")


async def evaluate(daemon: Daemon, alert: builders.Json) -> str:
    status, answer = await daemon.alert(alert)
    assert status == 200
    return str(answer["alerts"][0]["reason"])


@pytest.mark.parametrize("received", ["noon", "0001-01-01T00:00:00+14:00", "9999-12-31T23:59:59-14:00"])
async def test_a_record_with_an_invalid_time_does_not_stop_the_daemon(
    received: str, cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary()
    invalid = {
        "apiVersion": "pullback.dev/v1alpha1",
        "kind": "Rollback",
        "metadata": {
            "namespace": setup.namespace,
            "name": "garbled",
            "annotations": {"pullback.dev/received-at": received},
        },
        "spec": {"canaryRef": {"name": "podinfo"}, "reason": "by hand"},
    }
    async with running(cluster, tmp_path) as daemon:
        await setup.create(ROLLBACKS, invalid)

        record = await setup.record("Proved")

        assert record["status"]["revision"] == "7b8cb8dc5d"
        assert (await daemon.get("/healthz"))[0] == 200
    async with running(cluster, tmp_path) as daemon:
        assert (await daemon.get("/readyz"))[0] == 200


async def test_a_role_without_an_optional_route_kind_still_allows_rollbacks(cluster, setup, tmp_path):
    if cluster.emulator is None:
        pytest.skip("needs faults")
    for resource in ("traefikservices", "ingressroutes", "httpproxies"):
        cluster.emulator.faults.fail(403, resource=resource, user_agent="pullback", times=None)
    await setup.add_canary()
    async with running(cluster, tmp_path) as daemon:
        assert (await daemon.alert(builders.webhook(builders.alert(setup.namespace))))[0] == 200
        await setup.wait_for_zero()
