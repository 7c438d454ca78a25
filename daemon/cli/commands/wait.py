"""``pullback wait``: follows the release of the workload's current pod template, for pipelines.

A new ConfigMap or Secret changes no pod template, so the status can still be that of the last release. The command
therefore exits with 0 only if stable has the data, or if Flagger has had the time to find data that it cannot compare.
"""

import argparse
import asyncio
import contextlib
import enum
import re
import sys
from typing import Any, NamedTuple

from daemon.app.cluster_view import ClusterView
from daemon.app.downtime import read_downtime, sees_renewal
from daemon.cli import arguments, cluster, pipeline_gate
from daemon.cli.analysis import read_measurements
from daemon.cli.output import status_report, terminal
from daemon.cli.output.comparison_table import format_comparison
from daemon.cluster.policy import revisions, standstill
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.records.revision_client import KubernetesRevisionClient
from daemon.model import protection
from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.comparison import WRITE_SECONDS, read_comparison
from daemon.model.gate import WebhookType
from daemon.model.resources import CONFIG_MAPS
from daemon.model.revision import CanaryRevision, RevisionPhase
from daemon.oncall.accounts.sight import explain_unjudged
from daemon.oncall.accounts.words import sentence
from daemon.oncall.status.health_cache import HealthReader
from daemon.oncall.status.policy.canary_health import CanaryHealth, HealthState
from daemon.oncall.status.policy.comparison_views import list_rows
from daemon.oncall.status.query_service import interruptions_document
from daemon.rollback.policy import evaluation
from daemon.rollback.policy.messages import describe_time
from daemon.settings import Settings
from daemon.util import errors
from daemon.util.parsing import formats, text
from daemon.util.parsing.lenient import mapping

_POLL_SECONDS = 2.0
_REASON_SECONDS = 10.0
"""The most time from a failure by the controller until the leader has stored its reason."""
_DEFAULT_INTERVAL_SECONDS = 60.0
_NUMBERS = re.compile(r"\d[\d.,:]*( ?(ms|s|min|h)\b)? ?")
"""Matches the numbers in a line of progress. A change of only these is no reason for another line."""


class Result(enum.StrEnum):
    OPEN = "open"
    PROMOTED = "promoted"
    UNCHANGED = "unchanged"
    FAILED = "failed"
    SUPERSEDED = "superseded"
    TIMEOUT = "timeout"


class _Outcome(NamedTuple):
    result: Result
    detail: str
    record: CanaryRevision | None


_EXIT_CODES = {
    Result.OPEN: 0,
    Result.PROMOTED: 0,
    Result.UNCHANGED: 0,
    Result.FAILED: 1,
    Result.SUPERSEDED: 1,
    Result.TIMEOUT: 3,
}
_FAILED_STATES = frozenset({HealthState.ROLLED_BACK, HealthState.ROLLING_BACK})
_FAILED_PHASES = frozenset({RevisionPhase.FAILED, RevisionPhase.REVERTED, RevisionPhase.CANCELLED})


def run_wait(options: argparse.Namespace) -> int:
    settings = cluster.load_daemon_settings(options)
    ref = arguments.read_canary_ref(options, settings)
    gate = pipeline_gate.GATES.get(options.gate)
    result, detail, record = asyncio.run(_wait(settings, ref, options.timeout, gate))
    rows = list_rows(record)
    interruptions = interruptions_document(record)
    document = {"namespace": ref.namespace, "name": ref.name, "result": result.value, "detail": detail}
    sections = f"{ref} {result}: {detail}", _format_interruptions(interruptions), format_comparison(rows).rstrip()
    table = "\n\n".join(filter(None, sections))
    terminal.print_document(document | {"comparison": rows} | interruptions, options.output, table=table)
    return _EXIT_CODES[result]


