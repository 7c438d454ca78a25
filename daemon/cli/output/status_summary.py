"""One screen about a canary: what users get, what has happened, what has changed, and what to do."""

from collections.abc import Iterator, Sequence

from daemon.cli.output import history_table, status_report, terminal
from daemon.cluster.correlation import versions
from daemon.model.canary import CanaryRef
from daemon.model.weights import FULL_PERCENT
from daemon.oncall.status.policy.canary_health import HealthState
from daemon.rollback.policy import messages
from daemon.util.parsing import text
from daemon.util.parsing.json_types import MutableJson

type _Row = tuple[str, str]

_HEIGHT = 23
"""The most lines of one summary, so that a terminal of 24 lines also shows the next prompt."""
_INDENT = len("  protection  ")
_MAX_CHANGES = 4
_MAX_PROBLEMS = 3
_MAX_ROW_LINES = 6
_TROUBLE = frozenset(
    {HealthState.ACTION_REQUIRED, HealthState.ROLLING_BACK, HealthState.ROLLED_BACK, HealthState.BLOCKED}
)
_QUOTING_ROWS = frozenset({"why", "changed", "verdict"})
"""The rows that have texts of alerts and applications, which must not look like a command to run."""


def format_summaries(document: MutableJson, width: int, taken: int = 0) -> str:
    """Formats a summary of one screen for each canary. ``taken`` is the number of lines that a headline has above
    them."""
    return "\n\n".join(
        _format_canary(one, document["rollbacks"], width, _HEIGHT - taken) for one in document["canaries"]
    )


def format_all(document: MutableJson, width: int) -> str:
    """Every canary and rollback in a table, and a summary of each canary with a release or a problem."""
    canaries = document["canaries"]
    rollbacks = document["rollbacks"]
    rows = [
        one | {"canary": _ref(one), "weight": status_report.describe_weight(one), "state": _state(one)}
        for one in canaries
    ]
    columns = {name.upper(): name for name in ("canary", "controller", "version", "weight", "state")}
    columns["VERSION"] = "versionName"
    active = [one for one in canaries if not _is_idle(one) or any(_list_problems(one, _own(rollbacks, one)))]
    sections = (
        terminal.format_table(rows, columns, empty="no canaries", width=width),
        format_summaries(document | {"canaries": active}, width),
        history_table.format_short(rollbacks, width),
    )
    return "\n\n".join(filter(None, sections))


def _ref(canary: MutableJson) -> CanaryRef:
    return CanaryRef(canary["namespace"], canary["name"])


def _state(canary: MutableJson) -> str:
    return status_report.label_document(canary["health"])


def _is_idle(canary: MutableJson) -> bool:
    return canary["health"]["state"] == HealthState.IDLE and not canary["next"]


def _is_in_trouble(canary: MutableJson) -> bool:
    """Whether the canary affects users or is in a state of trouble. The reader then has no time for what Pullback can
    miss in general."""
    return bool(canary["health"]["affectsUsers"] or canary["health"]["state"] in _TROUBLE)


def _own(rollbacks: Sequence[MutableJson], canary: MutableJson) -> list[MutableJson]:
    return [one for one in rollbacks if (one["namespace"], one["canary"]) == (canary["namespace"], canary["name"])]


def _format_canary(canary: MutableJson, rollbacks: Sequence[MutableJson], width: int, height: int) -> str:
    health = canary["health"]
    own = _own(rollbacks, canary)
    version = f" {_name_version(canary)}" if canary["version"] and not _is_idle(canary) else ""
    title = terminal.wrap_words(f"{_ref(canary)}{version}: {status_report.describe_state(health)}", width)
    rows = [
        ("users", _describe_users(canary)),
        *(("why", paragraph) for paragraph in _split_why(health)),
        *_limit("changed", _list_changes(canary), _MAX_CHANGES),
        *(("next", one) for one in status_report.list_next_steps(canary)),
        *_limit("problem", list(_list_problems(canary, own)), _MAX_PROBLEMS),
        *_describe_release(canary, own),
        *_describe_setup(canary),
    ]
    lines = [*title, *_fit(rows, width, height - len(title) - 1)]
    return "\n".join([*lines, "For all details, add -o wide."])


# -- the rows


def _describe_users(canary: MutableJson) -> str:
    weight = canary["weight"]
    names = canary.get("stableName") or canary.get("stable"), _name_version(canary)
    stable, new = (f" ({name})" if name else "" for name in names)
    if not canary["isWeightKnown"] and not _is_idle(canary):
        return f"stable{stable}, and an unknown share for the canary{new}"
    if not weight:
        has_other_paths = any(path["fraction"] for route in canary["routes"] for path in route["paths"])
        share = f"the routes are at 0% for the canary{new}" if canary["isZeroUnproved"] else f"100% stable{stable}"
        return share + (f", but some rules lead to the canary{new}" if has_other_paths else "")
    return f"{weight:g}% canary{new}, {FULL_PERCENT - weight:g}% stable{stable}"


def _split_why(health: MutableJson) -> list[str]:
    """Splits the explanation into a paragraph for each cause, so that a long one does not push the next off the
    screen."""
    causes = [cause["text"] for cause in health.get("causes", ())]
    return list(filter(None, (*causes, health["course"]))) if len(causes) > 1 else [health["why"]]


