"""Patches for typical VirtualServices: zero, weights and restore."""

import copy
import dataclasses
from collections.abc import Sequence
from typing import Any

import pytest

from daemon.model.route import (
    Backend,
    CanaryBackends,
    OriginalValue,
    PatchOperation,
    PathWeight,
    Route,
    RouteRef,
    RouteStatus,
    WeightChange,
)
from daemon.traffic.routing import routes
from tests.support.builders.backends import canary_backends, parse, restore
from tests.support.traffic import istio_evaluator

Json = dict[str, Any]

FLAGGER = canary_backends(
    namespace="test",
    canary_services=frozenset({("test", "podinfo-canary")}),
    stable_services=frozenset({("test", "podinfo-primary")}),
    shared_services=frozenset({("test", "podinfo")}),
)
SUBSETS = canary_backends(
    namespace="test",
    canary_services=frozenset(),
    stable_services=frozenset(),
    shared_services=frozenset({("test", "summit-server")}),
)
NAMED = canary_backends(
    namespace="test",
    canary_services=frozenset({("test", "web-v2")}),
    stable_services=frozenset({("test", "web-v1")}),
    shared_services=frozenset(),
)
OPT_IN = [{"headers": {"x-canary": {"exact": "true"}}}]


def to(host: str, weight: int | None = None, subset: str | None = None, **more: Any) -> Json:
    """One destination of a rule."""
    destination: Json = {"host": host} if subset is None else {"host": host, "subset": subset}
    if "port" in more:
        destination["port"] = {"number": more.pop("port")}
    entry: Json = {"destination": destination, **more}
    return entry if weight is None else {**entry, "weight": weight}


def rule(*route: Json, **more: Any) -> Json:
    return {**more, "route": list(route)}


def vs(spec: Json, namespace: str = "test", **metadata: Any) -> Json:
    return {
        "apiVersion": "networking.istio.io/v1",
        "kind": "VirtualService",
        "metadata": {
            "name": "podinfo",
            "namespace": namespace,
            "resourceVersion": "40991",
            "generation": 2,
            **metadata,
        },
        "spec": spec,
    }


def http(*rules: Json) -> Json:
    return {"hosts": ["podinfo"], "http": list(rules)}


def seen(document: Json, backends: CanaryBackends = FLAGGER) -> RouteStatus:
    return routes.inspect(parse(document), backends)


def set_to_zero(document: Json, backends: CanaryBackends = FLAGGER) -> Json:
    patch = seen(document, backends).zero
    return istio_evaluator.apply(document, patch.operations if patch else ())


def written(operations: Sequence[PatchOperation]) -> list[tuple[str, str, Any]]:
    return [(operation.op, operation.path, operation.value) for operation in operations]


AT_5 = http(rule(to("podinfo-primary", 95), to("podinfo-canary", 5)))


def test_the_patch_for_a_route_of_flagger() -> None:
    view = seen(vs(AT_5))

    ref = RouteRef("VirtualService", "test", "podinfo")
    assert view.paths == (PathWeight("http[0]", 0.05, weighted=True),)
    assert view.weight == 5.0
    assert view.zero is not None
    assert written(view.zero.operations) == [
        ("test", "/spec/http/0/route/0/destination", {"host": "podinfo-primary"}),
        ("test", "/spec/http/0/route/1/destination", {"host": "podinfo-canary"}),
        ("replace", "/spec/http/0/route/0/weight", 100),
        ("replace", "/spec/http/0/route/1/weight", 0),
    ]
    assert view.zero.changes == (WeightChange(ref, "http[0]", 5.0, 0.0),)
    assert view.zero.originals == ()


