"""Manages canaries without a controller: runs checks, and raises the weight by stages or on request.

A leader task. Each pass starts from the current routes and the revision record, so it continues after a restart or a
change of the leader. A write fails if a route has changed since it was read, for example because of a rollback.
"""

import dataclasses
import datetime
from collections.abc import Awaitable, Callable, Iterable

from daemon.cluster.leader.election import Leadership
from daemon.cluster.route_writer import RouteWriter
from daemon.model import steps
from daemon.model.canary import Canary, CanaryRef
from daemon.model.decision import Reason
from daemon.model.field_owner import MANAGERS, FieldOwner
from daemon.model.gate import ACCEPTANCE_GATES, WebhookType
from daemon.model.revision import EntryKind, TimelineEntry
from daemon.model.rollback import Grounds, NewRollback, Rollback, Trigger
from daemon.model.route import Route
from daemon.model.weights import exceeds, is_same_weight
from daemon.release.gates.gate_context import check_names
from daemon.release.gates.gate_service import GateService
from daemon.release.history.policy.timeline import PendingEntries
from daemon.release.history.revision_recorder import CURRENT_REVISION, RevisionRecorder
from daemon.release.stage_driver import policy
from daemon.release.stage_driver.policy import (
    AskGates,
    CheckFailures,
    CheckHealth,
    RemoveAdvance,
    RestartStages,
    StageInput,
    StartRollback,
)
from daemon.rollback.context import Task, TaskContext
from daemon.rollback.policy.rollback_records import next_record_name
from daemon.rollback.rollback_start import start_rollback
from daemon.traffic.routing import routes
from daemon.util import errors
from daemon.util.concurrency.ranks import Rank

STAGE_DRIVER = "pullback stage driver"
CRITERIA = "pullback success criteria"
"""Who requests the rollback of a canary whose weight only people change."""


@dataclasses.dataclass(frozen=True, slots=True)
class StageDriverTiming:
    """The pace of the stage driver. ``interval`` is the seconds between two passes. ``failure_threshold`` is the number
    of failed measurements in a row that start a rollback."""

    interval: float = 10.0
    failure_threshold: int = 3


