"""Decides whether a gate is open, for each webhook type of Flagger.

Every gate that lets traffic rise stays closed if its conditions are unknown. A closed ``rollout`` gate counts as a
failure of the canary, so unknown conditions do not close it (invariant 8). The next traffic increase waits for them
instead. The ``rollback`` gate is not decided here. It opens only for a known rollback.
"""

import datetime
from collections.abc import Iterable, Sequence

from daemon.model.canary import Canary
from daemon.model.cause import Cause
from daemon.model.decision import (
    MAX_ANSWER_BYTES,
    Decision,
    GateAnswer,
    GateSnapshot,
    Reason,
    Verdict,
    closed_as_unknown,
    closed_by,
    closed_gate,
    first_closed,
    open_gate,
)
from daemon.model.gate import CheckState, CheckStatus, GateProfile, WebhookType
from daemon.model.measurements import HOLD_PREFIX
from daemon.model.resources import DEPLOYMENT
from daemon.model.revision import CanaryRevision
from daemon.model.weights import FULL_PERCENT, exceeds, is_same_weight
from daemon.release.gates.policy import approvals, stages
from daemon.rollback.policy.messages import pullback_command
from daemon.traffic.controllers.kinds import controller_of
from daemon.util.parsing.formats import describe_duration
from daemon.util.parsing.text import utf8_prefix

_MIN_WINDOW_SECONDS = 60.0
_MAX_SOAK_TOLERANCE_SECONDS = 2.0
_SAMPLE_WAIT = datetime.timedelta(minutes=3)
"""How long after the last verdict a gate waits for the detection to read the requests at a new weight. The leader ends
the wait sooner, unless it is gone or cannot write."""
_REFUSALS = {
    Cause.PERSON: (Verdict.PAUSE, Reason.PAUSED),
    Cause.ALERT: (Verdict.PAUSE, Reason.ALERT_PAUSES),
    Cause.PENDING_CHECK: (Verdict.IGNORE, Reason.CHECK_RUNNING),
}
"""The verdict and the reason of a closed gate, for the causes that have a reason of their own in the records of the
gates."""
_SHOWN_AGE_SECONDS = 60.0
"""A result that is older than this is shown with its age."""
_MAX_NAMED_RESULTS = 20
_MIN_RESULT_BYTES = 40
"""If an answer has less space than this for each result, it shows only the names of the checks."""


# -- the gates


def confirm_rollout(snapshot: GateSnapshot) -> GateAnswer:
    """Can the new revision be scaled up? Flagger waits here without counting a failure."""
    if snapshot.is_revert:
        return open_gate(Reason.OPEN, "this version was promoted before, and a revert restores it")
    return first_closed(
        _check_skipped_analysis(snapshot),
        _check_rollback(snapshot),
        _check_fresh(snapshot),
        _check_profile(snapshot),
        _check_results(snapshot.results, snapshot.now),
    ) or open_gate(Reason.OPEN, _describe_passed(snapshot, "no rollback is active"))


def pre_rollout(snapshot: GateSnapshot) -> GateAnswer:
    """Can the new revision get requests? Flagger counts a closed gate as a failure."""
    return first_closed(
        _check_rollback(snapshot),
        _check_fresh(snapshot),
        _check_checksum(snapshot),
        _check_profile(snapshot),
        _check_results(snapshot.results, snapshot.now),
    ) or open_gate(Reason.OPEN, _describe_passed(snapshot, "no rollback is active"))


def defer_pre_rollout(answer: GateAnswer, canary: Canary) -> GateAnswer:
    """Opens ``pre-rollout`` for checks without a result if the gate of the first increase will wait for them.

    Flagger counts no failure there. It asks that gate only for a release in steps.
    """
    is_asked_again = WebhookType.CONFIRM_TRAFFIC_INCREASE in canary.webhook_types and canary.weight_steps
    has_no_result = answer.decision.reason in {Reason.CHECK_UNDECIDED, Reason.CHECK_RUNNING}
    return GateAnswer(opened=True, decision=answer.decision) if is_asked_again and has_no_result else answer


