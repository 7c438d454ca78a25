"""Examines how Pullback measures canaries: the queries of ``promql`` checks, and detection by requests."""

import asyncio
from collections.abc import Iterator, Mapping
from typing import Any

import aiohttp

from daemon.app.cluster_view import ClusterView, build_cluster_view, load_objects
from daemon.app.dependencies import Dependencies, cpu_time
from daemon.app.rollbacks import build_sources
from daemon.detection.policy.requests.comparison import failures_by_location, seconds_to_detection
from daemon.detection.sampling.gateway_reader import GatewayReader
from daemon.detection.sampling.request_readers import Measurement, PodReader
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.records.revision_lists import NO_CANARY
from daemon.model.canary import Canary
from daemon.monitoring.promql import syntax, templates
from daemon.monitoring.promql.syntax import PromqlError
from daemon.release.gates.checks.templates import VARIABLES
from daemon.settings import Settings
from daemon.settings.analysis import DetectionMode, DetectionSettings
from daemon.setup.doctor import flagger_config
from daemon.setup.doctor.cluster_state import RUN_IN_POD, runs_in_pod
from daemon.setup.doctor.examination import DoctorContext, Finding, fail, not_checked, ok, warn
from daemon.util import errors
from daemon.util.http import trust
from daemon.util.parsing.formats import describe_duration

# -- whether the queries of checks measure the canary only

_TEMPLATE_VALUES = (
    dict.fromkeys(VARIABLES, "any")
    | {
        "weight": "5",
        "window": "1m",
        "primary": "any-primary",
        "stable_service": "any-primary",
    }
    | dict.fromkeys(("workload", "canary_service", "revision", "template", "version"), "any-canary")
)
"""Values by which ``find_selectors_of_both_versions`` recognizes the fields that differ between the versions."""


def examine_queries(context: DoctorContext) -> list[Finding]:
    """Examines each ``promql`` check. Returns its problems, or one successful finding if it has none."""
    findings: list[Finding] = []
    for name, check in _promql_checks(context):
        findings += list(_find_problems(name, check, context)) or [
            ok("checks/query", f"gates.checks.{name}.query", f"{name} measures the canary only")
        ]
    return findings


def find_query_problems(context: DoctorContext) -> list[Finding]:
    return [*_find_problems(name, check, context) for name, check in _promql_checks(context)]


def _promql_checks(context: DoctorContext) -> list[tuple[str, Mapping[str, Any]]]:
    return [(name, one) for name, one in context.checks.items() if one.get("kind") == "promql" and "query" in one]


def _find_problems(name: str, check: Mapping[str, Any], context: DoctorContext) -> Iterator[Finding]:
    """Examines the queries of one check. Skips the query ``stable``, which measures the stable version."""
    where = f"gates.checks.{name}"
    yield from _examine_query(name, f"{where}.query", check.get("query"), context)
    sample = check.get("sample")
    if isinstance(sample, Mapping):
        yield from _examine_query(name, f"{where}.sample.query", sample.get("query"), context)


def _examine_query(name: str, where: str, query: object, context: DoctorContext) -> Iterator[Finding]:
    try:
        expression = syntax.parse(templates.fill(str(query), _TEMPLATE_VALUES))
    except (PromqlError, KeyError, ValueError) as error:
        yield warn(
            id="checks/invalid-query",
            where=where,
            observed=f"{name}: {error}",
            expected="valid PromQL",
            fix="test the query in Prometheus",
        )
        return

    selectors = flagger_config.find_selectors_of_both_versions(expression, context.labels)
    if selectors:
        metrics = ", ".join(dict.fromkeys(one.metric or "a selector without a metric" for one in selectors))
        yield fail(
            id="checks/whole-service",
            where=where,
            observed=f"{name} measures {metrics} of the whole service: at a weight of 5%, a "
            "canary with an error rate of 5% shows as 0.25%",
            expected="a matcher that selects the canary's pods",
            fix='add a matcher such as pod=~"$workload-[a-z0-9]+-[a-z0-9]+" or version="$version" to every selector',
        )


# -- whether pods can be read, and how fast Pullback would find a fault

_MEASURED_SECONDS = 3.0
_MAX_PAUSE_SECONDS = 5.0
"""The most seconds by which a measurement is extended for pods that are read rarely."""
_MAX_PODS = 25
_MAX_CANARIES = 50
_CONCURRENCY = 10
_NO_ROUTE = "this computer does not reach the addresses of pods"
_SLOW_SECONDS = 600.0


async def examine_detection(settings: Settings, client: KubernetesClient) -> list[Finding]:
    """Measures every canary under analysis for a few seconds, as the daemon does."""
    if settings.detection.mode is DetectionMode.OFF:
        return []

    view = build_cluster_view(settings, client, Dependencies())
    await load_objects(view, settings, client, about=NO_CANARY)
    canaries = [canary for canary in view.store.canaries() if canary.is_under_analysis and canary.revision]

    bound = asyncio.Semaphore(_CONCURRENCY)
    async with aiohttp.ClientSession(connector=aiohttp.TCPConnector(ssl=trust.system_context())) as session:
        pods, metrics, gateways = build_sources(settings, client, session)
        found = await _examine_gateways(gateways) if gateways is not None else []

        async def measure(canary: Canary) -> Finding:
            async with bound:
                reader = PodReader(pods, metrics, gateways)
                reader.follow_routes(view.store, canary)
                return await _examine_canary(
                    canary,
                    reader,
                    gateways=gateways,
                    view=view,
                    settings=settings,
                    batches=max(1.0, len(canaries) / _CONCURRENCY),
                )

        found += await asyncio.gather(*map(measure, canaries[:_MAX_CANARIES]))

    if len(canaries) > _MAX_CANARIES:
        left = len(canaries) - _MAX_CANARIES
        found.append(not_checked("detection/pods", "cluster", f"the pods of {left} more canaries were not read"))
    return found


