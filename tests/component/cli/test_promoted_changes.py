"""After a promotion, `status` names what the release has changed, whatever happens to the workloads (invariant 25)."""

import argparse
import asyncio
import json

import pytest

from daemon.cli.commands import status
from daemon.cli.status_reader import Selection
from daemon.model.version import RESTARTED_AT
from tests.support.cluster import argo_rollout_setup, incident_setup, pipeline_service, scripted_rollout
from tests.support.cluster.flagger_recordings import NAME
from tests.support.cluster.incident_setup import NAMESPACE, PRIMARY, CountingPod
from tests.support.cluster.pipeline_service import CANARY
from tests.support.servers.request_pods import served


@pytest.fixture
def read_changes(capsys):
    async def read(incident, name=NAME):
        await asyncio.sleep(20)
        capsys.readouterr()
        options = argparse.Namespace(output="json", all=False)
        await status._print_status(incident.settings, Selection(name, NAMESPACE), options)
        (canary,) = json.loads(capsys.readouterr().out)["canaries"]
        return canary["changes"]

    return read


def image(before, after):
    return [f"image {NAME}:{before} -> {NAME}:{after}"]


def restart(incident, name):
    template = {"metadata": {"annotations": {RESTARTED_AT: incident.loop.now().isoformat()}}}
    incident.api.patch("deployments.apps", name, NAMESPACE, {"spec": {"template": template}})


def rotate_secret(incident):
    """Reloader restarts pods with a variable."""
    template = incident.api.read("deployments.apps", PRIMARY, NAMESPACE)["spec"]["template"]
    template["spec"]["containers"][0]["env"] = [{"name": "STAKATER_DATABASE_SECRET", "value": "3fa1c2"}]
    incident.api.patch("deployments.apps", PRIMARY, NAMESPACE, {"spec": {"template": template}})


def test_a_change_of_flaggers_primary_does_not_hide_the_release(tmp_path, read_changes):
    async def scenario(incident):
        await incident.wait_for(lambda: incident.phase == "Succeeded")
        restart(incident, PRIMARY)
        restarted = await read_changes(incident)
        rotate_secret(incident)
        rotated = await read_changes(incident)
        incident.deploy("3")
        await incident.wait_for(lambda: incident.phase == "Progressing")
        return restarted, rotated, (await read_changes(incident))[:1]

    assert incident_setup.run(scenario, tmp_path) == (image(1, 2), image(1, 2), image(2, 3))


def test_a_restart_that_flagger_releases_has_no_change(tmp_path, read_changes):
    async def scenario(incident):
        await incident.wait_for(lambda: incident.phase == "Succeeded")
        restart(incident, NAME)
        await incident.wait_for(lambda: incident.phase == "Progressing")
        await incident.wait_for(lambda: incident.phase == "Succeeded")
        return await read_changes(incident)

    assert incident_setup.run(scenario, tmp_path) == []


@pytest.mark.parametrize("keeps_canary", [True, False])
def test_each_change_of_a_stable_deployment_is_named_in_its_direction(tmp_path, read_changes, keeps_canary):
    async def scenario(service):
        incident, found = service.incident, {}
        await service.release("2")
        if not keeps_canary:
            service.remove_canary()
        restart(incident, PRIMARY)
        found["restart"] = await read_changes(incident)
        service.deploy(PRIMARY, "3")
        found["hotfix"] = await read_changes(incident)
        await incident.revert()
        found["revert"] = await read_changes(incident)
        service.deploy(CANARY, "4")
        service.route(0)
        found["waiting canary"] = await read_changes(incident)
        return found

    assert pipeline_service.run(scenario, tmp_path) == {
        "restart": image(1, 2),
        "hotfix": image(2, 3),
        "revert": image(3, 2),
        "waiting canary": image(2, 4),
    }


def test_the_first_version_of_a_rollout_needs_no_record(tmp_path, read_changes):
    async def scenario(incident, setup):
        pods = [CountingPod(0) for _ in range(4)]
        async with served(*pods):
            rollout = scripted_rollout.Rollout(incident, setup, pods)
            await rollout.create()
            await asyncio.sleep(30)
            rollout.image = "summit:v2"
            await rollout.release(scripted_rollout.GOOD, "first", at_once=True)
            return await read_changes(incident, argo_rollout_setup.NAME)

    assert incident_setup.simulate(scenario, tmp_path) == ["image summit:v1 -> summit:v2"]
