"""Certificates of a private authority work in each direction, and others stay refused."""

import aiohttp
import pytest
from aiohttp import web

from daemon.app import runtime, server
from daemon.settings import Settings
from daemon.util.http import trust
from tests.support.servers.certificates import certificate

__all__ = ["certificate"]


@pytest.fixture
async def serve(certificate):
    """Starts a server with the daemon's context, and returns its port."""

    async def answer(_):
        return web.Response()

    async def start(**options):
        files = {"certificate_file": certificate, "key_file": certificate.with_name("key.pem"), **options}
        context = server.build_tls_context(Settings(web={"tls": files}).web.tls)
        await web.TCPSite(runner, "127.0.0.1", 0, ssl_context=context).start()
        return runner.addresses[0][1]

    runner = web.ServerRunner(web.Server(answer), shutdown_timeout=0.1)
    await runner.setup()
    trust.system_context.cache_clear()
    yield start
    trust.system_context.cache_clear()
    await runner.cleanup()


async def test_notifiers_trust_the_authority_in_ssl_cert_file_only_for_its_hosts(serve, certificate, monkeypatch):
    port = await serve()
    monkeypatch.setenv("SSL_CERT_FILE", str(certificate.with_name("authority.pem")))
    async with runtime.open_session() as session:
        async with session.get(f"https://127.0.0.1:{port}") as response:
            assert response.status == 200
        with pytest.raises(aiohttp.ClientConnectorCertificateError, match="mismatch"):
            await session.get(f"https://127.0.0.1:{port}/other", server_hostname="other.test")


async def test_notifiers_refuse_an_unknown_authority(serve):
    async with runtime.open_session() as session:
        with pytest.raises(aiohttp.ClientConnectorCertificateError):
            await session.get(f"https://127.0.0.1:{await serve()}")


async def test_the_server_accepts_only_clients_with_a_certificate_of_its_authority(serve, certificate):
    authority = certificate.with_name("authority.pem")
    url = f"https://127.0.0.1:{await serve(client_ca_file=authority)}"
    context = trust.create_context(authority)
    async with aiohttp.ClientSession() as session:
        with pytest.raises(aiohttp.ClientConnectionError):
            await session.get(url, ssl=context)
        context.load_cert_chain(certificate, certificate.with_name("key.pem"))
        async with session.get(url, ssl=context) as response:
            assert response.status == 200
