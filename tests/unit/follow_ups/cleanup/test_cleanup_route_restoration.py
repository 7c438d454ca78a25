"""When the replaced routes of a finished rollback are restored."""

import dataclasses
from typing import Any

import pytest

from daemon.follow_ups.cleanup.policy import find_restorable
from daemon.model.canary import CanaryPhase
from daemon.model.rollback import Condition, ConditionType, Rollback, RollbackPhase
from daemon.model.route import OriginalValue, RouteRef
from tests.support.builders import samples

ORIGINAL = OriginalValue(RouteRef("VirtualService", "shop", "staff"), "http", 0, "", "backend", 0, {}, {})
READY = samples.workload(has_status=True)
NEXT = samples.canary(revision="rev3")


def finished(**changes: Any) -> Rollback:
    return samples.record(RollbackPhase.COMPLETED, originals=(ORIGINAL,), **changes)


def test_routes_are_restored_when_the_next_revision_has_pods() -> None:
    assert find_restorable(NEXT, READY, [finished()]) == (finished(),)
    without_controller = samples.discovered(CanaryPhase.AT_ZERO, revision="rev3")
    assert find_restorable(without_controller, READY, [finished()]) == (finished(),)


def test_routes_are_not_restored_while_old_pods_run() -> None:
    rolling_out = dataclasses.replace(READY, pending_rollout="1 of 2 pods run the new template")
    assert find_restorable(NEXT, rolling_out, [finished()]) == ()
    assert find_restorable(NEXT, dataclasses.replace(READY, replicas=0), [finished()]) == ()
    assert find_restorable(NEXT, None, [finished()]) == ()


@pytest.mark.parametrize(
    "record",
    [
        samples.record(RollbackPhase.COMPLETED),
        finished(released_by="captain@example.com"),
        finished(conditions=(Condition(ConditionType.ROUTES_RESTORED, "new-revision-began", "", samples.after(90)),)),
        finished(dry_run=True),
    ],
    ids=["nothing was replaced", "released", "restored before", "dry run"],
)
def test_rollbacks_without_routes_to_restore(record: Rollback) -> None:
    assert find_restorable(NEXT, READY, [record]) == ()


def test_routes_are_not_restored_during_an_active_rollback() -> None:
    active = samples.record(RollbackPhase.PROVED, name="podinfo-rev3", revision="rev3")
    assert find_restorable(NEXT, READY, [finished(), active]) == ()


def test_routes_are_not_restored_for_the_same_revision() -> None:
    assert find_restorable(samples.canary(CanaryPhase.FAILED), READY, [finished()]) == ()
    assert find_restorable(samples.discovered(CanaryPhase.AT_ZERO), READY, [finished()]) == ()
