"""Decisions about alerts, requests and active rollbacks: a table of cases, and properties for random snapshots."""

import dataclasses
import itertools
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from daemon.model.alert import Alert, AlertAction, LabelNames, PolicyRule
from daemon.model.canary import PRIMARY_CHANGING, CanaryPhase, ResolvedAlert, Revert, SkippedAnalysis
from daemon.model.decision import NO_TRAFFIC_CHANGE_REASONS, CanarySnapshot, Decision, Reason, Verdict
from daemon.model.rollback import RollbackPhase, Timeline, Trigger
from daemon.model.snapshot_parts import AlertEvidence
from daemon.rollback.policy import evaluation, resolved_alerts
from daemon.rollback.policy.rollback_progress import is_zero_required
from tests.support.builders import samples
from tests.support.builders.snapshot_strategies import seconds, snapshots

REVERT = Revert("t1", "t2", "rev2", "ann", samples.after(10))
SKIPPED = SkippedAnalysis("t1", samples.after(10))

LABELS = LabelNames()


def verdict_and_reason(decision: Decision) -> tuple[str, str]:
    return decision.verdict.value, decision.reason.value


DRILL: Any = {"alertname": "PullbackDrill"}
SILENCED = dataclasses.replace(samples.alert(), suppression="silenced")
RESUMED = samples.canary(resolved_alerts=(ResolvedAlert(*SILENCED.key, samples.after(50), is_resumed=True),))

