"""Parses ``Rollout`` objects of Argo Rollouts, and their ReplicaSets.

The status of a Rollout counts the ready pods of all versions together, and stops changing when Argo Rollouts does not
run. So the pods of each version come from its ReplicaSet. Without it, they are estimated from the status.
"""

import dataclasses
import datetime
import math
from collections.abc import Mapping

from daemon.kubernetes import controller_clock
from daemon.kubernetes.adapter import SubsetLookup
from daemon.kubernetes.argo_rollouts import argo_steps, argo_traffic, rollout_failure
from daemon.kubernetes.argo_rollouts.analysis_runs import read_analysis
from daemon.kubernetes.argo_rollouts.argo_traffic import read_count
from daemon.kubernetes.borrowing import marks
from daemon.kubernetes.object_parser import object_parser
from daemon.kubernetes.workloads import deployments
from daemon.model import annotations, loans
from daemon.model.canary import Canary, CanaryPhase, CanaryRef, Controller, Workload
from daemon.model.controller_failure import ControllerFailure
from daemon.model.resources import DEPLOYMENT, FIELD_MANAGER, ROLLOUT_REVISION_LABEL, ROLLOUTS, ObjectKind
from daemon.util.parsing import formats
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import mapping, sequence, string_map, text

KIND = ROLLOUTS.kind
POD_HASH = ROLLOUT_REVISION_LABEL
"""Pod label that holds the revision (``status.currentPodHash``)."""
_REVISION_HISTORY = "rollout.argoproj.io/revision-history"
_DESIRED_REPLICAS = "rollout.argoproj.io/desired-replicas"
REVISION_NUMBER = "rollout.argoproj.io/revision"
_OTHER_DEGRADATIONS = ("ProgressDeadlineExceeded", "InvalidSpec")
"""The messages with which a Rollout is ``Degraded`` while its canary keeps its traffic."""


@dataclasses.dataclass(frozen=True, slots=True)
class Rollout:
    """The parts of a Rollout that stay in memory. ``build_canary`` adds what depends on other objects."""

    canary: Canary
    strategy: Json | None
    """The Rollout's ``spec.strategy.canary``. None for ``blueGreen``."""
    status: Json
    replicas: int
    has_deployment: bool
    """Whether a Deployment holds the pod template."""
    rollback_window: int = 0
    """The Rollout's ``spec.rollbackWindow.revisions``."""
    preview_service: str = ""


@dataclasses.dataclass(frozen=True, slots=True)
class ReplicaSet:
    """The pods of one revision of a Rollout. ``pods.replicas`` includes pods that are not deleted yet."""

    rollout: CanaryRef
    revision: str
    pods: Workload
    created_at: datetime.datetime | None
    scaled_for: str = ""
    """The ``spec.replicas`` of the Rollout for which Argo Rollouts has last scaled this ReplicaSet."""
    is_reused: bool = False
    """Whether an earlier release has had the same pod template."""


class ControlFields(marks.LoanFields):
    """The fields of ``Canary`` that an abort or a pause changes."""

    abort_requested: bool
    paused_in_controller: bool
    paused_by_other_client: bool
    is_own_abort: bool


@object_parser("Rollout")
def parse_rollout(document: Json) -> Rollout | None:
    """Parses a Rollout. Returns None if it has neither routes nor pods: no ``canary`` strategy, and no ``blueGreen``
    with a pod template."""
    spec = mapping(document.get("spec"))
    strategies = mapping(spec.get("strategy"))
    reference = mapping(spec.get("workloadRef"))
    blue_green = mapping(strategies.get("blueGreen"))
    is_canary = strategies.get("canary") is not None
    if not is_canary and not (blue_green and (reference or spec.get("template"))):
        return None

    control = read_control_fields(document)
    strategy = mapping(strategies.get("canary"))
    if loans.STABLE_SERVICE in control["borrowed"]:
        # The routes, the name and the protection of a service follow from what its team has written.
        strategy = {**strategy, "stableService": None}

    deployment = text(reference.get("name")) if reference.get("kind", DEPLOYMENT) == DEPLOYMENT else ""
    return Rollout(
        _read_canary(document, strategy, control, deployment=deployment, is_canary=is_canary),
        strategy=strategy if is_canary else None,
        status=mapping(document.get("status")),
        replicas=read_count(spec.get("replicas", 1)),
        has_deployment=bool(deployment),
        rollback_window=read_count(mapping(spec.get("rollbackWindow")).get("revisions")),
        preview_service=text(blue_green.get("previewService")),
    )


