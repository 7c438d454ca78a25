"""Reads and writes objects with the permissions of a person, not with those of the daemon."""

from collections.abc import Callable, Mapping

from daemon.kubernetes.canary_client import KubernetesCanaryClient
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.records import rollback_client
from daemon.model import annotations
from daemon.model.canary import Canary, CanaryRef
from daemon.model.resources import CONFIG_MAPS, ROLLBACKS
from daemon.model.rollback import Rollback, Trigger
from daemon.revert.clients import KubernetesRevertClient
from daemon.revert.protocols import RevertClient
from daemon.traffic.ownership import USER


async def request_release(client: KubernetesClient, record: Rollback, by: str, reason: str) -> Rollback:
    """Ends the rollback. Raises Conflict if the object has changed since it was read."""
    written = {
        rollback_client.RELEASED_BY: annotations.limit_text(by),
        rollback_client.RELEASED_REASON: annotations.limit_text(reason) or None,
    }
    if record.trigger is Trigger.DETECTION and record.judged is not None:
        written[rollback_client.JUDGED_VERSION] = record.judged.dump()
    body = {"metadata": {"resourceVersion": record.resource_version, "annotations": written}}
    return rollback_client.read_rollback(
        await client.merge(actor=USER, resource=ROLLBACKS, namespace=record.namespace, name=record.name, body=body)
    )


class KubernetesUserClient:
    """Implements ``button_service.UserClient`` by impersonation."""

    def __init__(self, client: KubernetesClient, user: str, find_canary: Callable[[CanaryRef], Canary | None]) -> None:
        self.user = user
        self._client = client.impersonate(user)
        self._canaries = KubernetesCanaryClient(self._client, find_canary)
        self.reverts: RevertClient = KubernetesRevertClient(self._client, lambda _: USER)

    async def annotate(self, canary: Canary, values: Mapping[str, str | None]) -> Canary:
        return await self._canaries.annotate(canary, values)

    async def request_release(self, record: Rollback, reason: str) -> Rollback:
        return await request_release(self._client, record, self.user, reason)

    async def read_evidence(self, namespace: str, config_map: str) -> Mapping[str, str]:
        return (await self._client.get(CONFIG_MAPS, namespace, config_map)).get("data") or {}
