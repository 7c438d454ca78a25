"""Builds the summary of a rollback that notices show: reason, state, times, links, and the next commands.

The summary is plain text. Each notifier adds the markup of its channel.
"""

import dataclasses
import datetime
import shlex
import string
import urllib.parse
from collections.abc import Iterable, Iterator, Mapping, Sequence

from daemon.cluster.correlation import versions
from daemon.cluster.policy.bake_failures import has_reason
from daemon.model.canary import Canary, CanaryRef
from daemon.model.configuration import add_suffix
from daemon.model.decision import NO_TRAFFIC_CHANGE_REASONS, Reason
from daemon.model.notice import MAX_BUTTON_TARGET_LENGTH, Button, Fact, Link, NoticeSummary, RollbackState, Severity
from daemon.model.rollback import AlertRecord, Rollback
from daemon.model.rollback_status import evidence_config_map_name
from daemon.oncall.accounts import rollbacks
from daemon.oncall.accounts.rollback_state import find_state
from daemon.oncall.notices.policy import notice_plan
from daemon.rollback.policy.messages import pullback_command
from daemon.util.parsing.text import without_credentials

_VALUE_ANNOTATIONS = ("value", "current_value", "current")
_THRESHOLD_ANNOTATIONS = ("threshold", "limit")
_RUNBOOK_ANNOTATIONS = ("runbook_url", "runbook")
_DASHBOARD_ANNOTATIONS = ("dashboard_url", "dashboard")
_MAX_URL_LENGTH = 2000
_MAX_PATCH_COMMANDS = 6
"""The most commands that set routes to 0 in a summary. With this many, the other commands still fit into one
message."""


@dataclasses.dataclass(frozen=True, slots=True)
class SummaryOptions:
    """Settings for all summaries."""

    severity: Severity = Severity.P1
    """The severity of a rollback whose record has none."""
    dashboard: str = ""
    """The URL of a dashboard, with ``$namespace``, ``$canary`` and ``$revision``, for alerts that name no dashboard."""


def build_summary(
    record: Rollback,
    canary: Canary | None,
    zero_commands: Sequence[str],
    revert_command: str,
    options: SummaryOptions,
    facts: rollbacks.CanaryFacts,
) -> NoticeSummary:
    """Builds the summary of a rollback.

    ``zero_commands`` set the routes to 0 without Pullback. ``revert_command`` restores the last good version.
    """
    facts = facts._replace(can_revert=bool(revert_command))
    state = find_state(record)
    account = rollbacks.describe(record, canary, facts)
    commands = tuple(_list_commands(record, zero_commands, revert_command, state))
    has_revert_button = revert_command in commands and len(facts.revert_target) <= MAX_BUTTON_TARGET_LENGTH
    return NoticeSummary(
        dedup_key=notice_plan.dedup_key(record),
        namespace=record.namespace,
        canary=record.canary.name,
        revision=record.revision,
        record=record.name,
        canary_uid=canary.uid if canary else "",
        canary_object=canary.own_object_name if canary else "",
        record_uid=record.uid,
        state=state,
        severity=record.severity or options.severity,
        title=_mark_rehearsal(record) + account.title,
        description=account.body,
        account=account,
        facts=tuple(Fact(name, value) for name, value in _list_facts(record, canary) if value),
        links=_list_links(record, options),
        commands=commands,
        received_at=record.started_at,
        buttons=tuple(_list_buttons(record, can_revert=has_revert_button)),
        dry_run=record.dry_run,
        is_drill=record.is_drill,
        canary_kind=canary.object_kind if canary else record.canary_kind,
        revert_target=facts.revert_target,
    )


def _mark_rehearsal(record: Rollback) -> str:
    """The start of the title of a dry run or a drill."""
    drill = f"{notice_plan.DRILL_PREFIX}: " if record.is_drill else ""
    return f"DRY RUN: {drill}" if record.dry_run else drill


def _read_alert(record: Rollback) -> AlertRecord:
    """The alert of a rollback. If it has none, returns an alert whose texts are all empty."""
    return record.alert or AlertRecord("", record.started_at, labels={}, annotations={})


def _first_value(annotations: Mapping[str, str], names: Iterable[str]) -> str:
    return next((annotations[name] for name in names if annotations.get(name)), "")


# -- facts


