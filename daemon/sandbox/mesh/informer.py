"""Keeps all objects of one kind up to date by list and watch. After an error, it lists the objects again."""

import asyncio
import json
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from contextlib import aclosing
from dataclasses import dataclass, field
from typing import Any

import aiohttp

WATCH_SECONDS = 60
RETRY_SECONDS = 0.2
REWATCH_SECONDS = 0.02


class _WatchExpiredError(Exception):
    """The resourceVersion of the watch is too old. A new list is necessary."""


@dataclass(slots=True)
class Informer:
    """The objects of the collection at `url`.

    `on_change` gets the new resourceVersions after each change, and `on_error` the reason why the objects are outdated.
    """

    url: str
    session: aiohttp.ClientSession
    on_change: Callable[[list[str]], Awaitable[None]]
    on_error: Callable[[str], None]
    objects: dict[str, Mapping[str, Any]] = field(default_factory=dict)
    """Objects by NAMESPACE/NAME."""
    listed: bool = False

    async def run(self) -> None:
        """List and watch the objects until cancelled. After an HTTP error in ``on_change``, the next list calls it
        again."""
        while True:
            try:
                version = await self._list()
                while True:
                    version = await self._watch(version)
            except _WatchExpiredError:
                self.on_error("the watch has expired; listing the objects again")
            except (aiohttp.ClientError, TimeoutError, ValueError) as error:
                self.on_error(f"the Kubernetes API is not available: {str(error) or type(error).__name__}")
            await asyncio.sleep(RETRY_SECONDS)

    async def _list(self) -> str:
        async with self.session.get(self.url, timeout=aiohttp.ClientTimeout(total=10)) as response:
            response.raise_for_status()
            found = await response.json()
        self.objects = {_key(item): item for item in found["items"]}
        self.listed = True
        version = str(found["metadata"]["resourceVersion"])
        await self.on_change([version, *(_version(item) for item in self.objects.values())])
        return version

    async def _watch(self, version: str) -> str:
        """Process changes until the server ends the stream. Return the last resourceVersion."""
        async with aclosing(self._events(version)) as events:
            async for kind, item in events:
                if kind == "ERROR":
                    raise _WatchExpiredError
                version = _version(item)
                if kind == "BOOKMARK":
                    continue
                if kind == "DELETED":
                    self.objects.pop(_key(item), None)
                else:
                    self.objects[_key(item)] = item
                await self.on_change([version])
        await asyncio.sleep(REWATCH_SECONDS)  # limits the rate if the server ends every watch immediately
        return version

    async def _events(self, version: str) -> AsyncGenerator[tuple[str, Mapping[str, Any]]]:
        query = {
            "watch": "true",
            "resourceVersion": version,
            "allowWatchBookmarks": "true",
            "timeoutSeconds": str(WATCH_SECONDS),
        }
        # The total timeout is longer than the timeout of the watch on the server.
        timeout = aiohttp.ClientTimeout(total=WATCH_SECONDS + 10, sock_connect=5)
        async with self.session.get(self.url, params=query, timeout=timeout) as response:
            if response.status == 410:
                raise _WatchExpiredError
            response.raise_for_status()
            rest = b""
            async for chunk in response.content.iter_any():
                *lines, rest = (rest + chunk).split(b"\n")
                for line in filter(None, lines):
                    event = json.loads(line)
                    yield event["type"], event["object"]


def _key(item: Mapping[str, Any]) -> str:
    return f"{item['metadata'].get('namespace', '')}/{item['metadata']['name']}"


def _version(item: Mapping[str, Any]) -> str:
    return str(item["metadata"]["resourceVersion"])
