"""Decides what a revert does. The command, the buttons and the daemon all ask ``decide``. Pure.

A revert has one target: the version that a person has named, or the one that ``table`` chooses from the log. Then only
the distance from that target counts. So the end is the same if a person repeats the command, or commits before it.
"""

import dataclasses

from daemon.revert.policy import ChosenVersion, choices, failures, pairs, refuse_config_revert, table
from daemon.revert.policy import log as _log
from daemon.revert.policy.entries import NO_ENTRY, Entry
from daemon.revert.policy.facts import RevertFacts
from daemon.revert.policy.log import Log
from daemon.revert.policy.progress import Progress, find_last_release, find_progress, is_reverting
from daemon.revert.policy.restoration import Left
from daemon.revert.policy.table import Question, Target
from daemon.revert.stable_log.policy import settings
from daemon.util.parsing.text import to_single_line, truncate_line

_MAX_NAME_LENGTH = 200


@dataclasses.dataclass(frozen=True, slots=True)
class RollBackCanary:
    """The decision to roll the canary back instead: the new version is not promoted, and stable keeps its version."""


@dataclasses.dataclass(frozen=True, slots=True)
class ContinueRevert:
    """The decision to continue an earlier revert, which has written the pod template."""

    left: tuple[Left, ...] = ()


@dataclasses.dataclass(frozen=True, slots=True)
class AlreadyUndone:
    """The decision that no revert is needed, because people have brought the version back themselves."""


@dataclasses.dataclass(frozen=True, slots=True)
class Refusal:
    """The decision to change nothing. ``problem`` says why, and lists the choices."""

    problem: str


type RevertDecision = ChosenVersion | RollBackCanary | ContinueRevert | AlreadyUndone | Refusal


def decide(facts: RevertFacts, number: int | None = None, *, target: str = "") -> RevertDecision:
    """Decides what a revert does.

    ``number`` is a revision of the workload, and ``target`` the name of a version. A person wants that version in any
    case. Both together stand for ``--to 4``, which is a revision unless it can be the name of another version.
    """
    log = _log.read(facts)
    revert = _Revert(facts, log, find_progress(facts, log))
    if number is not None:
        return revert.reach_number(number, target)
    return revert.reach_name(target) if target else revert.reach_default()


