"""What the HTTP server needs from other packages, and the limits for its callers."""

import dataclasses
import datetime
from collections.abc import AsyncIterator, Callable, Collection
from contextlib import AbstractContextManager
from typing import Any, Protocol

from daemon.model import protocols
from daemon.model.alert import AlertGroup
from daemon.model.canary import Canary, CanaryFilter, CanaryRef
from daemon.model.decision import GateAnswer, GroupAnswer
from daemon.model.gate import FlaggerWebhook
from daemon.model.rollback import RollbackFilter
from daemon.server.authentication import Authenticators
from daemon.util import system


class AlertHandler(Protocol):
    """Evaluates the alerts of a webhook."""

    async def receive(self, group: AlertGroup, received_at: datetime.datetime) -> GroupAnswer: ...


class GateHandler(Protocol):
    """Answers Flagger's webhooks."""

    async def answer(self, hook: FlaggerWebhook) -> GateAnswer: ...


class Subscription(Protocol):
    """Collects the canaries that have changed since the last report."""

    @property
    def closed(self) -> bool:
        """Whether the subscription has ended, so that no change will follow."""
        ...

    async def wait(self) -> None:
        """Returns when something has changed, or when no change will follow."""
        ...

    def take(self) -> frozenset[CanaryRef] | None:
        """The canaries that have changed since the last call; None if there are too many to name."""
        ...


class Dashboard(Protocol):
    """Documents for the pages of the dashboard."""

    def subscribe(self) -> AbstractContextManager[Subscription | None]:
        """Subscribes to the changes of canaries. The context gives None if there are too many subscribers."""
        ...

    def changes(self, position: int) -> dict[str, Any]: ...

    async def overview(self, wanted: CanaryFilter) -> dict[str, Any]: ...

    async def canary(self, ref: CanaryRef, details: str | None) -> dict[str, Any] | None: ...

    async def pods(self, ref: CanaryRef) -> dict[str, Any] | None: ...

    async def rollback(self, namespace: str, name: str) -> dict[str, Any] | None: ...


class Charts(Protocol):
    """Reads series from Prometheus, or says why there are none."""

    async def compare_many(self, refs: Collection[CanaryRef]) -> dict[str, Any]: ...

    async def compare(self, ref: CanaryRef, since: datetime.datetime, until: datetime.datetime) -> dict[str, Any]: ...


class Lister(Protocol):
    """Documents for the lists of the JSON API."""

    def canaries(self, is_selected: Callable[[Canary], bool]) -> AsyncIterator[dict[str, Any]]:
        """Yields the documents of the selected canaries, ordered by namespace and name."""
        ...

    def rollbacks(self, selection: RollbackFilter) -> AsyncIterator[dict[str, Any]]:
        """Yields the documents of the selected rollbacks, the newest first."""
        ...


@dataclasses.dataclass(frozen=True, slots=True)
class HealthStatus:
    """The problems of a process. A text is empty if there is no such problem."""

    liveness: str = ""
    """Why the pod must be restarted."""
    readiness: str = ""
    """Why the replica must not get requests."""
    warning: str = ""
    """A problem that does not affect readiness."""


class HealthChecker(Protocol):
    """Reports the problems of the process. It reads only memory."""

    def check_health(self) -> HealthStatus: ...


class MetricsExporter(Protocol):
    """Renders the body of ``/metrics``."""

    async def render(self) -> bytes: ...


@dataclasses.dataclass(frozen=True, slots=True)
class Queries:
    """What the JSON API and the dashboard read."""

    lister: Lister
    dashboard: Dashboard
    charts: Charts
    clock: system.Clock
    find_ref: Callable[[CanaryRef], CanaryRef]
    """Returns the service that a name in a request means."""


@dataclasses.dataclass(frozen=True, slots=True)
class ServerDependencies:
    """The services that the handlers call."""

    alerts: AlertHandler
    gates: GateHandler
    queries: Queries
    health: HealthChecker
    metrics: MetricsExporter
    authenticators: Authenticators
    observer: protocols.Observer
    clock: system.Clock


@dataclasses.dataclass(frozen=True, slots=True)
class ServerLimits:
    """Limits for each caller."""

    body: int = 1024 * 1024
    """The most bytes in the body of an Alertmanager webhook. 1280 ordinary alerts fit in."""
    webhook_body: int = 64 * 1024
    """The most bytes in the body of a Flagger webhook. Recorded ones are below 1 KiB, but an event can quote a long
    error."""
    body_seconds: float = 10.0
    """The time limit in seconds for receiving the whole body."""
    keep_alive: float = 15.0
    """Idle seconds before a connection is closed. Flagger does not close its connections."""
    connections: int = 1000
    """The most connections of authenticated callers. Callers without valid credentials have half as many in
    addition."""
    connections_per_address: int = 100
    """The most connections without valid credentials from one address."""
