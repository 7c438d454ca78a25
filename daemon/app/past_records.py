"""Reads a list of ``CanaryRevision`` objects, and parses of each only what the store keeps (invariant 30).

The outlines of a page show which records are past. What is past among some records of a service is also past among
all of them, so the store ends as if it had got each record whole.
"""

import dataclasses
from collections import defaultdict
from collections.abc import AsyncIterator, Collection, Iterable, Sequence
from typing import NamedTuple

import msgspec

from daemon.cluster.policy import omissions, summaries
from daemon.cluster.store import Store
from daemon.kubernetes.records import revision_client
from daemon.kubernetes.records.revision_outlines import Outline, read_outline
from daemon.kubernetes.transport.responses import Page, ReceivedObject, decode_objects
from daemon.model.alert import LabelNames
from daemon.model.canary import CanaryRef
from daemon.model.revision import CanaryRevision
from daemon.util import errors, system
from daemon.util.concurrency.time_slices import iterate_in_slices


class _Stored(NamedTuple):
    outline: Outline
    raw: msgspec.Raw


class PastRecords:
    """Gives the store the summaries of past records. A record that needs ``large_bytes`` of memory or more is left to
    the caller."""

    def __init__(self, store: Store, clock: system.Clock, large_bytes: int) -> None:
        self._store = store
        self._clock = clock
        self._large_bytes = large_bytes

    def read_page(self, page: Page) -> AsyncIterator[ReceivedObject]:
        """Yields the objects of a page, as ``Page.objects`` does. A record that the store has got as a summary has no
        document."""
        return self.read(page.raw_objects)

    async def read(self, raw_objects: Iterable[msgspec.Raw]) -> AsyncIterator[ReceivedObject]:
        others: list[msgspec.Raw] = []
        services = defaultdict[object, dict[str, _Stored]](dict)
        async for raw in iterate_in_slices(raw_objects):
            if (outline := read_outline(raw)) is None:
                others.append(raw)
            else:
                # Without a controller, two services can have stored their records under one name.
                services[outline.canary, outline.route_annotations][outline.name] = _Stored(outline, raw)
        async for received in decode_objects(others):
            yield received
        for records in services.values():
            async for received in self._read_service(records):
                yield received

    async def _read_service(self, records: dict[str, _Stored]) -> AsyncIterator[ReceivedObject]:
        replaced = summaries.list_replaced((one.outline for one in records.values()), self._clock.now())
        past = [records.pop(outline.name).raw for outline in replaced]
        has_later = True
        async for received in decode_objects(one.raw for one in records.values()):
            yield received
            # The caller can have no use for this service, or can have refused a record that makes the others past.
            has_later &= self._store.revision_version(*received.key) == received.version
        found: list[CanaryRevision] = []
        async for received in decode_objects(past):
            if has_later and (record := self._parse(received)) is not None:
                found.append(summaries.summarize(record, neighbor=found[0] if found else record))
                yield dataclasses.replace(received, document={})
            else:
                yield received
        self._store.put_summaries(found)

    def _parse(self, received: ReceivedObject) -> CanaryRevision | None:
        """Parses a past record for its summary. Returns None if the caller must compare the record with a known one, or
        report it."""
        is_known = self._store.revision_version(*received.key) is not None
        if is_known or received.problem or received.size >= self._large_bytes:
            return None
        try:
            return revision_client.read_without_course(received.document)
        except errors.Unreadable:
            return None


class OldRecords:
    """Keeps old records from the store, for a report on all canaries. See ``omissions``.

    After a list with ``omit``, the store needs ``list_kept``, and then the other kinds. The services of ``find_needed``
    then need a second list, with ``restore``. To keep their records until then would take the memory of the whole list.
    """

    def __init__(self, store: Store, clock: system.Clock, past: PastRecords, namespaces: Sequence[str]) -> None:
        self._store = store
        self._clock = clock
        self._past = past
        self._namespaces = frozenset(namespaces)
        self._kept = defaultdict[CanaryRef, dict[str, _Stored]](dict)
        """The records that are not old, for each canary. They are stored by name, because a list can deliver a record
        twice."""
        self._old = defaultdict[CanaryRef, list[Outline]](list)

    def omit(self, page: Page) -> AsyncIterator[ReceivedObject]:
        """Reads a page as ``PastRecords.read_page`` does, but leaves out the records that can turn out to be old."""
        others: list[msgspec.Raw] = []
        listed = defaultdict[CanaryRef, dict[str, _Stored]](dict)
        for raw in page.raw_objects:
            outline = read_outline(raw)
            if outline is None or outline.route_annotations or not self._is_watched(outline.canary):
                others.append(raw)
            else:
                listed[outline.canary][outline.name] = _Stored(outline, raw)
        for ref, records in listed.items():
            self._divide(ref, self._kept[ref] | records)
        return self._past.read(others)

    def _divide(self, ref: CanaryRef, records: dict[str, _Stored]) -> None:
        old = omissions.list_old([one.outline for one in records.values()], self._clock.now())
        self._old[ref] += old
        for outline in old:
            del records[outline.name]
        # A copy does not keep its page in memory.
        self._kept[ref] = {name: one._replace(raw=one.raw.copy()) for name, one in records.items()}

    def _is_watched(self, ref: CanaryRef) -> bool:
        return not self._namespaces or ref.namespace in self._namespaces

    def list_kept(self) -> AsyncIterator[ReceivedObject]:
        return self._past.read(one.raw for records in self._kept.values() for one in records.values())

    def find_needed(self, labels: LabelNames) -> set[CanaryRef]:
        return {ref for ref, old in self._old.items() if old and self._is_needed(ref, labels)}

    def _is_needed(self, ref: CanaryRef, labels: LabelNames) -> bool:
        store = self._store
        if (canary := store.canary(ref)) is None:
            return True
        workloads = tuple(filter(None, (store.workload(canary), store.stable_workload(canary))))
        present = omissions.Present(canary, workloads, store.revisions(ref), store.records(ref))
        return omissions.are_needed(self._old[ref], present, labels)

    def restore(self, needed: Collection[CanaryRef], page: Page) -> AsyncIterator[ReceivedObject]:
        """Reads a page as ``PastRecords.read_page`` does, but only those records of the ``needed`` services that have
        an outline."""
        outlines = ((read_outline(raw), raw) for raw in page.raw_objects)
        return self._past.read(raw for outline, raw in outlines if outline is not None and outline.canary in needed)
