"""A peak and a fix keep a release running through an outage. Retries, mild trouble and an earlier canary do not.

The daemon's own monitor runs in virtual time. Times count from the canary's first weight.
"""

import dataclasses
import heapq
import math

import pytest

from daemon.model.canary import CanaryPhase
from daemon.model.release_memory import OutagePhase
from tests.support.traffic.monitored_release import MonitoredRelease

pytestmark = pytest.mark.slow
FAILS, TIMES_OUT = {"status": 500}, {"seconds": 6.0}
ONLY_PODS, ONLY_GATEWAY = {"gateway": None}, {"has_pod_metrics": False, "can_cut": False}
OUTAGE_AT = 10
DEADLINE = OUTAGE_AT + 120


class Release(MonitoredRelease):
    steps, step_seconds = (20, 50), 70

    def __init__(self, event, **options):
        super().__init__(event, **{"rate": 10, "quiet_before": 60, "longest": 200} | options)

    @property
    def was_fix(self):
        return any(verdict.memory.is_fix for verdict in self.verdicts)

    @property
    def story(self):
        return f"{self.end} at {self.ended_at:.0f} s, page at {self.outage_paged_at:.0f} s: {self.verdict.evidence}"


def exhausts(share, harm=FAILS):
    """The pods of the canary exhaust the database of both versions."""
    return lambda release, request: release.has_pods and request.at > OUTAGE_AT and request.chance < share and harm


# -- peaks


class Retries(Release):
    """Clients send a harmed request again after ``pause`` seconds."""

    def __init__(self, event, attempts, pause, **options):
        self._attempts, self._pause, self._retries = attempts, pause, []
        super().__init__(event, **options)

    def _send(self, at, attempt=1):
        harmed_before = len(self.harmed)
        super()._send(at)
        if len(self.harmed) > harmed_before and attempt < self._attempts:
            heapq.heappush(self._retries, (at + self._pause, attempt + 1))

    def _serve(self):
        while self._retries and self._retries[0][0] <= self.now:
            self._send(*heapq.heappop(self._retries))
        super()._serve()


@pytest.mark.parametrize(
    ("share", "harm", "attempts", "pause", "options"),
    [
        pytest.param(0.7, FAILS, 2, 0, ONLY_PODS, id="one retry"),
        pytest.param(0.45, FAILS, 3, 1, ONLY_GATEWAY, id="two retries"),
        pytest.param(0.9, FAILS, 6, 2, {"rate": 4}, id="five retries"),
        pytest.param(0.7, TIMES_OUT, 3, 5, {}, id="timeouts"),
        pytest.param(0.8, {"seconds": 1.5}, 4, 1, ONLY_PODS, id="timeouts that pods count as successes"),
    ],
)
def test_retries_are_no_peak(share, harm, attempts, pause, options):
    release = Retries(exhausts(share, harm), attempts, pause, **options)
    assert release.end == "rolled back", release.story
    assert release.ended_at < DEADLINE


def test_a_load_test_that_begins_with_the_release_is_no_peak():
    release = Release(exhausts(0.3), rate_before=10, rate=20, quiet_before=200, **ONLY_PODS)
    assert release.end == "rolled back", release.story


def test_slow_answers_for_which_clients_wait_can_be_a_peak():
    release = Release(lambda _, request: request.at > 0 and {"seconds": 2.0}, rate_before=8, rate=24, quiet_before=200)
    assert release.end == "stuck", release.story
    assert release.outage_paged_at < DEADLINE


def test_a_stored_peak_that_consists_of_retries_runs_out():
    """Earlier versions stored the surplus of all requests."""

    class Upgrade(Retries):
        def requests_compared(self, canary, result):
            memory = result.verdict.memory
            if memory.outage and self.now < 50:
                load = dataclasses.replace(memory.outage.load, surplus=7 * memory.outage.seconds)
                memory = dataclasses.replace(memory, outage=dataclasses.replace(memory.outage, load=load))
                result = dataclasses.replace(result, verdict=dataclasses.replace(result.verdict, memory=memory))
            super().requests_compared(canary, result)

    release = Upgrade(exhausts(0.7), attempts=3, pause=0, leader_changes=[50])
    assert any(verdict.memory.outage and verdict.memory.outage.is_peak for verdict in release.verdicts)
    assert release.end == "rolled back", release.story
    assert release.ended_at < DEADLINE


# -- fixes


