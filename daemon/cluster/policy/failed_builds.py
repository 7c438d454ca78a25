"""Finds the ways by which a failed build can reach users although its routes are at 0%. Pure.

Pullback reads no registry, so it cannot know what a tag means now. It goes by the name of the tag, and by a release
that has changed nothing else. ``Always`` with a tag such as ``1.4.2`` is common, and no reason for a warning by itself.
"""

import dataclasses
import re
from collections.abc import Mapping

from daemon.cluster.correlation.versions import image_tag
from daemon.model.canary import Canary, Workload
from daemon.model.service import ServiceSpec

_MOVING_TAG = re.compile(
    r"|(.*-)?(latest|SNAPSHOT)|main|master|trunk|dev(elop)?|staging|prod(uction)?|stable|edge|nightly"
)
"""Matches a tag that each build moves: no tag, or the name of a branch, an environment or a channel."""


def mark(
    canary: Canary,
    workloads: tuple[Workload | None, Workload | None],
    deployments: Mapping[str, Workload],
    services: Mapping[str, ServiceSpec],
) -> Canary:
    """The canary with the current values of ``shared_image`` and ``referenced_pods``.

    ``workloads`` are those of the canary and of stable. The other two arguments are of their namespace.
    """
    found = _find_shared_image(canary, *workloads), _count_referenced_pods(canary, deployments, services)
    if found == (canary.shared_image, canary.referenced_pods):
        return canary
    shared_image, referenced_pods = found
    return dataclasses.replace(canary, shared_image=shared_image, referenced_pods=referenced_pods)


def find_kept_build(before: Workload, after: Workload) -> str:
    """The image of the application, if both name it by the same tag, and each build moves that tag.

    Later containers are sidecars, which no release builds.
    """
    kept = set(before.images[:1]) & set(after.images)
    return next((image for image in kept if _MOVING_TAG.fullmatch(image_tag(image))), "")


def _find_shared_image(canary: Canary, workload: Workload | None, stable: Workload | None) -> str:
    if workload is None or stable is None:
        return ""
    candidate = canary.configuration.candidate
    has_new_content = candidate is not None and candidate.has_new_content
    is_restart = canary.revision != canary.promoted_revision and workload.has_version_of(stable)
    pulled = stable.always_pulled if is_restart and not has_new_content else ()
    return next(iter(pulled), find_kept_build(stable, workload))


def _count_referenced_pods(
    canary: Canary, deployments: Mapping[str, Workload], services: Mapping[str, ServiceSpec]
) -> int:
    """The ready pods of the Deployment of a ``workloadRef``, if a Service selects them.

    A Rollout counts its own pods. Without the permission to read Services, any Service can select those of the
    Deployment.
    """
    is_referenced = canary.pod_count is not None and canary.own_workload is None
    deployment = deployments.get(canary.workload) if is_referenced else None
    if deployment is None:
        return 0
    selections = [service.selects(deployment.labels) for service in services.values()]
    return deployment.ready_replicas if max(selections, default=True) else 0
