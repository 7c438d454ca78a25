"""Plans the follow-up that sets the canary weight in the values of a Helm release to 0.

If the value stayed at 25, the next ``helm upgrade --reuse-values`` would send requests to the canary again. The plan
depends only on objects in the cluster, so a new leader continues after a crash.
"""

import datetime
import enum
import re
import shlex
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from daemon.model.gitops import DeployedRelease, HelmRelease, HelmWeightValue, NextHelmRevision
from daemon.model.rollback import Rollback, RollbackPhase
from daemon.model.rollback_status import FollowUp, FollowUpKind, FollowUpState
from daemon.model.route import Route
from daemon.model.steps import ManualAction

_NUMBER = re.compile(r"\s*[+-]?\d+(\.\d*)?\s*(%?)\s*")


# -- the follow-up of one rollback


class HelmAction(enum.Enum):
    """What to do with one follow-up now."""

    NONE = enum.auto()
    WRITE = enum.auto()
    CANCEL = enum.auto()
    """The follow-up has started, but the rollback is not active any more. The present value belongs to other people."""


def choose_action(
    record: Rollback, kind: FollowUpKind, name: str, *, overtaken: bool, now: datetime.datetime, give_up_after: float
) -> HelmAction:
    """What to do with the Helm follow-up now. It starts after the routes are at 0, so that it delays nothing.

    ``overtaken`` says that the canary has another revision. ``give_up_after`` is in seconds.
    """
    if not record.is_accepted or record.is_rehearsal or record.timeline.zeroed_at is None:
        return HelmAction.NONE
    present = record.follow_up(kind, name)
    if present is not None and present.is_finished:
        return HelmAction.NONE
    if overtaken or record.timeline.next_revision_began_at is not None or record.phase is RollbackPhase.FAILED:
        return HelmAction.NONE if present is None else HelmAction.CANCEL
    ended_at = record.timeline.completed_at
    if (
        present is None
        and record.is_finished
        and (ended_at is None or (now - ended_at).total_seconds() > give_up_after)
    ):
        return HelmAction.NONE  # the follow-up was not configured when the rollback was active
    return HelmAction.WRITE


def start_follow_up(record: Rollback, kind: FollowUpKind, name: str, now: datetime.datetime) -> FollowUp:
    """The follow-up's entry in the record, or a new one. It stores the start time, so that a restart does not extend
    the time limit."""
    return record.follow_up(kind, name) or FollowUp(kind, name, state=FollowUpState.PENDING, detail="started", at=now)


def end_follow_up(before: FollowUp, state: FollowUpState, detail: str, now: datetime.datetime) -> FollowUp:
    return replace(before, state=state, detail=detail, at=now)


def record_problem(
    before: FollowUp, problem: str, command: str, *, now: datetime.datetime, give_up_after: float
) -> FollowUp:
    """The entry after a failed attempt. It stays Pending for up to ``give_up_after`` seconds after the start, and is
    then Failed, with the ``command`` for a person."""
    if (now - before.at).total_seconds() < give_up_after:
        return replace(before, detail=problem)
    return end_follow_up(before, FollowUpState.FAILED, f"given up: {problem}; run manually: {command}", now)


# -- the Helm release


@dataclass(frozen=True, slots=True)
class UpToDate:
    """The release needs no write, because its weight is 0 or it is uninstalled. ``ours`` says that this rollback has
    changed the value."""

    detail: str
    ours: bool


@dataclass(frozen=True, slots=True)
class CreateRevision:
    """Create this revision. ``before`` is the weight in the deployed one."""

    revision: NextHelmRevision
    before: object


@dataclass(frozen=True, slots=True)
class MarkSuperseded:
    """Change the status of an older revision from ``deployed`` to ``superseded``: the last write of an upgrade."""

    number: int


@dataclass(frozen=True, slots=True)
class Retry:
    """Another Helm operation is in progress."""

    detail: str


type HelmStep = UpToDate | CreateRevision | MarkSuperseded | Retry | ManualAction


def describe_revision(value: HelmWeightValue, record: Rollback) -> str:
    """The description in ``helm history``. After a crash, Pullback finds its own revision by it."""
    return f"Pullback set {value.weight_value} to 0 (Rollback {record.namespace}/{record.name})"


def upgrade_command(value: HelmWeightValue) -> str:
    """The ``helm upgrade`` command with which a person sets the weight to 0."""
    release = shlex.quote(value.release)
    setting = shlex.quote(f"{value.weight_value}=0")
    return f"helm upgrade {release} CHART -n {shlex.quote(value.namespace)} --reuse-values --set {setting}"


