"""Examines whether the detection would see a failure of a canary.

- The detection has two sources: the metrics of the pods, and those of the gateways.
- The signal holds if one source shows the errors of the protocol that the users speak, HTTP or gRPC.
- While the canary has no traffic, the pods of stable stand for those of the canary.
- Pods are no source if each of their workers keeps its own counter.
- If nothing counts the requests, Pullback's own probes can be the signal. See ``probe_signal``.
- A detection that is off, or that only reports, is no signal.
"""

import dataclasses
import functools
from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from daemon.cluster.store import Store
from daemon.detection.coverage import probe_signal
from daemon.detection.coverage.worker_survey import WorkerSurvey
from daemon.detection.policy import sight
from daemon.detection.policy.pacing import read_cost
from daemon.detection.protocols import PodClient, PodMetrics
from daemon.detection.request_monitor import RequestMonitor
from daemon.detection.sampling.gateway_reader import GatewayIntervals, GatewayReader, declares_grpc, is_undivided
from daemon.detection.sampling.request_readers import PodReader
from daemon.detection.sampling.version_reader import VersionReader
from daemon.detection.sampling.whole_service import count_whole_service
from daemon.model.canary import Canary, CanaryRef
from daemon.model.coverage import GRPC, HTTP, Coverage, Fault
from daemon.model.measurements import SOURCE_SEPARATOR, MeasuredPod, RequestCounters
from daemon.model.protection import REQUEST, Link, is_expected, protect_command
from daemon.model.resources import LISTENER_SETS
from daemon.model.route import Route
from daemon.monitoring.request_metrics import families
from daemon.util import errors, system
from daemon.util.parsing.lenient import mapping, sequence

_MAX_PODS = 3
"""So many pods of a version are read if the first one has counted no requests of users."""
_SAMPLE_SECONDS = 150.0
"""The greatest age of a sample of the detection that replaces a read."""
_CHEAP_SECONDS = 0.02
"""During a release, only pods that answer this fast get the additional reads of a survey."""
_REQUESTS_FIX = (
    "wait for requests of users; for a service that gets none, such as a queue consumer, "
    "name a counter of its own in detection.metrics"
)
"""The advice if stable has counted no requests of users."""
_UNREACHED_FIX = (
    "if stable gets requests, its callers probably keep their connections or bypass the route; "
    "limit the age of their connections, or send them through a router"
)
"""The advice if the canary has counted no requests."""
_CONNECTION_FIX = (
    "check that the pod serves metrics there, and that network and mesh policies let Pullback connect; "
    "if the mesh admits only its members, add Pullback to it"
)
"""The advice if Pullback cannot connect to a pod."""
_GATEWAYS_FIX = "check detection.gateways"
"""The advice if no source works, and the pods give no other one."""
_WITHOUT_STATUS = "the gateways count its gRPC calls, but cannot tell whether they succeed"
"""The text for gateways that cannot see the errors of gRPC calls."""
_TOGETHER = Link(True, "the gateways count both versions together, so Pullback compares their counts with the past")
"""The link for gateways with one counter for both versions."""
_MERGED_BY_ENVOY = Link(True, "Envoy Gateway counts both versions together, so Pullback compares them with the past")
"""The link for an Envoy Gateway that counts all backends of a rule together."""
_UNSEEN = "without a proxy, it cannot see closed connections or requests that reach no pod"
"""The caveat for a signal that rests on the application's own metrics."""


class _Source(NamedTuple):
    """Whether the pods, or the gateways, count the requests of a canary, and what each has counted since its start."""

    link: Link
    counters: Sequence[RequestCounters] = ()


