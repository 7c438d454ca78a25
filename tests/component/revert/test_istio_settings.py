"""Without a controller, a revert restores the setting of a stopped canary, however the chart is built."""

import pytest

from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME, RULES, create_release, routes
from tests.support.cluster.finish_setup import CANARY, STABLE, kubelet
from tests.support.cluster.rollback_steps import CONFIG_MAPS
from tests.support.cluster.settings_setup import BAD, GOOD, REVISIONS, config_map, read_histories

BY_VERSION = [{"name": "stable", "labels": {"version": "v3"}}, {"name": "canary", "labels": {"version": "v4"}}]
BY_TRACK = [{"name": name, "labels": {"track": name}} for name in ("stable", "canary")]


@pytest.mark.parametrize(
    ("subsets", "changed"),
    [(BY_TRACK, [CANARY]), (BY_VERSION, [CANARY]), (BY_TRACK, [STABLE, CANARY])],
    ids=["control", "subsets by version", "checksum in both"],
)
async def test_revert_restores_the_setting_of_a_stopped_canary(cluster, setup, tmp_path, pullback, subsets, changed):
    async def deploy(name, checksum):
        template = (await setup.get(DEPLOYMENTS, name))["spec"]["template"]
        template["metadata"]["annotations"] = {"checksum/config": checksum}
        template["spec"]["containers"][0]["envFrom"] = [{"configMapRef": {"name": "settings"}}]
        await setup.merge(DEPLOYMENTS, name, {"spec": {"template": template}})

    async def is_recorded(condition):
        return any(map(condition, (await read_histories(setup)).values()))

    async def is_running():
        return "Analysing" in str(await setup.get(REVISIONS, ""))

    canary = NAME, "-n", setup.namespace
    await create_release(setup, weight=0, detection="act")
    await setup.delete(ROUTES, f"{NAME}-opt-in")
    await setup.merge(RULES, NAME, {"spec": {"subsets": subsets}})
    await setup.merge(ROUTES, NAME, {"spec": {"http": (await setup.get(ROUTES, NAME))["spec"]["http"][-1:]}})
    await setup.create(CONFIG_MAPS, config_map("settings", GOOD))
    await deploy(STABLE, "good")
    async with kubelet(cluster, setup), running(cluster, tmp_path):
        await eventually(lambda: is_recorded(lambda history: history.copies))
        await setup.merge(CONFIG_MAPS, "settings", config_map("settings", BAD))
        for name in changed:
            await deploy(name, "bad")
            if name == STABLE:
                await eventually(lambda: is_recorded(lambda history: len(history.stable) > 1))
        await setup.merge(ROUTES, NAME, {"spec": routes(setup.namespace, 5)["spec"]})
        await eventually(is_running)
        await pullback("rollback", *canary, "--reason", "errors")
        await eventually(lambda: is_recorded(lambda history: history.is_stopped))

        code, out, err = await pullback("revert", *canary, "--yes")

    assert (code, (await setup.get(CONFIG_MAPS, "settings"))["data"]) == (0, {"mode": GOOD}), out + err
