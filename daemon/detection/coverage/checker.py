"""Checks the protection of each canary at intervals, and stores the evidence. No rollback waits for it."""

import asyncio
import dataclasses
import math
from collections.abc import Awaitable, Callable
from typing import NamedTuple, Protocol

from daemon.cluster.policy import standstill
from daemon.cluster.store import Store
from daemon.model import annotations, protection, protocols
from daemon.model.canary import Canary, CanaryRef
from daemon.model.protection import Evidence, Link, State
from daemon.model.release_memory import Source
from daemon.model.webhook_silence import find_silence
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.util import errors, system
from daemon.util.concurrency.time_slices import iterate_in_slices

_TICK_SECONDS = 2.0
_CONCURRENCY = 12
"""So many canaries are checked at the same time. In a busy daemon, a first check waits for about a second."""
_IDLE_SECONDS = 60.0
_RELEASE_SECONDS = 15.0
_AGAIN_SECONDS = 5.0
_UNMARKED_SECONDS = 600.0
"""The interval between the checks of a canary whose protection nobody has asked for."""
_PROMPT_CANARIES = 300
"""Up to this number of canaries, the checks keep their usual intervals."""
_MOST_STRETCH = 4.0
"""With many canaries, the intervals grow by up to this factor. That still renews the evidence before it expires."""
_PODS_START_SECONDS = 10.0
"""The time from the first traffic of a revision until its own requests must show in the counters of pods or
gateways."""
_SERIES_START_SECONDS = 150.0
"""The time from the first traffic of a revision until its own requests must show in Prometheus, which needs two
scrapes."""


class Examiner(Protocol):
    async def examine(self, canary: Canary, *, has_traffic: bool) -> Link:
        """Examines one link of a canary's protection. Raises ExternalError.

        With ``has_traffic``, the link must hold for the current revision, not only for stable.
        """
        ...


class Examiners(NamedTuple):
    requests: Examiner
    alerts: Examiner
    write: Examiner
    forget_answers: Callable[[], None]
    find_measured: Callable[[Canary], frozenset[Source]] = protection.read_measured


@dataclasses.dataclass(slots=True)
class _Checks:
    """The last check of one canary."""

    at: float
    doubts: bool = False
    """Whether the next check must come soon, as when this one has found a loss of protection that needs confirming."""
    traffic_since: tuple[str, float] | None = None
    has_read_stable: bool = False
    """Whether the requests could be read before the traffic of the revision."""


