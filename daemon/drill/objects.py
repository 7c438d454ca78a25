"""The test canary of a drill: its objects, and the client that creates and deletes them.

The objects get no traffic, and Flagger ignores them.
"""

import asyncio
import dataclasses
import datetime
from typing import Any

from daemon import errors
from daemon.drill.progress import DrillFailedError, DrillStep
from daemon.kubernetes import flagger
from daemon.kubernetes.client import KubernetesClient
from daemon.model.resources import CANARIES, DEPLOYMENTS, Resource
from daemon.ownership import USER
from daemon.parsing import formats
from daemon.routing.kinds.istio import VIRTUAL_SERVICES_V1, VIRTUAL_SERVICES_V1BETA1

NAME = "pullback-drill"
"""The same for every drill, so that two drills in one namespace conflict, and roles can name the objects."""
LABEL = "pullback.dev/drill"
"""Marks all objects of drills."""
EXPIRES_ANNOTATION = "pullback.dev/drill-until"
"""On the Canary: after this time, the next drill deletes the objects."""
ID_ANNOTATION = "pullback.dev/drill-id"
"""The drill that created an object."""
WEIGHT = 50

_IMAGE = "registry.k8s.io/pause:3.10"
_PROMOTED_REVISION = "none"
_MAX_DELETE_ATTEMPTS, _RETRY_SECONDS = 4, 0.5

Json = dict[str, Any]


@dataclasses.dataclass(frozen=True, slots=True)
class DrillObject:
    """An object that a drill has created."""

    resource: Resource
    name: str
    uid: str
    identity: str
    expires_at: datetime.datetime | None

    def __str__(self) -> str:
        return f"{self.resource.kind} {self.name}"


