"""Summarizes a rollback with the cached state of its canary, for notices and for the dashboard."""

from daemon.cluster.policy.revert_targets import find_last_good
from daemon.cluster.store import Store
from daemon.model.notice import NoticeSummary
from daemon.model.rollback import Rollback
from daemon.oncall.accounts.rollbacks import CanaryFacts
from daemon.oncall.notices.policy.rollback_summary import SummaryOptions, build_summary
from daemon.rollback.policy import messages
from daemon.rollback.reconcile_state import ReconcileState
from daemon.rollback.snapshot import SnapshotBuilder


def read_summary(record: Rollback, store: Store, snapshots: SnapshotBuilder, options: SummaryOptions) -> NoticeSummary:
    canary = store.canary(record.canary)
    facts = CanaryFacts()
    if canary is not None:
        facts = CanaryFacts(
            snapshots.weight(canary),
            store.revisions(canary.ref),
            store.stable_version(canary),
            workload=store.workload(canary),
            stable=store.stable_workload(canary),
            rollbacks=store.records(canary.ref),
            unread_paths=store.unread_paths(canary),
            revert_target=messages.name_target(canary, find_last_good(canary, store.revisions(canary.ref))),
        )

    # With an empty state, because building a snapshot changes the state.
    snapshot = snapshots.build(record.canary, ReconcileState(record.canary))
    zero_commands = messages.zero_commands(snapshot)
    return build_summary(
        record,
        canary,
        zero_commands=zero_commands,
        revert_command=snapshot.promotion.revert_command,
        options=options,
        facts=facts,
    )
