"""After a migration, during an incident and in a peak, users need the canary (invariant 22).

The daemon's own monitor runs in virtual time. Times count from the canary's first weight.
"""

import dataclasses
import math

import pytest

from tests.support.builders import samples
from tests.support.traffic.monitored_release import MonitoredRelease

pytestmark = pytest.mark.slow
SEED, FAILS = 1, {"status": 500}


class Release(MonitoredRelease):
    def __init__(self, event, *, steps=None, step_seconds=None, **options):
        self.steps, self.step_seconds = steps, step_seconds
        super().__init__(event, **{"rate": 10, "quiet_before": 400, "seed": SEED, "can_cut": False} | options)

    @property
    def story(self):
        return f"{self.end} at {self.ended_at:.0f} s; page: {self.page!r}; {self.verdict.evidence}"


def some_fail(request):
    return request.chance < 0.3 and FAILS


def cart_fails(request):
    return request.path == "/cart" and FAILS


def some_close(request):
    return request.chance < 0.5 and {"status": 503}


@pytest.mark.parametrize(
    ("fault", "start_seconds", "options"),
    [
        pytest.param(some_fail, 60, {}, id="control"),
        pytest.param(some_fail, 120, {}, id="first weight after two minutes"),
        pytest.param(cart_fails, 60, {"steps": (5, 25, 50), "step_seconds": 60}, id="one endpoint, at 5%"),
        pytest.param(some_close, 5, {}, id="control with two counters"),
    ],
)
def test_a_migration_that_breaks_only_stable_ships(fault, start_seconds, options):
    """The first pod migrates the database. Only the promotion ends the errors; after a rollback they go on."""

    def event(_, request):
        return request.pod != "canary" and request.at >= -start_seconds and fault(request)

    release = Release(event, start_seconds=start_seconds, quiet_before=120, can_cut=True, **options)
    assert release.end == "promoted", release.story


@pytest.mark.parametrize(
    ("began", "share", "options"),
    [
        pytest.param(-300, lambda _: 0.1, {}, id="control"),
        pytest.param(-300, lambda at: 0.1 if at < 10 else 0.3, {}, id="10% become 30%"),
        pytest.param(-120, lambda _: 0.3, {}, id="control with one leader"),
        pytest.param(-200, lambda _: 0.1, {"rate": 2, "quiet_before": 900, "step_seconds": 300}, id="a quiet service"),
    ],
)
def test_a_hotfix_ships_through_the_outage_that_it_is_for(began, share, options):
    """Stable overloads the database, so both versions fail until the promotion. No alert reaches Pullback."""

    def event(_, request):
        return request.at > began and request.chance < share(request.at) and FAILS

    release = Release(event, longest=1500, **options)
    assert release.end == "promoted", release.story


class TwoCommits(Release):
    """After 50 seconds, the pipeline deploys the next commit. The controller starts its steps again."""

    def _control(self):
        if self.now >= 50 and self._canary.revision != "rev3":
            self._canary, self._check = dataclasses.replace(self._canary, revision="rev3"), None
            self._step, self._step_at = 0, 60
            self._set_weight(0)
        if not 50 <= self.now < 60:
            super()._control()


@pytest.mark.parametrize("kind", [pytest.param(Release, id="control"), TwoCommits])
def test_the_outage_of_one_canary_does_not_excuse_the_next(kind):
    """The pods of both commits exhaust the database."""

    def event(release, request):
        return (release.has_pods or release.end == "promoted") and request.at > 8 and some_fail(request)

    release = kind(event, quiet_before=120, after=120)
    assert release.end == "rolled back" or (release.outage_paged_at < 8 + 120 and release.page), release.story


@pytest.mark.parametrize("cold_seconds", [3, 8])
def test_the_way_out_may_fail_its_first_requests(cold_seconds):
    def event(_, request):
        is_exposed = request.pod != "canary" or request.at < cold_seconds
        return request.at > -115 and is_exposed and request.chance < 0.5 and FAILS

    release = Release(event, start_seconds=120, quiet_before=150, can_cut=True)
    assert release.end == "promoted", release.story


