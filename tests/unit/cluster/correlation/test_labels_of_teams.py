"""Alerts with a team's own labels: words for a role, labels of other pods, and the state of the controller."""

import dataclasses
import urllib.parse

import pytest

from daemon.cluster.correlation.alert_expression import correlate_alert
from daemon.cluster.correlation.canary_index import CanaryIndex
from daemon.model.alert import DefaultMode, LabelNames
from daemon.settings import Settings
from tests.support.builders.identities import CART, identity, outcome

APP = {"namespace": "shop", "app": "cart"}
NAMED = {"namespace": "shop", "canary": "cart"}
SEARCH_PODS = {
    "track": "canary",
    "deployment": "canary",
    "tier": "search",
    "team": "find",
    "env": "prod",
    "canary": "true",
}


def build_index(own=None, stable=None, others=None, watched=()):
    canaries = CanaryIndex(LabelNames(external=("ring",)), DefaultMode.AUTO, watched)
    own, stable = frozenset((own or {}).items()), frozenset((stable or {}).items())
    canaries.put(dataclasses.replace(identity(CART), pod_labels=own, stable_labels=stable, has_version=True))
    canaries.pod_labels.add("shop", (others or {}).items())
    return canaries


def find(canaries, labels, expression=""):
    def correlate(given, selected):
        return canaries.correlate(given, selected=selected)

    url = f"/graph?g0.expr={urllib.parse.quote_plus(expression)}" if expression else ""
    return outcome(correlate_alert({"alertname": "CanaryErrors", **labels}, url, canaries, correlate))


@pytest.mark.parametrize(
    ("labels", "expression"),
    [
        ({"track": "canary"}, ""),
        ({"label_track": "canary"}, ""),
        ({"namespace": "shop", "deployment": "canary"}, ""),
        ({"tier": "search"}, ""),
        ({}, 'sum(errors{canary="true"})'),
        ({"version": "cart-v2", "track": "canary"}, ""),
        ({}, 'sum(errors{track="canary"}) / sum(requests) > 0.1'),
        ({}, 'sum(errors{track="canary"}) > sum(errors{track="stable"})'),
        ({}, 'sum(errors{track=~"canary.*"})'),
        ({}, 'sum(errors{deployment=~"canary|preview"})'),
        ({}, 'sum(errors{team="find"})'),
    ],
)
def test_a_label_of_other_pods_means_the_canary_only_if_its_pods_have_it_too(labels, expression):
    assert find(build_index(others=SEARCH_PODS), labels, expression) == "unmatched"
    assert find(build_index(own=SEARCH_PODS, others=SEARCH_PODS), labels, expression) == "shop/cart"


@pytest.mark.parametrize(
    ("labels", "expression"),
    [
        ({"team": "find", "env": "prod"}, ""),
        ({}, 'sum(errors{code="500", method=~"GET|PUT"})'),
        ({}, 'sum(errors{version="cart-v2", status=~"5.."}) / sum(requests{version="cart-v2"})'),
        ({}, 'sum(errors{track=~"canary|"})'),
        (APP | {"track": "canary"}, ""),
        ({"tier": "search"}, 'sum(errors{version="cart-v2"})'),
    ],
)
def test_labels_of_rules_and_requests_point_nowhere(labels, expression):
    assert find(build_index(others=SEARCH_PODS), labels, expression) == "shop/cart"


def test_a_role_that_no_known_pod_has_can_belong_to_an_unwatched_namespace():
    rule = 'sum(errors{track="canary"})'
    assert find(build_index(), {}, rule) == "shop/cart"
    assert find(build_index(watched={"shop"}), {"namespace": "shop"}, rule) == "shop/cart"
    assert find(build_index(watched={"shop"}), {}, rule) == "unmatched"


def test_the_labels_of_deleted_pods_and_of_gateways_do_not_count():
    canaries = build_index(others=SEARCH_PODS)
    canaries.pod_labels.remove("shop", SEARCH_PODS.items())
    canaries.pod_labels.add("istio-system", SEARCH_PODS.items())
    assert find(canaries, {"tier": "search"}) == "shop/cart"


@pytest.mark.parametrize(
    "label", ["deployment", "workload", "rollout", "version", "service", "job", "slot", "env", "canary_version"]
)
@pytest.mark.parametrize("is_on_pods", [True, False])
def test_a_word_for_a_role_names_a_version_in_any_label(label, is_on_pods):
    canaries = build_index({label: "canary"}, {label: "stable"}) if is_on_pods else build_index()
    assert find(canaries, APP | {label: "canary"}) == "shop/cart"
    assert find(canaries, APP, f'errors{{{label}="canary"}}') == "shop/cart"
    assert find(canaries, APP, f'errors{{{label}!="stable"}}') == "shop/cart"
    assert find(canaries, NAMED, f'errors{{{label}="canary"}} > errors{{{label}="stable"}}') == "shop/cart"
    for labels in (APP, NAMED, {}):
        assert find(canaries, labels | {label: "stable"}) != "shop/cart"
        assert find(canaries, labels, f'errors{{{label}="stable"}}') != "shop/cart"
    for matcher in ('!="canary"', '=~"(stable)"'):
        assert find(canaries, APP, f"errors{{{label}{matcher}}}") != "shop/cart"


