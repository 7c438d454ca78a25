"""Finds the notices about a release that needs a person, although no rollback reports it. Pure."""

import dataclasses
import datetime
import math
import zlib
from collections.abc import Callable, Iterator, Mapping, Sequence

from daemon.cluster.correlation import missed_alerts
from daemon.cluster.policy import bake_failures, rollback_bake
from daemon.cluster.policy.bake_failures import is_page_after_promotion
from daemon.cluster.policy.empty_routes import Destinations, find_empty, find_outages, has_stable_pods
from daemon.cluster.policy.revisions import read_verdict
from daemon.model import git_notes, protection, webhook_silence
from daemon.model.canary import ANY_REVISION, AlertPause, CanaryRef
from daemon.model.cause import Cause
from daemon.model.gate import ENFORCED_STAGE
from daemon.model.limit import PROMOTED_WHILE_HELD
from daemon.model.notice import ChannelStyle, Fact, RollbackState
from daemon.model.release_memory import Outage, OutagePhase
from daemon.model.revision import CanaryRevision, newest
from daemon.model.rollback import Rollback, RollbackPhase
from daemon.model.stable_update import count_earlier_pods
from daemon.oncall.accounts import alert_holds, outages, pod_starts, releases
from daemon.oncall.accounts.alerts import describe_further, describe_late, describe_older
from daemon.oncall.notices.policy import (
    after_rollback,
    alarms,
    broken_freeze,
    due,
    end_notices,
    firing_alert,
    incidents,
    lost_sight,
    neighbor_page,
    revision_notices,
    stuck_release,
)
from daemon.oncall.notices.policy.due import DueNotice, ReleaseFacts

_EMPTY_ROUTE_SECONDS = 30.0
"""How long a rule must lead to no ready pod before its warning.

A deployment can write its routes some seconds before its pods are ready.
"""
_OUTAGE_SECONDS = 2.0
"""The short wait before the page about an outage opens or closes.

The objects of one deployment arrive by separate watches.
"""
_WAKING_SECONDS = 120.0
"""How long the page about an empty route waits for the first pod of a service that was scaled to 0."""
_BROKEN_STABLE_SECONDS = 20.0
"""How long only stable must fail before its page.

After a shared outage, the pods of stable can reconnect later than those of the canary.
"""
_ALERT_HOLD_SECONDS = 2.0
"""The wait before the notice about the hold of an alert.

In this time, a Rollout stops, or a fix loses the pause of an alert about the previous version.
"""
_CUT_SECONDS = 20.0
"""The wait before the page about a silent canary: the time from a strike until the record has the weight 0."""
_MAX_OUTAGE_AGE = datetime.timedelta(days=1)
_NOTES = {git_notes.REVERT: releases.describe_needed_commit, ENFORCED_STAGE: releases.describe_skipped_stage}


type Finder = Callable[[ReleaseFacts], Iterator[DueNotice]]


def _is_rolled_back(facts: ReleaseFacts) -> bool:
    return alarms.is_rolled_back(facts.canary.revision, facts.rollbacks)


def _find_firing_alerts(facts: ReleaseFacts) -> Iterator[DueNotice]:
    canary = facts.canary
    if _is_rolled_back(facts):
        return  # the rollback has its own notices
    for record in facts.recent:
        yield DueNotice(
            record, firing_alert.plan_page(record, canary, style=facts.style, severity=facts.severity, now=facts.now)
        )
        if suppressed := firing_alert.list_suppressed(record, canary):
            yield DueNotice(record, due.warn(facts, record, "firing-suppressed", describe_older(suppressed, record)))


def _find_further_alerts(facts: ReleaseFacts) -> Iterator[DueNotice]:
    """Finds a notice for each rule that fires after the page about a promotion, because that page names one alert."""
    pages = sorted(filter(is_page_after_promotion, facts.rollbacks), key=lambda one: one.started_at)
    for record in (one for one in facts.recent if any(page.revision == one.revision for page in pages)):
        alerts = _key_further_alerts(facts, record, pages[-1]) if record.revision == pages[-1].revision else {}
        for key, alert in alerts.items():
            yield DueNotice(
                record, due.page(facts, record, key, describe_further(alert, facts.canary, facts.revisions))
            )


