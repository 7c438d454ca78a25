"""Reads GitOps objects: ``Application`` of Argo CD, ``Kustomization`` and ``HelmRelease`` of Flux."""

import contextlib
import json
from collections.abc import Mapping
from http import HTTPStatus
from typing import Any

from daemon.kubernetes.borrowing import marks
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.gitops import helm_values, ignore_rules
from daemon.migrations.annotations import SUSPENSION, read_annotation
from daemon.model import field_owner, loans
from daemon.model.field_owner import FieldOwner, Undo
from daemon.model.gitops import GitOpsOwner, GitOpsState, Suspension
from daemon.model.loans import Mark
from daemon.model.resources import CONFIG_MAPS, Resource
from daemon.model.rollback_status import FollowUpKind
from daemon.model.route import RouteRef
from daemon.traffic.routing import kind
from daemon.traffic.routing.kinds.ingress import alb
from daemon.util import errors
from daemon.util.parsing import formats, json_reader
from daemon.util.parsing.lenient import mapping, sequence, string_map, text
from daemon.util.parsing.pointers import split_pointer

APPLICATIONS = Resource("argoproj.io", "v1alpha1", "applications", "Application")
KUSTOMIZATIONS = Resource("kustomize.toolkit.fluxcd.io", "v1", "kustomizations", "Kustomization")
HELM_RELEASES = Resource("helm.toolkit.fluxcd.io", "v2", "helmreleases", "HelmRelease")

SUSPENDED = "pullback.dev/suspended"
"""The annotation with the holders of a suspension, as JSON. It is on the GitOps object: a revert has no record."""

ARGOCD_CONFIG = "argocd-cm"
RESOURCES = {
    FollowUpKind.APPLICATION: APPLICATIONS,
    FollowUpKind.KUSTOMIZATION: KUSTOMIZATIONS,
    FollowUpKind.HELM_RELEASE: HELM_RELEASES,
}
_LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
_OPTIONAL_FIELDS = (
    "/spec/paused",
    "/spec/minReadySeconds",
    "/spec/progressDeadlineSeconds",
    "/spec/replicas",
    "/spec/analysis/",
    "/spec/skipAnalysis",
)
"""The fields that a manifest can omit. A manifest always states the rules of a route and a pod template."""


async def find_field_owner(
    client: KubernetesClient, document: Mapping[str, Any], pointer: str, argocd_namespace: str = "argocd"
) -> FieldOwner | None:
    """Who manages the field ``pointer`` of ``document``, and whether a change of it lasts.

    None if no GitOps object deploys the object, or if Git does not state the field. It sends no request for an object
    without the labels or annotations of a GitOps controller. After a failed read, ``undo`` is unknown.
    """
    fields = kind.read_metadata(text(document.get("kind")), document)
    target = fields["ref"]
    labels = fields["labels"]
    annotations = fields["annotations"]

    for owner in field_owner.find_named_owners(target, labels, annotations, argocd_namespace):
        if not _has_deployed(owner, document) or not _is_in_git(owner, document, pointer):
            continue
        try:
            found = await client.get(RESOURCES[owner.kind], owner.namespace, owner.name)
        except errors.ExternalError as error:
            return FieldOwner(owner, target, pointer=pointer, undo=Undo.UNKNOWN, problem=_describe_failed_read(error))

        state = read_state(owner, found, target)
        if state.lists_route:
            spec = mapping(found.get("spec"))
            if owner.kind is FollowUpKind.APPLICATION:
                with contextlib.suppress(errors.ExternalError):  # few users may read it
                    shared = await client.get(CONFIG_MAPS, argocd_namespace, ARGOCD_CONFIG)
                    spec = ignore_rules.add_shared_rules(spec, shared, document)

            undo = _judge(state, spec, document, pointer)
            is_left_alone = undo is Undo.NEVER or (
                ignore_rules.skips_unchanged_objects(owner.kind, spec)
                and ignore_rules.is_ignored(owner.kind, spec, document, pointer)
            )
            values = helm_values.find_weights(spec) if is_weight(pointer) else ()
            definer = _find_definer(state, found)
            return FieldOwner(
                owner,
                target,
                pointer=pointer,
                undo=undo,
                problem="",
                defined_by=definer,
                is_left_alone=is_left_alone,
                weight_values=values,
                synced_at=state.synced_at,
            )
    return None


def is_weight(pointer: str) -> bool:
    """Whether this field of a route object is a weight, or a text with weights."""
    return pointer.endswith("weight") or alb.is_action(split_pointer(pointer)[-1])


