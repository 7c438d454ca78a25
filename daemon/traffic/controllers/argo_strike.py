"""Takes a Rollout to 0% for a strike, and back, without an abort.

- Argo Rollouts gives 0% to a canary without an *available* pod.
- A ready pod is available after ``spec.minReadySeconds``, the *ready delay*.
- So a delay above the age of the canary's pods takes their requests, and they keep running.
- The delay would also hold back the pods of a fix. So it is as short as possible, and ends with the strike or the run.
- The delay runs out by itself, a minute after its last renewal.
- No check of the team may run at 0% or after it. Pullback cannot tell what a query or a Job makes of missing requests.
- If the weight does not follow, the strike only returns to the first step. Pullback takes no turns with another client.
"""

import datetime

from daemon.model.canary import Canary
from daemon.model.cause import Cause
from daemon.model.hold import Hold
from daemon.model.limit import TrafficLimit
from daemon.traffic.controllers import hold_step

_LEASE_SECONDS = 60
"""How far the delay exceeds the age of the release. That time outlasts a change of the leader."""
_RENEWAL_SECONDS = 15
"""How much of the lease passes before Pullback renews the delay."""
_EFFECT_TIME = datetime.timedelta(seconds=10)
"""How long a new strike waits for the weight 0. Argo Rollouts usually needs a second to write it."""


def can_begin(canary: Canary, now: datetime.datetime) -> bool:
    """Whether a new strike can take the canary to 0%. Argo Rollouts writes that only while stable has all its pods."""
    stable = canary.own_stable_workload
    has_capacity = stable is not None and stable.ready_replicas >= stable.replicas
    return has_capacity and _is_suitable(canary, now, seconds=_LEASE_SECONDS)


def can_go_on(canary: Canary, hold: Hold, weight: float, now: datetime.datetime) -> bool:
    """Whether a strike that has begun at 0% can keep the canary there."""
    has_effect = bool(hold_step.read_progress(canary).ready_delay) and not weight
    awaits_effect = now - hold.since < _EFFECT_TIME
    return (has_effect or awaits_effect) and _is_suitable(canary, now, seconds=0)


def plan_ready_delay(canary: Canary, limit: TrafficLimit, now: datetime.datetime) -> int | None:
    """The ready delay to write, in seconds. 0 gives the field back, and None leaves it.

    A release that is 100 seconds old gets a delay of 160. That stays until the release is 115 seconds old, and then
    becomes 175.
    """
    progress = hold_step.read_progress(canary)
    if not (_needs_delay(canary, limit) and _is_suitable(canary, now, seconds=0)):
        return 0 if progress.ready_delay else None

    wanted = min(_find_age(canary, now) + _LEASE_SECONDS, progress.max_ready_delay)
    is_current = 0 <= wanted - progress.ready_delay < _RENEWAL_SECONDS
    return None if is_current else wanted


def _needs_delay(canary: Canary, limit: TrafficLimit) -> bool:
    """Whether a strike keeps the canary at 0% with a ready delay, or a pause that has outlasted such a strike."""
    if canary.is_struck_by_delay and limit.find(Cause.STRIKE, Cause.NO_READY_POD) is not None:
        return True

    # A pause lets no weight rise, also not from 0%.
    has_delay = bool(hold_step.read_progress(canary).ready_delay)
    return limit.is_paused and has_delay and canary.current_held_at is not None


def has_outlived_strike(canary: Canary) -> bool:
    """Whether a canary under a rollback has a delay that it no longer needs. Until the abort, that keeps it at 0%."""
    is_stopped = canary.abort_requested or canary.current_held_at is None
    return bool(hold_step.read_progress(canary).ready_delay) and is_stopped


def _is_suitable(canary: Canary, now: datetime.datetime, *, seconds: int) -> bool:
    """Whether the canary can wait at 0% for so many more ``seconds``, and return unharmed."""
    if not _follows_steps(canary) or not canary.has_router or canary.dynamic_stable_scale:
        return False

    progress = hold_step.read_progress(canary)
    step = hold_step.find(canary, restarts=True)
    # In any other step, the Rollout waits for available pods, and its progress deadline runs.
    waits_in_pause = step <= progress.index and step < len(progress.steps) and progress.steps[step].is_pause
    if not waits_in_pause:
        return False

    has_checks_left = progress.has_background_analysis or any(later.check for later in progress.steps[step:])
    # At 0%, Argo Rollouts deletes its header and mirror rules, and writes them only in their own step.
    has_opt_in_rules = any(other.opens_route for other in progress.steps)
    if has_checks_left or has_opt_in_rules:
        return False

    needed_delay = _find_age(canary, now) + seconds
    return needed_delay < progress.max_ready_delay


def _follows_steps(canary: Canary) -> bool:
    """Whether a release runs, and the Rollout takes its steps one after the other."""
    progress = hold_step.read_progress(canary)
    is_running = canary.is_under_analysis and not canary.abort_requested and canary.analysis_started_at is not None
    skips_steps = progress.skips_steps or canary.is_in_rollback_window
    return is_running and bool(progress.steps) and not skips_steps


def _find_age(canary: Canary, now: datetime.datetime) -> int:
    """The seconds since the start of the release. None of its pods has been ready for longer."""
    return max(0, int((now - (canary.analysis_started_at or now)).total_seconds()))
