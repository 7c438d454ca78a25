"""What the leader reads and copies between releases, in virtual time."""

import asyncio
import types
from unittest import mock

import pytest

from daemon.model.route import Backend, CanaryBackends
from daemon.revert.stable_log.task import ConfigurationTask
from tests.support.builders import objects, samples
from tests.support.builders.task_context import task_context
from tests.support.cluster import incident_setup
from tests.support.cluster.canary_setup import CANARIES
from tests.support.cluster.incident_setup import NAMESPACE
from tests.support.cluster.settings_setup import GOOD, config_map


async def protect_idle_service(api, setup):
    original = config_map("settings", GOOD)
    original["metadata"]["labels"]["argocd.argoproj.io/instance"] = "shop"
    api.create(original | {"metadata": original["metadata"] | {"namespace": NAMESPACE}})
    for name in ("podinfo", "podinfo-primary"):
        deployment = objects.deployment(NAMESPACE, name, version="v1")
        (container,) = deployment["spec"]["template"]["spec"]["containers"]
        container |= {"image": "podinfo:v1", "envFrom": [{"configMapRef": {"name": "settings"}}]}
        api.create(deployment)
    await setup.create(CANARIES, objects.canary(NAMESPACE, "podinfo"))
    await setup.set_status(phase="Initialized")
    await setup.merge(CANARIES, "podinfo", {"metadata": {"annotations": {"pullback.dev/detection": "act"}}})
    await asyncio.sleep(10)


def list_copies(api):
    return [found for found in api.list("configmaps", NAMESPACE) if found.get("immutable")]


def test_a_copy_has_no_label_for_which_a_deployment_tool_would_prune_it(tmp_path):
    async def scenario(incident, setup):
        await protect_idle_service(incident.api, setup)
        (copy,) = list_copies(incident.api)
        assert copy["metadata"]["labels"] == {"app.kubernetes.io/managed-by": "pullback"}

    incident_setup.simulate(scenario, tmp_path)


def test_a_flag_that_changes_between_releases_gets_a_copy(tmp_path):
    async def scenario(incident, setup):
        await protect_idle_service(incident.api, setup)
        incident.api.patch("configmaps", "settings", NAMESPACE, {"data": {"checkout": "on"}}, manager="flag-service")
        await asyncio.sleep(300)
        assert {"mode": GOOD, "checkout": "on"} in [copy["data"] for copy in list_copies(incident.api)]

    incident_setup.simulate(scenario, tmp_path)


@pytest.mark.parametrize(("namespace", "is_kept"), [("shop", True), ("payments", False)])
def test_no_config_map_of_another_namespace_is_copied(namespace, is_kept):
    backends = CanaryBackends(namespace, canary=frozenset({Backend(namespace, "podinfo-canary")}))
    canary = samples.canary(explicit_backends=backends)
    store = types.SimpleNamespace(canary=lambda _: canary, configuration_records=lambda _: ())
    task = ConfigurationTask(task_context(store=store), client=mock.sentinel.unused, is_protected=lambda _: True)
    assert task.concerns(canary.ref) is is_kept
