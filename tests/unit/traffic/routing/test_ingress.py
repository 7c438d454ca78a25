"""Patches for typical Ingresses: zero, weights and restore."""

import dataclasses
from typing import Any

import pytest

from daemon.model.route import (
    Backend,
    CanaryBackends,
    OriginalValue,
    PatchOperation,
    PathWeight,
    RoutePatch,
    RouteRef,
    RouteStatus,
    WeightChange,
)
from daemon.traffic.routing import routes
from daemon.traffic.routing.backends import CANARY_ANNOTATION, infer_backends
from tests.support.builders import ingresses, route_samples
from tests.support.builders.backends import parse, restore, whole_services
from tests.support.builders.ingresses import BACKENDS, PREFIX, Document, backend, canary, main, nginx, rule
from tests.support.traffic import istio_evaluator
from tests.support.traffic.nginx_ingress_evaluator import Controller

POINTER = "/metadata/annotations/nginx.ingress.kubernetes.io~1"
OWN = RouteRef("Ingress", "test", "podinfo-canary")
SERVICE = "/spec/rules/0/http/paths/0/backend/service/name"


def seen(document: Document, backends: CanaryBackends = BACKENDS) -> RouteStatus:
    return routes.inspect(parse(document), backends)


def zero(document: Document, backends: CanaryBackends = BACKENDS) -> RoutePatch:
    patch = seen(document, backends).zero
    assert patch is not None
    return patch


def set_to_zero(document: Document, backends: CanaryBackends = BACKENDS) -> Document:
    patch = seen(document, backends).zero
    return istio_evaluator.apply(document, patch.operations if patch else ())


def written(patch: RoutePatch | None) -> list[tuple[str, str, Any]]:
    return [(one.op, one.path, one.value) for one in (patch.operations if patch else ())]


def paths(document: Document, backends: CanaryBackends = BACKENDS) -> dict[str, float]:
    return {path.path: path.fraction for path in seen(document, backends).paths}


def restored(document: Document, originals: tuple[OriginalValue, ...]) -> Document:
    return istio_evaluator.apply(document, restore(parse(document), originals, BACKENDS))


def put(document: Document, **annotations: str | None) -> Document:
    """Set annotations of the document. ``None`` removes one."""
    for name, value in annotations.items():
        key = f"{PREFIX}/{name.replace('_', '-')}"
        if value is None:
            del document["metadata"]["annotations"][key]
        else:
            document["metadata"].setdefault("annotations", {})[key] = value
    return document


# -- canary Ingresses


def test_the_patch_for_an_ingress_of_flagger() -> None:
    view = seen(canary(canary_weight="5"))

    assert view.paths == (PathWeight("canary-weight", 0.05, weighted=True),)
    assert (view.weight, view.at_zero) == (5.0, False)
    assert written(view.zero) == [
        ("test", f"{POINTER}canary", "true"),
        ("test", SERVICE, "podinfo-canary"),
        ("test", f"{POINTER}affinity-canary-behavior", None),
        ("add", f"{POINTER}canary-weight", "0"),
        ("add", f"{POINTER}affinity-canary-behavior", "legacy"),
    ]
    assert zero(canary(canary_weight="5")).changes == (WeightChange(OWN, "canary-weight", 5.0, 0.0),)


def test_opt_in_annotations_are_removed_and_stored() -> None:
    document = canary(canary_by_header="x-canary", canary_by_header_value="eu-1", canary_by_cookie="beta")
    view = seen(document)

    assert view.paths == (
        PathWeight("canary-weight", 0.0, weighted=True),
        PathWeight("canary-by-header", 1.0, weighted=False),
        PathWeight("canary-by-cookie", 1.0, weighted=False),
    )
    assert view.weight == 0.0
    said = set_to_zero(document)["metadata"]["annotations"]
    assert said == nginx(
        canary="true", canary_weight="0", canary_by_header_value="eu-1", affinity_canary_behavior="legacy"
    )
    header, cookie, sticky = zero(document).originals
    key = f"{PREFIX}/canary-by-header"
    assert header == OriginalValue(OWN, key, 0, "", "annotation", 0, {key: "x-canary"}, {})
    assert cookie.value == nginx(canary_by_cookie="beta")
    assert (sticky.value, sticky.replaced_with) == ({}, nginx(affinity_canary_behavior="legacy"))


