"""A store that a test fills with Kubernetes objects, in the same way as the informers do."""

import itertools
from types import SimpleNamespace
from typing import Any, cast

from daemon.app.cluster_view import build_cluster_view, build_event_handlers
from daemon.app.dependencies import Dependencies
from daemon.kubernetes.informer import Event
from daemon.kubernetes.transport.responses import ReceivedObject
from daemon.model.canary import Canary, CanaryRef
from daemon.settings import Settings
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster import discovered_canary

SHOP = "shop"
NAME = discovered_canary.NAME


def _received(document: Json) -> ReceivedObject:
    metadata = document["metadata"]
    return ReceivedObject(metadata["namespace"], metadata["name"], metadata.get("resourceVersion", ""), document)


class ObservedCluster:
    """The store, and the event handlers of the informers."""

    def __init__(self) -> None:
        self.view = build_cluster_view(Settings(), cast("Any", SimpleNamespace()), Dependencies())
        self._receive = {resources[0].kind: take for resources, take in build_event_handlers(self.view)}
        self._versions = itertools.count(1)

    def put(self, *documents: Json) -> None:
        for document in documents:
            given = {"uid": f"{document['kind']}-{document['metadata']['name']}"} | document["metadata"]
            given["resourceVersion"] = str(next(self._versions))
            self._receive[document["kind"]](Event.UPDATED, _received(document | {"metadata": given}))

    def delete(self, document: Json) -> None:
        self._receive[document["kind"]](Event.DELETED, _received(document))

    def receive(self, kind: str, event: Event, one: ReceivedObject) -> None:
        self._receive[kind](event, one)

    def canary(self, name: str = NAME) -> Canary | None:
        return self.view.store.canary(CanaryRef(SHOP, name))

    def names(self) -> list[str]:
        return sorted(canary.ref.name for canary in self.view.store.canaries())


class ChangedCanaries:
    """A listener that collects the canaries that the store reports."""

    def __init__(self, cluster: ObservedCluster) -> None:
        self.refs: list[CanaryRef] = []
        cluster.view.store.listeners.append(self)

    def handle_change(self, ref: CanaryRef) -> None:
        self.refs.append(ref)

    def handle_deleted_record(self, ref: CanaryRef, name: str) -> None:
        """Does nothing, because ``handle_change`` follows."""


def within(namespace: str, document: Json) -> Json:
    return {**document, "metadata": {**document["metadata"], "namespace": namespace}}


def rollback_document(name: str = NAME, *, phase: str = "Proved", kind: str = "VirtualService", **spec: Any) -> Json:
    return {
        "apiVersion": "pullback.dev/v1alpha1",
        "kind": "Rollback",
        "metadata": {"namespace": SHOP, "name": f"{name}-1", "creationTimestamp": builders.ANALYSIS_START},
        "spec": {"canaryRef": {"kind": kind, "name": name}, "revision": "rev", "trigger": "Alert", **spec},
        "status": {"phase": phase, "startedAt": builders.ANALYSIS_START},
    }
