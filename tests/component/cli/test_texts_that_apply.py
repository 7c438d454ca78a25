"""A command gives only advice that applies, calls a version by one name, and does not repeat its limits."""

import asyncio
import datetime
import json
import re

import pytest

from daemon.cli.commands import revert, wait
from daemon.model import protection
from daemon.setup.protect import webhooks
from tests.support.builders import objects
from tests.support.builders.analyses import STEEP
from tests.support.cluster import discovered_canary
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, ROUTES
from tests.support.cluster.daemon_with_flagger import AT_5, run_with_flagger
from tests.support.cluster.finish_setup import CANARY, STABLE
from tests.support.cluster.rollback_steps import CONFIG_MAPS
from tests.support.cluster.settings_setup import BAD, with_good_setting

pytestmark = pytest.mark.usefixtures("no_outage")


async def add_webhooks(setup, *, gates):
    hooks = webhooks.add(
        [], "pullback.pullback", "http://pullback.pullback", setup.namespace, "x", gates=gates, with_pre_rollout=False
    )
    await setup.merge(CANARIES, "podinfo", {"spec": {"analysis": {"webhooks": hooks}}})


async def test_revert_accepts_a_rollback_that_has_completed_since_its_plan(
    cluster, setup, tmp_path, pullback, monkeypatch
):
    loop, make_plan = asyncio.get_running_loop(), revert.build_plan

    async def complete_rollback():
        await system.alert()
        await system.tick_until("Failed")
        await setup.record("Completed")

    async def plan_and_be_overtaken(*arguments, **options):
        plan = await make_plan(*arguments, **options)
        await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(complete_rollback(), loop))
        return plan

    monkeypatch.setattr(revert, "build_plan", plan_and_be_overtaken)
    async with run_with_flagger(cluster, setup, tmp_path, until=AT_5, settings=STEEP, replica_sets=True) as system:
        code, out, errors = await pullback("revert", f"{setup.namespace}/podinfo", "--yes")
    assert (code, len(await setup.records()), "has already ended" in out) == (0, 1, True), (out, errors)


@pytest.mark.parametrize(("stable_release", "warns"), [("shop", True), ("shop-canary", False)])
async def test_finish_names_the_config_map_of_the_helm_release_of_the_canary(setup, pullback, stable_release, warns):
    def owned_by(release):
        return {"annotations": {"meta.helm.sh/release-name": release}}

    await discovered_canary.create_release(setup, weight=100)
    await setup.create(CONFIG_MAPS, {"metadata": {"name": "settings"} | owned_by("shop-canary")})
    template = {"spec": {"volumes": [{"name": "settings", "configMap": {"name": "settings"}}]}}
    await setup.merge(DEPLOYMENTS, CANARY, {"metadata": owned_by("shop-canary"), "spec": {"template": template}})
    await setup.merge(DEPLOYMENTS, STABLE, {"metadata": owned_by(stable_release)})
    code, _, errors = await pullback("finish", f"{setup.namespace}/{discovered_canary.NAME}", "--yes", "--wait", "0")
    assert (code, "Helm release shop-canary: ConfigMap settings" in errors) == (0, warns), errors


@pytest.mark.parametrize("gates", [True, False])
async def test_status_shows_stages_and_approvals_only_if_flagger_asks_for_them(setup, pullback, gates):
    await setup.add_canary()
    await add_webhooks(setup, gates=gates)
    _, out, _ = await pullback("status", f"{setup.namespace}/podinfo", "-o", "wide")
    assert ("5% for 30 min" in out, "approvals: 1" in out) == (gates, gates), out


async def test_status_shows_no_default_stages_for_a_pipeline(setup, pullback):
    await discovered_canary.create_release(setup)
    _, out, _ = await pullback("status", f"{setup.namespace}/{discovered_canary.NAME}", "-o", "wide")
    assert ("stages: none" in out, "approvals: 0" in out) == (True, True), out


