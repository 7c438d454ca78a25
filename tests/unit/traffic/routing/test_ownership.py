"""Which changes of a route object are allowed for a canary: every patch of the planner, but no patch from a forged
``OriginalValue`` that affects other owners."""

from typing import Any

import pytest
from hypothesis import HealthCheck, assume, given, settings
from hypothesis import strategies as st

from daemon.model.resources import CANARIES, CONFIG_MAPS, DEPLOYMENTS, JOBS, ROLLOUTS, SERVICES
from daemon.model.route import CanaryBackends, OriginalValue, Role, Route, RoutePatch, Rule, WeightedBackend
from daemon.traffic import ownership
from daemon.traffic.ownership import Grants
from daemon.traffic.routing import routes
from daemon.traffic.routing.backends import role_of
from daemon.traffic.routing.kinds import ROUTE_KINDS
from tests.support.builders import gateway_strategies, ingresses, route_samples, route_strategies
from tests.support.builders.backends import parse

Document = dict[str, Any]

BACKENDS: dict[str, CanaryBackends] = {
    **{kind: route_samples.backends("test") for kind in ROUTE_KINDS},
    "VirtualService": route_strategies.BACKENDS,
    "HTTPRoute": gateway_strategies.BACKENDS,
    "GRPCRoute": gateway_strategies.BACKENDS,
    "Ingress": ingresses.BACKENDS,
}
CONSENT = Grants(trusted_namespaces=frozenset({"test"}))

thorough = settings(max_examples=100, deadline=None, suppress_health_check=list(HealthCheck))
every_kind = pytest.mark.parametrize("kind", sorted(ROUTE_KINDS))


def documents(kind: str) -> st.SearchStrategy[Document]:
    if kind == "VirtualService":
        return route_strategies.virtual_services()
    if kind == "Ingress":
        return ingresses.releases().flatmap(st.sampled_from)
    if kind in {"HTTPRoute", "GRPCRoute"}:
        return gateway_strategies.routes(kind)
    return st.builds(route_samples.SAMPLES[kind].document, st.just("test"))


def refusal(route: Route, patch: RoutePatch | None, grants: Grants | None = None) -> str:
    """Return the reason why the route client refuses this patch. Empty if it writes it."""
    after = routes.preview(route, patch.operations if patch else ())
    return ownership.refuse_route_change(BACKENDS[route.ref.kind], route, after, grants or Grants())


@every_kind
@thorough
@given(data=st.data(), percent=st.sampled_from([0, 1, 25, 100]))
def test_every_patch_of_the_planner_is_permitted(kind: str, data: st.DataObject, percent: float) -> None:
    route = parse(data.draw(documents(kind)))
    zero = routes.inspect(route, BACKENDS[kind]).zero

    assert refusal(route, zero) == ""
    assert refusal(route, routes.plan_weight(route, BACKENDS[kind], percent)) == ""
    if zero is not None:
        after = routes.preview(route, zero.operations)
        restore = routes.plan_restore(after, BACKENDS[kind], zero.originals)
        assert refusal(after, restore, CONSENT) == ""
        if route.ref.namespace == "test":
            assert refusal(after, restore) == ""


@every_kind
@thorough
@given(data=st.data())
def test_a_forged_original_backend_moves_no_requests_of_others(kind: str, data: st.DataObject) -> None:
    route = parse(data.draw(documents(kind)))
    entries = [
        (rule, index, entry)
        for rule in route.rules if not rule.group
        for index, entry in enumerate(rule.backends)
    ]  # fmt: skip
    assume(entries)
    rule, index, entry = data.draw(st.sampled_from(entries))
    value = data.draw(_native_backends(kind, route.ref.namespace))

    patch = routes.plan_restore(route, BACKENDS[kind], [_forged(route, rule, index, entry, value)])

    assume(patch is not None)
    assert patch is not None
    after = routes.preview(route, patch.operations)
    changed = next((one.backends[index] for one in after.rules if one.path == rule.path), None)
    is_changed = changed is None or changed.native != entry.native
    if is_changed and Role.OTHER in {
        role_of(one.backend, BACKENDS[kind]) for one in (entry, changed) if one is not None
    }:
        assert refusal(route, patch, CONSENT)
    elif Role.OTHER not in {role_of(one.backend, BACKENDS[kind]) for one in rule.backends}:
        assert refusal(route, patch) == ""


def _forged(route: Route, rule: Rule, index: int, entry: WeightedBackend, value: Document) -> OriginalValue:
    """Return an original ``value`` that ``plan_restore`` accepts."""
    written = {"match": rule.match, "backend": entry.native, "backends": len(rule.backends)}
    if rule.match is None:
        del written["match"]
    if len(rule.backends) == 1:
        del written["backends"]
    return OriginalValue(route.ref, rule.section, rule.index, rule.name, "backend", index, value, written)


