"""The reads and writes of ConfigMaps, with the permissions of a person."""

import contextlib
import dataclasses
import types

import pytest

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.flagger.canary import read_canary
from daemon.kubernetes.workloads import deployments
from daemon.model.canary import CanaryRef, Revert
from daemon.revert.clients import KubernetesRevertClient
from daemon.revert.policy.restoration import ConfigWrite
from daemon.revert.stable_log.clients import KubernetesConfigClient
from daemon.revert.stable_log.policy.content import MAX_BYTES, MISSING, ConfigMap
from daemon.sandbox.kubernetes_api import KubernetesApi
from daemon.traffic.ownership import USER, Actor
from daemon.util import errors
from tests.support.builders import samples
from tests.support.cluster.api import CRDS, Cluster
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS
from tests.support.cluster.finish_setup import kubelet
from tests.support.cluster.rollback_steps import CONFIG_MAPS
from tests.support.cluster.settings_setup import BAD, GOOD, config_map
from tests.support.cluster.shared_cluster import NAMESPACE_BINDINGS, NAMESPACE_ROLES

RBAC = "rbac.authorization.k8s.io"
RESTORE = ConfigWrite("settings", ConfigMap(config_map("settings", BAD)), ConfigMap(config_map("settings", GOOD)))


@pytest.fixture
async def cluster(tmp_path):
    async with KubernetesApi(CRDS, tokens={}) as api:
        token = api.add_user("tester", ["system:masters"])
        yield Cluster(api.kubeconfig(tmp_path / "tester", user="tester"), api.url, api, token)


@pytest.fixture
async def client(cluster):
    async with await KubernetesClient.connect(kubeconfig=cluster.kubeconfig, context=None, timeout=30) as client:
        yield client


@pytest.fixture
async def canary(setup):
    await setup.add_canary()
    await setup.create(CONFIG_MAPS, config_map("settings", BAD))
    await set_pods(setup, "podinfo", "app:1", "settings")
    return read_canary(await setup.get(CANARIES, "podinfo"))


def pod_spec(image, name, secret=""):
    sources = [{"configMapRef": {"name": name}}, *([{"secretRef": {"name": secret}}] if secret else [])]
    return {"containers": [{"name": "app", "image": image, "envFrom": sources}]}


async def set_pods(setup, deployment, *spec):
    return await setup.merge(DEPLOYMENTS, deployment, {"spec": {"template": {"spec": pod_spec(*spec)}}})


async def find_obstacle(client, canary, actor=USER):
    reverts = KubernetesRevertClient(client, lambda _: actor)
    return (await reverts.find_obstacles(canary, {"settings": RESTORE.current}))["settings"]


@pytest.mark.parametrize(("owner", "obstacle"), [("Job", ""), ("Kafka", "it is also used by Kafka other")])
async def test_the_pod_of_an_operator_counts_as_another_workload(setup, client, canary, owner, obstacle):
    metadata = {
        "name": "a",
        "ownerReferences": [{"apiVersion": "a.test/v1", "kind": owner, "name": "other", "uid": "1"}],
    }
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": pod_spec("other:1", "settings")}
    await setup.create("/api/v1/namespaces/{}/pods", pod)
    assert await find_obstacle(client, canary) == obstacle


async def test_another_deployment_keeps_the_config_map_as_it_is(setup, client, canary):
    await setup.add_canary("worker")
    await set_pods(setup, "worker", "worker:1", "settings")
    assert await find_obstacle(client, canary) == "it is also used by Deployment worker"


@pytest.mark.parametrize(("verb", "words"), [("list", "lack the permission to patch"), ("patch", "could not list")])
async def test_a_missing_permission_is_named(setup, client, canary, verb, words):
    head = {"apiVersion": f"{RBAC}/v1", "metadata": {"name": "ada"}}
    rules = [{"apiGroups": ["*"], "resources": ["*"], "verbs": ["get", verb]}]
    await setup.create(NAMESPACE_ROLES, head | {"kind": "Role", "rules": rules})
    role, user = ({"apiGroup": RBAC, "kind": kind, "name": "ada"} for kind in ("Role", "User"))
    await setup.create(NAMESPACE_BINDINGS, head | {"kind": "RoleBinding", "roleRef": role, "subjects": [user]})
    assert words in await find_obstacle(client.impersonate("ada"), canary)


