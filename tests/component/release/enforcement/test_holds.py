"""A suspicion holds the weight under every controller, and a canary without a ready pod loses it."""

import contextlib
import json

import pytest

from daemon.detection.policy.pods import states
from daemon.model import protection
from daemon.model.alert import BOUNDED_ANNOTATION
from daemon.model.annotations import PROTECTION
from daemon.setup.protect import webhooks
from tests.support.builders import objects as builders
from tests.support.cluster import argo_rollout_setup as argo
from tests.support.cluster import discovered_canary
from tests.support.cluster.canary_setup import CANARIES, ROUTES
from tests.support.cluster.cli_runner import pullback
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME, weights_by_rule
from tests.support.cluster.limit_setup import set_ready
from tests.support.cluster.stage_driver_setup import create_staged_canary, wait_for_weight
from tests.support.servers.request_pods import PODS, RequestPod, add_pod, add_pods, served

__all__ = ["pullback"]

ACT = {"mode": "act", "interval": 0.2, "strike_duration": 0}
HOLD = "pullback.dev/hold"


async def wait_for(daemon, setup, name, condition):
    async def read():
        shown = json.loads((await daemon.get(f"/api/v1/canaries/{setup.namespace}/{name}"))[1])
        return condition(shown) and shown

    return await eventually(read)


def is_healthy(shown):
    return shown["verdict"] is not None and shown["verdict"]["state"] == "healthy"


@contextlib.asynccontextmanager
async def protected_by_flagger(cluster, setup, tmp_path):
    """With the webhooks of plain ``protect``, and with stages and an approval that must not apply."""
    canary, stable = RequestPod(50), RequestPod(450)
    async with served(canary, stable):
        await setup.add_canary()
        await add_pods(setup, [canary], [stable])
        hooks = webhooks.add(
            [],
            "pullback.pullback",
            "http://pullback.pullback",
            setup.namespace,
            "x",
            gates=False,
            with_pre_rollout=False,
        )
        await setup.merge(CANARIES, "podinfo", {"spec": {"analysis": {"webhooks": hooks}}})
        for name in ("podinfo", "podinfo-primary"):
            await set_ready(setup, name, 2)
        policy = {"stages": [{"weight": 5, "soak": "30m"}], "promotion": {"approvals": 1}}
        async with running(cluster, tmp_path, detection=ACT, policy=policy) as daemon:
            await wait_for(daemon, setup, "podinfo", is_healthy)
            yield daemon, canary


async def answers(daemon, setup):
    gates = ("confirm-traffic-increase", "confirm-promotion")
    return [(await daemon.hook(gate, builders.hook(setup.namespace)))[0] for gate in gates]


async def test_flagger_waits_only_during_a_hold_and_the_printed_command_ends_it(cluster, setup, tmp_path, pullback):
    async with protected_by_flagger(cluster, setup, tmp_path) as (daemon, canary):
        assert await answers(daemon, setup) == [200, 200]
        canary.status = 503
        await wait_for(daemon, setup, "podinfo", lambda shown: shown["hold"])
        assert await answers(daemon, setup) == [403, 403]
        _, out, _ = await pullback("status", "podinfo", "-n", setup.namespace)
        assert "The weight is held" in out
        assert f"pullback resume podinfo -n {setup.namespace}" in out
        assert (await pullback("resume", "podinfo", "-n", setup.namespace))[0] == 0
        await wait_for(daemon, setup, "podinfo", lambda shown: not shown["hold"])
        assert await answers(daemon, setup) == [200, 200]
        assert await setup.weights() == [90, 10]


async def test_the_canary_object_tells_a_new_leader_what_was_measured(cluster, setup, tmp_path, pullback):
    async def is_measured_by(*sources):
        stored = (await setup.get(CANARIES, "podinfo"))["metadata"].get("annotations", {}).get(PROTECTION)
        evidence = protection.read_evidence(stored or "")
        if stored != protection.REQUEST:
            await setup.merge(CANARIES, "podinfo", {"metadata": {"annotations": {PROTECTION: protection.REQUEST}}})
        return evidence is not None and evidence.measured == set(sources)

    async with protected_by_flagger(cluster, setup, tmp_path) as (daemon, canary):
        canary.status = 403
        await wait_for(daemon, setup, "podinfo", lambda shown: shown["hold"])
        await eventually(lambda: is_measured_by("pods"), every=0.2)
        assert (await pullback("resume", "podinfo", "-n", setup.namespace))[0] == 0
        await eventually(is_measured_by, every=0.2)


