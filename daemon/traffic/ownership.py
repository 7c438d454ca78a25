"""Decides whether the daemon may change an object for a canary. ``refuse`` checks every write (invariant 11).

Pullback has permissions in many namespaces. Users of one namespace must not be able to use them in another one. So a
canary belongs to the namespace of its Services and pods, and Pullback changes only objects of that namespace for it. It
can also lower the canary in route objects of other namespaces, because the requests belong to the canary. Everything
else needs consent: a Gateway API ``ReferenceGrant`` in the owner's namespace, or the setting
``kubernetes.trusted_route_namespaces``.
"""

import dataclasses
import datetime
import itertools
import json
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping

from daemon.model.resources import (
    CANARY_REVISIONS,
    DEPLOYMENTS,
    EVENTS,
    FREEZES,
    HORIZONTAL_POD_AUTOSCALERS,
    LEASES,
    ROLLBACKS,
    SCALED_OBJECTS,
    SELF_SUBJECT_REVIEWS,
    SERVICES,
    Resource,
)
from daemon.model.route import (
    Backend,
    CanaryBackends,
    Mirror,
    ReferenceGrant,
    Role,
    Route,
    RoutePatch,
    RouteRef,
    Rule,
    Service,
    WeightedBackend,
)
from daemon.traffic.routing import routes
from daemon.traffic.routing.backends import role_of, role_of_entry

_DAEMON_RESOURCES = frozenset(
    resource.kind for resource in (CANARY_REVISIONS, EVENTS, FREEZES, LEASES, ROLLBACKS, SELF_SUBJECT_REVIEWS)
) | {"SelfSubjectAccessReview"}

_CLEANUP_RESOURCES = frozenset(
    resource.kind for resource in (DEPLOYMENTS, HORIZONTAL_POD_AUTOSCALERS, SCALED_OBJECTS, SERVICES)
)
"""Resources that a rollback changes beside routes. Consent applies only to them."""

_EARLIEST = datetime.datetime.min.replace(tzinfo=datetime.UTC)
_LATEST = datetime.datetime.max.replace(tzinfo=datetime.UTC)


@dataclasses.dataclass(frozen=True, slots=True)
class Grants:
    """Consent between namespaces. ``references`` are the ReferenceGrants, by their namespace."""

    trusted_namespaces: frozenset[str] = frozenset()
    references: Mapping[str, tuple[ReferenceGrant, ...]] = frozendict()
    _created: dict[tuple[str, tuple[str, str, str]], dict[str | None, datetime.datetime]] = dataclasses.field(
        default_factory=dict, init=False, repr=False, compare=False
    )
    """Cache of ``_find_references``. A namespace can have thousands of grants, and a route thousands of Services."""

    def allow_reference(self, route: RouteRef, group: str, service: Service) -> bool:
        """Whether a route object can declare a Service of another namespace as canary or stable."""
        return route.namespace in self.trusted_namespaces or any(self._find_references(route, group, service))

    def allowed_since(self, route: RouteRef, group: str, service: Service) -> datetime.datetime:
        """When ``allow_reference`` became true because of a ReferenceGrant. The beginning of time without one."""
        return min(self._find_references(route, group, service), default=_EARLIEST)

    def _find_references(self, route: RouteRef, group: str, service: Service) -> list[datetime.datetime]:
        """When the first grant for this Service, and the first grant for all Services, were created."""
        namespace, name = service
        if namespace not in self.references:
            return []
        source = group, route.kind, route.namespace
        created = self._created.get((namespace, source))
        if created is None:
            created = self._created[namespace, source] = {}
            for grant in (one for one in self.references[namespace] if source in one.sources):
                for granted in grant.services or (None,):
                    created[granted] = min(created.get(granted, _LATEST), grant.created_at or _LATEST)
        return [created[granted] for granted in (name, None) if granted in created]

    def allow_namespace(self, actor: str, owner: str) -> bool:
        """Whether ``owner`` has granted anything to route objects of ``actor``."""
        if actor in self.trusted_namespaces:
            return True
        return any(actor == source[2] for grant in self.references.get(owner, ()) for source in grant.sources)


@dataclasses.dataclass(frozen=True, slots=True)
class Actor:
    """The reason for a write: a canary of ``namespace``, a ``setting`` of the administrator, or the daemon itself.

    Commands run with the permissions of their user, and use ``USER``.
    """

    namespace: str = ""
    setting: str = ""
    is_user: bool = False


DAEMON = Actor()
USER = Actor(is_user=True)


def refuse(actor: Actor, resource: Resource, namespace: str | None, grants: Grants) -> str:
    """Returns why this actor may not write to this object. Empty if it may.

    Changes of route objects in other namespaces are checked by ``refuse_route_change``.
    """
    if actor.is_user or actor.setting or namespace == actor.namespace:
        return ""
    if not actor.namespace:
        return "" if resource.kind in _DAEMON_RESOURCES else f"the daemon writes no {resource.kind} for itself"
    refusal = f"a canary of namespace {actor.namespace} cannot change {resource.plural} in {namespace or 'the cluster'}"
    if resource.kind not in _CLEANUP_RESOURCES:
        return refusal
    if grants.allow_namespace(actor.namespace, namespace or ""):
        return ""
    return f"{refusal}; a ReferenceGrant in {namespace} or kubernetes.trusted_route_namespaces would allow it"


