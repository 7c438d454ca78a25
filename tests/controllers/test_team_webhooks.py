"""A team's own ``pre-rollout`` webhook runs once for each version, whatever keeps the release at 0%."""

import asyncio

import pytest

from tests.controllers.drivers import Flagger, template
from tests.controllers.team_webhooks import (
    CANARY,
    Migration,
    annotations,
    deploy_until,
    is_resting,
    phase,
    protect,
    spec,
    weights,
)
from tests.support.cluster.apiserver import free_port
from tests.support.cluster.scripted_verdicts import HEALTHY, STRUCK, ScriptedVerdicts

STEPS = {"stepWeights": [10, 25, 50]}
THREE_PASSES = 32
pytestmark = pytest.mark.timeout(400)


@pytest.fixture
async def migration():
    async with Migration().serve() as served:
        yield served


@pytest.fixture
def verdicts(monkeypatch):
    return ScriptedVerdicts(monkeypatch)


@pytest.fixture
def strike(start, migration, verdicts):
    """Returns a release whose version v2 has got a strike at its second step."""

    async def begin(driver=None, pod=None, prepare=None):
        release = await start(driver or Flagger(**STEPS), proof={"window": 12})
        await protect(release, migration.webhook)
        if prepare is not None:
            await prepare(release)
        await deploy_until(release, "v2", 25, pod)
        verdicts.set(release.namespace, STRUCK)
        await release.until(lambda: release.percent("v2") == 0 and is_resting(release))
        return release

    return begin


@pytest.mark.parametrize("provider", ["istio", "nginx", "gatewayapi:v1", "traefik"])
async def test_after_a_strike_the_release_continues_from_its_first_step(strike, migration, verdicts, provider):
    release = await strike(Flagger(provider, **STEPS))
    await asyncio.sleep(THREE_PASSES)
    assert spec(release)["suspend"] is True

    verdicts.set(release.namespace, HEALTHY)
    await release.until(lambda: phase(release) == "Succeeded" and "pullback.dev/suspension" not in annotations(release))

    assert (migration.counts, weights(release, "v2")[:7]) == ([1], [0, 10, 25, 0, 10, 25, 50])
    assert "suspend" not in spec(release)


async def test_a_new_leader_ends_the_suspension(strike, migration, verdicts):
    release = await strike()
    await release.stop_daemon()
    verdicts.set(release.namespace, HEALTHY)
    await release.restart_daemon()
    await release.until(lambda: phase(release) == "Succeeded")
    assert migration.counts == [1]


async def test_a_fix_ships_during_a_strike(strike, migration, verdicts):
    release = await strike()
    await release.patch(release.driver.scaled, spec={"template": template("v3")})
    await release.until(lambda: release.revision("v3").get("phase") == "Analysing")
    verdicts.set(release.namespace, HEALTHY)
    await release.until(lambda: phase(release) == "Succeeded")
    assert (migration.counts, weights(release, "v2")) == ([1, 1], [0, 10, 25, 0])


@pytest.mark.parametrize("kind", ["ConfigMap", "Secret"])
async def test_a_fix_of_the_configuration_ships_during_a_strike(strike, migration, verdicts, kind):
    path, field = f"/api/v1/namespaces/{{}}/{kind.lower()}s", "data" if kind == "ConfigMap" else "stringData"
    pod = template("v2")
    pod["spec"]["containers"][0]["envFrom"] = [{f"{kind[0].lower()}{kind[1:]}Ref": {"name": "settings"}}]

    async def create(release):
        document = {"apiVersion": "v1", "kind": kind, "metadata": {"name": "settings"}, field: {"mode": "bad"}}
        await release.setup.create(path, document)

    release = await strike(pod=pod, prepare=create)
    await asyncio.sleep(THREE_PASSES)
    assert (migration.counts, release.percent("v2")) == ([1], 0)
    before = release.status(CANARY)["trackedConfigs"]

    await release.setup.merge(path, "settings", {field: {"mode": "good"}})
    async with asyncio.timeout(15):
        await release.until(lambda: release.status(CANARY)["trackedConfigs"] != before)
    verdicts.set(release.namespace, HEALTHY)
    await release.until(lambda: phase(release) == "Succeeded")

    assert (migration.counts, is_resting(release)) == ([1, 1], False)


