"""Whole releases in virtual time: the seed determines the delay of each message, so each seed has another order."""

import asyncio
from pathlib import Path
from typing import Any

import pytest

from tests.support.seeds import nightly
from tests.support.simulation import simulated_release
from tests.support.simulation.simulated_release import Release

pytestmark = pytest.mark.slow

SEEDS = [0, *nightly(1)]
MANY_SEEDS = [100, *nightly(*range(101, 120))]


async def promote(release: Release) -> list[tuple[object, ...]]:
    async with release.daemon():
        release.deploy("2")
        await release.wait_for(lambda: release.phase == "Succeeded", within=1_200)
    assert release.rollbacks == []
    return release.trace()


async def fail(release: Release) -> None:
    """An alert fires at a random moment of the analysis. The daemon restarts at another one."""
    random = release.loop.random
    async with release.daemon():
        release.deploy("2")
        await release.wait_for(lambda: release.weight > 0, within=120)
        await asyncio.sleep(random.uniform(0, 150))
        sending = asyncio.create_task(release.send_alert())
        await asyncio.sleep(random.choice([0, 0.002, 0.01, 0.1, 1]) * random.random())
    async with release.daemon():
        await sending
        await release.wait_for(lambda: release.weight == 0, within=1)
        await stays_at_zero(release)
        assert (release.phase, release.rollbacks) == ("Failed", ["Completed"])


async def fail_with_faults(release: Release) -> None:
    """Beside the alert, requests of two replicas fail at random, and another client raises the weight.

    After the faults, the canary is at zero, and the next revision is promoted.
    """
    random = release.loop.random
    async with release.daemon() as port, release.replica() as other_port:
        release.deploy("2")
        await release.wait_for(lambda: release.weight > 0, within=120)
        faults = asyncio.create_task(add_faults(release))
        await asyncio.sleep(random.uniform(0, 100))
        await release.send_alert(port=random.choice([port, other_port]))
        while release.phase == "Progressing":  # a rollback ends when Flagger has accepted the failure
            release.set_weight(random.randint(1, 50))
            await asyncio.sleep(random.uniform(0, 20))
        faults.cancel()
        release.api.faults.clear()
        await release.wait_for(lambda: release.weight == 0, within=5)
        await stays_at_zero(release)
        assert (release.phase, release.rollbacks) == ("Failed", ["Completed"])
        await release.send_alert(status="resolved")
        release.deploy("3")
        await release.wait_for(lambda: release.phase == "Succeeded", within=1_200)
        assert release.rollbacks == ["Completed"]


async def promote_by_stages(release: Release) -> None:
    """Requests fail at random, but the canary is healthy."""
    weights = []
    async with release.daemon(), release.replica():
        faults = asyncio.create_task(add_faults(release))
        while release.weight < 100:
            weights.append(release.weight)
            await asyncio.sleep(0.5)
            assert release.loop.time() < 1_800, f"weight {release.weight}"
        faults.cancel()
    assert list(dict.fromkeys(weights)) == [0, 5, 25, 50]
    assert release.rollbacks == []


async def fail_in_a_stage(release: Release) -> None:
    """Another client raises the weight during the rollback. The next revision starts again with the first stage."""
    random = release.loop.random
    async with release.daemon() as port, release.replica() as other_port:
        await release.wait_for(lambda: release.weight > 0, within=60)
        faults = asyncio.create_task(add_faults(release))
        await asyncio.sleep(random.uniform(0, 170))
        await release.send_alert(port=random.choice([port, other_port]))
        for _ in range(3):
            await asyncio.sleep(random.uniform(0, 20))
            release.set_weight(random.randint(1, 50))
        faults.cancel()
        release.api.faults.clear()
        await release.wait_for(lambda: release.weight == 0, within=5)
        await stays_at_zero(release)
        assert release.rollbacks == ["Proved"]
        await release.send_alert(status="resolved")
        release.deploy("v5")
        await release.wait_for(lambda: release.weight == 100, within=900)
        assert release.rollbacks == ["Completed"]


