"""What people on call read about a canary: its state, the cause, and the next step."""

import dataclasses
from typing import Any

import pytest

from daemon.model.canary import AlertPause, Canary, CanaryPhase, Controller, ReportedTraffic, SkippedAnalysis
from daemon.model.decision import GateAnswer, Reason, Verdict, closed_by, closed_gate, open_gate
from daemon.model.gate import PromotionPolicy
from daemon.model.revision import CanaryRevision, EntryKind, Finish, GateRecord, RevisionPhase, TimelineEntry
from daemon.model.rollback import Condition, ConditionType, Rollback, RollbackPhase, Timeline, Trigger
from daemon.oncall.status.policy import canary_health
from daemon.oncall.status.policy.canary_health import HealthState
from daemon.release.gates.policy.approvals import evaluate_approval
from tests.support.builders import revision_samples, samples
from tests.support.messages.health import read_health

ZEROED = Timeline(started_at=samples.after(60), zeroed_at=samples.after(61))
FAILED = samples.canary(CanaryPhase.FAILED)


def record(phase: RollbackPhase, **changes: Any) -> Rollback:
    return samples.record(phase=phase, **{"timeline": ZEROED, **changes})


def closed(reason: Reason, detail: str) -> GateAnswer:
    return closed_gate(Verdict.IGNORE, reason, detail)


OPEN = open_gate(Reason.OPEN, "")
ALERT = AlertPause("f1", samples.after(30), "rev2", "CanarySlow")

CASES: dict[str, tuple[Canary, Rollback | None, float, GateAnswer | None, HealthState]] = {
    "no analysis": (samples.canary(CanaryPhase.SUCCEEDED), None, 0, None, HealthState.IDLE),
    "an analysis": (samples.canary(), None, 10, OPEN, HealthState.PROGRESSING),
    "a soak time": (samples.canary(), None, 10, closed(Reason.SOAKING, "5 min left"), HealthState.PROGRESSING),
    "a failed check": (samples.canary(), None, 10, closed(Reason.CHECK_FAILED, "p95 is 2 s"), HealthState.BLOCKED),
    "a missing approval": (
        samples.canary(), None, 50, closed(Reason.APPROVAL_MISSING, "0 of 1"), HealthState.WAITING_FOR_APPROVAL),
    "a pause by a person": (samples.canary(paused=True), None, 10, None, HealthState.PAUSED),
    "an alert that pauses": (samples.canary(alert_pauses=(ALERT,)), None, 10, OPEN, HealthState.BLOCKED),
    "an alert after a promotion": (
        samples.canary(CanaryPhase.SUCCEEDED, alert_pauses=(ALERT,)), None, 0, None, HealthState.IDLE),
    "a rollback before its write": (
        samples.canary(), record(RollbackPhase.PENDING, timeline=Timeline()), 10, OPEN, HealthState.ROLLING_BACK),
    "an active rollback": (samples.canary(), record(RollbackPhase.PROVED), 0, OPEN, HealthState.ROLLED_BACK),
    "a rollback that ended": (FAILED, record(RollbackPhase.COMPLETED), 0, None, HealthState.ROLLED_BACK),
    "an escalated rollback": (samples.canary(), record(RollbackPhase.ESCALATED), 10, OPEN, HealthState.ACTION_REQUIRED),
    "a dry run": (
        samples.canary(), record(RollbackPhase.DRY_RUN, dry_run=True), 10, OPEN, HealthState.ACTION_REQUIRED),
    "a rollback that a person ended": (
        samples.canary(), record(RollbackPhase.COMPLETED, released_by="ann"), 0, OPEN, HealthState.PROGRESSING),
    "a failure without a rollback": (FAILED, None, 0, None, HealthState.ROLLED_BACK),
    "a failed promotion": (
        dataclasses.replace(FAILED, status_weight=100), None, 100, None, HealthState.ACTION_REQUIRED),
}  # fmt: skip


@pytest.mark.parametrize("name", CASES)
def test_the_state_of_a_canary(name: str) -> None:
    canary, rollback, weight, gate, expected = CASES[name]
    health = read_health(canary, rollback, weight, gate)

    assert health.state is expected
    assert health.why
    assert health.next_step