def _list_facts(record: Rollback, canary: Canary | None) -> Iterator[tuple[str, str]]:
    alert = _read_alert(record)
    timeline = record.timeline
    yield "Alert", alert.labels.get("alertname", "")
    yield "Value", _first_value(alert.annotations, _VALUE_ANNOTATIONS)
    yield "Threshold", _first_value(alert.annotations, _THRESHOLD_ANNOTATIONS)

    recorded = canary.configuration.find_at(record.revision, record.started_at) if canary is not None else None
    yield "Release", versions.describe_revision(add_suffix(record.version, recorded), record.revision)
    yield "Reason", notice_plan.describe_reason(record)
    yield "Progress", record.message
    yield "Requested by", record.requested_by
    yield "Traffic before", ", ".join(f"{one.before:g}% on {one.route} {one.path}" for one in record.weights[:5])

    if record.alert is not None:
        yield "Firing → received", _describe_duration(alert.starts_at, record.started_at)
    yield "Received → 0%", _describe_duration(record.started_at, timeline.zeroed_at)
    yield "Received → proved", _describe_duration(record.started_at, timeline.proved_at)
    yield "Received → completed", _describe_duration(record.started_at, timeline.completed_at)

    yield "Proof", "; ".join(record.proof)
    if record.drift_corrections:
        yield "Drift", notice_plan.describe_drift(record)
    yield "Evidence", _describe_evidence(record)
    if record.cleanup is not None:
        yield "Cleanup", f"{record.cleanup.state}: {record.cleanup.detail}"
    for follow_up in record.follow_ups:
        yield str(follow_up.kind), f"{follow_up.state}: {follow_up.detail}"
    yield "Canary found by", alert.matched_by


def _describe_duration(since: datetime.datetime, until: datetime.datetime | None) -> str:
    if until is None:
        return ""
    seconds = max(0.0, (until - since).total_seconds())
    return f"{seconds:.3f} s" if seconds < 10 else f"{seconds:.0f} s"


def _describe_evidence(record: Rollback) -> str:
    evidence = record.evidence
    if evidence is None:
        config_map = _evidence_config_map(record)
        return f"will be stored in ConfigMap {config_map}" if config_map else ""
    stored = f"ConfigMap {evidence.config_map}, {evidence.pods} pods" if evidence.config_map else "none"
    return f"{stored} (missing: {'; '.join(evidence.missing)})" if evidence.missing else stored


def _evidence_config_map(record: Rollback) -> str:
    """The ConfigMap that has the evidence, or will have it. Empty if there will be none.

    An incident opens before the evidence is stored, and gets no update.
    """
    if record.evidence is not None:
        return record.evidence.config_map
    return evidence_config_map_name(record.name) if record.is_active else ""


# -- links


def _list_links(record: Rollback, options: SummaryOptions) -> tuple[Link, ...]:
    alert = _read_alert(record)
    dashboard = string.Template(options.dashboard).safe_substitute(
        namespace=urllib.parse.quote(record.namespace, safe=""),
        canary=urllib.parse.quote(record.canary.name, safe=""),
        revision=urllib.parse.quote(record.revision, safe=""),
    )
    candidates = (
        ("Runbook", _first_value(alert.annotations, _RUNBOOK_ANNOTATIONS)),
        ("Dashboard", _first_value(alert.annotations, _DASHBOARD_ANNOTATIONS) or dashboard),
        ("Alert", alert.generator_url),
        ("Alertmanager", alert.external_url),
    )
    return tuple(Link(name, without_credentials(url)) for name, url in candidates if is_link(url))


def is_link(url: str) -> bool:
    """Whether the URL is safe to show as a link: http or https, with a host, without spaces and markup characters."""
    if len(url) > _MAX_URL_LENGTH:
        return False
    if any(character.isspace() or ord(character) < 33 or character in "<>\"'|`" for character in url):
        return False
    try:
        parts = urllib.parse.urlsplit(url)
        return parts.scheme in {"http", "https"} and bool(parts.hostname)
    except ValueError:
        return False


# -- buttons and commands


def _list_buttons(record: Rollback, *, can_revert: bool) -> Iterator[Button]:
    if record.is_active and not record.released_by:
        yield Button.RELEASE
    if can_revert:
        yield Button.REVERT
    if record.evidence is not None and record.evidence.config_map:
        yield Button.SHOW_EVIDENCE


def limit_zero_commands(commands: Sequence[str], canary: CanaryRef) -> tuple[str, ...]:
    """Keeps the first commands, and adds one that prints all of them, because a channel omits those that are too
    long."""
    return (*commands[:_MAX_PATCH_COMMANDS], pullback_command("plan", canary)) if commands else ()


def _list_commands(
    record: Rollback, zero_commands: Sequence[str], revert_command: str, state: RollbackState
) -> Iterator[str]:
    if state is RollbackState.ACTION_REQUIRED:
        moves_traffic = not has_reason(record, *NO_TRAFFIC_CHANGE_REASONS, Reason.REVISION_PROMOTED)
        if moves_traffic:
            yield from limit_zero_commands(zero_commands, record.canary)
        elif revert_command and not has_reason(record, Reason.STABLE_NOT_READY):
            # Without ready stable pods, a revert would replace the only pods that work.
            yield revert_command
    namespace = shlex.quote(record.namespace)
    yield f"kubectl describe rollback {shlex.quote(record.name)} -n {namespace}"
    config_map = _evidence_config_map(record)
    if config_map:
        yield f"kubectl get configmap {shlex.quote(config_map)} -n {namespace} -o jsonpath='{{.data.summary\\.txt}}'"
