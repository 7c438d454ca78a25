"""In which order the evidence of several rollbacks of one canary is stored."""

import asyncio
import math
from typing import Any

import pytest

from daemon.cluster.leader.election import Leadership
from daemon.follow_ups.evidence.task import EvidenceTask
from daemon.model.canary import Canary
from daemon.model.rollback import Rollback, StatusPatch
from daemon.model.rollback_status import EvidenceRecord
from daemon.util import errors
from tests.support.builders import samples
from tests.support.builders.task_context import task_context

OLD, NEW = samples.record(name="podinfo-rev1", uid="r-1"), samples.record(name="podinfo-rev2", uid="r-2")
EVIDENCE = EvidenceRecord("podinfo-rev2-evidence", samples.after(70), 1, ())


class Store:
    """Two rollbacks without evidence."""

    def canary(self, _: object) -> Canary:
        return samples.canary()

    def records(self, _: object) -> tuple[Rollback, ...]:
        return OLD, NEW


class EvidenceStore:
    """Cannot write the evidence of the old rollback."""

    def __init__(self) -> None:
        self.requested: list[str] = []

    async def save(self, _: Canary, record: Rollback, *, timeout: float) -> EvidenceRecord:
        self.requested.append(record.name)
        if record is OLD:
            raise errors.Unavailable("not now")
        return EVIDENCE

    def has_unwritten(self, _: Rollback) -> bool:
        return True


class Recorder:
    def __init__(self) -> None:
        self.updated: list[str] = []

    async def update(self, _: object, name: str, change: Any) -> None:
        assert change(NEW) == StatusPatch(evidence=EVIDENCE)
        self.updated.append(name)


async def test_a_failed_write_for_an_old_rollback_does_not_delay_the_evidence_of_a_new_one() -> None:
    evidence_store, recorder = EvidenceStore(), Recorder()
    unused: Any = None
    task = EvidenceTask(
        task_context(store=Store(), rollback_updater=recorder, clock=unused), evidence_store=evidence_store, timeout=1
    )
    with pytest.raises(errors.Unavailable, match="not now"):
        await task.work(samples.REF, Leadership(asyncio.get_running_loop().time, math.inf))
    assert evidence_store.requested == [NEW.name, OLD.name]
    assert recorder.updated == [NEW.name]