WEIGHTS: dict[str, tuple[Canary, float, Rollback | None, CanaryRevision | None, str]] = {
    "an analysis": (samples.canary(), 10, None, None, "controlled by Flagger"),
    "a rollback before its write": (
        samples.canary(), 10, record(RollbackPhase.PENDING), None, "Rollback podinfo-rev2 is active"),
    "an active rollback": (
        samples.canary(), 0, record(RollbackPhase.PROVED), None, "kept at 0% by Rollback podinfo-rev2"),
    "an accepted rollback": (
        FAILED, 0, record(RollbackPhase.COMPLETED), None, "set by Pullback with Rollback podinfo-rev2"),
    "a failure that the controller found": (
        FAILED, 0, record(RollbackPhase.COMPLETED, trigger=Trigger.CONTROLLER), None,
        "set by Flagger, because the revision failed"),
    "a dry run": (FAILED, 0, record(RollbackPhase.DRY_RUN, dry_run=True), None, "controlled by Flagger"),
    "a promotion": (samples.canary(CanaryPhase.SUCCEEDED), 0, None, None, "controlled by Flagger"),
    "another analysis after a rollback": (
        samples.canary(), 0, record(RollbackPhase.COMPLETED), None, "controlled by Flagger"),
    "a rollback that a person ended": (
        samples.discovered(CanaryPhase.AT_ZERO), 0, record(RollbackPhase.COMPLETED, released_by="ann"), None,
        "controlled by people or a pipeline"),
    "a finished release": (
        samples.discovered(CanaryPhase.AT_ZERO, stage_driven=True), 0, record(RollbackPhase.COMPLETED),
        revision_samples.record(finish=Finish(samples.after(900))),
        "set by Pullback, because podinfo-stable runs this version"),
    "the stage driver": (samples.discovered(stage_driven=True), 5, None, None, "controlled by the stage driver"),
}  # fmt: skip


@pytest.mark.parametrize("name", WEIGHTS)
def test_who_determines_the_weight(name: str) -> None:
    canary, weight, rollback, revision, expected = WEIGHTS[name]
    assert canary_health.describe_weight(canary, weight, rollback, revision) == expected


@pytest.mark.parametrize(
    ("has_router", "users"), [(True, "The routes are at 0%."), (False, "The controller reports 0%.")]
)
def test_a_rollback_without_a_proof_speaks_of_routes_only_with_a_router(has_router, users):
    canary = samples.canary(controller=Controller.ARGO, traffic=ReportedTraffic(0, is_routed=has_router))
    health = read_health(canary, record(RollbackPhase.ZEROED), 0, OPEN)
    assert health.why.startswith(users)


def test_a_revert_has_no_analysis() -> None:
    skipped = SkippedAnalysis("t1", samples.after(60))
    health = read_health(samples.canary(analysis_skipped=skipped), None, 0, OPEN)
    assert health.state is HealthState.PROGRESSING
    assert health.next_step.startswith("Wait for the end of the revert.")
    assert "without an analysis" in health.why


def test_a_full_promotion_is_not_called_a_revert():
    canary = samples.canary(analysis_skipped=SkippedAnalysis("t2", samples.after(60)))
    assert read_health(canary, workload=samples.workload()).why == "A person has skipped the remaining steps."


def test_canaries_that_affect_users_are_first_and_the_newest_problem_within_a_state() -> None:
    healths = {name: read_health(*case[:4]) for name, case in CASES.items()}
    names = sorted(healths, key=lambda name: healths[name].rank)

    assert [name for name in names if healths[name].affects_users] == [
        "an escalated rollback", "a dry run", "a rollback before its write", "an alert that pauses",
    ]  # fmt: skip
    assert names.index("an alert that pauses") < names.index("an active rollback") < names.index("a failed check")
    old, new = (dataclasses.replace(healths["an analysis"], since=samples.after(seconds)) for seconds in (1, 2))
    assert new.rank < old.rank


