"""Checks that CPU time grows linearly with the input. The ratio of two measurements does not depend on the machine."""

import gc
import time
from collections.abc import Callable

GROWTH = 4
MAX_GROWTH = 3 * GROWTH
"""With linear time, four times the input needs four times the CPU time; with quadratic time, sixteen times."""
_MAX_ATTEMPTS = 6


def is_linear(function: Callable[[int], object], size: int) -> bool:
    """Return whether the CPU time of ``function`` is proportional to its argument.

    Other processes can only increase a measurement. Therefore, the smallest of several measurements counts.
    """
    small = large = float("inf")
    for _ in range(_MAX_ATTEMPTS):
        small = min(small, _seconds(function, size))
        large = min(large, _seconds(function, GROWTH * size))
        if large <= MAX_GROWTH * max(small, 1e-5):
            return True
    return False


def _seconds(function: Callable[[int], object], size: int) -> float:
    gc.collect()
    began = time.process_time()
    function(size)
    return time.process_time() - began
