"""Finds the GitOps object that raised a canary, and the commit that ends the conflict.

An ignore rule is no remedy for a weight in Git: later commits of the weight then change nothing. It is for weights
that a controller sets. The rules are for Argo CD 2.3 or newer, for the kustomize-controller of Flux 2.9 or newer
(``spec.ignore``), and for the helm-controller of Flux.
"""

import json
import re
import shlex

from daemon.model import field_owner, git_changes
from daemon.model.gitops import GitOpsOwner, WeightDrift
from daemon.model.rollback_status import FollowUpKind
from daemon.model.route import Route, RouteRef, RouteStatus
from daemon.util.parsing.pointers import split_pointer

FIELD_MANAGERS = field_owner.MANAGERS
_PLAIN_KEY = re.compile(r"[A-Za-z_]\w*")


def find_drift(status: RouteStatus, route: Route | None, argocd_namespace: str) -> WeightDrift | None:
    """The GitOps controller that raised the canary. ``None`` if another client did.

    ``status`` and ``route`` describe the raised route object. ``argocd_namespace`` is the namespace of Applications
    whose tracking value has none.
    """
    manager = status.writers[0] if status.writers else ""
    kind = FIELD_MANAGERS.get(manager)
    if kind is None or status.zero is None:
        return None
    named = find_owners(route, argocd_namespace) if route is not None else ()
    owner = next((one for one in named if one.kind is kind), GitOpsOwner(kind, "", ""))
    advice = git_changes.describe_commit(status.ref, route.labels if route is not None else {}, status.zero.operations)
    return WeightDrift(owner, manager, status.ref, advice)


def find_owners(route: Route, argocd_namespace: str) -> tuple[GitOpsOwner, ...]:
    """All GitOps objects that the labels and annotations of a route object name."""
    return field_owner.find_named_owners(route.ref, route.labels, route.annotations, argocd_namespace)


def describe_ignore_rule(
    owner: GitOpsOwner, route: RouteRef, group: str, fields: tuple[str, ...], *, has_rollout: bool
) -> str:
    """What to add to the GitOps object, so that its controller ignores only these fields.

    ``group`` is the API group of the route object. ``has_rollout``: the owner also deploys a ``Rollout``. With
    ``RespectIgnoreDifferences``, Argo CD keeps its old containers unless they have the form that Argo CD normalizes to.
    """
    if owner.kind is FollowUpKind.APPLICATION:
        option = "ApplyOutOfSyncOnly" if has_rollout else "RespectIgnoreDifferences"
        return f"{_describe_argocd_rule(route, group, fields)}, syncPolicy.syncOptions: [{option}=true]"
    target = f"{{kind: {route.kind}, namespace: {route.namespace}, name: {route.name}}}"
    rule = f"[{{paths: {json.dumps(fields)}, target: {target}}}]"
    if owner.kind is FollowUpKind.HELM_RELEASE:
        return f"add to its spec.driftDetection: ignore: {rule} (an upgrade still sets the values of the chart)"
    kind = f"{route.kind.lower()}.{group}".rstrip(".")
    command = (
        f"kubectl annotate {kind} {shlex.quote(route.name)} -n {shlex.quote(route.namespace)} "
        "kustomize.toolkit.fluxcd.io/reconcile=disabled"
    )
    return f"add to its spec: ignore: {rule} (Flux 2.9 and newer; older versions can only ignore the object: {command})"


def _describe_argocd_rule(route: RouteRef, group: str, fields: tuple[str, ...]) -> str:
    has_indexes = any(part.isdigit() for pointer in fields for part in pointer.split("/"))
    expressions = tuple(dict.fromkeys(map(_to_jq_path, fields)))
    selector = f"jqPathExpressions: {json.dumps(expressions)}" if has_indexes else f"jsonPointers: {json.dumps(fields)}"
    target = (
        f"group: {group or json.dumps(group)}, kind: {route.kind}, namespace: {route.namespace}, name: {route.name}"
    )
    return f"add to its spec: ignoreDifferences: [{{{target}, {selector}}}]"


def _to_jq_path(pointer: str) -> str:
    """A JSON Pointer as a jq path. An index becomes any index, because indexes change when people edit the object."""
    parts = []
    for key in split_pointer(pointer):
        if key.isdigit():
            parts.append("[]?")
        else:
            parts.append(f".{key}" if _PLAIN_KEY.fullmatch(key) else f"[{json.dumps(key)}]")
    path = "".join(parts)
    return path if path.startswith(".") else f".{path}"
