"""Finds the evidence against the stable version, and against those before it. Pure."""

import itertools

from daemon.core.cluster.policy import bake_failures
from daemon.core.cluster.policy.revisions import (
    find_baking_stable,
)
from daemon.core.rollback.policy.application_alerts import is_page_after_promotion
from daemon.features.revert._inferred import find_named
from daemon.features.revert._progress import find_last_release
from daemon.features.revert._versions import (
    Versions,
    is_older,
    is_same_version,
)
from daemon.features.revert.facts import RevertFacts
from daemon.model.configuration import RecordedVersion
from daemon.model.release_memory import OutagePhase
from daemon.model.revision import PodTemplate
from daemon.model.rollback import Rollback
from daemon.model.version import Version


def still_fails(facts: RevertFacts, revision: str) -> bool:
    """Whether the revision has failed after its promotion, and nothing shows that it has recovered."""
    return any(_is_open(facts, page) for page in list_recent_pages(facts) if page.revision == revision)


def has_open_page(facts: RevertFacts, version: Version) -> bool:
    """Like ``still_fails``, for a version of the log. It can have served under several revisions."""
    return any(_is_open(facts, page) for page in list_pages_of(facts, version))


def _is_open(facts: RevertFacts, page: Rollback) -> bool:
    return bool(facts.canary.noted_alerts) or not bake_failures.find_end(page, facts.revisions)


def list_pages_of(facts: RevertFacts, version: Version) -> list[Rollback]:
    served = ((page, _find_paged(facts, page)) for page in list_recent_pages(facts))
    return [page for page, entry in served if entry is not None and entry.version.matches(version)]


def _find_paged(facts: RevertFacts, page: Rollback) -> RecordedVersion | None:
    return next((entry for entry in facts.configuration.history.stable if entry.recorded_at <= page.started_at), None)


def list_recent_pages(facts: RevertFacts) -> list[Rollback]:
    """Those after a promotion, since shortly before the last release."""
    last = find_last_release(facts)
    began_at = last.started_at if last is not None else None
    pages = filter(is_page_after_promotion, facts.rollbacks_in_force)
    return [page for page in pages if began_at is None or began_at - page.started_at < bake_failures.INCIDENT]


def follows_trial(facts: RevertFacts) -> bool:
    """Whether people have tried a setting soon after new images, and taken it back. Nothing blames that setting."""
    log, revert = facts.configuration.history.stable, facts.state.workload.last_revert
    same_images = list(itertools.takewhile(lambda entry: entry.version.has_images_of(log[0].version), log))
    if not 1 < len(same_images) < len(log):
        return False
    trial, first = same_images[1], same_images[-1]
    is_blamed = list_pages_of(facts, trial.version) or (revert is not None and revert.at > trial.recorded_at)
    return trial.recorded_at - first.recorded_at < bake_failures.INCIDENT and not is_blamed


def has_any_sign(facts: RevertFacts) -> bool:
    """Whether stable can be in trouble. Its pods can have read a mounted file again, without a new start."""
    last = find_last_release(facts)
    outage = last is not None and last.detection is not None and last.detection.verdict.memory.outage
    return bool(outage or list_recent_pages(facts))


def has_outage_outlasted(facts: RevertFacts) -> bool:
    """Whether users still fail after the rollback of the last release, since a time in the bake of stable."""
    last = find_last_release(facts)
    outage = last.detection.verdict.memory.outage if last is not None and last.detection is not None else None
    if outage is None or outage.phase is not OutagePhase.UNRECOVERED:
        return False
    return find_baking_stable(facts.revisions, outage.since) is not None


def find_unfailed(facts: RevertFacts, versions: Versions) -> PodTemplate | None:
    """The last good version, past those that still failed when their fix began. None if the history has none."""
    pages = bake_failures.list_answered(facts.rollbacks, facts.revisions)
    failed = None
    for template in versions.way_back:
        if template is None or template not in facts.history or is_older(facts, failed, template):
            return None  # in the last case, people have undone this one
        if not any(_is_about(page, template, facts, versions) for page in pages):
            return template
        if template.recorded is not None and template.recorded.is_undo:
            return None
        failed = template
    return None


def has_failed_too(facts: RevertFacts, versions: Versions, template: PodTemplate) -> bool:
    return any(_is_about(page, template, facts, versions) for page in list_recent_pages(facts))


def _is_about(page: Rollback, template: PodTemplate, facts: RevertFacts, versions: Versions) -> bool:
    """The log knows what served at the time of a page. Before the log, only the controller's name tells."""
    if (paged := _find_paged(facts, page)) is not None:
        return paged.version.matches(template.identity)
    return is_same_version(template, find_named(facts, page.revision, versions.deployed))
