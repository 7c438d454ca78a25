"""Finds alerts that count as those of another cluster, but can come from this one.

Prometheus adds an external label only where it is missing. An alert whose series has its own ``env`` keeps that value.
Pullback cannot tell it from an alert of another environment, so it changes nothing (invariant 4). It tells people only
if something points to this cluster, or staging's alerts would call for rollbacks in production.
"""

from collections.abc import Mapping

from daemon.model.alert import Alert, AlertAction, PolicyRule, find_rule
from daemon.monitoring.request_metrics.description import CLUSTER_LABELS


def describe_doubt(rules: tuple[PolicyRule, ...], alert: Alert, pod_labels: Mapping[str, str]) -> str:
    """Why an alert that would roll back is ignored, and the remedy. Empty if nothing points to this cluster."""
    external = dict(rule.external_label for rule in rules if rule.external_label)
    differing = dict(rule.external_label for rule in rules if rule.external_label and rule.matches(alert.labels))
    unexplained = {name for name in differing if pod_labels.get(name) != alert.labels[name]}
    if not differing or alert.is_drill or not unexplained.isdisjoint(CLUSTER_LABELS):
        return ""
    # Environments share other external labels, such as a region.
    names_cluster = any(alert.labels.get(name) == external[name] for name in CLUSTER_LABELS if name in external)
    if not (names_cluster or all(_is_same_word(alert.labels[name], external[name]) for name in unexplained)):
        return ""
    rule = find_rule(rules, {**alert.labels, **differing})
    if rule is None or rule.action is not AlertAction.ROLLBACK:
        return ""
    found = ", ".join(f'{name}="{alert.labels[name][:60]}"' for name in differing)
    expected = ", ".join(f'{name}="{value}"' for name, value in differing.items())
    return f"It has {found}. If it comes from this cluster, set {expected} in the labels of its rule"


def _is_same_word(first: str, second: str) -> bool:
    """Whether two values are forms of one word: ``prod`` is ``Production``, but not ``prod-2``."""
    short, long = sorted((first.lower(), second.lower()), key=len)
    return short == long or (long.isalpha() and long.startswith(short))
