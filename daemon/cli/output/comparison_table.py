"""The requests of both versions as a table."""

from collections.abc import Mapping, Sequence
from typing import Any

from daemon.cli.output import terminal

_COLUMNS = {name.upper(): name for name in ("endpoint", "version", "requests", "mean time", "statuses except 2xx")}


def format_comparison(rows: Sequence[Mapping[str, Any]]) -> str:
    """Formats the rows of ``comparison_views.list_rows`` as a table. Empty if there are none."""
    lines = []
    for row in rows:
        for side in ("canary", "stable"):
            answers = row[side]
            mean = row[side]["meanMilliseconds"]
            statuses = ", ".join(f"{one['requests']:,} with {one['status']}" for one in answers["statuses"])
            time = None if mean is None else f"{mean:,.0f} ms"
            cells = row["endpoint"] or "(all)", side, f"{answers['requests']:,}", time, statuses
            lines.append(dict(zip(_COLUMNS.values(), cells, strict=True)))
    return terminal.format_table(lines, _COLUMNS, empty="", width=terminal.read_size().columns)
