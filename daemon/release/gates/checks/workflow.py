"""Passes if the GitHub check runs of the revision's commit have passed.

See "List check runs for a Git reference" at docs.github.com.
"""

import asyncio
import datetime
import re
import ssl
from collections.abc import Mapping
from typing import Annotated, Any, Literal, Self

import aiohttp
import pydantic
import yarl

from daemon.kubernetes.workloads.deployments import read_deployment
from daemon.model.gate import CheckResult, CheckTarget
from daemon.model.resources import DEPLOYMENTS
from daemon.release.gates.checks import (
    TIMEOUT_MARGIN_SECONDS,
    CheckDependencies,
    CompiledRegex,
    LimitedSeconds,
    Texts,
    failed,
    passed,
    time_limit,
    undecided,
)
from daemon.release.gates.checks.registry import (
    AccessDeniedError,
    ImageNotFoundError,
    RegistryClient,
    RegistryOptions,
    parse_image,
)
from daemon.release.gates.checks.revision_images import filter_images
from daemon.settings.fields import HttpUrl, KindOptions, Secret, SecretFile, require_exactly_one
from daemon.util import errors, system
from daemon.util.http import http_responses, trust
from daemon.util.http.http_client import HttpResponse, send
from daemon.util.parsing import formats
from daemon.util.parsing.lenient import at, mapping, text

KIND = "workflow"

_COMMIT = re.compile(r"[0-9a-f]{40}")
_RUNS_PER_PAGE = 100
_MAX_PAGES = 10
_MAX_PAGE_BYTES = 8 * 1024 * 1024
"""The largest page of check runs that is read. Each check run contains its output."""
_MAX_NAMED_CHECKS = 10
_MAX_REDIRECTS = 3
_ACCESS_PROBLEMS = {
    401: "the token is missing, invalid or expired",
    403: "the token may not read the checks of this repository; use that of a GitHub App with the permission Checks, "
    "or a classic token with the scope repo",
    404: "no such repository, or the token has no access to it",
}
_NOT_RUN = ("cancelled", "stale", "action_required", "startup_failure")
"""Conclusions that say nothing about the commit."""
_API_VERSION = "2022-11-28"

Conclusion = Literal["success", "neutral", "skipped"]


class Commit(KindOptions):
    """Where the revision names its source commit. Expects exactly one of the labels and annotations."""

    label: str | None = None
    """A label of the pod template that contains the commit."""
    annotation: str | None = None
    """An annotation of the pod template that contains the commit."""
    image_label: str | None = None
    """A label of the image that contains the commit, such as ``org.opencontainers.image.revision``."""
    image: CompiledRegex | None = None
    """A pattern for the image with that label, if there are several images. The first one that matches is used."""

    @pydantic.model_validator(mode="after")
    def _check_source(self) -> Self:
        require_exactly_one({"label": self.label, "annotation": self.annotation, "image_label": self.image_label})
        return self


class Options(RegistryOptions):
    """``kind: workflow``."""

    repo: Annotated[str, pydantic.Field(pattern=r"^[A-Za-z0-9_.-]{1,100}/[A-Za-z0-9_.-]{1,100}$")]
    """The repository as ``owner/name``."""
    check: Annotated[Texts, pydantic.Field(min_length=1, max_length=50)]
    """Names of check runs that must have passed. For GitHub Actions, this is the ``name`` of a job, or else its key. If
    a name does not exist, the result of the check lists the existing ones."""
    commit: Commit
    accept: Annotated[tuple[Conclusion, ...], pydantic.Field(min_length=1)] = ("success",)
    """Conclusions that count as passed."""
    api_url: HttpUrl = "https://api.github.com"
    """The URL of the API. For GitHub Enterprise Server: ``https://HOST/api/v3``."""
    token_file: SecretFile | None = None
    """A file with a token that can read the checks of the repository."""
    timeout: LimitedSeconds = 20.0
    """Time limit for all requests together."""


def build(name: str, options: Options, dependencies: CheckDependencies) -> WorkflowCheck:  # noqa: ARG001
    return WorkflowCheck(options, dependencies)


class _UndecidedError(Exception):
    """Ends the check without a decision."""


class _FailedError(Exception):
    """Ends the check with a failure."""


