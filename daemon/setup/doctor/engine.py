"""Runs the examinations of ``pullback doctor`` on files or on a cluster, and prints the report.

Requests to the cluster and to other systems only read.
"""

import asyncio
import dataclasses
import json
import pathlib
import sys
import textwrap
from collections import Counter
from collections.abc import Sequence
from typing import Any

from daemon.app import command_connection
from daemon.kubernetes.gitops.field_owners import FieldOwners
from daemon.settings import Settings
from daemon.setup.doctor import (
    alert_rules,
    alertmanager_config,
    analysis,
    canaries,
    cluster_state,
    documents,
    embedded_config,
    examination,
    flagger_config,
    gitops,
    installation,
    live_endpoints,
    protection,
    quoted_numbers,
    route_config,
    runbook_scripts,
    scope,
    time_budget,
)
from daemon.setup.doctor.canaries import DocumentStore
from daemon.setup.doctor.documents import Document, Script
from daemon.setup.doctor.examination import DoctorContext, Finding, FindingSeverity
from daemon.setup.doctor.rule_effects import RuleEffects
from daemon.setup.doctor.time_budget import TimePath
from daemon.util import errors
from daemon.util.parsing import text, yaml_writer
from daemon.util.parsing.formats import format_duration

_TIMEOUT_SECONDS = 5.0
"""The timeout of each request to Prometheus, Alertmanager or the daemon."""


@dataclasses.dataclass(frozen=True, slots=True)
class Report:
    findings: tuple[Finding, ...]
    time_paths: tuple[time_budget.TimePath, ...]
    is_brief: bool = False
    """Whether the text has details only for problems, so that a sound cluster needs one screen."""


def examine_files(paths: Sequence[pathlib.Path], context: DoctorContext) -> Report:
    """Examines files and directories. Raises ``ConfigurationError`` with file and line if a file cannot be read."""
    found: list[Document] = []
    scripts: list[Script] = []
    skipped: list[Finding] = []
    for path in paths:
        if path.is_dir():
            found += _read_directory(path, skipped)
            continue
        more_documents, more_scripts = documents.read_file(path)
        if not more_documents and not more_scripts:
            raise errors.ConfigurationError(f"{path}:1: expected YAML, or code blocks with YAML or shell commands")
        found += more_documents
        scripts += more_scripts
    report = examine_documents(found, scripts, context)
    skipped += scope.examine_inputs(embedded_config.unwrap(found), has_scripts=bool(scripts))
    return dataclasses.replace(report, findings=(*report.findings, *skipped, *installation.examine_kinds(found)))


def _read_directory(directory: pathlib.Path, skipped: list[Finding]) -> list[Document]:
    """Reads the documents of all YAML files below the directory. Adds unreadable files, such as templates of Helm, to
    ``skipped``."""
    found = []
    for path in sorted(directory.rglob("*")):
        is_hidden = any(part.startswith(".") for part in path.relative_to(directory).parts)
        if path.suffix.lower() in {".yaml", ".yml"} and not is_hidden and path.is_file():
            try:
                found += documents.read_file(path)[0]
            except errors.ConfigurationError as error:
                skipped.append(examination.not_checked("files/unreadable", str(path), str(error)))
    if not found:
        raise errors.ConfigurationError(skipped[-1].observed if skipped else f"{directory}: contains no YAML file")
    return found


async def examine_cluster(
    settings: Settings, context: DoctorContext, daemon_url: str | None, namespace: str | None
) -> Report:
    """Examines the cluster and the running systems. Raises ``ExternalError`` if the API server does not answer.

    Rules and routes can concern several namespaces, so all are examined, and ``namespace`` only selects findings.
    """
    async with command_connection.connect(settings, _TIMEOUT_SECONDS) as (client, _, session, local):
        state = await cluster_state.read_cluster(settings, client)
        permissions = await cluster_state.examine_permissions(settings, client, state.served, state.documents)
        objects = await cluster_state.examine_objects(settings, client)
        objects += await installation.examine_definitions(client)

        live, *others = await asyncio.gather(
            live_endpoints.read_documents(local, session, context),
            live_endpoints.examine_notifiers(settings),
            live_endpoints.examine_daemon(settings, session, daemon_url),
            live_endpoints.examine_webhook_endpoints(state.documents, session),
            route_config.examine_unwatched(settings, client, state.documents, context),
        )
        measured = await analysis.examine_detection(settings, client)

        store = DocumentStore(state.documents, context, is_complete=True)
        owners = FieldOwners(client, settings.follow_ups.argocd_namespace)
        others.append(
            await gitops.examine_cluster(store.store, store.store.canaries(), owners, settings.follow_ups.suspends)
        )

    context = dataclasses.replace(context, alertmanager_replicas=live.alertmanager_replicas, series=live.series)
    report = examine_documents([*live.documents, *state.documents], [], context, is_complete=True)
    groups = (permissions, state.findings, objects, live.findings, *others, measured, report.findings)
    findings = protection.relax_budget([*group for group in groups])

    unselected = {canary.ref.namespace for canary in store.store.canaries()} - {namespace} if namespace else set()
    selected = (finding for finding in findings if not finding.is_in(unselected))
    return Report(tuple(selected), report.time_paths, is_brief=True)


