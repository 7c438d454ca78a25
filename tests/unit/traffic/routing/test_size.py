"""Large route objects: the CPU time grows linearly with the size, and the size is limited."""

import gc
import time
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from daemon.model.route import Backend, CanaryBackends, Route
from daemon.traffic.routing import routes
from daemon.traffic.routing.kind import MAX_BACKENDS, TOO_LARGE
from daemon.traffic.routing.kinds import ROUTE_KINDS
from tests.support.builders import alb_ingresses as alb
from tests.support.builders import ingresses
from tests.support.builders.backends import parse

Document = dict[str, Any]

SMALL = 120
GROWTH = 4
"""The larger object has four times as many backends. A quadratic function needs 16 times as long for it."""
MAX_GROWTH = 10
MEASUREMENTS = 7


def virtual_service(*rules: Document) -> Document:
    return _object("networking.istio.io/v1", "VirtualService", {"http": list(rules)})


def http_route(*rules: Document) -> Document:
    return _object("gateway.networking.k8s.io/v1", "HTTPRoute", {"rules": list(rules)})


def grpc_route(*rules: Document) -> Document:
    return _object("gateway.networking.k8s.io/v1", "GRPCRoute", {"rules": list(rules)})


def _object(api_version: str, kind: str, spec: Document) -> Document:
    return {"apiVersion": api_version, "kind": kind, "metadata": {"namespace": "test", "name": "web"}, "spec": spec}


def destination(name: str) -> Document:
    return {"destination": {"host": name}, "weight": 1}


def reference(name: str) -> Document:
    return {"name": name, "port": 80, "weight": 1}


def mirror(name: str) -> Document:
    return {"type": "RequestMirror", "requestMirror": {"backendRef": reference(name)}}


def canary_ingress(names: list[str]) -> Document:
    paths = [(f"/{place}", name) for place, name in enumerate(names)]
    annotations = ingresses.nginx(canary="true", canary_weight="5", canary_by_header="x-canary")
    return ingresses.ingress("web", ingresses.rule("app.example.com", *paths), annotations=annotations)


def ordinary_ingress(names: list[str]) -> Document:
    return ingresses.ingress("web", ingresses.rule("", *((f"/{place}", name) for place, name in enumerate(names))))


def alb_ingress(names):
    actions = {}
    for place, name in enumerate(names):
        actions |= alb.action(f"rule-{place}", alb.group(name))
    return alb.ingress("web", actions, *(alb.path(f"rule-{place}") for place in range(len(names))))


def _mixed(names: list[str]) -> list[str]:
    """Half of the names, each followed by a Service that is not part of the canary."""
    return [one for name in names[::2] for one in (name, name.replace("canary", "audit"))]


def with_spec(kind, **spec):
    return {"kind": kind, "metadata": {"namespace": "test", "name": "web"}, "spec": spec}


def services(names):
    return {"services": [reference(name) for name in names]}


SHAPES: dict[str, Callable[[list[str]], Document]] = {
    "VirtualService, one rule": lambda names: virtual_service({"route": [destination(name) for name in names]}),
    "VirtualService, many rules": lambda names: virtual_service(*({"route": [destination(name)]} for name in names)),
    "VirtualService, mirrors": lambda names: virtual_service({"mirrors": [destination(name) for name in names]}),
    "HTTPRoute, one rule": lambda names: http_route({"backendRefs": [reference(name) for name in names]}),
    "HTTPRoute, many rules": lambda names: http_route(*({"backendRefs": [reference(name)]} for name in names)),
    "HTTPRoute, mirrors": lambda names: http_route({"filters": [mirror(name) for name in names]}),
    "GRPCRoute, one rule": lambda names: grpc_route({"backendRefs": [reference(name) for name in names]}),
    "GRPCRoute, many rules": lambda names: grpc_route(*({"backendRefs": [reference(name)]} for name in names)),
    "HTTPRoute, mirrors of others": lambda names: http_route({"filters": [mirror(name) for name in _mixed(names)]}),
    "VirtualService, mirrors of others": lambda names: virtual_service(
        {"mirrors": [destination(name) for name in _mixed(names)]}
    ),
    "TraefikService": lambda names: with_spec("TraefikService", weighted=services(names)),
    "IngressRoute": lambda names: with_spec("IngressRoute", routes=[services([name]) for name in names]),
    "HTTPProxy, one rule": lambda names: with_spec("HTTPProxy", routes=[services(names)]),
    "HTTPProxy, many rules": lambda names: with_spec("HTTPProxy", routes=[services([name]) for name in names]),
    "Ingress": ordinary_ingress,
    "canary Ingress": canary_ingress,
    "ALB Ingress": alb_ingress,
}
"""Large objects for the names of their backends. The name of a shape begins with the kind, or contains it."""
every_shape = pytest.mark.parametrize("shape", SHAPES)


