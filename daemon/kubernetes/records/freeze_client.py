"""Reads and writes ``Freeze`` objects."""

import dataclasses
from collections.abc import Mapping
from typing import Any

import msgspec

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.object_parser import object_parser
from daemon.model.freeze import NAME, Freeze, Passage, Request, Share
from daemon.model.resources import FREEZES
from daemon.traffic.ownership import DAEMON
from daemon.util.parsing import formats
from daemon.util.parsing.lenient import mapping

_MAX_REQUESTS = 20
"""The most requests that a ``Freeze`` can have, as in its custom resource definition."""


@object_parser("Freeze")
def read_freeze(document: Mapping[str, Any]) -> Freeze:
    """Parses a ``Freeze``. An object without a request freezes too."""
    metadata = document["metadata"]
    spec = mapping(document.get("spec"))
    status = mapping(document.get("status"))
    return Freeze(
        namespace=metadata.get("namespace", ""),
        requests=msgspec.convert(spec.get("requests") or [{}], tuple[Request, ...]),
        passages=msgspec.convert(spec.get("passages", {}), dict[str, Passage]),
        shares=msgspec.convert(status.get("shares", {}), dict[str, Share]) if status.get("observed") else None,
        since=formats.parse_time(metadata.get("creationTimestamp")),
        uid=str(metadata.get("uid", "")),
        resource_version=str(metadata.get("resourceVersion", "")),
    )


@dataclasses.dataclass(frozen=True, slots=True)
class KubernetesFreezeClient:
    """Implements ``FreezeClient``. A change raises Conflict if the object is no longer the given one."""

    client: KubernetesClient

    async def read(self, namespace: str) -> Freeze:
        return read_freeze(await self.client.get(FREEZES, namespace, NAME))

    async def create(self, freeze: Freeze) -> Freeze:
        """Creates the namespace's ``Freeze``. Raises AlreadyExists if it has one."""
        spec = {"requests": _limit(freeze.requests), "passages": dict(freeze.passages)}
        body = {"apiVersion": FREEZES.api_version, "kind": FREEZES.kind, "metadata": {"name": NAME}, "spec": spec}
        return read_freeze(await self.client.create(DAEMON, FREEZES, freeze.namespace, msgspec.to_builtins(body)))

    async def add_requests(self, freeze: Freeze, *requests: Request) -> Freeze:
        return await self._change(freeze, {"spec": {"requests": _limit((*freeze.requests, *requests))}})

    async def add_passage(self, freeze: Freeze, name: str, passage: Passage) -> Freeze:
        return await self._change(freeze, {"spec": {"passages": {name: passage}}})

    async def record(self, freeze: Freeze, passages: Mapping[str, Passage], shares: Mapping[str, Share]) -> Freeze:
        """Stores the passages and shares that the leader has observed. Other entries stay."""
        status = {"observed": True, "shares": dict(shares)}
        return await self._change(freeze, {"spec": {"passages": dict(passages)}, "status": status})

    async def delete(self, namespace: str) -> None:
        await self.client.delete(DAEMON, FREEZES, namespace, NAME)

    async def _change(self, freeze: Freeze, patch: Mapping[str, Any]) -> Freeze:
        body = msgspec.to_builtins({"metadata": {"resourceVersion": freeze.resource_version}, **patch})
        return read_freeze(
            await self.client.merge(actor=DAEMON, resource=FREEZES, namespace=freeze.namespace, name=NAME, body=body)
        )


def _limit(requests: tuple[Request, ...]) -> list[Request]:
    return list(dict.fromkeys(requests))[-_MAX_REQUESTS:]