@dataclasses.dataclass(frozen=True, slots=True)
class RequestSignal:
    """Examines the requests as a signal for a rollback.

    During a release, it asks the reader of the detection. At other times, it runs the same kind of reader.
    """

    store: Store
    mode: str
    """The setting ``detection.mode``. It applies unless ``find_mode`` gives the mode of each canary."""
    pods: PodClient | None
    metrics: PodMetrics
    gateways: GatewayReader | None
    find_reader: Callable[[Canary], PodReader | None] | None = None
    """Returns the reader of the detection during a release."""
    find_mode: Callable[[Canary], str] | None = None
    clock: system.Clock | None = None
    counts_answers: Callable[[Canary], bool] = lambda _: True
    """Returns False for a canary whose ``detection.min_share`` is 0."""
    monitor: RequestMonitor | None = None
    """The running detection. Its samples replace most reads, and its scheduler paces the others."""
    _survey: WorkerSurvey = dataclasses.field(default_factory=WorkerSurvey, init=False)
    _split: dict[CanaryRef, frozenset[str]] = dataclasses.field(default_factory=dict, init=False)
    _without_grpc_status: set[CanaryRef] = dataclasses.field(default_factory=set, init=False)

    def lacks_grpc_status(self, canary: Canary) -> bool:
        """Whether the canary's users speak gRPC, and no counter has the status of a call, by the last examination."""
        return canary.ref in self._without_grpc_status

    def split_counters(self, canary: Canary) -> frozenset[str]:
        """The counters that each worker keeps for itself, by the last examination. Rules cannot use them either."""
        return self._split.get(canary.ref, frozenset())

    async def examine(self, canary: Canary, *, has_traffic: bool) -> Link:
        """Returns whether the detection would roll the canary back if its requests failed.

        Also updates what ``lacks_grpc_status`` and ``split_counters`` return.
        """
        mode = self.find_mode(canary) if self.find_mode is not None else self.mode
        if mode == "off":
            return Link(False, "detection.mode is off")
        acts = mode == "act" or canary.detection_acts
        only_reports = Link(False, "the detection only reports", protect_command(canary))
        if not acts and not is_expected(canary):
            return only_reports

        reader = self.find_reader(canary) if self.find_reader is not None else None
        examine_pods = functools.partial(self._examine_pods, canary, reader, has_traffic=has_traffic)
        pods = await (examine_pods() if self.monitor is None else self.monitor.read_in_turn(examine_pods))
        workers_remedy = pods.link.fix if self.split_counters(canary) else ""
        if not acts:
            if workers_remedy:
                return Link(False, f"{only_reports.text}; {pods.link.text}", workers_remedy)
            return only_reports

        gateways = await self._examine_gateways(canary, reader if has_traffic else None)
        is_grpc = sight.speaks_grpc(gateways.counters, pods.counters, is_declared=declares_grpc(self.store, canary))
        link = _combine(
            pods, gateways, is_grpc=is_grpc, counts_answers=self.counts_answers(canary), has_router=canary.has_router
        )
        self._note_grpc_status(canary, link, pods, is_grpc=is_grpc)

        is_uncounted = link.holds is False and not (pods.counters or is_grpc)
        can_probe = is_uncounted and canary.analysis_lookback is None
        if can_probe and canary.probes and self.monitor is not None:
            return await probe_signal.examine(self.store, *self.monitor.probe_sources, canary, remedy=workers_remedy)
        if can_probe and link.fix == sight.METRICS_REMEDY:
            # Of the remedies, only a probe needs no change of the application.
            probing = f"name a path that is safe to call: `pullback protect {canary.ref} --probe /PATH`"
            return link._replace(fix=f"{probing}; or {link.fix}")
        return link._replace(fix=workers_remedy or link.fix)

    def _note_grpc_status(self, canary: Canary, link: Link, pods: _Source, *, is_grpc: bool) -> None:
        """Remembers for ``lacks_grpc_status`` whether ``link`` fails for lack of the status of gRPC calls."""
        # Prometheus can have a metric of pods that Pullback cannot reach.
        are_pods_known = self.pods is not None and pods.link.fix != _CONNECTION_FIX
        lacks_status = is_grpc and link.holds is False and link.fix == sight.GRPC_REMEDY
        if are_pods_known and lacks_status:
            self._without_grpc_status.add(canary.ref)
        else:
            self._without_grpc_status.discard(canary.ref)

    async def _examine_gateways(self, canary: Canary, measuring: PodReader | None) -> _Source:
        """Returns whether the gateways count the canary's requests.

        ``measuring`` is the reader of a release with traffic. It must have counted requests of the current revision.
        """
        reader = measuring or PodReader(None, self.metrics, self.gateways)
        if self.gateways is None or reader.gateways is None:
            return _Source(Link(False, ""))
        if measuring is None:
            reader.follow_routes(self.store, canary)
            try:
                await self.gateways.refresh()
            except errors.ExternalError as error:
                return _Source(Link(None, f"the gateways cannot be listed: {error}"))
        if not reader.trusts_gateways:
            text = "the gateways do not count, because another namespace has a route without consent"
            return _Source(Link(False, text))

        counted = reader.gateways.list_stable(canary)
        if not counted:
            return self._examine_together(canary, self.gateways, reader.gateways)
        has_only_waypoint = all(counters.source == families.WAYPOINT for counters in counted)
        if has_only_waypoint and any(map(_has_ingress, reader.gateways.routes)):
            text = "only a waypoint is read, and the requests of the ingress gateway can bypass it"
            return _Source(Link(False, text))
        if measuring is not None and not (measuring.uses_gateways and reader.gateways.has_counted_canary):
            return _Source(Link(None, "the gateways have counted too few requests of this release"), counted)
        return _Source(Link(True, "the gateways count its requests"), counted)

    def _examine_together(self, canary: Canary, gateways: GatewayReader, intervals: GatewayIntervals) -> _Source:
        """Returns whether gateways without a counter of stable count both versions together."""
        if merged := intervals.list_merged(canary):
            return _Source(_MERGED_BY_ENVOY, merged)
        if is_undivided(canary):
            by_gateway = count_whole_service(self.store, canary, gateways)
            if whole := [counters for counters in by_gateway.values() if counters.requests]:
                return _Source(_TOGETHER, whole)
        return _Source(Link(False, intervals.explain_absence(canary)))

    async def _examine_pods(self, canary: Canary, reader: PodReader | None, *, has_traffic: bool) -> _Source:
        """Returns whether the pods count the canary's requests. Reads only the versions that ``reader`` has not."""
        if self.pods is None:
            return _Source(Link(False, ""))

        new, old = reader.versions if reader is not None else (None, None)
        is_measured = old is not None and _has_read(old)
        if old is None or not is_measured:
            old = self._find_sampled(canary) or await self._read(self.pods, canary, stable=True)
        if not has_traffic:
            new = old
        elif new is None or not _has_read(new):
            new = await self._read(self.pods, canary, stable=False)

        if (problem := await self._examine_workers(canary, new, old, is_measured=is_measured)) is not None:
            return _Source(problem)

        link = _compare_versions(new, old)
        if link.holds and not self._has_users(old):
            link = Link(None, "the pods of stable have counted no more requests than their probes send", _REQUESTS_FIX)
        counted = [counters for counters in old.answers.values() if counters.requests]
        return _Source(link, await self._add_endpoints(counted, old.pods))

    async def _examine_workers(
        self, canary: Canary, new: VersionReader, old: VersionReader, *, is_measured: bool
    ) -> Link | None:
        """Returns the problem if each worker of a pod keeps its own counter, or if the survey for that has failed.

        Also updates what ``split_counters`` returns. ``is_measured`` is true if a release is reading stable's pods.
        """
        is_cheap = all(min(read.counter.cost.answers, default=0.0) < _CHEAP_SECONDS for read in old.reads.values())
        may_read = (is_cheap or not is_measured) and not self._can_defer_survey(canary)
        surveyed = await self._survey.find_split_counter(canary.ref, old, self.metrics, may_read=may_read)

        if counter := surveyed or old.split_counter or new.split_counter:
            self._split[canary.ref] = frozenset(counter.split(SOURCE_SEPARATOR))
            text = f"its pods have {families.SEVERAL_WORKERS}, and each keeps its own {counter}"
            return Link(False, text, families.find_workers_remedy(counter))
        if self._survey.has_failed(canary.ref):
            return Link(None, "a pod stopped answering while Pullback counted its workers", _CONNECTION_FIX)
        self._split.pop(canary.ref, None)
        return None

    async def _add_endpoints(
        self, counted: list[RequestCounters], pods: Iterable[MeasuredPod]
    ) -> list[RequestCounters]:
        """Returns the counters with the endpoints of the application behind a sidecar.

        A sidecar counts no paths. In a release, the detection takes them from the application too.
        """
        pod = next((pod for pod in pods if pod.has_sidecar and pod.endpoints[1:]), None)
        if pod is None or all(counters.endpoints for counters in counted):
            return counted
        try:
            application = await self.metrics.read(
                dataclasses.replace(pod, endpoints=pod.endpoints[1:], has_sidecar=False)
            )
        except errors.ExternalError:
            return counted
        return [dataclasses.replace(counters, endpoints=application.endpoints) for counters in counted]

    def _can_defer_survey(self, canary: Canary) -> bool:
        """Whether a busy detection can leave the survey of the workers to a later check.

        The survey takes a dozen reads, and can wait if the gateways count the requests.
        """
        if self.monitor is None or self.gateways is None or not self.monitor.is_busy:
            return False
        by_gateway = count_whole_service(self.store, canary, self.gateways)
        return not self.split_counters(canary) and any(counters.requests for counters in by_gateway.values())

    def _find_sampled(self, canary: Canary) -> VersionReader | None:
        """Returns a recent sample of stable's pods, if it can replace a read.

        Only good news is taken from a sample. A person who asks for a check gets a new read.
        """
        if self.monitor is None or canary.protection == REQUEST:
            return None
        stable = self.monitor.find_stable(canary, _SAMPLE_SECONDS)
        is_good_news = stable is not None and not stable.unreadable and self._has_users(stable)
        return stable if is_good_news else None

    def _has_users(self, version: VersionReader) -> bool:
        """Whether a pod of this version has counted more requests than the kubelet's probes explain."""
        now = self.clock.now() if self.clock else None
        answers = version.answers
        for pod in version.pods:
            running_seconds = (now - pod.started_at).total_seconds() if now and pod.started_at else 0.0
            if pod.name in answers and sight.has_users(answers[pod.name], pod.probe_periods, running_seconds):
                return True
        return False

    async def _read(self, pods: PodClient, canary: Canary, *, stable: bool) -> VersionReader:
        """Reads the pods of stable, or of the canary. One pod is enough if it has counted requests of users."""
        version = VersionReader(self.metrics)
        workload = self.store.stable_workload(canary) if stable else self.store.workload(canary)
        version.set_pods(await pods.find_pods(canary, workload, stable=stable))
        await version.read(1, read_cost.REPORTING_SHARE, calibrates=False)
        if not self._has_users(version):
            await version.read(_MAX_PODS, read_cost.REPORTING_SHARE, calibrates=False)
        return version


