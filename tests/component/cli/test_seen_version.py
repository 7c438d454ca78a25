"""An action is for the version that the person has seen, and for no other."""

import asyncio
import shlex

import pytest

from daemon.cli import seen_version
from daemon.cli.output import terminal
from daemon.util.errors import Rejected
from tests.support.builders import objects as builders
from tests.support.builders.analyses import STEEP
from tests.support.cluster import argo_rollout_setup as argo
from tests.support.cluster import discovered_canary
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS
from tests.support.cluster.cli_runner import read
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.daemon_with_flagger import AT_5, get_canary, run_with_flagger
from tests.support.cluster.finish_setup import CANARY, STABLE, image, phases
from tests.support.cluster.revert_setup import image as read_image
from tests.support.cluster.revert_setup import promoted
from tests.support.cluster.settings_setup import BAD, CONFIG_MAPS, REVISIONS, config_map, with_good_setting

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


# -- before the controller has noticed the new version


async def read_canary(pullback, name):
    (canary,) = read("json", (await pullback("status", name, "-o", "json"))[1])["canaries"]
    return canary


def read_offer(errors):
    """The arguments of the command with which a refusal ends."""
    return shlex.split(errors.rpartition(": pullback ")[2])


async def wait_for_record(pullback, name):
    async def is_recorded():
        return (await read_canary(pullback, name))["record"]

    await eventually(is_recorded)


async def test_every_action_is_refused_and_the_offered_rollback_works(cluster, setup, pullback, tmp_path):
    name = f"{setup.namespace}/podinfo"
    async with run_with_flagger(cluster, setup, tmp_path, until=AT_5, settings=STEEP) as system:
        await wait_for_record(pullback, name)
        seen = await system.revision()
        await system.simulator.deploy("3")
        before = (await system.simulator.canary())["spec"]
        for action in ("promote --full", *reversed(ACTIONS)):
            code, _, errors = await pullback(*action.split(), name, "--revision", seen)
            assert (code, "the canary has version 3 now" in errors) == (1, True), (action, errors)
        after = await system.simulator.canary()
        assert (await setup.records(), after["spec"], await system.simulator.weights()) == ([], before, [50, 50])
        assert "pullback.dev/paused" not in after["metadata"].get("annotations", {})

        assert "The canary still gets 50% of the requests" in errors
        code, _, errors = await pullback(*read_offer(errors))
        assert (code, await system.simulator.weights()) == (0, [100, 0]), errors
        record = await setup.record()
        assert (record["spec"]["revision"], record["status"]["version"]) == (seen, "2"), "3 has had no pod"


async def test_the_offered_name_outlasts_the_next_interval_but_not_the_next_version(cluster, setup, pullback, tmp_path):
    name = f"{setup.namespace}/podinfo"
    async with run_with_flagger(cluster, setup, tmp_path, until=AT_5, settings=STEEP) as system:
        await wait_for_record(pullback, name)
        await system.simulator.deploy("3")
        shown = await read_canary(pullback, name)
        assert (shown["versionName"], shown["pending"]["versionName"]) == ("2", "3")
        pause = "pause", name, "--revision", shown["pending"]["release"]
        await system.tick()
        assert (await pullback(*pause))[0] == 0
        await system.simulator.deploy("4")
        code, _, errors = await pullback(*pause)
        assert (code, "the canary has version 4 now" in errors) == (1, True), errors


async def test_the_name_outlasts_the_next_interval_after_a_version_without_a_record(cluster, setup, pullback, tmp_path):
    """The record of 3 then gets the revision that Flagger has for 2."""
    name = f"{setup.namespace}/podinfo"
    async with run_with_flagger(cluster, setup, tmp_path, until=AT_5, settings=STEEP) as system:

        async def is_pending():
            return (await get_canary(system.daemon, setup.namespace))["pending"]

        await wait_for_record(pullback, name)
        before = await read_canary(pullback, name)
        await system.simulator.deploy("3")
        await eventually(is_pending)
        await setup.delete(REVISIONS, before["record"])
        await wait_for_record(pullback, name)
        shown = await read_canary(pullback, name)
        assert (shown["versionName"], shown["revision"]) == ("3", before["revision"])
        await system.tick()
        code, _, errors = await pullback("pause", name, "--revision", shown["release"])
        assert code == 0, errors


async def test_the_release_of_the_status_needs_no_record(setup, pullback):
    """No daemon runs, so nothing else ties Flagger's revision to a pod template."""
    await setup.add_canary()
    name = f"{setup.namespace}/podinfo"
    seen = (await read_canary(pullback, name))["release"]
    assert (await pullback("resume", name, "--revision", seen))[0] == 0
    await setup.merge(DEPLOYMENTS, "podinfo", {"spec": builders.deployment(setup.namespace, version="v3")["spec"]})
    code, _, errors = await pullback("pause", name, "--revision", seen)
    assert (code, "the canary has version v3" in errors) == (1, True), errors


