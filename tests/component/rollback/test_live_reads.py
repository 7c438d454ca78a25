"""Restrict from the cache, permit from a live read (invariant 17). The watches deliver nothing, in virtual time."""

import asyncio

import pytest

from daemon.model.canary import CanaryRef
from daemon.model.hold import Hold
from daemon.rollback.policy.rollback_records import next_record_name
from tests.support.builders import samples
from tests.support.simulation import simulated_release
from tests.support.simulation.simulated_release import NAMESPACE

ROUTES, DEPLOYMENTS = "virtualservices", "deployments.apps"


def annotate(release, resource, name, value):
    release.api.patch(resource, release.name, NAMESPACE, {"metadata": {"annotations": {f"pullback.dev/{name}": value}}})


def replicas(release):
    return release.api.read(DEPLOYMENTS, release.deployment, NAMESPACE)["spec"]["replicas"]


def scale(release, track, count):
    release.api.patch(DEPLOYMENTS, f"{release.name}-{track}", NAMESPACE, {"spec": {"replicas": count}})


def run_with_pipeline(scenario, folder):
    async def with_daemon(release):
        annotate(release, ROUTES, "stage-driver", None)
        release.set_weight(25)
        async with release.daemon():
            await asyncio.sleep(10)
            await scenario(release)

    simulated_release.run_staged(with_daemon, folder, seed=0)


def test_no_read_precedes_the_first_zero_and_none_prevents_a_correction(tmp_path):
    async def scenario(release):
        release.api.faults.hang(verb="get", namespace=NAMESPACE, user_agent="pullback", times=None)
        sending = asyncio.create_task(release.send_alert())
        await release.wait_for(lambda: release.weight == 0, within=0.05, every=0.005)
        await sending
        await asyncio.sleep(1)
        release.set_weight(30)
        await release.wait_for(lambda: release.weight == 0, within=0.35)

    run_with_pipeline(scenario, tmp_path)


def test_the_weight_of_a_fix_is_no_drift(tmp_path):
    async def scenario(release):
        await release.send_alert()
        await release.wait_for(lambda: replicas(release) == 0, within=30)
        await asyncio.sleep(3)
        release.api.faults.freeze_watches("deployments", include_new=True)
        release.deploy("v5")
        scale(release, "canary", 2)
        await asyncio.sleep(10)
        release.set_weight(10)
        await asyncio.sleep(2)
        assert (release.weight, release.rollbacks) == (10, ["Completed"])

    run_with_pipeline(scenario, tmp_path)


def test_the_cleanup_keeps_the_only_ready_pods(tmp_path):
    async def scenario(release):
        await release.send_alert()
        release.api.faults.freeze_watches("deployments", include_new=True)
        scale(release, "stable", 0)
        await asyncio.sleep(20)
        assert replicas(release) == 2
        release.api.faults.thaw_watches()
        scale(release, "stable", 2)
        await release.wait_for(lambda: replicas(release) == 0, within=30)

    run_with_pipeline(scenario, tmp_path)


def test_zero_is_not_proved_while_the_subset_of_stable_has_pods_of_the_canary(tmp_path):
    async def scenario(release):
        widen = {"op": "replace", "path": "/spec/subsets/0/labels", "value": {"app": release.name}}
        release.api.patch("destinationrules", release.name, NAMESPACE, [widen])
        fault = release.api.faults.fail(503, verb="patch", resource="deployments", user_agent="pullback", times=None)
        await release.send_alert()
        await asyncio.sleep(15)
        assert release.rollbacks == ["Zeroed"]
        release.api.faults.remove(fault)
        await release.wait_for(lambda: release.rollbacks == ["Proved"], within=40)
        assert replicas(release) == 0

    run_with_pipeline(scenario, tmp_path)


def test_a_hold_ends_only_after_a_read(tmp_path):
    async def scenario(release):
        def is_held():
            return "pullback.dev/hold" in release.api.read(ROUTES, release.name, NAMESPACE)["metadata"]["annotations"]

        fault = release.api.faults.fail(503, verb="get", resource="deployments", user_agent="pullback", times=None)
        annotate(release, ROUTES, "hold", Hold("an unknown release", release.loop.now(), "errors").dump())
        await asyncio.sleep(5)
        assert is_held()
        release.api.faults.remove(fault)
        annotate(release, ROUTES, "note", "keeps the annotations from being empty")
        await release.wait_for(lambda: not is_held(), within=20)

    run_with_pipeline(scenario, tmp_path)


@pytest.mark.parametrize(
    ("run", "holder"), [(simulated_release.run, "canaries"), (simulated_release.run_staged, ROUTES)]
)
def test_a_pause_closes_the_gate_although_no_watch_has_delivered_it(run, holder, tmp_path):
    async def scenario(release):
        async with release.daemon():
            release.deploy("2")
            await release.wait_for(lambda: release.weight == 5, within=120)
            await asyncio.sleep(55)
            release.api.faults.freeze_watches(holder, include_new=True)
            annotate(release, holder, "paused", "true")
            await asyncio.sleep(25)
            assert release.weight == 5

    run(scenario, tmp_path, seed=0)


@pytest.mark.parametrize("run", [simulated_release.run, simulated_release.run_staged])
def test_the_rollback_of_another_replica_closes_the_gate_although_no_watch_has_delivered_it(run, tmp_path):
    async def scenario(release):
        async with release.daemon():
            release.deploy("2")
            await release.wait_for(lambda: release.weight == 5, within=120)
            await asyncio.sleep(55)
            release.api.faults.freeze_watches("rollbacks", include_new=True)
            (record,) = (
                one for one in release.api.list("canaryrevisions", NAMESPACE) if one["status"]["phase"] == "Analysing"
            )
            revision = record["status"]["revision"]
            canary = samples.canary(ref=CanaryRef(NAMESPACE, release.name), revision=revision)
            metadata = {"namespace": NAMESPACE, "name": next_record_name(canary, ())}
            spec = {"canaryRef": {"name": release.name}, "revision": revision, "reason": "errors"}
            release.api.create(
                {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": metadata, "spec": spec}
            )
            await release.wait_for(lambda: release.weight != 5, within=25, every=0.01)
            assert release.weight == 0

    run(scenario, tmp_path, seed=0)
