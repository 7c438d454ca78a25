"""Examines routes: which paths to a canary a rollback cannot set to 0%."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from daemon.app.cluster_view import build_cluster_view, load_objects
from daemon.app.dependencies import Dependencies
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.records.revision_lists import NO_CANARY
from daemon.model.canary import Canary
from daemon.model.route import Backend, CanaryBackends, Route, RouteRef, RouteStatus, whole_services
from daemon.settings import Settings
from daemon.setup.doctor.canaries import DocumentStore
from daemon.setup.doctor.cluster_state import RUN_AS_ADMINISTRATOR
from daemon.setup.doctor.documents import Document, Path, format_path
from daemon.setup.doctor.examination import DoctorContext, Finding, fail, not_checked, ok, warn
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.routing import routes
from daemon.traffic.routing.backends import STABLE_ANNOTATION, base_name, infer_backends, is_canary_name, is_stable_name
from daemon.traffic.routing.kinds import FLAGGER_PROVIDERS, ROUTE_KINDS, describe_kinds
from daemon.util import errors
from daemon.util.parsing.lenient import field_text, list_mappings, list_texts, mapping, sequence

_GATEWAY_KINDS = frozenset({"HTTPRoute", "GRPCRoute"})
_UNSUPPORTED_KINDS = frozenset({"TLSRoute", "TCPRoute"})
_KINDS_WITH_RULE_CHECKS = _GATEWAY_KINDS | _UNSUPPORTED_KINDS | {"VirtualService"}
"""The formats that ``_iterate_rules`` reads. A new kind needs no entry: ``_find_open_paths`` examines it."""
_VIRTUAL_SERVICE_SECTIONS = ("http", "tcp", "tls")
_MESH_GATEWAY = "mesh"


def examine_routes(
    documents: Sequence[Document],
    context: DoctorContext,
    other_writer: str = "",
    shared_paths: Mapping[RouteRef, frozenset[str]] | None = None,
) -> list[Finding]:
    """Examines each route object by itself.

    ``other_writer`` names what changes the weights in a rollback, if it is not Pullback. Such a writer changes weights
    only. ``shared_paths`` comes from ``DocumentStore.find_shared_paths``.
    """
    findings = [
        *_find_duplicate_hosts(documents),
        *_find_duplicate_objects(documents),
        *_find_missing_subsets(documents),
    ]

    for document in documents:
        if document.kind not in _KINDS_WITH_RULE_CHECKS:
            continue
        ref = RouteRef(document.kind, document.namespace, document.name)
        shared = (shared_paths or {}).get(ref, frozenset())
        problems = [
            *_examine_rules(document, context, other_writer, shared),
            *_examine_writability(document, context),
            *_examine_version(document),
        ]
        findings += problems or [ok("routes/weights", document.locate(), "every rule has correct weights")]
    return findings


# -- several objects


def _find_duplicate_hosts(documents: Sequence[Document]) -> Iterator[Finding]:
    objects_by_host: defaultdict[tuple[str, str], dict[tuple[str, str], Document]] = defaultdict(dict)
    for document in documents:
        if document.kind != "VirtualService":
            continue
        spec = mapping(document.data.get("spec"))
        for host in list_texts(spec, "hosts"):
            # A short name means a Service in the namespace of the object.
            namespace = document.namespace if "." not in host else ""
            for gateway in list_texts(spec, "gateways") or (_MESH_GATEWAY,):
                key = (namespace, f"{host} at gateway {gateway}")
                objects_by_host[key].setdefault((document.namespace, document.name), document)

    for (_, host), objects in sorted(objects_by_host.items()):
        if len(objects) > 1:
            names = [f"{namespace}/{name}".strip("/") for namespace, name in objects]
            is_mesh = host.endswith(f" {_MESH_GATEWAY}")
            effect = "Istio uses only one of them" if is_mesh else "Istio merges their rules in an undefined order"
            yield (fail if is_mesh else warn)(
                id="routes/duplicate-host",
                where=list(objects.values())[-1].locate("spec", "hosts"),
                observed=f"several VirtualServices have the host {host}: {', '.join(names)}. {effect}",
                expected="one VirtualService for each host",
                fix="merge their rules into one object, the most specific match first",
            )


def _find_duplicate_objects(documents: Sequence[Document]) -> Iterator[Finding]:
    first_documents: dict[tuple[str, str, str], Document] = {}
    for document in documents:
        if document.kind not in ROUTE_KINDS and document.kind not in _UNSUPPORTED_KINDS:
            continue
        first = first_documents.setdefault((document.kind, document.namespace, document.name), document)
        if first is not document and first.data != document.data:
            yield warn(
                id="routes/duplicate-object",
                where=document.locate(),
                observed=f"{first.locate()} is the same object with other "
                "content: the one that is applied last replaces the other",
                expected="one document for each object",
                fix="remove one of them",
            )


def _find_missing_subsets(documents: Sequence[Document]) -> Iterator[Finding]:
    """Reports subsets that no DestinationRule defines, only for hosts that have a DestinationRule among the
    documents."""
    subsets: defaultdict[str, set[str]] = defaultdict(set)
    for document in documents:
        spec = mapping(document.data.get("spec")) if document.kind == "DestinationRule" else {}
        listed = spec.get("subsets")
        if isinstance(listed, list):
            host = str(spec.get("host")).partition(".")[0]
            subsets[host] |= {str(mapping(one).get("name")) for one in listed}

    for document in documents:
        for path, _, entries in _iterate_rules(document) if document.kind == "VirtualService" else ():
            for index, entry in enumerate(entries):
                destination = mapping(entry.get("destination"))
                host = str(destination.get("host")).partition(".")[0]
                subset = destination.get("subset")
                if subset and host in subsets and subset not in subsets[host]:
                    yield fail(
                        id="routes/no-subset",
                        where=document.locate(*path, "route", index),
                        observed=f"no DestinationRule defines subset {subset} of {host}: requests get 503",
                        expected=f"one of {', '.join(sorted(subsets[host]))}",
                        fix=f"add subset {subset} to the DestinationRule of {host}",
                    )


# -- one object


def _iterate_rules(document: Document) -> Iterator[tuple[Path, Mapping[str, Any], list[Mapping[str, Any]]]]:
    """Yields the path, body and destinations of each rule of a route object of Istio or the Gateway API."""
    spec = mapping(document.data.get("spec"))
    is_istio = document.kind == "VirtualService"
    for section in _VIRTUAL_SERVICE_SECTIONS if is_istio else ("rules",):
        for index, body in list_mappings(spec, section):
            entries = sequence(body.get("route" if is_istio else "backendRefs"))
            yield ("spec", section, index), body, list(map(mapping, entries))


def _examine_rules(
    document: Document, context: DoctorContext, other_writer: str, shared_paths: frozenset[str]
) -> Iterator[Finding]:
    is_supported = document.kind in ROUTE_KINDS
    closed_paths = _find_closed_paths(_inspect(document, context)) if is_supported else frozenset()
    for path, body, entries in _iterate_rules(document):
        where = document.locate(*path)
        name = format_path(path[1:])
        if document.kind in _GATEWAY_KINDS and entries and all(one.get("weight") == 0 for one in entries):
            yield warn(
                id="routes/no-weight",
                where=where,
                observed=f"all backends of {name} have weight 0: its requests get errors",
                expected="a backend with a weight above 0",
                fix="set a weight for the stable Service, or remove the rule",
            )
        elif not any(map(_is_canary, entries)):
            continue
        elif len(entries) > 1:
            if document.kind == "VirtualService":
                yield from _examine_weights(where, entries, _assume_backends(_parse(document, context)).stable)
        elif not other_writer and name in shared_paths:
            yield warn(
                id="routes/no-stable-service",
                where=where,
                observed=f"{name} sends requests only to the canary, and no Service "
                "selects only the stable pods: a rollback sends the requests to both versions until the canary is "
                "scaled down",
                expected="a Service for the stable pods",
                fix=f"create it, and name it here: {STABLE_ANNOTATION}: SERVICE",
            )
        elif is_supported:
            yield _examine_single_destination(
                where, name, body, is_closed=name in closed_paths and not other_writer, other_writer=other_writer
            )


def _examine_weights(where: str, entries: Sequence[Mapping[str, Any]], stable: frozenset[Backend]) -> Iterator[Finding]:
    """Checks that the weights of a rule add up to 100, and that the stable version is among its destinations.

    ``stable`` are the backends that the daemon takes for the stable version, whatever their names are.
    """
    weights = [one.get("weight") for one in entries]
    numbers = [one for one in weights if isinstance(one, int)]
    if len(numbers) == len(weights) and sum(numbers) != 100:
        yield warn(
            id="routes/weight-sum",
            where=where,
            observed=f"the sum of the weights is {sum(numbers)}",
            expected="100, so that weights are percentages",
            fix="stable weight = 100 - canary weight",
        )

    names = [list(filter(None, (backend.service, backend.subset))) for backend in stable]
    if not any(_is_stable(entry) or list(_iterate_names(entry)) in names for entry in entries):
        yield fail(
            id="routes/no-stable",
            where=where,
            observed="this rule has the canary and other destinations, but not the stable version: a "
            "rollback cannot move the canary's requests",
            expected="the stable version among the destinations",
            fix="add the stable Service or subset to this rule",
        )


def _examine_single_destination(
    where: str, name: str, body: Mapping[str, Any], *, is_closed: bool, other_writer: str
) -> Finding:
    """Judges a rule whose only destination is the canary. The weight of a single destination has no effect."""
    requests = "matching requests" if body.get("match") or body.get("matches") else "all requests"
    observed = f"{name} sends {requests} only to the canary"
    if is_closed:
        return ok("routes/redirected", where, f"{observed}; a rollback sends them to the stable version")
    return warn(
        id="routes/canary-only",
        where=where,
        observed=f"{observed}. {other_writer or 'A change of weights'} does not change this",
        expected="a rule that a rollback can change",
        fix=(
            "let Pullback roll back, which replaces the destination; "
            "or add the stable version to the rule, with weight 0"
        ),
    )


def _find_closed_paths(status: RouteStatus) -> frozenset[str]:
    """The paths that a rollback of Pullback closes, as far as names identify the backends."""
    return frozenset(change.path for change in status.zero.changes) if status.zero else frozenset()


def _list_left_open(status: RouteStatus) -> list[str]:
    """The paths that still send requests to the canary after a rollback."""
    closed_paths = _find_closed_paths(status)
    return [path.path for path in status.paths if path.fraction > 0 and path.path not in closed_paths]


def _examine_writability(document: Document, context: DoctorContext) -> Iterator[Finding]:
    canary_rules = [path for path, _, entries in _iterate_rules(document) if any(map(_is_canary, entries))]
    if not canary_rules:
        return
    if document.kind not in ROUTE_KINDS:
        yield fail(
            id="routes/unsupported-kind",
            where=document.locate(*canary_rules[0]),
            observed=f"Pullback does not write {document.kind}: "
            "in a rollback, this rule sends requests to the canary until its pods are gone, and then returns errors",
            expected=f"one of {', '.join(sorted(ROUTE_KINDS))}",
            fix="remove this rule, or use a supported kind",
        )
        return
    yield from _find_foreign_backends(document)
    for path in _list_left_open(_inspect(document, context)):
        yield _report_open_path(document.locate("spec"), path, "add the stable destination to this rule, with weight 0")


def _report_open_path(where: str, path: str, fix: str) -> Finding:
    return fail(
        id="routes/no-stable-backend",
        where=where,
        observed=f"{path} sends requests to the canary, and Pullback knows no stable "
        "backend for them: a rollback cannot set this path to 0%",
        expected="a stable backend for this canary",
        fix=fix,
    )


def _find_foreign_backends(document: Document) -> Iterator[Finding]:
    """Reports canary backends of the Gateway API that are not Services. The daemon does not know their pods."""
    for path, _, entries in _iterate_rules(document) if document.kind in _GATEWAY_KINDS else ():
        for index, entry in enumerate(entries):
            kind = entry.get("kind") or "Service"
            if _is_canary(entry) and kind != "Service":
                yield fail(
                    id="routes/unsupported-backend",
                    where=document.locate(*path, "backendRefs", index),
                    observed=f"the canary is the {kind} {entry['name']}: Pullback can replace Services only",
                    expected="a Service for the canary",
                    fix="use the Service of the canary in this rule",
                )


def _examine_version(document: Document) -> Iterator[Finding]:
    version = field_text(document.data, "apiVersion")
    if document.kind == "HTTPRoute" and version == "gateway.networking.k8s.io/v1beta1":
        yield warn(
            id="routes/http-route-v1beta1",
            where=document.locate("apiVersion"),
            observed="v1beta1 of HTTPRoute is deprecated",
            expected="gateway.networking.k8s.io/v1",
            fix="apiVersion: gateway.networking.k8s.io/v1; the fields are the same",
        )


def _inspect(document: Document, context: DoctorContext) -> RouteStatus:
    """What a rollback would change, if the cluster had only this object."""
    route = _parse(document, context)
    return routes.inspect(route, _assume_backends(route))


def _parse(document: Document, context: DoctorContext) -> Route:
    return routes.parse(document.kind, document.data, context.kubernetes.cluster_domain)


def _assume_backends(route: Route) -> CanaryBackends:
    """The backends that the object declares, completed by Flagger's naming convention."""
    declared = infer_backends(route) or CanaryBackends(route.ref.namespace)
    applications = {(namespace, base_name(name)) for namespace, name in route.services}
    primaries = frozenset(Backend(namespace, f"{name}-primary") for namespace, name in applications)
    canary_services = whole_services(declared.canary)
    shared = declared.shared | applications - canary_services
    return CanaryBackends(declared.namespace, declared.canary, declared.stable or primaries, shared)


