"""The interface of this package: parses, inspects and patches route objects of any kind."""

import copy
import dataclasses
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any

from daemon.model.route import (
    CanaryBackends,
    OriginalValue,
    PatchOperation,
    PathWeight,
    Route,
    RoutePatch,
    RouteStatus,
    name_rule,
)
from daemon.traffic.routing import planner
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.traffic.routing.route_plan import RoutePlan
from daemon.util.parsing.pointers import split_pointer


def parse(kind: str, document: Mapping[str, Any], cluster_domain: str) -> Route:
    """Reads a route object of a kind in ``ROUTE_KINDS``."""
    return ROUTE_KINDS[kind].parse(document, cluster_domain)


def build_patch(route: Route, plan: RoutePlan) -> RoutePatch | None:
    """Converts a plan to a patch in the format of the route's kind. ``None`` if nothing changes."""
    return ROUTE_KINDS[route.ref.kind].patch(route, plan) if plan.edits else None


def inspect(route: Route, backends: CanaryBackends) -> RouteStatus:
    """The paths to the canary through this object, and the patch that closes them."""
    paths, plan = planner.plan_zero(route, backends)
    return RouteStatus(
        ref=route.ref,
        paths=paths,
        zero=build_patch(route, plan),
        writers=route.writers,
        shared_paths=planner.shared_paths(route, backends),
        needs_endpoints=route.needs_endpoints,
        session_paths=planner.session_paths(route, backends),
    )


def skip(route: Route) -> RouteStatus:
    """The status of an object that is not inspected because of a size limit. No patch can close its paths."""
    return RouteStatus(route.ref, (PathWeight(planner.UNREAD_PART, 1.0, weighted=False),), None, route.writers)


def plan_weight(route: Route, backends: CanaryBackends, percent: float) -> RoutePatch | None:
    """The patch that gives the canary ``percent``. ``None`` if the weight is right, or no rule shares requests."""
    plan = planner.plan_weight(route, backends, percent)
    return build_patch(route, plan)


def plan_next_weight(
    route: Route, backends: CanaryBackends, percent: float, kept: Collection[str]
) -> RoutePatch | None:
    """The patch of a stage or a request. Unlike ``plan_weight``, it skips rules that their owner keeps below others."""
    plan = planner.plan_next_weight(route, backends, percent, kept)
    return build_patch(route, plan)


def plan_rule_weights(route: Route, backends: CanaryBackends, percents: Mapping[str, float]) -> RoutePatch | None:
    """The patch that gives each rule in ``percents`` its percentage, by ``name_rule``. Other rules do not change."""
    targets = [
        (split, planner.split_weights(split.weights, split.roles, percent))
        for split in planner.find_splits(route, backends)
        if (percent := percents.get(name_rule(route.ref, route.rules[split.index].path))) is not None
    ]
    plan = planner.plan_splits(route, targets)
    return build_patch(route, plan)


def plan_restore(route: Route, backends: CanaryBackends, originals: Iterable[OriginalValue]) -> RoutePatch | None:
    """The patch that restores what a rollback replaced or removed. ``None`` if nothing is left to restore."""
    plan = planner.plan_restore(route, backends, originals)
    return build_patch(route, plan)


def preview(route: Route, operations: Iterable[PatchOperation]) -> Route:
    """The object as it would be after a patch.

    Raises LookupError, TypeError or ValueError if the patch does not fit.
    """
    document = patched_document(route, operations)
    after = ROUTE_KINDS[route.ref.kind].parse(document, route.cluster_domain)
    return dataclasses.replace(after, writers=route.writers, controller_owner=route.controller_owner)


def add_tests(route: Route, patch: RoutePatch) -> RoutePatch:
    """Returns the patch with a test of each value that it changes.

    The API server rejects it if another client has changed one of these values since ``route`` was read.
    """
    return dataclasses.replace(patch, operations=(*_build_tests(route, patch.operations), *patch.operations))


