"""The end of a release whose subsets select pods by version, with rules for opt-in and internal users."""

import datetime
import json

import pytest

from daemon.cli import route_check
from daemon.oncall.notices.policy import release_warnings
from daemon.release.stage_driver import policy
from tests.support.builders import objects as builders
from tests.support.cluster import discovered_canary, documented_release
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME, RULES
from tests.support.cluster.documented_release import COLLECTIONS
from tests.support.cluster.finish_setup import CANARY, STABLE, image, kubelet, phases
from tests.support.cluster.stage_driver_setup import wait_for_weight, weight
from tests.support.servers.notice_setup import notice_servers

SCALED_OBJECTS = "/apis/keda.sh/v1alpha1/namespaces/{}/scaledobjects"


@pytest.fixture(autouse=True)
def without_propagation_delay(monkeypatch):
    monkeypatch.setattr(policy, "PROPAGATION_DELAY", datetime.timedelta(seconds=0.2))


async def set_subsets(setup, **versions):
    subsets = [{"name": name, "labels": {"version": version}} for name, version in versions.items()]
    await setup.merge(RULES, NAME, {"spec": {"subsets": subsets}})


async def deploy(setup, track, version):
    template = discovered_canary.workload(setup.namespace, "canary", version)["spec"]["template"]
    template["metadata"]["labels"]["track"] = track
    await setup.merge(DEPLOYMENTS, f"{NAME}-{track}", {"spec": {"template": template}})


async def images_behind_stable(setup):
    subsets = (await setup.get(RULES, NAME))["spec"]["subsets"]
    async with setup.http.get(DEPLOYMENTS.format(setup.namespace)) as response:
        ready = [
            one["spec"]["template"] for one in (await response.json())["items"] if one["status"].get("readyReplicas")
        ]
    selected = [one for one in ready if subsets[0]["labels"].items() <= one["metadata"]["labels"].items()]
    return {one["spec"]["containers"][0]["image"] for one in selected}


async def wait_for_phase(setup, phase):
    async def is_reached():
        return await phases(setup) == [phase]

    await eventually(is_reached)


async def wait_for_escalation(daemon, setup, version):
    async def is_escalated():
        _, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace, "", version=version)))
        return answer["alerts"][0]["reason"] == "alert-after-promotion"

    await eventually(is_escalated, within=20)


@pytest.mark.parametrize("canary_subset", [{}, {"canary": "v4"}], ids=["subset removed", "subset stays"])
async def test_a_promotion_by_a_deployment_is_noticed_and_reverted(cluster, setup, tmp_path, pullback, canary_subset):
    await discovered_canary.create_release(setup, weight=100)
    await setup.create(COLLECTIONS["HTTPRoute"], documented_release.rendered()[-1])
    await set_subsets(setup, stable="v3", canary="v4")
    old_image = await image(setup, STABLE)
    async with kubelet(cluster, setup), running(cluster, tmp_path) as daemon:
        await wait_for_phase(setup, "Analysing")
        await deploy(setup, "stable", "v4")
        await set_subsets(setup, stable="v4", **canary_subset)
        await setup.merge(ROUTES, NAME, {"spec": {"http": [{"route": [discovered_canary.to("stable")]}]}})
        await setup.delete(DEPLOYMENTS, CANARY)

        async def has_no_path():
            return not documented_release.has_path_to_canary(
                await documented_release.read_rules(setup.http, setup.namespace)
            )

        await wait_for_phase(setup, "Promoted")
        await eventually(has_no_path)
        _, out, _ = await pullback("status", "-n", setup.namespace, "-o", "json")
        assert [(one["name"], one["weight"]) for one in json.loads(out)["canaries"]] == [(NAME, 0)]
        await wait_for_escalation(daemon, setup, "v4")

        code, out, err = await pullback("revert", NAME, "-n", setup.namespace, "--yes")

        assert code == 0, (out, err)
        assert await images_behind_stable(setup) == {old_image}
        await wait_for_phase(setup, "Reverted")
        await set_subsets(setup, stable="v3")  # the next deployment, before it has changed any pod
        assert await images_behind_stable(setup) == {old_image}