ALERT_CASES: dict[str, tuple[CanarySnapshot, Alert, PolicyRule, tuple[str, str]]] = {
    "a critical alert fires": (
        samples.snapshot(), samples.alert(), samples.ROLLBACK, ("ROLL_BACK", "alert-fires")),
    "a silenced critical alert": (samples.snapshot(), SILENCED, samples.ROLLBACK, ("PAUSE", "alert-suppressed")),
    "a silenced warning": (samples.snapshot(), SILENCED, samples.PAUSE, ("IGNORE", "alert-suppressed")),
    "a silenced alert in a dry run": (
        samples.snapshot(dry_run=True), SILENCED, samples.ROLLBACK, ("IGNORE", "alert-suppressed")),
    "a silenced alert during its rollback": (
        samples.snapshot(request=samples.request()), SILENCED, samples.ROLLBACK, ("IGNORE", "alert-suppressed")),
    "a silenced alert during the promotion": (
        samples.snapshot(canary=samples.canary(CanaryPhase.PROMOTING)), SILENCED, samples.ROLLBACK,
        ("IGNORE", "alert-suppressed")),
    "a silenced alert after a resume": (
        samples.snapshot(canary=RESUMED), SILENCED, samples.ROLLBACK, ("IGNORE", "alert-resumed")),
    "a resume prevents no rollback": (
        samples.snapshot(canary=RESUMED), samples.alert(), samples.ROLLBACK, ("ROLL_BACK", "alert-fires")),
    "the canary waits for its first step": (
        samples.snapshot(canary=samples.canary(CanaryPhase.WAITING)), samples.alert(), samples.ROLLBACK,
        ("ROLL_BACK", "alert-fires")),
    "the canary waits for its promotion": (
        samples.snapshot(canary=samples.canary(CanaryPhase.WAITING_PROMOTION)), samples.alert(), samples.ROLLBACK,
        ("ROLL_BACK", "alert-fires")),
    "phase Failed, and routes above 0": (
        samples.snapshot(canary=samples.canary(CanaryPhase.FAILED)), samples.alert(), samples.ROLLBACK,
        ("ROLL_BACK", "alert-fires")),
    "phase Failed, and routes at 0": (
        samples.snapshot(canary=samples.canary(CanaryPhase.FAILED), routes=(samples.route(0),)), samples.alert(),
        samples.ROLLBACK, ("IGNORE", "no-active-canary")),
    "phase Failed, and unknown routes": (
        samples.snapshot(canary=samples.canary(CanaryPhase.FAILED), routes=(), routes_known=False), samples.alert(),
        samples.ROLLBACK, ("IGNORE", "no-active-canary")),
    "a rollback of this revision is active": (
        samples.snapshot(request=samples.request()), samples.alert(), samples.ROLLBACK,
        ("ROLL_BACK", "already-rolling-back")),
    "a rollback of another revision is active": (
        samples.snapshot(request=samples.request(revision="rev1")), samples.alert(), samples.ROLLBACK,
        ("ROLL_BACK", "alert-fires")),
    "only a dry run is active": (
        samples.snapshot(request=samples.request(dry_run=True)), samples.alert(), samples.ROLLBACK,
        ("ROLL_BACK", "alert-fires")),
    "phase Promoting": (
        samples.snapshot(canary=samples.canary(CanaryPhase.PROMOTING)), samples.alert(), samples.ROLLBACK,
        ("ESCALATE", "promotion-in-progress")),
    "phase Finalising": (
        samples.snapshot(canary=samples.canary(CanaryPhase.FINALISING)), samples.alert(), samples.ROLLBACK,
        ("ESCALATE", "promotion-in-progress")),
    "the promotion failed with the canary at 100%": (
        samples.snapshot(canary=samples.canary(CanaryPhase.FAILED, status_weight=100), routes=(samples.route(100),)),
        samples.alert(), samples.ROLLBACK, ("ESCALATE", "promotion-failed")),
    "no controller, and no ready stable pod": (
        samples.snapshot(canary=samples.discovered(), stable_workload=samples.workload(ready_replicas=0,
        has_status=True)),
        samples.alert(), samples.ROLLBACK, ("ESCALATE", "stable-not-ready")),
    "no controller, and an unknown state of stable": (
        samples.snapshot(canary=samples.discovered(), stable_workload=samples.workload(ready_replicas=0)),
        samples.alert(), samples.ROLLBACK, ("ROLL_BACK", "alert-fires")),
    "the canary is promoted": (
        samples.snapshot(canary=samples.canary(CanaryPhase.SUCCEEDED)), samples.alert(), samples.ROLLBACK,
        ("IGNORE", "no-active-canary")),
    "the canary was promoted recently": (
        samples.snapshot(canary=samples.canary(CanaryPhase.SUCCEEDED), bake_ends_at=samples.after(600)),
        samples.alert(),
        samples.ROLLBACK, ("ESCALATE", "alert-after-promotion")),
    "the alert started before the recent promotion": (
        samples.snapshot(canary=samples.canary(CanaryPhase.SUCCEEDED), bake_ends_at=samples.after(600)),
        samples.alert(at=-60),
        samples.ROLLBACK, ("IGNORE", "alert-older-than-revision")),
    "the alert started during the promotion": (
        samples.snapshot(canary=samples.canary(CanaryPhase.SUCCEEDED), bake_ends_at=samples.after(600),
                       bake_started_at=samples.after(-120)), samples.alert(at=-60),
        samples.ROLLBACK, ("ESCALATE", "alert-after-promotion")),
    "an earlier alert after this promotion was escalated": (
        samples.snapshot(
            canary=samples.canary(CanaryPhase.SUCCEEDED), bake_ends_at=samples.after(600),
            records=(samples.record(RollbackPhase.FAILED),)),
        samples.alert(fingerprint="b1"), samples.ROLLBACK, ("IGNORE", "already-handled")),
    "a revert replaces the version of the alert": (
        samples.snapshot(canary=samples.canary(analysis_skipped=SKIPPED), workload=samples.workload(revert=REVERT)),
        samples.alert(), samples.ROLLBACK, ("IGNORE", "revert-in-progress")),
    "a revert without a skipped analysis": (
        samples.snapshot(workload=samples.workload(revert=REVERT)), samples.alert(), samples.ROLLBACK,
        ("ROLL_BACK", "alert-fires")),
    "a warning after the promotion": (
        samples.snapshot(canary=samples.canary(CanaryPhase.SUCCEEDED), bake_ends_at=samples.after(600)),
        samples.alert(),
        samples.PAUSE, ("IGNORE", "no-active-canary")),
    "the canary object is being deleted": (
        samples.snapshot(canary=samples.canary(deleting=True)), samples.alert(), samples.ROLLBACK,
        ("IGNORE", "no-active-canary")),
    "the canary object does not exist": (
        samples.snapshot(canary=None), samples.alert(), samples.ROLLBACK, ("IGNORE", "no-active-canary")),
    "the alert of a drill for the canary of the drill": (
        samples.snapshot(canary=samples.canary(is_drill=True)), samples.alert(**DRILL), samples.ROLLBACK,
        ("ROLL_BACK", "alert-fires")),
    "the alert of a drill for a real canary": (
        samples.snapshot(), samples.alert(**DRILL), samples.ROLLBACK, ("IGNORE", "drill-on-real-canary")),
    "the alert started before this revision": (
        samples.snapshot(), samples.alert(at=-5.001), samples.ROLLBACK, ("PAUSE", "alert-older-than-revision")),
    "the alert started before this revision and is resolved": (
        samples.snapshot(resolved_alerts=frozenset({samples.alert(at=-60).key})), samples.alert(at=-60),
        samples.ROLLBACK,
        ("IGNORE", "alert-older-than-revision")),
    "the alert started before this revision and names the previous version": (
        samples.snapshot(), samples.alert(at=-60, version="v1"), samples.ROLLBACK,
        ("IGNORE", "alert-older-than-revision")),
    "the alert started before this revision, in a dry run": (
        samples.snapshot(dry_run=True), samples.alert(at=-60), samples.ROLLBACK,
        ("IGNORE", "alert-older-than-revision")),
    "a warning started before this revision": (
        samples.snapshot(), samples.alert(at=-60), samples.PAUSE, ("IGNORE", "alert-older-than-revision")),
    "the alert started within the clock tolerance": (
        samples.snapshot(), samples.alert(at=-5), samples.ROLLBACK, ("ROLL_BACK", "alert-fires")),
    "the start of the analysis is unknown": (
        samples.snapshot(canary=samples.canary(analysis_started_at=None)), samples.alert(at=-9999), samples.ROLLBACK,
        ("ROLL_BACK", "alert-fires")),
    "the alert names another version": (
        samples.snapshot(), samples.alert(version="v1"), samples.ROLLBACK, ("IGNORE", "names-another-version")),
    "the alert names the image tag": (
        samples.snapshot(workload=samples.workload(labels={"version": "x"})), samples.alert(version="v2"),
        samples.ROLLBACK,
        ("ROLL_BACK", "alert-fires")),
    "the alert names the revision": (
        samples.snapshot(), samples.alert(destination_version="rev2"), samples.ROLLBACK, ("ROLL_BACK", "alert-fires")),
    "the alert names another image tag, without a version label": (
        samples.snapshot(workload=samples.workload(labels={}, images=("podinfo:2",))), samples.alert(version="1"),
        samples.ROLLBACK, ("IGNORE", "names-another-version")),
    "the alert names the image tag, without a version label": (
        samples.snapshot(workload=samples.workload(labels={}, images=("podinfo:v2",))), samples.alert(version="2"),
        samples.ROLLBACK, ("ROLL_BACK", "alert-fires")),
    "the version of the pods is unknown": (
        samples.snapshot(workload=samples.workload(labels={}, images=("podinfo:latest", "proxy:7"))),
        samples.alert(version="v1"), samples.ROLLBACK, ("ROLL_BACK", "alert-fires")),
    "the version in the alert is unknown": (
        samples.snapshot(), samples.alert(version="unknown"), samples.ROLLBACK, ("ROLL_BACK", "alert-fires")),
    "the same alert had a rollback": (
        samples.snapshot(records=(samples.record(RollbackPhase.COMPLETED),)), samples.alert(), samples.ROLLBACK,
        ("PAUSE", "already-handled")),
    "the alert fires again after its rollback": (
        samples.snapshot(records=(samples.record(RollbackPhase.COMPLETED),)), samples.alert(at=61), samples.ROLLBACK,
        ("ROLL_BACK", "alert-fires")),
    "the same alert had only a dry run": (
        samples.snapshot(records=(samples.record(RollbackPhase.DRY_RUN),)), samples.alert(), samples.ROLLBACK,
        ("ROLL_BACK", "alert-fires")),
    "the same alert had a dry run, in a dry run": (
        samples.snapshot(records=(samples.record(RollbackPhase.DRY_RUN),), dry_run=True), samples.alert(),
        samples.ROLLBACK, ("IGNORE", "already-handled")),
    "the rollback of the same alert is active": (
        samples.snapshot(records=(samples.record(RollbackPhase.PROVED),)), samples.alert(), samples.ROLLBACK,
        ("ROLL_BACK", "alert-fires")),
    "a rule ignores the alert": (
        samples.snapshot(), samples.alert(), samples.IGNORE, ("IGNORE", "policy-ignores")),
    "a critical alert is resolved": (
        samples.snapshot(request=samples.request()), samples.alert(firing=False), samples.ROLLBACK,
        ("IGNORE", "resolved-keeps-rollback")),
    "a critical alert that paused the canary is resolved": (
        samples.snapshot(canary=samples.canary(alert_pauses=(samples.pause(),))),
        samples.alert(firing=False, fingerprint="w1"), samples.ROLLBACK, ("RESUME", "alert-resolved")),
    "a warning fires": (
        samples.snapshot(), samples.alert(fingerprint="w1"), samples.PAUSE, ("PAUSE", "alert-pauses")),
    "a warning fires again": (
        samples.snapshot(canary=samples.canary(alert_pauses=(samples.pause(),))), samples.alert(fingerprint="w1"),
        samples.PAUSE, ("PAUSE", "alert-pauses")),
    "a warning fires during the promotion": (
        samples.snapshot(canary=samples.canary(CanaryPhase.PROMOTING)), samples.alert(fingerprint="w1"), samples.PAUSE,
        ("IGNORE", "promotion-in-progress")),
    "a late copy of a resolved warning": (
        samples.snapshot(resolved_alerts=frozenset({("w1", samples.after(60))})), samples.alert(fingerprint="w1"),
        samples.PAUSE,
        ("IGNORE", "firing-after-resolved")),
    "a warning is resolved": (
        samples.snapshot(canary=samples.canary(alert_pauses=(samples.pause(),))),
        samples.alert(firing=False, fingerprint="w1"), samples.PAUSE, ("RESUME", "alert-resolved")),
    "an earlier occurrence of a warning is resolved": (
        samples.snapshot(canary=samples.canary(alert_pauses=(samples.pause(at=90),))),
        samples.alert(firing=False, fingerprint="w1"), samples.PAUSE, ("IGNORE", "nothing-to-resume")),
    "a warning without a pause is resolved": (
        samples.snapshot(), samples.alert(firing=False, fingerprint="w1"), samples.PAUSE,
        ("IGNORE", "nothing-to-resume")),
    "a warning for a deleted canary is resolved": (
        samples.snapshot(canary=None), samples.alert(firing=False, fingerprint="w1"), samples.PAUSE,
        ("IGNORE", "nothing-to-resume")),
}  # fmt: skip


