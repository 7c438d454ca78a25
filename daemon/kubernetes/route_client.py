"""Reads and writes route objects."""

import asyncio
from collections.abc import Mapping
from typing import Any, Protocol

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.workloads import hand_over
from daemon.model.resources import Resource
from daemon.model.route import CanaryBackends, Route, RoutePatch, RouteRef
from daemon.traffic.ownership import Actor
from daemon.traffic.routing import routes
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util import errors


class RouteCache(Protocol):
    """The latest known version of each route object."""

    def route(self, ref: RouteRef) -> Route | None: ...

    async def refuse_patch(self, patch: RoutePatch, backends: CanaryBackends) -> str:
        """Returns why a patch for a canary is not allowed. Empty if it is allowed."""
        ...


class KubernetesRouteClient:
    """Implements ``protocols.RouteClient``.

    ``served`` is the version of each kind that the API server has. The informers update it.
    """

    def __init__(self, client: KubernetesClient, cache: RouteCache, cluster_domain: str) -> None:
        self._client = client
        self._cache = cache
        self._cluster_domain = cluster_domain
        self.served: dict[str, Resource] = {name: kind.resources[0] for name, kind in ROUTE_KINDS.items()}

    @property
    def client(self) -> KubernetesClient:
        return self._client

    def using(self, client: KubernetesClient) -> KubernetesRouteClient:
        """Returns a route client with the same cache and versions that sends its requests through ``client``."""
        other = KubernetesRouteClient(client, self._cache, self._cluster_domain)
        other.served = self.served
        return other

    async def write(self, patch: RoutePatch, backends: CanaryBackends) -> Route:
        ref = patch.route
        refusal = await self._cache.refuse_patch(patch, backends)
        if refusal:
            raise errors.Rejected(refusal)
        # The route can be in another namespace than the canary. ``refuse_patch`` has already allowed the change.
        actor = Actor(ref.namespace)
        resource = self.served[ref.kind]
        document = await self._client.patch(
            actor, resource, namespace=ref.namespace, name=ref.name, operations=patch.operations
        )
        return await self._parse(ref, document)

    async def read(self, ref: RouteRef) -> Route | None:
        try:
            document = await self._client.get(self.served[ref.kind], ref.namespace, ref.name)
        except errors.NotFound:
            return None
        return await self._parse(ref, document)

    async def release_fields(self, ref: RouteRef) -> Route:
        known = self._cache.route(ref)
        before = known.last_without_own_fields if known is not None else None
        document = await hand_over.release_route(self._client, self.served[ref.kind], ref, before)
        return await self._parse(ref, document)

    async def _parse(self, ref: RouteRef, document: Mapping[str, Any]) -> Route:
        known = self._cache.route(ref)
        if known is not None and known.resource_version == document.get("metadata", {}).get("resourceVersion"):
            return known
        if known is None or not known.is_large:
            return routes.parse(ref.kind, document, self._cluster_domain)
        return await asyncio.to_thread(routes.parse, ref.kind, document, self._cluster_domain)
