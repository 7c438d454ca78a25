"""A version that begins to fail during Flagger's promotion has one page and one all-clear."""

import asyncio

import pytest

from tests.support.cluster import incident_setup

WITHOUT_DETECTION = {"detection": {"mode": "off"}}


async def fail(incident, trigger):
    incident.is_faulty = True
    if trigger == "alert":
        await incident.alert(starts_at=incident.loop.now().isoformat())
    await incident.wait_for(lambda: incident.pages)


async def reach_bake(incident):
    await incident.wait_for(lambda: incident.phase == "Succeeded")
    await asyncio.sleep(30)


async def expect_affected_users(incident, until):
    for _ in range(200):
        if until():
            return
        health = (await incident.read())["health"]
        assert health["affectsUsers"], (incident.phase, health)
        assert health["why"].startswith("Users are affected")
        assert (await incident.read_metric())[1] in {"rollback", "running-revert", "older-trouble"}
        await asyncio.sleep(7)
    pytest.fail("the failing version stays")


async def expect_one_all_clear(incident):
    pager = incident.servers.pager
    await incident.wait_for(lambda: pager.resolved)
    await asyncio.sleep(20)
    assert (len(incident.rollbacks), len(incident.pages), pager.incidents) == (1, 1, {})
    assert sum("the earlier alarm no longer applies" in text for text in incident.chat) == 1
    assert not (await incident.read())["health"]["affectsUsers"]


@pytest.mark.parametrize(
    ("trigger", "groups", "tag"), [("finding", {}, "1"), ("alert", {}, "3"), ("alert", WITHOUT_DETECTION, "3")]
)
def test_users_are_affected_from_the_page_until_a_commit_has_replaced_the_pods(tmp_path, trigger, groups, tag):
    async def scenario(incident):
        await fail(incident, trigger)
        await reach_bake(incident)
        incident.deploy(tag)
        await expect_affected_users(incident, until=lambda: incident.phase == "Promoting")
        assert (await incident.read("overview"))["affectingUsers"] == 1
        await incident.wait_for(lambda: incident.serving == f"podinfo:{tag}")
        await asyncio.sleep(1)  # a real proxy still sends requests to the pod that ends
        assert (await incident.read())["health"]["affectsUsers"]
        await asyncio.sleep(10)
        assert (incident.phase, (await incident.read())["health"]["affectsUsers"]) == ("Promoting", False)
        await expect_one_all_clear(incident)

    incident_setup.run(scenario, tmp_path, **groups)


def test_a_revert_at_once_causes_no_second_page(tmp_path):
    async def scenario(incident):
        await fail(incident, "finding")
        reverting = asyncio.create_task(incident.revert())
        await expect_affected_users(incident, until=lambda: incident.serving == "podinfo:1")
        assert ((await reverting)["state"], incident.phase) == ("finished", "Promoting")
        # Flagger replaces the good pods twice more.
        for _ in range(60):
            assert not (await incident.read())["health"]["affectsUsers"], incident.phase
            await asyncio.sleep(3)
        assert [text for text in incident.chat if "still get 2" in text or "was promoted" in text] == []
        assert any("was reverted to 1" in text for text in incident.chat)
        await expect_one_all_clear(incident)

    incident_setup.run(scenario, tmp_path)


def test_a_finding_during_the_promotion_starts_the_automatic_revert(tmp_path):
    async def scenario(incident):
        await fail(incident, "finding")
        await incident.wait_for(lambda: incident.serving == "podinfo:1")
        await expect_one_all_clear(incident)

    incident_setup.run(scenario, tmp_path, policy={"promotion": {"approval": "none", "on_alert": "revert"}})


def test_a_fix_that_is_rolled_back_leaves_the_page_open(tmp_path):
    async def scenario(incident):
        await fail(incident, "alert")
        await reach_bake(incident)
        incident.deploy("3")
        await incident.wait_for(lambda: incident.phase == "Progressing")
        await asyncio.sleep(70)
        fields = {"alertname": "CanaryCrashes", "starts_at": incident.loop.now().isoformat()}
        assert await incident.alert(fingerprint="b2", **fields) == "ROLL_BACK alert-fires"
        await asyncio.sleep(20)
        assert (await incident.read())["health"]["why"].startswith("Users are affected: stable still has pods of 2.")
        assert await incident.read_metric() == ("action-required", "older-trouble")

    incident_setup.run(scenario, tmp_path, **WITHOUT_DETECTION)


@pytest.mark.parametrize("between", ["nothing", "resolved", "released"])
def test_an_alert_in_the_bake_pages_again_only_if_the_first_page_has_ended(tmp_path, between):
    async def scenario(incident):
        began_at = incident.loop.now().isoformat()
        await incident.alert(starts_at=began_at)
        await incident.wait_for(lambda: incident.pages)
        if between == "resolved":
            await incident.alert(starts_at=began_at, status="resolved")
        elif between == "released":
            (record,) = incident.rollbacks
            change = {"metadata": {"annotations": {"pullback.dev/released-by": "ann"}}}
            incident.api.patch("rollbacks.pullback.dev", record["metadata"]["name"], "shop", change)
        await reach_bake(incident)
        await incident.alert(fingerprint="b2", starts_at=incident.loop.now().isoformat())
        await asyncio.sleep(30)
        assert len(incident.pages) == (1 if between == "nothing" else 2)

    incident_setup.run(scenario, tmp_path, **WITHOUT_DETECTION)
