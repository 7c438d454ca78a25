"""Responses to valid and invalid webhooks of Alertmanager and Flagger. The status is never 500."""

import asyncio
import base64
import contextlib
import io
import json
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import yarl

from daemon.sandbox.kubernetes_api import Fault, KubernetesApi
from tests.support.builders import objects as builders
from tests.support.cluster.api import CRDS, Cluster
from tests.support.cluster.canary_setup import CANARIES, DEPLOYMENTS, CanarySetup
from tests.support.cluster.daemon_runner import TOKEN, Daemon, eventually, running, webhook_credentials

NAMESPACE = "shop"


@pytest.fixture
async def shop(tmp_path: Path) -> AsyncIterator[tuple[Cluster, CanarySetup, KubernetesApi]]:
    async with KubernetesApi(CRDS, [NAMESPACE, "empty"]) as api, aiohttp.ClientSession(api.url) as http:
        setup = CanarySetup(http, NAMESPACE)
        await setup.add_canary(weight=25)
        yield Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api), setup, api


@pytest.fixture
async def daemon(shop: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path) -> AsyncIterator[Daemon]:
    async with running(shop[0], tmp_path) as started:
        yield started


def labels(**results: str) -> builders.Json:
    """Return an alert with exactly these labels and its name."""
    alert = builders.alert(NAMESPACE)
    alert["labels"] = {"alertname": "CanaryHighErrorRate", "severity": "critical", **results}
    return alert


DECISIONS: dict[str, tuple[builders.Json, str, str]] = {
    "a canary that does not exist": (labels(namespace=NAMESPACE, canary="nope"), "IGNORE", "unmatched"),
    "a canary of another namespace": (labels(namespace="empty", canary="podinfo"), "IGNORE", "unmatched"),
    "no namespace": (labels(canary="podinfo"), "IGNORE", "unmatched"),
    "only a namespace": (labels(namespace=NAMESPACE), "ROLL_BACK", "alert-fires"),
    "the stable workload": (labels(namespace=NAMESPACE, workload="podinfo-primary"), "IGNORE", "names-stable"),
    "another workload": (labels(namespace=NAMESPACE, deployment="cart", version="v2"), "IGNORE", "unmatched"),
    "another version": (labels(namespace=NAMESPACE, canary="podinfo", version="v1"), "IGNORE", "names-another-version"),
    "the previous revision": (
        builders.alert(NAMESPACE, starts_at="2026-11-23T06:59:00Z"), "PAUSE", "alert-older-than-revision"),
    "no rule": (builders.alert(NAMESPACE, severity="info"), "IGNORE", "no-rule-matches"),
    "the watchdog": (builders.alert(NAMESPACE, alertname="Watchdog"), "IGNORE", "watchdog"),
    "a resolved one": (builders.alert(NAMESPACE, status="resolved"), "IGNORE", "resolved-keeps-rollback"),
    "the canary": (labels(namespace=NAMESPACE, canary="podinfo"), "ROLL_BACK", "alert-fires"),
    "the workload": (labels(namespace=NAMESPACE, destination_workload="podinfo"), "ROLL_BACK", "alert-fires"),
    "the app": (labels(namespace=NAMESPACE, app="podinfo"), "ROLL_BACK", "alert-fires"),
    "the version": (labels(version="v2"), "ROLL_BACK", "alert-fires"),
    "the host": (labels(destination_service="podinfo-canary.shop.svc.cluster.local"), "ROLL_BACK", "alert-fires"),
    "a version that cannot be compared": (labels(namespace=NAMESPACE, canary="podinfo", version="unknown"),
                                     "ROLL_BACK", "alert-fires"),
    "nanoseconds": (builders.alert(NAMESPACE, starts_at="2126-11-23T06:12:19.705769183Z"), "ROLL_BACK", "alert-fires"),
}  # fmt: skip


@pytest.mark.parametrize("case", DECISIONS)
async def test_the_labels_of_an_alert_identify_the_canary(
    case: str, daemon: Daemon, shop: tuple[Cluster, CanarySetup, KubernetesApi]
) -> None:
    alert, verdict, reason = DECISIONS[case]

    status, answer = await daemon.alert(builders.webhook(alert))

    assert (status, answer["alerts"][0]["verdict"], answer["alerts"][0]["reason"]) == (200, verdict, reason)
    assert await shop[1].weights() == ([100, 0] if verdict == "ROLL_BACK" else [75, 25])
    assert len(await shop[1].records()) == (verdict == "ROLL_BACK")


async def test_an_alert_that_matches_two_canaries_is_ambiguous(
    daemon: Daemon, shop: tuple[Cluster, CanarySetup, KubernetesApi]
) -> None:
    await shop[1].add_canary("other", weight=25, version="v2")

    async def knows_version() -> bool:
        return '"v2"' in (await daemon.get("/api/v1/canaries/shop/other"))[1]

    await eventually(knows_version)

    status, answer = await daemon.alert(builders.webhook(labels(version="v2")))

    assert (status, answer["alerts"][0]["reason"]) == (200, "ambiguous")
    assert "shop/other, shop/podinfo" in answer["alerts"][0]["detail"]
    assert await shop[1].records() == []


