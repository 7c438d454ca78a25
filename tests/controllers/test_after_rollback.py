"""What people do after a rollback or a promotion, with the real Deployment controller and real Flagger."""

import datetime
import re

import pytest

from tests.controllers.drivers import CANARY, ROUTE, Argo, Flagger, NoController, template, virtual_service
from tests.controllers.real_release import NAME, now
from tests.support.cluster.daemon_runner import eventually

CANARY_OBJECT = f"Canary/{NAME}"
CONFIG_MAPS = "/api/v1/namespaces/{}/configmaps"
SECRETS = "/api/v1/namespaces/{}/secrets"


class FlaggerWithConfig(Flagger):
    """The pods read a ConfigMap and a Secret."""

    async def install(self, release):
        document = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": NAME}, "data": {"mode": "good"}}
        await release.setup.create(CONFIG_MAPS, document)
        await release.setup.create(SECRETS, document | {"kind": "Secret", "data": {"key": "AAAA"}})
        await super().install(release)

    def template(self, version):
        pods = template(version)
        pods["spec"]["containers"][0]["envFrom"] = [{one: {"name": NAME}} for one in ("configMapRef", "secretRef")]
        return pods

    async def configure(self, release, mode):
        """Returns when Flagger analyses the new content."""
        before = release.status(CANARY_OBJECT)["trackedConfigs"]
        await release.setup.merge(CONFIG_MAPS, NAME, {"data": {"mode": mode}})
        await release.until(
            lambda: release.status(CANARY_OBJECT)["trackedConfigs"] != before and self.is_waiting(release)
        )


def phase(release):
    return release.status(CANARY_OBJECT).get("phase")


async def test_a_fix_that_is_never_ready_does_not_give_the_bad_pods_their_traffic_back(start):
    release = await start(NoController(), cleanup={"policy": "keep"})
    await release.deploy("v2")
    await release.command("rollback", "--reason", "errors")
    release.broken.add("v3")

    await release.patch(release.driver.scaled, spec={"template": template("v3", CANARY)})
    before = len(list(release.history("v2")))
    await release.patch(ROUTE, spec=virtual_service(25))

    await release.until(lambda: any(percent for percent, _ in list(release.history("v2"))[before:]))
    await release.until(lambda: release.percent("v2") == 0)
    assert "still has pods of an earlier version" in await release.command("status", "-o", "wide")
    assert (release.percent("v2"), release.condition("Completed")) == (0, "")
    corrected = len(list(release.history("v2")))
    release.broken.clear()
    await release.until(lambda: release.percent("v3") == 25 and release.condition("Completed"))
    assert not any(percent for percent, _ in list(release.history("v2"))[corrected:])


async def test_a_second_push_that_had_the_requests_is_not_promoted(start):
    release = await start(Flagger())
    await release.deploy("v2")
    await release.patch(CANARY_OBJECT, spec={"suspend": True})  # stands for a long interval
    await release.patch(release.driver.scaled, spec={"template": template("v3")})
    await release.until(lambda: release.percent("v3") == 25 and release.ready("v3") == 2)
    await release.until(lambda: release.status(release.driver.scaled)["replicas"] == 2)

    await release.command("rollback", "--reason", "errors")
    await release.patch(CANARY_OBJECT, spec={"suspend": False}, metadata={"annotations": {"pullback.dev/paused": None}})

    await release.until(lambda: phase(release) == "Failed" and release.revision("v3").get("phase") == "Failed")
    assert sorted(one["spec"]["trigger"] for one in release.of_kind("Rollback")) == ["Manual", "Return"]
    assert release.percent("v1") == 100


async def test_a_corrected_config_map_is_released_and_revert_names_it(start, pullback):
    release = await start(FlaggerWithConfig(), proof={"window": 15, "read_interval": 0.5})
    await release.driver.configure(release, "bad")
    await release.command("rollback", "--reason", "errors", "--wait", "0")
    await release.until(lambda: release.condition("Zeroed"))

    await release.driver.configure(release, "corrected")
    await release.until(lambda: phase(release) == "Succeeded")

    assert "other ConfigMaps or Secrets" in release.condition("Completed")
    code, _, err = await pullback("revert", NAME, "-n", release.namespace, "--yes")
    assert (code, f"restore the earlier data of configmap/{NAME}" in err) == (1, True), err


async def test_flagger_fails_a_config_map_by_its_own_criteria_and_gets_a_record(start):
    driver = FlaggerWithConfig(
        stepWeights=[25], threshold=1, metrics=[{"name": "request-success-rate", "interval": "1m"}]
    )
    release = await start(driver)
    await release.setup.merge(CONFIG_MAPS, NAME, {"data": {"mode": "bad"}})

    await release.until(lambda: phase(release) == "Failed" and release.condition("Completed"))

    assert [one["spec"]["trigger"] for one in release.of_kind("Rollback")] == ["Controller"]
    assert "Repair the check" in await release.command("status", "-o", "wide")


