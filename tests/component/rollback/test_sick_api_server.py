"""Rollbacks while requests to the API server are slow or fail, in virtual time."""

import asyncio
import functools

import pytest

from daemon.kubernetes.workloads import deployments
from tests.support.builders import objects as builders
from tests.support.cluster import discovered_canary
from tests.support.simulation import simulated_release
from tests.support.simulation.simulated_release import NAMESPACE

ROUTE_WRITES = {"verb": "patch", "resource": "virtualservices", "user_agent": "pullback"}
WEBHOOK_ERROR = 'Internal error occurred: failed calling webhook "validation.istio.io": connection refused'


def run(scenario, folder):
    """Runs a scenario when the canary has traffic and the daemon is idle."""

    async def with_daemon(release):
        async with release.daemon():
            await release.wait_for(lambda: release.weight > 0, within=60)
            await asyncio.sleep(5)
            async with asyncio.TaskGroup() as release_tasks:
                await scenario(release, lambda: release_tasks.create_task(release.send_alert()))
                release.api.faults.clear()

    simulated_release.run_staged(with_daemon, folder, seed=0)


def release_by_hand(release):
    annotations = {"metadata": {"annotations": {"pullback.dev/stage-driver": None}}}
    release.api.patch("virtualservices", release.name, NAMESPACE, annotations)
    release.set_weight(25)


def status(release):
    return next(iter(release.api.list("rollbacks.pullback.dev", NAMESPACE)), {}).get("status", {})


def test_no_route_write_waits_for_a_record_that_hangs(tmp_path):
    async def scenario(release, alert):
        for verb in ("create", "patch"):
            release.api.faults.hang(verb=verb, resource="rollbacks", times=None)
        sending = alert()
        await release.wait_for(lambda: release.weight == 0, within=0.05, every=0.005)
        for _ in range(3):
            await asyncio.sleep(0.7)
            release.set_weight(30)
            await release.wait_for(lambda: release.weight == 0, within=0.35)
        await asyncio.sleep(20)
        assert not sending.done(), "an alert is acknowledged only with its record"

    run(scenario, tmp_path)


def test_a_failed_write_is_repeated_without_any_event(tmp_path):
    async def scenario(release, alert):
        fault = release.api.faults.fail(503, **ROUTE_WRITES, times=None)
        await alert()
        await asyncio.sleep(40)  # the record has its last change long before
        release.api.faults.remove(fault)
        await release.wait_for(lambda: release.weight == 0, within=2.1)

    run(scenario, tmp_path)


def test_routes_that_cannot_be_read_are_not_proved(tmp_path):
    async def scenario(release, alert):
        fault = release.api.faults.fail(503, verb="get", resource="virtualservices", times=None)
        await alert()
        await asyncio.sleep(40)
        assert release.rollbacks == ["Zeroed"]
        release.api.faults.remove(fault)
        await release.wait_for(lambda: release.rollbacks == ["Proved"], within=10)

    run(scenario, tmp_path)


@pytest.mark.parametrize(
    ("add_fault", "within", "cause"),
    [
        (lambda faults: functools.partial(faults.fail, 500, WEBHOOK_ERROR), 1, "validation.istio.io"),
        (lambda faults: faults.hang, 10, "admission webhooks"),
    ],
    ids=["webhook is down", "no answer"],
)
def test_a_write_that_cannot_succeed_is_escalated_with_its_cause(add_fault, within, cause, tmp_path):
    async def scenario(release, alert):
        add_fault(release.api.faults)(**ROUTE_WRITES, times=None)
        alert()
        await release.wait_for(lambda: release.rollbacks == ["Escalated"], within=within)
        assert cause in status(release)["message"]
        release.api.faults.clear()
        await release.wait_for(lambda: release.rollbacks == ["Proved"], within=20)

    run(scenario, tmp_path)


