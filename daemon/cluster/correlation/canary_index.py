"""Finds the canary that the labels of an alert mean. It never guesses (invariant 4).

All labels count together:

- The most exact label selects the canary: its name, then a workload or pod, a Service or application, a route or host,
  and a version. If that label fits several canaries, the other labels choose among them.
- The most exact label also decides between this canary and its stable version. See ``sides``.
- A label that names another application prevents a match by less exact labels, because applications share hosts and
  version numbers. A label that names nothing known has no effect.
- A word for a role, as in ``deployment="canary"``, names a version of any canary.

An alert never matches a canary of another namespace than it names.
"""

import dataclasses
import functools
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence

from daemon.cluster.correlation import sides as _sides
from daemon.cluster.correlation.alert_labels import Kind, LabelReader, Reference, Subject, normalise_label
from daemon.cluster.correlation.canary_identity import SAME_NAMES, CanaryIdentity, Side
from daemon.cluster.correlation.pod_labels import PodLabels
from daemon.cluster.correlation.roles import Role
from daemon.cluster.correlation.sides import Clue, Exactness
from daemon.model.alert import CANARY_ALERT_PREFIX, DefaultMode, LabelNames
from daemon.model.canary import CanaryRef
from daemon.model.decision import Reason
from daemon.model.route import RouteRef, Service
from daemon.model.snapshot_parts import AlertEvidence, OtherRollback
from daemon.monitoring.request_metrics import traefik_ingresses

type HostLookup = Callable[[str], Iterable[CanaryRef]]
"""Returns the canaries whose route objects serve a host. ``CanaryIndex`` does not contain these hosts, because one
object can have thousands of hosts and thousands of canaries."""

_RANKS = {
    Kind.CANARY: 0,
    Kind.WORKLOAD: 1,
    Kind.POD: 2,
    Kind.BACKEND: 3,
    Kind.SERVICE: 3,
    Kind.APPLICATION: 3,
    Kind.ROUTE: 4,
    Kind.HOST: 5,
    Kind.VERSION: 6,
    Kind.OTHER: 7,
}
"""How exactly each kind of label names a canary. The most exact kind has the lowest rank."""
_SHARED_KINDS = frozenset({Kind.ROUTE, Kind.HOST, Kind.VERSION})
"""The kinds whose values several applications can share, so that such a value only means a canary that is active."""
_KINDS_WITHOUT_NAMESPACE = frozenset({Kind.BACKEND, Kind.HOST, Kind.VERSION})
_PROBE_LABELS = frozenset({"job", "exported_job"})


@dataclasses.dataclass(frozen=True, slots=True)
class ClusterNames:
    """Looks up objects other than canaries, by namespace and name."""

    route_services: Callable[[str, str], Collection[Service]] = lambda _namespace, _name: ()
    """The Services behind the route objects of this name."""
    exists: Callable[[str, str], bool] = lambda _namespace, _name: False
    """Whether a workload or a Service has this name."""
    route_backend: Callable[[RouteRef, int, int], Service | None] = lambda _route, _rule, _backend: None
    """The Service of one backend, by the indexes of its rule and of its entry."""
    ingress_backend: Callable[[str], Service | None] = lambda _name: None
    """The Service behind a name that Traefik gives a backend of an Ingress of ingress-nginx."""


_NO_NAMES = ClusterNames()


