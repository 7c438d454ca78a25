"""Holds a release if another service of its namespace gets an outage right after the canary's weight has risen.

A backend that renames a field still answers 200, and only its caller fails. But this can be a coincidence, so it moves
no traffic: a person decides. The held release stores the outage and follows it itself, so a new leader keeps the hold.
"""

import dataclasses
import datetime
from collections.abc import Callable, Mapping
from typing import NamedTuple

from daemon.detection.policy.rules import RuleName
from daemon.detection.policy.service import Reading
from daemon.detection.policy.whole_service import attribution, baselines, blame
from daemon.detection.policy.whole_service import outage as outages
from daemon.detection.policy.whole_service.stages import Service
from daemon.model.release_memory import NeighborOutage, Outage, OutagePhase, ReleaseMemory
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.model.weights import FULL_PERCENT

_BASELINE_SECONDS = 300.0
"""The baseline of a service between its own releases is renewed after this time, because the releases of a namespace
can overlap for days."""
_LATE_ANSWER_SECONDS = 45.0
"""The time from the first harm by a canary until its strike, and then until the clients of its last requests give
up."""
_MOST_NAMED = 20
_OPEN = frozenset({OutagePhase.HELD, OutagePhase.TOLERATED, OutagePhase.CUT})


class Report(NamedTuple):
    """The outage of one service. ``is_own`` is true if its own new version, or one that has paged, explains it."""

    outage: Outage
    is_own: bool


def _list_nobody(_: str) -> tuple[str, ...]:
    return ()


class Neighbors(NamedTuple):
    """What a release knows of the other services of its namespace."""

    reports: Mapping[str, Report] = {}
    list_held: Callable[[str], tuple[str, ...]] = _list_nobody
    """The names of the releases that are held for the service with this name."""


# -- the service that fails


def watch(service: Service, at: datetime.datetime, *, is_wanted: bool) -> Service:
    """Begins, renews or ends the comparison of a service with its past between its own releases. It runs only while
    another service is released."""
    if service.watched_since is None and not is_wanted:
        return service
    if service.watched_since is not None and is_wanted:
        is_old = outages.seconds_between(service.watched_since, at) >= _BASELINE_SECONDS
        has_baseline = any(state.baseline is not None for state in service.sources.values())
        if has_baseline and not (is_old and _is_calm(service)):
            return service
    present = baselines.accept_present((), service.sources) if is_wanted else ()
    service = dataclasses.replace(service, sources=baselines.use(service.sources, present))
    return dataclasses.replace(service.restart(), watched_since=at if is_wanted else None)


def _is_calm(service: Service) -> bool:
    watches = (*state.course.harms.total.watches.values() for state in service.sources.values())
    return not any(service.troubles.values()) and all(watch.run is None for watch in watches)


def report_analysed(memory: ReleaseMemory) -> Report | None:
    """Returns the outage of a service whose own canary is under analysis, or None."""
    outage = memory.outage
    share = memory.weight / FULL_PERCENT
    if outage is None or outage.phase not in {*_OPEN, OutagePhase.ONLY_STABLE}:
        return None
    if outage.phase is OutagePhase.ONLY_STABLE:
        return Report(outage, is_own=True)
    if share == 1:
        return Report(outage, is_own=outage.follows_weight)
    # Requests that hung on its canary end only after that canary has lost its traffic.
    is_young = outage.seconds < _LATE_ANSWER_SECONDS
    can_be_canary = is_young or attribution.fits_share(outage.symptom, share)
    return Report(outage, is_own=outage.symptom.is_undivided and can_be_canary)


def report_alone(service: Service, at: datetime.datetime, *, is_promoted: bool) -> Report | None:
    """Returns the outage of a service with one version, or None."""
    if not (is_promoted or service.watched_since) or (found := service.find_trouble(1.0)) is None:
        return None
    return Report(outages.begin(found, ReleaseMemory(), at), is_own=is_promoted and found.is_from_start)


# -- the release that is held


