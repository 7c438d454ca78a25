"""``pullback approve``: shows the analysis of a revision, asks for confirmation, and stores the approval.

The approval is an annotation with the user name that the API server reports.
"""

import argparse
import asyncio
import dataclasses
import datetime
import itertools
import sys
from typing import Any

from daemon.cli import arguments, cluster, daemon_check, seen_version
from daemon.cli.cluster import AnnotationChange, CanaryReading
from daemon.cli.output import terminal
from daemon.cli.output.status_report import describe_weight
from daemon.kubernetes.client import KubernetesClient
from daemon.model.canary import CanaryRef
from daemon.model.gate import GateProfile
from daemon.model.revision import CanaryRevision
from daemon.oncall.actions.user_actions import ApprovalRequest, plan_approval
from daemon.oncall.status import query_service
from daemon.oncall.status.query_service import CanaryStatus
from daemon.release.gates.policy import stages
from daemon.rollback.policy import messages
from daemon.settings import Settings
from daemon.util import errors
from daemon.util.parsing import formats, text
from daemon.util.parsing.formats import describe_duration

GATE = "confirm-promotion"


def run_approve(options: argparse.Namespace) -> int:
    """Runs ``pullback approve``. Exits with 1 if the approval is refused or not confirmed, and with 2 if it cannot ask
    for confirmation."""
    if not options.yes and not terminal.can_confirm("approve"):
        return 2

    settings = cluster.load_daemon_settings(options)
    ref = arguments.read_canary_ref(options, settings)
    request = ApprovalRequest(options.reason, options.revision, options.expires)
    analysis = asyncio.run(_read_analysis(settings, ref, request, options.by))

    is_table = options.output == "table"
    if is_table or not options.yes:
        terminal.print_text(format_analysis(analysis), sys.stdout if is_table else sys.stderr)
    if not options.yes and not terminal.confirm(f"approve {text.to_single_line(analysis['revision'])}?"):
        terminal.print_error("not approved")
        return 1

    # The person has read about this revision. Another one may be under analysis by now.
    request = dataclasses.replace(request, revision=analysis["release"])
    result = asyncio.run(_write_approval(settings, ref, request, options.by))
    table = daemon_check.add_absence(_format_result(result), settings)
    terminal.print_document({"analysis": analysis, **result}, options.output, table=table)
    return 0


async def _read_analysis(
    settings: Settings, ref: CanaryRef, request: ApprovalRequest, expected_user: str | None
) -> dict[str, Any]:
    """Reads what the person should know before the approval. Raises ``PullbackError`` if the approval would be
    refused."""
    async with cluster.connect(settings) as client:
        user = await _read_user(client, expected_user)
        reading = await cluster.read_canary_status(settings, client, ref)
        await seen_version.require_in(reading.status, client, request.revision)
    now = client.clock.now()
    plan_approval(reading.status, request, user=user, now=now, clock_tolerance=settings.correlation.clock_tolerance)
    return describe_analysis(reading.status, reading.queries.canary(reading.status.canary), now)


async def _write_approval(
    settings: Settings, ref: CanaryRef, request: ApprovalRequest, expected_user: str | None
) -> dict[str, Any]:
    async with cluster.connect(settings) as client:
        clock = client.clock
        user = await _read_user(client, expected_user)

        async def plan() -> AnnotationChange:
            reading = await cluster.read_canary_status(settings, client, ref)
            await seen_version.require_in(reading.status, client, request.revision)
            approval = plan_approval(
                reading.status,
                request,
                user=user,
                now=clock.now(),
                clock_tolerance=settings.correlation.clock_tolerance,
            )
            return AnnotationChange(reading.status.canary, approval, reading)

        change, canary = await cluster.change_annotations(client, plan)
    assert change.reading is not None  # noqa: S101 - ``plan`` sets it
    return _result_document(change.reading, change.reading.describe(canary))


async def _read_user(client: KubernetesClient, expected_user: str | None) -> str:
    user = await cluster.read_user(client)
    if expected_user is not None and expected_user != user:
        raise errors.PullbackError(f"--by {expected_user}: the API server knows you as {user}")
    return user


def _result_document(reading: CanaryReading, canary: dict[str, Any]) -> dict[str, Any]:
    return {
        "namespace": canary["namespace"],
        "name": canary["name"],
        "revision": canary["revision"],
        "approval": canary["approval"],
        "approvals": cluster.count_required_approvals(reading.status),
        "gate": canary["gates"][GATE],
    }


def _format_result(result: dict[str, Any]) -> str:
    approval = result["approval"]
    required = result["approvals"]
    description = text.to_single_line(messages.describe_approval(approval))
    lines = [f"{result['namespace']}/{result['name']} approved: {description}"]
    if required is not None and required > len(approval["by"]):
        lines.append(f"  {len(approval['by'])} of {required} approvals: another person must approve too")
    if required == 0:
        lines.append("  the profile of this canary requires no approval")
    lines.append(f"  {GATE}: {text.to_single_line(messages.describe_answer(result['gate']))}")
    return "\n".join(lines)


# -- the analysis


