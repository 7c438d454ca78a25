"""The whole service is compared with its past (invariants 21 and 22). The real monitor runs in virtual time."""

import dataclasses
import itertools
import math

import pytest

from daemon.detection.policy.release import ReleaseState, follow_traffic
from daemon.detection.policy.whole_service.analysis import Circumstances, advance
from daemon.detection.policy.whole_service.outage import begin
from daemon.detection.policy.whole_service.trouble import Trouble
from daemon.model.canary import NO_REVISION, AlertPause
from daemon.model.cause import Cause
from daemon.model.hold import Hold
from daemon.model.measurements import Harm
from daemon.model.release_memory import Outage, Recovery, ReleaseMemory, Symptom
from tests.support.builders import samples
from tests.support.seeds import nightly
from tests.support.traffic.monitored_release import REMOVAL_SECONDS, MonitoredRelease

FAILS, CLOSES, HANGS = {"status": 500}, {"status": 503}, {"seconds": math.inf}
CONTROLLERS = pytest.mark.parametrize("can_cut", [True, False], ids=["flagger", "argo"])


class SlowRelease(MonitoredRelease):
    step_seconds = 300


def harms_both(changes, share=1.0, *, after=8, weight=0, path=None):
    """Both versions suffer while the canary has had a request in the last three seconds."""

    def event(release, request):
        is_locked = request.at - release.canary_served_at < 3 and request.at > after and release.percent >= weight
        return is_locked and request.chance < share and path in {None, request.path} and changes

    return event


def outage(start, end, changes=FAILS, share=0.3):
    return lambda _, request: start <= request.at < end and request.chance < share and changes


def on_canary(changes, share=1.0, *, start=0, end=math.inf):
    return lambda _, request: request.pod == "canary" and outage(start, end, changes, share)(_, request)


def on_stable(start, share=0.3):
    """Until the promotion has replaced its pods."""

    def event(release, request):
        return (
            release.end != "promoted" and request.pod != "canary" and outage(start, math.inf, share=share)(0, request)
        )

    return event


def rises(release):
    return [at for (_, before), (at, weight) in itertools.pairwise(release.weights) if weight > before]


@CONTROLLERS
def test_a_canary_that_makes_both_versions_fail_is_rolled_back_and_the_recovery_is_noted(can_cut):
    release = MonitoredRelease(harms_both(FAILS, 0.3), can_cut=can_cut, after=45)
    assert release.end == "rolled back"
    assert len(release.harmed) <= 1000
    assert max(weight for _, weight in release.weights) == 20
    assert "this began when the canary got 20%" in release.verdict.evidence
    assert "cut" not in release.phases
    assert release.phases[-2:] == ["rolled-back", "recovered"]


@pytest.mark.slow
@CONTROLLERS
@pytest.mark.parametrize(
    ("event", "options"),
    [
        pytest.param(harms_both({"seconds": 4.0}), {}, id="4 s"),
        pytest.param(harms_both({"seconds": 0.9}), {}, id="0.9 s"),
        pytest.param(harms_both(HANGS), {}, id="hangs"),
        pytest.param(harms_both(CLOSES, 0.6), {"gateway": "undivided"}, id="closed connections, one counter"),
        pytest.param(harms_both(FAILS, 0.1, after=0), {"quiet_before": 0}, id="from the first request"),
        pytest.param(harms_both(FAILS, 0.3, weight=50), {}, id="at the last weight"),
        pytest.param(harms_both(FAILS, path="/cart"), {"gateway": None}, id="one endpoint, no gateway"),
        pytest.param(harms_both(FAILS, 0.3), {"gateway": "undivided", "has_pod_metrics": False}, id="one counter"),
        pytest.param(harms_both(FAILS, 0.6), {"rate": 2, "quiet_before": 120}, id="a quiet service"),
    ],
)
def test_other_harm_to_both_versions_is_rolled_back(event, options, can_cut):
    assert MonitoredRelease(event, can_cut=can_cut, **options).end == "rolled back"


@CONTROLLERS
@pytest.mark.parametrize("has_pod_metrics", [True, False])
@pytest.mark.parametrize(
    "event",
    [
        pytest.param(on_canary(CLOSES, 0.3), id="closes connections"),
        pytest.param(on_canary(CLOSES), id="wrong port", marks=pytest.mark.slow),
        pytest.param(on_canary({"seconds": 2.0}), id="takes 2 s", marks=pytest.mark.slow),
    ],
)
def test_a_gateway_with_one_counter_for_both_versions_stops_a_faulty_canary(event, has_pod_metrics, can_cut):
    release = MonitoredRelease(event, can_cut=can_cut, gateway="undivided", has_pod_metrics=has_pod_metrics)
    assert release.end == "rolled back"
    assert max(weight for _, weight in release.weights) <= 30


