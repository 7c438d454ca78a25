"""Flagger rests while Pullback keeps a release at 0%, so a team's ``pre-rollout`` webhook runs once for a version."""

import asyncio
import datetime
import json

import pytest

from daemon.release.flagger import rest_task
from tests.support.cluster import manifest_tools
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.protected_flagger import protected_flagger
from tests.support.cluster.scripted_verdicts import HEALTHY, STRUCK, ScriptedVerdicts

RUNNING, SUSPENDED, NOT_READY = (None, None), (True, None), (None, 200)
PAUSED = "pullback.dev/paused"


@pytest.fixture
def verdicts(monkeypatch):
    monkeypatch.setattr(rest_task, "_METRICS_SECONDS", 0.5)
    monkeypatch.setattr(rest_task, "_ASK_INTERVAL", datetime.timedelta(seconds=0.2))
    monkeypatch.setattr(rest_task, "_PASS_SECONDS", 0.1)
    return ScriptedVerdicts(monkeypatch)


@pytest.fixture
async def flagger(cluster, setup, tmp_path, verdicts):
    async with protected_flagger(cluster, setup, tmp_path) as running:
        yield running


async def strike(flagger, verdicts, switches=SUSPENDED):
    await flagger.release_until(10)
    verdicts.set(flagger.system.setup.namespace, STRUCK)
    await flagger.until(flagger.switches, switches)
    await flagger.system.tick(3)
    assert (await flagger.weight(), flagger.migrations) == (0, 1)


async def end_strike(flagger, verdicts, switches=RUNNING):
    verdicts.set(flagger.system.setup.namespace, HEALTHY)
    await eventually(lambda: has_no_hold(flagger))
    await flagger.until(flagger.switches, switches)


async def has_no_hold(flagger):
    return "pullback.dev/hold" not in await flagger.annotations()


async def test_each_strike_ends_at_the_first_step(flagger, verdicts):
    await strike(flagger, verdicts)
    await end_strike(flagger, verdicts)
    assert await flagger.weight() == 5

    verdicts.set(flagger.system.setup.namespace, STRUCK)
    await flagger.until(flagger.switches, SUSPENDED)
    await end_strike(flagger, verdicts)
    await flagger.system.tick_until("Succeeded")
    assert flagger.migrations == 1


async def test_with_a_config_map_flagger_keeps_looking_for_a_fix(flagger, verdicts, setup):
    """The team's own threshold returns afterwards, and its next apply can remove it."""

    async def apply(**analysis):
        body = {"apiVersion": "flagger.app/v1beta1", "kind": "Canary", "metadata": {"name": "podinfo"}}
        body["spec"] = {"analysis": {"threshold": 5, **analysis}}
        assert (
            await manifest_tools.apply_on_server(setup.http, f"{CANARIES.format(setup.namespace)}/podinfo", body) == 200
        )

    container = {"name": "podinfo", "image": "podinfo:1", "envFrom": [{"configMapRef": {"name": "settings"}}]}
    await setup.create("/api/v1/namespaces/{}/configmaps", {"metadata": {"name": "settings"}, "data": {"a": "b"}})
    await setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"template": {"spec": {"containers": [container]}}}})
    await apply(canaryReadyThreshold=75)
    await strike(flagger, verdicts, NOT_READY)
    await end_strike(flagger, verdicts, (None, 75))
    await flagger.system.tick_until("Succeeded")
    await apply()
    assert (flagger.migrations, await flagger.switches()) == (1, RUNNING)


async def test_a_fix_gets_its_own_webhook_and_no_weight_before_it(flagger, verdicts):
    await strike(flagger, verdicts)
    await flagger.system.simulator.deploy("3")
    await flagger.until(flagger.switches, NOT_READY)
    await end_strike(flagger, verdicts)
    assert await flagger.weight() == 0

    await flagger.system.tick_until("Succeeded")
    assert flagger.migrations == 2


async def test_a_suspension_of_the_team_stays(flagger, verdicts):
    await flagger.release_until(10)
    await flagger.change(suspend=True)
    verdicts.set(flagger.system.setup.namespace, STRUCK)
    await flagger.until(flagger.weight, 0)
    await end_strike(flagger, verdicts, SUSPENDED)
    await asyncio.sleep(1)
    assert (await flagger.switches(), await flagger.weight()) == (SUSPENDED, 0)


async def test_a_team_takes_the_suspension_over_with_its_manifest(flagger, verdicts):
    await strike(flagger, verdicts)
    applied = {"kubectl.kubernetes.io/last-applied-configuration": json.dumps({"spec": {"suspend": True}})}
    await flagger.change("kubectl-client-side-apply", annotations=applied, suspend=True)
    await end_strike(flagger, verdicts, SUSPENDED)
    await asyncio.sleep(1)
    assert (await flagger.switches(), await flagger.weight()) == (SUSPENDED, 0)


async def test_a_copy_that_a_person_applies_in_a_strike_keeps_no_suspension(flagger, verdicts, setup):
    await strike(flagger, verdicts)
    saved = manifest_tools.save(await flagger.read())
    saved["spec"]["analysis"]["threshold"] = 9
    assert await manifest_tools.apply_on_client(setup.http, f"{CANARIES.format(setup.namespace)}/podinfo", saved) == 200
    await end_strike(flagger, verdicts)
    assert await flagger.weight() == 5


