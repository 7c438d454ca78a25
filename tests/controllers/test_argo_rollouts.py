"""Behaviour that only Argo Rollouts has."""

import datetime
import json
import re
import shlex

import pytest
import yaml

from tests.controllers.drivers import CANARY, ROLLOUT, ROUTE, STABLE, Argo, ingress
from tests.controllers.real_release import NAME, collection, now
from tests.support.cluster.api import ROOT


def is_paused(release):
    return "pullback.dev/held-at" in release.objects[ROLLOUT]["metadata"]["annotations"]


def has_alert_pause(release):
    return "paused-by.pullback.dev" in str(release.objects[ROLLOUT]["metadata"]["annotations"])


async def test_the_pause_of_a_person_outlasts_a_warning_but_not_a_rollback(start):
    release = await start(Argo("replicas"))
    await release.deploy("v2")
    await release.patch(ROLLOUT, "kubectl-argo-rollouts", spec={"paused": True})
    await release.alert("warning")
    await release.until(lambda: has_alert_pause(release))
    assert await release.alert("warning", status="resolved") == "alert-resolved"
    await release.until(lambda: not has_alert_pause(release))
    await release.until(lambda: not is_paused(release))
    assert release.objects[ROLLOUT]["spec"]["paused"]

    await release.alert()

    await release.until(lambda: release.condition("Completed"))
    assert release.percent("v1") == 100
    assert "ends the pause" in release.condition("Zeroed")


async def test_a_new_version_starts_while_a_warning_pauses_the_previous_one(start):
    release = await start(Argo())
    await release.deploy("v2")
    await release.alert("warning")
    await release.until(lambda: is_paused(release))

    await release.deploy("v3")

    await release.until(lambda: not is_paused(release))


async def test_the_route_reaches_zero_while_argo_rollouts_is_down(start):
    release = await start(Argo())
    await release.deploy("v2")
    release.controller.kill()

    await release.alert()

    await release.until(lambda: release.condition("Proved"))
    assert (release.percent("v1"), release.status(ROLLOUT)["abort"]) == (100, True)


async def test_a_rollout_that_is_degraded_by_its_deadline_is_aborted(start):
    steps = [{"setWeight": 25}, {"pause": {}}, {"setWeight": 50}, {"pause": {}}]
    release = await start(Argo("smi", steps=steps))
    await release.deploy("v2")
    release.starts_pods = False
    await release.patch(ROLLOUT, spec={"progressDeadlineSeconds": 3})
    await release.patch(ROLLOUT, status={"pauseConditions": None})
    await release.until(lambda: release.status(ROLLOUT)["phase"] == "Degraded")
    release.mark("released")
    assert "25%" in await release.command("status", "-o", "wide")

    assert await release.alert() == "alert-fires"

    await release.until(lambda: release.condition("Completed"))
    assert not release.pods("v2")
    release.mark("rolled back")
    release.save("rollback-argo-degraded")


async def test_with_dynamic_stable_scale_the_traffic_follows_the_stable_pods(start):
    release = await start(Argo(weight=100, dynamicStableScale=True))
    await release.deploy("v2")
    await release.until(lambda: not release.pods("v1") and not release.ready("v1"))
    release.broken.add("v1")
    release.mark("stable is down")
    alerted_at = now()

    assert await release.alert() == "stable-not-ready"
    await release.until(lambda: release.pods("v1") and now() - alerted_at > datetime.timedelta(seconds=18))
    assert release.percent("v2") == 100
    release.mark("stable starts")

    release.broken.clear()
    await release.until(lambda: release.condition("Completed") and release.percent("v1") == 100)
    assert not release.of_kind("Rollback")[0]["status"].get("driftCorrections")
    release.save("empty-stable-argo-dynamic-scale")


async def test_a_full_promotion_that_waits_for_pods_is_aborted(start):
    release = await start(Argo())
    await release.deploy("v2")
    release.starts_pods = False
    await release.driver.promote(release)
    await release.until(lambda: len(release.pods("v2")) == 4)

    await release.alert()

    await release.until(lambda: release.condition("Completed"))
    assert release.percent("v1") == 100


