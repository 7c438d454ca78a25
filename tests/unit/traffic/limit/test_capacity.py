"""No hold or strike gives the pods of a version far more requests than they have had (invariant 20)."""

import dataclasses

import pytest

from daemon.kubernetes.argo_rollouts.argo_steps import read_progress
from daemon.model import capacity
from daemon.model.canary import Controller, ReportedTraffic, Workload
from daemon.model.cause import Cause
from daemon.model.hold import read_hold
from daemon.model.limit import Restriction, TrafficLimit
from daemon.model.revision import WeightRecord
from daemon.release.enforcement.policy.holds import HoldFacts, find_next_hold
from daemon.traffic.controllers.argo_hold import plan_hold
from tests.support.builders import samples
from tests.support.cluster.scripted_verdicts import HEALTHY, STRUCK
from tests.support.traffic.monitored_release import MonitoredRelease

PAUSE, ANALYSIS = {"pause": {"duration": "30s"}}, {"analysis": {}}


def pods(ready, replicas=None):
    return Workload("shop", "podinfo", {}, (), replicas or ready, ready, has_status=True)


@pytest.mark.parametrize(
    ("before", "stable", "weight", "can_strike"),
    [
        pytest.param(4, pods(4), 90, True, id="all pods"),
        pytest.param(4, pods(3), 50, True, id="as in a rolling update"),
        pytest.param(4, pods(2), 50, False, id="autoscaled"),
        pytest.param(4, pods(4, 2), 50, False, id="the status is behind the scale-down"),
        pytest.param(0, pods(2, 4), 50, False, id="pods are not ready"),
        pytest.param(20, pods(2), 25, True, id="few requests move in a quiet night"),
        pytest.param(0, pods(1), 50, True, id="the earlier size is unknown"),
    ],
)
def test_a_strike_needs_the_pods_of_stable(before, stable, weight, can_strike):
    weights = [WeightRecord(5, samples.after(0), stable_pods=before)]
    assert capacity.can_strike(samples.canary(), stable, weight, weights) is can_strike


@pytest.mark.parametrize(
    ("cause", "steps", "index", "weight", "stable", "expected"),
    [
        pytest.param(Cause.STRIKE, (10, PAUSE, 80, PAUSE), 3, 80, pods(9, 10), 1, id="enough pods"),
        pytest.param(Cause.STRIKE, (10, PAUSE, 80, PAUSE), 3, 80, pods(8, 10), 3, id="Argo Rollouts awaits a pod"),
        pytest.param(Cause.STRIKE, (10, PAUSE, 50, PAUSE), 3, 50, pods(1, 2), 3, id="Argo Rollouts rounds down"),
        pytest.param(Cause.PERSON, (10, PAUSE, 80, PAUSE), 2, 10, pods(5, 10), 1, id="the weight has not risen yet"),
        pytest.param(Cause.PERSON, (10, PAUSE, 80, PAUSE), 2, 80, pods(2, 10), 3, id="the weight has just risen"),
        pytest.param(Cause.ALERT, (10, PAUSE, 80, ANALYSIS, 100), 4, 80, pods(2, 10), 2, id="no pause at this weight"),
        pytest.param(Cause.SUSPICION, (10, PAUSE), 2, 100, pods(1, 10), 2, id="after the last step"),
    ],
)
def test_a_rollout_returns_only_to_a_step_for_which_stable_has_pods(cause, steps, index, weight, stable, expected):
    assert find_step(cause, steps, index, weight, stable) == expected


def test_stable_pods_that_argo_rollouts_is_about_to_remove_do_not_count():
    assert find_step(Cause.STRIKE, (10, PAUSE, 80, PAUSE), 3, 80, pods(6), dynamic_stable_scale=True) == 3


@pytest.mark.parametrize(("index", "weight", "ready", "expected"), [(5, 25, 8, 3), (7, 35, 7, 5)])
def test_small_steps_with_dynamic_stable_scale_leave_a_way_back(index, weight, ready, expected):
    steps = ({"setCanaryScale": {"replicas": 3}}, {"pause": {}}, 15, PAUSE, 25, PAUSE, 35, PAUSE)
    assert find_step(Cause.STRIKE, steps, index, weight, pods(ready, 10), dynamic_stable_scale=True) == expected


