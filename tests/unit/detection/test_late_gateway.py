"""One counter has both versions of a Rollout, and the gateway finds the new pod some seconds after it is ready."""

import pytest

from tests.support.traffic.monitored_release import MonitoredRelease


def _release(fails, longest):
    def answer(_, request):
        return fails(request) and {"status": 500}

    return MonitoredRelease(answer, can_cut=False, gateway="undivided", has_pod_metrics=False, longest=longest)


@pytest.mark.parametrize("lag", [5, 10, 15])
def test_a_canary_that_fails_from_its_late_first_request_is_rolled_back_soon(lag):
    release = _release(lambda request: request.pod == "canary" and request.at > lag and request.chance < 0.85, lag + 25)
    assert release.end == "rolled back"
    assert "the share of the canary explains it" in release.verdict.evidence


@pytest.mark.parametrize(
    ("begins", "ends", "share"),
    [(8, 48, 1.0), (5, 13, 0.17), (35, 75, 0.17)],
    ids=["more than the canary gets", "a short start", "at a later weight"],
)
def test_other_trouble_that_passes_ends_no_release(begins, ends, share):
    release = _release(lambda request: begins < request.at < ends and request.chance < share, longest=200)
    assert release.end == "promoted"
