"""Before its first release, a gateway has series only for the stable Service of a canary."""

import dataclasses
import re

import pytest

from daemon.detection.coverage.policy.rules import RuleExamination, read_rules
from daemon.model.alert import LabelNames
from daemon.model.route import Backend, CanaryBackends
from daemon.monitoring.prometheus.rule_groups import read_groups
from daemon.monitoring.request_metrics import gateway_rules, shared_rules
from daemon.monitoring.request_metrics.gateway_series import ENVOY_GATEWAY, TRAEFIK, GatewaySeries, Version
from tests.support.builders import samples


@pytest.mark.parametrize("has_traffic", [False, True])
@pytest.mark.parametrize(
    ("metric", "stable_series"),
    [(TRAEFIK, "-stable"), (ENVOY_GATEWAY, r"envoy_cluster_example_com_rule_0_backend_1_upstream_rq\{")],
    ids=["Traefik", "a route with a dot at Envoy Gateway"],
)
def test_stable_stands_for_the_canary_only_between_releases(has_traffic, metric, stable_series):
    names = "podinfo-canary", "podinfo-stable"
    backends = CanaryBackends("shop", *(frozenset({Backend("shop", one)}) for one in names))
    canary = dataclasses.replace(samples.discovered(), explicit_backends=backends)
    versions = (
        Version("shop", [name], bool(index), clusters=[f"httproute/shop/podinfo.example.com/rule/0/backend/{index}"])
        for index, name in enumerate(names)
    )
    member = gateway_rules.share("podinfo", [GatewaySeries(metric, *versions, ("traefik",))], 15)
    (rules,) = shared_rules.arrange({}, {"podinfo": [member]}).values()
    loaded = [
        {**one, "name": one.get("record") or one["alert"], "query": one["expr"]}
        | {"type": "recording" if "record" in one else "alerting"}
        for one in rules.render("shop")[0]["rules"]
    ]
    known = read_rules(read_groups({"data": {"groups": [{"rules": loaded}]}}), (samples.ROLLBACK,))

    examination = RuleExamination(canary, known, LabelNames(), has_traffic=has_traffic)
    of_stable = re.findall(stable_series + r'.*?"pullback_operand", "(\d+)"', " ".join(examination.queries))
    working = examination.find_working([({"pullback_operand": one}, 1.0) for one in of_stable])

    assert bool(working) is not has_traffic
