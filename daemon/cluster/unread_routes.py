"""Finds the route object that an alert can be about although no active canary matches it (invariant 8).

* Nothing says where an unreadable object leads. So it can concern each unmatched alert of its namespace, or of a
  namespace that has given its consent, and no other (invariant 11).
* Without a controller, only the routes say that a release has begun. The last readable version does not show that.
"""

from daemon.cluster.correlation.canary_index import CorrelationResult
from daemon.cluster.policy.discovery import CANARY_TOO_LARGE
from daemon.cluster.store import Store
from daemon.cluster.unreadable_objects import UnreadableObjects
from daemon.model.canary import Canary
from daemon.model.decision import Reason
from daemon.model.route import RouteRef
from daemon.traffic.routing.kinds import ROUTE_KINDS


def find_doubt(store: Store, unreadable: UnreadableObjects, match: CorrelationResult) -> CorrelationResult | None:
    """The result that replaces ``match`` for a firing alert. None if ``match`` holds."""
    canary = store.canary(match.ref) if match.ref is not None else None
    if canary is not None and _seems_idle(store, canary):
        namespace = canary.workload_namespace
        own = {route.ref for route in store.own_routes(canary)}
        problems = {ref: one for ref, one in _list_problems(store, unreadable).items() if ref in own}
    elif match.reason is Reason.UNMATCHED and match.namespace:
        namespace = match.namespace
        problems = {
            ref: one
            for ref, one in _list_problems(store, unreadable).items()
            if ref.namespace == namespace or store.grants.allow_namespace(ref.namespace, namespace)
        }
    else:
        return None
    if not problems:
        return None

    ref = min(problems, key=lambda one: (one.namespace != namespace, one.namespace, one.name, one.kind))
    others = f" (and {len(problems) - 1} more)" if problems.keys() - {ref} else ""
    detail = f"it can be about {ref.kind} {ref.namespace}/{ref.name}{others}, which cannot be read: {problems[ref]}"
    candidates = match.candidates if canary is None else (canary.ref,)
    return CorrelationResult(
        None, Reason.ROUTE_UNREADABLE, detail, candidates=candidates, namespace=namespace, unread_route=ref
    )


def _seems_idle(store: Store, canary: Canary) -> bool:
    """Whether a canary without a controller seems to have no release, by its routes alone. The alert of an active
    rollback stays with that rollback."""
    return not (canary.has_controller or canary.is_releasing or any(one.is_active for one in store.records(canary.ref)))


def _list_problems(store: Store, unreadable: UnreadableObjects) -> dict[RouteRef, str]:
    refused = {ref: why for ref, why in store.discovery.refusals.items() if why == CANARY_TOO_LARGE}
    routes = (one for one in unreadable.all() if one.kind in ROUTE_KINDS)
    return refused | {RouteRef(one.kind, one.namespace, one.name): one.problem for one in routes}
