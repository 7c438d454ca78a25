"""Describes freezes for the overview and for the commands. Pure."""

from collections import defaultdict
from collections.abc import Collection, Iterable
from typing import NamedTuple

from daemon.model import freeze as model
from daemon.model.canary import Canary
from daemon.model.freeze import Freeze, Request


class FreezeSummary(NamedTuple):
    text: str
    command: str
    """The command that ends the freeze."""


def end_command(namespace: str | None) -> str:
    return f"pullback resume --all -n {namespace}" if namespace else "pullback resume --all -A"


def name_place(namespaces: Collection[str]) -> str:
    return min(namespaces) if len(namespaces) == 1 else f"{len(namespaces)} namespaces"


def summarize(freezes: Iterable[Freeze]) -> list[FreezeSummary]:
    """One summary for the namespaces that the same people have frozen for the same reasons."""
    frozen: defaultdict[tuple[Request, ...], list[str]] = defaultdict(list)
    for freeze in freezes:
        frozen[freeze.requests].append(freeze.namespace)
    return [
        FreezeSummary(
            f"Releases in {name_place(namespaces)} are {model.describe(requests)}",
            end_command(namespaces[0] if len(namespaces) == 1 else None),
        )
        for requests, namespaces in sorted(frozen.items())
    ]


def describe_passage(canary: Canary) -> str:
    """Says who has let which version pass the freeze of this canary. Empty if no version may pass."""
    freeze = canary.freeze
    if freeze is None or freeze.holds:
        return ""
    passage = freeze.passage or model.Passage(version=freeze.version)
    version = "the deployed version" if passage.version else "the next version"
    return f"{passage.by or 'a person'} has let {version} through"


def describe_leak(canary: Canary, *, dry_run: bool) -> str:
    """Why Pullback cannot keep a version of this canary from more users (invariant 33). Empty if it can."""
    if canary.has_begun_promotion:
        return "its promotion has begun, and runs to its end; later versions are frozen"
    if canary.is_by_replicas and not canary.is_between_routes:
        return "it has no route with a weight, so each ready pod gets users"
    if canary.has_controller and not (canary.has_router or canary.is_promoted_without_users):
        return "it has no router, so the pods of a new version get users until its first pause"
    if dry_run and not canary.has_controller:
        return "rollback.dry_run is on, so Pullback lowers no weight of a pipeline"
    return ""