@pytest.mark.parametrize(("by_version", "label"), [(False, "v4"), (True, "v4")])
async def test_after_finish_an_alert_about_the_stable_pods_counts(
    cluster, setup, tmp_path, pullback, by_version, label
):
    await discovered_canary.create_release(setup, weight=100)
    if by_version:
        await set_subsets(setup, stable="v3", canary="v4")
    async with kubelet(cluster, setup), running(cluster, tmp_path) as daemon:
        code, out, err = await pullback("finish", NAME, "-n", setup.namespace, "--yes")

        assert (code, "fields of the canary" in err) == (0, False), (out, err)
        labels = (await setup.get(DEPLOYMENTS, STABLE))["spec"]["template"]["metadata"]["labels"]
        assert labels == {"app": NAME, "track": "stable", "version": label}
        assert (await setup.get(RULES, NAME))["spec"]["subsets"][0]["labels"].get("track") == "stable"
        assert await images_behind_stable(setup) == {await image(setup, CANARY)}
        await wait_for_escalation(daemon, setup, label)
        await set_subsets(setup, stable="v4")  # the next deployment, before it has changed any pod
        assert await images_behind_stable(setup) == {await image(setup, CANARY)}


async def test_finish_names_added_fields_and_pauses_keda_until_the_next_revision(cluster, setup, tmp_path, pullback):
    await discovered_canary.create_release(setup, weight=100)
    container = {"name": "app", "image": await image(setup, CANARY), "env": [{"name": "DEBUG", "value": "1"}]}
    await setup.merge(DEPLOYMENTS, CANARY, {"spec": {"template": {"spec": {"containers": [container]}}}})
    spec = {"scaleTargetRef": {"name": CANARY}, "minReplicaCount": 2, "triggers": [{"type": "cpu", "metadata": {}}]}
    scaler = {"apiVersion": "keda.sh/v1alpha1", "kind": "ScaledObject", "metadata": {"name": CANARY}, "spec": spec}
    await setup.create(SCALED_OBJECTS, scaler)

    async def is_active():
        metadata = (await setup.get(SCALED_OBJECTS, CANARY))["metadata"]
        return "autoscaling.keda.sh/paused-replicas" not in metadata.get("annotations", {})

    async with kubelet(cluster, setup), running(cluster, tmp_path):
        code, out, err = await pullback("finish", NAME, "-n", setup.namespace, "--yes")
        assert code == 0, (out, err)
        assert "template.spec.containers.app.env.DEBUG;" in err
        assert not await is_active()
        await deploy(setup, "canary", "v5")
        await eventually(is_active)


async def test_a_route_without_pods_is_reported_and_fails_a_revert(cluster, setup, pullback, monkeypatch):
    monkeypatch.setattr(route_check, "_MAX_SECONDS", 0)
    await discovered_canary.create_release(setup, weight=0)
    await set_subsets(setup, stable="v9", canary="v4")
    problem = f"sends requests to {NAME}/stable, which has no ready pod"
    async with kubelet(cluster, setup) as pods:
        await deploy(setup, "stable", "v5")
        await pods.settle()
        for command in (["status", NAME, "-n", setup.namespace], ["doctor"]):
            assert problem in (await pullback(*command, "-o", "json"))[1]
        code, out, _ = await pullback("revert", NAME, "-n", setup.namespace, "--yes", "--to-revision", "1")
        assert (code, problem in out) == (1, True), out


async def test_a_header_route_returns_to_the_canary_in_the_release_after_a_promotion(cluster, setup, tmp_path):
    await discovered_canary.create_release(setup, weight=50)
    staff = documented_release.rendered()[-1]
    await setup.create(COLLECTIONS["HTTPRoute"], staff)

    def leads_to(name):
        async def check():
            route = await setup.get(COLLECTIONS["HTTPRoute"], staff["metadata"]["name"])
            return route["spec"]["rules"][0]["backendRefs"][0]["name"] == name

        return check

    async with kubelet(cluster, setup), running(cluster, tmp_path):
        await wait_for_phase(setup, "Analysing")
        await deploy(setup, "stable", "v4")
        await setup.merge(ROUTES, NAME, {"spec": {"http": [{"route": [discovered_canary.to("stable")]}]}})
        await setup.delete(DEPLOYMENTS, CANARY)
        await eventually(leads_to(NAME))

        await setup.create(DEPLOYMENTS, discovered_canary.workload(setup.namespace, "canary", "v5"))
        await setup.merge(ROUTES, NAME, {"spec": discovered_canary.routes(setup.namespace, 0)["spec"]})

        await eventually(leads_to(CANARY))


