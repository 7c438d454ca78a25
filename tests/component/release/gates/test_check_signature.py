"""Checks of kind signature, with a fake cosign program."""

import asyncio
import json
import os
import stat
import sys
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from daemon.model.gate import CheckState, ImageDigest
from daemon.util import errors
from tests.support.servers.check_setup import build_target, run, run_failing, run_passing
from tests.support.servers.image_registry import Registry, running

PROGRAM = f"""#!{sys.executable}
import json, os, pathlib, sys, time
folder = pathlib.Path(__file__).parent
docker = pathlib.Path(os.environ["DOCKER_CONFIG"], "config.json")
call = {{"arguments": sys.argv[1:], "environment": dict(os.environ), "pid": os.getpid(), "cwd": os.getcwd(),
         "docker": docker.read_text() if docker.exists() else ""}}
with (folder / "calls").open("a") as calls:
    calls.write(json.dumps(call) + "\\n")
answer = json.loads((folder / "answer").read_text())
verified = {{"critical": {{"type": "cosign container image signature"}}, "optional": {{"x": "payload " * 100_000}}}}
print(answer.get("verified") or json.dumps([verified]))
sys.stderr.write(answer["output"] * answer.get("times", 1))
sys.stderr.flush()
time.sleep(answer.get("seconds", 0))
sys.exit(answer["code"])
"""


@dataclass(frozen=True, slots=True)
class Cosign:
    """The fake program, and the arguments of its calls."""

    folder: Path

    @property
    def path(self) -> str:
        return str(self.folder / "cosign")

    def respond(self, code: int, output: str = "", **more: Any) -> None:
        (self.folder / "answer").write_text(json.dumps({"code": code, "output": output, **more}), "utf-8")

    def calls(self) -> list[dict[str, Any]]:
        written = self.folder / "calls"
        return [json.loads(line) for line in written.read_text("utf-8").splitlines()] if written.exists() else []


def exists(path: str) -> bool:
    return Path(path).exists()


@pytest.fixture
def cosign(tmp_path: Path) -> Cosign:
    program = tmp_path / "cosign"
    program.write_text(PROGRAM, "utf-8")
    program.chmod(program.stat().st_mode | stat.S_IXUSR)
    found = Cosign(tmp_path)
    found.respond(0)
    return found


@pytest.fixture
def key(tmp_path: Path) -> str:
    path = tmp_path / "cosign.pub"
    path.write_text("-----BEGIN PUBLIC KEY-----\n", "utf-8")
    return str(path)


@pytest.fixture
async def registry() -> Registry:
    return Registry()


@pytest.fixture
async def host(registry: Registry) -> AsyncIterator[str]:
    async with running(registry) as name:
        yield name


def entry(cosign: Cosign, host: str, **options: Any) -> dict[str, Any]:
    return {"kind": "signature", "cosign": cosign.path, "insecure": [host], **options}


async def test_the_digest_is_verified_with_a_key(registry: Registry, host: str, cosign: Cosign, key: str) -> None:
    digest = registry.push("podinfo", "v2")
    image = f"{host}/podinfo:v2"
    result = await run(entry(cosign, host, key=key, annotations={"env": "prod"}), build_target(image))
    assert result.state is CheckState.PASSED
    assert result.images == (ImageDigest(image, digest),)
    (call,) = cosign.calls()
    assert call["arguments"] == [
        "verify", f"--key={key}", "--allow-http-registry=true", "--annotations=env=prod", f"{host}/podinfo@{digest}",
    ]  # fmt: skip


async def test_the_digest_is_verified_with_an_identity(registry: Registry, host: str, cosign: Cosign) -> None:
    digest = registry.push("podinfo", "v2")
    issuer = "https://token.actions.githubusercontent.com"
    workflow = "https://github.com/acme/podinfo/.github/workflows/release.yaml@refs/tags/v2; rm -rf /"
    await run_passing(entry(cosign, host, identity=workflow, issuer=issuer), build_target(f"{host}/podinfo:v2"))
    options = {"identity_regexp": "^https://github.com/acme/", "issuer": issuer, "transparency_log": False}
    await run_passing(entry(cosign, host, **options), build_target(f"{host}/podinfo:v2"))
    first, second = (call["arguments"] for call in cosign.calls())
    image = f"{host}/podinfo@{digest}"
    assert first == [
        "verify", f"--certificate-oidc-issuer={issuer}", f"--certificate-identity={workflow}",
        "--allow-http-registry=true", image,
    ]  # fmt: skip
    assert second[2:4] == ["--certificate-identity-regexp=^https://github.com/acme/", "--insecure-ignore-tlog=true"]