async def test_a_resolved_webhook_that_arrives_first_does_not_prevent_the_rollback(
    daemon: Daemon, shop: tuple[Cluster, CanarySetup, KubernetesApi]
) -> None:
    firing = builders.alert(NAMESPACE)
    resolved = {**firing, "status": "resolved", "endsAt": firing["startsAt"]}
    await daemon.alert(builders.webhook(resolved))

    _, answer = await daemon.alert(builders.webhook(firing))

    assert answer["alerts"][0]["verdict"] == "ROLL_BACK"
    _, answer = await daemon.alert(builders.webhook(resolved))
    assert answer["alerts"][0]["reason"] == "resolved-keeps-rollback"
    assert await shop[1].weights() == [100, 0]


async def test_each_alert_of_a_group_has_a_result_and_truncated_alerts_are_reported(
    daemon: Daemon, shop: tuple[Cluster, CanarySetup, KubernetesApi]
) -> None:
    group = builders.webhook(
        builders.alert(NAMESPACE, "gone", status="resolved", fingerprint="d9f9775480dd491c"),
        builders.alert(NAMESPACE, fingerprint="e6959b7b6cef82c5"),
        truncated=1,
    )

    status, answer = await daemon.alert(group)

    assert status == 200
    assert [one["reason"] for one in answer["alerts"]] == ["unmatched", "alert-fires"]
    assert (answer["truncatedAlerts"], "unknown" in answer["incomplete"]) == (1, True)
    assert await shop[1].weights() == [100, 0]


def many_labels(count: int) -> builders.Json:
    alert = builders.alert(NAMESPACE)
    alert["labels"] |= {f"l{number}": "x" for number in range(count)}
    return alert


UNREADABLE: dict[str, tuple[bytes, int, str]] = {
    "nothing": (b"", 400, ""),
    "broken JSON": (b'{"version": "4", "alerts": [', 400, "Invalid JSON"),
    "broken UTF-8": (b'{"version": "\xff\xfe"}', 400, ""),
    "null": (b"null", 400, ""),
    "a list": (b"[]", 400, ""),
    "no version": (b'{"alerts": []}', 400, "version"),
    "a custom payload": (json.dumps({"version": "mine", "alerts": []}).encode(), 400, 'expected "4"'),
    "alerts that are no list": (b'{"version": "4", "alerts": {}}', 400, "alerts"),
    "deep nesting": (b'{"version": "4", "alerts": ' + b"[" * 100_000 + b"]" * 100_000 + b"}", 400, ""),
    "two mebibytes": (b" " * (2 * 1024 * 1024), 413, "at most 1048576"),
    "too many alerts": (json.dumps({"version": "4", "alerts": [{}] * 6000}).encode(), 400, "at most 5000"),
    "null labels": (json.dumps(builders.webhook({**builders.alert(NAMESPACE), "labels": None})).encode(), 400,
                    "alerts[0].labels"),
    "a null label": (json.dumps(builders.webhook(labels(namespace=None))).encode(), 400,  # type: ignore[arg-type]
                     "alerts[0].labels.namespace"),
    "10 000 labels": (json.dumps(builders.webhook(many_labels(10_000))).encode(), 400, "10004 labels"),
    "no time": (json.dumps(builders.webhook({**builders.alert(NAMESPACE), "startsAt": "noon"})).encode(), 400,
                "expected an RFC 3339 time"),
    "year 1": (json.dumps(builders.webhook({**builders.alert(NAMESPACE), "startsAt": "0001-01-01T00:00:00Z"})).encode(),
               400, "year 1"),
    "no status": (json.dumps(builders.webhook({**builders.alert(NAMESPACE), "status": "odd"})).encode(), 400, "status"),
    "an alert that is a word": (json.dumps(builders.webhook("alert")).encode(), 400, "alerts[0]"),
}  # fmt: skip


@pytest.mark.parametrize("case", UNREADABLE)
async def test_an_invalid_body_is_rejected_with_the_invalid_field(
    case: str, daemon: Daemon, shop: tuple[Cluster, CanarySetup, KubernetesApi]
) -> None:
    body, expected, text = UNREADABLE[case]

    status, answer = await daemon.alert(body)

    assert status == expected
    assert text in json.dumps(answer).replace('\\"', '"')
    assert await shop[1].weights() == [75, 25]


async def test_an_invalid_alert_does_not_affect_a_valid_one(
    daemon: Daemon, shop: tuple[Cluster, CanarySetup, KubernetesApi]
) -> None:
    hook_status = {**builders.alert(NAMESPACE), "labels": None}

    status, answer = await daemon.alert(builders.webhook(hook_status, builders.alert(NAMESPACE)))

    assert status == 400
    assert [one["reason"] for one in answer["alerts"]] == ["malformed", "alert-fires"]
    assert await shop[1].weights() == [100, 0]


@pytest.mark.parametrize(
    "authorization",
    ["", "Bearer", "Bearer wrong", "Basic Zm9vOmJhcg==", "Basic %%%", "Digest x", f"bearer {TOKEN}x"],
)
async def test_requests_without_valid_credentials_are_rejected(daemon: Daemon, authorization: str) -> None:
    for path in ("/webhooks/alertmanager", "/webhooks/flagger/rollback", "/api/v1/canaries"):
        method = "GET" if path.startswith("/api") else "POST"
        async with daemon.http.request(
            method, path, headers={"Authorization": authorization}, data=b"" if method == "GET" else b"{"
        ) as response:
            assert response.status == 401
            assert TOKEN not in await response.text()


