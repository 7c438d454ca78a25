"""Pullback's own suspension of a Flagger ``Canary``. The annotation ``pullback.dev/suspension`` stores it as JSON.

The annotation and the field are always written together. So a field without its annotation is the team's, and an
annotation without its field shows that another client has undone the suspension.
"""

import dataclasses
import enum
import json

from daemon.util.parsing import json_reader

ANNOTATION = "pullback.dev/suspension"


class Switch(enum.StrEnum):
    """A field of the ``Canary`` that stops Flagger before it calls a webhook or writes a weight."""

    SUSPEND = "suspend"
    """Flagger then reads nothing, so it sees neither a fix nor pods that miss their progress deadline."""
    READY_THRESHOLD = "canaryReadyThreshold"
    """Above 100%, the pods are never ready enough. Flagger still sees a fix, and keeps its progress deadline."""


@dataclasses.dataclass(frozen=True, slots=True)
class Suspension:
    """It stays until the end of ``release``, which is ``Canary.release``."""

    release: str
    has_passed_start: bool = False
    """The team's webhooks have allowed the first weight of this release, so Pullback may write that weight."""
    switch: Switch | None = None
    """None while Flagger runs."""
    original: int | None = None
    """The team's value of the switch. None if the field was absent."""
    is_undone: bool = dataclasses.field(default=False, compare=False)
    """Another client has set the switch since. The object shows that, so it is not stored."""

    @property
    def is_in_force(self) -> bool:
        return self.switch is not None and not self.is_undone

    def dump(self) -> str:
        fields = {"hasPassedStart": self.has_passed_start, "field": self.switch, "original": self.original}
        return json.dumps({"release": self.release, **fields})


def read(value: str | None) -> Suspension | None:
    """An unreadable value belongs to no release, so the leader removes it."""
    if not value:
        return None
    try:
        fields = json_reader.loads(value)
        switch, original = fields["field"], fields["original"]
        return Suspension(
            str(fields["release"]),
            fields["hasPassedStart"] is True,
            Switch(switch) if switch else None,
            original if isinstance(original, int) else None,
        )
    except LookupError, RecursionError, TypeError, ValueError:
        return Suspension("(unreadable)")
