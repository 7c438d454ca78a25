"""Reverts a promoted revision: brings an earlier pod template back and lets the controller promote it at once.

``Reverter`` executes the steps for the command ``pullback revert``. ``RevertTask`` is a leader task that finishes an
interrupted revert, and starts one if ``promotion.on_alert`` says so.
"""

import asyncio
import contextlib
import dataclasses
from collections.abc import Awaitable, Callable, Iterable, Sequence
from typing import NamedTuple

from daemon.cluster.leader.election import Leadership
from daemon.cluster.policy import bake_failures
from daemon.cluster.policy.revisions import find_current, follows_broken_version, is_known_good, is_recorded_undo
from daemon.model import steps
from daemon.model.canary import Canary, CanaryPhase, CanaryRef, Revert
from daemon.model.gate import OnAlert
from daemon.model.revision import CanaryRevision, RevertState
from daemon.model.rollback import Rollback, Trigger
from daemon.revert import configuration, policy
from daemon.revert.policy import ChosenVersion, decision
from daemon.revert.policy.facts import RevertFacts
from daemon.revert.policy.other_writers import repeat_after_conflict
from daemon.revert.policy.restoration import Restoration
from daemon.revert.protocols import RevertClient
from daemon.rollback.context import Task, TaskContext
from daemon.traffic.controllers import revert_steps
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.controllers.kinds.flagger import count_early_pods
from daemon.util import errors, system
from daemon.util.concurrency import conflicts

REQUESTED_BY = "pullback (promotion.on_alert)"

_STEP_SECONDS = 2.0
"""The time between two steps of the leader task."""
_POLL_SECONDS = 0.5
"""The time between two steps of the command."""

type _Hold = Callable[[Canary], contextlib.AbstractAsyncContextManager[object]]
"""Surrounds the write of the pod template. It can suspend a GitOps object that would undo the write, and yield a
text about that."""


class Begun(NamedTuple):
    suspension: str
    """The result of the suspension of the workload's GitOps object. Empty if there was none."""
    restoration: Restoration
    """The revert's restoration, with the pods that it has really evicted."""


async def read_facts(
    reverts: RevertClient,
    canary: Canary,
    revisions: Iterable[CanaryRevision],
    rollbacks: Iterable[Rollback],
) -> RevertFacts:
    """Reads the canary and its workloads from the API server (invariant 17)."""
    state = await reverts.read(canary)
    history, served = await reverts.read_history(canary)
    is_way_back = canary.is_way_back and state.canary.release == canary.release
    return RevertFacts(
        state, history, served=served, revisions=tuple(revisions), rollbacks=tuple(rollbacks), is_way_back=is_way_back
    )


