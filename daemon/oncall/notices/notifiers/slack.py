"""One Slack message per rollback, which is updated, with replies in its thread.

The bot needs the scope ``chat:write`` and must be a member of the channel. If the response to a request is lost,
Pullback searches for the message by its metadata, so that it does not post it twice. This needs ``channels:history``,
or ``groups:history`` for a private channel. See docs.slack.dev/reference/methods for methods, errors and limits.
"""

import asyncio
import dataclasses
import logging
from collections.abc import Awaitable, Callable, Mapping
from typing import Annotated, Any

import aiohttp
import pydantic
import yarl

# The SDK needs 4 MB, so it is loaded only if Slack is configured.
lazy from slack_sdk.errors import SlackApiError
lazy from slack_sdk.web.async_client import AsyncWebClient
lazy from slack_sdk.web.async_slack_response import AsyncSlackResponse

from daemon.model.notice import ChannelStyle, Notice, NoticeAction, RollbackState
from daemon.oncall.notices.notifiers import NotifierDependencies, NotifierOptions, Timeout, slack_blocks
from daemon.settings.fields import Group, HttpUrl, Secret, SecretFile
from daemon.util import errors
from daemon.util.http import http_responses
from daemon.util.parsing.lenient import mapping, sequence

KIND = "slack"

EVENT_TYPE = "pullback_rollback"
"""The type of the metadata by which Pullback recognizes its own messages."""

# Errors that Slack returns with status 200, by what they mean for the delivery.
_TEMPORARY_ERRORS = frozenset({
    "external_channel_migrating", "fatal_error", "internal_error", "request_timeout", "service_unavailable",
    "team_added_to_org", "update_failed",
})  # fmt: skip
_RATE_LIMIT_ERRORS = frozenset({"ratelimited", "rate_limited"})
_ACCESS_ERRORS = frozenset({
    "access_denied", "accesslimited", "account_inactive", "app_access_restricted", "channel_not_found",
    "ekm_access_denied", "enterprise_is_restricted", "invalid_auth", "is_archived", "is_inactive",
    "message_limit_exceeded", "messages_tab_disabled", "missing_scope", "no_permission", "not_allowed_token_type",
    "not_authed", "not_in_channel", "org_login_required", "posting_to_channel_denied",
    "posting_to_general_channel_denied", "restricted_action", "restricted_action_non_threadable_channel",
    "restricted_action_read_only_channel", "restricted_action_thread_locked", "restricted_action_thread_only_channel",
    "team_access_not_granted", "team_not_found", "token_expired", "token_revoked", "two_factor_setup_required",
})  # fmt: skip
"""The errors that a person can correct in Slack, so that the delivery is repeated."""
_MESSAGE_LOST_ERRORS = frozenset({
    "cannot_reply_to_message", "cant_update_message", "edit_window_closed", "message_not_found", "thread_not_found",
})  # fmt: skip
"""The errors that mean that the message was deleted, or can no longer be changed."""

_MESSAGES_PER_PAGE = 200
"""How many messages the search for a message reads with one request."""
_MAX_PAGES = 5
"""The most pages that the search for a message reads."""
_CLOCK_TOLERANCE_SECONDS = 300
_MAX_PROBLEM_LENGTH = 500

SlackUser = Annotated[str, pydantic.Field(pattern=r"^[UW][A-Z0-9]{2,20}$")]
"""A member ID in Slack. It identifies a person, whose name and e-mail address can change."""


def _check_kubernetes_user(name: str) -> str:
    # The name becomes an HTTP header, and a part of an annotation with several names.
    if not name.isascii() or not name.isprintable() or "," in name or name != name.strip():
        raise ValueError("expected printable ASCII without a comma")
    if name.startswith("system:"):
        raise ValueError("expected the name of a person, not of a component of Kubernetes")
    return name


KubernetesUser = Annotated[
    str, pydantic.Field(min_length=1, max_length=253), pydantic.AfterValidator(_check_kubernetes_user)
]
"""A user name as ``kubectl auth whoami`` prints it."""

