"""Checks of kind workflow, with a fake GitHub API."""

import itertools
import ssl
import time
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from aiohttp import test_utils, web

from daemon.kubernetes.workloads.deployments import read_deployment
from daemon.model.canary import CanaryRef
from daemon.model.gate import CheckTarget
from daemon.util import errors
from tests.support.builders import objects as builders
from tests.support.cluster.api import Cluster
from tests.support.cluster.canary_setup import DEPLOYMENTS, CanarySetup
from tests.support.servers.certificates import certificate
from tests.support.servers.check_setup import build_target, run, run_failing, run_passing, run_undecided, serving
from tests.support.servers.image_registry import Registry, running

__all__ = ["certificate"]

COMMIT = "ce587453ced02b1526dfb4cb910479d431683101"
TOKEN = "ghs_0123456789abcdefghij"
LABEL = "example.com/commit"


class GitHub:
    """The check runs of one repository by commit, in the format of the GitHub API."""

    def __init__(self) -> None:
        self.runs: dict[str, list[dict[str, Any]]] = {COMMIT: []}
        self.requests: list[web.Request] = []
        self.fault: dict[str, Any] | None = None
        self._ids = itertools.count(1)

    def add(self, name: str, conclusion: str | None = "success", commit: str = COMMIT) -> None:
        number = next(self._ids)
        self.runs.setdefault(commit, []).append({
            "id": number, "name": name, "head_sha": commit, "external_id": "", "node_id": f"CR_{number}",
            "html_url": f"https://github.com/acme/podinfo/runs/{number}",
            "status": "in_progress" if conclusion is None else "completed", "conclusion": conclusion,
            "started_at": "2026-05-01T12:00:00Z",
            "completed_at": None if conclusion is None else "2026-05-01T12:05:00Z",
            "output": {"title": None, "summary": "x" * 1000, "text": None, "annotations_count": 0},
            "check_suite": {"id": number}, "app": {"id": 15368, "slug": "github-actions"}, "pull_requests": [],
        })  # fmt: skip

    async def answer(self, request: web.Request) -> web.Response:
        self.requests.append(request)
        assert request.headers["Accept"] == "application/vnd.github+json"
        assert request.query["filter"] == "latest"
        if self.fault is not None:
            return web.json_response(**self.fault)
        prefix, _, rest = request.path.partition("/commits/")
        commit = rest.removesuffix("/check-runs")
        if prefix != "/api/v3/repos/acme/podinfo" or not rest.endswith("/check-runs"):
            return web.json_response({"message": "Not Found", "status": "404"}, status=404)
        if commit not in self.runs:
            return web.json_response({"message": f"No commit found for SHA: {commit}", "status": "422"}, status=422)
        runs = self.runs[commit]
        size, page = int(request.query["per_page"]), int(request.query["page"])
        return web.json_response({"total_count": len(runs), "check_runs": runs[size * (page - 1) : size * page]})


@pytest.fixture
async def github() -> GitHub:
    return GitHub()


@pytest.fixture
async def api(github: GitHub) -> AsyncIterator[str]:
    async with serving(github.answer) as url:
        yield f"{url}/api/v3/"


async def create_deployment(setup: CanarySetup, *, commit: str | None = COMMIT, place: str = "labels") -> CheckTarget:
    """Create a Deployment with the commit in its pod template."""
    document = builders.deployment(setup.namespace)
    if commit is not None:
        document["spec"]["template"]["metadata"].setdefault(place, {})[LABEL] = commit
    made = await setup.create(DEPLOYMENTS, document)
    return build_target(
        ref=CanaryRef(setup.namespace, "podinfo"), workload="podinfo", template_hash=read_deployment(made).template_hash
    )


def entry(api: str, **options: Any) -> dict[str, Any]:
    defaults = {"repo": "acme/podinfo", "check": "gate", "api_url": api, "commit": {"label": LABEL}}
    return {"kind": "workflow", **defaults, **options}


async def test_a_passed_check_run(
    github: GitHub, api: str, cluster: Cluster, setup: CanarySetup, tmp_path: Path
) -> None:
    token = tmp_path / "token"
    token.write_text(TOKEN, "utf-8")
    target = await create_deployment(setup)
    github.add("gate")
    github.add("lint", "failure")
    detail = await run_passing(entry(api, token_file=str(token)), target, kubeconfig=cluster.kubeconfig)
    assert detail == "gate passed for acme/podinfo@ce587453ced0"
    (request,) = github.requests
    assert request.headers["Authorization"] == f"Bearer {TOKEN}"


