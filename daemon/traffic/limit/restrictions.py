"""The restriction that each feature states. All follow from stored objects, so every replica and command agrees."""

import dataclasses
import datetime
import functools
from collections.abc import Iterator, Mapping

from daemon.model.canary import Canary, CanaryPhase, Workload
from daemon.model.cause import Cause
from daemon.model.gate import ACCEPTANCE_GATES, CheckState, GateProfile, WebhookType
from daemon.model.limit import Restriction
from daemon.model.revision import DETECTION_GATE, CanaryRevision
from daemon.model.weights import FULL_PERCENT, exceeds

_HOLD_ENDS = {
    Cause.NO_READY_POD: "when a pod is ready, and is rolled back if the pods stay unready",
    Cause.STRIKE: "from its first step after a minute, if the service is well. More harm rolls it back",
    Cause.SUSPICION: "by itself, or is rolled back if the canary harms users",
    Cause.LOST_SIGHT: "when Pullback can read the canary again",
    Cause.FEW_REQUESTS: "after more requests, or after five minutes at this weight",
    Cause.NO_SAMPLE: "when Pullback has read its requests, or after two minutes",
    Cause.RETURN: "after a minute without harm",
}
_BEFORE_PODS = frozenset({CanaryPhase.FAILED, CanaryPhase.WAITING, CanaryPhase.PROGRESSING})
_STUCK_ENDS = "when its pods answer again, and is rolled back if they become and stay unready"
_KEPT_STRIKE_ENDS = (
    "after a minute, if the service is well. It keeps its weight, because stable has too few ready pods for more"
    " requests. More harm rolls it back"
)


@dataclasses.dataclass(frozen=True, slots=True)
class LimitFacts:
    canary: Canary
    weight: float | None = None
    rollback: str | None = None
    """The name of the active rollback."""
    profile: GateProfile | None = None
    record: CanaryRevision | None = None
    """That of the canary's pod template."""
    stable: Workload | None = None
    """With only those ready pods that its routes reach."""
    is_new_version: bool = False
    is_finishing: bool = False
    """Without a controller: the stable Deployment takes over the revision."""
    dry_run: bool = False
    is_finished: bool = False
    """Without a controller: the stable Deployment has taken over the revision, and Pullback ends the release."""
    is_reached: bool = False
    """A route sends requests to the canary, although it is promoted or has no ready pod."""
    suspicion: str = ""
    """The evidence of a stored verdict that calls for a hold."""
    workload: Workload | None = dataclasses.field(default=None, kw_only=True)
    is_template_replaced: bool = dataclasses.field(default=False, kw_only=True)
    """The controller still names the revision before the workload's pod template."""
    rules: Mapping[str, float] = dataclasses.field(default=frozendict(), kw_only=True)
    """In a freeze: the percentage of each rule that leads to the canary."""
    probe_wait: str = dataclasses.field(default="", kw_only=True)
    """Why the first users wait for the probes."""


def state_all(facts: LimitFacts) -> Iterator[Restriction]:
    for state in (_of_rollback, _of_person, _of_alerts, _of_hold, _of_verdict, _of_checks, _of_stage, _of_promotion):
        yield from state(facts)
    yield from _of_probes(facts)


def _of_rollback(facts: LimitFacts) -> Iterator[Restriction]:
    if facts.rollback is not None:
        detail = f"Rollback {facts.rollback} of revision {facts.canary.revision} is active"
        yield Restriction(
            cause=Cause.ROLLBACK,
            release=facts.canary.release,
            detail=detail,
            ends="with a fix",
            max_weight=0.0,
            closes_opt_in=True,
        )


def _of_person(facts: LimitFacts) -> Iterator[Restriction]:
    canary = facts.canary
    if canary.paused:
        person = canary.paused_by or "a person (annotation pullback.dev/paused)"
        reason = f": {canary.paused_reason}" if canary.paused_reason else ""
        yield Restriction(Cause.PERSON, canary.release, f"paused by {person}{reason}", "when a person resumes it")
    if (freeze := canary.freeze) is not None and freeze.holds:
        yield Restriction(
            Cause.PERSON,
            canary.release,
            str(freeze),
            "when a person resumes it",
            max_weight=0.0 if freeze.allows_no_users else None,
            closes_opt_in=freeze.allows_no_users,
            share=freeze.share,
        )


def describe_freeze_breach(facts: LimitFacts) -> str:
    """Invariant 33. Without a router, the share of the pods also changes when stable scales or loses a pod."""
    canary = facts.canary
    freeze = facts.canary.freeze
    weight = facts.weight or 0.0
    if freeze is None:
        return ""
    if freeze.is_stable_replaced:
        return "another version has become stable"
    has_pods = facts.workload is None or facts.workload.can_serve
    if not (freeze.holds and freeze.waits and has_pods) or freeze.share is None:
        return ""
    if exceeds(weight, freeze.share.weight * (1 if canary.has_router else 2)):
        return f"the canary has {weight:g}%, and had {freeze.share.weight:g}% when the freeze began"
    # A controller moves its rules, and gives them all one weight.
    is_compared = freeze.allows_no_users or not canary.has_controller
    raised = [name for name, percent in facts.rules.items() if exceeds(percent, freeze.share.rules.get(name, 0.0))]
    return f"{raised[0]} gives the canary more users than when the freeze began" if raised and is_compared else ""