def after_trouble(share, harm=FAILS):
    """The service gets worse by itself before the release. The canary's pods then fail most requests."""
    outage = exhausts(0.7)
    return lambda release, request: outage(release, request) or (request.at > -150 and request.chance < share and harm)


@pytest.mark.parametrize(
    ("share", "harm", "options"),
    [
        (0.035, FAILS, {"rate": 100, **ONLY_PODS}),
        (0.05, FAILS, {"rate": 40, **ONLY_GATEWAY}),
        (0.15, {"seconds": 2}, {}),
    ],
)
def test_mild_trouble_makes_no_fix(share, harm, options):
    release = Release(after_trouble(share, harm), quiet_before=300, **options)
    assert (release.end, release.was_fix) == ("rolled back", False), release.story
    assert release.ended_at < DEADLINE


@pytest.mark.parametrize(("share", "harm"), [(0.4, FAILS), (1, {"seconds": 1.2})])
def test_a_healthy_release_after_trouble_of_one_endpoint_pages_nobody(share, harm):
    def event(_, request):
        return request.at > -90 and request.path == "/cart" and request.chance < share and harm

    release = Release(event, rate=30, quiet_before=150, after=130, longest=600, **ONLY_PODS)
    assert (release.end, release.outage_paged_at, release.page) == ("promoted", math.inf, ""), release.story


@pytest.mark.parametrize(
    ("event", "options"),
    [
        pytest.param(after_trouble(0.12), {}, id="errors"),
        pytest.param(after_trouble(0.5, {"seconds": 2}), ONLY_GATEWAY, id="slowness"),
        pytest.param(exhausts(0.4), {"is_way_back": True}, id="undo"),
    ],
)
def test_an_outage_during_a_fix_holds_nothing_and_pages(event, options):
    release = Release(event, quiet_before=220, longest=500, **options)
    assert (release.end, release.phases) == ("promoted", [OutagePhase.TOLERATED]), release.story
    assert OUTAGE_AT + 80 < release.outage_paged_at < DEADLINE


def test_a_person_who_rolls_a_bad_fix_back_hears_of_the_recovery():
    class Answered(Release):
        def _control(self):
            if self.end == "stuck" and self.now > self.outage_paged_at:
                self._end("rolled back", CanaryPhase.FAILED)
            super()._control()

    release = Answered(after_trouble(0.12), quiet_before=220, after=90)
    assert release.phases == [OutagePhase.TOLERATED, OutagePhase.ROLLED_BACK, OutagePhase.RECOVERED]


# -- the release after a rollback


class NextVersion(Release):
    """It is deployed ``pause`` seconds after the rollback of the first one, and gets traffic 5 seconds later."""

    def __init__(self, event, pause, **options):
        self._pause, self.deployed_at = pause, math.inf
        super().__init__(event, after=pause + 1, **{"longest": 500} | options)

    def _control(self):
        if self.end == "rolled back" and self.ended_at + self._pause <= self.now < self.deployed_at:
            self._canary = dataclasses.replace(self._canary, revision="rev3", phase=CanaryPhase.PROGRESSING)
            self.end, self.ended_at, self.deployed_at = "stuck", math.inf, self.now
            self._check, self._step, self._step_at, self._after = None, 0, self.now + 5, 0
        if not self.deployed_at <= self.now < self.deployed_at + 5:
            super()._control()


@pytest.mark.parametrize(("pause", "gateway"), [(2, "undivided"), (10, "undivided"), (10, "divided")])
def test_the_errors_of_an_earlier_canary_are_no_trouble_of_stable(pause, gateway):
    def event(release, request):
        return request.pod == "canary" and request.at < release.deployed_at and TIMES_OUT

    release = NextVersion(event, pause, gateway=gateway, can_cut=False)
    assert release.deployed_at < math.inf
    assert (release.end, release.was_fix) == ("promoted", False), release.story


@pytest.mark.parametrize(("pause", "share"), [(3, 0.3), (10, 0.6), (20, 0.4)])
def test_a_version_that_repeats_the_outage_of_the_last_one_is_rolled_back_too(pause, share):
    release = NextVersion(exhausts(share), pause)
    assert (release.end, release.was_fix) == ("rolled back", False), release.story
    assert 0 < release.ended_at - release.deployed_at < 120


def test_an_outage_that_outlasts_the_rollback_makes_the_next_release_a_fix():
    release = NextVersion(lambda _, request: request.at > OUTAGE_AT and request.chance < 0.4 and FAILS, pause=110)
    assert (release.end, release.was_fix) == ("promoted", True), release.story
