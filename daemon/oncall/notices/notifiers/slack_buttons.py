"""Receives and handles clicks on the buttons of Slack messages."""

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Mapping
from typing import Annotated, Any, Protocol

import aiohttp
import pydantic
import yarl
from pydantic import AliasPath, Field

from daemon.model.canary import CanaryRef
from daemon.model.notice import MAX_BUTTON_TARGET_LENGTH, Button, Click, ClickRefusedError, Dialog, Reply
from daemon.oncall.notices.notifiers import slack_blocks
from daemon.oncall.notices.notifiers.slack import EVENT_TYPE, SlackNotifier, read_payload
from daemon.settings.fields import Secret
from daemon.util import errors, system
from daemon.util.concurrency import backoff
from daemon.util.http import http_responses
from daemon.util.parsing import json_reader
from daemon.util.parsing.lenient import mapping

# -- the Socket Mode connection
#
# See docs.slack.dev/apis/events-api/using-socket-mode. The client of Slack's SDK is not used: it has no backoff,
# ignores NO_PROXY, and its errors can contain the URL of the WebSocket, which gives access.

_BACKOFF_INITIAL_SECONDS = 0.5
_BACKOFF_MAX_SECONDS = 60.0
_STABLE_SECONDS = 30.0
"""A connection that has lasted this long counts as stable, so the next one is opened without a long pause."""
_HEARTBEAT_SECONDS = 20.0
_CONNECT_SECONDS = 10.0
_DRAIN_SECONDS = 30.0
_MAX_MESSAGE_BYTES = 1024 * 1024
_MAX_CLICKS = 20
"""The most clicks that are handled at the same time.

A further click is not acknowledged, so Slack reports an error to the person.
"""
_MAX_REMEMBERED = 1000
_PROBLEMS = {
    "too_many_websockets": "the app has too many connections; Slack allows 10, and every replica opens one",
    "link_disabled": "Socket Mode is switched off in the settings of the app",
}
"""The reasons of a ``disconnect`` message that a new connection does not solve. Others only announce a new server."""


