"""The plan and the task of a hold alone, built from the traffic limit."""

import dataclasses
import datetime
from collections.abc import Awaitable, Callable, Mapping

from daemon import errors, protocols
from daemon.core.cluster.record_updater import RevisionUpdater
from daemon.core.cluster.route_writer import RouteWriter
from daemon.core.cluster.store import Store
from daemon.core.rollback.live_reader import LiveReader
from daemon.core.rollback.reconcile_state import ReconcileStates
from daemon.core.rollback.snapshot import SnapshotBuilder
from daemon.features.detection.request_monitor import RequestMonitor
from daemon.features.enforcement.policy.holds import HoldFacts, NextHold, write_hold
from daemon.features.enforcement.task import LimitTask
from daemon.features.history.revision_recorder import RevisionRecorder
from daemon.legacy.hold_weights import derive_hold
from daemon.limit.restrictions import LimitFacts
from daemon.limit.traffic_limit import find_limit
from daemon.model import annotations
from daemon.model.canary import Canary, Workload
from daemon.model.hold import Hold
from daemon.model.rollout_steps import Enforcement
from daemon.model.verdict import CanaryVerdict


@dataclasses.dataclass(frozen=True, slots=True)
class HoldInput:
    now: datetime.datetime
    canary: Canary
    verdict: CanaryVerdict
    weight: float
    stable: Workload | None
    has_traffic: bool = True
    is_overruled: bool = False
    is_taken_over: bool = False


@dataclasses.dataclass(frozen=True, slots=True)
class HoldPlan:
    hold: Hold | None
    lower_to: float | None = None
    request: float | None = None


def plan_hold(state: HoldInput) -> HoldPlan:
    facts = HoldFacts(state.now, state.canary, state.verdict, state.weight, state.stable)
    planned = derive_hold(
        dataclasses.replace(facts, is_overruled=state.is_overruled, is_taken_over=state.is_taken_over)
    )
    limit = find_limit(
        LimitFacts(dataclasses.replace(state.canary, hold=planned.hold), state.weight, stable=state.stable)
    )
    is_above = planned.hold is not None and not limit.permits(state.weight)
    return HoldPlan(planned.hold, limit.weight if is_above else None, planned.request)


def relaxes(canary: Canary, plan: HoldPlan) -> bool:
    return plan.request is not None or (canary.hold is not None and plan.hold is None)


def plan_annotations(canary: Canary, plan: HoldPlan) -> dict[str, str | None]:
    changes = write_hold(canary, NextHold(plan.hold, plan.request))
    if plan.lower_to == 0 and canary.staged_weight not in {None, (canary.revision, 0.0)}:
        changes[annotations.STAGED_WEIGHT] = f"{canary.revision} 0"
    return changes


class HoldTask(LimitTask):
    """It stops a Rollout with the client whose method ``annotate`` is."""

    def __init__(
        self,
        *,
        store: Store,
        live: LiveReader,
        snapshots: SnapshotBuilder,
        monitor: RequestMonitor | None,
        annotate: Callable[[Canary, Mapping[str, str | None]], Awaitable[Canary]],
        route_client: protocols.RouteClient,
        revision_recorder: RevisionRecorder,
        clock: protocols.Clock,
        observer: protocols.Observer,
        name: str = "hold",
    ) -> None:
        super().__init__(
            store=store,
            states=ReconcileStates(),
            live=live,
            snapshots=snapshots,
            monitor=monitor,
            annotate=annotate,
            restrain=getattr(getattr(annotate, "__self__", None), "restrain", _refuse),
            writer=RouteWriter(store, route_client),
            records=RevisionUpdater(store=store, revisions=live.revisions),
            revision_recorder=revision_recorder,
            clock=clock,
            observer=observer,
            name=name,
        )

    @property
    def route_client(self) -> protocols.RouteClient:
        return self.writer.client


async def _refuse(canary: Canary, _enforcement: Enforcement) -> Canary:
    raise errors.Rejected(f"HoldTask has no client that can stop {canary.ref}; use LimitTask")
