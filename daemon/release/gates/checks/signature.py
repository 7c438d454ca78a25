"""Passes if cosign verifies the images of the revision.

Only a signature counts. ``cosign verify`` of version 3 also accepts any attestation of the same signer, such as that of
a failed scan, so the check reads what cosign has verified.

The image of Pullback contains cosign. If you run Pullback without it, use a check of kind ``job``.
"""

import asyncio
import contextlib
import dataclasses
import json
import os
import pathlib
import re
import shutil
import signal
import tempfile
from collections.abc import AsyncIterator, Sequence
from typing import Annotated, Any, Self

import pydantic

from daemon.model.gate import CheckResult, CheckTarget, ImageDigest
from daemon.release.gates.checks import (
    TIMEOUT_MARGIN_SECONDS,
    CheckDependencies,
    LimitedSeconds,
    failed,
    passed,
    time_limit,
    undecided,
)
from daemon.release.gates.checks.registry import RegistryClient, find_login, parse_image, read_docker_config
from daemon.release.gates.checks.revision_images import ImageOptions, resolve_images
from daemon.settings.fields import Regex, require_exactly_one
from daemon.util import errors
from daemon.util.parsing import json_reader
from daemon.util.parsing.lenient import at, sequence, text

KIND = "signature"

_MAX_OUTPUT_BYTES = 64 * 1024
_MAX_LIST_BYTES = 1024 * 1024
"""The most bytes that are kept of cosign's list of verified signatures. Each keyless signature takes some KiB."""
# See "Exit codes" in the documentation of cosign: no signature, no such tag, no matching signature, and since v2 a
# signature without a certificate. All other codes (network, invalid key, invalid option) say nothing about the image.
_NOT_SIGNED_CODES = frozenset({10, 11, 12, 13})
_NO_BUNDLE_MATCHES = "no matching attestations"
"""The error that cosign 3 reports, with the exit code 1, if no signature in its own format is valid."""
_SIGNATURE_TYPES = frozenset({"cosign container image signature", "https://sigstore.dev/cosign/sign/v1"})
"""The types of a signature in the formats of cosign 2 and 3. An attestation has the type of its predicate."""
_NOT_SIGNED_OUTPUT = re.compile(
    rf"no matching signatures|no signatures found|none of the expected identities matched|{_NO_BUNDLE_MATCHES}"
)
# cosign also reports "no matching signatures" if it could not download a signature, or could not ask Rekor.
_INTERRUPTED = re.compile(
    r"i/o timeout|connection refused|connection reset|no such host|deadline exceeded|unexpected eof|dial tcp"
    r"|tls handshake|giving up after|unexpected status code \d{3}|toomanyrequests|(?:unauthorized|denied)(?=: )"
)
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
    return path.absolute()  # cosign runs in another directory


def _check_trusted_root(path: pathlib.Path) -> pathlib.Path:
    try:
        json.loads(path.read_text("utf-8"))
    except (OSError, ValueError) as error:
        raise ValueError(f"{path}: expected a readable file with a Sigstore trusted root in JSON: {error}") from error
    return path.absolute()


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
    trusted_root: Annotated[pathlib.Path, pydantic.AfterValidator(_check_trusted_root)] | None = None
    """A Sigstore ``trusted_root.json``, for a cluster without internet access or a private Sigstore. By default, cosign
    downloads the public one."""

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


def build(name: str, options: Options, dependencies: CheckDependencies) -> SignatureCheck:  # noqa: ARG001
    return SignatureCheck(options, dependencies)


class SignatureCheck:
    """The ``Check`` that runs ``cosign verify`` for each image of the revision."""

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
            async with _home_directory(self._options.docker_config, images) as home:
                for image in resolved.digests:
                    if problem := await self._verify(image, home):
                        return dataclasses.replace(failed(problem, resolved.digests), is_definite=True)
        signed = ", ".join(f"{one.image} ({one.digest[:19]})" for one in resolved.digests)
        return passed(f"signed: {signed}", resolved.digests)

    async def _verify(self, image: ImageDigest, home: str) -> str:
        """The problem with the signature. Empty if it is valid."""
        *command, name = self._arguments(image)
        output = await _find_mismatch([*command, name], image, home)
        if output is None:
            return ""
        if _NO_BUNDLE_MATCHES in output:
            # If the image has any bundle, for example of its provenance, cosign 3 ignores signatures of cosign 2.
            if await _find_mismatch([*command, "--new-bundle-format=false", name], image, home) is None:
                return ""
        elif await self._registry.has_sigstore_bundle(parse_image(image.image), image.digest):
            raise errors.Unavailable(
                f"cosign has not read the Sigstore bundle of {image.image}: this needs cosign 3, and access to the "
                "blobs of the registry"
            )
        return f"expected {image.image} to be signed {self._signer()}, but cosign finds no such signature"

    def _arguments(self, image: ImageDigest) -> list[str]:
        options = self._options
        reference = parse_image(image.image)
        arguments = [options.cosign, "verify"]

        if options.key is not None:
            arguments.append(f"--key={options.key}")
        else:
            arguments.append(f"--certificate-oidc-issuer={options.issuer}")
            if options.identity:
                arguments.append(f"--certificate-identity={options.identity}")
            else:
                arguments.append(f"--certificate-identity-regexp={options.identity_regexp}")

        if options.trusted_root is not None:
            arguments.append(f"--trusted-root={options.trusted_root}")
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