@pytest.mark.parametrize("has_pod_metrics", [True, False])
def test_a_short_past_does_not_hide_closed_connections_behind_one_counter(has_pod_metrics):
    """The service is new, and the gateway repeats most of these requests, so few of them fail."""
    options = {"can_cut": False, "gateway": "undivided", "has_pod_metrics": has_pod_metrics, "quiet_before": 2}
    assert MonitoredRelease(on_canary({"status": 502}, 0.12), **options).end == "rolled back"
    assert MonitoredRelease(outage(-math.inf, math.inf, {"status": 502}, 0.005), **options).end == "promoted"


@pytest.mark.parametrize("rate_before", [1, 3])
def test_a_service_that_was_quiet_before_its_release_is_judged_as_fast_as_a_busy_one(rate_before):
    options = {"can_cut": False, "gateway": "undivided", "quiet_before": 60, "rate_before": rate_before}
    release = MonitoredRelease(on_canary({"status": 502}, 0.12), **options)
    assert release.end == "rolled back"
    assert len(release.harmed) <= 60


@CONTROLLERS
def test_a_release_waits_through_an_outage_of_a_dependency_and_ships(can_cut):
    release = MonitoredRelease(outage(15, 45), can_cut=can_cut)
    assert (release.end, release.verdict.strikes) == ("promoted", ())
    assert not [at for at in rises(release) if 15 < at < 45]


@pytest.mark.slow
@CONTROLLERS
@pytest.mark.parametrize(
    ("event", "options"),
    [
        pytest.param(outage(15, 45, CLOSES, 1), {"gateway": "undivided"}, id="closed connections, one counter"),
        pytest.param(outage(15, 45), {"gateway": "undivided", "has_pod_metrics": False}, id="one counter"),
        pytest.param(outage(15, 55, {"seconds": 4.0}, 0.6), {}, id="slowness"),
        pytest.param(outage(15, 45, share=1), {"rate": 1, "quiet_before": 120}, id="a quiet service"),
        pytest.param(outage(10, math.inf, {"seconds": 0.2}, 1), {"gateway": "undivided"}, id="the daily load"),
        pytest.param(
            on_canary({"seconds": 2.0}, end=30), {"gateway": "undivided", "has_pod_metrics": False}, id="a warm-up"
        ),
    ],
)
def test_other_passing_trouble_ships(event, options, can_cut):
    assert MonitoredRelease(event, can_cut=can_cut, **options).end == "promoted"


def by_pods(start, changes=FAILS, share=0.3):
    """Both versions suffer for as long as the canary's pods run, whatever their weight."""
    return lambda release, request: release.has_pods and outage(start, math.inf, changes, share)(release, request)


@CONTROLLERS
@pytest.mark.parametrize(
    ("event", "options"),
    [
        pytest.param(by_pods(8), {}, id="from their 40th request"),
        pytest.param(by_pods(-20), {"start_seconds": 20}, id="from their start"),
        pytest.param(by_pods(8, HANGS), {}, id="hangs", marks=pytest.mark.slow),
        pytest.param(by_pods(8, {"seconds": 4.0}, 1), {}, id="slowness", marks=pytest.mark.slow),
        pytest.param(by_pods(8), {"gateway": None}, id="no gateway", marks=pytest.mark.slow),
        pytest.param(by_pods(8), {"leader_changes": [25, 60, 90]}, id="new leaders", marks=pytest.mark.slow),
        pytest.param(
            by_pods(8), {"gateway": "undivided", "has_pod_metrics": False}, id="one counter", marks=pytest.mark.slow
        ),
    ],
)
def test_an_outage_by_the_pods_of_the_canary_ends_within_two_minutes(event, options, can_cut):
    release = MonitoredRelease(event, can_cut=can_cut, rate=10, after=90, **options)
    assert release.end == "rolled back"
    assert 85 < release.ended_at - release.harmed[0] < 110
    assert max(weight for _, weight in release.weights) <= 20
    assert release.phases[-1] == "recovered"


@pytest.mark.slow
@CONTROLLERS
def test_an_outage_before_any_weight_pages_and_the_first_requests_decide(can_cut):
    release = MonitoredRelease(by_pods(-200), can_cut=can_cut, rate=10, start_seconds=200)
    assert 85 < release.outage_paged_at - release.harmed[0] < 110
    assert release.end == "rolled back"
    assert 0 < release.ended_at < 30


