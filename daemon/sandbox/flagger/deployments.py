"""Creates, checks, scales and promotes the two Deployments of a canary, as Flagger does.

Two effects are important for Pullback: a Deployment with 0 replicas counts as ready, and a canary that is not ready
ends the tick before any webhook is called.
"""

import asyncio
import copy
import uuid
from collections.abc import Callable
from datetime import datetime, timedelta

from daemon.kubernetes.flagger.tracked_configs import digest_data
from daemon.sandbox.flagger.api_client import (
    ApiClient,
    ApiError,
    HaltedError,
    deployment_path,
    object_path,
    resource_version,
)
from daemon.sandbox.flagger.canary import Canary
from daemon.sandbox.flagger.timeline import DEPLOYMENT, FLAGGER_ANNOTATIONS, Timeline, deployment_text
from daemon.util.parsing.json_types import MutableJson

SELECTOR_LABELS = ("app", "name", "app.kubernetes.io/name")
FLUX = "toolkit.fluxcd.io"

_CONFIG_KINDS = {"configMapRef": "configmap", "configMap": "configmap", "secretRef": "secret", "secret": "secret"}
_PROMOTE_ATTEMPTS = 5
_PROMOTE_PAUSE = 0.01


class NotReadyError(Exception):
    """A Deployment is not ready. ``is_final`` means that its progress deadline has passed."""

    def __init__(self, message: str, *, is_final: bool) -> None:
        super().__init__(message)
        self.is_final = is_final


