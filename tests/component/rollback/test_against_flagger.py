"""The daemon and the Flagger simulator write different weights to the routes."""

import asyncio
import functools
import json
import random
from collections.abc import Sequence
from pathlib import Path

import pytest

from daemon.sandbox.flagger.controller import wall_clock
from tests.support.builders import objects as builders
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.daemon_with_flagger import (
    AT_10,
    COMPLETED_CONDITIONS,
    ZERO,
    DaemonWithFlagger,
    conditions,
    permanent_fields,
    run_with_flagger,
    webhook_calls,
    weight_increases,
)
from tests.support.cluster.flagger_recordings import HOOKS


async def test_flagger_accepts_the_rollback_at_its_next_tick(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        offset = len(system.log())
        await system.alert()
        record = await setup.record("Proved")
        await system.tick(2)
        lines = system.log()[offset:]

        assert lines == [
            "ALERT firing -> ROLL_BACK alert-fires",
            "VS weights=100/0 gen=4",
            "TICK",
            "HOOK rollback phase=Progressing -> 200",
            "HOOK event phase=Progressing -> 200 Rollback check hook-rollback passed",
            "HOOK event phase=Progressing -> 200 Rolling back podinfo.test manual webhook invoked",
            "HOOK event phase=Failed -> 200 Canary failed! Scaling down podinfo.test",
            "DEPLOY podinfo replicas=0 rev=2",
            "CANARY phase=Failed canaryWeight=0 failedChecks=0 iterations=0 applied=B promoted=A",
            "HOOK post-rollout phase=Failed -> 200",
            "HOOK event phase=Progressing -> 200 Post-rollout check hook-post-rollout passed",
            "TICK",
            "CANARY phase=Failed canaryWeight=0 failedChecks=0 iterations=0 applied=B promoted=A",
        ]
        record = await setup.record("Completed")
        assert conditions(record) == COMPLETED_CONDITIONS
        assert (
            record["status"]["message"] == "failure-accepted: Flagger has stopped the release, and the canary is at 0%"
        )
        assert record["status"].get("driftCorrections", 0) == 0
        assert [(one["before"], one["after"]) for one in record["status"]["weights"]] == [(10, 0)]
        assert await system.call_webhook("rollback") == 403

        decision = await system.alert(starts_at=record["spec"]["alert"]["startsAt"])
        assert decision == "IGNORE no-active-canary"
        assert permanent_fields(await setup.record()) == permanent_fields(record)
        assert await system.simulator.weights() == ZERO


async def test_a_repeated_alert_finds_the_active_rollback(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        await system.alert(starts_at="2026-11-23T08:00:00Z")
        generation = (await system.simulator.routes())["metadata"]["generation"]

        assert await system.alert(starts_at="2026-11-23T08:00:00Z") == "ROLL_BACK already-rolling-back"
        assert await system.alert(fingerprint="b" * 16) == "ROLL_BACK already-rolling-back"
        await setup.record("Proved")
        await system.resolve()
        assert (await system.simulator.routes())["metadata"]["generation"] == generation
        assert [await system.call_webhook(kind) for kind in HOOKS] == [403, 403, 200, 403, 403, 200, 200, 200]


async def test_with_a_wrong_webhook_password_the_daemon_still_holds_the_route_at_zero(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path, password="wrong", hooks=["rollback"]) as system:
        await system.alert()
        await system.wait_for_zero()
        lines = await system.tick()
        await system.wait_for_zero()

        assert webhook_calls(lines) == ["rollback 401", "pre-rollout 200", "confirm-traffic-increase 200"]
        assert weight_increases(lines) == ["weights=95/5"]
        assert await system.phase() == "Progressing"


async def test_a_weight_that_flagger_writes_during_the_alert_is_corrected_with_one_write(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    # Only the rollback webhook calls the daemon, so no closed gate prevents the next increase by Flagger.
    log = {"level": "warning", "format": "json"}
    async with run_with_flagger(cluster, setup, tmp_path, hooks=["rollback"], log=log) as system:
        offset = len(system.log())
        async with system.pause_tick_at("rollout"):
            await system.alert()
        await system.wait_for_zero()
        await setup.record("Proved")
        await system.tick()
        lines = [line for line in system.log()[offset:] if not line.startswith("HOOK event")]

        # Flagger writes the old weight plus one step, and the daemon writes 0. The generations show that there is no
        # other write.
        expected = [
            "TICK",
            "HOOK rollback phase=Progressing -> 403",
            "HOOK rollout phase=Progressing -> 200",
            "ALERT firing -> ROLL_BACK alert-fires",
            "VS weights=100/0 gen=4",
            "HOOK confirm-traffic-increase phase=Progressing -> 200",
            "VS weights=85/15 gen=5",
            "CANARY phase=Progressing canaryWeight=15 failedChecks=0 iterations=0 applied=B promoted=A",
            "TICK",
            "HOOK rollback phase=Progressing -> 200",
            "DEPLOY podinfo replicas=0 rev=2",
            "CANARY phase=Failed canaryWeight=0 failedChecks=0 iterations=0 applied=B promoted=A",
            "HOOK post-rollout phase=Failed -> 200",
        ]
        assert [line for line in lines if line != "VS weights=100/0 gen=6"] == expected
        assert (await system.simulator.routes())["metadata"]["generation"] == 6
        record = await setup.record("Completed")
        assert record["status"]["driftCorrections"] == 1
        assert conditions(record) == COMPLETED_CONDITIONS
        assert "pullback_drift_corrections_total 1.0" in (await system.daemon.get("/metrics"))[1]
        logged = [json.loads(line) for line in capsys.readouterr().err.splitlines() if line.startswith("{")]
        assert [(one["weight"], one["raised_by"]) for one in logged if one["event"] == "weight.drift_corrected"] == [
            (15, "flagger")
        ]


@pytest.mark.parametrize("webhook", ["event", "rollback", "rollout", "metrics", "confirm-traffic-increase"])
@pytest.mark.parametrize("webhooks", [["rollback"], HOOKS], ids=["only the rollback webhook", "all webhooks"])
async def test_an_alert_at_any_time_during_a_tick_sets_the_canary_to_zero(
    webhook: str, webhooks: list[str], cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_with_flagger(cluster, setup, tmp_path, hooks=webhooks) as system:
        offset = len(system.log())
        async with system.pause_tick_at(webhook):
            assert await system.alert() == "ROLL_BACK alert-fires"
            await system.wait_for_zero()
        await system.wait_for_zero()
        increases = weight_increases(system.log()[offset:])
        await system.tick()
        record = await setup.record("Completed")

        # Flagger overwrites the weight if the gate for increases is not configured, or was passed before the alert.
        is_overwritten = webhook == "confirm-traffic-increase" or "confirm-traffic-increase" not in webhooks
        assert len(increases) == int(is_overwritten)
        assert record["status"].get("driftCorrections", 0) == len(increases)
        assert await system.phase() == "Failed"
        assert await system.simulator.weights() == ZERO


async def test_a_rollback_does_not_change_another_canary(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    async with run_with_flagger(cluster, setup, tmp_path) as system:
        await setup.add_canary("other", weight=20, version="v3")
        before = await setup.get(ROUTES, "other")
        other = builders.hook(setup.namespace, "other")
        await system.alert()

        assert (await system.daemon.hook("rollback", other))[0] == 403
        assert (await system.daemon.hook("confirm-traffic-increase", other))[0] == 200
        await system.tick()
        await setup.record("Completed")
        assert await setup.get(ROUTES, "other") == before


async def test_with_continuous_ticks_each_revision_with_an_alert_fails_at_zero(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """Each alert arrives at a random time. The interval of the ticks is 0.2 seconds."""
    random_source = random.Random(20261123)
    async with run_with_flagger(
        cluster, setup, tmp_path, until=AT_10, hooks=["rollback"], second=0.02, now=wall_clock
    ) as system:
        system.simulator.flagger.start()
        system.simulator.kubelet.start()
        for number in range(3, 6):
            before = await system.revision()
            await system.simulator.deploy(str(number))
            await eventually(functools.partial(has_new_revision_with_traffic, system, before))
            await asyncio.sleep(random_source.uniform(0, 0.2))
            await system.wait_for_sync()
            offset = len(system.log())
            assert await system.alert(fingerprint=f"{number}" * 16) == "ROLL_BACK alert-fires"
            record = await system.record(f"podinfo-{await system.revision()}", "Completed")

            assert await system.phase() == "Failed"
            assert await system.simulator.weights() == ZERO
            assert record["status"].get("driftCorrections", 0) == len(
                weight_increases(from_first_zero(system.log()[offset:]))
            )
        await system.simulator.flagger.stop()


def from_first_zero(lines: Sequence[str]) -> Sequence[str]:
    """Return the lines from the first write of 0 on, without repetitions.

    Flagger can change the routes before the test reads them. Then the line after the alert has Flagger's weights.
    """
    zeros = [number for number, line in enumerate(lines) if line.startswith("VS weights=100/0")]
    alerts = [number for number, line in enumerate(lines) if line.startswith("ALERT")]
    return list(dict.fromkeys(lines[min(zeros + alerts) :]))


async def has_new_revision_with_traffic(system: DaemonWithFlagger, previous: str) -> bool:
    """Return whether a new revision receives traffic."""
    return await system.revision() != previous and not await system.is_at_zero()
