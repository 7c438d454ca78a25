"""The account of a rollback, in each of its states."""

import dataclasses
import shlex
from collections.abc import Sequence
from typing import NamedTuple

from daemon.cluster.policy import overrules
from daemon.cluster.policy.bake_failures import has_reason
from daemon.cluster.policy.revisions import follows_broken_version, is_recorded_undo
from daemon.model.account import Account, Advice
from daemon.model.canary import PRIMARY_CHANGING, Canary, CanaryPhase, Workload
from daemon.model.configuration import add_suffix
from daemon.model.decision import UNKNOWN_PREFIX, UNWATCHED_ROUTES, Reason, RollbackRequest
from daemon.model.notice import RollbackState
from daemon.model.revision import CanaryRevision
from daemon.model.rollback import UNDONE_REVERT, AlertRecord, Rollback, RollbackPhase, Trigger
from daemon.model.stable_update import count_earlier_pods
from daemon.model.weights import FULL_PERCENT, is_same_weight
from daemon.oncall.accounts import advice, canary_pods, config_maps, controller_failures, failed_builds, outages, words
from daemon.oncall.accounts.rollback_state import find_analysis, find_state, is_after_promotion
from daemon.rollback.policy.messages import describe_missing_command, pullback_command
from daemon.traffic.controllers.kinds import controller_of
from daemon.util.parsing.text import truncate_line

_MAX_QUOTE_LENGTH = 300
"""The length at which a text from an alert or a person is cut. The next step must still fit into a page."""
_ENDED = frozenset({CanaryPhase.FAILED, CanaryPhase.AT_ZERO})
_PROMOTED = frozenset({CanaryPhase.FINALISING, CanaryPhase.SUCCEEDED})
"""Phases in which the stable version has the new template and all requests."""
AT_ZERO = "The routes are at 0%."
"""All that Pullback can say before the proof: a proxy can lag, and a Service can reach the pods without a route."""
_IF_WRONG = "If this version is not at fault"


class CanaryFacts(NamedTuple):
    """What the account of a rollback needs to know, and its record does not say."""

    weight: float | None = None
    """The canary's current weight. None if it is unknown."""
    revisions: Sequence[CanaryRevision] = ()
    stable_version: str = ""
    can_revert: bool = True
    is_live: bool = False
    """Whether the reader sees the present state. A message can be minutes old when a person pastes its command."""
    workload: Workload | None = None
    stable: Workload | None = None
    rollbacks: Sequence[Rollback] = ()
    revert_target: str = ""
    has_harm_page: bool = False
    """Whether the reader also gets the account of the harm after the rollback."""
    unread_paths: str = ""


def describe(record: Rollback, canary: Canary | None, facts: CanaryFacts) -> Account:
    if record.dry_run:
        return _describe_dry_run(record, facts.weight)
    if canary is None:
        return _describe_past(record, words.name_version(record))
    if find_state(record) is RollbackState.ACTION_REQUIRED:
        account = _describe_escalation(record, canary, facts)
        if has_reason(record, Reason.STABLE_NOT_READY):
            account = config_maps.add_to_rollback(account, record, canary)
    elif _is_past(record, canary, facts.weight):
        return _describe_past(record, _name(record, canary))
    else:
        account = config_maps.add_to_rollback(_describe_progress(record, canary, facts), record, canary)
        account = account if facts.has_harm_page else failed_builds.add_to_rollback(account, canary)
        account = dataclasses.replace(account, advice=_offer_overrule(account.advice, record, canary, facts))

    will_skip = canary.is_under_analysis and canary.skips_analysis and canary.analysis_skipped is None
    if record.is_finished or not will_skip:
        return account
    return _warn_of_skipped_analysis(account, record, canary)


def _offer_overrule(
    steps: tuple[Advice, ...], record: Rollback, canary: Canary, facts: CanaryFacts
) -> tuple[Advice, ...]:
    """Replaces the retry among ``steps`` with an overrule, if the detection has rolled this version back before.

    After a second rollback, a plain retry would end the same way. Without a controller, each retry overrules.
    """
    findings = overrules.list_findings(canary, facts.workload, facts.rollbacks, facts.revisions)
    if not canary.has_controller or record.name not in [finding.name for finding in findings[1:]]:
        return steps
    retry = controller_of(canary).commands(canary).retry
    return tuple(advice.overrule(canary) if retry and step.command == retry else step for step in steps)


def _name(record: Rollback, canary: Canary) -> str:
    recorded = canary.configuration.find_at(record.revision, record.started_at)
    return add_suffix(words.shorten_version(record.version), recorded) or words.name_version(record)