class ProtectionChecker:
    """Checks the protection of all canaries while this replica leads. A canary that nobody has asked to protect gets
    the annotation only if it is protected."""

    def __init__(
        self,
        *,
        store: Store,
        snapshots: SnapshotBuilder,
        leader: protocols.LeaderStatus,
        examiners: Examiners,
        annotate: Callable[[Canary, dict[str, str | None]], Awaitable[Canary]],
        clock: system.Clock,
        observer: protocols.Observer,
        checks_all: bool,
    ) -> None:
        """``checks_all`` is true if the settings can protect a canary without an annotation."""
        self._store = store
        self._snapshots = snapshots
        self._leader = leader
        self._examiners = examiners
        self._annotate = annotate
        self._clock = clock
        self._observer = observer
        self._checks_all = checks_all
        self._checks: dict[CanaryRef, _Checks] = {}

    async def run(self) -> None:
        """Checks the canaries that are due, until cancelled."""
        due: list[Canary] = []
        while True:
            await asyncio.sleep(0 if due else _TICK_SECONDS)
            due = await self._find_due() if self._leader.is_leading else []
            if any(one.protection == protection.REQUEST for one in due):
                self._examiners.forget_answers()
            until = _now() + _AGAIN_SECONDS  # then urgent canaries come first again
            while due and _now() < until:
                batch = due[:_CONCURRENCY]
                due = due[_CONCURRENCY:]
                await asyncio.gather(*(self._check_safely(one.ref) for one in batch))

    async def _find_due(self) -> list[Canary]:
        """Returns the canaries whose check is due. The one that has waited for the most intervals comes first."""
        now = _now()
        checks = {}
        due = []
        async for canary in iterate_in_slices(one for one in self._store.canaries() if not one.is_by_replicas):
            is_expected = protection.is_expected(canary)
            if canary.is_drill or canary.deleting or not (is_expected or self._checks_all):
                continue
            first = -math.inf if is_expected else now - _UNMARKED_SECONDS + _IDLE_SECONDS
            last = checks[canary.ref] = self._checks.get(canary.ref) or _Checks(first)
            if (waited := (now - last.at) / _find_interval(canary, last, len(self._checks))) >= 1:
                due.append((waited, canary))
        self._checks = checks
        return [canary for _, canary in sorted(due, key=lambda one: -one[0])]

    async def _check_safely(self, ref: CanaryRef) -> None:
        try:
            await self._store.wait_in_background(ref)
            await self._check(ref, self._checks[ref])
        except errors.Conflict:
            self._checks[ref].doubts = True  # soon again
        except errors.ExternalError as error:
            self._observer.task_failed(ref, "protection", error)
        except Exception as error:  # noqa: BLE001 - reported: one canary must not end the checks of others
            self._observer.reconcile_failed(ref, error)

    async def _check(self, ref: CanaryRef, last: _Checks) -> None:
        canary = self._store.canary(ref)
        last.at = _now()
        if canary is None:
            return
        self._notify_of_silence(canary)

        found = await self._collect(canary, last)
        stored = protection.read_evidence(canary.protection)
        state = protection.evaluate(dataclasses.replace(canary, protection=found.dump()), found.at).state
        was_protected = state is State.PROTECTED or (
            stored.was_protected if stored else bool(canary.service_protection)
        )
        value = dataclasses.replace(found, was_protected=was_protected).dump()

        if stored is not None:
            is_loss = any(
                getattr(stored, name).holds and not getattr(found, name).holds
                for name in ("requests", "alerts", "write")
            )
            last.doubts = is_loss and not last.doubts
            is_same = dataclasses.replace(stored, at=found.at).dump() == value
            if last.doubts or (is_same and abs(found.at - stored.at) < protection.RENEW_AFTER):
                return

        last.doubts = False
        current = self._store.canary(ref)
        if current is None or current.protection != canary.protection or not self._leader.is_leading:
            return
        if protection.is_expected(current) or state is State.PROTECTED:
            await self._annotate(current, {annotations.PROTECTION: value})

    def _notify_of_silence(self, canary: Canary) -> None:
        """Wakes the tasks of a canary whose webhooks or steps stay away. No object changes then, so nothing else starts
        the task that notifies of it."""
        workloads = self._store.workloads(canary.workload_namespace)
        revisions = self._store.revisions(canary.ref)
        now = self._clock.now()
        if find_silence(canary, workloads, revisions, now) or standstill.find_start(canary, workloads, revisions, now):
            self._store.notify(canary.ref)

    async def _collect(self, canary: Canary, last: _Checks) -> Evidence:
        if not (canary.is_under_analysis and self._snapshots.weight(canary)):
            last.traffic_since = None
        elif last.traffic_since is None or last.traffic_since[0] != canary.revision:
            last.traffic_since = (canary.revision, _now())
        seconds = _now() - last.traffic_since[1] if last.traffic_since is not None else 0.0

        async def examine(examiner: Examiner, start: float) -> Link:
            try:
                return await examiner.examine(canary, has_traffic=seconds >= start)
            except errors.ExternalError as error:
                return Link(None, str(error), "check the connection")

        examiners = self._examiners
        requests = await examine(examiners.requests, _PODS_START_SECONDS)
        if seconds < _PODS_START_SECONDS:
            last.has_read_stable = bool(requests.holds)
        # If only the new pods show no requests, the series of stable say nothing about theirs.
        is_blind = last.has_read_stable and not requests.holds
        alerts = await examine(examiners.alerts, _PODS_START_SECONDS if is_blind else _SERIES_START_SECONDS)
        write = await examine(examiners.write, 0.0)
        return Evidence(self._clock.now(), requests, alerts, write, measured=examiners.find_measured(canary))


def _find_interval(canary: Canary, last: _Checks, canaries: int) -> float:
    if canary.protection == protection.REQUEST:
        return _TICK_SECONDS
    if not protection.is_expected(canary):
        return _UNMARKED_SECONDS
    if last.doubts or not canary.protection:
        return _AGAIN_SECONDS
    usual = _RELEASE_SECONDS if canary.is_under_analysis else _IDLE_SECONDS
    return usual * min(max(1.0, canaries / _PROMPT_CANARIES), _MOST_STRETCH)


def _now() -> float:
    return asyncio.get_running_loop().time()
