"""Plans the release of a canary without a controller: its stages, and its end after 100%.

The weight rises for two reasons only (invariant 1): a person wrote ``advance-to``, or enabled the stage driver. In both
cases the checks of the canary's profile must pass first.
"""

import dataclasses
import datetime
from collections.abc import Iterable, Mapping, Sequence

from daemon.cluster.policy import revisions
from daemon.cluster.policy.revisions import has_taken_over
from daemon.model.canary import AdvanceRequest, Canary, Workload
from daemon.model.gate import ACCEPTANCE_GATES, CheckState, CheckStatus, GateProfile, WebhookType
from daemon.model.revision import CanaryRevision, Finish, RevisionPhase, newest
from daemon.model.rollback import Rollback
from daemon.model.route import Route, is_last_writer
from daemon.model.steps import RestoreReplicas, ScaleCanaryToZero, Wait
from daemon.model.weights import FULL_PERCENT, exceeds, is_same_weight
from daemon.release.gates.policy import stages

RECORD_PATIENCE = datetime.timedelta(minutes=2)
"""For this time, the stage driver waits for the record of a rollback that has written the routes."""
_ENDPOINT_DELAY = datetime.timedelta(seconds=5)
"""From ready pods until proxies know them. Traefik applies changes every 2 s, and Kubernetes omits parts of seconds."""


@dataclasses.dataclass(frozen=True, slots=True)
class CheckFailures:
    """Counts the consecutive failures of each check, for one revision at one weight.

    A measurement counts once, also if it is read several times. Undecided results do not change the count.
    """

    revision: str = ""
    weight: float = 0.0
    counts: Mapping[str, tuple[int, datetime.datetime | None, str]] = frozendict()
    """By check: the count, and the time and detail of the last failure."""
    definite: frozenset[str] = frozenset()
    """The checks whose first failure is enough."""

    def at(self, revision: str, weight: float) -> CheckFailures:
        """These failures, or none if they belong to another revision or weight."""
        return self if (self.revision, self.weight) == (revision, weight) else CheckFailures(revision, weight)

    def add(self, results: Iterable[CheckStatus]) -> CheckFailures:
        counts = dict(self.counts)
        definite = set(self.definite)
        for check in results:
            if check.result is None or check.result.state is CheckState.UNDECIDED:
                continue
            count, last, _ = counts.get(check.name, (0, None, ""))
            if check.result.state is CheckState.PASSED:
                counts.pop(check.name, None)
                definite.discard(check.name)
            elif last is None or check.finished_at != last:
                counts[check.name] = (count + 1, check.finished_at, check.result.detail)
            if check.result.is_definite:
                definite.add(check.name)
        return dataclasses.replace(self, counts=counts, definite=frozenset(definite))

    def describe(self, threshold: int) -> str:
        """The first check with a definite failure, or ``threshold`` consecutive ones. Empty if there is none."""
        for name, (count, _, detail) in self.counts.items():
            if name in self.definite:
                return f"{name} failed at {self.weight:g}%: {detail}"
            if count >= threshold:
                return f"{name} failed {count} times in a row at {self.weight:g}%: {detail}"
        return ""


@dataclasses.dataclass(frozen=True, slots=True)
class StageInput:
    """Everything that the next step depends on.

    ``weight`` is the canary's percentage on the routes. ``rollback`` is the name of the active rollback. ``failed``
    describes a check that has failed too often. ``checked`` are the gates for which the profile has checks, and
    ``accepted`` those of them that this revision has passed. ``restarts``: see ``must_restart``. ``finishing``: the
    stable Deployment takes over the revision.
    """

    canary: Canary
    weight: float | None
    profile: GateProfile | None
    record: CanaryRevision | None
    rollback: str | None
    workload: Workload | None
    fresh: bool
    failed: str = ""
    checked: frozenset[WebhookType] = frozenset()
    accepted: frozenset[WebhookType] = frozenset()
    restarts: bool = False
    finishing: bool = False
    awaits_pods: bool = False
    """``rollback`` is that of an earlier revision, whose pods are not replaced yet."""
    endpoint_wait: float = 0.0
    """See ``find_endpoint_wait``."""


@dataclasses.dataclass(frozen=True, slots=True)
class AskGates:
    """Run the checks of the gates ``health`` and count failures. If the gates ``gates`` then open, set ``weight``."""

    health: tuple[WebhookType, ...]
    gates: tuple[WebhookType, ...]
    weight: float