ZEROED: dict[str, tuple[CanaryBackends, Json, Json]] = {
    "a sum of 85": (
        FLAGGER,
        http(rule(to("podinfo-primary", 80), to("podinfo-canary", 5))),
        http(rule(to("podinfo-primary", 85), to("podinfo-canary", 0))),
    ),
    "a sum of 0": (
        FLAGGER,
        http(rule(to("podinfo-primary", 0), to("podinfo-canary", 0))),
        http(rule(to("podinfo-primary", 100), to("podinfo-canary", 0))),
    ),
    "absent weights": (
        FLAGGER,
        http(rule(to("podinfo-primary"), to("podinfo-canary"))),
        http(rule(to("podinfo-primary", 100), to("podinfo-canary", 0))),
    ),
    "an absent stable weight": (
        FLAGGER,
        http(rule(to("podinfo-canary", 100), to("podinfo-primary"))),
        http(rule(to("podinfo-canary", 0), to("podinfo-primary", 100))),
    ),
    "a canary at 0 beside stable": (
        FLAGGER,
        http(rule(to("podinfo-primary", 100), to("podinfo-canary", 0))),
        http(rule(to("podinfo-primary", 100), to("podinfo-canary", 0))),
    ),
    "two stable destinations": (
        FLAGGER,
        http(rule(to("podinfo-primary", 20), to("podinfo-primary", 70, port=81), to("podinfo-canary", 10))),
        http(rule(to("podinfo-primary", 20), to("podinfo-primary", 80, port=81), to("podinfo-canary", 0))),
    ),
    "a destination of another owner": (
        FLAGGER,
        http(rule(to("podinfo-primary", 50), to("podinfo-canary", 10), to("legacy", 40))),
        http(rule(to("podinfo-primary", 60), to("podinfo-canary", 0), to("legacy", 40))),
    ),
    "two canary destinations": (
        FLAGGER,
        http(rule(to("podinfo-canary", 5, "a"), to("podinfo-primary", 90), to("podinfo-canary", 5, "b"))),
        http(rule(to("podinfo-canary", 0, "a"), to("podinfo-primary", 100), to("podinfo-canary", 0, "b"))),
    ),
    "an opt-in rule and a weighted rule": (
        SUBSETS,
        http(
            rule(to("summit-server", 100, "canary"), match=OPT_IN),
            rule(to("summit-server", 95, "stable"), to("summit-server", 5, "canary")),
        ),
        http(
            rule(to("summit-server", 100, "stable"), match=OPT_IN),
            rule(to("summit-server", 100, "stable"), to("summit-server", 0, "canary")),
        ),
    ),
    "an opt-in object without a weight": (
        SUBSETS,
        http(
            rule(to("summit-server", None, "canary"), match=OPT_IN),
            rule(to("summit-server", None, "stable")),
        ),
        http(
            rule(to("summit-server", None, "stable"), match=OPT_IN),
            rule(to("summit-server", None, "stable")),
        ),
    ),
    "the only destination with weight 0": (
        FLAGGER,
        http(rule(to("podinfo-canary", 0))),
        http(rule(to("podinfo-primary", 0))),
    ),
    "a replaced destination keeps other fields": (
        FLAGGER,
        http(rule(to("podinfo-canary", None, None, port=9898, headers={"x": 1}), timeout="5s", x={"y": 1})),
        http(rule(to("podinfo-primary", None, None, port=9898, headers={"x": 1}), timeout="5s", x={"y": 1})),
    ),
    "a canary beside another owner": (
        FLAGGER,
        http(rule(to("podinfo-canary", 10), to("legacy", 90))),
        http(rule(to("podinfo-primary", 10), to("legacy", 90))),
    ),
    "a canary beside another owner, with a sum of 0": (
        FLAGGER,
        http(rule(to("podinfo-canary", 0), to("legacy", 0))),
        http(rule(to("podinfo-primary", 100), to("legacy", 0))),
    ),
    "a full host name": (
        FLAGGER,
        http(rule(to("podinfo-canary.test.svc.cluster.local"))),
        http(rule(to("podinfo-primary.test.svc.cluster.local"))),
    ),
    "a host name with a namespace": (
        FLAGGER,
        http(rule(to("podinfo-canary.test")), rule(to("podinfo-canary.test.svc"))),
        http(rule(to("podinfo-primary.test")), rule(to("podinfo-primary.test.svc"))),
    ),
    "a canary subset and a stable Service": (
        FLAGGER,
        http(rule(to("podinfo-canary", None, "v2"))),
        http(rule(to("podinfo-primary"))),
    ),
    "a stable destination in another rule": (
        FLAGGER,
        http(
            rule(to("podinfo-canary"), match=OPT_IN),
            rule(to("podinfo-primary.test.svc.cluster.local", None, "v1")),
        ),
        http(
            rule(to("podinfo-primary.test.svc.cluster.local", None, "v1"), match=OPT_IN),
            rule(to("podinfo-primary.test.svc.cluster.local", None, "v1")),
        ),
    ),
    "a stable subset in another rule": (
        SUBSETS,
        http(
            rule(to("summit-server", None, "canary"), match=OPT_IN),
            rule(to("summit-server", None, "primary")),
        ),
        http(
            rule(to("summit-server", None, "primary"), match=OPT_IN),
            rule(to("summit-server", None, "primary")),
        ),
    ),
    "several stable subsets": (
        SUBSETS,
        http(
            rule(to("summit-server", None, "eu-canary"), match=OPT_IN),
            rule(to("summit-server", 50, "us-stable"), to("summit-server", 50, "eu-stable")),
        ),
        http(
            rule(to("summit-server", None, "eu-stable"), match=OPT_IN),
            rule(to("summit-server", 50, "us-stable"), to("summit-server", 50, "eu-stable")),
        ),
    ),
    "a canary subset without a known stable subset": (
        SUBSETS,
        http(rule(to("summit-server", None, "canary")), rule(to("summit-server", None, "eu-canary"))),
        http(rule(to("summit-server", None, "stable")), rule(to("summit-server", None, "eu-stable"))),
    ),
    "a canary subset of the Service of Flagger": (
        FLAGGER,
        http(rule(to("podinfo", None, "canary"))),
        http(rule(to("podinfo-primary"))),
    ),
    "Services with different names": (
        NAMED,
        http(rule(to("web-v2")), rule(to("web-v1", 60), to("web-v2", 40))),
        http(rule(to("web-v1")), rule(to("web-v1", 100), to("web-v2", 0))),
    ),
    "a mirror with a percentage": (
        FLAGGER,
        http(rule(to("podinfo-primary"), mirror={"host": "podinfo-canary"}, mirrorPercentage={"value": 10.0})),
        http(rule(to("podinfo-primary"), mirrorPercentage={"value": 10.0})),
    ),
    "several mirrors": (
        FLAGGER,
        http(
            rule(
                to("podinfo-primary"),
                mirrors=[
                    {"destination": {"host": "podinfo-canary"}, "percentage": {"value": 1}},
                    {"destination": {"host": "audit"}},
                    {"destination": {"host": "podinfo-canary", "subset": "b"}},
                    {"destination": {"host": "podinfo-canary"}, "percentage": {"value": 0}},
                ],
            )
        ),
        http(
            rule(
                to("podinfo-primary"),
                mirrors=[
                    {"destination": {"host": "audit"}},
                    {"destination": {"host": "podinfo-canary"}, "percentage": {"value": 0}},
                ],
            )
        ),
    ),
    "TCP and TLS rules": (
        FLAGGER,
        {
            "hosts": ["podinfo"],
            "tcp": [rule(to("podinfo-primary", 70), to("podinfo-canary", 30))],
            "tls": [rule(to("podinfo-canary"), match=[{"sniHosts": ["podinfo"]}])],
        },
        {
            "hosts": ["podinfo"],
            "tcp": [rule(to("podinfo-primary", 100), to("podinfo-canary", 0))],
            "tls": [rule(to("podinfo-primary"), match=[{"sniHosts": ["podinfo"]}])],
        },
    ),
    "redirects, direct responses and delegates": (
        FLAGGER,
        http({"redirect": {"uri": "/"}}, {"directResponse": {"status": 503}}, {"delegate": {"name": "x"}}),
        http({"redirect": {"uri": "/"}}, {"directResponse": {"status": 503}}, {"delegate": {"name": "x"}}),
    ),
    "a Service in another namespace": (
        FLAGGER,
        http(rule(to("podinfo-primary", 50), to("podinfo-canary.other", 50)), rule(to("podinfo-canary.other"))),
        http(rule(to("podinfo-primary", 50), to("podinfo-canary.other", 50)), rule(to("podinfo-canary.other"))),
    ),
    "a Service in another cluster domain": (
        FLAGGER,
        http(rule(to("podinfo-canary.test.svc.elsewhere.org"))),
        http(rule(to("podinfo-canary.test.svc.elsewhere.org"))),
    ),
    "a subset with a similar name": (
        SUBSETS,
        http(rule(to("summit-server", None, "canary-v7"))),
        http(rule(to("summit-server", None, "canary-v7"))),
    ),
}


