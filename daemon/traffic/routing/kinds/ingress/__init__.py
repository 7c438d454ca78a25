"""The route kind ``Ingress``. It has no weights, so each controller has added them in its own *dialect* of annotations.

An object whose actions lead to a Service belongs to an AWS load balancer. Every other one is read as ingress-nginx
reads it, which includes an Ingress without annotations.
"""

from collections.abc import Mapping
from typing import Any, ClassVar

from daemon.model.resources import Resource
from daemon.model.route import Route, RoutePatch
from daemon.traffic.routing.kinds.ingress.alb import AlbIngresses
from daemon.traffic.routing.kinds.ingress.nginx import NginxIngresses
from daemon.traffic.routing.kinds.ingress.paths import INGRESSES
from daemon.traffic.routing.route_plan import RoutePlan

_ALB = AlbIngresses()
_NGINX = NginxIngresses()


class Ingresses:
    """Implements ``RouteKind``."""

    kind: ClassVar[str] = INGRESSES.kind
    display_name: ClassVar[str] = f"{_NGINX.display_name}, {_ALB.display_name}"
    resources: ClassVar[tuple[Resource, ...]] = (INGRESSES,)
    flagger_providers: ClassVar[frozenset[str]] = _NGINX.flagger_providers
    argo_routers: ClassVar[Mapping[str, str]] = {**_NGINX.argo_routers, **_ALB.argo_routers}

    def parse(self, document: Mapping[str, Any], cluster_domain: str) -> Route:
        return _ALB.parse(document, cluster_domain) or _NGINX.parse(document, cluster_domain)

    def patch(self, route: Route, plan: RoutePlan) -> RoutePatch | None:
        return (_ALB if _ALB.has_parsed(route) else _NGINX).patch(route, plan)

    def pending_reason(self, route: Route) -> str:
        """Why an AWS load balancer may not have applied the object. Empty for ingress-nginx, which reports nothing."""
        return _ALB.pending_reason(route) if _ALB.has_parsed(route) else ""
