"""Finds the GitOps object that raises a canary during a rollback, and plans its suspension and its resumption.

The suspended object stores the original value of the field, and its holders: the names of the rollbacks that need the
suspension. So several rollbacks can share one suspension.
"""

import datetime
import enum
import json
import re
import shlex
from collections.abc import Mapping
from dataclasses import dataclass, replace

from daemon.model.canary import CanaryRef
from daemon.model.gitops import GitOpsOwner, GitOpsState, Suspension, WeightDrift
from daemon.model.rollback import Rollback, RollbackPhase
from daemon.model.rollback_status import GITOPS, FollowUp, FollowUpKind, FollowUpState
from daemon.model.route import Route, RoutePatch, RouteRef, RouteStatus
from daemon.model.steps import ManualAction

# -- the GitOps object that raised a canary, and how its controller can ignore the weight
#
# The settings are for Argo CD 2.3 or newer, for the kustomize-controller of Flux 2.9 or newer (`spec.ignore`), and for
# the helm-controller of Flux.

FIELD_MANAGERS: Mapping[str, FollowUpKind] = {
    "argocd-controller": FollowUpKind.APPLICATION,
    "argocd-application-controller": FollowUpKind.APPLICATION,  # of older versions
    "kustomize-controller": FollowUpKind.KUSTOMIZATION,
    "helm-controller": FollowUpKind.HELM_RELEASE,
}
"""Names in ``metadata.managedFields``."""

_TRACKING_ANNOTATION = "argocd.argoproj.io/tracking-id"
_TRACKING_LABELS = ("argocd.argoproj.io/instance", "app.kubernetes.io/instance")
"""Argo CD uses a label if it does not use the annotation. The second one is its default."""
_FLUX_GROUPS = {
    FollowUpKind.KUSTOMIZATION: "kustomize.toolkit.fluxcd.io",
    FollowUpKind.HELM_RELEASE: "helm.toolkit.fluxcd.io",
}
_OBJECT_NAME = re.compile(r"[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?")
"""An annotation can have any value, and the name becomes part of a URL path."""
_PLAIN_KEY = re.compile(r"[A-Za-z_]\w*")
_MAX_FIELDS = 6
"""If a patch changes more fields, the instructions name the lists that contain them."""


def find_drift(status: RouteStatus, route: Route | None, argocd_namespace: str) -> WeightDrift | None:
    """The GitOps controller that raised the canary. ``None`` if another client did.

    ``status`` and ``route`` describe the raised route object. ``argocd_namespace`` is the namespace of Applications
    whose tracking value has none.
    """
    manager = status.writers[0] if status.writers else ""
    kind = FIELD_MANAGERS.get(manager)
    if kind is None or status.zero is None:
        return None
    owner = _find_owner(kind, route, argocd_namespace) if route is not None else None
    owner = owner or GitOpsOwner(kind, "", "")
    group = route.api_version.rpartition("/")[0] if route is not None else ""
    fields = changed_fields(status.zero)
    return WeightDrift(owner, manager, status.ref, fields, describe_ignore_rule(owner, status.ref, group, fields))


def find_owners(route: Route, argocd_namespace: str) -> tuple[GitOpsOwner, ...]:
    """All GitOps objects that the labels and annotations of a route object name."""
    found = (_find_owner(kind, route, argocd_namespace) for kind in sorted(GITOPS))
    return tuple(owner for owner in found if owner is not None)


def _find_owner(kind: FollowUpKind, route: Route, argocd_namespace: str) -> GitOpsOwner | None:
    if kind is FollowUpKind.APPLICATION:
        # Applications of other namespaces are tracked as NAMESPACE_NAME. Names cannot contain an underscore.
        namespace, _, name = _tracked_application(route).rpartition("_")
        namespace = namespace or argocd_namespace
    else:
        name, namespace = (route.labels.get(f"{_FLUX_GROUPS[kind]}/{key}", "") for key in ("name", "namespace"))
    is_valid = _OBJECT_NAME.fullmatch(name) and _OBJECT_NAME.fullmatch(namespace)
    return GitOpsOwner(kind, namespace, name) if is_valid else None


