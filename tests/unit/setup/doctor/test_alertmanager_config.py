"""The configuration of Alertmanager: routes, receivers and delays."""

from typing import Any

import pytest
import yaml

from daemon.monitoring.alertmanager.alert_routing import UNKNOWN, find_routes
from tests.support.builders.doctor_alertmanager import SHIPPED, changed
from tests.support.builders.doctor_rules import rule
from tests.support.builders.examination import examine, find_one, problem_ids


def test_the_shipped_configuration_has_no_problems() -> None:
    assert problem_ids(examine(yaml.safe_dump(SHIPPED))) == []
    assert problem_ids(examine(yaml.safe_dump(SHIPPED), rule())) == []


@pytest.mark.parametrize(
    ("route", "found"),
    [
        ({"group_wait": "5s"}, ("alertmanager/group-wait", "warn")),
        ({"group_wait": None}, ("alertmanager/group-wait", "fail")),
        ({"group_interval": "30s"}, ("alertmanager/group-interval", "warn")),
        ({"group_interval": None}, ("alertmanager/group-interval", "fail")),
        ({"repeat_interval": "4h"}, ("alertmanager/repeat-interval", "warn")),
        ({"group_by": ["alertname"]}, ("alertmanager/group-by", "warn")),
        ({"mute_time_intervals": ["nights"]}, ("alertmanager/muted", "warn")),
        ({"matchers": ['alertname="Other"']}, ("alertmanager/not-reached", "fail")),
    ],
)
def test_routes_that_delay_or_lose_alerts(route: dict[str, Any], found: tuple[str, str]) -> None:
    observed = examine(changed(route))
    assert problem_ids(observed) == [found[0]]
    assert find_one(observed, found[0]).severity == found[1]


BY_CANARY = """
groups:
- name: own
  rules:
  - alert: CanaryQueueGrows
    expr: max by (namespace, canary) (queue_length) > 100
    labels: {severity: critical}
"""


def test_the_fix_for_shared_groups_separates_all_alerts() -> None:
    """The labels that name a canary differ between rules, so no list of labels separates all alerts."""
    by_workload = changed({"group_by": ["namespace", "workload", "version", "alertname"]})
    finding = find_one(examine(by_workload, rule(), BY_CANARY), "alertmanager/group-by")
    assert finding.observed.startswith("CanaryQueueGrows is grouped by")
    remedy = yaml.safe_load(finding.fix)
    assert "alertmanager/group-by" not in problem_ids(examine(changed(remedy), rule(), BY_CANARY))


@pytest.mark.parametrize(
    ("hook", "found"),
    [
        ({"max_alerts": 10}, "alertmanager/max-alerts"),
        ({"send_resolved": False}, "alertmanager/send-resolved"),
        ({"http_config": None}, "alertmanager/no-credentials"),
        ({"timeout": "2s"}, "alertmanager/timeout"),
    ],
)
def test_webhook_settings_with_problems(hook: dict[str, Any], found: str) -> None:
    assert problem_ids(examine(changed(hook=hook))) == [found]


@pytest.mark.parametrize(
    "hook",
    [
        {"http_config": {"basic_auth": {"username": "a", "password_file": "/x"}}},
        {"http_config": {"tls_config": {"cert_file": "/x"}}},
        {"http_config": None, "url": "http://a:b@pullback/webhooks/alertmanager"},
        {"http_config": None, "url": "<secret>"},
    ],
)
def test_all_kinds_of_credentials_are_accepted(hook: dict[str, Any]) -> None:
    assert problem_ids(examine(changed(hook=hook))) == []


def test_an_earlier_route_without_continue_hides_pullback() -> None:
    document = yaml.safe_load(yaml.safe_dump(SHIPPED))
    document["route"]["routes"].insert(0, {"receiver": "nobody", "matchers": ['severity="critical"']})
    found = examine(yaml.safe_dump(document))
    assert "goes to nobody" in find_one(found, "alertmanager/not-reached").observed
    document["route"]["routes"][0]["continue"] = True
    assert problem_ids(examine(yaml.safe_dump(document))) == []


def test_the_watchdog_must_arrive_often_enough() -> None:
    document = yaml.safe_load(yaml.safe_dump(SHIPPED))
    document["route"]["routes"][1]["repeat_interval"] = "1h"
    assert problem_ids(examine(yaml.safe_dump(document))) == ["alertmanager/watchdog-interval"]
    del document["route"]["routes"][1]
    assert problem_ids(examine(yaml.safe_dump(document))) == ["alertmanager/no-watchdog"]
    assert problem_ids(examine(yaml.safe_dump(document), policy={"watchdog_alertname": ""})) == []


TREE = yaml.safe_load("""
route:
  receiver: root
  group_wait: 10s
  routes:
    - {receiver: a, match: {team: x}, routes: [{receiver: a1, match_re: {severity: crit.*}}]}
    - {receiver: b, matchers: ['{team=~"y|z", severity!="info"}'], continue: true}
    - {receiver: c, matchers: ['namespace="shop"']}
    - {receiver: d, matchers: [namespace!=""], group_wait: 1s}
""")


@pytest.mark.parametrize(
    ("labels", "receivers"),
    [
        ({}, ["root"]),
        ({"team": "x"}, ["a"]),
        ({"team": "x", "severity": "critical"}, ["a1"]),
        ({"team": "y"}, ["b"]),
        ({"team": "y", "severity": "info"}, ["root"]),
        ({"team": "z", "namespace": "shop"}, ["b", "c"]),
        ({"namespace": "shop"}, ["c"]),
        ({"namespace": UNKNOWN}, ["c", "d"]),
        ({"namespace": UNKNOWN, "team": "x"}, ["a"]),
    ],
)
def test_routes_are_selected_as_alertmanager_does(labels: dict[str, str], receivers: list[str]) -> None:
    stops = find_routes(TREE, labels)
    assert [one.receiver for one in stops] == receivers
    assert {one.group_wait for one in stops} == ({10.0, 1.0} if "d" in receivers else {10.0})
