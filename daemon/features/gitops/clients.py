"""Suspends GitOps objects: ``Application`` of Argo CD, ``Kustomization`` and ``HelmRelease`` of Flux."""

import json
from collections.abc import Mapping
from typing import Any

from daemon import errors
from daemon.compat import names, stored
from daemon.kubernetes.client import KubernetesClient
from daemon.model.gitops import GitOpsOwner, GitOpsState, Suspension
from daemon.model.resources import Resource
from daemon.model.rollback_status import FollowUpKind
from daemon.model.route import RouteRef
from daemon.ownership import Actor
from daemon.parsing import json_reader
from daemon.routing import kind

APPLICATIONS = Resource("argoproj.io", "v1alpha1", "applications", "Application")
KUSTOMIZATIONS = Resource("kustomize.toolkit.fluxcd.io", "v1", "kustomizations", "Kustomization")
HELM_RELEASES = Resource("helm.toolkit.fluxcd.io", "v2", "helmreleases", "HelmRelease")

SUSPENDED = "pullback.dev/suspended"
"""JSON of ``Suspension``, written together with the suspension. It is on the GitOps object, so that the original value
can be restored even if the ``Rollback`` is deleted."""

_ACTOR = Actor(setting="follow_ups.gitops")
_RESOURCES = {
    FollowUpKind.APPLICATION: APPLICATIONS,
    FollowUpKind.KUSTOMIZATION: KUSTOMIZATIONS,
    FollowUpKind.HELM_RELEASE: HELM_RELEASES,
}


class GitOpsClient:
    """Implements ``gitops_task.GitOpsOwners``."""

    def __init__(self, client: KubernetesClient) -> None:
        self._client = client

    async def read(self, owner: GitOpsOwner, route: RouteRef | None) -> GitOpsState | None:
        try:
            document = await self._client.get(_RESOURCES[owner.kind], owner.namespace, owner.name)
        except errors.NotFound:
            return None
        except errors.Rejected as error:
            raise _explain_missing_role(error, owner) from error
        return read_state(owner, document, route)

    async def suspend(self, state: GitOpsState, suspension: Suspension) -> None:
        suspended_value = state.owner.kind is not FollowUpKind.APPLICATION
        await self._write(state, suspension, json.dumps(suspended_value))

    async def update_holders(self, state: GitOpsState, suspension: Suspension) -> None:
        await self._write(state, suspension, None)

    async def resume(self, state: GitOpsState, original: str | None) -> None:
        await self._write(state, None, original)

    async def _write(self, state: GitOpsState, suspension: Suspension | None, field: str | None) -> None:
        """``field`` is the new value of the suspending field as JSON. None does not change it."""
        annotation = None if suspension is None else json.dumps(
            {"original": _decode(suspension.original), "holders": list(suspension.holders)}
        )  # fmt: skip
        body: dict[str, Any] = {
            "metadata": {
                "resourceVersion": state.resource_version,
                "annotations": stored.write_annotation(SUSPENDED, annotation),
            }
        }
        if field is not None and state.owner.kind is FollowUpKind.APPLICATION:
            body["spec"] = {"syncPolicy": {"automated": {"selfHeal": _decode(field)}}}
        elif field is not None:
            body["spec"] = {"suspend": _decode(field)}
        owner, resource = state.owner, _RESOURCES[state.owner.kind]
        try:
            await self._client.merge(_ACTOR, resource, owner.namespace, owner.name, body)
            if suspension is None:
                await self._client.release_fields(_ACTOR, resource, owner.namespace, owner.name)
        except errors.Rejected as error:
            raise _explain_missing_role(error, owner) from error


def _explain_missing_role(error: errors.Rejected, owner: GitOpsOwner) -> errors.Rejected:
    if "HTTP 403" not in str(error):
        return error
    return errors.Rejected(
        f"no permission to get and patch {owner}: the chart creates the Role if gitops.namespaces contains "
        f"{owner.namespace} ({error})"
    )


