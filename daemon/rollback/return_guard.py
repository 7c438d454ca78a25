"""Starts a rollback when a rolled-back revision returns. Every replica does this, without a wait for a record.

The guard also keeps the alert of a rollback in mind, which holds the fix.
"""

import dataclasses
from collections.abc import Callable

from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.model.canary import NO_REVISION, Canary, CanaryRef
from daemon.model.decision import Decision, Reason, Verdict
from daemon.model.rollback import Rollback
from daemon.rollback.policy import lasting_pause, returned_revision, succession
from daemon.rollback.policy.active_rollback import ActiveRollback, State
from daemon.rollback.reconcile_state import ReconcileStates
from daemon.util import system


class ReturnGuard:
    """The ``event_handlers.CanaryQueue`` that checks at each change of a canary whether a rolled-back revision has
    returned."""

    def __init__(
        self,
        *,
        store: Store,
        states: ReconcileStates,
        request_pass: Callable[[CanaryRef], None],
        observer: protocols.Observer,
        clock: system.Clock,
    ) -> None:
        self._store = store
        self._states = states
        self._request_pass = request_pass
        self._observer = observer
        self._clock = clock
        self._observed: dict[CanaryRef, tuple[str, str]] = {}
        """For each canary, its revision, and the uid of the rollback that the revision had when it appeared."""
        self._inherited: dict[CanaryRef, str] = {}
        """The uid of the rollback that the revision has inherited. A person can delete the record of the new one."""
        self._zeroed: dict[CanaryRef, str] = {}
        """The uid of the last rollback whose pause this replica has looked for. A person can end the pause."""

    def enqueue(self, ref: CanaryRef) -> None:
        canary = self._store.canary(ref)
        if canary is None:
            self._observed.pop(ref, None)
            self._inherited.pop(ref, None)
            self._zeroed.pop(ref, None)
            return

        self._recover_pause(canary)
        self._end_outdated_pauses(canary)

        last = self._find_earlier_rollback(canary)
        state = self._states.get(ref)
        active = state.request if state is not None else None
        workload = self._store.workload(canary)
        revisions = self._store.revisions(ref)
        records = self._store.records(ref)
        stable = self._store.stable_workload(canary)

        inherited, reason = succession.find_inheritance(canary, workload, records, revisions)
        inherited = inherited or returned_revision.find_renamed(
            canary, workload, stable=stable, records=records, revisions=revisions
        )
        is_held = active and not succession.is_for_other_release(active, canary)
        if inherited is not None and not is_held and self._inherited.get(ref) != inherited.uid:
            self._inherited[ref] = inherited.uid
            self._begin(canary, inherited, reason)
            return

        if last is None or (active and active.revision == canary.revision and active.record_name != last.name):
            return
        if returned_revision.has_returned(canary, workload, last=last, revisions=revisions, earlier=records):
            self._begin(canary, last)

    def _recover_pause(self, canary: Canary) -> None:
        zeroed = (one for one in self._store.records(canary.ref) if one.timeline.zeroed_at is not None)
        last = max(zeroed, key=lambda one: one.started_at, default=None)
        if last is None or self._zeroed.get(canary.ref) == last.uid:
            return
        self._zeroed[canary.ref] = last.uid
        if pause := lasting_pause.recover(canary, last, self._clock.now()):
            if last.alert is not None and self._store.alerts.is_about_application(last.alert):
                pause = dataclasses.replace(pause, revision=NO_REVISION)
            self._states.get_or_create(canary.ref).remember_alert_pause(pause)
            self._request_pass(canary.ref)

    def _end_outdated_pauses(self, canary: Canary) -> None:
        """Ends the pauses of alerts about the failed version. For the fix, such an alert counts as resolved."""
        for pause in self._store.alerts.find_outdated_pauses(canary):
            state = self._states.get_or_create(canary.ref)
            state.remember_resolved((pause.fingerprint, pause.starts_at))
            state.expect_late_pauses(self._clock.now())
            self._request_pass(canary.ref)

    def _begin(self, canary: Canary, last: Rollback, reason: str = "") -> None:
        ref = canary.ref
        request = returned_revision.build_request(canary, last, self._store.records(ref), self._clock.now())
        request = dataclasses.replace(request, reason=reason or request.reason)
        self._states.get_or_create(ref).begin(ActiveRollback(request, State.ZEROING))
        self._request_pass(ref)
        decision = Decision(Verdict.ROLL_BACK, Reason.ROLLBACK_REQUESTED, request.reason)
        self._observer.rollback_decided(ref, request, decision)

    def _find_earlier_rollback(self, canary: Canary) -> Rollback | None:
        """The last rollback of the revision, if it is from before this replica saw the revision appear.

        A later one does not count: another replica can have ended it for a new revision that is not in the store yet.
        """
        last = returned_revision.find_last_rollback(canary, self._store.records(canary.ref))
        known = self._observed.get(canary.ref)
        if last is not None:
            if known is None or canary.is_in_rollback_window:
                last = last if last.is_finished else None
            elif known[0] == canary.revision and known[1] != last.uid:
                last = None
        self._observed[canary.ref] = canary.revision, last.uid if last is not None else ""
        return last
