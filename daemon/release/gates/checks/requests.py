"""Passes if the canary fails no more of its requests than stable, by a sequential test of their own counters.

It needs no Prometheus. Until there are enough requests, it is undecided.
"""

from typing import Annotated

import pydantic

from daemon.model.gate import CheckResult, CheckTarget
from daemon.release.gates.checks import CheckDependencies, CheckOptions
from daemon.release.gates.protocols import RequestComparison
from daemon.util import errors

KIND = "requests"


class Options(CheckOptions):
    """``kind: requests``."""

    margin: Annotated[float, pydantic.Field(gt=0, lt=1)] = 0.01
    """The canary passes if the fraction of its requests that fail is less than stable's plus this value."""
    certainty: Annotated[float, pydantic.Field(ge=0.5, lt=1)] = 0.99
    """The probability that a canary which is worse by ``margin`` does not pass."""
    once: bool = False
    """If true, a check that has passed is not repeated for this revision."""


def build(name: str, options: Options, dependencies: CheckDependencies) -> RequestsCheck:  # noqa: ARG001 - it needs none
    if dependencies.requests is None:
        raise errors.ConfigurationError("kind: requests needs the detection; set detection.mode to report or act")
    return RequestsCheck(options, dependencies.requests)


class RequestsCheck:
    """The ``Check`` that compares the failed requests of canary and stable, as the detection counts them."""

    timeout = 5.0

    def __init__(self, options: Options, comparison: RequestComparison) -> None:
        self._options = options
        self._comparison = comparison
        self.once = options.once

    async def run(self, target: CheckTarget) -> CheckResult:
        return self._comparison.compare(target.canary, target.weight, self._options.margin, self._options.certainty)
