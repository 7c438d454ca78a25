"""What alerts do to the releases that follow them: an undo, a fix, a raise by Helm. In virtual time."""

import asyncio
import urllib.parse

import pytest

from tests.support.builders import objects as builders
from tests.support.cluster import daemon_runner
from tests.support.simulation import simulated_release
from tests.support.simulation.simulated_release import NAMESPACE

CANARIES, ROUTES = "canaries.flagger.app", "virtualservices.networking.istio.io"


async def fire(release, *, since=None, status="firing", expression="", **labels):
    """Without labels, the alert is about the whole application. Returns the verdict and the reason."""
    alert = builders.alert(NAMESPACE, status=status, starts_at=(since or release.loop.now()).isoformat())
    alert["fingerprint"] = "".join(filter(str.isalnum, str(labels)))[-16:] or "application"
    alert["labels"] = {"alertname": "Errors", "severity": "critical", "namespace": NAMESPACE} | (
        labels or {"app": release.name}
    )
    if expression:
        alert["generatorURL"] = "/graph?" + urllib.parse.urlencode({"g0.expr": expression})
    url, headers = f"http://127.0.0.1:{release.port}/webhooks/alertmanager", f"Bearer {daemon_runner.TOKEN}"
    async with release.http.post(url, json=builders.webhook(alert), headers={"Authorization": headers}) as response:
        (answer,) = (await response.json())["alerts"]
    return f"{answer['verdict']} {answer['reason']}"


def events(release, text):
    return [one["message"] for one in release.api.list("events", NAMESPACE) if text in one.get("message", "")]


async def promote(release, tag):
    release.deploy(tag)
    await release.wait_for(lambda: release.weight > 0, within=120)
    await release.wait_for(lambda: release.phase == "Succeeded", within=600, every=1)
    await asyncio.sleep(5)


def test_only_evidence_about_its_own_pods_stops_the_undo_of_a_promotion(tmp_path):
    async def scenario(release):
        async with release.daemon():
            await promote(release, "good")
            await promote(release, "bad")
            since = release.loop.now()
            assert await fire(release, since=since) == "ESCALATE alert-after-promotion"
            await asyncio.sleep(30)
            release.deploy("good")
            await release.wait_for(lambda: release.phase == "Progressing", within=120)
            await asyncio.sleep(1)
            assert await fire(release, canary=release.name) == "IGNORE revert-in-progress", "it has no traffic yet"
            await release.wait_for(lambda: release.weight == 25, within=300, every=1)
            assert await fire(release, since=since) == "IGNORE revert-in-progress"
            assert await fire(release) == "IGNORE revert-in-progress"
            await release.wait_for(lambda: release.phase == "Succeeded", within=600, every=1)

    simulated_release.run(scenario, tmp_path, seed=0)


@pytest.mark.parametrize(
    ("promoted", "labels"),
    [(["good", "bad"], {"destination_workload": "podinfo"}), (["good", "bad", "good"], {})],
    ids=["the pods of the undo fail", "the version that an undo has replaced is not the last good one"],
)
def test_these_releases_of_an_earlier_version_are_rolled_back(promoted, labels, tmp_path):
    async def scenario(release):
        async with release.daemon():
            for tag in promoted:
                await promote(release, tag)
            release.deploy(promoted[-2])
            await release.wait_for(lambda: release.weight > 0, within=120)
            assert await fire(release, **labels) == "ROLL_BACK alert-fires"

    simulated_release.run(scenario, tmp_path, seed=0)


@pytest.mark.parametrize("is_fixed", [False, True])
def test_without_gates_people_hear_of_a_firing_alert_before_the_promotion(is_fixed, tmp_path):
    async def scenario(release):
        analysis = release.api.read(CANARIES, release.name, NAMESPACE)["spec"]["analysis"]
        webhooks = [one for one in analysis["webhooks"] if one["type"] == "rollback"]
        release.api.patch(CANARIES, release.name, NAMESPACE, {"spec": {"analysis": {"webhooks": webhooks}}})
        async with release.daemon():
            release.deploy("bad")
            await release.wait_for(lambda: release.weight > 0, within=120)
            since = release.loop.now()
            assert await fire(release, since=since) == "ROLL_BACK alert-fires"
            await release.wait_for(lambda: release.rollbacks == ["Completed"], within=120)
            release.deploy("fix")
            await release.wait_for(lambda: release.weight == 5, within=120)
            if is_fixed:
                await fire(release, since=since, status="resolved")
            await release.wait_for(lambda: release.weight == 50, within=120)
            assert len(events(release, "can be promoted while Errors fires")) == (not is_fixed)
            await release.wait_for(lambda: release.phase == "Succeeded", within=300, every=1)

    simulated_release.run(scenario, tmp_path, seed=0)


def test_a_warning_holds_the_weight_against_helm_until_it_ends(tmp_path):
    async def scenario(release):
        annotations = {"pullback.dev/stage-driver": None}
        release.api.patch(ROUTES, release.name, NAMESPACE, {"metadata": {"annotations": annotations}})
        release.set_weight(5)
        async with release.daemon():
            await asyncio.sleep(30)
            warning = {"since": release.loop.now(), "canary": release.name, "severity": "warning"}
            assert await fire(release, **warning) == "PAUSE alert-pauses"
            await asyncio.sleep(3)
            release.set_weight(25)
            await release.wait_for(lambda: release.weight == 5, within=3)
            await fire(release, status="resolved", **warning)
            await asyncio.sleep(3)
            release.set_weight(25)
            await asyncio.sleep(60)
            assert release.weight == 25

    simulated_release.run_staged(scenario, tmp_path, seed=0)


