"""Calls webhooks as Flagger does: the same request bytes, one call at a time, a new connection for each call.

Only the status codes 200, 201 and 202 mean success. Redirects are followed, and retries delay the tick.
"""

import asyncio
import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import datetime

import aiohttp
import yarl

from daemon.sandbox.flagger.canary import DEFAULT_WEBHOOK_TIMEOUT_SECONDS, Canary, parse_duration
from daemon.sandbox.flagger.timeline import NO_RESPONSE, WEBHOOK, Timeline, webhook_text
from daemon.util.parsing.json_types import MutableJson

NORMAL = "Normal"
WARNING = "Warning"
METRICS = "metrics"
"""The name of the metric query for ``pause_after``."""

_MAX_BACKOFF_SECONDS = 30.0
_IDLE_SECONDS = 90.0
_HTML = {"<": "\\u003c", ">": "\\u003e", "&": "\\u0026", "\u2028": "\\u2028", "\u2029": "\\u2029"}


class WebhookFailedError(Exception):
    """The webhook did not respond with success."""


@dataclass(slots=True)
class WebhookPause:
    """Pauses a tick after the response of a webhook, until a test releases it."""

    _reached: asyncio.Event = field(default_factory=asyncio.Event)
    _released: asyncio.Event = field(default_factory=asyncio.Event)

    async def reached(self, *, within: float) -> None:
        """Wait until a tick pauses. Raises TimeoutError after ``within`` seconds."""
        async with asyncio.timeout(within):
            await self._reached.wait()

    def release(self) -> None:
        self._released.set()

    async def wait_for_release(self) -> None:
        self._reached.set()
        await self._released.wait()


@dataclass(frozen=True, slots=True)
class _Response:
    status: int | None
    text: str

    @property
    def is_accepted(self) -> bool:
        return self.status is not None and self.status <= 202

    @property
    def is_retryable(self) -> bool:
        return self.status is None or self.status == 429 or (self.status >= 500 and self.status != 501)


def payload(canary: Canary, phase: str, metadata: Mapping[str, str] | None) -> MutableJson:
    """Return the body of a webhook request, with the keys in the order of Flagger."""
    body: MutableJson = {
        "name": canary.name,
        "namespace": canary.namespace,
        "phase": phase,
        "checksum": canary.checksum,
    }
    if metadata:
        body["metadata"] = dict(sorted(metadata.items()))
    return body


def event_payload(canary: Canary, hook: MutableJson, message: str, kind: str, at: datetime) -> MutableJson:
    """Return the body for an event webhook. The metadata of the webhook cannot replace the fields of the event."""
    metadata = {
        **(hook.get("metadata") or {}),
        "eventMessage": message,
        "eventType": kind,
        "timestamp": str(int(at.timestamp() * 1000)),
    }
    return payload(canary, canary.phase, metadata)


def encode_body(body: MutableJson) -> bytes:
    """Encode JSON as Go does: compact, with escaped HTML characters."""
    text = json.dumps(body, separators=(",", ":"), ensure_ascii=False)
    return "".join(_HTML.get(character, character) for character in text).encode()


class WebhookClient:
    """Calls the webhooks of canaries. ``second`` scales timeouts and retries. ``now`` returns the time for events."""

    def __init__(self, timeline: Timeline, *, second: float, now: Callable[[], datetime], leave_open: bool) -> None:
        self._timeline = timeline
        self._second = second
        self._now = now
        self._leave_open = leave_open
        self._open_sessions: set[aiohttp.ClientSession] = set()
        self._pauses: dict[str, WebhookPause] = {}

    async def close(self) -> None:
        for pause in self._pauses.values():
            pause.release()
        for session in list(self._open_sessions):
            await session.close()
        self._open_sessions.clear()

    @property
    def open_connections(self) -> int:
        """The number of connections that are still open."""
        return len(self._open_sessions)

    def pause_after(self, hook_type: str) -> WebhookPause:
        """Pause after the next call of a webhook of this type, once."""
        return self._pauses.setdefault(hook_type, WebhookPause())

    async def wait_if_paused(self, hook_type: str) -> None:
        pause = self._pauses.pop(hook_type, None)
        if pause is not None:
            await pause.wait_for_release()

    async def call(self, canary: Canary, hook: MutableJson, phase: str) -> None:
        """Call one webhook. Raises WebhookFailedError unless it responds with success."""
        body = payload(canary, phase, hook.get("metadata"))
        await self._call(canary, hook, body, message=None)

    async def send_event(self, canary: Canary, message: str, kind: str = NORMAL) -> None:
        """Send an event to every event webhook, one after the other. As in Flagger, a slow webhook delays the tick."""
        for hook in canary.webhooks_of_type("event"):
            body = event_payload(canary, hook, message=message, kind=kind, at=self._now())
            try:
                await self._call(canary, hook, body, message=message)
            except WebhookFailedError:
                # Flagger ignores this error, too. The timeline contains the response.
                continue

    async def _call(self, canary: Canary, hook: MutableJson, body: MutableJson, *, message: str | None) -> None:
        url = str(hook["url"])
        timeout = parse_duration(str(hook.get("timeout") or "")) or DEFAULT_WEBHOOK_TIMEOUT_SECONDS
        kind = str(hook.get("type") or "rollout")
        attempts = int(hook.get("retries", 0)) + 1

        response = _Response(None, "")
        for attempt in range(attempts):
            if attempt:
                await asyncio.sleep(min(2.0 ** (attempt - 1), _MAX_BACKOFF_SECONDS) * self._second)
            line = self._timeline.add(canary.key, WEBHOOK, webhook_text(kind, body["phase"], NO_RESPONSE, message))
            response = await self._post(url, encode_body(body), timeout * self._second)
            self._timeline.update(line, webhook_text(kind, body["phase"], str(response.status), message))
            if not response.is_retryable:
                break

        await self.wait_if_paused(kind)
        if response.is_accepted:
            return
        if not response.is_retryable:
            raise WebhookFailedError(response.text)
        reason = "" if response.status is not None else f": {response.text}"
        raise WebhookFailedError(f"POST {_redacted(url)} giving up after {attempts} attempt(s){reason}")

    async def _post(self, url: str, body: bytes, timeout: float) -> _Response:
        session = aiohttp.ClientSession(
            timeout=aiohttp.ClientTimeout(total=timeout),
            connector=aiohttp.TCPConnector(keepalive_timeout=_IDLE_SECONDS),
            headers={
                "User-Agent": "Go-http-client/1.1",
                "Content-Type": "application/json",
                "Accept-Encoding": "gzip",
            },
            skip_auto_headers=["Accept"],
        )

        has_response = False
        try:
            # After a 302, the POST becomes a GET, so that a login page with status 200 counts as success. Userinfo in
            # the URL is sent as Basic credentials.
            async with session.post(url, data=body) as response:
                text = await response.text(errors="replace")
                has_response = True
                return _Response(response.status, text)
        except (aiohttp.ClientError, TimeoutError, OSError) as error:
            return _Response(None, f"{type(error).__name__}: {error}")
        finally:
            if has_response and self._leave_open:
                self._open_sessions.add(session)
            else:
                await session.close()


def _redacted(url: str) -> str:
    parsed = yarl.URL(url)
    return str(parsed.with_password("xxxxx")) if parsed.password else url
