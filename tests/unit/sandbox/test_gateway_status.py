"""The status of HTTPRoutes that the sandbox gateway writes."""

from typing import Any

from hypothesis import given

from daemon.sandbox.mesh.gateway_routes import UnsupportedRouteError, translate_http_routes
from daemon.sandbox.mesh.gateway_status import CONTROLLER, accepted_parents, rejected_parents
from daemon.traffic.routing import routes
from tests.support.builders import gateway_strategies
from tests.support.builders.backends import parse

Json = dict[str, Any]
KNOWN = {"web-stable", "web-canary"}
EARLIER, NOW = "2026-11-23T06:54:26Z", "2026-11-23T07:00:00Z"


def route(*backends: str, generation: int = 1, parents: tuple[str, ...] = ("public",)) -> Json:
    return {
        "metadata": {"name": "web", "namespace": "shop", "generation": generation, "resourceVersion": "7"},
        "spec": {
            "parentRefs": [{"name": name} for name in parents],
            "rules": [{"backendRefs": [{"name": name, "port": 80} for name in backends]}],
        },
    }


def conditions(parents: list[Json] | None) -> list[tuple[Any, ...]]:
    assert parents is not None
    fields = ("type", "status", "observedGeneration", "lastTransitionTime")
    return [tuple(one[field] for field in fields) for parent in parents for one in parent["conditions"]]


def test_an_unchanged_status_is_not_written_and_unchanged_conditions_keep_their_time() -> None:
    written = accepted_parents(route("web-stable"), KNOWN, now=EARLIER)
    assert conditions(written) == [("Accepted", "True", 1, EARLIER), ("ResolvedRefs", "True", 1, EARLIER)]
    status = {"status": {"parents": written}}
    assert accepted_parents({**route("web-stable"), **status}, KNOWN, now=NOW) is None

    second = {**route("web-stable", "gone", generation=2), **status}
    assert conditions(accepted_parents(second, KNOWN, now=NOW)) == [
        ("Accepted", "True", 2, EARLIER), ("ResolvedRefs", "False", 2, NOW),
    ]  # fmt: skip
    assert conditions(rejected_parents(second, "why", KNOWN, now=NOW)) == [
        ("Accepted", "False", 2, NOW), ("ResolvedRefs", "False", 2, NOW),
    ]  # fmt: skip


def test_the_status_contains_the_current_gateways_and_keeps_other_controllers() -> None:
    foreign = {"parentRef": {"name": "public"}, "controllerName": "example.net/other", "conditions": []}
    written = accepted_parents({**route("web-stable", parents=("public", "private")), "status": {"parents": [foreign]}},
                         KNOWN, now=NOW)  # fmt: skip
    assert written is not None
    told = [(one["controllerName"], one["parentRef"]["name"]) for one in written]
    assert told == [("example.net/other", "public"), (CONTROLLER, "public"), (CONTROLLER, "private")]
    detached = {**route("web-stable", parents=()), "status": {"parents": written}}
    assert accepted_parents(detached, KNOWN, now=NOW) == [foreign]
    assert accepted_parents(route("web-stable", parents=()), KNOWN, now=NOW) is None


@given(document=gateway_strategies.routes("HTTPRoute"))
def test_the_daemon_accepts_the_status_of_the_sandbox_gateway(document: Json) -> None:
    before = parse(document)
    assert routes.pending_reason(before) == "no gateway has accepted it (generation 3)"
    names = {name for rule in document["spec"].get("rules", []) for name in _names(rule)}
    known = {f"{name}.{home}.svc.cluster.local" if home else name for home, name in names}
    known |= {name for _, name in names}
    accepted = accepted_parents(document, known, now=NOW)
    assert accepted is not None
    pending = routes.pending_reason(parse({**document, "status": {"parents": accepted}}))
    resolved = accepted[0]["conditions"][1]["status"] == "True"
    assert (pending == "") is resolved
    newer = {**document, "metadata": {**document["metadata"], "generation": 4}, "status": {"parents": accepted}}
    assert "has not applied generation 4" in routes.pending_reason(parse(newer))


def _names(node: Any) -> list[tuple[str, str]]:
    if isinstance(node, list):
        return [found for one in node for found in _names(one)]
    if not isinstance(node, dict):
        return []
    own = [(node.get("namespace", ""), node["name"])] if "name" in node and "port" in node else []
    return own + [found for one in node.values() for found in _names(one)]


@given(document=gateway_strategies.broken("HTTPRoute"))
def test_an_invalid_object_is_rejected_with_its_name(document: Json) -> None:
    spec = document.get("spec")
    broken = route("web-stable")
    broken["spec"]["rules"] = spec.get("rules") if isinstance(spec, dict) else spec
    try:
        translate_http_routes([broken], KNOWN)
    except UnsupportedRouteError as error:
        assert error.reason
        assert error.route == "shop/web"
    assert conditions(rejected_parents(broken, "why", KNOWN, now=NOW))[0] == ("Accepted", "False", 1, NOW)
