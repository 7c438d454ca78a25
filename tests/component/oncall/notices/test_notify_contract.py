"""Requirements for all channels, tested with fake servers that can fail."""

import re
import traceback
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest

from daemon.model.account import Account
from daemon.model.notice import ChannelStyle, Fact, Link, NoticeAction, RollbackState, Severity
from daemon.oncall.notices import notifiers
from daemon.util import errors
from tests.support.servers import notifier_servers, notifier_setup
from tests.support.servers.notifier_setup import KINDS, ChannelSetup

MARKUP = (
    "<!channel> <@U1> @here", "<https://evil.example|click>", "[click](https://evil.example)", "*b* __i__ ~s~ :boom:",
    "`c` ```x```", '<b>& "q" &amp;', "{{x}} ${y} \\n",
)  # fmt: skip
ESCALATIONS = {
    ChannelStyle.CHAT: NoticeAction.REPLY,
    ChannelStyle.INCIDENT: NoticeAction.OPEN,
    ChannelStyle.EVENTS: NoticeAction.EVENT,
}
"""What a channel gets if a person must act, by its style."""
LONG = "ü😀<&>" * 20_000


@pytest.fixture(params=[*KINDS, "kubernetes-events"])
async def setup_channel(request: pytest.FixtureRequest, tmp_path: Path) -> AsyncIterator[ChannelSetup]:
    async with notifier_setup.setup_channel(request.param, tmp_path) as created:
        yield created


@pytest.mark.parametrize("kind", notifiers.find_kinds())
def test_all_kinds_of_channels_are_tested(kind: str) -> None:
    is_tested = kind in KINDS or kind == "kubernetes-events"
    assert is_tested, f"add a NotifierSample for {kind} to KINDS in tests/support/servers/notifier_setup.py"


async def test_a_notice_is_delivered_once_and_returns_a_reference(setup_channel: ChannelSetup) -> None:
    reference = await setup_channel.deliver_summary()

    assert reference
    assert len(setup_channel.shown()) == 1


async def test_a_notice_that_a_person_must_act_is_shown(setup_channel: ChannelSetup) -> None:
    reference = await setup_channel.deliver_summary()
    is_incident = setup_channel.channel.style is ChannelStyle.INCIDENT
    key = f"{notifier_setup.SUMMARY.dedup_key}{'/escalated' if is_incident else ''}"
    account = Account(notifier_setup.SUMMARY.title, "Users are affected:", "the weight cannot be written")
    summary = notifier_setup.build_summary(
        state=RollbackState.ACTION_REQUIRED, dedup_key=key, account=account, description=account.body
    )
    notice = notifier_setup.build_notice(
        ESCALATIONS[setup_channel.channel.style], "escalated", summary, text=account.body
    )

    await setup_channel.channel.deliver(notice, reference, uncertain=False)

    assert len(setup_channel.shown()) == 2
    assert "the weight cannot be written" in setup_channel.shown()[-1]


FAULTS: list[tuple[notifier_servers.Fault, type[errors.ExternalError]]] = [
    (notifier_servers.status(500), errors.Unavailable),
    (notifier_servers.status(503, body="<html>down</html>", content_type="text/html"), errors.Unavailable),
    (notifier_servers.throttled(), errors.RateLimited),
    (notifier_servers.status(400), errors.Rejected),
    (notifier_servers.HANG, errors.Unavailable),
    (notifier_servers.RESET, errors.Unavailable),
    (notifier_servers.LOST, errors.Unavailable),
]


@pytest.mark.parametrize(
    ("fault", "expected"), FAULTS, ids=lambda one: f"{getattr(one, 'what', '')}{getattr(one, 'status', '')}"
)
async def test_failures_are_mapped_to_our_errors(
    setup_channel: ChannelSetup, fault: notifier_servers.Fault, expected: type[errors.ExternalError]
) -> None:
    setup_channel.fail(fault)

    with pytest.raises(expected) as caught:
        await setup_channel.deliver_summary()

    assert type(caught.value) is expected
    if isinstance(caught.value, errors.RateLimited):
        assert caught.value.retry_after == 7


async def test_an_access_error_is_temporary(setup_channel: ChannelSetup) -> None:
    """A notification must not be lost because of a wrong key. Errors of the API server are different."""
    setup_channel.fail(notifier_servers.status(403))
    expected = errors.Rejected if setup_channel.kind == "kubernetes-events" else errors.Unavailable

    with pytest.raises(expected) as caught:
        await setup_channel.deliver_summary()

    assert isinstance(caught.value, expected)


@pytest.mark.parametrize(
    "fault", [notifier_servers.LOST, notifier_servers.RESET, notifier_servers.HANG], ids=lambda one: one.what
)
async def test_a_notice_is_not_repeated_after_a_lost_response(
    setup_channel: ChannelSetup, fault: notifier_servers.Fault
) -> None:
    setup_channel.fail(fault)
    with pytest.raises(errors.Unavailable):
        await setup_channel.deliver_summary()

    reference = await setup_channel.deliver_summary(uncertain=True)

    is_detected = setup_channel.kind not in KINDS or KINDS[setup_channel.kind].detects_repetitions
    expected = 1 if is_detected or fault is not notifier_servers.LOST else 2
    assert len(setup_channel.shown()) == expected
    assert reference
    assert await setup_channel.deliver_summary(uncertain=True, reference=reference) == reference
    assert len(setup_channel.shown()) == expected


