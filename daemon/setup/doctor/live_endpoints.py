"""Examines running systems: Prometheus, Alertmanager, the hosts of notifiers, the daemon and its webhooks.

It sends GET requests only, and no messages.
"""

import asyncio
import contextlib
import dataclasses
import json
import pathlib
import re
import socket
import ssl
import urllib.parse
import urllib.request
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import aiohttp

from daemon.kubernetes.flagger.canary import read_webhook_url
from daemon.monitoring.prometheus.api import PrometheusApi, describe_missing_data
from daemon.monitoring.prometheus.rule_groups import read_groups
from daemon.monitoring.promql.templates import metric_names, select_metric
from daemon.monitoring.request_metrics import families
from daemon.monitoring.request_metrics.description import CLUSTER_LABELS
from daemon.oncall.notices import notifiers
from daemon.settings import Settings
from daemon.settings.fields import parse_entries
from daemon.settings.rollbacks import ProofSettings
from daemon.setup.doctor import (
    alert_rules,
    canaries,
    cluster_state,
    documents,
    flagger_config,
    rule_effects,
    rule_series,
)
from daemon.setup.doctor.documents import Document
from daemon.setup.doctor.examination import DoctorContext, Finding, fail, not_checked, ok, warn
from daemon.setup.doctor.flagger_config import hide_credentials
from daemon.util import errors
from daemon.util.http import http_responses
from daemon.util.parsing import lenient
from daemon.util.parsing.formats import format_duration
from daemon.util.parsing.lenient import list_mappings
from daemon.util.parsing.text import without_credentials

_MIN_VERSIONS = {"Prometheus": (2, 42), "Alertmanager": (0, 25)}
_VERSION = re.compile(r"(\d+)\.(\d+)")
_VICTORIAMETRICS = {"version": "2.24.0"}
"""The complete build information that each release of VictoriaMetrics reports."""
_CONNECT_TIMEOUT_SECONDS = 5.0
_MAX_BODY_BYTES = 16 * 1024 * 1024
_MAX_SHOWN_CHARACTERS = 300


# -- requests


@dataclasses.dataclass(frozen=True, slots=True)
class Answer:
    """The result of an HTTP request. If there is no answer, ``status`` is 0 and ``problem`` is set."""

    status: int
    text: str = ""
    location: str = ""
    problem: str = ""
    is_unresolved: bool = False
    """Whether the request failed because the host name does not exist here."""

    @property
    def error(self) -> str:
        return self.problem or f"HTTP {self.status}"

    def json(self) -> dict[str, Any]:
        """The body as a JSON object. Empty if it is not one."""
        try:
            found = json.loads(self.text)
        except ValueError, RecursionError:
            return {}
        return dict(lenient.mapping(found))


async def get(
    session: aiohttp.ClientSession,
    url: str,
    headers: Mapping[str, str] | None = None,
    *,
    tls: ssl.SSLContext | bool = True,
) -> Answer:
    """Sends a GET request. Follows no redirect, and returns a failure in the ``Answer`` instead of raising it."""
    try:
        async with session.get(url, headers=headers, ssl=tls, allow_redirects=False) as response:
            body, _ = await http_responses.read_body(response, _MAX_BODY_BYTES)
            return Answer(response.status, body.decode(errors="replace"), response.headers.get("Location", ""))
    except (aiohttp.ClientError, OSError, TimeoutError, ValueError) as error:
        problem = without_credentials(f"{type(error).__name__}: {error}") if str(error) else type(error).__name__
        return Answer(0, problem=problem, is_unresolved=isinstance(error, aiohttp.ClientConnectorDNSError))


# -- Prometheus and Alertmanager


@dataclasses.dataclass(frozen=True, slots=True)
class LiveDocuments:
    """The configurations and rules with which the systems run."""

    documents: tuple[Document, ...]
    findings: tuple[Finding, ...]
    alertmanager_replicas: int = 0
    series: rule_series.Series = dataclasses.field(default_factory=dict)


