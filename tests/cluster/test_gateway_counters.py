"""With pods that have no metrics, the gateway's counters alone stop harm to a part of the requests."""

import pytest

from tests.cluster.expectations import harms_at_most, missed_targets
from tests.cluster.scenarios import Scenario
from tests.cluster.target import named_router

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(4 * 3600)]

MOST_HARMED = {"forbidden": 60, "cart": 60, "hang": 100, "broken-off": 100}
FAULTS = [
    Scenario("forbidden", "flagger", runtime="partly"),
    Scenario("forbidden", "argo", runtime="partly"),
    Scenario("cart", "flagger", runtime="partly"),
    Scenario("hang", "flagger", runtime="partly"),
]
if named_router() == "envoy-gateway-merged":
    # Traefik counts no answer that breaks off, so there Pullback needs the counters of the pods.
    FAULTS.append(Scenario("broken-off", "flagger", runtime="partly"))
HARMLESS = [
    Scenario(change, "argo", runtime="no-metrics")
    for change in ("validation", "rate-limit", "revalidation", "scanner", "assets", "declared")
]


@pytest.mark.parametrize("scenario", FAULTS, ids=str)
def test_harm_to_some_requests_is_rolled_back(outcome, scenario):
    assert not list(harms_at_most(MOST_HARMED[scenario.behavior], outcome)), str(outcome)


@pytest.mark.parametrize("scenario", HARMLESS, ids=str)
def test_refusals_that_replace_no_good_answer_ship(outcome):
    assert not missed_targets(outcome), str(outcome)
