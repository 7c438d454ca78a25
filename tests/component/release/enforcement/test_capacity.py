"""A strike moves no requests to pods that do not exist (invariant 20)."""

import pytest

from tests.support.builders import objects as builders
from tests.support.cluster import argo_rollout_setup as argo
from tests.support.cluster import discovered_canary
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, ROUTES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.daemon_with_flagger import stays_false
from tests.support.cluster.discovered_canary import NAME, weights_by_rule
from tests.support.cluster.limit_setup import protect, verdicts
from tests.support.cluster.scripted_verdicts import STRUCK
from tests.support.cluster.staged_release_setup import REVISIONS

__all__ = ["verdicts"]


async def wait_for_strike(setup, collection, name):
    async def has_strike():
        annotations = (await setup.get(collection, name))["metadata"].get("annotations", {})
        return "strike" in annotations.get("pullback.dev/hold", "")

    await eventually(has_strike)


async def shrink_stable(setup, name, set_weight):
    """As an autoscaler does on the way to 50%. Returns when the daemon has seen it."""

    async def has_recorded(pods):
        records = (await setup.get(REVISIONS, ""))["items"]
        weights = [weight for record in records for weight in record.get("status", {}).get("weights", ())]
        return any(weight.get("stablePods") == pods for weight in weights)

    async def has_recorded_shrinking():
        await set_weight(next(weights))
        return await has_recorded(1)

    weights = iter(range(50, 100))
    await eventually(lambda: has_recorded(2))
    await setup.merge(DEPLOYMENTS, name, {"spec": {"replicas": 1}})
    await eventually(has_recorded_shrinking, every=0.5)


@pytest.mark.parametrize(("stable_pods", "expected_step"), [(10, 1), (2, 3)])
async def test_a_rollout_returns_to_its_first_step_only_with_the_pods_of_stable(
    cluster, setup, tmp_path, verdicts, stable_pods, expected_step
):
    async def read_waiting_step():
        status = (await setup.get(argo.ROLLOUTS, NAME))["status"]
        return status["pauseConditions"] != before["pauseConditions"] and status["currentStepIndex"]

    steps = [{"setWeight": 10}, {"pause": {"duration": 10}}, {"setWeight": 80}, {"pause": {"duration": 10}}]
    await argo.create_release(setup, argo.BY_SERVICES, weight=80, steps=steps, dynamicStableScale=stable_pods < 10)
    await setup.merge(argo.ROLLOUTS, NAME, {"spec": {"replicas": 10}})
    pods = dict.fromkeys(("replicas", "readyReplicas", "availableReplicas"), 8 + stable_pods)
    before = argo.status(updated=8, currentStepIndex=3, **pods)
    await setup.merge(argo.ROLLOUTS, f"{NAME}/status", {"status": before})
    verdicts.set(setup.namespace, STRUCK)
    async with running(cluster, tmp_path):
        assert await eventually(read_waiting_step) == expected_step


async def test_a_strike_only_holds_flagger_if_stable_has_shrunk(cluster, setup, tmp_path, verdicts, pullback):
    async def has_lost_weight():
        return (await setup.weights())[1] < 50

    await protect(setup)
    await setup.create(DEPLOYMENTS, builders.deployment(setup.namespace, "podinfo-primary", version="v1", replicas=2))
    async with running(cluster, tmp_path) as daemon:
        await shrink_stable(setup, "podinfo-primary", setup.set_weight)
        verdicts.set(setup.namespace, STRUCK)
        await wait_for_strike(setup, CANARIES, "podinfo")
        await stays_false(has_lost_weight, within=0.5)
        assert (await daemon.hook("confirm-traffic-increase", builders.hook(setup.namespace)))[0] == 403
        _, shown, _ = await pullback("status", "podinfo", "-n", setup.namespace)
        assert "stable has too few ready pods" in " ".join(shown.split())


async def test_a_strike_only_holds_a_pipeline_if_stable_has_shrunk(cluster, setup, tmp_path, verdicts):
    async def set_weight(weight):
        await setup.merge(ROUTES, NAME, {"spec": discovered_canary.routes(setup.namespace, weight)["spec"]})

    async def has_kept_weight():
        return await weights_by_rule(setup) == kept

    await discovered_canary.create_release(setup)
    async with running(cluster, tmp_path):
        await shrink_stable(setup, f"{NAME}-stable", set_weight)
        kept = await weights_by_rule(setup)
        verdicts.set(setup.namespace, STRUCK)
        await wait_for_strike(setup, ROUTES, NAME)
        await set_weight(99)
        await eventually(has_kept_weight)
