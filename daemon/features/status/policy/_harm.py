"""Adds to the health of a canary that users fail, also if that neither restricts the release nor pages. Pure."""

import dataclasses

from daemon.features.notices.policy.accounts import outages
from daemon.features.status.policy.canary_health import NO_PROBLEM, NOTHING, CanaryHealth, HealthState
from daemon.model.canary import PRIMARY_CHANGING, Canary
from daemon.model.revision import CanaryRevision
from daemon.model.verdict import CanaryVerdict, VerdictState

_NOTABLE_SHARE = 0.05
_NOTABLE_FAILURES = 10
"""Fewer failures, or a smaller share, are the usual errors of many services."""
_FIND_CAUSE = "Find the cause of these failures. Begin with the dependencies of the service."


def add_harm(health: CanaryHealth, canary: Canary, record: CanaryRevision | None) -> CanaryHealth:
    """The state stays, because a release can be the way out. So does every step that asks something of a person."""
    if health.affects_users or health.state in {HealthState.ROLLING_BACK, HealthState.ROLLED_BACK}:
        return health
    is_released = canary.is_under_analysis or canary.phase in PRIMARY_CHANGING
    verdict = record.detection.verdict if is_released and record is not None and record.detection else None
    present = _describe_present_harm(verdict) if verdict is not None else ""
    harm = present or (_describe_failures(verdict, health.why) if verdict is not None else "")
    alerts = sorted({alert.alertname for alert in canary.noted_alerts})
    if not (harm or alerts):
        return health

    unnamed = (f"Pullback has not seen the alert {name} end." for name in alerts if name not in health.why)
    why = " ".join(filter(None, (harm, health.why.removeprefix(NO_PROBLEM).strip(), *unnamed)))
    step = health.next_step
    if step.startswith(NOTHING):
        step = step.replace(NOTHING, _FIND_CAUSE if harm else f"Check whether {alerts[0]} still fires, and why.")
    return dataclasses.replace(health, why=why, next_step=step, affects_users=bool(present))


def _describe_present_harm(verdict: CanaryVerdict) -> str:
    memory = verdict.memory
    if memory.outage is not None:
        return outages.describe_harm(memory.outage)
    if memory.neighbor is not None and not memory.neighbor.is_over:
        return outages.describe_harm(memory.neighbor.outage, memory.neighbor.name)
    if any(baseline.is_broken for baseline in memory.baselines):
        return "Users are affected: stable has been in trouble since before this release, which counts as a fix."
    return ""


def _describe_failures(verdict: CanaryVerdict, said: str) -> str:
    """A canary that fails as often as stable is no finding. The sums do not show whether the failures go on."""
    sums = verdict.memory.sums
    counts = (sums.stable_failed, sums.stable), (sums.canary_failed, sums.canary)
    is_notable = any(failed >= max(_NOTABLE_FAILURES, _NOTABLE_SHARE * requests) for failed, requests in counts)
    is_told = verdict.state in {VerdictState.SUSPECT, VerdictState.FAILING} and not said.startswith(NO_PROBLEM)
    if is_told or not is_notable:
        return ""
    return (
        f"In this release, {sums.stable_failed:,} of {sums.stable:,} requests have failed on stable, "
        f"and {sums.canary_failed:,} of {sums.canary:,} on the canary."
    )
