"""The interfaces through which the gates run checks."""

from typing import Protocol

from daemon.model.canary import Canary
from daemon.model.gate import CheckResult, CheckTarget


class Check(Protocol):
    """A test that a gate requires. It can be repeated, and never runs twice at the same time for one target."""

    @property
    def timeout(self) -> float:
        """Maximum duration of a run in seconds."""
        ...

    @property
    def once(self) -> bool:
        """Whether one success is valid for the whole revision (acceptance), or the check is repeated (health)."""
        ...

    async def run(self, target: CheckTarget) -> CheckResult:
        """Runs the check once. Raises ExternalError if there is no result, which does not count as a failure of the
        canary."""
        ...


class RequestComparison(Protocol):
    """Compares the requests of a canary with those of stable."""

    def compare(self, canary: Canary, weight: float, margin: float, certainty: float) -> CheckResult:
        """Passes if the canary fails less than ``margin`` (a fraction) more of its requests than stable, with this
        certainty. Fails if it is found to be worse. Measurements begin with the first call."""
        ...