class WorkflowCheck:
    """The ``Check`` that finds the commit of a revision, and reads its check runs from GitHub."""

    def __init__(self, options: Options, dependencies: CheckDependencies) -> None:
        self._options = options
        self._client = dependencies.client
        self._registry = RegistryClient(dependencies.session, dependencies.clock, options)
        self._github = GitHubClient(dependencies.session, dependencies.clock, options)
        self.timeout = options.timeout + TIMEOUT_MARGIN_SECONDS
        self.once = options.once

    async def run(self, target: CheckTarget) -> CheckResult:
        try:
            async with time_limit(self._options.timeout, "GitHub"):
                commit = await self._find_commit(target)
                runs = await self._github.list_check_runs(commit)
        except _UndecidedError as error:
            return undecided(str(error))
        except _FailedError as error:
            return failed(str(error))
        return _evaluate(runs, self._options.check, self._options.accept, f"{self._options.repo}@{commit[:12]}")

    async def _find_commit(self, target: CheckTarget) -> str:
        image_label = self._options.commit.image_label
        if image_label is not None:
            value, place = await self._read_image_label(target, image_label)
        else:
            value, place = await self._read_pod_template(target)
        if not _COMMIT.fullmatch(value):
            # The label of an image comes from a registry that the pod template names, so it is not quoted.
            quoted = "another text" if image_label else repr(value[:60])
            got = quoted if value else "nothing"
            raise _FailedError(f"expected a full commit of 40 hexadecimal digits in {place}, got {got}")
        return value

    async def _read_pod_template(self, target: CheckTarget) -> tuple[str, str]:
        """The value of the label or annotation, and its place for messages."""
        source = self._options.commit
        name = target.canary.workload
        document = await self._client.get(DEPLOYMENTS, target.canary.workload_namespace, name)
        if read_deployment(document).template_hash != target.template_hash:
            raise _UndecidedError(f"the Deployment {name} has changed in the meantime")
        metadata = at(document, "spec", "template", "metadata")
        part, key = ("labels", source.label) if source.label else ("annotations", source.annotation)
        return text(at(metadata, part, str(key))), f"{part} {key} of the pod template"

    async def _read_image_label(self, target: CheckTarget, label: str) -> tuple[str, str]:
        images = filter_images(target.images, self._options.commit.image)
        if not images:
            raise _FailedError("expected an image with the label of its commit, got no image")
        try:
            labels = await self._registry.read_labels(parse_image(images[0]))
        except AccessDeniedError as error:
            raise _UndecidedError(f"cannot decide: {images[0]}: {error}") from error
        except (ValueError, ImageNotFoundError) as error:
            raise _FailedError(f"{images[0]}: {error}") from error
        return labels.get(label, ""), f"label {label} of {images[0]}"


class GitHubClient:
    """Reads the check runs of one repository."""

    def __init__(self, session: aiohttp.ClientSession, clock: system.Clock, options: Options) -> None:
        self._session = session
        self._clock = clock
        self._options = options
        self._token = None if options.token_file is None else Secret(options.token_file)
        self._name = f"GitHub checks of {options.repo}"

    async def list_check_runs(self, commit: str) -> list[dict[str, Any]]:
        """The latest check runs of a commit. Raises an ExternalError if GitHub gives no usable answer."""
        runs: list[dict[str, Any]] = []
        for page in range(1, _MAX_PAGES + 1):
            document = await self._read_page(commit, page)
            found = document.get("check_runs")
            if not isinstance(found, list):
                raise errors.Unavailable(f"{self._name}: expected check_runs in the answer")
            runs += [run for run in found if isinstance(run, dict) and run.get("head_sha") == commit]
            if len(found) < _RUNS_PER_PAGE:
                return runs
        raise errors.Rejected(f"{self._name}: more than {_RUNS_PER_PAGE * _MAX_PAGES} runs of one commit")

    async def _read_page(self, commit: str, page: int) -> Mapping[str, Any]:
        query = {"filter": "latest", "per_page": str(_RUNS_PER_PAGE), "page": str(page)}
        base = yarl.URL(self._options.api_url.rstrip("/") + f"/repos/{self._options.repo}/commits/{commit}/check-runs")
        token = "" if self._token is None else self._token.read()
        headers = {
            "Accept": "application/vnd.github+json",
            "X-GitHub-Api-Version": _API_VERSION,
            "User-Agent": "pullback",
        }
        headers |= {"Authorization": f"Bearer {token}"} if token else {}
        answer = await self._get(base.with_query(query), headers)
        if answer.status != 200:
            raise self._problem(commit, answer)
        return mapping(answer.json(self._name))

    async def _get(self, url: yarl.URL, headers: dict[str, str]) -> HttpResponse:
        """Sends a GET request, and follows redirects on the same host, so that the token goes to no other one. GitHub
        redirects if a repository was renamed or transferred."""
        tls = True if self._options.ca_file is None else await asyncio.to_thread(self._build_tls)
        for _ in range(_MAX_REDIRECTS + 1):
            answer = await send(
                self._session, "GET", url, service=self._name, headers=headers, max_bytes=_MAX_PAGE_BYTES, tls=tls
            )
            location = answer.headers.get("Location", "")
            if answer.status not in {301, 302, 307, 308} or not location.startswith(("/", f"{url.origin()}/")):
                return answer
            url = url.with_path(yarl.URL(location).path, keep_query=True)
        raise errors.Rejected(f"{self._name}: more than {_MAX_REDIRECTS} redirects")

    def _build_tls(self) -> ssl.SSLContext:
        """A TLS context that trusts ``ca_file`` in addition to the certificates of the system. ``ca_file`` can be meant
        for the registry only."""
        context = trust.create_context()
        try:
            context.load_verify_locations(self._options.ca_file)
        except OSError as error:
            raise errors.Unavailable(f"{self._options.ca_file}: {error}") from error
        return context

    def _problem(self, commit: str, answer: HttpResponse) -> Exception:
        problem = f"{self._name}: HTTP {answer.status}"
        if answer.status == 422:
            return _FailedError(f"expected commit {commit} in {self._options.repo}, but it has no such commit")
        if answer.status in {403, 429} and _is_rate_limit(answer):
            return errors.RateLimited(problem, _seconds_until_reset(answer, self._clock.now()))
        if answer.status in _ACCESS_PROBLEMS:
            return errors.Rejected(f"{problem}: {_ACCESS_PROBLEMS[answer.status]}")
        return http_responses.error_for_status(problem, answer.status, answer.headers, self._clock)


