"""Checks that a gate can require: one module per kind. This module has their shared options and results.

A module is a kind if it defines the members of ``CheckKind``. It needs no registration.
"""

import asyncio
import contextlib
import dataclasses
import enum
import errno
import pathlib
import ssl
from collections.abc import AsyncIterator, Callable, Iterable, Mapping
from typing import Annotated, Any, ClassVar, Protocol

import aiohttp
import pydantic

from daemon.kubernetes.client import KubernetesClient
from daemon.model import protocols
from daemon.model.alert import Alert
from daemon.model.canary import CanaryRef
from daemon.model.gate import CheckResult, CheckState, ImageDigest
from daemon.monitoring.access import ANONYMOUS, Access
from daemon.release.gates.checks.known_metrics import KnownMetrics
from daemon.release.gates.protocols import Check, RequestComparison
from daemon.settings.fields import KindOptions, import_kinds, parse_entries, parse_seconds, raise_problems
from daemon.util import errors, system
from daemon.util.http import http_responses, trust
from daemon.util.parsing import text
from daemon.util.parsing.patterns import Pattern
from daemon.util.redaction import DEFAULT_PATTERNS, compile_patterns

SETTING = "gates.checks"
"""The setting that contains the checks."""

TIMEOUT_MARGIN_SECONDS = 5.0
"""Added to the timeout of a check for its caller, so that the check itself can report what did not answer."""


class CheckOptions(KindOptions):
    """The options of one check."""

    connects_to_canary: ClassVar[bool] = False
    """Whether checks of this kind connect to the canary's Service. The NetworkPolicy of the chart then allows it."""
    once: bool = True
    """If true, a check that has passed is not repeated for this revision."""


@dataclasses.dataclass(frozen=True, slots=True)
class CheckDependencies:
    """What all checks share. The caller closes it."""

    session: aiohttp.ClientSession
    client: KubernetesClient
    clock: system.Clock
    prometheus_url: str
    """The Prometheus for the PromQL queries of checks without a URL. Empty if there is none."""
    alerts: protocols.AlertQuery | None
    """Reads the firing alerts. None if no Alertmanager is configured."""
    find_canary: Callable[[Mapping[str, str]], CanaryRef | None]
    """Finds the canary that an alert with these labels concerns. Returns None unless there is exactly one."""
    known_metrics: KnownMetrics | None
    """Builds the queries of the known metrics for the Prometheus at ``prometheus_url``."""
    requests: RequestComparison | None = None
    """The detection's comparison of the requests of canary and stable. None if ``detection.mode`` is off."""
    secret_patterns: tuple[Pattern, ...] = dataclasses.field(default_factory=lambda: compile_patterns(DEFAULT_PATTERNS))
    """Secrets to remove from the output of a canary, a Job or a server."""
    prometheus_access: Access = ANONYMOUS
    """How to access the Prometheus at ``prometheus_url``."""
    find_canaries: Callable[[Alert], tuple[CanaryRef, ...]] | None = None
    """Finds the canaries that an alert can concern, also by its expression. If set, it replaces ``find_canary``."""


class CheckKind(Protocol):
    """The names that a module of this package defines for one kind of check."""

    KIND: str
    """The value of ``kind`` in the configuration."""
    Options: type[CheckOptions]

    def build(self, name: str, options: Any, dependencies: CheckDependencies) -> Check:
        """Builds the check ``name``. ``options`` is an instance of ``Options``.

        Raises ConfigurationError with ``<field>: …`` if ``dependencies`` lacks something that the options need.
        """
        ...


def find_kinds() -> dict[str, CheckKind]:
    """All kinds of checks, by name."""
    return import_kinds(__name__, __path__)


def validate(configured: Mapping[str, Mapping[str, Any]]) -> None:
    """Validates the configured checks, and tests that their files and programs exist. Raises ConfigurationError with
    all invalid fields."""
    parse_entries(configured, find_kinds(), SETTING)


def build(configured: Mapping[str, Mapping[str, Any]], dependencies: CheckDependencies) -> dict[str, Check]:
    """Builds all configured checks, by name. Raises ConfigurationError like ``validate``."""
    checks: dict[str, Check] = {}
    problems: list[str] = []
    for name, (kind, options) in parse_entries(configured, find_kinds(), SETTING).items():
        try:
            checks[name] = kind.build(name, options, dependencies)
        except errors.ConfigurationError as error:
            problems.append(f"{SETTING}.{name}.{error}")
    raise_problems(problems)
    return checks


# -- option types that several kinds use