def rollout(snapshot: GateSnapshot) -> GateAnswer:
    """Does the canary meet its success criteria, also under load? Flagger counts a closed gate as a failure."""
    load = snapshot.load
    results = (*snapshot.results, *((load,) if load is not None and load.result is not None else ()))
    failed = _check_failures(results, snapshot.now)
    if failed is not None:
        return failed
    undecided = _check_results(results, snapshot.now) or _check_profile(snapshot)
    if undecided is None:
        running = ""
        if load is not None and load.result is None:
            running = f"; load {_describe_result(load, snapshot.now)}"
        return open_gate(Reason.OPEN, _describe_passed(snapshot, "no checks are configured") + running)
    if WebhookType.CONFIRM_TRAFFIC_INCREASE in snapshot.canary.webhook_types:
        # An undecided check does not count as a failure. The gate of the next increase waits for it.
        return GateAnswer(opened=True, decision=undecided.decision)
    return undecided


def traffic_increase(snapshot: GateSnapshot) -> GateAnswer:
    """Can the canary get more traffic? This needs the soak time, and the success criteria during the soak."""
    results = (*_relevant_results(snapshot), *_blocking_load(snapshot))
    return (
        find_blocker(snapshot)
        or _check_results(results, snapshot.now)
        or open_gate(Reason.OPEN, _describe_passed(snapshot, "all conditions are met"))
    )


def promotion(snapshot: GateSnapshot) -> GateAnswer:
    """Can the canary become the stable version? This needs the conditions of an increase, and the approvals."""
    increase = traffic_increase(snapshot)
    return _check_approvals(snapshot) if increase.opened else increase


def hold_only(snapshot: GateSnapshot) -> GateAnswer:
    """Can a canary without gates get more traffic? It needs no soak time, check or approval."""
    closed = first_closed(
        _check_limit(snapshot), _check_fresh(snapshot), _check_step_weight(snapshot), _check_sample(snapshot)
    )
    return closed or open_gate(Reason.OPEN, "nothing holds the weight")


def find_blocker(snapshot: GateSnapshot) -> GateAnswer | None:
    """A reason against an increase that no check can change. If there is one, the checks need not run."""
    return first_closed(
        _check_limit(snapshot),
        _check_fresh(snapshot),
        _check_checksum(snapshot),
        _check_profile(snapshot),
        _check_step_weight(snapshot),
        _check_approval_webhook(snapshot),
        _check_soak(snapshot),
        _check_sample(snapshot),
    )


def repeat_recorded(snapshot: GateSnapshot, webhook_type: WebhookType) -> GateAnswer:
    """The last answer of this gate that the daemon has recorded, for a reader who does not know the daemon's stages,
    checks and approvals."""
    is_increase = webhook_type in {WebhookType.CONFIRM_TRAFFIC_INCREASE, WebhookType.CONFIRM_PROMOTION}
    blocker = _check_limit(snapshot) if is_increase else _check_rollback(snapshot)
    gate = snapshot.record.gate(webhook_type) if snapshot.record is not None else None
    if blocker is not None:
        return blocker
    if gate is None or gate.reason not in set(Reason):
        return closed_as_unknown("the daemon has recorded no answer of this gate")
    if webhook_type is WebhookType.CONFIRM_PROMOTION and not gate.opened and _is_approved_after(snapshot, gate.at):
        return closed_as_unknown("the daemon has recorded no answer since the approval")
    origin = f"as the daemon recorded it at {gate.at:%H:%M:%SZ}: "
    reason = Reason(gate.reason)
    if gate.opened:
        return open_gate(reason, origin + gate.detail)
    return closed_by(Decision(Verdict.IGNORE, reason, origin + gate.detail, statement=origin + gate.plain_detail))


def _is_approved_after(snapshot: GateSnapshot, time: datetime.datetime) -> bool:
    approval = snapshot.canary.approval
    record = snapshot.record
    if approval is None or record is None or approval.revision != snapshot.canary.revision:
        return False
    seen = record.annotations
    return approval.key not in {seen.approval, seen.stale_approval} or (seen.approval_at or time) > time


