"""Turns the counters of one pod into counters of its users' requests, which never decrease.

An application can count probes and the reads of its metrics without a label that tells them apart. It can also restart,
or answer from several processes that each have their own counters.
"""

import dataclasses
import math

from daemon import errors, protocols
from daemon.model.measurements import MeasuredPod, RequestCounters, add_up

_CALIBRATIONS = 5
_DECREASE_SECONDS, _WORKERS_SECONDS = 30.0, 120.0
"""Two decreases in the first time mean several processes. The pod is then unreadable for the second time."""
_RESTARTED = 0.5
"""A proxy whose counters keep more than this part has not restarted. It has removed unused series."""
_STALLED_SECONDS, _UNANSWERED_SECONDS = 2.0, 30.0
"""A sidecar does not know the requests in progress. If it counts none for the first time, its application is asked.
Without an answer, the next question waits for the second time."""
_MIN_NEW_FILES = 50
"""Without a gauge, requests that hang show as connections. A pool of connections rarely grows by this many."""


class PodCounter:
    """``decreased_at`` is the time at which a counter of the pod last decreased."""

    def __init__(self, metrics: protocols.PodMetrics) -> None:
        self._metrics = metrics
        self._last: RequestCounters | None = None
        self._read_at = 0.0
        self._total = RequestCounters()
        self._counts_reads = True
        """Until the counters are the same in two reads."""
        self._calibrations = 0
        self._due_probes = 0.0
        self._crashes = 0
        self._ask_application_at = math.inf
        self._open_files = math.inf
        """The fewest since a request of a user last completed."""
        self._has_workers_until = -math.inf
        self.decreased_at = -math.inf

    async def read(self, pod: MeasuredPod, now: float) -> RequestCounters:
        """The requests since the first read. Raises ExternalError."""
        if pod.crashes != self._crashes:
            self._crashes, self._has_workers_until, self.decreased_at = pod.crashes, -math.inf, -math.inf
        self._add(await self._metrics.read(pod), pod, now)
        if self._total.is_from_application and self._counts_reads and self._calibrations < _CALIBRATIONS:
            self._calibrations += 1
            self._add(await self._metrics.read(pod), pod, now)
        if pod.has_sidecar and len(pod.endpoints) > 1 and now >= self._ask_application_at:
            await self._ask_application(pod, now)
        if now < self._has_workers_until:
            raise errors.Rejected(
                f"pod {pod.name}: its counters fall without a restart, as with several workers behind one port; use "
                "the multiprocess mode of its exporter (PROMETHEUS_MULTIPROC_DIR), or one worker per pod"
            )
        return self._total

    def _add(self, counters: RequestCounters, pod: MeasuredPod, now: float) -> None:
        last, seconds = self._last, now - self._read_at
        self._last, self._read_at = counters, now
        if last is None or last.source != counters.source:
            self._total, self._ask_application_at = counters.since(counters), now + _STALLED_SECONDS
            return
        if counters.is_below(last):
            if counters.is_from_application and now - self.decreased_at < _DECREASE_SECONDS:
                self._has_workers_until = now + _WORKERS_SECONDS
            self.decreased_at = now
            if counters.is_from_application or counters.requests > _RESTARTED * last.requests:
                return
        new = counters.since(last)
        if counters.is_from_application:
            new = self._without_monitoring(new, pod, seconds)
        if new.requests:
            self._open_files, self._ask_application_at = counters.open_files, now + _STALLED_SECONDS
        is_kept = pod.has_sidecar and not counters.is_from_application and not new.requests
        self._total = dataclasses.replace(
            add_up((self._total, new)),
            source=counters.source,
            is_from_application=counters.is_from_application,
            in_progress=self._total.in_progress if is_kept else self._in_progress(counters),
        )

    async def _ask_application(self, pod: MeasuredPod, now: float) -> None:
        self._ask_application_at, in_progress = now + _STALLED_SECONDS, math.inf
        try:
            application = dataclasses.replace(pod, endpoints=pod.endpoints[1:], has_sidecar=False)
            in_progress = self._in_progress(await self._metrics.read(application))
        except errors.ExternalError:
            self._ask_application_at = now + _UNANSWERED_SECONDS
        self._total = dataclasses.replace(self._total, in_progress=in_progress)

    def _in_progress(self, counters: RequestCounters) -> float:
        self._open_files = min(self._open_files, counters.open_files)
        opened = counters.open_files - self._open_files
        return opened if counters.in_progress == math.inf and opened >= _MIN_NEW_FILES else counters.in_progress

    def _without_monitoring(self, new: RequestCounters, pod: MeasuredPod, seconds: float) -> RequestCounters:
        succeeded = new.requests - new.failed - new.rejected
        self._counts_reads = self._counts_reads and succeeded >= 1
        reads, probes = float(self._counts_reads), 0.0
        if new.includes_probes:
            # Each probe can come up to one period earlier than its average rate says.
            due = min(self._due_probes, len(pod.probe_periods)) + sum(seconds / one for one in pod.probe_periods)
            probes = max(0.0, min(math.floor(due) + len(pod.probe_periods), new.requests - new.rejected - reads))
            self._due_probes = due - probes
        removed = reads + probes
        return dataclasses.replace(
            new, requests=new.requests - removed, failed=new.failed - max(0.0, removed - succeeded),
            buckets=tuple((limit, max(0.0, count - removed)) for limit, count in new.buckets),
        )  # fmt: skip
