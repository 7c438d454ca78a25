"""Gauges that are computed from the current state at each scrape, so that deleted canaries leave no series.

Ten thousand canaries take about 0.2 s. Their series are written in batches, so that alerts do not wait for a scrape.
"""

import dataclasses
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping, Sequence

from prometheus_client import generate_latest
from prometheus_client.core import GaugeMetricFamily
from prometheus_client.registry import Collector

from daemon.model.canary import CanaryPhase, CanaryRef
from daemon.model.measurements import MeasurementState

_BATCH_SIZE = 50
"""Canaries that are written before other tasks can run. This takes about 1 ms."""


@dataclasses.dataclass(frozen=True, slots=True)
class CanaryMetrics:
    """The state of one canary."""

    ref: CanaryRef
    phase: CanaryPhase
    weight: float


@dataclasses.dataclass(frozen=True, slots=True)
class MetricsSource:
    """Functions that return the current state."""

    canaries: Callable[[], AsyncIterator[CanaryMetrics]]
    in_progress: Callable[[], int]
    watch_ages: Callable[[], Iterable[tuple[str, float]]]
    watchdog_age: Callable[[], float | None]
    undelivered: Callable[[], Awaitable[Mapping[str, int]]]
    """Rollbacks with undelivered notices, by channel."""
    closed_gates: Callable[[], Awaitable[Sequence[tuple[CanaryRef, str, float]]]]
    """Canary, gate, and the seconds for which the gate has been closed for another reason than a soak time."""
    drills: Callable[[], Mapping[str, float]]
    """Unix time at which the last drill ended, by outcome."""
    unreadable: Callable[[], Mapping[str, int]]
    """Unreadable objects, by kind."""
    detection: Callable[[], Sequence[MeasurementState]] = tuple
    """The canaries whose requests are measured."""


async def render(source: MetricsSource) -> bytes:
    """All gauges in the Prometheus text format 0.0.4."""
    weights, phases = _BatchedFamily(_weight), _BatchedFamily(_phase)
    batch: list[CanaryMetrics] = []
    async for canary in source.canaries():
        batch.append(canary)
        if len(batch) == _BATCH_SIZE:
            weights.add(batch)
            phases.add(batch)
            batch.clear()
    weights.add(batch)
    phases.add(batch)
    families = [
        _watch_age(source.watch_ages()),
        _in_progress(source.in_progress()),
        _undelivered(await source.undelivered()),
        _closed_gates(await source.closed_gates()),
        _drills(source.drills()),
        _unreadable(source.unreadable()),
        *_detection(source.detection()),
        *_watchdog_age(source.watchdog_age()),
    ]
    return b"".join([*weights.parts, *phases.parts, *(_render_family(family) for family in families)])


class _BatchedFamily:
    """One metric family that is written in several parts. Only the first part has the HELP and TYPE lines."""

    def __init__(self, build: Callable[[Sequence[CanaryMetrics]], GaugeMetricFamily]) -> None:
        self._build = build
        self.parts: list[bytes] = []

    def add(self, canaries: Sequence[CanaryMetrics]) -> None:
        text = _render_family(self._build(canaries))
        self.parts.append(text.split(b"\n", 2)[2] if self.parts else text)


class _FamilyCollector(Collector):
    """A collector of one metric family, as ``generate_latest`` requires it."""

    def __init__(self, family: GaugeMetricFamily) -> None:
        self._family = family

    def collect(self) -> Iterable[GaugeMetricFamily]:
        yield self._family


def _render_family(family: GaugeMetricFamily) -> bytes:
    return generate_latest(_FamilyCollector(family))


def _weight(canaries: Sequence[CanaryMetrics]) -> GaugeMetricFamily:
    family = GaugeMetricFamily(
        "pullback_canary_weight",
        "Percent of traffic that the routes send to the canary.",
        labels=["namespace", "canary"],
    )
    for canary in canaries:
        family.add_metric([canary.ref.namespace, canary.ref.name], canary.weight)
    return family


def _phase(canaries: Sequence[CanaryMetrics]) -> GaugeMetricFamily:
    family = GaugeMetricFamily(
        "pullback_canary_phase", "1 for the current phase of the canary.", labels=["namespace", "canary", "phase"]
    )
    for canary in canaries:
        family.add_metric([canary.ref.namespace, canary.ref.name, canary.phase.value or "None"], 1)
    return family


def _watch_age(ages: Iterable[tuple[str, float]]) -> GaugeMetricFamily:
    family = GaugeMetricFamily(
        "pullback_watch_age_seconds", "Seconds since a watch last received data.", labels=["kind"]
    )
    for kind, age in ages:
        family.add_metric([kind], age)
    return family


def _in_progress(count: int) -> GaugeMetricFamily:
    return GaugeMetricFamily("pullback_rollbacks_in_progress", "Active rollbacks.", value=count)


def _undelivered(counts: Mapping[str, int]) -> GaugeMetricFamily:
    family = GaugeMetricFamily(
        "pullback_notices_undelivered",
        "Rollbacks with messages that the channel has not accepted.",
        labels=["channel"],
    )
    for channel, count in counts.items():
        family.add_metric([channel], count)
    return family


def _closed_gates(gates: Sequence[tuple[CanaryRef, str, float]]) -> GaugeMetricFamily:
    family = GaugeMetricFamily(
        "pullback_gate_closed_seconds",
        "Seconds for which a gate has been closed for another reason than a soak time.",
        labels=["namespace", "canary", "hook"],
    )
    for ref, gate, seconds in gates:
        family.add_metric([ref.namespace, ref.name, gate], seconds)
    return family


def _drills(ended_at: Mapping[str, float]) -> GaugeMetricFamily:
    family = GaugeMetricFamily(
        "pullback_last_drill_timestamp_seconds",
        "Unix time at which the last drill with this outcome ended.",
        labels=["outcome"],
    )
    for outcome, time in ended_at.items():
        family.add_metric([outcome], time)
    return family


def _unreadable(counts: Mapping[str, int]) -> GaugeMetricFamily:
    family = GaugeMetricFamily(
        "pullback_unreadable_objects",
        "Objects that exceed a size limit or have an unexpected form. Their last readable state stays in use.",
        labels=["kind"],
    )
    for kind, count in counts.items():
        family.add_metric([kind], count)
    return family


def _detection(measured: Sequence[MeasurementState]) -> Iterable[GaugeMetricFamily]:
    evidence = GaugeMetricFamily(
        "pullback_detection_evidence",
        "Evidence that the canary is worse than stable. 1000: the probability of a false alarm is 1 in 1000.",
        labels=["namespace", "canary"],
    )
    age = GaugeMetricFamily(
        "pullback_detection_age_seconds",
        "Seconds since the requests of the canary were last measured.",
        labels=["namespace", "canary"],
    )
    unreadable = GaugeMetricFamily(
        "pullback_detection_unreadable_pods", "Pods whose request metrics cannot be read.",
        labels=["namespace", "canary"],
    )  # fmt: skip
    for one in measured:
        names = [one.canary.namespace, one.canary.name]
        evidence.add_metric(names, one.evidence)
        age.add_metric(names, one.age)
        unreadable.add_metric(names, one.unreadable_pods)
    return evidence, age, unreadable


def _watchdog_age(age: float | None) -> Iterable[GaugeMetricFamily]:
    if age is not None:
        yield GaugeMetricFamily(
            "pullback_watchdog_age_seconds",
            "Seconds since the Watchdog alert last arrived, or since the start.",
            value=age,
        )
