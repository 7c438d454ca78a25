"""Reads Helm releases, and writes new revisions with other values into Helm's storage, without running Helm.

``helm upgrade`` would render the chart again, run its hooks and apply all other changes. Pullback creates one Secret
and updates another, as Helm 3 and 4 do:

* The new revision has the status ``deployed`` immediately, because there is nothing to apply. A crash between the two
  writes leaves two deployed revisions, and Helm uses the newer one. A ``pending`` revision would block the release.
* The name of the Secret is the lock, as in Helm: if two writers create one revision, the second gets AlreadyExists.
* The manifest of the new revision has the canary at zero, too. ``helm rollback`` and ``helm upgrade --atomic`` apply
  the stored manifest of a revision, and not its values.
"""

import asyncio
import base64
import binascii
import contextlib
import datetime
import functools
import gzip
import json
import re
import zlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from http import HTTPStatus
from typing import Any

import yaml

from daemon.kubernetes.client import KubernetesClient
from daemon.model.gitops import DeployedRelease, HelmRelease, HelmRevision, NextHelmRevision
from daemon.model.resources import Resource
from daemon.model.route import CanaryBackends, PatchOperation
from daemon.traffic.ownership import Actor
from daemon.traffic.routing import routes
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util import errors
from daemon.util.parsing import formats, json_reader, lenient, strict_yaml

SECRETS = Resource("", "v1", "secrets", "Secret")
SECRET_TYPE = "helm.sh/release.v1"  # noqa: S105 - a type, not a secret
LABEL_SELECTOR = "owner=helm,name={},status!=superseded"
"""Selects the revisions of a release that Helm can use."""
SYSTEM_LABELS = frozenset({"name", "owner", "status", "version", "createdAt", "modifiedAt"})
"""Labels that Helm sets. Users set all others (``helm upgrade --labels``), and each new revision keeps them."""

_ACTOR = Actor(setting="follow_ups.helm")
_OPERATION_FIELDS = frozenset({"deleted", "rollback_revision", "resources"})
"""Fields of ``info`` that describe the operation of one revision and do not apply to the next."""
_MAX_HISTORY = 10
"""How many revisions are searched for an earlier version. Helm keeps this many by default."""
_MAX_RELEASE_BYTES = 16 * 1024 * 1024
"""The most bytes of JSON in a release after decompression. A Secret has at most 1 MiB."""
_MAX_RELEASE_VALUES = 1_000_000
"""The most JSON values in a release. Charts can have large value files."""

type ZeroPlanner = Callable[[Mapping[str, Any]], Sequence[PatchOperation]]
"""Returns the operations that set a route object to zero. Empty if it is at zero, or has no path to the canary."""