@dataclasses.dataclass(frozen=True, slots=True)
class CorrelationResult:
    """The canary that an alert means, in ``ref``. Without a match that is ``None``, and ``reason`` and ``detail``
    explain why."""

    ref: CanaryRef | None
    reason: Reason | None
    detail: str
    stable_of: CanaryRef | None = None
    """With NAMES_STABLE: the canary whose stable version the alert names, if there is only one."""
    candidates: tuple[CanaryRef, ...] = ()
    """With AMBIGUOUS: the canaries that the alert can mean. With UNMATCHED: one that it names, but is not active."""
    namespace: str = ""
    """The namespace that the alert concerns. Empty if it names none."""
    is_exact: bool = False
    """A label means the canary pods, and not the whole application."""
    is_inferred: bool = False
    """The result depends on which canaries are active."""
    names_nothing: bool = False
    """No label names an object, except a namespace."""
    names_pods: bool = False
    """A label means the canary pods by more than the name of the canary, which a rule can also add as a constant. This
    is stricter than ``is_exact``."""
    is_about_application: bool = False
    """The alert names the application, and nothing in it fits only the canary."""
    exactness: Exactness = dataclasses.field(default=Exactness.NONE, compare=False)
    """The exactness of the label that has decided between the canary and its stable version."""
    other_rollback: OtherRollback | None = None
    """With ``names_nothing``: the alert can also be about another canary, which was just rolled back."""
    other_owner: str = ""
    """With ``names_nothing``: why the alert can also be another team's."""
    unread_route: RouteRef | None = None
    """With ROUTE_UNREADABLE: the route object that cannot be read."""
    names: tuple[Reference, ...] = dataclasses.field(default=(), compare=False)
    """With UNMATCHED: the labels that name what the alert is about, and not who has reported it."""
    named_canaries: frozenset[CanaryRef] = dataclasses.field(default=frozenset(), compare=False)
    """With UNMATCHED: the canaries that have an object with one of the ``names``."""

    def as_evidence(self, *, is_current: bool = False) -> AlertEvidence:
        return AlertEvidence(
            names_pods=self.names_pods,
            names_canary=self.is_exact,
            is_current=is_current,
            is_about_application=self.is_about_application,
            other_rollback=self.other_rollback,
            other_owner=self.other_owner,
        )


@dataclasses.dataclass(frozen=True, slots=True)
class _Hit:
    """A label, and what it means for each canary that has this name."""

    reference: Reference
    sides: Mapping[CanaryRef, Side]


