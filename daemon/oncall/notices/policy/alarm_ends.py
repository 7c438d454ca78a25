"""Decides for each kind of alarm when it is over. Pure.

An end and its alarm must exclude each other, because an alarm that is due after its end is sent again.
"""

import datetime
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from daemon.cluster.correlation import missed_alerts
from daemon.cluster.policy import rollback_bake, standstill
from daemon.cluster.policy.empty_routes import Destinations, find_empty, has_stable_pods
from daemon.cluster.policy.revisions import read_verdict
from daemon.model import git_notes, protection, webhook_silence
from daemon.model.account import Account
from daemon.model.canary import Canary, CanaryPhase
from daemon.model.gate import ENFORCED_STAGE
from daemon.model.limit import PROMOTED_WHILE_HELD, TrafficLimit
from daemon.model.release_memory import OutagePhase
from daemon.model.revision import CanaryRevision, RevisionPhase, newest
from daemon.model.rollback import Rollback
from daemon.model.stable_update import count_earlier_pods
from daemon.model.verdict import VerdictState
from daemon.oncall.accounts import ends, outages, releases, standstills, words
from daemon.oncall.accounts.rollbacks import name_reverted_workload
from daemon.oncall.notices.policy import after_rollback, alarms, neighbor_page, revision_notices

WATCH_SECONDS = 2.0
"""A short wait before the end of an alarm is sent, because the objects of one deployment arrive by separate watches."""
_CALM_SECONDS = 20.0
"""The usual wait before the end of an alarm is sent, because a verdict or an alert can come back at once."""
_SYNC_TIME = datetime.timedelta(minutes=15)
"""The time within which a GitOps tool applies its manifests again, with the usual intervals."""
_DURING_OUTAGE = "outage-", "lasting-", "stable-fails-"
_AFTER_OUTAGE = "after-outage-", "staying-pods-"
"""The keys of alarms after an outage. Only earlier releases of Pullback send these, and ``left-content-``."""
_CHECK_SERVICE = "Check whether the service is well."


class Moment(NamedTuple):
    """The present state of a canary. ``record`` is the revision that the alarm was about."""

    now: datetime.datetime
    canary: Canary
    record: CanaryRevision
    revisions: Sequence[CanaryRevision]
    rollbacks: Sequence[Rollback]
    destinations: Callable[[Canary], Destinations]
    limit: Callable[[Canary], TrafficLimit]

    @property
    def is_current(self) -> bool:
        return alarms.is_current(self.record, self.canary)

    @property
    def is_running(self) -> bool:
        is_stopped = any(rollback.is_active for rollback in self.rollbacks)
        return self.is_current and self.canary.is_under_analysis and not is_stopped

    @property
    def has_earlier_pods(self) -> bool:
        """Whether users can still get the version that the last promotion replaces."""
        stable = self.destinations(self.canary).workloads.get(self.canary.stable_workload)
        return count_earlier_pods(self.canary, stable) > 0

    def find_successor(self, since: datetime.datetime) -> CanaryRevision | None:
        """Another revision that has become the stable version after that time."""
        others = (other for other in self.revisions if other.name != self.record.name)
        promoted = (other for other in others if other.phase is RevisionPhase.PROMOTED)
        return newest(other for other in promoted if other.promoted_at is not None and other.promoted_at > since)


# -- trouble of the service, which can outlast the release


def _end_empty_route(moment: Moment) -> Account | None:
    if not has_stable_pods(moment.destinations(moment.canary)):
        return None
    return ends.describe(moment.canary.ref, "its routes lead to ready pods again", "The alarm about stable is over.")


def _end_empty_rule(moment: Moment) -> Account | None:
    if find_empty(moment.destinations(moment.canary)):
        return None
    return ends.describe(moment.canary.ref, "its routes lead to ready pods again", "The alarm about the rule is over.")


def _end_outage(moment: Moment) -> Account | None:
    """The end of an alarm about an outage during a release. After a rollback, the report of its result follows
    instead."""
    record = moment.record
    ref = moment.canary.ref
    if record.phase is RevisionPhase.PROMOTED:
        return None if moment.has_earlier_pods else ends.describe_promotion_in_outage(record)
    if outages.read_outage(record) is not None:
        return _end_by_successor(moment)
    if moment.is_running and not moment.canary.is_hold_ended:
        return ends.describe(ref, "Pullback no longer sees the outage", _describe_outlook(moment))
    if moment.is_running:
        why = "A person has let the release continue."
    elif not moment.is_current:
        why = "The release has ended."
    else:
        return None
    return ends.describe_unknown(ref, "Pullback no longer follows the outage", why, _CHECK_SERVICE)


def _end_by_successor(moment: Moment) -> Account | None:
    """The end of an alarm about an outage, once another version is promoted.

    The detection follows an outage only until the next release begins.
    """
    outage = outages.read_outage(moment.record)
    if outage is None or outage.phase is OutagePhase.RECOVERED or moment.is_current:
        return None
    successor = moment.find_successor(outage.changed_at)
    if successor is None or moment.has_earlier_pods:
        return None
    # If an outage has lasted through several releases, the last one with an alarm tells its end.
    if newest(filter(_has_had_outage_alarm, moment.revisions)) not in (None, moment.record):
        return None
    return ends.describe_promotion_in_outage(successor)