async def test_two_tokens_are_valid_at_the_same_time_and_changed_files_are_read_again(
    shop: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path
) -> None:
    old, new = tmp_path / "old", tmp_path / "new"
    old.write_text("old-token")
    new.write_text("new-token\n")
    web: Any = {"alertmanager": {"bearer_token_files": [old, new], "password_files": [new], "username": "am"}}

    async with running(shop[0], tmp_path, web=web) as started:

        async def status(authorization: str) -> int:
            return (await started.alert(builders.webhook(), Authorization=authorization))[0]

        assert [await status("Bearer old-token"), await status("Bearer new-token")] == [200, 200]
        assert await status(aiohttp.encode_basic_auth("am", "new-token")) == 200
        assert await status(aiohttp.encode_basic_auth("am", "old-token")) == 401
        old.write_text("newest-token")
        assert [await status("Bearer old-token"), await status("Bearer newest-token")] == [401, 200]


async def test_the_gates_of_an_unknown_canary_are_closed(daemon: Daemon) -> None:
    unknown = builders.hook("empty", "nobody")
    send_alerts = {
        kind: (await daemon.hook(kind, unknown))[0] for kind in ("rollback", "confirm-traffic-increase", "event")
    }

    assert send_alerts == {"rollback": 403, "confirm-traffic-increase": 403, "event": 200}


async def test_unknown_paths_and_other_methods_are_errors(daemon: Daemon) -> None:
    assert (await daemon.get("/webhooks/alertmanager"))[0] == 405
    assert (await daemon.get("/nothing-here"))[0] == 404


async def test_webhooks_get_status_503_until_the_informers_are_synced(
    shop: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path
) -> None:
    cluster, setup, api = shop
    api.faults.fail(503, verb="list", resource="canaries", times=None)
    async with running(cluster, tmp_path, wait=False) as daemon:
        assert (await daemon.get("/healthz"))[0] == 200
        status, text = await daemon.get("/readyz")
        assert (status, "Canary" in text or "not listed yet" in text) == (503, True)
        status, answer = await daemon.alert(builders.webhook(builders.alert(NAMESPACE)))
        assert (status, answer["alerts"][0]["retry"]) == (503, True)
        api.faults.clear()

        async def is_accepted() -> bool:
            return (await daemon.alert(builders.webhook(builders.alert(NAMESPACE))))[0] == 200

        await eventually(is_accepted)
        assert await setup.weights() == [100, 0]


async def test_without_the_definition_of_rollbacks_the_daemon_is_not_ready_but_sets_the_weight_to_zero(
    tmp_path: Path,
) -> None:
    async with KubernetesApi([CRDS[0]], [NAMESPACE]) as api, aiohttp.ClientSession(api.url) as http:
        setup = CanarySetup(http, NAMESPACE)
        await setup.add_canary(weight=25)
        cluster = Cluster(api.kubeconfig(tmp_path / "kubeconfig"), api.url, api)
        async with running(cluster, tmp_path, wait=False) as daemon:

            async def is_reported() -> bool:
                status, text = await daemon.get("/readyz")
                return status == 503 and "install the chart's crds" in text

            await eventually(is_reported)
            status, _ = await daemon.alert(builders.webhook(builders.alert(NAMESPACE)))

            assert status == 503
            assert await setup.weights() == [100, 0]
            metrics = (await daemon.get("/metrics"))[1]
            assert 'pullback_steps_total{outcome="NotFound",step="CreateRollback"}' in metrics


async def test_a_rollback_without_a_record_is_503_and_the_retry_creates_one_record(
    daemon: Daemon, shop: tuple[Cluster, CanarySetup, KubernetesApi]
) -> None:
    _, setup, api = shop
    api.faults.fail(500, verb="create", resource="rollbacks", times=None)
    alert = builders.webhook(builders.alert(NAMESPACE))

    assert (await daemon.alert(alert))[0] == 503
    assert await setup.weights() == [100, 0]
    assert await setup.records() == []
    api.faults.clear()

    async def is_accepted() -> bool:
        return (await daemon.alert(alert))[0] == 200

    await eventually(is_accepted)
    await setup.record("Proved")


async def test_a_dry_run_writes_only_its_record(
    shop: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path
) -> None:
    cluster, setup, _ = shop
    alert = builders.webhook(builders.alert(NAMESPACE))
    async with running(cluster, tmp_path, rollback={"dry_run": True}) as daemon:
        assert (await daemon.alert(alert))[0] == 200
        record = await setup.record("DryRun")
        assert "25% -> 0%" in record["status"]["message"]
        _, answer = await daemon.alert(alert)
        assert answer["alerts"][0]["reason"] == "already-handled"
        assert (await daemon.hook("rollback", builders.hook(NAMESPACE)))[0] == 403
        assert await setup.weights() == [75, 25]
    async with running(cluster, tmp_path) as daemon:
        assert (await daemon.alert(alert))[0] == 200  # without dry run, the same alert causes a rollback
        assert await setup.weights() == [100, 0]


async def test_many_copies_of_an_alert_cause_one_rollback(
    daemon: Daemon, shop: tuple[Cluster, CanarySetup, KubernetesApi]
) -> None:
    alert = builders.webhook(*[builders.alert(NAMESPACE)] * 5)

    send_alerts = await asyncio.gather(*(daemon.alert(alert) for _ in range(40)))

    assert {status for status, _ in send_alerts} == {200}
    reasons = [one["reason"] for _, answer in send_alerts for one in answer["alerts"]]
    assert reasons.count("alert-fires") == 1
    assert reasons.count("already-rolling-back") == 199
    assert len(shop[2].requests.matching(verb="create", resource="rollbacks")) == 1
    assert len(shop[2].requests.matching(verb="patch", resource="virtualservices")) == 1


