"""Finds in the cache why a controller takes no step, although neither Pullback nor the new pods keep it waiting.

- Flagger takes one step in each interval, and its status gives no reason if it does not.
- Flagger stands still after two intervals without a step, and at least a minute.
- The obstacle is then stable's pods, else a webhook of the team, else unknown.
- A Rollout states its reason, or passes its progress deadline. It stands still only after an inconclusive analysis or
  experiment.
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
"""How many of its intervals Flagger may take for a step."""
_MIN_SECONDS = 60.0
"""The least time that Flagger gets for a step. The answer of a gate can take this long to reach the record."""
_BETWEEN_RELEASES = frozenset({CanaryPhase.INITIALIZED, CanaryPhase.SUCCEEDED, CanaryPhase.FAILED})
"""The phases in which Flagger waits for a new pod template."""
_GATES = {
    CanaryPhase.WAITING: WebhookType.CONFIRM_ROLLOUT,
    CanaryPhase.PROGRESSING: WebhookType.CONFIRM_TRAFFIC_INCREASE,
    CanaryPhase.WAITING_PROMOTION: WebhookType.CONFIRM_PROMOTION,
}
"""The webhook that Flagger asks in each phase. It waits without end for these, and counts no failure."""
_CHECKS = frozenset({WebhookType.PRE_ROLLOUT, WebhookType.ROLLOUT})
"""The webhooks with which a team tests the canary. Their time adds to that of a step."""
_INCONCLUSIVE = frozenset({"InconclusiveAnalysisRun", "InconclusiveExperiment"})
"""The reasons with which a Rollout pauses after an analysis or an experiment that has no clear result."""


class Obstacle(enum.Enum):
    """What keeps a controller from its next step."""

    STABLE_NOT_READY = enum.auto()
    TEAM_GATE = enum.auto()
    """A webhook of the Canary that does not call Pullback, such as a manual approval."""
    INCONCLUSIVE = enum.auto()
    UNKNOWN = enum.auto()


class Standstill(NamedTuple):
    """Why a release stands still, and since when."""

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
    """Returns why the release stands still, or None if it does not, or if something else explains the wait.

    ``workloads`` are the Deployments of the canary's namespace.
    """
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
    if _awaits_new_pods(new_pods, record) or _awaits_pullback(canary, record, records, now):
        return None

    missing_stable_pods = _describe_missing_pods(stable)
    if missing_stable_pods and not canary.skips_analysis:
        return Standstill(Obstacle.STABLE_NOT_READY, since, missing_stable_pods)

    gate = _GATES.get(canary.phase)
    if team_gates := [webhook.name for webhook in canary.team_webhooks if webhook.type == gate]:
        return Standstill(Obstacle.TEAM_GATE, since, " or ".join(team_gates))

    is_silent = webhook_silence.find_silence(canary, workloads, records, now) is not None
    if is_silent or _was_held(canary, record, now):
        return None
    return Standstill(Obstacle.UNKNOWN, since)


def _awaits_new_pods(workload: Workload | None, record: CanaryRevision | None) -> bool:
    """Whether the workload that gets the new version lacks pods, or the record says why they are not ready."""
    return bool(_describe_missing_pods(workload)) or (record is not None and record.pod_start is not None)


def _awaits_pullback(
    canary: Canary, record: CanaryRevision | None, records: Sequence[CanaryRevision], now: datetime.datetime
) -> bool:
    """Whether Pullback has closed the gate of this phase, and Flagger still asks."""
    gate = _GATES.get(canary.phase)
    if record is None or gate is None:
        return False
    answer = record.gate(gate)
    return answer is not None and not answer.opened and webhook_silence.is_called(canary, records, now)


def _was_held(canary: Canary, record: CanaryRevision | None, now: datetime.datetime) -> bool:
    """Whether Pullback has let the release go so recently that Flagger's next step is not due yet."""
    if record is None:
        return False
    openings = (answer.at for answer in record.gates if answer.opened)
    ends = (entry.latest_at for entry in record.timeline if entry.key == "end of hold")
    return any((now - at).total_seconds() <= _read_patience(canary) for at in (*openings, *ends))


def _read_patience(canary: Canary) -> float:
    """Returns the seconds that Flagger gets for a step: 120 with an interval of 1m, and 60 with one of 10s."""
    return max(_MIN_SECONDS, _INTERVALS * webhook_silence.read_interval(canary))


def find_start(
    canary: Canary, workloads: Mapping[str, Workload], records: Sequence[CanaryRevision], now: datetime.datetime
) -> datetime.datetime | None:
    """Returns since when the release stands still, for whatever reason, or None while the controller is on time.

    For example, Flagger has an interval of 1m, and a test of the team can take 30 seconds. The last step was at
    12:00:00, and the new pods were ready at 12:00:20. After 12:02:50, the release stands still since 12:00:20.
    """
    if not controller_of(canary).traits.polls_gates:
        return _find_inconclusive_pause(canary)

    workload = workloads.get(canary.workload)
    stable = workloads.get(canary.stable_workload)
    if workload is None or stable is None:
        return None

    patience = _read_patience(canary)
    if awaits_release(canary, workload, stable, records):
        since = workload.template_changed_at
    else:
        since = _find_start_of_step(canary, workload, stable)
        patience += _read_test_seconds(canary)
    is_overdue = since is not None and (now - since).total_seconds() > patience
    return since if is_overdue else None


def _find_inconclusive_pause(canary: Canary) -> datetime.datetime | None:
    """Returns when an inconclusive result has first paused a Rollout, or None if it has no such pause."""
    if canary.progress is None or not canary.is_under_analysis:
        return None
    pauses = (pause for pause in canary.progress.other_pauses if pause.get("reason") in _INCONCLUSIVE)
    starts = (formats.parse_time(pause.get("startTime")) for pause in pauses)
    return min(filter(None, starts), default=None)


def _find_start_of_step(canary: Canary, workload: Workload, stable: Workload) -> datetime.datetime | None:
    """Returns when the time for Flagger's next step began, or None without a release or its times.

    That time begins with the last step, or when the new pods are ready if that is later.
    """
    if not (canary.is_releasing and canary.stepped_at and workload.settled_at):
        return None
    ready_at = stable.settled_at if canary.phase in PRIMARY_CHANGING else workload.settled_at
    return max(canary.stepped_at, ready_at or canary.stepped_at)


def _read_test_seconds(canary: Canary) -> float:
    """Returns how long the tests of the team can delay the next step. Each can use all of its timeout."""
    if canary.phase is not CanaryPhase.PROGRESSING:
        return 0.0
    return sum(webhook.max_seconds for webhook in canary.team_webhooks if webhook.type in _CHECKS)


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
    return _has_new_template(canary, workload, stable, records)


def _has_new_template(canary: Canary, workload: Workload, stable: Workload, records: Sequence[CanaryRevision]) -> bool:
    """Whether the pod template differs from that of the last release. If no record shows that, the images decide."""
    last = newest(record for record in records if record.attempt)
    if canary.phase is CanaryPhase.FAILED:
        # The status then follows each template, also one that gets no release.
        return last is not None and last.template_hash not in {"", workload.template_hash}
    if last is not None and last.template_hash and last.revision == canary.revision:
        return last.template_hash != workload.template_hash
    return not workload.has_images_of(stable)


def _describe_missing_pods(workload: Workload | None) -> str:
    return workload.pending_rollout if workload is not None and workload.expects_pods else ""