@pytest.mark.parametrize("case", ALERT_CASES)
def test_alerts(case: str) -> None:
    snapshot, alert, rule, expected = ALERT_CASES[case]
    assert expected == verdict_and_reason(
        evaluation.evaluate_alert(snapshot, alert, rule, LABELS, evidence=AlertEvidence())
    )


MANUAL_REQUEST = samples.request(trigger=Trigger.MANUAL, reason="it is slow", alert=None)

REQUEST_CASES: dict[str, tuple[CanarySnapshot, tuple[str, str]]] = {
    "during the analysis": (samples.snapshot(request=MANUAL_REQUEST), ("ROLL_BACK", "rollback-requested")),
    "because its requests are worse than those of stable": (
        samples.snapshot(request=dataclasses.replace(MANUAL_REQUEST, trigger=Trigger.DETECTION)),
        ("ROLL_BACK", "canary-is-worse")),
    "for another revision": (
        samples.snapshot(request=dataclasses.replace(MANUAL_REQUEST, revision="rev1")), ("IGNORE",
        "new-revision-began")),
    "during the promotion": (
        samples.snapshot(request=MANUAL_REQUEST, canary=samples.canary(CanaryPhase.PROMOTING)),
        ("ESCALATE", "promotion-in-progress")),
    "after a failed promotion": (
        samples.snapshot(request=MANUAL_REQUEST, canary=samples.canary(CanaryPhase.FAILED, status_weight=100)),
        ("ESCALATE", "promotion-failed")),
    "without an analysis": (
        samples.snapshot(request=MANUAL_REQUEST, canary=samples.canary(CanaryPhase.SUCCEEDED)),
        ("IGNORE", "no-active-canary")),
    "as a dry run": (
        samples.snapshot(request=dataclasses.replace(MANUAL_REQUEST, dry_run=True)), ("IGNORE", "dry-run")),
    "for a canary that does not exist": (
        samples.snapshot(request=MANUAL_REQUEST, canary=None), ("IGNORE", "canary-gone")),
}  # fmt: skip


