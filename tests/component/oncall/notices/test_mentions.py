"""Each page mentions the team once in Slack. Other messages mention nobody."""

import dataclasses

from daemon.model.notice import ChannelStyle, NoticeAction
from tests.support.messages.scenes import build_scenes
from tests.support.servers.slack_channel import slack_channel

MENTION = "<!subteam^S0ONCALL>"
TWINS = {"outages": "empty routes", "empty routes": "outages"}
"""Finders that report the same event, one to pagers and the other to chats."""


def list_notices(scene, style):
    notices = scene.list_notices(style)
    if not notices and scene.finder in TWINS:
        scene.finder = TWINS[scene.finder]
        return scene.list_notices(style)
    return notices


async def count_mentions(chat, notices):
    """Slack notifies nobody of an edit, so only new messages count."""
    server, notifier = chat
    earlier, reference = len(server.requests), ""
    for notice in notices:
        reference = await notifier.deliver(notice, reference, uncertain=False)
    posts = [request for request in server.requests[earlier:] if request.path.endswith("chat.postMessage")]
    return sum(MENTION.encode() in post.body for post in posts)


async def test_slack_has_one_mention_for_each_incident_of_every_scene(tmp_path):
    mentions, incidents = {}, {}
    async with slack_channel(tmp_path, mention=MENTION) as chat:
        for heading, scene in build_scenes().items():
            pages = list_notices(scene, ChannelStyle.INCIDENT)
            incidents[heading] = sum(page.action is NoticeAction.OPEN for page in pages)
            mentions[heading] = await count_mentions(chat, list_notices(scene, ChannelStyle.CHAT))
    assert mentions == incidents
    assert set(incidents.values()) == {0, 1}


async def test_neither_updates_nor_further_replies_mention_again(tmp_path):
    scenes = build_scenes()
    escalated = scenes["The route cannot be written"]
    escalated.rollback = dataclasses.replace(escalated.rollback, drift_corrections=2)
    async with slack_channel(tmp_path, mention=MENTION) as chat:
        assert await count_mentions(chat, scenes["The canary is at 0%"].list_notices(ChannelStyle.CHAT) * 3) == 1
        assert await count_mentions(chat, escalated.list_notices(ChannelStyle.CHAT)) == 1
