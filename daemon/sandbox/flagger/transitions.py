"""The changes that a tick makes: increase the weight, promote, fail and roll back."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from daemon.sandbox.flagger.canary import (
    FAILED,
    FINALISING,
    PROGRESSING,
    PROMOTING,
    SUCCEEDED,
    TOTAL_WEIGHT,
    WAITING_PROMOTION,
    Canary,
)
from daemon.sandbox.flagger.checks import AnalysisChecks
from daemon.sandbox.flagger.deployments import Deployments, NotReadyError
from daemon.sandbox.flagger.istio_router import IstioRouter, Weights
from daemon.sandbox.flagger.status_writer import StatusWriter
from daemon.sandbox.flagger.webhooks import WARNING, WebhookClient, WebhookFailedError


@dataclass(frozen=True, slots=True)
class TickContext:
    """The components that a tick uses."""

    deployments: Deployments
    router: IstioRouter
    status_writer: StatusWriter
    webhooks: WebhookClient
    checks: AnalysisChecks
    read_canary: Callable[[Canary], Awaitable[Canary]]

    async def send_event(self, canary: Canary, message: str) -> None:
        await self.webhooks.send_event(canary, message)

    async def send_warning(self, canary: Canary, message: str) -> None:
        await self.webhooks.send_event(canary, message, WARNING)

    async def sync(self, canary: Canary, phase: str, *, weight: int = 0) -> None:
        """Set the phase, and record the deployed template as the last applied revision."""
        template = await self.deployments.template(canary)
        configs = await self.deployments.read_configs(canary, template)
        await self.status_writer.sync(canary, template, phase, weight=weight, configs=configs)


async def roll_back(context: TickContext, canary: Canary) -> None:
    """Set the routes to the primary, scale the canary to 0, and set the status to Failed."""
    if canary.failed_checks >= canary.threshold:
        text = f"Rolling back {canary.full_name} failed checks threshold reached {canary.failed_checks}"
        await context.send_warning(canary, text)
    await context.router.write(canary, Weights(TOTAL_WEIGHT, 0))
    await context.send_warning(canary.with_phase(FAILED), f"Canary failed! Scaling down {canary.full_name}")
    await context.deployments.scale_to_zero(canary)
    await context.sync(canary, FAILED)
    await run_post_rollout_webhooks(context, canary, FAILED)


async def fail_promotion(context: TickContext, canary: Canary, reason: NotReadyError) -> None:
    """Send all traffic to the canary, because the pods of the primary do not become ready with the new template."""
    await context.send_warning(canary, f"Promotion of {canary.target_full_name} failed, primary not ready: {reason}")
    await context.router.write(canary, Weights(0, TOTAL_WEIGHT))
    await context.sync(canary, FAILED, weight=TOTAL_WEIGHT)
    await run_post_rollout_webhooks(context, canary, FAILED)


async def run_post_rollout_webhooks(context: TickContext, canary: Canary, phase: str) -> None:
    """Call the post-rollout webhooks once. Their responses change nothing. The events contain the old phase."""
    for hook in canary.webhooks_of_type("post-rollout"):
        try:
            await context.webhooks.call(canary, hook, phase)
        except WebhookFailedError as error:
            await context.send_warning(canary, f"Post-rollout hook {hook['name']} failed {error}")
            return
        await context.send_event(canary, f"Post-rollout check {hook['name']} passed")


async def advance_weight(context: TickContext, canary: Canary, weights: Weights) -> None:
    """Increase the canary weight by one step, or start the promotion after the last step.

    ``weights`` are from the start of the tick.
    """
    step = canary.next_step(weights.canary)
    if step <= 0:
        return
    if canary.phase != WAITING_PROMOTION and not await _is_increase_confirmed(context, canary):
        return
    if weights.canary >= canary.max_weight:
        await _promote(context, canary)
        return
    raised = Weights(max(weights.primary - step, 0), min(weights.canary + step, TOTAL_WEIGHT))
    await context.router.write(canary, raised)
    await context.status_writer.set(canary, canaryWeight=raised.canary)
    await context.send_event(canary, f"Advance {canary.full_name} canary weight {raised.canary}")


async def shift_to_primary(context: TickContext, canary: Canary, weights: Weights) -> None:
    """Shift the traffic to the promoted primary.

    As in Flagger, a canary with stepWeightPromotion and weight 0 stays in the phase Promoting.
    """
    step = canary.promotion_step
    if step == 0:
        await context.send_event(canary, "Routing all traffic to primary")
        await context.router.write(canary, Weights(TOTAL_WEIGHT, 0))
        await context.status_writer.phase(canary, FINALISING)
        return

    if weights.canary <= 0:
        return
    shifted = Weights(min(weights.primary + step, TOTAL_WEIGHT), max(weights.canary - step, 0))
    await context.router.write(canary, shifted)
    await context.send_event(canary, f"Advance {canary.full_name} primary weight {shifted.primary}")
    if shifted.primary == TOTAL_WEIGHT:
        await context.status_writer.phase(canary, FINALISING)
    else:
        await context.status_writer.set(canary, canaryWeight=shifted.canary)


async def finalise(context: TickContext, canary: Canary) -> None:
    """Scale the canary to 0, and set the status to Succeeded."""
    await context.deployments.scale_to_zero(canary)
    await context.status_writer.phase(canary, SUCCEEDED)
    succeeded = canary.with_phase(SUCCEEDED)
    await run_post_rollout_webhooks(context, succeeded, SUCCEEDED)
    await context.send_event(succeeded, f"Promotion completed! Scaling down {canary.target_full_name}")


async def skip_analysis(context: TickContext, canary: Canary) -> None:
    """Promote a revision in one tick and without webhooks (``spec.skipAnalysis``).

    Flagger sets the routes before it updates the primary, and does not wait for the pods of the primary.
    """
    await context.router.write(canary, Weights(TOTAL_WEIGHT, 0))
    primary = f"{canary.primary}.{canary.namespace}"
    await context.send_event(canary, f"Copying {canary.target_full_name} template spec to {primary}")
    await context.deployments.promote(canary)
    await context.deployments.scale_to_zero(canary)
    await context.status_writer.phase(canary, SUCCEEDED)
    succeeded = canary.with_phase(SUCCEEDED)
    await run_post_rollout_webhooks(context, succeeded, SUCCEEDED)
    await context.send_event(
        succeeded, f"Promotion completed! Canary analysis was skipped for {canary.target_full_name}"
    )


async def _is_increase_confirmed(context: TickContext, canary: Canary) -> bool:
    for hook in canary.webhooks_of_type("confirm-traffic-increase"):
        name = hook["name"]
        try:
            await context.webhooks.call(canary, hook, PROGRESSING)
        except WebhookFailedError:
            text = f"Halt {canary.full_name} advancement waiting for traffic increase approval {name}"
            await context.send_warning(canary, text)
            return False
        await context.send_event(canary, f"Confirm-traffic-increase check {name} passed")
    return True


async def _promote(context: TickContext, canary: Canary) -> None:
    if not await _is_promotion_confirmed(context, canary):
        return
    primary = f"{canary.primary}.{canary.namespace}"
    await context.send_event(canary, f"Copying {canary.target_full_name} template spec to {primary}")
    await context.deployments.promote(canary)
    await context.status_writer.phase(canary, PROMOTING)


async def _is_promotion_confirmed(context: TickContext, canary: Canary) -> bool:
    for hook in canary.webhooks_of_type("confirm-promotion"):
        name = hook["name"]
        try:
            await context.webhooks.call(canary, hook, PROGRESSING)
        except WebhookFailedError:
            if canary.phase == WAITING_PROMOTION:
                await context.status_writer.set(canary, iterations=int(canary.analysis.get("iterations", 0)) - 1)
                return False
            await context.status_writer.phase(canary, WAITING_PROMOTION)
            text = f"Halt {canary.full_name} advancement waiting for promotion approval {name}"
            await context.send_warning(canary, text)
            return False
        await context.send_event(canary, f"Confirm-promotion check {name} passed")
    return True
