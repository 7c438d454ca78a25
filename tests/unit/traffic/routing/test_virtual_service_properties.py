"""Properties of patches for random VirtualServices. An independent evaluator computes the traffic."""

import copy
from collections.abc import Iterator
from fractions import Fraction
from typing import Any

from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from daemon.model.route import CanaryBackends, PatchOperation, RoutePatch, RouteStatus
from daemon.traffic.routing import routes
from tests.support.builders import route_strategies
from tests.support.builders.backends import parse, restore
from tests.support.builders.route_strategies import BACKENDS, ORPHANED
from tests.support.traffic import istio_evaluator

Document = dict[str, Any]

EXAMPLES = 40

thorough = settings(max_examples=EXAMPLES, deadline=None, suppress_health_check=list(HealthCheck))


def inspect(document: Document, backends: CanaryBackends = BACKENDS) -> RouteStatus:
    return routes.inspect(parse(document, "VirtualService"), backends)


def operations(patch: RoutePatch | None) -> tuple[PatchOperation, ...]:
    return patch.operations if patch else ()


def set_to_zero(document: Document, backends: CanaryBackends = BACKENDS) -> Document:
    return istio_evaluator.apply(document, operations(inspect(document, backends).zero))


def canary_shares(document: Document, backends: CanaryBackends = BACKENDS) -> dict[str, Fraction]:
    return istio_evaluator.canary_shares(istio_evaluator.paths(document), backends)


def split_rules(document: Document) -> Iterator[tuple[str, Document]]:
    for section in ("http", "tcp", "tls"):
        for index, rule in enumerate(document["spec"].get(section, [])):
            if rule.get("route"):
                yield f"{section}[{index}]", rule


def total(rule: Document) -> int:
    return sum(entry.get("weight") or 0 for entry in rule["route"])


def masked(document: Document, after: Document) -> Document:
    """The object without the fields that zero can change: weights of canary and stable, replaced backends, and mirrors
    to the canary."""
    left, namespace = copy.deepcopy(document), document["metadata"]["namespace"]

    def role(destination: Document) -> str:
        return istio_evaluator.role(destination, namespace, BACKENDS)

    for (_, rule), (_, rule_after) in zip(split_rules(left), split_rules(after), strict=True):
        for entry, entry_after in zip(rule["route"], rule_after["route"], strict=True):
            if role(entry["destination"]) != "other":
                entry.pop("weight", None)
            if role(entry["destination"]) == "canary" and role(entry_after["destination"]) == "stable":
                entry["destination"] = entry_after["destination"]
    for rule in left["spec"].get("http", []):
        if rule.get("mirror") and role(rule["mirror"]) == "canary" and _copies(rule.get("mirrorPercentage")):
            del rule["mirror"]
        if "mirrors" in rule:
            rule["mirrors"] = [
                mirror
                for mirror in rule["mirrors"]
                if role(mirror["destination"]) != "canary" or not _copies(mirror.get("percentage"))
            ]
    return left


def _copies(percentage: Document | None) -> bool:
    return istio_evaluator.copied(percentage) > 0


@thorough
@given(route_strategies.virtual_services())
def test_status_and_evaluator_agree(document: Document) -> None:
    found = {path.path: path.fraction for path in inspect(document).paths}

    expected = {where: float(share) for where, share in canary_shares(document).items()}
    assert expected == found


@thorough
@given(route_strategies.virtual_services())
def test_after_zero_no_request_reaches_the_canary(document: Document) -> None:
    status = inspect(document)
    after = istio_evaluator.apply(document, operations(status.zero))

    assert not any(canary_shares(after).values())
    assert (status.zero is None) == (not any(canary_shares(document).values()))


@thorough
@given(route_strategies.virtual_services())
def test_after_zero_nothing_is_left_to_do(document: Document) -> None:
    again = inspect(set_to_zero(document))

    assert again.zero is None
    assert again.at_zero


@thorough
@given(route_strategies.virtual_services())
def test_the_sum_of_weights_does_not_change_or_is_set(document: Document) -> None:
    touched = {change.path for change in getattr(inspect(document).zero, "changes", ())}
    for (where, before), (_, after) in zip(split_rules(document), split_rules(set_to_zero(document)), strict=True):
        broken = total(before) == 0 and len(before["route"]) > 1 and where in touched
        assert (100 if broken else total(before)) == total(after)


