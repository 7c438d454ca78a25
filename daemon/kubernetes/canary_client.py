"""Writes annotations and settings of the object that describes a canary: ``Canary``, ``Rollout`` or a route object.

A VirtualService of a Flagger canary is never annotated: Flagger removes unknown annotations and resets the weights.
"""

import dataclasses
import datetime
import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from daemon.compat import stored
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.flagger import ABSENT, SAVED_DEADLINE, read_canary
from daemon.model import annotations as model_annotations
from daemon.model import errors, formats, steps
from daemon.model.canary import AlertPause, Approval, Canary, CanaryRef, Controller
from daemon.model.resources import CANARIES, ROLLOUTS, Resource, is_not_newer
from daemon.ownership import Actor
from daemon.routing.kinds import ROUTE_KINDS

_MAX_ALERTNAME_LENGTH = 256
_FINGERPRINT = re.compile(r"[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?")


class KubernetesCanaryClient:
    """Implements ``protocols.CanaryClient``."""

    def __init__(self, client: KubernetesClient, find_canary: Callable[[CanaryRef], Canary | None]) -> None:
        """``find_canary`` returns the canary as last observed. It determines the kind of the object."""
        self._client = client
        self._find_canary = find_canary

    async def annotate(self, canary: Canary, annotations: Mapping[str, str | None]) -> Canary:
        """Writes annotations on behalf of a person. Raises Conflict if the object has changed."""
        return await self._annotate(canary.ref, annotations, resource_version=canary.resource_version)

    async def add_alert_pause(self, canary: CanaryRef, pause: AlertPause) -> Canary:
        value = f"{pause.revision} {formats.format_time(pause.starts_at)} {pause.alertname[:_MAX_ALERTNAME_LENGTH]}"
        return await self._annotate(canary, {_pause_annotation(pause.fingerprint): value})

    async def remove_alert_pauses(self, canary: CanaryRef, fingerprints: Sequence[str]) -> Canary:
        return await self._annotate(canary, {_pause_annotation(fingerprint): None for fingerprint in fingerprints})

    async def mark_approval_used(
        self, canary: CanaryRef, approval: Approval, analysis_started_at: datetime.datetime
    ) -> Canary:
        current = await self._read(canary)
        if current.approval is None or current.approval.key != approval.key:
            raise errors.Conflict(f"the approval on {current.object_kind.kind} {canary} has changed")
        use = f"{approval.key} {formats.format_time(analysis_started_at)}"
        annotations = {model_annotations.APPROVED_USED: use}
        return await self._annotate(canary, annotations, resource_version=current.resource_version)

    async def remove_advance_request(self, canary: Canary) -> Canary:
        names = (model_annotations.ADVANCE_TO, model_annotations.ADVANCE_BY, model_annotations.ADVANCE_REVISION)
        return await self.annotate(canary, dict.fromkeys(names))

    async def bind_advance_request(self, canary: Canary) -> Canary:
        return await self.annotate(canary, {model_annotations.ADVANCE_REVISION: canary.revision})

    async def save_paused_weight(self, canary: Canary, weight: float | None) -> Canary:
        return await self.annotate(canary, {model_annotations.PAUSED_WEIGHT: None if weight is None else f"{weight:g}"})

    async def shorten_deadline(self, canary: CanaryRef, original: int | None, seconds: int) -> Canary:
        annotation = ABSENT if original is None else str(original)
        return await self._write_deadline(canary, original, seconds, annotation)

    async def restore_deadline(self, canary: CanaryRef, expected: int | None, original: int | None) -> Canary:
        await self._write_deadline(canary, expected, original, None)
        actor = Actor(canary.namespace)
        return read_canary(await self._client.release_fields(actor, CANARIES, canary.namespace, canary.name))

    async def _write_deadline(
        self, canary: CanaryRef, expected: int | None, seconds: int | None, annotation: str | None
    ) -> Canary:
        """Writes the deadline and the annotation with the original value together, so that neither can be lost."""
        current = read_canary(await self._client.get(CANARIES, canary.namespace, canary.name))
        if current.progress_deadline != expected:
            raise errors.Conflict(f"the progress deadline of Canary {canary} has changed")
        body: dict[str, Any] = {
            "metadata": {
                "resourceVersion": current.resource_version,
                "annotations": stored.write_annotation(SAVED_DEADLINE, annotation),
            },
            "spec": {"progressDeadlineSeconds": seconds},
        }
        actor = Actor(canary.namespace)
        return read_canary(await self._client.merge(actor, CANARIES, canary.namespace, canary.name, body))

    async def abort(self, canary: CanaryRef) -> Canary:
        known, actor = self._find_canary(canary), Actor(canary.namespace)
        resource, patch = _find_resource(known), steps.ABORT_ROLLOUT_PATCH
        try:
            document = await self._client.merge(
                actor, resource, canary.namespace, canary.name, patch, subresource="status"
            )
        except errors.NotFound:
            # Argo Rollouts can be installed without the status subresource.
            document = await self._client.merge(actor, resource, canary.namespace, canary.name, patch)
        return self._to_canary(canary, known, document)

    async def _read(self, ref: CanaryRef) -> Canary:
        known = self._find_canary(ref)
        document = await self._client.get(_find_resource(known), ref.namespace, ref.name)
        return self._to_canary(ref, known, document)

    async def _annotate(
        self, ref: CanaryRef, annotations: Mapping[str, str | None], *, resource_version: str = ""
    ) -> Canary:
        body: dict[str, Any] = {"metadata": {"annotations": dict(annotations)}}
        if resource_version:
            body["metadata"]["resourceVersion"] = resource_version
        known = self._find_canary(ref)
        if known is not None and known.controller is Controller.ARGO:
            body |= _pause_rollout(known, annotations)
        document = await self._client.merge(Actor(ref.namespace), _find_resource(known), ref.namespace, ref.name, body)
        return self._to_canary(ref, known, document)

    def _to_canary(self, ref: CanaryRef, known: Canary | None, document: Mapping[str, Any]) -> Canary:
        """The canary after a request. ``known`` is the canary before it.

        Without Flagger only the annotations come from the response. All other fields come from the cache, which can
        have received newer objects during the request. Raises NotFound if the canary was removed from the cache.
        """
        if known is None or known.controller is Controller.FLAGGER:
            return read_canary(document)
        current, metadata = self._find_canary(ref), document["metadata"]
        version = str(metadata.get("resourceVersion", ""))
        if current is None:
            raise errors.NotFound(f"{known.object_kind.kind} {ref} no longer describes a canary")
        is_outdated = version != current.resource_version and is_not_newer(version, current.resource_version)
        if current.object_kind != known.object_kind or is_outdated:
            return current
        return dataclasses.replace(
            current,
            resource_version=version,
            abort_requested=current.abort_requested or bool((document.get("status") or {}).get("abort")),
            **model_annotations.read(metadata.get("annotations") or {}),
        )


