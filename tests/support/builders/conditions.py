"""Adds conditions to records."""

import dataclasses

from daemon.model.rollback import Condition, ConditionType, Rollback, RollbackPhase
from tests.support.builders import samples

PHASES = {
    ConditionType.ZEROED: RollbackPhase.ZEROED,
    ConditionType.PROVED: RollbackPhase.PROVED,
    ConditionType.ESCALATED: RollbackPhase.ESCALATED,
    ConditionType.COMPLETED: RollbackPhase.COMPLETED,
}


def with_condition(record: Rollback, condition: ConditionType, at: float, reason: str = "AlertFires") -> Rollback:
    """Return the record with one more condition."""
    field = {ConditionType.ZEROED: "zeroed_at", ConditionType.PROVED: "proved_at",
        ConditionType.ESCALATED: "escalated_at",
             ConditionType.COMPLETED: "completed_at"}[condition]  # fmt: skip
    time = samples.after(at)
    return dataclasses.replace(
        record,
        phase=PHASES[condition],
        timeline=dataclasses.replace(record.timeline, **{field: time}),
        conditions=(*record.conditions, Condition(condition, reason, f"condition {condition}", time)),
        message=f"condition {condition}",
    )