async def add_faults(release: Release) -> None:
    """Requests of the daemon fail in different ways, until cancelled."""
    random = release.loop.random
    while True:
        await asyncio.sleep(random.uniform(0, 5))
        where: dict[str, Any] = {
            "user_agent": "pullback",
            "verb": random.choice(["get", "list", "watch", "create", "patch", "update"]),
            "times": random.randint(1, 3),
        }
        match random.randrange(6):
            case 0:
                release.api.faults.fail(random.choice([409, 429, 500, 503]), **where)
            case 1:
                release.api.faults.slow(random.uniform(0, 3), **where)
            case 2:
                release.api.faults.hang(**where)
            case 3:
                release.api.faults.reset(**where)
            case 4:
                release.api.faults.lose_response(**where)
            case _:
                release.api.faults.cut_watches()


async def stays_at_zero(release: Release) -> None:
    """For five minutes. Meanwhile, no replica repeats its requests without a pause."""
    before = len(release.api.requests)
    for _ in range(600):
        await asyncio.sleep(0.5)
        assert release.weight == 0, f"at {release.loop.time()}"
    assert len(release.api.requests) - before < 6_000


def test_runs_with_the_same_seed_are_equal(tmp_path: Path) -> None:
    first, second, other = (simulated_release.run(promote, tmp_path, seed) for seed in (1, 1, 2))
    assert first == second
    assert first != other


@pytest.mark.parametrize("seed", SEEDS)
def test_a_failing_canary_is_set_to_zero_and_stays_there(seed: int, tmp_path: Path) -> None:
    simulated_release.run(fail, tmp_path, seed)


@pytest.mark.parametrize("seed", SEEDS)
def test_a_failing_canary_is_set_to_zero_despite_faults(seed: int, tmp_path: Path) -> None:
    simulated_release.run(fail_with_faults, tmp_path, seed)


@pytest.mark.parametrize("seed", SEEDS)
def test_the_stage_driver_promotes_a_healthy_canary_despite_faults(seed: int, tmp_path: Path) -> None:
    simulated_release.run_staged(promote_by_stages, tmp_path, seed)


@pytest.mark.parametrize("seed", SEEDS)
def test_a_canary_that_fails_in_a_stage_is_set_to_zero_despite_faults(seed: int, tmp_path: Path) -> None:
    simulated_release.run_staged(fail_in_a_stage, tmp_path, seed)


async def starts_again(release: Release) -> None:
    release.api.faults.slow(1, verb="patch", resource="virtualservices", times=None)  # each weight lasts a second
    await release.wait_for(lambda: release.weight == 0, within=15)
    await release.wait_for(lambda: release.weight > 0, within=60)
    assert release.weight == 5
    await release.wait_for(lambda: release.weight != 5, within=90)
    assert release.weight == 25


@pytest.mark.parametrize("weight", [5, 25])
def test_a_new_revision_does_not_keep_a_weight_that_is_not_recorded_yet(weight: int, tmp_path: Path) -> None:
    async def scenario(release: Release) -> None:
        async with release.daemon(), release.replica():
            await release.wait_for(lambda: release.weight == weight, within=120, every=0.005)
            release.deploy("v5")
            await starts_again(release)

    simulated_release.run_staged(scenario, tmp_path, seed=0)


@pytest.mark.parametrize(("weight", "restarts"), [(5, True), (25, True), (10, False)])
def test_a_new_leader_keeps_only_a_weight_that_the_stage_driver_cannot_have_written(
    weight: int, restarts: bool, tmp_path: Path
) -> None:
    async def scenario(release: Release) -> None:
        async with release.daemon():
            await release.wait_for(lambda: release.weight == 5, within=60)
        release.set_weight(weight)
        release.deploy("v5")
        release.api.faults.slow(1, verb="patch", resource="virtualservices", times=None)  # each weight lasts a second
        async with release.daemon():
            await release.wait_for(lambda: release.weight != weight, within=120)
            assert release.weight == (0 if restarts else 25)

    simulated_release.run_staged(scenario, tmp_path, seed=0)


@pytest.mark.parametrize(("before", "after"), [(0, 5), (5, 25)])
def test_a_new_revision_does_not_keep_a_weight_that_is_being_written(before: int, after: int, tmp_path: Path) -> None:
    async def scenario(release: Release) -> None:
        async with release.daemon(), release.replica():
            await release.wait_for(lambda: release.weight == before, within=60)
            await asyncio.sleep(1 if before else 0)  # the first increase does not wait for a soak time
            fault = release.api.faults.slow(1, verb="patch", resource="virtualservices", times=1)
            await release.wait_for(lambda: fault.hits > 0, within=120)
            release.deploy("v5")
            await release.wait_for(lambda: release.weight == after, within=2, every=0.0001)
            await starts_again(release)

    simulated_release.run_staged(scenario, tmp_path, seed=0)


