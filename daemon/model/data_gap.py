"""Why a local copy of the cluster cannot be taken for its present state."""

from typing import NamedTuple


class DataGap(NamedTuple):
    problem: str
    age: float | None
    """Seconds since the API server last confirmed the data. None if the data has never been complete."""
    has_failed: bool
    """Whether a read has failed. False while the first read only takes its time."""
