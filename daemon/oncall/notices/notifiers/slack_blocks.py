"""Messages in Slack's Block Kit.

Texts of a rollback can come from untrusted clients, so they must not become markup, mentions or links. They are in
``plain_text`` objects. Only links and commands need ``mrkdwn``, with ``verbatim``, so that Slack adds no links and
mentions.

The limits are from "Reference: blocks" and "Reference: text object" at docs.slack.dev. Slack counts characters after
escaping: &, < and > must be escaped in every text object ("Formatting text for app surfaces").
"""

import dataclasses
import itertools
import json
import re
from collections.abc import Iterable, Sequence
from typing import Any

from daemon.model.notice import Button, Dialog, Fact, Link, Notice, NoticeSummary, RollbackState
from daemon.oncall.notices.notifiers import delivery
from daemon.util.parsing import text

type Block = dict[str, Any]

_MAX_HEADER_LENGTH = 150
_MAX_SECTION_LENGTH = 3000
_MAX_FIELD_LENGTH = 2000
_MAX_TEXT_BYTES = 3999
"""The size limit for the ``text`` of a message. Slack rejects an update with a longer one (msg_too_long)."""
_MAX_DIALOG_TITLE_LENGTH = 24
_FENCE_LENGTH = len("```\n\n```")
_MAX_BLOCKS = 50
_MAX_FIELDS_PER_SECTION = 10
_MAX_TOTAL_LENGTH = 12_000
"""The most characters in all blocks together.

Slack rejects messages with too many (msg_blocks_too_long), but documents no limit.
"""
_MAX_FACTS = 40
"""The most facts in a message. More would make it hard to read."""
_MAX_COMMANDS = 10
"""The most steps, and the most other commands, in a message. More would make it hard to read."""
_MAX_LINKS = 10
"""The most links in a message. More would make it hard to read."""
_MAX_STEP_LENGTH = 500
_MAX_LINK_NAME_LENGTH = 80
_MAX_URL_LENGTH = 1500

# Characters instead of names such as :warning:, because emoji names are disabled for the texts.
_EMOJI = {
    RollbackState.IN_PROGRESS: "⏬",
    RollbackState.AT_ZERO: "🛡️",
    RollbackState.ACTION_REQUIRED: "🚨",
    RollbackState.COMPLETED: "✅",
}
_BUTTONS = {
    Button.RELEASE: {"text": "Release"},
    Button.REVERT: {"text": "Revert", "style": "danger"},
    Button.SHOW_EVIDENCE: {"text": "Show evidence"},
    Button.APPROVE: {"text": "Approve", "style": "primary"},
    Button.NOT_YET: {"text": "Not yet"},
}
BUTTON_PREFIX = "pullback-"
"""The start of the ``action_id`` of each button. The name of the button follows."""
_ENTITIES = {"&": "&amp;", "<": "&lt;", ">": "&gt;"}

DIALOG_ID = "pullback-dialog"
REASON = "reason"
"""The ``block_id`` and the ``action_id`` of the input for the reason in a dialog."""
MAX_REASON_LENGTH = 500
_REASON_BLOCK = {
    "type": "input",
    "block_id": REASON,
    "label": {"type": "plain_text", "text": "Reason", "emoji": False},
    "element": {"type": "plain_text_input", "action_id": REASON, "max_length": MAX_REASON_LENGTH},
}

_MARKUP = str.maketrans("", "", "*_~`|")


@dataclasses.dataclass(frozen=True, slots=True)
class SlackMessage:
    """The blocks of a message, and its text for notifications and screen readers."""

    text: str
    blocks: tuple[Block, ...]

    def __post_init__(self) -> None:
        if len(self.text.encode(errors="replace")) > _MAX_TEXT_BYTES:
            start = text.utf8_prefix(self.text, _MAX_TEXT_BYTES - len(text.ELLIPSIS.encode()))
            object.__setattr__(self, "text", re.sub(r"&[a-z]*$", "", start) + text.ELLIPSIS)


