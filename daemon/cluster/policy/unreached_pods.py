"""Recognises a Rollout without a router whose new pods get no requests of users.

Argo Rollouts points the ``stableService`` at the stable pods only. The share of the pods is then the share of the
requests only if another Service selects both versions, or if a route leads to the ``canaryService``.
"""

from collections.abc import Mapping, Sequence

from daemon.cluster.correlation.versions import pod_labels
from daemon.model.canary import Canary, Workload
from daemon.model.route import Route
from daemon.model.service import ServiceSpec


def depends_on_services(canary: Canary) -> bool:
    return canary.has_controller and not canary.has_router


def are_unreached(
    canary: Canary, workload: Workload | None, services: Mapping[str, ServiceSpec], routes: Sequence[Route]
) -> bool:
    """Whether no Service and no route leads users to the new pods.

    ``services`` are those of the namespace. ``routes`` lead to the canary's own Service.
    """
    if workload is None or routes or canary.stable_service not in services:
        return False
    labels = pod_labels(canary, workload)  # without the hash, by which the Rollout's own Services select
    return not any(service.selects(labels) for service in services.values())
