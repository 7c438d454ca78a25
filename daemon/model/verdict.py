"""The verdict of the detection on a canary (invariant 16), and its form in the record of a revision.

The leader records the verdict as the result of a check. Gates, notices and commands on all replicas read it there.
"""

import dataclasses
import datetime
import enum
from typing import NamedTuple

from daemon.model.canary import Canary
from daemon.model.gate import CheckResult, CheckState, WebhookType
from daemon.model.measurements import HOLD_PREFIX
from daemon.model.probe import AWAITED_PROBES
from daemon.model.release_memory import ReleaseMemory

STUCK_PODS = "stuck-pods"
"""The ``rule`` of a verdict about pods that have stopped answering."""
JUDGED_REQUESTS = 20
"""A canary with fewer requests is never called healthy."""
HEALTHY_PREFIX = "no finding: "
_REPORTED = "no finding yet: "
_NO_GATE = "no gate of Pullback holds the weight, so the controller can raise it: "
_LASTING = "a lasting difference that causes no rollback: "
_NO_MEMORY = ReleaseMemory()


class VerdictState(enum.StrEnum):
    HEALTHY = "healthy"
    """The canary has served enough requests, and no source shows harm."""
    UNKNOWN = "unknown"
    SUSPECT = "suspect"
    """The weight must not rise."""
    FAILING = "failing"
    """The revision must be rolled back."""


class Strike(NamedTuple):
    """Clear evidence of harm, and the weight that the canary had."""

    at: datetime.datetime
    evidence: str
    weight: float


@dataclasses.dataclass(frozen=True, slots=True)
class CanaryVerdict:
    """The verdict on the canary. Only the result of the detection has it."""

    state: VerdictState
    """The worst result of all sources."""
    evidence: str = ""
    """What was seen, or why nothing is known."""
    is_lasting: bool = False
    """People must hear of the difference."""
    has_no_ready_pod: bool = False
    """Every request to the canary fails."""
    is_latency: bool = False
    """The evidence is about durations."""
    is_struck: bool = False
    """A strike takes the traffic of the canary now. Afterwards, it starts again from the first step."""
    awaits_evidence: bool = False
    """The canary has failed more often than stable, on too few requests for a decision. Only the promotion waits."""
    strikes: tuple[Strike, ...] = ()
    """The strikes for harm by the canary itself in this analysis, oldest first."""
    different_seconds: float = 0.0
    """How long differences without harm have held the release."""
    suspected_seconds: float = 0.0
    """How long suspicions of harm have recently held the release."""
    memory: ReleaseMemory = _NO_MEMORY
    """What the next leader needs besides these fields."""
    sampled_weight: float | None = None
    """The weight of the step from which the verdict has requests. At a higher one, the gates wait. Without this field,
    they wait for no sample."""
    awaits_sample: bool = False
    """The detection is behind, and holds the release until it has read the canary."""
    closes_gates: bool | None = dataclasses.field(default=None, compare=False)
    """Whether a suspicion closes the gates, or is only reported. Records before schema version 10 do not have it."""
    rule: str = dataclasses.field(default="", compare=False)
    """The name of the rule that has found the evidence. Empty if nothing is found, and before schema version 13."""
    false_alarm: float = 0.0
    """The highest probability that a healthy revision fails with such evidence. 0 if it is unknown."""

    @property
    def awaits_probes(self) -> bool:
        """Whether the first users wait, because the probes have no result yet."""
        return self.state is VerdictState.UNKNOWN and self.rule == AWAITED_PROBES

    @property
    def has_stuck_pods(self) -> bool:
        """Whether the strike lasts only until the pods answer again."""
        return self.is_struck and self.rule == STUCK_PODS

    @property
    def effect(self) -> tuple[object, ...]:
        """The parts of the verdict that do not change with the numbers of requests."""
        waits = self.awaits_evidence, self.awaits_sample, self.awaits_probes, self.has_stuck_pods
        has_failed_reads = bool(self.memory.sight.problem)
        return self.state, self.is_lasting, self.has_no_ready_pod, self.is_struck, *waits, has_failed_reads

    @property
    def milestones(self) -> tuple[object, ...]:
        """The parts of the verdict that the next leader must not miss."""
        return self.effect, self.strikes, self.memory.milestones, self.sampled_weight

    @property
    def is_unjudged(self) -> bool:
        """Whether Pullback knows the outcome of too few requests to say anything about the canary, or none lately."""
        has_too_few = self.state is VerdictState.UNKNOWN and self.memory.sums.canary_clear < JUDGED_REQUESTS
        return has_too_few or self.memory.sight.is_blind

    @property
    def last_burst_at(self) -> datetime.datetime | None:
        """The time of the last errors that the detection has dealt with: by a strike, or by seeing them pass.

        None while the detection is blind, or sees the promoted pods fail. Later errors are then possible.
        """
        if self.memory.sight.is_blind or self.memory.trouble:
            return None
        times = (self.memory.burst_at, *(strike.at for strike in self.strikes))
        return max(filter(None, times), default=None)

    def describe(self) -> str:
        return (_LASTING if self.is_lasting else "") + self.evidence


def add_false_alarm(evidence: str, probability: float) -> str:
    """The evidence with the probability of a false alarm, if that is known."""
    if not probability:
        return evidence
    frequency = f"once in {1 / probability:,.0f} revisions at most"
    return f"{evidence}; if requests fail independently, a false alarm this strong happens {frequency}"


def can_hold(canary: Canary) -> bool:
    """Whether Pullback can hold the weight. False if the controller neither asks Pullback before it raises the weight,
    nor can be paused."""
    asks = WebhookType.CONFIRM_TRAFFIC_INCREASE in canary.webhook_types | canary.hold_webhook_types
    return asks or not (canary.has_controller and canary.has_gates)


@dataclasses.dataclass(frozen=True, slots=True)
class VerdictResult(CheckResult):
    """The result of a check that carries a verdict. ``detail`` is a sentence for people, and for replicas of an earlier
    version."""

    verdict: CanaryVerdict | None = None


def write_verdict(verdict: CanaryVerdict, canary: Canary, *, holds: bool) -> CheckResult:
    """Turns a verdict into the result of a check. ``holds`` says that a suspicion closes the gates of this canary."""
    detail = (HEALTHY_PREFIX if verdict.state is VerdictState.HEALTHY else "") + verdict.evidence
    if verdict.state is VerdictState.SUSPECT:
        effect = HOLD_PREFIX if can_hold(canary) else _NO_GATE
        detail = effect + verdict.describe() if holds else _REPORTED + verdict.evidence
        verdict = dataclasses.replace(verdict, closes_gates=holds)
    if verdict.state is VerdictState.FAILING:
        return VerdictResult(CheckState.FAILED, add_false_alarm(detail, verdict.false_alarm), verdict=verdict)
    return VerdictResult(CheckState.UNDECIDED, detail, verdict=verdict)
