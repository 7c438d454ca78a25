"""Properties of patches for random HTTPRoutes and GRPCRoutes. An independent evaluator computes the traffic."""

import copy
from collections.abc import Iterator
from fractions import Fraction
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from daemon.model.route import CanaryBackends, PatchOperation, RoutePatch, RouteStatus
from daemon.traffic.routing import routes
from daemon.traffic.routing.backends import infer_backends
from tests.support.builders import gateway_strategies
from tests.support.builders.backends import parse, restore
from tests.support.builders.gateway_strategies import BACKENDS, ORPHANED
from tests.support.traffic import gateway_api_evaluator, istio_evaluator

Document = dict[str, Any]

EXAMPLES = 40

thorough = settings(max_examples=EXAMPLES, deadline=None, suppress_health_check=list(HealthCheck))
every_kind = pytest.mark.parametrize("kind", ["HTTPRoute", "GRPCRoute"])


def inspect(document: Document, backends: CanaryBackends = BACKENDS) -> RouteStatus:
    return routes.inspect(parse(document), backends)


def restoring(document: Document, patch: RoutePatch | None) -> tuple[PatchOperation, ...]:
    return restore(parse(document), patch.originals if patch else (), BACKENDS)


def operations(patch: RoutePatch | None) -> tuple[PatchOperation, ...]:
    return patch.operations if patch else ()


def set_to_zero(document: Document, backends: CanaryBackends = BACKENDS) -> Document:
    return istio_evaluator.apply(document, operations(inspect(document, backends).zero))


def canary_shares(document: Document, backends: CanaryBackends = BACKENDS) -> dict[str, Fraction]:
    return gateway_api_evaluator.canary_shares(gateway_api_evaluator.paths(document), backends)


def has_canary_sessions(document: Document, backends: CanaryBackends = BACKENDS) -> bool:
    return any(
        gateway_api_evaluator.is_canary(target, backends) for target in gateway_api_evaluator.session_backends(document)
    )


def split_rules(document: Document) -> Iterator[tuple[str, Document]]:
    return ((where, rule) for where, rule in gateway_api_evaluator.rules(document) if rule.get("backendRefs"))


def total(rule: Document) -> int:
    return sum(entry.get("weight", 1) for entry in rule["backendRefs"])


def masked(document: Document, after: Document) -> Document:
    """The object without the fields that zero can change: weights of canary and stable, replaced backends, and mirrors
    to the canary."""
    left, home = copy.deepcopy(document), document["metadata"]["namespace"]
    for (_, rule), (_, rule_after) in zip(split_rules(left), split_rules(after), strict=True):
        for entry, entry_after in zip(rule["backendRefs"], rule_after["backendRefs"], strict=True):
            role = gateway_api_evaluator.role(entry, home, BACKENDS)
            if role != "other":
                entry.pop("weight", None)
            if role == "canary" and gateway_api_evaluator.role(entry_after, home, BACKENDS) == "stable":
                for key in ("namespace", "name", "port"):
                    entry.pop(key, None)
                    entry |= {key: entry_after[key] for key in [key] if key in entry_after}
    for _, rule in gateway_api_evaluator.rules(left):
        for holder in (rule, *rule.get("backendRefs", [])):
            if "filters" in holder:
                holder["filters"] = [one for one in holder["filters"] if not _copies_to_canary(one, home)]
    return left


def _copies_to_canary(one: Document, home: str) -> bool:
    mirror = one.get("requestMirror")
    return bool(
        mirror
        and gateway_api_evaluator.role(mirror["backendRef"], home, BACKENDS) == "canary"
        and gateway_api_evaluator.copied(mirror)
    )


@every_kind
@thorough
@given(st.data())
def test_status_and_evaluator_agree(kind: str, data: st.DataObject) -> None:
    document = data.draw(gateway_strategies.routes(kind))
    found = {path.path: path.fraction for path in inspect(document).paths}

    assert found == {where: float(share) for where, share in canary_shares(document).items()}


@every_kind
@thorough
@given(st.data())
def test_after_zero_no_request_or_session_reaches_the_canary(kind: str, data: st.DataObject) -> None:
    document = data.draw(gateway_strategies.routes(kind))
    status = inspect(document)
    after = istio_evaluator.apply(document, operations(status.zero))

    assert not any(canary_shares(after).values())
    assert not has_canary_sessions(after)
    assert (status.zero is None) == (not any(canary_shares(document).values()) and not has_canary_sessions(document))


