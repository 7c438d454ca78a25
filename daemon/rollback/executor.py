"""Executes the steps of a plan in parallel. Only an abort comes before the route writes (invariant 2).

Each step is sent once. If it fails, the next pass makes a new plan from the new cluster state.
"""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable
from typing import assert_never

from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.model.rollback import Rollback, StatusPatch
from daemon.model.steps import (
    AbortRollout,
    AddAlertPause,
    CreateRollback,
    ForgetResolvedAlerts,
    Plan,
    PlanResult,
    RedirectService,
    RemoveAlertPause,
    RequestWeight,
    RestoreRoute,
    ScaleCanaryToZero,
    SetRouteToZero,
    Step,
    StepResult,
    UpdateRollback,
)
from daemon.rollback.live_reader import LiveReader
from daemon.util import errors, system
from daemon.util.concurrency import conflicts
from daemon.util.concurrency.ranks import Rank, ranked

_MAX_ROUTE_WRITES = 32
"""The most simultaneous writes to the routes of one canary. The other connections stay free for other rollbacks."""

_ABORT_WAIT_SECONDS = 0.3
"""The longest wait of the routes for the answer to an abort. Before it, the controller would undo their write."""
_ITERATIONS_OF_WRITE = 2
"""The iterations of the event loop until a write has left: the client and aiohttp each start a task for it."""
_SLOW_STEP_SECONDS = 0.25
_HAND_OVER_SECONDS = 3.0
"""The time limit for all attempts to give restored fields back. The next rollback of this canary waits for the end of
the pass."""

_RANKS: dict[type[Step], Rank] = {
    AbortRollout: Rank.TRAFFIC,
    SetRouteToZero: Rank.TRAFFIC,
    RedirectService: Rank.TRAFFIC,
    ScaleCanaryToZero: Rank.TRAFFIC,
    CreateRollback: Rank.INTENT,
    AddAlertPause: Rank.INTENT,
    RemoveAlertPause: Rank.INTENT,
}
"""The order of writes, across all canaries. Other steps have the rank PROGRESS."""


