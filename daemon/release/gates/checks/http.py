"""Passes if a URL answers as expected.

If the canary's own Service does not answer, the check fails. If another host or DNS does not answer, the result is
undecided, because this says nothing about the canary (invariant 8). With another URL, the check can start a load test:
``method: POST`` to flagger-loadtester or k6.

No detail quotes the response. Users of a namespace decide where its Services lead, so a response can come from any
service that the daemon reaches, and the same users can read the details.
"""

import asyncio
import dataclasses
import json
import re
import urllib.request
from collections.abc import Mapping
from typing import Annotated, Any, Literal, Self

import aiohttp
import pydantic
import yarl

from daemon.model.gate import CheckResult, CheckTarget
from daemon.release.gates.checks import (
    TIMEOUT_MARGIN_SECONDS,
    CaFile,
    CheckDependencies,
    CheckOptions,
    CompiledRegex,
    LimitedSeconds,
    Texts,
    build_ssl,
    canary_unreachable,
    failed,
    passed,
    shorten_detail,
    undecided,
)
from daemon.release.gates.checks.templates import DocumentTemplate, Template, UrlTemplate, fill, fill_document
from daemon.settings.fields import Secret, SecretFile
from daemon.util import errors
from daemon.util.http import http_responses
from daemon.util.parsing import formats, json_reader
from daemon.util.parsing.patterns import Pattern
from daemon.util.redaction import Redactor

KIND = "http"

MAX_BODY_BYTES = 256 * 1024
MAX_MATCHED_CHARACTERS = 16 * 1024
"""Only this many characters at the start of the body are compared with ``matches``."""
_MAX_REDIRECTS = 5
_PROXY_STATUSES = frozenset({403, 407, 502, 503, 504})
"""The statuses with which a proxy itself answers if it does not forward a request."""
_MAX_QUOTED_CHARACTERS = 80

StatusRange = tuple[int, int]
"""The lowest and the highest status."""


# -- options


_STATUS = re.compile(r"(?P<class>[1-5])xx|(?P<low>[1-5]\d\d)(?:-(?P<high>[1-5]\d\d))?")


def _parse_statuses(value: Any) -> Any:
    entries = value if isinstance(value, list | tuple) else [value]
    if not entries:
        raise ValueError("expected at least one status")
    return tuple(_parse_status(entry) for entry in entries)


def _parse_status(value: Any) -> StatusRange:
    found = _STATUS.fullmatch(str(value)) if isinstance(value, int | str) else None
    if found is None:
        raise ValueError(f"expected a status such as 200, 2xx or 200-204, got {value!r}")
    if found["class"]:
        low = int(found["class"]) * 100
        return low, low + 99
    low = int(found["low"])
    high = int(found["high"] or found["low"])
    if low > high:
        raise ValueError(f"expected the lower status first, got {value!r}")
    return low, high


Statuses = Annotated[tuple[StatusRange, ...], pydantic.BeforeValidator(_parse_statuses)]
_HeaderName = Annotated[str, pydantic.Field(pattern=r"^[A-Za-z0-9-]+$")]


class Options(CheckOptions):
    """``kind: http``."""

    connects_to_canary = True
    url: UrlTemplate = "http://$canary_service.$namespace/"
    """The URL to call. Variables are replaced."""
    method: Literal["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"] = "GET"
    """The HTTP method."""
    headers: dict[_HeaderName, Template] = pydantic.Field(default_factory=dict)
    """HTTP headers. Variables are replaced. For secrets use ``bearer_token_file``."""
    body: DocumentTemplate = None
    """The request body. A text is sent as it is, anything else as JSON. Variables are replaced in texts."""
    status: Statuses = ((200, 299),)
    """Expected status: ``200``, ``2xx``, ``200-204``, or a list of these."""
    contains: Texts = ()
    """Texts that the response must contain."""
    matches: CompiledRegex | None = None
    """A pattern that the first 16 KiB of the response must match."""
    json_: dict[str, Any] = pydantic.Field(default_factory=dict, alias="json")
    """Expected values in a JSON response, by their path, such as ``data.items.0.name``."""
    latency: LimitedSeconds | None = None
    """The longest time for the complete response. A slower one fails the check."""
    timeout: LimitedSeconds = 5.0
    """After this time, the server counts as not answering, see ``no_answer``."""
    no_answer: Literal["fail", "undecided"] | None = None
    """Result if the server does not answer. Default: ``fail`` if the host is the canary's Service, else
    ``undecided``."""
    redirects: bool = False
    """Whether to follow up to five redirects on the same host. Otherwise the redirect is the response."""
    verify: bool = True
    """Whether to verify the certificate of the server."""
    ca_file: CaFile | None = None
    """Certificates to trust instead of the system's, in PEM format."""
    bearer_token_file: SecretFile | None = None
    """A file with a token for the ``Authorization`` header. Everybody who can change the Service in ``url`` can read
    the token."""

    @pydantic.model_validator(mode="after")
    def _check_combinations(self) -> Self:
        if self.method == "HEAD" and (self.contains or self.matches or self.json_):
            raise ValueError("HEAD has no response body: expected another method with contains, matches or json")
        if self.ca_file is not None and not self.verify:
            raise ValueError("expected either ca_file or verify: false")
        return self


