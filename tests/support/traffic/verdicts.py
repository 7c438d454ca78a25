"""The daemon's verdicts on a canary that always keeps its weight, as under Argo Rollouts at its first step."""

import math

from daemon.model.verdict import VerdictState
from tests.support.traffic.controller import Controller


def judge_each(comparisons, weight=10):
    """Yields the seconds and the verdict after each comparison, until the canary is rolled back."""
    controller = Controller((weight,), math.inf, can_cut=False)
    for comparison in comparisons:
        controller.comparison = comparison
        controller.advance(comparison.seconds)
        yield comparison.seconds, controller.verdict
        if controller.finding:
            return


def find_first(comparisons, state=VerdictState.FAILING, weight=10):
    """The seconds and the evidence of the first verdict with this state. Infinite if there is none."""
    found = (
        (seconds, verdict.evidence) for seconds, verdict in judge_each(comparisons, weight) if verdict.state is state
    )
    return next(found, (math.inf, ""))
