"""Commands for a person who has one role of the chart in one namespace."""

import json

import pytest

from daemon.sandbox.kubernetes_api import KubernetesApi
from tests.chart.rendering import MINIMAL, render, the
from tests.support.cluster import discovered_canary
from tests.support.cluster.api import CRDS, Cluster
from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME, RULES
from tests.support.cluster.finish_setup import STABLE, image, kubelet
from tests.support.cluster.rollback_steps import CONFIG_MAPS, list_objects
from tests.support.cluster.shared_cluster import EDIT, NAMESPACE_BINDINGS, NAMESPACE_ROLES

RBAC = "rbac.authorization.k8s.io"
EDITOR = {"apiGroups": ["", "apps"], "resources": ["services", "deployments", "replicasets"], "verbs": EDIT}


@pytest.fixture
async def cluster(tmp_path):
    async with KubernetesApi(CRDS, tokens={}) as api:
        token = api.add_user("tester", ["system:masters"])
        api.add_user("ada")
        api.kubeconfig(tmp_path / "ada", user="ada")
        yield Cluster(api.kubeconfig(tmp_path / "tester", user="tester"), api.url, api, token)


async def bind(setup, rules):
    head = {"apiVersion": f"{RBAC}/v1", "metadata": {"name": "ada"}}
    await setup.create(NAMESPACE_ROLES, head | {"kind": "Role", "rules": rules})
    role, user = ({"apiGroup": RBAC, "kind": kind, "name": "ada"} for kind in ("Role", "User"))
    await setup.create(NAMESPACE_BINDINGS, head | {"kind": "RoleBinding", "roleRef": role, "subjects": [user]})


@pytest.mark.parametrize(
    ("command", "role", "edits", "missing"),
    [
        ("finish", "approver", True, ""),
        ("revert", "approver", True, ""),
        ("finish", "approver", False, "patch deployments.apps"),
        ("finish", "operator", True, "patch virtualservices.networking.istio.io"),
        ("revert", "operator", True, "patch destinationrules.networking.istio.io"),
    ],
)
async def test_a_command_repairs_the_subset_or_changes_nothing(
    cluster, setup, tmp_path, pullback, command, role, edits, missing
):
    await bind(setup, the(render(MINIMAL), "ClusterRole", f"pullback-{role}")["rules"] + [EDITOR] * edits)
    await discovered_canary.create_release(setup, weight=100 if command == "finish" else 0)
    async with kubelet(cluster, setup) as pods:
        await setup.merge(DEPLOYMENTS, STABLE, {"spec": discovered_canary.workload("", "stable", "v5")["spec"]})
        await pods.settle()
    subsets = [{"name": "stable", "labels": {"version": "v5"}}, {"name": "canary", "labels": {"version": "v4"}}]
    await setup.merge(RULES, NAME, {"spec": {"subsets": subsets}})
    options = "-n", setup.namespace, "--yes", "--wait", "0", "--kubeconfig", str(tmp_path / "ada")

    code, _, err = await pullback(command, NAME, *options, with_kubeconfig=False)

    assert (code, missing in err) == (1 if missing else 0, True), err
    labels = (await setup.get(RULES, NAME))["spec"]["subsets"][0]["labels"]
    assert labels == ({"version": "v5"} if missing else {"app": NAME, "track": "stable"})
    assert (await image(setup, STABLE)).endswith("v5") is bool(missing)


async def test_a_user_of_one_namespace_sees_the_current_settings(cluster, setup, tmp_path, pullback):
    await bind(setup, the(render(MINIMAL), "ClusterRole", "pullback-operator")["rules"])
    await setup.add_canary()
    options = f"{setup.namespace}/podinfo", "-o", "json", "--kubeconfig", str(tmp_path / "ada")
    for channel in ("first", "second"):
        notices = {"channels": {channel: {"kind": "webhook", "url": "http://127.0.0.1:1/"}}}

        async def is_shared(channel=channel):
            return channel in str(await list_objects(setup, CONFIG_MAPS))

        async with running(cluster, tmp_path, kubernetes={"share_settings": True}, notices=notices):
            await eventually(is_shared)
        code, out, err = await pullback("status", *options, with_kubeconfig=False)
        assert (code, json.loads(out)["canaries"][0]["notifies"]) == (0, [channel])
        (warning,) = err.splitlines()  # this role does not reach the Lease in Pullback's namespace
        assert warning.startswith("warning: It is unknown whether a daemon runs")
