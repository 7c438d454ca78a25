"""Follows one outage from its first clear evidence: how many requests it harms, whom it harms, and when it ends."""

import dataclasses
import datetime
from collections.abc import Sequence

from daemon.detection.policy import symptoms
from daemon.detection.policy.service import Reading
from daemon.detection.policy.whole_service.sources import SourceState
from daemon.detection.policy.whole_service.trouble import STALE_SECONDS, Trouble, weigh_excess
from daemon.model.release_memory import OUTAGE_REQUESTS, Outage, OutagePhase, ReleaseMemory

_PROMPT_SECONDS = 30.0
"""Harm that begins so soon after a higher weight can follow from it."""
_QUIET_SECONDS = 5.0
"""An outage has ended only after this time without harm."""
_LULL_SECONDS = 30.0
"""Harm that returns so soon continues the last outage. For users, a service that fails in waves is not well between."""
_FORGOTTEN_SECONDS = 300.0
"""An outage without harm for this long is forgotten. Without requests, nothing shows its end."""
_REPORT_SECONDS = 60.0
"""The time that the service has to recover once the canary's pods are gone. They can need half of it to end."""
_REMOVAL_SECONDS = 180.0
"""People hear of an outage that goes on also if the canary's pods stay for so long."""
_RECOVERED_SECONDS = 30.0


def begin(trouble: Trouble, memory: ReleaseMemory, at: datetime.datetime, ended: Outage | None = None) -> Outage:
    """Returns a new outage for this trouble. ``ended`` is the last outage of this release, which it continues after a
    short lull."""
    since = trouble.since
    excess = trouble.excess
    has_waves = False
    if ended is not None and seconds_between(ended.harmed_at, since) <= _LULL_SECONDS:
        since = min(since, ended.since)
        excess = excess + ended.excess
        has_waves = True
    return Outage(
        evidence=trouble.text,
        symptom=trouble.symptom,
        since=since,
        harmed_at=trouble.harmed_at,
        changed_at=at,
        weight=memory.weight,
        follows_weight=follows(since, memory.raised_at),
        stable_odds=symptoms.CERTAIN,
        excess=excess,
        has_waves=has_waves,
    )


def follows(since: datetime.datetime, times: Sequence[datetime.datetime], within: float = _PROMPT_SECONDS) -> bool:
    # A reading covers a second or more, so the harm can seem to begin just before the weight.
    return any(-_QUIET_SECONDS <= seconds_between(at, since) <= within for at in times)


def observe(outage: Outage, reading: Reading, at: datetime.datetime, *, is_alone: bool) -> Outage:
    """Adds the requests of one reading. ``is_alone``: one version has all requests."""
    symptom = outage.symptom
    if reading.source is not symptom.source:
        return outage

    whole = reading.whole
    # A canary at 100% does not show that stable has recovered.
    counts_all = symptom.is_undivided or (is_alone and outage.phase is not OutagePhase.ONLY_STABLE)
    evidence = symptoms.weigh(whole if counts_all else reading.stable, symptom)
    stable_odds = symptoms.add_odds(outage.stable_odds, evidence)
    canary_odds = outage.canary_odds
    if reading.canary is not None and not symptom.is_undivided:
        canary_odds = symptoms.add_odds(canary_odds, symptoms.weigh(reading.canary, symptom))
    if stable_odds < 0:
        canary_odds = max(canary_odds, 0.0)  # good answers show a way out only while stable fails

    requests, harmed = symptoms.count_symptom(whole, symptom.endpoint, symptom.slower_than)
    usual = max(symptom.usual_share * requests, symptom.usual_rate * reading.seconds * reading.coverage)
    return dataclasses.replace(
        outage,
        stable_odds=stable_odds,
        canary_odds=canary_odds,
        # An ordinary error soon after its end must not make the outage longer.
        harmed_at=at if evidence > 0 and stable_odds >= symptoms.CERTAIN else outage.harmed_at,
        excess=max(outage.excess + (harmed - usual) / reading.coverage, OUTAGE_REQUESTS if outage.is_real else 0.0),
    )


