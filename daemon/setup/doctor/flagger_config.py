"""Examines Flagger's Canary objects: webhooks, weights and metrics.

Flagger calls all webhooks of an interval one after the other. A slow webhook delays the rollback webhook.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from daemon.kubernetes.flagger.canary import (
    ANALYSIS_SKIPPED,
    COUNTED_WEBHOOKS,
    read_webhook_type,
    read_webhook_url,
    starts_without_gate,
)
from daemon.model.alert import LabelNames
from daemon.model.annotations import PROFILE
from daemon.model.gate import SHORT_WEBHOOK_PATHS, GateProfile, find_short_webhook
from daemon.model.resources import DEPLOYMENT
from daemon.monitoring.promql import syntax
from daemon.monitoring.promql.analysis import find_selectors
from daemon.monitoring.promql.syntax import Expression, LabelMatcher, PromqlError, Selector
from daemon.setup.doctor.canaries import FlaggerCanary
from daemon.setup.doctor.documents import Document
from daemon.setup.doctor.examination import FLAGGER_PATH, MAX_ROLLBACK_SECONDS, DoctorContext, Finding, fail, ok, warn
from daemon.util.parsing.formats import duration_or_default, format_duration
from daemon.util.parsing.lenient import at, field_text, mapping, sequence
from daemon.util.parsing.urls import split_url

_TEMPLATE = re.compile(r"\{\{[^}]*\}\}")
_INTERVAL_TEMPLATE = re.compile(r"\{\{-?\s*interval\s*-?\}\}")
_CANARY_NAME = re.compile(r"\{\{-?\s*(target|ingress)\s*-?\}\}|canary")
_STABLE_NAME = re.compile(r"-(?:primary|stable)\b")
_POD_LABELS = frozenset({"pod", "pod_name", "kubernetes_pod_name", "exported_pod", "destination_app", "workload_name"})

_DEFAULT_TIMEOUT_SECONDS = 10.0
"""Flagger's timeout for webhooks without one."""
_LONG_LOAD_TEST_SECONDS = 30.0
_GATES = ("confirm-traffic-increase", "confirm-promotion")
_LOAD_TEST_WORDS = ("load", "/run", "bench", "wrk", "hey", "k6", "locust", "vegeta", "fortio")


# -- webhooks


def examine_webhooks(canary: FlaggerCanary, context: DoctorContext) -> list[Finding]:
    problems = [*_examine_rollback_webhook(canary), *_examine_gates(canary, context), *_examine_target(canary)]
    for index, webhook in enumerate(canary.webhooks):
        if is_pullback_webhook(webhook):
            problems += _examine_path(canary, index, webhook)
            problems += _examine_credentials(canary, index, webhook, context)
            problems += _examine_type(canary, index, webhook)
        problems += _examine_timeout(canary, index, webhook)
    problems += _examine_total_timeout(canary)
    if problems or not canary.webhooks:
        return problems
    summary = f"{len(canary.webhooks)} webhooks; the rollback webhook calls Pullback"
    return [ok("hooks/configured", canary.locate("webhooks"), summary)]


def webhook_type(webhook: Mapping[str, Any]) -> str:
    return read_webhook_type(webhook)


def is_pullback_webhook(webhook: Mapping[str, Any]) -> bool:
    """Whether the webhook calls Pullback. The path decides, because Pullback's Service can have any name."""
    url = read_webhook_url(webhook)
    return FLAGGER_PATH in split_url(url).path + "/" or find_short_webhook(url) is not None


def calls_pullback(webhooks: Sequence[Mapping[str, Any]], type_: str) -> bool:
    return any(webhook_type(one) == type_ and is_pullback_webhook(one) for one in webhooks)


def hide_credentials(url: str) -> str:
    """The URL without credentials and query."""
    parts = split_url(url)
    return f"{parts.scheme}://{parts.netloc.rpartition('@')[2]}{parts.path}"


def _examine_rollback_webhook(canary: FlaggerCanary) -> Iterator[Finding]:
    command = f"pullback hooks -n {canary.shown_namespace}"
    if not calls_pullback(canary.webhooks, "rollback"):
        yield fail(
            id="hooks/no-rollback-hook",
            where=canary.locate("webhooks"),
            observed="no webhook of type rollback calls Pullback: Flagger "
            "learns of a rollback only from the leader, and can raise the weight before that",
            expected="a rollback webhook to Pullback",
            fix=command,
        )

    for index, webhook in enumerate(canary.webhooks):
        if webhook_type(webhook) == "rollback" and not is_pullback_webhook(webhook):
            yield fail(
                id="hooks/other-rollback-hook",
                where=canary.locate("webhooks", index, "url"),
                observed=f"a rollback webhook calls "
                f"{hide_credentials(str(webhook.get('url')))}: Flagger calls it in every interval, and rolls the "
                "canary back if the answer is 200, 201 or 202, also after a redirect",
                expected="a service that answers 403 while there is no rollback. This webhook is not a notification",
                fix=command,
            )


