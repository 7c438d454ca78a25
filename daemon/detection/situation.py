"""Reads from the cached cluster what the verdict on a canary depends on, apart from its requests."""

import dataclasses
import datetime

from daemon.cluster.policy import bake_failures
from daemon.cluster.policy.revisions import find_current, is_recorded_undo
from daemon.cluster.store import Store
from daemon.detection.policy.pods.baseline import find_baseline
from daemon.detection.policy.pods.states import PodObservation, find_crashes_since, observe_alone, observe_pods
from daemon.detection.policy.release import ReleaseState, Situation, Stage
from daemon.detection.policy.whole_service.stored_baseline import store_counters
from daemon.detection.sampling.request_readers import PodReader
from daemon.model import capacity, protection
from daemon.model.canary import Canary, Workload
from daemon.model.cause import Cause
from daemon.model.comparison import read_comparison
from daemon.model.release_memory import Source
from daemon.model.verdict import CanaryVerdict, can_hold
from daemon.traffic.controllers import argo_strike


def read_stored(store: Store, canary: Canary, stage: Stage) -> CanaryVerdict | None:
    """The last verdict that a leader has stored for this analysis."""
    record = find_current(store.revisions(canary.ref), canary)
    if record is None or record.detection is None or (record.is_ended and stage is Stage.ANALYSIS):
        return None
    verdict = record.detection.verdict
    if verdict.memory.release or stage is Stage.IDLE:
        return verdict
    # Before schema version 7, the baseline was what stable had answered during the analysis.
    baseline = find_baseline(read_comparison(record))
    baselines = tuple(store_counters(source, baseline) for source in Source) if baseline else ()
    return dataclasses.replace(verdict, memory=dataclasses.replace(verdict.memory, baselines=baselines))


def has_pods(store: Store, canary: Canary, reader: PodReader) -> bool:
    """Whether pods of the new version run, or are about to. They can do harm before they are ready."""
    if canary.ready_pod_count is not None:
        return bool(canary.pod_count) and canary.revision != canary.promoted_revision
    workload = store.workload(canary)
    (listed, _) = reader.pods
    if workload is None:
        return canary.is_under_analysis or bool(listed)
    return bool(workload.replicas or workload.ready_replicas)


def read_template(store: Store, canary: Canary) -> str:
    workload = store.workload(canary)
    return workload.template_hash if workload is not None else ""


def is_undo(store: Store, canary: Canary) -> bool:
    """Whether the release is an undo. ``is_way_back`` ends with the analysis, and the record lasts through the bake."""
    return canary.is_way_back if canary.is_under_analysis else is_recorded_undo(canary, store.revisions(canary.ref))


def has_open_page(store: Store, canary: Canary, stage: Stage, at: datetime.datetime) -> bool:
    """Whether a page for a failed bake of this service is still open. The counters show the harm for longer than its
    last pod runs, so the page counts until the next bake ends."""
    replacing = "" if stage is Stage.IDLE else canary.revision
    return bake_failures.find_open(store.records(canary.ref), store.revisions(canary.ref), at, replacing) is not None


def observe_versions(store: Store, canary: Canary, reader: PodReader) -> PodObservation:
    workloads = store.workload(canary), store.stable_workload(canary)
    seen = observe_pods(canary, workloads, reader.pods)
    if any(pod.last_exit_at or pod.has_lapsed for pod in (*seen.canary, *seen.stable)):
        record = find_current(store.revisions(canary.ref), canary)
        seen = seen._replace(crashes_since=find_crashes_since(record))
    return seen._replace(is_outdated=reader.are_pods_outdated, stable_listed_at=reader.stable_listed_at)


def add_analysis(
    situation: Situation, store: Store, canary: Canary, reader: PodReader, state: ReleaseState
) -> Situation:
    seen = observe_versions(store, canary, reader)
    stable = store.stable_workload(canary)
    # Argo Rollouts itself takes the weight of a canary without ready pods, also while no leader runs.
    has_lost_traffic = canary.is_held or (seen.ready == 0 and seen.crashes_since is not None)
    rises_by_gates = not canary.has_controller or (canary.has_gates and bool(canary.weight_steps))
    can_return = canary.has_gates and can_hold(canary) and not canary.is_by_replicas
    can_return |= _can_delay_pods(canary, situation.at)
    can_stable_serve = stable is None or stable.can_serve
    hold = canary.current_hold
    has_capacity = _has_pods_for_strike(store, canary, state.memory.weight)

    return situation._replace(
        can_cut=can_return and can_stable_serve and has_capacity,
        keeps_weight=not has_capacity,
        can_stable_serve=can_stable_serve,
        overruled_since=hold.since if hold is not None and hold.ended_by else None,
        is_resumed=canary.is_hold_ended,
        is_fix=canary.is_way_back,
        alert_since=min((alert.starts_at for alert in canary.noted_alerts), default=None),
        pods=seen,
        is_in_use=state.memory.has_traffic or (has_lost_traffic and seen.wanted > 0),
        awaits_weight=situation.awaits_weight and rises_by_gates,
        problem=reader.problem(),
        has_alerts="alerts" in protection.evaluate(canary, situation.at).signals,
        is_sight_waived=hold is not None and hold.cause is Cause.LOST_SIGHT and bool(hold.ended_by),
    )


def _can_delay_pods(canary: Canary, now: datetime.datetime) -> bool:
    """Whether a strike takes a Rollout to 0%. A strike that has begun has decided this already."""
    if (hold := canary.current_hold) is not None and hold.cause is Cause.STRIKE:
        return hold.delays_pods
    return argo_strike.can_begin(canary, now)


def _has_pods_for_strike(store: Store, canary: Canary, weight: float) -> bool:
    """Whether stable has the pods to take the canary's requests in a strike. A strike that has begun has decided this
    already."""
    if (hold := canary.current_hold) is not None and hold.cause is Cause.STRIKE:
        return not hold.keeps_weight
    stable = store.stable_workload(canary)
    record = find_current(store.revisions(canary.ref), canary) if stable is not None else None
    return capacity.can_strike(canary, stable, weight, record.weights if record else ())


def add_promotion(situation: Situation, reader: PodReader, stable: Workload | None) -> Situation:
    """Adds the pods of stable to the situation, because they run the new version in the bake. A Rollout then has
    another ReplicaSet as stable."""
    listed, present = (workload and workload.selector for workload in (reader.listed_stable, stable))
    is_known = reader.has_listed and not reader.are_pods_outdated and listed == present
    return situation._replace(pods=observe_alone(reader.pods[1])) if is_known else situation
