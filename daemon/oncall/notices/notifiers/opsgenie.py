"""One Opsgenie alert per rollback, through the Alert API (docs.opsgenie.com/docs/alert-api).

Atlassian ends this API on 2027-04-05. Use the kind ``jira-service-management`` instead.
"""

import asyncio
import urllib.parse
from typing import Annotated, Any, Literal, Self

import pydantic
import yarl

from daemon.model.notice import ChannelStyle, Notice, NoticeAction, NoticeSummary
from daemon.oncall.notices.notifiers import NotifierDependencies, NotifierOptions, Timeout, delivery
from daemon.settings.fields import HttpUrl, Secret, SecretFile
from daemon.util import errors
from daemon.util.http import http_responses
from daemon.util.parsing import text

KIND = "opsgenie"

_MAX_ALIAS_LENGTH = 512
_MAX_MESSAGE_LENGTH = 130
_MAX_DESCRIPTION_LENGTH = 15_000
_MAX_DETAILS_LENGTH = 8_000
_MAX_NOTE_LENGTH = 25_000
_MAX_ENTITY_LENGTH = 512
_MAX_FACTS = 40
_MAX_COMMANDS = 20
_MAX_LINKS = 20
_STATUS_PAUSES = (0.0, 0.25, 0.5, 1.0, 2.0)
"""The seconds to wait before each question whether a request has been processed."""
_ALREADY_CLOSED = ("does not exist", "already closed")


class Responder(NotifierOptions):
    """A team, a person or a schedule that is notified. Expects exactly one of id, name and username."""

    type: Literal["team", "user", "escalation", "schedule"]
    """The type of the responder."""
    id: str = ""
    """The id of the responder."""
    name: str = ""
    """The name of a team, an escalation or a schedule."""
    username: str = ""
    """The email address of a user."""

    @pydantic.model_validator(mode="after")
    def _check_name(self) -> Self:
        if sum(map(bool, (self.id, self.name, self.username))) != 1:
            raise ValueError("expected exactly one of id, name, username")
        return self


class Options(NotifierOptions):
    """``kind: opsgenie``."""

    api_key_file: SecretFile
    """A file with the key of an API integration that can create and update alerts. With read access, Pullback also
    verifies that the alert was created."""
    url: HttpUrl = "https://api.opsgenie.com"
    """The URL of the API. For accounts in the EU: ``https://api.eu.opsgenie.com``."""
    timeout: Timeout = 10.0
    """Time limit of one request."""
    resolve: bool = False
    """Whether to close an alert when its rollback or trouble has ended. With false, Pullback closes none."""
    responders: Annotated[tuple[Responder, ...], pydantic.Field(max_length=50)] = ()
    """Who is notified. Empty: the team of the integration decides."""
    tags: Annotated[
        tuple[Annotated[str, pydantic.Field(min_length=1, max_length=50)], ...], pydantic.Field(max_length=20)
    ] = ("pullback",)
    """Tags for routing rules."""


def build(options: Options, dependencies: NotifierDependencies) -> OpsgenieNotifier:
    return OpsgenieNotifier(options, dependencies)