def pending_reason(route: Route) -> str:
    """Why the data plane may not have applied the object yet. Empty if it has, or if the kind does not report it."""
    return ROUTE_KINDS[route.ref.kind].pending_reason(route)


def undo_rollback(route: Route, originals: Iterable[OriginalValue]) -> Route | None:
    """The object before a rollback changed these values. ``None`` if that state is unknown. It is never written."""
    plan = planner.plan_restore(route, None, originals)
    patch = build_patch(route, plan)
    if patch is None:
        return None
    try:
        return preview(route, patch.operations)
    except LookupError, TypeError, ValueError:
        return None


# -- JSON Patch (RFC 6902)


def patched_document(route: Route, operations: Iterable[PatchOperation]) -> dict[str, Any]:
    """The fields that route kinds read, as JSON after the operations. Raises the same errors as ``apply_patch``."""
    metadata = {
        "namespace": route.ref.namespace,
        "name": route.ref.name,
        "uid": route.uid,
        "resourceVersion": route.resource_version,
        "generation": route.generation,
        "labels": dict(route.labels),
        "annotations": dict(route.annotations),
    }
    document = {
        "apiVersion": route.api_version,
        "kind": route.ref.kind,
        "metadata": metadata,
        "spec": route.spec,
        "status": route.status,
    }
    return apply_patch(document, tuple(operations))


def _build_tests(route: Route, operations: Iterable[PatchOperation]) -> Iterator[PatchOperation]:
    """Operations that test whether the changed values are still those of ``route``. An absent value is null."""
    document = patched_document(route, ())
    for path in dict.fromkeys(one.path for one in operations if one.op != "test"):
        *above, last = split_pointer(path)
        parent: Any = document
        for part in above:
            parent = parent[_key(parent, part)]
        if isinstance(parent, Mapping):
            yield PatchOperation("test", path, parent.get(last))
        elif last != "-" and int(last) < len(parent):
            yield PatchOperation("test", path, parent[int(last)])


def apply_patch(document: Mapping[str, Any], operations: Sequence[PatchOperation]) -> dict[str, Any]:
    """Returns the document after the operations of a JSON Patch.

    Raises LookupError, TypeError or ValueError if an operation does not fit. Parts that no operation writes to are
    shared with the given document.
    """
    holder: dict[str, Any] = {"": document}
    copies: dict[int, Any] = {id(holder): holder}  # the references prevent that an id is used again
    for operation in operations:
        *above, last = "", *split_pointer(operation.path)
        parent: Any = holder
        for part in above:
            key = _key(parent, part)
            child = parent[key]
            if operation.op != "test" and id(child) not in copies:
                child = dict(child) if isinstance(child, Mapping) else list(child)
                parent[key] = child
                copies[id(child)] = child
            parent = child
        _apply_operation(parent, last, operation)

    result = holder[""]
    if not isinstance(result, Mapping):
        raise TypeError("the result is not an object")
    return dict(result)


def _apply_operation(parent: Any, last: str, operation: PatchOperation) -> None:
    value = copy.deepcopy(operation.value)
    if operation.op == "add":
        if isinstance(parent, list):
            parent.insert(len(parent) if last == "-" else int(last), value)
        else:
            parent[last] = value
        return
    if operation.op == "test" and value is None and isinstance(parent, Mapping):
        if parent.get(last) is not None:  # an API server treats an absent value as null
            raise ValueError(f"{operation.path} exists")
        return

    current = parent[_key(parent, last)]
    match operation.op:
        case "test":
            if current != value:
                raise ValueError(f"{operation.path} is not {value!r}")
        case "replace":
            parent[_key(parent, last)] = value
        case "remove":
            del parent[_key(parent, last)]
        case _:
            raise ValueError(f"unknown operation {operation.op!r}")


def _key(parent: Any, part: str) -> Any:
    return int(part) if isinstance(parent, list) else part
