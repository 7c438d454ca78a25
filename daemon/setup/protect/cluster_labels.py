"""Finds the labels that tell the series and alerts of this cluster from those of others."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from daemon.model.measurements import MeasuredPod
from daemon.monitoring.request_metrics.description import CLUSTER_LABELS, PLACES, Naming, escape, select_place
from daemon.setup.protect import settings
from daemon.setup.protect.changes import MissingError
from daemon.setup.protect.monitoring import Endpoint
from daemon.setup.protect.prometheus_operator import Operator
from daemon.util.parsing.lenient import at, string_map

_MAX_PODS = 10


class ClusterLabels(NamedTuple):
    """The labels that identify this cluster in alerts and in series.

    ``of_series`` is empty for the cluster's own Prometheus, which adds its labels only to what it sends.
    """

    of_alerts: Mapping[str, str]
    of_series: Mapping[str, str]


async def find(prometheus: Endpoint, operator: Operator, pods: Sequence[MeasuredPod]) -> ClusterLabels:
    """Finds the labels of this cluster, in which ``pods`` run.

    Raises ``MissingError`` if the store of metrics has several clusters, and this one is unknown.
    """
    installation = operator.installation
    configured = installation.settings.correlation.external_labels
    is_by_hand = configured != string_map(at(installation.discovered, "correlation", "external_labels"))
    config = await prometheus.read_configuration("/api/v1/status/config", "data", "yaml")
    declared = settings.read_external_labels({"global": {"external_labels": operator.spec.get("externalLabels")}})
    declared = {name: value for name, value in declared.items() if "$" not in value}  # Prometheus expands variables
    shown = settings.read_external_labels(config)

    if config and (configured if is_by_hand else declared).items() <= shown.items():
        return ClusterLabels(shown, {})
    if is_by_hand:
        return ClusterLabels(configured, configured)
    own = (
        declared
        if declared.keys() & CLUSTER_LABELS
        else declared | await _infer(prometheus, pods, declared or configured)
    )
    # A label that Prometheus does not declare is added on the way to the store, so its alerts lack it.
    return ClusterLabels(declared if "ruleSelector" in operator.spec else own, own)


async def _infer(prometheus: Endpoint, pods: Sequence[MeasuredPod], otherwise: Mapping[str, str]) -> dict[str, str]:
    """Infers the labels of this cluster from the series of its pods, or returns ``otherwise``.

    The name of a pod has a random part, so it exists in only one cluster.
    """

    async def read_clusters(series: str) -> list[dict[str, str]]:
        answer = await prometheus.read_series(f"count by ({', '.join(CLUSTER_LABELS)}) ({series})")
        return [
            found for labels, _ in answer if (found := {one: labels[one] for one in CLUSTER_LABELS if one in labels})
        ]

    places = [one for one in PLACES if one.naming is Naming.POD]
    matchers = [select_place(place, pod.namespace, escape(pod.name)) for pod in pods[:_MAX_PODS] for place in places]
    own = " or ".join(f"{metric}{{{one}}}" for one in matchers for metric in ("up", "kube_pod_info"))
    if own and len(found := await read_clusters(own)) == 1:
        return found[0]
    if not otherwise and len(await read_clusters("up")) > 1:
        raise MissingError(
            f"{prometheus} has the series of several clusters; name this one in config.correlation.external_labels"
        )
    return dict(otherwise)
