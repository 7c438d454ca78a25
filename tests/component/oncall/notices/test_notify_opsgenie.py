"""Alerts in Opsgenie and Jira Service Management."""

import contextlib
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest

from daemon.model.notice import NoticeAction
from daemon.oncall.notices import notifiers
from daemon.oncall.notices.protocols import Notifier
from daemon.util import errors
from tests.support.servers import notifier_servers, notifier_setup
from tests.support.servers.notifier_setup import SUMMARY, build_notice


@contextlib.asynccontextmanager
async def opsgenie_channel(
    folder: Path, **options: Any
) -> AsyncIterator[tuple[notifier_servers.RecordingOpsgenie, Notifier]]:
    async with notifier_servers.RecordingOpsgenie() as server, notifier_setup.notifier_dependencies() as dependencies:
        entry = notifier_setup.entry("opsgenie", server.url, folder, **options)
        yield server, notifiers.build({"pager": entry}, dependencies)["pager"]


async def test_the_fields_of_an_alert(tmp_path: Path) -> None:
    responders = [{"type": "team", "name": "sre"}, {"type": "user", "username": "a@b.example"}]
    async with opsgenie_channel(tmp_path, responders=responders, tags=["canary", "prod"]) as (server, channel):
        assert await channel.deliver(build_notice(NoticeAction.OPEN), "", uncertain=False) == SUMMARY.dedup_key

        alert = server.alerts[SUMMARY.dedup_key]
        assert alert["message"] == "Rolling back test/podinfo"
        assert alert["responders"] == responders
        assert alert["tags"] == ["canary", "prod"]
        assert (alert["priority"], alert["entity"], alert["source"]) == ("P1", "test/podinfo", "pullback")
        assert alert["details"]["Alert"] == "PodinfoHighErrorRate"
        assert alert["description"] == (
            "Revision podinfo:6.0.1: alert fires. Error rate above 1 %.\n\n"
            "kubectl describe rollback podinfo-abc -n test\n\n"
            "Runbook: https://runbooks.example/podinfo?a=1&b=2"
        )


async def test_the_description_precedes_the_commands(tmp_path: Path) -> None:
    async with opsgenie_channel(tmp_path) as (server, channel):
        notice = build_notice(NoticeAction.OPEN, "escalated", text="the deadline has passed")
        await channel.deliver(notice, "", uncertain=False)

        description = server.alerts[SUMMARY.dedup_key]["description"]
        assert description.startswith("Revision podinfo:6.0.1: alert fires.")


async def test_a_repetition_updates_the_same_alert(tmp_path: Path) -> None:
    async with opsgenie_channel(tmp_path) as (server, channel):
        server.fail(notifier_servers.Fault("lost"))
        with pytest.raises(errors.Unavailable):
            await channel.deliver(build_notice(NoticeAction.OPEN), "", uncertain=False)
        await channel.deliver(build_notice(NoticeAction.OPEN), "", uncertain=True)

        [alert] = server.alerts.values()
        assert alert["count"] == 2


async def test_jira_service_management_has_the_same_api(tmp_path: Path) -> None:
    prefix = notifier_servers.JIRA_SERVICE_MANAGEMENT
    assert notifiers.find_kinds()["jira-service-management"].Options.model_fields["url"].default == (
        f"https://api.atlassian.com{prefix}"
    )
    async with (
        notifier_servers.RecordingOpsgenie(prefix=prefix) as server,
        notifier_setup.notifier_dependencies() as dependencies,
    ):
        entry = notifier_setup.entry("jira-service-management", server.url, tmp_path, resolve=True)
        channel = notifiers.build({"operations": entry}, dependencies)["operations"]
        reference = await channel.deliver(build_notice(NoticeAction.OPEN), "", uncertain=False)
        assert set(server.alerts) == {reference}
        await channel.deliver(build_notice(NoticeAction.CLOSE, "completed"), reference, uncertain=False)
        assert [one["alias"] for one in server.closed] == [reference]


@pytest.mark.parametrize("resolve", [True, False])
async def test_an_alert_is_closed_only_if_configured(resolve: bool, tmp_path: Path) -> None:
    async with opsgenie_channel(tmp_path, resolve=resolve) as (server, channel):
        assert channel.closes_incidents is resolve
        reference = await channel.deliver(build_notice(NoticeAction.OPEN), "", uncertain=False)
        closed = await channel.deliver(build_notice(NoticeAction.CLOSE, "completed"), reference, uncertain=False)

        assert closed == reference
        assert [one["alias"] for one in server.closed] == ([reference] if resolve else [])


async def test_a_wrong_key_is_a_temporary_error(tmp_path: Path) -> None:
    async with opsgenie_channel(tmp_path) as (server, channel):
        server.api_key = "another"
        with pytest.raises(errors.Unavailable, match="Key format is not valid"):
            await channel.deliver(build_notice(NoticeAction.OPEN), "", uncertain=False)


async def test_an_alert_is_delivered_only_when_its_request_was_carried_out(tmp_path, monkeypatch):
    monkeypatch.setattr("daemon.oncall.notices.notifiers.opsgenie._STATUS_PAUSES", (0, 0))
    notice, queued = build_notice(NoticeAction.OPEN), notifier_servers.status(404, path="/requests/")
    body = '{"data": {"isSuccess": false, "status": "Integration is disabled"}}'
    async with opsgenie_channel(tmp_path) as (server, channel):
        server.fail(queued, notifier_servers.status(200, path="/requests/", body=body))
        with pytest.raises(errors.Unavailable, match="did not carry it out: Integration is disabled"):
            await channel.deliver(notice, "", uncertain=False)
        server.fail(queued, queued)
        with pytest.raises(errors.Unavailable, match="has not processed it yet"):
            await channel.deliver(notice, "", uncertain=True)
        server.fail(queued)
        assert await channel.deliver(notice, "", uncertain=True) == SUMMARY.dedup_key


async def test_a_key_without_read_access_still_delivers(tmp_path):
    async with opsgenie_channel(tmp_path) as (server, channel):
        server.fail(notifier_servers.status(403, path="/requests/"))
        assert await channel.deliver(build_notice(NoticeAction.OPEN), "", uncertain=False) in server.alerts
