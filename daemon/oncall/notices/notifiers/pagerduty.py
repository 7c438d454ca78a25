"""One PagerDuty incident per rollback, through the Events API v2."""

from typing import Any

import yarl

from daemon.model.notice import ChannelStyle, Notice, NoticeAction, Severity
from daemon.oncall.notices.notifiers import NotifierDependencies, NotifierOptions, Timeout, delivery
from daemon.settings.fields import HttpUrl, Secret, SecretFile
from daemon.util import errors
from daemon.util.parsing import formats, text

KIND = "pagerduty"

_MAX_KEY_LENGTH = 255
_MAX_SUMMARY_LENGTH = 1024
_MORE_STEPS = "The details have further steps."
_MAX_FACTS = 60
"""The most facts in one event."""
_MAX_FACT_LENGTH = 1500
"""The length at which the value of a fact is cut."""
_MAX_COMMANDS = 20
"""The most commands in one event."""
_MAX_LINKS = 20
"""The most links in one event. Facts, commands and links together stay far below the 512 KB that an event can have."""

_SEVERITIES = {
    Severity.P1: "critical",
    Severity.P2: "error",
    Severity.P3: "warning",
    Severity.P4: "info",
    Severity.P5: "info",
}


class Options(NotifierOptions):
    """``kind: pagerduty``."""

    routing_key_file: SecretFile
    """A file with the integration key of an "Events API V2" integration."""
    url: HttpUrl = "https://events.pagerduty.com/v2/enqueue"
    """The URL of the API. For the EU service region: ``https://events.eu.pagerduty.com/v2/enqueue``."""
    timeout: Timeout = 10.0
    """Time limit of one request."""
    resolve: bool = False
    """Whether to resolve an incident when its rollback or trouble has ended. With false, Pullback resolves none."""
    source: str = ""
    """The affected system. Default: ``<namespace>/<canary>``."""
    component: str = ""
    """The affected component. Default: the name of the canary."""


def build(options: Options, dependencies: NotifierDependencies) -> PagerDutyNotifier:
    return PagerDutyNotifier(options, dependencies)


class PagerDutyNotifier:
    """Implements ``Notifier``. A reference is the ``dedup_key`` of the incident."""

    style = ChannelStyle.INCIDENT

    def __init__(self, options: Options, dependencies: NotifierDependencies) -> None:
        self._options = options
        self._key = Secret(options.routing_key_file)
        self._url = yarl.URL(options.url)
        self._http = delivery.HttpClient(
            "PagerDuty", dependencies, timeout=options.timeout, temporary_error_text="routing key"
        )
        self.closes_incidents = options.resolve

    async def deliver(
        self,
        notice: Notice,
        reference: str,
        *,
        uncertain: bool,  # noqa: ARG002 - PagerDuty detects repetitions by the dedup_key
    ) -> str:
        dedup_key = delivery.shorten_key(text.to_single_line(notice.summary.dedup_key), _MAX_KEY_LENGTH)
        match notice.action:
            case NoticeAction.OPEN:
                event = self._build_trigger(notice)
            case NoticeAction.CLOSE if not self._options.resolve:
                return reference
            case NoticeAction.CLOSE:
                event = {"event_action": "resolve"}
            case _:
                raise errors.Rejected(f"PagerDuty: unsupported action {notice.action}")
        routing_key = self._key.read()
        body = delivery.to_json({"routing_key": routing_key, "dedup_key": dedup_key, **event})
        response = await self._http.post(self._url, body, {}, secrets=[routing_key])
        return str(response.field("dedup_key") or dedup_key)

    def _build_trigger(self, notice: Notice) -> dict[str, Any]:
        summary = notice.summary
        canary = f"{summary.namespace}/{summary.canary}"
        links = [{"href": link.url, "text": text.truncate_line(link.name, 100)} for link in summary.links[:_MAX_LINKS]]
        return {
            "event_action": "trigger",
            "client": "pullback",
            "links": links,
            "payload": {
                "summary": text.truncate(_build_summary(notice), _MAX_SUMMARY_LENGTH),
                "severity": _SEVERITIES[summary.severity],
                "source": _limit_line(self._options.source or canary),
                "component": _limit_line(self._options.component or summary.canary),
                "group": _limit_line(summary.namespace),
                "class": "canary rollback",
                "timestamp": formats.format_time(notice.at),
                "custom_details": _build_details(notice),
            },
        }


def _limit_line(value: str) -> str:
    return text.truncate_line(value, _MAX_SUMMARY_LENGTH)


def _build_summary(notice: Notice) -> str:
    """Builds the summary of an incident: the title and the story, and then a line for each step.

    A step stands whole or not at all, because a truncated command could have another effect.
    """
    title = delivery.format_title(notice.summary)
    body = delivery.split_body(notice.summary)
    story = text.to_single_line(body.story)
    lines = f"{title}. {story}" if story else title
    for step in (text.to_single_line(str(step)) for step in body.steps):
        if text.utf16_length(f"{lines}\n{step}\n{_MORE_STEPS}") > _MAX_SUMMARY_LENGTH:
            return f"{lines}\n{_MORE_STEPS}"
        lines = f"{lines}\n{step}"
    return lines


def _build_details(notice: Notice) -> dict[str, Any]:
    summary = notice.summary
    steps = [text.clean(str(step)) for step in delivery.split_body(summary).steps]
    return {
        **delivery.to_mapping(summary.facts[:_MAX_FACTS], _MAX_FACT_LENGTH),
        **({"next": steps} if steps else {}),
        "text": text.truncate(text.clean(notice.text), _MAX_FACT_LENGTH),
        "revision": text.truncate_line(summary.revision, _MAX_FACT_LENGTH),
        "record": f"{summary.namespace}/{summary.record}",
        "commands": delivery.select_commands(
            summary.commands[:_MAX_COMMANDS],
            max_length=2 * _MAX_FACT_LENGTH,
            max_total=_MAX_COMMANDS * 2 * _MAX_FACT_LENGTH,
        ),
    }