@pytest.mark.parametrize("case", REQUEST_CASES)
def test_requested_rollbacks(case: str) -> None:
    snapshot, expected = REQUEST_CASES[case]
    assert expected == verdict_and_reason(evaluation.evaluate_request(snapshot))


def state(**changes: Any) -> CanarySnapshot:
    return samples.snapshot(**({"request": samples.request(), "record": samples.record()} | changes))


PROVED = samples.record(
    RollbackPhase.PROVED, timeline=Timeline(started_at=samples.after(61), proved_at=samples.after(70))
)
FAILED = samples.canary(CanaryPhase.FAILED)
ROUTE_RECORD = samples.record(canary_kind=samples.discovered().object_kind)
ZERO = (samples.route(0),)

ACTIVE_CASES: dict[str, tuple[CanarySnapshot, tuple[str, str]]] = {
    "routes above 0": (state(), ("ROLL_BACK", "rollback-active")),
    "routes at 0": (state(routes=ZERO), ("ROLL_BACK", "rollback-active")),
    "another revision is under analysis": (
        state(canary=samples.canary(revision="rev3")), ("IGNORE", "new-revision-began")),
    "a person has released the rollback": (state(record=samples.record(released_by="captain")), ("IGNORE", "released")),
    "no controller, and the workload is missing": (
        state(canary=samples.discovered(revision="")), ("ROLL_BACK", "rollback-active")),
    "no controller, and no stable pods": (
        state(canary=samples.discovered(), stable_workload=samples.workload(replicas=0)), ("ESCALATE",
        "stable-not-ready")),
    "no controller, routes at 0, and no stable pods": (
        state(canary=samples.discovered(), stable_workload=samples.workload(replicas=0), routes=ZERO),
        ("ROLL_BACK", "rollback-active")),
    "the canary does not exist": (state(canary=None), ("IGNORE", "canary-gone")),
    "the route of the canary was deleted recently": (
        state(canary=None, record=ROUTE_RECORD, canary_missing_since=samples.after(60)), ("ROLL_BACK",
        "rollback-active")),
    "the route of the canary was deleted long ago": (
        state(canary=None, record=ROUTE_RECORD, canary_missing_since=samples.after(-300)), ("IGNORE", "canary-gone")),
    "the route was deleted, and a person has released the rollback": (
        state(canary=None, record=dataclasses.replace(ROUTE_RECORD, released_by="captain"),
                 canary_missing_since=samples.after(60)), ("IGNORE", "released")),
    "the Canary was deleted recently": (
        state(canary=None, canary_missing_since=samples.after(60)), ("IGNORE", "canary-gone")),
    "the promotion has started": (
        state(canary=samples.canary(CanaryPhase.PROMOTING)), ("ESCALATE", "promotion-in-progress")),
    "the promotion has failed": (
        state(canary=samples.canary(CanaryPhase.FAILED, status_weight=100)), ("ESCALATE", "promotion-failed")),
    "the revision was promoted": (state(canary=samples.canary(CanaryPhase.SUCCEEDED)), ("IGNORE", "revision-promoted")),
    "a dry run": (state(request=samples.request(dry_run=True)), ("IGNORE", "dry-run")),
    "phase Failed, at 0 and proved": (
        state(canary=FAILED, routes=ZERO, proof=samples.proof()), ("IGNORE", "failure-accepted")),
    "phase Failed, at 0 and proved before a restart": (
        state(canary=FAILED, routes=ZERO, record=PROVED), ("IGNORE", "failure-accepted")),
    "phase Failed and at 0, not proved": (
        state(canary=FAILED, routes=ZERO), ("ROLL_BACK", "rollback-active")),
    "phase Failed, proved, and raised again": (
        state(canary=FAILED, record=PROVED), ("ROLL_BACK", "rollback-active")),
    "phase Failed, and unknown routes": (
        state(canary=FAILED, routes=(), routes_known=False, proof=samples.proof()),
        ("ROLL_BACK", "rollback-active")),
    "the write is rejected": (
        state(write_refused="403 denied"), ("ESCALATE", "write-rejected")),
    "the write is rejected, and another client has set the weight to 0": (
        state(write_refused="403 denied", routes=ZERO), ("ROLL_BACK", "rollback-active")),
    "immediately before the deadline": (state(now=samples.after(180.9)), ("ROLL_BACK", "rollback-active")),
    "after the deadline": (state(now=samples.after(181)), ("ESCALATE", "deadline-exceeded")),
    "after the deadline, at 0 and not proved": (
        state(now=samples.after(181), routes=ZERO), ("ESCALATE", "deadline-exceeded")),
    "proved before the deadline": (state(now=samples.after(9999), record=PROVED), ("ROLL_BACK", "rollback-active")),
    "proved now": (state(now=samples.after(9999), proof=samples.proof()), ("ROLL_BACK", "rollback-active")),
}  # fmt: skip