async def test_a_rollout_whose_controller_is_behind_is_not_rolled_back(setup, pullback):
    await argo.create_release(setup, argo.BY_SERVICES)
    name = f"{setup.namespace}/{argo.NAME}"
    seen = (await read_canary(pullback, name))["release"]
    template = {"metadata": {"labels": {"version": "v10"}}}
    await setup.merge(argo.ROLLOUTS, argo.NAME, {"spec": {"template": template}})
    code, _, errors = await pullback("rollback", name, "--reason", "test", "--wait", "0", "--revision", seen)
    assert (code, "version v10" in errors, await setup.records()) == (1, True, []), errors


async def test_new_data_in_a_config_map_is_noticed_before_flagger_notices_it(cluster, setup, pullback, tmp_path):
    name = f"{setup.namespace}/podinfo"
    async with with_good_setting(cluster, setup, tmp_path, pullback) as release:
        seen = (await read_canary(pullback, name))["release"]
        assert (await pullback("resume", name, "--revision", seen))[0] == 0
        await setup.merge(CONFIG_MAPS, "settings", config_map("settings", BAD))
        code, _, errors = await pullback("resume", name, "--revision", seen)
        assert (code, "3 with new data in configmap/settings" in errors) == (1, True), errors
        resume = read_offer(errors)
        assert (await pullback(*resume))[0] == 0
        await release.system.tick_until("Progressing")
        assert (await pullback(*resume))[0] == 0, "the offer has the name that Flagger gives that release"


async def test_a_failed_read_of_a_config_map_confirms_nothing(cluster, setup, pullback, tmp_path):
    if cluster.emulator is None:
        pytest.skip("needs the faults of the embedded API")
    name = f"{setup.namespace}/podinfo"
    async with with_good_setting(cluster, setup, tmp_path, pullback):
        seen = (await read_canary(pullback, name))["release"]
        await setup.merge(CONFIG_MAPS, "settings", config_map("settings", BAD))
        cluster.emulator.faults.fail(500, verb="get", resource="configmaps", namespace=setup.namespace, name="settings")
        code, _, errors = await pullback("resume", name, "--revision", seen)
        assert (code, f"cannot read ConfigMap {setup.namespace}/settings" in errors) == (1, True), errors


async def test_a_refused_rollback_of_a_promoted_version_offers_its_revert(cluster, setup, pullback, tmp_path):
    name = f"{setup.namespace}/podinfo"
    async with with_good_setting(cluster, setup, tmp_path, pullback) as release:
        await release.promote(4, BAD)
        seen = (await read_canary(pullback, name))["release"]
        code, out, _ = await pullback("rollback", name, "--reason", "slow")
        assert (code, "To bring podinfo:3 back: pullback revert" in out) == (1, True), out
        await release.deploy(5, BAD)
        code, _, errors = await pullback("rollback", name, "--reason", "slow", "--revision", seen)
        assert (code, "version 5" in errors) == (1, True), errors
        code, _, errors = await pullback(*read_offer(errors), "--yes", "--wait", "0")
        assert (code, await read_image(release.system, "podinfo")) == (0, "podinfo:3"), errors


async def test_revert_names_a_fix_that_was_deployed_during_its_question(
    cluster, setup, pullback, tmp_path, monkeypatch
):
    async with promoted(cluster, setup, tmp_path) as system:
        act_during_question(monkeypatch, lambda: system.simulator.deploy("3"))
        code, _, errors = await pullback("revert", f"{setup.namespace}/podinfo", "--wait", "0")
        assert (code, "podinfo:3" in errors) == (1, True), errors
        assert await read_image(system, "podinfo") == "podinfo:3"


async def test_without_a_log_the_records_name_the_target_of_the_offered_revert(cluster, setup, pullback, tmp_path):
    name = f"{setup.namespace}/podinfo"
    async with promoted(cluster, setup, tmp_path) as system:
        await system.simulator.deploy("3")
        await system.tick()
        await system.tick_until("Succeeded")
        seen = await system.revision()

        async def is_recorded():
            return (await phases(setup)).count("Promoted") == 2

        await eventually(is_recorded)
        await system.simulator.deploy("4")
        _, _, errors = await pullback("rollback", name, "--reason", "slow", "--revision", seen)
        code, _, errors = await pullback(*read_offer(errors), "--yes", "--wait", "0")
        assert (code, await read_image(system, "podinfo")) == (0, "podinfo:2"), errors


async def test_the_right_to_roll_back_is_enough_for_a_confirmation(setup, pullback, monkeypatch):
    async def refuse(*_):
        raise Rejected("cannot list deployments")

    await setup.add_canary(revision="seen")
    monkeypatch.setattr(seen_version, "read_status", refuse)
    rollback = "rollback", f"{setup.namespace}/podinfo", "--reason", "test", "--wait", "0", "--revision"
    assert ((await pullback(*rollback, "earlier"))[0], await setup.records()) == (1, [])
    code, _, errors = await pullback(*rollback, "seen")
    assert (code, "cannot check for a version that Flagger has not noticed" in errors) == (0, True), errors
