"""Generated releases with errors, under the daemon's monitor in virtual time, and Pullback's own error alert.

A seed chooses the traffic, the time between two reads, the errors, and a change of the leader.
The observer knows only those errors.
The alert must not end a release for one short burst, and must end one whose errors go on.
The excuse must begin with the burst that explains the errors.
"""

import asyncio
import dataclasses
import math
import random

import pytest

from daemon.detection.clients.request_counters import read_counters
from daemon.model.alert import WINDOW_ANNOTATION, YIELDS_ANNOTATION, LabelNames
from daemon.model.decision import Verdict
from daemon.model.gate import CheckState
from daemon.model.revision import DETECTION_GATE, CheckRecord
from daemon.model.snapshot_parts import AlertEvidence, TrafficFacts
from daemon.rollback.policy import evaluation
from tests.support.builders import revision_samples, samples
from tests.support.simulation.monitored_release import Release, now

ALERT = dataclasses.replace(samples.alert(), annotations={WINDOW_ANNOTATION: "90s", YIELDS_ANNOTATION: "true"})
BEGINS_AT = 15
USUAL_SHARE = 0.001


class FailingRelease(Release):
    """``share`` gives the failing share of the canary's requests by the time since ``BEGINS_AT``."""

    def __init__(self, rng, share):
        super().__init__("without paths", rate=rng.choice((20, 40, 80)))
        self.rng = rng
        self.share = share
        self.page_seconds = rng.choice((0, 0, 3, 6))
        self.counted = {pod.name: (0, 0) for pod in self.new + self.old}
        self.pages = {}
        self.leader_seconds = rng.choice((15, 18, math.inf))

    async def change_leader(self):
        """The next leader knows only the stored verdict."""
        await asyncio.sleep(self.leader_seconds)
        check = CheckRecord(DETECTION_GATE, "requests", CheckState.UNDECIDED, "", samples.after(now()), self.verdict)
        record = revision_samples.record(revision=self.subject.revision, checks=(check,))
        self.revisions = lambda _: (record,)
        self.is_leading = False
        await asyncio.sleep(1.5)
        self.is_leading = True

    async def read(self, measured):
        """The counters change only every ``page_seconds``, so that a whole burst can lie in one sample."""
        pod = next(pod for pod in self.new + self.old if pod.name == measured.name)
        requests, failed = self.counted[pod.name]
        if now() - self.pages.get(pod.name, 0) >= self.page_seconds:
            self.pages[pod.name] = now()
            new_requests = pod.count() - requests
            times = (now() - BEGINS_AT - number / pod.rate for number in range(new_requests))
            shares = (self.share(at) if pod in self.new and at >= 0 else USUAL_SHARE for at in times)
            requests += new_requests
            failed += sum(self.rng.random() < share for share in shares)
            self.counted[pod.name] = requests, failed
        lines = f'http_requests_total{{code="200"}} {requests - failed}', f'http_requests_total{{code="500"}} {failed}'
        return read_counters("\n".join(lines), ["/metrics"])

    def decide_alert(self, seconds):
        """What the alert does, if it arrives so many seconds after the errors have begun."""
        if self.play(FailingRelease.change_leader, BEGINS_AT, seconds) == "rollback":
            return Verdict.ROLL_BACK
        burst_at = self.verdict.last_burst_at
        canary = samples.canary(hold_webhook_types=frozenset({"confirm-traffic-increase"}))
        snapshot = samples.snapshot(
            now=samples.after(BEGINS_AT + seconds), canary=canary, traffic=TrafficFacts(burst_at=burst_at)
        )
        evidence = AlertEvidence(names_pods=True)
        return evaluation.evaluate_alert(snapshot, ALERT, samples.ROLLBACK, LabelNames(), evidence).verdict


@pytest.mark.parametrize("seed", range(16))
def test_the_alert_only_holds_after_one_short_burst(seed):
    rng = random.Random(seed)
    seconds = rng.uniform(0.5, 3)
    release = FailingRelease(rng, lambda at: 1.0 if at < seconds else USUAL_SHARE)

    assert release.decide_alert(rng.uniform(20, 60)) is Verdict.PAUSE


@pytest.mark.parametrize("seed", range(8))
def test_the_excuse_begins_with_the_burst_that_explains_the_errors(seed):
    rng = random.Random(seed)
    second_at = rng.uniform(30, 40)
    release = FailingRelease(rng, lambda at: 1.0 if at < 0.15 or 0 < at - second_at < 0.9 else 0.0)

    assert release.decide_alert(second_at + 25) is Verdict.PAUSE
    assert second_at < (release.verdict.last_burst_at - samples.after(BEGINS_AT)).total_seconds() < second_at + 15


FAULTS = {
    "steady": lambda _: 0.025,
    "bursts": lambda at: 1.0 if at % 15 < 0.5 else USUAL_SHARE,
    "a burst, then steady": lambda at: 1.0 if at < 0.5 else 0.025,
    "a burst, later steady": lambda at: 1.0 if at < 0.5 else USUAL_SHARE if at < 20 else 0.025,
}


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("seed", range(8))
def test_the_alert_ends_a_release_whose_errors_go_on_unless_they_have_got_a_strike(seed, fault):
    rng = random.Random(seed)
    release = FailingRelease(rng, FAULTS[fault])

    assert release.decide_alert(rng.uniform(50, 70)) is Verdict.ROLL_BACK or release.strikes
