"""Patches for typical HTTPRoutes and GRPCRoutes: zero, weights and restore."""

import copy
import dataclasses
from collections.abc import Sequence
from fractions import Fraction
from pathlib import Path
from typing import Any

import pytest
import yaml

from daemon.model.route import (
    Backend,
    CanaryBackends,
    OriginalValue,
    PatchOperation,
    PathWeight,
    RouteRef,
    RouteStatus,
    WeightChange,
)
from daemon.traffic.routing import routes
from daemon.traffic.routing.backends import infer_backends
from daemon.traffic.routing.kinds import ROUTE_KINDS
from tests.support.builders.backends import canary_backends, parse, restore, whole_services
from tests.support.traffic import gateway_api_evaluator, istio_evaluator

Json = dict[str, Any]

EXAMPLE = Path(__file__).parents[4] / "config/gateway-api/internal.yaml"
FLAGGER = canary_backends(
    namespace="test",
    canary_services=frozenset({("test", "podinfo-canary")}),
    stable_services=frozenset({("test", "podinfo-primary")}),
    shared_services=frozenset({("test", "podinfo")}),
)
NAMED = canary_backends(
    namespace="test",
    canary_services=frozenset({("test", "web-v2")}),
    stable_services=frozenset({("test", "web-v1")}),
    shared_services=frozenset(),
)
ALL, NONE = Fraction(1), Fraction(0)
EMPLOYEES = [{"headers": [{"type": "Exact", "name": "X-Summit-Employee", "value": "true"}]}]
HEADERS: Json = {"type": "ResponseHeaderModifier", "responseHeaderModifier": {"add": [{"name": "x", "value": "y"}]}}

every_kind = pytest.mark.parametrize("kind", ["HTTPRoute", "GRPCRoute"])


def to(name: str, weight: int | None = None, **more: Any) -> Json:
    """One backend of a rule."""
    entry: Json = {"name": name, "port": 80, **more}
    return entry if weight is None else {**entry, "weight": weight}


def mirror(name: str, **more: Any) -> Json:
    share = {key: more.pop(key) for key in ("percent", "fraction") if key in more}
    return {"type": "RequestMirror", "requestMirror": {"backendRef": to(name, **more), **share}}


def rule(*backends: Json, **more: Any) -> Json:
    return {**more, "backendRefs": list(backends)}


def route(*rules: Json, kind: str = "HTTPRoute", namespace: str = "test", **metadata: Any) -> Json:
    return {
        "apiVersion": "gateway.networking.k8s.io/v1",
        "kind": kind,
        "metadata": {
            "name": "podinfo",
            "namespace": namespace,
            "resourceVersion": "40991",
            "generation": 2,
            **metadata,
        },
        "spec": {"hostnames": ["app.example.com"], "rules": list(rules)},
    }


def seen(document: Json, backends: CanaryBackends = FLAGGER) -> RouteStatus:
    return routes.inspect(parse(document), backends)


def set_to_zero(document: Json, backends: CanaryBackends = FLAGGER) -> Json:
    patch = seen(document, backends).zero
    return istio_evaluator.apply(document, patch.operations if patch else ())


def written(operations: Sequence[PatchOperation]) -> list[tuple[str, str, Any]]:
    return [(operation.op, operation.path, operation.value) for operation in operations]


def as_flagger_writes(canary: int) -> Json:
    """The rule of an HTTPRoute that Flagger 1.44 creates, as the API server returns it."""
    return {
        "matches": [{"path": {"type": "PathPrefix", "value": "/"}}],
        "backendRefs": [
            {"group": "", "kind": "Service", "name": "podinfo-primary", "port": 80, "weight": 100 - canary},
            {"group": "", "kind": "Service", "name": "podinfo-canary", "port": 80, "weight": canary},
        ],
    }


@every_kind
def test_the_patch_for_a_route_of_flagger(kind: str) -> None:
    view = seen(route(as_flagger_writes(15), kind=kind))

    assert view.paths == (PathWeight("rules[0]", 0.15, weighted=True),)
    assert view.weight == 15.0
    assert view.zero is not None
    place = "/spec/rules/0/backendRefs"
    assert written(view.zero.operations) == [
        ("test", f"{place}/0/group", ""),
        ("test", f"{place}/0/kind", "Service"),
        ("test", f"{place}/0/namespace", None),
        ("test", f"{place}/0/name", "podinfo-primary"),
        ("test", f"{place}/0/port", 80),
        ("test", f"{place}/1/group", ""),
        ("test", f"{place}/1/kind", "Service"),
        ("test", f"{place}/1/namespace", None),
        ("test", f"{place}/1/name", "podinfo-canary"),
        ("test", f"{place}/1/port", 80),
        ("add", f"{place}/0/weight", 100),
        ("add", f"{place}/1/weight", 0),
    ]
    assert view.zero.changes == (WeightChange(RouteRef(kind, "test", "podinfo"), "rules[0]", 15.0, 0.0),)
    assert view.zero.originals == ()


