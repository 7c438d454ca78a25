"""Each request costs a round trip from a laptop, so their number must not grow with the namespaces."""

import json

import pytest

from daemon.kubernetes import listing
from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import DEPLOYMENTS
from tests.support.builders import objects
from tests.support.cluster import argo_rollout_setup

ROLLBACK = "rollback", "--reason", "errors", "--wait", "0"


@pytest.fixture
def api(cluster):
    if cluster.emulator is None:
        pytest.skip("reads the log of the embedded API server; the benchmark `commands` uses a real one")
    return cluster.emulator


@pytest.fixture
def run(api, setup, pullback, tmp_path):
    async def run_command(*words, namespaces=30):
        """Returns the output and the requests."""
        watched = [setup.namespace, *(f"team-{number}" for number in range(1, namespaces))]
        config = tmp_path / "pullback.yaml"
        config.write_text(json.dumps({"kubernetes": {"namespaces": watched, "trusted_route_namespaces": ["team-1"]}}))
        api.requests.clear()
        _, out, err = await pullback(*words, "-n", setup.namespace, "--config", str(config))
        return out + err, api.requests.matching()

    return run_command


def create_in(api, namespace, document):
    api.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}})
    api.create(document | {"metadata": {"name": "edge", "namespace": namespace}})


def refuse_cluster_lists(api):
    api.faults.fail(403, verb="list", namespace="", times=None)


@pytest.mark.parametrize("command", [("status",), ("plan",), ("wait", "--timeout", "0"), ("revert", "--yes")])
async def test_the_requests_do_not_grow_with_the_namespaces(setup, run, command):
    await setup.add_canary()
    _, with_one = await run(*command, "podinfo", namespaces=1)
    _, with_many = await run(*command, "podinfo")
    assert len(with_many) == len(with_one) > 10


@pytest.mark.parametrize("name", ["podinfo", argo_rollout_setup.NAME])
async def test_rollback_and_pause_read_no_other_namespace_under_a_controller(api, setup, run, name):
    await setup.add_canary()
    await argo_rollout_setup.create_release(setup, argo_rollout_setup.BY_SERVICES)
    refuse_cluster_lists(api)
    output, requests = await run("pause", name)
    assert "paused" in output
    assert not any(request.namespace.startswith("team-") for request in requests)

    _, requests = await run(*ROLLBACK, name)
    assert sorted(request.resource for request in requests if request.verb == "list") == [
        "canaries",
        "rollbacks",
        "rollouts",
    ]
    (record,), (status, _) = await setup.records(), await run("status", name, "-o", "json", namespaces=2)
    assert record["spec"]["revision"] == json.loads(status.partition("\nwarning: ")[0])["canaries"][0]["revision"]


@pytest.mark.parametrize("may_list_cluster", [True, False])
async def test_routes_count_in_all_watched_namespaces_and_only_there(api, setup, run, may_list_cluster):
    await setup.add_canary()
    route = objects.virtual_service(setup.namespace, canary_weight=10)
    for target in route["spec"]["http"][0]["route"]:
        target["destination"]["host"] += f".{setup.namespace}.svc.cluster.local"
    create_in(api, "team-1", route)
    create_in(api, "unwatched", route)
    if not may_list_cluster:
        refuse_cluster_lists(api)
    output, requests = await run("plan", "podinfo", namespaces=5)
    assert ("team-1/edge" in output, "unwatched" in output, "you may read" in output) == (True, False, False)
    assert not any(request.status == 404 and request.namespace for request in requests)
    assert any(request.resource == "replicasets" and request.status == 200 for request in requests)

    api.faults.fail(403, verb="list", namespace="team-1", times=None)
    refuse_cluster_lists(api)
    output, _ = await run("plan", "podinfo", namespaces=5)
    assert "only the routes that you may read" in output


async def test_a_few_namespaces_of_a_large_cluster_are_listed_by_themselves(api, cluster, setup):
    await setup.add_canary()
    for number in range(2 * listing.PAGE_SIZE):
        api.create(objects.deployment("test", f"other-{number}"))
    async with await KubernetesClient.connect(kubeconfig=cluster.kubeconfig, context=None, timeout=30) as client:
        found = await listing.Lister(client, ["team-1", "team-2", "team-3"]).list_kind((DEPLOYMENTS,))
    assert found.objects == []
    assert len(api.requests.matching(verb="list", namespace="")) == 1
