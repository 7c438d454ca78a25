"""Formats the output of ``pullback status``."""

import dataclasses
import datetime
import os
import textwrap
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any

from daemon.cli.output import terminal
from daemon.cli.status_reader import CanaryRow, Overview
from daemon.cluster.correlation import versions
from daemon.model.rollback import FINISHED, Rollback
from daemon.model.rollback_status import FollowUpState
from daemon.model.verdict import VerdictState
from daemon.oncall.notices.policy import notice_plan
from daemon.oncall.status.policy.canary_health import NEEDS_ATTENTION, CanaryHealth, HealthState
from daemon.oncall.status.query_service import IN_PROGRESS_PHASES
from daemon.rollback.policy import messages
from daemon.util.parsing import text
from daemon.util.parsing.formats import describe_duration

STATE_LABELS = {
    HealthState.ACTION_REQUIRED: "action required",
    HealthState.ROLLING_BACK: "rolling back",
    HealthState.ROLLED_BACK: "rolled back",
    HealthState.BLOCKED: "blocked",
    HealthState.WAITING_FOR_APPROVAL: "needs approval",
    HealthState.PAUSED: "paused",
    HealthState.PROGRESSING: "in analysis",
    HealthState.IDLE: "no analysis",
}
"""The label of each health state: that of the dashboard, in lower case."""
_IN_BAKE = "in bake"
_PROMOTING = "in promotion"

_LONGEST_NAME = 0.35
"""The part of the width that a name can have without a line of its own."""
_MAX_PROBLEMS = 3
_MAX_PROBLEM_ROWS = 2
_UNFINISHED_FOLLOW_UPS = frozenset({FollowUpState.PENDING.value, FollowUpState.SUSPENDED.value})
_MANUAL_FOLLOW_UPS = frozenset({FollowUpState.FAILED.value, FollowUpState.MANUAL_ACTION.value})
_FINISHED_PHASES = frozenset(phase.value for phase in FINISHED)
_MOVING_PHASES = frozenset(phase.value for phase in IN_PROGRESS_PHASES)
_FOOTER = "One canary: pullback status NAME -n NAMESPACE   All details: pullback status --all"


def label_health(health: CanaryHealth) -> str:
    if health.is_promoting:
        return _PROMOTING
    return _IN_BAKE if health.bake_ends_at else STATE_LABELS[health.state]


def label_document(health: dict[str, Any]) -> str:
    """The label of the health in a document, like ``label_health``."""
    if health.get("isPromoting"):
        return _PROMOTING
    return _IN_BAKE if health.get("bakeEndsAt") else STATE_LABELS[HealthState(health["state"])]


def describe_state(health: dict[str, Any]) -> str:
    """The label of the health in a document, and since when it applies."""
    since = f" since {messages.describe_time(health['since'])}" if health["since"] else ""
    return f"{label_document(health)}{since}"


def label_protection(protection: dict[str, Any]) -> str:
    signals = f" by {' and '.join(protection['signals'])}" if protection["signals"] else ""
    return f"{protection['state']}{signals}"


def is_verdict_shown(canary: dict[str, Any]) -> bool:
    """Whether the status shows the verdict of a canary. It hides a verdict that is not current, and "healthy" while
    users are affected.

    An alert can be about harm that the requests do not show. Then "healthy" would contradict the line above.
    """
    verdict = canary.get("verdict")
    if not verdict or not verdict.get("isCurrent", True):
        return False
    return not (verdict["state"] == VerdictState.HEALTHY and canary["health"]["affectsUsers"])


# -- overview


def format_overview(overview: Overview, size: os.terminal_size) -> str:
    """Formats the overview in at most one screen. Canaries without a revision under analysis are left out first, then
    causes and next steps."""
    if not overview.canaries:
        return "\n\n".join(["no canaries", *filter(None, ["\n".join(_list_problems(overview))])])
    above = textwrap.wrap(_describe_counts(overview), size.columns)
    problems = [*_wrap_problem(one, size.columns) for one in _list_problems(overview)]
    below = [*(["", *problems] if problems else []), "", _FOOTER]
    height = size.lines - 2 - len(above) - sum(len(terminal.wrap(line, size.columns)) for line in below)
    return "\n".join([*above, "", *_format_rows(overview, height, size.columns), *below])


def _wrap_problem(line: str, width: int) -> list[str]:
    if terminal.measure(line) <= width:
        return [line]
    prose, *command = terminal.split_command(line)
    return [*terminal.wrap_words(prose, width, _MAX_PROBLEM_ROWS), *command]