def _read_canary(document: Json, strategy: Json, control: Json, *, deployment: str, is_canary: bool) -> Canary:
    """Translates a Rollout into Pullback's terms. ``strategy`` is its ``canary`` strategy, as its team wrote it."""
    metadata = document["metadata"]
    spec = mapping(document.get("spec"))
    status = mapping(document.get("status"))
    blue_green = mapping(mapping(spec.get("strategy")).get("blueGreen"))

    name = metadata["name"]
    revision = text(status.get("currentPodHash"))
    stable = text(status.get("stableRS"))
    changed_at = _read_completion_change(document, is_completed=revision == stable)
    # The first pod template is stable without a release, so it has no promotion, no bake and nothing to revert to.
    is_first = revision == stable != "" and mapping(metadata.get("annotations")).get(REVISION_NUMBER) == "1"
    progress = argo_steps.read_progress(document, has_own_pause=loans.PAUSE in control["borrowed"])
    has_checks = progress.has_checks or any(map(blue_green.get, ("prePromotionAnalysis", "postPromotionAnalysis")))

    return Canary(
        ref=CanaryRef(metadata.get("namespace", ""), name),
        uid=str(metadata.get("uid", "")),
        phase=_read_phase(status, revision, stable),
        revision=revision,
        promoted_revision=stable,
        analysis_started_at=None if is_first else changed_at or deployments.template_changed_at(metadata),
        is_start_estimated=changed_at is None and not is_first,
        status_written_at=controller_clock.read_write_time(document),
        status_weight=0,
        workload=deployment or name,
        workload_kind=KIND,
        service=text(strategy.get("stableService")) or text(blue_green.get("activeService")) or name,
        provider=argo_traffic.read_provider(strategy) if is_canary else argo_traffic.BLUE_GREEN,
        suspended=False,
        deleting=bool(metadata.get("deletionTimestamp")),
        resource_version=str(metadata.get("resourceVersion", "")),
        controller=Controller.ARGO,
        object_kind=ObjectKind(ROLLOUTS.api_version, KIND),
        version_labels=frozenset({revision} - {""}),
        weight_steps=_read_weight_steps(strategy),
        dynamic_stable_scale=bool(strategy.get("dynamicStableScale")),
        own_workload=read_workload(document),
        added_pod_labels=_read_added_labels(strategy or blue_green),
        progress=progress,
        analysis_lookback=math.inf if has_checks else None,
        analysis=read_analysis(status),
        failure=_read_failure(document, spec, status),
        is_promoted_without_users=not (is_canary or blue_green.get("postPromotionAnalysis")),
        **control,
        labels=string_map(metadata.get("labels")),
        **annotations.read(mapping(metadata.get("annotations"))),
    )


def build_canary(rollout: Rollout, find_subsets: SubsetLookup, replica_sets: Mapping[str, ReplicaSet]) -> Canary:
    """Completes a Rollout's canary with its pods, traffic and backends. ``replica_sets`` are its own, by revision."""
    canary = rollout.canary
    status = rollout.status
    strategy = rollout.strategy

    current = replica_sets.get(canary.revision)
    stable = replica_sets.get(canary.promoted_revision)
    pods = current.pods.replicas if current else read_count(status.get("updatedReplicas"))
    ready = current.pods.ready_replicas if current else min(pods, read_count(status.get("readyReplicas")))
    stable_pods = stable.pods if stable else _estimate_stable(rollout)
    is_released = canary.phase in {CanaryPhase.PROGRESSING, CanaryPhase.FAILED}
    share = round(100 * ready / (ready + stable_pods.ready_replicas), 1) if ready and is_released else 0.0

    if strategy is None:
        traffic = argo_traffic.read_blue_green_traffic(canary.service, status)
        traffic = dataclasses.replace(traffic, preview_service=rollout.preview_service)
    else:
        traffic = argo_traffic.read_canary_traffic(canary.ref.namespace, strategy, status, share)
        blocking = argo_traffic.find_blocking_fields(strategy, rollout.replicas)
        traffic = dataclasses.replace(traffic, blocking_fields=blocking)
    is_scaling = strategy is not None and _is_scaling(rollout, current, stable, is_routed=traffic.is_routed)
    if _is_in_rollback_window(rollout, replica_sets):
        traffic = dataclasses.replace(traffic, is_in_rollback_window=True)
    lag = _find_lag_at_start(canary, replica_sets)

    return dataclasses.replace(
        canary,
        analysis_started_at=_find_start(canary, current),
        explicit_backends=argo_traffic.read_backends(canary.ref.namespace, strategy or {}, status, find_subsets),
        traffic=traffic,
        progress=canary.progress and dataclasses.replace(canary.progress, is_scaling=is_scaling, known_lag=lag),
        pod_count=pods + traffic.experiments,
        ready_pod_count=ready,
        creation_failure=current.pods.creation_failure if current else "",
        pod_content_hash=current.pods.content_hash if current else "",
        replica_set=current.pods if current and canary.phase is CanaryPhase.FAILED else None,
        own_workload=canary.own_workload or (current.pods if current and not rollout.has_deployment else None),
        own_stable_workload=dataclasses.replace(stable_pods, replicas=rollout.replicas)
        if canary.promoted_revision
        else None,
    )


