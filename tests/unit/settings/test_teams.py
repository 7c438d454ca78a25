"""The settings that differ between teams: selectors of channels, and profiles."""

import json

import pytest

from daemon import settings
from daemon.model.canary import CanaryRef
from daemon.model.gate import RuleThresholds
from daemon.model.route import Backend, CanaryBackends
from daemon.release.gates import checks
from daemon.settings import shared
from daemon.util import errors
from tests.support.builders import samples


def parse(**groups):
    return settings.parse(json.dumps(groups), "test", {})


def with_pager(selector, **groups):
    pager = {"kind": "pagerduty", "routing_key_file": "/only/in/the/pod", **selector}
    return parse(notices={"channels": {"events": {"kind": "kubernetes-events"}, "pager": pager}}, **groups)


@pytest.mark.parametrize(
    ("selector", "is_told"),
    [
        ({}, True),
        ({"namespaces": ["red", "shop"]}, True),
        ({"namespaces": "sh*"}, True),
        ({"namespaces": ["sh", "shop-*"]}, False),
        ({"namespaces": ["*"], "labels": {"team": "red", "tier": "web"}}, True),
        ({"namespaces": ["shop"], "labels": {"team": "blue"}}, False),
        ({"namespaces": ["red"], "labels": {"team": "red"}}, False),
        ({"severities": ["P1"]}, True),
        ({"severities": ["P2"]}, False),
        ({"severities": ["P3"]}, True),
    ],
)
def test_a_channel_is_told_if_its_whole_selector_matches(selector, is_told):
    configured = with_pager(selector, policy={"rules": [{"match": [], "action": "rollback", "severity": "P3"}]})
    canary, workload = samples.canary(labels={"team": "red"}), samples.workload(labels={"team": "blue", "tier": "web"})
    assert configured.recipients(canary, workload) == (("pager",) if is_told else ())


def test_a_team_is_told_of_its_canary_whose_route_is_in_a_shared_namespace():
    backends = CanaryBackends("shop", canary=frozenset({Backend("shop", "podinfo-canary")}))
    canary = samples.canary(ref=CanaryRef("ingress", "podinfo"), explicit_backends=backends)
    assert with_pager({"namespaces": ["shop"]}).recipients(canary, None) == ("pager",)


@pytest.mark.parametrize(
    ("selector", "problem"),
    [
        ({"labels": {"team": "red"}}, "labels: .*expected namespaces too"),
        ({"namespaces": []}, "namespaces: .*at least one entry"),
        ({"namespaces": None}, "namespaces: .*at least one entry"),
        ({"namespaces": "red, blue"}, "namespaces: .*one namespace"),
        ({"namespaces": ["red-.*"]}, "namespaces: .*a pattern such as"),
        ({"severities": ["critical"]}, "severities.0: .*'P1'"),
    ],
)
def test_a_selector_that_would_page_the_wrong_people_is_refused(selector, problem):
    with pytest.raises(errors.ConfigurationError, match=rf"notices\.channels\.pager\.{problem}"):
        with_pager(selector)


def test_the_default_profile_stays_beside_a_first_one():
    profiles = parse(gates={"profiles": {"red": {"stages": [{"weight": 0}, {"weight": 10, "soak": "1h"}]}}}).profiles
    assert profiles["default"] == parse().profiles["default"]
    assert profiles["red"].stages[-1].soak == 3600


def test_a_profile_replaces_only_the_values_that_it_names():
    red = {"detection": {"mode": False, "warm_up": "1m"}, "rules": {"error_rate": 0.05}, "promotion": {"approvals": 2}}
    configured = parse(detection={"tolerance": 0.01, "mode": "act"}, gates={"profiles": {"red": red}})
    own, misspelt = samples.canary(profile="red"), samples.canary(profile="rde")
    detection = configured.detection_of(own)
    assert (detection.mode, detection.limits.warm_up, detection.limits.tolerance) == ("off", 60, 0.01)
    assert configured.rule_thresholds(own) == RuleThresholds(error_rate=0.05)
    assert configured.profiles["red"].promotion.approvals == 2
    assert configured.detection_of(misspelt) == configured.detection
    assert configured.rule_thresholds(misspelt) == RuleThresholds()


