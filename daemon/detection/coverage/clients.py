"""Examines the links of the protection: Prometheus with Alertmanager, and the permissions of the daemon."""

import asyncio
import dataclasses
import functools
from collections.abc import Awaitable, Callable, Hashable, Mapping
from typing import Any

from daemon.cluster.store import Store
from daemon.detection.coverage.policy import delivery as _delivery
from daemon.detection.coverage.policy.rules import LoadedRules, RuleExamination, Series, read_rules
from daemon.kubernetes.access_review import is_allowed
from daemon.kubernetes.client import KubernetesClient
from daemon.model.alert import LabelNames, PolicyRule
from daemon.model.canary import Canary
from daemon.model.coverage import Coverage, Fault
from daemon.model.protection import Link, protect_command, read_evidence
from daemon.model.resources import ROLLBACKS, ROLLOUTS
from daemon.monitoring.alertmanager.alert_delivery import PollSelection
from daemon.monitoring.prometheus import loaded_rules
from daemon.monitoring.prometheus.api import PrometheusApi
from daemon.traffic.ownership import DAEMON
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util import errors
from daemon.util.parsing import strict_yaml
from daemon.util.parsing.fields import read_list, read_mapping, read_text
from daemon.util.parsing.lenient import at, sequence

_CACHE_SECONDS = 59.0
_MAX_STATUS_BYTES = 32 * 1024 * 1024


class AnswerCache:
    """Shares answers and errors between canaries, for a minute."""

    def __init__(self) -> None:
        self._answers: dict[Hashable, tuple[float, Any]] = {}
        self._lock = asyncio.Lock()

    def clear(self) -> None:
        self._answers = {}

    async def get[Result](self, key: Hashable, read: Callable[[], Awaitable[Result]]) -> Result:
        async with self._lock:
            now = asyncio.get_running_loop().time()
            while self._answers and self._answers[oldest := next(iter(self._answers))][0] < now - _CACHE_SECONDS:
                del self._answers[oldest]
            if key in self._answers:
                answer = self._answers[key][1]
            else:
                try:
                    answer = await read()
                except errors.ExternalError as error:
                    answer = error
                self._answers[key] = (now, answer)
        if isinstance(answer, errors.ExternalError):
            raise answer.with_traceback(None)
        result: Result = answer
        return result


