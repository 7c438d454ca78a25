"""Which alert rules protect a canary, and whether their alerts arrive."""

import json
import re
import types

import pytest
import yarl

from daemon.detection.coverage.clients import AlertSignal, AnswerCache
from daemon.detection.coverage.policy import delivery
from daemon.detection.coverage.policy.rules import RuleExamination, read_rules
from daemon.model.alert import LabelNames
from daemon.monitoring.prometheus.rule_groups import read_groups
from daemon.settings import Settings
from daemon.setup.protect import settings as _settings
from daemon.util.http.http_client import HttpResponse
from tests.support.builders.samples import canary

STABLE = {"status": "200", "app": "podinfo-primary", "pod": "podinfo-primary-5d8f7c9b64-x2x4z", "namespace": "shop"}
RATIO = (
    'sum {0} (rate(http_requests_total{{{1}status=~"5.."}}[1m])) '
    "/ sum {0} (rate(http_requests_total{{{1}}}[1m])) > 0.05"
)
BY_APP = RATIO.format("by (namespace, app)", "")


def respond(status, data):
    return HttpResponse(yarl.URL(), status, {}, json.dumps({"data": data}).encode(), is_complete=True)


def is_working(query, series=STABLE, samples=4, records=(), **labels):
    """Prometheus has one series of http_requests_total for the stable pods, and nothing else."""
    rule = {"name": "CanaryErrors", "type": "alerting", "query": query, "labels": {"severity": "critical", **labels}}
    rules = read_rules(read_groups({"data": {"groups": [{"rules": [*records, rule]}]}}), Settings().rules)
    examination = RuleExamination(canary(), rules, LabelNames(), has_traffic=False)
    parts = " or ".join(examination.queries).split("label_replace(")
    numbers = [re.search(r'operand", "(\d+)', one)[1] for one in parts if "http_requests_total" in one and series]
    return bool(examination.find_working([({**series, "pullback_operand": one}, samples) for one in numbers]))


def test_a_rule_about_the_failures_of_the_canary_counts():
    assert is_working(BY_APP)
    assert is_working(RATIO.format("", 'app="podinfo",'))
    assert is_working(RATIO.format("", ""), canary="podinfo")
    assert is_working(RATIO.format("by (pod)", 'pod!~".*primary.*",'))
    assert is_working(f"{BY_APP} unless maintenance or other")
    assert is_working("ratio > 0.1", records=[{"type": "recording", "name": "ratio", "query": BY_APP}])


@pytest.mark.parametrize(
    ("query", "changes"),
    [
        (BY_APP, {"series": {}}),
        (BY_APP, {"series": {"code": "200"}}),
        (BY_APP, {"samples": 1}),
        (BY_APP, {"namespace": "mail"}),
        (BY_APP, {"severity": "warning"}),
        (f"{BY_APP} and on () pullback_canary_active", {}),
        (RATIO.format("", ""), {}),
        (RATIO.format("by (app)", 'app="cart",'), {}),
        (RATIO.format("by (app)", 'app="podinfo-primary",'), {}),
        (RATIO.format("by (app)", 'version!="",'), {}),
        ("sum by (app) (rate(http_requests_total[1m])) > 1000", {}),
        ("flagger_canary_status > 1", {}),
        ("loop", {"records": [{"type": "recording", "name": "loop", "query": "loop"}]}),
        ("not PromQL(", {}),
    ],
)
def test_a_rule_that_cannot_fire_for_the_canary_does_not_count(query, changes):
    assert not is_working(query, **changes)


