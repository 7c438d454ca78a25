"""A leader that first sees a freeze after a promotion pages only if the freeze has begun before that promotion."""

import asyncio

import pytest

from tests.support.cluster import incident_setup
from tests.support.cluster.incident_setup import NAMESPACE

FREEZE = {
    "apiVersion": "pullback.dev/v1alpha1",
    "kind": "Freeze",
    "metadata": {"namespace": NAMESPACE, "name": "releases"},
}


@pytest.mark.parametrize(("frozen_in", "pages"), [("Progressing", 1), ("Succeeded", 0)])
def test_a_promotion_without_a_daemon_breaks_only_an_earlier_freeze(tmp_path, frozen_in, pages):
    async def scenario(incident):
        await incident.wait_for(lambda: incident.phase == "Succeeded")
        incident.deploy("3")
        await incident.wait_for(lambda: incident.phase == "Progressing")
        await asyncio.sleep(5)
        incident.daemon.lifecycle.stop()
        await incident.wait_for(lambda: incident.phase == frozen_in)
        incident.api.create(FREEZE)
        await incident.wait_for(lambda: incident.phase == "Succeeded")

        async with incident.replace_daemon():
            await asyncio.sleep(60)

        assert sum("broken-freeze" in page for page in incident.pages) == pages

    incident_setup.run(scenario, tmp_path)