async def read_documents(settings: Settings, session: aiohttp.ClientSession, context: DoctorContext) -> LiveDocuments:
    findings: list[Finding] = []
    alertmanager_configs: list[Document] = []
    replicas = context.alertmanager_replicas
    for url in settings.alert_polling.alertmanager_urls:
        found, problems, peers = await _read_alertmanager(url.rstrip("/"), settings, session)
        replicas = max(replicas, peers)
        findings += problems
        alertmanager_configs = alertmanager_configs or found  # all replicas have the same configuration
    if not settings.alert_polling.alertmanager_urls:
        findings.append(
            not_checked(
                "endpoints/not-checked",
                "alert_polling.alertmanager_urls",
                "the URL of Alertmanager is not configured",
                "set alert_polling.alertmanager_urls, or pass its configuration with --alertmanager",
            )
        )

    prometheus_documents: list[Document] = []
    series: rule_series.Series = {}
    urls = dict.fromkeys(filter(None, (settings.gates.prometheus_url, settings.proof.prometheus_url)))
    for url in urls:
        if unread := _examine_pod_files("prometheus", dict(settings.prometheus)):
            findings += unread
            break
        api = PrometheusApi(session, url, settings.prometheus_access, settings.proof.prometheus_timeout)
        found, problems = await _read_prometheus(url.rstrip("/"), api)
        findings += problems
        prometheus_documents += found
        previewed = [rule for rule in alert_rules.read_rules(found).alerts if rule_effects.is_previewed(rule, context)]
        series = {**await rule_series.read_series(api, previewed), **series}
        if any(one.id == "prometheus/not-checked" for one in problems) and not settings.correlation.external_labels:
            findings += await _examine_clusters(api)
        if url == settings.proof.prometheus_url:
            findings += await _examine_known_metrics(settings, api) or await _examine_metrics(settings.proof, api)

    if not urls:
        findings.append(
            not_checked(
                "endpoints/not-checked",
                "proof.prometheus_url",
                "the URL of Prometheus is not configured",
                "set proof.prometheus_url, or pass the rules with --rules",
            )
        )
    return LiveDocuments((*prometheus_documents, *alertmanager_configs), tuple(findings), replicas, series)


async def _read_alertmanager(
    url: str, settings: Settings, session: aiohttp.ClientSession
) -> tuple[list[Document], list[Finding], int]:
    """Reads one Alertmanager. Returns its configuration, findings, and the number of replicas in its cluster."""
    polling = settings.alert_polling
    if unread := _examine_pod_files("alert_polling", dict(polling)):
        return [], unread, 0

    try:
        headers = polling.access.read_headers("Alertmanager")
        tls = polling.access.read_tls("Alertmanager")
    except (errors.ExternalError, OSError, UnicodeDecodeError) as error:
        return (
            [],
            [
                fail(
                    id="endpoints/credentials",
                    where="alert_polling",
                    observed=str(error),
                    expected="a readable file",
                    fix="run this command in the pod of the daemon, which has the secrets",
                )
            ],
            0,
        )

    answer = await get(session, f"{url}/api/v2/status", headers, tls=tls)
    status = answer.json()
    finding = _examine_answer("Alertmanager", url, answer, _read_text(status, "versionInfo", "version"))
    config = _read_text(status, "config", "original")
    peers = len(list(list_mappings(lenient.mapping(status.get("cluster")), "peers")))
    return _parse_config(f"{hide_credentials(url)}/api/v2/status", config), [finding], peers


async def _get_from_prometheus(api: PrometheusApi, path: str, parameters: Mapping[str, str] | None = None) -> Answer:
    """Sends a GET request to the API of Prometheus. Returns a failure in the ``Answer`` instead of raising it."""
    try:
        response = await api.send("GET", path, parameters or {}, _MAX_BODY_BYTES)
    except errors.ExternalError as error:
        is_unresolved = isinstance(error.__cause__, aiohttp.ClientConnectorDNSError)
        return Answer(0, problem=str(error).removeprefix(f"{api.name}: "), is_unresolved=is_unresolved)
    answer = Answer(response.status, response.body.decode(errors="replace"))
    problem = describe_missing_data(answer.json()) if response.is_complete else "the answer is too large"
    return Answer(0, problem=problem) if problem else answer


