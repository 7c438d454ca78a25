"""A replica does not overwrite the progress that another replica has written."""

import asyncio
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

from daemon.model.rollback import Rollback, RollbackPhase, StatusPatch, Timeline
from daemon.model.rollback_status import EvidenceRecord
from daemon.model.steps import AbortRollout, Plan, RemoveAlertPause, StepResult, UpdateRollback
from daemon.rollback.executor import Executor
from daemon.util import errors
from daemon.util.concurrency import ranks as named
from tests.support.builders import samples

PLANNED = samples.record(RollbackPhase.PROVED)
COMPLETED = StatusPatch(phase=RollbackPhase.COMPLETED)


class RollbackClient:
    """Remembers the versions that were updated."""

    def __init__(self) -> None:
        self.versions: list[str] = []

    async def update_status(self, _namespace: str, _name: str, _: StatusPatch, *, resource_version: str) -> Rollback:
        self.versions.append(resource_version)
        return PLANNED

    async def read(self, _namespace: str, _name: str) -> Rollback | None:
        return None


async def execute(latest: Rollback) -> tuple[list[str], StepResult]:
    """Executes a plan that was made for ``PLANNED`` when the store has ``latest``."""
    rollback_client = RollbackClient()
    store: Any = SimpleNamespace(record=lambda _ref, _name: latest, put_answer=lambda request: request)
    clock: Any = SimpleNamespace(now=lambda: samples.after(90))
    unused: Any = None
    executor = Executor(
        store=store,
        rollback_client=rollback_client,  # type: ignore[arg-type]
        clock=clock,
        routes=unused,
        canaries=unused,
        fallback_client=unused,
        live=AsyncMock(),
    )
    result = await executor.execute(Plan((UpdateRollback(PLANNED, COMPLETED),)), lambda _: None, confirm=AsyncMock())
    return rollback_client.versions, result.steps[0]


async def test_an_update_fails_if_another_replica_has_completed_the_rollback() -> None:
    completed = samples.record(
        RollbackPhase.COMPLETED, resource_version="12", timeline=Timeline(completed_at=samples.after(80))
    )
    versions, step = await execute(completed)
    assert versions == []
    assert isinstance(step.error, errors.Conflict)


async def test_evidence_written_by_the_leader_does_not_prevent_an_update() -> None:
    evidence = EvidenceRecord("podinfo-evidence", samples.after(80), 1, ())
    versions, step = await execute(samples.record(RollbackPhase.PROVED, resource_version="12", evidence=evidence))
    assert (versions, step.error) == (["12"], None)


async def test_each_step_names_the_rank_of_its_write():
    ranks = {}

    def write(name):
        return AsyncMock(
            side_effect=lambda *_, **__: ranks.update({name: named.current(named.Rank.PROGRESS).name}) or PLANNED
        )

    executor = Executor(
        store=SimpleNamespace(put_answer=lambda request: request, record=lambda *_: PLANNED),
        rollback_client=SimpleNamespace(update_status=write("status")),
        clock=SimpleNamespace(now=lambda: samples.after(90)),
        routes=None,
        canaries=SimpleNamespace(abort=write("abort"), remove_alert_pauses=write("pause")),
        fallback_client=None,
        live=None,
    )
    steps = UpdateRollback(PLANNED, COMPLETED), RemoveAlertPause(samples.REF, ("a1",)), AbortRollout(samples.REF)

    await executor.execute(Plan(steps), lambda _: None, confirm=AsyncMock())

    assert ranks == {"abort": "TRAFFIC", "pause": "INTENT", "status": "PROGRESS"}


async def test_a_task_that_begins_during_a_route_write_does_not_get_its_rank():
    async def read_rank():
        return named.current(named.Rank.PROGRESS)

    with named.ranked(named.Rank.TRAFFIC):
        assert (await read_rank(), await asyncio.create_task(read_rank())) == (named.Rank.TRAFFIC, named.Rank.PROGRESS)
