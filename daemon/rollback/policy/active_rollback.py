"""One rollback in the memory of a replica, from its beginning to its end.

- Only ``advance`` changes a rollback. It takes one event, and returns a new object.
- Every replica has its own object. The ``Rollback`` record in the API server is what they share.
- A route write or an abort that cannot succeed soon counts as refused, which escalates.

The states:

    REQUESTED ---> ZEROING ---> HOLDING ---> PROVED
        |             ^
        v             |
    DECLINED ---------+
"""

import dataclasses
import datetime
import enum
from dataclasses import replace
from typing import assert_never

from daemon.model.decision import CanarySnapshot, Decision, RollbackRequest, Verdict
from daemon.model.rollback import Rollback
from daemon.model.route import RouteStatus
from daemon.model.snapshot_parts import AbortFacts, WriteFacts, ZeroFacts, ZeroProof
from daemon.model.steps import (
    AbortRollout,
    RedirectService,
    RestoreRoute,
    ScaleCanaryToZero,
    SetRouteToZero,
    StepResult,
    UpdateRollback,
)
from daemon.rollback.policy import correction_rate, rollback_records
from daemon.util import errors

_WRITE_PATIENCE = datetime.timedelta(seconds=6)
"""Writes that fail for this time need a person, whatever the error is."""


class State(enum.Enum):
    """How far a rollback has come in this replica."""

    REQUESTED = enum.auto()
    """A person or a leader task has asked for the rollback. No pass has evaluated the request."""
    DECLINED = enum.auto()
    """A precondition is false. This counts when the record says so. Until then, each pass evaluates it again."""
    ZEROING = enum.auto()
    """The rollback has started, and the routes have not been at zero yet."""
    HOLDING = enum.auto()
    """The routes have been at zero. From now on, a weight above 0 is a drift."""
    PROVED = enum.auto()
    """This replica has proved that no traffic reaches the canary."""


@dataclasses.dataclass(frozen=True, slots=True)
class Corrections:
    """The writes that have set a raised weight back to zero."""

    uncounted: int = 0
    """The number of corrections that are not in the record yet."""
    last_at: datetime.datetime | None = None
    full_at: datetime.datetime | None = None
    """When the token bucket of ``correction_rate`` is full again."""
    undone: tuple[RouteStatus, ...] = ()
    """The routes as they were before the last write to zero."""


@dataclasses.dataclass(frozen=True, slots=True)
class ActiveRollback:
    """What one replica knows about one rollback."""

    request: RollbackRequest
    state: State
    is_recorded: bool = False
    """Whether the record of the rollback exists."""
    is_escalated: bool = False
    zero: ZeroFacts = dataclasses.field(default_factory=ZeroFacts)
    writes: WriteFacts = dataclasses.field(default_factory=WriteFacts)
    abort: AbortFacts = dataclasses.field(default_factory=AbortFacts)
    corrections: Corrections = Corrections()
    released_since: datetime.datetime | None = None
    """When this replica first observed that a person has released the rollback."""
    canary_missing_since: datetime.datetime | None = None
    is_adopted: bool = False
    """This replica knows the rollback only from its record."""

    @property
    def has_started(self) -> bool:
        return self.state not in {State.REQUESTED, State.DECLINED}

    @property
    def was_zero(self) -> bool:
        return self.state in {State.HOLDING, State.PROVED}


# -- what happens to a rollback


@dataclasses.dataclass(frozen=True, slots=True)
class Observed:
    """A pass has read the cluster. ``record`` is the record of this rollback."""

    cluster: CanarySnapshot
    record: Rollback | None


@dataclasses.dataclass(frozen=True, slots=True)
class Evaluated:
    """A pass has decided whether the request starts a rollback."""

    snapshot: CanarySnapshot
    decision: Decision


@dataclasses.dataclass(frozen=True, slots=True)
class Recorded:
    """The record exists under this name, or it does not."""

    name: str
    exists: bool


@dataclasses.dataclass(frozen=True, slots=True)
class RoutesWritten:
    """The API server has accepted all route writes of a plan."""


@dataclasses.dataclass(frozen=True, slots=True)
class Executed:
    """The steps of a plan have ended. ``is_correction``: the routes had been at zero before them."""

    snapshot: CanarySnapshot
    results: tuple[StepResult, ...]
    is_correction: bool


@dataclasses.dataclass(frozen=True, slots=True)
class Raised:
    """A route sends requests to the canary, and no pass has observed it yet."""


@dataclasses.dataclass(frozen=True, slots=True)
class ProofBlocked:
    """Routes at zero do not prove zero yet, for this reason."""

    reason: str


@dataclasses.dataclass(frozen=True, slots=True)
class Escalated:
    """The observer knows that a person must act."""


type Event = Observed | Evaluated | Recorded | RoutesWritten | Executed | Raised | ProofBlocked | ZeroProof | Escalated


