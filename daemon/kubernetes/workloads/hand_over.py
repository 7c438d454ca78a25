"""Gives the fields that Pullback has written to the tool that deploys their object.

An apply removes only the fields that its tool knows as its own. A restored field without an owner would stay in the
next version, where it can be wrong: for example, a second kind of probe, or the weight of the last canary.
"""

import contextlib
import functools
import json
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.managed_fields import list_entries, owns, read_last_applied, unite
from daemon.model.annotations import json_pointer
from daemon.model.resources import FIELD_MANAGER, Resource
from daemon.model.route import PatchOperation, Route, RouteRef
from daemon.model.version import RESTARTED_AT
from daemon.traffic.ownership import Actor
from daemon.traffic.routing.kind import HANDED_OVER, LAST_APPLIED
from daemon.traffic.routing.kinds.ingress.nginx import SESSIONS
from daemon.util import errors
from daemon.util.concurrency import conflicts
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import at, mapping, sequence, text

_OWN_FIELDS = ("f:pullback.dev/", ".service.pullback.dev/", RESTARTED_AT, LAST_APPLIED, f"/{SESSIONS}")
"""Parts of the names of the fields that must outlast the next apply. Without the annotation of a restart, another
release would start. Without the annotation of ingress-nginx, sessions would return to a canary that is rolled back."""


# -- server-side apply, as by Flux and Helm 4


def find_appliers(document: Json, *path: str) -> list[str]:
    """The managers whose server-side apply has set fields below ``path``."""
    fields = [f"f:{name}" for name in path]
    applied = (entry for entry in list_entries(document) if _is_apply(entry) and at(entry, "fieldsV1", *fields))
    return [text(entry.get("manager")) for entry in applied]


async def to_appliers(
    client: KubernetesClient, actor: Actor, resource: Resource, written: Json, appliers: Sequence[str]
) -> None:
    """Gives the written fields to the only one of ``appliers``. With none or several, Pullback just gives them up.

    ``written`` is the answer to the write. That write is complete, so an error here must not repeat it.
    """
    namespace = written["metadata"]["namespace"]
    name = written["metadata"]["name"]

    async def attempt() -> None:
        operations = _plan_transfer(await client.get(resource, namespace, name), appliers[0], mark={})
        await client.patch(actor, resource, namespace=namespace, name=name, operations=operations)

    with contextlib.suppress(errors.ExternalError):
        # With two owners, the one that changes the field next would have a conflict.
        if len(appliers) == 1:
            await conflicts.retry(attempt)
        else:
            await client.release_fields(actor, resource, namespace, name, document=dict(written))


async def release_route(client: KubernetesClient, resource: Resource, ref: RouteRef, before: Route | None) -> Json:
    """Gives up Pullback's fields of a route object, and returns the object. Raises Conflict if it changes too often.

    ``before`` is the object before Pullback's writes. Without it, no tool gets a field, because an apply deletes each
    field of its tool that it does not name.
    """
    actor = Actor(ref.namespace)

    async def attempt() -> Json:
        document = await client.get(resource, ref.namespace, ref.name)
        appliers = find_appliers(document, "spec")
        if before is None or len(appliers) != 1:
            return await client.release_fields(actor, resource, ref.namespace, ref.name, document=document)
        values = {"spec": before.spec, "metadata": {"annotations": before.annotations}}
        select = functools.partial(_select_returning, owned=before.appliers.get(appliers[0], {}), values=values)
        operations = _plan_transfer(document, appliers[0], select, mark={HANDED_OVER: {}})
        operations += _plan_omissions(document, appliers[0], select)
        return await client.patch(actor, resource, namespace=ref.namespace, name=ref.name, operations=operations)

    return await conflicts.retry(attempt)


def _plan_omissions(document: Json, manager: str, select: Callable[[Json], Json]) -> Iterator[PatchOperation]:
    """Removes the annotations that the tool has omitted since Pullback's write. It could not remove them itself."""
    entries = list_entries(document)
    applied = next(entry for entry in entries if _is_apply(entry) and entry.get("manager") == manager)
    own = (entry for entry in entries if entry.get("manager") == FIELD_MANAGER)
    for entry in (entry for entry in own if text(entry.get("time")) < text(applied.get("time"))):
        returning = mapping(at(select(_without_own(mapping(entry.get("fieldsV1")))), "f:metadata", "f:annotations"))
        names = (field.removeprefix("f:") for field in returning if field != ".")
        omitted = (name for name in names if not owns(applied, "metadata", "annotations", name))
        yield from (PatchOperation("remove", json_pointer(name)) for name in omitted)