def _has_had_outage_alarm(record: CanaryRevision) -> bool:
    keys = (*delivery.delivered for delivery in record.notices)
    return any(key.startswith((*_DURING_OUTAGE, *_AFTER_OUTAGE)) for key in keys)


def _end_harm_after_rollback(moment: Moment) -> Account | None:
    canary = moment.canary
    if after_rollback.has_harm(canary, moment.revisions, moment.now):
        return None
    _, memory = rollback_bake.find_last(moment.revisions) or (None, read_verdict(moment.record).memory)
    if memory.outage is not None and memory.outage.phase is OutagePhase.RECOVERED:
        return outages.describe_recovery(memory.outage, canary, can_retry=False)
    why = "It has not seen the requests recover."
    return ends.describe_unknown(canary.ref, "Pullback no longer sees the harm", why, _CHECK_SERVICE)


def _end_neighbor(moment: Moment) -> Account | None:
    if neighbor_page.find_paged(moment.record, moment.canary) is not None:
        return None
    why = _describe_outlook(moment) if moment.is_running else "The release has ended."
    news = "the release is no longer held for another service"
    return ends.describe_unknown(moment.canary.ref, news, why, "Check whether that service is well.")


def _end_noted_alerts(moment: Moment) -> Account | None:
    if moment.canary.known_alerts:
        return None
    return ends.describe(moment.canary.ref, "the alarm about its alerts is over", "Pullback knows of none that fires.")


def end_page_by_replacement(moment: Moment, page: Rollback) -> Account | None:
    """The end of a page after the promotion. None while users can still get that version."""
    return _end_by_replacement(moment, page.started_at, moment.record.add_suffix(words.name_version(page)))


def _end_held_promotion(moment: Moment) -> Account | None:
    note = git_notes.find((moment.record,), PROMOTED_WHILE_HELD)
    return _end_by_replacement(moment, note.at, words.name_version(moment.record)) if note is not None else None


def _end_broken_freeze(moment: Moment) -> Account | None:
    if moment.limit(moment.canary).freeze_breach:
        return None
    why = "The version has lost those users or is let through, or the freeze has ended."
    return ends.describe(moment.canary.ref, "it no longer breaks a freeze", why)


def _end_by_replacement(moment: Moment, since: datetime.datetime, version: str) -> Account | None:
    canary = moment.canary
    if moment.has_earlier_pods:
        return None
    if successor := moment.find_successor(since):
        return ends.describe_replacement(successor)
    if moment.record.phase is not RevisionPhase.REVERTED:
        return None
    if canary.has_controller:
        is_promoted = canary.phase is CanaryPhase.SUCCEEDED and canary.revision != moment.record.revision
        is_back = is_promoted or moment.record.milestones.closed_at is not None
    else:
        stable = moment.destinations(canary).workloads.get(canary.stable_workload)
        is_back = stable is not None and stable.undone_revert is None and not stable.pending_rollout
    why = "Users no longer get it, so the earlier alarm no longer applies."
    return ends.describe(canary.ref, f"{version} was reverted", why) if is_back else None


def _end_needed_commit(moment: Moment) -> Account | None:
    """The end of the alarm that a revert needs a commit.

    A commit of the version that runs changes no pod template, so only a later release shows that Git has moved.
    """
    canary = moment.canary
    note = git_notes.find((moment.record,), git_notes.REVERT)
    successor = moment.find_successor(alarms.read_last_time(note)) if note is not None else None
    if successor is None or successor is not newest(moment.revisions):
        return None
    reverted_name = name_reverted_workload(canary)
    workload = canary.own_workload or moment.destinations(canary).workloads.get(reverted_name)
    if workload is None or workload.revert is not None or workload.undone_revert is not None:
        return None
    why = f"A later deployment has made {words.name_version(successor)} the stable version."
    return ends.describe(canary.ref, "the revert no longer needs a commit", why)


# -- trouble of the release


def _while_running(news: str, is_over: Callable[[Moment], bool]) -> Callable[[Moment], Account | None]:
    """Returns the function that describes the end of an alarm about a release: ``is_over``, or a replaced release.

    The message about its rollback or its promotion ends the alarms of a release too.
    """

    def describe(moment: Moment) -> Account | None:
        record = moment.record
        ref = moment.canary.ref
        if moment.is_running:
            return ends.describe(ref, news, _describe_outlook(moment)) if is_over(moment) else None
        is_told = record.promoted_at or any(rollback.revision == record.revision for rollback in moment.rollbacks)
        if is_told or not record.is_ended or record.phase is RevisionPhase.FAILED:
            return None
        why = "A deployment has replaced it, so its alarms no longer apply."
        return ends.describe(ref, f"the release of {words.name_version(record)} has ended", why)

    return describe


