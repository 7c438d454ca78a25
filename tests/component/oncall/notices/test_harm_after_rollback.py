"""After a rollback, the requests say whether users are well (invariant 27). The real daemon runs in virtual time."""

import asyncio

import pytest

from daemon.cli.commands import revert
from daemon.model.revision import AFTER_ROLLBACK_GATE
from tests.support.builders import objects as builders
from tests.support.cluster import argo_rollout_setup as argo
from tests.support.cluster import incident_setup, pipeline_service
from tests.support.cluster.incident_setup import NAMESPACE, CountingPod
from tests.support.cluster.scripted_rollout import BAD, FIRST, Rollout
from tests.support.servers.request_pods import served

TITLE = "still fails after its rollback"


def list_texts(incident):
    return [event["payload"]["summary"] for event in incident.servers.pager.events if "payload" in event]


def is_open(incident, page):
    return incident.pages[page] in incident.servers.pager.incidents


async def alert_now(incident, name="podinfo", **fields):
    return await incident.daemon.deliver(
        builders.alert(NAMESPACE, name, starts_at=incident.loop.now().isoformat(), **fields)
    )


async def roll_back_pipeline(service):
    service.deploy(pipeline_service.CANARY, "2")
    await asyncio.sleep(20)
    service.route(20)
    await asyncio.sleep(30)
    await alert_now(service.incident)
    await service.incident.wait_for(lambda: service.read_weight() == 0, within=5)
    service.weight = 0


