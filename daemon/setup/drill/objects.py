"""The test canary of a drill: its objects, and the client that creates and deletes them.

The objects get no traffic. If the cluster has Flagger, a suspended Canary names the test canary. Otherwise its route
does.
"""

import asyncio
import dataclasses
import datetime
from typing import override

from daemon.cluster.policy import discovery
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.flagger.canary import DRILL
from daemon.kubernetes.workloads.deployments import read_deployment
from daemon.model.resources import CANARIES, DEPLOYMENTS, Resource
from daemon.setup.drill import routes
from daemon.setup.drill.progress import DrillFailedError, DrillStep
from daemon.traffic.ownership import USER
from daemon.traffic.routing.backends import STABLE_ANNOTATION
from daemon.util import errors
from daemon.util.parsing import formats
from daemon.util.parsing.json_types import MutableJson
from daemon.util.parsing.lenient import at, field_text, mapping

NAME = routes.NAME
"""The name of the test canary. It is the same for every drill, so that two drills in one namespace conflict, and roles
can name the objects."""
LABEL = "pullback.dev/drill"
"""The label that marks all objects of drills."""
EXPIRES_ANNOTATION = "pullback.dev/drill-until"
"""An annotation of a drill's first object: the time after which the next drill deletes the objects."""
ID_ANNOTATION = "pullback.dev/drill-id"
"""An annotation with the identity of the drill that created the object."""
WEIGHT = routes.WEIGHT

_IMAGE = "registry.k8s.io/pause:3.10"
_PROMOTED_REVISION = "none"
_MAX_DELETE_ATTEMPTS = 4
_RETRY_SECONDS = 0.5


@dataclasses.dataclass(frozen=True, slots=True)
class DrillObject:
    """An object that a drill has created."""

    resource: Resource
    name: str
    uid: str
    identity: str
    expires_at: datetime.datetime | None

    @override
    def __str__(self) -> str:
        return f"{self.resource.kind} {self.name}"


