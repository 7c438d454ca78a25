"""An undo is not blamed for what it takes back, also after its promotion (invariant 15)."""

import dataclasses
import datetime

import pytest
from aiohttp import web

from daemon.detection.policy.pacing import pace
from daemon.detection.policy.pods import baseline
from daemon.detection.policy.requests.harm_run import Rule
from daemon.model.measurements import Harm
from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.servers.request_pods import RequestPod, add_pods, served

pytestmark = pytest.mark.usefixtures("prompt_reads")

FIRST, SECOND, THIRD = "5cdfc66d4d", "7b8cb8dc5d", "6f9d7c5b8c"


@dataclasses.dataclass
class Shop(RequestPod):
    """A tenth of the requests goes to ``/wishlist``, which only the second version has."""

    has_wishlist: bool = True
    _missing: int = 0
    _counted: int = 0

    async def answer(self, _):
        self.reads += 1
        wishes = self.count()[0] // 10
        self._missing += 0 if self.has_wishlist else wishes - self._counted
        self._counted = wishes
        series = {("/cart", 200): 9 * wishes, ("/wishlist", 200): wishes - self._missing}
        series["/wishlist", 404] = self._missing
        lines = [f'http_requests_total{{route="{route}",status="{code}"}} {n}' for (route, code), n in series.items()]
        return web.Response(text="\n".join(["# TYPE http_requests_total counter", *lines, ""]))


def now():
    return f"{datetime.datetime.now(datetime.UTC):%FT%TZ}"


async def read_again(pod, times):
    reads = pod.reads + times

    async def is_read():
        return pod.reads >= reads

    await eventually(is_read, within=30)


@pytest.mark.parametrize("is_undo", [True, False])
async def test_a_lost_endpoint_pages_in_the_bake_unless_an_undo_has_removed_it(
    cluster, setup, tmp_path, pullback, monkeypatch, is_undo
):
    monkeypatch.setattr(baseline, "build_rules", lambda *_: {Harm.REFUSED: Rule(2.0, 0.02, seconds=0.5, least=0.5)})
    monkeypatch.setattr(pace, "_BAKE_SECONDS", 0.2)
    canary, stable, revision = Shop(50), Shop(450), FIRST if is_undo else THIRD

    async def shows(text):
        return text in (await pullback("timeline", "podinfo", "-n", setup.namespace))[1]

    async with served(canary, stable):
        await setup.add_canary()
        await add_pods(setup, [canary], [stable])
        async with running(cluster, tmp_path, detection={"mode": "act", "interval": 0.2, "warm_up": 0.1}):
            await eventually(lambda: shows("started"))
            await setup.set_weight(0)
            await setup.set_status(phase="Succeeded", promoted=SECOND, weight=0, began=now())
            await eventually(lambda: shows("promoted"))

            template = builders.deployment(setup.namespace, "podinfo", version="v2")["spec"]["template"]
            template["spec"]["containers"][0]["image"] = f"podinfo:{revision}"
            await setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"template": template}})
            await setup.set_status(revision=revision, promoted=SECOND, began=now())
            await setup.set_weight(10)
            await eventually(lambda: shows(f"analysis of revision {revision} started"))
            assert await shows("returns to the last good version") is is_undo
            await read_again(canary, 10)

            await setup.set_weight(0)
            await setup.set_status(phase="Succeeded", revision=revision, promoted=revision, weight=0, began=now())
            stable.has_wishlist = False
            if is_undo:
                await read_again(stable, 30)
                assert await setup.records() == []
            else:
                assert "/wishlist were refused" in (await setup.record("Failed"))["spec"]["reason"]
            status = (await pullback("status", "podinfo", "-n", setup.namespace))[1]
            assert ("pullback revert" in status) is not is_undo, status
