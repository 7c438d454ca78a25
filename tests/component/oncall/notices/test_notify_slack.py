"""Slack: the message of a rollback, its replies, and the search after a lost response."""

import json
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web

from daemon.model.notice import Fact, Link, NoticeAction, RollbackState
from daemon.oncall.notices.notifiers import slack_blocks
from daemon.oncall.notices.protocols import Notifier
from daemon.util import errors
from tests.support.servers import notifier_servers, notifier_setup
from tests.support.servers.notifier_setup import build_notice, build_summary
from tests.support.servers.slack_channel import slack_channel


@pytest.fixture
async def chat(tmp_path: Path) -> AsyncIterator[tuple[notifier_servers.RecordingSlack, Notifier]]:
    async with slack_channel(tmp_path, mention="<!subteam^S0ONCALL>") as made:
        yield made


Chat = tuple[notifier_servers.RecordingSlack, Notifier]


async def post(channel: Notifier, reference: str = "", *, uncertain: bool = False, **changes: Any) -> str:
    return await channel.deliver(
        build_notice(NoticeAction.POST, summary=build_summary(**changes)), reference, uncertain=uncertain
    )


async def reply(
    channel: Notifier, reference: str, text: str = "a remark", *, uncertain: bool = False, **changes: Any
) -> str:
    notice = build_notice(NoticeAction.REPLY, "remark-escalated", build_summary(**changes), text=text)
    return await channel.deliver(notice, reference, uncertain=uncertain)


def texts(blocks: list[dict[str, Any]], kind: str) -> list[str]:
    elements = [
        one for block in blocks for one in (block.get("text"), *block.get("fields", ()), *block.get("elements", ()))
    ]
    return [one["text"] for one in elements if one and one["type"] == kind]


async def test_one_message_is_updated_during_the_rollback(chat: Chat) -> None:
    server, channel = chat
    reference = await post(channel)
    second_reference = await post(channel, reference, state=RollbackState.AT_ZERO, title="test/podinfo is at 0%")

    [message] = server.messages
    assert reference == second_reference == f"C0DEPLOYS:{message['ts']}"
    assert len(server.edits) == 1
    assert message["blocks"][0]["text"]["text"] == "🛡️ test/podinfo is at 0%"
    assert message["metadata"] == {
        "event_type": "pullback_rollback",
        "event_payload": {"dedup_key": notifier_setup.SUMMARY.dedup_key, "key": "decided"},
    }


async def test_links_are_not_unfurled_and_names_are_not_linked(chat: Chat) -> None:
    server, channel = chat
    await post(channel)

    [message] = server.messages
    assert (message["unfurl_links"], message["unfurl_media"], message["link_names"], message["parse"]) == (
        False, False, False, "none",
    )  # fmt: skip


async def test_a_reply_mentions_nobody_without_a_required_action(chat: Chat) -> None:
    server, channel = chat
    reference = await post(channel)
    assert await reply(channel, reference, "raised again 3 times") == reference

    [answer] = server.thread(reference.partition(":")[2])
    assert "raised again 3 times" in answer["text"]
    assert "subteam" not in json.dumps(answer)
    assert "reply_broadcast" not in answer


async def test_a_reply_mentions_people_if_an_action_is_required(chat: Chat) -> None:
    server, channel = chat
    reference = await post(channel)
    await reply(channel, reference, "deadline passed", state=RollbackState.ACTION_REQUIRED)

    [answer] = server.thread(reference.partition(":")[2])
    assert texts(answer["blocks"], "mrkdwn") == ["<!subteam^S0ONCALL>"]
    assert answer["text"].startswith("<!subteam^S0ONCALL> ")
    assert answer["reply_broadcast"] is True


async def test_a_dry_run_mentions_nobody(chat: Chat) -> None:
    server, channel = chat
    reference = await post(channel)
    await reply(channel, reference, state=RollbackState.ACTION_REQUIRED, dry_run=True)

    assert "subteam" not in json.dumps(server.messages)


async def test_there_is_no_reply_before_the_message(chat: Chat) -> None:
    with pytest.raises(errors.Unavailable, match="not posted yet"):
        await reply(chat[1], "")


async def test_a_reply_is_not_repeated_after_a_lost_response(chat: Chat) -> None:
    server, channel = chat
    reference = await post(channel)
    server.fail(notifier_servers.LOST)
    with pytest.raises(errors.Unavailable):
        await reply(channel, reference)

    assert await reply(channel, reference, uncertain=True) == reference
    assert len(server.thread(reference.partition(":")[2])) == 1


async def test_a_reply_in_the_channel_is_not_confused_with_the_message(chat: Chat) -> None:
    server, channel = chat
    reference = await post(channel)
    await reply(channel, reference, state=RollbackState.ACTION_REQUIRED)

    assert await post(channel, uncertain=True) == reference
    assert len(server.cards) == 1


