"""The stage driver for releases without a controller: it raises weights, evaluates the gates, and starts rollbacks."""

import asyncio
import contextlib
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from daemon.sandbox.kubernetes_api import KubernetesApi
from tests.support.builders import objects as builders
from tests.support.builders.objects import pullback_annotations
from tests.support.cluster import discovered_canary
from tests.support.cluster.api import CRDS, Cluster
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROLLBACKS, ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import Daemon, eventually, running
from tests.support.cluster.discovered_canary import NAME, weights_by_rule
from tests.support.cluster.stage_driver_setup import (
    FAST_STAGE_DRIVER,
    configured,
    create_staged_canary,
    wait_for_weight,
    weight,
)
from tests.support.cluster.staged_release_setup import REVISIONS, check_servers

LONG_SOAK = 2.0
"""For a test that must observe a stage before it ends, also on a busy machine."""


async def wait_for_reason(daemon, setup, reason):
    async def is_shown():
        return reason in (await daemon.get(f"/api/v1/canaries/{setup.namespace}/{NAME}"))[1]

    await eventually(is_shown)


async def revision(setup: CanarySetup) -> str:
    async with setup.http.get(REVISIONS.format(setup.namespace)) as response:
        (record,) = (await response.json())["items"]
    found: str = record["status"]["revision"]
    return found


async def recorded_weights(setup: CanarySetup) -> list[int]:
    async with setup.http.get(REVISIONS.format(setup.namespace)) as response:
        (record,) = (await response.json())["items"]
    return [one["weight"] for one in record["status"]["weights"]]


async def wait_for_record(setup: CanarySetup, weights: list[int]) -> None:
    """Wait until the record has these weights."""

    async def has_weights() -> bool:
        return await recorded_weights(setup) == weights

    await eventually(has_weights)


async def fire(daemon: Daemon, alert: dict[str, Any]) -> str:
    _, answer = await daemon.alert(builders.webhook(alert))
    return f"{answer['alerts'][0]['verdict']} {answer['alerts'][0]['reason']}"


