"""Builds notices about revisions: closed gates, approval requests, missed alerts, a canary at 100%, and promotions.

Each channel gets each of these notices once per analysis. Incident services get only the pages.
"""

import bisect
import dataclasses
import datetime
import itertools
from collections.abc import Callable, Iterable, Iterator

from daemon.cluster.correlation import missed_alerts, versions
from daemon.cluster.policy.revert_targets import find_last_good
from daemon.cluster.policy.revisions import has_changed_only_config
from daemon.model.account import Account
from daemon.model.canary import Canary, CanaryPhase
from daemon.model.decision import Reason
from daemon.model.gate import ACCEPTANCE_GATES, WebhookType
from daemon.model.limit import TrafficLimit
from daemon.model.notice import (
    Button,
    ChannelStyle,
    DeliveryState,
    Fact,
    Notice,
    NoticeAction,
    NoticeSummary,
    RollbackState,
    Severity,
)
from daemon.model.revision import CanaryRevision, EntryKind, GateRecord, MissedAlert, RevisionPhase, TimelineEntry
from daemon.model.rollback import Rollback
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.model.weights import FULL_PERCENT, is_same_weight
from daemon.oncall.accounts import alerts, config_maps, outages, releases, sight, words
from daemon.oncall.accounts.ends import describe_recovery
from daemon.oncall.accounts.rollback_state import find_state
from daemon.oncall.notices.policy import alarms
from daemon.rollback.policy.messages import pullback_command, revert_command
from daemon.util.parsing import formats
from daemon.util.parsing.formats import describe_duration

_ANALYSED_PHASES = frozenset({CanaryPhase.PROGRESSING, CanaryPhase.WAITING_PROMOTION})
_WAITING_GATES = {
    RevisionPhase.PENDING: frozenset({WebhookType.CONFIRM_ROLLOUT}),
    RevisionPhase.ANALYSING: frozenset({WebhookType.CONFIRM_TRAFFIC_INCREASE, WebhookType.CONFIRM_PROMOTION}),
}
"""The gates at which a revision can wait without end. At the other gates Flagger counts failures and stops."""
_APPROVAL_REASONS = frozenset({
    Reason.APPROVAL_MISSING, Reason.APPROVAL_OF_ANOTHER_REVISION, Reason.APPROVAL_EXPIRED, Reason.APPROVAL_USED,
})  # fmt: skip

_MAX_PROMOTION_AGE = datetime.timedelta(hours=1)
"""The age at which a promotion gets no notice any more, so that a new channel gets none about earlier ones."""
_FAILED_CHECK_DELAY = datetime.timedelta(seconds=30)
"""The wait before the notice about a failed check before the first request, such as a migration.

A check that still fails after this time needs a person.
"""
_UNDECIDED_SECONDS = 900.0
"""The longest wait before the notice about an undecided check.

A check that cannot run, or a suspicion that lasts, usually needs a person.
"""
_MAX_STAGES = 12


# -- closed gates


def closed_gates(record: CanaryRevision, canary: Canary | None) -> tuple[GateRecord, ...]:
    """The gates at which the revision waits now, the longest time first. Soak times do not count."""
    if canary is None or canary.suspended:
        return ()
    if record.phase is RevisionPhase.ANALYSING and (
        record.revision != canary.revision or canary.phase not in _ANALYSED_PHASES
    ):
        return ()
    waiting = _WAITING_GATES.get(record.phase, frozenset())
    if waiting and not canary.has_controller:
        waiting |= frozenset(ACCEPTANCE_GATES)  # at 0%, nothing counts their failures
    closed = [gate for gate in record.gates if gate.hook in waiting and gate.closed_since is not None]
    return tuple(sorted(closed, key=lambda gate: (read_closing_time(gate), gate.hook)))


def read_closing_time(gate: GateRecord) -> datetime.datetime:
    return gate.closed_since or gate.at


def gate_notice_key(record: CanaryRevision, gate: GateRecord) -> str:
    return f"gate-{gate.hook}-{record.attempt}"


def gate_notice_time(
    gate: GateRecord, delay: float, *, requests_approvals: bool = False, has_failed_first_check: bool
) -> datetime.datetime:
    """The time at which the notice about a closed gate is due: usually when it has been closed for ``delay`` seconds.

    With ``requests_approvals``, it is due at once if the gate waits for an approval. ``has_failed_first_check`` matters
    because a later gate waits for that check if Flagger has skipped an earlier gate.
    """
    if gate.reason == Reason.CHECK_UNDECIDED:
        delay = min(delay, _UNDECIDED_SECONDS)
    is_request = requests_approvals and waits_for_approval(gate)
    due_at = gate.at if is_request else formats.add_seconds(read_closing_time(gate), delay)
    is_rejected = gate.reason == Reason.CHECK_FAILED and (gate.hook in ACCEPTANCE_GATES or has_failed_first_check)
    return min(due_at, gate.at + _FAILED_CHECK_DELAY) if is_rejected else due_at


