"""Polling sees the alerts of all teams. They act only on the releases that a team has given to Pullback."""

import pytest

from daemon.rollback.alerts import poller
from tests.support.builders import objects, tenant_objects
from tests.support.cluster import argo_rollout_setup
from tests.support.cluster.canary_setup import CANARIES, ROUTES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.servers.alert_list import listed, serving

MATCH = ['alertname=~"Canary.+"']


@pytest.fixture
async def alertmanager(monkeypatch):
    monkeypatch.setattr(poller.AlertPoller, "_jittered_interval", lambda _: 0.1)
    async with serving() as server:
        yield server


async def fire(alertmanager, alert, receiver="team-chat"):
    """Returns when Pullback has processed the alert several times."""
    alertmanager.firing, earlier = [listed(alert) | {"receivers": [{"name": receiver}]}], len(alertmanager.queries)

    async def has_polled():
        return len(alertmanager.queries) > earlier + 3

    await eventually(has_polled)


async def release_with_flagger(setup):
    await setup.add_canary()
    return CANARIES, "podinfo"


async def release_with_argo_rollouts(setup):
    await argo_rollout_setup.create_release(setup, argo_rollout_setup.BY_SERVICES)
    return argo_rollout_setup.ROLLOUTS, argo_rollout_setup.NAME


async def release_with_pipeline(setup):
    await tenant_objects.release(setup)
    return ROUTES, tenant_objects.APP


@pytest.mark.parametrize("release", [release_with_flagger, release_with_argo_rollouts, release_with_pipeline])
async def test_an_alert_without_a_route_acts_only_after_protect(cluster, setup, alertmanager, tmp_path, release):
    collection, name = await release(setup)
    before = await setup.get(collection, name), await setup.weights(name)
    async with running(cluster, tmp_path, alert_polling={"alertmanager_urls": [alertmanager.url], "match": MATCH}):
        for severity in ("warning", "critical"):
            await fire(alertmanager, objects.alert(setup.namespace, name, severity=severity))
            assert (await setup.get(collection, name), await setup.weights(name)) == before
        assert await setup.records() == []

        await setup.protect(name, collection)
        await setup.wait_for_zero(name)


@pytest.mark.parametrize(
    ("receiver", "polling", "mode", "acts"),
    [
        ("pullback", {}, "report", True),
        ("rollbacks", {"receiver": "roll.*"}, "report", True),
        ("pullback-of-staging", {}, "report", False),
        ("team-chat", {}, "act", True),
    ],
)
async def test_a_route_or_a_setting_counts_too(cluster, setup, alertmanager, tmp_path, receiver, polling, mode, acts):
    await setup.add_canary()
    polling = {"alertmanager_urls": [alertmanager.url], "match": MATCH, **polling}
    async with running(cluster, tmp_path, alert_polling=polling, detection={"mode": mode}):
        await fire(alertmanager, objects.alert(setup.namespace), receiver)
        assert bool(await setup.records()) is acts


async def test_an_unclear_alert_about_unprotected_canaries_is_not_reported(cluster, setup, alertmanager, tmp_path):
    for name in ("cart", "podinfo"):
        await setup.add_canary(name)
    alert = objects.alert(setup.namespace)
    del alert["labels"]["canary"]
    polling = {"alertmanager_urls": [alertmanager.url], "match": MATCH}
    async with running(cluster, tmp_path, alert_polling=polling) as daemon:
        await fire(alertmanager, alert)
        assert "pullback_missed_alerts_total 0.0" in (await daemon.get("/metrics"))[1]

        await setup.protect("cart")
        await fire(alertmanager, alert)
        assert "pullback_missed_alerts_total 0.0" not in (await daemon.get("/metrics"))[1]
    assert await setup.weights("cart") == [90, 10]
