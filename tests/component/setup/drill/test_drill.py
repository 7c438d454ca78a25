"""``pullback drill`` with a daemon and a fake Alertmanager. A failed drill reports the step that has failed."""

import asyncio
import contextlib
import json
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from daemon.setup.drill import objects, routes
from daemon.setup.drill.progress import ProgressTracker
from daemon.setup.drill.runner import DrillOptions, run_drill
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, ROLLBACKS, ROUTES, CanarySetup
from tests.support.cluster.cli_runner import Pullback
from tests.support.cluster.daemon_runner import Daemon, configuration, eventually, running
from tests.support.servers import notifier_servers
from tests.support.servers.fake_alertmanager import FakeAlertmanager

CREATED_COLLECTIONS = (CANARIES, DEPLOYMENTS, ROUTES)


@dataclass(frozen=True, slots=True)
class DrillSetup:
    """One namespace with a fake Alertmanager, and the command ``pullback drill`` for it."""

    cluster: Cluster
    setup: CanarySetup
    alertmanager: FakeAlertmanager
    pullback: Pullback

    async def drill(self, *more: str, timeout: str = "6s", output: str = "json") -> tuple[int, Any, str]:
        code, out, err = await self.pullback(
            "drill", "-n", self.setup.namespace, "--alertmanager-url", self.alertmanager.url, "--timeout", timeout,
            "-o", output, *more,
        )  # fmt: skip
        return code, json.loads(out) if out and output == "json" else out, err

    async def fail(self, step: str, *more: str, timeout: str = "3s") -> str:
        """Run a drill that must fail at this step. Return the problem. Only a Rollback with the failure may remain."""
        code, result, _ = await self.drill(*more, timeout=timeout)  # the daemon also writes to standard error
        assert (code, result["outcome"], result["failedStep"]) == (1, "failed", step), result
        assert await self.list_objects() == []
        record = await self.setup.get(ROLLBACKS, result["record"])
        assert (record["spec"]["drill"], record["status"]["drill"]["outcome"]) == (True, "Failed")
        assert record["status"]["drill"]["message"] == f"{step}: {result['problem']}"
        return str(result["problem"])

    async def list_objects(self) -> list[str]:
        found = []
        for collection in CREATED_COLLECTIONS:
            async with self.setup.http.get(collection.format(self.setup.namespace)) as response:
                names = [one["metadata"]["name"] for one in (await response.json())["items"]]
                found += [name for name in names if name == objects.NAME]
        return found

    @property
    def faults(self) -> Any:
        if self.cluster.emulator is None:
            pytest.skip("needs faults")
        return self.cluster.emulator.faults


@pytest.fixture
async def drill_setup(cluster: Cluster, setup: CanarySetup, pullback: Pullback) -> AsyncIterator[DrillSetup]:
    async with FakeAlertmanager() as alertmanager:
        yield DrillSetup(cluster, setup, alertmanager, pullback)


@contextlib.asynccontextmanager
async def daemon_for(drill_setup: DrillSetup, tmp_path: Path, **groups: Any) -> AsyncIterator[Daemon]:
    """Run a daemon that receives the webhooks of the fake Alertmanager."""
    groups.setdefault("kubernetes", {"namespaces": [drill_setup.setup.namespace]})
    async with running(drill_setup.cluster, tmp_path, **groups) as daemon:
        drill_setup.alertmanager.daemon = daemon
        yield daemon
        drill_setup.alertmanager.daemon = None


# -- drills that pass


@pytest.mark.parametrize("is_observed_first", [False, True])
async def test_a_drill_passes_when_flagger_initializes_the_test_canary_late(
    drill_setup: DrillSetup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, is_observed_first: bool
) -> None:
    wait_until_observed = ProgressTracker.wait_until_observed
    loop = asyncio.get_running_loop()  # the command runs in another thread

    async def initialize():
        async with drill_setup.setup.http.patch(
            f"{CANARIES.format(drill_setup.setup.namespace)}/{objects.NAME}/status",
            data=json.dumps({"status": {"phase": "Initializing", "canaryWeight": 0}}),
            headers={"Content-Type": "application/merge-patch+json"},
        ) as response:
            assert response.status == 200

    async def wait_with_late_flagger(self, *arguments):
        if is_observed_first:
            await wait_until_observed(self, *arguments)
        await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(initialize(), loop))
        if not is_observed_first:
            await wait_until_observed(self, *arguments)

    monkeypatch.setattr(ProgressTracker, "wait_until_observed", wait_with_late_flagger)
    async with daemon_for(drill_setup, tmp_path):
        code, result, _ = await drill_setup.drill()
    assert (code, result["outcome"]) == (0, "passed"), result


