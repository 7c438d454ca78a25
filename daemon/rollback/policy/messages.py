"""Builds texts that several outputs share: commands to paste, and one-line descriptions of a canary."""

import datetime
import json
import shlex
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from daemon.cluster.policy.revert_targets import choose_name
from daemon.model.canary import Canary, CanaryRef
from daemon.model.configuration import RecordedVersion
from daemon.model.decision import CanarySnapshot
from daemon.model.resources import FIELD_MANAGER
from daemon.model.route import RoutePatch, RouteRef, list_zero_patches
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util.parsing import json_writer
from daemon.util.parsing.formats import describe_duration

# -- commands; each works as printed

_RESOURCES = {name: f"{kind.resources[0].plural}.{kind.resources[0].group}" for name, kind in ROUTE_KINDS.items()}
"""Route kinds as kubectl names them. With its API group, a name is unique in every cluster."""


def pullback_command(command: str, canary: CanaryRef, options: str = "") -> str:
    """The command line ``pullback COMMAND NAME -n NAMESPACE OPTIONS``."""
    line = f"pullback {command} {shlex.quote(canary.name)} -n {shlex.quote(canary.namespace)}"
    return f"{line} {options}" if options else line


def revert_command(canary: Canary, target: RecordedVersion | None) -> str:
    """The ``pullback revert`` command for a canary. With its ``target``, the command means the same whenever a person
    pastes it."""
    return revert_to_command(canary.ref, name_target(canary, target))


def name_target(canary: Canary, target: RecordedVersion | None) -> str:
    return choose_name(target, canary.configuration) if target is not None else ""


def revert_to_command(canary: CanaryRef, name: str) -> str:
    return pullback_command("revert", canary, f"--to {shlex.quote(name)}" if name else "")


def stop_commands(canary: Canary, unread_paths: str) -> tuple[str, ...]:
    """The commands that make the controller stop the release, also on the paths that Pullback cannot write."""
    commands = controller_of(canary).commands(canary)
    return (*commands.stop, *commands.stop_unread) if unread_paths else commands.stop


def describe_missing_command(canary: Canary, unread_paths: str) -> str:
    """Says that no command closes the paths that Pullback cannot write. Empty if one does, or if there are none."""
    is_released = canary.is_under_analysis or canary.abort_requested
    if not (unread_paths and canary.has_router and is_released) or stop_commands(canary, unread_paths):
        return ""
    return (
        f"No command takes the users away, because Pullback cannot write the routes of {unread_paths}. "
        "Edit that route yourself, so that it leads only to stable."
    )


def zero_commands(snapshot: CanarySnapshot) -> Sequence[str]:
    """The commands that set the canary to 0 without Pullback. If its routes are at 0, the commands that show them."""
    canary = snapshot.canary
    aborts = stop_commands(canary, snapshot.traffic.unread_paths) if canary is not None else ()
    patches = list_zero_patches(snapshot.routes)
    if patches or aborts:
        return [*aborts, *(patch_command(patch) for patch in patches)]
    if canary is None:
        return []
    return [f"kubectl get {_kubectl_name(route.ref)} -o jsonpath={shlex.quote('{.spec}')}" for route in snapshot.routes]


def patch_command(patch: RoutePatch) -> str:
    operations = [operation.as_json() for operation in patch.operations]
    document = json_writer.dumps_as_go(operations, separators=(",", ":"))
    if not document.isprintable():
        document = json.dumps(operations, separators=(",", ":"))
    # Pullback gives up the fields of its own manager. Those of another manager would block the next Helm upgrade.
    manager = f"--field-manager={FIELD_MANAGER}"
    return f"kubectl patch {_kubectl_name(patch.route)} --type=json {manager} -p {shlex.quote(document)}"


def _kubectl_name(route: RouteRef) -> str:
    resource = _RESOURCES.get(route.kind, route.kind.lower())
    return f"{resource} {shlex.quote(route.name)} -n {shlex.quote(route.namespace)}"


# -- the stage, the gates and the approval of a canary
#
# The input is the JSON of the HTTP API.

type Document = Mapping[str, Any]
"""A JSON object of ``daemon.oncall.status.query_service``."""


def describe_time(time: str | None) -> str:
    """Formats a time as ``2026-11-26 10:31:05Z``. Without a time, returns a dash."""
    return f"{datetime.datetime.fromisoformat(time).astimezone(datetime.UTC):%Y-%m-%d %H:%M:%SZ}" if time else "-"


def describe_stage(stage: Document | None) -> str:
    if stage is None:
        return "none"
    left = "soak time is over" if stage["left"] <= 0 else f"{describe_duration(stage['left'])} of the soak time left"
    since = describe_time(stage["since"])
    return f"{stage['weight']:g}% since {since}, soak time {describe_duration(stage['soak'])}, {left}"


def describe_alerts(alerts: Iterable[Document]) -> str:
    """The alerts that keep the traffic-increase gate closed."""
    return ", ".join(f"{alert['alertname']} since {describe_time(alert['since'])}" for alert in alerts) or "none"


def describe_pause(pause: Document) -> str:
    reason = f": {pause['reason']}" if pause["reason"] else ""
    return f"by {pause['by'] or 'an unnamed person'}{reason}"


def describe_approval(approval: Document | None) -> str:
    if approval is None:
        return "none"
    people = ", ".join(approval["by"]) or "an unnamed person"
    until = f" until {describe_time(approval['until'])}" if approval["until"] else ""
    used = f", used in the analysis of {describe_time(approval['used'])}" if approval["used"] else ""
    reason = f" ({approval['reason']})" if approval["reason"] else ""
    return f"revision {approval['revision']} by {people}{until}{used}{reason}"


def describe_advance(advance: Document) -> str:
    revision = f" of revision {advance['revision']}" if advance["revision"] else ""
    return f"soak times up to {advance['to']:g}%{revision} skipped by {advance['by'] or 'an unnamed person'}"


def describe_answer(gate: Document) -> str:
    state = "open" if gate["open"] else "closed"
    reason = "" if gate["reason"] == state else f", {gate['reason']}"
    return f"{state}{reason}: {gate['detail']}"


def describe_last_answer(gate: Document) -> str:
    """The last answer to Flagger, if it differs from the present one. Else empty."""
    last = gate["answered"]
    if last is None or (last["open"], last["reason"]) == (gate["open"], gate["reason"]):
        return ""
    return f"last answer: {describe_answer(last)} (since {describe_time(last['at'])})"


def describe_repetition(entry: Document) -> str:
    """How often a timeline entry was repeated, and until when. The date is shown only if it differs."""
    if entry["count"] < 2:
        return ""
    if not entry["last"]:
        return f"  x{entry['count']}"
    first, last = (datetime.datetime.fromisoformat(entry[key]).astimezone(datetime.UTC) for key in ("at", "last"))
    until = f"{last:%H:%M:%S}" if last.date() == first.date() else f"{last:%Y-%m-%d %H:%M:%S}"
    return f"  x{entry['count']} until {until}"
