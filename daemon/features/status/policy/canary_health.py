"""The health of a canary in words for people on call: what happened, since when, why, and what to do next. Pure."""

import dataclasses
import datetime
import enum
import shlex
from collections.abc import Iterable, Sequence

from daemon.core.cluster.policy.revisions import is_back_at_stable
from daemon.core.correlation import missed_alerts
from daemon.core.rollback.policy import messages
from daemon.features.notices.policy.accounts import advice, alert_holds, outages, releases, rollbacks
from daemon.features.notices.policy.accounts.alerts import describe_missed
from daemon.features.notices.policy.accounts.words import sentence, without_statistics
from daemon.features.notices.policy.rollback_state import find_state
from daemon.model.account import Account
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryPhase
from daemon.model.decision import GateAnswer, Reason
from daemon.model.notice import RollbackState
from daemon.model.revision import CanaryRevision, EntryKind
from daemon.model.rollback import Rollback, RollbackPhase, Trigger
from daemon.model.verdict import VerdictState
from daemon.model.weights import FULL_PERCENT, is_same_weight
from daemon.rollouts.controllers import controller_of


class HealthState(enum.StrEnum):
    """The states, the most urgent first. ``CanaryHealth.rank`` puts canaries that affect users before the others."""

    ACTION_REQUIRED = "action-required"
    """Pullback cannot protect the users. A person must act now."""
    ROLLING_BACK = "rolling-back"
    """Pullback is setting the canary to 0%."""
    ROLLED_BACK = "rolled-back"
    """The revision failed, and the canary is at 0%."""
    BLOCKED = "blocked"
    """An alert, a hold or a failed check prevents a higher weight. The canary can still have traffic."""
    WAITING_FOR_APPROVAL = "waiting-for-approval"
    """The promotion needs the approval of a person."""
    PAUSED = "paused"
    """A person paused the canary."""
    PROGRESSING = "progressing"
    """A revision is under analysis."""
    IDLE = "idle"
    """No revision is under analysis."""


NEEDS_ATTENTION = frozenset(HealthState) - {HealthState.PROGRESSING, HealthState.IDLE}
"""States that are unhealthy, or that wait for a person."""

NO_PROBLEM = "No problem is known."
NOTHING = "Nothing."
HELD = releases.HELD
NO_ANALYSIS = "No revision is under analysis."
_AWAIT_REVERT = "Wait for the end of the revert. Until then, users can get the version that it replaces."
_MAX_FURTHER_STEPS = 2
"""Only an account of many canaries has more, and the status of each begins with its own."""
_ENDED = frozenset({CanaryPhase.FAILED, CanaryPhase.AT_ZERO})
_BEGINNINGS = {HealthState.ACTION_REQUIRED: RollbackPhase.ESCALATED, HealthState.ROLLED_BACK: RollbackPhase.ZEROED}
_RANKS = {state: rank for rank, state in enumerate(HealthState)}
_APPROVAL = frozenset({Reason.APPROVAL_MISSING, Reason.APPROVAL_EXPIRED, Reason.APPROVAL_USED,
                       Reason.APPROVAL_OF_ANOTHER_REVISION})  # fmt: skip
_BLOCKING = frozenset({Reason.CHECK_FAILED, Reason.UNKNOWN_PROFILE, Reason.WEIGHT_IS_NO_STEP, Reason.ALERT_PAUSES})


@dataclasses.dataclass(frozen=True, slots=True)
class CanaryHealth:
    """``why`` and ``next_step`` are sentences. ``command`` does the next step; empty if no command does it.

    ``why`` begins with what Pullback knows. Texts of alerts and people come after that. ``since`` is when the canary
    came into this state; None if that is unknown. ``alternative`` is a condition, and the command for the case that it
    is true.
    """

    state: HealthState
    why: str
    since: datetime.datetime | None
    next_step: str
    command: str = ""
    alternative: tuple[str, str] | None = None
    affects_users: bool = False
    """Users get a version for which an alert fires or a rollback is necessary."""
    bake_ends_at: datetime.datetime | None = None
    """Set while an idle canary is in the bake of its promotion."""
    is_promoting: bool = False
    """The analysis of a progressing canary has ended, and its revision becomes the stable version."""
    further_steps: tuple[tuple[str, str], ...] = ()
    """They follow the ``alternative``, and have its form."""

    @property
    def rank(self) -> tuple[bool, int, float]:
        """Sorts the most urgent first, and the newest first within a state."""
        is_urgent = self.affects_users or self.state in {HealthState.ACTION_REQUIRED, HealthState.ROLLING_BACK}
        return not is_urgent, _RANKS[self.state], -self.since.timestamp() if self.since is not None else 0.0