@pytest.mark.parametrize("code", [403, 429])
async def test_a_suspect_canary_is_not_promoted_if_its_hold_cannot_be_written(cluster, setup, tmp_path, code):
    """A policy engine or a rate limit refuses the annotation."""
    if cluster.emulator is None:
        pytest.skip("needs the faults of the embedded API")
    async with protected_by_flagger(cluster, setup, tmp_path) as (daemon, canary):
        where = {"verb": "patch", "resource": "canaries", "namespace": setup.namespace}
        refusal = cluster.emulator.faults.fail(code, times=None, **where)
        canary.status = 503
        await wait_for(daemon, setup, "podinfo", lambda shown: shown["verdict"]["state"] == "suspect")
        assert await answers(daemon, setup) == [403, 403]
        assert HOLD not in (await setup.get(CANARIES, "podinfo"))["metadata"].get("annotations", {})
        cluster.emulator.faults.remove(refusal)


@pytest.mark.parametrize(("seconds", "decision"), [(0.06, "PAUSE alert-pauses"), (0.3, "IGNORE policy-ignores")])
async def test_the_generated_latency_alert_does_not_repeat_a_hold(cluster, setup, tmp_path, seconds, decision):
    canary, stable = RequestPod(50, seconds=seconds), RequestPod(450, seconds=0.04)
    async with served(canary, stable):
        await setup.add_canary()
        await add_pods(setup, [canary], [stable])
        for name in ("podinfo", "podinfo-primary"):
            await set_ready(setup, name, 2)
        async with running(cluster, tmp_path, detection=ACT) as daemon:
            state = "suspect" if seconds > 0.1 else "healthy"
            await wait_for(daemon, setup, "podinfo", lambda shown: (shown["verdict"] or {}).get("state") == state)
            warning = builders.alert(setup.namespace, severity="warning", alertname="CanaryLatencyDegradation")
            assert await daemon.deliver(warning | {"annotations": {BOUNDED_ANNOTATION: "true"}}) == decision
            assert await daemon.deliver(warning) == "PAUSE alert-pauses"


async def test_a_canary_without_a_ready_pod_loses_its_weight_only_to_a_ready_stable(cluster, setup, tmp_path):
    async with protected_by_flagger(cluster, setup, tmp_path) as (daemon, _):
        for name in ("podinfo-primary", "podinfo"):
            await set_ready(setup, name, 0)
        await wait_for(daemon, setup, "podinfo", lambda shown: shown["hold"])
        assert await setup.weights() == [90, 10]
        await set_ready(setup, "podinfo-primary", 2)
        await setup.wait_for_zero()
        await set_ready(setup, "podinfo", 2)
        await wait_for(daemon, setup, "podinfo", lambda shown: not shown["hold"])
        assert await setup.records() == []


@pytest.mark.parametrize("end", ["recovery", "fix", "rollback"])
async def test_a_rollout_is_paused_for_as_long_as_its_hold_lasts(cluster, setup, tmp_path, end):
    canary, stable = RequestPod(25), RequestPod(475)
    async with served(canary, stable):
        await argo.create_release(setup, argo.BY_SERVICES, steps=argo.TIMED_STEPS)
        for revision, pod in ((argo.NEW, canary), (argo.OLD, stable)):
            await add_pod(setup, f"{NAME}-{revision}", {"rollouts-pod-template-hash": revision}, pod)
        async with running(cluster, tmp_path, detection=ACT) as daemon:
            await wait_for(daemon, setup, NAME, is_healthy)
            canary.status = 503
            await wait_for(daemon, setup, NAME, lambda shown: shown["hold"])
            await eventually(lambda: argo.is_held(setup))
            assert "paused" not in (await setup.get(argo.ROLLOUTS, NAME))["spec"]
            if end == "fix":
                await setup.merge(argo.ROLLOUTS, f"{NAME}/status", {"status": argo.status(revision="fix", updated=0)})
            elif end == "rollback":
                crashes = {"name": "app", "restartCount": 2, "image": "app", "imageID": "", "ready": False}
                await setup.merge(PODS, f"{NAME}-{argo.NEW}/status", {"status": {"containerStatuses": [crashes]}})
            else:
                canary.status = 200

            async def continues():
                rollout = await setup.get(argo.ROLLOUTS, NAME)
                is_free = rollout["status"].get("abort") or not await argo.is_held(setup)
                return is_free and HOLD not in rollout["metadata"].get("annotations", {}) and rollout

            rollout = await eventually(continues)
            assert rollout["status"].get("abort", False) is (end == "rollback")