def _find_definer(state: GitOpsState, document: Mapping[str, Any]) -> str:
    if state.managed_by:
        return state.managed_by
    if state.parent:
        return f"Application {state.parent:.253}"
    fields = kind.read_metadata(state.owner.kind.value, document)
    named = field_owner.find_named_owners(fields["ref"], fields["labels"], {}, "")
    return next((str(one) for one in named if one.kind is FollowUpKind.KUSTOMIZATION), "")


def _describe_failed_read(error: errors.ExternalError) -> str:
    if isinstance(error, errors.NotFound):
        return "it is not in this cluster or namespace"
    return "no permission to read it" if error.status == HTTPStatus.FORBIDDEN else f"cannot read it: {error}"


def _list_entries(owner: GitOpsOwner, document: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    entries = map(mapping, sequence(mapping(document.get("metadata")).get("managedFields")))
    return [one for one in entries if field_owner.MANAGERS.get(text(one.get("manager"))) is owner.kind]


def _has_deployed(owner: GitOpsOwner, document: Mapping[str, Any]) -> bool:
    """Whether ``owner`` has deployed the object, and is not just named by one of its labels.

    Helm charts also set one of the labels of Argo CD. Then only its field manager shows that Argo CD is in use.
    """
    metadata = mapping(document.get("metadata"))
    keys = {*mapping(metadata.get("labels")), *mapping(metadata.get("annotations"))}
    is_tracked = not keys.isdisjoint({field_owner.TRACKING_ANNOTATION, field_owner.TRACKING_LABEL})
    return owner.kind is not FollowUpKind.APPLICATION or is_tracked or bool(_list_entries(owner, document))


def _is_in_git(owner: GitOpsOwner, document: Mapping[str, Any], pointer: str) -> bool:
    entries = _list_entries(owner, document)
    path = split_pointer(pointer)
    is_server_side = any(one.get("operation") == "Apply" for one in entries)
    if pointer == "/spec/selector":
        return is_server_side  # it replaces the selector of a Service, while a client-side apply keeps added labels
    annotations = string_map(mapping(document.get("metadata")).get("annotations"))
    # Argo Rollouts adds its action to an Ingress whose manifest has none.
    if not (pointer.startswith(_OPTIONAL_FIELDS) or alb.is_written_by_argo(annotations, path[-1])):
        return True
    if owner.kind is FollowUpKind.APPLICATION and not is_server_side and _LAST_APPLIED in annotations:
        # After a client-side apply, the field manager also owns the defaults of the API server.
        return _contains(_decode(annotations[_LAST_APPLIED]), path)
    return any(_contains(one.get("fieldsV1"), [f"f:{part}" for part in path]) for one in entries)


def _contains(value: object, path: list[str]) -> bool:
    for part in path:
        value = mapping(value).get(part)
    return value is not None


def _judge(state: GitOpsState, spec: Mapping[str, Any], document: Mapping[str, Any], pointer: str) -> Undo:
    """Decides when the GitOps controller undoes a change of the field ``pointer`` of ``document``."""
    metadata = mapping(document.get("metadata"))
    owner_kind = state.owner.kind
    marks = string_map(metadata.get("labels")) | string_map(metadata.get("annotations"))
    prefix = f"{field_owner.API_GROUPS[owner_kind]}/"
    options = {key.removeprefix(prefix): value.lower() for key, value in marks.items() if key.startswith(prefix)}
    is_skipped = options.get("reconcile") == "disabled" or options.get("ssa") in {"ignore", "ifnotpresent"}
    if is_skipped and owner_kind is FollowUpKind.KUSTOMIZATION:
        return Undo.NEVER
    if ignore_rules.is_ignored(owner_kind, spec, document, pointer):
        return Undo.NEVER if ignore_rules.keeps_ignored_fields(owner_kind, spec) else Undo.AT_NEXT_SYNC
    corrects_drift = state.corrects_drift and options.get("driftDetection") != "disabled"
    return Undo.BY_ITSELF if state.is_reconciling and corrects_drift else Undo.AT_NEXT_SYNC


def read_state(owner: GitOpsOwner, document: Mapping[str, Any], route: RouteRef | None) -> GitOpsState:
    """Parses a GitOps object. ``route`` is the route that it may manage."""
    is_application = owner.kind is FollowUpKind.APPLICATION
    loan = loans.find_loan(owner.kind)
    managed_field = "/".join(f"f:{part}" for part in loan.path)
    fields = kind.read_metadata(owner.kind.value, document, managed_field=managed_field)
    spec = fields["spec"]

    if is_application:
        automated = mapping(spec.get("syncPolicy")).get("automated")
        value = mapping(automated).get("selfHeal")
        is_enabled = isinstance(automated, Mapping) and automated.get("enabled") is not False
        is_reconciling = is_enabled and value is True
        inactive_reason = "has no self-healing: a person or a commit has synced it"
    else:
        value = spec.get("suspend")
        is_reconciling = value is not True
        inactive_reason = "is suspended already"

    drift_mode = mapping(spec.get("driftDetection")).get("mode")
    is_synced = route is not None and _find_resource(fields["status"], route).get("status") == "Synced"
    return GitOpsState(
        owner=owner,
        resource_version=fields["resource_version"],
        is_reconciling=is_reconciling,
        inactive_reason=inactive_reason,
        field=json.dumps(value),
        managed_by=_find_application_set(document),
        lists_route=_has_in_inventory(owner, spec, fields["status"], route) if route is not None else None,
        suspension=_read_suspension(read_annotation(fields["annotations"], SUSPENDED), marks.read(document, loan)),
        writer=fields["writers"][0] if fields["writers"] else "",
        corrects_drift=owner.kind is not FollowUpKind.HELM_RELEASE or drift_mode == "enabled",
        parent=_find_parent(owner, fields["annotations"], fields["labels"]) if is_application else "",
        synced_at=formats.parse_time(fields["status"].get("reconciledAt")) if is_synced else None,
        is_suspended_by_team=not is_reconciling and marks.find_in_force(document, loan) is None,
        is_deploying=_is_deploying(document, fields["status"]),
    )


def _is_deploying(document: Mapping[str, Any], status: Mapping[str, Any]) -> bool:
    """Whether the GitOps controller is deploying. After a failure, Flux keeps ``Reconciling`` with another reason."""
    conditions = map(mapping, sequence(status.get("conditions")))
    running = ("Reconciling", "True", "Progressing")
    return bool(document.get("operation")) or any(
        (one.get("type"), one.get("status"), one.get("reason")) == running for one in conditions
    )


def _find_parent(owner: GitOpsOwner, annotations: Mapping[str, str], labels: Mapping[str, str]) -> str:
    name, _, tracked = annotations.get("argocd.argoproj.io/tracking-id", "").partition(":")
    if tracked == f"argoproj.io/Application:{owner.path}":
        return name
    return labels.get("argocd.argoproj.io/instance", "")


def _find_application_set(document: Mapping[str, Any]) -> str:
    references = mapping(document.get("metadata")).get("ownerReferences")
    for reference in map(mapping, sequence(references)):
        if reference.get("kind") == "ApplicationSet":
            return f"ApplicationSet {text(reference.get('name'))}"
    return ""


def _find_resource(status: Mapping[str, Any], ref: RouteRef) -> Mapping[str, Any]:
    """The entry of an object in the status of an Application."""
    listed = map(mapping, sequence(status.get("resources")))
    identity = (ref.kind, ref.namespace, ref.name)
    return next((one for one in listed if (one.get("kind"), one.get("namespace"), one.get("name")) == identity), {})


def _has_in_inventory(owner: GitOpsOwner, spec: Mapping[str, Any], status: Mapping[str, Any], route: RouteRef) -> bool:
    if owner.kind is FollowUpKind.APPLICATION:
        # Argo CD also lists an object that is not in Git and only has its tracking annotation.
        entry = _find_resource(status, route)
        return bool(entry) and entry.get("requiresPruning") is not True
    entries = mapping(status.get("inventory")).get("entries")
    if not isinstance(entries, list):
        # Older helm-controllers have no inventory. Then the release must at least be in the namespace of the route.
        namespace = text(spec.get("targetNamespace")) or owner.namespace
        return owner.kind is FollowUpKind.HELM_RELEASE and namespace == route.namespace
    # An id is NAMESPACE_NAME_GROUP_KIND. Names contain no underscore.
    ids = (text(mapping(entry).get("id")).split("_") for entry in entries)
    return any([one[:2], one[-1]] == [[route.namespace, route.name], route.kind] for one in ids)


def _read_suspension(annotation: str | None, mark: Mark | None) -> Suspension | None:
    """Parses the annotation ``SUSPENDED``. An invalid one counts as absent, because other people can write it too."""
    fields = mapping(SUSPENSION.upgrade(_decode(annotation or "null")))
    holders = fields.get("holders")
    if not isinstance(holders, list):
        return None
    return Suspension(json.dumps(mark and mark.original), tuple(map(str, holders)))


def _decode(value: str) -> Any:
    try:
        return json_reader.loads(value)
    except ValueError:
        return None
