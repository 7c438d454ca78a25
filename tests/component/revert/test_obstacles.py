"""People learn in time that a revert cannot restore a ConfigMap, and what to do instead."""

import pytest

from daemon.revert.stable_log.clients import KubernetesConfigClient
from daemon.util import errors
from tests.support.builders import objects
from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.rollback_steps import CONFIG_MAPS
from tests.support.cluster.settings_setup import BAD, GOOD, with_good_setting

pytestmark = pytest.mark.usefixtures("no_outage")


@pytest.fixture
async def release(cluster, setup, tmp_path, pullback):
    async with with_good_setting(cluster, setup, tmp_path, pullback) as release:
        yield release


async def add_worker(setup):
    """Without pods, because the times in its status would be those of the simulator's clock."""
    worker = objects.deployment(setup.namespace, "worker", replicas=0)
    worker["spec"]["template"]["spec"]["containers"][0]["envFrom"] = [{"configMapRef": {"name": "settings"}}]
    await setup.create(DEPLOYMENTS, worker)


async def test_a_worker_of_the_same_release_may_share_the_config_map(release, setup):
    await add_worker(setup)
    checksum = {"metadata": {"annotations": {"checksum/config": "bad"}}}
    await setup.merge(DEPLOYMENTS, "worker", {"spec": {"template": checksum}}, manager="helm")
    await release.promote(3, BAD)
    code, output = await release.revert()
    assert (code, await release.read_mode()) == (0, GOOD), output
    assert "Deployment worker reads that ConfigMap too" in output


async def test_the_status_says_what_to_commit_if_a_revert_would_refuse(release, setup):
    await add_worker(setup)
    await release.promote(3, BAD)
    await release.system.alert(canary="", deployment="podinfo-primary")
    await setup.record("Failed")
    _, status = await release.command("status")
    assert "Commit the earlier data of ConfigMap settings (key mode)" in status
    assert "pullback revert" not in status
    assert (await release.revert())[0] == 1


async def test_the_status_says_that_a_copy_is_refused_until_it_exists(release, setup, monkeypatch):
    async def refuse(*_):
        raise errors.Rejected("exceeded quota")

    async def names_limit(is_expected):
        return ("has no copy" in (await release.command("status"))[1]) is is_expected

    with monkeypatch.context() as quota:
        quota.setattr(KubernetesConfigClient, "keep", refuse)
        await setup.merge(CONFIG_MAPS, "settings", {"data": {"mode": BAD}}, manager="helm")
        await release.system.tick()
        await eventually(lambda: names_limit(True), every=0.5)
    await release.system.tick_until("Succeeded")
    await eventually(lambda: names_limit(False), every=0.5)
