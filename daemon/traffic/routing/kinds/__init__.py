"""The table of route kinds. Everything that depends on the kinds reads it: informers, permissions, doctor.

The order is the order of preference: if several objects describe one canary, the canary gets the name of the first.
"""

from collections.abc import Mapping

from daemon.traffic.routing.kind import RouteKind
from daemon.traffic.routing.kinds.contour import HttpProxies
from daemon.traffic.routing.kinds.gateway_api import GRPC_ROUTES, HTTP_ROUTES
from daemon.traffic.routing.kinds.ingress import Ingresses
from daemon.traffic.routing.kinds.istio import VirtualServices
from daemon.traffic.routing.kinds.traefik import INGRESS_ROUTES, TRAEFIK_SERVICES


def index_kinds(*kinds: RouteKind) -> dict[str, RouteKind]:
    """Indexes route kinds by their Kubernetes kind.

    Raises ValueError if two entries have the same one, because only one of them would read its objects.
    """
    table: dict[str, RouteKind] = {}
    for kind in kinds:
        if table.setdefault(kind.kind, kind) is not kind:
            raise ValueError(f"two route kinds read {kind.kind}: let one entry choose the dialect, as Ingresses does")
    return table


ROUTE_KINDS: Mapping[str, RouteKind] = index_kinds(
    VirtualServices(),
    HTTP_ROUTES,
    GRPC_ROUTES,
    Ingresses(),
    TRAEFIK_SERVICES,
    INGRESS_ROUTES,
    HttpProxies(),
)
"""Route kinds by the Kubernetes kind."""

FLAGGER_PROVIDERS: frozenset[str] = frozenset().union(*(kind.flagger_providers for kind in ROUTE_KINDS.values()))
"""Values of Flagger's ``spec.provider`` whose routes Pullback can write."""


def describe_kinds() -> str:
    """Names all route kinds for a message: ``Istio, the Gateway API, … or Contour``."""
    *names, last = dict.fromkeys(kind.display_name for kind in ROUTE_KINDS.values())
    return f"{', '.join(names)} or {last}"
