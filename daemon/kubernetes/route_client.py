"""Reads and writes route objects."""

from collections.abc import Awaitable, Callable

from daemon.kubernetes.client import KubernetesClient
from daemon.model import errors
from daemon.model.resources import Resource
from daemon.model.route import CanaryBackends, Route, RoutePatch, RouteRef
from daemon.ownership import Actor
from daemon.routing import routes
from daemon.routing.kinds import ROUTE_KINDS


class KubernetesRouteClient:
    """Implements ``protocols.RouteClient``.

    ``served`` is the version of each kind that the API server has. The informers update it.
    """

    def __init__(
        self,
        client: KubernetesClient,
        refuse: Callable[[RoutePatch, CanaryBackends], Awaitable[str]],
        cluster_domain: str,
    ) -> None:
        """``refuse`` returns the reason against a patch for a canary, or an empty text."""
        self._client = client
        self._refuse = refuse
        self._cluster_domain = cluster_domain
        self.served: dict[str, Resource] = {name: kind.resources[0] for name, kind in ROUTE_KINDS.items()}

    def using(self, client: KubernetesClient) -> "KubernetesRouteClient":
        """The same client with another connection."""
        other = KubernetesRouteClient(client, self._refuse, self._cluster_domain)
        other.served = self.served
        return other

    async def write(self, patch: RoutePatch, backends: CanaryBackends) -> Route:
        ref = patch.route
        refusal = await self._refuse(patch, backends)
        if refusal:
            raise errors.Rejected(refusal)
        # The route can be in another namespace than the canary. ``refuse`` has already allowed the change.
        actor, resource = Actor(ref.namespace), self.served[ref.kind]
        document = await self._client.patch(actor, resource, ref.namespace, ref.name, patch.operations)
        return routes.parse(ref.kind, document, self._cluster_domain)

    async def read(self, ref: RouteRef) -> Route | None:
        try:
            document = await self._client.get(self.served[ref.kind], ref.namespace, ref.name)
        except errors.NotFound:
            return None
        return routes.parse(ref.kind, document, self._cluster_domain)

    async def release_fields(self, ref: RouteRef) -> Route:
        resource = self.served[ref.kind]
        document = await self._client.release_fields(Actor(ref.namespace), resource, ref.namespace, ref.name)
        return routes.parse(ref.kind, document, self._cluster_domain)