def _format_interruptions(interruptions: dict[str, Any]) -> str:
    named = [(name, event) for name in ("strike", "hold") for event in interruptions[f"{name}s"]]
    lines = []
    for name, event in sorted(named, key=lambda pair: pair[1]["at"]):
        times = f" ({event['times']} times)" if event["times"] > 1 else ""
        lines.append(f"{name} at {describe_time(event['at'])}{times}: {text.to_single_line(event['evidence'])}")
    return "\n".join(lines)


class _Reading(NamedTuple):
    """One canary at one time. ``record`` is that of the pod template which the command follows."""

    view: ClusterView
    canary: Canary
    workload: Workload
    record: CanaryRevision | None
    health: CanaryHealth


class _Release:
    """Follows the pod template that the workload has at the first read, until its end or until ``gate`` is open."""

    def __init__(
        self, settings: Settings, client: KubernetesClient, ref: CanaryRef, timeout: float, gate: WebhookType | None
    ) -> None:
        self._settings = settings
        self._client = client
        self._ref = ref
        self._timeout = timeout
        self._gate = gate
        self._started = asyncio.get_running_loop().time()
        self._template = ""
        self._printed = ""
        self._awaited = ""
        self._assurance = ""
        self._has_started = False
        self._is_running = False
        self._failed_after: float | None = None
        self._namespaces: set[str] = set()

    @property
    def _waited(self) -> float:
        return asyncio.get_running_loop().time() - self._started

    async def follow(self) -> _Outcome:
        outcome = await self._examine(await cluster.read_cluster(self._settings, self._client, about=self._ref))
        while outcome.result is Result.TIMEOUT and self._waited < self._timeout:
            await asyncio.sleep(min(_POLL_SECONDS, self._timeout - self._waited))
            try:
                outcome = await self._examine(await self._read_again())
            except (errors.Unavailable, errors.RateLimited) as error:
                terminal.print_warning(f"trying again: {error}")
        return outcome

    async def _read_again(self) -> ClusterView:
        narrow = cluster.with_namespaces(self._settings, self._namespaces)
        return await cluster.read_cluster(narrow, self._client, about=self._ref, warn=lambda _: None)

    async def _examine(self, view: ClusterView, *, has_seen_daemon: bool = False) -> _Outcome:
        """Decides the outcome from one read of the cluster. It is ``Result.TIMEOUT`` while the command must go on
        waiting."""
        self._ref = view.store.find_ref(self._ref)
        if self._template and view.store.canary(self._ref) is None:
            return _Outcome(Result.SUPERSEDED, "the canary is deleted", None)
        reading = await self._read(view)
        _, canary, workload, record, health = reading
        if workload.template_hash != self._template:
            return _Outcome(Result.SUPERSEDED, f"{workload.name} has another pod template now", record)

        # A pipeline can try a version again, and the record of its last attempt stays until it sets a weight.
        if (self._gate is None or canary.has_controller) and (ended := await self._find_end(reading)):
            return ended

        why = f"{self._awaited} {health.why}".strip()
        if self._gate is not None:
            answer = pipeline_gate.ask(self._gate, view, settings=self._settings, canary=canary, workload=workload)
            if answer.is_rolled_back:
                return _Outcome(Result.FAILED, why, record)
            if answer.is_open and has_seen_daemon:
                return _Outcome(Result.OPEN, f"{answer.detail}{_describe_protection(health)}", record)
            # A daemon that has stopped holds nothing. So the gate must be open before and after a sign of its life.
            if answer.is_open and await sees_renewal(self._settings, self._client):
                return await self._examine(await self._read_again(), has_seen_daemon=True)
            reason = sentence(protection.NO_REPLICA if answer.is_open else answer.detail)
            why = why if reason in why else f"{reason} {why}"

        self._print_progress(reading, why)
        return _Outcome(Result.TIMEOUT, why, record)

    async def _read(self, view: ClusterView) -> _Reading:
        ref = self._ref
        canary = cluster.require_canary(view, ref)
        workload = view.store.workload(canary)
        if workload is None:
            raise errors.PullbackError(f"{ref}: cannot find the workload {canary.workload}")
        self._template = self._template or workload.template_hash
        of_routes = {status.ref.namespace for status in view.snapshots.route_statuses(canary)}
        self._namespaces |= {ref.namespace, canary.workload_namespace, *of_routes}
        record = revisions.find_by_template(view.store.revisions(ref), self._template)
        self._is_running = not await read_downtime(self._settings, self._client)
        await read_measurements(self._client, view.store, [canary])
        health = _read_health(self._settings, view, view.store.canary(ref) or canary, is_running=self._is_running)
        return _Reading(view, canary, workload=workload, record=record, health=health)

    async def _find_end(self, reading: _Reading) -> _Outcome | None:
        view, canary, _, record, health = reading
        waited = self._waited
        timeout = self._timeout
        self._has_started |= canary.is_releasing
        is_settled = _is_noticed(canary, waited) or waited >= timeout
        is_current = self._has_started or is_settled or not canary.config_hash
        if self._is_running and _lacks_reason(view, canary):
            self._failed_after = waited if self._failed_after is None else self._failed_after
            is_current &= waited >= min(timeout, self._failed_after + _REASON_SECONDS)

        ended = is_current and _find_result(
            view, canary, health=health, template=self._template, waited=waited, is_settled=is_settled
        )
        self._awaited = await self._describe_awaited(canary) if ended and not _EXIT_CODES[ended[0]] else ""
        if not ended or self._awaited:
            return None

        result, detail = ended
        if result is Result.FAILED:
            record = await _read_last_counts(KubernetesRevisionClient(self._client), record, timeout - waited)
        return _Outcome(result, detail, None if result is Result.UNCHANGED else record)

    async def _describe_awaited(self, canary: Canary) -> str:
        """Why the end of the last release is not that of the present configuration. Empty if it is."""
        is_noticed = self._has_started or (_is_noticed(canary, self._waited) and not canary.suspended)
        for name in canary.tracked_configs:
            is_same = await _has_stable_data(self._client, canary, name)
            if is_same is False:
                return f"Flagger has not released the new data of {name} yet."
            if is_same is None and not is_noticed:
                return f"Flagger can still begin a release for {name}."
        return ""

    def _print_progress(self, reading: _Reading, why: str) -> None:
        weight = reading.view.snapshots.weight(reading.canary)
        progress = f"{'?' if weight is None else format(weight, 'g')}%  {status_report.label_health(reading.health)}"
        found = protection.evaluate(reading.canary, reading.view.clock.now(), is_running=self._is_running)
        assurance = sentence(found.headline) if found.signals else ""
        rest = why.replace(assurance, "").strip()
        if (news := progress + _NUMBERS.sub("", rest)) != self._printed:
            # The protection and its limits are said once, and again when they change.
            shown = rest if assurance == self._assurance else why
            terminal.print_text(f"{self._waited:5.0f} s  {progress}  {shown}", sys.stderr)
            self._printed = news
            self._assurance = assurance if assurance in why else self._assurance


