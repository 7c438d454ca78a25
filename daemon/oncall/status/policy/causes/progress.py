"""Tells how a release goes on if no cause stops it.

- The account always has at least one step, even if that is to do nothing.
- Its story is empty if the release simply runs.
- If the release brings the last good version back, the first step is to skip the remaining ones.
"""

from collections.abc import Iterator

from daemon.cluster.policy.revert_targets import find_restored
from daemon.model.account import Account, Advice
from daemon.model.canary import Canary, CanaryPhase
from daemon.model.decision import Reason
from daemon.model.protection import State
from daemon.model.stable_update import count_earlier_pods
from daemon.model.weights import FULL_PERCENT, is_same_weight
from daemon.oncall.accounts import releases
from daemon.oncall.accounts.words import sentence
from daemon.oncall.status.policy import harm
from daemon.oncall.status.policy.canary_health import NO_ANALYSIS, NOTHING
from daemon.oncall.status.policy.causes.finding import tell
from daemon.oncall.status.policy.causes.setup import read_expected_protection
from daemon.oncall.status.policy.status_facts import StatusFacts
from daemon.rollback.policy.messages import pullback_command, revert_command
from daemon.traffic.controllers.kinds import controller_of

_AWAIT_REVERT = Advice("Wait for the end of the revert. Until then, users can get the version that it replaces.")
"""The step while a revert is under way."""
_KEEP_REVERT = Advice("Make sure that Git or the Helm values have this version too, or a fix.")
"""The step in the bake after a revert, because the next deployment can undo it."""
_CONTINUES = Advice(f"{NOTHING} The analysis continues by itself.")
"""The step while the analysis needs no person."""
_NOTHING = Advice(NOTHING)
"""The step if there is nothing to do."""
_UNREACHED = "Users first reach this version at its promotion, because their Service selects only the stable pods."
"""The story of a release whose canary pods get no requests of users."""


def describe(facts: StatusFacts) -> Account:
    """Returns the account of what the release does now, and of what a person can do next."""
    if facts.is_switched_off:
        return tell("The service is scaled to 0.", _NOTHING)
    if facts.is_withdrawn:
        return tell("The workload has the stable version again.", _NOTHING)
    if facts.is_promoting:
        step = _AWAIT_REVERT if is_revert(facts) else _NOTHING
        return tell("The revision becomes the stable version.", step)
    if facts.bake_ends_at is not None and count_earlier_pods(facts.canary, facts.stable):
        why = f"{facts.canary.stable_workload} still has pods of the previous version."
        return tell(why, Advice("Wait until they are replaced. Until then, users can get that version."))
    if not facts.is_running:
        return _describe_idle(facts)

    account = _add_obstacle(facts, _describe_analysis(facts))
    return _offer_to_skip_undo(facts, account)


def _add_obstacle(facts: StatusFacts, account: Account) -> Account:
    """Replaces the steps of the account with a wait, if the traffic limit has an obstacle without its own status."""
    unreported = (obstacle for obstacle in facts.limit.obstacles if not obstacle.cause.traits.has_own_status)
    obstacle = next(unreported, None)
    if obstacle is None:
        return account
    why = account.why or sentence(obstacle.cause.traits.headline)
    return tell(why, Advice(f"Wait, because {obstacle.detail}. {releases.describe_outlook(facts.limit)}"))


def _offer_to_skip_undo(facts: StatusFacts, account: Account) -> Account:
    """Puts the command that skips the remaining steps first, if the release is an undo that still has such steps."""
    canary = facts.canary
    if not canary.is_way_back or canary.analysis_skipped is not None or awaits_finish(facts):
        return account
    condition = "To end the harm sooner" if harm.describe(facts) else "If stable harms users"
    skip = Advice(f"{condition}, skip the remaining steps.", revert_command(canary, find_restored(canary)))
    return tell(f"This release brings the last good version back. {account.why}".strip(), skip, *account.advice)


def list_assurances(facts: StatusFacts) -> Iterator[str]:
    """Yields sentences about what watches the release."""
    analysis = facts.canary.analysis
    protection = read_expected_protection(facts)
    if facts.is_running and analysis is not None and not analysis.has_failures:
        yield sentence(analysis.text)
    if protection is not None and protection.state is State.PROTECTED:
        yield sentence(protection.headline)