@CONTROLLERS
def test_a_long_outage_of_a_dependency_ends_the_release_too_and_is_reported_once_the_pods_are_gone(can_cut):
    release = MonitoredRelease(outage(15, math.inf), can_cut=can_cut, rate=10, after=100)
    assert (release.end, release.phases[-1]) == ("rolled back", "unrecovered")
    assert release.ended_at < 15 + 100
    report = release.verdict.memory.outage
    assert not report.has_pods
    assert report.changed_at >= samples.after(release.ended_at + REMOVAL_SECONDS + 60)


@pytest.mark.slow
@CONTROLLERS
@pytest.mark.parametrize("seed", [0, *nightly(1, 2)])
def test_an_outage_of_a_minute_ships(seed, can_cut):
    start = 5 + 20 * seed
    assert MonitoredRelease(outage(start, start + 60), can_cut=can_cut, rate=10, seed=seed).end == "promoted"


@CONTROLLERS
@pytest.mark.parametrize(("period", "wave"), [(30, 20), (25, 10)])
def test_an_outage_in_waves_is_one_outage(period, wave, can_cut):
    def event(release, request):
        return request.at % period < wave and by_pods(0)(release, request)

    release = MonitoredRelease(event, can_cut=can_cut)
    assert release.end == "rolled back"
    assert release.ended_at < 120


@pytest.mark.slow
@CONTROLLERS
def test_an_outage_that_changes_its_kind_keeps_its_start(can_cut):
    def event(release, request):
        return by_pods(8, FAILS if request.at < 50 else {"status": 502})(release, request)

    release = MonitoredRelease(event, can_cut=can_cut, rate=10)
    assert release.end == "rolled back"
    assert release.ended_at < 8 + 115


@pytest.mark.slow
@CONTROLLERS
def test_a_few_errors_hold_a_release_for_a_bounded_time_and_never_fail_it(can_cut):
    release = MonitoredRelease(outage(0, math.inf, share=0.25), can_cut=can_cut, rate=0.2, quiet_before=1000)
    assert release.end == "promoted"
    assert release.phases[-1] == "tolerated"


@pytest.mark.slow
@CONTROLLERS
def test_harm_to_both_versions_is_stopped_at_one_request_per_second(can_cut):
    def event(release, request):
        return request.at - release.canary_served_at < 10 and request.chance < 0.3 and FAILS

    assert SlowRelease(event, can_cut=can_cut, rate=1, quiet_before=300).end == "rolled back"


@pytest.mark.parametrize("event", [by_pods(8), harms_both(FAILS, 0.3)], ids=["pods", "requests"])
def test_an_outage_takes_no_traffic_while_stable_cannot_serve(event):
    class WithoutStable(MonitoredRelease):
        def stable_workload(self, _):
            return samples.workload(name="podinfo-primary", ready_replicas=0, has_status=True)

    release = WithoutStable(event, rate=10, longest=150)
    assert (release.end, release.phases, release.percent) == ("stuck", ["held"], 20)


@pytest.mark.parametrize(
    ("cause", "options", "phases"),
    [
        (Cause.STRIKE, {"gateway": "undivided", "has_pod_metrics": False}, ["held", "cut"]),
        (Cause.SUSPICION, {}, ["held"]),
    ],
)
def test_resume_ends_the_strike_or_the_hold_of_an_outage(cause, options, phases):
    class Resumed(MonitoredRelease):
        def _control(self):
            if self.now >= 40:
                hold = Hold(self._canary.release, samples.after(20), "", ended_by="ada", cause=cause)
                self._canary = dataclasses.replace(self._canary, hold=hold)
            super()._control()

    release = Resumed(outage(8, math.inf), rate=10, **options)
    assert (release.end, release.phases) == ("promoted", phases)
    assert 40 <= rises(release)[1] < 45


@pytest.mark.parametrize("quiet_before", [0, 3, 6])
def test_requests_that_hang_behind_one_counter_do_not_pass_for_a_warm_up(quiet_before):
    options = {"gateway": "undivided", "has_pod_metrics": False, "start_seconds": 15, "longest": 40}
    release = MonitoredRelease(on_canary(HANGS, start=8), quiet_before=quiet_before, **options)
    assert release.percent == 0
    assert len(release.harmed) < 100


@CONTROLLERS
def test_a_canary_that_answers_nothing_needs_no_second_opinion(can_cut):
    """The service is new, so it has no baseline."""
    release = MonitoredRelease(on_canary(CLOSES), can_cut=can_cut, gateway="undivided", quiet_before=0, start_seconds=1)
    assert release.end == "rolled back"
    assert len(release.harmed) <= 80


