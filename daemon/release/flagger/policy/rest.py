"""Decides when Flagger rests (invariant 20).

Flagger takes 0% for the start of a release. In each interval, it calls the team's ``pre-rollout`` webhooks again, and
then asks for the first weight. So Pullback suspends it while Pullback keeps the release at 0%.

- Flagger is suspended only while the canary gets no requests, because its own checks rest too.
- When the gate opens, Pullback writes the first weight itself, and then lifts the suspension.
- A promotion is never suspended, and a suspension of the team is never lifted.
- If another client undoes the suspension, Pullback does not repeat it in this release.

A freeze suspends Flagger whenever its gates are not enough (invariant 33). That includes the time between two releases,
because no gate comes before the team's first webhooks, or before an A/B test. If a client undoes that suspension,
Pullback uses the other switch.
"""

import dataclasses

from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.gate import WebhookType
from daemon.model.limit import TrafficLimit
from daemon.model.suspension import Suspension, Switch
from daemon.model.verdict import can_hold
from daemon.model.version import NO_SOURCES

_RUNNING = frozenset({CanaryPhase.PROGRESSING, CanaryPhase.WAITING_PROMOTION})
_SUSPENDABLE = _RUNNING | {CanaryPhase.INITIALIZED, CanaryPhase.WAITING, CanaryPhase.SUCCEEDED, CanaryPhase.FAILED}
"""Flagger must create the stable version of a new service, and must end a promotion."""
_GATES = frozenset({WebhookType.CONFIRM_TRAFFIC_INCREASE, WebhookType.CONFIRM_PROMOTION})


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class RestFacts:
    canary: Canary
    workload: Workload | None
    limit: TrafficLimit
    is_at_zero: bool
    """Pullback reads Flagger's routes, and none of their rules reaches the canary."""
    is_template_known: bool
    """The workload has the pod template that Flagger analyses."""
    is_rolled_back: bool
    is_failure_due: bool
    """Flagger may accept the rollback now. It removes the pods at once, so that can have to wait."""
    has_service_drifted: bool = False
    """The Service of the application does not select stable, as after a deployment of the team's own manifest."""


def is_running(canary: Canary) -> bool:
    """Whether Flagger takes the steps of an analysis."""
    return canary.phase in _RUNNING and not (canary.deleting or canary.skips_analysis)


def plan_suspension(facts: RestFacts) -> Suspension | None:
    """The suspension that the ``Canary`` must have. One that waits only for the gate stays until ``lift``."""
    canary = facts.canary
    present = facts.canary.current_suspension
    if is_stopped_by_freeze(facts):
        return _suspend_for_freeze(facts)
    if not is_running(canary):
        return None
    if present is not None and present.is_undone:
        return present
    if not _may_suspend(facts):
        return present and lift(present)
    if _keeps_at_zero(facts) or (present is not None and present.is_in_force):
        return _suspend(facts, has_passed_start=False)
    return present


def plan_after_refusal(facts: RestFacts) -> Suspension | None:
    """Flagger has asked for a higher weight, and the gate was closed. At 0%, it has just run the team's webhooks."""
    canary = facts.canary
    present = facts.canary.current_suspension
    is_possible = is_running(canary) and facts.is_at_zero and _may_suspend(facts)
    if not (_rests_at_gate(canary) and is_possible) or (present is not None and present.switch is not None):
        return None
    return _suspend(facts, has_passed_start=not _takes_first_step_itself(canary))


def is_stopped_by_freeze(facts: RestFacts) -> bool:
    """A release that has users keeps Flagger's checks, if Flagger asks Pullback before each step."""
    canary = facts.canary
    freeze = facts.canary.freeze
    if freeze is None or not freeze.holds or canary.phase not in _SUSPENDABLE or canary.suspended or canary.deleting:
        return False
    if not is_running(canary):
        return True
    has_gates = _GATES.issubset(canary.webhook_types | canary.hold_webhook_types)
    return not _is_failing(facts) and (facts.is_at_zero or freeze.allows_no_users or not has_gates)


def _suspend_for_freeze(facts: RestFacts) -> Suspension:
    """With ``spec.suspend``, Flagger neither repairs its Service, nor sees a new ConfigMap behind a weight."""
    canary = facts.canary
    present = facts.canary.suspension
    switch = present.switch if present is not None else None
    has_sources = facts.workload is not None and facts.workload.config_sources != NO_SOURCES
    if present is not None and present.is_undone:
        switch = Switch.READY_THRESHOLD if switch is Switch.SUSPEND else Switch.SUSPEND
    elif facts.has_service_drifted or (has_sources and is_running(canary) and not facts.is_at_zero):
        switch = Switch.READY_THRESHOLD
    return Suspension(canary.release, is_running(canary) and _has_passed_start(canary), switch or Switch.SUSPEND)


