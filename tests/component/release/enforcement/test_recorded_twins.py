"""Today's daemon restricts the releases that the twin test has recorded under real Flagger and Argo Rollouts."""

import asyncio
import functools
import itertools

import pytest

from daemon.sandbox.kubernetes_api import KubernetesApi, managed_fields, schemas
from tests.histories.replicas import Replicas
from tests.support.cluster import controller_recordings
from tests.support.cluster.api import CRDS
from tests.support.cluster.scripted_verdicts import ScriptedVerdicts
from tests.support.simulation.network import in_virtual_time
from tests.support.twins.replay import RESOURCES, Replay, find_starts

RECORDINGS = sorted(path.stem for path in controller_recordings.FOLDER.glob("twin-*.jsonl"))


def choose_cases(lines):
    """The restriction and its start, by namespace. A hold and a pause differ little, so they take turns."""
    starts = find_starts(lines)
    cases = [*zip(itertools.cycle(("hold", "pause")), starts), *(("strike", start) for start in starts)]
    return {f"{restriction}-{start}": (restriction, start) for restriction, start in cases}


@pytest.mark.parametrize("recording", RECORDINGS)
@in_virtual_time
async def test_pullback_only_takes_away(recording, monkeypatch, tmp_path):
    loop, verdicts = asyncio.get_running_loop(), ScriptedVerdicts(monkeypatch)
    lines = list(controller_recordings.read(recording))
    monkeypatch.setattr(schemas, "validation_errors", lambda *_: ())  # it is slow, and a real server has accepted them
    monkeypatch.setattr(managed_fields, "now", loop.now)
    cases = choose_cases(lines)
    replays = {}

    async def play(namespace):
        restriction, start = cases[namespace]
        replay = replays[namespace] = Replay(api, verdicts, namespace, lines, start)
        await replay.play(restriction)

    def check_write(kind, change):
        replays[change.key[0]].check_write(kind, change)

    async with KubernetesApi(CRDS, cases) as api:
        for kind, resource in RESOURCES.items():
            collection = api._storage.collection(api._resource(resource).key)
            collection.listeners.add(functools.partial(check_write, kind))
        replicas = Replicas(loop, api, tmp_path)
        replicas.start()
        await asyncio.sleep(3)  # it becomes the leader
        await asyncio.gather(*map(play, cases))
        await replicas.close()

    violations = [
        f"{name} at '{replay.mark}': {text}" for name, replay in replays.items() for text in replay.violations
    ]
    assert not violations, "\n".join(violations)
    assert not replicas.problems
    assert {cases[name][0] for name, replay in replays.items() if replay.writes} == {"hold", "pause", "strike"}
