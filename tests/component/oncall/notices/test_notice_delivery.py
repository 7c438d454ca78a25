"""Delivery of notices to channels that fail: retries, metrics, and no repeated messages."""

import asyncio
from pathlib import Path

from aiohttp import web

from tests.support.builders import objects as builders
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CanarySetup
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.rollback_steps import SHORT_INTERVALS, accept_failure, roll_back
from tests.support.servers import notifier_servers
from tests.support.servers.notice_setup import notice_servers


async def test_the_delay_between_attempts_increases(cluster: Cluster, setup: CanarySetup, tmp_path: Path) -> None:
    await setup.add_canary(weight=25)
    async with (
        notice_servers(tmp_path) as channels,
        running(cluster, tmp_path, notices=channels.notices, **SHORT_INTERVALS) as daemon,
    ):
        channels.pager.fail(*[notifier_servers.status(503)] * 100)
        started_at = asyncio.get_running_loop().time()
        await roll_back(daemon, setup)

        async def has_tried_four_times() -> bool:
            return len(channels.pager.requests) >= 4

        await eventually(has_tried_four_times)
        # The pauses are at least 0.5, 1 and 2 seconds. Each failure is written to the record, and this write must not
        # trigger another attempt.
        assert asyncio.get_running_loop().time() - started_at > 3


async def test_a_message_is_delivered_after_the_bot_is_invited_to_the_channel(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    async with (
        notice_servers(tmp_path) as channels,
        running(cluster, tmp_path, notices=channels.notices, **SHORT_INTERVALS) as daemon,
    ):
        channels.slack.channels.clear()
        await roll_back(daemon, setup)

        async def is_counted() -> bool:
            _, metrics = await daemon.get("/metrics")
            return 'pullback_notices_undelivered{channel="team"} 1.0' in metrics

        await eventually(is_counted)
        channels.slack.channels["C0DEPLOYS"] = "deploys"

        async def has_message() -> bool:
            return len(channels.slack.cards) == 1

        await eventually(has_message)


class PartlyFailingWebhook(notifier_servers.RecordingWebhook):
    """A receiver that fails for notices with a certain text."""

    failing_text = ""

    async def answer(self, request: notifier_servers.Request) -> web.Response:
        if self.failing_text and self.failing_text.encode() in request.body:
            return web.Response(status=500)
        return await super().answer(request)


async def test_a_notice_that_always_fails_does_not_block_the_notices_of_other_rollbacks(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=25)
    async with PartlyFailingWebhook() as webhook:
        secret = tmp_path / "secret"
        secret.write_text(notifier_servers.WEBHOOK_SECRET, encoding="utf-8")
        channel = {"kind": "webhook", "url": webhook.url, "secret_file": str(secret), "timeout": 1}
        async with running(cluster, tmp_path, notices={"channels": {"webhook": channel}}, **SHORT_INTERVALS) as daemon:
            first = await roll_back(daemon, setup)
            await accept_failure(setup)
            await setup.record("Completed")
            webhook.failing_text = first["metadata"]["name"] + '"'
            # A second analysis of the same revision has its own record.
            await setup.set_status(weight=25, began="2026-11-25T07:00:00Z")
            await setup.set_weight(25)
            second_alert = builders.alert(setup.namespace, fingerprint="b" * 16)
            assert (await daemon.alert(builders.webhook(second_alert)))[0] == 200

            async def has_received_newer_notices() -> bool:
                newer = [body for body in webhook.accepted.values() if first["metadata"]["name"] + "-2" in str(body)]
                return len(newer) >= 2

            await eventually(has_received_newer_notices)
