"""Adds the protection of a canary to its health."""

import dataclasses

from daemon.features.notices.policy.accounts import releases
from daemon.features.notices.policy.accounts.words import sentence
from daemon.features.status.policy.canary_health import (
    HELD,
    NO_PROBLEM,
    CanaryHealth,
    HealthState,
    _roll_back,
)
from daemon.model import _protection
from daemon.model._protection import ProtectionState, State
from daemon.model.canary import Canary

_EXPIRING = "Nobody renews its hold, so the weight can rise."


def add_protection(
    health: CanaryHealth, canary: Canary, weight: float | None, found: ProtectionState, *, is_expected: bool = False
) -> CanaryHealth:
    """More urgent states stay as they are. ``is_expected``: also if nobody has asked for its protection."""
    if found.detail == _protection.NO_REPLICA and not canary.has_gates:
        health = dataclasses.replace(health, why=health.why.replace(HELD, _EXPIRING))
    is_expected = is_expected or _protection.is_expected(canary)
    is_relevant = is_expected or (canary.skips_analysis and canary.analysis_skipped is None)
    is_exposed = bool(weight) and canary.is_under_analysis and found.was_protected and not found.signals
    outranks_hold = is_exposed and canary.is_held and health.state is HealthState.BLOCKED
    if not is_relevant or not (outranks_hold or health.state in {HealthState.PROGRESSING, HealthState.IDLE}):
        return health
    if found.state is State.PROTECTED:
        return dataclasses.replace(health, why=f"{health.why} {sentence(found.headline)}")
    problem = releases.explain_protection(found.detail, is_known=found.state is State.NOT_PROTECTED)
    why, step = f"{problem} {health.why.removeprefix(NO_PROBLEM)}".strip(), sentence(found.fix)
    if is_exposed:
        return CanaryHealth(HealthState.ACTION_REQUIRED, why, health.since, step, alternative=_roll_back(canary))
    return dataclasses.replace(
        health, why=why, next_step=health.next_step if health.command else step or health.next_step
    )
