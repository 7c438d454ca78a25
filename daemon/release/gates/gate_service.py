"""Answers Flagger's webhooks within their time limit: runs the checks of a gate and applies ``policy.gate_rules``.

For the ``rollback`` webhook, Flagger treats 200 to 202 as "roll back". For the others, 200 opens the gate. Flagger asks
``rollback`` once per interval, and not while pods are not ready. Therefore Pullback writes weight 0 itself, and this
answer only makes Flagger fail the revision, too.
"""

import asyncio
import dataclasses
import functools
from collections.abc import Callable, Mapping

from daemon.cluster.policy import revisions
from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryPhase
from daemon.model.decision import (
    Decision,
    GateAnswer,
    GateSnapshot,
    Reason,
    Verdict,
    closed_as_unknown,
    closed_by,
    closed_gate,
    open_gate,
)
from daemon.model.gate import (
    ACCEPTANCE_GATES,
    CheckResult,
    CheckState,
    CheckStatus,
    CheckTarget,
    FlaggerWebhook,
    GateProfile,
    WebhookType,
)
from daemon.release.gates.check_runner import CheckRunner
from daemon.release.gates.gate_context import (
    INCREASES,
    GateContext,
    GateLimits,
    GateResults,
    check_names,
    passed_checks,
)
from daemon.release.gates.policy import gate_rules
from daemon.rollback.live_reader import LiveReader
from daemon.rollback.policy import propagation
from daemon.rollback.reconcile_state import ReconcileStates, WebhookRecord
from daemon.traffic.limit.restrictions import asks_for_checks
from daemon.util import errors, system
from daemon.util.concurrency.ranks import Rank, ranked

_NOTIFICATIONS = frozenset({WebhookType.EVENT, WebhookType.POST_ROLLOUT})
"""Webhooks that ask no question."""

_RULES: Mapping[WebhookType, Callable[[GateSnapshot], GateAnswer]] = {
    WebhookType.CONFIRM_ROLLOUT: gate_rules.confirm_rollout,
    WebhookType.PRE_ROLLOUT: gate_rules.pre_rollout,
    WebhookType.ROLLOUT: gate_rules.rollout,
    WebhookType.CONFIRM_TRAFFIC_INCREASE: gate_rules.traffic_increase,
    WebhookType.CONFIRM_PROMOTION: gate_rules.promotion,
}


_ANALYSIS_PHASES = PRIMARY_CHANGING | {CanaryPhase.PROGRESSING, CanaryPhase.WAITING_PROMOTION}
"""Phases in which Flagger's status has the revision that it releases."""

_DRY_RUN = open_gate(Reason.DRY_RUN, "every gate is open in a dry run")
_UNKNOWN_WORKLOAD = CheckResult(CheckState.UNDECIDED, "no result: the workload of this revision is unknown")


