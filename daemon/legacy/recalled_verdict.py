"""The first verdict of a new leader, from before ``_release.resume`` restored the whole state of a release."""

import dataclasses

from daemon.model.hold import Hold
from daemon.model.limit import Cause
from daemon.model.revision import CanaryRevision
from daemon.model.verdict import CanaryVerdict, Strike, VerdictState


def recall(record: CanaryRevision | None, hold: Hold | None) -> CanaryVerdict:
    """The strikes and times with which a measurement begins. The hold can be written before the record."""
    known = CanaryVerdict(VerdictState.UNKNOWN)
    if record is not None and record.detection is not None and not record.is_ended:
        known = dataclasses.replace(record.detection.verdict, state=VerdictState.UNKNOWN)
    if hold is not None and hold.cause is Cause.STRIKE and not known.strikes:
        return dataclasses.replace(known, strikes=(Strike(hold.since, hold.evidence, 0.0),))
    return known
