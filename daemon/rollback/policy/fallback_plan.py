"""Chooses what stops the canary if the API server rejects the write to its route.

=======================================================  ========================================================
Condition, first match wins                              Action
=======================================================  ========================================================
canary at 0, no write rejected, or fallback is ``none``  none
own Service without subsets                              the Service selects the stable pods; no request fails
a controller manages the canary                          none: Flagger would promote an empty Deployment, and
                                                         Argo Rollouts removes the pods itself
at least half of the ordinary traffic                    none: too many requests would fail without the pods
fallback is ``redirect-or-scale``                        scale the canary to 0
=======================================================  ========================================================

The daemon also escalates, because a person must repair the rejected write.
"""

from daemon.model.canary import Canary
from daemon.model.decision import CanarySnapshot
from daemon.model.route import percent
from daemon.model.steps import Fallback, RedirectService, ScaleCanaryToZero

MAX_SCALABLE_PERCENT = 50.0
"""A canary with this much ordinary traffic is not scaled to 0."""


def plan_fallback(snapshot: CanarySnapshot, fallback: Fallback) -> RedirectService | ScaleCanaryToZero | None:
    """The step to execute now. Both steps are idempotent and repeat for as long as the write is rejected."""
    canary = snapshot.canary
    workload = snapshot.workload
    if fallback is Fallback.NONE or not snapshot.writes.refused or canary is None or snapshot.routes_at_zero:
        return None
    canary_service = canary.canary_service
    stable_service = canary.stable_service
    has_both = canary_service and stable_service and canary_service != stable_service
    if _has_own_service(canary) and has_both and not snapshot.writes.redirect_refused:
        return RedirectService(canary.ref, canary.workload_namespace, canary_service, stable_service)
    if fallback is not Fallback.REDIRECT_OR_SCALE or canary.has_controller or canary.is_by_replicas:
        return None
    if percent(snapshot.routes) >= MAX_SCALABLE_PERCENT or workload is None or workload.replicas == 0:
        return None
    return ScaleCanaryToZero(canary.ref, workload)


def _has_own_service(canary: Canary) -> bool:
    """Whether one Service selects only the canary pods. A subset of a shared Service cannot select stable pods."""
    return canary.explicit_backends is None or not canary.explicit_backends.has_subsets
