"""`protect` without Prometheus, and the loss of the protection afterwards."""

import json

import pytest
import yaml

from daemon.detection.coverage import checker
from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS
from tests.support.cluster.cli_runner import pullback
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.servers.request_pods import RequestPod, add_pods, served

__all__ = ["pullback"]


@pytest.fixture(autouse=True)
def _check_often(monkeypatch):
    for name in ("_TICK_SECONDS", "_RELEASE_SECONDS", "_AGAIN_SECONDS", "_PODS_START_SECONDS"):
        monkeypatch.setattr(checker, name, 0.2)


async def install(setup):
    config = {"kubernetes": {"namespaces": [setup.namespace]}, "web": {"flagger": {"allow_anonymous": True}}}
    document = {"metadata": {"name": "own"}, "data": {"pullback.yaml": yaml.safe_dump(config)}}
    await setup.create("/api/v1/namespaces/{}/configmaps", document)
    return f"{setup.namespace}/podinfo", "--yes", "--installation", f"{setup.namespace}/own"


async def test_readable_pods_protect_until_they_lose_their_metrics(cluster, setup, pullback, tmp_path):
    canary, stable = RequestPod(25), RequestPod(200)
    await setup.add_canary()
    arguments = await install(setup)
    async with served(canary, stable), running(cluster, tmp_path) as daemon:
        code, out, _ = await pullback("protect", *arguments, "--url", "http://pullback.invalid")
        assert (code, "is not protected: no pod of stable is ready" in out) == (1, True), out
        await add_pods(setup, [canary], [stable])

        async def has_state(state):
            return (
                f'signals="{"requests" * (state == "protected")}",state="{state}"' in (await daemon.get("/metrics"))[1]
            )

        async def read_notices():
            events = (await setup.get("/api/v1/namespaces/{}", "events"))["items"]
            titles = "gets traffic without protection", "cannot be read, and its release waits"
            return [event["message"] for event in events if any(title in event["message"] for title in titles)]

        await eventually(lambda: has_state("protected"))  # after the daemon's next list of pods
        code, out, _ = await pullback("protect", *arguments, "--url", "http://pullback.invalid")
        assert (code, "Protected by requests: Pullback reads http_requests_total" in out) == (0, True), out
        await eventually(lambda: has_state("protected"))
        canary.status = 404
        assert "no pod of canary can be read: pod podinfo-0: HTTP 404" in (await eventually(read_notices))[0]
        await eventually(lambda: has_state("not protected"))
        shown = json.loads((await daemon.get(f"/api/v1/canaries/{arguments[0]}"))[1])
        assert (shown["protection"]["state"], shown["health"]["state"]) == ("not protected", "blocked")
        assert "not protected" in (await pullback("status", arguments[0]))[1]
        assert len(await read_notices()) == 1

        assert (await pullback("unprotect", *arguments))[0] == 0
        assert not (await setup.get(CANARIES, "podinfo"))["metadata"].get("annotations")


async def test_protect_and_doctor_warn_of_one_tag_for_all_builds(cluster, setup, pullback, tmp_path):
    canary, stable = RequestPod(25), RequestPod(200)
    await setup.add_canary()
    arguments, pod = await install(setup), {"containers": [{"name": "app", "image": "podinfo:latest"}]}
    async with served(canary, stable), running(cluster, tmp_path):
        await add_pods(setup, [canary], [stable])
        for name in ("podinfo", "podinfo-primary"):
            await setup.merge(DEPLOYMENTS, name, {"spec": {"template": {"spec": pod}}})
        _, of_protect, _ = await pullback("protect", *arguments, "--url", "http://pullback.invalid")
        _, of_doctor, _ = await pullback("doctor", "--installation", f"{setup.namespace}/own")

    assert "Use a digest, or one tag for each build" in " ".join(of_protect.split())
    assert "the same image, podinfo:latest" in " ".join(of_doctor.split())


async def test_a_dry_run_protects_nothing(cluster, setup, pullback, tmp_path):
    canary, stable = RequestPod(25), RequestPod(200)
    await setup.add_canary()
    arguments = await install(setup)
    async with served(canary, stable), running(cluster, tmp_path, rollback={"dry_run": True}):
        await add_pods(setup, [canary], [stable])
        code, out, _ = await pullback("protect", *arguments, "--url", "http://pullback.invalid")

    assert (code, "is not protected: this is a dry run; remove config.rollback.dry_run" in out) == (1, True), out


async def test_the_webhook_of_another_cluster_rolls_nothing_back(cluster, setup, tmp_path):
    await setup.add_canary(weight=25)
    async with running(cluster, tmp_path, correlation={"external_labels": {"region": "eu"}}) as daemon:
        await daemon.alert(builders.webhook(builders.alert(setup.namespace, region="us")))
        assert await setup.weights() == [75, 25]
        await daemon.alert(builders.webhook(builders.alert(setup.namespace, region="eu")))
        assert await setup.weights() == [100, 0]