async def test_the_commit_in_an_annotation(github: GitHub, api: str, cluster: Cluster, setup: CanarySetup) -> None:
    target = await create_deployment(setup, place="annotations")
    github.add("gate")
    await run_passing(entry(api, commit={"annotation": LABEL}), target, kubeconfig=cluster.kubeconfig)


@pytest.mark.parametrize("conclusion", ["failure", "timed_out", "skipped"])
async def test_a_failed_check_run(
    conclusion: str, github: GitHub, api: str, cluster: Cluster, setup: CanarySetup
) -> None:
    target = await create_deployment(setup)
    github.add("gate")
    github.add("gate", conclusion)
    assert await run_failing(entry(api), target, kubeconfig=cluster.kubeconfig) == (
        f"expected check gate of acme/podinfo@ce587453ced0 to be success, got {conclusion} "
        "(https://github.com/acme/podinfo/runs/2)"
    )


async def test_configured_conclusions_count_as_passed(
    github: GitHub, api: str, cluster: Cluster, setup: CanarySetup
) -> None:
    target = await create_deployment(setup)
    github.add("gate", "skipped")
    await run_passing(entry(api, accept=["success", "skipped"]), target, kubeconfig=cluster.kubeconfig)


async def test_a_running_or_missing_check_run_is_undecided(
    github: GitHub, api: str, cluster: Cluster, setup: CanarySetup
) -> None:
    target = await create_deployment(setup)
    options = {"kubeconfig": cluster.kubeconfig}
    github.add("gate", commit="a" * 40)
    assert await run_undecided(entry(api), target, **options) == (
        "expected check gate of acme/podinfo@ce587453ced0, which has not started; existing checks: none"
    )
    github.add("gate", None)
    assert await run_undecided(entry(api), target, **options) == (
        "check gate of acme/podinfo@ce587453ced0 is in_progress (https://github.com/acme/podinfo/runs/2)"
    )
    missing = await run_undecided(entry(api, check=["gate", "e2e"]), target, **options)
    assert missing == "expected check e2e of acme/podinfo@ce587453ced0, which has not started; existing checks: gate"


async def test_all_pages_are_read(github: GitHub, api: str, cluster: Cluster, setup: CanarySetup) -> None:
    target = await create_deployment(setup)
    for number in range(250):
        github.add(f"job {number}")
    github.add("e2e", "failure")
    github.add("gate")
    assert "expected check e2e" in await run_failing(
        entry(api, check=["gate", "e2e"]), target, kubeconfig=cluster.kubeconfig
    )
    assert len(github.requests) == 3


@pytest.mark.parametrize(
    ("commit", "expected"),
    [("main", "'main'"), (COMMIT[:12], f"'{COMMIT[:12]}'"), (COMMIT.upper(), "'CE58"), (None, "got nothing")],
)
async def test_an_abbreviated_commit_fails(
    commit: str | None, expected: str, github: GitHub, api: str, cluster: Cluster, setup: CanarySetup
) -> None:
    target = await create_deployment(setup, commit=commit)
    detail = await run_failing(entry(api), target, kubeconfig=cluster.kubeconfig)
    assert detail.startswith(f"expected a full commit of 40 hexadecimal digits in labels {LABEL} of the pod template")
    assert expected in detail
    assert github.requests == []


async def test_a_changed_deployment_is_undecided(
    github: GitHub, api: str, cluster: Cluster, setup: CanarySetup
) -> None:
    target = await create_deployment(setup)
    changed = builders.deployment(setup.namespace, version="v3")
    await setup.merge(DEPLOYMENTS, "podinfo", {"spec": {"template": changed["spec"]["template"]}})
    detail = await run_undecided(entry(api), target, kubeconfig=cluster.kubeconfig)
    assert detail == "the Deployment podinfo has changed in the meantime"
    assert github.requests == []


