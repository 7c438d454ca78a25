"""Updates canaries without a controller when route objects, DestinationRules or Deployments change.

Each change rebuilds the canaries that it can concern from the objects in the store. Only the relations between objects
are remembered. A Service that belongs to a canary with a controller is skipped. A route object makes one *claim*, or
one for each of its services.
"""

import dataclasses
import functools
import itertools
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence, Set
from typing import Any

from daemon.cluster.cache import ClusterCache
from daemon.cluster.indexes import discard
from daemon.cluster.policy import discovery, revisions, service_objects, shared_routes
from daemon.cluster.policy.discovery import ClaimKey, RouteClaim
from daemon.cluster.policy.service_objects import ObjectName
from daemon.cluster.route_services import RouteServices, WorkloadFinders
from daemon.cluster.service_names import ServiceNames, UnnamedCanary
from daemon.model import annotations
from daemon.model.annotation_scope import AnnotationScope
from daemon.model.canary import Canary, CanaryPhase, CanaryRef, Workload
from daemon.model.resources import FLAGGER_CANARY
from daemon.model.revision import CanaryRevision, newest
from daemon.model.rollback import Rollback
from daemon.model.route import (
    Backend,
    CanaryBackends,
    Route,
    RouteRef,
    Service,
    ServiceSubsets,
    used_backends,
    whole_services,
)
from daemon.model.service import ServiceSpec
from daemon.traffic import ownership
from daemon.traffic.routing import routes
from daemon.traffic.routing.backends import CANARY_ANNOTATION, base_name
from daemon.traffic.routing.kinds.ingress.nginx import find_main_backends
from daemon.util.concurrency.time_slices import END_SLICE, UpdatePriority, UpdateQueue

_MAX_QUICK_BACKENDS = 200
"""The most backends in all route objects of a canary that ``follow_weights`` handles. More of them need the time slices
of a rebuild."""
_MAX_ORIGINAL_VALUES = 200
"""Discovery reads at most this many original values of a route object to find the canary that was rolled back."""


