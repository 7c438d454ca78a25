"""Route objects of all kinds in one form, and the patches that change them."""

import dataclasses
import datetime
import enum
import functools
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, override

from daemon.model.resources import FIELD_MANAGER
from daemon.model.weights import WeightSemantics

Service = tuple[str, str]
"""A Kubernetes Service, as (namespace, name)."""


@dataclasses.dataclass(frozen=True, slots=True, order=True)
class RouteRef:
    """Identifies one route object. ``kind`` is the Kubernetes kind, for example ``VirtualService``."""

    kind: str
    namespace: str
    name: str

    @override
    def __str__(self) -> str:
        return f"{self.kind} {self.namespace}/{self.name}"


class Role(enum.Enum):
    """What a backend is for one canary."""

    CANARY = "canary"
    STABLE = "stable"
    OTHER = "other"
    """The backend does not belong to this canary. Pullback does not change its traffic."""


@dataclasses.dataclass(frozen=True, slots=True, order=True)
class Backend:
    """A Service, and optionally one of its Istio subsets.

    ``namespace`` is the namespace that owns the Service. Every ownership decision reads this field.
    """

    namespace: str
    service: str
    subset: str = ""

    @property
    def key(self) -> Service:
        return self.namespace, self.service

    @override
    def __str__(self) -> str:
        """``podinfo-canary`` or ``podinfo/canary``"""
        return f"{self.service}/{self.subset}" if self.subset else self.service


@dataclasses.dataclass(frozen=True, slots=True)
class WeightedBackend:
    """One backend of a rule. ``Rule.weights`` holds the weight that the data plane applies to it."""

    backend: Backend | None
    """Where the entry leads. ``None`` if that is not a Service of this cluster."""
    stated_weight: object
    """The value of the weight field in the object, also an invalid one. ``None`` if the object states no weight."""
    pointer: str = ""
    """The JSON Pointer of the entry."""
    native: Mapping[str, Any] = frozendict()
    """The fields that identify the backend, in the spelling of the object."""
    writable: bool = True
    """Whether Pullback can write the entry. False if it follows from another object, for example from the main
    Ingress."""

    def leads_to(self, service: Service) -> bool:
        """Whether the entry leads to this Service, with any subset."""
        return self.backend is not None and self.backend.key == service


@dataclasses.dataclass(frozen=True, slots=True)
class Mirror:
    """A copy of requests that goes to a second backend."""

    backend: Backend | None
    fraction: float
    """The part of the requests that is copied, 0 to 1."""
    path: str
    """The public name of the mirror, for example ``http[0].mirrors[1]``."""
    pointer: str
    """The JSON Pointer of the mirror."""
    native: Any
    """The value at ``pointer``."""
    field: str
    """The field of the rule that holds the mirror or the list with it. A restore finds the place by it."""
    index: int = 0
    """The position of the mirror in the list that ``field`` holds."""
    source: int | None = None
    """The index of the backend whose requests alone are copied. ``None`` if all requests of the rule are copied."""


class ClosedBy(enum.Enum):
    """How a rule stops sending requests to the canary."""

    BACKENDS = "backends"
    """The rule gets other weights, or another backend."""
    KIND = "kind"
    """The route kind changes the rule as a whole, for example removes an annotation."""


@dataclasses.dataclass(frozen=True, slots=True)
class Rule:
    """One entry of a route object that selects requests and shares them among backends."""

    section: str
    """The field of the spec that holds the rule, for example ``http``."""
    index: int
    """The position of the rule in ``section``."""
    path: str
    """The public name of the rule, for example ``http[0]``."""
    pointer: str
    """The JSON Pointer of the rule."""
    backends: tuple[WeightedBackend, ...] = ()
    mirrors: tuple[Mirror, ...] = ()
    weight_semantics: WeightSemantics = dataclasses.field(default_factory=WeightSemantics)
    weights: tuple[int | None, ...] = dataclasses.field(init=False)
    """The weights that the data plane applies to ``backends``. ``None`` if a weight is unreadable."""
    name: str = ""
    match: Any = None
    """The condition in the object's own form. It is compared and never interpreted."""
    closed_by: ClosedBy = ClosedBy.BACKENDS
    group: str = ""
    """Rules of one group are evaluated together by the data plane, so Pullback closes all of them or none."""
    pins_sessions: bool = False
    """Sessions stay with a backend whose weight is 0, so the planner replaces that backend."""
    keeps_sessions: bool = dataclasses.field(default=False, kw_only=True)
    """Sessions stay with a backend whose weight is 0, and the backend must stay in the rule. No patch ends them."""
    is_for_all: bool = dataclasses.field(default=False, kw_only=True)
    """A client needs no header, cookie, query parameter or identity to reach the rule. See ``routing.audience``."""

    def __post_init__(self) -> None:
        stated = [backend.stated_weight for backend in self.backends]
        object.__setattr__(self, "weights", self.weight_semantics.apply(stated))


