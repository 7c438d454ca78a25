"""Identifies the version that a canary runs, as people and metrics call it."""

import dataclasses
from collections.abc import Collection, Iterable, Mapping

from daemon.cluster.correlation import roles
from daemon.model.alert import Alert, LabelNames
from daemon.model.canary import Canary, Workload
from daemon.model.configuration import ConfigHistory
from daemon.model.revision import CanaryRevision, order_of_start
from daemon.model.rollback import AlertRecord, Rollback

UNKNOWN_VALUES = frozenset({"", "unknown", "latest"})
"""Label values and image tags that name no version. Istio writes ``unknown`` where it has no value."""

_ROLES = frozenset({"canary", "stable", "primary", "preview", "active"})
"""Values of a version label that say which side a pod is on, and not what it runs."""
_SHOWN_DIGEST_LENGTH = len("sha256:") + 12

ALERT_VERSION_LABELS = ("version", "destination_version")
"""Alert labels with the version of the pods. ``revision`` is not among them: it can be the revision of the mesh."""


def image_tag(image: str) -> str:
    """The digest of an image reference, else its tag: ``v4`` for ``repo:5000/app:v4``. Empty if it has neither."""
    if "@" in image:
        return image.split("@", 1)[1]
    last = image.rsplit("/", 1)[-1]
    return last.split(":", 1)[1] if ":" in last else ""


def display_version(workload: Workload | None, labels: LabelNames, ignored: frozenset[str] = frozenset()) -> str:
    """The version label of the pods, else the first image tag that names a version. Empty if there is neither."""
    if workload is None:
        return ""
    labelled = [workload.labels.get(name, "") for name in labels.template_version]
    tags = map(_tag_without_digest, workload.images)
    return next((version for version in (*labelled, *tags) if version not in UNKNOWN_VALUES | ignored), "")


def distinguishing_version(workload: Workload | None, other: Workload | None, labels: LabelNames) -> str:
    """The first version label, image tag or digest that the other side does not have, else ``display_version``.

    The version of a chart or of a sidecar is the same on both sides, and tells people nothing about the release.
    """
    if workload is None or other is None:
        return display_version(workload, labels, _ROLES)
    shared = workload_versions(other, labels) | UNKNOWN_VALUES | _ROLES
    labelled = (workload.labels.get(name, "") for name in labels.template_version)
    named = (*labelled, *map(_tag_without_digest, workload.images))
    digests = (one[:_SHOWN_DIGEST_LENGTH] for one in map(image_tag, workload.images) if one not in shared)
    return next((one for one in named if one not in shared), "") or next(
        digests, display_version(workload, labels, _ROLES)
    )


def recall_version(workload: Workload, records: Collection[CanaryRevision], labels: LabelNames) -> str:
    """The name that a version had while a canary differed from stable. Empty if the records do not show it."""

    def with_images_of(record: CanaryRevision) -> Workload:
        return dataclasses.replace(workload, images=record.images)

    def explains_name(record: CanaryRevision) -> bool:
        """Whether the record's version is named after its images or the labels. The name of an image without a tag is
        the beginning of its digest."""
        names = workload_versions(with_images_of(record), labels)
        return bool(record.version) and any(name.startswith(record.version) for name in names)

    # The search usually ends at the first record. Each change of a service between its releases causes one.
    latest_first = sorted(records, key=order_of_start, reverse=True)
    if own := next(filter(explains_name, filter(workload.has_images_of, latest_first)), None):
        return own.version
    # The first version of a service has no record. If a release had no label of its own, the label is the chart's.
    other = next(filter(explains_name, latest_first), None)
    return distinguishing_version(workload, with_images_of(other), labels) if other else ""


def pod_labels(canary: Canary, workload: Workload | None) -> Mapping[str, str]:
    """The labels of the pod template, and those that the controller adds to the canary pods."""
    own = workload.labels if workload is not None else {}
    return {**own, **{name: value or own.get(name, "") for name, value in canary.added_pod_labels}}