@pytest.mark.parametrize("case", ZEROED)
def test_zero(case: str) -> None:
    backends, before, after = ZEROED[case]
    document = vs(copy.deepcopy(before))

    assert vs(after) == set_to_zero(document, backends)
    assert vs(before) == document
    assert seen(vs(after), backends).zero is None


def test_a_route_in_another_namespace() -> None:
    document = vs(http(rule(to("podinfo-canary.test.svc.cluster.local")), rule(to("podinfo-canary"))), namespace="mesh")

    expected = http(rule(to("podinfo-primary.test.svc.cluster.local")), rule(to("podinfo-canary")))
    assert vs(expected, namespace="mesh") == set_to_zero(document)


def test_the_host_of_a_stable_service_in_another_namespace_is_full() -> None:
    backends = dataclasses.replace(NAMED, stable=frozenset({Backend("prod", "web-v1")}))

    after = set_to_zero(vs(http(rule(to("web-v2")))), backends)

    assert vs(http(rule(to("web-v1.prod.svc.cluster.local")))) == after


def test_a_stable_service_in_another_namespace_is_no_replacement() -> None:
    both = FLAGGER.stable | {Backend("prod", "podinfo-primary")}
    backends = dataclasses.replace(FLAGGER, stable=both)
    named_there = rule(to("podinfo-primary.prod"))

    after = set_to_zero(vs(http(rule(to("podinfo-canary"), match=OPT_IN), named_there)), backends)

    assert vs(http(rule(to("podinfo-primary"), match=OPT_IN), named_there)) == after


