"""A person overrules the detection after its rollback has completed. The test plays Flagger."""

import json

import pytest

from daemon.kubernetes.records.rollback_client import RELEASED_REASON
from daemon.model.version import RESTARTED_AT
from tests.support.builders import objects
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROLLBACKS
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.daemon_with_flagger import stays_false
from tests.support.servers.request_pods import RequestPod, add_pods, served

DETECTION = {"mode": "act", "warm_up": 0.1, "interval": 0.2, "strike_duration": 0}


class Team:
    def __init__(self, setup, pullback, pod):
        self.setup, self.pullback, self.pod = setup, pullback, pod

    async def run(self, *words):
        code, out, err = await self.pullback(*words, f"{self.setup.namespace}/podinfo")
        assert code == 0, err
        return out

    async def read_health(self):
        return json.loads(await self.run("status", "-o", "json"))["canaries"][0]["health"]

    async def deploy(self, revision, version="v2"):
        deployment = objects.deployment(self.setup.namespace, "podinfo", version=version)
        template = {
            "metadata": {"annotations": {RESTARTED_AT: revision}},
            "spec": deployment["spec"]["template"]["spec"],
        }
        await self.setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"replicas": 2, "template": template}})
        await self.setup.set_status(revision=revision)
        await self.setup.set_weight(10)
        self.pod.restart()
        self.pod.rate = 50

    async def accept_rollback(self, revision):
        async def has_completed():
            return {record.get("status", {}).get("phase") for record in await self.setup.records()} == {"Completed"}

        await self.setup.wait_for_zero()
        self.pod.stop()
        await self.setup.set_status(phase="Failed", revision=revision)
        await eventually(has_completed)


@pytest.mark.parametrize("is_of_earlier_release", [False, True])
@pytest.mark.usefixtures("prompt_reads")
async def test_only_the_overruled_version_keeps_its_traffic(cluster, setup, tmp_path, pullback, is_of_earlier_release):
    async def is_reported():
        return "It reports" in (await team.read_health())["why"]

    async def has_lost_traffic():
        return await setup.weights() != [90, 10]

    canary, stable = RequestPod(50, errors=1.0), RequestPod(400)
    team = Team(setup, pullback, canary)
    async with served(canary, stable):
        await setup.add_canary(revision="first")
        await add_pods(setup, [canary], [stable])
        async with running(cluster, tmp_path, detection=DETECTION):
            await team.accept_rollback("first")
            assert "pullback release" not in await team.run("status")
            await team.deploy("retry")
            await team.accept_rollback("retry")
            assert "pullback release" in await team.run("status")
        for record in await setup.records() if is_of_earlier_release else ():
            await setup.merge(ROLLBACKS, f"{record['metadata']['name']}/status", {"status": {"judgedVersion": None}})

        for _ in range(2):
            output = await team.run("release", "--reason", "intended")
            assert "overruled for v2" in output
            assert (await team.read_health())["command"] in output
        assert "intended" in [
            record["metadata"]["annotations"].get(RELEASED_REASON) for record in await setup.records()
        ]
        assert await setup.weights() == [100, 0]

        async with running(cluster, tmp_path, detection=DETECTION):
            await team.deploy("overruled")
            await eventually(is_reported)
            await stays_false(has_lost_traffic, within=0.5)
            assert (await team.read_health())["state"] == "progressing"
            await team.deploy("next", "v3")
            await setup.wait_for_zero()
