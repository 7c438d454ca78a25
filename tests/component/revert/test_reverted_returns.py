"""After `revert`, drift correction writes the bad image again, without the annotation of an earlier restart."""

import pytest

from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.revert_setup import promoted, ticking

pytestmark = pytest.mark.usefixtures("no_outage")
RESTART = {"spec": {"template": {"metadata": {"annotations": {"kubectl.kubernetes.io/restartedAt": "now"}}}}}


@pytest.mark.parametrize("is_restarted", [False, True], ids=["control", "after a restart"])
async def test_the_reverted_version_is_rolled_back(cluster, setup, tmp_path, pullback, is_restarted):
    async with promoted(cluster, setup, tmp_path) as system:
        await system.simulator.deploy("3")
        if is_restarted:
            await setup.merge(DEPLOYMENTS, "podinfo", RESTART, manager="flux-client-side-apply")
        await system.tick(2)
        await system.tick_until("Succeeded")
        async with ticking(system):
            assert (await pullback("revert", "podinfo", "-n", setup.namespace, "--yes"))[0] == 0

        await system.simulator.deploy("3")
        await system.tick(2)

        await eventually(setup.records)