def test_a_shared_service_is_no_replacement() -> None:
    both = FLAGGER.stable | {Backend("test", "podinfo")}
    backends = dataclasses.replace(FLAGGER, stable=both)

    after = set_to_zero(vs(http(rule(to("podinfo-canary")), rule(to("podinfo", None, "canary")))), backends)

    assert vs(http(rule(to("podinfo-primary")), rule(to("podinfo-primary")))) == after


def test_another_cluster_domain() -> None:
    document = vs(http(rule(to("podinfo-canary.test.svc.corp.internal"))))
    patch = routes.inspect(parse(document, cluster_domain="corp.internal"), FLAGGER).zero
    assert patch is not None

    after = istio_evaluator.apply(document, patch.operations)

    assert vs(http(rule(to("podinfo-primary.test.svc.corp.internal")))) == after


def test_a_route_and_its_delegate_are_set_to_zero_separately() -> None:
    root = vs(http({"delegate": {"name": "inner", "namespace": "test"}}))
    inner = vs({"http": [rule(to("podinfo-primary", 90), to("podinfo-canary", 10))]}, name="inner")

    assert seen(root).zero is None
    found = istio_evaluator.mesh_paths([root, set_to_zero(inner)])
    assert istio_evaluator.canary_shares(found, FLAGGER) == {"test/podinfo:http[0]>http[0]": 0}


def test_weights_of_other_owners_are_tested() -> None:
    patch = seen(vs(http(rule(to("podinfo-primary", 50), to("legacy", 40), to("podinfo-canary", 10))))).zero

    assert patch is not None
    assert written(patch.operations) == [
        ("test", "/spec/http/0/route/0/destination", {"host": "podinfo-primary"}),
        ("test", "/spec/http/0/route/0/weight", 50),
        ("test", "/spec/http/0/route/2/destination", {"host": "podinfo-canary"}),
        ("test", "/spec/http/0/route/2/weight", 10),
        ("replace", "/spec/http/0/route/0/weight", 60),
        ("replace", "/spec/http/0/route/2/weight", 0),
    ]


