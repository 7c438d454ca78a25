"""Turns the counters of one pod into counters of its users' requests, which never decrease.

An application can count probes and the reads of its metrics without a label that tells them apart. It can also restart,
or answer from several processes that each have their own counters.
"""

import asyncio
import dataclasses
import math

from daemon.detection.policy.pacing.read_cost import EXTRA_SHARE, ReadCost
from daemon.detection.protocols import PodMetrics
from daemon.detection.sampling.cpu_meter import metered
from daemon.model.measurements import MAX_ENDPOINTS, EndpointCounters, MeasuredPod, RequestCounters, add_up
from daemon.monitoring.request_metrics import families
from daemon.util import errors

_CALIBRATIONS = 5
"""At most so many second reads find out whether a pod counts the reads of its metrics."""
_CHEAP_SECONDS = 0.02
"""A pod whose answer takes longer than this is calibrated only once."""
_DECREASE_SECONDS = 30.0
"""Two decreases of a pod's counters within this time mean several processes."""
_WORKERS_SECONDS = 600.0
"""A pod with several processes counts as unreadable for this time."""
_SURVEY_ROUNDS = 3
_SURVEY_READS = 4
_ROUNDING = 1e-5
_RESTARTED = 0.5
"""A proxy whose counters keep more than this part has not restarted. It has removed unused series."""
_STALLED_SECONDS = 2.0
"""If a sidecar counts no request for this time, its application is asked. A sidecar does not know the requests in
progress."""
_UNANSWERED_SECONDS = 30.0
"""After the application behind a sidecar has not answered, the next question waits for this time."""
_MIN_NEW_FILES = 50
"""Without a gauge, so many new open files count as requests that hang. A pool of connections rarely grows by this
many."""


