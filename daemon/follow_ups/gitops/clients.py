"""Suspends GitOps objects: ``Application`` of Argo CD, ``Kustomization`` and ``HelmRelease`` of Flux."""

import json
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.gitops.objects import RESOURCES, SUSPENDED, read_state
from daemon.migrations.annotations import write_annotation
from daemon.model.gitops import GitOpsOwner, GitOpsState, Suspension
from daemon.model.rollback_status import FollowUpKind
from daemon.model.route import RouteRef
from daemon.traffic.ownership import Actor
from daemon.util import errors

_ACTOR = Actor(setting="follow_ups.gitops")


class GitOpsClient:
    """Implements ``gitops_task.GitOpsOwners``."""

    def __init__(self, client: KubernetesClient) -> None:
        self._client = client

    async def read(self, owner: GitOpsOwner, route: RouteRef | None) -> GitOpsState | None:
        try:
            document = await self._client.get(RESOURCES[owner.kind], owner.namespace, owner.name)
        except errors.NotFound:
            return None
        except errors.Rejected as error:
            raise _explain_missing_role(error, owner) from error
        return read_state(owner, document, route)

    async def suspend(self, state: GitOpsState, suspension: Suspension) -> None:
        suspended_value = state.owner.kind is not FollowUpKind.APPLICATION
        await self._write(state, suspension, json.dumps(suspended_value))

    async def update_holders(self, state: GitOpsState, suspension: Suspension) -> None:
        await self._write(state, suspension, None)

    async def resume(self, state: GitOpsState, original: str | None) -> None:
        await self._write(state, None, original)

    async def _write(self, state: GitOpsState, suspension: Suspension | None, field: str | None) -> None:
        """``field`` is the new value of the suspending field as JSON. None does not change it."""
        annotation = None if suspension is None else json.dumps(
            {"original": json.loads(suspension.original), "holders": list(suspension.holders)}
        )  # fmt: skip
        body: dict[str, Any] = {
            "metadata": {
                "resourceVersion": state.resource_version,
                "annotations": write_annotation(SUSPENDED, annotation),
            }
        }
        if field is not None:
            value, is_application = json.loads(field), state.owner.kind is FollowUpKind.APPLICATION
            body["spec"] = {"syncPolicy": {"automated": {"selfHeal": value}}} if is_application else {"suspend": value}
        owner, resource = state.owner, RESOURCES[state.owner.kind]
        try:
            await self._client.merge(_ACTOR, resource, owner.namespace, owner.name, body)
            if suspension is None:
                await self._client.release_fields(_ACTOR, resource, owner.namespace, owner.name)
        except errors.Rejected as error:
            raise _explain_missing_role(error, owner) from error


def _explain_missing_role(error: errors.Rejected, owner: GitOpsOwner) -> errors.Rejected:
    if "HTTP 403" not in str(error):
        return error
    return errors.Rejected(
        f"no permission to get and patch {owner}: the chart creates the Role if gitops.namespaces contains "
        f"{owner.namespace} ({error})"
    )