def _uses_gates(canary: FlaggerCanary) -> bool:
    types = {webhook_type(one) for one in canary.webhooks_without_holds if is_pullback_webhook(one)}
    return bool(types - {"rollback", "event", "post-rollout"})


def _needs_pre_rollout(canary: FlaggerCanary, context: DoctorContext) -> bool:
    annotations = {name: value for document, _ in canary.parts for name, value in document.annotations.items()}
    profile = context.profiles.get(annotations.get(PROFILE, "default"), GateProfile())
    return bool(profile.first_checks) and starts_without_gate(canary.analysis)


def _examine_gates(canary: FlaggerCanary, context: DoctorContext) -> Iterator[Finding]:
    if not _uses_gates(canary):
        return

    if _needs_pre_rollout(canary, context) and not calls_pullback(canary.webhooks, "pre-rollout"):
        yield warn(
            id="hooks/no-pre-rollout",
            where=canary.locate("webhooks"),
            observed=(
                "no pre-rollout webhook calls Pullback: the A/B test or the mirror begins before the checks have passed"
            ),
            expected="a webhook of type pre-rollout to Pullback",
            fix=f"pullback protect {canary.shown_namespace}/{canary.name} --gates",
        )

    for gate in _GATES:
        if not calls_pullback(canary.webhooks_without_holds, gate):
            yield warn(
                id=f"hooks/no-{gate}",
                where=canary.locate("webhooks"),
                observed=f"no {gate} webhook calls Pullback: this gate is always open",
                expected=f"a webhook of type {gate} to Pullback",
                fix=f"type: {gate}, url: …{FLAGGER_PATH}{gate}",
            )


def _examine_target(canary: FlaggerCanary) -> Iterator[Finding]:
    kind = str(at(canary.spec, "targetRef", "kind") or "")
    if kind in {"", DEPLOYMENT} or not any(calls_pullback(canary.webhooks_without_holds, gate) for gate in _GATES):
        return
    yield warn(
        id="hooks/unsupported-target",
        where=canary.locate("webhooks"),
        observed=f"the target is a {kind}: Pullback reads the pod "
        "templates of Deployments only, so its gates stay closed",
        expected=f"a {DEPLOYMENT}, or only the rollback webhook",
        fix=f"remove the webhooks {' and '.join(_GATES)}",
    )


def _examine_path(canary: FlaggerCanary, index: int, webhook: Mapping[str, Any]) -> Iterator[Finding]:
    path = split_url(read_webhook_url(webhook)).path
    type_ = webhook_type(webhook)
    if SHORT_WEBHOOK_PATHS.get(path, path.partition(FLAGGER_PATH)[2]) != type_:
        yield fail(
            id="hooks/wrong-path",
            where=canary.locate("webhooks", index, "url"),
            observed=f"a webhook of type {type_} calls {path}",
            expected=f"{FLAGGER_PATH}{type_}",
            fix="end the path with the type of the webhook",
        )


def _examine_credentials(
    canary: FlaggerCanary, index: int, webhook: Mapping[str, Any], context: DoctorContext
) -> Iterator[Finding]:
    if context.anonymous_flagger:
        return

    url = split_url(str(webhook.get("url")))
    where = canary.locate("webhooks", index, "url")
    namespace = canary.namespace or url.username or ""
    command = f"pullback hooks -n {namespace or 'NAMESPACE'}"
    authenticator = context.webhook_authenticator

    if not url.password:
        yield fail(
            id="hooks/no-credentials",
            where=where,
            observed="the webhook has no credentials: Pullback answers 401",
            expected="http://NAMESPACE:PASSWORD@… in the URL",
            fix=command,
        )
    elif url.username != namespace:
        yield fail(
            id="hooks/wrong-namespace",
            where=where,
            observed=f"the credentials are for namespace {url.username}, but the Canary is in "
            f"{namespace}: Pullback refuses the webhook",
            expected=f"http://{namespace}:PASSWORD@… in the URL",
            fix=command,
        )
    elif authenticator is not None and not authenticator.accepts(namespace, url.password):
        yield fail(
            id="hooks/wrong-password",
            where=where,
            observed=f"the password is not valid for namespace {namespace}: Pullback answers 401",
            expected="a password that is derived from one of web.flagger.secret_files",
            fix=command,
        )


