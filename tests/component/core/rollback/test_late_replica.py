"""A replica whose watch is late receives the record of a release that it does not know yet (invariant 6)."""

import pytest

from daemon.kubernetes.deployments import template_hash
from tests.support.cluster import discovered_canary
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, ROLLBACKS
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.daemon_with_flagger import stays_false

FLAGGER = {"apiVersion": "flagger.app/v1beta1", "kind": "Canary", "name": "podinfo"}


@pytest.fixture
def cluster(emulator, tmp_path):
    return Cluster(emulator.kubeconfig(tmp_path / "kubeconfig"), emulator.url, emulator)


async def create_record(setup, canary, revision):
    """As the replica that has received the alert."""
    spec = {"canaryRef": canary, "revision": revision, "trigger": "Alert", "reason": "alert-fires: Errors"}
    record = {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": {"name": "of-another-replica"}}
    await setup.create(ROLLBACKS, record | {"spec": spec})


@pytest.mark.parametrize(
    ("phase", "revision"),
    [("Succeeded", "new"), ("Progressing", "new"), ("Succeeded", "old"), ("Initialized", "old"), ("Failed", "old")],
)
async def test_it_does_not_end_the_rollback_of_flagger(cluster, setup, tmp_path, phase, revision):
    """With the old revision, the release has changed only a ConfigMap."""
    await setup.add_canary(weight=0, phase=phase, revision="old", promoted="old")
    async with running(cluster, tmp_path):
        cluster.emulator.faults.freeze_watches("canaries")
        await setup.set_status(revision=revision, promoted="old")
        await setup.merge(CANARIES, "podinfo/status", {"status": {"trackedConfigs": {"configmap/app": "bad"}}})
        await create_record(setup, FLAGGER, revision)
        await setup.record("Proved")

        await setup.set_weight(10)
        await setup.wait_for_zero()


async def test_it_does_not_end_the_rollback_of_a_deployment(cluster, setup, tmp_path):
    async def has_ended():
        return "completedAt" in (await setup.record()).get("status", {})

    async def is_at_zero():
        return (await discovered_canary.weights_by_rule(setup))["ordinary"] == {"stable": 100, "canary": 0}

    await discovered_canary.create_release(setup)
    name, template = discovered_canary.NAME, discovered_canary.workload("", "canary", "v5")["spec"]["template"]
    async with running(cluster, tmp_path):
        cluster.emulator.faults.freeze_watches("deployments")
        deployed = await setup.merge(DEPLOYMENTS, f"{name}-canary", {"spec": {"template": template}})
        route = {"apiVersion": "networking.istio.io/v1", "kind": "VirtualService", "name": name}
        await create_record(setup, route, template_hash(deployed["spec"]["template"]))
        await stays_false(has_ended, within=1)

        cluster.emulator.faults.thaw_watches()
        await eventually(is_at_zero)
        await setup.record("Proved")