def possible_versions(canary: Canary, workload: Workload | None, labels: LabelNames) -> frozenset[str]:
    """Every value with which a metric label can name the version that a canary runs."""
    added = (value for name, value in canary.added_pod_labels if name in labels.template_version)
    return (workload_versions(workload, labels) | {canary.revision, *canary.version_labels, *added}) - UNKNOWN_VALUES


def workload_versions(workload: Workload | None, labels: LabelNames) -> frozenset[str]:
    """The version labels of the pods, and the tags and digests of their images."""
    if workload is None:
        return frozenset()
    labelled = (workload.labels.get(name, "") for name in (*labels.template_version, "pod-template-hash"))
    tags = (read(image) for image in workload.images for read in (image_tag, _tag_without_digest))
    return frozenset({*labelled, *tags}) - UNKNOWN_VALUES


def recorded_versions(records: Iterable[CanaryRevision | Rollback]) -> frozenset[str]:
    """The versions and image tags that these records name."""
    found: set[str] = set()
    for one in records:
        found.update((one.version, *map(_tag_without_digest, one.images if isinstance(one, CanaryRevision) else ())))
    return frozenset(found) - UNKNOWN_VALUES


def logged_versions(log: ConfigHistory) -> frozenset[str]:
    """The image tags that stable has run. The first version of a service has no record."""
    return (
        frozenset(_tag_without_digest(image) for entry in log.stable for image in entry.version.images) - UNKNOWN_VALUES
    )


def is_reported_by_caller(labels: Mapping[str, str]) -> bool:
    """Whether another proxy than that of the receiving pod has counted the requests, in Istio or Linkerd."""
    return labels.get("reporter") in {"source", "waypoint"} or labels.get("direction") == "outbound"


def names_version(alert: Alert | AlertRecord) -> bool:
    """Whether the alert is about one version only."""
    return any(alert.labels.get(name, "") not in UNKNOWN_VALUES for name in ALERT_VERSION_LABELS)


def find_other_version(
    alert: Alert, canary: Canary, workload: Workload, labels: LabelNames, others: Collection[str] | None = None
) -> str:
    """Describes a version in the alert's labels that means other pods than the canary's. Empty if there is none.

    ``others`` are the versions of the stable pods and of earlier revisions. A version that is not among them decides
    nothing, because an application can report any. If they are unknown, every version can be one of them.

    Pods without a version label are known by the tags of their images. If one image has no tag that names a version,
    the alert can mean that image, so the versions are not compared.
    """
    own_labels = pod_labels(canary, workload)
    is_labelled = any(own_labels.get(name) for name in labels.template_version)
    tags = [_tag_without_digest(image) for image in workload.images]
    if others is None and not is_labelled and (not tags or any(tag in UNKNOWN_VALUES for tag in tags)):
        return ""

    running = possible_versions(canary, workload, labels)
    comparable = {without_prefix(version) for version in running}
    is_of_caller = is_reported_by_caller(alert.labels) and "destination_version" in alert.labels
    for name in ("destination_version",) if is_of_caller else ALERT_VERSION_LABELS:
        version = alert.labels.get(name, "")
        if roles.read(name, version) is roles.Role.CANARY and version not in (others or ()):
            continue
        # Istio copies its label from the pod.
        is_certain = others is None or (name == "destination_version" and bool(own_labels.get("version")))
        is_known = is_certain or without_prefix(version) in map(without_prefix, others or ())
        if is_known and version not in UNKNOWN_VALUES and without_prefix(version) not in comparable:
            return f'{name}="{version}", but {canary.ref} runs {", ".join(sorted(filter(None, running)))}'
    return ""


def describe_revision(version: str, revision: str) -> str:
    """Names a revision for people: ``version v4 (revision 5f6d)``, or ``revision 5f6d`` if the version is unknown."""
    named = f"revision {revision or '?'}"
    return f"version {version} ({named})" if version else named


def _tag_without_digest(image: str) -> str:
    return image_tag(image.split("@", 1)[0])


def without_prefix(version: str) -> str:
    """Removes the ``v`` before a number, because ``v4.0.0`` and ``4.0.0`` are the same version."""
    return version[1:] if version[:1] == "v" and version[1:2].isdigit() else version
