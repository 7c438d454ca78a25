"""A protected service of the Flagger simulator, whose setting is in a ConfigMap."""

import contextlib

from daemon.kubernetes.flagger.canary import read_canary
from daemon.kubernetes.records import revision_client
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.finish_setup import phases
from tests.support.cluster.revert_setup import promoted, ticking
from tests.support.cluster.rollback_steps import CONFIG_MAPS

REVISIONS = "/apis/pullback.dev/v1alpha1/namespaces/{}/canaryrevisions"
GOOD, BAD = "value-that-works", "value-that-fails"


def config_map(name, mode):
    metadata = {"name": name, "labels": {"app.kubernetes.io/managed-by": "Helm"}}
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"mode": mode}}


async def read_histories(setup):
    """By the name of their record, the newest last."""
    records = map(revision_client.read_revision, (await setup.get(REVISIONS, ""))["items"])
    ordered = sorted(records, key=lambda record: record.generation)
    return {record.name: record.configuration for record in ordered if record.configuration}


class SettingsRelease:
    def __init__(self, system, pullback):
        self.system, self.setup, self._pullback = system, system.setup, pullback

    async def deploy(self, tag, mode, *, name="settings", checksum=None):
        """Returns when Flagger analyses it, and the leader has its copy."""
        async with self.setup.http.post(CONFIG_MAPS.format(self.setup.namespace), json=config_map(name, mode)):
            await self.setup.merge(CONFIG_MAPS, name, config_map(name, mode), manager="helm")
        template = (await self.system.simulator.target())["spec"]["template"]
        template["metadata"]["annotations"] = checksum and {"checksum/config": checksum}
        template["spec"]["containers"][0] |= {"image": f"podinfo:{tag}", "envFrom": [{"configMapRef": {"name": name}}]}
        await self.setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"template": template}}, manager="helm")
        await self.system.tick()
        await eventually(self.is_recorded)

    async def promote(self, *change, **options):
        await self.deploy(*change, **options)
        await self.system.tick_until("Succeeded")
        await eventually(self.is_recorded)

    async def is_recorded(self):
        canary = read_canary(await self.system.simulator.canary())
        history = next(reversed((await read_histories(self.setup)).values()), None)
        recorded = history and (history.candidate if canary.is_under_analysis else history.serving)
        return recorded and recorded.release == canary.release and history.copies.keys() == history.digests

    async def command(self, name, *options):
        code, out, err = await self._pullback(name, "podinfo", "-n", self.setup.namespace, *options)
        return code, " ".join((out + err).split())

    async def revert(self):
        async with ticking(self.system):
            return await self.command("revert", "--yes")

    async def read_mode(self, name="settings"):
        return (await self.setup.get(CONFIG_MAPS, name))["data"]["mode"]


@contextlib.asynccontextmanager
async def with_good_setting(cluster, setup, folder, pullback, on_alert="page", **groups):
    """podinfo:3 is stable, with the good setting."""

    async def has_recorded_promotion():
        return "Promoted" in await phases(setup)

    groups |= {"policy": {"promotion": {"bake": "3650d", "approval": "none", "on_alert": on_alert}}}
    async with promoted(cluster, setup, folder, groups=groups, hooks=("rollback",)) as system:
        await setup.merge(CANARIES, "podinfo", {"metadata": {"annotations": {"pullback.dev/detection": "act"}}})
        release = SettingsRelease(system, pullback)
        await eventually(has_recorded_promotion)
        await release.promote(3, GOOD)
        yield release
