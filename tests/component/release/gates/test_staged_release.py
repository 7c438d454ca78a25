"""A staged release with Flagger: the conditions that open and close each gate."""

import asyncio
import itertools
import re
from pathlib import Path

import pytest

from daemon.sandbox.programs.processes import free_port
from tests.support.builders import objects as builders
from tests.support.builders.objects import ago
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES, CanarySetup
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.daemon_with_flagger import ZERO, webhook_calls, weight_increases
from tests.support.cluster.staged_release_setup import (
    SOAK,
    Release,
    run_staged_release,
    start_seconds,
    timeline_texts,
    weights,
)

ALL_STAGES = [0, 5, 25, 50]
LONG_SOAK_SECONDS = 3600.0
SEVERAL_TICKS = {"soak": 3.0}
"""Flagger calls its webhooks more than once in each stage, also on a busy machine."""
A = "a" * 16


async def test_a_release_passes_all_stages_and_is_promoted_after_an_approval(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path, arguments=SEVERAL_TICKS) as release:
        lines = await release.tick_until("WaitingPromotion")
        assert weight_increases(lines) == ["weights=95/5", "weights=75/25", "weights=50/50"]
        record = await release.record("Analysing", stages=ALL_STAGES)
        start_times = [start_seconds(one) for one in record["status"]["weights"]]
        durations = [after - before for before, after in itertools.pairwise(start_times)]
        assert all(seconds >= 0.9 * SEVERAL_TICKS["soak"] for seconds in durations), durations
        assert await release.closed_reason("confirm-promotion") == "approval-missing"

        await release.approve()
        lines = await release.tick_until("Succeeded")

        assert webhook_calls(lines)[-2:] == ["confirm-promotion 200", "post-rollout 200"]
        record = await release.record("Promoted")
        assert [line.partition(" until ")[0] for line in timeline_texts(record, "phase", "stage", "action")] == [
            f"analysis of revision {record['status']['revision']} started",
            "0% of traffic",
            "0% -> 5% of traffic",
            "5% -> 25% of traffic",
            "25% -> 50% of traffic",
            f"revision {record['status']['revision']} approved by alice@example.com",
            "50% -> 0% of traffic",
            "promoted: it is the stable version now",
        ]
        answers = {line.partition(":")[0] for line in timeline_texts(record, "hook")}
        # Flagger can call the webhook before a check has ended.
        assert {one for one in answers if not one.endswith("403 check-running")} == {
            "confirm-rollout answered 200 open",
            "pre-rollout answered 200 open",
            "rollout answered 200 open",
            "confirm-traffic-increase answered 403 soaking",
            "confirm-traffic-increase answered 200 open",
            "confirm-promotion answered 403 approval-missing",
            "confirm-promotion answered 200 approved",
            "post-rollout, phase Succeeded",
        }
        assert "smoke passed: " in timeline_texts(record, "check")[0]
        assert (
            release.stub.request_counts["smoke"] == 1
        )  # once for the revision, regardless of the number of webhook calls
        assert release.stub.max_running == {"smoke": 1, "prometheus": 1}
        document = await release.get_canary()
        assert [one["revision"] for one in document["revisions"]] == [record["status"]["revision"]]
        assert len(document["revisions"][0]["timeline"]) == len(record["status"]["timeline"])


async def test_a_revision_with_a_failed_acceptance_check_gets_no_traffic(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path) as release:
        release.stub.smoke_status = 500
        lines = await release.tick_until("Failed")

        assert weight_increases(lines) == []
        assert webhook_calls(lines).count("pre-rollout 403") == 5  # the threshold of Flagger
        event = next(line for line in lines if "pre-rollout check hook-pre-rollout failed" in line)
        assert "check-failed: smoke: " in event
        assert "expected 200-299, got 500" in event, event
        assert len(event) < 1100
        record = await release.record("Failed")
        assert any(
            line.startswith("pre-rollout answered 403 check-failed: smoke: ") for line in timeline_texts(record, "hook")
        )
        assert "smoke failed: " in timeline_texts(record, "check")[0]