def advance(rollback: ActiveRollback, event: Event) -> ActiveRollback:
    """The rollback after an event."""
    match event:
        case Observed(cluster, record):
            return _observe(rollback, cluster, record)
        case Evaluated(snapshot, decision):
            rollback = replace(rollback, request=rollback_records.add_route_changes(rollback.request, snapshot))
            return replace(rollback, state=State.DECLINED) if decision.verdict is Verdict.IGNORE else _start(rollback)
        case Recorded(name, exists):
            return replace(rollback, request=replace(rollback.request, record_name=name), is_recorded=exists)
        case RoutesWritten():
            # Another client can raise the weight before the next pass observes the zero.
            return _reach_zero(rollback)
        case Executed():
            return _add_results(rollback, event)
        case Raised():
            return replace(rollback, zero=replace(rollback.zero, since=None))
        case ProofBlocked(reason):
            return replace(rollback, zero=replace(rollback.zero, blocked_by=reason))
        case ZeroProof():
            state = State.PROVED if rollback.has_started else rollback.state
            return replace(rollback, state=state, zero=replace(rollback.zero, proof=event))
        case Escalated():
            return replace(rollback, is_escalated=True)
        case _:
            assert_never(event)


def _start(rollback: ActiveRollback) -> ActiveRollback:
    """Starts a rollback that is requested or declined. If the routes are at zero already, it skips ``ZEROING``."""
    if rollback.has_started:
        return rollback
    return replace(rollback, state=State.ZEROING if rollback.zero.since is None else State.HOLDING)


def _reach_zero(rollback: ActiveRollback) -> ActiveRollback:
    return replace(rollback, state=State.HOLDING) if rollback.state is State.ZEROING else rollback


# -- what a pass has read


def _observe(rollback: ActiveRollback, cluster: CanarySnapshot, record: Rollback | None) -> ActiveRollback:
    """The rollback after a pass has read the cluster and the record."""
    rollback = _update_periods(rollback, cluster)
    rollback = _update_abort(rollback, cluster)
    if not rollback.request.revision:
        rollback = _add_revision(rollback, cluster)
    if record is not None:
        rollback = _follow_record(rollback, record, cluster.now)
    return rollback if rollback.zero.since is None else _reach_zero(rollback)


def _update_periods(rollback: ActiveRollback, cluster: CanarySnapshot) -> ActiveRollback:
    """Notes since when the canary has had no traffic, and since when its object has been missing.

    An interruption restarts a period. If passes see 0% at second 1, 10% at second 2 and 0% at second 3, the canary has
    had no traffic since second 3.
    """
    zero_since = (rollback.zero.since or cluster.now) if cluster.receives_no_traffic else None
    if zero_since != rollback.zero.since:
        rollback = replace(rollback, zero=replace(rollback.zero, since=zero_since))

    missing_since = (rollback.canary_missing_since or cluster.now) if cluster.canary is None else None
    if missing_since != rollback.canary_missing_since:
        rollback = replace(rollback, canary_missing_since=missing_since)
    return rollback


def _update_abort(rollback: ActiveRollback, cluster: CanarySnapshot) -> ActiveRollback:
    """Notes the pod template when the abort is first observed, and whether the abort must end a rollback window."""
    canary = cluster.canary
    if canary is None:
        return rollback

    if canary.abort_requested and cluster.workload is not None and not rollback.abort.template:
        rollback = replace(rollback, abort=replace(rollback.abort, template=cluster.workload.template_hash))
    if canary.is_in_rollback_window:
        rollback = replace(rollback, abort=replace(rollback.abort, ends_rollback_window=True))
    return rollback


def _follow_record(rollback: ActiveRollback, record: Rollback, now: datetime.datetime) -> ActiveRollback:
    """Takes over what another replica or a person has written into the record."""
    if record.is_accepted and not record.is_finished:
        rollback = _start(rollback)  # another replica has evaluated the request
    if record.released_by and rollback.released_since is None:
        # A refused write to zero does not mean that the restoration is refused.
        rollback = replace(rollback, released_since=now, writes=replace(rollback.writes, refused=""))
    return rollback


def _add_revision(rollback: ActiveRollback, cluster: CanarySnapshot) -> ActiveRollback:
    """Gives the canary's revision to a rollback that has none, because it began before the workload was known.

    Only a revision that is older than the rollback counts. One whose analysis began later is a new revision.
    """
    canary = cluster.canary
    request = rollback.request
    if canary is None or canary.analysis_started_at is None or canary.analysis_started_at > request.received_at:
        return rollback
    return replace(rollback, request=replace(request, revision=canary.revision))


# -- what the steps of a plan have achieved


