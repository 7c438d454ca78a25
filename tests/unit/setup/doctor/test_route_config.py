"""Routes that a rollback cannot set to 0%, and other problems of routes."""

from typing import Any

import pytest
import yaml

from daemon.traffic.routing.kinds import ROUTE_KINDS
from tests.support.builders.doctor_canaries import ALL, canary
from tests.support.builders.doctor_routes import gateway, opted_in, service, split, to
from tests.support.builders.examination import CHECKOUT, examine, find_one, problem_ids


@pytest.mark.parametrize(
    "rule",
    [
        split(),
        {"route": [to("shop", 95, "stable"), to("shop", 5, "canary")]},
        opted_in(to("shop-canary", 100), to("shop-primary", 0)),
        {"route": [to("elsewhere")]},
        {"redirect": {"uri": "/"}},
    ],
)
def test_correct_routes(rule: dict[str, Any]) -> None:
    assert problem_ids(examine(service(rule))) == []


@pytest.mark.parametrize(
    "entry", [to("shop-canary"), to("shop-canary", 100), to("shop", 100, "canary"), to("shop", 0, "v2-canary")]
)
def test_a_rule_with_only_the_canary(entry: dict[str, Any]) -> None:
    route = service(opted_in(entry), split())
    found = examine(route)
    assert problem_ids(found) == []
    assert "matching requests" in find_one(found, "routes/redirected").observed
    # Flagger changes weights only, so the same path stays open.
    open_path = find_one(examine(route, canary([])), "routes/canary-only")
    assert "Flagger, without a rollback webhook to Pullback, does not change this" in open_path.observed
    assert problem_ids(examine(route, canary(ALL))) == []


def test_the_sum_of_weights() -> None:
    assert problem_ids(examine(service(split(85, 5)))) == ["routes/weight-sum"]
    assert problem_ids(examine(service(split(0, 0)))) == ["routes/weight-sum"]


def test_a_canary_without_the_stable_version() -> None:
    rule = {"route": [to("other", 50, "blue"), to("shop-canary", 50)]}
    assert "routes/no-stable" in problem_ids(examine(service(rule)))


def test_an_external_host_is_not_a_canary_of_the_cluster() -> None:
    rule = {"route": [{"destination": {"host": "canary.example.com", "subset": "canary"}}]}
    found = problem_ids(examine(service(rule)))
    assert found == ["routes/canary-only"]  # not a Service of this cluster


@pytest.mark.parametrize(
    ("first", "second", "found"),
    [
        ({}, {}, "fail"),
        ({"gateways": ["g"]}, {"gateways": ["g"]}, "warn"),
        ({"gateways": ["g"]}, {"gateways": ["h"]}, ""),
        ({"gateways": ["g"]}, {"gateways": ["g", "mesh"]}, "warn"),
    ],
)
def test_two_virtual_services_for_one_host(first: Any, second: Any, found: str) -> None:
    observed = examine(service(split(), **first), service(split(), name="other", **second))
    assert [one.severity for one in observed if one.id == "routes/duplicate-host"] == ([found] if found else [])


def test_two_documents_for_one_object() -> None:
    assert problem_ids(examine(service(split()), service(split()))) == []
    assert problem_ids(examine(service(split()), service(split(50, 50)))) == ["routes/duplicate-object"]


@pytest.mark.parametrize("kind", ROUTE_KINDS)
def test_conflicting_documents_are_found_for_every_route_kind(kind: str) -> None:
    header = {"apiVersion": ROUTE_KINDS[kind].resources[0].api_version, "kind": kind, "spec": {}}
    copies = [yaml.safe_dump({**header, "metadata": {"name": "shop", "labels": {"copy": one}}}) for one in "ab"]
    assert problem_ids(examine(*copies)) == ["routes/duplicate-object"]


def test_unsupported_kinds_matter_only_with_a_canary() -> None:
    assert problem_ids(examine(gateway({"name": "shop"}, kind="TCPRoute"))) == []
    found = problem_ids(
        examine(gateway({"name": "shop-canary", "weight": 1}, {"name": "shop", "weight": 0}, kind="TCPRoute"))
    )
    assert found == ["routes/unsupported-kind"]


