"""Runs the canary, the commands and the drill of the tutorial with a running daemon."""

from __future__ import annotations

import re
import shlex
import shutil
from collections.abc import AsyncIterator
from pathlib import Path

import aiohttp
import pytest
import yaml

from daemon.sandbox.kubernetes_api import KubernetesApi
from tests.support.builders.objects import Json
from tests.support.cluster.api import ROOT, Cluster
from tests.support.cluster.canary_setup import ROUTES, CanarySetup
from tests.support.cluster.cli_runner import Pullback
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.docs.documents import DOCS, Document
from tests.support.servers.fake_alertmanager import FakeAlertmanager

TUTORIAL = Document(DOCS / "tutorials/first-rollback.md")
SERVICES = "/api/v1/namespaces/{}/services"
DEPLOYMENTS = "/apis/apps/v1/namespaces/{}/deployments"
COLLECTIONS = {"Deployment": DEPLOYMENTS, "Service": SERVICES, "VirtualService": ROUTES}


def manifests(namespace: str) -> list[Json]:
    """Return the objects that the tutorial creates in a namespace."""
    texts = re.findall(r"<<'YAML'\n(.*?)\nYAML\n", TUTORIAL.text, re.DOTALL)
    found: list[Json] = [one for text in texts for one in yaml.safe_load_all(text)]
    return [one for one in found if one["metadata"]["namespace"] == namespace]


@pytest.fixture
async def cluster(tmp_path: Path) -> AsyncIterator[Cluster]:
    """A cluster with only the definitions that the tutorial installs."""
    definitions = tmp_path / "definitions"
    definitions.mkdir()
    for path in re.findall(r"kubectl apply -f (daemon/\S+)", TUTORIAL.text):
        shutil.copy(ROOT / path, definitions)
    async with KubernetesApi((definitions, ROOT / "helm/pullback/crds"), ["shop"]) as api:
        yield Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api)


async def test_the_canary_the_commands_and_the_drill_of_the_tutorial_work(
    cluster: Cluster, http: aiohttp.ClientSession, pullback: Pullback, tmp_path: Path
) -> None:
    setup = CanarySetup(http, "shop")
    for manifest in manifests("shop"):
        if manifest["kind"] == "Deployment":
            manifest["spec"]["replicas"] = 1
            manifest["status"] = {"replicas": 1, "readyReplicas": 1}
        await setup.create(COLLECTIONS[manifest["kind"]], manifest)

    async def is_at_zero() -> bool:
        return await setup.weights("hello") == [100, 0]

    commands, outputs = TUTORIAL.commands, []
    async with FakeAlertmanager() as alertmanager, running(cluster, tmp_path) as daemon:
        alertmanager.daemon = daemon
        for line in commands:
            command = shlex.split(line.replace("http://127.0.0.1:9093", alertmanager.url))
            code, out, err = await pullback(*command[1:])
            outputs.append(f"$ {line}\n{out}{err}")
            assert code == 0, (line, out, err)
            if " rollback " in line:
                assert await is_at_zero()
                # Step 5 raises the weight manually.
                route = await setup.get(ROUTES, "hello")
                for destination in route["spec"]["http"][0]["route"]:
                    destination["weight"] = 50
                await setup.merge(ROUTES, "hello", {"spec": route["spec"]})
                await eventually(is_at_zero)
    print("\n".join(outputs))
    assert [line.split()[1] for line in commands] == ["status", "rollback", "history", "release", "drill"]
    assert await is_at_zero()


def test_the_alertmanager_of_the_tutorial_has_its_configuration_and_token() -> None:
    (deployment,) = (one for one in manifests("pullback") if one["kind"] == "Deployment")
    pod = deployment["spec"]["template"]["spec"]
    mounts = {one["name"]: one["mountPath"] for one in pod["containers"][0]["volumeMounts"]}
    assert f"--config.file={mounts['config']}/alertmanager.yaml" in pod["containers"][0]["args"]
    shipped = yaml.safe_load((DOCS.parent / "config/alertmanager/alertmanager.yaml").read_text(encoding="utf-8"))
    files = {
        one["http_config"]["authorization"]["credentials_file"]
        for receiver in shipped["receivers"] for one in receiver.get("webhook_configs", ())
    }  # fmt: skip
    assert files == {f"{mounts['token']}/token"}
