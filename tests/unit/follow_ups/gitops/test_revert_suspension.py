"""A sync that has begun still writes after the suspension, so a revert waits for its end."""

import dataclasses
from unittest import mock

import pytest

from daemon.kubernetes.gitops.objects import read_state
from daemon.model.field_owner import FieldOwner, Undo
from daemon.model.gitops import GitOpsOwner
from daemon.model.rollback_status import FollowUpKind
from daemon.model.route import RouteRef
from daemon.revert import suspension as revert_suspension
from daemon.util import errors
from tests.support.builders import samples
from tests.support.cluster.discovered_canary import NAME
from tests.support.cluster.gitops_setup import APPLICATION, KUSTOMIZATION, OWNER

RECONCILING = {"type": "Reconciling", "status": "True", "reason": "Progressing"}


class Owners:
    """The sync ends after ``reads`` reads of the suspended object."""

    def __init__(self, tool, sync, reads):
        self._document, self._sync, self.reads, self._suspension = tool.owner("shop"), sync, reads, None

    async def read(self, owner, route):
        state = read_state(owner, self._document, route)
        if self._suspension is None:
            return state
        self.reads -= 1
        is_deploying = self.reads > 0 and read_state(owner, self._document | self._sync, None).is_deploying
        return dataclasses.replace(state, is_reconciling=False, suspension=self._suspension, is_deploying=is_deploying)

    async def suspend(self, _state, suspension):
        self._suspension = suspension


def build_suspension(tool, owners):
    async def find_owner(_):
        owner = GitOpsOwner(FollowUpKind(tool.kind), "shop", OWNER)
        return FieldOwner(owner, RouteRef("VirtualService", "shop", NAME), "/spec/template", Undo.BY_ITSELF)

    return revert_suspension.RevertSuspension(owners, find_owner, lambda _: True, report=lambda _: None)


async def count_reads_left(tool, sync, reads):
    owners = Owners(tool, sync, reads)
    async with build_suspension(tool, owners).hold(samples.canary()):
        return owners.reads


@pytest.mark.parametrize(
    ("tool", "sync", "left"),
    [
        (APPLICATION, {"operation": {"sync": {}}}, 0),
        (KUSTOMIZATION, {"status": {"conditions": [RECONCILING]}}, 0),
        (KUSTOMIZATION, {"status": {"conditions": [RECONCILING | {"reason": "ProgressingWithRetry"}]}}, 3),
    ],
)
async def test_the_template_is_written_after_the_sync(monkeypatch, tool, sync, left):
    monkeypatch.setattr(revert_suspension, "_POLL_SECONDS", 0)
    assert await count_reads_left(tool, sync, 5) == left


async def test_a_sync_that_does_not_end_does_not_block_the_revert(monkeypatch):
    monkeypatch.setattr(revert_suspension, "_SYNC_SECONDS", 0)
    assert await count_reads_left(APPLICATION, {"operation": {"sync": {}}}, 5) > 0


@pytest.mark.parametrize("tool", [APPLICATION, KUSTOMIZATION])
@pytest.mark.parametrize(("is_second", "resumptions"), [(False, 1), (True, 0)])
async def test_a_failed_revert_ends_only_its_own_suspension(monkeypatch, tool, is_second, resumptions):
    monkeypatch.setattr(revert_suspension, "_POLL_SECONDS", 0)
    owners = Owners(tool, {}, 0)
    owners.resume, suspension = mock.AsyncMock(), build_suspension(tool, owners)
    if is_second:
        async with suspension.hold(samples.canary()):
            pass
    with pytest.raises(errors.Rejected):
        async with suspension.hold(samples.canary()):
            raise errors.Rejected("forbidden")
    assert owners.resume.await_count == resumptions
