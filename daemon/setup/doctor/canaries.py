"""Finds the canaries that documents describe, and examines those without a controller."""

import dataclasses
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from daemon.app.cluster_view import build_empty_store
from daemon.app.controller_objects import ControllerObjects
from daemon.app.dependencies import SystemClock
from daemon.cluster.policy import discovery, empty_routes
from daemon.cluster.policy.replica_canaries import find_replica_canaries
from daemon.follow_ups.helm import policy
from daemon.kubernetes.flagger.canary import is_hold_only
from daemon.kubernetes.workloads.deployments import read_deployment
from daemon.kubernetes.workloads.services import read_service
from daemon.model.canary import Canary
from daemon.model.resources import ObjectKind
from daemon.model.route import CanaryBackends, Route, RouteRef, ServiceSubsets, used_backends
from daemon.setup.doctor.documents import Document, Path
from daemon.setup.doctor.examination import DoctorContext, Finding, fail, ok, warn
from daemon.traffic.routing import routes
from daemon.traffic.routing.backends import CANARY_ANNOTATION, STABLE_ANNOTATION, has_canary_annotation
from daemon.traffic.routing.kinds import ROUTE_KINDS, gateway_api, istio
from daemon.util import errors
from daemon.util.parsing.formats import duration_or_default
from daemon.util.parsing.lenient import list_mappings, mapping, sequence

# -- Flagger's Canary objects, whose parts can be in several documents

_MIN_INTERVAL_SECONDS = 10.0
"""The shortest interval of an analysis. Flagger raises shorter intervals to this."""


@dataclasses.dataclass(frozen=True, slots=True)
class FlaggerCanary:
    """A Canary object of Flagger, merged from ``parts``: its documents, each with the path of its analysis."""

    namespace: str
    name: str
    spec: Mapping[str, Any]
    parts: tuple[tuple[Document, Path], ...]

    @property
    def analysis(self) -> Mapping[str, Any]:
        return mapping(self.spec.get("analysis") or self.spec.get("canaryAnalysis"))

    @property
    def interval(self) -> float | None:
        """The interval of the analysis, in seconds. None if the document has no analysis."""
        if "analysis" not in self.spec or self.is_fragment:
            return None
        return max(_MIN_INTERVAL_SECONDS, duration_or_default(self.analysis.get("interval"), 60.0))

    @property
    def is_fragment(self) -> bool:
        """Whether the document is only a list of webhooks."""
        return all(isinstance(document.data, list) for document, _ in self.parts)

    @property
    def webhooks(self) -> list[Mapping[str, Any]]:
        return [webhook for _, webhook in list_mappings(self.analysis, "webhooks")]

    @property
    def webhooks_without_holds(self) -> list[Mapping[str, Any]]:
        return [webhook for webhook in self.webhooks if not is_hold_only(webhook)]

    @property
    def shown_namespace(self) -> str:
        """The namespace to show in a command, or a placeholder if the documents name none."""
        return self.namespace or "NAMESPACE"

    @property
    def metrics(self) -> list[Mapping[str, Any]]:
        return [metric for _, metric in list_mappings(self.analysis, "metrics")]

    def locate(self, *field: str | int) -> str:
        """The position of a field of the analysis. See ``Document.locate``."""
        for document, path in self.parts:
            if isinstance(document.data, list):
                return document.locate(*field[1:])
            if field and (*path, field[0]) in document.lines:
                return document.locate(*path, *field)
        document, path = self.parts[0]
        return document.locate(*path, *field)


def read_canaries(documents: Sequence[Document]) -> list[FlaggerCanary]:
    """Reads Flagger's Canary objects, and merges the documents of each. A bare list of webhooks becomes a canary
    without a name."""
    found: dict[tuple[str, str], FlaggerCanary] = {}
    for index, document in enumerate(documents):
        if document.kind == "Canary" and str(document.data.get("apiVersion", "")).startswith("flagger.app/"):
            key = (document.namespace, document.name)
            known = found.get(key, FlaggerCanary(*key, spec={}, parts=()))
            merged = _merge(known.spec, mapping(document.data.get("spec")))
            path = ("spec", "canaryAnalysis" if "canaryAnalysis" in merged else "analysis")
            found[key] = FlaggerCanary(*key, merged, (*known.parts, (document, path)))
        elif _is_webhook_list(document.data):
            spec = {"analysis": {"webhooks": document.data}}
            found["", f"webhooks {index}"] = FlaggerCanary("", "", spec, ((document, ()),))
    return list(found.values())