@pytest.mark.parametrize(
    ("changes", "arrives"),
    [
        ({}, True),
        ({"sends_alerts": None}, True),
        ({"sends_alerts": False}, False),
        ({"external_labels": {"region": "us"}}, False),
        ({"external_labels": {}}, False),
        ({"routing": None}, False),
        ({"routing": None, "has_watchdog": True}, True),
    ],
)
def test_the_settings_of_protect_let_only_the_alerts_of_this_cluster_arrive(changes, arrives):
    external = _settings.read_external_labels({"global": {"external_labels": {"region": "eu", "replica": "a"}}})
    routing = {"route": {"receiver": "pager"}}
    settings = Settings(
        alert_polling=_settings.build_polling("http://alertmanager", routing, external, canary()),
        correlation=_settings.build_correlation(external),
    )
    known = {"sends_alerts": True, "external_labels": {"region": "eu", "replica": "b"}, "routing": routing}
    known |= {"polling": settings.alert_polling.selection, "policy": settings.rules, "has_watchdog": False}
    labels = {"alertname": "CanaryHighErrorRate", "severity": "critical"}
    assert delivery.examine(delivery.Delivery(**known | changes), labels, "", is_given=True).holds is arrives


async def test_polling_is_no_evidence_for_a_canary_that_nobody_has_protected():
    """The checker would store that evidence, and the canary would count as protected from then on."""
    rule = {"name": "CanaryErrors", "query": BY_APP, "labels": {"severity": "critical"}, "health": "ok"}
    answers = {"rules": {"groups": [{"rules": [rule]}]}}

    async def send(_method, path, *_):
        return respond(200 if path in answers else 404, answers.get(path))

    async def read(*_):
        return {"result": [{"metric": STABLE | {"pullback_operand": "0"}, "value": [0, "4"]}]}

    async def read_routing():
        return {"route": {"receiver": "pager"}}

    api = types.SimpleNamespace(name="Prometheus", send=send, read=read)
    settings = Settings(alert_polling={"match": ['alertname=~"Canary.+"']})
    polling = settings.alert_polling.selection
    signal = AlertSignal(
        api,
        read_routing,
        bool,
        polling,
        settings.rules,
        LabelNames(),
        AnswerCache(),
        settings.is_given,
        split_counters=lambda _: frozenset(),
        lacks_grpc_status=lambda _: False,
    )
    links = [await signal.examine(one, has_traffic=False) for one in (canary(), canary(protection="requested"))]
    assert [link.holds for link in links] == [False, True]


def test_a_canary_with_a_route_in_alertmanager_does_not_end_the_polling_for_others():
    present = {"alert_polling": _settings.build_polling("http://alertmanager", {"route": {}}, {}, canary())}
    routed = {"alert_polling": present["alert_polling"] | {"match": ['alertname=~"PullbackDrill"']}}
    assert [_settings.merge(present, routed, is_shared=one) for one in (True, False)] == [present, routed]


@pytest.mark.parametrize(
    ("state", "holds", "reason"),
    [({"health": "unknown"}, None, "not evaluated"), ({"health": "err", "lastError": "duplicate"}, False, "duplicate")],
)
async def test_a_rule_counts_only_after_an_evaluation_without_an_error(state, holds, reason):
    rule = {"name": "CanaryErrors", "query": BY_APP, "labels": {"severity": "critical"}, **state}

    async def send(*_):
        return respond(200, {"groups": [{"rules": [rule]}]})

    async def read(*_):
        return {"result": [{"metric": STABLE | {"pullback_operand": "0"}, "value": [0, "4"]}]}

    api, settings = types.SimpleNamespace(name="Prometheus", send=send, read=read), Settings()
    signal = AlertSignal(
        api,
        None,
        lambda: True,
        settings.alert_polling.selection,
        settings.rules,
        LabelNames(),
        AnswerCache(),
        settings.is_given,
        split_counters=lambda _: frozenset(),
        lacks_grpc_status=lambda _: False,
    )
    link = await signal.examine(canary(), has_traffic=False)
    assert (link.holds, reason in link.text) == (holds, True)


def test_a_rule_for_one_version_waits_for_the_series_of_that_version():
    query = RATIO.format("", 'version="v6",')
    rule = {"name": "CanaryErrors", "type": "alerting", "query": query, "labels": {"severity": "critical"}}
    rules = read_rules(read_groups({"data": {"groups": [{"rules": [rule]}]}}), Settings().rules)
    examination = RuleExamination(canary(), rules, LabelNames(), has_traffic=False)
    assert examination.find_working([]) == []
    assert list(examination.problems) == ["a rule selects the version v6, of which the canary has no series yet"]
