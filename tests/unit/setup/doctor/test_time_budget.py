"""The time from the first failed request to 0%."""

import pytest
import yaml

from daemon.setup.doctor import engine
from tests.support.builders.doctor_rules import GOOD, rule
from tests.support.builders.examination import CHECKOUT, build_context, examine, find_one, parse, problem_ids

ROUTE = (CHECKOUT / "config/alertmanager/alertmanager.yaml").read_text()
PROMETHEUS = "global: {scrape_interval: 30s, evaluation_interval: 20s}\nalerting: {alertmanagers: [{}]}"


def total_seconds(*texts: str, budget: float = 60.0) -> list[float]:
    return [path.total for path in engine.examine_documents(parse(*texts), [], build_context(budget)).time_paths]


def test_the_total_of_all_segments() -> None:
    # 60 s x 1% / 5% = 12, scrape 15, evaluation 15, webhook and write 1, Envoy 2
    assert total_seconds(rule()) == [45.0, 33.6]


def test_intervals_come_from_the_configurations() -> None:
    assert total_seconds(rule(), PROMETHEUS)[0] == 12 + 30 + 15 + 3
    assert total_seconds(rule().replace("interval: 15s", "limit: 0"), PROMETHEUS)[0] == 12 + 30 + 20 + 3
    slow = ROUTE.replace("group_wait: 0s", "group_wait: 30s", 1)
    assert total_seconds(rule(), slow)[0] == 45 + 30
    joined = ROUTE.replace("['...']", "[alertname]")
    assert total_seconds(rule(), joined)[0] == 45 + 5


def test_for_ends_at_an_evaluation() -> None:
    assert total_seconds(rule(**{"for": "20s"}))[0] == 45 + 30


def test_the_fastest_rule_is_used_for_each_error_rate() -> None:
    fast = GOOD.replace("[1m]", "[30s]").replace("> 0.01", "> 0.2")
    two = yaml.safe_load(rule())
    two["groups"][0]["rules"].append({**two["groups"][0]["rules"][0], "alert": "Fast", "expr": fast})
    report = engine.examine_documents(parse(yaml.safe_dump(two)), [], build_context())
    assert [(path.rule.name, path.total) for path in report.time_paths] == [
        ("CanaryHighErrorRate", 45.0),
        ("CanaryHighErrorRate", 33.6),
    ]


@pytest.mark.parametrize(
    ("text", "change"),
    [
        (rule(**{"for": "2m"}), "CanaryHighErrorRate without `for`: saves 2m"),
        (rule(interval="2m"), "interval: 15s for the rule's group: saves 1m45s"),
        (rule(GOOD.replace("[1m]", "[10m]")), "a window of 1m: saves 1m48s"),
    ],
)
def test_the_fix_is_the_best_improvement(text: str, change: str) -> None:
    assert find_one(examine(text), "budget/over").fix == change


def test_the_budget_can_be_changed() -> None:
    found = engine.examine_documents(parse(rule()), [], build_context(budget=30.0)).findings
    assert "budget/over" in problem_ids(found)


def test_a_rule_that_does_not_fire() -> None:
    assert "budget/no-rule" in problem_ids(examine(rule(GOOD.replace("0.01", "0.1"))))


def test_a_rule_with_an_unknown_recording() -> None:
    found = examine(rule("job:errors:ratio5m > 0.01"))
    assert problem_ids(found) == ["budget/unknown"]


def test_a_recording_rule_in_another_group_adds_its_interval() -> None:
    here = {"record": "job:errors:ratio", "expr": GOOD.removesuffix(" > 0.01")}
    alert = yaml.safe_load(rule("job:errors:ratio > 0.01"))["groups"][0]["rules"][0]
    together = {"groups": [{"name": "a", "interval": "15s", "rules": [here, alert]}]}
    apart = {"groups": [{"name": "b", "interval": "30s", "rules": [here]},
                        {"name": "a", "interval": "15s", "rules": [alert]}]}  # fmt: skip
    assert total_seconds(yaml.safe_dump(together))[0] == 45
    assert total_seconds(yaml.safe_dump(apart))[0] == 45 + 30


def test_a_prometheus_without_rules_needs_no_alertmanager():
    findings = examine("global: {scrape_interval: 10s}\nscrape_configs: [{job_name: linkerd-proxy}]")
    assert find_one(findings, "prometheus/no-alertmanager").severity == "warn"
