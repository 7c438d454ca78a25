"""The results of a benchmark: measured values, their reference, and whether a target is met."""

import math
import statistics
from collections.abc import Sequence
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Figure:
    """One row of the table. ``max_ratio`` is the largest allowed ratio, or None."""

    bench: str
    name: str
    value: float
    unit: str
    reference: float | None = None
    against: str = ""
    max_ratio: float | None = None
    explicit_ratio: float | None = None

    @property
    def ratio(self) -> float | None:
        """The ratio to the reference. It is explicit if each measurement has its own reference."""
        if self.explicit_ratio is not None:
            return self.explicit_ratio
        return self.value / self.reference if self.reference else None

    @property
    def verdict(self) -> str:
        if self.max_ratio is None or self.ratio is None:
            return ""
        return "PASS" if self.ratio <= self.max_ratio else "over target"


def percentile(values: Sequence[float], share: float) -> float:
    """Return the smallest value that at least this share of all values does not exceed."""
    ordered = sorted(values)
    return ordered[max(0, math.ceil(share * len(ordered)) - 1)]


def median(values: Sequence[float]) -> float:
    return statistics.median(values)


def table(figures: Sequence[Figure]) -> str:
    head = ("bench", "figure", "value", "reference", "against", "ratio", "at most", "")
    rows = [head, *map(_row, figures)]
    widths = [max(len(row[column]) for row in rows) for column in range(len(head))]
    numbers = {2, 3, 5, 6}
    lines = [
        "  ".join(
            cell.rjust(width) if column in numbers else cell.ljust(width)
            for column, (cell, width) in enumerate(zip(row, widths, strict=True))
        ).rstrip()
        for row in rows
    ]
    lines.insert(1, "  ".join("-" * width for width in widths))
    return "\n".join(lines)


def _row(figure: Figure) -> tuple[str, ...]:
    ratio, max_ratio = figure.ratio, figure.max_ratio
    return (
        figure.bench,
        figure.name,
        f"{_format_value(figure.value)} {figure.unit}",
        "" if figure.reference is None else f"{_format_value(figure.reference)} {figure.unit}",
        figure.against,
        "" if ratio is None else f"{ratio:.2f}x",
        "" if max_ratio is None else f"{max_ratio:g}x",
        figure.verdict,
    )


def _format_value(value: float) -> str:
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.2f}"