class Executor:
    """Writes through the clients, and puts each answer of the API server into the store before the informer does."""

    def __init__(
        self,
        *,
        store: Store,
        routes: protocols.RouteClient,
        canaries: protocols.CanaryClient,
        rollback_client: protocols.RollbackClient,
        fallback_client: protocols.FallbackClient,
        clock: system.Clock,
        live: LiveReader,
    ) -> None:
        self._live = live
        self._store = store
        self._routes = routes
        self._canaries = canaries
        self._rollback_client = rollback_client
        self._fallback_client = fallback_client
        self._clock = clock

    async def execute(
        self,
        plan: Plan,
        handle_result: Callable[[StepResult], None],
        while_waiting: Callable[[], Awaitable[float]] | None = None,
        *,
        confirm: Callable[[Step], Awaitable[None]],
    ) -> PlanResult:
        """Executes the steps of the plan, and returns their results.

        It calls ``handle_result`` as soon as a step ends, so that an alert is answered before the slowest step ends.
        While only steps are left that move no traffic, it calls ``while_waiting``, which returns the seconds until its
        next call. ``confirm`` precedes each step, and its error fails the step.
        """

        async def execute_step(step: Step) -> StepResult:
            result = await self._execute_step(step, confirm)
            handle_result(result)
            return result

        async def wait_for_abort() -> None:
            if aborts:
                await asyncio.wait(aborts, timeout=_ABORT_WAIT_SECONDS)

        async def execute_with_limit(step: Step) -> StepResult:
            await wait_for_abort()
            async with slots:
                return await execute_step(step)

        async def execute_after_routes(step: Step) -> StepResult:
            for _ in range(_ITERATIONS_OF_WRITE if routes else 0):
                await asyncio.sleep(0)  # the first route write leaves before the body of a record is built
            return await execute_step(step)

        routes = [step for step in plan.steps if isinstance(step, SetRouteToZero)]
        others = [step for step in plan.steps if not isinstance(step, SetRouteToZero | AbortRollout)]
        loop = asyncio.get_running_loop()
        slots = asyncio.Semaphore(_MAX_ROUTE_WRITES - 1)
        aborts = [loop.create_task(execute_step(step)) for step in plan.steps if isinstance(step, AbortRollout)]
        urgent = [*aborts, *(loop.create_task(execute_with_limit(step)) for step in routes[1:])]
        rest = [loop.create_task(execute_after_routes(step)) for step in others]

        try:
            await wait_for_abort()
            # A task would start one iteration of the event loop later.
            results = [await execute_step(step) for step in routes[:1]]
            results += [await task for task in urgent]

            seconds = _SLOW_STEP_SECONDS
            while rest and while_waiting is not None and (await asyncio.wait(rest, timeout=seconds))[1]:
                seconds = max(_SLOW_STEP_SECONDS, await while_waiting())
            return PlanResult((*results, *[await task for task in rest]))
        finally:
            await _cancel([*urgent, *rest])

    async def _execute_step(self, step: Step, confirm: Callable[[Step], Awaitable[None]]) -> StepResult:
        try:
            await confirm(step)
            with ranked(_RANKS.get(type(step), Rank.PROGRESS)):
                await self._write(step)
        except (errors.Conflict, errors.NotFound) as error:
            with contextlib.suppress(errors.ExternalError):  # the watch delivers the version for the next plan, too
                if isinstance(step, SetRouteToZero | RestoreRoute):
                    await self._live.read_route(step.patch.route)
                elif isinstance(step, UpdateRollback):
                    await self._live.read_record(step.rollback.canary, step.rollback.name)
            return StepResult(step, self._clock.now(), error)
        except errors.ExternalError as error:
            return StepResult(step, self._clock.now(), error)
        return StepResult(step, self._clock.now())

    async def _write(self, step: Step) -> None:
        match step:
            case SetRouteToZero() | RestoreRoute():
                await self._write_route(step)
            case AbortRollout(canary, revision):
                if revision and (known := self._store.canary(canary)) and known.revision != revision:
                    raise errors.Conflict(f"{canary} has revision {known.revision} now")
                await self._store.put_answer(self._canaries.abort(canary))
            case RedirectService(canary, namespace, service, stable):
                await self._fallback_client.redirect_service(canary, namespace, service, stable)
            case ScaleCanaryToZero(canary, workload):
                await self._fallback_client.scale_down(canary, workload)
            case CreateRollback(record):
                await self._store.put_answer(self._rollback_client.create(record))
            case UpdateRollback(record, status_patch):
                await self._store.put_answer(self._update_record(record, status_patch))
            case AddAlertPause(canary, pause):
                await self._store.put_answer(self._canaries.add_alert_pause(canary, pause))
            case RemoveAlertPause(canary, fingerprints, resolved):
                await self._store.put_answer(
                    self._canaries.remove_alert_pauses(canary, fingerprints)
                    if resolved is None
                    else self._canaries.resolve_alert(canary, resolved, fingerprints)
                )
            case RequestWeight(canary, revision, weight, by, rules):
                await self._store.put_answer(
                    self._canaries.request_weight(canary, revision, weight=weight, by=by, rules=rules)
                )
            case ForgetResolvedAlerts(canary, fingerprints):
                await self._store.put_answer(self._canaries.forget_resolved_alerts(canary, fingerprints))
            case _:
                assert_never(step)

    async def _write_route(self, step: SetRouteToZero | RestoreRoute) -> None:
        try:
            await self._store.put_answer(self._routes.write(step.patch, step.backends))
        except errors.Unavailable:
            # The answer can be all that is lost. The next pass would then find nothing to restore.
            await self._hand_over_restored(step)
            raise
        await self._hand_over_restored(step)

    async def _hand_over_restored(self, step: SetRouteToZero | RestoreRoute) -> None:
        """Gives up the ownership of the fields that a step has restored. A server-side apply removes only the fields of
        its own tool, so restored ones must not wait for a leader."""
        route = self._store.route(step.patch.route)
        if isinstance(step, SetRouteToZero) or route is None or route.controller_owner:
            return

        async def attempt() -> None:
            await self._store.put_answer(self._routes.release_fields(route.ref))

        with contextlib.suppress(errors.ExternalError, TimeoutError):  # the leader tries it again
            async with asyncio.timeout(_HAND_OVER_SECONDS):
                await conflicts.retry(attempt, pause=0.1, after=errors.Unavailable)

    async def _update_record(self, record: Rollback, status_patch: StatusPatch) -> Rollback:
        """Updates the status of the record. Raises Conflict if another replica has changed the progress of the rollback
        since the plan was made.

        The leader writes evidence, cleanup and notices into the same record. A conflict with these writes needs no new
        plan, so the update is sent again.
        """

        def require_same_progress(found: Rollback | None) -> Rollback:
            if found is None or not found.has_same_progress(record):
                raise errors.Conflict(f"another replica has updated Rollback {record.namespace}/{record.name}")
            return found

        latest = require_same_progress(self._store.record(record.canary, record.name) or record)

        async def update() -> Rollback:
            return await self._rollback_client.update_status(
                record.namespace, record.name, status_patch, resource_version=latest.resource_version
            )

        async def refresh() -> None:
            nonlocal latest
            latest = require_same_progress(await self._rollback_client.read(record.namespace, record.name))

        return await conflicts.retry(update, refresh=refresh)


async def _cancel(tasks: list[asyncio.Task[StepResult]]) -> None:
    """Cancels the steps that still run, and waits for their end. If a pass is cancelled, its steps are cancelled,
    too."""
    running = [task for task in tasks if not task.done()]
    for task in running:
        task.cancel()
    await asyncio.gather(*running, return_exceptions=True)