class HelmClient:
    """Reads and writes Helm releases in their Secrets. Implements ``task.HelmReleases``."""

    def __init__(self, client: KubernetesClient, cluster_domain: str) -> None:
        self._client = client
        self._cluster_domain = cluster_domain

    async def read(self, namespace: str, name: str) -> HelmRelease:
        with _explain_missing_role(namespace):
            secrets, _ = await self._client.list(SECRETS, namespace, labels=LABEL_SELECTOR.format(name))
        secrets = sorted((secret for secret in secrets if read_number(secret)), key=read_number)
        revisions = tuple(HelmRevision(read_number(secret), read_status(secret)) for secret in secrets)
        deployed = [secret for secret in secrets if read_status(secret) == "deployed"]
        # The release can have megabytes. A thread decodes it, so that it does not delay writes of routes.
        release = await asyncio.to_thread(_read_deployed, deployed[-1]) if deployed else None
        return HelmRelease(namespace, name, revisions, release)

    async def find_revision_without(self, release: HelmRelease, images: Sequence[str]) -> int | None:
        """The latest earlier revision that was deployed without one of these images. None if it is unknown."""
        newest = release.deployed.number if release.deployed else 0
        patterns = [re.compile(re.escape(image) + r"(?![\w.@-])") for image in images]
        with contextlib.suppress(errors.ExternalError):
            for number in range(newest, max(0, newest - _MAX_HISTORY), -1):
                secret = await self._client.get(SECRETS, release.namespace, secret_name(release.name, number))
                manifest = str((await asyncio.to_thread(decode, secret)).get("manifest"))
                found = [pattern for pattern in patterns if pattern.search(manifest)]
                if number == newest:
                    patterns = found  # an admission webhook can have changed or added the other images
                elif found != patterns and read_status(secret) == "superseded":
                    return number
        return None

    async def create_revision(
        self, release: HelmRelease, revision: NextHelmRevision, backends: CanaryBackends | None, at: datetime.datetime
    ) -> tuple[str, ...]:
        secret, changed_routes = await asyncio.to_thread(
            self._build_secret, release, revision=revision, backends=backends, at=at
        )
        with _explain_missing_role(release.namespace):
            await self._client.create(_ACTOR, SECRETS, release.namespace, secret)
        return changed_routes

    async def mark_superseded(self, release: HelmRelease, number: int, at: datetime.datetime) -> None:
        name = secret_name(release.name, number)
        with _explain_missing_role(release.namespace):
            secret = await self._client.get(SECRETS, release.namespace, name)
            if read_status(secret) != "deployed":
                return
            patch = await asyncio.to_thread(_build_superseded_patch, secret, at)
            await self._client.merge(actor=_ACTOR, resource=SECRETS, namespace=release.namespace, name=name, body=patch)

    def _build_secret(
        self, release: HelmRelease, revision: NextHelmRevision, backends: CanaryBackends | None, at: datetime.datetime
    ) -> tuple[dict[str, Any], tuple[str, ...]]:
        """The Secret of the new revision, and the routes in its manifest that were set to zero."""
        base = revision.base
        manifest = str(base.body.get("manifest") or "")
        changed_routes: tuple[str, ...] = ()
        if backends is not None:
            manifest, changed_routes = set_manifest_to_zero(manifest, self._zero_planners(release.namespace, backends))

        info = {
            **lenient.mapping(base.body.get("info")),
            "last_deployed": formats.format_time(at),
            "status": "deployed",
            "description": revision.description,
        }
        for field in _OPERATION_FIELDS:
            info.pop(field, None)
        body = {
            **base.body,
            "name": release.name,
            "version": revision.number,
            "info": info,
            "config": revision.values,
            "manifest": manifest,
        }

        secret = {
            "apiVersion": SECRETS.api_version,
            "kind": SECRETS.kind,
            "metadata": {
                "namespace": release.namespace,
                "name": secret_name(release.name, revision.number),
                "labels": build_labels(body, base.labels, "createdAt", at),
            },
            "type": SECRET_TYPE,
            "data": {"release": encode(body)},
        }
        return secret, changed_routes

    def _zero_planners(self, namespace: str, backends: CanaryBackends) -> dict[str, ZeroPlanner]:
        def plan_zero(kind: str, document: Mapping[str, Any]) -> Sequence[PatchOperation]:
            metadata = document.get("metadata")
            if not isinstance(metadata, dict):
                return ()
            # Without a namespace Helm uses that of the release.
            document = {**document, "metadata": {"namespace": namespace, **metadata}}
            patch = routes.inspect(routes.parse(kind, document, self._cluster_domain), backends).zero
            return patch.operations if patch is not None else ()

        return {kind: functools.partial(plan_zero, kind) for kind in ROUTE_KINDS}


@contextlib.contextmanager
def _explain_missing_role(namespace: str) -> Iterator[None]:
    try:
        yield
    except errors.Rejected as error:
        if error.status != HTTPStatus.FORBIDDEN:
            raise
        raise errors.Rejected(
            f"no permission to read and write Secrets in namespace {namespace}: the chart creates the Role if "
            f"helm.namespaces contains it ({error})"
        ) from error


def _read_deployed(secret: Mapping[str, Any]) -> DeployedRelease:
    return DeployedRelease(
        number=read_number(secret),
        status=read_status(secret),
        body=decode(secret),
        labels=dict(_read_labels(secret)),
    )


def _build_superseded_patch(secret: Mapping[str, Any], at: datetime.datetime) -> dict[str, Any]:
    """The merge patch that marks a revision as superseded. Unlike Helm's update, it fails if another client has changed
    the Secret."""
    body = decode(secret)
    body["info"] = {**lenient.mapping(body.get("info")), "status": "superseded"}
    return {
        "metadata": {
            "resourceVersion": secret["metadata"]["resourceVersion"],
            "labels": {"status": "superseded", "modifiedAt": str(int(at.timestamp()))},
        },
        "data": {"release": encode(body)},
    }


# Secrets of Helm 3 and 4. `data.release` is base64 (Kubernetes) of base64 (Helm) of gzip of JSON. Helm finds a revision
# by the name and the labels of its Secret. Number and status are in the labels and in the JSON, and Helm reads both.


def secret_name(release: str, number: int) -> str:
    return f"sh.helm.release.v1.{release}.v{number}"


def read_number(secret: Mapping[str, Any]) -> int:
    """The number of the revision. 0 if Helm has not written the Secret."""
    version = str(_read_labels(secret).get("version", ""))
    return int(version) if formats.is_digits(version) and len(version) < 10 else 0


def read_status(secret: Mapping[str, Any]) -> str:
    """Helm's status of the revision."""
    return str(_read_labels(secret).get("status", ""))


def _read_labels(secret: Mapping[str, Any]) -> Mapping[str, Any]:
    return lenient.mapping(lenient.at(secret, "metadata", "labels"))