def test_a_canary_ingress_at_zero_needs_no_change() -> None:
    view = seen(canary(canary_weight="0"))
    assert (view.zero, view.at_zero, view.weight) == (None, True, 0.0)


@pytest.mark.parametrize(
    ("weight", "total", "share"),
    [
        ("5", None, 0.05), ("100", None, 1.0), ("250", None, 1.0), ("-3", None, 0.0), ("+7", None, 0.07),
        ("5", "1000", 0.005), ("5", "10", 0.05), ("5", "many", 0.05), (None, None, 0.0), ("", None, 0.0),
        ("abc", None, 1.0), ("5.5", None, 1.0), ("5%", None, 1.0), (" 5", None, 1.0), ("1_0", None, 1.0),
        ("٣", None, 1.0), ("9" * 30, None, 1.0), ("5\n", None, 1.0),
    ],
)  # fmt: skip
def test_weights_are_read_like_ingress_nginx(weight: str | None, total: str | None, share: float) -> None:
    said = {"canary_weight": weight, "canary_weight_total": total}
    document = canary(**{name: value for name, value in said.items() if value is not None})
    assert paths(document) == {"canary-weight": share}
    assert paths(set_to_zero(document)) == {"canary-weight": 0.0}


@pytest.mark.parametrize("said", ["1", "t", "T", "TRUE", "true", "True"])
def test_values_that_are_true_in_go(said: str) -> None:
    assert "canary-weight" in paths(put(canary(canary_weight="5"), canary=said))


@pytest.mark.parametrize("said", ["false", "0", "yes", "tRUE", " true", ""])
def test_other_values_make_an_ordinary_ingress(said: str) -> None:
    document = put(canary(canary_weight="5", canary_by_header="x"), canary=said)
    assert paths(document) == {"rules[0].http.paths[0]": 1.0}
    assert set_to_zero(document)["spec"]["rules"][0]["http"]["paths"][0]["backend"] == backend("podinfo-primary")
    assert set_to_zero(document)["metadata"] == document["metadata"]


def test_an_empty_header_is_ignored() -> None:
    assert paths(canary(canary_by_header="", canary_by_cookie=" ")) == {"canary-weight": 0.0}


def test_another_annotation_prefix() -> None:
    document = canary("custom.ingress.kubernetes.io", canary_weight="5", canary_by_header="x")
    assert paths(document) == {
        "custom.ingress.kubernetes.io/canary-weight": 0.05, "custom.ingress.kubernetes.io/canary-by-header": 1.0,
    }  # fmt: skip
    assert seen(document).weight == 5.0
    assert set_to_zero(document)["metadata"]["annotations"] == nginx(
        "custom.ingress.kubernetes.io", canary="true", canary_weight="0", affinity_canary_behavior="legacy"
    )


def test_the_annotation_of_pullback_makes_no_canary_ingress() -> None:
    document = ingresses.ingress("beta", rule("beta.example.com", ("/", "podinfo-canary")),
                                 annotations={CANARY_ANNOTATION: "true"})  # fmt: skip
    assert paths(document) == {"rules[0].http.paths[0]": 1.0}


def test_another_canary_is_not_changed() -> None:
    others = ingresses.ingress("cart", rule("app.example.com", ("/", "cart-canary")),
                               annotations=nginx(canary="true", canary_weight="50", canary_by_header="x"))  # fmt: skip
    assert (seen(others).paths, seen(others).zero) == ((), None)


def test_a_service_in_another_namespace_is_not_changed() -> None:
    document = canary(canary_weight="5")
    document["metadata"]["namespace"] = "elsewhere"
    assert (seen(document).paths, seen(document).zero) == ((), None)


# -- sessions


def test_sessions_are_released() -> None:
    """Otherwise ingress-nginx would keep them with the canary at any weight."""
    first, own = main(affinity="cookie"), canary(affinity="cookie", canary_weight="0")

    assert ("test", "podinfo-canary") in Controller([first, own]).reached()
    assert paths(own) == {"canary-weight": 0.0, "affinity": 1.0}
    assert seen(own).weight == 0.0
    assert ("test", "podinfo-canary") not in Controller([first, set_to_zero(own)]).reached()
    assert seen(set_to_zero(own)).at_zero


