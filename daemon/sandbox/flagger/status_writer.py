"""Writes the status of a Canary. After a conflict, it reads the object again and retries."""

import asyncio
import copy
from collections.abc import Callable
from datetime import datetime

from daemon.sandbox.flagger.api_client import ApiClient, ApiError, HaltedError, resource_version
from daemon.sandbox.flagger.canary import (
    FAILED,
    FINALISING,
    INITIALIZED,
    INITIALIZING,
    PROGRESSING,
    PROMOTING,
    SUCCEEDED,
    WAITING,
    WAITING_PROMOTION,
    Canary,
    revision_hash,
)
from daemon.sandbox.flagger.timeline import CANARY, Timeline, status_text
from daemon.util.parsing.json_types import MutableJson

_CONFLICT_PAUSES = (0.01, 0.05, 0.25)

_CONDITIONS = {
    INITIALIZING: ("Unknown", "New Deployment detected, starting initialization."),
    INITIALIZED: ("True", "Deployment initialization completed."),
    WAITING: ("Unknown", "Waiting for approval."),
    WAITING_PROMOTION: ("Unknown", "Waiting for approval."),
    PROGRESSING: ("Unknown", "New revision detected, progressing canary analysis."),
    PROMOTING: ("Unknown", "Canary analysis completed, starting primary rolling update."),
    FINALISING: ("Unknown", "Canary analysis completed, routing all traffic to primary."),
    SUCCEEDED: ("True", "Canary analysis completed successfully, promotion finished."),
    FAILED: ("False", "Canary analysis failed, Deployment scaled to zero."),
}

_PHASES_WITH_COUNTERS = (PROGRESSING, WAITING, PROMOTING)

type Change = Callable[[MutableJson, Canary], None]


class StatusWriter:
    """Writes statuses, and records them in the timeline."""

    def __init__(self, api: ApiClient, timeline: Timeline, now: Callable[[], datetime]) -> None:
        self._api = api
        self._timeline = timeline
        self._now = now

    async def initializing(self, canary: Canary) -> None:
        """Write the first status of a new Canary."""

        def change(status: MutableJson, fresh: Canary) -> None:
            status.update(phase=INITIALIZING, canaryWeight=0, failedChecks=0, iterations=0)
            self._set_condition(status, fresh, INITIALIZING)

        await self._update(canary, change)

    async def sync(
        self,
        canary: Canary,
        template: MutableJson,
        phase: str,
        *,
        weight: int = 0,
        failed: int = 0,
        iterations: int = 0,
        configs: dict[str, str] | None = None,
    ) -> None:
        """Set phase and counters, and set the last applied revision to the deployed template."""
        revision = revision_hash(template)

        def change(status: MutableJson, fresh: Canary) -> None:
            status.update(
                phase=phase,
                canaryWeight=weight,
                failedChecks=failed,
                iterations=iterations,
                lastAppliedSpec=revision,
                trackedConfigs=configs or {},
            )
            if phase == INITIALIZED:
                status["lastPromotedSpec"] = revision
            self._set_condition(status, fresh, phase)

        await self._update(canary, change)

    async def phase(self, canary: Canary, phase: str) -> None:
        """Set the phase. Most phases set the weight in the status to 0, regardless of the routes."""

        def change(status: MutableJson, fresh: Canary) -> None:
            status["phase"] = phase
            if phase not in _PHASES_WITH_COUNTERS:
                status.update(canaryWeight=0, iterations=0)
            if phase == WAITING_PROMOTION:
                status["iterations"] = int(fresh.analysis.get("iterations", 0)) - 1
            if phase == SUCCEEDED:
                status["lastPromotedSpec"] = fresh.last_applied
            self._set_condition(status, fresh, phase)

        await self._update(canary, change)

    async def set(self, canary: Canary, **counters: int) -> None:
        """Set canaryWeight, failedChecks or iterations."""

        def change(status: MutableJson, _fresh: Canary) -> None:
            status.update(counters)

        await self._update(canary, change)

    async def _update(self, canary: Canary, change: Change) -> None:
        fresh = canary
        for pause in (*_CONFLICT_PAUSES, None):
            body = copy.deepcopy(fresh.body)
            status = body.setdefault("status", {})
            status["lastTransitionTime"] = self._timestamp()
            change(status, fresh)
            try:
                stored = await self._api.replace(f"{canary.path}/status", body)
            except ApiError as error:
                if pause is None or not error.is_conflict:
                    raise HaltedError(f"updating canary {canary.full_name} status failed: {error}") from error
                await asyncio.sleep(pause)
                fresh = Canary(await self._read_again(canary))
                continue
            if resource_version(stored) != resource_version(fresh.body):
                self._timeline.add(canary.key, CANARY, status_text(stored))
            return

    async def _read_again(self, canary: Canary) -> MutableJson:
        try:
            return await self._api.get(canary.path)
        except ApiError as error:
            raise HaltedError(f"canary {canary.full_name} get query failed: {error}") from error

    def _set_condition(self, status: MutableJson, fresh: Canary, phase: str) -> None:
        """Set the condition ``Promoted`` for this phase. Its ``lastTransitionTime`` changes only together with its
        status."""
        condition_status, message = _CONDITIONS[phase]
        current = next((c for c in fresh.status.get("conditions") or () if c["type"] == "Promoted"), None)
        if current and (current["status"], current["reason"]) == (condition_status, phase):
            return

        transition_time = (
            current["lastTransitionTime"] if current and current["status"] == condition_status else self._timestamp()
        )
        status["conditions"] = [
            {
                "type": "Promoted",
                "status": condition_status,
                "lastUpdateTime": self._timestamp(),
                "lastTransitionTime": transition_time,
                "reason": phase,
                "message": message,
            }
        ]

    def _timestamp(self) -> str:
        return self._now().strftime("%Y-%m-%dT%H:%M:%SZ")