_CHANNEL_MENTIONS = "<!here>", "<!channel>", "<!everyone>"
"""The mentions of a whole channel. In a thread, they notify nobody."""
_MENTION = r"^(<(!here|!channel|!everyone|!subteam\^[A-Z0-9]+|@[A-Z0-9]+)>( |$))*$"


class ButtonOptions(Group):
    """Buttons in the messages. Slack sends the clicks through Socket Mode, so Pullback needs no public port."""

    app_token_file: SecretFile
    """A file with an app-level token (``xapp-...``) that has the scope ``connections:write``."""
    users: dict[SlackUser, KubernetesUser]
    """Kubernetes users by Slack member ID: ``{U012AB3CD: ada@example.com}``. Pullback carries out an action as this
    user, by impersonation. Other people cannot use the buttons."""


class Options(NotifierOptions):
    """``kind: slack``."""

    token_file: SecretFile
    """A file with the bot token (``xoxb-...``)."""
    channel: Annotated[str, pydantic.Field(min_length=1, max_length=80, pattern=r"^\S+$")]
    """The id of the channel (``C0123456789``). With a name instead, Pullback can post a message twice if the response
    of Slack is lost."""
    api_url: HttpUrl = "https://slack.com/api/"
    """The URL of the API. Change it for GovSlack or a proxy."""
    timeout: Timeout = 10.0
    """Time limit of one request."""
    mention: Annotated[str, pydantic.Field(pattern=_MENTION)] = ""
    """The mention to add to each page: ``<!subteam^S0123>``, ``<@U0123>`` or ``<!here>``."""
    buttons: ButtonOptions | None = None
    """Buttons for actions: ``app_token_file`` and ``users``. By default, messages have none."""


def build(options: Options, dependencies: NotifierDependencies) -> SlackNotifier:
    return SlackNotifier(options, dependencies)


