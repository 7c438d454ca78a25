"""What the detection has found about the canary, and the holds that follow from it."""

import dataclasses
from collections.abc import Iterator

from daemon.model.account import Account, Advice
from daemon.model.cause import Cause
from daemon.model.hold import OVERRULABLE
from daemon.model.limit import Restriction
from daemon.model.release_memory import OutagePhase
from daemon.model.revision import CheckRecord
from daemon.model.verdict import VerdictState
from daemon.oncall.accounts import advice, releases, sight
from daemon.oncall.accounts.words import sentence
from daemon.oncall.status.policy.canary_health import HealthState
from daemon.oncall.status.policy.causes.finding import Finding, tell
from daemon.oncall.status.policy.status_facts import StatusFacts
from daemon.traffic.controllers.kinds import controller_of
from daemon.util.parsing.text import truncate_line

_MAX_REASON_LENGTH = 120
_EXPIRING = "Nobody renews its hold, so the weight can rise."


def find_overrule(facts: StatusFacts) -> Iterator[Finding]:
    """Remarks that the detection is overruled. A finding that a person has accepted needs no action, and fails no
    pipeline."""
    overrule = facts.canary.overrule
    check = facts.detection
    is_past_bake = facts.record is not None and facts.record.promoted_at is not None and facts.bake_ends_at is None
    if overrule is None or facts.is_withdrawn or (is_past_bake and not facts.is_promoting):
        return
    reason = f" ({truncate_line(overrule.reason, _MAX_REASON_LENGTH)})" if overrule.reason else ""
    why = f"The detection is overruled for this version by {overrule.by}{reason}, until the end of its bake."
    if check is not None and facts.is_running and check.verdict.state is VerdictState.FAILING:
        yield Finding(None, tell(f"{why} It reports: {_quote(check)}.", advice.roll_back(facts.canary.ref)))
    else:
        yield Finding(None, tell(why))


def find_failing_canary(facts: StatusFacts) -> Iterator[Finding]:
    check = facts.detection if facts.canary.overrule is None else None
    if check is not None and facts.is_running and facts.weight and check.verdict.state is VerdictState.FAILING:
        why = f"The canary fails, and has {facts.weight:g}% of the requests: {_quote(check)}."
        step = advice.roll_back(facts.canary.ref, "Roll it back to protect the users.")
        yield Finding(HealthState.ACTION_REQUIRED, tell(why, step, affects_users=True), check.at)


def find_unready_canary(facts: StatusFacts) -> Iterator[Finding]:
    held = facts.limit.find(Cause.NO_READY_POD) if facts.is_running else None
    if held is None:
        return
    command = f"kubectl get pods -n {facts.canary.workload_namespace}"
    if facts.weight:
        why = f"Users are affected: {facts.weight:g}% of the requests go to the canary, and {held.detail}."
        step = Advice("Repair the pods. Pullback moves the requests only to a stable version that is ready.", command)
        yield Finding(HealthState.ACTION_REQUIRED, tell(why, step, affects_users=True), held.since)
    else:
        step = Advice(f"{releases.describe_outlook(facts.limit)} Look at its pods.", command)
        yield Finding(HealthState.BLOCKED, tell(f"The canary is at 0%: {held.detail}.", step), held.since)


def find_silent_canary(facts: StatusFacts) -> Iterator[Finding]:
    """Finds a canary that no request reaches.

    Unlike other pages, this one decides for a pipeline, because only a person ends the strike.
    """
    if facts.verdict.memory.silence:
        account = releases.describe_unreached(facts.verdict, facts.canary)
        held = read_hold(facts)
        yield Finding(HealthState.ACTION_REQUIRED, account, held.since if held else None)


def find_strike(facts: StatusFacts) -> Iterator[Finding]:
    held = read_hold(facts)
    if held is not None and held.cause is Cause.STRIKE and not facts.verdict.memory.silence:
        yield _describe_hold(held, facts)


def find_hold(facts: StatusFacts) -> Iterator[Finding]:
    held = read_hold(facts)
    if held is not None and held.cause not in {Cause.STRIKE, Cause.LOST_SIGHT} and not facts.verdict.memory.silence:
        yield _describe_hold(held, facts)


def find_lost_sight(facts: StatusFacts) -> Iterator[Finding]:
    held = read_hold(facts)
    if held is None or held.cause is not Cause.LOST_SIGHT or "lost-sight" in facts.pages:
        return
    finding = _describe_hold(held, facts)
    if facts.verdict.memory.sight.is_blind:
        account = sight.describe_loss(facts.verdict, facts.canary)
        finding = finding._replace(account=dataclasses.replace(account, users=finding.account.users))
    yield finding


