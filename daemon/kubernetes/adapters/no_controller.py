"""Reads and writes the objects of a canary without a controller: a route object, and the stable Deployment."""

import datetime

from daemon.kubernetes.adapter import History, SubsetLookup, update_known
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.workloads import deployments, pod_selectors
from daemon.kubernetes.workloads.deployments import read_max_unavailable
from daemon.kubernetes.workloads.pod_templates import list_templates
from daemon.model.canary import Canary
from daemon.model.resources import DEPLOYMENTS, Resource
from daemon.model.revision import RevertState
from daemon.model.rollout_steps import Enforcement
from daemon.traffic.ownership import Actor
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util import errors
from daemon.util.parsing.json_types import Json


class NoControllerAdapter:
    """Implements ``ControllerAdapter``."""

    def __init__(self, client: KubernetesClient, actor: Actor) -> None:
        self._client = client
        self._actor = actor

    @staticmethod
    def create_reader(_find_subsets: SubsetLookup) -> None:
        return None

    def find_resource(self, canary: Canary) -> Resource:
        if canary.is_by_replicas:
            return DEPLOYMENTS
        versions = ROUTE_KINDS[canary.object_kind.kind].resources
        return next((one for one in versions if one.api_version == canary.object_kind.api_version), versions[0])

    def read_response(self, document: Json, current: Canary | None) -> Canary:
        return update_known(document, current)

    async def annotate(self, canary: Canary, metadata: Json) -> Json:
        if canary.is_by_replicas:
            raise errors.Rejected(f"{canary.ref} has no route with a weight, so Pullback can only roll it back")
        resource = self.find_resource(canary)
        ref = canary.object_ref
        return await self._client.merge(
            self._actor, resource, namespace=ref.namespace, name=ref.name, body={"metadata": metadata}
        )

    async def restrain(self, canary: Canary, _enforcement: Enforcement) -> Json:
        raise errors.Rejected(f"{canary.ref} has no controller that could pause")

    async def abort(self, canary: Canary) -> Json:
        raise errors.Rejected(f"{canary.ref} has no controller that could abort it")

    async def read_workload(self, canary: Canary) -> tuple[Resource, Json]:
        if not canary.stable_workload:
            raise errors.NotFound(f"the stable Deployment of {canary.ref} is unknown")
        return DEPLOYMENTS, await self._client.get(DEPLOYMENTS, canary.workload_namespace, canary.stable_workload)

    async def read_revert_state(self, canary: Canary) -> RevertState:
        _, document = await self.read_workload(canary)
        stable = deployments.read_deployment(document)
        max_unavailable = read_max_unavailable(document)
        return RevertState(canary, stable, stable.pending_rollout, max_unavailable=max_unavailable)

    async def read_history(self, canary: Canary) -> History:
        _, document = await self.read_workload(canary)
        history = await list_templates(self._client, canary.workload_namespace, document["metadata"]["uid"])
        selected = await pod_selectors.read_selected_labels(self._client, canary, document)
        history = tuple(pod_selectors.adapt_template(one, document["spec"]["template"], selected) for one in history)
        return history, history

    async def skip_analysis(self, canary: Canary, _template_hash: str, _now: datetime.datetime) -> Canary:
        """Does nothing, because the stable Deployment has no analysis."""
        return canary

    async def restore_analysis(self, canary: Canary) -> Canary:
        return canary