def _warn_of_skipped_analysis(account: Account, record: Rollback, canary: Canary) -> Account:
    why = "The Canary has skipAnalysis, so Flagger promotes this version in spite of the rollback."
    step = Advice("Remove skipAnalysis now, also in Git.", controller_of(canary).commands(canary).restore_analysis)
    if find_state(record) is RollbackState.ACTION_REQUIRED:
        return dataclasses.replace(account, why=f"{account.why} {why}", advice=(step, *account.advice))
    return Account(
        f"{record.canary}: Flagger is about to promote {_name(record, canary)} in spite of its rollback",
        "All users will get this version, unless you act.",
        f"The Canary has skipAnalysis. {account.why}",
        (step, Advice("Then deploy a corrected version.")),
        affects_users=account.affects_users,
        is_warning=True,
    )


def is_in_effect(record: Rollback, canary: Canary, weight: float | None) -> bool:
    """Whether the rollback explains what users get now."""
    if record.dry_run:
        return False
    if find_state(record) is RollbackState.ACTION_REQUIRED:
        return not record.is_finished or canary.revision == record.revision
    return not _is_past(record, canary, weight)


def _is_past(record: Rollback, canary: Canary, weight: float | None) -> bool:
    """Whether the rollback no longer explains what users get."""
    if not record.is_finished:
        return False
    is_undone = bool(record.released_by or weight) or record.phase is not RollbackPhase.COMPLETED
    return is_undone or canary.phase not in _ENDED or canary.revision != record.revision


def describe_cause(rollback: Rollback | RollbackRequest) -> str:
    """Why the canary was rolled back, without reason codes and statistics."""
    if rollback.alert is not None:
        return _quote_alert(rollback.alert)
    if rollback.trigger is Trigger.MANUAL:
        return words.sentence(truncate_line(quote_request(rollback), _MAX_QUOTE_LENGTH))
    if rollback.trigger is Trigger.CONTROLLER:
        return words.sentence(rollback.reason)  # it quotes texts whose semicolons must stay
    return words.split_evidence(rollback.plain_reason)


def quote_request(rollback: Rollback | RollbackRequest) -> str:
    """Names the person who has requested a rollback, and quotes their reason."""
    return f"Requested by {rollback.requested_by}: {rollback.reason}" if rollback.requested_by else rollback.reason


def _quote_alert(alert: AlertRecord) -> str:
    """Quotes the summary and the description of an alert.

    Most rules have their measured value in the description, and some in the summary.
    """
    summary = truncate_line(alert.annotations.get("summary", ""), _MAX_QUOTE_LENGTH)
    # Older rules call it "message". Many published ones end it with all labels of the alert.
    description = alert.annotations.get("description") or alert.annotations.get("message", "")
    description = truncate_line(description.partition("LABELS = map[")[0], _MAX_QUOTE_LENGTH)
    if summary.removesuffix(".") in description:
        summary = description
        description = ""
    first = words.sentence(f"{alert.labels.get('alertname', 'Alert')}: {summary or 'the alert fires'}")
    return f"{first} {words.end_sentence(description)}".strip()


def _describe_dry_run(record: Rollback, weight: float | None) -> Account:
    title = f"{record.canary}: {words.name_version(record)} would be rolled back"
    if not weight or record.trigger is Trigger.MANUAL or record.is_drill:
        return Account(title, "Pullback has moved no traffic.", describe_cause(record))
    return Account(
        title,
        f"Dry run: Pullback would have rolled it back, but it has {weight:g}% of the requests.",
        describe_cause(record),
        (advice.roll_back(record.canary, "Roll it back to protect the users."),),
        affects_users=True,
    )


def _describe_past(record: Rollback, version: str) -> Account:
    if record.released_by:
        return Account(
            f"{record.canary}: a person has ended the rollback of {version}",
            f"Pullback no longer keeps users from {version}. The rollback was ended by {record.released_by}.",
            f"Its cause was: {describe_cause(record)}",
            is_warning=True,
        )
    if record.timeline.zeroed_at is not None:
        title = f"{version} was rolled back"
    else:
        title = f"the rollback of {version} {'ended without effect' if record.is_finished else 'has begun'}"
    if has_reason(record, Reason.NEW_REVISION_BEGAN, Reason.FAILURE_ACCEPTED):
        state = "That release has ended."
    else:
        state = words.sentence(record.plain_message)
    return Account(f"{record.canary}: {title}", state, describe_cause(record))


