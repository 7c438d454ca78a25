"""An alert that names no canary stops the only active one. In doubt, it holds that canary and pages."""

import asyncio
import contextlib
import datetime
import urllib.parse

import pytest

from daemon.oncall.notices.policy import incidents, release_warnings
from daemon.rollback.alerts import missed_alert_ends, poller
from daemon.rollback.policy import own_pods
from tests.support.builders import objects
from tests.support.cluster.canary_setup import DEPLOYMENTS
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.releases import ArgoReleases, FlaggerReleases
from tests.support.servers.alert_list import listed, serving
from tests.support.servers.notice_setup import notice_servers

ROLLS_BACK, HOLDS = "ROLL_BACK alert-fires", "PAUSE ambiguous"
AMBIGUOUS, UNMATCHED = "IGNORE ambiguous", "IGNORE unmatched"
ERRORS = 'sum(rate(http_requests_total{{{}status=~"5.."}}[5m])) > 1'
OF_ALL, OF_CANARIES = ERRORS.format(""), ERRORS.format('job=~".*-canary",')
OF_NAMESPACE = ERRORS.format('namespace="NAMESPACE",')
SHORT = {"annotations": {"pullback_window": "1s"}}
CALM_SECONDS = 0.5


class Shop:
    def __init__(self, releases, pager):
        self.releases, self.pager = releases, pager
        self.setup, self.daemon = releases.setup, releases.daemon

    def build(self, expression=OF_CANARIES, *, begins_in=0, **labels):
        query = urllib.parse.urlencode({"g0.expr": expression.replace("NAMESPACE", self.setup.namespace)})
        return objects.alert("", starts_at=objects.ago(seconds=-begins_in)) | {
            "labels": {"alertname": "CanaryErrors", "severity": "critical", **labels},
            "generatorURL": f"http://prometheus.example/graph?{query}",
        }

    async def list_pages(self):
        return [key for key in self.pager.incidents if "missed-alert" in key]

    async def wait_for_end_of_page(self):
        async def has_ended():
            return not await self.list_pages()

        await eventually(has_ended)


@pytest.fixture(params=[FlaggerReleases, ArgoReleases], ids=["flagger", "argo"])
def open_shop(request, cluster, setup, tmp_path, monkeypatch):
    sooner = incidents.manage("missed-alert-", release_warnings._find_missed_alerts, "ended", calm_seconds=CALM_SECONDS)
    monkeypatch.setitem(release_warnings._PAGES, "missed-alerts", sooner)

    @contextlib.asynccontextmanager
    async def opened(**groups):
        groups["kubernetes"] = {"namespaces": [setup.namespace]}
        async with (
            notice_servers(tmp_path, resolve=True) as servers,
            running(cluster, tmp_path, notices=servers.notices, **groups) as daemon,
        ):
            yield Shop(request.param(setup, daemon), servers.pager)

    return opened


@pytest.fixture
async def shop(open_shop):
    async with open_shop() as opened:
        yield opened


@pytest.mark.parametrize(
    ("pods", "labels", "expression"),
    [
        ({}, {}, OF_NAMESPACE),
        ({}, {"component": "canary"}, OF_NAMESPACE),
        ({"env": "production", "tier": "backend"}, {"env": "prod", "tier": "1"}, OF_CANARIES),
        ({"job": "web", "severity": "low"}, {"job": "kubernetes-pods"}, OF_ALL),
        ({"team": "storefront"}, {"team": "sre"}, OF_NAMESPACE),
    ],
    ids=["no label", "role", "external labels", "scrape job", "paged team"],
)
async def test_the_only_active_canary_is_rolled_back_at_once(shop, pods, labels, expression):
    await shop.releases.start("cart", **pods)
    assert await shop.daemon.deliver(shop.build(expression, **labels)) == ROLLS_BACK
    await shop.setup.wait_for_zero("cart")


