"""The releases of the scoreboard. Worker processes import them, which they cannot do from a ``__main__.py``."""

import functools
from typing import NamedTuple

from tests.bench import peers
from tests.bench.scoreboard import models, rules
from tests.bench.scoreboard.peer import ArgoAlone
from tests.bench.scoreboard.simulation import Simulation

EVENTS = {
    "fault": models.FAULTS,
    "fault on both versions": models.BOTH_VERSIONS,
    "passing": models.PASSING,
    "long outage": (models.long_outage,),
    "healthy": models.HEALTHY,
}
_EVENTS_BY_NAME = {event.__name__: event for events in EVENTS.values() for event in events}
_SERVICES_BY_NAME = {service.name: service for service in models.SERVICES}


class Case(NamedTuple):
    kind: str
    service: str
    event: str
    seed: int
    can_cut: bool


def list_cases(seed):
    """Healthy releases take turns between the controllers."""
    for place, service in enumerate(models.SERVICES):
        for kind, events in EVENTS.items():
            for number, event in enumerate(events):
                if event.__name__ == "unreachable" and service.source != "sidecar":
                    continue  # this is a fault of a mesh; a gateway would count it as `resets`
                for can_cut in (bool((place + number + seed) % 2),) if kind == "healthy" else (True, False):
                    yield Case(kind, service.name, event.__name__, seed, can_cut)


def run(case, without=""):
    simulation = Simulation(_SERVICES_BY_NAME[case.service], _EVENTS_BY_NAME[case.event], case.seed)
    with rules.switched_off(without):
        return simulation.release(can_cut=case.can_cut)


def run_alone(case, column="argo-fastest"):
    simulation = Simulation(_SERVICES_BY_NAME[case.service], _EVENTS_BY_NAME[case.event], case.seed)
    controller = functools.partial(ArgoAlone, setting=peers.SETTINGS[column])
    return simulation.release(can_cut=False, build_controller=controller)
