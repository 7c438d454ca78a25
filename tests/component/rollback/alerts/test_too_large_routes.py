"""An alert about a route object that is too large reaches a person."""

import pytest

from tests.support.builders import objects as builders
from tests.support.cluster import discovered_canary
from tests.support.cluster.canary_setup import DEPLOYMENTS, ROUTES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.discovered_canary import NAME
from tests.support.servers.notice_setup import notice_servers

LIMITS = {2500: "more than 2000 backends", 7000: "more than 50000 values"}
"""By the number of rules."""


async def create_release(setup, weight):
    for track, version in (("stable", "v3"), ("canary", "v4")):
        await setup.create(DEPLOYMENTS, discovered_canary.workload(setup.namespace, track, version))
    await setup.create(discovered_canary.RULES, discovered_canary.destination_rule(setup.namespace))
    route = discovered_canary.routes(setup.namespace, weight)
    del route["spec"]["http"][0]
    await setup.create(ROUTES, route)


async def enlarge(setup, name, rules, last=None):
    """The canary's rule comes after all others."""
    route = await setup.get(ROUTES, name)
    stable = [discovered_canary.to("stable", 100)]
    others = [{"match": [{"uri": {"prefix": f"/{number}"}}], "route": stable} for number in range(rules)]
    route["spec"]["http"] = [*others, last or route["spec"]["http"][-1]]
    async with setup.http.put(f"{ROUTES.format(setup.namespace)}/{name}", json=route) as response:
        assert response.status == 200


async def wait_for_warning(daemon):
    async def has_warning():
        return "1 VirtualService" in (await daemon.get("/readyz"))[1]

    await eventually(has_warning)


async def wait_for_page(channels, text):
    async def find():
        return [one for one in channels.pager.events if text in str(one)]

    return await eventually(find)


@pytest.mark.parametrize("rules", LIMITS)
@pytest.mark.parametrize("was_readable", [False, True])
async def test_an_alert_pages_once_and_names_the_limit(cluster, setup, tmp_path, rules, was_readable):
    await create_release(setup, 0)
    release = discovered_canary.routes(setup.namespace, 5)["spec"]["http"][-1]
    if not was_readable:
        await enlarge(setup, NAME, rules, release)
    async with notice_servers(tmp_path) as channels, running(cluster, tmp_path, notices=channels.notices) as daemon:
        if was_readable:
            await enlarge(setup, NAME, rules, release)
        await wait_for_warning(daemon)
        alert = builders.alert(setup.namespace, NAME)
        later = builders.alert(setup.namespace, NAME, fingerprint="c0ffee0000000002", alertname="CanaryIsSlow")
        later["startsAt"] = "2020-01-01T00:00:00Z"
        assert [await daemon.deliver(one) for one in (alert, alert, later)] == ["ESCALATE route-unreadable"] * 3

        await wait_for_page(channels, "CanaryIsSlow")  # notices keep their order
        first, _ = map(str, channels.pager.events)
    assert LIMITS[rules] in first
    assert f"kubectl edit virtualservice {NAME} -n {setup.namespace}" in first


async def test_a_warning_and_an_alert_of_another_namespace_page_nobody(cluster, setup, tmp_path):
    await create_release(setup, 5)
    await enlarge(setup, NAME, 7000)
    async with notice_servers(tmp_path) as channels, running(cluster, tmp_path, notices=channels.notices) as daemon:
        await wait_for_warning(daemon)
        warning = builders.alert(setup.namespace, NAME, alertname="CanaryIsSlow", severity="warning")
        assert await daemon.deliver(warning) == "IGNORE route-unreadable"
        assert await daemon.deliver(builders.alert("default", NAME, alertname="CanaryElsewhere")) == "IGNORE unmatched"

        await daemon.deliver(builders.alert(setup.namespace, NAME))
        assert await wait_for_page(channels, "CanaryHighErrorRate") == channels.pager.events
        assert len(channels.pager.events) == 1


async def test_the_alert_also_counts_as_missed_by_an_active_canary_beside_the_route(cluster, setup, tmp_path):
    await setup.add_canary()
    await create_release(setup, 5)
    await enlarge(setup, NAME, 7000)
    async with running(cluster, tmp_path) as daemon:
        assert await daemon.deliver(builders.alert(setup.namespace, NAME)) == "ESCALATE route-unreadable"
        assert "pullback_missed_alerts_total 1.0" in (await daemon.get("/metrics"))[1]


async def test_an_alert_about_a_canary_with_too_many_services_pages(cluster, setup, tmp_path):
    route = discovered_canary.routes(setup.namespace, 5)
    route["spec"]["http"] = [
        {
            "match": [{"uri": {"prefix": f"/{number}"}}],
            "route": [
                {"destination": {"host": f"app{number}-{track}"}, "weight": 50} for track in ("stable", "canary")
            ],
        }
        for number in range(51)
    ]
    await setup.create(ROUTES, route)
    async with notice_servers(tmp_path) as channels, running(cluster, tmp_path, notices=channels.notices) as daemon:
        assert await daemon.deliver(builders.alert(setup.namespace, NAME)) == "ESCALATE route-unreadable"
        await wait_for_page(channels, "more than 100 different Services")


async def test_a_canary_of_flagger_in_the_unread_part_is_not_called_rolled_back(cluster, setup, tmp_path):
    await setup.add_canary()
    await enlarge(setup, "podinfo", 2500)
    async with (
        notice_servers(tmp_path) as channels,
        running(cluster, tmp_path, notices=channels.notices, rollback={"deadline": "2s"}) as daemon,
    ):
        assert await daemon.deliver(builders.alert(setup.namespace)) == "ROLL_BACK alert-fires"
        await wait_for_page(channels, "cannot be rolled back")
        assert "routes are at 0%" not in str(channels.pager.events)
