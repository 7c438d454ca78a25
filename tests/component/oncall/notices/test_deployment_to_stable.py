"""A version that reaches stable without an analysis has a bake, like a promoted one (invariant 25)."""

import asyncio
import re

import pytest

from tests.support.builders import objects as builders
from tests.support.cluster import incident_setup, pipeline_service, scripted_rollout
from tests.support.cluster.incident_setup import PRIMARY, CountingPod
from tests.support.cluster.pipeline_service import CANARY
from tests.support.servers.request_pods import served

REVERT = "pullback revert podinfo -n shop"


async def never_release(_service):
    return "1"


async def keep_canary(service):
    await service.release("2")
    return "2"


async def remove_canary(service):
    await service.release("2")
    service.remove_canary()
    return "2"


async def scale_canary_down(service):
    await service.release("2")
    service.deploy(CANARY, "2", replicas=0)
    return "2"


async def roll_back(service):
    service.deploy(CANARY, "2")
    await asyncio.sleep(20)
    service.route(20)
    await asyncio.sleep(20)
    await alert(service.incident, fingerprint="earlier")
    await asyncio.sleep(60)


async def roll_back_and_remove_canary(service):
    await roll_back(service)
    service.remove_canary()
    return "1"


async def expect_all_clear(incident):
    await incident.wait_for(lambda: incident.pages[-1] not in incident.servers.pager.incidents)
    assert not (await incident.read())["health"]["affectsUsers"]


@pytest.mark.parametrize(
    "past", [never_release, keep_canary, remove_canary, scale_canary_down, roll_back_and_remove_canary]
)
@pytest.mark.parametrize("change", ["image", "setting"])
def test_a_bad_deployment_has_one_page_whose_revert_ends_the_harm(tmp_path, past, change):
    async def scenario(service):
        incident, good = service.incident, await past(service)
        await asyncio.sleep(120)
        bad, earlier_pages = "3" if change == "image" else f"{good}+bad", len(incident.pages)
        service.faulty.add(bad)
        service.deploy(PRIMARY, bad)
        await incident.wait_for(lambda: len(incident.pages) > earlier_pages, within=120)
        health = (await incident.read())["health"]
        assert (health["affectsUsers"], health["command"]) == (True, f"{REVERT} --to podinfo:{good}")
        name = "3" if change == "image" else rf"{good}\+\w+"
        assert re.match(f"shop/podinfo: {name} fails", incident.servers.pager.events[-1]["payload"]["summary"])
        await incident.revert()
        await incident.wait_for(lambda: service.serving == good)
        await expect_all_clear(incident)
        assert len(incident.pages) == earlier_pages + 1

    pipeline_service.run(scenario, tmp_path)


async def alert(incident, **fields):
    return await incident.alert(starts_at=incident.loop.now().isoformat(), **fields)


def test_an_alert_pages_only_during_the_bake(tmp_path):
    async def scenario(service):
        service.deploy(PRIMARY, "2")
        await asyncio.sleep(700)
        await alert(service.incident)
        service.deploy(PRIMARY, "3")
        await asyncio.sleep(60)
        assert service.incident.pages == []
        assert await alert(service.incident, fingerprint="b2") == "ESCALATE alert-after-promotion"
        await service.incident.wait_for(lambda: service.incident.pages)

    pipeline_service.run(scenario, tmp_path)


def test_a_fix_that_goes_the_same_way_ends_the_incident_without_a_second_page(tmp_path):
    async def scenario(service):
        incident = service.incident
        service.faulty.add("2")
        service.deploy(PRIMARY, "2")
        await incident.wait_for(lambda: incident.pages)
        await asyncio.sleep(60)
        service.deploy(PRIMARY, "3")
        await asyncio.sleep(5)
        assert (await incident.read())["health"]["affectsUsers"]
        await expect_all_clear(incident)
        await asyncio.sleep(200)
        assert (len(incident.pages), service.list_promoted()) == (1, ["2", "3"])

    pipeline_service.run(scenario, tmp_path)


def test_a_second_try_of_a_reverted_version_has_its_own_page(tmp_path):
    async def scenario(service):
        incident = service.incident
        service.faulty.add("2")
        for attempt in (1, 2):
            service.deploy(PRIMARY, "2")
            await incident.wait_for(lambda expected=attempt: len(incident.pages) == expected, within=120)
            service.deploy(PRIMARY, "1")
            await expect_all_clear(incident)
            await asyncio.sleep(120)
        assert (len(incident.pages), service.list_promoted()) == (2, ["1", "2"])

    pipeline_service.run(scenario, tmp_path)


def test_neither_a_restart_nor_the_promotion_of_a_canary_is_such_a_deployment(tmp_path):
    async def scenario(service):
        await remove_canary(service)
        restart = {"metadata": {"annotations": {"kubectl.kubernetes.io/restartedAt": "now"}}}
        service.incident.api.patch("deployments.apps", PRIMARY, "shop", {"spec": {"template": restart}})
        await asyncio.sleep(60)
        await service.release("2+other")
        service.remove_canary()
        await asyncio.sleep(60)
        assert not [text for text in service.incident.chat if "without a verdict" in text]
        assert service.list_promoted() == ["2", "2"]

    pipeline_service.run(scenario, tmp_path)


def test_it_does_not_end_the_rollback_of_a_canary_that_still_exists(tmp_path):
    async def scenario(service):
        await roll_back(service)
        service.deploy(PRIMARY, "3")
        await asyncio.sleep(60)
        service.deploy(CANARY, "2")
        service.route(20)
        await asyncio.sleep(30)
        assert (service.read_weight(), len(service.incident.rollbacks)) == (0, 1)

    pipeline_service.run(scenario, tmp_path)


