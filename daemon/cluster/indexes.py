"""Indexes of the store: rollbacks by canary and by route, and routes by Service and by host."""

import asyncio
import dataclasses
import heapq
import itertools
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, KeysView

from daemon.model.canary import CanaryRef
from daemon.model.rollback import Rollback
from daemon.model.route import CanaryBackends, OriginalValue, Route, RoutePatch, RouteRef, RouteStatus, Service
from daemon.model.service import ServiceSpec
from daemon.traffic import ownership
from daemon.traffic.ownership import Grants
from daemon.traffic.routing import ports, routes
from daemon.traffic.routing.kind import MAX_BACKENDS
from daemon.util import errors

_MAX_LATEST_RECORDS = 50

MAX_CANARY_BACKENDS = 2 * MAX_BACKENDS
"""Limits the backends that lead to one canary, in all route objects of a namespace together."""
MAX_SERVICE_BACKENDS = 10 * MAX_CANARY_BACKENDS
"""Limits the backends of all canaries of one Service together. Each canary gets an equal part."""
MAX_FOREIGN_ROUTES = 100
"""Limits the route objects that lead to one canary from a namespace without consent."""
MAX_FOREIGN_BACKENDS = 500
"""Limits the backends that lead to one canary from a namespace without consent."""

_CACHED_ITEMS = 1_000
"""The fixed part of the limit on the paths and patch operations that are cached for a route object."""
_CACHED_ITEMS_PER_BACKEND = 16
"""How many more paths and patch operations are cached for each backend of a route object. Many canaries can share its
backends."""

_MAX_CHECKED_ROUTES = 50
"""The most route objects of one canary whose patch to zero is checked in advance."""

_MAX_CHECKED_BACKENDS = 50
"""The most backends of an object whose patch to zero is checked in advance. The check reads the whole object again, for
each canary."""

_MAX_LINKED_SERVICES = 5_000
"""Limits the Services to which a route object that is too large stays linked, from all its versions."""

type RouteGroups = dict[tuple[str, str], dict[str, Route]]
"""Route objects by kind and namespace, then by name. All objects of a group have the same consent."""


def discard[Key, Value](index: dict[Key, set[Value]], key: Key, value: Value) -> None:
    """Removes a value, and the set if it is then empty. Otherwise the index would grow with deleted objects."""
    values = index.get(key)
    if values is not None:
        values.discard(value)
        if not values:
            del index[key]


