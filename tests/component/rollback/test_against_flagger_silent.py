"""The daemon while Flagger does not call its webhooks: crash loops, suspended canaries, and a stopped daemon."""

from pathlib import Path

from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.daemon_with_flagger import (
    AT_0,
    COMPLETED_CONDITIONS,
    ZERO,
    conditions,
    permanent_fields,
    run_with_flagger,
    stays_false,
    webhook_calls,
    weight_increases,
)


async def test_an_alert_before_the_first_step_keeps_the_canary_at_zero(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path, until=AT_0) as system:
        async with system.pause_tick_at("pre-rollout"):
            assert await system.alert() == "ROLL_BACK alert-fires"
        lines = await system.tick()

        assert webhook_calls(lines) == ["rollback 200", "post-rollout 200"]
        assert weight_increases(system.log()) == []
        record = await setup.record("Completed")
        assert [condition for condition, _ in conditions(record)] == ["Zeroed", "Proved", "Completed"]


async def test_a_canary_in_a_crash_loop_is_at_zero_although_flagger_calls_no_webhook(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path, settings={"progressDeadlineSeconds": 60}) as system:
        await system.simulator.run_action("break podinfo")
        await system.simulator.kubelet.settle()
        offset = len(system.log())
        await system.alert()
        await setup.record("Proved")
        not_ready = (
            "HOOK event phase=Progressing -> 200 canary deployment podinfo.test not ready: waiting for rollout to "
            "finish: 0 of 2 (readyThreshold 100%) updated replicas are available"
        )
        await system.tick(5)
        lines = system.log()[offset:]

        assert lines == [
            "ALERT firing -> ROLL_BACK alert-fires", "VS weights=100/0 gen=4", *["TICK", not_ready] * 5,
        ]  # fmt: skip
        assert conditions(await setup.record("Proved")) == COMPLETED_CONDITIONS[:2]
        # The Deployment keeps its replicas, because Flagger would promote 0 replicas.
        assert (await system.simulator.target())["spec"]["replicas"] == 2

        lines = await system.tick()

        assert lines == [
            "TICK",
            not_ready,
            "HOOK event phase=Failed -> 200 Canary failed! Scaling down podinfo.test",
            "DEPLOY podinfo replicas=0 rev=2",
            "CANARY phase=Failed canaryWeight=0 failedChecks=0 iterations=0 applied=B promoted=A",
            "HOOK post-rollout phase=Failed -> 200",
            "HOOK event phase=Progressing -> 200 Post-rollout check hook-post-rollout passed",
        ]
        assert conditions(await setup.record("Completed")) == COMPLETED_CONDITIONS
        for name in ("podinfo", "podinfo-primary"):
            managers = {
                entry["manager"] for entry in (await system.simulator.target(name))["metadata"]["managedFields"]
            }
            assert not any("pullback" in manager for manager in managers), managers


async def test_a_canary_whose_pods_recover_during_a_rollback_gets_no_traffic(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        await system.simulator.run_action("break podinfo")
        await system.simulator.kubelet.settle()
        await system.alert()
        await system.tick(2)
        await system.simulator.run_action("heal podinfo")
        lines = await system.tick()

        assert webhook_calls(lines) == ["rollback 200", "post-rollout 200"]
        assert weight_increases(lines) == []
        await setup.record("Completed")


async def test_a_suspended_canary_is_held_at_zero_until_flagger_continues(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        await system.simulator.run_action("suspend true")
        assert await system.alert() == "ROLL_BACK alert-fires"
        await setup.record("Proved")
        assert webhook_calls(await system.tick(2)) == []
        await system.simulator.set_weights(60, 40)
        await system.wait_for_zero()
        assert conditions(await setup.record("Proved")) == COMPLETED_CONDITIONS[:2]
        await system.simulator.run_action("suspend false")

        lines = await system.tick()

        assert webhook_calls(lines) == ["rollback 200", "post-rollout 200"]
        assert (await setup.record("Completed"))["status"]["driftCorrections"] == 1


async def test_flagger_raises_no_weight_while_the_daemon_is_stopped(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        await system.alert()
        await setup.record("Proved")
        await system.stop()
        lines = await system.tick(2)

        # The webhooks are not reachable, so Flagger neither fails the canary nor continues the analysis.
        assert webhook_calls(lines) == ["rollback None", "pre-rollout None"] * 2
        assert await system.simulator.weights() == ZERO

        await system.start()
        lines = await system.tick()

        assert webhook_calls(lines) == ["rollback 200", "post-rollout 200"]
        assert conditions(await setup.record("Completed")) == COMPLETED_CONDITIONS


async def test_after_a_restart_the_daemon_corrects_increases_that_it_has_missed(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path, hooks=["rollback"]) as system:
        await system.alert()
        await setup.record("Proved")
        await system.stop()
        assert weight_increases(await system.tick(2)) == ["weights=95/5", "weights=90/10"]

        await system.start()
        await system.wait_for_zero()
        assert webhook_calls(await system.tick()) == ["rollback 200", "post-rollout 200"]
        assert (await setup.record("Completed"))["status"]["driftCorrections"] == 1


async def test_a_manual_increase_after_a_completed_rollback_is_kept_until_the_next_alert(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        await system.alert(fingerprint="a" * 16)
        await system.tick()
        first = await setup.record("Completed")
        await system.simulator.set_weights(70, 30)
        await system.tick(2)
        await stays_false(system.is_at_zero, within=0.3)
        assert await system.call_webhook("rollback") == 403

        assert await system.alert(fingerprint="b" * 16) == "ROLL_BACK alert-fires"

        second = await system.record(f"{first['metadata']['name']}-2", "Completed")
        assert conditions(second)[-1] == ("Completed", "FailureAccepted")
        assert await system.simulator.weights() == ZERO
        assert permanent_fields(await system.record(first["metadata"]["name"], "Completed")) == permanent_fields(first)
