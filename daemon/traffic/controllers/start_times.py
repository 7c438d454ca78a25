"""Corrects the time at which the analysis of a revision has started. Earlier alerts do not roll the revision back.

The time of a controller can be too early: it stays when a new revision replaces one that is still analysed. An estimate
from ``managedFields`` can be too late: it changes with every write, also one of ``replicas``.

A controller whose clock is behind also states too early a time. The write that begins or ends a release shows by how
much. Later writes change nothing, so neither a slow one nor a clock that has jumped can look like a new analysis.

An analysis has started before a replica observes it, whatever the clock of a controller or an API server says.
"""

import dataclasses
import datetime
from collections.abc import Iterable, Sequence

from daemon.model.canary import Canary, Workload
from daemon.model.revision import CanaryRevision, RevisionPhase, newest

_MAX_LEAD = datetime.timedelta(seconds=2)
"""Pullback knows the time of the API server only to about a second."""
_MOMENT = datetime.timedelta(milliseconds=1)
"""Kubernetes states its times in whole seconds. This puts two deployments of one second in order."""


def correct_analysis_start(canary: Canary, known: Canary, now: datetime.datetime) -> Canary:
    """The analysis of a new revision starts when this replica observes it. ``known`` is the earlier observation."""
    if not known.revision:
        return canary
    started_at = canary.analysis_started_at
    if started_at is not None and known.is_releasing != canary.is_releasing:
        started_at += canary.clock_lag
        canary = with_start(canary, started_at)
    if (known.revision, known.config_hash) == (canary.revision, canary.config_hash):
        known_start = known.analysis_started_at
        is_same_analysis = known.is_releasing and canary.is_releasing and known.analysis_id == canary.analysis_id
        if started_at is not None and known_start is not None and (is_same_analysis or known_start > started_at):
            return dataclasses.replace(canary, analysis_started_at=known_start)
        return canary
    if known.is_under_analysis and canary.is_under_analysis:
        later = now if started_at is None else max(started_at, now)
        return dataclasses.replace(canary, analysis_started_at=later)
    return canary


def use_recorded_start(canary: Canary, revisions: Iterable[CanaryRevision]) -> Canary:
    """Another replica can have observed the start, and written it to the record of the revision."""
    started_at = canary.analysis_started_at
    if started_at is None:
        return canary
    records = [one for one in revisions if one.revision == canary.revision]
    if canary.is_start_estimated or not canary.has_controller:
        # A record that has ended belongs to an earlier release of the same pod template.
        starts = (one.started_at for one in records if one.phase is RevisionPhase.ANALYSING)
        is_promoted = canary.revision == canary.promoted_revision
        return canary if is_promoted else with_start(canary, min([started_at, *filter(None, starts)]))
    if not canary.is_under_analysis:
        return canary
    return with_start(canary, max([started_at, *(one.started_at for one in records if one.started_at)]))


def restart_after_return(canary: Canary, workload: Workload | None, revisions: Sequence[CanaryRevision]) -> Canary:
    """Without a controller, a pod template that returns after another one starts a new analysis.

    ``helm upgrade --rollback-on-failure`` can restore it before its record has ended. With the start of that record,
    the failed revision would stay the newest one for ever.
    """
    if canary.has_controller or workload is None or workload.template_hash != canary.revision:
        return canary
    other = newest(record for record in revisions if record.revision != canary.revision and record.started_at)
    replaced_at = other.started_at if other is not None else None
    started_at = canary.analysis_started_at
    returned_at = workload.template_changed_at
    if started_at and replaced_at and returned_at and started_at < replaced_at <= returned_at:
        return with_start(canary, max(returned_at, replaced_at + _MOMENT))
    return canary


def limit_start(canary: Canary, now: datetime.datetime) -> Canary:
    """The canary with a start that is not in the future. Each alert would look older than such a start."""
    started_at = canary.analysis_started_at
    return with_start(canary, now) if started_at is not None and started_at > now + _MAX_LEAD else canary


def with_start(canary: Canary, started_at: datetime.datetime | None) -> Canary:
    is_same = started_at == canary.analysis_started_at
    return canary if is_same else dataclasses.replace(canary, analysis_started_at=started_at)
