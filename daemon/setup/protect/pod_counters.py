"""Looks at a pod of stable whose requests Pullback does not know: for a counter of its own, or for OpenTelemetry."""

import asyncio
import contextlib
from collections.abc import Collection, Mapping
from typing import Any

import yarl

from daemon.detection.clients.request_counters import read_counters
from daemon.model import protection
from daemon.model.measurements import MeasuredPod
from daemon.model.release_memory import Source
from daemon.model.resources import PODS
from daemon.monitoring.request_metrics import own_counters
from daemon.monitoring.request_metrics.own_counters import OwnCounter
from daemon.settings.analysis import RequestMetricSettings
from daemon.setup.protect.canary_plan import CanaryPlan
from daemon.setup.protect.pod_access import PodAccess
from daemon.util import errors
from daemon.util.parsing.lenient import at, mapping, sequence, text

_SECONDS = 20.0
"""The time limit for reading all ports of one pod. A firewall can drop each read."""
_INJECTION = "instrumentation.opentelemetry.io/inject-"


async def find(subject: CanaryPlan, access: PodAccess) -> RequestMetricSettings | None:
    """Finds the entry that ``detection.metrics`` lacks for the pods of a canary. What only a person can decide becomes
    a warning of ``subject``."""
    is_measured = Source.PODS in protection.read_measured(subject.canary)
    if is_measured or not (subject.reads_pods and subject.pods) or subject.pods[0].has_sidecar:
        return None

    pod = subject.pods[0]
    found = None
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(_SECONDS):
            for url in pod.endpoints or pod.guesses:
                page = await _read_page(access, pod, url)
                if _has_known_counter(subject, page):
                    return None
                paths = (*pod.probe_paths, yarl.URL(url).path, *(probe.path for probe in subject.probes))
                if found := own_counters.find(page, paths):
                    break

    if found is not None:
        return _accept(subject, found)
    with contextlib.suppress(errors.ExternalError):
        document = await subject.installation.client.get(PODS, pod.namespace, pod.name)
        subject.warnings += filter(None, [advise_on_opentelemetry(document)])
    return None


async def _read_page(access: PodAccess, pod: MeasuredPod, url: str) -> str:
    try:
        return await access.read_metrics(pod, url)
    except errors.ExternalError:
        return ""  # most guessed ports and paths have no metrics


def _has_known_counter(subject: CanaryPlan, page: str) -> bool:
    try:
        return read_counters(page, (), subject.installation.settings.detection.families) is not None
    except errors.Rejected:
        return True  # the check of the protection says what is wrong with it


def _accept(subject: CanaryPlan, found: OwnCounter) -> RequestMetricSettings | None:
    histogram = f", histogram: {found.histogram}" if found.histogram else ""
    advice = f"add {{name: {found.name}, status_label: {found.status_label}{histogram}}} to detection.metrics"
    if not found.is_certain:
        subject.warnings.append(
            f"if {found.name} counts the requests that its pods serve, and not their calls, {advice}"
        )
    elif subject.installation.has_metrics_by_hand:
        subject.warnings.append(f"its pods count their requests in {found.name}; {advice} in the values of the chart")
    else:
        return RequestMetricSettings(name=found.name, status_label=found.status_label, histogram=found.histogram)
    return None


def advise_on_opentelemetry(pod: Mapping[str, Any]) -> str:
    """Says how to let Pullback read the pod. Empty unless the pod has an SDK of OpenTelemetry that serves no
    metrics."""
    containers = sequence(at(pod, "spec", "containers"))
    variables = {
        text(one.get("name")): text(one.get("value")) for each in containers for one in sequence(each.get("env"))
    }
    is_injected = any(name.startswith(_INJECTION) for name in mapping(at(pod, "metadata", "annotations")))
    exporters = variables.get("OTEL_METRICS_EXPORTER") or "otlp"
    if not (is_injected or any(name.startswith("OTEL_") for name in variables)) or "prometheus" in exporters:
        return ""
    wanted = "prometheus" if exporters == "none" else f"{exporters},prometheus"
    return (
        "its pods use OpenTelemetry, and serve no metrics of requests; to let Pullback read them, set the variables "
        f"OTEL_METRICS_EXPORTER={wanted} and OTEL_EXPORTER_PROMETHEUS_HOST=0.0.0.0, and the annotation "
        'prometheus.io/port: "9464"; the SDK needs its exporter for Prometheus'
    )


def add(discovered: Mapping[str, Any], added: Collection[RequestMetricSettings]) -> dict[str, Any]:
    """The discovered settings with these further entries of ``detection.metrics``."""
    if not added:
        return dict(discovered)
    detection = mapping(discovered.get("detection"))
    entries = {entry["name"]: entry for entry in sequence(detection.get("metrics"))}
    entries |= {entry.name: entry.model_dump(exclude_defaults=True) for entry in added}
    return {**discovered, "detection": {**detection, "metrics": list(entries.values())}}
