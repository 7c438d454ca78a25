"""Notices as signed webhooks."""

import contextlib
import datetime
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest

from daemon.model.notice import NoticeAction
from daemon.oncall.notices import notifiers
from daemon.oncall.notices.notifiers import webhook
from daemon.oncall.notices.protocols import Notifier
from daemon.util import errors
from tests.support.servers import notifier_servers, notifier_setup
from tests.support.servers.notifier_setup import SUMMARY, build_notice, build_summary


class StoppedClock:
    def now(self) -> datetime.datetime:
        return datetime.datetime(2026, 5, 1, 12, 0, 2, 900_000, tzinfo=datetime.UTC)


@contextlib.asynccontextmanager
async def webhook_channel(
    folder: Path, **options: Any
) -> AsyncIterator[tuple[notifier_servers.RecordingWebhook, Notifier]]:
    async with (
        notifier_servers.RecordingWebhook() as server,
        notifier_setup.notifier_dependencies(clock=StoppedClock()) as dependencies,
    ):
        entry = notifier_setup.entry("webhook", server.url, folder, **options)
        yield server, notifiers.build({"webhook": entry}, dependencies)["webhook"]


async def test_the_fields_of_the_document(tmp_path: Path) -> None:
    async with webhook_channel(tmp_path) as (server, channel):
        await channel.deliver(build_notice(NoticeAction.EVENT), "", uncertain=False)

        assert server.accepted[f"{SUMMARY.dedup_key}/decided"] == {
            "version": "1",
            "key": "decided",
            "dedupKey": SUMMARY.dedup_key,
            "at": "2026-05-01T12:00:01.500000Z",
            "severity": "P1",
            "state": "in-progress",
            "title": "Rolling back test/podinfo",
            "summary": "Revision podinfo:6.0.1: alert fires. Error rate above 1 %.",
            "namespace": "test",
            "canary": "podinfo",
            "revision": "podinfo:6.0.1",
            "record": "podinfo-abc",
            "facts": {"Alert": "PodinfoHighErrorRate", "Value": "0.12", "Traffic before": "10%"},
            "links": [{"name": "Runbook", "url": "https://runbooks.example/podinfo?a=1&b=2"}],
            "commands": ["kubectl describe rollback podinfo-abc -n test"],
            "text": "rollback of revision podinfo:6.0.1",
            "dryRun": False,
            "drill": False,
        }
        headers = server.requests[0].headers
        assert headers["Content-Type"] == "application/json"
        assert headers["X-Pullback-Timestamp"] == "1777636802"


def test_the_documented_signature() -> None:
    """Computed with: printf '1700000000.{"a":1}' | openssl dgst -sha256 -hmac key"""
    assert webhook.sign("key", "1700000000", b'{"a":1}') == (
        "a438e398bfafc57e4396bb7fc2304422f0f768e965d073ca313cb52e22e6ad03"
    )


async def test_each_state_has_its_own_idempotency_key(tmp_path: Path) -> None:
    async with webhook_channel(tmp_path) as (server, channel):
        for key in ("decided", "zeroed", "zeroed"):
            await channel.deliver(build_notice(NoticeAction.EVENT, key), "", uncertain=False)

        assert list(server.accepted) == [f"{SUMMARY.dedup_key}/decided", f"{SUMMARY.dedup_key}/zeroed"]
        assert server.repeated == [f"{SUMMARY.dedup_key}/zeroed"]


async def test_without_a_secret_requests_are_not_signed(tmp_path: Path) -> None:
    async with webhook_channel(tmp_path, secret_file=None) as (server, channel):
        server.secret = ""
        await channel.deliver(build_notice(NoticeAction.EVENT), "", uncertain=False)

        assert "X-Pullback-Signature" not in server.requests[0].headers


async def test_the_idempotency_key_is_a_valid_header(tmp_path: Path) -> None:
    async with webhook_channel(tmp_path) as (server, channel):
        summary = build_summary(dedup_key="pullback/ü\r\nX-Evil: 1/x")
        await channel.deliver(build_notice(NoticeAction.EVENT, summary=summary), "", uncertain=False)

        assert "X-Evil" not in server.requests[0].headers


async def test_a_rejected_signature_is_a_temporary_error(tmp_path: Path) -> None:
    async with webhook_channel(tmp_path) as (server, channel):
        server.secret = "another"
        with pytest.raises(errors.Unavailable, match="bad signature"):
            await channel.deliver(build_notice(NoticeAction.EVENT), "", uncertain=False)


async def test_a_password_in_the_url_is_sent_but_not_quoted(tmp_path: Path) -> None:
    async with notifier_servers.RecordingWebhook() as server:
        url = server.url.replace("http://", "http://me:pw@")
        async with notifier_setup.notifier_dependencies() as dependencies:
            channel = notifiers.build({"it": notifier_setup.entry("webhook", url, tmp_path)}, dependencies)["it"]
            server.fail(notifier_servers.status(400, body="me:pw is bad"))
            with pytest.raises(errors.Rejected) as caught:
                await channel.deliver(build_notice(NoticeAction.EVENT), "", uncertain=False)

        assert server.requests[0].headers["Authorization"].startswith("Basic ")
        assert "pw" not in str(caught.value)


async def test_the_url_can_be_a_secret(tmp_path: Path) -> None:
    path = tmp_path / "url"
    async with notifier_servers.RecordingWebhook() as server, notifier_setup.notifier_dependencies() as dependencies:
        path.write_text(f"{server.url}\n", "utf-8")  # /hooks/T0SECRETPATH?token=q-secret-value
        channel = notifiers.build({"it": {"kind": "webhook", "url_file": path}}, dependencies)["it"]
        server.fail(notifier_servers.status(400, body="no hook T0SECRETPATH with q-secret-value"))
        with pytest.raises(errors.Rejected) as caught:
            await channel.deliver(build_notice(NoticeAction.EVENT), "", uncertain=False)

        assert server.requests[0].query["token"] == "q-secret-value"
        assert "no hook *** with ***" in str(caught.value)


async def test_an_endless_response_is_not_read_completely(tmp_path: Path) -> None:
    async with webhook_channel(tmp_path) as (server, channel):
        server.fail(notifier_servers.status(500, body="x" * 5_000_000))
        with pytest.raises(errors.Unavailable) as caught:
            await channel.deliver(build_notice(NoticeAction.EVENT), "", uncertain=False)

        assert len(str(caught.value)) < 500