def plan_release(release: HelmRelease, value: HelmWeightValue, record: Rollback) -> HelmStep:
    """The next step for a release that was just read."""
    newest = release.newest
    deployed = release.deployed
    if newest is None:
        return ManualAction(f"Helm has no release {value} in Secrets")
    if newest.is_pending or newest.status in {"uninstalling", "unknown"}:
        # Helm refuses new operations in this state, and the present operation can still write its own values.
        return Retry(f"revision {newest.number} of {value} is {newest.status}: another Helm operation is in progress")
    if newest.status == "uninstalled":
        return UpToDate(f"{value} is uninstalled", ours=False)
    if deployed is None:
        return ManualAction(f"{value} has no deployed revision; the newest one is {newest.status}")

    try:
        weight = effective_value(deployed, value.weight_value)
        at_zero = is_zero(weight)
    except ValueError as problem:
        return ManualAction(f"revision {deployed.number} of {value}: {problem}")

    description = describe_revision(value, record)
    if not at_zero:
        values = set_to_zero(deployed.values, value.weight_value, weight)
        return CreateRevision(NextHelmRevision(deployed, newest.number + 1, values, description), before=weight)
    ours = deployed.description == description
    if ours and release.stale_deployed:
        return MarkSuperseded(release.stale_deployed[0])
    return UpToDate(f"revision {deployed.number} of {value} has {value.weight_value} at 0", ours)


def describe_change(value: HelmWeightValue, number: int, before: object, routes: Sequence[str]) -> str:
    """One line for the record. ``routes`` are the routes that the new manifest sets to 0.

    If there are none, ``helm rollback`` to this revision does not set the canary to 0.
    """
    previous = "" if before is None else f", was {before!s:.20}"
    manifest = f"its manifest sets {', '.join(routes)} to 0" if routes else "its manifest has no route to the canary"
    return f"revision {number} of {value} has {value.weight_value} at 0{previous}; {manifest}"


def describe_way_back(value: HelmWeightValue, number: int) -> str:
    """Tells people how to return to revision ``number``, the last one without the version that was rolled back."""
    command = f"helm rollback {shlex.quote(value.release)} {number} -n {shlex.quote(value.namespace)}"
    return f"the previous Helm revision has the failed version; to return to the last one without it: {command}"


def describe_client_side_apply(routes: Iterable[Route]) -> str:
    """A warning about routes whose weights Helm does not compare with the cluster. Empty if there are none."""
    names = ", ".join(str(route.ref) for route in routes if route.is_patched_by_helm and route.ref.kind != "Ingress")
    return names and (
        f"Helm manages {names} without server-side apply, so an upgrade writes the weight only if its value changes: "
        "a new version can inherit the weight that Pullback has set"
    )


# -- values


def effective_value(deployed: DeployedRelease, path: str) -> object:
    """The value that the templates of the chart get: the user's, else the default. ``None`` if the user has removed it.

    Raises ValueError if there is no such value, because the path is probably misspelt.
    """
    parts = path.split(".")
    for values in (deployed.values, deployed.defaults):
        found = _find_value(values, parts)
        if found is not None:
            return found[0]
    raise ValueError(f"{path} is neither set nor a default value of the chart")


def _find_value(values: Mapping[str, Any], parts: list[str]) -> tuple[object] | None:
    """The value at this path, or None if it is missing. The value comes in a tuple, because ``None`` is a valid value.
    Raises ValueError if a parent is not a mapping."""
    node: object = values
    for depth, part in enumerate(parts):
        if not isinstance(node, Mapping):
            parent = ".".join(parts[:depth])
            raise ValueError(f"{parent} is not a mapping, so it cannot contain {'.'.join(parts)}")  # noqa: TRY004
        if part not in node:
            return None
        node = node[part]
    return (node,)


def is_zero(value: object) -> bool:
    """Whether a value of the release is the weight 0. Raises ValueError if the value is not a weight."""
    if value is None:
        return False
    if isinstance(value, int | float) and not isinstance(value, bool):
        return value == 0
    if isinstance(value, str) and _NUMBER.fullmatch(value):
        return float(value.strip().rstrip("%").strip()) == 0
    # The error does not contain the value: with a wrong path, it could be a password.
    raise ValueError(f"expected a number as the weight, got {type(value).__name__}")


def set_to_zero(values: Mapping[str, Any], path: str, before: object) -> dict[str, Any]:
    """The user's values with the weight 0. It keeps the type of ``before``, because the chart can have a schema."""
    zero: object = 0
    if isinstance(before, str):
        zero = "0%" if before.strip().endswith("%") else "0"
    first, _, rest = path.partition(".")
    if not rest:
        return {**values, first: zero}
    return {**values, first: set_to_zero(values.get(first, {}), rest, before)}