def _of_alerts(facts: LimitFacts) -> Iterator[Restriction]:
    """An alert that has outlived its rollback undoes no weight of a pipeline: a person can have found it wrong."""
    canary = facts.canary
    alerts = facts.canary.active_alert_pauses
    if not alerts:
        return
    names = ", ".join(f"{one.alertname} since {one.starts_at:%H:%M:%SZ}" for one in alerts)
    is_own = any(one.revision == canary.revision for one in alerts)
    yield Restriction(
        Cause.ALERT,
        canary.release,
        f"waiting for alerts to end: {names}",
        "when the alert ends",
        max_weight=None if is_own or not canary.is_by_pipeline else FULL_PERCENT,
        since=min(one.starts_at for one in alerts),
    )


def _of_hold(facts: LimitFacts) -> Iterator[Restriction]:
    hold = facts.canary.hold
    if hold is None:
        return
    cause = Cause.NO_READY_POD if hold.has_no_ready_pod else hold.cause
    own_ends = _STUCK_ENDS if hold.has_stuck_pods else ""
    if cause is Cause.STRIKE and hold.keeps_weight:
        yield Restriction(cause, hold.release, hold.evidence, own_ends or _KEPT_STRIKE_ENDS, since=hold.since)
        return
    max_weight = 0.0 if hold.takes_traffic else hold.limit
    closes_opt_in = hold.takes_traffic
    if cause is Cause.STRIKE and facts.canary.strikes_at_first_step:
        max_weight = facts.canary.first_weight
        # Without the requests of a header or mirror rule, the Rollout's own check would see no harm, and pass.
        closes_opt_in = facts.canary.progress is None or not facts.canary.progress.has_checks_left
    yield Restriction(
        cause,
        hold.release,
        hold.evidence,
        own_ends or _HOLD_ENDS[cause],
        max_weight=max_weight,
        closes_opt_in=closes_opt_in,
        closes_gates=cause is not Cause.RETURN or hold.limit is None,
        since=hold.since,
    )


def _of_verdict(facts: LimitFacts) -> Iterator[Restriction]:
    """The gates do not wait for the annotation of the hold, because the API server can refuse that write."""
    if facts.suspicion and facts.canary.current_hold is None:
        ends = _HOLD_ENDS[Cause.SUSPICION]
        yield Restriction(Cause.SUSPICION, facts.canary.release, facts.suspicion, ends, max_weight=FULL_PERCENT)


def _of_probes(facts: LimitFacts) -> Iterator[Restriction]:
    """It only closes the gates. A weight that a pipeline sets without asking ends the probes, and stays."""
    if facts.probe_wait:
        ends = "when the probes end, or is rolled back if they keep failing"
        yield Restriction(Cause.PENDING_CHECK, facts.canary.release, facts.probe_wait, ends, max_weight=FULL_PERCENT)


def _of_checks(facts: LimitFacts) -> Iterator[Restriction]:
    canary = facts.canary
    profile = facts.profile
    record = facts.record
    if profile is None:
        return
    if asks_for_checks(canary) and canary.phase in {CanaryPhase.PROGRESSING, CanaryPhase.WAITING_PROMOTION}:
        # At the start of a retry, the record has still ended.
        state = _of_next_commit if facts.is_template_replaced else _of_results
        yield from state(facts, profile)
    elif record is None or not record.is_ended:
        yield from _of_results(facts, profile)


def _of_next_commit(facts: LimitFacts, profile: GateProfile) -> Iterator[Restriction]:
    """The pods of a commit during a release would get its weight until Flagger's next interval, which sets 0% too.

    If the commit brings the stable version back, Flagger starts no analysis, and that version needs no checks.
    """
    canary = facts.canary
    workload = facts.workload
    stable = facts.stable
    is_stable_version = workload is not None and stable is not None and workload.has_version_of(stable)
    if profile.first_checks and not is_stable_version:
        detail = "a new version is deployed, and has not passed its checks yet"
        yield Restriction(
            cause=Cause.PENDING_CHECK,
            release=canary.release,
            detail=detail,
            ends="when they pass",
            max_weight=0.0,
            closes_opt_in=True,
        )