async def test_flagger_does_not_count_failures_while_it_waits_at_confirm_rollout(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    profiles = {"default": {"confirm_rollout": ["smoke"], "pre_rollout": ["smoke"]}}
    async with run_staged_release(cluster, setup, tmp_path, gates={"profiles": profiles}) as release:
        release.stub.smoke_status = 503
        for _ in range(8):  # more than the threshold
            await release.system.tick()
            await asyncio.sleep(0.06)
        assert await release.system.phase() == "Waiting"
        assert (await release.system.simulator.canary())["status"]["failedChecks"] == 0
        # Flagger has not recorded the new revision yet, so the daemon uses the template of the Deployment.
        waiting = [one for one in await release.records() if one["status"]["phase"] == "Pending"]
        assert len(waiting) == 1
        assert waiting[0]["spec"]["images"] == ["podinfo:2"]
        assert set(release.stub.smoke_revisions) == {""}  # the checks do not get the previous revision

        release.stub.smoke_status = 200
        await release.tick_until_weight(5)

        record = await release.record("Analysing")
        assert record["metadata"]["name"] == waiting[0]["metadata"]["name"]
        assert "confirm-rollout answered 403 check-failed" in timeline_texts(record, "hook")[0]
        smoke_count = release.stub.request_counts["smoke"]
        await release.tick_until_weight(25)
        assert (
            release.stub.request_counts["smoke"] == smoke_count
        )  # passed checks do not run again, also not at pre-rollout


async def test_the_images_of_a_revision_include_those_of_init_containers(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path) as release:
        migration = {"initContainers": [{"name": "migrate", "image": "registry.example/migrate:2"}]}
        await setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"template": {"spec": migration}}})
        await release.tick_until_weight(5)
        record = await release.record("Analysing")
        assert record["spec"]["images"] == ["podinfo:2", "registry.example/migrate:2"]