def _select_returning(fields: Json, *, owned: Json, values: object) -> Json:
    """The ``fields`` that the tool has ``owned`` before, and those that were absent from the earlier ``values``.

    Pullback has restored the absent ones, so their removal loses nothing that a client has applied since.
    """
    selected: dict[str, Json] = {}
    for name, children in fields.items():
        value = at(values, name.removeprefix("f:"))
        below = _select_returning(children, owned=mapping(owned.get(name)), values=value)
        if name.startswith("f:") and values is not None and value is None:
            selected[name] = children
        elif below or (name in owned and not children):
            selected[name] = below
    return selected


def _plan_transfer(
    document: Json, manager: str, select: Callable[[Json], Json] = dict, *, mark: Json
) -> list[PatchOperation]:
    """Plans the patch that gives Pullback's fields to ``manager``. ``select`` chooses which of them it gets."""
    entries = list_entries(document)
    return _plan_entries(entries, _transfer(entries, manager, select, mark))


def _plan_entries(present: Sequence[Json], wanted: Sequence[Json]) -> list[PatchOperation]:
    return [
        PatchOperation("test", "/metadata/managedFields", present),
        PatchOperation("replace", "/metadata/managedFields", wanted),
    ]


def _transfer(entries: Sequence[Json], manager: str, select: Callable[[Json], Json], mark: Json) -> list[Json]:
    """Returns the ``entries`` with Pullback's fields moved to ``manager``. If it inherits any, it also gets
    ``mark``."""
    own = [entry for entry in entries if entry.get("manager") == FIELD_MANAGER]
    restored = [entry for entry in own if not entry.get("subresource")]
    if not restored:
        return list(entries)
    # The API server has dropped the entry of the tool if the write has taken its last field.
    absent = {**restored[0], "manager": manager, "operation": "Apply", "fieldsV1": {}}
    heir = next((entry for entry in entries if _is_apply(entry) and entry.get("manager") == manager), absent)
    inherited = (select(_without_own(mapping(entry.get("fieldsV1")))) for entry in restored)
    fields = functools.reduce(unite, inherited, mapping(heir.get("fieldsV1")))
    if fields != heir.get("fieldsV1"):
        fields = {**fields, **mark}
    return [{**heir, "fieldsV1": fields}, *(entry for entry in entries if entry is not heir and entry not in own)]


def _without_own(fields: Json) -> Json:
    kept: dict[str, Json] = {}
    for name, children in fields.items():
        remaining = _without_own(children)
        # An apply would remove the whole map if its manager owned nothing but the map itself.
        is_emptied = remaining != children and remaining.keys() <= {"."}
        if not any(part in name for part in _OWN_FIELDS) and not is_emptied:
            kept[name] = remaining
    return kept


def _is_apply(entry: Json) -> bool:
    return entry.get("operation") == "Apply" and not entry.get("subresource")


# -- client-side apply, as by kubectl and Argo CD


def plan_last_applied(document: Json, restored: Json) -> list[PatchOperation]:
    """Adds the fields that ``restored`` brings back to the annotation in which such a tool remembers its own."""
    if not (applied := read_last_applied(document)):
        return []
    extended = _add_restored(applied, document, restored)
    return [] if extended == applied else [PatchOperation("add", json_pointer(LAST_APPLIED), json.dumps(extended))]


def _add_restored(applied: Any, current: Any, restored: Any) -> Any:
    if current is None:
        return restored
    if isinstance(applied, list) and (merge_key := _find_merge_key([*applied, *sequence(restored)])):
        lists = applied, sequence(current), sequence(restored)
        by_key = [{str(at(entry, merge_key)): entry for entry in entries} for entries in lists]
        return list(_add_restored(*by_key).values())
    if not isinstance(applied, dict):
        return applied
    fields = {
        name: _add_restored(applied.get(name), at(current, name), at(restored, name)) for name in mapping(restored)
    }
    return applied | {name: value for name, value in fields.items() if value is not None}


def _find_merge_key(entries: Sequence[Any]) -> str:
    """The field by which Kubernetes merges this list of a pod. Empty if an apply replaces the whole list."""
    return next((key for key in ("mountPath", "containerPort", "name") if all(at(entry, key) for entry in entries)), "")
