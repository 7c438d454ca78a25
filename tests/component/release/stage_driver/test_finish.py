"""The end of a release by the stage driver: the stable Deployment gets the new version, and the canary scales to 0."""

import asyncio
import datetime
import json
import shlex
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.release.stage_driver import policy
from daemon.util import errors
from tests.support.builders import objects as builders
from tests.support.cluster import discovered_canary
from tests.support.cluster.api import TEST_NAMESPACE, Cluster
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES, CanarySetup
from tests.support.cluster.cli_runner import Pullback
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME, weights_by_rule
from tests.support.cluster.finish_setup import CANARY, STABLE, image, kubelet, phases
from tests.support.cluster.staged_release_setup import REVISIONS

pytestmark = pytest.mark.usefixtures("no_outage")

AT_100 = {"x-canary": {"canary": 100}, "ordinary": {"stable": 0, "canary": 100}}
AFTER_FINISH = {"x-canary": {"stable": 100}, "ordinary": {"stable": 100, "canary": 0}}


@pytest.fixture(autouse=True)
def without_propagation_delay(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(policy, "PROPAGATION_DELAY", datetime.timedelta(seconds=0.5))


def printed_command(text: str, command: str) -> list[str]:
    """Return the arguments of the ``pullback`` command in a text."""
    line = next(one for one in text.splitlines() if f"pullback {command} " in one)
    return shlex.split(line[line.index(f"pullback {command} ") :])[1:]


async def promotion_events(setup: CanarySetup) -> list[str]:
    """Return the events about the promotion."""
    async with setup.http.get(f"/api/v1/namespaces/{setup.namespace}/events") as response:
        messages = [one["message"] for one in (await response.json())["items"]]
    return [one.partition(";")[0] for one in messages if "promoted to" in one]


async def test_finish_deploys_the_canary_version_to_the_stable_deployment(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    await discovered_canary.create_release(setup, weight=100)
    new_image = await image(setup, CANARY)
    opt_in = await weights_by_rule(setup, f"{NAME}-opt-in")
    async with kubelet(cluster, setup) as fake_kubelet, running(cluster, tmp_path, wait=True) as daemon:
        await eventually(lambda: _equals(phases(setup), ["Analysing"]))
        await fake_kubelet.break_next_revision(setup.namespace, STABLE)
        _, out, _ = await pullback("status", NAME, "-n", setup.namespace)
        command = asyncio.ensure_future(pullback(*printed_command(out, "finish"), "--yes"))
        await eventually(lambda: _equals(image(setup, STABLE), new_image))
        await asyncio.sleep(2.5)
        # The new pods of the stable Deployment are not ready, so all requests stay at the canary.
        assert await weights_by_rule(setup) == AT_100
        assert await setup.replicas(CANARY) == 2
        fake_kubelet.heal_pods(setup.namespace, STABLE)

        code, out, err = await command

        assert code == 0, (out, err)
        assert await weights_by_rule(setup) == AFTER_FINISH
        assert await setup.replicas(CANARY) == 0
        assert (await setup.get(DEPLOYMENTS, STABLE))["spec"]["template"]["metadata"]["labels"]["track"] == "stable"
        await eventually(lambda: _equals(phases(setup), ["Promoted"]))
        await eventually(lambda: _equals(promotion_events(setup), [f"{setup.namespace}/{NAME} was promoted to v4"]))

        # During the bake time, an alert leads to a notice with the command that reverts the version.
        alert = builders.alert(setup.namespace, "", deployment=STABLE)
        _, answer = await daemon.alert(builders.webhook(alert))
        assert answer["alerts"][0]["reason"] == "alert-after-promotion"
        message = (await setup.record("Failed"))["status"]["message"]
        assert printed_command(message, "revert") == ["revert", NAME, "-n", setup.namespace]

        # The next revision gets pods and the requests of its opt-in rule, but no other requests.
        next_version = discovered_canary.workload(setup.namespace, "canary", "v5")
        await setup.merge(DEPLOYMENTS, CANARY, {"spec": {"template": next_version["spec"]["template"]}})
        await eventually(lambda: _equals(setup.replicas(CANARY), 2))
        await eventually(lambda: _equals(weights_by_rule(setup, f"{NAME}-opt-in"), opt_in))
        assert (await weights_by_rule(setup))["ordinary"] == {"stable": 100, "canary": 0}


async def test_with_the_stage_driver_a_new_image_in_the_stable_deployment_finishes_the_release(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """The test changes the image as Helm or ``kubectl set image`` does."""
    await discovered_canary.create_release(setup, weight=100, stage_driver="true")
    async with kubelet(cluster, setup), running(cluster, tmp_path, wait=True):
        await eventually(lambda: _equals(phases(setup), ["Analysing"]))
        new_image = (await setup.get(DEPLOYMENTS, CANARY))["spec"]["template"]["spec"]["containers"]
        await setup.merge(DEPLOYMENTS, STABLE, {"spec": {"template": {"spec": {"containers": new_image}}}})
        await eventually(lambda: _equals(setup.replicas(CANARY), 0))
        assert await weights_by_rule(setup) == AFTER_FINISH


async def test_a_finished_canary_with_pods_is_no_new_release_after_a_revert(cluster, setup, tmp_path, pullback):
    """Behind Traefik, the canary keeps its pods. Here, a deployment gives them back."""
    canary = NAME, "-n", setup.namespace
    await discovered_canary.create_release(setup, weight=100, stage_driver="true")
    async with kubelet(cluster, setup), running(cluster, tmp_path, wait=True):
        await eventually(lambda: _equals(phases(setup), ["Analysing"]))
        assert (await pullback("finish", *canary, "--yes"))[0] == 0
        await eventually(lambda: _equals(phases(setup), ["Promoted"]))
        await setup.merge(DEPLOYMENTS, CANARY, {"spec": {"replicas": 2}})
        assert (await pullback("revert", *canary, "--yes"))[0] == 0
        await eventually(lambda: _equals(phases(setup), ["Reverted"]))
        _, status, _ = await pullback("status", *canary)
    assert "in analysis" not in status, status
    assert (await setup.replicas(CANARY), await weights_by_rule(setup)) == (2, AFTER_FINISH)


async def _has_released_its_fields(setup):
    return all(one["manager"] != "pullback" for one in (await setup.get(ROUTES, NAME))["metadata"]["managedFields"])


async def test_the_canary_keeps_its_pods_while_a_late_watch_hides_a_route_to_it(emulator, tmp_path, monkeypatch):
    """A deployment writes the routes again during the propagation delay."""
    monkeypatch.setattr(policy, "PROPAGATION_DELAY", datetime.timedelta(seconds=5))
    cluster = Cluster(emulator.kubeconfig(tmp_path / "kubeconfig"), emulator.url, emulator)
    async with aiohttp.ClientSession(emulator.url) as http:
        setup = CanarySetup(http, TEST_NAMESPACE)
        await discovered_canary.create_release(setup, weight=100, stage_driver="true")
        async with kubelet(cluster, setup), running(cluster, tmp_path, wait=True):
            await eventually(lambda: _equals(phases(setup), ["Analysing"]))
            containers = (await setup.get(DEPLOYMENTS, CANARY))["spec"]["template"]["spec"]["containers"]
            await setup.merge(DEPLOYMENTS, STABLE, {"spec": {"template": {"spec": {"containers": containers}}}})
            await eventually(lambda: _equals(weights_by_rule(setup), AFTER_FINISH))
            await eventually(lambda: _has_released_its_fields(setup))  # that reads the route
            emulator.faults.freeze_watches("virtualservices")
            reopened = discovered_canary.routes(setup.namespace, 100)["spec"]
            await setup.merge(ROUTES, NAME, {"spec": reopened}, manager="helm")

            await eventually(lambda: _equals(setup.replicas(CANARY), 0))
            assert await weights_by_rule(setup) == AFTER_FINISH


@pytest.mark.parametrize("has_alert", [True, False])
async def test_a_bad_version_is_reverted_while_the_stable_deployment_takes_it_over(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback, has_alert: bool
) -> None:
    """To send the requests to the stable Deployment would not help, because it gets the same version."""
    await discovered_canary.create_release(setup, weight=100)
    old_image = await image(setup, STABLE)
    async with kubelet(cluster, setup) as fake_kubelet, running(cluster, tmp_path, wait=True) as daemon:
        await eventually(lambda: _equals(phases(setup), ["Analysing"]))
        await fake_kubelet.break_next_revision(setup.namespace, STABLE)
        code, _, err = await pullback("finish", NAME, "-n", setup.namespace, "--yes", "--wait", "0")
        assert code == 0, err
        command = ["revert", NAME, "-n", setup.namespace]
        if has_alert:
            _, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace, NAME)))
            assert answer["alerts"][0]["reason"] == "promotion-in-progress", answer
            assert await weights_by_rule(setup) == AT_100
            assert printed_command((await setup.record("Escalated"))["status"]["message"], "revert") == command

        code, out, err = await pullback(*command, "--yes")

        assert code == 0, (out, err)
        assert await image(setup, STABLE) == old_image
        await setup.record("Proved")
        assert await weights_by_rule(setup) == AFTER_FINISH


