"""Finds the role of a backend (canary, stable or other), and the stable replacement of a canary backend."""

import dataclasses
from collections import defaultdict
from collections.abc import Iterable

from daemon.model.route import (
    Backend,
    CanaryBackends,
    Role,
    Route,
    Service,
    WeightedBackend,
    used_backends,
    whole_services,
)

CANARY_ANNOTATION = "pullback.dev/canary"
"""The annotation of a route object that names the canary's backend as the object does: ``HOST`` or ``HOST/SUBSET``. A
name without a dot or a slash can also be a subset."""
STABLE_ANNOTATION = "pullback.dev/stable"
"""The annotation of a route object that names the stable backend, in the same form as ``CANARY_ANNOTATION``."""

_CANARY = "canary"
_STABLE = ("stable", "primary")


# -- names


def is_canary_name(name: str) -> bool:
    """Whether a Service or subset is named like a canary: ``canary``, ``podinfo-canary``."""
    return name == _CANARY or name.endswith(f"-{_CANARY}")


def is_stable_name(name: str) -> bool:
    """Whether a Service or subset is named like a stable version: ``stable``, ``podinfo-primary``."""
    return name in _STABLE or name.endswith(tuple(f"-{suffix}" for suffix in _STABLE))


def base_name(name: str) -> str:
    """The common name of an application's Services: ``podinfo`` for ``podinfo-canary`` and ``podinfo-primary``."""
    for suffix in (_CANARY, *_STABLE):
        if name.endswith(f"-{suffix}"):
            return name.removesuffix(f"-{suffix}")
    return name


def resolve_host(host: str, namespace: str, cluster_domain: str) -> Service | None:
    """The Service that a host names in an object of ``namespace``; ``None`` if the host is not a Service."""
    if "." not in host:
        return (namespace, host) if host else None
    labels = host.split(".", 3)
    if len(labels) == 2 or (labels[2] == "svc" and (len(labels) == 3 or labels[3] == cluster_domain)):
        return labels[1], labels[0]
    return None


def host_names(service: Service, cluster_domain: str) -> tuple[str, str, str, str]:
    """Every spelling of a Service's host name, the short one first."""
    namespace, name = service
    full = f"{name}.{namespace}"
    return name, full, f"{full}.svc", f"{full}.svc.{cluster_domain}"


# -- roles


def role_of(backend: Backend | None, backends: CanaryBackends) -> Role:
    """The role of a backend for one canary. An unknown backend belongs to another owner."""
    if backend is None:
        return Role.OTHER
    service = Backend(backend.namespace, backend.service) if backend.subset else backend
    if service in backends.canary or backend in backends.canary:
        return Role.CANARY
    if backend in backends.stable and backend.subset:
        return Role.STABLE
    if backend.key in backends.shared:
        if is_canary_name(backend.subset):
            return Role.CANARY
        if is_stable_name(backend.subset):
            return Role.STABLE
    if service in backends.stable and not is_canary_name(backend.subset):
        return Role.STABLE
    return Role.OTHER


def role_of_entry(entry: WeightedBackend, backends: CanaryBackends) -> Role:
    """The role of a rule's entry for one canary. An entry that follows from another object is its stable backend."""
    return role_of(entry.backend, backends) if entry.writable else Role.STABLE


def infer_backends(route: Route) -> CanaryBackends | None:
    """The canary that a route object declares by its annotations, else by names. ``None`` if it declares none.

    ``stable`` is empty if the object does not name the stable version. Another object can do that.
    """
    used = frozenset(used_backends(route.rules))
    canary_value = route.annotations.get(CANARY_ANNOTATION, "").strip()
    stable_value = route.annotations.get(STABLE_ANNOTATION, "").strip()
    if canary_value and _are_copied([canary_value, stable_value], route, used):
        canary_value = stable_value = ""

    if canary_value:
        canary = _named(canary_value, route, used)
        stable = (
            _named(stable_value, route, used)
            if stable_value
            else (_find_related(used, canary) or _only_other(used, canary))
        )
    else:
        canary = frozenset(one for one in used if is_canary_name(one.subset or one.service))
        if route.is_alternative and not canary:
            canary = used
        stable = _named(stable_value, route, used) if stable_value else _find_related(used, canary)

    if not canary:
        return None
    shared = frozenset(one.key for one in canary) - whole_services(canary)
    return CanaryBackends(route.ref.namespace, canary, stable - canary, shared)


def _are_copied(values: Iterable[str], route: Route, used: frozenset[Backend]) -> bool:
    """Whether annotations name only Services of another application, while the object has both of its own versions."""
    named = {base_name(one.service) for value in values if value for one in _named(value, route, used)}
    if not named.isdisjoint(base_name(one.service) for one in used):
        return False
    return bool(_find_related(used, frozenset(one for one in used if is_canary_name(one.subset or one.service))))


def has_canary_annotation(route: Route) -> bool:
    return bool(route.annotations.get(CANARY_ANNOTATION, "").strip())


