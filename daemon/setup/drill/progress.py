"""The steps of a drill: waits for each one, finds the cause if one fails, and formats the result."""

import asyncio
import dataclasses
import datetime
import enum
import json
from collections.abc import Awaitable, Callable
from typing import Any

from daemon.cluster.policy.bake_failures import has_reason
from daemon.kubernetes import event_recorder, object_parser
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.records import revision_client, rollback_client
from daemon.model import alert
from daemon.model.decision import Reason
from daemon.model.resources import CANARY_REVISIONS, EVENTS, ROLLBACKS, Resource
from daemon.model.rollback import ConditionType, Rollback, RollbackPhase
from daemon.traffic.routing.kinds.istio import VIRTUAL_SERVICES_V1
from daemon.util import errors
from daemon.util.errors import PullbackError
from daemon.util.parsing import formats, yaml_writer

# -- steps and result


class DrillStep(enum.StrEnum):
    """The steps at which a drill can fail, in their order."""

    SETUP = "setup"
    """Create the test canary."""
    DAEMON = "daemon"
    """The daemon observes the test canary."""
    ALERTMANAGER = "alertmanager"
    """Send the alert to Alertmanager."""
    WEBHOOK = "webhook"
    """The daemon receives the webhook of Alertmanager."""
    EVALUATION = "evaluation"
    """The daemon decides to roll back."""
    RECORD = "record"
    """The daemon creates the Rollback object."""
    WRITE = "write"
    """The daemon writes weight 0."""
    PROOF = "proof"
    """The daemon proves that the canary gets no traffic."""
    COMPLETION = "completion"
    """The rollback completes after the controller has failed the revision."""
    DEADLINE = "deadline"
    """All steps together are fast enough."""
    INTERRUPTED = "interrupted"
    """The drill was stopped before its end."""


class DrillFailedError(PullbackError):
    """The failure of a drill at ``step``. The message names the cause, or what to check."""

    def __init__(self, step: DrillStep, message: str) -> None:
        super().__init__(message)
        self.step = step


@dataclasses.dataclass(slots=True)
class DrillRun:
    """The progress of one drill. ``alert_sent_at`` is a time of this computer; the rollback has times of the daemon."""

    namespace: str
    canary: str
    identity: str
    is_dry_run: bool
    timeout: float
    """The most seconds that may pass from the alert to the proof."""
    alert_sent_at: datetime.datetime | None = None
    rollback: Rollback | None = None
    failure: DrillFailedError | None = None
    record_name: str = ""
    """The Rollback object that has the result of the drill."""
    remaining: list[str] = dataclasses.field(default_factory=list)
    """Objects that were kept, and problems of the cleanup."""
    route_resource: Resource = VIRTUAL_SERVICES_V1

    @property
    def has_passed(self) -> bool:
        return self.failure is None


_EVENTS = {
    "sent": "alert sent",
    "received": "webhook received",
    "decided": "rollback decided",
    "zeroed": "weight 0 written",
    "proved": "0% proved",
    "completed": "rollback completed",
}


def build_timeline(run: DrillRun) -> list[dict[str, Any]]:
    """The events that happened, with seconds since the previous event and since the alert."""
    if run.alert_sent_at is None:
        return []

    times: dict[str, datetime.datetime | None] = {"sent": run.alert_sent_at}
    if run.rollback is not None:
        timeline = run.rollback.timeline
        times |= {
            "received": run.rollback.started_at,
            "decided": timeline.decided_at,
            "zeroed": timeline.zeroed_at,
            "proved": timeline.proved_at,
            "completed": timeline.completed_at,
        }

    events: list[dict[str, Any]] = []
    previous = run.alert_sent_at
    for event in _EVENTS:
        time = times.get(event)
        if time is None:
            continue
        events.append(
            {
                "event": event,
                "at": formats.format_time(time),
                "seconds": _seconds(previous, time),
                "sinceAlert": _seconds(run.alert_sent_at, time),
            }
        )
        previous = time
    return events