class NoDataResult(enum.StrEnum):
    """The result of a check that has no data to evaluate."""

    UNDECIDED = "undecided"
    PASS = "pass"  # noqa: S105 - not a password
    FAIL = "fail"


def _parse_pattern(value: Any) -> Any:
    return Pattern(value) if isinstance(value, str) else value


def _check_certificates(path: pathlib.Path) -> pathlib.Path:
    try:
        trust.create_context(path)
    except (OSError, ValueError) as error:
        raise ValueError(f"{path}: expected a readable file with certificates in PEM: {error}") from error
    return path


def _as_list(value: Any) -> Any:
    return [value] if isinstance(value, str) else value


LimitedSeconds = Annotated[
    float, pydantic.BeforeValidator(parse_seconds), pydantic.Field(gt=0, le=86_400, allow_inf_nan=False, strict=True)
]
"""``Seconds`` of ``daemon.settings.fields``, but more than 0 and at most a day."""

Number = Annotated[float, pydantic.Field(allow_inf_nan=False)]

CompiledRegex = Annotated[pydantic.InstanceOf[Pattern], pydantic.BeforeValidator(_parse_pattern)]
"""A regular expression in RE2 syntax, ready for use."""

CaFile = Annotated[pathlib.Path, pydantic.AfterValidator(_check_certificates)]
"""A file with certificates in PEM format, which replace the certificate authorities of the system."""

Texts = Annotated[tuple[str, ...], pydantic.BeforeValidator(_as_list)]
"""One text, or a list of texts."""


def build_ssl(ca_file: pathlib.Path | None, *, verify: bool = True) -> ssl.SSLContext | bool:
    """The ``ssl`` argument of aiohttp. Reads the file each time, because it can change. Raises OSError."""
    if not verify:
        return False
    return True if ca_file is None else trust.create_context(ca_file)


# -- the result and the time limit of a check


MAX_DETAIL_LENGTH = 300
"""The most characters in the detail of a result. The answer to Flagger has 1 KiB for the details of several checks."""

_LOCAL_ERRORS = frozenset({
    errno.EMFILE, errno.ENFILE, errno.ENOMEM, errno.ENOBUFS, errno.EADDRNOTAVAIL, errno.ENETDOWN, errno.ENETUNREACH,
})  # fmt: skip
_NO_DATA_STATES = {
    NoDataResult.UNDECIDED: CheckState.UNDECIDED,
    NoDataResult.PASS: CheckState.PASSED,
    NoDataResult.FAIL: CheckState.FAILED,
}


def passed(detail: str, images: Iterable[ImageDigest] = ()) -> CheckResult:
    return CheckResult(CheckState.PASSED, shorten_detail(detail), tuple(images))


def failed(detail: str, images: Iterable[ImageDigest] = ()) -> CheckResult:
    return CheckResult(CheckState.FAILED, shorten_detail(detail), tuple(images))


def undecided(detail: str) -> CheckResult:
    return CheckResult(CheckState.UNDECIDED, shorten_detail(detail))


def canary_unreachable(detail: str, error: Exception) -> CheckResult:
    """The result of a check whose canary does not answer: it fails. It is undecided if DNS, a proxy or this process is
    the cause."""
    is_local = isinstance(error, OSError) and error.errno in _LOCAL_ERRORS
    is_proxy = isinstance(error, aiohttp.ClientProxyConnectionError | aiohttp.ClientHttpProxyError)
    if is_local or is_proxy or http_responses.is_dns_unavailable(error):
        return undecided(f"cannot decide: {detail}")
    return failed(detail)


def without_data(configured: NoDataResult, detail: str) -> CheckResult:
    """The result that the options define for missing data."""
    return CheckResult(_NO_DATA_STATES[configured], shorten_detail(detail), no_data=True)


def shorten_detail(detail: str, limit: int = MAX_DETAIL_LENGTH) -> str:
    """The beginning of a text, on one line."""
    return text.truncate_line(detail, limit)


def shorten_to_end(output: str, limit: int) -> str:
    """The end of a text, on one line. The last output of a program usually contains the reason of its failure."""
    line = text.to_single_line(output)
    return line if len(line) <= limit else text.ELLIPSIS + line[len(line) - limit + 1 :]


@contextlib.asynccontextmanager
async def time_limit(seconds: float, service: str) -> AsyncIterator[None]:
    """Raises Unavailable if the block takes longer than ``seconds``, so that the check has no result."""
    try:
        async with asyncio.timeout(seconds):
            yield
    except TimeoutError as error:
        raise errors.Unavailable(f"{service}: no answer within {seconds:g} s") from error
