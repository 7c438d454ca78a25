"""Checks of kind image, with a registry that requires tokens."""

import base64
import json
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web

from daemon.model.gate import CheckState, ImageDigest
from daemon.release.gates.checks.registry import RegistryOptions, RepositoryAccess, parse_image
from daemon.sandbox.programs.processes import free_port
from daemon.util import errors
from tests.support.servers.check_setup import (
    build_target,
    check_dependencies,
    run,
    run_failing,
    run_passing,
    run_undecided,
)
from tests.support.servers.image_registry import Registry, running

PASSWORD = "a-registry-password"


@pytest.fixture
async def registry() -> Registry:
    return Registry()


@pytest.fixture
async def host(registry: Registry) -> AsyncIterator[str]:
    async with running(registry) as name:
        yield name


def entry(host: str, **options: Any) -> dict[str, Any]:
    return {"kind": "image", "insecure": [host], **options}


def docker_config(folder: Path, host: str, *, password: str = PASSWORD) -> str:
    path = folder / ".dockerconfigjson"
    auth = base64.b64encode(f"robot:{password}".encode()).decode()
    path.write_text(json.dumps({"auths": {f"http://{host}/v2/": {"auth": auth}}}), "utf-8")
    return str(path)


@pytest.mark.parametrize("index", [False, True])
async def test_the_digest_of_an_existing_image_is_recorded(registry: Registry, host: str, index: bool) -> None:
    digest = registry.push("team/podinfo", "v2", index=index)
    image = f"{host}/team/podinfo:v2"
    result = await run(entry(host), build_target(image, image))
    assert result.state is CheckState.PASSED
    assert result.images == (ImageDigest(image, digest),)
    assert registry.requests == ["HEAD /v2/team/podinfo/manifests/v2"] * 2
    pinned = f"{host}/team/podinfo:ignored@{digest}"
    assert (await run(entry(host), build_target(pinned))).images == (ImageDigest(pinned, digest),)


@pytest.mark.parametrize(("head", "sends_digest"), [(True, False), (False, True), (False, False)])
async def test_the_digest_is_computed_from_the_manifest(
    registry: Registry, host: str, head: bool, sends_digest: bool
) -> None:
    registry.supports_head, registry.sends_digest = head, sends_digest
    digest = registry.push("podinfo", "v2", index=True)
    assert (await run(entry(host), build_target(f"{host}/podinfo:v2"))).images[0].digest == digest


async def test_a_missing_image_fails(registry: Registry, host: str) -> None:
    digest = registry.push("podinfo", "v2")
    detail = await run_failing(entry(host), build_target(f"{host}/podinfo:v2", f"{host}/podinfo:v3"))
    assert detail == f"expected {host}/podinfo:v3 in its registry, but {host} has no podinfo v3"
    assert "has no podinfo sha256:000" in await run_failing(
        entry(host), build_target(f"{host}/podinfo@sha256:{'0' * 64}")
    )
    result = await run(entry(host), build_target(f"{host}/podinfo:v2", "Not an image"))
    assert result.state is CheckState.FAILED
    assert "expected an image such as" in result.detail
    assert result.images == (ImageDigest(f"{host}/podinfo:v2", digest),)


async def test_a_private_image_needs_credentials(registry: Registry, host: str, tmp_path: Path) -> None:
    registry.push("podinfo", "v2")
    registry.private.add("podinfo")
    target = build_target(f"{host}/podinfo:v2")
    assert "it requires credentials, and none are configured" in await run_undecided(entry(host), target)
    await run_passing(entry(host, docker_config=docker_config(tmp_path, host)), target)
    detail = await run_undecided(entry(host, docker_config=docker_config(tmp_path, host, password="wrong-one")), target)
    assert "the credentials were not accepted" in detail
    assert "wrong-one" not in detail


async def test_basic_authentication(registry: Registry, host: str, tmp_path: Path) -> None:
    registry.push("podinfo", "v2")
    registry.authenticate = "basic"
    target = build_target(f"{host}/podinfo:v2")
    assert "requires credentials, and none are configured for it" in await run_undecided(entry(host), target)
    await run_passing(entry(host, docker_config=docker_config(tmp_path, host)), target)
    detail = await run_undecided(entry(host, docker_config=docker_config(tmp_path, host, password="wrong")), target)
    assert "HTTP 401 for podinfo: the credentials do not allow it" in detail


