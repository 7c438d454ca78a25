"""One clock is two minutes off, or jumps. It neither refuses a critical alert nor ends a hold (invariant 23)."""

import contextlib
import datetime
import itertools
import time

import pytest
from aiohttp import web

from daemon.app.dependencies import SystemClock
from daemon.sandbox.kubernetes_api import managed_fields
from tests.support.builders import objects as builders
from tests.support.cluster import argo_rollout_setup as argo
from tests.support.cluster import discovered_canary
from tests.support.cluster.canary_setup import CANARIES
from tests.support.cluster.daemon_runner import eventually, running
from tests.support.cluster.daemon_with_flagger import get_canary, stays_false
from tests.support.cluster.limit_setup import verdicts
from tests.support.cluster.proxied import behind_dating_proxy
from tests.support.cluster.scripted_verdicts import HEALTHY, SUSPECT
from tests.support.servers.handler_server import HandlerServer

__all__ = ["verdicts"]

both_directions = pytest.mark.parametrize("offset", [120, -120])


def utc_now(offset=0):
    return datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=offset)


def stamp(offset):
    return f"{utc_now(offset):%Y-%m-%dT%H:%M:%SZ}"


@pytest.fixture
def wrong_api_server(cluster, monkeypatch):
    """Within ``with wrong_api_server(*offsets)``, servers with these errors take turns."""
    if cluster.emulator is None:
        pytest.skip("needs the clock of the embedded API")

    @contextlib.contextmanager
    def answering(*offsets):
        turns = itertools.cycle(offsets)
        with monkeypatch.context() as patched:
            patched.setattr(managed_fields, "now", lambda: utc_now(next(turns)))
            yield

    return answering


async def expect_rollback(daemon, setup, name="podinfo", **alert):
    status, answer = await daemon.alert(builders.webhook(builders.alert(setup.namespace, name, **alert)))
    assert (status, answer["alerts"][0]["verdict"]) == (200, "ROLL_BACK"), answer
    return await setup.record("Proved")


async def expect_lasting_rollback(daemon, setup):
    async def has_ended():
        return [one["status"]["phase"] for one in await setup.records()] != ["Proved"]

    await setup.set_weight(25)
    await setup.wait_for_zero()
    await stays_false(has_ended, within=0.5)
    checksum = (await setup.record())["status"]["checksum"]
    assert (await daemon.hook("rollback", builders.hook(setup.namespace, checksum=checksum)))[0] == 200


def read_error(record):
    decided_at = datetime.datetime.fromisoformat(record["metadata"]["annotations"]["pullback.dev/decided-at"])
    return abs((utc_now() - decided_at).total_seconds())


async def write_as_flagger(setup, offset):
    """Flagger makes a step. Its clock is ``offset`` seconds ahead."""
    conditions = (await setup.get(CANARIES, "podinfo"))["status"]["conditions"]
    status = {"lastTransitionTime": stamp(offset), "conditions": [conditions[0] | {"lastUpdateTime": stamp(offset)}]}
    await setup.merge(CANARIES, "podinfo/status", {"status": status}, manager="flagger")


@both_directions
async def test_the_clock_of_a_proxy(cluster, setup, tmp_path, offset):
    await setup.add_canary(weight=25, began=stamp(-30))
    async with behind_dating_proxy(cluster, tmp_path, offset) as proxied, running(proxied, tmp_path) as daemon:
        assert read_error(await expect_rollback(daemon, setup)) < 100
        assert await setup.weights() == [100, 0]


@both_directions
async def test_the_clock_of_the_node(cluster, setup, tmp_path, monkeypatch, offset):
    monkeypatch.setattr(SystemClock, "now", lambda _: utc_now(offset))
    await setup.add_canary(weight=25, began=stamp(-30))
    async with running(cluster, tmp_path) as daemon:
        assert read_error(await expect_rollback(daemon, setup)) < 100


@both_directions
async def test_the_clock_of_the_node_jumps(cluster, setup, tmp_path, monkeypatch, offset):
    await setup.add_canary(weight=25, began=stamp(-30))
    async with running(cluster, tmp_path) as daemon:
        monkeypatch.setattr(SystemClock, "now", lambda _: utc_now(offset))
        assert read_error(await expect_rollback(daemon, setup)) < 100


@both_directions
async def test_the_clock_of_a_laptop(cluster, setup, tmp_path, monkeypatch, pullback, offset):
    await setup.add_canary(weight=25, began=stamp(-30))
    async with running(cluster, tmp_path):
        monkeypatch.setattr(SystemClock, "now", lambda _: utc_now(offset))
        code, out, err = await pullback("rollback", "podinfo", "-n", setup.namespace, "--reason", "errors")
        assert code == 0, out + err
        assert read_error(await setup.record("Proved")) < 100


@both_directions
async def test_the_clock_of_flagger(cluster, setup, tmp_path, offset):
    await setup.add_canary(weight=25, began=stamp(offset - 30))
    await write_as_flagger(setup, offset)
    async with running(cluster, tmp_path) as daemon:
        await expect_rollback(daemon, setup)


async def test_a_start_in_the_future_neither_refuses_an_alert_nor_ends_its_rollback(cluster, setup, tmp_path):
    """Without the managers of the fields, nothing shows how far the clock of Flagger is ahead."""
    await setup.add_canary(weight=25, began=stamp(120))
    await setup.merge(CANARIES, "podinfo", {"metadata": {"managedFields": [{}]}})
    async with running(cluster, tmp_path) as daemon:
        await expect_rollback(daemon, setup)
        await expect_lasting_rollback(daemon, setup)