async def test_webhooks_are_processed_while_kubernetes_removes_the_replica_from_its_services(
    shop: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path
) -> None:
    async with running(shop[0], tmp_path, lifecycle={"shutdown_delay": 3}) as daemon:
        daemon.lifecycle.stop()
        await eventually(lambda: is_not_ready(daemon))

        assert (await daemon.get("/healthz"))[0] == 200
        body = builders.webhook(builders.alert(NAMESPACE))
        async with daemon.http.post("/webhooks/alertmanager", json=body) as response:
            # Else Alertmanager would send the next webhook to this replica too.
            assert (response.status, response.headers["Connection"]) == (200, "close")
        await shop[1].wait_for_zero()


async def is_not_ready(daemon: Daemon) -> bool:
    return (await daemon.get("/readyz"))[0] == 503


async def test_webhooks_get_status_503_while_the_last_passes_run(
    shop: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path
) -> None:
    shop[2].faults.hang(verb="patch", resource="virtualservices")
    alert = builders.webhook(builders.alert(NAMESPACE))
    async with running(shop[0], tmp_path, lifecycle={"drain_timeout": 3}) as daemon, asyncio.TaskGroup() as group:
        group.create_task(daemon.alert(alert))
        await eventually(lambda: is_patched(shop[2]))
        daemon.lifecycle.stop()
        await eventually(lambda: is_not_ready(daemon))

        assert (await daemon.alert(alert))[0] == 503


async def is_patched(api: KubernetesApi) -> bool:
    return bool(api.requests.matching(verb="patch", resource="virtualservices"))


# -- responses that need no action

LONG_AGO = "2020-01-01T00:00:00Z"


def base_url(daemon: Daemon) -> yarl.URL:
    """Return the address, for clients without credentials."""
    url = daemon.http._base_url
    assert url is not None
    return url


def decisions(answer: builders.Json) -> list[tuple[str, str]]:
    return [(one["verdict"], one["reason"]) for one in answer["alerts"]]


def without(alert: builders.Json, *labels: str) -> builders.Json:
    """Return the alert without these labels."""
    return {**alert, "labels": {key: value for key, value in alert["labels"].items() if key not in labels}}


async def send_alerts(daemon: Daemon, *alerts: Any) -> tuple[int, list[tuple[str, str]]]:
    status, answer = await daemon.alert(builders.webhook(*alerts))
    return status, decisions(answer)


