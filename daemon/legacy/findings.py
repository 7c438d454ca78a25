"""The results of a comparison one at a time. The verdict reads them together, as signs."""

from daemon.features.detection.policy.detection import Comparison, describe_harmless, describe_health, find_signs
from daemon.features.detection.policy.harm_run import Level
from daemon.features.detection.policy.requests_check import (  # noqa: F401 - also importable from the detection
    NoDifference,
    add_to_no_difference,
    evaluate_no_difference,
    find_doubt,
)
from daemon.model.measurements import DetectionLimits, RequestFinding


def _find_first(comparison: Comparison, limits: DetectionLimits, level: Level) -> RequestFinding | None:
    signs = (one for one in find_signs(comparison, limits) if one.level is level)
    return next((RequestFinding(one.text, one.is_latency) for one in signs), None)


def find_fault(comparison: Comparison, limits: DetectionLimits) -> RequestFinding | None:
    """The finding, if the evidence suffices and persists."""
    return _find_first(comparison, limits, Level.LASTING)


def find_lasting_difference(comparison: Comparison, limits: DetectionLimits) -> RequestFinding | None:
    """A difference that a healthy canary can have too."""
    note = describe_harmless(comparison, limits)
    return _find_first(comparison, limits, Level.DIFFERENT) or (RequestFinding(note) if note else None)


def find_suspicion(comparison: Comparison, limits: DetectionLimits) -> str:
    """Why the weight should not rise now. Empty if there is no reason."""
    return next((one.text for one in find_signs(comparison, limits)), "")


def summarize(comparison: Comparison, limits: DetectionLimits) -> str:
    return f"no finding: {describe_health(comparison, limits)}"
