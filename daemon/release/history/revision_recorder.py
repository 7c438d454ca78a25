"""Creates and updates ``CanaryRevision`` objects from the cluster state and from events of this replica.

No gate and no rollback waits for these writes (invariant 2): a gate reads the existing record, and stays closed if the
record does not show enough. All replicas write. Each write adds to the latest version of the record.

Each kind of object has its own watch, so a record can arrive before the objects that it describes. The end of a release
is final, so its write follows a live read (invariant 17).
"""

import asyncio
import dataclasses
import datetime
from collections import defaultdict
from collections.abc import Awaitable, Callable
from typing import override

from daemon.cluster.policy import discovery
from daemon.cluster.policy.bake_failures import is_page_after_promotion
from daemon.cluster.policy.revisions import find_current
from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.model.alert import Alert, AlertSource
from daemon.model.canary import Canary, CanaryRef
from daemon.model.decision import Decision, Reason, Verdict
from daemon.model.gate import CheckResult, CheckState, CheckStatus, CheckTarget, FlaggerWebhook, WebhookType
from daemon.model.gitops import WeightDrift
from daemon.model.measurements import RequestFinding
from daemon.model.notice import Button
from daemon.model.protocols import Observer
from daemon.model.release_memory import ReleaseMemory
from daemon.model.revision import (
    AFTER_ROLLBACK_GATE,
    DETECTION_GATE,
    CanaryRevision,
    CheckRecord,
    EntryKind,
    GateRecord,
    MissedAlert,
    RevisionPhase,
    TimelineEntry,
    list_recent,
)
from daemon.model.rollback import UNDONE_REVERT, Rollback, RollbackPhase, Trigger
from daemon.model.route import OriginalValue, RouteStatus, list_zero_patches
from daemon.model.stable_update import count_earlier_pods, is_ahead_of_controller
from daemon.model.verdict import CanaryVerdict, VerdictResult, VerdictState
from daemon.model.webhook_silence import needs_sign
from daemon.release.history.policy import annotations, deployments, revision_updates, timeline
from daemon.release.history.policy.revision_updates import RevisionObservation
from daemon.release.history.policy.timeline import PendingEntries
from daemon.rollback.policy.rollback_records import limit_originals
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.traffic.controllers.kinds import controller_of
from daemon.util import errors, system
from daemon.util.concurrency import backoff
from daemon.util.parsing import formats

_BATCH_SECONDS = 0.02
"""Changes within this time are written together."""
_RECHECK_SECONDS = 2.0
"""The pause between two attempts while entries wait for their record. A change of the canary ends the wait."""
_COUNT_INTERVAL_SECONDS = 60.0
"""The shortest time between two writes that only increase the count of a repeated entry."""
_BACKOFF_INITIAL_SECONDS = 0.2
_BACKOFF_MAX_SECONDS = 30.0
_CONCURRENCY = 16
"""The most simultaneous writes for all canaries. More could delay the writes of a rollback (invariant 2)."""
_MAX_WAIT_FOR_RECORD = datetime.timedelta(seconds=60)
"""How long an entry waits for its record. Flagger can send webhooks about a revision before its status shows the
revision."""
_MAX_ROUNDS = 20
"""The most writes for one canary without a pause, conflicts included."""
_STOP_SECONDS = 1.0

CURRENT_REVISION = ""
"""Takes the place of a pod template's hash, and stands for the revision that is being analyzed."""

type _End = tuple[str, RevisionPhase]
"""The name of a record, and the phase in which its release ends."""