def _find_late_alerts(facts: ReleaseFacts) -> Iterator[DueNotice]:
    """Finds the alerts that have begun after a repair or a burst. They page only if they outlast their rule's
    window."""
    record = newest(facts.recent)
    if record is None or after_rollback.is_stable_paged(facts):
        return
    for alert in facts.canary.noted_alerts:
        if alert.due_at is not None:
            key = f"late-{zlib.crc32(alert.alertname.encode())}"
            account = describe_late(alert, facts.canary)
            yield DueNotice(record, due.page(facts, record, key, account), math.inf if facts.now < alert.due_at else 0)


def _key_further_alerts(facts: ReleaseFacts, record: CanaryRevision, page: Rollback) -> dict[str, AlertPause]:
    since = min(record.promoted_at or page.started_at, page.started_at)
    until = since + _MAX_OUTAGE_AGE
    # The rule of a page is news again only after its alert has ended.
    told_until = {
        one.alert.labels.get("alertname"): bake_failures.find_end(one, facts.revisions) or until
        for one in facts.rollbacks
        if one.alert and one.started_at >= page.started_at
    }
    alerts = (alert for alert in facts.canary.noted_alerts if alert.due_at is None)
    new = (alert for alert in alerts if told_until.get(alert.alertname, since) <= alert.starts_at < until)
    return {f"further-{zlib.crc32(one.alertname.encode())}": one for one in new}


def _find_missed_alerts(facts: ReleaseFacts) -> Iterator[DueNotice]:
    """Finds the notices about firing alerts that have rolled no canary back.

    Of the candidates of an alert, the channel's first one that has a record sends the notice for all.
    """
    canary = facts.canary
    for record in facts.recent:
        current = () if _is_rolled_back(facts) else missed_alerts.find_open(record, canary)  # it has its own notices
        due_alerts = [one for one in current if next(filter(facts.revisions_of, one.candidates), None) == canary.ref]
        # After the analysis, nothing new is sent, but an incident stays open until its alert ends.
        lasting = (one for one in missed_alerts.find_lasting(record, canary) if one not in due_alerts)
        due_alerts += [
            one for one in lasting if incidents.is_paged(facts, record, missed_alerts.notice_key(record, one))
        ]
        for missed in due_alerts:
            notice = revision_notices.build_missed_alert_notice(
                record, canary, missed=missed, style=facts.style, severity=facts.severity
            )
            yield DueNotice(record, notice)


def _has_unrecorded_rollback(facts: ReleaseFacts, record: CanaryRevision, alerts: Sequence[AlertPause]) -> bool:
    """Whether a critical alert has taken the traffic of this revision, and the API server stores no Rollback."""
    weights = [step.weight for step in record.weights]
    has_lost_traffic = any(weights) and not weights[-1]
    is_recorded = any(rollback.revision == record.revision for rollback in facts.rollbacks)
    return has_lost_traffic and not is_recorded and any(alert.revision == ANY_REVISION for alert in alerts)


def _find_alert_holds(facts: ReleaseFacts) -> Iterator[DueNotice]:
    """Finds the notices about alerts that hold the release. All alerts of one rule share a notice."""
    canary = facts.canary
    if not (canary.alert_pauses and canary.is_under_analysis):
        return
    if _is_rolled_back(facts):
        return  # the rollback has its own notices

    alerts_by_name: dict[str, list[AlertPause]] = {}
    for alert in canary.active_alert_pauses:
        # An alert from before this revision undoes no weight of a pipeline.
        if alert.revision == canary.revision or not canary.is_by_pipeline:
            alerts_by_name.setdefault(alert.alertname, []).append(alert)

    for record in facts.recent:
        if not alarms.is_current(record, canary):
            continue
        weight = alarms.read_weight(record)
        for name, alerts in alerts_by_name.items():
            if _has_unrecorded_rollback(facts, record, alerts):
                continue  # the replica that has written the zero reports it
            # The warning and the critical alert of a rule often have the same name.
            kind = "suppressed-alert" if any(alert.suppression for alert in alerts) else "alert-hold"
            account = alert_holds.describe(alerts, canary, weight)
            notice = due.warn(
                facts, record, f"{kind}-{zlib.crc32(name.encode())}", account, state=RollbackState.IN_PROGRESS
            )
            yield DueNotice(record, notice, _ALERT_HOLD_SECONDS)


