"""Turns the freeze of 0.12.0 into a ``Freeze``. Until then its annotations hold, also while the definition is missing.

- Each replica does this, because a replica of 0.12.0 can still be the leader.
- Such a replica also still answers Flagger. So an annotation is only marked as migrated, and goes with the freeze.
- The daemon may not change a Service. A ConfigMap notes that its annotation is migrated, and goes with the Service.
"""

import asyncio
import contextlib
import dataclasses
import hashlib
from collections.abc import Callable, Mapping
from typing import Any

from daemon.cluster.policy import freezes as policy
from daemon.cluster.store import Store
from daemon.kubernetes import informer
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.records.freeze_client import KubernetesFreezeClient
from daemon.kubernetes.transport.responses import ReceivedObject
from daemon.migrations import freezes
from daemon.migrations.freezes import EarlierFreeze
from daemon.model.canary import CanaryRef
from daemon.model.freeze import Freeze, Passage
from daemon.model.resources import CONFIG_MAPS, CONTROLLER_RESOURCES, SERVICES, Resource
from daemon.release.freeze import entries as freeze_entries
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.traffic.ownership import Actor
from daemon.util import errors

_RETRY_SECONDS = 2.0

type _Key = tuple[Resource, str]
"""The kind and the name of an object."""


class EarlierFreezes:
    """The freeze annotations of 0.12.0 that the cache has seen. The store learns of them after
    ``apply_from_now_on``."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._applies = False
        self.by_namespace: dict[str, dict[_Key, EarlierFreeze]] = {}
        self.has_changed = asyncio.Event()

    def apply_from_now_on(self) -> None:
        self._applies = True
        for namespace in self.by_namespace:
            self._apply(namespace)

    def follow(self, resource: Resource, handle: informer.EventHandler) -> informer.EventHandler:
        """Wraps the handler of a watch, so that it also notes the freeze annotations of its objects."""

        def handle_with_freeze(event: informer.Event, received: ReceivedObject) -> None:
            is_present = event is informer.Event.UPDATED and not received.problem
            self.put(
                resource, received.namespace, received.name, freezes.read(received.document) if is_present else None
            )
            handle(event, received)

        return handle_with_freeze if resource in {*CONTROLLER_RESOURCES, SERVICES} else handle

    def put(self, resource: Resource, namespace: str, name: str, found: EarlierFreeze | None) -> None:
        known = self.by_namespace.get(namespace, {}).get((resource, name))
        # Only the ConfigMap knows that the annotation of a Service is migrated.
        if known == found or (resource == SERVICES and found and known == dataclasses.replace(found, is_migrated=True)):
            return
        entries = self.by_namespace.pop(namespace, {}) | {(resource, name): found}
        if kept := {key: entry for key, entry in entries.items() if entry is not None}:
            self.by_namespace[namespace] = kept
        self.has_changed.set()
        self._apply(namespace)

    def _apply(self, namespace: str) -> None:
        if self._applies:
            found = self.by_namespace.get(namespace, {}).values()
            self._store.put_earlier_freeze(namespace, freezes.combine(namespace, found))


@dataclasses.dataclass(frozen=True, slots=True)
class FreezeMigration:
    earlier: EarlierFreezes
    store: Store
    snapshots: SnapshotBuilder
    client: KubernetesClient
    report: Callable[[CanaryRef, errors.ExternalError], None]

    async def read_notes(self) -> None:
        """Reads the ConfigMaps that mark annotations of Services as migrated. This runs before the replica can lead, so
        that a freeze that has ended holds nothing after a restart."""
        for namespace in list(self.earlier.by_namespace):
            with contextlib.suppress(errors.ExternalError):
                await self._read_notes(namespace)

    async def run(self) -> None:
        """Migrates the annotations of each namespace, and retries after errors, until it is cancelled."""
        reported: set[str] = set()
        while True:
            self.earlier.has_changed.clear()
            for namespace in self._list_open():
                try:
                    await self._migrate(namespace)
                except errors.ExternalError as error:
                    if namespace not in reported:
                        self.report(CanaryRef(namespace, "freeze"), error)
                    reported.add(namespace)
            await (asyncio.sleep(_RETRY_SECONDS) if self._list_open() else self.earlier.has_changed.wait())

    def _list_open(self) -> list[str]:
        """The namespaces with an annotation that is not migrated, or that the daemon can still remove."""
        return [
            namespace
            for namespace, entries in self.earlier.by_namespace.items()
            if any(resource != SERVICES or not entry.is_migrated for (resource, _), entry in entries.items())
        ]

    def _entries(self, namespace: str, *, is_migrated: bool) -> dict[_Key, EarlierFreeze]:
        entries = self.earlier.by_namespace.get(namespace, {})
        return {key: entry for key, entry in entries.items() if entry.is_migrated is is_migrated}

    async def _migrate(self, namespace: str) -> None:
        await self._read_notes(namespace)
        entries = self._entries(namespace, is_migrated=False)
        if stated := freezes.combine(namespace, entries.values()):
            await self._store_freeze(dataclasses.replace(stated, passages=self._find_passages(namespace, entries)))
            for key, entry in entries.items():
                await self._mark(namespace, key, entry)
        elif self.store.freeze(namespace) is None:
            for resource, name in self._entries(namespace, is_migrated=True):
                if resource != SERVICES:
                    await self._annotate(resource, namespace, name, {freezes.ANNOTATION: None, freezes.PASSED: None})

    async def _store_freeze(self, stated: Freeze) -> None:
        client = KubernetesFreezeClient(self.client)
        try:
            created = await self.store.put_answer(client.create(stated))
        except errors.AlreadyExists:
            await self.store.put_answer(client.add_requests(await client.read(stated.namespace), *stated.requests))
            return
        # The leader can be a replica of 0.12.0 for some time.
        canaries = self.store.canaries_in(stated.namespace)
        with contextlib.suppress(errors.Conflict):
            await client.record(
                created,
                *freeze_entries.find_missing(self.store, self.snapshots, freeze=created, canaries=canaries, now=None),
            )

    def _find_passages(self, namespace: str, entries: Mapping[_Key, EarlierFreeze]) -> dict[str, Passage]:
        """The passages that the annotations state, by the name of the canary. Such an annotation names the release of a
        controller, or the pod template of a pipeline."""
        passages = {}
        for canary in self.store.canaries_in(namespace):
            names = {canary.ref.name} if canary.has_controller else {canary.stable_service, canary.service}
            own = (entry for (_, name), entry in entries.items() if name in names)
            passed = {entry.passed for entry in own} - {""}
            if canary.freeze is not None and freezes.NEXT_RELEASE in passed:
                passages[canary.ref.name] = Passage(stable=canary.freeze.stable)
            elif canary.freeze is not None and canary.freeze.waits and canary.release in passed:
                passages[canary.ref.name] = policy.let_through(canary, canary.freeze, "", "")
        return passages

    async def _mark(self, namespace: str, key: _Key, entry: EarlierFreeze) -> None:
        resource, name = key
        if resource != SERVICES:
            await self._annotate(resource, namespace, name, {freezes.ANNOTATION: entry.dump_as_migrated()})
            return
        owner = {"apiVersion": SERVICES.api_version, "kind": SERVICES.kind, "name": name, "uid": entry.uid}
        labels = {"app.kubernetes.io/managed-by": "pullback"}
        metadata = {"name": _name_note(entry), "labels": labels, "ownerReferences": [owner]}
        data = {"note": f"The annotation {freezes.ANNOTATION} of the Service {name} has no effect any more."}
        body = {"apiVersion": "v1", "kind": CONFIG_MAPS.kind, "metadata": metadata, "data": data}
        with contextlib.suppress(errors.AlreadyExists):
            await self.client.create(Actor(namespace), CONFIG_MAPS, namespace, body)
        self.earlier.put(resource, namespace, name, dataclasses.replace(entry, is_migrated=True))

    async def _read_notes(self, namespace: str) -> None:
        for (resource, name), entry in self._entries(namespace, is_migrated=False).items():
            if resource == SERVICES:
                with contextlib.suppress(errors.NotFound):
                    await self.client.get(CONFIG_MAPS, namespace, _name_note(entry))
                    self.earlier.put(resource, namespace, name, dataclasses.replace(entry, is_migrated=True))

    async def _annotate(self, resource: Resource, namespace: str, name: str, values: Mapping[str, Any]) -> None:
        body = {"metadata": {"annotations": values}}
        written = await self.client.merge(
            actor=Actor(namespace), resource=resource, namespace=namespace, name=name, body=body
        )
        self.earlier.put(resource, namespace, name, freezes.read(written))


def _name_note(entry: EarlierFreeze) -> str:
    """The name of the ConfigMap that marks this annotation as migrated. It depends on the request, because another
    value of the annotation is another freeze."""
    return "pullback-migrated-freeze-" + hashlib.sha256(f"{entry.uid} {entry.request}".encode()).hexdigest()[:10]
