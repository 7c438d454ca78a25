"""The scenarios that every controller passes. The unit test of the same name replays their recordings."""

import datetime
import itertools
import json

import pytest

from tests.controllers.drivers import DRIVERS, Flagger
from tests.controllers.real_release import now

EACH_CONTROLLER = ["argo-istio", "flagger-istio", "none-istio"]
LATE_PASS = datetime.timedelta(seconds=2)


def without_late_pass_of_argo(release, history):
    """A pass that has read the Rollout before the abort can restore the weight, as controllers.md says.

    This permits one such return: it begins before Argo Rollouts writes ``abortedAt``, and lasts under two seconds.
    """
    spells = [list(writes) for _, writes in itertools.groupby(history, lambda write: write[0] > 0)]
    if len(spells) != 5 or not release.of_kind("Rollout"):
        return history
    idle, released, zeroed, returned, rest = spells
    before = [*idle, *released, *zeroed]
    assert not any(written.get("status", {}).get("abortedAt") for _, written in before)
    assert max(percent for percent, _ in returned) <= max(percent for percent, _ in released)
    (_, restoring), (_, correcting) = returned[0], rest[0]
    assert release.seen_at(correcting) - release.seen_at(restoring) < LATE_PASS
    return before + rest


@pytest.mark.parametrize("name", DRIVERS)
async def test_an_alert_after_a_warning_removes_all_traffic_for_good(start, name):
    release = await start(DRIVERS[name])
    await release.deploy("v2")
    release.mark("released")
    assert (
        json.loads((await release.daemon.get(f"/api/v1/canaries/{release.namespace}/cart"))[1])["weight"]
        == release.driver.weight
    )

    assert await release.alert("warning") == "alert-pauses"
    assert await release.alert() == "alert-fires"
    await release.until(lambda: release.condition("Proved") and not release.pods("v2") and not release.ready("v2"))
    await release.until(lambda: release.condition("Completed") or not release.driver.program)
    release.mark("rolled back")

    history = without_late_pass_of_argo(release, list(release.history("v2")))
    assert [has_traffic for has_traffic, _ in itertools.groupby(one > 0 for one, _ in history)] == [False, True, False]
    assert {percent for percent, written in history if written.get("status", {}).get("zeroedAt")} == {0}
    assert not release.condition("Escalated")
    release.save(f"rollback-{name}")


@pytest.mark.parametrize("name", [*EACH_CONTROLLER, "argo-blue-green", "argo-replicas"])
async def test_traffic_moves_only_when_stable_has_ready_pods(start, name):
    release = await start(DRIVERS[name])
    await release.deploy("v2")
    release.broken.add("v1")
    await release.until(lambda: not release.ready("v1"))
    release.mark("stable is down")

    assert await release.alert() == "stable-not-ready"
    await release.until(lambda: "are ready" in release.condition("Escalated"))
    escalated_at = now()
    await release.until(lambda: now() - escalated_at > datetime.timedelta(seconds=3))
    assert release.percent("v2") >= release.driver.weight

    release.broken.clear()
    await release.until(lambda: release.condition("Proved") and release.percent("v1") == 100)
    release.save(f"empty-stable-{name}")


@pytest.mark.parametrize("name", EACH_CONTROLLER)
async def test_a_change_of_replicas_and_a_restart_begin_no_revision(start, name):
    release = await start(DRIVERS[name])
    await release.deploy("v2")
    release.mark("released")
    firing_since = now()
    await release.until(lambda: now() - firing_since > datetime.timedelta(seconds=8))
    await release.patch(release.driver.scaled, spec={"replicas": 8})
    await release.until(lambda: release.status(release.driver.scaled).get("readyReplicas", 0) >= 8)
    await release.restart_daemon()
    release.mark("scaled")

    assert await release.alert(starts_at=firing_since.isoformat()) == "alert-fires"
    await release.until(lambda: release.condition("Proved"))
    assert release.revision("v2")["attempt"] == 1
    release.save(f"replicas-{name}")


@pytest.mark.parametrize("name", EACH_CONTROLLER)
async def test_the_next_version_gets_traffic_after_a_rollback(start, name):
    release = await start(DRIVERS[name])
    await release.deploy("v2")
    await release.command("rollback", "--reason", "errors")
    await release.until(lambda: release.condition("Proved") and not release.pods("v2"))

    await release.deploy("v3")

    await release.until(lambda: release.condition("Completed"))
    assert (release.percent("v2"), release.percent("v3")) == (0, 25)


@pytest.mark.parametrize("name", [*EACH_CONTROLLER, "argo-workload-ref", "argo-blue-green", "argo-replicas"])
async def test_an_alert_after_the_promotion_escalates_and_revert_restores_the_previous_version(start, name):
    release = await start(DRIVERS[name])
    await release.deploy("v2")
    release.mark("released")
    await release.promote("v2")
    release.mark("promoted")

    assert await release.alert() == "alert-after-promotion"
    assert "reverted: serves cart:v1" in await release.command("revert", "--yes", "--wait", "90s")

    await release.until(lambda: release.percent("v1") == 100 and release.revision("v2")["phase"] == "Reverted")
    release.save(f"promotion-{name}")


async def test_flagger_is_not_told_to_roll_back_to_a_primary_with_0_replicas(start):
    """Flagger treats this primary as ready, and asks its rollback webhook."""
    release = await start(Flagger())
    await release.deploy("v2")
    release.broken.add("v1")
    await release.until(lambda: not release.ready("v1"))
    await release.patch("Deployment/cart-primary", spec={"replicas": 0})

    assert await release.alert() == "stable-not-ready"

    await release.until(lambda: "rollback answered 403 stable-not-ready" in str(release.revision("v2")["timeline"]))
    assert release.percent("v2") == 25