def build(name: str, options: Options, dependencies: CheckDependencies) -> HttpCheck:  # noqa: ARG001 - it needs none
    return HttpCheck(options, dependencies)


# -- check


@dataclasses.dataclass(frozen=True, slots=True)
class Response:
    """The response of the server."""

    status: int
    body: bytes
    is_complete: bool
    """False if the body was longer than ``MAX_BODY_BYTES``."""
    seconds: float
    """Time until the end of the response."""


class HttpCheck:
    """The ``Check`` that sends one HTTP request, and compares the response with what the options expect."""

    def __init__(self, options: Options, dependencies: CheckDependencies) -> None:
        self._options = options
        self._session = dependencies.session
        self._redactor = Redactor(dependencies.secret_patterns)
        self._token = None if options.bearer_token_file is None else Secret(options.bearer_token_file)
        self._expectation = Expectation(
            status=options.status,
            contains=options.contains,
            matches=options.matches,
            json=options.json_,
            latency=options.latency,
        )
        self.timeout = options.timeout + TIMEOUT_MARGIN_SECONDS
        self.once = options.once

    async def run(self, target: CheckTarget) -> CheckResult:
        url = yarl.URL(fill(self._options.url, target))
        request = self._redact(f"{self._options.method} {url.with_user(None).with_query(None)}")
        expected = f"{request}: expected {_describe_statuses(self._options.status)}"

        try:
            async with asyncio.timeout(self._options.timeout):
                response = await self._send_request(url, target)
        except TimeoutError as error:
            detail = f"{expected} within {self._options.timeout:g} s, got no answer"
            return self._decide_without_answer(url, target, detail, error)
        except aiohttp.TooManyRedirects:
            return failed(f"{expected}, got more than {_MAX_REDIRECTS} redirects")
        except _OtherHostError:
            return failed(f"{expected}, got a redirect to another host, or from https to http")
        except (aiohttp.ClientError, ConnectionError) as error:
            detail = f"{expected}, got no answer: {http_responses.describe(error)}"
            return self._decide_without_answer(url, target, detail, error)

        problem = self._expectation.find_problem(response)
        if not problem:
            return passed(f"{request}: {response.status} in {response.seconds * 1000:.0f} ms")
        if cause := self._find_other_cause(url, target, response.status):
            return undecided(f"cannot decide: {request}: {self._redact(problem)}; {cause}")
        return failed(f"{request}: {self._redact(problem)}")

    def _find_other_cause(self, url: yarl.URL, target: CheckTarget, status: int) -> str:
        """Why an unexpected status need not be a fault of the canary. Empty if it is one."""
        if any(low <= status <= high for low, high in self._options.status):
            return ""
        if status == 401 and self._token is not None:
            return "the token in bearer_token_file may have expired"
        if status == 429 and not _is_canary(url, target):
            return "the server limits the requests of Pullback"
        if status in _PROXY_STATUSES and url.scheme == "http" and self._uses_proxy(url, target):
            return "the answer may come from the proxy in HTTP_PROXY"
        return ""

    def _uses_proxy(self, url: yarl.URL, target: CheckTarget) -> bool:
        """Whether the request goes through the proxy of the environment. Requests to the cluster's Services never do: a
        proxy cannot reach them, and NO_PROXY rarely names their short forms."""
        host = str(url.host).rstrip(".")
        domain = host.partition(".")[2]
        is_service = domain in {"", target.canary.ref.namespace, target.canary.workload_namespace}
        if not self._session.trust_env or is_service or host.split(".")[2:3] == ["svc"]:
            return False
        return url.scheme in urllib.request.getproxies() and not urllib.request.proxy_bypass(host)

    def _decide_without_answer(self, url: yarl.URL, target: CheckTarget, detail: str, error: Exception) -> CheckResult:
        result = self._options.no_answer or ("fail" if _is_canary(url, target) else "undecided")
        return canary_unreachable(detail, error) if result == "fail" else undecided(f"cannot decide: {detail}")

    async def _send_request(self, url: yarl.URL, target: CheckTarget) -> Response:
        options = self._options
        headers = {name: fill(value, target) for name, value in options.headers.items()}
        data = self._build_body(headers, target)
        if self._token is not None:
            headers["Authorization"] = f"Bearer {self._token.read()}"

        try:
            trusted: Any = build_ssl(options.ca_file, verify=options.verify)
        except OSError as error:
            raise errors.Unavailable(f"{options.ca_file}: {error}") from error

        # No cookies: the cookie of one response must not influence the next request.
        async with aiohttp.ClientSession(
            connector=self._session.connector,
            connector_owner=False,
            cookie_jar=aiohttp.DummyCookieJar(),
            trust_env=self._uses_proxy(url, target),
            trace_configs=[_forbid_other_hosts()],
        ) as session:
            loop = asyncio.get_running_loop()
            started = loop.time()
            async with session.request(
                options.method,
                url,
                headers=headers,
                data=data,
                ssl=trusted,
                timeout=aiohttp.ClientTimeout(total=None),
                allow_redirects=options.redirects,
                max_redirects=_MAX_REDIRECTS,
            ) as response:
                body, is_truncated = await http_responses.read_body(response, MAX_BODY_BYTES)
                return Response(response.status, body, not is_truncated, loop.time() - started)

    def _build_body(self, headers: dict[str, str], target: CheckTarget) -> bytes | None:
        """The request body. Adds its Content-Type to ``headers``."""
        if self._options.body is None:
            return None
        body = fill_document(self._options.body, target)
        if isinstance(body, str):
            return body.encode()
        if not any(name.lower() == "content-type" for name in headers):
            headers["Content-Type"] = "application/json"
        return json.dumps(body).encode()

    def _redact(self, text: str) -> str:
        token = () if self._token is None else (self._token.read(),)
        return http_responses.hide(self._redactor.redact(shorten_detail(text, 2_000)), token)


