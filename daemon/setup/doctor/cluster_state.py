"""Examines the cluster: permissions, installed resources, and unreadable objects."""

import asyncio
import dataclasses
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, override

from daemon.app.cluster_view import ClusterView, build_cluster_view, load_objects
from daemon.app.dependencies import Dependencies
from daemon.app.downtime import read_downtime
from daemon.kubernetes.access_review import is_allowed
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.listing import Lister, gather
from daemon.kubernetes.records import revision_lists
from daemon.kubernetes.transport.connection import POD_NAMESPACE_FILE, read_own_namespace
from daemon.model.gate import OnAlert
from daemon.model.resources import (
    CANARIES,
    CANARY_REVISIONS,
    DEPLOYMENTS,
    DESTINATION_RULES_V1,
    DESTINATION_RULES_V1BETA1,
    FREEZES,
    ROLLBACKS,
    ROLLOUTS,
    SCALED_OBJECTS,
    SERVICES,
    Resource,
)
from daemon.model.steps import Fallback
from daemon.settings import Settings
from daemon.setup.doctor import mutual_tls
from daemon.setup.doctor import protection as _protection
from daemon.setup.doctor.documents import Document
from daemon.setup.doctor.examination import Finding, fail, not_checked, ok, warn
from daemon.traffic.ownership import USER
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util import errors

# -- permissions

_REVIEW_CONCURRENCY = 16
RUN_IN_POD = "kubectl -n pullback exec deployment/pullback -- pullback doctor"
RUN_AS_ADMINISTRATOR = "run this command as an administrator"


@dataclasses.dataclass(frozen=True, slots=True)
class Permission:
    """Verbs that the daemon needs on a resource. ``resource`` can have a subresource, such as ``deployments/scale``."""

    group: str
    resource: str
    verbs: tuple[str, ...]
    purpose: str
    name: str = ""

    @override
    def __str__(self) -> str:
        return f"{self.resource}.{self.group}".rstrip(".")

    @property
    def resource_name(self) -> str:
        """The resource and its group without the subresource, for example ``deployments.apps``."""
        return f"{self.resource.partition('/')[0]}.{self.group}".rstrip(".")


_READ = ("get", "list", "watch")
_ROUTE_PERMISSIONS = tuple(
    Permission(resource.group, resource.plural, (*_READ, "patch"), "weights of routes")
    for kind in ROUTE_KINDS.values()
    for resource in kind.resources[:1]
)
_PERMISSIONS = (
    Permission("flagger.app", "canaries", (*_READ, "patch"), "canaries, and pauses by alerts"),
    Permission("flagger.app", "canaries/status", ("patch",), "rollbacks that no webhook brings to Flagger"),
    *_ROUTE_PERMISSIONS,
    Permission("networking.istio.io", "destinationrules", _READ, "versions of subsets"),
    Permission("gateway.networking.k8s.io", "referencegrants", _READ, "consent of other namespaces"),
    Permission("argoproj.io", "rollouts", (*_READ, "patch"), "canaries, and pauses by alerts"),
    Permission("argoproj.io", "rollouts/status", ("patch",), "aborts"),
    Permission("apps", "replicasets", ("list", "watch"), "ready pods of each version of a Rollout"),
    Permission("apps", "deployments", _READ, "versions and ready pods"),
    Permission("apps", "deployments/scale", ("patch",), "cleanup"),
    Permission("apps", "replicasets/scale", ("patch",), "pods of a Rollout without a router or in an outage"),
    Permission("pullback.dev", "rollbacks", (*_READ, "create", "delete"), "rollbacks"),
    Permission("pullback.dev", "rollbacks/status", ("patch",), "rollbacks"),
    Permission("pullback.dev", "canaryrevisions", (*_READ, "create", "patch", "delete"), "soak times and gates"),
    Permission("pullback.dev", "canaryrevisions/status", ("patch",), "soak times and gates"),
    Permission("pullback.dev", "freezes", (*_READ, "create", "patch", "delete"), "freezes"),
    Permission("autoscaling", "horizontalpodautoscalers", ("list", "patch"), "cleanup"),
    Permission("", "services", ("list", "watch"), "ports and selectors of Services"),
    Permission("keda.sh", "scaledobjects", ("list", "patch"), "cleanup"),
    Permission("", "pods", ("list",), "evidence and detection"),
    Permission("", "pods/log", ("get",), "evidence"),
    Permission("", "configmaps", ("get", "create"), "evidence"),
    Permission("", "events", ("list", "create"), "evidence, and the events in kubectl describe"),
)
_REQUIRED_GROUPS = frozenset({"", "apps", "autoscaling", "batch", "pullback.dev"})
"""The API groups whose permissions are always necessary. Other groups count only if their resources are installed."""
_JOB_PERMISSION = Permission("batch", "jobs", ("get", "create"), "checks of kind job")
_FALLBACK_PERMISSION = Permission("", "services", ("get", "list", "watch", "patch"), "rollback.fallback")
_REVERT_PERMISSIONS = (Permission("apps", "deployments", (*_READ, "patch"), "promotion.on_alert: revert"),)
_GATEWAY_PERMISSION = Permission("", "pods", ("list",), "detection.gateways: request metrics")
_HELM_PERMISSION = Permission("", "secrets", ("get", "list", "create", "patch"), "follow_ups.helm: Helm releases")
_FLUX_RESOURCES = {"kustomize.toolkit.fluxcd.io": "kustomizations", "helm.toolkit.fluxcd.io": "helmreleases"}
_GITOPS_PURPOSE = "follow_ups.gitops: suspend"


