"""The canary weight is a Helm value. After weight 0 in the route, the daemon also updates the Helm release."""

from pathlib import Path
from typing import Any

import pytest

from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster import discovered_canary
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually, running
from tests.support.cluster.discovered_canary import NAME, weights_by_rule
from tests.support.cluster.gitops_setup import wait_for_follow_up
from tests.support.cluster.helm_setup import RELEASE, SECRETS, Helm, chart, decode_release, revisions

EVENTS = "/api/v1/namespaces/{}/events"
ZERO = {"stable": 100, "canary": 0}


@pytest.fixture
def helm(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> Helm:
    """Return a Helm client with the kubeconfig of this cluster."""
    return Helm(cluster.kubeconfig, chart(tmp_path), setup)


async def install(helm: Helm, *, weight: int = 25) -> None:
    """Install a release, and create its second revision with routes of this canary weight."""
    setup = helm.setup
    await setup.create(DEPLOYMENTS, discovered_canary.workload(setup.namespace, "stable", "v3"))
    await setup.create(DEPLOYMENTS, discovered_canary.workload(setup.namespace, "canary", "v4"))
    await setup.create(discovered_canary.RULES, discovered_canary.destination_rule(setup.namespace))
    await helm.install()
    await helm.upgrade({"routes": True, "canary": {"weight": weight}})
    assert (await weights_by_rule(setup))["ordinary"] == {"stable": 100 - weight, "canary": weight}


def follow_up_settings(setup: CanarySetup, **changes: Any) -> Json:
    """Return the group ``follow_ups`` of the settings."""
    return {"helm": {f"{setup.namespace}/{NAME}": {"release": RELEASE}}, **changes}


async def fire(daemon: Daemon, setup: CanarySetup) -> None:
    status, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace, NAME)))
    assert (status, answer["alerts"][0]["verdict"]) == (200, "ROLL_BACK"), answer


async def test_an_upgrade_with_reused_values_leaves_the_canary_at_zero(
    cluster: Cluster, setup: CanarySetup, helm: Helm, tmp_path: Path
) -> None:
    await install(helm, weight=25)
    async with running(cluster, tmp_path, follow_ups=follow_up_settings(setup)) as daemon:
        await fire(daemon, setup)
        entry = await wait_for_follow_up(setup, "Done")
        record = await setup.record("Proved")
        async with daemon.http.get("/api/v1/rollbacks") as response:
            (rollback,) = [one for one in (await response.json())["rollbacks"] if one["namespace"] == setup.namespace]

        async def has_event() -> bool:
            async with setup.http.get(EVENTS.format(setup.namespace)) as response:
                return "FollowedUp" in {one["reason"] for one in (await response.json())["items"]}

        await eventually(has_event)

    assert [(one["kind"], one["state"]) for one in rollback["followUps"]] == [("Helm", "Done")]
    namespace, name = setup.namespace, record["metadata"]["name"]
    assert entry["name"] == f"{namespace}/{RELEASE}"
    assert f"revision 3 of {namespace}/{RELEASE} has canary.weight at 0, was 25" in entry["detail"]
    assert f"VirtualService {NAME}" in entry["detail"]
    assert await helm.history() == [(1, "superseded"), (2, "superseded"), (3, "deployed")]
    assert await helm.description() == f"Pullback set canary.weight to 0 (Rollback {namespace}/{name})"
    assert (await helm.values())["canary"] == {"weight": 0}
    assert "weight: 25" not in await helm.manifest()

    await helm.upgrade({"timeout": "20s"})
    route = (await setup.get(ROUTES, NAME))["spec"]["http"][1]
    assert route["timeout"] == "20s"
    assert (await weights_by_rule(setup))["ordinary"] == ZERO
    assert (await helm.history())[-2:] == [(3, "superseded"), (4, "deployed")]


async def test_without_the_follow_up_an_upgrade_with_reused_values_raises_the_canary(
    setup: CanarySetup, helm: Helm
) -> None:
    """This test shows why the follow-up is necessary."""
    await install(helm, weight=25)
    await setup.merge(ROUTES, NAME, {"spec": discovered_canary.routes(setup.namespace, 0)["spec"]})
    await helm.upgrade({"timeout": "20s"})
    assert (await weights_by_rule(setup))["ordinary"] == {"stable": 75, "canary": 25}


