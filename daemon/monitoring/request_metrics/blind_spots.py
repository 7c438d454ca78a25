"""Recognises series of stable that look usable, although those of a failing canary would not show its failures."""

from collections.abc import Mapping, Sequence
from typing import Any

from daemon.model.canary import Canary
from daemon.monitoring.promql import templates
from daemon.monitoring.request_metrics.description import (
    PLACES,
    SIDECAR,
    Naming,
    escape,
    find_names,
    is_rollout,
    join,
    match,
    select_place,
)
from daemon.util.parsing.lenient import at, sequence

type Labels = Mapping[str, str]

TARGET_LABELS = ("service", "kubernetes_name", "job")
"""The labels that can name the Service through which Prometheus has found a pod. The first that a series has counts."""
_MIN_RESETS = 3
"""A counter keeps falling only if it has at least this many resets. Restarts of a stable pod cause fewer."""
_MIN_RESET_SHARE = 0.1
"""A counter keeps falling only if more than this share of its scrapes show a reset. Restarts of a stable pod cause
fewer."""


def name_monitor(canary: Canary) -> str:
    """The end of the names of the objects that ``protect`` adds to the monitoring for this canary."""
    return f"-protect.{canary.ref.namespace}.{canary.ref.name}"


def find_only_service(canary: Canary, series: Sequence[Labels], scrape_configs: Sequence[Any]) -> str:
    """The Service of stable through which alone Prometheus scrapes the pods. Empty if it can reach canary pods.

    A monitor that selects several Services of the canary does so by a label that all of them have.
    """
    if not canary.has_controller or not canary.canary_service:
        return ""
    if any(map(_is_pushed, series)):
        return ""
    # The job of a PodMonitor is NAMESPACE/NAME.
    of_pods = {at(one, "job_name") for one in scrape_configs if not _follows_services(one)}
    if any("/" in one.get("job", "") or one.get("job", "") in of_pods for one in series):
        return ""
    services = {next(filter(None, map(one.get, TARGET_LABELS)), "") for one in series}
    stable = {canary.stable_service} if is_rollout(canary) else {canary.stable_service, canary.service}
    if len(services) != 1 or not services <= stable or any(_names_canary(one, canary) for one in scrape_configs):
        return ""
    return services.pop()


def _is_pushed(series: Labels) -> bool:
    """Whether a pod has pushed this series with OTLP. Then ``job`` is the ``service.name`` that each pod sends, and
    only OpenTelemetry's labels name the pod."""
    has_scraped_service = "service" in series or "kubernetes_name" in series
    return not has_scraped_service and ("k8s_pod_name" in series or "k8s.pod.name" in series)


def _follows_services(config: Any) -> bool:
    return any(str(at(one, "role")).startswith("endpoints") for one in sequence(at(config, "kubernetes_sd_configs")))


def _names_canary(config: Any, canary: Canary) -> bool:
    discoveries = sequence(at(config, "kubernetes_sd_configs"))
    namespaces = [*sequence(at(one, "namespaces", "names")) for one in discoveries]
    if namespaces and canary.workload_namespace not in namespaces:
        return False
    return canary.canary_service in str(config) or f"{name_monitor(canary)}/" in str(at(config, "job_name"))


def bypasses_waypoint(canary: Canary, series: Sequence[Labels]) -> bool:
    """Whether a proxy sends requests straight to the pods. In Istio's ambient mode, gateways do so by default."""
    workloads = {canary.ref.name, canary.workload, canary.stable_workload}
    reporters = {one.get("reporter") for one in series if one.get(SIDECAR.label) in workloads}
    return reporters == {"source", "waypoint"}


def select_jumping(canary: Canary, counter: str) -> str:
    """PromQL that has a result if the counter of a stable pod keeps falling: each scrape reaches another worker."""
    names = find_names(canary, Naming.POD)
    terms = []
    for place in (one for one in PLACES if one.naming is Naming.POD):
        revision = match(place.label, f".*-{escape(canary.promoted_revision)}-.*") if is_rollout(canary) else ""
        matchers = join(select_place(place, canary.workload_namespace, names[1] if names else ""), revision)
        samples = f"{templates.select(counter, matchers)}[15m]"
        terms.append(f"resets({samples}) >= {_MIN_RESETS} > {_MIN_RESET_SHARE} * count_over_time({samples})")
    return f"count({' or '.join(terms)})"