@dataclasses.dataclass(frozen=True, slots=True)
class AlertSignal:
    """Examines whether an alert rule covers a canary, and whether its alert reaches Pullback.

    It usually sends one query for each canary. All canaries share the other answers.
    """

    prometheus: PrometheusApi | None
    read_routing: Callable[[], Awaitable[Mapping[str, Any]]] | None
    has_watchdog: Callable[[], bool]
    polling: PollSelection
    policy: tuple[PolicyRule, ...]
    labels: LabelNames
    cache: AnswerCache
    is_given: Callable[[Canary], bool]
    """Whether polled alerts without a route count for the canary."""
    split_counters: Callable[[Canary], frozenset[str]]
    """The counters that each worker of a pod keeps for itself."""
    lacks_grpc_status: Callable[[Canary], bool]
    """Whether no counter of the pods or gateways tells if a gRPC call of the canary's users has succeeded."""

    async def examine(self, canary: Canary, *, has_traffic: bool) -> Link:
        fix = protect_command(canary)
        api = self.prometheus
        if api is None:
            if self.read_routing is not None or self.has_watchdog():
                return Link(None, "Pullback knows no Prometheus", fix)
            return Link(False, "no alert can reach Pullback", fix)
        if self.lacks_grpc_status(canary):
            return Link(False, "no alert rule can tell whether its gRPC calls succeed")

        rules = await self.cache.get("rules", functools.partial(self._read_rules, api))
        examination = await asyncio.to_thread(RuleExamination, canary, rules, self.labels, has_traffic=has_traffic)
        series = []
        for query in examination.queries:
            series += await self.cache.get(query, functools.partial(_read_series, api, query))

        config = await self.cache.get("config", functools.partial(_read_config, api))
        jobs = sequence(at(config, "scrape_configs"))
        has_workers = bool(self.split_counters(canary))
        working = await asyncio.to_thread(examination.find_working, series, jobs, has_workers=has_workers)
        if not working:
            subject = "this release" if has_traffic else "its pods"
            text = f"no alert rule that rolls back has series of the requests of {subject}"
            return Link(False, "; ".join((text, *examination.problems)), fix)
        # A restart of Prometheus is no loss of a protection that was seen.
        stored = read_evidence(canary.protection)
        if not any(one.is_evaluated for one in working) and not (stored is not None and stored.alerts.holds):
            return Link(None, "Prometheus has not evaluated its alert rules yet", "wait for their interval")

        delivery = await self.cache.get("delivery", functools.partial(self._read_delivery, api, config))
        names = {"namespace": canary.workload_namespace}
        is_given = self.is_given(canary)
        links = [_delivery.examine(delivery, {**names, **one.labels}, fix, is_given=is_given) for one in working]
        link = next((one for one in links if one.holds), links[0])
        # The check has seen only that the rule reads failures.
        return link._replace(coverage=Coverage(frozenset({Fault.ERRORS}))) if link.holds else link

    async def _read_rules(self, api: PrometheusApi) -> LoadedRules:
        return await asyncio.to_thread(read_rules, await loaded_rules.list_groups(api), self.policy)

    async def _read_delivery(self, api: PrometheusApi, config: Any) -> _delivery.Delivery:
        targets = await _read_if_shown(api, "alertmanagers")
        external = read_mapping(read_mapping(config, "global"), "external_labels")
        return _delivery.Delivery(
            sends_alerts=bool(read_list(targets, "activeAlertmanagers")) if targets else None,
            external_labels={name: str(value) for name, value in external.items()}
            if config
            else self.polling.required_labels,
            routing=await self.read_routing() if self.read_routing is not None else None,
            polling=self.polling,
            policy=self.policy,
            has_watchdog=self.has_watchdog(),
        )


async def _read_config(api: PrometheusApi) -> Any:
    status = await _read_if_shown(api, "status/config")
    try:
        return await asyncio.to_thread(strict_yaml.load, read_text(status, "yaml"), api.name)
    except errors.ConfigurationError:
        return None


async def _read_if_shown(api: PrometheusApi, path: str) -> Mapping[str, Any]:
    answer = await api.send("GET", path, {}, _MAX_STATUS_BYTES)
    return read_mapping(answer.json(api.name), "data") if answer.status == 200 else {}


async def _read_series(api: PrometheusApi, query: str) -> list[Series]:
    try:
        data = await api.read("POST", "query", {"query": query})
        return [(one["metric"], float(one["value"][1])) for one in data["result"]]
    except (LookupError, TypeError, ValueError) as error:
        raise errors.Rejected(f"{api.name}: expected an instant vector") from error


@dataclasses.dataclass(frozen=True, slots=True)
class WritePermission:
    """Asks the API server whether the daemon may write what a rollback of the canary writes."""

    store: Store
    client: KubernetesClient
    dry_run: bool
    cache: AnswerCache

    async def examine(self, canary: Canary, *, has_traffic: bool) -> Link:  # noqa: ARG002 - as for the signals
        if self.dry_run:
            return Link(False, "this is a dry run", "remove config.rollback.dry_run from the values of the chart")
        namespace = canary.ref.namespace
        needed = {("create", ROLLBACKS.group, ROLLBACKS.plural, namespace)}
        if canary.object_kind.kind == ROLLOUTS.kind:
            needed.add(("patch", ROLLOUTS.group, f"{ROLLOUTS.plural}/status", namespace))
        for route in self.store.own_routes(canary):
            resource = ROUTE_KINDS[route.ref.kind].resources[0]
            needed.add(("patch", resource.group, resource.plural, route.ref.namespace))
        for one in sorted(needed):
            if not await self.cache.get(one, functools.partial(is_allowed, self.client, DAEMON, *one)):
                verb, group, name, place = one
                return Link(
                    False, f"Pullback may not {verb} {name}.{group} in {place}", "restore the Role of its chart"
                )
        return Link(True, "Pullback may write")