@dataclasses.dataclass(frozen=True, slots=True)
class _Revert:
    facts: RevertFacts
    log: Log
    progress: Progress

    # -- the target

    def reach_number(self, number: int, name: str) -> RevertDecision:
        """Decides the revert to a revision number of the workload.

        A template gets a new number when it returns. Its earlier ones count too, so the command can be repeated.
        """
        facts = self.facts
        log = self.log
        workload = self.facts.state.workload.name
        template = next((template for template in facts.history if number in template.numbers), None)
        builds = choices.list_builds(facts, log, name)
        if template is None:
            return self._ask(f"{workload} has no earlier revision {number}", *builds)

        target = Target(log.find_content(template), "chosen with --to-revision")
        if not choices.is_only_reading(facts, log, target.entry, name):
            doubt = f"{name} names a version of {workload}, but its revision {number} is {target.entry.name}"
            return self._ask(doubt, builds[0], target.entry)

        is_other_content = self.progress is Progress.STOPPED and not target.entry.is_same(log.deployed)
        if is_other_content or not target.entry.has_template_of(log.deployed):
            return self._deploy(target)
        if is_reverting(facts, log, self.progress):
            return self._end(ContinueRevert())
        if choices.is_on_its_way(facts, log, self.progress):
            return self._check(pairs.skip_steps(facts, log, target))
        if log.has_returned and target.entry.is_same(log.serving):
            return self._end(AlreadyUndone())
        return self._ask(f"{workload} has revision {number} already")

    def reach_name(self, name: str) -> RevertDecision:
        entry = choices.find(self.facts, self.log, name)
        if entry is NO_ENTRY:
            shown = truncate_line(name, _MAX_NAME_LENGTH)
            workload = self.facts.state.workload.name
            return self._ask(f"{shown} names no version of {workload}, or several")
        return self._reach(Target(entry, "chosen with --to"))

    def reach_default(self) -> RevertDecision:
        facts = self.facts
        log = self.log
        progress = self.progress
        is_explained = log.serving.recorded.has_new_content or log.serving.has_returned
        can_lack_copy = progress is Progress.PROMOTED and not is_explained
        if can_lack_copy and (problem := refuse_config_revert(facts.state, facts.revisions, facts.served)):
            return self._take_leftover(log.serving) or Refusal(problem)
        choice = Target(log.deployed) if is_reverting(facts, log, progress) else table.choose(facts, log, progress)
        if isinstance(choice, Target):
            return self._reach(choice)
        # The content of a stopped or undone release is wrong in each reading, so it needs no question.
        restoration = None if progress.is_under_way else self._take_leftover(log.serving)
        return restoration or (self._ask(choice.doubt) if isinstance(choice, Question) else RollBackCanary())

    # -- the way to it

    def _reach(self, target: Target) -> RevertDecision:
        facts = self.facts
        log = self.log
        progress = self.progress
        is_serving = self._is_met(target, log.serving)
        is_deployed = self._is_met(target, log.deployed)

        if is_deployed and is_reverting(facts, log, progress):
            return self._continue()
        if is_serving and progress is Progress.RUNNING and not self._is_met(target, log.incoming):
            return RollBackCanary()
        is_released = facts.canary.has_controller and progress.is_under_way
        if is_deployed and is_released and (log.deployed.is_undo or not is_serving):
            return self._check(pairs.skip_steps(facts, log, target))

        gets_new_pods = is_deployed and progress.is_under_way
        if is_serving and not gets_new_pods and (restoration := self._take_leftover(log.serving)):
            return restoration
        if is_serving and is_deployed:
            return self._end(AlreadyUndone())
        # A controller does not release the template again that it has just stopped.
        return self._deploy(target, restarts=is_deployed)

    def _is_met(self, target: Target, entry: Entry) -> bool:
        """Whether ``entry`` is the target's version. The commit that brings the target back can have a later stamp."""
        if entry.is_undo:
            return settings.are_equal(target.entry.version, entry.version, self.facts.configuration.copies)
        return target.entry.is_same(entry)

    def _deploy(self, target: Target, *, restarts: bool = False) -> RevertDecision:
        return self._check(pairs.deploy(self.facts, self.log, target, restarts=restarts))

    def _continue(self) -> RevertDecision:
        """Continues a revert that has begun. It must still be able to end if it has had to leave a ConfigMap."""
        choice = pairs.take_leftover(self.facts, self.log, self.log.deployed, is_settled=self._is_settled)
        if choice is None:
            return self._end(ContinueRevert())
        left = choice.restoration.suspects
        return self._end(ContinueRevert(tuple(left))) if left else self._check(choice)

    def _take_leftover(self, good: Entry) -> RevertDecision | None:
        choice = pairs.take_leftover(self.facts, self.log, good, is_settled=self._is_settled)
        return choice and self._check(choice)

    @property
    def _is_settled(self) -> bool:
        """Whether nothing is about to replace the stable pods."""
        return not self.progress.is_under_way and self.facts.canary.analysis_skipped is None

    # -- the results

    def _check(self, choice: ChosenVersion) -> RevertDecision:
        problem = to_single_line(pairs.find_problem(self.facts, choice))
        return (
            Refusal(f"{problem}; nothing is changed. Deploy the earlier ConfigMap data yourself") if problem else choice
        )

    def _end(self, idle: ContinueRevert | AlreadyUndone) -> RevertDecision:
        """Returns ``idle``, or a question if a version that has paged serves.

        A command that changes nothing, and waits for nothing, does not succeed while such a version serves.
        """
        log = self.log
        last = find_last_release(self.facts)
        pages = failures.list_open_pages(self.facts, log) if self._is_settled else []
        if log.is_undo or not log.has_returned:
            return self._ask(f"{log.serving.name} serves, but it has paged too") if pages else idle
        # New pods of the same version can have ended the harm, as after the undo of a Secret.
        restored_at = last.started_at if last is not None else None
        fails_again = any(page.started_at >= (restored_at or page.started_at) for page in pages)
        return self._ask(f"{log.serving.name} has its configuration back, but fails too") if fails_again else idle

    def _ask(self, doubt: str, *meant: Entry) -> Refusal:
        return Refusal(choices.explain(self.facts, self.log, progress=self.progress, doubt=doubt, meant=meant))
