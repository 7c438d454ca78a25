"""Stores objects with one common resourceVersion, and a limited history of changes for watches."""

from collections import OrderedDict, deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Literal

import msgspec

from daemon.sandbox.kubernetes_api.errors import JsonObject
from daemon.sandbox.kubernetes_api.resources import ResourceKey

type Key = tuple[str, str]  # namespace ("" when cluster-scoped), name
type EventType = Literal["ADDED", "MODIFIED", "DELETED"]

# A new cluster has already written hundreds of objects when the first client connects.
FIRST_REVISION = 200
MAX_SAVED_PAGES = 64


def encode(value: Any) -> bytes:
    return msgspec.json.encode(value)


class StoredObject:
    """One object at one resourceVersion. Watches and list pages share it, so it must not change."""

    __slots__ = ("body", "revision", "value")

    def __init__(self, value: JsonObject, revision: int) -> None:
        """`value` has no apiVersion and kind, because they depend on the version that a client requests."""
        self.value = value
        self.revision = revision
        self.body = encode(value)

    def encode(self, prefix: bytes) -> bytes:
        return prefix + self.body[1:]

    def copy(self) -> JsonObject:
        loaded: JsonObject = msgspec.json.decode(self.body)
        return loaded


@dataclass(frozen=True, slots=True)
class Change:
    event_type: EventType
    key: Key
    stored: StoredObject
    previous: StoredObject | None

    @property
    def revision(self) -> int:
        return self.stored.revision


type Listener = Callable[[Change], None]


@dataclass
class Collection:
    """All objects of one resource in the order of their names, with their last changes."""

    oldest_revision: int  # older changes are deleted
    history: deque[Change]
    objects: dict[Key, StoredObject] = field(default_factory=dict)
    listeners: set[Listener] = field(default_factory=set)
    close_callbacks: set[Callable[[], None]] = field(default_factory=set)
    _ordered: list[Key] | None = None

    def ordered(self, namespace: str) -> list[tuple[Key, StoredObject]]:
        if self._ordered is None:
            self._ordered = sorted(self.objects)
        return [(k, self.objects[k]) for k in self._ordered if not namespace or k[0] == namespace]

    def put(self, key: Key, stored: StoredObject) -> None:
        if key not in self.objects:
            self._ordered = None
        self.objects[key] = stored

    def remove(self, key: Key) -> StoredObject:
        self._ordered = None
        return self.objects.pop(key)

    def publish(self, change: Change) -> None:
        if len(self.history) == self.history.maxlen:
            self.oldest_revision = self.history[0].revision if self.history else change.revision
        self.history.append(change)
        for listener in tuple(self.listeners):
            listener(change)

    def changes_after(self, revision: int) -> list[Change]:
        return [c for c in self.history if c.revision > revision]


class Storage:
    def __init__(self, history: int = 10_000) -> None:
        self.revision = FIRST_REVISION
        self._window = history
        self._collections: dict[ResourceKey, Collection] = {}
        self._owned: dict[str, set[tuple[ResourceKey, Key]]] = {}
        self._uids: set[str] = set()
        self._pages: OrderedDict[str, list[StoredObject]] = OrderedDict()

    def collection(self, resource: ResourceKey) -> Collection:
        if resource not in self._collections:
            self._collections[resource] = Collection(self.revision, deque(maxlen=self._window))
        return self._collections[resource]

    def get(self, resource: ResourceKey, key: Key) -> StoredObject | None:
        return self.collection(resource).objects.get(key)

    def put(self, resource: ResourceKey, key: Key, value: JsonObject) -> StoredObject:
        collection = self.collection(resource)
        previous = collection.objects.get(key)
        stored = self._with_next_revision(value)
        self._remove_from_owners(resource, key, previous)
        self._uids.add(value["metadata"]["uid"])
        for owner in value["metadata"].get("ownerReferences") or ():
            self._owned.setdefault(owner["uid"], set()).add((resource, key))
        collection.put(key, stored)
        collection.publish(Change("ADDED" if previous is None else "MODIFIED", key, stored, previous))
        return stored

    def remove(self, resource: ResourceKey, key: Key) -> StoredObject:
        collection = self.collection(resource)
        previous = collection.remove(key)
        self._remove_from_owners(resource, key, previous)
        self._uids.discard(previous.value["metadata"]["uid"])
        value = {**previous.value, "metadata": dict(previous.value["metadata"])}
        stored = self._with_next_revision(value)
        collection.publish(Change("DELETED", key, stored, previous))
        return stored

    def remove_collection(self, resource: ResourceKey) -> None:
        """Remove a resource and end its watches."""
        collection = self._collections.pop(resource, None)
        for close in tuple(collection.close_callbacks) if collection else ():
            close()

    def dependents(self, uid: str) -> list[tuple[ResourceKey, Key]]:
        return sorted(self._owned.get(uid, ()))

    def has_uid(self, uid: str) -> bool:
        return uid in self._uids

    def keys_in_namespace(self, namespace: str) -> list[tuple[ResourceKey, Key]]:
        return [(r, k) for r, collection in self._collections.items() for k in collection.objects if k[0] == namespace]

    def compact(self) -> None:
        """Delete the history. Watches that resume and lists that continue then get 410 Expired."""
        self._pages.clear()
        for collection in self._collections.values():
            collection.history.clear()
            collection.oldest_revision = self.revision

    def save_page(self, token: str, rest: list[StoredObject]) -> None:
        self._pages[token] = rest
        if len(self._pages) > MAX_SAVED_PAGES:
            self._pages.popitem(last=False)

    def page(self, token: str) -> list[StoredObject] | None:
        return self._pages.get(token)

    def _with_next_revision(self, value: JsonObject) -> StoredObject:
        self.revision += 1
        value["metadata"]["resourceVersion"] = str(self.revision)
        return StoredObject(value, self.revision)

    def _remove_from_owners(self, resource: ResourceKey, key: Key, previous: StoredObject | None) -> None:
        for owner in (previous.value["metadata"].get("ownerReferences") or ()) if previous else ():
            owned = self._owned.get(owner["uid"], set())
            owned.discard((resource, key))
            if not owned:
                self._owned.pop(owner["uid"], None)
