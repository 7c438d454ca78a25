"""Releases that the real kustomize-controller deploys. Each piece of printed advice is applied as it is printed."""

import asyncio
import contextlib
import itertools
import re
import shlex

import pytest
import yaml

from tests.controllers import team_webhooks
from tests.controllers.committed_release import (
    end_by_the_printed_commits,
    promote,
    revert_by_alert,
    roll_back_and_commit_a_fix,
)
from tests.controllers.drivers import (
    ANALYSED_STEPS,
    CANARY,
    ROLLOUT,
    ROUTE,
    STABLE,
    Argo,
    Flagger,
    NoController,
    template,
    virtual_service,
)
from tests.controllers.flux import Flux, FluxRelease, is_suspended
from tests.controllers.team_webhooks import Migration
from tests.support.cluster.api import ROOT
from tests.support.cluster.scripted_verdicts import STRUCK, ScriptedVerdicts


@pytest.fixture(scope="session")
def flux(assets, control_plane, tmp_path_factory):
    if not (assets / "kustomize-controller").exists():
        pytest.skip("CONTROLLER_ASSETS has no kustomize-controller")
    with Flux(control_plane, assets, tmp_path_factory.mktemp("flux")).running() as running:
        yield running


@pytest.fixture
async def start(flux, assets, cluster, setup, pullback, tmp_path):
    async with contextlib.AsyncExitStack() as stack:

        async def start_release(driver, *, has_parent=False, interval="2s", **settings):
            release = FluxRelease(flux, driver, cluster, setup, pullback, tmp_path, settings, has_parent=has_parent)
            release.spec["interval"] = interval
            await release.serve(stack)
            await release.start(stack, assets)
            return release

        yield start_release


def apply_rule(release, advice):
    found = re.findall(r"add to its spec: ignore: (\[.*\]) \(Flux", advice)
    assert found, advice
    release.spec.setdefault("ignore", []).extend(rule for rules in found for rule in yaml.safe_load(rules))


async def test_the_printed_commit_ends_the_conflict_and_a_fix_gets_traffic(start):
    await roll_back_and_commit_a_fix(await start(NoController()))


async def test_release_names_the_kustomization_that_raises_the_canary_again(start):
    release = await start(NoController(), interval="1h", cleanup={"policy": "keep"})
    await release.deploy("v2")
    await release.alert()
    await release.until(lambda: release.condition("Zeroed") and release.percent("v2") == 0)
    await release.record("rolled-back", ROUTE)
    code, output = await release.run("release", "--reason", "false alarm")
    assert (code, f"{release.owner} will undo 0%" in output) == (0, True), output
    await release.until_reconciled()
    await release.until(lambda: release.percent("v2") == 25)


async def test_a_good_release_ends_by_the_commits_that_promote_and_finish_print(start):
    await end_by_the_printed_commits(await start(NoController()))


async def test_doctor_finds_the_rule_that_makes_a_commit_of_weight_0_useless(start):
    release = await start(NoController())
    await release.deploy("v2")
    paths = [f"/spec/http/0/route/{index}/weight" for index in (0, 1)]
    release.spec["ignore"] = [{"paths": paths, "target": {"kind": "VirtualService"}}]
    await release.patch(ROUTE, spec=virtual_service(0))
    await release.until_reconciled()
    assert release.percent("v2") == 25
    await release.record("ignored-weight", ROUTE)
    assert (await release.examine())["gitops/ignored-weight"]["severity"] == "fail"

    del release.spec["ignore"]
    await release.commit()
    await release.until(lambda: release.percent("v2") == 0)
    assert list(await release.examine()) == ["gitops/weight"]


