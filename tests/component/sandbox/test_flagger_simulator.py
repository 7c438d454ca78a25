"""Compares the Flagger simulator with recordings of the real Flagger, line by line."""

import asyncio
import itertools
import re

import pytest

from daemon.sandbox.flagger.controller import CanaryTimer, wall_clock
from tests.support.cluster.api import Cluster
from tests.support.cluster.daemon_runner import eventually
from tests.support.cluster.flagger_recordings import CUT, RECORDINGS, Recording, Step
from tests.support.cluster.flagger_setup import run_simulator
from tests.support.simulation.virtual_time import run_in_virtual_time

PHASE, WEIGHTS = r"CANARY phase=(\w+)", r"VS weights=(\S+)"


@pytest.mark.parametrize("name", sorted(path.stem for path in RECORDINGS.glob("*.txt")))
async def test_repeats_a_recording(name: str, cluster: Cluster, namespace: str) -> None:
    recording = Recording.read(name)
    expected = recording.lines
    async with run_simulator(cluster, namespace, recording.settings) as simulator:
        log = await simulator.replay(recording)
    if expected[-1] == CUT:
        expected.pop()
        log = log[: len(expected)]
    assert log == expected


async def test_continuous_ticks_have_the_recorded_order_of_phases_and_weights(cluster: Cluster, namespace: str) -> None:
    """Flagger and the kubelet run continuously. Only the number of ticks depends on the machine."""
    async with run_simulator(
        cluster, namespace, Recording.read("full-life").settings, second=0.05, now=wall_clock
    ) as simulator:

        def values(pattern: str) -> list[str]:
            found = (match[1] for line in simulator.log() if (match := re.match(pattern, line)))
            return [value for value, _ in itertools.groupby(found)]

        async def wait_for(phase: str, weights: str) -> None:
            async def is_reached() -> bool:
                return values(PHASE)[-1:] == [phase] and weights in values(WEIGHTS)

            await eventually(is_reached)

        simulator.flagger.start()
        simulator.kubelet.start()
        await wait_for("Initialized", "100/0")
        await simulator.run_action("revision 2")
        await wait_for("Progressing", "90/10")
        await simulator.run_action("answer rollback 200")
        await wait_for("Failed", "100/0")
        await simulator.flagger.stop()
        assert values(PHASE) == ["Initializing", "Initialized", "Progressing", "Failed"]
        first, *raised, last = values(WEIGHTS)
        assert (first, last) == ("100/0", "100/0")
        assert raised == [f"{100 - weight}/{weight}" for weight in range(5, 5 * len(raised) + 1, 5)]


async def test_a_rollback_leaves_the_recorded_objects(cluster: Cluster, namespace: str) -> None:
    async with run_simulator(cluster, namespace) as simulator:
        await simulator.replay(Recording.read("zero-and-200"))
        canary, routes = await simulator.canary(), await simulator.routes()
        primary = await simulator.target("podinfo-primary")
    status = canary["status"]
    # Each tick in the phase Failed writes the status again. Only the condition contains the time of the failure.
    assert status.pop("lastTransitionTime") == "2026-11-23T07:01:30Z"
    assert len({status.pop("lastAppliedSpec"), status.pop("lastPromotedSpec")}) == 2
    assert status == {
        "canaryWeight": 0,
        "conditions": [
            {
                "lastTransitionTime": "2026-11-23T07:01:10Z",
                "lastUpdateTime": "2026-11-23T07:01:10Z",
                "message": "Canary analysis failed, Deployment scaled to zero.",
                "reason": "Failed",
                "status": "False",
                "type": "Promoted",
            }
        ],
        "failedChecks": 0,
        "iterations": 0,
        "phase": "Failed",
        "trackedConfigs": {},
    }
    owner = {
        "apiVersion": "flagger.app/v1beta1",
        "blockOwnerDeletion": True,
        "controller": True,
        "kind": "Canary",
        "name": "podinfo",
        "uid": canary["metadata"]["uid"],
    }
    assert routes["metadata"]["annotations"] == {
        "helm.toolkit.fluxcd.io/driftDetection": "disabled",
        "kustomize.toolkit.fluxcd.io/reconcile": "disabled",
    }
    assert routes["metadata"]["ownerReferences"] == primary["metadata"]["ownerReferences"] == [owner]
    assert routes["spec"] == {
        "gateways": ["mesh"],
        "hosts": ["podinfo"],
        "http": [
            {
                "route": [
                    {"destination": {"host": "podinfo-primary"}, "weight": 100},
                    {"destination": {"host": "podinfo-canary"}, "weight": 0},
                ]
            }
        ],
    }
    assert primary["spec"]["selector"] == {"matchLabels": {"app": "podinfo-primary"}}
    writers = {entry["manager"] for entry in routes["metadata"]["managedFields"]}
    assert writers == {"flagger", "lab"}


