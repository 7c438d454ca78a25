"""What every leader task needs of the cluster.

There is one context for each priority: one for the tasks that change traffic, and one for the background. The tasks of
a context take turns at each record. Never share an updater between them, or a hold could wait for the lock of a notice.
"""

import dataclasses

from daemon.cluster.record_updater import RecordUpdater, RevisionUpdater
from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.rollback.live_reader import LiveReader
from daemon.rollback.reconcile_state import ReconcileStates
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.util import system


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class TaskContext:
    store: Store
    states: ReconcileStates
    snapshots: SnapshotBuilder
    clock: system.Clock
    dry_run: bool
    live: LiveReader
    rollback_updater: RecordUpdater
    revision_updater: RevisionUpdater
    rollback_client: protocols.RollbackClient
    revision_client: protocols.RevisionClient
    routes: protocols.RouteClient
    canaries: protocols.CanaryClient
    workloads: protocols.WorkloadClient
    fallback_client: protocols.FallbackClient


class Task:
    """The base of a ``LeaderTask``. Its own arguments are only those that other tasks do not have."""

    def __init__(self, context: TaskContext) -> None:
        self._store = context.store
        self._states = context.states
        self._snapshots = context.snapshots
        self._clock = context.clock
        self._dry_run = context.dry_run
        self._live = context.live
        self._rollback_updater = context.rollback_updater
        self._revision_updater = context.revision_updater
        self._rollback_client = context.rollback_client
        self._revision_client = context.revision_client
        self._routes = context.routes
        self._canaries = context.canaries
        self._workloads = context.workloads
        self._fallback_client = context.fallback_client