def test_other_words_count_if_the_pods_have_them():
    canaries = build_index({"deployment": "green"}, {"deployment": "blue"})
    assert find(canaries, APP | {"deployment": "green"}) == "shop/cart"
    assert find(canaries, NAMED | {"deployment": "blue"}) == "names-stable"


@pytest.mark.parametrize(
    "labels",
    [
        {"database": "primary"},
        {"oncall": "primary"},
        {"cluster": "stable"},
        {"ring": "stable"},
        {"source_version": "stable"},
        {"channel": "stable", "pod": "cart-7c9d8f6b5-x2x7q"},
    ],
)
def test_the_same_words_about_something_else_prevent_no_rollback(labels):
    assert find(build_index(), NAMED | labels) == "shop/cart"


def test_a_synthetic_probe_is_no_canary():
    assert find(build_index(), {"job": "canary"}) == "unmatched"


@pytest.mark.parametrize(
    ("labels", "expression", "expected"),
    [
        ({}, "flagger_canary_status == 0", "controller-state"),
        ({}, "changes(flagger_canary_weight[30m]) == 0 and flagger_canary_weight > 0", "controller-state"),
        ({}, 'rollout_info{phase="Paused"} * on (namespace) group_left kube_namespace_labels', "controller-state"),
        ({}, "rollout_info_replicas_updated < rollout_info_replicas_desired", "controller-state"),
        ({}, 'argocd_app_info{health_status="Suspended"}', "controller-state"),
        ({}, 'argo_rollouts_rollout_phase{phase!="Healthy"} == 1', "controller-state"),
        ({}, "time() - canary_deployment_start_time > 3000", "controller-state"),
        ({}, "time() - kube_deployment_created > 3000", "controller-state"),
        ({}, "name:flagger_canary_status:max == 0", "controller-state"),
        ({}, 'rollout_info{phase=~"Paused|Degraded"}', "controller-state"),
        ({}, 'rollout_info unless rollout_info{phase="Degraded"}', "controller-state"),
        ({"phase": "Error"}, "analysis_run_info", "controller-state"),
        ({"phase": "Degraded"}, 'rollout_info{phase!="Healthy"}', "shop/cart"),
        ({}, 'sum by (name) (rollout_info{phase=~"Degraded|Timeout"}) > 0', "shop/cart"),
        ({"job": "argo-rollouts-metrics"}, "", "controller-state"),
        ({"job": "flagger", "metric": "request-success-rate"}, "", "shop/cart"),
        ({"job": "flagger"}, "flagger_canary_metric_analysis < 99", "shop/cart"),
        ({}, "rollout_info_replicas_unavailable > 0", "shop/cart"),
        ({}, "flagger_canary_status == 0 and on () rate(errors[1m]) > 1", "shop/cart"),
    ],
)
def test_the_state_of_the_controller_is_no_evidence(labels, expression, expected):
    assert find(build_index(), NAMED | labels, expression) == expected


@pytest.mark.parametrize("label", ["deployment", "service", "app", "instance"])
@pytest.mark.parametrize("value", ["north", "cart", "cart-primary"])
def test_an_external_label_names_no_object(label, value):
    canaries = CanaryIndex(Settings(correlation={"external_labels": {label: value}}).label_names, DefaultMode.AUTO)
    canaries.put(identity(CART))
    labels = {"namespace": "shop", label: value}
    assert find(canaries, labels | {"version": "cart-v2"}) == "shop/cart"
    assert find(canaries, labels | {"alertname": "DiskFull"}) == "unmatched"
    assert find(canaries, labels, f'errors{{{label}="payments"}}') == "unmatched"


@pytest.mark.parametrize(
    ("service", "expression", "expected"),
    [
        ("cart", 'sum(errors{service="cart-canary"}) > 1', "shop/cart"),
        ("cart", 'sum(errors{service=~"cart-canary.*"}) > 1', "shop/cart"),
        ("cart", 'sum(errors{service="cart-canary"}) > 2 * sum(errors{service="cart"})', "shop/cart"),
        ("storefront", '1 < sum(errors{service="cart-canary"})', "shop/cart"),
        ("cart", 'errors{service="cart"} > 1', "names-stable"),
        ("cart", 'errors{service=~"cart|cart-canary"} > 1', "names-stable"),
        ("cart", 'errors{service="cart-canary"} > 1 or errors{service="cart"} > 1', "names-stable"),
        ("cart", 'sum(errors{service="database"}) > 1', "names-stable"),
        ("search", 'sum(errors{service=~".*-canary"}) > 1', "unmatched"),
    ],
)
def test_a_constant_of_the_rule_hides_no_matcher(service, expression, expected):
    canaries = CanaryIndex(LabelNames(), DefaultMode.AUTO)
    services = {"services": frozenset({"cart-canary"}), "stable_services": frozenset({"cart"})}
    canaries.put(dataclasses.replace(identity(CART), **services))
    assert find(canaries, {"namespace": "shop", "service": service}, expression) == expected


def test_a_constant_does_not_turn_the_errors_of_stable_into_those_of_the_application():
    assert find(build_index(), APP, 'sum(errors{app="cart-primary"})') == "names-stable"
    assert find(build_index(), APP, 'sum(errors{app="gateway"})') == "shop/cart"
