"""Flux's remediation or a commit brings the stable version back while Flagger analyses version 3.

Flagger ignores that change. It continues with pods of version 2, and promotes them under the name of version 3.
"""

import pytest

from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.revert_setup import image, promoted

REVISIONS = "/apis/pullback.dev/v1alpha1/namespaces/{}/canaryrevisions"
pytestmark = pytest.mark.usefixtures("no_outage")


async def test_a_withdrawn_version_is_not_called_promoted(cluster, setup, tmp_path, pullback):
    async with promoted(cluster, setup, tmp_path) as system:
        await system.simulator.deploy("3")
        await system.tick(2)
        await system.simulator.deploy("2")
        await system.tick_until("Succeeded")
        assert await image(system, "podinfo-primary") == "podinfo:2"

        async def is_cancelled():
            records = (await setup.get(REVISIONS, ""))["items"]
            withdrawn = (record for record in records if record["spec"]["images"] == ["podinfo:3"])
            return [record["status"]["phase"] for record in withdrawn] == ["Cancelled"]

        await eventually(is_cancelled)
        _, status, _ = await pullback("status", "podinfo", "-n", setup.namespace)
        assert "has the stable version again" in " ".join(status.split())
