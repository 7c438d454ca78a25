"""Pullback reaches the same server with the same identity as kubectl. The `real` cases run kubectl."""

import asyncio
import base64
import contextlib
import json
import os
import shutil
import ssl
import types

import pytest
import yaml
from aiohttp import web

from daemon.cli import cluster
from daemon.kubernetes.transport import kubeconfig
from daemon.kubernetes.transport.proxies import find_proxy
from daemon.settings import Settings
from daemon.util import errors
from daemon.util.http import trust
from tests.support.cluster.real_programs import real_program
from tests.support.servers.certificates import certificate

__all__ = ["certificate"]

PLUGIN = """#!/bin/sh
echo "Enter your code" >&2
echo "$KUBERNETES_EXEC_INFO" >> "$0.calls"
printf %s '{"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": '"$STATUS}"
"""


@pytest.fixture
async def server(certificate, tmp_path, monkeypatch):
    """Answers with what it has received. `statuses` come first."""
    statuses, refreshed = [], []

    async def provide(request):
        if request.method == "GET":
            return web.json_response({"token_endpoint": str(request.url.with_path("/idp/token"))})
        refreshed.append((await request.post())["refresh_token"])
        return web.json_response({"access_token": "a", "id_token": jwt(2**32), "refresh_token": refreshed[-1] + "+"})

    async def echo(request):
        if request.path.startswith("/idp/"):
            return await provide(request)
        if request.headers.get("Authorization") == f"Bearer {jwt(1)}":
            return web.Response(status=401)
        seen = {name.lower(): request.headers.getall(name) for name in request.headers}
        seen |= {"path": request.path, "certificate": bool(request.transport.get_extra_info("peercert"))}
        return web.json_response(seen, status=statuses.pop(0) if statuses else 200, headers={"Retry-After": "1"})

    tls = trust.create_context(certificate, purpose=ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(certificate, tmp_path / "key.pem")
    tls.verify_mode = ssl.CERT_OPTIONAL
    runner = web.ServerRunner(web.Server(echo), shutdown_timeout=0.1)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0, ssl_context=tls).start()
    port = runner.addresses[0][1]

    def write(name, user, **fields):
        target = {"server": f"https://127.0.0.1:{port}", "certificate-authority": "cert.pem", **fields}
        (tmp_path / name).write_text(yaml.safe_dump({
            "apiVersion": "v1", "kind": "Config", "current-context": name, "users": [{"name": "me", "user": user}],
            "clusters": [{"name": name, "cluster": target}],
            "contexts": [{"name": name, "context": {"cluster": name, "user": "me", "namespace": name}}],
        }))  # fmt: skip

    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    monkeypatch.setenv("KUBECONFIG", os.pathsep.join(str(tmp_path / name) for name in ("missing", "a", "b")))
    yield types.SimpleNamespace(port=port, write=write, statuses=statuses, refreshed=refreshed)
    await runner.cleanup()


async def ask_with_pullback():
    async with cluster.connect(Settings()) as client:
        return await client.get_path("/echo")


async def ask_with_kubectl():
    process = await asyncio.create_subprocess_exec(
        real_program("kubectl"),
        "get",
        "--raw",
        "/echo",
        stdin=asyncio.subprocess.DEVNULL,
        stdout=asyncio.subprocess.PIPE,
    )
    return json.loads((await process.communicate())[0])


both = pytest.mark.parametrize("ask", [ask_with_pullback, pytest.param(ask_with_kubectl, marks=pytest.mark.real)])


def plugin(folder, status, **fields):
    (folder / "login").write_text(PLUGIN)
    (folder / "login").chmod(0o755)
    variables = [{"name": "STATUS", "value": json.dumps(status)}]
    fixed = {"apiVersion": "client.authentication.k8s.io/v1", "command": "./login", "interactiveMode": "Never"}
    return {"exec": fixed | {"env": variables} | fields}