def build_labels(
    body: Mapping[str, Any], previous: Mapping[str, str], time_label: str, at: datetime.datetime
) -> dict[str, str]:
    """The labels of the Secret: those of users in ``previous``, and Helm's own.

    ``time_label`` is ``createdAt`` or ``modifiedAt``.
    """
    user_labels = {key: value for key, value in previous.items() if key not in SYSTEM_LABELS}
    return user_labels | {
        time_label: str(int(at.timestamp())),
        "name": str(body["name"]),
        "owner": "helm",
        "status": str(body["info"]["status"]),
        "version": str(body["version"]),
    }


def encode(body: Mapping[str, Any]) -> str:
    """The value of ``data.release``."""
    compressed = gzip.compress(json.dumps(body, separators=(",", ":")).encode(), mtime=0)
    return base64.b64encode(base64.b64encode(compressed)).decode()


def decode(secret: Mapping[str, Any]) -> dict[str, Any]:
    """The release as JSON. Raises Rejected for an invalid Secret, because a retry cannot succeed."""
    name = lenient.text(lenient.at(secret, "metadata", "name"))
    try:
        raw = base64.b64decode(base64.b64decode(lenient.mapping(secret.get("data"))["release"]), validate=True)
        body = json_reader.loads(_decompress(raw), values=_MAX_RELEASE_VALUES)
    except (KeyError, TypeError, ValueError, binascii.Error, zlib.error, RecursionError) as error:
        raise errors.Rejected(f"Secret {name} contains no valid Helm release: {error}") from error
    if not isinstance(body, dict):
        raise errors.Rejected(f"Secret {name} contains no valid Helm release: not a JSON object")
    return body


def _decompress(raw: bytes) -> bytes:
    decompressor = zlib.decompressobj(wbits=zlib.MAX_WBITS | 16)
    text = decompressor.decompress(raw, _MAX_RELEASE_BYTES)
    if decompressor.unconsumed_tail:
        raise ValueError(f"more than {_MAX_RELEASE_BYTES >> 20} MiB")
    if not decompressor.eof:
        raise ValueError("truncated")
    return text


# Manifests


_DOCUMENT_SEPARATOR = re.compile(r"^(---[^\n]*(?:\n|\Z))", re.MULTILINE)
_KIND = re.compile(r"\bkind[\"']?:\s*[\"']?([A-Za-z]+)")
_LOADER: type[yaml.SafeLoader | yaml.CSafeLoader] = getattr(yaml, "CSafeLoader", yaml.SafeLoader)


def set_manifest_to_zero(manifest: str, planners: Mapping[str, ZeroPlanner]) -> tuple[str, tuple[str, ...]]:
    """Sets the routes in a manifest to zero, and returns the manifest and the changed routes (``Kind name``).

    ``planners`` are by kind. All other text stays as it is, and so do documents that cannot be parsed or patched.
    """
    parts = _DOCUMENT_SEPARATOR.split(manifest)
    changed = []
    for index in range(0, len(parts), 2):
        if planners.keys().isdisjoint(_KIND.findall(parts[index])):
            continue  # avoids the parsing of most documents
        document = _parse_document(parts[index])
        planner = planners.get(str(document.get("kind")))
        operations = planner(document) if planner is not None else ()
        if not operations:
            continue
        try:
            text = json.dumps(routes.apply_patch(document, operations), indent=2)
        except IndexError, KeyError, TypeError, ValueError:
            continue
        parts[index] = f"{_read_leading_comments(parts[index])}{text}\n"
        changed.append(f"{document.get('kind')} {lenient.at(document, 'metadata', 'name')}")
    return "".join(parts), tuple(changed)


def _parse_document(text: str) -> Mapping[str, Any]:
    """Parses one document of a manifest. The result is empty unless the text is a YAML object that is safe to load."""
    try:
        if not _is_safe_to_load(text):
            return {}
        return lenient.mapping(yaml.load(text, Loader=_LOADER))  # noqa: S506 - a safe loader
    except strict_yaml.PARSE_ERRORS:
        return {}


def _is_safe_to_load(text: str) -> bool:
    """Whether the YAML has no aliases and is not nested too deeply.

    A few lines with aliases can expand to gigabytes. The C loader recurses, and not every libyaml limits depth.
    """
    depth = 0
    for event in yaml.parse(text, Loader=_LOADER):
        depth += isinstance(event, yaml.CollectionStartEvent) - isinstance(event, yaml.CollectionEndEvent)
        if isinstance(event, yaml.AliasEvent) or depth > json_reader.MAX_DEPTH:
            return False
    return True


def _read_leading_comments(text: str) -> str:
    """The comments above a document. Helm writes ``# Source: chart/templates/file.yaml`` there."""
    lines = text.splitlines(keepends=True)
    end = next((index for index, line in enumerate(lines) if line.strip() and not line.startswith("#")), len(lines))
    return "".join(lines[:end])
