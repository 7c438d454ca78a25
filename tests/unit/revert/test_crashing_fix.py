"""With ``on_alert: revert``, a fix that has not helped is not reverted, because the previous version failed too.

The daemon's monitor runs in virtual time. Its finding then goes to the daemon's task for reverts.
"""

import contextlib
import dataclasses
import datetime
from unittest import mock

import pytest

from daemon.model.canary import CanaryPhase
from daemon.model.gate import OnAlert, PromotionPolicy
from daemon.model.rollback import Trigger
from daemon.revert.task import RevertTask
from tests.support.builders import samples
from tests.support.builders.task_context import task_context
from tests.support.traffic.monitored_release import MonitoredRelease


class CrashingService(MonitoredRelease):
    """The pods that have most requests crash in turn, each once a minute. No request fails after the promotion, unless
    ``keeps_failing``. With ``is_fix``, the old version has crashed in the same way, and failed 30% of its requests."""

    def __init__(self, exit_reason, *, is_fix=True, keeps_failing=False):
        self.exit_reason, self.is_fix = exit_reason, is_fix

        def event(release, request):
            fails = keeps_failing if release.end == "promoted" else is_fix and request.pod != "canary"
            return fails and request.at > -100 and request.chance < 0.3 and {"status": 500}

        super().__init__(event, rate=10, seed=1, quiet_before=250, after=200)

    def stable_workload(self, _):
        return samples.workload(name="podinfo-primary", ready_replicas=2, has_status=True)

    async def find_pods(self, canary, workload, *, stable):
        pods = await super().find_pods(canary, workload, stable=stable)
        is_new = self.end == "promoted"
        if not stable or not (is_new or self.is_fix):
            return pods
        age = self.now - (self.ended_at if is_new else -100)
        return tuple(
            dataclasses.replace(pod, crashes=max(0, int((age + 30 * index) / 60)), last_exit=self.exit_reason)
            for index, pod in enumerate(pods)
        )


def starts_revert(release):
    assert release.end == "promoted"
    assert release.page
    page = samples.record(trigger=Trigger.DETECTION, reason=f"alert-after-promotion: {release.page}")
    canary = samples.canary(CanaryPhase.SUCCEEDED, analysis_started_at=page.started_at - datetime.timedelta(hours=1))
    store = mock.Mock(
        canary=lambda _: canary,
        workload=lambda _: samples.workload(),
        records=lambda _: [page],
        revisions=release.revisions,
    )
    snapshots = mock.Mock(promotion_policy=lambda _: PromotionPolicy(on_alert=OnAlert.REVERT))
    return RevertTask(
        task_context(store=store, snapshots=snapshots, clock=None, dry_run=False),
        reverts=None,
        hold=contextlib.nullcontext,
        report=mock.AsyncMock(),
    ).concerns(canary.ref)


@pytest.mark.parametrize("exit_reason", ["OOMKilled", "Error"])
def test_a_fix_whose_pods_still_crash_is_not_reverted(exit_reason):
    release = CrashingService(exit_reason)
    assert not starts_revert(release), release.page


def test_a_fix_whose_requests_still_fail_is_not_reverted():
    release = CrashingService("OOMKilled", keeps_failing=True)
    assert not starts_revert(release), release.page


def test_an_ordinary_release_whose_pods_crash_is_reverted():
    assert starts_revert(CrashingService("OOMKilled", is_fix=False))
