"""Suspends Flagger as ``policy.rest`` decides, and tells it of a rollback that no webhook brings to it.

A suspended Flagger asks no gate. So the leader asks in its place, and writes the first weight when the gate opens.
"""

import datetime

from daemon.cluster.leader.election import Leadership
from daemon.cluster.route_writer import RouteWriter
from daemon.model import protocols
from daemon.model.canary import Canary, CanaryRef
from daemon.model.cause import Cause
from daemon.model.decision import GateAnswer
from daemon.model.gate import FlaggerWebhook, WebhookType
from daemon.model.suspension import Suspension
from daemon.model.verdict import can_hold
from daemon.model.webhook_silence import read_interval
from daemon.model.weights import is_same_weight
from daemon.release.flagger import first_weight
from daemon.release.flagger.policy import rest
from daemon.release.flagger.policy.rest import RestFacts
from daemon.release.flagger.protocols import FlaggerClient
from daemon.release.gates.gate_service import GateService
from daemon.rollback.context import Task, TaskContext
from daemon.traffic.controllers.kinds import controller_of
from daemon.util import errors

_PASS_SECONDS = 1.0
_CONFLICT_SECONDS = 0.2
_ASK_INTERVAL = datetime.timedelta(seconds=5)
_METRICS_SECONDS = 60.0
"""The default window of Flagger's metrics."""
_MISSED_INTERVALS = 2
"""If Flagger has not accepted a rollback within this many of its intervals, it does not reach its webhook."""


