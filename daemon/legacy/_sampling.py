"""Chooses the canaries to measure next within a CPU budget. Pure."""

import dataclasses
from collections.abc import Iterable
from typing import Generic, TypeVar

Key = TypeVar("Key")

_FIRST_COST = 0.0005
_MIN_COST, _MAX_COST = 0.0001, 0.01
_COST_MEMORY = 0.8
_MIN_READS_PER_SECOND = 20.0
_MAX_BURST_SECONDS = 1.0
_ROUND_SECONDS = 4.0
_MIN_PODS, _MAX_PODS = 2, 25


@dataclasses.dataclass(frozen=True, slots=True)
class CpuBudget:
    """How many pods can be read now. ``cost`` is the CPU time per pod in seconds, with all other work that the process
    does meanwhile: a busy process measures less."""

    share: float
    cost: float = _FIRST_COST
    reads: float = 0.0

    def after(self, seconds: float, cpu_seconds: float, reads: int) -> "CpuBudget":
        """The budget after ``seconds`` with this number of read pods."""
        cost = self.cost
        if reads:
            measured = min(max(cpu_seconds / reads, _MIN_COST), _MAX_COST)
            cost = _COST_MEMORY * cost + (1 - _COST_MEMORY) * measured
        rate = max(self.share / cost, _MIN_READS_PER_SECOND)
        return CpuBudget(self.share, cost, min(self.reads + rate * seconds, rate * _MAX_BURST_SECONDS))

    def max_pods(self, canaries: int) -> int:
        """How many pods of each version are read, so that all canaries are measured every few seconds."""
        rate = max(self.share / self.cost, _MIN_READS_PER_SECOND)
        return min(max(int(rate * _ROUND_SECONDS / (2 * max(canaries, 1))), _MIN_PODS), _MAX_PODS)


@dataclasses.dataclass(frozen=True, slots=True)
class Candidate(Generic[Key]):
    """A canary that can be measured. ``waited`` is in intervals, ``pods`` the number of reads."""

    key: Key
    waited: float
    pods: int
    is_suspicious: bool


def choose_canaries(candidates: Iterable[Candidate[Key]], budget: CpuBudget) -> tuple[list[Key], CpuBudget]:
    """Those with signs of a fault first, then those that waited longest. Returns the rest of the budget, too.

    Suspicious canaries take at most half of the budget while others wait.
    """
    due = sorted((one for one in candidates if one.waited >= 1), key=lambda one: -one.waited)
    suspicious = [one for one in due if one.is_suspicious]
    others = [one for one in due if not one.is_suspicious]
    chosen: list[Key] = []
    left = budget.reads
    for group, reserved in ((suspicious, left / 2 if others else 0.0), (others, 0.0)):
        for one in group:
            if left <= reserved:
                break
            chosen.append(one.key)
            left -= one.pods
    return chosen, dataclasses.replace(budget, reads=left)
