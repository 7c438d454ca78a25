"""Decides when Flagger rests, which means that Pullback suspends it (invariant 20).

- Pullback suspends Flagger while it keeps a release at 0%.
- Flagger is suspended only while the canary gets no requests, because its own checks rest too.
- When the gate opens, Pullback writes the first weight itself, and then lifts the suspension.
- A promotion is never suspended, and a suspension of the team is never lifted.
- If another client undoes the suspension, Pullback does not repeat it in this release.

The reason is that Flagger takes 0% for the start of a release. In each interval, it calls the team's ``pre-rollout``
webhooks again, and then asks for the first weight.

A freeze has rules of its own (invariant 33):

- It suspends Flagger whenever Flagger's gates are not enough.
- That includes the time between two releases. No gate comes before the team's first webhooks, or before an A/B test.
- If a client undoes that suspension, Pullback uses the other ``Switch``.
"""

import dataclasses

from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.gate import WebhookType
from daemon.model.limit import TrafficLimit
from daemon.model.suspension import Suspension, Switch
from daemon.model.verdict import can_hold
from daemon.model.version import NO_SOURCES

_RUNNING = frozenset({CanaryPhase.PROGRESSING, CanaryPhase.WAITING_PROMOTION})
"""The phases in which Flagger takes the steps of an analysis."""
_SUSPENDABLE = _RUNNING | {CanaryPhase.INITIALIZED, CanaryPhase.WAITING, CanaryPhase.SUCCEEDED, CanaryPhase.FAILED}
"""The phases in which a freeze may suspend Flagger. It must still create the stable version of a new service, and end a
promotion."""
_GATES = frozenset({WebhookType.CONFIRM_TRAFFIC_INCREASE, WebhookType.CONFIRM_PROMOTION})
"""The webhooks with which Flagger asks Pullback before each step that gives the new version more users."""


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class RestFacts:
    """Everything that the suspension of one Flagger ``Canary`` depends on."""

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
    present = canary.current_suspension
    if is_stopped_by_freeze(facts):
        return _suspend_for_freeze(facts)
    if not is_running(canary):
        return None
    if present is not None and present.is_undone:
        return present

    if not _may_suspend(facts):
        return lift(present) if present is not None else None
    if _keeps_at_zero(facts) or _is_suspended_by_pullback(canary):
        return _suspend(facts, has_passed_start=False)
    return present


def plan_after_refusal(facts: RestFacts) -> Suspension | None:
    """The suspension to write after Flagger has asked for a higher weight at a closed gate. None if nothing changes.

    At 0%, Flagger has just run the team's webhooks when it asks.
    """
    canary = facts.canary
    present = canary.current_suspension
    can_suspend = is_running(canary) and facts.is_at_zero and _may_suspend(facts)
    if not (can_suspend and _rests_at_gate(canary)):
        return None
    if present is not None and present.switch is not None:
        return None  # Flagger is suspended already, or another client has undone that
    return _suspend(facts, has_passed_start=not _takes_first_step_itself(canary))


# -- a freeze


def is_stopped_by_freeze(facts: RestFacts) -> bool:
    """Whether a freeze needs Flagger to be suspended.

    A release that has users keeps Flagger's checks, if Flagger asks Pullback before each step.
    """
    canary = facts.canary
    freeze = canary.freeze
    if freeze is None or not freeze.holds:
        return False
    if canary.phase not in _SUSPENDABLE or canary.suspended or canary.deleting:
        return False
    if not is_running(canary):
        return True
    if _is_failing(facts):
        return False

    has_gates = _GATES.issubset(canary.webhook_types | canary.hold_webhook_types)
    return facts.is_at_zero or freeze.allows_no_users or not has_gates


def _suspend_for_freeze(facts: RestFacts) -> Suspension:
    canary = facts.canary
    has_passed_start = is_running(canary) and _has_passed_start(canary)
    return Suspension(canary.release, has_passed_start, _choose_freeze_switch(facts))


def _choose_freeze_switch(facts: RestFacts) -> Switch:
    """The field with which a freeze stops Flagger. It is ``spec.suspend``, unless there is a reason for the other one.

    With ``spec.suspend``, Flagger neither repairs its Service, nor sees a new ConfigMap behind a weight.
    """
    canary = facts.canary
    present = canary.suspension
    if present is not None and present.is_undone:
        return Switch.READY_THRESHOLD if present.switch is Switch.SUSPEND else Switch.SUSPEND

    has_config_sources = facts.workload is not None and facts.workload.config_sources != NO_SOURCES
    must_see_configs = has_config_sources and is_running(canary) and not facts.is_at_zero
    if facts.has_service_drifted or must_see_configs:
        return Switch.READY_THRESHOLD

    if present is not None and present.switch is not None:
        return present.switch
    return Switch.SUSPEND


# -- the end of a suspension


def awaits_gate(facts: RestFacts) -> bool:
    """Whether the suspension lasts only until the gate of the first weight opens."""
    return _is_suspended_by_pullback(facts.canary) and not (_keeps_at_zero(facts) or is_stopped_by_freeze(facts))


