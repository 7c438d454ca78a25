"""Seeded releases as a gateway counts them at 25 requests/s, and the alerts that real promtool computes."""

import json
import random
import re
import subprocess
from collections import Counter

import pytest

from daemon.model.route import Route, RouteRef
from daemon.monitoring.request_metrics import gateway_rules
from daemon.monitoring.request_metrics.gateway_series import (
    ENVOY_COUNTERS,
    ENVOY_GATEWAY,
    ISTIO,
    NGINX,
    TRAEFIK,
    GatewaySeries,
    Version,
)
from daemon.monitoring.request_metrics.shared_rules import RuleSet
from daemon.settings.analysis import GatewaySettings
from daemon.setup.protect.gateways import scraping
from daemon.setup.protect.gateways.programs import Program, ProxyPod
from daemon.setup.protect.gateways.search import Gateway

pytestmark = pytest.mark.e2e

SECONDS, FOREVER = 540, 9999
PLAIN = 'namespace="edge",service="NS-web-{0}-80@kubernetescrd",code="{1}"'


def first_alerts(
    binaries, folder, canary, stable=(200, 0, 0), *, metric=TRAEFIK, name=PLAIN.format, scrape=15, runs=2, describe=None
):
    """A fault is a status, its share and its seconds. Returns the seconds from its onset to each first alert."""
    groups, inputs, onsets = [], [], []
    for run in range(runs):
        chance, counts, scrapes = random.Random(run), Counter(), []
        onsets.append(200 + chance.randrange(60))
        weight, lag = chance.choice((0.2, 0.3, 0.5)), chance.randrange(scrape)
        for second in range(SECONDS + 1):
            for _ in range(25):
                version, (status, share, length) = (
                    ("canary", canary) if chance.random() < weight else ("stable", stable)
                )
                is_hit = 0 <= second - lag - onsets[-1] < length and chance.random() < share
                counts[version, status if is_hit else 500 if chance.random() < 0.002 else 200] += 1
            scrapes += [counts.copy()] * (second % scrape == 0)
        for key in counts:
            series = f"{metric.counter}{{{name(*key).replace('NS', f'n{run}')}}}"
            inputs.append({"series": series, "values": " ".join(str(one[key] or "_") for one in scrapes)})
        for version in ("canary", "stable"):  # a busy and healthy neighbour that shares the rules
            labels = name(version, 200).replace("NS", f"n{run}").replace("web-", "web-admin-")
            inputs.append({"series": f"{metric.counter}{{{labels}}}", "values": "0+100000x40"})
        versions = (Version(f"n{run}", [f"web-{one}"], one == "stable", ["http-web"]) for one in ("canary", "stable"))
        counted = describe(*versions) if describe else GatewaySeries(metric, *versions, ["edge"])
        template, stem = gateway_rules.share("web", [counted], scrape)
        groups += RuleSet(template, {"web": stem, "web-admin": "web-admin"}).render(f"n{run}")
    # promtool prints a result only if it is not the expected one.
    first = f"min by (namespace) (min_over_time(timestamp(ALERTS{{canary='web'}})[{SECONDS}s:15s])) or vector(-1)"
    check = {"expr": first, "eval_time": f"{SECONDS}s", "exp_samples": []}
    test = {"interval": f"{scrape}s", "input_series": inputs, "promql_expr_test": [check]}
    (folder / "rules").write_text(json.dumps({"groups": groups}))
    (folder / "test").write_text(json.dumps({"rule_files": ["rules"], "evaluation_interval": "15s", "tests": [test]}))
    command = [binaries.promtool, "test", "rules", folder / "test"]
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    assert "{} -1E+00" in done.stdout, done.stdout
    return [float(at) - onsets[int(run)] for run, at in re.findall(r'"n(\d+)"\} ([\d.E+]+)', done.stdout)]


HEALTHY = {
    "an evicted only pod": ((503, 1, 8),),
    "a slow start": ((502, 1, 30),),
    "an outage of both": ((503, 1, 110), (503, 1, 90)),
    "a long partial outage": ((500, 0.3, FOREVER), (500, 0.3, FOREVER)),
    "impatient clients": ((499, 0.2, FOREVER), (499, 0.05, FOREVER)),
}


@pytest.mark.parametrize("scrape", [15, 60])
@pytest.mark.parametrize("name", HEALTHY)
def test_a_healthy_release_causes_no_alert(name, scrape, alerting_binaries, tmp_path):
    assert first_alerts(alerting_binaries, tmp_path, *HEALTHY[name], scrape=scrape) == []


@pytest.mark.parametrize(
    ("status", "share", "scrape", "limit"), [(499, 1, 15, 90), (502, 0.2, 15, 150), (503, 1, 60, 280)]
)
def test_lasting_failures_alert(status, share, scrape, limit, alerting_binaries, tmp_path):
    times = first_alerts(alerting_binaries, tmp_path, (status, share, FOREVER), scrape=scrape)
    assert [0 < one <= limit for one in times] == [True] * 2, times


def name_nginx(labels):
    return lambda version, status: (
        f'{labels},canary="{"NS-web-canary-http-web" * (version == "canary")}",status="{status}"'
    )


