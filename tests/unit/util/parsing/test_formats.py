"""Parsing and formatting of durations and times."""

import datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st

from daemon.util.parsing import formats


@pytest.mark.parametrize(
    ("text", "seconds"),
    [("250ms", 0.25), ("30s", 30), (" 5m ", 300), ("1h30m", 5400), ("1.5h", 5400), ("7d", 604_800), ("1w", 604_800),
     ("90", 90), ("0", 0), ("10 s", 10)],
)  # fmt: skip
def test_valid_durations(text: str, seconds: float) -> None:
    assert formats.parse_duration(text) == seconds


@pytest.mark.parametrize("text", ["", "soon", "5 days", "-5s", "inf", "nan", "1e3", "s", "5m!", "²", "9" * 5000 + "s"])
def test_invalid_durations(text: str) -> None:
    with pytest.raises(ValueError, match="expected a duration such as"):
        formats.parse_duration(text)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("2026-11-23T07:00:00Z", "2026-11-23T07:00:00.000000Z"),
        ("2026-11-23T08:00:00+01:00", "2026-11-23T07:00:00.000000Z"),
        ("2026-11-23T07:00:00.123456789Z", "2026-11-23T07:00:00.123456Z"),
        ("2026-11-23T07:00:00", "2026-11-23T07:00:00.000000Z"),
        ("0001-01-01T00:00:00Z", None),
        ("9999-12-31T23:59:59-05:00", None),
        ("noon", None),
        ("", None),
        (None, None),
        (5, None),
    ],
)
def test_times_are_normalized_and_invalid_times_are_none(text: object, expected: str | None) -> None:
    time = formats.parse_time(text)
    assert (None if time is None else formats.format_time(time)) == expected


@given(st.datetimes(datetime.datetime(3, 1, 1), datetime.datetime(9998, 1, 1), timezones=st.timezones()))  # noqa: DTZ001
def test_a_formatted_time_is_parsed_to_the_same_time(time: datetime.datetime) -> None:
    # Compared in UTC: Python finds a time in a fold of its own zone equal to none of another.
    assert formats.parse_time(formats.format_time(time)) == time.astimezone(datetime.UTC)