def _describe_progress(record: Rollback, canary: Canary, facts: CanaryFacts) -> Account:
    """The account of a rollback that needs no help."""
    version = _name(record, canary)
    weight = facts.weight
    would_overrule = record.trigger is Trigger.DETECTION and canary.has_controller
    if record.is_active and facts.is_live and not would_overrule:
        if_wrong = advice.end_rollback(canary, _IF_WRONG)
    else:
        if_wrong = advice.retry(canary, _IF_WRONG, is_rollback_active=not record.is_finished)

    analysis = find_analysis(record, facts.revisions)
    title = f"{version} is being rolled back"
    step = advice.DEPLOY_FIX
    is_under_way = find_state(record) is RollbackState.IN_PROGRESS
    if is_under_way and weight and canary.has_controller and not canary.has_router:
        users = f"Without a router, the pods of the canary still get {weight:g}% of the requests."
        step = Advice("Wait. They are removed as soon as stable can carry their load. Then deploy a corrected version.")
    elif is_under_way:
        users = "The rollback has begun." if weight == 0 else "The canary is not at 0% yet."
        if record.trigger is Trigger.MANUAL and not record.is_accepted:
            title = f"the rollback of {version} is requested"
            users = "No daemon has accepted the rollback yet."
        step = Advice("Wait while Pullback sets the canary to 0%. Then deploy a corrected version.")
    elif weight:
        users = f"The canary still has {weight:g}% of the requests."
    else:
        state = "was rolled back" if record.is_finished else "is rolled back to 0%"
        if record.failure is not None:
            state = controller_failures.name_outcome(record.failure, analysis)
            step = controller_failures.advise(record.failure, analysis, canary)
        outcome, users = _describe_zero(record, canary, facts.stable_version)
        title = f"{version} {state}{outcome}"
    account = Account(
        title=f"{record.canary}: {title}",
        users=users,
        why=describe_cause(record),
        advice=(step, if_wrong),
        affects_users=is_under_way and bool(weight),
    )

    if record.is_drill:
        return dataclasses.replace(account, advice=(Advice("You need not act, because this is a drill."),))
    outage = outages.read_outage(analysis)
    if outage is None:
        return account
    if facts.has_harm_page:
        return outages.put_into_past(account, outage, record)
    return outages.add_to_rollback(
        account, outage, record=record, canary=canary, workload=facts.workload, revisions=facts.revisions
    )


def _describe_zero(record: Rollback, canary: Canary, stable_version: str) -> tuple[str, str]:
    """The end of the title and the sentence about users, for a canary that is at 0%."""
    version = _name(record, canary)
    if canary.referenced_pods:
        return ", but other pods still run it", f"Users can still get {version}."
    if not record.is_proved:
        return "", AT_ZERO if canary.has_router else "The controller reports 0%."
    # After a change of the configuration alone, both can have the same name.
    stable = add_suffix(words.shorten_version(stable_version), canary.configuration.serving)
    # Every proof of an installation for some namespaces names the others. The details have that.
    is_partial = any(line.startswith(UNKNOWN_PREFIX) and UNWATCHED_ROUTES not in line for line in record.proof)
    return (
        f", and users get {stable if stable not in {'', version} else 'stable'}",
        f"All requests go to stable{', as far as Pullback can observe' if is_partial else ''}.",
    )


def _describe_escalation(record: Rollback, canary: Canary, facts: CanaryFacts) -> Account:
    """The account of a rollback that needs a person."""
    if record.requested_by == UNDONE_REVERT:
        return describe_undone_revert(record, name_reverted_workload(canary), record.version or "the reverted version")
    if record.failure is not None and canary.promotion_failed and canary.revision == record.revision:
        return controller_failures.describe_failed_promotion(record, canary, facts.revisions)
    if is_after_promotion(record) or canary.phase in PRIMARY_CHANGING:
        return _describe_promoted(record, canary, facts)

    version = _name(record, canary)
    weight = facts.weight
    if weight:
        title = f"{version} cannot be rolled back, and still gets {weight:g}% of the requests"
        users = f"Users are affected: {weight:g}% of the requests go to the canary."
    else:
        title = f"{version} may still get requests after its rollback"
        users = "Users can still be affected."
    if has_reason(record, Reason.STABLE_NOT_READY):
        step = repair_stable(canary, facts.stable)
        if weight and weight < FULL_PERCENT and not (facts.stable and facts.stable.ready_replicas):
            title = f"stable has no ready pod, so {version} cannot be rolled back"
            users = (
                f"Users are affected: {FULL_PERCENT - weight:g}% of the requests go to stable and find no pod, "
                f"and {weight:g}% go to the canary."
            )
    elif weight:
        step = set_to_zero(canary, facts.unread_paths)
    else:
        step = _look_for_requests(record, canary, facts.workload)

    obstacle = words.sentence(record.statement or record.plain_message)
    why = f"{obstacle} {describe_cause(record)}".strip()
    return Account(f"{record.canary}: {title}", users, why, (step,), affects_users=bool(weight))


def name_reverted_workload(canary: Canary) -> str:
    """The workload into which a revert writes the earlier pod template."""
    return canary.workload if canary.has_controller else canary.stable_workload