@pytest.mark.parametrize(
    ("metric", "name"),
    [
        (TRAEFIK, 'service="metrics",exported_service="NS-web-{}-http-80@kubernetesgateway",code="{}"'.format),
        (NGINX, name_nginx('namespace="NS",service="web-stable"')),
        (NGINX, name_nginx('namespace="edge",exported_namespace="NS",exported_service="web-stable"')),
        (
            ISTIO,
            'reporter="source",destination_service_namespace="NS",destination_service_name="web-{}",'
            'response_code="{}"'.format,
        ),
        (ENVOY_GATEWAY, 'envoy_cluster_name="service/NS/web-{}/80",envoy_response_code="{}"'.format),
    ],
)
def test_each_gateway_alerts(metric, name, alerting_binaries, tmp_path):
    assert first_alerts(alerting_binaries, tmp_path, (503, 1, FOREVER), metric=metric, name=name, runs=1)


@pytest.mark.parametrize("ingress", ["web", "public"])
@pytest.mark.parametrize(("canary", "stable", "alerts"), [(503, 200, 1), (200, 503, 0)])
def test_traefik_alerts_for_an_ingress_of_nginx(ingress, canary, stable, alerts, alerting_binaries, tmp_path):
    def name(version, code):
        suffix = "-canary" if version == "canary" else ""
        return f'namespace="edge",service="NS-{ingress}-web-stable-80{suffix}@kubernetesingressnginx",code="{code}"'

    def describe(new, old):
        paths = [{"backend": {"service": {"name": "web-stable", "port": {"number": 80}}}}]
        main = Route(RouteRef("Ingress", new.namespace, ingress), "", "1", 1, {"rules": [{"http": {"paths": paths}}]})
        pod = ProxyPod(Program.TRAEFIK, {}, {}, {"providers.kubernetesingressnginx": "true"})
        gateway = Gateway(GatewaySettings(namespace="edge", labels={"run": "edge"}), pod)
        return scraping.describe_series(gateway, new, old, [main])

    faults = (canary, 1, FOREVER), (stable, 1, FOREVER)
    assert len(first_alerts(alerting_binaries, tmp_path, *faults, name=name, runs=1, describe=describe)) == alerts


def test_the_series_of_a_tenant_do_not_count(alerting_binaries, tmp_path):
    name = PLAIN.replace("edge", "tenant").format
    assert first_alerts(alerting_binaries, tmp_path, (503, 1, FOREVER), name=name, runs=1) == []


@pytest.mark.parametrize(
    ("service", "status", "alerts"),
    [
        (f"httproute-NS-web-gw-a-b-ep-web-0-{'a' * 20}-svc-NS-web-canary-1@kubernetesgateway", 503, 1),
        (f"httproute-guest-{'a' * 20}-svc-guest-{'a' * 20}-svc-NS-web-canary-1@kubernetesgateway", 503, 0),
        ("guest-svc-NS-web-canary-80@kubernetescrd", 503, 0),
        ("NS_split_wrr_1_NS_web-canary_80@kubernetescrd", 503, 1),
        ("guest_split_wrr_1_NS_web-canary_80@kubernetescrd", 503, 0),
        ("NS_web-canary_0_wrr_1_NS_other_80@kubernetescrd", 503, 0),
        ("NS-web-canary-8080@kubernetes", 503, 0),
        ("NS-web-canary-80@kubernetescrd", 2, 0),
    ],
)
def test_only_failures_of_the_own_service_count_at_traefik(service, status, alerts, alerting_binaries, tmp_path):
    def name(version, code):
        return f'namespace="edge",service="{service}",code="{code}"' if code == status else PLAIN.format(version, code)

    assert len(first_alerts(alerting_binaries, tmp_path, (status, 1, FOREVER), name=name, runs=1)) == alerts


def test_each_rule_of_a_route_with_a_dot_counts(alerting_binaries, tmp_path):
    """The series have the names of tests/data/envoy-gateway/dotted.prom. Only the second rule has failures."""
    clusters = "httproute/shop/web.example-a.com/rule/{}/backend/{}".format
    versions = (
        Version("shop", [f"web-{name}"], name == "stable", clusters=[clusters(rule, backend) for rule in (0, 1)])
        for backend, name in enumerate(("stable", "canary"))
    )
    stable, canary = versions
    template, stem = gateway_rules.share("web", [GatewaySeries(ENVOY_GATEWAY, canary, stable, ["edge"])], 15)
    counted = {(0, 0, 200): 200, (0, 1, 200): 50, (1, 0, 200): 100, (1, 1, 200): 20, (1, 1, 503): 30}
    inputs = [
        {
            "series": f"envoy_cluster_example_a_com_rule_{rule}_backend_{backend}_upstream_rq"
            f'{{envoy_response_code="{status}",envoy_cluster_name="httproute/shop/web"}}',
            "values": f"0+{requests}x20",
        }
        for (rule, backend, status), requests in counted.items()
    ]
    assert all(re.fullmatch(ENVOY_COUNTERS, series["series"].partition("{")[0]) for series in inputs)
    expected = {
        'sum(pullback:canary_gateway_requests{canary="web", track="canary"})': 100,
        'sum(pullback:canary_gateway_requests{canary="web", track="stable"})': 300,
        'count(ALERTS{canary="web"})': 1,
    }
    checks = [
        {"expr": query, "eval_time": "300s", "exp_samples": [{"labels": "{}", "value": value}]}
        for query, value in expected.items()
    ]
    test = {"interval": "15s", "input_series": inputs, "promql_expr_test": checks}
    (tmp_path / "rules").write_text(json.dumps({"groups": RuleSet(template, {"web": stem}).render("shop")}))
    (tmp_path / "test").write_text(json.dumps({"rule_files": ["rules"], "evaluation_interval": "15s", "tests": [test]}))
    command = [alerting_binaries.promtool, "test", "rules", tmp_path / "test"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