class TestCanary:
    """Creates, updates and deletes the objects of the test canary in one namespace."""

    def __init__(self, client: KubernetesClient, namespace: str) -> None:
        self._client = client
        self._namespace = namespace
        self._routes = VIRTUAL_SERVICES_V1
        self._identity = ""

    async def delete_expired(self, now: datetime.datetime) -> None:
        """Deletes the objects of earlier drills. Raises PullbackError if another drill runs."""
        if not await self._is_served(VIRTUAL_SERVICES_V1):
            self._routes = VIRTUAL_SERVICES_V1BETA1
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

        The Canary comes first: its name is the lock between two drills.
        """
        expires_at = formats.format_time(now + datetime.timedelta(seconds=seconds))
        self._identity = identity
        try:
            await self._create(CANARIES, build_canary(self._namespace, identity, expires_at))
            await self._create(DEPLOYMENTS, build_deployment(self._namespace, identity))
            await self._create(self._routes, build_virtual_service(self._namespace, identity, self._routes))
            await self.write_phase("Progressing", identity, now)
        except errors.ExternalError as error:
            raise DrillFailedError(DrillStep.SETUP, f"cannot create the test canary: {error}") from error

    async def write_phase(self, phase: str, revision: str, now: datetime.datetime) -> None:
        """Writes the status that Flagger would write."""
        status = {"status": build_canary_status(phase, revision, now)}
        await self._client.merge(USER, CANARIES, self._namespace, NAME, status, subresource="status")

    async def restore_phase(self, now: datetime.datetime) -> bool:
        """Flagger sets a new Canary to ``Initializing`` once, even over a newer status. Returns whether it had."""
        if not self._identity:
            return False
        canaries, _ = await self._client.list(CANARIES, self._namespace, labels=f"{LABEL}=true")
        if not any((one.get("status") or {}).get("phase") == "Initializing" for one in canaries):
            return False
        await self.write_phase("Progressing", self._identity, now)
        return True

    async def read_weight(self) -> float:
        """Percent, from the route."""
        return weight_of(await self._client.get(self._routes, self._namespace, NAME))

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
        for resource in (CANARIES, DEPLOYMENTS, self._routes):
            items, _ = await self._client.list(resource, self._namespace, labels=f"{LABEL}=true")
            for item in items:
                metadata = item["metadata"]
                annotations = metadata.get("annotations") or {}
                found.append(DrillObject(
                    resource, metadata["name"], metadata["uid"], str(annotations.get(ID_ANNOTATION) or ""),
                    formats.parse_time(annotations.get(EXPIRES_ANNOTATION)),
                ))  # fmt: skip
        return found

    async def _is_served(self, resource: Resource) -> bool:
        try:
            await self._client.list(resource, self._namespace, limit=1)
        except errors.NotFound:
            return False
        return True

    async def _create(self, resource: Resource, document: Json) -> None:
        try:
            await self._client.create(USER, resource, self._namespace, document)
        except errors.AlreadyExists:
            raise errors.PullbackError(
                f"{resource.kind} {self._namespace}/{NAME} already exists, and no drill has created it"
            ) from None

    async def _delete(self, found: list[DrillObject]) -> list[str]:
        problems = []
        for one in found:
            try:
                await self._client.delete(USER, one.resource, self._namespace, one.name, uid=one.uid)
            except (errors.NotFound, errors.Conflict):
                continue  # already deleted, or replaced by another object
            except errors.ExternalError as error:
                problems.append(f"{one}: {error}")
        return problems


# -- documents


def build_canary(namespace: str, identity: str, expires_at: str) -> Json:
    return {
        "apiVersion": CANARIES.api_version,
        "kind": CANARIES.kind,
        "metadata": _metadata(namespace, identity, **{flagger.DRILL: "true", EXPIRES_ANNOTATION: expires_at}),
        "spec": {
            "suspend": True,  # Flagger changes no weight and creates no Service
            "provider": "istio",
            "targetRef": {"apiVersion": DEPLOYMENTS.api_version, "kind": DEPLOYMENTS.kind, "name": NAME},
            "service": {"port": 80},
            "analysis": {"interval": "1m", "threshold": 1, "maxWeight": WEIGHT, "stepWeight": WEIGHT},
        },
    }


def build_canary_status(phase: str, revision: str, now: datetime.datetime) -> Json:
    """The status in the form that Flagger writes."""
    time = now.astimezone(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    condition = {
        "type": "Promoted", "status": "False" if phase == "Failed" else "Unknown", "reason": phase,
        "message": "pullback drill", "lastTransitionTime": time, "lastUpdateTime": time,
    }  # fmt: skip
    return {
        "phase": phase, "canaryWeight": 0 if phase == "Failed" else WEIGHT, "failedChecks": 0, "iterations": 0,
        "lastAppliedSpec": revision, "lastPromotedSpec": _PROMOTED_REVISION, "lastTransitionTime": time,
        "trackedConfigs": {}, "conditions": [condition],
    }  # fmt: skip


def build_deployment(namespace: str, identity: str) -> Json:
    """Without pods. The pod template is always the same, so all drills share one CanaryRevision."""
    selector = {"app": NAME}
    security = {
        "allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}, "runAsNonRoot": True,
        "seccompProfile": {"type": "RuntimeDefault"},
    }  # fmt: skip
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


def build_virtual_service(namespace: str, identity: str, resource: Resource) -> Json:
    """For a host name that cannot exist (RFC 2606), and visible in this namespace only."""
    weights = [("primary", 100 - WEIGHT), ("canary", WEIGHT)]
    route = [{"destination": {"host": f"{NAME}-{role}"}, "weight": weight} for role, weight in weights]
    return {
        "apiVersion": resource.api_version,
        "kind": resource.kind,
        "metadata": _metadata(namespace, identity),
        "spec": {"hosts": [f"{NAME}.{namespace}.invalid"], "exportTo": ["."], "http": [{"route": route}]},
    }


def weight_of(virtual_service: Json) -> float:
    """Percent of the requests that the canary gets."""
    route = virtual_service["spec"]["http"][0]["route"]
    return float(sum(one.get("weight", 100) for one in route if one["destination"]["host"] == f"{NAME}-canary"))


def _metadata(namespace: str, identity: str, **annotations: str) -> Json:
    labels = {LABEL: "true", "app.kubernetes.io/managed-by": "pullback"}
    return {"namespace": namespace, "name": NAME, "labels": labels,
            "annotations": {ID_ANNOTATION: identity, **annotations}}  # fmt: skip