def find_open(memory: ReleaseMemory) -> NeighborOutage | None:
    """The outage of another service for which the release is still held."""
    neighbor = memory.neighbor
    return None if neighbor is None or neighbor.is_over else neighbor


def observe(memory: ReleaseMemory, reading: Reading, at: datetime.datetime, *, is_alone: bool) -> ReleaseMemory:
    """Adds a reading of the service for which the release is held."""
    if (neighbor := find_open(memory)) is None:
        return memory
    outage = outages.observe(neighbor.outage, reading, at, is_alone=is_alone)
    return dataclasses.replace(memory, neighbor=dataclasses.replace(neighbor, outage=outage))


def advance(
    service: Service, memory: ReleaseMemory, neighbors: Neighbors, at: datetime.datetime, *, is_resumed: bool
) -> ReleaseMemory:
    """Begins, follows or ends the hold of a release for a neighbor's outage. ``is_resumed`` is true if a person has
    ended a hold of this release."""
    neighbor = memory.neighbor
    if (held_for := find_open(memory)) is not None:
        neighbor = _follow(held_for, memory, neighbors, at, is_resumed=is_resumed)
    elif not (is_resumed or memory.is_fix or memory.outage):
        neighbor = _find_new(service, memory, neighbors, at) or neighbor
    return memory if neighbor is memory.neighbor else dataclasses.replace(memory, neighbor=neighbor)


def _find_new(
    service: Service, memory: ReleaseMemory, neighbors: Neighbors, at: datetime.datetime
) -> NeighborOutage | None:
    # An outage that this service has shared, or that has held it before, is decided already.
    decided = service.ended, memory.neighbor.outage if memory.neighbor else None
    decided_at = max((outage.harmed_at for outage in decided if outage is not None), default=None)
    for name, (outage, is_own) in sorted(neighbors.reports.items()):
        is_new = decided_at is None or outage.since > decided_at
        if is_new and not is_own and outages.follows(outage.since, memory.raised_at):
            held = dataclasses.replace(outages.enter(outage, OutagePhase.HELD, at), weight=memory.weight)
            return NeighborOutage(name, held)
    return None


def _follow(
    neighbor: NeighborOutage, memory: ReleaseMemory, neighbors: Neighbors, at: datetime.datetime, *, is_resumed: bool
) -> NeighborOutage | None:
    outage = neighbor.outage
    report = neighbors.reports.get(neighbor.name)
    has_other_cause = memory.outage is not None or (report is not None and report.is_own)
    if has_other_cause and not neighbor.releases:
        return None
    # After a page, only the good answers of that service or a person end the hold.
    has_run_out = not neighbor.releases and outages.seconds_between(outage.since, at) >= blame.LONGEST_HOLD_SECONDS
    if is_resumed or has_run_out or outages.has_ended(outage, at):
        return dataclasses.replace(neighbor, is_over=True)
    if neighbor.releases or not outage.is_overdue:
        return neighbor
    # The list stays as it is, so that only its first release sends the page.
    evidence = outage.evidence if report is None else report.outage.evidence
    releases = neighbors.list_held(neighbor.name)[:_MOST_NAMED]
    return NeighborOutage(neighbor.name, dataclasses.replace(outage, evidence=evidence), releases)


def apply(verdict: CanaryVerdict) -> CanaryVerdict:
    """Makes the verdict suspect while the release is held for a neighbor. Whatever is known against the canary itself
    comes first."""
    neighbor = find_open(verdict.memory)
    if neighbor is None or verdict.state in {VerdictState.SUSPECT, VerdictState.FAILING}:
        return verdict
    evidence = f"{neighbor.name} began to fail right after this canary got more traffic: {neighbor.outage.evidence}"
    return dataclasses.replace(
        verdict,
        state=VerdictState.SUSPECT,
        evidence=evidence,
        is_lasting=False,
        awaits_evidence=False,
        rule=RuleName.NEIGHBOR_OUTAGE,
    )
