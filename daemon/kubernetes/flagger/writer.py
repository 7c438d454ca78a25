"""Changes the fields of a Flagger ``Canary`` that belong to the protection: webhooks, suspension and failed checks.

Each write follows a live read, and has its version as the precondition (invariant 17).
"""

import dataclasses
from collections.abc import Callable

from daemon.kubernetes.borrowing.borrower import Borrower, Plan
from daemon.kubernetes.borrowing.edit import Edit
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.flagger.canary import FAILING_CHECKS, list_with_lost_webhooks, read_canary
from daemon.model import loans, suspension, webhook_copy
from daemon.model.canary import Canary, CanaryRef
from daemon.model.resources import CANARIES
from daemon.model.suspension import Suspension, Switch
from daemon.model.webhook_copy import WebhookCopy
from daemon.traffic.ownership import Actor
from daemon.util import errors
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import at, count


def plan_suspension(edit: Edit, wanted: Suspension | None) -> None:
    """Borrows the wanted switch, and gives the other one back."""
    kept = wanted.switch if wanted is not None else None
    edit.give_back(*(switch.loan for switch in Switch if switch is not kept))
    if kept is not None:
        edit.borrow(kept.loan)
    edit.annotate({suspension.ANNOTATION: wanted.dump() if wanted is not None else None})


@dataclasses.dataclass(frozen=True, slots=True)
class FlaggerWriter:
    """Implements ``FlaggerClient``. ``find_actor`` says on whose behalf a ``Canary`` changes."""

    client: KubernetesClient
    find_actor: Callable[[CanaryRef], Actor] = lambda ref: Actor(ref.namespace)

    async def change(self, ref: CanaryRef, plan: Plan, version: str = "") -> Canary:
        """Applies ``plan`` to a ``Canary`` with ``Borrower.change``, and returns the canary as it is afterwards."""
        borrower = Borrower(self.client, self.find_actor(ref), CANARIES, namespace=ref.namespace, name=ref.name)
        return read_canary(await borrower.change(plan, version))

    async def suspend(self, canary: Canary, wanted: Suspension | None) -> Canary:
        def plan(edit: Edit) -> None:
            _require_same(canary, edit.stored, lambda one: (one.release, one.phase, one.suspension, one.suspended))
            plan_suspension(edit, wanted)

        return await self.change(canary.ref, plan)

    async def keep_webhooks(self, canary: Canary, copy: WebhookCopy, *, restores: bool) -> Canary:
        def plan(edit: Edit) -> None:
            _require_same(canary, edit.stored, lambda one: (one.webhook_copy, one.own_webhooks, one.detection_acts))
            edit.annotate({webhook_copy.ANNOTATION: copy.dump(canary.ref.namespace, canary.ref.name)})
            if restores:
                edit.replace(loans.WEBHOOKS, list_with_lost_webhooks(edit.stored))

        return await self.change(canary.ref, plan)

    async def set_failing(self, canary: Canary, *, is_failing: bool) -> Canary:
        ref = canary.ref
        document = await self.client.get(CANARIES, ref.namespace, ref.name)
        _require_same(canary, document, lambda one: (one.release, one.phase))
        own = count(at(document, "status", "failedChecks")) % FAILING_CHECKS
        body = {
            "metadata": {"resourceVersion": document["metadata"]["resourceVersion"]},
            "status": {"failedChecks": own + FAILING_CHECKS * is_failing},
        }
        request = self.find_actor(ref), CANARIES, ref.namespace, ref.name, body
        return read_canary(await self.client.merge(*request, subresource="status"))


def _require_same(planned: Canary, document: Json, read: Callable[[Canary], object]) -> None:
    if read(planned) != read(read_canary(document)):
        raise errors.Conflict(f"the Canary {planned.ref} has changed")