def describe_analysis(status: CanaryStatus, canary: dict[str, Any], now: datetime.datetime) -> dict[str, Any]:
    """What a person should know before the approval. ``canary`` is the document of ``pullback status``."""
    record = status.record
    recorded = query_service.revision_document(record) if record is not None else {}
    return {
        "namespace": canary["namespace"],
        "name": canary["name"],
        "revision": canary["revision"],
        "release": canary["release"],
        "phase": canary["phase"],
        "weight": canary["weight"],
        "isWeightKnown": canary["isWeightKnown"],
        "record": canary["record"],
        "images": recorded.get("images", []),
        "stages": describe_stages(status.profile, record, now) if record is not None else [],
        "checks": [one | {"age": _age(one["at"], now)} for one in recorded.get("checks", [])],
        "alerts": canary["alerts"],
        "pause": canary["pause"],
        "approvals": cluster.count_required_approvals(status),
        "approval": canary["approval"],
        "gate": canary["gates"][GATE],
    }


def describe_stages(
    profile: GateProfile | None, record: CanaryRevision, now: datetime.datetime
) -> list[dict[str, Any]]:
    """The stages that the revision has entered, oldest first, then the other stages of the profile.

    ``lasted`` is seconds at this stage, ``left`` what remains of its soak time.
    """
    configured = profile.stages if profile is not None else ()
    entered: list[dict[str, Any]] = []
    for entry, following in itertools.zip_longest(record.weights, record.weights[1:]):
        stage = stages.find_stage(configured, entry.weight)
        end = following.since if following is not None else now
        stage_weight = stage.weight if stage is not None else entry.weight
        if entered and entered[-1]["stage"] == stage_weight and stage is not None:
            since = formats.parse_time(entered[-1]["since"]) or entry.since
        else:
            since = entry.since
            entered.append(
                {"stage": stage_weight, "soak": stage.soak if stage is not None else 0.0, "since": since.isoformat()}
            )
        lasted = max(0.0, (end - since).total_seconds())
        entered[-1] |= {
            "weight": entry.weight,
            "lasted": round(lasted, 1),
            "left": round(max(0.0, entered[-1]["soak"] - lasted), 1),
            "over": following is not None or record.is_ended,
        }

    entered_weights = {one["stage"] for one in entered}
    return entered + [
        {
            "stage": stage.weight,
            "soak": stage.soak,
            "since": None,
            "weight": None,
            "lasted": 0.0,
            "left": stage.soak,
            "over": False,
        }
        for stage in configured
        if stage.weight not in entered_weights
    ]


def _age(time: str, now: datetime.datetime) -> float | None:
    parsed = formats.parse_time(time)
    return round(max(0.0, (now - parsed).total_seconds()), 1) if parsed is not None else None


def format_analysis(analysis: dict[str, Any]) -> str:
    name = f"{analysis['namespace']}/{analysis['name']}"
    lines = [f"{name}: revision {analysis['revision']}, {analysis['phase']} at {describe_weight(analysis)}"]
    if not analysis["record"]:
        lines.append("  no CanaryRevision exists for this revision: is `pullback serve` running?")
    rows = _format_rows("images", [_format_image(one) for one in analysis["images"]])
    rows += _format_rows("stages", [_format_stage(one) for one in analysis["stages"]])
    rows += _format_rows("checks", [_format_check(one) for one in analysis["checks"]])
    rows.append(("alerts", messages.describe_alerts(analysis["alerts"])))
    if analysis["pause"] is not None:
        rows.append(("paused", messages.describe_pause(analysis["pause"])))
    rows.append(("approval", _format_approval(analysis)))
    rows.append((GATE, messages.describe_answer(analysis["gate"])))
    return "\n".join([*lines, *terminal.align(rows)])


def _format_rows(name: str, values: list[str]) -> list[tuple[str, str]]:
    """Builds a row for each value. Only the first row has the name."""
    return list(zip(itertools.chain([name], itertools.repeat("")), values or ["none recorded"], strict=False))


def _format_image(image: dict[str, Any]) -> str:
    return f"{image['image']} {image['digest'] or '(digest unknown)'}"


def _format_stage(stage: dict[str, Any]) -> str:
    if stage["since"] is None:
        return f"{stage['stage']:g}%: not reached"
    soak = f" of {describe_duration(stage['soak'])}" if stage["soak"] else ""
    remaining = ""
    if stage["left"] > 0:
        remaining = ", ended before its soak time" if stage["over"] else f", {describe_duration(stage['left'])} left"
    return f"{stage['weight']:g}%: {describe_duration(stage['lasted'])}{soak}{remaining}"


def _format_check(check: dict[str, Any]) -> str:
    age = f" ({describe_duration(check['age'])} ago)" if check["age"] is not None else ""
    return f"{check['gate']} {check['name']} {check['state']}: {check['detail']}{age}"


def _format_approval(analysis: dict[str, Any]) -> str:
    required = analysis["approvals"]
    approval = messages.describe_approval(analysis["approval"])
    return approval if required is None else f"{approval}; {required or 'none'} required"