class Deployments:
    """Reads and writes the target Deployment and the primary Deployment."""

    def __init__(self, api: ApiClient, timeline: Timeline, *, second: float, now: Callable[[], datetime]) -> None:
        self._api = api
        self._timeline = timeline
        self._second = second
        self._now = now

    async def template(self, canary: Canary) -> MutableJson:
        template: MutableJson = (await self._get(canary, canary.target))["spec"]["template"]
        return template

    async def read_configs(self, canary: Canary, template: MutableJson) -> dict[str, str]:
        """Return the hashes of the ConfigMaps and Secrets in ``envFrom`` and in volumes, as in ``trackedConfigs``."""
        spec = template["spec"]
        configs = {}
        sources = [one for container in spec["containers"] for one in container.get("envFrom") or ()]
        for source in (*sources, *(spec.get("volumes") or ())):
            for field in source.keys() & _CONFIG_KINDS.keys():
                kind = _CONFIG_KINDS[field]
                name = source[field].get("name") or source[field]["secretName"]
                found = await self._api.find(
                    object_path(group="", version="v1", namespace=canary.namespace, plural=f"{kind}s", name=name)
                )
                if found is not None:
                    configs[f"{kind}/{name}"] = digest_data(found.get("data"))
        return configs

    async def selector(self, canary: Canary) -> tuple[str, str]:
        """Return name and value of the label that selects the pods of the target."""
        return _selector(await self._get(canary, canary.target))

    async def ensure_primary(self, canary: Canary) -> None:
        """Create the primary as a copy of the target if it does not exist."""
        target = await self._get(canary, canary.target)
        if await self._api.find(deployment_path(canary.namespace, canary.primary)) is not None:
            return

        label, value = _selector(target)
        spec = copy.deepcopy(target["spec"])
        spec["replicas"] = spec.get("replicas") or 1
        spec["selector"] = {"matchLabels": {label: f"{value}-primary"}}
        spec["template"] = _primary_template(target, label, f"{value}-primary")
        annotations = {
            key: text for key, text in (target["metadata"].get("annotations") or {}).items() if FLUX not in key
        }
        body = {
            "apiVersion": "apps/v1",
            "kind": "Deployment",
            "metadata": {
                "name": canary.primary,
                "namespace": canary.namespace,
                "labels": {label: f"{value}-primary"},
                "annotations": annotations,
                "ownerReferences": [canary.owner_reference],
            },
            "spec": spec,
        }

        try:
            created = await self._api.create(deployment_path(canary.namespace), body)
        except ApiError as error:
            raise HaltedError(
                f"createPrimaryDeployment failed: creating deployment {canary.primary}.{canary.namespace}"
                f" failed: {error}"
            ) from error
        self._timeline.add(canary.key, DEPLOYMENT, deployment_text(created))

    async def ensure_services(self, canary: Canary, names: dict[str, str]) -> None:
        """Create missing Services. ``names`` maps the name to a suffix of the label value of the pods."""
        label, value = await self.selector(canary)
        port = int(canary.service.get("port", 80))
        for name, suffix in names.items():
            if (
                await self._api.find(
                    object_path(group="", version="v1", namespace=canary.namespace, plural="services", name=name)
                )
                is not None
            ):
                continue

            body = {
                "apiVersion": "v1",
                "kind": "Service",
                "metadata": {
                    "name": name,
                    "namespace": canary.namespace,
                    "labels": {label: name},
                    "annotations": dict(FLAGGER_ANNOTATIONS),
                    "ownerReferences": [canary.owner_reference],
                },
                "spec": {
                    "type": "ClusterIP",
                    "selector": {label: value + suffix},
                    "ports": [
                        {
                            "name": canary.service.get("portName") or "http",
                            "protocol": "TCP",
                            "port": port,
                            "targetPort": canary.service.get("targetPort", port),
                        }
                    ],
                },
            }

            try:
                await self._api.create(object_path("", "v1", canary.namespace, "services"), body)
            except ApiError as error:
                raise HaltedError(f"service {name}.{canary.namespace} create error: {error}") from error

    async def check_primary(self, canary: Canary) -> None:
        """Raise NotReadyError if the primary is not ready. As in Flagger, a primary with 0 replicas is ready."""
        found = await self._get(canary, canary.primary)
        reason = self._not_ready_reason(found, canary.deadline, canary.ready_threshold("primary"))
        if reason is not None:
            text, is_final = reason
            raise NotReadyError(f"{canary.primary}.{canary.namespace} not ready: {text}", is_final=is_final)

    async def check_canary(self, canary: Canary) -> None:
        found = await self._get(canary, canary.target)
        reason = self._not_ready_reason(found, canary.deadline, canary.ready_threshold("canary"))
        if reason is not None:
            text, is_final = reason
            raise NotReadyError(f"canary deployment {canary.target_full_name} not ready: {text}", is_final=is_final)

    async def scale_to_zero(self, canary: Canary) -> None:
        found = await self._get(canary, canary.target)
        await self._scale(canary, found, 0)

    async def scale_from_zero(self, canary: Canary) -> None:
        """Scale to the replicas in the target, or if they are 0, to the replicas of the primary."""
        found = await self._get(canary, canary.target)
        replicas = int(found["spec"].get("replicas", 1))
        if replicas == 0:
            replicas = 1
            if not canary.has_autoscaler:
                primary = await self._get(canary, canary.primary)
                replicas = int(primary["spec"].get("replicas", 1)) or 1
        await self._scale(canary, found, replicas)

    async def promote(self, canary: Canary) -> None:
        """Copy the template of the target into the primary, and also its replicas, even if they are 0."""
        for attempt in range(_PROMOTE_ATTEMPTS):
            target = await self._get(canary, canary.target)
            primary = await self._get(canary, canary.primary)

            label, value = _selector(target)
            body = copy.deepcopy(primary)
            for option in ("progressDeadlineSeconds", "minReadySeconds", "revisionHistoryLimit", "strategy"):
                if option in target["spec"]:
                    body["spec"][option] = target["spec"][option]
            if not canary.has_autoscaler:
                body["spec"]["replicas"] = target["spec"].get("replicas", 1)
            body["spec"]["template"] = _primary_template(target, label, f"{value}-primary")
            body["metadata"]["annotations"] = {}
            body["metadata"]["labels"] = {label: f"{value}-primary"}

            try:
                stored = await self._api.replace(deployment_path(canary.namespace, canary.primary), body)
            except ApiError as error:
                if error.is_conflict and attempt + 1 < _PROMOTE_ATTEMPTS:
                    await asyncio.sleep(_PROMOTE_PAUSE)
                    continue
                raise HaltedError(
                    f"updating deployment {canary.primary}.{canary.namespace} template spec failed: {error}"
                ) from error
            self._timeline.add(canary.key, DEPLOYMENT, deployment_text(stored))
            return

    def _not_ready_reason(self, found: MutableJson, deadline: int, threshold: int) -> tuple[str, bool] | None:
        return not_ready_reason(found, timedelta(seconds=deadline * self._second), threshold, self._now())

    async def _scale(self, canary: Canary, found: MutableJson, replicas: int) -> None:
        name = str(found["metadata"]["name"])
        try:
            stored = await self._api.merge(deployment_path(canary.namespace, name), {"spec": {"replicas": replicas}})
        except ApiError as error:
            raise HaltedError(f"deployment {name}.{canary.namespace} patch query error: {error}") from error
        if resource_version(stored) != resource_version(found):
            self._timeline.add(canary.key, DEPLOYMENT, deployment_text(stored))

    async def _get(self, canary: Canary, name: str) -> MutableJson:
        try:
            return await self._api.get(deployment_path(canary.namespace, name))
        except ApiError as error:
            raise HaltedError(f"deployment {name}.{canary.namespace} get query error: {error}") from error