def test_an_active_rollback_says_where_the_requests_go_why_and_how_to_end_it() -> None:
    proved = record(RollbackPhase.PROVED, timeline=dataclasses.replace(ZEROED, proved_at=samples.after(73)))
    health = read_health(samples.canary(), proved, 0, OPEN)

    assert health.why == "All requests go to stable. HighErrorRate: the alert fires."
    assert health.command == ""
    assert health.alternative == (
        "If this version is not at fault, end the rollback. The weight stays 0% until its controller raises it:",
        "pullback release podinfo -n shop",
    )


def test_a_canary_with_requests_and_an_alert_gets_the_command_that_stops_the_errors() -> None:
    gated = samples.canary(alert_pauses=(ALERT,), webhook_types=frozenset({"confirm-traffic-increase"}))
    health = read_health(gated, None, 10, OPEN)
    assert health.why == "CanarySlow fires, and 10% of the requests go to the canary. The weight does not rise."
    assert health.command == "pullback rollback podinfo -n shop --reason harms-users"

    without_requests = read_health(samples.canary(alert_pauses=(ALERT,)), None, 0, OPEN)
    assert (without_requests.affects_users, without_requests.command) == (
        False,
        "pullback resume podinfo -n shop --alerts",
    )


def entry(seconds: int, kind: EntryKind, key: str) -> TimelineEntry:
    return TimelineEntry(samples.after(seconds), kind, key, "text")


TIMELINE = (
    entry(20, EntryKind.ACTION, "paused"),
    entry(40, EntryKind.ALERT, "f1 True alert-pauses"),
    entry(62, EntryKind.ROLLBACK, "podinfo-rev2 Zeroed"),
    entry(63, EntryKind.ROLLBACK, "podinfo-rev2 Escalated"),
)
CLOSED = [
    GateRecord(hook, False, reason, "", samples.after(50), samples.after(since))
    for hook, reason, since in (("confirm-rollout", "state-unknown", 5), ("confirm-promotion", "approval-missing", 45),
                                ("confirm-traffic-increase", "check-failed", 47))
]  # fmt: skip


@pytest.mark.parametrize(("name", "seconds"), [
    ("an active rollback", 62), ("an escalated rollback", 63), ("a pause by a person", 20),
    ("an alert that pauses", 40), ("a missing approval", 45), ("a failed check", 47),
])  # fmt: skip
def test_a_state_begins_at_the_time_that_the_timeline_shows(name: str, seconds: int) -> None:
    revision = revision_samples.record(revision="rev2", timeline=TIMELINE, gates=tuple(CLOSED))
    assert read_health(*CASES[name][:4], [revision]).since == samples.after(seconds)


def test_a_canary_that_cannot_be_saved_gets_the_command_that_helps() -> None:
    promotion = read_health(*CASES["a failed promotion"][:4])
    route = read_health(*CASES["an escalated rollback"][:4])

    assert promotion.command == "pullback revert podinfo -n shop"
    assert route.command == "pullback plan podinfo -n shop"


def test_a_canary_continues_by_itself_only_if_something_raises_its_weight() -> None:
    soaking = closed(Reason.SOAKING, "30 min left")
    manual = read_health(samples.canary(controller=Controller.NONE), None, 50, soaking)
    rollout = read_health(samples.canary(controller=Controller.ARGO), None, 50, None)

    assert manual.command == "pullback promote podinfo -n shop --weight PERCENT"
    assert rollout.next_step == "Argo Rollouts controls the next step."
    assert "by itself" in read_health(samples.canary(), None, 50, soaking).next_step


@pytest.mark.parametrize("stage_driven", [False, True])
def test_a_canary_with_all_requests_waits_for_the_end_of_its_release(stage_driven: bool) -> None:
    canary = samples.canary(controller=Controller.NONE, stage_driven=stage_driven)
    for gate in (OPEN, closed(Reason.SOAKING, "30 min left")):
        health = read_health(canary, None, 100, gate)
        assert (health.next_step, health.command) == ("Finish the release.", "pullback finish podinfo -n shop")
    health = read_health(canary, None, 100, closed(Reason.CHECK_FAILED, "5% <= 1%"))
    assert health.state is HealthState.BLOCKED


