"""Finds alerts that count as those of another cluster, but can come from this one.

Prometheus adds an external label only where it is missing. An alert whose series has its own ``env`` keeps that value.
Pullback cannot tell it from an alert of another environment, so it tells people and changes nothing (invariant 4).
"""

from collections.abc import Mapping

from daemon.model.alert import Alert, AlertAction, PolicyRule, find_rule
from daemon.request_metrics.description import CLUSTER_LABELS


def describe_doubt(rules: tuple[PolicyRule, ...], alert: Alert, pod_labels: Mapping[str, str]) -> str:
    """Why an alert that would roll back is ignored, and the remedy. Empty if it names another cluster outright."""
    differing = dict(rule.external_label for rule in rules if rule.external_label and rule.matches(alert.labels))
    unexplained = {name for name in differing if pod_labels.get(name) != alert.labels[name]}
    if not differing or alert.is_drill or not unexplained.isdisjoint(CLUSTER_LABELS):
        return ""
    rule = find_rule(rules, {**alert.labels, **differing})
    if rule is None or rule.action is not AlertAction.ROLLBACK:
        return ""
    found = ", ".join(f'{name}="{alert.labels[name][:60]}"' for name in differing)
    expected = ", ".join(f'{name}="{value}"' for name, value in differing.items())
    return f"It has {found}. If it comes from this cluster, set {expected} in the labels of its rule"
