"""Finds the rules of a canary that send requests to no ready pod (invariant 9).

A subset or Service whose pods cannot be determined is not reported.
"""

import dataclasses
from collections.abc import Iterable, Iterator, Mapping, Sequence

from daemon.core.cluster.policy.discovery import application_key
from daemon.model.canary import Canary, Workload
from daemon.model.route import Backend, Role, Route, Service
from daemon.routing.backends import role_of

Labels = Mapping[str, str]


@dataclasses.dataclass(frozen=True, slots=True)
class Destinations:
    """What the backends of one canary can lead to."""

    canary: Canary
    routes: Sequence[Route]
    workloads: Mapping[str, Workload]
    """The Deployments of the namespace, by name."""
    subsets: Mapping[Service, Mapping[str, Labels]]
    """Only Services with a known DestinationRule."""
    selectors: Mapping[Service, Labels] = dataclasses.field(default_factory=dict)
    """Only Services that were read."""


def find_empty(state: Destinations) -> list[str]:
    """One line for each backend of a route object that has traffic and no ready pod."""
    lines = []
    for route, backend, workloads in _resolve_all(state):
        labels = _selected_labels(state, backend)
        # The labels of an earlier pod template are unknown, except for those of the selector.
        unknown = [one for one in workloads if _has_only_earlier_pods(one) and not labels <= one.selector.items()]
        if not any(_has_pods(one) and one not in unknown for one in workloads):
            names = ", ".join(f"{name}={value}" for name, value in sorted(labels))
            doubt = f", unless the earlier pods of {unknown[0].name} have {names} too" if unknown else ""
            lines.append(f"{route.ref} sends requests to {backend}, which has no ready pod{doubt}")
    return lines


def _has_only_earlier_pods(workload: Workload) -> bool:
    return 0 < workload.ready_replicas <= workload.earlier_pods


def _selected_labels(state: Destinations, backend: Backend) -> set[tuple[str, str]]:
    subset = state.subsets.get(backend.key, {}).get(backend.subset, {}) if backend.subset else {}
    return {*state.selectors.get(backend.key, {}).items(), *subset.items()}


def find_other_versions(state: Destinations, images: Sequence[str]) -> list[str]:
    """One line for each backend with traffic whose pods run other images."""
    return [
        f"{route.ref} sends requests to {backend}, where {one.name} runs {', '.join(one.all_images)}"
        for route, backend, workloads in _resolve_all(state)
        for one in workloads
        if _has_pods(one) and one.all_images != tuple(images)
    ]


def _has_pods(workload: Workload) -> bool:
    return workload.ready_replicas > 0 if workload.has_status else workload.replicas > 0


def _resolve_all(state: Destinations) -> Iterator[tuple[Route, Backend, list[Workload]]]:
    backends = state.canary.backends
    services = {*backends.services, *(one.key for one in backends.stable)}
    for route in state.routes:
        for backend in dict.fromkeys(_with_traffic(route, services)):
            role = role_of(backend, backends)
            if role is not Role.OTHER and (workloads := _resolve(state, backend, role)) is not None:
                yield route, backend, workloads


def _with_traffic(route: Route, services: Iterable[Service]) -> Iterator[Backend]:
    for rule in map(route.rules.__getitem__, route.find_rules(services)):
        entries = zip(rule.backends, rule.weights, strict=True)
        yield from (entry.backend for entry, weight in entries if entry.backend is not None and weight != 0)


def _resolve(state: Destinations, backend: Backend, role: Role) -> list[Workload] | None:
    """The Deployments behind a backend. ``None`` if they are unknown."""
    canary = state.canary
    subsets = state.subsets.get(backend.key) if backend.subset else None
    if subsets is not None and backend.subset not in subsets:
        return []
    name = canary.workload if role is Role.CANARY else canary.stable_workload
    is_deleted = role is Role.CANARY and not canary.has_controller and bool(canary.revision)
    if name not in state.workloads and not is_deleted:
        return None
    labels = _selected_labels(state, backend)
    names = (canary.workload, canary.stable_workload) if labels and (subsets or not backend.subset) else (name,)

    def is_selected(workload: Workload) -> bool:
        return all(workload.labels.get(key) == value for key, value in labels)

    known = [state.workloads[one] for one in names if one in state.workloads]
    selected = list(filter(is_selected, known))
    if selected or not labels:
        return selected
    applications = set(map(application_key, known))
    return [one for one in filter(is_selected, state.workloads.values()) if application_key(one) in applications]
