"""Finds the evidence against the stable version, and against those before it. Pure."""

import itertools
from collections.abc import Iterable

from daemon.cluster.policy import bake_failures
from daemon.cluster.policy.revisions import find_baking_stable, read_verdict
from daemon.model.release_memory import OutagePhase
from daemon.model.rollback import Rollback
from daemon.revert.policy.entries import NO_ENTRY, Entry
from daemon.revert.policy.facts import RevertFacts
from daemon.revert.policy.log import Log
from daemon.revert.policy.progress import find_last_release


def list_pages(facts: RevertFacts, log: Log, entry: Entry) -> list[Rollback]:
    """Lists the recent pages about this version, which can have served under several revisions."""
    return _select_about(_list_recent_pages(facts), log, entry)


def list_open_pages(facts: RevertFacts, log: Log) -> list[Rollback]:
    """Lists the pages about the version that serves, if nothing shows that it has recovered."""
    pages = list_pages(facts, log, log.serving)
    return [page for page in pages if facts.canary.noted_alerts or not bake_failures.find_end(page, facts.revisions)]


def _list_recent_pages(facts: RevertFacts) -> list[Rollback]:
    """Lists the pages that have followed a promotion, since shortly before the last release."""
    last = find_last_release(facts)
    began_at = last.started_at if last is not None else None
    pages = filter(bake_failures.is_page_after_promotion, facts.rollbacks_in_force)
    return [page for page in pages if began_at is None or began_at - page.started_at < bake_failures.INCIDENT]


def _select_about(pages: Iterable[Rollback], log: Log, entry: Entry) -> list[Rollback]:
    return [page for page in pages if _find_paged(page, log).is_same(entry)]


def _find_paged(page: Rollback, log: Log) -> Entry:
    """Finds the version that a page is about.

    The log knows what served at the time of a page. For an inferred entry, only the controller's name tells.
    """
    begun = [entry for entry in (log.serving, *log.earlier) if entry.recorded.recorded_at <= page.started_at]
    return next((entry for entry in begun if entry.is_logged or entry.recorded.revision == page.revision), NO_ENTRY)


def find_unfailed(facts: RevertFacts, log: Log) -> Entry:
    """The last good version, past those that still failed when their fix began."""
    pages = bake_failures.list_answered(facts.rollbacks, facts.revisions)
    return next((entry for entry in log.way_back if not _select_about(pages, log, entry)), NO_ENTRY)


def follows_trial(facts: RevertFacts, log: Log) -> bool:
    """Whether people have tried a setting soon after new images, and taken it back. Nothing blames that setting."""
    stored = facts.configuration.history.stable
    revert = facts.state.workload.last_revert
    same_images = list(itertools.takewhile(lambda entry: entry.version.has_images_of(log.serving.version), stored))
    if not 1 < len(same_images) < len(stored):
        return False
    trial = same_images[1]
    first = same_images[-1]
    is_blamed = list_pages(facts, log, log.undone) or (revert is not None and revert.at > trial.recorded_at)
    return trial.recorded_at - first.recorded_at < bake_failures.INCIDENT and not is_blamed


def has_any_sign(facts: RevertFacts) -> bool:
    """Whether stable can be in trouble."""
    return bool(read_verdict(find_last_release(facts)).memory.outage or _list_recent_pages(facts))


def has_outage_outlasted(facts: RevertFacts) -> bool:
    """Whether users still fail after the rollback of the last release, since a time in the bake of stable."""
    outage = read_verdict(find_last_release(facts)).memory.outage
    if outage is None or outage.phase is not OutagePhase.UNRECOVERED:
        return False
    return find_baking_stable(facts.revisions, outage.since) is not None
