"""Repeats a check directly before the bytes of an HTTP request are sent.

A request first waits for a name, a connection and TLS. If the process is suspended in this time, another replica can
become the leader and close an incident that the late request would open again.
"""

import contextlib
import contextvars
from collections.abc import Callable, Iterator

_CHECK: contextvars.ContextVar[Callable[[], None] | None] = contextvars.ContextVar("fence", default=None)


@contextlib.contextmanager
def fenced(check: Callable[[], None]) -> Iterator[None]:
    """A request in this context is not sent if ``check`` raises an exception."""
    token = _CHECK.set(check)
    try:
        yield
    finally:
        _CHECK.reset(token)


async def check_before_send(*_: object) -> None:
    """Runs the check of the current ``fenced`` context. This is a handler for ``on_request_chunk_sent`` of aiohttp,
    which calls it before it writes the chunk."""
    check = _CHECK.get()
    if check is not None:
        check()