def find_step(cause, steps, index, weight, stable, **fields):
    listed = [{"setWeight": step} if isinstance(step, int) else step for step in steps]
    rollout = {"spec": {"strategy": {"canary": {"steps": listed}}}, "status": {"currentStepIndex": index}}
    canary = samples.canary(
        controller=Controller.ARGO,
        pod_count=1,
        traffic=ReportedTraffic(weight),
        progress=read_progress(rollout, has_own_pause=False),
        own_stable_workload=stable,
        **fields,
    )
    planned = plan_hold(canary, TrafficLimit((Restriction(cause, "rev2", "", ""),)), samples.after(0))
    return planned.held_at.step


@pytest.mark.parametrize(
    ("first_weight", "ready_by_minute", "limits"),
    [
        pytest.param(10, [8, 8], [10], id="it has kept its pods"),
        pytest.param(10, [1, 2, 4, 6], [8, 16, 33], id="the autoscaler follows"),
        pytest.param(50, [2, 8], [16], id="its only step is too high"),
        pytest.param(10, [1] * 8, [8, 11, 15, 20, 27, 36, 48], id="one pod is enough"),
    ],
)
def test_the_weight_of_a_pipeline_returns_with_the_pods_of_the_canary(first_weight, ready_by_minute, limits):
    canary, found = samples.canary(controller=Controller.NONE), []
    known = {"weights": (WeightRecord(first_weight, samples.after(0)),), "owner_weight": 50}
    for minute, ready in enumerate([8, *ready_by_minute]):
        verdict = HEALTHY if minute else STRUCK
        for second in (0, 30):
            facts = HoldFacts(
                samples.after(60 * minute + second), canary, verdict, 0, None, **{"workload": None} | known
            )
            hold = find_next_hold(dataclasses.replace(facts, workload=pods(ready))).hold
            canary = dataclasses.replace(canary, hold=hold and read_hold(hold.dump()))
        found.append(hold.limit if hold else "free")
    assert found[1:] == [*limits, "free"]


class ReleaseWithSmallStable(MonitoredRelease):
    """Stable has half of its pods, so a strike at 50% keeps the weight."""

    def stable_workload(self, _):
        return pods(2, 4)

    def _set_weight(self, weight):
        super()._set_weight(max(weight, self.percent) if self.end == "stuck" else weight)


@pytest.mark.parametrize("rate", [25, 80])
@pytest.mark.parametrize(
    ("bad_seconds", "end", "longest_harm"), [(6, "promoted", 6), (9, "promoted", 9), (600, "rolled back", 15)]
)
def test_a_strike_that_only_holds_ends_the_release_as_soon_as_the_harm_lasts(bad_seconds, end, longest_harm, rate):
    def fail(_, request):
        return (
            request.pod == "canary" and 0 < request.at - 70 < bad_seconds and request.chance < 0.3 and {"status": 500}
        )

    release = ReleaseWithSmallStable(fail, rate=rate)
    assert (release.end, len(release.verdict.strikes)) == (end, 1)
    assert release.harmed[-1] - release.harmed[0] < longest_harm


@pytest.mark.parametrize(
    ("stable", "lost_share", "at_least", "needed"),
    [
        pytest.param(pods(1, 2), 1.0, 0, 0, id="it hangs"),
        pytest.param(pods(1, 2), 0.6, 1, 0, id="it fails most requests, also those of its own route"),
        pytest.param(pods(2, 3), 0.2, 0, 1, id="it answers most requests"),
        pytest.param(pods(3, 4), 0.0, 0, 0, id="stable has three quarters"),
        pytest.param(pods(3, 4), 0.0, 1, 1, id="its own route needs a pod"),
        pytest.param(pods(4, 8), 0.0, 0, 2, id="a part can go"),
        pytest.param(pods(1, 10), 0.6, 0, 7, id="an overloaded stable would fail more"),
        pytest.param(pods(1, 10), 1.0, 0, 0, id="nothing can fail more"),
    ],
)
def test_an_aborted_canary_keeps_the_pods_that_add_needed_capacity(stable, lost_share, at_least, needed):
    assert capacity.count_needed_pods(stable, lost_share, at_least=at_least) == needed
