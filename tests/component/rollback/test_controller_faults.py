"""Rollbacks under controllers that are slow, refuse or fight. The objects of Argo Rollouts come from recordings."""

import asyncio
import json

import pytest

from daemon.kubernetes.adapters import ADAPTERS
from daemon.kubernetes.argo_rollouts import adapter
from daemon.kubernetes.argo_rollouts import rollout as argo_rollouts
from daemon.rollback.policy import correction_rate
from daemon.traffic.controllers.kinds import CONTROLLERS
from tests.example_controller.adapter import ExampleAdapter
from tests.example_controller.controller import EXAMPLE, Example
from tests.support.builders import objects as builders
from tests.support.cluster.api import Cluster
from tests.support.cluster.argo_rollout_setup import ROLLOUTS
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES
from tests.support.cluster.controller_recordings import objects_at
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.daemon_with_flagger import get_canary, run_with_flagger
from tests.support.cluster.recorded_rollouts import COLLECTIONS, fire, load


@pytest.fixture
def cluster(emulator, tmp_path):
    return Cluster(emulator.kubeconfig(tmp_path / "kubeconfig"), emulator.url, emulator)


async def test_the_route_is_written_after_the_abort(cluster, setup, tmp_path):
    await load(setup, "rollback-argo-istio")
    async with running(cluster, tmp_path) as daemon:
        cluster.emulator.requests.clear()
        await fire(daemon, setup)
        await setup.wait_for_zero("cart")
    written = [one.resource for one in cluster.emulator.requests if one.verb == "patch" and one.name == "cart"]
    assert written[:2] == ["rollouts", "virtualservices"]


async def test_an_abort_without_an_answer_does_not_hold_the_route_back(cluster, setup, tmp_path):
    await load(setup, "rollback-argo-istio")
    async with running(cluster, tmp_path, kubernetes={"timeout": 120}) as daemon:
        cluster.emulator.faults.hang(verb="patch", resource="rollouts")
        await fire(daemon, setup)
        await setup.wait_for_zero("cart")
        assert "abort" not in (await setup.get(ROLLOUTS, "cart"))["status"]
        cluster.emulator.faults.clear()


@pytest.mark.parametrize("is_promoted", [False, True], ids=["next revision", "promoted"])
async def test_with_a_late_watch_an_abort_does_not_reach_the_next_release(cluster, setup, tmp_path, is_promoted):
    await load(setup, "rollback-argo-istio")
    revision = (await setup.get(ROLLOUTS, "cart"))["status"]["currentPodHash"]
    change = {"stableRS": revision} if is_promoted else {"currentPodHash": "fix"}
    async with running(cluster, tmp_path) as daemon:
        cluster.emulator.faults.freeze_watches("rollouts")
        await setup.merge(ROLLOUTS, "cart/status", {"status": change})
        await fire(daemon, setup)
        (ending,) = (await setup.record("Failed"))["status"]["conditions"]

    assert ending["reason"] == ("RevisionPromoted" if is_promoted else "NewRevisionBegan")
    assert "abort" not in (await setup.get(ROLLOUTS, "cart"))["status"]


async def test_an_abort_ends_a_full_promotion(cluster, setup, tmp_path):
    await load(setup, "rollback-argo-istio")
    await setup.merge(ROLLOUTS, "cart/status", {"status": {"promoteFull": True}})
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, setup)
        await setup.wait_for_zero("cart")
        await setup.record("Proved")
    status = (await setup.get(ROLLOUTS, "cart"))["status"]
    assert (status["abort"], "promoteFull" in status) == (True, False)


async def test_an_abort_without_effect_is_followed_by_further_changes_of_the_rollout(cluster, setup, tmp_path):
    versions = set()

    async def has_changed_twice():
        rollout = await setup.get(ROLLOUTS, "cart")
        versions.update([rollout["metadata"]["resourceVersion"]] if rollout["status"].get("abort") else [])
        return len(versions) > 2

    await load(setup, "rollback-argo-istio")
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, setup)
        assert await eventually(has_changed_twice)