async def test_status_reports_a_subset_whose_label_only_unready_pods_have(cluster, setup, pullback):
    await discovered_canary.create_release(setup, weight=0)
    async with kubelet(cluster, setup):
        pass
    await deploy(setup, "stable", "v5")
    await set_subsets(setup, stable="v5", canary="v4")

    _, out, _ = await pullback("status", NAME, "-n", setup.namespace, "-o", "json")

    health = json.loads(out)["canaries"][0]["health"]
    assert f"{NAME}/stable, which has no ready pod" in health["why"]
    assert health["nextStep"].startswith("These requests fail")


async def test_a_subset_without_pods_is_announced(cluster, setup, tmp_path, monkeypatch):
    monkeypatch.setattr(release_warnings, "_OUTAGE_SECONDS", 0.2)
    await discovered_canary.create_release(setup, weight=5)
    async with (
        kubelet(cluster, setup),
        notice_servers(tmp_path) as servers,
        running(cluster, tmp_path, notices=servers.notices),
    ):
        await wait_for_phase(setup, "Analysing")
        assert servers.event_keys() == []
        await set_subsets(setup, stable="v9", canary="v4")

        async def is_announced():
            return servers.event_keys() == ["empty-route-1"]

        await eventually(is_announced, within=20)
        assert f"{NAME}/stable, which has no ready pod" in json.dumps(list(servers.webhook.accepted.values()))


async def test_a_promotion_in_one_step_is_warned_of_and_pages_until_pods_are_back(
    cluster, setup, tmp_path, pullback, monkeypatch
):
    monkeypatch.setattr(release_warnings, "_OUTAGE_SECONDS", 0.1)
    await discovered_canary.create_release(setup, weight=50)
    await set_subsets(setup, stable="v3", canary="v4")
    async with kubelet(cluster, setup):
        assert "canary/subset-by-version" in (await pullback("doctor", "-o", "json"))[1]
    async with notice_servers(tmp_path) as servers, running(cluster, tmp_path, notices=servers.notices):

        async def wait_for(*actions):
            async def are_sent():
                return tuple(one["event_action"] for one in servers.pager.events) == actions

            await eventually(are_sent, within=20)

        await wait_for_phase(setup, "Analysing")
        await deploy(setup, "stable", "v4")
        await set_subsets(setup, stable="v4")
        await setup.merge(ROUTES, NAME, {"spec": {"http": [{"route": [discovered_canary.to("stable")]}]}})
        await setup.delete(DEPLOYMENTS, CANARY)
        await wait_for("trigger")
        async with kubelet(cluster, setup):
            await wait_for("trigger", "resolve")
            assert servers.pager.incidents == {}
            await set_subsets(setup, stable="v9")
            await wait_for("trigger", "resolve", "trigger")


async def test_a_rollback_waits_until_the_stable_subset_has_stable_pods(cluster, setup, tmp_path):
    await discovered_canary.create_release(setup, weight=50)
    await set_subsets(setup, stable="v9", canary="v4")
    async with kubelet(cluster, setup), running(cluster, tmp_path) as daemon:
        _, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace, NAME)))
        assert (answer["alerts"][0]["reason"], await weight(setup)) == ("stable-not-ready", 50)
        await set_subsets(setup, stable="v3", canary="v4")
        await wait_for_weight(setup, 0, within=20)


async def test_finish_does_not_widen_the_stable_subset_to_canary_pods(cluster, setup, pullback):
    await discovered_canary.create_release(setup, weight=100)
    stable = discovered_canary.workload(setup.namespace, "stable", "v3")
    stable["spec"]["selector"] = {"matchLabels": {"app": NAME}}
    await setup.delete(DEPLOYMENTS, STABLE)
    await setup.create(DEPLOYMENTS, stable)
    await set_subsets(setup, stable="v3", canary="v4")

    code, _, err = await pullback("finish", NAME, "-n", setup.namespace, "--yes", "--wait", "0")

    assert (await setup.get(RULES, NAME))["spec"]["subsets"][0]["labels"] == {"version": "v3"}
    assert (code, "keep their label version" in err) == (0, True), err
