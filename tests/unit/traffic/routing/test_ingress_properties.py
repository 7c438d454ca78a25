"""Properties of patches for random Ingresses. An independent evaluator computes the traffic."""

import copy
from collections.abc import Iterable
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from daemon.model.route import PatchOperation, RoutePatch, RouteStatus
from daemon.traffic.routing import routes
from daemon.traffic.routing.backends import infer_backends
from tests.support.builders import ingresses
from tests.support.builders.backends import parse, restore
from tests.support.builders.ingresses import BACKENDS, PREFIX
from tests.support.traffic import istio_evaluator
from tests.support.traffic.nginx_ingress_evaluator import Controller

Document = dict[str, Any]

CANARY = ("test", "podinfo-canary")
WRITTEN = {"canary-weight", "canary-by-header", "canary-by-cookie", "affinity-canary-behavior", "mirror-target"}
"""Annotations that zero can change."""

thorough = settings(max_examples=60, deadline=None, suppress_health_check=list(HealthCheck))


def inspect(document: Document) -> RouteStatus:
    return routes.inspect(parse(document, "Ingress"), BACKENDS)


def operations(patch: RoutePatch | None) -> tuple[PatchOperation, ...]:
    return patch.operations if patch else ()


def set_to_zero(document: Document) -> Document:
    return istio_evaluator.apply(document, operations(inspect(document).zero))


def masked(document: Document) -> Document:
    """The object without the fields that zero can change."""
    left = copy.deepcopy(document)
    said = left["metadata"].get("annotations") or {}
    ordinary = not any(key == f"{PREFIX}/canary" and value in {"true", "1", "T"} for key, value in said.items())
    left["metadata"]["annotations"] = {
        key: value for key, value in said.items() if key.removeprefix(f"{PREFIX}/") not in WRITTEN
    }
    for one in backends_of(left) if ordinary else ():
        if one["service"]["name"] == "podinfo-canary":
            one["service"]["name"] = "podinfo-primary"
    return left


def backends_of(document: Document) -> Iterable[Document]:
    spec = document["spec"]
    yield from (path["backend"] for rule in spec.get("rules") or () for path in rule["http"]["paths"])
    if "defaultBackend" in spec:
        yield spec["defaultBackend"]


@thorough
@given(ingresses.releases(readable=False))
def test_after_zero_no_request_reaches_the_canary(release: list[Document]) -> None:
    assert CANARY not in Controller([set_to_zero(document) for document in release]).reached()


@thorough
@given(ingresses.releases(readable=False))
def test_every_path_to_the_canary_is_reported(release: list[Document]) -> None:
    if CANARY in Controller(release).reached():
        assert not all(inspect(document).at_zero for document in release)


@thorough
@given(ingresses.releases())
def test_status_and_evaluator_agree_on_the_weight(release: list[Document]) -> None:
    """The opt-in Ingress is not part of the test. If it is older, the controller uses its upstream without the rules.

    If the canary Ingress names another Service first, the canary can get fewer requests than the status shows.
    """
    documents = [one for one in release if one["metadata"]["name"] != "opt-in"]
    controller = Controller(documents)
    shares = [path.fraction for one in documents for path in inspect(one).paths if path.path == "canary-weight"]
    for location, primary in controller.locations.items():
        others = [other[1] for other in controller.peers[primary].others]
        if "podinfo-canary" in others:
            share = controller.share(location, "podinfo-canary")
            if others[0] == "podinfo-canary":
                assert [share] == pytest.approx(shares)
            else:
                assert share <= max(shares)


@thorough
@given(ingresses.releases(readable=False))
def test_after_zero_nothing_is_left_to_do(release: list[Document]) -> None:
    for document in release:
        again = inspect(set_to_zero(document))
        assert (again.zero, again.at_zero) == (None, True)


@thorough
@given(ingresses.releases(readable=False))
def test_no_other_field_changes(release: list[Document]) -> None:
    for document in release:
        original = copy.deepcopy(document)
        after = set_to_zero(document)
        assert original == document
        assert masked(document) == masked(after)


