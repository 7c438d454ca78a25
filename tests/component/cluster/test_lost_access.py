"""The daemon loses permissions in one namespace, because its administrators remove them or delete the namespace.

The ClusterRole `admin` allows both. Other namespaces must not notice it.
"""

import pytest

from tests.support.builders import objects as builders
from tests.support.builders.tenant_objects import fire, release
from tests.support.cluster.daemon_runner import Daemon, eventually
from tests.support.cluster.shared_cluster import NAMESPACE_BINDINGS, RELEASE, SharedCluster, shared_cluster

__all__ = ["shared_cluster"]

FAST = {"watch_timeout": 1.0, "stale_after": 8.0}


async def remove_access(shared: SharedCluster) -> None:
    path = f"{NAMESPACE_BINDINGS.format(shared.intruder.namespace)}/{RELEASE}"
    async with shared.administrator.session() as http, http.delete(path) as response:
        assert response.status == 200, await response.text()


async def has_warning(daemon: Daemon) -> bool:
    status, text = await daemon.get("/readyz")
    assert status == 200, text
    return "no access to 1 namespace" in text


@pytest.mark.parametrize("when", ["before the start", "while it runs"])
async def test_the_daemon_protects_the_other_namespaces(shared_cluster: SharedCluster, when: str) -> None:
    shop, intruder = shared_cluster.shop, shared_cluster.intruder
    await release(shop)
    if when == "before the start":
        await remove_access(shared_cluster)
    async with shared_cluster.running(kubernetes=FAST) as daemon:
        if when == "while it runs":
            await remove_access(shared_cluster)
        await eventually(lambda: has_warning(daemon))

        assert await fire(daemon, shop) == "ROLL_BACK alert-fires"
        await shop.wait_for_zero()

        async def is_unknown() -> bool:
            """The daemon cannot know whether the namespace without access has this canary."""
            status, answer = await daemon.alert(builders.webhook(builders.alert(intruder.namespace, "other")))
            return (status, answer["alerts"][0]["reason"]) == (503, "state-unknown")

        async def is_unmatched() -> bool:
            """While the daemon processes a change, it asks Alertmanager to repeat such an alert."""
            status, answer = await daemon.alert(builders.webhook(builders.alert(shop.namespace, "other")))
            return (status, answer["alerts"][0]["reason"]) == (200, "unmatched")

        await eventually(is_unknown)
        await eventually(is_unmatched)
        assert await is_unknown()
