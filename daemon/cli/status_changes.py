"""Reads what the version of a canary changes, for ``pullback status NAME``.

- After a promotion, the log of versions says which version has replaced which (invariant 25).
- The workloads can mislead then, because people restart stable, or deploy to it past the canary.
- So the workloads decide only before a promotion, or if the log lacks it.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from daemon.cluster.policy.revisions import find_current
from daemon.cluster.store import Store
from daemon.follow_ups.evidence.clients.summary import redact_templates
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.workloads.pod_templates import list_templates
from daemon.model.canary import Canary, CanaryPhase, CanaryRef
from daemon.model.configuration import RecordedVersion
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
        for entry in document["canaries"]:
            canary = self._store.canary(CanaryRef(entry["namespace"], entry["name"]))
            if canary is not None:
                entry["changes"] = await self._describe_once(canary)

    async def _describe_once(self, canary: Canary) -> list[str] | None:
        """The changes of the canary. They are read again only when the state of its release has changed."""
        is_recorded = canary.configuration.find(canary.release) is not None
        state = canary.ref, canary.release, canary.phase, is_recorded, self._find_promotion(canary)
        if state not in self._known:
            self._known[state] = await self._describe(canary)
        return self._known[state]

    async def _describe(self, canary: Canary) -> list[str] | None:
        """The changes of the ConfigMaps and of the pod template, without secrets. None if they are unknown."""
        read_workloads = self._read_rollout if is_rollout(canary) else self._read_deployments
        try:
            templates = await self._read_promotion(canary) or await read_workloads(canary)
        except errors.ExternalError:
            return None

        redacted = redact_templates(templates, redaction.Redactor(redaction.compile_patterns(self._patterns)))
        template_changes = describe_changes(*redacted) if len(redacted) == 2 else None
        return _add_config_changes(canary, template_changes)

    def _find_promotion(self, canary: Canary) -> _Specs:
        """The specs of the two versions in the last promotion. Empty unless the log ends with the present release.

        The log falls behind while no leader runs.
        """
        serving = canary.configuration.serving
        previous = canary.configuration.previous
        if serving is None or previous is None or canary.is_under_analysis:
            return ()
        if not self._is_present_release(canary, serving):
            return ()
        return previous.version.spec, serving.version.spec

    def _is_present_release(self, canary: Canary, serving: RecordedVersion) -> bool:
        """Whether the canary's present release has brought ``serving``, the stable version in the log."""
        if canary.has_controller:
            # A restart is a release of its own there, which has changed nothing.
            return serving.release == canary.release and not serving.is_repeated

        # A canary at 0% can also wait, or be rolled back.
        record = find_current(self._store.revisions(canary.ref), canary)
        is_promoted = record is not None and record.promoted_at is not None
        stable = self._store.stable_workload(canary)
        return is_promoted and stable is not None and serving.version.has_spec_of(stable.identity)

    async def _read_promotion(self, canary: Canary) -> _Templates:
        """The templates of the promotion that the log shows. Empty unless ReplicaSets still have both versions."""
        specs = self._find_promotion(canary)
        if not specs or (workload := self._store.reverted_workload(canary)) is None:
            return ()

        # A Rollout owns the ReplicaSets also if a Deployment has its template.
        owner_uid = canary.uid if is_rollout(canary) else workload.uid
        templates = await list_templates(self._client, canary.workload_namespace, owner_uid)
        by_spec = {template.identity.spec: template.document for template in templates}
        return [by_spec[spec] for spec in specs] if by_spec.keys() >= set(specs) else ()

    async def _read_rollout(self, canary: Canary) -> _Templates:
        """The templates of the last good revision and the present one, from the ReplicaSets of a Rollout."""
        templates = await list_templates(self._client, canary.ref.namespace, canary.uid)
        by_revision = {template.revision: template.document for template in templates}
        revisions = self._find_last_good_revision(canary), canary.revision
        return [by_revision[revision] for revision in revisions if revision in by_revision]

    def _find_last_good_revision(self, canary: Canary) -> str:
        """The revision that the present one replaces or has replaced. Empty if it is unknown."""
        if canary.promoted_revision != canary.revision:
            return canary.promoted_revision

        others = (record for record in self._store.revisions(canary.ref) if record.revision != canary.revision)
        promotions = [(record.promoted_at, record.revision) for record in others if record.promoted_at is not None]
        if not promotions:
            return ""
        _, last_promoted = max(promotions)
        return last_promoted

    async def _read_deployments(self, canary: Canary) -> _Templates:
        """The templates of the last good version and the new one, from the Deployments of stable and canary."""
        namespace = canary.workload_namespace
        names = (canary.stable_workload, canary.workload)
        if not all(names):
            return ()

        stable, new = [await self._client.get(DEPLOYMENTS, namespace, name) for name in names]
        templates = stable["spec"]["template"], new["spec"]["template"]
        has_failed_analysis = canary.phase is CanaryPhase.FAILED and not canary.promotion_failed
        if canary.is_under_analysis or has_failed_analysis or describe_changes(*templates):
            return templates

        # After a promotion, only an earlier ReplicaSet has the last good version.
        history = await list_templates(self._client, namespace, stable["metadata"]["uid"])
        return [template.document for template in history[-2:]]


def _add_config_changes(canary: Canary, template_changes: list[str] | None) -> list[str] | None:
    """The changes of the pod template, together with what is known or suspected about ConfigMaps and Secrets."""
    recorded = canary.configuration.find(canary.release)
    if recorded is not None and recorded.has_new_content:
        return [*map(str, recorded.changes), *(template_changes or ())]
    if template_changes is None or not canary.tracked_configs:
        return template_changes

    has_new_digests = canary.stable_config_digests not in {"", canary.config_digests}
    is_compared_by_log = canary.is_under_analysis and canary.configuration.serving is not None
    is_unexplained = not template_changes and not is_compared_by_log
    if has_new_digests or is_unexplained:
        return [*template_changes, f"possibly the data of {', '.join(canary.tracked_configs)}"]
    return template_changes
