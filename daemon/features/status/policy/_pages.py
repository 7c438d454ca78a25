"""Adds to the health of a canary what people are paged for. Pure.

It asks the functions that send the pages, so a person who is paged finds the same sentences in ``pullback status``.
"""

import dataclasses
import datetime
from collections.abc import Iterable, Sequence

from daemon.core.cluster.policy.empty_routes import Destinations
from daemon.features.notices.policy import neighbor_page
from daemon.features.notices.policy.accounts import outages
from daemon.features.notices.policy.release_warnings import ReleaseFacts, select_finders
from daemon.features.status.policy.canary_health import NO_PROBLEM, CanaryHealth, HealthState, from_account
from daemon.model.account import Account
from daemon.model.canary import Canary
from daemon.model.notice import ChannelStyle, DeliveryState, NoticeAction, Severity
from daemon.model.revision import CanaryRevision, newest
from daemon.model.rollback import Rollback

_NOTHING_SENT = DeliveryState("status", "")
_WITH_OWN_STEP = frozenset({HealthState.ACTION_REQUIRED, HealthState.ROLLING_BACK, HealthState.ROLLED_BACK})


def find_pages(
    destinations: Destinations,
    revisions: Sequence[CanaryRevision],
    rollbacks: Sequence[Rollback],
    now: datetime.datetime,
) -> list[Account]:
    """The incidents about the latest release that a new pager would get now, apart from those of rollbacks."""
    canary, latest = destinations.canary, newest(revisions)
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
    )
    notices = (due.notice for find in select_finders(ChannelStyle.INCIDENT).values() for due in find(facts))
    opened = (notice.summary for notice in notices if notice and notice.action is NoticeAction.OPEN)
    return [summary.account for summary in opened if summary.account is not None]


def find_pages_of_neighbors(canary: Canary, releases: Iterable[tuple[Canary, CanaryRevision]]) -> list[Account]:
    """The page that names this service as the one that fails. The record of a held release has its facts."""
    for release, record in releases:
        neighbor = neighbor_page.find_paged(record, release)
        if neighbor and (release.ref.namespace, neighbor.name) == (canary.ref.namespace, canary.ref.name):
            return [outages.describe_neighbor(neighbor, release.ref)]
    return []


def mention_pages(health: CanaryHealth, pages: Sequence[Account]) -> CanaryHealth:
    """Changes only the text."""
    if not pages:
        return health
    known = health.why.removeprefix(NO_PROBLEM).strip()
    paged = " ".join(page.story for page in pages if page.story not in known)
    why = f"{known} {paged}" if health.state in _WITH_OWN_STEP else f"{paged} {known}"
    return dataclasses.replace(health, why=why.strip())


def add_pages(health: CanaryHealth, pages: Sequence[Account]) -> CanaryHealth:
    """The next step of a rollback stays. So does that of another emergency, unless only a page knows of harm."""
    if not pages:
        return health
    affects_users = health.affects_users or any(page.affects_users for page in pages)
    is_outranked = health.state is HealthState.ACTION_REQUIRED and affects_users and not health.affects_users
    health = dataclasses.replace(mention_pages(health, pages), affects_users=affects_users)
    if health.state in _WITH_OWN_STEP and not is_outranked:
        return health
    paged = from_account(HealthState.ACTION_REQUIRED, max(pages, key=lambda page: page.affects_users), None)
    alternative = paged.alternative or health.alternative
    return dataclasses.replace(paged, why=health.why, alternative=alternative, affects_users=affects_users)
