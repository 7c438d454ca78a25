"""Finds what people are paged for. Pure.

It asks the functions that send the pages, so a person who is paged finds the same sentences in ``pullback status``.
"""

import dataclasses
import datetime
import math
from collections.abc import Iterable, Sequence

from daemon.cluster.policy.empty_routes import Destinations
from daemon.model.account import Account
from daemon.model.canary import Canary
from daemon.model.limit import TrafficLimit
from daemon.model.notice import ChannelStyle, DeliveryState, NoticeAction, Severity
from daemon.model.revision import CanaryRevision, newest
from daemon.model.rollback import Rollback
from daemon.oncall.accounts import outages
from daemon.oncall.notices.policy import neighbor_page
from daemon.oncall.notices.policy.due import ReleaseFacts
from daemon.oncall.notices.policy.release_warnings import select_finders
from daemon.traffic.limit.traffic_limit import find_stored_limit

AFTER_ROLLBACK = "after-rollback"
"""The name of the finder of the page about harm after a rollback."""
_NOTHING_SENT = DeliveryState("status", "")
_OF_OTHER_CAUSES = frozenset({"ends of pages"})
"""The finders that the status leaves out, because the account of the rollback tells what they find."""
_FINDERS = {name: find for name, find in select_finders(ChannelStyle.INCIDENT).items() if name not in _OF_OTHER_CAUSES}


def find_pages(
    destinations: Destinations,
    revisions: Sequence[CanaryRevision],
    rollbacks: Sequence[Rollback],
    now: datetime.datetime,
    limit: TrafficLimit,
    *,
    has_empty_routes: bool,
) -> dict[str, list[Account]]:
    """The incidents about the latest release that a new pager would get now, apart from those of rollbacks."""
    canary = destinations.canary
    latest = newest(revisions)
    facts = ReleaseFacts(
        now=now,
        canary=canary,
        revisions=[record for record in revisions if record is latest or record.revision == canary.revision],
        rollbacks=rollbacks,
        style=ChannelStyle.INCIDENT,
        severity=Severity.P1,
        delivery=lambda _: _NOTHING_SENT,
        destinations=lambda _: destinations,
        # Where one of several canaries sends the page for all, each of them shows it.
        revisions_of=lambda ref: revisions if ref == canary.ref else (),
        limit=lambda _: limit,
    )

    pages: dict[str, list[Account]] = {}
    for name, find in _FINDERS.items():
        if name == "missed-alerts":
            continue  # these are a cause of their own, because only some of them page
        if name == "outages" and not has_empty_routes:
            continue  # it would follow all routes a second time
        # A release before the last one can have a page only for the harm after its rollback, which needs them all.
        own = dataclasses.replace(facts, revisions=revisions) if name == AFTER_ROLLBACK else facts
        for _, notice, patience in find(own):
            if patience == math.inf:
                continue  # its time has not come
            if notice is not None and notice.action is NoticeAction.OPEN:
                pages.setdefault(name, []).append(notice.summary.account)
    return pages


def find_pages_of_neighbors(canary: Canary, releases: Iterable[tuple[Canary, CanaryRevision]]) -> list[Account]:
    """The page that names this service as the one that fails, if any. The record of a held release has its facts."""
    for release, record in releases:
        neighbor = neighbor_page.find_paged(record, release)
        if neighbor and (release.ref.namespace, neighbor.name) == (canary.ref.namespace, canary.ref.name):
            return [outages.describe_neighbor(neighbor, release.ref, release, find_stored_limit(release))]
    return []
