"""The leader restores a redirected Service when its canary exists."""

import dataclasses
from typing import Any
from unittest.mock import AsyncMock

from daemon.cluster.leader.election import Leadership
from daemon.follow_ups.cleanup.restore_tasks import ServiceRestoreTask
from daemon.model.canary import Canary
from daemon.model.rollback import Condition, ConditionType, Rollback, RollbackPhase
from tests.support.builders import samples
from tests.support.builders.task_context import task_context


class Store:
    """A finished rollback with a redirected Service. Its canary can be missing."""

    def __init__(self) -> None:
        self.known: Canary | None = None
        fallback = Condition(ConditionType.FALLBACK_APPLIED, "write-rejected", "redirected", samples.after(70))
        self._record = samples.record(RollbackPhase.COMPLETED, conditions=(fallback,))

    def canary(self, _: object) -> Canary | None:
        return self.known

    def records(self, _: object) -> tuple[Rollback, ...]:
        return (self._record,)


class FallbackClient:
    def __init__(self) -> None:
        self.restored: list[tuple[str, str]] = []

    async def restore_service(self, _: object, namespace: str, service: str) -> None:
        self.restored.append((namespace, service))


async def test_a_service_is_restored_when_its_canary_exists_again() -> None:
    store: Any = Store()
    fallback_client: Any = FallbackClient()
    leadership = Leadership(lambda: 0.0, 1.0)
    task = ServiceRestoreTask(task_context(store=store, live=AsyncMock(), fallback_client=fallback_client))
    assert await task.work(samples.REF, leadership) is None
    assert task.concerns(samples.REF)
    store.known = samples.canary()
    assert await task.work(samples.REF, leadership) is None
    assert fallback_client.restored == [("shop", "podinfo-canary")]
    assert not task.concerns(samples.REF)


async def test_the_task_forgets_the_rollbacks_whose_records_are_deleted():
    store = Store()
    store.known = samples.canary()
    task = ServiceRestoreTask(task_context(store=store, live=AsyncMock(), fallback_client=FallbackClient()))
    for uid in ("first", "second", "third"):
        store._record = dataclasses.replace(store._record, uid=uid)
        await task.work(samples.REF, Leadership(lambda: 0.0, 1.0))
    assert task._restored == {(samples.REF, "third")}
