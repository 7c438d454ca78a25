"""Finds the releases that an alert without a match can be about. Their owners learn of it.

1. An alert that names workloads or Services of the cluster concerns only the releases whose pods these can be.
2. Any other alert concerns all releases in its namespace. Another team's namespace is not their concern (invariant 11).
3. A gateway's namespace, or one without workloads, can be a mistake in the labels. Such an alert concerns all releases.
"""

import heapq
from collections.abc import Collection, Iterator, Mapping

from daemon.cluster.cache import ClusterCache
from daemon.cluster.correlation import missed_alerts
from daemon.cluster.correlation.alert_labels import Kind, Reference
from daemon.cluster.correlation.canary_index import CanaryIndex, CorrelationResult
from daemon.model.canary import CanaryRef

_OBJECT_KINDS = frozenset({Kind.CANARY, Kind.WORKLOAD, Kind.POD, Kind.SERVICE, Kind.APPLICATION})
_UNWATCHED_WORKLOADS = frozenset({"daemonset", "statefulset"})
"""Labels that name a workload which the cache does not have. It can run only a canary whose pods are unknown."""

type _Selector = Mapping[str, str]


def find(cache: ClusterCache, index: CanaryIndex, match: CorrelationResult) -> tuple[CanaryRef, ...]:
    namespace = match.namespace
    active = index.active()
    if match.candidates:
        return tuple(ref for ref in match.candidates if ref in active)[: missed_alerts.MAX_CANDIDATES]
    found = index.active(namespace)
    if not found and (index.reader.is_infrastructure(namespace) or not cache.workloads(namespace)):
        found = active
    named = [*_list_named_pods(cache, index, name) for name in match.names if found]
    if named or match.named_canaries:
        found = [ref for ref in found if ref in match.named_canaries or _can_have(cache, ref, named)]
    return tuple(heapq.nsmallest(missed_alerts.MAX_CANDIDATES, found))


def _list_named_pods(cache: ClusterCache, index: CanaryIndex, name: Reference) -> Iterator[tuple[str, _Selector]]:
    """The namespace and the labels of the pods of each object that has this name.

    The name of a gateway or an exporter says nothing about the pods whose requests it counts.
    """
    if name.kind not in _OBJECT_KINDS:
        return
    for namespace in [name.namespace] if name.namespace else cache.list_namespaces():
        if index.reader.is_infrastructure(namespace):
            continue
        if name.label in _UNWATCHED_WORKLOADS:
            yield namespace, {}
        if (workload := cache.workloads(namespace).get(name.name)) is not None:
            yield namespace, workload.labels
        if (service := cache.services(namespace).get(name.name)) is not None:
            yield namespace, service.selector


def _can_have(cache: ClusterCache, ref: CanaryRef, named: Collection[tuple[str, _Selector]]) -> bool:
    """Whether the pods of either version of a canary can be among the named ones, as behind a further Service for
    metrics."""
    canary = cache.canary(ref)
    if canary is None:
        return False
    selectors = [selector for namespace, selector in named if namespace == canary.workload_namespace]
    workload = cache.workload(canary)
    if workload is None:
        return bool(selectors)  # any Deployment of its namespace can be that of the canary
    versions = filter(None, (workload, cache.stable_workload(canary)))
    return any(selector and selector.items() <= one.labels.items() for one in versions for selector in selectors)