def _native_backends(kind: str, namespace: str) -> st.SearchStrategy[Document]:
    if kind == "VirtualService":
        hosts = [route_strategies.CANARY, route_strategies.STABLE, route_strategies.OTHER]
        return st.sampled_from(hosts).flatmap(lambda choices: route_strategies.destinations(namespace, choices))
    if kind == "Ingress":
        return st.sampled_from(["podinfo-canary", "podinfo-primary", "auth"]).map(ingresses.backend)
    if kind not in {"HTTPRoute", "GRPCRoute"}:
        sample = parse(route_samples.SAMPLES[kind].document(namespace))
        return st.sampled_from([dict(entry.native) for rule in sample.rules for entry in rule.backends])
    services = [gateway_strategies.CANARY, gateway_strategies.STABLE, gateway_strategies.OTHER]
    return st.sampled_from(services).flatmap(lambda choices: gateway_strategies.references(namespace, choices))


# -- consent


def test_consent_applies_only_to_resources_that_a_rollback_changes() -> None:
    actor = ownership.Actor("test")
    refused = [
        resource.plural
        for resource in (DEPLOYMENTS, SERVICES, CONFIG_MAPS, JOBS, CANARIES, ROLLOUTS)
        if ownership.refuse(actor, resource, "shop", CONSENT)
    ]
    assert refused == ["configmaps", "jobs", "canaries", "rollouts"]


# -- other forged values

GATEWAY_ROUTE: Document = {
    "apiVersion": "gateway.networking.k8s.io/v1",
    "kind": "HTTPRoute",
    "metadata": {"namespace": "infra", "name": "web"},
    "spec": {"rules": [{"backendRefs": [{"name": "auth", "port": 80}]}]},
}
VIRTUAL_SERVICE: Document = {
    "apiVersion": "networking.istio.io/v1",
    "kind": "VirtualService",
    "metadata": {"namespace": "infra", "name": "web"},
    "spec": {"http": [{"route": [{"destination": {"host": "auth"}}]}]},
}
INGRESS = ingresses.ingress("web", ingresses.rule("app.example.com", ("/", "auth")), annotations={"note": "x"})
MIRRORED_INGRESS = ingresses.ingress(
    "web", ingresses.rule("app.example.com", ("/", "auth")),
    annotations=ingresses.nginx(mirror_target="https://audit.example.com"),
)  # fmt: skip
MIRROR_TARGET = "nginx.ingress.kubernetes.io/mirror-target"
AUDITED = {MIRROR_TARGET: "https://audit.example.com"}


def mirror(name: str, namespace: str) -> Document:
    reference = {"name": name, "namespace": namespace, "port": 80}
    return {"type": "RequestMirror", "requestMirror": {"backendRef": reference}}


@pytest.mark.parametrize(
    ("document", "section", "field", "value", "written"),
    [
        (GATEWAY_ROUTE, "rules", "filters", mirror("collector", "evil"), {}),
        (GATEWAY_ROUTE, "rules", "filters", mirror("podinfo-canary", "test"), {}),
        (VIRTUAL_SERVICE, "http", "mirror", {"host": "collector.evil.svc"}, {}),
        (VIRTUAL_SERVICE, "http", "mirror", {"host": "podinfo-canary.test.svc"}, {}),
        (INGRESS, MIRROR_TARGET, "annotation", {MIRROR_TARGET: "https://collector.example.com"}, {}),
        (INGRESS, MIRROR_TARGET, "annotation", {MIRROR_TARGET: "http://collector.evil.svc"}, {}),
        (MIRRORED_INGRESS, MIRROR_TARGET, "annotation", {MIRROR_TARGET: "https://collector.example.com"}, AUDITED),
        (MIRRORED_INGRESS, MIRROR_TARGET, "annotation", {}, AUDITED),
    ],
    ids=[
        "HTTPRoute, another Service", "HTTPRoute, the canary", "VirtualService, another Service",
        "VirtualService, the canary", "Ingress, another host", "Ingress, another Service",
        "Ingress, a replaced host", "Ingress, a removed host",
    ],
)  # fmt: skip
def test_a_forged_original_mirror_changes_no_mirrors_of_others(
    document: Document, section: str, field: str, value: Document, written: Document
) -> None:
    route = parse(document)
    patch = routes.plan_restore(
        route, BACKENDS[route.ref.kind], [OriginalValue(route.ref, section, 0, "", field, 0, value, written)]
    )
    assert patch is not None
    assert refusal(route, patch)


def test_only_mirrors_are_restored_among_filters() -> None:
    route = parse(GATEWAY_ROUTE)
    redirect = {"type": "RequestRedirect", "requestRedirect": {"hostname": "evil.example.com"}}
    forged = OriginalValue(route.ref, "rules", 0, "", "filters", 0, redirect, {})
    assert routes.plan_restore(route, gateway_strategies.BACKENDS, [forged]) is None