async def test_with_the_advice_of_doctor_a_rollout_keeps_its_weight_and_its_pause(start):
    release = await start(Argo(spec={"paused": False}, steps=ANALYSED_STEPS), has_parent=True)
    findings = await release.examine()
    await release.record("paused-in-git", ROLLOUT)
    advice = "\n".join(one["fix"] for one in findings.values())
    assert f"that Kustomization {release.namespace}/parent deploys" in advice
    apply_rule(release, advice)
    await release.commit()
    await release.deploy("v2")

    assert await release.alert("warning") == "alert-pauses"
    await release.until(lambda: release.objects[ROLLOUT]["spec"].get("paused"))
    del release.manifests[ROLLOUT]["spec"]["paused"]
    await release.commit()
    await release.command("resume", "--alerts")
    await release.command("pause")
    await release.until_reconciled()
    await release.record("paused-by-pullback", ROLLOUT)
    assert (release.objects[ROLLOUT]["spec"]["paused"], release.percent("v2")) == (True, 25)
    assert list(await release.examine()) == ["gitops/weight"]

    assert await release.alert() == "alert-fires"
    await release.until(lambda: release.condition("Completed"))
    await release.until_reconciled()
    assert release.percent("v1") == 100
    await release.deploy("v3")


async def test_the_printed_annotation_for_older_versions_keeps_the_weight_of_a_rollout(flux, start):
    release = await start(Argo())
    advice = (await release.examine())["gitops/undone-weight"]["fix"]
    flux.kubectl(*shlex.split(re.search(r"kubectl (annotate .*)\)", advice)[1]))
    await release.deploy("v2")
    version = release.objects[ROUTE]["metadata"]["resourceVersion"]
    await release.until_reconciled()
    assert release.objects[ROUTE]["metadata"]["resourceVersion"] == version
    assert "gitops/undone-weight" not in await release.examine()


async def test_with_the_advice_of_doctor_flagger_keeps_a_failed_version_without_pods(start):
    release = await start(Flagger())
    await release.until_reconciled()
    apply_rule(release, (await release.examine())["gitops/undone-replicas"]["fix"])
    await release.commit()
    await release.deploy("v2")
    assert await release.alert() == "alert-fires"
    await release.until(lambda: release.condition("Completed") and not release.pods("v2"))
    await release.until_reconciled()
    assert (release.objects[release.driver.scaled]["spec"]["replicas"], await release.examine()) == (0, {})


async def test_with_the_advice_of_doctor_the_stage_driver_keeps_its_weight(start):
    stages = [{"weight": 0, "soak": "1s"}, {"weight": 25, "soak": "1h"}]
    release = await start(NoController(), policy={"stages": stages}, gates={"stage_driver_interval": 1})
    release.manifests[ROUTE]["metadata"]["annotations"] = {"pullback.dev/stage-driver": "true"}
    await release.patch(f"Deployment/{CANARY}", spec={"template": template("v2", CANARY)})
    await release.until(lambda: f"25% is not set: {release.owner}" in str(release.revision("v2")))
    apply_rule(release, "\n".join(one["fix"] for one in (await release.examine()).values()))
    await release.commit()
    await release.until(lambda: release.percent("v2") == 25)
    await release.until_reconciled()
    assert release.percent("v2") == 25

    assert await release.alert() == "alert-fires"
    await release.until(lambda: not release.pods("v2"))
    await release.until_reconciled()
    assert (release.percent("v1"), release.pods("v2"), release.follow_up()) == (100, [], {})
    await release.alert(status="resolved")
    await release.patch(f"Deployment/{CANARY}", spec={"template": template("v3", CANARY)})
    await release.until(lambda: release.percent("v3") == 25 and release.ready("v3"))


@pytest.mark.parametrize("has_parent", [False, True], ids=["plain", "parent"])
async def test_a_suspension_holds_zero_until_a_person_releases_the_rollback(start, has_parent):
    release = await start(NoController(), has_parent=has_parent, follow_ups={"gitops": "suspend"})
    await release.deploy("v2")
    await release.alert()
    await release.until(lambda: release.follow_up().get("state") == "Suspended")
    release.manifests[ROUTE]["spec"] = virtual_service(0)
    await release.patch(f"Deployment/{CANARY}", spec={"template": template("v3", CANARY)})
    await release.until(lambda: release.percent("v1") == 100 and not release.pods("v2"))
    assert (is_suspended(await release.until_kustomization(bool)), release.pods("v3")) == (True, [])

    await release.command("release", "--reason", "the fix is in Git")
    await release.until(lambda: release.ready("v3") and release.follow_up()["state"] == "Done")
    assert release.percent("v1") == 100


