"""The changes that a storm of alerts causes are processed once, and without a rediscovery."""

import random
from unittest.mock import patch

import pytest

from daemon.app.dependencies import SystemClock
from daemon.cluster.policy import discovery
from daemon.kubernetes.informer import Event
from daemon.kubernetes.records import rollback_client
from daemon.kubernetes.transport.responses import ReceivedObject
from daemon.model.canary import CanaryPhase
from tests.support.builders import samples
from tests.support.cluster import discovered_canary as objects
from tests.support.cluster.observed_cluster import SHOP, ChangedCanaries, ObservedCluster, rollback_document


def route(weight, **annotations):
    document = objects.routes(SHOP, weight, annotations=annotations)
    del document["spec"]["http"][0]
    return document


def observe_release():
    cluster = ObservedCluster()
    cluster.put(objects.workload(SHOP, "stable", "v3"), objects.workload(SHOP, "canary", "v4"), route(25))
    return cluster


def test_a_rollback_changes_the_phase_without_a_rediscovery():
    cluster = observe_release()
    changed = ChangedCanaries(cluster)

    with patch.object(discovery, "build_canary", wraps=discovery.build_canary) as build:
        cluster.put(route(0), rollback_document(), route(0) | {"status": {"observedGeneration": 2}})

    assert (build.call_count, cluster.canary().phase, len(changed.refs)) == (0, CanaryPhase.AT_ZERO, 3)


@pytest.mark.parametrize("seed", range(5))
def test_the_canary_is_the_same_as_after_a_rediscovery(seed, monkeypatch):
    monkeypatch.setattr(SystemClock, "now", lambda _: samples.after(0))
    choose, quick, thorough = random.Random(seed).choice, observe_release(), observe_release()
    thorough.view.store.discovery.follow_weights = lambda *_: False
    staged = {"pullback.dev/stage-driver": "true"}
    routes = [one for weight in (0, 5, 100) for one in (route(weight), route(weight, **staged))]
    others = [objects.opt_in(SHOP), objects.workload(SHOP, "canary", "v3"), rollback_document()]
    for _ in range(60):
        document = choose([*routes, objects.routes(SHOP, 0), *others])
        change = choose(["put", "delete"]) if document in others else "put"
        for cluster in (quick, thorough):
            getattr(cluster, change)(document)
        assert list(quick.view.store.canaries()) == list(thorough.view.store.canaries())


@pytest.mark.parametrize(("version", "parsed"), [("7", 0), ("8", 1)])
def test_the_echo_of_an_own_write_is_not_parsed(version, parsed):
    cluster, document = ObservedCluster(), rollback_document()
    document["metadata"] |= {"resourceVersion": "7", "uid": "first"}
    cluster.view.store.put_record(rollback_client.read_rollback(document))
    document["metadata"]["resourceVersion"] = version

    with patch.object(rollback_client, "read_rollback", wraps=rollback_client.read_rollback) as read:
        cluster.receive(
            "Rollback", Event.UPDATED, ReceivedObject(SHOP, document["metadata"]["name"], version, document)
        )

    assert read.call_count == parsed
