"""Applies changed objects to the cache, and updates the canaries that use them.

The store keeps the newest version of each object, so informers and writes can deliver versions in any order.
"""

import asyncio
import contextlib
import dataclasses
import functools
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from typing import Protocol, override

from daemon.cluster.alert_correlator import AlertCorrelator
from daemon.cluster.burst import AlertBurst
from daemon.cluster.cache import ClusterCache
from daemon.cluster.canary_discovery import CanaryDiscovery
from daemon.cluster.correlation.canary_identity import identify
from daemon.cluster.correlation.canary_index import CanaryIndex, CorrelationResult
from daemon.cluster.indexes import discard
from daemon.cluster.policy import (
    earlier_versions,
    failed_builds,
    freezes,
    overrules,
    requested_revisions,
    service_objects,
    summaries,
    unreached_pods,
    way_back,
)
from daemon.cluster.policy.discovery import has_same_declaration
from daemon.cluster.policy.empty_routes import (
    Destinations,
    follow_waking,
    is_stable_empty,
    keep_earlier_labels,
    lacks_stable_port,
)
from daemon.cluster.policy.replica_canaries import find_declaration
from daemon.cluster.policy.revisions import read_verdict
from daemon.cluster.record_owners import RecordOwners
from daemon.cluster.replica_discovery import ReplicaDiscovery
from daemon.cluster.resting_services import RestingServices
from daemon.cluster.service_names import ServiceNames
from daemon.model.alert import LabelNames
from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.freeze import Freeze
from daemon.model.resources import DEPLOYMENT, SERVICES, is_not_newer
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback
from daemon.model.route import ReferenceGrant, Route, RouteRef, Service, ServiceSubsets
from daemon.model.service import ServiceSpec
from daemon.traffic import ownership
from daemon.traffic.controllers import argo_pin
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.controllers.start_times import limit_start, restart_after_return, use_recorded_start
from daemon.traffic.ownership import Grants
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.traffic.routing.kinds.istio import is_trusted_rule
from daemon.util import errors, system
from daemon.util.concurrency.time_slices import TimeSlices, UpdatePriority, UpdateQueue
from daemon.util.concurrency.turns import Turns

_Object = Canary | Route | Workload | Rollback | CanaryRevision | Freeze


class StoreListener(Protocol):
    """Receives the changes of a store."""

    def handle_change(self, ref: CanaryRef) -> None:
        """Called when a canary, or an object that it uses, has changed."""

    def handle_deleted_record(self, ref: CanaryRef, name: str) -> None:
        """Called when a ``Rollback`` is deleted, before ``handle_change``."""


