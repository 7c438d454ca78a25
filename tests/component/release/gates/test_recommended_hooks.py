"""The recommended webhooks in Flagger, while Pullback responds, and while all replicas are stopped."""

import asyncio
from pathlib import Path

import pytest

from daemon.kubernetes.flagger.canary import build_webhooks
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.daemon_with_flagger import (
    AT_0,
    AT_5,
    ZERO,
    run_with_flagger,
    webhook_calls,
    weight_increases,
)
from tests.support.cluster.staged_release_setup import run_staged_release

RECOMMENDED = [hook["type"] for hook in build_webhooks("http://pullback", "shop", "password")]
OUTAGE = 8
"""The number of analysis intervals without Pullback. It is above the threshold of 5."""


@pytest.mark.parametrize(("until", "weights"), [(AT_0, [100, 0]), (AT_5, [95, 5])])
async def test_without_pullback_a_healthy_canary_waits_and_continues_later(
    until: tuple[str, str], weights: list[int], cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path, until=until, hooks=RECOMMENDED) as system:
        await system.stop()
        lines = await system.tick(OUTAGE)

        status = (await system.simulator.canary())["status"]
        assert (status["phase"], status["failedChecks"]) == ("Progressing", 0)
        assert await system.simulator.weights() == weights
        assert webhook_calls(lines).count("confirm-traffic-increase None") == OUTAGE

        await system.start()
        assert weight_increases(await system.tick()) == [f"weights={weights[0] - 5}/{weights[1] + 5}"]


async def test_without_pullback_a_canary_that_waits_for_its_promotion_is_not_promoted(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await release.system.restart_with(RECOMMENDED)
        await release.tick_until("WaitingPromotion")
        await release.system.stop()
        await release.system.tick(OUTAGE)

        status = (await release.system.simulator.canary())["status"]
        assert (status["phase"], status["failedChecks"]) == ("WaitingPromotion", 0)
        assert await release.system.simulator.weights() == [50, 50]


async def test_without_pullback_a_canary_stays_at_zero_after_a_rollback(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path, until=AT_5, hooks=RECOMMENDED) as system:
        assert await system.alert() == "ROLL_BACK alert-fires"
        await setup.record("Proved")
        await system.stop()

        assert weight_increases(await system.tick(OUTAGE)) == []
        assert await system.simulator.weights() == ZERO

        await system.start()
        assert webhook_calls(await system.tick())[0] == "rollback 200"
        assert await system.phase() == "Failed"


async def test_without_pullback_the_metrics_of_flagger_fail_an_unhealthy_canary(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path, until=AT_5, hooks=RECOMMENDED) as system:
        await system.stop()
        system.simulator.flagger.set_metrics(lambda _canary: 50.0)
        lines = await system.tick(OUTAGE)

        assert await system.phase() == "Failed"
        assert weight_increases(lines) == []


async def test_a_revision_gets_no_traffic_before_its_acceptance_checks_pass(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path, arguments={"soak": 0}) as release:
        await release.system.restart_with(RECOMMENDED)
        release.stub.smoke_status = 500
        lines: list[str] = []
        for _ in range(OUTAGE):
            lines += await release.system.tick()
            await asyncio.sleep(0.06)

        assert weight_increases(lines) == []
        status = (await release.system.simulator.canary())["status"]
        assert (status["phase"], status["failedChecks"]) == ("Progressing", 0)
        assert await release.closed_reason("confirm-traffic-increase") == "check-failed"
        assert (await release.get_canary())["gates"]["confirm-traffic-increase"]["reason"] == "check-failed"

        release.stub.smoke_status = 200
        await release.tick_until_weight(5)


async def test_criteria_and_load_are_checked_before_each_increase(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    profiles = {"default": {"rollout": ["error-rate"], "load": "load"}}
    async with run_staged_release(cluster, setup, tmp_path, gates={"profiles": profiles}) as release:
        await release.system.restart_with(RECOMMENDED)
        await release.tick_until_weight(5)
        release.stub.load_status = 500

        async def has_failed_check() -> bool:
            return await release.closed_reason("confirm-traffic-increase") == "check-failed"

        await eventually(has_failed_check)
        assert weight_increases(await release.system.tick(OUTAGE)) == []
        assert (await release.system.simulator.canary())["status"]["failedChecks"] == 0