STICKY = {"sessionPersistence": {"type": "Cookie"}}
ZEROED: dict[str, tuple[CanaryBackends, list[Json], list[Json]]] = {
    "a sum of 85": (
        FLAGGER,
        [rule(to("podinfo-primary", 800), to("podinfo-canary", 51))],
        [rule(to("podinfo-primary", 851), to("podinfo-canary", 0))],
    ),
    "absent weights": (
        FLAGGER,
        [rule(to("podinfo-primary"), to("podinfo-canary"))],
        [rule(to("podinfo-primary", 2), to("podinfo-canary", 0))],
    ),
    "the maximum weight": (
        FLAGGER,
        [rule(to("podinfo-primary", 1_000_000), to("podinfo-canary", 1_000_000))],
        [rule(to("podinfo-primary", 1_000_000), to("podinfo-canary", 0))],
    ),
    "a sum of 0": (
        FLAGGER,
        [rule(to("podinfo-primary", 0), to("podinfo-canary", 0)), rule(to("podinfo-canary", 0))],
        [rule(to("podinfo-primary", 0), to("podinfo-canary", 0)), rule(to("podinfo-canary", 0))],
    ),
    "a canary at 0": (
        FLAGGER,
        [rule(to("podinfo-primary", 9), to("podinfo-canary", 0)), rule(to("legacy"), to("podinfo-canary", 0))],
        [rule(to("podinfo-primary", 9), to("podinfo-canary", 0)), rule(to("legacy"), to("podinfo-canary", 0))],
    ),
    "two stable backends": (
        FLAGGER,
        [rule(to("podinfo-primary", 20), to("podinfo-primary", 70, port=81), to("podinfo-canary", 10))],
        [rule(to("podinfo-primary", 20), to("podinfo-primary", 80, port=81), to("podinfo-canary", 0))],
    ),
    "a backend of another owner": (
        FLAGGER,
        [rule(to("podinfo-primary", 50), to("podinfo-canary", 10), to("legacy"))],
        [rule(to("podinfo-primary", 60), to("podinfo-canary", 0), to("legacy"))],
    ),
    "an opt-in rule with filters": (
        FLAGGER,
        [rule(to("podinfo-canary", 7, filters=[HEADERS]), matches=EMPLOYEES, timeouts={"request": "5s"}, x={"y": 1})],
        [rule(to("podinfo-primary", 7, filters=[HEADERS]), matches=EMPLOYEES, timeouts={"request": "5s"}, x={"y": 1})],
    ),
    "a canary beside another owner": (
        FLAGGER,
        [rule(to("podinfo-canary", 10), to("legacy", 90))],
        [rule(to("podinfo-primary", 10), to("legacy", 90))],
    ),
    "two canary backends without stable": (
        FLAGGER,
        [rule(to("podinfo-canary", 0), to("podinfo-canary", 10, port=81))],
        [rule(to("podinfo-primary", 0), to("podinfo-primary", 10, port=81))],
    ),
    "the port of the canary": (
        FLAGGER,
        [rule(to("podinfo-canary", port=9898))],
        [rule(to("podinfo-primary", port=9898))],
    ),
    "another port of stable in the object": (
        FLAGGER,
        [rule(to("podinfo-canary", port=9898), matches=EMPLOYEES), rule(to("podinfo-primary", port=8080))],
        [rule(to("podinfo-primary", port=8080), matches=EMPLOYEES), rule(to("podinfo-primary", port=8080))],
    ),
    "several ports of stable": (
        FLAGGER,
        [
            rule(to("podinfo-canary", port=9898), matches=EMPLOYEES),
            rule(to("podinfo-primary", port=8080), to("podinfo-primary", port=9898)),
        ],
        [
            rule(to("podinfo-primary", port=9898), matches=EMPLOYEES),
            rule(to("podinfo-primary", port=8080), to("podinfo-primary", port=9898)),
        ],
    ),
    "Services with different names": (
        NAMED,
        [rule(to("web-v2"), matches=EMPLOYEES), rule(to("web-v1", 60), to("web-v2", 40))],
        [rule(to("web-v1"), matches=EMPLOYEES), rule(to("web-v1", 100), to("web-v2", 0))],
    ),
    "persistent sessions": (
        FLAGGER,
        [
            rule(to("podinfo-primary", 95), to("podinfo-canary", 5), **STICKY),
            rule(to("podinfo-primary", 100), to("podinfo-canary", 0), **STICKY),
        ],
        [
            rule(to("podinfo-primary", 95), to("podinfo-primary", 5), **STICKY),
            rule(to("podinfo-primary", 100), to("podinfo-primary", 0), **STICKY),
        ],
    ),
    "several mirrors": (
        FLAGGER,
        [
            rule(
                to("podinfo-primary"),
                filters=[
                    mirror("podinfo-canary"),
                    mirror("audit"),
                    HEADERS,
                    mirror("podinfo-canary", percent=1),
                    mirror("podinfo-canary", fraction={"numerator": 1, "denominator": 1000}),
                    mirror("podinfo-canary", percent=0),
                ],
            )
        ],
        [rule(to("podinfo-primary"), filters=[mirror("audit"), HEADERS, mirror("podinfo-canary", percent=0)])],
    ),
    "mirrors of backends": (
        FLAGGER,
        [
            rule(
                to("podinfo-primary", 0, filters=[mirror("podinfo-canary"), HEADERS]),
                to("podinfo-canary", 5, filters=[mirror("podinfo-canary", percent=50)]),
            )
        ],
        [rule(to("podinfo-primary", 5, filters=[HEADERS]), to("podinfo-canary", 0, filters=[]))],
    ),
    "redirects": (
        FLAGGER,
        [{"filters": [{"type": "RequestRedirect", "requestRedirect": {"scheme": "https"}}]}],
        [{"filters": [{"type": "RequestRedirect", "requestRedirect": {"scheme": "https"}}]}],
    ),
    "backends that are not Services": (
        FLAGGER,
        [
            rule(to("podinfo-canary", group="multicluster.x-k8s.io", kind="ServiceImport")),
            rule(to("podinfo-canary", kind="Backend"), to("podinfo-canary", group="x.io")),
            rule(to("podinfo-primary", 5, kind="Backend", group="x.io"), to("podinfo-canary", 5)),
        ],
        [
            rule(to("podinfo-canary", group="multicluster.x-k8s.io", kind="ServiceImport")),
            rule(to("podinfo-canary", kind="Backend"), to("podinfo-canary", group="x.io")),
            rule(to("podinfo-primary", 5, kind="Backend", group="x.io"), to("podinfo-primary", 5)),
        ],
    ),
    "a Service in another namespace": (
        FLAGGER,
        [rule(to("podinfo-primary", 50), to("podinfo-canary", 50, namespace="other"))],
        [rule(to("podinfo-primary", 50), to("podinfo-canary", 50, namespace="other"))],
    ),
    "a shared Service": (
        dataclasses.replace(FLAGGER, stable=FLAGGER.stable | {Backend("test", "podinfo")}),
        [rule(to("podinfo-canary"))],
        [rule(to("podinfo-primary"))],
    ),
}