def _name_version(canary: MutableJson) -> str:
    return str(canary.get("versionName") or canary["version"] or "")


def _list_changes(canary: MutableJson) -> list[str]:
    if _is_idle(canary) or canary.get("changes") is None:
        return []
    return canary["changes"] or ["no image, variable or argument"]


def _list_problems(canary: MutableJson, rollbacks: Sequence[MutableJson]) -> Iterator[str]:
    yield from (one for one in canary["emptyRoutes"] if one not in canary["health"]["why"])
    for rollback in rollbacks:
        yield from status_report.list_open_follow_ups(rollback)
        for notice in rollback["notices"]:
            if notice["pending"] or (notice["rejected"] and rollback is rollbacks[0]):
                yield f"{notice['channel']} has not accepted a notification: {notice['error'] or 'no answer yet'}"


def _describe_release(canary: MutableJson, rollbacks: Sequence[MutableJson]) -> Iterator[_Row]:
    health = canary["health"]
    verdict = canary["verdict"]
    if canary["revision"] and not _is_idle(canary):
        version = versions.describe_revision(_name_version(canary), canary["revision"])
        weight = f" at {canary['weight']:g}%" if canary["isWeightKnown"] else ""
        yield "canary", f"{version}{weight}, {canary['weightReason']}"
    if rollbacks and rollbacks[0]["revision"] == canary["revision"]:
        yield _describe_record(rollbacks[0])
    if status_report.is_verdict_shown(canary) and health["state"] not in {HealthState.IDLE, HealthState.ROLLED_BACK}:
        evidence = verdict["evidence"]
        detail = "" if evidence in health["why"] else f": {evidence}"
        yield "verdict", f"{verdict['state']} at {messages.describe_time(verdict['at'])}{detail}"
    if canary["approval"] and canary["approval"]["revision"] == canary["revision"] and not _is_idle(canary):
        yield "approval", messages.describe_approval(canary["approval"])


def _describe_record(record: MutableJson) -> _Row:
    """The row about a ``Rollback`` object. A page after the promotion is stored as one too."""
    if record["isPage"]:
        return "page", f"at {messages.describe_time(record['received'])}; it has moved no traffic"
    return "rollback", _describe_rollback(record)


def _describe_rollback(rollback: MutableJson) -> str:
    if rollback["secondsToZero"] is None:
        return f"{rollback['phase']} since {messages.describe_time(rollback['received'])}"
    before = max((one["before"] for one in rollback["weights"]), default=0)
    origin = f"from {before:g}% " if 0 < before < FULL_PERCENT else ""  # a header route has 100%
    corrections = f"; raises set back: {rollback['driftCorrections']}" if rollback["driftCorrections"] else ""
    return f"{rollback['phase']}: {origin}to 0% in {terminal.format_seconds(rollback['secondsToZero'])}{corrections}"


def _describe_setup(canary: MutableJson) -> Iterator[_Row]:
    protection = canary["protection"]
    detail = f": {protection['detail']}" if protection["fix"] or not protection["signals"] else ""
    exceptions = f", but {', and '.join(protection['exceptions'])}" if protection["exceptions"] else ""
    yield "protection", f"{status_report.label_protection(protection)}{exceptions}{detail}"
    if protection["fix"] and protection["fix"] != canary["health"]["command"]:
        yield "protection", f"To fix it: {protection['fix']}"
    if not _is_in_trouble(canary):
        yield from (("protection", line) for line in status_report.describe_coverage(protection))
    yield "notifies", status_report.describe_recipients(canary)
    if canary["profile"] != "default":
        yield "profile", canary["profile"]


def _limit(label: str, entries: Sequence[str], most: int) -> list[_Row]:
    if len(entries) > most:
        entries = [*entries[: most - 1], f"… and {len(entries) - most + 1} more"]
    return [(label, one) for one in entries]


# -- the layout


def _fit(rows: Sequence[_Row], width: int, height: int) -> list[str]:
    """Lays out the rows within this width and height. Shortens all long texts equally. If that is not enough, the last
    lines are left out."""
    lines: list[str] = []
    for most in range(_MAX_ROW_LINES, 0, -1):
        lines = []
        last = ""
        for label, content in rows:
            for line in _wrap(
                label, text.to_single_line(content), max(20, width - _INDENT), most + (label in {"why", "changed"})
            ):
                lines.append(f"  {'' if label == last else label}".ljust(_INDENT) + line)
                last = label
        if len(lines) <= height:
            break
    return lines[:height]


def _wrap(label: str, content: str, width: int, most: int) -> list[str]:
    """Wraps the content of a row into at most ``most`` lines of prose.

    A command stays whole, because people copy it. So does a next step, which says when to run its command.
    """
    if terminal.measure(content) <= width:
        return [content]
    prose, *command = [content] if label in _QUOTING_ROWS else terminal.split_command(content)
    stays_whole = label == "next" or (label not in _QUOTING_ROWS and "`" in prose)
    return [*terminal.wrap_words(prose, width, None if stays_whole else most), *command]
