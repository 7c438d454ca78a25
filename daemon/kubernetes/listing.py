"""Lists kinds in many namespaces for a command, whose user can be far from the API server.

One list of the whole cluster replaces those of the namespaces. If the user may not read it, or if most of a large
cluster belongs to others, the namespaces are listed in parallel.
"""

import asyncio
import contextlib
import dataclasses
from collections.abc import Awaitable, Iterable, Sequence
from typing import NamedTuple, TypeVar

from daemon import errors
from daemon.kubernetes.client import PAGE_SIZE, KubernetesClient
from daemon.kubernetes.transport.responses import ReceivedObject
from daemon.model.resources import Resource
from daemon.parsing.lenient import at, sequence

_Result = TypeVar("_Result")

_CONNECTIONS = 32
"""Each costs a TLS handshake."""
_FEW_NAMESPACES = 2
"""All kinds of so many namespaces fit into one round trip."""


class Listing(NamedTuple):
    resource: Resource | None
    """The version that was listed. None if the API server has none of them."""
    objects: Sequence[ReceivedObject] = ()
    refusal: errors.Rejected | None = None
    """Set if ``objects`` lacks a namespace that the user may not read."""


class Lister:
    """Without ``namespaces``, it lists the whole cluster. Concurrent calls share the limit of connections."""

    def __init__(self, client: KubernetesClient, namespaces: Sequence[str]) -> None:
        self._client = client
        self._namespaces = namespaces
        self._connections = asyncio.Semaphore(_CONNECTIONS)

    async def list_kind(self, versions: Sequence[Resource]) -> Listing:
        """Uses the first of the ``versions`` that the API server has. Raises ExternalError."""
        for resource in versions:
            try:
                # For an optional kind, the client reports a refusal as its absence, which would hide other namespaces.
                listing = await self._list_version(dataclasses.replace(resource, is_optional=False))
            except errors.NotFound:
                continue
            return Listing(resource, listing.objects, None if resource.is_optional else listing.refusal)
        return Listing(None)

    async def _list_version(self, resource: Resource) -> Listing:
        if len(self._namespaces) > _FEW_NAMESPACES:
            try:
                if (objects := await self._filter_cluster(resource)) is not None:
                    return Listing(resource, objects)
            except errors.Rejected:
                await self._require_kind(resource)
        scopes: Sequence[str | None] = self._namespaces or (None,)
        parts = await gather(self._list_scope(resource, scope) for scope in scopes)
        refusal = next((part.refusal for part in parts if part.refusal is not None), None)
        return Listing(resource, [received for part in parts for received in part.objects], refusal)

    async def _require_kind(self, resource: Resource) -> None:
        """Raises NotFound. A refusal does not show whether a kind exists, but every user may ask that."""
        if not resource.group:
            return
        with contextlib.suppress(errors.Rejected):
            served = await self._client.get_path(f"/apis/{resource.api_version}")
            if all(at(entry, "name") != resource.plural for entry in sequence(served.get("resources"))):
                raise errors.NotFound(f"{resource} is not installed")

    async def _filter_cluster(self, resource: Resource) -> list[ReceivedObject] | None:
        """None if the list is long, and most of it belongs to other namespaces."""
        wanted, objects, listed = frozenset(self._namespaces), [], 0
        async with self._connections:
            async for page in self._client.pages(resource, None):
                objects += [received async for received in page.objects() if received.namespace in wanted]
                listed += len(page.raw_objects)
                is_wasteful = listed - len(objects) >= max(PAGE_SIZE, len(objects))
                if page.next and is_wasteful:
                    return None
        return objects

    async def _list_scope(self, resource: Resource, namespace: str | None) -> Listing:
        objects: list[ReceivedObject] = []
        async with self._connections:
            try:
                async for page in self._client.pages(resource, namespace):
                    objects += [received async for received in page.objects()]
            except errors.Rejected as refusal:
                return Listing(resource, refusal=refusal)
        return Listing(resource, objects)


async def gather(reads: Iterable[Awaitable[_Result]]) -> list[_Result]:
    """Like ``asyncio.gather``, but the first error ends the other reads. Unlike a task group, it keeps its type."""
    tasks = [asyncio.ensure_future(read) for read in reads]
    try:
        return await asyncio.gather(*tasks)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