class OpsgenieNotifier:
    """Implements ``Notifier``. A reference is the alias of the alert."""

    style = ChannelStyle.INCIDENT

    def __init__(self, options: Options, dependencies: NotifierDependencies, service: str = "Opsgenie") -> None:
        """``service`` is the name of the service in errors."""
        self._options = options
        self._key = Secret(options.api_key_file)
        self._alerts_url = options.url.rstrip("/") + "/v2/alerts"
        self._service = service
        self._http = delivery.HttpClient(
            service, dependencies, timeout=options.timeout, temporary_error_text="key format"
        )
        self.closes_incidents = options.resolve

    async def deliver(
        self,
        notice: Notice,
        reference: str,
        *,
        uncertain: bool,  # noqa: ARG002 - Opsgenie detects repetitions by the alias
    ) -> str:
        alias = delivery.shorten_key(text.to_single_line(notice.summary.dedup_key), _MAX_ALIAS_LENGTH)
        match notice.action:
            case NoticeAction.OPEN:
                await self._post(yarl.URL(self._alerts_url), self._build_alert(notice, alias))
            case NoticeAction.CLOSE if not self._options.resolve:
                return reference
            case NoticeAction.CLOSE:
                note = text.clean(notice.text) or delivery.format_title(notice.summary)
                note = text.truncate(note, _MAX_NOTE_LENGTH)
                await self._post(self._close_url(alias), {"source": "pullback", "note": note}, harmless=_ALREADY_CLOSED)
            case _:
                raise errors.Rejected(f"{self._service}: unsupported action {notice.action}")
        return alias

    async def _post(self, url: yarl.URL, body: dict[str, Any], harmless: tuple[str, ...] = ()) -> None:
        """Posts a request, and asks for its result, because the status 202 only means that the request is queued.

        ``harmless`` has the results that are as good as a success.
        """
        key = self._key.read()
        headers = {"Authorization": f"GenieKey {key}"}
        request = (await self._http.post(url, delivery.to_json(body), headers, secrets=[key])).field("requestId")
        if not isinstance(request, str):
            return  # another service with this API, which has no queue to ask about

        status_url = yarl.URL(f"{self._alerts_url}/requests/{urllib.parse.quote(request, safe='')}", encoded=True)
        for pause in _STATUS_PAUSES:
            await asyncio.sleep(pause)
            try:
                answer = await self._http.find(status_url, headers, secrets=[key])
            except http_responses.AccessError:
                return  # the key has no read access, so a repetition could not be verified either
            if answer.status == 404:
                continue

            # Opsgenie wraps the result in `data`. The reference of Jira Service Management shows it without.
            place = ("data",) if answer.field("data") else ()
            result = text.truncate_line(http_responses.hide(str(answer.field(*place, "status")), [key]), 200)
            is_success = answer.field(*place, "isSuccess") or answer.field(*place, "success")
            if is_success or any(one in result.lower() for one in harmless):
                return
            raise errors.Unavailable(f"{self._service} accepted the request, but did not carry it out: {result}")
        raise errors.Unavailable(f"{self._service} accepted the request, but has not processed it yet")

    def _close_url(self, alias: str) -> yarl.URL:
        # An alias contains slashes, which must not separate parts of the path.
        quoted = urllib.parse.quote(alias, safe="")
        return yarl.URL(f"{self._alerts_url}/{quoted}/close?identifierType=alias", encoded=True)

    def _build_alert(self, notice: Notice, alias: str) -> dict[str, Any]:
        summary = notice.summary
        return {
            "message": text.truncate(delivery.format_title(summary), _MAX_MESSAGE_LENGTH),
            "alias": alias,
            "description": _build_description(notice),
            "responders": [one.model_dump(exclude_defaults=True) for one in self._options.responders],
            "tags": list(self._options.tags),
            "details": _build_details(summary),
            "entity": text.truncate(f"{summary.namespace}/{summary.canary}", _MAX_ENTITY_LENGTH),
            "source": "pullback",
            "priority": str(summary.severity),
        }


def _build_description(notice: Notice) -> str:
    """Builds the description of an alert: the text with at most half of the limit, then complete commands, then the
    links if all of them fit."""
    summary = notice.summary
    limit = _MAX_DESCRIPTION_LENGTH
    description = text.truncate(text.clean(summary.description).strip(), limit // 2)
    commands = delivery.select_commands(
        delivery.split_body(summary).other_commands[:_MAX_COMMANDS],
        max_length=limit,
        max_total=limit - text.utf16_length(description) - 4,
    )
    links = "\n".join(f"{text.to_single_line(link.name)}: {link.url}" for link in summary.links[:_MAX_LINKS])
    without_links = "\n\n".join(filter(None, (description, "\n".join(commands))))
    complete = "\n\n".join(filter(None, (without_links, links)))
    return complete if text.utf16_length(complete) <= limit else without_links


def _build_details(summary: NoticeSummary) -> dict[str, str]:
    """Builds the details of an alert: the names and values that fit into the limit for all of them together."""
    values = {
        "namespace": summary.namespace,
        "canary": summary.canary,
        "revision": text.truncate_line(summary.revision, 500),
        "record": summary.record,
        **delivery.to_mapping(summary.facts[:_MAX_FACTS], 1000),
    }
    details: dict[str, str] = {}
    free = _MAX_DETAILS_LENGTH
    for name, value in values.items():
        free -= text.utf16_length(name) + text.utf16_length(value)
        if free >= 0:
            details[name] = value
    return details
