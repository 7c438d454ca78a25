"""A limit lowers the rules of every route kind, and its end gives back exactly what their owner wrote."""

import random

import pytest

from daemon.traffic.routing import owner_weights, planner, routes
from tests.support.builders import route_samples, samples

BACKENDS = route_samples.backends("shop")
HOSTS = ("podinfo-primary", "podinfo-canary", "elsewhere")


def build_route(*rules):
    http = [
        {
            "match": [{"uri": {"prefix": f"/{path}"}}],
            "route": [
                {"destination": {"host": host}, "weight": weight} for host, weight in zip(HOSTS, weights, strict=False)
            ],
        }
        for path, weights in rules
    ]
    document = {"metadata": {"namespace": "shop", "name": "podinfo"}, "spec": {"http": http}}
    return routes.parse("VirtualService", document, "cluster.local")


def limit(route, copies, percent, *, may_rise=True):
    """Returns the route after the write, and the copies."""
    limited = owner_weights.limit_weights(route, BACKENDS, copies, percent, samples.after(0), may_rise=may_rise)
    return routes.preview(route, limited.patch.operations) if limited.patch else route, limited.copies


def read_percents(route):
    return [split.percent(split.weights) for split in planner.find_splits(route, BACKENDS)]


@pytest.mark.parametrize(("dialect", "kind"), route_samples.DIALECTS.items())
def test_the_end_of_a_limit_restores_each_kind(dialect, kind):
    owned = routes.parse(kind, route_samples.SAMPLES[dialect].document("shop"), "cluster.local")
    lowered, copies = limit(owned, (), 0)
    restored, copies = limit(lowered, copies, 100)
    assert (max(read_percents(lowered)), max(read_percents(restored))) == (0, 10)
    assert (restored.spec, restored.annotations) == (owned.spec, owned.annotations)
    assert limit(restored, copies, 100)[1] == ()


@pytest.mark.parametrize("seed", range(50))
def test_no_rule_exceeds_its_owner_whatever_the_limits_and_lost_writes(seed):
    chance = random.Random(seed)
    weights = [[chance.choice([1, 2, 50, 900]), chance.choice([0, 1, 7, 100])] for _ in range(3)]
    weights[0] = [chance.randint(50, 90), chance.randint(50, 90), chance.choice([0, 30])]
    route = owned = build_route(*enumerate(weights))
    copies = ()
    for _ in range(8):
        written, copies = limit(route, copies, chance.choice([0, 5, 33, 66.6, 100]), may_rise=chance.random() < 0.7)
        route = chance.choice([written, written, route])
        assert all(now <= given for now, given in zip(read_percents(route), read_percents(owned), strict=True))
    assert limit(route, copies, 100)[0].spec == owned.spec


def test_a_limit_that_keeps_the_weight_gives_nothing_back():
    lowered, copies = limit(build_route(("a", (50, 50))), (), 0)
    assert read_percents(limit(lowered, copies, 20, may_rise=False)[0]) == [0]


@pytest.mark.parametrize(
    ("edited", "expected"),
    [
        ([("a", (95, 5))], [5]),
        ([("b", (100, 0))], [0]),
        ([("b", (80, 20)), ("a", (80, 20))], [20, 20]),
        ([("a", (80, 20, 0))], [20]),
    ],
    ids=["lower weight", "other path", "rule inserted", "backend added"],
)
def test_a_rule_that_its_owner_has_changed_gets_no_earlier_weight(edited, expected):
    _, copies = limit(build_route(("a", (50, 50))), (), 20)
    assert read_percents(limit(build_route(*edited), copies, 100)[0]) == expected
