"""When a finding about a canary's requests leads to a rollback."""

import dataclasses
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest

from daemon.detection.task import DetectionTask
from daemon.model.measurements import RequestFinding
from daemon.model.rollback import Rollback, RollbackPhase, Trigger
from daemon.rollback.reconcile_state import ReconcileStates
from daemon.util import errors
from tests.support.builders import samples
from tests.support.builders.task_context import task_context

_COMPLETED = dataclasses.replace(
    samples.record(RollbackPhase.COMPLETED), trigger=Trigger.DETECTION, revision=samples.canary().revision
)


def _task(records: list[Rollback], *, dry_run: bool = False) -> DetectionTask:
    found = RequestFinding("18 of 240 requests failed", is_latency=False)
    store: Any = SimpleNamespace(canary=lambda _: samples.canary(), records=lambda _: records)
    monitor: Any = SimpleNamespace(finding=lambda _: found, profile=lambda _: SimpleNamespace(acts=True))
    unused: Any = None
    return DetectionTask(
        task_context(store=store, states=ReconcileStates(), rollback_client=unused, clock=unused, dry_run=dry_run),
        monitor=monitor,
    )


@pytest.mark.parametrize(
    ("records", "dry_run", "acts"),
    [
        ([], False, True),
        ([dataclasses.replace(_COMPLETED, phase=RollbackPhase.ZEROED)], False, False),
        ([_COMPLETED], False, True),
        ([_COMPLETED], True, False),
        ([dataclasses.replace(_COMPLETED, released_by="ada")], False, False),
        ([dataclasses.replace(_COMPLETED, released_by="ada", revision="another")], False, True),
    ],
    ids=["first", "active", "traffic again", "dry run", "released by a person", "released for another revision"],
)
def test_a_finding_leads_to_a_rollback(records: list[Rollback], dry_run: bool, acts: bool) -> None:
    assert _task(records, dry_run=dry_run).concerns(samples.canary().ref) is acts


@pytest.mark.parametrize("dry_run", [False, True])
async def test_a_finding_starts_a_pass_although_its_record_is_refused(dry_run):
    canary, states = samples.canary(), ReconcileStates()
    store = Mock(canary=lambda _: canary, records=lambda _: [], put_answer=lambda write: write)
    task = DetectionTask(
        task_context(
            store=store,
            rollback_client=Mock(create=AsyncMock(side_effect=errors.Rejected("exceeded quota"))),
            clock=Mock(now=lambda: samples.after(0)),
            dry_run=dry_run,
            states=states,
        ),
        monitor=Mock(finding=lambda _: RequestFinding("18 of 240 requests failed", is_latency=False)),
    )

    with pytest.raises(errors.Rejected):
        await task.work(canary.ref, Mock())

    assert [one.request.trigger for one in states.active()] == ([] if dry_run else [Trigger.DETECTION])
    assert store.notify.called is not dry_run