@pytest.mark.parametrize("changes", [{"status": 403}, FAILS])
def test_harm_that_begins_with_the_last_weight_is_that_of_the_canary(changes):
    class ToFull(MonitoredRelease):
        steps = 50, 100

    release = ToFull(lambda release, _: release.percent == 100 and changes, can_cut=False, rate=10)
    assert release.end == "rolled back"
    assert release.ended_at < 30 + 25


@pytest.mark.slow
def test_harm_that_grows_slowly_does_not_become_the_baseline():
    release = SlowRelease(lambda _, request: request.chance < request.at / 6000 and FAILS, rate=10, quiet_before=200)
    assert release.end == "rolled back"


@CONTROLLERS
def test_trouble_from_before_the_release_excuses_harm_only_while_it_lasts(can_cut):
    def event(release, request):
        return outage(-60, -2)(release, request) or by_pods(45)(release, request)

    release = MonitoredRelease(event, can_cut=can_cut, rate=10, quiet_before=120)
    assert release.verdicts[0].memory.is_fix
    assert release.end == "rolled back"


@pytest.mark.slow
@pytest.mark.parametrize("seed", [0, *nightly(1)])
def test_the_best_minutes_of_a_flaky_service_do_not_become_its_baseline(seed):
    def event(_, request):
        return request.chance < 0.08 + 0.05 * math.sin(max(0, request.at) / 60) and FAILS

    assert SlowRelease(event, can_cut=False, rate=20, seed=seed, quiet_before=200, longest=1500).end == "promoted"


def test_an_alert_that_begins_after_the_first_pod_makes_no_release_a_fix():
    alert = AlertPause("a", samples.after(-10), NO_REVISION, "Errors")
    release = MonitoredRelease(by_pods(-20), rate=10, start_seconds=20, alert_pauses=(alert,))
    assert release.end == "rolled back"


def test_a_hotfix_is_not_held_for_an_older_outage_that_grows():
    def event(release, request):
        return outage(-40, math.inf, share=0.3 if request.at < 10 else 0.9)(release, request)

    release = MonitoredRelease(event, quiet_before=90)
    assert (release.end, release.phases) == ("promoted", ["tolerated"])


@CONTROLLERS
@pytest.mark.parametrize(
    "options",
    [
        pytest.param({}, id="divided"),
        pytest.param({"gateway": "undivided"}, id="undivided", marks=pytest.mark.slow),
    ],
)
def test_if_only_stable_fails_the_canary_is_the_way_out(options, can_cut):
    release = MonitoredRelease(on_stable(-2), can_cut=can_cut, after=30, **options)
    assert (release.end, release.phases[-1], release.page) == ("promoted", "only-stable", "")
    assert [weight for _, weight in release.weights] == [0, 20, 30, 50, 0]


def test_the_way_out_gets_no_strike_for_a_short_burst_of_its_own():
    def event(release, request):
        return on_stable(8)(release, request) or on_canary(FAILS, 0.5, start=50, end=54)(release, request)

    release = MonitoredRelease(event)
    assert (release.end, release.phases) == ("promoted", ["held", "only-stable", "held", "only-stable"])


@pytest.mark.parametrize(
    "options",
    [
        pytest.param({}, id="Pullback has seen the service break"),
        pytest.param({"quiet_before": 300, "leader_changes": [-8]}, id="a new leader", marks=pytest.mark.slow),
        pytest.param({"gateway": "undivided", "has_pod_metrics": False}, id="one counter", marks=pytest.mark.slow),
    ],
)
def test_a_hotfix_is_not_held_for_an_outage_that_began_before_it(options):
    """The fix does not even help."""
    release = MonitoredRelease(outage(-25, math.inf), can_cut=False, **options)
    assert (release.end, release.phases) == ("promoted", [])


@pytest.mark.parametrize(
    "fields",
    [{"is_way_back": True}, {"alert_pauses": (AlertPause("a", samples.after(-600), NO_REVISION, "Errors"),)}],
    ids=["an undo", "under an alert"],
)
def test_a_known_fix_is_not_held_for_an_outage_that_grows(fields):
    release = MonitoredRelease(outage(10, math.inf), rate=10, **fields)
    assert (release.end, release.phases) == ("promoted", ["tolerated"])


def test_the_refusals_of_a_scanner_are_no_outage():
    release = MonitoredRelease(outage(10, 70, {"status": 404, "path": ""}, 0.7), rate=10)
    assert (release.end, release.phases) == ("promoted", [])


