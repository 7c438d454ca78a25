"""How far the clock of Argo Rollouts is behind. A write without a new time must not look like a lag."""

import datetime

import pytest

from daemon.kubernetes.argo_rollouts.rollout import ReplicaSet, build_canary, parse_rollout
from daemon.traffic.controllers.kinds import controller_of
from tests.support.builders import samples
from tests.support.cluster import controller_recordings


def read(*, started, stated, stored, created=frozendict(), mark="released"):
    """The times are seconds. Argo Rollouts has stated the first two, and the API server the others."""
    document = controller_recordings.objects_at("promotion-argo-istio", mark)["Rollout/cart"]
    status = document["status"] | {"currentPodHash": "new", "stableRS": "new" if mark == "promoted" else "stable"}
    status["conditions"] = [
        one | dict.fromkeys(("lastTransitionTime", "lastUpdateTime"), samples.after(seconds).isoformat())
        for one in status["conditions"]
        for seconds in [started if one["type"] == "Completed" else stated]
    ]
    written = {"time": samples.after(stored).isoformat(), "fieldsV1": {"f:status": {"f:conditions": {}}}}
    rollout = parse_rollout(
        document | {"status": status, "metadata": document["metadata"] | {"managedFields": [written]}}
    )
    replica_sets = {
        revision: ReplicaSet(rollout.canary.ref, revision, samples.workload(), samples.after(seconds))
        for revision, seconds in created.items()
    }
    return build_canary(rollout, lambda *_: None, replica_sets)


def follow(first, *later):
    for canary in later:
        first = controller_of(first).follow_start(canary, first, samples.after(5000))
    return first


@pytest.mark.parametrize(
    ("stored", "created", "lag"),
    [
        (470, {"stable": 0, "new": 370}, 170),
        (900, {"stable": 0, "new": 370}, 170),
        (300, {"stable": 0, "new": 370}, 0),
        (900, {"stable": 0, "new": 200}, 0),
        (900, {"stable": 0, "aborted": 200, "new": 290}, 0),
    ],
    ids=["behind", "later write", "corrected", "right", "fix"],
)
def test_a_new_replica_knows_the_lag_from_the_start_of_the_release(stored, created, lag):
    assert read(started=200, stated=300, stored=stored, created=created).progress.known_lag.total_seconds() == lag


@pytest.mark.parametrize("lag", [0, 170])
def test_only_a_write_with_a_new_time_shows_the_lag(lag):
    writes = [(200, 200), (300, 300), (300, 600), (250, 700)]
    canary = follow(*(read(started=200, stated=stated, stored=stored + lag) for stated, stored in writes))
    assert canary.progress.known_lag == datetime.timedelta(seconds=lag)


@pytest.mark.parametrize("lag", [-170, 0, 170])
def test_a_promotion_has_the_time_of_the_api_server(lag):
    released = read(started=200 - lag, stated=200 - lag, stored=200)
    promoted = [read(started=400 - lag, stated=400 - lag, stored=stored, mark="promoted") for stored in (400, 400, 430)]
    assert follow(released, *promoted[: 2 if lag < 0 else 3]).analysis_started_at == samples.after(400)