class Reverter:
    """Executes a revert, one step for each call. All steps are idempotent."""

    def __init__(
        self,
        reverts: RevertClient,
        clock: system.Clock,
        *,
        replaces_flagger: bool = False,
        hold: _Hold,
        owner_seconds: float = configuration.OWNER_SECONDS,
    ) -> None:
        """``replaces_flagger``: if Flagger does not promote the version soon, write it to the stable Deployment."""
        self._owner_seconds = owner_seconds
        self._reverts = reverts
        self._clock = clock
        self._replaces_flagger = replaces_flagger
        self._may_start_pods = replaces_flagger
        self._hold = hold

    async def begin(
        self, canary: Canary, state: RevertState, choice: ChosenVersion, by: str, reason: str = ""
    ) -> Begun:
        """Writes the ConfigMaps, and then the pod template. Raises Conflict if one has changed since it was read."""
        # A GitOps object does not undo what people have deployed with it.
        choice = _replacing(choice, state)
        hold = contextlib.nullcontext() if choice.is_deployed else self._hold(canary)
        async with hold as suspension, configuration.restored(self._reverts, canary, choice, replaced=state.workload):
            await configuration.check_that_it_stays(self._reverts, canary, choice, self._owner_seconds)
            choice = await configuration.replace_stale_pods(self._reverts, state.canary, choice)
            try:
                await self._write(canary, state, choice=choice, by=by, reason=reason)
            except errors.Conflict:
                latest = await self._reverts.read(canary)
                if (repeated := repeat_after_conflict(choice, state.workload, latest.workload)) is None:
                    raise
                await self._write(canary, state=latest, choice=repeated, by=by, reason=reason)
        return Begun(suspension if isinstance(suspension, str) else "", choice.restoration)

    async def _write(self, canary: Canary, state: RevertState, choice: ChosenVersion, by: str, reason: str) -> None:
        template = choice.template.restart(self._clock.now()) if choice.restarts else choice.template
        revert = Revert(
            template_hash=template.template_hash,
            replaced_template_hash=choice.replaced_template_hash or "",
            revision=choice.replaced_revision or "",
            by=by,
            reason=reason,
            at=self._clock.now(),
            was_deployed=choice.is_deployed,
            replaced_content=choice.replaced_content,
        )

        skips_first = policy.skips_analysis_first(state)
        if skips_first:
            await _retry(lambda: self._reverts.skip_analysis(canary, revert.template_hash, revert.at))
        try:
            await self._reverts.write_template(canary, state, template, revert)
        except errors.ExternalError:
            if skips_first:
                # The leader also does this, but a daemon is not required.
                with contextlib.suppress(errors.ExternalError):
                    await _retry(lambda: self._take_skip_back(state.canary))
            raise

    async def _take_skip_back(self, before: Canary) -> Canary:
        """Restores the analysis after a failed write. An earlier revert that is still on its way keeps its own skip."""
        if (earlier := before.analysis_skipped) is not None:
            return await self._reverts.skip_analysis(before, earlier.template_hash, earlier.since)
        return await self._reverts.restore_analysis(before)

    async def advance(self, canary: Canary) -> revert_steps.RevertStep:
        """Executes and returns the next step. After a conflict, the step is decided again."""
        return await _retry(lambda: self._advance(canary))

    async def _advance(self, canary: Canary) -> revert_steps.RevertStep:
        state = await self._reverts.read(canary)
        step = policy.plan_revert(state)
        match step:
            case revert_steps.SkipAnalysis() | revert_steps.PromoteFully():
                await self._reverts.skip_analysis(state.canary, state.workload.template_hash, self._clock.now())
            case revert_steps.RestoreAnalysis():
                await self._reverts.restore_analysis(canary)
            case steps.Wait() if self._replaces_flagger and policy.has_stalled(state, self._clock.now()):
                return await self._deploy_to_stable(canary, state)
            case steps.Wait() if self._may_start_pods and (pods := count_early_pods(state)):
                with contextlib.suppress(errors.Rejected):  # Flagger then starts them
                    await self._reverts.scale_target(canary, state.workload, pods)
                self._may_start_pods = False  # an autoscaler can remove them again
            case steps.Wait() | revert_steps.Finished() | revert_steps.Failed():
                pass
        return step

    async def _deploy_to_stable(self, canary: Canary, state: RevertState) -> revert_steps.RevertStep:
        try:
            await self._reverts.restore_stable(canary, state.workload.all_images)
        except errors.Rejected as error:
            return steps.Wait(f"Flagger does not promote the version, and {error}")
        # An equal spec does not show that the pods have the content too, so only a read shows whether that was a write.
        state = await self._reverts.read(canary)
        if state.stable is None or not state.stable.has_version_of(state.workload):
            return steps.Wait(f"{canary.stable_workload} gets the version, because Flagger has not promoted it yet")
        if state.pending_stable_rollout:
            return steps.Wait(f"{canary.stable_workload}: {state.pending_stable_rollout}")
        return revert_steps.Finished(
            f"Flagger has not promoted the version yet ({state.canary.phase}), so {canary.stable_workload} was changed "
            "directly; after the next pass of Flagger, the daemon of Pullback restores spec.skipAnalysis"
        )


def _replacing(choice: ChosenVersion, state: RevertState) -> ChosenVersion:
    """Fills in the template and the revision that ``choice`` replaces.

    The bad version is that of ``state``, and not the template that another client makes of it later.
    """
    known_hash = choice.replaced_template_hash
    known_revision = choice.replaced_revision
    return dataclasses.replace(
        choice,
        replaced_template_hash=state.workload.template_hash if known_hash is None else known_hash,
        replaced_revision=state.canary.revision if known_revision is None else known_revision,
    )


async def _retry[T](write: Callable[[], Awaitable[T]]) -> T:
    """Repeats a write after a conflict, because controllers write the same objects."""
    return await conflicts.retry(write, pause=0.05)


async def run_until_ended(
    reverter: Reverter, canary: Canary, report: Callable[[str], None]
) -> revert_steps.Finished | revert_steps.Failed:
    """Executes all steps. ``report`` is called with what the revert waits for, when that changes."""
    reported = ""
    while True:
        try:
            step = await reverter.advance(canary)
        except (errors.Conflict, errors.Unavailable) as error:
            step = steps.Wait(str(error))
        if isinstance(step, revert_steps.Finished | revert_steps.Failed):
            return step
        if isinstance(step, steps.Wait) and step.detail != reported:
            reported = step.detail
            report(reported)
        if isinstance(step, steps.Wait | revert_steps.PromoteFully):
            await asyncio.sleep(_POLL_SECONDS)


