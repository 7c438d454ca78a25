"""Finds in the cache why a controller takes no step, although neither Pullback nor the new pods keep it waiting.

Flagger takes one step in each interval, and its status gives no reason if it does not. A Rollout states its reason,
or passes its progress deadline.
"""

import datetime
import enum
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from daemon.cluster.policy.revisions import find_by_template, is_back_at_stable
from daemon.model import webhook_silence
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryPhase, Workload
from daemon.model.gate import WebhookType
from daemon.model.revision import CanaryRevision, newest
from daemon.model.rollback import Rollback
from daemon.traffic.controllers.kinds import controller_of
from daemon.util.parsing import formats

_INTERVALS = 2
_MIN_SECONDS = 60.0
"""The answer of a gate can take this long to reach the record."""
_BETWEEN_RELEASES = frozenset({CanaryPhase.INITIALIZED, CanaryPhase.SUCCEEDED, CanaryPhase.FAILED})
_GATES = {
    CanaryPhase.WAITING: WebhookType.CONFIRM_ROLLOUT,
    CanaryPhase.PROGRESSING: WebhookType.CONFIRM_TRAFFIC_INCREASE,
    CanaryPhase.WAITING_PROMOTION: WebhookType.CONFIRM_PROMOTION,
}
"""What Flagger asks in each phase. It waits without end for these, and counts no failure."""
_CHECKS = frozenset({WebhookType.PRE_ROLLOUT, WebhookType.ROLLOUT})
_INCONCLUSIVE = frozenset({"InconclusiveAnalysisRun", "InconclusiveExperiment"})


class Obstacle(enum.Enum):
    STABLE_NOT_READY = enum.auto()
    TEAM_GATE = enum.auto()
    """A webhook of the Canary that does not call Pullback, such as a manual approval."""
    INCONCLUSIVE = enum.auto()
    UNKNOWN = enum.auto()


class Standstill(NamedTuple):
    obstacle: Obstacle
    since: datetime.datetime
    detail: str = ""
    """What the stable pods lack, or the names of the webhooks."""


def find_standstill(
    canary: Canary,
    workloads: Mapping[str, Workload],
    records: Sequence[CanaryRevision],
    rollbacks: Sequence[Rollback],
    now: datetime.datetime,
) -> Standstill | None:
    """``workloads`` are the Deployments of its namespace. None if something else explains the wait."""
    since = find_start(canary, workloads, records, now)
    if since is None or canary.is_resting or any(rollback.is_active for rollback in rollbacks):
        return None
    if not controller_of(canary).traits.polls_gates:
        return Standstill(Obstacle.INCONCLUSIVE, since)

    workload = workloads[canary.workload]
    stable = workloads.get(canary.stable_workload)
    record = find_by_template(records, workload.template_hash)
    if record is not None and record.is_ended:
        record = None  # an earlier release of the same template
    new_pods = stable if canary.phase in PRIMARY_CHANGING else workload
    if _describe_missing_pods(new_pods) or (record is not None and record.pod_start is not None):
        return None
    gate = _GATES.get(canary.phase)
    answer = record.gate(gate) if record is not None and gate is not None else None
    if answer is not None and not answer.opened and webhook_silence.is_called(canary, records, now):
        return None

    if (missing := _describe_missing_pods(stable)) and not canary.skips_analysis:
        return Standstill(Obstacle.STABLE_NOT_READY, since, missing)
    if names := [webhook.name for webhook in canary.team_webhooks if webhook.type == gate]:
        return Standstill(Obstacle.TEAM_GATE, since, " or ".join(names))
    if webhook_silence.find_silence(canary, workloads, records, now) is not None or _was_held(canary, record, now):
        return None
    return Standstill(Obstacle.UNKNOWN, since)


def _was_held(canary: Canary, record: CanaryRevision | None, now: datetime.datetime) -> bool:
    """Whether Pullback has let the release go so recently that Flagger's next step is not due yet."""
    if record is None:
        return False
    openings = (answer.at for answer in record.gates if answer.opened)
    ends = (entry.latest_at for entry in record.timeline if entry.key == "end of hold")
    return any((now - at).total_seconds() <= _read_patience(canary) for at in (*openings, *ends))


def _read_patience(canary: Canary) -> float:
    return max(_MIN_SECONDS, _INTERVALS * webhook_silence.read_interval(canary))


def find_start(
    canary: Canary, workloads: Mapping[str, Workload], records: Sequence[CanaryRevision], now: datetime.datetime
) -> datetime.datetime | None:
    """Since when the release stands still, for whatever reason. None while the controller is on time."""
    if not controller_of(canary).traits.polls_gates:
        pauses = canary.progress.other_pauses if canary.progress is not None and canary.is_under_analysis else ()
        starts = (
            formats.parse_time(pause.get("startTime")) for pause in pauses if pause.get("reason") in _INCONCLUSIVE
        )
        return min(filter(None, starts), default=None)

    workload = workloads.get(canary.workload)
    stable = workloads.get(canary.stable_workload)
    if workload is None or stable is None:
        return None
    patience = _read_patience(canary)
    if awaits_release(canary, workload, stable, records):
        since = workload.template_changed_at
    elif canary.is_releasing and canary.stepped_at and workload.settled_at:
        # The time for a step begins when the new pods are ready, and a test of the team can use all of its timeout.
        ready_at = stable.settled_at if canary.phase in PRIMARY_CHANGING else workload.settled_at
        since = max(canary.stepped_at, ready_at or canary.stepped_at)
        if canary.phase is CanaryPhase.PROGRESSING:
            patience += sum(webhook.max_seconds for webhook in canary.team_webhooks if webhook.type in _CHECKS)
    else:
        return None
    return since if since is not None and (now - since).total_seconds() > patience else None


def awaits_release(
    canary: Canary, workload: Workload | None, stable: Workload | None, records: Sequence[CanaryRevision]
) -> bool:
    """Whether the workload has a new pod template whose release Flagger has not begun."""
    if workload is None or stable is None or canary.deleting or canary.phase not in _BETWEEN_RELEASES:
        return False
    deployed_at = workload.template_changed_at
    idle_since = canary.analysis_started_at
    if deployed_at is None or idle_since is None or deployed_at < idle_since:
        return False
    if not controller_of(canary).traits.polls_gates or is_back_at_stable(canary, records):
        return False
    # A change of any field moves ``deployed_at``, so the template itself must differ too.
    last = newest(record for record in records if record.attempt)
    if canary.phase is CanaryPhase.FAILED:
        # The status then follows each template, also one that gets no release.
        return last is not None and last.template_hash not in {"", workload.template_hash}
    if last is not None and last.template_hash and last.revision == canary.revision:
        return last.template_hash != workload.template_hash
    return not workload.has_images_of(stable)


def _describe_missing_pods(workload: Workload | None) -> str:
    return workload.pending_rollout if workload is not None and workload.expects_pods else ""