async def test_no_read_precedes_the_route_write(cluster, shop):
    if cluster.emulator is None:
        pytest.skip("only the embedded API lists its requests")
    await shop.releases.start("cart")
    await shop.releases.roll_back("cart")
    await shop.releases.start("search")
    cluster.emulator.requests.clear()
    assert await shop.daemon.deliver(shop.build(ERRORS.format('job=~"search-.*",'))) == ROLLS_BACK
    await shop.setup.wait_for_zero("search")
    sent = [one for one in cluster.emulator.requests if "search" in one.name and "pullback" in one.user_agent]
    first_write = next(number for number, one in enumerate(sent) if one.resource == "virtualservices")
    assert "get" not in {one.verb for one in sent[: first_write + 1]}


async def test_a_deployment_named_canary_is_no_role(shop):
    await shop.setup.create(DEPLOYMENTS, objects.deployment(shop.setup.namespace, "canary"))
    await shop.releases.start("cart")
    alert = shop.build("increase(probe_failures_total[5m]) > 0", app="canary", namespace=shop.setup.namespace)
    assert await shop.daemon.deliver(alert) == UNMATCHED


@pytest.mark.parametrize("has_pods", [False, True], ids=["unknown team", "team with pods"])
async def test_the_label_of_another_team_holds_and_pages(shop, pullback, has_pods):
    if has_pods:
        probe = objects.deployment(shop.setup.namespace, "probe")
        probe["spec"]["template"]["metadata"]["labels"]["team"] = "payments"
        await shop.setup.create(DEPLOYMENTS, probe)
    await shop.releases.start("cart", team="storefront")
    alert = shop.build("increase(payment_failures_total[5m]) > 0", team="payments")
    assert await shop.daemon.deliver(alert) == HOLDS
    await eventually(shop.list_pages)
    assert "can be another team's" in " ".join(
        (await pullback("status", "cart", "-n", shop.setup.namespace))[1].split()
    )

    await shop.releases.start("pay", team="payments")
    assert await shop.daemon.deliver(alert) == HOLDS
    assert (await shop.releases.is_held("cart"), await shop.releases.list_rolled_back()) == (True, [])

    assert await shop.daemon.deliver(alert | {"status": "resolved"}) == "RESUME alert-resolved"
    await shop.wait_for_end_of_page()


@pytest.mark.parametrize("other_pods", ["storefront", "sre"])
async def test_a_paged_team_does_not_choose_the_canary_without_a_team(shop, other_pods):
    tool = objects.deployment(shop.setup.namespace, "tool")
    tool["spec"]["template"]["metadata"]["labels"]["team"] = other_pods
    await shop.setup.create(DEPLOYMENTS, tool)
    await shop.releases.start("cart", team="storefront")
    await shop.releases.start("search")
    assert await shop.daemon.deliver(shop.build(OF_ALL, team="sre")) == AMBIGUOUS


@pytest.mark.parametrize(
    ("expression", "begins_in", "expected"),
    [
        (OF_CANARIES, 0, HOLDS),
        (OF_CANARIES.replace("5m", "1m"), 120, HOLDS),
        (ERRORS.format('job=~"search-.*",'), 0, ROLLS_BACK),
        ("", 600, ROLLS_BACK),
    ],
    ids=["late", "clock ahead", "excludes the other", "long after"],
)
async def test_an_alert_after_the_rollback_of_another_service(shop, expression, begins_in, expected):
    await shop.releases.start("cart")
    await shop.releases.roll_back("cart")
    await shop.releases.start("search", 10)
    assert await shop.daemon.deliver(shop.build(expression, begins_in=begins_in)) == expected
    if expected == HOLDS:
        await eventually(shop.list_pages)
        assert (await shop.releases.is_held("search"), await shop.setup.weights("search")) == (True, [90, 10])


async def test_a_late_alert_never_rolls_back_a_canary_without_requests(shop, monkeypatch):
    monkeypatch.setattr(own_pods, "_RESOLVE_SECONDS", -600.0)
    await shop.releases.start("cart")
    await shop.releases.roll_back("cart")
    await shop.releases.start("search", 0)
    assert await shop.daemon.deliver(shop.build()) == HOLDS


@pytest.mark.parametrize(("weight", "expected"), [(0, "PAUSE alert-older-than-revision"), (10, ROLLS_BACK)])
async def test_the_rollback_of_the_same_service_holds_only_a_fix_without_requests(shop, weight, expected):
    await shop.releases.start("cart")
    await shop.releases.roll_back("cart")
    await shop.releases.deploy_fix("cart", weight)
    assert await shop.daemon.deliver(shop.build(begins_in=1)) == expected