@thorough
@given(ingresses.releases(readable=False), ingresses.numbers | ingresses.unreadable)
def test_zero_is_correct_if_the_weight_changed_after_the_read(release: list[Document], now: str) -> None:
    for document in release:
        patch = inspect(document).zero
        moved = copy.deepcopy(document)
        if f"{PREFIX}/canary" in (moved["metadata"].get("annotations") or {}):
            moved["metadata"]["annotations"][f"{PREFIX}/canary-weight"] = now
        after = istio_evaluator.apply(moved, operations(patch))
        if patch is not None:
            assert inspect(after).at_zero


@thorough
@given(ingresses.releases(readable=False), st.data())
def test_a_patch_for_a_changed_backend_fails(release: list[Document], data: st.DataObject) -> None:
    for document in release:
        patch = inspect(document).zero
        canaries = [one for one in backends_of(document) if one["service"]["name"] == "podinfo-canary"]
        if patch is None or not canaries:
            continue
        moved = copy.deepcopy(document)
        places = [one for one in backends_of(moved) if one["service"]["name"] == "podinfo-canary"]
        data.draw(st.sampled_from(places))["service"]["name"] = "cart-canary"
        with pytest.raises(istio_evaluator.Conflict):
            istio_evaluator.apply(moved, patch.operations)


@thorough
@given(ingresses.releases(readable=False))
def test_restore_returns_everything_except_the_weight(release: list[Document]) -> None:
    for document in release:
        patch = inspect(document).zero
        after = istio_evaluator.apply(document, operations(patch))
        originals = patch.originals if patch else ()

        back = istio_evaluator.apply(after, restore(parse(after), originals, BACKENDS))

        expected = copy.deepcopy(document)
        weight = f"{PREFIX}/canary-weight"
        if weight in (after["metadata"].get("annotations") or {}):
            expected["metadata"]["annotations"][weight] = after["metadata"]["annotations"][weight]
        assert expected == back
        assert restore(parse(back), originals, BACKENDS) == ()


@thorough
@given(ingresses.releases())
def test_restore_adds_only_opt_in_requests(release: list[Document]) -> None:
    restored = []
    for document in release:
        patch = inspect(document).zero
        after = istio_evaluator.apply(document, operations(patch))
        originals = patch.originals if patch else ()
        restored.append(istio_evaluator.apply(after, restore(parse(after), originals, BACKENDS)))

    controller = Controller(restored)
    for location, (_, service, _) in controller.locations.items():
        if service != "podinfo-canary":
            assert controller.share(location, "podinfo-canary") == 0


@thorough
@given(ingresses.releases(), st.floats(0, 100))
def test_plan_weight_sets_the_percentage(release: list[Document], percent: float) -> None:
    for document in release:
        patch = routes.plan_weight(parse(document), BACKENDS, percent)
        after = inspect(istio_evaluator.apply(document, operations(patch)))
        for path in after.paths:
            if path.path == "canary-weight":
                assert abs(100 * path.fraction - percent) <= 1
                assert (path.fraction > 0) == (percent > 0)
                assert (path.fraction < 1) == (percent < 100)


@settings(parent=thorough, max_examples=200)
@given(ingresses.broken(), ingresses.releases(readable=False))
def test_invalid_objects_raise_no_error(document: Document, release: list[Document]) -> None:
    route = parse(document, "Ingress")
    infer_backends(route)
    routes.plan_weight(route, BACKENDS, 25)
    status = routes.inspect(route, BACKENDS)
    said = (document.get("metadata") or {}).get("annotations")
    if isinstance(said, dict) and not all(isinstance(value, str) for value in said.values()):
        return  # the API server has only annotations with strings, so there is no object to patch
    after = istio_evaluator.apply(document, operations(status.zero))
    again = inspect(after)

    assert again.zero is None
    assert again.at_zero
    istio_evaluator.apply(after, restore(parse(after), status.zero.originals if status.zero else (), BACKENDS))
    for other in release:
        restore(route, getattr(inspect(other).zero, "originals", ()), BACKENDS)