def _end_standstill(moment: Moment) -> Account | None:
    canary = moment.canary
    workloads = moment.destinations(moment.canary).workloads
    workload = workloads.get(canary.workload)
    stable = workloads.get(canary.stable_workload)
    # A further deployment or a change of the pods gives the controller new time, but is no step.
    if standstill.awaits_release(canary, workload, stable, moment.revisions):
        return None
    settled_at = workload.settled_at if workload is not None and canary.is_under_analysis else None
    if settled_at is not None and canary.stepped_at is not None and canary.stepped_at < settled_at:
        return None
    if standstill.find_start(canary, workloads, moment.revisions, moment.now) is not None:
        return None
    why = f"{canary.controller} has taken a step." if canary.is_under_analysis else "No revision is under analysis now."
    return ends.describe(canary.ref, "the release no longer stands still", why)


def _end_invalid_spec(moment: Moment) -> Account | None:
    if standstills.describe_invalid_spec(moment.canary) is not None:
        return None
    return ends.describe(moment.canary.ref, "the Rollout is valid again", f"{moment.canary.controller} accepts it.")


def _is_cleared(moment: Moment) -> bool:
    verdict = read_verdict(moment.record)
    has_finding = verdict.is_struck or verdict.is_lasting or verdict.memory.silence
    return verdict.state is VerdictState.HEALTHY and not has_finding and not moment.canary.is_held


def _is_read(moment: Moment) -> bool:
    check = moment.record.detection
    return check is not None and not (check.verdict.memory.sight.is_blind or check.verdict.memory.sight.lost_since)


def _has_all_sources(moment: Moment) -> bool:
    return moment.record.detection is not None and not moment.record.detection.verdict.memory.sight.problem


def _has_no_alert_hold(moment: Moment) -> bool:
    return not moment.canary.active_alert_pauses


def _has_no_missed_alert(moment: Moment) -> bool:
    return not missed_alerts.find_open(moment.record, moment.canary)


def _is_protected(moment: Moment) -> bool:
    return bool(protection.evaluate(moment.canary, moment.now).signals)


def _is_reached(moment: Moment) -> bool:
    return webhook_silence.is_called(moment.canary, moment.revisions, moment.now)


def _keeps_its_stage(moment: Moment) -> bool:
    note = git_notes.find((moment.record,), ENFORCED_STAGE)
    return note is None or moment.now - alarms.read_last_time(note) > _SYNC_TIME


def _has_open_gates(moment: Moment) -> bool:
    is_asking = moment.canary.phase is not CanaryPhase.WAITING and not moment.canary.suspended
    closed = revision_notices.closed_gates(moment.record, moment.canary)
    return is_asking and not closed


def _describe_outlook(moment: Moment) -> str:
    return releases.describe_outlook(moment.limit(moment.canary)) or "The release continues."


class End(NamedTuple):
    describe: Callable[[Moment], Account | None]
    """Returns the account of the end, or None while the alarm lasts."""
    patience: float = _CALM_SECONDS


_ENDS: Mapping[tuple[str, ...], End] = {
    ("empty-route-",): End(_end_empty_route, WATCH_SECONDS),
    ("empty-rule-",): End(_end_empty_rule, WATCH_SECONDS),
    _DURING_OUTAGE: End(_end_outage),
    _AFTER_OUTAGE: End(_end_by_successor),
    ("after-rollback", "left-content-"): End(_end_harm_after_rollback, WATCH_SECONDS),
    ("neighbor-",): End(_end_neighbor),
    ("firing-", "further-", "late-"): End(_end_noted_alerts),
    ("standstill-",): End(_end_standstill, WATCH_SECONDS),
    ("invalid-spec-",): End(_end_invalid_spec),
    (PROMOTED_WHILE_HELD,): End(_end_held_promotion, WATCH_SECONDS),
    (git_notes.REVERT,): End(_end_needed_commit, WATCH_SECONDS),
    (ENFORCED_STAGE,): End(_while_running("no deployment has tried to skip a stage again", _keeps_its_stage)),
    ("strike-", "difference-", "silence-"): End(_while_running("the canary answers well now", _is_cleared)),
    ("lost-sight-", "unread-"): End(_while_running("Pullback can read the canary again", _is_read), WATCH_SECONDS),
    ("weaker-source-",): End(_while_running("Pullback reads all of its sources again", _has_all_sources)),
    ("alert-hold-", "suppressed-alert-"): End(
        _while_running("no alert holds the release any more", _has_no_alert_hold)
    ),
    ("missed-alert-",): End(_while_running("the alert that caused no rollback has ended", _has_no_missed_alert)),
    ("broken-freeze-",): End(_end_broken_freeze),
    ("unprotected-",): End(_while_running("the canary is protected again", _is_protected)),
    ("unreached-",): End(_while_running("Flagger reaches Pullback again", _is_reached)),
    ("gate-confirm-rollout-", "gate-pre-rollout-", "gate-confirm-traffic-increase-"): End(
        _while_running("its gate is no longer blocked", _has_open_gates)
    ),
}
"""How each kind of alarm ends, by the prefixes of its keys."""


def find_end(key: str) -> End | None:
    """Finds how the alarm with this key ends.

    Returns None for a notice that tells of an event, or whose own finder sends its end.
    """
    return next((end for prefixes, end in _ENDS.items() if key.startswith(prefixes)), None)