def find_weaker_source(facts: StatusFacts) -> Iterator[Finding]:
    if account := sight.describe_replacement(facts.verdict.memory.sight, facts.canary.ref):
        yield Finding(None, account)


def find_unheld_suspicion(facts: StatusFacts) -> Iterator[Finding]:
    if facts.verdict.state is not VerdictState.SUSPECT or not facts.is_running or _is_restricted(facts):
        return
    canary = facts.canary
    hold = facts.canary.current_hold
    why = "" if "silent-canaries" in facts.pages else _explain(Cause.SUSPICION, "", facts)
    if hold is not None and hold.ended_by:
        why += f" {hold.ended_by} has ended the hold."
    elif not facts.limit.is_paused:
        why += f" {releases.NOT_HELD}"
    yield Finding(HealthState.PROGRESSING, tell(why, advice.roll_back(canary.ref)), canary.analysis_started_at)


def find_earlier_strike(facts: StatusFacts) -> Iterator[Finding]:
    strikes = facts.verdict.strikes
    if strikes and facts.is_running and facts.limit.find(Cause.STRIKE, Cause.RETURN) is None:
        count = "a strike" if len(strikes) == 1 else f"{len(strikes)} strikes, the last"
        # Until its hold is stored, a new strike has the evidence of the suspicion.
        evidence = "" if facts.verdict.is_struck else f": {strikes[-1].evidence}"
        yield Finding(None, tell(sentence(f"it has had {count} at {strikes[-1].at:%H:%M:%SZ}{evidence}")))


def find_doubt(facts: StatusFacts) -> Iterator[Finding]:
    """Remarks on a finding that holds the release no longer, or not yet."""
    verdict = facts.verdict
    if not facts.is_running or verdict.state in {VerdictState.SUSPECT, VerdictState.FAILING} or _is_restricted(facts):
        return
    if verdict.is_lasting:
        why = f"the detection reports, without a hold: {verdict.evidence}"
        yield Finding(None, tell(sentence(why)))
    elif verdict.awaits_evidence:
        yield Finding(None, tell("The detection needs more requests for a decision."))


def read_hold(facts: StatusFacts) -> Restriction | None:
    """The restriction by which the detection holds the release, or None if none has an effect.

    Without its annotation, a hold only closes the gates, and a Rollout has none.
    """
    has_effect = facts.canary.current_hold is not None or facts.canary.has_gates
    return facts.limit.find(*OVERRULABLE) if facts.is_running and has_effect else None


def _is_restricted(facts: StatusFacts) -> bool:
    return read_hold(facts) is not None or facts.limit.find(Cause.NO_READY_POD) is not None


def _describe_hold(held: Restriction, facts: StatusFacts) -> Finding:
    canary = facts.canary
    why = _explain(held.cause, held.detail, facts)
    if facts.weight and not controller_of(canary).can_stop(canary):
        account = Account("", releases.NOT_HELD, why, (advice.roll_back(canary.ref),))
        return Finding(HealthState.ACTION_REQUIRED, account, held.since)
    if held.cause is Cause.STRIKE and not facts.weight:
        effect = ""
    elif facts.protection is not None and not facts.protection.has_replica and not canary.has_gates:
        effect = _EXPIRING
    else:
        effect = releases.HELD
    steps = releases.advise_on_hold(canary.ref, releases.describe_outlook(facts.limit))
    return Finding(HealthState.BLOCKED, Account("", effect, why, steps), held.since)


def _explain(cause: Cause, stored_evidence: str, facts: StatusFacts) -> str:
    """Says why the detection restricts the release. Empty if an outage is the reason, which is a cause of its own."""
    outage = facts.verdict.memory.outage
    neighbor = facts.verdict.memory.neighbor
    if outage is not None and outage.phase is OutagePhase.CUT:
        return ""
    is_own_outage = outage is not None and (outage.phase is OutagePhase.HELD or outage.needs_person)
    if cause is Cause.SUSPICION and (is_own_outage or (neighbor is not None and not neighbor.is_over)):
        return ""
    check = facts.detection if facts.verdict.state is VerdictState.SUSPECT else None
    return releases.explain_hold(facts.canary, cause, _quote(check) if check is not None else stored_evidence)


def _quote(check: CheckRecord) -> str:
    return f"{check.verdict.evidence} (as of {check.at:%H:%M:%SZ})"
