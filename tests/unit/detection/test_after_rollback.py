"""The bake of a rollback, with the samples that the monitor gives it."""

import datetime
import random

import pytest

from daemon.detection.policy import after_rollback, release
from daemon.detection.policy.after_rollback import Stop, Watch
from daemon.detection.policy.release import ReleaseState, Sample, Situation, Stage
from daemon.detection.policy.service import Reading
from daemon.detection.policy.whole_service import Service
from daemon.model.measurements import DetectionLimits, RequestCounters
from daemon.model.release_memory import OutagePhase, Source
from tests.bench.scoreboard.simulation import DEFAULT_BUCKETS, count
from tests.support.traffic.controller import Controller, to_time

LIMITS, STEP, BAKE = DetectionLimits(), 2, 600


class RolledBack:
    """A service whose release has lost its requests at the second 0."""

    def __init__(self, rate=12, usual_errors=0.003, *, has_cause=False):
        self.rate, self.usual_errors, self.now, self._random = rate, usual_errors, 0, random.Random(rate)
        past = ReleaseState()
        for _ in range(100):
            past = release.add(past, self._read(usual_errors), LIMITS, to_time(0))
        state = Controller((20,), 60, can_cut=True, earlier=past)._state
        self.stop = Stop("t2", state.memory, datetime.timedelta(seconds=BAKE), has_cause)
        self.release = release.judge(state, Situation(to_time(0), 0, LIMITS, Stage.IDLE, has_pods=False))
        self.watch = Watch()

    def _read(self, errors, seconds=0.05):
        statuses = (500 if self._random.random() < errors else 200 for _ in range(round(self.rate * STEP)))
        served = count([("/", status, seconds) for status in statuses], DEFAULT_BUCKETS)
        return Sample(None, [Reading(Source.PODS, STEP, served, RequestCounters())])

    def serve(self, seconds, errors=None, duration=0.05):
        """Returns the phase of the harm afterwards."""
        for _ in range(seconds // STEP):
            self.now += STEP
            at, sample = to_time(self.now), self._read(errors or self.usual_errors, duration)
            watch = after_rollback.add(self.watch, sample, LIMITS, at)
            self.watch = after_rollback.judge(watch, self.release, self.stop, at)
        return self.watch.memory.outage and self.watch.memory.outage.phase


@pytest.mark.parametrize("delay", [0, 120, 560])
@pytest.mark.parametrize(("rate", "errors"), [(12, 0.3), (3, 1.0), (80, 0.08)])
def test_harm_needs_a_person_after_a_minute_and_ends_with_good_requests(rate, errors, delay):
    service = RolledBack(rate)
    assert service.serve(delay) is None
    assert service.serve(40, errors) is OutagePhase.ROLLED_BACK
    assert service.serve(44, errors) is OutagePhase.UNRECOVERED
    assert service.serve(2 * BAKE, errors) is OutagePhase.UNRECOVERED
    assert service.serve(60) is OutagePhase.RECOVERED


def test_far_slower_answers_are_harm_too():
    service = RolledBack()
    service.serve(30)
    assert service.serve(90, duration=3.0) is OutagePhase.UNRECOVERED


@pytest.mark.parametrize(("rate", "usual_errors"), [(1, 0.02), (12, 0.003), (40, 0.06)])
def test_the_usual_errors_are_no_harm_and_the_bake_ends(rate, usual_errors):
    service = RolledBack(rate, usual_errors)
    assert service.serve(BAKE + 10) is None
    assert not service.watch.is_on
    assert service.serve(120, 0.5) is None


def test_harm_that_returns_after_a_recovery_is_found_again():
    service = RolledBack()
    phases = [service.serve(100, errors) for errors in (0.3, None, 0.4)]
    assert phases == [OutagePhase.UNRECOVERED, OutagePhase.RECOVERED, OutagePhase.UNRECOVERED]


@pytest.mark.parametrize("delay", [BAKE - 20, 3 * BAKE + 70])
def test_a_known_cause_keeps_the_watch_on(delay):
    service = RolledBack(has_cause=True)
    assert service.serve(delay) is None
    assert service.serve(90, 0.3) is OutagePhase.UNRECOVERED


def test_neither_silence_nor_the_next_release_is_a_recovery():
    service = RolledBack()
    service.serve(90, 0.3)
    service.stop, service.rate = None, 0
    assert service.serve(400) is OutagePhase.UNRECOVERED
    service.rate = 12
    assert service.serve(40) is OutagePhase.RECOVERED
    assert not service.watch.is_on


def test_a_new_leader_compares_with_the_stored_baseline():
    service = RolledBack()
    service.serve(100)
    service.watch = after_rollback.resume("t2", service.watch.memory, to_time(service.now), Service())
    service.release = ReleaseState()
    assert service.serve(70, 0.3) is OutagePhase.UNRECOVERED
