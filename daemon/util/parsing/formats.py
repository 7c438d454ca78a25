"""Parses and formats times (RFC 3339) and durations, for Kubernetes, Prometheus, Alertmanager and people."""

import datetime
import re
from typing import Any

_UNIT_SECONDS = {"ms": 0.001, "s": 1.0, "m": 60.0, "h": 3600.0, "d": 86400.0, "w": 604800.0, "y": 31536000.0}
_NUMBER_AND_UNIT = re.compile(r"(\d+(?:\.\d+)?)\s*(ms|[smhdwy])")
_NUMBER = re.compile(r"\d+(?:\.\d+)?", re.ASCII)
_MAX_DURATION_LENGTH = 40

_MAX_TIME = datetime.datetime.max.replace(tzinfo=datetime.UTC)
_MAX_PARSED_TIME = datetime.datetime(9999, 1, 1, tzinfo=datetime.UTC)


def parse_time(text: object) -> datetime.datetime | None:
    """Parses an RFC 3339 time into UTC, with microseconds. Returns None for an invalid time, and for Go's zero time
    (year 1).

    Times in the year 9999 become the beginning of that year, so that adding a duration does not overflow.
    """
    if not isinstance(text, str) or not text:
        return None
    try:
        time = datetime.datetime.fromisoformat(text)
        if time.year <= 1:
            return None
        time = time.replace(tzinfo=datetime.UTC) if time.tzinfo is None else time.astimezone(datetime.UTC)
        return min(time, _MAX_PARSED_TIME)
    except ValueError, OverflowError:
        return None


def format_time(time: datetime.datetime) -> str:
    """Formats a time as RFC 3339 with microseconds and ``Z``, which the API server accepts as ``date-time``."""
    return time.astimezone(datetime.UTC).isoformat(timespec="microseconds").replace("+00:00", "Z")


def add_seconds(time: datetime.datetime, seconds: float) -> datetime.datetime:
    """Adds seconds to a time. The result is limited to the end of the year 9999, because objects can contain any
    time."""
    try:
        return time + datetime.timedelta(seconds=seconds)
    except OverflowError:
        return _MAX_TIME


def is_digits(text: str) -> bool:
    """Whether the text consists of 0 to 9. ``str.isdigit`` also accepts characters that ``int`` refuses, such as ²."""
    return text.isascii() and text.isdigit()


def parse_duration(text: str) -> float:
    """Seconds of ``250ms``, ``30s``, ``1h30m`` or ``7d``. A number without a unit means seconds. Raises ValueError."""
    stripped = text.strip()
    if len(stripped) <= _MAX_DURATION_LENGTH:
        if _NUMBER.fullmatch(stripped):
            return float(stripped)
        parts = list(_NUMBER_AND_UNIT.finditer(stripped))
        if parts and "".join(part[0] for part in parts) == stripped:
            return sum(float(part[1]) * _UNIT_SECONDS[part[2]] for part in parts)
    raise ValueError(f"expected a duration such as 250ms, 30s or 1h30m, got {text[:_MAX_DURATION_LENGTH]!r}")


def duration_or_default(value: Any, default: float) -> float:
    """Seconds of a duration in a document. A missing or invalid value is the default."""
    if isinstance(value, int | float) and not isinstance(value, bool):
        return float(value)
    text = str(value).strip()
    # Prometheus and Alertmanager accept a text without a unit only if it is 0.
    if text[-1:].isdigit() and text != "0":
        return default
    try:
        return parse_duration(text)
    except ValueError:
        return default


def format_duration(seconds: float) -> str:
    """Formats seconds as a duration: 90 becomes ``1m30s``. Fractions of a second are kept."""
    if seconds < 60 or seconds != int(seconds):
        return f"{seconds:g}s"
    parts = []
    rest = int(seconds)
    for unit, size in (("h", 3600), ("m", 60), ("s", 1)):
        count, rest = divmod(rest, size)
        if count:
            parts.append(f"{count}{unit}")
    return "".join(parts)


def describe_duration(seconds: float) -> str:
    """Formats seconds for people, such as ``45 s``, ``12 min`` or ``2 h 5 min``."""
    if seconds < 120:
        return f"{seconds:.0f} s" if seconds >= 10 else f"{seconds:.1f} s"
    minutes = round(seconds / 60)
    if minutes < 120:
        return f"{minutes} min"
    hours, left = divmod(minutes, 60)
    return f"{hours} h {left} min" if left else f"{hours} h"
