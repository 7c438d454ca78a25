"""A Rollout's bad setting is rolled back, but a stable pod has started with it, and fails after the good commit."""

import asyncio

import pytest

from tests.support.builders import objects as builders
from tests.support.cluster import argo_rollout_setup as argo
from tests.support.cluster import incident_setup
from tests.support.cluster.incident_setup import NAMESPACE, CountingPod
from tests.support.cluster.scripted_rollout import BAD, FIRST, GOOD, Rollout
from tests.support.servers.request_pods import served

SUCCESSOR = "successor"


def test_the_pod_is_the_first_cause_and_its_restart_the_next_step(tmp_path):
    async def scenario(incident, setup):
        pods = [CountingPod(0) for _ in range(7)]
        async with served(*pods):
            rollout = Rollout(incident, setup, pods)
            await rollout.create()
            users = asyncio.create_task(rollout.serve())
            await asyncio.sleep(40)
            await rollout.release(GOOD, "good")
            await asyncio.sleep(30)
            await rollout.enter("Healthy", GOOD)
            await asyncio.sleep(30)
            await rollout.release(BAD, "bad")
            await incident.wait_for(lambda: incident.pages)
            await rollout.enter("Degraded", BAD)
            await asyncio.sleep(90)
            await rollout.delete_pod(f"{GOOD}-0")
            await rollout.start_pod(SUCCESSOR, GOOD)
            await asyncio.sleep(60)
            await rollout.commit(GOOD, "good")
            await rollout.enter("Healthy", GOOD)
            await incident.wait_for(lambda: len(incident.pages) == 2)
            users.cancel()
            return incident.servers.pager.events[-1], await incident.read(f"canaries/{NAMESPACE}/{argo.NAME}")

    page, status = incident_setup.simulate(scenario, tmp_path)

    cause = f"These stable pods have started with that data: {SUCCESSOR}."
    restart = f"kubectl delete pod {SUCCESSOR} -n {NAMESPACE} --ignore-not-found"
    story, *steps = page["payload"]["summary"].splitlines()
    assert story.index(cause) < story.index("requests failed")
    assert steps == [f"Next: Restart them: `{restart}`"]
    health = status["health"]
    assert (health["state"], health["affectsUsers"], health["command"]) == ("action-required", True, restart)
    assert cause in health["causes"][0]["text"]
    assert health["why"].count(cause) == 1
    assert "may not help" not in f"{story} {health['why']}"


@pytest.mark.parametrize("delay", [0, 25, 55, 200])
@pytest.mark.parametrize("is_committed", [False, True])
@pytest.mark.parametrize("setting", ["bad", "harmless"])
def test_outside_a_bake_the_pod_pages_only_if_requests_fail(tmp_path, is_committed, setting, delay):
    async def scenario(incident, setup):
        pods, pager, path = (
            [CountingPod(0) for _ in range(6)],
            incident.servers.pager,
            f"canaries/{NAMESPACE}/{argo.NAME}",
        )
        async with served(*pods):
            rollout = Rollout(incident, setup, pods)
            await rollout.create()
            users = asyncio.create_task(rollout.serve())
            await asyncio.sleep(60)
            await rollout.release(BAD, setting)
            await asyncio.sleep(5)
            await incident.daemon.deliver(
                builders.alert(NAMESPACE, argo.NAME, starts_at=incident.loop.now().isoformat())
            )
            await incident.wait_for(lambda: incident.pages)
            await rollout.enter("Degraded", BAD)
            await asyncio.sleep(delay)
            await rollout.replace_stable_pod(f"{FIRST}-0", SUCCESSOR)
            if is_committed:
                await asyncio.sleep(5)
                await rollout.commit(FIRST, "first")
                await rollout.enter("Healthy", FIRST)
            await asyncio.sleep(150)
            health = (await incident.read(path))["health"]
            assert f"have started with that data: {SUCCESSOR}." in str(health["causes"])
            if setting == "harmless":
                assert (len(incident.pages), health["affectsUsers"]) == (1, False)
                return

            assert len(incident.pages) == 2
            assert (health["state"], health["causes"][0]["name"]) == ("action-required", "left-configuration")
            assert health["why"].startswith("Users are affected")
            assert health["command"].startswith("kubectl delete pod" if is_committed else "pullback revert")
            assert f"`{health['command']}`" in pager.events[-1]["payload"]["summary"]

            await rollout.commit(FIRST, "first")
            await asyncio.sleep(5)
            await rollout.replace_stable_pod(SUCCESSOR, "restarted")
            await incident.wait_for(lambda: incident.pages[-1] not in pager.incidents, within=60)
            assert not (await incident.read(path))["health"]["affectsUsers"]
            await incident.wait_for(lambda: "has recovered after its rollback" in incident.chat[-1], within=60)
            users.cancel()

    incident_setup.simulate(scenario, tmp_path)


def test_the_next_release_does_not_repeat_that_page(tmp_path):
    async def scenario(incident, setup):
        pods = [CountingPod(0) for _ in range(7)]
        async with served(*pods):
            rollout = Rollout(incident, setup, pods)
            await rollout.create()
            users = asyncio.create_task(rollout.serve())
            await asyncio.sleep(60)
            await rollout.release(BAD, "bad")
            await incident.wait_for(lambda: incident.pages)
            await rollout.enter("Degraded", BAD)
            await rollout.replace_stable_pod(f"{FIRST}-0", SUCCESSOR)
            await incident.wait_for(lambda: len(incident.pages) == 2)
            await rollout.release(GOOD, "first")
            await asyncio.sleep(20)
            await rollout.enter("Healthy", GOOD)
            await asyncio.sleep(90)
            users.cancel()
            return incident.chat, [key for key in incident.pages if "after-rollback" in key]

    chat, pages = incident_setup.simulate(scenario, tmp_path)

    assert len(pages) == 1
    assert [sum(words in text for text in chat) for words in ("still fails after", "has recovered after")] == [1, 1]