def build_message(summary: NoticeSummary, *, has_buttons: bool = False, mention: str) -> SlackMessage:
    """The message about a rollback in its current state. ``mention`` is markup from the configuration."""
    title = f"{_choose_emoji(summary)} {delivery.format_title(summary)}"
    body = delivery.split_body(summary)
    description = text.clean(body.story).strip()
    blocks: list[Block] = [{"type": "header", "text": _plain(title, _MAX_HEADER_LENGTH)}]
    if mention:
        blocks.append({"type": "section", "text": _markup(mention)})
    if description:
        blocks.append({"type": "section", "text": _plain(description, _MAX_SECTION_LENGTH)})
    for step in body.steps[:_MAX_COMMANDS]:
        blocks.append({"type": "section", "text": _plain(text.clean(step.lead_in), _MAX_STEP_LENGTH)})
        blocks += _command_blocks([step.command])

    # Commands have priority over facts.
    buttons = [_button_block(summary)] if has_buttons and summary.buttons else []
    last_blocks = [
        *_command_blocks(body.other_commands),
        *_link_blocks(summary.links),
        *buttons,
        _context_block(summary),
    ]
    free = _MAX_TOTAL_LENGTH - sum(map(_text_length, (*blocks, *last_blocks)))
    blocks += _fact_blocks(summary.facts, free)

    short_text = escape(f"{title}\n{text.clean(summary.description).strip()}".strip(), _MAX_SECTION_LENGTH)
    return SlackMessage(short_text, (*blocks, *last_blocks)[:_MAX_BLOCKS])


def _choose_emoji(summary: NoticeSummary) -> str:
    """The emoji before a title: that of the state, or a warning sign.

    A rollback can be complete while the service still fails. A check mark would let people sleep on.
    """
    is_warning = summary.account.affects_users or summary.account.is_warning
    return "⚠️" if is_warning and summary.state is not RollbackState.ACTION_REQUIRED else _EMOJI[summary.state]


def build_reply(notice: Notice, mention: str) -> SlackMessage:
    """Builds a reply for the thread. ``mention`` is markup from the configuration, and only a page gets it."""
    summary = notice.summary
    title = delivery.format_title(summary)
    news = text.clean(notice.text).strip()
    if news and summary.state is RollbackState.ACTION_REQUIRED:
        news = f"{title}\n{news}"  # the channel shows this reply without its thread
    line = f"{_choose_emoji(summary)} {news or title}"
    is_page = summary.state is RollbackState.ACTION_REQUIRED if notice.is_page is None else notice.is_page
    mention = mention if is_page and not (summary.dry_run or summary.is_drill) else ""
    blocks: list[Block] = []
    if mention:
        blocks.append({"type": "section", "text": _markup(mention)})
    blocks.append({"type": "section", "text": _plain(line, _MAX_SECTION_LENGTH)})
    return SlackMessage(f"{mention} {escape(line, _MAX_SECTION_LENGTH)}".strip(), tuple(blocks))


def build_result(line: str, details: str) -> SlackMessage:
    """The result of a button for the thread. ``details`` are truncated to one block."""
    blocks = [{"type": "section", "text": _plain(text.clean(line), _MAX_SECTION_LENGTH)}]
    if details:
        blocks.append(_code_block(text.clean(details).strip()))
    return SlackMessage(escape(text.clean(line), _MAX_SECTION_LENGTH), tuple(blocks))


def build_refusal(problem: str, command: str) -> SlackMessage:
    """The message that says why an action is not carried out, and shows the command that does it."""
    line = f"Nothing is changed. {text.clean(problem)}"
    blocks = [{"type": "section", "text": _plain(line, _MAX_SECTION_LENGTH)}]
    if command:
        blocks.append({"type": "section", "text": _plain("To do it with your own permissions:", _MAX_SECTION_LENGTH)})
        blocks += _command_blocks([command])
    return SlackMessage(escape(line, _MAX_SECTION_LENGTH), tuple(blocks))


def build_dialog(dialog: Dialog, metadata: str) -> dict[str, Any]:
    """A modal view that asks for confirmation and a reason."""
    return {
        "type": "modal",
        "callback_id": DIALOG_ID,
        "private_metadata": metadata,
        "title": _plain(dialog.title, _MAX_DIALOG_TITLE_LENGTH),
        "submit": _plain("Confirm", _MAX_DIALOG_TITLE_LENGTH),
        "close": _plain("Cancel", _MAX_DIALOG_TITLE_LENGTH),
        "blocks": [
            {"type": "section", "text": _plain(text.clean(dialog.effect), _MAX_SECTION_LENGTH)},
            *([_REASON_BLOCK] if dialog.requires_reason else []),
        ],
    }