def _tracked_application(route: Route) -> str:
    tracking_id = route.annotations.get(_TRACKING_ANNOTATION, "")
    if tracking_id:
        name, _, rest = tracking_id.partition(":")
        kind, _, path = rest.partition(":")
        # Like Argo CD, ignore an annotation that was copied from another object, for example by a template.
        is_own = (kind.rpartition("/")[2], path) == (route.ref.kind, f"{route.ref.namespace}/{route.ref.name}")
        return name if is_own else ""
    return next((route.labels[label] for label in _TRACKING_LABELS if route.labels.get(label)), "")


def changed_fields(patch: RoutePatch) -> tuple[str, ...]:
    """JSON Pointers of the fields that a patch changes; if there are many, of the lists that contain them."""
    fields = tuple(dict.fromkeys(one.path for one in patch.operations if one.op != "test"))
    if len(fields) <= _MAX_FIELDS:
        return fields
    return tuple(dict.fromkeys("/".join(path.split("/")[:3]) for path in fields))


# -- settings that ignore the fields


def describe_ignore_rule(owner: GitOpsOwner, route: RouteRef, group: str, fields: tuple[str, ...]) -> str:
    """What to add to the GitOps object, so that its controller ignores only these fields.

    ``group`` is the API group of the route object.
    """
    if owner.kind is FollowUpKind.APPLICATION:
        return _describe_argocd_rule(route, group, fields)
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
    target = f"group: {group}, kind: {route.kind}, namespace: {route.namespace}, name: {route.name}"
    return (
        f"add to its spec: ignoreDifferences: [{{{target}, {selector}}}], "
        "syncPolicy.syncOptions: [RespectIgnoreDifferences=true]"
    )


def _to_jq_path(pointer: str) -> str:
    """A JSON Pointer as a jq path. An index becomes any index, because indexes change when people edit the object."""
    parts = []
    for part in pointer.split("/")[1:]:
        key = part.replace("~1", "/").replace("~0", "~")
        if part.isdigit():
            parts.append("[]?")
        else:
            parts.append(f".{key}" if _PLAIN_KEY.fullmatch(key) else f"[{json.dumps(key)}]")
    path = "".join(parts)
    return path if path.startswith(".") else f".{path}"


# -- the suspension

_API_GROUPS = {
    FollowUpKind.APPLICATION: "argoproj.io",
    FollowUpKind.KUSTOMIZATION: "kustomize.toolkit.fluxcd.io",
    FollowUpKind.HELM_RELEASE: "helm.toolkit.fluxcd.io",
}
_MAX_DETAIL_LENGTH = 1024


# -- holders


def holder_name(record: Rollback) -> str:
    return f"{record.namespace}/{record.canary.name}/{record.name}"


def find_deleted_holders(suspension: Suspension, canary: CanaryRef, records: tuple[Rollback, ...]) -> tuple[str, ...]:
    """Holders of this canary whose records were deleted. To delete a record ends its rollback."""
    known = {
        holder_name(record) for record in records
        if any(one.saved_values is not None for one in record.follow_ups if one.kind in GITOPS)
    }  # fmt: skip
    prefix = f"{canary.namespace}/{canary.name}/"
    return tuple(holder for holder in suspension.holders if holder.startswith(prefix) and holder not in known)


# -- suspension


@dataclass(frozen=True, slots=True)
class Suspend:
    """Suspend the object, and store this on it in the same write."""

    suspension: Suspension


@dataclass(frozen=True, slots=True)
class IsSuspended:
    """The object is suspended for this rollback."""

    suspension: Suspension


@dataclass(frozen=True, slots=True)
class NotNeeded:
    """The controller does not revert changes, so the suspension is not needed."""

    detail: str


def plan_suspension(
    state: GitOpsState | None, owner: GitOpsOwner, holder: str, *, was_suspended: bool
) -> Suspend | IsSuspended | NotNeeded | ManualAction:
    """What to do with a GitOps object that raises the canary of ``holder``.

    If another client has resumed the object, it is not suspended again.
    """
    if state is None:
        return ManualAction(f"there is no {owner}")
    suspension = state.suspension
    is_holder = suspension is not None and holder in suspension.holders
    if suspension is not None and is_holder and not state.is_reconciling:
        return IsSuspended(suspension)
    if is_holder or was_suspended:
        return ManualAction(_describe_resumed(state))
    if not state.lists_route:
        # Anyone who can write the route can write its labels. So the GitOps object must list the route too.
        return ManualAction(f"{owner} does not list that route: not suspended")
    if state.managed_by:
        return ManualAction(f"{owner} is managed by {state.managed_by}, which would resume it: not suspended")
    if not state.corrects_drift:
        return NotNeeded(
            f"{owner} has no drift detection: an upgrade has raised the canary; set the weight to 0 in Git"
        )
    if state.is_reconciling:
        others = suspension.holders if suspension is not None else ()
        return Suspend(Suspension(state.field, (*others, holder)))
    if suspension is not None:
        return Suspend(replace(suspension, holders=(*suspension.holders, holder)))
    return NotNeeded(f"{owner} {state.inactive_reason}")


