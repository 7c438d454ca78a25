"""Fixtures for the tests of several features."""

import pytest

from daemon.detection.policy.pacing import read_cost
from tests.support.cluster import write_guard


@pytest.fixture
def prompt_reads(monkeypatch):
    """The daemon reads the pods at its interval, also on a busy machine.

    It spares a pod that answers slowly: 50 ms cause a pause of 3 to 12 seconds. The pods of these tests share the event
    loop with the daemon, so the time of their answers shows only the load of the machine. Unit tests check the pauses.
    """
    monkeypatch.setattr(read_cost, "ACTING_SHARE", 1.0)
    monkeypatch.setattr(read_cost, "REPORTING_SHARE", 1.0)


@pytest.fixture(autouse=True)
def unlisted_writes():
    """Each test also checks invariant 31 for the code that it runs."""
    with pytest.MonkeyPatch.context() as patched:
        found = write_guard.watch_writes(patched)
        yield found
    assert not found, "add these fields to daemon/model/loans.py, and give them back"