@every_kind
@thorough
@given(st.data())
def test_after_zero_nothing_is_left_to_do(kind: str, data: st.DataObject) -> None:
    again = inspect(set_to_zero(data.draw(gateway_strategies.routes(kind))))

    assert again.zero is None
    assert again.at_zero


@every_kind
@thorough
@given(st.data())
def test_the_sum_of_weights_does_not_change(kind: str, data: st.DataObject) -> None:
    document = data.draw(gateway_strategies.routes(kind))
    for (_, before), (_, after) in zip(split_rules(document), split_rules(set_to_zero(document)), strict=True):
        assert total(before) == total(after)


@every_kind
@thorough
@given(st.data())
def test_no_other_field_changes(kind: str, data: st.DataObject) -> None:
    document = data.draw(gateway_strategies.routes(kind))
    original = copy.deepcopy(document)
    after = set_to_zero(document)

    assert original == document
    assert masked(document, after) == masked(after, after)


@every_kind
@thorough
@given(st.data())
def test_stable_gets_the_requests_of_the_canary(kind: str, data: st.DataObject) -> None:
    document = data.draw(gateway_strategies.routes(kind))
    before, after = gateway_api_evaluator.paths(document), gateway_api_evaluator.paths(set_to_zero(document))
    for where, _ in split_rules(document):
        shares = before[where]
        gained = gateway_api_evaluator.share(shares, gateway_api_evaluator.is_canary, BACKENDS)
        stable = gateway_api_evaluator.share(shares, gateway_api_evaluator.is_stable, BACKENDS) + gained
        assert stable == gateway_api_evaluator.share(after[where], gateway_api_evaluator.is_stable, BACKENDS)
        for backend, part in shares.items():
            if not gateway_api_evaluator.is_canary(backend, BACKENDS) and not gateway_api_evaluator.is_stable(
                backend, BACKENDS
            ):
                assert part == after[where][backend]


@every_kind
@thorough
@given(st.data())
def test_interrupted_writes_can_be_completed_in_any_order(kind: str, data: st.DataObject) -> None:
    several = data.draw(gateway_strategies.gateways(kind))
    plans = [inspect(document).zero for document in several]
    order = data.draw(st.permutations(range(len(several))))
    done = order[: data.draw(st.integers(0, len(several)))]
    cut = [istio_evaluator.apply(d, operations(plans[i]) if i in done else ()) for i, d in enumerate(several)]

    rest = [inspect(document).zero for document in cut]

    assert [None if i in done else plan for i, plan in enumerate(plans)] == rest
    for document, plan in zip(cut, rest, strict=True):
        assert not any(canary_shares(istio_evaluator.apply(document, operations(plan))).values())


@every_kind
@thorough
@given(st.data())
def test_zero_is_correct_if_weights_changed_after_the_read(kind: str, data: st.DataObject) -> None:
    document = data.draw(gateway_strategies.routes(kind))
    moved = data.draw(gateway_strategies.other_weights(document))
    patch = inspect(document).zero
    try:
        after = istio_evaluator.apply(moved, operations(patch))
    except istio_evaluator.Conflict:
        assert any(_third_party_beside(rule, document) for _, rule in split_rules(document))
        after = set_to_zero(moved)
    changed = {change.path for change in patch.changes} if patch else set()
    for (where, before), (_, rule) in zip(split_rules(moved), split_rules(after), strict=True):
        if where in changed:
            assert canary_shares(after).get(where, 0) == 0
            assert total(rule) == total(before)


def _third_party_beside(rule: Document, document: Document) -> bool:
    home = document["metadata"]["namespace"]
    return {gateway_api_evaluator.role(entry, home, BACKENDS) for entry in rule["backendRefs"]} >= {"canary", "other"}


@every_kind
@thorough
@given(st.data())
def test_a_patch_for_a_changed_object_fails_or_lowers_the_canary(kind: str, data: st.DataObject) -> None:
    document = data.draw(gateway_strategies.routes(kind, hundred=True))
    rebuilt = data.draw(gateway_strategies.other_structure(document))
    try:
        after = istio_evaluator.apply(rebuilt, operations(inspect(document).zero))
    except istio_evaluator.Conflict:
        return
    before_shares, after_shares = gateway_api_evaluator.paths(rebuilt), gateway_api_evaluator.paths(after)
    for where, shares in after_shares.items():
        if "filters" not in where:  # their positions change when another one is removed
            now = gateway_api_evaluator.share(shares, gateway_api_evaluator.is_canary, BACKENDS)
            assert now <= gateway_api_evaluator.share(before_shares[where], gateway_api_evaluator.is_canary, BACKENDS)
    assert masked(rebuilt, after) == masked(after, after)
    assert not any(canary_shares(set_to_zero(after)).values())


