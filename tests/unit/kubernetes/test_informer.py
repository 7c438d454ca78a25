"""The health of all informers together, in virtual time."""

import asyncio
from types import SimpleNamespace

from daemon import errors
from daemon.kubernetes.informer import Informer, Informers, InformerTiming
from daemon.model.resources import CANARIES
from tests.support.simulation.network import in_virtual_time


class Client:
    """Each watch ends without an event. After the first one, the namespace `blog` refuses."""

    def __init__(self):
        self.refused = set()

    async def pages(self, _resource, namespace, **_):
        if namespace in self.refused:
            raise errors.Rejected("forbidden")
        for page in ():
            yield page

    async def watch(self, resource, namespace, _version, *, seconds, **_):
        await asyncio.sleep(seconds)
        self.refused.add("blog")
        async for event in self.pages(resource, namespace):
            yield event


@in_virtual_time
async def test_lost_access_to_one_namespace_never_makes_another_one_outdated():
    """The last contact is almost too old when the first refusal comes."""
    client, longest = Client(), SimpleNamespace(between=lambda _, most: most)
    each = [
        Informer(client, [CANARIES], namespace, receive=print, report=lambda *_: informers.update_health(),
                 random_source=longest, timing=InformerTiming(watch_seconds=35))
        for namespace in ("shop", "blog")
    ]  # fmt: skip
    informers = Informers(each, required=frozenset(), stale_after=45, handle_sync=lambda: None)
    for one in each:
        one._record_contact()
    running = asyncio.create_task(informers.run())
    seen = set()
    for _ in range(60):
        await asyncio.sleep(1)
        seen.add((informers.is_kind_current(CANARIES.kind, "shop"), informers.describe_problem()))
    running.cancel()
    await asyncio.gather(running, return_exceptions=True)
    assert seen == {(True, "")}
    assert not informers.is_kind_current(CANARIES.kind, "blog")