async def test_an_alert_that_causes_no_rollback_gets_status_200_and_a_reason(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    shop = setup.namespace
    await setup.add_canary(weight=10)
    await setup.add_canary("cart", weight=10)
    await setup.add_canary("idle", weight=0, phase="Succeeded")
    matching = builders.alert(shop)
    without_canary = without(matching, "canary")
    alerts = {
        "the wrong canary": builders.alert(shop, "nobody"),
        "the right name in the wrong namespace": builders.alert("elsewhere"),
        "the previous revision": builders.alert(shop, starts_at=LONG_AGO),
        "another version": builders.alert(shop, version="v1"),
        "no namespace": without(matching, "namespace"),
        "no namespace, and a workload only": {**without(without_canary, "namespace"), "labels": {
            "alertname": "A", "severity": "critical", "deployment": "podinfo"}},
        "two canaries that match": {**without_canary, "labels": {**without_canary["labels"], "version": "v2"}},
        "two canaries by two labels": {**without_canary, "labels": {**without_canary["labels"], "app": "cart",
                                                              "service": "podinfo"}},
        "the stable side": {**without_canary, "labels": {**without_canary["labels"], "deployment": "podinfo-primary"}},
        "an unknown workload": {**without_canary, "labels": {**without_canary["labels"], "deployment": "nobody"}},
        "nothing at all": without_canary,
        "a canary that is promoted already": builders.alert(shop, "idle"),
        "the end of the alert from the previous revision": builders.alert(shop, status="resolved"),
        "a resolved pause alert that holds nothing": builders.alert(
            shop, status="resolved", severity="warning", fingerprint="0000000000000001"),
        "no rule": builders.alert(shop, severity="info"),
        "a rule that says ignore": builders.alert(shop, severity="critical", team="lab"),
        "the watchdog": builders.alert(shop, alertname="Watchdog"),
    }  # fmt: skip
    expected = {
        "the wrong canary": "unmatched",
        "the right name in the wrong namespace": "unmatched",
        "the previous revision": "alert-older-than-revision",
        "another version": "names-another-version",
        "no namespace": "unmatched",
        "no namespace, and a workload only": "unmatched",
        "two canaries that match": "ambiguous",
        "two canaries by two labels": "ambiguous",
        "the stable side": "names-stable",
        "an unknown workload": "unmatched",
        "nothing at all": "ambiguous",
        "a canary that is promoted already": "no-active-canary",
        "the end of the alert from the previous revision": "alert-resolved",
        "a resolved pause alert that holds nothing": "nothing-to-resume",
        "no rule": "no-rule-matches",
        "a rule that says ignore": "policy-ignores",
        "the watchdog": "watchdog",
    }
    rules = [
        {"match": ['team="lab"'], "action": "ignore"},
        {"match": ['severity="critical"'], "action": "rollback"},
        {"match": ['severity="warning"'], "action": "pause"},
    ]
    async with running(cluster, tmp_path, policy={"rules": rules}) as daemon:
        actual = {case: await send_alerts(daemon, alert) for case, alert in alerts.items()}
        # Alertmanager never sends the start and the end of an alert in the same webhook.
        ended = "the end of the alert from the previous revision"
        group_result = await send_alerts(daemon, *(alert for case, alert in alerts.items() if case != ended))

        # An alert that started before the revision causes no rollback. It closes the gate for increases until it ends.
        verdicts = {"alert-older-than-revision": "PAUSE", "alert-resolved": "RESUME"}
        all_decisions = {case: (verdicts.get(reason, "IGNORE"), reason) for case, reason in expected.items()}
        assert {case: (200, [one]) for case, one in all_decisions.items()} == actual
        assert group_result == (200, [one for case, one in all_decisions.items() if case != ended])
        assert await setup.weights() == [90, 10]
        assert await setup.weights("cart") == [90, 10]
        assert await setup.records() == []


async def test_the_response_names_the_matching_canaries_or_the_missing_label(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    shop = setup.namespace
    await setup.add_canary(weight=10)
    await setup.add_canary("cart", weight=10)
    without_canary = without(builders.alert(shop), "canary")
    async with running(cluster, tmp_path) as daemon:
        alerts = builders.webhook(
            {**without_canary, "labels": {**without_canary["labels"], "version": "v2"}},
            without(builders.alert(shop), "namespace"),
        )
        _, answer = await daemon.alert(alerts)

    with_two_canaries, without_namespace = answer["alerts"]
    assert (with_two_canaries["canary"], without_namespace["canary"]) == (None, None)
    assert f"{shop}/cart, {shop}/podinfo" in with_two_canaries["detail"]
    assert "no namespace: expected one of namespace, destination_workload_namespace" in without_namespace["detail"]


async def test_an_alert_for_another_canary_does_not_change_the_weight(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=10)
    await setup.add_canary("cart", weight=20)
    async with running(cluster, tmp_path) as daemon:
        assert await send_alerts(daemon, builders.alert(setup.namespace, "cart")) == (
            200,
            [("ROLL_BACK", "alert-fires")],
        )
        await setup.record("Proved")

        assert await setup.weights("cart") == [100, 0]
        assert await setup.weights() == [90, 10]


async def test_an_alert_that_pauses_closes_the_gate_until_it_is_resolved_and_a_late_copy_is_ignored(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=10)
    firing = builders.alert(setup.namespace, severity="warning")
    resolved = {**firing, "status": "resolved", "endsAt": "2026-11-23T09:00:00Z"}
    hook = builders.hook(setup.namespace)
    async with running(cluster, tmp_path) as daemon:
        assert await send_alerts(daemon, firing) == (200, [("PAUSE", "alert-pauses")])
        closed, line = await daemon.hook("confirm-traffic-increase", hook)
        assert (closed, "waiting for alerts to end: CanaryHighErrorRate" in line) == (403, True)

        assert await send_alerts(daemon, resolved) == (200, [("RESUME", "alert-resolved")])
        assert await send_alerts(daemon, firing) == (200, [("IGNORE", "firing-after-resolved")])
        assert (await daemon.hook("confirm-traffic-increase", hook))[0] == 200
        assert await setup.weights() == [90, 10]


async def test_an_alert_during_a_promotion_escalates_and_changes_no_weights(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=100, phase="Promoting")
    async with running(cluster, tmp_path) as daemon:
        assert await send_alerts(daemon, builders.alert(setup.namespace)) == (
            200,
            [("ESCALATE", "promotion-in-progress")],
        )
        record = await setup.record("Escalated")

        assert await setup.weights() == [0, 100]
        assert "no traffic is moved" in record["status"]["message"]


async def test_the_largest_accepted_alert_is_stored_in_the_record(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=10)
    alert = builders.alert(setup.namespace)
    alert["labels"] |= {f"label_{number}": "ü" * 500 for number in range(200)}
    alert["annotations"] |= {f"note_{number}": "x" * 3000 for number in range(100)}
    alert["labels"]["alertname"] = "A" * 3000
    async with running(cluster, tmp_path) as daemon:
        assert await send_alerts(daemon, alert) == (200, [("ROLL_BACK", "alert-fires")])
        await setup.record("Proved")


async def test_a_body_that_is_too_large_gets_status_413_with_and_without_a_content_length(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async def chunks() -> AsyncIterator[bytes]:
        for _ in range(32):
            yield b" " * 65536

    large = b" " * (2 * 1024 * 1024)
    async with running(cluster, tmp_path) as daemon:
        for path, authorization, max_bytes in (
            ("/webhooks/alertmanager", f"Bearer {TOKEN}", 1024 * 1024),
            ("/webhooks/flagger/rollback", webhook_credentials("shop"), 64 * 1024),
        ):
            for body, size in ((io.BytesIO(large), len(large)), (chunks(), max_bytes + 1)):
                async with daemon.http.post(path, data=body, headers={"Authorization": authorization}) as response:
                    assert (response.status, await response.json()) == (413, {
                        "error": f"the body has {size} bytes or more, at most {max_bytes} are accepted"
                    })  # fmt: skip
        assert (await daemon.alert(builders.webhook()))[0] == 200


def basic(username: str, password: str) -> str:
    return "Basic " + base64.b64encode(f"{username}:{password}".encode()).decode()


async def test_only_valid_credentials_are_accepted_and_credentials_are_not_logged(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    await setup.add_canary(weight=10)
    (tmp_path / "password").write_text("open sesame\n")
    credentials = {"bearer_token_files": [str(tmp_path / "token")], "password_files": [str(tmp_path / "password")]}
    body = builders.webhook(builders.alert(setup.namespace, "nobody"))
    expected_statuses = {
        "": 401,
        "Bearer wrong-token": 401,
        "Bearer ": 401,
        f"Bearer {TOKEN}x": 401,
        f"Digest {TOKEN}": 401,
        TOKEN: 401,
        "Basic !!!": 401,
        basic("pullback", "wrong-password"): 401,
        basic("somebody", "open sesame"): 401,
        basic("pullback", TOKEN): 401,
        "Bearer open sesame": 401,
        f"Bearer {TOKEN}": 200,
        f"bearer  {TOKEN}": 200,
        basic("pullback", "open sesame"): 200,
    }
    results = {}
    logged = {"level": "debug", "format": "json"}
    web = {"alertmanager": credentials}
    async with (
        running(cluster, tmp_path, web=web, log=logged) as daemon,
        aiohttp.ClientSession(base_url(daemon)) as http,
    ):
        for authorization in expected_statuses:
            headers = {"Authorization": authorization} if authorization else {}
            async with http.post("/webhooks/alertmanager", json=body, headers=headers) as response:
                results[authorization] = response.status
                assert response.status != 401 or "WWW-Authenticate" in response.headers
        async with http.post("/webhooks/flagger/rollback", data=b"{") as response:
            hook_status = response.status
        statuses_by_path = {}
        for path in ("/healthz", "/readyz", "/metrics", "/api/v1/canaries", "/api/v1/rollbacks"):
            async with http.get(path) as response:
                statuses_by_path[path] = response.status

    assert expected_statuses == results
    assert hook_status == 401
    assert statuses_by_path == {"/healthz": 200, "/readyz": 200, "/metrics": 200, "/api/v1/canaries": 401,
                       "/api/v1/rollbacks": 401}  # fmt: skip
    text = "".join(capfd.readouterr())
    assert "request.rejected" in text
    for secret in (TOKEN, "open sesame", "wrong-password", "wrong-token", basic("pullback", "open sesame")[6:]):
        assert secret not in text


async def test_a_token_can_be_replaced_while_the_daemon_runs(cluster: Cluster, tmp_path: Path) -> None:
    for name in ("old", "new"):
        (tmp_path / name).write_text(f"token-{name}\n")
    credentials = {"bearer_token_files": [str(tmp_path / "old"), str(tmp_path / "new")]}

    async with running(cluster, tmp_path, web={"alertmanager": credentials}) as daemon:

        async def accepted() -> list[str]:
            tokens = ("token-old", "token-new", "token-newer")
            return [token for token in tokens
                    if (await daemon.alert(builders.webhook(), Authorization=f"Bearer {token}"))[0] == 200]  # fmt: skip

        assert await accepted() == ["token-old", "token-new"]

        (tmp_path / "next").write_text("token-newer\n")
        (tmp_path / "next").replace(tmp_path / "old")  # the kubelet replaces the file, and does not rewrite it
        assert await accepted() == ["token-new", "token-newer"]

        (tmp_path / "old").unlink()  # the file is empty for a short time, and the last valid token is still accepted
        assert await accepted() == ["token-new", "token-newer"]


async def test_unknown_paths_and_methods_get_status_404_and_405(cluster: Cluster, tmp_path: Path) -> None:
    requests = {
        ("GET", "/webhooks/alertmanager"): 405,
        ("PUT", "/webhooks/alertmanager"): 405,
        ("GET", "/webhooks/flagger/rollback"): 405,
        ("POST", "/healthz"): 405,
        ("DELETE", "/api/v1/rollbacks"): 405,
        ("POST", "/webhooks"): 404,
        ("POST", "/webhooks/alertmanager/"): 404,
        ("POST", "/webhooks/flagger/unknown"): 404,
        ("GET", "/webhooks/flagger/%2e%2e/healthz"): 404,
        ("PROPFIND", "/webhooks/alertmanager"): 405,
        ("OPTIONS", "/nowhere"): 404,
        ("HEAD", "/healthz"): 200,
    }
    results = {}
    async with running(cluster, tmp_path) as daemon:
        for method, path in requests:
            async with daemon.http.request(method, path) as response:
                results[method, path] = response.status
        _, metrics = await daemon.get("/metrics")
    assert requests == results
    assert 'route="other"' in metrics
    assert "PROPFIND" not in metrics
    assert "unknown" not in metrics


async def test_a_slow_body_gets_status_408_after_the_timeout(cluster: Cluster, tmp_path: Path) -> None:
    async with running(cluster, tmp_path, web={"body_timeout": 0.2}) as daemon:
        known = {"/webhooks/alertmanager": f"Bearer {TOKEN}", "/webhooks/flagger/rollback": webhook_credentials("shop")}
        for path, authorization in known.items():
            async with RawConnection(daemon) as (reader, writer):
                writer.write(
                    f"POST {path} HTTP/1.1\r\nHost: x\r\nAuthorization: {authorization}\r\n"
                    'Content-Length: 100\r\n\r\n{"version":'.encode()
                )
                line = await asyncio.wait_for(reader.readline(), 60)
                assert (path, line) == (path, b"HTTP/1.1 408 Request Timeout\r\n")


async def test_an_unfinished_request_does_not_prevent_the_stop_of_the_daemon(cluster: Cluster, tmp_path: Path) -> None:
    shutdown_reports: list[str] = []
    async with running(cluster, tmp_path) as daemon:
        connection = RawConnection(daemon)
        _, writer = await connection.__aenter__()
        writer.write(
            f"POST /webhooks/alertmanager HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {TOKEN}\r\n"
            'Content-Length: 100\r\n\r\n{"version":'.encode()
        )
        await writer.drain()
        await daemon.get("/healthz")  # until the daemon has received the first request
        daemon.lifecycle._report = lambda name, event: shutdown_reports.append(f"{name}: {event}")
    await connection.__aexit__()

    assert shutdown_reports == []


async def test_connections_above_the_limit_do_not_affect_existing_ones(cluster: Cluster, tmp_path: Path) -> None:
    async with running(cluster, tmp_path, web={"connections": 10, "keep_alive": 0.5}) as daemon:
        assert (await daemon.get("/healthz"))[0] == 200
        async with aiohttp.ClientSession(base_url(daemon)) as client:
            async with client.get("/healthz") as response:
                assert response.status == 200
            silent = [await asyncio.open_connection("127.0.0.1", base_url(daemon).port) for _ in range(30)]
            try:
                async with client.get("/healthz") as response:  # an existing connection continues
                    assert response.status == 200
                ends = await asyncio.gather(*(asyncio.wait_for(reader.read(), 5) for reader, _ in silent))
                assert {b""} == set(ends), (
                    "all idle connections are closed, immediately above the limit or after their timeout"
                )
                assert (await daemon.alert(builders.webhook()))[0] == 200
            finally:
                for _, writer in silent:
                    writer.close()
                    await writer.wait_closed()


async def test_connections_of_flagger_are_closed_and_those_of_alertmanager_are_kept(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=10)
    hook, known = builders.hook(setup.namespace), webhook_credentials(setup.namespace)
    requests: list[tuple[str, Any, str]] = [
        ("/webhooks/flagger/rollback", hook, known),
        ("/webhooks/flagger/event", hook, known),
        ("/webhooks/flagger/rollback", hook, "Bearer wrong"),
        ("/webhooks/flagger/rollback", {}, known),
        ("/webhooks/alertmanager", builders.webhook(), f"Bearer {TOKEN}"),
    ]
    results = []
    async with running(cluster, tmp_path) as daemon:
        for path, body, authorization in requests:
            async with daemon.http.post(path, json=body, headers={"Authorization": authorization}) as response:
                results.append((response.status, response.headers.get("Connection")))
    assert results == [(403, "close"), (200, "close"), (401, "close"), (400, "close"), (200, None)]


class RawConnection:
    """Open a raw connection: ``async with RawConnection(daemon) as (reader, writer)``."""

    def __init__(self, daemon: Daemon) -> None:
        self._daemon = daemon
        self._writer: asyncio.StreamWriter | None = None

    async def __aenter__(self) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        reader, self._writer = await asyncio.open_connection("127.0.0.1", base_url(self._daemon).port)
        return reader, self._writer

    async def __aexit__(self, *_: object) -> None:
        assert self._writer is not None
        self._writer.close()
        with contextlib.suppress(ConnectionError):
            await self._writer.wait_closed()


async def test_a_replica_is_not_ready_while_it_waits_for_the_list_of_an_optional_kind(shop, tmp_path):
    hanging = shop[2].faults.hang(verb="list", resource="services", times=None)
    async with running(shop[0], tmp_path, wait=False) as daemon:

        async def names_the_list():
            status, text = await daemon.get("/readyz")
            assert status == 503
            return "Service:" in text.split()

        await eventually(names_the_list)
        shop[2].faults.remove(hanging)
        shop[2].faults.release()
        await eventually(lambda: is_accepted(daemon, builders.alert(NAMESPACE)))


async def test_until_the_informers_are_synced_no_alert_is_evaluated(
    shop: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path
) -> None:
    hanging = shop[2].faults.hang(verb="list", resource="canaries", times=None)
    async with running(shop[0], tmp_path, wait=False) as daemon:
        firing = builders.alert(NAMESPACE)
        results = await daemon.alert(builders.webhook(firing))
        watchdog = await send_alerts(daemon, builders.alert(NAMESPACE, alertname="Watchdog"))
        ready = await daemon.get("/readyz")
        gate = await daemon.hook("confirm-traffic-increase", builders.hook(NAMESPACE))

        assert (results[0], decisions(results[1])) == (503, [("IGNORE", "state-unknown")])
        assert results[1]["alerts"][0]["retry"] is True
        assert watchdog == (200, [("IGNORE", "watchdog")])
        assert (ready[0], gate[0]) == (503, 403)
        assert await shop[1].weights() == [75, 25]

        shop[2].faults.remove(hanging)
        shop[2].faults.release()
        await eventually(lambda: is_accepted(daemon, firing))
        await shop[1].wait_for_zero()
        assert len(await shop[1].records()) == 1


async def is_accepted(daemon: Daemon, alert: builders.Json) -> bool:
    """Send the webhook as Alertmanager does, which repeats it only after a status 5xx."""
    status, _ = await daemon.alert(builders.webhook(alert))
    assert status in {200, 503}
    return status == 200


async def test_an_alert_gets_status_200_when_its_record_is_stored_although_the_route_cannot_be_written(
    shop: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path
) -> None:
    fault_hits = shop[2].faults.fail(500, verb="patch", resource="virtualservices", times=4)
    async with running(shop[0], tmp_path) as daemon:
        assert await send_alerts(daemon, builders.alert(NAMESPACE)) == (200, [("ROLL_BACK", "alert-fires")])
        record = await shop[1].record("Proved")

    assert fault_hits.hits == 4
    assert await shop[1].weights() == [100, 0]
    assert record["status"]["weights"][0]["before"] == 25


FAULTS: dict[str, dict[str, Any]] = {
    "409": {"action": "status", "code": 409},
    "422 of a failed test": {"action": "status", "code": 422, "message":
                             "the server rejected our request due to an error in our request"},
    "422 of an admission": {"action": "status", "code": 422, "message": "VirtualService is invalid: for now"},
    "429 with Retry-After": {"action": "status", "code": 429, "retry_after": 0.3},
    "a lost answer": {"action": "lose"},
    "a reset": {"action": "reset"},
    "a slow answer": {"action": "slow", "seconds": 0.7},
    "no answer": {"action": "hang"},
}  # fmt: skip


@pytest.mark.parametrize("fault", FAULTS)
async def test_the_canary_is_set_to_zero_after_any_temporary_error_of_the_route_write(
    fault: str, shop: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path
) -> None:
    fault_hits = shop[2].faults.add(Fault(verb="patch", resource="virtualservices", times=2, **FAULTS[fault]))
    accepted_reasons = {"alert-fires"}
    async with running(shop[0], tmp_path, kubernetes={"timeout": 0.4}) as daemon:

        async def is_accepted() -> bool:
            # On a slow machine, the record can also take longer than the timeout. Alertmanager repeats after a 503.
            status, ((_, reason),) = await send_alerts(daemon, builders.alert(NAMESPACE))
            if status == 503:
                accepted_reasons.add("already-rolling-back")
                return False
            assert (status, reason in accepted_reasons) == (200, True), reason
            return True

        await eventually(is_accepted)
        await shop[1].record("Proved")

    assert fault_hits.hits >= 1
    assert await shop[1].weights() == [100, 0]


async def test_a_permanently_rejected_route_write_escalates_with_a_manual_command(
    shop: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    shop[2].faults.fail(403, "denied by policy", verb="patch", resource="virtualservices", times=None)
    async with running(shop[0], tmp_path) as daemon:
        assert await send_alerts(daemon, builders.alert(NAMESPACE)) == (200, [("ROLL_BACK", "alert-fires")])
        record = await shop[1].record("Escalated")
        shop[2].faults.clear()
        await shop[1].record("Proved")

    assert "denied by policy" in record["status"]["message"]
    assert "kubectl patch virtualservices.networking.istio.io podinfo -n shop" in capfd.readouterr().err


async def test_a_running_write_is_completed_before_the_daemon_stops(
    shop: tuple[Cluster, CanarySetup, KubernetesApi], tmp_path: Path
) -> None:
    shop[2].faults.slow(0.4, verb="patch", resource="virtualservices", times=1)
    shop[2].faults.slow(0.4, verb="create", resource="rollbacks", times=1)
    async with running(shop[0], tmp_path) as daemon:
        requests = asyncio.create_task(daemon.alert(builders.webhook(builders.alert(NAMESPACE))))
        await eventually(lambda: is_writing(shop))
        daemon.lifecycle.stop()
        status, answer = await requests
        assert (status, decisions(answer)) == (200, [("ROLL_BACK", "alert-fires")])
    assert (await shop[1].weights(), len(await shop[1].records())) == ([100, 0], 1)


async def is_writing(shop: tuple[Cluster, CanarySetup, KubernetesApi]) -> bool:
    return bool(shop[2].requests.matching(verb="create", resource="rollbacks"))


async def test_an_alert_for_a_deleted_canary_is_unmatched(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path) as daemon:
        await setup.delete(CANARIES, "podinfo")

        async def unmatched() -> bool:
            _, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace, status="resolved")))
            return decisions(answer) == [("IGNORE", "unmatched")]

        await eventually(unmatched)


async def test_if_the_routes_cannot_be_written_the_response_names_the_next_reconcile_of_flagger(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.create(DEPLOYMENTS, builders.deployment(setup.namespace))
    await setup.create(CANARIES, builders.canary(setup.namespace, provider="invented:v1"))
    await setup.set_status()
    message = "Pullback cannot write routes of invented:v1, so Flagger rolls it back at its next reconcile (every 10s)"
    async with running(cluster, tmp_path) as daemon:
        _, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
        assert answer["alerts"][0]["detail"] == f"CanaryHighErrorRate fires; {message}"
        assert (await setup.record())["spec"]["reason"] == f"alert-fires: CanaryHighErrorRate; {message}"
        status, body = await daemon.hook("rollback", builders.hook(setup.namespace))
        assert status == 200
        assert message in body
        # Flagger fails the canary and ends its pods. This is the only proof.
        no_pods = {"observedGeneration": 1, "replicas": 0, "readyReplicas": 0}
        await setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"replicas": 0}})
        await setup.merge(DEPLOYMENTS, "podinfo/status", {"status": no_pods})
        await setup.set_status(phase="Failed", weight=0)
        record = await setup.record("Completed")
        assert any("the canary has no pods" in one for one in record["status"]["proof"])
