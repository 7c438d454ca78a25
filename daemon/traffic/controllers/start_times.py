"""Corrects the time at which the analysis of a revision has started. Earlier alerts do not roll the revision back.

- The time of a controller can be too early: it stays when a new revision replaces one that is still analysed.
- A controller whose clock is behind also states too early a time. The write that begins or ends a release shows by how
  much.
- Later writes change nothing, so neither a slow one nor a clock that has jumped can look like a new analysis.
- An estimate from ``managedFields`` can be too late: it changes with every write, also one of ``replicas``.
- An analysis has started before a replica observes it, whatever the clock of a controller or an API server says.
"""

import dataclasses
import datetime
from collections.abc import Iterable, Sequence

from daemon.model.canary import Canary, Workload
from daemon.model.revision import CanaryRevision, RevisionPhase, newest

_MAX_LEAD = datetime.timedelta(seconds=2)
"""How far a start may lie in the future. Pullback knows the time of the API server only to about a second."""
_MOMENT = datetime.timedelta(milliseconds=1)
"""The distance that puts two deployments of one second in order. Kubernetes states its times in whole seconds."""


def correct_analysis_start(canary: Canary, known: Canary, now: datetime.datetime) -> Canary:
    """The canary with its start corrected by ``known``, which is this replica's earlier observation of it.

    The analysis of a revision that replaces another one starts when this replica observes it. If that is at 12:10, and
    the controller still states the 12:00 of the replaced revision, the start is 12:10.
    """
    if not known.revision:
        return canary
    canary = _add_clock_lag(canary, known)

    is_same_release = (known.revision, known.config_hash) == (canary.revision, canary.config_hash)
    if is_same_release:
        return _keep_known_start(canary, known)

    if known.is_under_analysis and canary.is_under_analysis:
        started_at = canary.analysis_started_at
        later = now if started_at is None else max(started_at, now)
        return dataclasses.replace(canary, analysis_started_at=later)
    return canary


def _add_clock_lag(canary: Canary, known: Canary) -> Canary:
    """Moves the start by the lag of the controller's clock, if a release has just begun or ended.

    If the controller states 12:00, and the API server has stored that write at 12:03, the start is 12:03.
    """
    started_at = canary.analysis_started_at
    if started_at is None or known.is_releasing == canary.is_releasing:
        return canary
    return with_start(canary, started_at + canary.clock_lag)


def _keep_known_start(canary: Canary, known: Canary) -> Canary:
    """Keeps the known start while the same analysis runs. Another analysis of the release can only make it later.

    So can the ReplicaSet of a Rollout, if it arrives after the Rollout. Its time is that of the API server.
    """
    started_at = canary.analysis_started_at
    known_start = known.analysis_started_at
    if started_at is None or known_start is None:
        return canary

    is_same_analysis = known.is_releasing and canary.is_releasing and known.analysis_id == canary.analysis_id
    has_same_pods = known.pod_content_hash == canary.pod_content_hash
    if (is_same_analysis and has_same_pods) or known_start > started_at:
        return dataclasses.replace(canary, analysis_started_at=known_start)
    return canary


def use_recorded_start(canary: Canary, revisions: Iterable[CanaryRevision]) -> Canary:
    """The canary with the start that another replica has observed, and written to the record of the revision.

    An estimate can be too late, so the earliest start counts. The time of a controller can be too early, so the latest
    start counts.
    """
    started_at = canary.analysis_started_at
    if started_at is None:
        return canary
    records = [record for record in revisions if record.revision == canary.revision]

    is_estimate = canary.is_start_estimated or not canary.has_controller
    if is_estimate:
        if canary.revision == canary.promoted_revision:
            return canary
        # A record that has ended belongs to an earlier release of the same pod template.
        running = [record for record in records if record.phase is RevisionPhase.ANALYSING]
        return with_start(canary, min([started_at, *_list_starts(running)]))

    if not canary.is_under_analysis:
        return canary
    return with_start(canary, max([started_at, *_list_starts(records)]))


def _list_starts(records: Iterable[CanaryRevision]) -> list[datetime.datetime]:
    return [record.started_at for record in records if record.started_at is not None]


def restart_after_return(canary: Canary, workload: Workload | None, revisions: Sequence[CanaryRevision]) -> Canary:
    """The canary with a new start if it has no controller, and its pod template has returned after another one.

    ``helm upgrade --rollback-on-failure`` can restore a template before its record has ended. With the start of that
    record, the failed revision would stay the newest one for ever. If A starts at 12:00, B replaces it at 12:10, and
    Helm restores A at 12:15, the analysis of A starts at 12:15.
    """
    if canary.has_controller or workload is None or workload.template_hash != canary.revision:
        return canary

    other = newest(record for record in revisions if record.revision != canary.revision and record.started_at)
    started_at = canary.analysis_started_at
    replaced_at = other.started_at if other is not None else None
    returned_at = workload.template_changed_at
    if started_at is None or replaced_at is None or returned_at is None:
        return canary

    if started_at < replaced_at <= returned_at:
        return with_start(canary, max(returned_at, replaced_at + _MOMENT))
    return canary


def limit_start(canary: Canary, now: datetime.datetime) -> Canary:
    """The canary with a start that is not in the future. Each alert would look older than such a start."""
    started_at = canary.analysis_started_at
    is_in_future = started_at is not None and started_at > now + _MAX_LEAD
    return with_start(canary, now) if is_in_future else canary


def with_start(canary: Canary, started_at: datetime.datetime | None) -> Canary:
    """The canary with this start of its analysis. It is the same object if nothing changes."""
    is_same = started_at == canary.analysis_started_at
    return canary if is_same else dataclasses.replace(canary, analysis_started_at=started_at)
