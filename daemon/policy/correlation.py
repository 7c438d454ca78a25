"""Finds the canary that an alert concerns, by the labels of the alert. It never guesses (invariant 4).

The labels are read in this order:

1. The name of the canary (``canary``, or Flagger's ``name``) and a namespace.
2. The name of a workload that a canary targets. Labels that can only mean the failing workload (``deployment``,
   ``destination_workload``) come before labels that can describe the reporting workload (``app``, ``service``).
3. A version that exactly one active canary runs.
4. A host that exactly one active canary serves.
5. If configured: the namespace, if it has exactly one active canary.

If an alert names an unknown canary or workload, the search ends there, because a weaker label could lead to another
canary. An alert never matches a canary of another namespace than it names.
"""

import dataclasses
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping

from daemon.model.alert import DefaultMode, LabelNames
from daemon.model.canary import Canary, CanaryRef
from daemon.model.decision import Reason
from daemon.policy.versions import UNKNOWN_VALUES

_BOOLEANS = frozenset({"true", "false", "yes", "no", "1", "0"})
"""Values of a label ``canary`` that is a flag and not a name."""

HostLookup = Callable[[str], Iterable[CanaryRef]]
"""Returns the canaries whose route objects serve a host. ``CanaryIndex`` does not contain these hosts, because one
object can have thousands of hosts and thousands of canaries."""


@dataclasses.dataclass(frozen=True, slots=True)
class CanaryIdentity:
    """The label values that can mean one canary. ``versions`` and ``hosts`` count only while it is ``active``.

    ``namespace`` is the namespace of the pods. The canary's object can be in another one, and an alert can name either.
    """

    ref: CanaryRef
    namespace: str
    active: bool
    workloads: frozenset[str]
    stable_workloads: frozenset[str]
    applications: frozenset[str]
    versions: frozenset[str]
    hosts: frozenset[str]
    route_names: frozenset[str] = frozenset()

    @property
    def aliases(self) -> frozenset[CanaryRef]:
        """Other names of the canary, in the namespace of its pods.

        Without a controller, a canary has the name of one of its route objects. The name can change when a person
        creates or deletes a route object.
        """
        return frozenset(CanaryRef(self.namespace, name) for name in (self.ref.name, *self.route_names)) - {self.ref}


def build_identity(canary: Canary, versions: frozenset[str], hosts: frozenset[str]) -> CanaryIdentity:
    services = {canary.canary_service} if canary.canary_service else {name for _, name in canary.backends.shared}
    return CanaryIdentity(
        ref=canary.ref,
        namespace=canary.workload_namespace,
        # A version, a host or a namespace must not match the canary of a drill.
        active=canary.is_under_analysis and not canary.is_drill,
        workloads=frozenset({canary.workload} - {""}),
        stable_workloads=frozenset({canary.stable_workload} - {""}),
        applications=frozenset({canary.workload, canary.service, *services} - {""}),
        versions=versions,
        hosts=hosts,
        route_names=canary.route_names,
    )


@dataclasses.dataclass(frozen=True, slots=True)
class CorrelationResult:
    """``ref`` is the canary. Without a match it is ``None``, and ``reason`` and ``detail`` explain why."""

    ref: CanaryRef | None
    reason: Reason | None
    detail: str
    stable_of: CanaryRef | None = None
    """With NAMES_STABLE: the canary whose stable version the alert names, if there is only one."""


