"""A chart has the checksum of its ConfigMap in both Deployments, so stable gets a new setting before the new image."""

import asyncio
import datetime

import pytest

from daemon.revert.stable_log.policy import leftovers
from tests.support.cluster import pipeline_service
from tests.support.cluster.incident_setup import PRIMARY
from tests.support.cluster.pipeline_service import CANARY


async def upgrade(service, canary, *, pause=0):
    """One deployment. ``pause`` lies between its two Deployments, and is negative if stable is written first."""
    _, _, setting = canary.partition("+")
    first, second = [(CANARY, canary), (PRIMARY, f"1+{setting}")][:: -1 if pause < 0 else 1]
    service.deploy(*first)
    await asyncio.sleep(abs(pause))
    service.deploy(*second)
    await asyncio.sleep(20)
    service.route(20)
    await asyncio.sleep(40)


async def fail_after_promotion(service, version):
    """Returns the command of the page, after it has run."""
    incident, earlier_pages = service.incident, len(service.incident.pages)
    service.deploy(PRIMARY, version)
    await asyncio.sleep(20)
    service.remove_canary()
    await asyncio.sleep(20)
    service.faulty.add(version)
    await incident.wait_for(lambda: len(incident.pages) > earlier_pages, within=120)
    command = (await incident.read())["health"]["command"]
    await incident.revert()
    await asyncio.sleep(30)
    return command


@pytest.mark.parametrize("pause", [0, 1, -1])
@pytest.mark.parametrize("versions", [["2+new"], ["2+new", "3+new"], ["2+new", "3+newer"]], ids=" ".join)
def test_the_revert_of_the_release_restores_its_setting_too(tmp_path, versions, pause):
    async def scenario(service):
        for version in versions:
            await upgrade(service, version, pause=pause)
        command = await fail_after_promotion(service, versions[-1])
        return command, service.serving, service.read_setting()

    assert pipeline_service.run(scenario, tmp_path) == ("pullback revert podinfo -n shop --to podinfo:1", "1", "")


def test_a_setting_that_was_released_alone_stays(tmp_path):
    async def scenario(service):
        await upgrade(service, "1+new")
        service.remove_canary()
        await asyncio.sleep(120)
        await upgrade(service, "2+new")
        await fail_after_promotion(service, "2+new")
        return service.serving, service.read_setting()

    assert pipeline_service.run(scenario, tmp_path) == ("1+new", "new")


def test_a_setting_that_has_long_outlived_its_canary_stays(tmp_path, monkeypatch):
    monkeypatch.setattr(leftovers, "ACCEPTED_AFTER", datetime.timedelta(minutes=3))

    async def scenario(service):
        await upgrade(service, "2+new")
        service.remove_canary()
        await asyncio.sleep(200)
        await upgrade(service, "3+new")
        await fail_after_promotion(service, "3+new")
        return service.serving, service.read_setting()

    assert pipeline_service.run(scenario, tmp_path) == ("1+new", "new")


def test_a_revert_needs_no_target_after_the_promotion_of_only_a_setting(tmp_path):
    async def scenario(service):
        await service.release("1+new")
        await service.incident.revert()
        await asyncio.sleep(30)
        return service.serving, service.read_setting()

    assert pipeline_service.run(scenario, tmp_path) == ("1", "")
