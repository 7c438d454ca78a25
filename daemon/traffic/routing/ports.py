"""Finds the port of a stable Service that corresponds to a port of the canary's Service.

- A rollback reads nothing before its first write, so the ports come from cached rules and Services.
- Two ports correspond if one rule shares its requests between them.
- Otherwise, the ports of the stable Service decide.
- If that gives no result, and the rules use only one port of each Service, these two correspond.

Example: one rule shares its requests between ``shop-canary:8080`` and ``shop:80``. Another rule leads only to
``shop-canary:8080``. When a rollback points that rule at ``shop``, it gets the port 80.
"""

import itertools
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from daemon.model.route import CanaryBackends, PortChange, Role, Rule, Service, WeightedBackend
from daemon.model.service import ServiceSpec
from daemon.traffic.routing.backends import role_of
from daemon.util.parsing.lenient import mapping

_MAX_RULES = 100
"""Only so many rules are searched for ports."""
_MAX_ENTRIES = 8
"""Only so many entries of each rule are searched for ports."""

type _Port = int | str
"""The number or the name of a port."""
type _Pairs = dict[tuple[Service, _Port, Service], _Port]
"""Gives stable's port for a Service of the canary, its port, and a stable Service."""


class _Destination(NamedTuple):
    """Where one entry of a rule leads."""

    role: Role
    service: Service
    port: _Port


def read_port(entry: WeightedBackend) -> int | str | None:
    """Returns the number or the name of the entry's port. ``None`` if the entry has no port."""
    reference = mapping(entry.native.get("service")) or entry.native
    port = reference.get("port")
    if isinstance(port, Mapping):
        port = port.get("number") or port.get("name")
    return port if type(port) in {int, str} else None


def find_port_changes(
    rules: Iterable[Rule], backends: CanaryBackends, services: Mapping[str, ServiceSpec]
) -> frozenset[PortChange]:
    """Returns the ports of the canary's Services for which a stable Service has another number.

    ``services`` are those of the canary's namespace, by name. They can be unknown.
    """
    used = defaultdict[Service, set[_Port]](set)
    pairs: _Pairs = {}
    for rule in itertools.islice(rules, _MAX_RULES):
        destinations = list(_list_destinations(rule, backends))
        for destination in destinations:
            used[destination.service].add(destination.port)
        _add_pairs_of_rule(pairs, destinations)

    for canary, stable in itertools.product(backends.services, {backend.key for backend in backends.stable}):
        has_one_port_each = len(used[canary]) == len(used[stable]) == 1
        for before in used[canary]:
            by_service = _match_port(before, services.get(canary[1]), services.get(stable[1]))
            by_use = min(used[stable]) if has_one_port_each else before
            pairs.setdefault((canary, before, stable), by_service or by_use)

    return frozenset(
        PortChange(canary, before, stable, after)
        for (canary, before, stable), after in pairs.items()
        if isinstance(after, int) and canary != stable and before != after
    )


def _list_destinations(rule: Rule, backends: CanaryBackends) -> Iterator[_Destination]:
    """Yields the destination of each entry that names a Service and a port."""
    for entry in rule.backends[:_MAX_ENTRIES]:
        if entry.backend is not None and (port := read_port(entry)) is not None:
            yield _Destination(role_of(entry.backend, backends), entry.backend.key, port)


def _add_pairs_of_rule(pairs: _Pairs, destinations: list[_Destination]) -> None:
    """Adds the ports between which one rule shares its requests.

    If any rule uses the same port for both versions, that port stays. Otherwise, the first number of stable applies.
    """
    of_canary = [destination for destination in destinations if destination.role is Role.CANARY]
    of_stable = [destination for destination in destinations if destination.role is Role.STABLE]
    for canary, stable in itertools.product(of_canary, of_stable):
        key = (canary.service, canary.port, stable.service)
        if canary.port == stable.port:
            pairs[key] = stable.port
        elif isinstance(stable.port, int):
            pairs.setdefault(key, stable.port)


def _match_port(reference: int | str, canary: ServiceSpec | None, stable: ServiceSpec | None) -> int | str | None:
    """Returns the port of ``stable`` for the port ``reference`` of ``canary``. ``None`` if no port fits.

    That is the port with the same name, else the same target, else the same number, else the only one. For example,
    the canary's port ``http`` is 8080, and stable has ``http`` on 80 and ``admin`` on 8080. Then 8080 becomes 80.
    """
    if stable is None:
        return None
    own = canary.find_port(reference) if canary else None
    same = stable.find_port(reference)
    # Among ports that fit equally well, the one that the reference already means comes first.
    ports = sorted(stable.ports, key=lambda port: port is not same)

    by_name = [port for port in ports if own and own.name and port.name == own.name]
    by_target = [port for port in ports if own and port.target == own.target]
    same_or_only = ports if same or len(ports) == 1 else []
    fitting = by_name or by_target or same_or_only
    if not fitting:
        return None
    return reference if fitting[0] is same else fitting[0].number


def find_stable_port(entry: WeightedBackend, stable: Service, backends: CanaryBackends) -> int | None:
    """Returns the port that ``entry`` needs when it leads to ``stable``. ``None`` if no other one is known."""
    if entry.backend is None:
        return None
    wanted = (entry.backend.key, read_port(entry), stable)
    for change in backends.port_changes:
        if (change.canary, change.before, change.stable) == wanted:
            return change.after
    return None


def with_port(reference: Mapping[str, object], port: int | None) -> Mapping[str, object]:
    """Returns the reference with this port, in the form that its kind uses."""
    if port is None:
        return reference
    return {**reference, "port": {"number": port} if isinstance(reference.get("port"), Mapping) else port}