async def count_calm_seconds(incident, is_failing, path="canaries/shop/podinfo", limit=900):
    """The longest time in which the status says that no user is affected, until ``is_failing`` turns false."""
    longest = calm = 0
    for _ in range(limit // 2):
        await asyncio.sleep(2)
        if not is_failing():
            return longest
        calm = 0 if (await incident.read(path))["health"]["affectsUsers"] else calm + 2
        longest = max(longest, calm)
    raise AssertionError("the requests still fail")


@pytest.mark.parametrize("delay", [3, 115])
def test_spoiled_data_opens_one_incident_that_ends_with_the_harm(tmp_path, delay):
    async def scenario(service):
        incident = service.incident
        await roll_back_pipeline(service)
        await asyncio.sleep(delay)
        service.faulty.add("1")
        await incident.wait_for(lambda: len(incident.pages) == 2, within=90)
        await asyncio.sleep(100)
        health = (await incident.read())["health"]
        assert (health["state"], health["affectsUsers"]) == ("action-required", True)
        assert health["why"].startswith("Users are affected")
        assert TITLE in list_texts(incident)[-1]
        assert (is_open(incident, 1), service.read_weight(), len(incident.rollbacks)) == (True, 0, 1)

        service.faulty.clear()
        await incident.wait_for(lambda: not is_open(incident, 1), within=60)
        await incident.wait_for(lambda: "has recovered after its rollback" in incident.chat[-1], within=30)
        assert not (await incident.read())["health"]["affectsUsers"]
        assert (len(incident.pages), sum(TITLE in text for text in incident.chat)) == (2, 1)

    pipeline_service.run(scenario, tmp_path)


def test_an_ordinary_rollback_pages_once_and_its_bake_ends(tmp_path):
    async def scenario(service):
        incident = service.incident
        await roll_back_pipeline(service)
        await asyncio.sleep(30)
        service.faulty.add("1")  # too short for a page
        await asyncio.sleep(15)
        service.faulty.clear()
        await asyncio.sleep(150)
        assert not (await incident.read())["health"]["affectsUsers"]
        service.faulty.add("1")
        await asyncio.sleep(100)
        return incident.pages

    assert len(pipeline_service.run(scenario, tmp_path, policy={"promotion": {"bake": 170}})) == 1


def test_the_watch_outlasts_the_canary_of_a_pipeline(tmp_path):
    async def scenario(service):
        await roll_back_pipeline(service)
        await asyncio.sleep(25)
        service.remove_canary()
        await asyncio.sleep(40)
        service.faulty.add("1")
        await service.incident.wait_for(lambda: TITLE in list_texts(service.incident)[-1], within=90)

    pipeline_service.run(scenario, tmp_path)


@pytest.mark.parametrize("is_paged_before", [False, True])
def test_a_new_leader_keeps_the_baseline_and_the_incident(tmp_path, is_paged_before):
    async def scenario(service):
        incident = service.incident
        await roll_back_pipeline(service)
        await asyncio.sleep(70)
        (record,) = (
            record
            for record in incident.api.list("canaryrevisions.pullback.dev", NAMESPACE)
            if AFTER_ROLLBACK_GATE in [check["gate"] for check in record["status"].get("checks", ())]
        )
        assert record["spec"]["version"] == "2"
        service.faulty.add("1")
        if is_paged_before:
            await incident.wait_for(lambda: len(incident.pages) == 2, within=90)
        async with incident.replace_daemon():
            await asyncio.sleep(170)
            assert (len(incident.pages), is_open(incident, 1)) == (2, True)
            service.faulty.clear()
            await incident.wait_for(lambda: not is_open(incident, 1), within=60)

    pipeline_service.run(scenario, tmp_path)


def test_under_flagger_a_fix_opens_no_second_incident_and_users_count_as_affected(tmp_path):
    async def scenario(incident):
        await incident.wait_for(lambda: incident.phase == "Succeeded")
        incident.deploy("3")
        await incident.wait_for(lambda: incident.phase == "Progressing")
        await asyncio.sleep(70)
        began = incident.loop.now().isoformat()
        await incident.alert(starts_at=began)
        await asyncio.sleep(30)
        await incident.alert(starts_at=began, status="resolved")
        incident.is_faulty = True
        watch = asyncio.create_task(count_calm_seconds(incident, lambda: incident.serving == "podinfo:2"))
        await incident.wait_for(lambda: len(incident.pages) == 2, within=90)
        assert TITLE in list_texts(incident)[-1]

        incident.deploy("4")
        await asyncio.sleep(80)
        assert "to end the harm sooner" in (await incident.read())["health"]["nextStep"].lower()
        assert await watch <= 10
        await incident.wait_for(lambda: not is_open(incident, 1), within=60)
        await incident.wait_for(lambda: incident.phase == "Succeeded")
        await asyncio.sleep(40)
        assert not (await incident.read())["health"]["affectsUsers"]
        assert len(incident.pages) == 2, list_texts(incident)

    incident_setup.run(scenario, tmp_path)


@pytest.mark.parametrize("has_new_image", [False, True])
def test_a_commit_after_a_page_does_not_calm_the_status(tmp_path, has_new_image):
    async def scenario(incident):
        await incident.wait_for(lambda: incident.phase == "Succeeded")
        incident.is_faulty = True
        watch = asyncio.create_task(count_calm_seconds(incident, lambda: incident.serving == "podinfo:2"))
        await incident.wait_for(lambda: incident.pages, within=120)
        (incident.deploy if has_new_image else incident.configure)("1")
        await incident.wait_for(lambda: incident.phase == "Progressing")
        await asyncio.sleep(10)
        health = (await incident.read())["health"]
        assert health["nextStep"].startswith("To end the harm sooner")
        assert health["command"].startswith("pullback revert")
        assert await watch <= 10
        await asyncio.sleep(2)  # a proxy still sends requests to the last pod that has failed
        assert (await incident.read())["health"]["affectsUsers"]
        await asyncio.sleep(20)
        assert not (await incident.read())["health"]["affectsUsers"]
        await incident.wait_for(lambda: incident.phase == "Succeeded")
        await asyncio.sleep(60)
        assert not (await incident.read())["health"]["affectsUsers"]
        assert (len(incident.pages), is_open(incident, 0)) == (1, False)

    incident_setup.run(scenario, tmp_path, has_new_image=has_new_image)


def test_neither_the_good_commit_nor_an_alert_repeats_the_page_about_left_content(tmp_path):
    async def scenario(incident, setup):
        pods, path = [CountingPod(0) for _ in range(6)], f"canaries/{NAMESPACE}/{argo.NAME}"
        async with served(*pods):
            rollout = Rollout(incident, setup, pods)
            await rollout.create()
            users = asyncio.create_task(rollout.serve())
            await asyncio.sleep(60)
            await rollout.release(BAD, "bad")
            await incident.wait_for(lambda: incident.pages)
            await rollout.enter("Degraded", BAD)
            await asyncio.sleep(45)
            await rollout.replace_stable_pod(f"{FIRST}-0", "successor")
            watch = asyncio.create_task(count_calm_seconds(incident, lambda: "successor" in rollout.pods, path))
            await incident.wait_for(lambda: len(incident.pages) == 2, within=90)
            await rollout.commit(FIRST, "first")
            await rollout.enter("Healthy", FIRST)
            await asyncio.sleep(40)
            await alert_now(incident, argo.NAME, alertname="HighErrorRate")
            await asyncio.sleep(110)
            assert (await incident.read(path))["health"]["command"].startswith("kubectl delete pod successor")
            await rollout.replace_stable_pod("successor", "restarted")
            assert await watch <= 10
            await incident.wait_for(lambda: not is_open(incident, 1), within=60)
            await asyncio.sleep(60)
            users.cancel()
            return list_texts(incident)

    _, page = incident_setup.simulate(scenario, tmp_path)
    assert "These stable pods have started with that data: successor." in page


@pytest.mark.parametrize(("window", "quiet_seconds"), [("", 280), ("1m", 40)])
@pytest.mark.parametrize("is_resolved", [False, True])
def test_a_late_alert_after_a_revert_pages_only_if_it_outlasts_its_window(tmp_path, window, quiet_seconds, is_resolved):
    """The team's rule has ``for: 3m`` and no version label. No request has failed since the revert."""

    async def scenario(service):
        incident = service.incident
        await service.release("2")
        service.faulty.add("2")
        await incident.wait_for(lambda: incident.pages, within=120)
        await asyncio.sleep(90)
        await incident.revert()
        await asyncio.sleep(70)
        labels = {"alertname": "HighErrorRate", "canary": "", "service": "podinfo"}
        alert = builders.alert(NAMESPACE, starts_at=incident.loop.now().isoformat(), **labels)
        alert["annotations"]["pullback_window"] = window
        await incident.daemon.deliver(alert)
        await asyncio.sleep(quiet_seconds)
        await incident.daemon.deliver(alert)
        assert (len(incident.pages), (await incident.read())["health"]["state"]) == (1, "idle")
        if is_resolved:
            await incident.daemon.deliver(alert | {"status": "resolved", "endsAt": incident.loop.now().isoformat()})
        await asyncio.sleep(110)
        return list_texts(incident)[1:]

    later = pipeline_service.run(scenario, tmp_path)
    assert ["HighErrorRate still fires after the promotion" in text for text in later] == (
        [] if is_resolved else [True]
    )


@pytest.mark.parametrize("tags", [("latest", "latest"), ("4", "5")])
def test_a_revert_does_not_claim_to_change_a_build_whose_tag_stays(tmp_path, tags):
    async def scenario(service):
        for tag, setting in zip(tags, "ab", strict=True):
            await service.release(f"{tag}+{setting}")
        return revert._format_result(await service.incident.revert())

    result = pipeline_service.run(scenario, tmp_path)
    is_shared = "latest" in tags
    assert ("reverted: serves" in result, "one tag for each build" in result) == (not is_shared, is_shared)