async def test_another_rollback_is_delivered_separately(setup_channel: ChannelSetup) -> None:
    await setup_channel.deliver_summary()
    other = notifier_setup.build_summary(
        dedup_key="pullback/test/podinfo-def/2", record="podinfo-def", record_uid="2", title="Another"
    )
    await setup_channel.deliver_summary(other)

    assert len(setup_channel.shown()) == 2


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("fault", [403, 500, 429])
async def test_an_error_contains_no_credential_of_the_response(kind: str, fault: int, tmp_path: Path) -> None:
    async with notifier_setup.setup_channel(kind, tmp_path) as setup_channel:
        credential = KINDS[kind].credential
        response = f"bad key {credential} for /hooks/T0SECRETPATH?token=q-secret-value"
        setup_channel.fail(notifier_servers.status(fault, body=f"{response} {'x' * 5000}", content_type="text/html"))
        with pytest.raises(errors.ExternalError) as caught:
            await setup_channel.deliver_summary()

        error = "".join(traceback.format_exception(caught.value))
        assert len(str(caught.value)) < 600
        assert credential not in error
        if kind == "webhook":
            assert "SECRETPATH" not in error
            assert "q-secret-value" not in error


@pytest.mark.parametrize("kind", KINDS)
async def test_a_missing_server_is_a_temporary_error_without_credentials(kind: str, tmp_path: Path) -> None:
    entry = notifier_setup.entry(kind, "http://127.0.0.1:1/hooks/T0SECRETPATH", tmp_path)
    async with notifier_setup.notifier_dependencies() as dependencies:
        channel = notifiers.build({"it": entry}, dependencies)["it"]
        with pytest.raises(errors.Unavailable, match=r"127\.0\.0\.1:1") as caught:
            await channel.deliver(notifier_setup.build_notice(KINDS[kind].first_action), "", uncertain=False)

    assert KINDS[kind].credential not in "".join(traceback.format_exception(caught.value))
    assert kind != "webhook" or "SECRETPATH" not in str(caught.value)


@pytest.mark.parametrize("markup", MARKUP)
async def test_markup_in_texts_stays_text(setup_channel: ChannelSetup, markup: str) -> None:
    text = f"begin {markup} end"
    summary = notifier_setup.build_summary(
        title=text, description=text, revision=text, facts=(Fact(text, text), Fact("", "")), commands=(text,),
        links=(Link(markup, "https://runbooks.example/x"),),
    )  # fmt: skip

    await setup_channel.deliver_summary(summary)

    [shown] = setup_channel.shown()
    hint = "escape markup, and do not truncate a text of up to 40 characters, including the name of a fact"
    assert text in shown, hint
    assert shown.count("begin ") == shown.count(text), hint


@pytest.mark.parametrize("state", list(RollbackState))
async def test_long_texts_are_truncated_to_the_limits_of_the_channel(
    setup_channel: ChannelSetup, state: RollbackState
) -> None:
    summary = notifier_setup.build_summary(
        state=state, title=LONG, description=LONG, revision=LONG,
        facts=tuple(Fact(f"{number}{LONG}", LONG) for number in range(300)),
        commands=(LONG,) * 300, links=tuple(Link(LONG, f"https://runbooks.example/{n}") for n in range(300)),
    )  # fmt: skip

    await setup_channel.deliver_summary(summary)

    assert len(setup_channel.shown()) == 1


@pytest.mark.parametrize("character", ["語", "&", '"'])
async def test_all_texts_together_are_within_the_limits_of_the_channel(
    setup_channel: ChannelSetup, character: str
) -> None:
    """No text is too long alone. Some services count bytes, or characters after escaping."""
    lengths = (100, 450, 950, 1_900, 2_900)
    for length in lengths:
        text = character * length
        summary = notifier_setup.build_summary(
            dedup_key=f"pullback/test/{length}/1", record=f"podinfo-{length}", title=text, description=text,
            revision=text, facts=tuple(Fact(f"{number}", text) for number in range(50)), commands=(text,) * 20,
            links=tuple(Link(text, f"https://runbooks.example/{'x' * 900}") for _ in range(20)),
        )  # fmt: skip
        await setup_channel.deliver_summary(summary)

    assert len(setup_channel.shown()) == len(lengths)


async def test_a_command_is_complete_or_left_out(setup_channel: ChannelSetup) -> None:
    """A truncated command could have another effect."""
    lengths = {"first": 10, "longest": 16_000, "longer": 4_100, "long": 3_990, "patch": 2_700, "last": 10}
    commands = tuple(f"begin-{name}-{'x' * length}-end-{name}." for name, length in lengths.items())
    await setup_channel.deliver_summary(
        notifier_setup.build_summary(commands=commands, state=RollbackState.ACTION_REQUIRED)
    )

    (shown_text,) = setup_channel.shown()
    for name in lengths:
        assert shown_text.count(f"begin-{name}-") == shown_text.count(f"-end-{name}."), name
    if setup_channel.kind != "kubernetes-events":
        assert [shown_text.count(f"-end-{name}.") for name in ("first", "patch", "last")] == [1, 1, 1], (
            "show a command of 2,700 characters and two short ones, each once; see delivery.select_commands"
        )