async def test_cosign_gets_only_its_own_credentials(
    registry: Registry, host: str, cosign: Cosign, key: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PULLBACK_SECRET", "hush")
    registry.push("podinfo", "v2")
    config = tmp_path / ".dockerconfigjson"
    config.write_text('{"auths": {}}', "utf-8")
    await run_passing(entry(cosign, host, key=key, docker_config=str(config)), build_target(f"{host}/podinfo:v2"))
    (call,) = cosign.calls()
    assert "PULLBACK_SECRET" not in call["environment"]
    assert call["docker"] == '{"auths": {}}'
    assert call["environment"]["HOME"] == call["cwd"]
    assert not exists(call["cwd"])


NO_SIGNATURE = "Error: no signatures found\nmain.go:69: error during command execution: no signatures found\n"


@pytest.mark.parametrize(("code", "output"), [(10, NO_SIGNATURE), (12, "no matching signatures"), (1, NO_SIGNATURE)])
async def test_an_unsigned_image_fails(
    registry: Registry, host: str, cosign: Cosign, key: str, code: int, output: str
) -> None:
    registry.push("podinfo", "v2")
    cosign.respond(code, output)
    detail = await run_failing(entry(cosign, host, key=key), build_target(f"{host}/podinfo:v2"))
    assert detail.startswith(f"expected {host}/podinfo:v2 to be signed with ")
    assert detail.endswith("but cosign finds no such signature")


async def test_other_exit_codes_are_no_result(registry: Registry, host: str, cosign: Cosign, key: str) -> None:
    registry.push("podinfo", "v2")
    cosign.respond(1, "Error: Get https://rekor.sigstore.dev: dial tcp: i/o timeout, password=hunter2hunter2")
    with pytest.raises(errors.Unavailable, match=r"cosign ended with exit code 1 \(i/o timeout\) for") as caught:
        await run(entry(cosign, host, key=key), build_target(f"{host}/podinfo:v2"))
    assert "hunter2" not in str(caught.value)


async def test_a_list_that_cannot_be_read_is_no_result(registry: Registry, host: str, cosign: Cosign, key: str) -> None:
    registry.push("podinfo", "v2")
    cosign.respond(0, verified="Verified OK")
    with pytest.raises(errors.Unavailable, match="cosign: "):
        await run(entry(cosign, host, key=key), build_target(f"{host}/podinfo:v2"))


async def test_endless_output_is_truncated(registry: Registry, host: str, cosign: Cosign, key: str) -> None:
    registry.push("podinfo", "v2")
    cosign.respond(12, "no matching signatures\n", times=100_000)
    await run_failing(entry(cosign, host, key=key), build_target(f"{host}/podinfo:v2"))


async def test_cosign_is_killed_after_the_timeout(registry: Registry, host: str, cosign: Cosign, key: str) -> None:
    registry.push("podinfo", "v2")
    cosign.respond(0, seconds=60)
    with pytest.raises(errors.Unavailable, match="cosign: no answer within 1 s"):
        await run(entry(cosign, host, key=key, timeout="1s"), build_target(f"{host}/podinfo:v2"))
    (call,) = cosign.calls()
    await asyncio.sleep(0)
    with pytest.raises(ProcessLookupError):
        os.kill(call["pid"], 0)


async def test_a_missing_image_is_not_verified(host: str, cosign: Cosign, key: str) -> None:
    assert "has no podinfo v2" in await run_failing(entry(cosign, host, key=key), build_target(f"{host}/podinfo:v2"))
    assert cosign.calls() == []


async def test_one_unsigned_image_fails_the_check(registry: Registry, host: str, cosign: Cosign, key: str) -> None:
    for tag in ("v1", "v2"):
        registry.push("podinfo", tag, version=tag)
    await run_passing(entry(cosign, host, key=key), build_target(f"{host}/podinfo:v1", f"{host}/podinfo:v2"))
    assert len(cosign.calls()) == 2
    await run_passing(
        entry(cosign, host, key=key, only=":v1$"), build_target(f"{host}/podinfo:v1", f"{host}/podinfo:v2")
    )
    assert len(cosign.calls()) == 3
