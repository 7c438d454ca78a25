"""The interfaces to other systems that several packages use. Each package has its own in a module of this name.

Tasks reach other systems only through protocols, so that tests can run them with simulated systems.
"""

import datetime
from collections.abc import Mapping, Sequence
from typing import Protocol

from daemon.model.alert import Alert, AlertGroup, AlertSource, MalformedAlert
from daemon.model.canary import AlertPause, Approval, Canary, CanaryRef, ResolvedAlert, Workload
from daemon.model.decision import Decision, Reason, RollbackRequest
from daemon.model.freeze import Freeze, Passage, Share
from daemon.model.gate import CheckResult, CheckStatus, CheckTarget, FlaggerWebhook, RejectedWebhook
from daemon.model.gitops import WeightDrift
from daemon.model.loans import Loan
from daemon.model.measurements import (
    RequestFinding,
)
from daemon.model.notice import Button
from daemon.model.release_memory import ReleaseMemory
from daemon.model.revision import CanaryRevision, MissedAlert, NewRevision
from daemon.model.rollback import NewRollback, Rollback, StatusPatch
from daemon.model.rollback_status import PausedAutoscaler
from daemon.model.rollout_steps import Enforcement
from daemon.model.route import CanaryBackends, Route, RoutePatch, RouteRef, RouteStatus
from daemon.model.steps import StepResult
from daemon.util.errors import ExternalError


class CacheStatus(Protocol):
    """Whether the cached objects are complete and up to date."""

    @property
    def has_synced(self) -> bool:
        """Every kind was listed once, or is not installed."""
        ...

    def is_kind_current(self, kind: str, namespace: str) -> bool: ...

    def are_all_kinds_current(self, *namespaces: str) -> bool:
        """Whether all kinds are up to date, and these namespaces can be read."""
        ...

    def describe_problem(self) -> str:
        """One line about the first kind that is missing or out of date. Empty if there is none."""
        ...


class LeaderStatus(Protocol):
    """Whether this replica is the leader."""

    @property
    def is_leading(self) -> bool: ...


class RouteClient(Protocol):
    """Reads and writes route objects."""

    async def write(self, patch: RoutePatch, backends: CanaryBackends) -> Route:
        """Applies one patch, once, for the canary with these backends.

        Raises Conflict if the object has changed since the patch was planned, and Rejected if the patch would change
        requests that are not this canary's.
        """
        ...

    async def read(self, ref: RouteRef) -> Route | None:
        """The current object from the API server. None if it does not exist."""
        ...

    async def release_fields(self, ref: RouteRef) -> Route:
        """Gives up the daemon's ownership of fields. No value changes."""
        ...


class CanaryClient(Protocol):
    """Writes annotations and settings of canary objects."""

    async def annotate(self, canary: Canary, annotations: Mapping[str, str | None]) -> Canary:
        """Writes annotations of the canary's object. The value None removes one. Raises Conflict if the object has
        changed."""
        ...

    async def restrain(self, canary: Canary, enforcement: Enforcement) -> Canary:
        """Makes the controller keep to the traffic limit."""
        ...

    async def add_alert_pause(self, canary: CanaryRef, pause: AlertPause) -> Canary: ...

    async def remove_alert_pauses(self, canary: CanaryRef, fingerprints: Sequence[str]) -> Canary: ...

    async def resolve_alert(self, canary: CanaryRef, resolved: ResolvedAlert, pauses: Sequence[str]) -> Canary:
        """Stores the end of an alert, and removes the pauses with these fingerprints by the same write."""
        ...

    async def forget_resolved_alerts(self, canary: CanaryRef, fingerprints: Sequence[str]) -> Canary: ...

    async def borrow(self, canary: Canary, loan: Loan) -> Canary: ...

    async def give_back(self, canary: Canary, *borrowed: Loan) -> Canary:
        """Restores these borrowed fields. It also finishes a hand-over that was interrupted."""
        ...

    async def abort(self, canary: CanaryRef) -> Canary:
        """Requests that the controller aborts the revision. Idempotent."""
        ...

    async def mark_approval_used(
        self, canary: CanaryRef, approval: Approval, analysis_started_at: datetime.datetime
    ) -> Canary:
        """Records that the promotion of this analysis has used the approval.

        Raises Conflict if the object no longer has this approval.
        """
        ...

    async def remove_advance_request(self, canary: Canary) -> Canary:
        """Removes an ``advance-to`` annotation. Raises Conflict if the object has changed."""
        ...

    async def request_weight(
        self, canary: CanaryRef, revision: str, weight: float, by: str, rules: Sequence[tuple[str, float]]
    ) -> Canary:
        """Writes ``advance-to`` for this revision, and with ``rules`` only for these."""
        ...

    async def bind_advance_request(self, canary: Canary) -> Canary:
        """Records the current revision for an ``advance-to`` annotation. Raises Conflict if the object has changed."""
        ...


