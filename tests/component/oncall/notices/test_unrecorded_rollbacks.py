"""People hear of a rollback although the API server stores no record, in virtual time."""

import asyncio
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from daemon.model.canary import CanaryRef
from daemon.model.notice import Severity
from daemon.model.steps import CreateRollback, StepResult
from daemon.oncall.notices.policy import unrecorded_notices
from daemon.oncall.notices.unrecorded_rollbacks import UnrecordedRollbacks
from daemon.rollback.policy.active_rollback import ActiveRollback, State
from daemon.rollback.reconcile_state import ReconcileStates
from daemon.util import errors
from tests.support.servers import notifier_servers
from tests.support.servers.notice_setup import notice_servers
from tests.support.simulation import network as simulation
from tests.support.simulation import simulated_release

KYVERNO = 'Internal error occurred: failed calling webhook "validate.kyverno.svc-fail": connection refused'
FULL = "etcdserver: mvcc: database space exceeded"


@pytest.fixture
def run(tmp_path, monkeypatch):
    def run_scenario(scenario, **pager):
        async def with_channels(release):
            async with notice_servers(tmp_path) as channels:
                channels.notices["channels"]["pager"] |= pager
                monkeypatch.setitem(simulated_release.TIMES, "notices", channels.notices)
                async with release.daemon():
                    await release.wait_for(lambda: release.weight > 0, within=60)
                    await asyncio.sleep(5)
                    await scenario(release, channels)
                    release.api.faults.clear()

        simulated_release.run_staged(with_channels, tmp_path, seed=0)

    return run_scenario


def refuse_writes(release, message, **where):
    for verb in ("create", "patch", "update"):
        release.api.faults.fail(500, message, verb=verb, user_agent="pullback", times=None, **where)


@pytest.mark.parametrize("message", [KYVERNO, FULL])
def test_a_fault_that_blocks_every_write_is_named_to_a_person_once(message, run):
    async def scenario(release, channels):
        refuse_writes(release, message)
        started_at = release.loop.now()
        assert await release.alert(started_at) == 503
        await release.wait_for(lambda: channels.pager.events and channels.slack.cards, within=10)
        for _ in range(30):  # the replica also loses the lease
            await asyncio.sleep(10)
            assert await release.alert(started_at) == 503

        (event,), (request,) = channels.pager.events, channels.webhook.requests
        assert len(channels.slack.messages) == 1
        assert "can still get traffic" in event["payload"]["summary"]
        assert message in request.json["summary"]
        assert request.json["commands"][0].startswith("kubectl patch virtualservice")
        release.api.faults.clear()
        await release.wait_for(lambda: release.rollbacks == ["Proved"], within=60)

    run(scenario)


def test_a_fault_without_any_answer_is_reported_too(run):
    async def scenario(release, channels):
        for verb in ("create", "patch"):
            release.api.faults.hang(verb=verb, user_agent="pullback", times=None)
        sending = asyncio.create_task(release.alert(release.loop.now()))
        await release.wait_for(lambda: channels.pager.events, within=10)
        assert await sending == 503

    run(scenario)


def test_a_rollback_that_works_is_reported_without_its_record(run):
    async def scenario(release, channels):
        refuse_writes(release, KYVERNO, resource="rollbacks")
        channels.pager.fail(notifier_servers.status(500))
        assert await release.alert(release.loop.now()) == 503
        await asyncio.sleep(120)

        (event,), (request,) = channels.pager.events, channels.webhook.requests
        assert "has its routes at 0%" in event["payload"]["summary"]
        assert (release.weight, request.json["commands"]) == (0, [])

    run(scenario)


def test_a_short_fault_causes_no_second_incident(run):
    async def scenario(release, channels):
        refuse_writes(release, KYVERNO, resource="rollbacks")
        assert await release.alert(release.loop.now()) == 503
        await asyncio.sleep(10)
        release.api.faults.clear()
        await asyncio.sleep(120)

        (event,) = channels.pager.events
        assert "unrecorded" not in event["dedup_key"]

    run(scenario)


