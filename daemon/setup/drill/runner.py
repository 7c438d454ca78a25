"""Runs a drill: sends the test alert, deletes the test canary, and stores the result in a Rollback object."""

import asyncio
import contextlib
import dataclasses
import datetime
import json
import signal
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import aiohttp
import yarl

from daemon.app import command_connection
from daemon.app.cluster_view import build_cluster_view, load_objects
from daemon.app.dependencies import Dependencies
from daemon.kubernetes import port_forward
from daemon.kubernetes.client import KubernetesClient
from daemon.kubernetes.records import rollback_client
from daemon.kubernetes.transport.connection import POD_NAMESPACE_FILE
from daemon.model.alert import DRILL_ALERTNAME, DRILL_DRY_RUN_MODE, DRILL_ID_LABEL, DRILL_MODE_LABEL, LabelNames
from daemon.model.canary import CanaryRef
from daemon.model.resources import ROLLBACKS
from daemon.model.rollback import NewRollback, RollbackPhase, StatusPatch, Timeline, Trigger
from daemon.model.rollback_status import DrillOutcome, DrillResult
from daemon.monitoring.alertmanager.alert_delivery import choose_drill_labels, find_notified, find_own_receivers
from daemon.monitoring.alertmanager.alerts import AlertmanagerAlerts
from daemon.settings import Settings
from daemon.setup.drill import objects
from daemon.setup.drill.objects import TestCanary
from daemon.setup.drill.progress import DrillFailedError, DrillRun, DrillStep, ProgressTracker, find_missed_deadline
from daemon.traffic.ownership import USER
from daemon.util import errors, system
from daemon.util.http import http_responses
from daemon.util.parsing import formats
from daemon.util.parsing.lenient import list_texts
from daemon.util.parsing.text import without_credentials

# -- the test alert, sent to Alertmanager as Prometheus sends it

_PATH = "/api/v2/alerts"
_MAX_BODY_BYTES = 1024 * 1024
_CLOCK_MARGIN = datetime.timedelta(minutes=10)


def build_alert_labels(
    namespace: str, canary: str, identity: str, names: LabelNames, *, dry_run: bool
) -> dict[str, str]:
    """Builds the labels of the test alert. Both the configuration (``names``) and the shipped Alertmanager route
    understand them."""
    labels = {
        "alertname": DRILL_ALERTNAME,
        "severity": "critical",
        "namespace": namespace,
        "canary": canary,
        names.namespace[0]: namespace,
        names.canary[0]: canary,
        DRILL_ID_LABEL: identity,
    }
    if dry_run:
        # Without a workload, the alert inhibits no warnings about the real canary.
        return labels | {DRILL_MODE_LABEL: DRILL_DRY_RUN_MODE}
    # The shipped route groups by these labels, so a drill does not wait for the group of an earlier one.
    return labels | {"workload": canary, "version": identity}


def build_silence(labels: Mapping[str, str], start: datetime.datetime, end: datetime.datetime) -> dict[str, Any]:
    return {
        "matchers": [{"name": name, "value": labels[name], "isRegex": False} for name in ("alertname", DRILL_ID_LABEL)],
        "createdBy": "pullback",
        "comment": "Test alert of Pullback",
        "startsAt": formats.format_time(start),
        "endsAt": formats.format_time(end),
    }