def test_a_canary_at_zero_beside_other_owners_is_not_written() -> None:
    route = rule(to("podinfo-primary", 50), to("legacy", 40), to("podinfo-canary", 0), to("podinfo-canary", 10))
    patch = seen(vs(http(route))).zero

    assert patch is not None
    assert [operation.path for operation in patch.operations if operation.op == "replace"] == [
        "/spec/http/0/route/0/weight",
        "/spec/http/0/route/3/weight",
    ]


def test_a_weight_that_flagger_raises_after_the_read_becomes_zero() -> None:
    patch = seen(vs(AT_5)).zero
    raised = vs(http(rule(to("podinfo-primary", 50), to("podinfo-canary", 50))))

    assert patch is not None
    after = istio_evaluator.apply(raised, patch.operations)
    assert vs(http(rule(to("podinfo-primary", 100), to("podinfo-canary", 0)))) == after


@pytest.mark.parametrize(
    "now",
    [
        http(rule(to("podinfo-canary", 5), to("podinfo-primary", 95))),
        http(rule(to("podinfo-primary", 100))),
        http(rule(to("podinfo-primary", 95), to("podinfo-canary", 5, port=81))),
        http(rule(to("legacy")), rule(to("podinfo-primary", 95), to("podinfo-canary", 5))),
        {"hosts": ["podinfo"]},
    ],
    ids=["swapped", "canary gone", "another port", "a rule before it", "no rules"],
)
def test_a_patch_for_changed_destinations_fails(now: Json) -> None:
    patch = seen(vs(AT_5)).zero

    assert patch is not None
    with pytest.raises(istio_evaluator.Conflict):
        istio_evaluator.apply(vs(now), patch.operations)


def test_mirrors_are_removed_from_last_to_first() -> None:
    mirrors = [{"destination": {"host": "podinfo-canary"}, "percentage": {"value": v}} for v in (1, 2)]
    view = seen(vs(http(rule(to("podinfo-primary"), mirrors=mirrors))))

    assert view.paths == (
        PathWeight("http[0].mirrors[0]", 0.01, weighted=False),
        PathWeight("http[0].mirrors[1]", 0.02, weighted=False),
    )
    assert view.zero is not None
    assert written(view.zero.operations) == [
        ("test", "/spec/http/0/mirrors/1", mirrors[1]),
        ("test", "/spec/http/0/mirrors/0", mirrors[0]),
        ("remove", "/spec/http/0/mirrors/1", None),
        ("remove", "/spec/http/0/mirrors/0", None),
    ]


@pytest.mark.parametrize(
    ("percentage", "share"),
    [
        ({}, 1.0),
        ({"mirrorPercentage": {"value": 25}}, 0.25),
        ({"mirrorPercentage": {}}, 0.0),
        ({"mirrorPercentage": {"value": "25"}}, 1.0),
        ({"mirrorPercentage": {"value": -1}}, 1.0),
        ({"mirrorPercentage": None, "mirrorPercent": 5}, 0.05),
        ({"mirror_percent": 5}, 0.05),
        ({"mirrorPercent": True}, 1.0),
        ({"mirrorPercentage": {"value": 50}, "mirror_percent": 0}, 0.5),
    ],
)
def test_the_mirrored_fraction(percentage: Json, share: float) -> None:
    document = vs(http(rule(to("podinfo-primary"), mirror={"host": "podinfo-canary"}, **percentage)))

    view = seen(document)

    assert view.paths == (PathWeight("http[0].mirror", share, weighted=False),)
    assert (view.zero is None) == (share == 0)


