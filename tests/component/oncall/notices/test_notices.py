"""After weight 0: evidence, cleanup, notices and incidents. A failure of one does not affect the others."""

import asyncio
import functools
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from daemon.sandbox.kubernetes_api import Fault, KubernetesApi
from tests.support.builders import objects as builders
from tests.support.builders.objects import Json
from tests.support.cluster import discovered_canary
from tests.support.cluster.api import CRDS, Cluster
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, ROLLBACKS, CanarySetup
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.rollback_steps import (
    CONFIG_MAPS,
    SHORT_INTERVALS,
    accept_failure,
    in_order,
    list_objects,
    roll_back,
    scale,
    wait_for_completion,
)
from tests.support.servers import notifier_servers
from tests.support.servers.notice_setup import notice_servers

PODS = "/api/v1/namespaces/{}/pods"
EVENTS = "/api/v1/namespaces/{}/events"

EVENT_KEYS = ["decided", "zeroed", "proved", "completed"]


async def test_each_channel_receives_all_events_of_a_rollback_once(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    async with (
        notice_servers(tmp_path) as channels,
        running(cluster, tmp_path, notices=channels.notices, **SHORT_INTERVALS) as daemon,
    ):
        await roll_back(daemon, setup)
        await accept_failure(setup)
        record = await wait_for_completion(setup)
        name, status = record["metadata"]["name"], record["status"]

        (message,) = channels.slack.cards
        assert message["text"]
        assert "was rolled back" in message["text"]
        assert channels.slack.thread(message["ts"]) == []
        assert len(channels.slack.edits) <= len(EVENT_KEYS) + 2

        assert [event["event_action"] for event in channels.pager.events] == ["trigger", "resolve"]
        assert channels.pager.events[0]["payload"]["severity"] == "critical"
        assert len({event["dedup_key"] for event in channels.pager.events}) == 1

        assert in_order(channels.event_keys(), EVENT_KEYS), channels.event_keys()
        assert {"evidence-stored", "cleaned-up"} <= set(channels.event_keys())
        assert channels.webhook.repeated == []

        read_evidence = await setup.get(CONFIG_MAPS, status["evidence"]["configMap"])
        assert read_evidence["metadata"]["ownerReferences"][0]["uid"] == record["metadata"]["uid"]
        assert "registry.example:5000/podinfo:v2" in read_evidence["data"]["summary.txt"]
        assert status["evidence"]["configMap"] in str(message["blocks"])

        events = await list_objects(setup, EVENTS)
        reasons = {(event["involvedObject"]["kind"], event["reason"]) for event in events}
        expected = ("Decided", "Zeroed", "Proved", "Completed")
        assert reasons >= {(kind, reason) for kind in ("Canary", "Rollback") for reason in expected}

        assert {notice["channel"]: notice["attempts"] for notice in status["notices"]}["pager"] == 2
        async with daemon.http.get("/api/v1/rollbacks", params={"canary": "podinfo", "limit": "1"}) as response:
            (rollback,) = (await response.json())["rollbacks"]
        assert (rollback["name"], rollback["cleanup"]["state"]) == (name, "Done")
        assert all(notice["pending"] == [] for notice in rollback["notices"])


async def test_an_escalation_opens_a_second_incident(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    """The proof needs longer than the deadline, so the rollback escalates."""
    await setup.add_canary(weight=25)
    slow: Any = {"proof": {"window": 4.0}, "rollback": {"deadline": 2.0}}
    async with (
        notice_servers(tmp_path) as channels,
        running(cluster, tmp_path, notices=channels.notices, **SHORT_INTERVALS, **slow) as daemon,
    ):
        status, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
        assert status == 200, answer

        async def has_second_incident() -> bool:
            return len(channels.pager.events) == 2

        await eventually(has_second_incident)
        first, second = channels.pager.events
        assert second["dedup_key"] == f"{first['dedup_key']}/escalated"
        assert "kubectl patch" not in str(first["payload"]["custom_details"]["commands"])
        await setup.record("Proved")
        await accept_failure(setup)

        async def are_resolved() -> bool:
            return sorted(channels.pager.resolved) == [first["dedup_key"], second["dedup_key"]]

        await eventually(are_resolved)
        assert [event["event_action"] for event in channels.pager.events] == ["trigger"] * 2 + ["resolve"] * 2


async def test_unavailable_channels_do_not_delay_the_rollback_and_receive_all_notices_later(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    async with (
        notice_servers(tmp_path) as channels,
        running(cluster, tmp_path, notices=channels.notices, **SHORT_INTERVALS) as daemon,
    ):
        channels.slack.fail(notifier_servers.HANG, notifier_servers.status(503))
        channels.pager.fail(notifier_servers.status(500), notifier_servers.throttled("1"), notifier_servers.RESET)
        record = await roll_back(daemon, setup)
        assert record["status"]["secondsToZero"] < 2

        async def is_counted() -> bool:
            _, metrics = await daemon.get("/metrics")
            return 'pullback_notices_undelivered{channel="pager"} 1.0' in metrics

        await eventually(is_counted)
        await accept_failure(setup)
        record = await wait_for_completion(setup, within=30)
        assert len(channels.slack.cards) == 1
        assert [event["event_action"] for event in channels.pager.events] == ["trigger", "resolve"]
        attempts = {notice["channel"]: notice["attempts"] for notice in record["status"]["notices"]}
        assert attempts["pager"] >= 5
        assert attempts["machine"] == len(channels.event_keys())


async def test_a_lost_response_causes_no_second_message(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    await setup.add_canary(weight=25)
    async with (
        notice_servers(tmp_path) as channels,
        running(cluster, tmp_path, notices=channels.notices, **SHORT_INTERVALS) as daemon,
    ):
        channels.slack.fail(notifier_servers.LOST)
        channels.pager.fail(notifier_servers.LOST)
        channels.webhook.fail(notifier_servers.LOST)
        await roll_back(daemon, setup)
        await accept_failure(setup)
        await wait_for_completion(setup)
        assert len(channels.slack.cards) == 1
        assert len({event["dedup_key"] for event in channels.pager.events}) == 1
        assert len(channels.webhook.repeated) == 1, "the repetition has the same idempotency key"


async def test_a_rejected_notice_is_not_repeated_but_counted(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    async with (
        notice_servers(tmp_path) as channels,
        running(cluster, tmp_path, notices=channels.notices, **SHORT_INTERVALS) as daemon,
    ):
        rejection = notifier_servers.status(200, body='{"ok": false, "error": "invalid_blocks"}')
        channels.slack.fail(*[rejection] * 20)
        await roll_back(daemon, setup)

        async def rejected_notice() -> Json | None:
            (record,) = await setup.records()
            return next((one for one in record["status"].get("notices", []) if one.get("rejectedAt")), None)

        notice = await eventually(rejected_notice)
        assert notice["channel"] == "team"
        assert "invalid_blocks" in notice["error"]
        await asyncio.sleep(1.5)
        keys = [request.json["metadata"]["event_payload"]["key"] for request in channels.slack.requests]
        assert len(keys) == len(set(keys)), "a rejected notice is not sent again"
        _, metrics = await daemon.get("/metrics")
        assert 'pullback_notices_undelivered{channel="team"} 1.0' in metrics
        channels.slack.faults.clear()  # later notices can be accepted
        await accept_failure(setup)

        async def has_message() -> bool:
            return len(channels.slack.cards) == 1

        await eventually(has_message)


@pytest.fixture
async def cluster_with_faults(tmp_path: Path) -> object:
    """A cluster with fault injection, and the setup of its namespace."""
    async with KubernetesApi(CRDS, ["shop"]) as api, aiohttp.ClientSession(api.url) as http:
        yield Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api), CanarySetup(http, "shop"), api


@pytest.mark.parametrize(
    ("verb", "resource", "subresource"),
    [("list", "pods", ""), ("list", "events", ""), ("create", "configmaps", ""), ("create", "events", "")],
)
@pytest.mark.parametrize("action", [{"action": "status", "code": 403}, {"action": "hang"}])
async def test_a_failure_of_one_part_does_not_affect_the_others(
    cluster_with_faults: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path,
    verb: str, resource: str, subresource: str,
    action: Json,
) -> None:  # fmt: skip
    cluster, setup, api = cluster_with_faults
    await setup.add_canary(weight=25)
    settings: Any = {**SHORT_INTERVALS, "kubernetes": {"timeout": 0.3}, "evidence": {"timeout": 0.4}}
    async with (
        notice_servers(tmp_path) as channels,
        running(cluster, tmp_path, notices=channels.notices, **settings) as daemon,
    ):
        api.faults.add(Fault(verb=verb, resource=resource, subresource=subresource, times=1000, **action))
        record = await roll_back(daemon, setup)
        assert record["status"]["secondsToZero"] < 1
        await accept_failure(setup)

        async def have_all_notices() -> bool:
            return (
                in_order(channels.event_keys(), EVENT_KEYS)
                and len(channels.slack.cards) == 1
                and bool(channels.pager.events)
            )

        await eventually(have_all_notices)
        assert [event["event_action"] for event in channels.pager.events][:1] == ["trigger"]


async def test_a_new_leader_stores_the_evidence_before_it_scales_the_canary_down(
    cluster_with_faults: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path
) -> None:
    cluster, setup, api = cluster_with_faults
    await discovered_canary.create_release(setup)
    template = (await setup.get(DEPLOYMENTS, f"{discovered_canary.NAME}-canary"))["spec"]["template"]
    pod = {"metadata": {"name": "canary-1", "labels": template["metadata"]["labels"]}, "spec": template["spec"]}
    await setup.create(PODS, pod)
    api.faults.hang(resource="pods", verb="list", times=None)
    # The proof also lists the pods, and gives up first. The read for the evidence must still hang then.
    async with running(cluster, tmp_path, evidence={"timeout": 30}, kubernetes={"timeout": 30}) as daemon:
        await daemon.alert(builders.webhook(builders.alert(setup.namespace, discovered_canary.NAME)))
        await setup.record("Proved")
    api.faults.clear()
    # The time limit has passed since the rollback began. It leaves room for a busy machine after the slow read.
    await asyncio.sleep(4.0)
    api.faults.slow(0.5, resource="pods", verb="list", times=None)
    async with running(cluster, tmp_path, evidence={"timeout": 4}):

        async def is_scaled_down() -> bool:
            return bool((await setup.get(DEPLOYMENTS, f"{discovered_canary.NAME}-canary"))["spec"]["replicas"] == 0)

        await eventually(is_scaled_down)
    done = [call.resource for call in api.requests.matching() if (call.verb, call.resource) in {
        ("create", "configmaps"), ("patch", "deployments")}]  # fmt: skip
    assert list(dict.fromkeys(done)) == ["configmaps", "deployments"]
    assert (await setup.record())["status"]["evidence"]["pods"] == 1


async def test_a_rejected_scale_down_is_reported_in_the_record_and_retried(
    cluster_with_faults: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path
) -> None:
    cluster, setup, api = cluster_with_faults
    await discovered_canary.create_release(setup)
    api.faults.fail(403, "no scaling on Fridays", resource="deployments", subresource="scale", times=None)

    async def has_cleanup(state: str, text: str) -> bool:
        (record,) = await setup.records()
        status = record.get("status", {}).get("cleanup", {})
        return status.get("state") == state and text in status["detail"]

    async with running(cluster, tmp_path) as daemon:
        await daemon.alert(builders.webhook(builders.alert(setup.namespace, discovered_canary.NAME)))
        await eventually(lambda: has_cleanup("Waiting", "no scaling on Fridays"))
        api.faults.clear()
        await eventually(lambda: has_cleanup("Done", "scaled from 2 to 0"))


async def test_evidence_is_stored_later_if_config_maps_cannot_be_created(
    cluster_with_faults: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path
) -> None:
    cluster, setup, api = cluster_with_faults
    await setup.add_canary(weight=25)
    labels = (await setup.get(DEPLOYMENTS, "podinfo"))["spec"]["template"]["metadata"]["labels"]
    pod = {"metadata": {"name": "podinfo-1", "labels": labels}, "spec": {"containers": [{"name": "app", "image": "i"}]}}
    await setup.create(PODS, pod)
    api.faults.fail(503, verb="create", resource="configmaps", times=None)
    settings: Any = {**SHORT_INTERVALS, "evidence": {"timeout": 1.0}}
    async with (
        notice_servers(tmp_path) as channels,
        running(cluster, tmp_path, notices=channels.notices, **settings) as daemon,
    ):
        await roll_back(daemon, setup)
        await accept_failure(setup)
        record = await setup.record("Completed")
        await setup.delete(PODS, "podinfo-1")
        await asyncio.sleep(2.0)  # longer than the timeout of the evidence
        assert "evidence" not in (await setup.record())["status"]
        api.faults.clear()
        record = await wait_for_completion(setup)

        async def read_evidence() -> Json:
            return (await setup.record())["status"].get("evidence") or {}

        evidence = await eventually(read_evidence)
        assert evidence["pods"] == 1
        assert "pod podinfo-1" in (await setup.get(CONFIG_MAPS, evidence["configMap"]))["data"]["summary.txt"]
        incident = channels.pager.events[0]
        assert incident["event_action"] == "trigger"
        assert f"will be stored in ConfigMap {record['metadata']['name']}-evidence" in str(incident)
        assert evidence["configMap"] == f"{record['metadata']['name']}-evidence"


async def test_a_canary_that_is_scaled_up_again_is_scaled_down_three_times_before_the_cleanup_escalates(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    async with (
        notice_servers(tmp_path) as channels,
        running(cluster, tmp_path, notices=channels.notices, **SHORT_INTERVALS) as daemon,
    ):
        await roll_back(daemon, setup)
        await accept_failure(setup)
        await wait_for_completion(setup)

        async def is_scaled_to_zero() -> bool:
            deployment = await setup.get(DEPLOYMENTS, "podinfo")
            return bool(deployment["spec"].get("replicas") == 0)

        async def read_scale_count() -> int:
            (record,) = await setup.records()
            return int(record["status"]["cleanup"].get("scaledDown", 0))

        async def is_recorded(times: int) -> bool:
            return await read_scale_count() >= times

        for times in (1, 2, 3):
            await scale(setup, 2)
            await eventually(is_scaled_to_zero)
            # The daemon updates the record after it has scaled the Deployment.
            await eventually(functools.partial(is_recorded, times))
            assert await read_scale_count() == times
        await scale(setup, 2)
        record = await wait_for_completion(setup, cleanup="ManualAction")
        assert "up again" in record["status"]["cleanup"]["detail"]
        (message,) = channels.slack.cards
        assert len(channels.slack.thread(message["ts"])) == 1
        await asyncio.sleep(0.5)
        assert not await is_scaled_to_zero(), "after the escalation, the daemon does not scale the canary down any more"


async def test_the_replicas_are_restored_for_a_new_revision_that_started_during_the_scale_down(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    async with running(cluster, tmp_path, **SHORT_INTERVALS) as daemon:
        await roll_back(daemon, setup)
        await accept_failure(setup)
        await wait_for_completion(setup)
        await scale(setup, 2)

        async def replicas() -> int:
            deployment: Json = await setup.get(DEPLOYMENTS, "podinfo")
            return int(deployment["spec"].get("replicas", 0))

        async def replicas_are(expected: int) -> bool:
            return await replicas() == expected

        await eventually(lambda: replicas_are(0))
        # Flagger has scaled the Deployment up before the daemon scaled it down, and does not scale it up again.
        started_at = builders.canary_status("Progressing", revision="rev3")["lastTransitionTime"]
        await setup.set_status(phase="Progressing", revision="rev3", began=started_at)
        await eventually(lambda: replicas_are(2))


@pytest.mark.parametrize("original", [600, None])
async def test_another_daemon_restores_a_shortened_deadline(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, original: int | None
) -> None:
    await setup.add_canary(weight=25)
    if original is not None:
        await setup.merge(CANARIES, "podinfo", {"spec": {"progressDeadlineSeconds": original}})
    await setup.merge(DEPLOYMENTS, "podinfo/status", {"status": {"replicas": 2, "readyReplicas": 0}})
    settings: Any = {
        "cleanup": {"grace_period": 0.3, "shorten_progress_deadline": True, "shorten_progress_deadline_after": 0.5}
    }

    async def deadline() -> Any:
        found: Json = await setup.get(CANARIES, "podinfo")
        return found["spec"].get("progressDeadlineSeconds")

    async def deadline_is(expected: int | None) -> bool:
        return bool(await deadline() == expected)

    async with running(cluster, tmp_path, **settings) as daemon:
        await roll_back(daemon, setup)
        await eventually(lambda: deadline_is(1))
    record = (await setup.records())[0]
    assert record["status"]["cleanup"]["deadlineOverride"].get("original") == original
    assert await deadline() == 1
    await accept_failure(setup)
    async with running(cluster, tmp_path, **settings):
        await eventually(lambda: deadline_is(original))
        record = await wait_for_completion(setup)
    assert record["status"]["cleanup"]["deadlineOverride"]["restoredAt"]


async def test_a_new_revision_restores_the_deadline_immediately(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    await setup.merge(CANARIES, "podinfo", {"spec": {"progressDeadlineSeconds": 600}})
    await setup.merge(DEPLOYMENTS, "podinfo/status", {"status": {"replicas": 2, "readyReplicas": 0}})

    async def deadline_is(expected: int) -> bool:
        found: Json = await setup.get(CANARIES, "podinfo")
        return bool(found["spec"]["progressDeadlineSeconds"] == expected)

    async with running(
        cluster, tmp_path, cleanup={"shorten_progress_deadline": True, "shorten_progress_deadline_after": 0.2}
    ) as daemon:
        await roll_back(daemon, setup)
        await eventually(lambda: deadline_is(1))
        await setup.set_status(phase="Progressing", revision="rev3")
        await eventually(lambda: deadline_is(600))


@pytest.mark.parametrize("original", [600, None])
@pytest.mark.parametrize("while_running", [True, False], ids=["while the daemon runs", "while the daemon is stopped"])
async def test_deletion_of_the_record_restores_the_deadline(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, original: int | None, while_running: bool
) -> None:
    await setup.add_canary(weight=25)
    await setup.merge(CANARIES, "podinfo", {"spec": {"progressDeadlineSeconds": original}})
    await setup.merge(DEPLOYMENTS, "podinfo/status", {"status": {"replicas": 2, "readyReplicas": 0}})
    before = await setup.get(CANARIES, "podinfo")
    settings: Any = {
        "cleanup": {"grace_period": 0.3, "shorten_progress_deadline": True, "shorten_progress_deadline_after": 0.2}
    }

    async def deadline_is(expected: int | None) -> bool:
        found: Json = await setup.get(CANARIES, "podinfo")
        return bool(found["spec"].get("progressDeadlineSeconds") == expected)

    async def delete_record() -> None:
        (record,) = await setup.records()
        await setup.delete(ROLLBACKS, record["metadata"]["name"])

    async with running(cluster, tmp_path, **settings) as daemon:
        await roll_back(daemon, setup)
        await eventually(lambda: deadline_is(1))
        if while_running:
            await delete_record()
            await eventually(lambda: deadline_is(original))
            assert (await daemon.hook("rollback", builders.hook(setup.namespace)))[0] == 403, "the hold has ended"
    if not while_running:
        await delete_record()
        assert await deadline_is(1)
        await accept_failure(setup)
        async with running(cluster, tmp_path, **settings):
            await eventually(lambda: deadline_is(original))
    after = await setup.get(CANARIES, "podinfo")
    # The alert still fires, so it closes the traffic gate of the next revision.
    annotations = after["metadata"].get("annotations", {})
    remaining = {key: value for key, value in annotations.items() if not key.startswith("paused-by.pullback.dev/")}
    assert (after["spec"], remaining) == (before["spec"], before["metadata"].get("annotations", {}))
    assert await setup.records() == []


async def test_old_records_are_deleted_except_active_and_newest_ones(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    completed = {"phase": "Completed", "startedAt": "2026-01-01T00:00:00Z", "completedAt": "2026-01-01T00:01:00Z"}
    escalated = {"phase": "Escalated", "startedAt": "2026-01-01T00:00:00Z", "escalatedAt": "2026-01-01T00:02:00Z"}
    await setup.add_canary()
    for name, status in {"a": completed, "b": escalated, "c": completed, "d": completed}.items():
        await setup.create(ROLLBACKS, {
            "apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback",
            "metadata": {"name": name, "namespace": setup.namespace},
            "spec": {"canaryRef": {"name": "podinfo"}, "revision": "r1", "reason": "old", "trigger": "Alert"},
        })  # fmt: skip
        await setup.merge(ROLLBACKS, f"{name}/status", {"status": status})

    async with running(cluster, tmp_path, retention={"interval": 0.2}):

        async def names() -> list[str]:
            return sorted(one["metadata"]["name"] for one in await setup.records())

        async def has_remaining_records() -> bool:
            return await names() == ["b", "d"]

        await eventually(has_remaining_records)
        await asyncio.sleep(0.5)
        assert await has_remaining_records(), "b is not completed, and d is the newest record"


async def test_a_manual_rollback_opens_no_incident_if_this_is_disabled(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    async with notice_servers(tmp_path) as channels:
        notices = {**channels.notices, "manual_incidents": False}
        await _roll_back_manually(cluster, setup, tmp_path, channels, notices)


async def _roll_back_manually(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, channels: Any, notices: Json
) -> None:
    async with running(cluster, tmp_path, notices=notices, **SHORT_INTERVALS):
        await setup.create(ROLLBACKS, {
            "apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback",
            "metadata": {"name": "by-hand", "namespace": setup.namespace},
            "spec": {"canaryRef": {"name": "podinfo"}, "reason": "checkout fails", "requestedBy": "ada"},
        })  # fmt: skip
        await setup.record("Proved")

        async def has_message() -> bool:
            return len(channels.slack.cards) == 1

        await eventually(has_message)
        assert channels.pager.events == []


async def test_the_page_and_the_chat_name_the_cluster_and_the_next_step(cluster, setup, tmp_path):
    await setup.add_canary(weight=25)
    correlation = {"external_labels": {"cluster": "north-2"}}
    async with (
        notice_servers(tmp_path) as channels,
        running(cluster, tmp_path, notices=channels.notices, correlation=correlation, **SHORT_INTERVALS) as daemon,
    ):
        await roll_back(daemon, setup)
        await accept_failure(setup)
        await wait_for_completion(setup)

    page, (message,) = channels.pager.events[0]["payload"], channels.slack.cards
    retry = f"kubectl rollout restart deployment/podinfo -n {setup.namespace}"
    assert page["summary"].startswith(f"[north-2] {setup.namespace}/podinfo: ")
    assert page["summary"].endswith(f"`{retry}`")
    assert page["custom_details"]["Reason"].startswith("alert-fires")
    title, _, step, condition, command = (block["text"]["text"] for block in message["blocks"][:5])
    assert f"[north-2] {setup.namespace}/podinfo: " in title
    assert step.startswith("Next: Deploy a corrected version.")
    assert (condition, command) == ("If this version is not at fault, deploy it again:", f"```\n{retry}\n```")
