"""Compares the labels of an alert with those of pods, to notice that the alert is about another application.

Prometheus copies labels of pods to their series. A label that the canary's pods lack proves nothing alone, because
``code`` and ``method`` are no labels of pods. It points elsewhere if other pods have it.
"""

import collections
import re
from collections.abc import Collection, Iterable

from daemon.cluster.correlation import roles
from daemon.cluster.correlation.alert_labels import LabelReader, Subject, normalise_label
from daemon.cluster.correlation.canary_identity import CanaryIdentity

_COPY_PREFIX = re.compile(r"^(?:exported_|dst_|(?:k8s_pod_|pod_)?labels?_)")
"""Matches the prefixes with which Prometheus, Linkerd, OpenTelemetry and kube-state-metrics copy a label of a pod."""


def name_on_pod(label: str) -> str:
    return _COPY_PREFIX.sub("", normalise_label(label))


def read_value(pod_labels: Iterable[tuple[str, str]], label: str) -> str:
    """The value that these pods have for a label of a series. Empty if they have none."""
    wanted = name_on_pod(label)
    return next((value for name, value in pod_labels if name in {label, wanted}), "")


class PodLabels:
    """The labels of all pod templates. The time of a search does not depend on their number."""

    def __init__(self, reader: LabelReader, *, watches_all: bool) -> None:
        self._reader = reader
        self._watches_all = watches_all
        self._values: dict[tuple[str, str], collections.Counter[str]] = {}
        """By namespace and label: how many templates have each value. The empty namespace has all of them."""

    def add(self, namespace: str, labels: Iterable[tuple[str, str]]) -> None:
        self._count(namespace, labels, 1)

    def remove(self, namespace: str, labels: Iterable[tuple[str, str]]) -> None:
        self._count(namespace, labels, -1)

    def _count(self, namespace: str, labels: Iterable[tuple[str, str]], change: int) -> None:
        if self._reader.is_infrastructure(namespace):
            return  # the series of a gateway have its labels, and are about other pods
        for label, value in labels:
            for scope in (namespace, ""):
                key = scope, normalise_label(label)
                counts = self._values.setdefault(key, collections.Counter())
                counts[value] += change
                if not counts[value]:
                    del counts[value]
                if not counts:
                    del self._values[key]

    def values(self, namespace: str, label: str) -> Collection[str]:
        return self._values.get((namespace, name_on_pod(label)), ())

    def find_foreign(self, identity: CanaryIdentity, subject: Subject, selected: Collection[str] = ()) -> str:
        """A label of the alert that means pods outside of this release. Empty if there is none.

        ``selected`` are the labels that come from matchers of the expression.
        """
        for label, value in subject.own_labels.items():
            if self._is_foreign(identity, subject.namespace, label, value, is_selected=label in selected):
                return f'{label}="{value[:100]}"'
        return ""

    def list_owners(self, subject: Subject, selected: Collection[str]) -> dict[str, str]:
        """Labels such as ``team`` that the rule can have added only to route its page."""
        return {
            label: value
            for label, value in subject.own_labels.items()
            if self._is_owner(label, value) and label not in selected
        }

    def _is_owner(self, label: str, value: str) -> bool:
        return roles.is_owner(label) and self._reader.can_describe_pods(label) and not self._reader.role(label, value)

    def find_other_owner(self, identity: CanaryIdentity, subject: Subject) -> str:
        """A label such as ``team`` that the canary's pods have with another value. Empty if there is none."""
        for label, value in subject.own_labels.items():
            own = read_value(identity.pod_labels, label) if self._is_owner(label, value) else ""
            if own and own.lower() != value.lower():
                return label
        return ""

    def _is_foreign(
        self, identity: CanaryIdentity, namespace: str, label: str, value: str, *, is_selected: bool
    ) -> bool:
        role = self._reader.role(label, value)
        own = read_value(identity.pod_labels, label)
        is_name = role is None and self._reader.kind(label) is not None and value != "true"
        if is_name or own == value or not self._reader.can_describe_pods(label):
            return False
        if role is roles.Role.STABLE or read_value(identity.stable_labels, label) == value:
            return False  # the alert is about stable, which has its own reason
        is_on_other_pods = value in self.values(namespace, label)
        if role is roles.Role.CANARY:
            # If no pod has the word, a relabeling or the rule adds it. But pods in unwatched namespaces can have it.
            is_of_series = is_selected or self._reader.is_role_label(label)
            return is_on_other_pods or (is_of_series and not (namespace or self._watches_all))
        if roles.is_ambient(label) and not is_selected:
            return is_on_other_pods and bool(own)
        return is_on_other_pods
