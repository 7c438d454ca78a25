"""A route kind whose mirrors and backends are in the same list, and that shares requests equally if all weights are 0.

No shipped kind is like this. The test shows that the planner and ``BackendPatcher`` support such a kind.
"""

import copy
from collections.abc import Mapping
from fractions import Fraction
from typing import Any

from hypothesis import given, settings
from hypothesis import strategies as st

from daemon.model.route import (
    Backend,
    CanaryBackends,
    Mirror,
    OriginalValue,
    Route,
    RoutePatch,
    RouteRef,
    Rule,
    WeightedBackend,
)
from daemon.model.weights import AllZero, WeightSemantics
from daemon.traffic.routing import planner, route_plan, routes
from daemon.traffic.routing.kind import BackendPatcher, rule_fields, select_fields

Json = dict[str, Any]

CANARY, STABLE, OTHER = "web-canary", "web-primary", "auth"
BACKENDS = CanaryBackends("test", frozenset({Backend("test", CANARY)}), frozenset({Backend("test", STABLE)}))
WEIGHTS = WeightSemantics(default=0, all_zero=AllZero.EQUAL_PARTS)


class Patcher(BackendPatcher):
    match_field = "match"

    def _restore_mirror(self, rule: Rule, original: OriginalValue) -> None:
        self._restore_entry(rule, f"{rule.pointer}/to", self._route.spec["rules"][rule.index]["to"], original)


def parse(spec: Mapping[str, Any]) -> Route:
    rules = []
    for index, body in enumerate(spec["rules"]):
        pointer = f"/spec/rules/{index}"
        backends, mirrors = [], []
        for place, entry in enumerate(body["to"]):
            backend, at = Backend("test", entry["name"]), f"{pointer}/to/{place}"
            if entry.get("mirror"):
                mirrors.append(Mirror(backend, 1.0, f"rules[{index}].to[{place}]", at, entry, "to", place))
            else:
                native = select_fields(entry, Patcher.reference_fields)
                backends.append(WeightedBackend(backend, entry.get("weight"), at, native))
        rules.append(
            Rule(
                "rules",
                index,
                f"rules[{index}]",
                pointer,
                tuple(backends),
                tuple(mirrors),
                WEIGHTS,
                match=body["match"],
            )
        )
    return Route(RouteRef("Example", "test", "web"), "example.com/v1", "1", 1, spec, **rule_fields(rules))


def apply(route: Route, patch: RoutePatch | None) -> Route:
    return parse(routes.patched_document(route, patch.operations)["spec"]) if patch is not None else route


def shares(body: Mapping[str, Any]) -> dict[str, Fraction]:
    """The part of the requests that each Service gets by weight. This function does not use the code under test."""
    entries = [one for one in body["to"] if not one.get("mirror")]
    total = sum(one.get("weight", 0) for one in entries)
    found: dict[str, Fraction] = {}
    for one in entries:
        part = Fraction(one.get("weight", 0), total) if total else Fraction(1, len(entries))
        found[one["name"]] = found.get(one["name"], Fraction(0)) + part
    return found


def test_a_replaced_backend_gets_a_port_that_the_object_uses_for_it() -> None:
    """A port can be a number or a name."""
    entries = [{"name": STABLE, "port": "http"}, {"name": CANARY, "port": 8080}]
    before = parse({"rules": [{"match": f"/{index}", "to": [entry]} for index, entry in enumerate(entries)]})
    after = apply(before, Patcher(before).patch(planner.plan_zero(before, BACKENDS)[1]))
    assert [rule["to"] for rule in after.spec["rules"]] == [[{"name": STABLE, "port": "http"}]] * 2


names = st.sampled_from([CANARY, STABLE, OTHER])
entries = st.fixed_dictionaries(
    {"name": names}, optional={"weight": st.sampled_from([0, 0, 1, 7]), "mirror": st.just(value=True)}
)
specs = st.lists(st.lists(entries, min_size=1, max_size=6), min_size=1, max_size=3).map(
    lambda rules: {"rules": [{"match": f"/{index}", "to": to} for index, to in enumerate(rules)]}
)


@settings(deadline=None)
@given(specs)
def test_zero_moves_the_requests_of_the_canary_and_a_restore_returns_the_mirrors(spec: Json) -> None:
    before = parse(copy.deepcopy(spec))
    _, plan = planner.plan_zero(before, BACKENDS)
    weights = [edit for edit in plan.edits if isinstance(edit, route_plan.SetWeight)]
    assert all(len(before.rules[edit.rule].backends) > 1 for edit in weights)
    zero = Patcher(before).patch(plan)
    after = apply(before, zero)
    for old, new in zip(spec["rules"], after.spec["rules"], strict=True):
        had, has = shares(old), shares(new)
        assert has.get(CANARY, 0) == 0
        assert has.get(OTHER, 0) == had.get(OTHER, 0)
        assert [one for one in new["to"] if one.get("mirror")] == [
            one for one in old["to"] if one.get("mirror") and one["name"] != CANARY
        ]
    assert not planner.plan_zero(after, BACKENDS)[1].edits

    restored = apply(after, Patcher(after).patch(planner.plan_restore(after, BACKENDS, zero.originals if zero else ())))
    for old, new in zip(spec["rules"], restored.spec["rules"], strict=True):
        mirrors = {place: one for place, one in enumerate(old["to"]) if one.get("mirror")}
        assert {place: one for place, one in enumerate(new["to"]) if one.get("mirror")} == mirrors


@settings(deadline=None)
@given(specs, st.integers(0, 100))
def test_a_new_weight_keeps_the_requests_of_other_backends(spec: Json, percent: int) -> None:
    before = parse(copy.deepcopy(spec))
    after = apply(before, Patcher(before).patch(planner.plan_weight(before, BACKENDS, percent)))
    for old, new in zip(spec["rules"], after.spec["rules"], strict=True):
        had, has = shares(old), shares(new)
        if had.keys() == {CANARY, STABLE}:
            assert abs(has[CANARY] - Fraction(percent, 100)) <= Fraction(1, 100)