async def remove_canary(setup: CanarySetup, stable_image: str) -> None:
    """Write and delete objects in the order of ``helm upgrade --set canary.enabled=false --set image.tag=...``."""
    containers = (await setup.get(DEPLOYMENTS, STABLE))["spec"]["template"]["spec"]["containers"]
    changed = {"spec": {"template": {"spec": {"containers": [{**containers[0], "image": stable_image}]}}}}
    await setup.merge(DEPLOYMENTS, STABLE, changed)
    await setup.merge(ROUTES, NAME, {"spec": {"http": [{"route": [discovered_canary.to("stable")]}]}})
    await setup.delete(ROUTES, f"{NAME}-opt-in")
    await setup.delete(DEPLOYMENTS, CANARY)


async def release_again(setup: CanarySetup) -> None:
    """Deploy the removed canary again, and wait until its version is analysed."""
    async with setup.http.get(REVISIONS.format(setup.namespace)) as response:
        (revision,) = (await response.json())["items"]
    # Two analyses of one version have some time between them.
    earlier = {"status": {"startedAt": builders.ago(minutes=5)}}
    await setup.merge(REVISIONS, f"{revision['metadata']['name']}/status", earlier)
    await setup.create(DEPLOYMENTS, discovered_canary.workload(setup.namespace, "canary", "v4"))
    await setup.merge(ROUTES, NAME, {"spec": discovered_canary.routes(setup.namespace, 5)["spec"]})
    await eventually(lambda: _equals(phases(setup), ["Analysing"]))