def test_sessions_of_the_main_ingress_are_released() -> None:
    first, own = main(affinity="cookie"), canary(canary_weight="5")
    only_the_weight = put(canary(canary_weight="5"), canary_weight="0")

    assert ("test", "podinfo-canary") in Controller([first, only_the_weight]).reached()
    assert ("test", "podinfo-canary") not in Controller([first, set_to_zero(own)]).reached()


def test_released_sessions_need_no_change() -> None:
    document = canary(affinity="cookie", affinity_canary_behavior="legacy", canary_weight="5")
    assert paths(document) == {"canary-weight": 0.05}
    assert zero(document).originals == ()


def test_canary_false_would_send_all_requests_to_an_older_canary() -> None:
    """This is why zero is not written with this annotation."""
    own = put(canary(canary_weight="5"), canary="false")
    assert Controller([own, main()]).reached() == {("test", "podinfo-canary")}
    assert Controller([set_to_zero(canary(canary_weight="5")), main()]).reached() == {("test", "podinfo")}


# -- concurrent changes


def test_the_patch_fits_any_weight_but_no_other_backend() -> None:
    patch = zero(canary(canary_weight="5", canary_by_header="x"))

    landed = istio_evaluator.apply(canary(canary_weight="30", canary_by_header="x"), patch.operations)
    assert seen(landed).at_zero
    refusing = [
        put(canary(canary_weight="5", canary_by_header="x"), canary="false"),
        canary(canary_weight="5", canary_by_header="y"),
        canary(canary_weight="5"),
        ingresses.ingress("podinfo-canary", rule("app.example.com", ("/", "cart-canary")),
                          annotations=nginx(canary="true", canary_weight="5", canary_by_header="x")),
    ]  # fmt: skip
    for document in refusing:
        with pytest.raises(istio_evaluator.Conflict):
            istio_evaluator.apply(document, patch.operations)


# -- ordinary Ingresses

OPT_IN = ingresses.ingress("beta", rule("beta.example.com", ("/", "podinfo-canary"), ("/auth", "auth")))


def test_the_backend_of_an_ordinary_ingress_is_replaced() -> None:
    path = "/spec/rules/0/http/paths/0/backend"
    after = backend("podinfo-primary")
    patch = zero(OPT_IN)
    ref = RouteRef("Ingress", "test", "beta")

    assert seen(OPT_IN).paths == (PathWeight("rules[0].http.paths[0]", 1.0, weighted=False),)
    assert written(patch) == [("test", path, backend("podinfo-canary")), ("replace", path, after)]
    assert patch.changes == (WeightChange(ref, "rules[0].http.paths[0]", 100.0, 0.0),)
    left = {"match": {"host": "beta.example.com", "path": "/", "pathType": "Prefix"}, "backend": after}
    assert patch.originals == (
        OriginalValue(ref, "rules", 1, "beta.example.com/", "backend", 0, backend("podinfo-canary"), left),
    )


def test_the_default_backend_is_replaced() -> None:
    document = ingresses.ingress("all", defaultBackend=backend("podinfo-canary", "http"))
    assert paths(document) == {"defaultBackend": 1.0}
    assert set_to_zero(document)["spec"]["defaultBackend"] == backend("podinfo-primary", "http")
    assert restored(set_to_zero(document), zero(document).originals) == document


def test_an_ordinary_ingress_without_a_stable_service() -> None:
    lonely = dataclasses.replace(BACKENDS, stable=frozenset())
    assert (paths(OPT_IN, lonely), seen(OPT_IN, lonely).zero) == ({"rules[0].http.paths[0]": 1.0}, None)


@pytest.mark.parametrize(
    ("stable", "used", "found"),
    [
        ({"podinfo-stable", "podinfo-primary"}, "podinfo-stable", "podinfo-stable"),
        ({"podinfo-stable", "podinfo-primary"}, "auth", "podinfo-primary"),
        ({"web-v1"}, "auth", "web-v1"),
        ({"web-v1", "web-v2"}, "web-v1", "podinfo-canary"),
    ],
    ids=["what the object uses", "of several relatives the first", "the only one", "of several strangers none"],
)
def test_the_stable_replacement(stable: set[str], used: str, found: str) -> None:
    backends = dataclasses.replace(BACKENDS, stable=frozenset(Backend("test", name) for name in stable))
    document = ingresses.ingress("beta", rule("beta.example.com", ("/", "podinfo-canary"), ("/x", used)))
    assert set_to_zero(document, backends)["spec"]["rules"][0]["http"]["paths"][0]["backend"] == backend(found)


