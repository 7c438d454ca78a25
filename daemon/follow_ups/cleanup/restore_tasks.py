"""Leader tasks that restore Services, borrowed fields and field ownership after a rollback."""

import asyncio

from daemon.cluster.leader.election import Leadership
from daemon.model import loans
from daemon.model.canary import Canary, CanaryRef
from daemon.model.loans import Loan
from daemon.model.rollback import ConditionType, Rollback
from daemon.model.route import Route, RouteRef
from daemon.rollback.context import Task, TaskContext
from daemon.traffic.controllers.progress_deadline import has_orphaned_deadline

_QUIET_SECONDS = 1.0
"""The wait before fields are released. If another client raises the canary's weight again, Pullback writes them
again."""


class ServiceRestoreTask(Task):
    """Restores the selector of a canary Service that was redirected to the stable pods.

    With the redirected selector, the next revision would look healthy although it gets no requests.
    """

    name = "service-restore"

    def __init__(self, context: TaskContext) -> None:
        super().__init__(context)
        self._redirected: set[CanaryRef] = set()
        """The canaries whose Service is redirected. They are remembered because a deleted record ends the rollback,
        too."""
        self._restored: set[tuple[CanaryRef, str]] = set()
        """The canaries whose Service has been restored, each with the uid of the rollback's record."""

    def concerns(self, ref: CanaryRef) -> bool:
        records = self._store.records(ref)
        if any(_has_fallback(record) and not record.is_finished for record in records):
            self._redirected.add(ref)
            return False
        is_pending = any(_has_fallback(record) and (ref, record.uid) not in self._restored for record in records)
        return is_pending or ref in self._redirected

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        if self.concerns(ref):
            await self._live.read(ref)
        canary = self._store.canary(ref)
        if not self.concerns(ref):
            return None
        if canary is None:
            return None  # only the canary object names the Service
        if canary.canary_service:
            leadership.check()
            await self._fallback_client.restore_service(ref, canary.workload_namespace, canary.canary_service)
        self._redirected.discard(ref)
        self._restored |= {(ref, record.uid) for record in self._store.records(ref) if _has_fallback(record)}

        # Each rollback adds an entry, so those of deleted records must go.
        self._restored &= {(known, record.uid) for known, _ in self._restored for record in self._store.records(known)}
        return None


class OrphanedRedirectTask(Task):
    """Restores a redirected Service that no record explains, such as after a late write or a deletion during a restart.

    A rollback whose record cannot be written looks the same. The redirect therefore stays while the canary has a
    weight, unless this leader has seen a record of the revision.
    """

    name = "orphaned-redirect"

    def __init__(self, context: TaskContext) -> None:
        super().__init__(context)
        self._recorded_revisions: dict[CanaryRef, str] = {}

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self._store.canary(ref)
        if canary is None:
            self._recorded_revisions.pop(ref, None)
            return False
        if unfinished := [record for record in self._store.records(ref) if not record.is_finished]:
            for record in filter(_has_fallback, unfinished):
                self._recorded_revisions[ref] = record.revision
            return False
        service = self._store.services(canary.workload_namespace).get(canary.canary_service)
        if service is None or not service.is_redirected:
            return False
        routes = list(self._store.statuses(canary.backends))
        is_at_zero = bool(routes) and all(route.at_zero for route in routes)
        return is_at_zero or self._recorded_revisions.get(ref) == canary.revision

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        if self.concerns(ref):
            await self._live.read(ref)
        if self.concerns(ref) and (canary := self._store.canary(ref)) is not None:
            leadership.check()
            await self._fallback_client.restore_service(ref, canary.workload_namespace, canary.canary_service)
        return None


def _has_fallback(record: Rollback) -> bool:
    return any(condition.type is ConditionType.FALLBACK_APPLIED for condition in record.conditions)


class LoanTask(Task):
    """Gives back the fields of a canary's object that no rollback needs, and finishes interrupted hand-overs."""

    name = "loans"

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self._store.canary(ref)
        return canary is not None and (canary.awaits_hand_over or bool(self._find_ended(canary)))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        # The process that has borrowed a field usually hands it over itself.
        await asyncio.sleep(_QUIET_SECONDS)
        if self.concerns(ref):
            await self._live.read(ref)
        if self.concerns(ref) and (canary := self._store.canary(ref)) is not None:
            leadership.check()
            await self._store.put_answer(self._canaries.give_back(canary, *self._find_ended(canary)))
        return None

    def _find_ended(self, canary: Canary) -> list[Loan]:
        ended = []
        if has_orphaned_deadline(canary, self._store.records(canary.ref)):
            ended.append(loans.DEADLINE)
        is_window_free = loans.ROLLBACK_WINDOW in canary.borrowed and not canary.abort_requested
        if is_window_free and self._snapshots.active_rollback(canary, self._states.get(canary.ref)) is None:
            ended.append(loans.ROLLBACK_WINDOW)
        return ended


class FieldReleaseTask(Task):
    """Releases the ownership of route fields shortly after Pullback has written them.

    Helm 4 and ``kubectl apply --server-side`` fail, in the middle of a deployment, if another manager owns a field. For
    a canary without a controller, the next deployment is what ends the rollback, or replaces a revision that the stage
    driver releases. Neither rollbacks nor the stage driver need the ownership. A tool that applies on the server
    side gets the fields, because it can remove only its own.
    """

    name = "field-release"

    def concerns(self, ref: CanaryRef) -> bool:
        return bool(self._find_owned(ref))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        await asyncio.sleep(_QUIET_SECONDS)
        for route in self._find_owned(ref):
            leadership.check()
            await self._store.put_answer(self._routes.release_fields(route.ref))
        return None

    def _find_owned(self, ref: CanaryRef) -> list[Route]:
        """The routes in which Pullback still owns fields. Skips routes that a controller has created, because no other
        client applies them.

        A route that has lost the name of its canary is no canary after the rollback, so the records count without one.
        """
        written = {change.route for record in self._store.records(ref) for change in record.weights}
        written |= {original.route for record in self._store.records(ref) for original in record.originals}
        written |= {original.route for record in self._store.revisions(ref) for original in record.closed_rules}
        found: dict[RouteRef, Route] = {}
        if (canary := self._store.canary(ref)) is not None:
            # If a write has removed the canary from its own object, a replica can have stopped before it recorded that.
            written.add(canary.own_route)
            found = {route.ref: route for route in self._store.routes(canary)}
        found |= {route: known for route in written if (known := self._store.route(route)) is not None}
        return [route for route in found.values() if route.has_own_fields and not route.controller_owner]
