"""Passes if cosign verifies the images of the revision.

The image of Pullback contains cosign. If you run Pullback without it, use a check of kind ``job``.
"""

import asyncio
import contextlib
import os
import pathlib
import re
import shutil
import signal
import tempfile
from collections.abc import AsyncIterator
from typing import Annotated, Any, Self

import pydantic

from daemon.checks import (
    TIMEOUT_MARGIN_SECONDS,
    CheckDependencies,
    LimitedSeconds,
    failed,
    passed,
    time_limit,
    undecided,
)
from daemon.checks.registry import RegistryClient, parse_image
from daemon.checks.revision_images import ImageOptions, resolve_images
from daemon.model import errors
from daemon.model.gate import CheckResult, CheckTarget, ImageDigest
from daemon.options import Regex, require_exactly_one

KIND = "signature"

_MAX_OUTPUT_BYTES = 64 * 1024
# See "Exit codes" in the documentation of cosign: no signature, no such tag, no matching signature, and since v2 a
# signature without a certificate. All other codes (network, invalid key, invalid option) say nothing about the image.
_NOT_SIGNED_CODES = frozenset({10, 11, 12, 13})
_NOT_SIGNED_OUTPUT = re.compile(r"no matching signatures|no signatures found|none of the expected identities matched")
# Only these parts of the output are quoted. The rest can contain answers of a registry that a pod template names.
_CAUSES = ("i/o timeout", "connection refused", "no such host", "x509", "unauthorized", "denied", "public key", "tuf")
# The daemon's environment can contain credentials, so cosign gets only what it needs for its connections.
_ENVIRONMENT = ("PATH", "HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "http_proxy", "https_proxy", "no_proxy",
                "SSL_CERT_FILE", "SSL_CERT_DIR", "TUF_ROOT", "SIGSTORE_ROOT_FILE")  # fmt: skip


def _check_program(value: str) -> str:
    if shutil.which(value) is None:
        raise ValueError(f"{value}: no such program; install cosign into the image, or use a check of kind job")
    return value


def _check_key(path: pathlib.Path) -> pathlib.Path:
    if not path.is_file() or not os.access(path, os.R_OK):
        raise ValueError(f"{path}: expected a readable file with a public key in PEM")
    return path


class Options(ImageOptions):
    """``kind: signature``."""

    key: Annotated[pathlib.Path, pydantic.AfterValidator(_check_key)] | None = None
    """A file with the public key. Without it, signatures are keyless and need ``issuer`` and one of the identities."""
    identity: str | None = None
    """The identity in the certificate of the signature: an email address, or the URL of a workflow."""
    identity_regexp: Regex | None = None
    """A pattern for the identity."""
    issuer: str | None = None
    """The issuer of the identity, such as ``https://token.actions.githubusercontent.com``."""
    transparency_log: bool = True
    """Set this to false if signatures are not in Rekor."""
    annotations: dict[str, str] = pydantic.Field(default_factory=dict)
    """Annotations that the signature must have."""
    cosign: Annotated[str, pydantic.Field(validate_default=True), pydantic.AfterValidator(_check_program)] = "cosign"
    """The cosign program: a name on PATH, or a path."""
    timeout: LimitedSeconds = 60.0
    """Time limit for all images together."""

    @pydantic.model_validator(mode="after")
    def _check_identity(self) -> Self:
        if self.key is not None:
            if self.identity or self.identity_regexp or self.issuer:
                raise ValueError("expected either key, or issuer and identity")
            return self
        if not self.issuer:
            raise ValueError("expected key, or issuer and identity")
        require_exactly_one({"identity": self.identity, "identity_regexp": self.identity_regexp})
        return self


def build(name: str, options: Options, dependencies: CheckDependencies) -> "SignatureCheck":  # noqa: ARG001
    return SignatureCheck(options, dependencies)


