"""Plans the release of a canary without a controller: its stages, and its end after 100%.

- The weight rises for two reasons only (invariant 1): a person wrote ``advance-to``, or enabled the stage driver.
- In both cases, the checks of the canary's profile must pass first.
- A check that fails too often rolls back a canary that has a weight, also if a pipeline has set that weight.
- Under the stage driver, a new revision does not keep the weight of the last one, and starts with the first stage.
- The release ends when a person has deployed its version to the stable Deployment. See ``plan_finish``.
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
"""The time from ready pods until proxies know them. Traefik applies changes every 2 s, and Kubernetes omits parts of
seconds."""


@dataclasses.dataclass(frozen=True, slots=True)
class CheckFailures:
    """Counts the consecutive failures of each check, for one revision at one weight.

    A measurement counts once, also if it is read several times. Undecided results do not change the count. So the
    results "failed at 12:00, failed at 12:00, undecided, failed at 12:01" count as two. A success resets the count.
    """

    revision: str = ""
    weight: float = 0.0
    counts: Mapping[str, tuple[int, datetime.datetime | None, str]] = frozendict()
    """By check: the count, and the time and detail of the last failure."""
    definite: frozenset[str] = frozenset()
    """The checks whose first failure is enough."""

    def at(self, revision: str, weight: float) -> CheckFailures:
        """Returns these failures, or none if they belong to another revision or weight."""
        return self if (self.revision, self.weight) == (revision, weight) else CheckFailures(revision, weight)

    def add(self, results: Iterable[CheckStatus]) -> CheckFailures:
        """Returns these failures together with the new results."""
        counts = dict(self.counts)
        definite = set(self.definite)
        for check in results:
            if check.result is None or check.result.state is CheckState.UNDECIDED:
                continue

            count, last_failed_at, _ = counts.get(check.name, (0, None, ""))
            is_new_measurement = last_failed_at is None or check.finished_at != last_failed_at
            if check.result.state is CheckState.PASSED:
                counts.pop(check.name, None)
                definite.discard(check.name)
            elif is_new_measurement:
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
    """Everything that the next step of a release depends on."""

    canary: Canary
    weight: float | None
    """The canary's percentage on the routes. None if it is unknown."""
    profile: GateProfile | None
    record: CanaryRevision | None
    rollback: str | None
    """The name of the active rollback."""
    workload: Workload | None
    fresh: bool
    """The known state of the canary is up to date."""
    failed: str = ""
    """The description of a check that has failed too often. Empty if none has."""
    checked: frozenset[WebhookType] = frozenset()
    """The gates for which the profile has checks."""
    accepted: frozenset[WebhookType] = frozenset()
    """The gates among ``checked`` that this revision has passed."""
    restarts: bool = False
    """The canary still has the weight of a release that it has replaced. See ``must_restart``."""
    finishing: bool = False
    """The stable Deployment takes over the revision."""
    awaits_pods: bool = False
    """The active rollback belongs to an earlier revision, whose pods are not replaced yet."""
    endpoint_wait: float = 0.0
    """The seconds until proxies know the canary's pods. See ``find_endpoint_wait``."""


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
    if stable is not None and not stable.can_serve:
        return False

    if increase is not None:
        increased_revision, increased_weight = increase
        if is_same_weight(increased_weight, state.weight or 0.0):
            return _is_replaced_unfinished(increased_revision, state.canary, records)
    return _has_inherited_weight(state, records)


def _is_replaced_unfinished(revision: str, canary: Canary, records: Sequence[CanaryRevision]) -> bool:
    """Whether the canary's revision has replaced ``revision`` in the middle of its release.

    The records of both revisions can still be missing or outdated.
    """
    is_replaced = canary.is_under_analysis and canary.revision not in {"", revision}
    phases = {record.phase for record in records if record.revision == revision}
    return is_replaced and phases <= {RevisionPhase.ANALYSING, RevisionPhase.SUPERSEDED}