@pytest.mark.parametrize("kind", ["HTTPRoute", "GRPCRoute"])
@pytest.mark.parametrize(
    "backends",
    [
        [{"name": "shop-canary", "weight": 1}, {"name": "shop", "weight": 0}],
        [{"name": "shop-canary"}, {"name": "shop-primary"}],
        [{"name": "shop-canary", "weight": 80}, {"name": "shop-stable", "weight": 5}],
        [{"name": "shop-canary", "namespace": "other"}],
        [{"name": "elsewhere", "port": 80}],
    ],
)
def test_correct_routes_of_the_gateway_api(kind: str, backends: list[dict[str, Any]]) -> None:
    assert problem_ids(examine(gateway(*backends, kind=kind))) == []


@pytest.mark.parametrize("kind", ["HTTPRoute", "GRPCRoute"])
def test_a_rule_of_the_gateway_api_with_only_the_canary(kind: str) -> None:
    route = gateway({"name": "shop-canary", "port": 80}, kind=kind)
    assert "matching requests" in find_one(examine(route), "routes/redirected").observed
    assert problem_ids(examine(route, canary([]))) != []


def test_a_rule_of_the_gateway_api_without_weights() -> None:
    (observed,) = [one for one in examine(gateway({"name": "shop-canary", "weight": 0})) if one.severity == "warn"]
    assert (observed.id, "its requests get errors" in observed.observed) == ("routes/no-weight", True)
    assert problem_ids(examine(gateway({"name": "shop", "weight": 0}, {"name": "shop-canary", "weight": 0}))) == [
        "routes/no-weight"
    ]


def test_a_canary_that_is_not_a_service() -> None:
    imported = {"group": "multicluster.x-k8s.io", "kind": "ServiceImport", "name": "shop-canary"}
    found = examine(gateway(imported, {"name": "shop"}))
    assert problem_ids(found) == ["routes/unsupported-backend"]
    assert "the canary is the ServiceImport shop-canary" in find_one(found, "routes/unsupported-backend").observed


def test_a_deprecated_version() -> None:
    found = problem_ids(examine(gateway({"name": "shop-canary"}, version="v1beta1")))
    assert "routes/http-route-v1beta1" in found


@pytest.mark.parametrize(
    "spec", [None, [], {"http": "x"}, {"http": [None, {"route": "x"}]}, {"http": [{"route": [None]}]}]
)
def test_invalid_specs_raise_no_error(spec: Any) -> None:
    examine(yaml.safe_dump({"apiVersion": "networking.istio.io/v1", "kind": "VirtualService",
                             "metadata": {"name": "x"}, "spec": spec}))  # fmt: skip


def test_an_undefined_subset() -> None:
    rule = {"route": [to("shop", 95, "stable"), to("shop", 5, "canary")]}
    definition = {"apiVersion": "networking.istio.io/v1", "kind": "DestinationRule", "metadata": {"name": "shop"},
                  "spec": {"host": "shop.shop.svc", "subsets": [{"name": "stable"}]}}  # fmt: skip
    assert problem_ids(examine(service(rule), yaml.safe_dump(definition))) == ["routes/no-subset"]
    definition["spec"]["subsets"].append({"name": "canary"})  # type: ignore[index]
    assert problem_ids(examine(service(rule), yaml.safe_dump(definition))) == []


def test_a_rollback_to_a_service_of_both_versions_is_a_problem() -> None:
    text = (CHECKOUT / "tests/data/routes/mixed-routes.yaml").read_text(encoding="utf-8")
    found = examine(text)
    assert "HTTPRoute summit-internal-canary spec.rules[0]" in find_one(found, "routes/no-stable-service").where
    assert "HTTPRoute" not in find_one(found, "routes/redirected").where

    named = text.replace("name: summit-internal-canary", "name: summit-internal-canary\n  annotations: "
                         "{pullback.dev/stable: summit-server-stable}")  # fmt: skip
    assert "routes/no-stable-service" not in problem_ids(examine(named))
