"""The context of a leader task. A task that uses a part which its test has not given gets an AttributeError."""

import dataclasses

from daemon.rollback.context import TaskContext


def task_context(**given):
    missing = {field.name: object() for field in dataclasses.fields(TaskContext)}
    return TaskContext(**missing | {"dry_run": False} | given)