@pytest.mark.parametrize("is_running", [True, False], ids=["with the daemon", "while the daemon is stopped"])
async def test_one_deployment_promotes_the_version_and_removes_the_canary(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback, is_running: bool
) -> None:
    await discovered_canary.create_release(setup, weight=50)
    old_image, new_image = await image(setup, STABLE), await image(setup, CANARY)
    promotion = [f"{setup.namespace}/{NAME} was promoted to v4"]
    async with kubelet(cluster, setup):
        async with running(cluster, tmp_path, wait=True):
            await eventually(lambda: _equals(phases(setup), ["Analysing"]))
            if is_running:
                await remove_canary(setup, new_image)
                await eventually(lambda: _equals(promotion_events(setup), promotion))
        if not is_running:
            await remove_canary(setup, new_image)
        async with running(cluster, tmp_path, wait=True) as daemon:
            await eventually(lambda: _equals(phases(setup), ["Promoted"]))
            await eventually(lambda: _equals(promotion_events(setup), promotion))
            alert = builders.alert(setup.namespace, "", deployment=STABLE)
            _, answer = await daemon.alert(builders.webhook(alert))
            assert answer["alerts"][0]["reason"] == "alert-after-promotion"
            message = (await setup.record("Failed"))["status"]["message"]

            code, out, err = await pullback(*printed_command(message, "revert"), "--yes")

            assert code == 0, (out, err)
            assert await image(setup, STABLE) == old_image
            await eventually(lambda: _equals(phases(setup), ["Reverted"]))
            _, out, _ = await pullback("status", NAME, "-n", setup.namespace, "-o", "json")
            (canary,) = json.loads(out)["canaries"]
            assert (canary["health"]["state"], canary["next"]) == ("idle", None)
            code, _, err = await pullback("promote", NAME, "-n", setup.namespace, "--weight", "5")
            assert (code, "the last release has removed the canary" in err) == (1, True)
            await release_again(setup)
    assert await promotion_events(setup) == promotion


