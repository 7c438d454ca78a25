"""Watches in the embedded API and in a real kube-apiserver."""

import json
import time
import uuid
from typing import Any

import aiohttp
import pytest
from kubernetes_asyncio import watch as k8s_watch
from kubernetes_asyncio.client.exceptions import ApiException

from tests.support.cluster.kubernetes_calls import (
    VS,
    call,
    create,
    patch,
    read_events,
    route,
    summary,
    vs_path,
    weights_of,
)


class TestWatching:
    async def test_a_watch_continues_after_a_list(
        self, custom_objects: Any, http: aiohttp.ClientSession, namespace: str
    ) -> None:
        await create(http, vs_path(namespace), route("b"))
        listed = await custom_objects.list_namespaced_custom_object(*VS, namespace, "virtualservices")
        revision = listed["metadata"]["resourceVersion"]
        op = [{"op": "replace", "path": "/spec/http/0/route/1/weight", "value": 1}]
        last = await patch(http, vs_path(namespace, "b"), op)
        await call(http, "DELETE", vs_path(namespace, "b"))
        started = time.monotonic()
        received = []
        async with k8s_watch.Watch() as watcher:
            stream = watcher.stream(
                custom_objects.list_namespaced_custom_object,
                *VS,
                namespace,
                "virtualservices",
                resource_version=revision,
                timeout_seconds=1,
            )
            async for event in stream:
                received.append((event["type"], event["object"]))  # noqa: PERF401
        assert [(kind, value["metadata"]["name"]) for kind, value in received] == [("MODIFIED", "b"), ("DELETED", "b")]
        assert weights_of(received[0][1]) == [90, 1]
        deleted = int(received[1][1]["metadata"]["resourceVersion"])
        assert deleted > int(last["metadata"]["resourceVersion"])
        assert time.monotonic() - started > 0.7

    async def test_a_watch_without_a_version_starts_with_the_current_objects(
        self, http: aiohttp.ClientSession, namespace: str
    ) -> None:
        for name in "ab":
            await create(http, vs_path(namespace), route(name))
        for query in ("?watch=true", "?watch=True&resourceVersion=0"):
            async with http.get(vs_path(namespace) + query) as response:
                assert summary(await read_events(response, 2)) == [("ADDED", "a"), ("ADDED", "b")]
                name = f"new-{uuid.uuid4().hex[:6]}"
                await create(http, vs_path(namespace), route(name))
                assert summary(await read_events(response, 1)) == [("ADDED", name)]
                await call(http, "DELETE", vs_path(namespace, name))

    async def test_a_watch_with_an_expired_version_returns_an_error(
        self, custom_objects: Any, http: aiohttp.ClientSession, namespace: str
    ) -> None:
        query = "?watch=1&resourceVersion=1"
        async with http.get(vs_path(namespace) + query) as response:
            (event,) = await read_events(response, 1)
            assert await response.content.read() == b""
        assert response.status == 200
        assert (event["type"], event["object"]["code"], event["object"]["reason"]) == ("ERROR", 410, "Expired")
        assert event["object"]["message"].startswith("too old resource version: 1 (")
        async with k8s_watch.Watch() as watcher:
            where = (*VS, namespace, "virtualservices")
            stream = watcher.stream(
                custom_objects.list_namespaced_custom_object, *where, resource_version="1", timeout_seconds=5
            )
            with pytest.raises(ApiException, match="too old resource version") as caught:
                await anext(stream)
        assert caught.value.status == 410

    async def test_a_watch_with_a_selector_reports_objects_that_stop_matching_as_deleted(
        self, http: aiohttp.ClientSession, namespace: str
    ) -> None:
        first = await create(http, vs_path(namespace), route("a", labels={"app": "x"}))
        since = first["metadata"]["resourceVersion"]
        query = f"?watch=1&labelSelector=app%3Dx&resourceVersion={since}"
        async with http.get(vs_path(namespace) + query) as response:
            await create(http, vs_path(namespace), route("other", labels={"app": "y"}))
            for app in ("y", "x"):
                await patch(http, vs_path(namespace, "a"), {"metadata": {"labels": {"app": app}}})
            events = await read_events(response, 2)
        assert summary(events) == [("DELETED", "a"), ("ADDED", "a")]
        assert events[0]["object"]["metadata"]["labels"] == {"app": "x"}
        assert int(events[0]["object"]["metadata"]["resourceVersion"]) > int(since)

    async def test_watches_of_one_object_and_of_all_namespaces(
        self, http: aiohttp.ClientSession, namespace: str
    ) -> None:
        first = await create(http, vs_path(namespace), route("a"))
        since = first["metadata"]["resourceVersion"]
        everywhere = f"/apis/networking.istio.io/v1/virtualservices?watch=1&resourceVersion={since}"
        one = f"{vs_path(namespace)}?watch=1&resourceVersion={since}&fieldSelector=metadata.name%3Db"
        async with http.get(everywhere) as cluster_watch, http.get(one) as object_watch:
            for name in "bc":
                await create(http, vs_path(namespace), route(name))
            own_events = [
                e for e in await read_events(cluster_watch, 2) if e["object"]["metadata"]["namespace"] == namespace
            ]
            assert summary(own_events) == [("ADDED", "b"), ("ADDED", "c")]
            assert summary(await read_events(object_watch, 1)) == [("ADDED", "b")]

    async def test_a_watch_sends_a_bookmark_before_its_timeout(
        self, http: aiohttp.ClientSession, namespace: str
    ) -> None:
        first = await create(http, vs_path(namespace), route("a"))
        since = first["metadata"]["resourceVersion"]
        path = f"{vs_path(namespace)}?watch=1&allowWatchBookmarks=true&resourceVersion={since}&timeoutSeconds="
        async with http.get(f"{path}3") as short, http.get(f"{path}12") as long:
            assert await short.content.read() == b""
            # Without any change since its start, a real server sends no bookmark.
            await create(http, vs_path("default"), route(namespace))
            lines = (await long.content.read()).splitlines()
        bookmark = json.loads(lines[-1])
        assert bookmark["type"] == "BOOKMARK"
        assert bookmark["object"]["kind"] == "VirtualService"
        assert int(bookmark["object"]["metadata"]["resourceVersion"]) >= int(since)