def _combine(pods: _Source, gateways: _Source, *, is_grpc: bool, counts_answers: bool, has_router: bool) -> Link:
    """Returns the signal. It holds if one of the sources shows the errors of the protocol that the users speak."""
    by_pod = [sight.see_at_pods(counters, is_grpc=is_grpc, counts_answers=counts_answers) for counters in pods.counters]
    at_pods = sight.NOTHING.union(*by_pod) if pods.link.holds else sight.NOTHING
    at_gateways = _see_at_gateways(gateways, is_grpc=is_grpc)
    # A gateway that has not counted this release yet adds to the coverage, but is no evidence by itself.
    do_gateways_add = gateways.link.holds or Fault.ERRORS in at_pods
    seen = at_pods | (at_gateways if do_gateways_add else sight.NOTHING)
    coverage = _build_coverage(seen, pods, gateways, is_grpc=is_grpc, has_router=has_router)

    # A source that counts requests, but cannot see their errors, does not hold.
    of_gateways = gateways.link
    if gateways.counters and Fault.ERRORS not in at_gateways:
        of_gateways = Link(False, _WITHOUT_STATUS)
    of_pods = pods.link
    if by_pod and not any(Fault.ERRORS in faults for faults in by_pod):
        metric = pods.counters[0].source
        of_pods = Link(False, f"its users speak gRPC, and {metric} of its pods has no status of their calls")

    do_pods_come_first = of_pods.holds and Fault.REFUSALS not in at_gateways
    if of_gateways.holds and not do_pods_come_first:
        return _report_gateways(of_gateways, of_pods, coverage)
    if of_pods.holds:
        unseen = "" if Fault.CLOSED in seen or gateways.counters else _UNSEEN
        return Link(True, _join(of_pods.text, unseen, of_gateways.text), coverage=coverage)
    return _report_no_source(of_pods, of_gateways, coverage, is_grpc=is_grpc)