@every_kind
@pytest.mark.parametrize("case", ZEROED)
def test_zero(case: str, kind: str) -> None:
    backends, before, after = ZEROED[case]
    document = route(*copy.deepcopy(before), kind=kind)

    assert route(*after, kind=kind) == set_to_zero(document, backends)
    assert route(*before, kind=kind) == document
    assert seen(route(*after, kind=kind), backends).zero is None


def test_a_route_in_another_namespace() -> None:
    document = route(
        rule(to("podinfo-canary", namespace="test"), matches=EMPLOYEES), rule(to("podinfo-canary")), namespace="infra"
    )

    expected = route(
        rule(to("podinfo-primary", namespace="test"), matches=EMPLOYEES), rule(to("podinfo-canary")), namespace="infra"
    )
    assert expected == set_to_zero(document)


def test_the_reference_to_a_stable_service_in_another_namespace() -> None:
    backends = dataclasses.replace(NAMED, stable=frozenset({Backend("prod", "web-v1")}))

    assert route(rule(to("web-v1", namespace="prod"))) == set_to_zero(route(rule(to("web-v2"))), backends)


def test_the_opt_in_rule_of_the_example_is_set_to_zero_and_restored() -> None:
    document = yaml.safe_load(EXAMPLE.read_text("utf-8"))
    read = parse(document)
    backends = infer_backends(read)
    assert backends is not None
    employee = {"host": "internal.summit.internal", "path": "/cart", "headers": {"x-summit-employee": "true"}}
    anybody = {**employee, "headers": {}}
    canary, stable = (("", "Service", "shop", f"summit-server-{role}") for role in ("canary", "primary"))
    assert gateway_api_evaluator.answer([document], employee) == {canary: ALL}

    patch = routes.inspect(read, backends).zero
    assert patch is not None
    after = istio_evaluator.apply(document, patch.operations)

    assert gateway_api_evaluator.answer([after], employee) == {stable: ALL}
    assert (
        gateway_api_evaluator.answer([after], anybody)
        == gateway_api_evaluator.answer([document], anybody)
        == {stable: ALL}
    )
    assert document == istio_evaluator.apply(after, restore(parse(after), patch.originals, backends))


