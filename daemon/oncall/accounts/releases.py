"""The accounts of a release without a rollback: what holds it, what it waits for, and how it ends."""

import datetime
from collections.abc import Sequence

from daemon.model.account import Account, Advice
from daemon.model.annotations import INTENDED_CHANGE
from daemon.model.canary import Canary, CanaryRef
from daemon.model.cause import Cause
from daemon.model.decision import Decision, Reason
from daemon.model.limit import TrafficLimit
from daemon.model.revision import CanaryRevision, GateRecord
from daemon.model.verdict import CanaryVerdict, VerdictState, can_hold
from daemon.model.webhook_silence import WebhookSilence
from daemon.oncall.accounts import advice, words
from daemon.rollback.policy.messages import pullback_command
from daemon.util.parsing.formats import describe_duration

HELD = "The weight is held."
NOT_HELD = "Nothing holds the weight."


def describe_outlook(limit: TrafficLimit, subject: str = "The release") -> str:
    """Says when the release continues, in view of all its restrictions. Empty if none stops it."""
    if not limit.obstacles:
        return ""
    first = limit.obstacles[0]
    conditions = dict.fromkeys(obstacle.ends for obstacle in limit.obstacles if obstacle.cause.traits.is_unbounded)
    if conditions and any(obstacle.cause is not first.cause for obstacle in limit.obstacles):
        return f"{subject} continues at the earliest {', and '.join(conditions)}."
    return f"{subject} continues {first.ends}."


def describe_share(record: CanaryRevision) -> str:
    """Says which share of the requests the canary has. Empty if no weight is recorded."""
    return f"The canary has {record.weights[-1].weight:g}% of the requests." if record.weights else ""


def describe_end(title: str) -> Account:
    """The account for the notice that closes an incident."""
    return Account(title, "", "Pullback closes this incident.")


# -- findings of the detection


def explain_hold(canary: Canary, cause: Cause, evidence: str) -> str:
    why = f"{cause.traits.headline}: {evidence}."
    steps = canary.progress.steps if canary.progress is not None else ()
    if cause is Cause.STRIKE and any(step.duration for step in steps):
        return f"{why} The Rollout repeats its timed pauses, so the release takes longer."
    return why


def advise_on_hold(ref: CanaryRef, outlook: str) -> tuple[Advice, Advice]:
    """The two steps for a hold: roll back, and resume. ``outlook`` says how the hold ends without a person."""
    return (
        advice.roll_back(ref, f"{outlook} You can also roll it back now."),
        Advice("If this is expected, let the release continue.", pullback_command("resume", ref)),
    )


def describe_strike(verdict: CanaryVerdict, canary: Canary) -> Account:
    title = "has another strike" if len(verdict.strikes) > 1 else "has harmed users: first strike"
    # The hold of a Rollout says which strike it gets, and can be stored after the verdict.
    is_decided = canary.progress is None or (
        canary.current_hold is not None and canary.current_hold.cause is Cause.STRIKE
    )
    if is_decided and canary.strikes_at_first_step:
        users = "The canary goes back to its first step, where some users still get it."
    elif is_decided and can_hold(canary):
        users = "The canary loses its traffic for a while, and then starts again."
    else:
        users = "The strike limits the traffic of the canary for a while."
    roll_back, _ = advise_on_hold(canary.ref, "Wait. Pullback rolls it back if the harm lasts or comes back.")
    intend = Advice(f"If an endpoint is meant to refuse or to be slow, name it in the annotation {INTENDED_CHANGE}.")
    steps = (roll_back,) if canary.intended_changes else (roll_back, intend)
    return Account(f"{canary.ref} {title}", users, explain_hold(canary, Cause.STRIKE, verdict.evidence), steps)


def describe_stuck_pods(verdict: CanaryVerdict, canary: Canary) -> Account:
    outlook = "Wait. It continues if its pods answer again, and is rolled back if they become and stay unready."
    return Account(
        f"{canary.ref}: the canary does not answer",
        "Its requests wait or time out. A strike limits its traffic while that lasts.",
        explain_hold(canary, Cause.STRIKE, verdict.evidence),
        advise_on_hold(canary.ref, outlook)[:1],
    )


