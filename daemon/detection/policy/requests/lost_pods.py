"""Notices canary pods that go away or fall silent, because this changes what a gateway's counts mean. Pure."""

import dataclasses
import math

from daemon.model.measurements import TrafficSplit

_RECENT_SECONDS = 30.0
_MIN_EXPECTED = 15.0
_MAX_ANSWERED = 0.75


@dataclasses.dataclass(frozen=True, slots=True)
class LostPods:
    """Follows the canary pods that go away, join or fall silent.

    ``silent`` pods are ready, and no longer answer reads. Meanwhile, the canary has recently given ``answers``, and its
    weight means ``expected`` ones.
    """

    ready: int = 0
    seconds_since_loss: float = math.inf
    most_read: int = 0
    silent: int = 0
    answers: float = 0.0
    expected: float = 0.0
    seconds_since_gain: float = math.inf

    def add(self, split: TrafficSplit, read: int, answers: tuple[float, float], seconds: float) -> LostPods:
        """Adds one interval. ``read`` is the number of canary pods in it, and ``answers`` are those of canary and
        stable."""
        since_loss = 0.0 if split.canary_pods < self.ready else self.seconds_since_loss + seconds
        since_gain = 0.0 if 0 < self.ready < split.canary_pods else self.seconds_since_gain + seconds
        most_read = min(max(self.most_read, read), split.canary_pods)
        silent = max(0, most_read - read) if read else self.silent
        if not (silent and since_loss and split.weight < 100):
            return LostPods(split.canary_pods, since_loss, most_read, seconds_since_gain=since_gain)

        kept = math.exp(-seconds / _RECENT_SECONDS)
        expected = self.expected * kept + answers[1] * split.weight / (100 - split.weight)
        answered = self.answers * kept + answers[0]
        return LostPods(
            ready=split.canary_pods,
            seconds_since_loss=since_loss,
            most_read=most_read,
            silent=silent,
            answers=answered,
            expected=expected,
            seconds_since_gain=since_gain,
        )

    @property
    def seconds_since_change(self) -> float:
        return min(self.seconds_since_loss, self.seconds_since_gain)

    @property
    def is_loss_recent(self) -> bool:
        """Whether errors at the gateway can be those of an evicted pod."""
        return self.seconds_since_loss < _RECENT_SECONDS

    def describe_silence(self) -> str:
        """A suspicion that some pods hang. Empty unless answers are missing, too: a failed read alone shows nothing."""
        if self.expected < _MIN_EXPECTED or self.answers >= _MAX_ANSWERED * self.expected:
            return ""
        return (
            f"the counters of {self.silent} of {self.ready} canary pods are missing, and the canary answers only "
            f"{self.answers / self.expected:.0%} of the requests of its weight"
        )