class TestCanary:
    """Creates, updates and deletes the objects of the test canary in one namespace."""

    def __init__(self, client: KubernetesClient, namespace: str) -> None:
        self._client = client
        self._namespace = namespace
        self.route_resource = routes.RESOURCES[0]
        self.has_controller = True
        self.revision = ""
        self._identity = self._expires_at = ""

    async def delete_expired(self, now: datetime.datetime) -> None:
        """Deletes the objects of earlier drills. Raises PullbackError if another drill runs."""
        self.route_resource = await self._choose_route()
        self.has_controller = await self._is_served(CANARIES)
        found = await self._list()
        expires_at = max((one.expires_at for one in found if one.expires_at is not None), default=now)
        if expires_at > now:
            raise errors.PullbackError(
                f"another drill runs in namespace {self._namespace}. If it was killed, try again after "
                f"{expires_at:%H:%M:%SZ}: the next drill then deletes its objects"
            )
        problems = await self._delete(found)
        if problems:
            raise DrillFailedError(DrillStep.SETUP, "cannot delete objects of an earlier drill: " + "; ".join(problems))

    async def create(self, identity: str, now: datetime.datetime, seconds: float) -> None:
        """Creates all objects. They expire after ``seconds``.

        The name of the first object is the lock between two drills.
        """
        self._expires_at = formats.format_time(now + datetime.timedelta(seconds=seconds))
        self._identity = identity
        try:
            if self.has_controller:
                await self._create_for_flagger(now)
            else:
                await self._create_without_controller()
        except errors.ExternalError as error:
            raise DrillFailedError(DrillStep.SETUP, f"cannot create the test canary: {error}") from error

    async def _create_for_flagger(self, now: datetime.datetime) -> None:
        namespace = self._namespace
        identity = self._identity
        await self._create(CANARIES, build_canary(namespace, identity, self._expires_at, self.route_resource.kind))
        await self._create(DEPLOYMENTS, build_deployment(namespace, identity))
        await self._create(self.route_resource, build_route(namespace, identity, self.route_resource))
        await self.write_phase("Progressing", identity, now)
        self.revision = identity

    async def _deploy(self, version: str) -> str:
        """Creates the Deployment of a test canary without a controller. Returns the revision, which is the hash of the
        pod template."""
        deployment = build_deployment(self._namespace, self._identity)
        # Found by its name, because the approval policy restricts the annotation that would name it.
        deployment["metadata"]["name"] = routes.CANARY
        deployment["metadata"]["annotations"][EXPIRES_ANNOTATION] = self._expires_at
        deployment["spec"]["template"]["metadata"]["labels"] = {"app": NAME, "version": version}
        return read_deployment(await self._create(DEPLOYMENTS, deployment)).template_hash

    async def _create_without_controller(self) -> None:
        self.revision = await self._deploy(self._identity)
        route = build_route(self._namespace, self._identity, self.route_resource)
        route["metadata"]["annotations"][discovery.DRILL_ANNOTATION] = "true"
        if routes.STABLE not in str(route["spec"]):
            route["metadata"]["annotations"][STABLE_ANNOTATION] = routes.STABLE
        await self._create(self.route_resource, route)

    async def end_release(self, now: datetime.datetime) -> None:
        """Ends the release, as Flagger does, or as a person does who deploys another version."""
        if self.has_controller:
            await self.write_phase("Failed", self.revision, now)
        else:
            await self._client.delete(USER, DEPLOYMENTS, self._namespace, routes.CANARY)
            await self._deploy("next")

    async def write_phase(self, phase: str, revision: str, now: datetime.datetime) -> None:
        """Writes the status that Flagger would write."""
        status = {"status": build_canary_status(phase, revision, now)}
        await self._client.merge(
            actor=USER, resource=CANARIES, namespace=self._namespace, name=NAME, body=status, subresource="status"
        )

    async def restore_phase(self, now: datetime.datetime) -> bool:
        """Sets the Canary back to ``Progressing`` if Flagger has reset it. Returns whether that was necessary.

        Flagger sets a new Canary to ``Initializing`` once, even over a newer status.
        """
        if not self._identity or not self.has_controller:
            return False
        canaries, _ = await self._client.list(CANARIES, self._namespace, labels=f"{LABEL}=true")
        if not any(at(canary, "status", "phase") == "Initializing" for canary in canaries):
            return False
        await self.write_phase("Progressing", self._identity, now)
        return True

    async def read_weight(self) -> float:
        """Reads the weight of the test canary from its route, in percent."""
        route = await self._client.get(self.route_resource, self._namespace, NAME)
        return routes.KINDS[self.route_resource.kind].read_weight(route)

    async def delete(self, *, keep: bool) -> list[str]:
        """Deletes the objects of this drill unless ``keep``. Returns the remaining objects, or why they are unknown.

        It can be called at any time, also repeatedly.
        """
        if not self._identity:
            return []

        problem = ""
        for _ in range(_MAX_DELETE_ATTEMPTS):
            try:
                # The list also has objects whose creation succeeded although its response was lost.
                created = [one for one in await self._list() if one.identity == self._identity]
                remaining = list(map(str, created)) if keep else await self._delete(created)
            except errors.ExternalError as error:
                problem = f"objects in namespace {self._namespace} are unknown: {error}"
            else:
                if keep or not remaining:
                    return remaining
                problem = "; ".join(remaining)
            await asyncio.sleep(_RETRY_SECONDS)
        return [problem]

    async def _list(self) -> list[DrillObject]:
        found = []
        route = self.route_resource
        for resource in (CANARIES, DEPLOYMENTS, route) if self.has_controller else (route, DEPLOYMENTS):
            items, _ = await self._client.list(resource, self._namespace, labels=f"{LABEL}=true")
            for item in items:
                metadata = item["metadata"]
                annotations = mapping(metadata.get("annotations"))
                found.append(
                    DrillObject(
                        resource,
                        name=metadata["name"],
                        uid=metadata["uid"],
                        identity=field_text(annotations, ID_ANNOTATION),
                        expires_at=formats.parse_time(annotations.get(EXPIRES_ANNOTATION)),
                    )
                )
        return found

    async def _choose_route(self) -> Resource:
        for resource in routes.RESOURCES:
            if await self._is_served(resource):
                return resource
        problem = f"you may list no kind of route in namespace {self._namespace}: {', '.join(routes.KINDS)}"
        raise DrillFailedError(DrillStep.SETUP, problem)

    async def _is_served(self, resource: Resource) -> bool:
        try:
            await self._client.list(resource, self._namespace, limit=1)
        except errors.NotFound, errors.Rejected:  # the API server also refuses a kind that it does not have
            return False
        return True

    async def _create(self, resource: Resource, document: MutableJson) -> MutableJson:
        try:
            return await self._client.create(USER, resource, self._namespace, document)
        except errors.AlreadyExists:
            raise errors.PullbackError(
                f"{resource.kind} {self._namespace}/{document['metadata']['name']} already exists, "
                "and no drill has created it"
            ) from None

    async def _delete(self, found: list[DrillObject]) -> list[str]:
        problems = []
        for one in found:
            try:
                await self._client.delete(USER, one.resource, self._namespace, one.name, uid=one.uid)
            except errors.NotFound, errors.Conflict:
                continue  # already deleted, or replaced by another object
            except errors.ExternalError as error:
                problems.append(f"{one}: {error}")
        return problems


