"""The rules, monitors and network policies that ``protect`` has added, and the canaries that they serve."""

import dataclasses
from collections import defaultdict
from collections.abc import Mapping, Sequence, Set
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import CanaryRef
from daemon.model.resources import Resource
from daemon.setup.protect import changes, rule_objects
from daemon.setup.protect.changes import Change
from daemon.setup.protect.gateways.access import GATEWAY_NAMESPACE
from daemon.setup.protect.installation import ADDED_FOR, NETWORK_POLICIES
from daemon.setup.protect.prometheus_operator import POD_MONITORS, PROMETHEUS_RULES, SERVICE_MONITORS
from daemon.util import errors
from daemon.util.parsing.lenient import at, text

FOR_CANARY = "pullback.dev/added-for-canary"
"""The annotation that names the one canary for which an object was added. A PrometheusRule of an earlier release of
Pullback can have it too."""


def _read_canary(document: Mapping[str, Any]) -> CanaryRef | None:
    namespace, _, name = text(at(document, "metadata", "annotations", FOR_CANARY)).partition("/")
    return CanaryRef(namespace, name) if name else None


@dataclasses.dataclass(frozen=True, slots=True)
class Additions:
    """The objects that ``protect`` has added for one installation. ``daemon`` is its NAMESPACE/NAME."""

    client: KubernetesClient
    daemon: str
    objects: Sequence[tuple[Resource, Mapping[str, Any]]]

    @classmethod
    async def read(cls, client: KubernetesClient, daemon: str, required: Sequence[Resource] = ()) -> Additions:
        """Lists the additions, except the kinds that the user may not list. Raises ``Rejected`` if such a kind is
        ``required``."""
        objects = []
        labels = f"{ADDED_FOR}={daemon.partition('/')[0]}"
        for resource in (PROMETHEUS_RULES, POD_MONITORS, SERVICE_MONITORS, NETWORK_POLICIES):
            try:
                objects += [(resource, one) for one in await changes.find_all(client, resource, labels=labels)]
            except errors.Rejected:
                if resource in required:
                    raise
        return cls(client, daemon, objects)

    @property
    def canaries(self) -> set[CanaryRef]:
        return {ref for _, one in self.objects for ref in (_read_canary(one), *rule_objects.read_members(one)) if ref}

    async def plan_rule_removal(self, refs: Set[CanaryRef], kept_place: str = "") -> list[Change]:
        """Removes the rules of these canaries, except the shared ones in the namespace ``kept_place``."""
        leaving = defaultdict[tuple[str, str], list[str]](list)
        for _, one in self.objects:
            for ref in rule_objects.read_members(one) & refs:
                leaving[ref.namespace, one["metadata"]["namespace"]].append(ref.name)
        planned = self._plan_deletions(refs, PROMETHEUS_RULES)
        for (namespace, place), names in leaving.items():
            if place != kept_place:
                objects = rule_objects.RuleObjects(self.client, self.daemon, namespace, place)
                planned += await objects.plan(dict.fromkeys(names, ()))
        return planned

    def plan_access_removal(self, refs: Set[CanaryRef]) -> list[Change]:
        """Removes the monitors and policies of these canaries."""
        return self._plan_deletions(refs, POD_MONITORS, SERVICE_MONITORS, NETWORK_POLICIES)

    def plan_common_removal(self, gateway_namespaces: Set[str] | None) -> list[Change]:
        """Plans to remove the monitors of the gateways in these namespaces. With None, plans to remove all that serves
        no particular canary."""
        return [
            changes.deletion(self.client, resource, one)
            for resource, one in self.objects
            if not _read_canary(one) and not rule_objects.read_members(one)
            if gateway_namespaces is None or at(one, "metadata", "labels", GATEWAY_NAMESPACE) in gateway_namespaces
        ]

    def _plan_deletions(self, refs: Set[CanaryRef], *resources: Resource) -> list[Change]:
        return [
            changes.deletion(self.client, resource, one)
            for resource, one in self.objects
            if resource in resources and _read_canary(one) in refs
        ]