@thorough
@given(route_strategies.virtual_services())
def test_no_other_field_changes(document: Document) -> None:
    original = copy.deepcopy(document)
    after = set_to_zero(document)

    assert original == document
    assert masked(document, after) == masked(after, after)


@thorough
@given(route_strategies.virtual_services())
def test_stable_gets_the_requests_of_the_canary(document: Document) -> None:
    before, after = istio_evaluator.paths(document), istio_evaluator.paths(set_to_zero(document))
    sums = {where: total(rule) for where, rule in split_rules(document) if len(rule["route"]) > 1}
    for where, shares in before.items():
        if "mirror" in where or sums.get(where) == 0:
            continue
        gained = istio_evaluator.share(shares, istio_evaluator.is_canary, BACKENDS)
        stable = istio_evaluator.share(shares, istio_evaluator.is_stable, BACKENDS) + gained
        assert stable == istio_evaluator.share(after[where], istio_evaluator.is_stable, BACKENDS)
        for target, part in shares.items():
            if not istio_evaluator.is_canary(target, BACKENDS) and not istio_evaluator.is_stable(target, BACKENDS):
                assert part == after[where][target]


@thorough
@given(route_strategies.meshes(), st.data())
def test_interrupted_writes_can_be_completed_in_any_order(mesh: list[Document], data: st.DataObject) -> None:
    plans = [inspect(document).zero for document in mesh]
    order = data.draw(st.permutations(range(len(mesh))))
    done = order[: data.draw(st.integers(0, len(mesh)))]
    cut = [istio_evaluator.apply(d, operations(plans[i]) if i in done else ()) for i, d in enumerate(mesh)]

    rest = [inspect(document).zero for document in cut]

    assert [None if i in done else plan for i, plan in enumerate(plans)] == rest
    end = [istio_evaluator.apply(document, operations(plan)) for document, plan in zip(cut, rest, strict=True)]
    assert not any(istio_evaluator.canary_shares(istio_evaluator.mesh_paths(end), BACKENDS).values())
    assert istio_evaluator.mesh_paths(mesh).keys() >= istio_evaluator.mesh_paths(end).keys()


@thorough
@given(st.data())
def test_zero_is_correct_if_weights_changed_after_the_read(data: st.DataObject) -> None:
    document = data.draw(route_strategies.virtual_services())
    moved = data.draw(route_strategies.other_weights(document))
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
            assert total(rule) == total(before) or (total(before) == 0 and total(rule) == 100)


def _third_party_beside(rule: Document, document: Document) -> bool:
    namespace = document["metadata"]["namespace"]
    roles = {istio_evaluator.role(entry["destination"], namespace, BACKENDS) for entry in rule["route"]}
    return roles >= {"canary", "other"}


@thorough
@given(st.data())
def test_a_patch_for_a_changed_object_fails_or_lowers_the_canary(data: st.DataObject) -> None:
    document = data.draw(route_strategies.virtual_services(hundred=True))
    rebuilt = data.draw(route_strategies.other_structure(document))
    try:
        after = istio_evaluator.apply(rebuilt, operations(inspect(document).zero))
    except istio_evaluator.Conflict:
        return
    before_shares, after_shares = istio_evaluator.paths(rebuilt), istio_evaluator.paths(after)
    for where, shares in after_shares.items():
        if ".mirrors" not in where:  # their positions change when another one is removed
            now = istio_evaluator.share(shares, istio_evaluator.is_canary, BACKENDS)
            assert now <= istio_evaluator.share(before_shares[where], istio_evaluator.is_canary, BACKENDS)
    assert masked(rebuilt, after) == masked(after, after)
    assert not any(canary_shares(set_to_zero(after)).values())


@thorough
@given(route_strategies.virtual_services())
def test_zero_never_raises_the_canary(document: Document) -> None:
    before, after = canary_shares(document), canary_shares(set_to_zero(document))

    assert all(share <= before.get(where, 0) for where, share in after.items())


