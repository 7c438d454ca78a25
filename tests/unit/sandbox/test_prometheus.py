"""The sandbox changes only durations in the alert rules, and only addresses in the configuration of Alertmanager."""

import re
from pathlib import Path
from typing import Any

import pytest
import yaml

from daemon.sandbox.programs.alertmanager import with_receiver
from daemon.sandbox.programs.prometheus import Workload, prometheus_config, shorten_rules

CONFIG = Path(__file__).parents[3] / "config"
RULES = [CONFIG / "prometheus" / "canary-rules.yaml", CONFIG / "prometheus" / "watchdog-rules.yaml"]
CANARY = Workload("podinfo-canary", "shop", "podinfo", "podinfo-canary", "v2")


def rules_of(path: Path) -> dict[str, Any]:
    loaded: dict[str, Any] = yaml.safe_load(path.read_text("utf-8"))
    return loaded


def without_durations(value: Any) -> Any:
    """Remove all durations from a text, with another pattern than the code under test."""
    if isinstance(value, dict):
        return {key: without_durations(each) for key, each in value.items()}
    if isinstance(value, list):
        return [without_durations(each) for each in value]
    return re.sub(r"\b\d+(ms|s|m|h)\b", "DURATION", value) if isinstance(value, str) else value


@pytest.mark.parametrize("path", RULES, ids=lambda path: path.name)
def test_shortening_changes_only_durations(path: Path) -> None:
    shipped = rules_of(path)
    assert without_durations(shorten_rules(shipped, 1.0)) == without_durations(shipped)


@pytest.mark.parametrize("path", RULES, ids=lambda path: path.name)
def test_every_duration_is_shortened_by_the_same_factor(path: Path) -> None:
    def durations(rules: dict[str, Any]) -> list[int]:
        text = yaml.safe_dump(rules)
        units = {"ms": 1, "s": 1000, "m": 60_000}
        return [int(number) * units[unit] for number, unit in re.findall(r"\b(\d+)(ms|s|m)\b", text)]

    shipped, demo = durations(rules_of(path)), durations(shorten_rules(rules_of(path), 1.0))
    assert shipped
    assert [round(each / 15) for each in shipped] == demo


def test_shortening_leaves_annotations_alone() -> None:
    rule = {
        "alert": "A",
        "expr": "rate(x[1m] offset 40s) > 5",
        "for": "30s",
        "annotations": {"summary": "in 15s"},
    }
    (group,) = shorten_rules({"groups": [{"name": "g", "interval": "15s", "rules": [rule]}]}, 1.0)["groups"]
    assert group["interval"] == "1000ms"
    assert group["rules"] == [{**rule, "expr": "rate(x[4000ms] offset 2667ms) > 5", "for": "2000ms"}]


def test_with_the_default_interval_the_durations_do_not_change() -> None:
    rule = {"record": "r", "expr": "rate(x[1m30s])"}
    (group,) = shorten_rules({"groups": [{"name": "g", "rules": [rule]}]}, 15)["groups"]
    assert group["rules"][0]["expr"] == "rate(x[90000ms])"


def test_metrics_of_envoy_get_the_names_and_labels_of_istio() -> None:
    config = prometheus_config(
        envoy_admin="127.0.0.1:1",
        workloads=[CANARY],
        rule_files=[Path("rules.yaml")],
        alertmanager="127.0.0.1:2",
        scrape_seconds=1.0,
    )
    (scrape,) = config["scrape_configs"]
    labels = {
        step["target_label"]: step.get("replacement")
        for step in scrape["metric_relabel_configs"]
        if step.get("source_labels") == ["envoy_cluster_name"]
    }
    assert labels == {
        "destination_workload": "podinfo",
        "destination_workload_namespace": "shop",
        "destination_service_name": "podinfo-canary",
        "destination_version": "v2",
    }
    assert config["global"]["scrape_interval"] == "1000ms"


def test_only_url_and_token_file_of_alertmanager_change() -> None:
    shipped = yaml.safe_load((CONFIG / "alertmanager" / "alertmanager.yaml").read_text("utf-8"))
    before = yaml.safe_dump(shipped)
    demo = with_receiver(shipped, "http://127.0.0.1:9/hook", Path("/tmp/token"))  # noqa: S108
    assert yaml.safe_dump(shipped) == before
    put_back = (
        yaml.safe_dump(demo)
        .replace("http://127.0.0.1:9/hook", "http://pullback.pullback.svc:8080/webhooks/alertmanager")
        .replace("/tmp/token", "/etc/alertmanager/secrets/pullback/token")  # noqa: S108
    )
    assert put_back == before
    assert yaml.safe_dump(demo).count("/tmp/token") == 2  # noqa: S108


def test_the_route_to_pullback_has_no_delay() -> None:
    shipped = yaml.safe_load((CONFIG / "alertmanager" / "alertmanager.yaml").read_text("utf-8"))
    route, watchdog, _drill, _default = shipped["route"]["routes"]
    assert route["group_wait"] == watchdog["group_wait"] == "0s"
    assert (route["group_interval"], route["repeat_interval"]) == ("5s", "1m")
    assert route["group_by"] == ["..."]
