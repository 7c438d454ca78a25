"""The parts of ``/openapi/v3`` that kubectl and Helm read before they write.

They check whether the server validates unknown fields (``fieldValidation``). The documents contain the schemas of
custom resources only, because this server has no schemas of built-in kinds.
"""

import hashlib
import json

from daemon.sandbox.kubernetes_api.errors import JsonObject, UnknownPathError
from daemon.sandbox.kubernetes_api.resources import Catalog, Resource
from daemon.sandbox.kubernetes_api.targets import split_path

ROOT = "/openapi/v3"


def describe(catalog: Catalog, path: str) -> JsonObject:
    """Return the index of all group versions, or the document of one group version."""
    if path == ROOT:
        return {
            "paths": {
                _api_path(*one).removeprefix("/"): _document_link(catalog, *one) for one in _group_versions(catalog)
            }
        }
    group, version, rest = split_path(path.removeprefix(ROOT))
    if rest or (group, version) not in _group_versions(catalog):
        raise UnknownPathError
    return _document(catalog, group, version)


def _group_versions(catalog: Catalog) -> list[tuple[str, str]]:
    return sorted({(resource.group, version) for resource in catalog for version in resource.versions})


def _api_path(group: str, version: str) -> str:
    return f"/apis/{group}/{version}" if group else f"/api/{version}"


def _document_link(catalog: Catalog, group: str, version: str) -> JsonObject:
    # Clients cache a document until its hash changes.
    body = json.dumps(_document(catalog, group, version), sort_keys=True).encode()
    return {"serverRelativeURL": f"{ROOT}{_api_path(group, version)}?hash={hashlib.sha256(body).hexdigest()}"}


def _document(catalog: Catalog, group: str, version: str) -> JsonObject:
    paths: JsonObject = {}
    schemas: JsonObject = {}
    for resource in catalog:
        if resource.group == group and version in resource.versions:
            paths |= _paths(resource, version)
            if resource.schemas is not None:
                name = f"{'.'.join(reversed(group.split('.')))}.{version}.{resource.kind}"
                kind = {"x-kubernetes-group-version-kind": [_kind(resource, version)]}
                schemas[name] = {**resource.schemas[version], **kind}
    return {
        "openapi": "3.0.0",
        "info": {"title": "Kubernetes", "version": "unversioned"},
        "paths": paths,
        "components": {"schemas": schemas},
    }


def _paths(resource: Resource, version: str) -> JsonObject:
    base = _api_path(resource.group, version)
    collection = (
        f"{base}/namespaces/{{namespace}}/{resource.plural}" if resource.namespaced else (f"{base}/{resource.plural}")
    )
    return {
        collection: {"post": _operation("post", resource, version)},
        f"{collection}/{{name}}": {verb: _operation(verb, resource, version) for verb in ("put", "patch")},
    }


def _operation(verb: str, resource: Resource, version: str) -> JsonObject:
    names = ("dryRun", "fieldManager", "fieldValidation")
    return {
        "x-kubernetes-action": verb,
        "x-kubernetes-group-version-kind": _kind(resource, version),
        "parameters": [{"name": name, "in": "query", "schema": {"type": "string"}} for name in names],
        "responses": {"200": {"description": "OK"}},
    }


def _kind(resource: Resource, version: str) -> JsonObject:
    return {"group": resource.group, "kind": resource.kind, "version": version}
