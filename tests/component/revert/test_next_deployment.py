"""After a revert, the team deploys a fix that has the changes of the reverted version too. It must run as in Git."""

import json

import pytest

from tests.support.cluster import kubectl
from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.rollback_steps import CONFIG_MAPS
from tests.support.cluster.settings_setup import config_map, with_good_setting

pytestmark = pytest.mark.real

FROM_SECRET = {"secretKeyRef": {"name": "database", "key": "password"}}
OLD = {
    "env": [{"name": "OLD", "value": "a"}, {"name": "PASSWORD", "value": "plain"}],
    "readinessProbe": {"tcpSocket": {"port": 80}},
}
NEW = {
    "env": [{"name": "NEW", "value": "a"}, {"name": "PASSWORD", "valueFrom": FROM_SECRET}],
    "readinessProbe": {"httpGet": {"port": 80}},
}


@pytest.mark.parametrize("flags", ["--server-side", ""], ids=["server-side", "client-side"])
async def test_the_fix_runs_as_it_is_in_git(cluster, setup, tmp_path, pullback, flags):
    async def apply(tag, fields, data, flags=flags):
        name = (await release.system.simulator.target())["spec"]["template"]["spec"]["containers"][0]["name"]
        container = {"name": name, "image": f"podinfo:{tag}", "envFrom": [{"configMapRef": {"name": "app"}}], **fields}
        deployment = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "podinfo"}}
        deployment["spec"] = {"template": {"spec": {"containers": [container]}}}
        manifest = tmp_path / "manifest.json"
        manifest.write_text(json.dumps(config_map("app", "") | {"data": data}) + json.dumps(deployment))
        code, output = await kubectl.run(
            cluster, f"kubectl apply {flags} --validate=false -n {setup.namespace} -f {manifest}"
        )
        assert code == 0, output

    async with with_good_setting(cluster, setup, tmp_path, pullback) as release:
        for version in ((4, OLD, {"mode": "a", "old": "a"}), (5, NEW, {"mode": "b"})):
            await apply(*version, flags and f"{flags} --force-conflicts")
            await release.system.tick(2)
            await eventually(release.is_recorded)
            await release.system.tick_until("Succeeded")
        code, output = await release.revert()
        assert (code, await release.read_mode("app")) == (0, "a"), output

        await apply(6, NEW, {"mode": "c"})

        (container,) = (await setup.get(DEPLOYMENTS, "podinfo"))["spec"]["template"]["spec"]["containers"]
        assert (container["env"], "tcpSocket" in container["readinessProbe"]) == (NEW["env"], False)
        assert (await setup.get(CONFIG_MAPS, "app"))["data"] == {"mode": "c"}
