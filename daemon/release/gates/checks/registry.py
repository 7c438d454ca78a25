"""Parses image names, and reads digests and labels of images from registries (OCI distribution specification)."""

import asyncio
import base64
import binascii
import dataclasses
import fnmatch
import hashlib
import json
import pathlib
import re
from collections.abc import Mapping
from typing import Annotated, Any

import aiohttp
import pydantic
import yarl

from daemon.release.gates.checks import CaFile, CheckOptions, build_ssl
from daemon.util import errors, system
from daemon.util.http import http_responses
from daemon.util.http.http_client import HttpResponse, RestrictedHttpClient
from daemon.util.parsing import json_reader, lenient

# -- image names, as Docker and containerd parse them

DOCKER_HUB = "docker.io"
DOCKER_HUB_HOSTS = frozenset({"docker.io", "index.docker.io", "registry-1.docker.io"})

_DOCKER_HUB_API = "registry-1.docker.io"
_HOST = re.compile(r"(?:[A-Za-z0-9](?:[A-Za-z0-9.-]*[A-Za-z0-9])?|\[[0-9A-Fa-f:]+\])(?::\d{1,5})?")
_REPOSITORY = re.compile(r"[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*(?:/[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*)*")
_TAG = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}")
_DIGEST = re.compile(r"sha256:[0-9a-f]{64}")
_MAX_IMAGE_LENGTH = 512


@dataclasses.dataclass(frozen=True, slots=True)
class ImageReference:
    """The parts of an image name. If there are a tag and a digest, the digest applies, as for a kubelet."""

    registry: str
    repository: str
    tag: str
    digest: str

    @property
    def host(self) -> str:
        """The host of the registry's API."""
        return _DOCKER_HUB_API if self.registry == DOCKER_HUB else self.registry

    @property
    def version(self) -> str:
        """The digest, or else the tag."""
        return self.digest or self.tag

    def with_digest(self, digest: str) -> str:
        """The name of the image with this digest: ``registry/repository@sha256:…``."""
        return f"{self.registry}/{self.repository}@{digest}"


def is_digest(text: str) -> bool:
    """Whether the text is a SHA-256 digest, which all registries support."""
    return _DIGEST.fullmatch(text) is not None


def parse_image(image: str) -> ImageReference:
    """Parses names such as ``nginx``, ``ghcr.io/a/b:1`` and ``localhost:5000/a@sha256:…``. Raises ValueError."""
    problem = f"expected an image such as registry.example/team/app:1.2 or …@sha256:…, got {image[:100]!r}"
    if len(image) > _MAX_IMAGE_LENGTH:
        raise ValueError(problem)

    name, _, digest = image.partition("@")
    first, slash, rest = name.partition("/")
    # The first part is a host only if it has a dot or a port, or is localhost.
    if slash and ("." in first or ":" in first or first == "localhost"):
        registry = first
        path = rest
    else:
        registry = DOCKER_HUB
        path = name
    repository, colon, tag = path.partition(":")

    registry = DOCKER_HUB if registry in DOCKER_HUB_HOSTS else registry
    if registry == DOCKER_HUB and "/" not in repository:
        repository = f"library/{repository}"
    if not colon and not digest:
        tag = "latest"

    is_valid = _HOST.fullmatch(registry) and _REPOSITORY.fullmatch(repository)
    if not is_valid or (colon and not _TAG.fullmatch(tag)) or ("@" in image and not is_digest(digest)):
        raise ValueError(problem)
    return ImageReference(registry, repository, tag, digest)


# -- the client

_INDEXES = ("application/vnd.oci.image.index.v1+json", "application/vnd.docker.distribution.manifest.list.v2+json")
_MANIFESTS = ("application/vnd.oci.image.manifest.v1+json", "application/vnd.docker.distribution.manifest.v2+json")
# If one of these is missing, some registries convert the manifest or answer 404.
_ACCEPT = ", ".join((*_INDEXES, *_MANIFESTS))