def read_state(owner: GitOpsOwner, document: Mapping[str, Any], route: RouteRef | None) -> GitOpsState:
    """Parses a GitOps object. ``route`` is the route that it may manage."""
    is_application = owner.kind is FollowUpKind.APPLICATION
    path = "spec.syncPolicy.automated.selfHeal" if is_application else "spec.suspend"
    managed_field = "/".join(f"f:{part}" for part in path.split("."))
    fields = kind.read_metadata(owner.kind.value, document, managed_field=managed_field)
    spec = fields["spec"]
    if is_application:
        automated = kind.mapping(spec.get("syncPolicy")).get("automated")
        value = kind.mapping(automated).get("selfHeal")
        is_enabled = isinstance(automated, Mapping) and automated.get("enabled") is not False
        is_reconciling = is_enabled and value is True
        inactive_reason = "has no self-healing: a person or a commit has synced it"
    else:
        value = spec.get("suspend")
        is_reconciling, inactive_reason = value is not True, "is suspended already"
    drift_mode = kind.mapping(spec.get("driftDetection")).get("mode")
    return GitOpsState(
        owner=owner,
        resource_version=fields["resource_version"],
        is_reconciling=is_reconciling,
        inactive_reason=inactive_reason,
        field=json.dumps(value),
        managed_by=_find_application_set(document),
        lists_route=_has_in_inventory(owner, spec, fields["status"], route) if route is not None else None,
        suspension=_read_suspension(owner, stored.read_annotation(fields["annotations"], SUSPENDED)),
        writer=fields["writers"][0] if fields["writers"] else "",
        corrects_drift=owner.kind is not FollowUpKind.HELM_RELEASE or drift_mode == "enabled",
        parent=_find_parent(owner, fields["annotations"], fields["labels"]) if is_application else "",
    )


def _find_parent(owner: GitOpsOwner, annotations: Mapping[str, str], labels: Mapping[str, str]) -> str:
    name, _, tracked = annotations.get("argocd.argoproj.io/tracking-id", "").partition(":")
    if tracked == f"argoproj.io/Application:{owner.path}":
        return name
    return labels.get("argocd.argoproj.io/instance", "")


def _find_application_set(document: Mapping[str, Any]) -> str:
    references = kind.mapping(document.get("metadata")).get("ownerReferences")
    for reference in map(kind.mapping, references if isinstance(references, list) else ()):
        if reference.get("kind") == "ApplicationSet":
            return f"ApplicationSet {kind.text(reference.get('name'))}"
    return ""


def _has_in_inventory(owner: GitOpsOwner, spec: Mapping[str, Any], status: Mapping[str, Any], route: RouteRef) -> bool:
    if owner.kind is FollowUpKind.APPLICATION:
        resources = status.get("resources")
        listed = map(kind.mapping, resources if isinstance(resources, list) else ())
        identity = (route.kind, route.namespace, route.name)
        return any((one.get("kind"), one.get("namespace"), one.get("name")) == identity for one in listed)
    entries = kind.mapping(status.get("inventory")).get("entries")
    if not isinstance(entries, list):
        # Older helm-controllers have no inventory. Then the release must at least be in the namespace of the route.
        namespace = kind.text(spec.get("targetNamespace")) or owner.namespace
        return owner.kind is FollowUpKind.HELM_RELEASE and namespace == route.namespace
    # An id is NAMESPACE_NAME_GROUP_KIND. Names contain no underscore.
    ids = (kind.text(kind.mapping(entry).get("id")).split("_") for entry in entries)
    return any([one[:2], one[-1]] == [[route.namespace, route.name], route.kind] for one in ids)


def _read_suspension(owner: GitOpsOwner, annotation: str | None) -> Suspension | None:
    """An invalid annotation counts as absent, because other people can write it too."""
    fields = names.SUSPENSION.upgrade(_decode(annotation or "null"))
    holders = fields.get("holders") if isinstance(fields, dict) else None
    if not isinstance(fields, dict) or not isinstance(holders, list):
        return None
    # Pullback only suspends an Application if self-healing is on.
    original = fields.get("original") if owner.kind is not FollowUpKind.APPLICATION else True
    return Suspension(json.dumps(original if isinstance(original, bool) else None), tuple(map(str, holders)))


def _decode(value: str) -> Any:
    try:
        return json_reader.loads(value)
    except ValueError:
        return None