def waits_for_approval(gate: GateRecord) -> bool:
    """Whether the promotion only needs an approval."""
    return not gate.opened and gate.hook == WebhookType.CONFIRM_PROMOTION and gate.reason in _APPROVAL_REASONS


def dedup_key(record: CanaryRevision, key: str) -> str:
    """Identifies a notice about a revision in external systems."""
    return f"pullback/{record.namespace}/{record.name}/{record.uid}/{key}"


def build_gate_notice(
    record: CanaryRevision,
    canary: Canary,
    gate: GateRecord,
    style: ChannelStyle,
    severity: Severity,
    now: datetime.datetime,
) -> Notice | None:
    """Builds the notice about a closed gate, or the request for an approval. Returns None for an incident service."""
    closed_since = read_closing_time(gate)
    key = gate_notice_key(record, gate)
    is_request = waits_for_approval(gate)
    if is_request:
        account = releases.describe_approval_request(record, gate)
    else:
        account = releases.describe_closed_gate(record, gate, (now - closed_since).total_seconds())

    facts = (
        Fact("Gate", gate.hook),
        Fact("Closed since", f"{closed_since:%Y-%m-%d %H:%M:%SZ}"),
        Fact("Reason", f"{gate.reason}: {gate.detail}"),
        Fact("Phase", str(canary.phase)),
        *(_stage_facts(record, now) if gate.hook == WebhookType.CONFIRM_PROMOTION else ()),
    )
    summary = summarize(
        record,
        canary,
        key=key,
        severity=severity,
        account=account,
        received_at=closed_since,
        state=RollbackState.AT_ZERO,
        facts=facts,
        views=("status", "timeline"),
        buttons=(Button.APPROVE, Button.NOT_YET) if is_request else (),
    )
    return build_notice(key, summary, style, now)


# -- differences that the detection does not roll back


def build_difference_notice(
    record: CanaryRevision,
    canary: Canary,
    style: ChannelStyle,
    severity: Severity,
    limit: Callable[[Canary], TrafficLimit],
) -> Notice | None:
    """Builds the notice about a strike or a lasting difference of the revision under analysis.

    Returns None if the revision has neither, and for an incident service.
    """
    check = record.detection
    if check is None or not (check.verdict.is_struck or (check.verdict.is_lasting and not canary.is_hold_ended)):
        return None
    if not alarms.is_current(record, canary) or not canary.is_under_analysis:
        return None

    kind, account = _describe_difference(check.verdict, record, canary, limit(canary))
    key = f"{kind}-{record.attempt}"
    intended = ", ".join(canary.intended_changes)
    facts = (
        Fact("Release", versions.describe_revision(record.add_suffix(record.version), record.revision)),
        *([Fact("Intended changes", intended)] if intended else []),
    )
    summary = summarize(
        record,
        canary,
        key=key,
        severity=severity,
        account=account,
        received_at=check.at,
        state=RollbackState.IN_PROGRESS,
        facts=facts,
    )
    return build_warning(key, summary, style, check.at)


def _describe_difference(
    verdict: CanaryVerdict, record: CanaryRevision, canary: Canary, limit: TrafficLimit
) -> tuple[str, Account]:
    """The kind and the account of the notice about a difference."""
    outage = verdict.memory.outage
    if outage is not None and (account := outages.describe_restricted(outage, canary)):
        return f"outage-{outage.phase}-{len(verdict.memory.recoveries)}", account
    if verdict.memory.silence:
        return "silence", releases.describe_unreached(verdict, canary)
    if verdict.has_stuck_pods:
        return "strike-stuck", releases.describe_stuck_pods(verdict, canary)
    if verdict.is_struck:
        return f"strike-{len(verdict.strikes)}", releases.describe_strike(verdict, canary)
    if verdict.state is VerdictState.SUSPECT:
        return "difference", releases.describe_suspicion(verdict, record, canary)
    return "unjudged" if verdict.is_unjudged else "continues", releases.describe_doubt(verdict, record, canary, limit)


# -- alerts without a match