async def test_a_message_with_a_lost_response_is_found_and_updated(chat: Chat) -> None:
    server, channel = chat
    server.fail(notifier_servers.LOST)
    with pytest.raises(errors.Unavailable):
        await post(channel)
    for number in range(450):
        server._post({"channel": "C0DEPLOYS", "text": f"chatter {number}"})

    await post(channel, uncertain=True, title="newer")

    assert [one["blocks"][0]["text"]["text"] for one in server.cards if "metadata" in one] == ["⏬ newer"]
    assert sum("history" in request.path for request in server.requests) == 3


async def test_the_search_ends_after_some_pages(chat: Chat) -> None:
    server, channel = chat
    for number in range(1500):
        server._post({"channel": "C0DEPLOYS", "text": f"chatter {number}"})

    await post(channel, uncertain=True)

    assert sum("history" in request.path for request in server.requests) == 5
    assert len([one for one in server.cards if "metadata" in one]) == 1


async def test_without_the_permission_to_search_the_message_is_repeated(chat: Chat) -> None:
    server, channel = chat
    server.scopes = {"chat:write"}
    server.fail(notifier_servers.LOST)
    with pytest.raises(errors.Unavailable):
        await post(channel)

    await post(channel, uncertain=True)

    assert len(server.cards) == 2


async def test_a_temporary_error_of_the_search_prevents_a_second_message(chat: Chat) -> None:
    server, channel = chat
    server.fail(notifier_servers.throttled(path="conversations.history"))

    with pytest.raises(errors.RateLimited):
        await post(channel, uncertain=True)

    assert server.messages == []


async def test_a_channel_with_a_name_is_searched_when_its_id_is_known(tmp_path: Path) -> None:
    async with slack_channel(tmp_path, channel="#deploys") as (server, channel):
        await post(channel, dedup_key="pullback/test/another/1")
        server.fail(notifier_servers.LOST)
        with pytest.raises(errors.Unavailable):
            await post(channel)

        await post(channel, uncertain=True)

        assert len(server.cards) == 2


async def test_a_deleted_message_is_posted_again(chat: Chat) -> None:
    server, channel = chat
    reference = await post(channel)
    server.delete(reference.partition(":")[2])

    new_reference = await post(channel, reference)

    assert new_reference != reference
    assert len(server.cards) == 1


async def test_a_replacement_with_a_lost_response_is_found(chat: Chat) -> None:
    server, channel = chat
    reference = await post(channel)
    server.delete(reference.partition(":")[2])
    server.fail(notifier_servers.Fault("lost", path="chat.postMessage"))
    with pytest.raises(errors.Unavailable):
        await post(channel, reference)

    new_reference = await post(channel, reference, uncertain=True)

    assert [f"C0DEPLOYS:{one['ts']}" for one in server.cards] == [new_reference]


async def test_a_reply_to_a_deleted_message_is_delivered(chat: Chat) -> None:
    server, channel = chat
    reference = await post(channel)
    server.delete(reference.partition(":")[2])

    new_reference = await reply(channel, reference, "a person is needed")

    assert new_reference != reference
    assert len(server.cards) == 1
    assert len(server.thread(new_reference.partition(":")[2])) == 1


SLACK_ERRORS: list[tuple[str, type[errors.ExternalError]]] = [
    *((code, errors.Rejected) for code in (
        "msg_too_long", "invalid_blocks", "a_code_of_tomorrow",
    )),
    *((code, errors.Unavailable) for code in (
        "fatal_error", "internal_error", "service_unavailable", "request_timeout", "update_failed",
        "external_channel_migrating",
        # An administrator can correct these without a change of Pullback.
        "invalid_auth", "channel_not_found", "not_in_channel", "missing_scope", "account_inactive", "is_archived",
        "token_revoked", "message_limit_exceeded", "accesslimited", "restricted_action_read_only_channel",
    )),
    ("ratelimited", errors.RateLimited),
    ("rate_limited", errors.RateLimited),
]  # fmt: skip


@pytest.mark.parametrize(("code", "expected"), SLACK_ERRORS)
async def test_errors_with_status_200(chat: Chat, code: str, expected: type[errors.ExternalError]) -> None:
    server, channel = chat
    server.fail(
        notifier_servers.status(200, body=json.dumps({"ok": False, "error": code}), headers={"Retry-After": "11"})
    )

    with pytest.raises(expected, match=code) as caught:
        await post(channel)

    assert isinstance(caught.value, expected)
    assert not isinstance(caught.value, errors.RateLimited) or caught.value.retry_after == 11


INVALID_RESPONSES = [
    (200, "[1]", "application/json"), (200, "[]", "application/json"), (200, "{", "application/json"),
    (200, "null", "application/json"), (200, "hello", "text/plain"), (200, "<html>", "text/html"),
    (200, '{"ok": true}', "application/json"), (200, '"\\ud800"', "application/json"),
    (502, "<html>", "text/html"), (500, "{", "application/json"), (200, "", "application/gzip"),
]  # fmt: skip


