"""Remembers which canaries of a namespace are protected, in the ConfigMap ``pullback-protected`` there.

All other marks of a protection are on the team's objects, and ``kubectl replace`` removes them without a trace.
Each key is the name of a canary. Its value has the options of ``pullback protect`` that restore the protection.
``protect`` adds a comment with its time, so that each of its runs leaves another entry.
"""

import dataclasses
from collections.abc import Mapping

from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import CanaryRef
from daemon.model.resources import CONFIG_MAPS
from daemon.model.route import PatchOperation
from daemon.traffic.ownership import Actor
from daemon.util import errors
from daemon.util.parsing.lenient import string_map

CONFIG_MAP = "pullback-protected"


@dataclasses.dataclass(frozen=True, slots=True)
class ProtectedCanaries:
    """Implements ``ProtectionMemory``."""

    client: KubernetesClient

    async def read(self, namespace: str) -> dict[str, str]:
        try:
            return string_map((await self.client.get(CONFIG_MAPS, namespace, CONFIG_MAP)).get("data"))
        except errors.NotFound:
            return {}

    async def write(self, namespace: str, entries: Mapping[str, str | None]) -> None:
        """Merges ``entries`` into the namespace's ConfigMap, which is created if necessary. None removes an entry."""
        try:
            await self._put(namespace, entries)
        except errors.AlreadyExists:
            await self._put(namespace, entries)

    async def remove(self, ref: CanaryRef, entry: str) -> None:
        path = f"/data/{ref.name}"
        operations = (PatchOperation("test", path, entry), PatchOperation("remove", path))
        await self.client.patch(Actor(ref.namespace), CONFIG_MAPS, ref.namespace, CONFIG_MAP, operations=operations)

    async def _put(self, namespace: str, entries: Mapping[str, str | None]) -> None:
        actor = Actor(namespace)
        try:
            await self.client.merge(
                actor, resource=CONFIG_MAPS, namespace=namespace, name=CONFIG_MAP, body={"data": entries}
            )
        except errors.NotFound:
            if data := string_map(entries):
                metadata = {"name": CONFIG_MAP, "labels": {"app.kubernetes.io/managed-by": "pullback"}}
                body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data}
                await self.client.create(actor, CONFIG_MAPS, namespace, body)