def criteria_window(
    profile: GateProfile, record: CanaryRevision | None, weight: float | None, now: datetime.datetime
) -> float:
    """Seconds of metrics that the success criteria use before an increase.

    This is the time since the stage started, at least a minute and at most the soak time. Earlier errors do not delay
    the increase.
    """
    soak = stages.find_soak(profile.stages, record.weights, weight, now) if record and weight is not None else None
    return max(_MIN_WINDOW_SECONDS, min(soak.lasted, soak.stage.soak)) if soak is not None else _MIN_WINDOW_SECONDS


# -- conditions: each returns a closed gate, or None


def _check_rollback(snapshot: GateSnapshot) -> GateAnswer | None:
    if snapshot.rollback is None:
        return None
    canary = snapshot.canary
    detail = f"Rollback {snapshot.rollback} of revision {canary.revision} is active; to end it"
    refusal = Decision(Verdict.ROLL_BACK, Reason.ROLLBACK_ACTIVE, detail)
    return closed_by(refusal.add_command(pullback_command("release", canary.ref)))


def _check_skipped_analysis(snapshot: GateSnapshot) -> GateAnswer | None:
    if not snapshot.skips_other_version:
        return None
    return closed_gate(
        Verdict.IGNORE,
        Reason.REVERT_IN_PROGRESS,
        "a revert has not ended, and Flagger would promote this version without an analysis",
    )


def _check_fresh(snapshot: GateSnapshot) -> GateAnswer | None:
    if snapshot.fresh:
        return None
    return closed_as_unknown("the known state of the canary is outdated or incomplete")


def _check_checksum(snapshot: GateSnapshot) -> GateAnswer | None:
    if snapshot.ours:
        return None
    revision = snapshot.canary.revision or "(none)"
    return closed_as_unknown(f"the checksum of the webhook is not known to belong to revision {revision}")


def _check_profile(snapshot: GateSnapshot) -> GateAnswer | None:
    if snapshot.profile is not None:
        return None
    return closed_gate(
        Verdict.IGNORE,
        Reason.UNKNOWN_PROFILE,
        f"annotation pullback.dev/profile names {snapshot.canary.profile!r}, which is not in gates.profiles",
    )


def _check_limit(snapshot: GateSnapshot) -> GateAnswer | None:
    limit = snapshot.limit
    blocker = limit.blocker
    if blocker is None or blocker.cause is Cause.ROLLBACK:
        return _check_rollback(snapshot)
    if blocker.cause in _REFUSALS:
        return closed_gate(*_REFUSALS[blocker.cause], blocker.detail)
    prefix = HOLD_PREFIX if blocker.cause.traits.is_by_detection else f"{blocker.cause.traits.headline}: "
    return closed_gate(Verdict.IGNORE, Reason.CHECK_UNDECIDED, prefix + blocker.detail)


def _check_sample(snapshot: GateSnapshot) -> GateAnswer | None:
    """Closes the gate until the detection has read the requests at the present weight. The verdict on an earlier step
    says nothing about this one (invariant 23)."""
    check = snapshot.record.detection if snapshot.record is not None else None
    weight = snapshot.weight or 0.0
    if check is None or check.verdict.sampled_weight is None or not exceeds(weight, check.verdict.sampled_weight):
        return None
    if snapshot.canary.is_hold_ended or snapshot.is_revert or snapshot.now - check.at >= _SAMPLE_WAIT:
        return None
    detail = f"the detection has not read the requests at {weight:g}% yet"
    return closed_gate(Verdict.IGNORE, Reason.CHECK_UNDECIDED, detail)


def _check_step_weight(snapshot: GateSnapshot) -> GateAnswer | None:
    """Closes the gate at a weight that is not in ``stepWeights``. From such a weight, Flagger continues with 100%, and
    asks no promotion gate before."""
    canary = snapshot.canary
    weight = snapshot.weight
    if not (canary.uses_step_weights and canary.weight_steps) or weight is None or is_same_weight(weight, 0):
        return None
    if any(is_same_weight(weight, step) for step in canary.weight_steps):
        return None
    steps = ", ".join(f"{step:g}" for step in canary.weight_steps)
    return closed_gate(
        Verdict.IGNORE,
        Reason.WEIGHT_IS_NO_STEP,
        f"{weight:g}% is not in stepWeights ({steps}), and Flagger would continue with 100%; set the weight to 0 to "
        "continue with the first step",
    )