class SlackSocket:
    """The connection of one Slack app. Slack sends each click to one of the open connections, so every replica has one.

    An envelope is acknowledged before it is handled, because Slack waits for at most three seconds.
    """

    def __init__(
        self,
        channels: Mapping[str, SlackNotifier],
        handle: Callable[[Mapping[str, Any]], Awaitable[None]],
        session: aiohttp.ClientSession,
        *,
        report: Callable[[str, str], None],
        random_source: system.Random,
    ) -> None:
        """``channels`` are the channels of this app, by their name in the settings. All have buttons.

        ``report`` is called with the names of the channels, and a problem or, after Slack has accepted the connection,
        an empty text.
        """
        self._names = ", ".join(channels)
        channel = next(iter(channels.values()))
        assert channel.options.buttons is not None  # noqa: S101 - see above
        self._slack = channel.slack
        self._app_token = Secret(channel.options.buttons.app_token_file)
        self._is_encrypted = channel.options.api_url.startswith("https:")
        self._session = session
        self._handle = handle
        self._report_to = report
        self._random_source = random_source
        self._handled: deque[str] = deque(maxlen=_MAX_REMEMBERED)
        self._clicks: set[asyncio.Task[None]] = set()
        self._readers: set[asyncio.Task[None]] = set()

    def _report(self, problem: str) -> None:
        self._report_to(self._names, http_responses.hide(problem, [self._app_token.read()]))

    async def run(self) -> None:
        """Keeps a connection to Slack open until it is cancelled."""
        failures = 0
        loop = asyncio.get_running_loop()
        try:
            while True:
                started_at = loop.time()
                try:
                    await self._receive()
                except errors.ExternalError as error:
                    self._report(str(error))
                except Exception as error:  # noqa: BLE001 - reported; a rollback does not depend on Slack
                    self._report(f"unexpected {type(error).__name__}")
                failures = 0 if loop.time() - started_at > _STABLE_SECONDS else failures + 1
                delay = backoff.delay(failures, _BACKOFF_INITIAL_SECONDS, _BACKOFF_MAX_SECONDS, self._random_source)
                await asyncio.sleep(delay if failures else 0)
        finally:
            tasks = [*self._readers, *self._clicks]
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    async def _receive(self) -> None:
        """Opens one connection, and returns when it must be replaced. Raises ExternalError if it fails."""
        socket = await self._connect()
        ended = asyncio.get_running_loop().create_future()
        self._start(self._readers, self._read(socket, ended))
        await ended

    async def _connect(self) -> aiohttp.ClientWebSocketResponse:
        response = await self._slack.call(self._slack.api.apps_connections_open, app_token=self._app_token.read())
        address = str(response.get("url") or "")
        if not address.startswith("wss://" if self._is_encrypted else ("ws://", "wss://")):
            raise errors.Unavailable("Slack: apps.connections.open answered without a wss URL")
        try:
            # As an https URL, because aiohttp does not use HTTPS_PROXY for the scheme wss.
            url = yarl.URL(address.replace("ws", "http", 1), encoded=True)
            async with asyncio.timeout(_CONNECT_SECONDS):
                return await self._session.ws_connect(
                    url, heartbeat=_HEARTBEAT_SECONDS, max_msg_size=_MAX_MESSAGE_BYTES
                )
        except TimeoutError as error:
            raise errors.Unavailable(f"Slack: no WebSocket within {_CONNECT_SECONDS:g} s") from error
        except (aiohttp.ClientError, OSError, ValueError) as error:
            # Without its cause: the text can contain the URL, which gives access.
            raise errors.Unavailable(f"Slack: WebSocket: {http_responses.describe(error)}") from None

    async def _read(self, socket: aiohttp.ClientWebSocketResponse, ended: asyncio.Future[None]) -> None:
        """Reads the messages of one connection. Sets the result of ``ended`` when Slack announces its end.

        Slack still sends clicks through this connection until it closes it, so it is read for some more seconds.
        """
        problem = "Slack: the WebSocket was closed"
        try:
            async with asyncio.timeout(None) as limit, socket:
                async for message in socket:
                    envelope = _decode(message)
                    match envelope.get("type"):
                        case "hello":
                            self._report("")
                        case "disconnect" if not ended.done():
                            reason = envelope.get("reason")
                            if reason in _PROBLEMS:
                                ended.set_exception(errors.Unavailable(f"Slack: {_PROBLEMS[reason]}"))
                            else:
                                ended.set_result(None)
                            limit.reschedule(asyncio.get_running_loop().time() + _DRAIN_SECONDS)
                        case _:
                            await self._acknowledge(socket, envelope)
        except (aiohttp.ClientError, OSError) as error:  # includes TimeoutError
            problem = f"Slack: WebSocket: {http_responses.describe(error)}"
        finally:
            if not ended.done():
                ended.set_exception(errors.Unavailable(problem))

    async def _acknowledge(self, socket: aiohttp.ClientWebSocketResponse, envelope: Mapping[str, Any]) -> None:
        envelope_id = envelope.get("envelope_id")
        payload = envelope.get("payload")
        if not isinstance(envelope_id, str) or len(self._clicks) >= _MAX_CLICKS:
            return
        await socket.send_json({"envelope_id": envelope_id})
        if envelope.get("type") != "interactive" or not isinstance(payload, dict) or envelope_id in self._handled:
            return
        self._handled.append(envelope_id)
        self._start(self._clicks, self._handle_safely(payload))

    @staticmethod
    def _start(tasks: set[asyncio.Task[None]], work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work, name="slack buttons")
        tasks.add(task)
        task.add_done_callback(tasks.discard)

    async def _handle_safely(self, payload: Mapping[str, Any]) -> None:
        try:
            await self._handle(payload)
        except errors.ExternalError as error:
            self._report(str(error))
        except Exception as error:  # noqa: BLE001 - reported; the next click must be handled
            self._report(f"a click was not handled: {type(error).__name__}")