class SlackNotifier:
    """Implements ``Notifier``. A reference is ``<channel id>:<ts>`` of the message about the rollback."""

    style = ChannelStyle.CHAT
    closes_incidents = False

    def __init__(self, options: Options, dependencies: NotifierDependencies) -> None:
        self.options = options
        self._mention = options.mention
        self._channel = options.channel
        self._channel_id = options.channel
        """The ID of the channel, which Slack returns when a message is posted. The search for messages needs it."""
        self.slack = SlackClient(options, dependencies)

    async def deliver(self, notice: Notice, reference: str, *, uncertain: bool) -> str:
        match notice.action:
            case NoticeAction.POST:
                return await self._post_or_update(notice, reference, uncertain=uncertain)
            case NoticeAction.REPLY if not reference:
                raise errors.Unavailable("Slack: the message is not posted yet, so there is no thread for the reply")
            case NoticeAction.REPLY:
                return await self._reply(notice, reference, uncertain=uncertain)
            case _:
                raise errors.Rejected(f"Slack: unsupported action {notice.action}")

    async def _post_or_update(self, notice: Notice, reference: str, *, uncertain: bool) -> str:
        if reference and await self._update(notice, reference):
            return reference
        found = await self._find_message(notice) if uncertain else ""
        if found and await self._update(notice, found):
            return found
        # A message that replaces a deleted one calls nobody again.
        message = self._build_message(notice, may_mention=not reference and notice.action is NoticeAction.POST)
        return await self._post(message, notice, self._channel)

    def _build_message(self, notice: Notice, *, may_mention: bool = True) -> slack_blocks.SlackMessage:
        """Builds the message, with the mention if it is a page. An update keeps the mention, and Slack notifies
        nobody."""
        mention = self._mention if notice.is_page and may_mention else ""
        return slack_blocks.build_message(notice.summary, has_buttons=self.options.buttons is not None, mention=mention)

    async def _update(self, notice: Notice, reference: str) -> bool:
        """Updates the message that ``reference`` names. Returns False if it does not exist any more."""
        channel, _, ts = reference.partition(":")
        message = self._build_message(notice)
        try:
            await self.slack.call(
                self.slack.api.chat_update,
                channel=channel,
                ts=ts,
                text=message.text,
                blocks=message.blocks,
                metadata=_build_metadata(notice),
                link_names=False,
                parse="none",
            )
        except errors.NotFound:
            return False
        return True

    async def _reply(self, notice: Notice, reference: str, *, uncertain: bool) -> str:
        reply = slack_blocks.build_reply(notice, self._mention)
        if any(mention in reply.text for mention in _CHANNEL_MENTIONS):
            await self._call_channel(reply, notice, uncertain=uncertain)
            return reference
        if uncertain and await self._has_reply(notice, reference):
            return reference
        try:
            await self._post(reply, notice, reference)
        except errors.NotFound:
            # A person has deleted the message. The reply is still important, so the message is posted again.
            reference = await self._post_or_update(notice, "", uncertain=True)
            try:
                await self._post(reply, notice, reference)
            except errors.NotFound as error:
                raise errors.Rejected(str(error)) from error
        return reference

    async def _call_channel(self, message: slack_blocks.SlackMessage, notice: Notice, *, uncertain: bool) -> None:
        """Posts a reply that mentions the whole channel as a message of its own.

        The message has its own key, so that no search takes it for the message about the rollback.
        """
        summary = dataclasses.replace(notice.summary, dedup_key=f"{notice.summary.dedup_key}/{notice.key}")
        call = dataclasses.replace(notice, summary=summary)
        if not (uncertain and await self._find_message(call)):
            await self._post(message, call, self._channel)

    async def _post(self, message: slack_blocks.SlackMessage, notice: Notice, destination: str) -> str:
        """Posts a message, and returns its reference.

        ``destination`` is a channel, or the reference of the message to which this one replies.
        """
        channel, _, thread = destination.partition(":")
        # Slack notifies only people who follow the thread. If a person must act, the reply is also shown in the
        # channel.
        broadcast = True if thread and notice.summary.state is RollbackState.ACTION_REQUIRED else None
        response = await self.slack.call(
            self.slack.api.chat_postMessage,
            channel=channel,
            text=message.text,
            blocks=message.blocks,
            thread_ts=thread or None,
            reply_broadcast=broadcast,
            metadata=_build_metadata(notice),
            mrkdwn=bool(thread),
            parse="none",
            link_names=False,
            unfurl_links=False,
            unfurl_media=False,
        )

        if not response.get("channel") or not response.get("ts"):
            raise errors.Unavailable("Slack: chat.postMessage answered without channel and ts")
        if not thread:
            self._channel_id = str(response["channel"])
        return f"{response['channel']}:{response['ts']}"

    async def _find_message(self, notice: Notice) -> str:
        """The reference of the message about this rollback. Empty if it does not exist or cannot be searched."""

        def is_match(message: dict[str, Any]) -> bool:
            is_reply = message.get("thread_ts", message.get("ts")) != message.get("ts")
            return not is_reply and read_payload(message).get("dedup_key") == notice.summary.dedup_key

        oldest = f"{notice.summary.received_at.timestamp() - _CLOCK_TOLERANCE_SECONDS:.6f}"
        history = self.slack.api.conversations_history
        ts = await self.slack.search(history, is_match, channel=self._channel_id, oldest=oldest, inclusive=True)
        return f"{self._channel_id}:{ts}" if ts else ""

    async def _has_reply(self, notice: Notice, reference: str) -> bool:
        channel, _, thread = reference.partition(":")
        payload = _build_metadata(notice)["event_payload"]

        def is_match(message: dict[str, Any]) -> bool:
            return message.get("ts") != thread and read_payload(message) == payload

        return bool(await self.slack.search(self.slack.api.conversations_replies, is_match, channel=channel, ts=thread))