def build_missed_alert_notice(
    record: CanaryRevision, canary: Canary, missed: MissedAlert, style: ChannelStyle, severity: Severity
) -> Notice | None:
    """Builds the notice about an alert that has rolled no canary back.

    Returns None for an incident service, unless the alert needs a page.
    """
    key = missed_alerts.notice_key(record, missed)
    candidates = ", ".join(map(str, missed.candidates))
    facts = (Fact("Alert", missed.alertname), Fact("Reason", missed.reason), Fact("Candidates", candidates))
    account = alerts.describe_missed(missed, canary)
    summary = summarize(
        record, canary, key=key, severity=severity, account=account, received_at=missed.at, facts=facts, views=()
    )
    build = build_page if missed_alerts.needs_page(missed) else build_warning
    return build(key, summary, style, missed.at)


# -- promotions


@dataclasses.dataclass(frozen=True, slots=True)
class StageSummary:
    """One weight of the analysis, its duration in seconds, and the last result of each check."""

    weight: float
    duration: float
    checks: tuple[str, ...]


def promotion_notice_key(record: CanaryRevision) -> str:
    return f"promoted-{record.attempt}"


def finish_notice_key(record: CanaryRevision) -> str:
    return f"finish-{record.attempt}"


def release_notice_key(record: CanaryRevision, canary: Canary, now: datetime.datetime) -> str:
    """The key of the notice about the end of the release. Empty if there is nothing to report."""
    if must_be_finished(record, canary):
        return finish_notice_key(record)
    return promotion_notice_key(record) if is_recently_promoted(record, now) else ""


def must_be_finished(record: CanaryRevision, canary: Canary) -> bool:
    """Whether a canary of the stage driver has 100%. A person must then make its version the stable one."""
    has_all_requests = is_same_weight(alarms.read_weight(record), FULL_PERCENT)
    return canary.stage_driven and alarms.is_analysed(record, canary) and has_all_requests


def has_passed_gates(record: CanaryRevision, canary: Canary) -> bool:
    gate = record.gate(WebhookType.CONFIRM_PROMOTION)
    return canary.staged_weight == (record.revision, FULL_PERCENT) or (gate is not None and gate.opened)


def build_finish_notice(
    record: CanaryRevision, canary: Canary, style: ChannelStyle, severity: Severity, now: datetime.datetime
) -> Notice | None:
    """Builds the notice that a canary of the stage driver has 100%. Returns None for an incident service."""
    since = record.weights[-1].since
    version = _name_version(record)
    has_passed = has_passed_gates(record, canary)
    is_skipped = not has_passed and bool(record.gates or canary.staged_weight)
    summary = summarize(
        record,
        canary,
        key=finish_notice_key(record),
        severity=severity,
        account=releases.describe_full_weight(record, version, has_passed=has_passed, is_skipped=is_skipped),
        received_at=record.started_at or since,
        state=RollbackState.ACTION_REQUIRED if is_skipped else RollbackState.COMPLETED,
        facts=(Fact("Version", version), Fact("Revision", record.revision), *_stage_facts(record, now)),
        views=("timeline",),
    )
    return build_notice(finish_notice_key(record), summary, style, since)


def is_recently_promoted(record: CanaryRevision, now: datetime.datetime) -> bool:
    """Whether the promotion is new enough for a notice."""
    promoted_at = record.promoted_at if record.phase is RevisionPhase.PROMOTED else None
    return promoted_at is not None and now - promoted_at < _MAX_PROMOTION_AGE


def build_promotion_notice(
    record: CanaryRevision,
    records: Iterable[CanaryRevision],
    canary: Canary,
    style: ChannelStyle,
    severity: Severity,
    rollbacks: Iterable[Rollback],
) -> Notice | None:
    """Builds the notice that a revision is the stable version. Returns None for an incident service."""
    promoted_at = record.promoted_at
    if promoted_at is None:
        return None

    records = tuple(records)
    previous = _find_previous(record, promoted_at, records)
    is_revert = previous is not None and previous.phase is RevisionPhase.REVERTED
    if previous and is_revert and not _follows_at_once(record, previous, canary):
        # The revert has ended before this release, which replaces the version that the revert has restored.
        is_revert = False
        previous = None

    new = _name_version(record)
    old = _name_version(previous) if previous is not None else ""
    is_way_back = is_revert or record.milestones.is_undo
    can_revert = not (is_way_back or has_changed_only_config(canary, [record]))
    started_at = record.started_at or promoted_at
    duration = describe_duration(max(0.0, (promoted_at - started_at).total_seconds()))
    target = find_last_good(canary, records) if record.revision == canary.revision else None
    account = releases.describe_promotion(
        canary.ref,
        new,
        old,
        promoted_at,
        is_revert=is_revert,
        can_revert=can_revert,
        command=revert_command(canary, target),
    )

    if is_way_back:
        account = config_maps.add_left(account, canary)
    elif reason := sight.explain_unjudged(canary, record):
        account = sight.add_unjudged(account, reason)
    if any(_is_open_page(rollback, record, canary) for rollback in rollbacks):
        account = releases.add_open_page(account)

    summary = summarize(
        record,
        canary,
        key=promotion_notice_key(record),
        severity=severity,
        account=account,
        received_at=started_at,
        state=RollbackState.COMPLETED,
        facts=tuple(_promotion_facts(record, new, old, duration)),
        views=("timeline",),
    )
    return build_notice(promotion_notice_key(record), summary, style, promoted_at)


