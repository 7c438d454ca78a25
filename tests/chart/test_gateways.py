"""What the chart allows for ``detection.gateways``: to list their pods, and to read their metrics."""

from typing import Any

import pytest

from tests.chart.rendering import MINIMAL, of, render, the

GATEWAYS = [
    {"namespace": "istio-system", "labels": {"istio": "ingressgateway"}},
    {"namespace": "ingress-nginx", "labels": {"app": "ingress-nginx"}, "port": 10254, "path": "/metrics"},
    {"namespace": "istio-system", "labels": {"istio": "internal"}},
]


def _rendered(**detection: Any) -> list[dict[str, Any]]:
    return render({**MINIMAL, "config": {"detection": {"gateways": GATEWAYS, **detection}}})


def test_pullback_can_list_the_pods_of_each_namespace_with_gateways() -> None:
    manifests = _rendered()
    roles = of(manifests, "Role", "pullback-gateways")
    assert [one["metadata"]["namespace"] for one in roles] == ["istio-system", "ingress-nginx"]
    assert all(one["rules"] == [{"apiGroups": [""], "resources": ["pods"], "verbs": ["list"]}] for one in roles)
    bindings = of(manifests, "RoleBinding", "pullback-gateways")
    assert [one["metadata"]["namespace"] for one in bindings] == ["istio-system", "ingress-nginx"]
    assert all(one["subjects"][0]["name"] == "pullback" for one in bindings)


def test_only_the_ports_with_metrics_are_reachable() -> None:
    egress = the(_rendered(), "NetworkPolicy")["spec"]["egress"]
    found = {
        (rule["to"][0]["namespaceSelector"]["matchLabels"]["kubernetes.io/metadata.name"], rule["ports"][0]["port"])
        for rule in egress if "matchLabels" in rule["to"][0].get("namespaceSelector", {})
    }  # fmt: skip
    assert found == {("istio-system", 15090), ("ingress-nginx", 10254)}


@pytest.mark.parametrize("detection", [{"mode": "off"}, {"mode": False}, {"source": "pods"}, {"gateways": []}])
def test_gateways_that_are_not_read_need_no_permission(detection: dict[str, Any]) -> None:
    manifests = _rendered(**detection)
    assert of(manifests, "Role", "pullback-gateways") == []
    assert "10254" not in str(the(manifests, "NetworkPolicy"))