def describe_unreached(verdict: CanaryVerdict, canary: Canary) -> Account:
    """The account of a canary that no request reaches. Its strike lasts until a person decides."""
    users = "The canary loses its traffic until you decide."
    if canary.strikes_at_first_step or not can_hold(canary):
        users = "Users can be affected: the canary keeps a part of its weight, and answers no request."
    elif canary.is_struck_by_delay:
        users = "The canary has no traffic now, but gets its first weight back within progressDeadlineSeconds."
    return Account(
        f"{canary.ref}: no request reaches the canary, and its release waits for you",
        users,
        f"Either the callers cannot reach it, or they all address stable's own Service: {verdict.memory.silence}.",
        (
            advice.roll_back(
                canary.ref, "Look for 503 at the callers. If they have failed, roll it back.", "unreachable"
            ),
            Advice("If they address stable, resume the release.", pullback_command("resume", canary.ref)),
        ),
    )


def describe_suspicion(verdict: CanaryVerdict, record: CanaryRevision, canary: Canary) -> Account:
    roll_back, resume = advise_on_hold(canary.ref, "Wait. Pullback decides without a person.")
    is_held = can_hold(canary)
    can_resume = is_held and canary.is_held and not verdict.has_no_ready_pod
    state, effect = ("its weight is held", HELD) if is_held else ("nothing holds its weight", NOT_HELD)
    return Account(
        f"{canary.ref} may harm users, and {state}",
        f"{describe_share(record)} {effect}",
        explain_hold(canary, Cause.SUSPICION, verdict.evidence),
        (roll_back, resume) if can_resume else (roll_back,),
    )


def describe_doubt(verdict: CanaryVerdict, record: CanaryRevision, canary: Canary, limit: TrafficLimit) -> Account:
    """The account of a finding that no longer holds the release."""
    if verdict.is_unjudged:
        doubt = "cannot be judged"
    else:
        # Without a healthy verdict, the cause can also be that Pullback cannot read the canary.
        doubt = "differs from stable" if verdict.state is VerdictState.HEALTHY else "may harm users"
    # This verdict ends the hold of a suspicion, whose annotation is removed a moment later.
    obstacles = limit.obstacles
    others = tuple(obstacle for obstacle in obstacles if obstacle.cause not in {Cause.SUSPICION, Cause.NO_SAMPLE})
    outlook = describe_outlook(TrafficLimit(others), "It")
    return Account(
        f"{canary.ref} {doubt}, and its release {'waits' if outlook else 'continues'}",
        describe_share(record),
        f"{words.split_evidence(verdict.evidence)} {outlook}".strip(),
        (advice.roll_back(canary.ref),),
    )


# -- the setup


def explain_protection(detail: str, *, is_known: bool) -> str:
    return f"{'Not protected' if is_known else 'Protection unknown'}: {detail}."


def describe_lost_protection(record: CanaryRevision, why: str, fix: str) -> Account:
    roll_back = advice.roll_back(record.canary, reason="unprotected")
    steps = (Advice(words.sentence(fix)), roll_back) if fix else (roll_back,)
    return Account(f"{record.canary} gets traffic without protection", describe_share(record), why, steps)


def describe_silence(silence: WebhookSilence, ref: CanaryRef) -> Account:
    title = f"{ref}: Flagger does not reach Pullback"
    step = Advice(f"{silence.remedy} This command checks the setup.", "pullback doctor")
    return Account(title, "The release does not advance.", f"{silence.problem}.", (step,))


def describe_needed_commit(ref: CanaryRef, note: str) -> Account:
    return Account(
        f"{ref}: the revert needs a commit",
        "Git still has the reverted version, so users can get it again.",
        words.sentence(note),
        (Advice("Commit the last good version."),),
    )


