"""Finds the canaries that documents describe."""

import dataclasses
from collections.abc import Mapping, Sequence
from typing import Any

from daemon.app.cluster_view import RolloutHandler, build_empty_store
from daemon.app.dependencies import SystemClock
from daemon.doctor.context import DoctorContext
from daemon.doctor.documents import Document, Path
from daemon.kubernetes import deployments, flagger
from daemon.model import errors
from daemon.model.formats import duration_or_default
from daemon.model.route import RouteRef, ServiceSubsets
from daemon.routing import routes
from daemon.routing.kinds import ROUTE_KINDS, gateway_api, istio

# -- Flagger's Canary objects, whose parts can be in several documents

_MIN_INTERVAL_SECONDS = 10.0
"""Flagger raises shorter intervals to this."""


@dataclasses.dataclass(frozen=True, slots=True)
class FlaggerCanary:
    """``parts`` are the documents of the object, each with the path of its analysis."""

    namespace: str
    name: str
    spec: Mapping[str, Any]
    parts: tuple[tuple[Document, Path], ...]

    @property
    def analysis(self) -> Mapping[str, Any]:
        found = self.spec.get("analysis") or self.spec.get("canaryAnalysis")
        return found if isinstance(found, Mapping) else {}

    @property
    def interval(self) -> float | None:
        """Seconds. None if the document has no analysis."""
        if "analysis" not in self.spec or self.is_fragment:
            return None
        return max(_MIN_INTERVAL_SECONDS, duration_or_default(self.analysis.get("interval"), 60.0))

    @property
    def is_fragment(self) -> bool:
        """Whether the document is only a list of webhooks."""
        return all(isinstance(document.data, list) for document, _ in self.parts)

    @property
    def webhooks(self) -> list[Mapping[str, Any]]:
        return _filter_mappings(self.analysis.get("webhooks"))

    @property
    def metrics(self) -> list[Mapping[str, Any]]:
        return _filter_mappings(self.analysis.get("metrics"))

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
    """Merges the documents of one object. A bare list of webhooks becomes a canary without a name."""
    found: dict[tuple[str, str], FlaggerCanary] = {}
    for index, document in enumerate(documents):
        if document.kind == "Canary" and str(document.data.get("apiVersion", "")).startswith("flagger.app/"):
            key = (document.namespace, document.name)
            spec = document.data.get("spec")
            known = found.get(key)
            merged = _merge(known.spec if known else {}, spec if isinstance(spec, Mapping) else {})
            path = ("spec", "canaryAnalysis" if "canaryAnalysis" in merged else "analysis")
            parts = (*(known.parts if known else ()), (document, path))
            found[key] = FlaggerCanary(*key, merged, parts)
        elif _is_webhook_list(document.data):
            spec = {"analysis": {"webhooks": document.data}}
            found["", f"webhooks {index}"] = FlaggerCanary("", "", spec, ((document, ()),))
    return list(found.values())


def _is_webhook_list(data: Any) -> bool:
    return isinstance(data, list) and bool(data) and all(
        isinstance(one, Mapping) and "url" in one and ("type" in one or "timeout" in one) for one in data
    )  # fmt: skip


def _merge(first: Mapping[str, Any], second: Mapping[str, Any]) -> dict[str, Any]:
    merged = dict(first)
    for key, value in second.items():
        existing = merged.get(key)
        if isinstance(existing, Mapping) and isinstance(value, Mapping):
            merged[key] = _merge(existing, value)
        else:
            merged[key] = value
    return merged


def _filter_mappings(values: Any) -> list[Mapping[str, Any]]:
    return [one for one in values if isinstance(one, Mapping)] if isinstance(values, list) else []


# -- a store, so that the examinations find canaries as the daemon does

_FLAGGER_GROUP = "flagger.app/"


class DocumentStore:
    """``is_complete``: the documents are all objects of a cluster. Otherwise, further objects can exist."""

    def __init__(self, documents: Sequence[Document], context: DoctorContext, *, is_complete: bool) -> None:
        self._cluster_domain = context.kubernetes.cluster_domain
        self.is_complete = is_complete
        self.store = build_empty_store(SystemClock(), context.labels, context.fallback, context.kubernetes)
        self.objects: dict[tuple[str, str, str], Document] = {}
        """By kind, namespace and name. The last document wins."""
        self.routes: dict[RouteRef, Document] = {}
        self.unreadable: list[tuple[Document, str]] = []
        """Objects that the API server would reject, with the reason."""
        self.foreign_rules: list[tuple[Document, ServiceSubsets]] = []
        """DestinationRules in another namespace than their Service. Pullback ignores them."""
        self._rollouts = RolloutHandler(self.store)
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
                self.store.put_workload(deployments.read_workload(data))
            case "DestinationRule":
                rule = istio.read_subsets(data, self._cluster_domain)
                if rule is not None:
                    if not self.store.put_rule(rule):
                        self.foreign_rules.append((document, rule))
                    self._rollouts.handle_rule_change(rule.namespace, rule.name)
            case "ReferenceGrant":
                self.store.put_grant(gateway_api.read_reference_grant(data))
            case "Rollout":
                self._rollouts.put(data)
            case "Canary" if str(data.get("apiVersion", "")).startswith(_FLAGGER_GROUP):
                self.store.put_canary(flagger.read_canary(data))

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