class AlertSender:
    """Sends one alert to all replicas of Alertmanager. They deduplicate the webhooks."""

    def __init__(
        self, session: aiohttp.ClientSession, settings: Settings, urls: Sequence[str], labels: Mapping[str, str]
    ) -> None:
        self._session = session
        self._settings = settings.alert_polling
        self._urls = [url.rstrip("/") + _PATH for url in urls]
        self._labels: Mapping[str, str] = {**self._settings.selection.required_labels, **labels}

    async def fire(self, now: datetime.datetime, seconds: float) -> None:
        """Sends the alert, which ends after ``seconds``. Raises ``DrillFailedError`` if no replica accepts it."""
        settings = self._settings
        reader = AlertmanagerAlerts(
            self._session,
            urls=[url.removesuffix(_PATH) for url in self._urls],
            receiver="",
            is_selected=bool,
            bearer_token_file=settings.bearer_token_file,
            username=settings.username,
            password_file=settings.password_file,
            timeout=settings.timeout,
            ca_file=settings.ca_file,
            headers=settings.headers,
        )

        ends_at = now + datetime.timedelta(seconds=seconds)
        with contextlib.suppress(errors.ExternalError):  # sending the alert reports an Alertmanager that is down
            config = await reader.read_configuration()
            self._labels = choose_drill_labels(config, self._labels)
            if settings.match and not find_own_receivers(config) and find_notified(config, self._labels):
                await self._silence(now, ends_at)
        await self._send(now, ends_at)

    async def _silence(self, starts_at: datetime.datetime, ends_at: datetime.datetime) -> None:
        """Silences the alert on each replica, because gossip takes seconds. Polling also finds a silenced drill."""
        silence = build_silence(self._labels, starts_at - _CLOCK_MARGIN, ends_at + _CLOCK_MARGIN)
        for url in self._urls:
            await self._request("POST", url.removesuffix(_PATH) + "/api/v2/silences", json=silence)

    async def resolve(self, started_at: datetime.datetime, now: datetime.datetime) -> None:
        """Resolves the alert. Ignores failures, because the alert also ends by itself."""
        try:
            await self._send(started_at, now)
        except DrillFailedError:
            return

    async def describe_routing(self) -> str:
        """The receivers of the alert, and what silences or inhibits it. Empty if Alertmanager does not answer."""
        query = {"filter": f'{DRILL_ID_LABEL}="{self._labels[DRILL_ID_LABEL]}"'}
        for url in self._urls:
            try:
                return _describe_alert(json.loads(await self._request("GET", url, params=query))[0])
            except errors.ExternalError, ValueError, KeyError, TypeError, IndexError:
                continue
        return ""

    async def _send(self, starts_at: datetime.datetime, ends_at: datetime.datetime) -> None:
        alert = {
            "labels": dict(self._labels),
            "annotations": {"summary": "Test alert of `pullback drill`. No traffic is affected."},
            "startsAt": formats.format_time(starts_at),
            "endsAt": formats.format_time(ends_at),
            "generatorURL": "",
        }
        problems = []
        for url in self._urls:
            try:
                await self._request("POST", url, json=[alert])
            except errors.ExternalError as error:
                problems.append(str(error))
        if len(problems) == len(self._urls):
            raise DrillFailedError(DrillStep.ALERTMANAGER, "cannot send the alert: " + "; ".join(problems))

    async def _request(self, method: str, url: str, **arguments: Any) -> bytes:
        settings = self._settings
        timeout = aiohttp.ClientTimeout(total=settings.timeout)
        headers = settings.access.read_headers("Alertmanager")
        arguments["ssl"] = settings.access.read_tls("Alertmanager")
        try:
            async with self._session.request(method, url, headers=headers, timeout=timeout, **arguments) as response:
                body, _ = await http_responses.read_body(response, _MAX_BODY_BYTES)
                status = response.status
        except (aiohttp.ClientError, OSError, TimeoutError, ValueError) as error:
            raise errors.Unavailable(without_credentials(f"{url}: {type(error).__name__}: {error}")) from error
        if status != 200:
            raise errors.Rejected(f"{without_credentials(url)}: HTTP {status}: {body[:200].decode(errors='replace')}")
        return body


def _describe_alert(alert: Mapping[str, Any]) -> str:
    receivers = ", ".join(str(one["name"]) for one in alert["receivers"]) or "none"
    status = alert["status"]
    silences = list_texts(status, "silencedBy")
    inhibitors = list_texts(status, "inhibitedBy")
    muted = f", silenced by {', '.join(silences)}" if silences else ""
    muted += f", inhibited by {', '.join(inhibitors)}" if inhibitors else ""
    return f"receivers of the alert: {receivers}{muted}"


# -- the drill

_EXPIRY_MARGIN_SECONDS = 60.0
"""The time between the timeout of a drill and the moment when the next one may delete its objects."""
_REPLICATION_SECONDS = 0.5
"""The time until every replica of the daemon has observed what one has observed."""


@dataclasses.dataclass(frozen=True, slots=True)
class DrillOptions:
    """The arguments of ``pullback drill``. ``canary`` names an existing canary for a dry run. If it is empty, the drill
    creates a test canary."""

    namespace: str
    canary: str
    alertmanager_urls: tuple[str, ...]
    timeout: float
    """The most seconds that may pass from the alert to the proof."""
    keep: bool
    report: Callable[[str], None]
    """A callback that gets a line about what the drill waits for."""


def run(settings: Settings, options: DrillOptions) -> DrillRun:
    """Runs a drill.

    Raises ConfigurationError if no Alertmanager is configured, and PullbackError if the drill cannot start.
    """
    urls = options.alertmanager_urls or settings.alert_polling.alertmanager_urls
    if not urls or not all(url.startswith(("http://", "https://")) for url in urls):
        raise errors.ConfigurationError(
            "the URL of Alertmanager is unknown: expected --alertmanager-url http://HOST:PORT, or "
            "alert_polling.alertmanager_urls in the configuration"
        )
    return asyncio.run(_run_until_signal(settings, dataclasses.replace(options, alertmanager_urls=urls)))


