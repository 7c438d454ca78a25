"""The detection knows whether a canary fails most of its requests, in whichever way it fails them."""

import datetime
import math
import random

import pytest

from daemon.detection.policy import release
from daemon.detection.policy.lost_answers import Shortfall, find_lost_share
from daemon.detection.policy.service import Reading
from daemon.model.measurements import DetectionLimits, PodInterval, RequestCounters
from daemon.model.release_memory import Outage, OutagePhase, ReleaseMemory, Source, StoredBaseline
from tests.support.builders import samples
from tests.support.traffic.small_service import count_at_pod


def well(_request):
    return None


def fail(share):
    return lambda request: request.chance < share and {"status": 500}


def measure(*periods, of_stable=well):
    """One canary pod beside two of stable. A period has seconds, the canary's answers per second, and their fault."""
    source, shortfall = random.Random(1), Shortfall()
    for seconds, answers, fault in periods:
        for at in range(seconds):
            canary = [PodInterval("canary", count_at_pod(source, answers, at, fault))]
            stable = [PodInterval(name, count_at_pod(source, 8, at, of_stable)) for name in "ab"]
            shortfall = shortfall.add(canary, stable, 1.0)
    return shortfall


@pytest.mark.parametrize(
    ("answers", "fault"),
    [(8, fail(1)), (8, fail(0.8)), (8, lambda _: {"status": 403}), (8, lambda _: {"seconds": 3.0}), (0, well)],
    ids=["errors", "most errors", "refusals", "late answers", "no answers"],
)
def test_a_few_seconds_of_harm_count_also_after_a_long_good_time(answers, fault):
    assert measure((120, 8, well), (3, answers, fault)).share > 0.6


@pytest.mark.parametrize("share", [0, 0.01, 0.2])
def test_a_canary_that_answers_most_requests_has_lost_none(share):
    assert measure((60, 8, fail(share))).share == 0


def test_harm_that_stable_has_too_is_not_that_of_the_canary():
    assert measure((30, 8, fail(0.7)), of_stable=fail(0.7)).share == 0


def test_harm_that_has_ended_counts_no_longer():
    assert measure((300, 8, fail(1)), (15, 8, well)).share == 0


@pytest.mark.parametrize(
    ("phase", "unread_seconds", "share"),
    [(OutagePhase.ROLLED_BACK, math.inf, 0.8), (OutagePhase.HELD, math.inf, 0), (OutagePhase.ROLLED_BACK, 1, 0)],
)
def test_a_gateway_that_counts_both_versions_tells_only_if_the_canary_is_blamed_and_unread(
    phase, unread_seconds, share
):
    since = samples.after(0)
    outage = Outage(phase, since=since, harmed_at=since + datetime.timedelta(seconds=10), weight=50, excess=100)
    memory = ReleaseMemory(weight=50, baselines=(StoredBaseline(rate=25),), outage=outage)

    assert find_lost_share(Shortfall(unread_seconds=unread_seconds), memory) == pytest.approx(share)


def test_the_pods_count_as_unread_while_only_a_gateway_is_read():
    state = release.ReleaseState(shortfall=measure((10, 8, well)))
    sample = release.Sample(readings=[Reading(Source.GATEWAYS, 5.0, RequestCounters(125))])

    assert release.add(state, sample, DetectionLimits(), samples.after(15)).shortfall.unread_seconds == 5
