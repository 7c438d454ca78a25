"""The causes about harm that is not the canary's alone, and about all else that people are paged for."""

from collections.abc import Iterator

from daemon.model.account import Advice
from daemon.model.verdict import VerdictState
from daemon.oncall.accounts import config_maps, outages, remaining_harm
from daemon.oncall.status.policy import harm
from daemon.oncall.status.policy.canary_health import HealthState
from daemon.oncall.status.policy.causes.detection import read_hold
from daemon.oncall.status.policy.causes.finding import Finding, tell
from daemon.oncall.status.policy.pages import AFTER_ROLLBACK
from daemon.oncall.status.policy.status_facts import StatusFacts

_NOTABLE_SHARE = 0.05
"""The smallest share of failed requests that the status mentions. Less is the usual error rate of many services."""
_NOTABLE_FAILURES = 10
"""The fewest failed requests that the status mentions. Fewer are the usual errors of many services."""
_FIND_CAUSE = Advice("Find the cause of these failures. Begin with the dependencies of the service.")
_FIND_IN_VERSION = Advice("Find the cause of these failures. Begin with what the new version changes.")
_REPLACE = Advice("Make sure that a fix or the last good version replaces those pods.")


def find_harm_after_rollback(facts: StatusFacts) -> Iterator[Finding]:
    """Finds the page about harm after a rollback.

    If stable pods have content that the release has left, the cause ``left-configuration`` has this account instead.
    """
    if config_maps.describe_pods(facts.canary, facts.stable) is None:
        yield from tell_harm_after_rollback(facts)


def tell_harm_after_rollback(facts: StatusFacts) -> list[Finding]:
    since = facts.harm_after_rollback.outage.since if facts.harm_after_rollback else None
    accounts = facts.pages.get(AFTER_ROLLBACK, ())
    return [Finding(HealthState.ACTION_REQUIRED, account, since, decides_pipeline=False) for account in accounts]


def find_page(facts: StatusFacts) -> Iterator[Finding]:
    """Finds the pages that are no cause of their own.

    A failure of the release outdates the advice of its pages, so they become remarks. The page about a route without
    pods does not, because stable needs its pods all the more.
    """
    for finder, accounts in facts.pages.items():
        if finder in {AFTER_ROLLBACK, "silent-canaries"}:  # these have their own causes
            continue
        state = HealthState.ACTION_REQUIRED if finder == "outages" or not facts.has_failed else None
        for account in accounts:
            yield Finding(state, account, decides_pipeline=False)


def find_page_of_neighbor(facts: StatusFacts) -> Iterator[Finding]:
    for account in facts.pages_of_neighbors:
        yield Finding(HealthState.ACTION_REQUIRED, account, decides_pipeline=False)


def find_outage(facts: StatusFacts) -> Iterator[Finding]:
    outage = facts.verdict.memory.outage
    if outage is None or "lasting-outages" in facts.pages or "broken-stable" in facts.pages:
        return
    held = read_hold(facts)
    if held is not None and (account := outages.describe_restricted(outage, facts.canary)):
        yield Finding(HealthState.BLOCKED, account, held.since)
    else:
        yield _remark_on_harm(outages.describe_harm(outage))


def find_failing_neighbor(facts: StatusFacts) -> Iterator[Finding]:
    neighbor = facts.verdict.memory.neighbor
    if neighbor is not None and not neighbor.is_over and "broken-neighbors" not in facts.pages:
        yield _remark_on_harm(outages.describe_harm(neighbor.outage, neighbor.name))


def find_untold_harm(facts: StatusFacts) -> Iterator[Finding]:
    """Finds known harm to users. ``diagnose`` leaves this finding out if another cause tells of that harm."""
    if not (why := harm.describe(facts)):
        return
    page = facts.open_page
    # Without a release that can replace the pods of that page, only a person can end the harm.
    state = HealthState.ACTION_REQUIRED if page is not None and facts.is_given_up else None
    steps = remaining_harm.advise_sooner_end(facts.canary) if facts.is_under_way else (_FIND_CAUSE,)
    account = tell(why, *((_REPLACE,) if state else steps), affects_users=True)
    yield Finding(state, account, page.started_at if page else None, decides_pipeline=False)


def find_common_failures(facts: StatusFacts) -> Iterator[Finding]:
    """Remarks on a notable number of failed requests that the canary is not blamed for.

    A canary that fails as often as stable is no finding of the detection. The sums do not show whether the failures go
    on.
    """
    verdict = facts.verdict
    sums = facts.verdict.memory.sums
    fails_on_stable = _is_notable(sums.stable_failed, sums.stable)
    if not (fails_on_stable or _is_notable(sums.canary_failed, sums.canary)):
        return
    is_blamed = verdict.state is VerdictState.SUSPECT or (verdict.state is VerdictState.FAILING and facts.weight)
    if (is_blamed and facts.is_running) or verdict.memory.outage is not None or harm.is_stable_broken(facts):
        return
    why = (
        f"In this release, {sums.stable_failed:,} of {sums.stable:,} requests have failed on stable, "
        f"and {sums.canary_failed:,} of {sums.canary:,} on the canary."
    )
    yield Finding(None, tell(why, _FIND_CAUSE if fails_on_stable else _FIND_IN_VERSION))


def find_empty_route(facts: StatusFacts) -> Iterator[Finding]:
    """Finds a route that leads to no ready pod, unless a page or a rollback has its own account of the routes."""
    if facts.empty_routes and "outages" not in facts.pages and not (facts.rollback and facts.rollback.is_active):
        account = tell(f"{facts.empty_routes[0]}.", Advice(f"These requests fail. {outages.START_PODS}"))
        yield Finding(facts.usual_state, account, facts.canary.analysis_started_at if facts.is_running else None)


def _is_notable(failed: int, requests: int) -> bool:
    return failed >= _NOTABLE_FAILURES and failed >= _NOTABLE_SHARE * requests


def _remark_on_harm(why: str) -> Finding:
    """Builds a remark that users are affected. The state stays, because the release can be the way out."""
    return Finding(None, tell(why, _FIND_CAUSE, affects_users=True))
