"""A Rollout's bad setting is rolled back, but a stable pod has started with it, and fails after the good commit."""

import asyncio

from tests.support.cluster import argo_rollout_setup as argo
from tests.support.cluster import incident_setup
from tests.support.cluster.incident_setup import NAMESPACE, CountingPod
from tests.support.cluster.scripted_rollout import BAD, GOOD, Rollout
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

    cause = f"These stable pods have started with that content: {SUCCESSOR}."
    restart = f"kubectl delete pod {SUCCESSOR} -n {NAMESPACE} --ignore-not-found"
    story, *steps = page["payload"]["summary"].splitlines()
    assert story.index(cause) < story.index("requests failed")
    assert steps == [f"Next: Restart them: `{restart}`"]
    health = status["health"]
    assert (health["state"], health["affectsUsers"], health["command"]) == ("action-required", True, restart)
    assert cause in health["causes"][0]["text"]
    assert health["why"].count(cause) == 1
    assert "may not help" not in f"{story} {health['why']}"
