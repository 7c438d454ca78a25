"""Serves a watch: a stream of events that ends at its timeout, on a fault, or when the client is too slow."""

import asyncio
import random
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from aiohttp import web

from daemon.sandbox.kubernetes_api.errors import ApiError, bad_request, expired
from daemon.sandbox.kubernetes_api.faults import OpenWatch, WatchFaults
from daemon.sandbox.kubernetes_api.selectors import Matcher
from daemon.sandbox.kubernetes_api.storage import Change, Collection, Storage, StoredObject, encode
from daemon.sandbox.kubernetes_api.targets import TRUE, Target

type Encoder = Callable[[bytes, StoredObject], bytes]

# The real server sends the last bookmark this long before the end of the watch, and none in a short watch.
LAST_BOOKMARK_SECONDS = 2.0
SHORT_WATCH_SECONDS = 3.0
MAX_EVENTS_PER_WRITE = 500


@dataclass(frozen=True, slots=True)
class WatchLimits:
    bookmark_interval: float = 60.0
    default_timeout: float = 1800.0  # plus a random time up to the same length, as in the real server
    queue: int = 1000


def encode_event(event_type: str, encoded: bytes) -> bytes:
    return b'{"type":"' + event_type.encode() + b'","object":' + encoded + b"}\n"


class Watch:
    """The pending events of one client. A client that is too slow for its queue is disconnected."""

    def __init__(
        self,
        target: Target,
        query: Mapping[str, str],
        matcher: Matcher | None,
        limits: WatchLimits,
        plain: Encoder,
    ) -> None:
        self.target = target
        self.matcher = matcher
        self.limits = limits
        self.bookmarks = query.get("allowWatchBookmarks") in TRUE
        self.initial = query.get("sendInitialEvents") in TRUE
        self.revision = _revision(query.get("resourceVersion", ""))
        seconds = _revision(query.get("timeoutSeconds", ""))
        default = limits.default_timeout
        self.seconds = float(seconds) if seconds else default * (1 + random.random())
        self._encode = plain
        self._pending: deque[bytes] = deque()
        self._max_pending = limits.queue
        self._wake = asyncio.Event()
        self._ended = False
        self._is_writing = False
        self.transport: asyncio.Transport | None = None

    def add_initial_events(self, storage: Storage, collection: Collection) -> None:
        """Queue all objects, or the changes since the resourceVersion of the request."""
        if self.revision == 0 or self.initial:
            for key, stored in collection.ordered(self.target.namespace):
                if self._matches(key[0], stored):
                    self._pending.append(encode_event("ADDED", self._encode(self.target.prefix, stored)))
            if self.initial and self.bookmarks:
                self._pending.append(self._bookmark(storage.revision, initial_end=True))
        elif self.revision < collection.oldest_revision:
            # The status of the response is 200 already, so the error is an event of the stream.
            self._pending.append(encode_event("ERROR", expired(self.revision, collection.oldest_revision).encode()))
            self._ended = True
        else:
            lines = map(self._encode_change, collection.changes_after(self.revision))
            self._pending.extend(line for line in lines if line is not None)
        # The limit applies only to changes after the initial events.
        self._max_pending = len(self._pending) + self.limits.queue

    def add_change(self, change: Change) -> None:
        if self._ended or change.revision <= self.revision:
            return
        if (line := self._encode_change(change)) is None:
            return
        if len(self._pending) >= self._max_pending:
            self.end()
            if self._is_writing and self.transport:
                self.transport.abort()
            return
        self._pending.append(line)
        self._wake.set()

    def end(self) -> None:
        self._ended = True
        self._wake.set()

    def cut(self) -> None:
        self.end()
        if self.transport:
            self.transport.abort()

    def _matches(self, namespace: str, stored: StoredObject | None) -> bool:
        if stored is None or (self.target.namespace and self.target.namespace != namespace):
            return False
        return self.matcher is None or self.matcher(stored.value)

    def _encode_change(self, change: Change) -> bytes | None:
        """Encode a change. If the object begins or ceases to match the selector, the event is ADDED or DELETED."""
        before = self._matches(change.key[0], change.previous)
        after = change.event_type != "DELETED" and self._matches(change.key[0], change.stored)
        if not before and not after:
            return None
        if after:
            event_type = "MODIFIED" if before else "ADDED"
            stored = change.stored
        elif change.event_type == "DELETED" or change.previous is None:
            event_type = "DELETED"
            stored = change.stored
        else:
            old = change.previous.copy()
            old["metadata"]["resourceVersion"] = str(change.revision)
            event_type = "DELETED"
            stored = StoredObject(old, change.revision)
        return encode_event(event_type, self._encode(self.target.prefix, stored))

    def _bookmark(self, revision: int, *, initial_end: bool = False) -> bytes:
        metadata: dict[str, object] = {"resourceVersion": str(revision)}
        if initial_end:
            metadata["annotations"] = {"k8s.io/initial-events-end": "true"}
        return encode_event("BOOKMARK", self.target.prefix + encode({"metadata": metadata})[1:])

    async def stream(self, response: web.StreamResponse, storage: Storage, opened: OpenWatch) -> None:
        clock = asyncio.get_running_loop().time
        deadline = clock() + self.seconds
        bookmark_at = self._next_bookmark(clock(), deadline)
        while True:
            if opened.frozen:
                await opened.thawed.wait()
            now = clock()
            if self._pending:
                await self._write(response)
            elif self._ended or now >= deadline:
                return
            elif now >= bookmark_at:
                self._pending.append(self._bookmark(storage.revision))
                bookmark_at = self._next_bookmark(now, deadline)
            else:
                await self._sleep(min(deadline, bookmark_at) - now)

    async def _write(self, response: web.StreamResponse) -> None:
        batch = [self._pending.popleft() for _ in range(min(MAX_EVENTS_PER_WRITE, len(self._pending)))]
        self._is_writing = True
        try:
            await response.write(b"".join(batch))
        finally:
            self._is_writing = False

    async def _sleep(self, seconds: float) -> None:
        self._wake.clear()
        try:
            async with asyncio.timeout(seconds):
                await self._wake.wait()
        except TimeoutError:
            return

    def _next_bookmark(self, now: float, deadline: float) -> float:
        if not self.bookmarks or self.seconds <= SHORT_WATCH_SECONDS:
            return deadline
        beat = now + self.limits.bookmark_interval
        last = deadline - LAST_BOOKMARK_SECONDS
        return min(beat, last) if last > now else beat


