"""Decides which records a report on all canaries can omit, without a change of its text (invariant 30). Pure.

A record is *old* if a summary could replace it, and it began before the last two promoted releases of its service.
Those two have replaced whatever an old record could say about the present. That fails in these cases, and the report
then needs all records of the service:

1. The service has no controller, or no canary. Then all records decide its name and its objects.
2. The canary, a workload, the way back or a later record has the version of an old one: a version has returned.
3. A page or an unfinished rollback is about an old release, or as old as one.
4. Only old records have a fact of which the newest counts: Flagger's digests, or the name of a version.

If a report comes to depend on earlier records in another way, add that case here.
"""

import datetime
import itertools
from collections.abc import Collection, Iterable, Sequence
from typing import NamedTuple, Protocol

from daemon.cluster.correlation.versions import distinguishing_version, recall_version, workload_versions
from daemon.cluster.policy import summaries
from daemon.cluster.policy.bake_failures import is_page_after_promotion
from daemon.model.alert import LabelNames
from daemon.model.canary import Canary, Workload
from daemon.model.revision import CanaryRevision, RevisionPhase
from daemon.model.rollback import Rollback


class OldRelease(Protocol):
    """What is known of an omitted record."""

    @property
    def began_at(self) -> datetime.datetime: ...
    @property
    def template_hash(self) -> str: ...
    @property
    def images(self) -> tuple[str, ...]: ...
    @property
    def revision(self) -> str: ...
    @property
    def stable_template(self) -> str: ...
    @property
    def config_digests(self) -> str: ...


class Present(NamedTuple):
    """A service as a report sees it without the old records."""

    canary: Canary
    workloads: Sequence[Workload]
    revisions: Sequence[CanaryRevision]
    rollbacks: Sequence[Rollback]


def list_old[Record: summaries.Release](records: Collection[Record], now: datetime.datetime) -> list[Record]:
    """The records that a report can omit. A record that is old among some records of a service is also old among all of
    them."""
    starts = sorted(record.began_at for record in records if record.phase is RevisionPhase.PROMOTED)
    if len(starts) < summaries.KEPT_PROMOTIONS:
        return []
    limit = starts[-summaries.KEPT_PROMOTIONS]
    return [record for record in summaries.list_replaced(records, now) if record.began_at < limit]


def are_needed(old: Collection[OldRelease], present: Present, labels: LabelNames) -> bool:
    """Whether the old records of a service can change a report on it."""
    names = {name for record in old for name in (record.template_hash, record.revision, record.stable_template)} - {""}
    last_start = max(record.began_at for record in old)
    promoted = [record for record in present.revisions if record.phase is RevisionPhase.PROMOTED]
    open_cases = filter(_reads_its_release, present.rollbacks)
    return (
        not present.canary.has_controller
        or len(promoted) < summaries.KEPT_PROMOTIONS  # the store has refused one
        or not names.isdisjoint(_list_names(present, last_start))
        or not _list_images(present).isdisjoint(record.images for record in old)
        or any(rollback.revision in names or rollback.started_at < last_start for rollback in open_cases)
        or _find_last_digests(old) > _find_last_digests(present.revisions)
        or _lacks_version_name(present, labels)
    )


def _list_names(present: Present, last_start: datetime.datetime) -> set[str]:
    """The revisions and templates that the present of a service names.

    The first later release has always replaced an old version. That alone is no return, so that version is left out.
    """
    later = (record for record in present.revisions if record.began_at > last_start)
    first = min(later, key=lambda record: record.began_at, default=None)
    replaced = {record.stable_template for record in present.revisions} - {first and first.stable_template}
    return {
        present.canary.revision,
        present.canary.promoted_revision,
        *(workload.template_hash for workload in present.workloads),
        *(record.revision for record in present.revisions),
        *replaced,
    }


def _list_images(present: Present) -> set[tuple[str, ...]]:
    log = present.canary.configuration
    entries = filter(None, (log.candidate, log.serving, *log.lineage.way_back[:1]))
    return {entry.version.images for entry in entries} | {workload.identity.images for workload in present.workloads}


def _reads_its_release(rollback: Rollback) -> bool:
    """Whether a report on the rollback needs the record of its release. Any other rollback has stored all that a report
    says about it."""
    return is_page_after_promotion(rollback) or not (rollback.is_finished and rollback.is_accepted)


def _find_last_digests(records: Iterable[OldRelease]) -> float:
    return max((record.began_at.timestamp() for record in records if record.config_digests), default=0.0)


def _lacks_version_name(present: Present, labels: LabelNames) -> bool:
    """Whether a version needs a name that the present records do not have. Only a record can name a version whose own
    name is also that of the other side."""
    sides = itertools.permutations(present.workloads, 2)
    alike = (
        own for own, other in sides if distinguishing_version(own, other, labels) in workload_versions(other, labels)
    )
    return not all(recall_version(workload, present.revisions, labels) for workload in alike)
