"""The clocks of the machines differ from that of the API server (invariant 23), and the observer of that rule."""

import datetime
import random

from tests.support.simulation import network as simulation

_ERRORS = (-170, -40, 0, 40, 170)
"""Seconds."""
_JUMP_INTERVAL_SECONDS = 45
_PRECISION_SECONDS = 2
"""The API server states whole seconds."""


class WrongClock:
    """Implements ``system.Clock``. The seed of the run and the name of the machine determine its error."""

    def __init__(self, loop, machine):
        self._loop = loop
        self.error = _choose_error(loop, machine)

    def now(self):
        return self._loop.now() + self.error


class JumpingClock:
    """Implements ``system.Clock``. It is set to another wrong time again and again."""

    def __init__(self, loop, machine):
        self._loop = loop
        self._machine = machine
        self._errors = {}

    def now(self):
        period = int(self._loop.time() // _JUMP_INTERVAL_SECONDS)
        if period not in self._errors:
            self._errors[period] = _choose_error(self._loop, f"{self._machine} {period}")
        return self._loop.now() + self._errors[period]


def _choose_error(loop, name):
    return datetime.timedelta(seconds=random.Random(f"{loop.seed} {name}").choice(_ERRORS))


class ClockObserver:
    """Of one history: no wrong clock dates a rollback or a promotion, refuses a critical alert, or ends a hold."""

    def __init__(self, loop, report):
        self._loop = loop
        self._report = report
        self.sender_lead = datetime.timedelta()
        """How far the sender of the alerts that cause a rollback is ahead."""
        self._prolonged_start = None
        """The start that Pullback has last given to a pause with a duration."""
        self._promoted_at = {}
        """When each revision of a Rollout has become stable."""

    def check_new_record(self, record):
        """A record can be created late, but its decision cannot lie in the future, nor before the alert."""
        decided_at = datetime.datetime.fromisoformat(record["metadata"]["annotations"]["pullback.dev/decided-at"])
        alert = record["spec"].get("alert")
        earliest = (
            datetime.datetime.fromisoformat(alert["startsAt"]) - self.sender_lead if alert else simulation.STARTED_AT
        )
        error = max(earliest - decided_at, decided_at - self._loop.now()).total_seconds()
        if error > _PRECISION_SECONDS:
            self._report(23, f"the time of Rollback {record['metadata']['name']} is wrong by {error:.0f} s or more")

    def check_revision(self, before, after, observed_since):
        """Only a replica that sees the promotion can know its time. All have seen everything ``observed_since``."""
        status = after.get("status", {})
        stated, promoted_at = status.get("promotedAt"), self._promoted_at.get(status.get("revision"), -1)
        if stated and stated != before.get("status", {}).get("promotedAt") and promoted_at > observed_since:
            error = (datetime.datetime.fromisoformat(stated) - simulation.STARTED_AT).total_seconds() - promoted_at
            if abs(error) > _PRECISION_SECONDS:
                self._report(23, f"the time of the promotion is wrong by {error:.0f} s")

    def check_refusal(self, answer):
        """``answer`` is that to a critical alert with the status 503."""
        if "the rollback has ended" in answer:
            self._report(23, f"a critical alert is refused: {answer}")

    def check_rollout(self, before, after, *, is_by_pullback):
        stable = after.get("status", {}).get("stableRS")
        if stable != before.get("status", {}).get("stableRS"):
            self._promoted_at[stable] = self._loop.time()
        start = _read_pause_start(before)
        if is_by_pullback and _read_pause_start(after) != start:
            is_timed = "duration" in after["spec"]["strategy"]["canary"]["steps"][1]["pause"]
            self._prolonged_start = _read_pause_start(after) if is_timed else None
        is_held = "pullback.dev/hold" in after["metadata"].get("annotations", {})
        has_advanced = start and after["status"]["currentStepIndex"] > before["status"]["currentStepIndex"]
        if is_held and has_advanced and start == self._prolonged_start:
            self._report(23, f"Argo Rollouts has ended the pause that a hold had moved to {start}")


def _read_pause_start(rollout):
    conditions = rollout.get("status", {}).get("pauseConditions") or [{}]
    return conditions[0].get("startTime")
