"""A team's own rules, whose alerts have no labels that name a canary, with real Prometheus, Alertmanager and Envoy."""

import time

import pytest
import yaml

from daemon.sandbox.demo.application import Behaviour, set_behaviour
from daemon.sandbox.demo.load import Load
from daemon.sandbox.programs.processes import free_port, wait_until_ready
from daemon.sandbox.programs.prometheus import STATISTICS, shorten_rules
from tests.e2e.discovered_canary_setup import IN_FLIGHT, start_stack
from tests.support.cluster import discovered_canary
from tests.support.cluster.discovered_canary import NAME
from tests.support.servers.external_services import CHECKOUT

pytestmark = pytest.mark.e2e

SHOP, STABLE, CANARY = "shop", "v3.0.0-ga", "v4.0.0-ga"
CLUSTERS = {f"{NAME}|stable": STABLE, f"{NAME}|canary": CANARY}
SCRAPE_SECONDS = 0.2


async def start_prometheus(lab, binaries):
    """The counters of Envoy get the names that the rules use. The unit of the latency does not matter for a ratio."""

    def rename(source, pattern, target, value):
        return {"source_labels": [source], "regex": pattern, "target_label": target, "replacement": value}

    rules = yaml.safe_load((CHECKOUT / "tests/data/doctor/alerts.yaml").read_text())["spec"]
    (lab.folder / "rules.yaml").write_text(yaml.safe_dump(shorten_rules(rules, SCRAPE_SECONDS)))
    job = {
        "job_name": "app",
        "metrics_path": "/stats/prometheus",
        "params": {"filter": [STATISTICS]},
        "static_configs": [{"targets": [f"127.0.0.1:{lab.envoy.admin_port}"]}],
        "metric_relabel_configs": [
            rename("__name__", "envoy_cluster_upstream_rq", "__name__", "http_requests_total"),
            rename(
                "__name__", ".+_cluster_upstream_rq_time_bucket", "__name__", "http_request_duration_seconds_bucket"
            ),
            rename("envoy_response_code", "(.+)", "status", "$1"),
            rename("envoy_cluster_name", ".+stable", "version", STABLE),
            rename("envoy_cluster_name", ".+canary", "version", CANARY),
        ],
    }
    (lab.folder / "prometheus.yaml").write_text(yaml.safe_dump({
        "global": {"scrape_interval": "500ms"}, "rule_files": ["rules.yaml"], "scrape_configs": [job],
        "alerting": {"alertmanagers": [{"static_configs": [{"targets": [lab.alertmanager.address]}]}]},
    }))  # fmt: skip
    address = f"127.0.0.1:{free_port()}"
    command = [binaries.prometheus, "--config.file=prometheus.yaml", f"--web.listen-address={address}",
               "--rules.alert.resend-delay=1s", "--storage.tsdb.path=data"]  # fmt: skip
    child = await lab.children.start("prometheus", command, folder=lab.folder)
    await wait_until_ready(child, f"http://{address}/-/ready", lab.session)


async def test_the_latency_alert_pauses_and_the_error_alert_rolls_back(alerting_binaries, tmp_path):
    async with start_stack(
        tmp_path, alerting_binaries, clusters=CLUSTERS, namespaces=[SHOP], versions=(STABLE, CANARY),
        configured=lambda _: {},
    ) as lab:  # fmt: skip
        for document in (
            discovered_canary.workload(SHOP, "stable", STABLE), discovered_canary.workload(SHOP, "canary", CANARY),
            discovered_canary.destination_rule(SHOP), discovered_canary.routes(SHOP, 25),
        ):  # fmt: skip
            lab.api.create(document, manager="helm")
        await lab.in_force("virtualservices", NAME, SHOP)
        await set_behaviour(lab.session, lab.ports[CANARY], Behaviour(latency_seconds=0.5))
        await start_prometheus(lab, alerting_binaries)

        def is_paused():
            return "CanaryLatencyDegradation" in str(lab.route("virtualservices", NAME, SHOP)["metadata"])

        async with Load(lab.envoy.url, "api.summit.internal", 40.0) as load:
            await lab.until(is_paused, "the pause", within=90)
            assert "The weight does not rise" in str(await lab.as_captain("status", NAME, "-n", SHOP, "-o", "wide"))
            assert lab.told() == []

            await set_behaviour(lab.session, lab.ports[CANARY], Behaviour(error_ratio=0.2))
            await lab.until(lambda: lab.status(SHOP, NAME).get("zeroedAt"), "the rollback", within=90)
            await lab.in_force("virtualservices", NAME, SHOP)
            since = time.time() + IN_FLIGHT

            def count(version):
                return sum(one.sent_at > since for one in load.tally.of(version))

            await lab.until(lambda: count(STABLE) >= 60, "further requests", within=60)
            assert count(CANARY) == 0
        (record,) = lab.api.list("rollbacks", SHOP)
    assert record["spec"]["alert"]["labels"] == {"alertname": "CanaryHighErrorRate", "severity": "critical"}
    assert record["spec"]["alert"]["matchedBy"] == f'expression: version version="{CANARY}"'
