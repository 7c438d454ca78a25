"""Sums up the freezes of many canaries for an overview. Pure."""

from collections import defaultdict
from collections.abc import Iterable
from typing import NamedTuple

from daemon.model.canary import Canary
from daemon.model.freeze import Freeze


class FreezeSummary(NamedTuple):
    text: str
    command: str
    """Ends it."""


def end_command(namespace: str | None) -> str:
    return f"pullback resume --all -n {namespace}" if namespace else "pullback resume --all -A"


def summarize(canaries: Iterable[Canary]) -> list[FreezeSummary]:
    frozen: defaultdict[Freeze, list[Canary]] = defaultdict(list)
    for canary in canaries:
        if canary.freeze is not None:
            frozen[canary.freeze].append(canary)
    return [_describe(freeze, found) for freeze, found in sorted(frozen.items(), key=lambda pair: pair[0])]


def _describe(freeze: Freeze, canaries: list[Canary]) -> FreezeSummary:
    first, *others = sorted({canary.ref.namespace for canary in canaries})
    subject = "1 canary" if len(canaries) == 1 else f"{len(canaries)} canaries"
    place = f"{1 + len(others)} namespaces" if others else first
    verb = "is" if len(canaries) == 1 else "are"
    return FreezeSummary(f"{subject} in {place} {verb} {freeze}", end_command(None if others else first))
