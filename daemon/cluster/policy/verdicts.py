"""Reads the verdict that a leader has stored in the record of a revision."""

from daemon.model.revision import CanaryRevision
from daemon.model.verdict import CanaryVerdict, VerdictState

_NO_VERDICT = CanaryVerdict(VerdictState.UNKNOWN)


def read_verdict(record: CanaryRevision | None) -> CanaryVerdict:
    """Without a record or a check, the verdict is unknown and its memory is empty."""
    return record.detection.verdict if record is not None and record.detection is not None else _NO_VERDICT
