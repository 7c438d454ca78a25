"""Stores with the revision why its pods are not ready, so that the cause outlives the pods and the leader.

Pullback watches no pods. It reads them only while the cached workload has lacked ready ones for some seconds, so a
release whose pods start at once costs no request. Nothing here changes traffic.
"""

import asyncio
import contextlib
import dataclasses
import datetime
from collections.abc import Callable, Sequence
from typing import Protocol

from daemon.cluster.leader.election import Leadership
from daemon.cluster.policy.new_pods import NewPods, find_new_pods
from daemon.model.canary import Canary, CanaryRef
from daemon.model.event import Event
from daemon.model.pod_start import PodStart, StartCause
from daemon.model.resources import PODS
from daemon.model.revision import CanaryRevision, EntryKind, TimelineEntry
from daemon.release.pod_start import policy
from daemon.release.pod_start.policy import Finding
from daemon.rollback.context import Task, TaskContext
from daemon.util import errors
from daemon.util.parsing.json_types import Json

_READ_SECONDS = 10.0
"""The time before the first read of a release's pods, and between two reads."""
_READS_PER_SECOND = 4.0
"""The highest rate of reads, for all releases together."""
_TIMEOUT_SECONDS = 5.0


class PodReader(Protocol):
    """Reads the new pods of a release, and Events. Both methods raise ExternalError."""

    async def list_pods(self, new_pods: NewPods) -> Sequence[Json]:
        """Lists the new pods, without those that are being deleted."""
        ...

    async def list_events(self, kind: str, namespace: str, name: str) -> Sequence[Event]: ...


class PodKeeper(Protocol):
    async def keep(self, canary: Canary, record: CanaryRevision, start: PodStart, pod: Json) -> str:
        """Stores the state and the logs of the pod once for each cause. Returns the name of the ConfigMap."""
        ...


class PodStartTask(Task):
    """The ``LeaderTask`` that finds out why the new pods of a release are not ready, and stores the cause."""

    name = "pod-start"

    def __init__(
        self,
        context: TaskContext,
        *,
        reader: PodReader,
        keeper: PodKeeper,
        add_entry: Callable[[CanaryRef, str, TimelineEntry], None],
        redact: Callable[[str], str],
    ) -> None:
        """``add_entry`` adds to the record of a pod template, and creates that record if necessary."""
        super().__init__(context)
        self._reader = reader
        self._keeper = keeper
        self._add_entry = add_entry
        self._redact = redact
        self._waiting_since: dict[CanaryRef, datetime.datetime] = {}

    def concerns(self, ref: CanaryRef) -> bool:
        pods = self._find_pods(ref)
        return pods is not None and (not pods.are_ready or pods.start is not None)

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        pods = self._find_pods(ref)
        now = self._clock.now()
        if pods is None:
            self._waiting_since.pop(ref, None)
            return None

        # Pods that crash can be ready for a moment, so only a read ends a fault.
        needs_read = not pods.are_ready or (pods.start is not None and pods.start.is_fault)
        if not needs_read:
            await self._write(pods, None, leadership)

        interval = max(_READ_SECONDS, len(self._waiting_since) / _READS_PER_SECOND)
        left = interval - (now - self._waiting_since.setdefault(ref, now)).total_seconds()
        if left > 0:
            return left
        if not needs_read:
            del self._waiting_since[ref]
            return None
        self._waiting_since[ref] = now
        await self._examine(ref, pods, leadership)
        return interval

    def _find_pods(self, ref: CanaryRef) -> NewPods | None:
        store = self._store
        canary = self._store.canary(ref)
        if canary is None:
            return None
        return find_new_pods(canary, store.workload(canary), store.stable_workload(canary), store.revisions(ref))

    async def _examine(self, ref: CanaryRef, pods: NewPods, leadership: Leadership) -> None:
        finding = await (self._read_cause(pods) if pods.has_begun else self._read_obstacle(ref, pods))
        if pods.record is None:
            if finding is not None:
                # The entry creates a record, in which the next read can store the finding.
                entry = TimelineEntry(self._clock.now(), EntryKind.CHECK, "pods", "its pods have not started")
                self._add_entry(ref, pods.template, entry)
            return
        if finding is None:
            # Otherwise the controller can be removing the pods, and the record of its failure needs their cause.
            if pods.are_ready:
                await self._write(pods, None, leadership)
            return

        start = policy.update(pods.start, finding, self._clock.now(), self._redact)
        start = dataclasses.replace(start, is_promotion=pods.is_promotion)
        await self._write(pods, start, leadership)

        canary = self._store.canary(ref)
        if canary is not None and finding.pod is not None and (start.is_fault or start.is_lasting):
            # The next read tries again. If none succeeds, the evidence lists the pods as missing.
            with contextlib.suppress(errors.ExternalError):
                leadership.check()
                config_map = await self._keeper.keep(canary, pods.record, start, finding.pod)
                await self._write(pods, dataclasses.replace(start, config_map=config_map), leadership)

    async def _read_obstacle(self, ref: CanaryRef, pods: NewPods) -> Finding | None:
        """What keeps Flagger from beginning the release."""
        canary = self._store.canary(ref)
        workload = self._store.workload(canary) if canary is not None else None
        if canary is None or workload is None or workload.template_changed_at is None:
            return None
        if workload.replicas:
            finding = await self._read_cause(pods)
        else:
            events = await self._reader.list_events(canary.object_kind.kind, ref.namespace, canary.object_ref.name)
            finding = policy.find_missing_object(events, workload.template_changed_at)
        if finding is None or finding.cause is not StartCause.CONFIGURATION:
            return None  # Flagger begins at its next interval
        return finding

    async def _read_cause(self, pods: NewPods) -> Finding | None:
        finding = None
        try:
            async with asyncio.timeout(_TIMEOUT_SECONDS):
                documents = await self._reader.list_pods(pods)
                finding = policy.find_cause(documents, pods.creation_failure, self._clock.now())
                if finding is not None and finding.needs_events:
                    events = await self._reader.list_events(PODS.kind, pods.namespace, finding.pod_name)
                    finding = policy.add_events(finding, events)
        except (errors.ExternalError, TimeoutError) as error:
            if pods.are_ready or (finding is not None and finding.cause is not StartCause.WAITING):
                return finding
            unread = "the pods" if finding is None else "the Events of the pods"
            clause = f"the cause is unknown, because Pullback cannot read {unread}"
            return Finding(StartCause.UNKNOWN, clause, str(error) or "no answer in time")
        return finding

    async def _write(self, pods: NewPods, start: PodStart | None, leadership: Leadership) -> None:
        known = pods.record
        if known is None:
            return

        def change(record: CanaryRevision) -> CanaryRevision:
            is_same_analysis = record.attempt == known.attempt and not record.is_ended
            return dataclasses.replace(record, pod_start=start) if is_same_analysis else record

        leadership.check()
        await self._revision_updater.update(known.canary, known.name, change)