@dataclasses.dataclass(frozen=True, slots=True)
class CheckHealth:
    """Run the checks of these gates and count failures."""

    health: tuple[WebhookType, ...]


@dataclasses.dataclass(frozen=True, slots=True)
class RestartStages:
    """Set the weight to 0, because a new revision starts with the first stage."""


@dataclasses.dataclass(frozen=True, slots=True)
class RemoveAdvance:
    """Remove the annotation ``advance-to``: its weight is reached, or a rollback is active."""


@dataclasses.dataclass(frozen=True, slots=True)
class StartRollback:
    """Roll back, because a check has failed too often."""

    detail: str


type NextStep = Wait | AskGates | CheckHealth | RestartStages | RemoveAdvance | StartRollback


def has_steps(canary: Canary, checked: frozenset[WebhookType]) -> bool:
    """Whether there can be a step for this canary. ``checked`` are the gates for which its profile has checks."""
    if canary.has_controller or canary.deleting or canary.is_removed or canary.is_by_replicas:
        return False
    is_requested = canary.stage_driven or canary.advance_request is not None
    return is_requested or bool(checked)


def must_restart(
    state: StageInput, records: Sequence[CanaryRevision], stable: Workload | None, increase: tuple[str, float] | None
) -> bool:
    """Whether a new revision still has the weight of the unfinished release that it has replaced.

    ``increase`` is the revision and the weight of the last increase, if known. That write can complete after the new
    revision is deployed. Without ready stable pods, the stages do not restart (invariant 9).
    """
    canary = state.canary
    record = state.record
    if stable is not None and not stable.can_serve:
        return False
    if increase is not None and is_same_weight(increase[1], state.weight or 0.0):
        # The records of both revisions can still be missing or outdated.
        phases = {one.phase for one in records if one.revision == increase[0]}
        is_replaced = canary.is_under_analysis and canary.revision not in {"", increase[0]}
        return is_replaced and phases <= {RevisionPhase.ANALYSING, RevisionPhase.SUPERSEDED}
    if record is None or len(record.weights) != 1 or is_same_weight(record.weights[0].weight, 0):
        return False
    previous = newest(one for one in records if one.name != record.name)
    if previous is None or previous.phase is not RevisionPhase.SUPERSEDED:
        return False
    # A record is written after the routes, so it can lack the last increase.
    last = previous.weights[-1].weight if previous.weights else 0.0
    following = next_stage_weight([stage.weight for stage in state.profile.stages], last) if state.profile else last
    return any(is_same_weight(record.weights[0].weight, weight) for weight in (last, following))


def is_zeroed_by_other_replica(
    canary: Canary,
    routes: Iterable[Route],
    records: Iterable[Rollback],
    now: datetime.datetime,
    *,
    has_lost_opt_in: bool = False,
) -> bool:
    """Whether Pullback, but not the stage driver, has removed the canary's traffic, and no record explains that.

    A replica writes the routes of a rollback first. Its record can follow much later. Before the first stage, only
    ``has_lost_opt_in`` shows this write: the revision had opt-in rules, and has none now.
    """
    if not (has_lost_opt_in or canary.reached_stage) or not is_last_writer(routes):
        return False
    ends = (one.timeline.completed_at or now for one in records if one.revision == canary.revision and not one.dry_run)
    return all(now - end > RECORD_PATIENCE for end in ends)


def plan_step(state: StageInput) -> NextStep:
    """The next step."""
    canary = state.canary
    weight = state.weight
    if canary.has_controller:
        return Wait(f"{canary.controller} manages the canary")
    if state.rollback is not None:
        if canary.advance_request is not None and not state.awaits_pods:
            return RemoveAdvance()  # otherwise the release of the rollback would raise the weight again
        return Wait(f"Rollback {state.rollback} is active")
    if not state.fresh or weight is None:
        return Wait("the known state of the canary is outdated, or its weight is unknown")
    if canary.stage_driven and state.restarts and not is_same_weight(weight, 0):
        return RestartStages()
    return _plan_running(state, weight)


def _plan_running(state: StageInput, weight: float) -> NextStep:
    workload = state.workload
    if workload is not None and workload.has_status:
        if not workload.ready_replicas:
            return Wait(f"no pod of {workload.name} is ready")
        if workload.pending_rollout and is_same_weight(weight, 0):
            # Ready pods can still run the previous revision.
            return Wait(f"{workload.name}: {workload.pending_rollout}")
    if weight > 0 and state.failed:
        return StartRollback(state.failed)
    return _plan_next_stage(state, weight) if state.canary.stage_driven else _plan_advance(state, weight)


