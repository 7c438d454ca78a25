"""Clients that block connections, or send webhooks for other namespaces."""

import asyncio
import contextlib
import gzip
import json
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import yaml
import yarl

from daemon.server.authentication import webhook_password
from daemon.util.http import trust
from tests.support.builders import objects as builders
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import CANARIES, CanarySetup
from tests.support.cluster.cli_runner import exit_code
from tests.support.cluster.daemon_runner import TOKEN, WEBHOOK_SECRET, Daemon, eventually, running, webhook_credentials
from tests.support.cluster.shared_cluster import SharedCluster, shared_cluster
from tests.support.servers.certificates import certificate

__all__ = ["certificate", "shared_cluster"]

ALERTS, HOOK = "/webhooks/alertmanager", "/webhooks/flagger/rollback"


def port(daemon: Daemon) -> int:
    url = daemon.http._base_url
    assert url is not None and url.port is not None  # noqa: PT018
    return url.port


def request(path: str, authorization: str, body: bytes, *headers: str, length: int | None = None) -> bytes:
    lines = [f"POST {path} HTTP/1.1", "Host: pullback", f"Content-Length: {len(body) if length is None else length}",
             *([f"Authorization: {authorization}"] if authorization else []), *headers, "", ""]  # fmt: skip
    return "\r\n".join(lines).encode("latin-1") + body


class Caller(asyncio.Protocol):
    """A connection that sends only its first bytes. ``reads`` is whether it reads the response."""

    def __init__(self, first: bytes, *, reads: bool) -> None:
        self._first = first
        self._reads = reads
        self.closed = False

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        if not self._reads:
            transport.pause_reading()
        transport.write(self._first)

    def connection_lost(self, exc: Exception | None) -> None:
        self.closed = True


class Connections:
    """Many unfinished connections to the daemon."""

    def __init__(self, daemon: Daemon) -> None:
        self._port = port(daemon)
        self._transports: list[asyncio.BaseTransport] = []
        self._callers: list[Caller] = []

    async def open(self, count: int, first: bytes = b"", *, reads: bool = True) -> None:
        loop = asyncio.get_running_loop()
        for _ in range(count):
            transport, caller = await loop.create_connection(
                lambda: Caller(first, reads=reads), "127.0.0.1", self._port
            )
            self._transports.append(transport)
            self._callers.append(caller)

    def close(self) -> None:
        for transport in self._transports:
            transport.close()

    @property
    def closed(self) -> int:
        """Return the number of connections that the daemon has closed."""
        return sum(caller.closed for caller in self._callers)


@contextlib.asynccontextmanager
async def open_connections(daemon: Daemon) -> AsyncIterator[Connections]:
    connections = Connections(daemon)
    try:
        yield connections
    finally:
        connections.close()


async def statuses(daemon: Daemon, namespace: str) -> list[int]:
    """Return the statuses of probes, an alert and a webhook. Each request uses a new connection."""
    found = []
    for path in ("/healthz", "/readyz", "/metrics"):
        async with aiohttp.ClientSession() as http, http.get(f"http://127.0.0.1:{port(daemon)}{path}") as response:
            found.append(response.status)
    calls: list[tuple[str, Any, str]] = [
        (ALERTS, builders.webhook(), f"Bearer {TOKEN}"),
        ("/webhooks/flagger/event", builders.hook(namespace), webhook_credentials(namespace)),
    ]
    for path, body, authorization in calls:
        async with (
            aiohttp.ClientSession(headers={"Authorization": authorization}) as http,
            http.post(f"http://127.0.0.1:{port(daemon)}{path}", json=body) as response,
        ):
            found.append(response.status)
    return found


# -- blocked connections


UNFINISHED = {
    "silent": b"",
    "half a request line": b"GET /heal",
    "headers without end": b"GET /healthz HTTP/1.1\r\nHost: x\r\nX-A: " + b"a" * 4000,
    "a hook without credentials": request(HOOK, "", b"{", length=4000),
    "an alert without credentials": request(ALERTS, "Bearer wrong", b"{", length=1_000_000),
}