def list_permissions(settings: Settings) -> tuple[Permission, ...]:
    """The permissions that the daemon needs in the namespaces with canaries. A test compares them with the chart."""
    has_jobs = any(check.get("kind") == "job" for check in settings.gates.checks.values())
    has_fallback = settings.rollback.fallback is not Fallback.NONE
    has_reverts = any(profile.promotion.on_alert is OnAlert.REVERT for profile in settings.profiles.values())
    return (
        *_PERMISSIONS,
        *((_JOB_PERMISSION,) if has_jobs else ()),
        *((_FALLBACK_PERMISSION,) if has_fallback else ()),
        *(_REVERT_PERMISSIONS if has_reverts else ()),
    )


def list_namespaced_permissions(settings: Settings, documents: Sequence[Document] = ()) -> list[tuple[Permission, str]]:
    """The permissions that the daemon needs in other namespaces, each with its namespace.

    They are for its Lease, Helm releases, gateways, and the GitOps owners of the routes.
    """
    lease_namespace = settings.lease.namespace or read_own_namespace()
    group = "coordination.k8s.io"
    purpose = "leader election"
    helm_namespaces = {release.namespace for release in settings.follow_ups.helm_values.values()}
    gateway_namespaces = {gateway.namespace for gateway in settings.detection.used_gateways}
    gitops = settings.follow_ups.gitops
    suspends = "suspend" in ({gitops} if isinstance(gitops, str) else set(gitops.values()))
    return [
        (Permission(group, "leases", ("create",), purpose), lease_namespace),
        (
            Permission(group, resource="leases", verbs=("get", "update"), purpose=purpose, name=settings.lease.name),
            lease_namespace,
        ),
        *((_HELM_PERMISSION, namespace) for namespace in sorted(helm_namespaces)),
        *((_GATEWAY_PERMISSION, namespace) for namespace in sorted(gateway_namespaces)),
        *(sorted(set(_list_gitops_permissions(settings, documents)), key=str) if suspends else ()),
    ]


def _list_gitops_permissions(settings: Settings, documents: Sequence[Document]) -> Iterator[tuple[Permission, str]]:
    for document in documents:
        if document.kind not in ROUTE_KINDS:
            continue
        labels = document.labels
        annotations = document.annotations
        for group, resource in _FLUX_RESOURCES.items():
            namespace = labels.get(f"{group}/namespace")
            if namespace:
                yield Permission(group, resource, ("get", "patch"), _GITOPS_PURPOSE), str(namespace)
        instance = labels.get("argocd.argoproj.io/instance")
        if tracking_id := str(annotations.get("argocd.argoproj.io/tracking-id") or instance or ""):
            # Argo CD writes NAMESPACE_NAME for Applications outside of its own namespace.
            namespace = tracking_id.partition(":")[0].rpartition("_")[0] or settings.follow_ups.argocd_namespace
            yield Permission("argoproj.io", "applications", ("get", "patch"), _GITOPS_PURPOSE), namespace


