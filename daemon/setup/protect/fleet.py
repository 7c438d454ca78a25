"""Plans the protection of one canary or of many. What they have in common is read and changed once."""

import asyncio
import contextlib
import dataclasses
from collections import defaultdict
from collections.abc import Awaitable, Callable, Mapping, Sequence, Set
from typing import Any

from daemon.cluster.store import Store
from daemon.model.canary import Canary, CanaryRef
from daemon.model.probe import Probe
from daemon.monitoring.request_metrics import shared_rules
from daemon.monitoring.request_metrics.shared_rules import Membership
from daemon.settings.analysis import RequestMetricSettings
from daemon.setup.doctor import probe_route
from daemon.setup.protect import cluster_labels, connections, pod_counters, probe, probe_paths, removal, settings
from daemon.setup.protect.additions import Additions
from daemon.setup.protect.alert_rules import RulePlanner, plan_own_metrics
from daemon.setup.protect.canary_plan import CanaryPlan
from daemon.setup.protect.changes import Change, MissingError
from daemon.setup.protect.gateways import access, entries
from daemon.setup.protect.gateways.search import GatewaySearch
from daemon.setup.protect.installation import Installation
from daemon.setup.protect.monitoring import Endpoint
from daemon.setup.protect.pod_access import PodAccess
from daemon.setup.protect.prometheus_operator import PROMETHEUS_RULES, Operator
from daemon.setup.protect.rule_objects import RuleObjects
from daemon.setup.protect.workers import SeveralWorkersError
from daemon.util import errors

_CONCURRENCY = 8