async def test_a_registry_without_authentication(registry: Registry, host: str) -> None:
    registry.push("podinfo", "v2")
    registry.authenticate = "none"
    await run_passing(entry(host), build_target(f"{host}/podinfo:v2"))


async def test_only_selected_images_are_checked(registry: Registry, host: str) -> None:
    registry.push("podinfo", "v2")
    target = build_target("sidecar.invalid/proxy:1", f"{host}/podinfo:v2")
    await run_passing(entry(host, only="/podinfo:"), target)
    assert "got none of 2" in await run_undecided(entry(host, only="nothing"), target)


@pytest.mark.parametrize(
    ("status", "headers", "error"),
    [(429, {"Retry-After": "7"}, errors.RateLimited), (503, {}, errors.Unavailable), (500, {}, errors.Unavailable),
     (400, {}, errors.Rejected)],
)  # fmt: skip
async def test_an_error_of_the_registry_is_no_result(
    registry: Registry, host: str, status: int, headers: dict[str, str], error: type[errors.ExternalError]
) -> None:
    target = build_target(f"{host}/podinfo:v2")
    registry.fault = web.Response(status=status, headers=headers)
    with pytest.raises(error) as caught:
        await run(entry(host), target)
    assert getattr(caught.value, "retry_after", 7.0) == 7.0
    registry.fault, registry.realm_fault = None, web.Response(status=status, headers=headers)
    with pytest.raises(error):
        await run(entry(host), target)


async def test_a_missing_image_has_priority_over_an_unavailable_registry(registry: Registry, host: str) -> None:
    down = f"127.0.0.1:{free_port()}"
    targets = build_target(f"{down}/proxy:1", f"{host}/podinfo:v2")
    assert "has no podinfo v2" in await run_failing(entry(host, insecure=[host, down]), targets)
    with pytest.raises(errors.Unavailable):
        await run(entry(host, insecure=[host, down]), build_target(f"{down}/proxy:1"))


async def test_plain_http_is_used_only_if_configured(registry: Registry, host: str) -> None:
    registry.push("podinfo", "v2")
    with pytest.raises(errors.Unavailable, match="the TLS handshake failed"):
        await run({"kind": "image", "internal": [host]}, build_target(f"{host}/podinfo:v2"))
    assert registry.requests == []


@pytest.mark.parametrize("realm", ["http://127.0.0.1:1/token", "", "ftp://x", "https://[::1/token"])
async def test_a_password_is_not_sent_without_tls(realm: str, tmp_path: Path) -> None:
    options = RegistryOptions.model_validate({"docker_config": docker_config(tmp_path, "registry.example")})
    async with check_dependencies() as dependencies:
        access = RepositoryAccess(
            dependencies.session, dependencies.clock, options, parse_image("registry.example/podinfo:v2")
        )
        with pytest.raises(errors.Rejected, match=r"expected https|not a URL"):
            await access.authenticate(f'Bearer realm="{realm}",service="x"')


async def test_a_wrong_digest_is_no_result(registry: Registry, host: str) -> None:
    registry.push("podinfo", "v2")
    (known,) = registry.manifests
    other = ("podinfo", "sha256:" + "1" * 64)
    registry.manifests[other] = registry.manifests[known]
    for registry.sends_digest in (True, False):
        with pytest.raises(errors.Rejected, match=f"asked for {other[1]}, got {known[1]}"):
            await run(entry(host), build_target(f"{host}/podinfo@{other[1]}"))


async def test_additional_images_are_checked(registry: Registry, host: str) -> None:
    """For a release with several images, of which the canary's pods use only one."""
    for image in ("server", "client"):
        registry.push(image, "v4")
    listed = entry(host, images=[f"{host}/{image}:$version" for image in ("server", "client", "gateway")])
    server = build_target(f"{host}/server:v4", version="v4")
    assert (
        await run_failing(listed, server) == f"expected {host}/gateway:v4 in its registry, but {host} has no gateway v4"
    )
    registry.push("gateway", "v4")
    assert [one.image for one in (await run(listed, server)).images] == [
        f"{host}/{image}:v4" for image in ("server", "client", "gateway")
    ]


async def test_an_unknown_version_is_no_result(host: str) -> None:
    with pytest.raises(errors.Rejected, match=r"\$version is not known"):
        await run(entry(host, images=[f"{host}/client:$version"]), build_target(f"{host}/server@sha256:{'0' * 64}"))