def _find_resource(canary: Canary | None) -> Resource:
    """The resource of the canary's object. An unknown canary counts as a Flagger ``Canary``."""
    if canary is None or canary.controller is Controller.FLAGGER:
        return CANARIES
    if canary.controller is Controller.ARGO:
        return ROLLOUTS
    versions = ROUTE_KINDS[canary.object_kind.kind].resources
    return next((one for one in versions if one.api_version == canary.object_kind.api_version), versions[0])


def _pause_rollout(rollout: Canary, annotations: Mapping[str, str | None]) -> dict[str, Any]:
    """The change of ``spec.paused`` that belongs to a change of pauses. Empty if no pause changes.

    Argo Rollouts has no gates, so Pullback pauses the Rollout itself while there is at least one pause.
    """
    fingerprints = {pause.fingerprint for pause in rollout.active_alert_pauses}
    paused, has_change = rollout.paused, False
    for name, value in annotations.items():
        if name == model_annotations.PAUSED:
            paused, has_change = value is not None, True
        elif name.startswith(model_annotations.ALERT_PAUSE_PREFIX):
            fingerprint, has_change = name.removeprefix(model_annotations.ALERT_PAUSE_PREFIX), True
            fingerprints = fingerprints | {fingerprint} if value is not None else fingerprints - {fingerprint}
    return {"spec": {"paused": paused or bool(fingerprints)}} if has_change else {}


def _pause_annotation(fingerprint: str) -> str:
    # Fingerprints of Alertmanager are valid. The webhook parser replaces those of other senders.
    if not _FINGERPRINT.fullmatch(fingerprint):
        raise ValueError(f"{fingerprint!r} is not allowed in the name of an annotation")
    return model_annotations.ALERT_PAUSE_PREFIX + fingerprint