async def test_blue_green_is_not_aborted_while_its_service_would_stay_at_the_new_pods(cluster, setup, tmp_path):
    async def is_aborted():
        return (await setup.get(ROLLOUTS, "cart"))["status"].get("abort")

    services = "/api/v1/namespaces/{}/services"
    await load(setup, "unready-v2-argo-blue-green")
    await setup.create(services, {"metadata": {"name": "cart"}, "spec": {"ports": [{"port": 80}]}})
    cluster.emulator.faults.fail(403, verb="patch", resource="services", times=None)
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, setup)
        assert "must first select the stable pods" in (await setup.record("Escalated"))["status"]["message"]
        assert not await is_aborted()
        cluster.emulator.faults.clear()
        await eventually(is_aborted)
    stable = (await setup.get(ROLLOUTS, "cart"))["status"]["stableRS"]
    assert (await setup.get(services, "cart"))["spec"]["selector"] == {"rollouts-pod-template-hash": stable}


async def load_with_rollback_window(setup, monkeypatch, revisions):
    """One other ReplicaSet is newer than that of the canary, and older than the stable one."""
    read, status = (
        argo_rollouts.read_replica_set,
        objects_at("rollback-argo-istio", "released")["Rollout/cart"]["status"],
    )
    days = {status["currentPodHash"]: 1, "between": 2, status["stableRS"]: 3}

    def read_with_age(document):
        created_at = f"2020-01-0{days[document['metadata']['labels'][argo_rollouts.POD_HASH]]}T00:00:00Z"
        return read(document | {"metadata": document["metadata"] | {"creationTimestamp": created_at}})

    monkeypatch.setattr(adapter, "read_replica_set", read_with_age)
    await load(setup, "rollback-argo-istio")
    await setup.merge(ROLLOUTS, "cart", {"spec": {"rollbackWindow": {"revisions": revisions}}})
    stable = await setup.get(COLLECTIONS["ReplicaSet"], f"cart-{status['stableRS']}")
    metadata = {"name": "cart-between", "labels": {argo_rollouts.POD_HASH: "between"}}
    metadata["ownerReferences"] = stable["metadata"]["ownerReferences"]
    await setup.create(COLLECTIONS["ReplicaSet"], stable | {"metadata": metadata})


@pytest.mark.parametrize(("revisions", "is_removed"), [(2, True), (1, False)])
async def test_a_rollback_window_is_removed_only_if_it_would_undo_the_abort(
    revisions, is_removed, cluster, setup, tmp_path, monkeypatch
):
    await load_with_rollback_window(setup, monkeypatch, revisions)
    async with running(cluster, tmp_path) as daemon:
        cluster.emulator.faults.freeze_watches("rollouts")
        await fire(daemon, setup)
        zeroed = (await setup.record("Proved"))["status"]["conditions"][0]["message"]

    rollout = await setup.get(ROLLOUTS, "cart")
    assert rollout["status"]["abort"]
    assert ("rollbackWindow" not in rollout["spec"], "an abort, is removed" in zeroed) == (is_removed, is_removed)


async def test_a_rollback_window_that_cannot_be_removed_escalates(cluster, setup, tmp_path, monkeypatch):
    async def is_aborted():
        return (await setup.get(ROLLOUTS, "cart"))["status"].get("abort")

    await load_with_rollback_window(setup, monkeypatch, 2)
    cluster.emulator.faults.fail(403, verb="patch", resource="rollouts", times=None)
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, setup)
        conditions = {one["type"]: one["message"] for one in (await setup.record("Proved"))["status"]["conditions"]}
        assert "undoes each abort until rollbackWindow is removed" in conditions["Escalated"]
        assert "an abort, is not removed yet" in conditions["Zeroed"]
        cluster.emulator.faults.clear()
        await eventually(is_aborted)
    assert "rollbackWindow" not in (await setup.get(ROLLOUTS, "cart"))["spec"]


async def test_flagger_keeps_the_pods_for_the_proof_window_while_the_record_is_slow(cluster, setup, tmp_path):
    groups = {"kubernetes": {"timeout": 120}, "proof": {"window": 100}}
    async with run_with_flagger(cluster, setup, tmp_path, groups=groups) as system:
        cluster.emulator.faults.hang(verb="create", resource="rollbacks", times=None)
        sending = asyncio.create_task(system.daemon.alert(builders.webhook(builders.alert(setup.namespace))))
        await eventually(system.is_at_zero)

        async def has_observed_zero():
            return (await get_canary(system.daemon, setup.namespace))["weight"] == 0

        await eventually(has_observed_zero)
        status = await system.call_webhook("rollback")
        cluster.emulator.faults.clear()
        await sending

    assert status == 403