async def test_a_role_is_not_the_name_of_a_version(setup, pullback):
    await setup.add_canary(weight=0, phase="Succeeded")
    for name, role in (("podinfo", "canary"), ("podinfo-primary", "stable")):
        deployment = objects.deployment(setup.namespace, name)
        deployment["spec"]["template"]["metadata"]["labels"]["version"] = role
        deployment["spec"]["template"]["spec"]["containers"][0]["image"] = "podinfo:6.14.1"
        await (
            setup.merge(DEPLOYMENTS, name, deployment) if role == "canary" else setup.create(DEPLOYMENTS, deployment)
        )
    _, out, _ = await pullback("status", f"{setup.namespace}/podinfo")
    assert "100% stable (6.14.1)" in out, out


async def test_wait_says_once_what_protects_the_release(setup, pullback, monkeypatch):
    await setup.add_canary()
    await add_webhooks(setup, gates=False)
    works = protection.Link(True, "it works")
    evidence = protection.Evidence(datetime.datetime.now(datetime.UTC), works, works, works).dump()
    await setup.merge(CANARIES, "podinfo", {"metadata": {"annotations": {"pullback.dev/protection": evidence}}})
    loop, weights = asyncio.get_running_loop(), iter([20, 30])

    async def take_step(*_):
        weight = next(weights, None)
        step = setup.set_weight(weight) if weight else setup.delete(CANARIES, "podinfo")
        await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(step, loop))
        return 0.0

    monkeypatch.setattr(wait, "read_downtime", take_step)
    monkeypatch.setattr(wait, "_POLL_SECONDS", 0.01)
    _, _, progress = await pullback("wait", f"{setup.namespace}/podinfo")
    assert ["Protected by" in line for line in progress.splitlines()] == [True, False, False], progress


async def test_doctor_leaves_out_the_canaries_of_other_namespaces(setup, pullback):
    await setup.add_canary()

    async def names_canary(*words):
        findings = json.loads((await pullback("doctor", "-o", "json", *words))[1])["findings"]
        return any(f"{setup.namespace}/podinfo" in finding["where"] for finding in findings)

    assert (await names_canary("-n", setup.namespace), await names_canary("-n", "other")) == (True, False)


async def test_history_and_status_give_a_version_the_same_name(cluster, setup, tmp_path, pullback, monkeypatch):
    monkeypatch.setenv("COLUMNS", "160")
    async with with_good_setting(cluster, setup, tmp_path, pullback) as release:
        await release.deploy(3, BAD)
        assert (await release.command("rollback", "--reason", "errors"))[0] == 0
        (name,) = set(re.findall(r"3\+\w{6}", (await release.command("status"))[1]))
        assert f" {name} " in (await release.command("history"))[1]


async def test_protect_names_the_annotations_for_a_route_whose_names_tell_nothing(setup, pullback):
    route = discovered_canary.routes(setup.namespace, 10)
    route["spec"]["http"] = [{"route": [discovered_canary.to("v1", 90), discovered_canary.to("v2", 10)]}]
    await setup.create(ROUTES, route)
    await setup.create(CONFIG_MAPS, {"metadata": {"name": "own"}})
    name, installation = f"{setup.namespace}/{discovered_canary.NAME}", f"{setup.namespace}/own"
    code, out, errors = await pullback("protect", name, "--yes", "--installation", installation)
    assert (code, "pullback.dev/canary and pullback.dev/stable" in " ".join((out + errors).split())) == (1, True)


async def test_an_alert_whose_labels_name_no_canary_gets_the_remedy(setup, pullback, tmp_path):
    await setup.add_canary()
    await setup.add_canary("other")
    alert = objects.alert(setup.namespace)
    alert["labels"] = {"alertname": "Errors", "severity": "critical", "version": "v77"}
    (payload := tmp_path / "alert.json").write_text(json.dumps(objects.webhook(alert)))
    _, out, _ = await pullback("explain", str(payload))
    assert "give the rule the label canary with the name of the canary" in " ".join(out.split())
