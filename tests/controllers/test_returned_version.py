"""After a fix, a deployment has the image of the rolled-back version again. Its content decides, not its name."""

import asyncio

import pytest

from daemon.kubernetes.records.revision_client import read_revision
from daemon.model.version import RESTARTED_AT
from tests.controllers.drivers import ROLLOUT, Argo, Flagger, template
from tests.controllers.real_release import NAME
from tests.support.cluster.rollback_steps import CONFIG_MAPS
from tests.support.cluster.settings_setup import BAD, GOOD, config_map

pytestmark = pytest.mark.timeout(600)


async def commit(release, version, mode, chart):
    await release.setup.merge(CONFIG_MAPS, NAME, config_map(NAME, mode))
    pods = template(version)
    pods["metadata"]["labels"]["helm.sh/chart"] = chart
    pods["spec"]["containers"][0]["envFrom"] = [{"configMapRef": {"name": NAME}}]
    await release.patch(release.driver.scaled, spec={"template": pods})


async def wait_for_step(release, version):
    await release.until(lambda: release.percent(version) == 25 and release.driver.is_waiting(release))
    await asyncio.sleep(2)  # for the leader's records, and for a wrong rollback


def has_read_content(release, version):
    """A version whose pods are ready before the leader has read its ConfigMaps counts as the rolled-back one."""
    histories = filter(None, (read_revision(record).configuration for record in release.of_kind("CanaryRevision")))
    return any(one.candidate and f"{NAME}:{version}" in one.candidate.version.images for one in histories)


def list_completed(release):
    records = (record for record in release.of_kind("Rollback") if record.get("status", {}).get("phase") == "Completed")
    return sorted(record["spec"]["trigger"] for record in records)


@pytest.mark.parametrize("driver", [Flagger, Argo])
@pytest.mark.parametrize(("mode", "chart"), [(BAD, "2"), (BAD, "4"), (GOOD, "2")], ids=["same", "label", "corrected"])
async def test_only_the_same_version_is_rolled_back_again(start, driver, mode, chart):
    release = await start(Argo() if driver is Argo else Flagger(stepWeights=[25, 26, 27]))
    canary = ROLLOUT if driver is Argo else f"Canary/{NAME}"
    await release.patch(canary, metadata={"annotations": {"pullback.dev/detection": "act"}})
    await release.setup.create(CONFIG_MAPS, config_map(NAME, GOOD))
    await commit(release, "v2", BAD, "2")
    await wait_for_step(release, "v2")
    await release.command("rollback", "--reason", "errors")
    await release.until(lambda: list_completed(release) and not release.pods("v2"))
    await commit(release, "v3", BAD, "3")
    await wait_for_step(release, "v3")

    release.broken.add("v2")  # without a kubelet, pods would be ready in the moment of their creation
    await commit(release, "v2", mode, chart)
    await release.until(lambda: has_read_content(release, "v2"))
    release.broken.clear()

    if mode == BAD:
        await release.until(lambda: list_completed(release) == ["Manual", "Return"])
        if driver is Argo:
            await release.patch(ROLLOUT, status={"abort": False})
        else:
            restart = {"template": {"metadata": {"annotations": {RESTARTED_AT: "now"}}}}
            await release.patch(release.driver.scaled, spec=restart)
    elif driver is Flagger:
        await release.until(lambda: release.revision("v3").get("phase") == "Superseded")
    await wait_for_step(release, "v2")
    assert len(release.of_kind("Rollback")) == (2 if mode == BAD else 1)