def _add_results(rollback: ActiveRollback, executed: Executed) -> ActiveRollback:
    """The rollback after the steps of a plan have ended, with or without an error."""
    snapshot = executed.snapshot
    request = rollback.request
    corrections = rollback.corrections
    writes = rollback.writes
    abort = rollback.abort

    is_by_replicas = snapshot.is_by_replicas
    # A fix brings its own weight, which waits for its pods. Nobody has undone the rollback.
    is_fix = snapshot.canary is not None and request.revision not in {"", snapshot.canary.revision}
    is_correction = executed.is_correction and not is_fix
    for result in executed.results:
        writes = _add_scaling(writes, result) if is_by_replicas else _add_write(writes, result, snapshot.now)
        corrections = _count_corrections(corrections, result, is_correction=is_correction)
        if isinstance(result.step, AbortRollout):
            abort = _add_abort(abort, result, snapshot)

    has_tried_routes = any(isinstance(result.step, SetRouteToZero) for result in executed.results)
    if not has_tried_routes:
        writes = replace(writes, failing_since=None)

    succeeded = {type(result.step) for result in executed.results if result.error is None}
    counts_for_rate_limit = bool(succeeded & {SetRouteToZero, AbortRollout, ScaleCanaryToZero})
    if counts_for_rate_limit:
        corrections = replace(corrections, full_at=correction_rate.add_correction(corrections.full_at, snapshot.now))
    if SetRouteToZero in succeeded:
        request = rollback_records.add_route_changes(request, snapshot)
        corrections = replace(corrections, undone=snapshot.routes)
    return replace(rollback, request=request, writes=writes, abort=abort, corrections=corrections)


def _add_write(writes: WriteFacts, result: StepResult, sent_at: datetime.datetime) -> WriteFacts:
    """Notes the result of a route write or of a fallback.

    A route write that cannot succeed soon counts as refused, which escalates and starts the fallback.
    """
    match result.step, result.error:
        case SetRouteToZero(), None:
            return replace(writes, refused="")
        case SetRouteToZero() | RestoreRoute(), errors.Rejected():
            return replace(writes, refused=str(result.error))
        case SetRouteToZero(), (errors.Unavailable() | errors.RateLimited()) as error:
            return _add_failed_write(writes, error, sent_at, result.at)
        case RedirectService(_, namespace, service, stable), None:
            return replace(writes, fallback=f"Service {namespace}/{service} selects the stable pods, as {stable} does")
        case RedirectService(), errors.Rejected() | errors.NotFound():
            return replace(writes, redirect_refused=True)
        case ScaleCanaryToZero(_, workload), None:
            return replace(writes, fallback=f"Deployment {workload.namespace}/{workload.name} is scaled to 0")
        case _:
            return writes


def _add_scaling(writes: WriteFacts, result: StepResult) -> WriteFacts:
    """Notes whether the scale-down of a canary by replicas was refused. It is the rollback itself, and no fallback."""
    if not isinstance(result.step, ScaleCanaryToZero):
        return writes
    is_refused = isinstance(result.error, errors.Rejected | errors.AdmissionFailed)
    return replace(writes, refused=str(result.error) if is_refused else "")


def _add_failed_write(
    writes: WriteFacts, error: errors.ExternalError, sent_at: datetime.datetime, now: datetime.datetime
) -> WriteFacts:
    """Notes a route write that the API server could not serve. ``AdmissionFailed`` counts as refused at once.

    Other errors count after ``_WRITE_PATIENCE``. If the first failed write was sent at second 0, a failure at second 5
    is not refused yet, and one at second 6 is.
    """
    failing_since = writes.failing_since or sent_at
    refused = writes.refused
    if isinstance(error, errors.AdmissionFailed):
        refused = str(error)
    elif now - failing_since >= _WRITE_PATIENCE and not refused:
        refused = f"{error}; the API server or one of its admission webhooks does not work"
    return replace(writes, failing_since=failing_since, refused=refused)


def _add_abort(abort: AbortFacts, result: StepResult, snapshot: CanarySnapshot) -> AbortFacts:
    """Notes the result of an abort, and whether it has ended a pause of the controller."""
    if result.error is not None:
        return _add_failed_abort(abort, result.error, snapshot.now, result.at)
    was_paused = snapshot.canary is not None and snapshot.canary.paused_in_controller
    return replace(
        abort, sent_at=result.at, failing_since=None, refused="", ended_pause=abort.ended_pause or was_paused
    )


def _add_failed_abort(
    abort: AbortFacts, error: errors.ExternalError, sent_at: datetime.datetime, now: datetime.datetime
) -> AbortFacts:
    """Notes a failed abort. One that cannot succeed soon counts as refused, which escalates."""
    since = abort.failing_since or sent_at
    is_lasting = isinstance(error, errors.Rejected | errors.AdmissionFailed) or now - since >= _WRITE_PATIENCE
    return replace(abort, failing_since=since, refused=str(error) if is_lasting else abort.refused)


def _count_corrections(corrections: Corrections, result: StepResult, *, is_correction: bool) -> Corrections:
    """Keeps the number of corrections that are not in the record yet.

    Three corrections raise that number to 3. An update that raises the record's count from 4 to 6 lowers it to 1.
    """
    match result.step, result.error:
        case SetRouteToZero(), None if is_correction:
            return replace(corrections, uncounted=corrections.uncounted + 1, last_at=result.at)
        case UpdateRollback(record, patch), None if patch.drift_corrections is not None:
            counted = patch.drift_corrections - record.drift_corrections
            return replace(corrections, uncounted=corrections.uncounted - counted)
        case _:
            return corrections