def _is_webhook_list(data: Any) -> bool:
    return bool(sequence(data)) and all(
        isinstance(one, Mapping) and "url" in one and ("type" in one or "timeout" in one) for one in data
    )


def _merge(first: Mapping[str, Any], second: Mapping[str, Any]) -> dict[str, Any]:
    merged = dict(first)
    for key, value in second.items():
        existing = merged.get(key)
        if isinstance(existing, Mapping) and isinstance(value, Mapping):
            merged[key] = _merge(existing, value)
        else:
            merged[key] = value
    return merged


# -- a store, so that the examinations find canaries as the daemon does


class DocumentStore:
    """A store that is filled from documents, so that the examinations find canaries as the daemon does.

    ``is_complete`` says that the documents are all objects of a cluster. Otherwise, further objects can exist.
    """

    def __init__(self, documents: Sequence[Document], context: DoctorContext, *, is_complete: bool) -> None:
        self._cluster_domain = context.kubernetes.cluster_domain
        self.is_complete = is_complete
        self.store = build_empty_store(SystemClock(), context.labels, context.fallback, context.kubernetes)
        self.objects: dict[tuple[str, str, str], Document] = {}
        """The documents by kind, namespace and name. The last document of an object wins."""
        self.routes: dict[RouteRef, Document] = {}
        self.unreadable: list[tuple[Document, str]] = []
        """Objects that the API server would reject, with the reason."""
        self.foreign_rules: list[tuple[Document, ServiceSubsets]] = []
        """DestinationRules in another namespace than their Service. Pullback ignores them."""
        self._controllers = ControllerObjects(self.store)
        self._namespaces_with_deployments: set[str] = set()
        for document in documents:
            self._add(document)

    def _add(self, document: Document) -> None:
        if not document.name:
            return  # a part of an object
        try:
            self._parse(document)
        except (errors.Unreadable, AttributeError, KeyError, TypeError, ValueError) as error:
            self.unreadable.append((document, str(error)))

    def _parse(self, document: Document) -> None:
        self.objects[document.kind, document.namespace, document.name] = document
        data: Mapping[str, Any] = document.data
        match document.kind:
            case kind if kind in ROUTE_KINDS:
                route = routes.parse(kind, data, self._cluster_domain)
                self.routes[route.ref] = document
                self.store.put_route(route)
            case "Deployment":
                self._namespaces_with_deployments.add(document.namespace)
                self.store.put_workload(read_deployment(data))
            case "Service":
                self.store.put_service(read_service(data))
            case "DestinationRule":
                rule = istio.read_subsets(data, self._cluster_domain)
                if rule is not None:
                    if not self.store.put_rule(rule):
                        self.foreign_rules.append((document, rule))
                    self._controllers.handle_rule_change(rule.namespace, rule.name)
            case "ReferenceGrant":
                self.store.put_grant(gateway_api.read_reference_grant(data))
            case kind:
                for resource in filter(
                    ObjectKind(str(data.get("apiVersion")), kind).is_of, self._controllers.resources
                ):
                    self._controllers.put_object(resource, data)

    def find_shared_paths(self) -> dict[RouteRef, frozenset[str]]:
        """Paths that a rollback sends to a Service of both versions, because no stable Service is known."""
        found: dict[RouteRef, frozenset[str]] = {}
        for canary in self.store.canaries():
            for route in self.store.routes(canary):
                status = routes.inspect(route, canary.backends)
                if status.zero is not None:
                    after = routes.inspect(routes.preview(route, status.zero.operations), canary.backends)
                    found[route.ref] = frozenset(after.shared_paths) - frozenset(status.shared_paths)
        return found

    def has_all_deployments(self, namespace: str) -> bool:
        """Whether a Deployment of this namespace that is not in the documents does not exist."""
        return self.is_complete or namespace in self._namespaces_with_deployments


