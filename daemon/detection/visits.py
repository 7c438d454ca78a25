"""Chooses the canaries that the monitor looks at in one pass, so that its work follows the changes."""

import itertools
from collections.abc import Mapping

from daemon.model.canary import Canary, CanaryRef

_UNCHANGED = 20
"""So many releases, and as many other canaries, are visited in turn without a change. Time alone ends a bake."""
_MOST_PASSES = 15
"""At most about so many passes lie between two visits of a release. Only a visit notices that its samples have
stopped."""


class Visits:
    def __init__(self) -> None:
        self._seen: dict[CanaryRef, Canary] = {}
        """Each canary as of its last visit. The one that has waited longest comes first."""

    def note_change(self, ref: CanaryRef) -> None:
        """Has the canary visited in the next pass. Call it for changes of its weight and its workloads, too."""
        self._seen.pop(ref, None)

    def choose(self, canaries: Mapping[CanaryRef, Canary]) -> list[Canary]:
        unchanged = {ref: seen for ref, seen in self._seen.items() if canaries.get(ref) is seen}
        releases = [ref for ref, canary in unchanged.items() if canary.is_under_analysis]
        others = (ref for ref, canary in unchanged.items() if not canary.is_under_analysis)
        for ref in (*releases[: max(_UNCHANGED, len(releases) // _MOST_PASSES)], *itertools.islice(others, _UNCHANGED)):
            del unchanged[ref]
        chosen = {ref: canary for ref, canary in canaries.items() if ref not in unchanged}
        self._seen = unchanged | chosen
        return list(chosen.values())