async def examine_permissions(
    settings: Settings, client: KubernetesClient, served: Collection[str], documents: Sequence[Document]
) -> list[Finding]:
    """Asks the API server whether the caller's account has each permission that the daemon needs.

    ``served`` are the installed resources, as in ``ClusterState``.
    """
    user = await _read_user(client)
    required = [
        (one, namespace)
        for namespace in settings.kubernetes.namespaces or ("",)
        for one in list_permissions(settings)
        if one.group in _REQUIRED_GROUPS or one.resource_name in served
    ]
    required += list_namespaced_permissions(settings, documents)
    semaphore = asyncio.Semaphore(_REVIEW_CONCURRENCY)

    async def find_missing_verbs(permission: Permission, namespace: str) -> list[str]:
        async with semaphore:
            return [verb for verb in permission.verbs if not await _is_allowed(client, permission, verb, namespace)]

    # What is allowed in the whole cluster needs no question for each namespace.
    repeated = [
        permission for permission, times in Counter(permission for permission, _ in required).items() if times > 1
    ]
    answers = await gather(find_missing_verbs(permission, "") for permission in repeated)
    everywhere = {permission for permission, verbs in zip(repeated, answers, strict=True) if not verbs}
    doubtful = [(permission, namespace) for permission, namespace in required if permission not in everywhere]
    missing = await gather(find_missing_verbs(permission, namespace) for permission, namespace in doubtful)

    findings = [
        _report_missing(user, permission, namespace, verbs)
        for (permission, namespace), verbs in zip(doubtful, missing, strict=True)
        if verbs
    ]
    if not findings:
        count = sum(len(permission.verbs) for permission, _ in required)
        findings = [ok("permissions/all", f"cluster, as {user}", f"all {count} permissions that the daemon needs")]

    if not user.startswith("system:serviceaccount:"):
        findings.append(
            not_checked(
                "permissions/daemon",
                "cluster",
                f"these are the permissions of {user}, not of the daemon",
                RUN_IN_POD,
            )
        )
    return findings


def _report_missing(user: str, permission: Permission, namespace: str, verbs: list[str]) -> Finding:
    scope = f"namespace {namespace}" if namespace else "the whole cluster"
    return fail(
        id="permissions/missing",
        where=f"cluster, as {user}",
        observed=f"may not {', '.join(verbs)} {permission} in {scope}. Purpose: {permission.purpose}",
        expected=f"verbs {', '.join(permission.verbs)}",
        fix=f"a Role with apiGroups: [{permission.group!r}], resources: "
        f"[{permission.resource}], verbs: [{', '.join(permission.verbs)}], as in the chart",
    )


async def _is_allowed(client: KubernetesClient, permission: Permission, verb: str, namespace: str) -> bool:
    return await is_allowed(
        client,
        actor=USER,
        verb=verb,
        group=permission.group,
        resource=permission.resource,
        namespace=namespace,
        name=permission.name,
    )


def runs_in_pod() -> bool:
    return POD_NAMESPACE_FILE.exists()


async def _read_user(client: KubernetesClient) -> str:
    try:
        return await client.whoami() or "an unknown user"
    except errors.NotFound, errors.Rejected:
        return "an unknown user"


# -- installed resources

_SOURCE = "cluster"
_METRIC_TEMPLATES = Resource("flagger.app", "v1beta1", "metrictemplates", "MetricTemplate")
_REQUIRED_RESOURCES: Mapping[Resource, str] = {
    ROLLBACKS: "kubectl apply -f helm/pullback/crds/",
    CANARY_REVISIONS: "kubectl apply -f helm/pullback/crds/",
    FREEZES: "kubectl apply -f helm/pullback/crds/",
    DEPLOYMENTS: "use the API server of a cluster that runs workloads",
}
"""The resources without which the daemon does not work, and how to install each."""
_CONTROLLER_RESOURCES: Mapping[Resource, str] = {
    CANARIES: "canaries of Flagger (1.38 or newer)",
    ROLLOUTS: "canaries of Argo Rollouts",
}
_EXAMINED_KINDS = {
    "Canary",
    "MetricTemplate",
    "Rollout",
    "DestinationRule",
    "Deployment",
    "Service",
} | ROUTE_KINDS.keys()


@dataclasses.dataclass(frozen=True, slots=True)
class ClusterState:
    documents: tuple[Document, ...]
    findings: tuple[Finding, ...]
    served: frozenset[str]
    """The installed resources, for example ``canaries.flagger.app``."""


@dataclasses.dataclass(frozen=True, slots=True)
class _Listing:
    """The objects of one resource. ``refusal`` is set if the caller may not list them."""

    items: Sequence[Mapping[str, Any]]
    refusal: str = ""


