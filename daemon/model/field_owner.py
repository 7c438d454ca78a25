"""Which GitOps object manages a field, and whether its controller undoes a change of it.

``daemon.kubernetes.gitops.objects.find_field_owner`` reads the objects for this decision.
"""

import dataclasses
import datetime
import enum
import re
from collections.abc import Mapping

from daemon.model.gitops import GitOpsOwner
from daemon.model.rollback_status import GITOPS, FollowUpKind
from daemon.model.route import RouteRef

MANAGERS: Mapping[str, FollowUpKind] = {
    "argocd-controller": FollowUpKind.APPLICATION,
    "argocd-application-controller": FollowUpKind.APPLICATION,  # of older versions
    "kustomize-controller": FollowUpKind.KUSTOMIZATION,
    "helm-controller": FollowUpKind.HELM_RELEASE,
}
"""The kind of object that each GitOps controller follows, by the controller's name in ``metadata.managedFields``."""
TRACKING_ANNOTATION = "argocd.argoproj.io/tracking-id"
TRACKING_LABEL = "argocd.argoproj.io/instance"
_SHARED_LABEL = "app.kubernetes.io/instance"
"""The default tracking label of Argo CD before version 3. Most Helm charts set it too."""
API_GROUPS = {
    FollowUpKind.APPLICATION: "argoproj.io",
    FollowUpKind.KUSTOMIZATION: "kustomize.toolkit.fluxcd.io",
    FollowUpKind.HELM_RELEASE: "helm.toolkit.fluxcd.io",
}
_OBJECT_NAME = re.compile(r"[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?")
"""Matches a valid name of an object. An annotation can have any value, and the name becomes part of a URL path."""


class Undo(enum.Enum):
    """When a GitOps controller writes the value in Git again."""

    BY_ITSELF = enum.auto()
    """The controller corrects drift: Argo CD within seconds, Flux at its interval."""
    UNKNOWN = enum.auto()
    """The GitOps object cannot be read."""
    AT_NEXT_SYNC = enum.auto()
    """The controller writes the value with the next commit, upgrade or manual sync, or when it is resumed."""
    NEVER = enum.auto()
    """A rule makes the controller keep the value in the cluster, also if a commit changes the field."""


@dataclasses.dataclass(frozen=True, slots=True)
class FieldOwner:
    """The GitOps object whose source states the field ``pointer`` (RFC 6901) of the object ``target``.

    ``problem`` says why ``undo`` is unknown. ``defined_by`` is the ApplicationSet, parent Application or parent
    Kustomization that would undo a change of ``owner`` itself.
    """

    owner: GitOpsOwner
    target: RouteRef
    pointer: str
    undo: Undo
    problem: str = ""
    defined_by: str = ""
    is_left_alone: bool = False
    """The owner ignores the field. At most a commit that changes ``target`` itself writes it."""
    weight_values: tuple[tuple[str, float], ...] = ()
    """The Helm values in the owner that can be weights, by their paths."""
    synced_at: datetime.datetime | None = None
    """When Argo CD has last compared ``target`` with Git, if it has found no difference."""

    @property
    def undoes(self) -> bool:
        """Whether a change is lost although no person does anything."""
        return self.undo is Undo.BY_ITSELF

    @property
    def may_undo(self) -> bool:
        return self.undo in {Undo.BY_ITSELF, Undo.UNKNOWN}

    def describe(self, change: str = "this change") -> str:
        """One clause that names the owner, and says what it does with the change."""
        match self.undo:
            case Undo.BY_ITSELF if self.owner.kind is FollowUpKind.APPLICATION:
                return f"{self.owner} will undo {change}, because it has self-heal"
            case Undo.BY_ITSELF:
                return f"{self.owner} will undo {change} at its next reconciliation"
            case Undo.UNKNOWN:
                return f"{self.owner} deploys {self.target} and can undo {change} ({self.problem})"
            case Undo.AT_NEXT_SYNC:
                return f"{self.owner} will undo {change} the next time it deploys {self.target}"
            case Undo.NEVER:
                return f"{self.owner} ignores {self.pointer} of {self.target}, also if a commit changes it"


def find_named_owners(
    target: RouteRef, labels: Mapping[str, str], annotations: Mapping[str, str], argocd_namespace: str
) -> tuple[GitOpsOwner, ...]:
    """All GitOps objects that the labels and annotations of an object name. Anyone who can write it can set them."""
    found = []
    for kind in sorted(GITOPS):
        if kind is FollowUpKind.APPLICATION:
            # Applications of other namespaces are tracked as NAMESPACE_NAME. Names cannot contain an underscore.
            namespace, _, name = _read_tracked_application(target, labels, annotations).rpartition("_")
            namespace = namespace or argocd_namespace
        else:
            name, namespace = (labels.get(f"{API_GROUPS[kind]}/{key}", "") for key in ("name", "namespace"))
        if _OBJECT_NAME.fullmatch(name) and _OBJECT_NAME.fullmatch(namespace):
            found.append(GitOpsOwner(kind, namespace, name))
    return tuple(found)


def _read_tracked_application(target: RouteRef, labels: Mapping[str, str], annotations: Mapping[str, str]) -> str:
    if tracking_id := annotations.get(TRACKING_ANNOTATION, ""):
        name, _, rest = tracking_id.partition(":")
        kind, _, path = rest.partition(":")
        # Like Argo CD, ignore an annotation that was copied from another object, for example by a template.
        is_own = (kind.rpartition("/")[2], path) == (target.kind, f"{target.namespace}/{target.name}")
        return name if is_own else ""
    return labels.get(TRACKING_LABEL) or labels.get(_SHARED_LABEL, "")
