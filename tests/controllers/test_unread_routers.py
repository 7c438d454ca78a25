"""For a router that Pullback cannot write, ``pullback plan`` prints a command that works, or says that none exists."""

import pytest

from tests.controllers.drivers import ROLLOUT, Argo, Flagger
from tests.support.cluster import kubectl

pytestmark = pytest.mark.timeout(400)


async def paste_plan(release, cluster):
    code, output = await kubectl.run(cluster, await release.command("plan"))
    assert code == 0, output


@pytest.mark.parametrize("threshold", [None, {"type": "Percent", "value": 90}], ids=str)
async def test_argo_rollouts_writes_zero_in_spite_of_an_unready_stable_pod(start, cluster, threshold):
    release = await start(Argo("smi", replicaProgressThreshold=threshold), rollback={"deadline": 5})
    await release.deploy("v2")
    release.broken.add(release.pods("v1")[0]["metadata"]["name"])
    await release.until(lambda: release.ready("v1") == 3)
    assert await release.alert() == "alert-fires"
    await release.until(lambda: release.condition("Escalated"))
    (split,) = release.of_kind("TrafficSplit")
    assert sorted(backend["weight"] for backend in split["spec"]["backends"]) == [25, 75]
    assert "pullback plan" in await release.command("status")

    await paste_plan(release, cluster)

    def read_threshold():
        return release.objects[ROLLOUT]["spec"]["strategy"]["canary"].get("replicaProgressThreshold")

    await release.until(lambda: read_threshold() == threshold and release.condition("Zeroed"))
    (split,) = release.of_kind("TrafficSplit")
    assert sorted(backend.get("weight", 0) for backend in split["spec"]["backends"]) == [0, 100]


async def test_no_command_exists_while_argo_rollouts_does_not_run(start):
    release = await start(Argo("smi"), rollback={"deadline": 5})
    await release.deploy("v2")
    release.controller.kill()

    assert await release.alert() == "alert-fires"

    await release.until(lambda: release.condition("Escalated"))
    for command in ("status", "plan"):
        assert "No command takes the users away" in " ".join((await release.command(command)).split())


async def test_flagger_fails_the_release_without_the_daemon(start, cluster):
    release = await start(Flagger("smi:v1alpha2"))
    await release.deploy("v2")
    await release.stop_daemon()

    await paste_plan(release, cluster)

    await release.until(lambda: release.percent("v2") == 0 and release.status("Canary/cart")["phase"] == "Failed")