@thorough
@given(route_strategies.virtual_services())
def test_restore_returns_the_original_except_for_weights_and_replacements_beside_other_backends(
    document: Document,
) -> None:
    patch = inspect(document).zero
    after = istio_evaluator.apply(document, operations(patch))
    originals = patch.originals if patch else ()

    back = istio_evaluator.apply(after, restore(parse(after), originals, BACKENDS))

    expected = copy.deepcopy(document)
    rules = zip(split_rules(expected), split_rules(after), split_rules(back), strict=True)
    for (_, rule), (_, rule_after), (_, rule_back) in rules:
        stays = _roles(rule, document) == {"canary", "other"}
        for entry, entry_after, entry_back in zip(rule["route"], rule_after["route"], rule_back["route"], strict=True):
            entry.pop("weight", None)
            entry |= {key: entry_back[key] for key in ("weight",) if key in entry_back}
            if stays:
                entry["destination"] = entry_after["destination"]
        assert total(rule_back) == total(rule_after)
    assert expected == back
    assert not _shared_with_canary(back)
    assert restore(parse(back), originals, BACKENDS) == ()


def _roles(rule: Document, document: Document) -> set[str]:
    namespace = document["metadata"]["namespace"]
    return {istio_evaluator.role(entry["destination"], namespace, BACKENDS) for entry in rule["route"]}


def _shared_with_canary(document: Document) -> dict[str, Fraction]:
    """The canary's share of every rule that it shares with other backends, if it gets requests there."""
    shares = canary_shares(document)
    shared = {where for where, rule in split_rules(document) if _roles(rule, document) > {"canary"}}
    return {where: share for where, share in shares.items() if where in shared and share}


@thorough
@given(st.data())
def test_restore_changes_a_rebuilt_object_only_where_it_is_unchanged_and_never_raises_the_canary_in_shared_rules(
    data: st.DataObject,
) -> None:
    document = data.draw(route_strategies.virtual_services(hundred=True))
    patch = inspect(document).zero
    originals = patch.originals if patch else ()
    rebuilt = data.draw(route_strategies.other_structure(istio_evaluator.apply(document, operations(patch))))

    back = istio_evaluator.apply(rebuilt, restore(parse(rebuilt), originals, BACKENDS))

    allowed = {str(original.replaced_with.get("match")) for original in originals}
    for section in ("http", "tcp", "tls"):
        rules = zip(rebuilt["spec"].get(section, []), back["spec"].get(section, []), strict=True)
        for before, after in rules:
            assert before == after or str(before.get("match")) in allowed
    shares = canary_shares(rebuilt)
    assert all(share <= shares.get(where, 0) for where, share in _shared_with_canary(back).items())


@thorough
@given(route_strategies.virtual_services(without_stable=True))
def test_a_canary_without_a_stable_backend_is_reported(document: Document) -> None:
    status = inspect(document, ORPHANED)
    after = istio_evaluator.apply(document, operations(status.zero))
    left = {where for where, share in canary_shares(after, ORPHANED).items() if share}

    rules = dict(split_rules(document))
    for where in left:
        hosts = [entry["destination"]["host"] for entry in rules[where]["route"]]
        assert any("lonely-canary" in host for host in hosts)
        roles = [istio_evaluator.role(e["destination"], document["metadata"]["namespace"], ORPHANED)
                 for e in rules[where]["route"]]  # fmt: skip
        assert "stable" not in roles
    again = inspect(after, ORPHANED)
    assert again.zero is None
    assert left == {path.path for path in again.paths if path.fraction}


@thorough
@given(route_strategies.virtual_services())
def test_all_services_of_the_object_are_known(document: Document) -> None:
    assert istio_evaluator.services(document) == parse(document).services


@settings(parent=thorough, max_examples=EXAMPLES * 3)
@given(route_strategies.broken())
def test_invalid_objects_raise_no_error(document: Document) -> None:
    route = parse(document, "VirtualService")
    status = routes.inspect(route, BACKENDS)
    after = istio_evaluator.apply(document, operations(status.zero))
    again = inspect(after)
    originals = status.zero.originals if status.zero else ()

    assert again.zero is None
    assert {path.path for path in again.paths if path.fraction} <= {p.path for p in status.paths if p.fraction}
    istio_evaluator.apply(after, restore(parse(after, "VirtualService"), originals, BACKENDS))


@thorough
@given(route_strategies.broken(), route_strategies.virtual_services())
def test_a_restore_into_an_invalid_object_raises_no_error(broken: Document, document: Document) -> None:
    patch = inspect(document).zero
    route = parse(broken, "VirtualService")
    moved = [copy.copy(original) for original in (patch.originals if patch else ())]

    operations = restore(route, moved, BACKENDS)

    istio_evaluator.apply(broken, operations)