def test_a_canary_without_a_stable_backend_is_reported() -> None:
    backends = dataclasses.replace(FLAGGER, stable=frozenset())
    document = vs(
        http(
            rule(to("podinfo-canary"), match=OPT_IN),
            rule(to("legacy", 50), to("podinfo-canary", 50)),
            rule(to("legacy"), mirror={"host": "podinfo-canary"}),
        )
    )

    view = seen(document, backends)

    assert view.paths == (
        PathWeight("http[0]", 1.0, weighted=False),
        PathWeight("http[1]", 0.5, weighted=True),
        PathWeight("http[2].mirror", 1.0, weighted=False),
    )
    assert view.zero is not None
    assert [change.path for change in view.zero.changes] == ["http[2].mirror"]
    assert not seen(set_to_zero(document, backends), backends).at_zero


def test_a_canary_without_a_replacement_gives_its_weight_to_a_replaced_one() -> None:
    backends = dataclasses.replace(
        FLAGGER,
        canary=FLAGGER.canary | {Backend("test", "lonely")},
        stable=FLAGGER.stable | {Backend("test", "web-primary")},
    )
    document = vs(http(rule(to("lonely", 30), to("podinfo-canary", 30), to("legacy", 40))))

    after = set_to_zero(document, backends)

    assert vs(http(rule(to("lonely", 0), to("podinfo-primary", 60), to("legacy", 40)))) == after


@pytest.mark.parametrize("weight", ["5", 5.0, -5, True, 2**31, [5], {"value": 5}])
def test_a_rule_with_an_unreadable_weight_counts_as_100_percent(weight: Any) -> None:
    document = vs(http(rule(to("podinfo-primary", 95), to("podinfo-canary", weight))))

    view = seen(document)

    assert view.paths == (PathWeight("http[0]", 1.0, weighted=True),)
    assert view.zero is None


def test_the_only_destination_is_replaced_at_any_weight() -> None:
    document = vs(http(rule({"destination": {"host": "podinfo-canary"}, "weight": "5"})))

    expected = vs(http(rule({"destination": {"host": "podinfo-primary"}, "weight": "5"})))
    assert expected == set_to_zero(document)


@pytest.mark.parametrize(
    "spec",
    [
        None,
        [],
        {"http": None},
        {"http": {"route": []}},
        {"http": [None, 5, "x", []]},
        {"http": [{}, {"route": None}, {"route": {}}, {"route": "podinfo-canary"}, {"route": 5}]},
        {"http": [{"route": [None, 5, {}]}, {"route": [{"destination": None}]}]},
        {"http": [{"route": [{"destination": {}}, {"destination": {"host": None}}]}]},
        {"http": [{"mirror": None, "mirrors": None}, {"mirror": [], "mirrors": [None, {}, {"destination": 5}]}]},
        {"tcp": [{"mirror": {"host": "podinfo-canary"}}], "hosts": [None, 5, ""], "x": 1},
    ],
)
def test_invalid_rules_have_no_path(spec: Any) -> None:
    document = {"metadata": {"name": "podinfo", "namespace": "test"}, "spec": spec}
    route = parse(document, "VirtualService")

    assert routes.inspect(route, FLAGGER).paths == ()
    assert route.services == frozenset()
    assert route.hostnames == frozenset()


def test_all_services_of_the_object_are_known() -> None:
    spec = {
        "http": [
            rule(to("a"), to("b.other"), mirror={"host": "c.other.svc"}),
            rule(to("api.example.com"), mirrors=[{"destination": {"host": "d.other.svc.cluster.local"}}]),
        ],
        "tcp": [rule(to("e", 0))],
        "tls": [rule(to("f"))],
    }

    expected = {("test", "a"), ("other", "b"), ("other", "c"), ("other", "d"), ("test", "e"), ("test", "f")}
    assert expected == parse(vs(spec)).services