class SlackClient:
    """Calls Slack's API and maps its errors. It does not retry, because the caller repeats the delivery."""

    def __init__(self, options: Options, dependencies: NotifierDependencies) -> None:
        self._timeout = options.timeout
        self._clock = dependencies.clock
        self._token = Secret(options.token_file)
        self._name = f"Slack at {yarl.URL(options.api_url).origin()}"
        # The SDK writes complete requests to its debug log.
        logger = logging.getLogger(__name__)
        logger.setLevel(logging.WARNING)
        self.api = AsyncWebClient(
            base_url=options.api_url, session=dependencies.session, logger=logger, retry_handlers=[]
        )
        # The SDK ignores NO_PROXY. The session uses all proxy variables.
        self.api.proxy = None

    async def call(self, method: Callable[..., Awaitable[AsyncSlackResponse]], **arguments: Any) -> AsyncSlackResponse:
        """Calls a method of the API. Raises NotFound if the message is gone, and the errors of ``Notifier``."""
        self.api.token = self._token.read()
        try:
            # The SDK sets no timeout for a session of the caller.
            async with asyncio.timeout(self._timeout):
                return await method(**arguments)
        except SlackApiError as error:
            # Without its cause, whose text contains the whole response.
            raise self._map_error(error) from None
        except TimeoutError as error:
            raise errors.Unavailable(f"{self._name}: no answer within {self._timeout:g} s") from error
        except (aiohttp.ClientError, OSError) as error:
            raise errors.Unavailable(f"{self._name}: {http_responses.describe(error)}") from None
        except (AttributeError, LookupError, RecursionError, ValueError) as error:
            # The SDK raises these if the response is not a JSON object, for example the error page of a proxy.
            raise errors.Unavailable(f"{self._name}: expected a JSON object in the answer") from error

    async def search(
        self,
        method: Callable[..., Awaitable[AsyncSlackResponse]],
        is_match: Callable[[dict[str, Any]], bool],
        **arguments: Any,
    ) -> str:
        """The ``ts`` of the first message that matches. Empty if there is none, or without the permission to search."""
        cursor: str | None = None
        for _ in range(_MAX_PAGES):
            try:
                page = await self.call(
                    method, limit=_MESSAGES_PER_PAGE, include_all_metadata=True, cursor=cursor, **arguments
                )
            except errors.Rejected, errors.NotFound, http_responses.AccessError:
                # A repeated message is better than a missing one.
                return ""
            for message in sequence(page.get("messages")):
                if isinstance(message, dict) and is_match(message):
                    return str(message.get("ts", ""))
            cursor = mapping(page.get("response_metadata")).get("next_cursor")
            if not cursor:
                break
        return ""

    def _map_error(self, error: SlackApiError) -> errors.ExternalError:
        response = error.response
        status = int(getattr(response, "status_code", 0) or getattr(response, "status", 0))
        data = mapping(getattr(response, "data", None))
        code = str(data.get("error") or "")
        details = sequence(mapping(data.get("response_metadata")).get("messages"))
        reason = f"{code} {'; '.join(map(str, details))}".strip() or "no reason given"
        problem = f"{self._name}: HTTP {status}: {reason}"
        problem = http_responses.hide(problem, [self._token.read()])[:_MAX_PROBLEM_LENGTH]

        if code in _MESSAGE_LOST_ERRORS:
            return errors.NotFound(problem)
        if status == 429 or code in _RATE_LIMIT_ERRORS:
            headers = getattr(response, "headers", {})
            return errors.RateLimited(problem, http_responses.retry_after(headers, self._clock.now()))
        if code in _ACCESS_ERRORS or status in http_responses.ACCESS_STATUSES:
            return http_responses.AccessError(problem)
        if status == 200:
            is_permanent = code and code not in _TEMPORARY_ERRORS
            return errors.Rejected(problem) if is_permanent else errors.Unavailable(problem)
        return http_responses.error_for_status(problem, status, {}, self._clock)


def _build_metadata(notice: Notice) -> dict[str, Any]:
    return {"event_type": EVENT_TYPE, "event_payload": {"dedup_key": notice.summary.dedup_key, "key": notice.key}}


def read_payload(message: object) -> Mapping[str, Any]:
    """The metadata of a message of Pullback. Empty for other messages."""
    metadata = mapping(mapping(message).get("metadata"))
    return mapping(metadata.get("event_payload")) if metadata.get("event_type") == EVENT_TYPE else {}
