"""Bodies of get and list responses: objects, pages of lists, and the Tables that `kubectl get` prints."""

import base64
import binascii
import datetime as dt
import json
import re
import uuid
from collections.abc import Iterable, Mapping
from typing import Any

from daemon.sandbox.kubernetes_api import selectors, watches
from daemon.sandbox.kubernetes_api.errors import ApiError, JsonObject, bad_request
from daemon.sandbox.kubernetes_api.resources import Column, Resource
from daemon.sandbox.kubernetes_api.selectors import Matcher
from daemon.sandbox.kubernetes_api.storage import Storage, StoredObject, encode
from daemon.sandbox.kubernetes_api.subresources import to_scale
from daemon.sandbox.kubernetes_api.targets import Target

NAME = Column("Name", "string", ".metadata.name", format="name")
AGE = Column("Age", "date", ".metadata.creationTimestamp")
BUILT_IN_COLUMNS: dict[str, tuple[Column, ...]] = {
    "deployments": (
        Column("Desired", "integer", ".spec.replicas"),
        Column("Ready", "integer", ".status.readyReplicas"),
        Column("Available", "integer", ".status.availableReplicas"),
    ),
    "namespaces": (Column("Status", "string", ".status.phase"),),
    "pods": (Column("Status", "string", ".status.phase"),),
    "horizontalpodautoscalers": (
        Column("Reference", "string", ".spec.scaleTargetRef.name"),
        Column("MinPods", "string", ".spec.minReplicas"),
        Column("MaxPods", "integer", ".spec.maxReplicas"),
        Column("Replicas", "integer", ".status.currentReplicas"),
    ),
    "jobs": (
        Column("Completions", "integer", ".spec.completions"),
        Column("Succeeded", "integer", ".status.succeeded"),
        Column("Failed", "integer", ".status.failed"),
    ),
    "leases": (Column("Holder", "string", ".spec.holderIdentity"),),
    "customresourcedefinitions": (Column("Created At", "string", ".metadata.creationTimestamp"),),
}
STEP = re.compile(r"\.([\w-]+)|\['([^']+)'\]|\[(\d+)\]|\[\?\(@\.(\w+)==['\"]([^'\"]+)['\"]\)\]")


def wants_table(accept: str) -> bool:
    return "as=Table" in accept and "g=meta.k8s.io" in accept


def columns_of(resource: Resource, version: str) -> tuple[Column, ...]:
    if resource.custom:
        return (NAME, *(resource.columns.get(version) or (AGE,)))
    return (NAME, *BUILT_IN_COLUMNS.get(resource.plural, ()), AGE)


def table(
    resource: Resource,
    version: str,
    objects: Iterable[StoredObject],
    metadata: JsonObject,
    include: str = "Metadata",
) -> JsonObject:
    columns = columns_of(resource, version)
    return {
        "kind": "Table",
        "apiVersion": "meta.k8s.io/v1",
        "metadata": metadata,
        "columnDefinitions": [
            {
                "name": c.name,
                "type": c.type,
                "format": c.format,
                "description": c.description,
                "priority": c.priority,
            }
            for c in columns
        ],
        "rows": [_row(resource, version, stored=stored, columns=columns, include=include) for stored in objects],
    }


def _row(
    resource: Resource, version: str, stored: StoredObject, columns: tuple[Column, ...], include: str
) -> JsonObject:
    row: JsonObject = {"cells": [_cell(stored.value, c) for c in columns]}
    if include == "Object":
        kind = {"kind": resource.kind, "apiVersion": resource.api_version(version)}
        row["object"] = {**kind, **stored.value}
    elif include != "None":
        kind = {"kind": "PartialObjectMetadata", "apiVersion": "meta.k8s.io/v1"}
        row["object"] = {**kind, "metadata": stored.value["metadata"]}
    return row


def _cell(value: Any, column: Column) -> Any:
    found = read(value, column.path)
    if column.type == "date":
        return age(str(found), dt.datetime.now(dt.UTC)) if found else "<unknown>"
    if column.type == "string" and found is not None and not isinstance(found, str):
        return str(found)
    return found


def read(value: Any, path: str) -> Any:
    """Return the value at a JSONPath of these forms: `.a.b`, `['a.b']`, `[0]`, `[?(@.type=="Ready")]`."""
    for name, quoted, index, field, expected in STEP.findall(path):
        if name or quoted:
            value = value.get(name or quoted) if isinstance(value, dict) else None
        elif isinstance(value, list) and field:
            value = next((v for v in value if v.get(field) == expected), None)
        elif isinstance(value, list) and index:
            value = value[int(index)] if int(index) < len(value) else None
        else:
            return None
    return value