@pytest.mark.parametrize(
    "url",
    [
        "http://podinfo-canary.test.svc.cluster.local$request_uri",
        "https://podinfo-canary.test.svc:8080$request_uri",
        "http://PODINFO-CANARY.test/copy",
    ],
)
def test_mirrors_to_the_canary_are_removed(url: str) -> None:
    document = main(mirror_target=url, rewrite_target="/")
    assert ("test", "podinfo-canary") in parse(document).services
    assert paths(document) == {"mirror-target": 1.0}
    assert set_to_zero(document)["metadata"]["annotations"] == nginx(rewrite_target="/")
    assert restored(set_to_zero(document), zero(document).originals) == document


def test_restore_of_the_only_annotation() -> None:
    document = main(mirror_target="http://podinfo-canary.test$request_uri")
    kept = set_to_zero(document)
    del kept["metadata"]["annotations"]
    assert restored(kept, zero(document).originals) == document


def test_other_mirrors_stay() -> None:
    for url in ("http://podinfo-canary.elsewhere$request_uri", "http://audit.example.com", "not a url"):
        assert paths(main(mirror_target=url)) == {}


# -- restore


def test_restore_does_not_replace_later_annotations() -> None:
    document = canary(canary_by_header="x-canary", canary_by_cookie="beta")
    originals = zero(document).originals
    since = put(set_to_zero(document), canary_by_header="x-other", affinity_canary_behavior="sticky")

    back = restored(since, originals)
    assert back["metadata"]["annotations"] == nginx(
        canary="true", canary_weight="0", canary_by_header="x-other", canary_by_cookie="beta",
        affinity_canary_behavior="sticky",
    )  # fmt: skip


def test_an_ordinary_ingress_gets_no_canary_annotations() -> None:
    document = canary(canary_by_header="x-canary")
    since = put(set_to_zero(document), canary=None)
    assert restore(parse(since), zero(document).originals, BACKENDS) == ()


def test_restore_finds_moved_paths() -> None:
    originals = zero(OPT_IN).originals
    elsewhere = ingresses.ingress("beta", rule("beta.example.com", ("/", "auth")))
    assert restore(parse(elsewhere), originals, BACKENDS) == ()
    moved = set_to_zero(OPT_IN)
    moved["spec"]["rules"].insert(0, rule("other.example.com", ("/", "podinfo-primary")))
    back = restored(moved, originals)
    assert [one["http"]["paths"][0]["backend"] for one in back["spec"]["rules"]] == [
        backend("podinfo-primary"), backend("podinfo-canary"),
    ]  # fmt: skip


def test_restore_ignores_values_of_other_objects() -> None:
    document = canary(canary_by_header="x-canary")
    others = tuple(
        dataclasses.replace(one, route=RouteRef("Ingress", "test", "another")) for one in zero(document).originals
    )
    assert restore(parse(set_to_zero(document)), others, BACKENDS) == ()


# -- weights


@pytest.mark.parametrize(
    ("weight", "total", "percent", "wanted"),
    [("0", None, 25, "25"), ("0", "1000", 0.5, "5"), ("10", None, 100, "100"), ("10", None, 0.2, "1"),
     ("abc", None, 5, "5"), ("250", None, 99.9, "99")],
)  # fmt: skip
def test_plan_weight_uses_the_total(weight: str, total: str | None, percent: float, wanted: str) -> None:
    document = canary(canary_weight=weight, **({"canary_weight_total": total} if total else {}))
    patch = routes.plan_weight(parse(document), BACKENDS, percent)
    assert written(patch) == [
        ("test", f"{POINTER}canary", "true"),
        ("test", SERVICE, "podinfo-canary"),
        ("test", f"{POINTER}canary-weight", weight),
        ("test", f"{POINTER}canary-weight-total", total),
        ("add", f"{POINTER}canary-weight", wanted),
    ]
    assert patch is not None
    (change,) = patch.changes
    assert (change.path, change.after) == ("canary-weight", 100 * int(wanted) / int(total or 100))


