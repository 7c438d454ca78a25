"""A service with 25 requests per second is compared with its past."""

import math
import random

import pytest

from daemon.detection.policy.pods.baseline import Baseline, Course, find_baseline, find_dying_pods
from daemon.detection.policy.pods.states import PodHistory, observe_alone
from daemon.detection.policy.requests.harm_run import Level
from daemon.model.comparison import Answers, Counts, Row, StoredComparison
from daemon.model.measurements import DetectionLimits, Harm, MeasuredPod, RequestCounters
from tests.support.traffic.traffic_models import binomial

MEASURED = Baseline(RequestCounters(1500, 4, duration=60), rate=25)
STORED = find_baseline(StoredComparison(1, (Row("", Answers(), Answers(Counts(1500, 4, 1500, 60_000))),)))


def seconds_to_finding(baseline, errors, scanned=0):
    course, limits, source = Course(), DetectionLimits(), random.Random(1)
    while course.seconds < 600:
        served = RequestCounters(50 + scanned, binomial(source, 50, errors(course.seconds)), rejected=scanned)
        course = course.add(served, 2, baseline, limits)
        if any(one.level is Level.LASTING for one in course.find(limits, course, frozenset(Harm))):
            return course.seconds
    return math.inf


@pytest.mark.parametrize("baseline", [MEASURED, STORED])
@pytest.mark.parametrize(("errors", "seconds"), [(0.5, 20), (0.1, 90)])
def test_failures_are_found(baseline, errors, seconds):
    assert seconds_to_finding(baseline, lambda _: errors) <= seconds


def test_ordinary_errors_a_replaced_pod_and_a_scanner_are_not():
    assert seconds_to_finding(MEASURED, lambda at: 0.5 if 20 <= at < 30 else 0.005) == math.inf
    assert seconds_to_finding(MEASURED, lambda _: 0.005, scanned=200) == math.inf


@pytest.mark.parametrize("earlier_rate", [0.5, 5])
def test_more_users_than_before_neither_hide_failures_nor_make_a_scanner_harmful(earlier_rate):
    quieter = MEASURED._replace(rate=earlier_rate)
    assert seconds_to_finding(quieter, lambda _: 0.1) == seconds_to_finding(MEASURED, lambda _: 0.1)
    assert seconds_to_finding(quieter, lambda _: 0.005, scanned=200) == math.inf


def test_a_version_that_has_recovered_from_a_strike_may_repeat_its_bad_start():
    recovered = MEASURED._replace(start_seconds=60)
    assert seconds_to_finding(MEASURED, lambda at: 0.3 * (at < 40)) < 40
    assert seconds_to_finding(recovered, lambda at: 0.3 * (at < 40)) == math.inf
    assert seconds_to_finding(recovered, lambda _: 0.3) <= 64


@pytest.mark.parametrize(
    ("pods", "seconds"),
    [
        pytest.param(lambda at: [MeasuredPod("a", (), crashes=at // 20)], 40, id="a crash loop"),
        pytest.param(lambda at: [MeasuredPod("a", (), is_ready=at < 20)], 50, id="lost readiness"),
        pytest.param(lambda at: [MeasuredPod("a", (), crashes=int(at > 20))], None, id="one crash"),
        pytest.param(lambda _: [MeasuredPod("a", (), crashes=5)], None, id="crashes before the bake"),
        pytest.param(
            lambda at: [MeasuredPod("a" if at < 20 else "b", (), is_ready=not 20 <= at < 200)], None, id="an eviction"
        ),
        pytest.param(
            lambda at: [MeasuredPod(name, (), crashes=at // 20 * (name == "a")) for name in "abc"],
            None,
            id="one of three",
        ),
        pytest.param(lambda at: [MeasuredPod("a", ())] * (at < 20), None, id="scaled to zero"),
    ],
)
def test_pods_that_die_in_the_bake_are_found_without_a_failed_request(pods, seconds):
    history, found = PodHistory(), []
    for at in range(0, 900, 10):
        history = history.add(observe_alone(pods(at)), at, has_traffic=True)
        found += [at for one in find_dying_pods(history, at) if one.level is Level.LASTING]
    assert min(found, default=None) == seconds
