"""What Kubernetes or a controller has reported about an object."""

import datetime
from typing import NamedTuple


class _Report(NamedTuple):
    at: datetime.datetime
    """When it last happened."""
    reason: str
    message: str


class Event(_Report):
    container: str = ""
    """Empty if it is about the whole object. It is no part of the tuple."""