def _check_approval_webhook(snapshot: GateSnapshot) -> GateAnswer | None:
    """Closes the gate of the last increase if an approval is required, but the Canary has no webhook for it."""
    canary = snapshot.canary
    required = snapshot.profile.promotion.approvals if snapshot.profile is not None else 0
    if (
        not required
        or not canary.webhook_types
        or WebhookType.CONFIRM_PROMOTION in canary.webhook_types
        or not canary.weight_steps
    ):
        return None
    if snapshot.weight is None:
        return closed_as_unknown(
            "the weight on the routes is unknown, so this increase can be one that needs an approval"
        )
    if stages.next_step_weight(canary.weight_steps, snapshot.weight) < FULL_PERCENT:
        return None
    return closed_gate(
        Verdict.IGNORE,
        Reason.APPROVAL_MISSING,
        "an approval is required, but the Canary has no confirm-promotion webhook to Pullback",
    )


def _check_soak(snapshot: GateSnapshot) -> GateAnswer | None:
    profile = snapshot.profile
    if profile is None or not any(stage.soak for stage in profile.stages):
        return None
    if snapshot.weight is None:
        return closed_as_unknown("the weight on the routes is unknown, so the soak time is unknown")
    if stages.find_stage(profile.stages, snapshot.weight) is None:
        return None

    has_no_requests = snapshot.canary.is_by_pipeline and snapshot.unreached
    is_skipped = _is_soak_skipped(snapshot, snapshot.weight)
    if has_no_requests or (not snapshot.canary.has_controller and is_skipped):
        return None  # without a controller, the record starts with the first requests

    if snapshot.record is None:
        return closed_as_unknown(_describe_missing_record(snapshot.canary))
    soak = stages.find_served_soak(
        snapshot.canary, profile, record=snapshot.record, weight=snapshot.weight, now=snapshot.now
    )
    if soak is None:
        return closed_as_unknown(f"the weight {snapshot.weight:g}% is not recorded yet")
    if soak.left <= _soak_tolerance(snapshot.canary, soak.stage.soak) or is_skipped:
        return None
    return closed_gate(
        Verdict.IGNORE,
        Reason.SOAKING,
        f"{snapshot.weight:g}% for {describe_duration(soak.lasted)} of {describe_duration(soak.stage.soak)}, "
        f"{describe_duration(soak.left)} left{_describe_ignored_advance(snapshot.canary)}",
    )


def _soak_tolerance(canary: Canary, soak: float) -> float:
    """Seconds by which a stage can be shorter than its soak time.

    Flagger asks at a fixed interval, and changes the weight a moment after it has asked. Without the tolerance, a soak
    time of one interval would take two.
    """
    return min(_MAX_SOAK_TOLERANCE_SECONDS, soak / 10) if controller_of(canary).traits.polls_gates else 0.0


def _describe_missing_record(canary: Canary) -> str:
    kind = canary.workload_kind
    if kind not in {"", DEPLOYMENT, canary.object_kind.kind}:
        return f"Pullback records revisions of Deployments only, not of a {kind}, so the soak time is unknown"
    return f"revision {canary.revision or '(none)'} has no record yet, so the soak time is unknown"


def _is_soak_skipped(snapshot: GateSnapshot, weight: float) -> bool:
    """Whether ``advance-to`` is valid for this revision and covers the next weight."""
    canary = snapshot.canary
    advance = stages.find_valid_advance(canary, snapshot.record)
    if advance is None:
        return False
    target = stages.next_step_weight(canary.weight_steps, weight) if canary.weight_steps else weight + 0.1
    return target <= advance.weight + 0.01


def _describe_ignored_advance(canary: Canary) -> str:
    advance = canary.advance_request
    if advance is None:
        return ""
    if not advance.by:
        return "; advance-to is ignored without pullback.dev/advance-by"
    if advance.revision and advance.revision != canary.revision:
        return f"; advance-to is for revision {advance.revision}"
    return ""


