"""Sends messages about a canary that need no release. No record stores their delivery."""

import contextlib
import dataclasses
import datetime
from collections.abc import Callable, Mapping

from daemon.model import protocols
from daemon.model.account import Account
from daemon.model.canary import Canary, CanaryRef
from daemon.model.notice import NoticeSummary, RollbackState, Severity
from daemon.oncall.accounts import protections
from daemon.oncall.notices.policy.revision_notices import build_warning
from daemon.oncall.notices.protocols import Notifier
from daemon.util import errors, system


def summarize(canary: Canary, message: Message, severity: Severity) -> NoticeSummary:
    account = message.account
    return NoticeSummary(
        dedup_key=f"pullback/{canary.ref}/{message.key}/{message.at:%Y%m%dT%H%M%S.%f}",
        canary_kind=canary.object_kind,
        canary_uid=canary.uid,
        namespace=canary.ref.namespace,
        canary=canary.ref.name,
        revision="",
        record="",
        record_uid="",
        state=RollbackState.ACTION_REQUIRED,
        severity=severity,
        account=account,
        title=account.title,
        description=account.body,
        commands=account.commands,
        facts=(),
        links=(),
        received_at=message.at,
    )


@dataclasses.dataclass(slots=True)
class Message:
    """One message over all its attempts. Its time is part of its identity, so a channel can drop a repetition."""

    key: str
    account: Account
    at: datetime.datetime
    tried: set[str] = dataclasses.field(default_factory=set)
    done: set[str] = dataclasses.field(default_factory=set)
    """The channels that have the message, or have refused it."""


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class CanaryNotices:
    channels: Mapping[str, Notifier]
    selects: Callable[[str, CanaryRef], bool]
    severity: Severity
    clock: system.Clock
    observer: protocols.Observer

    async def report_removed_webhooks(self, canary: Canary) -> None:
        """Tells each channel, in one attempt, that the webhooks of the canary were removed.

        The status keeps the same advice until the webhooks are back.
        """
        message = Message("webhooks-removed", protections.describe_removed_webhooks(canary), self.clock.now())
        with contextlib.suppress(errors.ExternalError):
            await self.send(canary, message)

    async def send(self, canary: Canary, message: Message) -> None:
        """Sends the message to the selected channels that lack it. Raises ExternalError if one needs another
        attempt."""
        summary = summarize(canary, message, self.severity)
        failure: errors.ExternalError | None = None
        for name, channel in self.channels.items():
            notice = build_warning(message.key, summary, channel.style, message.at)
            if notice is None or name in message.done or not self.selects(name, canary.ref):
                continue

            is_repeated = name in message.tried
            message.tried.add(name)
            try:
                await channel.deliver(notice, "", uncertain=is_repeated)
            except errors.ExternalError as error:
                self.observer.notice_sent(canary.ref, name, message.key, error)
                if isinstance(error, errors.Unavailable | errors.RateLimited | errors.Conflict):
                    failure = error
                    continue
            else:
                self.observer.notice_sent(canary.ref, name, message.key, None)
            message.done.add(name)

        if failure is not None:
            raise failure
