"""Each call of a successful rollback fails once in every possible way. The result must always be the same.

The test first records the calls of a successful rollback. Therefore, it also covers calls that are added later.
"""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from daemon.sandbox.kubernetes_api import Fault, KubernetesApi
from tests.support.builders import objects as builders
from tests.support.cluster.api import CRDS, Cluster
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.daemon_runner import Daemon, running

NAMESPACE = "shop"

MIN_CALLS = 3
"""The number of calls of one kind that every run has. The number of writes for notices and timelines varies."""

FAULTS: dict[str, dict[str, Any]] = {
    "429": {"action": "status", "code": 429, "retry_after": 0.2},
    "500": {"action": "status", "code": 500},
    "503, three times": {"action": "status", "code": 503, "times": 3},
    "409": {"action": "status", "code": 409},
    "403, once": {"action": "status", "code": 403, "message": "denied by a webhook that is restarting"},
    "slow": {"action": "slow", "seconds": 0.7},
    "hangs": {"action": "hang"},
    "reset": {"action": "reset"},
    "response lost": {"action": "lose"},
}

FAST_FAULTS = {"500", "response lost"}


@pytest.fixture
async def shop(tmp_path: Path) -> AsyncIterator[tuple[Cluster, CanarySetup, KubernetesApi]]:
    async with (
        KubernetesApi(CRDS, [NAMESPACE]) as api,
        aiohttp.ClientSession(api.url) as http,
    ):
        setup = CanarySetup(http, NAMESPACE)
        await setup.add_canary(weight=25)
        yield Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api), setup, api


async def record_calls(
    cluster: Cluster, setup: CanarySetup, api: KubernetesApi, folder: Path
) -> list[tuple[str, str, str, int]]:
    """Return verb, resource, subresource and ordinal of every call after the alert."""
    async with running(cluster, folder) as daemon:
        api.requests.clear()
        await daemon.alert(builders.webhook(builders.alert(NAMESPACE)))
        await setup.record("Proved")
    counted: Counter[tuple[str, str, str]] = Counter()
    calls = []
    for call in api.requests:
        kind = (call.verb, call.resource, call.subresource)
        is_counted = call.user_agent.startswith("pullback") and call.resource != "leases"
        # Only a busy machine makes the daemon repeat the write of the evidence, so another run can lack that call.
        min_calls = 1 if call.resource in {"canaryrevisions", "configmaps"} else MIN_CALLS
        if is_counted and call.verb in {"get", "create", "patch"} and counted[kind] < min_calls:
            calls.append((*kind, counted[kind]))
            counted[kind] += 1
    return calls


async def send_until_accepted(daemon: Daemon, body: builders.Json) -> int:
    """Send the webhook as Alertmanager does, which repeats it only after a status 5xx."""
    for attempt in range(1, 30):
        status, _ = await daemon.alert(body)
        if status == 200:
            return attempt
        assert status == 503
        await asyncio.sleep(0.1)
    raise AssertionError("the webhook was never accepted")


def each_fault() -> list[Any]:
    """Return all faults. The fast tests cover some of them, and the slow tests cover the others."""
    return [pytest.param(one, marks=() if one in FAST_FAULTS else pytest.mark.slow) for one in FAULTS]


@pytest.mark.parametrize("fault", each_fault())
async def test_after_any_failed_call_the_canary_ends_at_zero_with_one_record(
    fault: str, shop: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path
) -> None:
    cluster, setup, api = shop
    calls = await record_calls(cluster, setup, api, tmp_path)
    writes = [call for call in calls if call[0] != "get"]

    first = [call[:3] for call in writes if call[1] != "canaryrevisions"][:2]
    assert set(first) == {("patch", "virtualservices", ""), ("create", "rollbacks", "")}

    for verb, resource, subresource, before in [*writes, ("get", "virtualservices", "", 0)]:
        name = canary_name(verb, resource, subresource, before)
        await setup.add_canary(name, weight=25)
        injected = Fault(verb=verb, resource=resource, subresource=subresource, after=before, **FAULTS[fault])
        # The daemon can write the revision before the alert.
        is_early = resource == "canaryrevisions"
        added = api.faults.add(injected) if is_early else injected
        async with running(cluster, tmp_path, kubernetes={"timeout": 0.5}) as daemon:
            if not is_early:
                added = api.faults.add(injected)
            await send_until_accepted(daemon, builders.webhook(builders.alert(NAMESPACE, name, fingerprint=name)))
            record = await wait_for_proof(setup, name)
            await wait_for_hit(added)  # the daemon can write the revision after the proof
            api.faults.clear()

        assert added.hits >= 1, f"{fault}: no call matched {verb} {resource}"
        assert await setup.weights(name) == [100, 0]
        assert record["status"]["secondsToZero"] < 10


async def wait_for_hit(fault: Fault) -> None:
    for _ in range(500):
        if fault.hits:
            return
        await asyncio.sleep(0.02)


def canary_name(verb: str, resource: str, subresource: str, before: int) -> str:
    return "-".join(part for part in (verb, resource, subresource, str(before)) if part)


async def wait_for_proof(setup: CanarySetup, canary: str) -> builders.Json:
    """Wait until the only record of this canary has the phase Proved."""
    found: list[builders.Json] = []
    for _ in range(500):
        found = [one for one in await setup.records() if one["spec"]["canaryRef"]["name"] == canary]
        assert len(found) <= 1
        if found and found[0].get("status", {}).get("phase") == "Proved":
            return found[0]
        await asyncio.sleep(0.02)
    raise AssertionError(f"no proved rollback of {canary}: {found}")
