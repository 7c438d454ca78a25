"""The causes about configuration.

A ConfigMap or a stable pod still has the content of a release that was taken back, or a copy is missing.
"""

from collections.abc import Iterator

from daemon.model.blind_spots import BlindSpot
from daemon.oncall.accounts import config_maps
from daemon.oncall.accounts.rollback_state import is_after_promotion
from daemon.oncall.status.policy.canary_health import HealthState
from daemon.oncall.status.policy.causes.finding import Finding, tell
from daemon.oncall.status.policy.causes.service import tell_harm_after_rollback
from daemon.oncall.status.policy.status_facts import StatusFacts


def find_leftover(facts: StatusFacts) -> Iterator[Finding]:
    canary = facts.canary
    leftover = facts.canary.configuration.leftover
    if leftover is None:
        return

    still_left = config_maps.describe_left(canary)
    restore = config_maps.advise_restore(canary)
    is_undo = facts.is_running and canary.is_way_back  # it is about to replace the stable pods
    pods = config_maps.describe_pods(canary, facts.stable)

    if pods is not None and (pages := tell_harm_after_rollback(facts)):
        yield from pages
    elif is_undo or pods is None:
        # The account of a rollback says it too, and the next release can need that content.
        if still_left and (is_undo or not (facts.is_rolled_back or facts.is_running)):
            yield Finding(None, tell(still_left, restore))
    elif facts.is_running:
        # A revert would stop this release, and a restarted pod would get its content.
        why, _ = pods
        yield Finding(None, tell(f"{why} The promotion replaces them."))
    else:
        # The content can be as harmless as a build number, so only failing requests need a person.
        is_harmful = _do_requests_fail(facts)
        # The account of a rollback advises the revert itself, but not the restart.
        usual = HealthState.ROLLED_BACK if facts.has_failed and not still_left else None
        state = HealthState.ACTION_REQUIRED if is_harmful else usual
        yield Finding(state, tell(*pods, affects_users=is_harmful), leftover.since, decides_pipeline=False)


def _do_requests_fail(facts: StatusFacts) -> bool:
    """Whether a page shows that requests fail. A route without pods does not count: it has its own, more urgent
    step."""
    pages = (*accounts for finder, accounts in facts.pages.items() if finder != "outages")
    has_paged_in_bake = facts.effective_rollback is not None and is_after_promotion(facts.effective_rollback)
    was_paged = has_paged_in_bake or bool(facts.canary.configuration.left_harm)
    return was_paged or any(account.affects_users for account in pages)


def find_refused_copy(facts: StatusFacts) -> Iterator[Finding]:
    if facts.canary.configuration.is_copy_refused:
        yield Finding(None, tell(BlindSpot.REFUSED_COPY.describe()))
