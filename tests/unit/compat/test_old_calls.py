"""Programs that were written against the earlier layout and the earlier core keep working."""

import dataclasses
import importlib
import inspect
from types import SimpleNamespace

import pytest

from daemon import errors
from daemon.compat.module_names import MODULES
from daemon.compat.names import COMPARISON_FIELDS
from daemon.core.cluster.policy import revisions
from daemon.core.rollback import reconciler
from daemon.core.rollback.policy.active_rollback import State
from daemon.core.rollback.reconcile_state import ReconcileState
from daemon.core.rollback.rollback_start import start_rollback
from daemon.features.detection.policy.detection import Comparison
from daemon.model.decision import CanarySnapshot
from tests.support.builders import samples


def test_the_route_client_of_a_hold_task_can_be_read():
    from daemon.features.holds.task import HoldTask  # noqa: PLC0415

    others = dict.fromkeys(("store", "snapshots", "monitor", "annotate", "revision_recorder", "clock", "observer"))
    client = object()
    assert HoldTask(route_client=client, live=SimpleNamespace(revisions=None), **others).route_client is client


@pytest.mark.parametrize("name", MODULES)
def test_every_old_path_can_be_imported(name):
    assert importlib.import_module(f"daemon.{name}").__name__.startswith("daemon.")


def test_an_old_path_is_the_same_module_as_its_successor():
    assert importlib.import_module("daemon.controller.reconciler") is reconciler
    assert reconciler.__spec__.name == "daemon.core.rollback.reconciler"


def test_a_divided_module_reads_and_patches_the_names_of_all_parts(monkeypatch):
    old = importlib.import_module("daemon.policy.revision_updates")
    assert old.find_current is revisions.find_current
    assert {"find_current", "update_record"} <= set(old.__all__)
    monkeypatch.setattr(old, "find_current", print)
    assert revisions.find_current is print
    monkeypatch.undo()
    assert revisions.find_current.__name__ == old.find_current.__name__ == "find_current"


def test_a_snapshot_takes_and_gives_its_earlier_fields():
    since = samples.after(1)
    snapshot = CanarySnapshot(samples.after(2), None, None, (), True, (), None, None, since, write_refused="no")
    assert (snapshot.zero.since, snapshot.zero_since, snapshot.writes.refused) == (since, since, "no")
    changed = dataclasses.replace(snapshot, applied_fallback="scaled")
    assert (changed.applied_fallback, changed.write_refused, snapshot.applied_fallback) == ("scaled", "no", "")


def test_the_earlier_fields_of_the_reconcile_state_describe_its_rollback():
    state = ReconcileState(samples.REF, samples.request(), durable=True, accepted=True)
    assert (state.rollback.state, state.rollback.is_recorded, state.was_zero) == (State.ZEROING, True, False)
    state.was_zero = True
    state.record_failed_write(errors.AdmissionFailed("webhook"), samples.after(1), samples.after(2))
    assert (state.rollback.state, state.write_refused) == (State.HOLDING, "webhook")
    state.begin_rollback(samples.request(), durable=False, accepted=False)
    assert (state.accepted, state.write_refused, state.writes_fail_since) == (False, "", None)
    state.end_rollback()
    assert (state.request, state.durable, state.is_empty) == (None, False, True)


def test_an_adapted_coroutine_function_stays_one():
    assert inspect.iscoroutinefunction(start_rollback)


def test_each_released_field_of_a_comparison_can_be_read():
    assert [name for name in COMPARISON_FIELDS if not hasattr(Comparison(), name)] == []