async def test_the_clock_of_flagger_is_set_back_during_a_release(cluster, setup, tmp_path, wrong_api_server):
    """The release began a minute ago, when that clock was two minutes ahead. The alert began half a minute ago."""

    async def has_seen_step():
        return (await get_canary(daemon, setup.namespace))["weight"] == 30

    with wrong_api_server(-60):
        await setup.add_canary(weight=25, began=stamp(60))
    async with running(cluster, tmp_path) as daemon:
        await write_as_flagger(setup, 0)
        await setup.set_weight(30)
        await eventually(has_seen_step)
        await expect_rollback(daemon, setup, starts_at=stamp(-30))


@both_directions
async def test_one_of_three_api_servers(cluster, setup, tmp_path, wrong_api_server, offset):
    await setup.add_canary(weight=25, began=stamp(-30))
    with wrong_api_server(offset, 0, 0):
        async with running(cluster, tmp_path) as daemon:
            assert read_error(await expect_rollback(daemon, setup)) < 100


@both_directions
async def test_a_replica_that_knows_only_the_wrong_api_server(cluster, setup, tmp_path, wrong_api_server, offset):
    """Its successor has the right time, by which the rollback can be older than the release."""
    await setup.add_canary(weight=25, began=stamp(-30))
    with wrong_api_server(offset):
        async with running(cluster, tmp_path) as daemon:
            await expect_rollback(daemon, setup)
    async with running(cluster, tmp_path) as daemon:
        await expect_lasting_rollback(daemon, setup)


@both_directions
@pytest.mark.parametrize("controller", ["none", "Argo Rollouts"])
async def test_a_deployment_through_the_wrong_api_server(
    cluster, setup, tmp_path, wrong_api_server, controller, offset
):
    with wrong_api_server(offset):
        await (
            discovered_canary.create_release(setup)
            if controller == "none"
            else argo.create_release(setup, argo.BY_SERVICES)
        )
    async with running(cluster, tmp_path) as daemon:
        assert await daemon.deliver(builders.alert(setup.namespace, argo.NAME)) == "ROLL_BACK alert-fires"


@pytest.mark.parametrize(
    ("offset", "age", "decision"),
    [
        (-120, 0, "ROLL_BACK alert-fires"),
        (-120, 90, "PAUSE alert-older-than-revision"),
        (120, 0, "ROLL_BACK alert-fires"),
        (120, 90, "PAUSE alert-older-than-revision"),
    ],
)
async def test_the_clock_of_prometheus(cluster, setup, tmp_path, offset, age, decision):
    """The release began 30 seconds ago, and the alert ``age`` seconds ago."""
    asked = []

    async def answer(request):
        asked.append(request.query.get("query"))
        now = time.time() + offset
        return web.json_response({"status": "success", "data": {"resultType": "scalar", "result": [now, str(now)]}})

    async def has_measured():
        return asked.count("time()") > 1

    await setup.add_canary(weight=25, began=stamp(-30))
    with pytest.MonkeyPatch.context() as patched:
        patched.setattr("daemon.monitoring.prometheus.clock._INTERVAL_SECONDS", 0.1)
        async with (
            HandlerServer(answer) as prometheus,
            running(cluster, tmp_path, proof={"prometheus_url": prometheus.make_url("")}) as daemon,
        ):
            await eventually(has_measured)
            assert await daemon.deliver(builders.alert(setup.namespace, starts_at=stamp(offset - age))) == decision


@both_directions
async def test_a_rollback_of_kubectl_through_the_wrong_api_server(cluster, setup, tmp_path, wrong_api_server, offset):
    """Flagger's start is in the future for each replica, so only the name of its analysis keeps the rollback."""
    await setup.add_canary(weight=25, began=stamp(120), revision="rev2")
    await setup.merge(CANARIES, "podinfo", {"metadata": {"managedFields": [{}]}})
    metadata = {"namespace": setup.namespace, "name": "by-hand"}
    spec = {"canaryRef": {"name": "podinfo"}, "revision": "rev2", "reason": "errors"}
    with wrong_api_server(offset - 10):
        cluster.emulator.create(
            {"apiVersion": "pullback.dev/v1alpha1", "kind": "Rollback", "metadata": metadata, "spec": spec}
        )
    async with running(cluster, tmp_path):
        status = (await setup.record("Proved"))["status"]
        assert ("escalatedAt" in status, status["secondsToZero"] < 100) == (False, True)
    with wrong_api_server(100):
        async with running(cluster, tmp_path) as daemon:
            await expect_lasting_rollback(daemon, setup)


@both_directions
async def test_a_held_rollout_waits_by_every_clock(cluster, setup, tmp_path, verdicts, offset):
    async def read_seconds_left():
        conditions = (await setup.get(argo.ROLLOUTS, argo.NAME))["status"]["pauseConditions"]
        return (datetime.datetime.fromisoformat(conditions[0]["startTime"]) - utc_now()).total_seconds() + 10

    async def has_ended():
        metadata = (await setup.get(argo.ROLLOUTS, argo.NAME))["metadata"]
        return "pullback.dev/held-at" not in metadata.get("annotations", {})

    await argo.create_release(setup, argo.BY_SERVICES, steps=argo.TIMED_STEPS)
    pauses = [{"reason": "CanaryPauseStep", "startTime": stamp(0)}]
    await setup.merge(argo.ROLLOUTS, f"{argo.NAME}/status", {"status": {"pauseConditions": pauses}})
    verdicts.set(setup.namespace, SUSPECT)
    async with behind_dating_proxy(cluster, tmp_path, offset) as proxied, running(proxied, tmp_path):
        await eventually(lambda: argo.is_held(setup))
        assert await read_seconds_left() > 600
        verdicts.set(setup.namespace, HEALTHY)
        await eventually(has_ended)
        assert await read_seconds_left() <= 11
