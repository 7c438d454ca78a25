"""A replica knows less about a rollback than the one that has started it (invariants 3 and 6)."""

import datetime

import pytest

from daemon.model.version import template_hash
from tests.support.builders import objects as builders
from tests.support.cluster import discovered_canary
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, ROLLBACKS, ROUTES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.daemon_with_flagger import stays_false
from tests.support.cluster.discovered_canary import to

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
async def test_a_late_watch_does_not_end_the_rollback_of_flagger(cluster, setup, tmp_path, phase, revision):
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


async def test_a_late_watch_does_not_end_the_rollback_of_a_deployment(cluster, setup, tmp_path):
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


@pytest.mark.parametrize("had_requests", [True, False])
async def test_a_repeated_alert_gets_its_record_although_nothing_is_stored(cluster, setup, tmp_path, had_requests):
    """Another replica has written the routes, and the leader has given the fields back."""

    async def shows(phase):
        return phase in (await daemon.get(f"/api/v1/canaries/{setup.namespace}/{name}"))[1]

    name, closed = discovered_canary.NAME, {"spec": {"http": [{"route": [to("stable", 100), to("canary", 0)]}]}}
    await discovered_canary.create_release(setup)
    await setup.delete(ROUTES, f"{name}-opt-in")
    if not had_requests:
        await setup.merge(ROUTES, name, closed)
    cluster.emulator.faults.fail(500, verb="patch", resource="canaryrevisions", times=None)
    async with running(cluster, tmp_path) as daemon:
        alert = builders.alert(setup.namespace, name, starts_at=datetime.datetime.now(datetime.UTC).isoformat())
        await setup.merge(ROUTES, name, closed)
        await eventually(lambda: shows("AtZero"))

        _, answer = await daemon.alert(builders.webhook(alert))

    assert answer["alerts"][0]["reason"] == ("alert-fires" if had_requests else "no-active-canary")
    assert len(await setup.records()) == had_requests


@pytest.mark.parametrize("is_earlier", [True, False], ids=["began with requests", "began without requests"])
async def test_a_new_replica_knows_of_requests_that_had_no_recorded_weight(cluster, setup, tmp_path, is_earlier):
    """The replicas that have observed the requests and their end have stopped."""

    async def has_entry(text):
        revisions = cluster.emulator.list("canaryrevisions", setup.namespace)
        return any(text in entry["text"] for one in revisions for entry in one.get("status", {}).get("timeline", ()))

    def build_alert():
        return builders.alert(setup.namespace, name, starts_at=datetime.datetime.now(datetime.UTC).isoformat())

    name, closed = discovered_canary.NAME, {"spec": {"http": [{"route": [to("stable", 100), to("canary", 0)]}]}}
    await discovered_canary.create_release(setup)
    await setup.merge(ROUTES, name, closed)
    async with running(cluster, tmp_path):
        await eventually(lambda: has_entry("analysis of revision"))
    earlier = build_alert()
    await setup.delete(ROUTES, f"{name}-opt-in")

    async with running(cluster, tmp_path) as daemon:

        async def has_read_the_end():
            """Until its cache has that entry, the daemon assumes that the requests end now."""
            _, text = await daemon.get(f"/api/v1/canaries/{setup.namespace}/{name}")
            return "no route leads to the canary any more" in text

        await eventually(has_read_the_end)
        _, answer = await daemon.alert(builders.webhook(earlier if is_earlier else build_alert()))

    assert answer["alerts"][0]["reason"] == ("alert-fires" if is_earlier else "no-active-canary")
    assert len(await setup.records()) == is_earlier
