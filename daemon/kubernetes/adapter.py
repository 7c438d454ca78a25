"""The I/O that differs between rollout controllers. ``daemon.traffic.controllers`` has their decisions."""

import contextlib
import dataclasses
import datetime
from collections.abc import Callable, Sequence
from typing import Any, Protocol

from daemon.kubernetes.client import KubernetesClient
from daemon.model import annotations as model_annotations
from daemon.model.canary import Canary, CanaryRef
from daemon.model.resources import Resource, is_not_newer
from daemon.model.revision import PodTemplate, RevertState
from daemon.model.rollout_steps import Enforcement
from daemon.model.route import ServiceSubsets
from daemon.traffic.ownership import Actor
from daemon.util import errors
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import mapping

type SubsetLookup = Callable[[str, str], ServiceSubsets | None]
"""Finds the subsets of a DestinationRule by namespace and name."""
type History = tuple[tuple[PodTemplate, ...], tuple[PodTemplate, ...]]
"""The pod templates of the workload that a revert writes, and those that are known to have been stable."""


class CanaryReader(Protocol):
    """Builds the canaries of one controller from watched objects, which arrive in any order.

    ``put`` and ``drop`` return the canaries that can have changed.
    """

    @property
    def resources(self) -> Sequence[Resource]: ...

    def put(self, resource: Resource, document: Json, /) -> Sequence[CanaryRef]: ...

    def drop(self, resource: Resource, namespace: str, name: str, /) -> Sequence[CanaryRef]: ...

    def find_by_rule(self, namespace: str, name: str, /) -> Sequence[CanaryRef]:
        """Returns the canaries that depend on this DestinationRule."""
        ...

    def read(self, ref: CanaryRef, /) -> Canary | None: ...


class ControllerAdapter(Protocol):
    """The reads and writes that differ between rollout controllers. All writes are idempotent.

    No method has a default, so mypy reports a missing one.
    """

    def __init__(self, client: KubernetesClient, actor: Actor, /) -> None: ...

    @staticmethod
    def create_reader(find_subsets: SubsetLookup, /) -> CanaryReader | None:
        """Creates the reader of this controller's canaries. Returns None if route objects describe the canaries."""
        ...

    def find_resource(self, canary: Canary, /) -> Resource:
        """The resource of the canary's object."""
        ...

    def read_response(self, document: Json, current: Canary | None, /) -> Canary:
        """Returns the canary after a request for its object. ``current`` is the canary in the cache."""
        ...

    async def annotate(self, canary: Canary, metadata: Json, /) -> Json:
        """Merges ``metadata`` into the canary's object."""
        ...

    async def restrain(self, canary: Canary, enforcement: Enforcement, /) -> Json:
        """Stops or continues the controller. Raises Conflict if the canary's object has changed.

        It is only called if the controller's ``enforce`` says so.
        """
        ...

    async def abort(self, canary: Canary, /) -> Json:
        """Makes the controller give the revision up. Only called if its ``needs_abort`` says so."""
        ...

    async def read_workload(self, canary: Canary, /) -> tuple[Resource, Json]:
        """Reads the object whose pod template a revert writes, and returns it with its resource."""
        ...

    async def read_revert_state(self, canary: Canary, /) -> RevertState: ...

    async def read_history(self, canary: Canary, /) -> History: ...

    async def skip_analysis(self, canary: Canary, template_hash: str, now: datetime.datetime, /) -> Canary:
        """Lets the controller promote this pod template at once."""
        ...

    async def restore_analysis(self, canary: Canary, /) -> Canary:
        """Restores what ``skip_analysis`` has changed."""
        ...


class ObjectReader:
    """Implements ``CanaryReader`` for a controller with one object for each canary."""

    def __init__(self, resource: Resource, parse: Callable[[Json], Canary]) -> None:
        self.resources = (resource,)
        self._parse = parse
        self._canaries: dict[CanaryRef, Canary] = {}

    def put(self, _resource: Resource, document: Json) -> Sequence[CanaryRef]:
        canary = self._parse(document)
        self._canaries[canary.ref] = canary
        return (canary.ref,)

    def drop(self, _resource: Resource, namespace: str, name: str) -> Sequence[CanaryRef]:
        ref = CanaryRef(namespace, name)
        self._canaries.pop(ref, None)
        return (ref,)

    def find_by_rule(self, _namespace: str, _name: str) -> Sequence[CanaryRef]:
        return ()

    def read(self, ref: CanaryRef) -> Canary | None:
        return self._canaries.get(ref)


def update_known(document: Json, current: Canary | None, **fields: Any) -> Canary:
    """Implements ``read_response`` for a canary that several objects describe.

    Only the annotations and ``fields`` come from the response. The cache can have received newer objects during the
    request. Raises NotFound if the canary was removed from the cache.
    """
    metadata = document["metadata"]
    if current is None:
        raise errors.NotFound(f"{metadata.get('namespace')}/{metadata.get('name')} no longer describes a canary")
    version = str(metadata.get("resourceVersion", ""))
    if version != current.resource_version and is_not_newer(version, current.resource_version):
        return current
    stored = mapping(metadata.get("annotations"))
    annotations = model_annotations.read(current.scope.read(stored))
    annotations["detection_acts"] |= current.is_service_protected
    scope = current.scope.follow(stored)
    return dataclasses.replace(current, resource_version=version, scope=scope, **{**annotations, **fields})


async def release_own_fields(
    client: KubernetesClient, actor: Actor, resource: Resource, ref: CanaryRef, document: dict[str, Any] | None = None
) -> None:
    """Gives up the fields that Pullback has written, so that the next deployment can change them.

    Errors are ignored: the write is complete, so an error must not repeat it.
    """
    with contextlib.suppress(errors.ExternalError):
        await client.release_fields(actor, resource, ref.namespace, ref.name, document=document)
