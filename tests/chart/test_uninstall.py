"""The Job that Helm runs before it deletes Pullback."""

from daemon.cli.parser import build_parser
from tests.chart.rendering import MINIMAL, of, render, the


def read_container(manifests):
    (container,) = the(manifests, "Job")["spec"]["template"]["spec"]["containers"]
    return container


def test_the_job_leaves_the_namespaces_of_the_daemon():
    manifests = render(MINIMAL | {"config": {"lease": {"name": "leader", "namespace": "locks"}}})
    container = read_container(manifests)
    assert build_parser().parse_args(container["args"]).uninstall
    assert [variable["value"] for variable in container["env"]] == ['["shop","checkout"]', "leader", "locks"]
    assert the(manifests, "Job")["metadata"]["annotations"]["helm.sh/hook"] == "pre-delete"


def test_the_service_of_the_daemon_does_not_select_the_job():
    manifests = render(MINIMAL)
    labels = the(manifests, "Job")["spec"]["template"]["metadata"]["labels"]
    assert not the(manifests, "Service")["spec"]["selector"].items() <= labels.items()


def test_the_job_does_nothing_if_kubectl_applies_the_output_of_helm_template():
    assert read_container(render(MINIMAL))["command"] == ["true"]


def read_pod_labels(manifests):
    return the(manifests, "Job")["spec"]["template"]["metadata"]["labels"]


def selects(selector, labels):
    expressions = selector.get("matchExpressions", ())
    return selector.get("matchLabels", {}).items() <= labels.items() and all(
        labels.get(one["key"]) in one["values"] for one in expressions
    )


def test_a_network_policy_lets_the_job_reach_the_api_server():
    manifests = render(MINIMAL)
    policies = [policy["spec"] for policy in of(manifests, "NetworkPolicy")]
    selecting = [policy for policy in policies if selects(policy["podSelector"], read_pod_labels(manifests))]
    assert 443 in {port["port"] for one in selecting for rule in one["egress"] for port in rule.get("ports", ())}


def test_the_pod_of_the_job_has_the_labels_that_the_cluster_requires():
    assert read_pod_labels(render(MINIMAL | {"podLabels": {"team": "sre"}})).get("team") == "sre"


def test_the_job_finds_what_the_daemon_finds():
    config = {"kubernetes": {"trusted_route_namespaces": ["gateway"]}, "follow_ups": {"argocd_namespace": "cd"}}
    proxy = {"name": "HTTPS_PROXY", "value": "http://proxy:3128"}
    variables = read_container(render(MINIMAL | {"config": config, "extraEnv": [proxy]}))["env"]
    assert variables[3:] == [
        {"name": "PULLBACK_FOLLOW_UPS__ARGOCD_NAMESPACE", "value": "cd"},
        {"name": "PULLBACK_KUBERNETES__TRUSTED_ROUTE_NAMESPACES", "value": '["gateway"]'},
        proxy,
    ]
