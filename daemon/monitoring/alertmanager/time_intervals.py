"""The ``time_intervals`` of Alertmanager. Its API lists an alert as active while the route of the alert is muted."""

import calendar
import datetime
import zoneinfo
from collections.abc import Mapping
from typing import Any

from daemon.monitoring.alertmanager.alert_routing import RouteMatch
from daemon.util.parsing.lenient import list_mappings, list_texts

_WEEKDAYS = ("sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday")
_MONTHS = ("january", "february", "march", "april", "may", "june", "july", "august", "september", "october",
           "november", "december")  # fmt: skip
_NUMBERS = {name: number for number, name in (*enumerate(_WEEKDAYS), *enumerate(_MONTHS, 1))}


def is_muted(config: Mapping[str, Any], route: RouteMatch, now: datetime.datetime) -> bool:
    """Whether its time intervals mute a route at this time. An interval that cannot be read mutes it (invariant 8)."""
    try:
        is_active = not route.active_intervals or _is_in_any(config, route.active_intervals, now)
        return not is_active or _is_in_any(config, route.mute_intervals, now)
    except LookupError, OSError, ValueError:
        return True


def _is_in_any(config: Mapping[str, Any], names: tuple[str, ...], now: datetime.datetime) -> bool:
    return any(
        _contains(interval, now)
        for field in ("time_intervals", "mute_time_intervals")
        for _, named in list_mappings(config, field)
        if str(named.get("name")) in names
        for _, interval in list_mappings(named, "time_intervals")
    )


def _contains(interval: Mapping[str, Any], now: datetime.datetime) -> bool:
    location = str(interval.get("location") or "UTC")
    # `Local` is the time zone of Alertmanager's container, which is UTC by default.
    time = now.astimezone(datetime.UTC if location in {"UTC", "Local"} else zoneinfo.ZoneInfo(location))
    last_day = calendar.monthrange(time.year, time.month)[1]
    values = {"weekdays": time.isoweekday() % 7, "days_of_month": time.day, "months": time.month, "years": time.year}
    for field, value in values.items():
        ranges = [[_read_number(end, last_day) for end in text.split(":")] for text in list_texts(interval, field)]
        if ranges and not any(ends[0] <= value <= ends[-1] for ends in ranges):
            return False
    minute = 60 * time.hour + time.minute
    times = [one for _, one in list_mappings(interval, "times")]
    return not times or any(_read_minute(one["start_time"]) <= minute < _read_minute(one["end_time"]) for one in times)


def _read_number(text: str, last_day: int) -> int:
    """Reads one end of a range of weekdays, days, months or years. A negative day counts from the end of the month."""
    number = int(_NUMBERS.get(text.lower(), text))
    return last_day + 1 + number if number < 0 else number


def _read_minute(value: object) -> int:
    """Reads a time of day as minutes since midnight. It can be a number already, because YAML 1.1 reads ``17:00``
    without quotes as 1020."""
    hours, _, minutes = str(value).rpartition(":")
    return 60 * int(hours or 0) + int(minutes)