# -- canaries without a controller, which the daemon discovers from route objects

_NGINX_CANARY = "nginx.ingress.kubernetes.io/canary"


def examine_discovered(store: DocumentStore, context: DoctorContext) -> Iterator[Finding]:
    yield from _find_foreign_rules(store)
    yield from _find_empty_routes(store)
    yield from _find_replica_canaries(store)
    canaries = defaultdict[RouteRef, list[Canary]](list)
    for canary in (one for one in store.store.canaries() if not one.has_controller):
        canaries[canary.own_route].append(canary)
    canary_routes = {route.ref for canary in store.store.canaries() for route in store.store.routes(canary)}
    for ref, document in store.routes.items():
        for canary in canaries.get(ref, ()):
            yield from _examine_canary(canary, document, store, context)
            yield from _examine_subsets(canary, document, store)
        if ref not in canaries and ref not in canary_routes:
            yield from _explain_missing_canary(ref, document, store, context)


def _find_empty_routes(store: DocumentStore) -> Iterator[Finding]:
    """Reports destinations that get traffic and have no pods. Only in a cluster, because files do not show which pods
    run."""
    for canary in store.store.canaries() if store.is_complete else ():
        for problem in empty_routes.find_empty(store.store.destinations(canary)):
            yield warn(
                id="canary/route-without-pods",
                where=f"{canary.object_kind.kind} {canary.object_ref}",
                observed=problem,
                expected="ready pods behind every destination with traffic",
                fix="correct the labels of the subset, start the pods, or remove the rule",
            )


def _find_replica_canaries(store: DocumentStore) -> Iterator[Finding]:
    """Reports Deployments that look like a canary which Pullback does not know.

    It does so only in a cluster, because the route can be in another file.
    """
    if not store.is_complete:
        return

    for one in find_replica_canaries(store.store.all_workloads(), store.store.canaries(), store.store.find_own_route):
        if one.route is not None:
            expected = "annotations that name both versions"
            yield warn(
                id="canary/not-recognised",
                where=str(one.route.ref),
                observed=one.problem,
                expected=expected,
                fix=one.command,
            )
            continue

        yield warn(
            id="canary/by-replicas",
            where=f"Deployment {one.namespace}/{one.name}",
            observed=one.problem,
            expected="a route with a weight for each version",
            fix="add such a route, or annotate this Deployment with "
            f"pullback.dev/stable-workload={one.stable}, so that "
            f"a rollback scales it to 0; to stop the canary now: {one.command}",
        )


def _examine_subsets(canary: Canary, document: Document, store: DocumentStore) -> Iterator[Finding]:
    for backend, label in empty_routes.find_changing_labels(store.store.destinations(canary)):
        yield warn(
            id="canary/subset-by-version",
            where=document.locate(),
            observed=f"the subset {backend} selects {label}: a deployment that promotes a version in one step, "
            "such as helm "
            "upgrade, leaves all requests without a pod until a new one is ready",
            expected="a stable subset whose labels stay the same in each release",
            fix="select a label such as track: stable; until then, run pullback finish before that deployment",
        )


def _examine_canary(
    canary: Canary, document: Document, store: DocumentStore, context: DoctorContext
) -> Iterator[Finding]:
    problems = [
        *_examine_paths(canary, document, store),
        *_examine_workloads(canary, document, store),
        *_examine_profile(canary, document, context),
        *_examine_helm(canary, document, store),
    ]
    if canary.stage_driven:
        problems += _examine_stage_driver(canary, document, store, context)
    yield from problems
    if not problems:
        control = "weights by the stage driver" if canary.stage_driven else "manual weights"
        workload = f", Deployment {canary.workload}" if canary.workload else ""
        yield ok("canary/found", document.locate(), f"canary {_describe(canary.backends)}{workload}, {control}")