def test_several_routes_of_one_host_name_are_set_to_zero_separately() -> None:
    opt_in = route(rule(to("podinfo-canary"), matches=EMPLOYEES))
    split = route(rule(to("podinfo-primary", 95), to("podinfo-canary", 5)), name="split")
    narrow = route(
        rule(to("podinfo-canary", filters=[HEADERS]), matches=[{"path": {"type": "PathPrefix", "value": "/v2"}}]),
        name="narrow",
    )
    canary, stable = (("", "Service", "test", f"podinfo-{role}") for role in ("canary", "primary"))
    asked = [
        {"host": "app.example.com", "path": path, "headers": headers}
        for path in ("/", "/v2/x") for headers in ({}, {"x-summit-employee": "true"})
    ]  # fmt: skip
    before = [gateway_api_evaluator.answer([opt_in, split, narrow], one) or {} for one in asked]
    assert [float(one.get(canary, 0)) for one in before] == [0.05, 1, 1, 1]

    after = [
        gateway_api_evaluator.answer([set_to_zero(one) for one in (opt_in, split, narrow)], one) or {} for one in asked
    ]

    assert [(one.get(stable), one.get(canary, NONE)) for one in after] == [(ALL, NONE)] * 4


def test_weights_of_other_owners_are_tested() -> None:
    patch = seen(route(rule(to("podinfo-primary"), to("legacy", 40), to("podinfo-canary", 10)))).zero

    assert patch is not None
    weights = [one for one in written(patch.operations) if one[1].endswith("/weight")]
    assert weights == [
        ("test", "/spec/rules/0/backendRefs/0/weight", None),
        ("test", "/spec/rules/0/backendRefs/2/weight", 10),
        ("add", "/spec/rules/0/backendRefs/0/weight", 11),
        ("add", "/spec/rules/0/backendRefs/2/weight", 0),
    ]
    assert not [one for one in written(patch.operations) if "/backendRefs/1/" in one[1]]


@pytest.mark.parametrize("now", [as_flagger_writes(50), as_flagger_writes(100), as_flagger_writes(0)])
def test_a_weight_that_flagger_raises_after_the_read_becomes_zero(now: Json) -> None:
    patch = seen(route(as_flagger_writes(5))).zero

    assert patch is not None
    assert route(as_flagger_writes(0)) == istio_evaluator.apply(route(now), patch.operations)


@pytest.mark.parametrize(
    "now",
    [
        [rule(to("podinfo-canary", 5), to("podinfo-primary", 95))],
        [rule(to("podinfo-primary", 100))],
        [rule(to("podinfo-primary", 95), to("podinfo-canary", 5, port=81))],
        [rule(to("podinfo-primary", 95), to("podinfo-canary", 5, namespace="test"))],
        [rule(to("legacy")), rule(to("podinfo-primary", 95), to("podinfo-canary", 5))],
        [],
    ],
    ids=["swapped", "canary gone", "another port", "a namespace", "a rule before it", "no rules"],
)
def test_a_patch_for_changed_backends_fails(now: list[Json]) -> None:
    patch = seen(route(rule(to("podinfo-primary", 95), to("podinfo-canary", 5)))).zero

    assert patch is not None
    with pytest.raises(istio_evaluator.Conflict):
        istio_evaluator.apply(route(*now), patch.operations)


@pytest.mark.parametrize(
    ("said", "share"),
    [
        ({}, 1.0),
        ({"percent": 25}, 0.25),
        ({"percent": 0}, 0.0),
        ({"percent": "25"}, 1.0),
        ({"percent": -1}, 1.0),
        ({"percent": 101}, 1.0),
        ({"percent": True}, 1.0),
        ({"percent": None, "fraction": {"numerator": 5}}, 0.05),
        ({"fraction": {"numerator": 5, "denominator": 1000}}, 0.005),
        ({"fraction": {"numerator": 0, "denominator": 0}}, 1.0),
        ({"fraction": {"numerator": 5, "denominator": "x"}}, 1.0),
        ({"fraction": {}}, 1.0),
        ({"fraction": "half"}, 1.0),
        ({"percent": 5, "fraction": {"numerator": 50}}, 0.5),
    ],
)
def test_the_mirrored_fraction(said: Json, share: float) -> None:
    view = seen(route(rule(to("podinfo-primary"), filters=[mirror("podinfo-canary", **said)])))

    assert view.paths == (PathWeight("rules[0].filters[0]", share, weighted=False),)
    assert (view.zero is None) == (share == 0)


