"""What Pullback knows of a Kubernetes Service."""

import dataclasses
import datetime
from collections.abc import Mapping

from daemon.model.probe import Probe


@dataclasses.dataclass(frozen=True, slots=True)
class ServicePort:
    number: int
    name: str
    target: str
    is_grpc: bool = False
    """The port serves gRPC, according to its ``appProtocol``, its name, or the name of its target."""


@dataclasses.dataclass(frozen=True, slots=True)
class ServiceSpec:
    namespace: str
    name: str
    selector: Mapping[str, str]
    ports: tuple[ServicePort, ...]
    declared_workloads: tuple[str, str] | None = None
    """The canary and stable Deployments that the annotations of the Service declare. See
    ``annotations.read_declared_workloads``."""
    is_redirected: bool = False
    """Whether the fallback of a rollback has replaced the selector of the Service."""
    protected_canary: str = ""
    """The annotation ``pullback.dev/protected-canary``."""
    created_at: datetime.datetime | None = None
    probes: tuple[Probe, ...] = ()
    """The annotation ``pullback.dev/probe``."""

    def selects(self, labels: Mapping[str, str]) -> bool:
        return bool(self.selector) and self.selector.items() <= labels.items()

    def find_port(self, reference: int | str) -> ServicePort | None:
        return next((one for one in self.ports if reference in {one.number, one.name}), None)
