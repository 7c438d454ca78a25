"""A signed JSON document for each state of a rollback.

The signature is an HMAC-SHA256 of the time and the body, as in webhooks of Stripe and Slack. The receiver can therefore
detect changed and repeated requests.
"""

import hashlib
import hmac
import urllib.parse
from typing import Any, Self

import pydantic
import yarl

from daemon.model.notice import ChannelStyle, Notice
from daemon.oncall.notices.notifiers import NotifierDependencies, NotifierOptions, Timeout, delivery
from daemon.settings.fields import HttpUrl, Secret, SecretFile, SecretUrl, SecretUrlFile, require_exactly_one
from daemon.util.parsing import formats, text

KIND = "webhook"

VERSION = "1"
"""The version of the document. A new field does not change it. A removed field or a new meaning does."""

_MAX_TEXT_LENGTH = 4_000
"""The most characters in one text of the document."""
_MAX_ENTRIES = 50
"""The most facts, links and commands in the document, for each of the three."""


class Options(NotifierOptions):
    """``kind: webhook``."""

    url: HttpUrl | None = None
    """The URL that gets a POST request for each message. Redirects are not followed."""
    url_file: SecretUrlFile | None = None
    """A file with the URL, instead of ``url``. Use it if the URL contains a token."""
    secret_file: SecretFile | None = None
    """A file with the key of the signature. Without it, requests are not signed."""
    timeout: Timeout = 10.0
    """Time limit of one request."""

    @pydantic.model_validator(mode="after")
    def _check_url(self) -> Self:
        require_exactly_one({"url": self.url, "url_file": self.url_file})
        return self


def build(options: Options, dependencies: NotifierDependencies) -> WebhookNotifier:
    return WebhookNotifier(options, dependencies)


class WebhookNotifier:
    """Implements ``Notifier``. A reference is the last ``Idempotency-Key``."""

    style = ChannelStyle.EVENTS
    closes_incidents = False

    def __init__(self, options: Options, dependencies: NotifierDependencies) -> None:
        self._secret = None if options.secret_file is None else Secret(options.secret_file)
        self._url = options.url or ""
        self._secret_url = None if options.url_file is None else SecretUrl(options.url_file)
        self._clock = dependencies.clock
        self._http = delivery.HttpClient("webhook", dependencies, timeout=options.timeout)

    async def deliver(
        self,
        notice: Notice,
        reference: str,  # noqa: ARG002 - each request is complete
        *,
        uncertain: bool,  # noqa: ARG002 - the receiver detects repetitions by the Idempotency-Key
    ) -> str:
        key = urllib.parse.quote(f"{notice.summary.dedup_key}/{notice.key}", safe="/:._~-")
        body = delivery.to_json(_build_document(notice))
        timestamp = str(int(self._clock.now().timestamp()))
        headers = {"Idempotency-Key": key, "X-Pullback-Timestamp": timestamp}

        url = self._url if self._secret_url is None else self._secret_url.read()
        secrets = []
        if self._secret is not None:
            secret = self._secret.read()
            secrets.append(secret)
            headers["X-Pullback-Signature"] = f"sha256={sign(secret, timestamp, body)}"
        # Also the URL in the configuration can contain a token.
        await self._http.post(yarl.URL(url), body, headers, secrets=secrets, is_url_secret=True)
        return key


def sign(secret: str, timestamp: str, body: bytes) -> str:
    """The HMAC-SHA256 of ``<timestamp>.<body>`` in hexadecimal digits."""
    return hmac.new(secret.encode(), timestamp.encode() + b"." + body, hashlib.sha256).hexdigest()


def _build_document(notice: Notice) -> dict[str, Any]:
    summary = notice.summary
    links = [{"name": _limit_text(link.name), "url": _limit_text(link.url)} for link in summary.links[:_MAX_ENTRIES]]
    return {
        "version": VERSION,
        "key": notice.key,
        "dedupKey": _limit_text(summary.dedup_key),
        "at": formats.format_time(notice.at),
        "severity": str(summary.severity),
        "state": str(summary.state),
        "title": _limit_text(summary.title),
        "summary": _limit_text(summary.description),
        "namespace": summary.namespace,
        "canary": summary.canary,
        "revision": _limit_text(summary.revision),
        "record": summary.record,
        "facts": delivery.to_mapping(summary.facts[:_MAX_ENTRIES], _MAX_TEXT_LENGTH),
        "links": links,
        "commands": delivery.select_commands(
            summary.commands[:_MAX_ENTRIES], max_length=_MAX_TEXT_LENGTH, max_total=_MAX_ENTRIES * _MAX_TEXT_LENGTH
        ),
        "text": _limit_text(notice.text),
        "dryRun": summary.dry_run,
        "drill": summary.is_drill,
    }


def _limit_text(value: str) -> str:
    return text.truncate(text.clean(value), _MAX_TEXT_LENGTH)
