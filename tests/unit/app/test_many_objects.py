"""The time for one change in the cluster stays short, whatever the users of one namespace create.

All changes are handled in the event loop of the daemon, so a long one delays the alerts of all other namespaces.
"""

import functools
from collections import Counter
from collections.abc import Callable

import pytest

from daemon.cluster.canary_discovery import CanaryDiscovery
from daemon.cluster.indexes import MAX_CANARY_BACKENDS, MAX_FOREIGN_BACKENDS, MAX_FOREIGN_ROUTES
from daemon.cluster.policy.discovery import CANARY_TOO_LARGE, MAX_DECLARED_BACKENDS, MAX_DECLARING_ROUTES, RouteClaim
from daemon.model.canary import CanaryRef
from daemon.model.route import CanaryBackends, RouteRef
from daemon.traffic.routing.kind import MAX_BACKENDS
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.builders.tenant_objects import gateway_route, to, virtual_service
from tests.support.cluster.observed_cluster import (
    NAME,
    SHOP,
    ChangedCanaries,
    ObservedCluster,
    rollback_document,
    within,
)
from tests.support.simulation.cpu_time import GROWTH, is_linear
from tests.support.simulation.stepped_loop import SteppedLoop

INTRUDER = "intruder"
Build = Callable[[int], tuple[ObservedCluster, Json]]
"""Creates a number of objects. Returns the cluster, and the object that changes."""


def split(name: str, service: str) -> Json:
    rule = {"route": [to(f"{service}-canary", 5), to(f"{service}-stable", 95)]}
    return within(INTRUDER, virtual_service(name, rule))


def with_two_canaries_and_the_same_names(count: int) -> tuple[ObservedCluster, Json]:
    """A canary has the name of one of its routes, so the routes of both compete for the names."""
    cluster = ObservedCluster()
    cluster.put(*(split(f"route-{number}", "web") for number in range(count)))
    tracks = [{"name": f"api-{track}", "port": 80} for track in ("canary", "stable")]
    routes = [within(INTRUDER, gateway_route("HTTPRoute", f"route-{number}", *tracks)) for number in range(count)]
    cluster.put(*routes)
    return cluster, routes[0]


def with_many_canaries_and_the_names_of_one(count: int) -> tuple[ObservedCluster, Json]:
    """Each small canary competes for its name with one route of a large canary."""
    cluster = ObservedCluster()
    with cluster.view.store.updates.change(INTRUDER):
        for number in range(count):
            name, tracks = (
                f"route-{number}",
                ({"name": f"api-{number}-{one}", "port": 80} for one in ("canary", "stable")),
            )
            cluster.put(split(name, "web"), within(INTRUDER, gateway_route("HTTPRoute", name, *tracks)))
    return cluster, split("route-0", "web")


def with_canaries_in_one_foreign_route(count: int) -> tuple[ObservedCluster, Json]:
    """The route of the attacker leads to the canary of every other team."""
    cluster = ObservedCluster()
    for number in range(count):
        route, canary = builders.virtual_service(SHOP, f"app-{number}"), builders.canary(SHOP, f"app-{number}")
        status = {"phase": "Progressing", "lastAppliedSpec": "1"}
        cluster.put(route, canary | {"status": status})
    ChangedCanaries(cluster)  # with a listener, the store plans the routes of each changed canary
    rules = [{"route": [to(f"app-{number}-canary.{SHOP}")]} for number in range(count)]
    return cluster, within(INTRUDER, virtual_service("all", *rules))


@pytest.mark.parametrize(
    ("build", "size"),
    [
        (with_two_canaries_and_the_same_names, 30),
        (with_canaries_in_one_foreign_route, 200),
    ],
)
def test_the_time_for_one_change_grows_linearly(build: Build, size: int) -> None:
    prepared = functools.cache(build)
    for count in (size, GROWTH * size):
        prepared(count)

    def change(count: int) -> None:
        cluster, document = prepared(count)
        cluster.put(document)

    assert is_linear(change, size)


def with_many_routes_of_one_canary(count: int) -> ObservedCluster:
    cluster = ObservedCluster()
    cluster.put(*(split(f"route-{number}", "web") for number in range(count)))
    return cluster


