"""From the series of a canary's pods to its description, its rules and their alerts, evaluated by promtool."""

import dataclasses
import json
import re
import subprocess

import pytest

from daemon.model.canary import CanaryRef
from daemon.monitoring.request_metrics.alert_rules import rule_groups, share
from daemon.monitoring.request_metrics.discovery import describe_series, discovery_queries
from daemon.monitoring.request_metrics.shared_rules import RuleSet
from daemon.util import errors
from tests.support.builders import samples
from tests.support.servers.promtool import run

pytestmark = pytest.mark.e2e

OLD, NEW = "5b6f4d9c8", "7c9d8f6b5"
FLAGGER = samples.canary(ref=CanaryRef("shop", "web"), workload="web", service="web")
ROLLOUT = samples.canary(ref=CanaryRef("shop", "web"), workload="web", workload_kind="Rollout", revision=NEW)


def pods(stable, canary, **more):
    return [{"namespace": "shop", "pod": f"{name}-x2x7q", "endpoint": "metrics", **more} for name in (stable, canary)]


def mesh(label, *values, **more):
    common = {"reporter": "destination", "destination_workload_namespace": "shop", "destination_workload": "web"}
    return [{**common, **more, label: value} for value in values]


PODS = pods(f"web-primary-{OLD}", f"web-{NEW}")
ISTIO = ('istio_requests_total{response_code="200"', 'istio_requests_total{response_code="503"')
GO = ('http_requests_total{code="200",handler="/cart"', 'http_requests_total{code="500",handler="/cart"')
OTEL = 'http_server_request_duration_seconds_count{http_response_status_code="200"'
RACK = ('http_server_requests_total{code="200"', 'http_server_exceptions_total{exception="E"')
GRPC = [f'grpc_server_handled_total{{grpc_code="{one}"' for one in ("OK", "DEADLINE_EXCEEDED")]
RPC = [
    f"rpc_server_call_duration_seconds_count{{rpc_response_status_code={one}"
    for one in ('"NOT_FOUND",error_type="NOT_FOUND"', '"UNAVAILABLE"')
]
SETUPS = {
    "the label code": (FLAGGER, PODS, GO, 15),
    "a scrape per minute": (FLAGGER, PODS, GO, 60),
    "a Rollout": (ROLLOUT, pods(f"web-{OLD}", f"web-{NEW}"), GO, 30),
    "Rack": (FLAGGER, PODS, RACK, 15),
    "error_type": (FLAGGER, PODS, (OTEL, OTEL + ',error_type="E"'), 15),
    "gRPC": (FLAGGER, PODS, GRPC, 15),
    "RPC of OpenTelemetry": (FLAGGER, PODS, RPC, 15),
    "Istio": (FLAGGER, mesh("destination_workload", "web-primary", "web"), ISTIO, 30),
    "Istio, versions of a Rollout": (ROLLOUT, mesh("destination_version", "v1", "v2"), ISTIO, 15),
    "Istio, pods of a Rollout": (ROLLOUT, mesh("pod", f"web-{OLD}-x2x7q", f"web-{NEW}-x2x7q"), ISTIO, 15),
    "an Istio gateway": (
        FLAGGER,
        mesh("destination_service_name", "web-primary", "web-canary", reporter="source",
             destination_service_namespace="shop", destination_workload="unknown"),
        ISTIO, 15,
    ),
}  # fmt: skip


def series(start, labels, step):
    text = ",".join(f'{name}="{value}"' for name, value in {**labels, "job": "pods"}.items())
    return {"series": f"{start},{text}}}", "values": f"0+{step}x12"}


def discover(promtool, folder, canary, inputs, scrape):
    """promtool prints a result only if it is not the expected one."""
    duration = {"series": 'scrape_duration_seconds{job="pods"}', "values": "0.2 0.1 0.3 0.2"}
    check = {
        "expr": " or ".join(discovery_queries(canary)),
        "eval_time": f"{3 * scrape}s",
        "exp_samples": [{"labels": "no"}],
    }
    test = {"interval": f"{scrape}s", "input_series": [*inputs, duration], "promql_expr_test": [check]}
    (folder / "find.yaml").write_text(json.dumps({"evaluation_interval": "15s", "tests": [test]}))
    done = subprocess.run(
        [promtool, "test", "rules", folder / "find.yaml"], capture_output=True, text=True, check=False
    )
    found = re.findall(r"\{(.*?)\} ([\d.E+]+)", (done.stdout + done.stderr).split("got:")[1])
    return describe_series(canary, [(dict(re.findall(r'(\w+)="(.*?)"', one)), float(value)) for one, value in found])


