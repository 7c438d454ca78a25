"""Pullback's routes, and its own reading of a routing tree, compared with real amtool and Alertmanager."""

import datetime
import json
import random

import pytest
import yaml

from daemon.monitoring.alertmanager.alert_delivery import choose_drill_labels
from daemon.monitoring.alertmanager.alert_routing import find_routes
from daemon.sandbox.programs.alertmanager import start_alertmanager
from daemon.setup.doctor import embedded_config
from daemon.setup.doctor.documents import Document
from tests.chart.rendering import EVERYTHING, render, the
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.seeds import nightly
from tests.support.servers.external_services import ALERTMANAGER_CONFIG
from tests.support.servers.promtool import run

pytestmark = pytest.mark.e2e

SHIPPED = yaml.safe_load(ALERTMANAGER_CONFIG.read_text())
*FIRST_ROUTES, LAST_ROUTE = SHIPPED["route"]["routes"]
VALUES = {
    "alertname": ["CanaryErrors", "Watchdog", "DatabaseDown"], "severity": ["critical", "warning"],
    "team": ["a", "b", ""],
}  # fmt: skip
TEAM = ["default", "pager", "chat", "mail"]
DRILL = {"alertname": "PullbackDrill", "severity": "critical", "team": "a"}
SEEDS = [*range(2), *nightly(*range(2, 22))]


def draw_matchers(rng):
    (name, value), (second, other) = ((one, rng.choice(VALUES[one])) for one in rng.sample(sorted(VALUES), 2))
    texts = [f'{name}="{value}"', f"{name} != {value}", f'{name}=~"{value[:1]}.*|x,y"', f'{name}!~"{value[:2]}"',
             f"{name}='{value}'", f"{name}={value},{second}!={other}",
             f'{{{name}!="{value}", {second}=~".+",}}']  # fmt: skip
    old_forms = [{"match": {name: value}}, {"match_re": {name: f"{value}|b"}}]
    return rng.choice([{}, *old_forms, *({"matchers": [text]} for text in texts)])


def draw_routes(rng, depth=2):
    return [
        {**draw_matchers(rng), **rng.choice([{}, *({"receiver": name} for name in TEAM)]),
         "continue": rng.random() < 0.4, "routes": draw_routes(rng, depth - 1)}
        for _ in range(rng.randint(0, 3) if depth else 0)
    ]  # fmt: skip


def build_config(routes):
    team = [{"name": name, "webhook_configs": [{"url": "http://127.0.0.1:1/"}]} for name in TEAM]
    return {"route": {"receiver": "default", "routes": routes}, "receivers": [*team, *SHIPPED["receivers"]]}


@pytest.fixture(scope="module")
def operator_route():
    """The chart's AlertmanagerConfig, as the operator merges it with the matcher strategy None."""
    (merged,) = embedded_config.unwrap([Document("chart", the(render(EVERYTHING), "AlertmanagerConfig"))])
    return merged.data["route"]["routes"][0]


@pytest.fixture
def route(alerting_binaries, tmp_path):
    """Returns the receivers that amtool finds, after it has compared them with those that Pullback finds."""

    def find_receivers(routes, labels):
        config, path = build_config(routes), tmp_path / "alertmanager.yaml"
        path.write_text(json.dumps(config))
        words = [f"{name}={value}" for name, value in labels.items() if value]
        out = run(alerting_binaries.amtool, "config", "routes", "test", f"--config.file={path}", *words)
        receivers = out.split()[0].split(",")
        assert [one.receiver for one in find_routes(config, labels)] == receivers, (routes, labels)
        return set(receivers)

    return find_receivers


@pytest.mark.parametrize("seed", SEEDS)
def test_every_alert_still_reaches_its_receivers(seed, route, operator_route):
    rng = random.Random(seed)
    for own in (draw_routes(rng) for _ in range(3)):
        assert route([*FIRST_ROUTES, *own, LAST_ROUTE], DRILL) == {"pullback", "pullback-drill"}
        for name in VALUES["alertname"]:
            labels = {label: rng.choice(values) for label, values in VALUES.items()} | {"alertname": name}
            before = route(own, labels)
            for first in (FIRST_ROUTES, [operator_route]):
                after = route([*first, *own, LAST_ROUTE], labels)
                assert after == before if name == "DatabaseDown" else after > before, (own, labels)
                assert ("pullback" in after) is (name == "CanaryErrors")