@pytest.mark.parametrize("jumps", [False, True])
def test_only_the_stage_driver_passes_all_stages(jumps, tmp_path):
    async def scenario(release):
        async with release.daemon():
            await release.wait_for(lambda: release.weight == 5, within=120)
            if jumps:
                release.set_weight(100)
            await release.wait_for(
                lambda: bool(events(release, "gets all requests") or events(release, "stages")), within=400, every=1
            )
            assert (bool(events(release, "has passed all")), bool(events(release, "without its stages"))) == (
                not jumps,
                jumps,
            )

    simulated_release.run_staged(scenario, tmp_path, seed=0)


@pytest.mark.parametrize("begins", ["before the push", "after the push", "with the rollback before it"])
def test_a_hotfix_ships_under_an_alert_about_the_application_and_people_hear_of_it(begins, tmp_path):
    async def scenario(release):
        async with release.daemon():
            if begins == "with the rollback before it":
                release.deploy("bad")
                await release.wait_for(lambda: release.weight > 0, within=120)
            else:
                await promote(release, "bad")
            since = release.loop.now()
            if begins != "after the push":
                await fire(release, since=since)
                await asyncio.sleep(90)
            release.deploy("fix")
            await release.wait_for(lambda: release.phase == "Progressing", within=120)
            if begins == "after the push":
                await asyncio.sleep(1)
                since = release.loop.now()
                assert await fire(release, since=since) == "IGNORE alert-older-than-revision"
            await release.wait_for(lambda: release.weight == 50, within=600, every=1)
            assert len(events(release, "can be promoted while Errors fires")) == 1
            assert await fire(release, since=since) == "IGNORE alert-older-than-revision"
            await release.wait_for(lambda: release.phase == "Succeeded", within=600, every=1)
            assert (await fire(release, since=since)).startswith("IGNORE")

    simulated_release.run(scenario, tmp_path, seed=0)


def test_an_alert_about_its_own_pods_still_stops_a_hotfix(tmp_path):
    async def scenario(release):
        async with release.daemon():
            await promote(release, "bad")
            await fire(release)
            await asyncio.sleep(30)
            release.deploy("fix")
            await release.wait_for(lambda: release.weight > 0, within=120)
            assert await fire(release, destination_workload=release.name) == "ROLL_BACK alert-fires"

    simulated_release.run(scenario, tmp_path, seed=0)


def test_a_further_alert_of_the_same_outage_does_not_stop_the_hotfix(tmp_path):
    async def scenario(release):
        async with release.daemon():
            await promote(release, "bad")
            await fire(release)
            await asyncio.sleep(30)
            release.deploy("fix")
            await release.wait_for(lambda: release.weight > 0, within=120)
            await asyncio.sleep(20)
            assert await fire(release, app=release.name, window="1h") == "IGNORE alert-older-than-revision"
            await release.wait_for(lambda: release.phase == "Succeeded", within=600, every=1)

    simulated_release.run(scenario, tmp_path, seed=0)


def test_each_rule_that_fires_after_a_promotion_is_reported_once(tmp_path):
    async def scenario(release):
        async with release.daemon():
            await promote(release, "bad")
            await fire(release)
            for name, path in (("OrdersLost", "a"), ("OrdersLost", "b"), ("Errors", "c")):
                await asyncio.sleep(10)
                await fire(release, alertname=name, app=release.name, path=path)
            await asyncio.sleep(30)
            assert [one.split()[1] for one in events(release, "also fires")] == ["OrdersLost"]

    simulated_release.run(scenario, tmp_path, seed=0)


@pytest.mark.parametrize(
    ("alert", "is_first", "ships"),
    [
        ({"expression": 'sum(rate(errors{version="bad"}[5m])) > 1', "team": "a"}, True, True),
        ({"expression": '100 * (sum(errors{version="bad"}) or vector(0)) > 1', "canary": "podinfo"}, False, True),
        ({"pod": "podinfo-7c9d8f6b5-x2x4z"}, False, True),
        ({"expression": 'errors{version="bad"} or errors{track="canary"}', "canary": "podinfo"}, True, False),
    ],
    ids=["version in the expression", "after the rollback", "pod", "also other versions"],
)
def test_an_alert_that_can_only_be_about_the_failed_version_does_not_hold_its_fix(alert, is_first, ships, tmp_path):
    async def scenario(release):
        async with release.daemon():
            release.deploy("bad")
            await release.wait_for(lambda: release.weight > 0, within=120)
            since = release.loop.now()
            assert await fire(release, since=since, **(alert if is_first else {})) == "ROLL_BACK alert-fires"
            await release.wait_for(lambda: release.rollbacks == ["Completed"], within=120)
            await fire(release, since=since, **alert)
            release.deploy("fix")
            await asyncio.sleep(60)
            assert (release.weight > 0) is ships
            assert (await fire(release, since=since, **alert)).startswith("IGNORE" if ships else "PAUSE")

    simulated_release.run(scenario, tmp_path, seed=0)
