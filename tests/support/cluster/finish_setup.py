"""A simulated kubelet, and readers for a release that ends."""

import contextlib
from collections.abc import AsyncIterator

from daemon.sandbox.kubelet import FakeKubelet
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import DEPLOYMENTS, CanarySetup
from tests.support.cluster.discovered_canary import NAME
from tests.support.cluster.staged_release_setup import REVISIONS

STABLE, CANARY = f"{NAME}-stable", f"{NAME}-canary"


@contextlib.asynccontextmanager
async def kubelet(cluster: Cluster, setup: CanarySetup) -> AsyncIterator[FakeKubelet]:
    headers = {"Authorization": f"Bearer {cluster.token}"} if cluster.token else {}
    async with FakeKubelet(
        cluster.url, namespaces=[setup.namespace], headers=headers, ssl=not cluster.url.startswith("https"),
        startup_seconds=0.1, replica_sets=True,
    ) as found:  # fmt: skip
        await found.settle()
        found.start()
        yield found


async def image(setup: CanarySetup, name: str) -> str:
    found: str = (await setup.get(DEPLOYMENTS, name))["spec"]["template"]["spec"]["containers"][0]["image"]
    return found


async def phases(setup: CanarySetup) -> list[str]:
    async with setup.http.get(REVISIONS.format(setup.namespace)) as response:
        return [one.get("status", {}).get("phase", "") for one in (await response.json())["items"]]