def _is_open_page(rollback: Rollback, record: CanaryRevision, canary: Canary) -> bool:
    is_own = rollback.revision == record.revision and rollback.started_at >= record.began_at
    needs_person = find_state(rollback) is RollbackState.ACTION_REQUIRED
    return is_own and needs_person and describe_recovery(rollback, record, canary) is None


def summarize_stages(record: CanaryRevision, now: datetime.datetime | None = None) -> tuple[StageSummary, ...]:
    """The stages of the analysis. The weight 0 after the promotion is not a stage.

    ``now`` is the end of the last stage if the revision is not promoted.
    """
    if not record.weights:
        return ()

    weights = list(record.weights)
    while len(weights) > 1 and is_same_weight(weights[-1].weight, 0):
        weights.pop()
    end = record.weights[len(weights)].since if len(weights) < len(record.weights) else record.promoted_at or now
    ends = [*(one.since for one in weights[1:]), end or weights[-1].since]

    checks = sorted((one for one in record.timeline if one.kind is EntryKind.CHECK), key=lambda one: one.at)
    times = [one.at for one in checks]
    summaries = []
    stop = 0
    for one, until in zip(weights, ends, strict=True):
        # An entry belongs to at most one stage, even if the times of the weights are not in order.
        start = bisect.bisect_left(times, one.since, stop)
        stop = bisect.bisect_left(times, until, start)
        seconds = max(0.0, (until - one.since).total_seconds())
        summaries.append(StageSummary(one.weight, seconds, tuple(_last_results(checks[start:stop]))))
    return tuple(summaries)


def _last_results(entries: Iterable[TimelineEntry]) -> Iterator[str]:
    """The last entry of each check. The timeline starts a new entry for a check at every stage."""
    last = {one.key.rpartition(" ")[0]: one.text for one in sorted(entries, key=alarms.read_last_time)}
    yield from (text for _, text in sorted(last.items()))


def _name_version(record: CanaryRevision) -> str:
    """The name of the version, as a page and the status have it. A record of an early release has none, but has
    tags."""
    return words.name_version(record) if record.version else image_versions(record)


def image_versions(record: CanaryRevision) -> str:
    """The tags of the images."""
    tags = dict.fromkeys(versions.image_tag(image) or image for image in record.images)
    return record.add_suffix(", ".join(tags)) or record.revision


def _follows_at_once(record: CanaryRevision, previous: CanaryRevision, canary: Canary) -> bool:
    """Whether ``record`` is the release that directly follows the reverted one, ``previous``.

    Without a controller, stable has another template than the record of the canary that it has taken over, so only an
    undo counts.
    """
    return record.stable_template in {"", previous.revision} if canary.has_controller else record.milestones.is_undo


def _find_previous(
    record: CanaryRevision, promoted_at: datetime.datetime, records: Iterable[CanaryRevision]
) -> CanaryRevision | None:
    others = (one for one in records if one.name != record.name)
    earlier = [one for one in others if one.promoted_at is not None and one.promoted_at < promoted_at]
    return max(earlier, key=lambda one: (one.promoted_at or one.created_at, one.name), default=None)


def _promotion_facts(record: CanaryRevision, new: str, old: str, duration: str) -> Iterator[Fact]:
    yield Fact("Version", f"{old} → {new}" if old else new)
    yield Fact("Revision", record.revision)
    yield Fact("Duration", duration)
    yield from _stage_facts(record, None)
    actions = [entry.text for entry in record.timeline if entry.is_by_person]
    if actions:
        yield Fact("By people", "; ".join(actions[-3:]))


# -- both


def _stage_facts(record: CanaryRevision, now: datetime.datetime | None) -> Iterator[Fact]:
    for stage in itertools.islice(summarize_stages(record, now), _MAX_STAGES):
        checks = "; ".join(stage.checks) or "no check"
        yield Fact(f"At {stage.weight:g}%", f"{describe_duration(stage.duration)}: {checks}")