async def _find_mismatch(arguments: list[str], image: ImageDigest, home: str) -> str | None:
    """The error of cosign if no signature matches, None if one does. Raises Unavailable if cosign cannot tell."""
    exit_code, verified, output = await _run_program(arguments, home)
    if exit_code == 0:
        return None if _has_signature(verified) else _NO_BUNDLE_MATCHES
    printed = output.decode(errors="replace").lower()
    error = "\n".join(line for line in printed.splitlines() if not line.startswith("warning"))
    interruption = _INTERRUPTED.search(error)
    if interruption is None and (exit_code in _NOT_SIGNED_CODES or _NOT_SIGNED_OUTPUT.search(error)):
        return error
    cause = next((cause for cause in _CAUSES if cause in printed), interruption[0] if interruption else "")
    hint = "; without internet access, set trusted_root" if "trusted root" in error or "tuf" in error else ""
    raise errors.Unavailable(
        f"cosign ended with exit code {exit_code}{cause and f' ({cause})'} for {image.image}{hint}"
    )


def _has_signature(verified: bytes) -> bool:
    """Whether ``verified``, the list that cosign prints, has a signature and not only attestations. Raises
    ValueError."""
    return any(text(at(one, "critical", "type")) in _SIGNATURE_TYPES for one in sequence(json_reader.loads(verified)))


def _copy_docker_config(source: pathlib.Path, target: pathlib.Path, images: Sequence[str]) -> None:
    """Copies the Docker configuration for cosign. It knows no wildcards and no prefixes of paths, so such logins get an
    entry for each repository."""
    document = json.loads(source.read_bytes())
    logins = read_docker_config(source)
    for reference in map(parse_image, images):
        login = find_login(logins, reference)
        if login is not None and login != logins.get(reference.registry):
            document["auths"][f"{reference.registry}/{reference.repository}"] = {
                "username": login[0],
                "password": login[1],
            }
    target.write_text(json.dumps(document), "utf-8")


@contextlib.asynccontextmanager
async def _home_directory(docker_config: pathlib.Path | None, images: Sequence[str]) -> AsyncIterator[str]:
    """A temporary directory for cosign, with the credentials of the registries."""
    directory = await asyncio.to_thread(tempfile.mkdtemp, prefix="pullback-cosign-")
    try:
        if docker_config is not None:
            await asyncio.to_thread(_copy_docker_config, docker_config, pathlib.Path(directory) / "config.json", images)
        yield directory
    except (OSError, ValueError) as error:
        raise errors.Unavailable(f"cosign: {error}") from error
    finally:
        await asyncio.to_thread(shutil.rmtree, directory, ignore_errors=True)


async def _run_program(arguments: list[str], home: str) -> tuple[int, bytes, bytes]:
    """Runs a program, and returns its exit code and the ends of its output and its errors. A cancellation kills the
    program and its children."""
    environment = {name: os.environ[name] for name in _ENVIRONMENT if name in os.environ}
    process = await asyncio.create_subprocess_exec(
        *arguments,
        cwd=home,
        env={**environment, "HOME": home, "DOCKER_CONFIG": home},
        stdin=asyncio.subprocess.DEVNULL,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.PIPE,
        start_new_session=True,
    )

    try:
        verified, output = await asyncio.gather(
            _read_end(process.stdout, _MAX_LIST_BYTES), _read_end(process.stderr, _MAX_OUTPUT_BYTES)
        )
        return await process.wait(), verified, output
    finally:
        if process.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            await process.wait()


async def _read_end(stream: Any, max_bytes: int) -> bytes:
    output = bytearray()
    while chunk := await stream.read(16 * 1024):
        output += chunk
        del output[:-max_bytes]
    return bytes(output)
