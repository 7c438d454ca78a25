"""Decodes responses of the Kubernetes API: lists, watch events, streams and errors.

Lists and watches are decoded one object at a time, so an invalid object does not affect the others.
"""

import contextlib
import dataclasses
import re
from collections.abc import AsyncIterator, Callable, Iterable, Iterator, Mapping
from typing import Any

import aiohttp
import msgspec

from daemon.util import errors
from daemon.util.concurrency.time_slices import TimeSlices
from daemon.util.parsing import json_reader
from daemon.util.parsing.lenient import field_text, mapping

_FLATTENED_DEPTH = json_reader.MAX_DEPTH + 8
"""How many levels are kept of a list or event that is too deep. An object in it still counts as too deep."""


@dataclasses.dataclass(frozen=True, slots=True)
class ReceivedObject:
    """One object of a list or watch event. ``document`` is empty if the object is invalid; ``problem`` says why.

    ``name`` is empty for a bookmark or a status, and for an object with invalid metadata.
    """

    namespace: str
    name: str
    version: str
    """The object's ``metadata.resourceVersion``."""
    document: Mapping[str, Any] = frozendict()
    problem: str = ""
    size: int = 0
    """The memory that the object needs, by ``json_reader.Document.estimate_memory``."""

    @property
    def key(self) -> tuple[str, str]:
        return self.namespace, self.name


@dataclasses.dataclass(frozen=True, slots=True)
class Page:
    """One page of a list. ``next`` is the token of the following page, empty for the last page."""

    raw_objects: tuple[msgspec.Raw, ...]
    version: str
    next: str

    def objects(self) -> AsyncIterator[ReceivedObject]:
        return decode_objects(self.raw_objects)


type PageReader = Callable[[Page], AsyncIterator[ReceivedObject]]
"""Decodes the objects of a page: ``Page.objects``, or a replacement that avoids work for some objects."""


async def decode_objects(raw_objects: Iterable[msgspec.Raw]) -> AsyncIterator[ReceivedObject]:
    """Decodes one object at a time, and lets other tasks run between them."""
    slices = TimeSlices()
    for raw in raw_objects:
        decoded = _decode_object(raw)
        await slices.yield_if_due()  # the caller's work with a large object can take as long as its decoding
        yield decoded
        await slices.yield_if_due()


@dataclasses.dataclass(frozen=True, slots=True)
class WatchEvent:
    """One event of a watch. ``type`` is ADDED, MODIFIED, DELETED, BOOKMARK or ERROR."""

    type: str
    object: ReceivedObject


def decode_page(raw: bytes) -> Page:
    """Decodes one page of a list. Raises MalformedJsonError if the document is not a list."""
    page = _decode_fields(raw, _List)
    return Page(tuple(page.items or ()), page.metadata.version, page.metadata.next)


def decode_event(raw: bytes) -> WatchEvent:
    """Decodes one event of a watch. Raises MalformedJsonError if the document is not a watch event."""
    event = _decode_fields(raw, _Event)
    return WatchEvent(event.type, _decode_object(event.object))


class _Metadata(msgspec.Struct):
    name: str = ""
    namespace: str = ""
    version: str = msgspec.field(default="", name="resourceVersion")
    next: str = msgspec.field(default="", name="continue")


class _Object(msgspec.Struct):
    metadata: _Metadata = msgspec.field(default_factory=_Metadata)


class _List(msgspec.Struct):
    metadata: _Metadata = msgspec.field(default_factory=_Metadata)
    items: list[msgspec.Raw] | None = None


class _Event(msgspec.Struct):
    type: str
    object: msgspec.Raw


def _decode_fields(raw: bytes | msgspec.Raw, struct: type[Any]) -> Any:
    """Decodes only the fields of ``struct``. Skipping the rest takes about 1 ms per MiB."""
    try:
        try:
            return msgspec.json.decode(raw, type=struct)
        except RecursionError:
            return msgspec.json.decode(json_reader.flatten(bytes(raw), _FLATTENED_DEPTH), type=struct)
    except msgspec.MsgspecError as error:
        raise json_reader.MalformedJsonError(str(error)) from None


def _decode_object(raw: msgspec.Raw) -> ReceivedObject:
    encoded = json_reader.Document(raw)
    try:
        document = encoded.decode()
        problem = ""
        metadata = msgspec.convert(document, _Object).metadata
    except (json_reader.MalformedJsonError, msgspec.ValidationError) as error:
        document = {}
        problem = str(error)
        try:
            metadata = _decode_fields(raw, _Object).metadata
        except json_reader.MalformedJsonError:
            metadata = _Metadata()
    size = encoded.estimate_memory()
    return ReceivedObject(
        metadata.namespace, metadata.name, version=metadata.version, document=document, problem=problem, size=size
    )


# -- errors, and streams of unknown length

