"""Examines whether the detection would see a failure of a canary."""

import dataclasses
from collections.abc import Callable

from daemon import errors, protocols
from daemon.core.cluster.store import Store
from daemon.features.detection.gateway_reader import GatewayReader, is_undivided
from daemon.features.detection.policy import read_cost
from daemon.features.detection.request_readers import PodReader
from daemon.features.detection.version_reader import VersionReader
from daemon.features.detection.whole_service import count_whole_service
from daemon.features.protection.worker_survey import WorkerSurvey
from daemon.model._protection import Link, is_expected, protect_command
from daemon.model.canary import Canary, CanaryRef
from daemon.model.measurements import SOURCE_SEPARATOR
from daemon.model.route import Route
from daemon.parsing.lenient import mapping, sequence
from daemon.request_metrics import families

_MAX_PODS = 3
_CHEAP_SECONDS = 0.02
"""During a release, only pods that answer this fast get the additional reads of a survey."""
_METRICS_FIX = "expose request metrics on the pods and send some requests; see docs/reference/request-metrics.md"
_CONNECTION_FIX = "check that the pod serves metrics there, and that network and mesh policies let Pullback connect"
_GATEWAYS_FIX = "check detection.gateways"
_WITHOUT_STATUS = Link(True, "the gateways count its gRPC calls, but cannot tell whether they succeed")
_TOGETHER = Link(False, "the gateways count both versions together, so Pullback compares their counts with the past")
_UNSEEN = "without a proxy, it cannot see closed connections or requests that reach no pod, and can miss hangs"


@dataclasses.dataclass(frozen=True, slots=True)
class RequestSignal:
    """Asks the reader of the detection, which ``find_reader`` returns during a release. At other times, it runs the
    same kind of reader. ``mode`` is ``detection.mode``, unless ``find_mode`` gives that of a canary."""

    store: Store
    mode: str
    pods: protocols.PodClient | None
    metrics: protocols.PodMetrics
    gateways: GatewayReader | None
    find_reader: Callable[[Canary], PodReader | None] | None = None
    find_mode: Callable[[Canary], str] | None = None
    _survey: WorkerSurvey = dataclasses.field(default_factory=WorkerSurvey, init=False)
    _split: dict[CanaryRef, frozenset[str]] = dataclasses.field(default_factory=dict, init=False)

    def split_counters(self, canary: Canary) -> frozenset[str]:
        """The counters that each worker keeps for itself, by the last examination. Rules cannot use them either."""
        return self._split.get(canary.ref, frozenset())

    async def examine(self, canary: Canary, *, has_traffic: bool) -> Link:
        mode = self.find_mode(canary) if self.find_mode is not None else self.mode
        if mode == "off":
            return Link(False, "detection.mode is off")
        acts = mode == "act" or canary.detection_acts
        reports = Link(False, "the detection only reports", protect_command(canary))
        if not acts and not is_expected(canary):
            return reports
        reader = self.find_reader(canary) if self.find_reader is not None else None
        pods, has_sidecars = await self._examine_pods(canary, reader, has_traffic=has_traffic)
        remedy = pods.fix if self.split_counters(canary) else ""
        if not acts:
            return Link(False, f"{reports.text}; {pods.text}", remedy) if remedy else reports
        proxy = await self._examine_gateways(canary, reader if has_traffic else None)
        if proxy is _WITHOUT_STATUS and not pods.holds:
            return Link(pods.holds, _join(proxy.text, pods.text), pods.fix or _METRICS_FIX)
        if proxy.holds:
            return Link(True, _join(proxy.text, pods.text), remedy)
        if pods.holds:
            return Link(True, _join(pods.text, "" if has_sidecars or proxy is _TOGETHER else _UNSEEN, proxy.text))
        is_unknown = None in (pods.holds, proxy.holds)
        return Link(None if is_unknown else False, _join(pods.text, proxy.text), pods.fix or _GATEWAYS_FIX)

    async def _examine_gateways(self, canary: Canary, measuring: PodReader | None) -> Link:
        """``measuring`` must have counted requests of the current revision."""
        reader = measuring or PodReader(None, self.metrics, self.gateways)
        if self.gateways is None or reader.gateways is None:
            return Link(False, "")
        if measuring is None:
            reader.follow_routes(self.store, canary)
            try:
                await self.gateways.refresh()
            except errors.ExternalError as error:
                return Link(None, f"the gateways cannot be listed: {error}")
        sources = reader.gateways.find_sources(canary)
        if not reader.trusts_gateways:
            return Link(False, "the gateways do not count, because another namespace has a route without consent")
        if not sources and is_undivided(canary):
            counted = count_whole_service(self.store, canary, self.gateways)
            if any(one.requests for one in counted.values()):
                return _TOGETHER
        if not sources:
            return Link(False, reader.gateways.explain_absence(canary))
        if sources == {families.WAYPOINT} and any(map(_has_ingress, reader.gateways.routes)):
            return Link(False, "only a waypoint is read, and the requests of the ingress gateway can bypass it")
        if measuring is not None and not (measuring.uses_gateways and reader.gateways.has_counted_canary):
            return Link(None, "the gateways have counted too few requests of this release")
        return (
            _WITHOUT_STATUS if reader.gateways.hides_status(canary) else Link(True, "the gateways count its requests")
        )

    async def _examine_pods(self, canary: Canary, reader: PodReader | None, *, has_traffic: bool) -> tuple[Link, bool]:
        """Also returns whether the counters are those of sidecars."""
        if self.pods is None:
            return Link(False, ""), False
        new, old = reader.versions if reader is not None else (None, None)
        is_measured = old is not None and bool(old.answers or old.unreadable)
        if old is None or not is_measured:
            old = await self._read(self.pods, canary, stable=True)
        if not has_traffic:
            new = old
        elif new is None:
            new = await self._read(self.pods, canary, stable=False)
        is_cheap = all(min(one.counter.cost.answers, default=0.0) < _CHEAP_SECONDS for one in old.reads.values())
        surveyed = await self._survey.find_split_counter(
            canary.ref, old, self.metrics, may_read=is_cheap or not is_measured
        )
        if counter := surveyed or old.split_counter or new.split_counter:
            self._split[canary.ref] = frozenset(counter.split(SOURCE_SEPARATOR))
            text = f"its pods have {families.SEVERAL_WORKERS}, and each keeps its own {counter}"
            return Link(False, text, families.find_workers_remedy(counter)), False
        if self._survey.has_failed(canary.ref):
            return Link(None, "a pod stopped answering while Pullback counted its workers", _CONNECTION_FIX), False
        self._split.pop(canary.ref, None)
        return _compare_versions(new, old), not any(one.is_from_application for one in new.answers.values())

    async def _read(self, pods: protocols.PodClient, canary: Canary, *, stable: bool) -> VersionReader:
        """One pod is enough if it has counted requests."""
        version = VersionReader(self.metrics)
        workload = self.store.stable_workload(canary) if stable else self.store.workload(canary)
        version.set_pods(await pods.find_pods(canary, workload, stable=stable))
        await version.read(1, read_cost.REPORTING_SHARE)
        if not _find_counters(version):
            await version.read(_MAX_PODS, read_cost.REPORTING_SHARE)
        return version


