"""The causes for a release that has ended badly: by a rollback, by its controller, or by an undone revert."""

import dataclasses
import datetime
import shlex
from collections.abc import Iterator

from daemon.cluster.policy import bake_failures
from daemon.cluster.policy.standstill import awaits_release
from daemon.model.account import Account, Advice
from daemon.model.notice import RollbackState
from daemon.model.revision import EntryKind
from daemon.model.rollback import Rollback, RollbackPhase
from daemon.model.verdict import VerdictState
from daemon.oncall.accounts import advice, rollbacks
from daemon.oncall.accounts.rollback_state import find_state
from daemon.oncall.accounts.words import sentence
from daemon.oncall.status.policy import revert_health
from daemon.oncall.status.policy.canary_health import HealthState
from daemon.oncall.status.policy.causes.finding import Finding, tell
from daemon.oncall.status.policy.pages import AFTER_ROLLBACK
from daemon.oncall.status.policy.status_facts import StatusFacts


def find_undone_revert(facts: StatusFacts) -> Iterator[Finding]:
    workload = facts.reverted_workload
    record = revert_health.find_undone_revert(facts.canary, workload, facts.rollbacks)
    if record is not None and workload is not None:
        account = rollbacks.describe_undone_revert(record, workload.name, ", ".join(workload.images))
        yield Finding(HealthState.ACTION_REQUIRED, account, record.started_at)


def find_running_revert(facts: StatusFacts) -> Iterator[Finding]:
    page = facts.answered_page
    if page is not None and bake_failures.find_end(page, facts.revisions) is None:
        step = Advice("Wait for the end of the revert, and undo the release in Git or in the Helm values.")
        account = tell(rollbacks.explain_running_revert(page, facts.canary), step, affects_users=True)
        yield Finding(HealthState.ROLLING_BACK, account, page.started_at, decides_pipeline=False)


def find_rollback(facts: StatusFacts) -> Iterator[Finding]:
    """Finds the rollback that explains what users get.

    An undone revert is stored as a rollback too, but its own account knows more. So does that of a running revert.
    """
    is_told = any(find_undone_revert(facts)) or (facts.rollback is facts.answered_page and not facts.is_for_pipeline)
    if facts.effective_rollback is not None and not is_told:
        yield _describe_rollback(facts.effective_rollback, facts)


def find_recovery(facts: StatusFacts) -> Iterator[Finding]:
    """Remarks that the alarm after the promotion is over. The person who was paged must find its end in the status."""
    if facts.recovery is not None:
        yield Finding(None, facts.recovery)


def find_dry_run(facts: StatusFacts) -> Iterator[Finding]:
    record = facts.rollback
    if record is None or not record.dry_run or facts.is_withdrawn:
        return
    account = rollbacks.describe(record, facts.canary, rollbacks.CanaryFacts(facts.weight))
    if account.affects_users:
        yield Finding(HealthState.ACTION_REQUIRED, account, record.started_at)


def find_failure(facts: StatusFacts) -> Iterator[Finding]:
    """Finds a failure that the controller reports, and that no rollback explains."""
    if not facts.has_failed or facts.is_rolled_back:
        return
    canary = facts.canary
    since = facts.canary.analysis_started_at
    if canary.promotion_failed:
        why = "The promotion failed while the canary had all requests."
        yield Finding(HealthState.ACTION_REQUIRED, tell(why, advice.revert(canary, facts.revisions)), since)
        return
    if facts.record is None and awaits_release(canary, facts.workload, facts.stable, facts.revisions):
        return  # Flagger keeps the phase of the previous revision until it begins this one

    why = f"{canary.controller} ended the analysis: the revision failed."
    if facts.rollback is not None and facts.rollback.failure is not None:  # a dry run, or a person has ended it
        why = rollbacks.describe_cause(facts.rollback)
    elif facts.record is not None and facts.record.pod_start is not None:
        why += f" {sentence(f'its pods were not ready: {facts.record.pod_start.detail}')}"
    if canary.is_own_abort:  # the abort comes before the record of its rollback
        why = "Pullback has aborted the release."
        if facts.last_verdict.state is VerdictState.FAILING:
            why += f" {sentence(facts.last_verdict.evidence)}"

    steps = [advice.DEPLOY_FIX]
    if facts.rollback is not None and facts.rollback.released_by:
        steps.append(advice.retry(canary, "To ship this version", is_rollback_active=False))
        if canary.overrule is not None:
            why = f"The version was rolled back. {rollbacks.describe_cause(facts.rollback)}"
            steps.remove(advice.DEPLOY_FIX)
    yield Finding(HealthState.ROLLED_BACK, _add_pending_fix(tell(why, *steps), facts), since)


def _add_pending_fix(account: Account, facts: StatusFacts) -> Account:
    """Adds a deployed fix to the account of a failure.

    Until the controller notices the fix, the status is that of the failed release, whose advice is to deploy one.
    """
    if not facts.has_pending_version:
        return account
    pending = f"Version {facts.workload_version} is pending." if facts.workload_version else "A new version is pending."
    step = Advice(f"Wait until {facts.canary.controller} begins its release.")
    return dataclasses.replace(account, why=f"{account.why} {pending}".strip(), advice=(step,))


def find_held_fix(facts: StatusFacts) -> Iterator[Finding]:
    if facts.held_fix is None:
        return
    canary = facts.canary
    (earlier, missing) = facts.held_fix
    if find_state(earlier) in {RollbackState.ACTION_REQUIRED, RollbackState.IN_PROGRESS}:
        yield _describe_rollback(earlier, facts)
        return
    step = Advice(
        "Wait for the new pods. If they do not get ready, deploy a corrected version.",
        f"kubectl rollout status deployment/{shlex.quote(canary.workload)} -n {canary.workload_namespace}",
    )
    why = f"{missing}, so Rollback {earlier.name} keeps the new version at 0%."
    yield Finding(HealthState.BLOCKED, tell(why, step), canary.analysis_started_at)


def _describe_rollback(record: Rollback, facts: StatusFacts) -> Finding:
    def entered(phase: RollbackPhase) -> datetime.datetime | None:
        return facts.find_entry_time(EntryKind.ROLLBACK, [f"{record.name} {phase}"])

    present = rollbacks.CanaryFacts(
        facts.weight,
        facts.revisions,
        is_live=True,
        workload=facts.workload,
        stable=facts.stable,
        rollbacks=facts.rollbacks,
        unread_paths=facts.unread_paths,
        has_harm_page=AFTER_ROLLBACK in facts.pages,
    )
    state = find_state(record)
    account = rollbacks.describe(record, facts.canary, present)

    if state is RollbackState.ACTION_REQUIRED:
        since = entered(RollbackPhase.ESCALATED) or record.timeline.escalated_at or record.started_at
        return Finding(HealthState.ACTION_REQUIRED, account, since)
    if state is RollbackState.IN_PROGRESS:
        return Finding(HealthState.ROLLING_BACK, account, record.started_at)
    zeroed_at = entered(RollbackPhase.ZEROED) or record.timeline.zeroed_at
    return Finding(HealthState.ROLLED_BACK, _add_pending_fix(account, facts), zeroed_at)
