"""Starts Prometheus with the alert rules from `config/prometheus` and the metrics of Envoy.

The scrape configuration renames the metrics of Envoy to those of Istio, so that the original rules apply. Only their
durations change: the demo scrapes more often than every 15 seconds, and all ranges, offsets, `for` fields and group
intervals are shortened by the same factor.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import Any

import aiohttp
import yaml

from daemon.model.alert import WINDOW_ANNOTATION
from daemon.sandbox.programs.packages import AlertingBinaries
from daemon.sandbox.programs.processes import ChildProcess, Children, free_port, wait_until_ready

SHIPPED_SCRAPE_SECONDS = 15
MILLISECONDS = {"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000}
DURATION = re.compile(r"(\d+)(ms|s|m|h|d)")
# Expressions contain durations only in [...] and after `offset`.
IN_EXPRESSION = re.compile(r"(?<=\[)(?:\d+(?:ms|[smhd]))+(?=\])|(?<=\boffset )(?:\d+(?:ms|[smhd]))+")
PATTERN_CHARACTERS = re.compile(r"[*?\[\\]")
STATISTICS = r"^cluster\..*\.upstream_rq_(time|\d+)$"
ISTIO_NAMES = {
    "envoy_cluster_upstream_rq": "istio_requests_total",
    "envoy_cluster_upstream_rq_time_bucket": "istio_request_duration_milliseconds_bucket",
}


@dataclass(frozen=True, slots=True)
class Workload:
    """The workload of one cluster of Envoy, with the label values of Istio metrics."""

    cluster: str
    namespace: str
    workload: str
    service: str
    version: str


def shorten_rules(rules: Mapping[str, Any], scrape_seconds: float) -> dict[str, Any]:
    """Return the rules with durations for this scrape interval instead of 15 seconds."""
    factor = Fraction(scrape_seconds) / SHIPPED_SCRAPE_SECONDS
    return {**rules, "groups": [_shorten_group(group, factor) for group in rules["groups"]]}


def _shorten_group(group: Mapping[str, Any], factor: Fraction) -> dict[str, Any]:
    rules = []
    for rule in group["rules"]:
        changed = dict(rule)
        changed["expr"] = IN_EXPRESSION.sub(lambda found: _shorten_duration(found[0], factor), rule["expr"])
        if "for" in rule:
            changed["for"] = _shorten_duration(rule["for"], factor)
        if window := rule.get("annotations", {}).get(WINDOW_ANNOTATION):
            changed["annotations"] = {**rule["annotations"], WINDOW_ANNOTATION: _shorten_duration(window, factor)}
        rules.append(changed)
    interval = {"interval": _shorten_duration(group["interval"], factor)} if "interval" in group else {}
    return {**group, **interval, "rules": rules}


def _shorten_duration(duration: str, factor: Fraction) -> str:
    milliseconds = sum(int(number) * MILLISECONDS[unit] for number, unit in DURATION.findall(duration))
    return f"{round(milliseconds * factor)}ms"


def _relabelling(workloads: Iterable[Workload]) -> list[dict[str, Any]]:
    """Return the relabelling from Envoy to Istio. Metrics of clusters without a workload get no workload labels."""
    steps: list[dict[str, Any]] = [
        {"source_labels": ["__name__"], "regex": "|".join(ISTIO_NAMES), "action": "keep"},
        *(
            {"source_labels": ["__name__"], "regex": old, "target_label": "__name__", "replacement": new}
            for old, new in ISTIO_NAMES.items()
        ),
        {"target_label": "reporter", "replacement": "destination"},
        {"source_labels": ["envoy_response_code"], "target_label": "response_code"},
    ]

    for workload in workloads:
        labels = {
            "destination_workload": workload.workload,
            "destination_workload_namespace": workload.namespace,
            "destination_service_name": workload.service,
            "destination_version": workload.version,
        }
        steps += [
            {
                "source_labels": ["envoy_cluster_name"],
                "regex": re.escape(workload.cluster.replace(".", "_")).replace("\\-", "-"),
                "target_label": label,
                "replacement": value,
            }
            for label, value in labels.items()
        ]
    return [*steps, {"regex": "envoy_.*", "action": "labeldrop"}]


def prometheus_config(
    *,
    envoy_admin: str,
    workloads: Iterable[Workload],
    rule_files: Iterable[Path],
    alertmanager: str,
    scrape_seconds: float,
) -> dict[str, Any]:
    """Return the configuration of Prometheus. ``envoy_admin`` and ``alertmanager`` are HOST:PORT."""
    interval = f"{round(scrape_seconds * 1000)}ms"
    scrape = {
        "job_name": "envoy",
        "metrics_path": "/stats/prometheus",
        "params": {"usedonly": [""], "filter": [STATISTICS]},
        "static_configs": [{"targets": [envoy_admin]}],
        "metric_relabel_configs": _relabelling(workloads),
    }
    return {
        "global": {
            "scrape_interval": interval,
            "scrape_timeout": interval,
            "evaluation_interval": interval,
        },
        # Prometheus interprets the paths as patterns, and ignores a pattern that matches no file.
        "rule_files": [PATTERN_CHARACTERS.sub(r"\\\g<0>", str(path)) for path in rule_files],
        "alerting": {"alertmanagers": [{"static_configs": [{"targets": [alertmanager]}]}]},
        "scrape_configs": [scrape],
    }


def write_rules(shipped: Sequence[Path], folder: Path, scrape_seconds: float) -> list[Path]:
    """Write the rule files with shortened durations into `folder`."""
    folder.mkdir(parents=True, exist_ok=True)
    paths = []
    for path in shipped:
        rules = shorten_rules(yaml.safe_load(path.read_text("utf-8")), scrape_seconds)
        paths.append(folder / path.name)
        paths[-1].write_text(yaml.safe_dump(rules, sort_keys=False), "utf-8")
    return paths


@dataclass(frozen=True, slots=True)
class Prometheus:
    """A running Prometheus."""

    child: ChildProcess
    url: str


async def start_prometheus(
    children: Children,
    session: aiohttp.ClientSession,
    binaries: AlertingBinaries,
    *,
    folder: Path,
    envoy_admin: str,
    workloads: Iterable[Workload],
    shipped_rules: Sequence[Path],
    alertmanager: str,
    scrape_seconds: float = 1.0,
) -> Prometheus:
    """Start Prometheus on a free port, and wait until it is ready."""
    address = f"127.0.0.1:{free_port()}"
    config = prometheus_config(
        envoy_admin=envoy_admin,
        workloads=workloads,
        rule_files=write_rules(shipped_rules, folder / "rules", scrape_seconds),
        alertmanager=alertmanager,
        scrape_seconds=scrape_seconds,
    )
    path = folder / "prometheus.yaml"
    path.write_text(yaml.safe_dump(config, sort_keys=False), "utf-8")

    argv: list[str | Path] = [
        binaries.prometheus,
        f"--config.file={path}",
        f"--storage.tsdb.path={folder / 'prometheus-data'}",
        "--storage.tsdb.retention.time=1h",
        f"--web.listen-address={address}",
        # Prometheus can lose an alert before it has discovered Alertmanager. The default delay is one minute.
        "--rules.alert.resend-delay=2s",
    ]
    child = await children.start("prometheus", argv)
    await wait_until_ready(child, f"http://{address}/-/ready", session)
    return Prometheus(child, f"http://{address}")
