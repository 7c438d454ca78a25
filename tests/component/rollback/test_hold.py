"""The daemon holds a canary at zero: it corrects each increase, counts it, and reports its writer."""

import asyncio
import datetime
import json
import shlex
from collections.abc import AsyncIterator
from pathlib import Path

import aiohttp
import pytest

from daemon.kubernetes.records.rollback_client import KubernetesRollbackClient
from daemon.rollback.policy import correction_rate
from daemon.sandbox.kubernetes_api import KubernetesApi
from tests.support.builders import objects as builders
from tests.support.cluster.api import CRDS, Cluster
from tests.support.cluster.canary_setup import ROLLBACKS, ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually, running

NAMESPACE = "shop"


@pytest.fixture
async def shop(tmp_path: Path) -> AsyncIterator[tuple[Cluster, CanarySetup, KubernetesApi]]:
    async with KubernetesApi(CRDS, [NAMESPACE]) as api, aiohttp.ClientSession(api.url) as http:
        setup = CanarySetup(http, NAMESPACE)
        await setup.add_canary(weight=25)
        yield Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api), setup, api


async def roll_back(daemon: Daemon, setup: CanarySetup) -> builders.Json:
    status, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
    assert status == 200, answer
    return await setup.record("Proved")


async def wait_for_zero(setup: CanarySetup, *, every: float = 0.02) -> None:
    async def is_at_zero() -> bool:
        return await setup.weights() == [100, 0]

    await eventually(is_at_zero, every=every)


