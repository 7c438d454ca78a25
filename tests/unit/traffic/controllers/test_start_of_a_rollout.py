"""The release of a Rollout begins with its ReplicaSet, in whichever order a replica learns of the two."""

import dataclasses
import datetime

from daemon.traffic.controllers.kinds import controller_of
from tests.support.builders.rollouts import read_rollout
from tests.support.cluster import controller_recordings


def test_a_late_replica_set_corrects_the_time_of_a_controller_whose_clock_is_behind():
    document = controller_recordings.objects_at("rollback-argo-istio", "released")["Rollout/cart"]
    alone = read_rollout(document, lambda *_: None)
    created_at = alone.analysis_started_at + datetime.timedelta(seconds=170)
    with_pods = dataclasses.replace(alone, analysis_started_at=created_at, pod_content_hash="of-v2")

    assert controller_of(alone).follow_start(with_pods, alone, created_at).analysis_started_at == created_at
    assert controller_of(alone).follow_start(alone, with_pods, created_at).analysis_started_at == created_at