async def test_failed_metrics_fail_the_canary_one_tick_after_the_threshold(cluster: Cluster, namespace: str) -> None:
    async with run_simulator(cluster, namespace) as simulator:
        await simulator.replay_until("full-life", "canary weight 10")
        simulator.flagger.set_metrics(lambda _canary: 50.0)
        phases = []
        for at in range(60, 120, 10):
            await simulator.run_step(Step(at, "TICK", ()))
            phases.append((await simulator.canary())["status"]["phase"])
        log = simulator.log()
    assert phases == ["Progressing"] * 5 + ["Failed"]
    halts = [line for line in log if line.endswith("Halt podinfo.test advancement success rate 50.00% < 99%")]
    assert len(halts) == 5
    assert any("failed checks threshold reached 5" in line for line in log)


async def test_no_values_count_as_a_failed_check(cluster: Cluster, namespace: str) -> None:
    async with run_simulator(cluster, namespace) as simulator:
        simulator.flagger.set_metrics(lambda _canary: None)
        await simulator.replay_until("full-life", "canary weight 5")
        await simulator.run_step(Step(50, "TICK", ()))
        assert (await simulator.canary())["status"]["failedChecks"] == 1


async def test_flagger_calls_no_rollback_webhook_while_it_waits_for_confirm_rollout(
    cluster: Cluster, namespace: str
) -> None:
    async with run_simulator(cluster, namespace, {"hooks": {"confirm-rollout": 403, "rollback": 200}}) as simulator:
        await simulator.replay_until("full-life", "Initialization done!")
        await simulator.run_action("revision 2")
        for at in (30, 40, 50):
            await simulator.run_step(Step(at, "TICK", ()))
        waiting = await simulator.canary()
        await simulator.run_action("answer confirm-rollout 200")
        await simulator.run_step(Step(60, "TICK", ()))
        progressing = await simulator.canary()
        kinds = [kind for kind, _, _ in simulator.stub.received if kind != "event"]
        log = simulator.log()
    assert waiting["status"]["phase"] == "Waiting"
    assert progressing["status"]["phase"] == "Progressing"
    assert kinds == ["confirm-rollout"] * 4
    assert sum("waiting for approval hook-confirm-rollout" in line for line in log) == 1


async def test_with_both_weights_at_zero_each_tick_ends_before_the_webhooks(cluster: Cluster, namespace: str) -> None:
    async with run_simulator(cluster, namespace) as simulator:
        await simulator.replay_until("full-life", "canary weight 10")
        await simulator.run_action("weights 0/0")
        call_count = len([kind for kind, _, _ in simulator.stub.received if kind == "rollback"])
        for at in (60, 70):
            await simulator.run_step(Step(at, "TICK", ()))
        assert simulator.log()[-1].endswith("does not contain routes for podinfo-primary and podinfo-canary")
        assert len([kind for kind, _, _ in simulator.stub.received if kind == "rollback"]) == call_count
        assert await simulator.weights() == [0, 0]


async def test_a_tick_can_be_paused_after_a_webhook(cluster: Cluster, namespace: str) -> None:
    async with run_simulator(cluster, namespace) as simulator:
        await simulator.replay_until("full-life", "canary weight 10")
        pause = simulator.flagger.pause_after("rollout")
        tick = asyncio.create_task(simulator.flagger.tick(namespace, "podinfo"))
        await pause.reached(within=60)
        await simulator.set_weights(100, 0)
        pause.release()
        await tick
        assert await simulator.weights() == [85, 15]


async def test_flagger_stops_during_a_tick_and_starts_again(cluster: Cluster, namespace: str) -> None:
    async with run_simulator(cluster, namespace, second=0.02) as simulator:
        await simulator.replay_until("full-life", "canary weight 10")
        pause = simulator.flagger.pause_after("rollout")
        simulator.flagger.start()
        await pause.reached(within=60)
        await simulator.flagger.stop()
        await simulator.set_weights(100, 0)
        simulator.flagger.start()
        raised = await simulator.timeline.next(lambda line: line.kind == "VS", within=60)
        assert raised.text.startswith("weights=95/5 ")


async def test_a_changed_interval_restarts_the_timer(cluster: Cluster, namespace: str) -> None:
    """The new timer starts within one control loop (0.1 s), and not after the interval (0.6 s)."""
    async with run_simulator(cluster, namespace, {"analysis": {"interval": "60s"}}, second=0.01) as simulator:
        await simulator.edit_canary({"suspend": True})
        simulator.flagger.start()
        is_skipped = lambda line: "suspended" in line.text  # noqa: E731 - the condition of the next call
        first = await simulator.timeline.until(is_skipped, within=60)
        canary = await simulator.canary()
        await simulator.edit_canary({"analysis": {**canary["spec"]["analysis"], "interval": "61s"}})
        second = await simulator.timeline.next(is_skipped, within=60)
        assert second.at - first.at < 0.5


def test_after_a_long_tick_the_timer_makes_up_for_one_missed_tick() -> None:
    starts: list[float] = []

    async def tick(_namespace: str, _name: str) -> None:
        starts.append(asyncio.get_running_loop().time())
        await asyncio.sleep(0.5 if len(starts) == 1 else 0)

    async def run_timer() -> None:
        job = CanaryTimer("test", "podinfo", 0.2, tick)
        asyncio.get_running_loop().call_later(0.9, job.stop)
        await job.run()

    run_in_virtual_time(run_timer())
    start_times = [start - starts[0] for start in starts]
    assert len(start_times) == 4, start_times
    assert start_times == pytest.approx([0, 0.5, 0.6, 0.8])
