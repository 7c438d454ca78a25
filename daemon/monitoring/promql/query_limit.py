"""Keeps generated PromQL within the length that every server accepts."""

from collections.abc import Iterable

MAX_BYTES = 16_384
"""The longest query that every server accepts: the default of ``-search.maxQueryLen`` in VictoriaMetrics."""


def join_within_limit(parts: Iterable[str]) -> list[str]:
    """Joins the parts with ``or`` into few queries that together return all their series. No two parts may return the
    same labels."""
    queries: list[str] = []
    for part in parts:
        if queries and len((joined := f"{queries[-1]} or {part}").encode()) <= MAX_BYTES:
            queries[-1] = joined
        else:
            queries.append(part)
    return queries