@pytest.mark.parametrize(("kind", "paths"), [("RequestMirror", 1), (None, 1), ("RequestHeaderModifier", 0)])
def test_only_filters_of_the_type_request_mirror_are_mirrors(kind: str | None, paths: int) -> None:
    one = {**mirror("podinfo-canary"), "type": kind}

    assert len(seen(route(rule(to("podinfo-primary"), filters=[one]))).paths) == paths


def test_a_canary_without_a_stable_backend_is_reported() -> None:
    backends = dataclasses.replace(FLAGGER, stable=frozenset())
    document = route(
        rule(to("podinfo-canary"), matches=EMPLOYEES),
        rule(to("legacy", 50), to("podinfo-canary", 50)),
        rule(to("legacy"), filters=[mirror("podinfo-canary")]),
        rule(to("legacy"), to("podinfo-canary", 0), **STICKY),
    )

    view = seen(document, backends)

    assert view.paths == (
        PathWeight("rules[0]", 1.0, weighted=False),
        PathWeight("rules[1]", 0.5, weighted=True),
        PathWeight("rules[2].filters[0]", 1.0, weighted=False),
        PathWeight("rules[3]", 0.0, weighted=True),
    )
    assert view.zero is not None
    assert [change.path for change in view.zero.changes] == ["rules[2].filters[0]"]
    assert not seen(set_to_zero(document, backends), backends).at_zero


def test_with_sessions_all_canaries_of_a_rule_are_replaced() -> None:
    backends = dataclasses.replace(
        FLAGGER,
        canary=FLAGGER.canary | {Backend("test", "lonely")},
        stable=FLAGGER.stable | {Backend("test", "web-primary")},
    )
    document = route(rule(to("lonely", 30), to("podinfo-canary", 30), **STICKY))

    assert route(rule(to("podinfo-primary", 30), to("podinfo-primary", 30), **STICKY)) == set_to_zero(
        document, backends
    )


def test_a_canary_without_a_replacement_gives_its_weight_to_a_replaced_one() -> None:
    backends = dataclasses.replace(
        FLAGGER,
        canary=FLAGGER.canary | {Backend("test", "lonely")},
        stable=FLAGGER.stable | {Backend("test", "web-primary")},
    )
    document = route(rule(to("lonely", 30), to("podinfo-canary", 30), to("legacy", 40)))

    assert route(rule(to("lonely", 0), to("podinfo-primary", 60), to("legacy", 40))) == set_to_zero(document, backends)


@pytest.mark.parametrize("weight", ["5", 5.0, -5, True, 1_000_001, [5], {"value": 5}])
def test_a_rule_with_an_unreadable_weight_counts_as_100_percent(weight: Any) -> None:
    view = seen(route(rule(to("podinfo-primary", 95), to("podinfo-canary", weight))))

    assert view.paths == (PathWeight("rules[0]", 1.0, weighted=True),)
    assert view.zero is None


def test_the_only_backend_with_an_unreadable_weight_is_replaced() -> None:
    expected = route(rule(to("podinfo-primary", weight="5")))  # type: ignore[arg-type]
    assert expected == set_to_zero(route(rule(to("podinfo-canary", weight="5"))))  # type: ignore[arg-type]


@pytest.mark.parametrize(
    "spec",
    [
        None,
        [],
        {"rules": None},
        {"rules": {"backendRefs": []}},
        {"rules": [None, 5, "x", []]},
        {"rules": [{}, {"backendRefs": None}, {"backendRefs": {}}, {"backendRefs": "podinfo-canary"}]},
        {"rules": [{"backendRefs": [None, 5, {}, {"name": None}, {"name": ["podinfo-canary"]}]}]},
        {"rules": [{"backendRefs": [{"name": "podinfo-canary", "kind": []}, {"name": "podinfo-canary", "group": {}}]}]},
        {"rules": [{"backendRefs": [{"name": "podinfo-canary", "namespace": 5}, {"name": "", "kind": "Service"}]}]},
        {"rules": [{"filters": [None, 5, {}, {"type": "RequestMirror"}, {"requestMirror": {"backendRef": None}}]}]},
        {"rules": [{"filters": [{"type": [], "requestMirror": {"backendRef": {"name": "podinfo-canary"}}}]}]},
        {"hostnames": [None, 5, ""], "parentRefs": [None, 5, {}, {"kind": "Service"}, {"kind": [], "name": "x"}]},
        {"hostnames": "x", "parentRefs": {"kind": "Service", "name": "podinfo"}},
    ],
)
def test_invalid_rules_have_no_path(spec: Any) -> None:
    document = {"kind": "HTTPRoute", "metadata": {"name": "podinfo", "namespace": "test"}, "spec": spec}
    read = parse(document)

    assert seen(document).paths == ()
    assert read.services == frozenset()
    assert read.hostnames == frozenset()
    assert infer_backends(read) is None
    assert routes.plan_weight(read, FLAGGER, 50) is None