_MAX_MANIFEST_BYTES = 4 * 1024 * 1024
"""The largest manifest that is read. The specification requires that registries accept manifests of this size."""
_MAX_BLOB_BYTES = 1024 * 1024
_MAX_TOKEN_BYTES = 64 * 1024
_MAX_REFERRERS = 20
_SIGSTORE_BUNDLE = "application/vnd.dev.sigstore.bundle"

# The registry writes this header. Without \b, the time for a long word would grow with the square of its length.
_CHALLENGE_PARAMETER = re.compile(r'\b(\w+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,"]+))')

type Login = tuple[str, str]
"""User name and password."""


class ImageNotFoundError(Exception):
    """The registry has no such image."""


class AccessDeniedError(Exception):
    """The registry, or its token service, denies access to the image."""


# -- credentials


def read_docker_config(path: pathlib.Path) -> dict[str, Login]:
    """Logins by registry, or by registry and path. Raises OSError, or ValueError without secrets in its message."""
    document = json.loads(path.read_bytes())
    auths = lenient.at(document, "auths")
    if not isinstance(auths, dict):
        raise ValueError("it has no auths")  # noqa: TRY004 - about the content of the file
    logins: dict[str, Login] = {}
    for key, entry in auths.items():
        login = _read_login(entry, key)
        if login is not None:
            logins[_normalize_registry(key)] = login
    return logins


def _read_login(entry: Any, key: str) -> Login | None:
    if not isinstance(entry, dict):
        raise ValueError(f"{key}: expected an object")  # noqa: TRY004 - about the content of the file
    if isinstance(entry.get("username"), str) and isinstance(entry.get("password"), str):
        if ":" in entry["username"]:
            raise ValueError(f"{key}: a username cannot have a colon")
        return entry["username"], entry["password"]
    if not isinstance(entry.get("auth"), str) or not entry["auth"]:
        return None
    try:
        name, colon, password = base64.b64decode(entry["auth"], validate=True).decode().partition(":")
    except binascii.Error, UnicodeDecodeError:
        raise ValueError(f"{key}: auth is not base64 of name:password") from None
    if not colon:
        raise ValueError(f"{key}: auth is not base64 of name:password")
    return name, password


def _normalize_registry(key: str) -> str:
    """Removes the scheme and the API version: ``https://index.docker.io/v1/`` is Docker Hub."""
    name = re.sub(r"^https?://", "", key)
    name = re.sub(r"/v[12]/?$", "", name).rstrip("/")
    host, slash, path = name.partition("/")
    return (DOCKER_HUB if host in DOCKER_HUB_HOSTS else host) + slash + path


def find_login(logins: Mapping[str, Login], reference: ImageReference) -> Login | None:
    """The login with the longest matching path, as a kubelet chooses it."""
    matching = [key for key in logins if _is_login_for(key, reference)]
    return logins[max(matching, key=lambda key: ("*" not in key, len(key)))] if matching else None


def _is_login_for(key: str, reference: ImageReference) -> bool:
    """Whether the login with this key applies to the image.

    In a host such as ``*.dkr.ecr.*.amazonaws.com``, a wildcard stays within one part. The ports must be equal.
    """
    host, _, path = key.partition("/")
    if path and not f"{reference.repository}/".startswith(f"{path}/"):
        return False
    (pattern, _, wanted_port) = host.lower().partition(":")
    (name, _, port) = reference.registry.lower().partition(":")
    patterns = pattern.split(".")
    parts = name.split(".")
    return (
        port == wanted_port
        and len(parts) == len(patterns)
        and all(map(fnmatch.fnmatchcase, parts, patterns, strict=True))
    )


# -- options


def _check_docker_config(path: pathlib.Path) -> pathlib.Path:
    try:
        read_docker_config(path)
    except (OSError, ValueError) as error:
        # The messages of json do not quote the file.
        raise ValueError(f"{path}: expected a docker config.json with auths: {error}") from error
    return path


