"""Changes of the cluster that are shown before they are made."""

import contextlib
import dataclasses
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import Resource
from daemon.traffic.ownership import USER
from daemon.util import errors

type Owners = Sequence[Mapping[str, str]]
"""The value of ``ownerReferences``."""


class MissingError(errors.PullbackError):
    """The one thing that a person must provide before the canary is protected."""


@dataclasses.dataclass(frozen=True, slots=True)
class Change:
    """One planned change of the cluster, with the function that makes it.

    ``manifest`` or ``settings`` is the same change for a Git repository: an object, or ``config`` of the chart.
    """

    description: str
    apply: Callable[[], Awaitable[object]]
    manifest: Mapping[str, Any] | None = None
    settings: Mapping[str, Any] | None = None
    comment: str = ""
    """The change for a Git repository in words, if it is neither a manifest nor settings."""

    @property
    def subject(self) -> str:
        return self.description.partition(": ")[0]


@dataclasses.dataclass(slots=True)
class Removal:
    """The changes that end protections, and their outcome. One object that fails stops no other (invariant 12)."""

    changes: list[Change] = dataclasses.field(default_factory=list)
    failures: list[str] = dataclasses.field(default_factory=list)
    unfinished: list[str] = dataclasses.field(default_factory=list)
    """What cannot end yet, each with its next step."""
    notes: list[str] = dataclasses.field(default_factory=list)
    """What people must know, although no release depends on Pullback for it."""
    left: set[str] = dataclasses.field(default_factory=set)
    """The objects that keep annotations without any effect, because the uninstall Job may not change them."""

    @property
    def problems(self) -> list[str]:
        return [*self.failures, *self.unfinished]

    @contextlib.contextmanager
    def confine(self, subject: str) -> Iterator[None]:
        try:
            yield
        except errors.ExternalError as error:
            self.failures.append(f"{subject} still depends on Pullback: {error}")

    async def apply(self, report: Callable[[str], None]) -> None:
        """Makes the changes, and gives the description of each successful one to ``report``. An object that has gone
        needs no change."""
        while self.changes:
            change = self.changes.pop(0)
            with self.confine(change.subject), contextlib.suppress(errors.NotFound):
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
    """Lists the objects of a resource. Empty if the resource is not installed."""
    try:
        return (await client.list(resource, namespace, labels=labels))[0]
    except errors.NotFound:
        return []


async def create(client: KubernetesClient, resource: Resource, manifest: Mapping[str, Any], owners: Owners) -> None:
    """Creates the object with these ``owners``.

    Only a new object gets owners. An existing one can be from Git, which then decides when it goes.
    """
    metadata = {"ownerReferences": list(owners), **manifest["metadata"]}
    await client.create(USER, resource, metadata["namespace"], {**manifest, "metadata": metadata})


async def put(client: KubernetesClient, resource: Resource, manifest: Mapping[str, Any], owners: Owners) -> None:
    namespace = manifest["metadata"]["namespace"]
    name = manifest["metadata"]["name"]
    try:
        await create(client, resource, manifest, owners)
    except errors.AlreadyExists:
        await client.merge(actor=USER, resource=resource, namespace=namespace, name=name, body=manifest)


async def plan_object(
    client: KubernetesClient, resource: Resource, manifest: Mapping[str, Any], purpose: str, owners: Owners = ()
) -> list[Change]:
    """Plans to create or update an object. Empty if the object exists with this content."""
    namespace = manifest["metadata"]["namespace"]
    name = manifest["metadata"]["name"]
    present = await find(client, resource, namespace, name) or {}
    if all(present.get(field) == value for field, value in manifest.items() if field != "metadata"):
        return []
    description = f"{resource.kind} {namespace}/{name}: {purpose}"
    return [Change(description, lambda: put(client, resource, manifest, owners), manifest)]


def deletion(client: KubernetesClient, resource: Resource, document: Mapping[str, Any]) -> Change:
    namespace = document["metadata"]["namespace"]
    name = document["metadata"]["name"]
    subject = f"{resource.kind} {namespace}/{name}"

    async def delete() -> None:
        with contextlib.suppress(errors.NotFound):
            await client.delete(USER, resource, namespace, name)

    return Change(f"{subject}: delete", delete, comment=f"Delete {subject}")