def test_the_bake_compares_with_the_time_before_the_release():
    """The harm begins a second before the promotion, and a new leader watches the bake."""
    release = MonitoredRelease(outage(89, math.inf), after=40, leader_changes=[92])
    assert release.end == "promoted"
    assert "with the previous version" in release.page
    assert release.verdict.memory.bake_ends_at is not None


def test_a_canary_that_has_answered_no_request_keeps_its_weight():
    """Its requests are too few for a strike."""
    release = MonitoredRelease(on_canary(CLOSES), can_cut=False, rate=0.1, seed=1, quiet_before=60, longest=700)
    assert max(weight for _, weight in release.weights) == 20


@pytest.mark.parametrize("leader_changes", [[], [70], [70, 140]])
def test_a_new_leader_keeps_the_wait_for_more_requests(leader_changes):
    """A quiet canary fails one of its few requests, so its promotion waits for five minutes."""
    failed = []

    def event(_, request):
        if request.pod == "canary" and request.at > 35 and not failed:
            failed.append(request)
            return FAILS
        return request.status != 200 and {"status": 200}

    release = MonitoredRelease(event, rate=1, leader_changes=leader_changes)
    assert release.end == "promoted"
    assert release.ended_at > 300
    assert "1 of" in release.verdict.evidence


def test_harm_that_is_found_several_weights_later_still_follows_the_first_one():
    state = ReleaseState()
    for seconds, weight in ((0, 20), (40, 25), (45, 33), (50, 40), (64, 50)):
        state = follow_traffic(state, weight, samples.after(seconds), seconds, has_traffic=True)
    trouble = Trouble("", Harm.FAILED, Symptom(), samples.after(2), samples.after(70), share=0.03, excess=40)
    assert begin(trouble, state.memory, samples.after(70)).follows_weight


RELEASES = {
    "both fail": (harms_both(FAILS, 0.3), {}),
    "both fail under Argo Rollouts": (harms_both(FAILS, 0.3), {"can_cut": False}),
    "one counter": (on_canary(CLOSES, 0.3), {"gateway": "undivided"}),
    "the canary fails": (on_canary(FAILS, 0.2, start=8), {}),
    "the canary is slow": (on_canary({"seconds": 0.9}), {"can_cut": False}),
    "a dependency fails": (outage(15, 45), {}),
    "only stable fails": (on_stable(8), {}),
}


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize("name", RELEASES)
@pytest.mark.parametrize("first", [20, *nightly(0, 10, 30)])
def test_a_new_leader_at_any_tenth_second_changes_no_outcome(name, first):
    event, options = RELEASES[name]
    undisturbed = MonitoredRelease(event, **options)
    seconds = range(first, math.ceil(undisturbed.ended_at), 40)
    ends = {second: MonitoredRelease(event, leader_changes=[second], **options).end for second in seconds}
    assert seconds
    assert ends == dict.fromkeys(seconds, undisturbed.end)


@pytest.mark.parametrize("name", ["both fail", "a dependency fails"])
def test_a_release_ends_the_same_under_a_new_leader_every_twenty_seconds(name):
    event, options = RELEASES[name]
    disturbed = MonitoredRelease(event, leader_changes=range(15, 400, 20), **options)
    assert disturbed.end == ("rolled back" if name == "both fail" else "promoted")


@pytest.mark.parametrize(
    ("prompt", "harm_after", "phase"),
    [
        pytest.param([True], 0, "rolled-back", id="one prompt recovery"),
        pytest.param([False], 0, "cut", id="one late recovery"),
        pytest.param([False, False], 0, "rolled-back", id="two late recoveries"),
        pytest.param([True], 1200, "held", id="the harm returns much later"),
    ],
)
def test_which_recoveries_prove_that_the_canary_is_the_cause(prompt, harm_after, phase):
    recoveries = tuple(Recovery(samples.after(-100), 20, is_prompt=is_prompt) for is_prompt in prompt)
    memory = ReleaseMemory(weight=20, has_traffic=True, raised_at=(samples.after(0),), recoveries=recoveries)
    since, now = samples.after(harm_after), samples.after(harm_after + 61)
    found = Outage(since=since, harmed_at=now, weight=20, stable_odds=7, excess=400)
    found = dataclasses.replace(found, symptom=Symptom(is_undivided=True), follows_weight=not harm_after)
    assert advance(memory, found, None, Circumstances(now, strike_seconds=60)).memory.outage.phase == phase