def index_rules(rules: Iterable[Rule]) -> dict[Service, tuple[int, ...]]:
    """The indexes of the rules that send requests or copies to a Service, by Service."""
    found: dict[Service, dict[int, None]] = {}
    for index, rule in enumerate(rules):
        for backend in used_backends([rule]):
            found.setdefault(backend.key, {})[index] = None
    return {service: tuple(indexes) for service, indexes in found.items()}


def used_backends(rules: Iterable[Rule]) -> Iterator[Backend]:
    """Every Service that the rules send requests or copies to, whatever the weights."""
    for rule in rules:
        yield from (entry.backend for entry in rule.backends if entry.backend is not None)
        yield from (mirror.backend for mirror in rule.mirrors if mirror.backend is not None)


def whole_services(backends: Iterable[Backend]) -> frozenset[Service]:
    """The Services that are listed without a subset."""
    return frozenset(backend.key for backend in backends if not backend.subset)


@dataclasses.dataclass(frozen=True, slots=True)
class Route:
    """A route object as last observed.

    ``spec``, ``annotations`` and ``status`` are the object's own JSON and are never changed in place. ``writers`` are
    the field managers of the traffic fields, latest first. ``controller_owner`` is the kind of the controller that made
    the object (``Canary``, ``Rollout``) and empty otherwise.
    """

    ref: RouteRef
    api_version: str
    resource_version: str
    generation: int
    spec: Mapping[str, Any]
    cluster_domain: str = "cluster.local"
    rules: tuple[Rule, ...] = ()
    hostnames: frozenset[str] = frozenset()
    """Hosts that the object serves, in every spelling that people and metrics use. Empty if another object defines
    them."""
    writers: tuple[str, ...] = ()
    has_own_fields: bool = False
    """The daemon owns fields of the object, so a server-side apply that changes them has a conflict."""
    appliers: Mapping[str, Mapping[str, Any]] = dataclasses.field(default=frozendict(), compare=False)
    """The fields of each manager that applies on the server side, as ``managedFields`` has them."""
    before_own_write: Route | None = dataclasses.field(default=None, compare=False, repr=False)
    """The last version of the object without fields of the daemon, if this process has seen one. The cache adds it
    while ``has_own_fields`` is true."""
    uid: str = ""
    created: str = dataclasses.field(default="", kw_only=True)
    """``creationTimestamp``. Its text sorts by time."""
    labels: Mapping[str, str] = frozendict()
    annotations: Mapping[str, str] = frozendict()
    status: Mapping[str, Any] = frozendict()
    controller_owner: str = ""
    deleting: bool = False
    services: frozenset[Service] = frozenset()
    """The Services of ``used_backends``."""
    size: int = dataclasses.field(default=0, compare=False)
    """Backends and mirrors of all rules: the time to read the object is proportional to their number."""
    local_backends: bool = False
    """Objects of this kind can send requests only to Services of their own namespace, because their references have no
    namespace. The planner then writes no other Services."""
    names_subsets: bool = False
    """Objects of this kind can send requests to a subset of a Service, so the planner can write one."""
    problem: str = ""
    """Why a part of the object was not read; empty if all of it was."""
    needs_endpoints: bool = False
    """The data plane can drop a whole rule if one of its Services has no ready pods, also at weight 0."""
    is_patched_by_helm: bool = False
    """Helm manages the object without server-side apply. It then writes only what differs between two manifests."""
    wildcard_hosts: frozenset[str] = frozenset()
    """Hosts such as ``*.example.com``."""
    delegates: frozenset[RouteRef] = frozenset()
    """The route objects to which this one passes requests for its hosts."""
    applied_fields: frozenset[str] = frozenset()
    """JSON Pointers of the traffic fields that still have the value of a server-side apply."""
    splits_by_actions: bool = dataclasses.field(default=False, kw_only=True)
    """An Ingress that has the weights of both versions itself, in the actions of an AWS load balancer."""
    is_alternative: bool = dataclasses.field(default=False, kw_only=True)
    """The object has only the canary's backends, and another object has those of stable. A canary Ingress is such an
    object."""
    _rules_by_service: Mapping[Service, tuple[int, ...]] = dataclasses.field(init=False, repr=False, compare=False)

    @property
    def last_without_own_fields(self) -> Route | None:
        return self.before_own_write if self.has_own_fields else self

    @property
    def splits_by_alternative(self) -> bool:
        """Whether a release needs a main object and an alternative, which has the weight. True for both of them."""
        return self.ref.kind == "Ingress" and not self.splits_by_actions

    def __post_init__(self) -> None:
        object.__setattr__(self, "_rules_by_service", index_rules(self.rules))

    @property
    def is_large(self) -> bool:
        """Whether it takes more than a few milliseconds to read or plan the object."""
        return self.size > 200

    def find_rules(self, services: Iterable[Service]) -> list[int]:
        """The indexes of the rules that lead to one of these Services, in order.

        One object can lead to thousands of canaries. So what is done for one canary must not read all rules.
        """
        return sorted({*self._rules_by_service.get(service, ()) for service in services})

    def count_backends(self, services: Iterable[Service]) -> int:
        """The backends and mirrors in ``find_rules``: the time to plan a change is proportional to their number."""
        rules = map(self.rules.__getitem__, self.find_rules(services))
        return sum(len(rule.backends) + len(rule.mirrors) for rule in rules)