@pytest.mark.parametrize("first", UNFINISHED.values(), ids=UNFINISHED.keys())
async def test_the_daemon_responds_while_1000_unfinished_connections_are_open(
    first: bytes, cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with running(cluster, tmp_path) as daemon, open_connections(daemon) as connections:
        for _ in range(10):
            await connections.open(100, first)
            assert await statuses(daemon, setup.namespace) == [200] * 5

        async def are_limited() -> bool:
            return connections.closed >= 1000 - 100

        await eventually(are_limited)


async def test_a_storm_of_late_requests_is_answered_without_an_earlier_connection(
    cluster: Cluster, tmp_path: Path
) -> None:
    """Another address has shown credentials. Alertmanager then opens more connections than an address may keep."""
    async with running(cluster, tmp_path, web={"connections": 100, "connections_per_address": 5}) as daemon:
        assert (await daemon.alert(builders.webhook()))[0] == 200
        streams = [
            await asyncio.open_connection("127.0.0.1", port(daemon), local_addr=("127.0.0.2", 0)) for _ in range(30)
        ]
        await asyncio.sleep(0.3)
        for _, writer in streams:
            writer.write(request(ALERTS, f"Bearer {TOKEN}", json.dumps(builders.webhook()).encode()))
        answers = await asyncio.gather(*(reader.readline() for reader, _ in streams), return_exceptions=True)
        for _, writer in streams:
            writer.close()
    assert answers == [b"HTTP/1.1 200 OK\r\n"] * 30


async def test_a_dropped_connection_is_counted(cluster: Cluster, tmp_path: Path) -> None:
    web = {"connections": 10, "connections_per_address": 2}
    async with running(cluster, tmp_path, web=web) as daemon, open_connections(daemon) as connections:
        await connections.open(20)

        async def is_counted() -> bool:
            return 'status="444"' in (await daemon.get("/metrics"))[1]

        await eventually(is_counted)


async def test_an_address_that_opens_connections_continuously_does_not_block_others(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with running(cluster, tmp_path, web={"connections": 20, "connections_per_address": 5}) as daemon:

        async def attack() -> None:
            while True:
                async with open_connections(daemon) as connections:
                    await connections.open(50, b"GET /")

        attacks = [asyncio.create_task(attack()) for _ in range(4)]
        try:
            for _ in range(20):
                assert await statuses(daemon, setup.namespace) == [200] * 5
        finally:
            for one in attacks:
                one.cancel()
            await asyncio.gather(*attacks, return_exceptions=True)


async def test_unfinished_webhooks_of_one_namespace_do_not_block_those_of_another(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    unfinished = request(HOOK, webhook_credentials("intruder"), b" " * 60_000, length=64_000)
    async with running(cluster, tmp_path, web={"connections": 40}) as daemon, open_connections(daemon) as connections:
        await connections.open(100, unfinished)

        assert await statuses(daemon, setup.namespace) == [200] * 5

        async def are_limited() -> bool:
            return connections.closed >= 100 - 10

        await eventually(are_limited)


async def test_a_client_that_reads_no_responses_does_not_block_others(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """Each connection sends many requests, and reads no response."""
    async with running(cluster, tmp_path) as daemon, open_connections(daemon) as connections:
        await connections.open(40, b"GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n" * 500, reads=False)

        assert await statuses(daemon, setup.namespace) == [200] * 5


async def test_connections_without_a_tls_handshake_are_limited_too(
    certificate: Path, cluster: Cluster, tmp_path: Path
) -> None:
    tls_context = trust.create_context(certificate)
    tls = {"certificate_file": str(certificate), "key_file": str(certificate.with_name("key.pem"))}
    web = {"tls": tls, "connections_per_address": 20}
    async with running(cluster, tmp_path, wait=False, web=web) as daemon, open_connections(daemon) as connections:
        for first in (b"", b"GET /healthz HTTP/1.1\r\n\r\n", b"\x16\x03\x01"):
            await connections.open(100, first)
            connector = aiohttp.TCPConnector(ssl=tls_context)
            async with (
                aiohttp.ClientSession(connector=connector) as http,
                http.get(f"https://127.0.0.1:{port(daemon)}/healthz") as response,
            ):
                assert response.status == 200

        async def are_limited() -> bool:
            return connections.closed >= 300 - 20

        await eventually(are_limited)


async def test_headers_must_arrive_in_time(cluster: Cluster, tmp_path: Path) -> None:
    async with running(cluster, tmp_path, web={"keep_alive": 0.3}) as daemon, open_connections(daemon) as connections:
        await connections.open(3, b"GET /healthz HTTP/1.1\r\nHost: ")

        async def are_closed() -> bool:
            return connections.closed == 3

        await eventually(are_closed)


# -- bodies


async def test_credentials_are_checked_before_the_body_is_read(cluster: Cluster, tmp_path: Path) -> None:
    """The response arrives although the client has sent only the headers and one byte."""
    async with running(cluster, tmp_path) as daemon:
        for path in (ALERTS, HOOK):
            for authorization in ("", "Bearer wrong", "Basic !!!"):
                reader, writer = await asyncio.open_connection("127.0.0.1", port(daemon))
                writer.write(request(path, authorization, b"{", length=1_000_000))
                assert await asyncio.wait_for(reader.readline(), 5) == b"HTTP/1.1 401 Unauthorized\r\n"
                writer.close()


async def test_compressed_bodies_are_rejected_without_decompression(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    body = gzip.compress(b" " * 50_000_000)
    async with running(cluster, tmp_path) as daemon:
        for path, authorization in ((ALERTS, f"Bearer {TOKEN}"), (HOOK, webhook_credentials(setup.namespace))):
            for encoding in ("gzip", "deflate", "br"):
                headers = {"Authorization": authorization, "Content-Encoding": encoding}
                async with daemon.http.post(path, data=body, headers=headers) as response:
                    assert response.status == 415
                    assert "send the body uncompressed" in (await response.json())["error"]


VALID = b'{"version": "4", "name": "a", "namespace": "b", "alerts": [], "x": '
BODIES = {
    "nested arrays": VALID + b"[" * 20_000 + b"]" * 20_000 + b"}",
    "nested objects": b'{"x":' * 8_000 + b"1" + b"}" * 8_000,
    "an integer of 60 000 digits": VALID + b"9" * 60_000 + b"}",
}


@pytest.mark.parametrize("body", BODIES.values(), ids=BODIES.keys())
async def test_json_that_exceeds_the_limits_of_the_parser_fails_only_its_own_request(
    body: bytes, cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    async with running(cluster, tmp_path) as daemon:
        for path, authorization in ((ALERTS, f"Bearer {TOKEN}"), (HOOK, webhook_credentials(setup.namespace))):
            async with daemon.http.post(path, data=body, headers={"Authorization": authorization}) as response:
                assert response.status == 400
        assert await statuses(daemon, setup.namespace) == [200] * 5


# -- times


EXTREME_TIMES = {
    "9999-12-31T23:59:59Z": "ROLL_BACK",
    "9999-12-31T23:59:59.999999999+00:00": "ROLL_BACK",
    "9999-12-31T23:59:59-23:59": "malformed",
    "0001-01-01T00:00:00Z": "malformed",
    "0001-01-01T00:00:00+23:59": "malformed",
    "0002-01-01T00:00:00+23:59": "malformed",
    "0002-01-02T00:00:00Z": "alert-older-than-revision",
    "+10000-01-01T00:00:00Z": "malformed",
}


@pytest.mark.parametrize("starts_at", EXTREME_TIMES)
async def test_an_alert_with_an_extreme_time_does_not_affect_another_alert(
    starts_at: str, cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """The alerts are for the same canary, and one pass evaluates both. The result is the same after a restart."""
    await setup.add_canary(weight=25)
    extreme = builders.alert(setup.namespace, starts_at=starts_at, fingerprint="00000000000000aa")
    real = builders.alert(setup.namespace, fingerprint="00000000000000bb")
    for _ in range(2):
        async with running(cluster, tmp_path) as daemon:
            status, answer = await daemon.alert(builders.webhook(extreme, real))

            expected = EXTREME_TIMES[starts_at]
            assert status == (400 if expected == "malformed" else 200)
            assert expected in {answer["alerts"][0]["verdict"], answer["alerts"][0]["reason"]}
            assert answer["alerts"][1]["verdict"] == "ROLL_BACK"
            await setup.wait_for_zero()
            await setup.record("Proved")


async def test_a_pause_by_an_alert_with_a_future_time_ends_with_the_alert(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    await setup.add_canary(weight=10)
    firing = builders.alert(setup.namespace, severity="warning", starts_at="9999-12-31T23:59:59Z")
    async with running(cluster, tmp_path) as daemon:
        assert (await daemon.alert(builders.webhook(firing)))[0] == 200
        assert (await daemon.hook("confirm-traffic-increase", builders.hook(setup.namespace)))[0] == 403
        _, answer = await daemon.alert(builders.webhook({**firing, "status": "resolved"}))
        assert answer["alerts"][0]["reason"] == "alert-resolved"
        assert (await daemon.hook("confirm-traffic-increase", builders.hook(setup.namespace)))[0] == 200


# -- webhooks for another namespace


async def test_webhook_credentials_are_valid_for_their_own_namespace_only(
    shared_cluster: SharedCluster, tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    """The attacker reads the password in its own Canary, which has the webhooks that `pullback hooks` prints."""
    shop, intruder = shared_cluster.shop.namespace, shared_cluster.intruder
    await shared_cluster.shop.add_canary(weight=10)
    (tmp_path / "secret").write_text(WEBHOOK_SECRET)
    options = ("--secret-file", str(tmp_path / "secret"), "--url", "http://pullback")
    assert await asyncio.to_thread(exit_code, "hooks", "-n", intruder.namespace, *options) == 0
    canary = builders.canary(intruder.namespace)
    canary["spec"]["analysis"]["webhooks"] = yaml.safe_load(capfd.readouterr().out)
    webhooks = (await intruder.create(CANARIES, canary))["spec"]["analysis"]["webhooks"]
    password = str(yarl.URL(webhooks[0]["url"]).password)
    async with intruder.http.get(CANARIES.format(shop)) as response:
        assert response.status == 403
    credentials = {
        "of another namespace": (basic(intruder.namespace, password), 403),
        "the password of another namespace": (basic(shop, password), 401),
        "the secret itself": (basic(shop, WEBHOOK_SECRET), 401),
        "the secret as the administrator": (basic("pullback", WEBHOOK_SECRET), 401),
        "the secret as a token": (f"Bearer {WEBHOOK_SECRET}", 401),
        "the token of Alertmanager": (f"Bearer {TOKEN}", 401),
        "without a user name": (basic("", webhook_password(WEBHOOK_SECRET, "")), 401),
        "none": ("", 401),
        "of the namespace": (webhook_credentials(shop), 200),
    }
    statuses_by_name = {}
    async with shared_cluster.running() as daemon:
        for name, (authorization, expected) in credentials.items():
            hook = builders.hook(shop) if expected == 200 else builders.hook(shop, checksum="5f87b6767b")
            path = "/webhooks/flagger/confirm-traffic-increase"
            async with daemon.http.post(path, json=hook, headers={"Authorization": authorization}) as response:
                statuses_by_name[name] = response.status
                if response.status == 403:
                    assert f"in namespace {intruder.namespace}, not for {shop}/podinfo" in await response.text()
    assert statuses_by_name == {name: status for name, (_, status) in credentials.items()}


async def test_two_webhook_secrets_are_valid_at_the_same_time(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    secrets = {"old": "an-old-secret-of-32-characters-or-more", "new": "a-new-secret-of-32-characters-or-more"}
    for name, secret in secrets.items():
        (tmp_path / name).write_text(secret + "\n")
    files = {"secret_files": [str(tmp_path / "new"), str(tmp_path / "old")]}

    async with running(cluster, tmp_path, web={"flagger": files}) as daemon:

        async def accepted(secret: str) -> bool:
            headers = {"Authorization": basic(setup.namespace, webhook_password(secret, setup.namespace))}
            body = builders.hook(setup.namespace)
            async with daemon.http.post("/webhooks/flagger/event", json=body, headers=headers) as response:
                return response.status == 200

        assert [await accepted(one) for one in secrets.values()] == [True, True]
        (tmp_path / "old").write_text("a-third-secret-of-32-characters-or-more")
        assert [await accepted(one) for one in secrets.values()] == [False, True]


async def test_a_webhook_with_a_wrong_checksum_does_not_affect_those_of_flagger(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    """The wrong webhook arrives before the first one of Flagger, at every gate, and during a rollback."""
    await setup.add_canary(weight=10)
    kinds = ("pre-rollout", "rollout", "confirm-traffic-increase", "confirm-promotion", "rollback")
    wrong, valid = builders.hook(setup.namespace, checksum="5f87b6767b"), builders.hook(setup.namespace)
    async with running(cluster, tmp_path) as daemon:
        for kind in kinds:
            assert (await daemon.hook(kind, wrong))[0] == (200 if kind == "rollout" else 403), kind
        assert [(await daemon.hook(kind, valid))[0] for kind in kinds] == [200, 200, 200, 200, 403]

        await daemon.alert(builders.webhook(builders.alert(setup.namespace)))
        assert [(await daemon.hook("rollback", one))[0] for one in (wrong, valid, wrong, valid)] == [403, 200, 403, 200]


# -- reports


async def test_a_rejected_webhook_is_counted_and_logged_once(
    cluster: Cluster, setup: CanarySetup, tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path, log={"level": "info", "format": "json"}) as daemon:
        for _ in range(30):
            headers = {"Authorization": basic("pullback", "the-old-password")}
            async with daemon.http.post(HOOK, json=builders.hook(setup.namespace), headers=headers) as response:
                assert response.status == 401
        for number in range(50):
            headers = {"Authorization": ""}
            body = builders.hook(setup.namespace, f"nobody-{number}")
            async with daemon.http.post(HOOK, json=body, headers=headers) as response:
                assert response.status == 401
        _, metrics = await daemon.get("/metrics")

    assert 'pullback_webhooks_rejected_total{status="401"} 80.0' in metrics
    err = capfd.readouterr().err
    lines = [json.loads(line) for line in err.splitlines() if '"webhook.rejected"' in line]
    assert [(one["address"], one["claimed_canary"]) for one in lines] == [("127.0.0.1", "unknown")]
    assert "the-old-password" not in err


MALFORMED = {
    "a control character": "Bearer secret-\x01-word",
    "a NUL": "Bearer secret-\x00-word",
    "not ASCII": "Bearer secret-\xff-word",
    "too long": "Bearer secret-" + "w" * 9000,
    "a folded line": "Bearer secret-\r\n word",
    "a bare line break": "Bearer\nsecret-word: x",
}


@pytest.mark.parametrize("authorization", MALFORMED.values(), ids=MALFORMED.keys())
async def test_a_malformed_header_is_never_logged(
    authorization: str,
    cluster: Cluster,
    tmp_path: Path,
    capfd: pytest.CaptureFixture[str],
    caplog: pytest.LogCaptureFixture,
) -> None:
    async with running(cluster, tmp_path, log={"level": "debug", "format": "json"}) as daemon:
        reader, writer = await asyncio.open_connection("127.0.0.1", port(daemon))
        writer.write(request(ALERTS, authorization, b"{}"))
        assert (await asyncio.wait_for(reader.readline(), 5)).split()[1] in {b"400", b"401"}
        writer.close()
        assert (await daemon.get("/healthz"))[0] == 200
    output = "".join([*capfd.readouterr(), caplog.text])
    assert "secret-" not in output
    assert "Traceback" not in output


def basic(username: str, password: str) -> str:
    return aiohttp.encode_basic_auth(username, password)
