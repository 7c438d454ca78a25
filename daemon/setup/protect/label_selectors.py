"""Label selectors of Kubernetes."""

from collections.abc import Mapping
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.util.parsing.lenient import at, sequence, string_map

NAMESPACE_NAME = "kubernetes.io/metadata.name"


def selects(selector: Any, labels: Mapping[str, str]) -> bool:
    """Whether a label selector selects these labels. An empty selector selects everything."""
    for one in sequence(at(selector, "matchExpressions")):
        has_values = one["operator"] in {"In", "NotIn"}
        is_present = labels.get(one["key"]) in sequence(one.get("values")) if has_values else one["key"] in labels
        if is_present != (one["operator"] in {"In", "Exists"}):
            return False
    return string_map(at(selector, "matchLabels")).items() <= labels.items()


def satisfy(selector: Mapping[str, Any]) -> dict[str, str]:
    """Builds a set of labels that the label selector selects."""
    required = [one for one in sequence(selector.get("matchExpressions")) if one["operator"] in {"In", "Exists"}]
    chosen = {one["key"]: (one.get("values") or ["pullback"])[0] for one in required}
    return chosen | string_map(selector.get("matchLabels"))


async def read_namespace(client: KubernetesClient, name: str) -> dict[str, str]:
    """Reads the labels of a namespace. Raises ``ExternalError``."""
    document = await client.get_path(f"/api/v1/namespaces/{name}")
    return {**string_map(at(document, "metadata", "labels")), NAMESPACE_NAME: name}
