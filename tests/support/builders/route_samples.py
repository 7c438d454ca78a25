"""One route object of each kind during a release, for the contract tests of route kinds.

In each object, requests reach the canary by weight, by an opt-in rule and by a mirror, if the kind supports them. One
object can combine them if the API server accepts it, even if the data plane uses only one of them.
"""

import dataclasses
from collections.abc import Callable
from typing import Any

from daemon.model.route import CanaryBackends
from daemon.traffic.routing.kinds import ROUTE_KINDS
from tests.support.builders import alb_ingresses as alb
from tests.support.builders.backends import canary_backends

Json = dict[str, Any]
NAME = "podinfo"
HOST = "app.example.com"


@dataclasses.dataclass(frozen=True, slots=True)
class Example:
    """The object of this kind in ``config/``, and what Pullback finds in it."""

    name: str
    canary: str
    """The canary's backend, as ``SERVICE`` or ``SERVICE/SUBSET``."""
    stable: str
    workload: str = ""
    """The Deployment in the annotation ``pullback.dev/workload``, if there is one."""
    stable_workload: str = ""


@dataclasses.dataclass(frozen=True, slots=True)
class Sample:
    """The test data of one route kind."""

    document: Callable[[str], Json]
    """Builds the object for a namespace. The canary has the weight 10."""
    replace_canary_patch: Json
    """A merge patch that replaces the canary by another backend."""
    raised: Json
    """A merge patch that sets the weight of the canary to 40."""
    example: Example


class Samples(dict[str, Sample]):
    """Samples by dialect. The first dialect of a kind has the name of that kind."""

    def __missing__(self, kind: str) -> Sample:
        raise AssertionError(
            f"{kind} has no test data: add a Sample to SAMPLES in tests/support/builders/route_samples.py"
        )


ALB = "ALB"
DIALECTS = {kind: kind for kind in ROUTE_KINDS} | {ALB: "Ingress"}
"""The Kubernetes kind of each dialect."""


def collection(kind: str) -> str:
    """The path of the objects of a kind, with ``{}`` for the namespace."""
    resource = ROUTE_KINDS[kind].resources[0]
    return f"/apis/{resource.api_version}/namespaces/{{}}/{resource.plural}"


def backends(namespace: str) -> CanaryBackends:
    """Return the backends with the names of Flagger."""
    return canary_backends(
        namespace=namespace,
        canary_services=frozenset({(namespace, f"{NAME}-canary")}),
        stable_services=frozenset({(namespace, f"{NAME}-primary")}),
        shared_services=frozenset({(namespace, NAME)}),
    )


