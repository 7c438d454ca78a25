"""Changes the fields of a Flagger ``Canary`` that belong to the protection: webhooks, suspension and failed checks.

Each field changes in one write with the annotation that describes it, so no crash can part them.
Each write follows a live read, and has its version as the precondition (invariant 17).
Pullback then gives up the fields, so that the next deployment has no conflict.
"""

import dataclasses
from collections.abc import Callable, Mapping
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.flagger.canary import (
    FAILING_CHECKS,
    SWITCHED,
    WEBHOOKS_PATH,
    list_with_lost_webhooks,
    read_canary,
    read_suspension,
    read_switch,
)
from daemon.kubernetes.workloads import hand_over
from daemon.model import suspension, webhook_copy
from daemon.model.canary import Canary, CanaryRef
from daemon.model.resources import CANARIES
from daemon.model.suspension import Suspension, Switch
from daemon.model.webhook_copy import WebhookCopy
from daemon.traffic.ownership import Actor
from daemon.util import errors
from daemon.util.concurrency import conflicts
from daemon.util.parsing.lenient import at, count

_Json = Mapping[str, Any]


@dataclasses.dataclass(slots=True)
class Patch:
    """The parts of a merge patch. None removes a field."""

    annotations: dict[str, str | None] = dataclasses.field(default_factory=dict)
    spec: dict[str, Any] = dataclasses.field(default_factory=dict)
    analysis: dict[str, Any] = dataclasses.field(default_factory=dict)

    def set_switch(self, switch: Switch, value: int | None) -> None:
        (self.spec if switch is Switch.SUSPEND else self.analysis)[switch] = value

    def as_json(self, document: _Json) -> dict[str, Any]:
        """It applies only to this version of the object."""
        metadata = {"resourceVersion": document["metadata"]["resourceVersion"], "annotations": self.annotations}
        return {"metadata": metadata, "spec": self.spec | ({"analysis": self.analysis} if self.analysis else {})}


def plan_suspension(document: _Json, wanted: Suspension | None) -> Patch:
    """Gives the present switch its original value, and sets the wanted one. A switch of another client stays."""
    patch, present = Patch(), read_suspension(document)
    if present is not None and present.switch is not None and present.is_in_force:
        patch.set_switch(present.switch, present.original)
    if wanted is not None and wanted.switch is not None:
        is_own = present is not None and present.is_in_force and present.switch is wanted.switch
        original = present.original if present and is_own else read_switch(document, wanted.switch)
        patch.set_switch(wanted.switch, SWITCHED[wanted.switch])
        wanted = dataclasses.replace(wanted, original=original)
    patch.annotations[suspension.ANNOTATION] = wanted.dump() if wanted is not None else None
    return patch


@dataclasses.dataclass(frozen=True, slots=True)
class FlaggerWriter:
    """Implements ``FlaggerClient``. ``find_actor`` says on whose behalf a ``Canary`` changes."""

    client: KubernetesClient
    find_actor: Callable[[CanaryRef], Actor] = lambda ref: Actor(ref.namespace)

    async def change(self, ref: CanaryRef, plan: Callable[[_Json], Patch]) -> Canary:
        """``plan`` gets the present object. It runs again if Flagger writes its status meanwhile."""
        actor = self.find_actor(ref)

        async def attempt() -> tuple[_Json, Patch]:
            document = await self.client.get(CANARIES, ref.namespace, ref.name)
            patch = plan(document)
            await self.client.merge(actor, CANARIES, ref.namespace, ref.name, patch.as_json(document))
            return document, patch

        before, patch = await conflicts.retry(attempt)
        if patch.analysis.get("webhooks"):
            # Without an owner, the list would keep a webhook that the team's next manifest no longer has.
            await hand_over.to_earlier_owners(self.client, actor, CANARIES, before, *WEBHOOKS_PATH)
        return await self.release_fields(ref)

    async def release_fields(self, ref: CanaryRef) -> Canary:
        document = await self.client.release_fields(self.find_actor(ref), CANARIES, ref.namespace, ref.name)
        return read_canary(document)

    async def suspend(self, canary: Canary, wanted: Suspension | None) -> Canary:
        def plan(document: _Json) -> Patch:
            _require_same(canary, document, lambda one: (one.release, one.phase, one.suspension, one.suspended))
            return plan_suspension(document, wanted)

        return await self.change(canary.ref, plan)

    async def keep_webhooks(self, canary: Canary, copy: WebhookCopy, *, restores: bool) -> Canary:
        def plan(document: _Json) -> Patch:
            _require_same(canary, document, lambda one: (one.webhook_copy, one.own_webhooks, one.detection_acts))
            restored = {"webhooks": list_with_lost_webhooks(document)} if restores else {}
            return Patch({webhook_copy.ANNOTATION: copy.dump()}, analysis=restored)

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


def _require_same(planned: Canary, document: _Json, read: Callable[[Canary], object]) -> None:
    if read(planned) != read(read_canary(document)):
        raise errors.Conflict(f"the Canary {planned.ref} has changed")
