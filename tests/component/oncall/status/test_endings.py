"""The metric that says how the releases of each service have ended."""

import pytest
from prometheus_client.parser import text_string_to_metric_families

from tests.support.builders import objects
from tests.support.cluster import discovered_canary
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.finish_setup import CANARY, kubelet, phases
from tests.support.cluster.settings_setup import BAD, GOOD, with_good_setting

pytestmark = pytest.mark.usefixtures("no_outage")


async def expect(daemon, setup, *expected):
    """The numbers of promoted, rolled back and reverted releases."""

    async def read():
        families = text_string_to_metric_families((await daemon.get("/metrics"))[1])
        samples = [one for family in families if family.name == "pullback_releases" for one in family.samples]
        found.clear()
        found.extend(one.value for one in samples if one.labels["namespace"] == setup.namespace)
        return tuple(found) == expected

    found = []
    try:
        await eventually(read, every=0.2)
    except AssertionError:
        pytest.fail(f"expected {expected}, got {found}")


async def test_each_release_has_one_ending_on_every_replica_until_its_service_goes(cluster, setup, tmp_path, pullback):
    retention = {"max_age": "3650d"}  # the clock of the simulated Flagger is in the past
    async with with_good_setting(cluster, setup, tmp_path, pullback, retention=retention) as release:
        system = release.system
        await expect(system.daemon, setup, 2, 0, 0)
        await release.promote(3, BAD)
        await expect(system.daemon, setup, 3, 0, 0)
        await release.promote(3, GOOD)  # the way back
        await release.promote(4, GOOD)
        await expect(system.daemon, setup, 4, 0, 0)
        assert (await release.revert())[0] == 0
        await expect(system.daemon, setup, 3, 0, 1)
        await release.deploy(5, GOOD)
        assert (await release.command("rollback", "--reason", "errors"))[0] == 0
        await system.tick_until("Failed")
        await eventually(lambda: has_phase(setup, "Failed"))
        await expect(system.daemon, setup, 3, 1, 1)

        await system.restart()
        await expect(system.daemon, setup, 3, 1, 1)
        await setup.delete(CANARIES, "podinfo")
        await expect(system.daemon, setup)


async def has_phase(setup, phase):
    return phase in await phases(setup)


async def test_the_rollback_of_a_pipeline_counts_although_no_controller_fails_it(cluster, setup, tmp_path):
    await discovered_canary.create_release(setup)
    async with kubelet(cluster, setup), running(cluster, tmp_path) as daemon:
        await eventually(lambda: has_phase(setup, "Analysing"))
        await expect(daemon, setup, 0, 0, 0)
        await daemon.deliver(objects.alert(setup.namespace, discovered_canary.NAME))
        await expect(daemon, setup, 0, 1, 0)
        fix = discovered_canary.workload(setup.namespace, "canary", "v5")
        await setup.merge(DEPLOYMENTS, CANARY, {"spec": {"template": fix["spec"]["template"]}})
        await setup.record("Completed")
        await expect(daemon, setup, 0, 1, 0)
