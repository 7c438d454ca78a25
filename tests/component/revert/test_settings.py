"""The daemon keeps the ConfigMaps of a protected service, and the command restores them."""

import asyncio

import pytest

from daemon.cli.output import terminal
from daemon.revert.clients import KubernetesRevertClient
from daemon.util import errors
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, ROUTES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.daemon_with_flagger import stays_false
from tests.support.cluster.discovered_canary import NAME, create_release, routes
from tests.support.cluster.finish_setup import CANARY, STABLE, kubelet
from tests.support.cluster.revert_setup import image, ticking
from tests.support.cluster.rollback_steps import CONFIG_MAPS
from tests.support.cluster.settings_setup import BAD, GOOD, REVISIONS, config_map, read_histories, with_good_setting

pytestmark = pytest.mark.usefixtures("no_outage")


@pytest.fixture
async def release(cluster, setup, tmp_path, pullback):
    async with with_good_setting(cluster, setup, tmp_path, pullback) as release:
        yield release


async def test_the_status_names_the_key_and_the_command_restores_it(release, setup, monkeypatch):
    questions = []
    monkeypatch.setattr(terminal, "can_confirm", lambda _: True)
    monkeypatch.setattr(terminal, "confirm", lambda question: not questions.append(question))
    await release.promote(3, BAD)
    await release.system.restart()
    await release.system.alert(canary="", deployment="podinfo-primary")
    await setup.record("Failed")
    _, status = await release.command("status")
    assert "changed ConfigMap settings (key mode)" in status
    assert "pullback revert podinfo" in status

    async with ticking(release.system):
        code, output = await release.command("revert")

    assert (code, await release.read_mode(), await image(release.system, "podinfo-primary")) == (0, GOOD, "podinfo:3")
    assert "runs podinfo:3+" in questions[0]
    assert "restores ConfigMap settings (key mode)" in questions[0]
    assert "already reverted" in (await release.revert())[1]
    assert "value-that" not in f"{status} {output} {questions} {await setup.get(REVISIONS, '')}"


async def test_the_answer_no_changes_nothing(release, monkeypatch):
    monkeypatch.setattr(terminal, "can_confirm", lambda _: True)
    monkeypatch.setattr(terminal, "confirm", lambda _: False)
    await release.promote(4, BAD)
    code, _ = await release.command("revert", "--wait", "0")
    assert (code, await release.read_mode(), await image(release.system, "podinfo")) == (1, BAD, "podinfo:4")


async def test_a_pruned_config_map_returns_with_the_labels_by_which_helm_knows_it(release, setup):
    await release.promote(4, BAD, name="settings-2")
    await setup.delete(CONFIG_MAPS, "settings")
    code, output = await release.revert()
    assert (code, await release.read_mode()) == (0, GOOD), output
    assert "Helm" in (await setup.get(CONFIG_MAPS, "settings"))["metadata"]["labels"].values()


async def test_the_daemon_reverts_only_the_template_and_a_person_completes_it(cluster, setup, tmp_path, pullback):
    async def has_ended():
        skips_analysis = "skipAnalysis" in (await release.system.simulator.canary())["spec"]
        return await image(release.system, "podinfo-primary") == "podinfo:3" and not skips_analysis

    async with with_good_setting(cluster, setup, tmp_path, pullback, "revert") as release:
        await release.promote(4, BAD)
        await release.system.alert(canary="", deployment="podinfo-primary")
        async with ticking(release.system):
            await eventually(has_ended)
        assert await release.read_mode() == BAD
        assert "is still in ConfigMap settings (key mode)" in (await release.command("status"))[1]
        code, output = await release.revert()
        assert (code, await release.read_mode()) == (0, GOOD), output


@pytest.mark.parametrize(("mode", "checksum"), [(BAD, "of the next chart"), ("corrected", None)])
async def test_the_content_decides_whether_a_reverted_version_returns(release, setup, mode, checksum):
    await release.promote(4, BAD)
    await release.revert()
    await release.deploy(4, mode, checksum=checksum)
    if mode == BAD:
        await eventually(setup.records)
    else:
        await stays_false(setup.records, within=1.5)


@pytest.mark.parametrize(
    ("refused", "tag", "words"),
    [("write_template", 4, "forbidden"), ("write_config_map", 3, "left ConfigMap settings")],
)
async def test_a_refused_write_is_not_called_a_revert(release, monkeypatch, refused, tag, words):
    async def refuse(*_):
        raise errors.Rejected("forbidden")

    await release.promote(4, BAD)
    monkeypatch.setattr(KubernetesRevertClient, refused, refuse)
    code, output = await release.revert()
    assert (code, await image(release.system, "podinfo"), await release.read_mode()) == (1, f"podinfo:{tag}", BAD)
    assert words in output