class StageDriver(Task):
    """The ``LeaderTask`` that runs the checks of a canary without a controller, and raises its weight."""

    name = "stage-driver"

    def __init__(
        self,
        context: TaskContext,
        *,
        gates: GateService,
        revision_recorder: RevisionRecorder,
        timing: StageDriverTiming,
        find_owners: Callable[[Canary, Iterable[Route]], Awaitable[list[tuple[Route, FieldOwner]]]],
    ) -> None:
        super().__init__(context)
        self._find_owners = find_owners
        self._gates = gates
        self._gate_context = gates.context
        self._writer = RouteWriter(context.store, context.routes)
        self._revision_recorder = revision_recorder
        self._timing = timing
        self._failures: dict[CanaryRef, CheckFailures] = {}
        """The failed checks of each canary. A restart resets the count, so the rollback then comes later, never
        earlier."""
        self._accepted: dict[CanaryRef, tuple[str, frozenset[WebhookType]]] = {}
        """For each canary, a revision and the acceptance gates that have opened for it."""
        self._increases: dict[CanaryRef, tuple[Leadership, tuple[str, float]]] = {}
        """The revision and the weight of the last increase. An entry is valid only during the same leadership."""
        self._zeroed: dict[CanaryRef, tuple[str, datetime.datetime]] = {}
        """For each canary, a revision whose routes another replica has set to 0, and since when its record is
        missing."""

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self._store.canary(ref)
        if canary is None:
            self._failures.pop(ref, None)
            self._accepted.pop(ref, None)
            self._increases.pop(ref, None)
            self._zeroed.pop(ref, None)
            return False
        return policy.has_steps(canary, self._gates_with_checks(canary))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        canary = self._store.canary(ref)
        if canary is None or not policy.has_steps(canary, self._gates_with_checks(canary)):
            return None

        weight = self._snapshots.weight(canary)
        state = self._build_input(canary, weight, leadership)
        match await self._plan(state, leadership):
            case AskGates() as step:
                await self._increase(state, step, leadership)
            case CheckHealth(health):
                await self._is_healthy(canary, weight, health)
            case RestartStages():
                self._failures.pop(ref, None)  # earlier failures must not count in the restarted stages
                leadership.check()
                await self._set_weight(canary, weight, 0.0)
                self._record_reset(canary, weight or 0.0, 0.0, "a new revision starts with the first stage")
            case RemoveAdvance():
                leadership.check()
                await self._store.put_answer(self._canaries.remove_advance_request(canary))
            case StartRollback(detail):
                leadership.check()
                await self._start_rollback(canary, detail)
            case steps.Wait(seconds=float(seconds)):
                return seconds
            case steps.Wait():
                if self._gate_context.is_current(canary) and not canary.stage_driven:
                    return None  # the next change of the canary starts this task again

        failures = self._find_failures(canary, weight)
        pause = policy.find_pause(state, self._timing.interval, self._clock.now())
        return 0.0 if failures.definite and not state.failed else pause

    async def _increase(self, state: StageInput, step: AskGates, leadership: Leadership) -> None:
        canary = state.canary
        weight = state.weight or 0.0
        if (
            await self._is_healthy(canary, weight, step.health)
            and await self._will_last(canary, weight, step.weight)
            and await self._are_open(canary, step.gates)
            and self._is_within_limit(canary.ref, step.weight)
        ):
            leadership.check()
            self._increases[canary.ref] = leadership, (canary.revision, step.weight)
            await self._set_weight(canary, state.weight, step.weight)

    def _is_within_limit(self, ref: CanaryRef, weight: float) -> bool:
        """Whether the limit permits a stage with this weight. The weight that an ended restriction has kept must be
        gone, or the next restriction would return to it."""
        canary = self._store.canary(ref)
        return (
            canary is not None
            and canary.paused_weight is None
            and self._gate_context.limit(canary).permits_stage(weight)
        )

    async def _plan(self, state: StageInput, leadership: Leadership) -> policy.NextStep:
        """Plans the next step. The end of a request needs a live read (invariant 17). For an increase, the gate makes
        that read."""
        step = policy.plan_step(state)
        if not isinstance(step, RemoveAdvance):
            return step
        await self._live.read(state.canary.ref)
        canary = self._store.canary(state.canary.ref)
        latest = canary and policy.plan_step(self._build_input(canary, self._snapshots.weight(canary), leadership))
        return step if latest == step else steps.Wait("the canary has just changed")

    def _awaits_record(self, canary: Canary, weight: float | None) -> bool:
        ref = canary.ref
        now = self._clock.now()
        records = self._store.records(canary.ref)
        revision, since = self._zeroed.pop(ref, (canary.revision, None))
        if weight != 0 or revision != canary.revision or any(one.is_active for one in records):
            return False
        if since is None and not policy.is_zeroed_by_other_replica(
            canary, self._store.routes(canary), records, now, has_lost_opt_in=self._has_lost_opt_in(canary)
        ):
            return False
        since = since or now
        self._zeroed[ref] = revision, since
        return now - since < policy.RECORD_PATIENCE

    def _has_lost_opt_in(self, canary: Canary) -> bool:
        record = self._gate_context.record(canary)
        is_closed = all(status.at_zero for status in self._snapshots.route_statuses(canary))
        return is_closed and record is not None and bool(record.opt_in_rules) and not record.closed_rules

    def _gates_with_checks(self, canary: Canary) -> frozenset[WebhookType]:
        profile = self._gate_context.profile(canary)
        return frozenset(kind for kind in (*ACCEPTANCE_GATES, WebhookType.ROLLOUT) if check_names(kind, profile))

    def _build_input(self, canary: Canary, weight: float | None, leadership: Leadership) -> StageInput:
        failures = self._find_failures(canary, weight)
        record = self._gate_context.record(canary)
        stable = self._store.reachable_stable(canary)
        workload = self._store.workload(canary)
        state = StageInput(
            canary=canary,
            weight=weight,
            profile=self._gate_context.profile(canary),
            record=record,
            rollback=self._gate_context.active_rollback(canary),
            workload=workload,
            fresh=not self._awaits_record(canary, weight) and self._gate_context.is_current(canary),
            failed=failures.describe(self._timing.failure_threshold),
            checked=self._gates_with_checks(canary),
            accepted=self._accepted_gates(canary),
            finishing=self._snapshots.is_finishing(canary),
            awaits_pods=self._awaits_pods(canary),
            endpoint_wait=policy.find_endpoint_wait(workload, self._clock.now()),
        )

        known = self._increases.get(canary.ref)
        increase = known[1] if known is not None and known[0] is leadership else None
        if canary.staged_weight is not None and is_same_weight(canary.staged_weight[1], weight or 0.0):
            increase = canary.staged_weight
        restarts = policy.must_restart(state, self._store.revisions(canary.ref), stable, increase)
        return dataclasses.replace(state, restarts=restarts)

    def _find_failures(self, canary: Canary, weight: float | None) -> CheckFailures:
        return self._failures.get(canary.ref, CheckFailures()).at(canary.revision, weight or 0.0)

    def _awaits_pods(self, canary: Canary) -> bool:
        revisions = {one.revision for one in self._store.records(canary.ref) if one.is_active}
        return bool(revisions) and revisions.isdisjoint({"", canary.revision})

    def _accepted_gates(self, canary: Canary) -> frozenset[WebhookType]:
        """Returns the acceptance gates that have opened, from the record and from memory if there is no record yet."""
        record = self._gate_context.record(canary)
        known = self._accepted.get(canary.ref)
        recorded = [record.gate(kind) for kind in ACCEPTANCE_GATES] if record is not None else []
        opened = frozenset(WebhookType(gate.hook) for gate in recorded if gate is not None and gate.opened)
        return opened | (known[1] if known is not None and known[0] == canary.revision else frozenset())

    async def _is_healthy(self, canary: Canary, weight: float | None, gates: tuple[WebhookType, ...]) -> bool:
        """Runs the checks of these gates and counts failures.

        A check without a result does not count as a failure (invariant 8), but the weight is not raised either.
        """
        healthy = True
        for gate in gates:
            answer = await self._gates.evaluate(gate, canary)
            self._failures[canary.ref] = self._find_failures(canary, weight).add(answer.results)
            if answer.opened and gate in ACCEPTANCE_GATES:
                self._accepted[canary.ref] = (canary.revision, self._accepted_gates(canary) | {gate})
            healthy = healthy and answer.opened and answer.decision.reason is not Reason.CHECK_FAILED
        return healthy

    async def _are_open(self, canary: Canary, gates: tuple[WebhookType, ...]) -> bool:
        for gate in gates:
            answer = await self._gates.evaluate(gate, canary)
            if not answer.opened:
                return False
        return True

    async def _will_last(self, canary: Canary, current: float, weight: float) -> bool:
        """Whether the weight would stay, because no GitOps object undoes it.

        The timeline names an object that does. If the object cannot be read, its last write counts.
        """
        owners = await self._find_owners(canary, self._store.own_routes(canary))
        staged = canary.reached_stage
        for route, owner in owners:
            if owner.undoes:
                text = f"{weight:g}% is not set: {owner.describe('it')}"
            elif exceeds(staged, current) and any(writer in MANAGERS for writer in route.writers[:1]):
                text = f"{owner.owner} has set the weight back from {staged:g}% to {current:g}%"
            else:
                continue
            text += "; pullback doctor prints what to change"
            entry = TimelineEntry(self._clock.now(), EntryKind.ACTION, f"undone by {owner.owner}", text)
            self._revision_recorder.add_entries(canary.ref, CURRENT_REVISION, PendingEntries(entries=(entry,)))
        return not any(owner.undoes for _, owner in owners)

    def _record_reset(self, canary: Canary, before: float, after: float, reason: str) -> None:
        if self._dry_run:
            return
        text = f"{before:g}% was set back to {after:g}%: {reason}"
        entry = TimelineEntry(self._clock.now(), EntryKind.ACTION, f"set back {before:g} {after:g}", text)
        self._revision_recorder.add_entries(canary.ref, CURRENT_REVISION, PendingEntries(entries=(entry,)))

    async def _set_weight(self, canary: Canary, expected: float | None, weight: float) -> None:
        """Writes the weight into the routes. Does nothing if the revision or the weight has changed since the decision,
        or if a rollback is active.

        Raises Conflict if a route has changed.
        """
        latest = self._store.canary(canary.ref)
        if (
            latest is None
            or latest.revision != canary.revision
            or self._gate_context.active_rollback(latest) is not None
        ):
            return
        if self._snapshots.weight(latest) != expected or self._store.has_updates(latest.workload_namespace):
            return

        request = None if latest.stage_driven else latest.advance_request
        rules = policy.find_rule_weights(request) if request is not None else {}
        patches = [
            routes.plan_rule_weights(route, latest.backends, rules)
            if rules
            else routes.plan_next_weight(route, latest.backends, weight, self._store.list_kept_rules(latest))
            for route in self._store.routes(latest)
        ]
        planned = [patch for patch in patches if patch is not None]
        if not planned:
            raise errors.Rejected(f"no route of {canary.ref} splits traffic by weight between stable and canary")

        if not self._dry_run:
            await self._writer.set_weight(latest, planned, weight, Rank.PROGRESS if weight else Rank.TRAFFIC)

    async def _start_rollback(self, canary: Canary, detail: str) -> None:
        # If a person releases the rollback, the count starts again.
        self._failures.pop(canary.ref, None)
        records = self._store.records(canary.ref)
        if self._dry_run and any(_is_same_dry_run(record, canary.revision) for record in records):
            return

        now = self._clock.now()
        record = NewRollback(
            namespace=canary.ref.namespace,
            name=next_record_name(canary, records, dry_run=self._dry_run),
            canary=canary.ref,
            revision=canary.revision,
            trigger=Trigger.CRITERIA,
            reason=f"{Reason.CHECK_FAILED}: {detail}",
            grounds=Grounds(Reason.CHECK_FAILED.value, detail),
            requested_by=STAGE_DRIVER if canary.stage_driven else CRITERIA,
            alert=None,
            dry_run=self._dry_run,
            started_at=now,
            decided_at=now,
            canary_kind=canary.object_kind,
        )
        await start_rollback(record, self._rollback_client, self._store, self._states)


def _is_same_dry_run(record: Rollback, revision: str) -> bool:
    """Whether the record is a dry run that the criteria have started for this revision.

    A dry run changes nothing, so the criteria fail again and again. One record for each revision is enough.
    """
    return record.dry_run and record.trigger is Trigger.CRITERIA and record.revision == revision
