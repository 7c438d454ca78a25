"""`revert` beside the other things that a team does in an incident: commits, fixes, restarts and second calls."""

import pytest

from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME, create_release, weights_by_rule, workload
from tests.support.cluster.finish_setup import CANARY, STABLE, image, kubelet, phases
from tests.support.cluster.revert_setup import image as read_flagger_image
from tests.support.cluster.revert_setup import promoted, ticking

pytestmark = pytest.mark.usefixtures("no_outage")


@pytest.mark.parametrize("ticks", [0, 2], ids=["before Flagger has noticed it", "at its first weight"])
async def test_after_the_commit_of_the_last_good_version_revert_skips_its_steps(
    cluster, setup, tmp_path, pullback, ticks
):
    command = ("revert", "podinfo", "-n", setup.namespace, "--yes")
    async with promoted(cluster, setup, tmp_path) as system:
        await system.simulator.deploy("1")
        await system.tick(ticks)
        if ticks:
            _, status, _ = await pullback("status", "podinfo", "-n", setup.namespace)
            assert f"pullback revert podinfo -n {setup.namespace}" in status, status

        code, out, err = await pullback(*command, "--wait", "0")

        assert (code, await setup.records()) == (0, []), out + err
        assert "Git" not in out + err
        assert (await system.simulator.canary())["spec"]["skipAnalysis"]
        async with ticking(system):
            code, out, err = await pullback(*command)
        assert (code, await read_flagger_image(system, "podinfo-primary")) == (0, "podinfo:1"), out + err


async def test_a_late_revert_leaves_a_finished_undo_alone(cluster, setup, tmp_path, pullback):
    async with promoted(cluster, setup, tmp_path) as system:
        await system.simulator.deploy("1")
        await system.tick()
        await system.tick_until("Succeeded")

        code, out, err = await pullback("revert", "podinfo", "-n", setup.namespace, "--yes")

        assert (code, await read_flagger_image(system, "podinfo")) == (0, "podinfo:1"), out + err
        assert "already reverted to podinfo:1 by a deployment" in out


async def test_revert_does_not_stop_a_fix_and_brings_the_good_version_if_the_fix_fails(
    cluster, setup, tmp_path, pullback
):
    command = ("revert", "podinfo", "-n", setup.namespace, "--yes")
    groups = {"policy": {"promotion": {"bake": "3650d", "approval": "none"}}}
    async with promoted(cluster, setup, tmp_path, groups=groups) as system:
        assert await system.alert(canary="", deployment="podinfo-primary") == "ESCALATE alert-after-promotion"
        await setup.record("Failed")
        await system.simulator.deploy("3")
        await system.tick(2)

        code, _, err = await pullback(*command)

        assert (code, len(await setup.records())) == (1, 1), err
        assert f"which was stable before:\n  pullback revert podinfo -n {setup.namespace} --to podinfo:1\n" in err
        assert (await pullback("rollback", "podinfo", "-n", setup.namespace, "--reason", "worse"))[0] == 0
        await system.tick_until("Failed")
        async with ticking(system):
            code, out, err = await pullback(*command)
        assert (code, await read_flagger_image(system, "podinfo-primary")) == (0, "podinfo:1"), out + err


async def deploy_v4(setup, name, **variables):
    pod = workload(setup.namespace, "canary", "v4")["spec"]["template"]["spec"]
    pod["containers"][0]["env"] = [{"name": key, "value": value} for key, value in variables.items()]
    await setup.merge(DEPLOYMENTS, name, {"spec": {"template": {"spec": pod}}}, manager="helm")


@pytest.mark.parametrize("is_observed", [True, False], ids=["with the daemon", "before the daemon"])
@pytest.mark.parametrize(
    "metadata",
    [{"labels": {"helm.sh/chart": "shop-1.2"}}, {"annotations": {"kubectl.kubernetes.io/restartedAt": "now"}}],
    ids=["relabelled", "restarted"],
)
async def test_a_canary_of_a_setting_is_only_rolled_back(cluster, setup, tmp_path, pullback, metadata, is_observed):
    """Stable went from v3 to v4 earlier. The canary runs v4 too, with a new variable."""

    async def touch_stable():
        await setup.merge(DEPLOYMENTS, STABLE, {"spec": {"template": {"metadata": metadata}}}, manager="helm")

    async def is_recorded():
        return await phases(setup) == ["Analysing"]

    async def has_second_revision():
        return "2" in (await setup.get(DEPLOYMENTS, STABLE))["metadata"]["annotations"].values()

    await create_release(setup, weight=25)
    async with kubelet(cluster, setup):
        await deploy_v4(setup, STABLE)
        await eventually(has_second_revision)
        good_image = await image(setup, STABLE)
        await deploy_v4(setup, CANARY, NEW_CHECKOUT="on")
        if not is_observed:
            await touch_stable()
        async with running(cluster, tmp_path):
            await eventually(is_recorded)
            await touch_stable()
            for _ in range(2):
                code, out, err = await pullback("revert", NAME, "-n", setup.namespace, "--yes")
                assert (code, await image(setup, STABLE)) == (0, good_image), out + err

    assert (await weights_by_rule(setup))["ordinary"]["canary"] == 0
    assert "Promoted" not in await phases(setup)
