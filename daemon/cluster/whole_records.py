"""Reads the course of earlier releases when a person asks for it. The cache keeps only their summaries."""

import asyncio
import dataclasses
from collections.abc import Awaitable, Callable, Iterable

from daemon.model import protocols
from daemon.model.revision import CanaryRevision
from daemon.util import errors

type ReadWhole = Callable[[Iterable[CanaryRevision]], Awaitable[list[CanaryRevision]]]

_PARALLEL_READS = 4
"""The most reads at a time for all requests together, so that people who browse the history leave the API server to the
rollbacks."""


class WholeRecords:
    def __init__(self, revisions: protocols.RevisionClient) -> None:
        self._revisions = revisions
        self._turns = asyncio.Semaphore(_PARALLEL_READS)

    async def read(self, records: Iterable[CanaryRevision]) -> list[CanaryRevision]:
        """Returns the records in the same order, with each summary replaced by its whole record. After the first error,
        the remaining summaries stay as they are."""
        found = []
        has_failed = False
        for record in records:
            try:
                found.append(await self._read(record) if record.is_summary and not has_failed else record)
            except errors.ExternalError:
                found.append(record)
                has_failed = True
        return found

    async def _read(self, summary: CanaryRevision) -> CanaryRevision:
        async with self._turns:
            whole = await self._revisions.read(summary.namespace, summary.name)
        return summary if whole is None else dataclasses.replace(whole, canary=summary.canary)
