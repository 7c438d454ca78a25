"""The first deployment of a Rollout replaces no version, so it has no bake and no revert."""

import pytest

from daemon.model.canary import CanaryPhase
from daemon.traffic.controllers.kinds import controller_of
from tests.support.builders.rollouts import read_rollout
from tests.support.cluster import controller_recordings


@pytest.mark.parametrize("strategy", ["istio", "blue-green", "replicas", "workload-ref"])
def test_only_the_second_revision_is_promoted(strategy):
    known, is_promoted = None, {}
    for line in controller_recordings.read(f"promotion-argo-{strategy}"):
        if not line.get("object", "").startswith("Rollout/"):
            continue
        canary = read_rollout(line["document"], lambda *_: None)
        controller = controller_of(canary)
        known = controller.follow_start(canary, known or canary, line["at"])
        if known.phase is CanaryPhase.SUCCEEDED:
            is_promoted.setdefault(known.revision, []).append(controller.find_promotion(known, ()) is not None)
        elif known.is_under_analysis:
            assert known.analysis_started_at is not None
    first, second = is_promoted.values()
    assert not any(first)
    assert all(second)
