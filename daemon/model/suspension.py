"""Pullback's own suspension of a Flagger ``Canary``. The annotation ``pullback.dev/suspension`` stores it as JSON.

The annotation says why Pullback has borrowed a switch, and outlasts that loan until the end of the release.
If it names a switch whose loan is not active, another client has undone the suspension.
"""

import dataclasses
import enum
import json
from collections.abc import Set

from daemon.model import loans
from daemon.model.loans import Loan
from daemon.util.parsing import json_reader

ANNOTATION = "pullback.dev/suspension"


class Switch(enum.StrEnum):
    """A field of the ``Canary`` that stops Flagger before it calls a webhook or writes a weight."""

    SUSPEND = "suspend"
    """With this switch, Flagger reads nothing, so it sees neither a fix nor pods that miss their progress deadline."""
    READY_THRESHOLD = "canaryReadyThreshold"
    """Above 100%, the pods are never ready enough. Flagger still sees a fix, and keeps its progress deadline."""

    @property
    def loan(self) -> Loan:
        return loans.SUSPEND if self is Switch.SUSPEND else loans.READY_THRESHOLD


@dataclasses.dataclass(frozen=True, slots=True)
class Suspension:
    """Pullback's own suspension of Flagger. It stays until the end of ``release``, which is ``Canary.release``."""

    release: str
    has_passed_start: bool = False
    """The team's webhooks have allowed the first weight of this release, so Pullback may write that weight."""
    switch: Switch | None = None
    """The field that stops Flagger. None while Flagger runs."""
    is_undone: bool = dataclasses.field(default=False, compare=False)
    """Another client has set the switch since. The object shows that, so it is not stored."""

    @property
    def is_in_force(self) -> bool:
        return self.switch is not None and not self.is_undone

    def dump(self) -> str:
        return json.dumps({"release": self.release, "hasPassedStart": self.has_passed_start, "field": self.switch})


def read(value: str | None, borrowed: Set[Loan]) -> Suspension | None:
    """Parses the annotation ``pullback.dev/suspension``, and compares it with the ``borrowed`` fields.

    A borrowed switch that the annotation does not explain belongs to no release, so the leader gives it back.
    """
    stored = _parse(value) if value else None
    for switch in Switch:
        if switch.loan in borrowed and (stored is None or stored.switch is not switch):
            return Suspension("(unknown)", switch=switch)
    if stored is None or stored.switch is None:
        return stored
    return dataclasses.replace(stored, is_undone=stored.switch.loan not in borrowed)


def _parse(value: str) -> Suspension:
    try:
        fields = json_reader.loads(value)
        switch = Switch(fields["field"]) if fields["field"] else None
        return Suspension(str(fields["release"]), fields["hasPassedStart"] is True, switch)
    except LookupError, RecursionError, TypeError, ValueError:
        return Suspension("(unknown)")
