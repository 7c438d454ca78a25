"""Expected values in a JSON response."""

from typing import Any

import pytest

from daemon.release.gates.checks.http import Expectation, Response


def problem(expected: dict[str, Any], body: bytes, **more: Any) -> str:
    given: dict[str, Any] = {"status": ((200, 299),), "contains": (), "matches": None, "latency": None, **more}
    return Expectation(json=expected, **given).find_problem(Response(200, body, True, 0.01))


@pytest.mark.parametrize(
    ("expected", "body"),
    [
        ({"status": "ok"}, b'{"status": "ok"}'),
        ({"items.1.id": 7}, b'{"items": [{}, {"id": 7}]}'),
        ({"a": None}, b'{"a": null}'),
        ({"a": {"b": [1]}}, b'{"a": {"b": [1]}}'),
        ({"0": 1}, b"[1]"),
        ({"n": 1}, b'{"n": 1.0}'),
    ],
)
def test_expected_json(expected: dict[str, Any], body: bytes) -> None:
    assert problem(expected, body) == ""


@pytest.mark.parametrize(
    ("expected", "body", "expected_problem"),
    [
        ({"status": "ok"}, b'{"status": "bad"}', 'expected status to be "ok", got another value'),
        ({"a.b": 1}, b'{"a": 1}', "expected a.b to be 1, got no such field"),
        ({"a": None}, b"{}", "expected a to be null, got no such field"),
        ({"a": True}, b'{"a": 1}', "expected a to be true, got another value"),
        ({"a": 1}, b'{"a": true}', "expected a to be 1, got another value"),
        ({"a.9": 1}, b'{"a": [1]}', "expected a.9 to be 1, got no such field"),
        ({"a": 1}, b"<html>", "expected JSON, got 200 with a body that is not JSON"),
        ({"a": 1}, b"", "expected JSON, got 200 with an empty body"),
        ({"a": 1}, b"[" * 100_000, "expected JSON, got 200 with a body that is not JSON"),
    ],
)
def test_other_json(expected: dict[str, Any], body: bytes, expected_problem: str) -> None:
    assert problem(expected, body).startswith(expected_problem)
