"""An alert is evidence about the pods that served the requests."""

import dataclasses
import urllib.parse

import pytest

from daemon.cluster.correlation import versions
from daemon.model.alert import WINDOW_ANNOTATION, YIELDS_ANNOTATION, LabelNames
from daemon.model.canary import CanaryPhase, ObjectKind
from daemon.model.decision import Verdict
from daemon.model.rollback import RollbackPhase, Timeline
from daemon.model.route import FIELD_MANAGER, PathWeight
from daemon.model.snapshot_parts import AlertEvidence, TrafficFacts
from daemon.monitoring.request_metrics import alert_rules, rule_subjects
from daemon.rollback.policy import evaluation
from tests.support.builders import samples

OWN = AlertEvidence(names_pods=True, is_current=True)
RATE = "rate(errors[5m]) > 1"


def decide(expression, seconds, evidence=OWN, keep_firing_for=0, suppression="", **changes):
    """The alert began long before this revision, which has had requests for ``seconds``."""
    url = "/graph?g0.expr=" + urllib.parse.quote_plus(expression) if expression else ""
    alert = dataclasses.replace(samples.alert(), starts_at=samples.after(-900), generator_url=url)
    alert = dataclasses.replace(alert, keep_firing_for=keep_firing_for, suppression=suppression)
    traffic = TrafficFacts(started_at=samples.after(10))
    snapshot = samples.snapshot(now=samples.after(10 + seconds), traffic=traffic, **changes)
    return evaluation.evaluate_alert(snapshot, alert, samples.ROLLBACK, LabelNames(), evidence).verdict


@pytest.mark.parametrize(
    ("expression", "drained"),
    [(RATE, 420), ("job:errors:rate1m > 1", 180), ("rate(a[1h]) > 1 and rate(a[5m]) > 1", 3720),
     ("max_over_time(rate(a[1m])[10m:]) > 1", 780), ("up == 0", 420)],
)  # fmt: skip
def test_an_old_alert_rolls_a_fix_back_when_its_window_has_only_requests_of_the_fix(expression, drained):
    assert (decide(expression, drained - 1), decide(expression, drained + 1)) == (Verdict.PAUSE, Verdict.ROLL_BACK)


@pytest.mark.parametrize(
    ("expression", "evidence"),
    [("", OWN), ("job:errors:ratio > 1", OWN), (RATE, AlertEvidence(is_current=True)), (RATE, AlertEvidence(True))],
    ids=["no expression", "unknown window", "about the application", "a late webhook"],
)
def test_without_such_evidence_it_only_holds_the_fix(expression, evidence):
    assert decide(expression, 86_400, evidence) is Verdict.PAUSE


def test_it_waits_for_the_time_that_its_rule_keeps_it_firing():
    assert [decide(RATE, seconds, keep_firing_for=600) for seconds in (1019, 1021)] == [
        Verdict.PAUSE,
        Verdict.ROLL_BACK,
    ]


def test_it_does_not_repeat_a_rollback_that_a_person_has_released():
    assert decide(RATE, 3600, records=(samples.record(RollbackPhase.COMPLETED),)) is Verdict.PAUSE


@pytest.mark.parametrize(
    ("zeroed", "first_request", "weight", "labels", "expected"),
    [
        (40, None, 0, {}, Verdict.PAUSE),
        (40, 70, 10, {}, Verdict.PAUSE),
        (40, 50, 10, {}, Verdict.ROLL_BACK),
        (40, None, 10, {}, Verdict.ROLL_BACK),
        (-250, None, 0, {}, Verdict.ROLL_BACK),
        (40, None, 0, {"version": "rev2"}, Verdict.ROLL_BACK),
    ],
    ids=["no request yet", "before the first", "after the first", "start not recorded", "long after", "names the fix"],
)
def test_a_late_alert_about_the_errors_before_a_fix_only_holds_it(zeroed, first_request, weight, labels, expected):
    earlier = samples.record(
        RollbackPhase.COMPLETED, revision="rev1", alert=None, timeline=Timeline(zeroed_at=samples.after(zeroed))
    )
    traffic = TrafficFacts(started_at=first_request and samples.after(first_request))
    snapshot = samples.snapshot(records=(earlier,), routes=(samples.route(weight),), traffic=traffic)
    alert = dataclasses.replace(samples.alert(at=60), labels={"alertname": "Errors", **labels})
    assert (
        evaluation.evaluate_alert(snapshot, alert, samples.ROLLBACK, LabelNames(), evidence=AlertEvidence()).verdict
        is expected
    )


