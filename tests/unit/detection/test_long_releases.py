"""What happens in a long release, and is no fault of the canary. Each `control` is the release without that event.

The daemon's own monitor runs in virtual time. In every case, the new version behaves exactly as the old one.
"""

import heapq
import math

import pytest

from tests.support.traffic import monitored_release
from tests.support.traffic.monitored_release import MonitoredRelease
from tests.support.traffic.small_service import Request

pytestmark = pytest.mark.slow
SEED = 0


def control(value):
    """It only helps to explain a failure: a fault that fails it also fails the same release with the event."""
    return pytest.param(value, id="control", marks=pytest.mark.nightly)


class Release(MonitoredRelease):
    """`users` gives their requests per second at a time. `client` gives further requests for each second."""

    def __init__(self, event=lambda *_: None, *, users=lambda _: 10, client=lambda _: (), **options):
        self._users, self._client, self._second = users, client, -math.inf
        super().__init__(event, rate=users(0), seed=SEED, quiet_before=200, longest=1800, **options)

    def _serve(self):
        self._rate = self._users(self.now)
        if self._second < math.floor(self.now):
            self._second = math.floor(self.now)
            for fields in self._client(self._second):
                self._send_other(**fields)
        super()._serve()

    def _send_other(self, path, status=200, seconds=0.04, is_routed=True):
        is_canary = is_routed and self._source.random() * 100 < self._routed
        pod = "canary" if is_canary else self._source.choice(["stable-0", "stable-1"])
        service = "shop", "podinfo-canary" if is_canary else "podinfo-primary"
        for counter in (pod, service) if is_routed else (pod,):
            request = Request(self.now, pod, path, 0.0, seconds, status)
            heapq.heappush(self._due, (self.now + seconds, self._source.random(), counter, request))

    @property
    def story(self):
        phases = [str(phase) for phase in self.phases]
        end = "still running" if self.end == "stuck" else f"{self.end} at {self.ended_at:.0f} s"
        return f"{end}, {phases}: {self.page or self.verdict.evidence}"


@pytest.fixture
def steps(monkeypatch):
    def set_steps(*weights, seconds):
        monkeypatch.setattr(monitored_release, "WEIGHTS", weights)
        monkeypatch.setattr(monitored_release, "STEP_SECONDS", seconds)

    return set_steps


def database_fails(*starts, seconds):
    def event(_, request):
        is_down = any(0 <= request.at - start < seconds for start in starts)
        return is_down and request.chance < 0.3 and {"status": 500}

    return event


@pytest.mark.parametrize("starts", [control([100]), pytest.param([100, 1600], id="twice")])
def test_two_outages_with_a_long_healthy_time_between_do_not_blame_the_canary(steps, starts):
    """Flagger, with the default soak of half an hour. The canary serves well for 23 minutes after its strike."""
    steps(25, seconds=1800)
    release = Release(database_fails(*starts, seconds=80), users=lambda _: 5)
    assert release.end != "rolled back", release.story


@pytest.mark.parametrize("weight", [pytest.param(90, id="control"), 100])
def test_a_short_outage_at_the_last_weight_is_no_rollback(steps, weight):
    """The stage driver stays at 100% until a person runs `pullback finish`. The database fails for 30 seconds."""
    steps(50, weight, seconds=200)
    release = Release(database_fails(300, seconds=30))
    assert release.end == "promoted", release.story


@pytest.mark.parametrize("at_night", [control(25), 2])
@pytest.mark.parametrize("can_cut", [True, False], ids=["flagger", "argo"])
def test_fewer_users_are_no_outage(steps, at_night, can_cut):
    """One broken client gets a 500 every four seconds, before and during the release. The users slowly go home."""
    steps(50, seconds=1200)
    release = Release(
        users=lambda second: max(at_night, min(25, 25 - second / 25)),
        client=lambda second: [{"path": "/sync", "status": 500}] * (second % 4 == 0),
        can_cut=can_cut,
    )
    assert release.end == "promoted", release.story


def exports(second, *, is_routed, has_job):
    """An export always takes 4 s. People start one every 15 s, and a job starts one each second for six minutes."""
    is_due = second % 15 == 0 or (has_job and 100 <= second < 460)
    return [{"path": "/export", "seconds": 4.0, "is_routed": is_routed}] * is_due


@pytest.mark.parametrize("has_job", [control(False), True])
def test_a_batch_job_aborts_no_rollout(steps, has_job):
    """No request fails, and no endpoint is slower than before."""
    steps(20, seconds=600)
    release = Release(client=lambda second: exports(second, is_routed=True, has_job=has_job), can_cut=False)
    assert release.end == "promoted", release.story


@pytest.mark.parametrize("has_job", [control(False), True])
def test_a_batch_job_that_calls_only_stable_pages_nobody(steps, has_job):
    """Behind an ingress, callers in the cluster reach only Flagger's primary. `only-stable` pages after 20 seconds."""
    steps(20, seconds=600)
    release = Release(client=lambda second: exports(second, is_routed=False, has_job=has_job))
    assert "only-stable" not in release.phases, release.story


@pytest.mark.parametrize("since", [control(-math.inf), 60])
def test_the_bake_does_not_blame_what_the_previous_version_did_too(steps, since):
    """During the release, a feature flag turns `/cart` off. Both versions give it 404 for nine minutes."""
    steps(20, seconds=600)
    release = Release(lambda _, request: request.at > since and request.path == "/cart" and {"status": 404}, after=90)
    assert (release.end, release.page) == ("promoted", ""), release.story


@pytest.mark.parametrize("gateway", [pytest.param("divided", id="control"), "undivided"])
def test_a_lost_stable_pod_is_not_the_fault_of_the_canary(steps, gateway):
    """A node dies, and its stable pod stays in the Service for 45 seconds. `undivided`: a Rollout without a router."""

    def event(_, request):
        return request.pod == "stable-0" and 100 <= request.at < 145 and {"status": 502}

    steps(50, seconds=300)
    release = Release(event, gateway=gateway, can_cut=False)
    assert release.end == "promoted", release.story


@pytest.mark.parametrize("flood", [control(0), 500])
def test_a_throttled_flood_in_the_bake_pages_nobody(steps, flood):
    """All users get good answers. One client gets only 429."""
    steps(20, seconds=60)
    release = Release(
        users=lambda _: 5, client=lambda second: [{"path": "/", "status": 429}] * (flood * (second > 70)), after=60
    )
    assert (release.end, release.page) == ("promoted", ""), release.story