def test_a_new_deployment_searches_the_relations_of_its_routes_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise, the time grows with the square of their number: 0.7 s for 500 routes."""
    cluster, searches = with_many_routes_of_one_canary(50), []
    search = CanaryDiscovery._find_related

    def count(discovery: CanaryDiscovery, claim: RouteClaim) -> set[RouteRef]:
        searches.append(claim)
        return search(discovery, claim)

    monkeypatch.setattr(CanaryDiscovery, "_find_related", count)
    cluster.put(within(INTRUDER, builders.deployment(SHOP, "web-canary")))
    assert 0 < len(searches) < 10


def test_competing_canaries_share_the_search_for_the_routes_of_a_large_canary(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise, the time grows with the square of their number: more than a minute for 1,000 canaries."""
    (cluster, route), sizes = with_many_canaries_and_the_names_of_one(50), []
    search = CanaryDiscovery._find_related

    def measure(discovery: CanaryDiscovery, claim: RouteClaim) -> set[RouteRef]:
        found = search(discovery, claim)
        sizes.append(len(found))
        return found

    monkeypatch.setattr(CanaryDiscovery, "_find_related", measure)
    cluster.put(route)
    assert 0 < sizes.count(50) < 10


def test_only_a_limited_number_of_patches_is_checked_in_advance() -> None:
    """The check of 300 patches takes 50 ms, in which the daemon does nothing else."""
    cluster = with_many_routes_of_one_canary(120)
    # With another backend of the canary, all patches are planned again.
    backends = [to("web-canary", 5), to("api-canary", 5), to("web-stable", 90)]
    cluster.put(within(INTRUDER, virtual_service("more", {"route": backends})))
    (canary,) = cluster.view.store.canaries()
    checked = [one.zero_refusal is not None for one in cluster.view.store.statuses(canary.backends)]
    assert (len(checked), 50 <= sum(checked) < 60) == (121, True)


def test_a_changed_deployment_updates_all_its_canaries_in_time_slices() -> None:
    """A release has one canary. An attacker can create thousands for one Deployment."""
    cluster, loop = ObservedCluster(), SteppedLoop()
    for number in range(300):
        canary = builders.canary(INTRUDER, f"canary-{number}")
        canary["spec"]["targetRef"]["name"] = "web"
        cluster.put(canary)
    loop.drive(cluster.view.store.updates)
    changed = ChangedCanaries(cluster)

    cluster.put(builders.deployment(INTRUDER, "web"), builders.canary(SHOP, NAME))
    assert changed.refs == [CanaryRef(SHOP, NAME)]
    loop.run()
    assert len(changed.refs) == len(set(changed.refs)) == 301


def test_a_canary_with_an_open_rollback_is_updated_before_the_other_canaries_of_a_route() -> None:
    (cluster, route), loop = with_canaries_in_one_foreign_route(100), SteppedLoop()
    cluster.put(rollback_document("app-50", kind="Canary"))
    loop.drive(cluster.view.store.updates)
    changed = ChangedCanaries(cluster)

    cluster.put(route)
    loop.run()
    assert (changed.refs[0].name, len(changed.refs)) == ("app-50", 100)


@pytest.mark.parametrize(("namespace", "matches"), [(SHOP, True), (INTRUDER, False)])
def test_the_host_of_a_route_names_a_canary_only_with_consent(namespace: str, matches: bool) -> None:
    cluster, route = with_canaries_in_one_foreign_route(1)
    route["spec"]["hosts"] = ["shop.example.com"]
    cluster.put(within(namespace, route))
    assert (cluster.view.store.correlate({"host": "shop.example.com"}).ref is not None) is matches
    cluster.delete(within(namespace, route))
    assert cluster.view.store.correlate({"host": "shop.example.com"}).ref is None


def test_only_a_limited_number_of_hosts_is_read() -> None:
    """Each host is an entry in the index for alerts."""
    rule = {"route": [to("web-canary", 5), to("web-stable", 95)]}
    document = within(INTRUDER, virtual_service("web", rule))
    document["spec"]["hosts"] = [f"{number}.example.com" for number in range(3 * MAX_BACKENDS)]
    cluster = ObservedCluster()
    cluster.put(document)
    (canary,) = cluster.view.store.canaries()
    (route,) = cluster.view.store.routes(canary)
    assert len(route.hostnames) == MAX_BACKENDS