def decide_late(window, began, now, **labels):
    """Seconds after a rollback. The fix has had requests since 20 s after it."""
    earlier = samples.record(
        RollbackPhase.COMPLETED, revision="rev1", alert=None, timeline=Timeline(zeroed_at=samples.after(0))
    )
    traffic = TrafficFacts(started_at=samples.after(20))
    snapshot = samples.snapshot(now=samples.after(now), records=(earlier,), traffic=traffic)
    alert = dataclasses.replace(
        samples.alert(at=began), labels={"alertname": "Errors", **labels}, annotations={"pullback_window": window}
    )
    return evaluation.evaluate_alert(snapshot, alert, samples.ROLLBACK, LabelNames(), OWN).verdict


def test_an_alert_that_begins_within_its_stated_window_after_a_rollback_only_holds_the_fix():
    assert [decide_late("90s", began, began) for began in (33, 89, 91)] == [Verdict.PAUSE] * 2 + [Verdict.ROLL_BACK]


@pytest.mark.parametrize("label", ["version", "rollouts_pod_template_hash"])
def test_it_rolls_the_fix_back_at_once_if_it_names_its_pods(label):
    assert decide_late("90s", 33, 33, **{label: "rev2"}) is Verdict.ROLL_BACK


def test_it_rolls_the_fix_back_if_it_outlasts_that_window():
    assert [decide_late("90s", 33, now) for now in (229, 231)] == [Verdict.PAUSE, Verdict.ROLL_BACK]


@pytest.mark.parametrize("window", ["", "soon", "-1m", "90", "2h", "9" * 25 + "d", "{{ $labels.window }}"])
def test_an_invalid_window_does_not_delay_a_rollback(window):
    assert decide_late(window, 33, 33) is Verdict.ROLL_BACK


@pytest.mark.parametrize(("scrape", "windows"), [(15, ["70s", "90s", "70s"]), (60, ["235s", "315s", "235s"])])
def test_the_critical_rules_of_pullback_state_their_windows(scrape, windows):
    rules = alert_rules.build_group("all", rule_subjects.MeshWorkloads(), scrape)["rules"]
    critical = [one for one in rules if one.get("labels", {}).get("severity") == "critical"]
    assert [one["annotations"]["pullback_window"] for one in critical] == windows


@pytest.mark.parametrize(
    ("first_request", "expected"), [(70, Verdict.PAUSE), (50, Verdict.ESCALATE), (None, Verdict.ESCALATE)]
)
def test_a_late_alert_does_not_page_during_the_promotion_of_the_fix(first_request, expected):
    earlier = samples.record(
        RollbackPhase.COMPLETED, revision="rev1", alert=None, timeline=Timeline(zeroed_at=samples.after(40))
    )
    snapshot = samples.snapshot(
        canary=samples.canary(CanaryPhase.PROMOTING),
        records=(earlier,),
        routes=(samples.route(10 if first_request else 0),),
        traffic=TrafficFacts(started_at=first_request and samples.after(first_request)),
    )
    alert = dataclasses.replace(samples.alert(at=60), labels={"alertname": "Errors"})
    assert (
        evaluation.evaluate_alert(snapshot, alert, samples.ROLLBACK, LabelNames(), evidence=AlertEvidence()).verdict
        is expected
    )


def pods(*images, **labels):
    return dataclasses.replace(samples.workload(), images=images, labels=labels)


