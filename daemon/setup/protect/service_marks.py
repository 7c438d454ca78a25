"""The annotation that keeps the protection of a canary without a controller on its stable Service (invariant 28).

A pipeline can delete or replace every other object of a canary. The value of the annotation is the name of the service.
"""

from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping

from daemon.cluster.store import Store
from daemon.kubernetes.client import KubernetesClient
from daemon.model import annotations
from daemon.model.canary import Canary, CanaryRef
from daemon.model.resources import SERVICES, Resource
from daemon.model.service import ServiceSpec
from daemon.setup.protect.changes import Change
from daemon.traffic.ownership import USER
from daemon.traffic.routing.kinds.ingress.paths import INGRESSES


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
    return {store.service_names.name_marked(spec) for spec in _find_marked(store)}


def add_other_names(store: Store, refs: Iterable[CanaryRef]) -> set[CanaryRef]:
    """Returns these canaries under all names of their services, because alert rules and settings can have each of
    them."""
    return {name for ref in refs for name in (ref, *store.list_names(store.find_ref(ref)))}


def plan_removal(client: KubernetesClient, store: Store, is_selected: Callable[[CanaryRef], bool]) -> Iterator[Change]:
    """Plans to remove the protection from the stable Services of the selected canaries.

    It also cleans the main Ingresses, which are not the objects of their canaries during a release.
    """
    canaries = [canary for canary in store.canaries() if is_selected(canary.ref) and not canary.has_controller]
    stable = {backend.key for canary in canaries for backend in canary.backends.stable}
    for spec in _find_marked(store):
        service = spec.namespace, spec.name
        if service in stable or is_selected(store.service_names.name_marked(spec)):
            stable.add(service)
            names = [annotations.PROTECTED_CANARY, *([annotations.PROBE] if spec.probes else [])]
            yield _plan_erasure(client, SERVICES, CanaryRef(*service), names)
    objects = {canary.own_route for canary in store.canaries()}
    mains = {main.ref: main for service in sorted(stable) for main in store.main_ingresses(service)}
    for ref, main in mains.items():
        added = sorted(main.annotations.keys() & {annotations.DETECTION, annotations.PROTECTION})
        if added and ref not in objects:
            yield _plan_erasure(client, INGRESSES, CanaryRef(ref.namespace, ref.name), added)


def _find_marked(store: Store) -> list[ServiceSpec]:
    return [spec for spec in store.all_services() if spec.protected_canary]


def _plan_erasure(client: KubernetesClient, resource: Resource, ref: CanaryRef, names: Iterable[str]) -> Change:
    subject = f"{resource.kind} {ref}"
    erased = dict.fromkeys(names)
    return Change(
        f"{subject}: remove the protection for the next releases",
        _annotate(client, resource, ref, erased),
        comment=f"Remove the annotation {' and '.join(erased)} from {subject}",
    )


def _annotate(
    client: KubernetesClient, resource: Resource, ref: CanaryRef, values: Mapping[str, str | None]
) -> Callable[[], Awaitable[object]]:
    return lambda: client.merge(
        actor=USER,
        resource=resource,
        namespace=ref.namespace,
        name=ref.name,
        body={"metadata": {"annotations": dict(values)}},
    )