def _is_rate_limit(answer: HttpResponse) -> bool:
    """Whether GitHub has refused the request because of a rate limit. Secondary rate limits also answer 403
    (docs.github.com, "Rate limits for the REST API")."""
    headers = answer.headers
    return (
        answer.status == 429
        or headers.get("X-RateLimit-Remaining") == "0"
        or "Retry-After" in headers
        or b"rate limit" in answer.body[:2_000].lower()
    )


def _seconds_until_reset(answer: HttpResponse, now: datetime.datetime) -> float:
    reset = answer.headers.get("X-RateLimit-Reset", "")
    if "Retry-After" not in answer.headers and formats.is_digits(reset):
        return min(max(float(reset[:12]) - now.timestamp(), 1.0), 3600.0)
    return http_responses.retry_after(answer.headers, now)


def _is_replaced(run: dict[str, Any], runs: list[dict[str, Any]]) -> bool:
    """Whether a run has no result, and a newer one has its name. A concurrency group cancels runs in this way."""
    if run.get("conclusion") not in _NOT_RUN or not isinstance(run.get("id"), int):
        return False
    same = (one for one in runs if (one.get("name"), one.get("app")) == (run.get("name"), run.get("app")))
    return any(isinstance(one.get("id"), int) and one["id"] > run["id"] for one in same)


def _evaluate(runs: list[dict[str, Any]], names: tuple[str, ...], accept: tuple[str, ...], commit: str) -> CheckResult:
    """The result for these check runs: it passes if all runs with these names have passed. Several workflows can have
    jobs with the same name."""
    required = [run for run in runs if run.get("name") in names and not _is_replaced(run, runs)]
    ended = [run for run in required if run.get("status") == "completed"]
    bad = [run for run in ended if run.get("conclusion") not in (*accept, *_NOT_RUN)]
    if bad:
        first = bad[0]
        more = f" and {len(bad) - 1} more" if len(bad) > 1 else ""
        got = f"{first.get('conclusion')} ({first.get('html_url')}){more}"
        return failed(f"expected check {first.get('name')} of {commit} to be {' or '.join(accept)}, got {got}")

    missing = [name for name in names if all(run.get("name") != name for run in required)]
    if missing:
        existing = sorted({str(run.get("name")) for run in runs})[:_MAX_NAMED_CHECKS]
        return undecided(
            f"expected check {', '.join(missing)} of {commit}, which has not started; "
            f"existing checks: {', '.join(existing) or 'none'}"
        )

    pending = [run for run in required if run.get("status") != "completed"]
    if pending:
        first = pending[0]
        return undecided(f"check {first.get('name')} of {commit} is {first.get('status')} ({first.get('html_url')})")
    if stopped := next((run for run in ended if run.get("conclusion") in _NOT_RUN), None):
        state = f"{stopped.get('conclusion')} ({stopped.get('html_url')})"
        return undecided(f"check {stopped.get('name')} of {commit} has no result: {state}; run it again")
    return passed(f"{', '.join(names)} passed for {commit}")
