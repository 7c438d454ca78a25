"""The end of a release without a controller, and what the next revision gets back."""

import pytest

from daemon.model.canary import Controller, Workload
from daemon.model.revision import Finish
from daemon.model.steps import ScaleCanaryToZero, Wait
from daemon.release.stage_driver import policy
from daemon.release.stage_driver.policy import FinishInput, FinishStep, RestoreOptInRules
from tests.support.builders import revision_samples, samples


@pytest.mark.parametrize(
    ("workload", "expected"),
    [
        (samples.workload(), RestoreOptInRules),
        (samples.workload(ready_replicas=0), Wait),
        # Ready pods of the finished revision: an upgrade with the replicas of the chart has started them again.
        (samples.workload(pending_rollout="0 of 2 pods run the new template"), Wait),
    ],
)
def test_opt_in_rules_return_when_the_pods_run_the_next_revision(
    workload: Workload, expected: type[FinishStep]
) -> None:
    state = FinishInput(
        now=samples.after(60),
        canary=samples.canary(controller=Controller.NONE),
        weight=0,
        at_zero=True,
        workload=workload,
        stable=samples.workload(name="podinfo-stable"),
        record=None,
        finished=revision_samples.record(revision="rev1", finish=Finish(samples.after(-60), scaled_from=2)),
        rollback=None,
        fresh=True,
    )
    assert isinstance(policy.plan_finish(state), expected)


@pytest.mark.parametrize(("replicas", "ready", "expected"), [(2, 2, ScaleCanaryToZero), (0, 2, Wait), (2, 0, Wait)])
def test_the_end_of_a_release_keeps_the_last_pods_that_serve(replicas, ready, expected):
    state = FinishInput(
        now=samples.after(60),
        canary=samples.canary(controller=Controller.NONE),
        weight=0,
        at_zero=True,
        workload=samples.workload(),
        stable=samples.workload(name="podinfo-stable", replicas=replicas, ready_replicas=ready, has_status=True),
        record=revision_samples.record(finish=Finish(samples.after(0))),
        finished=None,
        rollback=None,
        fresh=True,
    )
    assert isinstance(policy.plan_finish(state), expected)
