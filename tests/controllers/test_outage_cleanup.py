"""In an outage, a rollback removes the canary's pods without the delays of its controller (invariant 22).

Each delay here is longer than the time for which ``until`` waits.
"""

import asyncio
import copy

import pytest

from tests.controllers.drivers import ROLLOUT, Argo, Flagger, template
from tests.controllers.real_release import NAME, now
from tests.support.cluster.limit_setup import verdicts
from tests.support.cluster.scripted_verdicts import STRUCK
from tests.support.cluster.stored_outage import store_outage

__all__ = ["verdicts"]

CANARY_OBJECT = f"Canary/{NAME}"


async def roll_back(release):
    await store_outage(release.setup)
    began = now()
    await release.alert()
    await release.until(lambda: not release.pods("v2"))
    print(f"the pods are gone after {(now() - began).total_seconds():.1f} s")


@pytest.mark.parametrize(("router", "broken_pods"), [("istio", 0), ("istio", 1), ("blue-green", 0)])
async def test_a_rollout_loses_its_pods_and_gets_them_back_with_a_retry(start, router, broken_pods):
    release = await start(Argo(router))
    strategy = "blueGreen" if router == "blue-green" else "canary"
    await release.patch(ROLLOUT, spec={"strategy": {strategy: {"abortScaleDownDelaySeconds": 600}}})
    await release.deploy("v2")
    release.broken |= {pod["metadata"]["name"] for pod in release.pods("v1")[:broken_pods]}
    await release.until(lambda: release.ready("v1") == len(release.pods("v1")) - broken_pods)

    await roll_back(release)

    release.broken.clear()
    await asyncio.sleep(5)
    assert not release.pods("v2")
    await release.alert(status="resolved")
    await release.until(lambda: release.of_kind("Rollback")[0]["status"]["phase"] == "Completed")
    await release.patch(ROLLOUT, status={"abort": False})

    def has_weight():
        return release.percent("v2") == release.driver.weight

    # Also without Pullback, Argo Rollouts 1.11 calls a Job that the abort has ended inconclusive, and then pauses.
    await release.until(lambda: has_weight() or release.status(ROLLOUT).get("message") == "InconclusiveAnalysisRun")
    if router == "blue-green" and not has_weight():
        await release.until(lambda: release.ready("v2"))
        await release.patch(ROLLOUT, status={"pauseConditions": None})
    await release.until(has_weight)


@pytest.mark.parametrize("moment", ["strike", "before the first weight", "unready pods"])
async def test_flagger_removes_the_pods_before_its_next_interval(start, verdicts, moment):
    release = await start(Flagger(), proof={"window": 300})
    spec = copy.deepcopy(release.objects[CANARY_OBJECT]["spec"])  # the strike suspends Flagger, which must end too
    spec["analysis"]["interval"] = "5m"
    if moment == "before the first weight":
        verdicts.set(release.namespace, STRUCK)
        await release.patch(release.driver.scaled, spec={"template": template("v2")})
    else:
        await release.deploy("v2")
        verdicts.set(release.namespace, STRUCK)
    await release.until(lambda: release.ready("v2") == 2 and not release.percent("v2"))
    if moment == "unready pods":
        release.broken.add("v2")
    await release.patch(CANARY_OBJECT, spec={"analysis": {"interval": "5m"}})
    await asyncio.sleep(4)  # this change starts a pass too

    await roll_back(release)

    await release.until(lambda: release.objects[CANARY_OBJECT]["spec"] == spec)


async def test_flagger_releases_a_fix_that_was_deployed_before_the_rollback(start):
    """While a stable pod is not ready, Flagger does not notice the fix."""
    release = await start(Flagger())
    await release.deploy("v2")
    release.broken.add(release.pods("v1")[0]["metadata"]["name"])
    await release.until(lambda: release.ready("v1") == 1)
    await store_outage(release.setup)
    release.starts_pods = False
    await release.patch(release.driver.scaled, spec={"template": template("v3")})
    await release.until(lambda: release.pods("v3"))

    await release.alert()
    await asyncio.sleep(40)  # a short deadline would have failed the release by now

    assert release.status(CANARY_OBJECT)["phase"] == "Progressing"
    await release.alert(status="resolved")
    release.broken.clear()
    release.starts_pods = True
    await release.driver.promote(release)  # ends the pause that has kept v2 at its first step
    await release.until(lambda: release.percent("v3"))
