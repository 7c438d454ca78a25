"""Queries of ``promql`` checks."""

from typing import Any

import pytest

from daemon.setup.doctor import analysis, examination
from tests.support.builders import release_process
from tests.support.builders.examination import build_context, examine, find_one, problem_ids

DESIGN_DOCUMENT = {
    "error-rate": "100 - sum(rate(http_requests_total{status!~'5..'}[1m])) / sum(rate(http_requests_total[1m])) * 100",
    "latency-p95": "histogram_quantile(0.95, sum(rate(http_request_duration_seconds_bucket[1m])) by (le))",
    "policy": 'sum(rate(policy_evaluations_total{decision!="ERROR"}[5m])) / sum(rate(policy_evaluations_total[5m]))',
    "audit": "sum(rate(audit_events_total[5m])) / sum(rate(policy_evaluations_total[5m]))",
    "sessions": "sum(rate(user_sessions_created_total[5m])) - sum(rate(user_sessions_failed_total[5m]))",
}


def found(query: str, **options: Any) -> list[str]:
    return problem_ids(analysis.examine_queries(build_context(gates=checks(query, **options))))


def checks(query: str, **options: Any) -> dict[str, Any]:
    return {"checks": {"errors": {"kind": "promql", "query": query, "max": 1, **options}}}


@pytest.mark.parametrize("name", DESIGN_DOCUMENT)
def test_queries_of_the_whole_service_fail(name: str) -> None:
    report = examine("", gates=checks(DESIGN_DOCUMENT[name]))
    said = find_one(report, "checks/whole-service")
    assert said.where == "gates.checks.errors.query"
    assert "of the whole service" in said.observed


@pytest.mark.parametrize(
    ("matcher", "wide"),
    [
        ('destination_workload="$workload"', False),
        ('pod=~"$workload-[a-z0-9]+-[a-z0-9]+"', False),
        ('track="$version"', False),
        ('hash="$revision"', False),
        ('service="$canary_service"', False),
        ('version="v4"', False),
        ('destination_workload="$primary"', False),
        ('app="$service", destination_workload!="$primary"', False),
        ('namespace="$namespace"', True),
        ('service="$service"', True),
        ('version=~".*"', True),
        ('version!=""', True),
        ('code="$weight"', True),
    ],
)
def test_matchers_that_select_the_canary(matcher: str, wide: bool) -> None:
    assert found(f"sum(rate(requests{{{matcher}}}[$window]))") == (["checks/whole-service"] if wide else [])


def test_all_queries_except_that_of_the_stable_version_are_examined() -> None:
    canary, examine_cluster = 'sum(requests{version="$version"})', "sum(requests)"
    assert found(canary, stable=examine_cluster, ratio={"max": 1.2}) == []
    assert found(canary, sample={"query": examine_cluster, "min": 100}) == ["checks/whole-service"]
    assert found(f"{canary} / {examine_cluster}") == ["checks/whole-service"]


def test_invalid_queries() -> None:
    assert found("sum(rate(requests[1m]") == ["checks/invalid-query"]
    assert found('rate(requests{version="$version"})') == ["checks/invalid-query"]


def test_the_shipped_checks_measure_the_canary_only() -> None:
    shipped = examination.build_context(release_process.load())
    assert {one.id for one in analysis.examine_queries(shipped)} == {"checks/query"}
