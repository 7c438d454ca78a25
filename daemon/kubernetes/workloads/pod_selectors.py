"""Keeps the labels by which routes find the stable pods, when a command replaces their pod template.

With another label, a subset such as ``version: v4`` would select no pod, and all requests would fail.
"""

import dataclasses
from collections.abc import Collection, Mapping

from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import Canary
from daemon.model.resources import SERVICES
from daemon.model.revision import PodTemplate
from daemon.model.route import Service
from daemon.model.version import template_hash
from daemon.util import errors
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import mapping, sequence, string_map


async def read_service_selectors(client: KubernetesClient, namespace: str) -> dict[Service, dict[str, str]] | None:
    """Reads the selector of each Service in a namespace. Returns None without the permission to list Services."""
    try:
        services, _ = await client.list(SERVICES, namespace)
    except errors.Rejected:
        return None
    return {
        (namespace, one["metadata"]["name"]): string_map(mapping(one.get("spec")).get("selector")) for one in services
    }


async def read_selected_labels(client: KubernetesClient, canary: Canary, *documents: Json) -> frozenset[str]:
    """The names of the labels by which subsets, Services and these Deployments select the pods of the Deployments.

    If the Services are unknown, all labels count.
    """
    selectors = await read_service_selectors(client, canary.workload_namespace)
    names = set(canary.subset_label_names)
    for document in documents:
        labels = read_labels(document["spec"]["template"])
        own = mapping(document["spec"].get("selector"))
        names.update(mapping(own.get("matchLabels")), (one["key"] for one in sequence(own.get("matchExpressions"))))
        for selector in [labels] if selectors is None else selectors.values():
            names.update(selector if selector.items() <= labels.items() else ())
    return frozenset(names)


def read_labels(template: Json) -> dict[str, str]:
    return string_map(mapping(template.get("metadata")).get("labels"))


def keep_selected(labels: Mapping[str, str], current: Json, selected: Collection[str]) -> dict[str, str]:
    """Returns ``labels`` with the ``selected`` ones as in the ``current`` template. One that it lacks is left out."""
    kept = {name: value for name, value in read_labels(current).items() if name in selected}
    return {name: value for name, value in labels.items() if name not in selected} | kept


def adapt_template(earlier: PodTemplate, current: Json, selected: Collection[str]) -> PodTemplate:
    labels = keep_selected(read_labels(earlier.document), current, selected)
    document = {**earlier.document, "metadata": {**mapping(earlier.document.get("metadata")), "labels": labels}}
    return dataclasses.replace(earlier, document=document, template_hash=template_hash(document))
