"""Keeps a pod that does not start for the evidence. A controller removes it before the rollback has a record."""

import asyncio
import contextlib
from collections.abc import Callable, Mapping, Sequence

from daemon.follow_ups.evidence.clients import store, summary
from daemon.follow_ups.evidence.clients.collector import EvidenceCollector, EvidenceLimits
from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import Canary, CanaryRef
from daemon.model.pod_start import PodStart
from daemon.model.resources import CANARY_REVISIONS, CONFIG_MAPS
from daemon.model.revision import CanaryRevision, newest
from daemon.model.rollback import Rollback
from daemon.model.rollback_status import shorten_name
from daemon.traffic.ownership import Actor
from daemon.util import errors
from daemon.util.parsing.json_types import Json
from daemon.util.parsing.lenient import at, sequence, string_map
from daemon.util.redaction import Redactor, remove_control_characters

_TIMEOUT_SECONDS = 5.0
"""The time limit for reading the logs, and again for their redaction."""


class KeptPods:
    """Stores a pod that does not start in a ``ConfigMap`` that the ``CanaryRevision`` owns, so that another leader
    finds it."""

    def __init__(
        self,
        client: KubernetesClient,
        limits: EvidenceLimits,
        redactor: Redactor,
        find_revisions: Callable[[CanaryRef], Sequence[CanaryRevision]],
    ) -> None:
        self._client = client
        self._limits = limits
        self._redactor = redactor
        self._find_revisions = find_revisions

    async def keep(self, canary: Canary, record: CanaryRevision, start: PodStart, pod: Json) -> str:
        """Stores the state and the logs of the pod, and returns the name of the ConfigMap. Implements ``PodKeeper`` of
        ``daemon.release.pod_start.task``."""
        name = shorten_name(record.name, f"-{record.attempt}-{start.cause.lower()}")
        # People who may read the record's namespace may not read the logs of another one.
        if name == start.config_map or canary.workload_namespace != record.namespace:
            return start.config_map

        collected = await EvidenceCollector(self._client, self._limits, canary).collect_logs(pod, _TIMEOUT_SECONDS)
        deadline = asyncio.get_running_loop().time() + _TIMEOUT_SECONDS
        logs = await store.redact_logs(collected, self._redactor, self._limits, deadline)
        if collected.missing and not logs and start.container:
            raise errors.Unavailable(collected.missing[0])

        state = remove_control_characters("\n".join(summary.describe_pod(pod, self._redactor, self._limits)))
        data = store.fit_texts(
            {store.KEPT_POD: state}, logs, log_bytes=self._limits.log_bytes, total_bytes=self._limits.total_bytes
        )
        with contextlib.suppress(errors.AlreadyExists):
            await self._client.create(
                Actor(record.namespace), CONFIG_MAPS, record.namespace, _build(record, name, data)
            )
        return name

    async def read(self, rollback: Rollback) -> Mapping[str, str]:
        """What was kept of the rollback's revision. Raises ExternalError."""
        records = self._find_revisions(rollback.canary)
        record = newest(record for record in records if record.revision == rollback.revision)
        if record is None or record.pod_start is None or not record.pod_start.config_map:
            return {}
        document = await self._client.get(CONFIG_MAPS, record.namespace, record.pod_start.config_map)
        is_own = any(at(owner, "uid") == record.uid for owner in sequence(at(document, "metadata", "ownerReferences")))
        return string_map(document.get("data")) if is_own else {}


def _build(record: CanaryRevision, name: str, data: Mapping[str, str]) -> Json:
    owner = {
        "apiVersion": CANARY_REVISIONS.api_version,
        "kind": CANARY_REVISIONS.kind,
        "name": record.name,
        "uid": record.uid,
    }
    return {
        "apiVersion": CONFIG_MAPS.api_version,
        "kind": CONFIG_MAPS.kind,
        "metadata": {
            "namespace": record.namespace,
            "name": name,
            "labels": {"app.kubernetes.io/managed-by": "pullback"},
            "ownerReferences": [owner],
        },
        "immutable": True,
        "data": data,
    }
