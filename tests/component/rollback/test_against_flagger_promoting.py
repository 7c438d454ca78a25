"""The daemon and the Flagger simulator at the end of an analysis. Rollbacks are possible only before the promotion."""

from pathlib import Path

import pytest

from tests.support.builders.analyses import STEEP
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CANARIES, CanarySetup
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.daemon_with_flagger import (
    AT_5,
    ZERO,
    conditions,
    run_with_flagger,
    stays_false,
    webhook_calls,
    weight_increases,
)
from tests.support.cluster.flagger_recordings import HOOKS

PROMOTED = ("Completed", "RevisionPromoted")
ESCALATED = ("Escalated", "PromotionInProgress")


async def test_a_rollback_in_waiting_promotion_uses_the_weight_of_the_routes_and_not_of_the_status(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    settings = {**STEEP, "hooks": {"confirm-promotion": 403}}
    webhooks = [kind for kind in HOOKS if kind != "confirm-promotion"]  # another webhook does not approve the promotion
    async with run_with_flagger(cluster, setup, tmp_path, until=AT_5, settings=settings, hooks=webhooks) as system:
        await system.tick_until("WaitingPromotion")
        assert (await system.simulator.canary())["status"]["canaryWeight"] == 0
        assert await system.simulator.weights() == [50, 50]
        offset = len(system.log())

        assert await system.alert() == "ROLL_BACK alert-fires"
        await setup.record("Proved")
        await system.tick()

        lines = [line for line in system.log()[offset:] if not line.startswith("HOOK event")]
        assert lines == [
            "ALERT firing -> ROLL_BACK alert-fires",
            "VS weights=100/0 gen=3",
            "TICK",
            "HOOK rollback phase=WaitingPromotion -> 200",
            "DEPLOY podinfo replicas=0 rev=2",
            "CANARY phase=Failed canaryWeight=0 failedChecks=0 iterations=0 applied=B promoted=A",
            "HOOK post-rollout phase=Failed -> 200",
        ]
        record = await setup.record("Completed")
        assert [condition for condition, _ in conditions(record)] == ["Zeroed", "Proved", "Completed"]
        assert [(one["before"], one["after"]) for one in record["status"]["weights"]] == [(50, 0)]


async def test_in_waiting_promotion_flagger_fails_the_release_without_the_rollback_webhook(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """The rollback webhook does not call the daemon.

    In this phase, Flagger does not call the other webhooks of the daemon.
    """

    async def has_reached_threshold() -> bool:
        canary = await setup.get(CANARIES, "podinfo")
        return canary["status"]["failedChecks"] >= canary["spec"]["analysis"]["threshold"]

    settings = {"analysis": {"stepWeight": 25, "maxWeight": 50}, "hooks": {"confirm-promotion": 403}}
    webhooks = ["pre-rollout", "confirm-traffic-increase"]
    async with run_with_flagger(cluster, setup, tmp_path, until=AT_5, settings=settings, hooks=webhooks) as system:
        await system.tick_until("WaitingPromotion")
        await system.alert()
        await eventually(has_reached_threshold)

        lines = await system.tick()

        assert webhook_calls(lines) == ["rollback 403", "post-rollout 200"]
        assert weight_increases(lines) == []
        assert await system.phase() == "Failed"


@pytest.mark.parametrize("phase", ["Promoting", "Finalising"])
async def test_an_alert_during_a_promotion_escalates_and_changes_no_traffic(
    phase: str, cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path, until=AT_5, settings=STEEP) as system:
        await system.tick_until(phase)
        before = await system.simulator.routes()

        assert await system.alert() == "ESCALATE promotion-in-progress"

        record = await setup.record("Escalated")
        assert conditions(record) == [ESCALATED]
        assert record["status"]["message"] == (
            f"phase {phase}: the stable version already has the new template, so no traffic is moved; "
            f"revert the workload: pullback revert podinfo -n {setup.namespace}"
        )
        assert await system.simulator.routes() == before
        assert await system.call_webhook("rollback") == 403
        await system.tick_until("Succeeded")
        record = await setup.record("Failed")
        assert conditions(record) == [ESCALATED, PROMOTED]
        assert record["status"]["message"].startswith("revision-promoted: ")
        assert record["status"]["message"] == f"revision-promoted: {record['status']['ending']}"
        assert record["status"]["ending"].startswith(f"{record['status']['statement']}; revert the workload: pullback ")
        assert record["spec"]["reason"] == "{code}: {text}".format_map(record["spec"]["grounds"])
        assert "zeroedAt" not in record["status"]
        assert await system.alert(starts_at=record["spec"]["alert"]["startsAt"]) == "IGNORE no-active-canary"


async def test_a_rollback_escalates_and_corrects_no_weights_after_a_promotion_has_started(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path, until=AT_5, settings=STEEP) as system:
        async with system.pause_tick_at("confirm-promotion"):
            assert await system.alert() == "ROLL_BACK alert-fires"
            await setup.record("Proved")
        assert await system.phase() == "Promoting"
        record = await setup.record("Escalated")
        assert [condition for condition, _ in conditions(record)] == ["Zeroed", "Proved", "Escalated"]
        await system.resolve()
        assert [await system.call_webhook(kind) for kind in HOOKS] == [200, 200, 200, 200, 200, 403, 200, 200]

        await system.simulator.set_weights(60, 40)

        await stays_false(system.is_at_zero, within=0.7)
        assert await system.simulator.weights() == [60, 40]
        await system.tick_until("Succeeded")
        assert conditions(await setup.record("Failed"))[-2:] == [ESCALATED, PROMOTED]


async def test_a_restart_during_a_promotion_changes_no_weights(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path, until=AT_5, settings=STEEP) as system:
        async with system.pause_tick_at("confirm-promotion"):
            await system.alert()
        await setup.record("Escalated")
        await system.stop()
        await system.simulator.set_weights(60, 40)
        await system.start()

        await stays_false(system.is_at_zero, within=0.4)
        await system.tick_until("Succeeded")
        assert conditions(await setup.record("Failed"))[-2:] == [ESCALATED, PROMOTED]


async def test_an_alert_after_a_failed_promotion_changes_no_traffic(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    settings = {**STEEP, "deployment": {"progressDeadlineSeconds": 30}}
    async with run_with_flagger(cluster, setup, tmp_path, until=AT_5, settings=settings) as system:
        await system.simulator.run_action("break-next podinfo-primary")
        await system.tick_until("Failed")
        before = await system.simulator.routes()
        assert await system.simulator.weights() == [0, 100]

        assert await system.alert() == "ESCALATE promotion-failed"

        record = await setup.record("Escalated")
        assert conditions(record) == [("Escalated", "PromotionFailed")]
        assert "no traffic is moved" in record["status"]["message"]
        assert await system.call_webhook("rollback") == 403
        await system.tick(2)
        assert await system.simulator.routes() == before

        await system.simulator.deploy("1")
        await system.tick()

        record = await setup.record("Failed")
        assert conditions(record)[-1] == ("Completed", "NewRevisionBegan")
        assert "zeroedAt" not in record["status"]


async def test_a_promotion_that_fails_during_a_rollback_keeps_its_traffic(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """Flagger sends all traffic to the canary, because only its pods are ready. Weight 0 would be an outage."""
    settings = {**STEEP, "deployment": {"progressDeadlineSeconds": 30}}
    async with run_with_flagger(cluster, setup, tmp_path, until=AT_5, settings=settings) as system:
        await system.simulator.run_action("break-next podinfo-primary")
        async with system.pause_tick_at("confirm-promotion"):
            await system.alert()
            assert await system.simulator.weights() == ZERO
        await system.tick_until("Failed")

        await stays_false(system.is_at_zero, within=0.4)
        assert await system.simulator.weights() == [0, 100]
        assert conditions(await setup.record("Escalated"))[-1] == ESCALATED