async def test_a_header_route_of_argo_rollouts_is_closed(start):
    header = {"name": "testers", "match": [{"headerName": "x-canary", "headerValue": {"exact": "yes"}}]}
    steps = [{"setCanaryScale": {"replicas": 1}}, {"setHeaderRoute": header}, {"pause": {}}]
    release = await start(Argo(weight=100, steps=steps, trafficRouting={"managedRoutes": [{"name": "testers"}]}))
    await release.deploy("v2")

    await release.alert()

    await release.until(lambda: release.condition("Completed"))
    assert release.percent("v2") == 0


async def test_a_retry_is_a_new_attempt_that_an_alert_rolls_back_again(start):
    release = await start(Argo())
    await release.deploy("v2")
    await release.alert()
    await release.until(lambda: release.condition("Completed") and not release.pods("v2"))
    # While a status still counts the old pod, the firing alert pauses a retry before it starts a pod.
    await release.until(lambda: not release.status(ROLLOUT).get("updatedReplicas"))

    await release.patch(ROLLOUT, status={"abort": False})
    await release.until(lambda: release.percent("v2") == 25 and release.revision("v2")["attempt"] == 2)

    assert await release.alert() == "alert-fires"
    await release.until(lambda: len(release.of_kind("Rollback")) == 2 and release.condition("Completed"))


async def test_the_return_to_the_stable_template_is_no_promotion(start):
    release = await start(Argo())
    await release.deploy("v2")
    await release.alert()
    await release.until(lambda: release.condition("Completed"))

    await release.driver.deploy(release, "v1")
    await release.until(lambda: release.driver.is_settled(release))

    assert await release.alert() == "no-active-canary"


@pytest.mark.parametrize("versions", [["v1", "v2"], ["v1", "v2", "v3"]], ids=["first", "recorded"])
async def test_on_alert_revert_restores_the_template_without_the_additions_of_argo_rollouts(start, versions):
    driver = Argo(
        stableMetadata={"labels": {"role": "stable"}},
        canaryMetadata={"labels": {"role": "canary"}},
        antiAffinity={"preferredDuringSchedulingIgnoredDuringExecution": {"weight": 1}},
    )
    release = await start(driver, policy={"promotion": {"approval": "none", "on_alert": "revert"}})
    for version in versions[1:]:
        await release.deploy(version)
        await release.promote(version)

    assert await release.alert() == "alert-after-promotion"

    await release.until(lambda: release.percent(versions[-2]) == 100 and driver.is_settled(release))
    template = release.objects[ROLLOUT]["spec"]["template"]
    assert (template["metadata"]["labels"], template["spec"].get("affinity")) == ({"app": "cart"}, None)
    await release.until(lambda: release.revision(versions[-2]).get("phase") == "Promoted")


@pytest.mark.parametrize(("router", "version"), [("blue-green", "v2"), ("istio", "v2"), ("istio", "v1")])
async def test_one_pod_that_is_not_ready_does_not_prevent_the_rollback(start, router, version):
    release = await start(Argo(router))
    await release.deploy("v2")
    release.broken.add(release.pods(version)[0]["metadata"]["name"])
    await release.until(lambda: release.ready(version) < len(release.pods(version)))
    release.mark("released")

    assert await release.alert() == "alert-fires"

    await release.until(lambda: release.condition("Completed"))
    assert release.percent("v1") == 100
    release.save(f"unready-{version}-argo-{router}")


async def test_a_preview_ingress_without_a_router_pages_nobody(start):
    release = await start(Argo("replicas", canaryService=CANARY, stableService=STABLE))
    await release.deploy("v2")
    await release.create("Ingress", "preview", ingress(CANARY))

    assert await release.alert() == "alert-fires"

    await release.until(lambda: release.condition("Completed"))
    assert (release.pods("v2"), release.condition("Escalated")) == ([], "")


async def test_the_header_rule_of_the_canary_ingress_is_left_to_argo_rollouts(start):
    nginx = {"stableIngress": "cart", "additionalIngressAnnotations": {"canary-by-header": "x-canary"}}
    release = await start(Argo("nginx", trafficRouting={"nginx": nginx}))
    await release.driver.deploy(release, "v2")
    await release.until(lambda: release.driver.is_waiting(release) and release.revision("v2"))

    assert await release.alert() == "alert-fires"

    await release.until(lambda: release.condition("Completed"))
    assert not release.condition("Escalated")
    assert release.of_kind("Rollback")[0]["status"].get("driftCorrections", 0) < 3