class RevisionRecorder:
    """Keeps the ``CanaryRevision`` objects up to date. It runs one task for each canary that has something to
    record."""

    def __init__(
        self,
        *,
        store: Store,
        revisions: protocols.RevisionClient,
        canaries: protocols.CanaryClient,
        snapshots: SnapshotBuilder,
        read_live: Callable[[CanaryRef], Awaitable[None]],
        cache: protocols.CacheStatus,
        observer: protocols.Observer,
        clock: system.Clock,
        random_source: system.Random,
    ) -> None:
        self._store = store
        self._revisions = revisions
        self._canaries = canaries
        self._snapshots = snapshots
        self._read_live = read_live
        self._cache = cache
        self._observer = observer
        self._clock = clock
        self._random_source = random_source
        self._pending: defaultdict[CanaryRef, dict[str, PendingEntries]] = defaultdict(dict)
        """The unwritten entries of each canary, by pod template or ``CURRENT_REVISION``."""
        self._tasks: dict[CanaryRef, tuple[asyncio.Task[None], asyncio.Event]] = {}
        self._slots = asyncio.Semaphore(_CONCURRENCY)
        self._written_at: dict[CanaryRef, float] = {}
        self._stopping = False

    def enqueue(self, ref: CanaryRef) -> None:
        """Starts or wakes the task of a canary that has something to record. Called when the canary, or an object that
        it uses, has changed."""
        if self._stopping or not self._cache.has_synced or not self._has_work(ref):
            return
        running = self._tasks.get(ref)
        if running is not None:
            running[1].set()
            return
        wakeup = asyncio.Event()
        task = asyncio.get_running_loop().create_task(self._work(ref, wakeup), name=f"revision record {ref}")
        self._tasks[ref] = (task, wakeup)

    def add_entries(self, ref: CanaryRef, template: str, entries: PendingEntries) -> None:
        """Queues entries for the record of the revision with this pod template, or for ``CURRENT_REVISION``."""
        if (canary := self._store.canary(ref)) is None:
            return
        # The write can be a minute later. An open gate of this revision must not reach the record of the next one.
        if template == CURRENT_REVISION and (current := find_current(self._store.revisions(ref), canary)):
            template = current.template_hash
        before = self._pending[ref].get(template, PendingEntries())
        self._pending[ref][template] = timeline.merge_pending(before, entries)
        self.enqueue(ref)

    async def stop(self) -> None:
        """Stops the recorder, after one attempt to write what is pending."""
        self._stopping = True
        tasks = [task for task, _ in self._tasks.values()]
        for _, wakeup in self._tasks.values():
            wakeup.set()
        if tasks:
            _, running = await asyncio.wait(tasks, timeout=_STOP_SECONDS)
            for task in running:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    # -- what has to be written

    def _has_work(self, ref: CanaryRef) -> bool:
        if self._pending.get(ref):
            return True
        canary = self._store.canary(ref)
        if canary is None:
            self._written_at.pop(ref, None)
            return False
        records = self._store.revisions(ref)
        observation = self._observe(canary)
        if revision_updates.plan_new_record(observation, records, asked=False) is not None:
            return True
        concerned = self._list_concerned(records, observation)
        return any(record.is_summary or self._is_outdated(record, records, observation) for record in concerned)

    def _list_concerned(
        self, records: tuple[CanaryRevision, ...], observation: RevisionObservation
    ) -> tuple[CanaryRevision, ...]:
        """The records that can change. That of an earlier release changes only if its version returns, or if an event
        is about it."""
        canary = observation.canary
        deployment = observation.deployment
        workloads = filter(None, (observation.workload, deployment and deployment.workload))
        templates = {*self._pending.get(canary.ref, ()), *(workload.template_hash for workload in workloads)}
        return tuple(
            record
            for record in records
            if not record.is_summary or record.template_hash in templates or record.revision == canary.revision != ""
        )

    @staticmethod
    def _is_outdated(
        record: CanaryRevision, records: tuple[CanaryRevision, ...], observation: RevisionObservation
    ) -> bool:
        if revision_updates.update_record(record, records, observation, PendingEntries()) != record:
            return True
        canary = observation.canary
        return annotations.is_advance_for_revision(record, canary) or annotations.is_advance_outdated(record, canary)

    def _observe(self, canary: Canary) -> RevisionObservation:
        versions = [route.resource_version for route in self._store.routes(canary)]
        highest = max((version for version in versions if version.isdigit()), key=int, default="")
        workload = self._store.workload(canary)
        stable = self._store.stable_workload(canary)
        has_primary = controller_of(canary).traits.copies_to_stable

        observation = RevisionObservation(
            now=self._clock.now(),
            canary=canary,
            workload=workload,
            weight=self._snapshots.weight(canary),
            version=highest,
            known_as=self._store.version(canary),
            stable=stable if not canary.has_controller else None,
            opt_in_rules=self._find_opt_in_rules(canary),
            statuses=() if canary.has_controller else self._snapshots.route_statuses(canary),
            stable_pods=stable.replicas if stable is not None else 0,
            bake_seconds=self._snapshots.promotion_policy(canary).bake,
            stable_content=stable.content_hash if stable is not None and has_primary else "",
            is_restored=is_ahead_of_controller(canary, workload, stable) and not count_earlier_pods(canary, stable),
        )
        return self._add_deployment(observation)

    def _add_deployment(self, observation: RevisionObservation) -> RevisionObservation:
        canary = observation.canary
        workload = observation.workload
        stable = observation.stable
        records = self._store.revisions(canary.ref)
        deployed = stable or workload
        since = formats.add_seconds(observation.now, -observation.bake_seconds)
        if (deployment := deployments.find(canary, deployed, records, since)) is None:
            return observation
        is_held = self._snapshots.active_rollback(canary, None) is not None and not canary.is_removed
        if is_held or (workload and stable and not discovery.is_unused(workload, stable, records)):
            return observation
        return dataclasses.replace(observation, known_as=self._store.stable_version(canary), deployment=deployment)

    def _find_opt_in_rules(self, canary: Canary) -> tuple[OriginalValue, ...] | None:
        patches = list_zero_patches(self._snapshots.route_statuses(canary))
        if not patches or any(record.is_active for record in self._store.records(canary.ref)):
            return None
        return limit_originals(*patch.originals for patch in patches)

    # -- writes

    async def _work(self, ref: CanaryRef, wakeup: asyncio.Event) -> None:
        failures = 0
        loop = asyncio.get_running_loop()
        try:
            await asyncio.sleep(_BATCH_SECONDS)
            while True:
                wakeup.clear()
                next_count_at = self._written_at.get(ref, -_COUNT_INTERVAL_SECONDS) + _COUNT_INTERVAL_SECONDS
                try:
                    skip_counts = loop.time() < next_count_at and not self._stopping
                    has_more = await self._write(ref, skip_counts=skip_counts)
                    failures = 0
                except errors.ExternalError as error:
                    failures += 1
                    self._observer.task_failed(ref, "revision-record", error)
                    if self._stopping:
                        return
                    delay = backoff.delay(failures, _BACKOFF_INITIAL_SECONDS, _BACKOFF_MAX_SECONDS, self._random_source)
                    await asyncio.sleep(delay)
                    continue
                except Exception as error:  # noqa: BLE001 - reported; the records of other canaries are still written
                    self._observer.reconcile_failed(ref, error)
                    self._pending.pop(ref, None)
                    return
                if not has_more:
                    return
                await backoff.sleep(max(_RECHECK_SECONDS, next_count_at - loop.time()), wakeup)
        finally:
            # Without an await since the last check of the pending entries, so that no change is lost between two tasks.
            self._tasks.pop(ref, None)
            if self._store.canary(ref) is None:
                self._written_at.pop(ref, None)

    async def _write(self, ref: CanaryRef, *, skip_counts: bool) -> bool:
        """Writes what is due in the records of the canary. Returns True if something is left for later."""
        confirmed: set[_End] = set()
        for _ in range(_MAX_ROUNDS):
            await self._store.wait_in_background(ref)
            canary = self._store.canary(ref)
            if canary is None:
                self._pending.pop(ref, None)
                return False
            try:
                async with self._slots:
                    has_more = await self._write_one(canary, confirmed, skip_counts=skip_counts)
            except errors.Conflict:
                await self._refresh(ref)
                continue
            if has_more is not None:
                return has_more
        raise errors.Conflict(f"the records of {ref} changed during each of {_MAX_ROUNDS} writes")

    async def _write_one(self, canary: Canary, confirmed: set[_End], *, skip_counts: bool) -> bool | None:
        """Makes at most one read or write, and then returns ``None``. If none is due, returns whether something is left
        for later.

        ``confirmed`` collects the ends that a live read has followed.
        """
        ref = canary.ref
        records = self._store.revisions(ref)
        observation = self._observe(canary)
        workload = observation.workload
        asked = workload is not None and workload.template_hash in self._pending.get(ref, {})
        new = revision_updates.plan_new_record(observation, records, asked=asked)
        if new is not None:
            await self._store.put_answer(self._revisions.create(new))
            return None

        concerned = self._list_concerned(records, observation)
        current = find_current(records, canary)
        if summary := next((record for record in concerned if record.is_summary), None):
            await self._read_again(summary)
            return None
        if ends := _list_ends(concerned, records, observation) - confirmed:
            await self._read_live(ref)
            confirmed |= ends
            return None

        for record in _order_writes(concerned, canary):
            if await self._update(record, records, observation, is_current=record is current, skip_counts=skip_counts):
                return None

        if any(annotations.is_advance_outdated(record, canary) for record in concerned):
            await self._store.put_answer(self._canaries.remove_advance_request(canary))
            return None
        if any(annotations.is_advance_for_revision(record, canary) for record in concerned):
            await self._store.put_answer(self._canaries.bind_advance_request(canary))
            return None

        self._drop_entries_without_record(ref, observation)
        return bool(self._pending.get(ref))

    async def _update(
        self,
        record: CanaryRevision,
        records: tuple[CanaryRevision, ...],
        observation: RevisionObservation,
        *,
        is_current: bool,
        skip_counts: bool,
    ) -> bool:
        """Writes the pending entries and the observed state into the record. Returns whether the record was written.
        Entries that are not written stay pending."""
        ref = record.canary
        templates = (record.template_hash, CURRENT_REVISION) if is_current else (record.template_hash,)
        pending = {one: self._pending.get(ref, {}).pop(one, PendingEntries()) for one in templates}
        entries = timeline.merge_pending(pending[record.template_hash], pending.get(CURRENT_REVISION, PendingEntries()))
        after = revision_updates.update_record(record, records, observation, entries)

        written = False
        try:
            if after == record:
                pending = {}
            elif not (skip_counts and revision_updates.is_same_status(record, after)):
                await self._store.put_answer(self._revisions.update_status(record, after))
                self._written_at[ref] = asyncio.get_running_loop().time()
                pending = {}
                written = True
        finally:
            for template, unwritten in pending.items():
                if unwritten:
                    newer = self._pending[ref].get(template, PendingEntries())
                    self._pending[ref][template] = timeline.merge_pending(unwritten, newer)
        return written

    def _drop_entries_without_record(self, ref: CanaryRef, observation: RevisionObservation) -> None:
        pending = self._pending.get(ref, {})
        records = self._store.revisions(ref)
        known = {record.template_hash for record in records}
        if find_current(records, observation.canary) is not None:
            known.add(CURRENT_REVISION)
        for template in [one for one in pending if one not in known]:
            recent = timeline.pending_since(pending[template], observation.now - _MAX_WAIT_FOR_RECORD)
            pending[template] = recent
            if not recent:
                del pending[template]
        if not pending:
            self._pending.pop(ref, None)

    async def _refresh(self, ref: CanaryRef) -> None:
        for record in list_recent(self._store.revisions(ref)):
            await self._read_again(record)

    async def _read_again(self, record: CanaryRevision) -> None:
        if await self._store.put_answer(self._revisions.read(record.namespace, record.name)) is None:
            self._store.drop_revision(record.namespace, record.name)


