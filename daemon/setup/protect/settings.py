"""Derives the settings of the daemon from the configurations of Prometheus and Alertmanager."""

import re
from collections.abc import Mapping
from typing import Any

from daemon.model import alert
from daemon.model.canary import Canary
from daemon.monitoring.alertmanager import alert_delivery, alert_routing
from daemon.util.parsing.fields import read_list, read_mapping

ALERT_NAMES = "Canary.+"
_OF_ONE_SERVER = re.compile(r"replica|shard")
_OF_RULES = frozenset({"alertname", "severity", "namespace", "canary"})
"""The labels that alert rules set themselves. The value of a rule replaces that of an external label."""


def read_external_labels(prometheus: Mapping[str, Any]) -> dict[str, str]:
    """The labels that all alerts of this Prometheus have, from each of its replicas."""
    relabelings = read_list(read_mapping(prometheus, "alerting"), "alert_relabel_configs")
    dropped = [str(one.get("regex")) for one in relabelings if one.get("action") == "labeldrop"]
    replaced = {one.get("target_label") for one in relabelings} | _OF_RULES
    return {
        name: str(value)
        for name, value in read_mapping(prometheus.get("global"), "external_labels").items()
        if name not in replaced
        and not _OF_ONE_SERVER.search(name)
        and not any(re.fullmatch(one, name) for one in dropped)
    }


def build_correlation(external: Mapping[str, str]) -> dict[str, Any]:
    """Builds the settings ``correlation`` from external labels.

    It leaves out the operator's label ``prometheus``, which names one server: others of the same cluster may send
    webhooks too.
    """
    return {"external_labels": {name: value for name, value in external.items() if name != "prometheus"}}


def merge(present: Mapping[str, Any], wanted: Mapping[str, Any], *, is_shared: bool) -> dict[str, Any]:
    """Merges the wanted settings into the present ones.

    ``is_shared`` says that other canaries can need the polling of alerts, even if Alertmanager routes those of this
    one.
    """
    merged = {**present, **wanted}
    polled = read_mapping(present, "alert_polling").get("match") or [""]
    if is_shared and ALERT_NAMES in polled[0]:
        polling = merged["alert_polling"]
        merged["alert_polling"] = {**polling, "match": [polled[0], *polling["match"][1:]]}
    return merged


def build_polling(
    url: str, routing: Mapping[str, Any], external: Mapping[str, str], *canaries: Canary
) -> dict[str, Any]:
    """Builds the settings ``alert_polling``. Polling needs no change of Alertmanager, so it cannot affect other
    alerts."""
    labels = {**external, "alertname": "CanaryHighErrorRate", "severity": "critical"}
    alerts = [labels | {"namespace": one.workload_namespace, "canary": one.ref.name} for one in canaries]
    own = alert_delivery.find_own_receivers(routing)
    is_routed = all(any(route.receiver in own for route in alert_routing.find_routes(routing, one)) for one in alerts)
    names = alert.DRILL_ALERTNAME if is_routed else f"{ALERT_NAMES}|{alert.DRILL_ALERTNAME}"
    # An Alertmanager can also have the alerts of other clusters.
    match = [f'alertname=~"{names}"', *(alert_routing.format_matcher(name, "=", one) for name, one in external.items())]
    return {"alertmanager_urls": [url], "match": match, "interval": "5s"}