async def test_the_daemon_writes_no_config_map_whatever_its_role_allows(setup, client, canary):
    daemon = Actor(setup.namespace)
    assert "only a person" in await find_obstacle(client, canary, daemon)
    with pytest.raises(errors.Rejected, match="only a person"):
        await KubernetesRevertClient(client, lambda _: daemon).write_config_map(canary, RESTORE)


async def test_only_a_person_deletes_a_pod(setup, client, canary):
    pods = "/api/v1/namespaces/{}/pods"
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "stale"}, "spec": pod_spec("app:1", "settings")}
    await setup.create(pods, pod)
    with pytest.raises(errors.Rejected, match="only a person"):
        await KubernetesRevertClient(client, lambda _: Actor(setup.namespace)).delete_pod(canary, "stale")
    assert len((await setup.get(pods, ""))["items"]) == 1
    for _ in range(2):  # the pod can be gone already
        await KubernetesRevertClient(client, lambda _: USER).delete_pod(canary, "stale")
    assert (await setup.get(pods, ""))["items"] == []


async def test_a_disruption_budget_keeps_its_pod(setup, cluster, client, canary):
    pods = "/api/v1/namespaces/{}/pods"
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "stale"}, "spec": pod_spec("app:1", "settings")}
    await setup.create(pods, pod)
    cluster.emulator.faults.fail(
        429, "Cannot evict pod as it would violate the pod's disruption budget", subresource="eviction"
    )
    with pytest.raises(errors.RateLimited):
        await KubernetesRevertClient(client, lambda _: USER).delete_pod(canary, "stale")
    assert len((await setup.get(pods, ""))["items"]) == 1


async def test_a_commit_during_the_confirmation_is_not_overwritten(setup, client, canary):
    await setup.merge(CONFIG_MAPS, "settings", config_map("settings", "corrected"))
    with pytest.raises(errors.Conflict):
        await KubernetesRevertClient(client, lambda _: USER).write_config_map(canary, RESTORE)


@pytest.mark.usefixtures("canary")
async def test_an_oversized_config_map_and_an_altered_copy_are_unknown(setup, client):
    await setup.create(CONFIG_MAPS, config_map("large", "x" * MAX_BYTES))
    configs = KubernetesConfigClient(client)
    assert await configs.read(setup.namespace, ["large", "deleted"]) == {"deleted": MISSING}
    assert await configs.read_copies(setup.namespace, {RESTORE.wanted.digest: "settings"}) == {}
    assert await configs.read_copies(setup.namespace, {RESTORE.current.digest: "settings"})


@pytest.mark.parametrize("replaced", ["app:1", "app:2"], ids=["a setting", "an image and a setting"])
@pytest.mark.parametrize("hindrance", ["", "Secret", "person"])
async def test_the_primary_gets_both_or_nothing(cluster, setup, client, canary, replaced, hindrance):
    secrets = ("key", "key-primary") if hindrance == "Secret" else ("", "")
    await setup.add_canary("podinfo-primary")
    await setup.create(CONFIG_MAPS, config_map("settings-primary", BAD))
    await setup.merge(CONFIG_MAPS, "settings", config_map("settings", GOOD))
    async with kubelet(cluster, setup) as pods:
        for image in ("app:1", replaced):
            before = await set_pods(setup, "podinfo-primary", image, "settings-primary", secrets[1])
            await pods.settle()
    target = deployments.read_deployment(await set_pods(setup, "podinfo", "app:1", "settings", secrets[0]))
    revert = Revert(target.template_hash, "old", "old", "ann", samples.after(0), was_deployed=True)
    revert = dataclasses.replace(revert, replaced_content=deployments.read_deployment(before).content_hash)
    annotations = {deployments.REVERTED: deployments.write_revert(revert)}
    await setup.merge(DEPLOYMENTS, "podinfo", {"metadata": {"annotations": annotations}})
    reverts = KubernetesRevertClient(client, lambda _: Actor(setup.namespace) if hindrance == "person" else USER)

    if hindrance:
        with pytest.raises(errors.Rejected, match=hindrance):
            await reverts.restore_stable(canary, ("app:1",))
    else:
        for _ in range(2):
            await reverts.restore_stable(canary, ("app:1",))

    after, copy = await setup.get(DEPLOYMENTS, "podinfo-primary"), await setup.get(CONFIG_MAPS, "settings-primary")
    writes = after["metadata"]["generation"] - before["metadata"]["generation"]
    assert (writes, copy["data"]["mode"]) == ((0, BAD) if hindrance else (1, GOOD))