@pytest.mark.parametrize(("status", "body", "kind"), INVALID_RESPONSES)
async def test_the_response_of_a_proxy_is_a_temporary_error(chat: Chat, status: int, body: str, kind: str) -> None:
    server, channel = chat
    server.fail(notifier_servers.status(status, body=body, content_type=kind))

    with pytest.raises(errors.Unavailable):
        await post(channel)


async def test_the_sdk_does_not_retry(tmp_path: Path) -> None:
    async with slack_channel(tmp_path, timeout=10) as (server, channel):
        server.fail(notifier_servers.RESET, notifier_servers.RESET, notifier_servers.throttled("1"))
        for _ in range(3):
            with pytest.raises(errors.ExternalError):
                await post(channel)

        assert len(server.requests) == 3


async def test_the_session_decides_about_proxies(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HTTPS_PROXY", "http://127.0.0.1:1")
    async with slack_channel(tmp_path) as (server, channel):
        await post(channel)

        assert len(server.messages) == 1


def test_texts_are_in_plain_text_objects() -> None:
    markup = "<!channel> @here *b* `c` ```x``` & <https://evil.example|click>"
    message = slack_blocks.build_message(
        build_summary(title=markup, description=markup, facts=(Fact(markup, markup),),
              commands=("kubectl <x> & @here",),
              links=(Link(markup, "https://ok.example/?a=1&b=2"),)), mention=""
    )  # fmt: skip

    mrkdwn_texts = texts(list(message.blocks), "mrkdwn")
    assert mrkdwn_texts == [
        "```\nkubectl &lt;x&gt; &amp; @here\n```",
        "<https://ok.example/?a=1&amp;b=2|&lt;!channel&gt; @here b c x &amp; &lt;https://evil.exampleclick&gt;>",
    ]
    assert not any("<" in one or ">" in one for one in texts(list(message.blocks), "plain_text"))
    assert "<" not in message.text


@pytest.mark.parametrize(
    "url",
    ["javascript:alert(1)", "ftp://x/", "https://x/|y", "https://x/>y", "https://x/ y", "https://x/\ny", "",
     "https://x/" + "y" * 2000, "https://x/\u202ey", 'https://x/"y'],
)  # fmt: skip
def test_an_unsafe_url_is_not_linked(url: str) -> None:
    message = slack_blocks.build_message(build_summary(links=(Link("bad", url),), commands=()), mention="")

    assert texts(list(message.blocks), "mrkdwn") == []


def test_a_command_with_a_backtick_is_not_in_a_code_block() -> None:
    message = slack_blocks.build_message(build_summary(commands=("echo `date`", "x" * 4000, " "), links=()), mention="")

    assert texts(list(message.blocks), "mrkdwn") == []
    assert "echo `date`" in texts(list(message.blocks), "plain_text")
    assert "xxx" not in json.dumps(message.blocks)


@pytest.mark.parametrize("limit", range(1, 40))
def test_no_entity_is_split(limit: int) -> None:
    escaped = slack_blocks.escape("<a>&b&😀<" * 9, limit)

    assert len(escaped.encode("utf-16-le")) // 2 <= limit
    rest = escaped.replace("&amp;", "").replace("&lt;", "").replace("&gt;", "")
    assert "&" not in rest
    assert rest.endswith("…")


async def test_the_fake_server_validates_messages() -> None:
    """Otherwise the other tests would accept invalid messages."""
    server = notifier_servers.RecordingSlack()
    invalid_messages: list[dict[str, Any]] = [
        {"text": ""},
        {"text": "x", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "x" * 151}}]},
        {"text": "x", "blocks": [{"type": "section"}]},
        {"text": "x", "blocks": [{"type": "section", "text": {"type": "plain_text", "text": ""}}]},
        {"text": "x", "blocks": [{"type": "section", "text": {"type": "mrkdwn", "text": "x", "emoji": False}}]},
        {"text": "x", "blocks": [{"type": "context", "elements": []}]},
        {"text": "x", "metadata": {"event_type": "x", "event_payload": {"x": []}}},
        {"text": "x", "thread_ts": "1.1"},
    ]
    for message in invalid_messages:
        assert not server._post({"channel": "C0DEPLOYS", **message})["ok"], message
    assert isinstance(
        await server.answer(notifier_servers.Request("POST", "/api/auth.test", {}, {}, b"")), web.Response
    )


@pytest.mark.parametrize("mention", ["<!here>", "<@U0ANN> <!channel>"])
async def test_a_call_for_the_whole_channel_is_posted_once_outside_the_thread(tmp_path, mention):
    async with slack_channel(tmp_path, mention=mention) as (server, channel):
        reference = await post(channel)
        for uncertain in (False, True):
            assert (
                await reply(channel, reference, uncertain=uncertain, state=RollbackState.ACTION_REQUIRED) == reference
            )
        await reply(channel, reference, "an alert says <!here>")
        assert await post(channel, uncertain=True) == reference

        _, call, remark = server.messages
        assert call["text"].startswith(mention)
        assert server.thread(reference.partition(":")[2]) == [remark]
