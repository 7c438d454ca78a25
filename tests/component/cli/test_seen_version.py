"""An action is for the version that the person has seen, and for no other."""

import asyncio

import pytest

from daemon.cli.output import terminal
from tests.support.cluster import discovered_canary
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS
from tests.support.cluster.cli_runner import read
from tests.support.cluster.finish_setup import CANARY, STABLE, image
from tests.support.cluster.revert_setup import image as read_image
from tests.support.cluster.revert_setup import promoted

pytestmark = pytest.mark.usefixtures("no_outage")

ACTIONS = [
    "rollback --reason test --wait 0",
    "release --wait 0",
    "revert --yes --wait 0",
    "pause",
    "resume",
    "promote --weight 100",
    "approve --reason test --yes",
]


def act_during_question(monkeypatch, act):
    loop = asyncio.get_running_loop()

    def confirm(_question):
        asyncio.run_coroutine_threadsafe(act(), loop).result()
        return True

    monkeypatch.setattr(terminal, "can_confirm", lambda _: True)
    monkeypatch.setattr(terminal, "confirm", confirm)


async def change_config_map(setup):
    """Flagger keeps the name of the revision."""
    await setup.merge(CANARIES, "podinfo/status", {"status": {"trackedConfigs": {"configmap/settings": "second"}}})


@pytest.mark.parametrize("action", ACTIONS)
async def test_an_action_for_a_replaced_version_is_refused_and_names_the_new_one(setup, pullback, action):
    await setup.add_canary(version="v3", revision="newer")
    before = await setup.get(CANARIES, "podinfo")
    code, _, errors = await pullback(*action.split(), f"{setup.namespace}/podinfo", "--revision", "seen")
    assert (code, "the canary has version v3 (revision newer) now" in errors) == (1, True), errors
    assert (await setup.records(), await setup.get(CANARIES, "podinfo")) == ([], before)


async def test_a_new_config_map_is_another_version(setup, pullback):
    await setup.add_canary()
    await setup.merge(CANARIES, "podinfo/status", {"status": {"trackedConfigs": {"configmap/settings": "first"}}})
    name = f"{setup.namespace}/podinfo"
    (seen,) = read("json", (await pullback("status", name, "-o", "json"))[1])["canaries"]
    assert (await pullback("pause", name, "--revision", seen["release"]))[0] == 0
    await change_config_map(setup)
    rollback = "rollback", name, "--reason", "test", "--wait", "0"
    assert (await pullback(*rollback, "--revision", seen["release"]))[0] == 1
    assert await setup.records() == []
    assert (await pullback(*rollback))[0] == 0, "a script that names no version"
    assert len(await setup.records()) == 1


async def test_approve_refuses_a_config_map_that_has_changed_during_its_question(setup, pullback, monkeypatch):
    await setup.add_canary()
    await setup.merge(CANARIES, "podinfo/status", {"status": {"trackedConfigs": {"configmap/settings": "first"}}})
    act_during_question(monkeypatch, lambda: change_config_map(setup))
    code, _, errors = await pullback("approve", f"{setup.namespace}/podinfo", "--reason", "test")
    assert (code, "is not the current one" in errors) == (1, True), errors
    assert "annotations" not in (await setup.get(CANARIES, "podinfo"))["metadata"]


async def test_finish_does_not_copy_a_version_that_was_deployed_during_its_question(setup, pullback, monkeypatch):
    await discovered_canary.create_release(setup, weight=100)
    before, newer = await image(setup, STABLE), discovered_canary.workload(setup.namespace, "canary", "v5")
    act_during_question(monkeypatch, lambda: setup.merge(DEPLOYMENTS, CANARY, {"spec": newer["spec"]}))
    code, _, errors = await pullback("finish", f"{setup.namespace}/{discovered_canary.NAME}", "--wait", "0")
    assert (code, await image(setup, CANARY) in errors) == (1, True), errors
    assert await image(setup, STABLE) == before


async def test_revert_keeps_a_fix_that_flagger_has_not_noticed(cluster, setup, pullback, tmp_path):
    async with promoted(cluster, setup, tmp_path) as system:
        seen = await system.revision()
        await system.simulator.deploy("3")
        words = "revert", f"{setup.namespace}/podinfo", "--to", "podinfo:1", "--yes", "--wait", "0"
        code, _, errors = await pullback(*words, "--revision", seen)
        assert (code, "podinfo:3 was deployed after" in errors) == (1, True), errors
        assert await read_image(system, "podinfo") == "podinfo:3"
