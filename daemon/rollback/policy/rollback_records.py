"""Builds new ``Rollback`` records: their names, and the values of routes that a release restores."""

import dataclasses
import json
from collections.abc import Iterable

from daemon.model.canary import Canary, CanaryRef
from daemon.model.decision import CanarySnapshot, RollbackRequest
from daemon.model.resources import FLAGGER_CANARY
from daemon.model.rollback import NewRollback, Rollback
from daemon.model.rollback_status import shorten_name
from daemon.model.route import OriginalValue, RouteRef, list_zero_patches
from daemon.rollback.policy import succession

_MAX_WEIGHTS = 1_000

_MAX_ORIGINALS_CHARACTERS = 384 * 1024
"""The most characters of JSON in the original values of a record. The API server rejects objects of more than 1.5
MiB."""

_MAX_ORIGINALS_VALUES = 25_000
"""The most JSON values in the original values of a record. Pullback reads no object with more than 50,000."""


def is_covered(record: Rollback, request: RollbackRequest) -> bool:
    """Whether a finished rollback of the same revision ended after this request, so that nothing is left to do."""
    completed_at = record.timeline.completed_at
    return record.dry_run is request.dry_run and completed_at is not None and completed_at > request.received_at


def build_record(snapshot: CanarySnapshot, request: RollbackRequest) -> NewRollback:
    """The record of a rollback, with the values that a release restores."""
    request = add_route_changes(request, snapshot)
    return NewRollback(
        namespace=request.canary.namespace,
        name=request.record_name,
        canary=request.canary,
        revision=request.revision,
        trigger=request.trigger,
        reason=request.reason,
        grounds=request.grounds,
        requested_by=request.requested_by,
        alert=request.alert,
        dry_run=request.dry_run,
        started_at=request.received_at,
        decided_at=request.decided_at,
        analysis_id=request.analysis_id,
        weights=request.weights,
        severity=request.severity,
        is_drill=request.is_drill,
        canary_kind=snapshot.canary.object_kind if snapshot.canary is not None else FLAGGER_CANARY,
    )


def add_route_changes(request: RollbackRequest, snapshot: CanarySnapshot) -> RollbackRequest:
    """The request with the values that each route has before the first write. Known values do not change.

    Number and size are limited, because the record must hold all of them. The routes of the canary's own namespace come
    first in ``snapshot``.
    """
    patches = list_zero_patches(snapshot.routes)
    weights = {(change.route, change.path): change for change in request.weights}
    originals = {_original_key(original): original for original in request.originals}
    for patch in patches:
        for change in patch.changes:
            weights.setdefault((change.route, change.path), change)
        for original in patch.originals:
            originals.setdefault(_original_key(original), original)
    has_new = len(originals) > len(request.originals)
    return dataclasses.replace(
        request,
        weights=tuple(weights.values())[:_MAX_WEIGHTS],
        originals=limit_originals(originals.values()) if has_new else request.originals,
    )


def merge_originals(*sources: Iterable[OriginalValue]) -> tuple[OriginalValue, ...]:
    """Joins lists of original values, as far as they fit into a record. The first value of each field counts."""
    merged: dict[object, OriginalValue] = {}
    for original in (*source for source in sources):
        merged.setdefault(_original_key(original), original)
    return limit_originals(merged.values())


def _original_key(original: OriginalValue) -> tuple[RouteRef, str, int, str, int]:
    return original.route, original.section, original.rule, original.field, original.index


def limit_originals(originals: Iterable[OriginalValue]) -> tuple[OriginalValue, ...]:
    """The first original values that fit into a record."""
    size = values = 0
    kept: list[OriginalValue] = []
    for original in originals:
        text = json.dumps([str(original.route), original.section, original.value, original.replaced_with])
        size += len(text)
        values += sum(map(text.count, ",{["))
        if size > _MAX_ORIGINALS_CHARACTERS or values > _MAX_ORIGINALS_VALUES:
            break
        kept.append(original)
    return tuple(kept)


def record_name(canary: CanaryRef, revision: str, ordinal: int = 1) -> str:
    """The name of a record: ``<canary>-<revision>``, with ``-2``, ``-3`` … if the same revision is rolled back
    again."""
    suffix = f"-{revision.lower()}" if revision else ""
    return shorten_name(canary.name, suffix + (f"-{ordinal}" if ordinal > 1 else ""))


def next_record_name(canary: Canary, records: Iterable[Rollback], *, dry_run: bool = False) -> str:
    """The first name that no finished record has, and no record with another ``dry_run`` or other configuration.

    All replicas compute the same name from the same records. So if two replicas create a record for one rollback, the
    API server rejects the second one.
    """
    used = {
        record.name
        for record in records
        if not record.is_open_for(dry_run=dry_run) or succession.has_other_configs(record, canary)
    }
    ordinal = 1
    while record_name(canary.ref, canary.revision, ordinal) in used:
        ordinal += 1
    return record_name(canary.ref, canary.revision, ordinal)
