"""Copies settings into each namespace with canaries, for people who may not read the namespace of Pullback."""

import asyncio
import math

from daemon.cluster.leader.election import Leadership
from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import CanaryRef
from daemon.model.resources import CONFIG_MAPS
from daemon.rollback.context import Task, TaskContext
from daemon.settings import Settings, shared
from daemon.traffic.ownership import Actor
from daemon.util import errors

_REPAIR_SECONDS = 600.0
"""After this time, the next change of a canary repairs a copy that somebody has edited or deleted."""
_LABELS = {"app.kubernetes.io/managed-by": "pullback"}


class SharedSettingsTask(Task):
    """Keeps the ConfigMap with the shared settings in each namespace with canaries. The daemon never uses such a copy.
    Implements ``LeaderTask``."""

    name = "shared settings"

    def __init__(self, context: TaskContext, *, settings: Settings, client: KubernetesClient) -> None:
        super().__init__(context)
        self._settings = settings
        self._client = client
        self._due_at: dict[str, float] = {}

    def concerns(self, ref: CanaryRef) -> bool:
        is_due = asyncio.get_running_loop().time() >= self._due_at.get(ref.namespace, -math.inf)
        return is_due and (canary := self._store.canary(ref)) is not None and not canary.is_drill

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        if not self.concerns(ref):
            return None  # another canary of the namespace came first
        self._due_at[ref.namespace] = asyncio.get_running_loop().time() + _REPAIR_SECONDS
        try:
            await self._write(ref.namespace, leadership)
        except errors.Unavailable:
            del self._due_at[ref.namespace]
            raise
        return None

    async def _write(self, namespace: str, leadership: Leadership) -> None:
        actor = Actor(namespace)
        data = {shared.KEY: shared.write(self._settings, namespace)}
        try:
            found = await self._client.get(CONFIG_MAPS, namespace, shared.CONFIG_MAP)
        except errors.NotFound:
            leadership.check()
            metadata = {"name": shared.CONFIG_MAP, "labels": _LABELS}
            body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data}
            await self._client.create(actor, CONFIG_MAPS, namespace, body)
            return
        if not _LABELS.items() <= (found["metadata"].get("labels") or {}).items():
            raise errors.Rejected(f"ConfigMap {namespace}/{shared.CONFIG_MAP} belongs to somebody else")
        if found.get("data") != data:
            leadership.check()
            await self._client.merge(
                actor, resource=CONFIG_MAPS, namespace=namespace, name=shared.CONFIG_MAP, body={"data": data}
            )
