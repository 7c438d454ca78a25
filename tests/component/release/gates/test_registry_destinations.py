"""Registries in pod templates must not lead requests to internal services."""

import ipaddress
import ssl
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import yarl
from aiohttp import web

from daemon.release.gates.checks.registry import _CHALLENGE_PARAMETER
from daemon.util import errors
from daemon.util.http.http_client import RestrictedHttpClient, is_public_address
from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import DEPLOYMENTS, CanarySetup
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.shared_cluster import SharedCluster, shared_cluster
from tests.support.servers.certificates import certificate
from tests.support.servers.check_setup import build_target, run, serving
from tests.support.simulation import cpu_time

__all__ = ["certificate", "shared_cluster"]

REVISIONS = "/apis/pullback.dev/v1alpha1/namespaces/{}/canaryrevisions"
SECRET = "the-content-of-an-internal-service"


class InternalService:
    """A service that only the daemon can reach. ``requests`` must stay empty."""

    def __init__(self) -> None:
        self.requests: list[str] = []

    async def answer(self, request: web.Request) -> web.Response:
        self.requests.append(request.path)
        return web.Response(status=500, text=SECRET)


@pytest.fixture
async def internal() -> InternalService:
    return InternalService()


@pytest.fixture
async def internal_url(internal: InternalService) -> AsyncIterator[str]:
    async with serving(internal.answer) as url:
        yield url


class FakeRegistry:
    """A registry with TLS that returns configured responses."""

    def __init__(self) -> None:
        self.response: dict[str, Any] = {}

    async def answer(self, _: web.Request) -> web.Response:
        return web.Response(**self.response)


@pytest.fixture
async def fake_registry() -> FakeRegistry:
    return FakeRegistry()


@pytest.fixture
async def registry(fake_registry: FakeRegistry, certificate: Path) -> AsyncIterator[str]:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, certificate.with_name("key.pem"))
    application = web.Application()
    application.router.add_route("*", "/{path:.*}", fake_registry.answer)
    runner = web.AppRunner(application, access_log=None, shutdown_timeout=0.1)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0, ssl_context=context).start()
    yield f"127.0.0.1:{runner.addresses[0][1]}"
    await runner.cleanup()


async def rejection(entry: dict[str, Any], image: str) -> str:
    with pytest.raises(errors.Rejected) as caught:
        await run({"kind": "image", **entry}, build_target(image))
    assert SECRET not in str(caught.value)
    return str(caught.value)


@pytest.mark.parametrize("host", ["127.0.0.1", "localhost", "[::ffff:7f00:1]"])
async def test_an_image_cannot_name_an_internal_service(
    internal: InternalService, internal_url: str, host: str
) -> None:
    port = internal_url.rpartition(":")[2]
    assert "private address" in await rejection({}, f"{host}:{port}/podinfo:v2")
    assert internal.requests == []


@pytest.mark.parametrize("status", [301, 302, 307, 308])
async def test_a_registry_cannot_redirect_from_https_to_http(
    fake_registry: FakeRegistry,
    registry: str,
    certificate: Path,
    internal: InternalService,
    internal_url: str,
    status: int,
) -> None:
    fake_registry.response = {"status": status, "headers": {"Location": f"{internal_url}/latest/meta-data"}}
    entry = {"internal": [registry, internal_url.removeprefix("http://")], "ca_file": str(certificate)}
    assert "expected https, got http URL" in await rejection(entry, f"{registry}/podinfo:v2")
    assert internal.requests == []


@pytest.mark.parametrize(
    "response",
    [
        {"status": 307, "headers": {"Location": "https://INNER/secret"}},
        {"status": 401, "headers": {"WWW-Authenticate": 'Bearer realm="https://INNER/token",service="x"'}},
    ],
    ids=["redirect", "realm"],
)
async def test_a_registry_cannot_lead_to_a_private_address(
    fake_registry: FakeRegistry,
    registry: str,
    certificate: Path,
    internal: InternalService,
    internal_url: str,
    response: dict[str, Any],
) -> None:
    host = internal_url.removeprefix("http://")
    headers = {name: value.replace("INNER", host) for name, value in response["headers"].items()}
    fake_registry.response = {"status": response["status"], "headers": headers}
    entry = {"internal": [registry], "ca_file": str(certificate)}
    assert "127.0.0.1 has a private address" in await rejection(entry, f"{registry}/podinfo:v2")
    assert internal.requests == []


