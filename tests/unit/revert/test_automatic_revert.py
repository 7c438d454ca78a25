"""Which findings of the bake start a revert."""

import contextlib
import datetime
from unittest import mock

import pytest

from daemon.model.canary import CanaryPhase
from daemon.model.gate import OnAlert, PromotionPolicy
from daemon.model.rollback import OLDER_TROUBLE, Trigger
from daemon.revert.task import RevertTask
from tests.support.builders import samples
from tests.support.builders.task_context import task_context


@pytest.mark.parametrize(("cause", "reverts"), [("a dependency can be the cause", True), (OLDER_TROUBLE, False)])
def test_a_fix_is_not_reverted_to_the_version_that_failed_before_it(cause, reverts):
    page = samples.record(trigger=Trigger.DETECTION, reason=f"alert-after-promotion: 9 of 30 requests failed; {cause}")
    canary = samples.canary(CanaryPhase.SUCCEEDED, analysis_started_at=page.started_at - datetime.timedelta(hours=1))
    store = mock.Mock(
        canary=lambda _: canary, workload=lambda _: samples.workload(), records=lambda _: [page], revisions=lambda _: []
    )
    snapshots = mock.Mock(promotion_policy=lambda _: PromotionPolicy(on_alert=OnAlert.REVERT))
    task = RevertTask(
        task_context(store=store, snapshots=snapshots, clock=None, dry_run=False),
        reverts=None,
        hold=contextlib.nullcontext,
        report=mock.AsyncMock(),
    )
    assert task.concerns(canary.ref) is reverts
