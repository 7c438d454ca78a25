"""An HTTP server whose handler a test provides."""

from collections.abc import Awaitable, Callable

from aiohttp import web


class HandlerServer:
    """Starts a server with one handler on a free port."""

    def __init__(self, handler: Callable[[web.BaseRequest], Awaitable[web.StreamResponse]]) -> None:
        self._runner = web.ServerRunner(web.Server(handler, handler_cancellation=True), shutdown_timeout=0.1)

    async def __aenter__(self) -> HandlerServer:
        await self._runner.setup()
        await web.TCPSite(self._runner, "127.0.0.1", 0).start()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._runner.cleanup()

    def make_url(self, path: str) -> str:
        return f"http://127.0.0.1:{self._runner.addresses[0][1]}{path}"