class CanaryIndex:
    """Finds canaries by label values. The time of a search does not depend on the number of canaries."""

    def __init__(self, labels: LabelNames, fallback: DefaultMode, watched: Collection[str] = ()) -> None:
        """``watched`` are the namespaces that Pullback reads. Empty means all."""
        self.fallback = fallback
        self.reader = LabelReader(labels)
        self.pod_labels = PodLabels(self.reader, watches_all=not watched)
        self._watched = watched
        self._labels = labels
        self._identities: dict[CanaryRef, CanaryIdentity] = {}
        self._by_name: dict[tuple[Kind, str], dict[CanaryRef, Side]] = {}
        self._active: dict[str, set[CanaryRef]] = {}
        """The canaries under analysis, by namespace. The empty name has all of them."""

    def put(self, identity: CanaryIdentity) -> None:
        """Adds or replaces one canary."""
        if self._identities.get(identity.ref) == identity:
            return
        self.drop(identity.ref)
        self._identities[identity.ref] = identity
        self.pod_labels.add(identity.namespace, identity.pod_labels)
        for name, side in identity.names().items():
            self._by_name.setdefault(name, {})[identity.ref] = side
        for namespace in _namespaces(identity) if identity.active else ():
            self._active.setdefault(namespace, set()).add(identity.ref)

    def drop(self, ref: CanaryRef) -> None:
        identity = self._identities.pop(ref, None)
        if identity is None:
            return
        self.pod_labels.remove(identity.namespace, identity.pod_labels)
        # Every revision has new versions, so empty entries would be a memory leak.
        for name in identity.names():
            del self._by_name[name][ref]
            if not self._by_name[name]:
                del self._by_name[name]
        for namespace in _namespaces(identity) if identity.active else ():
            self._active[namespace].discard(ref)
            if not self._active[namespace]:
                del self._active[namespace]

    def identity(self, ref: CanaryRef) -> CanaryIdentity:
        return self._identities[ref]

    def active(self, namespace: str = "") -> Collection[CanaryRef]:
        """The canaries under analysis in one namespace, or in all."""
        return self._active.get(namespace, ())

    def is_in(self, ref: CanaryRef, namespace: str) -> bool:
        """Whether a search in this namespace finds the canary."""
        return ref in self._identities and namespace in _namespaces(self._identities[ref])

    def is_under_analysis(self, version: str, namespace: str) -> bool:
        """Whether an active canary of this namespace, or of any, runs the version."""
        sides = self._find(Kind.VERSION, namespace, version).items()
        return any(side is not Side.STABLE and self._identities[ref].active for ref, side in sides)

    def find_by_service(self, service: Service) -> Collection[CanaryRef]:
        """The canaries that have this Service for either version."""
        return self._find(Kind.SERVICE, *service).keys()

    def correlate(
        self,
        labels: Mapping[str, str],
        find_by_route_host: HostLookup = lambda _: (),
        cluster: ClusterNames = _NO_NAMES,
        selected: Collection[str] = (),
    ) -> CorrelationResult:
        """The canary that an alert with these labels means, or the reason why there is none.

        ``selected`` are the labels that come from matchers of the expression.
        """
        subject = self.reader.read(labels)
        namespace = subject.namespace
        hits = [_Hit(one, self._look_up(one, find_by_route_host, cluster)) for one in subject.references]
        hits = [hit for hit in hits if hit.sides or not self._is_role(hit.reference, cluster)]

        is_about_canary = self.fallback is DefaultMode.AUTO and is_canary_alert(labels)
        # Without a namespace, a name can belong to a copy of the application that has no canary.
        unplaced = {
            one.label
            for one in filter(_lacks_namespace, subject.references)
            if not is_about_canary or (one.kind in {Kind.CANARY, Kind.WORKLOAD} and one.label not in selected)
        }

        result = self._select(subject, hits, cluster=cluster, unplaced=unplaced, selected=selected)
        if result is not None and result.ref is not None and selected:
            # The labels of the alert outrank those of its expression.
            own = [hit for hit in hits if hit.reference.label not in map(normalise_label, selected)]
            result = _check_no_other(self._identities[result.ref], own, _RANKS[Kind.HOST], cluster) or result

        result = result or self._explain_no_match(subject, hits)
        if result.reason is Reason.UNMATCHED and namespace and self._watched and namespace not in self._watched:
            result = unmatched(
                f"namespace {namespace} is not watched: add it to kubernetes.namespaces (Helm chart: rbac.namespaces)"
            )
        if result.reason is Reason.UNMATCHED:
            result = _add_names(result, hits)
        return dataclasses.replace(result, namespace=namespace)

    def _is_role(self, reference: Reference, cluster: ClusterNames) -> bool:
        """Whether a label has a word for a role, and no name. A Deployment can have the name ``preview``, and
        ``job="canary"`` can be a synthetic probe."""
        label = reference.label
        value = reference.value
        namespace = reference.namespace
        if self.reader.role(label, value) is None:
            return False
        if value in self.pod_labels.values(namespace, label):
            return True
        is_clear = value.lower() == Role.CANARY.value and label not in _PROBE_LABELS
        return (is_clear or self.reader.is_role_label(label)) and not cluster.exists(namespace, value)

    def _look_up(self, reference: Reference, by_host: HostLookup, cluster: ClusterNames) -> dict[CanaryRef, Side]:
        kind = reference.kind
        namespace = reference.namespace
        name = reference.name
        if kind is Kind.CANARY and CanaryRef(namespace, name) in self._identities:
            return dict.fromkeys(self._list_namesakes(CanaryRef(namespace, name)), Side.CANARY)
        if kind is Kind.BACKEND and traefik_ingresses.is_name(reference.value):
            return self._look_up_ingress_backend(reference, cluster)

        found = self._find(SAME_NAMES.get(kind, kind), namespace, name)
        if kind is Kind.APPLICATION:
            found = {ref: Side.BOTH if side is Side.STABLE_OR_BOTH else side for ref, side in found.items()}

        if kind is Kind.HOST:
            short = name.partition(".")[0]
            by_service = self._find(Kind.SERVICE, namespace, short).items()
            found |= {ref: side for ref, side in by_service if name in self._identities[ref].service_hosts(short)}
            routed = (ref for ref in by_host(name) if namespace in _namespaces(self._identities[ref]))
            return found | {ref: Side.BOTH for ref in routed if found.get(ref) is not Side.CANARY}

        if reference.position is not None:
            route_kind, rule, place = reference.position
            backend = cluster.route_backend(RouteRef(route_kind, namespace, name), rule, place)
            return self._find(Kind.SERVICE, *backend) if backend is not None else {}

        if kind is Kind.ROUTE:
            # ingress-nginx counts the requests of a canary for the main Ingress, which names the stable Service.
            services = cluster.route_services(namespace, name) or [(namespace, name)]
            return {ref: Side.BOTH for service in services for ref in self._find(Kind.SERVICE, *service)}

        if kind is not Kind.VERSION and Side.CANARY in found.values():
            return {ref: side for ref, side in found.items() if side is Side.CANARY}
        return found

    def _list_namesakes(self, ref: CanaryRef) -> list[CanaryRef]:
        """The canary ``ref``, and the active ones of its namespace that also have its name. The name of a service can
        also be that of the route object of another one."""
        named = self._by_name[Kind.CANARY, ref.name]
        return [ref, *(other for other in named if other.namespace == ref.namespace and self._identities[other].active)]

    def _look_up_ingress_backend(self, reference: Reference, cluster: ClusterNames) -> dict[CanaryRef, Side]:
        service = cluster.ingress_backend(reference.value)
        sides = self._find(Kind.BACKEND, reference.namespace, "-".join(service)) if service else {}
        # Under Flagger, the Service of the main Ingress has the name of the application, but only stable's pods.
        return {
            ref: Side.STABLE_OR_BOTH if side is Side.BOTH and self._identities[ref].services else side
            for ref, side in sides.items()
        }

    def _find(self, kind: Kind, namespace: str, name: str) -> dict[CanaryRef, Side]:
        sides = self._by_name.get((kind, name), {})
        return {ref: side for ref, side in sides.items() if namespace in _namespaces(self._identities[ref])}

    def _select(
        self,
        subject: Subject,
        hits: Sequence[_Hit],
        cluster: ClusterNames,
        unplaced: Collection[str],
        selected: Collection[str],
    ) -> CorrelationResult | None:
        """Selects the canary by the most exact labels. Returns ``None`` if no label selects one.

        The ``unplaced`` labels only choose among the results of others.
        """
        find_clue = functools.partial(self._find_clue, subject=subject, hits=hits, selected=selected)
        votes = [(hit.reference, refs) for hit in hits if (refs := set(self._list_meant(hit, find_clue)))]
        deciding = [(one, refs) for one, refs in votes if not (one.label in unplaced and _lacks_namespace(one))]
        if not deciding:
            return None

        rank = min(_RANKS[one.kind] for one, _ in deciding)
        best = [one for one, _ in deciding if _RANKS[one.kind] == rank]
        found = set[CanaryRef]().union(*(refs for one, refs in deciding if one in best))
        found = found.intersection(*(refs for _, refs in votes if refs & found)) or found
        # If no other label chooses, a name means the active canary that has it as its own.
        named = found & {CanaryRef(one.namespace, one.name) for one in best if one.kind is Kind.CANARY}
        found = {ref for ref in named if self._identities[ref].active} or found

        description = ", ".join(map(str, best))
        if best[0].kind is Kind.VERSION and not best[0].pod_hash:  # applications share version numbers
            # A word for a role points to another application only if pods have it.
            roles = {
                label: value
                for label, value in subject.own_labels.items()
                if self.reader.role(label, value) and value in self.pod_labels.values(subject.namespace, label)
            }
            found, foreign = self.keep_own_pods(found, dataclasses.replace(subject, own_labels=roles))
            if not found:
                return foreign_pods(foreign)

        if len(found) > 1:
            return None if len(deciding) < len(votes) else choose(found, description)

        identity = self._identities[found.pop()]
        if best[0].kind is Kind.CANARY and best[0].namespace:
            description += f" in namespace {best[0].namespace}"
        clue = find_clue(identity.ref)
        exactness = clue.exactness if clue else Exactness.NONE
        return (
            _check_side(identity, hits, clue)
            or _check_no_other(identity, hits, rank, cluster)
            or CorrelationResult(
                identity.ref,
                None,
                description,
                is_exact=any(hit.sides.get(identity.ref) is Side.CANARY for hit in hits),
                names_pods=exactness > Exactness.NAME,
                is_about_application=exactness < Exactness.NAME,
                is_inferred=all(map(_needs_active, best)),
                exactness=exactness,
            )
        )

    def _find_clue(
        self, ref: CanaryRef, subject: Subject, hits: Sequence[_Hit], selected: Collection[str] = ()
    ) -> Clue | None:
        """The label that decides between this canary and its stable version."""
        identity = self._identities[ref]
        names = _sides.read_names(identity, {hit.reference: hit.sides.get(ref) for hit in hits})
        return _sides.decide((*names, *_sides.read_values(identity, subject, self.reader, selected)))

    def keep_own_pods(
        self, canaries: Iterable[CanaryRef], subject: Subject, selected: Collection[str] = ()
    ) -> tuple[set[CanaryRef], str]:
        """The canaries whose pods the labels can mean, and a label that has excluded another canary."""
        foreign = {ref: self.pod_labels.find_foreign(self._identities[ref], subject, selected) for ref in canaries}
        return {ref for ref, label in foreign.items() if not label}, max(foreign.values(), default="")

    def _list_meant(self, hit: _Hit, find_clue: Callable[[CanaryRef], Clue | None]) -> Iterator[CanaryRef]:
        """The canaries that a label selects, with either version."""
        reference = hit.reference
        for ref, side in hit.sides.items() if reference.identifies else ():
            if _needs_active(reference) and not self._identities[ref].active:
                continue
            if side is Side.STABLE_OR_BOTH:
                # Alone, it is the name of the stable Service. Any clue is more exact.
                if (clue := find_clue(ref)) and clue.role is Role.CANARY:
                    yield ref
            elif not (side is Side.STABLE and reference.kind is Kind.VERSION):
                yield ref

    def check_pod_labels(
        self, identity: CanaryIdentity, subject: Subject, *, selected: Collection[str]
    ) -> CorrelationResult | None:
        """Returns a refusal if the labels that name no object mean the stable pods, and otherwise ``None``."""
        clue = _sides.decide(_sides.read_values(identity, subject, self.reader, selected))
        return _check_side(identity, (), clue)

    def _explain_no_match(self, subject: Subject, hits: Sequence[_Hit]) -> CorrelationResult:
        if subject.refusal:
            return unmatched(subject.refusal)

        named = sorted((hit for hit in hits if hit.reference.identifies), key=lambda hit: _RANKS[hit.reference.kind])
        for hit in named:
            one = hit.reference
            is_name = one.label in self._labels.canary[:1]
            if _lacks_namespace(one) and (is_name or hit.sides):
                return unmatched(f"{one} but no namespace: expected one of {', '.join(self._labels.namespace)}")
            if stable := {ref for ref, side in hit.sides.items() if side in {Side.STABLE, Side.STABLE_OR_BOTH}}:
                exactness = Exactness.PODS if Side.STABLE in hit.sides.values() else Exactness.NONE
                return names_stable(str(one), stable if hit is named[0] else (), exactness)
            if is_name:
                return unmatched(f"{one}: no canary of that name in namespace {one.namespace}")
            if one.kind is Kind.WORKLOAD and one.namespace:
                return unmatched(f"{one}: no canary in namespace {one.namespace} targets it")

        if self.fallback is DefaultMode.SINGLE_ACTIVE and subject.namespace and self.active(subject.namespace):
            fitting, foreign = self.keep_own_pods(self.active(subject.namespace), subject)
            if not fitting:
                return foreign_pods(foreign)
            result = choose(fitting, f"the active canary of namespace {subject.namespace}")
            if result.ref is None:
                return result
            return _check_side(self._identities[result.ref], hits, self._find_clue(result.ref, subject, hits)) or result

        detail = "no label names a canary, its workload, its version or its host"
        if idle := next((hit for hit in named if hit.sides and hit.sides.keys().isdisjoint(self.active())), None):
            detail = f"{idle.reference}: its canary is not under analysis"
            return CorrelationResult(None, Reason.UNMATCHED, detail, candidates=(min(idle.sides),))
        if named:
            remedy = f"give the rule the label {next(iter(self._labels.canary), 'canary')} with the name of the canary"
            return unmatched(f"{detail}: {', '.join(str(hit.reference) for hit in named[:4])}; {remedy}")
        return CorrelationResult(None, Reason.UNMATCHED, detail, names_nothing=True)