class PodCounter:
    """Counts the requests of users to one pod. ``decreased_at`` is the time at which a counter of the pod last
    decreased. ``last`` is its last answer."""

    def __init__(self, metrics: PodMetrics, *, counts_reads: bool = True) -> None:
        """``counts_reads`` is false if another pod of this version has shown that it does not count them."""
        self._metrics = metrics
        self.last: RequestCounters | None = None
        self._read_at = 0.0
        self._total = RequestCounters()
        self.counts_reads = counts_reads
        """Whether the pod counts the reads of its metrics. It is true until the counters are the same in two reads."""
        self._calibrations = 0
        self._due_probes = 0.0
        self._missed_probes = 0.0
        """Probes that were certainly sent, and that the pod has not counted."""
        self.cost = ReadCost()
        self._crashes = 0
        self._ask_application_at = math.inf
        self._open_files = math.inf
        """The fewest open files since a request of a user last completed."""
        self._has_workers_until = -math.inf
        self.decreased_at = -math.inf

    async def read(self, pod: MeasuredPod, now: float, *, calibrates: bool = True) -> RequestCounters:
        """The requests since the first read. Raises ExternalError.

        With ``calibrates``, a second read can follow at once, which shows whether the pod counts the reads.
        """
        if pod.crashes != self._crashes:
            self._crashes = pod.crashes
            self._has_workers_until = -math.inf
            self.decreased_at = -math.inf

        self._add(await self._ask(pod), pod, now)
        calibrations = _CALIBRATIONS if min(self.cost.answers) < _CHEAP_SECONDS else 1
        if calibrates and self._total.is_from_application and self.counts_reads and self._calibrations < calibrations:
            self._calibrations += 1
            self._add(await self._ask(pod), pod, now)
        if pod.has_sidecar and len(pod.endpoints) > 1 and now >= self._ask_application_at:
            await self._ask_application(pod, now)

        if self.has_workers:
            raise errors.Rejected(
                f"pod {pod.name}: its counters fall without a restart, as with {families.SEVERAL_WORKERS}; "
                f"{families.find_workers_remedy(self._total.source)}"
            )
        return self._total

    @property
    def has_workers(self) -> bool:
        """Whether several processes answer, each with its own counters."""
        return self._read_at < self._has_workers_until

    async def look_for_workers(self, pod: MeasuredPod) -> None:
        """Settles ``has_workers`` right after a read. Raises ExternalError.

        One worker of an idle server can accept every connection, also several that arrive together. Each read
        therefore begins while a worker is busy with the previous one.
        """
        if self.last is None or not self.last.is_from_application:
            return
        earlier = [self.last]
        for _ in range(_SURVEY_ROUNDS):
            gap = min(*self.cost.answers, *(one.answer_seconds for one in earlier)) / 2
            reads = (metered(self._read_after, pod, place * gap) for place in range(_SURVEY_READS))
            answers = await asyncio.gather(*reads)
            if any(_has_fallen(new, old) for new in answers for old in earlier):
                self._has_workers_until = self._read_at + _WORKERS_SECONDS
                return
            earlier += answers

    async def _read_after(self, pod: MeasuredPod, seconds: float) -> RequestCounters:
        await asyncio.sleep(seconds)
        return await self._metrics.read(pod)

    async def _ask(self, pod: MeasuredPod) -> RequestCounters:
        clock = asyncio.get_running_loop().time
        began = clock()
        seconds = math.inf
        try:
            counters = await self._metrics.read(pod)
            seconds = counters.answer_seconds
        finally:
            self.cost = self.cost.add(min(seconds, clock() - began))
        return counters

    def _add(self, counters: RequestCounters, pod: MeasuredPod, now: float) -> None:
        last = self.last
        seconds = now - self._read_at
        self.last = counters
        self._read_at = now
        if last is None or last.source != counters.source:
            self._total = counters.since(counters)
            self._ask_application_at = now + _STALLED_SECONDS
            return

        if _has_fallen(counters, last):
            if counters.is_from_application and (self.has_workers or now - self.decreased_at < _DECREASE_SECONDS):
                self._has_workers_until = now + _WORKERS_SECONDS
            self.decreased_at = now
            if counters.is_from_application or counters.requests > _RESTARTED * last.requests:
                return

        new = counters.since(last)
        if len(last.endpoints) >= MAX_ENDPOINTS:
            # An endpoint that the last answer has left out would bring all its earlier requests.
            new = dataclasses.replace(new, endpoints=_common_endpoints(new, last))
        if counters.is_from_application:
            new = self._without_monitoring(new, pod, seconds)
        if new.requests:
            self._open_files = counters.open_files
            self._ask_application_at = now + _STALLED_SECONDS

        is_kept = pod.has_sidecar and not counters.is_from_application and not new.requests
        total = add_up((self._total, new))
        self._total = dataclasses.replace(
            total,
            buckets=total.buckets if counters.buckets else (),
            endpoints=_common_endpoints(total, counters),
            source=counters.source,
            is_from_application=counters.is_from_application,
            hides_exceptions=counters.hides_exceptions,
            in_progress=self._total.in_progress if is_kept else self._in_progress(counters),
        )

    async def _ask_application(self, pod: MeasuredPod, now: float) -> None:
        self._ask_application_at = now + _STALLED_SECONDS
        in_progress = math.inf
        try:
            application = dataclasses.replace(pod, endpoints=pod.endpoints[1:], has_sidecar=False)
            answer = await self._metrics.read(application)
            in_progress = self._in_progress(answer)
            if answer.answer_seconds < math.inf:
                self._ask_application_at = now + max(_STALLED_SECONDS, answer.answer_seconds / EXTRA_SHARE)
        except errors.ExternalError:
            self._ask_application_at = now + _UNANSWERED_SECONDS
        self._total = dataclasses.replace(self._total, in_progress=in_progress)

    def _in_progress(self, counters: RequestCounters) -> float:
        self._open_files = min(self._open_files, counters.open_files)
        opened = counters.open_files - self._open_files
        return opened if counters.in_progress == math.inf and opened >= _MIN_NEW_FILES else counters.in_progress

    def _without_monitoring(self, new: RequestCounters, pod: MeasuredPod, seconds: float) -> RequestCounters:
        succeeded = new.requests - new.failed - new.rejected
        self.counts_reads = self.counts_reads and succeeded >= 1
        removed = float(self.counts_reads)
        if new.includes_probes and pod.probe_periods:
            removed += self._count_probes(pod.probe_periods, seconds, succeeded - removed, new.failed)
        return dataclasses.replace(
            new,
            requests=new.requests - removed,
            failed=new.failed - max(0.0, removed - succeeded),
            buckets=tuple((limit, max(0.0, count - removed)) for limit, count in new.buckets),
        )

    def _count_probes(self, periods: tuple[float, ...], seconds: float, succeeded: float, failed: float) -> float:
        """Returns how many of the new requests are taken for probes.

        Each probe can come up to one period earlier or later than its average rate says. A success is taken for a probe
        that can have come, and a failure only for one that must have come.
        """
        due = self._due_probes + sum(seconds / one for one in periods)
        probes = max(0.0, min(math.floor(due) + len(periods), succeeded))
        if self._missed_probes < 1:
            overdue = math.floor(due - probes) - len(periods) + 1
            probes += max(0.0, min(overdue, failed))
        self._due_probes = min(due - probes, len(periods))
        self._missed_probes += due - probes - self._due_probes
        return probes


def _has_fallen(counters: RequestCounters, before: RequestCounters) -> bool:
    """Whether a counter, or the sum of the durations, has fallen. Workers that take turns have the same numbers of
    requests, but not the same sums of durations."""
    is_timed = counters.is_from_application and bool(counters.buckets)
    return counters.is_below(before) or (is_timed and counters.duration < before.duration * (1 - _ROUNDING))


def _common_endpoints(counters: RequestCounters, other: RequestCounters) -> tuple[EndpointCounters, ...]:
    names = {one.name for one in other.endpoints}
    return tuple(one for one in counters.endpoints if one.name in names)