async def _read_prometheus(url: str, api: PrometheusApi) -> tuple[list[Document], list[Finding]]:
    answer = await _get_from_prometheus(api, "status/buildinfo")
    if answer.status in {400, 404}:  # some compatible servers have only the endpoints for queries
        answer = await _get_from_prometheus(api, "query", {"query": "1"})
    if answer.status != 200:
        return [], [_examine_answer("Prometheus", url, answer, "")]

    shown = hide_credentials(url)
    found = []
    if answer.json().get("data") != _VICTORIAMETRICS:  # its configuration says nothing about rules and alerts
        config = await _get_from_prometheus(api, "status/config")
        found = _parse_config(f"{shown}/api/v1/status/config", _read_text(config.json(), "data", "yaml"))
    # Thanos and Mimir show no configuration. The versions of these servers are not those of Prometheus.
    findings = [
        _examine_answer("Prometheus", url, answer, _read_text(answer.json(), "data", "version") if found else "")
    ]
    if not found:
        findings.append(
            not_checked(
                "prometheus/not-checked", shown, "the server does not show its scrape interval and its Alertmanagers"
            )
        )

    rules = await _get_from_prometheus(api, "rules")
    if rules.status != 200:
        findings.append(
            warn(
                id="endpoints/no-rules",
                where=f"{shown}/api/v1/rules",
                observed=rules.error,
                expected="the active alert rules",
                fix="allow requests to /api/v1/rules",
            )
        )
        return found, findings
    return [
        *found,
        Document(shown + alert_rules.RULES_PATH, alert_rules.to_rule_file(read_groups(rules.json()))),
    ], findings


def _examine_answer(name: str, url: str, answer: Answer, version: str) -> Finding:
    where = hide_credentials(url)
    if answer.is_unresolved and not cluster_state.runs_in_pod():
        return not_checked(
            "endpoints/not-checked",
            where,
            f"{name} has a host name that does not exist outside of the cluster",
            cluster_state.RUN_IN_POD,
        )
    if answer.problem:
        return fail(
            id="endpoints/unreachable",
            where=where,
            observed=f"cannot reach {name} from here: {answer.problem}",
            expected="an answer",
            fix="check the host name and the NetworkPolicy, or run this command in the cluster",
        )
    if answer.status in {401, 403}:
        return fail(
            id="endpoints/credentials",
            where=where,
            observed=f"{name} answers {answer.status}",
            expected="valid credentials",
            fix="Alertmanager: set alert_polling.bearer_token_file or alert_polling.password_file. Prometheus: "
            "set prometheus.bearer_token_file, prometheus.password_file or prometheus.headers",
        )
    if answer.status != 200:
        return fail(
            id="endpoints/unexpected-status",
            where=where,
            observed=f"{name} answers {answer.status}",
            expected="200",
            fix="check the URL, including its path prefix",
        )

    parsed = _VERSION.search(version)
    minimum = _MIN_VERSIONS[name]
    if parsed and (int(parsed[1]), int(parsed[2])) < minimum:
        expected = f"{'.'.join(map(str, minimum))} or newer"
        return warn(
            id="endpoints/old-version",
            where=where,
            observed=f"{name} {version}",
            expected=expected,
            fix="install a newer version",
        )

    reached = f"{name} {version or '(unknown version)'}"
    if not cluster_state.runs_in_pod():
        reached += f" answers this command, but a policy can refuse the daemon; try {cluster_state.RUN_IN_POD}"
    return ok("endpoints/reached", where, reached)


def _examine_pod_files(where: str, group: Mapping[str, Any], subject: str = "endpoints") -> list[Finding]:
    """A finding if the settings name files in directories that this computer does not have."""
    paths = [] if cluster_state.runs_in_pod() else [str(one) for one in _find_files(group) if not one.parent.exists()]
    reason = f"only the pods of Pullback can read {', '.join(paths)}"
    return [not_checked(f"{subject}/not-checked", where, reason, cluster_state.RUN_IN_POD)] if paths else []