@pytest.mark.parametrize(
    ("labels", "expected"),
    [({"version": "2.0"}, Verdict.ROLL_BACK), ({"version": "3f2a9c1"}, Verdict.ROLL_BACK),
     ({"version": "1.0"}, Verdict.IGNORE), ({"version": "v1.5"}, Verdict.IGNORE)],
    ids=["of the canary", "unknown", "of stable", "of an earlier revision"],
)  # fmt: skip
def test_only_a_known_version_of_other_pods_prevents_a_rollback(labels, expected):
    snapshot = samples.snapshot(
        workload=pods("app:2.0"), stable_workload=pods("app:1.0"), earlier_versions=frozenset({"1.5"})
    )
    alert = dataclasses.replace(samples.alert(), labels={"alertname": "Errors", **labels})
    assert (
        evaluation.evaluate_alert(snapshot, alert, samples.ROLLBACK, LabelNames(), evidence=AlertEvidence()).verdict
        is expected
    )


@pytest.mark.parametrize(
    ("canary", "stable", "shown"),
    [
        (pods("proxy:1.29", "app:2.0"), pods("proxy:1.29", "app:1.0"), "2.0"),
        (pods("app:2.0", version="1.16.0"), pods("app:1.0", version="1.16.0"), "2.0"),
        (pods("app:2.0", version="canary"), pods("app:1.0", version="stable"), "2.0"),
        (pods("app:2.0", version="v2"), pods("app:1.0", version="v1"), "v2"),
        (
            pods("app@sha256:" + "b" * 64, version="1"),
            pods("app@sha256:" + "a" * 64, version="1"),
            "sha256:" + "b" * 12,
        ),
        (pods("app:2.0", version="v2"), pods("app:2.0", version="v2"), "v2"),
    ],
)
def test_people_read_the_version_that_differs(canary, stable, shown):
    assert versions.distinguishing_version(canary, stable, LabelNames()) == shown


@pytest.mark.parametrize("seconds", [0, 3600])
@pytest.mark.parametrize(("suppression", "expected"), [("silenced", Verdict.IGNORE), ("inhibited", Verdict.PAUSE)])
def test_an_old_alert_holds_the_fix_unless_a_person_has_silenced_it(suppression, expected, seconds):
    assert decide(RATE, seconds, suppression=suppression) is expected


YIELDING = {WINDOW_ANNOTATION: "90s", YIELDS_ANNOTATION: "true"}
GATES = {"hold_webhook_types": frozenset({"confirm-traffic-increase"})}


def decide_after_strike(seconds, annotations=YIELDING, suppression="", **changes):
    alert = dataclasses.replace(samples.alert(), annotations=annotations, suppression=suppression)
    traffic = TrafficFacts(burst_at=samples.after(30))
    facts = {"now": samples.after(30 + seconds), "traffic": traffic, "canary": samples.canary(**GATES)} | changes
    return evaluation.evaluate_alert(samples.snapshot(**facts), alert, samples.ROLLBACK, LabelNames(), OWN).verdict


@pytest.mark.parametrize("canary", [samples.canary(**GATES), samples.discovered()], ids=["Flagger", "no controller"])
def test_an_own_alert_only_holds_until_the_errors_of_a_strike_have_left_its_window(canary):
    verdicts = [decide_after_strike(seconds, canary=canary) for seconds in (35, 209, 211)]
    assert verdicts == [Verdict.PAUSE, Verdict.PAUSE, Verdict.ROLL_BACK]


def test_a_silenced_own_alert_still_holds_after_a_strike():
    assert decide_after_strike(35, suppression="silenced") is Verdict.PAUSE


@pytest.mark.parametrize(
    "changes",
    [
        pytest.param({"annotations": {WINDOW_ANNOTATION: "90s"}}, id="the team's alert"),
        pytest.param({"traffic": TrafficFacts()}, id="no strike"),
        pytest.param({"canary": samples.canary()}, id="no gates"),
        pytest.param({"canary": samples.discovered(object_kind=ObjectKind("apps/v1", "Deployment"))}, id="no weight"),
        pytest.param({"canary": samples.canary(CanaryPhase.FAILED, **GATES)}, id="failed, with traffic"),
        pytest.param({"request": samples.request()}, id="rolled back"),
    ],
)
def test_a_strike_softens_no_other_alert(changes):
    assert decide_after_strike(35, **changes) is Verdict.ROLL_BACK