def test_behind_one_counter_harm_from_before_the_first_request_gets_a_page_and_the_release_continues():
    def event(_, request):
        return request.pod != "canary" and request.at >= -60 and some_close(request)

    release = Release(event, start_seconds=60, quiet_before=120, can_cut=True, gateway="undivided", longest=100)
    assert release.end == "promoted", release.story
    assert release.outage_paged_at < 60


def test_behind_one_counter_harm_that_outlasts_the_promotion_is_reported():
    def event(_, request):
        return request.at >= -60 and some_close(request)

    release = Release(event, start_seconds=60, quiet_before=120, can_cut=True, gateway="undivided", after=150)
    assert release.end == "promoted", release.story
    assert release.outage_paged_at < 60
    assert release.page, release.story


@pytest.mark.parametrize("share", [0.08, 0.5])
@pytest.mark.parametrize("helps", [True, False])
def test_a_fix_pages_only_if_the_outage_outlasts_its_promotion(helps, share):
    def event(release, request):
        return request.at > -100 and request.chance < share and not (helps and release.end == "promoted") and FAILS

    release = Release(event, quiet_before=250, after=150)
    assert (release.end, release.outage_paged_at) == ("promoted", math.inf), release.story
    assert release.page == "" if helps else "in trouble before this release" in release.page


def test_a_burst_of_nine_bad_answers_in_a_quiet_bake_pages_nobody():
    def event(release, request):
        return request.at > release.ended_at + 20 and len(release.harmed) < 9 and FAILS

    release = Release(event, rate=0.4, quiet_before=900, after=200)
    assert (len(release.harmed), release.page) == (9, "")


def test_mild_trouble_of_stable_does_not_excuse_a_slow_canary():
    def event(_, request):
        return {"seconds": 3.0} if request.pod == "canary" else request.at > -100 and request.chance < 0.08 and FAILS

    release = Release(event, quiet_before=250)
    assert (release.end, release.verdict.memory.is_fix) == ("rolled back", True), release.story


@pytest.mark.parametrize("keeps_pods", [False, True], ids=["from no pod", "from pods of the earlier template"])
@pytest.mark.parametrize("unreported", [4, 30, 60])
def test_a_release_begins_with_its_first_pod(unreported, keeps_pods):
    """Flagger reports the revision a minute before its first weight, and the pods have done harm before that."""
    first_pod_at = -60 - unreported

    class EarlyPods(Release):
        def workload(self, _):
            is_new = self.now >= first_pod_at
            pods, template = int(is_new or keeps_pods), "new" if is_new else "old"
            return samples.workload(replicas=pods, ready_replicas=pods, template_hash=template)

        def _control(self):
            self._canary = dataclasses.replace(self._canary, revision="rev2" if self.now >= -60 else "rev1")
            super()._control()

    def event(_, request):
        return request.at > first_pod_at + 2 and some_fail(request)

    release = EarlyPods(event, start_seconds=60, quiet_before=700, can_cut=True)
    assert release.end == "rolled back", release.story
    assert min(release.ended_at, release.outage_paged_at) < first_pod_at + 120


@pytest.mark.parametrize(("peak_rate", "end"), [(12, "rolled back"), (18, "rolled back"), (26, "stuck"), (40, "stuck")])
def test_an_outage_that_begins_with_a_peak_pages_and_keeps_the_pods(peak_rate, end):
    class Peak(Release):
        def _serve(self):
            self._rate = peak_rate if self.now >= 40 else 10
            super()._serve()

    options = {"steps": (50,), "step_seconds": 600, "quiet_before": 100, "can_cut": True, "longest": 160}
    release = Peak(lambda _, request: request.at >= 40 and some_fail(request), **options)
    assert release.end == end, release.story
    assert end == "rolled back" or (release.percent == 50 and release.outage_paged_at < 160)
