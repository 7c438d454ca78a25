"""An Adaptive Card in Microsoft Teams for each state of a rollback, through the webhook of a workflow.

A workflow can neither edit nor find a card. So a card appears twice if the response to its first request is lost.
"""

from collections.abc import Iterator
from typing import Any

import yarl

from daemon.model.notice import ChannelStyle, Notice, NoticeAction, NoticeSummary, RollbackState
from daemon.oncall.notices.notifiers import NotifierDependencies, NotifierOptions, Timeout, delivery
from daemon.settings.fields import SecretUrl, SecretUrlFile
from daemon.util import errors
from daemon.util.parsing import text

KIND = "microsoft-teams"

_MAX_BODY_BYTES = 13_000
"""The size limit for the body of a card.

Teams accepts about 28 KB, and can count two bytes for each character. A workflow answers 202 before it fails.
"""
_MAX_TITLE_LENGTH = 300
_MAX_TEXT_LENGTH = 1_200
_MAX_NAME_LENGTH = 100
_MAX_FACT_LENGTH = 400
_MAX_COMMAND_LENGTH = 3_000
_MAX_ENTRIES = 20
_COLORS = {
    RollbackState.IN_PROGRESS: "Warning",
    RollbackState.AT_ZERO: "Accent",
    RollbackState.ACTION_REQUIRED: "Attention",
    RollbackState.COMPLETED: "Good",
}


class Options(NotifierOptions):
    """``kind: microsoft-teams``."""

    url_file: SecretUrlFile
    """A file with the URL of a workflow that has the trigger "When a Teams webhook request is received"."""
    timeout: Timeout = 10.0
    """Time limit of one request."""


def build(options: Options, dependencies: NotifierDependencies) -> TeamsNotifier:
    return TeamsNotifier(options, dependencies)


class TeamsNotifier:
    """Implements ``Notifier``. A reference is the state that the last card shows."""

    style = ChannelStyle.CHAT
    closes_incidents = False

    def __init__(self, options: Options, dependencies: NotifierDependencies) -> None:
        self._url = SecretUrl(options.url_file)
        self._http = delivery.HttpClient("Microsoft Teams", dependencies, timeout=options.timeout)

    async def deliver(
        self,
        notice: Notice,
        reference: str,
        *,
        uncertain: bool,  # noqa: ARG002 - a second card is better than none
    ) -> str:
        summary = notice.summary
        if notice.action is NoticeAction.REPLY:
            await self._post(_build_head(summary, notice.text))
            return reference
        if notice.action is not NoticeAction.POST:
            raise errors.Rejected(f"Microsoft Teams: unsupported action {notice.action}")
        if reference != summary.state:
            await self._post(_build_body(summary))
        return str(summary.state)

    async def _post(self, body: list[dict[str, Any]]) -> None:
        card = {
            "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
            "type": "AdaptiveCard",
            "version": "1.2",
            "msteams": {"width": "full"},
            "body": body,
        }
        attachment = {"contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": None, "content": card}
        message = delivery.to_json({"type": "message", "attachments": [attachment]})
        # The URL is signed, so its escapes must stay as they are.
        await self._http.post(yarl.URL(self._url.read(), encoded=True), message, {}, is_url_secret=True)


def _build_head(summary: NoticeSummary, description: str) -> list[dict[str, Any]]:
    title = text.truncate(delivery.format_title(summary), _MAX_TITLE_LENGTH)
    return [
        _paragraph(_run(title, weight="Bolder", size="Medium", color=_COLORS[summary.state])),
        _paragraph(_run(text.truncate_line(description, _MAX_TEXT_LENGTH))),
    ]


def _build_body(summary: NoticeSummary) -> list[dict[str, Any]]:
    body = _build_head(summary, delivery.split_body(summary).story)
    left = _MAX_BODY_BYTES - sum(len(delivery.to_json(one)) for one in body)
    for paragraph in _list_details(summary):
        size = len(delivery.to_json(paragraph))
        if size <= left:
            left -= size
            body.append(paragraph)
    return body


def _list_details(summary: NoticeSummary) -> Iterator[dict[str, Any]]:
    """Yields the paragraphs below the head of a card, the most important one first."""
    body = delivery.split_body(summary)
    for step in body.steps[:_MAX_ENTRIES]:
        yield _paragraph(_run(text.truncate_line(step.lead_in, _MAX_TEXT_LENGTH)))
        if step.command:
            yield _paragraph(_run(text.clean(step.command), fontType="Monospace"))
    commands = body.other_commands[:_MAX_ENTRIES]
    for command in delivery.select_commands(commands, max_length=_MAX_COMMAND_LENGTH, max_total=_MAX_BODY_BYTES):
        yield _paragraph(_run(command, fontType="Monospace"))
    for link in summary.links[:_MAX_ENTRIES]:
        action = {"type": "Action.OpenUrl", "url": link.url}
        yield _paragraph(_run(text.truncate_line(link.name, _MAX_NAME_LENGTH), selectAction=action))
    for fact in summary.facts[:_MAX_ENTRIES]:
        name = _run(f"{text.truncate_line(fact.name, _MAX_NAME_LENGTH)}: ", weight="Bolder")
        yield _paragraph(name, _run(text.truncate_line(fact.value, _MAX_FACT_LENGTH)))


def _paragraph(*runs: dict[str, Any]) -> dict[str, Any]:
    return {"type": "RichTextBlock", "spacing": "Small", "inlines": list(runs)}


def _run(content: str, **style: Any) -> dict[str, Any]:
    """Builds a ``TextRun``. Unlike a ``TextBlock`` and a ``FactSet``, it interprets no Markdown."""
    return {"type": "TextRun", "text": content or "-", **style}