def find_differences(facts: ReleaseFacts) -> Iterator[DueNotice]:
    for record in facts.recent:
        notice = revision_notices.build_difference_notice(
            record, facts.canary, style=facts.style, severity=facts.severity, limit=facts.limit
        )
        yield DueNotice(record, notice)


def _find_stuck_releases(facts: ReleaseFacts) -> Iterator[DueNotice]:
    canary = facts.canary
    for record in facts.recent:
        delivered = facts.delivery(record).delivered
        if record.attempt and "stuck-0" in delivered:  # it was stuck before its first analysis
            before = dataclasses.replace(record, attempt=0)
            begun = pod_starts.describe_end(record, is_replaced=False)
            yield DueNotice(record, due.warn(facts, before, "unstuck", begun, state=RollbackState.COMPLETED))
        if f"stuck-{record.attempt}" in delivered:
            if account := stuck_release.describe_end(record, canary, facts.rollbacks):
                yield DueNotice(record, due.warn(facts, record, "unstuck", account, state=RollbackState.COMPLETED))
        elif stuck_release.is_due(record, canary, facts.rollbacks):
            account = stuck_release.describe(record, canary, facts.destinations(canary).workloads)
            yield DueNotice(record, due.warn(facts, record, "stuck", account) if account else None)


def find_lost_protection(facts: ReleaseFacts) -> Iterator[DueNotice]:
    canary = facts.canary
    hold = canary.current_hold
    if not canary.protection or not canary.is_under_analysis or (hold is not None and hold.cause is Cause.LOST_SIGHT):
        return  # that hold has its own message
    state = protection.evaluate(canary, facts.now)
    if state.signals or not state.was_protected:
        return
    for record in facts.recent:
        weight = alarms.read_weight(record)
        if not alarms.is_current(record, canary) or not weight:
            continue
        why = releases.explain_protection(state.detail, is_known=state.state is protection.State.NOT_PROTECTED)
        account = releases.describe_lost_protection(record, why, state.fix)
        yield DueNotice(
            record,
            due.warn(facts, record, kind="unprotected", account=account, details=(Fact("Weight", f"{weight:g}%"),)),
        )


def find_unreached_webhooks(facts: ReleaseFacts) -> Iterator[DueNotice]:
    """Finds the notice that Flagger does not reach Pullback.

    The notice waits, because Flagger needs one interval to call again after a downtime of Pullback.
    """
    canary = facts.canary
    record = newest(facts.recent)
    if record is None or not (canary.webhook_types and canary.is_under_analysis):
        return
    if found := webhook_silence.find_silence(canary, facts.destinations(canary).workloads, facts.revisions, facts.now):
        notice = due.warn(facts, record, "unreached", releases.describe_silence(found, canary.ref))
        yield DueNotice(record, notice, patience=1.5 * webhook_silence.read_interval(canary))


def find_needed_commits(facts: ReleaseFacts) -> Iterator[DueNotice]:
    for record in facts.recent:
        for kind, describe in _NOTES.items():
            entry = git_notes.find((record,), kind)
            if entry is not None and end_notices.is_open(facts, record, entry):
                then = dataclasses.replace(facts, now=entry.at)
                yield DueNotice(record, due.warn(then, record, kind, describe(facts.canary.ref, entry.text)))


def find_held_promotions(facts: ReleaseFacts) -> Iterator[DueNotice]:
    """Pages for a version that was promoted although it was held (invariant 18).

    The person who has checked the version closes the incident.
    """
    for record in facts.recent:
        entry = git_notes.find((record,), PROMOTED_WHILE_HELD)
        if entry is not None and end_notices.is_open(facts, record, entry):
            account = releases.describe_held_promotion(record, facts.canary, facts.revisions, entry.text)
            yield DueNotice(record, due.page(facts, record, f"{entry.key}-{record.attempt}", account))


