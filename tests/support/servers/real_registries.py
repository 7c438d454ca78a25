"""Real image registries with and without passwords."""

import json
import os
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import yaml

from daemon.sandbox.programs.packages import PackagesUnavailableError, default_cache, find_program
from daemon.sandbox.programs.processes import Children, free_port, wait_until_ready
from tests.support.servers.external_services import CHECKOUT
from tests.support.servers.image_registry import CONFIG, INDEX, MANIFEST, digest_of

USER, PASSWORD = "robot", "a-registry-password"
# The registry accepts only bcrypt hashes.
HTPASSWD = f"{USER}:$2b$04$hemeccagCgPVJIc2G6zMw.vdSalttYXOEEbTrAZJCTwKSwXCb6s7W\n"


@pytest.fixture
async def program() -> Path:
    cache = default_cache(os.environ, CHECKOUT, Path.home())
    try:
        return await find_program(cache, "docker-registry", "docker-registry")
    except PackagesUnavailableError as error:
        pytest.skip(str(error))


class Started:
    """The registries of one test."""

    def __init__(self, program: Path, children: Children, session: aiohttp.ClientSession, folder: Path) -> None:
        self._program, self._children, self._session, self._folder = program, children, session, folder

    async def start(self, **auth: Any) -> str:
        """All registries use the same storage, so that an image from the public one is also in the others."""
        host = f"127.0.0.1:{free_port()}"
        configuration = {
            "version": 0.1, "log": {"level": "warn"}, "http": {"addr": host},
            "storage": {"filesystem": {"rootdirectory": str(self._folder / "data")}},
            **({"auth": auth} if auth else {}),
        }  # fmt: skip
        path = self._folder / f"{host}.yaml"
        path.write_text(yaml.safe_dump(configuration), "utf-8")
        child = await self._children.start(f"registry-{host}", [self._program, "serve", path])
        await wait_until_ready(child, f"http://{host}/", self._session)
        return host

    async def push(self, host: str, repository: str, tag: str, *, index: bool = False) -> str:
        """Push an image without layers. Return the digest of its tag."""
        config = json.dumps({"architecture": "amd64", "os": "linux", "rootfs": {"type": "layers", "diff_ids": []}})
        base = f"http://{host}/v2/{repository}"
        async with self._session.post(f"{base}/blobs/uploads/") as response:
            assert response.status == 202, await response.text()
            upload = response.headers["Location"]
        joiner = "&" if "?" in upload else "?"
        url = f"{upload}{joiner}digest={digest_of(config.encode())}"
        headers = {"Content-Type": "application/octet-stream"}
        async with self._session.put(url, data=config.encode(), headers=headers) as response:
            assert response.status == 201, await response.text()
        manifest = {
            "schemaVersion": 2, "mediaType": MANIFEST, "layers": [],
            "config": {"mediaType": CONFIG, "digest": digest_of(config.encode()), "size": len(config)},
        }  # fmt: skip
        if not index:
            return await self._put(base, tag, MANIFEST, manifest)
        raw = json.dumps(manifest).encode()
        digest = await self._put(base, digest_of(raw), MANIFEST, manifest)
        platform = {"os": "linux", "architecture": "amd64"}
        listed = [{"mediaType": MANIFEST, "digest": digest, "size": len(raw), "platform": platform}]
        return await self._put(base, tag, INDEX, {"schemaVersion": 2, "mediaType": INDEX, "manifests": listed})

    async def _put(self, base: str, reference: str, media_type: str, document: Any) -> str:
        raw = json.dumps(document).encode()
        headers = {"Content-Type": media_type}
        async with self._session.put(f"{base}/manifests/{reference}", data=raw, headers=headers) as response:
            assert response.status == 201, await response.text()
        return digest_of(raw)


@pytest.fixture
async def registries(program: Path, children: Children, session: aiohttp.ClientSession, tmp_path: Path) -> Started:
    return Started(program, children, session, tmp_path)


def docker_config(folder: Path, host: str, password: str = PASSWORD) -> str:
    path = folder / "config.json"
    path.write_text(json.dumps({"auths": {host: {"username": USER, "password": password}}}), "utf-8")
    return str(path)