class Store(ClusterCache):
    """The cache together with the methods that change it.

    A changed object is visible immediately. ``updates`` then rebuilds discovered canaries and calls the listeners. In
    between, a canary can be older than its routes. Code that writes for a canary calls ``wait_for_updates`` first.
    """

    def __init__(
        self,
        *,
        clock: system.Clock,
        index: CanaryIndex,
        labels: LabelNames,
        cluster_domain: str,
        grants: Grants,
        istio_root_namespace: str,
    ) -> None:
        super().__init__(labels, grants)
        self._clock = clock
        self.alerts = AlertCorrelator(
            cache=self,
            index=index,
            labels=labels,
            routes=self._routes,
            records=self._records,
            canaries_by_service=self._canaries_by_service,
            clock=clock,
        )
        self._cluster_domain = cluster_domain
        self._istio_root_namespace = istio_root_namespace
        self._canaries_by_workload: defaultdict[tuple[str, str], set[CanaryRef]] = defaultdict(set)
        self._without_router: defaultdict[str, set[CanaryRef]] = defaultdict(set)
        """By namespace, the Rollouts whose share depends on its Services."""
        self._pinning: defaultdict[str, set[CanaryRef]] = defaultdict(set)
        """By namespace, the Rollouts whose hold has pinned a Service to stable."""
        self._revision_canaries: dict[tuple[str, str], CanaryRef] = {}
        self._configuration_canaries: dict[tuple[str, str], CanaryRef] = {}
        self._throttles = Turns()
        self._deleted: dict[object, set[tuple[type, str]]] = {}
        """For each request in progress, the kinds and UIDs of the objects that were dropped since it began."""
        self.burst = AlertBurst()
        self.updates = UpdateQueue()
        self.service_names = names = ServiceNames(self)
        self._owners = RecordOwners(self, names)
        self._by_replicas = ReplicaDiscovery(
            store=self, updates=self.updates, names=names, find_users=self._find_users, on_change=self._rediscover
        )
        self.discovery = CanaryDiscovery(self, self.updates, names, self._by_replicas.has_canary)
        self._resting = RestingServices(self, self.updates, names, self._find_users)
        self.listeners: list[StoreListener] = []
        self._has_synced = False

    def _find_users(self, namespace: str, name: str) -> list[Canary]:
        """The canaries that use this Deployment for one of their versions."""
        return [self._canaries[ref] for ref in self._canaries_by_workload.get((namespace, name), ())]

    def _rediscover(self, stable: Workload) -> None:
        self.discovery.workload_changed(stable)

    # -- alerts

    def correlate(self, labels: Mapping[str, str]) -> CorrelationResult:
        return self.alerts.correlate(labels)

    def refusal(self, labels: Mapping[str, str]) -> str:
        """Why the route object that an alert names declares no canary. Empty if the alert names none."""
        namespace = self._labels.find_namespace(labels)
        names = [labels[name] for name in self._labels.canary if labels.get(name)]
        refs = (RouteRef(kind, namespace, name) for name in names for kind in ROUTE_KINDS)
        return next((found for ref in refs if (found := self.discovery.refusals.get(ref))), "")

    # -- changes

    async def put_answer[Answer: _Object | None](self, request: Awaitable[Answer]) -> Answer:
        """Stores the answer of the API server, unless the watch has reported the deletion of its object meanwhile.

        Nothing would remove that object a second time.
        """
        key = object()
        deleted = self._deleted[key] = set()
        try:
            answer = await request
        finally:
            del self._deleted[key]
        if answer is not None and (type(answer), answer.uid) not in deleted:
            self._put(answer)
        return answer

    async def refresh(self, known: _Object | None, read: Callable[[], Awaitable[_Object | None]]) -> None:
        """Reads an object and stores it, like ``put_answer``. If the object is gone, removes ``known``, its version
        from before the read."""
        with contextlib.suppress(errors.NotFound):
            if await self.put_answer(read()) is not None:
                return
        # The watch can have delivered a new object with the same name meanwhile.
        match known:
            case Route() if self.route(known.ref) is known:
                self.drop_route(known.ref)
            case Canary() if self.canary(known.ref) is known:
                self.drop_canary(known.ref)
            case Workload() if self.workloads(known.namespace).get(known.name) is known:
                self.drop_workload(known.namespace, known.name)
            case Rollback() if self.record(known.canary, known.name) is known:
                self.drop_record(known.namespace, known.name)
            case CanaryRevision() if known in self.revisions(known.canary):
                self.drop_revision(known.namespace, known.name)
            case Freeze() if self._freezes.get(known.namespace) is known:
                self.drop_freeze(known.namespace)

    def _put(self, answer: _Object) -> None:
        match answer:
            case Workload():
                self.put_workload(answer)
            case Route():
                self.put_route(answer)
            case Canary():
                self.put_canary(answer)
            case Rollback():
                self.put_record(answer)
            case CanaryRevision():
                self.put_revision(answer)
            case Freeze():
                self.put_freeze(answer)

    def _note_deletion(self, known: _Object) -> None:
        for deleted in self._deleted.values():
            deleted.add((type(known), known.uid))

    @override
    def put_canary(self, canary: Canary) -> None:
        known = self._canaries.get(canary.ref)
        if known is not None and known.uid == canary.uid:
            if _is_outdated_canary(canary, known):
                return
            canary = controller_of(canary).follow_start(canary, known, self._clock.now())
            if (stable := canary.own_stable_workload) is not None and not stable.ready_replicas:
                stable = follow_waking(stable, known.own_stable_workload)
                canary = dataclasses.replace(canary, own_stable_workload=stable)

        canary = self._add_history(canary)
        if canary == known:
            return

        with self.updates.change(canary.ref.namespace):
            self._link(canary, known)
            if known is None or known.other_names != canary.other_names:
                self._take_names(canary)
            if known is None or known.revision != canary.revision:
                self._add_earlier_revisions(canary)
            if not canary.has_controller and (known is None or _describe_place(known) != _describe_place(canary)):
                for owner in sorted({canary.ref, *(record.canary for record in self._owners.list_releases(canary))}):
                    self._move_records(owner)

    def _link(self, canary: Canary, known: Canary | None) -> None:
        if known is not None:
            self._unlink(known)
        self._canaries[canary.ref] = canary

        self._owners.link(canary)
        for workload in _workload_names(canary):
            self._canaries_by_workload[workload].add(canary.ref)
        for service in canary.services:
            self._canaries_by_service[service].add(canary.ref)
        if unreached_pods.depends_on_services(canary):
            self._without_router[canary.ref.namespace].add(canary.ref)
        if canary.hold is not None and canary.hold.pinned_service:
            self._pinning[canary.ref.namespace].add(canary.ref)
        self._update_index(canary)

        if canary.has_controller and (known is None or _claim(known) != _claim(canary)):
            self.discovery.controller_changed(canary.ref, canary.services | (known or canary).services)
        if known is None or known.object_kind != canary.object_kind:
            self._by_replicas.namespace_changed(canary.workload_namespace)
        if known is None or _workload_names(known) != _workload_names(canary):
            for workload in (*_workload_names(canary), *_workload_names(known or canary)):
                self._resting.workload_changed(*workload)

        self.notify(canary.ref)

    def _take_names(self, canary: Canary) -> None:
        """Lets the other names of a canary lead to it, while no canary has one of them as its own."""
        owners = {self._names.get(name, name) for name in canary.names}
        if self._names.get(canary.ref) not in self._canaries:
            self._names.pop(canary.ref, None)
        self._names |= dict.fromkeys(canary.names[1:], canary.ref)
        for owner in sorted(owners - {canary.ref}):
            self._move_records(owner)

    def _move_records(self, owner: CanaryRef) -> None:
        """Moves the records of ``owner`` that now belong to another canary."""
        self._move_rollbacks(self.records(owner))
        for revision in (*self.revisions(owner), *self.configuration_records(owner)):
            if self._owners.assign(revision).canary != owner:
                self.drop_revision(revision.namespace, revision.name)
                self.put_revision(revision)

    def _move_rollbacks(self, records: Iterable[Rollback]) -> None:
        """Moves those rollbacks that belong to another canary. That canary continues a rollback from the record, as a
        new leader does."""
        for rollback in records:
            if self._owners.assign(rollback) is not rollback:
                self.drop_record(rollback.namespace, rollback.name)
                self.put_record(rollback)

    def _add_history(self, canary: Canary) -> Canary:
        revisions = self.revisions(canary.ref)
        stable = self.stable_workload(canary)
        images = stable.all_images if stable is not None else ()
        canary = restart_after_return(use_recorded_start(canary, revisions), self.workload(canary), revisions)
        canary = limit_start(canary, self._clock.now())
        rollbacks = self.records(canary.ref)
        canary = earlier_versions.add(canary, self.configuration_records(canary.ref), revisions, rollbacks)
        if others := self._owners.list_namesakes(canary):
            canary = earlier_versions.without_other_services(canary, revisions, others)
        return way_back.mark(self._follow_workload(canary), revisions, rollbacks, images)

    def _follow_workload(self, canary: Canary) -> Canary:
        workload = self.workload(canary)
        if workload is not None and workload.is_from_flux != canary.can_be_from_flux:
            canary = dataclasses.replace(canary, can_be_from_flux=workload.is_from_flux)
        if unreached_pods.depends_on_services(canary):
            services = self.services(canary.ref.namespace)
            routes = self.routes(canary)
            is_unreached = unreached_pods.are_unreached(canary, workload, services, routes)
            canary = dataclasses.replace(canary, is_promoted_without_users=is_unreached)
        namespace = canary.workload_namespace
        workloads = (workload, self.stable_workload(canary))
        canary = failed_builds.mark(canary, workloads, self.workloads(namespace), self.services(namespace))
        canary = overrules.mark(canary, workload, self.records(canary.ref), self.revisions(canary.ref))
        return self._add_freeze(canary)

    def _add_freeze(self, canary: Canary) -> Canary:
        freeze = None if canary.is_drill else self.freeze(canary.ref.namespace)
        state = freezes.read(self.read_freeze_facts(freeze, canary)) if freeze is not None else None
        return canary if state == canary.freeze else dataclasses.replace(canary, freeze=state)

    def put_freeze(self, freeze: Freeze) -> None:
        known = self._freezes.get(freeze.namespace)
        # A late event can be about a deleted freeze that another one has followed, so the UID does not matter.
        if known is None or not is_not_newer(freeze.resource_version, known.resource_version):
            self._freezes[freeze.namespace] = freeze
            self._freeze_changed(freeze.namespace)

    def drop_freeze(self, namespace: str) -> None:
        if (known := self._freezes.pop(namespace, None)) is not None:
            self._note_deletion(known)
            self._freeze_changed(namespace)

    def put_earlier_freeze(self, namespace: str, freeze: Freeze | None) -> None:
        self._earlier_freezes.pop(namespace, None)
        if freeze is not None:
            self._earlier_freezes[namespace] = freeze
        self._freeze_changed(namespace)

    def _freeze_changed(self, namespace: str) -> None:
        for canary in self.canaries_in(namespace):
            self._canaries[canary.ref] = self._add_freeze(canary)
            if self._canaries[canary.ref] is not canary:
                self.notify(canary.ref)
        self.notify(CanaryRef(namespace, ""))  # a namespace without a canary has work for the leader too

    def _update_history(self, ref: CanaryRef) -> None:
        if ref in self._canaries:
            self._canaries[ref] = self._add_history(self._canaries[ref])

    @override
    def drop_canary(self, ref: CanaryRef) -> None:
        known = self._canaries.pop(ref, None)
        if known is not None:
            self._unlink(known)
            self._note_deletion(known)
            self.alerts.drop(ref)
            with self.updates.change(ref.namespace):
                if known.has_controller:
                    self.discovery.controller_changed(ref, known.services)
                self._by_replicas.namespace_changed(ref.namespace)
                for workload in _workload_names(known):
                    self._resting.workload_changed(*workload)
                self._move_records(ref)
                self.notify(ref)

    def put_workload(self, workload: Workload) -> None:
        known = self._workloads[workload.namespace].get(workload.name)
        if known is not None and _is_outdated_workload(workload, known):
            return
        self._workloads[workload.namespace][workload.name] = follow_waking(keep_earlier_labels(workload, known), known)
        self.alerts.replace_workload(known, workload)
        declared = workload.declared_workloads
        with self.updates.change(workload.namespace):
            if known is None or known.version != workload.version or known.declared_workloads != declared:
                self.discovery.workload_changed(*filter(None, (known, workload)))
                self.updates.add(self._canary_workload_changed, [(workload.namespace, workload.name)])
            self.updates.add(self._workload_changed, [(workload.namespace, workload.name)])
            self._by_replicas.object_changed(DEPLOYMENT, workload.namespace, workload.name, declared)
            self._resting.workload_changed(workload.namespace, workload.name)

    def drop_workload(self, namespace: str, name: str) -> None:
        known = self._workloads[namespace].pop(name, None)
        if not self._workloads[namespace]:
            del self._workloads[namespace]
        self.alerts.replace_workload(known, None)
        if known is not None:
            self._note_deletion(known)
            with self.updates.change(namespace):
                self.discovery.workload_changed(known)
                self.updates.add(self._canary_workload_changed, [(namespace, name)])
                self.updates.add(self._workload_changed, [(namespace, name)])
                self._by_replicas.object_changed(DEPLOYMENT, namespace, name, None)
                self._resting.workload_changed(namespace, name)

    def put_service(self, service: ServiceSpec) -> None:
        if service != (known := super().services(service.namespace).get(service.name)):
            marks = self.service_names.replace_service(known, service)
            self._routes.set_service(service.namespace, service.name, service)
            self._by_replicas.object_changed(SERVICES.kind, service.namespace, service.name, service.declared_workloads)
            self._service_spec_changed((service.namespace, service.name), marks, is_redirected=service.is_redirected)

    def drop_service(self, namespace: str, name: str) -> None:
        marks = self.service_names.replace_service(self.services(namespace).get(name), None)
        self._routes.set_service(namespace, name, None)
        self._by_replicas.object_changed(SERVICES.kind, namespace, name, None)
        self._service_spec_changed((namespace, name), marks, is_redirected=False)

    def _service_spec_changed(self, service: Service, marks: set[CanaryRef], *, is_redirected: bool) -> None:
        """Updates what depends on a changed Service. ``marks`` are the names that its annotation has had before and
        after the change."""
        recorded = {record.stored_ref for record in self.service_names.releases.of_services(service[0], [service])}
        with self.updates.change(service[0]):
            self.updates.add(self._name_changed, sorted(marks | recorded))
            self.discovery.service_spec_changed(service)
            self._resting.services_changed([service])
            self.updates.add(self.notify, self.discovery.find_canaries(service))
            self.updates.add(self._follow_services, tuple(self._without_router.get(service[0], ())))
            # In a freeze, a suspended Flagger does not repair its Service.
            if is_redirected or self.freeze(service[0]) is not None:
                self.updates.add(self._service_changed, [service])

    def put_route(self, route: Route) -> None:
        known = self._routes.get(route.ref)
        if known is not None and is_not_newer(route.resource_version, known.resource_version):
            return
        if known is not None and route.has_own_fields:
            # A write takes its fields from their owners, and the object keeps no trace of who that was.
            route = dataclasses.replace(route, before_own_write=known.last_without_own_fields)
        self._routes.put(route)
        with self.updates.change(route.ref.namespace):
            if known is None or not (has_same_declaration(known, route) and self._follow_weights(route)):
                self._route_changed(route.ref, route.services | (known or route).services)
                self.discovery.hosts_changed(route)

    def _follow_weights(self, route: Route) -> bool:
        """Updates the only canary of a route without a rediscovery, and returns whether that was possible. An object
        that leads to several canaries needs the time slices of a rediscovery."""
        refs = {*self._canaries_by_service.get(service, ()) for service in route.services}
        if len(refs) != 1 or not self.discovery.follow_weights(route, *refs):
            return False
        self.notify(*refs)
        return True

    def drop_route(self, ref: RouteRef) -> None:
        route = self._routes.drop(ref)
        if route is not None:
            self._note_deletion(route)
            self._route_changed(ref, route.services)

    def destinations(self, canary: Canary) -> Destinations:
        """What the backends of a canary can lead to. It includes route objects that lead only to the stable version."""
        backends = canary.backends
        both = dataclasses.replace(backends, shared=backends.shared | {one.key for one in backends.stable})
        routes = [route for route in self.routes_to(both) if ownership.has_consent(route, both, self.grants)]
        return self._follow(canary, routes)

    def reachable_stable(self, canary: Canary) -> Workload | None:
        """The stable workload for a decision to move requests: pods that its routes cannot reach are not ready."""
        stable = self.stable_workload(canary)
        if stable is None or not stable.ready_replicas or canary.has_controller or canary.is_by_replicas:
            return stable
        if not (canary.subset_label_names or self.services(stable.namespace)):
            return stable
        state = self._follow(canary, self.own_routes(canary))
        if is_stable_empty(state) or lacks_stable_port(state, self.services(stable.namespace)):
            return dataclasses.replace(stable, ready_replicas=0, is_outside_subset=True)
        return stable

    def _follow(self, canary: Canary, routes: Sequence[Route]) -> Destinations:
        """Collects the ``Destinations`` of these routes. Under a controller it has no selectors, because a controller
        writes those of its Services itself."""
        stable = () if canary.has_controller else canary.backends.stable
        services = (self.services(one.namespace).get(one.service) for one in stable)
        selectors = {(one.namespace, one.name): one.selector for one in services if one is not None}
        workloads = self.workloads(canary.workload_namespace)
        return Destinations(
            canary, routes, workloads=workloads, subsets=self.discovery.subsets(canary.backends), selectors=selectors
        )

    def put_rule(self, rule: ServiceSubsets) -> bool:
        """Stores a DestinationRule. Returns False for one of another namespace than the Service's, which has no
        effect."""
        is_trusted = is_trusted_rule(rule, self._istio_root_namespace)
        is_changed = is_trusted and rule != self.discovery.rule(rule.namespace, rule.name)
        self.discovery.set_rule(rule.namespace, rule.name, rule if is_trusted else None)
        if is_changed:
            with self.updates.change(rule.namespace):
                self.updates.add(self._service_changed, [rule.service])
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

    def record_version(self, namespace: str, name: str) -> str | None:
        known = self._records.find(namespace, name)
        return None if known is None else known.resource_version

    def revision_version(self, namespace: str, name: str) -> str | None:
        ref = self._revision_canaries.get((namespace, name))
        return None if ref is None else self._revisions[ref][name].resource_version

    def put_record(self, record: Rollback) -> None:
        record = self._owners.assign(record)
        known = self._records.find(record.namespace, record.name)
        if known is not None and _is_outdated(record, known):
            return
        # A record of the first list can be old, so its arrival says nothing about its release.
        canary = self.canary(record.canary) if self._has_synced else None
        self._replace_record(known, requested_revisions.add_at_arrival(record, known, canary))

    def note_sync(self) -> None:
        """Notes that every resource has been listed."""
        self._has_synced = True
        for canary in tuple(self.canaries()):
            self._add_earlier_revisions(canary)

    def _add_earlier_revisions(self, canary: Canary) -> None:
        for known in self.records(canary.ref) if self._has_synced else ():
            record = requested_revisions.add_by_creation(
                known, canary, self.workload(canary), self.revisions(canary.ref)
            )
            if record is not known:
                self._replace_record(known, record)

    def _replace_record(self, known: Rollback | None, record: Rollback) -> None:
        with self.updates.change(record.namespace):
            if known is not None and known.canary != record.canary:
                self.drop_record(known.namespace, known.name)
                known = None
            self.discovery.routes_changed(self._records.put(record))
            self.discovery.rollback_written(record)
            self._update_history(record.canary)
            if record.is_active is not (known is not None and known.is_active):
                self._rollback_changed(record)
            self.notify(record.canary)

    def drop_record(self, namespace: str, name: str) -> None:
        known = self._records.find(namespace, name)
        if known is None:
            return
        self._note_deletion(known)
        _, routes = self._records.drop(namespace, name)
        for listener in self.listeners:
            listener.handle_deleted_record(known.canary, name)
        self._update_history(known.canary)
        with self.updates.change(namespace):
            self.discovery.routes_changed(routes)
            self.discovery.rollback_written(known)
            self._rollback_changed(known)
            self.notify(known.canary)

    def _rollback_changed(self, record: Rollback) -> None:
        self.discovery.record_changed(record.canary)
        self._resting.rollback_changed(record.canary)
        for release in self.service_names.releases.of_revision(record.namespace, record.revision):
            # The other canaries of the service wait for the name of a rolled-back one that is absent.
            if self.canary(release.canary) is None:
                self.updates.add(self._name_changed, [release.stored_ref])

    def put_revision(self, record: CanaryRevision) -> None:
        record = self._owners.assign(record)
        if record.generation:
            self._put_configuration(record)
            return
        ref = record.canary
        known = self._revisions.get(ref, {}).get(record.name)
        is_completion = known is not None and known.is_summary and known.resource_version == record.resource_version
        if known is not None and _is_outdated(record, known) and not is_completion:
            return
        with self.updates.change(ref.namespace):
            self._replace_revision(known, record)
            self._history_changed(ref)
        # A record that was read for a write stays whole until the service has another release.
        if known is None or (known.is_summary and not is_completion):
            self._summarize_past(ref)

    def put_summaries(self, records: Sequence[CanaryRevision]) -> None:
        """Stores many records of one namespace. Unlike ``put_revision``, it updates each canary only once."""
        new = [record for record in records if (record.namespace, record.name) not in self._revision_canaries]
        if not new:
            return
        with self.updates.change(new[0].namespace):
            assigned = list(map(self._owners.assign, new))
            for record in assigned:
                self._replace_revision(None, record)
            for ref in sorted({record.canary for record in assigned}):
                self._history_changed(ref)
                self._summarize_past(ref)

    def _history_changed(self, ref: CanaryRef) -> None:
        self._update_history(ref)
        self.notify(ref)

    def _replace_revision(self, known: CanaryRevision | None, record: CanaryRevision) -> None:
        ref = record.canary
        if known is None:
            self.drop_revision(ref.namespace, record.name)  # it can have belonged to another canary
        self._revisions[ref][record.name] = record
        self._revision_canaries[ref.namespace, record.name] = ref
        self._held_for_neighbors.pop((ref.namespace, record.name), None)
        if not record.is_ended and read_verdict(record).memory.neighbor:
            self._held_for_neighbors[ref.namespace, record.name] = record
        self._with_missed_alerts.pop((ref.namespace, record.name), None)
        if not all(missed.is_resolved for missed in record.missed_alerts):
            self._with_missed_alerts[ref.namespace, record.name] = record
        self._index_closed_rules(ref, known, record)
        if known is None or known.phase is not record.phase:
            self.discovery.release_changed(record)
        if self._index_release(known, record):
            self._move_rollbacks(self.records_of_revision(record.namespace, record.revision))

    def _summarize_past(self, ref: CanaryRef) -> None:
        records = self.revisions(ref)
        for record in summaries.list_past(records, self._clock.now()):
            self._revisions[ref][record.name] = summary = summaries.summarize(record, neighbor=records[0])
            self._revision_canaries[ref.namespace, record.name] = summary.canary
            self.service_names.releases.replace(record, summary)

    def _index_release(self, before: CanaryRevision | None, after: CanaryRevision | None) -> bool:
        """Updates the index of releases. Returns whether the change can concern the name or the last release of a
        service without a controller."""
        releases = self.service_names.releases
        changed = releases.replace(before, after)
        for record in changed:
            sharing = releases.with_canary_objects(record.namespace, service_objects.list_canary_objects(record))
            with self.updates.change(record.namespace):
                self._releases_changed([record, *sharing])
                self.updates.add(self._name_changed, [record.stored_ref])
        return bool(changed)

    def _canary_workload_changed(self, workload: tuple[str, str]) -> None:
        """Rebuilds the services whose earlier canary had this Deployment. It can have gone, or can run another service
        now."""
        named = service_objects.ObjectName(DEPLOYMENT, *workload)
        self._releases_changed(self.service_names.releases.with_canary_objects(named.namespace, [named]))

    def _releases_changed(self, records: Iterable[CanaryRevision]) -> None:
        self._rebuild_services(set(filter(None, map(service_objects.read_stable_service, records))))

    def _name_changed(self, ref: CanaryRef) -> None:
        """Rebuilds the services that claim this name. Another service, or another canary of the same one, can have the
        right to it now."""
        holder = self.canary(self.find_ref(ref))
        held = service_objects.list_stable_services(holder) if holder is not None else set()
        self._rebuild_services(self.service_names.list_claimants(ref) | held)

    def _rebuild_services(self, stable: Iterable[Service]) -> None:
        for service in sorted(stable):
            self.discovery.service_spec_changed(service)
            self._by_replicas.namespace_changed(service[0])
            self._resting.services_changed([service])

    def _put_configuration(self, record: CanaryRevision) -> None:
        records = self._configurations.setdefault(record.canary, {})
        if record.name not in records or not _is_outdated(record, records[record.name]):
            records[record.name] = record
            self._configuration_canaries[record.namespace, record.name] = record.canary
            self._update_history(record.canary)
            self.notify(record.canary)

    def _drop_configuration(self, namespace: str, name: str) -> None:
        ref = self._configuration_canaries.pop((namespace, name), None)
        if ref is not None:
            self._note_deletion(self._configurations[ref].pop(name))
            if not self._configurations[ref]:
                del self._configurations[ref]
            self._update_history(ref)

    def drop_revision(self, namespace: str, name: str) -> None:
        self._drop_configuration(namespace, name)
        self._held_for_neighbors.pop((namespace, name), None)
        self._with_missed_alerts.pop((namespace, name), None)
        ref = self._revision_canaries.pop((namespace, name), None)
        if ref is not None:
            known = self._revisions[ref].pop(name)
            if not self._revisions[ref]:
                del self._revisions[ref]
            self._note_deletion(known)
            self._index_closed_rules(ref, known)
            self._index_release(known, None)
            self.notify(ref)

    def _index_closed_rules(self, ref: CanaryRef, *changed: CanaryRevision | None) -> None:
        """Updates the index of closed rules. A route object still describes its canary while its rules are closed."""
        routes = {one.route for record in filter(None, changed) for one in record.closed_rules}
        if not routes:
            return
        closed = {one.route for record in self.revisions(ref) for one in record.closed_rules}
        for route in routes:
            if route in closed:
                self._closed_rules[route].add(ref)
            else:
                discard(self._closed_rules, route, ref)
        with self.updates.change(ref.namespace):
            self.discovery.routes_changed(routes)

    # -- updates after a change

    async def wait_for_updates(self, ref: CanaryRef) -> None:
        """Waits until the canary reflects all objects in the store. Returns immediately if there is no backlog.

        Only the canary's own namespace and those with its consent can cause a long wait.
        """
        if not self.updates.has_backlog:
            return
        if (canary := self.canary(ref)) is not None:
            slices = TimeSlices()
            for _ in self.statuses(canary.backends):  # otherwise the caller would plan all routes in one callback
                await slices.yield_if_due()
            if controller_of(canary).traits.has_one_object:
                return

        namespaces = {ref.namespace, canary.workload_namespace if canary else ref.namespace}

        def is_done() -> bool:
            return not any(self.has_updates(one, UpdatePriority.INDEX) for one in namespaces)

        await self.updates.wait_until(is_done)
        self.discovery.rebuild_first(ref)
        await self.updates.wait_until(is_done)

    async def wait_in_background(self, ref: CanaryRef) -> None:
        """Waits like ``wait_for_updates``, but only one task of a namespace continues in each iteration of the event
        loop.

        A change can start the tasks of hundreds of canaries. An alert would otherwise wait for all of them.
        """
        canary = self.canary(ref)
        async with self._throttles[canary.workload_namespace if canary else ref.namespace]:
            await self.burst.wait()
            await asyncio.sleep(0)
            await self.wait_for_updates(ref)

    def has_updates(self, namespace: str, lowest: UpdatePriority = UpdatePriority.REBUILD) -> bool:
        """Whether pending updates can create or change canaries of this namespace."""
        return any(
            source in {namespace, self._istio_root_namespace} or self.grants.allow_namespace(source, namespace)
            for source in self.updates.pending_namespaces(lowest)
        )

    def notify(self, ref: CanaryRef) -> None:
        """Requests a call of the listeners."""
        priority = UpdatePriority.OPEN_ROLLBACK if self._records.has_open(ref) else UpdatePriority.OTHER
        with self.updates.change(ref.namespace):
            self.updates.add(self._call_listeners, [ref], priority)

    def defer_in_burst(self, ref: CanaryRef) -> bool:
        """Whether many alerts wait for their answer. Then the listeners hear of this canary again afterwards."""
        if self.burst.is_active:
            self.burst.defer(ref, functools.partial(self.notify, ref))
        return self.burst.is_active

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
            route = self.route(ref)
            declared = find_declaration(route) if route is not None else None
            self._by_replicas.object_changed(ref.kind, ref.namespace, ref.name, declared)

    def _service_changed(self, service: Service) -> Iterator[None]:
        return map(self._follow_services, tuple(self._canaries_by_service.get(service, ())))

    @override
    def services(self, namespace: str) -> Mapping[str, ServiceSpec]:
        """The Services of a namespace, by name. A pinned Service keeps the selector of its team, so that gateways still
        count it for both versions."""
        services = super().services(namespace)
        for ref in self._pinning.get(namespace, ()):
            services = argo_pin.hide_pin(self._canaries[ref], services)
        return services

    def _follow_services(self, ref: CanaryRef) -> None:
        if ref in self._without_router.get(ref.namespace, ()):
            self._canaries[ref] = self._follow_workload(self._canaries[ref])
        self.notify(ref)

    def _workload_changed(self, key: tuple[str, str]) -> Iterator[None]:
        for canary in filter(None, map(self.canary, tuple(self._canaries_by_workload.get(key, ())))):
            # After a start, the workload can arrive last. Only it shows that a retry has the overruled version.
            self._canaries[canary.ref] = self._follow_workload(canary)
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
        workloads = self.workload(canary), self.stable_workload(canary)
        self.alerts.put(canary, identify(canary, *workloads, self._labels, self._cluster_domain))

    def _unlink(self, canary: Canary) -> None:
        self._owners.unlink(canary)
        discard(self._without_router, canary.ref.namespace, canary.ref)
        discard(self._pinning, canary.ref.namespace, canary.ref)
        for workload in _workload_names(canary):
            discard(self._canaries_by_workload, workload, canary.ref)
        for service in canary.services:
            discard(self._canaries_by_service, service, canary.ref)


