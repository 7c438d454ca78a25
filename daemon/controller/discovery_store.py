"""The part of the store that ``CanaryDiscovery`` uses. A protocol avoids an import cycle between the two."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Protocol

from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback
from daemon.model.route import CanaryBackends, OriginalValue, Route, RouteRef, RouteStatus, Service
from daemon.ownership import Grants


class DiscoveryStore(Protocol):
    """The part of the store that discovery reads and writes."""

    grants: Grants

    def canary(self, ref: CanaryRef) -> Canary | None: ...

    def workloads(self, namespace: str) -> Mapping[str, Workload]: ...

    def route(self, ref: RouteRef) -> Route | None: ...

    def statuses(self, backends: CanaryBackends) -> Iterable[RouteStatus]: ...

    def routes_to(self, backends: CanaryBackends) -> list[Route]: ...

    def status(self, route: Route, backends: CanaryBackends) -> RouteStatus: ...

    def original_values(self, route: RouteRef) -> Sequence[OriginalValue]:
        """What rollbacks have replaced in this object and not restored yet."""
        ...

    def records(self, ref: CanaryRef) -> Sequence[Rollback]:
        """The rollbacks of a canary of that name."""
        ...

    def revisions(self, ref: CanaryRef) -> Sequence[CanaryRevision]:
        """The revisions of a canary of that name, in no particular order."""
        ...

    def is_managed(self, service: Service) -> bool:
        """Whether a controller's canary uses this Service."""
        ...

    def put_canary(self, canary: Canary) -> None: ...

    def drop_canary(self, ref: CanaryRef) -> None: ...
