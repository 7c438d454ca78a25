"""Everything that the status of one canary follows from."""

import dataclasses
import datetime
import functools
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from daemon.cluster.policy.revisions import is_back_at_stable, is_template_replaced
from daemon.cluster.policy.rollback_bake import Harm
from daemon.cluster.policy.standstill import Standstill
from daemon.model.account import Account
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryPhase, Workload
from daemon.model.decision import Decision, GateAnswer
from daemon.model.limit import TrafficLimit
from daemon.model.protection import ProtectionState
from daemon.model.revision import CanaryRevision, CheckRecord, EntryKind
from daemon.model.rollback import Rollback
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.model.webhook_silence import WebhookSilence
from daemon.oncall.accounts import ends, rollbacks
from daemon.oncall.status.policy.canary_health import HealthState

_NO_VERDICT = CanaryVerdict(VerdictState.UNKNOWN)


class HeldFix(NamedTuple):
    """A fix that the ``rollback`` of an earlier revision keeps at 0%. ``missing`` says what its new pods lack."""

    rollback: Rollback
    missing: str


@dataclasses.dataclass(frozen=True)
class StatusFacts:
    canary: Canary
    limit: TrafficLimit
    weight: float | None = None
    """The canary's weight. None if it is unknown, and for a canary with neither a release nor a rollback."""
    revisions: Sequence[CanaryRevision] = ()
    record: CanaryRevision | None = None
    """The record of the canary's revision."""
    detection: CheckRecord | None = None
    """The recorded verdict on the canary's revision."""
    rollback: Rollback | None = None
    """The newest rollback of the canary's revision."""
    rollbacks: Sequence[Rollback] = ()
    """The rollbacks of all revisions."""
    held_fix: HeldFix | None = None
    workload: Workload | None = None
    stable: Workload | None = None
    gate: GateAnswer | None = None
    """The answer to the next question of the controller."""
    pages: Mapping[str, Sequence[Account]] = frozendict()
    """The incidents that a new pager would get now, by the name of their finder."""
    pages_of_neighbors: Sequence[Account] = ()
    """The incidents of other releases that name this service as the one that fails."""
    empty_routes: Sequence[str] = ()
    is_switched_off: bool = False
    """Whether stable is scaled to 0 between releases."""
    silence: WebhookSilence | None = None
    standstill: Standstill | None = None
    bake_ends_at: datetime.datetime | None = None
    protection: ProtectionState | None = None
    is_for_pipeline: bool = False
    """Whether the reader is a pipeline.

    It relies on the protection even if nobody has asked for it, and acts on the state of the release.
    """
    answered_page: Rollback | None = None
    """The page about the version that a running revert replaces."""
    open_page: Rollback | None = None
    """The page about a version that no promotion has replaced in all stable pods."""
    harm_after_rollback: Harm | None = dataclasses.field(default=None, kw_only=True)
    """The harm that users still suffer after a rollback, also before it has lasted long enough for a page."""
    unread_paths: str = dataclasses.field(default="", kw_only=True)
    """The paths to the canary that Pullback can neither read nor write."""
    has_ending_pods: bool = dataclasses.field(default=False, kw_only=True)
    """Whether the last pods that stable has replaced can still answer requests."""
    workload_version: str = dataclasses.field(default="", kw_only=True)
    is_daemon_stopped: bool = dataclasses.field(default=False, kw_only=True)

    @property
    def has_pending_version(self) -> bool:
        """Whether the workload has a new version that the controller has not noticed."""
        workload = self.workload
        stable = self.stable
        is_stable = workload is not None and stable is not None and workload.has_version_of(stable)
        return is_template_replaced(self.record, workload) and not is_stable

    @property
    def reverted_workload(self) -> Workload | None:
        """The workload that a revert writes."""
        return self.workload if self.canary.has_controller else self.stable

    @functools.cached_property
    def is_withdrawn(self) -> bool:
        """Whether the workload has the stable version again, so that the last release no longer matters."""
        return is_back_at_stable(self.canary, self.revisions) and (self.rollback is None or self.rollback.is_finished)

    @functools.cached_property
    def recovery(self) -> Account | None:
        """The account of the recovery, if ``rollback`` is a page after the promotion and its cause has passed."""
        if self.rollback is None or self.record is None:
            return None
        return ends.describe_recovery(self.rollback, self.record, self.canary)

    @functools.cached_property
    def effective_rollback(self) -> Rollback | None:
        """The newest rollback of the revision, if it explains what users get."""
        if self.rollback is None or self.is_withdrawn or self.recovery is not None:
            return None
        return self.rollback if rollbacks.is_in_effect(self.rollback, self.canary, self.weight) else None

    @property
    def is_rolled_back(self) -> bool:
        return self.effective_rollback is not None

    @functools.cached_property
    def has_failed(self) -> bool:
        """Whether Pullback or the controller has ended the release. What has held it before no longer matters."""
        return self.is_rolled_back or (self.canary.phase is CanaryPhase.FAILED and not self.is_withdrawn)

    @property
    def is_given_up(self) -> bool:
        """Whether the release has ended without a promotion."""
        return self.has_failed or self.is_withdrawn

    @functools.cached_property
    def is_running(self) -> bool:
        """Whether a revision is under analysis, and can still be promoted."""
        return self.canary.is_under_analysis and not self.is_given_up

    @functools.cached_property
    def is_promoting(self) -> bool:
        return self.canary.phase in PRIMARY_CHANGING and not self.is_given_up

    @property
    def is_under_way(self) -> bool:
        return self.is_running or self.is_promoting

    @property
    def last_verdict(self) -> CanaryVerdict:
        """The last recorded verdict on the revision, also after the end of the release."""
        return self.detection.verdict if self.detection is not None else _NO_VERDICT

    @functools.cached_property
    def verdict(self) -> CanaryVerdict:
        """The verdict on the release that is under way. An empty one after the end of the release."""
        return self.last_verdict if self.is_under_way else _NO_VERDICT

    @property
    def refusal(self) -> Decision | None:
        """Why the next gate is closed. None if it is open, or if there is none."""
        return self.gate.decision if self.gate is not None and not self.gate.opened else None

    @property
    def usual_state(self) -> HealthState:
        """The state that the canary has if no cause gives it another."""
        return HealthState.PROGRESSING if self.is_under_way else HealthState.IDLE

    def find_entry_time(self, kind: EntryKind, prefixes: Collection[str]) -> datetime.datetime | None:
        """The time of the last timeline entry whose key has one of the ``prefixes``, of which there can be many."""
        wanted = set(prefixes)
        lengths = set(map(len, prefixes))
        entries = (entry for record in self.revisions for entry in record.timeline if entry.kind is kind)
        times = (entry.at for entry in entries if any(entry.key[:length] in wanted for length in lengths))
        return max(times, default=None)