def _find_broken_stable(facts: ReleaseFacts) -> Iterator[DueNotice]:
    """Pages while only stable fails: the release goes on, but most users are harmed until it ends."""
    for record in facts.recent:
        outage = _read_current_outage(facts, record)
        key = f"stable-fails-{record.attempt}"
        if outage and outage.phase is OutagePhase.ONLY_STABLE and not incidents.is_paged(facts, record, "lasting-"):
            account = outages.describe_broken_stable(outage, record, facts.canary, facts.limit(facts.canary))
            patience = 0.0 if outage.is_overdue else _BROKEN_STABLE_SECONDS
            yield DueNotice(record, due.page(facts, record, key, account), patience)


def _find_lasting_outages(facts: ReleaseFacts) -> Iterator[DueNotice]:
    """Pages for an outage that lasts during a release (invariant 22).

    One outage has one incident, also if Pullback learns later whom it harms.
    """
    for record in facts.recent:
        outage = _read_current_outage(facts, record)
        has_incident = incidents.is_paged(facts, record, "lasting-", "stable-fails-")
        if outage and not has_incident and (account := outages.describe_lasting(record, facts.canary)):
            yield DueNotice(record, due.page(facts, record, f"lasting-{outage.since.timestamp():.0f}", account))


def _find_silent_canaries(facts: ReleaseFacts) -> Iterator[DueNotice]:
    """Pages for a canary that no request reaches. Only a person ends this strike, so it pages also at 0% (invariant
    19)."""
    is_pager = facts.style is ChannelStyle.INCIDENT
    kind = "silence" if is_pager else "silence-lasts"  # the chat has had the strike under the first key
    for record in facts.recent:
        verdict = read_verdict(record)
        key = f"{kind}-{record.attempt}"
        if alarms.is_current(record, facts.canary) and verdict.memory.silence:
            account = releases.describe_unreached(verdict, facts.canary)
            yield DueNotice(record, due.page(facts, record, key, account), _CUT_SECONDS)


def _read_current_outage(facts: ReleaseFacts, record: CanaryRevision) -> Outage | None:
    """The outage of the current release. None also if harm has outlasted the last rollback: that has its incident."""
    outage = outages.read_outage(record) if alarms.is_current(record, facts.canary) else None
    is_paged = outage and rollback_bake.has_lasting_harm(facts.revisions, facts.canary.revision, facts.now)
    return None if is_paged else outage


def _outage_lasts(facts: ReleaseFacts, record: CanaryRevision) -> bool:
    """Whether the outage of this release lasts. A promotion ends it only when the pods that have failed are gone."""
    if record.promoted_at is not None and record.revision == facts.canary.revision:
        stable = due.read_stable(facts.canary, facts.destinations(facts.canary).workloads)
        return count_earlier_pods(facts.canary, stable) > 0
    return _read_current_outage(facts, record) is not None


def _find_broken_neighbors(facts: ReleaseFacts) -> Iterator[DueNotice]:
    """Pages for another service that fails during the release.

    If one outage holds several releases, the first of them sends the page for all.
    """
    ref = facts.canary.ref
    for record in facts.recent:
        neighbor = neighbor_page.find_paged(record, facts.canary)
        if neighbor is not None:
            key = f"neighbor-{neighbor.outage.since.timestamp():.0f}"
            held = (CanaryRef(ref.namespace, name) for name in neighbor.releases)
            if next(filter(facts.revisions_of, held), ref) == ref:
                account = outages.describe_neighbor(neighbor, ref, facts.canary, facts.limit(facts.canary))
                yield DueNotice(record, due.page(facts, record, key, account))


def find_empty_routes(facts: ReleaseFacts) -> Iterator[DueNotice]:
    """Finds the notices about routes that lead to no ready pod (invariant 9).

    An active rollback has its own notices about the canary's rules.
    """
    canary = facts.canary
    record = newest(facts.recent)
    if record is None or canary.is_drill or facts.style is ChannelStyle.INCIDENT:
        return
    state = facts.destinations(canary)
    problems = find_empty(state)
    if not problems:
        return
    if find_outages(state):
        yield from _page_empty_stable(facts, record, f"empty-route-{record.attempt}", state)
    elif not any(rollback.is_active for rollback in facts.rollbacks):
        account = outages.describe_empty_routes(canary.ref, problems)
        yield DueNotice(record, due.warn(facts, record, "empty-rule", account), _EMPTY_ROUTE_SECONDS)