def _describe_resumed(state: GitOpsState) -> str:
    if not state.is_reconciling:
        return _describe_lost_suspension(state.owner)
    if state.parent:
        target = f"group: argoproj.io, kind: Application, name: {state.owner.name}"
        return (
            f"{state.owner} was resumed, and Application {state.parent:.253} deploys it: not suspended again; "
            f"add to the spec of {state.parent:.253}: "
            f"ignoreDifferences: [{{{target}, jsonPointers: [/spec/syncPolicy/automated]}}]"
        )
    client = f" by {state.writer}" if state.writer and state.writer != "pullback" else ""
    return f"{state.owner} was resumed{client}: not suspended again"


def _describe_lost_suspension(owner: GitOpsOwner) -> str:
    """The stored value was removed, so Pullback cannot resume the object. The text contains the command for it."""
    resource = f"{owner.kind.lower()}.{_API_GROUPS[owner.kind]}"
    is_application = owner.kind is FollowUpKind.APPLICATION
    spec = {"syncPolicy": {"automated": {"selfHeal": True}}} if is_application else {"suspend": False}
    command = (
        f"kubectl patch {resource} {shlex.quote(owner.name)} -n {shlex.quote(owner.namespace)} --type merge "
        f"-p {shlex.quote(json.dumps({'spec': spec}))}"
    )
    return f"another client removed the Pullback annotation from {owner}; it is still suspended; to resume: {command}"


# -- resumption


@dataclass(frozen=True, slots=True)
class Resume:
    """Remove the stored value, and restore ``original`` (JSON). ``None``: another client has changed the field."""

    original: str | None


@dataclass(frozen=True, slots=True)
class KeepSuspended:
    """Other rollbacks still need the suspension."""

    suspension: Suspension


def plan_resumption(state: GitOpsState | None, ended: tuple[str, ...]) -> Resume | KeepSuspended | None:
    """What to do after the rollbacks of these holders. ``None`` if the object has no suspension for them."""
    removed = set(ended)
    if state is None or state.suspension is None or removed.isdisjoint(state.suspension.holders):
        return None
    if state.is_reconciling:
        return Resume(None)
    left = tuple(holder for holder in state.suspension.holders if holder not in removed)
    return KeepSuspended(replace(state.suspension, holders=left)) if left else Resume(state.suspension.original)


# -- the follow-up of one rollback


class GitOpsAction(enum.Enum):
    """What to do with one follow-up now."""

    NONE = enum.auto()
    SUSPEND = enum.auto()
    CHECK = enum.auto()
    """Check that the object is still suspended."""
    RESUME = enum.auto()


def choose_action(record: Rollback, follow_up: FollowUp, *, overtaken: bool, suspends: bool) -> GitOpsAction:
    """``overtaken``: the canary has another revision. ``suspends``: the settings allow a suspension for this canary.

    A suspended object is resumed in any case.
    """
    is_needed = suspends and is_holding(record, overtaken=overtaken)
    if follow_up.state is FollowUpState.PENDING and is_needed:
        return GitOpsAction.SUSPEND
    if not is_needed and (follow_up.saved_values is not None or not follow_up.is_finished):
        return GitOpsAction.RESUME
    return GitOpsAction.CHECK if follow_up.state is FollowUpState.SUSPENDED else GitOpsAction.NONE


def is_holding(record: Rollback, *, overtaken: bool) -> bool:
    """Whether a rollback holds its canary at zero. ``overtaken``: the canary has another revision."""
    has_ended = record.is_finished or overtaken or record.phase is RollbackPhase.FAILED
    return record.is_accepted and not record.dry_run and not has_ended