def escape(value: str, limit: int) -> str:
    """Replaces &, < and > by entities. The result has at most ``limit`` characters and only complete entities."""
    if len(value) <= limit:
        escaped = "".join(_ENTITIES.get(character, character) for character in value)
        if text.utf16_length(escaped) <= limit:
            return escaped
    parts: list[str] = []
    free = limit - len(text.ELLIPSIS)
    for character in value:
        part = _ENTITIES.get(character, character)
        free -= text.utf16_length(part)
        if free < 0:
            break
        parts.append(part)
    return "".join(parts) + text.ELLIPSIS


def _plain(value: str, limit: int) -> Block:
    return {"type": "plain_text", "text": escape(value, limit), "emoji": False}


def _markup(value: str) -> Block:
    return {"type": "mrkdwn", "text": value, "verbatim": True}


def _code_block(value: str) -> Block:
    """Preformatted text, truncated to one block."""
    if "`" in value:  # it would end the code block
        return {"type": "section", "text": _plain(value, _MAX_SECTION_LENGTH)}
    return {"type": "section", "text": _markup(f"```\n{escape(value, _MAX_SECTION_LENGTH - _FENCE_LENGTH)}\n```")}


def _button_block(summary: NoticeSummary) -> Block:
    value = {"namespace": summary.namespace, "canary": summary.canary, "key": summary.dedup_key}
    values = {Button.REVERT: value | {"to": summary.revert_target}}
    return {
        "type": "actions",
        "elements": [
            {
                "type": "button",
                "action_id": f"{BUTTON_PREFIX}{button}",
                "value": json.dumps(values.get(button, value)),
                **_BUTTONS[button],
                "text": _plain(_BUTTONS[button]["text"], _MAX_DIALOG_TITLE_LENGTH),
            }
            for button in summary.buttons
        ],
    }


def _context_block(summary: NoticeSummary) -> Block:
    name = text.to_single_line(f"pullback · {summary.namespace}/{summary.record}")
    return {"type": "context", "elements": [_plain(name, _MAX_FIELD_LENGTH)]}


def _fact_blocks(facts: Sequence[Fact], free: int) -> list[Block]:
    fields: list[Block] = []
    for fact in facts[:_MAX_FACTS]:
        name = text.to_single_line(fact.name)
        value = text.clean(fact.value).strip()
        field = _plain(f"{name}: {value or '-'}", _MAX_FIELD_LENGTH)
        free -= text.utf16_length(field["text"])
        if free < 0:
            break
        fields.append(field)
    sections = itertools.batched(fields, _MAX_FIELDS_PER_SECTION, strict=False)
    return [{"type": "section", "fields": list(section)} for section in sections]


def _command_blocks(commands: Sequence[str]) -> list[Block]:
    blocks: list[Block] = []
    free = _MAX_TOTAL_LENGTH // 2
    for command in commands[:_MAX_COMMANDS]:
        value = text.clean(command).strip()
        escaped = escape(value, 2 * _MAX_SECTION_LENGTH)
        # A truncated command could have another effect, so a long one is left out.
        if not value or text.utf16_length(escaped) > min(_MAX_SECTION_LENGTH - _FENCE_LENGTH, free):
            continue
        free -= text.utf16_length(escaped)
        blocks.append(_code_block(value))
    return blocks


def _link_blocks(links: Sequence[Link]) -> list[Block]:
    selected: list[str] = []
    free = _MAX_SECTION_LENGTH
    for link in filter(None, map(_format_link, links[:_MAX_LINKS])):
        free -= text.utf16_length(link) + 3
        if free < 0:
            break
        selected.append(link)
    return [{"type": "section", "text": _markup(" · ".join(selected))}] if selected else []


def _format_link(link: Link) -> str:
    """Formats a link as ``<url|name>``. Empty for a URL that could end the markup early, or is not http or https."""
    url = link.url
    is_valid = url.startswith(("http://", "https://")) and len(url) <= _MAX_URL_LENGTH and text.clean(url) == url
    if not is_valid or any(character.isspace() or character in '<>|`"' for character in url):
        return ""
    name = text.to_single_line(link.name.translate(_MARKUP)) or "link"
    return f"<{escape(url, 5 * _MAX_URL_LENGTH)}|{escape(name, _MAX_LINK_NAME_LENGTH)}>"


def _text_length(block: Block) -> int:
    return text.utf16_length("".join(_collect_texts(block)))


def _collect_texts(block: Block) -> Iterable[str]:
    """The texts of a block, or of one of its elements or text objects."""
    own = block.get("text")
    if isinstance(own, dict):
        yield own["text"]
    elif own:
        yield own
    for one in (*block.get("elements", ()), *block.get("fields", ())):
        yield from _collect_texts(one)
