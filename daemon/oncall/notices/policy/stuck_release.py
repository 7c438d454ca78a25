"""Decides when the chat hears of a release that does not move, and of the end of that."""

from collections.abc import Iterator, Mapping, Sequence

from daemon.cluster.policy.new_pods import find_new_pods
from daemon.cluster.policy.standstill import Obstacle, find_standstill
from daemon.model.account import Account
from daemon.model.canary import Canary, Workload
from daemon.model.revision import CanaryRevision, RevisionPhase, newest
from daemon.model.rollback import Rollback
from daemon.oncall.accounts import pod_starts, standstills
from daemon.oncall.notices.policy import alarms, due

_FAULT_SECONDS = 120.0
_DEFAULT_DEADLINE_SECONDS = 600.0


def find_standstills(facts: due.ReleaseFacts) -> Iterator[due.DueNotice]:
    """Finds the notice about a controller that takes no step, or that rejects its object.

    A release that has not begun has no record, so the record of the last release keeps the delivery.
    """
    canary = facts.canary
    record = newest(facts.recent)
    if record is None:
        return
    if account := standstills.describe_invalid_spec(canary):
        yield due.DueNotice(record, due.warn(facts, record, "invalid-spec", account), _FAULT_SECONDS)
        return

    workloads = facts.destinations(canary).workloads
    standstill = find_standstill(canary, workloads, records=facts.revisions, rollbacks=facts.rollbacks, now=facts.now)
    if standstill is None or standstill.obstacle is Obstacle.TEAM_GATE:
        return  # a manual approval is no fault, and Flagger announces it itself
    if standstill.obstacle is Obstacle.UNKNOWN and canary.is_under_analysis and facts.limit(canary).obstacles:
        return

    patience = _FAULT_SECONDS
    if standstill.obstacle is Obstacle.STABLE_NOT_READY:
        # After a restart or a change of their number, stable pods can be starting slowly.
        patience = max(patience, canary.progress_deadline or _DEFAULT_DEADLINE_SECONDS)
    account = standstills.describe(standstill, canary, workloads.get(canary.stable_workload))
    yield due.DueNotice(record, due.warn(facts, record, "standstill", account), patience)


def is_due(record: CanaryRevision, canary: Canary, rollbacks: Sequence[Rollback]) -> bool:
    """Whether the notice about a stuck release is due.

    A fault has two minutes to pass, and a slow start has time until the controller's deadline.
    """
    start = record.pod_start
    has_lasting_fault = start is not None and start.is_fault and start.is_lasting
    is_overdue = canary.is_past_deadline and record.revision == canary.revision
    return (has_lasting_fault or is_overdue) and not record.is_ended and not _has_failed(record, canary, rollbacks)


def describe(record: CanaryRevision, canary: Canary, workloads: Mapping[str, Workload]) -> Account | None:
    """The account of a stuck release. None if a deployment has replaced the revision.

    ``workloads`` are the Deployments of its namespace.
    """
    workload = due.read_workload(canary, workloads)
    pods = find_new_pods(canary, workload, workloads.get(canary.stable_workload), (record,))
    return pod_starts.describe_stuck(pods, record, canary)


def describe_end(record: CanaryRevision, canary: Canary, rollbacks: Sequence[Rollback]) -> Account | None:
    """The account of the end of a stuck release. None while it is stuck, and after a failure, which has its own
    notices."""
    if _has_failed(record, canary, rollbacks):
        return None
    if record.phase is RevisionPhase.PROMOTED:
        return pod_starts.describe_end(record, is_replaced=False)
    if record.is_ended or record.revision not in {"", canary.revision}:
        return pod_starts.describe_end(record, is_replaced=True)
    is_stuck = record.pod_start is not None or canary.is_past_deadline
    return None if is_stuck else pod_starts.describe_end(record, is_replaced=False)


def _has_failed(record: CanaryRevision, canary: Canary, rollbacks: Sequence[Rollback]) -> bool:
    is_stopped = record.revision == canary.revision and canary.is_given_up
    return is_stopped or alarms.is_rolled_back(record.revision, rollbacks) or record.phase is RevisionPhase.FAILED
