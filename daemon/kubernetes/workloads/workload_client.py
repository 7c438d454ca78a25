"""Scales workloads, and pauses their autoscalers: ``HorizontalPodAutoscaler`` and KEDA's ``ScaledObject``."""

import contextlib
import json
from collections.abc import Mapping
from typing import Any

from daemon.kubernetes.borrowing import marks
from daemon.kubernetes.borrowing.borrower import AUTOSCALERS, Borrower
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.workloads import deployments
from daemon.kubernetes.workloads.shared_lists import SharedLists
from daemon.model import loans
from daemon.model.canary import CanaryRef, Workload
from daemon.model.loans import Loan
from daemon.model.resources import HORIZONTAL_POD_AUTOSCALERS, REPLICA_SETS, SCALED_OBJECTS
from daemon.model.rollback_status import PausedAutoscaler
from daemon.traffic.ownership import Actor
from daemon.util import errors
from daemon.util.parsing.lenient import at, mapping, text

KEDA_PAUSED = "autoscaling.keda.sh/paused"


class KubernetesWorkloadClient:
    """Implements ``protocols.WorkloadClient``."""

    def __init__(self, client: KubernetesClient) -> None:
        self._client = client
        self._lists = SharedLists(client)

    async def scale(self, canary: CanaryRef, workload: Workload, replicas: int) -> None:
        await deployments.scale(self._client, canary, workload, replicas)

    async def empty_replica_set(self, canary: CanaryRef, pods: Workload) -> None:
        body = {"metadata": {"resourceVersion": pods.resource_version}, "spec": {"replicas": 0}}
        actor = Actor(canary.namespace)
        await self._client.merge(
            actor, resource=REPLICA_SETS, namespace=pods.namespace, name=pods.name, body=body, subresource="scale"
        )

    async def list_autoscalers(self, workload: Workload) -> tuple[PausedAutoscaler, ...]:
        """Lists the workload's autoscalers that are not paused.

        It includes those whose pause was interrupted before Pullback gave up the ownership of its fields.
        """
        return tuple(
            _to_autoscaler(kind, document)
            for kind, document in await self._list_documents(workload)
            if not _is_paused(document, loans.find_loan(kind)) or marks.awaits_hand_over(document, kind)
        )

    async def list_paused_autoscalers(self, workload: Workload) -> tuple[PausedAutoscaler, ...]:
        return tuple(
            _to_autoscaler(kind, document)
            for kind, document in await self._list_documents(workload)
            if marks.has_mark(document, loans.find_loan(kind))
        )

    async def pause_autoscaler(self, canary: CanaryRef, autoscaler: PausedAutoscaler) -> None:
        with contextlib.suppress(errors.NotFound):
            await self._find_borrower(canary, autoscaler).borrow(loans.find_loan(autoscaler.kind))

    async def restore_autoscaler(self, canary: CanaryRef, autoscaler: PausedAutoscaler) -> None:
        with contextlib.suppress(errors.NotFound):
            await self._find_borrower(canary, autoscaler).give_back(*loans.list_loans(autoscaler.kind))

    def _find_borrower(self, canary: CanaryRef, autoscaler: PausedAutoscaler) -> Borrower:
        resource = HORIZONTAL_POD_AUTOSCALERS if autoscaler.kind == HORIZONTAL_POD_AUTOSCALERS.kind else SCALED_OBJECTS
        actor = Actor(canary.namespace)
        return Borrower(self._client, actor, resource, namespace=autoscaler.namespace, name=autoscaler.name)

    async def _list_documents(self, workload: Workload) -> list[tuple[str, Mapping[str, Any]]]:
        """The autoscalers of the workload, with their kinds."""
        return [
            (resource.kind, document)
            for resource in AUTOSCALERS
            for document in await self._lists.read(resource, workload.namespace)
            if is_autoscaler_of(document, workload)
        ]


def is_autoscaler_of(document: Mapping[str, Any], workload: Workload) -> bool:
    """Whether a ``HorizontalPodAutoscaler`` or ``ScaledObject`` scales this Deployment."""
    target = mapping(mapping(document.get("spec")).get("scaleTargetRef"))
    return bool(target.get("name") == workload.name and target.get("kind", "Deployment") == "Deployment")


def _is_paused(document: Mapping[str, Any], pause: Loan) -> bool:
    """Whether an autoscaler is paused. KEDA also pauses at another number of replicas than 0, or at the present one."""
    present = at(document, *pause.path)
    if pause is loans.SCALE_UP:
        return bool(present == pause.value)
    return present is not None or text(at(document, "metadata", "annotations", KEDA_PAUSED)).lower() == "true"


def _to_autoscaler(kind: str, document: Mapping[str, Any]) -> PausedAutoscaler:
    metadata = document["metadata"]
    pause = loans.find_loan(kind)
    mark = marks.find_in_force(document, pause)
    original = mark.original if mark else at(document, *pause.path)
    return PausedAutoscaler(kind, metadata["namespace"], metadata["name"], json.dumps(original))
