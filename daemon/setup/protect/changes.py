"""Changes of the cluster that are shown before they are made."""

import contextlib
import dataclasses
from collections.abc import Awaitable, Callable, Iterator, Mapping
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import Resource
from daemon.traffic.ownership import USER
from daemon.util import errors


class MissingError(errors.PullbackError):
    """The one thing that a person must provide before the canary is protected."""


@dataclasses.dataclass(frozen=True, slots=True)
class Change:
    """``manifest`` or ``settings`` is the same change for a Git repository: an object, or ``config`` of the chart."""

    description: str
    apply: Callable[[], Awaitable[object]]
    manifest: Mapping[str, Any] | None = None
    settings: Mapping[str, Any] | None = None
    comment: str = ""
    """The change in words, if it is neither."""


@dataclasses.dataclass(slots=True)
class Removal:
    """The end of protections. One object that fails stops no other (invariant 12)."""

    changes: list[Change] = dataclasses.field(default_factory=list)
    failures: list[str] = dataclasses.field(default_factory=list)
    unfinished: list[str] = dataclasses.field(default_factory=list)
    """What cannot end yet, each with its next step."""
    notes: list[str] = dataclasses.field(default_factory=list)
    """What people must know, although no release depends on Pullback for it."""

    @property
    def is_incomplete(self) -> bool:
        return bool(self.failures or self.unfinished)

    @contextlib.contextmanager
    def confine(self, subject: str) -> Iterator[None]:
        try:
            yield
        except errors.ExternalError as error:
            self.failures.append(f"{subject} still depends on Pullback: {error}")

    async def apply(self, report: Callable[[str], None]) -> None:
        """``report`` gets the description of each change that is made. An object that has gone needs none."""
        while self.changes:
            change = self.changes.pop(0)
            with self.confine(change.description.partition(": ")[0]), contextlib.suppress(errors.NotFound):
                await change.apply()
                report(change.description)


async def find(client: KubernetesClient, resource: Resource, namespace: str, name: str) -> dict[str, Any] | None:
    try:
        return await client.get(resource, namespace, name)
    except errors.NotFound:
        return None


async def find_all(
    client: KubernetesClient, resource: Resource, namespace: str | None = None, labels: str = ""
) -> list[dict[str, Any]]:
    """Empty if the resource is not installed."""
    try:
        return (await client.list(resource, namespace, labels=labels))[0]
    except errors.NotFound:
        return []


async def put(client: KubernetesClient, resource: Resource, manifest: Mapping[str, Any]) -> None:
    namespace, name = manifest["metadata"]["namespace"], manifest["metadata"]["name"]
    try:
        await client.create(USER, resource, namespace, manifest)
    except errors.AlreadyExists:
        await client.merge(USER, resource, namespace, name, manifest)


async def plan_object(
    client: KubernetesClient, resource: Resource, manifest: Mapping[str, Any], purpose: str
) -> list[Change]:
    """Empty if the object exists with this content."""
    namespace, name = manifest["metadata"]["namespace"], manifest["metadata"]["name"]
    present = await find(client, resource, namespace, name) or {}
    if all(present.get(field) == value for field, value in manifest.items() if field != "metadata"):
        return []
    return [Change(f"{resource.kind} {namespace}/{name}: {purpose}", lambda: put(client, resource, manifest), manifest)]


def deletion(client: KubernetesClient, resource: Resource, document: Mapping[str, Any]) -> Change:
    namespace, name = document["metadata"]["namespace"], document["metadata"]["name"]
    subject = f"{resource.kind} {namespace}/{name}"

    async def delete() -> None:
        with contextlib.suppress(errors.NotFound):
            await client.delete(USER, resource, namespace, name)

    return Change(f"{subject}: delete", delete, comment=f"Delete {subject}")