def test_plan_weight_without_a_change() -> None:
    for document in (canary(canary_weight="25"), main(), OPT_IN):
        assert routes.plan_weight(parse(document), BACKENDS, 25) is None
    assert routes.plan_weight(parse(canary(canary_weight="5")), dataclasses.replace(
        BACKENDS, canary=frozenset({Backend("test", "cart-canary")})), 25) is None  # fmt: skip


# -- parsing


def test_services_and_hosts() -> None:
    document = ingresses.ingress(
        "all", rule("app.example.com", ("/", "podinfo"), ("/x", "auth")), rule("*.example.com", ("/", "wild")),
        rule("", ("/", "any")), defaultBackend=backend("rest"),
    )  # fmt: skip
    document["spec"]["rules"][0]["http"]["paths"].append({"path": "/s", "backend": {"resource": {"name": "bucket"}}})
    route = parse(document)
    assert route.services == {("test", name) for name in ("podinfo", "auth", "wild", "any", "rest")}
    assert route.hostnames == {"app.example.com"}


def test_writers_of_the_traffic_fields() -> None:
    managed = [
        {"manager": "flagger", "fieldsV1": {"f:metadata": {"f:annotations": {f"f:{PREFIX}/canary-weight": {}}}}},
        {"manager": "helm", "fieldsV1": {"f:spec": {"f:rules": {}}}},
    ]
    for document, writers in ((canary(canary_weight="5"), ("flagger",)), (main(), ("helm",))):
        document["metadata"]["managedFields"] = managed
        assert parse(document).writers == writers


def test_an_object_from_a_list_has_the_api_version() -> None:
    listed = main()
    del listed["apiVersion"], listed["kind"]
    assert parse(listed, "Ingress") == parse(main())


def told(document: Document, **annotations: str) -> tuple[set[str], set[str]] | None:
    said = document["metadata"].setdefault("annotations", {})
    said |= {f"pullback.dev/{name}": value for name, value in annotations.items()}
    backends = infer_backends(parse(document))
    if backends is None:
        return None
    return {name for _, name in whole_services(backends.canary)}, {name for _, name in whole_services(backends.stable)}


def test_each_ingress_describes_one_version() -> None:
    assert told(canary(canary_weight="5")) == ({"podinfo-canary"}, set())
    assert told(main()) is None


def test_an_annotation_connects_both_ingresses() -> None:
    both = {"podinfo-canary"}, {"podinfo"}
    assert told(canary(canary_weight="5"), stable="podinfo") == both
    assert told(main(), canary="podinfo-canary") == both
    assert told(main(), canary="podinfo-canary.test.svc.cluster.local", stable="podinfo.test") == both


def test_an_ingress_with_both_annotations() -> None:
    document = ingresses.ingress(
        "shop", rule("shop.example.com", ("/", "shop-stable"), ("/old", "shop"), ("/auth", "auth-stable")),
        rule("beta.example.com", ("/", "shop-canary")),
    )  # fmt: skip
    assert told(document) == ({"shop-canary"}, {"shop-stable"})


def test_the_only_other_service_is_stable() -> None:
    document = ingresses.ingress("web", rule("a.example.com", ("/", "web-v1")), rule("b.example.com", ("/", "web-v2")))
    assert told(document, canary="web-v2") == ({"web-v2"}, {"web-v1"})
    third = rule("c.example.com", ("/", "web-v3"))
    document["spec"]["rules"].append(third)
    assert told(document, canary="web-v2") == ({"web-v2"}, set())


def test_an_ingress_is_never_pending() -> None:
    assert routes.pending_reason(parse(canary(canary_weight="0"))) == ""


def test_patches_are_json() -> None:
    operations = [one.as_json() for one in zero(canary(canary_by_header="x")).operations]
    assert {"op": "remove", "path": f"{POINTER}canary-by-header"} in operations
    assert all(isinstance(one, dict) for one in operations)
    assert PatchOperation("test", f"{POINTER}affinity-canary-behavior", None).as_json() in operations


def test_the_header_rule_of_an_ingress_of_argo_rollouts_stays():
    document = route_samples.SAMPLES["Ingress"].document("shop")
    document["metadata"]["ownerReferences"] = [{"kind": "Rollout", "controller": True}]
    route, backends = routes.parse("Ingress", document, "cluster.local"), route_samples.backends("shop")

    after = routes.inspect(routes.preview(route, routes.inspect(route, backends).zero.operations), backends)

    assert (after.weight, after.at_zero, after.zero) == (0, False, None)