def summarize(
    record: CanaryRevision,
    canary: Canary,
    key: str,
    severity: Severity,
    account: Account,
    received_at: datetime.datetime,
    *,
    state: RollbackState = RollbackState.ACTION_REQUIRED,
    facts: tuple[Fact, ...] = (),
    views: tuple[str, ...] = ("status",),
    buttons: tuple[Button, ...] = (),
) -> NoticeSummary:
    """Builds the summary of a notice about a revision. ``views`` name the commands of Pullback that show more."""
    commands = (*account.commands, *(pullback_command(view, canary.ref) for view in views))
    return NoticeSummary(
        dedup_key=dedup_key(record, key),
        namespace=canary.ref.namespace,
        canary=canary.ref.name,
        revision=record.revision,
        record=record.name,
        canary_uid=canary.uid,
        canary_object=canary.own_object_name,
        record_uid="",
        state=state,
        severity=severity,
        title=account.title,
        description=account.body,
        account=account,
        facts=facts,
        links=(),
        commands=tuple(dict.fromkeys(commands)),
        received_at=received_at,
        buttons=buttons,
        canary_kind=canary.object_kind,
    )


def build_page(key: str, summary: NoticeSummary, style: ChannelStyle, at: datetime.datetime) -> Notice:
    """Builds a page. Every kind of channel gets one, also an incident service."""
    notice = build_warning(key, summary, style, at) or Notice(
        key, action=NoticeAction.OPEN, summary=summary, at=at, text=summary.description
    )
    return dataclasses.replace(notice, is_page=True)


def build_closing(
    record: CanaryRevision, canary: Canary, key: str, severity: Severity, reason: str, at: datetime.datetime
) -> Notice:
    """Builds the notice that closes the incident that the page with this ``key`` has opened."""
    summary = summarize(
        record,
        canary,
        key=key,
        severity=severity,
        account=releases.describe_end(f"{canary.ref}: {reason}"),
        received_at=at,
    )
    return Notice(key=f"{key}-ended", action=NoticeAction.CLOSE, summary=summary, at=at, text=summary.title)


def build_warning(key: str, summary: NoticeSummary, style: ChannelStyle, at: datetime.datetime) -> Notice | None:
    """Builds a notice that pages nobody. Returns None for an incident service.

    The text has the whole account, because a Kubernetes Event shows only that.
    """
    notice = build_notice(key, summary, style, at)
    return notice and dataclasses.replace(notice, text=f"{summary.title}. {summary.description}")


def build_notice(key: str, summary: NoticeSummary, style: ChannelStyle, at: datetime.datetime) -> Notice | None:
    if style is ChannelStyle.INCIDENT:
        return None
    action = NoticeAction.POST if style is ChannelStyle.CHAT else NoticeAction.EVENT
    return Notice(key, action, summary=summary, at=at, text=summary.title)


# -- the last update of an approval request, which has no buttons

_MAX_AGE = datetime.timedelta(hours=24)
"""The age after which the message of an approval request does not change any more."""


def find_ended_request(record: CanaryRevision, state: DeliveryState, now: datetime.datetime) -> GateRecord | None:
    """The gate of a delivered request that needs no answer any more. None if there is no such request.

    The last delivered notice must be the request, because ``state`` has the reference to that message only.
    """
    gate = record.gate(WebhookType.CONFIRM_PROMOTION)
    if gate is None or not (gate.opened or record.is_ended) or now - gate.at > _MAX_AGE:
        return None
    is_last = state.delivered[-1:] == (gate_notice_key(record, gate),)
    return gate if is_last and _end_key(record, gate) not in state.finished_keys else None


def build_end_notice(
    record: CanaryRevision, canary: Canary, gate: GateRecord, severity: Severity, now: datetime.datetime
) -> Notice | None:
    notice = build_gate_notice(record, canary, gate=gate, style=ChannelStyle.CHAT, severity=severity, now=now)
    if notice is None:
        return None
    account = releases.describe_ended_request(record, gate)
    summary = dataclasses.replace(
        notice.summary,
        state=RollbackState.COMPLETED,
        title=account.title,
        description=account.body,
        account=account,
        commands=(pullback_command("timeline", canary.ref),),
        buttons=(),
    )
    return dataclasses.replace(notice, key=_end_key(record, gate), summary=summary, text=account.title)


def _end_key(record: CanaryRevision, gate: GateRecord) -> str:
    return f"{gate_notice_key(record, gate)}-ended"
