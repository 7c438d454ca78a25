"""Chooses the step in which a held Rollout waits.

With the steps ``setWeight: 20, pause, analysis, setWeight: 50``, a hold that begins in the pause lets the analysis run,
because that adds no traffic and can stop the release. The Rollout waits in the analysis until it has passed, and
then in the pause. It never returns into a check that has passed, because that would run the team's Job again.
"""

from daemon.model import capacity
from daemon.model.canary import Canary
from daemon.model.rollout_steps import HeldAt, RolloutProgress


def read_progress(canary: Canary) -> RolloutProgress:
    """The canary's position in its steps. The result has no steps if the controller reports none."""
    return canary.progress or RolloutProgress()


def find(canary: Canary, *, restarts: bool) -> int:
    """Returns the step in which a held Rollout waits, after which the traffic would rise.

    It is the next pause at this traffic that follows all checks. Without one, it is the last of these checks. Without
    checks, it is the last pause that the Rollout has reached, else a pause at its first weight, else its last complete
    weight. A step that lowers the weight counts as a check, because a hold must neither delay nor undo it.

    ``restarts`` returns the Rollout to its first weight.
    """
    progress = read_progress(canary)
    held = canary.current_held_at
    steps = progress.steps
    if not steps:
        return 0
    earliest = max(_find_earliest(progress), _find_earliest_with_pods(canary, progress))
    if earliest == len(steps):
        return earliest  # the promotion has begun, and stable lacks the pods even for the last step

    first_weight = next((step.weight for step in steps if step.weight), 0.0)
    first_raise = next((index for index, step in enumerate(steps) if step.weight > first_weight), len(steps))
    position = _find_position(progress, held, len(steps))
    if restarts and steps[position].weight > first_weight:
        position = _find_position(progress, held, first_raise)
    position = max(earliest, position)
    next_increase = progress.find_next_increase(position)

    reached = count_passed(progress, held)
    checks = [index for index in range(position, next_increase) if _is_left(progress, index, reached)]
    step = checks[-1] if checks else position
    candidates = [*range(step, next_increase)]
    if not checks:
        candidates += [*range(step, earliest - 1, -1), *range(step, first_raise)]
    highest = first_weight if _may_start(progress, held, step) else steps[step].weight
    pauses = (index for index in candidates if steps[index].is_pause and steps[index].weight <= highest)
    return next(pauses, _step_before_checks(progress, step, earliest))


def count_passed(progress: RolloutProgress, held: HeldAt | None) -> int:
    """How many steps have passed, also before a return."""
    return max(progress.passed_steps, held.reached if held is not None else 0)


def find_after_passed_checks(progress: RolloutProgress, reached: int) -> int:
    """The step after the present one, and after the passed checks that follow it. No check changes the weight."""
    later = range(progress.index + 1, min(reached, len(progress.steps)))
    return next((index for index in later if progress.steps[index].check is None), max(later.start, later.stop))


def _step_before_checks(progress: RolloutProgress, step: int, earliest: int) -> int:
    """Returns ``step``, or the last step before it that is no check if the Rollout would return into a check there.

    Argo Rollouts runs a check even with ``spec.paused``. A header or mirror step is not chosen instead, because there
    it would open the rule again whenever Pullback closes it.
    """
    earlier = range(step, earliest - 1, -1) if step < progress.index else ()
    before = next((index for index in earlier if progress.steps[index].check is None), step)
    return step if progress.steps[before].opens_route else before


def _may_start(progress: RolloutProgress, held: HeldAt | None, step: int) -> bool:
    """Whether a Rollout that has had no weight up to ``step`` may go on to its first one.

    A new revision runs until its first pause, unless Pullback has already stopped it in an earlier check.
    """
    is_stopped = held is not None and held.step == step and progress.has_own_pause
    return not is_stopped and not any(earlier.weight for earlier in progress.steps[: step + 1])


def _find_earliest(progress: RolloutProgress) -> int:
    """The first step to which the Rollout can return without ending a check."""
    if progress.running_check is not None:
        earliest = progress.index
    else:
        earliest = progress.background_start if progress.background_start <= progress.index else 0
    return min(earliest, len(progress.steps) - 1)


def _find_earliest_with_pods(canary: Canary, progress: RolloutProgress) -> int:
    """The first step to which the Rollout can return without overloading a version."""
    passed = enumerate(progress.steps[: progress.index])
    return max((index + 1 for index, step in passed if not capacity.can_step_back(canary, step.weight)), default=0)


def _find_position(progress: RolloutProgress, held: HeldAt | None, end: int) -> int:
    """The last step before ``end`` whose traffic the canary may have."""
    steps = progress.steps
    position = min(progress.index, end - 1)
    if held is not None and held.step is not None:
        return min(position, held.step)
    is_rising = 0 < position == progress.index and steps[position].weight > steps[position - 1].weight
    # A step that raises the weight does so even in a paused Rollout.
    return position - 1 if is_rising else position


def _is_left(progress: RolloutProgress, index: int, reached: int) -> bool:
    """Whether the step is a check that the Rollout runs now, or has not reached yet."""
    if index == progress.index:
        return progress.running_check is not None
    steps = progress.steps
    lowers_weight = index > progress.index and steps[index].weight < steps[index - 1].weight
    return lowers_weight or (index >= reached and steps[index].check is not None)
