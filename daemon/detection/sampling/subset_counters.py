"""Tells the versions behind one Service apart in the counters of Istio's gateways. Pure.

The series name no subset. They name the workload and the revision of the pod that the gateway has chosen.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from daemon.detection.policy.pods.baseline import scale_counters
from daemon.model.canary import Canary, Workload
from daemon.model.measurements import RequestCounters
from daemon.model.route import Route, Service, used_backends
from daemon.model.weights import FULL_PERCENT
from daemon.monitoring.request_metrics.description import is_rollout

CANARY, STABLE, NO_POD = range(3)
"""The indexes for who got a request. ``NO_POD`` means that its subset had no healthy pod."""
_REVISION_LABELS = ("service.istio.io/canonical-revision", "app.kubernetes.io/version", "version")
_WORKLOAD_LABEL = "service.istio.io/workload-name"


class Subsets(NamedTuple):
    """What tells the versions behind the same Services apart. ``canary`` and ``stable`` are workloads. If they are
    equal, the canary's ``revision`` decides."""

    services: frozenset[Service]
    canary: str
    stable: str
    revision: str
    has_others: bool
    """Whether routes lead to further subsets, which can lack pods too."""

    def sort(self, keys: Iterable[Service]) -> list[set[Service]]:
        """The keys SERVICE/WORKLOAD/REVISION, by who got their requests."""
        found: list[set[Service]] = [set(), set(), set()]
        for namespace, name in keys:
            service, slash, pods = name.partition("/")
            if not slash or (namespace, service) not in self.services:
                continue
            workload, _, revision = pods.partition("/")
            if workload == self.canary and (workload != self.stable or revision == self.revision):
                found[CANARY].add((namespace, name))
            elif workload == self.stable:
                found[STABLE].add((namespace, name))
            elif not workload and not self.has_others:
                found[NO_POD].add((namespace, name))
        return found


def find_subsets(canary: Canary, workloads: Sequence[Workload | None], routes: Iterable[Route]) -> Subsets | None:
    """Returns the subsets of a canary, or None without subsets or if a workload is unknown. ``workloads`` are those of
    canary and stable."""
    backends = canary.backends
    names = (canary.ref.name,) * 2 if is_rollout(canary) else (canary.workload, canary.stable_workload)
    if not backends.mixed_services or not all(names):
        return None
    labels: list[Mapping[str, str]] = [one.labels if one is not None else {} for one in workloads]
    new, old = (one.get(_WORKLOAD_LABEL, name) for one, name in zip(labels, names, strict=True))
    of_pods = {**labels[CANARY], **{name: value for name, value in canary.added_pod_labels if value}}
    revision = next(filter(None, map(of_pods.get, _REVISION_LABELS)), "latest")
    known = backends.canary | backends.stable
    services = frozenset(one.key for one in known)
    used = used_backends(route.rules[index] for route in routes for index in route.find_rules(services))
    has_others = any(one.subset and one.key in services and one not in known for one in used)
    return Subsets(services, canary=new, stable=old, revision=revision, has_others=has_others)


def find_podless(sent: Sequence[RequestCounters], earlier: int | None) -> int | None:
    """The version for which one gateway has no healthy pod: it alone gets nothing, while requests find no pod.
    ``NO_POD`` if that holds for both versions.

    ``sent`` is one interval, by who got the requests. ``earlier`` is the result for the interval before.
    """
    silent = [side for side in (CANARY, STABLE) if not sent[side].requests]
    if not sent[NO_POD].requests:
        return earlier if earlier in silent else None
    if not silent:
        return None
    return silent[0] if len(silent) == 1 else NO_POD


def divide_by_weight(lost: RequestCounters, weight: float) -> tuple[RequestCounters, RequestCounters]:
    """The parts of canary and stable, in whole requests. If no request finds a pod, each version loses its share."""
    share = round(lost.requests * weight / FULL_PERCENT) / lost.requests
    return scale_counters(lost, share, ()), scale_counters(lost, 1 - share, ())
