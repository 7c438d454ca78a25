"""Lets callers that list the same objects at the same time share one request."""

import asyncio
import dataclasses
from collections.abc import Mapping, Sequence
from typing import Any
from weakref import WeakValueDictionary

from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import Resource
from daemon.util import errors


@dataclasses.dataclass
class _List:
    lock: asyncio.Lock = dataclasses.field(default_factory=asyncio.Lock)
    started: int = 0
    """The number of the last request that was sent."""
    answered: int = 0
    documents: Sequence[Mapping[str, Any]] = ()


class SharedLists:
    """Shares list requests among concurrent callers.

    A caller only gets the answer to a request that was sent after its call, so no answer is outdated.
    """

    def __init__(self, client: KubernetesClient) -> None:
        self._client = client
        self._lists: WeakValueDictionary[tuple[Resource, str], _List] = WeakValueDictionary()

    async def read(self, resource: Resource, namespace: str) -> Sequence[Mapping[str, Any]]:
        """Lists the objects of a kind in a namespace. Empty if the kind is not installed."""
        shared = self._lists.setdefault((resource, namespace), _List())
        needed = shared.started + 1
        async with shared.lock:
            if shared.answered < needed:
                shared.started += 1
                try:
                    shared.documents, _ = await self._client.list(resource, namespace)
                except errors.NotFound:
                    shared.documents = ()
                shared.answered = shared.started
            return shared.documents