_MAX_QUOTED_LENGTH = 300
"""The most characters of a response that an error message quotes."""
_DEFAULT_RETRY_SECONDS = 1.0
_MAX_RETRY_SECONDS = 60.0

# The API server returns 422 for two causes. A failed `test` or a missing path means that the object has changed since
# the patch was planned, and has a generic message. An invalid value has the message `Kind "name" is invalid: …`.
_PATCH_DOES_NOT_APPLY = re.compile(
    r"rejected our request due to an error in our request|testing (value|path)|jsonpatch|json patch", re.IGNORECASE
)


@contextlib.contextmanager
def map_errors(request: str) -> Iterator[None]:
    """Converts errors of the connection and of decoding. Their messages begin with ``request``."""
    try:
        yield
    except TimeoutError as error:
        raise errors.Unavailable(f"{request}: no answer in time") from error
    except (aiohttp.ClientError, OSError) as error:
        raise errors.Unavailable(f"{request}: {type(error).__name__}: {error}") from error
    except json_reader.MalformedJsonError as error:
        raise errors.Unreadable(f"{request}: invalid response: {error}") from error


def read_watch_event(line: bytes, request: str) -> WatchEvent:
    """Decodes one line of a watch. Raises the error of an ERROR event, and MalformedJsonError for any other text."""
    event = decode_event(line)
    if event.type == "ERROR":
        code = event.object.document.get("code")
        raise error_for_response(code if isinstance(code, int) else 500, {}, line, request)
    return event


def error_for_response(status: int, headers: Mapping[str, str], raw: bytes, request: str) -> errors.ExternalError:
    """The error for a response without a 2xx status."""
    reason, message = _read_status_object(raw)
    text = f"{request}: HTTP {status} {reason}: {message}"[: 2 * _MAX_QUOTED_LENGTH]
    error = _build_error(status, text, reason=reason, message=message, headers=headers)
    error.status = status
    return error


def _build_error(
    status: int, text: str, *, reason: str, message: str, headers: Mapping[str, str]
) -> errors.ExternalError:
    """Chooses the class of the error. ``reason`` and ``message`` are those of the API server's ``Status`` object."""
    match status:
        case 404:
            return errors.NotFound(text)
        case 409 if reason == "AlreadyExists":
            return errors.AlreadyExists(text)
        case 409:
            return errors.Conflict(text)
        case 410:
            return errors.Expired(text)
        case 422 if _PATCH_DOES_NOT_APPLY.search(message):
            return errors.Conflict(text)
        case 429:
            return errors.RateLimited(text, _read_retry_after(headers))
        case 400 | 401 | 403 | 405 | 413 | 415 | 422:
            return errors.Rejected(text)
        case 500 if "webhook" in message:
            return errors.AdmissionFailed(text)
        case _:
            return errors.Unavailable(text)


def _read_status_object(raw: bytes) -> tuple[str, str]:
    """Reason and message of a ``Status`` object. Other responses are quoted as the message."""
    try:
        status = mapping(json_reader.loads(raw))
    except json_reader.MalformedJsonError:
        return "", raw[:_MAX_QUOTED_LENGTH].decode(errors="replace").strip()
    if isinstance(status.get("object"), dict):
        status = status["object"]
    return field_text(status, "reason"), field_text(status, "message")


def _read_retry_after(headers: Mapping[str, str]) -> float:
    try:
        return min(max(0.0, float(headers.get("Retry-After", _DEFAULT_RETRY_SECONDS))), _MAX_RETRY_SECONDS)
    except ValueError:
        return _DEFAULT_RETRY_SECONDS


async def read_tail(content: aiohttp.StreamReader, max_bytes: int) -> tuple[bytes, bool]:
    """The last ``max_bytes`` of a stream, and whether it is longer. Needs about twice this memory at most."""
    tail = bytearray()
    is_truncated = False
    async for chunk in content.iter_any():
        tail += chunk
        if len(tail) > 2 * max_bytes:
            del tail[:-max_bytes]
            is_truncated = True
    return bytes(tail[-max_bytes:]), is_truncated or len(tail) > max_bytes


async def read_lines(content: aiohttp.StreamReader, max_bytes: int) -> AsyncIterator[bytes | None]:
    """Yields all lines that are not empty. None replaces a line of more than ``max_bytes``, which is never in
    memory."""
    parts: list[bytes] = []
    size = 0
    async for chunk in content.iter_any():
        *line_ends, rest = chunk.split(b"\n")
        for part in line_ends:
            size += len(part)
            line = b"".join([*parts, part]) if size <= max_bytes else None
            parts = []
            size = 0
            if line is None or line.strip():
                yield line

        size += len(rest)
        if size <= max_bytes:
            parts.append(rest)
        else:
            parts.clear()

    if size > max_bytes:
        yield None
    elif (last := b"".join(parts)).strip():
        yield last
