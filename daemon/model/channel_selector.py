"""Which notices a channel gets."""

import dataclasses
import fnmatch
from collections.abc import Mapping

from daemon.model.canary import Canary, CanaryRef, Workload
from daemon.model.notice import Severity


@dataclasses.dataclass(frozen=True, slots=True)
class Subject:
    """What selectors know about a canary."""

    namespaces: frozenset[str]
    """The namespace of the canary's object, and that of its pods. They differ only with the consent of the second
    (invariant 11)."""
    labels: Mapping[str, str]


def describe_subject(ref: CanaryRef, canary: Canary | None, workload: Workload | None) -> Subject:
    """Collects the namespaces and labels of a canary. A label of the canary's object has priority over that of its pod
    template."""
    pod_labels = workload.labels if workload is not None else {}
    if canary is None:
        return Subject(frozenset({ref.namespace}), pod_labels)
    return Subject(frozenset({ref.namespace, canary.workload_namespace}), {**pod_labels, **canary.labels})


@dataclasses.dataclass(frozen=True, slots=True)
class ChannelSelector:
    """Selects the notices that a channel gets. All parts must match. An empty part matches everything."""

    namespaces: tuple[str, ...] = ()
    """The names of the selected namespaces, in which ``*`` stands for any text."""
    labels: tuple[tuple[str, str], ...] = ()
    severities: tuple[Severity, ...] = ()

    def includes_namespace(self, namespace: str) -> bool:
        return not self.namespaces or any(fnmatch.fnmatchcase(namespace, one) for one in self.namespaces)

    def selects(self, subject: Subject, severity: Severity, *, has_begun: bool = False) -> bool:
        """Whether the channel gets a notice of this severity about ``subject``.

        ``has_begun``: the channel has a part of the story, so it gets the rest even if the labels have changed. That is
        a claim of an object in the namespace, so it never replaces ``namespaces``.
        """
        if not any(map(self.includes_namespace, subject.namespaces)):
            return False
        has_labels = all(subject.labels.get(name) == value for name, value in self.labels)
        return has_begun or (has_labels and (not self.severities or severity in self.severities))


EVERYTHING = ChannelSelector()