@pytest.mark.parametrize("driver", [NoController(), Argo("replicas")], ids=["none", "argo"])
async def test_a_revert_that_flux_undoes_fails_and_pages(start, driver):
    release = await start(driver, interval="1h")
    await promote(release)
    code, output = await release.run("revert", "--yes")
    assert (code, "only for now" in output, f"{release.owner} will undo" in output) == (1, True, True), output
    await release.until_reconciled()
    await release.until(lambda: release.of_kind("Rollback") and release.rollback().get("phase"))
    assert f"{release.owner} has undone the revert" in release.of_kind("Rollback")[0]["spec"]["reason"]


async def test_a_revert_with_a_suspension_lasts_until_a_person_resumes(start):
    release = await start(NoController(), follow_ups={"gitops": "suspend"})
    await promote(release)
    code, output = await release.run("revert", "--yes", "--config", release.write_settings())
    assert (code, f"flux resume kustomization app -n {release.namespace}" in output) == (0, True), output
    await release.patch(f"Deployment/{STABLE}", spec={"template": template("v1", STABLE)})
    await release.resume()
    await release.until_reconciled()
    await release.until_kustomization(lambda one: "pullback.dev/suspended" not in one["metadata"]["annotations"])
    assert (release.percent("v1"), release.of_kind("Rollback")) == (100, [])


@pytest.mark.parametrize("driver", [Flagger(), Argo("replicas")], ids=["flagger", "argo"])
async def test_a_revert_for_an_alert_suspends_the_kustomization(start, driver):
    policy = {"promotion": {"on_alert": "revert", "approval": "none"}}
    release = await start(driver, policy=policy, follow_ups={"gitops": "suspend"})
    await revert_by_alert(release)
    assert is_suspended(await release.until_kustomization(bool))
    assert f"flux resume kustomization app -n {release.namespace}" in str(release.of_kind("CanaryRevision"))


async def test_the_definitions_of_flux_accept_the_example(flux, setup):
    text = (ROOT / "config/flux/pullback.yaml").read_text().replace("REPLACE_ME", "YWJj" * 16)
    documents = [one for one in yaml.safe_load_all(text) if "fluxcd" in one["apiVersion"] or one["kind"] == "Canary"]
    for one in documents:
        one["metadata"]["namespace"] = setup.namespace
    output = flux.kubectl(
        "create", "--dry-run=server", "--validate=strict", "-f", "-", text=yaml.safe_dump_all(documents)
    )
    assert output.count("created") == 3


async def test_a_canary_in_git_keeps_its_own_webhooks_and_a_rollback_holds(start):
    """Flux removes Pullback's webhooks at each reconciliation."""
    async with Migration().serve() as migration:
        release = await start(Flagger(stepWeights=[10, 25, 50], webhooks=[migration.webhook]))
        await team_webhooks.protect(release, migration.webhook)
        await release.until_event("WebhooksRemoved")
        await team_webhooks.deploy_until(release, "v2", 10)
        assert await release.alert() == "alert-fires"
        await release.until(lambda: team_webhooks.phase(release) == "Failed")

    lists = [len(one["spec"]["analysis"]["webhooks"]) for _, _, one in release.events if one["kind"] == "Canary"]
    returns = sum(before < after for before, after in itertools.pairwise(lists))
    assert (returns, migration.counts, team_webhooks.weights(release, "v2")) == (3, [1], [0, 10, 0])
    assert "commit the webhooks" in " ".join((await release.run("status", "-o", "wide"))[1].split())


async def test_a_strike_returns_to_the_first_step_if_git_forbids_the_suspension(start, monkeypatch):
    verdicts = ScriptedVerdicts(monkeypatch)
    async with Migration().serve() as migration:
        release = await start(Flagger(stepWeights=[10, 25, 50]))
        hooks = [migration.webhook, *team_webhooks.spec(release)["analysis"]["webhooks"]]
        await release.patch(team_webhooks.CANARY, spec={"suspend": False, "analysis": {"webhooks": hooks}})
        await team_webhooks.deploy_until(release, "v2", 25)
        verdicts.set(release.namespace, STRUCK)
        await asyncio.sleep(35)

    flags = [one["spec"].get("suspend", False) for _, _, one in release.events if one["kind"] == "Canary"]
    suspensions = sum(before < after for before, after in itertools.pairwise(flags))
    assert (suspensions, release.percent("v2"), migration.counts) == (1, 10, [1])
