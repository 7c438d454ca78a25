"""Collects and prints the time of each step of a rollback.

The sources are the responses that the load generator receives, the Rollback object, Envoy, and Flagger. All of them run
on this computer and use the same clock.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from rich.console import Console
from rich.live import Live
from rich.table import Table

from daemon.sandbox.demo.shop import CANARY, NEW, STABLE
from daemon.sandbox.demo.stack import Stack

BAR_WIDTH = 40
REDRAW_SECONDS = 0.1
UNKNOWN = "..."
ONSET = "first error"
FIRING = "alert firing"
RECEIVED = "webhook received"
DECIDED = "decided"
FOUND = "canary found worse"
"""The step in which Pullback's own detection finds the errors, before an alert does."""
ZEROED = "weight 0 written"
ACTIVE = "routes active"
LAST = "last canary response"
PROVED = "proved"
ACCEPTED = "phase Failed"
COMPLETED = "completed"
INTERVALS = (
    ("detect", ONSET, FIRING),
    ("detect", ONSET, FOUND),
    ("notify", FIRING, RECEIVED),
    ("decide", RECEIVED, DECIDED),
    ("write", DECIDED, ZEROED),
    ("apply", ZEROED, ACTIVE),
    ("prove", ZEROED, PROVED),
    ("accept", ZEROED, ACCEPTED),
)


@dataclass(frozen=True, slots=True)
class Step:
    """One step of a rollback. ``at`` is in seconds since the epoch, or None if the step has not happened yet."""

    name: str
    source: str
    at: float | None


@dataclass(frozen=True, slots=True)
class RequestCounts:
    """The requests that Envoy has sent to each version."""

    stable: int
    canary: int


async def count_requests(stack: Stack) -> RequestCounts:
    requests = await stack.envoy.requests()
    return RequestCounts(requests[STABLE].total, requests[CANARY].total)


def read_steps(stack: Stack) -> list[Step]:
    """Return the steps in the order of their times. Steps that have not happened yet are at the end."""
    status = stack.status()
    alert: dict[str, Any] = (stack.record().get("spec") or {}).get("alert") or {}
    zero = stack.mesh.find_state_without(CANARY)
    tally = stack.load.tally

    started_at = _epoch(status.get("startedAt"))
    is_detected = (stack.record().get("spec") or {}).get("trigger") == "Detection"
    cause = (
        [Step(FOUND, "Pullback", started_at)]
        if is_detected
        else [
            Step(FIRING, "Prometheus" if stack.prometheus else "the demo", _epoch(alert.get("startsAt"))),
            Step(RECEIVED, "Pullback", started_at),
        ]
    )

    found = [
        Step(ONSET, "clients", tally.first_error_at(NEW)),
        *cause,
        Step(DECIDED, "Pullback", _epoch(status.get("decidedAt"))),
        Step(ZEROED, "Pullback", _epoch(status.get("zeroedAt"))),
        Step(ACTIVE, "Envoy", zero.confirmed_at if zero else None),
        # Before the routes are active, the canary can still receive requests.
        Step(LAST, "clients", tally.last_response_at(NEW) if zero else None),
        Step(PROVED, "Pullback", _epoch(status.get("provedAt"))),
        Step(ACCEPTED, "Flagger", stack.failed_at),
        Step(COMPLETED, "Pullback", _epoch(status.get("completedAt"))),
    ]
    return sorted(found, key=lambda step: float("inf") if step.at is None else step.at)


@contextlib.asynccontextmanager
async def show_progress(console: Console, stack: Stack) -> AsyncIterator[None]:
    """Show the steps as they happen: as a table in a terminal, otherwise as lines."""
    live = console.is_terminal and not console.is_dumb_terminal
    progress = asyncio.create_task(_draw(console, stack) if live else _print_steps(console, stack))
    try:
        yield
    finally:
        progress.cancel()
        await asyncio.gather(progress, return_exceptions=True)


async def _draw(console: Console, stack: Stack) -> None:
    with Live(console=console, auto_refresh=False, transient=True) as live:
        while True:
            errors = stack.load.tally.failed
            title = f"canary weight {stack.weight()}%, phase {stack.phase()}, {errors} errors"
            live.update(build_table(read_steps(stack), title), refresh=True)
            await asyncio.sleep(REDRAW_SECONDS)


async def _print_steps(console: Console, stack: Stack) -> None:
    reported: set[str] = set()
    try:
        while True:
            _print_new_steps(console, stack, reported)
            await asyncio.sleep(REDRAW_SECONDS)
    finally:
        _print_new_steps(console, stack, reported)


def _print_new_steps(console: Console, stack: Stack, reported: set[str]) -> None:
    for name, source, time, _ in rows(read_steps(stack)):
        if time != UNKNOWN and name not in reported:
            reported.add(name)
            console.print(f"  {time:>12}  {name} ({source})", markup=False)


def build_table(found: Sequence[Step], title: str) -> Table:
    """Build the table of steps."""
    table = Table(title=title, title_justify="left", box=None, pad_edge=False)
    table.add_column("")
    table.add_column("source")
    table.add_column("time", justify="right", no_wrap=True)
    table.add_column("after previous", justify="right", no_wrap=True)
    for row in rows(found):
        table.add_row(*row)
    return table


def rows(found: Sequence[Step]) -> list[tuple[str, str, str, str]]:
    """Return name, source, time since the first error, and time since the previous step."""
    onset = time_of(found, ONSET)
    previous = None
    result = []
    for step in found:
        if step.at is None or onset is None:
            result.append((step.name, step.source, UNKNOWN, ""))
            continue
        interval = "" if previous is None else f"{step.at - previous:.3f} s"
        result.append((step.name, step.source, f"{step.at - onset:+.3f} s", interval))
        previous = step.at
    return result


def build_bar_chart(found: Sequence[Step], bar: str) -> list[str]:
    """Return one line with a bar for each interval. The offset of the bar is the start of the interval."""
    at = {step.name: step.at for step in found}
    durations = []
    for name, first, last in INTERVALS:
        since = at.get(first)
        until = at.get(last)
        if since is not None and until is not None:
            # Envoy and Flagger can react before Pullback has received the response of the Kubernetes API.
            durations.append((name, f"{first} -> {last}", since, max(until - since, 0.0)))
    if not durations:
        return []

    began = durations[0][2]
    longest = max(since + seconds - began for _, _, since, seconds in durations)
    scale = BAR_WIDTH / (longest or 1.0)
    return [
        f"{name:<7} {steps:<36} {seconds:8.3f} s  {' ' * int((since - began) * scale)}{_bar(seconds * scale, bar)}"
        for name, steps, since, seconds in durations
    ]


def time_of(found: Sequence[Step], name: str) -> float | None:
    return next(step.at for step in found if step.name == name)


def _bar(length: float, bar: str) -> str:
    return bar * max(1, round(length))


def _epoch(text: str | None) -> float | None:
    return datetime.fromisoformat(text).timestamp() if text else None