def _list_ends(
    concerned: tuple[CanaryRevision, ...], records: tuple[CanaryRevision, ...], observation: RevisionObservation
) -> set[_End]:
    """The ends that the next writes would record."""
    updated = (revision_updates.update_record(record, records, observation, PendingEntries()) for record in concerned)
    ends = {(record.name, record.phase) for record in updated if record.is_ended}
    return ends - {(record.name, record.phase) for record in concerned}


def _order_writes(records: tuple[CanaryRevision, ...], canary: Canary) -> tuple[CanaryRevision, ...]:
    """Orders the records for their writes, so that a revision that returns starts its attempt before the record of the
    replaced one ends.

    Without a controller, only the newest record still describes the canary once a promotion has removed it from the
    routes. If that record were superseded, Pullback would lose the canary, and never record the promotion.
    """
    if canary.has_controller:
        return records
    return tuple(sorted(records, key=lambda record: record.revision != canary.revision))


# -- events of this replica as timeline entries

_REPEATED_REASONS = frozenset({Reason.NO_ROLLBACK, Reason.RECORDED})
"""The reasons of the answers that Flagger gets at every interval."""

_FLAGGER_NO_ROLLBACK = "not signaling a rollback"
"""End of the event that Flagger sends at every interval when the rollback webhook is answered with 403."""