def _is_canary(entry: Mapping[str, Any]) -> bool:
    return any(map(is_canary_name, _iterate_names(entry)))


def _is_stable(entry: Mapping[str, Any]) -> bool:
    """Whether a destination looks like the stable version. A plain name counts, because many applications use it for
    stable."""
    names = list(_iterate_names(entry))
    return any(map(is_stable_name, names)) or (len(names) == 1 and not _is_canary(entry))


def _iterate_names(entry: Mapping[str, Any]) -> Iterator[str]:
    """Yields the short name of a destination's Service, and its subset if there is one."""
    destination = entry.get("destination")
    if isinstance(destination, Mapping):
        yield field_text(destination, "host").partition(".")[0]
        if destination.get("subset"):
            yield str(destination["subset"])
    elif entry.get("name"):
        yield str(entry["name"])


# -- canaries


def examine_canaries(store: DocumentStore) -> Iterator[Finding]:
    """Examines the routes of the canaries that the daemon would find."""
    for document, problem in store.unreadable:
        yield warn(
            id="canary/unreadable",
            where=document.locate(),
            observed=f"not a valid {document.kind}: {problem}",
            expected="an object that the API server accepts",
            fix="kubectl apply --dry-run=server -f FILE",
        )
    for canary in store.store.canaries():
        yield from _find_open_paths(canary, store)
        canary_object = store.objects.get((canary.object_kind.kind, canary.ref.namespace, canary.ref.name))
        if canary_object is not None and canary.has_controller:
            yield from _examine_provider(canary, canary_object, store)