class GateService:
    """Answers webhooks of Flagger, and the same questions for the stage driver."""

    def __init__(
        self,
        *,
        store: Store,
        states: ReconcileStates,
        context: GateContext,
        check_runner: CheckRunner | None,
        canaries: protocols.CanaryClient | None,
        clock: system.Clock,
        observer: protocols.Observer,
        limits: GateLimits,
        live: LiveReader,
    ) -> None:
        """Without ``check_runner`` and ``canaries``, only ``preview`` works. It uses recorded check results."""
        self._live = live
        self._store = store
        self._states = states
        self.context = context
        self._check_runner = check_runner
        self._canaries = canaries
        self._clock = clock
        self._observer = observer
        self._limits = limits

    async def answer(self, hook: FlaggerWebhook) -> GateAnswer:
        """Answers a webhook of Flagger. That takes at most the timeouts of ``GateLimits``, and a few calls of the API
        server if a gate opens."""
        canary = self._store.canary(hook.canary)
        if canary is None:
            answer = _DRY_RUN if self._limits.dry_run and hook.type in _RULES else _answer_without_canary(hook)
        else:
            answer = await self._answer(hook, canary)
            self._states.get_or_create(hook.canary).remember_webhook(
                WebhookRecord(self._clock.now(), hook, answer.opened, answer.decision)
            )
        self._observer.gate_answered(hook, answer.decision, opened=answer.opened)
        return answer

    async def evaluate(self, webhook_type: WebhookType, canary: Canary) -> GateAnswer:
        """Answers the stage driver in the same way as Flagger: runs checks and uses approvals."""
        # The stage driver asks both first gates itself, so that it counts the failures of each.
        ask = self._ask_gate if webhook_type in ACCEPTANCE_GATES else self._evaluate
        answer = await ask(webhook_type, canary)
        hook = FlaggerWebhook(type=webhook_type, canary=canary.ref, phase=canary.phase.value, checksum="", metadata={})
        self._observer.gate_answered(hook, answer.decision, opened=answer.opened)
        return answer

    def preview(self, webhook_type: WebhookType, canary: Canary) -> GateAnswer:
        """Returns the answer that the known check results give. Runs no check, uses no approval, records nothing."""
        if webhook_type is WebhookType.ROLLBACK:
            return self._answer_rollback(None, canary)
        if webhook_type in canary.hold_webhook_types:
            return self._answer_hold(webhook_type, canary)
        if canary.skips_gates:
            return open_gate(Reason.OPEN, "the Canary has no webhook for this gate")
        if canary.webhook_types and self._only_observes(canary):
            return _DRY_RUN
        if self._limits.are_assumed:
            snapshot = self.context.build_snapshot(webhook_type, canary, GateResults(), ours=True)
            return gate_rules.repeat_recorded(snapshot, webhook_type)
        return self._preview(webhook_type, canary, ours=True)

    def _only_observes(self, canary: Canary) -> bool:
        """Whether the gates only observe this canary, because a dry run holds no release. A pause, a rollback or a
        revert that a person has requested still applies."""
        if not self._limits.dry_run or canary.is_paused or canary.analysis_skipped is not None:
            return False
        return self.context.active_rollback(canary) is None

    def _preview(self, webhook_type: WebhookType, canary: Canary, *, ours: bool) -> GateAnswer:
        for gate in self.context.find_owed_gates(webhook_type, canary):
            acceptance = self._preview(gate, canary, ours=ours)
            if not acceptance.opened:
                return acceptance
        profile = self.context.profile(canary)
        names = check_names(webhook_type, profile)
        if webhook_type in INCREASES and canary.is_by_pipeline and not self.context.weight(canary):
            names = ()  # its success criteria begin to run with its first weight
        target = self.context.check_target(webhook_type, canary, profile)
        if target is not None:
            checks = self.context.known_results(webhook_type, names, target)
        else:
            checks = tuple(CheckStatus(name, _UNKNOWN_WORKLOAD, None) for name in names)
        return _RULES[webhook_type](self.context.build_snapshot(webhook_type, canary, GateResults(checks), ours=ours))

    # -- one answer

    async def _answer(self, hook: FlaggerWebhook, canary: Canary) -> GateAnswer:
        ours = bool(canary.checksum) and hook.checksum == canary.checksum
        if hook.type is WebhookType.ROLLBACK:
            if ours and canary.phase is CanaryPhase.PROGRESSING and self.context.active_rollback(canary) is None:
                await self._start_first_checks(canary)
            return self._answer_rollback(hook, canary, ours=ours)
        if hook.type in _NOTIFICATIONS:
            return open_gate(Reason.RECORDED, "recorded")
        if hook.type in canary.hold_webhook_types:
            return await self._permit(canary, functools.partial(self._answer_hold, hook.type))
        if self._only_observes(canary):
            return _DRY_RUN

        if hook.type is WebhookType.CONFIRM_ROLLOUT or (ours and canary.phase in _ANALYSIS_PHASES):
            # At confirm-rollout, Flagger's status and its checksum can still be those of the previous revision.
            answer = await self._evaluate(hook.type, canary)
            # Without routes, Flagger can have the provider kubernetes, which ignores the steps.
            can_defer = (
                hook.type is WebhookType.PRE_ROLLOUT and self._store.routes(canary) and not self.context.weight(canary)
            )
            return gate_rules.defer_pre_rollout(answer, canary) if can_defer else answer
        # The webhook is about another revision, or not from Flagger. It must not start checks or use an approval.
        return self._preview(hook.type, canary, ours=hook.type is WebhookType.ROLLOUT)

    def _answer_hold(self, webhook_type: WebhookType, canary: Canary) -> GateAnswer:
        if self._only_observes(canary):
            return _DRY_RUN
        return gate_rules.hold_only(self.context.build_snapshot(webhook_type, canary, GateResults(), ours=True))

    async def _start_first_checks(self, canary: Canary) -> None:
        """Starts the first checks of a release when Flagger asks for a rollback. The answer never waits for them.

        In an analysis by iterations, Flagger asks only for a rollback until it promotes.
        """
        if asks_for_checks(canary) and not self._limits.dry_run:
            await self._ask_owed_gates(WebhookType.ROLLBACK, canary, timeout=0)

    async def _ask_owed_gates(self, webhook_type: WebhookType, canary: Canary, *, timeout: float) -> GateAnswer | None:
        """Asks the earlier gates that must open before this one. Returns the answer of the first that is closed, or
        None."""
        for gate in self.context.find_owed_gates(webhook_type, canary):
            answer = await self._ask_within(gate, canary, timeout)
            if not answer.opened:
                return answer
        return None

    async def _evaluate(self, webhook_type: WebhookType, canary: Canary) -> GateAnswer:
        refusal = await self._ask_owed_gates(webhook_type, canary, timeout=self._limits.response_timeout)
        return refusal or await self._ask_gate(webhook_type, canary)

    async def _ask_gate(self, webhook_type: WebhookType, canary: Canary) -> GateAnswer:
        is_pre_rollout = webhook_type is WebhookType.PRE_ROLLOUT
        timeout = self._limits.pre_rollout_timeout if is_pre_rollout else self._limits.response_timeout
        return await self._ask_within(webhook_type, canary, timeout)

    async def _ask_within(self, webhook_type: WebhookType, canary: Canary, timeout: float) -> GateAnswer:
        """Runs the checks of the gate, waits for them up to ``timeout`` seconds, and returns the gate's answer."""
        results = await self._run_checks(webhook_type, canary, timeout)
        # A rollback can have started while the checks ran.
        canary = self._store.canary(canary.ref) or canary

        def decide(latest: Canary) -> GateAnswer:
            return _RULES[webhook_type](self.context.build_snapshot(webhook_type, latest, results, ours=True))

        answer = await self._permit(canary, decide) if webhook_type in INCREASES else decide(canary)
        if answer.decision.reason is Reason.APPROVED and answer.opened:
            answer = await self._use_approval(canary, results)
        return dataclasses.replace(
            answer, results=results.checks + ((results.load,) if results.load is not None else ())
        )

    async def _run_checks(self, webhook_type: WebhookType, canary: Canary, timeout: float) -> GateResults:
        profile = self.context.profile(canary)
        target = self.context.check_target(webhook_type, canary, profile)
        names = check_names(webhook_type, profile)
        not_run = tuple(CheckStatus(name, _UNKNOWN_WORKLOAD if target is None else None, None) for name in names)
        if profile is None or target is None or self._check_runner is None:
            return GateResults(not_run)

        # The load starts even if no check runs. A later call reads its result.
        load = None
        if _needs_load(webhook_type, profile, target):
            load = self._check_runner.start_load(webhook_type, profile.load, target)

        if not names or self._is_soaking(webhook_type, canary):
            # Not "passed": the soak time can be over when the answer is evaluated.
            return GateResults(not_run, load)
        checks = await self._check_runner.run(
            webhook_type,
            names,
            target,
            timeout=timeout,
            passed=passed_checks(self.context.record(canary, webhook_type)),
            max_age=self._limits.max_result_age if webhook_type in INCREASES else None,
        )
        return GateResults(checks, load)

    def _is_soaking(self, webhook_type: WebhookType, canary: Canary) -> bool:
        """Whether the gate stays closed whatever the checks find."""
        return (
            webhook_type in INCREASES
            and gate_rules.find_blocker(self.context.build_snapshot(webhook_type, canary, GateResults(), ours=True))
            is not None
        )

    async def _permit(self, canary: Canary, decide: Callable[[Canary], GateAnswer]) -> GateAnswer:
        """Returns the answer of ``decide``. The cache can close a gate, but the gate opens only if a live read gives
        the same answer (invariant 17)."""
        answer = decide(canary)
        weight = self.context.weight(canary)
        if not answer.opened or answer is _DRY_RUN:
            return answer
        try:
            await self._live.read(canary.ref)
        except errors.ExternalError as error:
            return closed_as_unknown(f"the current weight is unknown: {error}")
        # The checks have judged this release at this weight.
        latest = self._store.canary(canary.ref)
        if latest is None or latest.release != canary.release:
            return closed_as_unknown("the revision has just changed")
        if self.context.weight(latest) != weight:
            return closed_as_unknown("the weight has just changed")
        return decide(latest)

    async def _use_approval(self, canary: Canary, results: GateResults) -> GateAnswer:
        record = self.context.record(canary)
        approval = canary.approval
        if record is None or record.started_at is None or approval is None or self._canaries is None:
            return closed_as_unknown("the use of the approval cannot be recorded")
        if set(approval.used_by) != set(approval.by):
            try:
                async with asyncio.timeout(self._limits.response_timeout):
                    with ranked(Rank.INTENT):
                        await self._store.put_answer(
                            self._canaries.mark_approval_used(canary.ref, approval, record.started_at)
                        )
            except (errors.ExternalError, TimeoutError) as error:
                return closed_as_unknown(f"the use of the approval could not be recorded: {error}")
        # A rollback can have started during the write.
        canary = self._store.canary(canary.ref) or canary
        return gate_rules.promotion(
            self.context.build_snapshot(WebhookType.CONFIRM_PROMOTION, canary, results, ours=True)
        )

    def _answer_rollback(self, hook: FlaggerWebhook | None, canary: Canary, *, ours: bool = True) -> GateAnswer:
        if self.context.active_rollback(canary) is None:
            return closed_gate(
                Verdict.IGNORE, Reason.NO_ROLLBACK, f"no rollback of revision {canary.revision} is active"
            )
        if not ours and hook is not None:
            return closed_as_unknown(
                f"checksum {hook.checksum or '(none)'} is not that of revision {canary.revision} ({canary.checksum})"
            )

        refusal = self.context.check_stable_ready(canary)
        if refusal is not None:
            # Flagger would send all requests to the primary. It treats one with 0 replicas as ready.
            return closed_by(refusal)

        state = self._states.get_or_create(canary.ref)
        request = state.request
        has_outage = revisions.has_outage(revisions.find_current(self._store.revisions(canary.ref), canary))
        snapshot = self.context.snapshot_of_rollback(state)
        is_urgent = has_outage and not self._limits.keeps_pods
        if delay := propagation.find_delay(snapshot, self._limits.propagation, is_urgent=is_urgent):
            detail = f"the routes are at 0, and the pods stay for {delay:.0f} s more, until all proxies have the routes"
            return closed_gate(Verdict.ROLL_BACK, Reason.ROLLBACK_ACTIVE, detail)
        return GateAnswer(
            opened=True,
            decision=Decision(Verdict.ROLL_BACK, Reason.ROLLBACK_ACTIVE, request.reason if request else ""),
        )


def _needs_load(webhook_type: WebhookType, profile: GateProfile, target: CheckTarget) -> bool:
    return bool(profile.load) and webhook_type in {WebhookType.ROLLOUT, *INCREASES} and target.weight > 0


def _answer_without_canary(hook: FlaggerWebhook) -> GateAnswer:
    if hook.type in _NOTIFICATIONS:
        return open_gate(Reason.RECORDED, "recorded")
    detail = f"canary {hook.canary} is unknown"
    if hook.type is WebhookType.ROLLBACK:
        return closed_gate(Verdict.IGNORE, Reason.NO_ROLLBACK, detail)
    return closed_as_unknown(detail)
