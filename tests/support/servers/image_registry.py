"""An OCI registry with token authentication, as in the distribution specification.

The registry also issues its tokens, as GHCR does. With another ``realm``, the tokens come from another server, as for
Docker Hub.
"""

import base64
import contextlib
import hashlib
import json
import secrets
from collections.abc import AsyncIterator
from typing import Any

from aiohttp import web

from tests.support.servers.check_setup import serving

Json = dict[str, Any]

INDEX = "application/vnd.oci.image.index.v1+json"
MANIFEST = "application/vnd.oci.image.manifest.v1+json"
CONFIG = "application/vnd.oci.image.config.v1+json"


def digest_of(raw: bytes) -> str:
    return "sha256:" + hashlib.sha256(raw).hexdigest()


class Registry:
    """``users`` maps names to passwords. Only users can read ``private`` repositories; others need only a token."""

    def __init__(self) -> None:
        self.users = {"robot": "a-registry-password"}
        self.private: set[str] = set()
        self.manifests: dict[tuple[str, str], tuple[str, bytes]] = {}
        self.tags: dict[tuple[str, str], str] = {}
        self.blobs: dict[tuple[str, str], bytes] = {}
        self.requests: list[str] = []
        self.authenticate = "bearer"
        self.sends_digest = True
        self.supports_head = True
        self.fault: web.Response | None = None
        self.realm_fault: web.Response | None = None
        self.realm = ""
        self.blob_url = ""
        self.blob_authorizations: list[str] = []
        self._tokens: dict[str, str] = {}

    def push(self, repository: str, tag: str, *, index: bool = False, **labels: str) -> str:
        """Add an image with these labels, optionally in an index with an attestation. Return the tagged digest."""
        config = json.dumps({"architecture": "amd64", "os": "linux", "config": {"Labels": labels}}).encode()
        self.blobs[repository, digest_of(config)] = config
        manifest = {
            "schemaVersion": 2, "mediaType": MANIFEST, "layers": [],
            "config": {"mediaType": CONFIG, "digest": digest_of(config), "size": len(config)},
        }  # fmt: skip
        digest = self._add_manifest(repository, MANIFEST, manifest)
        if index:
            attestation = self._add_manifest(repository, MANIFEST, {**manifest, "annotations": {"a": "attestation"}})
            unknown_platform = {"os": "unknown", "architecture": "unknown"}
            listed = [
                {"mediaType": MANIFEST, "digest": attestation, "platform": unknown_platform},
                {"mediaType": MANIFEST, "digest": digest, "platform": {"os": "linux", "architecture": "amd64"}},
            ]
            document = {"schemaVersion": 2, "mediaType": INDEX, "manifests": listed}
            digest = self._add_manifest(repository, INDEX, document)
        self.tags[repository, tag] = digest
        return digest

    def _add_manifest(self, repository: str, media_type: str, document: Json) -> str:
        raw = json.dumps(document).encode()
        self.manifests[repository, digest_of(raw)] = (media_type, raw)
        return digest_of(raw)

    async def answer(self, request: web.Request) -> web.StreamResponse:
        if request.path == "/token":
            return await self.give_token(request)
        self.requests.append(f"{request.method} {request.path}")
        if self.fault is not None:
            return web.Response(status=self.fault.status, headers=self.fault.headers, body=self.fault.body)
        repository, _, rest = request.path.removeprefix("/v2/").partition("/manifests/")
        if not rest:
            repository, _, rest = request.path.removeprefix("/v2/").partition("/blobs/")
            return self._blob(request, repository, rest)
        if error := self._check_authorization(request, repository):
            return error
        if request.method == "HEAD" and not self.supports_head:
            return web.Response(status=405)
        found = self.manifests.get((repository, self.tags.get((repository, rest), rest)))
        if found is None or found[0] not in request.headers.get("Accept", ""):
            return _error(404, "MANIFEST_UNKNOWN", "manifest unknown")
        media_type, raw = found
        headers = {"Docker-Content-Digest": digest_of(raw)} if self.sends_digest else {}
        return web.Response(body=raw, content_type=media_type, headers=headers)

    def _blob(self, request: web.Request, repository: str, digest: str) -> web.Response:
        if error := self._check_authorization(request, repository):
            return error
        if (repository, digest) not in self.blobs:
            return _error(404, "BLOB_UNKNOWN", "blob unknown to registry")
        if self.blob_url:
            return web.Response(status=307, headers={"Location": f"{self.blob_url}/{repository}/{digest}"})
        return web.Response(body=self.blobs[repository, digest], content_type="application/octet-stream")

    async def cdn(self, request: web.Request) -> web.Response:
        """Handle requests to the server that stores the blobs."""
        self.blob_authorizations.append(request.headers.get("Authorization", ""))
        repository, _, digest = request.path.removeprefix("/").rpartition("/")
        return web.Response(body=self.blobs[repository, digest])

    def _check_authorization(self, request: web.Request, repository: str) -> web.Response | None:
        authorization = request.headers.get("Authorization", "")
        if self.authenticate == "none":
            return None
        if self.authenticate == "basic":
            ok, challenge = self._user(authorization) is not None, 'Basic realm="registry"'
        else:
            ok = self._tokens.get(authorization.removeprefix("Bearer ")) == f"repository:{repository}:pull"
            scope = f'scope="repository:{repository}:pull"'
            challenge = f'Bearer realm="{self.realm}/token",service="registry.test",{scope}'
        return None if ok else _error(401, "UNAUTHORIZED", "authentication required", challenge)

    async def give_token(self, request: web.Request) -> web.Response:
        if self.realm_fault is not None:
            return self.realm_fault
        authorization = request.headers.get("Authorization", "")
        user, scope = self._user(authorization), request.query["scope"]
        assert request.query["service"] == "registry.test"
        if (authorization and user is None) or (user is None and scope.split(":")[1] in self.private):
            return web.json_response({"details": "incorrect username or password"}, status=401)
        token = secrets.token_urlsafe(16)
        self._tokens[token] = scope
        return web.json_response({"token": token, "access_token": token, "expires_in": 300})

    def _user(self, authorization: str) -> str | None:
        if not authorization.startswith("Basic "):
            return None
        name, _, password = base64.b64decode(authorization.removeprefix("Basic ")).decode().partition(":")
        return name if self.users.get(name) == password else None


def _error(status: int, code: str, message: str, challenge: str = "") -> web.Response:
    headers = {"WWW-Authenticate": challenge} if challenge else {}
    errors = {"errors": [{"code": code, "message": message, "detail": None}]}
    return web.json_response(errors, status=status, headers=headers)


@contextlib.asynccontextmanager
async def running(registry: Registry) -> AsyncIterator[str]:
    """Run the registry. Yield its name in image references: ``127.0.0.1:PORT``."""
    async with serving(registry.answer) as url:
        registry.realm = url
        yield url.removeprefix("http://")
