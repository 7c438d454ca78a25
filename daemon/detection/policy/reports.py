"""Decides when the leader stores a verdict. Each report is a write to the API server. Pure."""

import math

from daemon.model.release_memory import ReleaseMemory
from daemon.model.verdict import CanaryVerdict, VerdictState

_REPORT_SECONDS = 60.0
_CHANGE_REPORT_SECONDS = 5.0
"""The shortest time between two reports for good news, and if the reason why nothing can be measured has changed."""
_BAD_NEWS = frozenset({VerdictState.SUSPECT, VerdictState.FAILING})


def find_restriction(verdict: CanaryVerdict | None) -> tuple[object, ...] | None:
    """Returns the part of a verdict that leader tasks act on, or None if the verdict restricts nothing."""
    if verdict is None:
        return None
    waits = verdict.awaits_evidence or verdict.awaits_sample or verdict.awaits_probes
    return verdict.effect if verdict.state in _BAD_NEWS or waits else None


def seconds_between_reports(verdict: CanaryVerdict, last: CanaryVerdict) -> float:
    """Returns how long after the ``last`` report this verdict is stored. What restricts the release, and what the next
    leader must know, is stored at once."""
    if find_restriction(verdict) != find_restriction(last):
        return 0.0
    if (verdict.strikes, verdict.memory.milestones) != (last.strikes, last.memory.milestones):
        return 0.0
    if verdict.sampled_weight != last.sampled_weight:  # a gate waits for it
        return 0.0
    if verdict.effect != last.effect or (verdict.awaits_probes and verdict.evidence != last.evidence):
        return _CHANGE_REPORT_SECONDS

    has_counts = verdict.state is not VerdictState.UNKNOWN or verdict.is_lasting or verdict.awaits_evidence
    if has_counts or verdict.awaits_probes:
        return _REPORT_SECONDS
    return math.inf if verdict.evidence == last.evidence else _CHANGE_REPORT_SECONDS


def is_watch_due(memory: ReleaseMemory, before: ReleaseMemory) -> bool:
    """Whether the bake of a rollback must be stored: at once for what the next leader needs, and each minute that the
    harm goes on."""
    minute, minute_before = (known.outage and known.outage.seconds // _REPORT_SECONDS for known in (memory, before))
    return (memory.milestones, minute) != (before.milestones, minute_before)
