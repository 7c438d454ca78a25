"""Adds to the health of a canary what people are paged for. Pure.

It asks the functions that send the pages, so a person who is paged finds the same facts in ``pullback status``.
"""

import dataclasses
import datetime
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from daemon.core.cluster.policy.empty_routes import Destinations
from daemon.core.rollback.policy.messages import pullback_command
from daemon.features.notices.policy import neighbor_page
from daemon.features.notices.policy.release_warnings import ReleaseFacts, select_finders
from daemon.features.status.policy.canary_health import NO_PROBLEM, CanaryHealth, HealthState, _sentence
from daemon.model.canary import Canary
from daemon.model.notice import ChannelStyle, DeliveryState, NoticeAction, Severity
from daemon.model.revision import CanaryRevision, newest
from daemon.model.rollback import Rollback

_NOTHING_SENT = DeliveryState("status", "")
_AFFECTING_USERS = frozenset({"broken-stable", "broken-neighbors", "outages"})
"""The pages for which requests are known to fail now."""
_WITH_OWN_STEP = frozenset({HealthState.ACTION_REQUIRED, HealthState.ROLLING_BACK, HealthState.ROLLED_BACK})


class Page(NamedTuple):
    why: str
    advice: str
    command: str
    affects_users: bool


def find_pages(
    destinations: Destinations,
    revisions: Sequence[CanaryRevision],
    rollbacks: Sequence[Rollback],
    now: datetime.datetime,
) -> list[Page]:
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
    pages = []
    for kind, find in select_finders(ChannelStyle.INCIDENT).items():
        opened = (due.notice for due in find(facts) if due.notice and due.notice.action is NoticeAction.OPEN)
        for summary in (notice.summary for notice in opened):
            # A description ends with what the reader must do.
            reason, _, advice = summary.description.rpartition(". ")
            why = f"{reason}." if reason.startswith(summary.title) else f"{summary.title}. {_sentence(reason)}"
            actions = (command for command in summary.commands if command != pullback_command("status", canary.ref))
            pages.append(Page(why, advice, next(actions, ""), kind in _AFFECTING_USERS))
    return pages


def find_pages_of_neighbors(canary: Canary, releases: Iterable[tuple[Canary, CanaryRevision]]) -> list[Page]:
    """The page that names this service as the one that fails. The record of a held release has its facts."""
    for release, record in releases:
        neighbor = neighbor_page.find_paged(record, release)
        if neighbor and (release.ref.namespace, neighbor.name) == (canary.ref.namespace, canary.ref.name):
            page = neighbor_page.describe(neighbor, release.ref)
            return [Page(f"{page.title}. {_sentence(page.facts)}", page.advice, page.commands[0], affects_users=True)]
    return []


def mention_pages(health: CanaryHealth, pages: Sequence[Page]) -> CanaryHealth:
    """Changes only the text."""
    if not pages:
        return health
    known, paged = health.why.removeprefix(NO_PROBLEM).strip(), " ".join(page.why for page in pages)
    why = f"{known} {paged}" if health.state in _WITH_OWN_STEP else f"{paged} {known}"
    return dataclasses.replace(health, why=why.strip())


def add_pages(health: CanaryHealth, pages: Sequence[Page]) -> CanaryHealth:
    """The next step of a rollback stays."""
    if not pages:
        return health
    affects_users = health.affects_users or any(page.affects_users for page in pages)
    health = dataclasses.replace(mention_pages(health, pages), affects_users=affects_users)
    if health.state in _WITH_OWN_STEP:
        return health
    first = max(pages, key=lambda page: page.affects_users)
    return CanaryHealth(
        HealthState.ACTION_REQUIRED, health.why, None, first.advice, first.command, health.alternative, affects_users
    )