class RestTask(Task):
    """The ``LeaderTask`` that suspends Flagger and lets it run again. It is also the ``GateHandler`` of every
    replica."""

    name = "suspension"

    def __init__(
        self,
        context: TaskContext,
        *,
        gates: GateService,
        flagger: FlaggerClient,
        observer: protocols.Observer,
    ) -> None:
        super().__init__(context)
        self._gates = gates
        self._flagger = flagger
        self._observer = observer
        self._writer = RouteWriter(context.store, context.routes)
        self._next_questions: dict[CanaryRef, datetime.datetime] = {}
        self._lift_times: dict[CanaryRef, datetime.datetime] = {}
        """When the suspension of each canary can end, after its first weight. A new leader lacks the time, and lifts
        the suspension at once."""

    async def answer(self, hook: FlaggerWebhook) -> GateAnswer:
        """Answers a webhook of Flagger. After it has refused more traffic, it can also suspend Flagger.

        Only the replica that Flagger asks knows that the team's webhooks have just passed for this checksum.
        """
        answer = await self._gates.answer(hook)
        canary = self._store.canary(hook.canary)
        is_refusal = hook.type is WebhookType.CONFIRM_TRAFFIC_INCREASE and not (answer.opened or self._dry_run)
        if is_refusal and canary is not None and hook.checksum == canary.checksum:
            try:
                if wanted := rest.plan_after_refusal(self._read_facts(canary)):
                    await self._write(canary, wanted)
            except errors.ExternalError as error:
                self._observer.task_failed(canary.ref, self.name, error)
        return answer

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self._store.canary(ref)
        if canary is None or not controller_of(canary).traits.restarts_at_zero or canary.is_drill:
            return False
        present = canary.suspension
        if present is not None and (present.switch is not None or present.release != canary.release):
            return True
        if not rest.is_running(canary):
            return present is not None or canary.is_frozen
        is_rolled_back = self._snapshots.active_rollback(canary, self._states.get(ref)) is not None
        is_paused = canary.is_paused or bool(canary.active_alert_pauses)
        return is_rolled_back or is_paused or canary.is_held or canary.is_told_to_fail

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        canary = self._store.canary(ref)
        if canary is None or not self.concerns(ref):
            self._next_questions.pop(ref, None)
            self._lift_times.pop(ref, None)
            return None
        try:
            try:
                await self._tell(self._read_facts(canary), leadership)
            finally:
                # Also if the API server refuses the status. The suspension then keeps the canary at 0%.
                await self._rest(ref, leadership)
        except errors.Conflict:
            await self._live.read(ref)
            return _CONFLICT_SECONDS
        # Between two releases, a freeze has work only after a change.
        return _PASS_SECONDS if canary.is_releasing or not canary.is_frozen else None

    def _read_facts(self, canary: Canary) -> RestFacts:
        is_due = self._gates.preview(WebhookType.ROLLBACK, canary).opened
        state = self._states.get(canary.ref)
        return first_weight.read_facts(self._store, self._snapshots, canary, state, is_failure_due=is_due)

    async def _read_live(self, ref: CanaryRef) -> RestFacts:
        """Reads the facts after a live read. Each write that gives traffic, or lets Flagger give it, needs that
        (invariant 17)."""
        await self._live.read(ref)
        if (canary := self._store.canary(ref)) is None:
            raise errors.Conflict(f"the canary {ref} has just been removed")
        return self._read_facts(canary)

    # -- a rollback that Flagger does not ask for

    async def _tell(self, facts: RestFacts, leadership: Leadership) -> None:
        """Tells Flagger to fail the release, or takes that back, through the count of failed checks in the status.

        Flagger fails a release with too many failed checks. Git has no status, so no tool undoes this write.
        """
        if self._must_fail(facts) == facts.canary.is_told_to_fail or not rest.is_running(facts.canary):
            return
        facts = await self._read_live(facts.canary.ref)
        leadership.check()
        await self._store.put_answer(self._flagger.set_failing(facts.canary, is_failing=self._must_fail(facts)))

    def _must_fail(self, facts: RestFacts) -> bool:
        canary = facts.canary
        if not facts.is_failure_due or WebhookType.ROLLBACK not in canary.webhook_types:
            return facts.is_failure_due
        patience = datetime.timedelta(seconds=_MISSED_INTERVALS * read_interval(canary))
        starts = (record.started_at for record in self._store.revision_rollbacks(canary) if record.is_active)
        return any(self._clock.now() - start > patience for start in starts)

    # -- the suspension

    async def _rest(self, ref: CanaryRef, leadership: Leadership) -> None:
        if (canary := self._store.canary(ref)) is None:
            return
        facts = self._read_facts(canary)
        if canary.is_resting and canary.suspension is not None and self._plan_suspension(facts) is None:
            facts = await self._read_live(ref)  # a new leader's cache can lack a freeze
            canary = facts.canary

        wanted = self._plan_suspension(facts)
        if wanted != canary.suspension:
            leadership.check()
            await self._write(canary, wanted)
        elif rest.awaits_gate(facts):
            await self._continue(facts, leadership)
        elif (frozen := self._find_frozen_weight(facts)) is not None:
            leadership.check()
            await first_weight.write(self._writer, canary, frozen)
        elif self._find_strike_weight(facts) is not None:
            facts = await self._read_live(ref)
            if (weight := self._find_strike_weight(facts)) is not None:
                leadership.check()
                await first_weight.write(self._writer, facts.canary, weight)

    def _plan_suspension(self, facts: RestFacts) -> Suspension | None:
        """The suspension that the ``Canary`` needs, or None. In a dry run, only people restrict a release."""
        return None if self._dry_run and not rest.is_stopped_by_freeze(facts) else rest.plan_suspension(facts)

    def _find_frozen_weight(self, facts: RestFacts) -> float | None:
        """The weight from the start of a freeze, if Flagger has taken a step that no gate could stop."""
        limit = facts.limit
        present = self._snapshots.weight(facts.canary) or 0.0
        is_exceeded = facts.canary.is_frozen and rest.is_running(facts.canary) and not limit.permits(present)
        return limit.weight if is_exceeded and limit.weight else None

    def _find_strike_weight(self, facts: RestFacts) -> float | None:
        """The first weight, if it is the limit of a strike whose suspension was undone, and the routes lack it."""
        first = rest.find_first_weight(facts)
        present = self._snapshots.weight(facts.canary) or 0.0
        is_limit = facts.limit.find(Cause.STRIKE) is not None and facts.limit.weight == first
        return first if first is not None and is_limit and not is_same_weight(present, first) else None

    async def _continue(self, facts: RestFacts, leadership: Leadership) -> None:
        """Gives the release its first weight when the gate opens, and lets Flagger go on from there."""
        canary = facts.canary
        now = self._clock.now()
        if not facts.is_at_zero:
            if now >= self._lift_times.get(canary.ref, now):
                await self._lift(canary, leadership)
            return

        if rest.must_wait(facts):
            return
        if canary.first_weight is not None and can_hold(canary) and not await self._is_gate_open(canary):
            return

        facts = await self._read_live(canary.ref)
        if facts.canary.release != canary.release or not rest.awaits_gate(facts):
            return
        weight = rest.find_first_weight(facts)
        if weight is not None and facts.limit.blocker is None:
            leadership.check()
            await first_weight.write(self._writer, facts.canary, weight)
            self._lift_times[canary.ref] = now + _find_lead(canary)
        if self._read_facts(facts.canary).is_at_zero:
            await self._lift(facts.canary, leadership)

    async def _is_gate_open(self, canary: Canary) -> bool:
        """Asks the gate in Flagger's place, at most once in ``_ASK_INTERVAL``. Until the next question, the gate counts
        as closed.

        Questions keep a distance, because each change of the canary starts a pass, and each answer changes its record.
        """
        now = self._clock.now()
        if now < self._next_questions.get(canary.ref, now):
            return False
        self._next_questions[canary.ref] = now + _ASK_INTERVAL
        hook = FlaggerWebhook(
            type=WebhookType.CONFIRM_TRAFFIC_INCREASE,
            canary=canary.ref,
            phase=canary.phase,
            checksum=canary.checksum,
            metadata={},
        )
        return (await self._gates.answer(hook)).opened

    async def _lift(self, canary: Canary, leadership: Leadership) -> None:
        leadership.check()
        await self._write(canary, canary.suspension and rest.lift(canary.suspension))

    async def _write(self, canary: Canary, wanted: Suspension | None) -> None:
        written = await self._store.put_answer(self._flagger.suspend(canary, wanted))
        if written.is_resting != canary.is_resting:
            self._observer.hold_changed(canary.ref, "Flagger rests" if written.is_resting else "Flagger runs again")


def _find_lead(canary: Canary) -> datetime.timedelta:
    """How long the first weight serves before Flagger runs again.

    Flagger's next pass can come at once, and counts a metric without requests as a failed check. A team's own rollback
    webhook must not wait for that time.
    """
    seconds = 0.0 if canary.has_team_webhook(WebhookType.ROLLBACK) else min(read_interval(canary), _METRICS_SECONDS)
    return datetime.timedelta(seconds=seconds)
