"""In the mesh, releases meet the same targets as behind Traefik."""

import itertools

import pytest

from tests.cluster.expectations import missed_targets
from tests.cluster.scenarios import CONTROLLERS, FAULTS, LIGHT_RATE, Scenario

# The first test waits for all releases.
pytestmark = [pytest.mark.cluster, pytest.mark.timeout(4 * 3600)]

SCENARIOS = [
    Scenario("hogs-ejected", "none", rate=LIGHT_RATE),
    Scenario("unreachable", "flagger", is_internal=True, rate=LIGHT_RATE),
    Scenario("unreachable", "none"),
    Scenario("unreachable", "flagger", is_internal=True),
    Scenario("unreachable", "argo", is_internal=True),
    Scenario("ejected", "argo"),
    Scenario("errors", "flagger", pullback_has_sidecar=True),
    Scenario("errors", "none", is_internal=True, pullback_has_sidecar=True),
    Scenario("stalling-start", "none"),
    Scenario("slow-start", "argo"),
    Scenario("undisturbed", "flagger"),
    Scenario("errors", "argo", runtime="grpc", is_internal=True),
    Scenario("undisturbed", "none", runtime="grpc", is_internal=True),
    *map(Scenario, FAULTS, itertools.cycle(reversed(CONTROLLERS))),
]


@pytest.mark.parametrize("scenario", SCENARIOS, ids=str)
def test_the_release_ends_without_a_person(outcome):
    assert not missed_targets(outcome), str(outcome)
