"""Alerts that name no canary while the active canaries change, and senders other than the shipped ones."""

import json

import pytest

from tests.support.builders import objects as builders
from tests.support.cluster.canary_setup import CANARIES
from tests.support.cluster.daemon_runner import eventually, running, webhook_credentials
from tests.support.servers.notice_setup import notice_servers


def unlabelled(namespace, severity="Critical", **fields):
    labels = {"alertname": "CanaryErrors", "severity": severity, "namespace": namespace}
    return {**builders.alert(namespace), "labels": labels, "startsAt": "2126-01-01T00:00:00.123456789Z", **fields}


async def send(daemon, alert):
    status, answer = await daemon.alert(builders.webhook(alert))
    assert status == 200, answer
    return answer["alerts"][0]["reason"], (answer["alerts"][0]["canary"] or "").partition("/")[2]


async def wait_for_text(daemon, path, text, count=1):
    async def has_text():
        return (await daemon.get(path))[1].count(text) == count

    await eventually(has_text)


async def set_phase(daemon, setup, name, phase):
    await setup.merge(CANARIES, f"{name}/status", {"status": {"phase": phase}})
    await wait_for_text(daemon, "/metrics", f'canary="{name}",namespace="{setup.namespace}",phase="{phase}"')


async def test_an_ambiguous_alert_is_reported_once_and_stays_ambiguous(cluster, setup, pullback, tmp_path):
    alert, overview = unlabelled(setup.namespace), "/api/v1/overview"
    for name in ("cart", "podinfo"):
        await setup.add_canary(name, weight=10)
    async with notice_servers(tmp_path) as servers, running(cluster, tmp_path, notices=servers.notices) as daemon:
        assert [await send(daemon, alert) for _ in range(2)] == [("ambiguous", "")] * 2
        await wait_for_text(daemon, overview, '"missed-alert"', 2)
        await wait_for_text(daemon, "/metrics", "pullback_missed_alerts_total 2.0")
        assert "CanaryErrors does not say" in (await pullback("status", "-n", setup.namespace))[1]

        async def read_cards():
            return [json.dumps(card) for card in servers.slack.cards if "no canary was rolled back" in card["text"]]

        (card,) = await eventually(read_cards)
        assert all(f"pullback rollback {name} -n {setup.namespace}" in card for name in ("cart", "podinfo"))

        await set_phase(daemon, setup, "cart", "Succeeded")
        assert await send(daemon, alert) == ("ambiguous", "")
        await send(daemon, {**alert, "status": "resolved"})
        await wait_for_text(daemon, overview, '"missed-alert"', 0)
        assert await read_cards() == [card]
    assert await setup.weights() == [90, 10]


async def test_a_repeated_alert_does_not_roll_back_the_next_canary(cluster, setup, tmp_path):
    alert = unlabelled(setup.namespace, annotations={"description": "x" * 17_000, "summary": None})
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path) as daemon:
        assert await send(daemon, alert) == ("alert-fires", "podinfo")
        record = await setup.record("Proved")
        assert record["spec"]["alert"]["matchedBy"] == f"the only active canary in namespace {setup.namespace}"
        await set_phase(daemon, setup, "podinfo", "Failed")
    await setup.add_canary("cart", weight=10)
    async with running(cluster, tmp_path) as daemon:
        assert (await send(daemon, alert))[1] == "podinfo"
    assert await setup.weights("cart") == [90, 10]


async def test_a_pause_ends_although_a_second_canary_has_started(cluster, setup, tmp_path):
    alert = unlabelled(setup.namespace, "WARNING")
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path) as daemon:
        assert await send(daemon, alert) == ("alert-pauses", "podinfo")
        await setup.add_canary("cart", weight=10)
        await set_phase(daemon, setup, "cart", "Progressing")
        assert await send(daemon, alert) == ("alert-pauses", "podinfo")
        assert await send(daemon, {**alert, "status": "resolved"}) == ("alert-resolved", "podinfo")


@pytest.mark.parametrize("name", ["DatasourceError", "DatasourceNoData"])
async def test_a_failed_query_of_grafana_causes_no_rollback(cluster, setup, tmp_path, name):
    await setup.add_canary(weight=10)
    async with running(cluster, tmp_path) as daemon:
        assert await send(daemon, builders.alert(setup.namespace, alertname=name)) == ("policy-ignores", "podinfo")


async def test_the_short_paths_are_webhooks_of_flagger(cluster, setup, tmp_path):
    await setup.add_canary(weight=10)
    body, headers = builders.hook(setup.namespace), {"Authorization": webhook_credentials(setup.namespace)}
    async with running(cluster, tmp_path) as daemon:
        for path, hook in (("/rollback", "rollback"), ("/validate", "pre-rollout"), ("/run", "rollout")):
            async with daemon.http.post(path, json=body) as response:
                assert response.status == 401
            async with daemon.http.post(path, json=body, headers=headers) as response:
                counter = f'pullback_gate_answers_total{{answer="{response.status}",hook="{hook}"}} 1.0'
            assert counter in (await daemon.get("/metrics"))[1]
