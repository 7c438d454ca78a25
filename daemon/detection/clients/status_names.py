"""Names the status of a series, and tells what it means for a user."""

import re
from collections.abc import Mapping

from daemon.model.measurements import GIVEN_UP, INCOMPLETE, Harm, Status
from daemon.monitoring.request_metrics import families
from daemon.monitoring.request_metrics.families import Outcome

_HTTP_CODE = re.compile(r"[1-5](\d\d|xx)")
_REDIRECTS = frozenset({"301", "302", "303", "307", "308"})
_CAUSED_BY_CLIENT = re.compile(r"429|too.?many.?requests|(gRPC )?(resource.?exhausted|cancell?ed|1|8)", re.IGNORECASE)
_MAX_LENGTH = 30


def name_status(labels: Mapping[str, str], names: tuple[str, ...], outcome: Outcome, *, is_grpc: bool) -> Status | None:
    """Returns the status of a series, or None for a plain success and for an unknown status. ``names`` are the labels
    that can have it."""
    deciding = (one for one in names if families.find_outcome(labels, (one,), is_grpc=is_grpc) is outcome)
    label = next((one for one in deciding if labels.get(one)), "")
    name = re.sub(r"\W", "", labels.get(label, ""), flags=re.ASCII)[:_MAX_LENGTH]
    if code := _HTTP_CODE.search(name):
        name = code[0]
    elif name and (is_grpc or "grpc" in label):
        name = f"gRPC {name}"

    if (label, outcome) == ("classification", Outcome.FAILED):
        return INCOMPLETE  # Linkerd has found no bad status, so the connection has closed
    if outcome is Outcome.FAILED:
        return Status(name or "error", Harm.FAILED)
    if outcome is Outcome.REJECTED and families.is_abandoned(labels, names):
        return GIVEN_UP
    if outcome is Outcome.REJECTED:
        return Status(name, None if _CAUSED_BY_CLIENT.fullmatch(name) else Harm.REFUSED)
    if outcome is Outcome.SUCCEEDED and name.startswith("3"):
        return Status(name, Harm.REFUSED if name in _REDIRECTS else None)
    return None
