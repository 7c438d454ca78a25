"""Keeps a Rollout within its limit.

The Rollout waits in one of its own pause steps, where Argo Rollouts still scales stable and starts a fix. A later start
time prolongs that pause. Only a Rollout without such a step gets ``spec.paused``, and never while it must scale.
"""

import dataclasses
import datetime

from daemon.model.canary import Canary
from daemon.model.limit import Cause, TrafficLimit
from daemon.model.rollout_steps import Enforcement, HeldAt, RolloutProgress, StepChange

_LEASE = datetime.timedelta(seconds=60)
"""A hold of the detection ends this long after its last renewal. That outlasts a change of the leader."""
_RENEWAL = datetime.timedelta(seconds=15)
_UNBOUNDED = datetime.timedelta(days=3650)
"""Added to the start for the pause of a person or an alert, which outlasts Pullback. Its end subtracts it again."""
_CLOCK_TOLERANCE = datetime.timedelta(seconds=5)


def plan_hold(canary: Canary, limit: TrafficLimit, now: datetime.datetime) -> Enforcement:
    progress = canary.progress or RolloutProgress()
    if not canary.is_under_analysis or canary.abort_requested or canary.is_in_rollback_window:
        return Enforcement(is_paused=_plan_spec_pause(canary, progress, is_needed=False))
    held = canary.current_held_at
    if limit.blocker is None:
        return _plan_end(canary, progress, held, now)
    step = _find_step(progress, held, restarts=limit.find(Cause.STRIKE) is not None)
    reached = max(progress.index + progress.is_resumed, held.reached if held is not None else 0)
    is_pause = _is_pause(progress, step)
    change = StepChange(step) if step < progress.index else None
    if is_pause and step <= progress.index:
        change = _plan_pause(progress, step, now, is_unbounded=limit.find(Cause.PERSON, Cause.ALERT) is not None)
    needs_spec_pause = not is_pause and bool(canary.pod_count) and not progress.is_scaling
    is_paused = _plan_spec_pause(canary, progress, is_needed=needs_spec_pause)
    return Enforcement(HeldAt(canary.run, step, reached), step=change, is_paused=is_paused)


def has_pause_step(canary: Canary) -> bool:
    """Whether the Rollout can wait without ``spec.paused``."""
    progress = canary.progress or RolloutProgress()
    return _is_pause(progress, _find_step(progress, canary.current_held_at, restarts=False))


def _is_pause(progress: RolloutProgress, index: int) -> bool:
    return index < len(progress.steps) and progress.steps[index].is_pause


def _find_step(progress: RolloutProgress, held: HeldAt | None, *, restarts: bool) -> int:
    """The last pause that the Rollout has reached, else a pause at its first weight, else its last complete weight."""
    steps = progress.steps
    if not steps:
        return 0
    first_weight = next((one.weight for one in steps if one.weight), 0.0)
    first_raise = next((index for index, one in enumerate(steps) if one.weight > first_weight), len(steps))
    last = min(progress.index, (first_raise if restarts else len(steps)) - 1)
    if held is not None and held.step is not None:
        last = min(last, held.step)
    elif 0 < last == progress.index and steps[last].weight > steps[last - 1].weight:
        last -= 1  # a step that raises the weight does so even in a paused Rollout
    candidates = (*range(last, -1, -1), *range(last, first_raise))
    return next((index for index in candidates if steps[index].is_pause), last)


def _plan_pause(
    progress: RolloutProgress, step: int, now: datetime.datetime, *, is_unbounded: bool
) -> StepChange | None:
    present = progress.paused_at if step == progress.index else None
    duration = progress.steps[step].duration
    if duration is None:
        return None if present is not None else StepChange(step, now)
    is_over = step < progress.index or progress.is_resumed
    start = _find_real_start(present, now) if present is not None else now - duration * is_over
    if is_unbounded:
        start += _UNBOUNDED
    elif start + duration < now + _LEASE - _RENEWAL:
        start = now + _LEASE - duration
    return None if start == present else StepChange(step, start)


def _plan_end(canary: Canary, progress: RolloutProgress, held: HeldAt | None, now: datetime.datetime) -> Enforcement:
    index, start = progress.index, progress.paused_at
    rest = dataclasses.replace(held, step=None) if held is not None and index < held.reached else None
    change = None
    if start is not None and _is_pause(progress, index):
        if rest is not None and progress.steps[index].duration is None:
            change = StepChange(index, resumes=True)
        elif start > now + _CLOCK_TOLERANCE:
            change = StepChange(index, min(now, _find_real_start(start, now)))
    return Enforcement(rest, step=change, is_paused=_plan_spec_pause(canary, progress, is_needed=False))


def _find_real_start(start: datetime.datetime, now: datetime.datetime) -> datetime.datetime:
    return start - _UNBOUNDED if start > now + _UNBOUNDED / 2 else start


def _plan_spec_pause(canary: Canary, progress: RolloutProgress, *, is_needed: bool) -> bool | None:
    """The pause of another client stays."""
    if is_needed:
        return None if canary.paused_in_controller else True
    return False if progress.has_own_pause else None
