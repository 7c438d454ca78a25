"""Finds out whether a release needs a person, because another service of its namespace fails. Pure."""

from daemon.model.canary import Canary
from daemon.model.release_memory import NeighborOutage
from daemon.model.revision import CanaryRevision


def find_paged(record: CanaryRevision, canary: Canary) -> NeighborOutage | None:
    """The outage for which this analysis is held now, if it needs a person."""
    neighbor = record.detection.verdict.memory.neighbor if record.detection is not None else None
    is_current = record.revision == canary.revision and not record.is_ended and canary.is_under_analysis
    if neighbor is None or neighbor.is_over or not is_current or canary.is_hold_ended:
        return None
    return neighbor if neighbor.releases else None
