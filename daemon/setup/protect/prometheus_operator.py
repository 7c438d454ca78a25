"""Where the Prometheus operator expects rules and monitors. The operator of VictoriaMetrics converts all of them."""

import dataclasses
from collections.abc import Mapping, Sequence
from typing import Any

from daemon.model.resources import Resource
from daemon.monitoring.request_metrics.spellings import Series
from daemon.setup.protect import changes, label_selectors
from daemon.setup.protect.changes import Change, MissingError
from daemon.setup.protect.installation import ADDED_FOR, Installation
from daemon.setup.protect.monitoring import OPENSHIFT_NAMESPACE
from daemon.util.parsing.lenient import at, mapping, text

_GROUP = "monitoring.coreos.com"
PROMETHEUSES = Resource(_GROUP, "v1", "prometheuses", "Prometheus")
PROMETHEUS_RULES = Resource(_GROUP, "v1", "prometheusrules", "PrometheusRule")
POD_MONITORS = Resource(_GROUP, "v1", "podmonitors", "PodMonitor")
SERVICE_MONITORS = Resource(_GROUP, "v1", "servicemonitors", "ServiceMonitor")
_FIELDS = {PROMETHEUS_RULES: "rule", POD_MONITORS: "podMonitor", SERVICE_MONITORS: "serviceMonitor"}


@dataclasses.dataclass(frozen=True, slots=True)
class Operator:
    """Places rules and monitors where the operator's Prometheus loads them.

    ``spec`` is that of the ``Prometheus`` object in ``namespace``. It is empty if there is none.
    """

    installation: Installation
    namespace: str
    spec: Mapping[str, Any]

    @classmethod
    async def find(cls, installation: Installation, namespace: str) -> Operator:
        """Finds the ``Prometheus`` object. ``namespace`` is that of the queried Service, or empty. Raises
        ``ExternalError``."""
        for scope in dict.fromkeys((namespace or None, None)):
            found = await changes.find_all(installation.client, PROMETHEUSES, scope)
            for one in sorted(found, key=lambda one: "ruleSelector" not in one["spec"]):
                if one["metadata"]["namespace"] != OPENSHIFT_NAMESPACE:  # that one monitors only the platform
                    return cls(installation, one["metadata"]["namespace"], one["spec"])
        if namespace == OPENSHIFT_NAMESPACE:
            raise MissingError(
                "OpenShift monitors no user workloads; set enableUserWorkload in cluster-monitoring-config"
            )
        return cls(installation, namespace or installation.namespace, {})

    @property
    def enforced_label(self) -> str:
        """The ``enforcedNamespaceLabel`` of Prometheus. If it is set, a rule sees only the series that have its own
        namespace in this label."""
        return text(self.spec.get("enforcedNamespaceLabel"))

    async def place(self, resource: Resource, subject: str) -> tuple[str, dict[str, str]]:
        """The namespace and the labels with which Prometheus loads an object about the namespace ``subject``. Raises
        ``MissingError``."""
        field = _FIELDS[resource]
        labels = label_selectors.satisfy(mapping(self.spec.get(f"{field}Selector")))
        is_confined = self.enforced_label or (
            resource != PROMETHEUS_RULES and self.spec.get("ignoreNamespaceSelectors")
        )
        for namespace in (subject,) if is_confined else (self.namespace, subject):
            if await self._loads_from(namespace, self.spec.get(f"{field}NamespaceSelector")):
                return namespace, labels | {ADDED_FOR: self.installation.namespace}
        raise MissingError(f"Prometheus loads no {resource.kind} from {subject}; change its {field}NamespaceSelector")

    async def _loads_from(self, namespace: str, selector: Mapping[str, Any] | None) -> bool:
        if not selector:
            return selector is not None or namespace == self.namespace
        return label_selectors.selects(
            selector, await label_selectors.read_namespace(self.installation.client, namespace)
        )

    async def select_monitored(self, series: Sequence[Series]) -> list[Series]:
        """Returns the series without those of a PodMonitor that ``unprotect`` has deleted. Prometheus shows those for
        some minutes."""
        deleted = set()
        for job in {labels.get("job", "") for labels, _ in series}:
            namespace, _, name = job.partition("/")
            is_own = name.startswith(f"{self.installation.name}-protect")
            if is_own and await changes.find(self.installation.client, POD_MONITORS, namespace, name) is None:
                deleted.add(job)
        return [(labels, value) for labels, value in series if labels.get("job") not in deleted]

    async def plan_monitor(
        self, resource: Resource, metadata: Mapping[str, Any], spec: Mapping[str, Any], purpose: str
    ) -> list[Change]:
        """Plans a PodMonitor or ServiceMonitor. Empty if it exists like this.

        Raises ``NotFound`` if its kind is not installed, and ``MissingError``.
        """
        client = self.installation.client
        name = metadata["name"]
        namespace, labels = await self.place(resource, spec["namespaceSelector"]["matchNames"][0])
        labels |= metadata.get("labels", {})
        present, _ = await client.list(resource, namespace, fields=f"metadata.name={name}")
        if any(one["spec"] == spec and labels.items() <= one["metadata"].get("labels", {}).items() for one in present):
            return []

        metadata = {"namespace": namespace, **metadata, "labels": labels}
        manifest = {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": metadata, "spec": spec}
        description = f"{resource.kind} {namespace}/{name}: {purpose}"
        owners = await self.installation.read_owners()
        planned = [Change(description, lambda: changes.put(client, resource, manifest, owners), manifest)]
        misplaced = None if namespace == self.namespace else await changes.find(client, resource, self.namespace, name)
        if misplaced and at(misplaced, "metadata", "labels", ADDED_FOR) == self.installation.namespace:
            planned.append(changes.deletion(client, resource, misplaced))
        return planned
