"""Reads the objects of a canary from the API server into the store (invariant 17).

A watch can be late without an error. So whatever permits, ends or deletes calls ``read``, and then decides again.
"""

import asyncio
import contextlib
import dataclasses
from collections.abc import Awaitable, Callable, Iterable, Iterator
from functools import partial

from daemon.cluster.policy import service_objects
from daemon.cluster.policy.revisions import find_current
from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.route import Route, RouteRef
from daemon.rollback.policy.rollback_records import next_record_name
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util import errors

_MAX_ROUTES = 8
"""The most routes that are read for one decision. A controller or a chart sets the same weight in all of its routes."""
_SURVEY_SECONDS = 1.0
_SURVEY_READ_SECONDS = 0.9
_SURVEY_CONCURRENCY = 4
_LASTING_ERRORS = (errors.Rejected, errors.Unreadable)
"""The errors after which no later read can succeed either."""


@dataclasses.dataclass(frozen=True, kw_only=True)
class LiveReader:
    """Refreshes the store from the API server. Each ``read`` method raises ExternalError if an object stays unknown."""

    store: Store
    routes: protocols.RouteClient
    rollbacks: protocols.RollbackClient
    revisions: protocols.RevisionClient
    freezes: protocols.FreezeClient
    read_canary: Callable[[CanaryRef], Awaitable[Canary]]
    read_deployment: Callable[[str, str], Awaitable[Workload]]

    async def read(self, ref: CanaryRef) -> None:
        """Reads the canary's object, its routes, the Deployments of both versions, its open records and its freeze."""
        if (canary := self.store.canary(ref)) is not None:
            await _complete([*self._release_reads(canary), *self._other_reads(canary), self.read_freeze(ref.namespace)])
            await self.store.wait_for_updates(ref)

    async def read_before_end(self, ref: CanaryRef) -> None:
        """Reads like ``read``, for the end of a release. An object that can never be read counts as the cache has
        it."""
        with contextlib.suppress(*_LASTING_ERRORS):
            await self.read(ref)

    async def read_freeze(self, namespace: str) -> None:
        """Reads the ``Freeze`` of a namespace, and ignores a refusal. A pipeline's own Role can lack this permission.
        For the daemon, its watch reports that."""
        with contextlib.suppress(errors.Rejected):
            await self.store.refresh(self.store.freeze(namespace), partial(self.freezes.read, namespace))

    async def read_route(self, ref: RouteRef) -> None:
        await self.store.refresh(self.store.route(ref), partial(self.routes.read, ref))

    async def read_record(self, ref: CanaryRef, name: str) -> None:
        await self.store.refresh(self.store.record(ref, name), partial(self.rollbacks.read, ref.namespace, name))

    def expect_unchanged(self, ref: CanaryRef) -> Callable[[], Awaitable[None]]:
        """Returns a function that confirms a plan that was just made. It reads the canary, and raises Conflict if the
        plan is outdated.

        An object that can never be read must not keep a rollback from ending, so its cached version counts. A canary
        that the cache lacks can have a new route object of any kind.
        """
        planned = self._summarize(ref)

        async def confirm() -> None:
            with contextlib.suppress(*_LASTING_ERRORS):
                await (self._read_named_routes(ref) if planned is None else self.read(ref))
            if self._summarize(ref) != planned:
                raise errors.Conflict(f"the release of {ref} has changed since it was observed")

        return confirm

    async def _read_named_routes(self, ref: CanaryRef) -> None:
        await _complete(self.read_route(RouteRef(kind, ref.namespace, ref.name)) for kind in ROUTE_KINDS)
        await self.store.wait_for_updates(ref)

    async def find_outdated(self, refs: Iterable[CanaryRef]) -> set[CanaryRef]:
        """Reads canaries that seemed to have no release, and returns those that have changed or cannot be read now.

        For canaries that get no turn in time, the cache counts.
        """
        outdated: set[CanaryRef] = set()
        remaining = filter(None, map(self.store.canary, refs))

        async def survey() -> None:
            for canary in remaining:
                if canary.is_under_analysis or await self._has_changed(canary):
                    outdated.add(canary.ref)

        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(_SURVEY_SECONDS):
                await asyncio.gather(*(survey() for _ in range(_SURVEY_CONCURRENCY)))
        return outdated

    async def _has_changed(self, canary: Canary) -> bool:
        before = self._summarize(canary.ref)
        try:
            with contextlib.suppress(*_LASTING_ERRORS):
                async with asyncio.timeout(_SURVEY_READ_SECONDS):
                    await _complete(self._release_reads(canary))
                    if self._summarize(canary.ref) != before:
                        await _complete(self._other_reads(canary))  # for the repetition of the alert
        except errors.ExternalError, TimeoutError:
            return True
        return self._summarize(canary.ref) != before

    def _release_reads(self, canary: Canary) -> Iterator[Awaitable[None]]:
        """The reads of the objects that show whether a release runs."""
        if canary.has_controller:
            yield self.store.refresh(canary, partial(self.read_canary, canary.ref))
        else:
            yield from self._deployment_reads(canary) if canary.is_by_replicas else self._route_reads(canary)

    def _other_reads(self, canary: Canary) -> Iterator[Awaitable[None]]:
        store = self.store
        ref = canary.ref
        if canary.has_controller:
            yield from self._route_reads(canary)
        if not canary.is_by_replicas:
            yield from self._deployment_reads(canary)
        records = store.records(ref)
        # All replicas give the next rollback the same name, so no list is needed to find it.
        for name in sorted({next_record_name(canary, records), *(one.name for one in records if not one.is_finished)}):
            yield self.read_record(ref, name)
        if (revision := find_current(store.revisions(ref), canary)) is not None:
            yield store.refresh(revision, partial(self.revisions.read, ref.namespace, revision.name))

    def _deployment_reads(self, canary: Canary) -> Iterator[Awaitable[None]]:
        """The reads of the canary's Deployments. That the cache lacks a Deployment of an open release does not mean
        that it is deleted."""
        namespace = canary.workload_namespace
        known = self.store.workloads(namespace)
        recorded = (service_objects.read_workload(one) for one in self.store.revisions(canary.ref) if not one.is_ended)
        for name in sorted({*(known.keys() & {canary.workload, canary.stable_workload}), *filter(None, recorded)}):
            yield self.store.refresh(known.get(name), partial(self.read_deployment, namespace, name))

    def _route_reads(self, canary: Canary) -> list[Awaitable[None]]:
        """The reads of the canary's routes. Its own object is first, then those of its controller, then others with a
        weight."""
        own = canary.own_route
        weighted = {one.ref for one in self.store.statuses(canary.backends) if any(path.weighted for path in one.paths)}

        def order(route: Route) -> tuple[bool, ...]:
            return route.ref != own, not route.controller_owner, route.ref not in weighted

        return [self.read_route(one.ref) for one in sorted(self.store.own_routes(canary), key=order)[:_MAX_ROUTES]]

    def _summarize(self, ref: CanaryRef) -> object:
        """The facts on which the start of a release and the end of a rollback depend."""
        canary = self.store.canary(ref)
        if canary is None:
            return None
        workloads = filter(None, (self.store.workload(canary), self.store.stable_workload(canary)))
        pods = [(one.template_hash, one.can_serve, bool(one.earlier_pods)) for one in workloads]
        is_at_zero = all(one.at_zero for one in self.store.statuses(canary.backends))
        rollbacks = [one.name for one in self.store.records(ref) if one.is_active]
        return canary.phase, canary.release, pods, is_at_zero, rollbacks


async def _complete(reads: Iterable[Awaitable[None]]) -> None:
    """Waits for all reads. An error that can pass outranks a lasting one."""
    results = await asyncio.gather(*reads, return_exceptions=True)
    if failures := [one for one in results if isinstance(one, BaseException)]:
        raise min(failures, key=lambda one: isinstance(one, _LASTING_ERRORS))