@pytest.mark.parametrize("field", [{"abortScaleDownDelaySeconds": 5}, {"minPodsPerReplicaSet": 2}], ids=str)
async def test_the_printed_command_ends_an_abort_that_stops_at_a_step(start, field):
    steps = [{"setWeight": 25}, {"setWeight": 50}, {"pause": {}}]
    release = await start(Argo(weight=50, steps=steps, dynamicStableScale=True, **field), rollback={"deadline": 8})
    await release.deploy("v2")
    await release.alert()
    await release.until(lambda: release.condition("Escalated") or release.percent("v1") == 100)
    if "abortScaleDownDelaySeconds" in field and release.percent("v1") == 100:
        await release.until(lambda: release.condition("Completed"))
        pytest.skip("unlike 1.9.1, this version of Argo Rollouts completes the abort")
    assert f"until {next(iter(field))} is removed" in release.condition("Escalated")
    assert release.percent("v2") == 25

    command = next(line for line in (await release.command("plan")).splitlines() if '"strategy"' in line)
    await release.patch(ROLLOUT, **json.loads(shlex.split(command)[-1]))

    await release.until(lambda: release.condition("Completed") and release.percent("v1") == 100)


async def test_zero_is_not_proved_while_an_experiment_has_a_weight(start):
    """A race in Argo Rollouts 1.9.1 can make the fixture `start` report an outage, also without Pullback.

    If the Experiment's status loses the name of its Service, Argo Rollouts gives the weight to an empty host. Istio's
    admission webhook refuses such a route, but it does not run in these tests. A failure has this cause only if
    rollouts-controller.log in the test's temporary directory contains `additional: [{20  }]`.
    """
    templates = [{"name": "trial", "specRef": "canary", "weight": 20}]
    release = await start(Argo(steps=[{"experiment": {"duration": "1h", "templates": templates}}]))
    await release.driver.deploy(release, "v2")
    await release.until(lambda: release.status(ROLLOUT).get("canary", {}).get("weights", {}).get("additional"))
    await release.until(lambda: release.revision("v2"))

    assert await release.alert() == "alert-fires"

    await release.until(lambda: release.condition("Completed"))
    assert {percent for percent, written in release.history("v2") if written.get("status", {}).get("zeroedAt")} == {0}


@pytest.mark.parametrize("router", ["istio", "blue-green"])
async def test_a_rollback_window_does_not_bring_a_rolled_back_version_back(start, router):
    """Argo Rollouts undoes the abort of a ReplicaSet in the window, and promotes it as soon as its pods are ready."""
    release = await start(Argo(router, spec={"rollbackWindow": {"revisions": 3}}))
    await release.deploy("v2")
    await release.command("rollback", "--reason", "errors")
    await release.deploy("v3")
    await release.promote("v3")
    await release.until(lambda: not release.pods("v2"))
    release.starts_pods, earlier = False, len(list(release.history("v2")))

    await release.driver.deploy(release, "v2")

    await release.until(lambda: len(release.of_kind("Rollback")) == 2 and release.condition("Completed"))
    await release.patch(ROLLOUT, spec={"rollbackWindow": {"revisions": 3}})  # as self-healing does
    await release.until(lambda: len(release.of_kind("Rollback")) == 3 and release.condition("Completed"))
    release.starts_pods = True
    await release.until(lambda: not release.pods("v2"))
    assert {percent for percent, _ in list(release.history("v2"))[earlier:]} == {0}
    assert (release.of_kind("Rollback")[-1]["status"]["phase"], release.percent("v3")) == ("Completed", 100)
    assert "an abort, is removed" in release.condition("Zeroed")

    await release.deploy("v4")
    await release.until(lambda: release.objects[ROLLOUT]["spec"].get("rollbackWindow") == {"revisions": 3})


