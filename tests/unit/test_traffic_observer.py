"""The observer of the release tests finds outages."""

from tests.controllers.drivers import CANARY, STABLE, service, virtual_service, workload
from tests.support.traffic.traffic_observer import find_outages


def written(kind, name, spec, ready=0):
    return "MODIFIED", {"kind": kind, "metadata": {"name": name}, "spec": spec, "status": {"readyReplicas": ready}}


def test_a_route_to_an_empty_side_and_a_scale_down_under_traffic_are_outages():
    start = [
        *(written("Service", name, service(name)) for name in (STABLE, CANARY)),
        written("Deployment", STABLE, workload(STABLE), ready=4),
        written("VirtualService", "cart", virtual_service(0)),
    ]
    assert find_outages(start) == []
    assert "sends 25% to no pods" in find_outages([*start, written("VirtualService", "cart", virtual_service(25))])[0]
    assert "sends 100% to no pods" in find_outages([*start, written("Deployment", STABLE, workload(STABLE, 0), 4)])[0]