def _examine_provider(canary: Canary, document: Document, store: DocumentStore) -> Iterator[Finding]:
    controller = controller_of(canary)
    # Before the first release, and in files, the route objects that the controller creates can be missing.
    is_supported = not canary.traffic.unread if canary.traffic else canary.provider in {"", *FLAGGER_PROVIDERS}
    can_be_missing = is_supported and bool(canary.services) and not (store.is_complete and canary.revision)

    if not canary.has_router:
        yield warn(
            id="canary/unsupported-provider",
            where=document.locate("spec"),
            observed="it has no router, so a rollback removes the "
            "canary's pods. Those that answer most requests stay until stable can carry their load",
            expected=describe_kinds(),
            fix="add a router, or accept the delay",
        )
    elif not can_be_missing and (unread := store.store.unread_paths(canary)):
        yield warn(
            id="canary/unsupported-provider",
            where=document.locate("spec"),
            observed=f"Pullback does not write the routes of {unread}. "
            f"{controller.texts.stopper} sets the canary to 0%, which takes longer",
            expected=describe_kinds(),
            fix="use a supported kind of route in a watched namespace, or accept the delay",
        )
    elif not controller.traits.uses_gates:
        yield ok("canary/found", document.locate(), f"canary of {canary.controller}, with routes of {canary.provider}")

    if canary.dynamic_stable_scale:
        yield warn(
            id="canary/dynamic-stable-scale",
            where=document.locate("spec", "strategy", "canary", "dynamicStableScale"),
            observed="Argo Rollouts scales the stable pods down while the canary's weight rises: "
            "in a rollback, the traffic "
            "moves only as they start again",
            expected="enough stable pods for all traffic until the release ends",
            fix="remove dynamicStableScale, or accept the delay",
        )

    for field in canary.blocking_fields:
        versions = " (unless Argo Rollouts has its fix 4900)" if field == "abortScaleDownDelaySeconds" else ""
        yield warn(
            id="canary/abort-stops",
            where=document.locate("spec", "strategy", "canary", field),
            observed=(
                f"with dynamicStableScale and {field}, an abort stops at an earlier step, "
                "and the canary keeps that weight"
            ),
            expected="an abort that ends at 0%",
            fix=f"remove {field} or dynamicStableScale{versions}",
        )


