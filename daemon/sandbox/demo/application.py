"""A small web application whose errors and latency can be changed while it runs.

Each version runs as a separate process (`python -m daemon.sandbox.demo.application --version v2 --port 8081`), so that
it does not slow down the event loop of the demo. `PUT /sandbox/behaviour` changes the next responses.
"""

import argparse
import asyncio
import random
import sys
from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path

import aiohttp
from aiohttp import web

BEHAVIOUR_PATH = "/sandbox/behaviour"
VERSION_HEADER = "x-app-version"
PODS = 2
"""The number of pods of a version. One process stands for all of them, and each request counts for one, at random."""


@dataclass(frozen=True, slots=True)
class Behaviour:
    """The share of responses with status 500, and the additional latency of each response."""

    error_ratio: float = 0.0
    latency_seconds: float = 0.0
    random_errors: bool = False
    """Whether each response fails independently of the others. By default, errors are evenly distributed."""

    def __post_init__(self) -> None:
        if not 0 <= self.error_ratio <= 1:
            raise ValueError(f"error_ratio must be within 0 and 1, not {self.error_ratio}")
        if not 0 <= self.latency_seconds <= 60:
            raise ValueError(f"latency_seconds must be within 0 and 60, not {self.latency_seconds}")


@dataclass(slots=True)
class Application:
    """One version of the application."""

    version: str
    behaviour: Behaviour = field(default_factory=Behaviour)
    _error_sum: float = 0.0
    _responses: Counter[tuple[str, int]] = field(default_factory=Counter)

    def _must_fail(self) -> bool:
        """Return whether this request fails. With evenly distributed errors and a ratio of 0.05, each twentieth one
        does."""
        if self.behaviour.random_errors:
            return random.random() < self.behaviour.error_ratio
        self._error_sum += self.behaviour.error_ratio
        if self._error_sum < 1 - 1e-9:
            return False
        self._error_sum -= 1
        return True

    async def serve(self, _request: web.Request) -> web.Response:
        must_fail = self._must_fail()
        if self.behaviour.latency_seconds:
            await asyncio.sleep(self.behaviour.latency_seconds)
        self._responses[str(random.randrange(PODS)), 500 if must_fail else 200] += 1
        body = {"version": self.version, **({"error": "configured error"} if must_fail else {})}
        return web.json_response(body, status=500 if must_fail else 200, headers={VERSION_HEADER: self.version})

    async def show_metrics(self, _request: web.Request) -> web.Response:
        """Return the requests by status in the text format of Prometheus."""
        return self._format_metrics([str(number) for number in range(PODS)])

    async def show_pod_metrics(self, request: web.Request) -> web.Response:
        """Return the requests of one pod by status in the text format of Prometheus."""
        return self._format_metrics([request.match_info["pod"]])

    def _format_metrics(self, pods: list[str]) -> web.Response:
        counts = {status: sum(self._responses[pod, status] for pod in pods) for status in (200, 500)}
        lines = [f'http_requests_total{{status="{status}"}} {count}' for status, count in counts.items()]
        return web.Response(text="\n".join(["# TYPE http_requests_total counter", *lines, ""]))

    async def show_behaviour(self, _request: web.Request) -> web.Response:
        return web.json_response(asdict(self.behaviour))

    async def change_behaviour(self, request: web.Request) -> web.Response:
        try:
            given = {name: float(value) for name, value in (await request.json()).items()}
            is_random = bool(given.pop("random_errors", False))
            self.behaviour = Behaviour(**given, random_errors=is_random)
        except (ValueError, TypeError, AttributeError) as error:
            return web.json_response({"error": str(error)}, status=400)
        self._error_sum = 0.0
        self.version = request.query.get("version") or self.version
        return web.json_response(asdict(self.behaviour))

    def routes(self) -> web.Application:
        application = web.Application()
        application.router.add_get("/metrics", self.show_metrics)
        application.router.add_get("/metrics/{pod}", self.show_pod_metrics)
        application.router.add_get(BEHAVIOUR_PATH, self.show_behaviour)
        application.router.add_put(BEHAVIOUR_PATH, self.change_behaviour)
        application.router.add_route("*", "/{path:.*}", self.serve)
        return application


def command(version: str, port: int) -> list[str | Path]:
    """Return the command that runs a version."""
    return [sys.executable, "-m", "daemon.sandbox.demo.application", "--version", version, "--port", str(port)]


async def set_behaviour(session: aiohttp.ClientSession, port: int, behaviour: Behaviour, version: str = "") -> None:
    """Change the behaviour of a running version. Raises aiohttp.ClientError."""
    url = f"http://127.0.0.1:{port}{BEHAVIOUR_PATH}?version={version}"
    async with session.put(url, json=asdict(behaviour), timeout=aiohttp.ClientTimeout(total=5)) as response:
        response.raise_for_status()


def main(argv: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(description="One version of the sandbox application.")
    parser.add_argument("--version", required=True)
    parser.add_argument("--port", type=int, required=True)
    options = parser.parse_args(argv)
    application = Application(options.version).routes()
    web.run_app(application, host="127.0.0.1", port=options.port, access_log=None, print=None, shutdown_timeout=1)
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
