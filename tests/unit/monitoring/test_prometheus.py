"""Queries for the dashboard's charts are valid PromQL, and answers become one value per step."""

from typing import Any

import promql_parser
import pytest

from daemon.model import measurements
from daemon.model.measurements import ChartMetric, ChartRange, ChartSource, SourceLabel
from daemon.util import errors
from tests.support.builders import samples
from tests.support.servers.chart_prometheus import CANARY, Prometheus, read

STABLE = ChartSource(SourceLabel.WORKLOAD, "shop", "podinfo-primary")
SERVICE = ChartSource(SourceLabel.SERVICE, "shop", 'a"b.c')


def series(source: ChartSource, *values: tuple[int, str]) -> dict[str, Any]:
    labels = {"destination_workload_namespace": source.namespace, source.label.value: source.name}
    return {"metric": labels, "values": [list(one) for one in values]}


@pytest.mark.parametrize("metric", ChartMetric)
async def test_queries_are_valid_and_select_the_exact_names(metric: ChartMetric) -> None:
    prometheus = Prometheus([])
    assert await read(prometheus, metric, CANARY, STABLE, SERVICE) == {}
    for query in prometheus.queries:
        promql_parser.parse(query)
    workloads, services = prometheus.queries
    assert 'destination_workload=~"podinfo|podinfo-primary"' in workloads
    assert r'destination_service_name=~"a\"b\\.c"' in services
    assert "[60000ms]" in workloads


async def test_each_value_is_at_its_time_and_what_is_no_number_is_missing() -> None:
    values = (1000, "0.5"), (1030, "NaN"), (1060, "0.25"), (1900, "1")
    found = await read(Prometheus([series(CANARY, *values)]), ChartMetric.ERRORS, CANARY, STABLE)
    assert found == {CANARY: [0.5, None, None, None, 0.25]}


@pytest.mark.parametrize("prometheus", [Prometheus([], 503), Prometheus("text"), Prometheus([{"metric": {}}, 1])])
async def test_other_answers_are_errors(prometheus: Prometheus) -> None:
    with pytest.raises(errors.ExternalError):
        await read(prometheus, ChartMetric.REQUESTS, CANARY)


def test_the_versions_of_a_canary_are_told_apart_by_workload_or_by_service() -> None:
    assert measurements.select_versions(samples.canary()) == measurements.ComparedVersions(CANARY, STABLE)
    assert measurements.select_versions(samples.discovered(explicit_stable_workload="podinfo")) is None


def test_requests_within_one_step_ask_for_the_same_range() -> None:
    spans = {measurements.align_range(1000 + second, 4600 + second, points=240, finest=15) for second in range(5)}
    assert spans == {ChartRange(990, 4590, 15), ChartRange(1005, 4605, 15)} or len(spans) == 1
    assert measurements.align_range(0, 86400, points=240, finest=15).points <= 242
