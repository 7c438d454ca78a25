"""Stores the evidence of a rollback before the canary's pods are removed. A leader task."""

import asyncio
from typing import Protocol

from daemon.cluster.leader.election import Leadership
from daemon.model.canary import Canary, CanaryRef
from daemon.model.rollback import Rollback, StatusPatch
from daemon.model.rollback_status import EvidenceRecord
from daemon.rollback.context import Task, TaskContext
from daemon.util import errors

_TIMEOUT_FACTOR = 3.0
"""The time limit of one attempt, as a multiple of the time for the collection. Redaction and writing can take twice as
long as the collection."""


class EvidenceStore(Protocol):
    """Collects evidence and stores it in a ``ConfigMap``."""

    async def save(self, canary: Canary, record: Rollback, *, timeout: float) -> EvidenceRecord:
        """Collects for at most ``timeout`` seconds, then writes. Existing evidence of this rollback stays.

        If the write fails, the next call writes the same evidence.
        """
        ...

    def has_unwritten(self, record: Rollback) -> bool:
        """Whether evidence of this rollback was collected and is not written yet."""
        ...


class EvidenceTask(Task):
    """The ``LeaderTask`` that stores the evidence of each rollback. It tries once for each, unless only the write
    fails."""

    name = "evidence"

    def __init__(self, context: TaskContext, *, evidence_store: EvidenceStore, timeout: float) -> None:
        """``timeout`` is the seconds for the collection."""
        super().__init__(context)
        self._evidence_store = evidence_store
        self._timeout = timeout

    def concerns(self, ref: CanaryRef) -> bool:
        return any(self._needs_evidence(record) for record in self._store.records(ref))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        failure: errors.ExternalError | None = None
        # Newest first: a failed write for an old rollback must not delay the evidence of pods that still run.
        for record in [one for one in reversed(self._store.records(ref)) if self._needs_evidence(one)]:
            try:
                await self._store_evidence(ref, record, leadership)
            except errors.ExternalError as error:
                failure = failure or error
        if failure is not None:
            raise failure
        return 0.0 if self.concerns(ref) else None

    async def _store_evidence(self, ref: CanaryRef, record: Rollback, leadership: Leadership) -> None:
        canary = self._store.canary(ref)
        if canary is None:
            evidence = EvidenceRecord("", self._clock.now(), 0, ("the canary object is deleted",))
        else:
            leadership.check()
            evidence = await self._collect(canary, record)
        leadership.check()
        await self._rollback_updater.update(
            ref, record.name, lambda latest: StatusPatch() if latest.evidence else StatusPatch(evidence=evidence)
        )

    async def _collect(self, canary: Canary, record: Rollback) -> EvidenceRecord:
        try:
            async with asyncio.timeout(_TIMEOUT_FACTOR * self._timeout):
                return await self._evidence_store.save(canary, record, timeout=self._timeout)
        except (TimeoutError, errors.Rejected) as error:
            if self._evidence_store.has_unwritten(record):
                raise errors.Unavailable("the evidence was collected, but not written in time") from error
            # The record says why there is no evidence. More attempts would only delay the cleanup.
            problem = "no answer in time" if isinstance(error, TimeoutError) else str(error)
            return EvidenceRecord("", self._clock.now(), 0, (f"could not be stored: {problem}",))

    def _needs_evidence(self, record: Rollback) -> bool:
        if not record.is_accepted or record.dry_run or record.evidence is not None:
            return False
        if not record.is_finished or self._evidence_store.has_unwritten(record):
            return True
        # The pods of a rollback that ended quickly can still exist.
        ended = record.timeline.completed_at
        return ended is not None and (self._clock.now() - ended).total_seconds() < 2 * self._timeout
