"""The answer to a write can be newer than everything that the watch has delivered."""

from daemon.kubernetes.argo_rollouts.adapter import ArgoRolloutsAdapter
from daemon.model.canary import CanaryPhase
from daemon.traffic.ownership import Actor
from tests.histories import argo
from tests.support.builders.rollouts import read_rollout


def rollout(mark, version, resource_version):
    document = argo.recorded(mark, f"Rollout/{argo.NAME}", "shop", version)
    document["metadata"]["resourceVersion"] = resource_version
    return document


def test_the_next_revision_does_not_count_as_the_aborted_one_without_its_abort():
    aborted = read_rollout(rollout("rolled back", "v2", "10"), lambda *_: None)

    canary = ArgoRolloutsAdapter(None, Actor("shop")).read_response(rollout("released", "v3", "20"), aborted)

    assert (aborted.revision, aborted.abort_requested) == ("hash-v2", True)
    assert (canary.revision, canary.phase, canary.abort_requested) == ("hash-v3", CanaryPhase.PROGRESSING, False)