def not_ready_reason(found: MutableJson, deadline: timedelta, threshold: int, now: datetime) -> tuple[str, bool] | None:
    """Return why a Deployment is not ready, and whether its deadline has passed; None if it is ready."""
    status = found.get("status") or {}
    if int(found["metadata"].get("generation", 0)) > int(status.get("observedGeneration", 0)):
        return (
            "waiting for rollout to finish: observed deployment generation less than desired generation",
            False,
        )

    conditions = {condition["type"]: condition for condition in status.get("conditions") or ()}
    if (conditions.get("Progressing") or {}).get("reason") == "ProgressDeadlineExceeded":
        return f'deployment "{found["metadata"]["name"]}" exceeded its progress deadline', True
    is_final = "Progressing" in conditions and _is_deadline_exceeded(conditions.get("Available") or {}, deadline, now)

    desired = int(found["spec"].get("replicas", 1))
    updated = int(status.get("updatedReplicas", 0))
    pods = int(status.get("replicas", 0))
    available = int(status.get("availableReplicas", 0))
    required = int(updated * threshold / 100)
    if updated < desired:
        text = f"{updated} out of {desired} new replicas have been updated"
    elif pods > updated:
        text = f"{pods - updated} old replicas are pending termination"
    elif available < required:
        text = f"{available} of {required} (readyThreshold {threshold}%) updated replicas are available"
    else:
        return None
    return f"waiting for rollout to finish: {text}", is_final


def _is_deadline_exceeded(available: MutableJson, deadline: timedelta, now: datetime) -> bool:
    if available.get("status") != "False" or available.get("reason") != "MinimumReplicasUnavailable":
        return False
    return datetime.fromisoformat(available["lastUpdateTime"]) + deadline < now


def _selector(found: MutableJson) -> tuple[str, str]:
    labels = (found["spec"].get("selector") or {}).get("matchLabels") or {}
    for label in SELECTOR_LABELS:
        if label in labels:
            return label, str(labels[label])
    metadata = found["metadata"]
    raise HaltedError(
        f"deployment {metadata['name']}.{metadata['namespace']} spec.selector.matchLabels must contain one of"
        f" [{' '.join(SELECTOR_LABELS)}]"
    )


def _primary_template(target: MutableJson, label: str, value: str) -> MutableJson:
    template: MutableJson = copy.deepcopy(target["spec"]["template"])
    metadata = template.setdefault("metadata", {})
    metadata["labels"] = {**(metadata.get("labels") or {}), label: value}
    # The new ID causes a rolling update of the primary even if the template is unchanged.
    metadata["annotations"] = {**(metadata.get("annotations") or {}), "flagger-id": str(uuid.uuid4())}
    return template
