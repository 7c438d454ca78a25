"""Adds the verdict of the detection, and the traffic limit, to the health of a canary. Pure."""

import dataclasses

from daemon.core.rollback.policy.messages import pullback_command
from daemon.features.status.policy.canary_health import HELD, CanaryHealth, HealthState, without_statistics
from daemon.limit.restrictions import LimitFacts
from daemon.limit.traffic_limit import find_limit
from daemon.model.canary import Canary
from daemon.model.hold import OVERRULABLE, Hold
from daemon.model.limit import Cause, Restriction, TrafficLimit
from daemon.model.revision import CheckRecord
from daemon.model.verdict import VerdictState
from daemon.rollouts.controllers import controller_of

_LESS_URGENT = frozenset({HealthState.PROGRESSING, HealthState.WAITING_FOR_APPROVAL, HealthState.PAUSED})
_IF_HARMFUL = "If the canary harms users, roll it back."
_HOLDS = {
    Cause.SUSPICION: "Pullback cannot rule out harm",
    Cause.STRIKE: "The canary has a strike",
    Cause.RETURN: "The canary starts again after a strike",
    Cause.NO_SAMPLE: "Pullback cannot judge the canary now",
    Cause.FEW_REQUESTS: "The promotion waits for more requests",
}


def add_verdict(
    health: CanaryHealth,
    canary: Canary,
    weight: float | None,
    check: CheckRecord | None,
    limit: TrafficLimit | None = None,
) -> CanaryHealth:
    """``check`` has the recorded verdict. More urgent states stay as they are."""
    if not canary.is_under_analysis or health.state not in _LESS_URGENT:
        return health
    limit = limit or find_limit(LimitFacts(canary, weight))
    hold, roll_back = canary.current_hold, pullback_command("rollback", canary.ref, "--reason REASON")
    if check is not None and check.verdict.state is VerdictState.FAILING and weight:
        why = f"The canary fails, and has {weight:g}% of the requests: {_describe(check)}."
        step = "Roll it back to protect the users."
        return CanaryHealth(HealthState.ACTION_REQUIRED, why, check.at, step, roll_back, affects_users=True)
    if hold is not None and limit.find(Cause.NO_READY_POD):
        return _describe_missing_pods(canary, hold, weight)
    suspicion = _describe(check) if check is not None and check.verdict.state is VerdictState.SUSPECT else ""
    # Without its annotation, a hold only closes the gates, and a Rollout has none.
    if (held := limit.find(*OVERRULABLE)) is not None and (hold is not None or canary.has_gates):
        return _describe_hold(canary, limit, held, weight, suspicion or held.detail)
    if health.state is not HealthState.PROGRESSING:
        return health
    if suspicion:
        cause = f"{hold.ended_by} has ended the hold" if hold and hold.ended_by else "Nothing holds the weight"
        why = f"{_HOLDS[Cause.SUSPICION]}: {suspicion}. {cause}."
        return CanaryHealth(HealthState.PROGRESSING, why, health.since, _IF_HARMFUL, roll_back)
    if (waiting := limit.find(Cause.FAILED_CHECK, Cause.PENDING_CHECK)) is not None:
        step = f"Wait, because {waiting.detail}. The release continues {waiting.ends}."
        return dataclasses.replace(health, next_step=step, command="")
    return health


def _describe_hold(
    canary: Canary, limit: TrafficLimit, held: Restriction, weight: float | None, evidence: str
) -> CanaryHealth:
    why, roll_back = f"{_HOLDS[held.cause]}: {evidence}.", pullback_command("rollback", canary.ref, "--reason REASON")
    if weight and not controller_of(canary).can_stop(canary):
        why = f"Nothing holds the weight. {why}"
        return CanaryHealth(HealthState.ACTION_REQUIRED, why, held.since, _IF_HARMFUL, roll_back)
    if weight or held.cause is not Cause.STRIKE:
        why = f"{HELD} {why}"
    step = f"The release continues {(limit.find(Cause.PERSON) or held).ends}. To roll it back now:"
    resume = "If this is expected, let the release continue:", pullback_command("resume", canary.ref)
    return CanaryHealth(HealthState.BLOCKED, why, held.since, step, roll_back, resume)


def _describe(check: CheckRecord) -> str:
    return f"{without_statistics(check.verdict.evidence)} (as of {check.at:%H:%M:%SZ})"


def _describe_missing_pods(canary: Canary, hold: Hold, weight: float | None) -> CanaryHealth:
    command = f"kubectl get pods -n {canary.workload_namespace}"
    if weight:
        why = f"Users are affected: {weight:g}% of the requests go to the canary, and {hold.evidence}."
        step = "Repair the pods. Pullback moves the requests only to a stable version that is ready."
        return CanaryHealth(HealthState.ACTION_REQUIRED, why, hold.since, step, command, affects_users=True)
    step = "Look at its pods. The release continues if they recover, and is rolled back if they stay unready."
    return CanaryHealth(HealthState.BLOCKED, f"The canary is at 0%: {hold.evidence}.", hold.since, step, command)
