"""Runs single checks, and starts HTTP servers for them."""

import contextlib
import dataclasses
import datetime
import socket
from collections.abc import AsyncIterator, Callable, Iterator, Mapping
from pathlib import Path
from typing import Any
from unittest import mock

import aiohttp
from aiohttp import web

from daemon.app.dependencies import SystemClock
from daemon.kubernetes.client import KubernetesClient
from daemon.model import protocols
from daemon.model.canary import Canary, CanaryPhase, CanaryRef
from daemon.model.gate import CheckResult, CheckState, CheckTarget
from daemon.model.route import Backend, CanaryBackends
from daemon.release.gates import checks
from daemon.release.gates.protocols import RequestComparison

CANARY = Canary(
    ref=CanaryRef("shop", "podinfo"),
    uid="7f0e3a52-0000-4000-8000-00000000000c",
    phase=CanaryPhase.PROGRESSING,
    revision="7b8cb8dc5d",
    promoted_revision="5cdfc66d4d",
    analysis_started_at=datetime.datetime(2026, 5, 1, 12, 0, tzinfo=datetime.UTC),
    status_weight=5,
    workload="podinfo-app",
    workload_kind="Deployment",
    service="podinfo-svc",
    provider="istio",
    suspended=False,
    deleting=False,
    paused=False,
    alert_pauses=(),
    resource_version="1",
)
TARGET = CheckTarget(CANARY, "0123456789abcdef", ("registry.example/podinfo:v2",), weight=5.0, window=90.0)


SHARED_SERVICE_TARGET = dataclasses.replace(
    TARGET,
    canary=dataclasses.replace(
        CANARY,
        explicit_backends=CanaryBackends(
            "shop",
            canary=frozenset({Backend("shop", "podinfo", "canary")}),
            stable=frozenset({Backend("shop", "podinfo", "stable")}),
            shared=frozenset({("shop", "podinfo")}),
        ),
    ),
)
"""A canary without its own Service. Subsets distinguish it from the stable version."""


def build_target(*images: str, **changes: Any) -> CheckTarget:
    """Return a check target. ``changes`` are fields of the target or of its canary."""
    target_fields = {field.name for field in dataclasses.fields(CheckTarget)}
    canary = dataclasses.replace(CANARY, **{key: value for key, value in changes.items() if key not in target_fields})
    target_changes = {key: value for key, value in changes.items() if key in target_fields}
    if images:
        target_changes["images"] = images
    return dataclasses.replace(TARGET, canary=canary, **target_changes)


@contextlib.asynccontextmanager
async def check_dependencies(
    *,
    kubeconfig: Path | None = None,
    prometheus_url: str = "",
    firing: protocols.AlertQuery | None = None,
    requests: RequestComparison | None = None,
    correlate: Callable[[Mapping[str, str]], CanaryRef | None] = lambda _: None,
) -> AsyncIterator[checks.CheckDependencies]:
    """Create the dependencies of checks. Without a kubeconfig, there is no Kubernetes client."""
    async with contextlib.AsyncExitStack() as stack:
        session = await stack.enter_async_context(aiohttp.ClientSession())
        client: Any = None
        if kubeconfig is not None:
            client = await stack.enter_async_context(
                await KubernetesClient.connect(kubeconfig=kubeconfig, context=None, timeout=5.0)
            )
        clock = SystemClock()
        yield checks.CheckDependencies(
            session, client, clock, prometheus_url, firing, correlate, requests=requests, known_metrics=None
        )  # fmt: skip


@contextlib.contextmanager
def _canary_address(kind: str, target: CheckTarget, port: int, dns_error: int) -> Iterator[None]:
    """Give the canary's Service the address 127.0.0.1 and a port, whatever the port in the request is."""
    resolve, names = socket.getaddrinfo, []

    def resolve_canary(host: Any, *arguments: Any, **options: Any) -> Any:
        if str(host).partition(".")[0] != target.canary.canary_service:
            return resolve(host, *arguments, **options)
        names.append(host)
        if dns_error:
            raise socket.gaierror(dns_error, "injected")
        return [(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_TCP, "", ("127.0.0.1", port))]

    with mock.patch.object(socket, "getaddrinfo", resolve_canary):
        yield
    is_declared = not names or checks.find_kinds()[kind].Options.connects_to_canary
    assert is_declared, f"set connects_to_canary = True in the Options of {kind}, so that the NetworkPolicy allows it"


async def run(
    entry: Mapping[str, Any], target: CheckTarget = TARGET, *, canary_port: int = 1, dns_error: int = 0, **options: Any
) -> CheckResult:
    """Run one check, and verify that its detail is one line of limited length.

    The canary's Service is at ``canary_port`` of this computer. ``dns_error`` is the error when a check resolves its
    name, for example ``socket.EAI_NONAME``.
    """
    async with check_dependencies(**options) as dependencies:
        check = checks.build({"it": entry}, dependencies)["it"]
        with _canary_address(entry["kind"], target, canary_port, dns_error):
            result = await check.run(target)
    assert result.detail
    assert len(result.detail) <= 300
    assert result.detail.splitlines() == [result.detail]
    return result


async def run_passing(entry: Mapping[str, Any], target: CheckTarget = TARGET, **options: Any) -> str:
    return await _run_expecting(CheckState.PASSED, entry, target, options)


async def run_failing(entry: Mapping[str, Any], target: CheckTarget = TARGET, **options: Any) -> str:
    return await _run_expecting(CheckState.FAILED, entry, target, options)


async def run_undecided(entry: Mapping[str, Any], target: CheckTarget = TARGET, **options: Any) -> str:
    return await _run_expecting(CheckState.UNDECIDED, entry, target, options)


async def _run_expecting(
    state: CheckState, entry: Mapping[str, Any], target: CheckTarget, options: Mapping[str, Any]
) -> str:
    result = await run(entry, target, **options)
    assert result.state is state, result
    return result.detail


@contextlib.asynccontextmanager
async def serving(handler: Callable[[web.Request], Any], port: int = 0) -> AsyncIterator[str]:
    """Start an HTTP server with one handler for all requests. Yield its URL without a slash at the end."""
    application = web.Application(client_max_size=8 * 1024 * 1024)
    application.router.add_route("*", "/{path:.*}", handler)
    runner = web.AppRunner(application, access_log=None, shutdown_timeout=0.1, handler_cancellation=True)
    await runner.setup()
    try:
        await web.TCPSite(runner, "127.0.0.1", port).start()
        yield f"http://127.0.0.1:{runner.addresses[0][1]}"
    finally:
        await runner.cleanup()