def _find_start(canary: Canary, current: ReplicaSet | None) -> datetime.datetime | None:
    """The time at which the release has begun.

    The first release of a pod template begins with its ReplicaSet, whatever the clock of Argo Rollouts says.
    """
    started_at = canary.analysis_started_at
    if current is None or current.created_at is None or started_at is None or canary.is_start_estimated:
        return started_at
    if canary.is_under_analysis and not current.is_reused:
        return current.created_at
    # A revision that becomes stable in one pass leaves the condition ``Completed`` as it was.
    return max(started_at, current.created_at)


def _find_lag_at_start(canary: Canary, replica_sets: Mapping[str, ReplicaSet]) -> datetime.timedelta:
    """How far the clock of Argo Rollouts was behind when the release began, and can still be. 0 if that is unknown.

    The condition ``Completed`` and the new ReplicaSet date the same moment only if no other release came after stable.
    """
    started_at = canary.analysis_started_at
    created = {one.revision: one.created_at for one in replica_sets.values() if one.created_at}
    follows_stable = sorted(created, key=created.__getitem__)[-2:] == [canary.promoted_revision, canary.revision]
    if not follows_stable or started_at is None or canary.is_start_estimated or canary.progress is None:
        return datetime.timedelta()
    return min(canary.progress.clock_lag, max(started_at, created[canary.revision]) - started_at)


@object_parser("Rollout")
def read_workload(document: Json) -> Workload | None:
    """Reads the pods of the canary's revision. None if another object holds the pod template (``workloadRef``)."""
    spec = mapping(document.get("spec"))
    status = mapping(document.get("status"))
    if spec.get("workloadRef") or not spec.get("template"):
        return None
    workload = deployments.read_deployment(document)
    updated = read_count(status.get("updatedReplicas"))
    all_ready = bool(updated) and workload.ready_replicas >= read_count(status.get("replicas"))
    return dataclasses.replace(
        workload,
        replicas=updated,
        ready_replicas=min(updated, workload.ready_replicas),
        pending_rollout="" if all_ready else "not all of its pods are ready",
    )


@object_parser("ReplicaSet")
def read_replica_set(document: Json) -> ReplicaSet | None:
    """Parses a ReplicaSet. Returns None if no Rollout owns it."""
    metadata = document["metadata"]
    status = mapping(document.get("status"))
    revision = text(mapping(metadata.get("labels")).get(POD_HASH))

    for owner in map(mapping, sequence(metadata.get("ownerReferences"))):
        if revision and ObjectKind(text(owner.get("apiVersion")), text(owner.get("kind"))).is_of(ROLLOUTS):
            pods = deployments.read_deployment(document)
            replicas = max(pods.replicas, read_count(status.get("replicas")))
            return ReplicaSet(
                rollout=CanaryRef(pods.namespace, text(owner.get("name"))),
                revision=revision,
                pods=dataclasses.replace(
                    pods, replicas=replicas, has_status=True, pending_rollout="", revert=None, undone_revert=None
                ),
                created_at=formats.parse_time(metadata.get("creationTimestamp")),
                scaled_for=text(mapping(metadata.get("annotations")).get(_DESIRED_REPLICAS)),
                is_reused=_REVISION_HISTORY in mapping(metadata.get("annotations")),
            )
    return None


def read_control_fields(document: Json) -> ControlFields:
    """Reads whether a Rollout is aborted or paused, and by whom.

    ``managedFields`` shows whose abort it is: the client that changes a field owns it.
    """
    is_paused = bool(mapping(document.get("spec")).get("paused"))
    is_aborted = bool(mapping(document.get("status")).get("abort"))
    of_marks = marks.read_fields(document, KIND)
    return {
        **of_marks,
        "abort_requested": is_aborted,
        "paused_in_controller": is_paused,
        "paused_by_other_client": is_paused and loans.PAUSE not in of_marks["borrowed"],
        "is_own_abort": is_aborted and FIELD_MANAGER in _find_owners(document, "status", "abort"),
    }


def _read_failure(document: Json, spec: Json, status: Json) -> ControllerFailure | None:
    if status.get("phase") != "Degraded":
        return None
    return rollout_failure.read_failure(spec, status, _find_owners(document, "status", "abort"))


