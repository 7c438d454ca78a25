"""Parsing of ``Lease`` objects with invalid fields."""

from typing import Any

import pytest

from daemon.cluster.leader.clients import read_lease
from daemon.util import errors


def document(**spec: Any) -> dict[str, Any]:
    return {"metadata": {"resourceVersion": "7"}, "spec": spec}


@pytest.mark.parametrize("spec", [{}, None, [], "text", {"holderIdentity": None, "renewTime": None}])
def test_a_lease_without_a_holder(spec: Any) -> None:
    record = read_lease({"metadata": {"resourceVersion": "7"}, "spec": spec})
    assert (record.holder, record.duration_seconds, record.transitions, record.renewed_at) == ("", 0, 0, None)
    assert read_lease({"metadata": {"resourceVersion": "7"}}).holder == ""


@pytest.mark.parametrize("number", ["soon", [], {}, -5, True, 1.5, None])
def test_invalid_numbers_count_as_absent(number: Any) -> None:
    record = read_lease(document(holderIdentity="other", leaseDurationSeconds=number, leaseTransitions=number))
    assert (record.holder, record.duration_seconds, record.transitions) == ("other", 0, 0)


@pytest.mark.parametrize("time", ["yesterday", 5, [], "0001-01-01T00:00:00Z", "9999-12-31T23:59:59-23:59"])
def test_invalid_times_count_as_absent(time: Any) -> None:
    assert read_lease(document(holderIdentity="other", renewTime=time, acquireTime=time)).renewed_at is None


@pytest.mark.parametrize("answer", [{}, {"metadata": None}, {"metadata": {}}, {"kind": "Status", "metadata": {}}])
def test_a_response_without_a_resource_version_is_an_error(answer: dict[str, Any]) -> None:
    with pytest.raises(errors.ExternalError):
        read_lease(answer)