@pytest.mark.parametrize("case", ACTIVE_CASES)
def test_active_rollbacks(case: str) -> None:
    snapshot, expected = ACTIVE_CASES[case]
    assert expected == verdict_and_reason(evaluation.evaluate_active(snapshot))


@pytest.mark.parametrize(("days", "expires"), [(1, False), (29, False), (31, True)])
def test_a_resume_is_remembered_for_a_month(days, expires):
    snapshot = samples.snapshot(canary=RESUMED, now=samples.after(days * 86400))
    assert bool(resolved_alerts.plan_expiry(snapshot)) is expires


def test_the_tables_contain_every_reason_and_verdict() -> None:
    elsewhere = {
        Reason.NO_RULE_MATCHES, Reason.WATCHDOG, Reason.MALFORMED, Reason.TRUNCATED,  # alert intake
        Reason.UNMATCHED, Reason.NOT_PERMITTED, Reason.AMBIGUOUS, Reason.NAMES_STABLE,  # correlation
        Reason.CONTROLLER_STATE, Reason.ROUTE_UNREADABLE,  # correlation
        Reason.NAME_NOT_POLLED,  # polling
        Reason.PAUSED, Reason.OPEN, Reason.STATE_UNKNOWN, Reason.NO_ROLLBACK, Reason.RECORDED,  # gates
        Reason.UNKNOWN_PROFILE, Reason.CHECK_FAILED, Reason.CHECK_RUNNING, Reason.CHECK_UNDECIDED, Reason.SOAKING,
        Reason.APPROVAL_MISSING, Reason.APPROVAL_OF_ANOTHER_REVISION, Reason.APPROVAL_EXPIRED, Reason.APPROVAL_USED,
        Reason.APPROVED, Reason.WEIGHT_IS_NO_STEP,  # gates: see test_gate_rules.py
    }  # fmt: skip
    tables = [expected for *_, expected in ALERT_CASES.values()]
    tables += [expected for _, expected in (*REQUEST_CASES.values(), *ACTIVE_CASES.values())]
    assert {reason for _, reason in tables} == {reason.value for reason in set(Reason) - elsewhere}
    assert {verdict for verdict, _ in tables} == {verdict.value for verdict in Verdict}