def examine_documents(
    found: Sequence[Document], scripts: Sequence[Script], context: DoctorContext, *, is_complete: bool = False
) -> Report:
    """Runs the examinations that apply to the content of each document. For ``is_complete``, see ``DocumentStore``."""
    found, quoted = quoted_numbers.unquote(_add_namespace(embedded_config.unwrap(found)))
    context = scope.add_facts(context, found)
    rules, findings = scope.select_rules(alert_rules.read_rules(found), found, context)
    flagger_canaries = canaries.read_canaries(found)
    templates = flagger_config.read_metric_templates(found)
    store = DocumentStore(found, context, is_complete=is_complete)
    time_paths = time_budget.build_time_paths(rules, found, context)

    findings += quoted + analysis.examine_queries(context)
    for canary in flagger_canaries:
        findings += flagger_config.examine_webhooks(canary, context)
        findings += flagger_config.examine_analysis(canary, context, templates)

    configs = list(filter(alertmanager_config.is_configuration, found))
    effects = RuleEffects(store, context).examine(rules.alerts, lambda rule: scope.lacks_route(rule, configs, context))
    findings += alert_rules.examine_rules(rules, context, time_budget.read_scrape_interval(found), effects)
    findings += alert_rules.examine_thresholds(rules, flagger_canaries, context)

    other_writer = _find_other_writer(flagger_canaries, scripts)
    findings += route_config.examine_routes(found, context, other_writer, store.find_shared_paths())
    findings += route_config.examine_canaries(store)
    findings += canaries.examine_discovered(store, context)
    findings += gitops.examine_files(store, found)

    for document in found:
        findings += installation.examine_annotations(document)
        findings += time_budget.examine_prometheus(document, has_rules=bool(rules.alerts))
        findings += alertmanager_config.examine(document, rules, context)
    for script in scripts:
        findings += runbook_scripts.examine(script)
    findings += time_budget.examine_time_budget(rules, time_paths, context)
    return Report(tuple(findings), tuple(time_paths))


def _add_namespace(found: Sequence[Document]) -> Sequence[Document]:
    """Gives objects without a namespace that of the other objects if it is unique, as ``kubectl apply -n`` would."""
    namespaces = {one.namespace for one in found if one.kind and one.namespace}
    return [one.with_namespace(min(namespaces)) for one in found] if len(namespaces) == 1 else found


def _find_other_writer(flagger_canaries: Sequence[canaries.FlaggerCanary], scripts: Sequence[Script]) -> str:
    """Names what changes the weights in a rollback. Empty if nothing but Pullback does."""
    command = next(filter(None, map(runbook_scripts.find_weight_command, scripts)), "")
    if command:
        return command
    has_flagger_alone = any(
        not one.is_fragment and not flagger_config.calls_pullback(one.webhooks, "rollback") for one in flagger_canaries
    )
    return "Flagger, without a rollback webhook to Pullback," if has_flagger_alone else ""


# -- the report

_WIDTH = 118
_WITH_RESULT = ("protection/", "detection/", "budget/", "rules/stops")


def run(
    settings: Settings,
    *,
    files: Sequence[pathlib.Path],
    budget: float,
    daemon_url: str | None,
    output: str,
    namespace: str | None = None,
) -> int:
    """Examines the files, or the cluster if there are none. Exit code 1 if a check fails.

    Raises ConfigurationError for an unreadable file, and ExternalError if the cluster does not answer.
    """
    known = examination.build_context(settings, budget)
    if files:
        report = examine_files(list(dict.fromkeys(files)), known)
    else:
        report = asyncio.run(examine_cluster(settings, known, daemon_url, namespace))
    report = dataclasses.replace(report, findings=(*installation.examine_settings(settings), *report.findings))

    sys.stdout.write(text.clean(format_report(report, output)))
    return 1 if examination.has_failure(report.findings) else 0


