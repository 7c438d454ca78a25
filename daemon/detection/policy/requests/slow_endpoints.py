"""Finds an endpoint that stays far slower, although the fast ones keep the mean of the service low. Pure."""

import dataclasses
from collections.abc import Iterator, Mapping

from daemon.detection.policy.requests.harm import Harms, Sign
from daemon.detection.policy.requests.harm_run import Level
from daemon.detection.policy.requests.slowness import FAR_SLOWER_SECONDS, Slowness
from daemon.detection.policy.rules import RuleName
from daemon.detection.policy.symptoms import select
from daemon.model.annotations import INTENDED_CHANGE
from daemon.model.measurements import DetectionLimits, RequestCounters
from daemon.util.parsing.formats import describe_duration


@dataclasses.dataclass(frozen=True, slots=True)
class SlowEndpoints:
    """The slowness of each endpoint. It follows an endpoint only while that is slow, so that fast ones cost no time."""

    by_name: Mapping[str, Slowness] = frozendict()

    def add(self, canary: RequestCounters, stable: RequestCounters, seconds: float, known: Harms) -> SlowEndpoints:
        """Adds one interval of the pods. Errors are fast, so only an endpoint that works on stable is compared."""
        slow = (one.name for one in canary.endpoints if one.duration > FAR_SLOWER_SECONDS * one.requests)
        followed = {}
        for name in dict.fromkeys((*self.by_name, *slow)):
            if name in known.endpoints and known.endpoints[name].works_on_stable:
                added = self.by_name.get(name, Slowness()).add(select(canary, name), select(stable, name), seconds)
                if added.spell or added.unfinished.seconds:
                    followed[name] = added
        return SlowEndpoints(followed)

    def find(self, limits: DetectionLimits) -> Iterator[Sign]:
        for text, _ in self._list(limits):
            yield Sign(text, Level.DIFFERENT, is_latency=True, rule=RuleName.SLOWER)

    def find_lasting(self, limits: DetectionLimits) -> Iterator[Sign]:
        """Yields a lasting sign for each endpoint that is still far slower at the end of the hold. The endpoint itself
        must have been slow for longer than a warm-up."""
        for text, slowness in self._list(limits):
            if slowness.has_stayed_far_slower(limits.latency_warm_up):
                waited = describe_duration(limits.longest_hold)
                advice = f"if this is intended, name the endpoint in the annotation {INTENDED_CHANGE}"
                evidence = f"{text}, after {waited} to warm up; {advice}"
                yield Sign(evidence, Level.LASTING, is_latency=True, rule=RuleName.FAR_SLOWER)

    def by_subject(self, limits: DetectionLimits) -> dict[str, Slowness]:
        """Returns the slow endpoints without an intended change, by the words that name their requests."""
        return {f"requests to {name}": one for name, one in self.by_name.items() if not limits.intends(name)}

    def _list(self, limits: DetectionLimits) -> Iterator[tuple[str, Slowness]]:
        for subject, slowness in self.by_subject(limits).items():
            if text := slowness.describe_spell(subject):
                yield text, slowness
