"""``pullback explain``, ``plan`` and ``history``: evaluate alerts and print rollbacks. They change nothing."""

import argparse
import asyncio
import dataclasses
import pathlib
from collections.abc import Sequence
from typing import Any

from daemon.app.cluster_view import ClusterView
from daemon.app.dependencies import Dependencies
from daemon.cli import arguments, cluster
from daemon.cli.output import history_table, terminal
from daemon.kubernetes.records.revision_lists import NO_CANARY
from daemon.model.alert import Alert, AlertGroup, MalformedAlert, PolicyRule, find_rule
from daemon.model.canary import Canary, CanaryRef
from daemon.model.decision import Decision, Reason, Verdict
from daemon.model.resources import Resource
from daemon.model.rollback import RollbackFilter, RollbackPhase, Trigger
from daemon.model.route import describe_session_paths, list_zero_patches
from daemon.monitoring.alertmanager.alert_delivery import describe_not_given
from daemon.monitoring.alertmanager.alerts import BadRequestError, parse_saved_alerts
from daemon.rollback.policy import evaluation, messages, preconditions
from daemon.settings import Settings
from daemon.traffic.controllers.kinds import controller_of
from daemon.traffic.routing.kinds import ROUTE_KINDS
from daemon.util import errors
from daemon.util.parsing import text

# -- explain


def run_explain(options: argparse.Namespace) -> int:
    """Runs ``pullback explain``. Exits with 1 if an alert is malformed."""
    settings = cluster.load_daemon_settings(options)
    group = _read_payload(options.payload)
    results = asyncio.run(_explain(settings, group))
    document = {"alerts": results, "truncatedAlerts": group.truncated}
    terminal.print_document(document, options.output, table=_format_explanation(group, results))
    return 1 if any(isinstance(alert, MalformedAlert) for alert in group.alerts) else 0


def _read_payload(path: pathlib.Path) -> AlertGroup:
    try:
        return parse_saved_alerts(path.read_text("utf-8-sig"))
    except OSError as error:
        raise errors.ConfigurationError(f"{path}: {error.strerror}") from error
    except UnicodeDecodeError as error:
        raise errors.PullbackError(
            f"{path}: {error}; expected the JSON of Alertmanager's /api/v2/alerts, saved as UTF-8"
        ) from error
    except BadRequestError as error:
        expected = "expected the JSON of Alertmanager's /api/v2/alerts, or the body of its webhook"
        raise errors.PullbackError(f"{path}: {error}; {expected}") from error


async def _explain(settings: Settings, group: AlertGroup) -> list[dict[str, Any]]:
    async with cluster.connect(settings) as client:
        view = await cluster.read_cluster(settings, client)
    return [_explain_alert(settings, view, alert, group.receiver) for alert in group.alerts]


def _explain_alert(
    settings: Settings, view: ClusterView, alert: Alert | MalformedAlert, receiver: str
) -> dict[str, Any]:
    if isinstance(alert, MalformedAlert):
        return _describe_decision(alert.fingerprint, "", Decision(Verdict.IGNORE, Reason.MALFORMED, alert.problem))
    if settings.policy.watchdog_alertname and alert.name == settings.policy.watchdog_alertname:
        heartbeat = Decision(Verdict.IGNORE, Reason.WATCHDOG, "webhooks of Alertmanager arrive")
        return _describe_decision(alert.fingerprint, alert.name, heartbeat)

    rule = find_rule(settings.rules, alert.labels)
    if rule is None:
        no_rule = Decision(Verdict.IGNORE, Reason.NO_RULE_MATCHES, "no rule of policy.rules matches")
        return _describe_decision(alert.fingerprint, alert.name, no_rule)
    match = view.snapshots.correlate_alert(alert)
    if match.ref is None:
        unmatched = evaluation.evaluate_without_canary(alert, rule, match.reason or Reason.UNMATCHED, match.detail)
        return _describe_decision(alert.fingerprint, alert.name, unmatched, rule=rule)

    snapshot = view.snapshots.build(match.ref, view.states.get_or_create(match.ref))
    evidence = match.as_evidence()
    decision = evaluation.evaluate_alert(snapshot, alert, rule=rule, labels=settings.label_names, evidence=evidence)
    if decision.verdict is not Verdict.IGNORE:
        # A webhook names one receiver for its group, and the API names those of each alert.
        routed = dataclasses.replace(alert, receivers=(*alert.receivers, receiver))
        decision = _check_is_polled(settings, routed, snapshot.canary) or decision

    would_write = decision.verdict is Verdict.ROLL_BACK and decision.reason is Reason.ALERT_FIRES
    writes = (
        [
            f"{change.route} {change.path}: {change.before:g}% -> {change.after:g}%"
            for patch in list_zero_patches(snapshot.routes)
            for change in patch.changes
        ]
        if would_write
        else []
    )
    return _describe_decision(
        alert.fingerprint, alert.name, decision, rule=rule, ref=match.ref, matched_by=match.detail, writes=writes
    )


