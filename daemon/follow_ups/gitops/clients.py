"""Suspends GitOps objects: ``Application`` of Argo CD, ``Kustomization`` and ``HelmRelease`` of Flux."""

import json
from collections.abc import Callable
from http import HTTPStatus

from daemon.kubernetes.borrowing.borrower import Borrower
from daemon.kubernetes.borrowing.edit import Edit
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.gitops.objects import RESOURCES, SUSPENDED, read_state
from daemon.migrations.annotations import write_annotation
from daemon.model.gitops import GitOpsOwner, GitOpsState, Suspension
from daemon.model.loans import Loan, find_loan
from daemon.model.route import RouteRef
from daemon.traffic.ownership import Actor
from daemon.util import errors

_ACTOR = Actor(setting="follow_ups.gitops")


class GitOpsClient:
    """Reads, suspends and resumes GitOps objects through the API server. Implements ``task.GitOpsOwners``."""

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
        await self._write(state, suspension, Edit.borrow)

    async def update_holders(self, state: GitOpsState, suspension: Suspension) -> None:
        await self._write(state, suspension, Edit.keep)

    async def resume(self, state: GitOpsState) -> None:
        await self._write(state, None, Edit.give_back)

    async def _write(
        self, state: GitOpsState, suspension: Suspension | None, change: Callable[[Edit, Loan], None]
    ) -> None:
        holders = None if suspension is None else json.dumps({"holders": suspension.holders})

        def plan(edit: Edit) -> None:
            change(edit, find_loan(state.owner.kind))
            edit.annotate(write_annotation(SUSPENDED, holders))

        owner = state.owner
        borrower = Borrower(self._client, _ACTOR, RESOURCES[owner.kind], namespace=owner.namespace, name=owner.name)
        try:
            await borrower.change(plan, state.resource_version)
        except errors.Rejected as error:
            raise _explain_missing_role(error, owner) from error


def _explain_missing_role(error: errors.Rejected, owner: GitOpsOwner) -> errors.Rejected:
    if error.status != HTTPStatus.FORBIDDEN:
        return error
    return errors.Rejected(
        f"no permission to get and patch {owner}: the chart creates the Role if gitops.namespaces contains "
        f"{owner.namespace} ({error})"
    )