def _is_outdated(received: Rollback | CanaryRevision | Workload, known: Rollback | CanaryRevision | Workload) -> bool:
    """Whether the store has this version of the object or a newer one."""
    return known.uid == received.uid and is_not_newer(received.resource_version, known.resource_version)


def _is_outdated_workload(workload: Workload, known: Workload) -> bool:
    if workload.resource_version == known.resource_version:
        return workload == known  # objects from files have no version
    return _is_outdated(workload, known)


def _is_outdated_canary(canary: Canary, known: Canary) -> bool:
    if not canary.has_controller:
        return False  # several route objects describe it, so it has no version to compare
    if canary.resource_version == known.resource_version and not controller_of(canary).traits.has_one_object:
        return False
    return is_not_newer(canary.resource_version, known.resource_version)


def _claim(canary: Canary) -> tuple[bool, frozenset[Service]]:
    """The Services that discovery must leave to this canary."""
    return not canary.has_controller, canary.services


def _describe_place(canary: Canary) -> tuple[object, ...]:
    """What decides which records belong to a canary without a controller."""
    return canary.names, canary.backends.stable, canary.service, canary.workload, canary.revision, canary.is_removed


def _workload_names(canary: Canary) -> list[tuple[str, str]]:
    names = (canary.workload, canary.stable_workload)
    return [(canary.workload_namespace, name) for name in names if name]