def _add_names(result: CorrelationResult, hits: Sequence[_Hit]) -> CorrelationResult:
    """Adds what an unmatched alert names to its result. Applications share version numbers and hosts, so these do not
    say whose alert it is."""
    named = [hit for hit in hits if hit.reference.identifies and hit.reference.excludes]
    named = [hit for hit in named if hit.reference.kind not in {Kind.VERSION, Kind.HOST}]
    canaries = frozenset(*hit.sides for hit in named)
    return dataclasses.replace(result, names=tuple(hit.reference for hit in named), named_canaries=canaries)


def _check_side(identity: CanaryIdentity, hits: Sequence[_Hit], clue: Clue | None) -> CorrelationResult | None:
    """Returns a refusal if the alert means other pods of this release than those of the canary, and otherwise
    ``None``."""
    ref = identity.ref
    running = (identity.pod_hash, identity.stable_pod_hash)
    for hit in hits:
        reference = hit.reference
        is_running = any(pod_hash.startswith(reference.pod_hash) for pod_hash in running)
        if not is_running and _sides.has_pod_hash(identity, reference, hit.sides.get(ref)):
            detail = f"{reference}, but {ref} runs {identity.pod_hash}"
            return CorrelationResult(None, Reason.NAMES_ANOTHER_VERSION, detail, exactness=Exactness.PODS)
    return names_stable(clue.label, {ref}, clue.exactness) if clue and clue.role is Role.STABLE else None