@pytest.mark.parametrize("index", [False, True])
async def test_the_commit_in_a_label_of_the_image(github: GitHub, api: str, index: bool) -> None:
    github.add("gate")
    registry, name = Registry(), "org.opencontainers.image.revision"
    registry.push("podinfo", "v2", index=index, **{name: COMMIT})
    registry.push("podinfo", "v3", index=index)
    async with running(registry) as host, serving(registry.cdn) as blob_url:
        insecure = [host, blob_url.removeprefix("http://")]
        one = entry(api, commit={"image_label": name, "image": "/podinfo:"}, insecure=insecure)
        await run_passing(one, build_target("sidecar.invalid/proxy:1", f"{host}/podinfo:v2"))
        registry.blob_url = blob_url
        await run_passing(one, build_target(f"{host}/podinfo:v2"))
        # The daemon sends no credentials to another host.
        assert registry.blob_authorizations == [""]
        detail = await run_failing(one, build_target(f"{host}/podinfo:v3"))
        assert detail.endswith(f"in label {name} of {host}/podinfo:v3, got nothing")
        assert "has no podinfo v4" in await run_failing(one, build_target(f"{host}/podinfo:v4"))
        registry.push("podinfo", "v5", index=index, **{name: "a private text"})
        assert "a private text" not in await run_failing(one, build_target(f"{host}/podinfo:v5"))


LIMITED = {"message": "API rate limit exceeded for installation ID 1.", "documentation_url": "https://docs.github.com"}


@pytest.mark.parametrize(
    ("status", "headers", "body", "error", "pause"),
    [
        (403, {"X-RateLimit-Remaining": "0", "X-RateLimit-Reset": "+90"}, LIMITED, errors.RateLimited, 90),
        (429, {"Retry-After": "17"}, LIMITED, errors.RateLimited, 17),
        (403, {}, {"message": "You have exceeded a secondary rate limit"}, errors.RateLimited, 30),
        (403, {}, {"message": "Resource not accessible by integration"}, errors.Rejected, None),
        (401, {}, {"message": "Bad credentials"}, errors.Rejected, None),
        (404, {}, {"message": "Not Found"}, errors.Rejected, None),
        (502, {}, {"message": "Server Error"}, errors.Unavailable, None),
        (200, {}, {"message": "moved"}, errors.Unavailable, None),
    ],
)
async def test_an_error_of_github_is_no_result(
    status: int, headers: dict[str, str], body: Any, error: type[errors.ExternalError], pause: float | None,
    github: GitHub, api: str, cluster: Cluster, setup: CanarySetup,
) -> None:  # fmt: skip
    target = await create_deployment(setup)
    at = {key: str(int(time.time()) + 90) if value == "+90" else value for key, value in headers.items()}
    github.fault = {"data": body, "status": status, "headers": at}
    with pytest.raises(error) as caught:
        await run(entry(api), target, kubeconfig=cluster.kubeconfig)
    if pause is not None:
        assert isinstance(caught.value, errors.RateLimited)
        assert caught.value.retry_after == pytest.approx(pause, abs=3)


async def test_an_unknown_commit_fails(github: GitHub, api: str, cluster: Cluster, setup: CanarySetup) -> None:
    target = await create_deployment(setup, commit="b" * 40)
    detail = await run_failing(entry(api), target, kubeconfig=cluster.kubeconfig)
    assert detail == f"expected commit {'b' * 40} in acme/podinfo, but it has no such commit"


@pytest.mark.parametrize("conclusion", ["cancelled", "action_required", "stale"])
async def test_a_run_without_a_result_is_undecided_until_a_newer_one_replaces_it(
    conclusion, github, api, cluster, setup
):
    target = await create_deployment(setup)
    github.add("gate", conclusion)
    assert f"has no result: {conclusion}" in await run_undecided(entry(api), target, kubeconfig=cluster.kubeconfig)
    github.add("gate")
    await run_passing(entry(api), target, kubeconfig=cluster.kubeconfig)


async def test_a_renamed_repository_on_a_server_with_its_own_certificate(github, api, cluster, setup, certificate):
    async def answer(request):
        if "/old/" in request.path:
            raise web.HTTPMovedPermanently(str(request.url).replace("/old/", "/podinfo/"))
        if "/elsewhere/" in request.path:
            raise web.HTTPMovedPermanently(f"{api}repos/acme/podinfo/commits/{COMMIT}/check-runs")
        return await github.answer(request)

    target, server = await create_deployment(setup), test_utils.RawTestServer(answer)
    github.add("gate")
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(certificate, certificate.with_name("key.pem"))
    await server.start_server(ssl=tls)
    async with server:
        options = entry(str(server.make_url("/api/v3")), ca_file=str(certificate))
        await run_passing(options | {"repo": "acme/old"}, target, kubeconfig=cluster.kubeconfig)
        with pytest.raises(errors.Rejected, match="HTTP 301"):
            await run(options | {"repo": "acme/elsewhere"}, target, kubeconfig=cluster.kubeconfig)
    assert len(github.requests) == 1
