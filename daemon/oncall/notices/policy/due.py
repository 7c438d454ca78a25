"""What a finder of notices reads, and how it builds the notices that are due. Pure."""

import dataclasses
import datetime
import functools
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import NamedTuple

from daemon.cluster.policy.empty_routes import Destinations
from daemon.model.account import Account
from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.limit import TrafficLimit
from daemon.model.notice import ChannelStyle, DeliveryState, Fact, Notice, NoticeSummary, RollbackState, Severity
from daemon.model.revision import CanaryRevision, list_recent
from daemon.model.rollback import Rollback
from daemon.oncall.notices.policy import revision_notices

MAX_AGE = datetime.timedelta(hours=1)
"""The age at which an event gets no notice any more, so that a new channel gets none about the past."""


@dataclasses.dataclass(frozen=True)
class ReleaseFacts:
    """One canary, as one channel sees it."""

    now: datetime.datetime
    canary: Canary
    revisions: Sequence[CanaryRevision]
    rollbacks: Sequence[Rollback]
    style: ChannelStyle
    severity: Severity
    delivery: Callable[[CanaryRevision], DeliveryState]
    destinations: Callable[[Canary], Destinations]
    revisions_of: Callable[[CanaryRef], Sequence[CanaryRevision]]
    limit: Callable[[Canary], TrafficLimit]
    canaries: Callable[[], Iterable[Canary]] = tuple

    @functools.cached_property
    def recent(self) -> list[CanaryRevision]:
        """The records of the recent revisions. No notice is about any other revision."""
        return list_recent(self.revisions)


class DueNotice(NamedTuple):
    """A notice that is due, and the ``record`` that keeps its delivery.

    ``notice`` is None if the channel takes no such notice.
    """

    record: CanaryRevision
    notice: Notice | None
    patience: float = 0.0
    """The seconds for which the cause must last before the notice is sent. Infinite while it waits for other
    canaries."""


def warn(
    facts: ReleaseFacts,
    record: CanaryRevision,
    kind: str,
    account: Account,
    details: tuple[Fact, ...] = (),
    state: RollbackState = RollbackState.ACTION_REQUIRED,
) -> Notice | None:
    """Builds a notice that pages nobody. An analysis gets one notice of each ``kind``."""
    key = f"{kind}-{record.attempt}"
    summary = dataclasses.replace(summarize(facts, record, key, account), facts=details, state=state)
    return revision_notices.build_warning(key, summary, facts.style, facts.now)


def page(facts: ReleaseFacts, record: CanaryRevision, key: str, account: Account) -> Notice:
    return revision_notices.build_page(key, summarize(facts, record, key, account), facts.style, facts.now)


def close(facts: ReleaseFacts, record: CanaryRevision, key: str, reason: str) -> Notice:
    return revision_notices.build_closing(
        record, facts.canary, key=key, severity=facts.severity, reason=reason, at=facts.now
    )


def summarize(facts: ReleaseFacts, record: CanaryRevision, key: str, account: Account) -> NoticeSummary:
    return revision_notices.summarize(
        record, facts.canary, key=key, severity=facts.severity, account=account, received_at=facts.now
    )


def read_workload(canary: Canary, workloads: Mapping[str, Workload]) -> Workload | None:
    """The workload of the canary's pods. ``workloads`` are the Deployments by name. A Rollout is its own workload."""
    return canary.own_workload or workloads.get(canary.workload)


def read_stable(canary: Canary, workloads: Mapping[str, Workload]) -> Workload | None:
    return canary.own_stable_workload or workloads.get(canary.stable_workload)
