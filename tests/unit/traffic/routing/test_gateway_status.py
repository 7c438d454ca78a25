"""Whether gateways have applied a route, by its status."""

from typing import Any

import pytest

from daemon.traffic.routing import routes
from tests.support.builders.backends import parse

Json = dict[str, Any]

GATEWAY = "Gateway infra/public (example.net/gateway)"


def condition(kind: str = "Accepted", status: str = "True", generation: int | None = 4, **more: str) -> Json:
    generation_field = {} if generation is None else {"observedGeneration": generation}
    return {
        "type": kind,
        "status": status,
        "reason": more.pop("reason", kind),
        "message": more.pop("message", ""),
        **generation_field,
    }


def parent(*conditions: Json, name: str = "public", controller: str = "example.net/gateway", **reference: str) -> Json:
    parent_reference = {
        "group": "gateway.networking.k8s.io",
        "kind": "Gateway",
        "namespace": "infra",
        "name": name,
        **reference,
    }
    return {"parentRef": parent_reference, "controllerName": controller, "conditions": list(conditions)}


def pending(status: Any, kind: str = "HTTPRoute") -> str:
    metadata = {"name": "podinfo", "namespace": "test", "generation": 4}
    return routes.pending_reason(parse({"metadata": metadata, "spec": {}, "status": status}, kind))


@pytest.mark.parametrize("kind", ["HTTPRoute", "GRPCRoute"])
def test_a_route_that_all_gateways_have_applied(kind: str) -> None:
    both = [parent(condition(), condition("ResolvedRefs")), parent(condition(generation=5), name="internal")]
    assert pending({"parents": both}, kind) == ""


@pytest.mark.parametrize("status", [None, {}, {"parents": None}, {"parents": []}, {"parents": [None, 5]}, "x"])
def test_a_route_without_a_status_is_pending(status: Any) -> None:
    assert pending(status) == "no gateway has accepted it (generation 4)"


@pytest.mark.parametrize(
    ("conditions", "expected"),
    [
        ([], f"{GATEWAY} has not accepted generation 4"),
        ([condition("ResolvedRefs")], f"{GATEWAY} has not accepted generation 4"),
        (
            [condition(generation=3)],
            f"{GATEWAY} has not applied generation 4: its condition Accepted is for generation 3",
        ),
        (
            [condition(), condition("ResolvedRefs", generation=3)],
            f"{GATEWAY} has not applied generation 4: its condition ResolvedRefs is for generation 3",
        ),
        ([condition(generation=None)], ""),
        (
            [condition(generation="4")],
            f"{GATEWAY} has not applied generation 4: its condition Accepted is for an unknown generation",
        ),
        (
            [condition(status="Unknown", reason="Pending")],
            f"{GATEWAY}: condition Accepted is Unknown for generation 4",
        ),
        (
            [condition(status="False", reason="NotAllowedByListeners", message="no\nlistener  allows it")],
            f"{GATEWAY}: condition Accepted is False for generation 4: NotAllowedByListeners: no listener allows it",
        ),
        (
            [condition(), condition("ResolvedRefs", "False", reason="BackendNotFound", message="podinfo-primary")],
            f"{GATEWAY}: condition ResolvedRefs is False for generation 4: BackendNotFound: podinfo-primary",
        ),
        (
            [condition(), condition("ResolvedRefs"), condition("Programmed", "False", reason="Invalid")],
            f"{GATEWAY}: condition Programmed is False for generation 4: Invalid",
        ),
        (
            [condition(), condition("PartiallyInvalid", reason="UnsupportedValue", message="Dropped Rule 1")],
            f"{GATEWAY} has applied only a part of generation 4: UnsupportedValue: Dropped Rule 1",
        ),
    ],
)
def test_the_reason_names_the_gateway_and_the_condition(conditions: list[Json], expected: str) -> None:
    assert pending({"parents": [parent(*conditions)]}) == expected


def test_a_condition_partially_invalid_that_is_false() -> None:
    assert pending({"parents": [parent(condition(), condition("PartiallyInvalid", "False"))]}) == ""


def test_every_pending_gateway_is_named() -> None:
    reason = pending({
        "parents": [
            parent(condition()),
            parent(condition(generation=3), name="internal", sectionName="https"),
            parent(condition(generation=3), name="podinfo", namespace="", kind="Service", controller="istio.io/mesh"),
        ]
    })  # fmt: skip
    assert reason == (
        "Gateway infra/internal, listener https (example.net/gateway) has not applied generation 4: its condition "
        "Accepted is for generation 3; Service test/podinfo (istio.io/mesh) has not applied generation 4: its "
        "condition Accepted is for generation 3"
    )


def test_a_long_message_is_shortened() -> None:
    reason = pending({"parents": [parent(condition(status="False", message="x" * 5000))]})
    assert len(reason) < 400
    assert "\n" not in reason