@both
async def test_the_first_file_selects_context_and_user(server, ask):
    server.write("a", {"token": "staging"})
    server.write("b", {"token": "production"}, server=f"http://127.0.0.1:{server.port}")
    assert (await ask())["authorization"] == ["Bearer staging"]
    assert kubeconfig.select(None, None).namespace == "a"


@both
async def test_impersonation_and_a_token_file_with_a_newline(server, ask, tmp_path):
    (tmp_path / "token").write_text("from-file\n")
    user = {"as": "kim", "as-uid": "7", "as-groups": ["dev", "ops"], "as-user-extra": {"a.io/b": ["c"]}}
    server.write("a", {"tokenFile": "token", **user})
    assert (await ask()).items() >= {
        "authorization": ["Bearer from-file"], "impersonate-user": ["kim"], "impersonate-uid": ["7"],
        "impersonate-group": ["dev", "ops"], "impersonate-extra-a.io%2fb": ["c"],
    }.items()  # fmt: skip


@both
async def test_a_plugin_beside_the_file_gets_the_cluster_and_can_prompt(server, ask, tmp_path, capfd):
    extensions = [{"name": "client.authentication.k8s.io/exec", "extension": {"audience": "x"}}]
    server.write("a", plugin(tmp_path, {"token": "fresh"}, provideClusterInfo=True), extensions=extensions)
    assert (await ask())["authorization"] == ["Bearer fresh"]
    given = json.loads((tmp_path / "login.calls").read_text())["spec"]["cluster"]
    assert (sorted(given), given["config"]) == (["certificate-authority-data", "config", "server"], {"audience": "x"})
    assert "Enter your code" in capfd.readouterr().err


@both
async def test_a_plugin_can_provide_a_certificate(server, ask, tmp_path, certificate):
    status = {"clientCertificateData": certificate.read_text(), "clientKeyData": (tmp_path / "key.pem").read_text()}
    server.write("a", plugin(tmp_path, status))
    assert (await ask())["certificate"]


@both
@pytest.mark.parametrize(("year", "is_renewed"), [(2001, True), (2999, False)])
async def test_a_throttled_request_is_repeated_with_a_valid_token(server, ask, tmp_path, year, is_renewed):
    server.write("a", plugin(tmp_path, {"token": "t", "expirationTimestamp": f"{year}-01-01T00:00:00Z"}))
    server.statuses.append(429)
    assert (await ask())["path"] == "/echo"
    assert ((tmp_path / "login.calls").read_text().count("kind") > 1) is is_renewed


def jwt(expiry):
    return "e30." + base64.urlsafe_b64encode(json.dumps({"exp": expiry}).encode()).decode().rstrip("=") + ".x"


def oidc(server, **fields):
    config = {"idp-issuer-url": f"https://127.0.0.1:{server.port}/idp", "client-id": "c", "refresh-token": "r"}
    return {"auth-provider": {"name": "oidc", "config": config | {"id-token": jwt(1)} | fields}}


@both
async def test_renewed_oidc_tokens_are_stored_for_the_next_program(server, ask, tmp_path, certificate):
    server.write(
        "a", oidc(server, **{"idp-certificate-authority-data": base64.b64encode(certificate.read_bytes()).decode()})
    )
    assert (await ask_with_pullback())["authorization"] == (await ask())["authorization"] == [f"Bearer {jwt(2**32)}"]
    stored = yaml.safe_load((tmp_path / "a").read_text())["users"][0]["user"]["auth-provider"]["config"]
    assert (server.refreshed, stored["refresh-token"]) == (["r"], "r+")


@pytest.mark.parametrize("is_locked", [False, True])
async def test_the_refresh_token_stays_here_without_trust_or_a_way_to_store_the_next(server, tmp_path, is_locked):
    server.write("a", oidc(server, **({"idp-certificate-authority": "cert.pem"} if is_locked else {})))
    if is_locked:
        (tmp_path / "a.lock").touch()
    with pytest.raises(errors.Unavailable, match=r"oidc.*a\.lock" if is_locked else "oidc.*(?i:certificate)"):
        await ask_with_pullback()
    assert (server.refreshed, (tmp_path / "a.lock").exists()) == ([], is_locked)