def test_a_removed_canary_does_not_mean_that_its_route_object_is_deleted() -> None:
    removed = state(canary=None, record=ROUTE_RECORD, canary_missing_since=samples.after(-300))
    detail = evaluation.evaluate_active(removed).detail
    assert detail == "VirtualService shop/podinfo is deleted, or names no canary"
    assert evaluation.evaluate_active(state(canary=None)).detail == "no Canary shop/podinfo exists"


def test_a_missed_deadline_names_the_missing_condition() -> None:
    late = samples.after(181)
    details = [
        evaluation.evaluate_active(state(now=late)).detail,
        evaluation.evaluate_active(state(now=late, routes=ZERO)).detail,
        evaluation.evaluate_active(
            state(now=late, routes=(), routes_known=False, canary=samples.canary(provider="nginx"))
        ).detail,
    ]
    assert details == [
        "0% is not proved after 120 s (deadline 120 s): still above 0: VirtualService shop/podinfo at 10%",
        "0% is not proved after 120 s (deadline 120 s): routes are at 0, but no proof that traffic has stopped",
        (
            "0% is not proved after 120 s (deadline 120 s): Pullback cannot write routes of provider nginx; only the "
            "rollback webhook has an effect"
        ),
    ]


# -- properties

rules = st.sampled_from([samples.ROLLBACK, samples.PAUSE, samples.IGNORE])
alerts = st.builds(
    lambda firing, at, fingerprint, labels: samples.alert(firing=firing, at=at, fingerprint=fingerprint, **labels),
    st.booleans(),
    seconds,
    st.sampled_from(["a790beef2dcf050a", "w1", "w2"]),
    st.dictionaries(st.sampled_from(["version", "destination_version"]), st.sampled_from(["v1", "v2", "unknown", ""])),
)