def from_account(state: HealthState, account: Account, since: datetime.datetime | None) -> CanaryHealth:
    """In the words of the page or the chat message. The account must have advice."""
    step, *others = account.advice
    cases = [(other.lead_in, other.command) for other in others if other.command]
    return CanaryHealth(
        state,
        account.story,
        since,
        step.text,
        step.command,
        alternative=cases[0] if cases else None,
        affects_users=account.affects_users,
        further_steps=tuple(cases[1 : 1 + _MAX_FURTHER_STEPS]),
    )


def evaluate(
    canary: Canary, rollback: Rollback | None, weight: float | None, gate: GateAnswer | None,
    revisions: Iterable[CanaryRevision] = (),
) -> CanaryHealth:  # fmt: skip
    """``rollback`` is the newest one of the canary's revision, and ``gate`` the answer to the next question of the
    controller. ``gate`` is only needed for a canary under analysis. ``revisions`` are those of the canary."""
    revisions = tuple(revisions)
    if is_back_at_stable(canary, revisions) and (rollback is None or rollback.is_finished):
        return CanaryHealth(HealthState.IDLE, "The workload has the stable version again.", None, NOTHING)
    found = None
    if rollback is not None and not rollback.dry_run:
        found = _rollback_health(canary, rollback, weight, revisions)
    elif rollback is not None and weight and rollback.trigger is not Trigger.MANUAL and not rollback.is_drill:
        account = rollbacks.describe(rollback, canary, rollbacks.CanaryFacts(weight))
        return from_account(HealthState.ACTION_REQUIRED, account, rollback.started_at)
    missed = next((one for record in revisions for one in missed_alerts.find_open(record, canary)), None)
    if missed is not None and missed.reason == Reason.POLICY_IGNORES and (canary.active_alert_pauses or canary.is_held):
        missed = None  # an alert that can be another cluster's must not hide what is known of this canary
    if found is None and missed is not None:
        return from_account(HealthState.ACTION_REQUIRED, describe_missed(missed, canary), missed.at)
    health = found or _failure(canary, revisions)
    health = health or _release_health(canary, weight, gate)
    return dataclasses.replace(health, since=_find_start(health, canary, rollback, gate, revisions) or health.since)


def add_rejected_webhook(health: CanaryHealth, canary: Canary, rejected_at: datetime.datetime) -> CanaryHealth:
    """The health of a canary whose webhooks Pullback rejects: its gates are open, but Flagger cannot pass them."""
    if not canary.is_under_analysis or health.state not in {HealthState.PROGRESSING, HealthState.WAITING_FOR_APPROVAL}:
        return health
    command = f"pullback hooks -n {shlex.quote(canary.ref.namespace)}"
    return CanaryHealth(
        HealthState.BLOCKED,
        "Pullback rejects the credentials of its webhooks. The weight does not rise.",
        rejected_at,
        "Replace the webhooks of the Canary with the output of this command.",
        command,
        alternative=_roll_back(canary),
    )


def describe_held_fix(canary: Canary, rollback: Rollback, weight: float | None, missing: str) -> CanaryHealth:
    """The health of a new revision while the rollback of the earlier one waits for its pods."""
    health = _rollback_health(canary, rollback, weight, ())
    if health is not None and health.state is not HealthState.ROLLED_BACK:
        return health
    return CanaryHealth(
        HealthState.BLOCKED,
        f"{missing}, so Rollback {rollback.name} keeps the new version at 0%.",
        canary.analysis_started_at,
        "Wait for the new pods. If they do not get ready, deploy a corrected version.",
        f"kubectl rollout status deployment/{shlex.quote(canary.workload)} -n {canary.workload_namespace}",
    )


def add_empty_routes(health: CanaryHealth, problems: Sequence[str]) -> CanaryHealth:
    """The health of a canary whose routes lead to no ready pod. A more urgent next step stays."""
    if not problems or health.state not in {HealthState.PROGRESSING, HealthState.IDLE}:
        return health
    step = f"These requests fail. {outages.START_PODS}"
    why = f"{problems[0]}. {health.why.removeprefix(NO_PROBLEM)}".strip()
    return dataclasses.replace(health, why=why, next_step=step, command="")