def _look_for_requests(record: Rollback, canary: Canary, workload: Workload | None) -> Advice:
    if record.timeline.zeroed_at is None:
        return Advice("Find out which routes still lead to the canary.", pullback_command("plan", canary.ref))
    selector = canary_pods.select_canary(canary, workload)
    logs = f"kubectl logs -l {shlex.quote(selector)} -n {canary.workload_namespace} --all-containers --since=1m"
    return Advice("Look for new requests in the metrics of the canary, or in its log.", logs if selector else "")


def repair_stable(canary: Canary, stable: Workload | None = None) -> Advice:
    text = "Repair the stable version. Pullback then sets the canary to 0%. Begin with its pods."
    command = canary_pods.list_pods(canary_pods.select(stable), canary)
    return Advice(text, command or controller_of(canary).commands(canary).inspect_stable)


def set_to_zero(canary: Canary, unread_paths: str = "") -> Advice:
    if missing := describe_missing_command(canary, unread_paths):
        return Advice(missing)
    return Advice("Set the canary to 0% with the commands that this one prints.", pullback_command("plan", canary.ref))


def _describe_promoted(record: Rollback, canary: Canary, facts: CanaryFacts) -> Account:
    version = _name(record, canary)
    title = f"{record.canary}: {version} fails after its promotion"
    if record.is_finished and canary.revision != record.revision:
        return Account(title, "Another release has followed.", describe_cause(record))

    has_all = canary.phase in _PROMOTED or is_same_weight(facts.weight or 0.0, FULL_PERCENT)
    traffic = f"all requests go to {version}" if has_all else f"stable runs {version} too"
    if pods := config_maps.describe_pods(canary, facts.stable):
        origin, step = pods
        # The status has these pods as a cause of their own.
        why = describe_cause(record) if facts.is_live else f"{origin} {describe_cause(record)}"
        return Account(title, "Users are affected.", why, (step,), affects_users=True)
    if left := config_maps.describe_left(canary):
        why = f"{left} {describe_cause(record)}"
        step = advice.revert(canary, facts.revisions)
        return Account(title, f"Users are affected: {traffic}.", why, (step,), affects_users=True)

    is_older = follows_broken_version(canary, facts.revisions) or record.grounds.is_older_trouble
    if (is_older or is_recorded_undo(canary, facts.revisions)) and count_earlier_pods(canary, facts.stable):
        return _describe_unfinished_update(record, canary, facts.stable)
    # Only the detection knows whether the service has been well in between.
    is_unended = record.grounds.is_older_trouble if record.trigger is Trigger.DETECTION else is_older
    if is_older:
        outlook = "A revert may not help."
        condition = "If this version has made it worse"
        steps = [outages.CHECK_DEPENDENCIES]
    else:
        outlook = "The promotion has begun, so only a revert helps."
        condition = ""
        steps = []

    revert = advice.revert(canary, facts.revisions, condition)
    if revert.command and not facts.can_revert:
        revert = Advice("Revert the release in Git or in the Helm values.")
    steps.append(revert)
    if not record.is_finished:
        doubt = "the alert is wrong" if record.alert is not None else "the new version is not the cause"
        steps.append(
            Advice(f"If {doubt}, end the rollback. No request moves.", pullback_command("release", canary.ref))
        )

    return Account(
        f"{record.canary} still fails: {version} has not ended the earlier trouble" if is_unended else title,
        f"Users are affected: {traffic}.",
        f"{outlook} {describe_cause(record)} {config_maps.describe_promoted(canary, facts.revisions)}".strip(),
        tuple(steps),
        affects_users=True,
    )


def _describe_unfinished_update(record: Rollback, canary: Canary, stable: Workload | None) -> Account:
    version = _name(record, canary)
    return Account(
        f"{record.canary} still fails: {version} has not replaced all earlier pods",
        f"Users are affected: the version before {version} still gets requests.",
        f"The update of {canary.stable_workload} has not ended. {describe_cause(record)}",
        (
            Advice(
                "Find out why its new pods are not ready.", canary_pods.list_pods(canary_pods.select(stable), canary)
            ),
        ),
        affects_users=True,
    )


def explain_running_revert(page: Rollback, canary: Canary) -> str:
    users = f"Users are affected: they get {_name(page, canary)} until a revert has replaced its last pod."
    return f"{users} {describe_cause(page)}"


def explain_open_page(page: Rollback, canary: Canary) -> str:
    users = f"Users are affected: stable still has pods of {_name(page, canary)}."
    return f"{users} Pullback has paged for it at {page.started_at:%H:%M:%SZ}, and has not seen that trouble end."


def describe_undone_revert(record: Rollback, workload: str, version: str) -> Account:
    return Account(
        f"{record.canary}: its revert was undone, and users are affected",
        f"Users get {version} again.",
        words.sentence(record.grounds.undo),
        (Advice(f"Commit the last good version of {workload} to Git or to the Helm values."),),
        affects_users=True,
    )