@pytest.mark.parametrize("is_hotfix", [False, True], ids=["Reloader", "a hotfix"])
async def test_another_client_writes_the_template_right_after_the_config_map(release, setup, monkeypatch, is_hotfix):
    loop = asyncio.get_running_loop()

    async def write_and_react(*arguments, write=KubernetesRevertClient.write_config_map):
        await write(*arguments)
        await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(react(), loop))  # the command has its own loop

    async def react():
        template = (await release.system.simulator.target())["spec"]["template"]
        reloaded = {"env": [{"name": "STAKATER_SETTINGS_CONFIGMAP", "value": "1a2b"}]}
        template["spec"]["containers"][0] |= {"image": "podinfo:5"} if is_hotfix else reloaded
        await setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"template": template}})

    await release.promote(4, BAD)
    monkeypatch.setattr(KubernetesRevertClient, "write_config_map", write_and_react)
    code, output = await release.command("revert", "--yes", "--wait", "0")
    assert (code, await image(release.system, "podinfo")) == ((1, "podinfo:5") if is_hotfix else (0, "podinfo:3"))
    assert await release.read_mode() == (BAD if is_hotfix else GOOD), output


async def test_old_copies_go_with_their_records_and_all_with_the_protection(release, setup):
    async def has_records(count):
        return len(await read_histories(setup)) == count

    await release.promote(4, GOOD)
    assert await has_records(1)
    for mode in "abc":
        await release.deploy(5, mode)
    await eventually(lambda: has_records(2))
    histories = await read_histories(setup)
    for name in list(histories.values())[-1].copies.values():
        assert (await setup.get(CONFIG_MAPS, name))["metadata"]["ownerReferences"][0]["name"] in histories

    await release.system.stop()
    await setup.merge(CANARIES, "podinfo", {"metadata": {"annotations": None}})
    await release.system.start()
    await eventually(lambda: has_records(0))


async def test_without_a_controller_a_revert_takes_a_stopped_setting_from_stable(cluster, setup, tmp_path, pullback):
    async def deploy(name, checksum):
        template = (await setup.get(DEPLOYMENTS, name))["spec"]["template"]
        template["metadata"]["annotations"] = {"checksum/config": checksum}
        template["spec"]["volumes"] = [{"name": "files", "projected": {"sources": [{"configMap": {"name": "files"}}]}}]
        await setup.merge(DEPLOYMENTS, name, {"spec": {"template": template}})

    async def has(field):
        return any(getattr(history, field) for history in (await read_histories(setup)).values())

    async def is_running():
        return "Analysing" in str(await setup.get(REVISIONS, ""))

    canary = NAME, "-n", setup.namespace
    await create_release(setup, weight=0, detection="act")
    await setup.delete(ROUTES, f"{NAME}-opt-in")
    ordinary = (await setup.get(ROUTES, NAME))["spec"]["http"][-1:]
    await setup.merge(ROUTES, NAME, {"spec": {"http": ordinary}})
    await setup.create(CONFIG_MAPS, config_map("files", GOOD))
    await deploy(STABLE, "good")
    async with kubelet(cluster, setup), running(cluster, tmp_path):
        await eventually(lambda: has("copies"))
        await setup.merge(CONFIG_MAPS, "files", config_map("files", BAD))
        await deploy(CANARY, "bad")
        await setup.merge(ROUTES, NAME, {"spec": routes(setup.namespace, 5)["spec"]})
        await eventually(is_running)
        await pullback("rollback", *canary, "--reason", "errors")
        await eventually(lambda: has("leftover"))
        before = (await setup.get(DEPLOYMENTS, STABLE))["spec"]["template"]

        code, out, err = await pullback("revert", *canary, "--yes")

    after = (await setup.get(DEPLOYMENTS, STABLE))["spec"]["template"]
    assert (code, (await setup.get(CONFIG_MAPS, "files"))["data"]) == (0, {"mode": GOOD}), out + err
    assert (after["spec"], after == before) == (before["spec"], False)


async def test_the_status_names_the_target_and_the_command_can_be_repeated(release, setup):
    await release.promote(3, BAD)
    await release.system.alert(canary="", deployment="podinfo-primary")
    await setup.record("Failed")
    assert "--to podinfo:3" in (await release.command("status"))[1]
    async with ticking(release.system):
        for words in ("reverted: serves", "already reverted"):
            code, output = await release.command("revert", "--yes", "--to", "podinfo:3")
            assert (code, words in output, await release.read_mode()) == (0, True, GOOD), output
    assert "has no earlier revision 99" in (await release.command("revert", "--to", "99"))[1]
    assert "needs a version" in (await release.command("revert", "--to", ""))[1]
