"""The causes for a release that waits for a person or for a check."""

import datetime
from collections.abc import Iterator

from daemon.cluster.policy.standstill import Obstacle, awaits_release
from daemon.model.account import Advice
from daemon.model.cause import Cause
from daemon.model.decision import Reason
from daemon.model.revision import EntryKind
from daemon.oncall.accounts import advice, alert_holds, releases
from daemon.oncall.accounts.words import sentence
from daemon.oncall.notices.policy import broken_freeze
from daemon.oncall.status.policy import freezes
from daemon.oncall.status.policy.canary_health import HealthState
from daemon.oncall.status.policy.causes.finding import Finding, tell
from daemon.oncall.status.policy.causes.progress import awaits_finish
from daemon.oncall.status.policy.status_facts import StatusFacts
from daemon.rollback.policy.messages import pullback_command
from daemon.traffic.controllers.kinds import controller_of

_APPROVAL = frozenset(
    {Reason.APPROVAL_MISSING, Reason.APPROVAL_EXPIRED, Reason.APPROVAL_USED, Reason.APPROVAL_OF_ANOTHER_REVISION}
)
_BLOCKING = frozenset({Reason.CHECK_FAILED, Reason.UNKNOWN_PROFILE, Reason.WEIGHT_IS_NO_STEP})


def find_pause(facts: StatusFacts) -> Iterator[Finding]:
    canary = facts.canary
    freeze = facts.canary.freeze
    if freeze is not None and facts.limit.freeze_breach:
        # The release is not paused, whatever people have asked for. Without a record, no page tells that.
        if "broken-freeze" not in facts.pages:
            account = broken_freeze.describe(canary, freeze, facts.revisions, facts.limit.freeze_breach)
            yield Finding(HealthState.ACTION_REQUIRED, account, decides_pipeline=False)
        return

    if canary.paused:
        person = f"Paused by {canary.paused_by or 'a person'}"
        why = sentence(f"{person}: {canary.paused_reason}" if canary.paused_reason else person)
        yield from _tell_pause(facts, why, "Resume it when the reason is gone.")

    if freeze is None:
        return
    if not freeze.holds:
        yield Finding(None, tell(f"A freeze holds later versions, but {freezes.describe_passage(canary)}."))
    elif freeze.waits:
        step = Advice("If this release is a fix, let it through.", pullback_command("resume", canary.ref))
        since = facts.find_entry_time(EntryKind.ACTION, ["paused"])
        yield Finding(HealthState.PAUSED, tell(sentence(str(freeze)), step), since)
    else:
        # A freeze covers many services that have no release. They need no attention.
        yield Finding(None, tell(sentence(f"its next release is {freeze}")))


def _tell_pause(facts: StatusFacts, why: str, resume: str) -> Iterator[Finding]:
    canary = facts.canary
    if facts.is_given_up:
        yield Finding(None, tell(why))
    elif alert_holds.has_lost_pause(canary):
        step = advice.roll_back(canary.ref, f"Add a pause step, and keep spec.paused out of Git. {advice.IF_HARMFUL}")
        yield Finding(HealthState.ACTION_REQUIRED, tell(f"{alert_holds.LOST_PAUSE} {why}", step))
    elif canary.skips_gates and not canary.hold_webhook_types:
        yield Finding(None, tell(f"Flagger asks no gate, so the pause has no effect. {why}"))
    else:
        step = Advice(resume, pullback_command("resume", canary.ref))
        yield Finding(HealthState.PAUSED, tell(why, step), facts.find_entry_time(EntryKind.ACTION, ["paused"]))


def find_suspension(facts: StatusFacts) -> Iterator[Finding]:
    canary = facts.canary
    if not canary.suspended or canary.is_drill or not controller_of(canary).traits.uses_gates:
        return
    if facts.is_running or awaits_release(canary, facts.workload, facts.stable, facts.revisions):
        yield Finding(HealthState.PAUSED, tell("The Canary is suspended.", Advice("Remove spec.suspend from it.")))


def find_closed_gate(facts: StatusFacts) -> Iterator[Finding]:
    if facts.gate is not None and _read_refusal(facts) in _BLOCKING:
        why = sentence(facts.gate.decision.plain_detail)
        account = tell(why, Advice("Correct the cause."), advice.roll_back(facts.canary.ref))
        yield Finding(HealthState.BLOCKED, account, _find_closing_time(facts))


def find_failed_check(facts: StatusFacts) -> Iterator[Finding]:
    """Finds a failed check that the gate does not name. A gate gives only its first reason, such as a soak time or a
    hold."""
    failed = facts.limit.find(Cause.FAILED_CHECK) if facts.is_running else None
    if failed is not None and _read_refusal(facts) is not Reason.CHECK_FAILED:
        account = tell(sentence(failed.detail), Advice(f"Wait. {releases.describe_outlook(facts.limit)}"))
        yield Finding(HealthState.PROGRESSING, account, facts.canary.analysis_started_at)


def find_missing_approval(facts: StatusFacts) -> Iterator[Finding]:
    if facts.gate is not None and _read_refusal(facts) in _APPROVAL and not awaits_finish(facts):
        why = releases.explain_missing_approval(facts.gate.decision)
        account = tell(why, releases.approve(facts.canary.ref))
        yield Finding(HealthState.WAITING_FOR_APPROVAL, account, _find_closing_time(facts))


def find_failing_analysis(facts: StatusFacts) -> Iterator[Finding]:
    canary = facts.canary
    if facts.standstill is not None and facts.standstill.obstacle is Obstacle.INCONCLUSIVE:
        return  # its account has the result
    if facts.is_running and canary.analysis is not None and canary.analysis.has_failures:
        step = f"Find out why the checks of {canary.controller} fail. See the events of the {canary.object_kind.kind}."
        yield Finding(None, tell(sentence(canary.analysis.text), Advice(step)))


def _read_refusal(facts: StatusFacts) -> Reason | None:
    """Why the next gate is closed. None if it is open, or if nobody will ask it."""
    canary = facts.canary
    refusal = facts.refusal
    if refusal is None or facts.is_given_up or facts.is_promoting:
        return None
    is_asked = canary.analysis_skipped is None and (canary.is_drill or not canary.suspended)
    # Without a controller, the first checks run before the analysis.
    is_due = facts.is_running or refusal.reason is Reason.CHECK_FAILED
    return refusal.reason if is_asked and is_due else None


def _find_closing_time(facts: StatusFacts) -> datetime.datetime | None:
    reason = _read_refusal(facts)
    records = (record for record in facts.revisions if record.revision == facts.canary.revision)
    times = (answer.closed_since for record in records for answer in record.gates if answer.reason == reason)
    return min(filter(None, times), default=None)