async def test_after_a_git_revert_the_stable_version_is_not_called_failed(start):
    release = await start(Flagger(), proof={"window": 11, "read_interval": 0.5})
    await release.deploy("v2")
    assert await release.alert() == "alert-fires"
    alerted_at = now()
    await release.until(lambda: phase(release) == "Failed")
    assert now() - alerted_at > datetime.timedelta(seconds=10), "the pods are removed before the mesh has the routes"

    await release.patch(release.driver.scaled, spec={"template": template("v1")})
    await release.until(
        lambda: len({release.status(CANARY_OBJECT)[f"last{one}Spec"] for one in ("Applied", "Promoted")}) == 1
    )

    await release.until(lambda: release.condition("Completed"))
    assert "has the stable version again" in await release.command("status", "-o", "wide")
    assert "unchanged" in await release.command("wait", "--timeout", "2s")


async def test_wait_does_not_take_the_last_promotion_for_that_of_a_config_map(start):
    release = await start(FlaggerWithConfig())
    await release.deploy("v2")
    await release.promote("v2")
    await release.patch(CANARY_OBJECT, spec={"suspend": True})
    assert f"can still begin a release for secret/{NAME}" in await release.command("wait", "--timeout=1s", exit_code=3)

    await release.setup.merge(CONFIG_MAPS, NAME, {"data": {"mode": "new"}})

    output = await release.command("wait", "--timeout=1s", exit_code=3)
    assert f"Flagger has not released the new data of configmap/{NAME} yet" in output
    await release.patch(CANARY_OBJECT, spec={"suspend": False})
    await release.until(lambda: release.driver.is_waiting(release))
    await release.driver.promote(release)
    assert "promoted" in await release.command("wait", "--timeout=2m")
    assert (await release.setup.get(CONFIG_MAPS, f"{NAME}-primary"))["data"] == {"mode": "new"}


async def test_a_wrong_password_shows_as_the_silence_of_its_canary(start):
    release = await start(Flagger())
    webhooks = release.objects[CANARY_OBJECT]["spec"]["analysis"]["webhooks"]
    outdated = [one | {"url": re.sub(":[0-9a-f]{64}@", f":{'0' * 64}@", one["url"])} for one in webhooks]
    await release.patch(CANARY_OBJECT, spec={"analysis": {"webhooks": outdated}})

    await release.patch(release.driver.scaled, spec={"template": template("v2")})

    async def is_blocked():
        return "password in the webhooks is outdated" in " ".join((await release.command("status")).split())

    await eventually(is_blocked, within=120, every=3)
    assert release.percent("v2") == 0


async def test_a_rotated_secret_gives_the_rolled_back_version_no_requests(start):
    release = await start(FlaggerWithConfig())
    await release.deploy("v2")
    await release.command("rollback", "--reason", "errors")
    await release.patch(CANARY_OBJECT, metadata={"annotations": {"pullback.dev/paused": None}})
    await release.until(lambda: phase(release) == "Failed" and release.condition("Completed"))
    before = len(list(release.history("v2")))

    await release.setup.merge(SECRETS, NAME, {"data": {"key": "BBBB"}})

    await release.until(lambda: len(release.of_kind("Rollback")) == 2 and release.condition("Completed"))
    assert not any(percent for percent, _ in list(release.history("v2"))[before:])
    assert "only a Secret has changed" in release.of_kind("Rollback")[1]["spec"]["reason"]
    await release.driver.configure(release, "corrected")
    assert release.percent("v2") == 25


async def test_a_secret_that_is_rotated_during_a_restart_is_no_fix_for_a_config_map(start):
    release = await start(FlaggerWithConfig())
    await release.driver.configure(release, "bad")
    await release.command("rollback", "--reason", "errors")
    await release.until(lambda: release.revision("v1").get("phase") == "Failed" and release.condition("Completed"))
    stable, failed = release.revision("v1")["stableConfigDigests"], release.status(CANARY_OBJECT)["trackedConfigs"]
    await release.stop_daemon()
    await release.setup.merge(SECRETS, NAME, {"data": {"key": "BBBB"}})
    await release.until(lambda: phase(release) == "Waiting")
    assert release.status(CANARY_OBJECT)["trackedConfigs"] != failed  # after a failure, it shows the next release

    await release.restart_daemon()

    await release.until(lambda: release.revision("v1").get("attempt") == 2)
    assert release.revision("v1")["stableConfigDigests"] == stable
    await release.until(lambda: phase(release) != "Progressing" or release.driver.is_waiting(release))
    assert phase(release) == "Failed"
    assert "only a Secret has changed" in release.of_kind("Rollback")[1]["spec"]["reason"]