@pytest.mark.parametrize(
    ("host", "expected"),
    [
        ("podinfo", {"podinfo", "podinfo.test", "podinfo.test.svc", "podinfo.test.svc.cluster.local"}),
        ("podinfo.test", {"podinfo", "podinfo.test", "podinfo.test.svc", "podinfo.test.svc.cluster.local"}),
        (
            "podinfo.prod.svc.cluster.local",
            {"podinfo", "podinfo.prod", "podinfo.prod.svc", "podinfo.prod.svc.cluster.local"},
        ),
        ("example.com", {"example.com", "example.com.svc", "example.com.svc.cluster.local"}),
        ("api.summit.internal", {"api.summit.internal"}),
        ("*", set()),
        ("*.summit.internal", set()),
    ],
)
def test_host_names_in_every_spelling(host: str, expected: set[str]) -> None:
    route = parse(vs({"hosts": [host]}))

    assert expected == route.hostnames


def test_writers_are_sorted_by_time() -> None:
    fields = [
        {"manager": "kubectl", "time": "2026-11-23T07:10:00Z", "fieldsV1": {"f:spec": {}}},
        {"manager": "flagger", "time": "2026-11-23T07:16:16Z", "fieldsV1": {"f:metadata": {}, "f:spec": {}}},
        {"manager": "labeller", "time": "2026-11-23T07:20:00Z", "fieldsV1": {"f:metadata": {}}},
        {"manager": "kubectl", "time": "2026-11-23T07:11:00Z", "fieldsV1": {"f:spec": {}}},
        {"manager": "undated", "fieldsV1": {"f:spec": {}}},
    ]

    route = parse(vs(AT_5, managedFields=fields))

    expected = Route(
        ref=RouteRef("VirtualService", "test", "podinfo"),
        api_version="networking.istio.io/v1",
        resource_version="40991",
        generation=2,
        spec=AT_5,
        writers=("flagger", "kubectl", "undated"),
        names_subsets=True,
    )
    assert expected == dataclasses.replace(route, rules=(), services=frozenset(), hostnames=frozenset())
    assert seen(vs(AT_5, managedFields=fields)).writers == expected.writers


@pytest.mark.parametrize("fields", [None, {}, "x", [None, 5, {}], [{"manager": 5, "fieldsV1": {"f:spec": {}}}]])
def test_invalid_managed_fields(fields: Any) -> None:
    assert parse(vs(AT_5, managedFields=fields)).writers == ()


SEED = http(
    rule(to("summit-server", 100, "canary"), match=OPT_IN, name="opt-in", mirror={"host": "audit"}),
    rule(to("summit-server", None, "stable"), mirror={"host": "summit-server", "subset": "canary"}),
)


def restored(now: Json, originals: Sequence[OriginalValue], backends: CanaryBackends = SUBSETS) -> Json:
    document = vs(now)
    return istio_evaluator.apply(document, restore(parse(document), originals, backends))


def originals_of(spec: Json, backends: CanaryBackends = SUBSETS) -> tuple[OriginalValue, ...]:
    patch = seen(vs(spec), backends).zero
    assert patch is not None
    return patch.originals


def test_the_patch_of_a_restore() -> None:
    originals = originals_of(SEED)
    route = parse(set_to_zero(vs(SEED), SUBSETS))

    assert written(restore(route, originals, SUBSETS)) == [
        ("test", "/spec/http/0/route/0/destination", {"host": "summit-server", "subset": "stable"}),
        ("test", "/spec/http/0/match", OPT_IN),
        ("test", "/spec/http/1/match", None),
        ("test", "/spec/http/1/mirror", None),
        ("replace", "/spec/http/0/route/0/destination", {"host": "summit-server", "subset": "canary"}),
        ("add", "/spec/http/1/mirror", {"host": "summit-server", "subset": "canary"}),
    ]


def test_restore_finds_a_moved_rule_by_its_name() -> None:
    zero = set_to_zero(vs(SEED), SUBSETS)["spec"]["http"]
    moved = http({"redirect": {"uri": "/"}, "match": [{"uri": {"exact": "/old"}}]}, zero[0])

    after = restored(moved, originals_of(SEED)[:1])

    assert vs(http(moved["http"][0], SEED["http"][0])) == after


def test_restore_does_not_change_another_rule_at_the_same_position() -> None:
    opt_in = rule(to("summit-server", None, "canary"), match=OPT_IN)
    everybody = rule(to("summit-server", None, "stable"))
    originals = originals_of(http(opt_in, everybody))

    assert vs(http(everybody)) == restored(http(everybody), originals)