@every_kind
@thorough
@given(st.data())
def test_a_patch_never_changes_a_replaced_backend(kind: str, data: st.DataObject) -> None:
    """The patch tests all fields of a reference."""
    document = data.draw(gateway_strategies.routes(kind))
    patch = inspect(document).zero
    touched = sorted({one.path.rsplit("/", 1)[0] for one in operations(patch)
                      if one.op != "test" and "/filters" not in one.path})  # fmt: skip
    if not touched:
        return
    moved = copy.deepcopy(document)
    rule, _, place = data.draw(st.sampled_from(touched)).split("/")[3:6]
    entry = moved["spec"]["rules"][int(rule)]["backendRefs"][int(place)]
    key, value = data.draw(
        st.sampled_from([("name", "x"), ("namespace", "x"), ("kind", "x"), ("group", "x"), ("port", 81)])
    )
    entry[key] = value

    with pytest.raises(istio_evaluator.Conflict):
        istio_evaluator.apply(moved, operations(patch))


@every_kind
@thorough
@given(st.data())
def test_zero_never_raises_the_canary(kind: str, data: st.DataObject) -> None:
    document = data.draw(gateway_strategies.routes(kind))
    before, after = canary_shares(document), canary_shares(set_to_zero(document))

    assert all(share <= before.get(where, 0) for where, share in after.items() if "filters" not in where)
    assert not any(share for where, share in after.items() if "filters" in where)


@every_kind
@thorough
@given(st.data())
def test_restore_returns_the_original_except_for_weights_and_replacements_beside_other_backends(
    kind: str, data: st.DataObject
) -> None:
    document = data.draw(gateway_strategies.routes(kind))
    patch = inspect(document).zero
    after = istio_evaluator.apply(document, operations(patch))

    back = istio_evaluator.apply(after, restoring(after, patch))

    expected = copy.deepcopy(document)
    rules = zip(split_rules(expected), split_rules(after), split_rules(back), strict=True)
    for (_, rule), (_, rule_after), (_, rule_back) in rules:
        stays = _roles(rule, document) == {"canary", "other"}
        entries = zip(rule["backendRefs"], rule_after["backendRefs"], rule_back["backendRefs"], strict=True)
        for entry, entry_after, entry_back in entries:
            entry.pop("weight", None)
            entry |= {key: entry_back[key] for key in ("weight",) if key in entry_back}
            if stays:
                for key in ("namespace", "name", "port"):
                    entry.pop(key, None)
                    entry |= {key: entry_after[key] for key in [key] if key in entry_after}
        assert total(rule_back) == total(rule_after)
    assert expected == back
    assert not _shared_with_canary(back)
    assert restoring(back, patch) == ()


def _roles(rule: Document, document: Document) -> set[str]:
    home = document["metadata"]["namespace"]
    return {gateway_api_evaluator.role(entry, home, BACKENDS) for entry in rule["backendRefs"]}


def _shared_with_canary(document: Document) -> dict[str, Fraction]:
    """The canary's share of every rule that it shares with other backends, if it gets requests there."""
    shares = canary_shares(document)
    shared = {where for where, rule in split_rules(document) if _roles(rule, document) > {"canary"}}
    return {where: share for where, share in shares.items() if where in shared and share}


@every_kind
@thorough
@given(st.data())
def test_restore_changes_a_rebuilt_object_only_where_it_is_unchanged_and_never_raises_the_canary_in_shared_rules(
    kind: str, data: st.DataObject
) -> None:
    document = data.draw(gateway_strategies.routes(kind, hundred=True))
    patch = inspect(document).zero
    rebuilt = data.draw(gateway_strategies.other_structure(istio_evaluator.apply(document, operations(patch))))

    back = istio_evaluator.apply(rebuilt, restoring(rebuilt, patch))

    allowed = {str(original.replaced_with.get("match")) for original in (patch.originals if patch else ())}
    for before, after in zip(rebuilt["spec"].get("rules", []), back["spec"].get("rules", []), strict=True):
        assert before == after or str(before.get("matches")) in allowed
        if before.get("backendRefs"):
            assert total(before) == total(after)
    shares = canary_shares(rebuilt)
    assert all(share <= shares.get(where, 0) for where, share in _shared_with_canary(back).items())