def find_named(value: str, route: Route) -> frozenset[Backend]:
    """The backends that a value of ``CANARY_ANNOTATION`` or ``STABLE_ANNOTATION`` means. An empty value means none."""
    return _named(value.strip(), route, frozenset(used_backends(route.rules))) if value.strip() else frozenset()


def _named(value: str, route: Route, used: frozenset[Backend]) -> frozenset[Backend]:
    """The backends that an annotation names. A single word is a subset if the object uses a subset of that name."""
    host, _, subset = value.partition("/")
    if not subset:
        subsets = frozenset(one for one in used if one.subset == host)
        if subsets:
            return subsets
    service = resolve_host(host, route.ref.namespace, route.cluster_domain)
    return frozenset() if service is None else frozenset({Backend(*service, subset)})


def _find_related(used: frozenset[Backend], canary: frozenset[Backend]) -> frozenset[Backend]:
    """Finds the stable backends of the canary's application: those named like stable, else those with neither suffix.

    The only other subset of a Service is stable whatever its name is, such as ``production`` or ``v1``.
    """
    base_names = {(one.namespace, base_name(one.service)) for one in canary}
    related = {one for one in used - canary if (one.namespace, base_name(one.service)) in base_names}
    marked = frozenset(one for one in related if is_stable_name(one.subset) or is_stable_name(one.service))
    services = {one.key for one in canary}
    plain = frozenset(one for one in related if not one.subset and one.key not in services)
    return marked or plain or _only_other(frozenset(other for other in related if other.subset), canary)


def _only_other(used: frozenset[Backend], canary: frozenset[Backend]) -> frozenset[Backend]:
    """The only backend beside the canary's, if there is exactly one. It is stable if an annotation names the canary."""
    rest = used - canary
    return rest if len(rest) == 1 else frozenset()


# -- stable replacements


class StableReplacements:
    """Finds the stable backend that takes over the requests of a canary backend.

    Backends that the object itself uses come first, because they are known to work. The result is never a Service that
    may not exist, because requests to it would fail. The last choice is a Service that selects the pods of both
    versions. The canary then gets requests until its pods are deleted (``RouteStatus.shared_paths``).
    """

    def __init__(self, route: Route, backends: CanaryBackends) -> None:
        self._backends = backends
        local = route.ref.namespace if route.local_backends else ""
        self._declared_subsets: dict[Service, str] = {}
        for one in sorted(one for one in backends.stable if one.subset):
            self._declared_subsets.setdefault(one.key, one.subset)

        self._used_by_name: dict[Service, Backend] = {}
        self._used_subsets: defaultdict[Service, list[str]] = defaultdict(list)
        for one in _used_in_rules(route, {one.key for one in backends.stable} | backends.shared):
            if role_of(one, backends) is Role.STABLE:
                self._used_by_name.setdefault((one.namespace, base_name(one.service)), one)
                if one.subset:
                    self._used_subsets[one.key].append(one.subset)

        canary = whole_services(backends.canary) | backends.shared
        known = {one for one in backends.stable if not one.subset and one.key not in canary}
        self._known = sorted(one for one in known if not local or one.namespace == local)
        self._known_by_name: dict[Service, Backend] = {}
        for one in self._known:
            self._known_by_name.setdefault((one.namespace, base_name(one.service)), one)

        self._mixed_by_name: dict[Service, Backend] = {}
        for namespace, service in sorted(backends.mixed_services):
            if not local or namespace == local:
                subset = self._declared_subsets.get((namespace, service), "") if route.names_subsets else ""
                self._mixed_by_name.setdefault((namespace, base_name(service)), Backend(namespace, service, subset))

    def find(self, canary: Backend, beside: Backend | None = None) -> Backend | None:
        """Finds the stable replacement of a canary backend. ``beside`` is the same rule's stable backend, if it has
        one."""
        if Backend(canary.namespace, canary.service) in self._backends.canary:
            key = canary.namespace, base_name(canary.service)
            only = self._known[0] if len(self._known) == 1 else None
            known = beside or self._used_by_name.get(key) or self._known_by_name.get(key) or only
            return known or self._mixed_by_name.get(key)
        return self._subset_replacement(canary)

    def _subset_replacement(self, canary: Backend) -> Backend | None:
        declared = self._declared_subsets.get(canary.key)
        if declared:
            return dataclasses.replace(canary, subset=declared)
        used = self._used_subsets.get(canary.key, [])
        if used:
            prefix = canary.subset.rpartition("-")[0]
            same = next((one for one in used if one.rpartition("-")[0] == prefix), used[0])
            return dataclasses.replace(canary, subset=same)
        related = self._known_by_name.get((canary.namespace, base_name(canary.service)))
        if related is not None:
            return related
        if is_canary_name(canary.subset):
            return dataclasses.replace(canary, subset=f"{canary.subset.removesuffix(_CANARY)}stable")
        return None


def _used_in_rules(route: Route, services: Iterable[Service]) -> Iterable[Backend]:
    """The backends of all rules that use one of these Services."""
    rules = map(route.rules.__getitem__, route.find_rules(services))
    return (one.backend for rule in rules for one in rule.backends if one.backend is not None)