DockerConfig = Annotated[pathlib.Path, pydantic.AfterValidator(_check_docker_config)]
"""A Docker ``config.json``, for example from a Secret of type kubernetes.io/dockerconfigjson. Each run reads it."""

_Host = Annotated[str, pydantic.Field(pattern=r"^(?:[A-Za-z0-9.-]+|\[[0-9A-Fa-f:]+\])(?::\d{1,5})?$")]


class RegistryOptions(CheckOptions):
    """Access to registries, for all kinds that need one."""

    docker_config: DockerConfig | None = None
    """A Docker ``config.json`` with credentials by registry, or by registry and path."""
    insecure: tuple[_Host, ...] = ()
    """Registries that are called over http, such as ``registry.local:5000``."""
    internal: tuple[_Host, ...] = ()
    """Registries that may have a private address, with their token services and blob stores. All others, except those
    in ``insecure``, must have a public address, because people choose the registries in pod templates."""
    ca_file: CaFile | None = None
    """Certificates to trust instead of the system's, in PEM format."""


# -- client


class RepositoryAccess:
    """Requests to one repository, with the credentials that its registry asks for.

    A registry answers 401 with the scheme that it accepts: Basic, or a Bearer token of a token service. Docker Hub and
    others require such a token for public images too.
    """

    def __init__(
        self,
        session: aiohttp.ClientSession,
        clock: system.Clock,
        options: RegistryOptions,
        reference: ImageReference,
    ) -> None:
        self._clock = clock
        self._options = options
        self._reference = reference
        self._client = RestrictedHttpClient(session, insecure=options.insecure, internal=options.internal)
        self.headers: dict[str, str] = {}
        scheme = "http" if reference.registry in options.insecure else "https"
        self._api = yarl.URL(f"{scheme}://{reference.host}/v2/{reference.repository}")

    @property
    def has_credentials(self) -> bool:
        return bool(self.headers)

    async def request(self, method: str, path: str, max_bytes: int) -> HttpResponse:
        """Sends a request, and repeats it with credentials if the registry asks for them. Raises AccessDeniedError if
        those credentials do not exist."""
        url = self._api.joinpath(*path.split("/"))
        what = f"registry {self._reference.registry}"
        answer = await self._send(
            method, url, what=what, headers={"Accept": _ACCEPT, **self.headers}, max_bytes=max_bytes
        )
        # The credentials are for the registry, not for a host to which it redirects.
        if answer.status != 401 or answer.url.origin() != url.origin():
            return answer
        await self.authenticate(answer.headers.get("WWW-Authenticate", ""))
        return await self._send(
            method, url, what=what, headers={"Accept": _ACCEPT, **self.headers}, max_bytes=max_bytes
        )

    async def _send(
        self, method: str, url: yarl.URL, what: str, headers: Mapping[str, str], max_bytes: int
    ) -> HttpResponse:
        try:
            trusted = build_ssl(self._options.ca_file)
        except OSError as error:
            raise errors.Unavailable(f"{self._options.ca_file}: {error}") from error
        return await self._client.send(method, url, service=what, headers=headers, max_bytes=max_bytes, tls=trusted)

    async def authenticate(self, challenge: str) -> None:
        """Adds the credentials that the ``WWW-Authenticate`` header asks for. Raises AccessDeniedError."""
        login = await self._find_login()
        scheme, _, rest = challenge.partition(" ")
        if scheme.lower() == "basic" and login is not None:
            self.headers["Authorization"] = aiohttp.encode_basic_auth(*login)
        elif scheme.lower() == "bearer":
            parameters = {key.lower(): quoted or bare for key, quoted, bare in _CHALLENGE_PARAMETER.findall(rest)}
            token = await self._request_token(parameters, login)
            self.headers["Authorization"] = f"Bearer {token}"
        else:
            raise AccessDeniedError(f"{self._reference.registry} requires credentials, and none are configured for it")

    async def _find_login(self) -> Login | None:
        path = self._options.docker_config
        if path is None:
            return None
        try:
            logins = await asyncio.to_thread(read_docker_config, path)
        except (OSError, ValueError) as error:
            raise errors.Unavailable(f"{path}: {error}") from error
        return find_login(logins, self._reference)

    async def _request_token(self, parameters: Mapping[str, str], login: Login | None) -> str:
        what = f"token service of {self._reference.registry}"
        query = {"scope": parameters.get("scope") or f"repository:{self._reference.repository}:pull"}
        query |= {"service": parameters["service"]} if parameters.get("service") else {}
        headers = {"Authorization": aiohttp.encode_basic_auth(*login)} if login is not None else {}
        try:
            url = yarl.URL(parameters.get("realm", "")).update_query(query)
        except ValueError as error:
            raise errors.Rejected(f"{what}: the realm is not a URL") from error

        answer = await self._send(method="GET", url=url, what=what, headers=headers, max_bytes=_MAX_TOKEN_BYTES)
        if answer.status in {401, 403}:
            why = "the credentials were not accepted" if login else "it requires credentials, and none are configured"
            raise AccessDeniedError(f"{what}: HTTP {answer.status}: {why}")
        if answer.status != 200:
            raise http_responses.error_for_status(
                f"{what}: HTTP {answer.status}", answer.status, answer.headers, self._clock
            )

        document = answer.json(what)
        token = lenient.at(document, "token") or lenient.at(document, "access_token")
        if not isinstance(token, str) or not token.isascii() or not token.isprintable():
            raise errors.Unavailable(f"{what}: expected a token, got none")
        return token