async def test_failed_criteria_fail_the_canary(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await release.tick_until_weight(25)
        release.stub.error_rate = 7.5
        lines = await release.tick_until("Failed")

        assert weight_increases(lines) == []
        assert await release.system.simulator.weights() == ZERO
        assert webhook_calls(lines).count("rollout 403") == 5
        record = await release.record("Failed", stages=[0, 5, 25, 0])
        assert "rollout answered 403 check-failed: error-rate: expected at most 0.5, got 7.5" in "\n".join(
            timeline_texts(record, "hook")
        )


@pytest.mark.parametrize("problem", ["prometheus is down", "no data"])
async def test_checks_without_a_result_neither_raise_the_weight_nor_fail_the_canary(
    problem: str, cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await release.tick_until_weight(5)
        if problem == "no data":
            release.stub.error_rate = None
        else:
            release.stub.prometheus_down = True
        await asyncio.sleep(SOAK)
        lines: list[str] = []
        for _ in range(8):
            lines += await release.system.tick()
            await asyncio.sleep(0.06)

        assert weight_increases(lines) == []
        assert webhook_calls(lines).count("rollout 200") == 8
        assert webhook_calls(lines).count("confirm-traffic-increase 403") == 8
        assert (await release.system.simulator.canary())["status"]["failedChecks"] == 0
        assert await release.closed_reason("confirm-traffic-increase") == "check-undecided"

        release.stub.error_rate, release.stub.prometheus_down = 0.0, False
        await release.tick_until_weight(25)


async def test_without_a_gate_for_increases_a_check_without_a_result_closes_the_rollout_webhook(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """No webhook confirms increases, so only the rollout webhook applies."""
    async with run_staged_release(cluster, setup, tmp_path) as release:
        canary = await release.system.simulator.canary()
        hooks = [one for one in canary["spec"]["analysis"]["webhooks"] if one["type"] != "confirm-traffic-increase"]
        await release.system.simulator.edit_canary({"analysis": {"webhooks": hooks}})
        await release.tick_until_weight(5)
        release.stub.prometheus_down = True
        await asyncio.sleep(0.06)
        assert "rollout 403" in webhook_calls(await release.system.tick())


async def test_the_load_check_runs_once_at_each_weight(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    async with run_staged_release(
        cluster, setup, tmp_path, gates={"profiles": {"default": {"load": "load"}}}
    ) as release:
        await release.tick_until("WaitingPromotion")
        assert release.stub.request_counts["load"] == 3
        await release.system.simulator.deploy("3")
        release.stub.load_status = 500
        lines = await release.tick_until("Failed")
        assert weight_increases(lines) == ["weights=95/5"]
        text = "\n".join(timeline_texts(await release.record("Failed"), "hook"))
        assert "rollout answered 403 check-failed: load: POST" in text


async def test_an_unavailable_load_generator_does_not_fail_the_canary(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    down = {"kind": "http", "method": "POST", "url": f"http://127.0.0.1:{free_port()}/"}
    gates = {"checks": {"load": down}, "profiles": {"default": {"load": "load"}}}
    async with run_staged_release(cluster, setup, tmp_path, arguments=SEVERAL_TICKS, gates=gates) as release:
        lines = await release.tick_until("WaitingPromotion")
        assert "rollout 403" not in webhook_calls(lines)
        text = "\n".join(timeline_texts(await release.record("Analysing"), "hook"))
        assert "rollout answered 200 check-undecided: load: " in text


async def use_other_server(release: Release, kind: str) -> None:
    """Send webhooks of this type to another server."""
    canary = await release.system.simulator.canary()
    hooks = [one if one["type"] != kind else {**one, "url": f"{release.stub.url}/load"}
             for one in canary["spec"]["analysis"]["webhooks"]]  # fmt: skip
    await release.system.simulator.edit_canary({"analysis": {"webhooks": hooks}})


async def test_if_another_server_confirms_increases_the_rollout_webhook_is_closed_without_a_result(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await use_other_server(release, "confirm-traffic-increase")
        await release.tick_until_weight(5)
        release.stub.prometheus_down = True
        await asyncio.sleep(0.06)
        assert "rollout 403" in webhook_calls(await release.system.tick())


async def test_if_another_server_confirms_the_promotion_the_last_increase_needs_the_approval(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await use_other_server(release, "confirm-promotion")
        await release.tick_until_weight(50)
        await asyncio.sleep(SOAK)
        assert await release.closed_reason("confirm-traffic-increase") == "approval-missing"


async def test_a_paused_release_continues_after_it_is_resumed(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await release.tick_until_weight(5)
        await release.annotate(paused="true")
        await asyncio.sleep(SOAK)
        lines = await release.system.tick(3)
        assert weight_increases(lines) == []
        assert await release.closed_reason("confirm-traffic-increase") == "paused"

        await release.annotate(paused=None)
        await release.tick_until_weight(25)
        record = await release.record("Analysing")
        assert timeline_texts(record, "action") == ["paused by a person", "resumed by a person"]


async def test_an_alert_pauses_the_release_while_it_fires(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await release.tick_until_weight(5)
        assert await release.system.alert(severity="warning", fingerprint=A) == "PAUSE alert-pauses"
        await asyncio.sleep(SOAK)
        assert weight_increases(await release.system.tick(3)) == []
        assert await release.closed_reason("confirm-traffic-increase") == "alert-pauses"
        assert (
            await release.system.alert(severity="warning", fingerprint=A, status="resolved") == "RESUME alert-resolved"
        )
        await release.tick_until_weight(25)
        record = await release.record("Analysing")
        assert len(timeline_texts(record, "alert")) == 2


async def test_an_approval_of_another_revision_or_an_expired_one_does_not_count(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await release.tick_until("WaitingPromotion")

        async def tick_until_closed_with(reason: str) -> None:
            async def has_reason() -> bool:
                await release.system.tick()
                return await release.closed_reason("confirm-promotion") == reason

            await eventually(has_reason)
            assert await release.system.phase() == "WaitingPromotion"

        await tick_until_closed_with("approval-missing")
        await release.approve("5cdfc66d4d")
        await tick_until_closed_with("approval-of-another-revision")
        await release.approve(approved_until=ago(minutes=1))
        await tick_until_closed_with("approval-expired")
        await release.approve(approved_until="tomorrow")
        await tick_until_closed_with("approval-expired")
        await release.annotate(approved=await release.system.revision(), approved_by="", approved_until=None)
        await tick_until_closed_with("approval-missing")

        await release.approve(approved_until=ago(minutes=-1))
        await release.tick_until("Succeeded")


async def test_an_approval_without_an_expiry_expires_after_the_configured_time(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path, arguments={"expires": 0.3}) as release:
        await release.tick_until_weight(25)
        await release.annotate(approved=await release.system.revision(), approved_by="ann@example.com")
        await release.tick_until("WaitingPromotion")
        # The time starts when the daemon reads the approval.
        assert await release.closed_reason("confirm-promotion") == "approval-expired"


async def test_two_approvals_of_different_people_are_required_if_configured(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path, arguments={"approvals": 2}) as release:
        await release.tick_until("WaitingPromotion")
        await release.approve(approved_by="ann@example.com, ann@example.com")
        await release.system.tick()
        assert await release.closed_reason("confirm-promotion") == "approval-missing"
        await release.approve(approved_by="ann@example.com, bob@example.com")
        await release.tick_until("Succeeded")


async def test_an_approval_opens_one_promotion_only(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await release.tick_until("WaitingPromotion")
        first = await release.system.revision()
        await release.approve()
        await release.tick_until("Succeeded")
        await release.system.simulator.deploy("1")
        await release.tick_until("WaitingPromotion")
        await release.approve(approved_by="bob@example.com")
        await release.tick_until("Succeeded")
        # The same template is deployed again, and a user restores the old, used approval.
        used = next(one for one in await release.records() if one["status"]["revision"] == first)
        await release.system.simulator.deploy("2")
        await release.tick_until("WaitingPromotion")
        assert await release.system.revision() == first
        record = await release.record("Analysing")
        assert (record["metadata"]["uid"], record["status"]["attempt"]) == (used["metadata"]["uid"], 2)
        assert weights(record) == ALL_STAGES  # only those of the new analysis
        approval = f"{first} alice@example.com 2099-01-01T00:00:00Z"
        await release.approve(
            approved_until="2099-01-01T00:00:00Z", approved_used=f"{approval} {used['status']['startedAt']}"
        )  # fmt: skip
        lines = await release.system.tick(3)
        assert "confirm-promotion 200" not in webhook_calls(lines)
        assert await release.closed_reason("confirm-promotion") == "approval-used"

        await release.approve(approved_until="2099-01-01T00:00:01Z")
        await release.tick_until("Succeeded")


async def test_an_advance_request_skips_soak_times_up_to_its_weight(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path, arguments={"soak": LONG_SOAK_SECONDS}) as release:
        await release.system.tick(3)
        assert await release.closed_reason("confirm-traffic-increase") == "soaking"
        await release.annotate(advance_to="25")
        await release.system.tick(2)
        assert weight_increases(release.system.log()) == []  # the request needs a user name

        await release.annotate(advance_by="ann@example.com")
        await release.tick_until_weight(25)
        lines = await release.system.tick(3)
        assert weight_increases(lines) == []
        assert await release.closed_reason("confirm-traffic-increase") == "soaking"
        record = await release.record("Analysing")
        assert "soak times up to 25% skipped by an unnamed person" in timeline_texts(record, "action")
        annotations = (await release.system.simulator.canary())["metadata"]["annotations"]
        assert annotations["pullback.dev/advance-revision"] == await release.system.revision()

        # The advance request was for the old revision. The new one has its full soak time.
        await release.system.simulator.deploy("3")
        await release.system.tick(4)
        assert await release.system.simulator.weights() == ZERO
        assert await release.closed_reason("confirm-traffic-increase") == "soaking"


async def test_an_advance_request_from_before_the_revision_does_not_count(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path, arguments={"soak": LONG_SOAK_SECONDS}) as release:
        await release.annotate(advance_to="50", advance_by="ann@example.com")
        await release.system.tick(4)
        assert await release.system.simulator.weights() == ZERO
        assert await release.closed_reason("confirm-traffic-increase") == "soaking"

        async def is_removed() -> bool:
            annotations = (await release.system.simulator.canary())["metadata"].get("annotations") or {}
            return not any(name.startswith("pullback.dev/advance") for name in annotations)

        await eventually(is_removed)  # so that a user can write the same request again
        await release.annotate(advance_to="5", advance_by="ann@example.com")
        await release.tick_until_weight(5)


async def test_approvals_and_requests_from_before_a_rollback_do_not_count_for_the_next_analysis(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """The same template is deployed again after the rollback."""
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await release.tick_until_weight(5)
        first = await release.system.revision()
        await release.approve(advance_to="50", advance_by="ann@example.com", advance_revision=first)
        await release.tick_until_weight(25)
        assert await release.system.alert() == "ROLL_BACK alert-fires"
        await release.tick_until("Failed")
        await release.record("Failed", revision=first)
        await release.system.resolve()
        await release.system.simulator.deploy("1")
        await release.system.tick(2)
        await release.system.simulator.deploy("2")
        await release.tick_until("WaitingPromotion")

        assert await release.system.revision() == first
        record = await release.record("Analysing", stages=ALL_STAGES)
        assert record["status"]["attempt"] == 2
        start_times = [start_seconds(one) for one in record["status"]["weights"]]
        assert all(after - before >= SOAK for before, after in itertools.pairwise(start_times)), start_times
        assert await release.closed_reason("confirm-promotion") == "approval-used"
        await release.approve(approved_until=ago(minutes=-30))
        await release.tick_until("Succeeded")


async def test_from_a_weight_that_is_not_a_step_the_gate_for_increases_stays_closed(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """Flagger would go to 100% before it calls the promotion webhook."""
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await release.tick_until_weight(5)
        await release.system.simulator.set_weights(90, 10)
        await release.record("Analysing", stages=[0, 5, 10])
        await asyncio.sleep(SOAK)
        assert weight_increases(await release.system.tick(3)) == []
        assert await release.closed_reason("confirm-traffic-increase") == "weight-is-no-step"
        await release.system.simulator.set_weights(100, 0)
        await release.tick_until_weight(5)


async def test_the_weight_in_a_route_of_another_owner_does_not_change_the_stage(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """Flagger reads only the weight in its own VirtualService."""
    weights = {f"podinfo-{name}": weight for name, weight in (("primary", 80), ("canary", 20))}
    destinations = [{"destination": {"host": host}, "weight": weight} for host, weight in weights.items()]
    employees = {
        "apiVersion": "networking.istio.io/v1", "kind": "VirtualService", "metadata": {"name": "employees"},
        "spec": {"hosts": ["employees.example"], "http": [{"route": destinations}]},
    }  # fmt: skip
    await setup.create(ROUTES, employees)
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await release.tick_until_weight(25)
        await release.record("Analysing", stages=[0, 5, 25])


async def test_a_changed_config_map_starts_a_new_analysis(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    """The revision of Flagger depends only on the pod template.

    Its checksum also includes the ConfigMaps of the canary.
    """
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await release.tick_until_weight(25)
        await release.track_configs("1")

        async def has_config_hash() -> bool:
            return bool((await release.record("Analysing"))["status"].get("configHash"))

        await eventually(has_config_hash)
        before = (await release.record("Analysing"))["status"]["attempt"]
        await release.track_configs("2")

        async def is_new_attempt() -> bool:
            status = (await release.record("Analysing"))["status"]
            return bool(status["attempt"] == before + 1 and [one["weight"] for one in status["weights"]] == [25])

        await eventually(is_new_attempt)  # the soak time of the current weight starts again


async def test_the_record_is_not_written_in_each_tick(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    if cluster.emulator is None:
        pytest.skip("needs the request log of the embedded API")
    async with run_staged_release(cluster, setup, tmp_path, arguments={"soak": LONG_SOAK_SECONDS}) as release:
        await release.system.tick(4)
        await release.record("Analysing", stages=[0])
        await asyncio.sleep(1.0)
        cluster.emulator.requests.clear()
        for _ in range(10):
            await release.system.tick()
            await asyncio.sleep(0.05)
        writes = [one for one in cluster.emulator.requests if one.resource == "canaryrevisions" and one.verb == "patch"]
        assert len(writes) <= 1, len(writes)


async def test_a_weight_that_another_client_has_lowered_needs_a_new_soak_time(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await release.tick_until_weight(25)
        await release.system.simulator.set_weights(100, 0)
        await release.record("Analysing", stages=[0, 5, 25, 0])
        await release.tick_until_weight(25)
        await release.record("Analysing", stages=[0, 5, 25, 0, 5, 25])


async def test_a_rollback_closes_all_gates_and_is_in_the_timeline(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await release.tick_until_weight(25)
        await release.approve()
        assert await release.system.alert() == "ROLL_BACK alert-fires"
        await release.system.wait_for_zero()
        for hook in ("pre-rollout", "confirm-traffic-increase", "confirm-promotion"):
            assert await release.system.call_webhook(hook) == 403
        assert webhook_calls(await release.system.tick()) == ["rollback 200", "post-rollout 200"]
        record = await release.record("Failed", stages=[0, 5, 25, 0])
        expected = "CanaryHighErrorRate fires: Pullback rolls the canary back (alert-fires)"
        assert any(expected in line for line in timeline_texts(record, "alert"))
        assert any(line.startswith("the canary is at 0%: ") for line in timeline_texts(record, "rollback"))


async def test_a_new_revision_has_its_own_record_and_soak_times(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await release.tick_until_weight(25)
        first = await release.system.revision()
        await release.system.simulator.deploy("3")
        await release.tick_until_weight(5)
        assert await release.system.revision() != first
        superseded = await release.record("Superseded", revision=first)
        assert weights(superseded)[:3] == [0, 5, 25]
        await release.record("Analysing", stages=[0, 5])
        assert release.stub.request_counts["smoke"] == 2


async def test_an_unknown_profile_closes_the_gate(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await release.annotate(profile="chekout")
        await release.system.tick(2)
        assert await release.system.phase() == "Waiting"
        status, text = await release.call_webhook("confirm-rollout")
        assert status == 403
        assert "'chekout'" in text
        await release.annotate(profile=None)
        await release.tick_until_weight(5)


@pytest.mark.parametrize("weight", ALL_STAGES)
async def test_a_restart_does_not_restart_the_soak_time(
    weight: int, cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    arguments = SEVERAL_TICKS if weight == 0 else {"soak": 1.0}
    async with run_staged_release(cluster, setup, tmp_path, arguments=arguments) as release:
        if weight == 0:
            await release.system.tick(2)
        else:
            await release.tick_until_weight(weight)
        expected = ALL_STAGES[: ALL_STAGES.index(weight) + 1]
        before = (await release.record("Analysing", stages=expected))["status"]["weights"]
        await release.system.restart()
        record = await release.record("Analysing")
        assert record["status"]["weights"] == before
        if weight == 50:
            await release.tick_until("WaitingPromotion")
            await release.approve()
            await release.system.restart()
            await release.tick_until("Succeeded")
            return
        next_weight = ALL_STAGES[ALL_STAGES.index(weight) + 1]
        await release.tick_until_weight(next_weight)
        record = await release.record("Analysing", stages=[*expected, next_weight])
        duration = start_seconds(record["status"]["weights"][-1]) - start_seconds(before[-1])
        # The gate opens up to 10% earlier. test_simulated_releases.py checks the upper limit in virtual time.
        assert duration >= 0.9 * arguments["soak"]


async def test_two_replicas_return_the_same_answers(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    async with run_staged_release(cluster, setup, tmp_path, replicas=2) as release:
        await release.tick_until("WaitingPromotion")
        record = await release.record("Analysing", stages=ALL_STAGES)
        await release.approve()
        await release.tick_until("Succeeded")

        record = await release.record("Promoted", stages=[*ALL_STAGES, 0])
        assert timeline_texts(record, "stage").count("5% -> 25% of traffic") == 1
        assert len(timeline_texts(record, "action")) == 1
        assert len(await release.records()) == 1
        # Both replicas have responded, and both have the same records.
        assert all(count > 5 for count in release.response_counts.values()), release.response_counts

        async def have_same_records() -> bool:
            first, second = [await release.get_canary(replica) for replica in range(2)]
            return bool(first["revisions"] == second["revisions"])

        await eventually(have_same_records)  # each replica has its own informers


async def test_an_alert_after_the_promotion_reports_the_command_that_reverts_it(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    # The bake time is long, because the clock of the simulator starts at the time of the recording.
    async with run_staged_release(cluster, setup, tmp_path, arguments={"bake": "3650d"}) as release:
        await release.tick_until("WaitingPromotion")
        await release.approve()
        await release.tick_until("Succeeded")
        before = await release.system.simulator.routes()

        decision = await release.system.alert(fingerprint=A, canary="", deployment="podinfo-primary")

        assert decision == "ESCALATE alert-after-promotion"
        command = f"pullback revert podinfo -n {setup.namespace}"
        record = await setup.record("Failed")
        assert command in record["status"]["message"]
        assert await release.system.simulator.routes() == before
        assert await release.system.alert(fingerprint="b" * 16) == "IGNORE already-handled"  # one notice is sufficient
        # The revert is an ordinary release, and no gate delays it.
        await release.system.simulator.deploy("1")
        assert "confirm-rollout 200" in webhook_calls(await release.system.tick())


async def test_after_the_bake_time_an_alert_for_the_stable_version_is_ignored(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with run_staged_release(cluster, setup, tmp_path, arguments={"bake": 0}) as release:
        await release.tick_until("WaitingPromotion")
        await release.approve()
        await release.tick_until("Succeeded")
        assert await release.system.alert(canary="", deployment="podinfo-primary") == "IGNORE names-stable"
        assert await release.system.alert(fingerprint="b" * 16) == "IGNORE no-active-canary"
        assert await setup.records() == []


async def test_a_gate_that_stays_closed_is_reported_once(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    async with run_staged_release(cluster, setup, tmp_path, gates={"closed_notice_after": 0.5}) as release:
        await release.tick_until("WaitingPromotion")
        await release.system.tick()

        async def lines() -> list[str]:
            async with setup.http.get(f"/api/v1/namespaces/{setup.namespace}/events") as response:
                events = (await response.json())["items"]
            of_canary = [one["message"] for one in events if one["involvedObject"]["kind"] == "Canary"]
            return [message for message in of_canary if "waits for an approval" in message]

        messages = await eventually(lines)
        await asyncio.sleep(0.6)
        await release.system.restart()
        await release.system.tick(2)
        await asyncio.sleep(0.6)
        assert await lines() == messages
        assert len(messages) == 1
        _, metrics = await release.system.daemon.get("/metrics")
        found = re.search(r'pullback_gate_closed_seconds\{.*hook="confirm-promotion".*\} ([0-9.]+)', metrics)
        assert found is not None
        assert float(found[1]) > 0.5


async def test_a_slow_check_does_not_delay_the_webhook(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    async with run_staged_release(cluster, setup, tmp_path) as release:
        await release.tick_until_weight(5)
        release.stub.answering.clear()
        await asyncio.sleep(0.06)  # the last result is old enough for a new run
        status, text = await release.call_webhook("rollout")
        release.stub.answering.set()
        assert status == 200
        assert "error-rate" in text
        assert "no result:" not in text, "the webhook has not waited for the timeout of the check"


async def test_checks_of_an_unknown_workload_are_undecided(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """The target is not a Deployment, or the informer has not read it."""
    profiles = {"default": {"confirm_rollout": ["smoke"], "pre_rollout": ["smoke"], "rollout": ["error-rate"]}}
    async with run_staged_release(cluster, setup, tmp_path, gates={"profiles": profiles}) as release:
        await setup.add_canary("other", weight=5)
        await setup.delete(DEPLOYMENTS, "other")
        body = builders.hook(setup.namespace, "other")

        async def are_undecided() -> bool:
            texts = [(await release.system.daemon.hook(kind, body))[1] for kind in ("confirm-rollout", "pre-rollout")]
            return all(one.startswith("check-undecided: smoke: no result") for one in texts)

        await eventually(are_undecided)
