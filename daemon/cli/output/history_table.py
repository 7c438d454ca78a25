"""The table of rollbacks."""

import textwrap
from collections.abc import Sequence
from typing import Any

from daemon.cli.output import terminal
from daemon.model.rollback import Trigger
from daemon.util.parsing import text
from daemon.util.parsing.lenient import at

_EMPTY = "no rollbacks"
_MIN_WIDTH_FOR_VERSIONS = 100
_MAX_VERSION_WIDTH = 20
_MIN_REASON_WIDTH = 40
_WIDE = {
    "RECEIVED (UTC)": "received",
    "CANARY": "canary",
    "REVISION": "revision",
    "REASON": "reason",
    "REQUESTED-BY": "requestedBy",
    "PHASE": "phase",
    "TO-ZERO": "secondsToZero",
    "TO-PROOF": "secondsToProof",
    "CORRECTIONS": "driftCorrections",
    "CLEANUP": "cleanup",
    "FOLLOW-UPS": "followUps",
    "EVIDENCE": "evidence",
}


def format_wide(rollbacks: Sequence[dict[str, Any]]) -> str:
    return terminal.format_table(list(map(_to_row, rollbacks)), _WIDE, empty=_EMPTY)


def format_short(rollbacks: Sequence[dict[str, Any]], width: int) -> str:
    """Formats the rollbacks as a table of this width. If long names leave too little space, each reason has a line of
    its own."""
    if not rollbacks:
        return _EMPTY
    columns = {"RECEIVED (UTC)": "received", "CANARY": "canary", "PHASE": "phase"}
    if width >= _MIN_WIDTH_FOR_VERSIONS:
        columns |= {"VERSION": "version", "TO-ZERO": "secondsToZero"}
    rows = [_to_row(one) | {"reason": one["plainReason"]} for one in rollbacks]
    lines = terminal.format_table(rows, columns | {"REASON": "reason"}, empty=_EMPTY).splitlines()
    is_narrow = lines[0].index("REASON") + _MIN_REASON_WIDTH > width
    if max(map(terminal.measure, lines)) > width and (is_narrow or any(map(_needs_whole_reason, rows))):
        head, *body = terminal.format_table(rows, columns, empty=_EMPTY, width=width).splitlines()
        lines = [head]
        for line, row in zip(body, rows, strict=True):
            lines += [line, *_format_reason(row, width)]
    return "\n".join(terminal.fit_to_width(line, width) for line in lines)


def _needs_whole_reason(row: dict[str, Any]) -> bool:
    """Whether the reason must not be cut. The exit code, or the answer of a check, stands late in the reason of a
    controller."""
    return row.get("trigger") == Trigger.CONTROLLER


def _format_reason(row: dict[str, Any], width: int) -> list[str]:
    line = f"  {text.to_single_line(row['reason'])}"
    if not _needs_whole_reason(row):
        return [line]
    return textwrap.wrap(line, max(width, _MIN_REASON_WIDTH), subsequent_indent="  ", break_on_hyphens=False)


def _to_row(rollback: dict[str, Any]) -> dict[str, Any]:
    return rollback | {
        "canary": f"{rollback['namespace']}/{rollback['canary']}",
        "received": rollback["received"][:19].replace("T", " "),
        "version": terminal.fit_to_width(rollback.get("versionName") or rollback["version"] or "", _MAX_VERSION_WIDTH),
        "cleanup": at(rollback, "cleanup", "state"),
        "evidence": at(rollback, "evidence", "configMap"),
        "secondsToZero": terminal.format_seconds(rollback["secondsToZero"]),
        "secondsToProof": terminal.format_seconds(rollback["secondsToProof"]),
        "followUps": ", ".join(f"{one['kind']} {one['state']}" for one in rollback["followUps"]),
    }
