"""Queries of the cached cluster state. Indexes make their time independent of the number of canaries."""

import abc
import dataclasses
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping

from daemon.cluster.correlation.versions import (
    display_version,
    distinguishing_version,
    recall_version,
    workload_versions,
)
from daemon.cluster.indexes import MAX_CANARY_BACKENDS, MAX_SERVICE_BACKENDS, RecordIndex, RouteIndex
from daemon.cluster.policy import replica_canaries
from daemon.cluster.policy.freezes import FreezeFacts
from daemon.cluster.policy.reverted_version import check_content
from daemon.model.alert import LabelNames
from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.freeze import Freeze
from daemon.model.resources import DEPLOYMENT
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import Rollback
from daemon.model.route import CanaryBackends, OriginalValue, Route, RoutePatch, RouteRef, RouteStatus, Service
from daemon.model.service import ServiceSpec
from daemon.monitoring.request_metrics import traefik_ingresses
from daemon.traffic import ownership
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.ownership import Grants
from daemon.traffic.routing.kinds import ROUTE_KINDS


class ClusterCache(abc.ABC):
    """Canaries, workloads, routes and records. The subclass ``Store`` changes them."""

    def __init__(self, labels: LabelNames, grants: Grants) -> None:
        self._labels = labels
        self.grants = grants
        self._canaries: dict[CanaryRef, Canary] = {}
        self._names: dict[CanaryRef, CanaryRef] = {}
        """The services by their ``other_names``. An entry outlasts its canary, so that records stay where they are."""
        self._canaries_by_service: defaultdict[Service, set[CanaryRef]] = defaultdict(set)
        self._workloads: defaultdict[str, dict[str, Workload]] = defaultdict(dict)
        self._routes = RouteIndex()
        self._records = RecordIndex()
        self._revisions: defaultdict[CanaryRef, dict[str, CanaryRevision]] = defaultdict(dict)
        self._configurations: dict[CanaryRef, dict[str, CanaryRevision]] = {}
        """The records in the phase ``Configuration``. No reader of releases gets them."""
        self._closed_rules: defaultdict[RouteRef, set[CanaryRef]] = defaultdict(set)
        """The canaries with a revision that has closed rules of a route object."""
        self._held_for_neighbors: dict[tuple[str, str], CanaryRevision] = {}
        """By namespace and name, the running analyses that an outage of another service has held."""
        self._with_missed_alerts: dict[tuple[str, str], CanaryRevision] = {}
        """By namespace and name, the records with an alert that has caused no rollback and is not resolved."""
        self._freezes: dict[str, Freeze] = {}
        """The ``Freeze`` objects, by namespace."""
        self._earlier_freezes: dict[str, Freeze] = {}
        """The freezes of 0.12.0 by namespace, until they are migrated."""

    @abc.abstractmethod
    def put_canary(self, canary: Canary) -> None: ...

    @abc.abstractmethod
    def drop_canary(self, ref: CanaryRef) -> None: ...

    def canaries(self) -> Iterator[Canary]:
        return iter(tuple(self._canaries.values()))

    def canary(self, ref: CanaryRef) -> Canary | None:
        return self._canaries.get(ref)

    def canaries_in(self, namespace: str) -> list[Canary]:
        return [canary for ref, canary in self._canaries.items() if ref.namespace == namespace]

    def freeze(self, namespace: str) -> Freeze | None:
        return self._freezes.get(namespace) or self._earlier_freezes.get(namespace)

    def all_freezes(self) -> list[Freeze]:
        return list((self._earlier_freezes | self._freezes).values())

    def read_freeze_facts(self, freeze: Freeze, canary: Canary) -> FreezeFacts:
        return FreezeFacts(
            freeze=freeze,
            canary=canary,
            workload=self.workload(canary),
            stable=self.stable_workload(canary),
            revisions=self.revisions(canary.ref),
            rollbacks=self.records(canary.ref),
        )

    def find_ref(self, named: CanaryRef) -> CanaryRef:
        """The service that a person or a record means. All other queries need the result."""
        return named if named in self._canaries else self._names.get(named, named)

    def list_names(self, ref: CanaryRef) -> tuple[CanaryRef, ...]:
        """All names of a service. The settings can have each of them."""
        return self._canaries[ref].names if ref in self._canaries else (ref,)

    def workload(self, canary: Canary) -> Workload | None:
        """The workload of the canary pods."""
        if canary.is_removed:
            return None
        found = check_content(canary, canary.own_workload or self._find_deployment(canary, canary.workload))
        if found is None or canary.pod_count is None:
            return found
        ready = canary.pod_count if canary.ready_pod_count is None else canary.ready_pod_count
        return dataclasses.replace(
            found,
            replicas=canary.pod_count,
            ready_replicas=ready,
            earlier_pods=0,  # the other pods in the status of a Rollout are those of stable
            has_status=bool(canary.revision),
            pending_rollout="" if 0 < canary.pod_count <= ready else "not all of its pods are ready",
        )

    def stable_workload(self, canary: Canary) -> Workload | None:
        return canary.own_stable_workload or check_content(
            canary, self._find_deployment(canary, canary.stable_workload)
        )

    def reverted_workload(self, canary: Canary) -> Workload | None:
        """The workload that a revert writes."""
        return self.workload(canary) if canary.has_controller else self.stable_workload(canary)

    def _find_deployment(self, canary: Canary, name: str) -> Workload | None:
        """The Deployment of this name, unless the canary's workload has another kind. A Deployment with the name of a
        DaemonSet, for example, says nothing about the canary."""
        is_other_kind = canary.workload_kind not in {"", DEPLOYMENT, canary.object_kind.kind}
        return None if is_other_kind else self.workloads(canary.workload_namespace).get(name)

    def workloads(self, namespace: str) -> Mapping[str, Workload]:
        """The workloads of a namespace, by name."""
        return self._workloads.get(namespace, {})

    def services(self, namespace: str) -> Mapping[str, ServiceSpec]:
        """The Services of a namespace, by name. Empty without the permission to read Services."""
        return self._routes.specs.get(namespace, {})

    def list_namespaces(self) -> set[str]:
        """The namespaces that have a workload or a Service."""
        return self._workloads.keys() | self._routes.specs.keys()

    def all_services(self) -> Iterator[ServiceSpec]:
        return (*by_name.values() for by_name in self._routes.specs.values())

    def all_workloads(self) -> Iterator[Workload]:
        return (*by_name.values() for by_name in self._workloads.values())

    def version(self, canary: Canary) -> str:
        """The version of the canary's workload, as people call it. Its record has the name if the workload is gone."""
        name = self._name_version(canary, self.workload(canary), self.stable_workload(canary))
        return name or self.recorded_version(canary)

    def recorded_version(self, canary: Canary) -> str:
        """The name that the record of the canary's revision has. Empty if there is none."""
        return next((record.version for record in self.revisions(canary.ref) if record.revision == canary.revision), "")

    def stable_version(self, canary: Canary) -> str:
        """The version of the stable workload, as people call it."""
        return self._name_version(canary, self.stable_workload(canary), self.workload(canary))

    def _name_version(self, canary: Canary, workload: Workload | None, other: Workload | None) -> str:
        """Names the version of ``workload`` so that it differs from ``other``.

        After a promotion, no name tells the sides apart. A record has the name from the time when one did.
        """
        name = distinguishing_version(workload, other, self._labels)
        if workload is None or name not in workload_versions(other, self._labels):
            return name
        return recall_version(workload, self.revisions(canary.ref), self._labels) or name

    def version_label(self, workload: Workload | None) -> str:
        """The version with which metrics name the pods. Both sides can have the same one."""
        return display_version(workload, self._labels)

    def route(self, ref: RouteRef) -> Route | None:
        return self._routes.get(ref)

    def all_routes(self) -> Iterator[Route]:
        return self._routes.all()

    def routes(self, canary: Canary) -> list[Route]:
        """The route objects that name a Service of this canary, those of the canary's namespace first.

        The object that its controller has created counts too: at 0%, Flagger removes the canary from a TraefikService.
        """
        found = self.routes_to(canary.backends)
        if not canary.has_controller or any(one.controller_owner for one in found):
            return found
        named = (self.route(RouteRef(kind, canary.ref.namespace, canary.service)) for kind in ROUTE_KINDS)
        return [*(one for one in named if one and one.controller_owner == canary.object_kind.kind), *found]

    def own_routes(self, canary: Canary) -> list[Route]:
        """The route objects of the canary's namespace, and those that have its consent."""
        return [one for one in self.routes(canary) if ownership.has_consent(one, canary.backends, self.grants)]

    def ingresses(self, canary: Canary) -> list[Route]:
        """The Ingresses that lead to either version. They need no consent, because they cannot leave their
        namespace."""
        return [route for route in self.routes_to(canary.backends.of_both_versions) if route.splits_by_alternative]

    def main_ingresses(self, service: Service) -> list[Route]:
        """The ordinary Ingresses that lead to this Service."""
        reaching = self.routes_to(CanaryBackends(service[0], shared=frozenset({service})))
        return [route for route in reaching if route.splits_by_alternative and not route.is_alternative]

    def routes_with_same_hosts(self, route: Route) -> Iterator[Route]:
        return self._routes.same_hosts(route)

    def find_ingress_namesake(self, name: str, namespace: str) -> RouteRef | None:
        """An Ingress outside ``namespace`` whose requests Traefik counts under the same backend name (invariant 11)."""
        for service in traefik_ingresses.list_possible_services(name):
            owner, _ = service
            if owner == namespace or not self._routes.names_service(service):
                continue
            for route in self.routes_to(CanaryBackends(owner, shared=frozenset({service}))):
                if traefik_ingresses.can_have_name(route, name):
                    return route.ref
        return None

    def routes_to(self, backends: CanaryBackends) -> list[Route]:
        """The route objects that name a Service of these backends. See ``RouteIndex.routes_to``."""
        return self._routes.routes_to(backends, self.grants, self._backend_limit(backends))

    def find_own_route(self, canary: Workload, stable: Workload) -> replica_canaries.OwnRoute | None:
        """Finds a route object that can lead to the canary pods alone, for two Deployments that no canary uses."""
        services = list(self.services(canary.namespace).values())
        own = frozenset((one.namespace, one.name) for one in services if one.selects(canary.labels))
        routes = self.routes_to(CanaryBackends(canary.namespace, shared=own))
        return replica_canaries.find_own_route(canary, stable, services, routes)

    def replaced_routes(self, originals: Iterable[OriginalValue]) -> list[Route]:
        """The route objects that these values come from. Those that reach only the stable version are among them."""
        refs = sorted({original.route for original in originals})
        return [route for ref in refs if (route := self._routes.get(ref)) is not None]

    @property
    def route_changes(self) -> int:
        """A counter that increases with every change of a route object."""
        return self._routes.changes

    def statuses(self, backends: CanaryBackends) -> Iterator[RouteStatus]:
        """How requests reach a canary through each route object."""
        return self._routes.statuses(backends, self.grants, self._backend_limit(backends))

    def _backend_limit(self, backends: CanaryBackends) -> int:
        canaries = max([1, *(len(self._canaries_by_service.get(one, ())) for one in backends.services)])
        return min(MAX_CANARY_BACKENDS, MAX_SERVICE_BACKENDS // canaries)

    def status(self, route: Route, backends: CanaryBackends) -> RouteStatus:
        """How requests reach a canary through one route object."""
        return self._routes.status(route, backends)

    def backends_with_ports(self, canary: Canary) -> CanaryBackends:
        """The canary's backends with their ``port_changes``, for plans of route objects that are not in the cache."""
        return self._routes.add_ports(canary.backends, canary.ref.namespace)

    async def refuse_patch(self, patch: RoutePatch, backends: CanaryBackends) -> str:
        """The reason against a patch of a route object for a canary. Raises the same errors as ``RouteIndex``."""
        return await self._routes.refuse_patch(patch, backends, self.grants)

    def routes_known(self, canary: Canary) -> bool:
        """Whether Pullback has found a route object for every path that the canary's controller uses."""
        return not self.unread_paths(canary)

    def unread_paths(self, canary: Canary) -> str:
        """The paths to the canary that Pullback can neither read nor write. Empty if there are none."""
        return controller_of(canary).describe_unread_paths(canary, self.routes(canary) if canary.has_controller else ())

    def original_values(self, route: RouteRef) -> list[OriginalValue]:
        """What Pullback has replaced in this route object and not restored yet.

        The rules of a finished release count only when the next revision runs. Until then, the canary can be removed.
        """
        records = (*self.revisions(ref) for ref in sorted(self._closed_rules.get(route, ())))
        records = (record for record in records if record.finish is None)
        closed = (original for one in records for original in one.closed_rules if original.route == route)
        return [*self._records.original_values(route), *closed]

    def is_managed(self, service: Service) -> bool:
        """Whether a canary with a controller uses this Service."""
        refs = self._canaries_by_service.get(service, ())
        return any(self._canaries[ref].has_controller for ref in refs)

    def records(self, ref: CanaryRef) -> tuple[Rollback, ...]:
        """Rollbacks of a canary, oldest first."""
        return self._records.records(ref)

    def revision_rollbacks(self, canary: Canary) -> list[Rollback]:
        """The rollbacks of the canary's present revision, oldest first."""
        return [record for record in self.records(canary.ref) if record.revision == canary.revision]

    def records_of_revision(self, namespace: str, revision: str) -> list[Rollback]:
        """The rollbacks of a version, whichever canary they belong to."""
        return self._records.of_revision(namespace, revision)

    def record(self, ref: CanaryRef, name: str) -> Rollback | None:
        return self._records.get(ref, name)

    def all_records(self) -> Iterator[Rollback]:
        return self._records.all()

    def revisions(self, ref: CanaryRef) -> tuple[CanaryRevision, ...]:
        """The ``CanaryRevision`` records of a canary's releases, in no particular order."""
        return tuple(self._revisions.get(ref, {}).values())

    def list_kept_rules(self, canary: Canary) -> set[str]:
        """The rules that their owner has kept at 0% for the present revision. See ``CanaryRevision.kept_rules``."""
        current = (record for record in self.revisions(canary.ref) if record.revision == canary.revision)
        return {*record.kept_rules for record in current}

    def configuration_records(self, ref: CanaryRef) -> tuple[CanaryRevision, ...]:
        return tuple(self._configurations.get(ref, {}).values())

    def list_recorded(self) -> set[CanaryRef]:
        """The services that have a record of any kind. Their canaries can be gone."""
        return self._revisions.keys() | self._configurations.keys() | {one.canary for one in self.all_records()}

    def held_for_neighbors(self) -> list[tuple[Canary, CanaryRevision]]:
        records = self._held_for_neighbors.values()
        return [(self._canaries[record.canary], record) for record in records if record.canary in self._canaries]

    def with_missed_alerts(self) -> tuple[CanaryRevision, ...]:
        return tuple(self._with_missed_alerts.values())

    def all_revisions(self) -> Iterator[CanaryRevision]:
        return (*tuple(records.values()) for records in tuple(self._revisions.values()))
