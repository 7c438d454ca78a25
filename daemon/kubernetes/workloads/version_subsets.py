"""Lets the stable pods change their version label, although a subset of Istio selects them by it.

If they kept the old label, the next deployment would move the subset to a label that no ready pod has. So the subset
gets the selector of the stable Deployment first. It then has the old and the new pods, and the next deployment finds
pods with the new label.
"""

import dataclasses
from collections.abc import Collection, Iterator, Mapping

from daemon.kubernetes import access_review
from daemon.kubernetes.adapter import release_own_fields
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.gitops.objects import find_field_owner
from daemon.kubernetes.workloads import pod_selectors
from daemon.model.canary import Canary, CanaryRef
from daemon.model.resources import DEPLOYMENTS, DESTINATION_RULES_V1, DESTINATION_RULES_V1BETA1, SERVICES, Resource
from daemon.model.route import PatchOperation, Service
from daemon.traffic.ownership import USER
from daemon.traffic.routing.backends import is_canary_name
from daemon.traffic.routing.kinds.istio import read_subsets
from daemon.util import errors
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import mapping, sequence, string_map

_RESOURCES = (DESTINATION_RULES_V1, DESTINATION_RULES_V1BETA1)


@dataclasses.dataclass(frozen=True, slots=True)
class _Pods:
    """The pods of one Deployment."""

    labels: Mapping[str, str]
    selector: Mapping[str, str]


def find_version_labels(canary: Canary) -> frozenset[str]:
    """The version labels by which subsets select pods."""
    return frozenset(name for name in canary.subset_label_names if name.endswith("version"))


async def free_version_labels(client: KubernetesClient, canary: Canary, cluster_domain: str) -> Canary:
    """Changes the subsets so that they select the stable pods without their version labels.

    Returns the canary without the labels that were freed. The labels stay if another object depends on them, or if the
    subsets cannot be changed for good. Raises PullbackError before the first write if a permission is missing.
    """
    if canary.has_controller or not canary.stable_workload or not find_version_labels(canary):
        return canary
    await access_review.require(client, "list", SERVICES, canary.workload_namespace)
    freed = await _change_subsets(client, canary, cluster_domain)
    return dataclasses.replace(canary, subset_label_names=canary.subset_label_names - freed)


async def _change_subsets(client: KubernetesClient, canary: Canary, cluster_domain: str) -> frozenset[str]:
    namespace = canary.workload_namespace
    listed, _ = await client.list(DEPLOYMENTS, namespace)
    documents = {one["metadata"]["name"]: one for one in listed}
    if canary.stable_workload not in documents:
        return frozenset()

    without_subsets = dataclasses.replace(canary, subset_label_names=frozenset())
    fixed = await pod_selectors.read_selected_labels(client, without_subsets, documents[canary.stable_workload])
    names = find_version_labels(canary) - fixed
    pods = {name: _read_pods(one) for name, one in documents.items()}
    stable = pods.pop(canary.stable_workload)
    if not names or any(stable.selector.items() <= one.labels.items() for one in pods.values()):
        return frozenset()

    selectors = await pod_selectors.read_service_selectors(client, namespace) or {}
    services = {key for key, one in selectors.items() if one and one.items() <= stable.labels.items()}
    services |= canary.services | {backend.key for backend in canary.backends.stable}
    resource, rules = await _list_rules(client, namespace, services, cluster_domain)
    subsets = {one.subset for one in canary.backends.canary}
    patches = [
        (
            one,
            tuple(
                _plan_patch(
                    rule=one, names=names, stable=stable, canary=pods.get(canary.workload), canary_subsets=subsets
                )
            ),
        )
        for one in rules
    ]

    for rule, operations in patches:
        owner = await find_field_owner(client, rule, "/spec/subsets") if operations else None
        if owner is not None and owner.may_undo:
            return frozenset()
    for name in (rule["metadata"]["name"] for rule, operations in patches if operations):
        await access_review.require(client, verb="patch", resource=resource, namespace=namespace, name=name)

    for rule, operations in patches:
        if operations:
            ref = CanaryRef(namespace, rule["metadata"]["name"])
            written = await client.patch(
                actor=USER, resource=resource, namespace=namespace, name=ref.name, operations=operations
            )
            await release_own_fields(client, actor=USER, resource=resource, ref=ref, document=written)
    return names if rules else frozenset()


def _read_pods(deployment: Json) -> _Pods:
    selector = string_map(mapping(deployment["spec"].get("selector")).get("matchLabels"))
    return _Pods(pod_selectors.read_labels(deployment["spec"]["template"]), selector)


async def _list_rules(
    client: KubernetesClient, namespace: str, services: Collection[Service], cluster_domain: str
) -> tuple[Resource, list[Json]]:
    """The DestinationRules that have subsets of these Services."""
    for resource in _RESOURCES:
        try:
            rules, _ = await client.list(resource, namespace)
        except errors.NotFound:
            continue
        read = ((one, read_subsets(one, cluster_domain)) for one in rules)
        return resource, [one for one, subsets in read if subsets is not None and subsets.service in services]
    return _RESOURCES[0], []


def _plan_patch(
    rule: Json, names: frozenset[str], stable: _Pods, canary: _Pods | None, canary_subsets: Collection[str]
) -> Iterator[PatchOperation]:
    """Plans the patch by which the stable subset selects by the Deployment's selector instead of the labels ``names``.

    The canary's subset gets a selector too, because the stable pods can get its version label.
    """
    for index, subset in enumerate(sequence(rule["spec"].get("subsets"))):
        labels = wanted = string_map(mapping(subset).get("labels"))
        if names.isdisjoint(labels):
            continue
        is_canary = is_canary_name(subset["name"]) or subset["name"] in canary_subsets
        if labels.items() <= stable.labels.items() and not is_canary:
            wanted = {name: value for name, value in labels.items() if name not in names} | dict(stable.selector)
        elif canary is not None and labels.items() <= canary.labels.items():
            wanted = labels | dict(canary.selector)
        if wanted != labels:
            yield PatchOperation("test", f"/spec/subsets/{index}/labels", labels)
            yield PatchOperation("replace", f"/spec/subsets/{index}/labels", wanted)