async def test_a_refused_abort_escalates_at_once(cluster, setup, tmp_path):
    await load(setup, "rollback-argo-replicas")
    cluster.emulator.faults.fail(403, verb="patch", resource="rollouts", times=None)
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, setup)
        assert "the abort fails" in (await setup.record("Escalated"))["status"]["message"]


async def test_a_rollout_is_protected_without_the_permission_for_replica_sets(cluster, setup, tmp_path):
    await load(setup, "rollback-argo-istio")
    cluster.emulator.faults.fail(403, verb="list", resource="replicasets", times=None)
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, setup)
        await setup.record("Proved")
    assert await setup.weights("cart") == [100, 0]


async def test_the_report_of_the_controller_is_no_proof_while_the_pods_exist(cluster, setup, tmp_path):
    await load(setup, "rollback-argo-two-routers")
    async with running(cluster, tmp_path, rollback={"deadline": 1.5}) as daemon:
        await fire(daemon, setup)
        await load(setup, "rollback-argo-two-routers", "rolled back", kinds=["Rollout"], exists=True)
        assert "webhook" not in (await setup.record("Escalated"))["status"]["message"]
        await load(setup, "rollback-argo-two-routers", "rolled back", kinds=["ReplicaSet"], exists=True)
        assert "the canary has no pods" in (await setup.record("Completed"))["status"]["proof"][0]


@pytest.mark.parametrize("by_person", [False, True])
async def test_the_end_of_a_warning_ends_only_its_own_pause_and_a_rollback_ends_all(
    cluster, setup, tmp_path, by_person
):
    async def is_running():
        return not (await setup.get(ROLLOUTS, "cart"))["spec"].get("paused")

    await load(setup, "rollback-argo-replicas")
    await setup.merge(ROLLOUTS, "cart", {"spec": {"paused": by_person}}, manager="kubectl")
    async with running(cluster, tmp_path) as daemon:
        await fire(daemon, setup, severity="warning", fingerprint="a")
        await fire(daemon, setup, severity="warning", fingerprint="a", status="resolved")
        assert await is_running() is not by_person

        await fire(daemon, setup, severity="warning", fingerprint="b")
        assert ("ends the pause" in (await fire(daemon, setup))["detail"]) is by_person
        await eventually(is_running)
        await fire(daemon, setup, severity="warning", fingerprint="c")
        assert await is_running()


async def test_plan_prints_the_abort_first(setup, pullback):
    await load(setup, "rollback-argo-istio")
    _, out, _ = await pullback("plan", "cart", "-n", setup.namespace, "-o", "json")
    assert [one["command"].split()[2].partition(".")[0] for one in json.loads(out)] == ["rollouts", "virtualservices"]


async def test_plan_prints_no_command_that_leads_to_an_empty_stable_version(setup, pullback):
    await load(setup, "empty-stable-argo-istio", "stable is down")
    code, out, err = await pullback("plan", "cart", "-n", setup.namespace)
    assert (code, out) == (1, "")
    assert "0 of 4 pods of the stable ReplicaSet" in err


async def test_revert_does_not_offer_the_present_version_of_a_rollout(setup, pullback):
    await load(setup, "promotion-argo-istio", "promoted")
    _, _, err = await pullback("revert", "cart", "-n", setup.namespace, "--yes")
    assert err.strip().endswith(f"cart:v1:\n  pullback revert cart -n {setup.namespace} --to v1")


async def test_revert_finds_the_version_that_was_stable_before(cluster, setup, tmp_path, pullback):
    async def is_recorded():
        records = cluster.emulator.list("canaryrevisions.pullback.dev", setup.namespace)
        return any(one.get("status", {}).get("phase") == "Analysing" for one in records)

    await load(setup, "promotion-argo-istio")
    async with running(cluster, tmp_path):
        await eventually(is_recorded)
    await load(setup, "promotion-argo-istio", "promoted", exists=True)
    _, out, err = await pullback("revert", "cart", "-n", setup.namespace, "--yes", "--wait", "0")
    assert "pod template with cart:v1 written" in out, err


