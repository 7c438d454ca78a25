"""The copy of Pullback's webhooks in a Flagger ``Canary``. The annotation ``pullback.dev/webhooks`` stores it as JSON.

A deployment replaces the whole list of webhooks, but keeps an annotation that its manifest does not name.
The copy has the URLs as they are. So the daemon hands out no password, and writes only what a client with
access to the copy could write itself.
It restores nothing on another object than its own, and no webhook with the credentials of another namespace.
"""

import dataclasses
import json
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from daemon.util.parsing import json_reader
from daemon.util.parsing.lenient import count, mapping, sequence, text
from daemon.util.parsing.urls import split_url

ANNOTATION = "pullback.dev/webhooks"

type Webhook = Mapping[str, Any]

_NEEDED = ("rollback", "confirm-traffic-increase", "confirm-promotion")
"""The types of the webhooks that rollbacks and holds need. A manifest that has them decides by itself about the other
types."""


@dataclasses.dataclass(frozen=True, slots=True)
class WebhookCopy:
    webhooks: tuple[Webhook, ...] = dataclasses.field(hash=False, repr=False)
    follows_annotation: bool = False
    """The ``Canary`` has had ``pullback.dev/detection``, so the protection ends with that annotation."""
    release: str = ""
    restorations: int = 0
    """How often the daemon has put the webhooks back during ``release``."""
    is_reported: bool = False
    """People have been told that a tool keeps removing the webhooks."""

    def find_lost(self, present: Sequence[Webhook]) -> list[Webhook]:
        """The webhooks of the copy that the ``Canary`` has lost, if a needed one is among them. ``present`` are its
        webhooks that call Pullback."""
        types = [webhook.get("type") for webhook in present]
        missing = [webhook for webhook in self.webhooks if webhook.get("type") not in types]
        return missing if any(webhook.get("type") in _NEEDED for webhook in missing) else []

    def dump(self, namespace: str, name: str) -> str:
        return json.dumps(
            {
                "object": f"{namespace}/{name}",
                "webhooks": self.webhooks,
                "followsAnnotation": self.follows_annotation,
                "release": self.release,
                "restorations": self.restorations,
                "reported": self.is_reported,
            }
        )


def select_usable(webhooks: Iterable[Webhook], namespace: str) -> tuple[Webhook, ...]:
    """The webhooks whose URL has no user of another namespace. The user in the URL is the namespace for which Pullback
    accepts the password."""
    return tuple(one for one in webhooks if split_url(text(one.get("url"))).username in {None, namespace})


def read(value: str | None, namespace: str, name: str) -> WebhookCopy | None:
    """Parses the annotation ``pullback.dev/webhooks``. An unreadable value counts as absent, so the daemon makes a new
    copy."""
    try:
        fields = json_reader.loads(value or "{}")
        webhooks = select_usable(map(mapping, sequence(fields["webhooks"])), namespace)
    except LookupError, RecursionError, TypeError, ValueError:
        return None
    if fields.get("object") not in (None, f"{namespace}/{name}"):
        return None
    return WebhookCopy(
        webhooks,
        follows_annotation=fields.get("followsAnnotation") is True,
        release=text(fields.get("release")),
        restorations=count(fields.get("restorations")),
        is_reported=fields.get("reported") is True,
    )
