"""GitOps objects (Argo CD, Flux) that own fields of routes, and Helm releases whose values hold weights."""

import dataclasses
import datetime
from collections.abc import Mapping
from typing import Any, override

from daemon.model.rollback_status import FollowUpKind
from daemon.model.route import RouteRef
from daemon.util.parsing import lenient

COMPARISON_DELAY = datetime.timedelta(seconds=10)
"""For this long after a change, a comparison by Argo CD can still be about the object before it."""


@dataclasses.dataclass(frozen=True, slots=True, order=True)
class GitOpsOwner:
    """The ``Application``, ``Kustomization`` or ``HelmRelease`` by which a GitOps controller manages an object.

    ``name`` and ``namespace`` are empty if the managed object does not state them.
    """

    kind: FollowUpKind
    namespace: str
    name: str

    @property
    def path(self) -> str:
        """``<namespace>/<name>``, the name of its follow-up. Empty if unknown."""
        return f"{self.namespace}/{self.name}" if self.name else ""

    @override
    def __str__(self) -> str:
        return f"{self.kind} {self.path}" if self.name else f"an unnamed {self.kind}"


@dataclasses.dataclass(frozen=True, slots=True)
class WeightDrift:
    """A GitOps controller has raised the weight of a canary that is held at zero.

    ``manager`` is its name in ``managedFields``. ``advice`` is one line with the change to commit.
    """

    owner: GitOpsOwner
    manager: str
    route: RouteRef
    advice: str


@dataclasses.dataclass(frozen=True, slots=True)
class Suspension:
    """The annotation of a GitOps object that Pullback has suspended, written together with the suspension.

    ``original`` is the original value as JSON (null: the field was absent). ``holders`` are the rollbacks that need the
    suspension, as ``<namespace>/<canary>/<record>``: one ``Kustomization`` can manage the routes of several canaries.
    """

    original: str
    holders: tuple[str, ...]


@dataclasses.dataclass(frozen=True, slots=True)
class GitOpsState:
    """The current state of a GitOps object.

    ``is_reconciling``: its controller reverts the changes of others; if not, ``inactive_reason`` says why. ``field`` is
    the JSON value of the field that suspends it, and ``writer`` the field's last manager. ``managed_by`` is the object
    that creates this one and would overwrite a change; it is empty for objects that people manage. ``lists_route`` is
    whether its inventory contains the route, or None if this was not checked.
    """

    owner: GitOpsOwner
    resource_version: str
    is_reconciling: bool
    inactive_reason: str
    field: str
    managed_by: str
    lists_route: bool | None
    suspension: Suspension | None
    writer: str = ""
    corrects_drift: bool = True
    """Whether the controller corrects drift. False for a ``HelmRelease`` without drift detection, which writes only
    during an upgrade."""
    parent: str = ""
    """The ``Application`` that deploys this ``Application``."""
    synced_at: datetime.datetime | None = None
    """When Argo CD has last compared the route or workload with Git, if it has found no difference."""
    is_deploying: bool = False
    """A sync or a reconciliation has begun. It still writes after a suspension."""
    is_suspended_by_team: bool = False
    """The controller of the object does not revert changes, and that is no loan of Pullback."""


@dataclasses.dataclass(frozen=True, slots=True)
class HelmWeightValue:
    """The value of a Helm release that sets a canary's weight.

    ``weight_value`` is its path, separated by dots: ``canary.weight``.
    """

    namespace: str
    release: str
    weight_value: str

    @override
    def __str__(self) -> str:
        return f"{self.namespace}/{self.release}"


@dataclasses.dataclass(frozen=True, slots=True)
class HelmRevision:
    """One revision of a release. ``status`` is Helm's status: ``deployed``, ``superseded``, ``pending-upgrade``, …"""

    number: int
    status: str

    @property
    def is_pending(self) -> bool:
        """An installation, upgrade or rollback by Helm is in progress, or was interrupted."""
        return self.status.startswith("pending-")


@dataclasses.dataclass(frozen=True, slots=True)
class DeployedRelease(HelmRevision):
    """The deployed revision with its content.

    ``body`` is the release's own JSON and is never changed in place. It holds the user's values in ``config`` and the
    defaults in ``chart.values``. ``labels`` are the labels of the Secret.
    """

    body: Mapping[str, Any]
    labels: Mapping[str, str]

    @property
    def values(self) -> Mapping[str, Any]:
        return lenient.mapping(self.body.get("config"))

    @property
    def defaults(self) -> Mapping[str, Any]:
        return lenient.mapping(lenient.mapping(self.body.get("chart")).get("values"))

    @property
    def description(self) -> str:
        return lenient.text(lenient.at(self.body, "info", "description"))


@dataclasses.dataclass(frozen=True, slots=True)
class NextHelmRevision:
    """The revision to create after ``base``: the same chart with other values. ``helm history`` shows
    ``description``."""

    base: DeployedRelease
    number: int
    values: Mapping[str, Any]
    description: str


@dataclasses.dataclass(frozen=True, slots=True)
class HelmRelease:
    """A Helm release: its revisions without the superseded ones, oldest first.

    ``deployed`` is the newest deployed revision. The next ``helm upgrade`` starts from it, even if a later one failed.
    """

    namespace: str
    name: str
    revisions: tuple[HelmRevision, ...]
    deployed: DeployedRelease | None

    @property
    def newest(self) -> HelmRevision | None:
        return self.revisions[-1] if self.revisions else None

    @property
    def stale_deployed(self) -> tuple[int, ...]:
        """Older revisions that still have the status ``deployed``. Helm uses the newest one."""
        newest = self.deployed.number if self.deployed else 0
        return tuple(one.number for one in self.revisions if one.status == "deployed" and one.number < newest)