@given(snapshots, alerts, rules)
def test_every_snapshot_has_one_decision(snapshot: CanarySnapshot, alert: Alert, rule: PolicyRule) -> None:
    decisions = [
        evaluation.evaluate_alert(snapshot, alert, rule, LABELS, evidence=AlertEvidence()),
        evaluation.evaluate_request(snapshot),
        evaluation.evaluate_active(snapshot),
    ]
    assert [type(decision) for decision in decisions] == [Decision] * 3
    assert decisions == [
        evaluation.evaluate_alert(snapshot, alert, rule, LABELS, evidence=AlertEvidence()),
        evaluation.evaluate_request(snapshot),
        evaluation.evaluate_active(snapshot),
    ]


@given(snapshots, alerts, rules)
def test_only_a_recent_critical_alert_starts_a_rollback(
    snapshot: CanarySnapshot, alert: Alert, rule: PolicyRule
) -> None:
    decision = evaluation.evaluate_alert(snapshot, alert, rule, LABELS, evidence=AlertEvidence())
    if decision.verdict not in {Verdict.ROLL_BACK, Verdict.ESCALATE}:
        return
    canary = snapshot.canary
    assert canary is not None
    assert (alert.firing, rule.action) == (True, AlertAction.ROLLBACK)
    assert canary.is_under_analysis or canary.phase in PRIMARY_CHANGING | {CanaryPhase.FAILED}
    is_recent = canary.analysis_started_at is None or canary.phase is CanaryPhase.FAILED or (
        (alert.starts_at - canary.analysis_started_at).total_seconds() >= -snapshot.limits.clock_tolerance
    )  # fmt: skip
    assert is_recent
    if snapshot.workload is not None and snapshot.workload.labels:
        assert "v1" not in {alert.labels.get("version"), alert.labels.get("destination_version")}


