"""The interface through which the tasks change a ``Canary`` of Flagger."""

from typing import Protocol

from daemon.model.canary import Canary
from daemon.model.suspension import Suspension
from daemon.model.webhook_copy import WebhookCopy


class FlaggerClient(Protocol):
    """Changes a ``Canary`` of Flagger. Each write raises Conflict if what it depends on has changed since ``canary``
    was read."""

    async def suspend(self, canary: Canary, wanted: Suspension | None) -> Canary: ...

    async def keep_webhooks(self, canary: Canary, copy: WebhookCopy, *, restores: bool) -> Canary:
        """Stores the copy. ``restores`` also adds its lost webhooks after those of the team."""
        ...

    async def set_failing(self, canary: Canary, *, is_failing: bool) -> Canary:
        """Makes Flagger fail this release in its next pass, or takes that back. Flagger's own count is kept."""
        ...