@pytest.mark.parametrize("resources", [["rollbacks"], ["rollbacks", "virtualservices"]], ids=["record", "all"])
def test_the_notice_ends_when_those_of_the_record_take_over(run, resources):
    async def scenario(release, channels):
        for resource in resources:
            refuse_writes(release, KYVERNO, resource=resource)
        started_at = release.loop.now()
        assert await release.alert(started_at) == 503
        await release.wait_for(lambda: channels.pager.incidents and channels.slack.cards, within=30)
        await asyncio.sleep(60)
        assert ["unrecorded" in key for key in channels.pager.incidents] == [True]

        channels.pager.fail(*[notifier_servers.status(500)] * 3)
        release.api.faults.clear()
        await release.alert(started_at)
        await release.wait_for(lambda: channels.pager.resolved, within=120)
        assert ["unrecorded" in key for key in channels.pager.incidents] == [False]
        assert [card["text"] for card in channels.slack.cards if "cannot be recorded" in card["text"]] == []

    run(scenario, resolve=True)


def test_a_channel_that_is_down_for_a_long_time_still_gets_the_notice(run):
    async def scenario(release, channels):
        refuse_writes(release, KYVERNO)
        channels.pager.fail(*[notifier_servers.status(500)] * 12)
        assert await release.alert(release.loop.now()) == 503
        await release.wait_for(lambda: channels.pager.events, within=600, every=1)

    run(scenario)


def test_an_alert_after_a_promotion_offers_a_revert(tmp_path, monkeypatch):
    async def scenario(release):
        async with notice_servers(tmp_path) as channels:
            monkeypatch.setitem(simulated_release.TIMES, "notices", channels.notices)
            async with release.daemon():
                release.deploy("2")
                await release.wait_for(lambda: release.phase == "Succeeded", within=1_200, every=1)
                await asyncio.sleep(5)
                refuse_writes(release, KYVERNO, resource="rollbacks")
                assert await release.alert(release.loop.now()) == 503
                await asyncio.sleep(10)
            return channels.webhook.requests[-1].json

    notice = simulated_release.run(scenario, tmp_path, seed=0)

    assert "cannot be rolled back" in notice["title"]
    assert [one.split()[:2] for one in notice["commands"]] == [["pullback", "revert"]]


@simulation.in_virtual_time
async def test_many_notices_of_one_namespace_do_not_delay_another_one(monkeypatch):
    delivered, states, loop = [], ReconcileStates(), asyncio.get_running_loop()

    async def deliver(notice, *_, **__):
        await asyncio.sleep(1)
        delivered.append(notice.namespace)

    monkeypatch.setattr(
        unrecorded_notices, "build_notice", lambda ref, key, **_: Mock(namespace=ref.namespace, key=key)
    )
    unrecorded = UnrecordedRollbacks(
        store=Mock(record=lambda *_: None),
        states=states,
        snapshots=Mock(build=lambda ref, _: ref),
        channels={"pager": Mock(deliver=deliver)},
        observer=Mock(),
        random_source=loop,
        clock=loop,
        severity=Severity.P1,
        selectors={},
        rules=(),
    )
    for ref in [*(CanaryRef("noisy", str(number)) for number in range(100)), CanaryRef("shop", "cart")]:
        request = Mock(dry_run=False, is_drill=False)
        states.get_or_create(ref).begin(ActiveRollback(request, State.ZEROING))
        record = SimpleNamespace(name=request.record_name)
        unrecorded.step_done(ref, StepResult(CreateRollback(record), loop.now(), errors.Rejected("exceeded quota")))
    running = asyncio.create_task(unrecorded.run())
    await asyncio.sleep(20)
    running.cancel()

    assert "shop" in delivered[:2]


def test_the_pager_of_another_team_stays_silent(run):
    async def scenario(release, channels):
        refuse_writes(release, FULL)
        await release.alert(release.loop.now())
        await release.wait_for(lambda: channels.slack.cards, within=10)
        await asyncio.sleep(10)
        assert channels.pager.requests == []

    run(scenario, namespaces=["blue"])