def describe_skipped_stage(ref: CanaryRef, note: str) -> Account:
    return Account(
        f"{ref}: a deployment has tried to skip a stage",
        "The canary keeps the weight of its stage.",
        words.sentence(note),
        (Advice("Remove the higher weight from the manifest or the pipeline."),),
    )


# -- gates


def explain_missing_approval(answer: Decision | GateRecord) -> str:
    """Says why a release counts as not approved.

    An approval stays on the canary after its release. To the next release, it is the same as none.
    """
    is_left_over = answer.reason in {Reason.APPROVAL_OF_ANOTHER_REVISION, Reason.APPROVAL_USED}
    return "This release is not approved yet." if is_left_over else words.sentence(answer.plain_detail)


def approve(ref: CanaryRef) -> Advice:
    return Advice("Approve the promotion to 100%.", pullback_command("approve", ref, "--reason reviewed"))


def describe_approval_request(record: CanaryRevision, gate: GateRecord) -> Account:
    why = f"The promotion of {words.name_version(record)} waits. {explain_missing_approval(gate)}"
    return Account(f"{record.canary} waits for an approval", describe_share(record), why, (approve(record.canary),))


def describe_ended_request(record: CanaryRevision, gate: GateRecord) -> Account:
    if gate.opened:
        return Account(f"{record.canary} was approved", "", words.sentence(gate.plain_detail))
    why = f"The release of {words.name_version(record)} has ended without an approval."
    return Account(f"{record.canary} needs no approval any more", "", why)


def describe_closed_gate(record: CanaryRevision, gate: GateRecord, seconds: float) -> Account:
    why = words.sentence(gate.plain_detail)
    return Account(
        f"{record.canary} has waited at {gate.hook} for {describe_duration(seconds)}",
        describe_share(record),
        f"The release of {words.name_version(record)} waits. {why}",
        (Advice("See what lets it continue.", pullback_command("status", record.canary)),),
    )


# -- the end of a release


def make_stable(ref: CanaryRef) -> Advice:
    return Advice("Finish the release.", pullback_command("finish", ref))


def describe_full_weight(record: CanaryRevision, version: str, *, has_passed: bool, is_skipped: bool) -> Account:
    ref = record.canary
    users = f"{version} gets all requests since {record.weights[-1].since:%H:%M:%SZ}."
    if is_skipped:
        return Account(
            f"{ref} was set to 100% without its stages",
            users,
            "Another client has set this weight, and the promotion gate has not opened.",
            (advice.roll_back(ref, "If that was a mistake, roll it back.", "skipped-stages"),),
        )
    title = "has passed all stages" if has_passed else "has all requests"
    return Account(f"{ref} {title}", users, "It is not the stable version yet.", (make_stable(ref),))


def describe_promotion(
    ref: CanaryRef, new: str, old: str, at: datetime.datetime, *, is_revert: bool, can_revert: bool, command: str
) -> Account:
    replaced = f"It replaces {old}." if old else ""
    return Account(
        f"{ref} was {'reverted' if is_revert else 'promoted'} to {words.shorten_version(new)}",
        f"{new} is the stable version since {at:%H:%M:%SZ}.",
        replaced,
        (Advice("If it harms users, revert it.", command or pullback_command("revert", ref)),) if can_revert else (),
    )


def add_open_page(promotion: Account) -> Account:
    why = "Pullback has paged for this version, and has not seen that trouble end."
    title = f"{promotion.title}, and its alarm is still open"
    return Account(title, promotion.story, why, promotion.advice, is_warning=True)


def add_missing_approval(promotion: Account) -> Account:
    why = "A deployment has put this unapproved version into stable."
    title = f"{promotion.title.removesuffix(' without a verdict')} without an approval"  # the story still says that
    return Account(title, promotion.story, why, promotion.advice)


def describe_held_promotion(
    record: CanaryRevision, canary: Canary, revisions: Sequence[CanaryRevision], note: str
) -> Account:
    return Account(
        f"{canary.ref} was promoted although it was held",
        f"Users get {words.name_version(record)}.",
        words.sentence(note),
        (advice.revert(canary, revisions, "If this version harms users"),),
    )
