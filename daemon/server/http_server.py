"""The HTTP server: one port for all handlers, with limits for each caller, and the endpoints for health and metrics."""

import asyncio
import logging
import socket
import ssl

from aiohttp import web
from aiohttp.http_exceptions import HttpProcessingError
from aiohttp.typedefs import Handler, Middleware

from daemon.model import protocols
from daemon.server import authentication
from daemon.server.api import READ_ONLY, STREAM_BEGAN, DashboardServer, QueryApi
from daemon.server.connections import READ_BUFFER_BYTES, Connections
from daemon.server.dependencies import HealthChecker, MetricsExporter, ServerDependencies, ServerLimits
from daemon.server.webhooks import Webhooks

_CLOSED_WITHOUT_ANSWER = 444
"""The status that the metric of requests has for a connection that is closed without an answer, as nginx logs it."""
_BACKLOG = 512
_SHUTDOWN_SECONDS = 1.0
"""The time that running requests get when the server stops.

All writes to the cluster have ended before, so only callers that do not finish sending are left.
"""
_LINGER_SECONDS = 0.5
"""How long the rest of a refused body is read, so that its sender gets the response."""
_MAX_HEADERS = 64
"""The most headers in a request. Each header has at most 8 KiB."""


class Server:
    """Serves all handlers on one port."""

    def __init__(
        self,
        dependencies: ServerDependencies,
        limits: ServerLimits,
        *,
        host: str,
        port: int,
        tls: ssl.SSLContext | None,
    ) -> None:
        self._dependencies = dependencies
        self._limits = limits
        self._host = host
        self._port = port
        self._tls = tls
        self._connections = Connections(
            total=limits.connections,
            per_address=limits.connections_per_address,
            make_http=self._make_http,
            on_drop=self._report_drop,
        )
        self._webhooks = Webhooks(dependencies, limits, self._connections)
        self._health = HealthEndpoints(dependencies.health, dependencies.metrics)
        self._runner: web.AppRunner | None = None
        self._listening: socket.socket | None = None
        self._closes_connections = False

    @property
    def port(self) -> int:
        """The port in use. The configured one can be 0."""
        assert self._listening is not None  # noqa: S101 - set in start
        address: tuple[str, int] = self._listening.getsockname()
        return address[1]

    async def start(self) -> None:
        app = web.Application(middlewares=[_measure_requests(self._dependencies.observer), self._close_connection])
        queries = self._dependencies.queries
        api = QueryApi(queries, self._dependencies.health, self._authorize)
        dashboard = DashboardServer(queries.dashboard, self._authorize, READ_ONLY)
        app.add_routes([*self._webhooks.routes(), *self._health.routes(), *api.routes(), *dashboard.routes()])

        self._runner = web.AppRunner(
            app,
            # Also the time limit for the headers of a request.
            keepalive_timeout=self._limits.keep_alive,
            lingering_time=_LINGER_SECONDS,
            access_log=None,
            logger=_logger_without_headers(self._dependencies.observer),
            max_headers=_MAX_HEADERS,
            read_bufsize=READ_BUFFER_BYTES,
            # A small compressed body can become very large. The webhooks refuse Content-Encoding instead.
            auto_decompress=False,
            shutdown_timeout=_SHUTDOWN_SECONDS,
        )
        await self._runner.setup()

        self._listening = socket.create_server((self._host, self._port), backlog=_BACKLOG)
        self._listening.setblocking(False)
        self._connections.serve(self._listening, self._tls)

    async def leave_services(self, seconds: float) -> None:
        """Begins the shutdown: the replica is not ready, and processes webhooks for ``seconds``, in which Kubernetes
        removes it from its Services. Callers must connect again, to another replica. After that, webhooks get 503."""
        self._health.close()
        self._closes_connections = True
        await asyncio.sleep(seconds)
        self._webhooks.close()

    async def stop(self) -> None:
        await self._connections.stop()
        if self._listening is not None:
            self._listening.close()
        if self._runner is not None:
            await self._runner.cleanup()
        self._connections.close()

    def _authorize(self, request: web.Request) -> web.Response | None:
        if not self._dependencies.authenticators.dashboard.accepts(request.headers.get("Authorization", "")):
            self._dependencies.observer.request_refused(request.path, "no valid credentials")
            return authentication.unauthorized("expected valid credentials; see web.dashboard in the configuration")
        self._connections.mark_authenticated(request.transport)
        return None

    @web.middleware
    async def _close_connection(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        response = await handler(request)
        if self._closes_connections:
            response.force_close()
        return response

    def _report_drop(self) -> None:
        observer = self._dependencies.observer
        observer.request_refused("other", "connection closed: too many are open without credentials (web.connections)")
        observer.request_answered("other", "other", _CLOSED_WITHOUT_ANSWER, 0.0)

    def _make_http(self) -> asyncio.Protocol:
        assert self._runner is not None and self._runner.server is not None  # noqa: S101, PT018 - set in start
        return self._runner.server()


def _measure_requests(observer: protocols.Observer) -> Middleware:
    @web.middleware
    async def measure(request: web.Request, handler: Handler) -> web.StreamResponse:
        loop = asyncio.get_running_loop()
        started = loop.time()
        resource = request.match_info.route.resource
        route = resource.canonical if resource is not None else "other"
        status = 500
        try:
            response = await handler(request)
            status = response.status
            return response
        except web.HTTPException as response:
            status = response.status
            raise
        finally:
            observer.request_answered(route, request.method, status, request.get(STREAM_BEGAN, loop.time()) - started)

    return measure


def _logger_without_headers(observer: protocols.Observer) -> logging.Logger:
    """A logger for aiohttp that drops its message about invalid HTTP, which quotes the headers with their
    credentials."""

    def filter_invalid_http(record: logging.LogRecord) -> bool:
        error = record.exc_info[1] if record.exc_info else None
        if not isinstance(error, HttpProcessingError):
            return True
        observer.request_refused("other", f"not valid HTTP: {type(error).__name__}")
        return False

    logger = logging.getLogger("pullback.http")
    logger.filters = [filter_invalid_http]
    return logger


class HealthEndpoints:
    """The handlers of ``/healthz``, ``/readyz`` and ``/metrics``. These paths need no credentials."""

    def __init__(self, checker: HealthChecker, metrics: MetricsExporter) -> None:
        self._checker = checker
        self._metrics = metrics
        self._closing = False
        self._rendering: asyncio.Future[bytes] | None = None

    def routes(self) -> list[web.RouteDef]:
        return [
            web.get("/healthz", self.healthz),
            web.get("/readyz", self.readyz),
            web.get("/metrics", self.metrics),
        ]

    def close(self) -> None:
        """Reports the replica as not ready."""
        self._closing = True

    async def healthz(self, _: web.Request) -> web.Response:
        return _health_response(self._checker.check_health().liveness)

    async def readyz(self, _: web.Request) -> web.Response:
        status = self._checker.check_health()
        return _health_response("shutting down" if self._closing else status.readiness, warning=status.warning)

    async def metrics(self, _: web.Request) -> web.Response:
        # Simultaneous requests share one rendering, because unauthenticated callers could send many.
        if self._rendering is None or self._rendering.done():
            self._rendering = asyncio.ensure_future(self._metrics.render())
        return web.Response(
            body=await asyncio.shield(self._rendering),
            headers={"Content-Type": "text/plain; version=0.0.4; charset=utf-8"},
        )


def _health_response(problem: str, *, warning: str = "") -> web.Response:
    lines = [problem or "ok", *([f"warning: {warning}"] if warning else [])]
    return web.Response(status=503 if problem else 200, text="\n".join(lines) + "\n")
