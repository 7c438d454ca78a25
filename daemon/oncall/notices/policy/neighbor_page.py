"""Finds out whether a release needs a person, because another service of its namespace fails. Pure."""

from daemon.cluster.policy.revisions import read_verdict
from daemon.model.canary import Canary
from daemon.model.release_memory import NeighborOutage
from daemon.model.revision import CanaryRevision
from daemon.oncall.notices.policy import alarms


def find_paged(record: CanaryRevision, canary: Canary) -> NeighborOutage | None:
    """The outage for which this analysis is held now, if it needs a person."""
    neighbor = read_verdict(record).memory.neighbor
    is_current = alarms.is_current(record, canary) and canary.is_under_analysis
    if neighbor is None or neighbor.is_over or not is_current or canary.is_hold_ended:
        return None
    return neighbor if neighbor.releases else None