def _see_at_gateways(gateways: _Source, *, is_grpc: bool) -> sight.Faults:
    """Returns the faults that the counters of the gateways show."""
    if not gateways.counters:
        return sight.NOTHING
    see = sight.see_together if gateways.link in {_TOGETHER, _MERGED_BY_ENVOY} else sight.see_at_proxy
    return see(sight.add_up_gateways(gateways.counters), is_grpc=is_grpc)


def _build_coverage(
    seen: sight.Faults, pods: _Source, gateways: _Source, *, is_grpc: bool, has_router: bool
) -> Coverage:
    """Returns the coverage with these faults, the blind spots of the sources, and the advice for seeing more."""
    is_merged_by_envoy = gateways.link is _MERGED_BY_ENVOY
    remedy = sight.find_remedy(seen, pods.counters, is_grpc=is_grpc, is_merged_by_envoy=is_merged_by_envoy)
    blind_spots = sight.find_blind_spots(pods.counters, gateways.counters, has_router=has_router)
    return Coverage(seen, GRPC if is_grpc else HTTP, remedy, blind_spots)


def _report_gateways(of_gateways: Link, of_pods: Link, coverage: Coverage) -> Link:
    """Returns a signal that rests on the gateways. A problem of the pods is only a remark."""
    about_pods = of_pods.text
    if about_pods and not of_pods.holds:
        about_pods = f"that works without the pods ({about_pods})"
    return Link(True, _join(of_gateways.text, about_pods), coverage=coverage)


