"""Keeps the health of all canaries up to date for the dashboard and for ``pullback status``.

The cost does not grow with the number of open pages.
"""

import asyncio
import dataclasses
import itertools
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from daemon.cluster.policy import bake_failures, rollback_bake
from daemon.cluster.policy.empty_routes import find_empty
from daemon.cluster.policy.standstill import find_standstill
from daemon.cluster.store import Store
from daemon.model.canary import Canary, CanaryPhase, CanaryRef
from daemon.model.decision import GateAnswer, Reason
from daemon.model.gate import ACCEPTANCE_GATES, WebhookType
from daemon.model.limit import TrafficLimit
from daemon.model.protection import ProtectionState
from daemon.model.stable_update import count_earlier_pods, is_draining
from daemon.model.weights import FULL_PERCENT
from daemon.oncall.notices.policy.alarms import is_switched_off
from daemon.oncall.status.policy import revert_health, trust
from daemon.oncall.status.policy.canary_health import CanaryHealth
from daemon.oncall.status.policy.causes import progress
from daemon.oncall.status.policy.diagnosis import diagnose
from daemon.oncall.status.policy.pages import find_pages, find_pages_of_neighbors
from daemon.oncall.status.policy.status_facts import HeldFix, StatusFacts
from daemon.oncall.status.query_service import ReadDoubt, timestamp
from daemon.release.gates.gate_service import GateService
from daemon.release.gates.policy import stages
from daemon.rollback.policy import succession
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.traffic.controllers.kinds import controller_of
from daemon.util.concurrency.time_slices import iterate_in_slices

# -- which canaries have changed

MAX_SUBSCRIBERS = 64
MAX_CHANGES = 100
"""The most canaries that one report names. With more changes, everything counts as changed."""


class Subscription:
    """Collects the canaries that have changed since the last report, up to a limit."""

    def __init__(self, limit: int = MAX_CHANGES) -> None:
        self._limit = limit
        self._changed: set[CanaryRef] = set()
        self._event = asyncio.Event()
        self.closed = False

    def add(self, ref: CanaryRef) -> None:
        if len(self._changed) <= self._limit:
            self._changed.add(ref)
        self._event.set()

    def close(self) -> None:
        self.closed = True
        self._event.set()

    async def wait(self) -> None:
        """Returns when something has changed, or when the feed is closed."""
        await self._event.wait()

    def take(self) -> frozenset[CanaryRef] | None:
        """The canaries that have changed since the last call; None if there are too many to name."""
        changed = frozenset(self._changed)
        self._changed.clear()
        if not self.closed:
            self._event.clear()
        return changed if len(changed) <= self._limit else None


class ChangeFeed:
    """Passes the changes of a store to its subscribers."""

    def __init__(self, position: int = 0) -> None:
        """``position`` counts the changes. It must begin far from those of other replicas and of earlier processes."""
        self.position = position
        self._subscriptions: set[Subscription] = set()
        self._followers: list[Subscription] = []
        self._closed = False
        self._recent: deque[CanaryRef] = deque(maxlen=MAX_CHANGES)

    def list_since(self, position: int) -> frozenset[CanaryRef] | None:
        """The canaries that have changed after this position, for a caller that holds no connection.

        Returns None if there are too many changes to name, or an unknown number.
        """
        count = self.position - position
        return frozenset(itertools.islice(reversed(self._recent), count)) if 0 <= count <= len(self._recent) else None

    def handle_change(self, ref: CanaryRef) -> None:
        self.position += 1
        self._recent.append(ref)
        for subscription in (*self._followers, *self._subscriptions):
            subscription.add(ref)

    def handle_deleted_record(self, ref: CanaryRef, name: str) -> None:
        """Does nothing, because ``handle_change`` follows."""

    def follow_forever(self, limit: int) -> Subscription:
        """Returns a subscription that never ends, for a part of this process. It takes no subscriber's place."""
        subscription = Subscription(limit)
        self._followers.append(subscription)
        return subscription

    @contextmanager
    def subscribe(self) -> Iterator[Subscription | None]:
        """Yields a subscription, or None if there are too many subscribers or the feed is closed."""
        if self._closed or len(self._subscriptions) >= MAX_SUBSCRIBERS:
            yield None
            return
        subscription = Subscription()
        self._subscriptions.add(subscription)
        try:
            yield subscription
        finally:
            self._subscriptions.discard(subscription)

    def close(self) -> None:
        """Ends every subscription. The clients connect to another replica, or to this one after its restart."""
        self._closed = True
        for subscription in self._subscriptions:
            subscription.close()


