"""A colleague or the pipeline acts while a person reverts. The good version must stay, and a fix must stay too."""

import asyncio

import pytest

from daemon.cli.output import terminal
from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import CONFIG_MAPS as CONFIG_MAP_RESOURCE
from daemon.revert.clients import KubernetesRevertClient
from daemon.util import errors
from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.cli_runner import exit_code
from tests.support.cluster.revert_setup import image, ticking
from tests.support.cluster.rollback_steps import CONFIG_MAPS
from tests.support.cluster.settings_setup import BAD, GOOD, config_map, with_good_setting

pytestmark = pytest.mark.usefixtures("no_outage")
each_bad_release = pytest.mark.parametrize("tag", [4, 3], ids=["an image and a setting", "a setting"])


class Others:
    """The command runs in a thread with its own loop, so the others act in the loop of the test."""

    def __init__(self, release, cluster, monkeypatch):
        self._release, self._cluster, self._monkeypatch = release, cluster, monkeypatch
        self._loop = asyncio.get_running_loop()

    async def revert(self):
        words = "revert", "podinfo", "-n", self._release.setup.namespace, "--to", "podinfo:3", "--yes", "--wait", "0"
        assert await asyncio.to_thread(exit_code, *words, "--kubeconfig", str(self._cluster.kubeconfig)) == 0

    async def deploy_undo(self):
        await self._release.deploy(3, GOOD)

    async def promote_undo(self):
        await self._release.promote(3, GOOD)

    async def write_setting(self):
        await self._release.setup.merge(CONFIG_MAPS, "settings", config_map("settings", GOOD), manager="helm")

    async def create_setting(self):
        await self._release.setup.create(CONFIG_MAPS, config_map("settings", GOOD))

    async def write_image(self):
        template = (await self._release.system.simulator.target())["spec"]["template"]
        template["spec"]["containers"][0]["image"] = "podinfo:3"
        await self._release.setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"template": template}}, manager="helm")

    def during_confirmation(self, act):
        def confirm(_question):
            asyncio.run_coroutine_threadsafe(act(), self._loop).result()
            return True

        self._monkeypatch.setattr(terminal, "can_confirm", lambda _: True)
        self._monkeypatch.setattr(terminal, "confirm", confirm)

    def before(self, method, act, *, error=None):
        """Only before the first call, which then fails with ``error``."""
        original = getattr(KubernetesRevertClient, method)

        async def overtaken(*arguments):
            self._monkeypatch.setattr(KubernetesRevertClient, method, original)
            await self.run(act)
            if error:
                raise error
            return await original(*arguments)

        self._monkeypatch.setattr(KubernetesRevertClient, method, overtaken)

    async def run(self, act):
        await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(act(), self._loop))


@pytest.fixture
async def release(cluster, setup, tmp_path, pullback):
    async with with_good_setting(cluster, setup, tmp_path, pullback) as release:
        yield release


@pytest.fixture
async def others(release, cluster, monkeypatch):
    return Others(release, cluster, monkeypatch)


async def read_pair(release, deployment="podinfo"):
    return await image(release.system, deployment), await release.read_mode()


@pytest.mark.parametrize(
    ("tag", "first", "options"),
    [
        (4, "revert", ()),
        (3, "revert", ("--to", "podinfo:3")),
        (4, "deploy_undo", ("--to", "podinfo:3")),
        (3, "deploy_undo", ()),
        (4, "promote_undo", ()),
        (4, "promote_undo", ("--to-revision", "3")),
        (4, "write_setting", ()),
    ],
)
async def test_the_same_undo_during_the_confirmation_is_a_success(release, others, tag, first, options):
    await release.promote(tag, BAD)
    others.during_confirmation(getattr(others, first))
    code, output = await release.command("revert", "--wait", "0", *options)
    assert (code, await read_pair(release)) == (0, ("podinfo:3", GOOD)), output
    assert (await release.revert())[0] == 0
    assert await read_pair(release, "podinfo-primary") == ("podinfo:3", GOOD)