def _is_scaling(rollout: Rollout, current: ReplicaSet | None, stable: ReplicaSet | None, *, is_routed: bool) -> bool:
    """Whether the ReplicaSets do not follow a change of ``spec.replicas`` yet.

    With a router, stable needs all replicas, unless it shrinks with its weight.
    """
    scaled_for = {one.scaled_for for one in (current, stable) if one is not None and one.pods.replicas}
    needs_all = is_routed and not rollout.canary.dynamic_stable_scale
    lacks_pods = needs_all and stable is not None and stable.pods.replicas < rollout.replicas
    return lacks_pods or bool(scaled_for - {"", str(rollout.replicas)})


def _find_owners(document: Json, part: str, field: str) -> set[str]:
    entries = map(mapping, sequence(document["metadata"].get("managedFields")))
    owning = (one for one in entries if f"f:{field}" in mapping(mapping(one.get("fieldsV1")).get(f"f:{part}")))
    return {text(one.get("manager")) for one in owning}


def find_destination_rule(document: Json) -> tuple[str, str] | None:
    """Namespace and name of the DestinationRule with the subsets of the canary."""
    strategy = mapping(mapping(mapping(document.get("spec")).get("strategy")).get("canary"))
    name = text(argo_traffic.read_destination_rule(strategy).get("name"))
    return (document["metadata"].get("namespace", ""), name) if name else None


def _is_in_rollback_window(rollout: Rollout, replica_sets: Mapping[str, ReplicaSet]) -> bool:
    """Whether the revision is one of those just before the stable one. Only the age of the ReplicaSets counts."""
    if not rollout.rollback_window:
        return False
    created = {revision: one.created_at for revision, one in replica_sets.items() if one.created_at}
    current = created.get(rollout.canary.revision)
    stable = created.get(rollout.canary.promoted_revision)
    if current is None or stable is None or current >= stable:
        return False
    return sum(current < one < stable for one in created.values()) < rollout.rollback_window


def _read_added_labels(strategy: Json) -> tuple[tuple[str, str], ...]:
    def read(*fields: str) -> dict[str, str]:
        found = (mapping(mapping(strategy.get(field)).get("labels")) for field in fields)
        return {name: text(value) for labels in found for name, value in labels.items()}

    of_stable = dict.fromkeys(read("stableMetadata", "activeMetadata"), "")
    return tuple(sorted((of_stable | read("canaryMetadata", "previewMetadata")).items()))


def _read_phase(status: Json, revision: str, stable_revision: str) -> CanaryPhase:
    if not revision or not stable_revision:
        return CanaryPhase.INITIALIZING
    if revision == stable_revision:
        return CanaryPhase.SUCCEEDED
    # A client writes ``abort``. Argo Rollouts accepts it with the phase, and replaces an earlier message.
    is_accepted = status.get("phase") == "Degraded" and not text(status.get("message")).startswith(_OTHER_DEGRADATIONS)
    return CanaryPhase.FAILED if status.get("abort") and is_accepted else CanaryPhase.PROGRESSING


def _read_completion_change(document: Json, *, is_completed: bool) -> datetime.datetime | None:
    """The time at which the release has started or, with ``is_completed``, was promoted.

    The condition ``Completed`` becomes false when a release starts, and true with the promotion.
    """
    for condition in map(mapping, sequence(mapping(document.get("status")).get("conditions"))):
        if (condition.get("type"), condition.get("status")) == ("Completed", str(is_completed)):
            return controller_clock.read_time(condition.get("lastTransitionTime"), controller_clock.read_lead(document))
    return None


def _estimate_stable(rollout: Rollout) -> Workload:
    """Estimates the stable pods from the Rollout's status, for lack of their ReplicaSet.

    Pods that are not ready count as pods of the canary, unless Argo Rollouts starts stable pods after an abort.
    """
    canary = rollout.canary
    status = rollout.status
    total, updated, ready = (read_count(status.get(name)) for name in ("replicas", "updatedReplicas", "readyReplicas"))
    if canary.revision != canary.promoted_revision:
        if rollout.strategy is None:
            ready = total  # with blueGreen, only the ready pods of the active version are counted
        ready = max(0, min(total - updated, ready - updated if canary.dynamic_stable_scale else ready))

    name = f"{canary.ref.name}-{canary.promoted_revision}"
    return Workload(
        canary.ref.namespace,
        name,
        labels={},
        images=(),
        replicas=rollout.replicas,
        ready_replicas=ready,
        has_status="replicas" in status,
    )


def _read_weight_steps(strategy: Json) -> tuple[float, ...]:
    maximum = argo_traffic.read_max_weight(strategy)
    steps = map(mapping, sequence(strategy.get("steps")))
    return tuple(sorted({100 * read_count(step["setWeight"]) / maximum for step in steps if "setWeight" in step}))