def refuse_declaration(route: Route, service: Service, grants: Grants) -> str:
    """The reason why a route object cannot declare a Service as canary or stable. Empty if it can."""
    if route.ref.namespace == service[0]:
        return ""
    group = route.api_version.rpartition("/")[0]
    if grants.allow_reference(route.ref, group, service):
        return ""
    return (
        f"Service {service[1]} belongs to namespace {service[0]}, and {route.ref} is in another one; allow it with a "
        f"ReferenceGrant in {service[0]} (from {route.ref.kind} in {route.ref.namespace}), or add "
        f"{route.ref.namespace} to kubernetes.trusted_route_namespaces"
    )


def find_owner(route: Route, services: Iterable[Service], grants: Grants) -> str:
    """The namespace whose canary a route object declares, if it can declare canary Services of several namespaces.

    This is its own namespace, or else the one that gave its consent first. Otherwise a namespace could displace the
    canary of another one by a new ReferenceGrant.
    """
    group = route.api_version.rpartition("/")[0]

    def rank(service: Service) -> tuple[bool, datetime.datetime, str]:
        return service[0] != route.ref.namespace, grants.allowed_since(route.ref, group, service), service[0]

    return min(services, key=rank)[0]


def can_name_workloads(route: Route, owner: str, grants: Grants) -> bool:
    """Whether a route object can name Deployments of ``owner``. A ReferenceGrant applies to Services only."""
    return route.ref.namespace == owner or route.ref.namespace in grants.trusted_namespaces


def has_consent(route: Route, backends: CanaryBackends, grants: Grants) -> bool:
    """Whether a route object is in the canary's namespace or has its consent.

    Other route objects are lowered too, but their weights and their status do not count as those of the canary.
    """
    if route.ref.namespace == backends.namespace:
        return True
    group = route.api_version.rpartition("/")[0]
    return any(grants.allow_reference(route.ref, group, service) for service in backends.services)


def refuse_patch(backends: CanaryBackends, route: Route, patch: RoutePatch, grants: Grants) -> str:
    """The reason against a patch of a route object for a canary. Empty if it is allowed.

    It compares the object before and after the patch, so that errors of the planner cannot affect other canaries.
    Raises LookupError, TypeError or ValueError if the patch does not fit.
    """
    return refuse_route_change(backends, route, routes.preview(route, patch.operations), grants)


def refuse_route_change(backends: CanaryBackends, before: Route, after: Route, grants: Grants) -> str:
    """The reason against this change of a route object for a canary. Empty if it is allowed.

    A change can only move requests between the backends of this canary. Entries and mirrors of other owners must not
    change. A new mirror causes additional requests, so its route object must be in the canary's namespace, or in a
    namespace with a grant for it.
    """
    before_rules, after_rules = ({_key(rule): rule for rule in route.rules} for route in (before, after))
    for key in {**before_rules, **after_rules}:
        old = before_rules.get(key)
        new = after_rules.get(key)
        if old == new:
            continue

        if foreign := [one for one in _changed_entries(old, new) if not _is_own(one, key, backends)]:
            name = foreign[0].backend or "a backend that is not a Service"
            return f"{key[0]} of {before.ref} would change requests of {name}, which is not part of this canary"

        added = _mirrors(new) - _mirrors(old)
        removed = _mirrors(old) - _mirrors(new)
        if any(role_of(backend, backends) is not Role.CANARY for backend, _ in (*added, *removed)):
            return f"{key[0]} of {before.ref} would change a mirror to a backend that is not part of this canary"
        own = before.ref.namespace == backends.namespace
        if added and not own and not grants.allow_namespace(backends.namespace, before.ref.namespace):
            return f"{before.ref} is not in namespace {backends.namespace}, so no mirror can be added to it"
    return ""


def _key(rule: Rule) -> tuple[str, Backend | None]:
    """Rules of a group have one path for several Services."""
    return rule.path, rule.backends[0].backend if rule.group else None


def _is_own(entry: WeightedBackend, key: tuple[str, Backend | None], backends: CanaryBackends) -> bool:
    """Services that share the annotations of one canary Ingress can only change together."""
    backend = entry.backend
    shares_rule = key[1] is not None and backend is not None and backend.namespace == backends.namespace
    return shares_rule or backends.is_mixed(backend) or role_of_entry(entry, backends) is not Role.OTHER


def _changed_entries(before: Rule | None, after: Rule | None) -> Iterator[WeightedBackend]:
    """The old and the new version of every changed entry."""
    old = zip(before.backends, before.weights, strict=True) if before is not None else ()
    new = zip(after.backends, after.weights, strict=True) if after is not None else ()
    for left, right in itertools.zip_longest(old, new):
        if _compared_fields(left) != _compared_fields(right):
            yield from (one[0] for one in (left, right) if one is not None)


def _compared_fields(weighted: tuple[WeightedBackend, int | None] | None) -> tuple[object, ...]:
    """``native`` also contains fields that ``backend`` does not have, for example the port."""
    if weighted is None:
        return ()
    entry, weight = weighted
    return entry.backend, entry.native, weight


def _mirrors(rule: Rule | None) -> Counter[tuple[Backend | None, str]]:
    """The mirrors without their positions, which change when another mirror is removed."""
    mirrors: tuple[Mirror, ...] = rule.mirrors if rule is not None else ()
    return Counter((one.backend, json.dumps(one.native, sort_keys=True)) for one in mirrors)
