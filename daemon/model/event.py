"""What Kubernetes or a controller has reported about an object."""

import datetime
from typing import NamedTuple


class _Report(NamedTuple):
    at: datetime.datetime
    """When the event last happened."""
    reason: str
    message: str


class Event(_Report):
    container: str = ""
    """The container that the event is about, or empty for the whole object. This attribute is no part of the tuple."""