async def test_each_increase_by_a_persistent_writer_is_corrected_and_counted(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """``tests/bench`` measures how long the canary stays above zero."""
    monkeypatch.setattr(correction_rate, "_INTERVAL", datetime.timedelta(seconds=0.1))
    await setup.add_canary(weight=25)
    async with running(cluster, tmp_path) as daemon:
        await roll_back(daemon, setup)
        for _ in range(50):
            await setup.set_weight(25, manager="another-writer")
            await wait_for_zero(setup, every=0.001)
        _, metrics = await daemon.get("/metrics")
        assert "pullback_drift_corrections_total 50.0" in metrics


async def test_the_record_counts_each_increase_once(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    """Two replicas observe each increase, and one of them corrects it."""
    await setup.add_canary(weight=25)
    async with running(cluster, tmp_path) as daemon, running(cluster, tmp_path):
        await roll_back(daemon, setup)
        for _ in range(3):
            await setup.set_weight(40)
            await wait_for_zero(setup)

        async def is_counted() -> bool:
            return bool((await setup.record())["status"].get("driftCorrections") == 3)

        await eventually(is_counted)


async def test_a_replica_with_a_delayed_watch_counts_no_increase(
    shop: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path
) -> None:
    cluster, setup, api = shop
    async with running(cluster, tmp_path) as daemon, running(cluster, tmp_path) as delayed:

        async def freeze_both_replicas():
            """A replica is ready before it has opened its watches."""
            return [api.faults.freeze_watches(one) for one in ("virtualservices", "rollbacks")] == [2, 2]

        await eventually(freeze_both_replicas)
        await roll_back(daemon, setup)
        api.requests.clear()
        # A new watch returns the record, but the replica still has the route with weight 25.
        api.faults.cut_watches("rollbacks")

        async def has_written() -> bool:
            return bool(api.requests.matching(verb="patch", resource="virtualservices"))

        await eventually(has_written)
        await eventually(lambda: has_read_zero(delayed))
        for replica in (daemon, delayed):
            _, metrics = await replica.get("/metrics")
            assert "pullback_drift_corrections_total 0.0" in metrics
        assert (await setup.record())["status"].get("driftCorrections", 0) == 0


async def has_read_zero(daemon: Daemon) -> bool:
    """Return whether the replica has read that the canary is at 0."""
    _, canaries = await daemon.get("/api/v1/canaries")
    return all(one["weight"] == 0 for one in json.loads(canaries)["canaries"])


async def test_a_new_route_to_the_canary_is_set_to_zero_too(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    async with running(cluster, tmp_path) as daemon:
        await roll_back(daemon, setup)
        second = builders.virtual_service(setup.namespace, "podinfo", canary_weight=100)
        second["metadata"]["name"] = "podinfo-opt-in"
        await setup.create(ROUTES, second)

        async def is_at_zero() -> bool:
            route = await setup.get(ROUTES, "podinfo-opt-in")
            return [one["weight"] for one in route["spec"]["http"][0]["route"]] == [100, 0]

        await eventually(is_at_zero)


async def test_the_proof_names_a_route_whose_backend_was_replaced(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """The rule for employees leads to the primary now, so this object no longer names the canary."""
    await setup.add_canary(weight=25)
    employees = builders.virtual_service(setup.namespace, "podinfo")
    employees["metadata"]["name"] = "employees"
    employees["spec"]["http"] = [{"route": [{"destination": {"host": "podinfo-canary"}}]}]
    await setup.create(ROUTES, employees)
    async with running(cluster, tmp_path) as daemon:
        await roll_back(daemon, setup)
        (statement, *_) = (await setup.record("Proved"))["status"]["proof"]
        assert "VirtualService podinfo at" in statement.replace(f"{setup.namespace}/", "")
        assert f"{setup.namespace}/employees at resourceVersion" in statement


async def test_a_replaced_route_object_is_set_to_zero_again(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    async with running(cluster, tmp_path) as daemon:
        await roll_back(daemon, setup)
        route = await setup.get(ROUTES, "podinfo")
        only = {"destination": {"host": "podinfo-canary", "port": {"number": 80}}}
        route["spec"]["http"] = [{"match": [{"uri": {"prefix": "/"}}], "route": [only]}]
        async with setup.http.put(f"{ROUTES.format(setup.namespace)}/podinfo", json=route) as response:
            assert response.status == 200, await response.text()

        async def is_redirected() -> bool:
            found = await setup.get(ROUTES, "podinfo")
            return bool(found["spec"]["http"][0]["route"][0]["destination"]["host"] == "podinfo-primary")

        await eventually(is_redirected)
        found = await setup.get(ROUTES, "podinfo")
        assert found["spec"]["http"][0]["route"] == [
            {"destination": {"host": "podinfo-primary", "port": {"number": 80}}}
        ]

        async def has_original() -> bool:
            originals = (await setup.record())["status"].get("originals", [])
            return any(one["value"] == only["destination"] for one in originals)

        await eventually(has_original)


async def test_deletion_of_the_record_ends_the_hold(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    await setup.add_canary(weight=25)
    async with running(cluster, tmp_path) as daemon:
        record = await roll_back(daemon, setup)
        await setup.delete(ROLLBACKS, record["metadata"]["name"])

        async def is_gate_open() -> bool:
            return (await daemon.hook("pre-rollout", builders.hook(setup.namespace)))[0] == 200

        await eventually(is_gate_open)
        await setup.set_weight(30)
        await asyncio.sleep(0.7)

        assert await setup.weights() == [70, 30]


async def test_the_late_answer_to_an_update_does_not_bring_a_deleted_record_back(cluster, setup, tmp_path, monkeypatch):
    update_status, deleted = KubernetesRollbackClient.update_status, asyncio.Event()

    async def answer_after_the_deletion(*arguments, **options):
        record = await update_status(*arguments, **options)
        if record.phase == "Proved":
            await deleted.wait()
        return record

    monkeypatch.setattr(KubernetesRollbackClient, "update_status", answer_after_the_deletion)
    await setup.add_canary(weight=25)
    async with running(cluster, tmp_path) as daemon:
        record = await roll_back(daemon, setup)
        await setup.delete(ROLLBACKS, record["metadata"]["name"])

        async def is_gate_open() -> bool:
            return (await daemon.hook("pre-rollout", builders.hook(setup.namespace)))[0] == 200

        await asyncio.sleep(0.3)  # the watch reports the deletion first
        deleted.set()
        await asyncio.sleep(0.3)

        await eventually(is_gate_open, within=10)


async def test_a_restarted_daemon_continues_the_hold(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    await setup.add_canary(weight=25)
    async with running(cluster, tmp_path) as daemon:
        await roll_back(daemon, setup)
    await setup.set_weight(40)
    async with running(cluster, tmp_path):
        await wait_for_zero(setup)
    assert len(await setup.records()) == 1


async def test_an_increase_is_found_by_regular_reads_if_the_watch_returns_no_events(
    shop: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path
) -> None:
    cluster, setup, api = shop
    async with running(cluster, tmp_path) as daemon:
        await roll_back(daemon, setup)
        assert api.faults.freeze_watches(include_new=True) > 0

        await setup.set_weight(40)

        await wait_for_zero(setup)
        api.faults.clear()


@pytest.mark.parametrize("fault", ["cut", "gone", "errors"])
async def test_the_hold_continues_after_watch_errors(
    fault: str, shop: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path
) -> None:
    cluster, setup, api = shop
    # The regular reads are disabled, so only the watch can find the change.
    proof = {"window": 0.2, "read_interval": 0.05, "read_interval_after_proof": 60}
    async with running(cluster, tmp_path, proof=proof) as daemon:
        await roll_back(daemon, setup)
        if fault == "gone":
            api.compact()
        if fault == "errors":
            api.faults.fail(500, verb="watch", times=5)
            api.faults.fail(500, verb="patch", resource="virtualservices", user_agent="pullback", times=5)
        if fault in {"cut", "gone", "errors"}:
            api.faults.cut_watches()
        await setup.set_weight(40)

        await wait_for_zero(setup)
        api.faults.clear()


async def test_after_the_deadline_the_log_contains_a_working_manual_command(
    shop: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    cluster, setup, api = shop
    api.faults.fail(500, verb="patch", resource="virtualservices", times=None)
    async with running(
        cluster, tmp_path, rollback={"deadline": 0.5}, log={"level": "error", "format": "json"}
    ) as daemon:
        status, _ = await daemon.alert(builders.webhook(builders.alert(NAMESPACE)))
        assert status == 200  # the request is stored, although the routes are not at zero yet
        record = await setup.record("Escalated")
        assert "still above 0: VirtualService shop/podinfo at 25%" in record["status"]["message"]

        async def is_counted():
            return "pullback_deadline_exceeded_total 1.0" in (await daemon.get("/metrics"))[1]

        await eventually(is_counted)
        logged = [json.loads(line) for line in capfd.readouterr().err.splitlines() if line.startswith("{")]
        command = next(line for line in logged if line["event"] == "rollback.escalated")["manual_commands"][0]
        arguments = shlex.split(command)
        assert arguments[:5] == ["kubectl", "patch", "virtualservices.networking.istio.io", "podinfo", "-n"]
        api.faults.clear()
        operations = json.loads(arguments[arguments.index("-p") + 1])
        api.patch("virtualservices", "podinfo", NAMESPACE, operations)

        assert await setup.weights() == [100, 0]
        await setup.record("Proved")  # the rollback continues, and its status shows the error


async def test_a_permanently_rejected_write_escalates_immediately(
    shop: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path
) -> None:
    cluster, setup, api = shop
    denied = 'admission webhook "validation.istio.io" denied the request: configuration is invalid'
    api.faults.fail(403, denied, verb="patch", resource="virtualservices", times=None)
    async with running(cluster, tmp_path) as daemon:
        await daemon.alert(builders.webhook(builders.alert(NAMESPACE)))

        record = await setup.record("Escalated")

        assert denied in record["status"]["message"]
        assert record["status"]["conditions"][0]["reason"] == "WriteRejected"
        api.faults.clear()
        await setup.record("Proved")
        assert await setup.weights() == [100, 0]