class FallbackClient(Protocol):
    """Stops a canary whose route cannot be written.

    ``canary`` is the canary for which the daemon writes. Each method raises Rejected if another canary owns the object.
    """

    async def redirect_service(self, canary: CanaryRef, namespace: str, service: str, stable: str) -> None:
        """Copies the selector of the Service ``stable`` to ``service``. Idempotent.

        Raises Rejected if the Services have different ports.
        """
        ...

    async def restore_service(self, canary: CanaryRef, namespace: str, service: str) -> None:
        """Restores the Service's own selector if Pullback has changed it. Idempotent."""
        ...

    async def scale_down(self, canary: CanaryRef, workload: Workload) -> None:
        """Scales the workload to 0. Raises Conflict if it has changed since it was observed."""
        ...


class FreezeClient(Protocol):
    async def read(self, namespace: str) -> Freeze:
        """Reads the ``Freeze`` of a namespace. Raises NotFound if the namespace has none."""
        ...

    async def record(self, freeze: Freeze, passages: Mapping[str, Passage], shares: Mapping[str, Share]) -> Freeze:
        """Stores these entries, by the name of the canary. Raises Conflict if the object has changed."""
        ...


class RevisionClient(Protocol):
    """Reads and writes ``CanaryRevision`` objects."""

    async def create(self, record: NewRevision) -> CanaryRevision:
        """Creates the object, or returns the existing one of that name."""
        ...

    async def update_status(self, before: CanaryRevision, after: CanaryRevision) -> CanaryRevision:
        """Writes the differences. Raises Conflict if the object is no longer ``before``."""
        ...

    async def read(self, namespace: str, name: str) -> CanaryRevision | None:
        """The current object from the API server, not from the cache. None if it does not exist."""
        ...

    async def remove_owner(self, record: CanaryRevision) -> None:
        """Removes the owner reference of a record, so that the record outlasts the canary's object."""
        ...

    async def delete(self, record: CanaryRevision) -> None:
        """Deletes a record. Raises Conflict if the object has changed since it was read."""
        ...


class WorkloadClient(Protocol):
    """Scales workloads and pauses their autoscalers.

    ``canary`` is the canary for which the daemon writes. Each write raises Rejected if the object is not that canary's.
    """

    async def scale(self, canary: CanaryRef, workload: Workload, replicas: int) -> None:
        """Sets the replicas of the workload. Raises Conflict if it has changed since it was observed."""
        ...

    async def empty_replica_set(self, canary: CanaryRef, pods: Workload) -> None:
        """Scales the ReplicaSet ``pods`` to 0. Raises Conflict if it has changed since it was observed."""
        ...

    async def list_autoscalers(self, workload: Workload) -> tuple[PausedAutoscaler, ...]:
        """The active autoscalers of the workload, each with the value to restore after a pause."""
        ...

    async def pause_autoscaler(self, canary: CanaryRef, autoscaler: PausedAutoscaler) -> None:
        """Keeps an autoscaler from scaling the workload up. Idempotent. A missing autoscaler is not an error."""
        ...

    async def restore_autoscaler(self, canary: CanaryRef, autoscaler: PausedAutoscaler) -> None:
        """Ends the pause of an autoscaler. Idempotent. A missing autoscaler is not an error."""
        ...

    async def list_paused_autoscalers(self, workload: Workload) -> tuple[PausedAutoscaler, ...]:
        """The workload's autoscalers with an annotation of Pullback, even if their ``Rollback`` no longer exists."""
        ...


class AlertQuery(Protocol):
    """Reads alerts from Alertmanager."""

    async def read_firing_alerts(self) -> AlertGroup:
        """All firing alerts that are neither silenced nor inhibited."""
        ...