def _revision(text: str) -> int:
    if not text:
        return 0
    if not text.isascii() or not text.isdigit():
        raise bad_request(f"strconv.ParseUint: parsing {text!r}: invalid syntax")
    return int(text)


async def serve_watch(
    request: web.BaseRequest, watching: Watch, storage: Storage, faults: WatchFaults
) -> web.StreamResponse:
    """Send the events of a watch until it ends."""
    collection = storage.collection(watching.target.resource.key)
    response = web.StreamResponse(headers={"Content-Type": "application/json"})
    opened = OpenWatch(watching.target.resource, watching.cut)
    watching.transport = request.transport

    # There is no await between the initial events and the subscription, so that no change is lost.
    watching.add_initial_events(storage, collection)
    collection.listeners.add(watching.add_change)
    collection.close_callbacks.add(watching.end)
    faults.opened(opened)

    try:
        await response.prepare(request)
        await watching.stream(response, storage, opened)
        await response.write_eof()
    except ConnectionError:
        return response
    finally:
        faults.closed(opened)
        collection.listeners.discard(watching.add_change)
        collection.close_callbacks.discard(watching.end)
    return response


def revision_of(query: Mapping[str, str]) -> int:
    return _revision(query.get("resourceVersion", ""))


def too_large(requested: int, current: int) -> ApiError:
    message = f"Too large resource version: {requested}, current: {current}"
    causes = [{"reason": "ResourceVersionTooLarge", "message": "Too large resource version"}]
    return ApiError(504, "Timeout", f"Timeout: {message}", {"causes": causes}, retry_after=1)