def _of_results(facts: LimitFacts, profile: GateProfile) -> Iterator[Restriction]:
    """Opt-in rules reach a revision as soon as it has pods, so they stay closed until its first checks have passed."""
    canary = facts.canary
    record = facts.record
    checks, failed = (record.checks, find_failed_first_checks(record)) if record is not None else ((), set())
    restrict = functools.partial(Restriction, release=canary.release, ends="when the check passes", closes_gates=False)
    closes = not facts.weight or (record is not None and not all(copy.is_weights for copy in record.closed_rules))
    runs_checks = not canary.has_controller or (asks_for_checks(canary) and not facts.weight)
    for name in find_unpassed(canary, profile, record):
        if name in failed and asks_for_checks(canary) and not canary.weight_steps:
            # Without the webhook pre-rollout, Flagger has begun an A/B test before the result.
            yield restrict(
                Cause.FAILED_CHECK, detail=f"the check {name} has failed", max_weight=0.0, closes_opt_in=True
            )
        elif name in failed:
            yield restrict(Cause.FAILED_CHECK, detail=f"the check {name} has failed", closes_opt_in=closes)
        elif closes and runs_checks and facts.is_new_version:
            detail = f"the check {name} has not passed yet"
            yield restrict(Cause.PENDING_CHECK, detail=detail, max_weight=FULL_PERCENT, closes_opt_in=True)
    decided = (one for one in checks if one.gate != DETECTION_GATE and one.state is not CheckState.UNDECIDED)
    latest = {one.name: one for one in sorted(decided, key=lambda one: one.at)}
    for check in filter(None, map(latest.get, profile.rollout)):
        if check.state is CheckState.FAILED and facts.weight:
            yield restrict(Cause.FAILED_CHECK, detail=f"the check {check.name} has failed")


def asks_for_checks(canary: Canary) -> bool:
    """Whether Flagger has gates, and calls Pullback in each interval of an analysis, which runs the first checks."""
    regular = {WebhookType.ROLLBACK, WebhookType.PRE_ROLLOUT}
    if canary.weight_steps:
        regular.add(WebhookType.CONFIRM_TRAFFIC_INCREASE)
    return not (canary.skips_gates or canary.webhook_types.isdisjoint(regular))


def find_unpassed(canary: Canary, profile: GateProfile, record: CanaryRevision | None) -> list[str]:
    """Flagger's ``pre-rollout`` also opens for checks without a result, so its answer proves nothing."""
    if record is None:
        return list(profile.first_checks)
    if find_acceptance(record) is not None and not canary.has_controller:
        return []
    # An undo has served before. Only the checks of its new pods can stop it (invariant 15).
    names = profile.pre_rollout if record.milestones.is_undo and canary.has_controller else profile.first_checks
    passed = {one.name for one in record.checks if one.state is CheckState.PASSED}
    return [name for name in names if name not in passed]


def find_failed_first_checks(record: CanaryRevision) -> set[str]:
    return {
        check.name for check in record.checks if check.state is CheckState.FAILED and check.gate in ACCEPTANCE_GATES
    }


def find_acceptance(record: CanaryRevision) -> datetime.datetime | None:
    """When the gates before the first weight had all opened."""
    opened = [one.at for one in map(record.gate, ACCEPTANCE_GATES) if one is not None and one.opened]
    return max(opened) if len(opened) == len(ACCEPTANCE_GATES) else None


def _of_stage(facts: LimitFacts) -> Iterator[Restriction]:
    canary = facts.canary
    is_enforced = canary.stage_driven and facts.profile is not None and facts.profile.enforce
    if is_enforced and canary.revision and not canary.is_way_back:
        detail = "the profile enforces its soak times and its approval"
        yield Restriction(
            cause=Cause.STAGE,
            release=canary.release,
            detail=detail,
            ends="when its gate opens",
            max_weight=canary.reached_stage,
            closes_gates=False,
        )


def _of_promotion(facts: LimitFacts) -> Iterator[Restriction]:
    """The canary's pods end with the promotion, so a rule that still names the canary would lead to no pods.

    Flagger leaves the opt-in rules of other route objects as they are. If it skips the analysis, as in a revert, it
    removes the pods without the phase ``Finalising``. The next deployment opens those rules before it has pods.
    """
    canary = facts.canary
    restrict = functools.partial(
        Restriction,
        Cause.PROMOTED,
        canary.release,
        ends="with the next revision",
        closes_opt_in=True,
        closes_gates=False,
    )
    if facts.is_finished:
        yield restrict("stable runs this version", max_weight=0.0)
    elif not canary.webhook_types:
        return
    elif canary.phase is CanaryPhase.FINALISING or (canary.phase is CanaryPhase.SUCCEEDED and facts.is_reached):
        yield restrict("stable runs this version", max_weight=FULL_PERCENT)
    elif canary.is_under_analysis and (canary.skips_analysis or canary.analysis_skipped is not None):
        yield restrict("Flagger promotes this version without an analysis", max_weight=FULL_PERCENT)
    elif facts.is_reached and canary.phase in _BEFORE_PODS and not facts.weight:
        yield restrict("the canary has no ready pod", ends="when a pod is ready", max_weight=FULL_PERCENT)
