"""The NetworkPolicy: incoming and outgoing connections of the daemon."""

import subprocess
from typing import Any

import pytest
import yaml

from daemon.release.gates import checks
from tests.chart.rendering import CHART, MINIMAL, of, render, the
from tests.support.cluster.real_programs import real_program

Rules = list[dict[str, Any]]


def policy(config: dict[str, Any] | None = None, **given: Any) -> dict[str, Any]:
    config = {"detection": {"mode": "off"}, **(config or {})}
    found = the(render({**MINIMAL, "config": config, "networkPolicy": given}), "NetworkPolicy")["spec"]
    assert isinstance(found, dict)
    return found


def ports(rules: Rules) -> list[set[int]]:
    return [{port["port"] for port in rule.get("ports", ())} for rule in rules]


def opened_namespaces(rules: Rules) -> list[str]:
    """Return the rules that allow every port."""
    found: list[str] = []
    for rule in rules:
        if "ports" not in rule:
            (peer,) = rule["to"]
            found += peer["namespaceSelector"]["matchExpressions"][0]["values"]
    return found


def test_the_network_policy_is_enabled_by_default() -> None:
    assert len(of(render(MINIMAL), "NetworkPolicy")) == 1
    assert not of(render({**MINIMAL, "networkPolicy": {"enabled": False}}), "NetworkPolicy")


def test_only_the_documented_senders_can_connect() -> None:
    spec = policy()
    (rule,) = spec["ingress"]
    assert spec["policyTypes"] == ["Ingress", "Egress"]
    assert all(peer["namespaceSelector"] == {} for peer in rule["from"])
    assert [peer["podSelector"]["matchLabels"] for peer in rule["from"]] == [
        {"app.kubernetes.io/name": "alertmanager"}, {"app.kubernetes.io/name": "grafana"},
        {"app.kubernetes.io/name": "vmalertmanager"}, {"app.kubernetes.io/name": "flagger"}, {"app": "flagger"},
        {"app.kubernetes.io/name": "prometheus"}, {"app.kubernetes.io/name": "vmagent"},
        {"app.kubernetes.io/name": "vmsingle"},
    ]  # fmt: skip
    assert rule["ports"] == [{"port": "http", "protocol": "TCP"}]


def test_the_network_policy_selects_the_pods_of_the_daemon() -> None:
    labels = the(render(MINIMAL), "Deployment")["spec"]["template"]["metadata"]["labels"]
    assert policy()["podSelector"]["matchLabels"].items() <= labels.items()


def test_without_peers_incoming_connections_are_denied() -> None:
    assert policy(ingress={"alertmanager": [], "flagger": [], "prometheus": []})["ingress"] == []


def test_dns_api_server_and_public_services_are_reachable() -> None:
    egress = policy()["egress"]
    assert ports(egress) == [{53, 5353}, {443, 6443, 8443}, {443}]
    assert {port["protocol"] for port in egress[0]["ports"]} == {"UDP", "TCP"}
    assert all(rule["to"] for rule in egress), "a rule without a destination opens every one"


@pytest.mark.parametrize(
    ("config", "namespaces", "opened"),
    [
        ({"proof": {"prometheus_url": "http://prometheus-server.metrics"}}, ["metrics"], {80}),
        ({"gates": {"prometheus_url": "https://u:p@thanos.obs.svc.cluster.local:9090/x"}}, ["obs"], {9090}),
        ({"alert_polling": {"alertmanager_urls": ["http://a.one:9093", "http://b.two:9093"]}}, ["one", "two"], {9093}),
        ({"notices": {"channels": {"relay": {"url": "http://relay:8080/in"}}}}, ["pullback"], {8080}),
        ({"gates": {"checks": {"it": {"kind": "image", "insecure": ["registry.ci:5000"]}}}}, ["ci"], {5000}),
        ({"gates": {"checks": {"it": {"kind": "image", "internal": ["registry.ci"]}}}}, ["ci"], {443}),
        ({"gates": {"checks": {"it": {"kind": "promql", "url": "http://10.0.0.1:9090"}}}}, [], {9090}),
    ],
)
def test_configured_destinations_are_reachable(config: dict[str, Any], namespaces: list[str], opened: set[int]) -> None:
    extra = policy(config)["egress"][3:]
    assert opened_namespaces(extra) == namespaces
    assert set().union(*ports(extra)) == opened
    assert len(policy(config, egress={"configured": False})["egress"]) == 3


@pytest.mark.parametrize("kind", [name for name, one in checks.find_kinds().items() if one.Options.connects_to_canary])
def test_checks_can_reach_the_canaries(kind: str) -> None:
    config = {"gates": {"checks": {"smoke": {"kind": kind}}}}
    assert opened_namespaces(policy(config)["egress"][3:]) == ["checkout", "shop"]
    everywhere = the(render({"rbac": {"clusterWide": True}, "config": config}), "NetworkPolicy")["spec"]["egress"]
    assert everywhere[3:] == [{"to": [{"namespaceSelector": {}}]}]


def test_a_destination_without_peers_is_closed() -> None:
    closed = policy(egress={"public": {"to": []}})["egress"]
    assert ports(closed) == [{53, 5353}, {443, 6443, 8443}]
    api = {"to": [{"ipBlock": {"cidr": "10.0.0.1/32"}}], "ports": [6443]}
    more = {"to": [{"podSelector": {}}], "ports": [{"port": 8080}]}
    own = policy(egress={"apiServer": api, "others": [more]})["egress"]
    assert own[1] == {"to": api["to"], "ports": [{"port": 6443, "protocol": "TCP"}]}
    assert own[-1] == more


@pytest.mark.parametrize("mode", ["report", "act"])
def test_detection_reaches_the_pods_of_canaries(mode: str) -> None:
    assert opened_namespaces(policy({"detection": {"mode": mode}})["egress"][3:]) == ["checkout", "shop"]
    assert len(policy({"detection": {"mode": False}})["egress"]) == 3


def test_a_proxy_of_linkerd_reaches_its_control_plane():
    meshed = render({**MINIMAL, "podAnnotations": {"linkerd.io/inject": "enabled"}})
    assert ports(the(meshed, "NetworkPolicy", "pullback-linkerd")["spec"]["egress"]) == [{8080, 8086, 8090}, {4143}]


@pytest.mark.real
@pytest.mark.parametrize(("cidr", "has_peers"), [("0.0.0.0/0", False), ("10.0.0.10/32", True)])
def test_with_cilium_dns_on_the_node_is_reachable_unless_dns_is_restricted(cidr, has_peers):
    command = [real_program("helm"), "template", CHART, "--set=rbac.clusterWide=true", "--api-versions=cilium.io/v2"]
    command += [f"--set=networkPolicy.egress.dns.to[0].ipBlock.cidr={cidr}", "--show-only=templates/networkpolicy.yaml"]
    rendered = yaml.safe_load(subprocess.run(command, capture_output=True, check=True).stdout)
    assert ("to" in rendered["spec"]["egress"][0]) is has_peers


@pytest.mark.real
def test_with_cilium_the_api_server_is_reachable_on_nodes():
    command = [real_program("helm"), "template", CHART, "--set=rbac.clusterWide=true"]
    command += ["--api-versions=cilium.io/v2/CiliumNetworkPolicy"]
    objects = yaml.safe_load_all(subprocess.run(command, capture_output=True, check=True).stdout)
    assert the(list(filter(None, objects)), "CiliumNetworkPolicy")["spec"]["egress"] == [
        {"toEntities": ["kube-apiserver"]}
    ]
