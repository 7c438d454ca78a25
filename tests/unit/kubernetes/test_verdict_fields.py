"""The stored verdict: its JSON follows from the model, and a bad value loses nothing else."""

import dataclasses
import json

import pytest

from daemon.kubernetes.records import verdict_fields
from daemon.model import release_memory
from daemon.model.measurements import Harm
from daemon.model.verdict import CanaryVerdict, Strike, VerdictState
from tests.support.builders import samples

AT = samples.after(0)
SERVED = release_memory.Served(
    "/cart", 9, 8, 7, 6, 5, 4, (release_memory.StatusCount("503", Harm.FAILED, 3),), (release_memory.Bucket(None, 9),)
)
SYMPTOM = release_memory.Symptom(
    release_memory.Source.GATEWAYS, "/cart", 0.5, 0.01, 0.2, is_undivided=True, usual_rate=0.25
)
LOAD = release_memory.Load(release_memory.Source.GATEWAYS, 37.5, -12)
OUTAGE = release_memory.Outage(
    release_memory.OutagePhase.CUT,
    "500",
    SYMPTOM,
    AT,
    AT,
    AT,
    20,
    True,
    7,
    -7,
    60,
    True,
    True,
    LOAD,
    has_lost_pods=True,
)
MEMORY = release_memory.ReleaseMemory(
    release="rev2",
    is_fix=True,
    weight=20,
    has_traffic=True,
    raised_at=(AT,),
    has_answered=True,
    sums=release_memory.Sums(4, 3, 2, 1),
    untested=("/cart",),
    has_hung=True,
    burst=release_memory.Burst(AT, 12),
    baselines=(
        release_memory.StoredBaseline(release_memory.Source.GATEWAYS, 25, (SERVED,), (SERVED,), is_broken=True),
    ),
    outage=OUTAGE,
    recoveries=(release_memory.Recovery(AT, 20, True),),
    bake_ends_at=AT,
    pods_since=AT,
    neighbor=release_memory.NeighborOutage("front", OUTAGE, ("podinfo",), is_over=True),
    silence="no answer",
    recovered_at=AT,
    trouble="9 of 30 requests failed",
    sight=release_memory.CanarySight(
        (release_memory.SourceSight(release_memory.Source.GATEWAYS, "403", True), release_memory.SourceSight()),
        0,
        AT,
        7.5,
        True,
    ),
)
VERDICT = CanaryVerdict(VerdictState.SUSPECT, "500", is_struck=True, strikes=(Strike(AT, "500", 20),), memory=MEMORY)


def write():
    return json.loads(json.dumps(verdict_fields.write(VERDICT)))


def test_the_whole_memory_is_stored():
    assert all(getattr(MEMORY, field.name) != field.default for field in dataclasses.fields(MEMORY))
    assert verdict_fields.read(write()) == VERDICT


def test_an_earlier_release_can_still_read_its_fields():
    written = verdict_fields.write(dataclasses.replace(VERDICT, different_seconds=7.4))
    assert written["strikes"] == [{"at": AT.strftime("%FT%T.%fZ"), "evidence": "500", "weight": 20}]
    assert (written["state"], written["struck"], written["differentSeconds"]) == ("suspect", True, 7)


@pytest.mark.parametrize("value", ["text", [], {"a": 1}, None, float("nan")])
def test_a_bad_value_gives_the_default(value):
    fields = write()
    fields["memory"]["weight"], fields["strikes"] = value, [{"evidence": "no time"}, *fields["strikes"]]
    assert verdict_fields.read(fields) == dataclasses.replace(VERDICT, memory=dataclasses.replace(MEMORY, weight=0))


def test_many_bad_values_leave_the_state():
    assert verdict_fields.read(write() | {"strikes": [1] * 1000}) == CanaryVerdict(VerdictState.SUSPECT, "500")
