"""The analysis that a controller runs by itself, beside Pullback's detection."""

from typing import NamedTuple


class ControllerAnalysis(NamedTuple):
    """The state of the analysis that a controller runs by itself.

    ``text`` is a sentence without its full stop. ``runs`` are the names of AnalysisRuns that have not ended.
    """

    text: str
    has_failures: bool
    runs: tuple[str, ...] = ()


class TeamWebhook(NamedTuple):
    """A webhook of a Flagger ``Canary`` that does not call Pullback. ``max_seconds`` includes its retries."""

    name: str
    type: str
    max_seconds: float


def describe_failures(subject: str, failed: int, fatal: int) -> str:
    """Says how often ``subject`` has failed, and how many more failures end the release. ``fatal`` is the number of
    failures that ends it."""
    left = fatal - failed
    effect = f"{left} more {'ends' if left == 1 else 'end'} the release" if left > 0 else "this ends the release"
    return f"{subject} failed {failed} of {fatal} possible times, and {effect}"
