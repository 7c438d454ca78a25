"""The annotation that keeps the protection of a canary without a controller on its stable Service (invariant 28).

A pipeline can delete or replace every other object of a canary. The canary then has another name between releases, or
none, so a command must treat all names of one service alike.
"""

from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping

from daemon.core.cluster.store import Store
from daemon.kubernetes.client import KubernetesClient
from daemon.model import annotations
from daemon.model.canary import Canary, CanaryRef
from daemon.model.resources import SERVICES, Resource
from daemon.model.service import ServiceSpec
from daemon.ownership import USER
from daemon.protect.changes import Change
from daemon.routing.kinds.nginx_ingress import INGRESSES


def plan(client: KubernetesClient, store: Store, canary: Canary) -> list[Change]:
    specs = (store.services(backend.namespace).get(backend.service) for backend in sorted(canary.backends.stable))
    unmarked = {(spec.namespace, spec.name) for spec in filter(None, specs) if not spec.protected_canary}
    mark = {annotations.PROTECTED_CANARY: canary.ref.name}
    return [
        Change(
            f"Service {namespace}/{name}: keep the protection if a deployment deletes the canary's objects",
            _annotate(client, SERVICES, CanaryRef(namespace, name), mark),
            comment=f"Annotate Service {namespace}/{name} with {annotations.PROTECTED_CANARY}: {canary.ref.name}",
        )
        for namespace, name in sorted(unmarked)
    ]


def list_marked(store: Store) -> set[CanaryRef]:
    """The names under which services were protected. Such a canary can be absent until its next release."""
    return {CanaryRef(spec.namespace, spec.protected_canary) for spec in _find_marked(store)}


def add_other_names(store: Store, is_selected: Callable[[CanaryRef], bool]) -> set[CanaryRef]:
    """All names of each protected service of which one name is selected."""
    groups = (_list_names(store, spec) for spec in _find_marked(store))
    return set[CanaryRef]().union(*(names for names in groups if any(map(is_selected, names))))


def plan_removal(client: KubernetesClient, store: Store, is_selected: Callable[[CanaryRef], bool]) -> Iterator[Change]:
    """Also cleans the main Ingresses, which are no canaries during a release."""
    for spec in _find_marked(store):
        if is_selected(CanaryRef(spec.namespace, spec.protected_canary)):
            yield _plan_erasure(client, SERVICES, CanaryRef(spec.namespace, spec.name), [annotations.PROTECTED_CANARY])
    canaries = [canary for canary in store.canaries() if is_selected(canary.ref) and not canary.has_controller]
    mains = {
        main.ref: main
        for canary in canaries
        for backend in canary.backends.stable
        for main in store.main_ingresses(backend.key)
    }
    for main in mains.values():
        ref = CanaryRef(main.ref.namespace, main.ref.name)
        added = sorted(main.annotations.keys() & {annotations.DETECTION, annotations.PROTECTION})
        if added and store.canary(ref) is None:
            yield _plan_erasure(client, INGRESSES, ref, added)


def _find_marked(store: Store) -> list[ServiceSpec]:
    return [spec for spec in store.all_services() if spec.protected_canary]


def _list_names(store: Store, spec: ServiceSpec) -> set[CanaryRef]:
    service = spec.namespace, spec.name
    mains = (main.ref.name for main in store.main_ingresses(service) if annotations.PROTECTION in main.annotations)
    return {
        CanaryRef(spec.namespace, name) for name in (spec.protected_canary, *mains)
    } | store.discovery.find_canaries(service)


def _plan_erasure(client: KubernetesClient, resource: Resource, ref: CanaryRef, names: Iterable[str]) -> Change:
    subject, erased = f"{resource.kind} {ref}", dict.fromkeys(names)
    return Change(
        f"{subject}: remove the protection for the next releases",
        _annotate(client, resource, ref, erased),
        comment=f"Remove the annotation {' and '.join(erased)} from {subject}",
    )


def _annotate(
    client: KubernetesClient, resource: Resource, ref: CanaryRef, values: Mapping[str, str | None]
) -> Callable[[], Awaitable[object]]:
    return lambda: client.merge(USER, resource, ref.namespace, ref.name, {"metadata": {"annotations": dict(values)}})
