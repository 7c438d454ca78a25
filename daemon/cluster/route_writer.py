"""Writes the routes of a release. Only a rollback has its own path, in ``rollback.executor``.

Each patch tests the values that it replaces, so it raises Conflict if a rollback has just written the route.
"""

import contextlib
import dataclasses
from collections.abc import Iterable

from daemon.cluster.store import Store
from daemon.model import annotations, protocols
from daemon.model.canary import Canary
from daemon.model.route import CanaryBackends, PatchOperation, RoutePatch
from daemon.util import errors
from daemon.util.concurrency.ranks import Rank, ranked


@dataclasses.dataclass(frozen=True)
class RouteWriter:
    store: Store
    client: protocols.RouteClient

    async def set_weight(self, canary: Canary, patches: Iterable[RoutePatch], weight: float, rank: Rank) -> None:
        """Writes the patches that set a weight. The canary's own object is first, because it names the stage that
        permits the weight."""
        for patch in sorted(patches, key=lambda one: one.route != canary.own_route):
            await self._write(add_staged_weight(patch, canary, weight), canary.backends, rank)

    async def close(self, patches: Iterable[RoutePatch], backends: CanaryBackends) -> None:
        for patch in patches:
            await self._write(patch, backends, Rank.TRAFFIC)

    async def restore(self, patches: Iterable[RoutePatch], backends: CanaryBackends) -> None:
        for patch in patches:
            with contextlib.suppress(errors.NotFound):
                await self._write(patch, backends, Rank.PROGRESS)

    async def _write(self, patch: RoutePatch, backends: CanaryBackends, rank: Rank) -> None:
        with ranked(rank):
            await self.store.put_answer(self.client.write(patch, backends))


def add_staged_weight(patch: RoutePatch, canary: Canary, weight: float) -> RoutePatch:
    """Names the revision in the same write as its weight, so that every later leader can tell whose weight it is."""
    if not canary.stage_driven or patch.route != canary.own_route:
        return patch
    pointer = annotations.json_pointer(canary.scope.qualify(annotations.STAGED_WEIGHT))
    mark = PatchOperation("add", pointer, f"{canary.revision} {weight:g}")
    return dataclasses.replace(patch, operations=(*patch.operations, mark))