async def test_a_refused_token_is_renewed(server, tmp_path):
    server.write("a", plugin(tmp_path, {"token": "t"}))
    server.statuses.append(401)
    await ask_with_pullback()
    await ask_with_pullback()
    assert (tmp_path / "login.calls").read_text().count("kind") == 2


@both
async def test_a_socks_proxy_carries_the_request(server, ask):
    closed = asyncio.Event()

    async def copy(reader, writer):
        with contextlib.suppress(ConnectionError), contextlib.closing(writer):
            while data := await reader.read(65536):
                writer.write(data)

    async def serve(reader, writer):
        await reader.readexactly((await reader.readexactly(2))[1])
        writer.write(b"\5\0")
        await reader.readexactly(10)
        writer.write(b"\5\0\0\1" + bytes(6))
        upstream = await asyncio.open_connection("127.0.0.1", server.port)
        await asyncio.gather(copy(reader, upstream[1]), copy(upstream[0], writer))
        closed.set()

    async with await asyncio.start_server(serve, "127.0.0.1") as proxy:
        server.write("a", {"token": "t"}, **{"proxy-url": f"socks5://127.0.0.1:{proxy.sockets[0].getsockname()[1]}"})
        assert (await ask())["path"] == "/echo"
        await asyncio.wait_for(closed.wait(), 30)


async def test_in_a_pod_a_kubeconfig_comes_before_the_service_account(server, tmp_path, monkeypatch, certificate):
    shutil.copy(certificate, tmp_path / "ca.crt")
    (tmp_path / "token").write_text("pod")
    monkeypatch.setattr(kubeconfig, "SERVICE_ACCOUNT", tmp_path)
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
    monkeypatch.setenv("KUBERNETES_SERVICE_PORT", str(server.port))
    assert (await ask_with_pullback())["authorization"] == ["Bearer pod"]
    server.write("a", {"token": "file"})
    assert (await ask_with_pullback())["authorization"] == ["Bearer file"]
    with pytest.raises(errors.ConfigurationError, match="no context 'typo'"):
        kubeconfig.select(None, "typo")


@pytest.mark.parametrize(
    ("user", "message"),
    [
        ({"auth-provider": {"name": "azure"}}, "auth-provider azure is not supported"),
        (
            {"exec": {"command": "./x", "apiVersion": "client.authentication.k8s.io/v1alpha1"}},
            "v1alpha1 is not supported",
        ),
        (
            {"exec": {"command": "./x", "apiVersion": "client.authentication.k8s.io/v1", "installHint": "Get x"}},
            "Get x",
        ),
        ({"tokenFile": "none"}, "tokenFile .*none"),
        ("text", "users: expected a list"),
    ],
)
async def test_what_cannot_work_is_refused_by_name(server, user, message):
    server.write("a", user)
    with pytest.raises(errors.ConfigurationError, match=message):
        await ask_with_pullback()


@pytest.mark.parametrize(
    ("host", "exceptions", "is_direct"),
    [("10.96.0.1", "x, 10.96.0.0/12", True), ("10.95.0.1", "10.96.0.0/12", False), ("[fd00::1]", "fd00::/8", True),
     ("api.corp.example", ".corp.example", True), ("corp.example", ".corp.example", False), ("xcorp", "corp", False),
     ("api:6443", "api:6443", True), ("api", "api:6443", False), ("127.0.0.1", "", True), ("api", "*", True)],
)  # fmt: skip
def test_no_proxy_can_have_ranges_domains_and_ports(host, exceptions, is_direct):
    proxy = find_proxy(f"https://{host}", {"HTTPS_PROXY": "proxy:3128", "no_proxy": exceptions})
    assert proxy == (None if is_direct else "http://proxy:3128")