def format_report(report: Report, output: str) -> str:
    """Formats the report as ``output`` says: table, json or yaml."""
    if output == "json":
        return json.dumps(describe_report(report), indent=2) + "\n"
    if output == "yaml":
        return yaml_writer.dump(describe_report(report), sort_keys=False)
    return _format_text(report) + "\n"


def describe_report(report: Report) -> dict[str, Any]:
    """The report as a document for scripts, which ``-o json`` and ``-o yaml`` print."""
    found = examination.sort_by_severity(report.findings)
    return {
        "findings": [one.as_json() for one in found],
        "budget": [path.as_json() for path in report.time_paths],
        "summary": {severity.value: count for severity, count in _count(found).items()},
    }


def _format_text(report: Report) -> str:
    """The report as text: problems first, then one line for each successful check, the time budget and a summary."""
    found = examination.sort_by_severity(report.findings)
    short = {FindingSeverity.OK, FindingSeverity.NOT_CHECKED} if report.is_brief else {FindingSeverity.OK}
    parts = [_format_finding(one) for one in found if one.severity not in short]
    others = [one for one in found if one.severity in short]
    parts += ["\n".join(_summarize(others) if report.is_brief else map(_format_line, others))] if others else []
    parts += [_format_time_path(path) for path in report.time_paths[: 1 if report.is_brief else None]]
    counts = _count(found)
    parts.append(
        f"{counts[FindingSeverity.FAIL]} failed, {counts[FindingSeverity.WARN]} warnings, "
        f"{counts[FindingSeverity.NOT_CHECKED]} not checked, {counts[FindingSeverity.OK]} ok"
    )
    return "\n\n".join(parts)


def _format_line(finding: Finding) -> str:
    return _wrap(f"{finding.severity.value.replace('-', ' '):<4}  {finding.id}  {finding.where}: {finding.observed}")


def _wrap(line: str, indent: int = 6) -> str:
    """Wraps a line of the report. Paths, URLs and names stay whole, so that they can be copied."""
    return textwrap.fill(line, _WIDTH, subsequent_indent=" " * indent, break_long_words=False, break_on_hyphens=False)


def _summarize(found: Sequence[Finding]) -> list[str]:
    """The lines of a brief report for the findings that are no problem.

    Successful checks appear only by name, except those with a result. ``-o yaml`` has all details.
    """
    is_named = [one.severity is FindingSeverity.OK and not one.id.startswith(_WITH_RESULT) for one in found]
    lines = [_format_line(one) for one, named in zip(found, is_named, strict=True) if not named]
    names = sorted(
        {one.id for one, named in zip(found, is_named, strict=True) if named},
        key=lambda one: (not one.startswith("cluster/"), one),
    )
    return lines + textwrap.wrap(
        ", ".join(names), _WIDTH, initial_indent="ok    ", subsequent_indent="ok    ", break_on_hyphens=False
    )


def _count(found: Sequence[Finding]) -> dict[FindingSeverity, int]:
    counts = Counter(one.severity for one in found)
    return {severity: counts[severity] for severity in FindingSeverity}


def _format_finding(finding: Finding) -> str:
    lines = [_wrap(f"{finding.severity.value.replace('-', ' '):<4}  {finding.id}  {finding.where}")]
    for name, value in (("observed", finding.observed), ("expected", finding.expected), ("fix", finding.fix)):
        if value:
            lines.append(_wrap(f"      {name:<9} {value}", 16))
    return "\n".join(lines)


def _format_time_path(path: TimePath) -> str:
    lines = [f"worst case from the first failed request to 0%, at {path.error_rate:.0%} errors, by {path.rule.name}:"]
    width = max(len(segment.name) for segment in path.segments)
    for segment in path.segments:
        note = "   (assumed)" if segment.is_assumed else ""
        lines.append(f"  {segment.name:<{width}}  {segment.seconds:8.1f} s{note}")
    lines.append(f"  {'total':<{width}}  {path.total:8.1f} s")
    best = path.best_improvement
    if best is not None:
        lines.append(f"  best improvement: {best.change} (saves {format_duration(round(best.saves, 1))})")
    return "\n".join(map(_wrap, lines))
