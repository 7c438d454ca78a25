"""Examines whether Argo CD or Flux undoes what Pullback and the controllers write, or ignores what Git states."""

import asyncio
from collections.abc import Callable, Iterable, Iterator, Sequence

from daemon.cluster.store import Store
from daemon.kubernetes.gitops import ignore_rules
from daemon.kubernetes.gitops.field_owners import FieldOwners, find_weight_fields
from daemon.kubernetes.gitops.objects import ARGOCD_CONFIG, RESOURCES
from daemon.model import git_changes
from daemon.model.canary import Canary, CanaryRef
from daemon.model.field_owner import FieldOwner, Undo
from daemon.model.resources import ROLLOUTS
from daemon.model.rollback_status import FollowUpKind
from daemon.model.route import Route
from daemon.rollback.policy import drift
from daemon.setup.doctor import examination
from daemon.setup.doctor.canaries import DocumentStore
from daemon.setup.doctor.documents import Document
from daemon.setup.doctor.examination import Finding
from daemon.traffic.controllers.kinds import controller_of
from daemon.util.parsing.lenient import mapping

_AT_ONCE = 8
"""The number of canaries whose owners are read at the same time."""


async def examine_cluster(
    store: Store, canaries: Iterable[Canary], owners: FieldOwners, suspends: Callable[[Iterable[CanaryRef]], bool]
) -> list[Finding]:
    """Examines the GitOps owners of the weights, replicas, pause and selectors of each canary.

    ``suspends`` says whether a rollback of a canary suspends its GitOps object.
    """
    slots = asyncio.Semaphore(_AT_ONCE)

    async def examine(canary: Canary) -> list[Finding]:
        async with slots:
            weights = await owners.of_weights(canary, store.own_routes(canary))
            replicas = await owners.of_replicas(canary)
            pause = await owners.of_pause(canary)
            selectors = await owners.of_selectors(canary)
        found = [_examine_weight(canary, route, owner, is_suspended=suspends(canary.names)) for route, owner in weights]
        found += (_examine_selector(canary, one) for one in selectors)
        return list(filter(None, (*found, _examine_replicas(canary, replicas), _examine_pause(pause))))

    return [*found for found in await asyncio.gather(*map(examine, canaries))]


def examine_files(store: DocumentStore, documents: Sequence[Document]) -> Iterator[Finding]:
    """Reports GitOps objects that ignore the weights which people set in Git.

    Files do not show who deploys a route, so an ignore rule that matches the route counts as evidence.
    """
    shared = [one.data for one in documents if (one.kind, one.name) == ("ConfigMap", ARGOCD_CONFIG)]
    for document in documents:
        kind = "Application" if document.kind == "ApplicationSet" else document.kind
        if kind not in {resource.kind for resource in RESOURCES.values()}:
            continue
        owner_kind = FollowUpKind(kind)
        spec = mapping(document.data.get("spec"))
        if document.kind == "ApplicationSet":
            spec = mapping(mapping(spec.get("template")).get("spec"))
        if not ignore_rules.keeps_ignored_fields(owner_kind, spec):
            continue

        for canary in filter(_has_weight_in_git, store.store.canaries()):
            for route in store.store.own_routes(canary):
                data = store.routes[route.ref].data
                fields = find_weight_fields(route, canary)
                rules = ignore_rules.add_shared_rules(spec, shared[0], data) if shared else spec
                if any(ignore_rules.is_ignored(owner_kind, rules, data, one) for one in fields):
                    yield _report_ignored_weight(document.locate("spec"), f"{document.kind} {document.name}", route)


def _has_weight_in_git(canary: Canary) -> bool:
    return canary.is_by_pipeline


def _report_ignored_weight(where: str, owner: str, route: Route) -> Finding:
    return examination.fail(
        id="gitops/ignored-weight",
        where=where,
        observed=f"{owner} ignores the weights of {route.ref}: a commit of weight 0 changes nothing, "
        "and a commit that removes "
        "the canary leaves its share of the requests without pods",
        expected="no ignore rule for weights that people set in Git",
        fix="commit the weights that the cluster has now; "
        "then remove the rules that make it ignore the weights and the "
        "canary's replicas; for Argo CD, they can also be in the ConfigMap argocd-cm",
    )


