"""Every defect in the example documents is found, and the shipped configuration has none."""

import pytest

from daemon.setup.doctor.examination import FindingSeverity
from tests.support.builders.examination import CHECKOUT, DATA, examine_files, find_one, problem_ids
from tests.support.builders.route_samples import DIALECTS, SAMPLES

DEFECTS = [
    ("another service answers the rollback webhook", "hooks/other-rollback-hook", "canary-hooks.yaml:10"),
    ("a ratio is printed as percent", "rules/ratio-as-percent", "alerts.yaml:21"),
    ("an annotation prints a missing label", "rules/missing-label", "alerts.yaml:21"),
    ("for: 2m exceeds the budget", "rules/over-budget", "alerts.yaml:16"),
    ("the version is hard-coded", "rules/fixed-version", "alerts.yaml:11"),
    ("interval x threshold", "canary/rollback-time", "canary.yaml:14"),
    ("a load test of 5m in an interval of 1m", "hooks/load-test-blocks", "canary-hooks.yaml:23"),
    ("rollout timeouts over the interval", "hooks/rollout-over-interval", "canary-hooks.yaml:7"),
    ("stepWeight is not the stages", "canary/weights", "canary.yaml:16"),
    ("inline queries", "canary/inline-query", "canary.yaml:23"),
    ("queries over the whole service", "canary/whole-service", "canary.yaml:23"),
    ("helm upgrade --wait as the rollback", "runbook/helm-wait", "rollback.sh:6"),
    ("kubectl delete pods", "runbook/delete-pods", "rollback.sh:12"),
    ("header routes stay open", "routes/canary-only", "virtual-service.yaml:9"),
    ("opt-in routes stay open", "routes/canary-only", "opt-in.yaml:9"),
    ("the internal HTTPRoute stays open", "routes/canary-only", "http-route.yaml:11"),
    ("two VirtualServices on one host", "routes/duplicate-host", "virtual-service-weights.yaml:6"),
    ("thresholds disagree", "thresholds/latency", "canary.yaml:29"),
    ("seconds over the budget", "budget/over", "alerts.yaml:10"),
]


@pytest.mark.parametrize(("what", "name", "where"), DEFECTS, ids=[what for what, _, _ in DEFECTS])
def test_each_defect_is_found_at_its_line(what: str, name: str, where: str) -> None:
    report = examine_files(*sorted(DATA.iterdir()))
    places = [one.where for one in report.findings if one.id == name and one.severity is not FindingSeverity.OK]
    assert any(f"{DATA}/{where}" in place.split(" ")[0] for place in places), places


def test_the_shipped_alerting_has_no_problems() -> None:
    folders = ("alertmanager", "flagger", "prometheus")
    report = examine_files(
        *(path for folder in folders for path in sorted((CHECKOUT / "config" / folder).glob("*.yaml")))
    )
    assert problem_ids(report.findings) == []
    assert find_one(report.findings, "budget/met").observed.startswith(
        "CanaryHighErrorRate: 51s from the first failed request"
    )
    assert {one.id for one in report.findings} >= {"hooks/configured", "rules/alert", "alertmanager/route"}


def test_the_shipped_routes_have_no_problems() -> None:
    report = examine_files(*(CHECKOUT / "config/flagger").glob("*.yaml"), *(CHECKOUT / "config/istio").glob("*.yaml"))
    assert problem_ids(report.findings) == []
    assert "routes/redirected" in {one.id for one in report.findings}


def test_the_shipped_canaries_without_flagger_are_found() -> None:
    paths = sorted((CHECKOUT / "config").glob("*/*.yaml"))
    others = {"alertmanager", "argo-cd", "flux", "prometheus"}
    report = examine_files(*(path for path in paths if path.parent.name not in others))
    assert problem_ids(report.findings) == []
    found = {one.where.split(" ", 1)[1]: one.observed for one in report.findings if one.id == "canary/found"}
    examples = {f"{kind} shop/{SAMPLES[dialect].example.name}" for dialect, kind in DIALECTS.items()}
    assert found.keys() == examples | {"Rollout shop/orders"}
    assert found["VirtualService shop/checkout"].endswith(", weights by the stage driver")


def test_a_rollback_redirects_the_shipped_http_route() -> None:
    report = examine_files(CHECKOUT / "config/gateway-api/internal.yaml")
    assert problem_ids(report.findings) == []
    assert find_one(report.findings, "routes/redirected").observed.startswith(
        "rules[0] sends matching requests only to the canary"
    )


def test_time_paths_and_the_best_improvement() -> None:
    (slow, fast) = examine_files(DATA / "alerts.yaml").time_paths
    assert [(path.error_rate, path.total) for path in (slow, fast)] == [(0.05, 198.0), (1.0, 169.5)]
    assert slow.best_improvement is not None
    assert (slow.best_improvement.change, slow.best_improvement.saves) == ("CanaryHighErrorRate without `for`", 120.0)
