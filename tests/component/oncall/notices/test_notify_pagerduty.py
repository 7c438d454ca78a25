"""Incidents in PagerDuty."""

import contextlib
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest

from daemon.model.account import Account, Advice
from daemon.model.notice import Fact, NoticeAction, Severity
from daemon.oncall.notices import notifiers
from daemon.oncall.notices.protocols import Notifier
from daemon.util import errors
from tests.support.servers import notifier_servers, notifier_setup
from tests.support.servers.notifier_setup import SUMMARY, build_notice, build_summary


@contextlib.asynccontextmanager
async def pagerduty_channel(
    folder: Path, **options: Any
) -> AsyncIterator[tuple[notifier_servers.RecordingPagerDuty, Notifier]]:
    async with notifier_servers.RecordingPagerDuty() as server, notifier_setup.notifier_dependencies() as dependencies:
        entry = notifier_setup.entry("pagerduty", server.url, folder, **options)
        yield server, notifiers.build({"pager": entry}, dependencies)["pager"]


async def test_the_fields_of_an_incident(tmp_path: Path) -> None:
    async with pagerduty_channel(tmp_path) as (server, channel):
        assert await channel.deliver(build_notice(NoticeAction.OPEN), "", uncertain=False) == SUMMARY.dedup_key

        [event] = server.events
        assert event["event_action"] == "trigger"
        assert event["links"] == [{"href": "https://runbooks.example/podinfo?a=1&b=2", "text": "Runbook"}]
        assert event["payload"] == {
            "summary": "Rolling back test/podinfo. Revision podinfo:6.0.1: alert fires. Error rate above 1 %.",
            "severity": "critical",
            "source": "test/podinfo",
            "component": "podinfo",
            "group": "test",
            "class": "canary rollback",
            "timestamp": "2026-05-01T12:00:01.500000Z",
            "custom_details": {
                "Alert": "PodinfoHighErrorRate",
                "Value": "0.12",
                "Traffic before": "10%",
                "text": "rollback of revision podinfo:6.0.1",
                "revision": "podinfo:6.0.1",
                "record": "test/podinfo-abc",
                "commands": ["kubectl describe rollback podinfo-abc -n test"],
            },
        }


@pytest.mark.parametrize(
    ("severity", "expected"),
    list(zip(Severity, ["critical", "error", "warning", "info", "info"], strict=True)),
)
async def test_severities(severity: Severity, expected: str, tmp_path: Path) -> None:
    async with pagerduty_channel(tmp_path) as (server, channel):
        await channel.deliver(
            build_notice(NoticeAction.OPEN, summary=build_summary(severity=severity)), "", uncertain=False
        )

        assert server.events[0]["payload"]["severity"] == expected


@pytest.mark.parametrize(
    ("second", "last_line"),
    [("Deploy a\ncorrected version.", "Deploy a corrected version."), ("x" * 1000, "The details have further steps.")],
    ids=["fits", "too long"],
)
async def test_each_step_has_its_own_line(second, last_line, tmp_path):
    steps = Advice("Restore the content.", "pullback revert podinfo -n test"), Advice(second)
    account = Account("v2 fails", "Users are affected.", "It has a\nbad setting.", steps)
    summary = build_summary(title=account.title, description=account.body, account=account)
    async with pagerduty_channel(tmp_path) as (server, channel):
        await channel.deliver(build_notice(NoticeAction.OPEN, summary=summary), "", uncertain=False)

    assert server.events[0]["payload"]["summary"].splitlines() == [
        "v2 fails. Users are affected. It has a bad setting.",
        "Next: Restore the content: `pullback revert podinfo -n test`",
        last_line,
    ]


async def test_configured_source_and_component(tmp_path: Path) -> None:
    async with pagerduty_channel(tmp_path, source="checkout", component="frontend") as (server, channel):
        await channel.deliver(build_notice(NoticeAction.OPEN), "", uncertain=False)

        payload = server.events[0]["payload"]
        assert (payload["source"], payload["component"]) == ("checkout", "frontend")


@pytest.mark.parametrize("resolve", [True, False])
async def test_an_incident_is_resolved_only_if_configured(resolve: bool, tmp_path: Path) -> None:
    async with pagerduty_channel(tmp_path, resolve=resolve) as (server, channel):
        assert channel.closes_incidents is resolve
        reference = await channel.deliver(build_notice(NoticeAction.OPEN), "", uncertain=False)
        closed = await channel.deliver(build_notice(NoticeAction.CLOSE, "completed"), reference, uncertain=False)

        assert closed == reference
        assert server.resolved == ([reference] if resolve else [])


async def test_facts_with_the_same_name_share_one_value(tmp_path: Path) -> None:
    async with pagerduty_channel(tmp_path) as (server, channel):
        summary = build_summary(facts=(Fact("Route", "a"), Fact("Route", "b")))
        await channel.deliver(build_notice(NoticeAction.OPEN, summary=summary), "", uncertain=False)

        assert server.events[0]["payload"]["custom_details"]["Route"] == "a\nb"


async def test_a_wrong_key_is_a_temporary_error(tmp_path: Path) -> None:
    async with pagerduty_channel(tmp_path) as (server, channel):
        server.routing_key = "another"
        with pytest.raises(errors.Unavailable, match="Invalid routing key"):
            await channel.deliver(build_notice(NoticeAction.OPEN), "", uncertain=False)


async def test_all_2xx_statuses_are_accepted(tmp_path: Path) -> None:
    async with pagerduty_channel(tmp_path) as (server, channel):
        server.fail(notifier_servers.status(200, body="<html>"))

        assert await channel.deliver(build_notice(NoticeAction.OPEN), "", uncertain=False) == SUMMARY.dedup_key
