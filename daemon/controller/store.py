"""Cache of the cluster state, filled by informers and by the answers to writes.

It keeps the newest version of each object, so informers and writes can deliver versions in any order. Indexes make the
time of each query independent of the number of canaries.
"""

import dataclasses
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping

from daemon import ownership, protocols
from daemon.controller.canary_discovery import CanaryDiscovery
from daemon.controller.indexes import RecordIndex, RouteIndex, discard, limit_canaries
from daemon.model.alert import LabelNames
from daemon.model.canary import Canary, CanaryRef, Controller, Workload
from daemon.model.resources import is_not_newer
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback
from daemon.model.route import (
    CanaryBackends,
    OriginalValue,
    ReferenceGrant,
    Route,
    RoutePatch,
    RouteRef,
    RouteStatus,
    Service,
    ServiceSubsets,
)
from daemon.ownership import Grants
from daemon.policy.correlation import CanaryIndex, CorrelationResult, build_identity
from daemon.policy.versions import correct_start, display_version, possible_versions, use_recorded_start
from daemon.routing import routes
from daemon.routing.backends import host_names
from daemon.routing.kind import MAX_BACKENDS
from daemon.routing.kinds import FLAGGER_PROVIDERS, ROUTE_KINDS
from daemon.routing.kinds.istio import is_trusted_rule

MAX_CANARY_BACKENDS = 2 * MAX_BACKENDS
"""Entries of one canary in all route objects of a namespace. Planning their changes takes about 100 ms."""
_MAX_CHECKED_ROUTES = 50
"""Route objects of one canary whose patch to zero is checked in advance."""


