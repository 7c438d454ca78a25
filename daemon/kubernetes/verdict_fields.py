"""The verdict of the detection in the status of a ``CanaryRevision``."""

from collections.abc import Mapping
from typing import Any

from daemon.kubernetes import status_fields
from daemon.model.verdict import CanaryVerdict, Strike, VerdictState
from daemon.parsing import formats


def write(verdict: CanaryVerdict) -> dict[str, Any]:
    limit = status_fields.MAX_TEXT_LENGTH
    fields = {
        "state": verdict.state.value,
        "evidence": verdict.evidence[:limit],
        "lasting": verdict.is_lasting,
        "noReadyPod": verdict.has_no_ready_pod,
        "latency": verdict.is_latency,
        "struck": verdict.is_struck,
        "awaitsEvidence": verdict.awaits_evidence,
        "strikes": [
            {"at": formats.format_time(one.at), "evidence": one.evidence[:limit], "weight": one.weight}
            for one in verdict.strikes
        ],
        "differentSeconds": round(verdict.different_seconds),
        "suspectedSeconds": round(verdict.suspected_seconds),
    }
    return {name: value for name, value in fields.items() if value}


def read(fields: Mapping[str, Any]) -> CanaryVerdict | None:
    if not fields:
        return None
    strikes = (
        Strike(at, status_fields.read_text(one, "evidence"), status_fields.read_number(one, "weight") or 0.0)
        for one in status_fields.read_list(fields, "strikes")
        if (at := status_fields.read_time(one, "at")) is not None
    )
    return CanaryVerdict(
        state=status_fields.read_enum(VerdictState, fields.get("state"), VerdictState.UNKNOWN),
        evidence=status_fields.read_text(fields, "evidence"),
        is_lasting=fields.get("lasting") is True,
        has_no_ready_pod=fields.get("noReadyPod") is True,
        is_latency=fields.get("latency") is True,
        is_struck=fields.get("struck") is True,
        awaits_evidence=fields.get("awaitsEvidence") is True,
        strikes=tuple(strikes),
        different_seconds=status_fields.read_integer(fields, "differentSeconds"),
        suspected_seconds=status_fields.read_integer(fields, "suspectedSeconds"),
    )