def _describe_counts(overview: Overview) -> str:
    noun = "canary" if len(overview.canaries) == 1 else "canaries"
    affecting = sum(one.health.affects_users for one in overview.canaries)
    harm = f", {affecting} {'affects' if affecting == 1 else 'affect'} users now" if affecting else ""
    labels = Counter(label_health(row.health) for row in overview.canaries)
    *active, idle = STATE_LABELS.values()
    counts = ", ".join(f"{label} {labels[label]}" for label in (*active, _PROMOTING, _IN_BAKE, idle) if labels[label])
    return f"{len(overview.canaries)} {noun}{harm}: {counts}"


def _format_rows(overview: Overview, height: int, width: int) -> list[str]:
    """Formats as many canaries as fit. If not all details fit, only the most urgent canaries have them."""
    active = [one for one in overview.canaries if one.health.state is not HealthState.IDLE or one.health.bake_ends_at]
    if len(overview.canaries) < height:
        head, rows = _format_canary_table(overview.canaries, overview.now, width)
        lines = [head] + [*row.full for row in rows]
        if len(lines) <= height:
            return lines
    if not active:
        return ["No canary needs attention, and no revision is under analysis."]

    head, rows = _format_canary_table(active[:height], overview.now, width)
    left = height - 1 - sum(len(row.short) for row in rows)
    is_cut = left < 0 or len(active) > len(rows)
    left -= is_cut
    while left < 0 and len(rows) > 1:
        left += len(rows.pop().short)

    lines = [head]
    for row in rows:
        left -= len(row.full) - len(row.short)
        lines += row.full if left >= 0 else row.short
    return [*lines, f"… and {len(active) - len(rows)} more"] if is_cut else lines


@dataclasses.dataclass(frozen=True, slots=True)
class _Row:
    """The lines of one canary, without and with its whole cause and its next step."""

    short: list[str]
    full: list[str]


def _format_canary_table(canaries: Sequence[CanaryRow], now: datetime.datetime, width: int) -> tuple[str, list[_Row]]:
    """Returns the head of the table, and the lines of each canary. A long name has a line of its own, so that it leaves
    space for the cause of every row."""
    names = [str(one.ref) for one in canaries]
    long = [terminal.measure(name) > width * _LONGEST_NAME for name in names]
    head, *table = terminal.format_table(
        [
            {
                "canary": "" if is_long else name,
                "weight": terminal.format_weight(one.weight),
                "state": label_health(one.health),
                "since": format_age(now, one.health.since),
                "why": one.health.why,
            }
            for name, is_long, one in zip(names, long, canaries, strict=True)
        ],
        {"CANARY": "canary", "WEIGHT": "weight", "STATE": "state", "SINCE": "since", "WHY": "why"},
        empty="",
    ).splitlines()

    rows = []
    for name, is_long, line, one in zip(names, long, table, canaries, strict=True):
        above = [name] if is_long else []
        # The cell of a long name is empty, which the table shows as a dash.
        cells = line.replace("-", " ", 1) if is_long else line
        short = [*above, terminal.fit_to_width(cells, width)]
        if one.health.state not in NEEDS_ATTENTION and not one.health.affects_users:
            rows.append(_Row(short, short))
            continue
        full = short
        if terminal.measure(cells) > width:
            why = terminal.fit_to_width(f"  why:  {text.to_single_line(one.health.why)}", width)
            full = [*above, cells[: head.index("WHY")].rstrip(), why]
        rows.append(_Row(short, [*full, *_format_step(one, width)]))
    return head, rows


def _format_step(row: CanaryRow, width: int) -> list[str]:
    """The lines with the next step for a canary. A command is never shortened, because people copy it."""
    step = row.health.next_step
    command = row.health.command
    if not command:
        return [terminal.fit_to_width(f"  next: {step}", width)]
    line = f"  next: {step.removesuffix('.')}: {command}"
    return [line] if terminal.measure(line) <= width else [f"  next: {step}", f"        {command}"]


def _list_problems(overview: Overview) -> list[str]:
    """Lists the problems below the table: freezes, routes without pods, follow-ups for a person, and notifications that
    were not accepted."""
    problems = [f"{text.to_single_line(one.text)}; to end that: {one.command}" for one in overview.freezes]
    problems += [f"{one.ref}  {text.to_single_line(route)}" for one in overview.canaries for route in one.empty_routes]
    for rollback in overview.rollbacks:
        problems += _describe_problems(rollback, overview.now)
    problems += [f"{one.namespace}/{one.name}  {one}" for one in overview.without_route]
    hidden = len(problems) - _MAX_PROBLEMS
    return problems if hidden <= 0 else [*problems[:_MAX_PROBLEMS], f"… and {hidden} more problems"]


