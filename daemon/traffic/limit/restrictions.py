"""The restriction that each feature states. ``traffic_limit`` combines them into the limit of a canary.

- Each feature has one function, which yields nothing if the feature does not restrict the canary.
- All restrictions follow from stored objects, so every replica and command agrees.
- A restriction without a ``max_weight`` keeps the weight at which it began.
- A restriction with ``max_weight=FULL_PERCENT`` lowers no weight. It only closes gates or opt-in rules.
"""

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
"""For each cause of a hold, the words that complete the sentence "The release continues"."""
_BEFORE_PODS = frozenset({CanaryPhase.FAILED, CanaryPhase.WAITING, CanaryPhase.PROGRESSING})
"""The phases of Flagger in which a deployment can open opt-in rules before the canary has a ready pod."""
_STUCK_ENDS = "when its pods answer again, and is rolled back if they become and stay unready"
"""When the release continues after a strike for stuck pods."""
_KEPT_STRIKE_ENDS = (
    "after a minute, if the service is well. It keeps its weight, because stable has too few ready pods for more"
    " requests. More harm rolls it back"
)
"""When the release continues after a strike that moves no requests."""


@dataclasses.dataclass(frozen=True, slots=True)
class LimitFacts:
    """Everything that the restrictions of one canary depend on."""

    canary: Canary
    weight: float | None = None
    rollback: str | None = None
    """The name of the active rollback."""
    profile: GateProfile | None = None
    record: CanaryRevision | None = None
    """The record of the canary's pod template."""
    stable: Workload | None = None
    """The stable workload, with only those ready pods that its routes reach."""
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
    """The restrictions of all features."""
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
    """The restrictions of a person: the pause of this canary, and the freeze of its namespace."""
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
    """How a version has got more users than its freeze allows (invariant 33). Empty if none has.

    Without a router, the share of the pods also changes when stable scales or loses a pod. So a canary that was frozen
    at 20% may then have up to 40%.
    """
    canary = facts.canary
    freeze = canary.freeze
    if freeze is None:
        return ""
    if freeze.is_stable_replaced:
        return "another version has become stable"

    has_pods = facts.workload is None or facts.workload.can_serve
    if not (freeze.holds and freeze.waits and has_pods) or freeze.share is None:
        return ""

    weight = facts.weight or 0.0
    tolerated_weight = freeze.share.weight * (1 if canary.has_router else 2)
    if exceeds(weight, tolerated_weight):
        return f"the canary has {weight:g}%, and had {freeze.share.weight:g}% when the freeze began"

    if canary.has_controller and not freeze.allows_no_users:
        return ""  # a controller moves its rules, and gives them all one weight
    raised = [name for name, percent in facts.rules.items() if exceeds(percent, freeze.share.rules.get(name, 0.0))]
    return f"{raised[0]} gives the canary more users than when the freeze began" if raised else ""


def _of_alerts(facts: LimitFacts) -> Iterator[Restriction]:
    """The restriction of the alerts that pause the release.

    An alert that has outlived its rollback undoes no weight of a pipeline: a person can have found it wrong.
    """
    canary = facts.canary
    alerts = canary.active_alert_pauses
    if not alerts:
        return

    names = ", ".join(f"{alert.alertname} since {alert.starts_at:%H:%M:%SZ}" for alert in alerts)
    is_about_revision = any(alert.revision == canary.revision for alert in alerts)
    keeps_weight = is_about_revision or not canary.is_by_pipeline
    yield Restriction(
        Cause.ALERT,
        canary.release,
        f"waiting for alerts to end: {names}",
        "when the alert ends",
        max_weight=None if keeps_weight else FULL_PERCENT,
        since=min(alert.starts_at for alert in alerts),
    )


