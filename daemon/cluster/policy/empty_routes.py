"""Follows a route to its Service, subset and ready pods, and finds the rules that reach none (invariant 9).

A subset or Service whose pods cannot be determined is not reported.
"""

import dataclasses
from collections.abc import Iterable, Iterator, Mapping, Sequence

from daemon.cluster.policy.discovery import application_key
from daemon.model.canary import Canary, Workload
from daemon.model.route import Backend, Role, Route, Service
from daemon.model.service import ServiceSpec
from daemon.traffic.routing.backends import is_stable_name, role_of
from daemon.traffic.routing.ports import read_port

type Labels = Mapping[str, str]
_MAX_EARLIER_TEMPLATES = 10


@dataclasses.dataclass(frozen=True, slots=True)
class Destinations:
    """What the backends of one canary can lead to."""

    canary: Canary
    routes: Sequence[Route]
    workloads: Mapping[str, Workload]
    """The Deployments of the namespace, by name."""
    subsets: Mapping[Service, Mapping[str, Labels]]
    """The pod labels of each subset, by Service. It has only Services with a known DestinationRule."""
    selectors: Mapping[Service, Labels] = frozendict()
    """The selector of each Service that was read."""


@dataclasses.dataclass(frozen=True, slots=True)
class Reach:
    """What the requests to one backend reach."""

    ready: tuple[Workload, ...]
    """The Deployments that have ready pods behind the backend."""
    doubt: str = ""
    """The condition under which the backend has further ready pods."""

    @property
    def is_empty(self) -> bool:
        """Whether it is certain that the requests fail."""
        return not self.ready and not self.doubt


def follow(state: Destinations, backend: Backend) -> Reach | None:
    """Follows a backend through its Service and its subset to the pods. ``None`` if they are unknown."""
    if _is_empty_replica_set(state.canary, backend):
        return Reach(())
    workloads = _find_candidates(state, backend)
    if workloads is None:
        return None
    labels = _selected_labels(state, backend)
    selector = state.selectors.get(backend.key, {})
    running = (one for one in workloads if _has_pods(one) and not _lacks_label(one, selector))
    answers = [(one, _selects_ready_pod(labels, one)) for one in running]
    ready = tuple(one for one, answer in answers if answer)
    unknown = next((one for one, answer in answers if answer is None), None)
    if unknown is None:
        return Reach(ready)
    names = ", ".join(f"{name}={value}" for name, value in sorted(labels))
    return Reach(ready, f"the {'earlier ' if unknown.earlier_pods else ''}pods of {unknown.name} have {names} too")


def _is_empty_replica_set(canary: Canary, backend: Backend) -> bool:
    """Whether the backend leads to the stable ReplicaSet of a Rollout, and that has no ready pod. Without a uid, the
    stable pods are only an estimate from the status of the Rollout."""
    stable = canary.own_stable_workload
    if stable is None or stable.ready_replicas or not stable.uid:
        return False
    return role_of(backend, canary.backends) is Role.STABLE


def follow_waking(workload: Workload, known: Workload | None) -> Workload:
    """Marks a workload that starts from 0 replicas. Only its previous version, ``known``, shows whether it does, or has
    lost its pods."""
    was_off = known is not None and (known.is_waking or not known.replicas)
    return dataclasses.replace(workload, is_waking=True) if was_off and not workload.ready_replicas else workload


def _lacks_label(workload: Workload, selector: Labels) -> bool:
    """Whether it is certain that the pods lack a label of the selector. Kubernetes and meshes add only the hash of the
    template, and labels with their own prefix."""
    plain = (name for name in selector if "/" not in name.removeprefix("app.kubernetes.io/"))
    return not workload.earlier_pods and any(name not in {*workload.labels, "pod-template-hash"} for name in plain)


def _selects_ready_pod(labels: set[tuple[str, str]], workload: Workload) -> bool | None:
    """Whether the labels select a ready pod of the workload. ``None`` if that is unknown."""
    has_only_earlier_pods = 0 < workload.ready_replicas <= workload.earlier_pods
    templates = [workload.selector, *workload.earlier_labels, *([] if has_only_earlier_pods else [workload.labels])]
    if any(labels <= one.items() for one in templates):
        return True
    if not workload.earlier_pods or workload.earlier_labels:
        templates.remove(workload.selector)  # the labels of all ready pods are known
    # A mesh or an admission webhook can add labels, so only another value excludes a pod.
    is_excluded = all(any(one.get(name, value) != value for name, value in labels) for one in templates)
    return False if is_excluded else None


def keep_earlier_labels(workload: Workload, known: Workload | None) -> Workload:
    """Adds the labels of earlier pods from ``known``, the previous version of the workload. A Deployment shows only its
    current template."""
    if known is None or not workload.earlier_pods or (known.earlier_pods and not known.earlier_labels):
        return workload
    labels = known.earlier_labels
    if not labels or known.template_hash != workload.template_hash:
        labels = (*labels, known.labels)
    return dataclasses.replace(workload, earlier_labels=labels if len(labels) <= _MAX_EARLIER_TEMPLATES else ())


def find_empty(state: Destinations) -> list[str]:
    """One line for each backend of a route object that has traffic and no ready pod, those of stable first."""
    empty = [(route, backend, reach) for route, backend, reach in _follow_all(state) if not reach.ready]
    empty.sort(key=lambda one: role_of(one[1], state.canary.backends) is not Role.STABLE)
    return [_describe_empty(*one) for one in empty]


def find_outages(state: Destinations) -> list[str]:
    """The lines of ``find_empty`` that are certain and concern the stable version."""
    return [
        _describe_empty(route, backend, reach)
        for route, backend, reach in _follow_all(state)
        if reach.is_empty and role_of(backend, state.canary.backends) is Role.STABLE
    ]