def _is_out_of_reach(problem: str) -> bool:
    return not runs_in_pod() and any(one in problem for one in ("no answer within", "unreachable", "no route to host"))


async def _examine_gateways(gateways: GatewayReader) -> list[Finding]:
    where = "cluster detection.gateways"
    expected = "a running pod with metrics"
    try:
        await gateways.find()
    except errors.ExternalError as error:
        return [
            warn(
                id="detection/gateways",
                where=where,
                observed=str(error),
                expected=expected,
                fix="see the findings about permissions",
            )
        ]

    await gateways.read()
    problems = list(gateways.problems.values())
    if not problems and not gateways.counters:
        problems = ["no running pod has these labels"]
    if problems:
        if _is_out_of_reach(problems[0]):
            return [not_checked("detection/gateways", where, _NO_ROUTE, RUN_IN_POD)]
        fix = f"correct namespace, labels, port and path; from outside the cluster run {RUN_IN_POD}"
        return [warn(id="detection/gateways", where=where, observed=problems[0], expected=expected, fix=fix)]

    keys = {*found for found in gateways.counters.values()}
    services = sum(not namespace or "/" not in name for namespace, name in keys)  # without the parts of a Service
    text = f"pods that can be read: {len(gateways.counters)}; Services that got requests: {services}"
    return [ok("detection/gateways", where, text)]


async def _examine_canary(
    canary: Canary,
    reader: PodReader,
    gateways: GatewayReader | None,
    view: ClusterView,
    settings: Settings,
    *,
    batches: float,
) -> Finding:
    """Measures one canary for a few seconds, and reports how fast Pullback would find errors, or why it cannot.

    ``batches`` is how many times as many canaries the daemon measures as this command does at once.
    """
    where = f"cluster {canary.object_kind.kind} {canary.ref}"
    workloads = view.store.workload(canary), view.store.stable_workload(canary)

    async def measure() -> Measurement | None:
        if gateways is not None:
            await gateways.read()
        return await reader.measure(canary, workloads, _MAX_PODS)

    now = asyncio.get_running_loop().time
    rounds = list[Measurement | None]()
    pause = min(settings.detection.interval, _MEASURED_SECONDS)
    try:
        await measure()
        began = now()
        cpu = cpu_time()
        while now() - began < _MEASURED_SECONDS + min(reader.pause, _MAX_PAUSE_SECONDS) or len(rounds) < 2:
            rounds.append((await asyncio.gather(measure(), asyncio.sleep(pause)))[0])
    except errors.ExternalError as error:
        return warn(
            id="detection/pods",
            where=where,
            observed=str(error),
            expected="a list of its pods",
            fix="see the findings about permissions",
        )
    finally:
        await reader.stop()

    if problem := reader.problem() or reader.canary_problem():
        if _is_out_of_reach(problem):
            return not_checked("detection/pods", where, _NO_ROUTE, RUN_IN_POD)
        return warn(
            id="detection/pods",
            where=where,
            observed=problem,
            expected="metrics of requests of canary and stable pods",
            fix="set the annotation prometheus.io/port on the pods, or detection.port; from outside the cluster run "
            f"{RUN_IN_POD}",
        )

    seconds = max(now() - began, (cpu_time() - cpu) * batches / settings.detection.cpu_share)
    interval = max(settings.detection.interval, seconds / len(rounds), 0.0 if reader.uses_gateways else reader.pause)
    return _describe_speed(where, [one for one in rounds if one is not None], interval, settings.detection_of(canary))


def _describe_speed(where: str, measured: list[Measurement], interval: float, configured: DetectionSettings) -> Finding:
    """Reports how long the detection would need to find 5% errors at the measured request rates.

    ``interval`` is the time between two measurements that the pods and the CPU share allow, in seconds.
    """
    duration = sum(one.seconds for one in measured) or 1.0
    canary, stable = (sum(one.requests[side] for one in measured) / duration for side in (0, 1))
    pods = max((len(failures_by_location(one.canary, one.stable)) for one in measured), default=0)
    seconds = seconds_to_detection(canary, stable, configured.limits, interval=interval, canary_pods=pods)
    source = "the gateways" if measured and measured[-1].gateway is not None else "its pods"
    rates = f"{source} can be read; {canary:.1f} requests/s on the canary, {stable:.1f} on stable"
    if seconds > _SLOW_SECONDS:
        return ok("detection/speed", where, f"{rates}: too few to find 5% errors in 10 minutes")
    text = f"{rates}: 5% errors are found in about {describe_duration(seconds)}, with a read every {interval:.1f} s"
    return ok("detection/speed", where, text)
