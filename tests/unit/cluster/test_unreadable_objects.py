"""What the store and a rollback do with unreadable objects."""

import dataclasses
import json

from daemon.cluster.unreadable_objects import UnreadableObject, UnreadableObjects
from daemon.kubernetes.informer import Event
from daemon.kubernetes.transport.responses import ReceivedObject, decode_event
from daemon.model.canary import CanaryRef
from daemon.model.decision import Reason, Verdict
from daemon.model.route import RouteRef
from daemon.rollback.policy import evaluation, preconditions
from daemon.traffic.routing.kind import TOO_LARGE
from tests.support.builders import objects as builders
from tests.support.cluster.observed_cluster import SHOP, ObservedCluster, rollback_document


def test_an_object_is_reported_for_its_first_second_fourth_and_eighth_unreadable_version() -> None:
    seen: list[UnreadableObject] = []
    unreadable = UnreadableObjects()
    unreadable.report = seen.append
    for version in (1, 1, 2, 3, 4, 5, 6, 7, 8):
        unreadable.update("Rollout", "shop", "a", str(version), "too deep")
    assert [one.version for one in seen] == ["1", "2", "4", "8"]
    assert (unreadable.counts(), unreadable.problem("Rollout", "shop", "a")) == ({"Rollout": 1}, "too deep")
    assert "1 Rollout" in unreadable.warning()
    unreadable.update("Rollout", "shop", "a", "9", "")
    assert (unreadable.counts(), unreadable.warning()) == ({}, "")


def unread(name: str) -> ReceivedObject:
    return ReceivedObject(SHOP, name, "99", problem="nested deeper than 64 levels")


def test_the_last_readable_version_of_an_object_stays_in_the_store() -> None:
    """Invariant 6: an unreadable version is neither a deletion nor a new revision."""
    cluster = ObservedCluster()
    canary = builders.canary(SHOP, "web") | {"status": builders.canary_status()}
    cluster.put(canary, builders.deployment(SHOP, "web"), rollback_document("web", kind="Canary"))
    before = cluster.canary("web")
    for kind, name in (("Canary", "web"), ("Deployment", "web"), ("Rollback", "web-1")):
        cluster.receive(kind, Event.UPDATED, unread(name))
    assert cluster.canary("web") == before
    assert len(cluster.view.store.records(CanaryRef(SHOP, "web"))) == 1
    assert cluster.view.unreadable.counts() == {"Canary": 1, "Deployment": 1, "Rollback": 1}
    cluster.delete(canary)
    assert cluster.canary("web") is None
    assert cluster.view.unreadable.counts() == {"Deployment": 1, "Rollback": 1}


def test_after_a_restart_an_unreadable_canary_does_not_count_as_deleted() -> None:
    cluster = ObservedCluster()
    cluster.put(rollback_document("web", kind="Canary"))
    cluster.receive("Canary", Event.UPDATED, unread("web"))
    ref = CanaryRef(SHOP, "web")
    evidence = cluster.view.snapshots.build(ref, cluster.view.states.get_or_create(ref))
    assert evidence.absence.read_error == "nested deeper than 64 levels"
    decision = evaluation.evaluate_active(evidence)
    assert (decision.verdict, decision.reason) == (Verdict.ROLL_BACK, Reason.ROLLBACK_ACTIVE)
    assert preconditions.remaining_hold_seconds(evidence) is not None
    gone = dataclasses.replace(evidence, absence=dataclasses.replace(evidence.absence, read_error=""))
    assert evaluation.evaluate_active(gone).reason is Reason.CANARY_GONE


def test_the_problem_of_an_unreadable_object_names_the_place_and_quotes_no_value() -> None:
    cluster = ObservedCluster()
    document = builders.deployment(SHOP, "web")
    document["spec"]["replicas"] = "hunter2"
    cluster.put(document)
    problem = cluster.view.unreadable.problem("Deployment", SHOP, "web")
    assert "ValueError in deployments.py" in problem
    assert "hunter2" not in problem


def large_route(namespace: str, name: str) -> ReceivedObject:
    """An object with almost as many values as the daemon reads. It needs several megabytes of memory."""
    rules = [
        {"match": [{"uri": {"prefix": f"/{name}-{one}"}}], "route": [{"destination": {"host": "web"}, "weight": 1}]}
        for one in range(3_500)
    ]
    document = {
        "apiVersion": "networking.istio.io/v1",
        "kind": "VirtualService",
        "metadata": {"namespace": namespace, "name": name, "resourceVersion": "7"},
        "spec": {"hosts": ["web"], "http": rules},
    }
    return decode_event(json.dumps({"type": "ADDED", "object": document}).encode()).object


def test_the_large_objects_of_one_namespace_do_not_use_up_the_memory() -> None:
    """A hundred of them would need more than the memory limit of the chart."""
    cluster = ObservedCluster()
    for number in range(30):
        cluster.receive("VirtualService", Event.UPDATED, large_route("intruder", f"web-{number}"))
    cluster.receive("VirtualService", Event.UPDATED, large_route(SHOP, "web"))

    routes = [cluster.view.store.route(RouteRef("VirtualService", "intruder", f"web-{one}")) for one in range(30)]
    assert 5 < sum(one is not None for one in routes) < 15
    assert cluster.view.store.route(RouteRef("VirtualService", SHOP, "web")) is not None
    assert "need more than 48 MiB" in cluster.view.unreadable.problem("VirtualService", "intruder", "web-29")
    # A deleted object leaves room for another one.
    cluster.receive("VirtualService", Event.DELETED, ReceivedObject("intruder", "web-0", ""))
    cluster.receive("VirtualService", Event.UPDATED, large_route("intruder", "web-29"))
    assert cluster.view.unreadable.problem("VirtualService", "intruder", "web-29").startswith(TOO_LARGE)
    assert cluster.view.store.route(RouteRef("VirtualService", "intruder", "web-29")) is not None