async def test_the_stage_driver_raises_the_weight_by_stages_and_waits_for_an_approval(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await create_staged_canary(setup)
    async with check_servers() as stub, running(cluster, tmp_path, **configured(stub)) as daemon:
        await wait_for_weight(setup, 50)
        await wait_for_reason(daemon, setup, "approval-missing")
        await asyncio.sleep(0.8)  # several passes
        assert await weight(setup) == 50
        approval = {"approved": await revision(setup), "approved_by": "alice", "approved_until": "2099-01-01T00:00:00Z"}
        await setup.merge(ROUTES, NAME, {"metadata": {"annotations": pullback_annotations(**approval)}})
        await wait_for_weight(setup, 100)
        await wait_for_record(setup, [0, 5, 25, 50, 100])
        used = (await setup.get(ROUTES, NAME))["metadata"]["annotations"]["pullback.dev/approved-used"]
        assert used.startswith(approval["approved"])
    assert stub.request_counts["smoke"] == 1


async def test_failed_criteria_cause_a_rollback(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    await create_staged_canary(setup)
    async with check_servers() as stub, running(cluster, tmp_path, **configured(stub, soak=LONG_SOAK)):
        await wait_for_weight(setup, 25)
        stub.error_rate = 2.5
        record = await setup.record("Proved")
        assert await weights_by_rule(setup) == {"ordinary": {"stable": 100, "canary": 0}}
        assert record["spec"]["trigger"] == "Criteria"
        assert "3 times in a row at 25%" in record["spec"]["reason"]
        await asyncio.sleep(LONG_SOAK + 0.3)
        assert await weight(setup) == 0


async def test_a_failed_check_holds_the_weight_against_helm_until_it_passes(cluster, setup, tmp_path):
    async def is_held():
        return "pullback.dev/paused-weight" in (await setup.get(ROUTES, NAME))["metadata"].get("annotations", {})

    async def raise_weight():
        await setup.merge(ROUTES, NAME, {"spec": discovered_canary.routes(setup.namespace, 25)["spec"]}, manager="helm")

    await discovered_canary.create_release(setup, weight=5)
    async with check_servers() as stub:
        stub.error_rate, groups = 2.5, configured(stub)
        groups["gates"]["stage_driver_failure_threshold"] = 1_000_000
        async with running(cluster, tmp_path, **groups):
            await eventually(is_held)
            await raise_weight()
            await wait_for_weight(setup, 5)

            stub.error_rate = 0.0
            await eventually(lambda: _is_false(is_held()))
            await raise_weight()
            await eventually(lambda: _has_recorded(setup, 25))
            assert (await weight(setup), await setup.records()) == (25, [])


@contextlib.asynccontextmanager
async def _late_watch(tmp_path, *, seen, actual):
    """A pipeline changes the weight, and the daemon's watch does not deliver that."""
    async with KubernetesApi(CRDS, ["shop"]) as api, aiohttp.ClientSession(api.url) as http:
        cluster, setup = Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api), CanarySetup(http, "shop")
        await discovered_canary.create_release(setup, weight=seen)
        async with check_servers() as stub, running(cluster, tmp_path, **configured(stub)) as daemon:
            await eventually(lambda: _has_revision(setup))
            api.faults.freeze_watches("virtualservices")
            await setup.merge(ROUTES, NAME, {"spec": discovered_canary.routes("shop", actual)["spec"]}, manager="helm")
            yield setup, daemon


async def _read_paused_weight(setup):
    return (await setup.get(ROUTES, NAME))["metadata"].get("annotations", {}).get("pullback.dev/paused-weight")


@pytest.mark.parametrize(("seen", "actual"), [(0, 25), (5, 25), (25, 5)])
async def test_a_warning_holds_the_actual_weight_although_the_watch_is_late(tmp_path, seen, actual):
    async with _late_watch(tmp_path, seen=seen, actual=actual) as (setup, daemon):
        assert await daemon.deliver(builders.alert("shop", NAME, severity="warning")) == "PAUSE alert-pauses"
        await eventually(lambda: _read_paused_weight(setup))

        assert (await _read_paused_weight(setup), await weight(setup)) == (str(actual), actual)


async def test_a_weight_request_stays_until_the_actual_weight_meets_it(tmp_path):
    """The watch still shows 25% in the last of three routes. The request is on the first, which has not changed."""
    second = f"{NAME}-public"
    async with KubernetesApi(CRDS, ["shop"]) as api, aiohttp.ClientSession(api.url) as http:
        cluster, setup = Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api), CanarySetup(http, "shop")
        await discovered_canary.create_release(setup, weight=5)
        await setup.create(ROUTES, discovered_canary.routes("shop", 25) | {"metadata": {"name": second}})
        async with running(cluster, tmp_path, gates=FAST_STAGE_DRIVER):
            await eventually(lambda: _has_revision(setup))
            refusal = api.faults.fail(500, verb="patch", resource="virtualservices", user_agent="pullback", times=None)
            request = {"advance_to": "25", "advance_by": "rita", "advance_revision": await revision(setup)}
            await setup.merge(ROUTES, NAME, {"metadata": {"annotations": pullback_annotations(**request)}})
            await _wait_for_next_hit(refusal)
            api.faults.freeze_watches("virtualservices")
            await setup.merge(ROUTES, second, {"spec": discovered_canary.routes("shop", 5)["spec"]}, manager="helm")
            await _wait_for_next_hit(refusal)  # no write from before the change is on its way any more
            api.faults.remove(refusal)

            await wait_for_weight(setup, 25)

            assert await setup.records() == []


async def _wait_for_next_hit(fault):
    earlier = fault.hits

    async def is_hit():
        return fault.hits > earlier

    await eventually(is_hit)


async def _is_false(condition):
    return not await condition


async def _has_recorded(setup, expected):
    return (await recorded_weights(setup))[-1] == expected


async def test_failed_criteria_cause_a_rollback_although_its_record_is_refused(tmp_path):
    async with KubernetesApi(CRDS, ["shop"]) as api, aiohttp.ClientSession(api.url) as http:
        cluster, setup = Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api), CanarySetup(http, "shop")
        refusal = api.faults.fail(403, "exceeded quota", verb="create", resource="rollbacks", times=None)
        await create_staged_canary(setup)
        async with check_servers() as stub, running(cluster, tmp_path, **configured(stub)):
            await wait_for_weight(setup, 50)
            stub.error_rate = 2.5
            await wait_for_weight(setup, 0)
            api.faults.remove(refusal)
            record = await setup.record("Proved")
            assert (record["spec"]["trigger"], await weight(setup)) == ("Criteria", 0)
            assert [one["before"] for one in record["status"]["weights"]] == [50]