@pytest.mark.parametrize("is_rolled_back", [False, True])
async def test_a_release_is_cancelled_if_the_canary_is_removed_and_the_stable_version_stays(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback, is_rolled_back: bool
) -> None:
    await discovered_canary.create_release(setup, weight=50)
    async with kubelet(cluster, setup), running(cluster, tmp_path, wait=True) as daemon:
        await eventually(lambda: _equals(phases(setup), ["Analysing"]))
        if is_rolled_back:
            await daemon.alert(builders.webhook(builders.alert(setup.namespace, NAME)))
            await setup.record("Proved")
        await remove_canary(setup, await image(setup, STABLE))
        await eventually(lambda: _equals(phases(setup), ["Cancelled"]))
        assert (await pullback("status", "-n", setup.namespace))[1].startswith("no canaries")
        assert await promotion_events(setup) == []
        if not is_rolled_back:
            await release_again(setup)


async def test_finish_repeats_a_write_with_a_conflict(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The daemon can write the same route at this moment, for example to give up its fields."""
    await discovered_canary.create_release(setup, weight=100)
    annotate = KubernetesCanaryClient.annotate
    conflicts: list[bool] = []

    async def conflict_first(self: KubernetesCanaryClient, *arguments: Any) -> Any:
        if not conflicts:
            conflicts.append(True)
            raise errors.Conflict("the object has been modified")
        return await annotate(self, *arguments)

    monkeypatch.setattr(KubernetesCanaryClient, "annotate", conflict_first)
    async with kubelet(cluster, setup), running(cluster, tmp_path, wait=True):
        await eventually(lambda: _equals(phases(setup), ["Analysing"]))
        code, out, err = await pullback("finish", NAME, "-n", setup.namespace, "--yes")
    assert (code, conflicts) == (0, [True]), (out, err)


async def test_finish_deploys_a_changed_configuration(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, pullback: Pullback
) -> None:
    """Both versions have the same image, and the canary has another environment variable."""
    await discovered_canary.create_release(setup, weight=100)
    containers = (await setup.get(DEPLOYMENTS, STABLE))["spec"]["template"]["spec"]["containers"]
    changed = [{**containers[0], "env": [{"name": "MODE", "value": "new"}]}]
    await setup.merge(DEPLOYMENTS, CANARY, {"spec": {"template": {"spec": {"containers": changed}}}})
    async with kubelet(cluster, setup), running(cluster, tmp_path, wait=True):
        await eventually(lambda: _equals(phases(setup), ["Analysing"]))
        code, out, err = await pullback("finish", NAME, "-n", setup.namespace, "--yes")
        assert code == 0, (out, err)
        assert (await setup.get(DEPLOYMENTS, STABLE))["spec"]["template"]["spec"]["containers"] == changed
        assert await weights_by_rule(setup) == AFTER_FINISH


async def test_finish_needs_a_canary_weight_of_100_percent(setup: CanarySetup, pullback: Pullback) -> None:
    await discovered_canary.create_release(setup, weight=25)
    code, out, err = await pullback("finish", NAME, "-n", setup.namespace, "--yes")
    assert (code, out) == (1, "")
    assert "the canary is at 25%, and finish needs 100%" in err
    assert (await setup.get(ROUTES, NAME))["metadata"].get("annotations") in (None, {})
    assert (await image(setup, STABLE)).endswith("v3")


async def _equals(value: object, expected: object) -> bool:
    return bool(await value == expected)  # type: ignore[misc]
