"""Chooses the trouble that describes an outage, and finds out whether it fits the canary alone.

This matters where a gateway counts both versions together. Only the pods, or the time, can then point at the canary.
"""

import datetime
from collections.abc import Iterable

from daemon.detection.policy import symptoms
from daemon.detection.policy.requests.harm_run import rate
from daemon.detection.policy.whole_service.sources import Sources, SourceState
from daemon.detection.policy.whole_service.trouble import STALE_SECONDS, Hint, Trouble, weigh_excess
from daemon.model.measurements import Harm, add_up
from daemon.model.release_memory import Source, Symptom

_SHARE_BY_CHANCE = 1.5
_MOST = 0.5
_MUCH = 0.25
"""The canary's pods count much of a harm if they show this part of it. Their recent requests include some from before
the harm, so they show less of it."""


def choose(sources: Sources, troubles: Iterable[Trouble], share: float) -> Trouble | None:
    """Returns the largest trouble that the canary's own counters do not explain, or None. Sources that tell the
    versions apart lead."""
    shared = [trouble for trouble in troubles if not _is_seen_on_canary(sources, trouble, share)]
    if not shared:
        return None
    stale_at = max(trouble.harmed_at for trouble in shared) - datetime.timedelta(seconds=STALE_SECONDS)
    current = (trouble for trouble in shared if trouble.harmed_at >= stale_at)
    chosen = max(current, key=lambda trouble: (not trouble.symptom.is_undivided, weigh_excess(trouble)))
    return chosen._replace(hint=_find_hint(sources, chosen, share))


def fits_share(symptom: Symptom, share: float) -> bool:
    """Whether a canary with this ``share`` gets enough requests to cause the harm alone."""
    return symptoms.find_seen_excess(symptom) <= _SHARE_BY_CHANCE * share


def _is_seen_on_canary(sources: Sources, trouble: Trouble, share: float) -> bool:
    """Whether the canary's pods count much of this harm themselves. The comparison of the versions then judges it."""
    pods = sources.get(Source.PODS)
    if pods is None or share == 1 or not trouble.symptom.is_undivided:
        return False
    canary = add_up(reading.canary for reading in pods.recent if reading.canary is not None)
    stable = add_up(reading.stable for reading in pods.recent)
    of_canary, of_stable = (
        symptoms.count_symptom(counters, "", trouble.symptom.slower_than) for counters in (canary, stable)
    )
    excess = canary.requests * (rate(of_canary) - rate(of_stable))
    return excess > _MUCH * trouble.share * (canary.requests + stable.requests / pods.coverage)


def _find_hint(sources: Sources, trouble: Trouble, share: float) -> Hint:
    """Returns why a trouble fits the canary alone. The canary must get enough requests to cause the harm, and its pods
    or the time must then point at it."""
    if not trouble.symptom.is_undivided or not share or trouble.share > _SHARE_BY_CHANCE * share:
        return Hint.NONE
    pods = sources.get(Source.PODS)
    if share < 1 and pods is not None and pods.has_answers:
        return Hint.PODS if _lacks_answers(pods, share, lost=min(share, trouble.share)) else Hint.NONE
    # A slow canary is slow for about all of its requests. A few slow ones say little without a comparison.
    is_too_little = trouble.harm is Harm.SLOW and share < 1 and trouble.share < _MOST * share
    return Hint.NONE if is_too_little else Hint.TIME


def _lacks_answers(pods: SourceState, share: float, *, lost: float) -> bool:
    """Whether the ``lost`` part of all requests is missing in the answers of the canary's pods.

    At 20% with 6% lost, they give 15% of all answers if the loss is theirs, and 20% if both versions share it.
    """
    canary = sum(reading.canary.requests for reading in pods.recent if reading.canary is not None)
    stable = sum(reading.stable.requests / reading.coverage for reading in pods.recent)
    if_theirs = (share - lost) / (1 - lost)
    return canary <= (if_theirs + share) / 2 * (canary + stable)
