"""Names in the timeline the GitOps object that deploys a reverted workload."""

from collections.abc import Awaitable, Callable, Sequence

from daemon.model import git_changes, git_notes
from daemon.model.canary import Canary, CanaryRef
from daemon.model.field_owner import FieldOwner, Undo
from daemon.model.revision import EntryKind, TimelineEntry
from daemon.util import system

type _FindOwner = Callable[[Canary], Awaitable[FieldOwner | None]]


class OwnerNotes:
    def __init__(
        self,
        *,
        of_template: _FindOwner,
        record: Callable[[CanaryRef, TimelineEntry], None],
        clock: system.Clock,
    ) -> None:
        """``record`` adds an entry to the timeline of the current revision."""
        self._of_template = of_template
        self._record = record
        self._clock = clock

    async def after_revert(self, canary: Canary, images: Sequence[str], suspension: str) -> None:
        """Notes in the timeline what a revert needs in Git.

        ``suspension`` is the result of the attempt to suspend the owner. Empty if there was none.
        """
        owner = await self._of_template(canary)
        parts = [suspension]
        if owner is not None and owner.undo is not Undo.NEVER:
            commit = git_changes.plan_template(owner, "the revert", images)
            parts.append(commit.advice if suspension and not owner.may_undo else str(commit))
        if any(parts):
            self._add(canary.ref, git_notes.REVERT, "; ".join(filter(None, parts)))

    def _add(self, ref: CanaryRef, key: str, text: str) -> None:
        self._record(ref, TimelineEntry(self._clock.now(), EntryKind.ACTION, key, text))
