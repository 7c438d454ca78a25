"""The causes about the setup: Flagger does not get through to Pullback, or Pullback could not stop a failing canary."""

from collections.abc import Iterator

from daemon.model.account import Advice
from daemon.model.protection import ProtectionState, State, is_expected
from daemon.oncall.accounts import advice, releases
from daemon.oncall.accounts.words import sentence
from daemon.oncall.status.policy.canary_health import HealthState
from daemon.oncall.status.policy.causes.finding import Finding, tell
from daemon.oncall.status.policy.status_facts import StatusFacts


def find_unreached_webhook(facts: StatusFacts) -> Iterator[Finding]:
    if facts.silence is None or not facts.is_running:
        return
    account = releases.describe_silence(facts.silence, facts.canary.ref)
    if facts.is_daemon_stopped:
        account = tell("The release does not advance, because no daemon answers Flagger.", Advice("Start the daemon."))
    yield Finding(HealthState.BLOCKED, account, facts.silence.since)


def find_missing_protection(facts: StatusFacts) -> Iterator[Finding]:
    canary = facts.canary
    protection = read_expected_protection(facts)
    if protection is None or protection.state is State.PROTECTED or facts.has_failed:
        return
    if canary.is_held_for_sight and protection.has_replica:
        return  # that hold is a cause of its own, and needs a person only after five minutes
    why = releases.explain_protection(protection.detail, is_known=protection.state is State.NOT_PROTECTED)
    steps = (Advice(sentence(protection.fix)),) if protection.fix else ()
    if facts.weight and facts.is_running and protection.was_protected:
        account = tell(why, *steps, advice.roll_back(canary.ref))
        yield Finding(HealthState.ACTION_REQUIRED, account, canary.analysis_started_at)
    else:
        yield Finding(None, tell(why, *steps))


def read_expected_protection(facts: StatusFacts) -> ProtectionState | None:
    """The state of the canary's protection. None if nobody relies on the protection."""
    canary = facts.canary
    never_analyses = canary.skips_analysis and canary.analysis_skipped is None
    return facts.protection if facts.is_for_pipeline or is_expected(canary) or never_analyses else None