def describe_weight(canary: Canary, weight: float, rollback: Rollback | None, record: CanaryRevision | None) -> str:
    """What determines the weight. ``rollback`` is the newest one of the revision, and ``record`` the revision."""
    if rollback is not None and rollback.is_active:
        return f"Rollback {rollback.name} is active" if weight else f"kept at 0% by Rollback {rollback.name}"
    if not weight and canary.phase in _ENDED:
        if record is not None and record.finish is not None:
            return f"set by Pullback, because {canary.stable_workload} runs this version"
        is_active = rollback is not None and not (rollback.dry_run or rollback.released_by)
        if rollback is not None and is_active and rollback.timeline.zeroed_at is not None:
            if rollback.trigger is Trigger.CONTROLLER:
                return f"set by {canary.controller}, because the revision failed"
            return f"set by Pullback with Rollback {rollback.name}"
    if not weight and canary.is_held:
        return "kept at 0% by a hold"
    if canary.has_controller:
        return f"controlled by {canary.controller}"
    return f"controlled by {'the stage driver' if canary.stage_driven else 'people or a pipeline'}"


def _find_start(
    health: CanaryHealth,
    canary: Canary,
    rollback: Rollback | None,
    gate: GateAnswer | None,
    revisions: Sequence[CanaryRevision],
) -> datetime.datetime | None:
    """The time that the timeline shows for the beginning of the state."""
    alerts = [f"{one.fingerprint} True " for one in canary.active_alert_pauses]
    match health.state:
        case HealthState.ACTION_REQUIRED | HealthState.ROLLED_BACK if rollback is not None:
            phase = _BEGINNINGS[health.state]
            kind, keys = EntryKind.ROLLBACK, [f"{rollback.name} {phase}"]
        case HealthState.PAUSED:
            kind, keys = EntryKind.ACTION, ["paused"]
        case HealthState.BLOCKED if alerts:
            kind, keys = EntryKind.ALERT, alerts
        case HealthState.BLOCKED | HealthState.WAITING_FOR_APPROVAL if gate is not None:
            answers = (answer for one in revisions if one.revision == canary.revision for answer in one.gates)
            closed = (one.closed_since for one in answers if one.reason == gate.decision.reason)
            return min(filter(None, closed), default=None)
        case _:
            return None
    entries = (entry for one in revisions for entry in one.timeline if entry.kind is kind)
    prefixes, lengths = set(keys), set(map(len, keys))
    return max((one.at for one in entries if any(one.key[:length] in prefixes for length in lengths)), default=None)


def _rollback_health(
    canary: Canary, rollback: Rollback, weight: float | None, revisions: Sequence[CanaryRevision]
) -> CanaryHealth | None:
    state, timeline = find_state(rollback), rollback.timeline
    account = rollbacks.describe(rollback, canary, rollbacks.CanaryFacts(weight, revisions, is_live=True))
    if not account.advice:
        return None  # it no longer explains what users get
    if state is RollbackState.ACTION_REQUIRED:
        return from_account(HealthState.ACTION_REQUIRED, account, timeline.escalated_at or rollback.started_at)
    if state is RollbackState.IN_PROGRESS:
        return from_account(HealthState.ROLLING_BACK, account, rollback.started_at)
    return from_account(HealthState.ROLLED_BACK, account, timeline.zeroed_at)


def _failure(canary: Canary, revisions: Sequence[CanaryRevision]) -> CanaryHealth | None:
    if canary.phase is not CanaryPhase.FAILED:
        return None
    since = canary.analysis_started_at
    if canary.promotion_failed:
        return CanaryHealth(
            HealthState.ACTION_REQUIRED,
            "The promotion failed while the canary had all requests.",
            since,
            *advice.revert(canary, revisions),
        )
    if canary.is_own_abort:
        # The abort comes before the record of its rollback.
        checks = (record.detection for record in revisions if record.revision == canary.revision and record.detection)
        evidence = next((check.verdict.evidence for check in checks if check.verdict.state is VerdictState.FAILING), "")
        why = f"Pullback has aborted the release. {sentence(without_statistics(evidence))}"
        return CanaryHealth(HealthState.ROLLED_BACK, why.strip(), since, advice.DEPLOY_FIX.text)
    return CanaryHealth(
        HealthState.ROLLED_BACK,
        f"{canary.controller} ended the analysis: the revision failed.",
        since,
        advice.DEPLOY_FIX.text,
    )