def _check_is_polled(settings: Settings, alert: Alert, canary: Canary | None) -> Decision | None:
    """Returns the decision to ignore an alert that polling does not bring to the canary, and otherwise None.

    Without ``alert_polling.match``, alerts come by a route, which this command cannot see.
    """
    selection = settings.alert_polling.selection
    if canary is not None and selection.lacks_route(alert) and not (alert.is_drill or settings.is_given(canary)):
        return Decision(Verdict.IGNORE, Reason.POLICY_IGNORES, describe_not_given(canary))
    unmet = ", ".join(map(str, selection.find_unmet(alert)))
    if not unmet:
        return None
    remedy = "change the labels of its rule, or alert_polling.match"
    if selection.is_left_out_by_name(alert):
        remedy = selection.describe_remedy(alert)
    detail = f"without a route in Alertmanager, only {unmet} counts; {remedy}"
    return Decision(Verdict.IGNORE, Reason.NAME_NOT_POLLED, detail)


def _describe_decision(
    fingerprint: str,
    alertname: str,
    decision: Decision,
    *,
    rule: PolicyRule | None = None,
    ref: CanaryRef | None = None,
    matched_by: str = "",
    writes: Sequence[str] = (),
) -> dict[str, Any]:
    return {
        "fingerprint": fingerprint,
        "alertname": alertname,
        "rule": None if rule is None else str(rule),
        "canary": None if ref is None else str(ref),
        "matchedBy": matched_by or None,
        "verdict": decision.verdict.value,
        "reason": decision.reason.value,
        "detail": decision.detail,
        "wouldWrite": list(writes),
    }


def _format_explanation(group: AlertGroup, results: list[dict[str, Any]]) -> str:
    lines = []
    for index, result in enumerate(results):
        lines.append(
            f"alerts[{index}] {text.to_single_line(result['alertname']) or '(no name)'} {result['fingerprint']}"
        )
        matched_by = f" ({result['matchedBy']})" if result["matchedBy"] else ""
        rows = [
            ("rule", result["rule"] or "none"),
            ("canary", f"{result['canary'] or 'none'}{matched_by}"),
            ("decision", f"{result['verdict']} / {result['reason']}: {result['detail']}"),
            *(("would write", write) for write in result["wouldWrite"]),
        ]
        lines += terminal.align(rows)
    if group.truncated:
        lines.append(f"Alertmanager left out {group.truncated} more alerts of this group")
    return "\n".join(lines) or "the file contains no alerts"


# -- plan