@dataclasses.dataclass(frozen=True, slots=True)
class _Manifest:
    """A manifest or an index, with its digest."""

    digest: str
    document: Mapping[str, Any]


class RegistryClient:
    """Reads images of any registry. Nothing is cached, because tags can change."""

    def __init__(self, session: aiohttp.ClientSession, clock: system.Clock, options: RegistryOptions) -> None:
        self._session = session
        self._clock = clock
        self._options = options

    async def read_digest(self, reference: ImageReference) -> str:
        """The digest of the image. Raises ImageNotFoundError, AccessDeniedError, or an ExternalError if the registry
        gives no usable answer."""
        access = self._access(reference)
        # Docker Hub does not count HEAD as a pull.
        answer = await access.request("HEAD", f"manifests/{reference.version}", _MAX_MANIFEST_BYTES)
        digest = answer.headers.get("Docker-Content-Digest", "")
        if answer.status == 200 and is_digest(digest):
            if reference.digest and reference.digest != digest:
                raise errors.Rejected(f"registry {reference.registry}: asked for {reference.digest}, got {digest}")
            return digest
        if answer.status not in {200, 405}:
            raise self._problem(reference, answer, access)
        return (await self._read_manifest(access, reference, reference.version)).digest

    async def read_labels(self, reference: ImageReference) -> Mapping[str, str]:
        """The labels of the image. If it has several platforms, those of the first one. Raises like ``read_digest``."""
        access = self._access(reference)
        manifest = await self._read_manifest(access, reference, reference.version)
        entries = manifest.document.get("manifests")
        if isinstance(entries, list):
            manifest = await self._read_manifest(access, reference, _first_platform(reference, entries))
        digest = str(_object(manifest.document, "config").get("digest") or "")
        if not is_digest(digest):
            raise errors.Rejected(f"{reference.with_digest(manifest.digest)}: it has no configuration with labels")
        answer = await access.request("GET", f"blobs/{digest}", _MAX_BLOB_BYTES)
        if answer.status != 200:
            raise self._problem(reference, answer, access)
        document = await _parse_verified(reference, answer, digest)
        labels = _object(_object(document, "config"), "Labels")
        return {str(key): str(value) for key, value in labels.items()}

    async def has_sigstore_bundle(self, reference: ImageReference, digest: str) -> bool:
        """Whether a signature in the format of cosign 3 refers to this digest. Raises an ExternalError."""
        access = self._access(reference)
        # A registry without the referrers API has the same list under a tag.
        referrers = await self._read_optional(access, reference, f"referrers/{digest}")
        referrers = referrers or await self._read_optional(access, reference, f"manifests/{digest.replace(':', '-')}")
        for entry in map(lenient.mapping, lenient.sequence(referrers.get("manifests"))[:_MAX_REFERRERS]):
            if is_digest(str(entry.get("digest"))):
                # The list does not always have the type of the manifest.
                manifest = await self._read_optional(access, reference, f"manifests/{entry['digest']}")
                if str(manifest.get("artifactType")).startswith(_SIGSTORE_BUNDLE):
                    return True
        return False

    async def _read_optional(self, access: RepositoryAccess, reference: ImageReference, path: str) -> Mapping[str, Any]:
        """The JSON object at this path of the repository. Empty if the registry does not have the path."""
        try:
            answer = await access.request("GET", path, _MAX_MANIFEST_BYTES)
        except AccessDeniedError as error:
            raise errors.Unavailable(str(error)) from error
        if answer.status in {400, 404, 405, 406}:
            return {}
        if answer.status != 200:
            raise errors.Unavailable(str(self._problem(reference, answer, access)))
        return lenient.mapping(answer.json(f"registry {reference.registry}"))

    def _access(self, reference: ImageReference) -> RepositoryAccess:
        return RepositoryAccess(self._session, self._clock, self._options, reference)

    async def _read_manifest(self, access: RepositoryAccess, reference: ImageReference, version: str) -> _Manifest:
        answer = await access.request("GET", f"manifests/{version}", _MAX_MANIFEST_BYTES)
        if answer.status != 200:
            raise self._problem(reference, answer, access)
        digest = await _compute_digest(answer.body)
        document = await _parse_verified(reference, answer, version if is_digest(version) else digest)
        return _Manifest(digest, document)

    def _problem(self, reference: ImageReference, answer: HttpResponse, access: RepositoryAccess) -> Exception:
        if answer.status == 404:
            return ImageNotFoundError(f"{reference.registry} has no {reference.repository} {reference.version}")
        if answer.status in {401, 403}:
            why = "the credentials do not allow it" if access.has_credentials else "it requires credentials"
            return AccessDeniedError(
                f"{reference.registry} answered HTTP {answer.status} for {reference.repository}: {why}"
            )
        problem = f"registry {reference.registry}: HTTP {answer.status}"
        return http_responses.error_for_status(problem, answer.status, answer.headers, self._clock)