async def test_a_drill_completes_all_steps_and_leaves_only_its_record(drill_setup: DrillSetup, tmp_path: Path) -> None:
    pager = notifier_servers.RecordingPagerDuty()
    async with pager, daemon_for(drill_setup, tmp_path, notices=channels(tmp_path, pager)) as daemon:
        code, result, err = await drill_setup.drill()
        assert (code, err, result["outcome"], result["failedStep"], result["remaining"]) == (
            0, "", "passed", None, [],
        ), result  # fmt: skip
        assert [one["event"] for one in result["timeline"]] == [
            "sent", "received", "decided", "zeroed", "proved", "completed",
        ]  # fmt: skip
        assert await drill_setup.list_objects() == []
        record = await drill_setup.setup.record("Completed")
        assert record["metadata"]["name"] == result["record"] == f"{objects.NAME}-{result['drill']}"
        assert (record["spec"]["drill"], record["spec"]["dryRun"], record["spec"]["trigger"]) == (True, False, "Alert")
        assert record["status"]["drill"]["outcome"] == "Passed"
        assert [one["before"] for one in record["status"]["weights"]] == [50]

        async def is_counted() -> bool:
            _, metrics = await daemon.get("/metrics")
            return 'pullback_last_drill_timestamp_seconds{outcome="passed"}' in metrics

        await eventually(is_counted)
        assert pager.events == []
        # The alert is resolved.
        assert len({alert["endsAt"] for alert in drill_setup.alertmanager.alerts.values()}) == 1
        assert [one.answer["alerts"][0]["reason"] for one in drill_setup.alertmanager.sent] == [
            "alert-fires", "resolved-keeps-rollback",
        ]  # fmt: skip


OTHER_KINDS = [pytest.param(kind, False, marks=pytest.mark.slow) for kind in routes.KINDS if kind != "HTTPRoute"]


@pytest.mark.parametrize(("kind", "has_flagger"), [("HTTPRoute", True), ("HTTPRoute", False), *OTHER_KINDS])
async def test_a_drill_uses_what_the_cluster_has(drill_setup, tmp_path, kind, has_flagger):
    pager = notifier_servers.RecordingPagerDuty()
    absent = {one.plural for one in routes.RESOURCES if one.kind != kind} | (set() if has_flagger else {"canaries"})
    for plural in absent:
        drill_setup.faults.fail(404, resource=plural, times=None)
    async with pager, daemon_for(drill_setup, tmp_path, notices=channels(tmp_path, pager)):
        for _ in range(1 if has_flagger else 2):
            code, result, _ = await drill_setup.drill(timeout="20s")
            assert (code, result["remaining"]) == (0, []), result["problem"]
        status = (await drill_setup.setup.get(ROLLBACKS, result["record"]))["status"]
        assert (status["drill"]["outcome"], kind in str(status["weights"]), pager.events) == ("Passed", True, [])
        assert status["phase"] == "Completed", status


def channels(folder: Path, pager: notifier_servers.RecordingPagerDuty) -> Json:
    key = folder / "routing-key"
    key.write_text(notifier_servers.ROUTING_KEY)
    return {"channels": {
        "events": {"kind": "kubernetes-events"},
        "pager": {"kind": "pagerduty", "routing_key_file": str(key), "url": pager.url},
    }}  # fmt: skip


async def test_repeated_drills_share_one_canary_revision(drill_setup: DrillSetup, tmp_path: Path) -> None:
    async with daemon_for(drill_setup, tmp_path):
        for _ in range(3):
            code, result, _ = await drill_setup.drill()
            assert code == 0, result
    assert len(await drill_setup.setup.records()) == 3
    async with drill_setup.setup.http.get(
        f"/apis/pullback.dev/v1alpha1/namespaces/{drill_setup.setup.namespace}/canaryrevisions"
    ) as response:
        revisions = (await response.json())["items"]
    assert len(revisions) <= 1


async def test_the_table_shows_the_time_of_each_step(drill_setup: DrillSetup, tmp_path: Path) -> None:
    async with daemon_for(drill_setup, tmp_path):
        code, out, err = await drill_setup.drill(output="table")
    lines = out.splitlines()
    assert (code, err, lines[0]) == (0, "", f"drill passed: canary {drill_setup.setup.namespace}/{objects.NAME}")
    assert [line.split("  ")[1] for line in lines[1:7]] == [
        "alert sent", "webhook received", "rollback decided", "weight 0 written", "0% proved", "rollback completed",
    ]  # fmt: skip