@pytest.mark.parametrize(
    "now",
    [
        http(rule(to("summit-server", 100, "v9"), match=OPT_IN, name="opt-in")),
        http(rule(match=OPT_IN, name="opt-in")),
        http(rule(to("summit-server", 100, "stable"), match=[{"uri": {"prefix": "/"}}], name="opt-in")),
        http(),
        {"tcp": [rule(to("summit-server", 100, "stable"), match=OPT_IN, name="opt-in")]},
    ],
    ids=["re-pointed since", "emptied", "serves others now", "deleted", "another section"],
)
def test_restore_does_not_replace_later_changes(now: Json) -> None:
    assert vs(now) == restored(now, originals_of(SEED)[:1])


def test_restore_ignores_values_of_other_objects() -> None:
    other = RouteRef("VirtualService", "test", "another")
    originals = [dataclasses.replace(original, route=other) for original in originals_of(SEED)]
    zero = set_to_zero(vs(SEED), SUBSETS)

    assert zero == restored(zero["spec"], originals)


def test_restore_does_not_replace_a_new_mirror() -> None:
    originals = originals_of(SEED)[1:]
    mirrored = rule(to("summit-server", None, "stable"), mirror={"host": "audit"})
    now = http(SEED["http"][0], mirrored)

    assert vs(now) == restored(now, originals)


def test_restore_writes_a_repeated_value_once() -> None:
    document = vs(SEED)
    originals = originals_of(SEED)

    assert document == restored(set_to_zero(document, SUBSETS)["spec"], (*originals, *originals))


def test_restore_of_a_mirror_without_empty_fields_in_the_record() -> None:
    unconditional = originals_of(SEED)[1]
    zero = set_to_zero(vs(SEED), SUBSETS)["spec"]

    after = restored(zero, [dataclasses.replace(unconditional, replaced_with=None)])

    assert vs(http(zero["http"][0], SEED["http"][1])) == after


def test_restore_selects_rules_with_the_same_name_by_position() -> None:
    namesakes = http(
        rule(to("summit-server", None, "stable"), name="web"),
        rule(to("summit-server", None, "canary"), name="web"),
    )
    zero = set_to_zero(vs(namesakes), SUBSETS)

    assert vs(namesakes) == restored(zero["spec"], originals_of(namesakes))


def test_restore_does_not_change_a_new_list_of_mirrors() -> None:
    mirrored = rule(to("summit-server", None, "stable"), mirrors=[{"destination": {"host": "audit"}}])
    now = http(SEED["http"][0], mirrored)

    assert vs(now) == restored(now, originals_of(SEED)[1:])


def test_restore_of_repeated_mirrors_into_a_shorter_list() -> None:
    audit = {"destination": {"host": "audit"}}
    canary = {"destination": {"host": "podinfo-canary"}}
    originals = originals_of(http(rule(to("podinfo-primary"), mirrors=[audit, canary])), FLAGGER)

    after = restored(http(rule(to("podinfo-primary"), mirrors=[])), (*originals, *originals), FLAGGER)

    assert vs(http(rule(to("podinfo-primary"), mirrors=[canary]))) == after


@pytest.mark.parametrize("weight", [25, 100])
def test_the_rules_of_flagger_for_session_affinity_are_not_its_weight(weight):
    cookie = [{"headers": {"Cookie": {"regex": ".*session.*"}}}]
    sessions = [rule(to("podinfo-primary", 100 - one), to("podinfo-canary", one), match=cookie) for one in (100, 0)]
    owner = {"apiVersion": "flagger.app/v1beta1", "kind": "Canary", "name": "podinfo", "controller": True}
    ordinary = rule(to("podinfo-primary", 100 - weight), to("podinfo-canary", weight))
    document = vs(http(*sessions, ordinary), ownerReferences=[owner])

    assert seen(document).weight == weight
    assert not seen(set_to_zero(document)).sends_requests
