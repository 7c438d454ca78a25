"""After a plain `helm uninstall`, releases run as before Pullback. No kubelet runs the Job, so the tests do."""

import asyncio

import pytest

from tests.chart.rendering import MINIMAL, render, the
from tests.controllers.drivers import ROLLOUT, Argo, Flagger, template
from tests.controllers.team_webhooks import Migration, deploy_until, is_resting, phase, protect, webhook_names, weights
from tests.support.cluster.scripted_verdicts import STRUCK, ScriptedVerdicts

pytestmark = pytest.mark.timeout(400)


@pytest.fixture
async def migration():
    async with Migration().serve() as served:
        yield served


@pytest.fixture
def uninstall(pullback, monkeypatch):
    async def run(release):
        (container,) = the(await asyncio.to_thread(render, MINIMAL), "Job")["spec"]["template"]["spec"]["containers"]
        monkeypatch.setenv("PULLBACK_KUBERNETES__NAMESPACES", f'["{release.namespace}"]')
        monkeypatch.setenv("PULLBACK_LEASE__NAMESPACE", release.namespace)
        code, out, err = await pullback(*container["args"])
        assert code == 0, out + err
        await asyncio.sleep(3)  # Helm needs a moment to delete the daemon
        await release.stop_daemon()

    return run


async def test_the_next_release_needs_no_daemon(start, migration, uninstall):
    release = await start(Flagger(stepWeights=[25, 50]))
    await protect(release, migration.webhook)
    await uninstall(release)

    await release.patch(release.driver.scaled, spec={"template": template("v2")})
    await release.until(lambda: phase(release) == "Succeeded")
    assert (migration.counts, webhook_names(release)) == ([1], ["migrate"])


async def test_a_strike_ends(start, migration, uninstall, monkeypatch):
    verdicts = ScriptedVerdicts(monkeypatch)
    release = await start(Flagger(stepWeights=[25, 50]))
    await protect(release, migration.webhook)
    await deploy_until(release, "v2", 25)
    verdicts.set(release.namespace, STRUCK)
    await release.until(lambda: is_resting(release))

    await uninstall(release)
    await release.until(lambda: phase(release) == "Succeeded")
    assert migration.counts == [1]


async def test_a_version_that_is_rolled_back_gets_no_traffic(start, migration, uninstall):
    """Flagger has not accepted the rollback yet, because the gates wait for the proxies."""
    release = await start(Flagger(stepWeights=[25, 50]), proof={"window": 60})
    await protect(release, migration.webhook, gates=True)
    await deploy_until(release, "v2", 25)
    assert await release.alert() == "alert-fires"
    await release.until(lambda: is_resting(release))

    await uninstall(release)
    await release.until(lambda: phase(release) == "Failed")
    await deploy_until(release, "v3", 25)
    assert (migration.counts, weights(release, "v2")) == ([1, 1], [0, 25, 0])


@pytest.mark.parametrize("steps", [[{"pause": {"duration": 15}}], []], ids=["in a pause step", "by spec.paused"])
async def test_a_rollout_continues(start, uninstall, steps):
    release = await start(Argo(steps=[{"setWeight": 25}, *steps, {"setWeight": 50}]))
    release.starts_pods = bool(steps)
    await release.patch(ROLLOUT, spec={"template": template("v2")})
    await release.until(lambda: release.pods("v2"))
    await release.command("pause", "--reason", "lunch")
    release.starts_pods = True
    await asyncio.sleep(25)
    assert release.percent("v2") <= 25

    await uninstall(release)
    assert "pullback.dev/" not in str(release.objects[ROLLOUT]["metadata"].get("annotations"))
    await release.until(lambda: release.percent("v2") == 100 and release.driver.is_settled(release))