async def test_the_next_drill_deletes_a_kept_test_canary_after_its_expiry(
    drill_setup: DrillSetup, tmp_path: Path
) -> None:
    async with daemon_for(drill_setup, tmp_path):
        code, result, _ = await drill_setup.drill("--keep")
        assert (code, result["remaining"]) == (0, [f"{kind} {objects.NAME}" for kind in
                                           ("Canary", "Deployment", "VirtualService")])  # fmt: skip
        assert await drill_setup.list_objects() == [objects.NAME] * 3
        code, out, err = await drill_setup.drill()
        assert (code, out, "another drill runs" in err) == (1, "", True)
        past = {"metadata": {"annotations": {objects.EXPIRES_ANNOTATION: "2026-01-01T00:00:00Z"}}}
        await drill_setup.setup.merge(CANARIES, objects.NAME, past)
        assert (await drill_setup.drill())[0] == 0
        assert await drill_setup.list_objects() == []


async def test_objects_that_no_drill_has_created_are_not_deleted(drill_setup: DrillSetup) -> None:
    await drill_setup.setup.add_canary(objects.NAME)
    code, out, err = await drill_setup.drill()
    assert (code, out, "no drill has created it" in err) == (1, "", True)
    assert await drill_setup.list_objects() == [objects.NAME] * 3
    assert drill_setup.alertmanager.alerts == {}


# -- drills on an existing canary


async def test_a_shadow_drill_writes_no_route(drill_setup: DrillSetup, tmp_path: Path) -> None:
    await drill_setup.setup.add_canary(weight=25)
    before = await drill_setup.setup.get(ROUTES, "podinfo")
    async with daemon_for(drill_setup, tmp_path):
        code, result, err = await drill_setup.drill("--canary", "podinfo")
        assert (code, err, result["dryRun"]) == (0, "", True), result
        record = await drill_setup.setup.record("DryRun")
        assert (record["spec"]["dryRun"], record["spec"]["drill"]) == (True, True)
        assert record["status"]["drill"]["outcome"] == "Passed"
        assert "25% -> 0%" in record["status"]["message"]
        assert await drill_setup.setup.get(ROUTES, "podinfo") == before
        # A real alert after the drill sets the canary to zero.
        assert drill_setup.alertmanager.daemon is not None
        status, _ = await drill_setup.alertmanager.daemon.alert(
            builders.webhook(builders.alert(drill_setup.setup.namespace))
        )
        assert (status, await drill_setup.setup.weights()) == (200, [100, 0])


@pytest.mark.parametrize(("phase", "problem"), [
    ("Succeeded", "is not under analysis (phase Succeeded)"), (None, "no canary podinfo in namespace"),
])  # fmt: skip
async def test_a_shadow_drill_needs_a_canary_under_analysis(
    phase: str | None, problem: str, drill_setup: DrillSetup
) -> None:
    if phase is not None:
        await drill_setup.setup.add_canary(phase=phase)
    code, out, err = await drill_setup.drill("--canary", "podinfo")
    assert (code, out, problem in err) == (1, "", True), err
    assert drill_setup.alertmanager.alerts == {}


# -- failed steps


async def test_no_daemon(drill_setup: DrillSetup) -> None:
    assert "the daemon has created no CanaryRevision within" in await drill_setup.fail("daemon")
    assert drill_setup.alertmanager.alerts == {}


async def test_an_alertmanager_that_cannot_be_reached(drill_setup: DrillSetup, tmp_path: Path) -> None:
    async with daemon_for(drill_setup, tmp_path):
        drill_setup.alertmanager.fail(notifier_servers.status(503), notifier_servers.status(503))
        assert "HTTP 503" in await drill_setup.fail("alertmanager")


async def test_no_route_to_pullback(drill_setup: DrillSetup, tmp_path: Path) -> None:
    async with daemon_for(drill_setup, tmp_path) as daemon:
        drill_setup.alertmanager.daemon = None
        problem = await drill_setup.fail("webhook")
        assert "receivers of the alert: nobody" in problem
        assert "amtool config routes test alertname=PullbackDrill severity=critical" in problem

        async def is_counted() -> bool:
            _, metrics = await daemon.get("/metrics")
            return 'pullback_last_drill_timestamp_seconds{outcome="failed"}' in metrics

        await eventually(is_counted)


