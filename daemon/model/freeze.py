"""A freeze is a pause that ``pullback pause --all`` gives to many canaries. ``pullback.dev/freeze`` stores it as JSON.

It restricts as every pause does. It has an annotation of its own, so that its end leaves a single pause alone, and so
that a rollback, which ends the single pause of a Rollout, does not let the next release through.

Without a controller, the annotation is on the stable Service, because a pipeline can delete every other object.
"""

import dataclasses
import json

from daemon.util.parsing import json_reader
from daemon.util.parsing.lenient import field_text, mapping
from daemon.util.parsing.text import truncate_line

NEXT_RELEASE = "next"
"""In place of the release that may pass, until the leader has seen its analysis. Only under a controller."""
_MAX_TEXT_LENGTH = 1000


@dataclasses.dataclass(frozen=True, slots=True, order=True)
class Freeze:
    by: str
    reason: str

    def dump(self) -> str:
        return json.dumps({"by": self.by, "reason": self.reason})

    def __str__(self) -> str:
        return f"frozen by {self.by or 'a person'}" + (f": {self.reason}" if self.reason else "")


def read_freeze(value: str | None) -> Freeze | None:
    """An unreadable value freezes too: that is the safe interpretation."""
    if not value:
        return None
    try:
        fields = mapping(json_reader.loads(str(value).encode()))
    except RecursionError, ValueError:
        fields = {}
    return Freeze(*(truncate_line(field_text(fields, name), _MAX_TEXT_LENGTH) for name in ("by", "reason")))