def must_wait(facts: RestFacts) -> bool:
    """Whether a suspended release stays so without an answer of its gate. A deployment can have removed that gate."""
    canary = facts.canary
    copy = canary.webhook_copy
    if copy is None or can_hold(canary) or not copy.find_lost(canary.own_webhooks):
        return False
    return facts.limit.is_paused or not copy.is_reported  # until that report, the webhooks return by themselves


def lift(suspension: Suspension) -> Suspension:
    """The suspension without its switch. Flagger then runs again, and ``has_passed_start`` stays known."""
    return Suspension(suspension.release, suspension.has_passed_start)


def find_first_weight(facts: RestFacts) -> float | None:
    """The weight from which Flagger continues without the team's webhooks. None if it must begin at 0%."""
    canary = facts.canary
    if not is_running(canary) or canary.suspended:
        return None
    may_skip_start = _has_passed_start(canary) and facts.is_template_known and not facts.is_rolled_back
    return canary.first_weight if may_skip_start else None


# -- a release at 0%


def _is_suspended_by_pullback(canary: Canary) -> bool:
    """Whether Pullback has suspended Flagger for this release, and no other client has undone that."""
    present = canary.current_suspension
    return present is not None and present.is_in_force


def _may_suspend(facts: RestFacts) -> bool:
    """Whether Pullback may suspend a running release. It must know the workload, because it sees a fix only in a
    Deployment."""
    return facts.workload is not None and not (_is_failing(facts) or facts.canary.suspended)


def _is_failing(facts: RestFacts) -> bool:
    """Whether Flagger is about to fail the release. It must run to do so."""
    canary = facts.canary
    learns_of_rollback = WebhookType.ROLLBACK in canary.webhook_types or canary.is_told_to_fail
    return canary.failure is not None or (facts.is_failure_due and learns_of_rollback)


def _keeps_at_zero(facts: RestFacts) -> bool:
    """Whether the canary is at 0%, and Pullback keeps it there for a reason that needs Flagger to be suspended."""
    canary = facts.canary
    if not facts.is_at_zero:
        return False
    if facts.is_rolled_back:
        return _has_start_webhook(canary) or not can_hold(canary)

    is_before_own_step = _takes_first_step_itself(canary) and not _has_passed_start(canary)
    if is_before_own_step and _rests_at_gate(canary) and facts.limit.obstacles:
        return True  # Flagger calls the team's webhooks with that step, so it must not try it in vain
    return _rests_for_hold(facts)


def _rests_for_hold(facts: RestFacts) -> bool:
    """Whether a hold has taken the canary's traffic, and needs Flagger to be suspended."""
    canary = facts.canary
    hold = canary.current_hold
    if hold is None or facts.limit.weight != 0:
        return False
    if not (hold.is_active and hold.takes_traffic):
        return False
    if hold.has_no_ready_pod:
        # Flagger waits for ready pods by itself, but would begin again as soon as it has them.
        return _has_start_webhook(canary) and _has_passed_start(canary)
    return True


def _rests_at_gate(canary: Canary) -> bool:
    """Whether Flagger is suspended while its first weight waits at a closed gate of Pullback.

    The wait can be long, so Flagger keeps running for a team that rolls back with a webhook of its own.
    """
    has_gate = WebhookType.CONFIRM_TRAFFIC_INCREASE in canary.webhook_types | canary.hold_webhook_types
    return has_gate and _has_start_webhook(canary) and not canary.has_team_webhook(WebhookType.ROLLBACK)


def _has_start_webhook(canary: Canary) -> bool:
    """Whether the team has a ``pre-rollout`` webhook, which Flagger repeats in each interval at 0%."""
    return canary.has_team_webhook(WebhookType.PRE_ROLLOUT)


def _takes_first_step_itself(canary: Canary) -> bool:
    """Whether Flagger must take the first step, because a gate of the team or a mirror precedes the first weight."""
    return canary.has_team_webhook(WebhookType.CONFIRM_TRAFFIC_INCREASE) or canary.has_mirror


def _has_passed_start(canary: Canary) -> bool:
    """Whether the team's webhooks have allowed the first weight of this release.

    Flagger's status keeps its last weight while the routes are at 0%, and loses it with each new version.
    """
    present = canary.current_suspension
    has_had_weight = canary.status_weight > 0 or canary.phase is CanaryPhase.WAITING_PROMOTION
    return has_had_weight or (present is not None and present.has_passed_start)


def _suspend(facts: RestFacts, *, has_passed_start: bool) -> Suspension:
    """The suspension of a release at 0%.

    ``spec.suspend`` blinds Flagger, so it is only for a release in which Pullback would see every change.
    """
    canary = facts.canary
    may_blind = _sees_every_change(facts) and not canary.declares_suspension
    switch = Switch.SUSPEND if may_blind else Switch.READY_THRESHOLD
    return Suspension(canary.release, has_passed_start or _has_passed_start(canary), switch)


def _sees_every_change(facts: RestFacts) -> bool:
    """Whether Pullback would notice each change of the release. It watches no ConfigMap, and may not read a Secret."""
    workload = facts.workload
    if workload is None:
        return False
    return workload.config_sources == NO_SOURCES and not workload.pending_rollout and facts.is_template_known
