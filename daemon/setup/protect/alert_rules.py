"""Plans the alert rules of one canary, and the objects that let Prometheus scrape what they need."""

import contextlib
import dataclasses
import hashlib
from collections.abc import Sequence

import yarl

from daemon.cluster.store import Store
from daemon.detection.sampling.gateway_reader import separate_services
from daemon.model.measurements import MeasuredPod
from daemon.model.resources import PODS, SERVICES
from daemon.monitoring.prometheus import request_series
from daemon.monitoring.promql import scope
from daemon.monitoring.request_metrics import (
    alert_rules,
    blind_spots,
    discovery,
    families,
    gateway_rules,
    gateway_series,
)
from daemon.monitoring.request_metrics.description import (
    SCRAPED_POD,
    Naming,
    RequestDescription,
    find_names,
    is_rollout,
    match_exactly,
)
from daemon.monitoring.request_metrics.gateway_rules import leave_unanswered
from daemon.monitoring.request_metrics.gateway_series import GatewaySeries
from daemon.monitoring.request_metrics.shared_rules import Membership
from daemon.monitoring.request_metrics.spellings import NAME_LABEL, Series
from daemon.setup.protect import changes, workers
from daemon.setup.protect.additions import FOR_CANARY
from daemon.setup.protect.canary_plan import CanaryPlan
from daemon.setup.protect.changes import Change, MissingError
from daemon.setup.protect.gateways import scraping
from daemon.setup.protect.gateways.access import GATEWAY_NAMESPACE
from daemon.setup.protect.gateways.route_parents import find_routes
from daemon.setup.protect.gateways.search import Gateway
from daemon.setup.protect.monitoring import Endpoint
from daemon.setup.protect.prometheus_operator import POD_MONITORS, SERVICE_MONITORS, Operator
from daemon.util import errors
from daemon.util.parsing.fields import read_list
from daemon.util.parsing.lenient import sequence

_SCRAPE_SECONDS = 15
_SCRAPED_FOR = "scraped_for"
"""The label that marks the series of the monitor that ``protect`` adds for Pullback. These series outlast ``unprotect``
by some minutes."""