def has_stable_pods(state: Destinations) -> bool:
    """Whether each stable backend with traffic has a ready pod, without a doubt."""
    backends = state.canary.backends
    return all(reach.ready for _, backend, reach in _follow_all(state) if role_of(backend, backends) is Role.STABLE)


def find_mixed(state: Destinations) -> list[str]:
    """The stable backends with traffic that also reach the canary's pods. No weight stops these requests."""
    canary = state.canary
    if canary.workload == canary.stable_workload:
        return []
    return [
        f"{route.ref} to {backend}"
        for route, backend, reach in _follow_all(state)
        if role_of(backend, canary.backends) is Role.STABLE and any(one.name == canary.workload for one in reach.ready)
    ]


def _describe_empty(route: Route, backend: Backend, reach: Reach) -> str:
    doubt = f", unless {reach.doubt}" if reach.doubt else ""
    return f"{route.ref} sends requests to {backend}, which has no ready pod{doubt}"


def is_stable_empty(state: Destinations) -> bool:
    """Whether it is certain that the stable subsets, or the stable Services, reach no ready pod but the canary's."""
    subsets = {one for one in state.canary.backends.stable if one.subset}
    return any(_are_empty(state, group) for group in (subsets, state.canary.backends.stable - subsets))


def _are_empty(state: Destinations, backends: Iterable[Backend]) -> bool:
    reached = [follow(state, one) for one in backends]
    certain = [one for one in reached if one is not None and not one.doubt]
    names = {workload.name for one in certain for workload in one.ready}
    return 0 < len(certain) == len(reached) and names <= {state.canary.workload}


def lacks_stable_port(state: Destinations, services: Mapping[str, ServiceSpec]) -> bool:
    """Whether each rule that leads to stable names a port that its Service does not have."""
    stable = state.canary.backends.stable
    is_lacking = False
    rules = (route.rules[index] for route in state.routes for index in route.find_rules({one.key for one in stable}))
    for entry in (*rule.backends for rule in rules):
        if entry.backend is not None and entry.backend in stable:
            port = read_port(entry)
            service = services.get(entry.backend.service)
            if port is None or service is None or not service.ports or service.find_port(port) is not None:
                return False
            is_lacking = True
    return is_lacking


def find_changing_labels(state: Destinations) -> list[tuple[Backend, str]]:
    """The stable subsets that lose their pods in a promotion, each with the version label that it selects."""
    stable = state.workloads.get(state.canary.stable_workload)
    fixed = stable.selector if stable is not None else {}
    return [
        (backend, f"{name}={value}")
        for backend in sorted(state.canary.backends.stable)
        for name, value in sorted(_selected_labels(state, backend))
        if name.endswith("version") and name not in fixed and not is_stable_name(value)
    ]


def _selected_labels(state: Destinations, backend: Backend) -> set[tuple[str, str]]:
    subset = state.subsets.get(backend.key, {}).get(backend.subset, {}) if backend.subset else {}
    return {*state.selectors.get(backend.key, {}).items(), *subset.items()}


def find_other_versions(state: Destinations, images: Sequence[str]) -> list[str]:
    """One line for each backend with traffic whose pods run other images."""
    return [
        f"{route.ref} sends requests to {backend}, where {one.name} runs {', '.join(one.all_images)}"
        for route, backend, reach in _follow_all(state)
        for one in reach.ready
        if one.all_images != tuple(images)
    ]


def _has_pods(workload: Workload) -> bool:
    return workload.ready_replicas > 0 if workload.has_status else workload.replicas > 0


def _follow_all(state: Destinations) -> Iterator[tuple[Route, Backend, Reach]]:
    backends = state.canary.backends
    services = {*backends.services, *(one.key for one in backends.stable)}
    for route in state.routes:
        for backend in dict.fromkeys(_with_traffic(route, services)):
            if (reach := follow(state, backend)) is not None:
                yield route, backend, reach


def _with_traffic(route: Route, services: Iterable[Service]) -> Iterator[Backend]:
    for rule in map(route.rules.__getitem__, route.find_rules(services)):
        entries = zip(rule.backends, rule.weights, strict=True)
        yield from (entry.backend for entry, weight in entries if entry.backend is not None and weight != 0)


def _find_candidates(state: Destinations, backend: Backend) -> list[Workload] | None:
    """The Deployments that can have pods behind a backend. ``None`` if they are unknown."""
    canary = state.canary
    role = role_of(backend, state.canary.backends)
    if role is Role.OTHER:
        return None

    subsets = state.subsets.get(backend.key) if backend.subset else None
    if subsets is not None and backend.subset not in subsets:
        return []
    if canary.ready_pod_count is not None:
        return None  # the controller runs the pods itself, and a Deployment holds at most their template

    name = canary.workload if role is Role.CANARY else canary.stable_workload
    is_deleted = role is Role.CANARY and not canary.has_controller and bool(canary.revision)
    if name not in state.workloads and not is_deleted:
        return None

    labels = _selected_labels(state, backend)
    names = (canary.workload, canary.stable_workload) if labels and (subsets or not backend.subset) else (name,)

    def is_selected(workload: Workload) -> bool:
        return all(workload.labels.get(key) == value for key, value in labels)

    known = [state.workloads[one] for one in names if one in state.workloads]
    if not labels or any(map(is_selected, known)):
        return known
    applications = set(map(application_key, known))
    return known + [
        one for one in filter(is_selected, state.workloads.values()) if application_key(one) in applications
    ]
