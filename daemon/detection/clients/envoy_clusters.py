"""Finds the requests that Envoy Gateway counts without a status, or with the wrong one. Pure.

Envoy counts a request in ``_total`` when it sends it, in ``_completed`` and by status when the headers of the answer
arrive, and in the histogram when the answer ends. So a request whose client gives up has no status, and an answer that
breaks off or stalls has the status 200, but no duration. Both are differences of counters. These also contain the
requests in progress, and the answers since Envoy last updated its histograms, which it does every 5 seconds.
"""

import dataclasses
import math
import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from daemon.detection.clients.request_counters import split_series
from daemon.model.measurements import GIVEN_UP, INCOMPLETE, RequestCounters, add_statuses

COUNTER = "envoy_cluster_upstream_rq"
_PARTS = ("total", "completed", "active", "retry", "pending_failure_eject", "time_count")
TOTALS = tuple(f"{COUNTER}_{part}" for part in _PARTS)
_CLUSTER = re.compile(r'envoy_cluster_name="([^"]*)"')
_STATUS = re.compile(r'envoy_response_code="(\d+)"')
_DOTTED = re.compile(r"envoy_cluster_(\w{1,253})_rule_(\d+)(?:_backend_(\d+))?_(upstream_rq\w*)")
_UNTIMED = frozenset({"101", "502", "503", "504"})
"""The statuses for which Envoy records no duration: that of a WebSocket, and the errors that it reports itself."""
_PAUSE_SECONDS = 10.0
"""If two reads are further apart than this, the losses between them belong to no measurement."""


def repair_name(line: str) -> str:
    """Returns the series with the right names of its metric and its cluster.

    Envoy ends the label of a cluster at the first dot of a route's name, and puts the rest in the metric's name.
    """
    name, brace, labels = line.partition("{")
    if (dotted := _DOTTED.fullmatch(name)) is None:
        return line
    rest, rule, backend, metric = dotted.groups()
    ending = f".{rest}/rule/{rule}" + (f"/backend/{backend}" if backend else "")
    return f"envoy_cluster_{metric}{brace}" + _CLUSTER.sub(lambda label: f'{label[0][:-1]}{ending}"', labels, count=1)


class Lost(NamedTuple):
    """Requests whose clients gave up before the headers, and answers that did not end."""

    given_up: float = 0.0
    incomplete: float = 0.0

    def add_to(self, counters: RequestCounters) -> RequestCounters:
        incomplete = min(self.incomplete, counters.requests - counters.failed - counters.rejected)
        return dataclasses.replace(
            counters,
            requests=counters.requests + self.given_up,
            failed=counters.failed + incomplete,
            rejected=counters.rejected + self.given_up,
            other_rejected=counters.other_rejected + self.given_up,
            abandoned=counters.abandoned + self.given_up,
            statuses=add_statuses(counters.statuses, ((GIVEN_UP, self.given_up), (INCOMPLETE, incomplete))),
        )


class Totals(NamedTuple):
    """The request counts of one Envoy cluster.

    ``begun`` requests do not include retries, ``answered`` ones have a status, and ``timeable`` ones a status with
    which a complete answer gets a duration. ``succeeded`` ones have no error status.
    """

    begun: float = 0.0
    answered: float = 0.0
    active: float = 0.0
    timeable: float = 0.0
    timed: float = 0.0
    succeeded: float = 0.0

    @property
    def lost(self) -> Lost:
        """The lost requests, on the assumption that the histogram has all answers."""
        return Lost(
            max(0.0, self.begun - self.answered - self.active), max(0.0, self.timeable - self.active - self.timed)
        )


def read_totals(lines: Mapping[str, Iterable[str]]) -> dict[str, Totals]:
    """Returns the totals by cluster. ``lines`` are the series of each metric."""
    parts = defaultdict[str, defaultdict[str, float]](lambda: defaultdict(float))
    for name in (COUNTER, *TOTALS):
        for line in lines.get(name, ()):
            labels, _, value = split_series(line)
            if value is None or (cluster := _CLUSTER.search(labels)) is None:
                continue
            own = parts[cluster[1]]
            if name != COUNTER:
                own[name.removeprefix(f"{COUNTER}_")] += value
            elif status := _STATUS.search(labels):
                own["untimed"] += value if status[1] in _UNTIMED else 0.0
                own["succeeded"] += value if status[1] < "400" else 0.0
    return {cluster: _to_totals(own) for cluster, own in parts.items() if {"total", "completed"} <= own.keys()}