@every_kind
@thorough
@given(st.data())
def test_a_canary_without_a_stable_backend_is_reported(kind: str, data: st.DataObject) -> None:
    document = data.draw(gateway_strategies.routes(kind, without_stable=True))
    status = inspect(document, ORPHANED)
    after = istio_evaluator.apply(document, operations(status.zero))
    left = {where for where, share in canary_shares(after, ORPHANED).items() if share}

    rules = dict(split_rules(document))
    for where in left:
        listed = rules[where]["backendRefs"]
        assert any(entry["name"] == "lonely-canary" for entry in listed)
        roles = [gateway_api_evaluator.role(entry, document["metadata"]["namespace"], ORPHANED) for entry in listed]
        assert "stable" not in roles
    again = inspect(after, ORPHANED)
    assert again.zero is None
    assert left == {path.path for path in again.paths if path.fraction}


@every_kind
@thorough
@given(st.data())
def test_all_services_of_the_object_are_known(kind: str, data: st.DataObject) -> None:
    document = data.draw(gateway_strategies.routes(kind))
    assert gateway_api_evaluator.services(document) == parse(document).services


@every_kind
@thorough
@given(st.data(), st.sampled_from([0, 0.4, 5, 25, 33.3, 50, 100]))
def test_plan_weight_sets_the_percentage(kind: str, data: st.DataObject, percent: float) -> None:
    document = data.draw(gateway_strategies.routes(kind))
    patch = routes.plan_weight(parse(document), BACKENDS, percent)
    after = istio_evaluator.apply(document, operations(patch))
    home = document["metadata"]["namespace"]
    before_shares, shares = gateway_api_evaluator.paths(document), gateway_api_evaluator.paths(after)
    for (where, rule), (_, rule_before) in zip(split_rules(after), split_rules(document), strict=True):
        roles = {gateway_api_evaluator.role(entry, home, BACKENDS) for entry in rule["backendRefs"]}
        if not roles >= {"canary", "stable"}:
            assert rule == rule_before
            continue
        canary = gateway_api_evaluator.share(shares[where], gateway_api_evaluator.is_canary, BACKENDS)
        both = canary + gateway_api_evaluator.share(shares[where], gateway_api_evaluator.is_stable, BACKENDS)
        if both:
            weighed = both * total(rule)
            assert abs(canary / both - Fraction(percent) / 100) <= 1 / Fraction(weighed)
            assert (canary == 0) == (percent == 0)
        if total(rule) == total(rule_before):
            for backend, part in before_shares[where].items():
                if (
                    gateway_api_evaluator.role(
                        {"group": backend[0], "kind": backend[1], "name": backend[3]}, backend[2], BACKENDS
                    )
                    == "other"
                ):
                    assert part == shares[where][backend]
    assert routes.plan_weight(parse(after), BACKENDS, percent) is None


@every_kind
@settings(parent=thorough, max_examples=EXAMPLES * 3)
@given(st.data())
def test_invalid_objects_raise_no_error(kind: str, data: st.DataObject) -> None:
    document = data.draw(gateway_strategies.broken(kind))
    route = parse(document, kind)
    assert isinstance(routes.pending_reason(route), str)
    infer_backends(route)
    steered = routes.plan_weight(route, BACKENDS, 25)
    istio_evaluator.apply(document, operations(steered))
    status = routes.inspect(route, BACKENDS)
    after = istio_evaluator.apply(document, operations(status.zero))
    again = routes.inspect(parse(after, kind), BACKENDS)

    assert again.zero is None
    assert {path.path for path in again.paths if path.fraction} <= {p.path for p in status.paths if p.fraction}
    originals = status.zero.originals if status.zero else ()
    istio_evaluator.apply(after, restore(parse(after, kind), originals, BACKENDS))


@every_kind
def test_a_null_entry_does_not_prevent_a_change_of_the_weight(kind):
    entries = [None, {"name": "podinfo-canary", "port": 80}, {"name": "podinfo-primary", "port": 80}]
    metadata = {"name": "podinfo", "namespace": "test", "resourceVersion": "7"}
    document = {"kind": kind, "metadata": metadata, "spec": {"rules": [{"backendRefs": entries}]}}

    after = istio_evaluator.apply(document, operations(routes.plan_weight(parse(document, kind), BACKENDS, 25)))

    invalid, canary, stable = after["spec"]["rules"][0]["backendRefs"]
    assert invalid is None
    assert canary["weight"] < stable["weight"]


@every_kind
@thorough
@given(st.data())
def test_a_restore_into_an_invalid_object_raises_no_error(kind: str, data: st.DataObject) -> None:
    broken = data.draw(gateway_strategies.broken(kind))
    patch = inspect(data.draw(gateway_strategies.routes(kind))).zero

    istio_evaluator.apply(broken, restore(parse(broken, kind), patch.originals if patch else (), BACKENDS))