# Upper limit in seconds, first unit and its seconds, second unit and its seconds.
AGES = (
    (120, "s", 1, "", 0),
    (600, "m", 60, "s", 1),
    (3 * 3600, "m", 60, "", 0),
    (8 * 3600, "h", 3600, "m", 60),
    (48 * 3600, "h", 3600, "", 0),
    (8 * 86400, "d", 86400, "h", 3600),
)


def age(moment: str, now: dt.datetime) -> str:
    """Format an age as kubectl does: 42s, 3m7s, 25m, 5h12m, 30h, 3d4h, 12d."""
    try:
        seconds = int((now - dt.datetime.fromisoformat(moment)).total_seconds())
    except ValueError:
        return "<invalid>"
    if seconds < -1:
        return "<invalid>"
    seconds = max(0, seconds)
    for below, unit, size, minor_unit, minor_size in AGES:
        if seconds < below:
            minor = seconds % size // minor_size if minor_size else 0
            return f"{seconds // size}{unit}" + (f"{minor}{minor_unit}" if minor else "")
    return f"{seconds // 86400}d"


def build_matcher(target: Target, query: Mapping[str, str]) -> Matcher | None:
    labels = query.get("labelSelector", "")
    fields = query.get("fieldSelector", "")
    return selectors.matching(labels, fields, target.resource.plural)


def encode_object(target: Target, stored: StoredObject, accept: str, query: Mapping[str, str]) -> bytes:
    """Encode one object in the format that the client accepts."""
    if target.subresource == "scale":
        return encode(to_scale(stored))
    if wants_table(accept):
        metadata = {"resourceVersion": str(stored.revision)}
        include = query.get("includeObject", "Metadata")
        return encode(table(target.resource, target.version, objects=[stored], metadata=metadata, include=include))
    return stored.encode(target.prefix)


def encode_page(storage: Storage, target: Target, query: Mapping[str, str], accept: str) -> bytes:
    """Encode all objects, or the page that `limit` and `continue` select."""
    metadata: JsonObject = {"resourceVersion": str(storage.revision)}
    if token := query.get("continue"):
        found, metadata["resourceVersion"] = _load_remaining(storage, token)
    else:
        revision = watches.revision_of(query)
        if revision > storage.revision:
            raise watches.too_large(revision, storage.revision)
        matcher = build_matcher(target, query)
        in_collection = storage.collection(target.resource.key).ordered(target.namespace)
        found = [s for _, s in in_collection if matcher is None or matcher(s.value)]

    limit = _limit(query)
    if limit and len(found) > limit:
        page = found[:limit]
        rest = found[limit:]
        metadata |= {
            "continue": _save_remaining(storage, rest, metadata["resourceVersion"]),
            "remainingItemCount": len(rest),
        }
        found = page

    if wants_table(accept):
        include = query.get("includeObject", "Metadata")
        return encode(table(target.resource, target.version, objects=found, metadata=metadata, include=include))
    return encode_list(target, found, metadata)


def encode_list(target: Target, found: list[StoredObject], metadata: JsonObject) -> bytes:
    kind = f"{target.resource.kind}List"
    # Only the items of custom resources have kind and apiVersion.
    items = [s.encode(target.prefix) if target.resource.custom else s.body for s in found]
    head = encode({"kind": kind, "apiVersion": target.api_version, "metadata": metadata})
    return head[:-1] + b',"items":[' + b",".join(items) + b"]}"


def _limit(query: Mapping[str, str]) -> int:
    text = query.get("limit", "")
    if text and not text.isdigit():
        raise bad_request(f"strconv.ParseInt: parsing {text!r}: invalid syntax")
    return int(text or 0)


def _save_remaining(storage: Storage, rest: list[StoredObject], revision: str) -> str:
    token = uuid.uuid4().hex
    storage.save_page(token, rest)
    payload = {"v": "meta.k8s.io/v1", "rv": revision, "start": token}
    return base64.urlsafe_b64encode(json.dumps(payload).encode()).decode().rstrip("=")


def _load_remaining(storage: Storage, text: str) -> tuple[list[StoredObject], str]:
    """Return the remaining objects and the resourceVersion of a list whose first page was read earlier."""
    try:
        payload = json.loads(base64.urlsafe_b64decode(text + "=" * (-len(text) % 4)))
        token = str(payload["start"])
        revision = str(payload["rv"])
    except (binascii.Error, ValueError, KeyError, TypeError) as error:
        raise bad_request("continue key is not valid: illegal base64 data") from error
    rest = storage.page(token)
    if rest is None:
        message = "The provided continue parameter is too old to display a consistent list result."
        raise ApiError(410, "Expired", message)
    return rest, revision