async def test_alerts_about_the_application_do_not_stop_the_undo_of_a_config_map(start):
    release = await start(FlaggerWithConfig())
    await release.driver.configure(release, "bad")
    await release.until(lambda: phase(release) == "Succeeded" and release.revision("v1").get("phase") == "Promoted")
    about_application = {"canary": "", "app": NAME, "starts_at": now().isoformat()}
    assert await release.alert(**about_application) == "alert-after-promotion"

    await release.driver.configure(release, "good")

    assert await release.alert(**about_application) == "revert-in-progress"
    assert await release.alert(**about_application | {"starts_at": now().isoformat()}) == "revert-in-progress"
    await release.until(lambda: phase(release) == "Succeeded")


async def test_revert_skips_the_steps_of_the_undo_of_a_config_map(start):
    release = await start(FlaggerWithConfig())
    await release.driver.configure(release, "bad")
    await release.until(lambda: phase(release) == "Succeeded" and release.revision("v1").get("phase") == "Promoted")
    await release.driver.configure(release, "good")
    await release.command("pause", "--reason", "only a revert passes this")

    await release.command("revert", "--yes", "--wait", "60")

    assert (await release.setup.get(CONFIG_MAPS, f"{NAME}-primary"))["data"] == {"mode": "good"}
    assert "already reverted" in await release.command("revert", "--yes")


async def test_the_undo_of_a_config_map_is_known_although_no_replica_has_seen_its_promotion(start):
    release = await start(FlaggerWithConfig(stepWeights=[25, 50], webhooks=[]))
    await release.driver.configure(release, "bad")
    await release.until(lambda: release.revision("v1").get("stableConfigDigests"))
    await release.stop_daemon()
    await release.until(lambda: phase(release) == "Succeeded")
    await release.driver.configure(release, "good")

    await release.restart_daemon()

    await release.until(lambda: release.revision("v1").get("attempt") == 2)
    assert await release.alert(canary="", app=NAME, starts_at=now().isoformat()) == "revert-in-progress"
    await release.until(lambda: phase(release) == "Succeeded")


async def test_a_release_of_a_config_map_keeps_its_traffic_while_the_primary_has_no_pods(start):
    release = await start(FlaggerWithConfig())
    await release.driver.configure(release, "bad")
    release.broken.update(name.partition("/")[2] for name in release.objects if name.startswith(f"Pod/{NAME}-primary"))
    await release.until(lambda: not release.status(f"Deployment/{NAME}-primary").get("readyReplicas"))

    assert await release.alert() == "stable-not-ready"

    await release.until(lambda: release.condition("Escalated"))
    assert release.objects[ROUTE]["spec"]["http"][0]["route"][1]["weight"] == 25


async def test_the_alert_of_a_rollback_pauses_each_fix_of_a_rollout_until_it_ends(start):
    release = await start(Argo(steps=[{"setWeight": 25}, {"pause": {"duration": 8}}]))
    await release.deploy("v2")
    since = now().isoformat()
    assert await release.alert(starts_at=since) == "alert-fires"
    await release.until(lambda: release.condition("Completed"))

    for fix in ("v3", "v4"):
        await release.driver.deploy(release, fix)
        await release.until(lambda fix=fix: release.ready(fix) and release.driver.is_waiting(release))
        paused_at = now()
        await release.until(lambda at=paused_at: now() - at > datetime.timedelta(seconds=12))
        assert release.percent("v1") >= 75
        assert release.percent("v1") + release.percent(fix) == 100

    assert await release.alert(starts_at=since, status="resolved") == "alert-resolved"
    await release.until(lambda: release.percent("v4") == 100)


@pytest.mark.parametrize("has_gates", [True, False])
async def test_flagger_promotes_no_fix_under_the_alert_unless_people_are_told(start, has_gates):
    release = await start(Flagger())
    await release.deploy("v2")
    since = now().isoformat()
    assert await release.alert(starts_at=since) == "alert-fires"
    webhooks = release.objects[CANARY_OBJECT]["spec"]["analysis"]["webhooks"]
    analysis = {"webhooks": [one for one in webhooks if has_gates or one["type"] == "rollback"]}
    await release.patch(
        CANARY_OBJECT, spec={"analysis": analysis}, metadata={"annotations": {"pullback.dev/paused": None}}
    )
    await release.until(lambda: phase(release) == "Failed" and release.condition("Completed"))

    await release.patch(release.driver.scaled, spec={"template": template("v3")})

    if has_gates:
        await release.until(lambda: "waiting for alerts to end" in str(release.revision("v3").get("gates")))
        assert release.percent("v3") == 0
        await release.alert(starts_at=since, status="resolved")
        await release.until(lambda: release.percent("v3") == 25)
    else:
        await release.until(lambda: "firing-1" in str(release.revision("v3").get("notices")))
        assert phase(release) == "Progressing"
