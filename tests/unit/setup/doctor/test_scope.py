"""What the examinations leave out, and what they say about the team's own alerting."""

import base64

import pytest
import yaml

from tests.support.builders.doctor_alertmanager import SHIPPED, changed
from tests.support.builders.doctor_rules import rule
from tests.support.builders.examination import examine, examine_files, find_one, problem_ids

DISK = "groups: [{name: g, rules: [{alert: DiskFull, expr: min(free) < 1, for: 1h, labels: {severity: critical}}]}]"
*FIRST_ROUTES, LAST_ROUTE = SHIPPED["route"]["routes"]
WRAPPER = {"receiver": "nobody", "continue": True, "routes": FIRST_ROUTES}


def with_team(*routes):
    team = {"name": "team", "slack_configs": [{"channel": "a"}]}
    return yaml.safe_dump({"route": {"receiver": "team", "routes": routes}, "receivers": [team, *SHIPPED["receivers"]]})


@pytest.mark.parametrize(
    ("routes", "expected"),
    [
        ([*FIRST_ROUTES, LAST_ROUTE], []),
        (FIRST_ROUTES, ["alertmanager/takes-alerts"]),
        ([WRAPPER], ["alertmanager/takes-other-alerts"]),
        ([WRAPPER, {"receiver": "team"}], ["alertmanager/drill-notifies"]),
    ],
)
def test_effects_on_other_receivers(routes, expected):
    assert problem_ids(examine(with_team(*routes))) == expected


def test_an_earlier_route_for_one_namespace_leaves_the_result_open():
    config = with_team({"matchers": ["namespace=shop"]}, *FIRST_ROUTES, LAST_ROUTE)
    assert {one.id for one in examine(config)} == {"alertmanager/depends-on-labels"}
    assert problem_ids(examine(config, kubernetes={"namespaces": ["bank", "shop"]})) == ["alertmanager/not-reached"]
    assert {one.id for one in examine(config, kubernetes={"namespaces": ["bank"]})} == {"alertmanager/route"}


def test_external_labels_count_for_routes():
    config = changed({"matchers": ['alertname=~"Canary.+"', "cluster=eu"]})
    for cluster in ("eu", "us"):
        found = problem_ids(examine(config, f"global: {{external_labels: {{cluster: {cluster}}}}}"))
        assert ("alertmanager/not-reached" in found) is (cluster == "us")


def test_unrelated_rules_are_listed_and_do_not_fail():
    assert problem_ids(examine(DISK)) == ["rules/no-rollback"]
    assert "DiskFull" in find_one(examine(DISK, rule(), changed()), "rules/unrelated").observed
    broad = with_team({**FIRST_ROUTES[0], "matchers": ["severity=critical"]}, *FIRST_ROUTES[1:], {})
    assert problem_ids(examine(DISK, rule(), broad)) == ["rules/unrelated-routed"]


def test_a_policy_that_matches_no_rule_fails():
    found = examine(rule(), policy={"rules": [{"match": ["severity=page"], "action": "rollback"}]})
    assert find_one(found, "rules/no-rollback").severity == "fail"


def test_the_budget_counts_the_peer_wait_of_a_cluster(tmp_path):
    totals = []
    for replicas in (1, 3):
        (tmp_path / "all.yaml").write_text(f"{rule()}\n---\n{{kind: Alertmanager, spec: {{replicas: {replicas}}}}}")
        totals.append(examine_files(tmp_path / "all.yaml").time_paths[0].total)
    assert totals[1] - totals[0] == 15


def test_the_configuration_in_a_secret_is_examined():
    data = {"alertmanager.yaml": base64.b64encode(changed({"group_wait": "5m"}).encode()).decode()}
    assert problem_ids(examine(yaml.safe_dump({"kind": "Secret", "data": data}))) == ["alertmanager/group-wait"]


@pytest.mark.parametrize("text", ["{kind: Virtualservice, metadata: {name: a}}", "{kind: Pod}", "a: b", "[1]"])
def test_files_without_a_known_document_fail(text, tmp_path):
    (tmp_path / "file.yaml").write_text(text)
    assert "files/nothing-checked" in problem_ids(examine_files(tmp_path / "file.yaml").findings)