def _check_no_other(
    identity: CanaryIdentity, hits: Sequence[_Hit], rank: int, cluster: ClusterNames
) -> CorrelationResult | None:
    """Returns a refusal if a label that is more exact than ``rank`` names another application, and otherwise
    ``None``."""
    own = [hit.reference for hit in hits if hit.sides.get(identity.ref) is Side.CANARY and hit.reference.identifies]
    if any(one.kind is not Kind.VERSION or one.pod_hash for one in own):
        return None

    for hit in hits:
        one = hit.reference
        is_comparable = one.identifies and one.excludes and one.namespace in _namespaces(identity)
        if not is_comparable or identity.ref in hit.sides or _RANKS[one.kind] >= rank:
            continue
        if one.kind is Kind.WORKLOAD and not hit.sides and (one.label, one.value) in identity.pod_labels:
            continue  # a label of its pods, such as deployment="green"

        if one.kind is Kind.ROUTE:
            is_other = bool(cluster.route_services(identity.namespace, one.name))
        else:
            # If the Deployment of the canary is unknown, any Deployment can be it.
            is_known = bool(hit.sides) or (bool(identity.workloads) and cluster.exists(identity.namespace, one.name))
            is_named = one.label == "canary" or (one.kind is Kind.POD and bool(identity.workloads))
            is_other = one.kind in {Kind.WORKLOAD, Kind.BACKEND} or is_known
            is_other = is_other or (is_named and rank == _RANKS[Kind.VERSION])
        if is_other:
            return unmatched(f"{one}: no canary in namespace {identity.namespace} targets it")
    return None


