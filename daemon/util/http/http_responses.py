"""Reads HTTP responses within limits, and converts failed requests to ``daemon.util.errors``.

Error messages are stored and logged. They contain no text of aiohttp's exceptions, which can include the complete URL
with tokens, and no part of a response. The caller names the service.
"""

import datetime
import email.utils
import io
import json
import os
import socket
import ssl
from collections.abc import AsyncIterable, Callable, Collection, Mapping

import aiohttp

from daemon.util import errors, system
from daemon.util.parsing import formats

DEFAULT_RETRY_SECONDS = 30.0
"""Pause after a 429 without a valid ``Retry-After``."""
_MIN_RETRY_SECONDS = 1.0
_MAX_RETRY_SECONDS = 3600.0

_RETRYABLE_STATUSES = frozenset({408, 425})
"""Client errors after which the same request can succeed (RFC 9110 15.5.9, RFC 8470)."""
ACCESS_STATUSES = frozenset({401, 403, 404, 407})
"""The statuses of errors that a person can correct outside Pullback, for example by a new key, a permission or a
correct address."""

NO_TIMEOUT = aiohttp.ClientTimeout(total=None)
"""Switches aiohttp's time limit off, for requests inside ``asyncio.timeout``.

If aiohttp's own ``total`` expires while the task is cancelled, aiohttp raises TimeoutError and the cancellation is
lost: its two nested timers each call ``uncancel``.
"""


class AccessError(errors.Unavailable):
    """The service refuses access. The same request can succeed after a person has corrected this."""


def error_for_status(
    message: str, status: int, headers: Mapping[str, str], clock: system.Clock
) -> errors.ExternalError:
    """The error for a response without a 2xx status."""
    if status == 429:
        return errors.RateLimited(message, retry_after(headers, clock.now()))
    if 300 <= status <= 499 and status not in _RETRYABLE_STATUSES:
        return errors.Rejected(message)
    return errors.Unavailable(message)


def retry_after(headers: Mapping[str, str], now: datetime.datetime) -> float:
    """Seconds of ``Retry-After`` (a number or a date, RFC 9110 10.2.3), between one second and one hour."""
    value = headers.get("Retry-After", "").strip()
    if formats.is_digits(value):
        return _limit_pause(float(value[:9]))
    try:
        time = email.utils.parsedate_to_datetime(value)
        time = time if time.tzinfo else time.replace(tzinfo=datetime.UTC)
        return _limit_pause((time - now).total_seconds())
    except OverflowError, ValueError:
        return DEFAULT_RETRY_SECONDS


def _limit_pause(seconds: float) -> float:
    return min(max(seconds, _MIN_RETRY_SECONDS), _MAX_RETRY_SECONDS)


def hide(text: str, secrets: Collection[str]) -> str:
    """Replaces secrets in a text, the longest first, so that no part of one remains."""
    for secret in sorted(filter(None, secrets), key=len, reverse=True):
        text = text.replace(secret, "***")
    return text


type ChunkFilter = Callable[[AsyncIterable[bytes]], AsyncIterable[bytes]]


async def read_body(response: aiohttp.ClientResponse, max_bytes: int, keep: ChunkFilter = aiter) -> tuple[bytes, bool]:
    """The first ``max_bytes`` of the body, and whether there is more. Only what passes ``keep`` counts."""
    body = io.BytesIO()  # unlike a bytearray, it returns its bytes without a copy
    async for chunk in keep(response.content.iter_any()):
        body.write(chunk)
        if body.tell() > max_bytes:
            # To close the connection is cheaper than to read the rest.
            response.close()
            return body.getvalue()[:max_bytes], True
    return body.getvalue(), False


def is_dns_unavailable(error: Exception) -> bool:
    """Whether a name could not be resolved now. This says nothing about the host. An unknown name is another error."""
    cause = error.os_error if isinstance(error, aiohttp.ClientConnectorError) else error
    return isinstance(cause, socket.gaierror) and cause.errno == socket.EAI_AGAIN


def describe(error: Exception) -> str:
    """Says in a few words why a request has no usable response."""
    if isinstance(error, TimeoutError):
        return "no answer in time"
    if isinstance(error, aiohttp.ClientConnectorCertificateError | ssl.SSLCertVerificationError):
        return "its certificate is not trusted"
    if isinstance(error, aiohttp.ClientSSLError | ssl.SSLError):
        return "the TLS handshake failed"
    if isinstance(error, aiohttp.ClientConnectorDNSError | socket.gaierror):
        cause = getattr(error, "os_error", None)
        return str(cause.strerror) if isinstance(cause, errors.NotForwarded) else "its name cannot be resolved"
    if isinstance(error, aiohttp.ClientProxyConnectionError):
        return "the proxy cannot be reached"
    if isinstance(error, aiohttp.ClientHttpProxyError):
        problem = "requires valid credentials" if error.status == 407 else "did not connect to it"
        return f"the proxy {problem} (HTTP {error.status})"
    if isinstance(error, aiohttp.TooManyRedirects):
        return "too many redirects"
    if isinstance(error, OSError) and error.errno:
        return os.strerror(error.errno).lower()
    if isinstance(error, aiohttp.ClientConnectionError | OSError):
        return "the connection was closed"
    if isinstance(error, aiohttp.ClientPayloadError):
        return "the answer ended early"
    if isinstance(error, json.JSONDecodeError | UnicodeDecodeError | RecursionError):
        return "the answer is not JSON"
    return f"the answer is not valid HTTP ({type(error).__name__})"
