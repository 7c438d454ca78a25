"""Finds out how far the clock of a controller differs from the API server's (invariant 23).

A controller writes its own time into the status, and the API server notes in ``managedFields`` when it has got that
write. A stated time that is later proves that the controller's clock is ahead. An earlier one can also come from a slow
write, or from a write that has stated no time.
"""

import datetime
from collections.abc import Mapping
from typing import Any

from daemon.util.parsing import formats
from daemon.util.parsing.lenient import at, mapping, sequence

_NONE = datetime.timedelta()
_ROUNDING = datetime.timedelta(seconds=1)
_MAX_DIFFERENCE = datetime.timedelta(hours=1)
"""The largest difference that counts as one of clocks. A larger one has another cause, such as a restored backup."""
_TIME_FIELDS = ("lastTransitionTime", "lastUpdateTime")


def read_lead(document: Mapping[str, Any]) -> datetime.timedelta:
    """How far the controller's clock is at least ahead of the API server's."""
    return max(_NONE, _read_difference(document))


def read_lag(document: Mapping[str, Any]) -> datetime.timedelta:
    """How long after the latest time that it states the status was stored."""
    return max(_NONE, -_read_difference(document))


def read_time(value: object, lead: datetime.timedelta) -> datetime.datetime | None:
    """Converts a time that the controller has stated to the clock of the API server."""
    time = formats.parse_time(value)
    return time and time - lead


def read_write_time(document: Mapping[str, Any]) -> datetime.datetime | None:
    """When the API server has stored the controller's last status. Other writers of a status leave its conditions."""
    entries = sequence(at(document, "metadata", "managedFields"))
    owners = (entry for entry in entries if "f:conditions" in mapping(at(entry, "fieldsV1", "f:status")))
    return max(filter(None, (formats.parse_time(at(entry, "time")) for entry in owners)), default=None)


def read_stated_time(document: Mapping[str, Any]) -> datetime.datetime | None:
    """The latest time that the controller has stated in the status, by its own clock."""
    status = mapping(document.get("status"))
    parts = (status, *sequence(status.get("conditions")))
    stated = (formats.parse_time(at(part, field)) for part in parts for field in _TIME_FIELDS)
    return max(filter(None, stated), default=None)


def _read_difference(document: Mapping[str, Any]) -> datetime.timedelta:
    written_at = read_write_time(document)
    difference = (read_stated_time(document) or written_at) - written_at if written_at else _NONE
    return difference if _ROUNDING < abs(difference) < _MAX_DIFFERENCE else _NONE
