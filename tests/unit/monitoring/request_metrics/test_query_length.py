"""With its default settings, VictoriaMetrics rejects a query of more than 16,384 bytes."""

import pytest

from daemon.model.measurements import ChartMetric
from daemon.monitoring.prometheus.described_metrics import _chart_query
from daemon.monitoring.promql.query_limit import join_within_limit
from daemon.monitoring.request_metrics import families
from daemon.monitoring.request_metrics.alert_rules import rule_groups
from daemon.monitoring.request_metrics.description import (
    SCRAPED_POD,
    RequestDescription,
    describe_counter,
    select_sources,
)
from daemon.monitoring.request_metrics.discovery import describe_series, discovery_queries
from daemon.monitoring.request_metrics.gateway_rules import GatewayRules
from daemon.monitoring.request_metrics.gateway_series import GatewaySeries, Version
from daemon.setup.protect.gateways.scraping import METRICS
from tests.support.builders import samples

LIMIT = 16_384
NAME = "a" * 55
CANARY = samples.canary(workload=NAME)


def test_parts_are_joined_up_to_the_limit():
    assert [len(one) for one in join_within_limit(["a" * 8190, "b" * 8190, "c", "ü" * 8190])] == [LIMIT, 1, 8190]


def test_the_discovery_needs_few_queries_within_the_limit():
    queries = discovery_queries(CANARY)
    assert 0 < len(queries) <= 3
    assert max(map(len, queries)) <= LIMIT


@pytest.mark.parametrize("family", families.FAMILIES, ids=lambda one: one.counter)
def test_rules_and_charts_stay_within_the_limit(family):
    labels = dict.fromkeys((family.status[0], *families.PATH_LABELS[:2], families.ERROR_TYPE), "200")
    counters = describe_counter(family, [labels], ["/actuator/health/liveness", "/actuator/health/readiness"])
    pods = f"{NAME}-[a-z0-9]+", f"{NAME}-primary-[a-z0-9]+"
    description = RequestDescription("shop", NAME, counters, SCRAPED_POD, *pods, histogram=family.histogram)
    source = select_sources(description, CANARY, ("v2", "v1")).canary

    queries = [
        rule["expr"] for group in rule_groups(description, callers=(), bounds_latency=True) for rule in group["rules"]
    ]
    queries += [_chart_query(metric, source, 60) for metric in ChartMetric]

    assert max(map(len, queries)) <= LIMIT


def test_the_scrape_interval_is_that_of_the_series_that_the_rules_use():
    place = {"namespace": CANARY.workload_namespace, "pod": "podinfo-primary-7c9d8f6b5-x2x7q", "pullback_place": "1"}
    series = [
        ({"__name__": "pullback_scrape_seconds", "pullback_place": "4"}, 15.0),
        ({"__name__": "pullback_scrape_seconds", "pullback_place": "1"}, 60.0),
        ({"__name__": "http_requests_total", "code": "200", **place}, 100.0),
    ]
    assert describe_series(samples.canary(), series).scrape_seconds == 60


@pytest.mark.parametrize("metric", METRICS.values(), ids=METRICS)
def test_the_rules_about_a_gateway_stay_within_the_limit(metric):
    versions = Version(NAME, [f"{NAME}-canary"], False), Version(NAME, [NAME, f"{NAME}-primary"], True)
    group = GatewayRules(NAME, [GatewaySeries(metric, *versions, ["ingress"])], 15).build_group()
    assert max(len(rule["expr"]) for rule in group["rules"]) <= LIMIT