# -- the health of one canary


class HealthReader:
    """Evaluates the health of one canary. It reads only memory."""

    def __init__(
        self,
        store: Store,
        snapshots: SnapshotBuilder,
        gates: GateService,
        protection: Callable[[Canary], ProtectionState] | None = None,
        read_doubt: ReadDoubt = lambda: None,
    ) -> None:
        self._read_doubt = read_doubt
        self._protection = protection
        self._store = store
        self._snapshots = snapshots
        self._gates = gates

    def read(self, canary: Canary) -> CanaryHealth:
        protection = self._protection(canary) if self._protection is not None else None
        return trust.withhold_assurance(canary, diagnose(self._read_facts(canary, protection)), self._read_doubt())

    def read_expecting(self, canary: Canary, protection: ProtectionState) -> CanaryHealth:
        """The health for a pipeline, which relies on the ``protection`` even if nobody has asked for it."""
        return diagnose(dataclasses.replace(self._read_facts(canary, protection), is_for_pipeline=True))

    def _read_facts(self, canary: Canary, protection: ProtectionState | None) -> StatusFacts:
        store = self._store
        context = self._gates.context
        revisions = store.revisions(canary.ref)
        rollbacks = store.records(canary.ref)
        record = context.record(canary)
        workload = store.workload(canary)
        stable = store.stable_workload(canary)
        current = revert_health.find_current_rollbacks(canary, rollbacks, revisions, stable)
        weight = self._snapshots.weight(canary) if current or canary.is_under_analysis else None
        limit = context.limit(canary) if canary.is_under_analysis or canary.freeze is not None else TrafficLimit()
        limit = limit if canary.is_under_analysis else TrafficLimit(freeze_breach=limit.freeze_breach)
        has_gate = controller_of(canary).traits.uses_gates and canary.is_under_analysis and not canary.is_paused
        held_fixes = (
            HeldFix(earlier, missing)
            for earlier in rollbacks
            if earlier.is_active and (missing := succession.describe_missing_pods(earlier, canary, workload, stable))
        )
        destinations = store.destinations(canary)
        empty = find_empty(destinations)
        is_off = bool(empty) and is_switched_off(canary, stable, revisions, context.now())
        pages = find_pages(
            destinations, revisions, rollbacks=rollbacks, now=context.now(), limit=limit, has_empty_routes=bool(empty)
        )
        bake_ends_at = self._snapshots.bake_ends_at(canary)
        replacing = canary.revision if bake_ends_at and count_earlier_pods(canary, stable) else ""
        return StatusFacts(
            canary=canary,
            limit=limit,
            weight=weight,
            revisions=revisions,
            record=record,
            detection=record.detection if record is not None else None,
            rollback=current[-1] if current else None,
            rollbacks=rollbacks,
            held_fix=next(held_fixes, None),
            workload=workload,
            stable=stable,
            gate=self._find_failed_acceptance(canary) or (self._next_gate(canary, weight) if has_gate else None),
            pages=pages,
            pages_of_neighbors=find_pages_of_neighbors(canary, store.held_for_neighbors()),
            empty_routes=() if is_off else empty,
            is_switched_off=is_off,
            unread_paths=store.unread_paths(canary),
            silence=context.find_silence(canary),
            standstill=find_standstill(
                canary, destinations.workloads, records=revisions, rollbacks=rollbacks, now=context.now()
            ),
            bake_ends_at=None if canary.is_under_analysis else bake_ends_at,
            protection=protection,
            answered_page=revert_health.find_answered_page(
                canary, workload, stable=stable, records=rollbacks, revisions=revisions, now=context.now()
            ),
            open_page=bake_failures.find_open(rollbacks, revisions, context.now(), replacing),
            harm_after_rollback=rollback_bake.find_harm(revisions, canary.revision, context.now()),
            has_ending_pods=is_draining(stable, context.now()),
            workload_version=store.version(canary),
            is_daemon_stopped=trust.is_stopped(self._read_doubt()),
        )

    def _find_failed_acceptance(self, canary: Canary) -> GateAnswer | None:
        """The answer of one of the first gates whose check has failed, or None.

        Without a controller, no phase shows that a revision waits at one of these gates.
        """
        record = None if canary.has_controller else self._gates.context.record(canary, WebhookType.CONFIRM_ROLLOUT)
        if record is None or record.is_ended:
            return None
        answers = (self._gates.preview(gate, canary) for gate in ACCEPTANCE_GATES if record.gate(gate) is not None)
        return next((one for one in answers if one.decision.reason is Reason.CHECK_FAILED), None)

    def _next_gate(self, canary: Canary, weight: float | None) -> GateAnswer | None:
        if canary.phase is CanaryPhase.WAITING:
            return self._gates.preview(WebhookType.CONFIRM_ROLLOUT, canary)
        if progress.starts_again(canary, weight):
            return None  # Flagger takes these steps without a question
        if canary.phase is CanaryPhase.WAITING_PROMOTION:
            return self._gates.preview(WebhookType.CONFIRM_PROMOTION, canary)
        steps = self._snapshots.weight_steps(canary)
        is_last = bool(steps) and stages.next_step_weight(steps, weight or 0.0) >= FULL_PERCENT
        kind = WebhookType.CONFIRM_PROMOTION if is_last else WebhookType.CONFIRM_TRAFFIC_INCREASE
        return self._gates.preview(kind, canary) if self._gates.context.is_asked(canary, kind) else None