def sharpen(outage: Outage, trouble: Trouble | None, source: SourceState) -> Outage:
    """Changes the symptom of an outage to the requests that show it better. The outage keeps its start. ``source`` is
    that of its symptom."""
    if trouble is None:
        return outage
    outage = dataclasses.replace(outage, evidence=trouble.text)

    was_undivided = outage.symptom.is_undivided
    is_undivided = trouble.symptom.is_undivided
    is_larger = was_undivided == is_undivided and weigh_excess(trouble) > 2 * weigh_excess(outage)
    if is_larger or (was_undivided and not is_undivided):
        return dataclasses.replace(
            outage,
            symptom=trouble.symptom,
            harmed_at=max(outage.harmed_at, trouble.harmed_at),
            stable_odds=symptoms.CERTAIN,
            excess=max(outage.excess, trouble.excess),
        )

    unread_seconds = seconds_between(source.compared_at or outage.harmed_at, trouble.harmed_at)
    is_silent = max(unread_seconds, source.silent_seconds) > STALE_SECONDS
    has_other_source = trouble.symptom.source is not outage.symptom.source
    is_blind = outage.stable_odds <= -symptoms.CERTAIN or (is_silent and has_other_source)
    if not (is_blind and seconds_between(outage.harmed_at, trouble.harmed_at) > STALE_SECONDS):
        return outage

    # The harm can have changed or become weaker. But one ordinary error prolongs a trouble too, so it is tested anew.
    symptom = trouble.symptom
    weaker = symptoms.bound_shares(symptom.usual_share, symptom.harmed_share)[1]
    return dataclasses.replace(outage, symptom=dataclasses.replace(symptom, harmed_share=weaker), stable_odds=0.0)


def follow_rollback(outage: Outage, at: datetime.datetime, *, has_pods: bool) -> Outage | None:
    """After a release has ended without a promotion: finds out whether the service recovers without the canary."""
    is_well = has_ended(outage, at) and seconds_between(outage.harmed_at, at) >= _RECOVERED_SECONDS
    if is_well and outage.phase in {OutagePhase.ROLLED_BACK, OutagePhase.UNRECOVERED}:
        return enter(outage, OutagePhase.RECOVERED, at)
    if outage.phase is OutagePhase.RECOVERED:
        return outage
    if outage.phase is OutagePhase.UNRECOVERED:
        return dataclasses.replace(outage, has_pods=has_pods)
    if outage.phase is not OutagePhase.ROLLED_BACK:
        return None
    # Only the first removal gives the service time to recover. Pods that come and go must not delay the report.
    if outage.has_pods and not (has_pods or outage.has_lost_pods):
        outage = dataclasses.replace(outage, has_lost_pods=True, changed_at=at)
    outage = dataclasses.replace(outage, has_pods=has_pods)
    patience = _REMOVAL_SECONDS if has_pods and not outage.has_lost_pods else _REPORT_SECONDS
    if seconds_between(outage.changed_at, outage.harmed_at) >= patience:
        return enter(outage, OutagePhase.UNRECOVERED, at)
    return None if is_forgotten(outage, at) else outage


def has_ended(outage: Outage, at: datetime.datetime) -> bool:
    # Otherwise, the release would advance by one step in each lull.
    quiet_seconds = _LULL_SECONDS if outage.has_waves else _QUIET_SECONDS
    return outage.stable_odds <= -symptoms.CERTAIN and seconds_between(outage.harmed_at, at) >= quiet_seconds


def is_forgotten(outage: Outage, at: datetime.datetime) -> bool:
    return seconds_between(outage.harmed_at, at) >= _FORGOTTEN_SECONDS


def enter(outage: Outage, phase: OutagePhase, at: datetime.datetime) -> Outage:
    return dataclasses.replace(outage, phase=phase, changed_at=at)


def seconds_between(earlier: datetime.datetime, later: datetime.datetime) -> float:
    return (later - earlier).total_seconds()
