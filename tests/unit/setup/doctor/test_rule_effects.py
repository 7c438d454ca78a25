"""``doctor`` says which canaries each rule would roll back, only hold, or miss."""

import dataclasses

import pytest
import yaml

from daemon.setup.doctor import engine
from daemon.setup.doctor.rule_series import build_query
from tests.support.builders import objects
from tests.support.builders.doctor_rules import rule
from tests.support.builders.examination import build_context, examine, find_one, parse, problem_ids
from tests.support.cluster import argo_rollout_setup as argo
from tests.support.docs.documents import DOCS, Document

ERRORS = "sum{by}(rate(http_requests_total{{{matchers}}}[1m])) > 1"
BOTH = f"shop/cart, shop/{argo.NAME}"
ROUTES = "route: {receiver: team}\nreceivers: [{name: team}]"


def build_objects():
    deployment = objects.deployment("shop", "cart")
    deployment["spec"]["template"]["metadata"]["labels"]["team"] = "storefront"
    cart = objects.canary("shop", "cart"), objects.virtual_service("shop", "cart", canary_weight=0), deployment
    return yaml.safe_dump_all([*cart, argo.rollout("shop", argo.BY_SERVICES), argo.virtual_service("shop", 0)])


def build_rule(matchers="", by="", **labels):
    return rule(ERRORS.format(by=by and f" by ({by}) ", matchers=matchers), labels=labels)


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        (build_rule(), f"would roll back {BOTH}"),
        (build_rule('namespace="shop"', component="canary"), f"would roll back {BOTH}"),
        (build_rule('version="canary"', "status"), f"would roll back {BOTH}"),
        (build_rule(severity="warning"), f"would only hold {BOTH}"),
        (build_rule(namespace="shop", canary="cart"), f"would roll back shop/cart, and miss shop/{argo.NAME}"),
        (build_rule('app="cart"', "app"), f"would roll back shop/cart, and miss shop/{argo.NAME}; if the rule"),
    ],
)
def test_a_rule_that_works_lists_its_canaries(given, expected):
    found = examine(given, build_objects())
    assert expected in find_one(found, "rules/stops").observed
    assert [one.id for one in found if one.id in {"rules/stops-nothing", "rules/fixed-version"}] == []


@pytest.mark.parametrize(
    ("given", "name", "observed", "fix"),
    [
        (
            build_rule(team="sre"),
            "only-holds",
            f"roll back shop/{argo.NAME}, and only hold shop/cart",
            "`canary: cart`",
        ),
        (build_rule(component="backend"), "stops-nothing", f"would miss {BOTH}", "`canary: cart`"),
        (build_rule(namespace="shop", canary="crat"), "stops-nothing", "no canary of that name", "`canary: cart`"),
        (build_rule(namespace="bank", canary="cart"), "stops-nothing", "about namespace bank", "the namespace"),
        (build_rule('track="stable"'), "stops-nothing", "the stable version", "the canary's pods"),
    ],
)
def test_a_rule_that_does_not_work_gets_the_label_that_settles_it(given, name, observed, fix):
    found = examine(given, build_objects())
    finding = find_one(found, f"rules/{name}")
    assert (observed in finding.observed, fix in finding.fix) == (True, True), finding
    assert not {"rules/alert", "rules/stops", "rules/no-correlation"} & {one.id for one in found}


@pytest.mark.parametrize(
    ("given", "deciding"),
    [
        (build_rule(by="namespace, app, status"), "(app, namespace decide)"),
        (build_rule(by="unit", canary="{{ $labels.unit }}"), "(canary decides)"),
        (build_rule('version="v9"'), "(version decides)"),
        (rule("rate(errors_total[1m]) > 1"), "(the labels of its series decide)"),
    ],
)
def test_nothing_is_claimed_if_the_firing_alert_decides(given, deciding):
    found = examine(given, build_objects())
    assert deciding in find_one(found, "rules/depends-on-labels").observed
    assert not [one for one in found if one.id.startswith("rules/stops")]


def test_a_rule_that_can_never_match_fails_without_any_canary():
    assert (
        find_one(examine(build_rule('track="canary"', component="backend")), "rules/stops-nothing").severity == "fail"
    )


def test_a_polled_rule_misses_the_canaries_that_nobody_has_protected():
    polling = {"alertmanager_urls": ["http://alertmanager"], "match": ['alertname=~"Canary.+"']}
    documents = build_rule(), build_objects(), ROUTES
    assert (
        "pullback protect shop/cart" in find_one(examine(*documents, alert_polling=polling), "rules/not-protected").fix
    )
    assert find_one(examine(*documents, alert_polling=polling, detection={"mode": "act"}), "rules/stops")


def test_the_first_rule_of_the_manual_does_what_the_manual_says():
    page = Document(DOCS / "how-to/alerts.md")
    canary = objects.canary("shop", "checkout"), objects.virtual_service("shop", "checkout", canary_weight=0)
    found = examine(page.blocks[0].text, yaml.safe_dump_all([*canary, objects.deployment("shop", "checkout")]))
    assert f"`{find_one(found, 'rules/stops').observed}`" in page.text
    assert [one for one in problem_ids(found) if one.startswith("rules/")] == []


def test_no_name_is_hidden():
    rules = [build_rule(by="namespace, app").replace("alert: Canary", f"alert: Canary{n}") for n in range(8)]
    observed = find_one(examine(*rules, build_objects()), "rules/depends-on-labels").observed
    assert [n for n in range(8) if f"Canary{n}" not in observed] == []


def examine_with_series(given, *series):
    (query,) = (one["expr"] for one in yaml.safe_load(given)["groups"][0]["rules"])
    context = dataclasses.replace(build_context(), series={query: series})
    return engine.examine_documents(parse(given, build_objects()), [], context).findings


@pytest.mark.parametrize(
    ("given", "series"),
    [
        (build_rule(by="namespace, app"), {"namespace": "shop", "app": "cart"}),
        (build_rule(by="unit", namespace="shop", canary="{{ $labels.unit }}"), {"unit": "cart"}),
        (rule("rate(errors_total[1m]) > 1"), {"namespace": "shop", "deployment": "cart", "path": "/"}),
    ],
)
def test_the_series_in_prometheus_show_what_a_rule_stops_but_not_what_it_misses(given, series):
    found = examine_with_series(given, series, {"namespace": "bank", "app": "ledger"})
    expected = f"would roll back shop/cart; no series shows that it stops shop/{argo.NAME}"
    assert find_one(found, "rules/stops").observed.endswith(expected)
    assert "rules/depends-on-labels" not in {one.id for one in found}


def test_series_of_other_services_decide_nothing():
    found = examine_with_series(build_rule(by="namespace, app"), {"namespace": "shop", "app": "ledger"})
    assert "none of its series" in find_one(found, "rules/depends-on-labels").observed
    assert not [one for one in found if one.id.startswith("rules/stops")]


def test_the_query_for_the_series_has_no_condition():
    query = 'sum by (app) (rate(all{code=~"5..",path!="a>b"}[1m])) # > 1\n >= bool 0.1 and up != 0'
    opened = 'sum by (app) (rate(all{code=~".*",path!="a>b"}[1m])) \n >= bool  0.1 and up != bool  0'
    assert build_query(query) == f"({opened}) or last_over_time(({opened})[6h:10m])"