@dataclasses.dataclass(slots=True)
class Fleet:
    """The canaries that one command protects, and their plans. ``plan`` only reads.

    Without the endpoints of both Prometheus and Alertmanager, only requests are a signal.
    """

    installation: Installation
    store: Store
    additions: Additions
    prometheus: Endpoint | None
    alertmanager: Endpoint | None
    deleted: Set[CanaryRef] = frozenset()
    """Canaries that no longer exist, and whose additions are removed."""
    pods: PodAccess = dataclasses.field(kw_only=True)
    probes: Sequence[Probe] = dataclasses.field(default=(), kw_only=True)
    """The probes that ``--probe`` names."""
    plans: list[CanaryPlan] = dataclasses.field(default_factory=list, init=False)
    unloaded_groups: shared_rules.Groups = dataclasses.field(default_factory=list, init=False)
    """Rules that a person must load into Prometheus."""
    probe_labels: Mapping[str, str] = dataclasses.field(default=frozendict(), init=False)
    """The labels of the test alert, which is about the first canary of ``possible``."""
    is_probe_silenced: bool = dataclasses.field(default=True, init=False)
    changes_rules: bool = dataclasses.field(default=False, init=False)
    _operator: Operator | None = dataclasses.field(default=None, init=False)
    _wanted: dict[str, Any] = dataclasses.field(default_factory=dict, init=False)
    """The settings that the daemon needs to use Prometheus and Alertmanager."""
    _counters: dict[str, RequestMetricSettings] = dataclasses.field(default_factory=dict, init=False)
    """The new entries of ``detection.metrics``, by name. They outlast a second plan, which takes them for known."""

    @property
    def possible(self) -> list[CanaryPlan]:
        return [one for one in self.plans if one.is_possible]

    async def plan(self, canaries: Sequence[Canary], *, gates: bool, url: str | None) -> list[Change]:
        """Plans all changes that protect these canaries. ``url`` is the daemon's address for Flagger.

        Raises ``ExternalError``, and ``MissingError`` if a path cannot serve as a probe.
        """
        installation = self.installation
        self.plans = [CanaryPlan(installation, one) for one in canaries]
        self.unloaded_groups = []

        planned = await self._plan_each(lambda one: one.plan(self.store, gates=gates, url=url))
        for one in self.possible if self.probes else ():
            planned += await probe_paths.plan(one, self.store, self.pods, self.probes)
        await self._plan_each(self._find_counter)
        installation.expect_metrics(self._counters.values())

        search = GatewaySearch(installation.client, installation.settings, "")
        for one in self.possible:
            await one.find_gateways(self.store, search)
        planned += await access.plan(installation, [*one.added_gateways for one in self.possible])

        planned += await self._plan_monitoring()
        planned += await self._plan_connections()
        planned += await self._plan_rule_objects()

        needed = {gateway.entry.key for one in self.possible for gateway in one.gateways}
        known = installation.protected | {one.canary.ref for one in self.possible}
        leaving = set() if removal.has_others(self.store, known.__contains__) else self.deleted
        unused, namespaces = removal.find_unused_gateways(installation, leaving, needed)
        planned += await self._plan_settings(unused)
        if self.deleted:
            planned += self.additions.plan_access_removal(self.deleted) + self.additions.plan_common_removal(namespaces)
            planned += await access.plan_removal(installation.client, installation.namespace, namespaces)
        return list({one.description: one for one in planned}.values())

    def render_rules(self, namespace: str) -> shared_rules.Groups:
        """Renders the rules of the canaries of one namespace as groups for a rule file."""
        wanted = {
            one.canary.ref.name: one.rules or () for one in self.possible if one.canary.ref.namespace == namespace
        }
        sets = shared_rules.arrange({}, wanted)
        return [*rules.render(f"{namespace}-{key}") for key, rules in sets.items()]

    async def mark(self) -> None:
        """Notes which canaries need the additions."""
        needs = {one.canary.ref: [gateway.entry.key for gateway in one.gateways] for one in self.possible}
        await self.installation.write_marks({**dict.fromkeys(self.deleted), **needs})

    async def _plan_each(self, plan: Callable[[CanaryPlan], Awaitable[list[Change]]]) -> list[Change]:
        limit = asyncio.Semaphore(_CONCURRENCY)

        async def run(one: CanaryPlan) -> list[Change]:
            async with limit:
                return await plan(one)

        return [*planned for planned in await asyncio.gather(*map(run, self.possible))]

    async def _find_counter(self, subject: CanaryPlan) -> list[Change]:
        """Notes a counter of the canary's pods that ``detection.metrics`` lacks. It plans no change itself: that of the
        settings has the result."""
        if entry := await pod_counters.find(subject, self.pods):
            self._counters[entry.name] = entry
        return []

    async def _plan_monitoring(self) -> list[Change]:
        prometheus = self.prometheus
        planned = list[Change]()
        if prometheus is None or not self.possible:
            return []
        try:
            operator = self._operator = await Operator.find(self.installation, prometheus.namespace)
            labels = await cluster_labels.find(prometheus, operator, [*one.pods[:1] for one in self.possible])
            self._wanted = await self._find_settings(*labels)
            planned += await self.installation.plan_egress(*filter(None, (self.alertmanager, prometheus)))
            if self.alertmanager is not None:
                own = self.prometheus = prometheus.within(labels.of_series)
                planned += await self._plan_each(lambda one: _plan_rules(RulePlanner(operator, own, self.store, one)))
        except (MissingError, errors.ExternalError) as error:
            for one in self.possible:
                one.no_alerts = str(error)
        return planned

    async def _find_settings(self, external: Mapping[str, str], of_series: Mapping[str, str]) -> dict[str, Any]:
        wanted: dict[str, Any] = {group: {"prometheus_url": str(self.prometheus)} for group in ("gates", "proof")}
        wanted["correlation"] = settings.build_correlation({**external, **of_series})
        if self.alertmanager is not None:
            routing = await self.alertmanager.read_configuration("/api/v2/status", "config", "original")
            canaries = [one.canary for one in self.possible]
            labels = probe.build_labels(canaries[0].ref, self.installation.settings.label_names)
            route = probe_route.examine(routing, {**external, **labels})
            self.probe_labels = route.labels
            self.is_probe_silenced = route.notifies_people or not route.has_receiver
            wanted["alert_polling"] = settings.build_polling(str(self.alertmanager), routing, external, *canaries)
        return wanted

    async def _plan_connections(self) -> list[Change]:
        async def plan(one: CanaryPlan) -> list[Change]:
            try:
                return await connections.plan(one, self._operator, self.store, self.prometheus)
            except errors.ExternalError as error:
                one.warnings.append(f"the network policies were not checked: {error}")
                return []

        planned = await self._plan_each(plan)
        used = {"prometheus": self.prometheus, "alertmanager": self.alertmanager} if self._wanted else {}
        with contextlib.suppress(errors.ExternalError):  # the verification tests these connections
            planned += await connections.plan_monitoring(self.installation, used)
        return planned

    async def _plan_rule_objects(self) -> list[Change]:
        """Plans the PrometheusRules of each namespace. A canary whose metrics are unknown at the moment keeps the rules
        that it has."""
        wanted = defaultdict[str, dict[str, Sequence[Membership]]](dict)
        for ref, rules in (
            *((one.canary.ref, one.rules) for one in self.possible),
            *((ref, ()) for ref in self.deleted),
        ):
            if rules is not None:
                wanted[ref.namespace][ref.name] = rules

        planned = []
        for namespace in sorted(wanted):
            try:
                planned += await self._plan_sets(namespace, wanted[namespace])
            except (MissingError, errors.ExternalError) as error:
                for one in self.possible:
                    one.no_alerts = one.no_alerts or (str(error) if one.canary.ref.namespace == namespace else "")

        self.changes_rules = bool(planned)
        if self._operator and self.prometheus and any(one.expects_alerts for one in self.possible):
            planned += await plan_own_metrics(self._operator, self.prometheus)
        return planned

    async def _plan_sets(self, namespace: str, wanted: Mapping[str, Sequence[Membership]]) -> list[Change]:
        """Plans the shared rules for the canaries of one namespace, and the removal of their earlier rules.

        Earlier rules go after the new ones exist. Both give an alert the same labels, so it notifies once.
        """
        refs = {CanaryRef(namespace, name) for name in wanted}
        if self._operator is None or not any(wanted.values()):
            return await self.additions.plan_rule_removal(refs)
        place, labels = await self._operator.place(PROMETHEUS_RULES, namespace)
        installation = self.installation
        owners = await installation.read_owners()
        objects = RuleObjects(installation.client, str(installation), namespace, place, labels=labels, owners=owners)
        try:
            planned = await objects.plan(wanted)
        except errors.NotFound:
            self.unloaded_groups += self.render_rules(namespace)
            raise MissingError(f"no operator loads rules into {self.prometheus}; -o rules prints a rule file") from None
        return planned + await self.additions.plan_rule_removal(refs, place)

    async def _plan_settings(self, unused_gateways: Set[str]) -> list[Change]:
        installation = self.installation
        added = [*one.added_gateways for one in self.possible]
        purposes = list(dict.fromkeys(f"read the metrics of {one}" for one in added))
        purposes += [
            f"count requests by {one.name} and its label {one.status_label}" for one in self._counters.values()
        ]
        purposes += ["remove the gateways that no canary needs"] if unused_gateways else []
        purposes += ["use Prometheus"] if self._wanted else []
        if "alert_polling" in self._wanted:
            scope = ", ".join(installation.settings.kubernetes.namespaces) or "the cluster"
            purposes.append(f"and poll Alertmanager for alerts about all canaries in {scope}")
        others = installation.protected - self.deleted - {one.canary.ref for one in self.possible}

        def edit(present: Mapping[str, Any]) -> dict[str, Any]:
            merged = settings.merge(present, self._wanted, is_shared=bool(others) or present != installation.discovered)
            merged = pod_counters.add(merged, self._counters.values())
            return entries.add(entries.remove(merged, unused_gateways), (one.entry for one in added))

        return await installation.plan_update(", ".join(purposes), edit)


async def _plan_rules(planner: RulePlanner) -> list[Change]:
    one = planner.subject
    try:
        one.rules, monitors = await planner.plan()
    except (MissingError, errors.ExternalError) as error:
        one.no_alerts = str(error)
        one.rules = () if isinstance(error, SeveralWorkersError) else None
        return []
    return monitors
