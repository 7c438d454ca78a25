"""An answer of the API server that arrives after the watch has reported the deletion of its object."""

import dataclasses

import pytest

from daemon.traffic.routing import routes
from tests.support.builders import objects, revision_samples, samples
from tests.support.cluster.observed_cluster import ObservedCluster

KINDS = [
    (samples.record(uid="first"), "put_record", "drop_record", "records"),
    (revision_samples.record(uid="first"), "put_revision", "drop_revision", "revisions"),
]


@pytest.mark.parametrize(("record", "put", "drop", "read"), KINDS, ids=["Rollback", "CanaryRevision"])
@pytest.mark.parametrize(("answered", "stored"), [("first", []), ("second", ["second"])])
async def test_only_the_deleted_record_stays_away(record, put, drop, read, answered, stored):
    store = ObservedCluster().view.store

    async def create():
        getattr(store, put)(record)
        getattr(store, drop)(record.namespace, record.name)
        return dataclasses.replace(record, uid=answered)

    assert (await store.put_answer(create())).uid == answered

    assert [one.uid for one in getattr(store, read)(record.canary)] == stored


async def test_a_later_request_corrects_a_wrong_deletion():
    store, record = ObservedCluster().view.store, samples.record(uid="first")
    store.put_record(record)
    store.drop_record(record.namespace, record.name)

    async def read():
        return record

    await store.put_answer(read())

    assert store.records(record.canary) == (record,)


ROUTE = routes.parse("VirtualService", objects.virtual_service("shop"), "cluster.local")


@pytest.mark.parametrize(("kind", "known"), [("canary", samples.canary()), ("route", ROUTE)], ids=["Canary", "route"])
async def test_a_late_answer_brings_no_deleted_canary_or_route_back(kind, known):
    store = ObservedCluster().view.store
    getattr(store, f"put_{kind}")(known)

    async def write():
        getattr(store, f"drop_{kind}")(known.ref)
        return dataclasses.replace(known, resource_version="9999")

    await store.put_answer(write())

    assert getattr(store, kind)(known.ref) is None


async def test_a_late_answer_brings_no_deleted_deployment_back():
    store, known = ObservedCluster().view.store, samples.workload()
    store.put_workload(known)

    async def read():
        store.drop_workload(known.namespace, known.name)
        return known

    await store.refresh(known, read)

    assert not store.workloads(known.namespace)


def test_a_late_watch_does_not_undo_the_read_of_a_deployment():
    store, read = ObservedCluster().view.store, samples.workload(resource_version="8", replicas=0)
    store.put_workload(read)
    store.put_workload(samples.workload(resource_version="7"))

    assert list(store.all_workloads()) == [read]


@pytest.mark.parametrize("successor", [None, dataclasses.replace(ROUTE, uid="second", resource_version="9999")])
async def test_a_read_without_an_object_removes_only_the_one_that_it_was_for(successor):
    store = ObservedCluster().view.store
    store.put_route(ROUTE)

    async def read():
        if successor:
            store.put_route(successor)

    await store.refresh(ROUTE, read)

    assert store.route(ROUTE.ref) is successor