def _of_hold(facts: LimitFacts) -> Iterator[Restriction]:
    """The restriction of the hold that the detection has stored on the canary."""
    canary = facts.canary
    hold = canary.hold
    if hold is None:
        return

    cause = Cause.NO_READY_POD if hold.has_no_ready_pod else hold.cause
    if cause is Cause.STRIKE and hold.keeps_weight:
        ends = _STUCK_ENDS if hold.has_stuck_pods else _KEPT_STRIKE_ENDS
        yield Restriction(cause, hold.release, hold.evidence, ends, since=hold.since)
        return

    if cause is Cause.STRIKE and canary.strikes_at_first_step:
        max_weight = canary.first_weight
        # Without the requests of a header or mirror rule, the Rollout's own check would see no harm, and pass.
        closes_opt_in = canary.progress is None or not canary.progress.has_checks_left
    else:
        max_weight = 0.0 if hold.takes_traffic else hold.limit
        closes_opt_in = hold.takes_traffic

    is_limited_return = cause is Cause.RETURN and hold.limit is not None
    yield Restriction(
        cause,
        hold.release,
        hold.evidence,
        _STUCK_ENDS if hold.has_stuck_pods else _HOLD_ENDS[cause],
        max_weight=max_weight,
        closes_opt_in=closes_opt_in,
        closes_gates=not is_limited_return,
        since=hold.since,
    )


def _of_verdict(facts: LimitFacts) -> Iterator[Restriction]:
    """The restriction of a suspicion whose hold is not stored yet.

    The gates do not wait for the annotation of the hold, because the API server can refuse that write.
    """
    if facts.suspicion and facts.canary.current_hold is None:
        ends = _HOLD_ENDS[Cause.SUSPICION]
        yield Restriction(Cause.SUSPICION, facts.canary.release, facts.suspicion, ends, max_weight=FULL_PERCENT)


def _of_probes(facts: LimitFacts) -> Iterator[Restriction]:
    """The restriction with which the first users wait for the probes.

    It only closes the gates. A weight that a pipeline sets without asking ends the probes, and stays.
    """
    if facts.probe_wait:
        ends = "when the probes end, or is rolled back if they keep failing"
        yield Restriction(Cause.PENDING_CHECK, facts.canary.release, facts.probe_wait, ends, max_weight=FULL_PERCENT)


def _of_checks(facts: LimitFacts) -> Iterator[Restriction]:
    """The restrictions of the checks in the canary's profile."""
    canary = facts.canary
    profile = facts.profile
    if profile is None:
        return

    is_analysed = canary.phase in {CanaryPhase.PROGRESSING, CanaryPhase.WAITING_PROMOTION}
    flagger_asks = asks_for_checks(canary) and is_analysed
    has_ended = facts.record is not None and facts.record.is_ended
    if flagger_asks and facts.is_template_replaced:
        yield from _of_next_commit(facts, profile)
    elif flagger_asks or not has_ended:  # at the start of a retry, the record has still ended
        yield from _of_first_checks(facts, profile)
        yield from _of_success_criteria(facts, profile)