async def _wait(settings: Settings, ref: CanaryRef, timeout: float, gate: WebhookType | None = None) -> _Outcome:
    async with cluster.connect(settings) as client:
        return await _Release(settings, client, ref=ref, timeout=timeout, gate=gate).follow()


async def _has_stable_data(client: KubernetesClient, canary: Canary, tracked: str) -> bool | None:
    """Whether stable has the data of a tracked ConfigMap, which Flagger copies at a promotion.

    None for a Secret, and if the user may not read the ConfigMap.
    """
    kind, _, name = tracked.partition("/")
    if kind != "configmap":
        return None
    try:
        own, copy = [await client.get(CONFIG_MAPS, canary.workload_namespace, one) for one in (name, f"{name}-primary")]
    except errors.NotFound, errors.Rejected:
        return None
    return mapping(own.get("data")) == mapping(copy.get("data"))


def _describe_protection(health: CanaryHealth) -> str:
    """The words to add if the canary lacks protection.

    The gate of a canary that nothing watches is always open, and a pipeline must not take that for a verdict.
    """
    return "".join(f". {text}" for name, text in health.causes if name == "missing-protection")


def _lacks_reason(view: ClusterView, canary: Canary) -> bool:
    records = view.store.revisions(canary.ref)
    rollbacks = view.store.records(canary.ref)
    return evaluation.has_unrecorded_failure(canary, records, rollbacks, view.clock.now())


