"""The alerts that real promtool computes from the series of sidecars and of their callers, with subsets."""

import dataclasses
import json
import re
import subprocess

import pytest

from daemon.model.alert import BOUNDED_ANNOTATION
from daemon.monitoring.request_metrics import alert_rules, families
from daemon.monitoring.request_metrics.description import SIDECAR, RequestDescription, describe_counter
from daemon.monitoring.request_metrics.rule_subjects import MeshWorkloads
from daemon.monitoring.request_metrics.shared_rules import RuleSet

pytestmark = pytest.mark.e2e

WEB = RequestDescription(
    "shop", "web", describe_counter(families.ISTIO, ()), SIDECAR, "web-canary", "web-stable", scrape_seconds=15
)
SCRAPES, ONSET = 32, 14
SERVED = [("source", 200, "-"), ("destination", 200, "-")]
GIVEN_UP = [("source", 0, "DC"), ("destination", 0, "DC")]
NO_TLS, EJECTED = [("source", 503, "URX,UF")], [("source", 503, "UH")]


def generate(description=WEB, *, bounds_latency=True):
    template, stem = alert_rules.share(description, callers=["edge"], bounds_latency=bounds_latency)
    return RuleSet(template, {"web": stem}).render("shop")


def count(track, events, caller="edge", metric="istio_requests_total", more=""):
    """``events``: how the proxies count the requests of each scrape interval."""
    for kind in {one for each in events for one in each}:
        reporter, code, flags = kind
        namespace, workload = ("unknown", "unknown") if flags == "UH" else ("shop", f"web-{track}")
        labels = (
            f'reporter="{reporter}",instance="{track}",source_workload_namespace="{caller}",destination_service="web",'
            f'destination_workload_namespace="{namespace}",destination_workload="{workload}",'
            f'response_code="{code}",response_flags="{flags}"{more}'
        )
        totals = (75 * sum(kind in one for one in events[: end + 1]) for end in range(len(events)))
        yield {"series": f"{metric}{{{labels}}}", "values": " ".join(str(one or "_") for one in totals)}


def during(fault, scrapes=SCRAPES):
    return ([SERVED] * ONSET + [fault] * scrapes + [SERVED] * SCRAPES)[:SCRAPES]


def firing_seconds(binaries, folder, groups, inputs):
    """promtool prints a result only if it is not the expected one."""
    query = 'sum(count_over_time(ALERTS{alertstate="firing"}[1h])) or vector(0)'
    check = {"expr": query, "eval_time": f"{15 * (SCRAPES - 1)}s", "exp_samples": []}
    test = {"interval": "15s", "input_series": inputs, "promql_expr_test": [check]}
    (folder / "rules").write_text(json.dumps({"groups": groups}))
    (folder / "test").write_text(json.dumps({"rule_files": ["rules"], "evaluation_interval": "15s", "tests": [test]}))
    command = [binaries.promtool, "test", "rules", folder / "test"]
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    found = re.search(r"got: \{\} (\S+)", done.stdout)
    assert found, done.stdout
    return 15 * float(found[1])


@pytest.mark.parametrize("is_shipped", [False, True])
@pytest.mark.parametrize(
    ("canary", "stable", "alerts"),
    [
        pytest.param(during(NO_TLS), during(SERVED), True, id="mTLS fails"),
        pytest.param(during([("source", 200, "UF")]), during(SERVED), True, id="mTLS fails for gRPC"),
        pytest.param(during(EJECTED), during(SERVED), True, id="ejected"),
        pytest.param(during(GIVEN_UP), during(SERVED), True, id="a deadlock"),
        pytest.param(during(GIVEN_UP, 4), during(SERVED), False, id="a slow start"),
        pytest.param(during(SERVED), during(EJECTED), False, id="stable is ejected"),
        pytest.param(during(NO_TLS), during(EJECTED), False, id="both are unreachable"),
    ],
)
def test_only_lasting_silence_of_the_canary_alerts(canary, stable, alerts, is_shipped, alerting_binaries, tmp_path):
    groups = [alert_rules.build_group("mesh", MeshWorkloads(), 15)] if is_shipped else generate()
    seconds = firing_seconds(alerting_binaries, tmp_path, groups, [*count("canary", canary), *count("stable", stable)])
    assert seconds >= 15 * (SCRAPES - ONSET) - 105 if alerts else seconds == 0


def test_a_load_test_of_removed_pods_does_not_count(alerting_binaries, tmp_path):
    ended = {"values": f"75+75x{ONSET - 1} stale"}
    canary = [one | ended if '"destination"' in one["series"] else one for one in count("canary", during(EJECTED))]
    assert firing_seconds(alerting_binaries, tmp_path, generate(), [*canary, *count("stable", during(SERVED))]) == 0


def test_the_proxy_of_another_tenant_does_not_count(alerting_binaries, tmp_path):
    inputs = [*count("canary", during(NO_TLS), "guest"), *count("stable", during(SERVED))]
    assert firing_seconds(alerting_binaries, tmp_path, generate(), inputs) == 0


@pytest.mark.parametrize("is_bounded", [False, True])
def test_the_latency_alert_ends_within_two_minutes(is_bounded, alerting_binaries, tmp_path):
    histogram = families.ISTIO.histogram
    buckets = [("stable", "10"), ("stable", "+Inf"), ("canary", "500"), ("canary", "+Inf")]
    inputs = [one for track, le in buckets for one in count(track, during(SERVED), "", histogram, f',le="{le}"')]
    groups = generate(dataclasses.replace(WEB, histogram=histogram), bounds_latency=is_bounded)
    seconds = firing_seconds(alerting_binaries, tmp_path, groups, inputs)
    assert 90 <= seconds <= 120 if is_bounded else seconds > 300
    marked = [one for group in groups for one in group["rules"] if BOUNDED_ANNOTATION in one.get("annotations", {})]
    assert [one["alert"] for one in marked] == ["CanaryLatencyDegradation"] * is_bounded