def _to_totals(parts: defaultdict[str, float]) -> Totals:
    # A request that finds no connection is missing in the total, and each retry is there once more.
    begun = parts["total"] + parts["pending_failure_eject"] - parts["retry"]
    timeable = parts["completed"] - parts["untimed"]
    # Without the histogram, which an operator can turn off, nothing tells whether an answer has ended.
    timed = parts.get("time_count", timeable)
    return Totals(
        begun,
        answered=parts["completed"],
        active=parts["active"],
        timeable=timeable,
        timed=timed,
        succeeded=parts["succeeded"],
    )


class _Growth(NamedTuple):
    """How much a difference of counters has certainly grown. ``start`` is the least that it has ever been at most."""

    start: float = 0.0
    grown: float = 0.0

    def add(self, at_least: float, at_most: float) -> _Growth:
        start = min(self.start, at_most - self.grown)
        return _Growth(start, max(self.grown, at_least - start))


class _Cluster(NamedTuple):
    """What is known of the losses of one Envoy cluster.

    ``reported`` of the incomplete answers are in the counters. ``share`` of the new successes become further ones.
    ``succeeded_at_flush`` are the successes when the histogram was last updated.
    """

    last: Totals = Totals()
    given_up: _Growth = _Growth()
    incomplete: _Growth = _Growth()
    reported: float = 0.0
    share: float = 0.0
    succeeded_at_flush: float = 0.0

    def begin_anew(self, totals: Totals) -> _Cluster:
        """Keeps the counts, and forgets what has been lost since the last read."""
        given_up = _Growth(math.inf, self.given_up.grown)
        incomplete = _Growth(math.inf, self.incomplete.grown)
        return _Cluster(
            last=totals,
            given_up=given_up,
            incomplete=incomplete,
            reported=self.reported,
            share=self.share,
            succeeded_at_flush=totals.succeeded,
        )

    def add(self, totals: Totals, *, is_flushed: bool) -> _Cluster:
        unanswered = totals.begun - totals.answered
        given_up = self.given_up.add(unanswered - totals.active, unanswered)
        # An update of the histogram since the last read has all answers that had ended before that read.
        untimed = self.last.timeable - self.last.active - totals.timed if is_flushed else -math.inf
        incomplete = self.incomplete.add(untimed, totals.timeable - totals.timed)

        share = self.share
        succeeded_at_flush = self.succeeded_at_flush
        if is_flushed:
            # These answers are counted already, and as successes. So the next successes stand in for them, evenly.
            share = min(1.0, (incomplete.grown - self.reported) / max(1.0, totals.succeeded - succeeded_at_flush))
            succeeded_at_flush = totals.succeeded
        reported = min(incomplete.grown, self.reported + share * (totals.succeeded - self.last.succeeded))

        return _Cluster(
            last=totals,
            given_up=given_up,
            incomplete=incomplete,
            reported=reported,
            share=share,
            succeeded_at_flush=succeeded_at_flush,
        )


class LostRequests:
    """Counts the losses of one proxy from its first read on. The counts never fall, and contain only certain losses."""

    def __init__(self) -> None:
        self._clusters: dict[str, _Cluster] = {}
        self._has_flushed = False
        """Whether Envoy has updated its histograms since the last long pause between two reads."""
        self.read_at = -math.inf

    def add(self, totals: Mapping[str, Totals], now: float) -> dict[str, Lost]:
        """Takes the totals of one read, and returns the losses so far by cluster. ``now`` is the beginning of the
        read."""
        if now < self.read_at:
            return self._count()  # a later read has overtaken it, so its lower counters are no restart

        has_paused = now - self.read_at > _PAUSE_SECONDS
        self.read_at = now

        # A cluster is new, or starts at 0 again, when its backend gets a weight.
        known = {
            name: cluster
            for name, cluster in self._clusters.items()
            if name in totals and totals[name].answered >= cluster.last.answered
        }
        # Envoy updates all histograms together. That of a canary does not change if none of its answers ends.
        is_flushed = not has_paused and any(totals[name].timed > cluster.last.timed for name, cluster in known.items())

        self._clusters = {}
        self._has_flushed = not has_paused and (self._has_flushed or is_flushed)
        for name, current in totals.items():
            cluster = known.get(name, _Cluster())
            # The losses of stable count only from the first update. Those of a new canary must not count earlier.
            if has_paused or (name not in known and not self._has_flushed):
                cluster = cluster.begin_anew(current)
            self._clusters[name] = cluster.add(current, is_flushed=is_flushed)
        return self._count()

    def _count(self) -> dict[str, Lost]:
        return {
            name: Lost(cluster.given_up.grown, math.floor(cluster.reported)) for name, cluster in self._clusters.items()
        }
