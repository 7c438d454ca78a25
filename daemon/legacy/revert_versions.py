"""How earlier releases chose the version of a revert. ``daemon.features.revert.policy.decision`` replaces it."""

import dataclasses
import datetime
from collections.abc import Iterable, Sequence

from daemon.features.revert.policy import ChosenVersion
from daemon.model.canary import Workload
from daemon.model.revision import CanaryRevision, PodTemplate, RevisionPhase

_ONE_DEPLOYMENT = datetime.timedelta(seconds=2)


@dataclasses.dataclass(frozen=True, slots=True)
class UnknownVersion:
    """No earlier version is known to be good. ``problem`` says what to do."""

    problem: str


def choose_version(
    history: Sequence[PodTemplate],
    present: Workload,
    records: Iterable[CanaryRevision],
    *,
    served: Sequence[PodTemplate] = (),
    number: int | None = None,
    revision: str = "",
) -> ChosenVersion | UnknownVersion:
    """Chooses the version of ``number`` if given, else the last promoted one, else the previous stable one.

    ``history`` has the pod templates of the workload that the revert changes. ``served`` has those of the stable
    Deployment, which were all stable once. ``revision`` is the controller's name for the present version.
    """
    records = tuple(records)
    history = without_revision(history, revision)
    earlier = [template for template in history if template.template_hash != present.template_hash]
    if number is not None:
        requested = next((template for template in earlier if template.number == number), None)
        if requested is None:
            problem = f"{present.name} has no earlier revision {number}"
            return UnknownVersion(f"{problem}; {describe_history(history, present)}")
        return ChosenVersion(requested, "chosen with --to-revision")
    records_by_template = {record.template_hash: record for record in records}
    records_by_revision = {record.revision: record for record in records if record.revision}
    promoted = [
        (promoted_at, template)
        for template in earlier
        if (record := records_by_revision.get(template.revision) or records_by_template.get(template.template_hash))
        and (promoted_at := _find_promotion(record)) is not None
    ]
    if promoted:
        promoted_at, latest = max(promoted, key=lambda pair: (pair[0], pair[1].number))
        return ChosenVersion(latest, f"promoted at {promoted_at:%Y-%m-%d %H:%M:%SZ}")
    replaced = present.revert.replaced_template_hash if present.revert is not None else ""
    unrecorded = [
        template
        for template in earlier
        if template.template_hash not in records_by_template and template.template_hash != replaced
    ]
    stable_before = records_by_revision[revision].stable_template if revision in records_by_revision else None
    named = (one for one in unrecorded if one.revision and one.revision not in records_by_revision)
    previous = next((one for one in named if one.revision == stable_before), None)
    previous = previous or _previous_stable(served, present, replaced)
    if previous is not None:
        same = [template for template in unrecorded if template.images == previous.images]
        if previous in unrecorded:
            same = [previous]  # the revert changes the stable Deployment itself
        if len(same) == 1:
            return ChosenVersion(same[0], f"it was the stable version before (ReplicaSet {previous.replica_set})")
    return UnknownVersion(
        f"no record shows which earlier version of {present.name} was good; {describe_history(history, present)}"
    )


def _find_promotion(record: CanaryRevision) -> datetime.datetime | None:
    """A pod template stays good if a later release of only its ConfigMaps or Secrets fails."""
    if record.phase is RevisionPhase.PROMOTED:
        return record.promoted_at
    if record.phase is RevisionPhase.REVERTED or not record.revision or record.stable_template != record.revision:
        return None
    return record.milestones.promoted_at or record.started_at


def is_return(revision: str, records: Iterable[CanaryRevision]) -> bool:
    """Whether people have gone back to this revision from a later one, which a revert would deploy again.

    The undo of an undo is a new start: its predecessor was only the way back.
    """
    return any(
        record.milestones.is_undo
        if record.revision == revision
        else record.stable_template == revision
        and bool(record.milestones.promoted_at)
        and not record.milestones.is_undo
        for record in records
    )


def without_revision(history: Iterable[PodTemplate], revision: str) -> list[PodTemplate]:
    """The templates of other revisions.

    A ReplicaSet has the defaults of the API in its pod template, and a Rollout has none. So their hashes differ, and
    only the name of the revision shows that they are the same version.
    """
    return [template for template in history if not revision or template.revision != revision]


def _previous_stable(served: Sequence[PodTemplate], present: Workload, replaced: str) -> PodTemplate | None:
    earlier = [one for one in served if one.images != present.all_images and one.template_hash != replaced]
    return max(earlier, key=lambda template: template.number, default=None)


def describe_history(history: Iterable[PodTemplate], present: Workload) -> str:
    """The versions that a person can choose."""
    earlier = [template for template in history if template.template_hash != present.template_hash]
    if not earlier:
        return "its history is empty: deploy the earlier version again"
    newest = sorted(earlier, key=lambda template: -template.number)[:5]
    return "choose one: " + "; ".join(f"--to-revision {one.number} ({', '.join(one.images)})" for one in newest)


def has_reached_stable(workload: Workload | None, stable: Workload | None, record: CanaryRevision | None) -> bool:
    """Whether a deployment has given stable the new version, whatever the routes and the phase of the record say."""
    if stable is None:
        return False
    if workload is None:
        return record is not None and record.stable_template not in {"", stable.template_hash}
    changed_at, stable_changed_at = workload.template_changed_at, stable.template_changed_at
    is_later = changed_at and stable_changed_at and changed_at - stable_changed_at > _ONE_DEPLOYMENT
    return workload.all_images == stable.all_images and not is_later