async def test_an_editor_cannot_read_an_internal_service_through_a_canary_revision(
    shared_cluster: SharedCluster, fake_registry: FakeRegistry, registry: str, certificate: Path,
    internal: InternalService, internal_url: str,
) -> None:  # fmt: skip
    intruder = shared_cluster.intruder
    fake_registry.response = {"status": 307, "headers": {"Location": f"{internal_url}/latest/meta-data"}}
    async with shared_cluster.administrator.session() as flagger:
        await CanarySetup(flagger, intruder.namespace).add_canary(weight=0)
    pod = {"containers": [{"name": "podinfo", "image": f"{registry}/podinfo:v2"}]}
    await intruder.merge(DEPLOYMENTS, "podinfo", {"spec": {"template": {"spec": pod}}})
    gates = {
        "checks": {"images": {"kind": "image", "internal": [registry], "ca_file": str(certificate)}},
        "profiles": {"default": {"pre_rollout": ["images"]}},
    }
    async with shared_cluster.running(gates=gates) as daemon:

        async def is_refusal_recorded() -> bool:
            _, answer = await daemon.hook("pre-rollout", builders.hook(intruder.namespace))
            async with intruder.http.get(REVISIONS.format(intruder.namespace)) as response:
                records = await response.text()
            assert SECRET not in answer + records
            assert internal.requests == []
            return "expected https, got http URL" in records

        await eventually(is_refusal_recorded)


async def test_a_token_service_without_tls_is_refused(
    fake_registry: FakeRegistry, registry: str, certificate: Path, internal: InternalService, internal_url: str
) -> None:
    fake_registry.response = {
        "status": 401,
        "headers": {"WWW-Authenticate": f'Bearer realm="{internal_url}/token",service="x"'},
    }
    entry = {"internal": [registry], "ca_file": str(certificate)}
    assert "expected https, got http URL" in await rejection(entry, f"{registry}/podinfo:v2")
    assert internal.requests == []


async def test_no_text_of_a_registry_is_recorded(internal_url: str) -> None:
    host = internal_url.removeprefix("http://")
    with pytest.raises(errors.Unavailable) as caught:
        await run({"kind": "image", "insecure": [host]}, build_target(f"{host}/podinfo:v2"))
    assert str(caught.value) == f"registry {host}: HTTP 500"


async def test_a_private_address_is_not_requested_through_a_proxy(
    internal: InternalService, internal_url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The proxy would connect from its own network."""
    monkeypatch.setenv("HTTPS_PROXY", internal_url)
    monkeypatch.delenv("NO_PROXY", raising=False)
    monkeypatch.delenv("no_proxy", raising=False)
    async with aiohttp.ClientSession(trust_env=True) as session:
        client = RestrictedHttpClient(session, insecure=[], internal=[])

        async def request(host: str) -> None:
            await client.send("GET", yarl.URL(f"https://{host}/"), service="it", headers={}, max_bytes=100, tls=True)

        for host in ("10.0.0.1", "localhost", "169.254.169.254", "[fd00::1]"):
            with pytest.raises(errors.Rejected, match="private address"):
                await request(host)
        assert internal.requests == []
        with pytest.raises(errors.Unavailable):
            await request("registry.example")


async def test_hosts_are_compared_as_in_image_names() -> None:
    async with aiohttp.ClientSession() as session:
        insecure = ["Registry.example:80", "[::1]:5000"]
        client = RestrictedHttpClient(session, insecure=insecure, internal=["other.example"])
        for url in ("http://registry.example/", "http://[::1]:5000/", "https://anything.example"):
            client.check_url(yarl.URL(url), "it")
        for url in ("http://registry.example:8080/", "http://other.example/", "ftp://registry.example/", "/path"):
            with pytest.raises(errors.Rejected, match="expected https"):
                client.check_url(yarl.URL(url), "it")


def test_a_challenge_is_parsed_in_linear_time() -> None:
    assert _CHALLENGE_PARAMETER.findall("a" * 100_000) == []
    assert cpu_time.is_linear(lambda size: _CHALLENGE_PARAMETER.findall("a" * size), 50_000)
    found = _CHALLENGE_PARAMETER.findall('realm="https://x/token",service=y')
    assert found == [("realm", "https://x/token", ""), ("service", "", "y")]


@pytest.mark.parametrize(
    ("address", "public"),
    [
        ("8.8.8.8", True), ("2606:4700::1111", True), ("64:ff9b::808:808", True),
        ("10.1.2.3", False), ("172.16.0.1", False), ("192.168.1.1", False), ("100.64.0.1", False),
        ("127.0.0.1", False), ("0.0.0.0", False), ("169.254.169.254", False), ("224.0.0.1", False),
        ("255.255.255.255", False), ("::1", False), ("::", False), ("fe80::1", False), ("fd00:ec2::254", False),
        ("::ffff:10.0.0.1", False), ("64:ff9b::a00:1", False), ("2002:a00:1::", False), ("::10.0.0.1", False),
    ],
)  # fmt: skip
def test_public_addresses(address: str, public: bool) -> None:
    assert is_public_address(ipaddress.ip_address(address)) is public
