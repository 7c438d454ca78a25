"""Reads a canary before a lasting statement about it. A late watch can deliver a record earlier than its release."""

import contextlib
from collections.abc import Awaitable, Callable

from daemon import errors
from daemon.core.cluster.store import Store
from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.rollback import RollbackPhase
from daemon.model.steps import UpdateRollback


class ReleaseCheck:
    def __init__(
        self,
        store: Store,
        read_canary: Callable[[CanaryRef], Awaitable[Canary]],
        read_deployment: Callable[[str, str], Awaitable[Workload]],
    ) -> None:
        self._store = store
        self._read_canary = read_canary
        self._read_deployment = read_deployment

    async def confirm(self, planned: Canary | None, step: UpdateRollback, *, is_adopted: bool) -> None:
        """Raises Conflict if the step depends on a release that the cluster no longer has.

        A step does so if it ends a rollback, or adds the checksum to a record that this replica has not created.
        """
        is_end = step.patch.phase in {RollbackPhase.COMPLETED, RollbackPhase.FAILED}
        if planned is None or not (is_end or (is_adopted and step.patch.checksum)):
            return
        # If no later read can succeed either, the cache counts.
        with contextlib.suppress(errors.NotFound, errors.Rejected, errors.Unreadable):
            if not await self._is_current(planned):
                raise errors.Conflict(f"the release of {planned.ref} has changed since it was observed")

    async def _is_current(self, planned: Canary) -> bool:
        if not planned.has_controller:
            known = self._store.workload(planned)
            if known is None:
                return True
            return (await self._read_deployment(known.namespace, known.name)).template_hash == known.template_hash
        found = await self._read_canary(planned.ref)
        if (found.phase, found.revision, found.config_hash) == (planned.phase, planned.revision, planned.config_hash):
            return True
        if self._store.canary(planned.ref) is not None:
            self._store.put_canary(found)
        return False
