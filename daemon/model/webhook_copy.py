"""The copy of Pullback's webhooks in a Flagger ``Canary``. The annotation ``pullback.dev/webhooks`` stores it as JSON.

A deployment replaces the whole list of webhooks, but keeps an annotation that its manifest does not name.
The copy has the URLs as they are. So the daemon hands out no password, and writes only what a client with
access to the copy could write itself.
"""

import dataclasses
import json
from collections.abc import Mapping, Sequence
from typing import Any

from daemon.util.parsing import json_reader
from daemon.util.parsing.lenient import count, mapping, sequence, text

ANNOTATION = "pullback.dev/webhooks"

Webhook = Mapping[str, Any]

_NEEDED = ("rollback", "confirm-traffic-increase", "confirm-promotion")
"""Rollbacks and holds need these. A manifest that has them decides by itself about the other types."""


@dataclasses.dataclass(frozen=True, slots=True)
class WebhookCopy:
    webhooks: tuple[Webhook, ...] = dataclasses.field(hash=False, repr=False)
    follows_annotation: bool = False
    """The ``Canary`` has had ``pullback.dev/detection``, so the protection ends with that annotation."""
    release: str = ""
    restorations: int = 0
    """How often the daemon has put the webhooks back during ``release``."""
    is_reported: bool = False
    """People have been told that a tool keeps removing them."""

    def find_lost(self, present: Sequence[Webhook]) -> list[Webhook]:
        """``present`` are the webhooks of the ``Canary`` that call Pullback."""
        types = [webhook.get("type") for webhook in present]
        missing = [webhook for webhook in self.webhooks if webhook.get("type") not in types]
        return missing if any(webhook.get("type") in _NEEDED for webhook in missing) else []

    def dump(self) -> str:
        return json.dumps({
            "webhooks": self.webhooks,
            "followsAnnotation": self.follows_annotation,
            "release": self.release,
            "restorations": self.restorations,
            "reported": self.is_reported,
        })  # fmt: skip


def read(value: str | None) -> WebhookCopy | None:
    """An unreadable value counts as absent, so the daemon makes a new copy."""
    try:
        fields = json_reader.loads(value or "{}")
        webhooks = tuple(map(mapping, sequence(fields["webhooks"])))
    except LookupError, RecursionError, TypeError, ValueError:
        return None
    return WebhookCopy(
        webhooks,
        fields.get("followsAnnotation") is True,
        text(fields.get("release")),
        count(fields.get("restorations")),
        fields.get("reported") is True,
    )
