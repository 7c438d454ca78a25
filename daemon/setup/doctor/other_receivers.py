"""Examines what Pullback's routes in Alertmanager do to the team's own receivers."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from daemon.model.alert import DRILL_ALERTNAME
from daemon.monitoring.alertmanager import alert_delivery, alert_routing
from daemon.monitoring.alertmanager.alert_routing import UNKNOWN
from daemon.setup.doctor.documents import Document
from daemon.setup.doctor.embedded_config import OperatorConfig
from daemon.setup.doctor.examination import Finding, fail, not_checked, warn
from daemon.util.parsing.lenient import list_mappings

_LAST_ROUTE = """{matchers: ['alertname=~"Canary.+|Watchdog"', 'origin!="pullback"']}"""
_DISCARDING = frozenset({"null", "nobody", "blackhole"})
"""The usual names of a receiver that is meant to notify nobody."""
_UNRELATED = [{"alertname": "DatabaseDown", "severity": severity} for severity in ("critical", "warning", "info")]


def examine(document: Document, alerts: Sequence[tuple[str, Mapping[str, str]]], *, polls: bool) -> Iterator[Finding]:
    """Reports alerts that Pullback's routes take from other receivers, and a drill that would notify people.

    ``alerts`` are the names and labels of the alerts that Pullback must receive.
    """
    config = document.data
    where = document.locate("route")
    if not isinstance(config["route"], Mapping):
        return

    before = {"route": _without_pullback(config["route"], config)}
    discarding = _DISCARDING - alert_routing.find_notifying_receivers(config)

    def find_lost(labels: Mapping[str, str]) -> str:
        earlier = {one.receiver for one in alert_routing.find_routes(before, labels)} - discarding
        return ", ".join(sorted(earlier - {one.receiver for one in alert_routing.find_routes(config, labels)}))

    if lost := next(filter(None, map(find_lost, _UNRELATED)), ""):
        yield fail(
            id="alertmanager/takes-other-alerts",
            where=where,
            observed=f"Pullback's route also matches alerts such as DatabaseDown, so they no longer reach {lost}",
            expected="no effect on other alerts",
            fix="""add the matcher 'alertname=~"Canary.+|PullbackDrill|Watchdog"' to Pullback's outermost route""",
        )
    elif isinstance(document, OperatorConfig):
        yield not_checked(
            "alertmanager/operator",
            where,
            "the operator merges this route with yours, and can add a matcher for its "
            "namespace. Alerts that match it no longer reach your default receiver",
            "add a last route to your own "
            f"configuration: {_LAST_ROUTE}. Then run this command without files, or with the merged configuration",
        )
    elif taken := next(((name, lost) for name, labels in alerts if (lost := find_lost(labels))), None):
        yield warn(
            id="alertmanager/takes-alerts",
            where=where,
            observed=f"because of Pullback's route, {taken[0]} no longer reaches {taken[1]}",
            expected="the same receivers as without Pullback",
            fix=f"`continue: true`, and this last route: {_LAST_ROUTE}",
        )

    if not polls or alert_delivery.find_own_receivers(config):  # else the drill silences its alert
        yield from _examine_drill(document)


def _examine_drill(document: Document) -> Iterator[Finding]:
    config = document.data
    drill = {"alertname": DRILL_ALERTNAME, "severity": "critical", "namespace": UNKNOWN}
    if notified := alert_delivery.find_notified(config, alert_delivery.choose_drill_labels(config, drill)):
        yield warn(
            id="alertmanager/drill-notifies",
            where=document.locate("route"),
            observed=f"the alert of `pullback drill` reaches {', '.join(sorted(notified))}",
            expected="a drill that notifies nobody",
            fix="below Pullback's route, add a route for "
            f'alertname="{DRILL_ALERTNAME}" to a receiver without a configuration',
        )


def _without_pullback(route: Mapping[str, Any], config: Mapping[str, Any]) -> Mapping[str, Any]:
    """The routing tree without the branches that lead to Pullback and notify nobody else."""
    pullback = alert_routing.find_pullback_receivers(config)
    notifying = alert_routing.find_notifying_receivers(config)

    def list_receivers(branch: Mapping[str, Any], inherited: str) -> set[str]:
        own = str(branch.get("receiver") or inherited)
        return {own}.union(*(list_receivers(child, own) for _, child in list_mappings(branch, "routes")))

    def prune(branch: Mapping[str, Any], inherited: str) -> Mapping[str, Any]:
        own = str(branch.get("receiver") or inherited)
        kept = []
        for _, child in list_mappings(branch, "routes"):
            receivers = list_receivers(child, own)
            if receivers & notifying or not receivers & {*pullback, "pullback"}:
                kept.append(prune(child, own))
        return {**branch, "routes": kept}

    return prune(route, "")
