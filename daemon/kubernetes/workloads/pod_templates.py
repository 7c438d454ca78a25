"""Reads the earlier pod templates of a workload from its ReplicaSets."""

import copy
from collections.abc import Mapping
from typing import Any

from daemon.kubernetes.argo_rollouts.rollout import POD_HASH, REVISION_NUMBER
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.object_parser import object_parser, parse_readable
from daemon.kubernetes.workloads import deployments
from daemon.model.canary import Workload
from daemon.model.resources import REPLICA_SETS
from daemon.model.revision import PodTemplate
from daemon.util.parsing import formats, json_reader
from daemon.util.parsing.lenient import mapping, sequence, text

_REVISION_ANNOTATIONS = (deployments.REVISION_NUMBER, REVISION_NUMBER)

_CONTROLLER_LABELS = frozenset({"pod-template-hash", POD_HASH})
"""Labels that a controller adds to the pod template of a ReplicaSet."""

_EPHEMERAL_METADATA = "rollout.argoproj.io/ephemeral-metadata"
"""The annotation with the labels and annotations that Argo Rollouts has added for the pods' role, such as stable, as
JSON."""


async def list_templates(client: KubernetesClient, namespace: str, owner_uid: str) -> tuple[PodTemplate, ...]:
    """The pod templates of the ReplicaSets that this Deployment or Rollout owns, oldest first."""
    replica_sets, _ = await client.list(REPLICA_SETS, namespace)
    owned = [
        replica_set
        for replica_set in replica_sets
        if any(
            owner.get("controller") and owner.get("uid") == owner_uid
            for owner in sequence(replica_set["metadata"].get("ownerReferences"))
        )
    ]
    return tuple(sorted(parse_readable(_read_template, owned), key=lambda template: template.number))


@object_parser("ReplicaSet")
def _read_template(replica_set: Mapping[str, Any]) -> PodTemplate:
    metadata = replica_set["metadata"]
    template = copy.deepcopy(replica_set["spec"]["template"])

    labels = template.get("metadata", {}).get("labels") or {}
    revision = labels.get(POD_HASH, "")
    for label in _CONTROLLER_LABELS & labels.keys():
        del labels[label]
    annotations = mapping(metadata.get("annotations"))
    if revision:
        _remove_role_metadata(template, text(annotations.get(_EPHEMERAL_METADATA)))
        _remove_anti_affinity(template["spec"])

    number = next((annotations[name] for name in _REVISION_ANNOTATIONS if annotations.get(name)), "0")
    workload: Workload = deployments.read_deployment({"metadata": metadata, "spec": {"template": template}})
    return PodTemplate(
        replica_set=metadata["name"],
        number=int(number) if formats.is_digits(number) else 0,
        template_hash=workload.template_hash,
        images=workload.all_images,
        document=template,
        revision=revision,
        content_hash=workload.content_hash,
        created_at=formats.parse_time(metadata.get("creationTimestamp")),
        earlier_numbers=_read_earlier_numbers(annotations),
        has_pods=bool(replica_set["spec"].get("replicas")),
    )


def _read_earlier_numbers(annotations: Mapping[str, Any]) -> tuple[int, ...]:
    listed = ",".join(text(annotations.get(f"{name}-history")) for name in _REVISION_ANNOTATIONS)
    return tuple(int(number) for number in listed.split(",") if formats.is_digits(number))


def _remove_role_metadata(template: dict[str, Any], added: str) -> None:
    metadata = template["metadata"]
    for field, values in mapping(json_reader.loads(added or "{}")).items():
        metadata[field] = {name: one for name, one in mapping(metadata.get(field)).items() if name not in values}
        _remove_if_empty(metadata, field)


def _remove_anti_affinity(pod_spec: dict[str, Any]) -> None:
    """Removes the rule by which Argo Rollouts keeps the pods away from those of the stable version of that time."""

    def is_injected(term: Mapping[str, Any]) -> bool:
        expressions = mapping(term.get("podAffinityTerm", term).get("labelSelector")).get("matchExpressions")
        return any(one.get("key") == POD_HASH for one in sequence(expressions))

    rules = mapping(pod_spec.get("affinity")).get("podAntiAffinity")
    if not rules:
        return
    for field in tuple(rules):
        rules[field] = [term for term in rules[field] if not is_injected(term)]
        _remove_if_empty(rules, field)
    _remove_if_empty(pod_spec["affinity"], "podAntiAffinity")
    _remove_if_empty(pod_spec, "affinity")


def _remove_if_empty(parent: dict[str, Any], field: str) -> None:
    if not parent[field]:
        del parent[field]