def _examine_weight(canary: Canary, route: Route, owner: FieldOwner, *, is_suspended: bool) -> Finding | None:
    where = f"cluster {route.ref}"
    if owner.undo is Undo.UNKNOWN:
        fix = "run doctor with the files of the route and of this object, or as a user who may read it"
        return examination.not_checked("gitops/owner", where, owner.describe("a change of the weights"), fix)

    if _has_weight_in_git(canary):
        if owner.undo is Undo.NEVER:
            return _report_ignored_weight(where, str(owner.owner), route)
        if owner.undoes and not is_suspended:
            return examination.warn(
                id="gitops/weight",
                where=where,
                observed=f"{owner.describe('a rollback')}: until you commit the weight 0, "
                "the failed version keeps its pods, "
                "and gets requests for a moment after each sync",
                expected="a rollback that lasts without a commit",
                fix="set follow_ups.gitops: suspend, or commit the weight 0 and replicas: 0 after each rollback",
            )
        return examination.ok("gitops/weight", where, f"{owner.owner} deploys the weights in Git")

    writer = canary.controller if canary.has_controller else "the stage driver"
    if owner.is_left_alone:
        return examination.ok("gitops/weight", where, f"{owner.owner} leaves the weights to {writer}")
    return examination.warn(
        id="gitops/undone-weight",
        where=where,
        observed=owner.describe(f"each weight that {writer} sets"),
        expected=f"only {writer} sets the weights",
        fix=_describe_rule(canary, owner, route.api_version.rpartition("/")[0], find_weight_fields(route, canary)),
    )


def _examine_replicas(canary: Canary, owner: FieldOwner | None) -> Finding | None:
    """Reports a GitOps owner that undoes a scale-down of the canary. If the weight is in Git, the replicas belong there
    too, and there is no finding."""
    if owner is None or not owner.undoes or _has_weight_in_git(canary):
        return None
    writer = canary.controller if canary.has_controller else "Pullback"
    return examination.warn(
        id="gitops/undone-replicas",
        where=f"cluster {owner.target} spec.replicas",
        observed=owner.describe(f"each scale-down of the canary by {writer}")
        + ", so pods that cause an outage come back",
        expected="a failed version has no pods",
        fix=_describe_rule(canary, owner, "apps", (owner.pointer,)),
    )


def _examine_selector(canary: Canary, owner: FieldOwner) -> Finding | None:
    if not owner.undoes:
        return None
    return examination.warn(
        id="gitops/undone-selector",
        where=f"cluster {owner.target} spec.selector",
        observed=owner.describe("the selector that Argo Rollouts sets"),
        expected="the Service selects the pods of one version",
        fix=_describe_rule(canary, owner, "", (owner.pointer,)),
    )


def _examine_pause(owner: FieldOwner | None) -> Finding | None:
    if owner is None or owner.undo is Undo.NEVER:
        return None
    return examination.warn(
        id="gitops/undone-pause",
        where=f"cluster {owner.target} spec.paused",
        observed=owner.describe("the pause of a warning or a person"),
        expected="Git does not state spec.paused",
        fix=git_changes.plan_pause(owner).advice,
    )


def _describe_rule(canary: Canary, owner: FieldOwner, group: str, fields: tuple[str, ...]) -> str:
    """Says which ignore rule to add, and where. A rule that is only added in the cluster does not last if another
    object defines the owner."""
    place = f"{owner.owner}"
    if owner.defined_by.startswith("ApplicationSet"):
        place = f"spec.template of {owner.defined_by}"
    elif owner.defined_by:
        place = f"the manifest of {owner.owner} that {owner.defined_by} deploys"
    has_rollout = controller_of(canary).traits.resource == ROLLOUTS
    return (
        f"in {place}, {drift.describe_ignore_rule(owner.owner, owner.target, group, fields, has_rollout=has_rollout)}"
    )