async def test_without_data_of_prometheus_the_weight_does_not_change(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """Without an answer, there is neither an increase nor a rollback (invariant 8)."""
    await create_staged_canary(setup)
    async with check_servers() as stub, running(cluster, tmp_path, **configured(stub, soak=LONG_SOAK)):
        await wait_for_weight(setup, 5)
        stub.prometheus_down = True
        await asyncio.sleep(1.0)
        assert await weight(setup) in {5, 25}  # a write that has already started can still succeed
        current = await weight(setup)
        await asyncio.sleep(LONG_SOAK + 0.5)
        assert await weight(setup) == current
        assert not await setup.records()
        stub.prometheus_down = False
        await wait_for_weight(setup, 50)


async def test_the_stage_driver_respects_pauses_and_rollbacks(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await create_staged_canary(setup, paused="true")
    async with check_servers() as stub, running(cluster, tmp_path, **configured(stub, soak=LONG_SOAK)) as daemon:
        await asyncio.sleep(LONG_SOAK + 0.5)
        assert await weight(setup) == 0
        await setup.merge(ROUTES, NAME, {"metadata": {"annotations": {"pullback.dev/paused": None}}})
        await wait_for_weight(setup, 25)
        alert = builders.alert(setup.namespace, NAME)
        assert await fire(daemon, alert) == "ROLL_BACK alert-fires"
        await setup.record("Proved")
        await asyncio.sleep(LONG_SOAK + 0.3)
        assert await weight(setup) == 0


@pytest.mark.parametrize("gate", ["confirm_rollout", "pre_rollout"])
async def test_a_new_revision_starts_with_the_first_stage(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, gate: str
) -> None:
    """``kubectl set image`` changes the canary during a stage, and not the weight on the route."""
    await create_staged_canary(setup)
    async with check_servers() as stub:
        groups = configured(stub)
        groups["policy"]["stages"] = [{"weight": 0, "soak": 0.3}, {"weight": 25, "soak": 3600}]
        groups["gates"]["profiles"]["default"] = {gate: ["smoke"], "rollout": ["error-rate"]}
        async with running(cluster, tmp_path, **groups):
            await wait_for_weight(setup, 25)
            stub.smoke_status = 500
            new = discovered_canary.workload(setup.namespace, "canary", "v5")["spec"]["template"]
            await setup.merge(DEPLOYMENTS, f"{NAME}-canary", {"spec": {"template": new}})
            await wait_for_weight(setup, 0)
            await asyncio.sleep(0.8)
            assert await weight(setup) == 0
        async with running(cluster, tmp_path, **groups):
            await asyncio.sleep(0.8)
            assert await weight(setup) == 0
            stub.smoke_status = 200
            await wait_for_weight(setup, 25)
            assert not await setup.records()


async def test_after_a_restart_the_stage_driver_continues_at_the_same_weight(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await create_staged_canary(setup)
    async with check_servers() as stub:
        async with running(cluster, tmp_path, **configured(stub, soak=LONG_SOAK)):
            await wait_for_weight(setup, 5)
        async with running(cluster, tmp_path, **configured(stub)):
            await wait_for_weight(setup, 50)
            await wait_for_record(setup, [0, 5, 25, 50])


async def test_without_the_stage_driver_only_an_advance_request_raises_the_weight(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await discovered_canary.create_release(setup, weight=5)
    async with check_servers() as stub, running(cluster, tmp_path, gates=FAST_STAGE_DRIVER):
        del stub
        await eventually(lambda: _has_revision(setup))
        request = {"advance_to": "25", "advance_by": "rita", "advance_revision": await revision(setup)}
        await setup.merge(ROUTES, NAME, {"metadata": {"annotations": pullback_annotations(**request)}})
        await wait_for_weight(setup, 25)

        async def is_request_removed() -> bool:
            return "pullback.dev/advance-to" not in (await setup.get(ROUTES, NAME))["metadata"].get("annotations", {})

        await eventually(is_request_removed)
        # Opt-in rules do not count as ordinary traffic.
        assert (await weights_by_rule(setup))["x-canary"] == {"canary": 100}
        await setup.merge(ROUTES, NAME, {"spec": discovered_canary.routes(setup.namespace, 5)["spec"]})
        await asyncio.sleep(0.4)
        assert await weight(setup) == 5


async def _has_revision(setup: CanarySetup) -> bool:
    async with setup.http.get(REVISIONS.format(setup.namespace)) as response:
        items = (await response.json())["items"]
    return bool(items and items[0].get("status", {}).get("revision"))


async def test_a_canary_with_the_stable_template_gets_no_traffic(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await create_staged_canary(setup)
    same = discovered_canary.workload(setup.namespace, "canary", "v4")
    same["spec"]["template"]["spec"] = discovered_canary.workload(setup.namespace, "stable", "v3")["spec"]["template"][
        "spec"
    ]
    await setup.merge(DEPLOYMENTS, f"{NAME}-canary", {"spec": same["spec"]})
    async with check_servers() as stub, running(cluster, tmp_path, **configured(stub)):
        await asyncio.sleep(0.8)
        assert await weight(setup) == 0


async def test_after_a_release_the_stages_start_again_and_old_failures_do_not_count(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await create_staged_canary(setup)
    keep = {"policy": "keep"}
    async with check_servers() as stub, running(cluster, tmp_path, cleanup=keep, **configured(stub, soak=LONG_SOAK)):
        await wait_for_weight(setup, 5)
        stub.error_rate = 2.5
        record = await setup.record("Proved")
        assert "3 times in a row at 5%" in record["spec"]["reason"]
        stub.error_rate = 0.0
        release = {"metadata": {"annotations": {"pullback.dev/released-by": "alice"}}}
        await setup.merge(ROLLBACKS, record["metadata"]["name"], release)
        await setup.record("Completed")
        await wait_for_weight(setup, 25)
        assert len(await setup.records()) == 1


async def test_a_rollback_removes_an_advance_request(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    """The end of a rollback does not raise the weight (invariant 1)."""
    await discovered_canary.create_release(setup, weight=5, paused="true")
    async with running(cluster, tmp_path, gates=FAST_STAGE_DRIVER) as daemon:
        await eventually(lambda: _has_revision(setup))
        request = {"advance_to": "25", "advance_by": "rita", "advance_revision": await revision(setup)}
        await setup.merge(ROUTES, NAME, {"metadata": {"annotations": pullback_annotations(**request)}})
        assert await fire(daemon, builders.alert(setup.namespace, NAME)) == "ROLL_BACK alert-fires"
        record = await setup.record("Proved")

        async def is_request_removed() -> bool:
            return "pullback.dev/advance-to" not in (await setup.get(ROUTES, NAME))["metadata"].get("annotations", {})

        await eventually(is_request_removed)
        release = {"metadata": {"annotations": {"pullback.dev/released-by": "alice"}}}
        await setup.merge(ROLLBACKS, record["metadata"]["name"], release)
        await setup.record("Completed")
        await setup.merge(ROUTES, NAME, {"metadata": {"annotations": {"pullback.dev/paused": None}}})
        await asyncio.sleep(0.5)
        assert await weight(setup) == 0


async def test_a_dry_run_creates_one_record(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    await create_staged_canary(setup)
    ordinary_rule = discovered_canary.routes(setup.namespace, 25)["spec"]["http"][1]
    await setup.merge(ROUTES, NAME, {"spec": {"http": [ordinary_rule]}})
    async with check_servers() as stub:
        stub.error_rate = 2.5
        async with running(cluster, tmp_path, rollback={"dry_run": True}, **configured(stub)):
            record = await setup.record("DryRun")
            assert "3 times in a row at 25%" in record["spec"]["reason"]
            request_count = stub.request_counts["prometheus"]

            async def has_more_requests() -> bool:
                return stub.request_counts["prometheus"] > request_count + 3

            await eventually(has_more_requests)
            await asyncio.sleep(0.5)
            assert len(await setup.records()) == 1
            assert await weight(setup) == 25


async def test_criteria_do_not_apply_at_a_weight_of_zero(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    """At 0%, Prometheus has no data about the canary. From 5% on, data is required."""
    await create_staged_canary(setup)
    async with check_servers(error_rate=None) as stub, running(cluster, tmp_path, **configured(stub)) as daemon:
        await wait_for_weight(setup, 5)
        await wait_for_reason(daemon, setup, "got no data")
        await asyncio.sleep(0.8)
        assert await weight(setup) == 5
        stub.error_rate = 0.0
        await wait_for_weight(setup, 50)


async def test_without_prometheus_the_weight_stays_at_zero(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await create_staged_canary(setup)
    async with check_servers(prometheus_down=True) as stub, running(cluster, tmp_path, **configured(stub)):
        await asyncio.sleep(1.0)
        assert await weight(setup) == 0
