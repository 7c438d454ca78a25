"""Rules that name no canary, with real Prometheus and Alertmanager, while one service follows another."""

import collections

import pytest
import yaml
from aiohttp import web

from daemon.sandbox.programs.alertmanager import start_alertmanager
from daemon.sandbox.programs.processes import free_port, wait_until_ready
from tests.support.cluster.daemon_runner import TOKEN, eventually, running
from tests.support.cluster.releases import ArgoReleases, FlaggerReleases
from tests.support.servers.external_services import ALERTMANAGER_CONFIG
from tests.support.servers.handler_server import HandlerServer
from tests.support.servers.notice_setup import notice_servers

pytestmark = pytest.mark.e2e

ERRORS = 'sum(rate(http_requests_total{namespace="NAMESPACE",status=~"5.."}[1m])) > 0'
RULES = [
    {"alert": "CanaryFastBurn", "expr": ERRORS, "labels": {"severity": "critical", "component": "canary"}},
    # The test decides when this rule begins to fire, as its `for` would.
    {"alert": "CanarySlowBurn", "expr": f"{ERRORS} and on () late > 0", "labels": {"severity": "critical"}},
    {"alert": "CanaryProbeFails", "expr": "sum(probe) > 0", "labels": {"severity": "critical", "team": "payments"}},
]


@pytest.fixture
async def monitoring(alerting_binaries, children, session, namespace, tmp_path):
    """Yields the series that Prometheus scrapes, and the port to which Alertmanager sends."""
    series, port, address = collections.Counter(), free_port(), f"127.0.0.1:{free_port()}"

    async def answer(_):
        series["errors"] += series["fails"]
        errors = f'http_requests_total{{namespace="{namespace}",status="500"}} {series["errors"]}'
        return web.Response(text=f"{errors}\nlate {series['late']}\nprobe {series['probe']}\n")

    config = yaml.safe_load(ALERTMANAGER_CONFIG.read_text())
    for route in config["route"]["routes"]:
        route.update(group_interval="500ms", repeat_interval="500ms")
    (tmp_path / "routes.yaml").write_text(yaml.safe_dump(config))
    (tmp_path / "sent-token").write_text(TOKEN)
    alertmanager = await start_alertmanager(
        children, session, alerting_binaries, folder=tmp_path, shipped_config=tmp_path / "routes.yaml",
        webhook_url=f"http://127.0.0.1:{port}/webhooks/alertmanager", credentials_file=tmp_path / "sent-token",
    )  # fmt: skip
    async with HandlerServer(answer) as application:
        rules = yaml.safe_dump({"groups": [{"name": "team", "interval": "500ms", "rules": RULES}]})
        (tmp_path / "rules.yaml").write_text(rules.replace("NAMESPACE", namespace))
        target = application.make_url("").removeprefix("http://")
        (tmp_path / "prometheus.yaml").write_text(yaml.safe_dump({
            "global": {"scrape_interval": "500ms"}, "rule_files": ["rules.yaml"],
            "scrape_configs": [{"job_name": "kubernetes-pods", "static_configs": [{"targets": [target]}]}],
            "alerting": {"alertmanagers": [{"static_configs": [{"targets": [alertmanager.address]}]}]},
        }))  # fmt: skip
        command = [alerting_binaries.prometheus, "--config.file=prometheus.yaml", f"--web.listen-address={address}"]
        command += ["--rules.alert.resend-delay=1s", "--storage.tsdb.path=data"]
        child = await children.start("prometheus", command, folder=tmp_path)
        await wait_until_ready(child, f"http://{address}/-/ready", session)
        yield series, port


@pytest.mark.parametrize("controller", [FlaggerReleases, ArgoReleases])
async def test_only_the_failing_service_is_rolled_back(monitoring, cluster, setup, tmp_path, controller):
    series, port = monitoring
    groups = {"web": {"port": port}, "kubernetes": {"namespaces": [setup.namespace]}}
    async with (
        notice_servers(tmp_path) as servers,
        running(cluster, tmp_path, notices=servers.notices, **groups) as daemon,
    ):
        releases = controller(setup, daemon)

        async def wait_for_page(alertname):
            async def is_paged():
                titles = (event["payload"]["summary"] for event in servers.pager.events if "payload" in event)
                return any(f"search: {alertname} fires" in title for title in titles)

            await eventually(is_paged)

        await releases.start("cart", team="storefront")
        series["fails"] = 1
        await setup.wait_for_zero("cart")
        series["fails"] = 0
        await setup.record("Proved")
        await releases.fail("cart")

        await releases.start("search", 10, team="storefront")
        series.update(late=1, probe=1)
        await wait_for_page("CanarySlowBurn")
        await wait_for_page("CanaryProbeFails")
        await eventually(lambda: releases.is_held("search"))
        assert (await releases.list_rolled_back(), await setup.weights("search")) == (["cart"], [90, 10])