def _is_between_releases(canary: Canary, store: DocumentStore) -> bool:
    """Whether the route names only stable, as it does after a chart has removed the canary."""
    route = store.store.route(canary.own_route)
    if route is None:
        return False
    rules = (set(used_backends([rule])) for rule in route.rules)
    with_stable = [backends for backends in rules if backends & canary.backends.stable]
    return bool(with_stable) and all(backends <= canary.backends.stable for backends in with_stable)


def _examine_paths(canary: Canary, document: Document, store: DocumentStore) -> Iterator[Finding]:
    """Reports a canary to which no rule leads. An annotation can name a backend that no rule uses, for example after a
    typing error."""
    has_path = any(routes.inspect(route, canary.backends).paths for route in store.store.routes(canary))
    if not has_path and not _is_between_releases(canary, store):
        yield fail(
            id="canary/no-route",
            where=document.locate("metadata", "annotations", CANARY_ANNOTATION),
            observed=f"no rule sends requests to this canary: {_describe(canary.backends)}",
            expected="a destination as in the routes: HOST, HOST/SUBSET or SUBSET",
            fix=f"{CANARY_ANNOTATION}: the host or subset in the canary's rules",
        )


def _examine_workloads(canary: Canary, document: Document, store: DocumentStore) -> Iterator[Finding]:
    if not store.has_all_deployments(canary.workload_namespace):
        return

    has_weight = any(status.has_weight for status in store.store.statuses(canary.backends))
    if not canary.workload and canary.stable_workload and not has_weight:
        yield warn(
            id="canary/no-workload",
            where=document.locate(),
            observed=(
                f"no Deployment found for the canary {_describe(canary.backends)}, which is usual between releases"
            ),
            expected=(
                "during a release, a Deployment with the name of the destination, or with the labels of its subset"
            ),
            fix=f"if it has another name: {discovery.WORKLOAD_ANNOTATION}: DEPLOYMENT on this object",
        )
    elif not canary.workload:
        yield fail(
            id="canary/no-workload",
            where=document.locate(),
            observed=f"no Deployment found for the canary {_describe(canary.backends)}: its "
            "revision is unknown, so alerts do not match it, and a rollback does not end with a new version",
            expected="a Deployment with the name of the destination, or with the labels of its subset",
            fix=f"{discovery.WORKLOAD_ANNOTATION}: DEPLOYMENT on this object",
        )
    elif canary.stage_driven and not canary.stable_workload:
        yield warn(
            id="canary/no-stable-workload",
            where=document.locate(),
            observed="no Deployment found for the stable version: the stage "
            "driver also starts a release for the version that is already stable",
            expected="the Deployment of the stable pods",
            fix=f"{discovery.STABLE_WORKLOAD_ANNOTATION}: DEPLOYMENT on this object",
        )


def _examine_helm(canary: Canary, document: Document, store: DocumentStore) -> Iterator[Finding]:
    if warning := policy.describe_client_side_apply(store.store.own_routes(canary)):
        yield warn(
            id="canary/helm-client-side",
            where=document.locate(),
            observed=warning,
            expected="server-side apply",
            fix="upgrade the release once with Helm 4 and --server-side=true",
        )


def _examine_profile(canary: Canary, document: Document, context: DoctorContext) -> Iterator[Finding]:
    if canary.profile and canary.profile not in context.profiles:
        yield fail(
            id="canary/unknown-profile",
            where=document.locate("metadata", "annotations", "pullback.dev/profile"),
            observed=f"gates.profiles has no profile {canary.profile!r}: the gates of this canary stay closed",
            expected=f"one of {', '.join(sorted(context.profiles))}",
            fix="use one of them, or add the profile to gates.profiles",
        )


