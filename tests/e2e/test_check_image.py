"""The check `image` with a real registry (docker-registry of Debian): public, with a password, and with tokens."""

import asyncio
import base64
import contextlib
import json
import secrets
import subprocess
import time
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web

from daemon.model.gate import CheckState, ImageDigest
from tests.support.servers.check_setup import build_target, run, run_failing, run_undecided, serving
from tests.support.servers.real_registries import HTPASSWD, PASSWORD, USER, Started, docker_config, program, registries

__all__ = ["program", "registries"]
pytestmark = pytest.mark.e2e


@pytest.mark.parametrize("index", [False, True])
async def test_public_registry(registries: Started, index: bool) -> None:
    host = await registries.start()
    digest = await registries.push(host, "team/podinfo", "v2", index=index)
    image = f"{host}/team/podinfo:v2"
    finding = await run({"kind": "image", "insecure": [host]}, build_target(image))
    assert finding.state is CheckState.PASSED
    assert finding.images == (ImageDigest(image, digest),)
    pinned = f"{host}/team/podinfo@{digest}"
    assert (await run({"kind": "image", "insecure": [host]}, build_target(pinned))).images[0].digest == digest
    for missing in ("team/podinfo:v3", "team/other:v2"):
        assert "in its registry, but" in await run_failing(
            {"kind": "image", "insecure": [host]}, build_target(f"{host}/{missing}")
        )


async def test_registry_with_a_password(registries: Started, tmp_path: Path) -> None:
    passwords = tmp_path / "htpasswd"
    passwords.write_text(HTPASSWD, "utf-8")
    entrance = await registries.start()
    digest = await registries.push(entrance, "podinfo", "v2")
    host = await registries.start(htpasswd={"realm": "test", "path": str(passwords)})
    entry, of = {"kind": "image", "insecure": [host]}, build_target(f"{host}/podinfo:v2")
    assert "requires credentials" in await run_undecided(entry, of)
    assert "credentials" in await run_undecided({**entry, "docker_config": docker_config(tmp_path, host, "wrong")}, of)
    finding = await run({**entry, "docker_config": docker_config(tmp_path, host)}, of)
    assert finding.images == (ImageDigest(f"{host}/podinfo:v2", digest),)


class Tokens:
    """Issues tokens for the registry: JWTs that are signed with a key whose certificate the registry has."""

    def __init__(self, folder: Path) -> None:
        self.key, self.certificate = folder / "token.key", folder / "token.pem"
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "1", "-subj", "/CN=tokens",
             "-keyout", self.key, "-out", self.certificate],
            check=True, capture_output=True,
        )  # fmt: skip
        lines = self.certificate.read_text("utf-8").splitlines()
        self._certificate = "".join(line for line in lines if "-----" not in line)

    async def give(self, request: web.Request) -> web.Response:
        given = request.headers.get("Authorization", "")
        if given and given != "Basic " + base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode():
            return web.json_response({"details": "incorrect username or password"}, status=401)
        kind, name, action = request.query["scope"].split(":")
        # As in real registries, a user without permission gets a token without access.
        access = [{"type": kind, "name": name, "actions": [action]}] if given or name != "private" else []
        now = int(time.time())
        claims = {
            "iss": "tokens", "sub": USER if given else "", "aud": request.query["service"], "exp": now + 60,
            "nbf": now - 5, "iat": now, "jti": secrets.token_hex(8), "access": access,
        }  # fmt: skip
        token = await asyncio.to_thread(self._signed, claims)
        return web.json_response({"token": token, "expires_in": 60})

    def _signed(self, claims: Any) -> str:
        header = {"typ": "JWT", "alg": "RS256", "x5c": [self._certificate]}
        said = b".".join(_encoded(json.dumps(part).encode()) for part in (header, claims))
        command = ["openssl", "dgst", "-sha256", "-sign", str(self.key)]
        signature = subprocess.run(command, input=said, check=True, capture_output=True).stdout
        return (said + b"." + _encoded(signature)).decode()


def _encoded(raw: bytes) -> bytes:
    return base64.urlsafe_b64encode(raw).rstrip(b"=")


@contextlib.asynccontextmanager
async def with_tokens(registries: Started, folder: Path) -> AsyncIterator[tuple[str, str]]:
    """Return the host names of the registry and of its token service."""
    tokens = await asyncio.to_thread(Tokens, folder)
    async with serving(tokens.give) as realm:
        host = await registries.start(token={
            "realm": f"{realm}/token", "service": "registry.test", "issuer": "tokens",
            "rootcertbundle": str(tokens.certificate),
        })  # fmt: skip
        yield host, realm.removeprefix("http://")


async def test_registry_with_tokens(registries: Started, tmp_path: Path) -> None:
    entrance = await registries.start()
    digest = await registries.push(entrance, "podinfo", "v2")
    await registries.push(entrance, "private", "v2")
    async with with_tokens(registries, tmp_path) as (host, realm):
        entry = {"kind": "image", "insecure": [host, realm]}
        finding = await run(entry, build_target(f"{host}/podinfo:v2"))
        assert finding.images == (ImageDigest(f"{host}/podinfo:v2", digest),)
        private = build_target(f"{host}/private:v2")
        said = await run_undecided(entry, private)
        assert "answered HTTP 401 for private: the credentials do not allow it" in said
        finding = await run({**entry, "docker_config": docker_config(tmp_path, host)}, private)
        assert finding.state is CheckState.PASSED
        said = await run_undecided({**entry, "docker_config": docker_config(tmp_path, host, "wrong")}, private)
        assert "the credentials were not accepted" in said