# -- documents


def build_canary(namespace: str, identity: str, expires_at: str, route_kind: str) -> MutableJson:
    return {
        "apiVersion": CANARIES.api_version,
        "kind": CANARIES.kind,
        "metadata": _metadata(namespace, identity, **{DRILL: "true", EXPIRES_ANNOTATION: expires_at}),
        "spec": {
            "suspend": True,  # Flagger changes no weight and creates no Service
            "provider": routes.KINDS[route_kind].flagger_provider,
            "targetRef": {"apiVersion": DEPLOYMENTS.api_version, "kind": DEPLOYMENTS.kind, "name": NAME},
            "service": {"port": 80},
            "analysis": {"interval": "1m", "threshold": 1, "maxWeight": WEIGHT, "stepWeight": WEIGHT},
        },
    }


def build_canary_status(phase: str, revision: str, now: datetime.datetime) -> MutableJson:
    """Builds the status of a Canary in the form that Flagger writes."""
    time = now.astimezone(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    condition = {
        "type": "Promoted",
        "status": "False" if phase == "Failed" else "Unknown",
        "reason": phase,
        "message": "pullback drill",
        "lastTransitionTime": time,
        "lastUpdateTime": time,
    }
    return {
        "phase": phase,
        "canaryWeight": 0 if phase == "Failed" else WEIGHT,
        "failedChecks": 0,
        "iterations": 0,
        "lastAppliedSpec": revision,
        "lastPromotedSpec": _PROMOTED_REVISION,
        "lastTransitionTime": time,
        "trackedConfigs": {},
        "conditions": [condition],
    }


def build_deployment(namespace: str, identity: str) -> MutableJson:
    """Builds a Deployment without pods. The pod template is always the same, so all drills share one CanaryRevision."""
    selector = {"app": NAME}
    security = {
        "allowPrivilegeEscalation": False,
        "capabilities": {"drop": ["ALL"]},
        "runAsNonRoot": True,
        "seccompProfile": {"type": "RuntimeDefault"},
    }
    return {
        "apiVersion": DEPLOYMENTS.api_version,
        "kind": DEPLOYMENTS.kind,
        "metadata": _metadata(namespace, identity),
        "spec": {
            "replicas": 0,
            "selector": {"matchLabels": selector},
            "template": {
                "metadata": {"labels": selector},
                "spec": {"containers": [{"name": "pause", "image": _IMAGE, "securityContext": security}]},
            },
        },
    }


def build_route(namespace: str, identity: str, resource: Resource) -> MutableJson:
    """Builds the route of the test canary, for a host name that cannot exist (RFC 2606)."""
    kind = routes.KINDS[resource.kind]
    return {
        "apiVersion": resource.api_version,
        "kind": resource.kind,
        "metadata": _metadata(namespace, identity, **kind.annotations),
        "spec": kind.build_spec(f"{NAME}.{namespace}.invalid"),
    }


def _metadata(namespace: str, identity: str, **annotations: str) -> MutableJson:
    labels = {LABEL: "true", "app.kubernetes.io/managed-by": "pullback"}
    return {
        "namespace": namespace,
        "name": NAME,
        "labels": labels,
        "annotations": {ID_ANNOTATION: identity, **annotations},
    }