def _find_files(group: Mapping[str, Any]) -> Iterator[pathlib.Path]:
    for name, value in group.items():
        if isinstance(value, Mapping):
            yield from _find_files(value)
        elif value and str(name).endswith("_file"):
            yield pathlib.Path(str(value))


async def _examine_clusters(api: PrometheusApi) -> list[Finding]:
    answer = await _get_from_prometheus(api, "query", {"query": f"count by ({', '.join(CLUSTER_LABELS)}) (up)"})
    clusters = [
        one for one in lenient.sequence(lenient.at(answer.json(), "data", "result")) if lenient.at(one, "metric")
    ]
    if len(clusters) < 2:
        return []
    observed = f"{api.name} has {len(clusters)} clusters, so an alert about another one can roll back a canary here"
    fix = "run `pullback protect --all`, or set the labels yourself"
    return [
        warn(
            id="prometheus/shared",
            where="correlation.external_labels",
            observed=observed,
            expected="the labels of this cluster",
            fix=fix,
        )
    ]


async def _examine_known_metrics(settings: Settings, api: PrometheusApi) -> list[Finding]:
    """Reports whether Prometheus has any known metric of requests. Returns nothing if the proof has a custom query.

    The default query is for Istio, but with it the proof also uses any other known metric.
    """
    if settings.proof.prometheus_query != ProofSettings().prometheus_query:
        return []
    query = families.select_any_counter(settings.detection.families)
    found = lenient.at((await _get_from_prometheus(api, "query", {"query": query})).json(), "data", "result")
    if found is None:
        return []
    if found:
        return [ok("endpoints/metric", "proof.prometheus_url", "Prometheus has a known metric of requests")]
    observed = "Prometheus has no known metric of requests"
    expected = "a metric for the proof of 0% and for charts"
    fix = "send some requests and run `pullback protect --all`, or name your metric in detection.metrics"
    return [warn(id="endpoints/no-metric", where="proof.prometheus_url", observed=observed, expected=expected, fix=fix)]


async def _examine_metrics(proof: ProofSettings, api: PrometheusApi) -> list[Finding]:
    """Checks that Prometheus has the metrics with which the daemon proves that a canary gets no traffic."""
    where = "proof.prometheus_query"
    findings = []
    names = metric_names(proof.prometheus_query)
    if not names:
        return [not_checked("endpoints/metric-unknown", where, "the query is not PromQL, or names no metric")]

    for name in names:
        answer = await _get_from_prometheus(api, "label/__name__/values", {"match[]": select_metric(name)})
        if answer.is_unresolved:
            break  # _examine_answer reports this
        if answer.status != 200:
            findings.append(
                warn(
                    id="endpoints/metric-unknown",
                    where=where,
                    observed=f"cannot look up metric {name}: {answer.error}",
                    expected="an answer",
                    fix="allow requests to /api/v1/label/__name__/values",
                )
            )
        elif answer.json().get("data"):
            findings.append(ok("endpoints/metric", where, f"Prometheus has metric {name}"))
        else:
            findings.append(
                warn(
                    id="endpoints/no-metric",
                    where=where,
                    observed=f"Prometheus has no metric {name}",
                    expected="the metric that counts requests in your mesh",
                    fix="use it in proof.prometheus_query, or leave proof.prometheus_url empty",
                )
            )
    return findings


def _parse_config(source: str, text: str) -> list[Document]:
    """Parses a configuration that a server shows. Empty if the text is not a YAML mapping."""
    try:
        return [one for one in documents.parse_yaml(source, text) if isinstance(one.data, Mapping)]
    except errors.ConfigurationError:
        return []


def _read_text(answer: Mapping[str, Any], *path: str) -> str:
    return lenient.text(lenient.at(answer, *path))


# -- notifiers


async def examine_notifiers(settings: Settings) -> list[Finding]:
    """Validates the options of each notifier, and opens a connection to its host."""
    channels = settings.notices.channels.items()
    return list(await asyncio.gather(*(_examine_notifier(name, given) for name, given in channels)))