async def test_a_policy_that_ignores_the_alert(drill_setup: DrillSetup, tmp_path: Path) -> None:
    rules = [{"match": ['alertname=~"Canary.+"'], "action": "rollback"}]
    async with daemon_for(drill_setup, tmp_path, policy={"rules": rules}):
        problem = await drill_setup.fail("evaluation")
    assert "ignored the alert: no-rule-matches: no rule of policy.rules matches" in problem


async def test_no_permission_to_write_the_route(drill_setup: DrillSetup, tmp_path: Path) -> None:
    faults = drill_setup.faults
    faults.fail(403, "pullback may not patch", verb="patch", resource="virtualservices", times=None)
    async with daemon_for(drill_setup, tmp_path):
        problem = await drill_setup.fail("write")
    assert f"`patch virtualservices.networking.istio.io` in namespace {drill_setup.setup.namespace}" in problem
    assert "HTTP 403" in problem
    assert "pullback may not patch" in problem


async def test_no_permission_to_create_the_rollback(drill_setup: DrillSetup, tmp_path: Path) -> None:
    faults = drill_setup.faults
    async with daemon_for(drill_setup, tmp_path):
        faults.fail(403, verb="create", resource="rollbacks", times=None)
        code, result, _ = await drill_setup.drill(timeout="3s")
    assert (code, result["failedStep"]) == (1, "record")
    assert "Check that it may create rollbacks.pullback.dev" in result["problem"]
    assert "cannot store the result of the drill" in result["remaining"][0]
    assert await drill_setup.list_objects() == []


async def test_a_daemon_in_dry_run_mode(drill_setup: DrillSetup, tmp_path: Path) -> None:
    async with daemon_for(drill_setup, tmp_path, rollback={"dry_run": True}):
        assert "because rollback.dry_run is set" in await drill_setup.fail("write")


async def test_zero_that_is_not_proved(drill_setup: DrillSetup, tmp_path: Path) -> None:
    proof = {"prometheus_url": "http://127.0.0.1:9", "read_interval": 0.05, "window": 0.2}
    async with daemon_for(drill_setup, tmp_path, proof=proof):
        assert "not proved in time" in await drill_setup.fail("proof")
    record = next(one for one in await drill_setup.setup.records() if one["status"].get("zeroedAt"))
    assert record["spec"]["dryRun"] is False


async def test_no_permission_to_create_the_test_canary(drill_setup: DrillSetup) -> None:
    drill_setup.faults.fail(403, verb="create", resource="virtualservices", times=None)
    assert "cannot create the test canary" in await drill_setup.fail("setup")


async def test_a_late_webhook(drill_setup: DrillSetup, tmp_path: Path) -> None:
    drill_setup.alertmanager.delay = 1.0
    async with daemon_for(drill_setup, tmp_path, proof={"window": 60}):
        problem = await drill_setup.fail("proof", timeout="5s")
    assert "not proved in time" in problem


async def test_the_url_of_alertmanager_is_required(drill_setup: DrillSetup) -> None:
    code, out, err = await drill_setup.pullback("drill", "-n", drill_setup.setup.namespace)
    assert (code, out, "--alertmanager-url" in err) == (2, "", True)


# -- interrupted drills


async def test_a_stopped_drill_cleans_up_and_records_the_interruption(drill_setup: DrillSetup, tmp_path: Path) -> None:
    async with daemon_for(drill_setup, tmp_path, proof={"window": 60}):
        configured = configuration(drill_setup.cluster.kubeconfig, tmp_path)
        options = DrillOptions(
            drill_setup.setup.namespace, "", (drill_setup.alertmanager.url,), 30.0, keep=False, report=lambda _: None
        )
        task = asyncio.create_task(run_drill(configured, options))
        await drill_setup.setup.record("Zeroed")
        assert await drill_setup.list_objects() == [objects.NAME] * 3
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        assert await drill_setup.list_objects() == []
        record = await drill_setup.setup.record()
        assert record["status"]["drill"]["message"] == "interrupted: the drill was stopped before its end"


@pytest.mark.parametrize("verb", ["create", "list", "get", "patch", "delete"])
@pytest.mark.parametrize("resource", ["canaries", "deployments", "virtualservices", "rollbacks"])
async def test_a_lost_response_leaves_no_objects(
    verb: str, resource: str, drill_setup: DrillSetup, tmp_path: Path
) -> None:
    """The API server executes the request, but its response is lost."""
    async with daemon_for(drill_setup, tmp_path):
        drill_setup.faults.lose_response(verb=verb, resource=resource, namespace=drill_setup.setup.namespace)
        await drill_setup.drill(timeout="4s")
        drill_setup.faults.clear()
        assert await drill_setup.list_objects() == []