async def test_a_fight_has_a_bounded_rate_and_is_reported(cluster, setup, tmp_path, monkeypatch):
    monkeypatch.setattr(correction_rate, "CALM_SECONDS", 1.0)
    loop, raised = asyncio.get_running_loop(), []

    async def raise_again():
        if await setup.weights() == [100, 0]:
            await setup.set_weight(10, manager="other-controller")
            raised.append(loop.time())
        status = (await setup.record())["status"]
        return status if status["phase"] == "Escalated" else None

    await setup.add_canary()
    async with running(cluster, tmp_path, rollback={"backoff_initial": 0.01, "backoff_max": 0.02}) as daemon:
        await fire(daemon, setup, "podinfo")
        await setup.record("Proved")
        assert "other-controller raises VirtualService" in (await eventually(raise_again, every=0.005))["message"]
        assert len(raised) <= 22 + raised[-1] - raised[0]
        await setup.record("Proved")
        assert await setup.weights() == [100, 0]


async def test_a_release_restores_no_route_to_a_canary_that_flagger_has_scaled_down(cluster, setup, tmp_path, pullback):
    async def leads_to_canary():
        return (await setup.get(ROUTES, "opt-in"))["spec"] == opt_in

    async def scale(replicas):
        counts = dict.fromkeys(("replicas", "readyReplicas", "updatedReplicas", "availableReplicas"), replicas)
        await setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"replicas": replicas}})
        await setup.merge(DEPLOYMENTS, "podinfo/status", {"status": {"observedGeneration": 99, **counts}})

    await setup.add_canary()
    opt_in = {"hosts": ["beta.example"], "http": [{"route": [{"destination": {"host": "podinfo-canary"}}]}]}
    await setup.create(
        ROUTES, builders.virtual_service(setup.namespace) | {"metadata": {"name": "opt-in"}, "spec": opt_in}
    )
    async with running(cluster, tmp_path, proof={"window": 100}) as daemon:
        await fire(daemon, setup, "podinfo")
        await setup.record("Zeroed")
        await scale(0)
        await setup.set_status(phase="Failed")

        code, out, _ = await pullback("release", "podinfo", "-n", setup.namespace)

        assert (code, "  restored" in out, "pullback serve" in out) == (0, False, False)
        assert "not restored: VirtualService" in out
        assert "kubectl rollout restart deployment/podinfo" in out
        assert not await leads_to_canary()
        await setup.set_status(revision="next")
        await scale(2)
        await eventually(leads_to_canary)


async def test_a_fourth_controller_needs_two_files_and_its_registration(
    cluster, setup, tmp_path, pullback, monkeypatch
):
    monkeypatch.setitem(CONTROLLERS, EXAMPLE, Example())
    monkeypatch.setitem(ADAPTERS, EXAMPLE, ExampleAdapter)
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    cluster.emulator.create({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": "releases.example.test"},
        "spec": {"group": "example.test", "scope": "Namespaced", "names": {"plural": "releases", "kind": "Release"},
                 "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]},
    })  # fmt: skip
    releases = "/apis/example.test/v1/namespaces/{}/releases"
    await setup.create(DEPLOYMENTS, builders.deployment(setup.namespace, "cart"))
    await setup.create(releases, {
        "apiVersion": "example.test/v1", "kind": "Release", "metadata": {"name": "cart"}, "spec": {"stop": False},
        "status": {"phase": "Progressing", "revision": "b", "weight": 30},
    })  # fmt: skip

    async def is_stopped():
        return (await setup.get(releases, "cart"))["spec"]["stop"]

    async with running(cluster, tmp_path) as daemon:
        assert "30%, controlled by Example" in (await pullback("status", "cart", "-n", setup.namespace))[1]
        assert "so Example stops it" in (await fire(daemon, setup))["detail"]
        await eventually(is_stopped)
        await setup.merge(releases, "cart", {"status": {"phase": "Failed", "weight": 0}})
        await setup.record("Zeroed")
        await setup.merge(DEPLOYMENTS, "cart", {"spec": {"replicas": 0}})
        await setup.merge(DEPLOYMENTS, "cart/status", {"status": {"observedGeneration": 2}})
        await setup.record("Completed")
