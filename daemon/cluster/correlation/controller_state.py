"""Recognises alerts about the state of a release, such as "it takes long". They say nothing about its users.

A hold would keep such an alert firing, so that neither would ever end. A failure that the controller reports is no
mere state: Argo Rollouts leaves a degraded canary its traffic.
"""

import re
from collections.abc import Iterator, Mapping

from daemon.monitoring.promql.syntax import Binary, Expression, list_selectors

_STATE_METRIC = re.compile(
    r"flagger_(?!canary_metric_analysis)\w+"  # that one has the measured error rate and latency
    r"|(?:argo\w*_)?rollouts?_(?:info|info_replicas_(?:desired|updated)|phase\w*|status|events_total|reconcile\w*)"
    r"|(?:argo\w*_)?(?:analysis_run|analysis_run_metric|experiment)_(?:info|phase|reconcile\w*)"
    r"|argocd_app_\w+|gotk_\w+|kube_customresource_(?:canary|rollout)\w*|pullback_gate_closed_seconds"
    # Without a controller, teams measure the age of the canary.
    r"|(?:canary|rollout)_(?:deployment_)?start_time\w*|kube_(?:deployment|replicaset)_created"
)
_STATE_WORD = re.compile(
    r"flagger|rollout_|argo|analysis_run|experiment_|gotk_|customresource|gate_closed|start_time|_created"
)
_METADATA_METRIC = re.compile(r"kube_\w+_(?:labels|annotations)")
"""Matches the metrics that rules join only to add the name of a team."""
_CONTROLLER_JOB = re.compile(r"(?:.*/)?(?:flagger|argo-rollouts)(?:-metrics)?")
_PHASE_LABELS = ("phase", "health_status")
_FAILURES = frozenset({"Degraded", "Timeout", "Failed"})
"""The phases in which a controller reports a failure. ``Error`` is not among them, because it means that a measurement
was not possible (invariant 8)."""


def is_possible(labels: Mapping[str, str], generator_url: str) -> bool:
    """Whether an alert can be about the state of a controller. This quick test spares other alerts the parser."""
    return bool(_STATE_WORD.search(labels.get("job", "")) or _STATE_WORD.search(generator_url))


def find_source(labels: Mapping[str, str], expression: Expression | None) -> str:
    """The metric or the job of the controller, if the alert reads nothing else. Otherwise empty."""
    if _reports_failure(labels, expression):
        return ""
    if expression is None:
        job = labels.get("job", "")
        is_measurement = "metric" in labels
        return f'job="{job}"' if _CONTROLLER_JOB.fullmatch(job) and not is_measurement else ""
    metrics = [selector.metric for selector in list_selectors(expression)]
    measured = [metric for metric in metrics if not _METADATA_METRIC.fullmatch(metric)]
    return measured[0] if measured and all(map(_is_state, measured)) else ""


def _reports_failure(labels: Mapping[str, str], expression: Expression | None) -> bool:
    """Whether the alert fires only for phases of failure. If the rule drops the label with the phase, its matchers show
    which phases it can be."""
    phases = {labels[label] for label in _PHASE_LABELS if label in labels}
    if not phases and expression is not None:
        phases = set(_list_selected_phases(expression))
    return bool(phases) and phases <= _FAILURES


def _list_selected_phases(expression: Expression) -> Iterator[str]:
    if isinstance(expression, Binary) and expression.operator in {"and", "unless"}:
        yield from _list_selected_phases(expression.left)  # the right operand is only a condition
        return
    for selector in list_selectors(expression):
        for matcher in selector.matchers:
            if matcher.label in _PHASE_LABELS and matcher.operator in {"=", "=~"}:
                yield from matcher.value.strip("^()$").split("|")


def _is_state(metric: str) -> bool:
    """Whether a metric has the state of a controller, also inside the name of a recording rule:
    LEVEL:METRIC:OPERATION."""
    return any(map(_STATE_METRIC.fullmatch, metric.split(":")))