def _examine_type(canary: FlaggerCanary, index: int, webhook: Mapping[str, Any]) -> Iterator[Finding]:
    type_ = webhook_type(webhook)
    is_only_gate = type_ == "pre-rollout" and starts_without_gate(canary.analysis)
    if type_ in COUNTED_WEBHOOKS and not is_only_gate:
        yield warn(
            id="hooks/counted",
            where=canary.locate("webhooks", index, "type"),
            observed=f"Flagger counts a {type_} webhook without an "
            "answer as a failed check: while Pullback is unavailable, healthy canaries fail",
            expected="only confirm-traffic-increase, which runs the same checks and waits",
            fix=f"remove this webhook, as `pullback hooks -n {canary.shown_namespace}` does",
        )


def _examine_timeout(canary: FlaggerCanary, index: int, webhook: Mapping[str, Any]) -> Iterator[Finding]:
    timeout = duration_or_default(webhook.get("timeout"), _DEFAULT_TIMEOUT_SECONDS)
    where = canary.locate("webhooks", index, "timeout")
    type_ = webhook_type(webhook)
    name = f"webhook {webhook['name']} ({type_})" if webhook.get("name") else f"a {type_} webhook"
    is_load_test = type_ == "rollout" and _runs_load_test(webhook) and not is_pullback_webhook(webhook)

    if is_load_test and timeout > _LONG_LOAD_TEST_SECONDS:
        yield fail(
            id="hooks/load-test-blocks",
            where=where,
            observed=f"{name} can take {format_duration(timeout)}: Flagger waits for the "
            "load test before it calls the rollback webhook again",
            expected="a load test in the background",
            fix="let Pullback run it (load in gates.profiles), or answer before the load test ends",
        )
    elif type_ in {"event", "rollback"} and timeout > _DEFAULT_TIMEOUT_SECONDS:
        yield warn(
            id="hooks/slow",
            where=where,
            observed=f"{name} can take {format_duration(timeout)}, and Flagger writes no weight in this time",
            expected=f"at most {format_duration(_DEFAULT_TIMEOUT_SECONDS)}",
            fix="timeout: 5s",
        )


def _runs_load_test(webhook: Mapping[str, Any]) -> bool:
    text = f"{webhook.get('name')} {webhook.get('url')}".lower()
    return any(word in text for word in _LOAD_TEST_WORDS) or "cmd" in mapping(webhook.get("metadata"))


def _examine_total_timeout(canary: FlaggerCanary) -> Iterator[Finding]:
    if canary.interval is None:
        return
    total = sum(
        duration_or_default(one.get("timeout"), _DEFAULT_TIMEOUT_SECONDS)
        for one in canary.webhooks
        if webhook_type(one) == "rollout"
    )
    if total and total >= canary.interval:
        yield fail(
            id="hooks/rollout-over-interval",
            where=canary.locate("webhooks"),
            observed=f"the timeouts of the rollout webhooks add up to "
            f"{format_duration(total)}, but the interval is {format_duration(canary.interval)}: slow webhooks delay "
            "the rollback webhook",
            expected="a sum below the interval",
            fix="timeout: 5s for each",
        )


# -- analysis


def examine_analysis(
    canary: FlaggerCanary, context: DoctorContext, templates: Mapping[tuple[str, str], str]
) -> list[Finding]:
    """Examines the weights, thresholds and metrics of a Canary. ``templates`` comes from ``read_metric_templates``."""
    if canary.is_fragment:
        return []
    findings = [*_examine_skipping(canary), *_examine_rollback_time(canary)]
    if _uses_gates(canary) or not calls_pullback(canary.webhooks, "rollback"):
        findings += _examine_weights(canary, context)
    for index, metric in enumerate(canary.metrics):
        findings += _examine_metric(canary, index, metric=metric, context=context, templates=templates)
    return findings or [ok("canary/analysis", canary.locate(), "weights, thresholds and metrics are correct")]


def read_metric_templates(documents: Sequence[Document]) -> dict[tuple[str, str], str]:
    """The queries of all MetricTemplates, by namespace and name."""
    return {
        (one.namespace, one.name): str(at(one.data, "spec", "query") or "")
        for one in documents
        if one.kind == "MetricTemplate"
    }


def _examine_skipping(canary: FlaggerCanary) -> Iterator[Finding]:
    is_skipped = canary.spec.get("skipAnalysis") or canary.analysis.get("skipAnalysis")
    if is_skipped and not any(
        ANALYSIS_SKIPPED in one.annotations for one, _ in canary.parts
    ):  # a revert restores the field itself
        yield fail(
            id="canary/skip-analysis",
            where=canary.locate(),
            observed="skipAnalysis is true: Flagger promotes each revision at once, "
            "and does not call the rollback webhook",
            expected="an analysis",
            fix="remove skipAnalysis",
        )