def find_missed_deadline(run: DrillRun) -> DrillFailedError | None:
    """The failure of a drill whose steps all succeeded, but took longer than its timeout."""
    if run.rollback is None or run.alert_sent_at is None:
        return None
    timeline = run.rollback.timeline
    end = timeline.decided_at if run.is_dry_run else timeline.proved_at
    if end is None:
        return None
    seconds = (end - run.alert_sent_at).total_seconds()
    if seconds <= run.timeout:
        return None
    slowest = max(build_timeline(run)[1:], key=lambda one: one["seconds"])
    return DrillFailedError(
        DrillStep.DEADLINE,
        f"{seconds:.1f} s after the alert, expected at most {run.timeout:g} s; the slowest step took "
        f"{slowest['seconds']:.1f} s: {_EVENTS[slowest['event']]}",
    )


def result_document(run: DrillRun) -> dict[str, Any]:
    """The result of a drill as a document for scripts, which ``-o json`` and ``-o yaml`` print."""
    return {
        "outcome": "passed" if run.has_passed else "failed",
        "namespace": run.namespace,
        "canary": run.canary,
        "dryRun": run.is_dry_run,
        "drill": run.identity,
        "record": run.record_name or None,
        "failedStep": run.failure.step.value if run.failure is not None else None,
        "problem": str(run.failure) if run.failure is not None else None,
        "timeoutSeconds": run.timeout,
        "timeline": build_timeline(run),
        "remaining": list(run.remaining),
    }


def format_result(run: DrillRun, output: str) -> str:
    """Formats the result of a drill as ``output`` says: table, json or yaml."""
    if output == "json":
        return json.dumps(result_document(run), indent=2) + "\n"
    if output == "yaml":
        return str(yaml_writer.dump(result_document(run), sort_keys=False))
    return "\n".join(_format_lines(run)) + "\n"


def _format_lines(run: DrillRun) -> list[str]:
    kind = "drill (dry run)" if run.is_dry_run else "drill"
    if run.failure is None:
        lines = [f"{kind} passed: canary {run.namespace}/{run.canary}"]
    else:
        lines = [
            f"{kind} FAILED at step {run.failure.step}: canary {run.namespace}/{run.canary}",
            f"  {run.failure}",
        ]
    lines += [
        f"  {_EVENTS[one['event']]:<18}  +{one['sinceAlert']:.3f} s  {one['seconds']:>8.3f} s"
        for one in build_timeline(run)
    ]
    if run.has_passed and run.is_dry_run:
        lines.append("  no route was changed")
    if run.record_name:
        lines.append(f"  details: kubectl describe rollback {run.record_name} -n {run.namespace}")
    lines += [f"  not removed: {one}" for one in run.remaining]
    return lines


def _seconds(since: datetime.datetime, until: datetime.datetime) -> float:
    # The clocks of two computers can differ by more than a webhook takes.
    return round(max(0.0, (until - since).total_seconds()), 6)


# -- waiting for the steps


_POLL_SECONDS = 0.2
_MAX_OBSERVATION_SECONDS = 15.0
_MAX_WEBHOOK_SECONDS = 30.0
_MAX_COMPLETION_SECONDS = 30.0