def original_fields(suspension: Suspension, owner: GitOpsOwner) -> dict[str, str]:
    """The field to restore and its value, for the record."""
    is_application = owner.kind is FollowUpKind.APPLICATION
    return {"spec.syncPolicy.automated.selfHeal" if is_application else "spec.suspend": suspension.original}


def build_follow_up(record: Rollback, drift: WeightDrift, *, suspends: bool, now: datetime.datetime) -> FollowUp | None:
    """The new or extended entry of the record for a drift. ``None`` if the record contains it already."""
    present = record.follow_up(drift.owner.kind, drift.owner.path)
    if present is None:
        can_suspend = suspends and bool(drift.owner.name) and not record.is_drill
        state = FollowUpState.PENDING if can_suspend else FollowUpState.MANUAL_ACTION
        detail = f"{drift.owner} ({drift.manager}) raised {drift.route}; to prevent this, {drift.advice}"
        return FollowUp(drift.owner.kind, drift.owner.path, state, _truncate_detail(detail), now)
    extended = f"{present.detail}; the same for {drift.route}: {', '.join(drift.pointers)}"
    if str(drift.route) in present.detail or len(extended) > _MAX_DETAIL_LENGTH:
        return None
    return replace(present, detail=extended)


def after_suspension(before: FollowUp, owner: GitOpsOwner, now: datetime.datetime) -> FollowUp:
    """The entry when the object is suspended."""
    if owner.kind is FollowUpKind.APPLICATION:
        effect = f"self-heal of {owner} is off until this rollback ends"
    else:
        effect = (
            f"{owner} is suspended until this rollback ends, so it deploys nothing, not even a fix "
            "(pullback release ends the rollback)"
        )
    detail = f"{effect}; {_describe_drift(before)}"
    return replace(before, state=FollowUpState.SUSPENDED, detail=_truncate_detail(detail), at=now)


def after_attempt(before: FollowUp, action: str, problem: str) -> FollowUp:
    """The entry after a failed attempt that will be repeated."""
    if before.is_finished:
        return before
    return replace(before, detail=_truncate_detail(f"{action}: {problem}; {_describe_drift(before)}"))


def after_failure(
    before: FollowUp, state: FollowUpState, reason: str, now: datetime.datetime, *, needs_restore: bool
) -> FollowUp:
    """The entry after the last attempt. ``needs_restore``: the object can still have a stored value to remove."""
    detail = _truncate_detail(f"{reason}; {_describe_drift(before)}")
    return replace(
        before, state=state, detail=detail, at=now, saved_values=before.saved_values if needs_restore else None
    )


def after_resumption(
    before: FollowUp,
    owner: GitOpsOwner,
    state: GitOpsState | None,
    step: Resume | KeepSuspended | None,
    now: datetime.datetime,
) -> FollowUp:
    """The entry after the rollback has ended. ``state`` is the state of the object before ``step``."""
    if before.is_finished:
        return replace(before, saved_values=None)
    match step:
        case None if before.state is FollowUpState.SUSPENDED and state is not None and not state.is_reconciling:
            result, detail = FollowUpState.FAILED, _describe_lost_suspension(owner)
        case Resume(str()):
            result, detail = FollowUpState.DONE, f"{owner} is resumed"
        case Resume():
            result, detail = FollowUpState.DONE, f"another client has already resumed {owner}"
        case KeepSuspended(suspension):
            result, detail = FollowUpState.DONE, f"{owner} stays suspended for {', '.join(suspension.holders)}"
        case _:
            result, detail = FollowUpState.NOT_NEEDED, f"{owner} has no suspension of this rollback"
    return replace(before, state=result, detail=_truncate_detail(detail), at=now, saved_values=None)


def _describe_drift(follow_up: FollowUp) -> str:
    """The part of the detail that names the raised route and the setting that prevents it."""
    start = follow_up.detail.find(f"{follow_up.kind} {follow_up.name} (")
    return follow_up.detail[max(0, start) :]


def _truncate_detail(detail: str) -> str:
    """Removes the last part in brackets as a whole, because a part of a command is useless."""
    if len(detail) > _MAX_DETAIL_LENGTH and detail.endswith(")"):
        detail = detail.rpartition(" (")[0]
    return detail[:_MAX_DETAIL_LENGTH]
