"""Answers a pipeline that asks a gate with ``wait --for`` (invariant 28).

- The gate's rules are those that Flagger gets.
- The gate also stays closed until the pods and the daemon have caught up with the pipeline.
- The gate also stays closed until the canary has served its present step.

Flagger asks only about a revision whose pods are ready, and one interval after its last weight. A pipeline can ask in
the second of its deployment.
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
"""The values of ``--for``, each with the webhook by which Flagger asks the same gate."""

_FIRST_VERDICT_WAIT = datetime.timedelta(seconds=30)
"""How long the gate waits for the first verdict after a change of the weight.

The detection can lack a verdict for ever, for example if only alerts protect the canary.
"""


class Answer(NamedTuple):
    """Whether the pipeline may continue, and why."""

    is_open: bool
    detail: str
    """The reason, without a command."""
    is_rolled_back: bool = False


def ask(gate: WebhookType, view: ClusterView, settings: Settings, canary: Canary, workload: Workload) -> Answer:
    """The answer of the gate, from the check results and the verdict that the daemon has recorded."""
    gates = cluster.build_gate_service(view, settings)
    snapshot = gates.context.build_snapshot(gate, canary, GateResults(), ours=True)

    # The rollback of an earlier version lasts until this one has pods. A controller can still name that version.
    rolled_back = {record.revision for record in view.store.records(canary.ref) if record.is_active}
    if not canary.has_controller and canary.revision in rolled_back:
        return Answer(is_open=False, detail="this version is rolled back", is_rolled_back=True)

    is_judged = canary.detection_acts or settings.detection_of(canary).mode is DetectionMode.ACT
    lag = _describe_lag_of_pods(snapshot, workload) or _describe_lag_of_daemon(snapshot, workload, is_judged=is_judged)
    if lag:
        return Answer(is_open=False, detail=lag)

    answer = gates.preview(gate, canary)
    if answer.opened and (owed_step := _describe_owed_step(snapshot, gate, is_judged=is_judged)):
        return Answer(is_open=False, detail=owed_step)
    return Answer(is_open=answer.opened, detail=answer.decision.plain_detail)


def _describe_lag_of_pods(snapshot: GateSnapshot, workload: Workload) -> str:
    """Says why the pods cannot get the next weight yet. Empty if only ready pods of this version would get it."""
    if snapshot.canary.has_controller:
        return ""  # a controller waits for its pods itself
    if workload.pending_rollout or not workload.ready_replicas:
        return f"the Deployment {workload.name} is not ready: {workload.pending_rollout or 'no pod is ready'}"
    if find_endpoint_wait(workload, snapshot.now):
        return "proxies may not know the canary's pods yet"
    return ""


def _describe_lag_of_daemon(snapshot: GateSnapshot, workload: Workload, *, is_judged: bool) -> str:
    """Says what the daemon has not recorded yet. Empty if it has seen this version at this weight."""
    record = snapshot.record
    weight = snapshot.weight
    if weight == 0 and not snapshot.canary.has_controller:
        return ""  # the analysis begins with the first requests
    if record is None or record.template_hash != workload.template_hash or record.is_ended:
        return "the analysis of this version has not begun"
    if weight is None or not record.weights or not is_same_weight(record.weights[-1].weight, weight):
        return "the daemon has not recorded the present weight yet"
    if is_judged and record.detection is None and _is_weight_newer(snapshot, _FIRST_VERDICT_WAIT):
        return "the detection has no verdict yet"
    return ""


def _describe_owed_step(snapshot: GateSnapshot, gate: WebhookType, *, is_judged: bool) -> str:
    """Says what the canary must still do at its present step. Empty if it has served that step.

    Flagger repeats its steps after a strike, and Pullback knows which of them is the last. A pipeline does neither.
    """
    if snapshot.limit.obstacles:
        obstacle = snapshot.limit.obstacles[0]
        return f"{obstacle.detail}; the release continues {obstacle.ends}"

    canary = snapshot.canary
    advance = canary.advance_request
    if advance is not None and advance.by == REQUESTED_BY and advance.revision == canary.revision:
        return f"Pullback has not set the weight {advance.weight:g}% yet"

    verdict = read_verdict(snapshot.record)
    if verdict.strikes and _is_in_second_chance(snapshot, verdict.strikes[-1]):
        return f"after its strike, the canary must serve {snapshot.weight:g}% for a minute"

    has_person_decided = canary.is_hold_ended or canary.overrule is not None
    awaits_evidence = verdict.awaits_evidence and is_judged and not has_person_decided
    if awaits_evidence and gate is WebhookType.CONFIRM_PROMOTION and _is_weight_newer(snapshot, EVIDENCE_TIME):
        return verdict.evidence
    return ""


def _is_in_second_chance(snapshot: GateSnapshot, strike: Strike) -> bool:
    """Whether the canary of a pipeline must still serve the weight that it has got back after a strike.

    The pipeline's own pause has passed during the strike. A time ends this wait, so a quiet service continues.

    If a canary is struck at 20% and has 20% again at 12:00, the gate stays closed until 12:01. At 50%, it has passed
    the step of its strike and does not wait.
    """
    has_passed_strike = exceeds(snapshot.weight or 0.0, strike.weight)
    return snapshot.canary.is_by_pipeline and not has_passed_strike and _is_weight_newer(snapshot, RETURN_TIME)


def _is_weight_newer(snapshot: GateSnapshot, age: datetime.timedelta) -> bool:
    """Whether the last recorded weight is above 0, and was set less than ``age`` ago."""
    if snapshot.record is None or not snapshot.record.weights:
        return False
    last = snapshot.record.weights[-1]
    return bool(last.weight) and snapshot.now - last.since < age