class RecordIndex:
    """The newest version of each ``Rollback``."""

    def __init__(self) -> None:
        self._records: defaultdict[CanaryRef, dict[str, Rollback]] = defaultdict(dict)
        self._canaries: dict[tuple[str, str], CanaryRef] = {}
        """The canary of each record, by the namespace and name of the record."""
        self._by_route: defaultdict[RouteRef, dict[tuple[str, str], Rollback]] = defaultdict(dict)
        """The records with values that are not restored yet, by route object."""
        self._by_alert: dict[str, set[tuple[CanaryRef, str]]] = {}
        """The canary and the name of each record, by the fingerprint of its alert."""
        self._by_revision: dict[tuple[str, str], set[str]] = {}
        """The names of the records, by their namespace and revision."""
        self._latest: list[Rollback] | None = None

    def latest(self) -> list[Rollback]:
        """The latest rollbacks of all canaries, the newest first. Their number is limited, because an alert searches
        them."""
        if self._latest is None:
            self._latest = heapq.nlargest(_MAX_LATEST_RECORDS, self.all(), key=lambda record: record.started_at)
        return self._latest

    def of_alert(self, fingerprint: str) -> Iterator[Rollback]:
        return (self._records[ref][name] for ref, name in self._by_alert.get(fingerprint, ()))

    def of_revision(self, namespace: str, revision: str) -> list[Rollback]:
        names = sorted(self._by_revision.get((namespace, revision), ()))
        return [self._records[self._canaries[namespace, name]][name] for name in names]

    def records(self, ref: CanaryRef) -> tuple[Rollback, ...]:
        """The rollbacks of a canary, oldest first."""
        found = self._records.get(ref, {}).values()
        return tuple(sorted(found, key=lambda record: (record.created_at, record.name)))

    def get(self, ref: CanaryRef, name: str) -> Rollback | None:
        return self._records.get(ref, {}).get(name)

    def find(self, namespace: str, name: str) -> Rollback | None:
        ref = self._canaries.get((namespace, name))
        return None if ref is None else self._records[ref][name]

    def has_open(self, ref: CanaryRef) -> bool:
        return any(not record.is_finished for record in self._records.get(ref, {}).values())

    def all(self) -> Iterator[Rollback]:
        return (*tuple(records.values()) for records in tuple(self._records.values()))

    def original_values(self, route: RouteRef) -> list[OriginalValue]:
        """What rollbacks have replaced in a route object and not restored yet."""
        records = self._by_route.get(route, {}).values()
        return [original for record in records for original in record.originals if original.route == route]

    def put(self, record: Rollback) -> frozenset[RouteRef]:
        """Adds or replaces a record. Returns the routes whose ``original_values`` have changed."""
        if self._canaries.get((record.namespace, record.name), record.canary) != record.canary:
            self.drop(record.namespace, record.name)  # deleted and created again for another canary
        before = self._unlink(self._records[record.canary].get(record.name))
        self._records[record.canary][record.name] = record
        self._latest = None
        self._canaries[record.namespace, record.name] = record.canary
        self._by_revision.setdefault((record.namespace, record.revision), set()).add(record.name)
        if record.alert is not None:
            self._by_alert.setdefault(record.alert.fingerprint, set()).add((record.canary, record.name))
        if not record.needs_route_restore:
            return before
        after = frozenset(original.route for original in record.originals)
        for route in after:
            self._by_route[route][record.namespace, record.name] = record
        return before ^ after

    def drop(self, namespace: str, name: str) -> tuple[CanaryRef | None, frozenset[RouteRef]]:
        """Removes a record. Returns its canary and the routes whose ``original_values`` have changed.

        The canary is ``None`` if the record is unknown.
        """
        ref = self._canaries.pop((namespace, name), None)
        if ref is None:
            return None, frozenset()
        records = self._records[ref]
        affected = self._unlink(records.pop(name))
        self._latest = None
        if not records:
            del self._records[ref]
        return ref, affected

    def _unlink(self, record: Rollback | None) -> frozenset[RouteRef]:
        if record is None:
            return frozenset()
        discard(self._by_revision, (record.namespace, record.revision), record.name)
        if record.alert is not None:
            discard(self._by_alert, record.alert.fingerprint, (record.canary, record.name))
        affected = frozenset(original.route for original in record.originals)
        for route in affected:
            records = self._by_route.get(route)
            if records is not None:
                records.pop((record.namespace, record.name), None)
                if not records:
                    del self._by_route[route]
        return affected


def _check_zero(route: Route, backends: CanaryBackends, status: RouteStatus) -> RouteStatus:
    """Checks the patch to zero before an alert needs it. Large objects are checked when they are written."""
    if status.zero is None or route.size > _MAX_CHECKED_BACKENDS:
        return status
    try:
        refusal = ownership.refuse_patch(backends, route, status.zero, Grants())  # it adds no mirror: no grant applies
    except LookupError, TypeError, ValueError:
        return status
    return dataclasses.replace(status, zero_refusal=refusal)


