"""Finds the port of a stable Service that corresponds to a port of the canary's Service.

A rollback reads nothing before its first write, so the ports come from cached rules and Services.
"""

import itertools
from collections import defaultdict
from collections.abc import Iterable, Mapping

from daemon.model.route import CanaryBackends, PortChange, Role, Rule, Service, WeightedBackend
from daemon.model.service import ServiceSpec
from daemon.traffic.routing.backends import role_of
from daemon.util.parsing.lenient import mapping

_MAX_RULES = 100
_MAX_ENTRIES = 8


def read_port(entry: WeightedBackend) -> int | str | None:
    """The number or the name. ``None`` if the entry has no port."""
    port = (mapping(entry.native.get("service")) or entry.native).get("port")
    found = port.get("number") or port.get("name") if isinstance(port, Mapping) else port
    return found if type(found) in {int, str} else None


def find_port_changes(
    rules: Iterable[Rule], backends: CanaryBackends, services: Mapping[str, ServiceSpec]
) -> frozenset[PortChange]:
    """Two ports correspond if one rule shares its requests between them. Otherwise the stable Service decides.

    ``services`` are those of the canary's namespace. If they are unknown, the only ports that rules use correspond.
    """
    used = defaultdict[Service, set[int | str]](set)
    pairs: dict[tuple[Service, int | str, Service], int | str] = {}
    for rule in itertools.islice(rules, _MAX_RULES):
        sides = defaultdict[Role, list[tuple[Service, int | str]]](list)
        for entry in rule.backends[:_MAX_ENTRIES]:
            if entry.backend is not None and (port := read_port(entry)) is not None:
                used[entry.backend.key].add(port)
                sides[role_of(entry.backend, backends)].append((entry.backend.key, port))
        for (canary, before), (stable, after) in itertools.product(sides[Role.CANARY], sides[Role.STABLE]):
            if before == after or (isinstance(after, int) and (canary, before, stable) not in pairs):
                pairs[canary, before, stable] = after
    for canary, stable in itertools.product(backends.services, {one.key for one in backends.stable}):
        for before in used[canary]:
            matching = _match_port(before, services.get(canary[1]), services.get(stable[1]))
            only = min(used[stable]) if len(used[canary]) == len(used[stable]) == 1 else before
            pairs.setdefault((canary, before, stable), matching or only)
    changes = (PortChange(*key, after) for key, after in pairs.items() if isinstance(after, int))
    return frozenset(one for one in changes if one.canary != one.stable and one.before != one.after)


def _match_port(reference: int | str, canary: ServiceSpec | None, stable: ServiceSpec | None) -> int | str | None:
    """The port of ``stable`` with the same name, else the same target, else the same number, else its only one."""
    if stable is None:
        return None
    own = canary.find_port(reference) if canary else None
    same = stable.find_port(reference)
    ports = sorted(stable.ports, key=lambda one: one is not same)
    by_name = (one for one in ports if own and own.name and one.name == own.name)
    by_target = (one for one in ports if own and one.target == own.target)
    found = next(itertools.chain(by_name, by_target, ports if same or len(ports) == 1 else ()), None)
    if found is None:
        return None
    return reference if found is same else found.number


def find_stable_port(entry: WeightedBackend, stable: Service, backends: CanaryBackends) -> int | None:
    """The port that ``entry`` needs when it leads to ``stable``. ``None`` if no other one is known."""
    wanted = entry.backend and entry.backend.key, read_port(entry), stable
    return next((one.after for one in backends.port_changes if (one.canary, one.before, one.stable) == wanted), None)


def with_port(reference: Mapping[str, object], port: int | None) -> Mapping[str, object]:
    """The reference with this port, in the form that its kind uses."""
    if port is None:
        return reference
    return {**reference, "port": {"number": port} if isinstance(reference.get("port"), Mapping) else port}