def _of_next_commit(facts: LimitFacts, profile: GateProfile) -> Iterator[Restriction]:
    """The restriction of a version that is deployed during a release, and that Flagger has not noticed yet.

    Its pods would get the weight of that release until Flagger's next interval, which sets 0% too. If the commit brings
    the stable version back, Flagger starts no analysis, and that version needs no checks.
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


def _of_first_checks(facts: LimitFacts, profile: GateProfile) -> Iterator[Restriction]:
    """A restriction for each check before the first request that has failed, or has not passed yet.

    Opt-in rules reach a revision as soon as it has pods, so they stay closed until its first checks have passed.
    """
    canary = facts.canary
    record = facts.record
    failed = find_failed_first_checks(record) if record is not None else set()
    has_closed_opt_in = record is not None and not all(rule.is_weights for rule in record.closed_rules)
    closes_opt_in = not facts.weight or has_closed_opt_in
    runs_checks = not canary.has_controller or (asks_for_checks(canary) and not facts.weight)

    for name in find_unpassed(canary, profile, record):
        if name in failed and asks_for_checks(canary) and not canary.weight_steps:
            # Without the webhook pre-rollout, Flagger has begun an A/B test before the result.
            yield _of_failed_check(canary, name, max_weight=0.0, closes_opt_in=True)
        elif name in failed:
            yield _of_failed_check(canary, name, closes_opt_in=closes_opt_in)
        elif closes_opt_in and runs_checks and facts.is_new_version:
            yield _of_pending_check(canary, name)


def _of_success_criteria(facts: LimitFacts, profile: GateProfile) -> Iterator[Restriction]:
    """A restriction for each success criterion whose latest result is a failure, while the canary has a weight."""
    checks = facts.record.checks if facts.record is not None else ()
    decided = (check for check in checks if check.gate != DETECTION_GATE and check.state is not CheckState.UNDECIDED)
    latest = {check.name: check for check in sorted(decided, key=lambda check: check.at)}
    for name in profile.rollout:
        has_failed = name in latest and latest[name].state is CheckState.FAILED
        if has_failed and facts.weight:
            yield _of_failed_check(facts.canary, name)


def _of_failed_check(
    canary: Canary, name: str, *, max_weight: float | None = None, closes_opt_in: bool = False
) -> Restriction:
    return Restriction(
        cause=Cause.FAILED_CHECK,
        release=canary.release,
        detail=f"the check {name} has failed",
        ends="when the check passes",
        max_weight=max_weight,
        closes_opt_in=closes_opt_in,
        closes_gates=False,
    )


def _of_pending_check(canary: Canary, name: str) -> Restriction:
    return Restriction(
        cause=Cause.PENDING_CHECK,
        release=canary.release,
        detail=f"the check {name} has not passed yet",
        ends="when the check passes",
        max_weight=FULL_PERCENT,
        closes_opt_in=True,
        closes_gates=False,
    )


def asks_for_checks(canary: Canary) -> bool:
    """Whether Flagger has gates, and calls Pullback in each interval of an analysis, which runs the first checks."""
    regular = {WebhookType.ROLLBACK, WebhookType.PRE_ROLLOUT}
    if canary.weight_steps:
        regular.add(WebhookType.CONFIRM_TRAFFIC_INCREASE)
    return not (canary.skips_gates or canary.webhook_types.isdisjoint(regular))


def find_unpassed(canary: Canary, profile: GateProfile, record: CanaryRevision | None) -> list[str]:
    """The names of the checks that the revision must still pass before its first request.

    Without a controller, gates that have opened are enough. Flagger's ``pre-rollout`` also opens for checks without a
    result, so its answer proves nothing.
    """
    if record is None:
        return list(profile.first_checks)
    if find_acceptance(record) is not None and not canary.has_controller:
        return []

    # An undo has served before. Only the checks of its new pods can stop it (invariant 15).
    names = profile.pre_rollout if record.milestones.is_undo and canary.has_controller else profile.first_checks
    passed = {check.name for check in record.checks if check.state is CheckState.PASSED}
    return [name for name in names if name not in passed]


def find_failed_first_checks(record: CanaryRevision) -> set[str]:
    """The names of the checks that have failed at a gate before the first weight."""
    return {
        check.name for check in record.checks if check.state is CheckState.FAILED and check.gate in ACCEPTANCE_GATES
    }


def find_acceptance(record: CanaryRevision) -> datetime.datetime | None:
    """When the gates before the first weight had all opened. None if one of them is not open."""
    opened_at = [gate.at for gate in map(record.gate, ACCEPTANCE_GATES) if gate is not None and gate.opened]
    return max(opened_at) if len(opened_at) == len(ACCEPTANCE_GATES) else None


def _of_stage(facts: LimitFacts) -> Iterator[Restriction]:
    """The restriction of a profile with ``enforce``: no other client may raise the weight of the stage driver."""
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
    """The restriction that closes opt-in rules from a promotion until the next revision has pods.

    The canary's pods end with the promotion, so a rule that still names the canary would lead to no pods.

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
        return
    if not canary.webhook_types:
        return

    is_reached_after_promotion = canary.phase is CanaryPhase.SUCCEEDED and facts.is_reached
    skips_analysis = canary.skips_analysis or canary.analysis_skipped is not None
    is_reached_before_pods = facts.is_reached and canary.phase in _BEFORE_PODS and not facts.weight
    if canary.phase is CanaryPhase.FINALISING or is_reached_after_promotion:
        yield restrict("stable runs this version", max_weight=FULL_PERCENT)
    elif canary.is_under_analysis and skips_analysis:
        yield restrict("Flagger promotes this version without an analysis", max_weight=FULL_PERCENT)
    elif is_reached_before_pods:
        yield restrict("the canary has no ready pod", ends="when a pod is ready", max_weight=FULL_PERCENT)
