"""Reads the analysis of Argo Rollouts from a Rollout's status, and from its AnalysisRuns."""

import dataclasses
from collections.abc import Iterator, Mapping
from typing import Any

from daemon.kubernetes.client import KubernetesClient
from daemon.model.analysis import ControllerAnalysis, describe_failures
from daemon.model.canary import Canary
from daemon.model.resources import ROLLOUTS
from daemon.util.parsing.lenient import at, sequence, text
from daemon.util.parsing.text import truncate_line
from daemon.util.redaction import redact_known_secrets

_ANALYSIS_RUNS = dataclasses.replace(ROLLOUTS, plural="analysisruns", kind="AnalysisRun")
_PLACES = (
    ("canary", "currentStepAnalysisRunStatus"),
    ("canary", "currentBackgroundAnalysisRunStatus"),
    ("blueGreen", "prePromotionAnalysisRunStatus"),
    ("blueGreen", "postPromotionAnalysisRunStatus"),
)
_UNFINISHED = frozenset({"Pending", "Running"})
_BAD = {"Failed": "has failed", "Error": "has ended with an error", "Inconclusive": "is inconclusive"}
_LIMITS = (("failed", "failureLimit", 0), ("consecutiveError", "consecutiveErrorLimit", 4))
"""For each limit of a metric: the field that counts results, the field with the limit, and the limit's default."""
_MAX_MESSAGE_LENGTH = 200
_MAX_READ_LENGTH = 4096


def read_analysis(status: Mapping[str, Any]) -> ControllerAnalysis | None:
    """Describes the AnalysisRuns in a Rollout's status that are under way or have not succeeded. None without any."""
    texts = []
    has_failures = False
    unfinished = []
    for run in (at(status, *place) for place in _PLACES):
        name, phase, message = (text(at(run, field)) for field in ("name", "status", "message"))
        if name and phase in _UNFINISHED:
            unfinished.append(name)
            texts.append(f"AnalysisRun {name} is {phase.lower()}")
        elif name and phase in _BAD:
            has_failures = True
            message = redact_known_secrets(message[:_MAX_READ_LENGTH])
            cause = f": {truncate_line(message, _MAX_MESSAGE_LENGTH)}" if message else ""
            texts.append(f"AnalysisRun {name} {_BAD[phase]}{cause}")
    return ControllerAnalysis("; ".join(texts), has_failures, tuple(unfinished)) if texts else None


async def add_measurements(client: KubernetesClient, canary: Canary) -> Canary:
    """Adds the failed measurements of unfinished AnalysisRuns to the canary's analysis. Raises ExternalError.

    Only the AnalysisRun itself shows the measurements that have failed before its end.
    """
    if canary.analysis is None or canary.analysis.has_failures:
        return canary
    runs = [await client.get(_ANALYSIS_RUNS, canary.ref.namespace, name) for name in canary.analysis.runs]
    if failures := [*_list_failures(run) for run in runs]:
        analysis = ControllerAnalysis("; ".join((canary.analysis.text, *failures)), True, canary.analysis.runs)
        return dataclasses.replace(canary, analysis=analysis)
    return canary


def _list_failures(run: Mapping[str, Any]) -> Iterator[str]:
    metrics = {text(at(metric, "name")): metric for metric in sequence(at(run, "spec", "metrics"))}
    for result in sequence(at(run, "status", "metricResults")):
        name = text(at(result, "name"))
        for count_field, limit_field, default in _LIMITS:
            failed = at(result, count_field)
            limit = str(at(metrics, name, limit_field))
            # A failureLimit of -1 turns the limit off, and a dry run ends no release.
            if isinstance(failed, int) and failed and limit != "-1" and not at(result, "dryRun"):
                fatal = 1 + (int(limit) if limit.isdecimal() else default)
                yield describe_failures(f"its metric {truncate_line(name, _MAX_MESSAGE_LENGTH)} has", failed, fatal)