@dataclasses.dataclass(frozen=True, slots=True)
class PortChange:
    """The Service ``stable`` serves on port ``after`` what the Service ``canary`` serves on port ``before``."""

    canary: Service
    before: int | str
    stable: Service
    after: int


@dataclasses.dataclass(frozen=True)
class CanaryBackends:
    """The backends of one canary.

    A backend without a subset in ``canary`` is a Service that serves canary pods only. ``shared`` holds Services that
    serve both versions; there the name of the subset decides (``canary``, ``v2-canary``).
    """

    namespace: str
    canary: frozenset[Backend] = frozenset()
    stable: frozenset[Backend] = frozenset()
    shared: frozenset[Service] = frozenset()
    port_changes: frozenset[PortChange] = frozenset()
    """The ports that differ between the canary's and the stable Services. The planner needs them, and they come from
    all route objects of the canary."""

    @functools.cached_property
    def services(self) -> frozenset[Service]:
        """Every Service by which the canary can get requests."""
        return frozenset(backend.key for backend in self.canary) | self.shared

    @functools.cached_property
    def mixed_services(self) -> frozenset[Service]:
        """Services that select the pods of both versions: a subset of them selects the canary's."""
        return frozenset(backend.key for backend in self.canary if backend.subset)

    @property
    def of_both_versions(self) -> CanaryBackends:
        """A copy that counts the stable backends as the canary's, so that a search also finds route objects that lead
        only to stable."""
        return dataclasses.replace(self, canary=self.canary | self.stable)

    @property
    def has_stable(self) -> bool:
        return bool(self.stable)

    @property
    def has_subsets(self) -> bool:
        """Whether a subset selects the canary pods, so that no Service selects them alone."""
        return bool(self.shared) or any(backend.subset for backend in self.canary)

    def is_mixed(self, backend: Backend | None) -> bool:
        """Whether ``backend`` reaches the pods of both versions: it is a mixed Service, and names no subset."""
        return backend is not None and not backend.subset and backend.key in self.mixed_services


@dataclasses.dataclass(frozen=True, slots=True)
class ServiceSubsets:
    """The subsets of a DestinationRule: pod labels by subset name."""

    namespace: str
    name: str
    service: Service
    labels: Mapping[str, Mapping[str, str]]


@dataclasses.dataclass(frozen=True, slots=True)
class ReferenceGrant:
    """Consent of one namespace that route objects of others refer to its Services.

    ``sources`` are (API group, kind, namespace) of the route objects. An empty ``services`` means all Services.
    ``created_at`` is ``None`` if it is unreadable.
    """

    namespace: str
    name: str
    sources: frozenset[tuple[str, str, str]]
    services: frozenset[str] = frozenset()
    created_at: datetime.datetime | None = None


@dataclasses.dataclass(frozen=True, slots=True)
class PathWeight:
    """One path by which requests reach the canary.

    ``fraction`` is the part (0 to 1) of the requests of this path. ``weighted`` is true if the rule shares requests
    among the canary and other backends; it is false for opt-in rules and mirrors.
    """

    path: str
    fraction: float
    weighted: bool


@dataclasses.dataclass(frozen=True, slots=True)
class PatchOperation:
    """One operation of a JSON Patch (RFC 6902). ``remove`` has no value."""

    op: str
    path: str
    value: Any = None

    def as_json(self) -> dict[str, Any]:
        """The operation in its wire format."""
        if self.op == "remove":
            return {"op": self.op, "path": self.path}
        return {"op": self.op, "path": self.path, "value": self.value}


OWNER_WEIGHTS = "weights"