def _plan_next_stage(state: StageInput, weight: float) -> NextStep:
    canary = state.canary
    profile = state.profile
    if profile is None:
        return Wait(f"gates.profiles has no profile {canary.profile!r}")
    if not profile.stages:
        return Wait("the profile has no stages (policy.stages)")
    if not canary.is_under_analysis or not canary.revision:
        return Wait("the canary runs the same version as stable")
    if state.finishing:
        return Wait("the stable Deployment takes over the revision")
    if weight >= FULL_PERCENT:
        return CheckHealth(_health_gates(state, weight))
    target = next_stage_weight([stage.weight for stage in profile.stages], weight)
    gate = WebhookType.CONFIRM_PROMOTION if target >= FULL_PERCENT else WebhookType.CONFIRM_TRAFFIC_INCREASE
    return _plan_increase(state, weight, target, gate)


def find_pause(state: StageInput, interval: float, now: datetime.datetime) -> float:
    """The seconds until the next pass. A stage ends with its soak time, and not with the interval after that."""
    if not state.canary.stage_driven or state.profile is None or state.record is None or not state.weight:
        return interval
    soak = stages.find_soak(state.profile.stages, state.record.weights, state.weight, now)
    return min(interval, soak.left) if soak is not None and soak.left else interval


def next_stage_weight(weights: Sequence[float], weight: float) -> float:
    """The weight of the next stage; 100% after the last one."""
    later = (stage for stage in weights if exceeds(stage, weight))
    return min(later, default=FULL_PERCENT)


def find_endpoint_wait(workload: Workload | None, now: datetime.datetime) -> float:
    """The seconds until proxies know the pods that have just become ready. Before that, they can answer 503."""
    if workload is None or workload.settled_at is None:
        return 0.0
    return max(0.0, (workload.settled_at + _ENDPOINT_DELAY - now).total_seconds())


def find_rule_weights(request: AdvanceRequest) -> dict[str, float]:
    """The weights that a deployment has given its rules. A person can have changed the highest in ``advance-to``."""
    highest = max((percent for _, percent in request.rules), default=0.0)
    return {
        rule: request.weight if percent == highest else min(percent, request.weight) for rule, percent in request.rules
    }


def _plan_increase(state: StageInput, weight: float, target: float, gate: WebhookType) -> AskGates | Wait:
    if not is_same_weight(weight, 0):
        return AskGates(_health_gates(state, weight), (gate,), target)
    if state.endpoint_wait:
        return Wait("proxies may not know the canary's pods yet", seconds=state.endpoint_wait)
    return AskGates((), (*ACCEPTANCE_GATES, gate), target)


def _health_gates(state: StageInput, weight: float) -> tuple[WebhookType, ...]:
    """The acceptance gates that are not passed yet, because another client can have sent requests to the canary before.
    With requests, also the success criteria."""
    left = tuple(gate for gate in ACCEPTANCE_GATES if gate in state.checked and gate not in state.accepted)
    return left if is_same_weight(weight, 0) else (*left, WebhookType.ROLLOUT)


def _plan_advance(state: StageInput, weight: float) -> NextStep:
    canary = state.canary
    advance = state.canary.advance_request
    if advance is None:
        return _plan_checks(state, weight)
    if not exceeds(advance.weight, weight):
        return RemoveAdvance()
    if stages.find_valid_advance(canary, state.record) is None or canary.is_paused or canary.active_alert_pauses:
        return _plan_checks(state, weight)
    return _plan_increase(state, weight, advance.weight, WebhookType.CONFIRM_TRAFFIC_INCREASE)


def _plan_checks(state: StageInput, weight: float) -> NextStep:
    """If people or a pipeline change the weight, the checks of the profile still count."""
    gates = tuple(gate for gate in _health_gates(state, weight) if gate in state.checked)
    return CheckHealth(gates) if gates else Wait("the profile has no more checks for this canary")


# -- the end of a release
#
# A person deploys the new version to the stable Deployment (`pullback finish`, Helm values or `kubectl`). When all
# stable pods are ready, the leader sends all requests to stable, and then scales the canary to 0. When the next
# revision runs, the leader restores the replicas and opt-in rules that it changed.

PROPAGATION_DELAY = datetime.timedelta(seconds=10)
"""For this time after a change of the route objects, proxies can still send requests to the canary."""


