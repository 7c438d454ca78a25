"""The settings that commands use: those of the daemon in the cluster, unless ``--config`` names a file."""

import contextlib
import json
from collections.abc import AsyncIterator
from pathlib import Path

import aiohttp
import yaml

from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.cli_runner import Pullback

CONFIG_MAPS = "/api/v1/namespaces/pullback/configmaps"


def rule(action: str) -> str:
    """A configuration with one rule for critical alerts."""
    return yaml.safe_dump({"policy": {"rules": [{"match": ['severity="critical"'], "action": action}]}})


@contextlib.asynccontextmanager
async def daemon_configuration(http: aiohttp.ClientSession, text: str) -> AsyncIterator[None]:
    """The ConfigMap that the chart creates, in a namespace that tests of a real cluster share."""
    namespace: Json = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "pullback"}}
    async with http.post("/api/v1/namespaces", json=namespace) as response:
        assert response.status in {201, 409}, await response.text()
    config_map = {"metadata": {"name": "pullback"}, "data": {"pullback.yaml": text}}
    async with http.post(CONFIG_MAPS, json=config_map) as response:
        assert response.status == 201, await response.text()
    try:
        yield
    finally:
        async with http.delete(f"{CONFIG_MAPS}/pullback") as response:
            assert response.status == 200, await response.text()


async def test_commands_use_the_configuration_of_the_daemon(
    setup: CanarySetup, pullback: Pullback, tmp_path: Path
) -> None:
    await setup.add_canary(weight=10)
    alert, file = tmp_path / "alert.json", tmp_path / "pullback.yaml"
    alert.write_text(json.dumps(builders.webhook(builders.alert(setup.namespace))))
    file.write_text(rule("pause"))
    async with daemon_configuration(setup.http, rule("ignore")):
        _, from_cluster, errors = await pullback("explain", str(alert))
        _, from_file, _ = await pullback("explain", str(alert), "--config", str(file))
    assert errors == ""
    assert "policy-ignores" in from_cluster
    assert "alert-pauses" in from_file


async def test_a_configuration_that_cannot_be_read_causes_a_warning(setup: CanarySetup, pullback: Pullback) -> None:
    await setup.add_canary(weight=10)
    async with daemon_configuration(setup.http, "unknown_group: {}"):
        code, out, errors = await pullback("status", "podinfo", "-n", setup.namespace)
    assert (code, "podinfo" in out) == (0, True)
    assert "ConfigMap pullback/pullback: unknown_group" in errors
    assert "this command uses the built-in defaults" in errors