@pytest.mark.parametrize("condition", ["", "if requests fail independently, "])
def test_the_cause_is_a_sentence_without_codes_and_statistics(condition) -> None:
    reason = f"canary-is-worse: 9 of 49 requests failed on the canary; {condition}a false alarm happens once in 9"
    detected = record(RollbackPhase.PROVED, trigger=Trigger.DETECTION, alert=None, reason=reason)
    assert canary_health.describe_cause(detected) == "9 of 49 requests failed on the canary."
    requested = record(
        RollbackPhase.PROVED, trigger=Trigger.MANUAL, alert=None, reason="checkout: fails", requested_by="ann"
    )
    assert canary_health.describe_cause(requested) == "Requested by ann: checkout: fails."


@pytest.mark.parametrize(("gate", "why"), [
    (closed_by(evaluate_approval(samples.canary(), None, PromotionPolicy(), samples.after(0), 5.0)),
     "Revision rev2 is not approved."),
    (closed(Reason.CHECK_FAILED, "p95: 2 s"), "P95: 2 s."),
])  # fmt: skip
def test_the_command_is_not_repeated_in_the_cause(gate: GateAnswer, why: str) -> None:
    assert read_health(samples.canary(), None, 50, gate).why == why


@pytest.mark.parametrize(("phase", "weight", "traffic"), [
    (CanaryPhase.PROMOTING, 100, "all requests go to v2.14.0"), (CanaryPhase.PROMOTING, 50, "stable runs v2.14.0 too"),
    (CanaryPhase.SUCCEEDED, 0, "all requests go to v2.14.0"),
])  # fmt: skip
def test_after_a_promotion_the_first_words_are_about_the_users(phase: CanaryPhase, weight: int, traffic: str) -> None:
    escalated = Condition(ConditionType.ESCALATED, "AlertAfterPromotion", "", samples.after(70))
    rollback = record(RollbackPhase.ESCALATED, version="v2.14.0", conditions=(escalated,))
    earlier = [
        revision_samples.record(revision=f"rev{number}", version=f"v2.{number}", phase=RevisionPhase.PROMOTED,
                         promoted_at=samples.after(number)) for number in (0, 1, 2)
    ]  # fmt: skip
    health = read_health(samples.canary(phase), rollback, weight, None, earlier)

    assert health.why == (
        f"Users are affected: {traffic}. The promotion has begun, so only a revert helps. "
        "HighErrorRate: the alert fires."
    )
    assert (health.next_step, health.command) == ("Bring v2.1 back.", "pullback revert podinfo -n shop")


def test_an_escalation_begins_with_the_requests_that_the_canary_gets() -> None:
    rejected = record(RollbackPhase.ESCALATED, message="write-rejected: the API server refuses the patch")
    health = read_health(samples.canary(), rejected, 10, None)
    assert health.why == (
        "Users are affected: 10% of the requests go to the canary. The API server refuses the patch. "
        "HighErrorRate: the alert fires."
    )
    assert health.command == "pullback plan podinfo -n shop"


def test_requests_do_not_move_to_a_stable_version_that_is_not_ready() -> None:
    escalated = Condition(ConditionType.ESCALATED, "StableNotReady", "", samples.after(70))
    health = read_health(samples.canary(), record(RollbackPhase.ESCALATED, conditions=(escalated,)), 10, None)
    assert health.next_step.startswith("Repair the stable version.")
    assert health.command == "kubectl rollout status deployment/podinfo-primary -n shop"


@pytest.mark.parametrize("weight", [0, 10])
def test_the_text_agrees_with_the_weight_before_the_record_has_it(weight):
    health = read_health(samples.canary(), record(RollbackPhase.PENDING, timeline=Timeline()), weight, OPEN)
    assert ("not at 0% yet" in health.why) == bool(weight)


@pytest.mark.parametrize(("weight", "text"), [(0, "The routes are at 0%."), (25, "The canary still has 25%")])
def test_the_text_agrees_with_the_weight_while_the_controller_completes_an_abort(weight, text):
    aborted = record(RollbackPhase.ZEROED, timeline=Timeline(zeroed_at=samples.after(1)))
    assert read_health(samples.canary(), aborted, weight, OPEN).why.startswith(text)