@pytest.mark.parametrize("name", SETUPS)
def test_only_a_canary_that_is_worse_alerts(name, alerting_binaries, tmp_path):
    canary, (old, new), (good, bad), scrape = SETUPS[name]
    neighbour = series('flask_http_request_total{status="500"', pods(f"web-admin-{OLD}", "")[0], 500)
    stable = [neighbour, series(good, old, 900), series(bad, old, 1)]
    found = discover(alerting_binaries.promtool, tmp_path, canary, stable, scrape)
    assert found.scrape_seconds == scrape
    template, stem = share(found, callers=(), bounds_latency=True)
    groups = RuleSet(template, {"web": stem, "web-api": "web-api"}).render("shop")
    (tmp_path / "rules.yaml").write_text(json.dumps({"groups": groups}))
    others = (series(good, old, 9000), series(bad, old, 9000), series(bad, new, 9000))
    stable += [one | {"series": one["series"].replace('"web', '"web-api')} for one in others]
    critical = 'count(ALERTS{severity="critical", namespace="shop", canary="web"}) or vector(0)'
    tests = [
        {
            "interval": f"{scrape}s",
            "input_series": [*stable, series(good, new, 400), series(bad, new, failed)],
            "promql_expr_test": [
                {"expr": critical, "eval_time": "2m", "exp_samples": [{"labels": "{}", "value": alerts}]}
            ],
        }
        for failed, alerts in ((100, 2), (1, 0))
    ]
    document = {"rule_files": ["rules.yaml"], "evaluation_interval": "15s", "tests": tests}
    (tmp_path / "test.yaml").write_text(json.dumps(document))
    assert "SUCCESS" in run(alerting_binaries.promtool, "test", "rules", tmp_path / "test.yaml")


@pytest.mark.parametrize(
    ("canary", "one", "reason"),
    [
        (FLAGGER, series(GO[0], pods(f"web-admin-{OLD}", "")[0], 9), "no known metric"),
        (FLAGGER, series('http_requests_total{result="fine"', PODS[0], 9), "without a known status"),
        (FLAGGER, series(OTEL + ',http_route="/shop.Cart/Get"', PODS[0], 9), "200 even if a call fails"),
        (ROLLOUT, series(ISTIO[0], mesh("destination_version", "unknown")[0], 9), "the same labels"),
    ],
)
def test_series_that_cannot_show_a_fault_are_refused(canary, one, reason, alerting_binaries, tmp_path):
    with pytest.raises(errors.Rejected, match=reason):
        discover(alerting_binaries.promtool, tmp_path, canary, [one], 15)


@pytest.mark.parametrize(("fast", "alerts"), [("0 50+100x20", 0), ("0+50x21", 1)], ids=["a warm-up", "it lasts"])
def test_only_slowness_that_lasts_raises_the_warning(fast, alerts, alerting_binaries, tmp_path):
    histogram, (old, new) = "http_request_duration_seconds_bucket", PODS
    found = discover(alerting_binaries.promtool, tmp_path, FLAGGER, [series(GO[0], old, 900)], 15)
    groups = rule_groups(dataclasses.replace(found, histogram=histogram), callers=(), bounds_latency=True)
    (tmp_path / "rules.yaml").write_text(json.dumps({"groups": groups}))
    inputs = [series(GO[0], pod, 100) for pod in PODS]
    for pod, limit in ((pod, limit) for pod in PODS for limit in ("0.01", "0.5", "+Inf")):
        bucket = series(f'{histogram}{{code="200",le="{limit}"', pod, 100)
        inputs.append(bucket | {"values": fast} if (pod, limit) == (new, "0.01") else bucket)
    fired = 'count(max_over_time(ALERTS{severity="warning", alertstate="firing"}[3m])) or vector(0)'
    check = {"expr": fired, "eval_time": "3m", "exp_samples": [{"labels": "{}", "value": alerts}]}
    tests = [{"interval": "15s", "input_series": inputs, "promql_expr_test": [check]}]
    document = {"rule_files": ["rules.yaml"], "evaluation_interval": "15s", "tests": tests}
    (tmp_path / "test.yaml").write_text(json.dumps(document))
    assert "SUCCESS" in run(alerting_binaries.promtool, "test", "rules", tmp_path / "test.yaml")