def test_a_profile_cannot_use_a_detection_that_is_off():
    with pytest.raises(errors.ConfigurationError, match=r"gates\.profiles\.red\.detection\.mode has no effect"):
        parse(detection={"mode": "off"}, gates={"profiles": {"red": {"detection": {"mode": "act"}}}})


PRIVATE = {
    "prometheus": {"headers": {"X-Token": "hidden"}},
    "proof": {"prometheus_url": "https://hidden.example"},
    "kubernetes": {"kubeconfig": "/hidden"},
    "follow_ups": {"helm": {"blue/hidden": {"release": "hidden"}, "shop/podinfo": {"release": "shop"}}},
    "gates": {
        "checks": {"smoke": {"kind": "http", "url": "https://hidden.example"}},
        "profiles": {"red": {"pre_rollout": ["smoke"], "stages": [], "promotion": {}, "detection": {"mode": "off"}}},
    },
    "policy": {"promotion": {"approvals": 3}},
    "notices": {
        "channels": {
            "own": {"kind": "webhook", "url": "https://hidden.example", "namespaces": ["shop"]},
            "hidden": {"kind": "webhook", "namespaces": ["blue"]},
        }
    },
}


def test_a_namespace_gets_its_settings_without_credentials_and_other_teams():
    whole = parse(**PRIVATE)
    text = shared.write(whole, "shop")
    copy = shared.read(text, "shop")
    assert "hidden" not in text
    assert (copy.profiles, copy.detections, copy.policy) == (whole.profiles, whole.detections, whole.policy)
    assert (copy.recipients(samples.canary(), None), list(copy.follow_ups.helm)) == (("own",), ["shop/podinfo"])


@pytest.mark.parametrize(
    ("groups", "soaks", "approvals"),
    [
        ({}, 0, 0),
        ({"policy": {"promotion": {"bake": "5m"}}}, 0, 0),
        ({"policy": {"promotion": {"approval": "required"}}}, 0, 1),
        ({"policy": {"stages": [stage.model_dump() for stage in parse().policy.stages]}}, 4, 0),
        (
            {"gates": {"profiles": {"default": {"stages": [{"weight": 5, "soak": 9}], "promotion": {"approvals": 1}}}}},
            1,
            1,
        ),
    ],
)
def test_a_pipeline_waits_for_what_is_set_even_if_it_equals_the_default(groups, soaks, approvals):
    for configured in (parse(**groups), shared.read(shared.write(parse(**groups), "shop"), "shop")):
        chosen = configured.profiles["default"].chosen
        assert (sum(stage.soak > 0 for stage in chosen.stages), chosen.promotion.approvals) == (soaks, approvals)


def test_an_edited_copy_gives_a_command_no_file_and_no_url():
    assert "hidden" not in shared.read(json.dumps(PRIVATE), "shop").model_dump_json()


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        ({"metric": "error-rate", "max": 0.5}, "max: expected a value with its unit, such as 0.5%"),
        ({"metric": "latency-p95", "max": "5%"}, "max: expected a value with its unit, such as 200ms"),
        ({"metric": "latency", "max": "5ms"}, "latency-p95"),
        ({"metric": "error-rate", "query": "up", "max": "1%"}, "exactly one of query, metric"),
        ({"query": "up", "max": 1, "sample": {"min": 5}}, "expected sample.query"),
    ],
)
def test_an_ambiguous_threshold_is_refused(options, problem):
    with pytest.raises(errors.ConfigurationError, match=problem):
        checks.validate({"it": {"kind": "promql", **options}})
