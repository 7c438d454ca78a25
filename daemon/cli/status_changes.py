"""Reads what the version of a canary changes, for ``pullback status NAME``.

After a promotion, the log says which version has replaced which (invariant 25). The workloads can mislead then, because
people restart stable, or deploy to it past the canary. They decide only before a promotion, or if the log lacks it.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from daemon.cluster.policy.revisions import find_current
from daemon.cluster.store import Store
from daemon.follow_ups.evidence.clients.summary import redact_templates
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.workloads.pod_templates import list_templates
from daemon.model.canary import Canary, CanaryPhase, CanaryRef
from daemon.model.resources import DEPLOYMENTS
from daemon.monitoring.request_metrics.description import is_rollout
from daemon.oncall.status.policy.template_changes import describe_changes
from daemon.util import errors, redaction

type _Templates = Sequence[Mapping[str, Any]]
"""The pod templates of the last good version and of the new one. Fewer if one is unknown."""
type _Specs = tuple[tuple[tuple[str, ...], str], ...]
"""``Version.spec`` of a replaced version and of its successor."""


class ChangeReader:
    """Reads once for each state of a release, so that ``--watch`` can ask for every frame."""

    def __init__(self, client: KubernetesClient, store: Store, secret_patterns: Sequence[str]) -> None:
        self._client = client
        self._store = store
        self._patterns = (*redaction.DEFAULT_PATTERNS, *secret_patterns)
        self._known: dict[tuple[CanaryRef, str, CanaryPhase, bool, _Specs], list[str] | None] = {}

    async def add_to(self, document: dict[str, Any]) -> None:
        """Gives each canary the field ``changes``. It is None if they are unknown."""
        for one in document["canaries"]:
            canary = self._store.canary(CanaryRef(one["namespace"], one["name"]))
            if canary is not None:
                is_recorded = canary.configuration.find(canary.release) is not None
                key = canary.ref, canary.release, canary.phase, is_recorded, self._find_promotion(canary)
                if key not in self._known:
                    self._known[key] = await self._describe(canary)
                one["changes"] = self._known[key]

    async def _describe(self, canary: Canary) -> list[str] | None:
        read_workloads = self._read_rollout if is_rollout(canary) else self._read_deployments
        try:
            templates = await self._read_promotion(canary) or await read_workloads(canary)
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
            changes.append(f"possibly the data of {', '.join(canary.tracked_configs)}")
        return changes

    def _find_promotion(self, canary: Canary) -> _Specs:
        """Empty unless the log ends with the present release. It falls behind while no leader runs."""
        serving = canary.configuration.serving
        previous = canary.configuration.previous
        if serving is None or previous is None or canary.is_under_analysis:
            return ()
        if canary.has_controller:
            # A restart is a release of its own there, which has changed nothing.
            is_logged = serving.release == canary.release and not serving.is_repeated
        else:
            # A canary at 0% can also wait, or be rolled back.
            record = find_current(self._store.revisions(canary.ref), canary)
            is_promoted = record is not None and record.promoted_at is not None
            stable = self._store.stable_workload(canary)
            is_logged = is_promoted and stable is not None and serving.version.has_spec_of(stable.identity)
        return (previous.version.spec, serving.version.spec) if is_logged else ()

    async def _read_promotion(self, canary: Canary) -> _Templates:
        """Empty unless ReplicaSets still have both versions."""
        specs = self._find_promotion(canary)
        if not specs or (workload := self._store.reverted_workload(canary)) is None:
            return ()
        # A Rollout owns the ReplicaSets also if a Deployment has its template.
        owner_uid = canary.uid if is_rollout(canary) else workload.uid
        templates = await list_templates(self._client, canary.workload_namespace, owner_uid)
        by_spec = {template.identity.spec: template.document for template in templates}
        return [by_spec[spec] for spec in specs] if by_spec.keys() >= set(specs) else ()

    async def _read_rollout(self, canary: Canary) -> _Templates:
        found = await list_templates(self._client, canary.ref.namespace, canary.uid)
        templates = {one.revision: one.document for one in found}
        previous = canary.promoted_revision
        if previous == canary.revision:
            others = (one for one in self._store.revisions(canary.ref) if one.revision != canary.revision)
            promoted = sorted((one.promoted_at, one.revision) for one in others if one.promoted_at is not None)
            previous = promoted[-1][1] if promoted else ""
        return [templates[one] for one in (previous, canary.revision) if one in templates]

    async def _read_deployments(self, canary: Canary) -> _Templates:
        namespace = canary.workload_namespace
        names = (canary.stable_workload, canary.workload)
        if not all(names):
            return ()
        stable, new = [await self._client.get(DEPLOYMENTS, namespace, name) for name in names]
        templates = stable["spec"]["template"], new["spec"]["template"]
        is_candidate = canary.is_under_analysis or (canary.phase is CanaryPhase.FAILED and not canary.promotion_failed)
        if is_candidate or describe_changes(*templates):
            return templates
        # After a promotion, only an earlier ReplicaSet has the last good version.
        return [one.document for one in await list_templates(self._client, namespace, stable["metadata"]["uid"])][-2:]
