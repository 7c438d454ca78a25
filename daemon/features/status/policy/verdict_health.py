"""Adds the verdict of the detection, and the traffic limit, to the health of a canary. Pure."""

import dataclasses

from daemon.core.rollback.policy.messages import pullback_command
from daemon.features.notices.policy.accounts import advice, outages, releases
from daemon.features.notices.policy.accounts.words import without_statistics
from daemon.features.status.policy.canary_health import HELD, CanaryHealth, HealthState, from_account
from daemon.limit.restrictions import LimitFacts
from daemon.limit.traffic_limit import find_limit
from daemon.model.account import Account
from daemon.model.canary import Canary
from daemon.model.hold import OVERRULABLE, Hold
from daemon.model.limit import Cause, Restriction, TrafficLimit
from daemon.model.release_memory import Outage
from daemon.model.revision import CheckRecord
from daemon.model.verdict import VerdictState
from daemon.rollouts.controllers import controller_of

_LESS_URGENT = frozenset({HealthState.PROGRESSING, HealthState.WAITING_FOR_APPROVAL, HealthState.PAUSED})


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
        if check is not None and check.verdict.memory.silence:
            return from_account(HealthState.BLOCKED, releases.describe_unreached(check.verdict, canary), held.since)
        outage = check.verdict.memory.outage if check is not None else None
        return _describe_hold(canary, limit, held, weight, suspicion or held.detail, outage)
    if health.state is not HealthState.PROGRESSING:
        return health
    if suspicion:
        cause = f"{hold.ended_by} has ended the hold" if hold and hold.ended_by else "Nothing holds the weight"
        why = f"{releases.explain_hold(canary, Cause.SUSPICION, suspicion)} {cause}."
        return CanaryHealth(HealthState.PROGRESSING, why, health.since, *advice.roll_back(canary.ref))
    if (waiting := limit.find(Cause.FAILED_CHECK, Cause.PENDING_CHECK)) is not None:
        step = f"Wait, because {waiting.detail}. The release continues {waiting.ends}."
        return dataclasses.replace(health, next_step=step, command="")
    return health


def _describe_hold(
    canary: Canary, limit: TrafficLimit, held: Restriction, weight: float | None, evidence: str, outage: Outage | None
) -> CanaryHealth:
    why = releases.explain_hold(canary, held.cause, evidence)
    if weight and not controller_of(canary).can_stop(canary):
        why = f"{releases.NOT_HELD} {why}"
        return CanaryHealth(HealthState.ACTION_REQUIRED, why, held.since, *advice.roll_back(canary.ref))
    if outage is not None and outage.needs_person:
        return CanaryHealth(HealthState.BLOCKED, HELD, held.since, *outages.CHECK_DEPENDENCIES)  # its page tells more
    if outage is not None and (account := outages.describe_restricted(outage, canary)):
        return from_account(HealthState.BLOCKED, account, held.since)
    users = HELD if weight or held.cause is not Cause.STRIKE else ""
    steps = releases.advise_on_hold(canary.ref, f"The release continues {(limit.find(Cause.PERSON) or held).ends}.")
    return from_account(HealthState.BLOCKED, Account("", users, why, steps), held.since)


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