async def test_a_rollback_during_a_strike_fails_the_release(strike, migration):
    release = await strike()
    assert await release.alert() == "alert-fires"
    async with asyncio.timeout(15):
        await release.until(lambda: phase(release) == "Failed")
    assert (migration.counts, weights(release, "v2")) == ([1], [0, 10, 25, 0])


async def test_a_strike_returns_to_the_first_step_if_the_suspension_is_undone(strike, migration, verdicts):
    release = await strike()
    await release.patch(CANARY, "kustomize-controller", spec={"suspend": False})
    await asyncio.sleep(THREE_PASSES)
    assert (release.percent("v2"), is_resting(release)) == (10, False)

    verdicts.set(release.namespace, HEALTHY)
    await release.until(lambda: phase(release) == "Succeeded")
    assert migration.counts == [1]


@pytest.mark.parametrize("gates", [False, True], ids=["holds", "gates"])
async def test_a_rollback_does_not_repeat_the_webhook(start, migration, gates):
    """With gates, Flagger must wait for the proxies before it accepts the rollback."""
    release = await start(Flagger(**STEPS), proof={"window": 25})
    await protect(release, migration.webhook, gates=gates)
    await deploy_until(release, "v2", 10)
    assert await release.alert() == "alert-fires"
    await release.until(lambda: phase(release) == "Failed")
    assert (migration.counts, weights(release, "v2")) == ([1], [0, 10, 0])


@pytest.mark.parametrize("gates", [False, True], ids=["holds", "gates"])
async def test_a_pause_before_the_first_weight_does_not_repeat_the_webhook(start, migration, gates):
    release = await start(Flagger(**STEPS))
    await protect(release, migration.webhook, gates=gates)
    await release.patch(CANARY, metadata={"annotations": {"pullback.dev/paused": "true"}})
    await release.patch(release.driver.scaled, spec={"template": template("v2")})
    await release.until(lambda: migration.counts)
    await asyncio.sleep(THREE_PASSES)
    assert release.percent("v2") == 0

    await release.command("resume")
    await release.until(lambda: phase(release) == "Succeeded")
    assert (migration.counts, weights(release, "v2")[:4]) == ([1], [0, 10, 25, 50])


@pytest.mark.parametrize(("webhooks", "most_runs"), [("none", 1), ("unreachable", 3)])
async def test_a_rollback_that_no_webhook_brings_to_flagger_fails_the_release(start, migration, webhooks, most_runs):
    """Pullback needs two intervals to find out that Flagger does not reach it."""
    release = await start(Flagger(**STEPS, webhooks=[migration.webhook]))
    await deploy_until(release, "v2", 10)
    if webhooks == "unreachable":
        await protect(release, migration.webhook, port=free_port())

    assert await release.alert() == "alert-fires"
    await release.until(lambda: phase(release) == "Failed")
    assert weights(release, "v2") == [0, 10, 0]
    assert sum(migration.counts) <= most_runs

    await release.patch(CANARY, spec={"analysis": {"webhooks": [migration.webhook]}}, metadata={"annotations": None})
    await deploy_until(release, "v3", 10)


async def test_a_revert_during_a_strike_leaves_no_suspension(start, migration, verdicts):
    release = await start(Flagger(stepWeights=[25]))
    await protect(release, migration.webhook)
    await release.deploy("v2")
    await release.promote("v2")
    await release.deploy("v3")
    verdicts.set(release.namespace, STRUCK)
    await release.until(lambda: is_resting(release))

    await release.command("revert", "--yes", "--wait", "80", "--to", "v1")
    await release.until(lambda: release.percent("v1") == 100 and not spec(release).get("skipAnalysis"))
    await asyncio.sleep(2)
    assert not is_resting(release)
