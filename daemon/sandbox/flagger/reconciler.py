"""Runs one tick of one canary. The order of the stages follows measurements of the real Flagger.

The order is important. For example, Flagger calls no rollback webhook while pods are not ready, and it does not read
the weights again after a slow webhook.
"""

from daemon.sandbox.flagger.api_client import HaltedError
from daemon.sandbox.flagger.canary import (
    ACTIVE_PHASES,
    FAILED,
    FINALISING,
    INITIALIZED,
    PROGRESSING,
    PROMOTING,
    TOTAL_WEIGHT,
    UNINITIALIZED_PHASES,
    WAITING,
    WAITING_PROMOTION,
    Canary,
)
from daemon.sandbox.flagger.deployments import NotReadyError
from daemon.sandbox.flagger.istio_router import Weights
from daemon.sandbox.flagger.transitions import (
    TickContext,
    advance_weight,
    fail_promotion,
    finalise,
    roll_back,
    shift_to_primary,
    skip_analysis,
)
from daemon.sandbox.flagger.webhooks import WebhookFailedError


class CanaryTick:
    """The stages of a tick. A stage that returns False ends the tick."""

    def __init__(self, context: TickContext, canary: Canary) -> None:
        self._context = context
        self._canary = canary

    async def run(self) -> None:
        try:
            if self._canary.suspended:
                await self._context.send_event(self._canary, "skipping canary run as object is suspended")
            elif await self._bootstrap() and await self._has_work() and await self._is_primary_ready():
                # As in Flagger, the tick computes new weights from these, even if webhooks take a long time.
                weights = await self._context.router.read(self._canary)
                await self._analyse(weights)
        except HaltedError as halted:
            await self._context.send_warning(self._canary, str(halted))

    async def _analyse(self, weights: Weights) -> None:
        context = self._context
        canary = self._canary
        if canary.phase not in ACTIVE_PHASES or canary.phase == WAITING:
            await self._start()
            return

        if await self._restart_analysis() or not await self._is_canary_ready():
            return
        if canary.skips_analysis:
            await skip_analysis(context, canary)
            return
        if await self._run_rollback_webhooks():
            return

        if canary.phase == PROMOTING:
            await shift_to_primary(context, canary, weights)
        elif canary.phase == FINALISING:
            await finalise(context, canary)
        elif canary.failed_checks >= canary.threshold:
            await roll_back(context, canary)
        elif await context.checks.run(canary, weights.canary):
            await advance_weight(context, canary, weights)
        else:
            await context.status_writer.set(canary, failedChecks=canary.failed_checks + 1)

    async def _bootstrap(self) -> bool:
        """Create missing objects, and initialize a new canary. Return False while a new canary's primary is not
        ready."""
        canary = self._canary
        context = self._context
        services = {canary.canary_host: "", canary.primary_host: "-primary"}
        await context.deployments.ensure_services(canary, services)
        new = canary.phase in UNINITIALIZED_PHASES
        if new:
            await context.send_event(canary, "all the metrics providers are available!")
        await context.deployments.ensure_primary(canary)
        if new and not await self._is_primary_ready():
            return False
        await context.deployments.ensure_services(canary, {canary.apex: "-primary"})
        if new:
            await context.deployments.scale_to_zero(canary)
        await context.router.reconcile(canary)
        if new:
            await self._initialise()
        return True

    async def _initialise(self) -> None:
        before = self._canary.with_phase(INITIALIZED)
        await self._context.sync(self._canary, INITIALIZED)
        fresh = await self._context.read_canary(before)
        # As in Flagger, the rest of the tick uses only these two new values, and the old promoted revision.
        self._canary = before.with_status(
            lastAppliedSpec=fresh.last_applied, trackedConfigs=fresh.status.get("trackedConfigs")
        )
        await self._context.send_event(self._canary, f"Initialization done! {before.full_name}")

    async def _has_work(self) -> bool:
        """Return whether an analysis is running, or a new template needs one.

        In the phase Failed, Flagger records the deployed template before it starts the analysis. If that tick ends
        early, for example because the primary is not ready, Flagger does not analyse this template any more.
        """
        canary = self._canary
        context = self._context
        if canary.phase in ACTIVE_PHASES:
            return True

        template = await context.deployments.template(canary)
        configs = await context.deployments.read_configs(canary, template)
        if canary.phase == FAILED:
            weight = int(canary.status.get("canaryWeight", 0))
            await context.status_writer.sync(
                canary,
                template,
                FAILED,
                weight=weight,
                failed=canary.failed_checks,
                iterations=canary.iterations,
                configs=configs,
            )
        return canary.has_new_revision(template, configs)

    async def _is_primary_ready(self) -> bool:
        if self._canary.skips_analysis:
            return True  # Flagger does not check the primary
        try:
            await self._context.deployments.check_primary(self._canary)
        except NotReadyError as not_ready:
            await self._context.send_warning(self._canary, str(not_ready))
            if not_ready.is_final and self._canary.phase in (PROMOTING, FINALISING):
                await fail_promotion(self._context, self._canary, not_ready)
            elif not_ready.is_final:
                await roll_back(self._context, self._canary)
            return False
        return True

    async def _start(self) -> None:
        """Start the analysis of a new revision if the confirm-rollout webhooks approve it."""
        context = self._context
        # Flagger reads the Canary again. In the phase Failed, the webhooks then get the checksum of the new revision,
        # in the phase Initialized that of the old one.
        canary = await context.read_canary(self._canary)
        if not await self._is_rollout_confirmed(canary):
            return
        progressing = canary.with_phase(PROGRESSING)
        await context.send_event(progressing, f"New revision detected! Scaling up {canary.target_full_name}")
        await context.deployments.scale_from_zero(canary)
        await context.sync(canary, PROGRESSING)

    async def _is_rollout_confirmed(self, canary: Canary) -> bool:
        context = self._context
        for hook in canary.webhooks_of_type("confirm-rollout"):
            name = hook["name"]
            try:
                await context.webhooks.call(canary, hook, canary.phase)
            except WebhookFailedError:
                if canary.phase != WAITING:
                    await context.status_writer.phase(canary, WAITING)
                    text = f"Halt {canary.full_name} advancement waiting for approval {name}"
                    await context.send_warning(canary, text)
                return False
            await context.send_event(canary, f"Confirm-rollout check {name} passed")
        return True

    async def _restart_analysis(self) -> bool:
        """Restart the analysis if there is a new template, and return whether there was one. This does not scale up a
        canary with 0 replicas."""
        canary = self._canary
        context = self._context
        if canary.phase not in (PROGRESSING, WAITING_PROMOTION):
            return False
        template = await context.deployments.template(canary)
        if not canary.has_new_revision(template, await context.deployments.read_configs(canary, template)):
            return False
        await context.send_event(canary, f"New revision detected! Restarting analysis for {canary.target_full_name}")
        await context.router.write(canary, Weights(TOTAL_WEIGHT, 0))
        await context.sync(canary, PROGRESSING)
        return True

    async def _is_canary_ready(self) -> bool:
        try:
            await self._context.deployments.check_canary(self._canary)
        except NotReadyError as not_ready:
            await self._context.send_warning(self._canary, str(not_ready))
            if not_ready.is_final:
                await roll_back(self._context, self._canary)
            return False
        return True

    async def _run_rollback_webhooks(self) -> bool:
        """Call the rollback webhooks in order. The first success starts a rollback. Return whether one has started."""
        canary = self._canary
        context = self._context
        if canary.phase not in (PROGRESSING, WAITING_PROMOTION):
            return False
        for hook in canary.webhooks_of_type("rollback"):
            name = hook["name"]
            try:
                await context.webhooks.call(canary, hook, canary.phase)
            except WebhookFailedError:
                await context.send_event(canary, f"Rollback hook {name} not signaling a rollback")
                continue
            await context.send_warning(canary, f"Rollback check {name} passed")
            await context.send_warning(canary, f"Rolling back {canary.full_name} manual webhook invoked")
            await roll_back(context, canary)
            return True
        return False
