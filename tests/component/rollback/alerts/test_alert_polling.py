"""The daemon polls Alertmanager, and handles alerts whose webhooks were lost."""

import asyncio
import datetime
import re
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest

from daemon.model.annotations import read as read_annotations
from daemon.monitoring.alertmanager.alerts import MAX_ALERTS
from daemon.rollback import pending_alerts
from daemon.rollback.alerts import poller
from tests.support.builders import objects as builders
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CANARIES, CanarySetup
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.servers.alert_list import Alertmanager, listed, serving


@pytest.fixture
async def alertmanager() -> AsyncIterator[Alertmanager]:
    async with serving() as alertmanager:
        yield alertmanager


async def test_an_alert_whose_webhook_was_lost_causes_one_rollback(
    cluster: Cluster, setup: CanarySetup, alertmanager: Alertmanager, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    alertmanager.firing = [listed(builders.alert(setup.namespace))]
    async with running(
        cluster, tmp_path, alert_polling={"alertmanager_urls": [alertmanager.url], "interval": 1}
    ) as daemon:
        record = await setup.record("Proved")
        assert await setup.weights() == [100, 0]
        assert record["spec"]["alert"]["fingerprint"] == alertmanager.firing[0]["fingerprint"]
        query_count = len(alertmanager.queries)
        await eventually(lambda: _has_more_queries(alertmanager, query_count + 1))
        # The webhook arrives later.
        status, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
        assert status == 200
        assert answer["alerts"][0]["reason"] == "already-rolling-back"
        _, metrics = await daemon.get("/metrics")
        assert 'pullback_decisions_total{reason="alert-fires",source="poll",verdict="ROLL_BACK"} 1.0' in metrics
    assert len(await setup.records()) == 1
    assert alertmanager.queries[0] == {
        "active": "true", "silenced": "true", "inhibited": "true", "unprocessed": "false",
    }  # fmt: skip


async def _has_more_queries(alertmanager: Alertmanager, count: int) -> bool:
    return len(alertmanager.queries) > count


async def test_a_webhook_with_truncated_alerts_triggers_a_poll_immediately(
    cluster: Cluster, setup: CanarySetup, alertmanager: Alertmanager, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    async with running(
        cluster, tmp_path, alert_polling={"alertmanager_urls": [alertmanager.url], "interval": 600}
    ) as daemon:
        await eventually(lambda: _has_more_queries(alertmanager, 0))
        alertmanager.firing = [listed(builders.alert(setup.namespace))]
        body = builders.webhook(builders.alert(setup.namespace, canary="no-such-canary"))
        await daemon.alert(body | {"truncatedAlerts": 1})
        await setup.record("Proved")


async def test_one_reachable_alertmanager_is_enough_and_a_repeated_alert_counts_once(
    cluster: Cluster, setup: CanarySetup, alertmanager: Alertmanager, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    async with serving() as second, serving() as broken:
        alertmanager.firing = second.firing = [listed(builders.alert(setup.namespace))]
        broken.status = 500
        secret = tmp_path / "password"
        secret.write_text("hush\n", encoding="utf-8")
        polling = {
            "alertmanager_urls": [broken.url, alertmanager.url, second.url, "http://127.0.0.1:1"],
            "interval": 600,
            "receiver": "pullback",
            "password_file": str(secret),
            "username": "bot",
        }
        async with running(cluster, tmp_path, alert_polling=polling) as daemon:
            await setup.record("Proved")
            _, metrics = await daemon.get("/metrics")
    assert 'pullback_decisions_total{reason="alert-fires",source="poll",verdict="ROLL_BACK"} 1.0' in metrics
    assert second.queries[0]["receiver"] == "pullback"
    assert second.authorization[0] == "Basic Ym90Omh1c2g="


@pytest.mark.parametrize(
    ("status", "body"),
    [(500, None), (401, {"error": "no"}), (200, {"not": "a list"}), (200, "text")],
)
async def test_an_unusable_response_changes_nothing_and_is_counted(
    cluster: Cluster, setup: CanarySetup, alertmanager: Alertmanager, tmp_path: Path, status: int, body: Any
) -> None:
    await setup.add_canary(weight=25)
    alertmanager.status, alertmanager.body = status, body
    async with running(
        cluster, tmp_path, alert_polling={"alertmanager_urls": [alertmanager.url], "interval": 600}
    ) as daemon:

        async def is_counted() -> bool:
            _, metrics = await daemon.get("/metrics")
            return bool(re.search(r'pullback_alert_polls_total\{outcome="failed"\} [1-9]', metrics))  # it retries

        await eventually(is_counted)
        assert await setup.weights() == [75, 25]
        assert (await daemon.get("/readyz"))[0] == 200


SURROGATE = '[{"labels": {"alertname": "\\ud800", "severity": "critical"}, "startsAt": "2026-11-23T07:00:00Z"}]'


@pytest.mark.parametrize("raw", ["[" * 100_000, SURROGATE], ids=["deep", "surrogate"])
async def test_a_response_that_cannot_be_parsed_does_not_stop_the_polling(
    raw: str, cluster: Cluster, setup: CanarySetup, alertmanager: Alertmanager, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    alertmanager.raw = raw
    async with running(
        cluster, tmp_path, alert_polling={"alertmanager_urls": [alertmanager.url], "interval": 1}
    ) as daemon:
        await eventually(lambda: _has_more_queries(alertmanager, 1))
        assert daemon.lifecycle.problem() == ""
        alertmanager.raw = ""
        alertmanager.firing = [listed(builders.alert(setup.namespace))]
        await setup.record("Proved")


async def test_every_alert_of_a_very_long_response_is_evaluated(
    cluster: Cluster, setup: CanarySetup, alertmanager: Alertmanager, tmp_path: Path
) -> None:
    """The response has more alerts than a webhook can contain."""
    await setup.add_canary(weight=25)
    others = [listed(builders.alert("elsewhere", fingerprint=f"{number:016x}")) for number in range(MAX_ALERTS)]
    alertmanager.firing = [*others, listed(builders.alert(setup.namespace))]
    async with running(cluster, tmp_path, alert_polling={"alertmanager_urls": [alertmanager.url], "interval": 600}):
        await setup.record("Proved")


async def test_invalid_alerts_in_a_response_do_not_affect_valid_ones(
    cluster: Cluster, setup: CanarySetup, alertmanager: Alertmanager, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    good = listed(builders.alert(setup.namespace))
    alertmanager.body = [None, 7, {}, {"labels": {"a": 1}, "startsAt": "yesterday"}, good]
    async with running(cluster, tmp_path, alert_polling={"alertmanager_urls": [alertmanager.url], "interval": 600}):
        await setup.record("Proved")


async def test_a_missing_watchdog_alert_is_a_warning_until_it_arrives(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with running(cluster, tmp_path, policy={"watchdog_timeout": 2}) as daemon:

        async def has_warning() -> bool:
            status, text = await daemon.get("/readyz")
            assert status == 200
            return "warning: this replica has received no Watchdog alert" in text

        await eventually(has_warning)
        before = asyncio.get_running_loop().time()
        watchdog = builders.alert(setup.namespace, alertname="Watchdog", severity="none")
        await daemon.alert(builders.webhook(watchdog))
        assert "Watchdog" not in (await daemon.get("/readyz"))[1]
        _, metrics = await daemon.get("/metrics")
        age = next(line for line in metrics.splitlines() if line.startswith("pullback_watchdog_age_seconds "))
        assert float(age.split()[1]) <= asyncio.get_running_loop().time() - before


async def test_a_silence_ends_the_pause_of_a_warning_but_not_that_of_a_critical_alert(
    cluster, setup, alertmanager, tmp_path, monkeypatch
):
    monkeypatch.setattr(poller, "_STALE_AFTER_SECONDS", 0.0)
    monkeypatch.setattr(pending_alerts, "_SIGHTING_INTERVAL", datetime.timedelta(0))
    silenced = {"status": {"state": "suppressed", "silencedBy": ["maintenance"]}}
    warning = listed(builders.alert(setup.namespace, severity="warning", fingerprint="aaaa"))
    critical = listed(builders.alert(setup.namespace, fingerprint="bbbb")) | silenced

    async def read_pauses(*fingerprints):
        metadata = (await setup.get(CANARIES, "podinfo"))["metadata"]
        pauses = read_annotations(metadata.get("annotations", {}))["alert_pauses"]
        return pauses if tuple(pause.fingerprint for pause in pauses) == fingerprints else ()

    await setup.add_canary(weight=25)
    alertmanager.firing = [warning, critical]
    async with running(cluster, tmp_path, alert_polling={"alertmanager_urls": [alertmanager.url], "interval": 1}):
        _, first = await eventually(lambda: read_pauses("aaaa", "bbbb"))
        alertmanager.firing = [warning | silenced, critical]
        (later,) = await eventually(lambda: read_pauses("bbbb"))
    assert later.last_seen > first.last_seen
