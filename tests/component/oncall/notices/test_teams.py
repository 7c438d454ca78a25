"""Each channel gets only the notifications that its selector asks for."""

import contextlib

import pytest

from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import CANARIES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.rollback_steps import SHORT_INTERVALS, accept_failure, roll_back
from tests.support.servers import notifier_servers, notifier_setup


@pytest.fixture
async def start_channel(tmp_path):
    async with contextlib.AsyncExitStack() as stack:

        async def start(kind, **options):
            server = await stack.enter_async_context(notifier_setup.KINDS[kind].server())
            folder = tmp_path / str(id(server))
            folder.mkdir()
            return server, notifier_setup.entry(kind, server.url, folder, timeout=30, **options)

        yield start


async def wait_for_deliveries(setup, **expected):
    async def are_stored():
        states = {one["channel"]: one for one in (await setup.record())["status"].get("notices", ())}
        return all(name in states and holds(states[name]) for name, holds in expected.items()) and states

    return await eventually(are_stored)


def has(key):
    return lambda state: key in state.get("delivered", ())


def actions(pager):
    return [one["event_action"] for one in pager.events]


async def test_a_rollback_reaches_only_its_own_team_also_if_its_labels_change(cluster, setup, tmp_path, start_channel):
    own, red = {"namespaces": [setup.namespace]}, {"labels": {"team": "red"}}
    started = {
        "pager": await start_channel("pagerduty", resolve=True, **own, **red),
        "chat": await start_channel("microsoft-teams", **own, **red),
        "other-namespace": await start_channel("pagerduty", namespaces=["red"], **red),
        "other-label": await start_channel("slack", labels={"team": "blue"}, **own),
        "other-severity": await start_channel("webhook", severities=["P3"]),
    }
    await setup.add_canary()
    await setup.merge(CANARIES, "podinfo", {"metadata": red})
    notices = {"channels": {name: entry for name, (_, entry) in started.items()}}
    async with running(cluster, tmp_path, notices=notices, **SHORT_INTERVALS) as daemon:
        await roll_back(daemon, setup)
        await wait_for_deliveries(setup, pager=has("decided"), chat=has("proved"))
        await setup.merge(CANARIES, "podinfo", {"metadata": {"labels": None}})
        await accept_failure(setup)
        states = await wait_for_deliveries(setup, pager=has("completed"), chat=has("completed"))
    assert set(states) == {name for name, (server, _) in started.items() if server.requests} == {"pager", "chat"}
    assert actions(started["pager"][0]) == ["trigger", "resolve"]
    titles = [card[0] for card in started["chat"][0].shown]
    assert len(titles) == len(set(titles)) <= 3
    assert "was rolled back, and users get" in titles[-1]


async def test_new_selectors_repeat_nothing_and_leave_no_incident_open(cluster, setup, tmp_path, start_channel):
    started = {name: await start_channel("pagerduty", resolve=True) for name in ("own", "other", "down")}
    started["down"][0].fail(*[notifier_servers.status(503)] * 100)
    channels = {name: entry for name, (_, entry) in started.items()}
    await setup.add_canary()
    async with running(cluster, tmp_path, notices={"channels": channels}, **SHORT_INTERVALS) as daemon:
        await roll_back(daemon, setup)
        await wait_for_deliveries(setup, own=has("decided"), other=has("decided"), down=lambda one: one.get("error"))
    started["down"][0].faults.clear()
    for name, entry in channels.items():
        entry["namespaces"] = [setup.namespace if name == "own" else "blue"]
    async with running(cluster, tmp_path, notices={"channels": channels}, **SHORT_INTERVALS):
        await wait_for_deliveries(setup, down=lambda one: not one.get("pending"))
        await accept_failure(setup)
        await wait_for_deliveries(setup, own=has("completed"), other=has("completed"))
    assert actions(started["own"][0]) == actions(started["other"][0]) == ["trigger", "resolve"]
    assert "trigger" not in actions(started["down"][0])


async def test_each_team_hears_of_an_ambiguous_alert_about_its_own_canary(cluster, setup, tmp_path, start_channel):
    started = {
        name: await start_channel("webhook", namespaces=[setup.namespace], labels={"app": name})
        for name in ("absent", "cart", "podinfo")
    }
    for name in ("cart", "podinfo"):
        await setup.add_canary(name)
    labels = {"alertname": "CanaryErrors", "severity": "critical", "namespace": setup.namespace}
    alert = builders.alert(setup.namespace) | {"labels": labels, "startsAt": "2126-01-01T00:00:00Z"}

    async def are_told():
        return [[one["canary"] for one in server.shown] for server, _ in started.values()] == [
            [],
            ["cart"],
            ["podinfo"],
        ]

    notices = {"channels": {name: entry for name, (_, entry) in started.items()}}
    async with running(cluster, tmp_path, notices=notices) as daemon:
        await daemon.alert(builders.webhook(alert))
        await eventually(are_told, within=20)