def _describe_problems(rollback: Rollback, now: datetime.datetime) -> Iterator[str]:
    name = f"{rollback.namespace}/{rollback.name}"
    for one in () if rollback.is_finished else rollback.follow_ups:
        if one.state.value in _MANUAL_FOLLOW_UPS:
            yield f"{name}  {one.kind} {one.state}: {text.to_single_line(one.detail)}"
    for notice in notice_plan.undelivered_states(rollback, now):
        if notice.error:
            yield f"{name}  {notice.channel} has not accepted a notification: {text.to_single_line(notice.error)}"


def format_age(now: datetime.datetime, since: datetime.datetime | None) -> str:
    """Formats an age as kubectl does: ``45s``, ``12m``, ``5h``, ``3d``. A dash if the time is unknown."""
    if since is None:
        return "-"
    seconds = max(0, int((now - since).total_seconds()))
    for unit, length in (("d", 86400), ("h", 3600), ("m", 60)):
        if seconds >= 2 * length:
            return f"{seconds // length}{unit}"
    return f"{seconds}s"


# -- details, for -o wide


def format_document(document: dict[str, Any], *, with_table: bool) -> str:
    """Formats the document of ``pullback status`` for ``-o wide``. With the table, only canaries with a release or a
    problem have details."""
    canaries = document["canaries"]
    rollbacks = document["rollbacks"]
    sections = [
        _format_canaries(canaries) if with_table else "",
        *(_format_canary(one) for one in canaries if not with_table or _has_details(one)),
        _format_rollbacks(rollbacks),
        _format_follow_ups(rollbacks),
        _format_notices(rollbacks),
    ]
    return "\n\n".join(filter(None, sections))


def describe_weight(canary: dict[str, Any]) -> str:
    """The weight in the document of a canary, which has 0 for an unknown one."""
    return terminal.format_weight(canary["weight"] if canary["isWeightKnown"] else None)


def _has_details(canary: dict[str, Any]) -> bool:
    return bool(
        canary["phase"] in _MOVING_PHASES or any(map(canary.get, ("paused", "rollback", "next", "emptyRoutes")))
    )


def _format_canaries(canaries: list[dict[str, Any]]) -> str:
    rows = []
    for one in canaries:
        gate = one["gates"].get("confirm-traffic-increase")
        stage = one["stage"]
        rows.append(
            one
            | {
                "gate": None if gate is None else "open" if gate["open"] else gate["reason"],
                "weight": describe_weight(one),
                "stage": f"{stage['weight']:g}%" if stage else None,
                "left": None if stage is None else describe_duration(stage["left"]) if stage["left"] > 0 else "done",
            }
        )
    return terminal.format_table(
        rows,
        {
            "NAMESPACE": "namespace",
            "CANARY": "name",
            "CONTROLLER": "controller",
            "PHASE": "phase",
            "REVISION": "revision",
            "WEIGHT": "weight",
            "STAGE": "stage",
            "SOAK-LEFT": "left",
            "TRAFFIC-INCREASE": "gate",
            "ROLLBACK": "rollback",
        },
        empty="no canaries",
    )


def _format_canary(canary: dict[str, Any]) -> str:
    """Formats the details of one canary: its state and weight, why, what it waits for, and what to do next."""
    name = f"{canary['namespace']}/{canary['name']}"
    revision = canary["revision"]
    version = versions.describe_revision(canary["versionName"] or "", revision) if revision else "no revision"
    rows = [
        *_describe_health(canary),
        *(("no pods", text.to_single_line(one)) for one in canary.get("emptyRoutes", ())),
    ]
    if canary["gates"]:
        rows.append(("stage", messages.describe_stage(canary["stage"])))
    if canary["paused"]:
        rows.append(("paused", messages.describe_pause(canary["pause"])))
    if protection := canary.get("protection"):
        rows.append(("protection", f"{label_protection(protection)}: {protection['detail']}"))
        rows += [("", f"To fix it: {protection['fix']}")] if protection["fix"] else []
        rows += [("", line) for line in (*describe_coverage(protection), *protection.get("limits", ()))]
    rows.append(("alerts", messages.describe_alerts([*canary["alerts"], *canary.get("otherAlerts", ())])))
    if canary["advance"] is not None:
        rows.append(("advance", messages.describe_advance(canary["advance"])))
    if canary["gates"]:
        rows.append(("approval", messages.describe_approval(canary["approval"])))
    if not canary["record"]:
        rows.append(("record", "no CanaryRevision"))

    if is_verdict_shown(canary):
        verdict = canary["verdict"]
        judged = f"{verdict['state']} at {messages.describe_time(verdict['at'])}"
        judged += f" by the rule {verdict['rule']}" if verdict.get("rule") else ""
        rows.append(("verdict", f"{judged}: {text.to_single_line(verdict['evidence'])}"))

    printed: set[str] = set()
    for webhook, gate in canary["gates"].items():
        answer = messages.describe_answer(gate)
        # Several gates are often closed for the same reason. Only the first one has the details.
        rows.append((webhook, answer.partition(": ")[0] if answer in printed and not gate["open"] else answer))
        printed.add(answer)
        last_answer = messages.describe_last_answer(gate)
        rows += [("", last_answer)] if last_answer else []

    rows += _describe_settings(canary)
    return "\n".join([f"{name}  {version}  {canary['phase']} at {describe_weight(canary)}", *terminal.align(rows)])