PROMOTIONS = [
    pytest.param({"canary": samples.canary(CanaryPhase.PROMOTING)}, id="during the promotion"),
    pytest.param({"canary": samples.canary(CanaryPhase.SUCCEEDED), "bake_ends_at": samples.after(900)}, id="bake"),
]


def decide_after_promotion(promotion, starts_at=150, annotations=YIELDING):
    """The strike began at 30 seconds. Returns the verdict, and the note that the alert leaves."""
    alert = dataclasses.replace(samples.alert(), annotations=annotations, starts_at=samples.after(starts_at))
    traffic = TrafficFacts(burst_at=samples.after(30))
    snapshot = samples.snapshot(now=samples.after(starts_at + 1), traffic=traffic, **promotion)
    decision = evaluation.evaluate_alert(snapshot, alert, samples.ROLLBACK, LabelNames(), OWN)
    return decision.verdict, evaluation.build_ignored_pause(snapshot, alert, decision, OWN)


@pytest.mark.parametrize("promotion", PROMOTIONS)
def test_an_own_alert_pages_for_a_promoted_version_only_if_it_outlasts_the_errors_of_the_strike(promotion):
    verdict, note = decide_after_promotion(promotion)
    assert (verdict, note.due_at) == (Verdict.IGNORE, samples.after(240))


@pytest.mark.parametrize("promotion", PROMOTIONS)
@pytest.mark.parametrize("changes", [{"starts_at": 240}, {"annotations": {}}], ids=["later", "the team's alert"])
def test_a_strike_delays_no_other_page_for_a_promoted_version(promotion, changes):
    assert decide_after_promotion(promotion, **changes) == (Verdict.ESCALATE, None)


def decide_reason(canary, traffic, at=60, **changes):
    snapshot = samples.snapshot(canary=canary, traffic=traffic, **{"routes": (samples.route(0),), **changes})
    decision = evaluation.evaluate_alert(snapshot, samples.alert(at=at), samples.ROLLBACK, LabelNames(), OWN)
    return decision.verdict, decision.reason.value


NO_PODS = samples.workload(replicas=0, ready_replicas=0, has_status=True)
OWN_ZERO = dataclasses.replace(samples.route(0), writers=(FIELD_MANAGER,))
OPT_IN = dataclasses.replace(samples.route(100), paths=(PathWeight("http[0]", 1, False),))


@pytest.mark.parametrize(
    ("changes", "is_spared"),
    [
        ({"routes": (OWN_ZERO,), "workload": NO_PODS}, True),
        ({"routes": (OWN_ZERO,)}, True),
        ({"routes": (OPT_IN,), "workload": NO_PODS}, True),
        ({"routes": (OPT_IN,)}, False),
        ({"routes": (samples.route(10),), "workload": NO_PODS}, False),
    ],
    ids=["no pods", "pods without requests", "an opt-in rule without pods", "pods with requests", "a weight"],
)
def test_a_revision_that_flagger_names_after_a_failure_answers_only_for_its_requests(changes, is_spared):
    canary = samples.canary(CanaryPhase.FAILED, status_weight=0)
    assert decide_reason(canary, TrafficFacts(), **changes)[0] is Verdict.ROLL_BACK

    verdict, _ = decide_reason(canary, TrafficFacts(is_after_failure=True), **changes)

    assert verdict is (Verdict.IGNORE if is_spared else Verdict.ROLL_BACK)


@pytest.mark.parametrize(
    ("at", "weight", "verdict"), [(60, 0, Verdict.PAUSE), (60, 10, Verdict.ROLL_BACK), (400, 0, Verdict.ROLL_BACK)]
)
def test_an_alert_shortly_after_a_replaced_release_only_holds_a_revision_without_requests(at, weight, verdict):
    canary = samples.canary(status_weight=weight, weight_steps=(10, 50))
    traffic = TrafficFacts(earlier_ended_at=samples.after(0))

    assert decide_reason(canary, traffic, at, routes=(samples.route(weight),))[0] is verdict


def test_an_alert_only_holds_a_revision_that_waits_without_pods():
    canary = samples.canary(CanaryPhase.WAITING, status_weight=0)

    assert decide_reason(canary, TrafficFacts(), workload=NO_PODS) == (Verdict.PAUSE, "alert-older-than-revision")
