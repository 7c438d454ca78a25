"""Finds the notices about what users get after a rollback: one page while harm lasts, and the recovery. Pure."""

import datetime
from collections.abc import Iterator, Sequence

from daemon.cluster.policy import bake_failures, rollback_bake
from daemon.model.canary import Canary
from daemon.model.notice import RollbackState
from daemon.model.release_memory import OutagePhase
from daemon.model.revision import CanaryRevision, newest
from daemon.oncall.accounts import canary_pods, outages, remaining_harm
from daemon.oncall.notices.policy import alarms, due, incidents
from daemon.oncall.notices.policy.due import DueNotice, ReleaseFacts

KEY = "after-rollback"
"""The key of the page about harm after a rollback. It has no attempt, because a retry opens no second incident."""
EARLIER_KEYS = "left-content-", "staying-pods-"
"""The keys of the pages that the page with ``KEY`` replaces. Their incidents can be open during an upgrade."""
_RETURN_SECONDS = 5.0
"""How long the harm must last before its page. The failure of a release can arrive before its canary's scale-down."""


def find_harm(facts: ReleaseFacts) -> Iterator[DueNotice]:
    harm = rollback_bake.find_harm(facts.revisions, facts.canary.revision, facts.now)
    if harm is None or _has_other_incident(facts):
        return
    stopped = _read_stopped(facts, harm.record)
    # If nothing will remove the pods in an outage that has begun with them, only a person can end it.
    own = outages.read_outage(harm.record)
    has_staying_pods = own and own.outlasts_rollback and canary_pods.explain_staying(facts.canary, stopped.remains)
    if harm.is_lasting or has_staying_pods:
        account = remaining_harm.describe(harm.outage, facts.canary, stopped)
        yield DueNotice(harm.record, due.page(facts, harm.record, KEY, account), _RETURN_SECONDS)


def lasts(facts: ReleaseFacts, _record: CanaryRevision) -> bool:
    return has_harm(facts.canary, facts.revisions, facts.now)


def has_harm(canary: Canary, revisions: Sequence[CanaryRevision], now: datetime.datetime) -> bool:
    """Whether users are still harmed after a rollback, or by the configuration that it has left."""
    return bool(rollback_bake.find_harm(revisions, canary.revision, now) or canary.configuration.left_harm)


def is_stable_paged(facts: ReleaseFacts) -> bool:
    """Whether an incident about the requests of stable is open, after a promotion or after a rollback."""
    is_lasting = rollback_bake.has_lasting_harm(facts.revisions, facts.canary.revision, facts.now)
    return is_lasting or _has_other_incident(facts)


def _has_other_incident(facts: ReleaseFacts) -> bool:
    """Whether people have been paged for stable already: after its promotion, or because it has no ready pod."""
    is_paged = any(incidents.is_paged(facts, record, "outage-", *EARLIER_KEYS) for record in facts.recent)
    return is_paged or bake_failures.find_open(facts.rollbacks, facts.revisions, facts.now) is not None


def _read_stopped(facts: ReleaseFacts, record: CanaryRevision) -> remaining_harm.StoppedRelease:
    canary = facts.canary
    workloads = facts.destinations(facts.canary).workloads
    cleanups = {rollback.revision: rollback.cleanup for rollback in facts.rollbacks}
    remains = canary_pods.Remains(due.read_workload(canary, workloads), cleanups.get(record.revision))
    is_stopped = alarms.is_rolled_back(record.revision, facts.rollbacks) or not canary.is_releasing
    return remaining_harm.StoppedRelease(
        record,
        facts.revisions,
        remains,
        stable=due.read_stable(canary, workloads),
        is_last=is_stopped and record is newest(facts.recent),
    )


def find_recoveries(facts: ReleaseFacts) -> Iterator[DueNotice]:
    """Finds the notices that say that the service has recovered after a rollback.

    After a rollback for harm to both versions, people need to know that it has helped. A page has its own end.
    """
    for record in facts.recent:
        outage = outages.read_outage(record)
        if outage is None or outage.phase is not OutagePhase.RECOVERED or facts.now - outage.changed_at > due.MAX_AGE:
            continue
        if KEY not in facts.delivery(record).finished_keys:
            account = outages.describe_recovery(
                outage, facts.canary, can_retry=record.revision == facts.canary.revision
            )
            yield DueNotice(record, due.warn(facts, record, "recovered", account, state=RollbackState.COMPLETED))