async def test_a_workload_that_is_scaled_to_zero_still_uses_the_config_map(setup, client, canary):
    await setup.add_canary("worker")
    await set_pods(setup, "worker", "worker:1", "settings")
    await setup.merge(DEPLOYMENTS, "worker", {"spec": {"replicas": 0}})
    assert await find_obstacle(client, canary) == "it is also used by Deployment worker"


async def test_a_commit_of_the_good_content_during_the_confirmation_is_no_conflict(setup, client, canary):
    committed = await setup.merge(CONFIG_MAPS, "settings", config_map("settings", GOOD))
    await KubernetesRevertClient(client, lambda _: USER).write_config_map(canary, RESTORE)
    assert await setup.get(CONFIG_MAPS, "settings") == committed


async def test_only_a_person_reads_the_config_maps_of_another_namespace(setup, client):
    await setup.create(CONFIG_MAPS, config_map("settings", BAD))
    foreign = types.SimpleNamespace(ref=CanaryRef("ingress", "podinfo"), workload_namespace=setup.namespace)
    assert await KubernetesRevertClient(client, lambda _: USER).read_config_maps(foreign, ["settings"])
    assert not await KubernetesRevertClient(client, lambda _: Actor("ingress")).read_config_maps(foreign, ["settings"])


async def test_a_stable_deployment_that_has_changed_meanwhile_is_not_overwritten(client, canary):
    with pytest.raises(errors.Conflict, match="has changed"):
        await KubernetesRevertClient(client, lambda _: USER).promote_to_stable(canary, "an earlier template", "")


async def test_a_primary_without_a_history_is_refused_unless_it_has_the_version(setup, client, canary):
    await setup.add_canary("podinfo-primary")
    before = await set_pods(setup, "podinfo-primary", "app:1", "settings-primary")
    reverts = KubernetesRevertClient(client, lambda _: USER)
    await reverts.restore_stable(canary, ("app:1",))
    with pytest.raises(errors.Rejected, match="no earlier version with app:0"):
        await reverts.restore_stable(canary, ("app:0",))
    assert await setup.get(DEPLOYMENTS, "podinfo-primary") == before


@pytest.mark.parametrize(
    ("original", "copy", "is_committed", "image"),
    [
        pytest.param("settings", "settings", True, "app:1", id="Flagger does not track it"),
        pytest.param("pruned", "pruned-primary", False, "app:1", id="it lives on in its copy"),
        pytest.param("pruned", "pruned-primary", True, "app:2", id="the committed content is unknown"),
    ],
)
async def test_the_direct_write_without_content_to_copy(
    cluster, setup, client, canary, original, copy, is_committed, image
):
    await setup.add_canary("podinfo-primary")
    async with kubelet(cluster, setup) as pods:
        for served in ("app:1", "app:2"):
            await set_pods(setup, "podinfo-primary", served, copy)
            await pods.settle()
    target = deployments.read_deployment(await set_pods(setup, "podinfo", "app:1", original))
    revert = Revert(target.template_hash, "old", "old", "ann", samples.after(0), was_deployed=is_committed)
    annotations = {deployments.REVERTED: deployments.write_revert(revert)}
    await setup.merge(DEPLOYMENTS, "podinfo", {"metadata": {"annotations": annotations}})

    with contextlib.suppress(errors.Rejected):
        await KubernetesRevertClient(client, lambda _: USER).restore_stable(canary, ("app:1",))

    assert deployments.read_deployment(await setup.get(DEPLOYMENTS, "podinfo-primary")).images == (image,)
