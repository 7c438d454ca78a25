"""A pipeline promotes v4 with Helm, after `--rollback-on-failure` has taken the canary from v5 back to v4."""

import pytest

from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME, create_release, to, weights_by_rule
from tests.support.cluster.finish_setup import CANARY, STABLE, image, kubelet
from tests.support.cluster.pipeline import deploy, read_records, wait_for_phases
from tests.support.cluster.staged_release_setup import REVISIONS


async def fail_upgrade(cluster, setup, folder):
    """Helm is back at v4 before Pullback has ended the record of v4, so both records are open."""
    async with running(cluster, folder):
        await wait_for_phases(setup, v4="Analysing")
        await deploy(setup, CANARY, "v5")
        await wait_for_phases(setup, v4="Superseded", v5="Analysing")
    records = await read_records(setup)
    for version, minutes in (("v4", 30), ("v5", 1)):
        status = {"phase": "Analysing", "startedAt": builders.ago(minutes=minutes)}
        await setup.merge(REVISIONS, f"{records[version]['metadata']['name']}/status", {"status": status})
    await deploy(setup, CANARY, "v4")


async def promote(setup):
    """The opt-in route is no part of the chart, so it still names the canary."""
    await deploy(setup, STABLE, "v4")
    await setup.merge(ROUTES, NAME, {"spec": {"http": [{"route": [to("stable")]}]}})
    await setup.delete(DEPLOYMENTS, CANARY)


@pytest.mark.parametrize("is_observed", [True, False], ids=["with the daemon", "while the daemon is stopped"])
async def test_the_promoted_version_is_reverted(cluster, setup, tmp_path, pullback, is_observed):
    await create_release(setup, weight=50)
    good_image = await image(setup, STABLE)
    async with kubelet(cluster, setup):
        await fail_upgrade(cluster, setup, tmp_path)
        if not is_observed:
            await promote(setup)
        async with running(cluster, tmp_path):
            if is_observed:
                await wait_for_phases(setup, v4="Analysing", v5="Superseded")
                await promote(setup)
                await wait_for_phases(setup, v4="Promoted", v5="Superseded")
            code, out, err = await pullback("revert", NAME, "-n", setup.namespace, "--yes")

    assert (code, await image(setup, STABLE)) == (0, good_image), out + err


async def test_a_daemon_that_starts_during_the_promotion_records_it(cluster, setup, tmp_path, pullback):
    await create_release(setup, weight=50)
    good_image = await image(setup, STABLE)
    async with kubelet(cluster, setup):
        await fail_upgrade(cluster, setup, tmp_path)
        await deploy(setup, STABLE, "v4")
        async with running(cluster, tmp_path):

            async def has_second_attempt():
                return (await read_records(setup))["v4"]["status"]["attempt"] == 2

            await eventually(has_second_attempt)
            await promote(setup)
            await wait_for_phases(setup, v4="Promoted", v5="Superseded")
            code, out, err = await pullback("revert", NAME, "-n", setup.namespace, "--yes")

    assert (code, await image(setup, STABLE)) == (0, good_image), out + err


async def test_a_slow_write_of_the_returning_record_loses_no_promotion(cluster, setup, tmp_path):
    api = cluster.emulator or pytest.skip("only the embedded API server has faults")
    await create_release(setup, weight=50)
    async with kubelet(cluster, setup):
        await fail_upgrade(cluster, setup, tmp_path)
        returning = (await read_records(setup))["v4"]
        api.faults.slow(1, verb="patch", name=returning["metadata"]["name"])
        async with running(cluster, tmp_path):
            await wait_for_phases(setup, v4="Analysing", v5="Superseded")
            await promote(setup)
            await wait_for_phases(setup, v4="Promoted", v5="Superseded")

            async def is_opt_in_closed():
                return (await weights_by_rule(setup, f"{NAME}-opt-in"))["x-canary-opt-in"] == {"stable": 100}

            await eventually(is_opt_in_closed)


async def test_the_replaced_record_ends_also_after_the_promotion(cluster, setup, tmp_path):
    """The daemon has stopped between its two writes: v4 has its second attempt, and v5 is still open."""
    await create_release(setup, weight=50)
    async with kubelet(cluster, setup):
        await fail_upgrade(cluster, setup, tmp_path)
        returning = (await read_records(setup))["v4"]
        status = {"attempt": 2, "startedAt": builders.ago(minutes=0)}
        await setup.merge(REVISIONS, f"{returning['metadata']['name']}/status", {"status": status})
        await promote(setup)
        async with running(cluster, tmp_path):
            await wait_for_phases(setup, v4="Promoted", v5="Superseded")


@pytest.mark.parametrize("is_stable_too", [True, False])
async def test_a_canary_with_a_weight_is_rolled_back_and_leaves_stable(
    cluster, setup, tmp_path, pullback, is_stable_too
):
    await create_release(setup, weight=50)
    good_image = await image(setup, STABLE)
    async with kubelet(cluster, setup), running(cluster, tmp_path):
        await wait_for_phases(setup, v4="Analysing")
        if is_stable_too:
            await deploy(setup, STABLE, "v4")
        code, out, err = await pullback("revert", NAME, "-n", setup.namespace, "--yes")

    assert (code, await image(setup, STABLE)) == (0, good_image), out + err
    assert (await weights_by_rule(setup))["ordinary"]["canary"] == 0
    assert (f"stable keeps {good_image}" in err) is not is_stable_too
