"""Recognises an alert that can only be about a rolled-back version. It must not hold the fix (invariant 15).

It pages nobody either, although it matches no canary once that version is replaced or the canary is removed.
"""

import datetime
from collections.abc import Sequence

from daemon.cluster.correlation.alert_expression import read_expression, read_literal
from daemon.cluster.correlation.alert_labels import Kind, LabelReader
from daemon.cluster.correlation.canary_identity import CanaryIdentity
from daemon.cluster.correlation.versions import recorded_versions, without_prefix
from daemon.model.alert import Alert
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import AlertRecord, Rollback
from daemon.monitoring.promql.syntax import (
    Aggregation,
    Binary,
    Call,
    Expression,
    Selector,
    Subquery,
    iterate_nodes,
    list_selectors,
)
from daemon.traffic.routing.backends import base_name

_MAX_DELAY = datetime.timedelta(hours=1)
"""The longest time from a rollback to the start of an alert about it. Later, another application can have that version
number."""
_OWN_NAMES = frozenset({Kind.CANARY, Kind.WORKLOAD, Kind.POD, Kind.SERVICE, Kind.APPLICATION})


def find_rollback(
    alert: Alert | AlertRecord,
    identity: CanaryIdentity,
    reader: LabelReader,
    rollbacks: Sequence[Rollback],
    revisions: Sequence[CanaryRevision],
) -> Rollback | None:
    """The one of ``rollbacks`` whose version or pod the alert selects, unless it can select the present pods too."""
    references = [one for one in reader.read(alert.labels).references if one.identifies]
    pods = [one for one in references if one.kind is Kind.POD and one.name in identity.workloads]
    named = {one.name for one in references if one.kind is Kind.VERSION} | {one.pod_hash for one in pods}
    present = set(map(without_prefix, identity.versions | identity.stable_versions))
    expression = _read_valid_expression(alert)
    began_at = alert.began_at if isinstance(alert, Alert) else alert.starts_at

    for record in rollbacks:
        failed = list_versions(record, revisions) - present
        times = record.timeline
        ended_at = times.next_revision_began_at or times.completed_at or record.started_at
        if named & failed or (pods and began_at < ended_at) or _needs_version(expression, failed, reader):
            return record
    return None


def has_taken_traffic(record: Rollback) -> bool:
    return record.timeline.zeroed_at is not None and not (record.dry_run or record.released_by)


def list_versions(record: Rollback, revisions: Sequence[CanaryRevision]) -> set[str]:
    """The values with which a label can name the version of a rollback."""
    records = [revision for revision in revisions if revision.revision == record.revision]
    return {record.revision, *map(without_prefix, recorded_versions([record, *records]))} - {""}


def can_follow(alert: Alert, record: Rollback, namespace: str, *, is_replaced: bool = False) -> bool:
    """Whether the time and the ``namespace`` of an unmatched alert fit a rollback. Empty stands for any namespace.

    ``is_replaced``: the record is a page after a promotion, and a revert or a fix has followed its version.
    """
    is_recent = alert.began_at - record.started_at < _MAX_DELAY
    return is_recent and namespace in {"", record.canary.namespace} and (is_replaced or has_taken_traffic(record))


def is_late(alert: Alert, reader: LabelReader, name: str, versions: set[str], *, is_removed: bool) -> bool:
    """Whether an unmatched alert selects these ``versions`` of the canary ``name``, or names a removed canary."""
    expression = _read_valid_expression(alert)
    references = reader.read({**_read_selected_names(expression, reader), **alert.labels}).references
    references = tuple(reference for reference in references if reference.identifies)
    applications = {base_name(reference.name) for reference in references if reference.kind in _OWN_NAMES}
    if applications and base_name(name) not in applications:
        return False  # applications share version numbers
    if named := {reference.name for reference in references if reference.kind is Kind.VERSION}:
        return not named.isdisjoint(versions)
    return (is_removed and bool(applications)) or _needs_version(expression, versions, reader)


def _read_selected_names(expression: Expression | None, reader: LabelReader) -> dict[str, str]:
    """The matchers that name an application, as labels."""
    selectors = [] if expression is None else list_selectors(expression)
    matchers = (*selector.matchers for selector in selectors)
    return {
        matcher.label: read_literal(matcher) or "" for matcher in matchers if reader.kind(matcher.label) in _OWN_NAMES
    }


def _read_valid_expression(alert: Alert | AlertRecord) -> Expression | None:
    try:
        return read_expression(alert.generator_url)
    except ValueError:
        return None


def _needs_version(expression: Expression | None, versions: set[str], reader: LabelReader) -> bool:
    """Whether the measurement of the expression reads only series of these versions."""
    match expression:
        case Selector():
            stated = (read_literal(one) for one in expression.matchers if reader.kind(one.label) is Kind.VERSION)
            return any(without_prefix(one) in versions for one in stated if one)
        case Subquery():
            return _needs_version(expression.expression, versions, reader)
        case Call() | Aggregation():
            return any(_needs_version(one, versions, reader) for one in expression.arguments)
        case Binary():
            operands = [one for one in (expression.left, expression.right) if _has_selector(one)]
            measured = operands if expression.operator in {"or", "+"} else operands[:1]
            return bool(measured) and all(_needs_version(one, versions, reader) for one in measured)
        case _:
            return False


def _has_selector(expression: Expression) -> bool:
    return any(isinstance(one, Selector) for one in iterate_nodes(expression))
