"""An entry of the log, together with the pod template that a revert would write for it."""

import dataclasses
import datetime

from daemon.model.canary import Workload
from daemon.model.configuration import RecordedVersion
from daemon.model.revision import PodTemplate
from daemon.model.version import Version, have_same_checksums

_UNKNOWN_TIME = datetime.datetime.min.replace(tzinfo=datetime.UTC)


@dataclasses.dataclass(frozen=True, slots=True)
class Entry:
    recorded: RecordedVersion
    """The version as the log has it. An inferred one knows no content of ConfigMaps, and no time."""
    template: PodTemplate
    is_trusted: bool = True
    """Whether the log or a record shows the entry. Only Pullback writes those, while others can write ReplicaSets."""

    @property
    def version(self) -> Version:
        return self.recorded.version

    @property
    def is_undo(self) -> bool:
        return self.recorded.is_undo

    @property
    def is_partial(self) -> bool:
        return self.recorded.is_partial

    @property
    def has_returned(self) -> bool:
        """Whether the entry's own release was an undo, also one that has kept the version."""
        return self.is_undo or self.recorded.is_restored

    @property
    def name(self) -> str:
        return self.template.name

    @property
    def is_logged(self) -> bool:
        return self.recorded.recorded_at != _UNKNOWN_TIME

    @property
    def is_kept(self) -> bool:
        """Whether a ReplicaSet has the entry's template, so that a revert can write it."""
        return self.template.number > 0

    def is_same(self, other: Entry) -> bool:
        return self.version.matches(other.version)

    def has_spec_of(self, other: Entry) -> bool:
        return self.version.has_spec_of(other.version)

    def has_template_of(self, other: Entry) -> bool:
        return self.template == other.template

    def equals(self, other: Entry) -> bool:
        """Whether both are the same version in the same pod template, so that not even a restart or a label differs."""
        return self.is_same(other) and self.has_template_of(other)

    def has_checksums_of(self, other: Entry) -> bool:
        return have_same_checksums(self.template, other.template)


def of_log(recorded: RecordedVersion, template: PodTemplate) -> Entry:
    return Entry(recorded, dataclasses.replace(template, recorded=recorded))


def of_template(template: PodTemplate, revision: str = "", *, is_undo: bool = False, is_trusted: bool = False) -> Entry:
    identity = revision, template.template_hash, template.content_hash, template.identity
    return Entry(RecordedVersion(*identity, _UNKNOWN_TIME, is_undo=is_undo), template, is_trusted)


def describe_workload(workload: Workload) -> PodTemplate:
    """Describes a workload's pod template for a comparison. The result has no document that a revert could write."""
    return PodTemplate(
        replica_set="",
        number=0,
        template_hash=workload.template_hash,
        images=workload.all_images,
        document={},
        content_hash=workload.content_hash,
    )


def describe_dropped(known: PodTemplate | RecordedVersion, images: tuple[str, ...]) -> PodTemplate:
    """Describes, only for a comparison, a template that a revert cannot write or must not choose."""
    return PodTemplate(
        replica_set="",
        number=0,
        template_hash=known.template_hash,
        images=images,
        document={},
        content_hash=known.content_hash,
    )


def describe_unknown(*names: str) -> PodTemplate:
    """Describes a version of which only its images or another name are left. The result equals no known template."""
    return PodTemplate(replica_set="", number=0, template_hash="", images=names, document={})


NO_ENTRY = of_template(describe_unknown("the previous version"))