def _find_outage_incidents(facts: ReleaseFacts) -> Iterator[DueNotice]:
    """Pages while a route to the stable version has no pods."""
    latest = newest(facts.recent)
    if latest is None or facts.canary.is_drill:
        return
    state = facts.destinations(facts.canary)
    if find_outages(state) and not any(incidents.is_paged(facts, record, "outage-") for record in facts.recent):
        yield from _page_empty_stable(facts, latest, f"outage-{latest.attempt}-1", state)


def _is_escalated(facts: ReleaseFacts) -> bool:
    return any(one.is_active and one.phase is RollbackPhase.ESCALATED for one in facts.rollbacks)


def _page_empty_stable(
    facts: ReleaseFacts, record: CanaryRevision, key: str, state: Destinations
) -> Iterator[DueNotice]:
    canary = facts.canary
    stable = due.read_stable(facts.canary, state.workloads)
    if _is_escalated(facts) or alarms.is_switched_off(canary, stable, facts.revisions, facts.now):
        return
    account = outages.describe_empty_routes(canary.ref, find_outages(state), outages.advise_on_stable(canary, stable))
    is_waking = stable is not None and stable.replicas and stable.is_waking and not canary.is_under_analysis
    yield DueNotice(record, due.page(facts, record, key, account), _WAKING_SECONDS if is_waking else _OUTAGE_SECONDS)


find_firing_alerts = incidents.manage(
    "firing-",
    _find_firing_alerts,
    "the alert or the release has ended",
    lambda facts, record: firing_alert.still_fires(record, facts.canary),
)
find_further_alerts = incidents.manage(
    "further-", _find_further_alerts, "the alert has ended, or a newer page replaces it"
)
find_missed_alerts = incidents.manage(
    "missed-alert-", _find_missed_alerts, "the alert has ended, or a rollback or another release has followed"
)
find_outage_incidents = incidents.manage(
    prefix="outage-",
    find=_find_outage_incidents,
    end="stable has ready pods again",
    lasts=lambda facts, _: not has_stable_pods(facts.destinations(facts.canary)),
    calm_seconds=_OUTAGE_SECONDS,
)
_PAGES: dict[str, Finder] = {
    "firing-alerts": find_firing_alerts,
    "further-alerts": find_further_alerts,
    "late-alerts": incidents.manage("late-", _find_late_alerts, "the alert has ended, or a newer page replaces it"),
    "broken-freeze": broken_freeze.find_pages,
    "held-promotions": find_held_promotions,
    "missed-alerts": find_missed_alerts,
    "broken-stable": incidents.manage(
        "stable-fails-", _find_broken_stable, "stable no longer fails, or the release has ended", _outage_lasts
    ),
    "lasting-outages": incidents.manage(
        "lasting-", _find_lasting_outages, "the outage or the release has ended", _outage_lasts
    ),
    "silent-canaries": incidents.manage("silence-", _find_silent_canaries, "the canary answers, or its hold has ended"),
    "lost-sight": lost_sight.find_pages,
    "broken-neighbors": incidents.manage(
        "neighbor-", _find_broken_neighbors, "the release is no longer held for another service"
    ),
    "after-rollback": incidents.manage(
        prefix=(after_rollback.KEY, *after_rollback.EARLIER_KEYS),
        find=after_rollback.find_harm,
        end="its requests no longer show the harm",
        lasts=after_rollback.lasts,
        calm_seconds=_OUTAGE_SECONDS,
    ),
    "ends of pages": end_notices.find_ends_of_pages,
}


def select_finders(style: ChannelStyle) -> Mapping[str, Finder]:
    """The finders of notices for a channel of this style, by their name."""
    if style is ChannelStyle.INCIDENT:
        return _PAGES | {"outages": find_outage_incidents}
    return _PAGES | {
        "alert-holds": _find_alert_holds,
        "stuck-releases": _find_stuck_releases,
        "standstills": stuck_release.find_standstills,
        "differences": find_differences,
        "ends of outages": after_rollback.find_recoveries,
        "sight": lost_sight.find_messages,
        "protection": find_lost_protection,
        "webhooks": find_unreached_webhooks,
        "commits": find_needed_commits,
        "empty routes": find_empty_routes,
        "ends of alarms": end_notices.find_ends_of_alarms,
    }