def awaits_gate(facts: RestFacts) -> bool:
    """Whether the suspension lasts only until the gate of the first weight opens."""
    present = facts.canary.current_suspension
    return present is not None and present.is_in_force and not (_keeps_at_zero(facts) or is_stopped_by_freeze(facts))


def must_wait(facts: RestFacts) -> bool:
    """Whether a suspended release stays so without an answer of its gate. A deployment can have removed that gate."""
    canary = facts.canary
    copy = facts.canary.webhook_copy
    if copy is None or can_hold(canary) or not copy.find_lost(canary.own_webhooks):
        return False
    return facts.limit.is_paused or not copy.is_reported  # until that report, the webhooks return by themselves


def lift(suspension: Suspension) -> Suspension:
    return Suspension(suspension.release, suspension.has_passed_start)


def find_first_weight(facts: RestFacts) -> float | None:
    """The weight from which Flagger continues without the team's webhooks. None if it must begin at 0%."""
    canary = facts.canary
    may_skip_start = _has_passed_start(canary) and facts.is_template_known and not facts.is_rolled_back
    return canary.first_weight if may_skip_start and is_running(canary) and not canary.suspended else None


def _may_suspend(facts: RestFacts) -> bool:
    """Pullback sees a fix only in a Deployment."""
    return facts.workload is not None and not (_is_failing(facts) or facts.canary.suspended)


def _is_failing(facts: RestFacts) -> bool:
    """Flagger must run to fail a release."""
    canary = facts.canary
    is_told = WebhookType.ROLLBACK in canary.webhook_types or canary.is_told_to_fail
    return canary.failure is not None or (facts.is_failure_due and is_told)


def _keeps_at_zero(facts: RestFacts) -> bool:
    canary = facts.canary
    hold = facts.canary.current_hold
    repeats_webhook = canary.has_team_webhook(WebhookType.PRE_ROLLOUT)
    if not facts.is_at_zero:
        return False
    if facts.is_rolled_back:
        return repeats_webhook or not can_hold(canary)
    is_before_own_step = _takes_first_step_itself(canary) and not _has_passed_start(canary)
    if is_before_own_step and _rests_at_gate(canary) and facts.limit.obstacles:
        return True  # Flagger calls the team's webhooks with that step, so it must not try it in vain
    if hold is None or facts.limit.weight != 0 or not (hold.is_active and hold.takes_traffic):
        return False
    # Flagger waits for ready pods by itself, but would begin again as soon as it has them.
    return not hold.has_no_ready_pod or (repeats_webhook and _has_passed_start(canary))


def _rests_at_gate(canary: Canary) -> bool:
    """The wait can be long, so Flagger keeps running for a team that rolls back with a webhook of its own."""
    has_gate = WebhookType.CONFIRM_TRAFFIC_INCREASE in canary.webhook_types | canary.hold_webhook_types
    repeats_webhook = has_gate and canary.has_team_webhook(WebhookType.PRE_ROLLOUT)
    return repeats_webhook and not canary.has_team_webhook(WebhookType.ROLLBACK)


def _takes_first_step_itself(canary: Canary) -> bool:
    """A gate of the team, or a step with a mirror, comes before the first weight."""
    return canary.has_team_webhook(WebhookType.CONFIRM_TRAFFIC_INCREASE) or canary.has_mirror


def _has_passed_start(canary: Canary) -> bool:
    """Flagger's status keeps its last weight while the routes are at 0%, and loses it with each new version."""
    present = canary.current_suspension
    has_had_weight = canary.status_weight > 0 or canary.phase is CanaryPhase.WAITING_PROMOTION
    return has_had_weight or (present is not None and present.has_passed_start)


def _suspend(facts: RestFacts, *, has_passed_start: bool) -> Suspension:
    """``spec.suspend`` blinds Flagger, so it is only for a release in which Pullback would see every change.

    Pullback watches no ConfigMap, and may not read a Secret.
    """
    canary = facts.canary
    workload = facts.workload
    is_plain = workload is not None and workload.config_sources == NO_SOURCES and not workload.pending_rollout
    may_blind = is_plain and facts.is_template_known and not canary.declares_suspension
    switch = Switch.SUSPEND if may_blind else Switch.READY_THRESHOLD
    return Suspension(canary.release, has_passed_start or _has_passed_start(canary), switch)