@pytest.mark.parametrize("pause_delay", [0, 40], ids=["during the rollback", "after the rollback"])
@pytest.mark.parametrize("leader_rolls_back", [True, False])
def test_an_alert_that_is_resolved_at_another_replica_before_the_proof_leaves_no_pause(
    leader_rolls_back: bool, pause_delay: float, tmp_path: Path
) -> None:
    async def scenario(release: Release) -> None:
        async with release.daemon() as leader:
            release.deploy("2")
            await release.wait_for(lambda: release.weight > 0, within=120)
            async with release.replica() as follower:
                await asyncio.sleep(2)
                first, second = (leader, follower) if leader_rolls_back else (follower, leader)
                started_at = release.loop.now()
                release.api.faults.fail(503, user_agent="pullback", verb="patch", resource="canaries", times=1_000)
                assert await release.alert(started_at, port=first) == 200
                assert await release.alert(started_at, status="resolved", port=second) == 503, "the end is not stored"
                await asyncio.sleep(pause_delay)
                assert (release.rollbacks == ["Completed"]) is (pause_delay > 0)
                release.api.faults.clear()
                assert await release.alert(started_at, status="resolved", port=second) == 200
                await asyncio.sleep(70)
                assert not release.is_paused_by_alert
                release.deploy("3")
                await release.wait_for(lambda: release.weight > 0, within=120)
                # Alertmanager also resolves an alert while Prometheus is unreachable. It returns with the same start.
                assert await release.alert(started_at, port=first) == 200
                await asyncio.sleep(20)
                assert release.is_paused_by_alert

    simulated_release.run(scenario, tmp_path, seed=0)


def test_the_end_of_an_alert_outlives_the_replica_that_has_received_it(tmp_path: Path) -> None:
    async def scenario(release: Release) -> None:
        def annotations() -> list[str]:
            return list(release._read("canaries.flagger.app")["metadata"].get("annotations", ()))

        async with release.daemon() as leader:
            release.deploy("2")
            await release.wait_for(lambda: release.weight > 0, within=120)
            started_at = release.loop.now()
            release.api.faults.freeze_watches("canaries")  # the leader does not observe the end in time
            async with release.replica() as follower:
                await asyncio.sleep(1)
                assert await release.alert(started_at, port=leader) == 200
                assert await release.alert(started_at, status="resolved", port=follower) == 200
            await release.wait_for(lambda: release.is_paused_by_alert, within=20, every=0.001)
            await release.wait_for(lambda: not release.is_paused_by_alert, within=1)
            assert annotations() == ["resolved.pullback.dev/a790beef2dcf050a"]
            await release.wait_for(lambda: not annotations(), within=310, every=5)

    simulated_release.run(scenario, tmp_path, seed=0)


@pytest.mark.parametrize("seed", MANY_SEEDS)
def test_a_failing_canary_is_set_to_zero_in_any_order_of_events(seed: int, tmp_path: Path) -> None:
    simulated_release.run(fail, tmp_path, seed)


@pytest.mark.parametrize("seed", MANY_SEEDS)
def test_a_failing_canary_is_set_to_zero_despite_any_faults(seed: int, tmp_path: Path) -> None:
    simulated_release.run(fail_with_faults, tmp_path, seed)


@pytest.mark.parametrize("seed", MANY_SEEDS)
def test_the_stage_driver_and_rollbacks_work_despite_any_faults(seed: int, tmp_path: Path) -> None:
    simulated_release.run_staged(promote_by_stages, tmp_path, seed)
    simulated_release.run_staged(fail_in_a_stage, tmp_path, seed)


@pytest.mark.parametrize("weight", [5, 25])
@pytest.mark.parametrize("has_flagger", [True, False])
def test_a_restart_does_not_extend_a_stage(has_flagger, weight, tmp_path):
    async def scenario(release):
        async with release.daemon():
            if has_flagger:
                release.deploy("2")
            await release.wait_for(lambda: release.weight == weight, within=300)
            began = release.loop.time()
            await asyncio.sleep(40)
        async with release.daemon():
            await release.wait_for(lambda: release.weight > weight, within=300)
        return release.loop.time() - began

    seconds = (simulated_release.run if has_flagger else simulated_release.run_staged)(scenario, tmp_path, seed=0)

    assert 54 <= seconds < 75, "the stage takes 60 seconds, and 100 if it starts again"