class CanaryIndex:
    """Finds canaries by label values. The time of a search does not depend on the number of canaries."""

    def __init__(self, labels: LabelNames, fallback: DefaultMode, watched: Collection[str] = ()) -> None:
        """``watched`` are the namespaces that Pullback reads. Empty means all."""
        self._watched = watched
        self._labels = labels
        self._fallback = fallback
        self._identities: dict[CanaryRef, CanaryIdentity] = {}
        self._by_alias: defaultdict[CanaryRef, set[CanaryRef]] = defaultdict(set)
        self._by_workload: defaultdict[tuple[str, str], set[CanaryRef]] = defaultdict(set)
        self._by_stable_workload: defaultdict[tuple[str, str], set[CanaryRef]] = defaultdict(set)
        self._by_application: defaultdict[tuple[str, str], set[CanaryRef]] = defaultdict(set)
        self._by_version: defaultdict[str, set[CanaryRef]] = defaultdict(set)
        self._by_host: defaultdict[str, set[CanaryRef]] = defaultdict(set)
        self._active_by_namespace: defaultdict[str, set[CanaryRef]] = defaultdict(set)

    def put(self, identity: CanaryIdentity) -> None:
        """Adds or replaces one canary."""
        if self._identities.get(identity.ref) == identity:
            return
        self.drop(identity.ref)
        self._identities[identity.ref] = identity
        for bucket in self._buckets(identity):
            bucket.add(identity.ref)

    def drop(self, ref: CanaryRef) -> None:
        identity = self._identities.pop(ref, None)
        if identity is None:
            return
        for bucket in self._buckets(identity):
            bucket.discard(ref)
        self._delete_empty_buckets(identity)

    def correlate(self, labels: Mapping[str, str], find_by_route_host: HostLookup = lambda _: ()) -> CorrelationResult:
        """The canary that an alert with these labels means, or the reason why there is none."""
        namespace = self._labels.find_namespace(labels)
        result = (
            self._find_by_name(labels, namespace)
            or self._find_by_workload(labels, namespace)
            or self._find_by_version(labels, namespace)
            or self._find_by_host(labels, namespace, find_by_route_host)
            or self._find_by_namespace(namespace)
        )
        if result.reason is Reason.UNMATCHED and namespace and self._watched and namespace not in self._watched:
            return _unmatched(
                f"namespace {namespace} is not watched: add it to kubernetes.namespaces (Helm chart: rbac.namespaces)"
            )
        return result

    def _find_by_name(self, labels: Mapping[str, str], namespace: str) -> CorrelationResult | None:
        for label in self._labels.canary:
            name = labels.get(label, "")
            if not name or name.lower() in _BOOLEANS:
                continue
            if not namespace:
                if label == self._labels.canary[0]:
                    expected = ", ".join(self._labels.namespace)
                    return _unmatched(f'{label}="{name}" but no namespace: expected one of {expected}')
                continue
            ref = CanaryRef(namespace, name)
            found = {ref} if ref in self._identities else self._by_alias.get(ref, set())
            result = _match(found, f'{label}="{name}" in namespace {namespace}')
            if result is not None:
                return result
            if label == self._labels.canary[0]:
                return _unmatched(f'{label}="{name}": no canary of that name in namespace {namespace}')
        return None

    def _find_by_workload(self, labels: Mapping[str, str], namespace: str) -> CorrelationResult | None:
        if not namespace:
            return None
        workloads = _known_values(labels, self._labels.workload)
        for label, name in workloads:
            stable_of = self._by_stable_workload.get((namespace, name))
            if stable_of and not self._by_workload.get((namespace, name)):
                canary = next(iter(stable_of)) if len(stable_of) == 1 else None
                return CorrelationResult(None, Reason.NAMES_STABLE, f'{label}="{name}" is the stable version', canary)
        if workloads:
            description = _describe_labels(workloads)
            found = self._collect(self._by_workload, namespace, workloads)
            return _match(found, description) or _unmatched(
                f"{description}: no canary in namespace {namespace} targets it"
            )
        applications = _known_values(labels, self._labels.application)
        return _match(self._collect(self._by_application, namespace, applications), _describe_labels(applications))

    def _find_by_version(self, labels: Mapping[str, str], namespace: str) -> CorrelationResult | None:
        for label, value in _known_values(labels, self._labels.version):
            if found := self._select_active(self._by_version.get(value, ()), namespace):
                return _match(found, f'version {label}="{value}"')
        return None

    def _find_by_host(self, labels: Mapping[str, str], namespace: str, lookup: HostLookup) -> CorrelationResult | None:
        for label, value in _known_values(labels, self._labels.host):
            host = _normalise_host(value)
            if found := self._select_active((*self._by_host.get(host, ()), *lookup(host)), namespace):
                return _match(found, f'host {label}="{value}"')
        return None

    def _select_active(self, refs: Iterable[CanaryRef], namespace: str) -> set[CanaryRef]:
        identities = (self._identities[ref] for ref in refs)
        return {one.ref for one in identities if one.active and namespace in {"", one.ref.namespace, one.namespace}}

    def _find_by_namespace(self, namespace: str) -> CorrelationResult:
        if self._fallback is DefaultMode.SINGLE_ACTIVE and namespace:
            active = self._active_by_namespace.get(namespace, set())
            result = _match(active, f"the active canary of namespace {namespace}")
            if result is not None:
                return result
        return _unmatched("no label names a canary, its workload, its version or its host")

    @staticmethod
    def _collect(
        index: Mapping[tuple[str, str], set[CanaryRef]], namespace: str, values: Iterable[tuple[str, str]]
    ) -> set[CanaryRef]:
        return set[CanaryRef]().union(*(index.get((namespace, name), ()) for _, name in values))

    def _buckets(self, identity: CanaryIdentity) -> list[set[CanaryRef]]:
        """Every index entry that contains this canary."""
        buckets = []
        for namespace in {identity.ref.namespace, identity.namespace}:
            buckets += [self._by_workload[namespace, name] for name in identity.workloads]
            buckets += [self._by_stable_workload[namespace, name] for name in identity.stable_workloads]
            buckets += [self._by_application[namespace, name] for name in identity.applications]
            if identity.active:
                buckets.append(self._active_by_namespace[namespace])
        buckets += [self._by_alias[alias] for alias in identity.aliases]
        if identity.active:
            buckets += [self._by_version[version] for version in identity.versions]
            buckets += [self._by_host[host] for host in identity.hosts]
        return buckets

    def _delete_empty_buckets(self, identity: CanaryIdentity) -> None:
        """Every revision has new versions and hosts, so empty entries would be a memory leak."""
        namespaces = {identity.ref.namespace, identity.namespace}
        for index, names in (
            (self._by_workload, identity.workloads),
            (self._by_stable_workload, identity.stable_workloads),
            (self._by_application, identity.applications),
        ):
            for key in [(namespace, name) for namespace in namespaces for name in names]:
                if not index.get(key, True):
                    del index[key]
        for alias in identity.aliases:
            if not self._by_alias.get(alias, True):
                del self._by_alias[alias]
        for values_index, values in (
            (self._by_version, identity.versions),
            (self._by_host, identity.hosts),
            (self._active_by_namespace, namespaces),
        ):
            for value in values:
                if not values_index.get(value, True):
                    del values_index[value]


def _normalise_host(value: str) -> str:
    return value.split(":", 1)[0].rstrip(".").lower()


def _known_values(labels: Mapping[str, str], names: Iterable[str]) -> list[tuple[str, str]]:
    """The labels of these names that have a meaningful value."""
    return [(name, labels[name]) for name in names if labels.get(name, "") not in UNKNOWN_VALUES]


def _describe_labels(labels: Iterable[tuple[str, str]]) -> str:
    return ", ".join(f'{label}="{value}"' for label, value in labels)


def _match(found: set[CanaryRef], description: str) -> CorrelationResult | None:
    if len(found) > 1:
        candidates = ", ".join(map(str, sorted(found)[:5]))
        return CorrelationResult(None, Reason.AMBIGUOUS, f"{description} can mean any of {len(found)}: {candidates}")
    return CorrelationResult(next(iter(found)), None, description) if found else None


def _unmatched(detail: str) -> CorrelationResult:
    return CorrelationResult(None, Reason.UNMATCHED, detail)
