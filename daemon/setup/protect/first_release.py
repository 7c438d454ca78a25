"""Before the first release, only its protection makes a route a canary. Puts such canaries into a command's store."""

import dataclasses
from collections.abc import Iterable, Iterator

from daemon.cluster.store import Store
from daemon.detection.clients.pod_client import KubernetesPodClient
from daemon.model import annotations
from daemon.model.canary import Canary, CanaryRef
from daemon.model.route import Backend, RouteRef, used_backends
from daemon.setup.protect.installation import Installation
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util import errors


def list_prepared(store: Store) -> Iterator[CanaryRef]:
    """The route objects whose names for their backends show that a canary will come."""
    canaries = list(store.canaries())
    yield from (*canary.names for canary in canaries if not _is_established(canary))
    taken = {backend.key for canary in filter(_is_established, canaries) for backend in canary.backends.stable}
    for route in store.all_routes():
        backends = set(used_backends(route.rules))
        if not route.controller_owner and any(_is_stable(used) and used.key not in taken for used in backends):
            yield CanaryRef(route.ref.namespace, route.ref.name)


async def expect_canaries(store: Store, refs: Iterable[CanaryRef]) -> None:
    """Lets the store treat the route objects that ``refs`` name as canaries, although they are not protected yet."""
    new = {ref for ref in refs if (known := store.canary(store.find_ref(ref))) is None or not _is_established(known)}
    for ref in sorted(new):
        for route in filter(None, (store.route(RouteRef(kind, ref.namespace, ref.name)) for kind in ROUTE_KINDS)):
            marked = {**route.annotations, annotations.DETECTION: annotations.DETECTION_ACTS}
            store.put_route(dataclasses.replace(route, annotations=marked, resource_version=""))
        await store.wait_for_updates(ref)
    # The cluster does not have the annotation yet, so the command must still plan it.
    for expected in filter(None, map(store.canary, map(store.find_ref, new))):
        store.put_canary(dataclasses.replace(expected, detection_acts=False, is_service_protected=False))


async def lacks_stable_pods(installation: Installation, store: Store, canary: Canary) -> bool:
    """Whether stable has no ready pod. False if the pods are unknown: the plan of the canary then reports the error."""
    detection = installation.settings.detection
    finder = KubernetesPodClient(installation.client, port=detection.port, path=detection.path)
    try:
        pods = await finder.find_pods(canary, store.stable_workload(canary), stable=True)
    except errors.ExternalError:
        return False
    return not any(pod.is_ready for pod in pods)


def _is_established(canary: Canary) -> bool:
    return not canary.is_between_routes and bool(canary.has_controller or canary.workload or canary.detection_acts)


def _is_stable(backend: Backend) -> bool:
    """Whether the name of a backend ends in "stable". The name "primary" is no sign, because databases have it too."""
    return (backend.subset or backend.service).rpartition("-")[2] == "stable"
