"""Holds and messages, while Pullback polls as after ``pullback protect``."""

import dataclasses
import datetime
import json

import pytest

from daemon.model import annotations
from daemon.model.canary import ANY_REVISION, NO_REVISION
from daemon.rollback import pending_alerts
from daemon.rollback.alerts import missed_alert_ends, poller
from tests.support.builders import objects
from tests.support.cluster.canary_setup import CANARIES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.servers.alert_list import listed, serving
from tests.support.servers.notice_setup import notice_servers

SILENCED = {"status": {"silencedBy": ["incident"]}}
INHIBITED = {"status": {"inhibitedBy": ["the critical alert of a neighbor"]}}
SETTINGS = {
    "alert_polling": {"match": ['alertname=~"Canary.+"', 'env="production"']},
    "correlation": {"external_labels": {"env": "production"}},
}


@dataclasses.dataclass
class Release:
    setup: object
    alertmanager: object
    channels: object
    daemon: object

    def build_alert(self, name="CanaryOrders", **labels):
        alert = listed(objects.alert(self.setup.namespace, **{"alertname": name, "env": "production"} | labels))
        return alert | {"receivers": [{"name": "team"}], "annotations": {"summary": "4 of 10 fail, password=hunter2"}}

    async def fire(self, *alerts):
        """Returns when Pullback has processed the list several times."""
        self.alertmanager.firing, earlier = list(alerts), len(self.alertmanager.queries)

        async def has_polled():
            return len(self.alertmanager.queries) > earlier + 3

        await eventually(has_polled)

    async def read_pauses(self):
        metadata = (await self.setup.get(CANARIES, "podinfo"))["metadata"]
        return annotations.read(metadata.get("annotations", {}))["alert_pauses"]

    async def read_chat(self):
        return [card["text"] for card in self.channels.slack.cards]

    async def read_health(self):
        return json.loads((await self.daemon.get(f"/api/v1/canaries/{self.setup.namespace}/podinfo"))[1])["health"]

    async def until_status(self, words, *, is_shown=True):
        async def is_as_expected():
            return (words in (await self.read_health())["why"]) is is_shown

        await eventually(is_as_expected)


@pytest.fixture
async def release(cluster, setup, tmp_path, monkeypatch):
    monkeypatch.setattr(poller, "_STALE_AFTER_SECONDS", 0.0)
    monkeypatch.setattr(poller.AlertPoller, "_jittered_interval", lambda _: 0.1)
    monkeypatch.setattr(missed_alert_ends, "_ENDED_AFTER", datetime.timedelta(0))
    await setup.add_canary(weight=25)
    await setup.protect()
    async with serving() as alertmanager, notice_servers(tmp_path) as channels:
        settings = SETTINGS | {"alert_polling": SETTINGS["alert_polling"] | {"alertmanager_urls": [alertmanager.url]}}
        async with running(cluster, tmp_path, notices=channels.notices, **settings) as daemon:
            yield Release(setup, alertmanager, channels, daemon)
    assert await setup.weights() == [75, 25]


async def test_an_older_alert_holds_the_fix_only_while_it_is_not_silenced(release):
    older = release.build_alert() | {"startsAt": "2020-01-01T00:00:00Z", "generatorURL": ""}
    for alert, revision in ((older, ANY_REVISION), (older | SILENCED, NO_REVISION), (older, ANY_REVISION)):
        await release.fire(alert)
        assert [pause.revision for pause in await release.read_pauses()] == [revision]


async def test_an_inhibited_warning_keeps_its_hold_and_a_silenced_one_does_not(release):
    warning = release.build_alert(severity="warning")
    await release.fire(warning)
    pauses, (message,) = await release.read_pauses(), await eventually(release.read_chat)
    assert ("4 of 10 fail" in message, "hunter2" in message) == (True, False)

    await release.fire(warning | INHIBITED)
    assert await release.read_pauses() == pauses

    await release.fire(warning | {"status": INHIBITED["status"] | SILENCED["status"]})
    assert await release.read_pauses() == ()


async def test_the_limit_of_pauses_holds_for_one_large_group_and_lets_the_first_hold_in(release, monkeypatch):
    monkeypatch.setattr(pending_alerts, "MAX_ALERT_PAUSES", 5)
    warnings = [release.build_alert(severity="warning", fingerprint=f"a{path}", path=f"/{path}") for path in range(12)]
    await release.fire(*warnings)
    assert len(await release.read_pauses()) == 5

    older = {"startsAt": "2020-01-01T00:00:00Z", **SILENCED}
    notes = [release.build_alert(fingerprint=f"b{path}", path=f"/{path}") | older for path in range(12)]
    await release.fire(*notes)
    await release.fire(*notes, *warnings)
    assert [pause.revision == NO_REVISION for pause in await release.read_pauses()] == [False, *[True] * 5]


async def test_only_an_alert_that_can_be_of_this_environment_is_reported_and_only_while_it_fires(release):
    others = [release.build_alert(env=env, fingerprint=f"a{len(env)}") for env in ("staging", "production-2")]
    await release.fire(*others, release.build_alert("CanaryOwn", env="prod", fingerprint="b"))
    await release.until_status("CanaryOwn")
    await eventually(release.read_chat)

    await release.fire(*others)
    await release.until_status("CanaryOwn", is_shown=False)
    assert (await release.read_health())["state"] == "progressing"
    assert ["CanaryOwn" in message for message in await release.read_chat()] == [True]


async def test_a_critical_alert_with_another_name_is_shown_and_changes_nothing(release, pullback, tmp_path):
    own = release.build_alert("OrdersFail", canary="", pod="podinfo-7c9d8f6b5-x2x7q", fingerprint="a")
    await release.fire(
        release.build_alert("OfStable", canary="", deployment="podinfo-primary", fingerprint="b"),
        release.build_alert("OfStaging", env="staging", fingerprint="c"),
        release.build_alert("Slow", severity="warning", fingerprint="d"),
        release.build_alert("Known", fingerprint="e") | SILENCED,
        own,
    )
    await release.until_status("OrdersFail")
    await eventually(release.read_chat)
    assert (await release.read_pauses(), release.channels.pager.events) == ((), [])

    config, payload = tmp_path / "polling.json", tmp_path / "alert.json"
    config.write_text(json.dumps(SETTINGS))
    for receiver, decision in (("team", "name-not-polled"), ("pullback", "ROLL_BACK")):
        payload.write_text(json.dumps(objects.webhook(own | {"status": "firing"}) | {"receiver": receiver}))
        assert decision in (await pullback("explain", str(payload), "--config", str(config)))[1]

    await release.fire()
    await release.until_status("OrdersFail", is_shown=False)
    (message,) = await release.read_chat()
    assert 'begin its name with "Canary"' in message


async def test_an_unmatched_alert_about_a_canary_pages(release):
    async def read_pages():
        return release.channels.pager.events

    await release.fire(release.build_alert(canary="podinfoo"))

    (page,) = await eventually(read_pages)
    assert "CanaryOrders matches no canary" in page["payload"]["summary"]