class RollbackClient(Protocol):
    """Reads and writes ``Rollback`` objects."""

    async def create(self, record: NewRollback) -> Rollback:
        """Creates the object, or returns the existing one of that name."""
        ...

    async def update_status(self, namespace: str, name: str, patch: StatusPatch, *, resource_version: str) -> Rollback:
        """Writes the patch into the status. Raises Conflict if the object no longer has this resource version."""
        ...

    async def read(self, namespace: str, name: str) -> Rollback | None:
        """The current object from the API server, not from the cache. None if it does not exist."""
        ...

    async def delete(self, record: Rollback) -> None:
        """Deletes a record. Raises Conflict if the object has changed since it was read."""
        ...


class Observer:
    """Receives internal events, for metrics, logs and the revision timeline.

    The daemon does not wait for observers, and their errors do not affect it.
    """

    def alert_evaluated(
        self, source: AlertSource, decision: Decision, canary: CanaryRef | None, alert: Alert
    ) -> None: ...

    def alert_missed(self, missed: MissedAlert) -> None:
        """An alert that would roll back matches no single canary, while some are active."""

    def alert_malformed(self, alert: MalformedAlert) -> None: ...

    def alert_failed(self, fingerprint: str, error: BaseException) -> None:
        """The evaluation of an alert has failed with an unexpected error. The sender retries."""

    def group_truncated(self, count: int, group_key: str) -> None: ...

    def rollback_decided(self, canary: CanaryRef, request: RollbackRequest, decision: Decision) -> None: ...

    def step_done(self, canary: CanaryRef, result: StepResult) -> None: ...

    def phase_changed(self, before: Rollback | None, after: Rollback) -> None: ...

    def drift_corrected(
        self, canary: CanaryRef, route: RouteStatus, by: WeightDrift | None = None, times: int = 1
    ) -> None:
        """A raised weight was set back to zero. ``by`` is set if a GitOps controller raised it. ``times`` is the number
        of corrections in this rollback."""

    def escalated(self, canary: CanaryRef, reason: Reason, detail: str, manual_commands: Sequence[str]) -> None:
        """A person must act. ``manual_commands`` do what Pullback could not do."""

    def gate_answered(self, webhook: FlaggerWebhook, decision: Decision, *, opened: bool) -> None: ...

    def check_finished(self, gate: str, target: CheckTarget, status: CheckStatus) -> None: ...

    def request_answered(self, route: str, method: str, status: int, seconds: float) -> None: ...

    def request_refused(self, route: str, reason: str) -> None:
        """The HTTP server has refused a request. ``reason`` contains no credentials."""

    def webhook_rejected(self, webhook: RejectedWebhook) -> None: ...

    def button_clicked(self, canary: CanaryRef, revision: str, button: Button, person: str, result: str) -> None:
        """A person has clicked a button of a notice about this revision. ``result`` is one line."""

    def notice_sent(self, canary: CanaryRef, channel: str, key: str, error: ExternalError | None) -> None:
        """A channel has accepted a notice, or failed with ``error``."""

    def task_failed(self, canary: CanaryRef, leader_task: str, error: ExternalError) -> None:
        """A leader task has failed and is retried. Other tasks continue."""

    def hold_changed(self, canary: CanaryRef, detail: str) -> None:
        """A hold has begun or ended, or has set the weight back."""

    def webhooks_restored(self, canary: CanaryRef) -> None:
        """A deployment had removed Pullback's webhooks from a ``Canary``."""

    def requests_compared(self, canary: CanaryRef, result: CheckResult) -> None:
        """The leader reports the comparison of a canary's requests with those of stable, at an interval."""

    def rollback_judged(self, canary: CanaryRef, template: str, memory: ReleaseMemory) -> None:
        """The leader reports what the requests show since the release of this pod template was stopped."""

    def canary_found_worse(self, canary: CanaryRef, finding: RequestFinding) -> None:
        """The requests of a canary fail, or take long, more often than those of stable."""

    def record_deleted(self, canary: CanaryRef, name: str) -> None:
        """An old record was deleted."""

    def alerts_polled(self, count: int, error: ExternalError | None) -> None:
        """Alertmanager has returned ``count`` firing alerts, or failed with ``error``."""

    def leadership_changed(self, event: str, detail: str, *, leading: bool) -> None: ...

    def reconcile_failed(self, canary: CanaryRef, error: BaseException) -> None:
        """A pass has failed with an unexpected error and is retried."""