async def _parse_verified(reference: ImageReference, answer: HttpResponse, digest: str) -> Mapping[str, Any]:
    """The JSON object in the answer. Raises Rejected if the answer does not have this digest."""
    what = f"registry {reference.registry}"
    if not answer.is_complete:
        raise errors.Rejected(f"{what}: the answer for {digest} is larger than {len(answer.body)} bytes")
    found = await _compute_digest(answer.body)
    if found != digest:
        raise errors.Rejected(f"{what}: asked for {digest}, got {found}")
    try:
        document = json_reader.loads(answer.body)
    except (ValueError, RecursionError) as error:
        raise errors.Unavailable(f"{what}: {digest} is not JSON") from error
    if not isinstance(document, dict):
        raise errors.Unavailable(f"{what}: {digest} is not a JSON object")
    return document


async def _compute_digest(content: bytes) -> str:
    return "sha256:" + await asyncio.to_thread(lambda: hashlib.sha256(content).hexdigest())


def _object(document: Mapping[str, Any], field: str) -> Mapping[str, Any]:
    return lenient.mapping(document.get(field))


def _first_platform(reference: ImageReference, entries: list[Any]) -> str:
    for entry in map(lenient.mapping, entries):
        # Attestations are entries of an index too, with an unknown platform.
        if lenient.at(entry, "platform", "os") != "unknown" and is_digest(str(entry.get("digest"))):
            return str(entry["digest"])
    raise errors.Rejected(f"registry {reference.registry}: the index of {reference.repository} names no image")
