"""The only webhook of Alertmanager is lost. The daemon finds the alert by polling, and sends each notice once."""

import asyncio
import datetime
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from aiohttp import web

from daemon.monitoring.alertmanager.alerts import AlertmanagerAlerts
from daemon.sandbox.programs.alertmanager import start_alertmanager
from daemon.sandbox.programs.packages import AlertingBinaries
from daemon.sandbox.programs.processes import Children
from tests.support.builders.objects import Json
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.replica_process import replica
from tests.support.cluster.rollback_steps import accept_failure, wait_for_completion
from tests.support.servers import notifier_servers
from tests.support.servers.external_services import ALERTMANAGER_CONFIG
from tests.support.servers.notice_setup import notice_servers
from tests.support.servers.notifier_servers import Recorder, Request

pytestmark = pytest.mark.e2e


class Forgetful(Recorder):
    """Responds with 200, and ignores the webhook. This simulates a proxy in front of a stopped daemon."""

    async def answer(self, request: Request) -> web.Response:
        return web.json_response({})


async def fire(session: aiohttp.ClientSession, url: str, namespace: str) -> None:
    """Send an alert to Alertmanager, as Prometheus does."""
    now = datetime.datetime.now(datetime.UTC).isoformat()
    alert: Json = {
        "labels": {"alertname": "CanaryHighErrorRate", "severity": "critical", "namespace": namespace,
                   "workload": "podinfo", "version": "v2"},
        "annotations": {"summary": "podinfo v2 fails", "value": "21%", "threshold": "5%"},
        "startsAt": now,
        "generatorURL": "http://prometheus.example/graph",
    }  # fmt: skip
    async with session.post(f"{url}/api/v2/alerts", json=[alert]) as response:
        assert response.status == 200, await response.text()


async def test_after_a_lost_webhook_there_is_one_rollback_with_one_notice(
    alerting_binaries: AlertingBinaries,
    children: Children,
    session: aiohttp.ClientSession,
    cluster: Cluster,
    setup: CanarySetup,
    tmp_path: Path,
) -> None:
    await setup.add_canary(weight=25)
    token = tmp_path / "am-token"
    token.write_text("t\n", encoding="utf-8")
    async with Forgetful() as forgetful, notice_servers(tmp_path) as servers:
        alertmanager = await start_alertmanager(
            children, session, alerting_binaries, folder=tmp_path, shipped_config=ALERTMANAGER_CONFIG,
            webhook_url=f"{forgetful.url}/webhooks/alertmanager", credentials_file=token,
        )  # fmt: skip
        await fire(session, alertmanager.url, setup.namespace)

        async def lost() -> bool:
            return bool(forgetful.requests)

        await eventually(lost)
        assert await setup.weights() == [75, 25], "Pullback has not received the alert"

        servers.slack.fail(notifier_servers.throttled("1"), notifier_servers.status(500), notifier_servers.HANG)
        servers.pager.fail(notifier_servers.LOST, notifier_servers.throttled("1"))
        pull: Any = {"alertmanager_urls": [alertmanager.url], "interval": 1, "receiver": "pullback"}
        async with replica(cluster, tmp_path, servers, alert_polling=pull):
            record = await setup.record("Proved")
            assert record["spec"]["alert"]["annotations"]["value"] == "21%"
            assert await setup.weights() == [100, 0]
            await asyncio.sleep(2.5)  # after two more polls with the same result
            await accept_failure(setup)
            await wait_for_completion(setup, within=30)

            async def carded() -> bool:
                return bool(servers.slack.cards) and "was rolled back" in servers.slack.cards[0]["text"]

            await eventually(carded, within=20)
        assert len(await setup.records()) == 1
        assert len(servers.slack.cards) == 1
        assert len({event["dedup_key"] for event in servers.pager.events}) == 1
        assert servers.webhook.repeated == []


async def test_polling_ignores_silenced_alerts(
    alerting_binaries: AlertingBinaries, children: Children, session: aiohttp.ClientSession, tmp_path: Path
) -> None:
    token = tmp_path / "am-token"
    token.write_text("t\n", encoding="utf-8")
    async with Forgetful() as forgetful:
        alertmanager = await start_alertmanager(
            children, session, alerting_binaries, folder=tmp_path, shipped_config=ALERTMANAGER_CONFIG,
            webhook_url=f"{forgetful.url}/webhooks/alertmanager", credentials_file=token,
        )  # fmt: skip
        await fire(session, alertmanager.url, "shop")
        asking = AlertmanagerAlerts(
            session, urls=[alertmanager.url], receiver="pullback",
            is_selected=lambda _: True,
            bearer_token_file=None, username="", password_file=None, timeout=5.0,ca_file=None, headers={},
        )  # fmt: skip

        async def found(count: int) -> bool:
            return len((await asking.read_firing_alerts()).alerts) == count

        await eventually(lambda: found(1))
        now = datetime.datetime.now(datetime.UTC)
        silence: Json = {
            "matchers": [{"name": "namespace", "value": "shop", "isRegex": False, "isEqual": True}],
            "startsAt": now.isoformat(), "endsAt": (now + datetime.timedelta(hours=1)).isoformat(),
            "createdBy": "a person", "comment": "known",
        }  # fmt: skip
        async with session.post(f"{alertmanager.url}/api/v2/silences", json=silence) as response:
            assert response.status == 200, await response.text()
        await eventually(lambda: found(0))