def _namespaces(identity: CanaryIdentity) -> set[str]:
    """The namespaces in which a search finds the canary. The empty name means all."""
    return {"", identity.ref.namespace, identity.namespace}


def _lacks_namespace(reference: Reference) -> bool:
    return not reference.namespace and reference.kind not in _KINDS_WITHOUT_NAMESPACE


def _needs_active(reference: Reference) -> bool:
    return reference.kind in _SHARED_KINDS or _lacks_namespace(reference)


def is_canary_alert(labels: Mapping[str, str]) -> bool:
    return labels.get("alertname", "").startswith(CANARY_ALERT_PREFIX)


def choose(found: Collection[CanaryRef], description: str) -> CorrelationResult:
    """The only one of these canaries, else AMBIGUOUS."""
    if len(found) == 1:
        return CorrelationResult(next(iter(found)), None, description, is_inferred=True)
    candidates = tuple(sorted(found, key=lambda ref: (ref.namespace, ref.name)))
    detail = f"{description} can mean any of {len(found)}: {', '.join(map(str, candidates[:5]))}"
    return CorrelationResult(None, Reason.AMBIGUOUS, detail, candidates=candidates, is_inferred=True)


def names_stable(
    description: str, canaries: Collection[CanaryRef], exactness: Exactness = Exactness.PODS
) -> CorrelationResult:
    only = next(iter(canaries)) if len(canaries) == 1 else None
    return CorrelationResult(
        None, Reason.NAMES_STABLE, f"{description} is the stable version", only, exactness=exactness
    )


def foreign_pods(label: str) -> CorrelationResult:
    return unmatched(f"the pods of the active canaries lack {label}; add the labels namespace and canary to the rule")


def unmatched(detail: str) -> CorrelationResult:
    return CorrelationResult(None, Reason.UNMATCHED, detail)