async def read_cluster(settings: Settings, client: KubernetesClient) -> ClusterState:
    """Reads the objects that the other examinations need."""
    optional = (*_REQUIRED_RESOURCES, *_CONTROLLER_RESOURCES, _METRIC_TEMPLATES, SCALED_OBJECTS)
    versions_by_kind: dict[str, Sequence[Resource]] = {one.kind: (one,) for one in optional}
    versions_by_kind[DESTINATION_RULES_V1.kind] = (DESTINATION_RULES_V1, DESTINATION_RULES_V1BETA1)
    versions_by_kind |= {name: kind.resources for name, kind in ROUTE_KINDS.items()}

    documents: list[Document] = []
    findings: list[Finding] = []
    served: set[str] = set()
    lister = Lister(client, settings.kubernetes.namespaces)
    kinds = (*versions_by_kind.values(), (SERVICES,))
    *listings, (_, services) = await gather(_list_first_version(lister, versions) for versions in kinds)

    for (kind, versions), (version, listing) in zip(versions_by_kind.items(), listings, strict=True):
        findings.append(_examine_resource(versions[0], version, listing))
        if version is None:
            continue
        served.add(f"{versions[0].plural}.{versions[0].group}")
        if kind in _EXAMINED_KINDS:
            identity = {"apiVersion": version.api_version, "kind": kind}
            documents += [Document(_SOURCE, {**identity, **item}) for item in listing.items]
    documents += [Document(_SOURCE, {"apiVersion": "v1", "kind": SERVICES.kind, **item}) for item in services.items]
    return ClusterState(tuple(documents), tuple(findings), frozenset(served))


async def _list_first_version(lister: Lister, versions: Sequence[Resource]) -> tuple[Resource | None, _Listing]:
    """The first version that the API server serves, with its objects."""
    if versions[0] == CANARY_REVISIONS:  # only whether they can be listed matters
        version, objects, refusal = await revision_lists.stream(lister, [revision_lists.NO_CANARY.name], lambda _: None)
    else:
        version, objects, refusal = await lister.list_kind(versions)
    if refusal is not None:
        return version, _Listing((), str(refusal))
    return version, _Listing([received.document for received in objects if not received.problem])


def _examine_resource(resource: Resource, version: Resource | None, listing: _Listing) -> Finding:
    where = f"{_SOURCE} {resource.plural}.{resource.group}"
    kind = resource.kind
    if listing.refusal:
        # The API server refuses a request before it checks whether the resource exists.
        return not_checked("cluster/not-permitted", where, listing.refusal, RUN_AS_ADMINISTRATOR)
    if version is not None:
        return ok("cluster/installed", where, f"{kind} {version.version} is installed")
    if fix := _REQUIRED_RESOURCES.get(resource):
        return fail(
            id="cluster/not-installed",
            where=where,
            observed=f"{kind} {resource.version} is not installed",
            expected=resource.api_version,
            fix=fix,
        )
    canaries = _CONTROLLER_RESOURCES.get(resource)
    effect = f"there are no {canaries}" if canaries else "it is optional"
    return ok("cluster/not-installed", where, f"{kind} is not installed: {effect}")


# -- objects

_MAX_REPORTED_OBJECTS = 20


async def examine_objects(settings: Settings, client: KubernetesClient) -> list[Finding]:
    """Reads every object as the daemon does. Resources that the caller may not list are skipped."""
    view = build_cluster_view(settings, client, Dependencies())
    await load_objects(view, settings, client, is_for_report=True)
    is_running = not await read_downtime(settings, client)
    protection = _protection.examine(view.store.canaries(), Dependencies().clock.now(), is_running=is_running)
    urls = (*settings.alert_polling.alertmanager_urls, settings.gates.prometheus_url, settings.proof.prometheus_url)
    return [
        *_examine_readability(view),
        *protection,
        *_protection.examine_recipients(settings, view.store),
        *_protection.examine_webhook_calls(view.store, Dependencies().clock.now(), is_running=is_running),
        *await mutual_tls.examine(settings, client, store=view.store, canaries=list(view.store.canaries()), urls=urls),
    ]


def _examine_readability(view: ClusterView) -> list[Finding]:
    unreadable = view.unreadable.all()
    if not unreadable:
        return [ok("cluster/readable", _SOURCE, "the daemon can read every object that it watches")]

    findings = [
        warn(
            id="cluster/unreadable",
            where=f"{_SOURCE} {one.kind} {one.namespace}/{one.name}",
            observed=one.problem,
            expected="a valid object within the size limits",
            fix="correct or delete the object",
        )
        for one in unreadable[:_MAX_REPORTED_OBJECTS]
    ]

    if len(unreadable) > _MAX_REPORTED_OBJECTS:
        count = len(unreadable) - _MAX_REPORTED_OBJECTS
        findings.append(
            warn(
                id="cluster/unreadable",
                where=_SOURCE,
                observed=f"{count} more objects that the daemon cannot read",
                expected="none",
                fix="see the metric pullback_unreadable_objects",
            )
        )
    return findings