class Store:
    """Canaries, workloads, routes and records.

    After each change, ``handle_change`` is called for every canary that the change concerns. ``handle_deleted_record``
    is called with the canary and the name of a deleted ``Rollback``.
    """

    def __init__(
        self,
        *,
        clock: protocols.Clock,
        index: CanaryIndex,
        labels: LabelNames,
        cluster_domain: str,
        grants: Grants,
        istio_root_namespace: str,
    ) -> None:
        self._clock = clock
        self._index = index
        self._labels = labels
        self._cluster_domain = cluster_domain
        self._istio_root_namespace = istio_root_namespace
        self.grants = grants
        self._canaries: dict[CanaryRef, Canary] = {}
        self._canaries_by_service: defaultdict[Service, set[CanaryRef]] = defaultdict(set)
        self._canaries_by_workload: defaultdict[tuple[str, str], set[CanaryRef]] = defaultdict(set)
        self._workloads: defaultdict[str, dict[str, Workload]] = defaultdict(dict)
        self._routes = RouteIndex()
        self._records = RecordIndex()
        self._revisions: defaultdict[CanaryRef, dict[str, CanaryRevision]] = defaultdict(dict)
        self.discovery = CanaryDiscovery(self, grants)
        self.handle_change: Callable[[CanaryRef], None] = lambda _: None
        self.handle_deleted_record: Callable[[CanaryRef, str], None] = lambda _ref, _name: None

    # -- queries

    def canaries(self) -> Iterator[Canary]:
        return iter(tuple(self._canaries.values()))

    def canary(self, ref: CanaryRef) -> Canary | None:
        return self._canaries.get(ref)

    def workload(self, canary: Canary) -> Workload | None:
        """The workload of the canary pods."""
        found = self.workloads(canary.workload_namespace).get(canary.workload)
        if found is None or canary.pod_count is None:
            return found
        return dataclasses.replace(
            found,
            replicas=canary.pod_count,
            ready_replicas=canary.pod_count,
            has_status=bool(canary.revision),
            pending_rollout="",
        )

    def stable_workload(self, canary: Canary) -> Workload | None:
        return self.workloads(canary.workload_namespace).get(canary.stable_workload)

    def workloads(self, namespace: str) -> Mapping[str, Workload]:
        """By name."""
        return self._workloads.get(namespace, {})

    def version(self, canary: Canary) -> str:
        """The version label of the canary's workload."""
        return display_version(self.workload(canary), self._labels)

    def stable_version(self, canary: Canary) -> str:
        """The version label of the stable workload."""
        return display_version(self.stable_workload(canary), self._labels)

    def route(self, ref: RouteRef) -> Route | None:
        return self._routes.get(ref)

    def routes(self, canary: Canary) -> list[Route]:
        """Every route object that names a Service of this canary, those of the canary's namespace first.

        Otherwise the objects of other namespaces could delay the writes to these, and take their place in the record.
        """
        found = self._routes.routes_to(canary.services)
        return sorted(found, key=lambda one: one.ref.namespace != canary.workload_namespace)

    def own_routes(self, canary: Canary) -> list[Route]:
        """The route objects of the canary's namespace, and those that have its consent."""
        return [one for one in self.routes(canary) if ownership.has_consent(one, canary.backends, self.grants)]

    def routes_to(self, services: Iterable[Service]) -> list[Route]:
        """Every route object that names one of these Services, in a stable order."""
        return self._routes.routes_to(services)

    def replaced_routes(self, originals: Iterable[OriginalValue]) -> list[Route]:
        """The route objects that these values come from. Those that reach only the stable version are among them."""
        refs = sorted({original.route for original in originals})
        return [route for ref in refs if (route := self._routes.get(ref)) is not None]

    @property
    def route_changes(self) -> int:
        """Increases with every change of a route object."""
        return self._routes.changes

    def statuses(self, canary: Canary) -> Iterator[RouteStatus]:
        """How requests reach a canary through each route object.

        Objects are skipped if those of their namespace have too many backends of this canary together. Otherwise the
        users of one namespace could block the daemon with many large objects that lead to any canary.
        """
        backends, services = canary.backends, canary.services
        sizes = Counter[str]()
        for position, route in enumerate(self.routes(canary)):
            namespace = route.ref.namespace
            if sizes[namespace] <= MAX_CANARY_BACKENDS:
                sizes[namespace] += route.count_backends(services)
            is_skipped, is_checked = sizes[namespace] > MAX_CANARY_BACKENDS, position < _MAX_CHECKED_ROUTES
            yield self.status(route, backends, skip=is_skipped, check=is_checked)

    def status(self, route: Route, backends: CanaryBackends, *, skip: bool = False, check: bool = True) -> RouteStatus:
        """How requests reach a canary through a route object. With ``skip``, the object is not inspected.

        With ``check``, the patch to zero is checked before an alert needs it.
        """
        status = routes.skip(route) if skip else self._routes.status(route, backends, check=check)
        if ownership.has_consent(route, backends, self.grants):
            return status
        return dataclasses.replace(status, has_consent=False)

    def refuse_patch(self, patch: RoutePatch, backends: CanaryBackends) -> str:
        """The reason against a patch of a route object for a canary. Raises the same errors as ``RouteIndex``."""
        return self._routes.refuse_patch(patch, backends, self.grants)

    def routes_known(self, canary: Canary) -> bool:
        """Whether Pullback can read and write the routes of this canary.

        It cannot if Flagger uses another provider, or if the backends are unknown, as for a Rollout whose
        DestinationRule does not exist.
        """
        return bool(canary.services) and (not canary.provider or canary.provider in FLAGGER_PROVIDERS)

    def original_values(self, route: RouteRef) -> list[OriginalValue]:
        """What rollbacks have replaced in this route object and not restored yet."""
        return self._records.original_values(route)

    def is_managed(self, service: Service) -> bool:
        """Whether a canary with a controller uses this Service."""
        refs = self._canaries_by_service.get(service, ())
        return any(self._canaries[ref].controller is not Controller.NONE for ref in refs)

    def records(self, ref: CanaryRef) -> tuple[Rollback, ...]:
        """Rollbacks of a canary, oldest first."""
        return self._records.records(ref)

    def record(self, ref: CanaryRef, name: str) -> Rollback | None:
        return self._records.get(ref, name)

    def all_records(self) -> Iterator[Rollback]:
        return self._records.all()

    def revisions(self, ref: CanaryRef) -> tuple[CanaryRevision, ...]:
        """In no particular order."""
        return tuple(self._revisions.get(ref, {}).values())

    def all_revisions(self) -> Iterator[CanaryRevision]:
        return (one for records in tuple(self._revisions.values()) for one in tuple(records.values()))

    def correlate(self, labels: Mapping[str, str]) -> CorrelationResult:
        return self._index.correlate(labels)

    def refusal(self, labels: Mapping[str, str]) -> str:
        """Why the route object that an alert names declares no canary. Empty if the alert names none."""
        namespace = self._labels.find_namespace(labels)
        names = [labels[name] for name in self._labels.canary if labels.get(name)]
        refs = (RouteRef(kind, namespace, name) for name in names for kind in ROUTE_KINDS)
        return next((found for ref in refs if (found := self.discovery.refusals.get(ref))), "")

    # -- changes

    def put_canary(self, canary: Canary) -> None:
        known = self._canaries.get(canary.ref)
        if canary.controller is Controller.NONE:
            # Several objects describe this canary, so it has no version to compare.
            if canary == known:
                return
        elif known is not None and known.uid == canary.uid:
            # A Rollout also changes, in the same version, when its DestinationRule becomes known.
            derived = canary.controller is Controller.ARGO and canary.resource_version == known.resource_version
            if canary == known or (is_not_newer(canary.resource_version, known.resource_version) and not derived):
                return
            canary = correct_start(canary, known, self._clock.now())
        canary = use_recorded_start(canary, self.revisions(canary.ref))
        if known is not None:
            self._unlink(known)
        self._canaries[canary.ref] = canary
        for workload in _workload_names(canary):
            self._canaries_by_workload[workload].add(canary.ref)
        for service in canary.services:
            self._canaries_by_service[service].add(canary.ref)
        if canary.controller is not Controller.NONE and (known is None or _claim(known) != _claim(canary)):
            self.discovery.controller_changed(canary.ref, canary.services | (known.services if known else frozenset()))
        self._update_index(canary)
        self.handle_change(canary.ref)

    def drop_canary(self, ref: CanaryRef) -> None:
        known = self._canaries.pop(ref, None)
        if known is not None:
            self._unlink(known)
            self._index.drop(ref)
            if known.controller is not Controller.NONE:
                self.discovery.controller_changed(ref, known.services)
            self.handle_change(ref)

    def put_workload(self, workload: Workload) -> None:
        known = self._workloads[workload.namespace].get(workload.name)
        self._workloads[workload.namespace][workload.name] = workload
        if known is None or known.version != workload.version:
            self.discovery.workload_changed(*filter(None, (known, workload)))
        self._workload_changed(workload.namespace, workload.name)

    def drop_workload(self, namespace: str, name: str) -> None:
        known = self._workloads[namespace].pop(name, None)
        if known is not None:
            self.discovery.workload_changed(known)
            self._workload_changed(namespace, name)

    def put_route(self, route: Route) -> None:
        known = self._routes.get(route.ref)
        if known is not None and is_not_newer(route.resource_version, known.resource_version):
            return
        before = self._routes.put(route)
        same = before is not None and (before.services, before.hostnames) == (route.services, route.hostnames)
        self.discovery.route_changed(route)
        self._services_changed(route.services | (before.services if before else frozenset()), update_index=not same)

    def drop_route(self, ref: RouteRef) -> None:
        route = self._routes.drop(ref)
        if route is not None:
            self.discovery.route_deleted(ref)
            self._services_changed(route.services, update_index=True)

    def put_rule(self, rule: ServiceSubsets) -> bool:
        """Returns False for a DestinationRule of another namespace than the Service's. It has no effect."""
        if not is_trusted_rule(rule, self._istio_root_namespace):
            self.discovery.drop_rule(rule.namespace, rule.name)
            return False
        self.discovery.put_rule(rule)
        return True

    def put_grant(self, grant: ReferenceGrant) -> None:
        others = tuple(one for one in self.grants.references.get(grant.namespace, ()) if one.name != grant.name)
        self._set_grants(grant.namespace, (*others, grant))

    def drop_grant(self, namespace: str, name: str) -> None:
        self._set_grants(namespace, tuple(one for one in self.grants.references.get(namespace, ()) if one.name != name))

    def _set_grants(self, namespace: str, grants: tuple[ReferenceGrant, ...]) -> None:
        if grants == self.grants.references.get(namespace, ()):
            return
        references = {key: value for key, value in self.grants.references.items() if key != namespace}
        if grants:
            references[namespace] = grants
        self.grants = dataclasses.replace(self.grants, references=references)
        foreign = (one for one in self._routes.all() if one.ref.namespace != namespace)
        concerned = [one for one in foreign if any(owner == namespace for owner, _ in one.services)]
        self.discovery.grants_changed(self.grants, concerned)
        # Host names, and the stable Service of a canary, can come from a route object that has consent.
        self._services_changed(frozenset().union(*(one.services for one in concerned)), update_index=True)

    def put_record(self, record: Rollback) -> None:
        known = self._records.get(record.canary, record.name)
        if known is not None and _is_outdated(record, known):
            return
        self._rediscover(self._records.put(record))
        if record.is_active is not (known is not None and known.is_active):
            self.discovery.record_changed(record.canary)
        self.handle_change(record.canary)

    def drop_record(self, namespace: str, name: str) -> None:
        ref, routes = self._records.drop(namespace, name)
        if ref is not None:
            self.handle_deleted_record(ref, name)
            self._rediscover(routes)
            self.discovery.record_changed(ref)
            self.handle_change(ref)

    def _rediscover(self, routes: Iterable[RouteRef]) -> None:
        """The record of a rollback or of a revision can declare the canary of a route."""
        for ref in routes:
            route = self._routes.get(ref)
            if route is not None:
                self.discovery.route_changed(route)

    def put_revision(self, record: CanaryRevision) -> None:
        known = self._revisions[record.canary].get(record.name)
        if known is not None and _is_outdated(record, known):
            return
        self._revisions[record.canary][record.name] = record
        if known is None or known.phase is not record.phase:
            self._rediscover([RouteRef(record.canary_kind.kind, *dataclasses.astuple(record.canary))])
        canary = self._canaries.get(record.canary)
        if canary is not None:
            self._canaries[record.canary] = use_recorded_start(canary, self.revisions(canary.ref))
        self.handle_change(record.canary)

    def drop_revision(self, namespace: str, name: str) -> None:
        for ref, records in tuple(self._revisions.items()):
            if ref.namespace == namespace and records.pop(name, None) is not None and not records:
                del self._revisions[ref]

    # -- relations between objects

    def _update_index(self, canary: Canary) -> None:
        """Updates the labels by which alerts name this canary."""
        versions = possible_versions(canary, self.workload(canary), self._labels)
        self._index.put(build_identity(canary, versions, self._host_names(canary)))

    def _host_names(self, canary: Canary) -> frozenset[str]:
        names: set[str] = set()
        for backend in canary.backends.canary:
            if not backend.subset:
                names |= set(host_names(backend.key, self._cluster_domain)[1:])
        for route in self.own_routes(canary):
            names |= route.hostnames
        return frozenset(names)

    def _unlink(self, canary: Canary) -> None:
        for workload in _workload_names(canary):
            discard(self._canaries_by_workload, workload, canary.ref)
        for service in canary.services:
            discard(self._canaries_by_service, service, canary.ref)

    def _workload_changed(self, namespace: str, name: str) -> None:
        for ref in limit_canaries(self._canaries_by_workload.get((namespace, name), ())):
            self._update_index(self._canaries[ref])
            self.handle_change(ref)

    def _services_changed(self, services: frozenset[Service], *, update_index: bool) -> None:
        self.discovery.services_changed(services)
        affected: set[CanaryRef] = set()
        for service in services:
            affected.update(limit_canaries(self._canaries_by_service.get(service, ())))
        for ref in affected:
            if update_index:
                self._update_index(self._canaries[ref])
            self.handle_change(ref)


def _is_outdated(record: Rollback | CanaryRevision, known: Rollback | CanaryRevision) -> bool:
    """Whether the store has this version of the record or a newer one."""
    return known.uid == record.uid and is_not_newer(record.resource_version, known.resource_version)


def _claim(canary: Canary) -> tuple[bool, frozenset[Service]]:
    """The Services that discovery must leave to this canary."""
    return canary.controller is Controller.NONE, canary.services


def _workload_names(canary: Canary) -> list[tuple[str, str]]:
    names = (canary.workload, canary.stable_workload)
    return [(canary.workload_namespace, name) for name in names if name]
