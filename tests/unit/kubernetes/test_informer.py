"""The health of all informers together, in virtual time."""

import asyncio
from types import SimpleNamespace
from unittest import mock

import pytest

from daemon.kubernetes.informer import Informer, Informers, InformerTiming
from daemon.kubernetes.list_turns import ListTurns
from daemon.model.resources import CANARIES
from daemon.util import errors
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
                 random_source=longest, timing=InformerTiming(watch_seconds=35),
                 wait_for_handler=mock.AsyncMock(), turns=ListTurns())
        for namespace in ("shop", "blog")
    ]  # fmt: skip
    informers = Informers(each, required=frozenset(), stale_after=45, handle_sync=lambda: None, optional=frozenset())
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


class SlowClient:
    """A list takes a second, and then fails with ``error``, if there is one."""

    def __init__(self, error=None, cause=None):
        self.error, self.cause, self.began_at = error, cause, []

    async def pages(self, *_, **__):
        self.began_at.append(round(asyncio.get_running_loop().time()))
        await asyncio.sleep(1)
        if self.error:
            raise self.error from self.cause
        for page in ():
            yield page

    async def watch(self, *_, **__):
        yield await asyncio.Future()


@pytest.mark.parametrize(
    ("failure", "lists"),
    [((), 20), ((errors.NotFound("no such kind"),), 4), ((errors.NotFound("optional"), errors.Rejected("403")), 20)],
    ids=["installed", "absent", "forbidden"],
)
@in_virtual_time
async def test_many_namespaces_list_in_turns_and_share_the_absence_of_a_kind(failure, lists):
    client, longest = SlowClient(*failure), SimpleNamespace(between=lambda _, most: most)
    options = {"receive": print, "report": print, "timing": InformerTiming(), "turns": ListTurns(7)}
    informers = [
        Informer(
            client, [CANARIES], f"team-{number}", random_source=longest, wait_for_handler=mock.AsyncMock(), **options
        )
        for number in range(20)
    ]
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(asyncio.gather(*(informer.run() for informer in informers)), 6)
    assert all(informer.has_synced for informer in informers)
    assert len(client.began_at) == lists
    assert max(map(client.began_at.count, client.began_at)) == 4