def health_document(health: CanaryHealth) -> dict[str, Any]:
    """Returns the health as JSON values."""
    return {
        "state": health.state.value,
        "why": health.why,
        "causes": [{"name": name, "text": text} for name, text in health.causes],
        "course": health.course,
        "quotes": list(health.quotes),
        "since": timestamp(health.since),
        "bakeEndsAt": timestamp(health.bake_ends_at),
        "isPromoting": health.is_promoting,
        "affectsUsers": health.affects_users,
        "nextStep": health.next_step,
        "command": health.command or None,
        "furtherSteps": [{"condition": condition, "command": command} for condition, command in health.further_steps],
        "alternative": None
        if health.alternative is None
        else {
            "condition": health.alternative[0],
            "command": health.alternative[1],
        },
    }


# -- the health of all canaries

MIN_INTERVAL_SECONDS = 0.3
MAX_AGE_SECONDS = 10.0
"""The age at which a health is evaluated again. Soak times and results of checks change without a change of the
store."""
_MAX_AGED = 20
"""The most canaries that one reading evaluates again because of their age. Alerts must not wait for all of them."""
_MAX_CHANGES = 100_000


@dataclasses.dataclass(slots=True)
class KnownHealth:
    """The cached health of one canary. ``row`` is the canary as the overview shows it, or None until a request needs
    it."""

    canary: Canary
    health: CanaryHealth
    at: float
    row: dict[str, Any] | None = None


type Ranking = Sequence[KnownHealth]


class HealthCache:
    """Evaluates a canary again when it has changed, and otherwise every few seconds while requests arrive."""

    def __init__(
        self, store: Store, evaluate: Callable[[Canary], CanaryHealth], changes: ChangeFeed, read_doubt: ReadDoubt
    ) -> None:
        self._read_doubt = read_doubt
        self._doubt_kind: trust.DoubtKind | None = None
        self._store = store
        self._evaluate = evaluate
        self._changes = changes.follow_forever(_MAX_CHANGES)
        self._known: dict[CanaryRef, KnownHealth] = {}
        self._next: asyncio.Task[Ranking] | None = None
        self._last = float("-inf")

    async def read(self) -> Ranking:
        """All canaries, the most urgent first. Requests that arrive within a short time share one evaluation."""
        if self._next is None:
            self._next = asyncio.get_running_loop().create_task(self._read_later())
        return await asyncio.shield(self._next)

    async def _read_later(self) -> Ranking:
        loop = asyncio.get_running_loop()
        await asyncio.sleep(max(0.0, self._last + MIN_INTERVAL_SECONDS - loop.time()))
        # A request that arrives from now on can be about a later change, so it starts the next evaluation.
        self._next = None
        self._last = loop.time()

        changed = self._changes.take()
        doubt = self._read_doubt()
        doubt_kind = doubt.kind if doubt is not None else None
        if changed is None or doubt_kind is not self._doubt_kind:
            self._known.clear()
        self._doubt_kind = doubt_kind
        for ref in changed or ():
            self._known.pop(ref, None)

        found = []
        aged = 0
        async for canary in iterate_in_slices(self._store.canaries()):
            known = self._known.get(canary.ref)
            if known is not None and aged < _MAX_AGED and loop.time() - known.at > MAX_AGE_SECONDS:
                known = None
                aged = aged + 1
            if known is None:
                known = self._known[canary.ref] = KnownHealth(canary, self._evaluate(canary), loop.time())
            found.append(known)
        return sorted(found, key=lambda one: (one.health.rank, one.canary.ref))