@contextlib.asynccontextmanager
async def without_controller(cluster, setup, tmp_path):
    canary, stable = RequestPod(25), RequestPod(475)
    async with served(canary, stable):
        await discovered_canary.create_release(setup)
        for track, version, pod in (("canary", "v4", canary), ("stable", "v3", stable)):
            await add_pod(setup, track, {"app": NAME, "track": track, "version": version}, pod)
            await set_ready(setup, f"{NAME}-{track}", 2)
        async with running(cluster, tmp_path, detection=ACT) as daemon:
            await wait_for(daemon, setup, NAME, is_healthy)
            yield daemon, canary


async def test_the_weight_of_a_pipeline_waits_for_the_end_of_the_hold(cluster, setup, tmp_path):
    async with without_controller(cluster, setup, tmp_path) as (daemon, canary):
        canary.status = 503
        await wait_for(daemon, setup, NAME, lambda shown: shown["hold"])
        await setup.merge(ROUTES, NAME, {"spec": discovered_canary.routes(setup.namespace, 8)["spec"]})
        await wait_for_weight(setup, 5)
        canary.status = 200
        await wait_for_weight(setup, 8)


async def test_every_rule_leaves_a_canary_without_pods_and_returns_with_them(cluster, setup, tmp_path):
    async def has_rules(expected):
        return await weights_by_rule(setup) == expected

    async with without_controller(cluster, setup, tmp_path):
        before = await weights_by_rule(setup)
        await set_ready(setup, f"{NAME}-canary", 0)
        await eventually(lambda: has_rules({"x-canary": {"stable": 100}, "ordinary": {"stable": 100, "canary": 0}}))
        await set_ready(setup, f"{NAME}-canary", 2)
        await eventually(lambda: has_rules(before))
        assert await setup.records() == []


async def test_pods_that_stay_unready_fail_a_release_that_is_at_zero_already(cluster, setup, tmp_path, monkeypatch):
    monkeypatch.setattr(states, "_UNREADY_SECONDS", 1.0)
    async with without_controller(cluster, setup, tmp_path) as (daemon, _):
        await setup.merge(PODS, "canary/status", {"status": {"conditions": [{"type": "Ready", "status": "False"}]}})
        await set_ready(setup, f"{NAME}-canary", 0)
        assert "have been unready" in (await setup.record("Proved"))["spec"]["reason"]
        shown = await wait_for(daemon, setup, NAME, lambda shown: not shown["hold"])
        assert (shown["weight"], shown["advance"]) == (0, None)


async def test_the_stage_driver_continues_at_its_stage_after_an_eviction(cluster, setup, tmp_path):
    await create_staged_canary(setup)
    for track in ("canary", "stable"):
        await set_ready(setup, f"{NAME}-{track}", 2)
    policy = {"stages": [{"weight": 5, "soak": "0s"}, {"weight": 25, "soak": "30m"}]}
    async with running(cluster, tmp_path, detection=ACT, policy=policy, gates={"stage_driver_interval": 0.1}):
        await wait_for_weight(setup, 25)
        await set_ready(setup, f"{NAME}-canary", 0)
        await wait_for_weight(setup, 0)
        await set_ready(setup, f"{NAME}-canary", 2)
        await wait_for_weight(setup, 25)
        assert await setup.records() == []