def test_host_names_of_gateways_and_meshes() -> None:
    document = route()
    document["spec"] = {
        "hostnames": ["app.example.com", "*.example.com", "podinfo"],
        "parentRefs": [
            {"name": "public", "namespace": "infra"},
            {"group": "", "kind": "Service", "name": "podinfo", "port": 80},
            {"group": "", "kind": "Service", "name": "cart", "namespace": "shop"},
        ],
    }

    assert parse(document, cluster_domain="corp.internal").hostnames == {
        "app.example.com",
        "podinfo", "podinfo.test", "podinfo.test.svc", "podinfo.test.svc.corp.internal",
        "cart", "cart.shop", "cart.shop.svc", "cart.shop.svc.corp.internal",
    }  # fmt: skip


def test_the_providers_of_flagger() -> None:
    assert ROUTE_KINDS["HTTPRoute"].flagger_providers == {"gatewayapi:v1", "gatewayapi:v1beta1"}
    assert [str(one) for one in ROUTE_KINDS["HTTPRoute"].resources] == [
        "httproutes.gateway.networking.k8s.io/v1", "httproutes.gateway.networking.k8s.io/v1beta1",
    ]  # fmt: skip
    assert [str(one) for one in ROUTE_KINDS["GRPCRoute"].resources] == ["grpcroutes.gateway.networking.k8s.io/v1"]


# -- inferred backends


def claimed(document: Json) -> tuple[set[tuple[str, str]], set[tuple[str, str]]] | None:
    backends = infer_backends(parse(document))
    return None if backends is None else (set(whole_services(backends.canary)), set(whole_services(backends.stable)))


@pytest.mark.parametrize(
    ("names", "stable"),
    [
        (("podinfo-canary", "podinfo-primary"), {"podinfo-primary"}),
        (("podinfo-canary", "podinfo-stable", "podinfo"), {"podinfo-stable"}),
        (("podinfo-canary", "podinfo"), {"podinfo"}),
        (("podinfo-canary", "legacy"), set()),
        (("podinfo-canary",), set()),
    ],
)
def test_backends_are_inferred_from_names(names: tuple[str, ...], stable: set[str]) -> None:
    assert claimed(route(rule(*map(to, names)))) == ({("test", "podinfo-canary")}, {("test", one) for one in stable})


def test_names_without_a_canary() -> None:
    assert claimed(route(rule(to("podinfo"), to("legacy")))) is None
    assert claimed(route(rule(to("podinfo-canary", kind="Backend", group="x.io")))) is None


def test_a_canary_is_inferred_from_a_mirror() -> None:
    document = route(rule(to("podinfo"), filters=[mirror("podinfo-canary")]))
    assert claimed(document) == ({("test", "podinfo-canary")}, {("test", "podinfo")})


@pytest.mark.parametrize(
    ("canary", "stable", "found"),
    [
        ("web-v2", "web-v1", ({("test", "web-v2")}, {("test", "web-v1")})),
        ("web-v2.test", "web-v1.prod", ({("test", "web-v2")}, {("prod", "web-v1")})),
        ("web-v2.test.svc.cluster.local", "", ({("test", "web-v2")}, {("test", "web-v1")})),
        ("web-v9", "", ({("test", "web-v9")}, set())),
        ("web.example.com", "web-v1", None),
    ],
)
def test_annotations_have_priority_over_names(canary: str, stable: str, found: Any) -> None:
    said = {"pullback.dev/canary": canary, **({"pullback.dev/stable": stable} if stable else {})}
    assert claimed(route(rule(to("web-v2"), to("web-v1")), annotations=said)) == found


def test_an_annotated_subset_is_part_of_the_backends() -> None:
    """``pullback doctor`` reports that no rule sends requests to it."""
    annotations = {"pullback.dev/canary": "web-v2/canary", "pullback.dev/stable": "web-v1"}
    document = route(rule(to("web-v2"), to("web-v1")), annotations=annotations)
    backends = infer_backends(parse(document))
    assert backends is not None
    assert backends.canary == {Backend("test", "web-v2", "canary")}
    assert backends.stable == {Backend("test", "web-v1")}
    assert seen(document, backends).paths == ()


