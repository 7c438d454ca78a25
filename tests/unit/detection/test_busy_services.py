"""A small part of ``python -m tests.bench.scoreboard --busy``."""

import pytest

from tests.bench.scoreboard.busy import cases, report

CASES = {str(case): case for case in cases.list_cases()}


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    "name",
    [
        "canary-0.6% 20000/s flagger gateway",
        "canary-5% 2000/s argo pods",
        "canary-pod-5% 2000/s argo pods",
        "rare-endpoint-fails 2000/s argo pods",
        "both-lose-endpoint 200/s flagger both",
        "bake-blip 20000/s flagger gateway",
        "bake-5% 200/s flagger both",
    ],
)
def test_the_release_of_a_busy_service_ends_right(name):
    result, alert = report.run(CASES[name])
    assert report.is_right(CASES[name], result, alert), result