class RouteIndex:
    """The newest version of each route object."""

    def __init__(self) -> None:
        self._routes: dict[RouteRef, Route] = {}
        self._by_service: dict[Service, RouteGroups] = {}
        self._services: dict[RouteRef, frozenset[Service]] = {}
        self._statuses: dict[RouteRef, dict[CanaryBackends, RouteStatus]] = {}
        self._cached_items = Counter[RouteRef]()
        self._by_host: dict[str, RouteGroups] = {}
        self._with_ports: dict[tuple[CanaryBackends, str], CanaryBackends] = {}
        """Results of ``add_ports``, until the next change."""
        self.changes = 0
        self.specs: dict[str, dict[str, ServiceSpec]] = {}
        """The Services by namespace and name. Their ports are an input of the plans."""

    def set_service(self, namespace: str, name: str, service: ServiceSpec | None) -> None:
        if service is not None:
            self.specs.setdefault(namespace, {})[name] = service
        elif self.specs.get(namespace, {}).pop(name, None) and not self.specs[namespace]:
            del self.specs[namespace]
        self._with_ports.clear()
        self.changes += 1

    def get(self, ref: RouteRef) -> Route | None:
        return self._routes.get(ref)

    def all(self) -> Iterator[Route]:
        return iter(tuple(self._routes.values()))

    def routes_to(self, backends: CanaryBackends, grants: Grants, limit: int) -> list[Route]:
        """The objects that name a Service of a canary, in a stable order.

        Those of the canary's namespace come first, so that others cannot delay their writes. If a namespace has more
        objects than its limit, the list contains one further object. ``statuses`` skips and reports that one.
        """
        found: dict[tuple[bool, str, str, str], Route] = {}
        for service in backends.services:
            for (kind, namespace), by_name in self._by_service.get(service, {}).items():
                has_consent = ownership.has_consent(next(iter(by_name.values())), backends, grants)
                for name, route in itertools.islice(
                    by_name.items(), 1 + (limit if has_consent else MAX_FOREIGN_ROUTES)
                ):
                    found[namespace != backends.namespace, kind, namespace, name] = route
        return [found[key] for key in sorted(found)]

    def names_service(self, service: Service) -> bool:
        return service in self._by_service

    def same_hosts(self, route: Route) -> Iterator[Route]:
        """The objects with the kind and namespace of ``route`` that serve one of its hosts."""
        for host in route.hostnames | route.wildcard_hosts:
            yield from self._by_host.get(host, {}).get((route.ref.kind, route.ref.namespace), {}).values()

    def services_of_host(self, host: str, wanted: KeysView[Service], grants: Grants) -> Iterator[Service]:
        """The ``wanted`` Services behind the objects that serve this host. Those of other namespaces need consent."""
        parts = host[-253:].split(".")
        wildcards = (".".join(("*", *parts[index:])) for index in range(1, len(parts)))
        # Gateways prefer the most exact host.
        served = next((name for name in (host, *wildcards) if name in self._by_host), host)
        for by_name in self._by_host.get(served, {}).values():
            route = next(iter(by_name.values()))
            delegates = filter(None, map(self.get, {*one.delegates for one in by_name.values()}))
            services = wanted & set[Service]().union(*(one.services for one in (*by_name.values(), *delegates)))
            yield from (one for one in services if not ownership.refuse_declaration(route, one, grants))

    def statuses(self, backends: CanaryBackends, grants: Grants, limit: int) -> Iterator[RouteStatus]:
        """How requests reach a canary through each object. ``limit`` is its number of backends in one namespace.

        Objects above the limits of their namespace are skipped. Otherwise the users of one namespace could block the
        daemon with many large objects that lead to any canary.
        """
        sizes = Counter[tuple[str, bool]]()
        counts = Counter[tuple[str, bool]]()
        for position, route in enumerate(self.routes_to(backends, grants, limit)):
            has_consent = ownership.has_consent(route, backends, grants)
            key = route.ref.namespace, has_consent
            counts[key] += 1
            if sizes[key] <= limit:
                sizes[key] += route.count_backends(backends.services)
            is_excess = not has_consent and (counts[key] > MAX_FOREIGN_ROUTES or sizes[key] > MAX_FOREIGN_BACKENDS)

            if is_excess or sizes[key] > limit:
                status = routes.skip(route)
            else:
                status = self.status(route, backends, check=position < _MAX_CHECKED_ROUTES)
            yield status if has_consent else dataclasses.replace(status, has_consent=False)

    def status(self, route: Route, backends: CanaryBackends, *, check: bool = True) -> RouteStatus:
        """How requests reach a canary through this object.

        The result is cached until the object changes. Otherwise each change of one object would plan all other objects
        of the canary again.
        """
        status = self._inspect(route, backends, check=check)
        if status.zero is None or not status.zero.originals:
            return status
        return self._inspect(route, self.add_ports(backends, route.ref.namespace), check=check)

    def add_ports(self, backends: CanaryBackends, namespace: str) -> CanaryBackends:
        """Adds the ``port_changes`` to the backends, for a route object in ``namespace``. Only this namespace and the
        canary's own have a say (invariant 11)."""
        if (backends, namespace) not in self._with_ports:
            services = dict.fromkeys((*sorted(one.key for one in backends.stable), *sorted(backends.services)))
            rules = (
                route.rules[index]
                for service in services
                for (_, owner), by_name in self._by_service.get(service, {}).items()
                if owner in {namespace, backends.namespace}
                for route in by_name.values()
                for index in route.find_rules([service])
            )
            changes = ports.find_port_changes(rules, backends, self.specs.get(backends.namespace, {}))
            self._with_ports[backends, namespace] = dataclasses.replace(backends, port_changes=changes)
        return self._with_ports[backends, namespace]

    def _inspect(self, route: Route, backends: CanaryBackends, *, check: bool) -> RouteStatus:
        if self._routes.get(route.ref) is not route:
            return routes.inspect(route, backends)
        statuses = self._statuses.setdefault(route.ref, {})
        status = statuses.get(backends)
        if status is None:
            if self._cached_items[route.ref] > _CACHED_ITEMS + _CACHED_ITEMS_PER_BACKEND * route.size:
                statuses.clear()
                del self._cached_items[route.ref]
            status = routes.inspect(route, backends)
            operations = status.zero.operations if status.zero else ()
            self._cached_items[route.ref] += 1 + len(status.paths) + len(status.shared_paths) + len(operations)
            status = statuses[backends] = _check_zero(route, backends, status) if check else status
        return status

    async def refuse_patch(self, patch: RoutePatch, backends: CanaryBackends, grants: Grants) -> str:
        """The reason against a patch of a route object for a canary. Empty if it is allowed.

        Raises NotFound if the object is unknown, and Conflict if the patch does not fit its latest version.
        """
        route = self._routes.get(patch.route)
        if route is None:
            raise errors.NotFound(f"{patch.route} is unknown")
        status = self._statuses.get(route.ref, {}).get(backends)
        if status is not None and patch is status.zero and status.zero_refusal is not None:
            return status.zero_refusal
        try:
            if route.is_large:
                return await asyncio.to_thread(
                    ownership.refuse_patch, backends, route=route, patch=patch, grants=grants
                )
            return ownership.refuse_patch(backends, route, patch, grants)
        except (LookupError, TypeError, ValueError) as error:
            raise errors.Conflict(f"{patch.route} has changed: {error}") from error

    def put(self, route: Route) -> None:
        """Adds or replaces an object.

        An object that is too large to read completely stays linked to every Service that it has named. After its
        readable part is set to 0, the rest can still send requests to the canary. ``_MAX_LINKED_SERVICES`` limits
        these links, because each update can name other Services.
        """
        self._remove(route.ref)
        self._routes[route.ref] = route
        for host in route.hostnames | route.wildcard_hosts:
            _add_route(self._by_host, host, route)
        linked = self._services.get(route.ref, frozenset())
        is_linked = route.problem and len(linked) <= _MAX_LINKED_SERVICES
        services = linked | route.services if is_linked else frozenset(route.services)
        self._services[route.ref] = services
        self._unlink(route.ref, linked - services)
        for service in services:
            _add_route(self._by_service, service, route)

    def drop(self, ref: RouteRef) -> Route | None:
        """Removes an object and returns it. Returns ``None`` if it was unknown."""
        self._unlink(ref, self._services.pop(ref, ()))
        return self._remove(ref)

    def _remove(self, ref: RouteRef) -> Route | None:
        self.changes += 1
        self._with_ports.clear()
        route = self._routes.pop(ref, None)
        self._statuses.pop(ref, None)
        del self._cached_items[ref]
        for host in route.hostnames | route.wildcard_hosts if route else ():
            _remove_route(self._by_host, host, ref)
        return route

    def _unlink(self, ref: RouteRef, services: Iterable[Service]) -> None:
        for service in services:
            _remove_route(self._by_service, service, ref)


def _add_route[Key](index: dict[Key, RouteGroups], key: Key, route: Route) -> None:
    index.setdefault(key, {}).setdefault((route.ref.kind, route.ref.namespace), {})[route.ref.name] = route


def _remove_route[Key](index: dict[Key, RouteGroups], key: Key, ref: RouteRef) -> None:
    groups = index[key]
    del groups[ref.kind, ref.namespace][ref.name]
    if not groups[ref.kind, ref.namespace]:
        del groups[ref.kind, ref.namespace]
    if not groups:
        del index[key]