def test_an_annotated_canary_without_requests() -> None:
    said = {"pullback.dev/canary": "web-v2", "pullback.dev/stable": "web-v1"}
    document = route(rule(to("web-v2")), annotations=said)
    assert claimed(set_to_zero(document, NAMED)) == claimed(document) == ({("test", "web-v2")}, {("test", "web-v1")})


# -- weights


def steered(document: Json, percent: float) -> Json:
    patch = routes.plan_weight(parse(document), FLAGGER, percent)
    return istio_evaluator.apply(document, patch.operations if patch else ())


def test_plan_weight_changes_only_weights_of_canary_and_stable() -> None:
    document = route(
        rule(to("podinfo-canary"), matches=EMPLOYEES),
        rule(to("podinfo-primary"), to("podinfo-canary", 0), to("legacy", 7)),
        rule(to("podinfo-primary", 500), to("podinfo-canary", 500)),
    )

    expected = route(
        rule(to("podinfo-canary"), matches=EMPLOYEES),
        rule(to("podinfo-primary", 75), to("podinfo-canary", 25), to("legacy", 7)),
        rule(to("podinfo-primary", 750), to("podinfo-canary", 250)),
    )
    assert expected == steered(document, 25)


def test_plan_weight_tests_all_backends_and_weights() -> None:
    document = route(rule(to("podinfo-primary", 95), to("podinfo-canary", 5), to("legacy")))
    patch = routes.plan_weight(parse(document), FLAGGER, 25)
    assert patch is not None
    for moved in (("podinfo-canary", 0), ("podinfo-primary", 90), ("legacy", 1)):
        now = copy.deepcopy(document)
        next(one for one in now["spec"]["rules"][0]["backendRefs"] if one["name"] == moved[0])["weight"] = moved[1]
        with pytest.raises(istio_evaluator.Conflict):
            istio_evaluator.apply(now, patch.operations)


@pytest.mark.parametrize("weights", [("x", 5), (1_000_000, 1_000_000)])
def test_plan_weight_without_valid_weights(weights: Any) -> None:
    stable, canary = weights
    document = route(rule(to("podinfo-primary", stable), to("podinfo-canary", canary)))
    assert document == steered(document, 5)


# -- restore


BEFORE = [
    rule(
        to("podinfo-canary", 100, filters=[HEADERS, mirror("podinfo-canary")]),
        matches=EMPLOYEES, name="opt-in", filters=[mirror("audit"), mirror("podinfo-canary", percent=5)],
    ),
    rule(to("podinfo-primary"), filters=[mirror("podinfo-canary")]),
]  # fmt: skip


def originals_of(*rules: Json) -> tuple[OriginalValue, ...]:
    patch = seen(route(*rules)).zero
    assert patch is not None
    return patch.originals


def restored(now: Json, originals: Sequence[OriginalValue], backends: CanaryBackends = FLAGGER) -> Json:
    return istio_evaluator.apply(now, restore(parse(now), originals, backends))


def test_restore_returns_the_original_object() -> None:
    document = route(*BEFORE)
    after = set_to_zero(document)

    assert document != after
    assert document == restored(after, originals_of(*BEFORE))
    assert restore(parse(document), originals_of(*BEFORE), FLAGGER) == ()


def test_the_patch_of_a_restore() -> None:
    before = rule(to("podinfo-canary", port=9898), matches=EMPLOYEES), rule(to("podinfo-primary", port=8080))

    assert written(restore(parse(set_to_zero(route(*before))), originals_of(*before), FLAGGER)) == [
        ("test", "/spec/rules/0/backendRefs/0/group", None),
        ("test", "/spec/rules/0/backendRefs/0/kind", None),
        ("test", "/spec/rules/0/backendRefs/0/namespace", None),
        ("test", "/spec/rules/0/backendRefs/0/name", "podinfo-primary"),
        ("test", "/spec/rules/0/backendRefs/0/port", 8080),
        ("test", "/spec/rules/0/matches", EMPLOYEES),
        ("add", "/spec/rules/0/backendRefs/0/name", "podinfo-canary"),
        ("add", "/spec/rules/0/backendRefs/0/port", 9898),
    ]


def test_restore_removes_an_added_namespace() -> None:
    backends = dataclasses.replace(NAMED, stable=frozenset({Backend("prod", "web-v1")}))
    document = route(rule(to("web-v2")))
    patch = seen(document, backends).zero
    assert patch is not None

    assert document == restored(istio_evaluator.apply(document, patch.operations), patch.originals, backends)