def _decode(message: aiohttp.WSMessage) -> Mapping[str, Any]:
    """Decodes the envelope in a WebSocket message. Returns an empty one if the message is not a JSON object."""
    try:
        envelope = json_reader.loads(message.data) if message.type is aiohttp.WSMsgType.TEXT else None
    except ValueError:
        return {}
    return mapping(envelope)


# -- clicks and confirmed dialogs

_EVIDENCE_KEY = "evidence"
"""The key in the metadata of the reply with the evidence, by which that reply is posted only once."""


class ButtonHandler(Protocol):
    """Carries out the actions of buttons. Both methods raise ClickRefusedError."""

    async def prepare(self, click: Click) -> Dialog | None:
        """The dialog that the person has to confirm. None if the action needs no confirmation."""
        ...

    def run(self, click: Click, reason: str) -> AsyncIterator[Reply]:
        """Carries out the action, and yields its results for the thread."""
        ...


_Id = Annotated[str, Field(pattern=r"^[A-Z0-9]{1,30}$")]
_Name = Annotated[str, Field(min_length=1, max_length=253)]


class _Target(pydantic.BaseModel):
    """The ``value`` of a button."""

    namespace: _Name
    canary: _Name
    key: Annotated[str, Field(max_length=1000)]
    to: Annotated[str, Field(max_length=MAX_BUTTON_TARGET_LENGTH)] = ""


class _ConfirmedTarget(_Target):
    """The ``private_metadata`` of a dialog."""

    button: Button
    message: Annotated[str, Field(max_length=100)]
    choice: Annotated[str, Field(max_length=253)]


def _read_button(action_id: Any) -> str:
    return str(action_id).removeprefix(slack_blocks.BUTTON_PREFIX)


class ButtonClick(pydantic.BaseModel):
    """A payload of type ``block_actions``."""

    person: _Id = Field(validation_alias=AliasPath("user", "id"))
    trigger_id: str
    """Slack accepts it for three seconds."""
    channel: _Id = Field(validation_alias=AliasPath("container", "channel_id"))
    ts: Annotated[str, Field(pattern=r"^[0-9.]{1,30}$", validation_alias=AliasPath("container", "message_ts"))]
    button: Annotated[Button, pydantic.BeforeValidator(_read_button)] = Field(
        validation_alias=AliasPath("actions", 0, "action_id")
    )
    target: pydantic.Json[_Target] = Field(validation_alias=AliasPath("actions", 0, "value"))


class Submission(pydantic.BaseModel):
    """A payload of type ``view_submission``."""

    person: _Id = Field(validation_alias=AliasPath("user", "id"))
    target: pydantic.Json[_ConfirmedTarget] = Field(validation_alias=AliasPath("view", "private_metadata"))
    reason: str | None = Field(
        None, validation_alias=AliasPath("view", "state", "values", slack_blocks.REASON, slack_blocks.REASON, "value")
    )


def read_interaction(payload: Mapping[str, Any]) -> ButtonClick | Submission | None:
    """Parses a click or a confirmed dialog. Returns None if the payload is not about Pullback's buttons."""
    try:
        match payload.get("type"):
            case "block_actions":
                return ButtonClick.model_validate(payload)
            case "view_submission":
                return Submission.model_validate(payload)
    except pydantic.ValidationError:
        return None
    return None


