"""In an outage, a rollback does not wait for the controller to remove the canary's pods (invariant 22)."""

import pytest

from daemon.kubernetes.flagger.canary import build_webhooks, compute_checksum
from tests.support.builders import objects as builders
from tests.support.cluster import argo_rollout_setup as argo
from tests.support.cluster.canary_setup import CANARIES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.limit_setup import protect, set_ready
from tests.support.cluster.stored_outage import store_outage

REPLICA_SETS = "/apis/apps/v1/namespaces/{}/replicasets"


async def test_flagger_gets_an_early_pass_and_the_next_leader_restores_its_interval(cluster, setup, tmp_path):
    async def has_interval(interval):
        return (await setup.get(CANARIES, "podinfo"))["spec"]["analysis"]["interval"] == interval

    await protect(setup)
    await set_ready(setup, "podinfo", 2)
    await setup.merge(CANARIES, "podinfo", {"spec": {"analysis": {"interval": "1m"}}})
    async with running(cluster, tmp_path, detection={"mode": "off"}) as daemon:
        await store_outage(setup)
        await daemon.deliver(builders.alert(setup.namespace))
        await eventually(lambda: has_interval("1m1ms"))
    await setup.set_status(phase="Failed", weight=0)
    async with running(cluster, tmp_path):
        await eventually(lambda: has_interval("1m"))


@pytest.mark.parametrize(
    ("has_outage", "policy", "interval", "status"),
    [(True, "scale-to-zero", "1m1ms", 200), (False, "scale-to-zero", "1m", 403), (True, "keep", "1m", 403)],
)
async def test_only_the_early_pass_need_not_wait_for_the_proxies(
    cluster, setup, tmp_path, *, has_outage, policy, interval, status
):
    async def is_answered():
        canary = await setup.get(CANARIES, "podinfo")
        hook = builders.hook(setup.namespace, checksum=compute_checksum(canary["status"]))
        answered, _ = await daemon.hook("rollback", hook)
        return (canary["spec"]["analysis"]["interval"], answered) == (interval, status)

    await setup.add_canary()
    await set_ready(setup, "podinfo", 2)
    gates = build_webhooks("http://pullback.pullback", setup.namespace, "x")
    await setup.merge(CANARIES, "podinfo", {"spec": {"analysis": {"interval": "1m", "webhooks": gates}}})
    settings = {"detection": {"mode": "off"}, "proof": {"window": 100}, "cleanup": {"policy": policy}}
    async with running(cluster, tmp_path, **settings) as daemon:
        if has_outage:
            await store_outage(setup)
        await daemon.deliver(builders.alert(setup.namespace))
        await setup.record("Zeroed")
        await eventually(is_answered, within=30)


async def test_only_the_aborted_replica_set_loses_its_pods(cluster, setup, tmp_path):
    async def is_empty(revision):
        return not (await setup.get(REPLICA_SETS, revision))["spec"]["replicas"]

    await argo.create_release(setup, argo.BY_SERVICES)
    rollout = await setup.get(argo.ROLLOUTS, argo.NAME)
    owner = {
        "apiVersion": rollout["apiVersion"],
        "kind": "Rollout",
        "name": argo.NAME,
        "uid": rollout["metadata"]["uid"],
    }
    spec = {field: rollout["spec"][field] for field in ("replicas", "selector", "template")}
    for revision in (argo.OLD, argo.NEW):
        metadata = {"name": revision, "labels": {"rollouts-pod-template-hash": revision}, "ownerReferences": [owner]}
        await setup.create(REPLICA_SETS, {"metadata": metadata, "spec": spec})
        await setup.merge(REPLICA_SETS, f"{revision}/status", {"status": {"replicas": 4, "readyReplicas": 4}})
    async with running(cluster, tmp_path, detection={"mode": "off"}) as daemon:
        await store_outage(setup)
        await daemon.deliver(builders.alert(setup.namespace, argo.NAME))
        await argo.handle_abort(setup)
        await eventually(lambda: is_empty(argo.NEW))
        assert not await is_empty(argo.OLD)
