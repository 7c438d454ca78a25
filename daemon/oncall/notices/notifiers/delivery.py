"""Fits the texts of a notice into the limits of a service, and sends them over HTTP.

Each notifier escapes the markup of its service itself. Errors contain no secrets.
"""

import asyncio
import dataclasses
import hashlib
import json
import urllib.parse
from collections.abc import Collection, Iterable, Mapping
from typing import Any, NamedTuple

import aiohttp
import yarl

from daemon.model.account import Advice
from daemon.model.notice import Fact, NoticeSummary
from daemon.oncall.notices.notifiers import NotifierDependencies
from daemon.util import errors
from daemon.util.http import http_responses
from daemon.util.parsing import json_reader
from daemon.util.parsing.lenient import at
from daemon.util.parsing.text import clean, to_single_line, truncate, truncate_line, utf16_length

# -- texts


DRY_RUN = "DRY RUN"


def format_title(summary: NoticeSummary) -> str:
    """The title on one line, with a prefix if the rollback is a dry run."""
    return mark_dry_run(to_single_line(summary.title) or f"Rollback of {summary.namespace}/{summary.canary}", summary)


def mark_dry_run(line: str, summary: NoticeSummary) -> str:
    return line if not summary.dry_run or DRY_RUN in line else f"{DRY_RUN}: {line}"


class Body(NamedTuple):
    """The text below a title, for a channel that lays it out."""

    story: str
    steps: tuple[Advice, ...]
    other_commands: tuple[str, ...]
    """The commands that no step has."""


def split_body(summary: NoticeSummary) -> Body:
    """Splits the description into its story, steps and other commands. One that a caller has replaced stays whole."""
    account = summary.account
    if account.body != summary.description:
        return Body(summary.description, (), summary.commands)
    others = tuple(command for command in summary.commands if command not in account.commands)
    return Body(account.story, account.next_steps, others)


def select_commands(commands: Iterable[str], *, max_length: int, max_total: int) -> list[str]:
    """The commands that fit completely. A truncated command could have another effect.

    Both limits are UTF-16 code units and include a line break after each command.
    """
    selected = []
    for command in map(clean, commands):
        length = utf16_length(command) + 1
        if length <= min(max_length, max_total):
            max_total -= length
            selected.append(command)
    return selected


def shorten_key(key: str, limit: int) -> str:
    """Shortens a key to at most ``limit`` characters. Different keys stay different."""
    if len(key) <= limit:
        return key
    return f"{key[: limit - 17]}-{hashlib.sha256(key.encode()).hexdigest()[:16]}"


def to_mapping(facts: Iterable[Fact], max_length: int) -> dict[str, str]:
    """The facts by name. Values have at most ``max_length`` code units. Facts with the same name share one value."""
    values: dict[str, str] = {}
    for fact in facts:
        name = truncate_line(fact.name, 100) or "-"
        value = clean(fact.value)
        values[name] = truncate(f"{values[name]}\n{value}" if name in values else value, max_length)
    return values


def to_json(document: Mapping[str, Any]) -> bytes:
    """Encodes a document as compact JSON in UTF-8. The signature of a webhook covers exactly these bytes."""
    return json.dumps(document, ensure_ascii=False, separators=(",", ":"), allow_nan=False).encode()


# -- HTTP requests


_MAX_BODY_BYTES = 64 * 1024
_MAX_QUOTED_CHARACTERS = 300
_MIN_SECRET_LENGTH = 6
"""The shortest part of a URL's path or query that is removed from errors. Ordinary texts contain shorter ones too."""


@dataclasses.dataclass(frozen=True, slots=True)
class PostResponse:
    """A response that is no error."""

    status: int
    body: bytes

    def field(self, *path: str) -> Any:
        """A value in the JSON object of the response. None if it does not exist, or if the body is not JSON."""
        try:
            return at(json_reader.loads(self.body), *path)
        except ValueError:
            return None


class HttpClient:
    """Sends requests to one service. It follows no redirects, so that credentials only go to the configured URL."""

    def __init__(
        self, service: str, dependencies: NotifierDependencies, *, timeout: float, temporary_error_text: str = ""
    ) -> None:
        """``service`` is the name of the service in errors, and ``timeout`` the seconds for a whole request.

        ``temporary_error_text`` is a text in lower case, by which the service reports an error that a person can
        correct, for example an invalid key. The delivery is then repeated, whatever the status is.
        """
        self._service = service
        self._session = dependencies.session
        self._clock = dependencies.clock
        self._timeout = timeout
        self._temporary_error_text = temporary_error_text

    async def post(
        self,
        url: yarl.URL,
        body: bytes,
        headers: Mapping[str, str],
        *,
        secrets: Collection[str] = (),
        is_url_secret: bool = False,
    ) -> PostResponse:
        """Sends a JSON body with POST.

        Raises Unavailable, RateLimited or Rejected. These errors contain none of the ``secrets``, and with
        ``is_url_secret`` only the host and the port of the URL.
        """
        secrets = [*secrets, *(_find_secrets(str(url)) if is_url_secret else ())]
        return await self._send(
            method="POST", url=url, body=body, headers={"Content-Type": "application/json", **headers}, secrets=secrets
        )

    async def find(self, url: yarl.URL, headers: Mapping[str, str], *, secrets: Collection[str] = ()) -> PostResponse:
        """Sends GET. Raises like ``post``, except for the status 404."""
        return await self._send(method="GET", url=url, body=None, headers=headers, secrets=secrets)

    async def _send(
        self, method: str, url: yarl.URL, body: bytes | None, headers: Mapping[str, str], secrets: Collection[str]
    ) -> PostResponse:
        service = f"{self._service} at {url.origin()}"
        timeout = http_responses.NO_TIMEOUT
        try:
            async with (
                asyncio.timeout(self._timeout),
                self._session.request(
                    method,
                    url,
                    data=body,
                    headers=headers,
                    timeout=timeout,
                    allow_redirects=False,
                ) as response,
            ):
                content, _ = await http_responses.read_body(response, _MAX_BODY_BYTES)
                status = response.status
                response_headers = response.headers
        except TimeoutError as error:
            raise errors.Unavailable(f"{service}: no answer within {self._timeout:g} s") from error
        except (aiohttp.ClientError, OSError) as error:
            # Without its cause: the text can contain the URL, and with it the token of a webhook.
            raise errors.Unavailable(f"{service}: {http_responses.describe(error)}") from None

        if 200 <= status <= 299 or (method, status) == ("GET", 404):
            return PostResponse(status, content)
        text = http_responses.hide(content.decode(errors="replace"), secrets)
        problem = f"{service}: HTTP {status}: {text.strip()[:_MAX_QUOTED_CHARACTERS]}"
        is_temporary = self._temporary_error_text and self._temporary_error_text in text.lower()
        if status in http_responses.ACCESS_STATUSES or is_temporary:
            raise http_responses.AccessError(problem)
        raise http_responses.error_for_status(problem, status, response_headers, self._clock)


def _find_secrets(url: str) -> tuple[str, ...]:
    """The parts of a URL that can be secrets: user, password, path and query."""
    parsed = urllib.parse.urlsplit(url)
    credentials = {parsed.username, parsed.password}
    parts = {parsed.username or "", parsed.password or "", parsed.path, parsed.query, *parsed.path.split("/")}
    parts |= {value for _, value in urllib.parse.parse_qsl(parsed.query)}
    parts |= {urllib.parse.unquote(part) for part in parts}
    return tuple(part for part in parts if len(part) >= _MIN_SECRET_LENGTH or part in credentials)
