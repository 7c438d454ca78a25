"""Alert rules with and without problems."""

import pytest
import yaml

from tests.support.builders.doctor_rules import GOOD, rule
from tests.support.builders.examination import examine, find_one, problem_ids


def test_a_correct_rule_has_no_problems() -> None:
    assert problem_ids(examine(rule())) == []


@pytest.mark.parametrize(
    "by",
    ["namespace, canary", "namespace, deployment", "destination_workload_namespace, destination_workload", "version",
     "namespace, app", "host", "pod_template_hash"],
)  # fmt: skip
def test_labels_that_identify_a_canary(by: str) -> None:
    assert "rules/no-correlation" not in problem_ids(examine(rule(GOOD.replace("namespace, workload, version", by))))


@pytest.mark.parametrize("by", ["le", "canary", "workload", "namespace", "app", "pod"])
def test_labels_that_do_not_identify_a_canary(by: str) -> None:
    found = examine(rule(GOOD.replace("namespace, workload, version", by)), correlation={"fallback": "none"})
    assert find_one(found, "rules/no-correlation").severity == "fail"
    found = examine(rule(GOOD.replace("namespace, workload, version", by)))
    assert find_one(found, "rules/no-correlation").severity == ("fail" if by in {"canary", "workload"} else "warn")


def test_labels_of_the_rule_count_if_they_have_a_value() -> None:
    bare = GOOD.replace("namespace, workload, version", "ns, w")
    renamed = {"namespace": "{{ $labels.ns }}", "workload": "{{ $labels.w }}"}
    assert problem_ids(examine(rule(bare, labels=renamed))) == []
    assert "rules/no-correlation" in problem_ids(
        examine(rule(bare, labels={**renamed, "workload": "{{ $labels.gone }}"}))
    )
    assert problem_ids(examine(rule(bare, labels={"namespace": "shop", "canary": "podinfo"}))) == []


def test_a_namespace_is_enough_with_the_fallback_single_active() -> None:
    text = rule(GOOD.replace("namespace, workload, version", "namespace"))
    assert problem_ids(examine(text, correlation={"fallback": "single-active"})) == []


@pytest.mark.parametrize("matcher", ['version="v4"', 'destination_version=~"v4.0"', 'version=~"v4"'])
def test_a_fixed_version_in_the_expression(matcher: str) -> None:
    found = examine(rule(GOOD.replace("[1m]", f"{{{matcher}}}[1m]").replace("{code=~'5..'}{", "{code=~'5..', ")))
    assert "version" in find_one(found, "rules/fixed-version").observed


@pytest.mark.parametrize("matcher", ['version="unknown"', 'version!="v4"', 'version=~"v.+"', 'version=""'])
def test_matchers_that_do_not_fix_the_version(matcher: str) -> None:
    text = GOOD.replace("http_requests_total[1m]", f"http_requests_total{{{matcher}}}[1m]")
    assert problem_ids(examine(rule(text))) == []


def test_a_fixed_version_in_the_labels() -> None:
    assert problem_ids(examine(rule(labels={"version": "v4.0.0"}))) == ["rules/fixed-version"]


@pytest.mark.parametrize(
    ("expr", "text", "found"),
    [
        (GOOD, "{{ $value }}%", ["rules/ratio-as-percent"]),
        (GOOD, '{{ printf "%.2f" $value }} percent', ["rules/ratio-as-percent"]),
        (GOOD, "{{ $value | humanizePercentage }}", []),
        (GOOD, "{{ $value | humanizePercentage }} of 100%", []),
        (GOOD.replace(" > 0.01", " * 100 > 1"), "{{ $value }}%", []),
        (GOOD.replace(" > 0.01", " * 100 > 1"), "{{ $value | humanizePercentage }}", ["rules/percent-as-ratio"]),
        (GOOD, "{{ $labels.pod }} fails", ["rules/missing-label"]),
        (GOOD, "{{ $labels.workload }} fails", []),
    ],
)
def test_values_and_labels_in_annotations(expr: str, text: str, found: list[str]) -> None:
    assert problem_ids(examine(rule(expr, annotations={"summary": text}))) == found


@pytest.mark.parametrize(("hold", "over"), [("0s", False), ("30s", False), ("50s", True), ("2m", True)])
def test_the_duration_of_a_rollback_alert_has_a_limit(hold: str, over: bool) -> None:
    assert ("rules/over-budget" in problem_ids(examine(rule(**{"for": hold})))) is over


def test_the_duration_of_a_warning_has_no_limit() -> None:
    assert problem_ids(examine(rule(), rule(severity="warning", **{"for": "10m"}))) == []


def test_alerts_without_an_action_are_reported_and_not_examined() -> None:
    assert problem_ids(examine(rule("sum(up)", severity="info"))) == ["rules/no-action", "rules/no-rollback"]


def test_an_invalid_expression_is_the_only_problem_of_its_rule() -> None:
    found = examine(rule("sum(rate(x[5m]"))
    assert "rules/invalid-expression" in problem_ids(found)
    assert "rules/no-correlation" not in problem_ids(found)


def test_a_window_needs_two_samples() -> None:
    prometheus = "global: {scrape_interval: 40s}\nalerting: {alertmanagers: [{}]}"
    assert "rules/short-window" in problem_ids(examine(rule(), prometheus))
    assert "rules/short-window" not in problem_ids(examine(rule(), prometheus.replace("40s", "15s")))


@pytest.mark.parametrize(
    ("limits", "found"),
    [({"max": 1}, []), ({"max": 1.5}, []), ({"max": 0.1}, ["thresholds/errors"]), ({"max": 5}, ["thresholds/errors"])],
)
def test_different_thresholds_of_alert_and_canary(limits: dict[str, float], found: list[str]) -> None:
    metric = {"name": "e", "thresholdRange": limits,
              "query": 'sum(rate(e{pod=~"canary.*"}[1m])) / sum(rate(r{pod=~"canary.*"}[1m])) * 100'}  # fmt: skip
    canary = {"apiVersion": "flagger.app/v1beta1", "kind": "Canary", "metadata": {"name": "c"},
              "spec": {"analysis": {"metrics": [metric]}}}  # fmt: skip
    observed = [one for one in problem_ids(examine(rule(), yaml.safe_dump(canary))) if one.startswith("thresholds/")]
    assert observed == found


def test_a_slow_rule_about_pods_gets_no_advice_about_requests() -> None:
    crash_loop = rule('kube_pod_container_status_waiting_reason{reason="CrashLoopBackOff"} > 0', **{"for": "5m"})
    found = find_one(examine(crash_loop), "rules/over-budget")
    assert (found.severity, "request" in found.observed + found.fix) == ("warn", False)
