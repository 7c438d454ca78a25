"""Measurements stay within their share of the CPU."""

from daemon.legacy._sampling import Candidate, CpuBudget, choose_canaries


def _simulate(canaries: int, pods: int, cost: float, seconds: float) -> tuple[float, float]:
    """The used share of a core, and the longest time between two measurements of a canary."""
    budget, tick, reads = CpuBudget(0.15), 0.125, 0
    measured, longest, used = dict.fromkeys(range(canaries), 0.0), 0.0, 0.0
    for number in range(round(seconds / tick)):
        now = number * tick
        budget = budget.after(tick, reads * cost, reads)
        most = 2 * min(pods, budget.max_pods(canaries))
        due = (Candidate(key, (now - at) / 0.5, most, is_suspicious=False) for key, at in measured.items())
        chosen, budget = choose_canaries(due, budget)
        reads = most * len(chosen)
        for key in chosen:
            longest, measured[key] = max(longest, now - measured[key]), now
        used += reads * cost
    return used / seconds, longest


def test_few_canaries_are_measured_in_every_interval() -> None:
    used, longest = _simulate(canaries=5, pods=3, cost=0.0005, seconds=20)
    assert longest <= 0.75
    assert used < 0.05


def test_500_canaries_use_no_more_than_their_share() -> None:
    used, longest = _simulate(canaries=500, pods=10, cost=0.0005, seconds=60)
    assert used < 0.17
    assert longest < 12


def test_suspicious_canaries_come_first_but_leave_half_to_others() -> None:
    suspicious = [Candidate(f"bad-{number}", 1.0, 2, is_suspicious=True) for number in range(20)]
    others = [Candidate(f"good-{number}", 5.0, 2, is_suspicious=False) for number in range(20)]
    chosen, left = choose_canaries([*others, *suspicious], CpuBudget(0.1, reads=20.0))
    assert chosen[0] == "bad-0"
    assert sum(key.startswith("good") for key in chosen) == 5
    assert left.reads == 0


def test_who_is_not_due_is_not_measured() -> None:
    assert choose_canaries([Candidate("a", 0.9, 2, is_suspicious=True)], CpuBudget(0.1, reads=20.0))[0] == []
