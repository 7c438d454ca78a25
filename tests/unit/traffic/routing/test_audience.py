"""Which rules select users, and which are for all of them."""

import pytest

from daemon.model.route import Backend, CanaryBackends
from daemon.traffic.routing import audience, routes
from tests.support.cluster.route_shapes import CANARY, STABLE, ingress

HEADER = {"headers": {"x-test": {"exact": "1"}}}
BACKENDS = CanaryBackends("shop", frozenset({Backend("shop", CANARY)}), frozenset({Backend("shop", STABLE)}))


def parse(kind, document):
    document["metadata"] = {"namespace": "shop", "name": "cart"} | document.get("metadata", {})
    return routes.parse(kind, document, "cluster.local")


@pytest.mark.parametrize(
    ("kind", "rule", "is_for_all"),
    [
        ("VirtualService", {"match": [{"sourceLabels": {"app": "tester"}}]}, False),
        ("VirtualService", {"match": [HEADER, {"queryParams": {"beta": {"exact": "1"}}}]}, False),
        ("VirtualService", {"match": [HEADER, {"uri": {"prefix": "/api"}}]}, True),
        ("VirtualService", {"match": [{"withoutHeaders": HEADER["headers"]}]}, True),
        ("VirtualService", {"match": [{"gateways": ["mesh"], "headers": {}}]}, True),
        ("HTTPRoute", {"matches": [{"queryParams": [{"name": "beta", "value": "1"}]}]}, False),
        ("VirtualService", {"match": [{"headers": {"content-type": {"prefix": "application/grpc"}}}]}, True),
        ("VirtualService", {"match": [{"headers": {"te": {"exact": "trailers"}, **HEADER["headers"]}}]}, False),
        ("HTTPRoute", {"matches": [{"headers": [{"name": "Upgrade", "value": "websocket"}]}]}, True),
        ("HTTPRoute", {"matches": [{"headers": [{"name": "Accept-Beta", "value": "1"}]}]}, False),
        ("HTTPProxy", {"conditions": [{"header": {"name": ":method", "exact": "POST"}}]}, True),
        ("IngressRoute", {"match": "Host(`a`) && Header(`Content-Type`, `application/grpc`)"}, True),
        ("IngressRoute", {"match": 'HeaderRegexp("Content-Type", "(a|b)") && Header(`x`, `host`)'}, False),
        ("HTTPRoute", {"matches": [{"method": "GET"}]}, True),
        ("HTTPProxy", {"conditions": [{"prefix": "/"}, {"header": {"name": "cookie", "contains": "beta"}}]}, False),
        ("HTTPProxy", {"conditions": [{"header": {"name": "x-old", "notpresent": True}}]}, True),
        ("IngressRoute", {"match": "(Host(`a`) || Host(`b`)) && HeaderRegexp(`Cookie`, `(x|y)=0`)"}, False),
        ("IngressRoute", {"match": "Host(`a`) && (ClientIP(`10.0.0.0/8`) || Query(`beta`, `1`))"}, False),
        ("IngressRoute", {"match": "Host(`a`) && Header(`x`, `1`) || PathPrefix(`/v0`)"}, True),
        ("IngressRoute", {"match": "Host(`a`) && !Header(`x-old`, `1`)"}, True),
        ("IngressRoute", {"match": "Host(`a`) && !(Header(`x`, `1`) || Query(`old`))"}, True),
        ("IngressRoute", {"match": "PathPrefix(`/Header(x)`)"}, True),
    ],
)
def test_a_rule_is_for_all_if_a_client_need_not_opt_in(kind, rule, is_for_all):
    section = {"VirtualService": "http", "HTTPRoute": "rules"}.get(kind, "routes")
    (parsed,) = parse(kind, {"spec": {section: [rule]}}).rules
    assert parsed.is_for_all is is_for_all


@pytest.mark.parametrize(
    ("hosts", "for_all"),
    [
        (["shop.example", "canary.shop.example", "shop-preview.example", "staff.shop.example"], ["shop.example"]),
        (
            ["shop.internal", "eu.shop.internal", "alphabeta.example"],
            ["shop.internal", "eu.shop.internal", "alphabeta.example"],
        ),
        (["canary.example"], ["canary.example"]),
    ],
)
def test_a_host_is_a_preview_only_by_its_name_and_beside_an_ordinary_one(hosts, for_all):
    objects = [parse("Ingress", ingress(host, CANARY, host=host)) for host in hosts]
    found = audience.find_rules_for_all(objects, BACKENDS)
    assert found == {f"Ingress shop/{host} rules[0].http.paths[0]" for host in for_all}