async def test_pods_that_stay_after_an_abort_get_no_requests_by_a_header_or_a_mirror(start):
    header = {"name": "testers", "match": [{"headerName": "x-canary", "headerValue": {"exact": "yes"}}]}
    mirror = {"name": "copy", "percentage": 50, "match": [{"method": {"exact": "GET"}}]}
    steps = [{"setCanaryScale": {"replicas": 1}}, {"setHeaderRoute": header}, {"setMirrorRoute": mirror}, {"pause": {}}]
    routing = {"managedRoutes": [{"name": "testers"}, {"name": "copy"}]}
    release = await start(Argo(weight=100, steps=steps, trafficRouting=routing))
    await release.patch(ROLLOUT, spec={"strategy": {"canary": {"abortScaleDownDelaySeconds": 0}}})
    await release.deploy("v2")

    await release.alert()

    await release.until(lambda: release.condition("Completed"))
    assert (release.percent("v2"), release.condition("Escalated"), len(release.pods("v2"))) == (0, "", 1)
    assert "mirror" not in str(release.objects[ROUTE]["spec"])


async def test_more_replicas_after_an_abort_give_the_rolled_back_version_no_requests(start):
    """With ``dynamicStableScale``, Argo Rollouts starts pods of the aborted revision until stable has enough."""
    release = await start(Argo(dynamicStableScale=True))
    await release.deploy("v2")
    await release.alert()
    await release.until(lambda: release.condition("Completed") and not release.pods("v2"))
    release.starts_pods, earlier = False, len(list(release.history("v2")))

    await release.patch(ROLLOUT, spec={"replicas": 8})

    await release.until(lambda: len(release.pods("v1")) == 8)
    release.starts_pods = True
    await release.until(lambda: release.ready("v1") == 8 and not release.pods("v2"))
    assert {percent for percent, _ in list(release.history("v2"))[earlier:]} == {0}


async def test_an_abort_after_two_steps_that_scale_the_canary_leaves_no_pod(start):
    steps = [{"setCanaryScale": {"replicas": 1}}, {"setWeight": 10}, {"setCanaryScale": {"replicas": 3}}]
    release = await start(Argo(steps=[*steps, {"setWeight": 25}, {"pause": {}}]))
    await release.deploy("v2")

    await release.alert()

    await release.until(lambda: release.condition("Completed") and not release.pods("v2"))
    assert (release.percent("v1"), release.condition("Escalated")) == (100, "")


async def test_an_alert_after_the_abort_of_a_person_pauses_each_fix_until_it_ends(start):
    release = await start(Argo())
    await release.deploy("v2")
    alert = {"starts_at": now().isoformat()}
    await release.patch(ROLLOUT, status={"abort": True})
    await release.until(lambda: release.condition("Completed"))
    assert await release.alert(**alert) == "no-active-canary"

    for fix in ("v3", "v4"):
        await release.driver.deploy(release, fix)
        await release.until(lambda fix=fix: release.pods(fix) and is_paused(release))

    assert await release.alert(status="resolved", **alert) == "alert-resolved"
    await release.until(lambda: not is_paused(release) and release.percent("v4") == 25)


async def test_the_waiting_analysis_of_the_manual_needs_no_pod_and_ends_in_a_promotion(start):
    blocks = re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/how-to/argo-rollouts.md").read_text(), re.DOTALL)
    analysis = next(block for block in blocks if "kind: AnalysisTemplate" in block)
    release = await start(Argo("blue-green"))
    await release.patch("AnalysisTemplate/smoke", spec=yaml.safe_load(analysis.replace("5m", "15s"))["spec"])

    await release.deploy("v2")
    assert await release.alert() == "alert-fires"
    await release.until(lambda: release.percent("v1") == 100)
    await release.alert(status="resolved")

    await release.deploy("v3")
    await release.until(lambda: release.revision("v3").get("phase") == "Promoted")


async def test_a_canary_behind_only_the_stable_service_has_no_share(start):
    release = await start(Argo("replicas", stableService=NAME, canaryService=f"{NAME}-canary"))
    await release.setup.delete(collection("Service"), f"{NAME}-stable")
    await release.driver.deploy(release, "v2")
    await release.until(lambda: release.driver.is_waiting(release))

    assert release.percent("v2") == 0
    assert "100% stable (v1)" in await release.command("status")