class SignatureCheck:
    """Implements ``protocols.Check``."""

    def __init__(self, options: Options, dependencies: CheckDependencies) -> None:
        self._options = options
        self._registry = RegistryClient(dependencies.session, dependencies.clock, options)
        self.timeout = options.timeout + TIMEOUT_MARGIN_SECONDS
        self.once = options.once

    async def run(self, target: CheckTarget) -> CheckResult:
        images = self._options.select(target)
        if not images:
            return undecided(f"expected images to verify, got none of {len(target.images)}")
        async with time_limit(self._options.timeout, "cosign"):
            # cosign verifies the digest, because the tag could change before it runs.
            resolved = await resolve_images(self._registry, images)
            if (failure := resolved.find_failure()) is not None:
                return failure
            async with _home_directory(self._options.docker_config) as home:
                for image in resolved.digests:
                    if problem := await self._verify(image, home):
                        return failed(problem, resolved.digests)
        signed = ", ".join(f"{one.image} ({one.digest[:19]})" for one in resolved.digests)
        return passed(f"signed: {signed}", resolved.digests)

    async def _verify(self, image: ImageDigest, home: str) -> str:
        """The problem with the signature. Empty if it is valid."""
        exit_code, output = await _run_program(self._arguments(image), home)
        if exit_code == 0:
            return ""
        text = output.decode(errors="replace").lower()
        if exit_code in _NOT_SIGNED_CODES or _NOT_SIGNED_OUTPUT.search(text):
            return f"expected {image.image} to be signed {self._signer()}, but cosign finds no such signature"
        cause = next((f" ({cause})" for cause in _CAUSES if cause in text), "")
        raise errors.Unavailable(f"cosign ended with exit code {exit_code}{cause} for {image.image}")

    def _arguments(self, image: ImageDigest) -> list[str]:
        options, reference = self._options, parse_image(image.image)
        arguments = [options.cosign, "verify"]
        if options.key is not None:
            arguments.append(f"--key={options.key}")
        else:
            arguments.append(f"--certificate-oidc-issuer={options.issuer}")
            option = "identity" if options.identity else "identity-regexp"
            arguments.append(f"--certificate-{option}={options.identity or options.identity_regexp}")
        if not options.transparency_log:
            arguments.append("--insecure-ignore-tlog=true")
        if reference.registry in options.insecure:
            arguments.append("--allow-http-registry=true")
        if options.ca_file is not None:
            arguments.append(f"--registry-cacert={options.ca_file}")
        arguments += [f"--annotations={key}={value}" for key, value in sorted(options.annotations.items())]
        return [*arguments, reference.with_digest(image.digest)]

    def _signer(self) -> str:
        options = self._options
        return f"with {options.key}" if options.key else f"by {options.identity or options.identity_regexp}"


@contextlib.asynccontextmanager
async def _home_directory(docker_config: pathlib.Path | None) -> AsyncIterator[str]:
    """A temporary directory for cosign, with the credentials of the registries."""
    directory = await asyncio.to_thread(tempfile.mkdtemp, prefix="pullback-cosign-")
    try:
        if docker_config is not None:
            await asyncio.to_thread(shutil.copyfile, docker_config, pathlib.Path(directory) / "config.json")
        yield directory
    except OSError as error:
        raise errors.Unavailable(f"cosign: {error}") from error
    finally:
        await asyncio.to_thread(shutil.rmtree, directory, ignore_errors=True)


async def _run_program(arguments: list[str], home: str) -> tuple[int, bytes]:
    """The exit code and the end of the output. If the call is cancelled, the program and its children are killed."""
    environment = {name: os.environ[name] for name in _ENVIRONMENT if name in os.environ}
    process = await asyncio.create_subprocess_exec(
        *arguments, cwd=home, env={**environment, "HOME": home, "DOCKER_CONFIG": home},
        stdin=asyncio.subprocess.DEVNULL, stdout=asyncio.subprocess.DEVNULL, stderr=asyncio.subprocess.PIPE,
        start_new_session=True,
    )  # fmt: skip
    try:
        output = await _read_end(process.stderr)
        return await process.wait(), output
    finally:
        if process.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            await process.wait()


async def _read_end(stream: Any) -> bytes:
    output = bytearray()
    while chunk := await stream.read(16 * 1024):
        output += chunk
        del output[:-_MAX_OUTPUT_BYTES]
    return bytes(output)
