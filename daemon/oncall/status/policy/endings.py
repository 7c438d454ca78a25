"""How the releases of a service have ended. Pure.

The endings follow from stored records alone, so all replicas agree, and no restart or new leader counts anything twice.
A release has one ending: a reverted one no longer counts as promoted. The way back is no release.
"""

import datetime
import enum
import itertools
from collections.abc import Iterable, Iterator

from daemon.cluster.policy import way_back
from daemon.model.revision import CanaryRevision, EntryKind, RevisionPhase
from daemon.model.rollback import Rollback, Trigger


class Ending(enum.StrEnum):
    PROMOTED = "promoted"
    ROLLED_BACK = "rolled-back"
    REVERTED = "reverted"


type Ended = tuple[Ending, datetime.datetime]
_ENDINGS = {
    RevisionPhase.PROMOTED.value: Ending.PROMOTED,
    RevisionPhase.FAILED.value: Ending.ROLLED_BACK,
    RevisionPhase.REVERTED.value: Ending.REVERTED,
}


def list_endings(revisions: Iterable[CanaryRevision], rollbacks: Iterable[Rollback]) -> Iterator[Ended]:
    """Yields the ending of each release, with its time.

    Rollbacks are kept for longer than the revisions of a busy service, so one counts only with its revision.
    """
    stopping = [rollback for rollback in rollbacks if _has_stopped_release(rollback)]
    for record in revisions:
        own = _list_recorded(record)
        yield from (ended for ended in own if ended[0] is not Ending.ROLLED_BACK)
        # Only a controller fails a revision, and it can do that without a rollback. Most failures have both.
        failed = [ended for ended in own if ended[0] is Ending.ROLLED_BACK]
        stopped = [(Ending.ROLLED_BACK, one.started_at) for one in stopping if one.revision == record.revision]
        yield from max(stopped, failed, key=len)


def _has_stopped_release(rollback: Rollback) -> bool:
    """Whether the rollback counts as the ending of a release.

    A person who ends a rollback lets its release go on. A revision that a tool brings back is the same release.
    """
    is_real = rollback.timeline.zeroed_at is not None and not (rollback.dry_run or rollback.is_drill)
    return is_real and not rollback.released_by and rollback.trigger is not Trigger.RETURN


def _list_recorded(record: CanaryRevision) -> list[Ended]:
    """The endings in the timeline of a record.

    One record has all releases of its pod template: retries, and those that change only a ConfigMap.
    """
    found: list[Ended] = []
    phases = (entry for entry in record.timeline if entry.kind is EntryKind.PHASE)
    # The controller and the log of versions can both report one promotion.
    entries = [next(same) for _, same in itertools.groupby(phases, lambda entry: entry.key)]
    is_way_back = False
    for entry in entries:
        is_way_back |= entry.key == way_back.TIMELINE_KEY or (entry is entries[-1] and record.milestones.is_undo)
        if (ending := _ENDINGS.get(entry.key)) is None:
            continue
        if ending is Ending.REVERTED and found and found[-1][0] is Ending.PROMOTED:
            found.pop()
        if not (is_way_back and ending is Ending.PROMOTED):
            found.append((ending, entry.at))
        is_way_back = False
    return found