async def test_a_held_canary_is_not_blamed_while_the_fix_of_the_other_service_runs(shop, monkeypatch):
    await shop.releases.start("cart")
    await shop.releases.roll_back("cart")
    await shop.releases.start("search")
    alert = shop.build()
    assert await shop.daemon.deliver(alert) == HOLDS
    await shop.releases.deploy_fix("cart", 10)
    monkeypatch.setattr(own_pods, "_RESOLVE_SECONDS", -600.0)
    assert (await shop.daemon.deliver(alert), await shop.releases.is_held("search")) == (AMBIGUOUS, True)


async def test_a_healthy_promotion_of_another_service_causes_no_doubt(shop):
    await shop.releases.start("cart")
    await shop.releases.promote("cart")
    await shop.releases.start("search")
    assert await shop.daemon.deliver(shop.build()) == ROLLS_BACK


async def test_an_ambiguous_alert_rolls_the_last_candidate_back_after_its_window(shop, monkeypatch):
    for name in ("cart", "search"):
        await shop.releases.start(name)
    alert = shop.build() | SHORT
    assert await shop.daemon.deliver(alert) == AMBIGUOUS
    await eventually(shop.list_pages)
    await shop.releases.roll_back("cart")
    assert await shop.daemon.deliver(alert) == HOLDS
    await asyncio.sleep(4 * CALM_SECONDS)
    assert await shop.list_pages(), "the rollback of one candidate does not end the page"

    monkeypatch.setattr(own_pods, "_RESOLVE_SECONDS", 0.0)
    assert await shop.daemon.deliver(alert) == ROLLS_BACK
    assert await shop.releases.list_rolled_back() == ["cart", "search"]


async def test_a_promoted_candidate_keeps_an_alert_ambiguous(shop, monkeypatch):
    monkeypatch.setattr(own_pods, "_RESOLVE_SECONDS", -600.0)
    for name in ("cart", "search"):
        await shop.releases.start(name)
    alert = shop.build(OF_ALL) | SHORT
    assert await shop.daemon.deliver(alert) == AMBIGUOUS
    await eventually(shop.list_pages)
    await shop.releases.promote("cart")
    assert await shop.daemon.deliver(alert) == AMBIGUOUS


@pytest.mark.parametrize("is_polled", [False, True], ids=["webhook", "polling"])
async def test_the_incident_outlasts_the_promotion_and_ends_with_its_alert(open_shop, pullback, monkeypatch, is_polled):
    monkeypatch.setattr(poller.AlertPoller, "_jittered_interval", lambda _: 0.1)
    monkeypatch.setattr(missed_alert_ends, "_ENDED_AFTER", datetime.timedelta(0))

    async def is_named():
        return "CanaryErrors" in (await pullback("status", "cart", "-n", shop.setup.namespace))[1]

    async with (
        serving() as alertmanager,
        open_shop(alert_polling={"alertmanager_urls": [alertmanager.url] * is_polled}) as shop,
    ):
        await shop.releases.start("cart", 50)
        alert = shop.build(component="backend", namespace=shop.setup.namespace)
        alertmanager.firing = [listed(alert)]
        assert await shop.daemon.deliver(alert) == UNMATCHED
        await eventually(shop.list_pages)
        await shop.releases.promote("cart")
        await asyncio.sleep(4 * CALM_SECONDS)
        assert (bool(await shop.list_pages()), await is_named()) == (True, True)

        alertmanager.firing = []
        if not is_polled:
            await shop.daemon.deliver(alert | {"status": "resolved"})
        await shop.wait_for_end_of_page()
        assert not await is_named()


async def test_a_silenced_alert_in_doubt_holds_and_pages_nobody(open_shop):
    async with (
        serving() as alertmanager,
        open_shop(alert_polling={"alertmanager_urls": [alertmanager.url], "interval": 1}) as shop,
    ):
        await shop.releases.start("cart", team="storefront")
        alertmanager.firing = [listed(shop.build(OF_ALL, team="sre")) | {"status": {"silencedBy": ["known"]}}]
        await eventually(lambda: shop.releases.is_held("cart"))
        assert await shop.list_pages() == []