def _compare_versions(canary: VersionReader, stable: VersionReader) -> Link:
    if (missing := _find_gap(stable, "stable") or _find_gap(canary, "the canary")) is not None:
        return missing
    new, old = _find_counters(canary), _find_counters(stable)
    if new.isdisjoint(old):
        return Link(False, f"the canary has {_name(new)}, and stable has {_name(old)}", "keep the name of the metric")
    return Link(True, f"Pullback reads {_name(new & old)} from its pods")


def _find_gap(version: VersionReader, name: str) -> Link | None:
    if _find_counters(version):
        return None
    if not version.ready:
        return Link(None, f"no pod of {name} is ready", "check its pods")
    error = next((one.error for one in version.reads.values() if one.error is not None), None)
    if error is None or version.answers:
        return Link(None, f"the pods of {name} have counted no request", _METRICS_FIX)
    fix = _CONNECTION_FIX if isinstance(error, errors.Unavailable) else _METRICS_FIX
    return Link(False, f"Pullback cannot read the requests of {name}: {error}", fix)


def _find_counters(version: VersionReader) -> set[str]:
    """The names of those that have counted requests."""
    return {name for one in version.answers.values() if one.requests for name in one.source.split(SOURCE_SEPARATOR)}


def _has_ingress(route: Route) -> bool:
    """Whether the route belongs to a gateway, and not only to the mesh."""
    parents = [mapping(one).get("kind", "Gateway") for one in sequence(route.spec.get("parentRefs"))]
    return "Gateway" in parents or any(one != "mesh" for one in sequence(route.spec.get("gateways")))


def _name(counters: set[str]) -> str:
    return SOURCE_SEPARATOR.join(sorted(counters))


def _join(*texts: str) -> str:
    return "; ".join(filter(None, texts))