def _report_no_source(of_pods: Link, of_gateways: Link, coverage: Coverage, *, is_grpc: bool) -> Link:
    """Returns the signal if neither source holds. It is unknown if one of them is."""
    fix = of_pods.fix or _GATEWAYS_FIX
    if is_grpc and of_pods.fix in {"", sight.METRICS_REMEDY}:
        fix = sight.GRPC_REMEDY
    is_unknown = of_pods.holds is None or of_gateways.holds is None
    holds = None if is_unknown else False
    return Link(holds, _join(of_pods.text, of_gateways.text), fix, dataclasses.replace(coverage, remedy=fix))


def _has_read(version: VersionReader) -> bool:
    """Whether the reader has tried a pod. Until its first read of a version, it knows nothing about those pods."""
    return bool(version.answers or version.unreadable)


def _compare_versions(canary: VersionReader, stable: VersionReader) -> Link:
    """Returns whether the pods of both versions have counted requests in a metric of the same name."""
    missing = _find_gap(stable, "stable", _REQUESTS_FIX) or _find_gap(canary, "the canary", _UNREACHED_FIX)
    if missing is not None:
        return missing

    new = _find_counters(canary)
    old = _find_counters(stable)
    if new.isdisjoint(old):
        return Link(False, f"the canary has {_name(new)}, and stable has {_name(old)}", "keep the name of the metric")
    return Link(True, f"Pullback reads {_name(new & old)} from its pods")


def _find_gap(version: VersionReader, name: str, requests_fix: str) -> Link | None:
    """Returns why the pods of a version show no requests. None if they show some."""
    if _find_counters(version):
        return None
    if not version.ready:
        return Link(None, f"no pod of {name} is ready", "check its pods")

    error = next((read.error for read in version.reads.values() if read.error is not None), None)
    if error is None or version.answers:
        return Link(None, f"the pods of {name} have counted no request", requests_fix)
    fix = _CONNECTION_FIX if isinstance(error, errors.Unavailable) else sight.METRICS_REMEDY
    return Link(False, f"Pullback cannot read the requests of {name}: {error}", fix)


def _find_counters(version: VersionReader) -> set[str]:
    """Returns the names of the metrics that have counted requests of this version."""
    return {*counters.source.split(SOURCE_SEPARATOR) for counters in version.answers.values() if counters.requests}


def _has_ingress(route: Route) -> bool:
    """Whether the route belongs to a gateway, and not only to the mesh."""
    parent_kinds = [mapping(parent).get("kind", "Gateway") for parent in sequence(route.spec.get("parentRefs"))]
    has_gateway_parent = any(kind in parent_kinds for kind in ("Gateway", *LISTENER_SETS))
    has_istio_gateway = any(gateway != "mesh" for gateway in sequence(route.spec.get("gateways")))
    return has_gateway_parent or has_istio_gateway


def _name(counters: set[str]) -> str:
    return SOURCE_SEPARATOR.join(sorted(counters))


def _join(*texts: str) -> str:
    return "; ".join(filter(None, texts))