def _is_canary(url: yarl.URL, target: CheckTarget) -> bool:
    return f"{url.host}.".startswith(f"{target.canary_service}.")


class _OtherHostError(aiohttp.ClientError):
    """A redirect leads to another host, or from https to http."""


def _forbid_other_hosts() -> aiohttp.TraceConfig:
    """A trace configuration that stops a redirect to another host, or from https to http. Without it, a canary could
    redirect the configured method and body to any internal service."""

    async def check_redirect(_session: Any, _context: Any, redirect: aiohttp.TraceRequestRedirectParams) -> None:
        target = redirect.url.join(yarl.URL(redirect.response.headers.get("Location", "")))
        if target.host != redirect.url.host or (redirect.url.scheme, target.scheme) == ("https", "http"):
            redirect.response.close()
            raise _OtherHostError

    trace = aiohttp.TraceConfig()
    trace.on_request_redirect.append(check_redirect)
    return trace


# -- expectation

_MISSING = sentinel("_MISSING")


@dataclasses.dataclass(frozen=True, slots=True)
class Expectation:
    """The properties that a response must have."""

    status: tuple[StatusRange, ...]
    contains: tuple[str, ...]
    matches: Pattern | None
    json: Mapping[str, Any]
    latency: float | None

    def find_problem(self, response: Response) -> str:
        """The first property that differs, as ``expected X, got Y``. Empty if there is none."""
        if not any(low <= response.status <= high for low, high in self.status):
            return f"expected {_describe_statuses(self.status)}, got {response.status}"
        return self._check_text(response) or self._check_json(response) or self._check_latency(response)

    def _check_text(self, response: Response) -> str:
        body = response.body.decode(errors="replace") if self.contains or self.matches else ""
        for text in self.contains:
            if text not in body:
                return f"expected {_quote(text)!r} in the answer, got {response.status} without it"
        if self.matches is not None and not self.matches.is_found_in(body[:MAX_MATCHED_CHARACTERS]):
            return f"expected the answer to match {_quote(self.matches.text)!r}, got {response.status} without a match"
        return ""

    def _check_json(self, response: Response) -> str:
        if not self.json:
            return ""
        if not response.is_complete:
            return f"expected JSON, got more than {len(response.body)} bytes"
        try:
            document = json_reader.loads(response.body)
        except ValueError, RecursionError:
            body = "a body that is not JSON" if response.body else "an empty body"
            return f"expected JSON, got {response.status} with {body}"
        for path, expected in self.json.items():
            value = _find_value(document, path)
            if not _is_equal_json(value, expected):
                got = "no such field" if value is _MISSING else "another value"
                return f"expected {path} to be {_quote(json.dumps(expected))}, got {got}"
        return ""

    def _check_latency(self, response: Response) -> str:
        if self.latency is None or response.seconds <= self.latency:
            return ""
        limit = self.latency * 1000
        got = response.seconds * 1000
        return f"expected {response.status} within {limit:.0f} ms, got it after {got:.0f} ms"


def _describe_statuses(statuses: tuple[StatusRange, ...]) -> str:
    """Describes the statuses in a text such as ``200-299 or 404``."""
    return " or ".join(str(low) if low == high else f"{low}-{high}" for low, high in statuses)


def _find_value(document: Any, path: str) -> Any:
    value = document
    for key in path.split("."):
        if isinstance(value, Mapping) and key in value:
            value = value[key]
        elif isinstance(value, list) and formats.is_digits(key) and int(key) < len(value):
            value = value[int(key)]
        else:
            return _MISSING
    return value


def _is_equal_json(value: Any, expected: Any) -> bool:
    # In Python, True == 1. In JSON, they differ.
    if isinstance(value, bool) or isinstance(expected, bool):
        return value is expected
    return bool(value == expected)


def _quote(text: str) -> str:
    return shorten_detail(text, _MAX_QUOTED_CHARACTERS)