_EFFECTS = {
    Verdict.ROLL_BACK: "Pullback rolls the canary back",
    Verdict.PAUSE: "the weight does not rise",
    Verdict.RESUME: "the weight can rise again",
    Verdict.ESCALATE: "a person must act",
}
_PHASES = {
    RollbackPhase.PENDING: "the rollback begins",
    RollbackPhase.ZEROED: "the canary is at 0%",
    RollbackPhase.PROVED: "no traffic, proved",
    RollbackPhase.COMPLETED: "the rollback is complete",
    RollbackPhase.ESCALATED: "a person must act",
    RollbackPhase.FAILED: "the rollback ended without effect",
    RollbackPhase.DRY_RUN: "dry run",
}


class TimelineObserver(Observer):
    """Adds alerts, gate answers, checks, rollback phases and drift corrections to the timeline of a revision."""

    def __init__(self, *, store: Store, clock: system.Clock, revision_recorder: RevisionRecorder) -> None:
        self._store = store
        self._clock = clock
        self._revision_recorder = revision_recorder

    @override
    def gate_answered(self, hook: FlaggerWebhook, decision: Decision, *, opened: bool) -> None:
        now = self._clock.now()
        if hook.type is WebhookType.EVENT:
            message = " ".join(hook.metadata.get("eventMessage", "").split())
            if message and not message.endswith(_FLAGGER_NO_ROLLBACK):
                self._add_entry(hook.canary, TimelineEntry(now, EntryKind.FLAGGER, message, message))
            return

        code = 200 if opened else 403
        text = f"{hook.type} answered {code} {decision.reason}" + (f": {decision.detail}" if decision.detail else "")
        if decision.reason is Reason.RECORDED:
            text = f"{hook.type}, phase {hook.phase}"
        elif decision.reason in _REPEATED_REASONS:
            canary = self._store.canary(hook.canary)
            if canary is None or not needs_sign(canary, self._store.revisions(hook.canary), now):
                return

        entry = TimelineEntry(now, EntryKind.HOOK, f"{hook.type} {code} {decision.reason}", text)
        gate = GateRecord(
            hook=hook.type.value,
            opened=opened,
            reason=decision.reason.value,
            detail=decision.detail,
            at=now,
            statement=decision.statement,
        )
        gates = (gate,) if hook.type not in {WebhookType.ROLLBACK, WebhookType.POST_ROLLOUT} else ()
        entries = PendingEntries(entries=(entry,), gates=gates)
        self._revision_recorder.add_entries(hook.canary, self._find_template(hook), entries)

    @override
    def alert_evaluated(self, source: AlertSource, decision: Decision, canary: CanaryRef | None, alert: Alert) -> None:
        if canary is None or decision.reason in {Reason.ALREADY_ROLLING_BACK, Reason.NOTHING_TO_RESUME}:
            return
        if source is AlertSource.POLL and decision.verdict is Verdict.IGNORE:
            return  # each poll would add the same entry
        state = "fires" if alert.firing else "is resolved"
        effect = _EFFECTS.get(decision.verdict) or f"ignored, {decision.detail}"
        name = alert.name or alert.fingerprint
        entry = TimelineEntry(
            at=self._clock.now(),
            kind=EntryKind.ALERT,
            key=f"{alert.fingerprint} {alert.firing} {decision.reason}",
            text=f"{name} {state}: {effect} ({decision.reason})",
            subject=name,
            is_firing=alert.firing,
            is_ignored=decision.verdict not in _EFFECTS,
        )
        self._add_entry(canary, entry)

    @override
    def alert_missed(self, missed: MissedAlert) -> None:
        for ref in missed.candidates:
            self._revision_recorder.add_entries(ref, CURRENT_REVISION, PendingEntries(missed_alerts=(missed,)))

    @override
    def phase_changed(self, before: Rollback | None, after: Rollback) -> None:
        is_first = before is not None and before.phase is RollbackPhase.PENDING
        if is_first and after.trigger is Trigger.MANUAL and after.requested_by != UNDONE_REVERT:
            request = f"{after.requested_by or 'a person'} requested a rollback: {after.reason}".removesuffix(": ")
            entry = TimelineEntry(self._clock.now(), EntryKind.ACTION, f"rollback {after.name}", request)
            self._add_entry(after.canary, entry)
        is_page = after.phase in {RollbackPhase.PENDING, RollbackPhase.FAILED} and is_page_after_promotion(after)
        event = "a page after the promotion" if is_page else _PHASES[after.phase]
        text = event + (f": {after.plain_message}" if after.message else "")
        entry = TimelineEntry(self._clock.now(), EntryKind.ROLLBACK, f"{after.name} {after.phase}", text)
        self._add_entry(after.canary, entry)

    @override
    def drift_corrected(
        self,
        canary: CanaryRef,
        route: RouteStatus,
        by: WeightDrift | None = None,
        times: int = 1,
    ) -> None:
        writer = route.writers[0] if route.writers else "an unknown client"
        writer = f"{by.owner} ({writer})" if by is not None else writer
        text = f"{writer} raised {route.ref} to {route.weight:g}%, and Pullback set it to 0 again"
        self._add_entry(canary, TimelineEntry(self._clock.now(), EntryKind.ROLLBACK, f"raised {route.ref}", text))

    @override
    def button_clicked(self, canary: CanaryRef, revision: str, button: Button, person: str, result: str) -> None:
        text = f"{person} clicked {button}: {result}"
        entry = TimelineEntry(self._clock.now(), EntryKind.ACTION, text, text)
        records = self._store.revisions(canary)
        template = next((one.template_hash for one in records if one.revision == revision), CURRENT_REVISION)
        self._revision_recorder.add_entries(canary, template, PendingEntries(entries=(entry,)))

    @override
    def requests_compared(self, canary: CanaryRef, result: CheckResult) -> None:
        verdict = result.verdict if isinstance(result, VerdictResult) else None
        check = CheckRecord(
            gate=DETECTION_GATE,
            name="requests",
            state=result.state,
            detail=result.detail,
            at=self._clock.now(),
            stored_verdict=verdict,
        )
        self._revision_recorder.add_entries(canary, CURRENT_REVISION, PendingEntries(checks=(check,)))

    @override
    def rollback_judged(self, canary: CanaryRef, template: str, memory: ReleaseMemory) -> None:
        verdict = CanaryVerdict(VerdictState.UNKNOWN, memory=memory)
        detail = "the whole service, compared with its requests before the release"
        check = CheckRecord(
            gate=AFTER_ROLLBACK_GATE,
            name="requests",
            state=CheckState.UNDECIDED,
            detail=detail,
            at=self._clock.now(),
            stored_verdict=verdict,
        )
        self._revision_recorder.add_entries(canary, template, PendingEntries(checks=(check,)))

    @override
    def canary_found_worse(self, canary: CanaryRef, finding: RequestFinding) -> None:
        entry = TimelineEntry(self._clock.now(), EntryKind.CHECK, "requests", f"requests: {finding.text}")
        self._add_entry(canary, entry)

    @override
    def check_finished(self, gate: str, target: CheckTarget, status: CheckStatus) -> None:
        result = status.result
        now = status.finished_at or self._clock.now()
        if result is None:
            return
        check = CheckRecord(gate, status.name, state=result.state, detail=result.detail, at=now)
        text = f"{status.name} {result.state}: {result.detail}"
        entry = TimelineEntry(now, EntryKind.CHECK, f"{gate} {status.name} {result.state}", text)
        entries = PendingEntries(entries=(entry,), checks=(check,), digests=result.images)
        self._revision_recorder.add_entries(target.canary.ref, target.template_hash, entries)

    def _add_entry(self, ref: CanaryRef, entry: TimelineEntry) -> None:
        self._revision_recorder.add_entries(ref, CURRENT_REVISION, PendingEntries(entries=(entry,)))

    def _find_template(self, hook: FlaggerWebhook) -> str:
        """The pod template of the revision that a webhook is about, or ``CURRENT_REVISION``. At confirm-rollout, the
        new revision is only in the workload, not in the status of the canary."""
        if hook.type is not WebhookType.CONFIRM_ROLLOUT:
            return CURRENT_REVISION
        canary = self._store.canary(hook.canary)
        workload = self._store.workload(canary) if canary is not None else None
        return workload.template_hash if workload is not None else CURRENT_REVISION