def _examine_stage_driver(
    canary: Canary, document: Document, store: DocumentStore, context: DoctorContext
) -> Iterator[Finding]:
    profile = context.profiles.get(canary.profile_name)
    if profile is None:
        return

    where = document.locate("metadata", "annotations", discovery.STAGE_DRIVER_ANNOTATION)
    if not profile.stages:
        yield fail(
            id="canary/driver-without-stages",
            where=where,
            observed=f"profile {profile.name} has no stages: the stage driver sets no weight",
            expected="at least one stage",
            fix=f"policy.stages, or stages in gates.profiles.{profile.name}",
        )

    if not profile.promotion.approvals:
        last_weight = max((stage.weight for stage in profile.stages), default=0)
        yield warn(
            id="canary/driver-without-approval",
            where=where,
            observed=f"profile {profile.name} requires no approval: the stage driver "
            f"goes from {last_weight:g}% to 100% without a person",
            expected="an approval before 100%",
            fix="promotion: {approval: required} in this profile; ignore this if it is intended",
        )

    statuses = [routes.inspect(route, canary.backends) for route in store.store.routes(canary)]
    if not any(path.weighted for status in statuses for path in status.paths):
        yield fail(
            id="canary/driver-without-weights",
            where=where,
            observed="no rule has both the stable version and the canary: the stage driver has no weight to raise",
            expected="a rule with both destinations, and weight 0 for the canary",
            fix="add the canary to the rule for all users",
        )


def _explain_missing_canary(
    ref: RouteRef, document: Document, store: DocumentStore, context: DoctorContext
) -> Iterator[Finding]:
    """Explains why the daemon does not accept the canary that a route object declares."""
    refusal = store.store.discovery.refusals.get(ref)
    if refusal == discovery.CANARY_TOO_LARGE:
        yield fail(
            id="canary/not-permitted",
            where=document.locate(),
            observed="Pullback ignores the canary of this object",
            expected="one application per canary",
            fix=refusal,
        )
        return
    if refusal:
        if store.is_complete:  # else the ReferenceGrant can be missing in the files
            yield fail(
                id="canary/not-permitted",
                where=document.locate(),
                observed=f"this object declares a canary of another namespace: {refusal}",
                expected="a route object in the namespace of the canary's Service, or the consent of that namespace",
                fix=refusal,
            )
        return

    route = routes.parse(ref.kind, document.data, context.kubernetes.cluster_domain)
    backends = discovery.declared_backends(route)
    if backends is not None and not any(map(store.store.is_managed, backends.services)):
        yield from _explain_unaccepted_backends(route, backends, document, store)
    elif backends is None and not route.controller_owner and route.annotations.get(_NGINX_CANARY) == "true":
        service = min((name for _, name in route.services), default="SERVICE")
        yield warn(
            id="canary/not-recognised",
            where=document.locate(),
            observed=f"this is a canary Ingress, but its Service {service} "
            "does not end in -canary: Pullback ignores it and its alerts",
            expected="annotations that name both versions",
            fix=f"{CANARY_ANNOTATION}: {service} and {STABLE_ANNOTATION}: SERVICE on this object",
        )


def _explain_unaccepted_backends(
    route: Route, backends: CanaryBackends, document: Document, store: DocumentStore
) -> Iterator[Finding]:
    is_annotated = has_canary_annotation(route)
    if not is_annotated and not store.is_complete:
        return  # the object of its controller can be missing in the files
    yield (fail if is_annotated else warn)(
        id="canary/no-stable",
        where=document.locate(),
        observed=f"no stable version found for the canary {_describe(backends)}: "
        "Pullback ignores the canary and its alerts",
        expected="a stable destination in the same rule, a Service named …-primary or …-stable, or an annotation",
        fix=f"{STABLE_ANNOTATION}: DESTINATION on this object",
    )


def _find_foreign_rules(store: DocumentStore) -> Iterator[Finding]:
    for document, rule in store.foreign_rules:
        namespace, name = rule.service
        yield warn(
            id="routes/foreign-destination-rule",
            where=document.locate("spec", "host"),
            observed=f"Pullback ignores this DestinationRule, because Service {name} is in namespace {namespace}",
            expected="a DestinationRule in the namespace of its Service, or in kubernetes.istio_root_namespace",
            fix=f"move it to namespace {namespace}",
        )


def _describe(backends: CanaryBackends) -> str:
    """Names the backends of both versions, for example ``checkout/canary (stable: checkout/stable)``."""
    canary, stable = (", ".join(sorted(map(str, group))) for group in (backends.canary, backends.stable))
    return f"{canary} (stable: {stable})" if stable else canary