async def _examine_notifier(name: str, given: Mapping[str, Any]) -> Finding:
    where = f"{notifiers.SETTING}.{name}"
    try:
        entries = parse_entries({name: given}, notifiers.find_kinds(), notifiers.SETTING)
    except errors.ConfigurationError as error:
        is_about_files = all("expected a readable file" in line for line in str(error).splitlines())
        if is_about_files and (unread := _examine_pod_files(where, given, "channels")):
            return unread[0]
        return fail(
            id="channels/invalid",
            where=where,
            observed=str(error),
            expected="valid options, and readable secret files",
            fix="correct the named field, or run this command in the pod of the daemon, which has the secrets",
        )

    ((_, parsed),) = entries.values()
    url = str(getattr(parsed, "url", "") or getattr(parsed, "api_url", ""))
    if not url:
        return ok("channels/in-cluster", where, f"{given.get('kind')} needs the Kubernetes API only")
    return await _examine_host(where, url)


async def _examine_host(where: str, url: str) -> Finding:
    parts = urllib.parse.urlsplit(url)
    host = parts.hostname or ""
    port = parts.port or (443 if parts.scheme == "https" else 80)
    if parts.scheme in urllib.request.getproxies() and not urllib.request.proxy_bypass(host):
        return not_checked("channels/not-checked", where, f"{host} is behind a proxy: only a message could test it")

    try:
        _, writer = await asyncio.wait_for(asyncio.open_connection(host, port), _CONNECT_TIMEOUT_SECONDS)
    except (OSError, TimeoutError) as error:
        problem = str(error) or "timeout"
        is_service = host.count(".") < 2 or ".svc." in f"{host}."
        if isinstance(error, socket.gaierror) and is_service and not cluster_state.runs_in_pod():
            reason = f"the name {host} does not exist outside of the cluster"
            return not_checked("channels/not-checked", where, reason, cluster_state.RUN_IN_POD)
        return fail(
            id="channels/unreachable",
            where=where,
            observed=f"cannot connect to {host}:{port} from here: {problem}",
            expected="a connection",
            fix="check the host name, the NetworkPolicy and the firewall",
        )

    writer.close()
    with contextlib.suppress(OSError, TimeoutError):  # the connection has already proved what is examined
        await asyncio.wait_for(writer.wait_closed(), 1)
    return ok("channels/reached", where, f"{host}:{port} accepts connections; credentials not checked")


# -- the daemon

_WATCH_AGE = re.compile(r'^pullback_watch_age_seconds\{kind="(?P<kind>[^"]+)"\} (?P<age>\S+)', re.MULTILINE)
_WATCHDOG_AGE = re.compile(r"^pullback_watchdog_age_seconds (?P<age>\S+)", re.MULTILINE)


async def examine_daemon(settings: Settings, session: aiohttp.ClientSession, url: str | None) -> list[Finding]:
    if url is None:
        return [
            not_checked(
                "daemon/not-checked",
                "daemon",
                "no --daemon-url",
                "kubectl -n pullback port-forward deployment/pullback "
                "8080, then pullback doctor --daemon-url http://127.0.0.1:8080",
            )
        ]
    ready_url = f"{url.rstrip('/')}/readyz"
    metrics_url = f"{url.rstrip('/')}/metrics"
    ready = await get(session, ready_url)
    if ready.problem:
        return [
            fail(
                id="daemon/unreachable",
                where=ready_url,
                observed=ready.problem,
                expected="a running daemon",
                fix="check that it runs; from outside the cluster, use kubectl port-forward",
            )
        ]
    findings = []
    message = ready.text.strip()[:_MAX_SHOWN_CHARACTERS]
    if ready.status != 200:
        findings.append(
            fail(
                id="daemon/not-ready",
                where=ready_url,
                observed=f"HTTP {ready.status}: {message}",
                expected="HTTP 200",
                fix="correct the reported problem",
            )
        )
    elif "warning" in ready.text:
        findings.append(
            warn(
                id="daemon/warning",
                where=ready_url,
                observed=message,
                expected="no warning",
                fix="correct the reported problem",
            )
        )

    metrics = await get(session, metrics_url)
    if metrics.status != 200:
        findings.append(
            warn(
                id="daemon/no-metrics",
                where=metrics_url,
                observed=metrics.error,
                expected="metrics",
                fix="use the port for metrics",
            )
        )
        return findings
    return [*findings, *_examine_ages(metrics_url, metrics.text, settings)]