def run_plan(options: argparse.Namespace) -> int:
    settings = cluster.load_daemon_settings(options, checks_access=False)
    ref = arguments.read_canary_ref(options, settings)
    view, is_complete = asyncio.run(_read_permitted(settings, ref))
    canary = cluster.require_canary(view, ref)
    snapshot = view.snapshots.observe(canary.ref)
    controller = controller_of(canary)
    if refusal := preconditions.check_stable_ready(snapshot):
        raise errors.PullbackError(f"{ref}: {refusal.detail}")

    routes = snapshot.routes
    name = f"{canary.object_kind.kind} {canary.object_ref}"
    unread = "" if snapshot.receives_no_traffic else snapshot.traffic.unread_paths
    stops = messages.stop_commands(canary, unread)
    document: list[dict[str, Any]] = [
        {"route": name, "changes": [], "patch": [], "command": command} for command in stops
    ]
    document += [
        {
            "route": str(patch.route),
            "changes": [{"path": one.path, "before": one.before, "after": one.after} for one in patch.changes],
            "patch": [operation.as_json() for operation in patch.operations],
            "command": messages.patch_command(patch),
        }
        for patch in list_zero_patches(routes)
    ]

    if document:
        table = "\n".join(map(_format_patch, document))
    elif unread:
        table = f"# Pullback cannot read the routes of {unread}; in a rollback, {controller.texts.stop}"
    elif raised := ", ".join(str(route.ref) for route in routes if not route.at_zero):
        table = f"# No command takes the users away, because Pullback finds no safe change of {raised}. Edit it."
    elif routes:
        table = f"{ref} is at 0% on every route: " + ", ".join(str(route.ref) for route in routes)
    else:
        table = f"no route sends requests to {ref}"

    if sticky := describe_session_paths(routes):
        table += f"\n# {sticky} keeps sessions with the canary at weight 0. No printed command ends them."
    if missing := messages.describe_missing_command(canary, unread):
        table += f"\n# {missing}"
    if not is_complete:
        table += "\n# This covers only the routes that you may read. Others can send requests to the canary too."
    terminal.print_document(document, options.output, table=table)
    return 0


async def _read_permitted(settings: Settings, ref: CanaryRef) -> tuple[ClusterView, bool]:
    """Reads the namespaces that the user may read. Also returns whether the user may read all routes that the daemon
    watches."""
    refused: list[Resource] = []
    async with cluster.connect(settings) as client:
        permitted = await cluster.limit_to_permitted(settings, client, ref.namespace)
        view = await cluster.read_cluster(permitted, client, about=ref, on_refusal=refused.append)
    return view, permitted is settings and not any(resource.kind in ROUTE_KINDS for resource in refused)


def _format_patch(patch: dict[str, Any]) -> str:
    changes = ", ".join(f"{one['path']} {one['before']:g}% -> {one['after']:g}%" for one in patch["changes"])
    return f"# {patch['route']}: {changes or 'stop the release'}\n{patch['command']}"


# -- history


def run_history(options: argparse.Namespace) -> int:
    settings = cluster.load_daemon_settings(options)
    selection = RollbackFilter(
        namespace=options.namespace,
        canary=options.name,
        phase=RollbackPhase(options.phase) if options.phase else None,
        trigger=Trigger(options.trigger) if options.trigger else None,
        since=Dependencies().clock.now() - options.since if options.since else None,
        limit=options.limit,
    )
    rollbacks = asyncio.run(_read_rollbacks(settings, selection))
    if options.output == "wide":
        table = history_table.format_wide(rollbacks)
    else:
        table = history_table.format_short(rollbacks, terminal.read_size().columns)
    terminal.print_document({"rollbacks": rollbacks}, options.output, table=table)
    return 0


async def _read_rollbacks(settings: Settings, selection: RollbackFilter) -> list[dict[str, Any]]:
    about = CanaryRef(selection.namespace or "", selection.canary) if selection.canary else NO_CANARY
    async with cluster.connect(settings) as client:
        view = await cluster.read_cluster(settings, client, about=about)
        # The records of a canary have the names of its versions.
        shown = {one.canary.name for one in selection.select(view.store.all_records(), view.store.find_ref)}
        if shown and about is NO_CANARY:
            view = await cluster.read_cluster(settings, client, about=about, also_about=shown, warn=lambda _: None)
    return [one async for one in cluster.build_query_service(view, settings).rollbacks(selection)]