def awaits_finish(facts: StatusFacts) -> bool:
    """Whether a canary without a controller has all requests, so that its version only needs to become stable."""
    return not facts.canary.has_controller and is_same_weight(facts.weight or 0.0, FULL_PERCENT)


def starts_again(canary: Canary, weight: float | None) -> bool:
    """Whether a release has lost its traffic while it awaited its promotion. Flagger keeps the phase then."""
    return canary.phase is CanaryPhase.WAITING_PROMOTION and weight == 0 and bool(canary.weight_steps)


def is_revert(facts: StatusFacts) -> bool:
    """Whether a revert has skipped the analysis of this release.

    ``promote --full`` skips the analysis too, but leaves no revert in the workload.
    """
    return facts.canary.analysis_skipped is not None and (facts.workload is None or facts.workload.revert is not None)


def _describe_idle(facts: StatusFacts) -> Account:
    """Describes a service without a running release: a revert that has not begun, a bake, or nothing."""
    workload = facts.workload
    if workload is not None and workload.is_reverting(facts.canary.revision):
        return tell(f"A revert waits for the next pass of {facts.canary.controller}.", _AWAIT_REVERT)
    is_reverted = facts.bake_ends_at is not None and workload is not None and workload.revert
    return tell(_describe_bake(facts) or NO_ANALYSIS, _KEEP_REVERT if is_reverted else _NOTHING)


def _describe_analysis(facts: StatusFacts) -> Account:
    """Describes the next step of a running release."""
    canary = facts.canary
    if is_revert(facts):
        return tell("A revert deploys this version, without an analysis.", _AWAIT_REVERT)
    if canary.analysis_skipped is not None:
        return tell("A person has skipped the remaining steps.", Advice("Wait for the promotion."))
    if awaits_finish(facts):
        return tell("The canary has all requests.", releases.make_stable(canary.ref))
    if starts_again(canary, facts.weight):
        first_weight = canary.weight_steps[0]
        step = f"Wait. At its next interval, {canary.controller} starts the release again at {first_weight:g}%."
        return tell("The canary is back at 0%, so it must pass its steps again before the promotion.", Advice(step))
    if controller_of(canary).traits.uses_gates:
        return _describe_next_gate(facts)
    return _describe_step_of_controller(canary)


def _describe_step_of_controller(canary: Canary) -> Account:
    """Describes the next step of a controller that does not ask the gates of Pullback."""
    why = _UNREACHED if canary.has_unreached_pods else ""
    awaits_person = canary.paused_by_other_client or (canary.progress is not None and canary.progress.awaits_person)
    if awaits_person:
        step = f"{canary.controller} controls the next step, and waits for a person:"
        return tell(why, Advice(step, controller_of(canary).commands(canary).promote))
    return tell(why, Advice(f"{canary.controller} controls the next step."))


def _describe_next_gate(facts: StatusFacts) -> Account:
    """Describes the next step of a release whose increases the gates of Pullback decide."""
    canary = facts.canary
    refusal = facts.refusal
    if canary.is_by_pipeline:
        promote = pullback_command("promote", canary.ref, "--weight PERCENT")
        if refusal is None:
            return tell("No controller changes its weight.", Advice("Set the next weight.", promote))
        return tell(sentence(refusal.plain_detail), Advice("Wait, then set the next weight.", promote))

    if refusal is None:
        return tell("", _CONTINUES)
    detail = sentence(refusal.plain_detail)
    if refusal.reason is Reason.SOAKING and not facts.is_daemon_stopped:
        return tell(f"The canary is under observation. {detail}", _CONTINUES)
    return tell(detail, Advice("The release waits until that changes."))


def _describe_bake(facts: StatusFacts) -> str:
    """Says until when the promoted version is in its bake, and what watches it. Empty outside a bake."""
    if facts.bake_ends_at is None:
        return ""

    end = f"{facts.bake_ends_at:%Y-%m-%d %H:%M:%SZ}"
    if facts.is_daemon_stopped:
        bake = f"Its bake lasts until {end}, but no daemon watches it."
    elif facts.last_verdict.memory.baselines and facts.canary.overrule is None:
        bake = f"Pullback watches it until {end}."
    else:
        bake = f"Its bake lasts until {end}. Pullback does not compare its requests, so only an alert shows errors."

    is_undo = facts.record is not None and facts.record.milestones.is_undo
    return f"The {'restored' if is_undo else 'new'} version has all requests. {bake}"
