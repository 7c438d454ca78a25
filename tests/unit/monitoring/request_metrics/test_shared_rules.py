"""Which canaries share rules, and the limits of a set."""

import pytest

from daemon.model.canary import CanaryRef
from daemon.monitoring.promql import query_limit, syntax
from daemon.monitoring.request_metrics import alert_rules, shared_rules
from daemon.monitoring.request_metrics.discovery import describe_pod_metrics
from tests.support.builders import samples

TEXT = 'http_requests_total{code="200"} 9\nhttp_request_duration_seconds_bucket{le="+Inf"} 9\n'


def need(name, workload="", **changes):
    canary = samples.canary(ref=CanaryRef("shop", name), workload=workload or name, **changes)
    return {
        name: [
            alert_rules.share(describe_pod_metrics(canary, TEXT, scrape_seconds=15), callers=(), bounds_latency=True)
        ]
    }


def test_canaries_share_rules_if_their_names_follow_the_same_pattern():
    wanted = need("a") | need("a-b") | need("c-release", "c") | need("d-release", "d") | need("x", "y") | need("e.v2")
    sets = shared_rules.arrange({}, wanted | need("r", workload_kind="Rollout")).values()
    assert [" ".join(one.members) for one in sets] == ["a a-b", "c-release d-release", "e.v2", "r", "x"]


@pytest.mark.parametrize("kind", ["Deployment", "Rollout"])
def test_a_full_set_gets_a_second_one_and_nobody_moves(kind):
    names = [f"a-service-with-a-very-long-name-{number}" for number in range(35)]
    sets = shared_rules.arrange({}, {name: need(name, workload_kind=kind)[name] for name in names})
    groups = [group for one in sets.values() for group in one.render("shop")]
    assert (1 < len(sets) < 6, max(len(one["rules"]) for one in groups)) == (True, 20)
    for rule in groups[0]["rules"]:
        assert len(rule["expr"]) <= query_limit.MAX_BYTES
        syntax.parse(rule["expr"], checks_patterns=False)
    later = shared_rules.arrange(sets, {names[0]: (), **need("a", workload_kind=kind)})
    assert all(later[key].members.keys() - {"a"} == one.members.keys() - {names[0]} for key, one in sets.items())
