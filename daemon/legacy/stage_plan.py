"""The plan of the stage driver with the steps that the traffic limit has taken over."""

import dataclasses

from daemon.core.cluster.route_writer import add_staged_weight  # noqa: F401 - also importable from this module
from daemon.features.stage_driver import policy
from daemon.features.stage_driver.policy import StageInput
from daemon.limit import traffic_limit
from daemon.limit.restrictions import LimitFacts
from daemon.model.canary import Canary, Workload
from daemon.model.gate import WebhookType
from daemon.model.limit import Cause, TrafficLimit
from daemon.model.weights import exceeds


@dataclasses.dataclass(frozen=True, slots=True)
class RecordPausedWeight:
    weight: float | None


@dataclasses.dataclass(frozen=True, slots=True)
class RestorePausedWeight:
    weight: float


@dataclasses.dataclass(frozen=True, slots=True)
class EnforceStage:
    weight: float


StageStep = policy.NextStep | RecordPausedWeight | RestorePausedWeight | EnforceStage


def is_relevant(canary: Canary, checked: frozenset[WebhookType]) -> bool:
    is_held = canary.paused or canary.paused_weight is not None or canary.active_alert_pauses
    return policy.has_steps(canary, frozenset(WebhookType) if is_held else checked)


def plan_stage(state: StageInput) -> StageStep:
    step, weight, kept = policy.plan_step(state), state.weight, state.canary.paused_weight
    is_decided = state.canary.has_controller or state.rollback is not None or isinstance(step, policy.RestartStages)
    if is_decided or not state.fresh or weight is None:
        return step
    if state.limit is not None and exceeds(weight, state.limit):
        return EnforceStage(state.limit)
    if not (state.canary.paused or state.hold):
        return step if kept is None else RecordPausedWeight(None)
    if kept is None:
        return RecordPausedWeight(weight)
    return RestorePausedWeight(kept) if exceeds(weight, kept) else step


def find_limit(state: StageInput, stable: Workload | None) -> float | None:
    stage = _read_limit(state).find(Cause.STAGE)
    return stage.max_weight if stage is not None and _can_lower(state, stable) else None


def describe_hold(state: StageInput, failures: policy.CheckFailures | None, stable: Workload | None) -> str:
    canary = state.canary
    alerts = (one for one in canary.active_alert_pauses if canary.stage_driven or one.revision == canary.revision)
    weight = state.weight if canary.paused_weight is None else canary.paused_weight
    counted = failures.at(canary.revision, weight or 0.0).counts if failures is not None else {}
    reasons = [f"{one.alertname} fires" for one in alerts] + [f"the check {name} has failed" for name in counted]
    reasons += [one.detail for one in _read_limit(state).restrictions if one.cause is Cause.FAILED_CHECK]
    return reasons[0] if reasons and canary.is_under_analysis and _can_lower(state, stable) else ""


def _read_limit(state: StageInput) -> TrafficLimit:
    return traffic_limit.find_limit(LimitFacts(state.canary, profile=state.profile, record=state.record))


def _can_lower(state: StageInput, stable: Workload | None) -> bool:
    return not state.finishing and traffic_limit.can_take_requests(state.canary, stable)