class RulePlanner:
    """Plans the alert rules of one canary. It ignores other rules: one that seems to concern the canary can still never
    fire."""

    def __init__(self, operator: Operator, prometheus: Endpoint, store: Store, subject: CanaryPlan) -> None:
        self.operator = operator
        self.prometheus = prometheus
        self.store = store
        self.subject = subject
        self.installation = subject.installation
        self.canary = subject.canary

    async def plan(self) -> tuple[list[Membership], list[Change]]:
        """Plans the rules, and the monitors that they need.

        Raises ``MissingError`` if alerts cannot protect the canary, and ``ExternalError``.
        """
        counted, planned = await self._find_gateway_series()
        description = None
        try:
            description, monitors = await self._describe()
            planned += monitors
        except MissingError as error:
            if not counted:
                raise
            self.subject.warnings.append(f"the alert rules use only the metrics of the gateway: {error}")
        if counted and description is not None and description.place.reporter == "source":
            # Of the same counters, further rules add only the alert about latency.
            description = leave_unanswered(description) if description.histogram else None

        kept = {*self.prometheus.cluster_labels, self.operator.enforced_label} - {"", "namespace"}
        settings = self.installation.settings
        rules = []
        options = alert_rules.RuleOptions(settings.rule_thresholds(self.canary), tuple(sorted(kept)))
        if description is not None:
            gateways = [one.entry.namespace for one in self.subject.gateways]
            callers = {*settings.correlation.infrastructure_namespaces, *gateways}
            is_chosen = "latency_ratio" in settings.gates.profile_of(self.canary).rules.model_fields_set
            rules.append(alert_rules.share(description, options, callers=callers, bounds_latency=not is_chosen))
        if counted:
            stable = " or ".join(*one.select(stable=True) for one in counted)
            intervals = [one for _, one in await self._query(discovery.select_scrape_seconds(stable)) if one < 3600]
            rules.append(
                gateway_rules.share(self.canary.ref.name, counted, max(intervals, default=_SCRAPE_SECONDS), options)
            )
        return rules, planned

    async def _find_gateway_series(self) -> tuple[list[GatewaySeries], list[Change]]:
        """Finds the series of gateways that Prometheus has, or will have after the returned changes."""
        services = separate_services(self.canary)
        if services is None:
            return [], []

        routes = find_routes(self.store, self.canary) if self.subject.gateways else []
        new, old = (scraping.describe_version(services, routes, is_stable=one) for one in (False, True))
        if not self.subject.gateways:  # Prometheus can have the series of a gateway that no route names
            trusted = self.installation.settings.correlation.infrastructure_namespaces
            series = GatewaySeries(gateway_series.ISTIO, new, old, trusted)
            is_known = await self._query(f"count({series.select(stable=True)[0]})")
            return [series] if is_known else [], []

        counted = []
        planned = []
        for gateway in self.subject.gateways:
            if self.operator.enforced_label and gateway.entry.namespace != self.canary.ref.namespace:
                self.subject.warnings.append(f"with enforcedNamespaceLabel, alert rules cannot read {gateway}")
                continue
            series = scraping.describe_series(gateway, new, old, routes)
            if series.metric is gateway_series.TRAEFIK and self.subject.namesake:
                continue
            if not await scraping.tells_versions_apart(self.prometheus, gateway, old):
                continue

            try:
                jobs = await self._query(f"count({scraping.select_scraped(gateway, series)}) by (job)")
                if not await self.operator.select_monitored(jobs):
                    planned += await self._plan_gateway_monitor(gateway)
                counted += [series] if series not in counted else []
            except errors.NotFound, MissingError:
                self.subject.warnings.append(
                    f"for alerts about {gateway}, let Prometheus scrape its port {gateway.entry.port}"
                )
        return counted, planned

    async def _plan_gateway_monitor(self, gateway: Gateway) -> list[Change]:
        namespace = gateway.entry.namespace
        digest = hashlib.sha256(gateway.entry.key.encode()).hexdigest()[:8]
        metadata = {
            "name": f"{self.installation.name}-protect-{namespace}-{digest}",
            "labels": {GATEWAY_NAMESPACE: namespace},
        }
        monitor = scraping.build_monitor(gateway, _SCRAPE_SECONDS)
        self.subject.scraped_gateways.append(gateway)
        return await self.operator.plan_monitor(POD_MONITORS, metadata, monitor, f"let Prometheus scrape {gateway}")

    async def _describe(self) -> tuple[RequestDescription, list[Change]]:
        canary = self.canary
        pods = self.subject.pods
        custom = self.installation.settings.detection.families
        paths = pods[0].probe_paths if pods else ()
        series = await self.operator.select_monitored(await request_series.find(self._query, canary, custom))
        urls = [yarl.URL(one) for pod in pods[:1] for one in pod.endpoints or pod.guesses]

        known = None
        try:
            known = discovery.describe_series(canary, series, probe_paths=paths, custom=custom)
        except errors.Rejected as error:
            # A second job would count each request twice.
            problem = str(error)
            can_scrape = not discovery.has_requests(series)
        else:
            if any(labels.get("job", "").endswith(blind_spots.name_monitor(canary)) for labels, _ in series):
                known = dataclasses.replace(known, scrape_seconds=known.scrape_seconds or _SCRAPE_SECONDS)
            await self._refuse_workers(known, pods, urls)
            if not (service := await self._find_only_service(known, series)):
                return known, []
            problem = (
                f"Prometheus scrapes only the Service {service}, which has no canary pods; let it also scrape the "
                f"Service {canary.canary_service}"
            )
            # The pods of a Rollout become stable, and two jobs would then count their requests.
            can_scrape = known.place == SCRAPED_POD and not is_rollout(canary)

        for url in urls if can_scrape else ():
            with contextlib.suppress(errors.ExternalError):
                text = await self.prometheus.of_pod(pods[0].namespace, pods[0].name, url).read_text(
                    discovery.list_names(custom)
                )
                found = discovery.describe_pod_metrics(
                    canary, text, scrape_seconds=_SCRAPE_SECONDS, probe_paths=paths, custom=custom
                )
                if known is None:
                    await self._refuse_workers(found, pods, [url])
                return known or found, await self._plan_scraping(pods[0], url, with_stable=known is None)
        raise MissingError(problem)

    async def _find_only_service(self, found: RequestDescription, series: Sequence[Series]) -> str:
        own = [
            labels for labels, _ in series if labels.get(NAME_LABEL, labels.get("__name__")) == found.counters[0].name
        ]
        if not blind_spots.find_only_service(self.canary, own, ()):
            return ""
        config = await self.prometheus.read_configuration("/api/v1/status/config", "data", "yaml")
        # Thanos shows no configuration.
        jobs = sequence(config.get("scrape_configs")) or await changes.find_all(
            self.installation.client, SERVICE_MONITORS
        )
        return blind_spots.find_only_service(self.canary, own, jobs)

    async def _refuse_workers(
        self, found: RequestDescription, pods: Sequence[MeasuredPod], urls: Sequence[yarl.URL]
    ) -> None:
        """Raises ``SeveralWorkersError`` if the daemon, Prometheus or some reads of a pod show workers with separate
        counters."""
        counter = found.counters[0].name
        if any(one.counter == counter for one in families.PROXY_FAMILIES):
            return
        is_known = families.SEVERAL_WORKERS in self.canary.protection
        if is_known or await self._query(blind_spots.select_jumping(self.canary, counter)):
            raise workers.SeveralWorkersError(counter)
        endpoints = [self.prometheus.of_pod(pods[0].namespace, pods[0].name, url) for url in urls]
        if await workers.has_falling_counter(endpoints, counter):
            raise workers.SeveralWorkersError(counter)

    async def _query(self, query: str) -> list[Series]:
        """Queries Prometheus for only the series that a rule of this canary can see."""
        if label := self.operator.enforced_label:
            query = scope.restrict(query, {label: match_exactly(label, self.canary.ref.namespace)})
        return await self.prometheus.read_series(query)

    async def _plan_scraping(self, pod: MeasuredPod, url: yarl.URL, *, with_stable: bool) -> list[Change]:
        """Plans a PodMonitor for the canary's pods, and for those of stable if ``with_stable``.

        The versions have different labels, so the names of the pods select them.
        """
        document = await self.installation.client.get(PODS, pod.namespace, pod.name)
        containers = (*read_list(document["spec"], "containers"), *read_list(document["spec"], "initContainers"))
        serving = [each for each in containers for one in read_list(each, "ports") if one["containerPort"] == url.port]
        serving += [one for one in containers if one["name"] == "istio-proxy"]  # it does not declare its port 15020
        if not serving:
            raise MissingError(f"Prometheus does not scrape the pods, and they have no containerPort {url.port}")

        versions = find_names(self.canary, Naming.POD) or ()
        names = "|".join(dict.fromkeys(versions if with_stable else versions[:1]))
        port = scraping.select_port(document, serving[0], url.port or 0)
        keep = {"action": "keep", "sourceLabels": ["__meta_kubernetes_pod_name"], "regex": names}
        relabelings = [keep, *port.get("relabelings", ())]
        endpoint = {**port, "path": url.path, "interval": f"{_SCRAPE_SECONDS}s", "relabelings": relabelings}
        monitor = {
            "namespaceSelector": {"matchNames": [pod.namespace]},
            "selector": {},
            "podMetricsEndpoints": [endpoint],
        }

        name = self.installation.name + blind_spots.name_monitor(self.canary)
        metadata = {"name": name, "annotations": {FOR_CANARY: str(self.canary.ref)}}
        purpose = f"let Prometheus scrape the {'' if with_stable else 'canary '}pods"
        self.subject.scraped_port = url.port or 0
        return await self.operator.plan_monitor(POD_MONITORS, metadata, monitor, purpose)


async def plan_own_metrics(operator: Operator, prometheus: Endpoint) -> list[Change]:
    """Plans a ServiceMonitor for Pullback's own metrics, if Prometheus needs one.

    The rules tell the stable pods of a Rollout by these metrics. They also work without them.
    """
    installation = operator.installation
    by_others = f'count(pullback_build_info{{{_SCRAPED_FOR}=""}})'
    if installation.settings.web.tls.certificate_file or await prometheus.read_series(by_others):
        return []

    mark = {"action": "replace", "targetLabel": _SCRAPED_FOR, "replacement": "protect"}
    endpoint = {"port": "http", "honorLabels": True, "interval": f"{_SCRAPE_SECONDS}s", "relabelings": [mark]}
    try:
        service = await installation.client.get(SERVICES, installation.namespace, installation.name)
        monitor = {
            "namespaceSelector": {"matchNames": [installation.namespace]},
            "selector": {"matchLabels": service["spec"]["selector"]},
            "endpoints": [endpoint],
        }
        metadata = {"name": f"{installation.name}-protect"}
        return await operator.plan_monitor(SERVICE_MONITORS, metadata, monitor, "let Prometheus scrape Pullback")
    except errors.NotFound, MissingError:
        return []
