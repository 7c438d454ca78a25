"""Computes the present stage of a release and the rest of its soak time.

Both follow from the recorded weight changes, so all replicas get the same result, also after a restart. The weights are
those of the routes, because Flagger's ``status.canaryWeight`` can be wrong.
"""

import dataclasses
import datetime
import itertools
from collections.abc import Sequence

from daemon.cluster.policy.revisions import read_verdict
from daemon.model.canary import AdvanceRequest, Canary
from daemon.model.gate import ACCEPTANCE_GATES, CheckState, GateProfile, Stage
from daemon.model.revision import CanaryRevision, WeightRecord
from daemon.model.weights import FULL_PERCENT, TOLERANCE_PERCENT, is_same_weight
from daemon.traffic.limit.restrictions import find_acceptance


@dataclasses.dataclass(frozen=True, slots=True)
class Soak:
    """The soak of the present stage. ``lasted`` and ``left`` are seconds; ``left`` is 0 when the soak is over."""

    stage: Stage
    since: datetime.datetime
    lasted: float
    left: float


def find_stage(stages: Sequence[Stage], weight: float) -> Stage | None:
    """The stage of a weight. ``None`` below the first stage."""
    reached = [stage for stage in stages if stage.weight <= weight + TOLERANCE_PERCENT]
    return max(reached, key=lambda stage: stage.weight, default=None)


def find_soak(
    stages: Sequence[Stage], weights: Sequence[WeightRecord], weight: float, now: datetime.datetime
) -> Soak | None:
    """The soak at ``weight``. ``None`` if the weight is not recorded yet, or belongs to no stage.

    The soak starts when the weight enters the stage. Changes within the stage do not restart it. If the weight leaves
    the stage and returns, the soak restarts.
    """
    stage = find_stage(stages, weight)
    if stage is None or not weights or not is_same_weight(weights[-1].weight, weight):
        return None
    since = weights[-1].since
    for record in reversed(weights):
        if find_stage(stages, record.weight) != stage:
            break
        since = record.since
    lasted = max(0.0, (now - since).total_seconds())
    return Soak(stage, since, lasted, max(0.0, stage.soak - lasted))


def find_served_soak(
    canary: Canary, profile: GateProfile, record: CanaryRevision, weight: float, now: datetime.datetime
) -> Soak | None:
    """The soak at ``weight``, as ``find_soak`` gives it, but with two corrections.

    At 0%, only opt-in rules reach the canary, and they open after its first checks, so the soak begins then. A stage
    that the canary has served before a strike has no time left.
    """
    weights = record.weights
    if weights and not weight and profile.first_checks:
        accepted_at = _find_last_pass(profile, record) if canary.has_controller else find_acceptance(record)
        opened_at = now if record.closed_rules or accepted_at is None else accepted_at
        weights = (dataclasses.replace(weights[-1], since=max(weights[-1].since, opened_at)),)
    soak = find_soak(profile.stages, weights, weight, now)
    if soak is not None and _has_passed_before_strike(profile.stages, soak.stage, record):
        return dataclasses.replace(soak, left=0.0)
    return soak


def _find_last_pass(profile: GateProfile, record: CanaryRevision) -> datetime.datetime | None:
    """When all pre-rollout checks had passed. Flagger asks for them only one interval after its pods have started."""
    accepted = (check for check in record.checks if check.gate in ACCEPTANCE_GATES)
    passed_at = {check.name: check.at for check in accepted if check.state is CheckState.PASSED}
    if not passed_at.keys() >= set(profile.pre_rollout):
        return None
    return max((passed_at[name] for name in profile.pre_rollout), default=record.weights[-1].since)


def _has_passed_before_strike(stages: Sequence[Stage], stage: Stage, record: CanaryRevision) -> bool:
    """Whether the canary has served and left this stage before a strike. A strike sends the canary through its steps
    again, and such a stage needs no second soak."""
    verdict = read_verdict(record)
    weights = record.weights
    times = [strike.at for strike in verdict.strikes] + [recovery.cut_at for recovery in verdict.memory.recoveries]
    for place, (last, following) in enumerate(itertools.pairwise(weights), 1):
        has_advanced = following.weight > last.weight and any(following.since <= at for at in times)
        if has_advanced and find_stage(stages, last.weight) == stage != find_stage(stages, following.weight):
            served = find_soak(stages, weights[:place], last.weight, following.since)
            if served is not None and not served.left:
                return True
    return False


def next_step_weight(steps: Sequence[float], weight: float) -> float:
    """The weight that the controller sets next: its next step, or 100%.

    From a weight that is none of its steps, Flagger continues with 100%.
    """
    if weight > TOLERANCE_PERCENT and not any(is_same_weight(step, weight) for step in steps):
        return FULL_PERCENT
    return min((step for step in steps if step > weight + TOLERANCE_PERCENT), default=FULL_PERCENT)


def find_valid_advance(canary: Canary, record: CanaryRevision | None) -> AdvanceRequest | None:
    """The request in ``advance-to``, if it names a person and this revision, and is not from an earlier attempt."""
    advance = canary.advance_request
    if advance is None or not advance.by or not canary.revision or advance.revision != canary.revision:
        return None
    is_outdated = record is not None and record.annotations.stale_advance == advance.raw
    return None if is_outdated else advance