class RevertTask(Task):
    """Implements ``LeaderTask``."""

    name = "revert"

    def __init__(
        self,
        context: TaskContext,
        *,
        reverts: RevertClient,
        hold: _Hold,
        report: Callable[[Canary, Sequence[str], str], Awaitable[None]],
    ) -> None:
        """``report`` gets the images of a revert that has begun, and the result of ``Reverter.begin``."""
        super().__init__(context)
        self._report = report
        self._reverts = reverts
        self._hold = hold

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self._store.canary(ref)
        if canary is None or canary.deleting or self._dry_run:
            return False
        return canary.analysis_skipped is not None or self._is_interrupted(canary) or self._is_requested(canary)

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        canary = self._store.canary(ref)
        if canary is None or not self.concerns(ref):
            return None
        active = (record for record in self._store.records(ref) if record.is_active)
        is_rolled_back = any(record.revision == canary.revision for record in active)
        if policy.is_restore_due(
            canary, self._store.workload(canary), self._clock.now(), is_rolled_back=is_rolled_back
        ):
            leadership.check()
            await self._store.put_answer(self._reverts.restore_analysis(canary))
        elif self._is_interrupted(canary) and await self._has_good_template(canary):
            leadership.check()
            await self._build_reverter(canary).advance(canary)
        elif self._is_requested(canary):
            leadership.check()
            await self._begin(canary)
        return _STEP_SECONDS

    def _build_reverter(self, canary: Canary) -> Reverter:
        # Only with this setting does the daemon have the permission to change Deployments.
        may_deploy = self._snapshots.promotion_policy(canary).on_alert is OnAlert.REVERT
        return Reverter(self._reverts, self._clock, replaces_flagger=may_deploy, hold=self._hold)

    def _is_interrupted(self, canary: Canary) -> bool:
        """Whether a revert has begun and not ended.

        The version must have a record of an earlier promotion. Otherwise, any user who can annotate a
        Deployment could skip the analysis of its Canary.
        """
        workload = self._store.workload(canary)
        if workload is None or workload.revert is None or canary.promotion_failed:
            return False
        if self._clock.now() - workload.revert.at > policy.MAX_REVERT_DURATION or revert_steps.has_ended(
            canary, workload
        ):
            return False
        if canary.is_under_analysis and canary.revision == canary.promoted_revision != workload.revert.revision:
            return False  # the revert has ended, and this is a later release of ConfigMaps or Secrets
        is_named_by_pods = bool(controller_of(canary).traits.revision_label)  # see _has_good_template
        return is_named_by_pods or is_known_good(workload, self._store.revisions(canary.ref))

    async def _has_good_template(self, canary: Canary) -> bool:
        """Whether the workload's pod template is known to be good.

        A restored template of a Rollout has another hash than its record. Its ReplicaSet connects the two.
        """
        workload = self._store.workload(canary)
        records = self._store.revisions(canary.ref)
        if workload is None or is_known_good(workload, records):
            return workload is not None
        history, _ = await self._reverts.read_history(canary)
        revisions = (one.revision for one in history if one.template_hash == workload.template_hash)
        return any(is_known_good(workload, records, revision) for revision in revisions)

    def _is_requested(self, canary: Canary) -> bool:
        """Whether an alert about the promoted revision requests a revert.

        The result of a revert, of an undo or of a fix is never reverted without a person (invariant 20).
        """
        if canary.phase is not CanaryPhase.SUCCEEDED:
            return False
        if self._snapshots.promotion_policy(canary).on_alert is not OnAlert.REVERT:
            return False
        workload = self._store.workload(canary)
        if workload is None or workload.revert is not None or self._snapshots.bake_ends_at(canary) is None:
            return False
        if workload.undone_revert is not None:
            return False  # the deployment would undo it again; a person is paged
        revisions = self._store.revisions(canary.ref)
        if is_recorded_undo(canary, revisions) or follows_broken_version(canary, revisions):
            return False
        return any(_requests_revert(record, canary, revisions) for record in self._store.records(canary.ref))

    async def _begin(self, canary: Canary) -> None:
        facts = await read_facts(
            self._reverts, canary, self._store.revisions(canary.ref), self._store.records(canary.ref)
        )
        state = facts.state
        if state.workload.revert is not None or state.canary.revision != canary.revision:
            return  # the store is not up to date
        choice = decision.decide(await configuration.add_to_facts(self._reverts, canary, facts))
        if not isinstance(choice, ChosenVersion):
            problem = choice.problem if isinstance(choice, decision.Refusal) else "people have deployed another version"
            raise errors.Rejected(f"{canary.ref} is not reverted: {problem}")
        if choice.doubt:
            raise errors.Rejected(f"{canary.ref} is not reverted without a person: {choice.doubt}")
        begun = await self._build_reverter(canary).begin(canary, state, choice, REQUESTED_BY)
        await self._report(canary, choice.template.images, begun.suspension)


def _requests_revert(page: Rollback, canary: Canary, revisions: Sequence[CanaryRevision]) -> bool:
    """Whether the record is an open page about the latest promotion. It can be from before the end of that."""
    release = find_current(revisions, canary)
    since = (release and release.started_at) or canary.analysis_started_at
    if not page.is_in_force or page.revision != canary.revision or since is None:
        return False
    is_open = page.started_at >= since and bake_failures.find_end(page, revisions) is None
    is_automatic = page.trigger in {Trigger.ALERT, Trigger.DETECTION} and not page.grounds.is_older_trouble
    return is_open and is_automatic and bake_failures.is_page_after_promotion(page)
