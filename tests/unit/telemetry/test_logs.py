"""Log lines about repeated drift corrections, and tracebacks."""

import dataclasses
import io
import sys
from typing import Any

import pytest
from structlog.testing import capture_logs

from daemon.model.gitops import GitOpsOwner, WeightDrift
from daemon.model.resources import CANARIES, ROLLBACKS
from daemon.model.rollback_status import FollowUpKind
from daemon.model.steps import SetRouteToZero, StepResult
from daemon.telemetry.logs import Logs, configure
from daemon.util import errors
from tests.support.builders import samples

APPS = GitOpsOwner(FollowUpKind.KUSTOMIZATION, "flux-system", "apps")
BY = WeightDrift(APPS, "kustomize-controller", samples.ROUTE, "add this")
ROUTE = dataclasses.replace(samples.route(), writers=("kustomize-controller",))


@pytest.fixture(autouse=True)
def log_all_levels() -> None:
    """A logger keeps the level of its first use, which can be in another test."""
    configure(level="debug", style="json")


def log_drift(
    logs: Logs, first: int, last: int, by: WeightDrift | None = BY, route: Any = ROUTE
) -> list[tuple[int, Any]]:
    with capture_logs() as lines:
        for times in range(first, last + 1):
            logs.drift_corrected(samples.REF, route, by, times)
    return [(one["times"], one.get("advice")) for one in lines if one["event"] == "weight.drift_corrected"]


def test_drift_is_logged_first_and_then_when_its_count_has_doubled() -> None:
    assert log_drift(Logs(), 1, 20) == [(1, "add this"), (2, None), (4, None), (8, None), (16, None)]


def test_drift_is_counted_by_writer() -> None:
    logs = Logs()
    log_drift(logs, 1, 3)
    assert log_drift(logs, 4, 5, None, samples.route()) == [(1, None), (2, None)]
    assert log_drift(logs, 6, 6) == [(4, None)]


def test_the_count_starts_again_for_the_next_rollback() -> None:
    logs = Logs()
    log_drift(logs, 1, 6)
    assert log_drift(logs, 1, 2) == [(1, "add this"), (2, None)]


def test_a_total_that_repeats_during_the_write_of_the_record_is_no_new_rollback():
    logs = Logs()
    log_drift(logs, 1, 3)
    assert log_drift(logs, 3, 3) == [(4, None)]


def test_steps_of_drift_corrections_are_logged_at_debug_level() -> None:
    logs = Logs()
    assert ROUTE.zero is not None
    result = StepResult(SetRouteToZero(ROUTE.zero, samples.canary().backends), samples.after(80))
    with capture_logs() as lines:
        logs.step_done(samples.REF, result)
        logs.drift_corrected(samples.REF, ROUTE, BY, 1)
        logs.step_done(samples.REF, result)
    assert [one["log_level"] for one in lines if one["event"] == "step.done"] == ["info", "debug"]


@pytest.mark.parametrize("style", ["json", "console"])
def test_a_traceback_contains_no_local_variables(style: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Local variables can be keys of incident services and secrets of webhooks."""
    written = io.StringIO()
    monkeypatch.setattr(sys, "stderr", written)
    configure(level="debug", style=style)

    def deliver(routing_key: str) -> None:
        raise OverflowError(f"a date of {len(routing_key)} digits")

    try:
        deliver("GN1TU0R"[::-1])  # the console format shows this line
    except OverflowError as error:
        Logs().reconcile_failed(samples.REF, error)
    assert "a date of 7 digits" in written.getvalue()
    assert "deliver" in written.getvalue()
    assert "R0UT1NG" not in written.getvalue()


@pytest.mark.parametrize(
    ("resource", "state", "level"),
    [(CANARIES, "absent: 404", "info"), (CANARIES, "denied: 403", "warning"), (ROLLBACKS, "absent: 404", "warning")],
)
def test_an_optional_kind_that_is_not_installed_is_no_warning(resource, state, level):
    with capture_logs() as lines:
        Logs().watch_changed(str(resource), "shop", state)
    assert [one["log_level"] for one in lines] == [level]


@pytest.mark.parametrize(("error", "level"), [(errors.Conflict, "debug"), (errors.Rejected, "warning")])
def test_a_conflict_with_another_replica_is_no_warning(error, level):
    result = StepResult(SetRouteToZero(ROUTE.zero, samples.canary().backends), samples.after(80), error("no"))
    with capture_logs() as lines:
        Logs().step_done(samples.REF, result)
    assert [(line["event"], line["log_level"]) for line in lines] == [("step.failed", level)]