class ProgressTracker:
    """Waits for the steps of a drill. Each wait raises ``DrillFailedError`` if its step fails.

    It only reads objects from the API server, and repeats a failed read until the time of the step is over.
    """

    def __init__(self, client: KubernetesClient, run: DrillRun) -> None:
        self._client = client
        self._run = run

    async def wait_until_observed(self, revision: str, prepare: Callable[[], Awaitable[object]] | None = None) -> None:
        """Waits for the CanaryRevision: the daemon ignores alerts about a canary that it has not observed.

        ``prepare`` runs before each look at the records.
        """
        run = self._run

        async def is_recorded() -> bool:
            if prepare is not None:
                await prepare()
            items, _ = await self._client.list(CANARY_REVISIONS, run.namespace)
            records = object_parser.parse_readable(revision_client.read_revision, items)
            return any(one.canary.name == run.canary and one.revision == revision for one in records)

        seconds = self._limit(_MAX_OBSERVATION_SECONDS)
        if not await self._wait_until(is_recorded, seconds, DrillStep.DAEMON):
            raise DrillFailedError(
                DrillStep.DAEMON,
                f"the daemon has created no CanaryRevision within {seconds:g} s. Check that it runs, that it watches "
                f"namespace {run.namespace} (kubernetes.namespaces), and that it may create canaryrevisions",
            )

    async def wait_for_rollback(self) -> float | None:
        """Waits for the Rollback object of the alert. Returns None, or the waited seconds if there is none."""
        ignored_because = ""

        async def is_answered() -> bool:
            nonlocal ignored_because
            self._run.rollback = await self._find_rollback()
            if self._run.rollback is None:
                ignored_because = await self._read_ignore_reason()
            return self._run.rollback is not None or bool(ignored_because)

        seconds = self._limit(_MAX_WEBHOOK_SECONDS)
        has_answer = await self._wait_until(is_answered, seconds, DrillStep.WEBHOOK)
        if ignored_because:
            raise DrillFailedError(
                DrillStep.EVALUATION,
                f"the daemon received the webhook and ignored the alert: {ignored_because}. "
                "`pullback explain` shows which rule applies",
            )
        return None if has_answer else seconds

    async def wait_until_zero(self, read_weight: Callable[[], Awaitable[float]], seconds: float) -> None:
        rollback = await self._wait_for(lambda one: one.timeline.zeroed_at is not None, DrillStep.WRITE, seconds)
        if rollback.timeline.zeroed_at is None:
            raise DrillFailedError(
                DrillStep.WRITE, f"no weight 0 on the route within {seconds:.0f} s: {_describe(rollback)}"
            )
        weight = await read_weight()
        if weight > 0:
            raise DrillFailedError(
                DrillStep.WRITE, f"the Rollback object reports 0%, but the weight on the route is {weight:g}%"
            )

    async def wait_until_proved(self, seconds: float) -> None:
        rollback = await self._wait_for(lambda one: one.timeline.proved_at is not None, DrillStep.PROOF, seconds)
        if rollback.timeline.proved_at is None:
            raise DrillFailedError(
                DrillStep.PROOF,
                f"the canary is at 0%, but this is not proved in time: {_describe(rollback)}. Check that a replica is "
                "the leader (pullback_leader), and that Prometheus answers the query of proof.prometheus_query",
            )

    async def wait_for_dry_run(self, seconds: float) -> None:
        """Waits until the daemon has recorded the dry run of a drill on an existing canary."""
        rollback = await self._wait_for(lambda one: one.phase is RollbackPhase.DRY_RUN, DrillStep.RECORD, seconds)
        is_dry_run = rollback.dry_run and rollback.timeline.zeroed_at is None
        if rollback.phase is not RollbackPhase.DRY_RUN or not is_dry_run:
            raise DrillFailedError(
                DrillStep.RECORD,
                f"expected a dry run, but the rollback is {rollback.phase}: {_describe(rollback)}",
            )

    async def wait_until_completed(self) -> None:
        seconds = self._limit(_MAX_COMPLETION_SECONDS)
        rollback = await self._wait_for(lambda one: one.is_finished, DrillStep.COMPLETION, seconds)
        if rollback.phase is not RollbackPhase.COMPLETED:
            raise DrillFailedError(
                DrillStep.COMPLETION,
                f"{seconds:g} s after the canary is Failed, the rollback is {rollback.phase}: {_describe(rollback)}",
            )

    async def refresh(self) -> None:
        """Reads the rollback again. A failure leaves the known state."""
        run = self._run
        try:
            if run.rollback is not None:
                run.rollback = await self._read(run.rollback)
            elif run.alert_sent_at is not None:
                run.rollback = await self._find_rollback()
        except errors.ExternalError:
            return

    # -- reading

    def _limit(self, seconds: float) -> float:
        """Limits the time for one step to half of the drill's timeout."""
        return min(seconds, self._run.timeout / 2)

    async def _wait_for(self, condition: Callable[[Rollback], bool], step: DrillStep, seconds: float) -> Rollback:
        """Returns the rollback as soon as it meets the condition or cannot meet it any more, or after ``seconds``."""

        async def is_decided() -> bool:
            assert self._run.rollback is not None  # noqa: S101 - ``wait_for_rollback`` comes first
            self._run.rollback = rollback = await self._read(self._run.rollback)
            if step is DrillStep.WRITE:
                _check_write(rollback, self._run.route_resource)
            return condition(rollback) or rollback.is_finished

        await self._wait_until(is_decided, seconds, step)
        assert self._run.rollback is not None  # noqa: S101
        return self._run.rollback

    async def _read(self, rollback: Rollback) -> Rollback:
        return rollback_client.read_rollback(await self._client.get(ROLLBACKS, rollback.namespace, rollback.name))

    async def _find_rollback(self) -> Rollback | None:
        items, _ = await self._client.list(ROLLBACKS, self._run.namespace)
        rollbacks = object_parser.parse_readable(rollback_client.read_rollback, items)
        return next((one for one in rollbacks if _belongs_to(one, self._run)), None)

    async def _read_ignore_reason(self) -> str:
        """Reads why the daemon has ignored the alert of this drill, from the Event that it writes. Empty if there is no
        such Event."""
        selector = f"involvedObject.name={self._run.canary}"
        items, _ = await self._client.list(EVENTS, self._run.namespace, fields=selector)
        return next(filter(None, (event_recorder.read_ignored_drill(item, self._run.identity) for item in items)), "")

    async def _wait_until(self, condition: Callable[[], Awaitable[bool]], seconds: float, step: DrillStep) -> bool:
        """Whether the condition is met in time. Raises DrillFailedError if the API server refuses or is unavailable."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + seconds
        while True:
            problem: errors.ExternalError | None = None
            try:
                if await condition():
                    return True
            except errors.Rejected as error:
                raise DrillFailedError(step, f"you may not read the progress of the drill: {error}") from error
            except errors.ExternalError as error:
                problem = error
            if loop.time() >= deadline:
                if problem is not None:
                    raise DrillFailedError(step, f"cannot read from the API server: {problem}") from problem
                return False
            await asyncio.sleep(_POLL_SECONDS)


def _belongs_to(rollback: Rollback, run: DrillRun) -> bool:
    labels: Any = rollback.alert.labels if rollback.alert is not None else {}
    return rollback.canary.name == run.canary and labels.get(alert.DRILL_ID_LABEL) == run.identity


def _check_write(rollback: Rollback, route: Resource) -> None:
    """Raises DrillFailedError if the daemon will not write the route."""
    if rollback.dry_run:
        raise DrillFailedError(DrillStep.WRITE, "the daemon writes no routes, because rollback.dry_run is set")
    if rollback.phase is not RollbackPhase.ESCALATED:
        return
    escalations = (one.message for one in rollback.conditions if one.type is ConditionType.ESCALATED)
    message = next(escalations, rollback.message)
    if has_reason(rollback, Reason.WRITE_REJECTED):
        message = (
            f"the daemon needs the permission `patch {route.plural}.{route.group}` in namespace "
            f"{rollback.namespace}, and no admission policy may refuse its write: {message}"
        )
    raise DrillFailedError(DrillStep.WRITE, f"cannot write the route: {message}")


def _describe(rollback: Rollback) -> str:
    return rollback.message or f"the rollback is {rollback.phase}"