@pytest.mark.parametrize(("has_webhook", "weight"), [(True, 5), (False, 0)])
async def test_a_suspension_that_git_undoes_is_not_repeated(flagger, verdicts, has_webhook, weight):
    """Without a webhook of the team, nothing is repeated at 0%, so the canary stays there."""
    await strike(flagger, verdicts)
    await flagger.protect(*[flagger.team_webhook()][:has_webhook])
    await flagger.change("argocd-controller", suspend=False)
    await flagger.until(flagger.weight, weight)
    await flagger.system.tick(3)
    assert (await flagger.weight(), await flagger.switches(), flagger.migrations) == (weight, (False, None), 1)


async def test_a_promotion_is_not_suspended(flagger, verdicts):
    """Flagger was in its pass when the strike began."""
    await strike(flagger, verdicts)
    await flagger.system.setup.merge(
        "/apis/flagger.app/v1beta1/namespaces/{}/canaries", "podinfo/status", {"status": {"phase": "Promoting"}}
    )
    await flagger.until(flagger.switches, RUNNING)


@pytest.mark.parametrize(("gate", "migrations"), [(None, 1), ("confirm-traffic-increase", 2)])
async def test_a_pause_before_the_first_weight(flagger, gate, migrations):
    """Only Flagger can ask a gate of the team, so Pullback must not write the first weight past it."""
    await flagger.protect(flagger.team_webhook(), *([flagger.team_webhook("ask", gate)] if gate else []))
    await flagger.change(annotations={PAUSED: "true"})
    await flagger.system.simulator.deploy("2")
    await flagger.system.tick(5)
    assert (await flagger.switches(), await flagger.weight(), flagger.migrations) == (SUSPENDED, 0, 1)

    await flagger.change(annotations={PAUSED: None})
    await flagger.until(flagger.switches, RUNNING)
    assert await flagger.weight() == (0 if gate else 5)
    await flagger.system.tick_until("Succeeded")
    assert flagger.migrations == migrations


async def test_a_rollback_webhook_of_the_team_works_during_a_pause(flagger):
    await flagger.protect(flagger.team_webhook(), flagger.team_webhook("stop", "rollback"))
    await flagger.change(annotations={PAUSED: "true"})
    await flagger.system.simulator.deploy("2")
    await flagger.system.tick(3)
    flagger.system.simulator.stub.answers["rollback"] = 200
    await flagger.system.tick()
    assert await flagger.system.phase() == "Failed"


async def read_failed_checks(flagger):
    return (await flagger.read())["status"]["failedChecks"]


async def roll_back_without_webhooks(flagger):
    await flagger.release_until(10)
    ended = dict.fromkeys(("pullback.dev/detection", "pullback.dev/webhooks", "pullback.dev/protection"))
    await flagger.change(annotations=ended, analysis={"webhooks": [flagger.team_webhook()]})
    assert await flagger.system.alert() == "ROLL_BACK alert-fires"


async def test_flagger_fails_a_rolled_back_version_without_any_webhook(flagger):
    await roll_back_without_webhooks(flagger)
    await eventually(lambda: read_failed_checks(flagger))
    await flagger.until(flagger.switches, RUNNING)
    await flagger.system.tick()
    assert (await flagger.system.phase(), await flagger.weight(), flagger.migrations) == ("Failed", 0, 1)
    await flagger.release_until(5, "3")


async def test_a_release_by_a_person_takes_the_failure_back(flagger, pullback, setup):
    await roll_back_without_webhooks(flagger)
    await eventually(lambda: read_failed_checks(flagger))
    code, out, err = await pullback("release", "podinfo", "-n", setup.namespace)
    assert code == 0, out + err
    await flagger.until(lambda: read_failed_checks(flagger), 0)


async def test_without_the_permission_for_the_status_a_rollback_suspends_flagger(flagger, cluster, pullback, setup):
    if cluster.emulator is None:
        pytest.skip("needs the faults of the simulated API server")
    refused = {"verb": "patch", "resource": "canaries", "subresource": "status", "namespace": setup.namespace}
    cluster.emulator.faults.fail(403, **refused, times=None)
    await roll_back_without_webhooks(flagger)
    await flagger.until(flagger.switches, SUSPENDED)
    await flagger.system.tick(3)
    assert (await flagger.weight(), flagger.migrations) == (0, 1)

    await pullback("release", "podinfo", "-n", setup.namespace)
    await flagger.until(flagger.switches, RUNNING)


@pytest.mark.parametrize("option", ["--yes", "--uninstall"])
async def test_unprotect_ends_a_strike(flagger, verdicts, pullback, setup, monkeypatch, option):
    await strike(flagger, verdicts)
    await flagger.system.stop()
    monkeypatch.setenv("PULLBACK_KUBERNETES__NAMESPACES", json.dumps([setup.namespace]))
    code, out, err = await pullback("unprotect", "--all", option)
    assert code == 0, out + err

    assert (await flagger.names(), await flagger.annotations(), await flagger.weight()) == (["migrate"], {}, 5)
    await flagger.system.tick_until("Succeeded")
    assert flagger.migrations == 1