def test_a_large_route_that_names_other_services_in_each_version_is_linked_to_a_limited_number() -> None:
    cluster = ObservedCluster()
    versions = 6
    for version in range(versions):
        rules = [{"route": [to(f"app-{version}-{number}.{SHOP}")]} for number in range(MAX_BACKENDS + 1)]
        cluster.put(within(INTRUDER, virtual_service("large", *rules)))
    canaries = [CanaryBackends(SHOP, shared=frozenset({(SHOP, f"app-{version}-0")})) for version in range(versions)]
    linked = [bool(cluster.view.store.routes_to(backends)) for backends in canaries]
    assert linked[-1]
    assert sum(linked) < versions


def test_many_large_routes_of_one_namespace_are_not_all_inspected_for_a_canary() -> None:
    """The routes of the canary's own namespace are, and the others count as unknown."""
    cluster = ObservedCluster()
    cluster.put(builders.virtual_service(SHOP, NAME), builders.canary(SHOP, NAME))
    rules = [{"route": [to(f"{NAME}-canary.{SHOP}")]}] * (MAX_FOREIGN_BACKENDS // 4)
    cluster.put(*(within(INTRUDER, virtual_service(f"large-{number}", *rules)) for number in range(6)))

    own, *foreign = cluster.view.snapshots.route_statuses(cluster.view.store.canary(CanaryRef(SHOP, NAME)))

    assert own.zero is not None
    assert [one.zero is not None for one in foreign] == [True] * 4 + [False] * 2
    assert all(one.sends_requests and one.at_zero for one in foreign)


def test_only_a_limited_number_of_routes_of_a_namespace_without_consent_is_read() -> None:
    cluster = ObservedCluster()
    rule = {"route": [to(f"{NAME}-canary.{SHOP}")]}
    for namespace in (SHOP, INTRUDER):
        cluster.put(*(within(namespace, virtual_service(f"to-{n}", rule)) for n in range(2 * MAX_FOREIGN_ROUTES)))
    cluster.put(within("other", virtual_service("gateway", rule)), builders.canary(SHOP, NAME))

    statuses = cluster.view.snapshots.route_statuses(cluster.canary())

    lowered = Counter(one.ref.namespace for one in statuses if one.zero is not None)
    assert lowered == {SHOP: 2 * MAX_FOREIGN_ROUTES, INTRUDER: MAX_FOREIGN_ROUTES, "other": 1}
    assert [(one.ref.namespace, one.sends_requests) for one in statuses if one.zero is None] == [(INTRUDER, True)]


@pytest.mark.parametrize(("canaries", "inspected"), [(1, 4), (10, 4), (20, 2)])
def test_own_routes_above_the_limit_count_as_open(canaries: int, inspected: int) -> None:
    """The canaries of one Service share a limit."""
    cluster = ObservedCluster()
    canary = builders.canary(SHOP, NAME)
    cluster.put(canary, *(canary | {"metadata": {"namespace": SHOP, "name": f"copy-{n}"}} for n in range(1, canaries)))
    rules = [{"route": [to(f"{NAME}-canary")]}] * (MAX_CANARY_BACKENDS // 4)
    cluster.put(*(within(SHOP, virtual_service(f"large-{number}", *rules)) for number in range(5)))

    statuses = cluster.view.snapshots.route_statuses(cluster.canary())

    assert [one.zero is not None for one in statuses] == [True] * inspected + [False] * (5 - inspected)
    assert not any(one.at_zero for one in statuses)


@pytest.mark.parametrize("name", ["web", "second"])
def test_a_canary_with_too_many_services_is_refused_until_it_has_fewer(name: str) -> None:
    def route(name: str, numbers: range) -> Json:
        rules = ({"route": [to(f"app-{n}-canary", 5), to(f"app-{n}-stable", 95)]} for n in numbers)
        return within(SHOP, virtual_service(name, *rules))

    cluster, most = ObservedCluster(), MAX_DECLARED_BACKENDS // 2
    cluster.put(route("web", range(most)), route(name, range(0 if name == "web" else most - 1, most + 1)))
    assert cluster.names() == []
    assert cluster.view.store.refusal({"namespace": SHOP, "canary": "web"}) == CANARY_TOO_LARGE

    cluster.put(route(name, range(most)))
    assert (cluster.names(), cluster.view.store.discovery.refusals) == ([name], {})


def test_a_canary_with_too_many_routes_is_refused() -> None:
    cluster = ObservedCluster()
    with cluster.view.store.updates.change(INTRUDER):  # one rebuild for all routes
        cluster.put(*(split(f"route-{number}", "web") for number in range(MAX_DECLARING_ROUTES)))
    assert cluster.names() == ["route-0"]
    cluster.put(split("more", "web"))
    assert cluster.names() == []
