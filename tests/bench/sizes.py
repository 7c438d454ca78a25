"""With ``PULLBACK_BENCH_SMALLEST=1``, a benchmark only shows that it still runs. Its figures then mean nothing."""

import os

IS_SMALLEST = bool(os.environ.get("PULLBACK_BENCH_SMALLEST"))


def choose(usual, *, smallest):
    return smallest if IS_SMALLEST else usual
