"""The stored comparison: its size, its writes, and what people read from it."""

import dataclasses
import itertools
import types

import pytest

from daemon.cli.output.comparison_table import format_comparison
from daemon.model.canary import CanaryPhase
from daemon.model.comparison import read_comparison
from daemon.model.gate import CheckState
from daemon.model.measurements import NO_COUNTERS, ChartRange, EndpointCounters, Harm, RequestCounters, Status, add_up
from daemon.model.release_memory import ReleaseMemory
from daemon.model.revision import DETECTION_GATE, CanaryRevision, CheckRecord, RevisionPhase
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.oncall.status.policy import comparison_views
from daemon.release.history.comparison_task import ComparisonTask
from daemon.release.history.policy import comparison
from tests.support.builders import samples
from tests.support.builders.task_context import task_context


def served(endpoint, requests, missing=0, seconds=0.04):
    statuses = ((Status("404", Harm.REFUSED), missing),) if missing else ()
    part = EndpointCounters(endpoint, requests, 0, statuses, requests * seconds)
    return RequestCounters(requests, duration=part.duration, statuses=statuses, endpoints=(part,))


class Release:
    """The store, the clock and the updater of the task."""

    def __init__(self):
        self.seconds, self.writes, self.rollbacks, self.subject = 0, [], (), samples.canary()
        record = CanaryRevision("shop", "cart-1", "uid", "1", self.now(), self.subject.ref, "hash", attempt=1)
        self.record = dataclasses.replace(record, revision=self.subject.revision, phase=RevisionPhase.ANALYSING)
        self.task = ComparisonTask(
            task_context(store=self, revision_updater=self, clock=self), read_totals=lambda _: self.totals
        )
        self.elect()

    def elect(self):
        self.leadership, self.totals = types.SimpleNamespace(check=lambda: None), (NO_COUNTERS, NO_COUNTERS)

    def now(self):
        return samples.after(self.seconds)

    def canary(self, _):
        return self.subject

    def revisions(self, _):
        return (self.record,)

    def records(self, _):
        return self.rollbacks

    async def update(self, _ref, _name, change):
        self.record = change(self.record)
        self.writes.append(self.seconds)

    async def serve(self, seconds, canary=NO_COUNTERS, stable=NO_COUNTERS):
        for _ in range(seconds):
            if await self.task.work(self.subject.ref, self.leadership) is None:
                return
            self.seconds += 1
            self.totals = add_up([self.totals[0], canary]), add_up([self.totals[1], stable])

    async def roll_back(self):
        self.rollbacks = (samples.record(),)
        await self.serve(11)


async def test_a_long_release_keeps_its_last_seconds_in_a_small_record_with_few_writes():
    release = Release()
    await release.serve(1800, served("/", 5), served("/", 20))
    await release.serve(5, served("/cart", 5, missing=5), served("/cart", 20))
    await release.roll_back()

    assert min(later - one for one, later in itertools.pairwise(release.writes)) == 10
    assert len(release.record.comparison) < 5000
    stored = read_comparison(release.record)
    assert (stored.final, sum(one.canary.requests for one in stored.course)) == (True, 9025)
    assert format_comparison(comparison_views.list_rows(release.record)).splitlines()[:5] == [
        "ENDPOINT   VERSION   REQUESTS   MEAN TIME   STATUSES EXCEPT 2XX",
        "(all)      canary    9,025      40 ms       25 with 404",
        "(all)      stable    36,100     40 ms       -",
        "/cart      canary    25         40 ms       25 with 404",
        "/cart      stable    100        40 ms       -",
    ]
    start = int(samples.after(1796).timestamp())
    series = comparison_views.build_series([release.record], ChartRange(start, start + 10, 2))
    assert series["errors"]["canary"] == [0, 0, 1, 1, 1, None]
    assert series["requests"]["stable"] == [20, 20, 20, 20, 20, None]


async def test_a_new_leader_adds_to_the_stored_counts():
    release = Release()
    await release.serve(13, served("/cart", 5, missing=1), served("/cart", 20))
    before = read_comparison(release.record).rows[0].canary.counts
    release.elect()
    await release.serve(10, served("/cart", 5, missing=1), served("/cart", 20))
    await release.roll_back()
    for row in read_comparison(release.record).rows:
        assert (row.canary.counts.requests, row.canary.statuses) == (
            before.requests + 50,
            (("404", before.harmed + 10),),
        )


def test_the_endpoints_that_differ_most_come_first():
    shared = [served(f"/scanned-{number}", 900, missing=800) for number in range(90)]
    canary = add_up([*shared, served("/cart", 9, missing=9), served("/search", 30, seconds=6)])
    stable = add_up([*shared, served("/cart", 90), served("/search", 300)])
    names = [one.endpoint for one in comparison.build_rows(canary, stable, ())]
    assert (names[:3], len(names)) == (["", "/search", "/cart"], 6)


@pytest.mark.parametrize(
    "text",
    ["{", "[]", '{"attempt":1,"rows":[["",[[-1]],[]]]}', '{"attempt":2,"rows":[["",[],[]]]}', '{"a":' + "[" * 16000],
    ids=["cut", "list", "negative", "other analysis", "deep"],
)
def test_an_unusable_comparison_shows_nothing(text):
    assert comparison_views.list_rows(dataclasses.replace(Release().record, comparison=text)) == []


async def test_the_bake_extends_the_charts_and_leaves_the_table_of_the_analysis():
    release = Release()
    await release.serve(20, served("/", 5), served("/", 20))
    verdict = CanaryVerdict(VerdictState.HEALTHY, memory=ReleaseMemory(bake_ends_at=samples.after(620)))
    check = CheckRecord(DETECTION_GATE, "requests", CheckState.UNDECIDED, "", release.now(), verdict)
    release.subject = samples.canary(phase=CanaryPhase.SUCCEEDED)
    release.record = dataclasses.replace(release.record, checks=(check,))
    await release.serve(100, served("/", 25))

    stored = read_comparison(release.record)
    assert (stored.final, stored.rows[0].canary.counts.requests) == (True, 100)
    assert sum(period.canary.requests for period in stored.course) > 2000