async def _run_until_signal(settings: Settings, options: DrillOptions) -> DrillRun:
    """Runs the drill, and cleans up after SIGTERM as after Ctrl-C. SIGTERM is what ends a Job."""
    task = asyncio.current_task()
    assert task is not None  # noqa: S101 - a coroutine runs in a task
    is_stopped = False

    def stop() -> None:
        nonlocal is_stopped
        is_stopped = True
        task.cancel()

    # Signal handlers work in the main thread only, and not with every event loop.
    with contextlib.suppress(NotImplementedError, RuntimeError, ValueError):
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop)

    try:
        return await run_drill(settings, options)
    except asyncio.CancelledError:
        if is_stopped:
            raise errors.PullbackError("the drill was stopped, and its test canary is deleted") from None
        raise


async def run_drill(settings: Settings, options: DrillOptions) -> DrillRun:
    """Connects to the cluster, and runs one drill.

    Raises ``PullbackError`` if the drill cannot start: another drill runs, or there is no such canary.
    """
    async with command_connection.connect(settings) as (client, _, session, local):
        urls = [replica for url in options.alertmanager_urls for replica in await _find_replicas(client, url)]
        options = dataclasses.replace(options, alertmanager_urls=tuple(urls))
        return await Drill(settings=local, options=options, client=client, session=session, clock=client.clock).run()


async def _find_replicas(client: KubernetesClient, text: str) -> list[str]:
    """The URL of each replica of the Alertmanager at ``text``, or only ``text`` if this command does not address them
    one by one.

    Replicas of Alertmanager do not share alerts, and the daemon can poll any of them.
    """
    url = yarl.URL(text)
    pods = await port_forward.find_pods_at(client, url) if url.scheme == "http" else []
    if len(pods) < 2 or POD_NAMESPACE_FILE.exists():
        return [text]
    return [str(url.with_host(port_forward.name_pod(one)).with_port(one.port)) for one in pods]


