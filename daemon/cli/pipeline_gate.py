"""The answer of a gate for ``wait --for`` (invariant 28). The gate's rules are those that Flagger gets.

Flagger asks only about a revision whose pods are ready, and one interval after its last weight. A pipeline can ask in
the second of its deployment. So the gate stays closed until the pods and the daemon have caught up with the pipeline.
"""

import datetime
from typing import NamedTuple

from daemon.app.cluster_view import ClusterView
from daemon.cli import cluster
from daemon.cluster.policy.revisions import read_verdict
from daemon.model.canary import Canary, Workload
from daemon.model.decision import GateSnapshot
from daemon.model.gate import WebhookType
from daemon.model.verdict import Strike
from daemon.model.weights import exceeds, is_same_weight
from daemon.release.enforcement.policy.holds import EVIDENCE_TIME, REQUESTED_BY, RETURN_TIME
from daemon.release.gates.gate_context import GateResults
from daemon.release.stage_driver.policy import find_endpoint_wait
from daemon.settings import Settings
from daemon.settings.analysis import DetectionMode

GATES = {"next-step": WebhookType.CONFIRM_TRAFFIC_INCREASE, "promotion": WebhookType.CONFIRM_PROMOTION}

_FIRST_VERDICT_WAIT = datetime.timedelta(seconds=30)
"""The detection can lack a verdict for ever, for example if only alerts protect the canary."""


class Answer(NamedTuple):
    is_open: bool
    detail: str
    is_rolled_back: bool = False


def ask(gate: WebhookType, view: ClusterView, settings: Settings, canary: Canary, workload: Workload) -> Answer:
    """Uses the check results and the verdict that the daemon has recorded."""
    gates = cluster.build_gate_service(view, settings)
    snapshot = gates.context.build_snapshot(gate, canary, GateResults(), ours=True)
    # The rollback of an earlier version lasts until this one has pods. A controller can still name that version.
    rolled_back = {record.revision for record in view.store.records(canary.ref) if record.is_active}
    if not canary.has_controller and canary.revision in rolled_back:
        return Answer(False, "this version is rolled back", is_rolled_back=True)
    is_judged = canary.detection_acts or settings.detection_of(canary).mode is DetectionMode.ACT
    if lag := _describe_pods(snapshot, workload) or _describe_records(snapshot, workload, is_judged=is_judged):
        return Answer(False, lag)
    answer = gates.preview(gate, canary)
    owed = answer.opened and _describe_owed_step(snapshot, gate, is_judged=is_judged)
    return Answer(False, owed) if owed else Answer(answer.opened, answer.decision.detail)


def _describe_pods(snapshot: GateSnapshot, workload: Workload) -> str:
    """Empty if only ready pods of this version get the next weight. A controller waits for its pods itself."""
    if snapshot.canary.has_controller:
        return ""
    if workload.pending_rollout or not workload.ready_replicas:
        return f"the Deployment {workload.name} is not ready: {workload.pending_rollout or 'no pod is ready'}"
    return "proxies may not know the canary's pods yet" if find_endpoint_wait(workload, snapshot.now) else ""


def _describe_records(snapshot: GateSnapshot, workload: Workload, *, is_judged: bool) -> str:
    """Empty if the daemon has seen this version at this weight."""
    record = snapshot.record
    weight = snapshot.weight
    if weight == 0 and not snapshot.canary.has_controller:
        return ""  # the analysis begins with the first requests
    if record is None or record.template_hash != workload.template_hash or record.is_ended:
        return "the analysis of this version has not begun"
    if weight is None or not record.weights or not is_same_weight(record.weights[-1].weight, weight):
        return "the daemon has not recorded the present weight yet"
    lacks_verdict = is_judged and record.detection is None and _is_weight_newer(snapshot, _FIRST_VERDICT_WAIT)
    return "the detection has no verdict yet" if lacks_verdict else ""


def _describe_owed_step(snapshot: GateSnapshot, gate: WebhookType, *, is_judged: bool) -> str:
    """Empty if the canary has served its present step.

    Flagger repeats its steps after a strike, and Pullback knows which of them is the last. A pipeline does neither.
    """
    canary = snapshot.canary
    record = snapshot.record
    advance = snapshot.canary.advance_request
    if snapshot.limit.obstacles:
        obstacle = snapshot.limit.obstacles[0]
        return f"{obstacle.detail}; the release continues {obstacle.ends}"
    if advance is not None and advance.by == REQUESTED_BY and advance.revision == canary.revision:
        return f"Pullback has not set the weight {advance.weight:g}% yet"
    verdict = read_verdict(record)
    if verdict.strikes and _is_in_second_chance(snapshot, verdict.strikes[-1]):
        return f"after its strike, the canary must serve {snapshot.weight:g}% for a minute"
    awaits_evidence = verdict.awaits_evidence and is_judged and not (canary.is_hold_ended or canary.overrule)
    if awaits_evidence and gate is WebhookType.CONFIRM_PROMOTION and _is_weight_newer(snapshot, EVIDENCE_TIME):
        return verdict.evidence
    return ""


def _is_in_second_chance(snapshot: GateSnapshot, strike: Strike) -> bool:
    """The pipeline's own pause has passed during the strike. A time ends this wait, so a quiet service continues."""
    has_passed = exceeds(snapshot.weight or 0.0, strike.weight)
    return snapshot.canary.is_by_pipeline and not has_passed and _is_weight_newer(snapshot, RETURN_TIME)


def _is_weight_newer(snapshot: GateSnapshot, age: datetime.timedelta) -> bool:
    weights = snapshot.record.weights if snapshot.record is not None else ()
    return any(step.weight and snapshot.now - step.since < age for step in weights[-1:])
