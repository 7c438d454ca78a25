"""Stores what the detection has counted with the revision, so that it outlives the pods and the leader."""

import dataclasses
import math
from collections.abc import Callable

from daemon.cluster.leader.election import Leadership
from daemon.cluster.policy import bake_failures
from daemon.cluster.policy.revisions import find_current, read_verdict
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryRef
from daemon.model.comparison import WRITE_SECONDS, Period, StoredComparison, read_comparison
from daemon.model.measurements import NO_COUNTERS, RequestCounters
from daemon.model.revision import CanaryRevision
from daemon.release.history.policy import comparison
from daemon.rollback.context import Task, TaskContext

type Totals = tuple[RequestCounters, RequestCounters]
"""The request counters of the canary and of stable."""

_WRITES_PER_SECOND = 2.0
"""The highest rate of regular writes, for all running releases together."""
_PERIODS_PER_WRITE = 5
_BAKE_WRITE_SECONDS = 30.0


@dataclasses.dataclass(slots=True)
class _Recording:
    """What the task has counted for one revision. Times are seconds since 1970."""

    record: CanaryRevision
    earlier: StoredComparison
    """What the record had at the beginning. It accounts for the totals up to ``first``."""
    first: Totals
    last: Totals
    course: tuple[Period, ...]
    sampled_at: int
    written_at: float
    is_bake: bool = False
    """Whether this is the recording of a bake, which only extends the charts. The rows stay those of the analysis."""
    has_ended: bool = False

    def sample(self, totals: Totals, now: float, *, has_traffic: bool) -> None:
        """Adds a period with the requests since the last sample. While requests flow, equal totals mean that the pods
        were not read again, so the period goes on."""
        new, old = (
            comparison.count(one).add(comparison.count(last), -1) for one, last in zip(totals, self.last, strict=True)
        )
        end = max(round(now), self.sampled_at + 1)
        if new.requests or old.requests:
            self.course = comparison.add_period(self.course, Period(self.sampled_at, end, new, old))
            self.last = totals
            self.sampled_at = end
        elif not has_traffic:
            self.sampled_at = round(now)

    def dump(self, *, final: bool) -> str:
        canary, stable = map(RequestCounters.since, self.last, self.first, strict=True)
        rows = self.earlier.rows if self.is_bake else comparison.build_rows(canary, stable, self.earlier.rows)
        return StoredComparison(self.record.attempt, rows, self.course, final or self.is_bake).dump()


class ComparisonTask(Task):
    """The ``LeaderTask`` that stores the comparison of canary and stable in the revision's record. ``read_totals``
    returns None for a canary that is not measured."""

    name = "comparison"

    def __init__(self, context: TaskContext, *, read_totals: Callable[[Canary], Totals | None]) -> None:
        super().__init__(context)
        self._read_totals = read_totals
        self._recordings: dict[CanaryRef, _Recording] = {}
        self._leadership: Leadership | None = None

    def concerns(self, ref: CanaryRef) -> bool:
        canary = self._store.canary(ref)
        if canary is None or not any(one.requests for one in self._read_totals(canary) or ()):
            return False
        return self._is_running(canary) or self._is_baking(canary)

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        if leadership is not self._leadership:
            self._leadership = leadership
            self._recordings = {}

        canary = self._store.canary(ref)
        now = self._clock.now().timestamp()
        record = find_current(self._store.revisions(ref), canary) if canary is not None else None
        totals = self._read_totals(canary) if canary is not None else None
        if ref not in self._recordings:
            if record is None or totals is None:
                return None
            self._recordings[ref] = _begin(record, totals, now)
            self._recordings[ref].is_bake = canary is not None and self._is_baking(canary)
        recording = self._recordings[ref]

        # People who are paged look at these figures.
        page = bake_failures.find_open(self._store.records(ref), self._store.revisions(ref), self._clock.now())
        usual = _BAKE_WRITE_SECONDS if recording.is_bake and page is None else WRITE_SECONDS
        interval = max(usual, len(self._recordings) / _WRITES_PER_SECOND)
        step = interval / _PERIODS_PER_WRITE

        is_over = True
        if (
            canary
            and record
            and totals
            and (record.uid, record.attempt) == (recording.record.uid, recording.record.attempt)
        ):
            is_over = not (self._is_baking(canary) if recording.is_bake else self._is_running(canary))
            # While the last write of the analysis waits, the requests of the bake must not join its rows.
            is_in_bake = recording.has_ended and self._is_baking(canary)
            recording.has_ended = is_over
            if (is_over and not is_in_bake) or (not is_over and now - recording.sampled_at >= step):
                has_traffic = recording.is_bake or not record.weights or record.weights[-1].weight > 0
                recording.sample(totals, now, has_traffic=has_traffic)

        left = recording.written_at + (WRITE_SECONDS if is_over else interval) - now
        if left > 0:
            return min(left, step)
        await self._write(recording, leadership, final=is_over)
        if is_over:
            del self._recordings[ref]
        return step if not is_over or self.concerns(ref) else None

    async def _write(self, recording: _Recording, leadership: Leadership, *, final: bool) -> None:
        ref = recording.record.canary
        name = recording.record.name
        if recording.course and any(one.name == name for one in self._store.revisions(ref)):
            text = recording.dump(final=final)
            recording.written_at = self._clock.now().timestamp()
            leadership.check()
            await self._revision_updater.update(ref, name, lambda record: dataclasses.replace(record, comparison=text))

    def _is_baking(self, canary: Canary) -> bool:
        """Whether the release is in its bake. Flagger's promotion counts too, because a page can come before its
        end."""
        record = None if canary.is_under_analysis else find_current(self._store.revisions(canary.ref), canary)
        memory = read_verdict(record).memory
        return bool(memory.baselines if canary.phase in PRIMARY_CHANGING else memory.bake_ends_at)

    def _is_running(self, canary: Canary) -> bool:
        rollbacks = (one for one in self._store.records(canary.ref) if one.revision == canary.revision)
        return canary.is_under_analysis and not any(one.is_active for one in rollbacks)


def _begin(record: CanaryRevision, totals: Totals, now: float) -> _Recording:
    if (stored := read_comparison(record)) is not None:
        return _Recording(
            record,
            earlier=stored,
            first=totals,
            last=totals,
            course=stored.course,
            sampled_at=round(now),
            written_at=now,
        )

    nothing = NO_COUNTERS, NO_COUNTERS
    raised_at = next((one.since.timestamp() for one in record.weights if one.weight), now)
    since = math.floor(max(raised_at, now - WRITE_SECONDS))
    return _Recording(
        record,
        earlier=StoredComparison(record.attempt),
        first=nothing,
        last=nothing,
        course=(),
        sampled_at=since,
        written_at=-math.inf,
    )
