"""Starts fake servers for Slack, PagerDuty and webhooks, and returns the settings of their channels."""

import contextlib
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path

from tests.support.builders.objects import Json
from tests.support.servers.notifier_servers import (
    ROUTING_KEY,
    SLACK_TOKEN,
    WEBHOOK_SECRET,
    RecordingPagerDuty,
    RecordingSlack,
    RecordingWebhook,
)


@dataclass(frozen=True, slots=True)
class NoticeServers:
    """The fake servers, and the settings for them."""

    slack: RecordingSlack
    pager: RecordingPagerDuty
    webhook: RecordingWebhook
    notices: Json
    """The group ``notices`` of the settings."""

    def event_keys(self) -> list[str]:
        """Return the keys of the events that the webhook has received, in order."""
        return [body["key"] for body in self.webhook.accepted.values()]


@contextlib.asynccontextmanager
async def notice_servers(folder: Path, *, resolve: bool = True) -> AsyncIterator[NoticeServers]:
    async with RecordingSlack() as slack, RecordingPagerDuty() as pager, RecordingWebhook() as webhook:
        secrets = {"slack": SLACK_TOKEN, "pager": ROUTING_KEY, "machine": WEBHOOK_SECRET}
        files = {name: folder / f"{name}-secret" for name in secrets}
        for name, secret in secrets.items():
            files[name].write_text(secret + "\n", encoding="utf-8")
        channels: Json = {
            "team": {"kind": "slack", "token_file": str(files["slack"]), "channel": "C0DEPLOYS", "api_url": slack.url,
                     "timeout": 1},
            "pager": {"kind": "pagerduty", "routing_key_file": str(files["pager"]), "url": pager.url,
                      "resolve": resolve, "timeout": 1},
            "machine": {"kind": "webhook", "url": webhook.url, "secret_file": str(files["machine"]), "timeout": 1},
            "events": {"kind": "kubernetes-events"},
        }  # fmt: skip
        yield NoticeServers(slack, pager, webhook, {"channels": channels})
