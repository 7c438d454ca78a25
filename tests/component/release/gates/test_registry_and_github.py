"""Answers of a registry and of GitHub whose details matter."""

import json

import aiohttp
import pytest
from aiohttp import test_utils, web

from daemon.app.dependencies import SystemClock
from daemon.release.gates.checks import workflow
from daemon.release.gates.checks.registry import RegistryClient, RegistryOptions, parse_image
from daemon.util import errors
from tests.support.servers.image_registry import digest_of

CONFIG = json.dumps({"config": {"Labels": {"commit": "abc"}}}).encode()


@pytest.mark.parametrize(
    "signed", ["/cdn/blob?Expires=1", "/cdn/a%3Ab%7E?type=application%2Foctet-stream&Signature=a%2Bb%3d"]
)
@pytest.mark.parametrize("is_relative", [False, True])
async def test_a_signed_redirect_keeps_its_escapes(signed, is_relative):
    """The signature of a CDN can cover the URL as it is written."""

    async def answer(request):
        if "/manifests/" in request.path:
            return web.json_response({"config": {"digest": digest_of(CONFIG)}})
        if "/blobs/" in request.path:
            location = signed if is_relative else f"http://{request.host}{signed}"
            return web.Response(status=307, headers={"Location": location})
        return web.Response(body=CONFIG) if request.raw_path == signed else web.Response(status=403)

    async with test_utils.RawTestServer(answer) as server, aiohttp.ClientSession() as session:
        host = f"127.0.0.1:{server.port}"
        client = RegistryClient(session, SystemClock(), RegistryOptions(insecure=(host,)))
        assert await client.read_labels(parse_image(f"{host}/team/app:v2")) == {"commit": "abc"}


@pytest.mark.parametrize(("status", "cause"), [(403, "the token may not read the checks"), (401, "invalid or expired")])
async def test_a_refused_token_is_named(tmp_path, status, cause):
    """GitHub refuses fine-grained personal access tokens for the checks of a private repository."""

    async def answer(_):
        body = {"message": "Resource not accessible by personal access token", "status": str(status)}
        return web.json_response(body, status=status, headers={"X-RateLimit-Remaining": "4999"})

    (tmp_path / "token").write_text("github_pat_example")
    async with test_utils.RawTestServer(answer) as server, aiohttp.ClientSession() as session:
        options = workflow.Options(
            repo="acme/shop", check=("test",), commit={"label": "commit"},
            api_url=f"http://127.0.0.1:{server.port}", token_file=tmp_path / "token",
        )  # fmt: skip
        with pytest.raises(errors.ExternalError, match=cause):
            await workflow.GitHubClient(session, SystemClock(), options).list_check_runs("a" * 40)
