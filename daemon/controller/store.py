"""Cache of the cluster state, filled by informers and by the answers to writes.

It keeps the newest version of each object, so informers and writes can deliver versions in any order. Indexes make the
time of each query independent of the number of canaries.
"""

import dataclasses
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import Protocol

from daemon import ownership, protocols
from daemon.controller.canary_discovery import CanaryDiscovery
from daemon.controller.indexes import RecordIndex, RouteIndex, discard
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
from daemon.policy.versions import correct_analysis_start, display_version, possible_versions, use_recorded_start
from daemon.routing.backends import host_names
from daemon.routing.kinds import FLAGGER_PROVIDERS, ROUTE_KINDS
from daemon.routing.kinds.istio import is_trusted_rule
from daemon.time_slices import UpdatePriority, UpdateQueue


class StoreListener(Protocol):
    """Receives the changes of a store."""

    def handle_change(self, ref: CanaryRef) -> None:
        """Called when a canary, or an object that it uses, has changed."""

    def handle_deleted_record(self, ref: CanaryRef, name: str) -> None:
        """Called when a ``Rollback`` is deleted, before ``handle_change``."""


class Store:
    """Canaries, workloads, routes and records.

    A changed object is visible immediately. ``updates`` then rebuilds discovered canaries and calls the listeners.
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
        self._revision_canaries: dict[tuple[str, str], CanaryRef] = {}
        self.updates = UpdateQueue()
        self.discovery = CanaryDiscovery(self, self.updates)
        self.listeners: list[StoreListener] = []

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
        """The route objects that name a Service of this canary, those of the canary's namespace first."""
        return self.routes_to(canary.backends)

    def own_routes(self, canary: Canary) -> list[Route]:
        """The route objects of the canary's namespace, and those that have its consent."""
        return [one for one in self.routes(canary) if ownership.has_consent(one, canary.backends, self.grants)]

    def routes_to(self, backends: CanaryBackends) -> list[Route]:
        """See ``RouteIndex.routes_to``."""
        return self._routes.routes_to(backends, self.grants)

    def replaced_routes(self, originals: Iterable[OriginalValue]) -> list[Route]:
        """The route objects that these values come from. Those that reach only the stable version are among them."""
        refs = sorted({original.route for original in originals})
        return [route for ref in refs if (route := self._routes.get(ref)) is not None]

    @property
    def route_changes(self) -> int:
        """Increases with every change of a route object."""
        return self._routes.changes

    def statuses(self, backends: CanaryBackends) -> Iterator[RouteStatus]:
        """How requests reach a canary through each route object."""
        canaries = max((len(self._canaries_by_service.get(one, ())) for one in backends.services), default=1)
        return self._routes.statuses(backends, self.grants, canaries)

    def status(self, route: Route, backends: CanaryBackends) -> RouteStatus:
        """How requests reach a canary through one route object."""
        return self._routes.status(route, backends)

    async def refuse_patch(self, patch: RoutePatch, backends: CanaryBackends) -> str:
        """The reason against a patch of a route object for a canary. Raises the same errors as ``RouteIndex``."""
        return await self._routes.refuse_patch(patch, backends, self.grants)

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
        return self._index.correlate(labels, self._find_by_route_host)

    def _find_by_route_host(self, host: str) -> set[CanaryRef]:
        services = self._routes.services_of_host(host, self.grants)
        return {ref for service in services for ref in self._canaries_by_service.get(service, ())}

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
            canary = correct_analysis_start(canary, known, self._clock.now())
        canary = use_recorded_start(canary, self.revisions(canary.ref))
        if known is not None:
            self._unlink(known)
        self._canaries[canary.ref] = canary
        for workload in _workload_names(canary):
            self._canaries_by_workload[workload].add(canary.ref)
        for service in canary.services:
            self._canaries_by_service[service].add(canary.ref)
        self._update_index(canary)
        with self.updates.change(canary.ref.namespace):
            if canary.controller is not Controller.NONE and (known is None or _claim(known) != _claim(canary)):
                self.discovery.controller_changed(canary.ref, canary.services | (known or canary).services)
            self.notify(canary.ref)

    def drop_canary(self, ref: CanaryRef) -> None:
        known = self._canaries.pop(ref, None)
        if known is not None:
            self._unlink(known)
            self._index.drop(ref)
            with self.updates.change(ref.namespace):
                if known.controller is not Controller.NONE:
                    self.discovery.controller_changed(ref, known.services)
                self.notify(ref)

    def put_workload(self, workload: Workload) -> None:
        known = self._workloads[workload.namespace].get(workload.name)
        self._workloads[workload.namespace][workload.name] = workload
        with self.updates.change(workload.namespace):
            if known is None or known.version != workload.version:
                self.discovery.workload_changed(*filter(None, (known, workload)))
            self.updates.add(self._workload_changed, [(workload.namespace, workload.name)])

    def drop_workload(self, namespace: str, name: str) -> None:
        known = self._workloads[namespace].pop(name, None)
        if known is not None:
            with self.updates.change(namespace):
                self.discovery.workload_changed(known)
                self.updates.add(self._workload_changed, [(namespace, name)])

    def put_route(self, route: Route) -> None:
        known = self._routes.get(route.ref)
        if known is None or not is_not_newer(route.resource_version, known.resource_version):
            self._routes.put(route)
            self._route_changed(route.ref, route.services | (known or route).services)

    def drop_route(self, ref: RouteRef) -> None:
        route = self._routes.drop(ref)
        if route is not None:
            self._route_changed(ref, route.services)

    def put_rule(self, rule: ServiceSubsets) -> bool:
        """Returns False for a DestinationRule of another namespace than the Service's. It has no effect."""
        is_trusted = is_trusted_rule(rule, self._istio_root_namespace)
        self.discovery.set_rule(rule.namespace, rule.name, rule if is_trusted else None)
        return is_trusted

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
        with self.updates.change(namespace):
            self.updates.add(self._grants_changed, [namespace])

    def put_record(self, record: Rollback) -> None:
        known = self._records.get(record.canary, record.name)
        if known is not None and _is_outdated(record, known):
            return
        with self.updates.change(record.namespace):
            self.discovery.routes_changed(self._records.put(record))
            if record.is_active is not (known is not None and known.is_active):
                self.discovery.record_changed(record.canary)
            self.notify(record.canary)

    def drop_record(self, namespace: str, name: str) -> None:
        ref, routes = self._records.drop(namespace, name)
        if ref is not None:
            for listener in self.listeners:
                listener.handle_deleted_record(ref, name)
            with self.updates.change(namespace):
                self.discovery.routes_changed(routes)
                self.discovery.record_changed(ref)
                self.notify(ref)

    def put_revision(self, record: CanaryRevision) -> None:
        ref = record.canary
        known = self._revisions.get(ref, {}).get(record.name)
        if known is not None and _is_outdated(record, known):
            return
        if known is None:
            self.drop_revision(ref.namespace, record.name)  # another canary may have used this name
        self._revisions[ref][record.name] = record
        self._revision_canaries[ref.namespace, record.name] = ref
        if ref in self._canaries:
            self._canaries[ref] = use_recorded_start(self._canaries[ref], self.revisions(ref))
        with self.updates.change(ref.namespace):
            if known is None or known.phase is not record.phase:
                self.discovery.routes_changed([RouteRef(record.canary_kind.kind, ref.namespace, ref.name)])
            self.notify(ref)

    def drop_revision(self, namespace: str, name: str) -> None:
        ref = self._revision_canaries.pop((namespace, name), None)
        if ref is not None:
            del self._revisions[ref][name]
            if not self._revisions[ref]:
                del self._revisions[ref]

    # -- updates after a change

    def notify(self, ref: CanaryRef) -> None:
        """Requests a call of the listeners."""
        priority = UpdatePriority.OPEN_ROLLBACK if self._records.has_open(ref) else UpdatePriority.OTHER
        with self.updates.change(ref.namespace):
            self.updates.add(self._call_listeners, [ref], priority)

    def _call_listeners(self, ref: CanaryRef) -> Iterator[object]:
        canary = self._canaries.get(ref)
        if canary is not None and self.listeners:
            yield from self.statuses(canary.backends)  # cached, so that neither listeners nor alerts have to plan
        for listener in self.listeners:
            listener.handle_change(ref)

    def _route_changed(self, ref: RouteRef, services: frozenset[Service]) -> None:
        with self.updates.change(ref.namespace):
            self.discovery.routes_changed([ref])
            self.discovery.services_changed(services)
            self.updates.add(self._service_changed, self._canaries_by_service.keys() & services)

    def _service_changed(self, service: Service) -> Iterator[None]:
        return map(self.notify, tuple(self._canaries_by_service.get(service, ())))

    def _workload_changed(self, key: tuple[str, str]) -> Iterator[None]:
        for canary in filter(None, map(self.canary, tuple(self._canaries_by_workload.get(key, ())))):
            self._update_index(canary)
            self.notify(canary.ref)
            yield

    def _grants_changed(self, namespace: str) -> Iterator[None]:
        for route in self._routes.all():
            if route.ref.namespace != namespace and any(owner == namespace for owner, _ in route.services):
                self._route_changed(route.ref, route.services)
            yield

    def _update_index(self, canary: Canary) -> None:
        """Updates the labels by which alerts name this canary."""
        versions = possible_versions(canary, self.workload(canary), self._labels)
        services = (backend.key for backend in canary.backends.canary if not backend.subset)
        hosts = frozenset(name for service in services for name in host_names(service, self._cluster_domain)[1:])
        self._index.put(build_identity(canary, versions, hosts))

    def _unlink(self, canary: Canary) -> None:
        for workload in _workload_names(canary):
            discard(self._canaries_by_workload, workload, canary.ref)
        for service in canary.services:
            discard(self._canaries_by_service, service, canary.ref)


def _is_outdated(record: Rollback | CanaryRevision, known: Rollback | CanaryRevision) -> bool:
    """Whether the store has this version of the record or a newer one."""
    return known.uid == record.uid and is_not_newer(record.resource_version, known.resource_version)


def _claim(canary: Canary) -> tuple[bool, frozenset[Service]]:
    """The Services that discovery must leave to this canary."""
    return canary.controller is Controller.NONE, canary.services


def _workload_names(canary: Canary) -> list[tuple[str, str]]:
    names = (canary.workload, canary.stable_workload)
    return [(canary.workload_namespace, name) for name in names if name]