def _read_health(settings: Settings, view: ClusterView, canary: Canary, *, is_running: bool) -> CanaryHealth:
    """Reads the health of a canary. A pipeline relies on the protection, so it also hears of a canary that nobody has
    protected."""
    reader = HealthReader(view.store, view.snapshots, cluster.build_gate_service(view, settings))
    return reader.read_expecting(canary, protection.evaluate(canary, view.clock.now(), is_running=is_running))


async def _read_last_counts(
    client: KubernetesRevisionClient, record: CanaryRevision | None, timeout: float
) -> CanaryRevision | None:
    """Reads the record again until its comparison is final. The leader stores the requests that have caused a rollback
    with its next write."""
    with contextlib.suppress(TimeoutError, errors.ExternalError):
        async with asyncio.timeout(min(timeout, WRITE_SECONDS + _POLL_SECONDS)):
            while record is not None and (found := read_comparison(record)) is not None and not found.final:
                await asyncio.sleep(_POLL_SECONDS / 2)
                record = await client.read(record.namespace, record.name)
    return record


def _find_result(
    view: ClusterView, canary: Canary, health: CanaryHealth, template: str, waited: float, *, is_settled: bool
) -> tuple[Result, str] | None:
    """The result of the release of this pod template, with its detail. None while it has no result.

    Directly after a deployment, the status of the canary is still that of the previous release.
    """
    records = view.store.revisions(canary.ref)
    record = revisions.find_by_template(records, template)
    is_back = revisions.is_back_at_stable(canary, records)
    is_recorded = record is not None and record.revision == canary.revision
    workload = view.store.workload(canary)
    stable = view.store.stable_workload(canary)
    is_deployed = workload is not None and workload.has_images_of(stable or workload)

    if is_back and (is_recorded or (is_deployed and is_settled)):
        return Result.UNCHANGED, "the workload has the stable version again"

    if record is not None and is_recorded:
        needs_person = health.state is HealthState.ACTION_REQUIRED and health.affects_users
        if needs_person or canary.is_past_deadline or health.state in _FAILED_STATES:
            weight = 0 if health.state in _FAILED_STATES else view.snapshots.weight(canary)
            return Result.FAILED, health.why + (f" It is not rolled back, and keeps {weight:g}%." if weight else "")
        if record.phase in _FAILED_PHASES and not canary.is_under_analysis:
            return Result.FAILED, f"revision {record.revision} is {record.phase.lower()}"
        if record.phase is RevisionPhase.PROMOTED and health.state is HealthState.IDLE:
            version = record.add_suffix(record.version) or record.revision
            return Result.PROMOTED, f"{version} is the stable version{_describe_unjudged(canary, record)}"
        return None

    if standstill.awaits_release(canary, workload, stable, records):
        return None
    if health.state is HealthState.IDLE and is_deployed and _is_noticed(canary, waited) and not canary.suspended:
        return Result.UNCHANGED, "no release is in progress, and the stable version runs these images"
    return None


def _describe_unjudged(canary: Canary, record: CanaryRevision) -> str:
    """The words to add to a promotion without a verdict. Empty if there was one, or none was asked for.

    A pipeline must not take every promotion for a good verdict.
    """
    if not (reason := explain_unjudged(canary, record)):
        return ""
    if record.milestones.is_undo:
        return " again"  # a revert skips the analysis on purpose
    return f", but the release was not judged: {reason}"


def _is_noticed(canary: Canary, waited: float) -> bool:
    """Whether the controller would have started a release by now."""
    return waited > 2 * formats.duration_or_default(canary.analysis_interval, _DEFAULT_INTERVAL_SECONDS)