def _object(api_version: str, kind: str, namespace: str, name: str, spec: Json, **annotations: str) -> Json:
    metadata = {"namespace": namespace, "name": name, "labels": {"team": "shop"}, "annotations": {"note": "x"}}
    metadata["annotations"] |= dict(annotations.items())  # type: ignore[operator]
    return {"apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec}


def _istio(weight: int) -> list[Json]:
    return [
        {
            "name": "opt-in",
            "match": [{"headers": {"x-canary": {"exact": "true"}}}],
            "route": [{"destination": {"host": f"{NAME}-canary", "port": {"number": 9898}}}],
            "timeout": "3s",
        },
        {
            "name": "default",
            "mirror": {"host": f"{NAME}-canary"},
            "mirrorPercentage": {"value": 10.0},
            "retries": {"attempts": 2},
            "route": [
                {"destination": {"host": f"{NAME}-primary"}, "weight": 100 - weight},
                {"destination": {"host": f"{NAME}-canary"}, "weight": weight},
            ],
        },
    ]


def _virtual_service(namespace: str) -> Json:
    spec = {"hosts": [HOST], "gateways": ["mesh"], "http": _istio(10)}
    return _object("networking.istio.io/v1", "VirtualService", namespace, NAME, spec)


def _ref(role: str, weight: int | None = None) -> Json:
    ref: Json = {"name": f"{NAME}-{role}", "port": 9898}
    return ref if weight is None else {**ref, "weight": weight}


def _gateway(match: Json, weight: int) -> list[Json]:
    mirror: Json = {"type": "RequestMirror", "requestMirror": {"backendRef": _ref("canary")}}
    return [
        {"matches": [match], "backendRefs": [_ref("canary")]},
        {"filters": [mirror], "backendRefs": [_ref("primary", 100 - weight), _ref("canary", weight)]},
    ]


def _header(value: str) -> Json:
    return {"headers": [{"name": "X-Summit-Employee", "value": value}]}


def _gateway_route(kind: str) -> Callable[[str], Json]:
    def build(namespace: str) -> Json:
        spec = {"parentRefs": [{"name": "public"}], "hostnames": [HOST], "rules": _gateway(_header("true"), 10)}
        return _object("gateway.networking.k8s.io/v1", kind, namespace, NAME, spec)

    return build


def _ingress(namespace: str) -> Json:
    backend = {"service": {"name": f"{NAME}-canary", "port": {"number": 80}}}
    path = {"path": "/", "pathType": "Prefix", "backend": backend}
    spec = {"ingressClassName": "nginx", "rules": [{"host": HOST, "http": {"paths": [path]}}]}
    annotations_of_nginx = {
        f"nginx.ingress.kubernetes.io/{key}": value
        for key, value in {"canary": "true", "canary-weight": "10", "canary-by-header": "x-canary"}.items()
    }
    return _object("networking.k8s.io/v1", "Ingress", namespace, f"{NAME}-canary", spec, **annotations_of_nginx)


def _alb_split(weight, canary="canary"):
    groups = alb.group(f"{NAME}-primary", 100 - weight), alb.group(f"{NAME}-{canary}", weight)
    return alb.action(NAME, *groups)


def _alb_ingress(namespace):
    annotations = _alb_split(10) | alb.action("testers", alb.group(f"{NAME}-canary")) | alb.by_header("testers")
    spec = alb.spec(alb.path("testers"), alb.path(NAME), host=HOST)
    return _object("networking.k8s.io/v1", "Ingress", namespace, NAME, spec, **annotations)


def _with_other_backend(rules: list[Json]) -> list[Json]:
    """Replace the canary in the second rule by another Service."""
    another = {"name": "another", "port": 1, "weight": 10}
    return [*rules[:1], {**rules[1], "backendRefs": [_ref("primary", 90), another]}]


def _services(weight, canary="canary"):
    return {"services": [_ref("primary", 100 - weight), _ref(canary, weight)]}


def _traefik_service(*arguments):
    mirroring = {**_ref("primary"), "mirrors": [{**_ref("canary"), "percent": 10}]}
    return {"weighted": _services(*arguments), "mirroring": mirroring}


def _ingress_route(*arguments):
    opt_in = {"match": f"Host(`{HOST}`) && Header(`x-canary`, `true`)", "services": [_ref("canary")]}
    return {"routes": [opt_in, {"match": f"Host(`{HOST}`)", **_services(*arguments)}]}


def _http_proxy(*arguments):
    opt_in = {"conditions": [{"header": {"name": "x-canary", "exact": "true"}}], "services": [_ref("canary")]}
    services = [{**_ref("canary"), "mirror": True}, *_services(*arguments)["services"]]
    return {"virtualhost": {"fqdn": HOST}, "routes": [opt_in, {"services": services}]}


def _sample(kind, build_spec, example):
    return Sample(
        lambda namespace: _object(ROUTE_KINDS[kind].resources[0].api_version, kind, namespace, NAME, build_spec(10)),
        {"spec": build_spec(10, "another")},
        {"spec": build_spec(40)},
        Example(example, f"{example}-canary", f"{example}-stable"),
    )


SAMPLES = Samples({
    "TraefikService": _sample("TraefikService", _traefik_service, "catalog"),
    "IngressRoute": _sample("IngressRoute", _ingress_route, "reviews"),
    "HTTPProxy": _sample("HTTPProxy", _http_proxy, "billing"),
    "VirtualService": Sample(
        _virtual_service,
        {"spec": {"http": [_istio(10)[0], {"route": [{"destination": {"host": "another"}}]}]}},
        {"spec": {"http": _istio(40)}},
        Example("checkout", "checkout/canary", "checkout/stable", "checkout-canary", "checkout-stable"),
    ),
    **{
        kind: Sample(
            _gateway_route(kind),
            {"spec": {"rules": _with_other_backend(_gateway(_header("true"), 10))}},
            {"spec": {"rules": _gateway(_header("true"), 40)}},
            example,
        )
        for kind, example in {
            "HTTPRoute": Example("payments", "payments-next", "payments", "payments-next", "payments"),
            "GRPCRoute": Example("ledger", "ledger-canary", "ledger-stable"),
        }.items()
    },
    "Ingress": Sample(
        _ingress,
        {"metadata": {"annotations": {"nginx.ingress.kubernetes.io/canary": "false"}}},
        {"metadata": {"annotations": {"nginx.ingress.kubernetes.io/canary-weight": "40"}}},
        Example("search-canary", "search-canary", "search-stable", "search-canary", "search-stable"),
    ),
    ALB: Sample(
        _alb_ingress,
        {"metadata": {"annotations": _alb_split(10, "another")}},
        {"metadata": {"annotations": _alb_split(40)}},
        Example("tickets", "tickets-canary", "tickets-stable"),
    ),
})  # fmt: skip
