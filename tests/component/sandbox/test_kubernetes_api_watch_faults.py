"""Faults of watches in the embedded API: closed, frozen, slow and expired watches."""

import asyncio
from collections.abc import AsyncIterator

import aiohttp
import pytest

from daemon.sandbox.kubernetes_api import KubernetesApi
from tests.support.cluster.api import CRDS
from tests.support.cluster.kubernetes_calls import (
    TIMEOUT_SECONDS,
    assert_status,
    call,
    create,
    patch,
    read_events,
    route,
    summary,
    vs_path,
)

PATH = vs_path("test", "app")
ZERO = [{"op": "replace", "path": "/spec/http/0/route/1/weight", "value": 0}]


@pytest.fixture
async def http(emulator: KubernetesApi) -> AsyncIterator[aiohttp.ClientSession]:
    async with aiohttp.ClientSession(emulator.url) as raw:
        await create(raw, vs_path("test"), route("app"))
        yield raw


async def revision(http: aiohttp.ClientSession) -> str:
    return str((await call(http, "GET", vs_path("test")))[1]["metadata"]["resourceVersion"])


class TestWatches:
    async def test_a_watch_can_be_closed(self, emulator: KubernetesApi, http: aiohttp.ClientSession) -> None:
        async with http.get(f"{vs_path('test')}?watch=1") as response:
            await read_events(response, 1)
            assert emulator.faults.cut_watches("canaries") == 0
            assert emulator.faults.cut_watches("virtualservices") == 1
            with pytest.raises(aiohttp.ClientPayloadError):
                await response.content.read()

    async def test_a_frozen_watch_is_open_but_returns_no_events(
        self, emulator: KubernetesApi, http: aiohttp.ClientSession
    ) -> None:
        since = await revision(http)
        async with http.get(f"{vs_path('test')}?watch=1&timeoutSeconds=1&resourceVersion={since}") as response:
            assert emulator.faults.freeze_watches() == 1
            await patch(http, PATH, ZERO)
            with pytest.raises(TimeoutError):
                await read_events(response, 1, within=1.2)
            emulator.faults.thaw_watches()
            assert summary(await read_events(response, 1)) == [("MODIFIED", "app")]

    async def test_new_watches_can_be_frozen(self, emulator: KubernetesApi, http: aiohttp.ClientSession) -> None:
        emulator.faults.freeze_watches("virtualservices", include_new=True)
        async with http.get(f"{vs_path('test')}?watch=1") as response:
            with pytest.raises(TimeoutError):
                await read_events(response, 1, within=0.1)
            emulator.faults.clear()
            assert summary(await read_events(response, 1)) == [("ADDED", "app")]

    async def test_a_closed_watch_uses_no_resources(self, emulator: KubernetesApi, http: aiohttp.ClientSession) -> None:
        async with http.get(f"{vs_path('test')}?watch=1") as response:
            await read_events(response, 1)
            response.close()
        async with asyncio.timeout(TIMEOUT_SECONDS):
            while emulator.faults.watches.open:  # noqa: ASYNC110 - the server sends no event
                await asyncio.sleep(0.01)

    async def test_compaction_expires_watches_and_list_tokens(
        self, emulator: KubernetesApi, http: aiohttp.ClientSession
    ) -> None:
        await create(http, vs_path("test"), route("b"))
        _, page = await call(http, "GET", f"{vs_path('test')}?limit=1")
        since = page["metadata"]["resourceVersion"]
        await patch(http, PATH, ZERO)
        emulator.compact()
        async with http.get(f"{vs_path('test')}?watch=1&resourceVersion={since}") as response:
            (event,) = await read_events(response, 1)
        assert (event["type"], event["object"]["code"]) == ("ERROR", 410)
        rest = await call(http, "GET", f"{vs_path('test')}?continue={page['metadata']['continue']}")
        assert_status(rest, 410, "Expired")

    async def test_the_number_of_stored_events_is_limited(self) -> None:
        async with KubernetesApi(CRDS, ["test"], history=3) as api, aiohttp.ClientSession(api.url) as http:
            since = (await create(http, vs_path("test"), route("app")))["metadata"]["resourceVersion"]
            for weight in range(1, 4):
                await patch(http, PATH, [{**ZERO[0], "value": weight}])
            query = f"?watch=1&timeoutSeconds=1&resourceVersion={since}"
            async with http.get(vs_path("test") + query) as response:
                assert {e["type"] for e in await read_events(response, 3)} == {"MODIFIED"}
            await patch(http, PATH, ZERO)
            async with http.get(vs_path("test") + query) as response:
                assert (await read_events(response, 1))[0]["object"]["reason"] == "Expired"

    async def test_bookmarks_are_sent_at_the_configured_interval(self) -> None:
        async with (
            KubernetesApi(CRDS, ["test"], bookmark_interval=0.05) as api,
            aiohttp.ClientSession(api.url) as http,
        ):
            since = await revision(http)
            await create(http, "/api/v1/namespaces/test/configmaps", {"metadata": {"name": "c"}})
            query = f"?watch=1&allowWatchBookmarks=True&resourceVersion={since}"
            async with http.get(vs_path("test") + query) as response:
                bookmark, _ = await read_events(response, 2)
            assert bookmark["type"] == "BOOKMARK"
            assert int(bookmark["object"]["metadata"]["resourceVersion"]) > int(since)

    async def test_a_watch_can_send_the_initial_list(self, http: aiohttp.ClientSession) -> None:
        query = "?watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true"
        async with http.get(vs_path("test") + query) as response:
            added, end = await read_events(response, 2)
        assert (added["type"], end["type"]) == ("ADDED", "BOOKMARK")
        assert end["object"]["metadata"]["annotations"] == {"k8s.io/initial-events-end": "true"}

    async def test_a_watch_whose_client_does_not_read_is_closed(self) -> None:
        async with (
            KubernetesApi(CRDS, ["test"], watch_queue=5) as api,
            aiohttp.ClientSession(api.url, read_bufsize=1024) as http,
        ):
            big = {"metadata": {"name": "big", "namespace": "test"}, "data": {"k": "x" * 900_000}}
            api.create({"apiVersion": "v1", "kind": "ConfigMap", **big})
            path = "/api/v1/namespaces/test/configmaps"
            async with http.get(f"{path}?watch=1&resourceVersion={api.resource_version}") as response:
                async with asyncio.timeout(TIMEOUT_SECONDS):
                    number = 0
                    while api.faults.watches.open:
                        number += 1
                        api.patch("configmaps", "big", "test", {"data": {"n": str(number)}})
                        await asyncio.sleep(0.005)
                with pytest.raises(aiohttp.ClientError):
                    await response.content.read()
