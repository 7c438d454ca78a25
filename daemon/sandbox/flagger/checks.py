"""The checks before an increase of the canary weight: webhooks, and the success rate.

At weight 0, Flagger calls only the pre-rollout webhooks. Therefore it also restarts a canary that another client has
set to 0.
"""

from collections.abc import Callable, Mapping
from typing import Any

from daemon.sandbox.flagger.canary import PROGRESSING, Canary
from daemon.sandbox.flagger.webhooks import METRICS, WARNING, WebhookClient, WebhookFailedError
from daemon.util.parsing.json_types import MutableJson

type Metrics = Callable[[Mapping[str, Any]], float | None]
"""Returns the success rate of a Canary in percent, or None if Prometheus has no values."""


def always_healthy(_canary: Mapping[str, Any]) -> float:
    """Return the success rate of a version without errors."""
    return 100.0


class AnalysisChecks:
    """Runs the checks of a tick."""

    def __init__(self, hooks: WebhookClient, metrics: Metrics) -> None:
        self._webhooks = hooks
        self.metrics = metrics

    async def run(self, canary: Canary, weight: int) -> bool:
        """Run all checks, and return whether they passed. False counts as one failed check.

        In the phase WaitingPromotion (iterations -1), the success rate counts also at weight 0.
        """
        if weight == 0 and canary.iterations == 0:
            await self._webhooks.send_event(canary, f"Starting canary analysis for {canary.target_full_name}")
            return await self._run_pre_rollout_webhooks(canary)
        return await self._run_rollout_webhooks(canary) and await self._check_success_rate(canary)

    async def _run_pre_rollout_webhooks(self, canary: Canary) -> bool:
        for hook in canary.webhooks_of_type("pre-rollout"):
            try:
                await self._webhooks.call(canary, hook, PROGRESSING)
            except WebhookFailedError as error:
                text = f"Halt {canary.full_name} advancement pre-rollout check {hook['name']} failed {error}"
                await self._webhooks.send_event(canary, text, WARNING)
                return False
            await self._webhooks.send_event(canary, f"Pre-rollout check {hook['name']} passed")
        return True

    async def _run_rollout_webhooks(self, canary: Canary) -> bool:
        for hook in canary.webhooks_of_type("rollout"):
            try:
                await self._webhooks.call(canary, hook, PROGRESSING)
            except WebhookFailedError as error:
                text = f"Halt {canary.full_name} advancement external check {hook['name']} failed {error}"
                await self._webhooks.send_event(canary, text, WARNING)
                return False
        return True

    async def _check_success_rate(self, canary: Canary) -> bool:
        for metric in canary.analysis.get("metrics") or ():
            if metric.get("name") == "request-success-rate":
                rate = self.metrics(canary.body)
                await self._webhooks.wait_if_paused(METRICS)
                violation = _find_violation(canary, metric, rate)
                if violation is not None:
                    await self._webhooks.send_event(canary, violation, WARNING)
                    return False
        return True


def _find_violation(canary: Canary, metric: MutableJson, rate: float | None) -> str | None:
    if rate is None:
        return (
            f"Halt advancement no values found for istio metric {metric['name']} probably"
            f" {canary.target_full_name} is not receiving traffic: running query failed: no values found"
        )
    prefix = f"Halt {canary.full_name} advancement success rate {rate:.2f}%"
    threshold_range = metric.get("thresholdRange")
    if threshold_range is None:
        minimum = float(metric.get("threshold", 0))
        return f"{prefix} < {minimum:g}%" if minimum > rate else None
    if "min" in threshold_range and rate < threshold_range["min"]:
        return f"{prefix} < {threshold_range['min']:g}%"
    if "max" in threshold_range and rate > threshold_range["max"]:
        return f"{prefix} > {threshold_range['max']:g}%"
    return None