class CanaryDiscovery:
    """Puts the canaries that route objects describe into the store, and removes them. The store calls it for each
    change."""

    def __init__(
        self,
        store: ClusterCache,
        updates: UpdateQueue,
        names: ServiceNames,
        has_replica_canary: Callable[[Workload, Workload | None], bool],
    ) -> None:
        self._store = store
        self._names = names
        self._has_replica_canary = has_replica_canary
        self._updates = updates
        finders = (functools.partial(self._find_workload, named="", stable=stable) for stable in (False, True))
        self._services = RouteServices(store, names.releases, WorkloadFinders(*finders))
        self._outdated: set[ClaimKey] = set()
        """Claims whose canary waits for a rebuild."""
        self.refusals: dict[RouteRef, str] = {}
        """Route objects that cannot declare their canary, with the reason."""
        self._earlier: dict[RouteRef, tuple[object, Route | None]] = {}
        """Input and result of ``_undo_rollbacks``."""
        self._primaries: dict[ClaimKey, RouteClaim | None] = {}
        """The primary route of each claim's canary, ``None`` without a canary. Valid until the next change."""
        self._claims: dict[ClaimKey, RouteClaim] = {}
        self._by_route: defaultdict[RouteRef, set[ClaimKey]] = defaultdict(set)
        self._by_backend: defaultdict[Backend, set[ClaimKey]] = defaultdict(set)
        self._by_service: defaultdict[Service, set[ClaimKey]] = defaultdict(set)
        self._by_workload: defaultdict[tuple[str, str], set[ClaimKey]] = defaultdict(set)
        """Claims whose canary pods run in the same Deployment, as (namespace, name)."""
        self._by_workload_key: defaultdict[tuple[str, str], set[ClaimKey]] = defaultdict(set)
        """Claims by the Deployments that can run their pods, as (namespace, ``workload_keys``)."""
        self._by_name: defaultdict[CanaryRef, set[ClaimKey]] = defaultdict(set)
        self._by_absent_object: defaultdict[ObjectName, set[ClaimKey]] = defaultdict(set)
        """Claims with ``is_canary_absent``, by the objects of that canary."""
        self._canary_of: dict[ClaimKey, CanaryRef] = {}
        self._routes_of: defaultdict[CanaryRef, set[ClaimKey]] = defaultdict(set)
        """The inverse of ``_canary_of``."""
        self._rules: dict[tuple[str, str], ServiceSubsets] = {}
        self._rules_of: defaultdict[Service, dict[tuple[str, str], ServiceSubsets]] = defaultdict(dict)

    # -- changes

    def routes_changed(self, refs: Iterable[RouteRef]) -> None:
        """Updates the claims of these route objects, after they or the grants or records that their declarations depend
        on have changed."""
        self._updates.add(self._update_claims, refs)

    def _claims_changed(self, keys: Iterable[ClaimKey]) -> None:
        self.routes_changed(key.route for key in keys)

    def follow_weights(self, route: Route, ref: CanaryRef) -> bool:
        """Updates the only canary of an object whose declaration is the same. False if that needs a rebuild."""
        key = ClaimKey(route.ref)
        claim = self._claims.get(key)
        canary = self._store.canary(ref)
        if claim is None or canary is None or self._canary_of.get(key) != ref or route.uid != canary.uid:
            return bool(route.controller_owner) and canary is not None and canary.has_controller

        workload = self._store.workload(canary)
        stable = self._store.stable_workload(canary)
        if workload is None or canary.hold is not None or claim.backends != discovery.declared_backends(route):
            return False
        if self._awaits_weight(canary):
            return False
        if canary.resource_version != claim.route.resource_version:
            return False  # it has the annotations from the answer to a write
        if sum(one.size for one in self._store.routes(canary)) > _MAX_QUICK_BACKENDS:
            return False
        paths = self._store.status(route, claim.backends).paths
        if not paths or claim.weighted != any(path.weighted for path in paths):
            return False

        self._claims[key] = dataclasses.replace(claim, route=route)
        self._primaries.clear()
        at_zero = all(status.at_zero for status in self._store.statuses(canary.backends))
        staged = canary.stage_driven and not self._is_finished(canary.ref, workload)
        is_probed = discovery.is_probed_first(canary, workload, stable, self._store.revisions(canary.ref))
        phase = discovery.find_phase(at_zero=at_zero, staged=staged or is_probed, workload=workload, stable=stable)
        self._store.put_canary(
            dataclasses.replace(canary, phase=phase, resource_version=route.resource_version, observed_traffic_end=None)
        )
        return True

    def services_changed(self, services: Iterable[Service]) -> None:
        """A route object that describes no canary itself sends requests to these Services, or no longer does."""
        self._updates.add(self._rebuild_service, (one for one in services if one in self._by_service))

    def service_spec_changed(self, service: Service) -> None:
        """Handles a change of a Service. Its selector can lead to another Deployment, and its protection can make an
        Ingress a stand-in."""
        self._claims_changed(self._by_service.get(service, ()))
        self.routes_changed(self._services.list_dependents(*service))
        self._update_stand_ins([service])

    def hosts_changed(self, route: Route) -> None:
        """Updates the canary Ingresses that share a host with this route. They take their stable backend from the main
        Ingress of that host."""
        self.routes_changed(other.ref for other in self._store.routes_with_same_hosts(route) if other.is_alternative)

    def workload_changed(self, *versions: Workload) -> None:
        """Handles a change of a Deployment. ``versions`` are the Deployment before the change, after it, or both."""
        for one in versions:
            for key in (one.name, discovery.application_key(one)):
                self.routes_changed(self._services.list_dependents(one.namespace, key))
                refs = self._by_workload_key.get((one.namespace, key), ())
                self._updates.add(self._update_workload, refs)

    def controller_changed(self, canary: CanaryRef, services: Iterable[Service]) -> None:
        """Updates the claims when the canary of a controller takes or frees its name and its Services."""
        self._claims_changed(*self._by_service.get(service, ()) for service in services)
        self._request_rebuild({*self._by_name.get(canary, ()), *self._routes_of.get(canary, ())})

    def record_changed(self, canary: CanaryRef) -> None:
        """Handles a rollback that has become active, or has ended. An active one decides between objects, and keeps a
        stable backend."""
        refs = self._by_name.get(canary, set()) | self._routes_of.get(canary, set())
        refs &= self._claims.keys()
        is_alone = len(refs) == 1 and refs == self._routes_of.get(canary)
        if not (is_alone and all(self._claims[one].backends.has_stable for one in refs)):
            self._request_rebuild(refs)

    def rollback_written(self, record: Rollback) -> None:
        """Updates the shared route objects that a rollback has written, unless it names its service. Without that name,
        it can keep the services of an object together."""
        written = () if record.service else record.weights
        self.routes_changed(filter(self._services.has_several, (change.route for change in written)))

    def release_changed(self, record: CanaryRevision) -> None:
        """Handles a record that is new, or has another phase. Such a record can describe a canary that its route object
        no longer names."""
        canary = self._store.canary(record.canary)
        named = RouteRef(record.canary_kind.kind, record.namespace, discovery.read_route_name(record))
        self.routes_changed({named, canary.own_route if canary is not None else named})

    def rebuild_first(self, canary: CanaryRef) -> None:
        """Moves a pending rebuild of this canary before those of other canaries."""
        with self._updates.change(canary.namespace):
            self._request_rebuild(self._outdated & self._routes_of.get(canary, set()))

    def find_canaries(self, service: Service) -> set[CanaryRef]:
        """The canaries that use the Service for one of their versions."""
        return {self._canary_of[ref] for ref in self._by_service.get(service, ()) if ref in self._canary_of}

    def rule(self, namespace: str, name: str) -> ServiceSubsets | None:
        """Returns the latest version of a DestinationRule."""
        return self._rules.get((namespace, name))

    def subsets(self, backends: CanaryBackends) -> dict[Service, dict[str, Mapping[str, str]]]:
        """The pod labels of all subsets, for those Services of a canary that have a DestinationRule."""
        return {
            service: {name: labels for rule in self._rules_of[service].values() for name, labels in rule.labels.items()}
            for service in {*backends.services, *(one.key for one in backends.stable)}
            if service in self._rules_of
        }

    def set_rule(self, namespace: str, name: str, rule: ServiceSubsets | None) -> None:
        """Adds or replaces a DestinationRule. ``None`` removes it."""
        if rule == self.rule(namespace, name):
            return
        before = self._rules.pop((namespace, name), None)
        if before is not None:
            del self._rules_of[before.service][namespace, name]
            if not self._rules_of[before.service]:
                del self._rules_of[before.service]
        if rule is not None:
            self._rules[namespace, name] = self._rules_of[rule.service][namespace, name] = rule
        with self._updates.change(namespace):
            for one in filter(None, (before, rule)):
                self._updates.add(self._update_workload, self._by_service.get(one.service, ()))

    # -- claims and their relations

    def _update_claims(self, ref: RouteRef) -> Iterator[object]:
        self._earlier.pop(ref, None)
        if (route := self._store.route(ref)) is not None and route.is_large:
            for fill_cache in (self._undo_rollbacks, self._build_claims):
                yield END_SLICE
                fill_cache(route)
            yield END_SLICE

        self.refusals.pop(ref, None)
        self._services.forget(ref)
        route = self._store.route(ref)
        claims = self._build_claims(route) if route is not None else []
        before = self._list_claims(ref)

        for changed in (*before, *claims):
            self._update_stand_ins(() if changed.is_stand_in else _list_services(changed.backends))
            self.services_changed(backend.key for backend in changed.backends.stable)  # another can get the name
            reused = () if changed.is_canary_absent else _list_canary_objects(changed)
            self.routes_changed(
                {other.route for one in reused for other in self._by_absent_object.get(one, ())} - {ref}
            )

        for claim in before:
            self._forget(claim.key)
        for claim in claims:
            self._remember(claim)
        for key in ({claim.key for claim in before} - self._claims.keys()) & self._canary_of.keys():
            self._updates.add(self._drop_canary, [self._canary_of[key]])
            self._assign(key, None)

    def _update_stand_ins(self, services: Iterable[Service]) -> None:
        """Updates the main Ingresses of these Services, which can begin or cease to stand in for a canary."""
        mains = (route.ref for service in services for route in self._store.main_ingresses(service))
        self.routes_changed(ref for ref in mains if all(claim.is_stand_in for claim in self._list_claims(ref)))

    def _list_claims(self, ref: RouteRef) -> list[RouteClaim]:
        return [self._claims[key] for key in sorted(self._by_route.get(ref, ()))]

    def _build_claims(self, route: Route) -> list[RouteClaim]:
        declared = discovery.declared_backends(route)
        earlier = None if route.controller_owner else self._undo_rollbacks(route)
        _, refusal = discovery.filter_backends(route, declared, self._store.grants)
        is_divided = refusal != discovery.CANARY_TOO_LARGE and shared_routes.can_be_shared(route)
        parts = self._services.divide(route, earlier) if is_divided else []
        if not parts:
            return list(filter(None, [self._build_claim(route, earlier, AnnotationScope())]))
        if refusal:
            self.refusals[route.ref] = refusal
        claims = (
            self._build_claim(
                shared_routes.build_view(route, part, parts),
                earlier and shared_routes.build_view(earlier, part, parts),
                shared_routes.build_scope(route, part, parts),
            )
            for part in parts
        )
        return list(filter(None, claims))

    def _build_claim(self, route: Route, earlier: Route | None, scope: AnnotationScope) -> RouteClaim | None:
        """Finds the canary that a route object describes. Returns ``None`` if it describes none, or may not declare it.

        ``earlier`` is the result of ``_undo_rollbacks``. Of a shared object, ``route`` and ``earlier`` are the views of
        one service.
        """
        declared = discovery.declared_backends(route)
        is_stand_in = False
        is_annotated = discovery.is_annotated(route)
        stored = self._store.route(route.ref) or route
        records = self._list_revisions(route, ClaimKey(route.ref, scope.service))

        if declared is not None and route.is_alternative and not declared.has_stable:
            mains = find_main_backends(route, declared.canary, self._store.routes_with_same_hosts(route))
            # A Service that can lead to the canary of a controller is no stable version.
            declared = discovery.with_stable(declared, (main for main in mains if not self._store.is_managed(main.key)))
        if declared is None and earlier is not None:
            # A rollback can have replaced the backends that declared the canary.
            declared = discovery.declared_backends(earlier)
        if declared is not None and self._has_lost_canary(route, declared):
            route = discovery.without_canary_annotations(route)
            declared = None
        if declared is None and not route.controller_owner:
            is_stand_in = route.splits_by_alternative
            expected = self._expect_for_ingress(route) if is_stand_in else _expect_for_route(route, records)
            # One deployment can remove the canary and make its version the stable one.
            described = self._find_described_revision(route, expected, records)
            described = None if described is None or self._is_reused(described) else described
            route = discovery.add_recorded_annotations(route, described)
            # Each route object of the service finds that record. A closed opt-in route must not become the primary.
            is_annotated |= described is not None and discovery.is_named_by(described, route)
            declared = discovery.declared_backends(route) or expected

        recorded = discovery.find_recorded_stable(route, declared, self._list_earlier_steps(route, declared, records))
        declared = recorded or declared
        backends, refusal = discovery.filter_backends(route, declared, self._store.grants)
        if refusal:
            self.refusals[route.ref] = refusal
        if backends is None:
            return None

        weighted = any(path.weighted for path in self._store.status(stored, backends).paths)
        named = discovery.named_workloads(route, backends.namespace, self._store.grants)
        claim = RouteClaim(
            route,
            backends,
            is_annotated,
            weighted,
            named=named,
            is_stand_in=is_stand_in,
            is_stable_recorded=recorded is not None,
            is_canary_absent=backends.services.isdisjoint(route.services),
            selected_applications=discovery.list_selected_applications(self._find_specs(_list_services(backends))),
            scope=scope,
        )
        return dataclasses.replace(claim, workload=self._find_workload_name(claim))

    def _expect_for_ingress(self, route: Route) -> CanaryBackends | None:
        """The backends of the next release for which a protected Ingress stands in. ``None`` while another route object
        describes a canary of the same stable Service."""
        protected = {(spec.namespace, spec.name) for spec in self._find_specs(route.services) if spec.protected_canary}
        expected = discovery.expected_backends(route, protected)
        if expected is None:
            return None
        keys = (*self._by_service.get(backend.key, ()) for backend in expected.stable)
        return expected if all(self._claims[key].is_stand_in for key in keys if key.route != route.ref) else None

    def _find_specs(self, services: Iterable[Service]) -> list[ServiceSpec]:
        return list(filter(None, (self._store.services(namespace).get(name) for namespace, name in services)))

    def _list_revisions(self, route: Route, key: ClaimKey) -> tuple[CanaryRevision, ...]:
        """The records of the service that the name of this claim finds. In a shared object, its Services find it
        too."""
        last = self._services.find_last(route, route.services) if key.service else None
        return self._store.revisions(last.canary if last is not None else self._store.find_ref(key.name))

    def _list_earlier_steps(
        self, route: Route, declared: CanaryBackends | None, named: Sequence[CanaryRevision]
    ) -> Sequence[CanaryRevision]:
        """The records that can have the stable backend of an object that names only its canary."""
        if declared is None or declared.has_stable:
            return ()
        objects = map(service_objects.name_service, declared.services)
        if of_canary := self._names.releases.with_canary_objects(route.ref.namespace, objects):
            return of_canary
        # The name of the object can be that of another service.
        usual = self._find_specs(discovery.possible_stable_services(declared))
        stable = {(spec.namespace, spec.name) for spec in usual}
        return [record for record in named if not stable or service_objects.read_stable_service(record) in stable]

    def _has_lost_canary(self, route: Route, declared: CanaryBackends) -> bool:
        """Whether the object only announces a canary that another service has, or had in the last release."""
        if not declared.services.isdisjoint(route.services):
            return False
        _, named = discovery.named_workloads(route, declared.namespace, self._store.grants)
        stable = self._find_workload(declared, named, stable=True)
        claims = (self._claims[ref] for backend in declared.canary for ref in self._by_backend.get(backend, ()))
        present = {(claim.backends, claim.named[1]) for claim in claims if not claim.is_canary_absent}
        objects = map(service_objects.name_service, declared.services)
        last = newest(self._names.releases.with_canary_objects(route.ref.namespace, objects))
        recorded = discovery.find_recorded_workload(last, self._store.workloads(declared.namespace))
        users = [self._find_workload(backends, name, stable=True) for backends, name in present]
        return discovery.is_other_application(stable, users or [recorded])

    def _is_reused(self, record: CanaryRevision) -> bool:
        """Whether another service has the names of the canary's objects in this release. Its record can be late."""
        stable = service_objects.read_stable_service(record)
        backend = discovery.read_recorded_backend(record, CANARY_ANNOTATION)
        refs = self._by_workload.get((record.namespace, service_objects.read_workload(record)), set())
        refs = refs | (self._by_backend.get(backend, set()) if backend is not None else set())
        present = (claim for claim in map(self._claims.__getitem__, refs) if not claim.is_canary_absent)
        others = {one.key for claim in present for one in claim.backends.stable}
        return (bool(others) and stable not in others) or self._names.is_reused(record)

    def _find_described_revision(
        self, route: Route, expected: CanaryBackends | None, records: Sequence[CanaryRevision]
    ) -> CanaryRevision | None:
        """The last release of this object. For an Ingress, that of the service for which it stands in."""
        if route.splits_by_alternative:
            last = self._names.releases.find_last(min(expected.stable).key) if expected is not None else None
            return last if last is not None and last.canary_kind.kind == "Ingress" else None
        last = discovery.find_described_revision(one for one in records if one.canary_kind.kind == route.ref.kind)
        if last is None:
            return None
        # The object of another service can have the same name.
        objects = service_objects.list_stable_objects(last) | service_objects.list_canary_objects(last)
        return last if any(self._names.leads_to(service, objects) for service in route.services) else None

    def _undo_rollbacks(self, route: Route) -> Route | None:
        """The object before rollbacks have replaced its backends. ``None`` if none has."""
        originals = self._store.original_values(route.ref)
        key = route.resource_version, originals
        if not originals:
            return None
        if route.ref not in self._earlier or self._earlier[route.ref][0] != key:
            self._earlier[route.ref] = key, routes.undo_rollback(route, originals[:_MAX_ORIGINAL_VALUES])
        return self._earlier[route.ref][1]

    def _find_workload_name(self, claim: RouteClaim) -> str:
        named, _ = claim.named
        found = self._find_workload(claim.backends, named, stable=False)
        return found.name if found is not None else discovery.expected_workload(named, claim.backends.canary)

    def _find_workload(self, backends: CanaryBackends, named: str, *, stable: bool) -> Workload | None:
        group = backends.stable if stable else backends.canary
        workloads = self._store.workloads(backends.namespace)
        labels = {**self._find_selector(group), **self._find_labels(group)}
        found = discovery.find_workload(named, group, labels, workloads, stable=stable)
        if named and found is not None and not labels.items() <= found.labels.items():
            return discovery.choose_workload(found, self._find_workload(backends, "", stable=stable), labels)
        if stable or named:
            return found
        # After a promotion, the stable pods can have the labels of the canary's subset or Service.
        of_stable = discovery.find_workload(
            "", backends.stable, self._find_selector(backends.stable), workloads, stable=True
        )
        return None if found is of_stable else found

    def _find_selector(self, backends: Iterable[Backend]) -> Mapping[str, str]:
        specs = self._find_specs(sorted(backend.key for backend in backends))
        return next((spec.selector for spec in specs), {})

    def _find_labels(self, backends: Iterable[Backend]) -> Mapping[str, str]:
        wanted = frozenset(backends)
        services = sorted({one.key for one in wanted})
        rules = [*self._rules_of.get(service, {}).values() for service in services]
        return discovery.subset_labels(wanted, rules)

    def _update_workload(self, ref: ClaimKey) -> None:
        """Finds the Deployment of a claim again. A different Deployment can merge or split canaries."""
        claim = self._claims.get(ref)
        if claim is not None and (workload := self._find_workload_name(claim)) != claim.workload:
            self._forget(ref)
            self._remember(dataclasses.replace(claim, workload=workload))
        self._request_rebuild([ref], UpdatePriority.REBUILD)

    def _index_entries(self, claim: RouteClaim) -> list[tuple[dict[Any, set[ClaimKey]], Hashable]]:
        backends = claim.backends
        owner = claim.owner
        keys = discovery.workload_keys(backends, claim.named) | claim.selected_applications
        return [
            *((self._by_backend, one) for one in backends.canary),
            *((self._by_service, one) for one in _list_services(backends)),
            *((self._by_workload_key, (owner, key)) for key in keys),
            *([(self._by_workload, (owner, claim.workload))] if claim.workload else []),
            *((self._by_absent_object, one) for one in _list_canary_objects(claim) if claim.is_canary_absent),
            (self._by_route, claim.route.ref),
            (self._by_name, claim.key.name),
        ]

    def _remember(self, claim: RouteClaim) -> None:
        self._claims[claim.key] = claim
        for index, key in self._index_entries(claim):
            index[key].add(claim.key)
        self._request_rebuild([claim.key])

    def _forget(self, ref: ClaimKey) -> None:
        claim = self._claims.pop(ref, None)
        if claim is None:
            return
        for index, key in self._index_entries(claim):
            discard(index, key, ref)
        # The objects of one index entry belong to one canary, so the rebuild needs only one of them.
        related = [
            *map(self._by_backend.get, claim.backends.canary),
            self._by_workload.get((claim.owner, claim.workload)),
        ]
        self._request_rebuild(next(iter(refs)) for refs in related if refs)
        self._request_rebuild(self._by_name.get(ref.name, ()))

    def _find_related(self, claim: RouteClaim) -> set[ClaimKey]:
        """All claims of the same canary: connected by a canary backend or by the Deployment of its pods."""
        found = {claim.key}
        pending = [claim]
        backends = set[Backend]()
        workloads = set[tuple[str, str]]()
        while pending:
            one = pending.pop()
            # Each connection is followed once. A canary can have thousands of route objects with the same backend.
            buckets = [self._by_backend.get(backend, set()) for backend in one.backends.canary - backends]
            backends |= one.backends.canary
            workload = one.owner, one.workload
            if one.workload and workload not in workloads:
                workloads.add(workload)
                buckets.append(self._by_workload.get(workload, set()))
            for ref in set().union(*buckets) - found:
                found.add(ref)
                pending.append(self._claims[ref])
        return found

    # -- canaries

    def _rebuild_service(self, service: Service) -> None:
        self._request_rebuild(self._by_service.get(service, ()), UpdatePriority.REBUILD)

    def _request_rebuild(self, refs: Iterable[ClaimKey], priority: UpdatePriority = UpdatePriority.INDEX) -> None:
        self._primaries.clear()
        requested = set(refs)
        self._outdated |= requested
        self._updates.add(self._rebuild, requested, priority)

    def _rebuild(self, first: ClaimKey) -> Iterator[object]:
        """Rebuilds the canary of a claim, unless this was done for another of its claims."""
        if first in self._outdated and first in self._claims:
            claims = [self._claims[one] for one in self._find_related(self._claims[first])]
            yield None
            if not discovery.is_too_large(one.backends for one in claims):
                # Computes the statuses that ``_build_canary`` needs in time slices.
                statuses = self._store.statuses(self._add_stable(discovery.merge_backends(claims), None))
                yield from itertools.takewhile(lambda status: status.at_zero, statuses)

        pending = [first] if first in self._outdated else []
        done = set[ClaimKey]()
        self._outdated.discard(first)
        while pending:
            ref = pending.pop()
            if ref in done or ref not in self._claims:
                continue
            group = self._find_related(self._claims[ref])
            done |= group
            self._outdated -= group
            self._put_canary(group)
            # A name that this canary takes or frees can change the canary of another object with the same name.
            pending += {*self._by_name[ref.name] for ref in group} - done
            yield None

    def _put_canary(self, group: set[ClaimKey]) -> None:
        claims = [self._claims[ref] for ref in group]
        before = {self._canary_of[ref] for ref in group if ref in self._canary_of}
        is_too_large = discovery.is_too_large(one.backends for one in claims)
        canary = None if is_too_large else self._build_canary(claims)
        for ref in group:
            if is_too_large:
                self.refusals.setdefault(ref.route, discovery.CANARY_TOO_LARGE)
            elif self.refusals.get(ref.route) == discovery.CANARY_TOO_LARGE:
                del self.refusals[ref.route]
            self._assign(ref, canary.ref if canary is not None else None)
        for gone in sorted(before):
            self._drop_canary(gone)
        if canary is not None:
            self._store.put_canary(canary)

    def _assign(self, ref: ClaimKey, canary: CanaryRef | None) -> None:
        before = self._canary_of.pop(ref, None)
        if before is not None:
            discard(self._routes_of, before, ref)
        if canary is not None:
            self._canary_of[ref] = canary
            self._routes_of[canary].add(ref)

    def _drop_canary(self, ref: CanaryRef) -> None:
        """Removes a discovered canary that has no route objects left."""
        known = self._store.canary(ref)
        if known is not None and not (known.has_controller or known.is_by_replicas) and ref not in self._routes_of:
            self._store.drop_canary(ref)

    def _find_primary(self, claims: list[RouteClaim]) -> RouteClaim:
        """The claim whose route object is the primary one. An object that has the name of another canary comes last."""
        held = self._find_held(claims)
        group = {one.key for one in claims}
        free = [one for one in claims if not self._is_name_taken(one, group)]
        return discovery.find_primary(free or claims, held)

    def _find_held(self, claims: Iterable[RouteClaim]) -> frozenset[RouteRef]:
        """Route objects that an active rollback names. A record that a person created may not name the kind."""
        return frozenset(
            key.route
            for key in (one.key for one in claims)
            for record in self._store.records(self._store.find_ref(key.name))
            if record.is_active and record.canary_kind.kind in {key.route.kind, FLAGGER_CANARY.kind}
            if record.stored_ref.name in {key.route.name, key.service}
        )

    def _list_names(self, claims: list[RouteClaim], primary: RouteClaim) -> list[str]:
        """The names that no other canary has. The first is that of the canary. Empty if there is none."""
        route = primary.route
        group = {one.key for one in claims}
        taken = {one.key.name.name for one in claims if self._is_name_taken(one, group)}
        backends = self._add_stable(discovery.merge_backends(claims), None)
        unnamed = self._describe_unnamed(claims, primary, backends)

        def keep_free(names: Iterable[str]) -> list[str]:
            refs = (CanaryRef(route.ref.namespace, name) for name in names if name not in taken)
            return [ref.name for ref in refs if self._is_free(ref, group, primary, unnamed.stable)]

        names = keep_free(self._names.list_names(unnamed))
        if not names and not self._is_route_of_controller(unnamed):
            names = keep_free(self._names.list_spare_names(unnamed))[:1]

        own_routes = (one.key.name.name for one in claims if one.route.ref.namespace == one.owner)
        # With subsets, it is the Service that both versions share.
        own_service = min((name for _, name in whole_services(backends.canary) or backends.shared), default="")
        return names and [*names, *self._names.keep_free(unnamed, sorted({*own_routes, own_service} - taken))]

    def _is_route_of_controller(self, unnamed: UnnamedCanary) -> bool:
        """Whether the object is a route of a controller's canary. It is if it has the name of that canary, unless
        stable has other pods."""
        known = self._store.canary(CanaryRef(unnamed.namespace, unnamed.own))
        if known is None or not known.has_controller:
            return False
        return unnamed.stable_workload in {"", known.workload, known.stable_workload}

    def _describe_unnamed(
        self, claims: list[RouteClaim], primary: RouteClaim, backends: CanaryBackends
    ) -> UnnamedCanary:
        group = {one.key for one in claims}
        stable = {backend.key for backend in backends.stable}
        others = (self._claims[ref] for service in stable for ref in self._by_service.get(service, set()) - group)
        rivals = [one for one in others if not one.is_stand_in and stable & {it.key for it in one.backends.stable}]

        usual = self._list_first_names(primary)
        if primary.route.splits_by_alternative and not primary.scope.service:
            mains = discovery.list_main_names(*self._store.main_ingresses(one) for one in stable)
            usual = mains or sorted(base_name(name) for _, name in stable)

        stable_workload = self._find_workload(backends, primary.named[1], stable=True)
        return UnnamedCanary(
            namespace=primary.route.ref.namespace,
            stable=stable,
            stable_workload=stable_workload.name if stable_workload is not None else "",
            workload=primary.workload,
            own=primary.key.name.name,
            usual=usual,
            rivals={rival.workload for rival in rivals},
            is_first=discovery.has_precedence(claims, rivals),
        )

    def _list_first_names(self, primary: RouteClaim) -> list[str]:
        """The names under which active rollbacks of the version in a shared object are stored. A second service can
        join the object after a rollback, and before the record of that release."""
        workload = self._store.workloads(primary.owner).get(primary.workload)
        if workload is None or not primary.scope.service:
            return []
        records = self._store.records_of_revision(primary.route.ref.namespace, workload.template_hash)
        return [record.stored_ref.name for record in records if record.is_active and record.is_accepted]

    def _is_free(self, ref: CanaryRef, group: set[ClaimKey], primary: RouteClaim, stable: Set[Service]) -> bool:
        """Whether no other canary has the name. ``_is_name_taken`` has decided between objects that have the same."""
        known = self._store.canary(ref)
        if known is not None and known.has_controller:
            return False
        if ref == primary.key.name:
            return True
        has_other_stable = known is not None and stable.isdisjoint(one.key for one in known.backends.stable)
        rivals = self._by_name.get(ref, set()) | (self._routes_of.get(ref, set()) if has_other_stable else set())
        return all(self._claims[one].is_stand_in for one in (rivals - group) & self._claims.keys())

    def _is_name_taken(self, claim: RouteClaim, group: set[ClaimKey]) -> bool:
        """Whether an object of another kind gives this name to its canary. A service keeps a name that it has."""
        name = claim.key.name
        for ref in self._by_name[name] - group:
            rival = self._claims[ref]
            stable = service_objects.name_objects((backend.key for backend in rival.backends.stable), "")
            if stable and self._names.is_foreign(name, stable):
                continue
            if ref not in self._primaries:
                others = [self._claims[one] for one in self._find_related(rival)]
                primary = discovery.find_primary(others, self._find_held(others)) if self._is_canary(others) else None
                self._primaries.update(dict.fromkeys((one.key for one in others), primary))
            if self._primaries[ref] is rival and discovery.takes_name(rival, claim, self._find_held([rival, claim])):
                return True
        return False

    def _is_canary(self, claims: list[RouteClaim]) -> bool:
        """Whether the objects describe a canary that no controller manages."""
        backends = self._add_stable(discovery.merge_backends(claims), None)
        return backends.has_stable and not any(map(self._store.is_managed, backends.services))

    def _add_stable(self, backends: CanaryBackends, held: Canary | None) -> CanaryBackends:
        """Adds the stable backend if no object names it.

        It is the Service with the application's name that other route objects use, or that selects only the pods of
        stable. Objects of other namespaces count only with consent: they could name a Service that does not exist.
        During an active rollback (``held``), an edit that leaves only the canary in its route is a raise, and the
        stable backend stays the same.
        """
        if backends.has_stable:
            named = discovery.possible_subset_services(backends)
            used = [Backend(*service) for service in named if self._leads_to_stable(service, backends)]
            return discovery.with_stable(backends, [*backends.stable, *used]) if used else backends
        possible = discovery.possible_stable_services(backends)
        found = next((service for service in possible if self._leads_to_stable(service, backends)), None)
        if found is not None:
            return discovery.with_stable(backends, [Backend(*found)])
        if held is None or held.explicit_backends is None:
            return backends
        return discovery.with_stable(backends, held.explicit_backends.stable)

    def _leads_to_stable(self, service: Service, backends: CanaryBackends) -> bool:
        return self._is_used(service) or self._selects_only_stable(service, backends)

    def _selects_only_stable(self, service: Service, backends: CanaryBackends) -> bool:
        """Whether the Service selects the stable pods and not the canary's. A rule that cannot name a subset needs such
        a Service, and so does a route that names only the canary."""
        spec = self._store.services(service[0]).get(service[1])
        if spec is None:
            return False
        backends = discovery.with_stable(backends, backends.stable or [Backend(*service)])
        stable, canary = (self._find_workload(backends, "", stable=one) for one in (True, False))
        return stable is not None and spec.selects(stable.labels) and not (canary and spec.selects(canary.labels))

    def _is_used(self, service: Service) -> bool:
        reaching = self._store.routes_to(CanaryBackends(service[0], shared=frozenset({service})))
        return any(not ownership.refuse_declaration(route, service, self._store.grants) for route in reaching)

    def _names_canary(self, route: Route, backends: CanaryBackends) -> bool:
        versions = filter(None, (route, self._undo_rollbacks(route)))
        return any(not backends.canary.isdisjoint(used_backends(version.rules)) for version in versions)

    def _build_canary(self, claims: list[RouteClaim]) -> Canary | None:
        primary = self._find_primary(claims)
        if not (names := self._list_names(claims, primary)):
            return None
        route = primary.route
        ref = CanaryRef(route.ref.namespace, names[0])
        known = self._store.canary(ref)
        records = self._store.revisions(ref)
        active = [record for record in self._store.records(ref) if record.is_active]
        held = known if known is not None and known.uid == route.uid and active else None
        backends = self._add_stable(discovery.merge_backends(claims), held)
        if not backends.has_stable or any(map(self._store.is_managed, backends.services)):
            return None
        recorded = discovery.find_described_revision(records)
        canary_named, stable_named = discovery.named_workloads(route, primary.owner, self._store.grants)
        workload = self._find_workload(backends, canary_named, stable=False)
        stable = self._find_workload(backends, stable_named, stable=True)
        if workload is not None and stable is not None and workload.name == stable.name:
            stable = None
        if stable is None and primary.is_stable_recorded:
            return None  # the team has kept the canary's Deployment instead, so a rollback would lead to no pods
        reaching = self._store.routes_to(backends)
        at_zero = all(status.at_zero for status in self._store.statuses(backends) if status.has_consent)
        is_named = not at_zero or any(self._names_canary(one, backends) for one in reaching)
        is_by_replicas = not is_named and stable is not None and self._has_replica_canary(stable, workload)
        if is_by_replicas and not any(record.weights for record in active):
            return None  # its pods decide its share, so the route would falsely show it at 0%
        if at_zero and discovery.is_overtaken(workload, stable, records):
            workload = known = None  # the record has the revision
        if workload is None and discovery.was_promoted(recorded, stable) and not self._has_weight(backends):
            # Rules for opt-in and internal users are often not part of the chart, so they outlive the canary.
            at_zero = True
            is_named = False

        staged = is_named and discovery.uses_stage_driver(route)
        has_stages = staged and not self._is_finished(ref, workload)
        phase = discovery.find_phase(at_zero=at_zero, staged=has_stages, workload=workload, stable=stable)
        canary = discovery.build_canary(ref, route, backends=backends, workload=workload, stable=stable, phase=phase)
        labels = self._find_labels(backends.canary)
        scope = shared_routes.add_heir(primary, names, canary.revision)
        canary = dataclasses.replace(
            canary,
            scope=scope,
            stage_driven=staged,
            is_removed=workload is None and not is_named,
            version_labels=frozenset(labels.values()),
            subset_label_names=frozenset(labels) | frozenset(self._find_labels(backends.stable)),
            other_names=frozenset(names) - {ref.name},
            **annotations.read(scope.read(scope.stored or route.annotations)),
        )
        canary = self._add_protection(canary, backends)
        if self._awaits_weight(canary):
            canary = dataclasses.replace(canary, phase=CanaryPhase.PROGRESSING)  # a hold at 0% does not end a release
        if discovery.is_probed_first(canary, workload, stable, records):
            canary = dataclasses.replace(canary, phase=CanaryPhase.PROGRESSING)
        if canary.detection_acts and at_zero and workload is None:
            canary = dataclasses.replace(canary, workload=primary.workload)  # alert rules need its future name
        if known is not None and discovery.is_behind_records(canary, known, records):
            known = None
        return discovery.keep_known_revision(canary, known, recorded)

    def _add_protection(self, canary: Canary, backends: CanaryBackends) -> Canary:
        stable_services = {backend.key for backend in backends.stable}
        mains = [*self._store.main_ingresses(service) for service in stable_services]
        return discovery.add_protection(canary, self._find_specs(stable_services), mains)

    def _awaits_weight(self, canary: Canary) -> bool:
        """Whether the canary is held, or gets a weight back when its limit ends."""
        is_held = canary.is_held or (canary.current_hold is not None and bool(canary.current_hold.requested))
        return is_held or bool(revisions.find_owner_weights(self._store.revisions(canary.ref), canary))

    def _is_finished(self, ref: CanaryRef, workload: Workload | None) -> bool:
        """Whether the release of the workload's template is finished. A finished canary that keeps its pods is no new
        release when a revert gives stable another version."""
        finished = {record.template_hash for record in self._store.revisions(ref) if record.finish is not None}
        return workload is not None and workload.template_hash in finished

    def _has_weight(self, backends: CanaryBackends) -> bool:
        statuses = (status for status in self._store.statuses(backends) if status.has_consent)
        return any(status.has_weight for status in statuses)


def _expect_for_route(route: Route, records: Sequence[CanaryRevision]) -> CanaryBackends | None:
    """The backends that a route object is expected to have in a release. A rollback can remove the canary from its
    route before any record says what the route has named."""
    is_pending = discovery.has_pending_revision(records, route.ref.kind)
    return discovery.expected_backends(route, route.services if is_pending else ())


def _list_services(backends: CanaryBackends) -> set[Service]:
    """The Services of both versions, and those that can be stable by their names."""
    stable = (backend.key for backend in backends.stable)
    return {*backends.services, *stable, *discovery.possible_stable_services(backends)}


def _list_canary_objects(claim: RouteClaim) -> frozenset[ObjectName]:
    return service_objects.name_objects(claim.backends.services, claim.workload)
