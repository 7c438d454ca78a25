"""Parses ``Rollout`` objects of Argo Rollouts with a canary strategy.

A Rollout can split its traffic by the number of pods, or by a router that Pullback does not support. It then has no
routes here, and Pullback can only abort it.
"""

import dataclasses
from collections.abc import Callable, Mapping
from typing import Any

from daemon.kubernetes import workload_client
from daemon.kubernetes.object_parser import object_parser
from daemon.model import annotations
from daemon.model.canary import Canary, CanaryPhase, CanaryRef, Controller, Workload
from daemon.model.resources import ObjectKind
from daemon.model.route import Backend, CanaryBackends, ServiceSubsets
from daemon.routing.kind import mapping, text
from daemon.routing.kinds import ROUTE_KINDS

KIND = "Rollout"
POD_HASH = "rollouts-pod-template-hash"
"""Pod label that holds the revision (``status.currentPodHash``)."""

_ROUTING_OPTIONS = frozenset({"plugins", "managedRoutes", "maxTrafficWeight"})
"""Fields of ``trafficRouting`` that are not routers."""
_BY_REPLICAS = "Argo Rollouts by replicas"

SubsetLookup = Callable[[str, str], ServiceSubsets | None]
"""Finds the subsets of a DestinationRule by namespace and name."""


@object_parser("Rollout")
def read_rollout(document: Mapping[str, Any], find_subsets: SubsetLookup) -> Canary | None:
    """None if the strategy is not ``canary``."""
    metadata, spec, status = document["metadata"], mapping(document.get("spec")), mapping(document.get("status"))
    strategy = mapping(mapping(spec.get("strategy")).get("canary"))
    if not strategy:
        return None
    namespace, name = metadata.get("namespace", ""), metadata["name"]
    revision, stable_revision = text(status.get("currentPodHash")), text(status.get("stableRS"))
    referenced_workload = text(mapping(spec.get("workloadRef")).get("name"))
    return Canary(
        ref=CanaryRef(namespace, name),
        uid=str(metadata.get("uid", "")),
        phase=_read_phase(status, revision, stable_revision),
        revision=revision,
        promoted_revision=stable_revision,
        analysis_started_at=workload_client.template_changed_at(metadata),
        status_weight=0,
        workload=referenced_workload or name,
        workload_kind=KIND,
        service=text(strategy.get("stableService")) or name,
        provider=_read_provider(strategy),
        suspended=False,
        deleting=bool(metadata.get("deletionTimestamp")),
        resource_version=str(metadata.get("resourceVersion", "")),
        controller=Controller.ARGO,
        object_kind=ObjectKind("argoproj.io/v1alpha1", KIND),
        explicit_backends=_read_backends(namespace, strategy, find_subsets),
        version_labels=frozenset({revision} - {""}),
        weight_steps=_read_weight_steps(strategy.get("steps")),
        abort_requested=bool(status.get("abort")),
        pod_count=_read_updated_replicas(status) if referenced_workload else None,
        dynamic_stable_scale=bool(strategy.get("dynamicStableScale")),
        **annotations.read(mapping(metadata.get("annotations"))),
    )


@object_parser("Rollout")
def read_workload(document: Mapping[str, Any]) -> Workload | None:
    """The pods of the canary's revision. None if the pod template belongs to a Deployment (``workloadRef``)."""
    if not mapping(document.get("spec")).get("template"):
        return None
    workload, status = workload_client.read_deployment(document), mapping(document.get("status"))
    updated = _read_updated_replicas(status)
    # The status counts the ready pods of both versions together.
    all_ready = bool(updated) and workload.ready_replicas >= int(status.get("replicas") or 0)
    return dataclasses.replace(
        workload,
        replicas=updated,
        ready_replicas=min(updated, workload.ready_replicas),
        pending_rollout="" if all_ready else "not all of its pods are ready",
    )


def find_destination_rule(document: Mapping[str, Any]) -> tuple[str, str] | None:
    """Namespace and name of the DestinationRule with the subsets of the canary."""
    strategy = mapping(mapping(mapping(document.get("spec")).get("strategy")).get("canary"))
    name = text(_read_destination_rule(strategy).get("name"))
    return (document["metadata"].get("namespace", ""), name) if name else None


def _read_phase(status: Mapping[str, Any], revision: str, stable_revision: str) -> CanaryPhase:
    # Degraded: the revision was aborted, or has exceeded its deadline.
    if status.get("phase") == "Degraded":
        return CanaryPhase.FAILED
    if not revision:
        return CanaryPhase.INITIALIZING
    if revision == stable_revision:
        return CanaryPhase.SUCCEEDED
    return CanaryPhase.PROGRESSING if stable_revision else CanaryPhase.INITIALIZING


def _read_updated_replicas(status: Mapping[str, Any]) -> int:
    """Pods of the current revision. The field is absent if there are none."""
    replicas = status.get("updatedReplicas")
    return replicas if isinstance(replicas, int) else 0


def _read_provider(strategy: Mapping[str, Any]) -> str:
    """Flagger's name for the first supported router or plugin. Without one, a description for messages."""
    routing = mapping(strategy.get("trafficRouting"))
    plugins = mapping(routing.get("plugins"))
    configured = [router for router, options in routing.items() if options is not None]
    for router in (*configured, *plugins):
        for kind in ROUTE_KINDS.values():
            if router in kind.argo_routers:
                return kind.argo_routers[router]
    routers = sorted({*routing, *plugins} - _ROUTING_OPTIONS)
    return f"Argo Rollouts with {', '.join(routers)}" if routers else _BY_REPLICAS


def _read_destination_rule(strategy: Mapping[str, Any]) -> Mapping[str, Any]:
    return mapping(mapping(mapping(strategy.get("trafficRouting")).get("istio")).get("destinationRule"))


def _read_backends(namespace: str, strategy: Mapping[str, Any], find_subsets: SubsetLookup) -> CanaryBackends:
    """The Services of the strategy, and the subsets of its DestinationRule."""
    services = {role: text(strategy.get(f"{role}Service")) for role in ("canary", "stable")}
    backends = {role: [Backend(namespace, name)] if name else [] for role, name in services.items()}
    rule = _read_destination_rule(strategy)
    subsets = find_subsets(namespace, text(rule.get("name"))) if rule else None
    for role in ("canary", "stable") if subsets is not None else ():
        subset = text(rule.get(f"{role}SubsetName"))
        if subset and subsets is not None:
            backends[role].append(Backend(*subsets.service, subset))
    return CanaryBackends(
        namespace=namespace,
        canary=frozenset(backends["canary"]),
        stable=frozenset(backends["stable"]),
        shared=frozenset({subsets.service} if subsets is not None else ()),
    )


def _read_weight_steps(steps: object) -> tuple[float, ...]:
    weights = [mapping(step).get("setWeight") for step in steps] if isinstance(steps, list) else []
    return tuple(sorted({float(one) for one in weights if isinstance(one, int) and not isinstance(one, bool)}))
