"""Reads what the version of a canary changes, for ``pullback status NAME``."""

from collections.abc import Mapping, Sequence
from typing import Any

from daemon import errors, redaction
from daemon.core.cluster.store import Store
from daemon.features.evidence.clients.summary import redact_templates
from daemon.features.status.policy.template_changes import describe_changes
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.pod_templates import list_templates
from daemon.model.canary import Canary, CanaryPhase, CanaryRef
from daemon.model.resources import DEPLOYMENTS
from daemon.request_metrics.description import is_rollout

_Templates = Sequence[Mapping[str, Any]]
"""The pod templates of the last good version and of the new one. Fewer if one is unknown."""


class ChangeReader:
    """Reads once for each state of a release, so that ``--watch`` can ask for every frame."""

    def __init__(self, client: KubernetesClient, store: Store, secret_patterns: Sequence[str]) -> None:
        self._client = client
        self._store = store
        self._patterns = (*redaction.DEFAULT_PATTERNS, *secret_patterns)
        self._known: dict[tuple[CanaryRef, str, CanaryPhase, bool], list[str] | None] = {}

    async def add_to(self, document: dict[str, Any]) -> None:
        """Gives each canary the field ``changes``. It is None if they are unknown."""
        for one in document["canaries"]:
            canary = self._store.canary(CanaryRef(one["namespace"], one["name"]))
            if canary is not None:
                is_recorded = canary.configuration.find(canary.release) is not None
                key = canary.ref, canary.release, canary.phase, is_recorded
                if key not in self._known:
                    self._known[key] = await self._describe(canary)
                one["changes"] = self._known[key]

    async def _describe(self, canary: Canary) -> list[str] | None:
        try:
            templates = await (self._read_rollout(canary) if is_rollout(canary) else self._read_deployments(canary))
        except errors.ExternalError:
            return None
        redacted = redact_templates(templates, redaction.Redactor(redaction.compile_patterns(self._patterns)))
        changes = describe_changes(*redacted) if len(redacted) == 2 else None
        recorded = canary.configuration.find(canary.release)
        if recorded is not None and recorded.has_new_content:
            return [*map(str, recorded.changes), *(changes or ())]
        is_compared = canary.is_under_analysis and canary.configuration.serving is not None
        has_new_config = canary.stable_config_digests not in {"", canary.config_digests}
        if changes is not None and canary.tracked_configs and (has_new_config or not (changes or is_compared)):
            changes.append(f"possibly the content of {', '.join(canary.tracked_configs)}")
        return changes

    async def _read_rollout(self, canary: Canary) -> _Templates:
        found = await list_templates(self._client, canary.ref.namespace, canary.uid)
        templates, previous = {one.revision: one.document for one in found}, canary.promoted_revision
        if previous == canary.revision:
            others = (one for one in self._store.revisions(canary.ref) if one.revision != canary.revision)
            promoted = sorted((one.promoted_at, one.revision) for one in others if one.promoted_at is not None)
            previous = promoted[-1][1] if promoted else ""
        return [templates[one] for one in (previous, canary.revision) if one in templates]

    async def _read_deployments(self, canary: Canary) -> _Templates:
        namespace, names = canary.workload_namespace, (canary.stable_workload, canary.workload)
        if not all(names):
            return ()
        stable, new = [await self._client.get(DEPLOYMENTS, namespace, name) for name in names]
        templates = stable["spec"]["template"], new["spec"]["template"]
        is_candidate = canary.is_under_analysis or (canary.phase is CanaryPhase.FAILED and not canary.promotion_failed)
        if is_candidate or describe_changes(*templates):
            return templates
        # After a promotion, only an earlier ReplicaSet has the last good version.
        return [one.document for one in await list_templates(self._client, namespace, stable["metadata"]["uid"])][-2:]