def test_the_alertmanager_config_alone_takes_no_other_alerts(route, operator_route):
    assert route([operator_route], {"alertname": "DatabaseDown"}) == {"default"}


def test_the_shipped_watchdog_does_not_reach_the_default_receiver(route):
    rules = yaml.safe_load((ALERTMANAGER_CONFIG.parents[1] / "prometheus/watchdog-rules.yaml").read_text())
    labels = {"alertname": "Watchdog", **rules["groups"][0]["rules"][0]["labels"]}
    assert route([*FIRST_ROUTES, LAST_ROUTE], labels) == {"pullback-watchdog"}


def test_a_drill_avoids_the_pager_behind_the_operator(route, operator_route):
    routes = [operator_route, {"receiver": "pager", "matchers": ["severity=critical"]}, LAST_ROUTE]
    assert "pager" in route(routes, DRILL)
    assert route(routes, choose_drill_labels(build_config(routes), DRILL)) == {"pullback", "pullback-drill"}


async def test_polling_acts_on_the_alerts_that_alertmanager_sends(
    alerting_binaries, children, session, webhook, cluster, setup, tmp_path
):
    now = datetime.datetime.now(datetime.UTC)
    always = {"years": [f"{now.year - 1}:{now.year + 1}"], "days_of_month": ["1:-1"], "weekdays": ["sunday:saturday"],
              "months": ["january:december"], "times": [{"start_time": "00:00", "end_time": "24:00"}]}  # fmt: skip
    own = [
        {"receiver": "nobody", "matchers": ["cluster=other"]},
        {"receiver": "pullback", "matchers": ["team=muted"], "mute_time_intervals": ["always"], "group_wait": "0s"},
    ]
    config = {**SHIPPED, "route": {"receiver": "nobody", "routes": [*own, *FIRST_ROUTES]},
              "time_intervals": [{"name": "always", "time_intervals": [always]}]}  # fmt: skip
    (tmp_path / "routes.yaml").write_text(yaml.safe_dump(config))
    (tmp_path / "token").write_text("t")
    alertmanager = await start_alertmanager(
        children, session, alerting_binaries, folder=tmp_path, shipped_config=tmp_path / "routes.yaml",
        webhook_url=webhook.url, credentials_file=tmp_path / "token",
    )  # fmt: skip
    labels = {"routed": {}, "unrouted": {"alertname": "CertificateExpiresSoon"}, "away": {"cluster": "other"},
              "muted": {"team": "muted"}, "matched": {"alertname": "QueueGrows"}}  # fmt: skip
    for name, more in labels.items():
        await setup.add_canary(name, weight=10)
        given = {"alertname": "CanaryErrors", "severity": "critical", "namespace": setup.namespace, "canary": name}
        async with session.post(f"{alertmanager.url}/api/v2/alerts", json=[{"labels": given | more}]) as response:
            assert response.ok
    await setup.protect("matched")
    await webhook.arrived.wait()
    url = alertmanager.url.replace("://", "://ops:madeUpPw1@")
    polling = {"alertmanager_urls": [url], "match": ["alertname=QueueGrows"], "interval": 1}
    async with running(cluster, tmp_path, alert_polling=polling) as daemon:

        async def has_polled():
            return (
                'polls_total{outcome="answered"}' in (await daemon.get("/metrics"))[1] and (await setup.records())[1:]
            )

        await eventually(has_polled)
    records = await setup.records()
    assert {one["labels"]["canary"] for one in webhook.alerts()} == {"routed"}
    assert {one["spec"]["canaryRef"]["name"] for one in records} == {"routed", "matched"}
    assert {one["spec"]["alert"]["externalURL"] for one in records} == {alertmanager.url}