def test_restore_finds_a_moved_rule_by_its_name() -> None:
    zero = set_to_zero(route(*BEFORE))["spec"]["rules"]
    redirect = {"filters": [{"type": "RequestRedirect", "requestRedirect": {"scheme": "https"}}]}

    after = restored(route(redirect, zero[0]), originals_of(*BEFORE))

    assert route(redirect, BEFORE[0]) == after


def test_restore_does_not_change_another_rule_at_the_same_position() -> None:
    everybody = rule(to("podinfo-primary"))
    originals = originals_of(rule(to("podinfo-canary"), matches=EMPLOYEES), everybody)

    assert route(everybody) == restored(route(everybody), originals)


@pytest.mark.parametrize(
    "now",
    [
        [rule(to("legacy", filters=[]), matches=EMPLOYEES, name="opt-in")],
        [rule(matches=EMPLOYEES, name="opt-in")],
        [rule(to("podinfo-primary", port=81, filters=[]), matches=EMPLOYEES, name="opt-in")],
        [rule(to("podinfo-primary", filters=[]), matches=[{"path": {"value": "/"}}], name="opt-in")],
        [],
    ],
    ids=["re-pointed since", "emptied", "another port", "serves others now", "deleted"],
)
def test_restore_does_not_replace_later_changes(now: list[Json]) -> None:
    originals = [one for one in originals_of(*BEFORE) if one.field != "filters"]
    assert {one.field for one in originals} == {"backend", "backendRefs[0].filters"}
    assert route(*now) == restored(route(*now), originals)


@pytest.mark.parametrize(
    ("now", "expected"),
    [
        ([to("podinfo-primary", 95), to("podinfo-primary", 5)], [to("podinfo-primary", 100), to("podinfo-canary", 0)]),
        ([to("podinfo-primary", 5), to("podinfo-primary", 95)], [to("podinfo-primary", 100), to("podinfo-canary", 0)]),
        ([to("podinfo-primary", 0), to("podinfo-primary", 0)], [to("podinfo-primary", 0), to("podinfo-canary", 0)]),
        ([to("podinfo-primary", 95), to("podinfo-primary", "x")], None),  # type: ignore[arg-type]
        ([to("legacy", 95), to("podinfo-primary", 5)], None),
    ],
    ids=["unchanged", "exchanged", "without requests", "unreadable", "beside others"],
)
def test_a_restored_canary_gets_weight_zero_in_a_shared_rule(now: list[Json], expected: list[Json] | None) -> None:
    before = rule(to("podinfo-primary", 95), to("podinfo-canary", 5), **STICKY)

    after = restored(route(rule(*now, **STICKY)), originals_of(before))

    assert route(rule(*(expected or now), **STICKY)) == after


def test_a_canary_is_not_restored_if_the_other_backends_were_removed() -> None:
    shared = rule(to("podinfo-canary", 5), to("podinfo-primary", 95), **STICKY)
    without_duplicates = route(rule(to("podinfo-primary", 100), **STICKY))

    assert without_duplicates == restored(without_duplicates, originals_of(shared))


def test_null_is_an_absent_field() -> None:
    document = route(rule(to("podinfo-canary", namespace=None, group=None), to("podinfo-primary", weight=None)))
    patch = seen(document).zero
    assert patch is not None
    after = istio_evaluator.apply(document, patch.operations)
    assert [one.get("weight") for one in after["spec"]["rules"][0]["backendRefs"]] == [0, 2]


def test_restore_ignores_values_of_other_objects() -> None:
    other = RouteRef("HTTPRoute", "test", "another")
    originals = [dataclasses.replace(original, route=other) for original in originals_of(*BEFORE)]
    zero = set_to_zero(route(*BEFORE))

    assert zero == restored(zero, originals)


def test_restore_creates_a_missing_list_of_filters() -> None:
    document = route(rule(to("podinfo-primary"), filters=[mirror("podinfo-canary"), mirror("podinfo-canary")]))
    patch = seen(document).zero
    assert patch is not None

    assert document == restored(route(rule(to("podinfo-primary"))), patch.originals)
    assert document == restored(route(rule(to("podinfo-primary"), filters=[])), (*patch.originals, *patch.originals))


def test_restore_does_not_repeat_a_mirror() -> None:
    document = route(rule(to("podinfo-primary"), filters=[mirror("podinfo-canary")]))

    assert document == restored(document, originals_of(*document["spec"]["rules"]))


def test_restore_selects_rules_with_the_same_name_by_position() -> None:
    namesakes = [rule(to("podinfo-primary"), name="web"), rule(to("podinfo-canary"), name="web")]

    assert route(*namesakes) == restored(set_to_zero(route(*namesakes)), originals_of(*namesakes))