@dataclasses.dataclass(frozen=True, slots=True)
class OriginalValue:
    """What a replaced or removed field held before, so that a release can restore it.

    ``section``, ``rule`` and ``rule_name`` identify the rule; indexes change when people edit the object, so
    ``replaced_with`` also holds the rule's ``match``. ``field`` is ``backend`` for a replaced backend and otherwise the
    name of the native field. ``index`` is the position in the rule.
    """

    route: RouteRef
    section: str
    rule: int
    rule_name: str
    field: str
    index: int
    value: Any
    replaced_with: Any

    @property
    def is_weights(self) -> bool:
        """Whether the value holds the weights of a rule that the traffic limit has lowered. See
        ``routing.owner_weights``."""
        return self.field == OWNER_WEIGHTS


@dataclasses.dataclass(frozen=True, slots=True)
class WeightChange:
    """The canary's weight on one path in percent, before and after a patch."""

    route: RouteRef
    path: str
    before: float
    after: float


@dataclasses.dataclass(frozen=True, slots=True)
class RoutePatch:
    """One atomic write to a route object, guarded by ``test`` operations."""

    route: RouteRef
    operations: tuple[PatchOperation, ...]
    changes: tuple[WeightChange, ...] = ()
    originals: tuple[OriginalValue, ...] = ()


@dataclasses.dataclass(frozen=True, slots=True)
class RouteStatus:
    """How requests reach one canary through one route object, and the patch that stops them.

    ``zero`` is ``None`` if there is nothing to change, or nothing that can be changed.
    """

    ref: RouteRef
    paths: tuple[PathWeight, ...]
    zero: RoutePatch | None
    writers: tuple[str, ...] = ()
    shared_paths: tuple[str, ...] = ()
    """Paths to a Service that selects the pods of both versions. The canary gets a part of their requests for as long
    as it has pods, and no weight can change that."""
    has_consent: bool = True
    """Whether the object is in the canary's namespace or has its consent. Another object is set to zero too, but a
    rollback ends without waiting for it, because its owner could raise the weight repeatedly."""
    zero_refusal: str | None = None
    """Why ``daemon.traffic.ownership`` refuses ``zero``. Empty if it is allowed, ``None`` if it is not checked yet."""
    needs_endpoints: bool = False
    """The data plane can drop a whole rule if one of its Services has no ready pods. See ``Route.needs_endpoints``."""
    session_paths: tuple[str, ...] = dataclasses.field(default=(), kw_only=True)
    """Paths whose sessions stay with the canary at 0%. See ``Rule.keeps_sessions``."""

    @property
    def weight(self) -> float:
        """Percent of ordinary requests that the canary gets through this object."""
        return percent([self])

    @property
    def at_zero(self) -> bool:
        """Whether the object no longer counts as a path to the canary."""
        return not self.has_consent or not self.sends_requests

    @property
    def sends_requests(self) -> bool:
        return any(path.fraction > 0 for path in self.paths)

    @property
    def has_weight(self) -> bool:
        """A weight sends requests to the canary. Opt-in rules and mirrors do not count."""
        return any(path.weighted and path.fraction for path in self.paths)


def describe_needed_pods(routes: Iterable[RouteStatus]) -> str:
    """Why a canary at 0% must keep its pods. Empty if they can be removed."""
    own = [route for route in routes if route.has_consent]
    if names := ", ".join(str(route.ref) for route in own if route.needs_endpoints and route.paths):
        return f"{names} names the canary, and can fail all requests if the canary has no pods"
    sticky = describe_session_paths(own)
    return sticky and f"{sticky} keeps sessions with the canary, whose requests fail if it has no pods"


def describe_session_paths(routes: Iterable[RouteStatus]) -> str:
    """Which paths keep sessions with a canary at 0%. Empty if there are none."""
    return ", ".join(name_rule(route.ref, path) for route in routes for path in route.session_paths)


def describe_shared_paths(routes: Iterable[RouteStatus]) -> str:
    """Which paths send requests to a Service that selects the pods of both versions. Empty if there are none."""
    return ", ".join(f"{route.ref} {path}" for route in routes for path in route.shared_paths)


def percent(routes: Iterable[RouteStatus]) -> float:
    """Percent of ordinary requests over all objects: the largest weighted share.

    Opt-in rules and mirrors count only if no rule shares requests by weight.
    """
    paths = [*route.paths for route in routes]
    weighted = [path.fraction for path in paths if path.weighted]
    return round(100 * max(weighted or [path.fraction for path in paths], default=0.0), 4)


def name_rule(route: RouteRef, path: str) -> str:
    """Names a rule together with its route object, such as ``VirtualService shop/cart http[0]``."""
    return f"{route} {path}"


def is_last_writer(routes: Iterable[Route | RouteStatus]) -> bool:
    """Whether Pullback has made the latest change to the rules of one of these objects."""
    return any(FIELD_MANAGER in route.writers[:1] for route in routes)


def list_zero_patches(routes: Iterable[RouteStatus]) -> list[RoutePatch]:
    """The patches that are still missing until no route reaches the canary."""
    return [route.zero for route in routes if route.zero is not None]