def _describe_health(canary: dict[str, Any]) -> Iterator[tuple[str, str]]:
    health = canary["health"]
    yield "state", describe_state(health)
    yield "weight", f"{describe_weight(canary)}, {canary['weightReason']}"
    yield "why", health["why"]
    for label, entries in (("next", list_next_steps(canary)), ("changed", canary.get("changes") or ())):
        yield from (("" if index else label, one) for index, one in enumerate(entries))


def list_next_steps(canary: dict[str, Any]) -> Iterator[str]:
    health = canary["health"]
    yield health["nextStep"]
    if health["command"]:
        yield health["command"]
    cases = list(filter(None, (health["alternative"], *health.get("furtherSteps", ()))))
    for case in cases:
        yield f"{case['condition']} {case['command']}"
    if canary["next"] and canary["next"] not in {health["command"], *(case["command"] for case in cases)}:
        condition = "To finish the release" if canary["phase"] in _MOVING_PHASES else "If the new version harms users"
        yield f"{condition}: {canary['next']}"


def describe_coverage(protection: dict[str, Any]) -> Iterator[str]:
    if coverage := protection.get("coverage"):
        yield f"{coverage['text']}."
        if coverage["remedy"] and not protection["fix"]:
            yield f"To see more, {coverage['remedy']}"


def describe_recipients(canary: dict[str, Any]) -> str:
    if canary.get("notifies") is None:
        return "unknown"
    return ", ".join(canary["notifies"]) or "nobody; add a channel to notices.channels"


def _describe_settings(canary: dict[str, Any]) -> Iterator[tuple[str, str]]:
    yield "notifies", describe_recipients(canary)
    if not (settings := canary.get("settings")):
        return
    yield "profile", canary["profile"]
    if canary["gates"]:
        stages = ", ".join(f"{one['weight']:g}% for {describe_duration(one['soak'])}" for one in settings["stages"])
        yield "", f"stages: {stages or 'none'}"
        yield "", f"checks: {', '.join(settings['checks']) or 'none'}; approvals: {settings['approvals']}"
    for group in ("detection", "rules"):
        yield "", f"{group}: " + ", ".join(f"{name} {value}" for name, value in settings[group].items())


def _format_rollbacks(rollbacks: list[dict[str, Any]]) -> str:
    return terminal.format_table(
        [
            one | {key: terminal.format_seconds(one[key]) for key in ("secondsToZero", "secondsToProof")}
            for one in rollbacks
        ],
        {
            "NAMESPACE": "namespace",
            "ROLLBACK": "name",
            "REASON": "reason",
            "PHASE": "phase",
            "TO-ZERO": "secondsToZero",
            "TO-PROOF": "secondsToProof",
            "CORRECTIONS": "driftCorrections",
            "MESSAGE": "message",
        },
        empty="no rollbacks",
    )


def _format_follow_ups(rollbacks: list[dict[str, Any]]) -> str:
    return "\n".join(
        f"{one['namespace']}/{one['name']}  {line}" for one in rollbacks for line in list_open_follow_ups(one)
    )


def list_open_follow_ups(rollback: dict[str, Any]) -> Iterator[str]:
    """Yields a line for each unfinished follow-up, and for each one of an active rollback that a person must do."""
    is_active = rollback["phase"] not in _FINISHED_PHASES
    for one in rollback["followUps"]:
        if one["state"] in _UNFINISHED_FOLLOW_UPS or (is_active and one["state"] in _MANUAL_FOLLOW_UPS):
            yield f"{one['kind']} {one['state']}: {text.to_single_line(one['detail'])}"


def _format_notices(rollbacks: list[dict[str, Any]]) -> str:
    """Formats a table of the notifications that a channel has not accepted."""
    undelivered = [
        notice
        | {
            "rollback": f"{one['namespace']}/{one['name']}",
            "messages": ", ".join(notice["pending"] + notice["rejected"]),
        }
        for one in rollbacks
        for notice in one["notices"]
        if notice["pending"] or notice["rejected"]
    ]
    return terminal.format_table(
        undelivered,
        {
            "ROLLBACK": "rollback",
            "CHANNEL": "channel",
            "UNDELIVERED": "messages",
            "ATTEMPTS": "attempts",
            "REJECTED": "rejectedAt",
            "ERROR": "error",
        },
        empty="",
    )
