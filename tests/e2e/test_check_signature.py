"""The check `signature` with real cosign 3 and a real registry, without internet access."""

import asyncio
import json
import os
import subprocess

import pytest
from aiohttp import test_utils, web

from daemon.util import errors
from tests.support.cluster.real_programs import real_program
from tests.support.servers.check_setup import build_target, run, run_failing, run_passing, run_undecided
from tests.support.servers.real_registries import HTPASSWD, docker_config, program, registries

__all__ = ["program", "registries"]

pytestmark = [pytest.mark.e2e, pytest.mark.real]


class Signer:
    """One image in a registry, and two keys."""

    def __init__(self, folder, host, digest):
        self.folder, self.host, self.digest = folder, host, digest
        self.target = build_target(f"{host}/team/app:v2")
        self.entry = {
            "kind": "signature", "cosign": str(real_program("cosign")), "key": str(folder / "ours.pub"),
            "insecure": [host], "transparency_log": False, "trusted_root": str(folder / "root.json"),
        }  # fmt: skip

    async def cosign(self, *arguments):
        result = await asyncio.to_thread(
            subprocess.run, [self.entry["cosign"], *arguments], cwd=self.folder, capture_output=True, timeout=60,
            env={**os.environ, "COSIGN_PASSWORD": "", "HOME": str(self.folder)},
        )  # fmt: skip
        assert result.returncode == 0, result.stderr

    async def sign(self, key, *, is_bundle=True):
        await self.cosign(
            "sign", "--yes", f"--key={key}.key", "--use-signing-config=false", "--tlog-upload=false",
            "--trusted-root=root.json" if is_bundle else "--new-bundle-format=false",
            f"{self.host}/team/app@{self.digest}",
        )  # fmt: skip


@pytest.fixture
async def signer(registries, tmp_path, monkeypatch):
    async def refuse(_):
        return web.Response(status=403)

    host = await registries.start()
    made = Signer(tmp_path, host, await registries.push(host, "team/app", "v2"))
    async with test_utils.RawTestServer(refuse) as proxy:
        # cosign uses no proxy for loopback addresses. All its other requests end here.
        for name, value in {"https_proxy": str(proxy.make_url("")), "no_proxy": ""}.items():
            monkeypatch.setenv(name, value)
            monkeypatch.setenv(name.upper(), value)
        await made.cosign("trusted-root", "create", "--out=root.json")
        for key in ("ours", "theirs"):
            await made.cosign("generate-key-pair", f"--output-key-prefix={key}")
        yield made


@pytest.mark.parametrize(("is_theirs_bundle", "is_ours_bundle"), [(True, True), (False, False), (True, False)])
async def test_only_a_signature_with_the_right_key_passes(signer, is_theirs_bundle, is_ours_bundle):
    assert "finds no such signature" in await run_failing(signer.entry, signer.target)
    await signer.sign("theirs", is_bundle=is_theirs_bundle)
    assert "finds no such signature" in await run_failing(signer.entry, signer.target)
    await signer.sign("ours", is_bundle=is_ours_bundle)
    assert "signed: " in await run_passing(signer.entry, signer.target)


@pytest.mark.parametrize("is_signature_bundle", [True, False])
@pytest.mark.parametrize("flag", ["--new-bundle-format=false", "--trusted-root=root.json"], ids=["2", "3"])
async def test_an_attestation_is_no_signature(signer, tmp_path, flag, is_signature_bundle):
    """A pipeline attests the scan of each build with its key, and signs only the builds that pass."""
    (tmp_path / "scan.json").write_text('{"result": "FAILED"}')
    await signer.cosign(
        "attest", "--yes", "--key=ours.key", "--use-signing-config=false", "--tlog-upload=false", flag,
        "--type=https://example.com/scan/v1", "--predicate=scan.json", f"{signer.host}/team/app@{signer.digest}",
    )  # fmt: skip
    assert "finds no such signature" in await run_failing(signer.entry, signer.target)
    await signer.sign("theirs", is_bundle=is_signature_bundle)
    assert "finds no such signature" in await run_failing(signer.entry, signer.target)
    await signer.sign("ours", is_bundle=is_signature_bundle)
    assert "signed: " in await run_passing(signer.entry, signer.target)


async def test_without_internet_and_a_trusted_root_there_is_no_result(signer):
    await signer.sign("ours")
    with pytest.raises(errors.Unavailable, match="set trusted_root"):
        await run(signer.entry | {"trusted_root": None, "transparency_log": True}, signer.target)


async def test_a_bundle_that_cannot_be_downloaded_is_no_missing_signature(signer, tmp_path):
    await signer.sign("ours")
    for blob in tmp_path.glob("data/**/blobs/*/*/*/data"):
        if "dsseEnvelope" in json.loads(blob.read_bytes()):
            blob.unlink()
    with pytest.raises(errors.Unavailable, match="has not read the Sigstore bundle"):
        await run(signer.entry, signer.target)


async def test_a_login_with_a_wildcard_and_an_expired_one(signer, registries, tmp_path):
    await signer.sign("ours")
    (tmp_path / "htpasswd").write_text(HTPASSWD)
    host = await registries.start(htpasswd={"realm": "test", "path": str(tmp_path / "htpasswd")})
    entry, target = signer.entry | {"insecure": [host]}, build_target(f"{host}/team/app:v2")
    await run_passing(entry | {"docker_config": docker_config(tmp_path, host.replace("127", "*", 1))}, target)
    assert "credentials" in await run_undecided(entry | {"docker_config": docker_config(tmp_path, host, "old")}, target)