async def test_long_keys_stay_different(setup_channel: ChannelSetup) -> None:
    names = [f"{'n' * 253}", f"{'n' * 252}m"]
    for uid, name in enumerate(names):
        await setup_channel.deliver_summary(
            notifier_setup.build_summary(
                dedup_key=f"pullback/test/{name}/{uid}", record=name, record_uid=f"{uid}", canary=name, canary_uid="c"
            )
        )

    assert len(setup_channel.shown()) == 2


@pytest.mark.parametrize("text", ["日本語 😀 ünï", "a\x00b\x1b[31mc\r\nd", "lone \ud800 half", "\u202egnol", " ", ""])
async def test_any_unicode_text_is_delivered(setup_channel: ChannelSetup, text: str) -> None:
    summary = notifier_setup.build_summary(
        title=text, description=text, revision=text, facts=(Fact(text, text),), commands=(text,),
        links=(Link(text, "https://runbooks.example/"),),
    )  # fmt: skip

    await setup_channel.deliver_summary(summary)

    [shown] = setup_channel.shown()
    assert not re.search("[\x00\x1b\ud800\u202e]", shown)
    if text.startswith("日"):
        assert text in shown


@pytest.mark.parametrize("severity", list(Severity))
async def test_all_severities_are_delivered(setup_channel: ChannelSetup, severity: Severity) -> None:
    await setup_channel.deliver_summary(notifier_setup.build_summary(severity=severity))

    assert len(setup_channel.shown()) == 1


async def test_a_dry_run_is_marked(setup_channel: ChannelSetup) -> None:
    await setup_channel.deliver_summary(notifier_setup.build_summary(dry_run=True))

    [shown] = setup_channel.shown()
    assert "DRY RUN" in shown or "dryRun: True" in shown


@pytest.mark.parametrize("kind", [kind for kind, one in KINDS.items() if one.first_action is not NoticeAction.EVENT])
async def test_an_unsupported_action_is_rejected(kind: str, tmp_path: Path) -> None:
    async with notifier_setup.setup_channel(kind, tmp_path) as setup_channel:
        with pytest.raises(errors.Rejected):
            await setup_channel.channel.deliver(notifier_setup.build_notice(NoticeAction.EVENT), "", uncertain=False)


@pytest.mark.parametrize("kind", KINDS)
async def test_a_replaced_credential_is_used(kind: str, tmp_path: Path) -> None:
    async with notifier_setup.setup_channel(kind, tmp_path) as setup_channel:
        setup_channel.write_secret("somebody-elses-key")
        with pytest.raises(errors.Unavailable):
            await setup_channel.deliver_summary()
        setup_channel.write_secret("")  # during the replacement, the last valid key stays in use
        with pytest.raises(errors.Unavailable):
            await setup_channel.deliver_summary()
        setup_channel.write_secret(KINDS[kind].credential)

        await setup_channel.deliver_summary()

        assert len(setup_channel.shown()) == 1


@pytest.mark.parametrize("kind", sorted(KINDS.keys() - {"slack"}))
@pytest.mark.parametrize("code", [301, 307, 308])
async def test_a_redirect_is_not_followed(kind: str, code: int, tmp_path: Path) -> None:
    async with (
        notifier_servers.RecordingWebhook() as redirect_target,
        notifier_setup.setup_channel(kind, tmp_path) as setup_channel,
    ):
        setup_channel.fail(notifier_servers.Fault("status", code, {"Location": redirect_target.url}))
        with pytest.raises(errors.Rejected):
            await setup_channel.deliver_summary()

        assert redirect_target.requests == []


RETRY_AFTER: list[tuple[str, Any]] = [
    ("0", 1), ("12", 12), ("99999999999999", 3600), ("", 30), ("soon", 30), ("-5", 30), ("1.5", 30), ("²", 30),
    ("Fri, 01 Jan 99999999999 00:00:00 GMT", 30), ("Fri, 31 Dec 9999 23:59:59 -2359", 3600),
    ("Wed, 21 Oct 2015 07:28:00 GMT", 1), ("Wed, 21 Oct 2099 07:28:00 GMT", 3600),
]  # fmt: skip


@pytest.mark.parametrize("kind", KINDS)
async def test_the_retry_delay_is_limited(kind: str, tmp_path: Path) -> None:
    async with notifier_setup.setup_channel(kind, tmp_path) as setup_channel:
        for value, expected in RETRY_AFTER:
            if not value.isascii():
                continue
            setup_channel.fail(notifier_servers.throttled(value))
            with pytest.raises(errors.RateLimited) as caught:
                await setup_channel.deliver_summary()
            assert caught.value.retry_after == expected, value
