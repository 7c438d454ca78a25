"""Pullback cannot roll back a canary that has no route, so a critical alert about it pages."""

import asyncio
import dataclasses
from unittest import mock

import pytest

from daemon.cluster.policy.replica_canaries import ReplicaCanary
from daemon.model.notice import ChannelStyle, Severity
from daemon.oncall.notices.alerts_without_canary import AlertNotices, about_replicas
from daemon.settings import Settings
from tests.support.builders import samples


@pytest.mark.parametrize(
    ("severity", "suppression", "pages"),
    [("critical", "", True), ("critical", "silenced", False), ("warning", "", False)],
)
async def test_only_an_alert_that_would_roll_back_pages_and_only_once(severity, suppression, pages):
    chat, pager = mock.AsyncMock(style=ChannelStyle.CHAT), mock.AsyncMock(style=ChannelStyle.INCIDENT)
    notices = AlertNotices(
        {"chat": chat, "pager": pager}, mock.Mock(), Severity.P1, rules=Settings().rules, selects=lambda *_: True
    )
    alert = dataclasses.replace(samples.alert(severity=severity), suppression=suppression)
    for _ in range(2):
        notices.add(about_replicas(ReplicaCanary("shop", "cart-canary", "cart", ""), alert), alert)

    task = asyncio.create_task(notices.run())
    await asyncio.sleep(0)  # no channel waits, so the task empties its queue in one turn
    task.cancel()

    assert [call.args[0].is_page for call in chat.deliver.await_args_list] == [pages]
    assert pager.deliver.await_count == pages