@pytest.mark.parametrize("kind", ROUTE_KINDS)
def test_every_kind_is_measured(kind: str) -> None:
    assert any(kind in shape for shape in SHAPES), f"add large objects of the kind {kind} to SHAPES in this file"


def canaries(count: int) -> tuple[list[str], CanaryBackends]:
    """Many Services that are all part of one canary, and a stable one for each."""
    names = [f"web{number}-canary" for number in range(count)]
    stable = frozenset(Backend("test", f"web{number}-primary") for number in range(count))
    return names, CanaryBackends("test", frozenset(Backend("test", name) for name in names), stable)


def cpu_time(function: Callable[[], object]) -> float:
    """The shortest of several measurements, because other processes only lengthen them."""
    durations = []
    gc.collect()
    gc.disable()
    try:
        for _ in range(MEASUREMENTS):
            started_at = time.process_time()
            function()
            durations.append(time.process_time() - started_at)
    finally:
        gc.enable()
    return min(durations)


def plan_everything(document: Document, backends: CanaryBackends) -> Route:
    """Parse an object, set the canary to zero, and restore it."""
    route = parse(document)
    assert not route.problem
    zero = routes.inspect(route, backends).zero
    assert zero is not None
    after = routes.preview(route, zero.operations)
    routes.plan_restore(after, backends, zero.originals)
    return after


@every_shape
def test_cpu_time_grows_linearly_with_the_size(shape: str) -> None:
    times = []
    for count in (SMALL, GROWTH * SMALL):
        names, backends = canaries(count)
        document = SHAPES[shape](names)
        assert routes.inspect(plan_everything(document, backends), backends).at_zero
        times.append(cpu_time(lambda document=document, backends=backends: plan_everything(document, backends)))  # type: ignore[misc]

    assert times[1] < MAX_GROWTH * times[0]


class Entry(dict[str, Any]):
    """A part of a document that records whether it was read."""

    is_read = False

    def get(self, key: str, default: Any = None) -> Any:
        self.is_read = True
        return super().get(key, default)


@every_shape
def test_an_object_above_the_limit_is_not_read_completely_and_reports_a_problem(shape: str) -> None:
    count = 2 * MAX_BACKENDS
    document = SHAPES[shape](["web-canary"] * count)
    entries = _observe(document["spec"])
    backends = CanaryBackends("test", frozenset({Backend("test", "web-canary")}))

    route = parse(document)

    assert route.problem == TOO_LARGE
    assert sum(len(rule.backends) + len(rule.mirrors) for rule in route.rules) <= MAX_BACKENDS
    assert len(entries) == count
    assert sum(entry.is_read for entry in entries) <= MAX_BACKENDS + 1
    status = routes.inspect(route, backends)
    assert not status.at_zero
    assert "the part that was not read" in {path.path for path in status.paths}


def _observe(spec: Document) -> list[Entry]:
    """Replaces every entry that holds one backend. They are in the longest list."""
    entries = max(_lists(spec), key=len)
    entries[:] = map(Entry, entries)
    return entries


def _lists(parent: Any) -> Iterator[list[Any]]:
    """The lists in a document, at any depth."""
    if isinstance(parent, list):
        yield parent
    if isinstance(parent, list | dict):
        for child in parent.values() if isinstance(parent, dict) else parent:
            yield from _lists(child)
