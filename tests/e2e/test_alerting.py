"""The alert rules and routes from config/ in real Prometheus and Alertmanager."""

import asyncio
import subprocess
from pathlib import Path

import aiohttp
import pytest
import pytest_asyncio
import yaml

from daemon.sandbox.demo.application import Behaviour, set_behaviour
from daemon.sandbox.demo.load import Load
from daemon.sandbox.mesh.envoy import Envoy
from daemon.sandbox.programs.alertmanager import start_alertmanager
from daemon.sandbox.programs.packages import AlertingBinaries
from daemon.sandbox.programs.processes import Children
from daemon.sandbox.programs.prometheus import Workload, start_prometheus, write_rules
from tests.support.cluster.daemon_runner import eventually
from tests.support.servers.external_services import ALERTMANAGER_CONFIG, CHECKOUT, RULES, Versions, Webhook, routes

pytestmark = pytest.mark.e2e

TOKEN = "a-token-of-the-test"
WORKLOADS = [
    Workload("podinfo-primary", "shop", "podinfo-primary", "podinfo-primary", "v1"),
    Workload("podinfo-canary", "shop", "podinfo", "podinfo-canary", "v2"),
]


@pytest_asyncio.fixture
async def alerting(
    envoy: Envoy, children: Children, webhook: Webhook, alerting_binaries: AlertingBinaries, tmp_path: Path
) -> None:
    """Prometheus with the metrics of Envoy, and Alertmanager with the test webhook."""
    token = tmp_path / "token"
    token.write_text(TOKEN + "\n")
    alertmanager = await start_alertmanager(
        children,
        envoy.session,
        alerting_binaries,
        folder=tmp_path,
        shipped_config=ALERTMANAGER_CONFIG,
        webhook_url=webhook.url,
        credentials_file=token,
    )
    await start_prometheus(
        children,
        envoy.session,
        alerting_binaries,
        folder=tmp_path,
        envoy_admin=f"127.0.0.1:{envoy.admin_port}",
        workloads=WORKLOADS,
        shipped_rules=RULES,
        alertmanager=alertmanager.address,
    )


@pytest.mark.usefixtures("alerting")
async def test_an_alert_for_a_failing_canary_reaches_the_webhook(
    envoy: Envoy, session: aiohttp.ClientSession, versions: Versions, webhook: Webhook
) -> None:
    await envoy.swap(routes(90, 10), "10")
    async with Load(envoy.url, "podinfo", 150) as load:
        await asyncio.sleep(5)  # longer than the longest time window of the alert rules
        assert {alert["labels"]["alertname"] for alert in webhook.alerts()} <= {"Watchdog"}
        await set_behaviour(session, versions.canary_port, Behaviour(error_ratio=1.0))
        received_at = await _canary_alert(webhook, seconds=15)
        onset = load.tally.first_error_at("v2")
        await envoy.swap(routes(100, 0), "zero")
    assert onset is not None
    print(f"first bad answer -> webhook: {received_at - onset:.2f} s")
    assert received_at - onset < 8
    assert {authorization for _, authorization, _ in webhook.received} == {f"Bearer {TOKEN}"}
    alert = next(alert for alert in webhook.alerts() if alert["labels"]["alertname"] != "Watchdog")
    expected = {"namespace": "shop", "workload": "podinfo", "version": "v2", "severity": "critical"}
    assert expected.items() <= alert["labels"].items()
    assert alert["status"] == "firing"
    assert alert["annotations"]["value"].endswith("%")
    assert "above the stable version" in alert["annotations"]["description"]


@pytest.mark.usefixtures("alerting")
async def test_the_watchdog_alert_reaches_the_webhook(webhook: Webhook) -> None:
    async def is_received() -> bool:
        return "Watchdog" in {alert["labels"]["alertname"] for alert in webhook.alerts()}

    await eventually(is_received, within=20, every=0.1)


async def _canary_alert(webhook: Webhook, seconds: float) -> float:
    """Return the time of the first webhook for the canary."""
    async with asyncio.timeout(seconds):
        while True:
            for received_at, _, payload in webhook.received:
                if payload["groupLabels"]["alertname"] != "Watchdog":
                    return received_at
            webhook.arrived.clear()
            await webhook.arrived.wait()


