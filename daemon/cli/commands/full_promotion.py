"""With ``--full``, ``pullback promote`` gives all requests to one version, without its remaining steps.

Pages print this command, and people paste it late, twice, or right after the command that deploys the version again.
So it waits until the release can be promoted, and never promotes another version than the one that it names.
"""

import asyncio
import contextlib
import dataclasses
from collections.abc import Sequence

from daemon.cli import cluster, seen_version
from daemon.cli.cluster import AnnotationChange, CanaryReading
from daemon.cli.output.terminal import ProgressLine
from daemon.cluster.policy.standstill import awaits_release
from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.flagger.adapter import plan_skip
from daemon.kubernetes.flagger.writer import FlaggerWriter
from daemon.model import annotations
from daemon.model.canary import Canary, CanaryPhase, CanaryRef, SkippedAnalysis
from daemon.model.resources import DEPLOYMENT
from daemon.model.revision import PodTemplate
from daemon.oncall.actions import confirmations, full_promotion, user_actions
from daemon.oncall.actions.full_promotion import Progress
from daemon.release.enforcement.policy import holds
from daemon.revert.clients import KubernetesRevertClient
from daemon.settings import Settings
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.ownership import USER
from daemon.util import errors

_POLL_SECONDS = 1.0
_WAIT_SECONDS = 600.0
"""How long the command waits for the release: the default progress deadline of both controllers."""


@dataclasses.dataclass(slots=True)
class FullPromotion:
    """The full promotion of one version. All methods raise ``PullbackError`` if the version cannot be promoted."""

    settings: Settings
    client: KubernetesClient
    ref: CanaryRef
    revision: str | None
    """The revision to promote. None means the version that the workload has at the first read."""
    reason: str
    _awaited_template: str = dataclasses.field(default="", init=False)
    """The hash of the pod template to promote, if the controller had no name for its version at the first read."""

    async def wait(self, *, until_promoted: bool = False) -> tuple[CanaryReading, Progress]:
        """Waits until the release is ready for its promotion, or promoted. With ``until_promoted``, only the latter
        counts."""
        ends = {Progress.PROMOTED} if until_promoted else {Progress.PROMOTED, Progress.READY}
        reading, progress = await self._read()
        with ProgressLine(progress.value) as line, contextlib.suppress(TimeoutError):
            async with asyncio.timeout(_WAIT_SECONDS):
                while progress not in ends:
                    line.update(progress.value)
                    await asyncio.sleep(_POLL_SECONDS)
                    reading, progress = await self._read()
        if progress not in ends:
            raise errors.PullbackError(f"{self.ref} is not promoted after {_WAIT_SECONDS:g} s: {progress.value}")
        return reading, progress

    async def _read(self) -> tuple[CanaryReading, Progress]:
        reading = await cluster.read_canary_status(self.settings, self.client, self.ref)
        status = reading.status
        if self.revision is None and self._awaits_name(reading):
            return reading, Progress.STARTING
        self.revision = self.revision or status.canary.revision
        if self.revision != status.canary.revision:  # only a whole release names its ConfigMaps
            status = await seen_version.add_live_config(status, self.client)

        is_restarted = not full_promotion.is_newest(status, self.revision) and await self._is_restarted(reading)
        workload = reading.view.store.workload(status.canary)
        rollbacks = tuple(reading.view.store.records(self.ref))
        progress = full_promotion.find_progress(
            status,
            workload,
            self.revision,
            is_restarted=is_restarted,
            rollbacks=rollbacks,
            now=self.client.clock.now(),
        )
        return reading, progress

    def _awaits_name(self, reading: CanaryReading) -> bool:
        """Whether the controller has no revision for the deployed pod template yet.

        Flagger notices a deployment only at its next interval, and names the previous version until then.
        """
        canary = reading.status.canary
        store = reading.view.store
        workload = store.workload(canary)
        if workload is None or not controller_of(canary).traits.polls_gates:
            return False
        if self._awaited_template not in {"", workload.template_hash}:
            raise confirmations.refuse(reading.status, "another version was deployed meanwhile, so nothing is promoted")
        self._awaited_template = workload.template_hash
        is_unnoticed = awaits_release(canary, workload, store.stable_workload(canary), store.revisions(self.ref))
        return is_unnoticed or reading.status.succeeded or canary.phase is CanaryPhase.WAITING

    async def _is_restarted(self, reading: CanaryReading) -> bool:
        canary = reading.status.canary
        store = reading.view.store
        workload = store.workload(canary)
        named = next((record for record in store.revisions(self.ref) if record.revision == self.revision), None)
        if not controller_of(canary).traits.copies_to_stable or named is None or workload is None:
            return False
        history: Sequence[PodTemplate] = ()
        if canary.workload_kind == DEPLOYMENT:
            history, _ = await self._controller.read_history(canary)
        return full_promotion.is_restart(named, workload, history)

    @property
    def _controller(self) -> KubernetesRevertClient:
        return KubernetesRevertClient(self.client, lambda _: USER)

    async def approve(self) -> int:
        """Adds the approval of this person if the stage driver needs it. Returns how many others must approve."""
        user = await cluster.read_user(self.client)
        now = self.client.clock.now()
        tolerance = self.settings.correlation.clock_tolerance
        missing = 0

        async def plan() -> AnnotationChange:
            nonlocal missing
            status = (await self._read())[0].status
            changes, missing = user_actions.plan_missing_approval(
                status, self.reason, user=user, now=now, clock_tolerance=tolerance
            )
            return AnnotationChange(status.canary, changes)

        await cluster.change_annotations(self.client, plan)
        return missing

    async def instruct_controller(self) -> None:
        canary = await user_actions.retry_conflicts(self._skip_analysis, "canary")
        if not controller_of(canary).traits.copies_to_stable:
            return
        # The field would apply to later releases too. If this command is interrupted, the daemon removes it.
        try:
            await self.wait(until_promoted=True)
        except errors.PullbackError:
            await self._restore_analysis(canary)
            raise
        await self._restore_analysis(canary)

    async def _skip_analysis(self) -> Canary:
        user = await cluster.read_user(self.client)
        now = self.client.clock.now()
        reading, progress = await self.wait()
        canary = reading.status.canary
        if progress is Progress.PROMOTED:
            return canary

        if ended_hold := holds.end_by_hand(canary, user):
            reason = {annotations.ACTION_REASON: annotations.limit_text(self.reason)}
            canaries = KubernetesCanaryClient(self.client, {self.ref: canary}.get)
            canary = await canaries.annotate(canary, ended_hold | reason)

        if not controller_of(canary).traits.copies_to_stable:
            return await self._controller.skip_analysis(canary, "", now)
        if canary.skips_analysis:
            return canary
        workload = reading.view.store.workload(canary)
        skipped = SkippedAnalysis(workload.template_hash if workload else "", now)
        writer = FlaggerWriter(self.client, lambda _: USER)
        return await writer.change(self.ref, lambda edit: plan_skip(edit, skipped), canary.resource_version)

    async def _restore_analysis(self, skipping: Canary) -> None:
        async def attempt() -> None:
            latest = await cluster.read_canary(self.settings, self.client, self.ref)
            # A revert, or another call of this command, can have skipped the analysis of another version since.
            if latest.analysis_skipped == skipping.analysis_skipped:
                await self._controller.restore_analysis(latest)

        await user_actions.retry_conflicts(attempt, "Canary")