def _has_inherited_weight(state: StageInput, records: Sequence[CanaryRevision]) -> bool:
    """Whether the records show that the only weight of the revision is the last one of a superseded release.

    A record is written after the routes, so it can lack the last increase. With the stages 10, 25 and 50, and a
    superseded record that ends at 10%, both 10% and 25% count as inherited.
    """
    record = state.record
    if record is None or len(record.weights) != 1:
        return False
    only_weight = record.weights[0].weight
    if is_same_weight(only_weight, 0):
        return False

    previous = newest(other for other in records if other.name != record.name)
    if previous is None or previous.phase is not RevisionPhase.SUPERSEDED:
        return False

    last = previous.weights[-1].weight if previous.weights else 0.0
    following = next_stage_weight([stage.weight for stage in state.profile.stages], last) if state.profile else last
    return is_same_weight(only_weight, last) or is_same_weight(only_weight, following)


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
    had_traffic = has_lost_opt_in or bool(canary.reached_stage)
    if not had_traffic or not is_last_writer(routes):
        return False

    rollbacks = (record for record in records if record.revision == canary.revision and not record.dry_run)
    ends = (rollback.timeline.completed_at or now for rollback in rollbacks)
    return all(now - end > RECORD_PATIENCE for end in ends)


def plan_step(state: StageInput) -> NextStep:
    """The next step of a release: a higher weight, checks, a rollback, or a wait with its reason."""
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
    """The next step of a canary that has a known weight and no rollback."""
    if (wait := _wait_for_pods(state.workload, weight)) is not None:
        return wait
    if weight > 0 and state.failed:
        return StartRollback(state.failed)
    return _plan_next_stage(state, weight) if state.canary.stage_driven else _plan_advance(state, weight)


def _wait_for_pods(workload: Workload | None, weight: float) -> Wait | None:
    """The wait for ready pods of the revision. None if it has them, or if nothing is known about its pods."""
    if workload is None or not workload.has_status:
        return None
    if not workload.ready_replicas:
        return Wait(f"no pod of {workload.name} is ready")
    if workload.pending_rollout and is_same_weight(weight, 0):
        # Ready pods can still run the previous revision.
        return Wait(f"{workload.name}: {workload.pending_rollout}")
    return None


def _plan_next_stage(state: StageInput, weight: float) -> NextStep:
    """The next step under the stage driver: to the next stage of the profile, and after the last one to 100%."""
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
    """The seconds until the next pass. A stage ends with its soak time, and not with the interval after that.

    With an ``interval`` of 10 seconds and 4 seconds of the soak time left, the result is 4.
    """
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
    """The weights that a deployment has given its rules. A person can have changed the highest in ``advance-to``.

    Rules with 10% and 50% get 10% and 80% with ``advance-to: 80``. With ``advance-to: 5``, both get 5%.
    """
    highest = max((percent for _, percent in request.rules), default=0.0)
    return {
        rule: request.weight if percent == highest else min(percent, request.weight) for rule, percent in request.rules
    }


def _plan_increase(state: StageInput, weight: float, target: float, gate: WebhookType) -> AskGates | Wait:
    """The step from ``weight`` to ``target``. From 0%, it also needs the acceptance gates."""
    if not is_same_weight(weight, 0):
        return AskGates(_health_gates(state, weight), (gate,), target)
    if state.endpoint_wait:
        return Wait("proxies may not know the canary's pods yet", seconds=state.endpoint_wait)
    return AskGates((), (*ACCEPTANCE_GATES, gate), target)


def _health_gates(state: StageInput, weight: float) -> tuple[WebhookType, ...]:
    """The gates whose checks must run at this weight.

    These are the acceptance gates that are not passed yet, because another client can have sent requests to the canary
    before. With requests, the success criteria run too.
    """
    unpassed = tuple(gate for gate in ACCEPTANCE_GATES if gate in state.checked and gate not in state.accepted)
    return unpassed if is_same_weight(weight, 0) else (*unpassed, WebhookType.ROLLOUT)


def _plan_advance(state: StageInput, weight: float) -> NextStep:
    """The next step without the stage driver. Only ``advance-to`` raises the weight then."""
    canary = state.canary
    advance = canary.advance_request
    if advance is None:
        return _plan_checks(state, weight)
    if not exceeds(advance.weight, weight):
        return RemoveAdvance()

    is_valid = stages.find_valid_advance(canary, state.record) is not None
    if not is_valid or canary.is_paused or canary.active_alert_pauses:
        return _plan_checks(state, weight)
    return _plan_increase(state, weight, advance.weight, WebhookType.CONFIRM_TRAFFIC_INCREASE)


