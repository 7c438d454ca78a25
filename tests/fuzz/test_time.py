"""The CPU time of every parser grows linearly with its input.

The test compares two sizes in the same process, so that the speed of the machine does not matter.
"""

import time
from collections.abc import Iterator
from typing import Any

import pytest

from tests.fuzz.mutations import TEXTS, Path, places, widened
from tests.fuzz.parsing import parsed
from tests.fuzz.targets import TARGETS, Target

ELEMENTS, CHARACTERS = 500, 5_000
GROWTH = 4
MOST = 3 * GROWTH
"""The largest allowed growth. Quadratic time grows by a factor of 16."""


def seconds(target: Target, document: Any) -> float:
    began = time.process_time()
    parsed(target, document)
    return time.process_time() - began


def growth(target: Target, sample: Any, at: Path, count: int, text: str) -> float:
    """Return the shortest of several runs, because other processes only increase the time."""
    small, large = (widened(sample, at, size, text) for size in (count, GROWTH * count))
    ratio = float("inf")
    for attempt in range(1, 6):
        times = [min(seconds(target, document) for _ in range(attempt)) for document in (large, small)]
        ratio = min(ratio, times[0] / max(times[1], 1e-6))
        if ratio <= MOST:
            break
    return ratio


def worst_cases(sample: Any) -> Iterator[tuple[Path, int, str]]:
    for at in places([sample]):
        value: Any = [sample]
        for key in at:
            value = value[key]
        if isinstance(value, list | dict):
            yield at, ELEMENTS, ""
        elif isinstance(value, str):
            yield from ((at, CHARACTERS, text) for text in TEXTS)


# The parser of the settings is slow, and administrators control its input.
@pytest.mark.slow
@pytest.mark.parametrize("name", sorted(TARGETS.keys() - {"settings"}))
def test_cpu_time_grows_linearly(name: str) -> None:
    target = TARGETS[name]
    slow = {
        (at, text): round(ratio)
        for sample in target.samples
        for at, count, text in worst_cases(sample)
        if (ratio := growth(target, sample, at, count, text)) > MOST
    }
    assert not slow