def test_the_stage_driver_does_not_undo_the_zero_of_a_replica_whose_record_is_slow(tmp_path):
    async def scenario(release, _):
        async with release.replica() as follower:
            await asyncio.sleep(2)
            fault = release.api.faults.fail(503, verb="create", resource="rollbacks", times=None)
            assert await release.alert(release.loop.now(), port=follower) == 503
            await asyncio.sleep(60)
            writes = release.api.requests.matching(verb="patch", resource="virtualservices")
            assert release.weight == 0
            assert len(writes) < 6, "an increase, the rollback, and the release of their fields"
            release.api.faults.remove(fault)
            await release.wait_for(lambda: release.rollbacks == ["Proved"], within=20)

    run(scenario, tmp_path)


@pytest.mark.parametrize("late", ["rollbacks", "virtualservices"])
def test_a_replica_that_learns_of_a_request_late_does_not_end_its_rollback(late, tmp_path):
    async def scenario(release):
        release_by_hand(release)
        async with release.daemon():
            await asyncio.sleep(5)
            release.api.faults.freeze_watches(late)
            async with release.replica():
                await asyncio.sleep(2)
                release.api.faults.slow(1.5, verb="patch", resource="rollbacks", times=1)
                record = {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback"}
                spec = {"canaryRef": {"name": release.name}, "reason": "errors"}
                release.api.create(record | {"metadata": {"namespace": NAMESPACE, "name": "by-hand"}, "spec": spec})
                await asyncio.sleep(0.5)
                release.api.faults.thaw_watches()
                await release.wait_for(lambda: release.rollbacks == ["Proved"], within=20)

    simulated_release.run_staged(scenario, tmp_path, seed=0)


def test_a_repeated_alert_completes_a_rollback_that_has_only_written_the_routes(tmp_path):
    async def scenario(release):
        release_by_hand(release)
        async with release.daemon():
            await asyncio.sleep(5)
            release.api.faults.fail(503, verb="create", resource="rollbacks", times=None)
            started_at = release.loop.now()
            assert (await release.alert(started_at), release.weight) == (503, 0)
        release.api.faults.clear()
        async with release.daemon():
            await asyncio.sleep(5)
            assert await release.alert(started_at) == 200
            await release.wait_for(lambda: release.rollbacks == ["Proved"], within=20)

    simulated_release.run_staged(scenario, tmp_path, seed=0)


def test_the_stage_driver_raises_nothing_during_a_rollback(tmp_path):
    async def scenario(release, _):
        release.api.faults.fail(403, verb="patch", resource="deployments", times=None)  # the canary keeps its pods
        await release.send_alert()
        await release.send_alert(status="resolved")
        await asyncio.sleep(30)
        release.api.requests.clear()
        await asyncio.sleep(120)
        assert (release.weight, release.api.requests.matching(verb="patch", resource="virtualservices")) == (0, [])

    run(scenario, tmp_path)


def test_an_object_whose_parser_fails_does_not_end_the_watch_of_its_kind(tmp_path, monkeypatch):
    read_deployment = deployments.read_deployment

    def fail_for_odd(document):
        return read_deployment(document) if document["metadata"]["name"] != "odd" else 1 / 0

    async def scenario(release, _):
        release.api.create(builders.deployment(NAMESPACE, "odd"))
        release.deploy("v5")
        await release.wait_for(lambda: release.weight == 0, within=1)

    monkeypatch.setattr(deployments, "read_deployment", fail_for_odd)
    run(scenario, tmp_path)


def test_a_late_watch_does_not_let_flagger_skip_a_soak_time(tmp_path):
    async def scenario(release):
        async with release.daemon():
            release.deploy("2")
            await release.wait_for(lambda: release.weight == 5, within=120)
            await asyncio.sleep(55)
            release.api.faults.freeze_watches("virtualservices")
            await release.wait_for(lambda: release.weight == 25, within=20)
            await asyncio.sleep(45)
            assert release.weight == 25

    simulated_release.run(scenario, tmp_path, seed=0)


@pytest.mark.parametrize(("code", "answer"), [(503, 503), (403, 200)])
def test_the_end_of_an_alert_is_repeated_only_if_it_can_be_stored_later(code, answer, tmp_path):
    async def scenario(release, _):
        release.api.faults.fail(code, **ROUTE_WRITES, times=None)
        assert await release.alert(release.loop.now(), status="resolved") == answer

    run(scenario, tmp_path)


def test_a_repeated_alert_rolls_back_the_revision_that_a_late_watch_had_hidden(tmp_path):
    async def scenario(release):
        release_by_hand(release)
        async with release.daemon():
            await asyncio.sleep(5)
            release.api.faults.freeze_watches("deployments")
            release.deploy("v5")
            await asyncio.sleep(8)
            started_at = release.loop.now()
            assert await release.alert(started_at) == 200
            release.api.faults.thaw_watches()
            await asyncio.sleep(20)
            release.set_weight(25)
            await asyncio.sleep(1)
            assert await release.alert(started_at) == 200
            assert release.weight == 0
            await release.wait_for(lambda: "Proved" in release.rollbacks, within=20)

    simulated_release.run_staged(scenario, tmp_path, seed=0)


def test_the_first_stage_waits_for_the_record_of_a_replica_that_has_only_closed_the_opt_in_rule(tmp_path):
    async def scenario(release):
        def write_route(operation, manager):
            release.api.patch("virtualservices", release.name, NAMESPACE, [operation], manager=manager)

        opt_in = discovered_canary.routes(NAMESPACE, 0)["spec"]["http"][0]
        write_route({"op": "add", "path": "/spec/http/0", "value": opt_in}, "helm")
        starting = {"status": {"observedGeneration": 1, "replicas": 2, "readyReplicas": 0}}
        release.api.patch("deployments.apps", release.deployment, NAMESPACE, starting, subresource="status")
        async with release.daemon():
            await asyncio.sleep(2)
            started_at = release.loop.now()
            write_route({"op": "add", "path": "/spec/http/0/route/0/destination/subset", "value": "stable"}, "pullback")
            await asyncio.sleep(30)
            rules = release.api.read("virtualservices", release.name, NAMESPACE)["spec"]["http"]
            assert rules[1]["route"][1]["weight"] == 0
            assert await release.alert(started_at) == 200
            await asyncio.sleep(1)
            assert len(status(release)["originals"]) == 1

    simulated_release.run_staged(scenario, tmp_path, seed=0)


@pytest.mark.parametrize("has_flagger", [True, False])
def test_an_alert_is_not_acknowledged_while_a_late_watch_hides_its_release(has_flagger, tmp_path):
    async def scenario(release):
        if not has_flagger:
            release_by_hand(release)
            release.set_weight(0)
        async with release.daemon():
            await asyncio.sleep(5)
            assert await release.alert(release.loop.now()) == 200
            release.api.faults.freeze_watches()
            if has_flagger:
                analysis = {"status": {"phase": "Progressing", "lastAppliedSpec": "next"}}
                release.api.patch("canaries.flagger.app", release.name, NAMESPACE, analysis, subresource="status")
            release.set_weight(25)
            for add_fault in (release.api.faults.hang, release.api.faults.reset):
                fault = add_fault(verb="get", namespace=NAMESPACE, user_agent="pullback", times=None)
                assert await release.alert(release.loop.now()) == 503
                release.api.faults.remove(fault)
            assert await release.alert(release.loop.now()) == 503
            assert await release.alert(release.loop.now()) == 200, "the repetition does not wait for the watch"
            assert release.weight == 0

    (simulated_release.run if has_flagger else simulated_release.run_staged)(scenario, tmp_path, seed=0)


def test_an_alert_about_a_replaced_revision_whose_record_has_no_status_is_ignored_after_a_restart(tmp_path):
    async def scenario(release):
        async with release.daemon():
            release.api.faults.fail(503, verb="patch", resource="canaryrevisions", times=None)
            release.deploy("2")
            await release.wait_for(lambda: release.phase == "Progressing", within=60)
            await asyncio.sleep(20)
            started_at = release.loop.now()
        await asyncio.sleep(20)
        release.deploy("3")
        await asyncio.sleep(30)
        release.api.faults.clear()
        async with release.daemon():
            await release.wait_for(lambda: release.weight > 0, within=120)
            assert await release.alert(started_at) == 200
            assert release.rollbacks == []

    simulated_release.run(scenario, tmp_path, seed=0)


def test_a_repeated_alert_records_a_rollback_that_the_controller_has_accepted_already(tmp_path):
    async def scenario(release):
        for resource in ("rollbacks", "canaryrevisions"):
            release.api.faults.fail(503, verb="create", resource=resource, times=None)
        analysis = {"status": {"phase": "Progressing", "lastAppliedSpec": "next"}}
        release.api.patch("canaries.flagger.app", release.name, NAMESPACE, analysis, subresource="status")
        release.set_weight(25)
        await asyncio.sleep(1)
        started_at = release.loop.now()
        async with release.daemon():
            await asyncio.sleep(1)
            assert (await release.alert(started_at), release.weight) == (503, 0)
        failure = {"status": {"phase": "Failed"}}
        release.api.patch("canaries.flagger.app", release.name, NAMESPACE, failure, subresource="status")
        release.api.faults.clear()
        async with release.daemon():
            await asyncio.sleep(1)
            assert await release.alert(started_at) == 200
            await release.wait_for(lambda: release.rollbacks == ["Completed"], within=30)

    simulated_release.run(scenario, tmp_path, seed=0)


@pytest.mark.parametrize("record_seconds", [0.1, 1.5])
def test_a_correction_counts_although_the_record_was_not_stored_yet(record_seconds, tmp_path):
    async def scenario(release, alert):
        release.api.faults.slow(record_seconds, verb="create", resource="rollbacks")
        alert()
        await release.wait_for(lambda: release.weight == 0, within=0.05, every=0.005)
        await asyncio.sleep(0.02)
        release.set_weight(30)
        await release.wait_for(lambda: release.rollbacks == ["Proved"], within=20)
        assert status(release).get("driftCorrections") == 1

    run(scenario, tmp_path)


def roll_back_by_hand(release):
    record = {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback"}
    spec = {"canaryRef": {"name": release.name}, "reason": "errors"}
    release.api.create(record | {"metadata": {"namespace": NAMESPACE, "name": "by-hand"}, "spec": spec})


def test_a_rollback_without_a_revision_spares_the_fix_although_its_status_is_late(tmp_path):
    async def scenario(release):
        release_by_hand(release)
        async with release.daemon():
            await asyncio.sleep(5)
            release.api.faults.fail(500, verb="patch", resource="rollbacks", times=None)
            roll_back_by_hand(release)
            await release.wait_for(lambda: release.weight == 0, within=1)
            release.deploy("v5")
            await asyncio.sleep(20)
            release.set_weight(25)
            await asyncio.sleep(5)
            release.api.faults.clear()
            await release.wait_for(lambda: status(release), within=70)
            assert release.weight == 25
            assert status(release)["message"].startswith("new-revision-began")

    simulated_release.run_staged(scenario, tmp_path, seed=0)


@pytest.mark.parametrize(("is_before_deployment", "weight"), [(True, 25), (False, 0)])
def test_a_rollback_without_a_daemon_is_for_the_version_that_ran_then(tmp_path, is_before_deployment, weight):
    async def scenario(release):
        release_by_hand(release)
        async with release.daemon():
            await asyncio.sleep(5)
        actions = [roll_back_by_hand, lambda release: release.deploy("v5")]
        for action in actions if is_before_deployment else reversed(actions):
            await asyncio.sleep(10)
            action(release)
        async with release.daemon():
            await asyncio.sleep(30)
            assert release.weight == weight
            assert status(release)["message"].startswith("new-revision-began") is is_before_deployment

    simulated_release.run_staged(scenario, tmp_path, seed=0)


@pytest.mark.parametrize("code", [409, 500])
def test_the_end_of_a_replaced_rollback_is_repeated_with_a_backoff(tmp_path, code):
    async def scenario(release):
        release_by_hand(release)
        async with release.daemon():
            await asyncio.sleep(5)
            fault = release.api.faults.fail(code, verb="patch", resource="rollbacks", times=None)
            roll_back_by_hand(release)
            await release.wait_for(lambda: release.weight == 0, within=1)
            release.deploy("v5")
            await asyncio.sleep(10)
            earlier = fault.hits
            await asyncio.sleep(10)
            assert 5 <= fault.hits - earlier <= 20

    simulated_release.run_staged(scenario, tmp_path, seed=0)