def _examine_ages(where: str, metrics: str, settings: Settings) -> Iterator[Finding]:
    maximum = settings.kubernetes.stale_after
    ages = {one["kind"]: float(one["age"]) for one in _WATCH_AGE.finditer(metrics)}
    stale = {kind: age for kind, age in ages.items() if not age <= maximum}  # NaN: nothing received yet
    for kind, age in sorted(stale.items()):
        yield fail(
            id="daemon/stale-watch",
            where=where,
            observed=f"the watch of {kind} has received nothing for {age:.0f} s",
            expected=f"at most {format_duration(maximum)}",
            fix="check its permission to list and watch, and its connection to the API server",
        )
    if not ages:
        yield warn(
            id="daemon/no-metrics",
            where=where,
            observed="no metric pullback_watch_age_seconds",
            expected="metrics of Pullback",
            fix="check the URL",
        )
    elif not stale:
        yield ok("daemon/watches", where, f"{len(ages)} watches; oldest message {max(ages.values()):.0f} s ago")

    watchdog = _WATCHDOG_AGE.search(metrics)
    timeout = settings.policy.watchdog_timeout
    if watchdog and settings.policy.watchdog_alertname and not float(watchdog["age"]) <= timeout:
        yield fail(
            id="daemon/no-watchdog",
            where=where,
            observed=f"this replica received {settings.policy.watchdog_alertname} {watchdog['age']} s "
            "ago. If the other replicas did not receive it either, alerts do not reach Pullback",
            expected=f"at most {format_duration(timeout)}",
            fix="check the alert rule, the route and the log of Alertmanager, and the credentials of the webhook",
        )


# -- where the webhooks of Canaries lead


_EXPECTED_STATUSES = frozenset({401, 403, 405})


async def examine_webhook_endpoints(documents: Sequence[Document], session: aiohttp.ClientSession) -> list[Finding]:
    """Checks that the webhooks of Canaries which are meant for Pullback reach it.

    Only those get a GET, to which Pullback answers 405. In other services, a request could have effects.
    """
    locations: dict[str, str] = {}
    others = 0
    for canary in canaries.read_canaries(documents):
        for index, webhook in enumerate(canary.webhooks):
            if flagger_config.is_pullback_webhook(webhook):
                locations.setdefault(read_webhook_url(webhook), canary.locate("webhooks", index, "url"))
            else:
                others += 1
    results = await asyncio.gather(*(_examine_webhook_url(session, url, where) for url, where in locations.items()))
    findings = [finding for finding in results if finding is not None]
    if others:
        reason = f"{others} webhooks call other services: a request could have an effect there"
        findings.append(not_checked("hooks/not-checked", "cluster", reason))
    return findings


async def _examine_webhook_url(session: aiohttp.ClientSession, url: str, where: str) -> Finding | None:
    parts = urllib.parse.urlsplit(url)
    without_credentials = urllib.parse.urlunsplit(parts._replace(netloc=parts.netloc.rpartition("@")[2]))
    answer = await get(session, without_credentials)
    shown = hide_credentials(url)

    if answer.problem:
        return warn(
            id="hooks/unreachable",
            where=where,
            observed=f"{shown}: {answer.problem}",
            expected="an answer",
            fix="run this command in the cluster, where the name of the Service is known; "
            "then check the Service and its "
            "NetworkPolicy",
        )
    if 300 <= answer.status < 400:
        return fail(
            id="hooks/redirected",
            where=where,
            observed=f"{shown} redirects to {hide_credentials(answer.location)} ({answer.status}). "
            "Flagger follows redirects, and a login page that answers 200 rolls back every canary",
            expected="no redirect",
            fix="use the URL of Pullback's Service",
        )
    if answer.status not in _EXPECTED_STATUSES:
        return fail(
            id="hooks/unexpected-status",
            where=where,
            observed=f"{shown} answers {answer.status} to a GET without credentials",
            expected="405, as Pullback answers",
            fix="use the URL of Pullback's Service",
        )
    return None
