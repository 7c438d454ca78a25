"""Tells people that a tool keeps removing Pullback's webhooks. That needs no release, so no record stores a delivery.

Each channel gets one attempt. The status keeps the same advice until the webhooks are back.
"""

import dataclasses
import datetime
from collections.abc import Callable, Mapping

from daemon.model import protection, protocols
from daemon.model.account import Account, Advice
from daemon.model.canary import Canary, CanaryRef
from daemon.model.notice import NoticeSummary, RollbackState, Severity
from daemon.oncall.notices.policy.revision_notices import build_warning
from daemon.oncall.notices.protocols import Notifier
from daemon.util import errors, system

_KEY = "webhooks-removed"


def summarize(canary: Canary, severity: Severity, now: datetime.datetime) -> NoticeSummary:
    account = Account(
        f"{canary.ref} needs a commit to stay protected",
        "An alert or harm still rolls a version back, but nothing can hold a release, and no gate applies.",
        f"{protection.describe_removal(canary)}.",
        (Advice("Commit the webhooks that this command prints.", protection.print_command(canary)),),
    )
    return NoticeSummary(
        dedup_key=f"pullback/{canary.ref}/{_KEY}/{now:%Y%m%dT%H%M%S}",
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
        received_at=now,
    )


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class RemovedWebhookNotices:
    channels: Mapping[str, Notifier]
    selects: Callable[[str, CanaryRef], bool]
    severity: Severity
    clock: system.Clock
    observer: protocols.Observer

    async def send(self, canary: Canary) -> None:
        summary = summarize(canary, self.severity, self.clock.now())
        for name, channel in self.channels.items():
            notice = build_warning(_KEY, summary, channel.style, summary.received_at)
            if notice is None or not self.selects(name, canary.ref):
                continue
            try:
                await channel.deliver(notice, "", uncertain=False)
            except errors.ExternalError as error:
                self.observer.notice_sent(canary.ref, name, _KEY, error)
            else:
                self.observer.notice_sent(canary.ref, name, _KEY, None)
