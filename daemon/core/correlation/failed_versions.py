"""Recognises an alert that can only be about a rolled-back version. It must not hold the fix (invariant 15)."""

from collections.abc import Sequence

from daemon.core.correlation.alert_expression import read_expression, read_literal
from daemon.core.correlation.alert_labels import Kind, LabelReader
from daemon.core.correlation.canary_identity import CanaryIdentity
from daemon.core.correlation.versions import recorded_versions, without_prefix
from daemon.model.alert import Alert
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import AlertRecord, Rollback
from daemon.parsing.promql_syntax import Aggregation, Binary, Call, Expression, Selector, Subquery, iterate_nodes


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
    try:
        expression = read_expression(alert.generator_url)
    except ValueError:
        expression = None
    for record in rollbacks:
        records = [one for one in revisions if one.revision == record.revision]
        failed = {record.revision, *map(without_prefix, recorded_versions([record, *records]))} - present - {""}
        times = record.timeline
        ended_at = times.next_revision_began_at or times.completed_at or record.started_at
        if named & failed or (pods and alert.starts_at < ended_at) or _needs_version(expression, failed, reader):
            return record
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