@pytest.mark.parametrize("past", [never_release, keep_canary, scale_canary_down])
def test_the_next_canary_is_a_release_of_its_own(tmp_path, past):
    async def scenario(service):
        await past(service)
        await asyncio.sleep(10)
        service.deploy(PRIMARY, "3")
        await asyncio.sleep(60)
        await service.release("4")
        assert service.list_promoted()[-2:] == ["3", "4"]
        assert service.incident.chat[-1].endswith(f"`{REVERT} --to podinfo:3`")

    pipeline_service.run(scenario, tmp_path)


def test_a_rollout_that_switches_in_one_pass_pages_for_its_failed_requests(tmp_path):
    async def scenario(incident, setup):
        pods = [CountingPod(0) for _ in range(4)]
        async with served(*pods):
            rollout = scripted_rollout.Rollout(incident, setup, pods)
            await rollout.create()
            users = asyncio.create_task(rollout.serve())
            await asyncio.sleep(90)
            await rollout.release(scripted_rollout.BAD, "bad", at_once=True)
            await incident.wait_for(lambda: incident.pages, within=120)
            users.cancel()
            return incident.servers.pager.events[-1]["payload"]["summary"]

    page = incident_setup.simulate(scenario, tmp_path)

    assert "fails after its promotion" in page
    assert page.endswith("`pullback revert summit-server -n shop --to v1`")


def test_a_late_alert_about_a_version_without_a_record_spares_the_next_canary(tmp_path):
    async def scenario(service):
        service.deploy(PRIMARY, "2")
        await asyncio.sleep(30)
        service.deploy(CANARY, "3")
        await asyncio.sleep(20)
        service.route(20)
        await asyncio.sleep(20)
        assert await alert(service.incident, version="1") == "IGNORE names-another-version"
        assert await alert(service.incident, version="3", fingerprint="b2") == "ROLL_BACK alert-fires"

    pipeline_service.run(scenario, tmp_path)


def test_the_advice_names_no_other_version_than_its_command(tmp_path):
    async def scenario(service):
        await service.release("2")
        service.deploy(CANARY, "4")
        await asyncio.sleep(20)
        service.deploy(PRIMARY, "3")  # a canary waits, so this version gets no record
        await asyncio.sleep(60)
        await service.release("4")
        await alert(service.incident)
        await service.incident.wait_for(lambda: service.incident.pages)
        health = (await service.incident.read())["health"]
        assert (health["nextStep"], health["command"]) == (
            "Bring the last good version back.",
            f"{REVERT} --to podinfo:3",
        )

    pipeline_service.run(scenario, tmp_path)


@pytest.mark.parametrize("past", [keep_canary, remove_canary])
@pytest.mark.parametrize("way", ["revert", "commit"])
@pytest.mark.parametrize("helps", [True, False])
def test_a_return_to_the_earlier_version_pages_if_it_has_not_helped(tmp_path, past, way, helps):
    async def scenario(service):
        incident = service.incident
        await past(service)
        service.faulty = {"2"} if helps else {"1", "2"}
        await incident.wait_for(lambda: incident.pages, within=120)
        if way == "revert":
            await incident.revert()
        else:
            service.deploy(PRIMARY, "1")
        await asyncio.sleep(200)
        health = (await incident.read())["health"]
        assert helps == ("Pullback watches it until" in health["why"])
        assert (health["affectsUsers"], len(incident.servers.pager.incidents)) == (not helps, int(not helps))
        assert "pullback revert" not in (health["command"] or "")
        assert sum("was reverted" in text for text in incident.chat) == 1

    pipeline_service.run(scenario, tmp_path)


@pytest.mark.parametrize("past", [keep_canary, remove_canary])
def test_a_late_alert_about_the_reverted_version_is_no_missed_alert(tmp_path, past):
    async def scenario(service):
        incident = service.incident
        await past(service)
        service.faulty.add("2")
        await incident.wait_for(lambda: incident.pages, within=120)
        await incident.revert()
        await asyncio.sleep(120)
        late = builders.alert("shop", starts_at=incident.loop.now().isoformat())
        late["labels"] = {"alertname": "HighErrorRate", "severity": "critical", "version": "2"}
        assert await incident.daemon.deliver(late) == "IGNORE names-another-version"

    pipeline_service.run(scenario, tmp_path)


def test_a_deployment_lacks_its_approval_but_its_revert_needs_none(tmp_path):
    async def scenario(service):
        service.deploy(PRIMARY, "2")
        await asyncio.sleep(60)
        await service.incident.revert()
        await asyncio.sleep(60)
        return [text.splitlines()[0] for text in service.incident.chat]

    gates = {"profiles": {"default": {"enforce": True, "promotion": {"approval": "required"}}}}
    assert pipeline_service.run(scenario, tmp_path, gates=gates) == [
        "🚨 shop/podinfo was promoted to 2 without an approval",
        "✅ shop/podinfo was reverted to 1",
    ]


def test_a_rolled_back_version_gets_no_traffic_when_it_returns_after_a_deployment(tmp_path):
    async def scenario(service):
        await roll_back_and_remove_canary(service)
        await asyncio.sleep(30)
        service.deploy(PRIMARY, "3")
        await asyncio.sleep(60)
        service.deploy(CANARY, "2")
        service.route(20)
        await asyncio.sleep(1)
        weights = [service.read_weight()]
        await asyncio.sleep(60)
        return [*weights, service.read_weight()]

    assert pipeline_service.run(scenario, tmp_path) == [0, 0]
