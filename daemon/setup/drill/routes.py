"""The route of the test canary, for each kind that a cluster can have. No request can reach it."""

from collections.abc import Callable, Mapping
from typing import NamedTuple

from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util.parsing.json_types import MutableJson

NAME = "pullback-drill"
WEIGHT = 50
STABLE = f"{NAME}-primary"
CANARY = f"{NAME}-canary"
_WEIGHTS = {STABLE: 100 - WEIGHT, CANARY: WEIGHT}
_NGINX = "nginx.ingress.kubernetes.io/canary"


class DrillRoute(NamedTuple):
    """How to build and read one kind of route for the test canary.

    ``build_spec`` gets a host name. ``read_weight`` gets the object, and returns the canary's percentage.
    """

    flagger_provider: str
    build_spec: Callable[[str], MutableJson]
    read_weight: Callable[[MutableJson], float]
    annotations: Mapping[str, str] = {}


def _build_backends() -> list[MutableJson]:
    return [{"name": name, "port": 80, "weight": weight} for name, weight in _WEIGHTS.items()]


def _read_backends(backends: list[MutableJson], default: int = 1) -> float:
    return float(sum(one.get("weight", default) for one in backends if one["name"] == CANARY))


def _build_istio(host: str) -> MutableJson:
    route = [{"destination": {"host": name}, "weight": weight} for name, weight in _WEIGHTS.items()]
    return {"hosts": [host], "exportTo": ["."], "http": [{"route": route}]}


def _read_istio(document: MutableJson) -> float:
    route = document["spec"]["http"][0]["route"]
    return float(sum(one.get("weight", 100) for one in route if one["destination"]["host"] == CANARY))


def _build_ingress(host: str) -> MutableJson:
    """Builds the spec of an Ingress with a class that no controller has, so that none creates a load balancer for
    it."""
    path = {"path": "/", "pathType": "Prefix", "backend": {"service": {"name": CANARY, "port": {"number": 80}}}}
    return {"ingressClassName": NAME, "rules": [{"host": host, "http": {"paths": [path]}}]}


KINDS = {
    "VirtualService": DrillRoute("istio", _build_istio, _read_istio),
    "HTTPRoute": DrillRoute(
        "gatewayapi:v1",
        lambda host: {"hostnames": [host], "rules": [{"backendRefs": _build_backends()}]},
        lambda document: _read_backends(document["spec"]["rules"][0]["backendRefs"]),
    ),
    "TraefikService": DrillRoute(
        "traefik",
        lambda _: {"weighted": {"services": _build_backends()}},
        lambda document: _read_backends(document["spec"]["weighted"]["services"]),
    ),
    "HTTPProxy": DrillRoute(
        "contour",
        lambda _: {"routes": [{"services": _build_backends()}]},
        lambda document: _read_backends(document["spec"]["routes"][0]["services"], default=0),
    ),
    "Ingress": DrillRoute(
        "nginx",
        _build_ingress,
        lambda document: float(document["metadata"]["annotations"].get(f"{_NGINX}-weight", 0)),
        {_NGINX: "true", f"{_NGINX}-weight": str(WEIGHT)},
    ),
}
RESOURCES = tuple(*ROUTE_KINDS[kind].resources for kind in KINDS)
"""The resources that can be the route of a drill, in the order of preference. The chart's Role for drills repeats this
order."""
