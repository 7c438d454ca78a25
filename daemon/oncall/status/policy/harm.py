"""Decides once for a service whether its users are affected (invariant 27). Pure.

It reads the measured harm and the open incident. No release, undo or revert can turn it off: only recovered requests
can, or the end of the last pod that has failed. A cause can only add harm by the canary's own requests.
"""

from daemon.cluster.policy import bake_failures
from daemon.model.rollback import Rollback
from daemon.model.stable_update import count_earlier_pods
from daemon.oncall.accounts import outages, rollbacks, words
from daemon.oncall.status.policy.revert_health import is_gone
from daemon.oncall.status.policy.status_facts import StatusFacts

_BROKEN_STABLE = "Users are affected: stable has been in trouble since before this release, which counts as a fix."


def describe(facts: StatusFacts) -> str:
    """Says that users are affected, and by what. Empty if no harm is known that outlasts the canary's own requests."""
    if facts.harm_after_rollback is not None:
        return outages.describe_harm(facts.harm_after_rollback.outage)
    if facts.bake_ends_at is not None and (trouble := facts.last_verdict.memory.trouble):
        return words.split_evidence(f"Users are affected: {trouble}")
    if (page := facts.open_page or facts.answered_page) is None:
        return _BROKEN_STABLE if is_stable_broken(facts) else ""
    has_ended = _has_replaced_stable(facts, page) or bake_failures.find_end(page, facts.revisions)
    return "" if has_ended else rollbacks.explain_open_page(page, facts.canary)


def _has_replaced_stable(facts: StatusFacts, page: Rollback) -> bool:
    """Whether another version has replaced that of the ``page`` in all stable pods.

    A controller reports the end of a promotion or a revert only some time after the last earlier pod has gone.
    """
    if is_gone(page.revision, facts.revisions):
        return True
    is_replacing = facts.is_promoting and facts.effective_rollback is not page
    return is_replacing and not (count_earlier_pods(facts.canary, facts.stable) or facts.has_ending_pods)


def is_stable_broken(facts: StatusFacts) -> bool:
    """Whether the baseline shows that stable is broken, for a release that runs or still replaces the earlier pods."""
    is_updating = facts.bake_ends_at and count_earlier_pods(facts.canary, facts.stable)
    verdict = facts.last_verdict if is_updating else facts.verdict
    return any(baseline.is_broken for baseline in verdict.memory.baselines)