@given(snapshots, alerts)
def test_a_rollback_applies_to_its_revision_only(snapshot: CanarySnapshot, alert: Alert) -> None:
    decision = evaluation.evaluate_alert(snapshot, alert, samples.ROLLBACK, LABELS, evidence=AlertEvidence())
    if decision.reason is Reason.ALREADY_ROLLING_BACK:
        assert snapshot.request is not None
        assert snapshot.canary is not None
        assert snapshot.request.revision == snapshot.canary.revision
    if snapshot.request is not None and (
        snapshot.canary is None or snapshot.canary.revision != snapshot.request.revision
    ):
        assert evaluation.evaluate_active(snapshot).verdict is Verdict.IGNORE


def rollback_begins(snapshot: CanarySnapshot, order: tuple[tuple[Alert, PolicyRule], ...]) -> bool:
    """Evaluate the alerts like the controller, which remembers resolved alerts and stops at the first rollback."""
    for alert, rule in order:
        decision = evaluation.evaluate_alert(snapshot, alert, rule, LABELS, evidence=AlertEvidence())
        if not alert.firing:
            snapshot = samples.changed(snapshot, resolved_alerts=snapshot.alerts.resolved | {alert.key})
        if decision.verdict is Verdict.ROLL_BACK and decision.reason is Reason.ALERT_FIRES:
            return True
    return False


@given(snapshots, st.lists(st.tuples(alerts, rules), max_size=3))
def test_order_and_repetition_of_alerts_do_not_matter(
    snapshot: CanarySnapshot, arrivals: list[tuple[Alert, PolicyRule]]
) -> None:
    expected = rollback_begins(snapshot, tuple(arrivals))
    for order in itertools.permutations(arrivals):
        assert rollback_begins(snapshot, order) == expected
        assert rollback_begins(snapshot, order + order) == expected


@given(snapshots, alerts)
def test_another_critical_alert_does_not_end_a_rollback(snapshot: CanarySnapshot, alert: Alert) -> None:
    before = evaluation.evaluate_active(snapshot)
    after_it = samples.changed(snapshot, resolved_alerts=snapshot.alerts.resolved | {alert.key})
    assert evaluation.evaluate_active(after_it) == before
    decision = evaluation.evaluate_alert(snapshot, alert, samples.ROLLBACK, LABELS, evidence=AlertEvidence())
    assert decision.verdict is not Verdict.RESUME or not alert.firing
    assert decision.verdict is not Verdict.PAUSE or decision.reason in {
        Reason.ALERT_OLDER_THAN_REVISION, Reason.ALREADY_HANDLED,
    }  # fmt: skip


@given(snapshots, alerts, rules)
def test_no_traffic_is_moved_during_a_promotion(snapshot: CanarySnapshot, alert: Alert, rule: PolicyRule) -> None:
    canary = snapshot.canary
    if canary is None or not (canary.phase in PRIMARY_CHANGING or canary.promotion_failed):
        return
    request = snapshot.request or samples.request(revision=canary.revision)
    snapshot = dataclasses.replace(snapshot, request=request)
    for decision in (
        evaluation.evaluate_alert(snapshot, alert, rule, LABELS, evidence=AlertEvidence()),
        evaluation.evaluate_request(snapshot),
        evaluation.evaluate_active(snapshot),
    ):
        assert not is_zero_required(request, decision)
        assert decision.verdict is not Verdict.ESCALATE or decision.reason in NO_TRAFFIC_CHANGE_REASONS


def test_the_hold_of_a_silenced_alert_outlasts_further_commits():
    canary = samples.canary()
    for commit in range(1, 4):
        snapshot = samples.snapshot(canary=canary, now=samples.after(100 * commit))
        decision = evaluation.evaluate_alert(snapshot, SILENCED, samples.ROLLBACK, LABELS, evidence=AlertEvidence())
        assert verdict_and_reason(decision) == ("PAUSE", "alert-suppressed")

        pauses = (evaluation.build_pause(canary, SILENCED, decision),)
        canary = samples.canary(revision=f"commit{commit}", analysis_started_at=snapshot.now, alert_pauses=pauses)
        assert canary.active_alert_pauses == pauses
    assert not dataclasses.replace(canary, is_way_back=True).active_alert_pauses