@pytest.mark.parametrize("options", [(), ("--to", "podinfo:3")])
@pytest.mark.parametrize(("tag", "mode"), [(5, BAD), (4, "corrected")])
async def test_a_fix_during_the_confirmation_stays(release, setup, others, tag, mode, options):
    await release.promote(4, BAD)
    others.during_confirmation(lambda: release.deploy(tag, mode))
    code, output = await release.command("revert", "--wait", "0", *options)
    assert (code, await read_pair(release), await setup.records()) == (1, (f"podinfo:{tag}", mode), []), output
    assert "run the command again" in output.lower()


@pytest.mark.parametrize(
    ("tag", "write", "first"),
    [
        (4, "write_config_map", "revert"),
        (3, "write_config_map", "revert"),
        (4, "write_template", "revert"),
        (4, "write_config_map", "write_image"),
    ],
)
async def test_a_revert_that_is_overtaken_between_its_writes_succeeds(release, others, tag, write, first):
    await release.promote(tag, BAD)
    others.before(write, getattr(others, first))
    code, output = await release.command("revert", "--yes", "--wait", "0")
    assert (code, await read_pair(release)) == (0, ("podinfo:3", GOOD)), output
    assert (await release.system.simulator.canary())["spec"]["skipAnalysis"] is True
    async with ticking(release.system):
        assert (await release.command("revert", "--yes"))[0] == 0
    assert await read_pair(release, "podinfo-primary") == ("podinfo:3", GOOD)


async def test_a_refused_revert_leaves_the_setting_that_the_pipeline_has_written(release, others):
    await release.promote(4, BAD)
    others.before("write_config_map", others.write_setting)
    others.before("write_template", lambda: asyncio.sleep(0), error=errors.Rejected("forbidden"))
    code, output = await release.command("revert", "--yes", "--wait", "0")
    assert (code, await read_pair(release)) == (1, ("podinfo:4", GOOD)), output


@each_bad_release
async def test_a_refused_revert_leaves_the_setting_that_the_next_revert_needs(release, others, tag):
    await release.promote(tag, BAD)
    others.before("write_template", others.revert, error=errors.Rejected("forbidden"))
    code, output = await release.command("revert", "--yes", "--wait", "0")
    assert (code, await read_pair(release)) == (1, ("podinfo:3", GOOD)), output


async def test_a_refused_revert_does_not_slow_the_one_that_is_on_its_way(release, others):
    await release.promote(4, BAD)
    await release.system.stop()
    await others.revert()
    before = await release.system.simulator.canary()
    others.before("write_template", lambda: asyncio.sleep(0), error=errors.Rejected("forbidden"))
    code, output = await release.command("revert", "--yes", "--to-revision", "1")
    after = await release.system.simulator.canary()
    assert (code, "forbidden" in output, after["spec"]) == (1, True, before["spec"]), output
    assert after["metadata"]["annotations"] == before["metadata"]["annotations"]


@pytest.mark.parametrize("verb", ["patch", "create"])
async def test_two_writes_of_the_same_content_are_no_conflict(release, setup, others, monkeypatch, verb):
    original = getattr(KubernetesClient, verb)

    async def lose_race(client, actor, resource, *arguments, **options):
        if resource == CONFIG_MAP_RESOURCE and actor.is_user:
            monkeypatch.setattr(KubernetesClient, verb, original)
            await others.run(others.write_setting if verb == "patch" else others.create_setting)
        return await original(client, actor, resource, *arguments, **options)

    await release.promote(4, BAD, name="settings" if verb == "patch" else "settings-2")
    if verb == "create":
        await setup.delete(CONFIG_MAPS, "settings")
    monkeypatch.setattr(KubernetesClient, verb, lose_race)
    code, output = await release.command("revert", "--yes", "--wait", "0")
    assert (code, await read_pair(release)) == (0, ("podinfo:3", GOOD)), output
