"""Builds backends and route objects for tests."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.route_client import KubernetesRouteClient
from daemon.model.route import (
    Backend,
    CanaryBackends,
    OriginalValue,
    PatchOperation,
    Route,
    RoutePatch,
    RouteRef,
    Service,
)
from daemon.traffic import ownership
from daemon.traffic.ownership import Grants
from daemon.traffic.routing import routes


def canary_backends(
    namespace: str,
    canary_services: Collection[Service] = (),
    stable_services: Collection[Service] = (),
    shared_services: Collection[Service] = (),
    canary_subsets: Collection[tuple[Service, str]] = (),
    stable_subsets: Collection[tuple[Service, str]] = (),
) -> CanaryBackends:
    return CanaryBackends(
        namespace=namespace,
        canary=_backends(canary_services, canary_subsets),
        stable=_backends(stable_services, stable_subsets),
        shared=frozenset(shared_services),
    )


def whole_services(backends: Collection[Backend]) -> frozenset[Service]:
    """The Services that are listed without a subset."""
    return frozenset(backend.key for backend in backends if not backend.subset)


def _backends(services: Collection[Service], subsets: Collection[tuple[Service, str]]) -> frozenset[Backend]:
    return frozenset(Backend(*service) for service in services) | {Backend(*one, subset) for one, subset in subsets}


def parse(document: Mapping[str, Any], kind: str = "", cluster_domain: str = "cluster.local") -> Route:
    """A route object from its JSON. ``kind`` is for documents that do not state it, or not reliably."""
    return routes.parse(kind or document["kind"], document, cluster_domain)


def restore(route: Route, originals: Sequence[OriginalValue], backends: CanaryBackends) -> tuple[PatchOperation, ...]:
    """Return the operations that restore these values."""
    patch = routes.plan_restore(route, backends, originals)
    return patch.operations if patch is not None else ()


class RouteWriter:
    """The route client of the daemon, with the objects that it has read as its cache."""

    def __init__(self, client: KubernetesClient) -> None:
        self._known: dict[RouteRef, Route] = {}
        self._client = KubernetesRouteClient(client, self, "cluster.local")

    async def read(self, ref: RouteRef) -> Route | None:
        route = await self._client.read(ref)
        if route is not None:
            self._known[ref] = route
        return route

    async def write(self, patch: RoutePatch, backends: CanaryBackends) -> Route:
        return await self._client.write(patch, backends)

    def route(self, ref: RouteRef) -> Route | None:
        return self._known.get(ref)

    async def refuse_patch(self, patch: RoutePatch, backends: CanaryBackends) -> str:
        return ownership.refuse_patch(backends, self._known[patch.route], patch, Grants())
