"""Writes the status of HTTPRoutes, as the controller of a gateway does.

It writes a condition only after Envoy has confirmed the routes, and only if the condition changes.
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

import aiohttp

from daemon.sandbox.mesh.gateway_routes import UnsupportedRouteError, find_unresolved_backend, gateways
from daemon.sandbox.mesh.istio_routes import name_of
from daemon.util.parsing.json_types import MutableJson

CONTROLLER = "pullback.dev/sandbox-gateway"
STATUS_PATH = "/apis/gateway.networking.k8s.io/v1/namespaces/{namespace}/httproutes/{name}/status"
STALE_STATUS_CODES = (404, 409)
"""The responses to a write which mean that the route has changed or is deleted. The watch returns its new state."""


def accepted_parents(route: Mapping[str, Any], known: Collection[str], *, now: str) -> list[MutableJson] | None:
    """Return the new `status.parents` of a route that Envoy uses, or None if they do not change."""
    return _parents(route, ("True", "Accepted", ""), known, now)


def rejected_parents(
    route: Mapping[str, Any], reason: str, known: Collection[str], *, now: str
) -> list[MutableJson] | None:
    """Return the new `status.parents` of a route that cannot be translated, or None if they do not change."""
    return _parents(route, ("False", "UnsupportedValue", reason), known, now)


def _parents(
    route: Mapping[str, Any], accepted: tuple[str, str, str], known: Collection[str], now: str
) -> list[MutableJson] | None:
    before = (route.get("status") or {}).get("parents") or []
    own = [one for one in before if one.get("controllerName") == CONTROLLER]
    problem = find_unresolved_backend(route, known)
    resolved = ("True", "ResolvedRefs", "") if problem is None else ("False", *problem)
    conditions_by_type = {"Accepted": accepted, "ResolvedRefs": resolved}

    # The entries of other controllers do not change.
    parents = [one for one in before if one.get("controllerName") != CONTROLLER]
    for parent in gateways(route):
        previous: list[MutableJson] = next((one["conditions"] for one in own if one["parentRef"] == parent), [])
        generation = route["metadata"].get("generation", 0)
        conditions = [
            _condition(kind, condition, generation=generation, previous=previous, now=now)
            for kind, condition in conditions_by_type.items()
        ]
        parents.append({"parentRef": parent, "controllerName": CONTROLLER, "conditions": conditions})
    return None if parents == before else parents


def _condition(
    kind: str, condition: tuple[str, str, str], generation: int, previous: Iterable[Mapping[str, Any]], now: str
) -> MutableJson:
    status, reason, message = condition
    transition_times = (one["lastTransitionTime"] for one in previous if (one["type"], one["status"]) == (kind, status))
    return {
        "type": kind,
        "status": status,
        "reason": reason,
        "message": message,
        "observedGeneration": generation,
        "lastTransitionTime": next(transition_times, now),
    }


@dataclass(frozen=True, slots=True)
class RouteStatusWriter:
    """Writes the status of HTTPRoutes. Its methods raise ``aiohttp.ClientError`` or ``TimeoutError``."""

    api_url: str
    session: aiohttp.ClientSession

    async def accept_routes(self, routes: Iterable[Mapping[str, Any]], known: Collection[str]) -> None:
        for route in routes:
            await self._write(route, accepted_parents(route, known, now=_now()))

    async def reject_route(
        self, error: UnsupportedRouteError, routes: Iterable[Mapping[str, Any]], known: Collection[str]
    ) -> None:
        for route in routes:
            if name_of(route) == error.route:
                await self._write(route, rejected_parents(route, error.reason, known, now=_now()))

    async def _write(self, route: Mapping[str, Any], parents: list[MutableJson] | None) -> None:
        if parents is None:
            return
        metadata = route["metadata"]
        path = STATUS_PATH.format(namespace=metadata.get("namespace", "default"), name=metadata["name"])
        # The resourceVersion ensures that the status belongs to the translated object.
        body = {"metadata": {"resourceVersion": metadata["resourceVersion"]}, "status": {"parents": parents}}
        async with self.session.patch(
            self.api_url.rstrip("/") + path,
            json=body,
            params={"fieldManager": CONTROLLER},
            headers={"Content-Type": "application/merge-patch+json"},
            timeout=aiohttp.ClientTimeout(total=10),
        ) as response:
            if response.status not in STALE_STATUS_CODES:
                response.raise_for_status()


def _now() -> str:
    return datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