def _plan_checks(state: StageInput, weight: float) -> NextStep:
    """The step that only runs the checks of the profile. They also count if people or a pipeline change the weight."""
    gates = tuple(gate for gate in _health_gates(state, weight) if gate in state.checked)
    return CheckHealth(gates) if gates else Wait("the profile has no more checks for this canary")


# -- the end of a release

PROPAGATION_DELAY = datetime.timedelta(seconds=10)
"""For this time after a change of the route objects, proxies can still send requests to the canary."""


@dataclasses.dataclass(frozen=True, slots=True)
class FinishInput:
    """Everything that the next step at the end of a release depends on."""

    now: datetime.datetime
    canary: Canary
    weight: float | None
    """The canary's percentage on the routes. None if it is unknown."""
    at_zero: bool
    """No path leads to the canary."""
    workload: Workload | None
    stable: Workload | None
    record: CanaryRevision | None
    """The record of the canary's revision."""
    finished: CanaryRevision | None
    """The record of an earlier revision whose changes must still be restored."""
    rollback: str | None
    """The name of the active rollback."""
    fresh: bool
    """The known state of the canary is up to date."""
    needed_pods: str = ""
    """Why the canary must keep its pods."""
    keeps_opt_in_closed: bool = False
    """A restriction demands closed opt-in rules."""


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
    is_requested = canary.finish_revision != "" and canary.finish_revision == canary.revision
    return (canary.stage_driven or is_requested) and not canary.has_controller and not canary.deleting


def plan_finish(state: FinishInput) -> FinishStep:
    """The next step at the end of a release.

    1. A person deploys the new version to the stable Deployment, with ``pullback finish``, Helm values or ``kubectl``.
    2. When all stable pods are ready, the leader sends all requests to stable.
    3. The leader then scales the canary to 0.
    4. When the next revision runs, the leader restores the replicas and opt-in rules that it changed.
    """
    workload = state.workload
    stable = state.stable
    record = state.record
    has_leftover_rules = state.canary.is_removed and not state.at_zero
    if has_leftover_rules and state.fresh and state.rollback is None:
        return _plan_for_removed_canary(record, stable)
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
    return _plan_takeover(state.canary, record, workload, stable)


def _plan_for_removed_canary(record: CanaryRevision | None, stable: Workload | None) -> FinishStep:
    """Closes the rules that remain of a removed canary, because they lead to no pods."""
    is_stable_ready = stable is not None and stable.ready_replicas > 0
    if record is None or not is_stable_ready:
        return Wait("the stable version is not ready")
    return CloseRoutes(record)


def _plan_takeover(canary: Canary, record: CanaryRevision, workload: Workload, stable: Workload) -> FinishStep:
    """Sends all requests to stable as soon as it runs the canary's version, with at least as many ready pods."""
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
    """After the takeover: keeps the routes closed, and scales the canary to 0 when proxies no longer use it."""
    if not stable.can_serve:
        return Wait(f"{stable.name}: no pod is ready")  # invariant 9
    if not state.at_zero:
        return CloseRoutes(record)

    seconds_left = (finish.at + PROPAGATION_DELAY - state.now).total_seconds()
    if seconds_left > 0:
        return Wait("proxies can still send requests to the canary", seconds=seconds_left)
    if workload.replicas and not finish.scaled_from and not state.needed_pods:
        return ScaleCanaryToZero(state.canary.ref, workload)
    return Wait("finished")


def _plan_restore(state: FinishInput, finished: CanaryRevision, finish: Finish, workload: Workload) -> FinishStep:
    """Gives the next revision first the replicas, and then the opt-in rules, that the ``finished`` one has lost."""
    if not workload.replicas and finish.scaled_from:
        return RestoreReplicas(state.canary.ref, workload, finish.scaled_from)
    if not workload.ready_replicas or workload.pending_rollout:
        # Ready pods can still run the finished revision. ``helm upgrade`` applies the routes after the Deployments, and
        # a write between them causes a conflict.
        return Wait(f"the next revision is not ready: {workload.pending_rollout or 'no pod is ready'}")
    if state.keeps_opt_in_closed:
        return Wait("the next revision awaits its checks")
    return RestoreOptInRules(finished)