@dataclasses.dataclass(frozen=True, slots=True)
class FinishInput:
    """Everything that the next step depends on.

    ``weight`` is the canary's percentage on the routes, and ``at_zero`` says whether no path leads to it. ``record`` is
    the record of the canary's revision. ``finished`` is the record of an earlier revision whose changes must still be
    restored. ``rollback`` is the name of the active rollback.
    """

    now: datetime.datetime
    canary: Canary
    weight: float | None
    at_zero: bool
    workload: Workload | None
    stable: Workload | None
    record: CanaryRevision | None
    finished: CanaryRevision | None
    rollback: str | None
    fresh: bool
    needed_pods: str = ""
    """Why the canary must keep its pods."""
    keeps_opt_in_closed: bool = False


@dataclasses.dataclass(frozen=True, slots=True)
class CloseRoutes:
    """Send all requests to stable."""

    record: CanaryRevision


@dataclasses.dataclass(frozen=True, slots=True)
class RestoreOptInRules:
    """Restore the opt-in rules that lead to the canary."""

    finished: CanaryRevision


type FinishStep = Wait | CloseRoutes | ScaleCanaryToZero | RestoreReplicas | RestoreOptInRules


def needs_finish_plan(canary: Canary) -> bool:
    """Whether Pullback finishes the release: with the stage driver, or if a person requested it for this revision."""
    is_requested = canary.stage_driven or (canary.finish_revision != "" and canary.finish_revision == canary.revision)
    return is_requested and not canary.has_controller and not canary.deleting


def plan_finish(state: FinishInput) -> FinishStep:
    """The next step."""
    canary = state.canary
    workload = state.workload
    stable = state.stable
    record = state.record
    if canary.is_removed and state.fresh and state.rollback is None and not state.at_zero:
        # The remaining rules lead to no pods.
        is_ready = stable is not None and stable.ready_replicas > 0
        return CloseRoutes(record) if record is not None and is_ready else Wait("the stable version is not ready")
    if not state.fresh or workload is None or stable is None or state.weight is None:
        return Wait("the routes or Deployments of the canary are unknown")
    if state.rollback is not None:
        return Wait(f"Rollback {state.rollback} is active")
    if state.finished is not None and state.finished.finish is not None:
        return _plan_restore(state, state.finished, state.finished.finish, workload)
    if record is None:
        return Wait("the revision has no record yet")
    if record.finish is not None:
        return _plan_completion(state, record, finish=record.finish, workload=workload, stable=stable)
    if not is_same_weight(state.weight, FULL_PERCENT) and not revisions.has_reached_full(record):
        return Wait(f"the canary has {state.weight:g}% of the requests, and a release ends at 100%")
    if not has_taken_over(canary, workload, stable, record):
        return Wait(f"{stable.name} runs {', '.join(stable.images)}, and the canary {', '.join(workload.images)}")
    if stable.pending_rollout or not stable.ready_replicas:
        return Wait(f"{stable.name}: {stable.pending_rollout or 'no pod is ready'}")
    if stable.ready_replicas < workload.ready_replicas:
        return Wait(f"{stable.name} has {stable.ready_replicas} ready pods, the canary {workload.ready_replicas}")
    return CloseRoutes(record)


def _plan_completion(
    state: FinishInput, record: CanaryRevision, finish: Finish, workload: Workload, stable: Workload
) -> FinishStep:
    if not stable.can_serve:
        return Wait(f"{stable.name}: no pod is ready")  # invariant 9
    if not state.at_zero:
        return CloseRoutes(record)
    left = (finish.at + PROPAGATION_DELAY - state.now).total_seconds()
    if left > 0:
        return Wait("proxies can still send requests to the canary", seconds=left)
    if workload.replicas and not finish.scaled_from and not state.needed_pods:
        return ScaleCanaryToZero(state.canary.ref, workload)
    return Wait("finished")


def _plan_restore(state: FinishInput, finished: CanaryRevision, finish: Finish, workload: Workload) -> FinishStep:
    if not workload.replicas and finish.scaled_from:
        return RestoreReplicas(state.canary.ref, workload, finish.scaled_from)
    if not workload.ready_replicas or workload.pending_rollout:
        # Ready pods can still run the finished revision. ``helm upgrade`` applies the routes after the Deployments, and
        # a write between them causes a conflict.
        return Wait(f"the next revision is not ready: {workload.pending_rollout or 'no pod is ready'}")
    return Wait("the next revision awaits its checks") if state.keeps_opt_in_closed else RestoreOptInRules(finished)
