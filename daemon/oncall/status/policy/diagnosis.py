"""Ranks the causes that concern a canary, for ``pullback status``, ``pullback wait`` and the dashboard. Pure.

The most urgent cause gives the state and the next steps. ``why`` names every cause, in the order of their urgency.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence

from daemon.model.account import Advice
from daemon.model.rollback import Trigger
from daemon.oncall.status.policy.canary_health import NEEDS_ATTENTION, NO_PROBLEM, CanaryHealth, HealthState
from daemon.oncall.status.policy.causes import (
    alerts,
    configuration,
    controller,
    detection,
    failures,
    gates,
    pods,
    progress,
    service,
    setup,
)
from daemon.oncall.status.policy.causes.finding import Finding
from daemon.oncall.status.policy.status_facts import StatusFacts

_UNTOLD_HARM = "older-trouble"
CAUSES: Mapping[str, Callable[[StatusFacts], Iterator[Finding]]] = {
    "undone-revert": failures.find_undone_revert,
    "left-configuration": configuration.find_leftover,
    "after-rollback": service.find_harm_after_rollback,
    "running-revert": failures.find_running_revert,
    "rollback": failures.find_rollback,
    "dry-run": failures.find_dry_run,
    "failure": failures.find_failure,
    "invalid-spec": controller.find_invalid_spec,
    "stuck-release": pods.find_stuck_release,
    "held-fix": failures.find_held_fix,
    "failing-canary": detection.find_failing_canary,
    "unready-canary": detection.find_unready_canary,
    "page": service.find_page,
    "page-of-neighbor": service.find_page_of_neighbor,
    "silent-canary": detection.find_silent_canary,
    "outage": service.find_outage,
    "failing-neighbor": service.find_failing_neighbor,
    _UNTOLD_HARM: service.find_untold_harm,
    "missed-alert": alerts.find_missed_alert,
    "strike": detection.find_strike,
    "alert-hold": alerts.find_alert_hold,
    "lost-sight": detection.find_lost_sight,
    "hold": detection.find_hold,
    "unreached-webhook": setup.find_unreached_webhook,
    "closed-gate": gates.find_closed_gate,
    "standstill": controller.find_standstill,
    "missing-approval": gates.find_missing_approval,
    "pause": gates.find_pause,
    "suspension": gates.find_suspension,
    "empty-route": service.find_empty_route,
    "left-out-alert": alerts.find_left_out_alert,
    "unheld-suspicion": detection.find_unheld_suspicion,
    "failed-check": gates.find_failed_check,
    "overruled": detection.find_overrule,
    "common-failures": service.find_common_failures,
    "failing-analysis": gates.find_failing_analysis,
    "older-alert": alerts.find_older_alert,
    "missing-protection": setup.find_missing_protection,
    "weaker-source": detection.find_weaker_source,
    "earlier-strike": detection.find_earlier_strike,
    "doubt": detection.find_doubt,
    "recovery": failures.find_recovery,
    "starting-pods": pods.find_starting_pods,
    "refused-copy": configuration.find_refused_copy,
}
"""The function that finds each cause, by the name that ``status -o json`` shows.

Of two causes with the same state, the earlier one is more urgent.
"""

_ABOUT_STABLE = frozenset({"left-configuration", "after-rollback", "running-revert", "rollback", "outage"})
"""The causes that can tell of harm to stable.

If one of them says that users are affected, it tells of the same harm as ``_UNTOLD_HARM``, and knows more.
"""
_RANKS = {state: rank for rank, state in enumerate((*HealthState, None))}
_MAX_FURTHER_STEPS = 2
"""The most steps that follow the alternative.

Only an account of many canaries has more, and the status of each begins with its own.
"""


def diagnose(facts: StatusFacts) -> CanaryHealth:
    named = [(name, finding) for name, find in CAUSES.items() for finding in find(facts)]
    if any(finding.account.affects_users and name in _ABOUT_STABLE for name, finding in named):
        named = [(name, finding) for name, finding in named if name != _UNTOLD_HARM]
    named.sort(key=lambda pair: _rank(pair[1]))
    findings = [finding for _, finding in named]
    causes = tuple((name, finding.account.story) for name, finding in named if finding.account.story)

    deciding = (finding for finding in findings if finding.decides_pipeline or not facts.is_for_pipeline)
    lead = next((finding for finding in deciding if finding.state is not None), None)
    state = (lead.state if lead is not None else None) or facts.usual_state
    usual = progress.describe(facts)
    course = ""
    if state not in NEEDS_ATTENTION:
        course = _join(usual.story or ("" if findings else NO_PROBLEM), *progress.list_assurances(facts))

    if lead is not None:
        since = lead.since
        (step, *others) = lead.account.advice
    else:
        since = facts.canary.analysis_started_at if state is HealthState.PROGRESSING else None
        step, *others = _choose_advice(usual.advice, findings)
    cases = [(other.lead_in, other.command) for other in others if other.command]

    # A pipeline fails if one cause both needs a person and affects users. Two causes do not add up to that.
    counted = (finding for finding in findings if finding is lead or not facts.is_for_pipeline)
    return CanaryHealth(
        state=state,
        why=_join(*(story for _, story in causes), course),
        since=since,
        next_step=step.text,
        command=step.command,
        alternative=cases[0] if cases else None,
        further_steps=tuple(cases[1 : 1 + _MAX_FURTHER_STEPS]),
        affects_users=any(finding.account.affects_users for finding in counted),
        bake_ends_at=facts.bake_ends_at if state is HealthState.IDLE and not facts.is_withdrawn else None,
        is_promoting=facts.is_promoting and state is HealthState.PROGRESSING,
        causes=causes,
        course=course,
        quotes=_list_quotes(facts),
    )


def _list_quotes(facts: StatusFacts) -> tuple[str, ...]:
    canary = facts.canary
    requests = canary.freeze.requests if canary.freeze is not None else ()
    quotes = [canary.paused_reason, *(request.reason for request in requests)]
    if facts.rollback is not None and facts.rollback.trigger is Trigger.MANUAL:
        quotes.append(facts.rollback.reason)
    return tuple(filter(None, quotes))


def _rank(finding: Finding) -> tuple[int, bool]:
    """The key that sorts findings by their state, with remarks last.

    Known harm to users comes before other emergencies, and before every hold.
    """
    is_harm = finding.account.affects_users and finding.state in {HealthState.ACTION_REQUIRED, None}
    state = HealthState.BLOCKED if is_harm and finding.state is None else finding.state
    return _RANKS[state], not is_harm


def _choose_advice(usual: Sequence[Advice], remarks: Sequence[Finding]) -> Sequence[Advice]:
    """Chooses the advice if no cause gives a state.

    A remark replaces the ``usual`` step, unless the release waits for a person to run its command.
    """
    if usual[0].command:
        return usual
    return next((remark.account.advice for remark in remarks if remark.account.advice), usual)


def _join(*sentences: str) -> str:
    return " ".join(filter(None, sentences))