class SlackInteractions:
    """Handles the interactions of one Slack app. ``channels`` are its channels by their name in the settings."""

    def __init__(self, channels: Mapping[str, SlackNotifier], handler: ButtonHandler) -> None:
        self._channels = channels
        self._handler = handler
        self._slack = next(iter(channels.values())).slack
        self._posting_evidence = asyncio.Lock()

    async def handle(self, payload: Mapping[str, Any]) -> None:
        """Handles a click or a confirmed dialog, and ignores payloads that are not about Pullback's buttons.

        Raises ExternalError if Slack does not answer.
        """
        interaction = read_interaction(payload)
        if isinstance(interaction, ButtonClick):
            await self._handle_click(interaction)
        elif interaction is not None:
            click = self._build_click(interaction.person, interaction.target)
            await self._run(click, (interaction.reason or "")[: slack_blocks.MAX_REASON_LENGTH])

    async def _handle_click(self, clicked: ButtonClick) -> None:
        target = _ConfirmedTarget(
            **clicked.target.model_dump(), button=clicked.button, message=f"{clicked.channel}:{clicked.ts}", choice=""
        )
        click = self._build_click(clicked.person, target)

        try:
            dialog = await self._handler.prepare(click)
        except ClickRefusedError as error:
            await self._show_refusal(click, error)
            return
        if dialog is None:
            await self._run(click, "")
            return

        metadata = target.model_copy(update={"choice": dialog.choice}).model_dump_json()
        view = slack_blocks.build_dialog(dialog, metadata)
        try:
            await self._slack.call(self._slack.api.views_open, trigger_id=clicked.trigger_id, view=view)
        except errors.Rejected:
            # The usual cause: the API server was slow, and Slack accepts a dialog for three seconds only.
            await self._show_refusal(click, ClickRefusedError("Slack did not open the dialog. Click the button again."))
            raise

    def _build_click(self, person: str, target: _ConfirmedTarget) -> Click:
        users = {
            name: channel.options.buttons.users.get(person, "")
            for name, channel in self._channels.items()
            if channel.options.buttons is not None
        }
        canary = CanaryRef(target.namespace, target.canary)
        return Click(
            target.button,
            canary,
            key=target.key,
            message=target.message,
            person=person,
            users=users,
            choice=target.choice,
            revert_target=target.to,
        )

    async def _run(self, click: Click, reason: str) -> None:
        try:
            async for reply in self._handler.run(click, reason):
                if reply.details:
                    await self._post_evidence(click, reply)
                else:
                    await self._post(click, reply, click.key)
        except ClickRefusedError as error:
            await self._show_refusal(click, error)

    async def _post_evidence(self, click: Click, reply: Reply) -> None:
        """Posts the evidence unless the thread already has it, for example after a double click."""
        channel, _, thread = click.message.partition(":")
        payload = {"dedup_key": click.key, "key": _EVIDENCE_KEY}

        def is_match(message: dict[str, Any]) -> bool:
            return read_payload(message) == payload

        async with self._posting_evidence:
            replies = self._slack.api.conversations_replies
            if not await self._slack.search(replies, is_match, channel=channel, ts=thread):
                await self._post(click, reply, _EVIDENCE_KEY)

    async def _post(self, click: Click, reply: Reply, key: str) -> None:
        channel, _, thread = click.message.partition(":")
        message = slack_blocks.build_result(reply.text, reply.details)
        metadata = {"event_type": EVENT_TYPE, "event_payload": {"dedup_key": click.key, "key": key}}
        await self._slack.call(
            self._slack.api.chat_postMessage,
            channel=channel,
            thread_ts=thread,
            text=message.text,
            blocks=message.blocks,
            metadata=metadata,
            mrkdwn=False,
            parse="none",
            link_names=False,
            unfurl_links=False,
            unfurl_media=False,
        )

    async def _show_refusal(self, click: Click, error: ClickRefusedError) -> None:
        """Shows a refusal only to the person who has clicked."""
        message = slack_blocks.build_refusal(str(error), error.command)
        await self._slack.call(
            self._slack.api.chat_postEphemeral,
            channel=click.message.partition(":")[0],
            user=click.person,
            text=message.text,
            blocks=message.blocks,
            parse="none",
            link_names=False,
        )
