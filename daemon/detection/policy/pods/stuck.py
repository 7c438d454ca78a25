"""Keeps users from canary pods whose process does not answer. It needs no metrics. Pure. All times are monotonic.

A pod with one worker is as silent in a long request as in a deadlock, and only time tells the two apart. So a silence
takes the users away at once, but leaves the rollback to the readiness probe of the team (``pods.states``).

- A network policy refuses or drops a connection. A stuck process accepts it, and then says nothing.
- A silence counts only until a call that stable has answered. So a shared outage and a busy Pullback take no users.
- Any answer ends a silence, however late it is. Its strike ends with it, and does not count against the version.
- The strike goes on while the pods fail that probe. A restart then does not give them users just before the rollback.
- A pod that answers again was busy. The next silence must be twice as long, so that its release comes to an end.
- A good answer proves nothing about the requests of users (invariant 34).

One example: a pod stops at 0 s, and accepts calls at 0.5 s, 1 s and so on. Stable answers one that was sent at 3.5 s,
so the silence has 3 s, and the strike begins. The pod answers at 9.5 s, and may then be silent for 18 s.
"""

import dataclasses
import math
from collections.abc import Iterator, Sequence

from daemon.detection.policy.pods.states import PodHistory
from daemon.detection.policy.requests.harm import Sign
from daemon.detection.policy.requests.harm_run import Level
from daemon.detection.policy.rules import RuleName
from daemon.model.capacity import MOST
from daemon.model.verdict import CanaryVerdict, VerdictState
from daemon.model.weights import FULL_PERCENT
from daemon.util.parsing.formats import describe_duration

_PAUSE_SECONDS = 2.0
"""A pod is stuck once its silence exceeds the timeout of its readiness probe by this much. A healthy pod can pause for
so long, for example to collect garbage."""
_TIMES_BUSY = 2.0
"""After a pod answers again, the next silence must be so many times as long. After four strikes at most, the kubelet is
then the first to take the users, by default."""
_DEAD_SECONDS = 300.0
"""A canary whose pods are silent for this long fails, because no request takes so long. This ends a release whose
readiness probe is more patient still (invariant 19)."""
_MIN_ACCEPTED = 2
"""A silent pod must have accepted so many calls, because a policy can begin to drop packets just after one
connection."""


@dataclasses.dataclass(frozen=True, slots=True)
class Calls:
    """What one process has done with the calls of its readiness path, which the kubelet allows ``timeout`` seconds."""

    timeout: float
    has_answered: bool = False
    accepted: int = 0
    """The calls that the process has accepted since its last answer."""
    silent_since: float = math.inf

    def accept(self, now: float) -> Calls:
        return dataclasses.replace(self, accepted=self.accepted + 1, silent_since=min(self.silent_since, now))

    def answer(self) -> Calls:
        return Calls(self.timeout, has_answered=True)

    def refuse(self) -> Calls:
        """Notes a refused or closed connection, which is no silence. The rules for crashes and for lost sight apply."""
        return Calls(self.timeout, self.has_answered)


@dataclasses.dataclass(frozen=True, slots=True)
class Silences:
    """The calls to some ready ``pods`` of the canary. ``path`` is their readiness path."""

    pods: Sequence[Calls] = ()
    path: str = ""
    stable_answered_at: float = -math.inf
    """When the last call that stable has answered was sent."""
    patience: float = 0.0
    """For so many seconds, a pod of this version can be busy."""

    @property
    def stuck_share(self) -> float:
        """The part of the pods that are stuck."""
        return len(self._list_seconds()) / len(self.pods) if self.pods else 0.0

    def note_stable_answer(self, sent_at: float) -> Silences:
        return dataclasses.replace(self, stable_answered_at=max(self.stable_answered_at, sent_at))

    def note_answer(self, pod: Calls, now: float) -> Silences:
        """Raises the patience if a pod that seemed stuck answers. ``pod`` has the calls before its answer."""
        if not self._is_stuck(pod):
            return self
        return dataclasses.replace(self, patience=_TIMES_BUSY * (now - pod.silent_since))

    def find(self) -> Iterator[Sign]:
        """Yields a suspicion if any pod is stuck. Single pods only hold the release: their node can be the cause, and
        the kubelet takes their users."""
        if seconds := self._list_seconds():
            yield Sign(self._describe(), Level.SUSPECTED, seconds=max(seconds), rule=RuleName.STUCK_PODS)

    def apply(self, verdict: CanaryVerdict) -> CanaryVerdict:
        """Turns the verdict into a strike for as long as most pods are stuck. Harm to all users is left to the rules
        that page."""
        if self.stuck_share <= MOST or verdict.state is VerdictState.FAILING or verdict.memory.weight == FULL_PERCENT:
            return verdict
        is_dead = min(self._list_seconds()) >= _DEAD_SECONDS
        return dataclasses.replace(
            verdict,
            state=VerdictState.FAILING if is_dead else VerdictState.SUSPECT,
            evidence=self._describe(),
            is_struck=not is_dead,
            is_lasting=False,
            is_latency=False,
            rule=RuleName.STUCK_PODS,
        )

    def _describe(self) -> str:
        seconds = self._list_seconds()
        return (
            f"{len(seconds)} of {len(self.pods)} canary pods accept connections, but have not answered "
            f"their readiness path {self.path} for {describe_duration(max(seconds))}, while stable answers"
        )

    def _list_seconds(self) -> list[float]:
        """The silence of each stuck pod."""
        return [self.stable_answered_at - pod.silent_since for pod in self.pods if self._is_stuck(pod)]

    def _is_stuck(self, pod: Calls) -> bool:
        is_overdue = self.stable_answered_at - pod.silent_since >= max(pod.timeout + _PAUSE_SECONDS, self.patience)
        return is_overdue and pod.has_answered and pod.accepted >= _MIN_ACCEPTED


def prolong(verdict: CanaryVerdict, before: CanaryVerdict, pods: PodHistory, now: float) -> CanaryVerdict:
    """Keeps the strike of stuck pods until ``pods.states`` has decided about them, or they are ready again."""
    if before.has_stuck_pods and verdict.state is VerdictState.SUSPECT and pods.find_lapsed_share(now) > MOST:
        return dataclasses.replace(verdict, is_struck=True, rule=RuleName.STUCK_PODS)
    return verdict
