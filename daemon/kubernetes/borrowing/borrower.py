"""Sends the writes that ``edit`` plans. Each follows a live read, and has its version as the precondition."""

import dataclasses
from collections.abc import Callable

from daemon.kubernetes.borrowing.edit import Edit
from daemon.kubernetes.client import KubernetesClient
from daemon.model.loans import Loan
from daemon.model.resources import HORIZONTAL_POD_AUTOSCALERS, SCALED_OBJECTS, Resource
from daemon.traffic.ownership import Actor
from daemon.util import errors
from daemon.util.concurrency import conflicts
from daemon.util.parsing.json_types import Json

AUTOSCALERS = (HORIZONTAL_POD_AUTOSCALERS, SCALED_OBJECTS)

type Plan = Callable[[Edit], object]


@dataclasses.dataclass(frozen=True, slots=True)
class Borrower:
    """Borrows fields of one object, and gives them back. Each method returns the object as it is afterwards."""

    client: KubernetesClient
    actor: Actor
    resource: Resource
    namespace: str
    name: str

    async def borrow(self, loan: Loan) -> Json:
        return await self.change(lambda edit: edit.borrow(loan))

    async def give_back(self, *borrowed: Loan) -> Json:
        """Gives these loans back. It also finishes a hand-over that was interrupted."""
        return await self.change(lambda edit: edit.give_back(*borrowed))

    async def change(self, plan: Plan, version: str = "") -> Json:
        return await self.hand_over(await self.write(plan, version))

    async def write(self, plan: Plan, version: str = "") -> Json:
        """Sends the write that ``plan`` describes, without the hand-over.

        ``plan`` runs again after a conflict, unless the caller requires one ``version``.
        """

        async def attempt() -> Json:
            document = await self.read()
            if version not in {"", document["metadata"]["resourceVersion"]}:
                raise errors.Conflict(f"{self.resource.kind} {self.namespace}/{self.name} has changed")
            return await self._send(plan, document)

        return await (attempt() if version else conflicts.retry(attempt))

    async def hand_over(self, document: Json) -> Json:
        """Gives the written fields to their earlier managers. ``document`` is the answer to the first write."""

        def plan(edit: Edit) -> None:
            edit.hand_over(self.resource.kind)

        try:
            return await self._send(plan, document)
        except errors.Conflict:
            return await self.write(plan)

    async def read(self) -> Json:
        if self.resource not in AUTOSCALERS:
            return await self.client.get(self.resource, self.namespace, self.name)
        # The daemon may list autoscalers, but not get one.
        found, _ = await self.client.list(self.resource, self.namespace, fields=f"metadata.name={self.name}")
        if not found:
            raise errors.NotFound(f"there is no {self.resource.kind} {self.namespace}/{self.name}")
        return found[0]

    async def _send(self, plan: Plan, document: Json) -> Json:
        edit = Edit(document)
        plan(edit)
        if patch := edit.as_patch():
            return await self.client.merge(self.actor, self.resource, self.namespace, self.name, body=patch)
        return document