class Drill:
    """One drill, from its test canary to its result."""

    def __init__(
        self,
        settings: Settings,
        options: DrillOptions,
        client: KubernetesClient,
        session: aiohttp.ClientSession,
        clock: system.Clock,
    ) -> None:
        self._settings = settings
        self._options = options
        self._client = client
        self._clock = clock
        self._report = options.report

        canary = options.canary or objects.NAME
        identity = f"d{int(clock.now().timestamp() * 1000):x}"
        self._run = DrillRun(
            options.namespace, canary, identity=identity, is_dry_run=bool(options.canary), timeout=options.timeout
        )
        self._labels = build_alert_labels(
            options.namespace, canary, identity, settings.label_names, dry_run=self._run.is_dry_run
        )
        self._alert = AlertSender(session, settings, options.alertmanager_urls, self._labels)
        self._canary = TestCanary(client, options.namespace)
        self._progress = ProgressTracker(client, self._run)

    async def run(self) -> DrillRun:
        run = self._run
        try:
            await self._run_steps()
            run.failure = find_missed_deadline(run)
        except DrillFailedError as failure:
            run.failure = failure
        except errors.ExternalError as error:
            run.failure = DrillFailedError(DrillStep.SETUP, f"the drill cannot continue: {error}")
        except asyncio.CancelledError:
            run.failure = DrillFailedError(DrillStep.INTERRUPTED, "the drill was stopped before its end")
            await self._end()
            raise
        except BaseException:
            await self._clean_up()
            raise
        await self._end()
        return run

    async def _run_steps(self) -> None:
        run = self._run
        progress = self._progress

        self._report("Preparing the canary")
        revision = await self._prepare_canary()
        self._report("Waiting until the daemon has observed the canary")
        await progress.wait_until_observed(revision, lambda: self._canary.restore_phase(self._clock.now()))
        await asyncio.sleep(_REPLICATION_SECONDS)
        if await self._canary.restore_phase(self._clock.now()):
            await asyncio.sleep(_REPLICATION_SECONDS)

        now = self._clock.now()
        await self._alert.fire(now, run.timeout)
        run.alert_sent_at = now
        self._report("Waiting until Alertmanager sends the alert to the daemon")
        waited = await progress.wait_for_rollback()
        if waited is not None:
            raise await self._explain_missing_rollback(waited)

        if run.is_dry_run:
            self._report("Waiting until the daemon has recorded the dry run")
            await progress.wait_for_dry_run(self._remaining_seconds(now))
            return

        self._report("Waiting until the route is at 0%")
        await progress.wait_until_zero(self._canary.read_weight, self._remaining_seconds(now))
        self._report("Waiting until 0% is proved")
        await progress.wait_until_proved(self._remaining_seconds(now))

        self._report("Waiting until the rollback is completed")
        await self._canary.end_release(self._clock.now())
        await progress.wait_until_completed()

    async def _prepare_canary(self) -> str:
        """Creates the test canary, or checks the existing one. Returns its revision."""
        options = self._options
        now = self._clock.now()
        if not options.canary:
            await self._canary.delete_expired(now)
            await self._canary.create(self._run.identity, now, options.timeout + _EXPIRY_MARGIN_SECONDS)
            self._run.route_resource = self._canary.route_resource
            return self._canary.revision

        view = build_cluster_view(self._settings, self._client, Dependencies(self._clock))
        ref = CanaryRef(options.namespace, options.canary)
        await load_objects(view, self._settings, self._client, about=ref)
        canary = view.store.canary(ref)
        if canary is None:
            raise errors.PullbackError(f"no canary {options.canary} in namespace {options.namespace}")
        if not canary.is_under_analysis:
            raise errors.PullbackError(
                f"{canary.ref} is not under analysis (phase {canary.phase or 'unknown'}), so Pullback would ignore the "
                "alert"
            )
        return canary.revision

    async def _explain_missing_rollback(self, waited: float) -> DrillFailedError:
        namespace = self._options.namespace
        with contextlib.suppress(errors.ExternalError):
            if not self._run.is_dry_run and await self._canary.read_weight() == 0:
                return DrillFailedError(
                    DrillStep.RECORD,
                    "the daemon has set the route to 0, but it has created no Rollback object. Check that it may "
                    f"create rollbacks.pullback.dev in namespace {namespace}",
                )
        routing = await self._alert.describe_routing()
        labels = " ".join(f"{name}={value}" for name, value in self._labels.items())
        return DrillFailedError(
            DrillStep.WEBHOOK,
            f"Alertmanager has accepted the alert, but the daemon has received no webhook within {waited:g} s"
            + (f" ({routing})" if routing else "")
            + ". Check group_wait, the URL and the token of the receiver, the log of Alertmanager, and that this "
            f"prints the receiver of Pullback: amtool config routes test {labels}",
        )

    def _remaining_seconds(self, alert_sent_at: datetime.datetime) -> float:
        return max(0.1, self._run.timeout - (self._clock.now() - alert_sent_at).total_seconds())

    # -- the end

    async def _end(self) -> None:
        await self._clean_up()
        await self._progress.refresh()
        try:
            await self._store_result()
        except errors.ExternalError as error:
            self._run.remaining.append(f"cannot store the result of the drill: {error}")

    async def _clean_up(self) -> None:
        run = self._run
        if run.alert_sent_at is not None:
            await self._alert.resolve(run.alert_sent_at, self._clock.now())
        run.remaining += await self._canary.delete(keep=self._options.keep)

    async def _store_result(self) -> None:
        """Writes the result into the rollback of the drill, or into a new one if the drill failed before."""
        run = self._run
        now = self._clock.now()
        failure = self._run.failure
        outcome = DrillOutcome.PASSED if failure is None else DrillOutcome.FAILED
        drill_result = DrillResult(outcome, now, "" if failure is None else f"{failure.step}: {failure}")
        patch = StatusPatch(drill_result=drill_result)

        if run.rollback is not None:
            run.record_name = run.rollback.name
        else:
            assert failure is not None  # noqa: S101 - a drill that passes has a rollback
            request = self._build_failed_rollback(failure, now)
            created = await rollback_client.KubernetesRollbackClient(self._client).create(request)
            run.record_name = created.name
            patch = StatusPatch(
                phase=RollbackPhase.FAILED,
                message=drill_result.message,
                drill_result=drill_result,
                timeline=Timeline(started_at=created.started_at, completed_at=now),
            )

        body = {"status": rollback_client.as_status(patch)}
        await self._client.merge(
            actor=USER,
            resource=ROLLBACKS,
            namespace=run.namespace,
            name=run.record_name,
            body=body,
            subresource="status",
        )

    def _build_failed_rollback(self, failure: DrillFailedError, now: datetime.datetime) -> NewRollback:
        """Builds the record of a drill that failed without a rollback. It is a dry run, because the daemon would
        execute a new Rollback object."""
        run = self._run
        return NewRollback(
            namespace=run.namespace,
            name=f"{run.canary[:200]}-{run.identity}-{failure.step}",
            canary=CanaryRef(run.namespace, run.canary),
            revision=run.identity,
            trigger=Trigger.MANUAL,
            reason=f"drill failed: {failure.step}",
            requested_by="pullback drill",
            alert=None,
            dry_run=True,
            started_at=run.alert_sent_at or now,
            decided_at=now,
            is_drill=True,
        )
