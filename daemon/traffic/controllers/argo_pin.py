"""Takes the users from the stuck pods of a Rollout that has no router, and gives them back, without an abort.

Argo Rollouts lets the Service that a Rollout names as ``stableService`` select only the stable pods. It restores the
selector when the Rollout no longer names the Service. So Pullback borrows that field to *pin* a Service to stable.

- No pod ends and no connection closes, so a pod that was only busy completes all of its requests.
- Stable lacks pods for all requests. So a pin needs half of them, and lasts only while most canary pods are stuck.
- The field has room for one Service, and a ``stableService`` of the team stays.
- Argo Rollouts would take canary pods without users for capacity, and remove stable's pods when the release goes on.
  So each pin has a *guard*: a ready delay without an end, with which no canary pod counts as available. Stable then
  keeps its pods up to ``maxUnavailable``, also if Pullback stops and a person promotes the Rollout.
- A pin ends if another client takes its guard away, or if a person asks for the full promotion.
"""

import dataclasses
from collections.abc import Mapping

from daemon.model import capacity, loans
from daemon.model.canary import Canary, Workload
from daemon.model.resources import ROLLOUT_REVISION_LABEL
from daemon.model.rollout_steps import Enforcement
from daemon.model.service import ServiceSpec
from daemon.traffic.controllers import hold_step

_GUARD_SECONDS = 10**8
"""The ready delay that guards a pin: three years. It must last as long as the pin, which nothing but Pullback ends."""
_GUARD = frozenset({loans.READY_DELAY, loans.ROLLOUT_DEADLINE})
"""The loans that guard a pin. The progress deadline is one of them, because Argo Rollouts rejects a delay beyond it."""


def find_service(canary: Canary, workload: Workload | None, services: Mapping[str, ServiceSpec]) -> str:
    """Returns the name of the Service to pin, or an empty string if there is none.

    ``workload`` is the canary's, and ``services`` are the Services beside it. A chart gives further Services, as for
    metrics, a suffix. So the users' Service has the shortest name.
    """
    stable = canary.own_stable_workload
    if canary.has_router or canary.stable_service or workload is None or stable is None:
        return ""
    has_lost_guard = loans.STABLE_SERVICE in canary.borrowed and not canary.borrowed >= _GUARD
    if has_lost_guard or hold_step.read_progress(canary).skips_steps or not capacity.has_half_of_pods(stable):
        return ""
    names = (service.name for service in services.values() if _can_pin(service, workload, stable))
    return min(names, key=lambda name: (len(name), name), default="")


def _can_pin(service: ServiceSpec, workload: Workload, stable: Workload) -> bool:
    """Whether the Service selects the pods of both versions of this Rollout, and no others.

    Argo Rollouts rejects a Service that does not match the pod template. A wider one would lose its other pods.
    """
    is_narrow = _drop_revision(stable.selector).items() <= service.selector.items()
    return service.selects(workload.labels) and service.selects(stable.labels) and is_narrow


def hide_pin(canary: Canary, services: Mapping[str, ServiceSpec]) -> Mapping[str, ServiceSpec]:
    """The ``services`` as they would be without the pin of this canary."""
    pinned = services.get(canary.hold.pinned_service) if canary.hold is not None else None
    if pinned is None:
        return services
    return {**services, pinned.name: dataclasses.replace(pinned, selector=_drop_revision(pinned.selector))}


def _drop_revision(selector: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in selector.items() if name != ROLLOUT_REVISION_LABEL}


def add_to(planned: Enforcement, canary: Canary) -> Enforcement:
    """Adds the writes that begin or end a pin. ``planned`` gives back a ready delay that nothing else needs.

    After an abort, Pullback removes the pods, and those that stay are needed.
    """
    hold = canary.current_hold
    is_running = canary.is_under_analysis and not canary.abort_requested
    wanted = hold.pinned_service if hold is not None and is_running and not canary.stable_service else ""
    is_pinned = loans.STABLE_SERVICE in canary.borrowed
    if not wanted:
        return dataclasses.replace(planned, pinned_service="" if is_pinned else None)
    if is_pinned:
        return dataclasses.replace(planned, ready_delay=None, lifts_deadline=None)
    return dataclasses.replace(planned, ready_delay=_GUARD_SECONDS, lifts_deadline=True, pinned_service=wanted)