async def test_a_helm_rollback_to_the_new_revision_leaves_the_canary_at_zero(
    cluster: Cluster, setup: CanarySetup, helm: Helm, tmp_path: Path
) -> None:
    """A failed upgrade with --atomic applies the stored manifest of the last revision, and not its values."""
    await install(helm, weight=25)
    async with running(cluster, tmp_path, follow_ups=follow_up_settings(setup)) as daemon:
        await fire(daemon, setup)
        await wait_for_follow_up(setup, "Done")
    await helm.upgrade({"timeout": "20s"})
    await helm.rollback(3)
    route = (await setup.get(ROUTES, NAME))["spec"]["http"][1]
    assert route["timeout"] == "10s"
    assert await weights_by_rule(setup) == {"x-canary": {"stable": 100}, "ordinary": ZERO}


async def test_the_new_revision_has_all_fields_of_a_helm_revision(
    cluster: Cluster, setup: CanarySetup, helm: Helm, tmp_path: Path
) -> None:
    await install(helm)
    (before,) = [one for one in await revisions(setup) if one["metadata"]["labels"]["version"] == "2"]
    await setup.merge(SECRETS, before["metadata"]["name"], {"metadata": {"labels": {"team": "summit"}}})
    async with running(cluster, tmp_path, follow_ups=follow_up_settings(setup)) as daemon:
        await fire(daemon, setup)
        await wait_for_follow_up(setup, "Done")
    _, old, new = await revisions(setup)
    assert new["type"] == "helm.sh/release.v1"
    assert {key: value for key, value in new["metadata"]["labels"].items() if key != "createdAt"} == {
        "name": RELEASE, "owner": "helm", "status": "deployed", "version": "3", "team": "summit",
    }  # fmt: skip
    assert old["metadata"]["labels"]["status"] == "superseded"
    old_release, new_release = decode_release(before), decode_release(new)
    assert decode_release(old)["info"]["status"] == "superseded"
    changed = {key for key in {*old_release, *new_release} if old_release.get(key) != new_release.get(key)}
    assert changed == {"version", "config", "info", "manifest"}
    assert new_release["config"] == {"routes": True, "canary": {"weight": 0}}
    assert old_release["info"]["first_deployed"] == new_release["info"]["first_deployed"]


async def test_a_release_whose_value_is_already_zero_is_not_changed(
    cluster: Cluster, setup: CanarySetup, helm: Helm, tmp_path: Path
) -> None:
    await install(helm, weight=0)
    await setup.merge(ROUTES, NAME, {"spec": discovered_canary.routes(setup.namespace, 10)["spec"]})  # a manual change
    async with running(cluster, tmp_path, follow_ups=follow_up_settings(setup)) as daemon:
        await fire(daemon, setup)
        entry = await wait_for_follow_up(setup, "NotNeeded")
    assert "has canary.weight at 0" in entry["detail"]
    assert len(await revisions(setup)) == 2


async def test_the_follow_up_waits_for_a_running_helm_operation(
    cluster: Cluster, setup: CanarySetup, helm: Helm, tmp_path: Path
) -> None:
    await install(helm)
    name = (await revisions(setup))[-1]["metadata"]["name"]
    await setup.merge(SECRETS, name, {"metadata": {"labels": {"status": "pending-upgrade"}}})
    async with running(cluster, tmp_path, follow_ups=follow_up_settings(setup)) as daemon:
        await fire(daemon, setup)
        await wait_for_follow_up(setup, "Pending", "is pending-upgrade")
        assert len(await revisions(setup)) == 2
        await setup.merge(SECRETS, name, {"metadata": {"labels": {"status": "deployed"}}})
        await wait_for_follow_up(setup, "Done")


async def test_a_failed_follow_up_reports_the_manual_command_and_does_not_delay_the_rollback(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await discovered_canary.create_release(setup, weight=5)
    async with running(cluster, tmp_path, follow_ups=follow_up_settings(setup)) as daemon:
        await fire(daemon, setup)
        entry = await wait_for_follow_up(setup, "Failed")
        record = await setup.record("Proved")
    assert f"Helm has no release {setup.namespace}/{RELEASE} in Secrets" in entry["detail"]
    command = f"helm upgrade {RELEASE} CHART -n {setup.namespace} --reuse-values --set canary.weight=0"
    assert entry["detail"].endswith(command)
    assert record["status"]["secondsToZero"] < 2
    assert (await weights_by_rule(setup))["ordinary"] == ZERO