def _examine_rollback_time(canary: FlaggerCanary) -> Iterator[Finding]:
    if canary.interval is None or not canary.metrics:
        return

    configured = canary.analysis.get("threshold")
    threshold = configured if isinstance(configured, int) else 1
    # Flagger rolls back one interval after the last failed check that it accepts.
    seconds = canary.interval * (threshold + 1)
    if seconds <= MAX_ROLLBACK_SECONDS:
        return

    where = canary.locate("threshold")
    observed = (
        f"with {threshold} failed checks, one every {format_duration(canary.interval)}, Flagger needs up to "
        f"{format_duration(seconds)} for a rollback"
    )
    if calls_pullback(canary.webhooks, "rollback"):
        yield ok("canary/rollback-time", where, f"{observed}; Pullback rolls back on the first alert")
        return
    yield fail(
        id="canary/rollback-time",
        where=where,
        observed=observed,
        expected=f"at most {format_duration(MAX_ROLLBACK_SECONDS)}",
        fix="add Pullback's rollback webhook, so that alerts roll back; else interval: 15s and threshold: 3",
    )


def _examine_weights(canary: FlaggerCanary, context: DoctorContext) -> Iterator[Finding]:
    analysis = canary.analysis
    if not context.stages or not (analysis.get("stepWeights") or analysis.get("stepWeight")):
        return
    weights = find_weights(analysis)
    if weights == context.stages:
        return
    field = "stepWeights" if analysis.get("stepWeights") else "stepWeight"
    expected = [int(one) for one in context.stages]
    yield warn(
        id="canary/weights",
        where=canary.locate(field),
        observed=f"weights {', '.join(f'{one:g}' for one in weights)}",
        expected=f"the stages of the configuration: {', '.join(map(str, expected))}",
        fix=f"stepWeights: {expected}, maxWeight: {expected[-1]}",
    )


def find_weights(analysis: Mapping[str, Any]) -> tuple[float, ...]:
    """The weights that Flagger sets, ascending."""
    if listed := sequence(analysis.get("stepWeights")):
        return tuple(float(one) for one in listed if isinstance(one, int))
    step = analysis.get("stepWeight")
    maximum = analysis.get("maxWeight")
    if not isinstance(step, int) or step < 1:
        return ()
    last = maximum if isinstance(maximum, int) and 0 < maximum <= 100 else 100
    return tuple(float(one) for one in range(step, last + 1, step))


def _examine_metric(
    canary: FlaggerCanary,
    index: int,
    metric: Mapping[str, Any],
    context: DoctorContext,
    templates: Mapping[tuple[str, str], str],
) -> Iterator[Finding]:
    query = field_text(metric, "query")
    where = canary.locate("metrics", index, "query")
    name = metric.get("name") or f"metrics[{index}]"
    if query:
        yield warn(
            id="canary/inline-query",
            where=where,
            observed=f"{name} has its query in the Canary, which is deprecated in Flagger",
            expected="a MetricTemplate and templateRef",
            fix="move the query to a MetricTemplate",
        )

    reference = metric.get("templateRef")
    if isinstance(reference, Mapping):
        namespace = str(reference.get("namespace") or canary.namespace)
        query = templates.get((namespace, str(reference.get("name"))), "")
        where = canary.locate("metrics", index, "templateRef")
    if not query:
        return

    try:
        selectors = find_selectors_of_both_versions(syntax.parse(_fill_template(query)), context.labels)
    except PromqlError as error:
        yield warn(
            id="canary/invalid-query",
            where=where,
            observed=f"{name}: {error}",
            expected="valid PromQL",
            fix="test the query in Prometheus",
        )
        return
    if selectors:
        yield fail(
            id="canary/whole-service",
            where=where,
            observed=f"{name} measures {selectors[0].metric} of the whole service: at a weight "
            "of 5%, a canary with an error rate of 5% shows as 0.25%",
            expected="a matcher for the canary's workload, version or pods",
            fix='add a matcher such as destination_workload="{{ target }}" to every selector',
        )


def _fill_template(query: str) -> str:
    """Replaces Flagger's template variables, so that the result is PromQL."""
    with_interval = _INTERVAL_TEMPLATE.sub("1m", query)
    return _TEMPLATE.sub(lambda match: "canary" if _CANARY_NAME.search(match[0]) else "template", with_interval)


def find_selectors_of_both_versions(expression: Expression, labels: LabelNames) -> list[Selector]:
    """The selectors that match the pods of the canary and of the stable version."""
    version_labels = {*labels.canary, *labels.workload, *labels.version, *_POD_LABELS}

    def selects_canary(matcher: LabelMatcher) -> bool:
        if matcher.value in {"", ".*", ".+"}:
            return False
        if matcher.operator in {"=", "=~"}:
            return matcher.label in version_labels or bool(_CANARY_NAME.search(matcher.value))
        return matcher.label in version_labels and bool(_STABLE_NAME.search(matcher.value))

    return [
        one
        for one in find_selectors(expression, {})
        if not any(map(selects_canary, one.matchers)) and not _CANARY_NAME.search(one.metric)
    ]