def _release_health(canary: Canary, weight: float | None, gate: GateAnswer | None) -> CanaryHealth:
    alerts, is_unheard = canary.active_alert_pauses, canary.skips_gates and not canary.hold_webhook_types
    if alerts and canary.is_under_analysis:
        since = min(alert.starts_at for alert in alerts)
        return from_account(HealthState.BLOCKED, alert_holds.describe(alerts, canary, weight), since)
    if canary.paused and alert_holds.has_lost_pause(canary):
        step = "Add a pause step, and keep spec.paused out of Git. If the canary harms users, roll it back."
        command = _command("rollback", canary, "--reason REASON")
        return CanaryHealth(HealthState.ACTION_REQUIRED, alert_holds.LOST_PAUSE, None, step, command)
    if canary.paused and not is_unheard:
        person = f"Paused by {canary.paused_by or 'a person'}"
        why = f"{person}: {canary.paused_reason}" if canary.paused_reason else person
        return CanaryHealth(
            HealthState.PAUSED, sentence(why), None, "Resume it when the reason is gone.", _command("resume", canary)
        )
    if canary.phase in PRIMARY_CHANGING:
        why, step = "The revision becomes the stable version.", _AWAIT_REVERT if canary.analysis_skipped else NOTHING
        return CanaryHealth(HealthState.PROGRESSING, why, canary.analysis_started_at, step, is_promoting=True)
    if not canary.is_under_analysis and (gate is None or gate.decision.reason is not Reason.CHECK_FAILED):
        return CanaryHealth(HealthState.IDLE, NO_ANALYSIS, None, NOTHING)
    health = _analysis_health(canary, weight, gate)
    if not canary.noted_alerts:
        return health
    names = ", ".join(sorted({one.alertname for one in canary.noted_alerts}))
    note = f"{names} began before this version had requests, and does not hold it."
    return dataclasses.replace(health, why=f"{health.why.removeprefix(NO_PROBLEM)} {note}".strip())


def _analysis_health(canary: Canary, weight: float | None, gate: GateAnswer | None) -> CanaryHealth:
    since = canary.analysis_started_at
    if canary.analysis_skipped is not None:
        return CanaryHealth(
            HealthState.PROGRESSING, "A revert deploys this version, without an analysis.", since, _AWAIT_REVERT
        )
    if not controller_of(canary).traits.uses_gates:
        if canary.paused_by_other_client or (canary.progress is not None and canary.progress.awaits_person):
            step = f"{canary.controller} controls the next step, and waits for a person:"
            promote = controller_of(canary).commands(canary).promote
            return CanaryHealth(HealthState.PROGRESSING, NO_PROBLEM, since, step, promote)
        return CanaryHealth(HealthState.PROGRESSING, NO_PROBLEM, since, f"{canary.controller} controls the next step.")
    if canary.suspended and not canary.is_drill:
        return CanaryHealth(HealthState.PAUSED, "The Canary is suspended.", None, "Remove spec.suspend from it.")
    is_blocked = gate is not None and not gate.opened and gate.decision.reason in _BLOCKING
    is_manual = not canary.has_controller and not canary.stage_driven
    has_all = weight is not None and is_same_weight(weight, FULL_PERCENT)
    if not canary.has_controller and has_all and not is_blocked:
        return CanaryHealth(
            HealthState.PROGRESSING,
            "The canary has all requests.",
            since,
            *releases.make_stable(canary.ref),
        )
    if gate is not None and not gate.opened:
        reason, detail = gate.decision.reason, releases.explain_gate(gate.decision.detail)
        if reason in _APPROVAL:
            return CanaryHealth(
                HealthState.WAITING_FOR_APPROVAL,
                detail,
                None,
                *releases.approve(canary.ref),
            )
        if reason in _BLOCKING:
            return CanaryHealth(HealthState.BLOCKED, detail, None, "Correct the cause.", alternative=_roll_back(canary))
        if is_manual:
            return CanaryHealth(
                HealthState.PROGRESSING,
                detail,
                since,
                "Wait, then set the next weight.",
                _command("promote", canary, "--weight PERCENT"),
            )
        if reason is not Reason.SOAKING:
            return CanaryHealth(HealthState.PROGRESSING, detail, since, "The release waits until that changes.")
        why = f"The canary is under observation. {detail}"
        return CanaryHealth(HealthState.PROGRESSING, why, since, f"{NOTHING} The analysis continues by itself.")
    if is_manual:
        return CanaryHealth(
            HealthState.PROGRESSING,
            "No controller changes its weight.",
            since,
            "Set the next weight.",
            _command("promote", canary, "--weight PERCENT"),
        )
    return CanaryHealth(HealthState.PROGRESSING, NO_PROBLEM, since, f"{NOTHING} The analysis continues by itself.")


def began_at(rollback: Rollback) -> datetime.datetime:
    """When the alert began to fire; without an alert, when the rollback was requested."""
    return rollback.alert.starts_at if rollback.alert is not None else rollback.started_at


def describe_cause(rollback: Rollback) -> str:
    return rollbacks.describe_cause(rollback)


def _roll_back(canary: Canary) -> tuple[str, str]:
    return "If the canary harms users, roll it back:", _command("rollback", canary, "--reason REASON")


def _command(verb: str, canary: Canary, more: str = "") -> str:
    return messages.pullback_command(verb, canary.ref, more)