def _check_approvals(snapshot: GateSnapshot) -> GateAnswer:
    if snapshot.profile is None or snapshot.profile.promotion.approvals == 0:
        return open_gate(Reason.OPEN, _describe_passed(snapshot, "no approval is required"))
    decision = approvals.evaluate_approval(
        snapshot.canary,
        snapshot.record,
        policy=snapshot.profile.promotion,
        now=snapshot.now,
        tolerance=snapshot.clock_tolerance,
    )
    if decision.reason is Reason.APPROVED:
        return open_gate(decision.reason, decision.detail)
    return closed_by(decision)


# -- check results


def _check_failures(results: Iterable[CheckStatus], now: datetime.datetime) -> GateAnswer | None:
    failed = _with_state(results, CheckState.FAILED)
    return closed_gate(Verdict.IGNORE, Reason.CHECK_FAILED, _describe_results(failed, now)) if failed else None


def _check_results(results: Sequence[CheckStatus], now: datetime.datetime) -> GateAnswer | None:
    """Closes the gate if a check has failed, is running or cannot decide."""
    failed = _check_failures(results, now)
    if failed is not None:
        return failed
    running = [one for one in results if one.result is None]
    if running:
        return closed_gate(Verdict.IGNORE, Reason.CHECK_RUNNING, _describe_results(running, now))
    undecided = _with_state(results, CheckState.UNDECIDED)
    if undecided:
        return closed_gate(Verdict.IGNORE, Reason.CHECK_UNDECIDED, _describe_results(undecided, now))
    return None


def _with_state(results: Iterable[CheckStatus], state: CheckState) -> list[CheckStatus]:
    return [check for check in results if check.result is not None and check.result.state is state]


def _relevant_results(snapshot: GateSnapshot) -> tuple[CheckStatus, ...]:
    """The results, without checks that have no data because the canary gets no requests.

    The gate would never open if it waited for them. Failures and unavailable sources still count.
    """
    if not snapshot.unreached:
        return snapshot.results
    return tuple(
        one
        for one in snapshot.results
        if one.result is None or not one.result.no_data or one.result.state is not CheckState.UNDECIDED
    )


def _blocking_load(snapshot: GateSnapshot) -> tuple[CheckStatus, ...]:
    """The load test, if it runs or has failed. An unavailable load generator does not block."""
    load = snapshot.load
    return (load,) if load is not None and (load.result is None or load.result.state is CheckState.FAILED) else ()


def _describe_results(results: Sequence[CheckStatus], now: datetime.datetime) -> str:
    max_bytes = MAX_ANSWER_BYTES // len(results) - 2
    if max_bytes < _MIN_RESULT_BYTES:
        names = ", ".join(one.name for one in results[:_MAX_NAMED_RESULTS])
        return f"{names} and {len(results) - _MAX_NAMED_RESULTS} more"
    return "; ".join(_describe_result(result, now, max_bytes) for result in results)


def _describe_result(result: CheckStatus, now: datetime.datetime, max_bytes: int = MAX_ANSWER_BYTES) -> str:
    if result.result is None:
        if result.started_at is None:
            return utf8_prefix(f"{result.name}: no result yet", max_bytes)
        elapsed = describe_duration((now - result.started_at).total_seconds())
        return utf8_prefix(f"{result.name}: running for {elapsed}", max_bytes)
    age = _describe_age(result, now)
    return utf8_prefix(f"{result.name}: {result.result.detail}", max_bytes - len(age)) + age


def _describe_age(result: CheckStatus, now: datetime.datetime) -> str:
    age = (now - result.finished_at).total_seconds() if result.finished_at is not None else 0.0
    return f" ({describe_duration(age)} ago)" if age >= _SHOWN_AGE_SECONDS else ""


def _describe_passed(snapshot: GateSnapshot, without_checks: str) -> str:
    """The checks that passed, or ``without_checks`` if there are none."""
    if not snapshot.results:
        return without_checks
    passed = [one.name + _describe_age(one, snapshot.now) for one in _relevant_results(snapshot)]
    prefix = "" if len(passed) == len(snapshot.results) else "the canary gets no requests yet; "
    return prefix + (f"passed: {', '.join(passed)}" if passed else without_checks)
