"""Finds the GitOps owners of the fields that Pullback writes for a canary."""

import contextlib
import dataclasses
from collections.abc import Iterable, Mapping
from typing import Any

from daemon.kubernetes.adapters import ADAPTERS
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.gitops.objects import find_field_owner, is_weight
from daemon.model import field_owner
from daemon.model.canary import Canary
from daemon.model.field_owner import FieldOwner
from daemon.model.resources import DEPLOYMENTS, ROLLOUTS, SERVICES, Resource
from daemon.model.route import Route, whole_services
from daemon.traffic.controllers.argo_hold import has_pause_step
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.ownership import USER
from daemon.traffic.routing import routes
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util import errors


def find_weight_fields(route: Route, canary: Canary) -> tuple[str, ...]:
    """JSON Pointers of the weights that split requests between the stable version and the canary."""
    patches = (routes.plan_weight(route, canary.backends, weight) for weight in (0, 50))
    paths = (one.path for patch in patches if patch is not None for one in patch.operations if one.op != "test")
    return tuple(dict.fromkeys(filter(is_weight, paths)))


@dataclasses.dataclass(frozen=True, slots=True)
class FieldOwners:
    """Finds the GitOps owners of a canary's fields. Each method reads the current objects.

    An object that cannot be read has no owner, and no write reaches it.
    """

    client: KubernetesClient
    argocd_namespace: str

    async def of_weights(self, canary: Canary, found: Iterable[Route]) -> list[tuple[Route, FieldOwner]]:
        owned = []
        for route in found:
            named = field_owner.find_named_owners(route.ref, route.labels, route.annotations, self.argocd_namespace)
            if named and (fields := find_weight_fields(route, canary)):
                versions = ROUTE_KINDS[route.ref.kind].resources
                resource = next((one for one in versions if one.api_version == route.api_version), versions[0])
                if owner := await self.of_field(resource, route.ref.namespace, route.ref.name, fields[-1]):
                    owned.append((route, owner))
        return owned

    async def of_template(self, canary: Canary) -> FieldOwner | None:
        """Finds the owner of the pod template that ``revert`` and ``finish`` write."""
        with contextlib.suppress(errors.ExternalError):
            _, document = await ADAPTERS[canary.controller](self.client, USER).read_workload(canary)
            return await self._find(document, "/spec/template")
        return None

    async def of_replicas(self, canary: Canary) -> FieldOwner | None:
        """Finds the owner of the replicas of the canary's Deployment. None with Argo Rollouts, which scales
        ReplicaSets."""
        if controller_of(canary).traits.revision_label or not canary.workload:
            return None
        return await self.of_field(DEPLOYMENTS, canary.workload_namespace, canary.workload, "/spec/replicas")

    async def of_pause(self, canary: Canary) -> FieldOwner | None:
        """Finds the owner of ``spec.paused`` of a Rollout without a pause step.

        The pause of all other canaries is an annotation or a status, which Git does not state.
        """
        if controller_of(canary).traits.resource != ROLLOUTS or has_pause_step(canary):
            return None
        return await self.of_field(ROLLOUTS, canary.ref.namespace, canary.ref.name, "/spec/paused")

    async def of_selectors(self, canary: Canary) -> list[FieldOwner]:
        """Finds the owners of the Services' selectors to which Argo Rollouts adds the revision."""
        if not controller_of(canary).traits.revision_label:
            return []
        services = sorted(whole_services(canary.backends.canary | canary.backends.stable))
        return list(filter(None, [await self.of_field(SERVICES, *one, "/spec/selector") for one in services]))

    async def of_field(self, resource: Resource, namespace: str, name: str, pointer: str) -> FieldOwner | None:
        with contextlib.suppress(errors.ExternalError):
            return await self._find(await self.client.get(resource, namespace, name), pointer)
        return None

    async def _find(self, document: Mapping[str, Any], pointer: str) -> FieldOwner | None:
        return await find_field_owner(self.client, document, pointer, self.argocd_namespace)
