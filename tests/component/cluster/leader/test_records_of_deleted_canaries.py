"""The newest `Rollback` of a canary stays, but only while the canary exists."""

import asyncio
import datetime

from daemon.util.concurrency.clocks import ClusterClock
from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS
from tests.support.cluster.daemon_runner import running


async def test_the_last_rollback_of_a_deleted_canary_expires(cluster, setup, tmp_path, monkeypatch):
    await setup.add_canary("cart-pr-1234")
    async with running(cluster, tmp_path, retention={"interval": 1}) as daemon:
        await daemon.deliver(builders.alert(setup.namespace, "cart-pr-1234"))
        await setup.set_status("cart-pr-1234", phase="Failed", weight=0)
        await setup.record("Completed")
        await asyncio.sleep(2)
        for collection in (CANARIES, DEPLOYMENTS):
            await setup.delete(collection, "cart-pr-1234")

        next_year = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=365)
        monkeypatch.setattr(ClusterClock, "now", lambda _: next_year)
        await asyncio.sleep(5)

        assert [record["metadata"]["name"] for record in await setup.records()] == []
