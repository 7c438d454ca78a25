"""Pullback hands a field only to a tool that has owned it.

A chart applies the route without its weights, and a pipeline applies only the weights, both on the server side.
Pullback's write takes the only field of the pipeline, so the API server drops that manager. One applier is left.
"""

import asyncio
from pathlib import Path

import aiohttp
import pytest

from tests.support.builders import objects as builders
from tests.support.cluster import discovered_canary
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.kubernetes_calls import Json, call

NAME = discovered_canary.NAME


async def apply(http: aiohttp.ClientSession, manager: str, document: Json) -> tuple[int, str]:
    path = f"{ROUTES.format(document['metadata']['namespace'])}/{NAME}?fieldManager={manager}"
    status, answer = await call(http, "PATCH", path, document, "application/apply-patch+yaml")
    return status, answer.get("message", "")


def part(namespace: str, field: str, weight: int = 0) -> Json:
    document = discovered_canary.routes(namespace, weight)
    return document | {"metadata": {"namespace": namespace, "name": NAME}, "spec": {field: document["spec"][field]}}


@pytest.mark.parametrize("next_writer", ["chart", "pipeline"])
async def test_a_rollback_gives_the_rules_to_no_tool_that_has_never_applied_them(
    cluster: Cluster, setup: CanarySetup, http: aiohttp.ClientSession, tmp_path: Path, next_writer: str
) -> None:
    await discovered_canary.create_release(setup)
    await setup.delete(ROUTES, NAME)
    assert (await apply(http, "helm", part(setup.namespace, "hosts")))[0] in {200, 201}
    assert await apply(http, "pipeline", part(setup.namespace, "http", 5)) == (200, "")

    async def has_no_fields() -> bool:
        entries = (await setup.get(ROUTES, NAME))["metadata"]["managedFields"]
        return all(entry["manager"] != "pullback" for entry in entries)

    async with running(cluster, tmp_path) as daemon:
        await daemon.alert(builders.webhook(builders.alert(setup.namespace, NAME)))
        await setup.record("Zeroed")
        await eventually(has_no_fields, within=15)

        if next_writer == "chart":
            assert await apply(http, "helm", part(setup.namespace, "hosts")) == (200, "")
            await asyncio.sleep(2)
            assert (await setup.get(ROUTES, NAME))["spec"].get("http"), "the unchanged chart has deleted all rules"
        else:
            assert await apply(http, "pipeline", part(setup.namespace, "http", 0)) == (200, "")
