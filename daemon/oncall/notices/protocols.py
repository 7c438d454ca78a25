"""The interface through which notices reach a channel."""

from typing import Protocol

from daemon.model.notice import ChannelStyle, Notice


class Notifier(Protocol):
    """Delivers notices to one channel: a chat, an incident service or a webhook."""

    @property
    def style(self) -> ChannelStyle: ...

    @property
    def closes_incidents(self) -> bool:
        """Whether incidents are closed when the rollback has completed. It matters only for the style ``INCIDENT``."""
        ...

    async def deliver(self, notice: Notice, reference: str, *, uncertain: bool) -> str:
        """Delivers one notice and returns the channel's reference to the message or incident of this rollback.

        ``reference`` is the result of the previous delivery, and empty before the first. ``uncertain`` is set if the
        channel may have accepted this notice in an earlier attempt. A channel that can find out, or that recognizes
        duplicates by ``notice.summary.dedup_key``, must not show it twice.

        Raises Unavailable (retry), RateLimited (retry after a pause) or Rejected (do not retry).
        """
        ...