def _run(*argv: str | Path) -> str:
    done = subprocess.run(list(map(str, argv)), capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


def test_promtool_accepts_the_original_and_the_shortened_rules(
    alerting_binaries: AlertingBinaries, tmp_path: Path
) -> None:
    _run(alerting_binaries.promtool, "check", "rules", *RULES)
    _run(alerting_binaries.promtool, "check", "rules", *write_rules(RULES, tmp_path, 1.0))


def test_promtool_accepts_the_unit_tests_of_the_rules(alerting_binaries: AlertingBinaries) -> None:
    cases = CHECKOUT / "tests" / "data" / "prometheus" / "rules_test.yaml"
    assert "SUCCESS" in _run(alerting_binaries.promtool, "test", "rules", cases)


def test_amtool_accepts_the_alertmanager_configuration(alerting_binaries: AlertingBinaries) -> None:
    assert "SUCCESS" in _run(alerting_binaries.amtool, "check-config", ALERTMANAGER_CONFIG)


@pytest.mark.parametrize(
    ("labels", "receiver"),
    [
        (["alertname=CanaryHighErrorRate", "severity=critical"], "pullback,nobody"),
        (["alertname=CanaryLatencyDegradation", "severity=warning"], "pullback,nobody"),
        (["alertname=Watchdog", "severity=none"], "pullback-watchdog,nobody"),
        (["alertname=PullbackDrill", "severity=critical"], "pullback,pullback-drill"),
        (["alertname=DiskFull", "severity=critical"], "nobody"),
    ],
)
def test_alerts_match_the_expected_routes(
    alerting_binaries: AlertingBinaries, labels: list[str], receiver: str
) -> None:
    config = f"--config.file={ALERTMANAGER_CONFIG}"
    out = _run(alerting_binaries.amtool, "config", "routes", "test", config, *labels)
    assert out.split()[0] == receiver  # amtool prints warnings after this line


@pytest.mark.parametrize(
    ("labels", "receivers"),
    [
        (["alertname=CanaryHighErrorRate", "severity=critical"], "pullback,people"),
        (["alertname=Watchdog", "severity=none"], "pullback-watchdog,outside"),
        (["alertname=PullbackAbsent", "severity=page"], "people"),
    ],
)
def test_the_following_routes_also_receive_the_alerts(
    alerting_binaries: AlertingBinaries, tmp_path: Path, labels: list[str], receivers: str
) -> None:
    config = yaml.safe_load(ALERTMANAGER_CONFIG.read_text("utf-8"))
    config["route"]["routes"][-1:-1] = [
        {"receiver": "outside", "matchers": ['alertname="Watchdog"']},
        {"receiver": "people", "matchers": ['severity=~"critical|page"']},
    ]
    config["receivers"] += [{"name": "outside"}, {"name": "people"}]
    merged = tmp_path / "alertmanager.yaml"
    merged.write_text(yaml.safe_dump(config, sort_keys=False), "utf-8")
    _run(alerting_binaries.amtool, "check-config", merged)
    out = _run(alerting_binaries.amtool, "config", "routes", "test", f"--config.file={merged}", *labels)
    assert out.split()[0] == receivers


def test_the_route_to_pullback_neither_delays_nor_truncates_alerts() -> None:
    config = yaml.safe_load(ALERTMANAGER_CONFIG.read_text("utf-8"))
    webhooks = {one["name"]: one["webhook_configs"] for one in config["receivers"] if "webhook_configs" in one}
    for route in config["route"]["routes"][:-1]:
        if route["receiver"] == "pullback-drill":
            assert (route["matchers"], route.get("continue")) == (['alertname="PullbackDrill"'], None)
            continue
        assert route["group_wait"] == "0s"
        assert route["group_interval"] in {"5s", "15s"}
        assert route["repeat_interval"] == "1m"
        assert route["continue"] is True
        for webhook in webhooks[route["receiver"]]:
            assert webhook["max_alerts"] == 0
            assert webhook["url"].endswith("/webhooks/alertmanager")
            assert webhook["http_config"]["authorization"].keys() == {"type", "credentials_file"}
    # An alert that joins an existing group waits for the next group_interval.
    assert config["route"]["routes"][0]["group_by"] == ["..."]
