"""Writes ``tests/data/messages.txt`` and ``tests/data/statuses.txt``."""

import asyncio
import html

from daemon.cli.output import status_report
from daemon.model.notice import ChannelStyle, NoticeAction
from daemon.oncall.notices import cluster_name
from daemon.oncall.notices.notifiers import slack_blocks
from tests.support.messages import causes
from tests.support.messages.scenes import build_scenes

PATH = "tests/data/messages.txt"
_HEAD = """Every kind of page and chat message, without its details and links. Only Slack shows the emoji.
`make generate` writes this file from tests/support/messages/scenes.py. Read each change as the person on call."""
STATUS_PATH = "tests/data/statuses.txt"
_STATUS_HEAD = """What `pullback status` and the dashboard say in each scene: the state, why, and the next steps.
`make generate` writes this file from tests/support/messages. Read each change as the person on call."""


class _Inbox:
    closes_incidents = True

    def __init__(self, style):
        self.style, self.notices = style, []

    async def deliver(self, notice, reference, *, uncertain):
        self.notices.append(notice)


async def _receive(scene, style):
    inbox = _Inbox(style)
    (channel,) = cluster_name.add_to_channels({"inbox": inbox}, {"cluster": "eu-1"}).values()
    for notice in scene.list_notices(style):
        await channel.deliver(notice, "", uncertain=False)
    return inbox.notices


async def _format_scene(heading, scene):
    chat, pager = await _receive(scene, ChannelStyle.CHAT), await _receive(scene, ChannelStyle.INCIDENT)
    first, *replies = chat or pager
    if first.action is NoticeAction.CLOSE:
        return f"## {heading} (closes the incident)\n\n{first.text}"
    message = slack_blocks.build_message(first.summary, mention="").text
    thread = (slack_blocks.build_reply(reply, "").text for reply in replies)
    lines = [message, *(f"    Reply: {'the same text' if text == message else text}" for text in thread)]
    channels = " and ".join(name for name, notices in (("pager", pager), ("chat", chat)) if notices)
    return f"## {heading} ({channels})\n\n" + html.unescape("\n".join(lines))


def format_messages():
    async def format_all():
        return [await _format_scene(heading, scene) for heading, scene in build_scenes().items()]

    with asyncio.Runner(loop_factory=asyncio.new_event_loop) as runner:
        return "\n\n".join([_HEAD, *runner.run(format_all())]) + "\n"


def _format_status(heading, scene):
    (canary,) = scene.read_status()["canaries"]
    health = canary["health"]
    state = status_report.label_document(health) + (", affects users" if health["affectsUsers"] else "")
    steps = (f"    {step}" for step in status_report.list_next_steps(canary))
    return "\n".join((f"## {heading} ({state})", "", health["why"], *steps))


def format_statuses():
    """A scene that builds its notice itself has the cause in no object, so its status shows nothing of it."""
    statuses = (_format_status(heading, scene) for heading, scene in build_scenes().items() if scene.build is None)
    examples = (
        _format_status(f"The cause {name}", causes.build_scene(**example.arguments))
        for name, example in causes.EXAMPLES.items()
    )
    return "\n\n".join([_STATUS_HEAD, *statuses, *examples]) + "\n"