def _find_open_paths(canary: Canary, store: DocumentStore) -> Iterator[Finding]:
    """Reports paths that a rollback leaves open, in the kinds whose rules ``examine_routes`` does not read, such as
    Ingress."""
    for route in store.store.routes(canary):
        if route.ref.kind in _KINDS_WITH_RULE_CHECKS:
            continue
        for path in _list_left_open(routes.inspect(route, canary.backends)):
            where = store.routes[route.ref].locate()
            yield _report_open_path(where, path, f"{STABLE_ANNOTATION}: SERVICE on this object")


# -- routes in namespaces that Pullback does not watch

_SETTING = "kubernetes.namespaces"


async def examine_unwatched(
    settings: Settings, client: KubernetesClient, documents: Sequence[Document], context: DoctorContext
) -> list[Finding]:
    """Reports routes that lead to a canary from namespaces that Pullback does not watch.

    It lists the routes of the whole cluster with the permissions of the caller.
    """
    watched = frozenset(settings.kubernetes.namespaces)
    if not watched:
        return []

    unwatched, refused = await _list_unwatched(settings, client, watched)
    # During a rollback, only its record can show that the routes belong to a canary.
    view = build_cluster_view(settings, client, Dependencies())
    await load_objects(view, settings, client, about=NO_CANARY)
    described = DocumentStore(documents, context, is_complete=True).store.canaries()
    canaries = {one.ref: one for one in (*described, *view.store.canaries())}.values()

    findings = [
        warn(
            id="routes/not-watched",
            where=str(route.ref),
            observed=f"{', '.join(path.path for path in paths)} sends requests to canary {canary.ref}, "
            "and Pullback does not "
            "watch this object",
            expected="every route to a canary in a watched namespace",
            fix=f"add {route.ref.namespace} to rbac.namespaces of the chart, or remove the route",
        )
        for route in unwatched
        for canary in canaries
        if (paths := routes.inspect(route, canary.backends).paths)
    ]
    if refused:
        reason = f"the API server refuses to list the routes of other namespaces: {', '.join(refused)}"
        findings.append(not_checked("routes/not-checked", _SETTING, reason, RUN_AS_ADMINISTRATOR))
    summary = f"{len(unwatched)} route objects in other namespaces, none of them leads to a canary"
    return findings or [ok("routes/watched", _SETTING, summary)]


async def _list_unwatched(
    settings: Settings, client: KubernetesClient, watched: frozenset[str]
) -> tuple[list[Route], list[str]]:
    """Returns the routes outside the watched namespaces, and the kinds that the caller may not list."""
    found: list[Route] = []
    refused: list[str] = []
    for kind in ROUTE_KINDS.values():
        for version in kind.resources:
            try:
                items, _ = await client.list(version)
            except errors.NotFound:
                continue
            except errors.Rejected:
                refused.append(version.kind)
                break
            documents = ({"apiVersion": version.api_version, "kind": version.kind, **item} for item in items)
            parsed = (routes.parse(kind.kind, one, settings.kubernetes.cluster_domain) for one in documents)
            found += [route for route in parsed if route.ref.namespace not in watched]
            break
    return found, refused
