"""Identifies the version that a canary runs, as people and metrics call it."""

from collections.abc import Mapping

from daemon.model.alert import Alert, LabelNames
from daemon.model.canary import Canary, Workload
from daemon.rollouts.start_times import (  # noqa: F401 - also importable from this module
    correct_analysis_start,
    use_recorded_start,
)

UNKNOWN_VALUES = frozenset({"", "unknown", "latest"})
"""Label values and image tags that name no version. Istio writes ``unknown`` where it has no value."""

ALERT_VERSION_LABELS = ("version", "destination_version")
"""Alert labels with the version of the pods. ``revision`` is not among them: it can be the revision of the mesh."""


def image_tag(image: str) -> str:
    """The digest of an image reference, else its tag: ``v4`` for ``repo:5000/app:v4``. Empty if it has neither."""
    if "@" in image:
        return image.split("@", 1)[1]
    last = image.rsplit("/", 1)[-1]
    return last.split(":", 1)[1] if ":" in last else ""


def display_version(workload: Workload | None, labels: LabelNames) -> str:
    """The version label of the pods, else the first image tag that names a version. Empty if there is neither."""
    if workload is None:
        return ""
    labelled = [workload.labels.get(name, "") for name in labels.template_version]
    tags = map(_tag_without_digest, workload.images)
    return next((version for version in (*labelled, *tags) if version not in UNKNOWN_VALUES), "")


def possible_versions(canary: Canary, workload: Workload | None, labels: LabelNames) -> frozenset[str]:
    """Every value with which a metric label can name the version that a canary runs."""
    return (workload_versions(workload, labels) | {canary.revision, *canary.version_labels}) - UNKNOWN_VALUES


def workload_versions(workload: Workload | None, labels: LabelNames) -> frozenset[str]:
    """The version labels of the pods, and the tags and digests of their images."""
    if workload is None:
        return frozenset()
    labelled = (workload.labels.get(name, "") for name in (*labels.template_version, "pod-template-hash"))
    tags = (read(image) for image in workload.images for read in (image_tag, _tag_without_digest))
    return frozenset({*labelled, *tags}) - UNKNOWN_VALUES


def is_reported_by_caller(labels: Mapping[str, str]) -> bool:
    """Whether another proxy than that of the receiving pod has counted the requests, in Istio or Linkerd."""
    return labels.get("reporter") in {"source", "waypoint"} or labels.get("direction") == "outbound"


def names_version(alert: Alert) -> bool:
    """Whether the alert is about one version only."""
    return any(alert.labels.get(name, "") not in UNKNOWN_VALUES for name in ALERT_VERSION_LABELS)


def find_other_version(alert: Alert, canary: Canary, workload: Workload, labels: LabelNames) -> str:
    """Describes a version in the alert's labels that the canary does not run. Empty if there is none.

    Pods without a version label are known by the tags of their images. If one image has no tag that names a version,
    the alert can mean that image, so the versions are not compared.
    """
    is_labelled = any(workload.labels.get(name) for name in labels.template_version)
    tags = [_tag_without_digest(image) for image in workload.images]
    if not is_labelled and (not tags or any(tag in UNKNOWN_VALUES for tag in tags)):
        return ""
    running = possible_versions(canary, workload, labels)
    comparable = {without_prefix(version) for version in running}
    is_of_caller = is_reported_by_caller(alert.labels) and "destination_version" in alert.labels
    for name in ("destination_version",) if is_of_caller else ALERT_VERSION_LABELS:
        version = alert.labels.get(name, "")
        if version not in UNKNOWN_VALUES and without_prefix(version) not in comparable:
            return f'{name}="{version}", but {canary.ref} runs {", ".join(sorted(filter(None, running)))}'
    return ""


def describe_revision(version: str, revision: str) -> str:
    """``version v4 (revision 5f6d)``, or ``revision 5f6d`` if the version is unknown."""
    return f"version {version} (revision {revision or '?'})" if version else f"revision {revision or '?'}"


def _tag_without_digest(image: str) -> str:
    return image_tag(image.split("@", 1)[0])


def without_prefix(version: str) -> str:
    """``v4.0.0`` and ``4.0.0`` are the same version."""
    return version[1:] if version[:1] == "v" and version[1:2].isdigit() else version
